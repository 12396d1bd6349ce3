/* resp_around.c: what programs ask of a server about its keys, and about other databases. */
#include "hash.h"
#include "keyname.h"
#include "redis.h"
#include "resp.h"
#include "txn.h"

/* --- RANDOMKEY chooses among the next ANY_WINDOW keys after those that the previous call has
 * listed, and wraps around at the end. The slot's text holds the key that is chosen so far. A walk
 * can miss a key that is being renamed, so if it finds none in a strong namespace, a snapshot
 * follows. */

#define ANY_WINDOW 1000u

/* In resp.last. ANY_ONWARD follows ANY_FROM_START as long as pages have only empty sets. */
enum any_phase { ANY_AFTER, ANY_FROM_START, ANY_SNAPSHOT, ANY_ONWARD };

static struct buffer *any_position(const struct resp_call *call)
{
    uint64_t hash = hash_xxh64(0, call->resp->ns, call->resp->ns_size);

    return &resp_peer(call->conn->edge)->samples[hash % RESP_SAMPLES];
}

RESP_BUILD(resp_any_build)
{
    struct edge_resp_work *work = &call->slot->resp;
    const struct buffer *position = any_position(call);

    if (work->step == 0)
        work->last = position->size > 0 ? ANY_AFTER : ANY_FROM_START;
    call->op->kind = OP_LIST;
    call->op->list.limit = ANY_WINDOW - (uint32_t)work->number;
    call->op->list.may_end_dead = call->op->list.is_names_only = true;
    call->op->list.is_snapshot = work->last == ANY_SNAPSHOT;
    call->op->list.marks_empty = !resp_is_ordered(call);
    if (work->last == ANY_AFTER || work->last == ANY_ONWARD)
        call->op->list.after = buffer_slice(position);
    return RESP_OP;
}

/* Chooses a key by reservoir sampling, and advances the position. */
static bool any_keep(struct resp_call *call, const struct result_list *list)
{
    struct edge_resp_work *work = &call->slot->resp;
    struct buffer *text = &call->slot->base.text, *position = any_position(call);
    struct slice last;

    position->size = 0;
    if (list->item_count == 0)
        return true;
    last = list->items[list->item_count - 1].key;
    position->max = text->max = VALUE_SIZE_MAX;
    for (const struct result_item *item = list->items; item < list->items + list->item_count;
         item++) {
        if (item->value.is_tombstone ||
            prng_below(&call->conn->edge->prng, (uint64_t)++work->number) > 0)
            continue;
        text->size = 0;
        if (!buffer_append(text, item->key.data, item->key.size))
            return false;
        work->size = text->size;
    }
    return !list->is_truncated || buffer_append(position, last.data, last.size);
}

RESP_RENDER(resp_any)
{
    struct edge_resp_work *work = &call->slot->resp;
    uint8_t buffer[KEY_SIZE_MAX];

    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    if (!any_keep(call, &result->list))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    if (work->number == 0 && result->list.is_truncated && result->list.item_count > 0) {
        work->last = work->last == ANY_AFTER ? ANY_AFTER : ANY_ONWARD;
        return RESP_OP;
    }
    if ((work->last == ANY_AFTER && !result->list.is_truncated && work->number < ANY_WINDOW) ||
        (work->last == ANY_FROM_START && work->number == 0 && resp_is_ordered(call))) {
        work->last++;
        return RESP_OP;
    }
    if (call->slot->resp.number == 0)
        resp_put_null(call->out, call->resp);
    else
        resp_put_bulk(call->out,
                      keyname_key(slice_of(call->slot->base.text.data, work->size), buffer));
    return RESP_DONE;
}

/* --- MEMORY USAGE key [SAMPLES count]: the owner of a key with one order tells it. Of others a
 * listing does, in which the first key that begins like this one is itself */

RESP_BUILD(resp_memory_build)
{
    int64_t samples = 0;

    if (!resp_is_word(call->args[1], "usage"))
        return RESP_DONE;
    if (call->count != 3 && (call->count != 5 || !resp_is_word(call->args[3], "samples")))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (call->count == 5 && !resp_number(call, call->args[4], &samples))
        return RESP_FAULT;
    if (samples < 0)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (resp_is_ordered(call))
        return resp_edit(call);
    if (!resp_key_name(call, call->args[2], &call->op->list.prefix))
        return RESP_FAULT;
    call->op->kind = OP_LIST;
    call->op->list.limit = 1;
    return RESP_OP;
}

RESP_RENDER(resp_memory)
{
    struct slice name;

    if (!result)
        return resp_memory_tell(call);
    if (resp_is_ordered(call))
        return resp_edited(call, result);
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    resp_args(call);
    if (result->list.item_count > 0 && resp_key_name(call, call->args[2], &name) &&
        slice_equal(result->list.items[0].key, name))
        resp_put_number(call->out, (int64_t)(name.size + result->list.items[0].value.size));
    else
        resp_put_null(call->out, call->resp);
    return RESP_DONE;
}

/* --- MOVE key db, and COPY key target DB db. The first op reads the value and its revision. The
 * second is a transaction that restores it in the other namespace if that revision still holds. The
 * slot's text carries it from one step to the next. COPY within a database is a program. */

#define TRANSFER_TRIES 16u

struct transfer {
    struct slice target; /* the key in the other database */
    char ns[NS_SIZE_MAX + 1];
    bool is_move, replaces;
};

bool resp_transfer_names_database(const struct resp_call *call)
{
    for (uint32_t i = 3; i < call->count; i++)
        if (resp_is_word(call->args[i], "db"))
            return true;
    return false;
}

/* Reads the arguments; false: call->fault. */
static bool transfer_read(struct resp_call *call, struct transfer *transfer)
{
    struct slice database = call->args[2];
    struct label ns;
    int64_t number;

    *transfer = (struct transfer){.is_move = !(call->command->flags & CMD_BUILTIN)};
    transfer->target = call->args[transfer->is_move ? 1 : 2];
    for (uint32_t i = 3; i < call->count; i++) {
        if (resp_is_word(call->args[i], "replace")) {
            transfer->replaces = true;
        } else if (resp_is_word(call->args[i], "db") && i + 1 < call->count) {
            database = call->args[++i];
        } else {
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "syntax error");
        }
    }
    if (!resp_number(call, database, &number))
        return false;
    if (number < 0 || number > DATABASE_LAST)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "DB index is out of range");
    ns = resp_database(call->resp, (unsigned)number);
    memcpy(transfer->ns, ns.text, ns.size);
    return true;
}

RESP_BUILD(resp_transfer)
{
    struct buffer *text = &call->slot->base.text;
    const struct slice dump[] = {slice_text("dump"), call->args[1]};
    const struct slice expiry[] = {slice_text("pexpiretime"), call->args[1]};
    struct transfer transfer;

    if (call->command->flags & CMD_BUILTIN && !resp_transfer_names_database(call))
        return resp_edit(call);
    if (!transfer_read(call, &transfer))
        return RESP_FAULT;
    if (slice_equal(slice_text(transfer.ns), call->op->ns) &&
        slice_equal(transfer.target, call->args[1]))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "source and destination objects are the same");
    if (!resp_is_ordered(call) || !edge_is_strong(call->conn->edge, slice_text(transfer.ns)))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED, "'", call->command->name,
                          "' needs conflict=strong in both databases. With resp.conflict=strong, "
                          "SELECT creates a database");
    if (call->slot->resp.step % 2 == 1) {
        resp_txn_ask(call, buffer_slice(text));
        return RESP_OP;
    }
    resp_steps_clear(text);
    if (!resp_key(call, call->args[1]))
        return RESP_FAULT;
    if (!redis_step_put(text, EDIT_CALL, false, dump, 2) ||
        !redis_step_put(text, EDIT_CALL, false, expiry, 2))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    resp_edit_ask(call, buffer_slice(text));
    return RESP_OP;
}

/* Appends a part to the transaction: `condition` unless its kind is 0, and a command on args[1]. */
static bool transfer_put_part(struct resp_call *call, struct slice ns, struct edit_step condition,
                              const struct slice *args, uint32_t count)
{
    struct txn_part part = {.ns = ns, .type = UPDATE_EDIT};
    buffer_auto steps = {.max = VALUE_SIZE_MAX};
    bool is_good;

    if (!resp_key_name(call, args[1], &part.key))
        return false;
    is_good = (condition.kind == 0 || edit_append(&steps, &condition)) &&
              redis_step_put(&steps, EDIT_CALL, false, args, count);
    if (count > 2 && slice_equal(args[2], slice_text("0"))) /* RESTORE applies the default TTL */
        is_good = is_good && redis_step_put(&steps, EDIT_CALL, false,
                                            (struct slice[]){slice_text("persist"), args[1]}, 2);
    part.then = buffer_slice(&steps);
    return (is_good && txn_part_append(&call->slot->base.text, &part)) ||
           edge_refuse(call->fault, PROBLEM_TOO_LARGE,
                       "a value above 8 MiB cannot change its database");
}

/* Takes the replies of DUMP and PEXPIRETIME, and prepares the transaction. */
static enum resp_verdict transfer_prepare(struct resp_call *call, const struct transfer *transfer,
                                          const struct result *result)
{
    struct reader in = reader_over(result->values[0].body);
    struct slice dump = edit_take_answer(&in).text, expiry = edit_take_answer(&in).text;
    const uint8_t *line = dump.size > 0 ? memchr(dump.data, '\n', dump.size) : NULL;
    struct slice source[] = {slice_text(transfer->is_move ? "del" : "exists"), call->args[1]};
    struct slice restore[] = {slice_text("restore"), transfer->target,
                              slice_text("0"),       SLICE_NONE,
                              slice_text("absttl"),  slice_text("replace")};

    if (!line || expiry.size < 4)
        return resp_no_reply(call);
    if (dump.data[0] != '$' || dump.data[1] == '-') { /* an error, or no such key */
        edge_put_slice(call->out, dump.data[0] == '-' ? dump : slice_text(":0\r\n"));
        return RESP_DONE;
    }
    restore[3] = slice_of(line + 1, dump.size - (size_t)(line - dump.data) - 3);
    if (expiry.data[1] != '-')
        restore[2] = slice_of(expiry.data + 1, expiry.size - 3);
    call->slot->base.text.size = 0;
    return transfer_put_part(
               call, resp_ns(call->resp),
               (struct edit_step){.kind = EDIT_IF_REVISION, .number = (int64_t)result->revision},
               source, 2) &&
                   transfer_put_part(
                       call, slice_text(transfer->ns),
                       (struct edit_step){.kind = transfer->replaces ? 0 : EDIT_IF_EXISTS,
                                          .flags = EDIT_NX},
                       restore, 6)
               ? RESP_OP
               : RESP_FAULT;
}

RESP_RENDER(resp_transferred)
{
    struct edge_resp_work *work = &call->slot->resp;
    struct transfer transfer;
    struct txn_reply reply;

    if (result->status != STATUS_OK || result->value_count == 0)
        return resp_refused(call, result);
    resp_args(call);
    if (!transfer_read(call, &transfer))
        return RESP_FAULT;
    if (work->step % 2 == 0) {
        /* If the source is unchanged after a refused transaction, the target existed. */
        if (work->step > 0 && !transfer.replaces && result->revision == (uint64_t)work->number)
            return resp_reply_number(call, 0);
        work->number = (int64_t)result->revision;
        return transfer_prepare(call, &transfer, result);
    }
    if (!txn_reply_open(result->values[0].body, &reply))
        return resp_no_reply(call);
    if (reply.is_then)
        return resp_reply_number(call, 1);
    return work->step < 2 * TRANSFER_TRIES
               ? RESP_OP
               : resp_fault(call, PROBLEM_OVERLOADED,
                            "other clients keep changing the key: try again");
}

/* --- SWAPDB */

RESP_RENDER(resp_apart)
{
    (void)result;
    return resp_fault(call, PROBLEM_NOT_IMPLEMENTED, "'", call->command->name,
                      "' is not possible: databases are namespaces, and they cannot be renamed");
}
