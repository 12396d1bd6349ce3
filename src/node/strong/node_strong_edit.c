/* node_strong_edit.c: steps that change a value with one order, at the owner that runs the round:
 * all that clients count at one moment goes into one version. The answers travel as a value. Short
 * ones are kept beside the name of the operation, so who repeats it gets them (crdt_order.c). */
#include "hash.h"
#include "node_strong_impl.h"
#include "redis.h"
#include "script.h"
#include "table.h"

void node_strong_answer(struct node_task *task, struct slice answers, uint64_t revision)
{
    SCRATCH struct crdt_object shown;
    struct crdt_value value = {.kind = CRDT_VALUE, .body = answers};

    crdt_object_clear(&shown);
    if (crdt_object_write(&shown, NULL, CRDT_SHOWN_ACTOR, revision, &value) != STATUS_OK)
        ensure_unreachable(); /* answers have a bound */
    blob_drop(&task->object);
    task->object = node_strong_blob(&shown);
}

void *node_strong_room(void *effects, size_t size)
{
    return effects_writer(effects, size).data;
}

/* The name of an operation is unique, while reads share a version. It also stays the same when the
 * steps run again after missing pages were fetched. */
static uint64_t edit_seed(const struct node_task *task)
{
    const uint64_t words[] = {task->op.kv.once.actor, task->op.kv.once.stamp,
                              task->coord.next.stamp};

    return hash_xxh64(0, words, sizeof(words));
}

enum status node_strong_edit(struct node *node, struct node_task *task, struct crdt_object *object)
{
    struct redis_edit edit = {.steps = task->op.kv.body,
                              .wall_ms =
                                  task->coord.wall_ms ? task->coord.wall_ms : node_wall_ms(node),
                              .seed = edit_seed(task),
                              .room = node_strong_room,
                              .context = node->fx};
    struct space_settings settings;
    uint64_t revision = crdt_object_stamp_max(object);
    struct buffer answers;
    enum status status;

    node_space_settings(node, task->op.ns, &settings);
    if (settings.ttl_ms > 0)
        edit.ends = edit.wall_ms + settings.ttl_ms;
    if (!node->texts)
        node->texts = script_texts_new(RESP_SCRIPT_TEXTS);
    edit.texts = node->texts;
    edit.clock = &node->script_clock;
    edit.pages = node_pages_begin(node, node_strong_round(node, task));
    buffer_init(&answers, ANSWERS_MAX);
    status = redis_edit(object, &task->coord.next, &edit, &answers);
    if (status == STATUS_OK || status == STATUS_NOT_MODIFIED)
        node_strong_answer(task, slice_of(answers.data, answers.size),
                           status == STATUS_OK ? task->coord.next.stamp
                           : revision          ? revision
                                               : 1);
    buffer_close(&answers);
    return status;
}

struct slice node_strong_answers(const struct node_task *task)
{
    /* What a command has taken out of a value is nowhere else. */
    size_t most = task->op.kv.update == UPDATE_EDIT ? CRDT_ANSWERS_MAX : CRDT_ANSWERS_SHORT;
    SCRATCH struct crdt_object shown;

    if (crdt_object_decode(blob_slice(task->object), &shown) != STATUS_OK ||
        shown.values[0].body.size > most)
        return SLICE_NONE;
    return shown.values[0].body;
}

/* Answers that were too long to be kept are still with the task, if this very try was taken. */
bool node_strong_edited(struct node_task *task, const struct crdt_once *known)
{
    if (known->answers.size > 0)
        node_strong_answer(task, known->answers, known->revision);
    return known->answers.size > 0 || (task->object && task->coord.dot.stamp == known->revision);
}

/* --- restoring an archived value (request/node_restore.c) */

/* A table without entries counts as absent: its row only remains for watchers. So does one with
 * only the entry named by a zero byte, which the etcd listener writes on any first request. */
static bool saved_is_absent(const struct crdt_object *object)
{
    SCRATCH struct table table;

    return crdt_object_is_dead(object, 0) ||
           (object->values[0].kind == CRDT_TABLE && table_read(object->values[0].body, &table) &&
            (table.entry_count == 0 ||
             (table.entry_count == 1 && slice_equal(table.entries[0].name, slice_of("", 1)))));
}

/* Returns the answer if the key is to be left alone, or NULL if `value` is to be written. */
static const char *saved_refusal(const struct op *op, const struct crdt_value *value,
                                 const struct crdt_object *object, const struct crdt_order *order)
{
    const struct crdt_value *present = object->values;

    if (crdt_object_is_dead(object, 0))
        return value->kind == CRDT_TOMBSTONE ? SAVED_SAME : NULL;
    if (present->kind == CRDT_TABLE && table_is_lock(present->body))
        return SAVED_KEPT;
    if (op->kv.archived.replaces)
        return NULL;
    if (crdt_order_origin(order) == op->kv.archived.revision ||
        (present->kind == value->kind && present->expires == value->expires &&
         slice_equal(present->meta, value->meta) && slice_equal(present->body, value->body)))
        return SAVED_SAME;
    if (value->kind != CRDT_TOMBSTONE && saved_is_absent(object))
        return NULL;
    return crdt_order_origin(order) > op->kv.archived.revision ? SAVED_KEPT : NULL;
}

/* Drops the events of an archived table. They do not lead from what a watcher has seen to the
 * restored state, so every watcher must list the table again. False: `value` is not a table. */
static bool saved_forget_events(struct node *node, struct crdt_value *value, uint64_t revision)
{
    SCRATCH struct table table;
    struct writer out;

    if (!table_read(value->body, &table))
        return false;
    table.floor = revision;
    table.event_count = 0;
    out = effects_writer(node->fx, table_room(&table));
    table_write(&table, &out);
    value->body = writer_done(&out);
    value->body_size = (uint32_t)value->body.size;
    return true;
}

enum status node_strong_saved(struct node *node, struct node_task *task, struct crdt_object *object,
                              const struct crdt_order *order)
{
    const struct op *op = &task->op;
    struct crdt_value value = {.kind = (uint8_t)op->kv.archived.type,
                               .expires = op->kv.expires_ms,
                               .meta = op->kv.meta,
                               .body = op->kv.body,
                               .body_size = (uint32_t)op->kv.body.size};
    uint8_t answer[CRDT_RESTORED_SIZE + 8] = CRDT_RESTORED;
    uint64_t revision = task->coord.next.stamp;
    const char *refusal;
    enum status status;

    if (value.expires > CRDT_EXPIRES_MAX || !crdt_value_is_sound(&value, false))
        return STATUS_BAD;
    task->coord.is_created = false;
    refusal = saved_refusal(op, &value, object, order);
    if (refusal) {
        node_strong_answer(task, slice_text(refusal), revision);
        return STATUS_NOT_MODIFIED;
    }
    if (value.kind == CRDT_TABLE && !saved_forget_events(node, &value, revision))
        return STATUS_BAD;
    status = crdt_object_write(object, NULL, CRDT_SHOWN_ACTOR, revision, &value);
    task->coord.adds_data = task->coord.is_created = status == STATUS_OK;
    bytes_store_u64(answer + CRDT_RESTORED_SIZE, op->kv.archived.revision);
    node_strong_answer(task, slice_of(answer, sizeof(answer)), revision);
    return status;
}
