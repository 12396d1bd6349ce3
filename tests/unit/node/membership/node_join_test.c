/* node_join_test.c: who founds, who joins, and that two clusters do not become one. */
#include "room.h"
#include "net.h"

TEST(test_a_peer_with_a_silent_seed_never_founds)
{
    static const char *const seeds[] = {"2"};
    struct net *net = net_new(1, 3, seeds);

    net_opened(net, 0);
    net_run(net, 40000);
    assert_int_equal(net->traces[TRACE_FOUNDED], 0);
    assert_false(node_is_ready(net->peers[0].node));
    assert_int_equal(net_value(net, 0, "k")->status, STATUS_NOT_READY);
    net_delete(net);
}

TEST(test_a_seed_that_has_joined_is_not_reported_as_silent)
{
    static const char *const seeds[] = {"", "024", "0"};
    static const struct op cluster = {.kind = OP_CLUSTER};
    struct net *net = net_new(3, 3, seeds);

    net_opened(net, 0);
    net_opened(net, 1);
    net_run(net, 15000);
    assert_int_equal(net_do(net, 1, &cluster)->cluster.seeds_silent, 2);
    net_opened(net, 2);
    net_run(net, 1000);
    assert_int_equal(net->peers[1].node->state.join->seeds_silent, 2); /* no new attempt yet */
    assert_int_equal(net_do(net, 1, &cluster)->cluster.seeds_silent, 1);
    net_delete(net);
}

TEST(test_of_two_new_peers_the_smaller_id_founds)
{
    static const char *const seeds[] = {"01", "01"};
    struct net *net = net_new(2, 3, seeds);
    const struct node *first, *second;
    unsigned smaller;

    first = net->peers[0].node;
    second = net->peers[1].node;
    smaller = id_compare(node_self(first), node_self(second)) < 0 ? 0 : 1;
    net_opened(net, 0);
    net_opened(net, 1);
    net_run(net, 10000);
    assert_int_equal(net->traces[TRACE_FOUNDED], 1);
    assert_true(id_equal(&first->founding.founder, node_self(net->peers[smaller].node)));
    assert_true(id_equal(&second->founding.founder, &first->founding.founder));
    assert_true(node_is_ready(first) && node_is_ready(second));
    assert_int_equal(node_digest(first), node_digest(second));
    net_delete(net);
}

/* Three stopped peers without data. Bit i of `volatiles` says that peer i remembers the other two
 * as members. The remaining peers have the seed `seed`. */
static struct net *restarted_in_memory(unsigned volatiles, const char *seed)
{
    const char *seeds[] = {"12", "02", "01"};
    struct net *net;

    for (unsigned i = 0; i < 3; i++)
        seeds[i] = volatiles >> i & 1 ? seeds[i] : seed;
    net = net_new(3, 3, seeds);
    for (unsigned i = 0; i < 3; i++) {
        net->peers[i].are_seeds_volatile = volatiles >> i & 1;
        net_kill(net, i);
    }
    return net;
}

TEST(test_an_in_memory_cluster_is_founded_once_in_any_start_order)
{
    static const char *const names[] = {"0", "1", "2"};

    for (unsigned run = 0; run < 3 * 3 * 2 * 2; run++) {
        unsigned founder = run % 3, first = run / 3 % 3, pause_ms = run / 9 % 2 * 2000;
        struct net *net = restarted_in_memory(run / 18 ? 7 : 1u << founder, names[founder]);

        for (unsigned i = 0; i < 3; i++) {
            net_boot(net, (first + i) % 3);
            net_run(net, pause_ms);
        }
        net_run(net, 20000);
        assert_int_equal(net->traces[TRACE_FOUNDED], 1);
        for (unsigned i = 0; i < 3; i++)
            assert_true(node_is_ready(net->peers[i].node));
        net_delete(net);
    }
}

TEST(test_an_in_memory_peer_founds_only_if_its_former_members_are_stopped)
{
    struct net *net = restarted_in_memory(1, "0");

    net->cut[0][2] = true; /* that peer may be running */
    net_boot(net, 0);
    net_run(net, 20000);
    assert_int_equal(net->traces[TRACE_FOUNDED], 0);
    net->cut[0][2] = false;
    net_run(net, 40000);
    assert_true(node_is_ready(net->peers[0].node));
    net_delete(net);
}

TEST(test_a_newcomer_becomes_active_and_sees_what_is_there)
{
    static const char *const seeds[] = {"", "0"};
    struct net *net = net_new(2, 3, seeds);

    net_opened(net, 0);
    net_run(net, 3000);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_opened(net, 1);
    net_run(net, 200);
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_JOINING);
    net_run(net, 10000);
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_ACTIVE);
    assert_int_equal(net->peers[1].node->keys, 1); /* pulled before it counted */
    assert_string_equal(net_value(net, 1, "k")->bodies[0], "v");
    net_delete(net);
}

/* Rows that come before it would be counted in no sum by a start that finds them without it. */
TEST(test_the_founding_is_written_before_any_row)
{
    static const char *const seeds[] = {"", "0"};
    struct net *net = net_new(2, 3, seeds);
    const struct node *joiner;
    struct store_pin pin;

    joiner = net->peers[1].node;
    net_opened(net, 0);
    net_run(net, 3000);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_opened(net, 1);
    for (unsigned i = 0; i < 10000 && joiner->keys == 0; i++)
        net_run(net, 1);
    assert_int_equal(joiner->keys, 1);
    assert_int_equal(net_get(&net->peers[1], STORE_SYS, slice_text("founding"), &pin), STATUS_OK);
    net_unpin(&net->peers[1], &pin);
    net_delete(net);
}

TEST(test_M13_clusters_born_apart_are_not_merged)
{
    static const char *const seeds[] = {"", ""};
    struct net *net = net_new(2, 3, seeds);
    struct op join = {.kind = OP_JOIN, .join.seeds = slice_text("seeds")};
    uint64_t layouts[2];

    for (unsigned i = 0; i < 2; i++) {
        net_opened(net, i);
        net_run(net, 3000);
        assert_int_equal(net_put(net, i, "k", i ? "theirs" : "ours")->status, STATUS_OK);
        layouts[i] = node_layout(net->peers[i].node);
    }
    assert_int_equal(net->traces[TRACE_FOUNDED], 2);
    net->peers[1].seeds = "0"; /* the operator points one at the other */
    (void)net_do(net, 1, &join);
    net_run(net, 15000);
    assert_true(net->traces[TRACE_FOUNDING_CONFLICT] > 0);
    for (unsigned i = 0; i < 2; i++)
        assert_true(net->peers[i].node->state.join->split_until > net->peers[i].node->now);
    assert_true(net_metric(net, 0, METRIC_INCIDENTS) + net_metric(net, 1, METRIC_INCIDENTS) > 0);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(node_layout(net->peers[i].node), layouts[i]);
    assert_string_equal(net_value(net, 0, "k")->bodies[0], "ours");
    assert_string_equal(net_value(net, 1, "k")->bodies[0], "theirs");
    net_delete(net);
}

TEST(test_an_empty_cluster_of_one_gives_way)
{
    static const char *const seeds[] = {"", ""};
    struct net *net = net_new(2, 3, seeds);
    struct op join = {.kind = OP_JOIN, .join.seeds = slice_text("seeds")};

    net_opened(net, 0);
    net_run(net, 3000);
    net_opened(net, 1); /* founds later: the earlier founding stays */
    net_run(net, 500);
    net->peers[1].seeds = "0";
    (void)net_do(net, 1, &join);
    net_run(net, 15000);
    assert_true(id_equal(&net->peers[1].node->founding.founder, node_self(net->peers[0].node)));
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_ACTIVE);
    assert_int_equal(net->traces[TRACE_FOUNDING_CONFLICT], 0);
    assert_int_equal(net->peers[0].node->state.join->split_until, 0);
    net_delete(net);
}

/* A member list on the disk says nothing about who is there now. */
TEST(test_who_was_answered_by_nobody_asks_again_soon)
{
    struct net *net = net_formed(2, 2);
    struct node *node = net->peers[1].node;
    const struct heap_node *timer = &node->hooks->timers[SUBSYSTEM_JOIN].in_timers;

    node_join_later(node);
    assert_true(timer->when > node->now + INSTANT_S(10));
    node->is_joined = false;
    node_join_later(node);
    assert_true(timer->when < node->now + INSTANT_S(10));
    net_delete(net);
}

TEST(test_an_answer_nobody_asked_for_is_ignored)
{
    static const char *const seeds[] = {"", "0"};
    struct net *net = net_new(2, 3, seeds);
    struct message joined = {.kind = MESSAGE_JOINED, .joined = {.boot_seen = UINT64_MAX}};
    struct node *node;
    struct node_link link = {.peer = 0};

    for (unsigned i = 0; i < 2; i++) {
        net_opened(net, i);
        net_run(net, 3000);
    }
    node = net->peers[0].node;
    link.peer = net->peers[1].node->self;
    joined.joined.record = swim_own_record(net->peers[1].node->swim);
    assert_int_equal(node_peer(node, link.peer)->join_at, 0);
    node_join_message(node, &link, &joined);
    assert_false(node->is_recovering); /* what it says of our boots would have made us doubt */
    net_delete(net);
}

TEST(test_M3_the_incarnation_rises_although_the_clock_went_back)
{
    struct net *net = net_formed(1, 3);
    uint64_t before = 0;

    for (unsigned i = 0; i < 2; i++) {
        net_kill(net, 0);
        net->wall_ahead_ms[0] = i == 0 ? 3600000 : 0;
        net_boot(net, 0);
        net_run(net, 3000);
        assert_true(node_own_incarnation(net->peers[0].node) > before);
        before = node_own_incarnation(net->peers[0].node);
    }
    net_delete(net);
}

TEST(test_M3_a_restart_announces_a_higher_incarnation)
{
    struct net *net = net_formed(2, 3);
    const struct node_id *id = &net->peers[1].identity.id;
    uint64_t before = node_member_incarnation(net->peers[1].node, id);
    uint64_t epoch = net->peers[1].node->epoch;

    net_kill(net, 1);
    net_boot(net, 1);
    net_run(net, 3000);
    assert_true(node_member_incarnation(net->peers[1].node, id) > before);
    assert_true(net->peers[1].node->epoch != epoch); /* W2: no nonce is used again */
    assert_int_equal(node_member_incarnation(net->peers[0].node, id),
                     node_member_incarnation(net->peers[1].node, id));
    assert_int_equal(node_member_rank(net->peers[0].node, id), RANK_ALIVE);
    assert_int_equal(net->traces[TRACE_FOUNDED], 1); /* it remembers where it belongs */
    net_delete(net);
}

/* A peer without seeds asks members what they remember of it. Its own number is no news to it. */
TEST(test_M14_an_incarnation_comes_to_rest)
{
    struct net *net = net_formed(3, 3);

    for (unsigned i = 0; i < 2; i++) { /* without a seed, and with one */
        uint64_t before;

        net_kill(net, i);
        net_boot(net, i);
        net_run(net, 5000);
        before = node_own_incarnation(net->peers[i].node);
        net_run(net, 60000);
        assert_int_equal(node_own_incarnation(net->peers[i].node), before);
    }
    net_delete(net);
}

/* A copy that is one opening old begins with the boot counter of the opening that is lost. */
TEST(test_S5_a_boot_counter_used_twice_is_noticed)
{
    struct net *net = net_formed(2, 3);

    for (unsigned i = 0; i < 2; i++) { /* with a seed, and without */
        net_kill(net, i);
        net_boot(net, i);
        net_run(net, 5000);
        assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], i);
        net_kill(net, i);
        net->peers[i].boots--;
        net_boot(net, i);
        net_run(net, 5000);
        assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], i + 1);
        assert_false(node_is_recovering(net->peers[i].node)); /* compared by now */
    }
    net_delete(net);
}

TEST(test_a_rollback_is_noticed_without_an_answer_from_the_seed)
{
    struct net *net = net_formed(3, 3);

    net_kill(net, 1);
    net_boot(net, 1);
    net_run(net, 5000);
    net_kill(net, 0);
    net_kill(net, 1);
    net->peers[1].boots--;
    net_boot(net, 1);
    net_run(net, 1000);
    assert_int_not_equal(net_value(net, 1, "k")->status, STATUS_MISSING);
    assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], 1);
    net_delete(net);
}

TEST(test_a_join_that_is_lost_is_repeated_on_the_next_link)
{
    for (unsigned i = 0; i < 2; i++) { /* without a seed, and with one */
        struct net *net = net_formed(2, 3);

        net_kill(net, i);
        net_boot(net, i);
        net_run(net, 5000);
        net_kill(net, i);
        net->peers[i].boots--;
        net->cut[0][1] = net->cut[1][0] = true;
        net_boot(net, i);
        net_run(net, 20);
        net->cut[0][1] = net->cut[1][0] = false;
        (void)net_value(net, i, "k");
        assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], 1);
        net_delete(net);
    }
}

/* Each of the others remembers the later opening for as long as this one lives, and says so
 * whenever it is asked. Whoever compared itself with them has nothing more to learn from that. */
TEST(test_S5_a_directory_is_behind_once_however_many_tell)
{
    struct net *net = net_formed(3, 3);
    struct op rejoin = {.kind = OP_REJOIN};
    struct node *node;

    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 5000);
    net_kill(net, 0);
    net->peers[0].boots--;
    net_boot(net, 0);
    net_run(net, 5000);
    node = net->peers[0].node;
    assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], 1);
    assert_false(node_is_recovering(node));
    assert_int_equal(net_do(net, 0, &rejoin)->status, STATUS_OK); /* it asks both */
    net_run(net, 5000);
    assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], 1);
    assert_false(node_is_recovering(node));
    net_delete(net);
}
