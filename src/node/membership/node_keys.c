/* node_keys.c: the keys of the cluster: one ring of at most four, the same at all members, changed
 * as a whole (docs/internals/security.md#cluster-keys).
 *
 *   whoever is asked      every member                          its disk
 *     |---- KEYRING -------->| newer than ours? then it is ours -->|
 *     |---- KEYS? ---------->|                                     |
 *     |<--- KEYS ------------|<---------- saved -------------------|
 *
 * The change with the highest stamp stays, as in all lists here: it is told to everybody at once,
 * its digest is on every PING, and tables that differ tell it to whoever was away. A ring is used
 * from the moment it comes and acknowledged when it is on the disk. It lies in the key file, never
 * in the store: backups and data directories that are lent carry no keys. */
#include "cipher.h"
#include "node_membership_impl.h"
#include "metadata/node_metadata.h"

#define RETIRED_US INSTANT_S(5) /* a link whose key is gone ends what is under way */

static void keys_save(struct node *node)
{
    struct seal_keyring *ring = effects_alloc(node->fx, sizeof(*ring));

    if (node->state.keys->is_saving)
        return;
    *ring = node->keyring;
    node->state.keys->is_saving = true;
    effects_push(node->fx, EFFECT_KEYRING)->keyring.ring = ring;
}

/* Links made with a key that is gone carry what is under way, and nothing new. */
static void keys_retire(struct node *node)
{
    pool_each (struct node_link, link, &node->links) {
        struct node_peer *peer;

        if (link->state != LINK_READY ||
            seal_keyring_find(&node->keyring, seal_stream_key_id(link->stream)) >= 0)
            continue;
        peer = node_peer(node, link->peer);
        if (peer && peer->link == link)
            peer->link = NULL;
        link->is_retired = true;
        heap_set(&node->timers, &link->timer.in_timers, node->now + RETIRED_US);
    }
}

void node_keys_adopt(struct node *node, const struct seal_keyring *ring)
{
    ensure(ring->count > 0 && ring->count <= SEAL_KEYS_MAX);
    node->keyring = *ring;
    seal_keyring_set(node->seal, ring);
    keys_retire(node);
    if (node->place)
        node_lists_digest(node);
    node_trace(node, TRACE_KEYRING_CHANGED, ring->stamp, ring->keys[0].id, ring->count);
    keys_save(node);
}

struct message node_keys_message(struct node *node)
{
    const struct seal_keyring *ring = &node->keyring;
    size_t size = ring->count * (size_t)SEAL_KEY_SIZE;
    struct writer keys = effects_writer(node->fx, size);

    for (unsigned i = 0; i < ring->count; i++)
        write_bytes(&keys, ring->keys[i].key, SEAL_KEY_SIZE);
    return (struct message){
        .kind = MESSAGE_KEYRING,
        .keyring = {.stamp = ring->stamp, .by = ring->by, .keys = writer_done(&keys)}};
}

/* The ring a message spells; false: none that a peer makes. */
static bool keys_read(const struct node *node, const struct message_keyring *message,
                      struct seal_keyring *ring)
{
    struct reader in = reader_over(message->keys);

    *ring = (struct seal_keyring){.stamp = message->stamp, .by = message->by};
    memcpy(ring->cluster_id, node->keyring.cluster_id, CLUSTER_ID_SIZE);
    while (reader_left(&in) >= SEAL_KEY_SIZE) {
        uint8_t before = ring->count;

        if (seal_keyring_add(ring, read_slice(&in, SEAL_KEY_SIZE).data) != STATUS_OK ||
            ring->count == before)
            return false;
    }
    return ring->count > 0 && reader_left(&in) == 0 && (ring->stamp > 0 || node_is_guest(node)) &&
           ring->stamp <= CRDT_STAMP_MAX;
}

void node_keys_received(struct node *node, uint64_t peer, const struct message_keyring *message)
{
    struct seal_keyring ring;

    if (!keys_read(node, message, &ring)) {
        metric_add(&node->metrics, METRIC_DROP_MALFORMED, 1);
        return;
    }
    node_observe(node, ring.stamp);
    if (node_is_guest(node))
        node_invite_honoured(node, peer, &ring);
    else if (seal_keyring_newer(&ring, &node->keyring))
        node_keys_adopt(node, &ring);
    else
        node_keys_tell(node, peer, ring.stamp, ring.by);
    seal_keyring_wipe(&ring);
}

void node_keys_tell(struct node *node, uint64_t peer, uint64_t stamp, uint64_t by)
{
    struct seal_keyring theirs = {.stamp = stamp, .by = by};
    struct message ours;

    if (!seal_keyring_newer(&node->keyring, &theirs))
        return;
    ours = node_keys_message(node);
    (void)node_send_plain(node, peer, &ours);
}

/* Has a ring written that could not be. */
static void node_keys_tick(struct node *node)
{
    if (!node_keys_are_saved(node))
        keys_save(node);
}

bool node_keys_saved(struct node *node, const struct event *event)
{
    struct node_keys *keys = node->state.keys;

    keys->is_saving = false;
    if (event->keyring.status != STATUS_OK) {
        metric_add(&node->metrics, METRIC_INCIDENTS, 1);
        node_trace(node, TRACE_KEYRING_UNSAVED, event->keyring.stamp, event->keyring.status, 0);
        return false;
    }
    keys->saved_stamp = event->keyring.stamp;
    keys->saved_by = event->keyring.by;
    node_keys_tick(node);
    return !keys->is_saving;
}

bool node_keys_are_saved(const struct node *node)
{
    return node->state.keys->saved_stamp == node->keyring.stamp &&
           node->state.keys->saved_by == node->keyring.by;
}

void node_keys_foreign(struct node *node, uint16_t key_id, const struct address *from)
{
    node->state.keys->seen = key_id;
    node->state.keys->seen_until = node->now + INSTANT_S(60);
    node->state.keys->from = *from;
    metric_add(&node->metrics, METRIC_DROP_UNKNOWN_KEY, 1);
}

/* A connection ended in the middle of the handshake: if the other side showed a key that we lack,
 * that is why. */
static void node_keys_refused(struct node *node, const struct node_link *link)
{
    uint16_t id = link->stream ? seal_stream_key_id_seen(link->stream) : 0;

    if (link->state != LINK_SHAKING || id == 0 || seal_keyring_find(&node->keyring, id) >= 0)
        return;
    if (node_is_guest(node) && node->state.join->seeds_open <= 1) /* nobody else is left to ask */
        node_invite_refused(node, 0, STATUS_INVITE_UNKNOWN);
    node_keys_foreign(node, id, &link->address);
    node_trace(node, TRACE_WRONG_KEY, id, node->keyring.keys[0].id, 0);
}

unsigned node_key_ids(const struct node *node, uint16_t *ids)
{
    for (unsigned i = 0; i < node->keyring.count; i++)
        ids[i] = node->keyring.keys[i].id;
    return node->keyring.count;
}

void node_cipher_set(struct node *node, const struct cipher *cipher)
{
    seal_cipher_set(node->seal, cipher);
}

static bool keys_open(struct node *node)
{
    node->state.keys->saved_stamp = node->keyring.stamp;
    node->state.keys->saved_by = node->keyring.by;
    return true;
}

static void keys_show(struct node *node, struct result_cluster *status)
{
    status->key_id_seen = node->now < node->state.keys->seen_until ? node->state.keys->seen : 0;
    status->key_id_ours = node->keyring.keys[0].id;
    status->key_from = node->state.keys->from;
}

const struct node_subsystem node_keys_subsystem = {.state_size = sizeof(struct node_keys),
                                                   .open = keys_open,
                                                   .tick = node_expel_watch,
                                                   .show = keys_show,
                                                   .save = node_keys_tick,
                                                   .link_refused = node_keys_refused};
