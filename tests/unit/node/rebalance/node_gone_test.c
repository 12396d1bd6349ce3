/* node_gone_test.c: more identities come and go than the tables hold. Each that comes finds a
 * place, and one that was dropped and still has its disk joins anew. */
#include "net.h"
#include "room.h"

#define KEYS 30u
#define TABLE 6u
#define GUEST 4u /* the machine whose peer is another at each start */

static void assert_keys(struct net *net, unsigned viewer)
{
    char key[16];

    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_string_equal(net_value(net, viewer, key)->bodies[0], "v");
    }
}

static void forget(struct net *net, unsigned subject)
{
    const struct node_id *id = &net->peers[subject].identity.id;
    struct op op = {.kind = OP_FORGET, .forget.id = slice_of(id->bytes, sizeof(id->bytes))};

    net_kill(net, subject);
    for (unsigned s = 0; s < 60 && node_rank(net->peers[0].node, id_prefix(id)) != RANK_DEAD; s++)
        net_run(net, 1000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    for (unsigned s = 0; s < 60 && net_place(net, 0, subject) != PLACE_OUT; s++)
        net_run(net, 1000);
    assert_int_equal(net_place(net, 0, subject), PLACE_OUT);
}

/* A start without the disk of before, as of a container without a volume. */
static void boot_another(struct net *net, uint8_t number)
{
    struct net_peer *peer = &net->peers[GUEST];
    uint8_t seed[SEAL_SEED_SIZE] = {number, 1};

    store_memory_delete(peer->memory);
    peer->memory = store_memory_new(64u << 20);
    assert_int_equal(seal_identity_from_seed(&peer->identity, seed), STATUS_OK);
    net_boot(net, GUEST);
}

static void start_another(struct net *net, uint8_t number)
{
    boot_another(net, number);
    for (unsigned s = 0; s < 60 && net_place(net, 0, GUEST) != PLACE_ACTIVE; s++)
        net_run(net, 1000);
    assert_int_equal(net_place(net, 0, GUEST), PLACE_ACTIVE);
}

TEST(test_identities_come_and_go_for_ever)
{
    struct net *net;

    net_members_max = TABLE;
    net = net_formed(5, 3);
    net_fill(net, 5, KEYS);
    forget(net, 3);
    for (uint8_t i = 0; i < 2 * TABLE; i++) {
        forget(net, GUEST);
        start_another(net, i);
    }
    net_run(net, 70000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(swim_count(net->peers[i].node->swim), TABLE);
        assert_int_equal(place_count(net->peers[i].node->place), TABLE);
        assert_int_equal(net_place(net, i, 3), 0);
        assert_int_equal(node_digest(net->peers[i].node), node_digest(net->peers[0].node));
    }
    assert_true(net->traces[TRACE_IDENTITY_DROPPED] > 0);
    assert_int_equal(net->traces[TRACE_IDENTITY_OLD], 0);
    assert_keys(net, 1);

    net_boot(net, 3); /* by its own disk it is an owner */
    for (unsigned s = 0; s < 60 && net_place(net, 0, 3) != PLACE_ACTIVE; s++) {
        unsigned before = net_place(net, 0, 3);

        net_run(net, 50);
        assert_true(before == PLACE_JOINING || net_place(net, 0, 3) != PLACE_ACTIVE);
        net_run(net, 950);
    }
    assert_int_equal(net_place(net, 0, 3), PLACE_ACTIVE);
    assert_true(net->traces[TRACE_IDENTITY_OLD] > 0);
    net_run(net, 10000);
    for (unsigned i = 0; i < 5; i++) {
        assert_keys(net, i);
        assert_int_equal(node_digest(net->peers[i].node), node_digest(net->peers[0].node));
    }
    net_delete(net);
}

/* As after a wiped disk: the successor has begun to join when its predecessor is forgotten. */
TEST(test_a_join_ends_although_the_only_replica_of_its_partitions_is_forgotten)
{
    struct net *net;

    net_cell_max = 16; /* enough partitions for the successor to want some of the dead peer's */
    net = net_formed(5, 1);
    net_cell_max = 0;
    forget(net, GUEST);
    net_kill(net, 3);
    boot_another(net, 0);
    net_run(net, 10000);
    assert_int_equal(net_place(net, 0, GUEST), PLACE_JOINING);
    forget(net, 3);
    net_run(net, 10000);
    assert_int_equal(net_place(net, 0, GUEST), PLACE_ACTIVE);
    net_fill(net, 3, KEYS);
    assert_keys(net, 0);
    net_delete(net);
}

/* The join has begun first, so the forgotten peer has no replacement until the join has ended. */
TEST(test_K16_a_join_ends_although_a_removal_waits_for_it)
{
    struct op op = {.kind = OP_FORGET, .forget.is_forced = true};
    struct net *net;

    net_cell_max = 16;
    net = net_formed(5, 3);
    net_cell_max = 0;
    net_fill(net, 3, KEYS);
    forget(net, GUEST);
    net_kill(net, 2); /* it has no part in permitting the join */
    net_run(net, 15000);
    boot_another(net, 0);
    for (unsigned ms = 0; ms < NET_FOREVER && !place_is_moving(net->peers[0].node->place); ms++)
        net_run(net, 1);
    net_kill(net, 3);
    net_run(net, 10000);
    op.forget.id = slice_of(net->peers[3].identity.id.bytes, NODE_ID_SIZE);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net_place(net, 0, GUEST), PLACE_JOINING);
    net_boot(net, 2);
    net_run(net, 30000);
    assert_int_equal(net_place(net, 0, 3), PLACE_OUT);
    assert_int_equal(net_place(net, 0, GUEST), PLACE_ACTIVE);
    assert_keys(net, GUEST);
    net_delete(net);
}

TEST(test_a_leave_is_cancelled_if_the_only_future_replica_is_forgotten)
{
    struct net *net;

    net_cell_max = 16;
    net = net_formed(4, 1);
    net_cell_max = 0;
    net_fill(net, 3, KEYS);
    net_kill(net, 3);
    assert_int_equal(net_do(net, 2, &(struct op){.kind = OP_LEAVE})->status, STATUS_OK);
    net_run(net, 10000);
    assert_int_equal(net_place(net, 0, 2), PLACE_LEAVING);
    forget(net, 3);
    assert_int_equal(net_place(net, 0, 2), PLACE_ACTIVE);
    assert_int_equal(net->traces[TRACE_LEAVE_REFUSED], 1);
    net_delete(net);
}
