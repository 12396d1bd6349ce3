/* node_purge_test.c: purging a key, and ending a history. */
#include "gc_net.h"
#include "history_net.h"

TEST(test_a_purge_removes_the_past_of_one_key)
{
    struct net *net = history_net();

    for (unsigned i = 0; i < 2; i++) {
        const char *ns = HISTORY_SPACES[i];
        uint64_t then;

        history_put(net, ns, "k", "secret");
        history_put(net, ns, "other", "kept");
        then = history_moment(net);
        history_put(net, ns, "k", "later");
        history_put(net, ns, "other", "later");
        assert_string_equal(history_do(net, OP_GET, ns, "k", then)->bodies[0], "secret");
        assert_int_equal(history_do(net, OP_PURGE, ns, "k", 0)->status, STATUS_OK);
        history_put(net, ns, "k", "again");
        assert_int_equal(history_do(net, OP_GET, ns, "k", then)->status, STATUS_MISSING);
        assert_string_equal(history_do(net, OP_GET, ns, "other", then)->bodies[0], "kept");
    }
    net_delete(net);
}

TEST(test_a_key_remembers_its_purge_through_later_writes)
{
    struct net *net = history_net();
    static struct crdt_object object;

    for (unsigned i = 0; i < 2; i++) {
        const char *ns = HISTORY_SPACES[i];
        struct blob *head;
        uint64_t secret;

        history_put(net, ns, "k", "secret");
        head = history_head(net, ns);
        assert_int_equal(crdt_object_decode(blob_slice(head), &object), STATUS_OK);
        assert_int_equal(crdt_object_last_purge(&object), 0);
        secret = i == 0 ? crdt_order_revision(&object) : crdt_object_time(&object);
        blob_drop(&head);
        assert_int_equal(history_do(net, OP_PURGE, ns, "k", 0)->status, STATUS_OK);
        history_put(net, ns, "k", "again");
        history_put(net, ns, "k", "and again");
        head = history_head(net, ns);
        assert_int_equal(crdt_object_decode(blob_slice(head), &object), STATUS_OK);
        assert_true(crdt_object_last_purge(&object) > secret);
        blob_drop(&head);
    }
    net_delete(net);
}

TEST(test_a_purged_version_from_a_former_replica_is_recognized)
{
    struct net *net = history_net();
    struct node *node = net->peers[0].node;
    static struct node_task merge;
    uint8_t name[VERSION_NAME_MAX];
    struct version version;
    struct blob *head;

    history_put(net, "eventual", "k", "secret");
    head = history_head(net, "eventual");
    history_put(net, "eventual", "k", "later");
    assert_true(node_version_of(node, blob_slice(head), &version));
    merge.op.key = node_version_name(slice_text("k"), &version, name);
    merge.object = history_row(net, "eventual", merge.op.key);
    for (unsigned is_purged = 0; is_purged < 2; is_purged++) {
        blob_drop(&head);
        head = history_head(net, "eventual");
        node_retain_check(node, &merge, STATUS_OK, blob_slice(head));
        assert_int_equal(merge.old.returning, is_purged ? RETURNING_PURGED : RETURNING_KEPT);
        assert_int_equal(history_do(net, OP_PURGE, "eventual", "k", 0)->status, STATUS_OK);
    }
    blob_drop(&merge.object);
    blob_drop(&head);
    net_delete(net);
}

/* Replaces the head of "k" in the store of the third peer. */
static void put_back(struct net *net, const char *ns, struct slice head)
{
    struct store store = store_memory_ports(net->peers[2].memory);
    struct store_row row = {.family = STORE_OBJ};
    uint8_t key[STORE_KEY_SIZE_MAX];
    struct blob *record;

    row.key = node_row_key(net->peers[2].node, slice_text(ns), slice_text("k"), key);
    record = store_record_write(STORE_OBJ, row.key, head);
    row.value = blob_slice(record);
    assert_int_equal(store.apply(store.context, &row, 1), STATUS_OK);
    node_cache_drop(net->peers[2].node, row.key);
    blob_drop(&record);
}

TEST(test_a_head_that_a_purge_has_missed_is_not_read)
{
    for (unsigned i = 0; i < 2; i++) {
        struct net *net = history_net();
        const char *ns = HISTORY_SPACES[i];
        struct op op = {.kind = OP_GET, .ns = slice_text(ns), .key = slice_text("k")};
        struct version version;
        struct blob *head;
        uint64_t then;

        history_put(net, ns, "k", "secret");
        then = history_moment(net);
        head = history_head(net, ns);
        net->peers[0].node->fx = &net->fx;
        assert_true(node_version_of(net->peers[0].node, blob_slice(head), &version));
        op.kv = (struct op_kv){.past = PAST_VERSION, .version = {version.revision, version.time}};
        assert_string_equal(net_do(net, 0, &op)->bodies[0], "secret");
        assert_int_equal(history_do(net, OP_PURGE, ns, "k", 0)->status, STATUS_OK);
        history_put(net, ns, "k", "again");
        put_back(net, ns, blob_slice(head));
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_MISSING);
        assert_int_equal(history_do(net, OP_GET, ns, "k", then)->status, STATUS_MISSING);
        blob_drop(&head);
        net_delete(net);
    }
}

TEST(test_a_list_completes_an_erasure_that_only_one_replica_has)
{
    struct net *net = history_net();
    struct op erase = {.kind = OP_PURGE, .ns = slice_text("strong"), .key = slice_text("k")};
    struct op list = erase, read = erase;
    struct op full = {
        .kind = OP_SPACE_PUT, .ns = erase.ns, .space.settings = {.set = SPACE_QUOTA, .quota = 1}};
    struct version version;
    struct blob *head;

    history_put(net, "strong", "k", "old");
    head = history_head(net, "strong");
    net->peers[0].node->fx = &net->fx;
    assert_true(node_version_of(net->peers[0].node, blob_slice(head), &version));
    history_put(net, "strong", "k", "new");
    assert_int_equal(net_do(net, 0, &full)->status, STATUS_OK); /* which must not prevent it */
    net_run(net, 3000);
    erase.purge.version = (struct dot){version.revision, version.time};
    net->peers[1].is_full = net->peers[2].is_full = true;
    net->peers[1].commit = net->peers[2].commit = STATUS_NO_SPACE;
    assert_int_not_equal(net_do(net, 0, &erase)->status, STATUS_OK);
    net->peers[1].is_full = net->peers[2].is_full = false;
    net->peers[1].commit = net->peers[2].commit = STATUS_OK;
    list.kind = OP_VERSIONS;
    list.versions.limit = 10;
    assert_int_equal(net_do(net, 0, &list)->status, STATUS_OK);
    net_kill(net, 0);
    read.kind = OP_GET;
    read.kv = (struct op_kv){.past = PAST_VERSION, .version = erase.purge.version};
    assert_int_equal(net_do(net, 1, &read)->status, STATUS_MISSING);
    blob_drop(&head);
    net_delete(net);
}

static uint64_t bytes_of_all(struct net *net)
{
    const struct op op = {.kind = OP_SPACE_LIST, .space.with_sizes = true};
    const struct net_reply *reply = net_do(net, 0, &op);
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < reply->space_count; i++)
        bytes += reply->spaces[i].bytes;
    return bytes;
}

TEST(test_ending_a_history_frees_its_bytes)
{
    struct net *net = history_net();
    const struct op off = {
        .kind = OP_SPACE_PUT, .ns = slice_text("eventual"), .space.has_history = true};

    history_put(net, "eventual", "k", "old");
    assert_int_equal(history_do(net, OP_DELETE, "eventual", "k", 0)->status, STATUS_OK);
    assert_true(bytes_of_all(net) > 0);
    assert_int_equal(net_do(net, 0, &off)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 30000);
    assert_int_equal(bytes_of_all(net), 0);
    net_delete(net);
}

TEST(test_a_retry_does_not_bring_back_a_purged_key)
{
    for (unsigned i = 0; i < 2; i++) {
        struct net *net = history_net();
        struct op op = net_op(OP_PUT, "k", "secret");

        op.ns = slice_text(HISTORY_SPACES[i]);
        op.idempotency = slice_text("0123456789abcdef");
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        assert_int_equal(history_do(net, OP_PURGE, HISTORY_SPACES[i], "k", 0)->status, STATUS_OK);
        for (unsigned peer = 0; peer < 3; peer++)
            gc_on(net, peer);
        net_run(net, 20000);
        assert_int_equal(net_do(net, 1, &op)->outcome, OUTCOME_UNKNOWN);
        assert_int_equal(history_do(net, OP_GET, HISTORY_SPACES[i], "k", 0)->status,
                         STATUS_MISSING);
        net_delete(net);
    }
}
