/* node_batch.c: lets the commands of different clients share one request to the sequencer of a
 * `together` namespace (docs/internals/log.md#batches).
 *
 * A **batch** is one program with the single commands of its **members**. It is sent in the next
 * loop iteration. A member whose command has not run is then sent by itself, so one client's
 * mistake fails no other client. */
#include <stdlib.h>

#include "node_program.h"

#define BATCH_MEMBERS_MAX 128u
#define BATCH_COMMAND_SIZE_MAX 4096u
#define BATCHES_OPEN_MAX 16u /* which a new command is compared with */

struct batch_member {
    ticket asker; /* 0: the client has cancelled */
    uint32_t end; /* of its command in the program */
};

struct node_batch {
    struct list in_batches;
    ticket id;
    struct op op; /* of the first member, which has become that of the batch */
    struct blob *memory;
    struct buffer text;
    size_t head_size;
    bool writes;
    uint32_t count;
    struct batch_member members[BATCH_MEMBERS_MAX];
};

struct node_batches {
    struct list open, sent;
    uint32_t open_count, serial;
    bool is_due;
};

static void batch_free(struct node_batch *batch)
{
    list_remove(&batch->in_batches);
    buffer_close(&batch->text);
    blob_drop(&batch->memory);
    free(batch);
}

/* --- collecting */

static bool batch_may_take(const struct node *node, const struct op *op)
{
    static const struct hash16 no_trace;

    return op_is_update(op, UPDATE_PROGRAM) && op->kv.body.size <= BATCH_COMMAND_SIZE_MAX &&
           op->is_brief && op->lock == 0 && op->session.size == 0 && op->idempotency.size == 0 &&
           memcmp(&op->trace, &no_trace, sizeof no_trace) == 0 && node->phase == NODE_OPEN &&
           node->is_founded && node_space_is_together(node, op->ns);
}

/* Reads do not join writes, because they would have to wait for a sync. */
static bool batch_suits(const struct node_batch *batch, const struct op *op,
                        const struct value_command *command)
{
    return batch->count < BATCH_MEMBERS_MAX && batch->writes == command->writes &&
           batch->op.writer == op->writer && batch->op.consistency == op->consistency &&
           batch->op.timeout_ms == op->timeout_ms && slice_equal(batch->op.ns, op->ns) &&
           slice_equal(slice_of(batch->text.data, batch->head_size), command->head);
}

/* Returns the batch that a command can join, which may be new, or NULL. */
static struct node_batch *batch_for(struct node *node, const struct op *op,
                                    const struct value_command *command)
{
    struct node_batches *all = node->state.batches;
    struct node_batch *made;

    list_each (struct node_batch, batch, &all->open, in_batches)
        if (batch_suits(batch, op, command))
            return batch;
    if (all->open_count == BATCHES_OPEN_MAX || !(made = malloc(sizeof *made)))
        return NULL;
    memset(made, 0, offsetof(struct node_batch, members));
    list_push_back(&all->open, &made->in_batches);
    buffer_init(&made->text, SIZE_MAX / 2);
    if (!node_op_keep(&made->op, &made->memory, op) ||
        !buffer_append(&made->text, command->head.data, command->head.size)) {
        batch_free(made);
        return NULL;
    }
    made->id = TICKET_OF(OWN_BATCH) | ++all->serial;
    made->head_size = command->head.size;
    made->writes = command->writes;
    all->open_count++;
    node_wake_by(node, SUBSYSTEM_BATCHES, node->now + node->config.batch_us);
    return made;
}

bool node_batch_takes(struct node *node, const struct op *op, ticket asker)
{
    struct value_command command;
    struct node_batch *batch;

    if (!batch_may_take(node, op) || !node->value_type->is_one_command(op->kv.body, &command) ||
        !(batch = batch_for(node, op, &command)) ||
        !buffer_append(&batch->text, command.text.data, command.text.size))
        return false;
    batch->members[batch->count++] = (struct batch_member){asker, (uint32_t)batch->text.size};
    return true;
}

/* --- sending */

/* Starts a program with a batch's head and some of its commands. */
static void batch_start(struct node *node, const struct node_batch *batch, struct slice commands,
                        ticket id, node_program_start *start)
{
    struct writer out = effects_writer(node->fx, batch->head_size + commands.size);
    struct op op = batch->op;

    write_bytes(&out, batch->text.data, batch->head_size);
    write_slice(&out, commands);
    op.kv.body = writer_done(&out);
    effects_hold_blob(node->fx, blob_take(batch->memory));
    start(node, &op, id);
}

/* Returns the commands of the members from `first` to `last`. */
static struct slice batch_commands(const struct node_batch *batch, uint32_t first, uint32_t last)
{
    size_t from = first > 0 ? batch->members[first - 1].end : batch->head_size;

    return slice_of(batch->text.data + from, batch->members[last].end - from);
}

/* Sends each member from `first` on by itself, and frees the batch. */
static void batch_dissolve(struct node *node, struct node_batch *batch, uint32_t first,
                           node_program_start *start)
{
    for (uint32_t i = first; i < batch->count; i++)
        if (batch->members[i].asker != 0)
            batch_start(node, batch, batch_commands(batch, i, i), batch->members[i].asker, start);
    batch_free(batch);
}

static void batch_send(struct node *node, struct node_batch *batch, node_program_start *start)
{
    if (batch->count <= 1) {
        batch_dissolve(node, batch, 0, start);
        return;
    }
    list_push_back(&node->state.batches->sent, &batch->in_batches);
    metric_add(&node->metrics, METRIC_LOG_BATCHED, batch->count);
    batch_start(node, batch, batch_commands(batch, 0, batch->count - 1), batch->id, start);
}

/* --- replies */

/* Gives a member the result of its batch, with its own part of the reply if there is one. */
static void batch_reply(struct node *node, const struct node_batch *batch, uint32_t index,
                        const struct result *common, struct slice part)
{
    struct result_value *value;
    struct result *result;

    if (batch->members[index].asker == 0)
        return;
    result = node_reply_status(node, &batch->op, batch->members[index].asker, STATUS_OVERLOAD);
    *result = *common;
    if (part.size == 0)
        return;
    value = effects_alloc(node->fx, sizeof *value);
    *value = common->values[0];
    value->body = part;
    result->values = value;
}

/* Returns whether a batch has failed without any effect, perhaps because of only one member. */
static bool batch_is_refused(const struct node_batch *batch, const struct result *result)
{
    if (result->status == STATUS_DEADLINE || result->status == STATUS_UNREACHABLE)
        return false;
    return !batch->writes || result->outcome == OUTCOME_NOT_STORED ||
           (result->outcome == OUTCOME_NONE &&
            (result->status == STATUS_TYPE || result->status == STATUS_PERMISSION));
}

static void batch_finish(struct node *node, struct node_batch *batch, const struct result *result,
                         node_program_start *start)
{
    uint32_t answered = 0;

    if (result->status == STATUS_OK && result->value_count > 0) {
        struct reader in = reader_over(result->values[0].body);
        struct slice part;

        while (answered < batch->count && (part = node->value_type->take_reply(&in)).size > 0)
            batch_reply(node, batch, answered++, result, part);
    } else if (!batch_is_refused(batch, result)) {
        while (answered < batch->count)
            batch_reply(node, batch, answered++, result, SLICE_NONE);
    }
    batch_dissolve(node, batch, answered, start);
}

bool node_batch_drive(struct node *node, node_program_start *start)
{
    struct node_batches *all = node->state.batches;
    const struct node_own_reply *reply = node->own_replies[OWN_BATCH];

    if (!reply && !all->is_due)
        return false;
    for (node->own_replies[OWN_BATCH] = NULL; reply; reply = reply->next)
        list_each (struct node_batch, batch, &all->sent, in_batches)
            if (batch->id == reply->id) {
                batch_finish(node, batch, reply->result, start);
                break;
            }
    if (all->is_due) {
        all->is_due = false;
        all->open_count = 0;
        list_drain (struct node_batch, batch, &all->open, in_batches)
            batch_send(node, batch, start);
    }
    return true;
}

/* --- the subsystem */

static bool batches_open(struct node *node)
{
    list_init(&node->state.batches->open);
    list_init(&node->state.batches->sent);
    return true;
}

static void batches_timer(struct node *node)
{
    node->state.batches->is_due = true;
}

/* The command may still run, like any write that has been sent. */
static void batches_cancel(struct node *node, ticket asker)
{
    struct list *lists[] = {&node->state.batches->open, &node->state.batches->sent};

    for (unsigned i = 0; i < 2; i++)
        list_each (struct node_batch, batch, lists[i], in_batches)
            array_each (struct batch_member, member, batch->members, batch->count)
                member->asker = member->asker == asker ? 0 : member->asker;
}

static void batches_close(struct node *node)
{
    struct node_batches *all = node->state.batches;

    if (!all || !all->open.next)
        return;
    list_move_all(&all->sent, &all->open);
    list_each_safe (struct node_batch, batch, &all->sent, in_batches)
        batch_free(batch);
}

const struct node_subsystem node_batches_subsystem = {.state_size = sizeof(struct node_batches),
                                                      .open = batches_open,
                                                      .close = batches_close,
                                                      .timer = batches_timer,
                                                      .cancel = batches_cancel};
