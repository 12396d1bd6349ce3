/* node_roots.c: restores the root of a set or map whose elements have survived a delete
 * (docs/internals/types.md#collections).
 *
 * An element that is added during a delete stays, but its writer has relied on the old root.
 * Without a root, listings miss the key and a delete does nothing. So each replica reads a
 * collection shortly after its root was deleted, and any quorum read that finds such an element
 * writes the root again (node_collect.c). */
#include <stdlib.h>

#include "node_collections_impl.h"

#define ROOTS_SIZE_MAX (4u << 20) /* bytes of the queue; further keys are left to client reads */
#define ROOTS_TIMEOUT_US INSTANT_S(5)

struct node_roots {
    struct buffer keys; /* n x (size u8 | namespace | size u16 | key) */
    size_t at;          /* the next to check */
    size_t due, soon;   /* the ends of those that may be checked now, and after the next tick */
    size_t last;        /* the start of the newest entry */
    bool is_reading, is_running;
};

/* Queues a check of a collection whose root is deleted. */
static void node_roots_note(struct node *node, struct slice ns, struct slice key)
{
    size_t size = 3 + ns.size + key.size;
    struct writer out;

    if (!node->state.roots && (node->state.roots = calloc(1, sizeof(*node->state.roots))))
        buffer_init(&node->state.roots->keys, ROOTS_SIZE_MAX);
    out = writer_over(node->state.roots ? buffer_reserve(&node->state.roots->keys, size) : NULL,
                      size);
    if (!out.data)
        return;
    write_sized8(&out, ns);
    write_sized16(&out, key);
    /* The elements of one collection arrive together. */
    if (node->state.roots->last >= node->state.roots->soon &&
        node->state.roots->last + size == node->state.roots->keys.size &&
        memcmp(out.data - size, out.data, size) == 0)
        return;
    node->state.roots->last = node->state.roots->keys.size;
    node->state.roots->keys.size += size;
}

static node_task_done roots_read;

/* Checks the keys that are due, one at a time. */
static void roots_run(struct node *node)
{
    struct node_roots *roots = node->state.roots;

    if (roots->is_running)
        return;
    roots->is_running = true;
    while (!roots->is_reading && roots->at < roots->due) {
        struct reader in = {.data = roots->keys.data, .size = roots->due, .at = roots->at};
        struct op op = {
            .kind = OP_COLLECTION, .consistency = CONSISTENCY_QUORUM, .collection.limit = 1};
        struct node_task *task;

        op.ns = read_slice(&in, read_u8(&in));
        op.key = read_slice(&in, read_u16(&in));
        task = node_own_task(node, &op, node->now + ROOTS_TIMEOUT_US);
        if (!task)
            break;
        roots->at = in.at;
        roots->is_reading = true;
        node_task_child(task, roots_read, 0, 0);
        node_group_begin(node, task);
    }
    roots->is_running = false;
}

/* A key is queued again if too few replicas were reachable. The others then wait for a tick. */
static void roots_read(struct node *node, struct node_task *task,
                       const struct node_outcome *outcome)
{
    if (outcome->status == STATUS_UNREACHABLE || outcome->status == STATUS_OVERLOAD) {
        node_roots_note(node, task->op.ns, task->op.key);
        node->state.roots->due = node->state.roots->at;
    }
    node_task_end(node, task);
    node->state.roots->is_reading = false;
    roots_run(node);
}

/* Called each second: starts the checks that were queued before the previous call. */
static void node_roots_tick(struct node *node)
{
    struct node_roots *roots = node->state.roots;

    if (!roots || roots->keys.size == 0)
        return;
    memmove(roots->keys.data, roots->keys.data + roots->at, roots->keys.size - roots->at);
    roots->due = roots->soon - roots->at;
    roots->soon = roots->keys.size -= roots->at;
    roots->at = roots->last = 0;
    roots_run(node);
}

static void roots_restored(struct node *node, struct node_task *task,
                           const struct node_outcome *outcome)
{
    if (outcome->status != STATUS_OK && outcome->status != STATUS_TYPE)
        node_roots_note(node, task->op.ns, task->op.key);
    node_task_end(node, task);
}

void node_roots_restore(struct node *node, struct slice ns, struct slice key, uint8_t type)
{
    struct op op = {.kind = OP_UPDATE,
                    .consistency = CONSISTENCY_QUORUM,
                    .is_brief = true,
                    .ns = ns,
                    .key = key,
                    .kv.update = type};
    struct node_task *task = node_task_for(node, TASK_RECORD, &op);

    if (!task) {
        node_roots_note(node, ns, key);
        return;
    }
    task->deadline = node->now + ROOTS_TIMEOUT_US;
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    node_task_hash(node, task);
    node_task_child(task, roots_restored, 0, 0);
    node_task_begin(node, task);
}

static void node_roots_close(struct node *node)
{
    if (node->state.roots)
        buffer_close(&node->state.roots->keys);
    free(node->state.roots);
    node->state.roots = NULL;
}

/* An element that arrives by repair or handoff may be later than the check of its root. */
static void roots_check_element(struct node *node, const struct node_write *write,
                                const struct crdt_object *object)
{
    const struct node_task *task = node_task_find(node, write->task);
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    SCRATCH struct crdt_object root;
    struct slice key, row;
    enum status status;

    if (!task || task->kind != TASK_MERGE || !node_row_collection(task->op.key) ||
        crdt_object_types(object) == 0)
        return;
    key = store_name_key(task->op.key);
    status =
        node_row_get(node, store_key_obj(task->hash_prefix, task->op.ns, key, buffer), true, &row);
    if (status != STATUS_OK || crdt_object_decode(row, &root) != STATUS_OK ||
        !(crdt_object_types(&root) & CRDT_ROOT_TYPES))
        node_roots_note(node, task->op.ns, key);
}

static void roots_row_queued(struct node *node, struct node_write *write, struct slice row_key,
                             const struct crdt_object *object)
{
    struct slice ns, key;

    if (write->deletes_root && node_row_split(row_key, &ns, &key))
        node_roots_note(node, ns, key);
    roots_check_element(node, write, object);
}

const struct node_subsystem node_roots_subsystem = {
    .close = node_roots_close, .tick = node_roots_tick, .row_queued = roots_row_queued};
