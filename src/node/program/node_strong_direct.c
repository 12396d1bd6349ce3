/* node_strong_direct.c: runs a program, a transaction or a barrier at the sequencer of a `together`
 * namespace (docs/internals/log.md#requests).
 *
 * If the request finishes, its changes join one entry of the log. If a key is not available, they
 * are rolled back, and the request runs again from its start. A long program pauses instead. */
#include "node_strong_direct.h"

#define RUNS_MAX 100u     /* then the request is declined */
#define FULL_TRIES_MAX 4u /* then even the reserves of the disks are used up */
#define RUNS_PER_LOCK 10u /* as which a wait for a lock counts */
#define RUNS_PER_CHUNK 2u /* the same for a poll, so that a chunk may take a second */
#define QUERY_POLL_US INSTANT_MS(200)
#define ROW_POLL_US INSTANT_MS(20) /* a load normally ends the pause earlier */
#define CHUNK_POLL_US INSTANT_MS(1)
#define CHUNK_WAIT_US INSTANT_S(2) /* then the chunk may be lost, and the request is declined */
#define STORED_SIZE_MIN (1u << 20)
#define HEAVY_SIZE (4u << 20) /* bytes of a program */
#define KEYS_MAX (1u << 20)
#define COMMIT_US                                                                                  \
    INSTANT_MS(250) /* before its deadline, a program is declined instead of paused                \
                     */

/* --- transactions */

/* Applies one branch of all parts, and appends the reply of txn.h. Returns the first error. */
static enum status direct_branch(struct direct *direct, bool is_then, bool *holds,
                                 struct buffer *reply)
{
    struct reader in = reader_over(direct->task->op.kv.body);
    enum status first = STATUS_OK;
    struct txn_part part;

    reply->size = 0;
    if (!buffer_append(reply, &(uint8_t){is_then}, 1))
        return STATUS_OVERLOAD;
    while (direct->status == STATUS_OK && txn_part_take(&in, &part)) {
        struct slice steps = is_then ? part.then : part.other;
        size_t start = reply->size + 4;
        enum status status = !buffer_append(reply, &(uint32_t){0}, 4) ? STATUS_TOO_LARGE
                             : steps.size > 0 ? node_direct_apply(direct, part.key, steps, reply)
                                              : STATUS_OK;
        struct reader answers;

        if (status != STATUS_OK && status != STATUS_NOT_MODIFIED) {
            first = first == STATUS_OK || status == STATUS_TYPE ? status : first;
            continue;
        }
        answers = reader_over(slice_of(reply->data + start, reply->size - start));
        write_u32(&(struct writer){reply->data + start - 4, .capacity = 4}, (uint32_t)answers.size);
        while (reader_left(&answers) > 0)
            *holds &= edit_take_answer(&answers).kind != ANSWER_STOP;
    }
    return direct->status == STATUS_OK ? first : direct->status;
}

/* Has the results of two-phase commit (node_strong_participant.c). */
static enum status direct_transaction(struct direct *direct, struct buffer *reply)
{
    const struct value_ops *type = direct->node->value_type;
    struct reader in = reader_over(direct->task->op.kv.body);
    bool holds = true, only_reads = true;
    struct txn_part part;
    enum status status;

    while (txn_part_take(&in, &part)) {
        if (part.type != UPDATE_EDIT || (part.then.size > 0 && !type->is_valid(part.then)) ||
            (part.other.size > 0 && !type->is_valid(part.other)))
            return STATUS_BAD;
        only_reads &= part.then.size > 0 && part.other.size == 0 && type->is_read_only(part.then);
        node_direct_expect(direct, part.key);
    }
    status = direct_branch(direct, true, &holds, reply);
    if (holds || status == STATUS_TYPE || direct->status != STATUS_OK)
        return status;
    if (only_reads && status == STATUS_OK) {
        reply->data[0] = false;
        return STATUS_OK;
    }
    node_direct_undo(direct);
    return direct_branch(direct, false, &holds, reply);
}

/* --- waiting for keys */

static void direct_unblocked(struct node *node, struct node_task *read,
                             const struct node_outcome *outcome)
{
    struct node_task *task = node_task_find(node, read->parent);

    node_task_end(node, read);
    if (task && task->step == STEP_ROUND)
        node_task_pause_for(node, task, outcome->status == STATUS_OK ? 0 : INSTANT_MS(20));
}

/* An ordinary read waits for a lock, and recovers an abandoned one. */
static void direct_await(struct direct *direct)
{
    struct node *node = direct->node;
    struct node_task *task = direct->task, *read;
    struct direct_key *key = direct->lacking ? direct->lacking : direct->blocked;
    struct op op = {.kind = OP_GET, .consistency = CONSISTENCY_QUORUM, .is_brief = true};

    if (direct->awaits_eviction) {
        node_direct_begin(node, task);
        return;
    }
    if (direct->has_failed) {
        task->retry.waits += RUNS_PER_LOCK;
        node_task_pause(node, task);
        return;
    }
    if (direct->is_asking) {
        task->retry.waits++;
        node_task_pause_for(node, task, QUERY_POLL_US); /* the answer ends the pause */
        return;
    }
    if (!key || (direct->is_missing && !key->is_loaded)) {
        task->retry.waits++;
        node_log_await_row(node, direct->log, task);
        return;
    }
    task->retry.waits =
        (uint8_t)(task->retry.waits + (key->is_loaded ? RUNS_PER_CHUNK : RUNS_PER_LOCK));
    op.ns = task->op.ns;
    op.key = key->name;
    if (key->is_loaded) {
        node_direct_select(direct, key);
        node_chunks_prefetch(node, direct->round);
    } else if ((read = node_own_task(node, &op, task->deadline))) {
        node_task_child(read, direct_unblocked, task->id, 0);
        node_task_begin(node, read);
        return;
    }
    node_task_pause(node, task);
}

/* Wakes the clients that wait for the changed keys. */
static void direct_wake(struct direct *direct)
{
    struct node *node = direct->node;
    const struct map_entry *at = NULL;
    void *value;

    while (node_strong_has_rounds(node) && (at = map_next(&direct->keys, at, NULL, &value))) {
        struct direct_key *key = value;
        struct node_task *round;

        node_direct_select(direct, key);
        if (!key->now.is_changed || !(round = node_strong_round(node, direct->step)))
            continue;
        key->now.value = key->key->now.value; /* the commit may have moved its bytes */
        node_direct_object(&key->now, &node->object_b);
        node_strong_unpark(round);
        node_queue_applied(node, round, &node->object_b, true);
        if (round->round.phase == ROUND_BLOCKED && !list_is_empty(&round->round.waiting))
            node_round_start(node, round);
    }
}

/* --- the request */

static enum status direct_ask(void *context, const struct value_query *query, struct slice *answer)
{
    struct direct *direct = context;

    if (direct->status == STATUS_OK && direct->is_void)
        direct->status = STATUS_COLD;
    if (direct->status != STATUS_OK)
        return direct->status;
    direct->status = node_query_ask_direct(direct->node, direct->task, query, answer);
    direct->has_asked = true;
    direct->is_asking = direct->status == STATUS_COLD;
    return direct->status;
}

/* Runs the request for one time slice. COLD: it has to wait. */
static enum status direct_execute(struct direct *direct)
{
    struct node *node = direct->node;
    struct value_keys keys = {.ns = direct->task->op.ns,
                              .apply = node_direct_apply,
                              .expect = node_direct_expect,
                              .mark = node_direct_mark,
                              .undo = node_direct_undo,
                              .ask = direct_ask,
                              .suspension = &direct->suspension,
                              .context = direct,
                              .is_direct = true,
                              .store = node_direct_store,
                              .stored_size_min = node->config.stored_size_min
                                                     ? node->config.stored_size_min
                                                     : STORED_SIZE_MIN};
    enum status status;

    if (direct->task->retry.waits >= RUNS_MAX || !node_clock_is_known(node))
        return STATUS_UNSUPPORTED;
    direct->call.context = node->fx;
    direct->status = STATUS_OK;
    direct->lacking = NULL;
    direct->is_storing = false;
    direct->suspension.work = direct->write_size = 0;
    direct->keys_max = direct->keys.count + TXN_SCRIPT_PARTS_MAX;
    status = direct->task->op.kv.update == UPDATE_DIRECT
                 ? direct_transaction(direct, &direct->reply)
             : node->value_type->run ? node->value_type->run(&direct->call, &keys, &direct->reply)
                                     : STATUS_UNSUPPORTED;
    return direct->is_void ? STATUS_COLD : direct->status == STATUS_OK ? status : direct->status;
}

/* Commits the changes and the reply of a request that has run with this status. Returns its
 * verdict, and sets `has_changed`. COLD: it must wait for eviction. */
static enum status direct_commit(struct direct *direct, enum status status, bool *has_changed)
{
    struct buffer *reply = &direct->reply;
    struct node *node = direct->node;
    struct node_task *task = direct->task;
    struct log_commit commit = {.writer = task->op.writer, .id = task->op.kv.once};
    bool keeps_changes = status == STATUS_OK;

    status = keeps_changes                   ? node_direct_prepare(direct, &commit)
             : status == STATUS_NOT_MODIFIED ? STATUS_OK
                                             : status;
    /* A request is rolled back only once for that, and not after it has stored chunks. */
    if (status == STATUS_OK && commit.adds_data && !task->coord.adds_data &&
        list_is_empty(&direct->holders) && node_log_awaits_eviction(node, direct->log, task)) {
        task->coord.adds_data = direct->awaits_eviction = true;
        return STATUS_COLD;
    }
    if (status == STATUS_OK && keeps_changes && task->op.kv.update == UPDATE_PROGRAM &&
        node->value_type->wants_used(task->op.kv.body))
        node_direct_put_used(direct, reply);
    commit.reply.bytes = buffer_slice(reply);
    if (status == STATUS_OK && commit.count > 0 &&
        !(*has_changed = node_log_commit(node, direct->log, &commit)))
        status = STATUS_UNSUPPORTED;
    if (status == STATUS_OK)
        node_task_answer(task, commit.reply.bytes, 1);
    if (status == STATUS_OK && keeps_changes && node_notify_classes(node, task->op.ns))
        node_direct_keep_events(direct);
    /* Even a refusal is kept if a duplicate could succeed later. */
    if (!*has_changed && node_strong_may_be_duplicated(task)) {
        commit = (struct log_commit){
            .id = commit.id,
            .reply = {.status = status,
                      .bytes = status == STATUS_OK ? commit.reply.bytes : SLICE_NONE}};
        task->coord.is_sent = node_log_commit(node, direct->log, &commit);
    }
    task->coord.is_sent |= *has_changed;
    return status;
}

/* Returns whether a run that has ended with `status` can continue later with the keys that it has.
 * The release of a lock, or a listing, would have to wait for it. */
static bool direct_wants_pause(const struct direct *direct, enum status status)
{
    if (status != STATUS_COLD || direct->is_void)
        return status == STATUS_INCOMPLETE;
    if (direct->lacking)
        return node_direct_is_long(direct);
    return direct->is_storing ||
           (node_direct_is_long(direct) && !direct->blocked && !direct->is_asking);
}

/* Pauses the request, which keeps the arena. False: it has no time or memory left. */
static bool direct_pause(struct direct *direct, bool is_waiting)
{
    struct node *node = direct->node;
    uint64_t pause_us = !is_waiting                             ? 1
                        : direct->lacking || direct->is_storing ? CHUNK_POLL_US
                                                                : ROW_POLL_US;

    direct->hold.size = effects_swap_arena(node->fx, &direct->arena) + direct->suspension.size +
                        direct->reply.capacity;
    direct->hold.input_size = direct->call.steps.size;
    if (node->now + COMMIT_US >= direct->task->deadline || direct->hold.size > PROGRAM_SIZE_MAX ||
        (direct->lacking && node->now >= direct->lacking_since + CHUNK_WAIT_US) ||
        !node_log_hold(node, direct->log, &direct->hold, pause_us)) {
        (void)effects_swap_arena(node->fx, &direct->arena);
        return false;
    }
    direct->has_paused = true;
    list_push_back(&direct->hold.task, &direct->task->in_load);
    if (direct->lacking) {
        node_direct_select(direct, direct->lacking);
        node_chunks_prefetch(node, direct->round);
    }
    if (!is_waiting && !node->value_type->wants_used(direct->call.steps))
        node_direct_trim(direct);
    /* Only now, or the messages would stay in the arena of the request. */
    node_log_keep_alive(node, direct->log);
    if (!list_is_empty(&direct->holders))
        node_chunks_send(node, list_entry(direct->holders.prev, struct node_task, in_load));
    return true;
}

/* Returns whether a request that has added nothing to the log may be answered at once. */
static bool direct_is_confirmed(const struct direct *direct)
{
    void *value;

    if (direct->has_paused || direct->has_asked || direct->task->coord.is_sent ||
        !node_log_is_confirmed(direct->node, direct->log, direct->task))
        return false;
    for (const struct map_entry *at = NULL; (at = map_next(&direct->keys, at, NULL, &value));) {
        const struct direct_key *key = value;

        if (!key->key || !node_log_key_is_committed(direct->log, key->key))
            return false;
    }
    return true;
}

/* Returns whether a request should pause before it begins, which announces a long silence. */
static bool direct_is_heavy(const struct direct *direct)
{
    return !direct->has_paused && direct->call.steps.size > HEAVY_SIZE &&
           direct->task->op.kv.update == UPDATE_PROGRAM;
}

static void direct_advance(struct direct *direct)
{
    struct node *node = direct->node;
    struct node_task *task = direct->task;
    enum status status = direct_is_heavy(direct) ? STATUS_INCOMPLETE : direct_execute(direct);
    bool has_changed = false, wants_pause = direct_wants_pause(direct, status);
    bool is_paused = wants_pause && direct_pause(direct, status == STATUS_COLD), is_confirmed;

    node_log_charge(node, direct->log, direct->suspension.work);
    if (is_paused)
        return;
    if (direct->has_paused) {
        (void)effects_swap_arena(node->fx, &direct->arena);
        effects_join_arena(node->fx, direct->arena);
    }
    status = wants_pause ? STATUS_UNSUPPORTED : status;
    if (direct->has_asked && status != STATUS_COLD)
        node_query_forget(node, task);
    /* As a kept reply, the failure to store a chunk or to list keys would answer every retry. */
    direct->has_failed =
        status == STATUS_UNREACHABLE || status == STATUS_DEADLINE || status == STATUS_LAYOUT;
    status = direct->has_failed ? STATUS_COLD : status;
    if (status != STATUS_COLD)
        status = task->coord.verdict = direct_commit(direct, status, &has_changed);
    node_chunks_end(node, &direct->holders, has_changed ? CHUNKS_UNKNOWN : CHUNKS_NOT_SENT);
    is_confirmed = status != STATUS_COLD && direct_is_confirmed(direct);
    node_direct_release(direct); /* the following may run other requests on its keys */
    if (status == STATUS_COLD)
        direct_await(direct);
    else if (!is_confirmed)
        node_log_await_commit(node, direct->log, task);
    if (has_changed)
        direct_wake(direct);
    node_direct_close(direct);
    if (is_confirmed) {
        const struct node_outcome outcome = node_log_confirmation(node);

        node_direct_logged(node, task, &outcome);
    }
}

static void direct_resume(struct node *node, struct log_hold *hold, struct node_task *task)
{
    struct direct *direct = (struct direct *)hold;
    struct effects closing = {0}; /* a node that is being deleted has no arena */

    if (task) {
        (void)effects_swap_arena(node->fx, &direct->arena);
        direct_advance(direct);
        return;
    }
    effects_join_arena(node->fx ? node->fx : &closing, direct->arena);
    node_chunks_end(node, &direct->holders, CHUNKS_NOT_SENT);
    node_direct_release(direct);
    node_direct_close(direct);
    effects_close(&closing);
}

static void direct_run(struct node *node, struct node_log *log, struct node_task *task)
{
    const struct dot *once = &task->op.kv.once;
    struct direct *direct = effects_alloc(node->fx, sizeof(*direct));
    struct node_task *step = direct->step = effects_alloc(node->fx, sizeof(*step));
    struct node_task *round = direct->round = effects_alloc(node->fx, sizeof(*round));

    direct->hold.resume = direct_resume;
    list_init(&direct->hold.task);
    list_init(&direct->holders);
    direct->node = node;
    direct->log = log;
    direct->task = task;
    direct->mark = 1;
    direct->call = node_value_call(node, node_wall_ms(node));
    direct->call.steps = task->op.kv.body;
    direct->call.seed = hash_xxh64(once->actor, &once->stamp, sizeof(once->stamp));
    direct->call.default_expiry = node_value_expiry(node, task->op.ns, direct->call.wall_ms);
    direct->call.clock = &node->script_clock;
    map_init(&direct->keys, KEYS_MAX, node->founding.hash_seed);
    buffer_init(&direct->events, VALUE_SIZE_MAX);
    buffer_init(&direct->reply, ANSWERS_SIZE_MAX);
    step->op = round->op = (struct op){
        .kind = OP_UPDATE, .kv.update = UPDATE_EDIT, .kv.once = *once, .ns = task->op.ns};
    step->kind = TASK_OP;
    step->origin = node->self;
    step->coord.wall_ms = direct->call.wall_ms;
    step->coord.next.actor = CRDT_SHOWN_ACTOR;
    round->kind = TASK_ROUND;
    direct_advance(direct);
}

void node_direct_begin(struct node *node, struct node_task *task)
{
    struct node_log *log = NULL;
    enum status status = STATUS_OVERLOAD;
    enum log_request request;
    struct log_reply reply;

    task->coord.adds_data |= task->op.kv.body.size >= STORED_SIZE_MIN; /* it may store chunks */
    if (!node_space_is_together(node, task->op.ns))
        status = task->kind == TASK_OP ? STATUS_LAYOUT : STATUS_UNSUPPORTED;
    else if (node_strong_open(node) && (log = node_log_of(node, task->op.ns)))
        status = node_log_admit(node, log, task);
    if (status != STATUS_OK && status != STATUS_COLD) {
        node_task_fail(node, task, status);
        return;
    }
    node_task_go(task, STEP_ROUND);
    if (status == STATUS_COLD)
        return;
    blob_drop(&task->object);
    task->coord.verdict = STATUS_OK;
    task->coord.dot.stamp = 1;
    if (task->op.kv.update == UPDATE_BARRIER && task->op.kv.body.size > 0) {
        node_log_names(node, log, task);
        return;
    }
    if (task->op.kv.update == UPDATE_BARRIER) {
        if (slice_equal(task->op.key, slice_text(LOG_PAUSE_KEY)))
            node_log_pause(node, log);
        task->coord.dot.stamp = node_log_keys(log);
        node_log_await_install(node, log, task,
                               task->op.kv.closes > HISTORY_ANY_TIME ? task->op.kv.closes : 0);
        return;
    }
    request = node_log_find_reply(node, log, &task->op, &reply);
    if (request == LOG_REQUEST_ANSWERED) {
        task->coord.verdict = reply.status;
        node_task_answer(task, reply.bytes, 1);
    } else if (node_strong_is_new(node, task, reply.forgotten)) {
        direct_run(node, log, task);
        return;
    }
    node_log_await_commit(node, log, task);
}

void node_direct_logged(struct node *node, struct node_task *task,
                        const struct node_outcome *outcome)
{
    if (outcome->status == STATUS_OK) {
        node_direct_send_events(node, task);
        node_strong_reply_to(node, task, outcome);
        return;
    }
    node_notify_round(node, task, KEY_EVENT_LOST);
    if (outcome->status == STATUS_COLD)
        node_direct_begin(node, task);
    else if (outcome->status == STATUS_UNREACHABLE ||
             (outcome->status == STATUS_NO_SPACE &&
              (task->op.kv.update == UPDATE_BARRIER || task->pauses >= FULL_TRIES_MAX)))
        node_task_fail(node, task, outcome->status);
    else if (outcome->status != STATUS_CONFLICT || !node_forward_yields(node, task))
        node_task_pause(node, task);
}
