/* node_versions.c: builds the result of an OP_VERSIONS from the versions that node_past_key.c
 * finds. past->results holds an array of struct result_version, and past->rows their metadata. */
#include "node_past_impl.h"

#define WRITERS_BACK 8u /* concurrent versions are this close to each other in a list */

static struct result_version *versions_of(const struct past *past)
{
    return (struct result_version *)(void *)past->results.data;
}

/* Describes what the write of a version has stored, which need not be the winner of its siblings.
 */
static void versions_describe(struct node *node, const struct version *version,
                              struct result_version *shown)
{
    struct crdt_object *object = &node->object_b;
    struct result typed = {0};
    uint64_t newest;
    uint16_t at;

    shown->value = (struct result_value){.is_tombstone = true, .type = TYPE_TOMBSTONE};
    if (crdt_object_decode(version->object, object) != STATUS_OK)
        return;
    if (shown->writer == 0)
        shown->writer = crdt_object_creator(object);
    newest = version->revision ? version->time : crdt_object_stamp_max(object);
    (void)crdt_object_expire(object, 0);
    if (!crdt_object_winner(object, &at))
        return;
    for (uint16_t i = 0; i < object->value_count; i++)
        if (object->values[i].stamp == newest && object->values[i].kind == CRDT_VALUE)
            at = i;
    node_value_show(&object->values[at], &shown->value);
    if (object->values[at].stamp == newest)
        shown->value.modified_ms = crdt_stamp_ms(version->time);
    node_update_show(object, &typed);
    shown->number = typed.number;
    shown->siblings = crdt_object_live_count(object);
    shown->value.body = SLICE_NONE;
    shown->value.size += version->size;
}

bool node_versions_add(struct node *node, struct node_task *task, const struct version *version)
{
    struct past *past = task->past;
    struct result_version shown = {.id = {version->revision, version->time},
                                   .writer = version->writer};
    bool is_current = version->until == VERSION_CURRENT && task->op.versions.from.stamp == 0 &&
                      task->op.versions.from.actor == 0;

    if (version->is_erased || version->object.size == 0)
        return true;
    if (past->count > 0 && versions_of(past)[past->count - 1].id.stamp == version->time &&
        version->revision == 0) {
        versions_of(past)->is_current |= past->count == 1 && is_current;
        return true;
    }
    if (past->count >= task->op.versions.limit)
        return false;
    versions_describe(node, version, &shown);
    shown.is_current = past->count == 0 && is_current;
    if (!buffer_append(&past->results, &shown, sizeof(shown)) ||
        !buffer_append(&past->rows, shown.value.meta.data, shown.value.meta.size))
        past->status = STATUS_MEMORY;
    else
        past->count++;
    return true;
}

void node_versions_note_writer(struct node_task *task, const struct crdt_object *row)
{
    const struct past *past = task->past;

    for (uint32_t i = past->count; i > 0 && past->count - i < WRITERS_BACK; i--) {
        struct result_version *shown = &versions_of(past)[i - 1];

        if (shown->writer == 0)
            shown->writer = node_version_writer(row, shown->id);
    }
}

static struct slice versions_token(struct node *node, uint32_t writer)
{
    for (uint32_t i = 0; writer != 0 && i < tokens_count(node->tokens); i++) {
        const struct token *token = tokens_at(node->tokens, i);

        if (token_writer(token) == writer)
            return effects_copy(node->fx, slice_of(token->name, token->name_size));
    }
    return SLICE_NONE;
}

void node_versions_reply(struct node *node, struct node_task *task, const struct dot *next)
{
    const struct past *past = task->past;
    struct reader metas = reader_over(buffer_slice(&past->rows));
    struct result_version *items = effects_alloc(node->fx, past->results.size + 1);
    struct result *result;

    if (node_past_fails(node, task))
        return;
    for (uint32_t i = 0; i < past->count; i++) {
        items[i] = versions_of(past)[i];
        items[i].value.meta = effects_copy(node->fx, read_slice(&metas, items[i].value.meta.size));
        items[i].token = versions_token(node, items[i].writer);
    }
    if (!task->is_cancelled) {
        result = node_reply_status(node, &task->op, task->ticket, STATUS_OK);
        result->versions.items = items;
        result->versions.count = past->count;
        result->versions.next = next ? *next : (struct dot){0};
    }
    node_task_end(node, task);
}
