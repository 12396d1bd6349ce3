/* node_evict.c: keeps a namespace within its quota by deleting keys, with sampled LRU.
 *
 * Each peer evicts in the partitions whose size it reports (node_quota_sum.c). Every sum gives the
 * peer an allowance (node_evict_share.c). Whenever the peer is above it, it repeats these steps:
 *
 *   choose the oldest of 16 keys in the index --> read its name --> a conditional quorum delete
 *
 * The delete is an ordinary request, so replication, failover and garbage collection apply. */
#include <stdlib.h>

#include "node_quota_impl.h"

#define SAMPLE_KEYS 16u
#define SAMPLE_SLOTS_MAX 8192u     /* slots that are searched for one sample */
#define SAMPLES 4u                 /* that are tried for one eviction */
#define RETRY_US INSTANT_MS(20)    /* after a sample without a suitable key, or a failure */
#define BUSY_US INSTANT_MS(500)    /* a shorter pause of eviction does not release the writers */
#define DELETE_US INSTANT_S(5)     /* the timeout of a delete */
#define LOCAL_ROWS_US INSTANT_S(2) /* until the local rows of a deleted key should be gone */

struct evictor *node_evict_new(const struct node *node, struct slice ns,
                               enum eviction_policy policy)
{
    struct evictor *evictor = calloc(1, sizeof(*evictor));
    uint64_t *pinned = calloc(place_partition_max(node->place), sizeof(*pinned));

    if (!evictor || !pinned) {
        free(evictor);
        free(pinned);
        return NULL;
    }
    evictor->policy = policy;
    evictor->pinned = pinned;
    evictor->index.capacity_max = EVICT_SLOTS_MAX;
    evictor->ns_size = (uint8_t)ns.size;
    memcpy(evictor->ns, ns.data, ns.size);
    return evictor;
}

void node_evict_delete(struct evictor *evictor)
{
    if (!evictor)
        return;
    free(evictor->index.slots);
    free(evictor->pinned);
    free(evictor);
}

void node_evict_wake(struct node *node, const struct evictor *evictor)
{
    node_wake_by(node, SUBSYSTEM_QUOTAS,
                 evictor->retry_at > node->now ? evictor->retry_at : node->now);
}

void node_evict_summed(struct node *node, struct node_quota *quota, const struct message_used *sum)
{
    struct evictor *evictor = quota->evictor;

    evictor->has_sum = true;
    evictor->summed = sum->bytes;
    evictor->summed_part = sum->part;
    evictor->pinned_total = sum->pinned;
    evictor->cut = sum->cut;
    evictor->longest_idle = sum->idle;
    evictor->summed_at = node->now;
    if (node_evict_excess(node, quota) == 0 && sum->bytes <= node_quota_share(node, quota))
        return;
    node_evict_refill(node, evictor);
    node_evict_wake(node, evictor);
}

/* --- one eviction */

/* Frees the slot of an eviction. `is_spared` moves the key to the end of the queue. */
static void evict_release(const struct node *node, struct evictor *evictor,
                          struct evict_victim *victim, bool is_spared)
{
    struct evict_entry *entry = node_evict_index_find(&evictor->index, victim->id);

    if (entry)
        entry->is_victim = false;
    if (entry && is_spared)
        entry->used = node_evict_clock(node);
    *victim = (struct evict_victim){0};
}

/* Finds the namespace of an eviction. NULL: its settings have changed, or it has timed out. */
static struct evictor *evict_owner(const struct node *node, uint64_t read_id, uint32_t at)
{
    for (uint32_t i = 0; node->state.quotas && i < node->state.quotas->count; i++) {
        struct evictor *evictor = node->state.quotas->items[i].evictor;

        if (evictor && at < EVICT_VICTIMS_MAX && evictor->victims[at].ticket == read_id)
            return evictor;
    }
    return NULL;
}

static void evict_done(struct node *node, struct node_task *task,
                       const struct node_outcome *outcome)
{
    struct evictor *evictor = evict_owner(node, task->parent, task->part);
    struct evict_victim *victim = evictor ? &evictor->victims[task->part] : NULL;
    bool is_ok = outcome->status == STATUS_OK, is_refused = outcome->outcome == OUTCOME_NOT_STORED;

    metric_add(&node->metrics, METRIC_KEYS_EVICTED, is_ok && !outcome->is_created);
    if (victim && is_ok) {
        victim->is_deleted = true;
        victim->until = node->now + LOCAL_ROWS_US;
    } else if (victim) { /* a delete that may have begun is repeated soon */
        evict_release(node, evictor, victim, is_refused);
        evictor->retry_at = node->now + RETRY_US;
    }
    node_task_end(node, task);
    if (evictor)
        node_evict_wake(node, evictor);
}

/* Deletes a key, unless it has changed since it held `object`. */
static void evict_start(struct node *node, struct evictor *evictor, uint32_t at, struct slice key,
                        const struct crdt_object *object)
{
    struct op op = {.kind = OP_DELETE,
                    .consistency = CONSISTENCY_QUORUM,
                    .sloppy = SLOPPY_NO,
                    .is_brief = true,
                    .ns = node_evict_ns(evictor),
                    .key = key,
                    .kv.evicts = crdt_object_stamp_max(object)};
    struct node_task *task;

    if (!node_space_is_strong(node, op.ns, key)) {
        op.kv.returns_value = true; /* it goes to the same sequencer as EXPIRE and PERSIST */
        op.kv.is_multi_row = crdt_object_types(object) & CRDT_ROOT_TYPES;
    }
    /* Several namespaces may evict at once, and must leave tasks for their clients. */
    task = node_tasks_active(node) < node_tasks_max(node) / 4 * 3
               ? node_own_task(node, &op, node->now + DELETE_US)
               : NULL;
    if (!task) {
        evict_release(node, evictor, &evictor->victims[at], false);
        return;
    }
    node_task_child(task, evict_done, evictor->victims[at].ticket, at);
    node_task_begin(node, task);
}

/* Reads the first row with the victim's prefix, or the first one after the rows of `passed`. */
static bool evict_read(struct node *node, struct evictor *evictor, uint32_t at, struct slice passed)
{
    struct evict_victim *victim = &evictor->victims[at];
    SCRATCH uint8_t from[STORE_KEY_SIZE_MAX], until[STORE_KEY_SIZE_MAX];
    uint64_t prefix = victim->id & EVICT_PREFIX_MASK;
    struct store_range range = {
        .family = STORE_OBJ,
        .from = store_key_obj(prefix, node_evict_ns(evictor), passed, from),
        .until = store_key_obj(prefix, node_evict_ns(evictor), SLICE_NONE, until),
        .rows_max = 1,
        .is_passing = true};
    struct node_read *read;

    until[range.until.size - 1]++;
    if (passed.size > 0)
        from[range.from.size++] = 1; /* its elements continue with 0 */
    read = node_reads_are_few(node) ? node_read_start(node, node_evict_loaded, &range) : NULL;
    if (!read)
        return false;
    read->request = at;
    victim->ticket = read->ticket;
    victim->until = node->now + 2 * DELETE_US;
    return true;
}

/* Corrects the index if the key turns out to be absent or protected. */
static void evict_skip(struct node *node, struct evictor *evictor, uint32_t at, bool is_protected)
{
    struct evict_entry *entry = node_evict_index_find(&evictor->index, evictor->victims[at].id);

    if (entry)
        node_evict_update(node, evictor, entry, is_protected ? EVICT_PINNED : EVICT_NO_ROOT,
                          is_protected ? entry->bytes : 0);
    evict_release(node, evictor, &evictor->victims[at], false);
    node_evict_wake(node, evictor);
}

void node_evict_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    uint32_t at = (uint32_t)read->request;
    struct evictor *evictor = evict_owner(node, read->ticket, at);
    const struct store_row *row = event->loaded.rows;
    struct crdt_object *object = &node->object_a;
    struct crdt_order order;
    struct slice ns, name;
    uint64_t prefix;

    node_read_end(node, read);
    if (!evictor)
        return;
    if (event->loaded.status == STATUS_END && event->loaded.count == 0) {
        evict_skip(node, evictor, at, false);
        return;
    }
    if (event->loaded.count == 0 || store_key_split(row->key, &prefix, &ns, &name) != STATUS_OK ||
        !node_row_decode(row, object)) {
        evict_release(node, evictor, &evictor->victims[at], true);
        return;
    }
    if (node_evict_id(prefix, name) != evictor->victims[at].id) {
        if (!evict_read(node, evictor, at, store_name_key(name)))
            evict_release(node, evictor, &evictor->victims[at], false);
        return;
    }
    if (crdt_order_is_closed(object))
        crdt_order_open(object, &order);
    if (node_evict_allows(node, evictor, name, object))
        evict_start(node, evictor, at, name, object);
    else
        evict_skip(node, evictor, at,
                   !store_name_is_element(name) && !crdt_object_is_dead(object, 0));
}

/* --- choosing keys */

/* Returns the least recently used of the next keys that this peer may evict, or NULL. */
static struct evict_entry *evict_sample(const struct node *node, struct evictor *evictor,
                                        bool with_victims)
{
    const struct evict_index *index = &evictor->index;
    uint32_t now = node_evict_clock(node), keys = 0;
    struct evict_entry *oldest = NULL;

    for (uint32_t i = 0; i < index->capacity && i < SAMPLE_SLOTS_MAX && keys < SAMPLE_KEYS; i++) {
        struct evict_entry *entry = &index->slots[evictor->cursor++ & (index->capacity - 1)];

        if (entry->state != EVICT_ALLOWED || (entry->is_victim && !with_victims) ||
            !node_quota_is_ours(node->state.quotas, node_evict_partition(node, entry->id)))
            continue;
        keys++;
        if (!oldest || now - entry->used > now - oldest->used)
            oldest = entry;
    }
    return oldest;
}

/* Returns a key to evict, or NULL if the keys of other peers should go first. */
static struct evict_entry *evict_choose(const struct node *node, struct node_quota *quota,
                                        uint64_t excess)
{
    for (unsigned i = 0; i < SAMPLES; i++) {
        struct evict_entry *entry = evict_sample(node, quota->evictor, false);

        if (!entry || node_evict_is_due(node, quota, entry, excess))
            return entry;
    }
    return NULL;
}

/* Reports the youngest of several choices, because other peers wait for keys of that age, and a
 * rare old key could not be found again. Keys in flight are included, as they are in the size. */
void node_evict_report(const struct node *node, struct evictor *evictor, struct message_used *part)
{
    part->pinned = node_evict_pinned(node, evictor);
    for (unsigned i = 0; i < SAMPLES; i++) {
        const struct evict_entry *entry = evict_sample(node, evictor, true);

        if (entry && (part->next == 0 || node_evict_clock(node) - entry->used < part->idle)) {
            part->idle = node_evict_clock(node) - entry->used;
            part->next = entry->bytes;
        }
    }
}

/* Frees the slots of finished evictions. Returns the bytes that the others will remove. */
static uint64_t evict_in_flight(struct node *node, struct evictor *evictor)
{
    uint64_t bytes = 0;

    array_each (struct evict_victim, victim, evictor->victims, EVICT_VICTIMS_MAX) {
        const struct evict_entry *entry =
            victim->id ? node_evict_index_find(&evictor->index, victim->id) : NULL;
        bool is_gone = !entry || !entry->is_victim; /* or it was written again since */

        if (victim->id && (node->now >= victim->until || (victim->is_deleted && is_gone)))
            evict_release(node, evictor, victim, true);
        else if (!is_gone)
            bytes += entry->bytes;
    }
    return bytes;
}

/* Starts evictions until `excess` bytes are in flight, or all slots are in use. Returns whether any
 * are in flight. */
static bool evict_some(struct node *node, struct node_quota *quota, uint64_t excess)
{
    struct evictor *evictor = quota->evictor;
    uint64_t in_flight = evict_in_flight(node, evictor);

    for (uint32_t i = 0; i < EVICT_VICTIMS_MAX && in_flight < excess; i++) {
        struct evict_entry *entry;

        if (evictor->victims[i].id)
            continue;
        entry = evict_choose(node, quota, excess - in_flight);
        evictor->victims[i].id = entry ? entry->id : 0;
        if (!entry || !evict_read(node, evictor, i, SLICE_NONE)) {
            evictor->victims[i].id = 0;
            evictor->retry_at = node->now + RETRY_US;
            break;
        }
        entry->is_victim = true;
        in_flight += entry->bytes;
    }
    return in_flight > 0;
}

void node_evict_tick(struct node *node, struct node_quota *quota)
{
    struct evictor *evictor = quota->evictor;
    uint64_t excess;

    if (evictor->use_count > 0 && node->now >= evictor->uses_due)
        node_evict_uses_send(node, quota);
    else if (evictor->use_count > 0)
        node_wake_by(node, SUBSYSTEM_QUOTAS, evictor->uses_due);
    excess = node_evict_excess(node, quota);
    if (node->now >= evictor->retry_at && evict_some(node, quota, excess))
        evictor->busy_until = node->now + BUSY_US;
    if (excess > 0)
        node_wake_by(node, SUBSYSTEM_QUOTAS, node->now + RETRY_US);
}
