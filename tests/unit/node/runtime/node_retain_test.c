/* node_retain_test.c: when a replica looks for a retained row before it writes one. */
#include "history/history_net.h"

#include "runtime/node_core_impl.h"

/* Prepares a task that overwrites `head`. The id of its version_row is 0 without a lookup. */
static struct node_task *overwrite(struct node *node, const char *ns, const struct blob *head)
{
    static struct node_task task;
    struct slice cold;

    task = (struct node_task){.kind = TASK_MERGE};
    task.op = (struct op){.ns = slice_text(ns), .key = slice_text("k")};
    task.hash_prefix = node_key_prefix(node, task.op.ns, task.op.key);
    assert_int_equal(node_retain_prepare(node, &task, head ? blob_slice(head) : SLICE_NONE, &cold),
                     STATUS_OK);
    return &task;
}

TEST(test_only_a_head_that_returns_finds_its_retained_row)
{
    static struct crdt_object first_object;

    for (unsigned i = 0; i < 4; i++) {
        struct net *net = history_net();
        struct node *node = net->peers[0].node;
        const char *ns = HISTORY_SPACES[i % 2];
        bool is_lost = i >= 2;
        struct blob *first, *second;

        history_put(net, ns, "k", "zero");
        net_run(net, 100);
        history_put(net, ns, "k", "first");
        first = history_head(net, ns);
        history_put(net, ns, "k", "second");
        second = history_head(net, ns);
        node->fx = &net->fx;
        assert_int_equal(overwrite(node, ns, second)->old.version_row.id, 0);

        assert_int_equal(crdt_object_decode(blob_slice(first), &first_object), STATUS_OK);
        node_retain_written(node, overwrite(node, ns, is_lost ? NULL : second), &first_object,
                            false);
        assert_true(overwrite(node, ns, first)->old.version_row.size > 0);
        effects_reset(&net->fx);
        blob_drop(&first);
        blob_drop(&second);
        net_delete(net);
    }
}

TEST(test_a_retained_row_is_found_after_a_start_with_a_slow_clock)
{
    struct net *net = history_net();
    struct node *node = net->peers[0].node;
    uint64_t stamp;
    struct blob *first;

    history_put(net, "eventual", "k", "first");
    first = history_head(net, "eventual");
    history_put(net, "eventual", "k", "second");
    net_run(net, 100);
    free(node->history.newest);
    node->history.newest = NULL;
    node->fx = &net->fx;
    stamp = node->clock.last;
    for (unsigned is_known = 0; is_known < 2; is_known++) {
        node->clocks.is_known = is_known;
        node->wall_ms = crdt_stamp_ms(stamp) - (is_known ? 0 : 60000);
        node->clock.last = crdt_stamp_of(node->wall_ms);
        assert_true(overwrite(node, "eventual", first)->old.version_row.size > 0);
    }
    effects_reset(&net->fx);
    blob_drop(&first);
    net_delete(net);
}

struct search {
    const char *text;
    bool is_found;
};

static bool search_row(void *context, const struct store_row *row)
{
    struct search *search = context;

    search->is_found |=
        memmem(row->value.data, row->value.size, search->text, strlen(search->text)) != NULL;
    return true;
}

static bool stores(const struct net_peer *peer, const char *text)
{
    struct store_range all = {.family = STORE_OBJ, .rows_max = UINT32_MAX, .bytes_max = UINT32_MAX};
    const struct store ports = store_memory_ports(peer->memory);
    struct search search = {.text = text};

    (void)ports.scan(ports.context, &all, search_row, &search);
    return search.is_found;
}

/* Sends a replica a write of "k" that has seen no other, as a coordinator would. */
static void replicate(struct net *net, uint64_t actor, const char *body)
{
    static struct crdt_object object;
    const struct crdt_value value = {.kind = CRDT_VALUE, .body = slice_text(body)};
    struct node *node = net->peers[0].node;
    struct message put = {.kind = MESSAGE_PUT_OBJ};
    struct blob *encoded;

    crdt_object_clear(&object);
    assert_int_equal(crdt_object_write(&object, NULL, actor, crdt_stamp_of(node->wall_ms), &value),
                     STATUS_OK);
    encoded = node_object_blob(&object);
    put.put_obj = (struct message_put_obj){.layout = node_layout(node),
                                           .ns = slice_text("eventual"),
                                           .key = slice_text("k"),
                                           .object = blob_slice(encoded)};
    node = net->peers[1].node;
    node->fx = &net->fx;
    assert_true(node_send_plain(node, net->peers[0].node->self, &put));
    net_step(net, &net->peers[1], &(struct event){.kind = EVENT_TIMER});
    net_run(net, 100);
    blob_drop(&encoded);
}

TEST(test_a_write_that_a_full_disk_refuses_leaves_no_version)
{
    struct net *net = history_net();

    replicate(net, 1001, "concurrent");
    assert_true(stores(&net->peers[0], "concurrent"));
    net->peers[0].is_full = true;
    replicate(net, 1002, "refused");
    assert_false(stores(&net->peers[0], "refused"));
    net_delete(net);
}

/* A delete may use the reserve, and is queued behind a write that the full disk will refuse. */
TEST(test_a_refused_overwrite_does_not_cost_the_previous_version)
{
    struct net *net = history_net();
    struct op put = net_op(OP_PUT, "k", "refused"), delete = net_op(OP_DELETE, "k", "");

    history_put(net, "eventual", "k", "acknowledged");
    net_run(net, 100);
    put.ns = delete.ns = slice_text("eventual");
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_full = net->peers[i].is_held = true;
    (void)net_ask(net, 0, &put);
    net_run(net, 20);
    (void)net_ask(net, 0, &delete);
    net_run(net, 20);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_held = false;
    net_run(net, 100);
    assert_true(stores(&net->peers[0], "acknowledged"));
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    net_delete(net);
}

/* Space becomes free between two overwrites, the second of which was built on the first. */
TEST(test_a_write_behind_a_refused_one_is_refused_although_there_is_space)
{
    struct net *net = history_net();
    struct op first = net_op(OP_PUT, "k", "refused"), second = net_op(OP_PUT, "k", "second");

    history_put(net, "eventual", "k", "acknowledged");
    net_run(net, 100);
    first.ns = second.ns = slice_text("eventual");
    for (unsigned i = 0; i < 3; i++) {
        net->peers[i].is_held = true;
        net->peers[i].full_until = 1;
    }
    (void)net_ask(net, 0, &first);
    net_run(net, 20);
    (void)net_ask(net, 0, &second);
    net_run(net, 20);
    net->peers[0].is_held = false;
    net_run(net, 100);
    assert_true(stores(&net->peers[0], "acknowledged"));
    assert_false(stores(&net->peers[0], "refused"));
    net_delete(net);
}

static bool find_version(void *key, const struct store_row *row)
{
    return !store_key_is_version(row->key) || !buffer_append(key, row->key.data, row->key.size);
}

TEST(test_a_version_that_two_replicas_lack_is_read_from_the_third)
{
    const struct store_range all = {.family = STORE_OBJ, .rows_max = 100, .bytes_max = 100000};
    struct net *net = history_net();
    uint64_t time;

    history_put(net, "strong", "k", "old");
    time = history_moment(net);
    history_put(net, "strong", "k", "new");
    net_run(net, 1000);
    for (unsigned i = 0; i < 2; i++) {
        struct store store = store_memory_ports(net->peers[i].memory);
        struct store_row drop = {.family = STORE_OBJ, .is_delete = true};
        struct buffer key = {.max = STORE_KEY_SIZE_MAX};

        assert_int_equal(store.scan(store.context, &all, find_version, &key), STATUS_OK);
        drop.key = slice_of(key.data, key.size);
        assert_int_equal(store.apply(store.context, &drop, 1), STATUS_OK);
        node_cache_drop(net->peers[i].node, drop.key);
        buffer_close(&key);
    }
    net->cut[0][2] = net->cut[2][0] = net->cut[1][2] = net->cut[2][1] = true;
    assert_int_not_equal(history_do(net, OP_GET, "strong", "k", time)->status, STATUS_MISSING);
    assert_int_not_equal(net->reply.status, STATUS_OK);
    net->cut[0][2] = net->cut[2][0] = net->cut[1][2] = net->cut[2][1] = false;
    net_run(net, 10000);
    assert_string_equal(history_do(net, OP_GET, "strong", "k", time)->bodies[0], "old");
    net_delete(net);
}
