/* resp_atomic.c: MSET, DEL, MGET and the like on several keys of a strong namespace, where they are
 * atomic.
 *
 * A write is one transaction (resp_group.c). A read is a double collect: all keys are read in
 * parallel (resp_parts.c), and then again. If no revision has changed, all keys had those values at
 * the moment between the two passes. That locks and writes nothing. A read whose keys keep changing
 * becomes a transaction too.
 *
 * A deletion first reads the sizes of its values, because locking a key rewrites its value. If they
 * are large, or if a transaction of many keys certainly failed, it runs without a record (txn.h).
 * With too many keys for a transaction, it deletes them one by one under a namespace lock.
 *
 * A key without a row has no revision, and has none again after it was set, deleted and garbage
 * collected. Two reads of such a key agree only if there was no time for that between them. A slow
 * read that is too large for a transaction gives such keys a revision, as WATCH does. */
#include <stdlib.h>

#include "resp.h"
#include "txn.h"

#define ATOMIC_PASSES_MAX 3u   /* of a read, before it becomes a transaction */
#define ATOMIC_PASSES_LAST 8u  /* of a read that cannot become one */
#define ATOMIC_DELETE_FEW 100u /* keys; a transaction with more may fail because of its size */
#define ATOMIC_GAP_US INSTANT_MS(1500) /* a tombstone is not collected for two seconds */

/* What a pass has found at a key. The command's slot owns an array of these, one for each part. */
struct atomic_seen {
    uint64_t revision;
    instant asked; /* when that read began */
    bool is_absent;
};

bool resp_atomic_begin(struct resp_call *call)
{
    const struct resp_command *command = call->command;
    struct resp_atomic *atomic = &call->resp->atomic;

    *atomic = (struct resp_atomic){.way = WAY_PARTS};
    if (!resp_is_ordered(call) || command->first != 1 || command->render == resp_watched)
        return true;
    if (command->scope != SCOPE_READ) {
        if (command->build != resp_del)
            atomic->way = WAY_TXN;
        else
            atomic->way = call->slot->resp.parts <= TXN_PARTS_MAX ? WAY_SIZES : WAY_LOCK;
        return true;
    }
    atomic->way = WAY_COLLECT;
    call->slot->asked_for = calloc(call->slot->resp.parts, sizeof(struct atomic_seen));
    if (!call->slot->asked_for)
        (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    return call->slot->asked_for;
}

static struct atomic_seen *atomic_seen_by(const struct resp_call *part)
{
    const struct resp_slot *command =
        resp_slot_at(&part->conn->ring, part->number - part->slot->part);

    return (struct atomic_seen *)command->asked_for + part->slot->resp.index;
}

void resp_atomic_note(struct resp_call *part, const struct result *result)
{
    const struct atomic_seen now = {result->revision > 1 ? result->revision : 0, part->slot->asked,
                                    result->status == STATUS_MISSING};
    struct atomic_seen *seen;

    if (part->resp->atomic.way != WAY_COLLECT)
        return;
    seen = atomic_seen_by(part);
    if (now.is_absent != seen->is_absent)
        part->resp->atomic.has_changed = true;
    else if (!now.is_absent || now.revision != 0)
        part->resp->atomic.has_changed |= now.revision != seen->revision;
    else if (part->resp->atomic.passes > 0 &&
             part->conn->now > instant_add(seen->asked, ATOMIC_GAP_US))
        part->resp->atomic.has_changed = part->resp->atomic.is_slow = true;
    *seen = now;
}

enum resp_verdict resp_atomic_check(struct resp_call *call)
{
    struct resp_atomic *atomic = &call->resp->atomic;

    if (atomic->lock) {
        atomic->way = WAY_LOCK;
        return RESP_OP;
    }
    if (atomic->way == WAY_SIZES && atomic->is_slow) {
        atomic->is_slow = false;
        atomic->way = WAY_COLLECT;
        return RESP_OP;
    }
    if (atomic->way == WAY_SIZES) {
        atomic->is_drop = atomic->bytes > RESP_DELETE_TXN_BYTES;
        atomic->way = WAY_TXN;
        return RESP_OP;
    }
    if (atomic->way != WAY_COLLECT || (atomic->passes > 0 && !atomic->has_changed))
        return RESP_DONE;
    atomic->has_changed = false;
    atomic->passes++;
    if (atomic->passes == ATOMIC_PASSES_LAST)
        return resp_fault(call, PROBLEM_OVERLOADED,
                          "too many keys to read atomically: try again, or read fewer at once");
    if (atomic->passes == ATOMIC_PASSES_MAX && call->slot->resp.parts <= TXN_PARTS_MAX)
        atomic->way = WAY_TXN;
    else if (atomic->is_slow && call->slot->resp.parts > TXN_PARTS_MAX)
        atomic->way = WAY_SIZES;
    return RESP_OP;
}

enum resp_verdict resp_atomic_size_ask(struct resp_call *part)
{
    const struct slice args[] = {slice_text("memory"), slice_text("usage"), part->part[0]};

    if (!resp_key(part, part->part[0]))
        return RESP_FAULT;
    if (part->resp->atomic.is_slow)
        return atomic_seen_by(part)->revision == 0 ? resp_watch_mark(part) : RESP_DONE;
    if (part->resp->atomic.bytes > RESP_DELETE_TXN_BYTES)
        return RESP_DONE;
    if (!resp_command_ask(part, false, args, 3))
        return resp_fault(part, PROBLEM_OVERLOADED, "no memory");
    return RESP_OP;
}

/* Returns the size in the result of a MEMORY USAGE. An unknown size counts as too large. */
static uint64_t atomic_size(const struct result *result)
{
    struct reader in;
    struct slice reply;
    uint64_t size = 0;

    if (result->status != STATUS_OK || result->value_count == 0)
        return RESP_DELETE_TXN_BYTES + 1;
    in = reader_over(result->values[0].body);
    reply = edit_take_answer(&in).text;
    if (slice_equal(reply, slice_text("$-1\r\n")))
        return 0;
    if (!slice_has_prefix(reply, slice_text(":")))
        return RESP_DELETE_TXN_BYTES + 1;
    for (size_t i = 1; i + 2 < reply.size && size <= RESP_DELETE_TXN_BYTES; i++)
        size = 10 * size + (reply.data[i] & 15u);
    return size;
}

/* Returns whether a failure shows that no transaction is possible: a key has a type that Redis does
 * not have, the transaction is too large, or a disk has no space for locks. */
static bool atomic_is_impossible(const struct result *result)
{
    return result->status == STATUS_TYPE || result->status == STATUS_TOO_LARGE ||
           result->status == STATUS_NO_SPACE || result->status == STATUS_READ_ONLY;
}

enum resp_verdict resp_atomic_size_done(struct resp_call *part, const struct result *result)
{
    if (!result || part->resp->atomic.bytes > RESP_DELETE_TXN_BYTES)
        return RESP_DONE;
    /* A store is read-only just while it reopens, which is no reason to give up atomicity. */
    if (result->status == STATUS_READ_ONLY ||
        (result->status != STATUS_OK && !atomic_is_impossible(result)))
        return resp_refused(part, result);
    if (!part->resp->atomic.is_slow)
        part->resp->atomic.bytes += atomic_size(result);
    return RESP_DONE;
}

RESP_BUILD(resp_atomic_ask)
{
    const struct resp_command *command = call->command;
    struct slice args[3] = {slice_text(resp_edit_name(command))};
    uint32_t parts = call->slot->resp.parts;

    if (parts > TXN_PARTS_MAX)
        return resp_fault(
            call, PROBLEM_TOO_LARGE, "'", command->name,
            "' is atomic and therefore limited to at most 10,000 keys: split the command");
    if (!resp_group_open(call, call->op->ns, parts))
        return RESP_FAULT;
    for (uint32_t i = 0; i < parts; i++) {
        memcpy(args + 1, call->part + i * command->width, command->width * sizeof *args);
        if (!resp_group_add(call, args, 1u + command->width))
            return RESP_FAULT;
    }
    call->op->kv.txn.is_drop = call->resp->atomic.is_drop;
    return resp_group_ask(call);
}

/* Locks the keys that share the prefix of all arguments. A token that covers the arguments also
 * covers that prefix. */
RESP_BUILD(resp_atomic_lock_ask)
{
    struct slice prefix = call->part[0];

    for (uint32_t i = 1; i < call->slot->resp.parts; i++)
        while (!slice_has_prefix(call->part[i], prefix))
            prefix.size--;
    call->op->kind = OP_NSLOCK;
    call->op->nslock.names = call->op->ns;
    return prefix.size == 0 || resp_key_name(call, prefix, &call->op->nslock.prefix) ? RESP_OP
                                                                                     : RESP_FAULT;
}

RESP_RENDER(resp_atomic_lock_done)
{
    struct resp_atomic *atomic = &call->resp->atomic;

    if (atomic->lock)
        return result->status == STATUS_OK ? RESP_DONE : resp_atomic_partly(call, result);
    if (result->status != STATUS_OK && result->status != STATUS_UNSUPPORTED)
        return resp_refused(call, result);
    atomic->lock = result->status == STATUS_OK ? result->lock : 0;
    atomic->way = WAY_PARTS;
    return RESP_OP;
}

enum resp_verdict resp_atomic_partly(struct resp_call *call, const struct result *result)
{
    struct edge_fault cause;

    if (result->status == STATUS_CONFLICT)
        return resp_fault(call, PROBLEM_OVERLOADED,
                          "the deletion was interrupted because other clients needed the same keys",
                          RESP_PARTLY_DONE);
    (void)resp_refused(call, result);
    cause = *call->fault;
    if ((cause.problem == PROBLEM_QUORUM_TIMEOUT || cause.problem == PROBLEM_QUORUM_UNREACHABLE) &&
        result->outcome != OUTCOME_UNKNOWN) /* that is the outcome of one step only */
        return resp_fault(call, PROBLEM_BAD_REQUEST, "-NOQUORUM unknown 0/0 ", cause.detail,
                          RESP_PARTLY_DONE);
    return resp_fault(call, cause.problem, cause.detail, RESP_PARTLY_DONE);
}

/* Returns whether a command whose transaction failed continues in another way. A deletion of a few
 * keys stays all-or-nothing during faults, and its transaction may use the reserve of a full disk.
 */
static bool atomic_falls_back(const struct resp_call *call, const struct result *result)
{
    if (call->command->build == resp_mset || result->outcome != OUTCOME_NOT_STORED)
        return false;
    if (call->command->build != resp_del)
        return atomic_is_impossible(result);
    return call->slot->resp.parts > ATOMIC_DELETE_FEW || result->status == STATUS_TYPE ||
           result->status == STATUS_TOO_LARGE;
}

RESP_RENDER(resp_atomic_done)
{
    const struct slice *replies = resp_group_replies(call->resp, result);
    struct resp_atomic *atomic = &call->resp->atomic;
    enum resp_join join = call->command->join;
    int64_t sum = 0;

    if (!replies && atomic->is_drop && result->outcome != OUTCOME_NOT_STORED)
        return resp_atomic_partly(call, result);
    if (!replies && atomic->is_drop && result->status == STATUS_TYPE) {
        atomic->way = WAY_PARTS; /* all arguments name one key, so there was no transaction */
        return RESP_OP;
    }
    if (!replies && (atomic->is_drop || !atomic_falls_back(call, result)))
        return resp_refused(call, result);
    if (!replies) {
        atomic->is_drop = call->command->build == resp_del;
        atomic->way = atomic->is_drop ? WAY_TXN : WAY_COLLECT;
        return RESP_OP;
    }
    if (join == JOIN_LIST)
        resp_put_count(call->out, call->slot->resp.parts);
    for (uint32_t i = 0; i < call->slot->resp.parts; i++) {
        sum += slice_equal(replies[i], slice_text(":1\r\n"));
        if (join == JOIN_LIST && slice_has_prefix(replies[i], slice_text("-")))
            resp_put_null(call->out, call->resp); /* not a string */
        else if (join == JOIN_LIST)
            edge_put(call->out, replies[i].data, replies[i].size);
    }
    if (join == JOIN_SUM)
        resp_put_number(call->out, sum);
    if (join == JOIN_OK)
        EDGE_PUT(call->out, "+OK\r\n");
    return RESP_DONE;
}
