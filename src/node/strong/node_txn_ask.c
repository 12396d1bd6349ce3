/* node_txn_ask.c: the transactions that this peer is at, and what they ask of the owners of keys.
 * Each question is an operation of its own, which goes the way of any other. */
#include <stdlib.h>

#include "redis.h"
#include "node_txn.h"

#define TXNS_OWN (TXNS_MAX - 256u) /* for clients; the others end what is stuck */
#define MET_US INSTANT_S(1)        /* so long a key is waited for before others are taken */
#define END_US INSTANT_S(5)        /* for what no client waits for */
#define KEY_US INSTANT_MS(1)       /* that a client waits longer for each key */
#define GONE_US INSTANT_MS(100)    /* a key is waited for whose maker is not alive */
#define FAR_US INSTANT_MS(500)     /* or may be of another cell */
#define SLOW_US INSTANT_S(3)       /* or is alive */
#define TXN_RTTS 12u      /* round trips of a transaction that meets another one, with a margin */
#define CONTENDERS_MAX 8u /* peers whose transactions one is expected to wait for */
#define RTT_MAX_US INSTANT_MS(250) /* anything longer is a stall, not a distance */
#define RTT_AGE_US INSTANT_S(1)    /* for which the largest round trip time is cached */
#define PENDING_US                                                                                 \
    INSTANT_S(10)              /* a Redis client waits so long for an outcome, plus the network    \
                                */
#define EXTEND_US INSTANT_S(1) /* added at a time */
#define LOCK_NOTE_US INSTANT_MS(40) /* a lock that is waited for so long is remembered */
#define LOCK_SLOT_US                                                                               \
    INSTANT_S(60)       /* then locks get other slots, so that no two collide for ever             \
                         */
#define HELPS_MAX 1024u /* at one moment; the others are met again */

struct node_txns *node_txns(struct node *node)
{
    if (!node->txns && (node->txns = calloc(1, sizeof(*node->txns))))
        list_init(&node->txns->ready);
    return node->txns;
}

static int txn_order(const void *a, const void *b)
{
    const struct txn_part *one = &((const struct txn_key *)a)->part;
    const struct txn_part *other = &((const struct txn_key *)b)->part;
    int order = slice_compare(one->ns, other->ns);

    return order != 0 ? order : slice_compare(one->key, other->key);
}

/* Takes a request apart. False: it is none, or names a key twice. */
static bool txn_read(struct node_txn *txn)
{
    struct reader in = reader_over(blob_slice(txn->request));

    for (uint32_t i = 0; i < txn->count; i++) {
        struct txn_part *part = &txn->keys[i].part;

        txn->keys[i].place = i;
        if (!txn_part_take(&in, part) || !store_name_is_sound(part->key) ||
            store_name_is_element(part->key) ||
            !node_update_is_part(part->type, part->then, part->other))
            return false;
    }
    qsort(txn->keys, txn->count, sizeof(*txn->keys), txn_order);
    for (uint32_t i = 1; i < txn->count; i++)
        if (txn_order(&txn->keys[i - 1], &txn->keys[i]) == 0)
            return false;
    return true;
}

void node_txn_free(struct node *node, struct node_txn *txn)
{
    for (uint32_t i = 0; i < txn->count; i++)
        blob_drop(&txn->keys[i].answer);
    blob_drop(&txn->request);
    node->txns->all[txn->number % TXNS_MAX] = NULL;
    node->txns->count--;
    free(txn);
}

void node_txns_close(struct node *node)
{
    if (node->txns && node->txns->scripts)
        node->txns->scripts->close(node);
    for (uint32_t i = 0; node->txns && i < TXNS_MAX; i++)
        if (node->txns->all[i])
            node_txn_free(node, node->txns->all[i]);
    free(node->txns);
    node->txns = NULL;
}

struct node_txn *node_txn_new(struct node *node, struct slice request, enum status *why)
{
    uint32_t count = txn_count(request);
    struct node_txns *txns = node_txns(node);
    struct node_txn *txn;

    *why = count == 0 ? STATUS_BAD : STATUS_OVERLOAD;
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
    list_init(&txn->scripts);
    list_init(&txn->queue);
    list_init(&txn->in_queue);
    txn->request = blob_copy(request);
    txn->count = count;
    if (txn->request && txn_read(txn))
        return txn;
    *why = txn->request ? STATUS_BAD : STATUS_OVERLOAD;
    node_txn_free(node, txn);
    return NULL;
}

bool node_txn_refill(struct node_txn *txn, struct slice request)
{
    struct blob *next = request.size > 0 ? blob_copy(request) : NULL;

    if (!next)
        return false;
    ensure(txn_count(request) == txn->count);
    blob_drop(&txn->request);
    txn->request = next;
    return txn_read(txn); /* the same keys: each gets its own place */
}

struct node_txn *node_txn_find(const struct node *node, uint64_t number)
{
    struct node_txn *txn = node->txns ? node->txns->all[number % TXNS_MAX] : NULL;

    return txn && txn->number == number ? txn : NULL;
}

/* --- times. The constants are for a LAN; these functions add what a slower network needs. */

uint64_t node_txn_latency(struct node *node)
{
    struct node_txns *txns = node->txns;

    if (node->now < txns->rtt_until)
        return TXN_RTTS * txns->rtt_us;
    txns->rtt_until = node->now + RTT_AGE_US;
    txns->rtt_us = 0;
    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);
        /* One probe that was answered after a pause raises the deviation more than the mean. */
        uint64_t steady = view->rtt_us > view->rtt_var_us ? view->rtt_us - view->rtt_var_us : 0;

        if (view->rank == RANK_ALIVE && steady > txns->rtt_us)
            txns->rtt_us = instant_min(steady, RTT_MAX_US);
    }
    return TXN_RTTS * txns->rtt_us;
}

/* The network's part of the time in which every peer commits one transaction on a key. */
static uint64_t txn_slack(struct node *node)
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

void node_txn_allow(struct node *node, struct node_task *task, uint32_t keys)
{
    if (task->op.timeout_ms == 0 && node_txns(node))
        txn_postpone(node, task, task->deadline + keys * KEY_US + txn_slack(node));
}

void node_txn_renew(struct node *node, struct node_task *task)
{
    if (task->op.timeout_ms == 0 && !task->is_cancelled)
        txn_postpone(node, task,
                     node->now + INSTANT_MS(node->config.request_timeout_ms) +
                         node_txn_find(node, task->txn)->count * KEY_US + txn_slack(node));
}

bool node_txn_extend(struct node *node, struct node_task *task, bool is_pending)
{
    bool has_stalled = node->woke != 0 && node->now < node->woke + EXTEND_US;

    if (!task->op.is_brief || task->op.timeout_ms > 0 || task->is_cancelled ||
        !(has_stalled || (is_pending && node->now < task->started + PENDING_US + txn_slack(node))))
        return false;
    task->deadline = node->now + (has_stalled ? 2 * EXTEND_US : EXTEND_US);
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    return true;
}

/* --- asking owners */

bool node_txn_ask(struct node *node, struct node_txn *txn, uint32_t place,
                  const struct txn_ask *ask)
{
    bool is_record = ask->step == TXN_COMMIT || ask->step == TXN_ABORT;
    char name[TXN_RECORD_NAME];
    struct txn_part part = is_record ? node_txn_record(&txn->name, name) : txn->keys[place].part;
    bool is_clients = txn->client && (txn->phase == PHASE_TAKE || txn->phase == PHASE_BACK);
    struct node_task *child;
    struct writer out = effects_writer(node->fx, TXN_ASK_SIZE + ask->then.size + ask->other.size);
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_TXN,
                    .kv.returns_value = true,
                    .is_brief = true,
                    .ns = part.ns,
                    .key = part.key};

    txn_ask_put(&out, ask);
    op.kv.body = writer_done(&out);
    child = node_own_task(
        node, &op, is_clients ? txn->client->deadline : node->now + END_US + txn_slack(node));
    if (!child)
        return false;
    child->txn = txn->number;
    child->txn_part = place;
    txn->open++;
    node_task_begin(node, child);
    return true;
}

struct slice node_txn_rest(struct node *node, const struct node_txn *txn)
{
    struct writer out = effects_writer(node->fx, TXN_RECORD_FIXED + txn->request->size);

    write_u8(&out, txn->is_then);
    write_u64(&out, txn->wall_ms);
    write_slice(&out, blob_slice(txn->request));
    return writer_done(&out);
}

struct slice node_txn_reply(struct node *node, const struct node_txn *txn)
{
    struct blob **answers = effects_alloc(node->fx, txn->count * sizeof(struct blob *));
    uint32_t count = txn->count;
    size_t size = 1;
    struct writer out;

    for (uint32_t i = 0; i < txn->count; i++) {
        count -= node_txn_is_once(&txn->keys[i].part); /* the last places */
        if (node_txn_is_once(&txn->keys[i].part))
            continue;
        if (!txn->keys[i].answer)
            return SLICE_NONE;
        answers[txn->keys[i].place] = txn->keys[i].answer;
        size += 4 + txn->keys[i].answer->size;
    }
    if (size > VALUE_SIZE_MAX) /* a random reply is longer than when it was tried */
        return SLICE_NONE;
    out = effects_writer(node->fx, size);
    write_u8(&out, txn->is_then);
    for (uint32_t i = 0; i < count; i++)
        txn_answer_put(&out, blob_slice(answers[i]));
    return writer_done(&out);
}

void node_txn_forget(struct node *node, const struct node_txn *txn)
{
    char name[TXN_RECORD_NAME];
    struct txn_part record = node_txn_record(&txn->name, name);
    struct op op = {.kind = OP_DELETE, .is_brief = true, .ns = record.ns, .key = record.key};
    struct node_task *task = node_own_task(node, &op, node->now + END_US + node_txn_latency(node));

    if (!task)
        return; /* its owners see to it */
    task->is_cancelled = true;
    node_task_begin(node, task);
}

bool node_txn_has_room(const struct node *node)
{
    return !node->txns || node->txns->count < TXNS_OWN;
}

static uint64_t txn_hash(const struct txn_key *key)
{
    return hash_xxh64(0, key->part.key.data, key->part.key.size);
}

/* Of two contended keys the earlier one stays the hot key. A transaction that began with the later
 * one would have to release it again, and would hold up the owner of the earlier one meanwhile. */
void node_txn_met(struct node *node, const struct node_txn *txn)
{
    uint32_t hot = node_txn_hot(node, txn);

    node->txns->hot = txn_hash(&txn->keys[hot < txn->busy ? hot : txn->busy]);
    node->txns->met = node->now;
}

uint32_t node_txn_hot(struct node *node, const struct node_txn *txn)
{
    uint32_t place = 0;

    if (node->txns->met == 0 || node->now - node->txns->met > MET_US + txn_slack(node))
        return txn->count;
    while (place < txn->count && txn_hash(&txn->keys[place]) != node->txns->hot)
        place++;
    return place;
}

bool node_txn_reads(const struct node_txn *txn)
{
    bool is_reading = true;

    for (uint32_t i = 0; i < txn->count && is_reading; i++) {
        const struct txn_part *part = &txn->keys[i].part;

        is_reading = part->type == UPDATE_EDIT && part->then.size > 0 && part->other.size == 0 &&
                     redis_steps_only_read(part->then);
    }
    return is_reading;
}

/* --- those that are stuck */

static bool txn_is_named(const struct dot *name, const struct dot *other)
{
    return name->stamp == other->stamp && name->actor == other->actor;
}

static uint64_t txn_name_hash(const struct dot *name, uint64_t salt)
{
    uint8_t stamp[8];

    bytes_store_u64(stamp, name->stamp);
    return hash_xxh64(name->actor + salt, stamp, sizeof(stamp));
}

static size_t txn_stuck_place(const struct dot *name)
{
    return txn_name_hash(name, 0) % TXNS_STUCK;
}

void node_txn_stuck(struct node *node, const struct dot *name)
{
    node->txns->stuck[txn_stuck_place(name)] = *name;
}

/* How long a waiter leaves a lock to its holder. A slow network at most doubles that time, because
 * an abandoned lock blocks its key meanwhile. A peer that has restarted is another actor. */
static uint64_t txn_patience(struct node *node, const struct dot *name)
{
    uint64_t alive_us = SLOW_US + instant_min(txn_slack(node), SLOW_US);

    if (node_txn_is_from(name, node->actor)) {
        for (uint32_t i = 0; i < TXNS_MAX; i++)
            if (node->txns->all[i] && node->txns->all[i]->name.stamp == name->stamp)
                return alive_us;
        return GONE_US;
    }
    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);

        if (node_txn_is_from(name, view->record->actor))
            return view->rank == RANK_ALIVE ? alive_us : GONE_US;
    }
    return node_cell_depth(node) > 0 ? FAR_US + node_txn_latency(node) : GONE_US;
}

/* How long requests have waited for a transaction here, counting those that have timed out. Without
 * them, clients with short timeouts could retry for ever on a lock that has been abandoned. */
static uint64_t txn_waited(struct node *node, const struct dot *name, uint64_t waited_us)
{
    uint64_t hash = txn_name_hash(name, node->now / LOCK_SLOT_US);
    struct txn_lock *lock = &node->txns->locks[hash % TXNS_LOCKS];

    if (!txn_is_named(&lock->name, name) && waited_us >= LOCK_NOTE_US)
        *lock = (struct txn_lock){*name, node->now - waited_us};
    return txn_is_named(&lock->name, name) && node->now - lock->since > waited_us
               ? node->now - lock->since
               : waited_us;
}

/* Its other keys are not waited for again, one after the other. */
bool node_txn_is_stuck(struct node *node, const struct dot *name, uint64_t waited_us)
{
    if (!node_txns(node))
        return false;
    if (txn_is_named(&node->txns->stuck[txn_stuck_place(name)], name))
        return true;
    waited_us = txn_waited(node, name, waited_us);
    return waited_us >= GONE_US && waited_us >= txn_patience(node, name);
}

/* A peer that alone owns key and record needs no time for either. If the key stays locked, its
 * Paxos round would ask for help again and again within one step. */
bool node_txn_may_help(struct node *node)
{
    struct node_txns *txns = node_txns(node);

    if (!txns)
        return false;
    txns->helps = txns->helped_at == node->now ? txns->helps + 1 : 0;
    txns->helped_at = node->now;
    return txns->helps < HELPS_MAX;
}

bool node_txn_is_ending(const struct node *node, const struct dot *name, const struct txn_part *key)
{
    for (uint32_t i = 0; node->txns && i < TXNS_MAX; i++) {
        const struct node_txn *txn = node->txns->all[i];

        if (txn && txn_is_named(&txn->name, name) &&
            (txn->phase == PHASE_DO ||
             (key && txn->phase == PHASE_ASK && slice_equal(txn->keys[0].part.key, key->key) &&
              slice_equal(txn->keys[0].part.ns, key->ns))))
            return true;
    }
    return false;
}
