/* node_watch_owner_test.c: who tells of its rows, to whom, and what is no news. */
#include "gc_net.h"
#include "watch_net.h"

TEST(test_who_asks_no_more_is_forgotten)
{
    struct net *net = net_formed(3, 3);

    (void)watch_ready(net, 0, &watch_all);
    assert_false(list_is_empty(&net->peers[1].node->state.watches->others));
    net_kill(net, 0);
    net_run(net, 12000);
    net_put(net, 1, "a", "1");
    assert_true(list_is_empty(&net->peers[1].node->state.watches->others));
    net_delete(net);
}

/* Who joins pulls whole partitions: that is no news. Who owns them now has not told of all. */
TEST(test_other_owners_cost_one_reset)
{
    static const char *const seeds[NET_PEERS] = {"", "0", "0", "0"};
    struct net *net = net_new(4, 3, seeds);
    ticket asker;
    char key[8];

    for (unsigned i = 0; i < 3; i++)
        net_opened(net, i);
    net_run(net, 5000);
    net_fill(net, 1, 50);
    asker = watch_ready(net, 0, &watch_all);
    net_opened(net, 3);
    watch_run(net, 0, asker, 20000);
    assert_int_equal(node_place_state(net->peers[3].node), PLACE_ACTIVE);
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 1);
    assert_int_equal(watch_told(net, 0, asker, WATCH_PUT, NULL), 0);
    for (unsigned i = 0; i < 50; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        net_put(net, i % 4, key, "y");
        watch_run(net, 0, asker, 5);
        assert_non_null(watch_last(net, asker, key));
        assert_string_equal(watch_last(net, asker, key)->body, "y");
    }
    net_delete(net);
}

/* Records of idempotent writes are rows too, and nobody's business. */
TEST(test_only_keys_of_clients_are_told)
{
    struct net *net = net_formed(1, 1);
    struct op op = net_op(OP_PUT, "a", "1");
    ticket asker = watch_ready(net, 0, &watch_all);

    op.idempotency = slice_text("once");
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    watch_run(net, 0, asker, 100);
    assert_int_equal(watch_told(net, 0, asker, WATCH_PUT, NULL), 1);
    assert_int_equal(net->peers[0].node->state.watches->log.count, 1);
    net_delete(net);
}

/* Nothing is written when a value expires, and it may be older than the watch. */
TEST(test_expiry_is_told)
{
    struct net *net = net_formed(3, 3);
    struct op op = net_op(OP_PUT, "a", "1");
    ticket asker;

    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    op.kv.ttl_ms = 5000;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    asker = watch_ready(net, 0, &watch_all);
    assert_null(watch_last(net, asker, "a"));
    watch_run(net, 0, asker, 20000);
    assert_non_null(watch_last(net, asker, "a"));
    assert_int_equal(watch_last(net, asker, "a")->event, WATCH_DELETE);
    assert_int_equal(watch_last(net, asker, "a")->reason, REASON_EXPIRED);
    net_delete(net);
}

TEST(test_expiry_does_not_wait_for_the_tombstones_of_other_partitions)
{
    struct net *net = net_new(1, 1, (const char *[]){""});
    struct op watch = watch_all;
    char key[16];
    ticket asker;

    net->peers[0].node->config.partition_bits = 10;
    net_opened(net, 0);
    net_run(net, 1000);
    net_fill(net, 1, 200);
    for (unsigned i = 0; i < 208; i++) {
        (void)snprintf(key, sizeof(key), "%c%u", i < 200 ? 'k' : 'e', i);
        struct op op = i < 200 ? net_op(OP_DELETE, key, NULL) : net_op(OP_PUT, key, "v");

        op.kv.ttl_ms = i < 200 ? 0 : 5000;
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    }
    watch.watch.prefix = slice_text("e");
    asker = watch_ready(net, 0, &watch);
    net->peers[0].node->config.gc_interval_ms = 200;
    node_gc_wake(net->peers[0].node);
    watch_run(net, 0, asker, 9000);
    assert_int_equal(watch_told(net, 0, asker, WATCH_DELETE, NULL), 8);
    net_delete(net);
}

TEST(test_expiry_is_reported_although_the_watchers_clock_is_behind)
{
    struct net *net = net_formed(5, 3);
    ticket asker = watch_ready(net, 0, &watch_all);
    char keys[24][8];

    for (unsigned i = 0; i < 5; i++) {
        net->wall_ahead_ms[i] = i > 0 ? 900 : 0;
        gc_on(net, i);
    }
    for (unsigned i = 0; i < 24; i++) {
        struct op op;

        (void)snprintf(keys[i], sizeof(keys[i]), "k%u", i);
        op = net_op(OP_PUT, keys[i], "1");
        op.kv.ttl_ms = 5000 + 200 * i;
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    }
    watch_run(net, 0, asker, 30000);
    for (unsigned i = 0; i < 24; i++)
        assert_int_equal(watch_last(net, asker, keys[i])->event, WATCH_DELETE);
    net_delete(net);
}

/* Peer 2 proposes the collection of some keys as soon as it is back. */
TEST(test_expiry_is_reported_although_its_collector_has_just_started)
{
    struct net *net = net_formed(3, 3);
    ticket asker = watch_ready(net, 0, &watch_all);
    char keys[24][8];

    for (unsigned i = 0; i < 24; i++) {
        struct op op;

        (void)snprintf(keys[i], sizeof(keys[i]), "k%u", i);
        op = net_op(OP_PUT, keys[i], "1");
        op.kv.ttl_ms = 5000;
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    }
    net_kill(net, 2);
    watch_run(net, 0, asker, 8000);
    net_boot(net, 2);
    watch_run(net, 0, asker, 500);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    for (unsigned ms = 0; ms < 10000; ms++) { /* the requests of the watch are late */
        if (net->peers[2].node->state.watches)
            net->peers[2].node->state.watches->log.until = 0;
        watch_run(net, 0, asker, 1);
    }
    for (unsigned i = 0; i < 24; i++)
        assert_int_equal(watch_last(net, asker, keys[i])->event, WATCH_DELETE);
    net_delete(net);
}

TEST(test_expiry_is_reported_while_a_replica_is_down)
{
    struct net *net = net_formed(3, 3);
    struct op late = {.kind = OP_WATCH, .ns = watch_all.ns, .watch.awaits_gc = true};
    ticket asker = watch_ready(net, 0, &watch_all), awaiting;
    char keys[24][8];

    net_kill(net, 2);
    gc_on(net, 0);
    gc_on(net, 1);
    for (unsigned i = 0; i < 24; i++) {
        struct op op;

        (void)snprintf(keys[i], sizeof(keys[i]), "k%u", i);
        op = net_op(OP_PUT, keys[i], "1");
        op.kv.ttl_ms = 8000 + 300 * i;
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    }
    watch_run(net, 0, asker, 1000);
    awaiting = watch_ready(net, 1, &late);
    watch_take(net, 1, awaiting);
    watch_run(net, 0, asker, 20000);
    watch_run(net, 1, awaiting, 100);
    for (unsigned i = 0; i < 24; i++)
        assert_int_equal(watch_told(net, 0, asker, WATCH_DELETE, keys[i]), 1);
    assert_int_equal(watch_told(net, 0, awaiting, WATCH_DELETE, NULL), 0);
    net_delete(net);
}

TEST(test_expiry_is_reported_while_a_replica_cannot_write)
{
    struct net *net = net_formed(3, 3);
    ticket asker = watch_ready(net, 0, &watch_all);
    char keys[24][8];

    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    for (unsigned i = 0; i < 24; i++) {
        struct op op;

        (void)snprintf(keys[i], sizeof(keys[i]), "k%u", i);
        op = net_op(OP_PUT, keys[i], "1");
        op.kv.ttl_ms = 10000;
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    }
    net->peers[2].commit = STATUS_NO_SPACE;
    watch_run(net, 0, asker, 15000);
    for (unsigned i = 0; i < 24; i++)
        assert_true(watch_told(net, 0, asker, WATCH_DELETE, keys[i]) > 0);
    net_delete(net);
}

/* After each jump, the owner does not know the time until other peers have confirmed it. */
TEST(test_expiry_is_reported_although_gc_has_met_an_unconfirmed_clock)
{
    struct net *net = net_formed(3, 1);
    ticket asker = watch_ready(net, 0, &watch_all);
    char key[] = "a";
    struct op op = net_op(OP_PUT, key, "1");

    op.kv.ttl_ms = 5000;
    for (key[0] = 'a'; key[0] <= 'z'; key[0]++)
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    for (unsigned ms = 0; ms < 2000; ms++) {
        net->wall_ahead_ms[1] += 30000;
        watch_run(net, 0, asker, 1);
    }
    watch_run(net, 0, asker, 40000);
    for (key[0] = 'a'; key[0] <= 'z'; key[0]++)
        assert_int_equal(watch_last(net, asker, key)->event, WATCH_DELETE);
    assert_int_equal(net->peers[1].node->keys, 0);
    net_delete(net);
}

TEST(test_each_expiry_of_a_sibling_is_reported_and_ends_the_conflict)
{
    for (unsigned alive = 2; alive <= 3; alive++) {
        struct net *net = net_formed(3, 3);
        ticket asker = watch_ready(net, 0, &watch_all);
        struct net_reply first = *net_put(net, 0, "k", "first");

        if (alive == 2)
            net_kill(net, 2);
        for (unsigned i = 0; i < alive; i++)
            gc_on(net, i);
        for (unsigned is_brief = 0; is_brief < 2; is_brief++) {
            struct op op = net_op(OP_PUT, "k", is_brief ? "brief" : "long");

            op.kv.context = slice_of(first.context, first.context_size);
            op.kv.ttl_ms = is_brief ? 3000 : 12000;
            assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        }
        watch_run(net, 0, asker, 1000);
        assert_int_equal(watch_last(net, asker, "k")->event, WATCH_CONFLICT);
        watch_run(net, 0, asker, 8000);
        assert_int_equal(watch_last(net, asker, "k")->event, WATCH_PUT);
        watch_run(net, 0, asker, 12000);
        assert_int_equal(watch_last(net, asker, "k")->event, WATCH_DELETE);
        assert_int_equal(net->peers[0].node->siblings, alive == 2); /* until it is collected */
        net_delete(net);
    }
}
