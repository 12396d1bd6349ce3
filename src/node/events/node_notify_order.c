/* node_notify_order.c: detects keyspace events of a strong key that arrive out of order. Each
 * proposer sends the events of its own versions, so those of two proposers can overtake each other.
 * That is harmless if they are the same events. Otherwise the subscribers must be disconnected.
 *
 * An expiry needs more care, because the clients of a cache find it at the same time and replace it
 * at once. Its proposer may be overtaken, or never learn that it was chosen. So the write that
 * replaces it reports it too, and the first of the two reports is delivered. That write cannot know
 * whether the expiry was reported long ago, so its report counts only if the proposer has recently
 * announced the same revision. */
#include <stdlib.h>

#include "node_channel_impl.h"

#define RECENT_EXPIRIES 8u /* per key */

struct recent_key {
    instant used;
    uint64_t newest;                    /* the highest revision whose events were delivered */
    uint64_t events;                    /* the hash of those events */
    uint64_t different;                 /* the highest revision that had other events */
    uint64_t expiries[RECENT_EXPIRIES]; /* the highest revisions that were reported as expiries */
    uint64_t expired_ms; /* of an eventual key: the expiry that was reported last; 0: none */
    uint8_t reports[RECENT_EXPIRIES]; /* of each: a bit for each enum notify_expiry */
};

/* Finds or adds the record of a key. NULL: there is no memory. */
static struct recent_key *order_key(struct node *node, const struct message_notify *notify)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct map *recent = &node->state.channels->recent;
    struct slice name = store_key_obj(0, notify->ns, notify->key, buffer);
    struct hash16 hash = hash_xxh128(node->founding.hash_seed, name.data, name.size);
    struct slice digest = slice_of(hash.bytes, sizeof(hash.bytes));
    struct recent_key *key = map_remove(recent, digest); /* the map is kept in the order of use */

    if (!key)
        key = calloc(1, sizeof(*key));
    if (!key || map_put(recent, digest, key) != STATUS_OK) {
        free(key);
        return NULL;
    }
    key->used = node->now;
    return key;
}

/* Returns the reports of an expiry so far. NULL: it is too old to know them. */
static uint8_t *order_reports(struct recent_key *key, uint64_t revision)
{
    unsigned lowest = 0;

    for (unsigned i = 0; i < RECENT_EXPIRIES; i++) {
        if (key->expiries[i] == revision)
            return &key->reports[i];
        lowest = key->expiries[i] < key->expiries[lowest] ? i : lowest;
    }
    if (revision < key->expiries[lowest])
        return NULL;
    key->expiries[lowest] = revision;
    key->reports[lowest] = 0;
    return &key->reports[lowest];
}

static bool order_is_certain(unsigned reports)
{
    return reports & 1u << EXPIRY_CHOSEN ||
           reports == (1u << EXPIRY_PROPOSED | 1u << EXPIRY_REPLACED);
}

static bool order_is_kept(struct recent_key *key, const struct message_notify *notify)
{
    uint64_t events = hash_xxh64(0, notify->events.data, notify->events.size);

    if (notify->revision < key->newest)
        return events == key->events && notify->revision > key->different;
    if (events != key->events)
        key->different = key->newest;
    key->newest = notify->revision;
    key->events = events;
    return true;
}

struct slice node_notify_order(struct node *node, const struct message_notify *notify)
{
    static const uint8_t lost = KEY_EVENT_LOST;
    struct recent_key *key = order_key(node, notify);

    if (key && notify->events.size == 1 && notify->events.data[0] == KEY_EVENT_EXPIRED) {
        uint8_t *reports = order_reports(key, notify->revision);
        bool is_delivered = reports && order_is_certain(*reports);

        if (!reports)
            return slice_of(&lost, 1);
        *reports |= (uint8_t)(1u << notify->expiry);
        if (is_delivered || !order_is_certain(*reports))
            return SLICE_NONE;
    }
    return key && order_is_kept(key, notify) ? notify->events : slice_of(&lost, 1);
}

bool node_notify_is_new_expiry(struct node *node, struct slice ns, const struct result *change)
{
    struct recent_key *key =
        order_key(node, &(struct message_notify){.ns = ns, .key = change->watch.key});
    uint64_t expires_ms = change->value_count > 0 ? change->values[0].expires_ms : 0;
    bool is_expiry = change->watch.event == WATCH_DELETE && change->watch.reason == REASON_EXPIRED;

    if (!key)
        return is_expiry;
    /* A row that was collected before the watch read it no longer has an expiry time. */
    if (is_expiry && key->expired_ms != 0 && (expires_ms == 0 || expires_ms == key->expired_ms))
        return false;
    key->expired_ms = !is_expiry ? 0 : expires_ms != 0 ? expires_ms : UINT64_MAX;
    return is_expiry;
}

void node_notify_forget_order(struct node *node, instant before)
{
    struct map *recent = &node->state.channels->recent;
    struct slice digest;
    void *key;

    while (map_next(recent, NULL, &digest, &key) && ((struct recent_key *)key)->used < before)
        free(map_remove(recent, digest));
}
