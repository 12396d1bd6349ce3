/* resp_flush_test.c: FLUSHDB and FLUSHALL. */
#include "bounds.h"
#include "resp_owner.h"

TEST(test_flushdb_deletes_page_by_page)
{
    struct result_item items[] = {{.key = slice_text("a")}, {.key = slice_text("bb")}};
    struct result page = {
        .kind = OP_LIST, .list.item_count = 2, .list.items = items, .list.is_truncated = true};
    const struct result deleted = {.kind = OP_DELETE, .total = 3};
    const struct result held = {.kind = OP_DELETE, .status = STATUS_PRECONDITION};
    const struct result busy = {.kind = OP_ERASE, .status = STATUS_CONFLICT};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "FLUSHDB"));
    assert_true(redis_reply(&client, &page));
    assert_int_equal(client.op.kind, OP_ERASE);
    assert_slice(client.op.erase.prefix, "");
    assert_true(client.op.awaits_job);
    assert_true(redis_reply(&client, &busy));
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(client.op.kind, OP_LIST);
        assert_slice(client.op.ns, "default");
        assert_slice(client.op.list.after, i ? "bb" : "");
        assert_true(redis_reply(&client, &page));
        assert_int_equal(client.op.kind, OP_DELETE);
        assert_slice(client.op.key, "a");
        assert_int_equal(client.op.kv.bulk, BULK_YES);
        assert_true(redis_reply(&client, i ? &held : &deleted));
        assert_slice(client.op.key, "bb");
        page.list.is_truncated = false;
        assert_int_equal(redis_reply(&client, &deleted), i == 0);
    }
    redis_hears(&client, "+OK\r\n");
    assert_true(redis_ask(&client, "FLUSHDB ASYNC"));
    assert_true(redis_reply(&client, &page));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_ERASE}));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "FLUSHDB other"));
    redis_hears(&client, "-ERR syntax error\r\n");
    client_close(&client);
}

static const struct result EMPTY = {.kind = OP_LIST};
static const struct result_item ITEMS[] = {{.key = {(const uint8_t *)"a", 1}},
                                           {.key = {(const uint8_t *)"b", 1}}};
static const struct result LISTED = {.kind = OP_LIST, .list.item_count = 2, .list.items = ITEMS};

static const struct result LOCKED = {.kind = OP_NSLOCK, .lock = 7};
static const struct result NO_LOCKS = {.kind = OP_NSLOCK, .status = STATUS_UNSUPPORTED};

TEST(test_a_flush_succeeds_only_if_its_lock_has_held)
{
    struct client client;

    redis_open_strong(&client);
    for (unsigned is_lost = 0; is_lost < 2; is_lost++) {
        assert_true(redis_ask(&client, "FLUSHDB"));
        assert_true(client.op.kind == OP_NSLOCK && client.op.lock == 0);
        assert_slice(client.op.nslock.names, "strong");
        assert_true(redis_reply(&client, &LOCKED));
        assert_true(client.op.kind == OP_LIST && client.op.lock == 7);
        assert_true(redis_reply(&client, &(struct result){.kind = OP_LIST,
                                                          .list.item_count = 2,
                                                          .list.items = ITEMS,
                                                          .list.is_truncated = true}));
        assert_true(client.op.kind == OP_ERASE && client.op.lock == 7);
        assert_true(redis_reply(&client, &(struct result){.kind = OP_ERASE}));
        assert_true(client.op.kind == OP_NSLOCK && client.op.lock == 7);
        assert_false(redis_reply(
            &client, &(struct result){.kind = OP_NSLOCK,
                                      .status = is_lost ? STATUS_UNREACHABLE : STATUS_OK}));
        assert_has(client_take(&client), is_lost ? "in part" : "+OK");
    }
    client_close(&client);
}

TEST(test_a_flush_outlives_a_listing_that_times_out)
{
    struct client client;

    redis_open_strong(&client);
    assert_true(redis_ask(&client, "FLUSHDB"));
    assert_true(redis_reply(&client, &LOCKED));
    assert_true(redis_reply(&client, &(struct result){.kind = OP_LIST, .status = STATUS_DEADLINE}));
    assert_true(client.op.kind == OP_ERASE && client.op.lock == 7);
    client_close(&client);
}

TEST(test_an_asynchronous_flush_needs_no_listing)
{
    struct client client;

    redis_open_strong(&client);
    assert_true(redis_ask(&client, "FLUSHDB ASYNC"));
    assert_true(redis_reply(&client, &LOCKED));
    assert_true(client.op.kind == OP_ERASE && client.op.lock == 7);
    assert_false(
        redis_reply(&client, &(struct result){.kind = OP_ERASE, .status = STATUS_OVERLOAD}));
    assert_has(client_take(&client), "in part");
    client_close(&client);
}

TEST(test_a_cluster_of_cells_refuses_what_needs_the_lock)
{
    static const char *const commands[] = {"FLUSHDB", "FLUSHALL", "DBSIZE", "KEYS *"};
    struct client client;

    redis_open_strong(&client);
    for (unsigned i = 0; i < 4; i++) {
        assert_true(redis_ask(&client, commands[i]));
        assert_true(i != 1 || redis_reply(&client, &EMPTY));
        assert_false(redis_reply(
            &client, &(struct result){.kind = client.op.kind, .status = STATUS_NO_ORDER}));
        assert_has(client_take(&client), "cells: use SCAN, and DEL with at most 10,000 keys\r\n");
    }
    client_close(&client);
}

TEST(test_a_strong_database_is_flushed_in_one_transaction)
{
    struct owner *owner = owner_open();

    owner_says(owner, "MSET a 1 b 2", "+OK\r\n");
    assert_true(redis_ask(&owner->client, "FLUSHDB"));
    assert_true(redis_reply(&owner->client, &NO_LOCKS));
    assert_true(redis_reply(&owner->client, &LISTED));
    assert_int_equal(txn_count(owner->client.op.kv.body), 2);
    assert_true(owner_answer(owner));
    assert_int_equal(owner->client.op.kind, OP_LIST);
    assert_false(redis_reply(&owner->client, &EMPTY));
    redis_hears(&owner->client, "+OK\r\n");
    owner_says(owner, "EXISTS a b", ":0\r\n");

    assert_true(redis_ask(&owner->client, "FLUSHDB"));
    assert_true(redis_reply(&owner->client, &NO_LOCKS));
    assert_true(redis_reply(&owner->client, &LISTED));
    for (unsigned i = 0; i < 2; i++) {
        assert_true(owner->client.op.kv.update == UPDATE_TXN &&
                    owner->client.op.kv.txn.is_drop == (i == 1));
        assert_true(redis_reply(&owner->client, &(struct result){.status = STATUS_TYPE,
                                                                 .outcome = OUTCOME_NOT_STORED}));
    }
    assert_int_equal(owner->client.op.kind, OP_ERASE);
    owner_close(owner);
}

TEST(test_without_the_lock_large_values_are_flushed_without_a_record)
{
    const struct result_item items[] = {{.key = slice_text("a"), .value.size = 600000},
                                        {.key = slice_text("b"), .value.size = 600000}};
    struct client client;

    redis_open_strong(&client);
    assert_true(redis_ask(&client, "FLUSHDB"));
    assert_true(redis_reply(&client, &NO_LOCKS));
    assert_true(redis_reply(
        &client, &(struct result){.kind = OP_LIST, .list.item_count = 2, .list.items = items}));
    assert_true(client.op.kv.update == UPDATE_TXN && client.op.kv.txn.is_drop);
    assert_false(redis_reply(
        &client, &(struct result){.status = STATUS_CONFLICT, .outcome = OUTCOME_UNKNOWN}));
    assert_has(client_take(&client), "interrupted");
    client_close(&client);
}

TEST(test_flushall_covers_every_database)
{
    struct client client;
    char name[16];

    redis_open_strong(&client);
    assert_true(redis_ask(&client, "FLUSHALL"));
    assert_true(redis_reply(&client, &EMPTY));
    assert_true(redis_reply(&client, &LOCKED));
    assert_slice(client.op.ns, "strong");
    assert_true(redis_reply(&client, &EMPTY));
    assert_int_equal(client.op.kind, OP_NSLOCK); /* eventual ones are flushed without the lock */
    assert_true(redis_reply(&client, &LOCKED));
    assert_int_equal(client.op.lock, 0);
    for (unsigned i = 0; i <= 15; i++) {
        snprintf(name, sizeof name, "db%u", i);
        assert_true(redis_reply(&client, &LISTED));
        assert_int_equal(client.op.kind, OP_ERASE);
        assert_slice(client.op.ns, i ? name : "default");
        assert_int_equal(redis_reply(&client, &(struct result){.kind = OP_ERASE}), i < 15);
    }
    redis_hears(&client, "+OK\r\n");
    client_close(&client);
}

static bool flush_db1_is_strong(void *context, struct slice ns)
{
    return client_is_ordered(context, ns) || slice_equal(ns, slice_text("db1"));
}

TEST(test_Y3_flushall_deletes_from_all_strong_databases_at_once)
{
    const struct result_item large = {.key = slice_text("a"), .value.size = 600000};
    const struct result heavy = {.kind = OP_LIST, .list.item_count = 1, .list.items = &large};

    for (unsigned is_large = 0; is_large < 2; is_large++) {
        struct client client;
        struct txn_part part;
        struct reader in;

        redis_open_strong(&client);
        client.edge->config.ordered = flush_db1_is_strong;
        assert_true(redis_ask(&client, "FLUSHALL"));
        assert_true(redis_reply(&client, &EMPTY));
        assert_true(redis_reply(&client, &LOCKED));
        for (unsigned i = 0; i < 2; i++) {
            assert_int_equal(client.op.kind, OP_LIST);
            assert_true(redis_reply(&client, is_large ? &heavy : &LISTED));
        }
        assert_int_equal(client.op.kind, is_large ? OP_ERASE : OP_UPDATE);
        in = reader_over(is_large ? SLICE_NONE : client.op.kv.body);
        for (unsigned i = 0; i < 4 && !is_large; i++) {
            assert_true(txn_part_take(&in, &part));
            assert_slice(part.ns, i < 2 ? "strong" : "db1");
            assert_slice(part.key, i % 2 ? "b" : "a");
        }
        assert_true(redis_reply(&client, &(struct result){.kind = client.op.kind}));
        assert_true(client.op.kind == OP_NSLOCK && client.op.lock == 7);
        client_close(&client);
    }
}

TEST(test_F15_flushall_names_no_namespace_twice)
{
    struct client client;

    redis_open_strong(&client);
    client.edge->config.ordered = flush_db1_is_strong;
    client.edge->config.resp_ns = "db1";
    assert_true(redis_ask(&client, "FLUSHALL ASYNC"));
    assert_true(redis_reply(&client, &EMPTY));
    assert_slice(client.op.nslock.names, "strong db1");
    client_close(&client);
}

TEST(test_flushall_notices_a_database_that_becomes_strong)
{
    for (unsigned is_after_lock = 0; is_after_lock < 2; is_after_lock++) {
        struct client client;

        redis_open_strong(&client);
        assert_true(redis_ask(&client, "FLUSHALL ASYNC"));
        assert_true(redis_reply(&client, &EMPTY));
        if (is_after_lock)
            assert_true(redis_reply(&client, &LOCKED));
        client.edge->config.ordered = flush_db1_is_strong;
        if (!is_after_lock) { /* it unlocks, and locks both */
            assert_true(redis_reply(&client, &LOCKED));
            assert_true(redis_reply(&client, &LOCKED));
            assert_slice(client.op.nslock.names, "strong db1");
            assert_true(redis_reply(&client, &LOCKED));
        }
        assert_int_equal(client.op.kind, OP_ERASE);
        assert_true(redis_reply(&client, &(struct result){.kind = OP_ERASE}));
        assert_true(redis_reply(&client, &LOCKED));
        assert_true(redis_reply(&client, &EMPTY));
        assert_slice(client.op.ns, is_after_lock ? "db1" : "db2");
        assert_true(redis_reply(&client, &LISTED));
        assert_int_equal(client.op.kind, is_after_lock ? OP_LIST : OP_ERASE);
        client_close(&client);
    }
}

TEST(test_a_peer_that_learns_late_of_a_strong_database_still_flushes_it)
{
    struct client client;

    redis_open(&client);
    client.edge->config.resp_ns = "db1";
    client_connect(&client, LISTENER_RESP);
    assert_true(redis_ask(&client, "FLUSHDB"));
    assert_slice(client.op.ns, "db1");
    client.edge->config.ordered = flush_db1_is_strong;
    assert_true(redis_reply(&client, &LISTED));
    assert_slice(client.op.nslock.names, "db1");
    assert_true(redis_reply(&client, &LOCKED));
    assert_true(redis_reply(&client, &LISTED));
    assert_int_equal(txn_count(client.op.kv.body), 2);
    client_close(&client);
}

TEST(test_flushall_confirms_which_databases_are_strong_before_it_locks)
{
    struct client client;

    redis_open_strong(&client);
    assert_true(redis_ask(&client, "FLUSHALL ASYNC"));
    assert_true(client.op.kind == OP_LIST && client.op.consistency == CONSISTENCY_QUORUM);
    client.edge->config.ordered = flush_db1_is_strong;
    assert_true(redis_reply(&client, &LISTED));
    assert_slice(client.op.nslock.names, "strong db1");
    client_close(&client);
}

TEST(test_a_flush_that_fails_half_way_says_so)
{
    const struct result refused = {.status = STATUS_UNREACHABLE, .outcome = OUTCOME_NOT_STORED};
    struct client client;
    const char *error;

    redis_open(&client);
    assert_true(redis_ask(&client, "FLUSHDB"));
    assert_false(redis_reply(&client, &refused));
    assert_null(strstr(client_take(&client), "in part"));
    assert_true(redis_ask(&client, "FLUSHDB"));
    assert_true(redis_reply(&client, &LISTED));
    assert_false(redis_reply(&client, &refused));
    error = client_take(&client);
    assert_has(error, "-NOQUORUM unknown ");
    assert_has(error, "carried out in part)\r\n");
    client_close(&client);
}
