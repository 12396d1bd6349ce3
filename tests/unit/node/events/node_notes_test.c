/* node_notes_test.c: changes of keys are told as Redis tells them, at the peers that want it. */
#include "cell_net.h"
#include "events/node_channel_impl.h"
#include "channel_net.h"
#include "edit.h"
#include "gc_net.h"
#include "redis.h"
#include "events/node_watch_impl.h"

#define ALL                                                                                        \
    (NOTIFY_KEYSPACE | NOTIFY_KEYEVENT | NOTIFY_GENERIC | NOTIFY_STRING | NOTIFY_SET |             \
     NOTIFY_HASH | NOTIFY_EXPIRED | NOTIFY_LIST)

/* Listens to a pattern that is about keys of the namespace "n", database 0. */
static ticket listen(struct net *net, unsigned index, uint64_t client, const char *pattern,
                     unsigned notify)
{
    struct op op = {.kind = OP_SUBSCRIBE,
                    .subscribe.is_subscribe = true,
                    .subscribe.listen = LISTEN_PATTERN,
                    .subscribe.subscriber = client,
                    .ns = slice_text("n"),
                    .subscribe.databases = slice_text("0"),
                    .subscribe.notify_mask = notify,
                    .subscribe.names = channel_name(pattern)};

    return net_ask(net, index, &op);
}

static void drop(struct net *net, unsigned index, const char *key)
{
    struct op op = net_op(OP_DELETE, key, "");

    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
    net_run(net, 50);
}

TEST(test_what_happened_and_to_which_key)
{
    struct net *net = net_formed(4, 3);
    ticket spaces = listen(net, 1, 1, "__keyspace@0__:*", ALL);
    ticket events = listen(net, 2, 1, "__keyevent@0__:*", ALL);

    net_run(net, 3000); /* the watches are live */
    (void)net_put(net, 0, "cart", "1");
    net_run(net, 50);
    assert_int_equal(channel_heard(net, spaces, "__keyspace@0__:*", "set"), 1);
    assert_int_equal(channel_heard(net, events, "__keyevent@0__:*", "cart"), 1);
    drop(net, 3, "cart");
    assert_int_equal(channel_heard(net, spaces, "__keyspace@0__:*", "del"), 1);
    assert_int_equal(channel_heard(net, events, "__keyevent@0__:*", "cart"), 2);
    net_delete(net);
}

TEST(test_a_key_that_a_rollback_or_purge_removes_is_reported_as_deleted)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("n"),
                    .space = {.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG},
                              .history_ms = 3600000,
                              .has_history = true}};
    ticket listener;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    listener = listen(net, 1, 1, "__keyspace@0__:*", ALL);
    net_run(net, 3000);
    op = (struct op){.kind = OP_ROLLBACK, .ns = op.ns, .awaits_job = true};
    op.at = op_time_of(net->peers[0].node->wall_ms);
    net_run(net, 200);
    (void)net_put(net, 0, "a", "1");
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 50);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "del"), 1);
    (void)net_put(net, 0, "b", "1");
    op = (struct op){.kind = OP_PURGE, .ns = op.ns, .key = slice_text("b")};
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 50);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "del"), 2);
    assert_int_equal(net->told_count, 4);
    net_delete(net);
}

TEST(test_only_what_is_switched_on)
{
    struct net *net = net_formed(1, 1);
    ticket listener = listen(net, 0, 1, "__key*", 0);
    struct op notify = {.kind = OP_NOTIFY, .notify.mask = NOTIFY_KEYEVENT | NOTIFY_GENERIC};

    net_run(net, 2000);
    (void)net_put(net, 0, "a", "1");
    assert_int_equal(net_do(net, 0, &notify)->status, STATUS_OK);
    net_run(net, 2000);
    (void)net_put(net, 0, "a", "2");
    drop(net, 0, "a");
    assert_int_equal(net->told_count, 1);
    assert_int_equal(channel_heard(net, listener, "__key*", "a"), 1);
    notify.notify.mask = 0;
    (void)net_do(net, 0, &notify);
    (void)net_put(net, 0, "a", "3");
    drop(net, 0, "a");
    assert_int_equal(net->told_count, 1);
    net_delete(net);
}

TEST(test_nobody_watches_for_nobody)
{
    struct net *net = net_formed(1, 1);
    struct event event = {.kind = EVENT_CANCEL};

    event.cancel.ticket = listen(net, 0, 1, "__key*", ALL);
    assert_int_equal(net->peers[0].node->state.watches->count, 1);
    (void)listen(net, 0, 2, "__key*", ALL);
    assert_int_equal(net->peers[0].node->state.watches->count, 1);
    net_step(net, &net->peers[0], &event);
    assert_int_equal(net->peers[0].node->state.watches->count, 1);
    event.cancel.ticket = net->reply.ticket;
    net_step(net, &net->peers[0], &event);
    assert_int_equal(net->peers[0].node->state.watches->count, 0);
    net_delete(net);
}

/* Those who keep what they read (CLIENT TRACKING) need no settings. Their subscription waits until
 * the watch is live, so nothing has to be invalidated then. */
TEST(test_keys_of_a_namespace)
{
    struct net *net = net_formed(4, 3);
    struct op op = {.kind = OP_SUBSCRIBE,
                    .subscribe.is_subscribe = true,
                    .subscribe.listen = LISTEN_KEYS,
                    .subscribe.subscriber = 1,
                    .ns = slice_text("n"),
                    .subscribe.names = channel_name("n")};
    ticket listener = net_ask(net, 0, &op);

    net_run(net, 100);
    assert_int_equal(channel_heard(net, listener, "n", ""), 0);
    (void)net_put(net, 0, "cart", "1");
    net_run(net, 50);
    assert_int_equal(channel_heard(net, listener, "n", "cart"), 1);
    op.subscribe.is_subscribe = false;
    op.subscribe.names = SLICE_NONE;
    (void)net_do(net, 0, &op);
    assert_int_equal(net->peers[0].node->state.watches->count, 0);
    net_delete(net);
}

static void command(struct net *net, unsigned index, const char *const words[3])
{
    const struct slice args[] = {slice_text(words[0]), slice_text(words[1]), slice_text(words[2])};
    struct op op = net_op(OP_UPDATE, words[1], NULL);
    struct buffer steps;

    buffer_init(&steps, 100);
    assert_true(redis_step_put(&steps, EDIT_CALL, false, args, 3));
    op.kv.update = UPDATE_EDIT;
    op.kv.body = slice_of(steps.data, steps.size);
    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
    buffer_close(&steps);
    net_run(net, 50);
}

/* Owners write their rows also when they have only looked, or when a value's time is over. */
TEST(test_keys_with_one_order_tell_what_has_happened)
{
    struct net *net = net_formed(3, 3);
    struct op strong = {.kind = OP_SPACE_PUT,
                        .ns = slice_text("n"),
                        .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    ticket listener;

    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    assert_int_equal(net_do(net, 0, &strong)->status, STATUS_OK);
    net_run(net, 3000);
    listener = listen(net, 1, 1, "__keyspace@0__:*", ALL);
    net_run(net, 3000);
    command(net, 0, (const char *[]){"lpop", "never", "1"});
    assert_int_equal(net->told_count, 0);
    command(net, 0, (const char *[]){"rpush", "jobs", "a"});
    command(net, 2, (const char *[]){"sadd", "tags", "a"});
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "rpush"), 1);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "sadd"), 1);
    command(net, 0, (const char *[]){"pexpire", "jobs", "500"});
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "expire"), 1);
    net_run(net, 30000);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "expired"), 1);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "del"), 0);
    net_delete(net);
}

/* Queues changes of many keys at the first peer's watch, faster than it can read them. */
static void burst(struct net *net, unsigned count)
{
    struct node *node = net->peers[0].node;
    char key[64];

    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(key, sizeof key, "session:%040u", i);
        node_watch_note(node, node->state.watches->items[0], slice_text(key),
                        &(struct node_watch_key){.is_expired = true});
    }
    net_run(net, 3000);
}

/* A disconnection is recorded as a message without a body. */
TEST(test_a_burst_is_delivered_or_subscribers_are_disconnected)
{
    struct net *net = net_formed(1, 1);
    ticket events = listen(net, 0, 1, "__keyspace@0__:*", ALL);
    ticket others[] = {listen(net, 0, 2, "__keyspace@1__:*", ALL), listen(net, 0, 3, "news*", ALL)};
    ticket named = channel_listen(net, 0, 4, LISTEN_CHANNEL, "__keyevent@0__:del");

    net_run(net, 2000);
    burst(net, 3000);
    assert_int_equal(channel_heard(net, events, "__keyspace@0__:*", "expired"), 3000);
    assert_int_equal(channel_heard(net, events, "__keyspace@0__:*", ""), 0);
    burst(net, 9000);
    assert_int_equal(channel_heard(net, events, "__keyspace@0__:*", ""), 1);
    assert_int_equal(channel_heard(net, named, "__keyevent@0__:del", ""), 1);
    assert_int_equal(channel_heard(net, others[0], "__keyspace@1__:*", ""), 0);
    assert_int_equal(channel_heard(net, others[1], "news*", ""), 0);
    net_delete(net);
}

TEST(test_a_subscription_without_a_watch_is_refused)
{
    struct net *net = net_formed(1, 1);
    struct op watch = {.kind = OP_WATCH, .ns = slice_text("n")};

    for (unsigned i = 0; i < NODE_WATCHERS_MAX; i++)
        (void)net_ask(net, 0, &watch);
    (void)listen(net, 0, 1, "__key*", ALL);
    assert_int_equal(net->reply.status, STATUS_OVERLOAD);
    assert_int_equal(node_listen_count(net->peers[0].node, LISTEN_PATTERN, slice_text("__key*")),
                     0);
    net_delete(net);
}

TEST(test_an_isolated_peer_invalidates_tracked_keys)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SUBSCRIBE,
                    .subscribe.is_subscribe = true,
                    .subscribe.listen = LISTEN_KEYS,
                    .subscribe.subscriber = 1,
                    .ns = slice_text("n"),
                    .subscribe.names = channel_name("n")};
    ticket listener = net_ask(net, 0, &op);

    net_run(net, 10000);
    assert_int_equal(channel_heard(net, listener, "n", ""), 0);
    for (unsigned i = 1; i < 3; i++)
        net->cut[0][i] = net->cut[i][0] = true;
    net_run(net, 10000);
    assert_true(channel_heard(net, listener, "n", "") >= 2);
    net_delete(net);
}

TEST(test_tracking_is_flushed_while_expiry_is_not_reported)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SUBSCRIBE,
                    .subscribe.is_subscribe = true,
                    .subscribe.listen = LISTEN_KEYS,
                    .subscribe.subscriber = 1,
                    .ns = slice_text("n"),
                    .subscribe.names = channel_name("n")};
    ticket listener = net_ask(net, 0, &op);

    net_run(net, 20000);
    assert_int_equal(channel_heard(net, listener, "n", ""), 0);
    net_kill(net, 2);
    net_run(net, 30000);
    assert_in_range(channel_heard(net, listener, "n", ""), 5, 8);
    net_delete(net);
}

TEST(test_a_key_that_is_collected_before_it_is_read_has_still_expired)
{
    struct net *net = net_formed(1, 1);
    ticket events = listen(net, 0, 1, "__keyspace@0__:*", ALL);
    struct node *node = net->peers[0].node;

    net_run(net, 2000);
    node_watch_note_one(node, node->state.watches->items[0], slice_text("gone"),
                        &(struct node_watch_row){0});
    net_run(net, 2000);
    assert_int_equal(net->told_count, 1);
    assert_int_equal(channel_heard(net, events, "__keyspace@0__:*", "expired"), 1);
    net_delete(net);
}

/* A watch itself remembers only some of the keys that it has reported. */
TEST(test_each_of_many_expiries_is_reported_once)
{
    struct net *net = net_formed(1, 1);
    ticket events = listen(net, 0, 1, "__keyspace@0__:*", ALL);
    struct node *node = net->peers[0].node;

    net_run(net, 2000);
    for (unsigned i = 0; i < 2 * 300; i++) {
        char key[16];

        (void)snprintf(key, sizeof(key), "k%u", i % 300);
        node_watch_note_one(node, node->state.watches->items[0], slice_text(key),
                            &(struct node_watch_row){0});
        net_run(net, 5);
    }
    net_run(net, 2000);
    assert_int_equal(channel_heard(net, events, "__keyspace@0__:*", "expired"), 300);
    net_delete(net);
}

/* Both leave a tombstone in a strong namespace. */
TEST(test_reading_or_watching_an_absent_key_is_no_event)
{
    const struct edit_step steps[] = {
        {.kind = EDIT_GET},
        {.kind = EDIT_SET},
        {.kind = EDIT_DELETE, .flags = EDIT_TTL, .number = EDIT_HOLD_MS}};
    struct op strong = {.kind = OP_SPACE_PUT,
                        .ns = slice_text("n"),
                        .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    struct net *net = net_formed(3, 3);
    uint8_t bytes[3 * EDIT_STEP_SIZE];
    struct writer out = writer_over(bytes, sizeof(bytes));
    struct op op = net_op(OP_UPDATE, "k", "");
    ticket listener;

    assert_int_equal(net_do(net, 0, &strong)->status, STATUS_OK);
    listener = listen(net, 1, 1, "__keyevent@0__:*", ALL);
    net_run(net, 3000);
    op.kv.update = UPDATE_EDIT;
    for (unsigned i = 0; i < 3; i++) {
        edit_put(&out, &steps[i]);
        op.kv.body = writer_done(&out);
        if (i != 1)
            assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        net_run(net, 100);
    }
    assert_int_equal(channel_heard(net, listener, "__keyevent@0__:*", "k"), 0);
    (void)net_put(net, 0, "k", "1");
    net_run(net, 100);
    drop(net, 0, "k");
    assert_int_equal(channel_heard(net, listener, "__keyevent@0__:*", "k"), 2);
    net_delete(net);
}

TEST(test_one_subscription_covers_several_databases)
{
    struct net *net = net_formed(3, 3);
    struct op put = net_op(OP_PUT, "cart", "1");
    struct op op = {.kind = OP_SUBSCRIBE,
                    .subscribe.is_subscribe = true,
                    .subscribe.listen = LISTEN_PATTERN,
                    .subscribe.subscriber = 1,
                    .ns = slice_text("n"),
                    .subscribe.databases = slice_text("0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15"),
                    .subscribe.notify_mask = ALL,
                    .subscribe.names = channel_name("__keyspace@*")};
    ticket listener = net_ask(net, 1, &op);
    char others[4 * NODE_NOTES_MAX];
    size_t size = 0;

    net_run(net, 3000);
    (void)net_put(net, 0, "cart", "1");
    put.ns = slice_text("db15");
    assert_int_equal(net_do(net, 2, &put)->status, STATUS_OK);
    net_run(net, 50);
    assert_int_equal(channel_heard(net, listener, "__keyspace@*", "set"), 2);
    for (unsigned i = 16; i <= NODE_NOTES_MAX; i++)
        size += (size_t)snprintf(others + size, sizeof others - size, "%u ", i);
    op.subscribe.databases = slice_of(others, size - 1);
    (void)net_ask(net, 1, &op);
    assert_int_equal(net->reply.status, STATUS_OVERLOAD);
    assert_int_equal(net->peers[1].node->state.channels->note_count, 16);
    net_delete(net);
}

TEST(test_a_subscription_is_confirmed_when_all_peers_send_events)
{
    struct net *net = net_formed(3, 3);
    ticket listener = listen(net, 1, 1, "__keyspace@0__:*", ALL);

    assert_int_equal(
        node_listen_count(net->peers[1].node, LISTEN_PATTERN, slice_text("__keyspace@0__:*")),
        node_notify_classes(net->peers[0].node, slice_text("n")) != 0);
    net_run(net, 50);
    assert_int_equal(node_notify_classes(net->peers[0].node, slice_text("other")), 0);
    (void)net_put(net, 0, "k", "1");
    net_run(net, 10000);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "set"), 1);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", ""), 0);
    net->cut[1][2] = net->cut[2][1] = true;
    net_run(net, 6000);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", ""), 1);
    net_step(net, &net->peers[1], &(struct event){.kind = EVENT_CANCEL, .cancel.ticket = listener});
    net_run(net, 11000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(node_notify_classes(net->peers[i].node, slice_text("n")), 0);
    net_delete(net);
}

/* Each attempt to collect the row reports its expiry. The last report may be read too late. */
/* Several peers find the same expired key, while other keys of its partition are collected. */
TEST(test_a_contested_expiry_disconnects_no_subscriber)
{
    struct op space = {.kind = OP_SPACE_PUT,
                       .ns = slice_text("n"),
                       .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    struct net *net = net_formed(3, 3);
    char keys[200][8];
    instant expiry;
    uint32_t replies;
    ticket events;

    assert_int_equal(net_do(net, 0, &space)->status, STATUS_OK);
    events = listen(net, 1, 1, "__keyspace@0__:*", NOTIFY_KEYSPACE | NOTIFY_EXPIRED);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 3000);
    expiry = net->now + INSTANT_S(30);
    for (unsigned i = 0; i < 200; i++) {
        struct op put;

        (void)snprintf(keys[i], sizeof(keys[i]), "k%u", i);
        put = net_op(OP_PUT, keys[i], "1");
        put.kv.ttl_ms = i < 100 ? (expiry - net->now) / 1000 : 1000;
        assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    }
    replies = net->peers[1].replies;
    net_run(net, (unsigned)((expiry - net->now) / 1000) + 10);
    for (unsigned i = 0; i < 100; i++) {
        struct op get = net_op(OP_GET, keys[i], NULL);

        for (unsigned peer = 0; peer < 3; peer++) {
            (void)net_ask(net, (peer + i) % 3, &get);
            net_run(net, i / 3 % 4);
        }
    }
    net_run(net, 5000);
    assert_int_equal(channel_heard(net, events, "__keyspace@0__:*", "expired"), 200);
    assert_int_equal(net->peers[1].replies - replies, 100 + 200); /* and no error */
    net_delete(net);
}

TEST(test_an_expiry_is_reported_once)
{
    for (unsigned is_strong = 0; is_strong < 2; is_strong++) {
        struct op space = {.kind = OP_SPACE_PUT,
                           .ns = slice_text("n"),
                           .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
        struct net *net = net_formed(3, 3);
        struct op put = net_op(OP_PUT, "k", "1");
        struct node *node = net->peers[1].node;
        ticket events;

        if (is_strong)
            assert_int_equal(net_do(net, 0, &space)->status, STATUS_OK);
        events = listen(net, 1, 1, "__keyspace@0__:*", ALL);
        for (unsigned i = 0; i < 3; i++)
            gc_on(net, i);
        net_run(net, 3000);
        put.kv.ttl_ms = 1000;
        for (unsigned times = 1; times <= 2; times++) {
            assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
            net_run(net, 20000);
            assert_int_equal(node->keys, 0);
            assert_int_equal(channel_heard(net, events, "__keyspace@0__:*", "expired"), times);
            if (!is_strong)
                node_watch_note_one(node, node->state.watches->items[0], slice_text("k"),
                                    &(struct node_watch_row){0});
            net_run(net, 5000);
            assert_int_equal(channel_heard(net, events, "__keyspace@0__:*", "expired"), times);
        }
        net_delete(net);
    }
}

/* Delivers an event of the key "k" from the second peer to the first. */
static void arrive_as(struct net *net, uint64_t revision, enum key_event event, uint8_t expiry)
{
    struct node *node = net->peers[0].node;
    const struct node_peer *from = node_peer(node, net->peers[1].node->self);
    const uint8_t events[] = {(uint8_t)event};
    struct message message = {.kind = MESSAGE_NOTIFY,
                              .notify = {.number = from->notify.confirmed,
                                         .sequence = from->notify.received + 1,
                                         .ns = slice_text("n"),
                                         .key = slice_text("k"),
                                         .events = slice_of(events, 1),
                                         .revision = revision,
                                         .expiry = expiry}};

    node->fx = &net->fx;
    node_notify_message(node, from->id8, &message);
    net_step(net, &net->peers[0], &(struct event){.kind = EVENT_CANCEL});
}

static void arrive(struct net *net, uint64_t revision, enum key_event event)
{
    arrive_as(net, revision, event, EXPIRY_CHOSEN);
}

TEST(test_the_write_that_replaces_an_expiry_reports_it_if_its_proposer_is_late)
{
    struct net *net = net_formed(2, 2);
    ticket listener = listen(net, 0, 1, "__keyspace@0__:*", ALL);

    net_run(net, 3000);
    arrive_as(net, 10, KEY_EVENT_EXPIRED, EXPIRY_REPLACED); /* it was reported long ago */
    arrive(net, 20, KEY_EVENT_SET);
    arrive_as(net, 30, KEY_EVENT_EXPIRED, EXPIRY_PROPOSED); /* it is not chosen */
    arrive_as(net, 31, KEY_EVENT_EXPIRED, EXPIRY_PROPOSED);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "expired"), 0);
    arrive_as(net, 31, KEY_EVENT_EXPIRED, EXPIRY_REPLACED);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "expired"), 1);
    arrive(net, 40, KEY_EVENT_SET);
    arrive(net, 31, KEY_EVENT_EXPIRED);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "expired"), 1);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", ""), 0);
    arrive_as(net, 50, KEY_EVENT_EXPIRED, EXPIRY_REPLACED);
    arrive(net, 60, KEY_EVENT_SET);
    arrive_as(net, 50, KEY_EVENT_EXPIRED, EXPIRY_PROPOSED); /* even this was overtaken */
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", ""), 1);
    net_delete(net);
}

TEST(test_a_retried_write_disconnects_only_if_an_earlier_attempt_may_have_been_chosen)
{
    struct net *net = net_formed(2, 2);
    ticket listener = listen(net, 0, 1, "__keyspace@0__:*", ALL);
    struct node *node = net->peers[0].node;
    struct node_task task = {.op = {.ns = slice_text("n"), .key = slice_text("k")},
                             .coord.is_sent = true,
                             .events.first = 20,
                             .events.revision = 30,
                             .events.expired = 5};
    static const uint64_t revisions[] = {19, 31, 20};

    net_run(net, 3000);
    for (unsigned i = 0; i < 3; i++) {
        node->fx = &net->fx;
        node_notify_finished(node, &task, &(struct node_outcome){.revision = revisions[i]});
        net_step(net, &net->peers[0], &(struct event){.kind = EVENT_CANCEL});
        assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", ""), i == 2);
    }
    net_delete(net);
}

TEST(test_events_of_a_key_that_overtake_each_other_disconnect_unless_they_are_equal)
{
    struct net *net = net_formed(2, 2);
    ticket listener = listen(net, 0, 1, "__keyspace@0__:*", ALL);

    net_run(net, 3000);
    arrive(net, 20, KEY_EVENT_DEL);
    arrive(net, 40, KEY_EVENT_SET);
    arrive(net, 30, KEY_EVENT_SET);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", ""), 0);
    arrive(net, 10, KEY_EVENT_SET);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", "set"), 2);
    assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", ""), 1);
    net_delete(net);
}

TEST(test_a_cluster_with_cells_refuses_keyspace_events)
{
    struct net *net = cell_net_parted();

    (void)listen(net, 0, 1, "__key*", ALL);
    assert_int_equal(net->reply.status, STATUS_NO_ORDER);
    net_delete(net);
    net_cell_max = 0;
}

TEST(test_changes_of_elements_have_the_names_of_their_commands)
{
    static const struct {
        const char *name, *event;
        size_t size;
        enum update_kind update;
    } changes[] = {{"s\0\3m", "sadd", 4, UPDATE_ADD},
                   {"s\0\3m", "srem", 4, UPDATE_REMOVE},
                   {"h\0\4f\0\7", "hset", 6, (enum update_kind)TYPE_REGISTER},
                   {"h\0\4n\0\5", "hincrby", 6, UPDATE_COUNTER},
                   {"h\0\4f\0\7", "hdel", 6, UPDATE_REMOVE}};
    struct net *net = net_formed(3, 3);
    ticket listener = listen(net, 1, 1, "__keyspace@0__:*", ALL);

    net_run(net, 3000);
    for (unsigned i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        struct op op = net_op(OP_UPDATE, "", NULL);

        op.key = slice_of(changes[i].name, changes[i].size);
        op.kv.update = changes[i].update;
        op.kv.returns_value = true;
        if (op.key.size == 6 && op.kv.update != UPDATE_REMOVE)
            op.kv.body = slice_of("\0\0\0\0\0\0\0\1", 8);
        (void)net_do(net, 0, &op);
        net_run(net, 200);
        assert_int_equal(channel_heard(net, listener, "__keyspace@0__:*", changes[i].event), 1);
    }
    net_delete(net);
}

/* The owners of a strong key report its expiry themselves. */
TEST(test_the_watch_of_a_namespace_that_has_become_strong_reports_nothing)
{
    struct op strong = {.kind = OP_SPACE_PUT,
                        .ns = slice_text("n"),
                        .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;

    (void)listen(net, 0, 1, "__keyspace@0__:*", ALL);
    net_run(net, 2100);
    assert_int_equal(net_do(net, 0, &strong)->status, STATUS_OK);
    assert_true(node->state.channels->notes[0].watch != 0);
    node_watch_note_one(node, node->state.watches->items[0], slice_text("gone"),
                        &(struct node_watch_row){0});
    net_run(net, 2000);
    assert_int_equal(net->told_count, 0);
    net_delete(net);
}

TEST(test_a_new_namespace_does_not_flush_tracking)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SUBSCRIBE,
                    .subscribe.is_subscribe = true,
                    .subscribe.listen = LISTEN_KEYS,
                    .subscribe.subscriber = 1,
                    .ns = slice_text("n"),
                    .subscribe.names = channel_name("n")};
    ticket listener = net_ask(net, 0, &op);

    net_run(net, 10000);
    for (unsigned i = 0; i < 3; i++) {
        const char *name = (const char *[]){"a", "b", "c"}[i];

        op = (struct op){.kind = OP_SPACE_PUT,
                         .ns = slice_text(name),
                         .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
        assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
        (void)net_put(net, i, name, "1");
        net_run(net, 4000);
        assert_int_equal(channel_heard(net, listener, "n", name), 1);
        assert_int_equal(channel_heard(net, listener, "n", ""), 0);
    }
    net_delete(net);
}
