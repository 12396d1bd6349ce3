/* resp_run_ask.c: what a script over several keys asks (resp_run.c). Mostly that goes to the drafts
 * that this peer has of the keys (txn.h): they answer at once, and others who want the same keys
 * have their turn. */
#include "resp_run.h"

#define SOON_MAX 32u         /* keys at once */
#define MOVED_MAX (2u << 20) /* bytes of an element that a transaction has room for twice */

bool resp_run_put_ticket(struct txn_ticket own, struct buffer *text)
{
    uint8_t bytes[TXN_TICKET_SIZE];
    struct writer out = writer_over(bytes, sizeof bytes);

    txn_ticket_put(&out, own);
    return buffer_append(text, bytes, out.size);
}

/* What a key has been through, in front of what comes. A wait names its consumer group in the text
 * of the first step. */
bool resp_run_put_key(const struct resp_run *run, const struct run_key *key, struct buffer *text)
{
    uint8_t group[sizeof run->group];

    bytes_store_u64(group, run->group);
    return (!key->is_seen ||
            edit_append(text, &(struct edit_step){.kind = EDIT_IF_REVISION,
                                                  .number = (int64_t)key->revision,
                                                  .text = run->group ? slice_of(group, sizeof group)
                                                                     : SLICE_NONE})) &&
           edit_append(text,
                       &(struct edit_step){.kind = EDIT_CLOCK, .number = (int64_t)run->wall_ms}) &&
           (run->ticket.number == 0 || (run->asked != RUN_WAIT && run->asked != RUN_ALL) ||
            resp_run_put_ticket(run->ticket, text)) &&
           buffer_append(text, key->steps.data, key->steps.size);
}

/* The same, and then the command that is to be answered. */
bool resp_run_put_question(const struct resp_run *run, const struct run_key *key,
                           struct buffer *text)
{
    return resp_run_put_key(run, key, text) &&
           buffer_append(text, run->step.data, run->step.size) &&
           edit_append(text, &(struct edit_step){.kind = EDIT_ROLLBACK});
}

static bool run_put_part(const struct resp_call *call, struct slice name, struct slice steps,
                         struct buffer *text)
{
    struct txn_part part = {
        .ns = resp_ns(call->resp), .key = name, .type = UPDATE_EDIT, .then = steps};

    return txn_part_append(text, &part);
}

bool resp_run_put_part(struct resp_call *call, const struct resp_run *run,
                       const struct run_key *key, struct buffer *text)
{
    buffer_auto steps = {.max = VALUE_SIZE_MAX};

    return resp_run_put_key(run, key, &steps) &&
           run_put_part(call, blob_slice(key->name), buffer_slice(&steps), text);
}

bool resp_run_is_move(const struct resp_call *call, const struct resp_run *run)
{
    const char *name = call->command->name;

    return (strstr(name, "lmove") || strstr(name, "poplpush")) && run->key_count == 2 &&
           run->keys[0].changes == 1 && run->keys[1].changes == 1 &&
           script_reply(run->stack[0]).size <= MOVED_MAX;
}

/* Whoever fills the list changes it all the time, and the one it goes to has several who empty it:
 * a test of their revisions would hardly ever hold. */
bool resp_run_put_move(struct resp_call *call, const struct resp_run *run, struct buffer *text)
{
    const struct edit_step tests[] = {{.kind = EDIT_IF_REPLY, .text = script_reply(run->stack[0])},
                                      {.kind = EDIT_IF_REPLY, .flags = EDIT_NX}};
    bool is_good = true;

    for (unsigned i = 0; i < 2 && is_good; i++) {
        struct run_key key = run->keys[i];
        buffer_auto steps = {0};

        key.is_seen = false;
        buffer_init(&steps, VALUE_SIZE_MAX);
        is_good = resp_run_put_key(run, &key, &steps) && edit_append(&steps, &tests[i]) &&
                  run_put_part(call, blob_slice(key.name), buffer_slice(&steps), text);
    }
    return is_good;
}

static void run_ask_many(struct resp_call *call, enum script_step step)
{
    resp_txn_ask(call, buffer_slice(&call->slot->base.text));
    call->op->kv.txn.script = (uint8_t)step;
}

/* Keys that will be asked for after the one that is. */
struct run_soon {
    const struct slice *keys;
    uint32_t count, width; /* arguments from one to the next */
};

/* Those that a script names, and the two of a command that moves something, with its first
 * question.
 */
static struct run_soon run_soon_first(const struct resp_call *call, const struct resp_run *run)
{
    static const char *const movers[] = {"lmove", "rpoplpush", "blmove",   "brpoplpush",
                                         "smove", "rename",    "renamenx", "copy"};

    if (run->key_count != 1 || run->keys[0].is_seen)
        return (struct run_soon){.width = 1};
    for (size_t i = 0; i < sizeof movers / sizeof movers[0]; i++)
        if (strcmp(call->command->name, movers[i]) == 0)
            return (struct run_soon){call->args + 1, 2, 1};
    return (struct run_soon){call->args + 3, run->named, 1};
}

/* Those of a command about many, as DEL, that a script calls, with the first of them. */
static struct run_soon run_soon_many(struct resp_call *call, const struct resp_run *run)
{
    uint32_t count = 0;
    const struct slice *args =
        run->depth > 1 ? script_call(run->stack[run->depth - 2], &count) : NULL;
    const struct resp_command *command =
        args ? resp_peer(call->conn->edge)->find_command(args[0]) : NULL;
    struct slice name;

    if (!command || command->join == JOIN_ONE || count < 2 ||
        !resp_key_name(call, args[1], &name) ||
        !slice_equal(name, blob_slice(run->keys[run->asked].name)))
        return (struct run_soon){.width = 1};
    return (struct run_soon){args + 1, count - 1, command->width};
}

/* Prefetches the keys that the script will probably use, as far as its token covers them. */
static bool run_put_soon(struct resp_call *call, const struct resp_run *run, struct buffer *text)
{
    const struct run_soon soon[] = {run_soon_first(call, run), run_soon_many(call, run)};
    struct slice name;

    if (run->tries > 0)
        return true;
    for (unsigned k = 0; k < 2; k++)
        for (uint32_t i = 0; i < soon[k].count && i < SOON_MAX * soon[k].width; i += soon[k].width)
            if (resp_key_name(call, soon[k].keys[i], &name) && resp_covers(call, name) &&
                !slice_equal(name, blob_slice(run->keys[run->asked].name)) &&
                !run_put_part(call, name, SLICE_NONE, text))
                return false;
    return true;
}

enum resp_verdict resp_run_ask_draft(struct resp_call *call, struct resp_run *run)
{
    const struct run_key *key = &run->keys[run->asked];
    struct buffer *text = &call->slot->base.text, steps;
    bool is_good;

    buffer_init(&steps, VALUE_SIZE_MAX);
    is_good = resp_run_put_question(run, key, &steps) &&
              run_put_part(call, blob_slice(key->name), buffer_slice(&steps), text) &&
              run_put_soon(call, run, text);
    buffer_close(&steps);
    if (!is_good)
        return resp_fault(call, PROBLEM_TOO_LARGE, "the script changes more than 8 MiB");
    run_ask_many(call, run->key_count == 1 && !key->is_seen ? SCRIPT_FIRST_QUERY : SCRIPT_QUERY);
    return RESP_OP;
}

/* Also who has changed nothing asks whether what he was told is still so. */
enum resp_verdict resp_run_end_drafts(struct resp_call *call, struct resp_run *run)
{
    bool is_failed =
        run->is_too_large || (run->is_ours && script_reply(run->stack[0]).data[0] == '-');
    /* A refusal is to be quick: the first keys are those that led to the others. */
    uint32_t count = run->is_too_large && run->key_count > SOON_MAX ? SOON_MAX : run->key_count;
    bool is_good = true;

    if (count == 0)
        return RESP_DONE;
    for (uint32_t i = 0; i < count && is_good; i++) {
        if (is_failed)
            run->keys[i].steps.size = 0;
        is_good = resp_run_put_part(call, run, &run->keys[i], &call->slot->base.text);
    }
    if (!is_good)
        return resp_fault(call, PROBLEM_TOO_LARGE, "the script changes more than 8 MiB");
    run_ask_many(call, SCRIPT_COMMIT);
    /* Writers would starve a script that only reads, so it takes the locks too. A blocking command
     * does not: it needs the revisions that only a validation without locks reports. */
    call->op->kv.txn.locks_reads = run->losses >= URGENT_LOSSES && run->until == 0;
    return RESP_OP;
}
