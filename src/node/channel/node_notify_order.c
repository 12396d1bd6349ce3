/* node_notify_order.c: detects keyspace events of a strong key that arrive out of order. Each
 * proposer sends the events of its own versions, so those of two proposers can overtake each other.
 * That is harmless if they are the same events. Otherwise the subscribers must be disconnected. */
#include <stdlib.h>

#include "hash.h"
#include "node_channel_impl.h"

struct recent_key {
    instant used;
    uint64_t newest;    /* the highest revision whose events were delivered */
    uint64_t events;    /* the hash of those events */
    uint64_t different; /* the highest revision that had other events */
};

bool node_notify_is_in_order(struct node *node, const struct message_notify *notify)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct map *recent = &node->channels->recent;
    struct slice name = store_key_obj(0, notify->ns, notify->key, buffer);
    struct hash16 hash = hash_xxh128(node->founding.hash_seed, name.data, name.size);
    struct slice digest = slice_of(hash.bytes, sizeof(hash.bytes));
    uint64_t events = hash_xxh64(0, notify->events.data, notify->events.size);
    struct recent_key *key = map_remove(recent, digest); /* the map is kept in the order of use */

    if (!key)
        key = calloc(1, sizeof(*key));
    if (!key || map_put(recent, digest, key) != STATUS_OK) {
        free(key);
        return false;
    }
    key->used = node->now;
    if (notify->revision < key->newest)
        return events == key->events && notify->revision > key->different;
    if (events != key->events)
        key->different = key->newest;
    key->newest = notify->revision;
    key->events = events;
    return true;
}

void node_notify_forget_order(struct node *node, instant before)
{
    struct map *recent = &node->channels->recent;
    struct slice digest;
    void *key;

    while (map_next(recent, NULL, &digest, &key) && ((struct recent_key *)key)->used < before)
        free(map_remove(recent, digest));
}
