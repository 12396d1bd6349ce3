/* node_watch_owner.c: this peer tells others, and its own watchers, of the rows it commits.
 *
 * A partition is told of by its owners in the base set only: who joins pulls whole partitions, and
 * that is no news. So whoever comes to own one has committed rows that were told to nobody, and
 * remembers nothing of before (node_watch_log.c). Nothing of this costs anything where nobody
 * watches. */
#include "node_watch_impl.h"

#define LEASE_US INSTANT_S(10)

/* Hashes the peers that own partitions in this cell, with everything that decides which. */
static uint64_t owner_hash_members(const struct node *node, uint64_t hash)
{
    place_each (record, node->place) {
        uint64_t words[5] = {hash, id_prefix(&record->id), record->weight,
                             hash_xxh64(1, record->host.text, record->host.size),
                             hash_xxh64(2, record->zone.text, record->zone.size)};

        if ((place_is_in_base(record->state) || record->state == PLACE_GONE) &&
            place_half(node->place, words[1]) == place_half(node->place, node->self))
            hash = hash_xxh64(record->state == PLACE_GONE, words, sizeof(words));
    }
    return hash;
}

/* Stands for who may be in the base sets of our cell, and with what weight. */
uint64_t node_watch_layout(struct node *node)
{
    struct node_watches *watches = node->state.watches;
    uint64_t placed = place_layout(node->place), members, shape;

    if (placed == watches->placed)
        return watches->layout;
    watches->placed = placed;
    shape = node_cell_depth(node) + ((place_factors(node->place) & UINT32_MAX) << 8);
    watches->layout = owner_hash_members(node, node->classes + shape);
    members = owner_hash_members(node, shape);
    /* A namespace changes its class or becomes strong only while it is empty, so no key moves
     * and no watcher misses anything. */
    if (members != watches->members) {
        watches->own_turn = ++watches->turn;
        node_watch_log_restart(node);
    }
    watches->members = members;
    return watches->layout;
}

void node_watch_rewound(struct node *node)
{
    if (node->state.watches->log.floor != CRDT_STAMP_MAX)
        node_watch_log_restart(node);
}

/* --- other peers */

/* An empty key stands for any. */
static bool owner_wants(const struct node_peer *peer, struct slice ns, struct slice key)
{
    struct reader in = reader_over(blob_slice(peer->watch.wanted));

    while (reader_left(&in) > 0) {
        struct slice space = read_slice(&in, read_u8(&in));
        struct slice prefix = read_slice(&in, read_u16(&in));

        if (!in.is_bad && slice_equal(space, ns) &&
            (key.size == 0 || slice_has_prefix(key, prefix)))
            return true;
    }
    return false;
}

bool node_watch_has_namespace(const struct node *node, struct slice ns)
{
    list_each (const struct node_peer, peer, &node->state.watches->others, watch.in_others)
        if (node->now <= peer->watch.wanted_until && owner_wants(peer, ns, SLICE_NONE))
            return true;
    return node->state.watches->count > 0 && map_get(&node->state.watches->spaces, ns);
}

/* One word to a peer; `row` NULL: only how many there were. */
static void owner_tell(struct node *node, struct node_peer *peer, const struct node_watch_row *row)
{
    struct message message = {.kind = MESSAGE_CHANGED};
    struct message_changed *changed = &message.changed;

    ensure(peer->watch.life != 0);
    if (row && (!node_row_split(blob_slice(row->row_key), &changed->ns, &changed->name) ||
                !owner_wants(peer, changed->ns, store_name_key(changed->name))))
        return;
    peer->watch.count += row != NULL;
    changed->number = peer->watch.wanted_number;
    changed->life = peer->watch.life;
    changed->count = peer->watch.count;
    changed->layout = node_watch_layout(node);
    changed->stamp = row ? row->stamp : node->clock.last;
    changed->floor = node->state.watches->log.floor;
    changed->fingerprint = row ? row->fingerprint : 0;
    changed->newest = row ? row->newest : 0;
    changed->is_before_gc = row && row->is_before_gc;
    (void)node_send_plain(node, peer->id8, &message);
}

static void owner_forget(struct node_peer *peer)
{
    list_remove(&peer->watch.in_others);
    blob_drop(&peer->watch.wanted);
}

void node_watch_asked(struct node *node, uint64_t id8, const struct message_watch *watch)
{
    struct node_peer *peer = node_peer(node, id8);
    const struct node_watch_row *row;
    uint64_t since = watch->since;

    if (!peer)
        return;
    if (peer->watch.wanted && (watch->wanted.size == 0 || node->now > peer->watch.wanted_until))
        owner_forget(peer);
    if (watch->wanted.size == 0)
        return;
    node_watch_log_open(node);
    (void)node_watch_layout(node);
    if (!peer->watch.wanted) {
        peer->watch.life = node->epoch + ++node->state.watches->lives;
        peer->watch.count = 0;
        list_init(&peer->watch.in_others);
        list_push_back(&node->state.watches->others, &peer->watch.in_others);
    }
    blob_drop(&peer->watch.wanted);
    peer->watch.wanted = blob_copy(watch->wanted);
    if (!peer->watch.wanted) {
        owner_forget(peer);
        return;
    }
    peer->watch.wanted_number = watch->number;
    peer->watch.wanted_until = node->now + LEASE_US;
    while (since && (row = node_watch_log_next(node, since))) {
        owner_tell(node, peer, row);
        since = row->stamp;
    }
    owner_tell(node, peer, NULL);
}

/* --- commits */

bool node_watch_is_asked(struct node *node)
{
    return node->state.watches->log.rows && node_watch_log_is_open(node);
}

static void owner_tell_all(struct node *node, uint32_t partition, struct node_watch_row *row)
{
    struct slice ns, name, key;

    if (!node_row_split(blob_slice(row->row_key), &ns, &name))
        return;
    key = store_name_key(name);
    if (key.size + 1 < name.size && name.data[key.size + 1] == 0)
        return; /* the record of an idempotent write */
    (void)node_watch_layout(node);
    if (!node_is_base_owner(node, partition))
        return;
    row->stamp = node_watch_log_add(node, row);
    list_each_safe (struct node_peer, peer, &node->state.watches->others, watch.in_others) {
        if (node->now > peer->watch.wanted_until)
            owner_forget(peer);
        else
            owner_tell(node, peer, row);
    }
    if (node->state.watches->count)
        node_watch_note_row(node, ns, name, row);
}

/* Tells everybody who watches of a row of ours. */
static void owner_changed(struct node *node, uint32_t partition, struct slice row_key,
                          struct node_watch_row *row)
{
    row->row_key = node_watch_is_asked(node) ? blob_copy(row_key) : NULL;
    if (row->row_key)
        owner_tell_all(node, partition, row);
    else
        node_watch_log_skip(node);
    blob_drop(&row->row_key);
}

void node_watch_stored(struct node *node, const struct node_write *write, struct slice row_key,
                       enum status status)
{
    struct node_watch_row row = {.fingerprint = bytes_load_u64(write->after.bytes),
                                 .newest = write->newest};

    if (status == STATUS_OK && !write->is_delete && !write->is_quiet)
        owner_changed(node, write->partition, row_key, &row);
}

void node_watch_expired(struct node *node, uint32_t partition, struct slice row_key,
                        bool is_before_gc)
{
    struct node_watch_row row = {.is_before_gc = is_before_gc};

    owner_changed(node, partition, row_key, &row);
}
