/* node_hot.c: a key that all the world reads keeps three peers busy, its owners, however many there
 * are. So a peer that owns no copy gives the answer of an owner again, for a second from when it
 * asked; then each of N peers asks once a second, whatever its clients do
 * (docs/internals/requests.md#hot-keys).
 *
 *   consistency=one    from the copy: what was acknowledged a second ago is in it
 *   anything stronger, a session, Cache-Control: no-cache      an owner is asked, always
 *
 * A write that went through this peer ends the copy, so that who writes and reads at one peer sees
 * it. Which keys are hot is told by counting one in each place of a table: another that falls on
 * the place takes a read off it, and the place once none is left (Boyer and Moore's majority vote).
 *
 * People who ask which keys are hot mean all requests, whoever owns the key. Those are counted in
 * the same way in a table of their own, where one in seventeen stands for all.
 */
#include <stdlib.h>

#include "node_request_impl.h"

#define HOT_US INSTANT_S(1) /* how old a copy may be */
#define HOT_READS 16u /* of late, from which a key is hot: that many or twice as many a second */
/* Of requests one is counted: all would cost more than they tell. Odd, as clients take turns. */
#define HOT_SHARE 17u
#define HOT_SHOWN (4 * HOT_SHARE) /* less may be chance */
#define HOT_SIZE_MAX (32u << 10)  /* bytes of an object: all copies take 8 MiB at most */

/* The place of a row: of its key's first 8 bytes 5 are of the hash, then comes the namespace. */
static struct hot_key *hot_place(struct hot_key table[HOT_KEYS], struct slice row_key)
{
    return &table[(bytes_load_u64(row_key.data) >> 24) % HOT_KEYS];
}

static bool hot_is(const struct hot_key *key, struct slice row_key)
{
    return key->row && slice_equal(blob_slice(key->row), row_key);
}

static void hot_free(struct hot_key *key)
{
    blob_drop(&key->row);
    blob_drop(&key->object);
}

/* Frees what is remembered of keys that are read much. */
static void node_hot_close(struct node *node)
{
    struct node_hot *hot = node->state.hot;

    for (unsigned i = 0; i < HOT_KEYS; i++) {
        hot_free(&hot->keys[i]);
        hot_free(&hot->asked[i]);
    }
}

static void hot_fade(const struct node *node, struct hot_key *key)
{
    for (; key->reads > 0 && node->now - key->halved >= HOT_US; key->halved += HOT_US)
        key->reads /= 2;
}

/* Counts so many reads. NULL: its place is another key's. */
static struct hot_key *hot_count(const struct node *node, struct hot_key *table,
                                 struct slice row_key, uint32_t reads)
{
    struct hot_key *key = hot_place(table, row_key);

    hot_fade(node, key);
    if (!hot_is(key, row_key)) {
        if (key->reads > 0) {
            key->reads -= reads < key->reads ? reads : key->reads;
            return NULL;
        }
        hot_free(key);
        *key = (struct hot_key){.row = blob_copy(row_key)};
    }
    key->halved = key->reads == 0 ? node->now : key->halved;
    key->reads += reads;
    return key;
}

bool node_hot_get(struct node *node, const struct op *op, ticket asker, struct slice row_key)
{
    struct node_outcome outcome = {.status = STATUS_OK};
    struct hot_key *key = hot_count(node, node->state.hot->keys, row_key, 1);

    if (!key || key->reads < HOT_READS)
        return false;
    if (!key->object || op->kv.is_fresh || node->now - key->asked >= HOT_US) {
        metric_add(&node->metrics, METRIC_HOT_MISS, 1);
        return false;
    }
    outcome.acks = key->acks;
    outcome.required = key->required;
    outcome.total = key->total;
    outcome.object = blob_slice(key->object);
    effects_hold_blob(node->fx, blob_take(key->object));
    metric_add(&node->metrics, METRIC_HOT_HIT, 1);
    metric_add(&node->metrics, METRIC_OP_OK, 1);
    node_traced_done(node, &op->trace, node->now, &outcome);
    node_pace_done(node, op, node->now, STATUS_OK);
    node_reply_client(node, op, asker, &outcome)->is_copy = true;
    return true;
}

void node_hot_answered(struct node *node, const struct node_task *task,
                       const struct node_outcome *outcome)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice row_key;
    struct hot_key *key;

    if (task->kind != TASK_CLIENT || task->op.key.size == 0)
        return;
    row_key = node_task_key(task, room);
    key = hot_place(node->state.hot->keys, row_key);
    if (!hot_is(key, row_key))
        return;
    if (node_op_is_write(&task->op)) {
        key->written = node->now;
        blob_drop(&key->object);
        return;
    }
    if (key->reads < HOT_READS || outcome->status != STATUS_OK ||
        outcome->object.size > HOT_SIZE_MAX || task->started < key->written ||
        task->op.kind != OP_GET || !node_space_needs_one(node, &task->op))
        return;
    node_trace(node, TRACE_HOT_KEPT, bytes_load_u64(row_key.data), key->reads, 0);
    blob_drop(&key->object);
    key->object = blob_keep(outcome->object);
    key->asked = task->started;
    key->acks = outcome->acks;
    key->required = outcome->required;
    key->total = outcome->total;
}

void node_hot_seen(struct node *node, const struct op *op)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];

    if (++node->state.hot->seen % HOT_SHARE == 0 && op->key.size > 0 &&
        (op->kind == OP_GET || op->kind == OP_COLLECTION || node_op_is_write(op)))
        (void)hot_count(node, node->state.hot->asked,
                        node_row_key(node, op->ns, store_name_key(op->key), room), HOT_SHARE);
}

static int hot_order(const void *a, const void *b)
{
    uint64_t left = ((const struct result_key *)a)->rate,
             right = ((const struct result_key *)b)->rate;

    return (left < right) - (left > right);
}

/* At a steady rate r, what is left of the past is r, and r more come until it is halved again. */
void node_hot_show(struct node *node, struct result *result)
{
    struct result_key *found = effects_alloc(node->fx, HOT_KEYS * sizeof(*found));

    result->found.items = found;
    array_each (struct hot_key, key, node->state.hot->asked, HOT_KEYS) {
        struct result_key *shown = &found[result->found.count];

        hot_fade(node, key);
        if (key->reads < HOT_SHOWN)
            continue;
        *shown =
            (struct result_key){.rate = key->reads * HOT_US / (HOT_US + (node->now - key->halved))};
        if (!node_row_split(blob_slice(key->row), &shown->ns, &shown->key))
            continue;
        effects_hold_blob(node->fx, blob_take(key->row));
        result->found.count++;
    }
    qsort(found, result->found.count, sizeof(*found), hot_order);
}

const struct node_subsystem node_hot_subsystem = {.state_size = sizeof(struct node_hot),
                                                  .close = node_hot_close};
