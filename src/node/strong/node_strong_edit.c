/* node_strong_edit.c: steps that change a value with one order, at the owner that runs the round:
 * all that clients count at one moment goes into one version. The answers travel as a value. Short
 * ones are kept beside the name of the operation, so who repeats it gets them (crdt_order.c). */
#include "node_strong_impl.h"
#include "redis.h"
#include "script.h"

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

enum status node_strong_edit(struct node *node, struct node_task *task, struct crdt_object *object)
{
    struct redis_edit edit = {.steps = task->op.body,
                              .wall_ms =
                                  task->coord.wall_ms ? task->coord.wall_ms : node_wall_ms(node),
                              .seed = task->coord.next.stamp,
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
    size_t most = task->op.type == TYPE_EDIT ? CRDT_ANSWERS_MAX : CRDT_ANSWERS_SHORT;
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

/* --- a value of an archive (request/node_restore.c). Owners refuse its old version when they have
 * promised a later ballot, and for a row that is not there they must assume so whenever any row of
 * the partition was collected. A round sees whether this very key has something newer. */

#define SAVED "restored" /* the answer; the revision in the archive follows */
#define SAVED_SIZE (sizeof(SAVED) - 1)

/* How new the value is: one that was restored no newer than in its archive. */
static uint64_t saved_revision(const struct crdt_order *order)
{
    for (unsigned i = 0; i < order->count; i++) {
        struct slice answers = order->done[i].answers;

        if (order->done[i].revision == order->revision && answers.size == SAVED_SIZE + 8 &&
            slice_has_prefix(answers, slice_text(SAVED)))
            return bytes_load_u64(answers.data + SAVED_SIZE);
    }
    return order->revision;
}

enum status node_strong_saved(struct node_task *task, struct crdt_object *object,
                              const struct crdt_order *order)
{
    const struct op *op = &task->op;
    struct crdt_value value = {.kind = (uint8_t)op->etags[1],
                               .expires = op->ends_ms,
                               .meta = op->meta,
                               .body = op->body,
                               .body_size = (uint32_t)op->body.size};
    uint8_t answer[SAVED_SIZE + 8] = SAVED;
    enum status status = STATUS_NOT_MODIFIED;

    if (value.expires > CRDT_EXPIRES_MAX || !crdt_value_is_sound(&value, false))
        return STATUS_BAD;
    if (saved_revision(order) < op->etags[0])
        status = crdt_object_write(object, NULL, CRDT_SHOWN_ACTOR, task->coord.next.stamp, &value);
    task->coord.adds_data = task->coord.is_created = status == STATUS_OK;
    bytes_store_u64(answer + SAVED_SIZE, op->etags[0]);
    node_strong_answer(task, slice_of(answer, sizeof(answer)), task->coord.next.stamp);
    return status;
}
