/* node_left_test.c: rows of a peer that owns none of them are old when every owner may have
 * dropped some since, and not before. */
#include "gc_net.h"

#define OWNERS 3u

/* Four peers with three owners of "k0"; returns who is none, and `owners` the others. */
static struct net *four(unsigned owners[OWNERS], unsigned *other)
{
    struct net *net = net_formed(4, OWNERS);
    uint32_t partition = gc_partition(net, "k0");
    unsigned count = 0;

    net_run(net, 2000);
    for (unsigned i = 0; i < 4; i++)
        if (place_owns(net->peers[0].node->place, partition, gc_id(net, i)))
            owners[count++] = i;
        else
            *other = i;
    assert_int_equal(count, OWNERS);
    return net;
}

/* The peer keeps "k0" for owners that were away, under the number 0. */
static void keep(struct net *net, unsigned index)
{
    static struct crdt_object object;
    struct crdt_value value = {.kind = CRDT_VALUE, .body = slice_text("v"), .body_size = 1};
    struct sync_ballot none = {0};
    uint8_t room[256], ballot[SYNC_BALLOT_SIZE_MAX];
    struct writer out = writer_over(room, sizeof(room));
    struct writer level = writer_over(ballot, sizeof(ballot));
    struct message put = {.kind = MESSAGE_PUT_OBJ};

    crdt_object_clear(&object);
    assert_int_equal(crdt_object_write(&object, NULL, 77, 1000, &value), STATUS_OK);
    assert_int_equal(crdt_object_encode(&object, &out), STATUS_OK);
    sync_ballot_write(&none, &level);
    put.put_obj = (struct message_put_obj){.layout = node_layout(net->peers[index].node),
                                           .ns = slice_text("n"),
                                           .key = slice_text("k0"),
                                           .object = writer_done(&out),
                                           .ballot = writer_done(&level)};
    gc_hand(net, index, (index + 1) % 4, &put);
}

/* Round 7 was of all owners; `confirmed`: as one of them knows it. */
static void set_ballot(struct net *net, const unsigned *owners, unsigned index, uint32_t confirmed)
{
    struct node *node = net->peers[owners[index]].node;
    struct sync_ballot ballot = {
        .number = 7, .confirmed = confirmed, .stamp = node->clock.last, .count = OWNERS};

    for (unsigned i = 0; i < OWNERS; i++)
        ballot.owners[i].id8 = gc_id(net, owners[i]);
    sync_ballot_set(node->sync, gc_partition(net, "k0"), &ballot);
}

TEST(test_D1_one_owner_that_gave_no_word_saves_them)
{
    unsigned owners[OWNERS], other;

    for (unsigned sure = 0; sure < OWNERS; sure++) {
        struct net *net = four(owners, &other);

        for (unsigned i = 0; i < OWNERS; i++)
            set_ballot(net, owners, i, i == sure ? 0 : 7);
        keep(net, other);
        net_run(net, 8000);
        assert_int_equal(net->traces[TRACE_GC_PURGED], 0);
        for (unsigned i = 0; i < OWNERS; i++)
            assert_string_equal(net_value(net, owners[i], "k0")->bodies[0], "v");
        assert_int_equal(net->peers[other].node->keys, 0); /* it is rid of them */
        net_delete(net);
    }
}

TEST(test_D4_they_go_when_every_owner_gave_its_vote)
{
    unsigned owners[OWNERS], other;
    struct net *net = four(owners, &other);

    for (unsigned i = 0; i < OWNERS; i++)
        set_ballot(net, owners, i, 7);
    keep(net, other);
    net_run(net, 8000);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 1);
    assert_int_equal(net->peers[other].node->keys, 0);
    for (unsigned i = 0; i < OWNERS; i++)
        assert_int_equal(net_value(net, owners[i], "k0")->status, STATUS_MISSING);
    net_delete(net);
}

/* Whom it had the number from has lost his disk. */
TEST(test_D16_a_number_that_no_owner_has_keeps_nothing_here)
{
    unsigned owners[OWNERS], other;
    struct net *net = four(owners, &other);
    uint32_t partition = gc_partition(net, "k0");
    struct sync_ballot alone = {.number = 9};

    keep(net, other);
    sync_ballot_set(net->peers[other].node->sync, partition, &alone);
    net_run(net, 8000);
    for (unsigned i = 0; i < OWNERS; i++) {
        assert_string_equal(net_value(net, owners[i], "k0")->bodies[0], "v");
        assert_int_equal(sync_number(net->peers[owners[i]].node->sync, partition), 9);
    }
    assert_int_equal(net->peers[other].node->keys, 0);
    net_delete(net);
}
