/* node_rollback.c: runs rollbacks.
 *
 *   a page of the listing --> a flow for each key that may have changed, many at once --> next page
 *
 * Nothing is stored on disk. A key that has been rolled back equals its past, so a repeated run
 * leaves it alone. */
#include <stdlib.h>

#include "node_rollback_impl.h"
#include "history/node_history.h"

#define RUN_LISTING ROLLBACK_KEYS_MAX /* in a request id, in place of the index of a key */
#define FUTURE_MS 2000u               /* a client's clock may be this far ahead */
/* For so long, an op that fails for a temporary reason is repeated. */
#define PATIENCE_JOB_US INSTANT_S(60)
#define PATIENCE_REQUEST_US INSTANT_S(5)

static bool rollback_is_job(const struct op *op)
{
    return op->key.size == 0 && !op->rollback.is_dry_run;
}

static void run_free(struct rollback_run *run)
{
    if (!run)
        return;
    for (unsigned i = 0; i < ROLLBACK_KEYS_MAX; i++)
        rollback_key_delete(run->keys[i]);
    buffer_close(&run->names);
    buffer_close(&run->page);
    buffer_close(&run->after);
    blob_drop(&run->memory);
    free(run);
}

static void run_stop(struct rollback_run *run, enum status status)
{
    if (!run->tally.is_stopped)
        run->tally.status = status;
    run->tally.is_stopped = true;
}

static bool run_is_ending(const struct rollback_run *run)
{
    return run->is_cancelled || run->tally.is_stopped;
}

/* --- errors */

static bool status_is_temporary(enum status status)
{
    return status == STATUS_DEADLINE || status == STATUS_UNREACHABLE || status == STATUS_OVERLOAD ||
           status == STATUS_UNKNOWN_OUTCOME || status == STATUS_NOT_READY ||
           status == STATUS_RECOVERING || status == STATUS_LAYOUT || status == STATUS_NOT_OWNER ||
           status == STATUS_CONFLICT || status == STATUS_READ_ONLY || status == STATUS_STALE;
}

/* Returns whether other keys can succeed after a key has failed with this status. */
static bool status_concerns_key(enum status status)
{
    return status == STATUS_MISSING || status == STATUS_TOO_LARGE || status == STATUS_CORRUPT ||
           status == STATUS_TYPE || status == STATUS_BAD || status == STATUS_PRECONDITION ||
           status == STATUS_SIBLING_LIMIT || status == STATUS_UNSUPPORTED ||
           status == STATUS_HISTORY_BYTES || status == STATUS_EXPIRED;
}

/* Schedules another attempt after an error. False: the error is final. */
static bool run_retries(struct node *node, const struct rollback_run *run,
                        struct rollback_wait *wait, enum status status)
{
    instant patience = rollback_is_job(&run->op) ? PATIENCE_JOB_US : PATIENCE_REQUEST_US;

    if (wait->failing_since == 0)
        wait->failing_since = node->now;
    wait->state = WAIT_TICK;
    return status_is_temporary(status) && node->now - wait->failing_since < patience;
}

/* --- the listing */

static bool run_add_key(struct rollback_run *run, struct slice key)
{
    uint8_t size[2] = {(uint8_t)(key.size >> 8), (uint8_t)key.size};

    return buffer_append(&run->page, size, 2) && buffer_append(&run->page, key.data, key.size);
}

/* The chunks of files and the settings of a bucket are keys, but not a client's. */
static bool rollback_is_reserved(const struct node *node, struct slice ns, struct slice key)
{
    return slice_has_prefix(key, slice_text(FILE_RESERVED)) && node_space_is_strong(node, ns, key);
}

/* The elements of a collection change without its root, so each one has to be read. */
static void run_listed(struct node *node, struct rollback_run *run, const struct result *result)
{
    struct slice last = SLICE_NONE;
    bool has_memory = true;

    if (result->status != STATUS_OK) {
        if (!run_retries(node, run, &run->listing, result->status))
            run_stop(run, result->status);
        return;
    }
    node_past_note_read(node, &run->op);
    run->listing = (struct rollback_wait){0};
    run->page.size = run->page_at = 0;
    array_each (const struct result_item, item, result->list.items, result->list.item_count) {
        last = item->key;
        if (rollback_is_reserved(node, run->op.ns, item->key))
            last = slice_text(FILE_RESERVED "\xff");
        else if (item->is_apart || item->siblings > 1 || (CRDT_ROOT_TYPES >> item->value.type & 1))
            has_memory &= run_add_key(run, item->key);
        else
            run->tally.checked++;
    }
    run->is_last_page = !result->list.is_truncated;
    run->after.size = last.size > 0 ? 0 : run->after.size;
    if (!has_memory || !buffer_append(&run->after, last.data, last.size))
        run_stop(run, STATUS_MEMORY);
}

static struct op run_list_op(const struct rollback_run *run)
{
    return (struct op){.kind = OP_LIST,
                       .consistency = CONSISTENCY_QUORUM,
                       .timeout_ms = ROLLBACK_TIMEOUT_MS,
                       .ns = run->op.ns,
                       .at = run->op.at,
                       .list = {.prefix = run->op.rollback.prefix,
                                .after = buffer_slice(&run->after),
                                .cursor.stamp = 1, /* no watch will follow */
                                .is_raw = true}};
}

/* --- the keys */

static void run_end_key(struct rollback_run *run, unsigned index)
{
    struct rollback_key *key = run->keys[index];

    if (key->status != STATUS_OK && !status_concerns_key(key->status))
        run_stop(run, key->status);
    rollback_count(run, key);
    rollback_key_delete(key);
    run->keys[index] = NULL;
    run->key_count--;
}

static void run_resume_key(struct node *node, struct rollback_run *run, unsigned index,
                           const struct result *result)
{
    struct rollback_key *key = run->keys[index];

    key->wait.state = WAIT_READY;
    if (flow_resume(&key->flow, result, node->now - run->began))
        return;
    if (key->status == STATUS_OK || !run_retries(node, run, &key->wait, key->status))
        run_end_key(run, index);
}

/* Starts flows for the next keys. Their ops need tasks, which clients need too. */
static void run_fill(struct node *node, struct rollback_run *run)
{
    uint32_t most = node->config.operations_max / 16 + 1;

    for (unsigned i = 0; i < ROLLBACK_KEYS_MAX && i < most && run->page_at < run->page.size; i++) {
        struct reader in = {.data = run->page.data, .size = run->page.size, .at = run->page_at};

        if (run->keys[i])
            continue;
        run->keys[i] = rollback_key_new(node, &run->op, read_slice(&in, read_u16(&in)));
        if (!run->keys[i]) {
            run_stop(run, STATUS_MEMORY);
            return;
        }
        rollback_key_start(run->keys[i]);
        run->key_count++;
        run->page_at = in.at;
    }
}

/* --- driving */

/* The flow may change the op's slices in this step, while effects still point to them. */
static void run_send(struct node *node, const struct op *op, ticket id, node_rollback_start *start)
{
    struct blob *memory;
    struct op copy;

    if (!node_op_keep(&copy, &memory, op)) {
        (void)node_reply_status(node, op, id, STATUS_MEMORY);
        return;
    }
    effects_hold_blob(node->fx, memory);
    start(node, &copy, id);
}

static void run_end(struct node *node, unsigned slot)
{
    struct rollback_run *run = node->state.rollbacks->runs[slot];

    run->ended = node->now;
    run->state = run->is_cancelled                ? JOB_CANCELLED
                 : run->tally.status != STATUS_OK ? JOB_FAILED
                                                  : JOB_DONE;
    if (run->asker)
        rollback_reply(node, run, run->asker);
    run->asker = 0;
    buffer_clear(&run->page, 0);
    if (slot == 0)
        return;
    run_free(run);
    node->state.rollbacks->runs[slot] = NULL;
}

/* Returns whether a run keeps reading the past. A single key does so for its elements and chunks.
 */
static bool run_needs_hold(const struct rollback_run *run)
{
    const struct rollback_key *key = run->keys[0];

    return rollback_is_job(&run->op) ||
           (!run->op.rollback.is_dry_run && key &&
            (key->past.is_collection || key->present.is_collection || key->chunks.size > 0));
}

/* Sends the ops that are ready, or ends the run. It ends only when no op is in flight, so a request
 * id needs only the indexes of the run and of the key. */
static void run_advance(struct node *node, unsigned slot, node_rollback_start *start)
{
    struct rollback_run *run = node->state.rollbacks->runs[slot];
    ticket id = TICKET_OF(OWN_ROLLBACK) | slot << 8;
    bool has_more;

    if (run_needs_hold(run))
        node_policy_hold(node, run->op.ns);
    if (!run_is_ending(run))
        run_fill(node, run);
    for (unsigned i = 0; i < ROLLBACK_KEYS_MAX; i++) {
        struct rollback_key *key = run->keys[i];

        if (key && key->wait.state == WAIT_TICK && run_is_ending(run)) {
            run_end_key(run, i);
        } else if (key && key->wait.state == WAIT_READY) {
            key->wait.state = WAIT_RESULT;
            key->flow.op.writer = run->op.writer;
            run_send(node, &key->flow.op, id | i, start);
        }
    }
    has_more = !run_is_ending(run) && (run->page_at < run->page.size || !run->is_last_page);
    if (has_more && run->page_at == run->page.size && run->listing.state == WAIT_READY) {
        struct op op = run_list_op(run);

        run->listing.state = WAIT_RESULT;
        run_send(node, &op, id | RUN_LISTING, start);
    }
    if (!has_more && run->key_count == 0 && run->listing.state != WAIT_RESULT)
        run_end(node, slot);
}

bool node_rollback_drive(struct node *node, node_rollback_start *start)
{
    struct node_rollbacks *all = node->state.rollbacks;
    const struct node_own_reply *reply = node->own_replies[OWN_ROLLBACK];

    node->own_replies[OWN_ROLLBACK] = NULL;
    if (!all || (!reply && !all->has_work))
        return false;
    all->has_work = false;
    for (; reply; reply = reply->next) {
        struct rollback_run *run = all->runs[reply->id >> 8 & 0xFF];
        unsigned index = reply->id & 0xFF;

        if (index == RUN_LISTING)
            run_listed(node, run, reply->result);
        else
            run_resume_key(node, run, index, reply->result);
    }
    for (unsigned slot = 0; slot < ROLLBACK_RUNS_MAX; slot++)
        if (all->runs[slot] && all->runs[slot]->state == JOB_RUNNING)
            run_advance(node, slot, start);
    return true;
}

/* Called each second: repeats what has failed for a temporary reason. */
static void node_rollback_tick(struct node *node)
{
    for (unsigned slot = 0; node->state.rollbacks && slot < ROLLBACK_RUNS_MAX; slot++) {
        struct rollback_run *run = node->state.rollbacks->runs[slot];

        if (!run || run->state != JOB_RUNNING || run_is_ending(run))
            continue;
        node->state.rollbacks->has_work = true;
        if (run->listing.state == WAIT_TICK)
            run->listing.state = WAIT_READY;
        for (unsigned i = 0; i < ROLLBACK_KEYS_MAX; i++)
            if (run->keys[i] && run->keys[i]->wait.state == WAIT_TICK) {
                run->keys[i]->wait.state = WAIT_READY;
                rollback_key_start(run->keys[i]);
            }
    }
}

/* --- requests */

static enum status rollback_check(struct node *node, const struct op *op)
{
    if (rollback_is_reserved(node, op->ns, op->key) || (op->at == 0 && op->key.size == 0))
        return STATUS_BAD;
    if (node_history_since(node, op->ns) == UINT64_MAX ||
        (op->at != 0 && op->at < node_history_since(node, op->ns)))
        return STATUS_NO_HISTORY;
    if (node_clock_check(node, op) != STATUS_OK)
        return STATUS_UNREACHABLE;
    return op_time_ms(op->at) > node->wall_ms + FUTURE_MS ? STATUS_FUTURE : STATUS_OK;
}

/* Finds the place for a run. CONFLICT: a job is running. */
static enum status rollback_find_slot(struct node *node, const struct op *op, unsigned *slot)
{
    struct rollback_run **runs;

    if (!node->state.rollbacks &&
        !(node->state.rollbacks = calloc(1, sizeof(*node->state.rollbacks))))
        return STATUS_MEMORY;
    runs = node->state.rollbacks->runs;
    *slot = 0;
    if (rollback_is_job(op))
        return runs[0] && runs[0]->state == JOB_RUNNING ? STATUS_CONFLICT : STATUS_OK;
    while (++*slot < ROLLBACK_RUNS_MAX)
        if (!runs[*slot])
            return STATUS_OK;
    return STATUS_OVERLOAD;
}

static struct rollback_run *run_new(struct node *node, const struct op *op)
{
    struct rollback_run *run = calloc(1, sizeof(*run));

    if (!run)
        return NULL;
    run->state = JOB_RUNNING;
    run->began = node->now;
    run->tally.to_ms = op_time_ms(op->at ? op->at : op->rollback.version.stamp);
    run->names.max = run->page.max = run->after.max = SIZE_MAX;
    run->is_last_page = op->key.size > 0;
    if (node_op_keep(&run->op, &run->memory, op) &&
        (op->key.size == 0 || run_add_key(run, op->key)))
        return run;
    run_free(run);
    return NULL;
}

/* A client that repeats its request gets the job that it has started. */
static bool run_is_same(const struct rollback_run *run, const struct op *op)
{
    return !op->awaits_job && !run_is_ending(run) && run->op.at == op->at &&
           slice_equal(run->op.ns, op->ns) &&
           slice_equal(run->op.rollback.prefix, op->rollback.prefix);
}

void node_rollback_ask(struct node *node, const struct op *op, ticket asker)
{
    struct node_outcome refusal = {.status = rollback_check(node, op)};
    struct rollback_run *run = NULL;
    unsigned slot = 0;

    if (refusal.status == STATUS_OK)
        refusal.status = rollback_find_slot(node, op, &slot);
    if (refusal.status == STATUS_CONFLICT && run_is_same(node->state.rollbacks->runs[0], op)) {
        rollback_reply(node, node->state.rollbacks->runs[0], asker);
        return;
    }
    if (refusal.status == STATUS_OK && !(run = run_new(node, op)))
        refusal.status = STATUS_MEMORY;
    if (!run) {
        (void)node_reply_client(node, op, asker, &refusal);
        return;
    }
    run_free(node->state.rollbacks->runs[slot]);
    node->state.rollbacks->runs[slot] = run;
    node->state.rollbacks->has_work = true;
    if (op->awaits_job || slot != 0)
        run->asker = asker;
    else
        rollback_reply(node, run, asker);
}

/* A waiting client has disconnected. A dry run stops, and any other rollback continues. */
static void node_rollback_abandon(struct node *node, ticket asker)
{
    for (unsigned slot = 0; node->state.rollbacks && slot < ROLLBACK_RUNS_MAX; slot++) {
        struct rollback_run *run = node->state.rollbacks->runs[slot];

        if (!run || run->asker != asker)
            continue;
        run->asker = 0;
        run->is_cancelled |= run->op.rollback.is_dry_run;
        node->state.rollbacks->has_work = true;
    }
}

void node_rollback_cancel(struct node *node)
{
    struct rollback_run *job = node->state.rollbacks ? node->state.rollbacks->runs[0] : NULL;

    if (!job || job->state != JOB_RUNNING)
        return;
    job->is_cancelled = node->state.rollbacks->has_work = true;
}

static void node_rollbacks_close(struct node *node)
{
    for (unsigned slot = 0; node->state.rollbacks && slot < ROLLBACK_RUNS_MAX; slot++)
        run_free(node->state.rollbacks->runs[slot]);
    free(node->state.rollbacks);
    node->state.rollbacks = NULL;
}

const struct node_subsystem node_rollbacks_subsystem = {.close = node_rollbacks_close,
                                                        .tick = node_rollback_tick,
                                                        .ticks_always = true,
                                                        .cancel = node_rollback_abandon};
