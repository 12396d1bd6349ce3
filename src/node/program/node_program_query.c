/* node_program_query.c: the listings and subscriber counts that a program asks for. Each is an
 * ordinary request, whose answer is kept for when the program asks again. A commit does not
 * validate them.
 *
 *   query   kind u8 | limit u32 | name size u16 | name | after */
#include "node_program_impl.h"

enum status node_query_ask(struct node *node, struct node_program *program,
                           const struct value_query *query, struct slice *answer)
{
    struct writer out = effects_writer(node->fx, 7 + query->name.size + query->after.size);
    struct blob *known;

    write_u8(&out, (uint8_t)query->kind);
    write_u32(&out, query->limit < LIST_LIMIT_MAX ? query->limit : LIST_LIMIT_MAX);
    write_sized16(&out, query->name);
    write_slice(&out, query->after);
    known = map_get(&program->answers, writer_done(&out));
    *answer = blob_slice(known);
    if (known || program->query_status != STATUS_OK)
        return known ? STATUS_OK : program->query_status;
    if (!program->query && !(program->query = blob_copy(writer_done(&out))))
        return STATUS_OVERLOAD;
    return STATUS_COLD;
}

struct node_task *node_query_task(const struct node_program *program)
{
    struct node_task *task = program->task;

    return task && task->id != 0 && op_is_update(&task->op, UPDATE_PROGRAM) &&
                   task->op.kv.once.actor == program->once.actor &&
                   task->op.kv.once.stamp == program->once.stamp
               ? task
               : NULL;
}

static struct node_program *query_program_of(const struct node *node, const struct node_task *task)
{
    if (!node->state.programs)
        return NULL;
    list_each (struct node_program, program, &node->state.programs->all, in_all)
        if (node_query_task(program) == task)
            return program;
    return NULL;
}

enum status node_query_ask_direct(struct node *node, struct node_task *task,
                                  const struct value_query *query, struct slice *answer)
{
    struct node_program *program = query_program_of(node, task);
    enum status status;

    if (!program)
        program = node_program_new(node, &(struct op){.kind = OP_PROGRAM, .ns = task->op.ns});
    if (!program)
        return STATUS_UNSUPPORTED;
    program->task = task;
    program->once = task->op.kv.once;
    status = node_query_ask(node, program, query, answer);
    if (status == STATUS_COLD)
        node_program_wake(node, program);
    return status;
}

void node_query_forget(struct node *node, const struct node_task *task)
{
    struct node_program *program = query_program_of(node, task);

    if (!program)
        return;
    program->task = NULL;
    node_program_wake(node, program);
}

/* The sequencer's reply to the program confirms that it was the sequencer during the listing. */
struct op node_query_request(struct node *node, const struct node_program *program)
{
    struct reader in = reader_over(effects_copy(node->fx, blob_slice(program->query)));
    enum value_query_kind kind = (enum value_query_kind)read_u8(&in);
    struct op op = node_program_op(program, kind == QUERY_NAMES ? OP_LIST : OP_PUBLISH);
    uint32_t limit = read_u32(&in);
    struct slice name = read_slice(&in, read_u16(&in));

    if (kind == QUERY_NAMES) {
        op.list = (struct op_list){.prefix = name,
                                   .after = read_slice(&in, reader_left(&in)),
                                   .limit = limit,
                                   .may_end_dead = true,
                                   .is_names_only = true,
                                   .is_unconfirmed = program->task != NULL};
        return op;
    }
    op.ns = SLICE_NONE;
    op.publish.listen = kind == QUERY_SHARD_SUBSCRIBERS ? LISTEN_SHARD : LISTEN_CHANNEL;
    op.publish.channel = name;
    op.publish.mode = PUBLISH_COUNT;
    return op;
}

static struct slice query_encode_names(struct node *node, const struct result_list *list)
{
    size_t size = 5;
    uint32_t count = 0;
    struct writer out;

    array_each (const struct result_item, item, list->items, list->item_count) {
        size += 2 + item->key.size;
        count += !item->value.is_tombstone;
    }
    out = effects_writer(node->fx, size);
    write_u8(&out, list->is_truncated);
    write_u32(&out, count);
    array_each (const struct result_item, item, list->items, list->item_count)
        if (!item->value.is_tombstone ||
            (list->is_truncated && item == list->items + list->item_count - 1))
            write_sized16(&out, item->key);
    return writer_done(&out);
}

void node_query_answered(struct node *node, struct node_program *program,
                         const struct result *result)
{
    struct writer out = writer_local(sizeof(uint32_t));
    struct node_task *task = node_query_task(program);
    struct blob *answer = NULL;

    program->query_status = result->status;
    if (result->status == STATUS_OK && result->kind == OP_PUBLISH)
        write_u32(&out, (uint32_t)result->publish.receivers);
    if (result->status == STATUS_OK) {
        answer =
            blob_copy(out.size > 0 ? writer_done(&out) : query_encode_names(node, &result->list));
        if (!answer ||
            map_put(&program->answers, blob_slice(program->query), answer) != STATUS_OK) {
            blob_drop(&answer);
            program->query_status = STATUS_OVERLOAD;
        }
    }
    program->size += answer ? answer->size : 0;
    blob_drop(&program->query);
    program->is_query_sent = false;
    if (task && task->step == STEP_PAUSE)
        heap_set(&node->timers, &task->timer.in_timers, node->now);
}

void node_queries_clear(struct node_program *program)
{
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(&program->answers, at, NULL, &value));) {
        program->size -= ((struct blob *)value)->size;
        blob_drop(&(struct blob *){value});
    }
    map_close(&program->answers);
}
