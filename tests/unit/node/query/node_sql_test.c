/* node_sql_test.c: queries and indexes in situations that the profile `query` does not reach. */
#include "cell_net.h"
#include "query/node_sql_impl.h"
#include "paxos/strong_net.h"

#define COUNT "SELECT count(*) FROM n"

static struct op query(const char *statement)
{
    static char body[256];

    (void)snprintf(body, sizeof(body), "{\"sql\":\"%s\"}", statement);
    return (struct op){.kind = OP_SQL, .sql.body = slice_text(body)};
}

/* Returns the beginning of the rows. */
static const char *rows(struct net *net, unsigned peer, const char *statement)
{
    struct op op = query(statement);

    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
    return net->reply.bodies[0];
}

TEST(test_every_cell_counts)
{
    struct net *net = cell_net_parted();

    for (unsigned i = 0; i < 8; i += 3)
        assert_string_equal(rows(net, i, COUNT), "[40]\n");
    assert_true(net_metric(net, 0, METRIC_SQL_FETCHED) > 0);
    net_delete(net);
}

/* Returns the peer's only query while it gathers rows, or NULL. */
static struct sql_run *running(struct net *net, unsigned peer)
{
    struct node_sql *sql = net->peers[peer].node->state.sql;

    return sql && !list_is_empty(&sql->running)
               ? list_entry(sql->running.next, struct sql_run, in_runs)
               : NULL;
}

TEST(test_replicas_of_another_version_do_not_map)
{
    static const char REFUSAL[] = "?a peer cannot read the plan of the query";
    struct net *net = net_formed(5, 3);
    struct op op = query(COUNT);
    uint8_t output[sizeof(REFUSAL) - 1];
    uint32_t before;

    memcpy(output, REFUSAL, sizeof(output));
    output[0] = STATUS_BAD;
    net_fill(net, 5, 30);
    before = net->peers[0].replies;
    (void)net_ask(net, 0, &op);
    for (unsigned ms = 0; ms < 20000 && net->peers[0].replies == before; ms++) {
        struct sql_run *run = running(net, 0);

        for (unsigned i = 1; run && run->gathering.stage == STAGE_MAPS && i < 5; i++)
            node_gathering_answered(
                net->peers[0].node, run, net->peers[i].node->self,
                &(struct message_sql_mapped){.output = {output, sizeof(output)}});
        net_run(net, 1);
    }
    assert_string_equal(net->reply.bodies[0], "[30]\n");
    assert_in_range(net_metric(net, 0, METRIC_SQL_FETCHED), 1,
                    place_class_count(net->peers[0].node->place, 0) - 1);
    net_delete(net);
}

TEST(test_a_missing_partition_is_an_error_unless_partial)
{
    struct net *net = net_formed(3, 1);
    struct op op = query(COUNT);

    net_fill(net, 3, 60);
    net_kill(net, 2);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_UNREACHABLE);
    op.sql.is_partial = true;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_in_range(strtol(net->reply.bodies[0] + 1, NULL, 10), 1, 59);
    assert_in_range(net->reply.number, 1, SQL_SHARE_ALL - 1);
    net_delete(net);
}

TEST(test_splits_are_disjoint_and_complete)
{
    struct net *net = net_formed(4, 3);
    struct op op = query(COUNT);
    long sum = 0;

    net_fill(net, 4, 60);
    for (op.sql.splits = 37; op.sql.split < op.sql.splits; op.sql.split++) {
        assert_int_equal(net_do(net, op.sql.split % 4, &op)->status, STATUS_OK);
        sum += strtol(net->reply.bodies[0] + 1, NULL, 10);
    }
    assert_int_equal(sum, 60);
    net_delete(net);
}

TEST(test_identical_queries_share_the_next_execution)
{
    struct net *net = net_formed(3, 3);
    struct op op = query(COUNT);
    uint32_t before;

    net_fill(net, 3, 10);
    before = net->peers[0].replies;
    (void)net_ask(net, 0, &op);
    net_run(net, 1);
    for (unsigned i = 0; i < 50; i++)
        (void)net_ask(net, 0, &op);
    net_run(net, 200);
    assert_int_equal(net->peers[0].replies - before, 51);
    assert_string_equal(net->reply.bodies[0], "[10]\n");
    assert_int_equal(net_metric(net, 0, METRIC_SQL_EXECUTIONS), 2);
    net_delete(net);
}

TEST(test_a_large_result_waits_for_its_client)
{
    struct net *net = net_formed(1, 1);
    struct op op = query("SELECT hex(zeroblob(100000)) FROM n");
    struct event event = {.kind = EVENT_TAKEN};
    uint32_t before;

    net_fill(net, 1, 20);
    before = net->peers[0].replies;
    event.cancel.ticket = net_ask(net, 0, &op);
    net_run(net, 200);
    assert_int_equal(net->peers[0].replies - before, 1);
    net_step(net, &net->peers[0], &event);
    net_run(net, 200);
    assert_int_equal(net->peers[0].replies - before, 2);
    event.kind = EVENT_CANCEL;
    net_step(net, &net->peers[0], &event);
    net_run(net, 1);
    assert_true(list_is_empty(&net->peers[0].node->state.sql->running));
    net_delete(net);
}

TEST(test_a_lookup_shows_the_fields_of_its_documents)
{
    struct net *net = net_formed(1, 1);
    char key[16];

    for (unsigned i = 0; i < 5000; i++) {
        (void)snprintf(key, sizeof(key), "%u", i);
        (void)net_put(net, 0, key, "{\"a\":1}");
    }
    (void)net_put(net, 0, "y", "{\"rare\":2}");
    assert_string_equal(rows(net, 0, "SELECT * FROM n WHERE key = 'y'"), "[\"y\",null,2]\n");
    net_delete(net);
}

/* Returns how many digests of partitions the peers have computed from their rows. */
static unsigned digests_read(struct net *net)
{
    unsigned count = 0;

    for (unsigned peer = 0; peer < net->count; peer++) {
        const struct sql_memo *memo =
            list_entry(net->peers[peer].node->state.sql->digests.next, struct sql_memo, in_memos);

        for (uint32_t i = 0; i < memo->count; i++)
            count += memo->digests[i].changed == DIGEST_KNOWN;
    }
    return count;
}

TEST(test_witnesses_read_only_where_sync_digests_differ)
{
    struct net *net = net_formed(3, 3);
    struct op other = net_op(OP_PUT, "k", "1");
    uint32_t partitions = place_class_count(net->peers[0].node->place, 0);

    net_fill(net, 3, 30);
    other.ns = slice_text("other");
    for (unsigned changed = 0; changed < 2; changed++) {
        assert_int_equal(net_do(net, 0, &other)->status, STATUS_OK);
        net_run(net, 100);
        assert_string_equal(rows(net, 0, COUNT), "[30]\n");
        assert_int_equal(digests_read(net), partitions + changed);
    }
    net_delete(net);
}

TEST(test_an_idle_peer_frees_its_cache)
{
    struct net *net = net_formed(1, 1);

    net_fill(net, 1, 20);
    assert_string_equal(rows(net, 0, COUNT), "[20]\n");
    assert_true(net->peers[0].node->state.sql->cached > 0);
    net_run(net, 400 * 1000);
    assert_int_equal(net->peers[0].node->state.sql->cached, 0);
    net_delete(net);
}

TEST(test_the_number_of_cached_shapes_is_bounded)
{
    struct net *net = net_formed(1, 1);
    char statement[64];
    size_t cached[3];

    net_fill(net, 1, 1);
    for (unsigned i = 0; i < 300; i++) {
        (void)snprintf(statement, sizeof(statement), "SELECT 1 a%03u FROM n", i);
        assert_string_equal(rows(net, 0, statement), "[1]\n");
        cached[i < 100 ? 0 : i < 280 ? 1 : 2] = net->peers[0].node->state.sql->cached;
    }
    assert_true(cached[0] < cached[1] && cached[1] == cached[2]);
    net_delete(net);
}

/* --- indexes */

#define LOOKUP "SELECT count(*) FROM n WHERE a = 1"

static bool count_row(void *count, const struct store_row *row)
{
    (void)row;
    return ++*(unsigned *)count;
}

static unsigned entries(struct net *net, unsigned peer)
{
    struct store store = store_memory_ports(net->peers[peer].memory);
    struct store_range all = {.family = STORE_TERM, .rows_max = 1000, .bytes_max = 1u << 20};
    unsigned count = 0;

    assert_int_equal(store.scan(store.context, &all, count_row, &count), STATUS_END);
    return count;
}

static void change_index(struct net *net, bool is_drop)
{
    struct op op = {
        .kind = OP_INDEXES, .ns = slice_text("n"), .indexes = {slice_text("a"), is_drop}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 200);
}

static struct net *net_indexed(unsigned peers)
{
    struct net *net = net_formed(peers, 3);

    (void)net_put(net, 0, "w", "{\"a\":1}");
    (void)net_put(net, 0, "x", "{\"A\":1.0}");
    (void)net_put(net, 0, "y", "{\"a\":\"one\"}");
    (void)net_put(net, 0, "z", "{\"b\":1}");
    change_index(net, false);
    return net;
}

TEST(test_an_index_follows_writes_and_is_dropped)
{
    struct net *net = net_indexed(3);
    struct op delete = net_op(OP_DELETE, "w", NULL);

    assert_int_equal(entries(net, 2), 3);
    assert_string_equal(rows(net, 1, LOOKUP), "[2]\n");
    (void)net_put(net, 2, "y", "{\"a\":true}");
    (void)net_do(net, 2, &delete);
    assert_string_equal(rows(net, 1, LOOKUP), "[2]\n");
    assert_int_equal(net_metric(net, 1, METRIC_SQL_INDEX_LOOKUPS), 2);
    assert_int_equal(entries(net, 2), 3); /* a boolean has two */
    change_index(net, true);
    assert_int_equal(entries(net, 2), 0);
    assert_string_equal(rows(net, 1, LOOKUP), "[2]\n");
    assert_int_equal(net_metric(net, 1, METRIC_SQL_INDEX_LOOKUPS), 2);
    net_delete(net);
}

TEST(test_an_index_lists_a_value_under_the_type_that_it_resembles)
{
    struct net *net = net_indexed(3);
    struct op ambiguous;

    (void)net_put(net, 2, "month", "{\"a\":\"09\"}");
    (void)net_put(net, 2, "paid", "{\"a\":false}");
    (void)net_put(net, 2, "y", "{\"a\":\"1\"}");
    assert_string_equal(rows(net, 1, LOOKUP), "[3]\n");
    assert_string_equal(rows(net, 1, "SELECT count(*) FROM n WHERE a = '09'"), "[1]\n");
    assert_string_equal(rows(net, 1, "SELECT count(*) FROM n WHERE a IN (0, 'false')"), "[1]\n");
    ambiguous = query("SELECT count(*) FROM n WHERE a = 9"); /* refused, as without an index */
    assert_int_equal(net_do(net, 1, &ambiguous)->status, STATUS_BAD);
    assert_int_equal(net_metric(net, 1, METRIC_SQL_INDEX_LOOKUPS), 4);
    assert_int_equal(entries(net, 2), 3 + 4);
    net_delete(net);
}

TEST(test_an_index_does_not_change_what_an_alias_means)
{
    struct net *net = net_indexed(3);

    assert_string_equal(rows(net, 0, "SELECT count(*), 1 AS b FROM n WHERE a = 1 AND b"),
                        "[0,1]\n");
    assert_string_equal(rows(net, 0, "SELECT count(*), 1 AS c FROM n WHERE a = 1 AND c"),
                        "[2,1]\n");
    assert_string_equal(rows(net, 0, "SELECT (SELECT count(*) FROM n WHERE a = 1)"), "[2]\n");
    assert_int_equal(net_metric(net, 0, METRIC_SQL_INDEX_LOOKUPS), 3);
    net_delete(net);
}

TEST(test_outputs_beyond_the_size_of_a_message)
{
    struct net *net = net_formed(3, 3);
    char key[16];

    for (unsigned i = 0; i < 3; i++)
        net->peers[i].node->config.sql_memory = 512u << 20;
    for (unsigned i = 0; i < 4; i++) {
        (void)snprintf(key, sizeof(key), "%u", i);
        (void)net_put(net, 0, key, "1");
    }
    /* The first output fits in no message, and the second one only for a single document. */
    for (unsigned size = 13; size >= 7; size -= 6) {
        char body[160];

        (void)snprintf(body, sizeof(body),
                       "{\"map\":\"SELECT zeroblob(%u << 20), key FROM n\","
                       "\"reduce\":\"SELECT count(*) FROM map\"}",
                       size);
        assert_int_equal(
            net_do(net, 0, &(struct op){.kind = OP_SQL, .sql.body = slice_text(body)})->status,
            STATUS_OK);
        assert_string_equal(net->reply.bodies[0], "[4]\n");
    }
    net_delete(net);
}

TEST(test_a_lookup_maps_large_documents_in_batches)
{
    struct net *net = net_indexed(1);
    static char body[900000];

    net->peers[0].node->config.sql_memory = 32u << 20;
    (void)snprintf(body, sizeof(body), "{\"a\":2,\"b\":\"%0899000d\"}", 0);
    for (char key[] = "a"; key[0] < 'a' + 20; key[0]++)
        assert_int_equal(net_put(net, 0, key, body)->status, STATUS_OK);
    assert_string_equal(rows(net, 0, "SELECT count(b) FROM n WHERE a = 2"), "[20]\n");
    assert_int_equal(net_metric(net, 0, METRIC_SQL_INDEX_LOOKUPS), 1);
    net_delete(net);
}

TEST(test_stale_entries_are_pruned)
{
    struct net *net = net_indexed(1);
    struct node_sql *sql = net->peers[0].node->state.sql;
    struct store store = store_memory_ports(net->peers[0].memory);
    uint8_t key[STORE_KEY_SIZE_MAX];
    struct store_row drop = {.family = STORE_OBJ, .is_delete = true};

    drop.key = node_row_key(net->peers[0].node, slice_text("n"), slice_text("w"), key);
    assert_int_equal(store.apply(store.context, &drop, 1), STATUS_OK);
    sql->indexes.items[0].stale = 1000;
    node_wake_by(net->peers[0].node, SUBSYSTEM_SQL, 0);
    net_run(net, 100);
    assert_int_equal(entries(net, 0), 2);
    net_delete(net);
}

/* Restarts the peer, and returns whether its index is complete as soon as the store is open. */
static bool restart_keeps_index(struct net *net)
{
    net_kill(net, 0);
    net_boot(net, 0);
    while (!net->peers[0].node->state.sql)
        net_run(net, 1);
    return net->peers[0].node->state.sql->indexes.items[0].is_settled;
}

TEST(test_an_index_is_rebuilt_after_a_start_that_did_not_maintain_it)
{
    struct net *net = net_indexed(1);

    assert_true(restart_keeps_index(net));
    net_run(net, 2000);
    net->peers[0].boots++;
    assert_false(restart_keeps_index(net));
    net_run(net, 2000);
    assert_string_equal(rows(net, 0, LOOKUP), "[2]\n");
    assert_int_equal(net_metric(net, 0, METRIC_SQL_INDEX_LOOKUPS), 1);
    net_delete(net);
}

TEST(test_a_peer_that_was_down_learns_of_an_index)
{
    struct net *net = net_formed(3, 3);

    (void)net_put(net, 0, "w", "{\"a\":1}");
    net_run(net, 100);
    net_kill(net, 2);
    change_index(net, false);
    net_boot(net, 2);
    net_run(net, 10000);
    assert_int_equal(entries(net, 2), 1);
    net_delete(net);
}

/* --- writes of strong keys that only a minority has accepted */

static bool copy_key(void *key, const struct store_row *row)
{
    return !buffer_append(key, row->key.data, row->key.size);
}

/* Removes the first row of a family from a peer's store, unnoticed by the peer. */
static void remove_row(struct net *net, unsigned peer, enum store_family family)
{
    struct store store = store_memory_ports(net->peers[peer].memory);
    struct store_range first = {.family = family, .rows_max = 1, .bytes_max = 1};
    struct store_row drop = {.family = family, .is_delete = true};
    struct buffer key = {.max = STORE_KEY_SIZE_MAX};

    (void)store.scan(store.context, &first, copy_key, &key);
    drop.key = slice_of(key.data, key.size);
    assert_int_equal(store.apply(store.context, &drop, 1), STATUS_OK);
    node_cache_drop(net->peers[peer].node, drop.key);
    buffer_close(&key);
}

/* Peer 0 has a tombstone and peer 1 has nothing, so the dead peer 2 may hold the chosen value. */
TEST(test_a_deletion_is_chosen_before_a_query_shows_it)
{
    struct net *net = strong_net(3);

    (void)strong_do(net, 0, OP_PUT, "1");
    (void)strong_do(net, 0, OP_DELETE, NULL);
    net_run(net, 100);
    remove_row(net, 1, STORE_OBJ);
    remove_row(net, 1, STORE_IDX);
    net_fill(net, 3, 20); /* so that no sync digest is used, which still includes the row */
    net_kill(net, 2);
    assert_string_equal(rows(net, 0, "SELECT count(*) FROM " LOCKS), "[0]\n");
    assert_int_equal(net_metric(net, 0, METRIC_SQL_FETCHED), 1);
    assert_true(strong_version(net, 1) > 0);
    net_delete(net);
}

/* Peer 0 has replaced its entry for a write that failed, and peer 1 has missed the chosen write. */
TEST(test_a_lookup_of_strong_keys_needs_every_index)
{
    struct net *net = strong_net(3);
    struct op index = {
        .kind = OP_INDEXES, .ns = slice_text(LOCKS), .indexes = {slice_text("a"), false}};

    (void)strong_do(net, 0, OP_PUT, "{\"a\":1}");
    assert_int_equal(net_do(net, 0, &index)->status, STATUS_OK);
    net_run(net, 200);
    remove_row(net, 0, STORE_TERM);
    remove_row(net, 1, STORE_TERM);
    net_kill(net, 2);
    assert_string_equal(rows(net, 0, "SELECT count(*) FROM " LOCKS " WHERE a = 1"), "[1]\n");
    net_delete(net);
}

TEST(test_an_index_that_a_restart_would_undo_is_reported)
{
    struct net *net = net_formed(1, 1);
    struct op add = {
        .kind = OP_INDEXES, .ns = slice_text("n"), .indexes = {slice_text("a"), false}};

    net->peers[0].commit = STATUS_NO_SPACE;
    assert_int_equal(net_do(net, 0, &add)->status, STATUS_NO_SPACE);
    assert_int_equal(net_do(net, 0, &(struct op){.kind = OP_INDEXES})->status, STATUS_OK);
    net->peers[0].commit = STATUS_OK;
    net_run(net, 15000);
    assert_int_equal(net_do(net, 0, &add)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_a_field_that_a_lookup_does_not_see_still_hides_an_outer_name)
{
    struct net *net = net_formed(1, 1);

    (void)net_put(net, 0, "x", "{\"a\":1}");
    (void)net_put(net, 0, "y", "{\"a\":2,\"b\":5,\"plan\":5}");
    change_index(net, false);
    assert_string_equal(rows(net, 0, "SELECT (SELECT b FROM n WHERE key = 'x') FROM (SELECT 4 b)"),
                        "[null]\n");
    assert_string_equal(
        rows(net, 0, "SELECT (SELECT +plan FROM n WHERE a = 1) FROM (SELECT 4 plan)"), "[null]\n");
    assert_string_equal(rows(net, 0, "SELECT (SELECT c FROM n WHERE a = 1) FROM (SELECT 4 c)"),
                        "[4]\n");
    net_delete(net);
}

TEST(test_a_lookup_whose_names_are_certain_scans_nothing)
{
    struct net *net = net_formed(1, 1);

    (void)net_put(net, 0, "x", "{\"a\":1}");
    assert_string_equal(
        rows(net, 0, "SELECT b FROM (SELECT a AS b FROM n WHERE key = 'x') ORDER BY b DESC"),
        "[1]\n");
    assert_true(list_is_empty(&net->peers[0].node->state.sql->digests));
    net_delete(net);
}
