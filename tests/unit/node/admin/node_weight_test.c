/* node_weight_test.c: a peer's share changes while it serves: through whichever peer it is asked
 * for, one set at a time, and nothing is out of reach on the way. */
#include "net.h"
#include "room.h"

static void check(struct net *net, unsigned keys)
{
    char key[16];

    for (unsigned i = 0; i < keys; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_value(net, i % net->count, key)->status, STATUS_OK);
    }
}

static enum status weigh(struct net *net, unsigned through, const char *peer, uint16_t weight)
{
    struct op op = {.kind = OP_WEIGHT, .weight.peer = slice_text(peer), .weight.value = weight};

    return net_do(net, through, &op)->status;
}

static unsigned state_of(struct net *net, unsigned index)
{
    return node_place_state(net->peers[index].node);
}

TEST(test_a_larger_weight_brings_more)
{
    struct net *net = net_formed(3, 1);
    uint64_t before;

    net_fill(net, net->count, 60);
    net_run(net, 4000);
    before = net->peers[2].node->keys;
    assert_int_equal(weigh(net, 0, "peer-2", 4096), STATUS_OK); /* told through another peer */
    assert_int_equal(state_of(net, 2), PLACE_WEIGHING);
    check(net, 60);
    net_run(net, 10000);
    assert_int_equal(state_of(net, 2), PLACE_ACTIVE);
    assert_int_equal(place_find(net->peers[0].node->place, net->peers[2].node->self)->weight, 4096);
    assert_true(net->peers[2].node->keys > before);
    check(net, 60);
    net_delete(net);
}

TEST(test_the_status_counts_peers_without_weight)
{
    struct net *net = net_formed(3, 3);

    assert_int_equal(weigh(net, 0, "peer-2", 0), STATUS_OK);
    net_run(net, 10000);
    assert_int_equal(net_do(net, 0, &(struct op){.kind = OP_CLUSTER})->cluster.weightless, 1);
    net_delete(net);
}

/* What a peer gives up goes to new owners, and stays until all of them have it. */
TEST(test_D1_a_weight_waits_for_the_heirs)
{
    struct net *net = net_formed(3, 1);

    net_fill(net, net->count, 60);
    /* They pull, and cannot store what they pulled. */
    net->peers[0].is_held = net->peers[1].is_held = true;
    assert_int_equal(weigh(net, 2, "peer-2", 0), STATUS_OK);
    net_run(net, 10000);
    assert_int_equal(state_of(net, 2), PLACE_WEIGHING);
    net->peers[0].is_held = net->peers[1].is_held = false;
    net_run(net, 15000);
    assert_int_equal(state_of(net, 2), PLACE_ACTIVE);
    assert_int_equal(net->peers[2].node->keys, 0); /* and what it owns no more is handed off */
    assert_int_equal(net->peers[0].node->keys + net->peers[1].node->keys, 60);
    check(net, 60);
    net_delete(net);
}

TEST(test_a_change_is_taken_back_and_goes_on_after_a_start)
{
    struct net *net = net_formed(3, 2);

    net_fill(net, net->count, 30);
    net->peers[1].is_held = true;
    assert_int_equal(weigh(net, 2, "peer-2", 64), STATUS_OK);
    assert_int_equal(weigh(net, 1, "peer-2", 256), STATUS_OK); /* its old one */
    assert_int_equal(state_of(net, 2), PLACE_ACTIVE);
    assert_int_equal(weigh(net, 2, "peer-2", 64), STATUS_OK);
    net->peers[1].is_held = false;
    net_run(net, 20);
    net_kill(net, 2);
    net_boot(net, 2);
    net_run(net, 15000);
    assert_int_equal(state_of(net, 2), PLACE_ACTIVE);
    assert_int_equal(place_find(net->peers[2].node->place, net->peers[2].node->self)->weight, 64);
    check(net, 30);
    net_delete(net);
}

static const struct place_record *record_of(struct net *net, unsigned viewer, unsigned subject)
{
    return place_find(net->peers[viewer].node->place, id_prefix(&net->peers[subject].identity.id));
}

/* Peer 2 is carried to the host of peer 3 and says so at its next start: no key may have both its
 * copies there. Data moves as with a weight, and is there all the time. */
TEST(test_a_host_that_changed_counts_after_a_start)
{
    struct net *net = net_formed(4, 2);
    uint64_t rows = 0;

    net_fill(net, net->count, 60);
    net_kill(net, 2);
    net->peers[2].host = "peer-3";
    net_boot(net, 2);
    for (unsigned i = 0; i < 20; i++) {
        net_run(net, 1000);
        check(net, 60);
    }
    assert_int_equal(state_of(net, 2), PLACE_ACTIVE);
    for (unsigned i = 0; i < 4; i++) {
        assert_string_equal(record_of(net, i, 2)->host.text, "peer-3");
        rows += net->peers[i].node->keys;
    }
    assert_int_equal(rows, 2 * 60);
    for (uint32_t p = 0; p < node_partitions(net->peers[0].node); p++) {
        struct place_owners owners = place_owners(net->peers[0].node->place, p);

        assert_int_equal(owners.base_count, 2);
        assert_false(place_owners_find(&owners, net->peers[2].node->self) >= 0 &&
                     place_owners_find(&owners, net->peers[3].node->self) >= 0);
    }
    net_delete(net);
}

TEST(test_who_may_not_change_its_weight)
{
    struct net *net = net_formed(2, 1);
    struct op leave = {.kind = OP_LEAVE};

    assert_int_equal(weigh(net, 0, "nobody", 64), STATUS_MISSING);
    assert_int_equal(weigh(net, 0, "peer-1", 0), STATUS_OK);
    net_run(net, 8000);
    assert_int_equal(weigh(net, 0, "peer-0", 0), STATUS_CONFLICT); /* nobody would store anything */
    assert_int_equal(weigh(net, 0, "peer-1", 256), STATUS_OK);
    net_run(net, 8000);
    net->peers[0].is_held = true;
    (void)net_ask(net, 1, &leave);
    net_run(net, 20);
    assert_int_equal(weigh(net, 0, "peer-1", 64), STATUS_CONFLICT); /* it leaves */
    net_kill(net, 1);
    assert_int_equal(weigh(net, 0, "peer-1", 64), STATUS_DEADLINE);
    net_delete(net);
}

/* The record would stay where it is until the others are back. */
TEST(test_a_side_without_most_of_the_peers_changes_no_weight)
{
    struct net *net = net_formed(3, 2);

    net->cut[0][1] = net->cut[1][0] = net->cut[0][2] = net->cut[2][0] = true;
    net_run(net, 30000);
    assert_int_equal(weigh(net, 0, "peer-0", 64), STATUS_PRECONDITION);
    assert_int_equal(weigh(net, 0, "peer-0", 256), STATUS_OK); /* it has that */
    assert_int_equal(weigh(net, 1, "peer-2", 64), STATUS_OK);
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 30000);
    assert_int_equal(weigh(net, 0, "peer-0", 64), STATUS_OK);
    net_delete(net);
}
