/* node_txn_state.c: the transactions that this peer coordinates: their memory, their timeouts,
 * their records and their replies. */
#include <stdlib.h>

#include "node_txn_impl.h"

#define TXNS_FOR_CLIENTS (TXNS_MAX - 256u) /* the rest is for recovery */
#define HOT_KEY_US INSTANT_S(1)            /* a contended key is locked first for this long */
#define KEY_US INSTANT_MS(1)               /* added to a client's timeout for each key */
#define TXN_RTTS 12u      /* round trips of a transaction that meets another one, with a margin */
#define CONTENDERS_MAX 8u /* peers whose transactions one is expected to wait for */
#define RTT_MAX_US INSTANT_MS(250) /* anything longer is a stall, not a distance */
#define RTT_AGE_US INSTANT_S(1)    /* for which the largest round trip time is cached */
#define PENDING_US INSTANT_S(10)   /* that a Redis client waits for an outcome */
#define EXTEND_US INSTANT_S(1)     /* added at a time */

struct node_txns *node_txns(struct node *node)
{
    if (!node->state.txns && (node->state.txns = calloc(1, sizeof(*node->state.txns))))
        list_init(&node->state.txns->ready);
    return node->state.txns;
}

static int txn_key_compare(const void *a, const void *b)
{
    const struct txn_part *one = &((const struct txn_key *)a)->part;
    const struct txn_part *other = &((const struct txn_key *)b)->part;
    int order = slice_compare(one->ns, other->ns);

    return order != 0 ? order : slice_compare(one->key, other->key);
}

/* Splits the request into sorted keys. Returns false if it is malformed or names a key twice. */
static bool txn_parse(const struct node *node, struct node_txn *txn)
{
    struct reader in = reader_over(blob_slice(txn->request));

    for (uint32_t i = 0; i < txn->count; i++) {
        struct txn_part *part = &txn->keys[i].part;

        txn->keys[i].position = i;
        if (!txn_part_take(&in, part) || !store_name_is_sound(part->key) ||
            store_name_is_element(part->key) ||
            !node_update_is_part(node, part->type, part->then, part->other))
            return false;
    }
    qsort(txn->keys, txn->count, sizeof(*txn->keys), txn_key_compare);
    for (uint32_t i = 1; i < txn->count; i++)
        if (txn_key_compare(&txn->keys[i - 1], &txn->keys[i]) == 0)
            return false;
    return true;
}

void node_txn_free(struct node *node, struct node_txn *txn)
{
    for (uint32_t i = 0; i < txn->count; i++)
        blob_drop(&txn->keys[i].answer);
    blob_drop(&txn->request);
    node->state.txns->all[txn->number % TXNS_MAX] = NULL;
    node->state.txns->count--;
    free(txn);
}

struct node_txn *node_txn_new(struct node *node, struct slice request, enum status *error)
{
    uint32_t count = txn_count(request);
    struct node_txns *txns = node_txns(node);
    struct node_txn *txn;

    *error = count == 0 ? STATUS_BAD : STATUS_OVERLOAD;
    if (count == 0 || !txns || txns->count == TXNS_MAX)
        return NULL;
    txn = calloc(1, sizeof(*txn) + count * sizeof(*txn->keys));
    if (!txn)
        return NULL;
    do
        txn->number = ++txns->serial;
    while (txns->all[txn->number % TXNS_MAX]);
    txns->all[txn->number % TXNS_MAX] = txn;
    txns->count++;
    list_init(&txn->queue);
    list_init(&txn->in_queue);
    txn->request = blob_copy(request);
    txn->count = count;
    if (txn->request && txn_parse(node, txn))
        return txn;
    *error = txn->request ? STATUS_BAD : STATUS_OVERLOAD;
    node_txn_free(node, txn);
    return NULL;
}

bool node_txn_inherit(struct node *node, struct node_txn *txn, struct node_txn *held)
{
    uint64_t number = txn->number;

    for (uint32_t i = 0; i < held->count; i++)
        if (!node_txn_key(txn, &held->keys[i].part))
            return false;
    if (node_txn_is_large(&held->name) != (txn->count > TXN_PARTS_MAX))
        return false;
    for (uint32_t i = 0; i < held->count; i++)
        node_txn_key(txn, &held->keys[i].part)->is_requested = true;
    txn->name = held->name;
    txn->wall_ms = node_wall_ms(node); /* a key may have expired while it was locked */
    txn->time = held->time;
    txn->admitted = held->admitted;
    list_move_all(&txn->queue, &held->queue);
    txn->number = held->number;
    held->number = number;
    node->state.txns->all[txn->number % TXNS_MAX] = txn;
    node_txn_free(node, held);
    return true;
}

struct txn_key *node_txn_key(struct node_txn *txn, const struct txn_part *part)
{
    uint32_t low = 0, high = txn->count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;
        int order = txn_key_compare(&txn->keys[middle], &(struct txn_key){.part = *part});

        if (order == 0)
            return &txn->keys[middle];
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return NULL;
}

struct node_txn *node_txn_find(const struct node *node, uint64_t number)
{
    struct node_txn *txn = node->state.txns ? node->state.txns->all[number % TXNS_MAX] : NULL;

    return txn && txn->number == number ? txn : NULL;
}

/* --- times. The constants are for a LAN; these functions add what a slower network needs. */

uint64_t node_txn_latency(struct node *node)
{
    struct node_txns *txns = node_txns(node);

    if (!txns)
        return 0;
    if (node->now < txns->rtt_until)
        return TXN_RTTS * txns->rtt_us;
    txns->rtt_until = node->now + RTT_AGE_US;
    txns->rtt_us = 0;
    swim_each (view, node->swim) {
        /* One probe that was answered after a pause raises the deviation more than the mean. */
        uint64_t steady = view->rtt_us > view->rtt_var_us ? view->rtt_us - view->rtt_var_us : 0;

        if (view->rank == RANK_ALIVE && steady > txns->rtt_us)
            txns->rtt_us = instant_min(steady, RTT_MAX_US);
    }
    return TXN_RTTS * txns->rtt_us;
}

uint64_t node_txn_slack(struct node *node)
{
    uint32_t peers = swim_count(node->swim);

    return node_txn_latency(node) * (peers < CONTENDERS_MAX ? peers : CONTENDERS_MAX);
}

/* Moves a client's deadline, but never back, and not beyond the limit for any request. */
static void txn_postpone(struct node *node, struct node_task *task, instant deadline)
{
    deadline = instant_min(deadline, task->started + INSTANT_MS(REQUEST_TIMEOUT_MAX_MS));
    if (deadline <= task->deadline)
        return;
    heap_set(&node->timers, &task->timer.in_timers,
             task->timer.in_timers.when + (deadline - task->deadline));
    task->deadline = deadline;
}

void node_txn_add_time(struct node *node, struct node_task *task, uint32_t keys)
{
    if (task->op.timeout_ms == 0 && node_txns(node))
        txn_postpone(node, task,
                     task->deadline + keys * KEY_US + node_transfer_us(task->op.kv.body.size) +
                         node_txn_slack(node));
}

void node_txn_renew(struct node *node, struct node_task *task)
{
    if (task->op.timeout_ms == 0 && !task->is_cancelled)
        txn_postpone(node, task,
                     node->now + INSTANT_MS(node->config.request_timeout_ms) +
                         node_txn_find(node, task->txn)->count * KEY_US + node_txn_slack(node));
}

bool node_txn_extend(struct node *node, struct node_task *task, bool is_pending)
{
    bool has_stalled = node->woke != 0 && node->now < node->woke + EXTEND_US;

    if (!task->op.is_brief || task->op.timeout_ms > 0 || task->is_cancelled || !node_txns(node) ||
        !(has_stalled ||
          (is_pending && node->now < task->started + PENDING_US + node_txn_slack(node))))
        return false;
    task->deadline = node->now + (has_stalled ? 2 * EXTEND_US : EXTEND_US);
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    return true;
}

/* --- records and replies */

struct slice node_txn_record_value(struct node *node, const struct node_txn *txn)
{
    struct writer out = effects_writer(node->fx, TXN_RECORD_FIXED + txn->request->size);

    txn_branch_put(&out, txn->is_then, txn->time);
    write_u64(&out, txn->wall_ms);
    write_slice(&out, blob_slice(txn->request));
    return writer_done(&out);
}

/* A program knows the answers of its steps, so it succeeds once it is committed, even if some keys
 * have not responded. It gets the new revisions instead. */
static struct slice txn_reply_revisions(struct node *node, const struct node_txn *txn)
{
    uint8_t (*revisions)[8] = effects_alloc(node->fx, txn->count * sizeof *revisions);
    struct writer out = effects_writer(node->fx, 1 + txn->count * (4 + sizeof *revisions));

    for (uint32_t i = 0; i < txn->count; i++)
        bytes_store_u64(revisions[txn->keys[i].position], txn->keys[i].observed);
    write_u8(&out, txn->is_then);
    for (uint32_t i = 0; i < txn->count; i++)
        txn_answer_put(&out, slice_of(revisions[i], sizeof *revisions));
    return writer_done(&out);
}

struct slice node_txn_reply(struct node *node, const struct node_txn *txn)
{
    struct blob **answers = effects_alloc(node->fx, txn->count * sizeof(struct blob *));
    uint32_t count = txn->count;
    size_t size = 1;
    struct writer out;

    if (txn->holds_locks && txn->phase == PHASE_APPLY)
        return txn_reply_revisions(node, txn);
    for (uint32_t i = 0; i < txn->count; i++) {
        count -= node_txn_is_idempotency(&txn->keys[i].part); /* these parts come last */
        if (node_txn_is_idempotency(&txn->keys[i].part))
            continue;
        if (!txn->keys[i].answer)
            return SLICE_NONE;
        answers[txn->keys[i].position] = txn->keys[i].answer;
        size += 4 + txn->keys[i].answer->size;
    }
    if (size > ANSWERS_SIZE_MAX) /* a random reply is longer than when it was tried */
        return SLICE_NONE;
    out = effects_writer(node->fx, size);
    write_u8(&out, txn->is_then);
    for (uint32_t i = 0; i < count; i++)
        txn_answer_put(&out, blob_slice(answers[i]));
    return writer_done(&out);
}

void node_txn_delete_record(struct node *node, const struct node_txn *txn)
{
    char name[TXN_RECORD_NAME];
    struct txn_part record = node_txn_record(&txn->name, name);
    struct op op = {.kind = OP_DELETE, .is_brief = true, .ns = record.ns, .key = record.key};
    uint64_t timeout =
        BACKGROUND_US + node_txn_latency(node) + 4 * node_transfer_us(txn->request->size);
    struct node_task *task = node_own_task(node, &op, node->now + timeout);

    if (!task)
        return; /* the record's owners will start recovery */
    task->is_cancelled = true;
    node_task_begin(node, task);
}

bool node_txn_has_capacity(const struct node *node)
{
    return !node->state.txns || node->state.txns->count < TXNS_FOR_CLIENTS;
}

bool node_txn_is_recoverable(const struct node *node, uint32_t keys)
{
    return keys <= TXN_PARTS_MAX || node_cell_depth(node) == 0;
}

static uint64_t txn_hash(const struct txn_key *key)
{
    return hash_xxh64(0, key->part.key.data, key->part.key.size);
}

/* Of two contended keys the earlier one stays the hot key. A transaction that began with the later
 * one would have to release it again, and would hold up the owner of the earlier one meanwhile. */
void node_txn_note_contention(struct node *node, const struct node_txn *txn)
{
    uint32_t hot = node_txn_hot(node, txn);

    node->state.txns->hot = txn_hash(&txn->keys[hot < txn->busy ? hot : txn->busy]);
    node->state.txns->contended_at = node->now;
}

uint32_t node_txn_hot(struct node *node, const struct node_txn *txn)
{
    uint32_t position = 0;

    if (node->state.txns->contended_at == 0 ||
        node->now - node->state.txns->contended_at > HOT_KEY_US + node_txn_slack(node))
        return txn->count;
    while (position < txn->count && txn_hash(&txn->keys[position]) != node->state.txns->hot)
        position++;
    return position;
}

bool node_txn_is_read_only(const struct node *node, const struct node_txn *txn)
{
    bool is_reading = true;

    for (uint32_t i = 0; i < txn->count && is_reading; i++) {
        const struct txn_part *part = &txn->keys[i].part;

        is_reading = part->type == UPDATE_EDIT && part->then.size > 0 && part->other.size == 0 &&
                     node->value_type->is_read_only(part->then);
    }
    return is_reading;
}
