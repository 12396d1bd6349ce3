/* resp_run.c: commands that are made of others: scripts, and what touches several keys (RPOPLPUSH,
 * SUNION, RENAME), which are small scripts of ours (builtins.lua).
 *
 *   redis.call("LPUSH", b, x) --> owner of b: all changes of b so far, and LPUSH b x, and forget
 *                             <-- the reply, and the revision of b
 *   the end                   --> one transaction: every key is still of its revision, and changes
 *
 * So nothing is changed until the end, nobody is held up meanwhile, and all of it happens at one
 * moment or not at all. Where somebody else was faster the script begins anew; that somebody has
 * got on. Time stands still for a script. */
#include "resp_run.h"

/* --- commands */

static bool run_push(struct resp_call *call, struct resp_run *run, const struct script_input *input)
{
    static const struct script_limits bounds = {RESP_SCRIPT_STEPS, RESP_SCRIPT_MEMORY};
    struct script_input whole = *input;

    struct script *script;

    whole.wall_ms = run->wall_ms;
    whole.seed = prng_next(&call->conn->edge->prng);
    if (!resp_peer(call->conn->edge)->texts)
        resp_peer(call->conn->edge)->texts = script_code_cache_new(RESP_SCRIPT_TEXTS);
    whole.code_cache = resp_peer(call->conn->edge)->texts;
    call->conn->is_urgent = run->losses >= URGENT_LOSSES;
    whole.slice_work = call->conn->is_urgent ? NULL : &call->conn->edge->work;
    script = run->depth < RUN_DEPTH ? script_new(&whole, &bounds) : NULL;
    if (script && !whole.slice_work)
        script_allow(script, (SCRIPT_WORK_FACTOR - 1) * bounds.instructions);
    if (script) {
        run->are_ours[run->depth] = input->is_builtin;
        run->stack[run->depth++] = script;
    }
    if (!input->is_builtin) {
        run->may_grow = input->allows_oom || resp_script_has_flag(input->text, "allow-oom");
        run->is_elsewhere = false;
    }
    run->pushes++;
    return script != NULL;
}

/* Keys that a client watches must be as he has seen them. */
static bool run_watch(const struct resp_call *call, struct resp_run *run)
{
    uint32_t at = 0;
    struct slice name;
    uint64_t revision;

    while (resp_queue_watched(call->resp, &at, &name, &revision)) {
        uint32_t place = resp_run_key(run, name);

        if (place == RUN_ALL)
            return false;
        run->keys[place].is_seen = run->is_watching = run->is_direct = true;
        run->keys[place].revision = revision;
    }
    return true;
}

/* Starts a pass of the script from its first line. False: call->fault. */
static bool run_start(struct resp_call *call, struct resp_run *run)
{
    struct script_input input = {.is_resp3 = call->resp->is_resp3};
    struct slice names[2];
    bool has_memory = true;

    if (!resp_knows_time(call))
        return false;
    run->has_time = run->is_time_early = false;
    run->deletes = 0;
    run->said.size = run->said_size = run->fed = run->traced.size = 0;
    run->is_too_large = false;
    run->wall_ms = call->conn->edge->wall_ms;
    run->is_ours = call->command->build != resp_eval && call->command->render != resp_exec;
    if (run->is_ours) {
        (void)resp_builtin_input(call, names, &input);
    } else if (call->command->build == resp_eval) {
        if (!resp_script_input(call, &input))
            return false;
        run->named = input.key_count;
    } else { /* EXEC: errors stand among the replies */
        input.text = redis_builtin_text(slice_text("exec"));
        input.is_builtin = true;
        has_memory = resp_queue_input(call, &input) && run_watch(call, run);
    }
    return (has_memory && run_push(call, run, &input)) ||
           resp_fault(call, PROBLEM_OVERLOADED, "no memory") == RESP_DONE;
}

/* Starts a new try, which reads all keys again. */
static bool run_begin(struct resp_call *call, struct resp_run *run)
{
    resp_run_clear(run);
    run->rewinds = 0;
    run->begun = call->conn->now;
    return run_start(call, run);
}

bool resp_run_takes(const struct resp_command *command)
{
    return (command->width > 0 && redis_key_at(slice_text(command->name)) > 0) ||
           command->build == resp_eval || redis_builtin_text(slice_text(command->name)).size > 0 ||
           command->render == resp_ping || command->render == resp_echo ||
           command->render == resp_time || command->render == resp_published ||
           command->render == resp_replicas;
}

static struct slice run_say(struct resp_run *run, const char *text)
{
    run->here.size = 0;
    (void)buffer_append(&run->here, text, strlen(text));
    return buffer_slice(&run->here);
}

/* The error that call->fault tells. */
static struct slice run_fault(const struct resp_call *call, struct resp_run *run,
                              const struct result *result)
{
    struct edge_out out;

    run->here.size = 0;
    edge_out_begin(&out, &run->here, EDGE_DETAIL_MAX);
    resp_put_fault(&out, call->fault, result);
    (void)edge_out_end(&out, 0);
    return buffer_slice(&run->here);
}

/* Answers a command that has no key, or returns none. */
static struct slice run_here(struct resp_call *here, struct resp_run *run)
{
    const struct resp_command *command = here->command;
    struct edge_out out;

    if (!command || (command->render != resp_ping && command->render != resp_echo &&
                     command->render != resp_time && command->render != resp_select &&
                     command->render != resp_replicas && !resp_is_keyless_help(here)))
        return SLICE_NONE;
    run->here.size = 0;
    edge_out_begin(&out, &run->here, EDGE_DETAIL_MAX + (here->count > 1 ? here->args[1].size : 0));
    here->out = &out;
    run->has_time |= command->render == resp_time;
    if ((command->render == resp_select &&
         resp_select_in_script(here, &run->is_elsewhere) != RESP_DONE) ||
        (command->render == resp_replicas && resp_replicas_in_script(here) != RESP_DONE) ||
        (command->render == resp_time && !resp_knows_time(here)))
        return run_fault(here, run, NULL);
    if (command->render != resp_select && command->render != resp_replicas &&
        command->render(here, NULL) != RESP_DONE)
        return SLICE_NONE;
    return edge_out_end(&out, 0) ? buffer_slice(&run->here) : SLICE_NONE;
}

/* Gives the step of `command` the keyspace event of the built-in program that has called it, or a
 * seed: a random command is evaluated once for its reply and again at the commit. */
static void run_mark_step(const struct resp_call *call, struct resp_run *run, struct slice command)
{
    static const char *const names[] = {"hrandfield", "spop", "srandmember", "zrandmember"};
    uint32_t count;

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (resp_is_word(command, names[i]))
            bytes_store_u64(run->step.data + EDIT_NUMBER_AT,
                            prng_next(&call->conn->edge->prng) | 1);
    if (run->is_writing && run->are_ours[run->depth - 1])
        redis_step_within(run->step.data, command,
                          run->depth > 1 ? script_call(run->stack[run->depth - 2], &count)[0]
                                         : slice_text(call->command->name));
}

/* A command of a script that names a key in args[at]. DONE: `reply` answers it. */
static enum resp_verdict run_want_key(struct resp_call *call, struct resp_run *run, unsigned at,
                                      struct slice *reply)
{
    struct script *top = run->stack[run->depth - 1];
    uint32_t count;
    const struct slice *args = script_call(top, &count);
    struct slice name;

    if (!resp_key_name(call, args[at], &name)) {
        *reply = run_fault(call, run, NULL);
        return RESP_DONE;
    }
    run->asked = resp_run_key(run, name);
    run->step.size = 0;
    if (run->asked == RUN_ALL ||
        !redis_step_put(&run->step, EDIT_CALL, script_call_is_resp3(top), args, count)) {
        run->is_too_large |= run->asked == RUN_ALL;
        *reply = run_say(run, run->asked == RUN_ALL ? "-ERR " RUN_KEYS_ERROR "\r\n"
                                                    : "-ERR the command exceeds 8 MiB\r\n");
        return RESP_DONE;
    }
    run->is_writing = redis_writes(args[0]);
    run->deletes += resp_is_delete(args[0]);
    if (!run->is_writing) {
        run->has_read = true;
        resp_track_key(call, name);
    }
    run_mark_step(call, run, args[0]);
    return resp_run_on_copy(run, reply);
}

/* A command of a script. DONE: `reply` answers it; OP: its owner does. */
static enum resp_verdict run_want(struct resp_call *call, struct resp_run *run, struct slice *reply)
{
    struct script *top = run->stack[run->depth - 1];
    struct script_input input = {.is_resp3 = script_call_is_resp3(top)};
    uint32_t count;
    const struct slice *args = script_call(top, &count);
    struct resp_call here = *call;
    struct slice names[2];
    unsigned at = redis_key_at(args[0]);

    here.args = args;
    here.count = count;
    here.command = resp_peer(call->conn->edge)->find_command(args[0]);
    input.is_read_only = script_is_read_only(top);
    run->is_rejected =
        !run->are_ours[run->depth - 1] && !resp_script_may_call(&here, run, input.is_read_only);
    if (run->is_rejected) {
        *reply = run_fault(call, run, NULL);
        return RESP_DONE;
    }
    if (run->depth == 1 && call->command->render == resp_exec && here.command &&
        here.command->build == resp_eval) {
        if (resp_script_input(&here, &input) && run_push(call, run, &input))
            *reply = SLICE_NONE;
        else
            *reply = run_fault(call, run, NULL);
        return RESP_DONE;
    }
    if (resp_builtin_input(&here, names, &input)) {
        *reply = SLICE_NONE;
        if (!run_push(call, run, &input))
            *reply = run_say(run, "-ERR not enough memory for this script\r\n");
        return RESP_DONE;
    }
    if (run->are_ours[run->depth - 1] && slice_equal(args[0], slice_text("LISTED"))) {
        if (resp_listing_begin(call, run) == RESP_OP)
            return RESP_OP;
        *reply = run_fault(call, run, NULL);
        return RESP_DONE;
    }
    if (script_is_read_only(top) && redis_writes(args[0])) {
        *reply = run_say(run, "-ERR Write commands are not allowed from read-only scripts.\r\n");
        return RESP_DONE;
    }
    if (here.command && here.command->render == resp_published)
        return resp_run_defer(&here, run, run->depth == 1 && call->command->render == resp_exec,
                              reply);
    if (at > 0 && at < count)
        return run_want_key(call, run, at, reply);
    *reply = run_here(&here, run);
    if (reply->size == 0)
        *reply =
            run_say(run, at == 0 ? "-ERR This Redis command is not allowed from script\r\n"
                                 : "-ERR Wrong number of args calling command from script\r\n");
    return RESP_DONE;
}

/* A command that is made of others has failed: nothing of it is changed. */
static void run_undo(struct resp_run *run)
{
    for (uint32_t i = 0; i < run->key_count; i++) {
        if (run->keys[i].kept_at != run->pushes)
            continue;
        resp_run_drop_copy(&run->keys[i]);
        run->keys[i].changes = run->keys[i].kept;
        run->keys[i].steps.size = run->keys[i].kept_size;
        resp_run_recount(run, &run->keys[i]);
    }
}

/* Runs on until an owner is to be asked, or all is over: then `run->asked` is RUN_ALL. */
static void run_on(struct resp_call *call, struct resp_run *run, struct slice reply)
{
    struct script *over = NULL;

    for (;;) {
        enum script_state state;

        if (reply.size > 0 && !run->are_ours[run->depth - 1])
            resp_script_count(call, run, reply);
        state = script_resume(run->stack[run->depth - 1], reply);
        if (!run->are_ours[run->depth - 1])
            run->called = call->conn->now;
        run->fed += run->depth == 1 ? reply.size : 0;
        script_delete(over);
        over = NULL;
        if (state == SCRIPT_PAUSED) {
            run->asked = RUN_PAUSE;
            return;
        }
        if (state == SCRIPT_CALLING && run_want(call, run, &reply) == RESP_OP)
            return;
        if (state == SCRIPT_CALLING)
            continue;
        if (run->depth == 1)
            break;
        over = run->stack[--run->depth];
        reply = script_reply(over);
        if (reply.data[0] == '-' && run->are_ours[run->depth])
            run_undo(run);
    }
    resp_run_compact(run);
    run->asked = RUN_ALL;
}

/* Takes a reply while a key is being copied. After the last one the script continues. */
static void run_fetched(struct resp_call *call, struct resp_run *run, struct slice reply)
{
    if (resp_run_fetched(run, reply) && run_want(call, run, &reply) == RESP_DONE)
        run_on(call, run, reply);
}

/* --- asking owners */

/* All that was changed, if anything was, or if what was read of several keys has to be of one
 * moment. */
static enum resp_verdict run_commit(struct resp_call *call, struct resp_run *run)
{
    struct buffer *text = &call->slot->base.text;
    uint32_t changes = 0;
    bool is_good = true;

    if (run->is_too_large)
        run->said.size = run->said_size = 0;
    resp_audit_deletes(call, run->deletes);
    if (!run->is_direct)
        return resp_run_end_drafts(call, run);
    for (uint32_t i = 0; i < run->key_count; i++)
        changes += run->keys[i].changes;
    if (run->is_too_large || (changes == 0 && run->key_count < 2) ||
        (run->is_ours && script_reply(run->stack[0]).data[0] == '-'))
        return RESP_DONE;
    if (resp_run_is_move(call, run))
        is_good = resp_run_put_move(call, run, text);
    else
        for (uint32_t i = 0; i < run->key_count && is_good; i++)
            is_good = run->key_count == 1 ? resp_run_put_key(run, &run->keys[i], text)
                                          : resp_run_put_part(call, run, &run->keys[i], text);
    if (!is_good)
        return resp_fault(call, PROBLEM_TOO_LARGE, "the script changes more than 8 MiB");
    call->op->key = run->key_count == 1 ? blob_slice(run->keys[0].name) : SLICE_NONE;
    resp_edit_ask(call, buffer_slice(text));
    call->op->kv.update = run->key_count == 1 ? UPDATE_EDIT : UPDATE_TXN;
    call->op->kv.is_multi_row = run->key_count > 1;
    return RESP_OP;
}

/* A key that is first read after TIME may have been changed by a script that saw a later time. A
 * script that has ended then runs again on the same revisions, which are now older than any time
 * that it gets. False: call->fault. */
static bool run_order_time(struct resp_call *call, struct resp_run *run)
{
    while (run->asked == RUN_ALL && run->is_time_early && !run->is_too_large &&
           run->rewinds < RUN_REWINDS) {
        run->rewinds++;
        resp_run_rewind(run);
        resp_args(call);
        if (!run_start(call, run))
            return false;
        run_on(call, run, SLICE_NONE);
    }
    return true;
}

/* Builds the next op of a listing and returns true, or passes its reply to the script. */
static bool run_list(struct resp_call *call, struct resp_run *run)
{
    const struct op blank = *call->op;
    enum resp_verdict verdict = resp_listing_ask(call, run);

    if (verdict == RESP_OP)
        return true;
    *call->op = blank;
    run_on(call, run,
           verdict == RESP_DONE ? resp_listing_reply(call, run) : run_fault(call, run, NULL));
    return false;
}

/* What is to be asked next. */
static enum resp_verdict run_ask(struct resp_call *call, struct resp_run *run)
{
    struct buffer *text = &call->slot->base.text;
    const struct run_key *key;

    resp_steps_clear(text);
    if (run->asked == RUN_PAUSE) {
        *call->op = (struct op){.kind = OP_PAUSE};
        return RESP_OP;
    }
    if (run->asked == RUN_WAIT)
        return resp_wait_ask(call, run);
    if (run->asked == RUN_REST)
        return resp_wait_rest(call, run);
    if (run->asked == RUN_ALL) {
        enum resp_verdict verdict = run_commit(call, run);

        return verdict == RESP_DONE ? resp_run_publish(call, run) : verdict;
    }
    if (run->asked == RUN_SAY)
        return resp_run_publish(call, run);
    if (run->asked == RUN_COUNT)
        return resp_run_count(call, run);
    if (!run->is_direct)
        return resp_run_ask_draft(call, run);
    key = &run->keys[run->asked];
    call->op->key = blob_slice(key->name);
    if (!resp_run_put_question(run, key, text))
        return resp_fault(call, PROBLEM_TOO_LARGE, "the script changes more than 8 MiB");
    resp_edit_ask(call, buffer_slice(text));
    return RESP_OP;
}

/* A script may have derived a forbidden key from a stale working copy. It therefore starts again,
 * and reads from the owners. Returns false after a fault. */
static bool run_recheck_forbidden(struct resp_call *call, struct resp_run *run)
{
    if (run->is_direct || run->asked == 0 || run->asked >= run->key_count ||
        resp_covers(call, blob_slice(run->keys[run->asked].name)))
        return true;
    run->is_direct = true;
    resp_args(call);
    if (!run_begin(call, run))
        return false;
    run_on(call, run, SLICE_NONE);
    return true;
}

RESP_BUILD(resp_run)
{
    struct resp_run *run = resp_run_of(call);

    if (!resp_is_ordered(call))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED, "'", call->command->name,
                          "' needs a namespace with conflict=strong");
    if (!run && call->command->render == resp_exec && resp_queue_watches_elsewhere(call->resp))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED,
                          "a transaction that contains scripts or multi-key commands cannot WATCH "
                          "keys in another database");
    if (!run) {
        run = resp_run_new(call);
        if (!run)
            return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
        if (!resp_wait_read(call, run) || !run_begin(call, run))
            return RESP_FAULT;
        run_on(call, run, SLICE_NONE);
        resp_wait_first(call, run);
    } else if (run->asked == RUN_RESUME) {
        run_on(call, run, SLICE_NONE);
    }
    while (run_order_time(call, run) && run_recheck_forbidden(call, run)) {
        if (run->asked != RUN_LIST)
            return run_ask(call, run);
        if (run_list(call, run))
            return RESP_OP;
    }
    return RESP_FAULT;
}

/* --- hearing */

/* Takes in what an owner has said. False: somebody else has changed a key. */
static bool run_hear(struct resp_call *call, struct resp_run *run, const struct result *result)
{
    struct reader in = reader_over(result->values[0].body);
    struct run_key *key = &run->keys[run->asked];
    struct edit_answer answer = {.kind = ANSWER_NOTHING};

    while (reader_left(&in) > 0 && answer.kind != ANSWER_STOP)
        answer = edit_take_answer(&in); /* the last one is the newest command's */
    if (answer.kind == ANSWER_STOP)
        return false;
    key->revision = result->revision > 1 ? result->revision : 0;
    run->is_time_early |= run->has_time && !key->is_seen;
    key->is_seen = true;
    if (run->fetch != FETCH_NONE)
        run_fetched(call, run, answer.text);
    else if (resp_run_note(run, key, answer.text))
        run_on(call, run,
               resp_wait_ignores(call, run, answer.text) ? slice_text("$-1\r\n") : answer.text);
    else
        return false;
    return true;
}

static bool run_has_changed(struct resp_run *run, const struct result *result)
{
    struct reader in = reader_over(result->values[0].body);
    struct txn_reply told = {.is_then = false};

    if (!run->is_direct && txn_reply_open(result->values[0].body, &told) && told.is_then)
        for (uint32_t i = 0; i < run->key_count; i++) { /* who waits for news asks owners */
            struct slice revision = txn_answer_take(&told);

            run->keys[i].revision = revision.size == 8 ? bytes_load_u64(revision.data) : UINT64_MAX;
            run->keys[i].revision -= run->keys[i].revision == 1;
        }
    if (!run->is_direct)
        return told.is_then;
    if (run->key_count > 1)
        return txn_reply_open(result->values[0].body, &told) && told.is_then;
    return edit_take_answer(&in).kind != ANSWER_STOP;
}

/* Tells whether a command that waits has found nothing yet, and has time. */
static bool run_is_patient(const struct resp_call *call, const struct resp_run *run)
{
    struct slice reply = run->until > call->conn->now ? script_reply(run->stack[0]) : SLICE_NONE;

    return !call->resp->is_ended && run->key_count > 0 &&
           (slice_equal(reply, slice_text("$-1\r\n")) || slice_equal(reply, slice_text("_\r\n")) ||
            slice_equal(reply, slice_text("*-1\r\n")));
}

/* There may be something now, or somebody else was faster. */
static enum resp_verdict run_again(struct resp_call *call, struct resp_run *run)
{
    /* A script may have exceeded a limit only because its working copies were stale. */
    if (run->asked == RUN_ALL && script_is_aborted(run->stack[0]) && run->aborts++ > 0) {
        edge_put_slice(call->out, script_reply(run->stack[0])); /* too slow to run again */
        return RESP_DONE;
    }
    run->tries += run->asked != RUN_WAIT && run->asked != RUN_REST;
    run->losses += run->asked != RUN_WAIT && run->asked != RUN_REST;
    resp_args(call);
    if (run->is_watching && run->tries == WATCH_TRIES) {
        edge_put_text(call->out, resp_null_array(call->resp));
        return RESP_DONE;
    }
    if (!run->is_direct && run->tries >= DRAFT_TRIES) {
        run->is_direct = true;
        run->tries = 0;
    }
    if (run->losses == RUN_TRIES)
        return resp_fault(call, PROBLEM_OVERLOADED,
                          "other clients keep changing these keys: try again");
    if (call->conn->edge->wall_status == STATUS_INCOMPLETE ||
        (run->is_direct && run->tries > 1 && run->asked != RUN_WAIT && run->asked != RUN_REST)) {
        run->asked = RUN_REST;
        return RESP_OP;
    }
    /* Direct tries starve behind other peers' scripts, and a working copy is often missing only
     * for a moment. So the script regularly goes back to working copies. */
    if (run->asked == RUN_REST && run->tries % 4 == 3)
        run->is_direct = false;
    if (!run_begin(call, run))
        return RESP_FAULT;
    run_on(call, run, SLICE_NONE);
    return RESP_OP;
}

/* A wait has ended. Nothing is taken for a client that has gone meanwhile. */
static enum resp_verdict run_woken(struct resp_call *call, struct resp_run *run,
                                   const struct result *result)
{
    enum txn_wait_outcome outcome = resp_wait_hear(call, run, result);

    if (call->resp->is_ended && outcome != WAIT_NOT_NEEDED)
        return resp_fault(call, PROBLEM_REQUEST_TIMEOUT, "the client has disconnected");
    return outcome == WAIT_TIMED_OUT ? RESP_OP : run_again(call, run);
}

/* Returns whether a try has changed nothing and failed for a reason that may pass. It is repeated
 * twice; a blocking command is repeated after every timeout until its own time is up. */
static bool run_was_busy(const struct resp_call *call, struct resp_run *run,
                         const struct result *result)
{
    if ((result->status != STATUS_DEADLINE && result->status != STATUS_OVERLOAD) ||
        (run->asked >= run->key_count && result->outcome != OUTCOME_NOT_STORED))
        return false;
    return (result->status == STATUS_DEADLINE && run->until > call->conn->now &&
            !call->resp->is_ended) ||
           run->busy++ < 2;
}

/* Tells whether drafts cannot say: a key is too large for one, or the owners know better why not.
 */
static bool run_was_refused(const struct resp_run *run, const struct result *result)
{
    return !run->is_direct && run->asked != RUN_WAIT && run->asked != RUN_REST &&
           run->asked != RUN_LIST && result->outcome != OUTCOME_UNKNOWN &&
           result->status != STATUS_OK && result->status != STATUS_DEADLINE &&
           result->status != STATUS_OVERLOAD && result->status != STATUS_UNREACHABLE;
}

/* A chunk that was not in memory is being read, so a short pause lets the working copy serve. */
static enum resp_verdict run_otherwise(struct resp_call *call, struct resp_run *run,
                                       const struct result *result)
{
    if (result->status == STATUS_COLD && run->colds++ < COLD_TRIES) {
        run->asked = RUN_REST;
        return RESP_OP;
    }
    run->is_direct = true;
    return run_again(call, run);
}

/* Makes the fault of an op that has failed for good. */
static enum resp_verdict run_failed(struct resp_call *call, const struct resp_run *run,
                                    const struct result *result)
{
    if (result->status == STATUS_FOREIGN && run->key_count > TXN_PARTS_MAX)
        (void)resp_fault(call, PROBLEM_TOO_LARGE,
                         "a script may use at most 10,000 keys if the cluster has cells");
    else
        (void)(run->asked == RUN_COUNT ? resp_published : resp_refused)(call, result);
    return RESP_FAULT;
}

/* Takes the result of a question, a listing, a wait or the commit. `is_over` reports that the
 * commit has succeeded; otherwise the verdict is that of the command. */
static enum resp_verdict run_answered(struct resp_call *call, struct resp_run *run,
                                      const struct result *result, bool *is_over)
{
    bool is_good = result->status == STATUS_OK && result->value_count > 0;

    if (run->asked == RUN_LIST && result->status == STATUS_OK)
        return resp_listing_hear(call, run, result);
    if (run->asked == RUN_WAIT &&
        (is_good || resp_wait_is_lost(run, result) || run_was_busy(call, run, result)))
        return run_woken(call, run, result);
    if (run->asked != RUN_WAIT && run_was_busy(call, run, result))
        return run_again(call, run);
    if (run_was_refused(run, result) && result->status != STATUS_FOREIGN)
        return run_otherwise(call, run, result);
    if (!is_good)
        return run_failed(call, run, result);
    if (run->asked == RUN_ALL) {
        *is_over = run_has_changed(run, result);
        if (*is_over)
            return RESP_DONE;
        return resp_wait_requeue(call, run) ? RESP_OP : run_again(call, run);
    }
    return run->asked != RUN_REST && run_hear(call, run, result) ? RESP_OP : run_again(call, run);
}

RESP_RENDER(resp_ran)
{
    struct resp_run *run = resp_run_of(call);
    struct slice reply;

    if (result && run->asked == RUN_PAUSE) {
        run->asked = RUN_RESUME;
        return resp_run_held(call->resp) <= RUN_SMALL || edge_budget_keeps(call->conn, RUN_SMALL, 0)
                   ? RESP_OP
                   : RESP_FAULT;
    }
    if (result && run->asked == RUN_COUNT && result->status == STATUS_OK) {
        run_on(call, run, resp_run_counted(run, result));
        return RESP_OP;
    }
    if (result && run->fetch != FETCH_NONE && run->is_direct &&
        result->status == STATUS_TOO_LARGE) {
        run_fetched(call, run, SLICE_NONE);
        return RESP_OP;
    }
    if (result && run->asked == RUN_SAY) {
        resp_run_published(run, result);
    } else if (result) {
        bool is_over = false;
        enum resp_verdict verdict = run_answered(call, run, result, &is_over);

        if (!is_over)
            return verdict;
    }
    if (result && run->said_size < run->said.size) {
        run->asked = RUN_SAY;
        return RESP_OP;
    }
    if (run_is_patient(call, run)) {
        run->asked = RUN_WAIT;
        return RESP_OP;
    }
    if (run->is_too_large) /* also where the script has caught the error */
        return resp_fault(call, PROBLEM_TOO_LARGE, RUN_KEYS_ERROR);
    reply = script_reply(run->stack[0]);
    if (reply.size == 0)
        return resp_no_reply(call);
    if (run->until > 0 && slice_equal(reply, slice_text("$-1\r\n")))
        reply = slice_text("*-1\r\n"); /* whoever has waited in vain, BLMOVE too */
    if (call->slot->is_tracked && run->has_read && call->command->build == resp_eval)
        resp_track_script(call);
    resp_run_put_reply(run, reply, call->out);
    return RESP_DONE;
}
