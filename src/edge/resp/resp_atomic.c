/* resp_atomic.c: MSET, DEL, MGET and the like on several keys of a strong namespace, where they are
 * atomic.
 *
 * A write is one transaction (resp_group.c). A read is a double collect: all keys are read in
 * parallel (resp_parts.c), and then again. If no revision has changed, all keys had those values at
 * the moment between the two passes. That locks and writes nothing. A read whose keys keep changing
 * becomes a transaction too.
 *
 * A key without a row has no revision, and has none again after it was set, deleted and garbage
 * collected. Two reads of such a key agree only if there was no time for that between them. */
#include <stdlib.h>

#include "resp.h"
#include "txn.h"

#define ATOMIC_PASSES_MAX 3u           /* of a read, before it becomes a transaction */
#define ATOMIC_PASSES_LAST 8u          /* of a read that cannot become one */
#define ATOMIC_GAP_US INSTANT_MS(1500) /* a tombstone is not collected for two seconds */
#define ATOMIC_TIMED_MAX 1000u         /* keys; the passes of a larger read may always be slow */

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
        if (command->build != resp_del || call->slot->resp.parts <= TXN_PARTS_MAX)
            atomic->way = WAY_TXN;
        return true;
    }
    atomic->way = WAY_COLLECT;
    call->slot->asked_for = calloc(call->slot->resp.parts, sizeof(struct atomic_seen));
    if (!call->slot->asked_for)
        (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    return call->slot->asked_for;
}

void resp_atomic_note(struct resp_call *part, const struct result *result)
{
    const struct atomic_seen now = {result->revision > 1 ? result->revision : 0, part->slot->asked,
                                    result->status == STATUS_MISSING};
    const struct edge_slot *command;
    struct atomic_seen *seen;

    if (part->resp->atomic.way != WAY_COLLECT)
        return;
    command = edge_ring_at(&part->conn->ring, part->number - part->slot->part);
    seen = (struct atomic_seen *)command->asked_for + part->slot->resp.index;
    if (now.is_absent != seen->is_absent)
        part->resp->atomic.has_changed = true;
    else if (!now.is_absent || now.revision != 0)
        part->resp->atomic.has_changed |= now.revision != seen->revision;
    else if (command->resp.parts <= ATOMIC_TIMED_MAX)
        part->resp->atomic.has_changed |= part->conn->now > instant_add(seen->asked, ATOMIC_GAP_US);
    *seen = now;
}

enum resp_verdict resp_atomic_check(struct resp_call *call)
{
    struct resp_atomic *atomic = &call->resp->atomic;

    if (atomic->way != WAY_COLLECT || (atomic->passes > 0 && !atomic->has_changed))
        return RESP_DONE;
    atomic->has_changed = false;
    atomic->passes++;
    if (atomic->passes == (call->resp->batch ? ATOMIC_PASSES_MAX : ATOMIC_PASSES_LAST))
        return resp_fault(call, PROBLEM_OVERLOADED,
                          "others keep changing these keys, and they do not fit into a "
                          "transaction: try again, or read fewer at once");
    if (atomic->passes == ATOMIC_PASSES_MAX && call->slot->resp.parts <= TXN_PARTS_MAX)
        atomic->way = WAY_TXN;
    return RESP_OP;
}

RESP_BUILD(resp_atomic_ask)
{
    const struct resp_command *command = call->command;
    struct slice args[3] = {slice_text(resp_edit_name(command))};
    uint32_t parts = call->slot->resp.parts;

    if (parts > TXN_PARTS_MAX)
        return resp_fault(call, PROBLEM_TOO_LARGE, "'", command->name,
                          "' is atomic, and a transaction has at most 10,000 keys: send fewer");
    if (!resp_group_open(call, call->op->ns, parts))
        return RESP_FAULT;
    for (uint32_t i = 0; i < parts; i++) {
        memcpy(args + 1, call->part + i * command->width, command->width * sizeof *args);
        if (!resp_group_add(call, args, 1u + command->width))
            return RESP_FAULT;
    }
    return resp_group_ask(call);
}

/* Returns whether a command whose transaction was refused continues without one: a key has a type
 * that Redis does not have, or the transaction is too large. A read also continues if a disk has no
 * space for locks. A deletion does not, because its transaction may use the disk's reserve. */
static bool atomic_falls_back(const struct resp_command *command, const struct result *result)
{
    if (command->build == resp_mset || result->outcome != OUTCOME_NOT_STORED)
        return false;
    if (result->status == STATUS_NO_SPACE || result->status == STATUS_READ_ONLY)
        return command->scope == SCOPE_READ;
    return result->status == STATUS_TYPE || result->status == STATUS_TOO_LARGE;
}

RESP_RENDER(resp_atomic_done)
{
    const struct slice *replies = resp_group_replies(call->resp, result);
    enum resp_join join = call->command->join;
    int64_t sum = 0;

    if (!replies && !atomic_falls_back(call->command, result))
        return resp_refused(call, result);
    if (!replies) {
        call->resp->atomic.way = call->command->build == resp_del ? WAY_PARTS : WAY_COLLECT;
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
