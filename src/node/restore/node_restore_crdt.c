/* node_restore_crdt.c: the cases in which restoring a row of an eventual key takes more than one
 * read and one write. node->object_a is the present row and node->object_b the archived one. */
#include "node_restore_impl.h"

#define PAUSE_MAX_US INSTANT_MS(50)

/* --- elements of sets and maps. An element needs a root of its type. The archive may lack that, if
 * it was taken during a delete, and the restore may have kept a newer value of another type. */

static uint64_t root_hash(struct slice ns, struct slice name, unsigned types)
{
    struct slice key = store_name_key(name);

    return hash_xxh64(hash_xxh64(types, ns.data, ns.size), key.data, key.size);
}

static unsigned row_types(struct node *node, struct slice object)
{
    if (crdt_object_decode(object, &node->object_c) != STATUS_OK)
        return 0;
    (void)crdt_object_expire(&node->object_c, node_wall_ms(node));
    return crdt_object_types(&node->object_c);
}

void node_restore_note_root(struct node *node, struct node_task *task, const struct row *row)
{
    if (RESTORE(task)->kept == 0 && !store_name_is_element(row->name))
        RESTORE(task)->rooted = root_hash(row->ns, row->name, row_types(node, row->object));
}

bool node_restore_needs_root(struct node *node, const struct node_task *task, const struct row *row)
{
    return RESTORE(task)->is_at_elements && row_types(node, row->object) != 0 &&
           RESTORE(task)->rooted !=
               root_hash(row->ns, row->name, 1u << node_row_collection(row->name));
}

static node_task_done root_answered;

static void root_send(struct node *node, struct node_task *child, enum op_kind kind)
{
    struct op op = {.kind = kind,
                    .consistency = CONSISTENCY_QUORUM,
                    .ns = child->op.ns,
                    .key = store_name_key(child->op.key),
                    .writer = child->op.writer};
    struct node_task *task;

    if (kind == OP_UPDATE)
        op.kv.update = node_row_collection(child->op.key);
    task = node_own_task(node, &op, child->deadline);
    if (!task) {
        node_task_pause(node, child);
        return;
    }
    node_task_child(task, root_answered, child->id, 0);
    node_task_begin(node, task);
}

static void root_answered(struct node *node, struct node_task *request,
                          const struct node_outcome *outcome)
{
    struct node_task *child = node_task_find(node, request->parent);
    struct node_task *task = child ? node_task_find(node, child->origin) : NULL;
    unsigned wanted = child ? 1u << node_row_collection(child->op.key) : 0;
    unsigned types = request->op.kind == OP_UPDATE ? wanted : row_types(node, outcome->object);

    node_task_end(node, request);
    if (!child)
        return;
    if (outcome->status != STATUS_OK || !task) {
        node_restore_ended(node, child, outcome->status);
    } else if (types == 0) {
        root_send(node, child, OP_UPDATE);
    } else if (types & wanted || child->op.restore.replace_id) {
        RESTORE(task)->rooted = root_hash(child->op.ns, child->op.key, wanted);
        RESTORE_ROW(child)->needs_root = false;
        node_restore_row(node, child);
    } else {
        RESTORE_ROW(child)->is_known = RESTORE_ROW(child)->is_kept = true;
        node_restore_ended(node, child, STATUS_OK);
    }
}

void node_restore_check_root(struct node *node, struct node_task *child)
{
    root_send(node, child, OP_GET);
}

/* --- fields of maps. A field may have another type now. A plain restore must not hide that, and
 * --replace removes it if it would hide the archived row. */

/* The archive's own hidden rows must not count as newer ones. `gossamer restore` leaves them out.
 * For a row of another cluster, every row of this one counts as newer. */
uint64_t node_restore_field_stamp(struct node *node, const struct node_task *child)
{
    const struct node_task *task = node_task_find(node, child->origin);

    return task && !task->op.restore.has_hidden_rows &&
                   node_row_collection(child->op.key) == CRDT_MAP &&
                   (child->op.restore.replace_id || crdt_object_types(&node->object_a) == 0) &&
                   crdt_object_types(&node->object_b) != 0
               ? child->op.restore.is_foreign ? 1 : crdt_object_stamp_max(&node->object_b)
               : 0;
}

static node_task_done field_checked;

static void field_remove_hiding(struct node *node, struct node_task *child)
{
    struct op op = {.kind = OP_UPDATE,
                    .consistency = CONSISTENCY_QUORUM,
                    .sloppy = SLOPPY_NO,
                    .ns = child->op.ns,
                    .key = store_name_key(child->op.key),
                    .writer = child->op.writer,
                    .kv = {.is_multi_row = true, .body = node_field_removals(node, child->op.key)}};
    struct node_task *removal = node_own_task(node, &op, child->deadline);

    if (!removal) {
        node_task_pause(node, child);
        return;
    }
    node_task_child(removal, field_checked, child->id, 0);
    node_group_begin(node, removal);
}

static void field_checked(struct node *node, struct node_task *check,
                          const struct node_outcome *outcome)
{
    struct node_task *child = node_task_find(node, check->parent);
    bool is_hidden = outcome->status == STATUS_TYPE && check->op.kv.field_check == FIELD_NOT_HIDDEN;

    node_task_end(node, check);
    if (!child)
        return;
    if (outcome->status == STATUS_OK) {
        RESTORE_ROW(child)->field_stamp = 0;
        node_restore_row(node, child);
    } else if (is_hidden) {
        field_remove_hiding(node, child);
    } else {
        RESTORE_ROW(child)->is_known = RESTORE_ROW(child)->is_kept = outcome->status == STATUS_TYPE;
        node_restore_ended(node, child, RESTORE_ROW(child)->is_kept ? STATUS_OK : outcome->status);
    }
}

void node_restore_check_field(struct node *node, struct node_task *child)
{
    struct op op = {.kind = OP_GET,
                    .consistency = CONSISTENCY_QUORUM,
                    .sloppy = SLOPPY_NO,
                    .ns = child->op.ns,
                    .key = child->op.key,
                    .kv.field_check =
                        child->op.restore.replace_id ? FIELD_NOT_HIDDEN : FIELD_NOT_HIDING,
                    .kv.field_stamp = RESTORE_ROW(child)->field_stamp};
    struct node_task *check = node_own_task(node, &op, child->deadline);

    if (!check) {
        node_task_pause(node, child);
        return;
    }
    node_task_child(check, field_checked, child->id, 0);
    node_field_check(node, check);
}

/* --- roots of sets and maps. Their elements would outlive a root that is replaced by another type.
 */

static void collection_deleted(struct node *node, struct node_task *deletion,
                               const struct node_outcome *outcome)
{
    struct node_task *child = node_task_find(node, deletion->parent);

    node_task_end(node, deletion);
    if (child && outcome->status == STATUS_OK)
        node_task_pause(node, child);
    else if (child)
        node_restore_ended(node, child, outcome->status);
}

bool node_restore_deletes_collection(struct node *node, struct node_task *child)
{
    unsigned types =
        crdt_object_types(&node->object_a) & ~crdt_object_types(&node->object_b) & CRDT_ROOT_TYPES;
    struct op op = {
        .kind = OP_DELETE,
        .ns = child->op.ns,
        .key = child->op.key,
        .writer = child->op.writer,
        .kv = {.only_type = types >> TYPE_SET & 1 ? TYPE_SET : TYPE_MAP, .is_multi_row = true}};
    struct node_task *deletion;

    if (types == 0 || !child->op.restore.replace_id || store_name_is_element(child->op.key))
        return false;
    deletion = node_own_task(node, &op, child->deadline);
    if (!deletion) {
        node_task_pause(node, child);
        return true;
    }
    node_task_child(deletion, collection_deleted, child->id, 0);
    node_group_begin(node, deletion);
    return true;
}

/* --- counters. Concurrent rollbacks to different times write a counter under different actors, so
 * its totals add up. Each therefore reads the row again after its write. The last one to finish
 * sees both writes, and replaces them. */

static unsigned counter_totals(const struct crdt_object *object, uint64_t before)
{
    unsigned count = 0;

    for (uint16_t i = 0; i < object->value_count; i++)
        count += object->values[i].kind == CRDT_COUNTER && object->values[i].stamp < before;
    return count;
}

bool node_restore_counter_rereads(struct node *node, struct node_task *child)
{
    const struct node_task *task = node_task_find(node, child->origin);
    struct slice archived;

    if (!child->op.restore.replace_id || !node_history_is_on(node, child->op.ns) || !task)
        return false;
    archived = node_restore_row_at(task, (uint32_t)child->request).object;
    if (crdt_object_decode(archived, &node->object_b) != STATUS_OK ||
        crdt_order_is_closed(&node->object_b) || counter_totals(&node->object_b, UINT64_MAX) == 0)
        return false;
    blob_drop(&child->object);
    child->object = blob_keep(archived);
    if (RESTORE_ROW(child)->first_stamp == 0)
        RESTORE_ROW(child)->first_stamp = RESTORE_ROW(child)->read_stamp;
    RESTORE_ROW(child)->is_read = false;
    node_task_pause_for(node, child, 0);
    return true;
}

/* Totals that clients have written since the restore began do not count. */
bool node_restore_counter_repeats(struct node *node, struct node_task *child)
{
    if (counter_totals(&node->object_a, RESTORE_ROW(child)->first_stamp) <=
        counter_totals(&node->object_b, UINT64_MAX))
        node_restore_ended(node, child, STATUS_OK);
    else if (prng_chance(&node->prng, 1, 2)) /* or two rollbacks would collide again */
        node_task_pause_for(node, child, prng_below(&node->prng, PAUSE_MAX_US));
    else
        return true;
    return false;
}
