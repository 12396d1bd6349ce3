/* node_program.c: runs a program at its entry peer, with optimistic concurrency
 * (docs/internals/scripts.md#at-the-entry-peer). It is a client of its own node.
 *
 *   run --needs keys, chunks or a query--> request them --> continue
 *    |
 *    '--finished--> commit if no key has changed --conflict--> keep the locks, and run again
 *
 * The second run sees the locked values, so it commits unless it needs further keys. A busy key
 * therefore starves no program. Nothing is kept from one program to the next. */
#include <stdlib.h>

#include "node_program_impl.h"

#define PROGRAMS_SIZE_MAX                                                                          \
    (512u << 20) /* bytes of all programs; beyond it only small ones continue */
#define SMALL_SIZE (256u << 10)
/* A program that holds locks waits so long for a request, which may itself wait for a lock. */
#define HOLD_US INSTANT_MS(50)
#define HOLD_DOUBLINGS_MAX 4u
#define REWINDS_MAX 2u /* a script that names keys after the time reads new ones in every run */
#define ATTEMPTS_MAX 100u
#define RETRIES_MAX 1u  /* of requests that have timed out without any effect */
#define COMMIT_MS 2000u /* within which a commit has its locks, or fails */

struct node_program *node_program_new(struct node *node, const struct op *op)
{
    struct node_programs *all = node->state.programs;
    struct node_program *program;
    uint32_t tries = 0;

    if (!all && (all = node->state.programs = calloc(1, sizeof *all))) {
        list_init(&all->all);
        list_init(&all->ready);
        list_init(&all->paused);
    }
    while (all && tries < PROGRAMS_MAX && all->slots[++all->next_slot % PROGRAMS_MAX])
        tries++;
    if (!all || tries == PROGRAMS_MAX || !(program = calloc(1, sizeof *program)))
        return NULL;
    if (!node_op_keep(&program->op, &program->memory, op)) {
        free(program);
        return NULL;
    }
    program->slot = all->next_slot % PROGRAMS_MAX;
    all->slots[program->slot] = program;
    list_push_back(&all->all, &program->in_all);
    list_init(&program->in_queue);
    list_init(&program->wanted);
    list_init(&program->touched);
    buffer_init(&program->wanted_chunks, SIZE_MAX / 2);
    buffer_init(&program->reply, EDGE_REPLY_MAX);
    map_init(&program->copies, TXN_SCRIPT_PARTS_MAX, node->founding.hash_seed);
    map_init(&program->answers, TXN_SCRIPT_PARTS_MAX, node->founding.hash_seed);
    return program;
}

void node_program_free(struct node *node, struct node_program *program)
{
    node->state.programs->slots[program->slot] = NULL;
    node->state.programs->size -= program->counted;
    node->value_type->abandon(&program->suspension);
    node_copies_free(program);
    node_queries_clear(program);
    list_remove(&program->in_all);
    list_remove(&program->in_queue);
    buffer_close(&program->wanted_chunks);
    buffer_close(&program->reply);
    blob_drop(&program->query);
    blob_drop(&program->memory);
    free(program);
}

void node_program_wake(struct node *node, struct node_program *program)
{
    list_remove(&program->in_queue);
    list_push_back(&node->state.programs->ready, &program->in_queue);
}

struct op node_program_op(const struct node_program *program, enum op_kind kind)
{
    return (struct op){.kind = kind,
                       .is_brief = true,
                       .ns = program->op.ns,
                       .writer = program->op.writer,
                       .client = program->op.client,
                       .trace = program->op.trace};
}

/* --- replies. A program ends when its last request has. */

static struct result *program_reply(struct node *node, struct node_program *program,
                                    enum status status)
{
    struct node_outcome outcome = {
        .status = status, .outcome = status == STATUS_OK ? OUTCOME_NONE : OUTCOME_NOT_STORED};
    ticket asker = program->asker;

    program->asker = 0;
    return node_reply_client(node, &(struct op){.kind = OP_PROGRAM}, asker, &outcome);
}

static void program_succeed(struct node *node, struct node_program *program)
{
    struct result *result = program_reply(node, program, STATUS_OK);
    struct result_value *value = effects_alloc(node->fx, sizeof *value);

    value->body = effects_copy(node->fx, buffer_slice(&program->reply));
    result->values = value;
    result->value_count = 1;
}

/* Passes on why a request has failed. Only a commit can have stored anything. */
static void program_fail(struct node *node, struct node_program *program,
                         const struct result *cause, bool is_commit)
{
    struct result *result = program_reply(node, program, STATUS_CORRUPT);

    if (cause->status == STATUS_OK || cause->status == STATUS_MISSING)
        return;
    *result = *cause;
    result->kind = OP_PROGRAM;
    result->values = NULL;
    result->value_count = 0;
    if (!is_commit || program->discards || result->outcome == OUTCOME_NONE)
        result->outcome = OUTCOME_NOT_STORED;
}

/* --- requests */

static void program_send(struct node *node, struct node_program *program,
                         const struct program_request *request, struct op op,
                         node_program_start *start)
{
    uint32_t index = 0;

    while (program->requests[index].kind != REQUEST_FREE)
        index++;
    program->requests[index] = *request;
    program->in_flight++;
    op.ns = effects_copy(node->fx, op.ns);
    start(node, &op, TICKET_OF(OWN_PROGRAM) | (ticket)program->slot << 8 | index);
}

/* Sends what the program waits for, as far as tasks are free. Returns whether it waits. */
static bool program_fetch(struct node *node, struct node_program *program,
                          node_program_start *start)
{
    struct buffer *chunks = &program->wanted_chunks;

    if (program->query && !program->is_query_sent && program->in_flight < PROGRAM_REQUESTS_MAX) {
        program->is_query_sent = true;
        program_send(node, program, &(struct program_request){.kind = REQUEST_QUERY},
                     node_query_request(node, program), start);
    }
    while (!program->is_finished && (chunks->size > 0 || !list_is_empty(&program->wanted)) &&
           program->in_flight <
               (node_tasks_active(node) < node_tasks_max(node) / 2 ? PROGRAM_REQUESTS_MAX : 1)) {
        struct program_request request = {.kind = REQUEST_LOAD};

        if (chunks->size > 0)
            memcpy(&request, chunks->data + (chunks->size -= sizeof request), sizeof request);
        else
            request.copy =
                list_entry(list_pop_front(&program->wanted), struct working_copy, in_queue);
        program_send(node, program, &request, node_copy_request(node, &request), start);
    }
    return program->in_flight > 0;
}

/* --- the commit */

static void program_release(struct node *node, struct node_program *program)
{
    uint64_t txn = program->txn;

    program->txn = program->release_at = 0;
    if (txn != 0)
        node_txn_release(node, txn);
}

/* Discards a run. The copies keep what has been loaded. */
static void program_rewind(struct node *node, struct node_program *program)
{
    node->value_type->abandon(&program->suspension);
    node_copies_rewind(program);
    program->reply.size = 0;
    program->clock.last_us = 0;
    program->has_read = program->is_time_early = program->is_finished = program->discards = false;
}

static bool program_writes(const struct node_program *program)
{
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(&program->copies, at, NULL, &value));)
        if (((struct working_copy *)value)->now.writes > 0)
            return !program->discards;
    return false;
}

/* Encodes a part for each copy in use. Returns false if they do not fit. */
static bool program_encode(struct node *node, struct node_program *program, struct buffer *parts,
                           uint32_t *count)
{
    buffer_auto steps = {.max = VALUE_SIZE_MAX};
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(&program->copies, at, NULL, &value));) {
        struct working_copy *copy = value;

        steps.size = 0;
        if (!copy->is_used)
            continue;
        if (!node_copy_commit_steps(node, copy, &steps) ||
            !txn_part_append(parts, &(struct txn_part){copy->ns, copy->key, UPDATE_EDIT,
                                                       buffer_slice(&steps), SLICE_NONE}))
            return false;
        ++*count;
    }
    return true;
}

/* Appends the revisions of each key of the commit to the reply, if the client wants them. */
static void program_put_revisions(struct node *node, struct node_program *program,
                                  const struct result *commit)
{
    struct txn_reply txn = {0};
    void *value;

    if (!node->value_type->wants_used(program->op.program.text))
        return;
    if (commit && !program->is_edit)
        (void)txn_reply_open(commit->values[0].body, &txn);
    for (const struct map_entry *at = NULL; (at = map_next(&program->copies, at, NULL, &value));) {
        const struct working_copy *copy = value;
        struct value_used used = {blob_slice(copy->name), copy->revision, copy->revision};
        struct reader answer = reader_over(copy->is_used ? txn_answer_take(&txn) : SLICE_NONE);

        if (commit && copy->now.writes > 0 && !program->discards)
            used.after = program->is_edit ? commit->revision : read_u64(&answer);
        if (copy->is_used && used.after >= used.before &&
            node_copy_expiry(node, copy, true) > program->wall_ms)
            node->value_type->put_used(&program->reply, &used);
    }
}

/* Expiry changes no revision. A run may have seen a key expired that was renewed after it was
 * loaded, and then needs a validation. It may also have seen a part, such as a hash field, that
 * others find expired before the commit. That cannot be validated, so it runs again with the lock.
 */
static bool program_meets_expiry(struct node *node, struct node_program *program, bool writes)
{
    bool is_met = false;
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(&program->copies, at, NULL, &value));) {
        struct working_copy *copy = value;
        uint64_t part = copy->is_used ? node_copy_expiry(node, copy, true) : UINT64_MAX;

        if (writes && part <= node_wall_ms(node) + COMMIT_MS &&
            !(copy->is_locked && program->txn != 0))
            copy->is_outdated = program->locks = true;
        is_met |= copy->is_used &&
                  instant_min(part, node_copy_expiry(node, copy, false)) <= program->wall_ms;
    }
    return is_met;
}

/* The read of a single key needs no validation, and its write needs no transaction. */
static void program_commit(struct node *node, struct node_program *program,
                           node_program_start *start)
{
    struct op op = node_program_op(program, OP_UPDATE);
    buffer_auto parts = {.max = VALUE_SIZE_MAX};
    bool writes = program_writes(program),
         meets_expiry = program_meets_expiry(node, program, writes);
    uint32_t count = 0;
    struct txn_part part;
    struct reader in;

    if (!program_encode(node, program, &parts, &count)) {
        if (program->sends_values)
            (void)program_reply(node, program, STATUS_TOO_LARGE);
        program->sends_values = true;
        return;
    }
    if (count == 0 || (count == 1 && !writes && !program->locks && !meets_expiry)) {
        program_put_revisions(node, program, NULL);
        program_succeed(node, program);
        return;
    }
    program->discards = !writes;
    program->is_edit = count == 1 && !program->locks;
    program->locks |= writes && !program->is_edit;
    op.kv = (struct op_kv){.update = UPDATE_TXN,
                           .body = effects_copy(node->fx, buffer_slice(&parts)),
                           .returns_value = true,
                           .is_multi_row = true,
                           .txn = {.holds_locks = program->locks, .resumes = program->txn}};
    in = reader_over(op.kv.body);
    if (program->is_edit && txn_part_take(&in, &part)) {
        op.ns = part.ns;
        op.key = part.key;
        op.kv = (struct op_kv){.update = UPDATE_EDIT, .body = part.then, .returns_value = true};
    }
    program_send(node, program, &(struct program_request){.kind = REQUEST_COMMIT}, op, start);
}

static bool program_has_committed(const struct node_program *program, struct slice reply)
{
    struct reader in = reader_over(reply);
    struct txn_reply txn;

    if (!program->is_edit)
        return txn_reply_open(reply, &txn) && txn.is_then;
    while (reader_left(&in) > 0)
        if (edit_take_answer(&in).kind == ANSWER_STOP)
            return false;
    return true;
}

/* Takes the locked value of a key. A new listing would wait for the locks of the program itself, so
 * the earlier ones are kept unless the key may have been created or deleted. */
static void program_refresh(struct node *node, struct node_program *program,
                            struct working_copy *copy)
{
    uint64_t revision = copy->revision;
    bool existed = node_copy_exists(node, copy);

    node_copy_refresh(node, copy, node_txn_vote(node, program->txn, copy->ns, copy->key));
    if (existed ? !node_copy_exists(node, copy) : copy->revision != revision)
        node_queries_clear(program);
}

/* After a conflict without locks, the same commit is sent again to take them. */
static void program_committed(struct node *node, struct node_program *program,
                              const struct result *result)
{
    bool defers = false;
    void *value;

    /* A lock fails at once if its key was just collected, because the owner can then no longer
     * detect a duplicate request. Returning here sends the commit again. */
    if (result->status == STATUS_DEADLINE && result->outcome == OUTCOME_NOT_STORED &&
        result->took_ms < COMMIT_MS / 2 && program->retries++ < RETRIES_MAX)
        return;
    if (result->status != STATUS_OK || result->value_count == 0) {
        program_fail(node, program, result, true);
    } else if (program_has_committed(program, result->values[0].body)) {
        program_put_revisions(node, program, result);
        program_succeed(node, program);
    } else if (++program->conflicts > ATTEMPTS_MAX) {
        (void)program_reply(node, program, STATUS_BUSY);
    } else if (program->locks) {
        for (const struct map_entry *at = NULL;
             (at = map_next(&program->copies, at, NULL, &value));) {
            struct working_copy *copy = value;

            if (copy->is_used)
                program_refresh(node, program, copy);
            defers |= copy->state == COPY_DEFERRED;
        }
        if (defers) /* an earlier client needs the lock */
            program_release(node, program);
        program_rewind(node, program);
    }
    program->locks = true;
}

static void program_hear(struct node *node, const struct node_own_reply *reply)
{
    struct node_program *program = node->state.programs->slots[(reply->id >> 8) % PROGRAMS_MAX];
    struct program_request request = program->requests[reply->id & 0xFF];

    program->requests[reply->id & 0xFF].kind = REQUEST_FREE;
    program->in_flight--;
    node_program_wake(node, program);
    if (request.kind == REQUEST_COMMIT) {
        if (program->txn != reply->result->lock)
            program_release(node, program);
        program->txn = reply->result->lock;
    }
    if (request.kind == REQUEST_QUERY)
        node_query_answered(node, program, reply->result);
    if (program->asker == 0)
        return;
    if (request.kind == REQUEST_COMMIT)
        program_committed(node, program, reply->result);
    else if (request.kind == REQUEST_LOAD && reply->result->status == STATUS_DEADLINE &&
             request.copy->retries++ < RETRIES_MAX) /* it may have waited for a series of locks */
        list_push_back(&program->wanted, &request.copy->in_queue);
    else if (request.kind == REQUEST_QUERY ? reply->result->status != STATUS_OK
                                           : !node_copy_loaded(node, &request, reply->result))
        program_fail(node, program, reply->result, false);
}

/* --- running */

/* Returns whether a program may keep its memory, and otherwise ends it. */
static bool program_fits(struct node *node, struct node_program *program)
{
    struct node_programs *all = node->state.programs;
    size_t size = program->size + program->suspension.size + program->reply.capacity;

    all->size += size - program->counted;
    program->counted = size;
    if (size <= SMALL_SIZE || (size <= PROGRAM_SIZE_MAX && all->size <= PROGRAMS_SIZE_MAX))
        return true;
    (void)program_reply(node, program,
                        size > PROGRAM_SIZE_MAX ? STATUS_TOO_LARGE : STATUS_OVERLOAD);
    return false;
}

/* Runs the interpreter until it stops. Returns false if the time slice is over. */
static bool program_run(struct node *node, struct node_program *program)
{
    struct value_keys keys = node_copies_source(node, program);
    struct value_call call;
    enum status status;

    if (program->stepped != node->now)
        program->suspension.work = 0;
    program->stepped = node->now;
    if (!program->has_read && !program->is_paused)
        program->wall_ms = node_wall_ms(node);
    program->clock.wall_us = date_clock_next(&node->script_clock);
    program->suspension.is_void = false;
    call = node_value_call(node, program->wall_ms);
    call.steps = program->op.program.text;
    call.seed = program->seed;
    call.clock = &program->clock;
    status = node->value_type->run(&call, &keys, &program->reply);
    if (program->clock.last_us > node->script_clock.last_us)
        node->script_clock.last_us = program->clock.last_us;
    program->is_paused = status == STATUS_INCOMPLETE;
    program->is_finished = status == STATUS_OK || status == STATUS_NOT_MODIFIED;
    program->discards = status == STATUS_NOT_MODIFIED;
    if (status == STATUS_MISSING)
        program_succeed(node, program);
    else if (!program->is_finished && status != STATUS_COLD && status != STATUS_INCOMPLETE)
        (void)program_reply(node, program, status);
    /* A value that was loaded later may contain a later time than the script has seen. */
    else if (program->is_finished && program->is_time_early && program->rewinds++ < REWINDS_MAX)
        program_rewind(node, program);
    return !program->is_paused;
}

/* Takes a program as far as it can go in this step. */
static void program_advance(struct node *node, struct node_program *program,
                            node_program_start *start)
{
    uint64_t doublings = instant_min(program->conflicts, HOLD_DOUBLINGS_MAX);

    while (program->asker != 0 && program_fits(node, program) &&
           !program_fetch(node, program, start)) {
        program->release_at = 0;
        if (program->is_finished) {
            program_commit(node, program, start);
        } else if (!program_run(node, program)) {
            list_push_back(&node->state.programs->paused, &program->in_queue);
            node_wake_by(node, SUBSYSTEM_PROGRAMS, node->now + 1);
            return;
        }
    }
    if (program->task) {
        (void)program_fetch(node, program, start);
    } else if (program->asker == 0) {
        program_release(node, program);
        if (program->in_flight == 0)
            node_program_free(node, program);
    } else if (program->txn != 0 && program->release_at == 0) {
        program->release_at = node->now + ((HOLD_US + node_txn_slack(node)) << doublings) / 2;
        node_wake_by(node, SUBSYSTEM_PROGRAMS, program->release_at);
    }
}

bool node_program_drive(struct node *node, node_program_start *start)
{
    struct node_programs *all = node->state.programs;
    const struct node_own_reply *reply = node->own_replies[OWN_PROGRAM];
    struct list ready;

    node->own_replies[OWN_PROGRAM] = NULL;
    if (!all || (!reply && list_is_empty(&all->ready)))
        return false;
    for (; reply; reply = reply->next)
        program_hear(node, reply);
    list_take_all(&ready, &all->ready);
    list_drain (struct node_program, program, &ready, in_queue)
        program_advance(node, program, start);
    return true;
}

void node_program_ask(struct node *node, const struct op *op, ticket asker)
{
    enum status refusal =
        node_clock_check(node, op) != STATUS_OK ? STATUS_UNREACHABLE : STATUS_OVERLOAD;
    struct node_program *program = refusal == STATUS_OVERLOAD ? node_program_new(node, op) : NULL;

    if (!program) {
        node_reply_client(node, op, asker,
                          &(struct node_outcome){.status = refusal, .outcome = OUTCOME_NOT_STORED})
            ->lacks_time = refusal == STATUS_UNREACHABLE;
        return;
    }
    program->asker = asker;
    program->seed = node_random(node);
    node_program_wake(node, program);
}

static void programs_timer(struct node *node)
{
    struct node_programs *all = node->state.programs;
    struct list *next = list_pop_front(&all->paused);

    if (next) {
        list_entry(next, struct node_program, in_queue)->stepped = 0;
        list_push_back(&all->ready, next);
    }
    if (!list_is_empty(&all->paused))
        node_wake_by(node, SUBSYSTEM_PROGRAMS, node->now + 1);
    list_each (struct node_program, program, &all->all, in_all) {
        if (program->release_at != 0 && program->release_at <= node->now)
            program_release(node, program);
        else if (program->release_at != 0)
            node_wake_by(node, SUBSYSTEM_PROGRAMS, program->release_at);
    }
}

/* Frees the answers of tasks that have timed out at the sequencer. */
static void programs_tick(struct node *node)
{
    if (!node->state.programs)
        return;
    list_each (struct node_program, program, &node->state.programs->all, in_all)
        if (program->task && !node_query_task(program)) {
            program->task = NULL;
            node_program_wake(node, program);
        }
}

static void programs_cancel(struct node *node, ticket asker)
{
    if (!node->state.programs)
        return;
    list_each (struct node_program, program, &node->state.programs->all, in_all)
        if (program->asker == asker) {
            program->asker = 0;
            node_program_wake(node, program);
        }
}

static void programs_close(struct node *node)
{
    if (node->state.programs)
        list_each_safe (struct node_program, program, &node->state.programs->all, in_all)
            node_program_free(node, program);
    free(node->state.programs);
    node->state.programs = NULL;
}

const struct node_subsystem node_programs_subsystem = {.close = programs_close,
                                                       .timer = programs_timer,
                                                       .tick = programs_tick,
                                                       .ticks_always = true,
                                                       .cancel = programs_cancel};
