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

struct node_txns *node_txns(struct node *node)
{
    if (!node->txns)
        node->txns = calloc(1, sizeof(*node->txns));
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
                    .type = TYPE_TXN,
                    .shows = true,
                    .is_brief = true,
                    .ns = part.ns,
                    .key = part.key};

    txn_ask_put(&out, ask);
    op.body = writer_done(&out);
    child = node_own_task(node, &op, is_clients ? txn->client->deadline : node->now + END_US);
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

void node_txn_forget(struct node *node, const struct node_txn *txn)
{
    char name[TXN_RECORD_NAME];
    struct txn_part record = node_txn_record(&txn->name, name);
    struct op op = {.kind = OP_DELETE, .is_brief = true, .ns = record.ns, .key = record.key};
    struct node_task *task = node_own_task(node, &op, node->now + END_US);

    if (!task)
        return; /* its owners see to it */
    task->is_cancelled = true;
    node_task_begin(node, task);
}

bool node_txn_has_room(const struct node *node)
{
    return !node->txns || node->txns->count < TXNS_OWN;
}

void node_txn_allow(struct node *node, struct node_task *task, uint32_t keys)
{
    if (task->op.timeout_ms > 0)
        return;
    task->deadline += keys * KEY_US;
    heap_set(&node->timers, &task->timer.in_timers, task->timer.in_timers.when + keys * KEY_US);
}

static uint64_t txn_hash(const struct txn_key *key)
{
    return hash_xxh64(0, key->part.key.data, key->part.key.size);
}

void node_txn_met(struct node *node, const struct txn_key *key)
{
    node->txns->hot = txn_hash(key);
    node->txns->met = node->now;
}

uint32_t node_txn_hot(const struct node *node, const struct node_txn *txn)
{
    uint32_t place = 0;

    if (node->txns->met == 0 || node->now - node->txns->met > MET_US)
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

        is_reading = part->type == TYPE_EDIT && part->then.size > 0 && part->other.size == 0 &&
                     redis_steps_only_read(part->then);
    }
    return is_reading;
}

/* --- those that are stuck */

static bool txn_is_named(const struct dot *name, const struct dot *other)
{
    return name->stamp == other->stamp && name->actor == other->actor;
}

static size_t txn_stuck_place(const struct dot *name)
{
    uint8_t stamp[8];

    bytes_store_u64(stamp, name->stamp);
    return hash_xxh64(name->actor, stamp, sizeof(stamp)) % TXNS_STUCK;
}

void node_txn_stuck(struct node *node, const struct dot *name)
{
    node->txns->stuck[txn_stuck_place(name)] = *name;
}

/* How long a key is waited for. A peer that has started anew is another actor. */
static uint64_t txn_patience(const struct node *node, const struct dot *name)
{
    if (node_txn_is_from(name, node->actor)) {
        for (uint32_t i = 0; node->txns && i < TXNS_MAX; i++)
            if (node->txns->all[i] && node->txns->all[i]->name.stamp == name->stamp)
                return SLOW_US;
        return GONE_US;
    }
    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);

        if (node_txn_is_from(name, view->record->actor))
            return view->rank == RANK_ALIVE ? SLOW_US : GONE_US;
    }
    return node_cell_depth(node) > 0 ? FAR_US : GONE_US;
}

/* Its other keys are not waited for again, one after the other. */
bool node_txn_is_stuck(const struct node *node, const struct dot *name, uint64_t waited_us)
{
    return (node->txns && txn_is_named(&node->txns->stuck[txn_stuck_place(name)], name)) ||
           (waited_us >= GONE_US && waited_us >= txn_patience(node, name));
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
