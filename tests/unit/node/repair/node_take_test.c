/* node_take_test.c: what becomes of the partitions that a former owner offers. */
#include "net.h"

/* An offer of partitions by their numbers, one digit each. Those in `odd` have another sum here.
 * `later`: how far its layout is from ours. */
static const struct node_take *offer(struct net *net, const char *partitions, const char *odd,
                                     uint64_t later)
{
    struct node *node = net->peers[0].node;
    uint8_t room[16 * HANDOFF_OFFER_SIZE];
    struct writer out = writer_over(room, sizeof(room));
    struct message_hand_offer message = {.layout = later + place_layout(node->place)};

    for (const char *p = partitions; *p; p++) {
        uint16_t partition = (uint16_t)(*p - '0');
        uint32_t rows;
        struct hash16 sum = sync_fingerprint(node->sync, partition, &rows);

        sum.bytes[0] ^= strchr(odd, *p) != NULL;
        write_u16(&out, partition);
        write_u32(&out, 100u + partition);
        write_u32(&out, rows);
        write_slice(&out, slice_of(sum.bytes, sizeof(sum.bytes)));
    }
    message.offers = writer_done(&out);
    node->fx = &net->fx; /* as within a step */
    node_take_offered(node, net->peers[1].node->self, &message);
    node_flush(node, &net->fx);
    effects_reset(&net->fx);
    node->fx = NULL;
    return &node->state.rounds->takes[0];
}

TEST(test_what_is_held_already_is_not_pulled)
{
    struct net *net = net_formed(2, 2);

    net_fill(net, 2, 20);
    net_run(net, 1000);
    assert_int_equal(offer(net, "01234567", "", 0)->peer, 0);
    net_delete(net);
}

TEST(test_the_rest_is_pulled_in_order)
{
    struct net *net = net_formed(2, 2);
    const struct node_take *take;

    net_fill(net, 2, 20);
    net_run(net, 1000);
    take = offer(net, "5263", "653", 0);
    assert_int_equal(take->peer, net->peers[1].node->self);
    assert_int_equal(take->count, 3);
    for (unsigned i = 0; i < 3; i++) {
        static const uint16_t expected[] = {3, 5, 6};

        assert_int_equal(take->partitions[i], expected[i]);
        assert_int_equal(take->tokens[i], 100 + expected[i]);
    }
    assert_int_equal(offer(net, "1", "1", 0)->count, 3); /* one offer of a peer at a time */
    net_delete(net);
}

TEST(test_an_offer_that_cannot_be_kept_is_not_taken)
{
    struct net *net = net_formed(2, 2);

    assert_int_equal(offer(net, "1", "1", 1)->peer, 0); /* others own it by that layout */
    net->peers[0].node->is_read_only = true;
    assert_int_equal(offer(net, "1", "1", 0)->peer, 0);
    net->peers[0].node->is_read_only = false;
    assert_true(offer(net, "1", "1", 0)->peer != 0);
    net_delete(net);
}
