/* node_clock_test.c: one wall clock among several is an hour wrong, and decides nothing. */
#include "redis.h"
#include "room.h"
#include "paxos/strong_net.h"

#define HOUR_MS 3600000ull

static const struct net_reply *put_for(struct net *net, unsigned index, const char *key,
                                       uint64_t ttl_ms)
{
    struct op op = net_op(OP_PUT, key, "mine");

    op.kv.ttl_ms = ttl_ms;
    return net_do(net, index, &op);
}

/* Takes a lock that nobody holds. */
static const struct net_reply *put_new(struct net *net, unsigned index, const char *key)
{
    struct op op = net_op(OP_PUT, key, "other");

    op.condition = CONDITION_ABSENT;
    return net_do(net, index, &op);
}

static const struct net_reply *count(struct net *net, unsigned index, uint8_t type, uint64_t ttl_ms)
{
    static const uint8_t five[8] = {0, 0, 0, 0, 0, 0, 0, 5};
    struct op op = net_op(OP_UPDATE, "hits", NULL);

    op.kv.update = type;
    op.kv.ttl_ms = ttl_ms;
    if (type == CRDT_COUNTER)
        op.kv.body = slice_of(five, sizeof(five));
    return net_do(net, index, &op);
}

static uint32_t listed(struct net *net, unsigned index)
{
    struct op op = {.kind = OP_LIST, .ns = slice_text("n")};

    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
    return net->reply.items;
}

/* A lock that others see is not taken, a counter goes on and keeps its end, reads and listings show
 * both: whether the clock is ahead or behind, set while the peer runs or wrong since its start. */
TEST(test_a_wrong_clock_decides_nothing)
{
    for (unsigned way = 0; way < 4; way++) {
        struct net *net = net_formed(3, 3);
        uint64_t expires;

        assert_int_equal(put_for(net, 0, "lock", 60000)->status, STATUS_OK);
        assert_int_equal(count(net, 0, CRDT_COUNTER, 60000)->status, STATUS_OK);
        if (way & 1)
            net_kill(net, 1);
        net->wall_ahead_ms[1] = way & 2 ? HOUR_MS : 0 - HOUR_MS;
        if (way & 1)
            net_boot(net, 1);
        while (!node_is_ready(net->peers[1].node))
            net_run(net, 1);
        assert_int_equal(put_new(net, 1, "lock")->status, STATUS_PRECONDITION);
        assert_int_equal(count(net, 1, CRDT_COUNTER, 0)->status, STATUS_OK);
        assert_string_equal(net_value(net, 1, "lock")->bodies[0], "mine");
        assert_int_equal(listed(net, 1), 2);

        struct op hits = net_op(OP_GET, "hits", NULL);

        assert_int_equal(net_do(net, 2, &hits)->status, STATUS_OK);
        assert_int_equal(net->reply.number, 10);
        /* What is written there ends when it should. */
        expires = NET_WALL_MS + net->now / 1000u + 1000;
        assert_int_equal(put_for(net, 1, "short", 1000)->status, STATUS_OK);
        assert_in_range(net->reply.expires_ms, expires - 10, expires + 200);
        assert_int_equal(net_value(net, 0, "short")->status, STATUS_OK);
        net_run(net, 1200);
        for (unsigned i = 0; i < 3; i++)
            assert_int_equal(net_value(net, i, "short")->status, STATUS_MISSING);
        net_delete(net);
    }
}

static const struct result_cluster *cluster_of(struct net *net, unsigned index)
{
    static struct result_cluster cluster;
    struct node *node = net->peers[index].node;

    node->fx = &net->fx;
    cluster = (struct result_cluster){0};
    node_clock_show(node, &cluster);
    node->fx = NULL;
    return &cluster;
}

TEST(test_people_are_told)
{
    struct net *net = net_formed(3, 3);

    net_run(net, 5000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(cluster_of(net, i)->clock_of.size, 0);
    assert_int_equal(net->traces[TRACE_CLOCK_WRONG], 0);
    net->wall_ahead_ms[2] = 5000;
    net_run(net, 10000);
    for (unsigned i = 0; i < 3; i++) {
        assert_string_equal(cluster_of(net, i)->clock_of.text, "peer-2");
        assert_in_range(cluster_of(net, i)->clock_ahead_ms, 4900, 5100);
    }
    assert_int_equal(net->traces[TRACE_CLOCK_WRONG], 1);
    assert_int_equal(net_metric(net, 2, METRIC_CLOCK_WRONG), 5);
    net->wall_ahead_ms[2] = 0;
    net_run(net, 10000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(cluster_of(net, i)->clock_of.size, 0);
    assert_int_equal(net->traces[TRACE_CLOCK_RIGHT], 1);
    net_delete(net);
}

/* Less than a second is nothing: each goes by its own clock. */
TEST(test_small_differences_change_nothing)
{
    struct net *net = net_formed(3, 3);

    net->wall_ahead_ms[1] = 900;
    net_run(net, 10000);
    assert_int_equal(net->peers[1].node->clocks.ahead_ms, 0);
    assert_int_equal(cluster_of(net, 1)->clock_of.size, 0);
    net_delete(net);
}

/* Two clocks have no majority: both peers go by the one that was there first. */
TEST(test_two_clocks_have_no_majority)
{
    struct net *net = net_formed(2, 2);

    net->wall_ahead_ms[1] = HOUR_MS;
    net_run(net, 10000);
    for (unsigned i = 0; i < 2; i++)
        assert_string_equal(cluster_of(net, i)->clock_of.text, "peer-1");
    assert_int_equal(put_for(net, 0, "lock", 60000)->status, STATUS_OK);
    assert_int_equal(put_new(net, 1, "lock")->status, STATUS_PRECONDITION);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 5000);
    assert_int_equal(put_new(net, 0, "lock")->status, STATUS_PRECONDITION);
    net_delete(net);
}

/* It starts while another peer is away: the one that is left knows which clock is right. */
TEST(test_who_starts_asks_one_that_knows)
{
    struct net *net = net_formed(3, 3);

    net_run(net, 5000);
    assert_int_equal(put_for(net, 0, "lock", 60000)->status, STATUS_OK);
    net_kill(net, 2);
    net_kill(net, 1);
    net->wall_ahead_ms[1] = HOUR_MS;
    net_boot(net, 1);
    net_run(net, 3000);
    assert_int_equal(put_new(net, 1, "lock")->status, STATUS_PRECONDITION);
    net_delete(net);
}

/* All lost power, and the one with the wrong clock lost it twice before it heard anybody: it still
 * knows how wrong its clock is. */
TEST(test_a_start_alone_forgets_nothing)
{
    struct net *net = net_formed(3, 3);

    net->wall_ahead_ms[2] = HOUR_MS;
    net_run(net, 10000);
    assert_int_equal(put_for(net, 0, "lock", 600000)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < 2; i++) {
        net_boot(net, 2);
        net_run(net, 3000);
        assert_false(net->peers[2].node->clocks.is_known);
        assert_in_range(net->peers[2].node->clocks.kept_ms, HOUR_MS - 2000, HOUR_MS + 2000);
        if (i == 0)
            net_kill(net, 2);
    }
    net_boot(net, 1);
    net_run(net, 5000);
    assert_int_equal(put_new(net, 2, "lock")->status, STATUS_UNREACHABLE);
    net_boot(net, 0);
    net_run(net, 5000);
    assert_int_equal(put_new(net, 2, "lock")->status, STATUS_PRECONDITION);
    net_delete(net);
}

/* While all peers are down, one clock is corrected, and another gets the opposite error. */
TEST(test_an_error_from_before_a_restart_is_no_vote)
{
    struct net *net = net_formed(3, 3);

    net->wall_ahead_ms[0] = -HOUR_MS;
    net_run(net, 10000);
    assert_int_equal(put_for(net, 1, "lock", 600000)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net->wall_ahead_ms[0] = 0;
    net->wall_ahead_ms[1] = HOUR_MS;
    net_boot(net, 0);
    net_boot(net, 1);
    net_run(net, 5000);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(put_new(net, i, "lock")->status, STATUS_UNREACHABLE);
    net_delete(net);
}

TEST(test_an_unconfirmed_clock_dates_no_write)
{
    struct net *net = net_formed(3, 3);
    struct op put = net_op(OP_PUT, "k", "v");

    put.kv.ttl_ms = 60000;
    put.consistency = CONSISTENCY_ONE;
    net->wall_ahead_ms[2] = HOUR_MS;
    net_run(net, 10000);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net_boot(net, 0);
    net_run(net, 3000);
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK); /* its clock was right before */
    net_kill(net, 0);
    net_boot(net, 2);
    net_run(net, 3000);
    assert_int_equal(net_do(net, 2, &put)->outcome, OUTCOME_NOT_STORED);
    net_boot(net, 0);
    net_boot(net, 1);
    net_run(net, 5000);
    assert_int_equal(net_do(net, 2, &put)->status, STATUS_OK);
    net_delete(net);
}

/* The clock has gone back, or it is ahead and a second peer contradicts it. */
TEST(test_a_suspect_clock_dates_no_write)
{
    for (unsigned started = 1; started <= 2; started++) {
        struct net *net = net_formed(3, 3);
        struct op put = net_op(OP_PUT, "k", "v");

        put.kv.ttl_ms = 60000;
        put.consistency = CONSISTENCY_ONE;
        for (unsigned i = 0; i < 3; i++)
            net_kill(net, i);
        net->wall_ahead_ms[0] = started == 1 ? -HOUR_MS : HOUR_MS;
        for (unsigned i = 0; i < started; i++)
            net_boot(net, i);
        net_run(net, 3000);
        assert_int_equal(net_do(net, 0, &put)->status, STATUS_UNREACHABLE);
        net_delete(net);
    }
}

TEST(test_tokens_and_invites_that_expire_wait_for_the_time)
{
    const struct op ops[] = {{.kind = OP_TOKENS,
                              .tokens = {.step = TOKENS_CREATE,
                                         .name = slice_text("t"),
                                         .scopes = TOKEN_READ,
                                         .ttl_ms = 3000}},
                             {.kind = OP_INVITE, .invite = {.uses = 1, .ttl_ms = 3000}}};
    struct net *net = net_formed(3, 3);

    for (unsigned i = 0; i < 2; i++) {
        node_clock_doubt(net->peers[0].node);
        assert_int_equal(net_do(net, 0, &ops[i])->status, STATUS_OK);
    }
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net_boot(net, 0);
    net_run(net, 3000);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(net_do(net, 0, &ops[i])->status, STATUS_UNREACHABLE);
    net_delete(net);
}

TEST(test_a_peer_that_restarts_alone_changes_no_settings)
{
    struct op put = {.kind = OP_SPACE_PUT,
                     .ns = slice_text("_default"),
                     .space.settings = {.set = SPACE_TTL, .ttl_ms = 2000}};
    struct net *net = net_formed(3, 3);

    node_clock_doubt(net->peers[0].node); /* a majority receives this change */
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net_boot(net, 0);
    for (unsigned i = 0; i < 3; i++) {
        net_run(net, 100 + i * 3000);
        assert_int_not_equal(net_do(net, 0, &put)->status, STATUS_OK);
        assert_int_not_equal(
            net_do(net, 0, &(struct op){.kind = OP_SPACE_DELETE, .ns = put.ns})->status, STATUS_OK);
    }
    net_boot(net, 1);
    net_run(net, 3000);
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    net_delete(net);
}

/* Two peers have joined while this one was down, so two clocks are no majority. */
TEST(test_the_longest_member_list_sets_the_majority)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[0].node;
    struct swim_from from = {.id8 = net->peers[1].node->self};
    struct message_ack ack = {.target = from.id8, .sent = node->now};

    node_clock_doubt(node);
    node_clock_tell(node, &ack);
    assert_int_equal(ack.voters, 3);
    ack.voters = 5;
    node_clock_heard(node, &from, &ack);
    assert_false(node_clock_is_known(node));
    ack.voters = 3;
    node_clock_heard(node, &from, &ack);
    assert_true(node_clock_is_known(node));
    net_delete(net);
}

/* The virtual machine of one peer was paused for a minute. All wall clocks have advanced, but the
 * peer's steady clock has not, so its samples of the other clocks are a minute behind. */
TEST(test_a_write_after_a_machine_pause_gets_its_whole_ttl)
{
    struct net *net = net_formed(3, 3);

    net_run(net, 5000);
    for (unsigned i = 0; i < 3; i++)
        net->wall_ahead_ms[i] = 60000;
    assert_int_equal(put_for(net, 2, "k", 20000)->status, STATUS_OK);
    net_run(net, 5000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_value(net, i, "k")->status, STATUS_OK);
    net_delete(net);
}

static enum status wall_status(struct net *net, unsigned index)
{
    return node_wall_status(net->peers[index].node, net->now,
                            NET_WALL_MS + net->now / 1000u + net->wall_ahead_ms[index]);
}

/* A front end turns EXPIREAT into a delete if its clock shows that the time has passed. */
TEST(test_a_front_end_learns_whether_its_time_is_confirmed)
{
    struct net *net = net_formed(3, 3);
    struct op pause = {.kind = OP_PAUSE};

    net_run(net, 5000);
    assert_int_equal(wall_status(net, 1), STATUS_OK);
    net->wall_ahead_ms[1] = HOUR_MS;
    assert_int_equal(wall_status(net, 1), STATUS_INCOMPLETE);
    (void)net_do(net, 1, &pause);
    net_run(net, 20);
    assert_int_equal(wall_status(net, 1), STATUS_OK);
    net_kill(net, 0);
    net_kill(net, 2);
    net->wall_ahead_ms[1] = 2 * HOUR_MS;
    (void)net_do(net, 1, &pause);
    assert_int_equal(wall_status(net, 1), STATUS_INCOMPLETE);
    net_run(net, 2000);
    assert_int_equal(wall_status(net, 1), STATUS_UNREACHABLE);
    net_delete(net);
}

TEST(test_a_listing_is_repeated_when_the_clock_is_corrected)
{
    struct net *net = net_formed(3, 3);

    assert_int_equal(put_for(net, 0, "k", 1000)->status, STATUS_OK);
    net_run(net, 5000);
    net->peers[2].node->clocks.ahead_ms = (int64_t)HOUR_MS;
    (void)net_ask(net, 2, &(struct op){.kind = OP_LIST, .ns = slice_text("n")});
    net->peers[2].node->clocks.ahead_ms = 0;
    net_run(net, 500);
    assert_int_equal(net->reply.status, STATUS_OK);
    assert_int_equal(net->reply.items, 0);
    net_delete(net);
}

TEST(test_a_listing_is_refused_when_the_time_becomes_unknown_meanwhile)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[2].node;
    struct op list = {.kind = OP_LIST, .ns = slice_text("n"), .consistency = CONSISTENCY_ONE};

    assert_int_equal(put_for(net, 0, "k", 600000)->status, STATUS_OK);
    net_run(net, 5000);
    net_kill(net, 0);
    net_kill(net, 1);
    net_run(net, 30000);
    net->wall_ahead_ms[2] = HOUR_MS; /* both of its clocks have jumped, so it has noticed nothing */
    node->clocks.own += (int64_t)HOUR_MS;
    node->clocks.agreed += (int64_t)HOUR_MS;
    (void)net_ask(net, 2, &list);
    node_clock_doubt(node);
    net_run(net, 1900);
    assert_int_equal(net->reply.status, STATUS_UNREACHABLE);
    net_delete(net);
}

/* One event can hold both the answer that corrects the clock and the reply that completes a read.
 */
TEST(test_a_correction_applies_to_the_rest_of_its_event)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[0].node;
    uint64_t from = net->peers[1].node->self, right = node->wall_ms + HOUR_MS;
    struct message_ack ack = {.target = from, .wall = right, .agreed = right, .sent = node->now};

    node->clocks.is_known = false;
    node->clocks.count = 0;
    node_clock_heard(node, &(struct swim_from){.id8 = from}, &ack);
    assert_in_range(node_wall_ms(node), right - 1000, right + 1000);
    assert_int_equal(node->script_clock.wall_us / 1000, node_wall_ms(node));
    net_delete(net);
}

/* An answer that was long under way, or is about somebody else, says nothing. */
TEST(test_late_answers_say_nothing)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[0].node;
    uint64_t from = net->peers[1].node->self;
    struct message_ack ack = {.target = from, .wall = node->wall_ms + HOUR_MS, .sent = node->now};
    const struct swim_from sender = {.id8 = from};
    struct node_clock before = node->clocks;

    ack.sent = node->now - INSTANT_S(2);
    node_clock_heard(node, &sender, &ack);
    ack.sent = node->now + 1;
    node_clock_heard(node, &sender, &ack);
    ack.sent = node->now;
    ack.target++;
    node_clock_heard(node, &sender, &ack);
    ack.target--;
    ack.wall = 0;
    node_clock_heard(node, &sender, &ack);
    assert_memory_equal(&node->clocks, &before, sizeof(before));
    ack.wall = node->wall_ms + HOUR_MS;
    node_clock_heard(node, &sender, &ack);
    assert_int_equal(node->clocks.heard[0].id8 == from || node->clocks.heard[1].id8 == from, 1);
    net_delete(net);
}

/* Whoever answers a client judges what has ended, though others coordinate: of eight keys one
 * of five peers owns about five. */
TEST(test_who_owns_nothing_waits_for_the_time_too)
{
    struct net *net = net_formed(5, 3);
    char key[8];

    for (unsigned i = 0; i < 8; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(put_for(net, 0, key, 60000)->status, STATUS_OK);
    }
    for (unsigned i = 0; i < 8; i++) {
        struct op get = net_op(OP_GET, key, NULL);

        (void)snprintf(key, sizeof(key), "k%u", i);
        net_kill(net, 1);
        net->wall_ahead_ms[1] = HOUR_MS;
        net_boot(net, 1);
        while (!node_is_ready(net->peers[1].node))
            net_run(net, 1);
        get.key = slice_text(key);
        assert_int_equal(net_do(net, 1, &get)->status, STATUS_OK);
    }
    net_delete(net);
}

/* All lost power, and no two clocks agree. Nobody can know better, so nobody waits for long: an
 * edge asks an owner, which has just started too, and neither takes a third of the time there is.
 */
TEST(test_clocks_that_never_agree_hold_nobody_up)
{
    struct net *net = net_formed(4, 3);
    char key[8];

    for (unsigned i = 0; i < 4; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_put(net, 0, key, "v")->status, STATUS_OK);
    }
    for (unsigned i = 0; i < 4; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < 4; i++) {
        net->wall_ahead_ms[i] = (i + 1) * HOUR_MS;
        net_boot(net, i);
    }
    net_run(net, 10000);
    for (unsigned i = 0; i < 4; i++) {
        struct op get = net_op(OP_GET, key, NULL);
        ticket asked;

        (void)snprintf(key, sizeof(key), "k%u", i);
        get.key = slice_text(key);
        assert_false(net->peers[i].node->clocks.is_known);
        asked = net_ask(net, i, &get);
        net_run(net, 600);
        assert_true(net->answered[asked % NET_ANSWERS] > 0);
    }
    net_delete(net);
}

/* Four peers with a wrong clock join and leave, one after the other. */
TEST(test_peers_that_have_left_do_not_vote)
{
    struct net *net = net_new(7, 3, (const char *[]){"", "0", "0", "0", "0", "0", "0"});

    for (unsigned i = 0; i < 7; i++) {
        net->wall_ahead_ms[i] = i < 3 ? 0 : HOUR_MS;
        net_opened(net, i);
        net_run(net, 15000);
        assert_true(node_is_ready(net->peers[i].node));
        assert_int_equal(net->peers[0].node->clocks.ahead_ms, 0);
        if (i < 3)
            continue;
        (void)net_do(net, i, &(struct op){.kind = OP_LEAVE});
        for (unsigned ms = 0; ms < 2 * NET_FOREVER && !net->peers[i].stops; ms += 100)
            net_run(net, 100);
        net_kill(net, i);
    }
    net_delete(net);
}

/* A peer has left and restarted. Before it joins again, the only member's clock is changed. */
TEST(test_a_returning_peer_adopts_the_time_of_the_members)
{
    for (unsigned is_ahead = 0; is_ahead < 2; is_ahead++) {
        struct net *net = net_formed(2, 2);

        (void)net_do(net, 1, &(struct op){.kind = OP_LEAVE});
        for (unsigned ms = 0; ms < 2 * NET_FOREVER && !net->peers[1].stops; ms += 100)
            net_run(net, 100);
        net_kill(net, 1);
        net_void_checkpoint(net, 1); /* which delays its return */
        net_boot(net, 1);
        for (unsigned ms = 0; ms < NET_FOREVER && !net->peers[1].node->clocks.is_known; ms++)
            net_run(net, 1);
        assert_int_equal(node_place_state(net->peers[1].node), PLACE_OUT);
        net->wall_ahead_ms[0] = is_ahead ? HOUR_MS : 0 - HOUR_MS;
        net_run(net, 30000);
        assert_int_equal(node_place_state(net->peers[1].node), PLACE_ACTIVE);
        assert_int_equal(put_for(net, is_ahead, "lock", 60000)->status, STATUS_OK);
        assert_int_equal(put_new(net, !is_ahead, "lock")->status, STATUS_PRECONDITION);
        net_delete(net);
    }
}

static void assert_time_is_right(struct net *net, unsigned index)
{
    uint64_t right = NET_WALL_MS + net->now / 1000u;

    assert_in_range(node_wall(net->peers[index].node, right + net->wall_ahead_ms[index]),
                    right - 100, right + 100);
}

TEST(test_a_wrong_clock_stays_wrong_when_the_other_peers_have_left)
{
    struct net *net = net_formed(3, 3);

    net->wall_ahead_ms[0] = HOUR_MS;
    net_run(net, 15000);
    for (unsigned i = 1; i < 3; i++) {
        (void)net_do(net, i, &(struct op){.kind = OP_LEAVE});
        for (unsigned ms = 0; ms < 2 * NET_FOREVER && !net->peers[i].stops; ms += 100)
            net_run(net, 100);
        net_kill(net, i);
    }
    net->wall_ahead_ms[0] += 500; /* which makes it vote again */
    net_run(net, 15000);
    assert_time_is_right(net, 0);
    net_delete(net);
}

/* The two remaining clocks are close enough to form a majority. */
TEST(test_a_failure_does_not_move_the_time)
{
    for (unsigned is_ahead = 0; is_ahead < 2; is_ahead++) {
        struct net *net = net_formed(3, 3);

        net->wall_ahead_ms[2] = is_ahead ? 4000 : 0 - 4000ull;
        net_run(net, 10000);
        net_kill(net, 1);
        for (unsigned restarted = 0; restarted < 3; restarted += 2) {
            net_run(net, 30000);
            net_kill(net, restarted);
            net_boot(net, restarted);
            net_run(net, 5000);
            assert_time_is_right(net, 0);
            assert_time_is_right(net, 2);
        }
        net_kill(net, 0);
        net_kill(net, 2);
        net_boot(net, 0);
        net_boot(net, 2);
        net_run(net, 5000);
        assert_time_is_right(net, 0);
        assert_time_is_right(net, 2);
        net_delete(net);
    }
}

/* While one peer is down, both clocks of another one move, as when its machine is paused. */
static struct net *net_shifted(int64_t ms)
{
    struct net *net = net_formed(3, 3);

    net_kill(net, 1);
    net_run(net, 30000);
    net->wall_ahead_ms[2] = (uint64_t)ms;
    net->peers[2].node->clocks.own += ms;
    net->peers[2].node->clocks.agreed += ms;
    net_run(net, 15000);
    return net;
}

TEST(test_a_paused_machine_catches_up_without_a_majority)
{
    struct net *net = net_shifted(-4000);

    assert_time_is_right(net, 0);
    assert_time_is_right(net, 2);
    net_delete(net);
}

TEST(test_members_with_very_different_times_wait_for_a_majority)
{
    for (int64_t sign = -1; sign <= 1; sign += 2) {
        struct net *net = net_shifted(sign * (int64_t)HOUR_MS);

        assert_int_equal(put_for(net, 0, "k", 1000)->status, STATUS_UNREACHABLE);
        assert_int_equal(put_for(net, 2, "k", 1000)->status, STATUS_UNREACHABLE);
        assert_int_equal(
            net_do(net, 0, &(struct op){.kind = OP_PROGRAM, .ns = slice_text("n")})->status,
            STATUS_UNREACHABLE);
        net_boot(net, 1);
        net_run(net, 10000);
        for (unsigned i = 0; i < 3; i++) {
            assert_time_is_right(net, i);
            assert_int_equal(put_for(net, i, "k", 1000)->status, STATUS_OK);
        }
        net_delete(net);
    }
}

TEST(test_correcting_the_clock_ends_a_dispute)
{
    struct net *net = net_shifted(-(int64_t)HOUR_MS);

    assert_true(cluster_of(net, 0)->lacks_time);
    net->wall_ahead_ms[2] = 0;
    net_run(net, 5000);
    assert_int_equal(put_for(net, 0, "k", 1000)->status, STATUS_OK);
    assert_int_equal(put_for(net, 2, "k", 1000)->status, STATUS_OK);
    assert_time_is_right(net, 2);
    net_delete(net);
}

TEST(test_two_wrong_clocks_of_five_do_not_confirm_each_other)
{
    struct net *net = net_formed(5, 3);

    net->wall_ahead_ms[4] = 1500;
    net_run(net, 10000);
    for (unsigned i = 0; i < 5; i++)
        net_kill(net, i);
    net->wall_ahead_ms[3] = net->wall_ahead_ms[4] = HOUR_MS;
    net_boot(net, 3);
    net_boot(net, 4);
    net_run(net, 10000);
    assert_false(net->peers[4].node->clocks.is_known);
    net_delete(net);
}

TEST(test_a_founder_that_joins_another_cluster_forgets_its_time)
{
    struct net *net = net_new(2, 3, (const char *[]){"", ""});
    const struct node *node;

    net->wall_ahead_ms[1] = HOUR_MS;
    net_opened(net, 0);
    net_opened(net, 1);
    net_run(net, 3000);
    assert_int_equal(put_for(net, 0, "lock", 600000)->status, STATUS_OK);
    assert_int_equal(net_value(net, 1, "lock")->status, STATUS_MISSING);
    node = net->peers[1].node;
    net->peers[1].seeds = "0";
    (void)net_ask(net, 1, &(struct op){.kind = OP_JOIN, .join.seeds = slice_text("seeds")});
    for (unsigned ms = 0; ms < 15000; ms++) {
        net_run(net, 1);
        if (node->clocks.is_known && !id_equal(&node->founding.founder, node_self(node)))
            assert_time_is_right(net, 1);
    }
    assert_int_equal(put_new(net, 1, "lock")->status, STATUS_PRECONDITION);
    net_delete(net);
}

TEST(test_two_peers_that_start_with_different_clocks_expire_nothing)
{
    struct op list = {.kind = OP_LIST, .ns = slice_text("n")};
    struct net *net = net_formed(2, 2);

    assert_int_equal(put_for(net, 0, "lock", 600000)->status, STATUS_OK);
    net_kill(net, 0);
    net_kill(net, 1);
    net->wall_ahead_ms[1] = HOUR_MS;
    net_boot(net, 0);
    net_boot(net, 1);
    net_run(net, 30000);
    assert_int_equal(put_new(net, 1, "lock")->status, STATUS_UNREACHABLE);
    assert_int_equal(wall_status(net, 1), STATUS_UNREACHABLE);
    assert_int_equal(net_put(net, 1, "plain", "v")->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &list)->status, STATUS_UNREACHABLE);
    list.list.prefix = slice_text("p");
    assert_int_equal(net_do(net, 1, &list)->items, 1);
    net->wall_ahead_ms[1] = 0;
    net_run(net, 5000);
    assert_int_equal(put_new(net, 1, "lock")->status, STATUS_PRECONDITION);
    net_delete(net);
}

#define EXPIRING_KEYS 12u

/* Sends an operation for each key of a namespace, and returns how many succeeded.
 * The others must fail as unavailable. */
static unsigned each_key(struct net *net, unsigned index, const char *ns, struct op op)
{
    unsigned succeeded = 0;

    for (char key = 'a'; key < 'a' + (char)EXPIRING_KEYS; key++) {
        op.ns = slice_text(ns);
        op.key = slice_of(&key, 1);
        if (net_do(net, index, &op)->status != STATUS_OK)
            assert_true(net->reply.status == STATUS_UNREACHABLE ||
                        net->reply.status == STATUS_DEADLINE);
        succeeded += net->reply.status == STATUS_OK;
    }
    return succeeded;
}

/* All five peers lose power. Three start early, and the clocks of two of them are an hour ahead. */
TEST(test_a_minority_of_wrong_clocks_expires_nothing)
{
    static const char *const namespaces[] = {LOCKS, "n"};

    for (uint8_t replicas = 1; replicas <= 3; replicas += 2) {
        struct net *net = strong_net_of(5, replicas);
        struct op put = net_op(OP_PUT, "", "v"), create = put, get = net_op(OP_GET, "", NULL);

        put.kv.ttl_ms = 600000;
        create.condition = CONDITION_ABSENT;
        for (unsigned n = 0; n < 2; n++)
            assert_int_equal(each_key(net, 0, namespaces[n], put), EXPIRING_KEYS);
        for (unsigned i = 0; i < 5; i++)
            net_kill(net, i);
        net->wall_ahead_ms[3] = net->wall_ahead_ms[4] = HOUR_MS;
        for (unsigned i = 2; i < 5; i++)
            net_boot(net, i);
        net_run(net, 60000); /* long enough for garbage collection */
        for (unsigned n = 0; n < 2; n++) {
            assert_int_equal(each_key(net, 3, namespaces[n], get), 0);
            assert_int_equal(each_key(net, 4, namespaces[n], create), 0);
        }
        net_boot(net, 0);
        net_boot(net, 1);
        net_run(net, 10000);
        for (unsigned n = 0; n < 2; n++)
            assert_int_equal(each_key(net, 4, namespaces[n], get), EXPIRING_KEYS);
        net_delete(net);
    }
}

/* Two of three peers start after a power cut, and nothing shows which of their clocks is wrong. */
TEST(test_a_disputed_time_refuses_listings_queries_and_deletes)
{
    struct net *net = net_formed(3, 3);
    struct op list = {.kind = OP_LIST, .ns = slice_text("n")}, del = net_op(OP_DELETE, "k", NULL);
    struct op query = {.kind = OP_SQL, .sql.body = slice_text("{\"sql\":\"SELECT key FROM n\"}")};

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net->wall_ahead_ms[1] = HOUR_MS;
    net_boot(net, 0);
    net_boot(net, 1);
    net_run(net, 5000);
    assert_int_equal(net_do(net, 1, &list)->status, STATUS_UNREACHABLE);
    assert_int_equal(net_do(net, 1, &del)->status, STATUS_UNREACHABLE);
    assert_int_equal(net_do(net, 1, &query)->status, STATUS_UNREACHABLE);
    net_boot(net, 2);
    net_run(net, 5000);
    assert_int_equal(listed(net, 1), 1);
    net_delete(net);
}

TEST(test_an_unconfirmed_clock_hides_no_key_from_a_listing)
{
    struct net *net = net_formed(3, 3);
    struct op list = {.kind = OP_LIST, .ns = slice_text("n"), .consistency = CONSISTENCY_ONE};

    assert_int_equal(put_for(net, 0, "k", 600000)->status, STATUS_OK);
    net_run(net, 5000);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net_boot(net, 0);
    net_run(net, 30000);
    assert_int_equal(net_do(net, 0, &list)->status, STATUS_OK);
    assert_int_equal(net->reply.items, 1);
    net->wall_ahead_ms[0] = HOUR_MS;
    assert_int_equal(net_do(net, 0, &list)->status, STATUS_UNREACHABLE);
    net_delete(net);
}

TEST(test_a_quorum_listing_shows_no_expired_key_by_an_unconfirmed_clock)
{
    struct net *net = net_formed(2, 2);
    struct op list = {.kind = OP_LIST, .ns = slice_text("n")};

    assert_int_equal(put_for(net, 0, "k", 1000)->status, STATUS_OK);
    for (unsigned i = 0; i < 2; i++)
        net_kill(net, i);
    net->wall_ahead_ms[1] = -HOUR_MS;
    for (unsigned i = 0; i < 2; i++)
        net_boot(net, i);
    net_run(net, 5000);
    assert_int_equal(net_do(net, 1, &list)->status, STATUS_UNREACHABLE);
    net_delete(net);
}

TEST(test_a_peer_that_starts_alone_gives_no_strong_key_an_expiry)
{
    struct net *net = strong_net_of(3, 1);
    const struct slice args[] = {slice_text("expire"), slice_text("k"), slice_text("600")};
    struct op expire = net_op(OP_UPDATE, "", NULL);
    uint8_t text[64], steps[128];
    struct writer command = writer_over(text, sizeof(text));
    struct writer out = writer_over(steps, sizeof(steps));

    redis_call_put(&command, args, 3);
    edit_put(&out, &(struct edit_step){.kind = EDIT_CALL, .text = writer_done(&command)});
    expire.kv = (struct op_kv){.update = UPDATE_EDIT, .body = writer_done(&out)};
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net_boot(net, 2);
    net_run(net, 5000);
    assert_true(each_key(net, 2, LOCKS, net_op(OP_PUT, "", "v")) > 0);
    assert_int_equal(each_key(net, 2, LOCKS, expire), 0);
    net_delete(net);
}
