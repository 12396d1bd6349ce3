/* catalog_cell.c: the boundary of this peer's cell, and the read-only copies of other cells'
 * instances and peers (catalog.h). They are transferred as rows:
 *
 *   peer       0 u8 | id8 u64 | flags u8 | size u8 | name | family u8 | ip 16 | port u16
 *   instance   1 u8 | home u64 | size u8 | id | stamp u64 | marked u64 | flags u8 | size u8 |
 * reason | size u16 | record | reported u64 | size u16 | states | load u16
 *
 * `states` is encoded as in a HEALTH message. It holds the results that the exporting cell has
 * computed, because the receiver does not know which peers check the instance. A copy is exported
 * as the row from which it was imported, so its hash is the same at all peers. */
#include "catalog_private.h"

#include <stdlib.h>

#include "hash.h"

enum row_kind { ROW_PEER, ROW_INSTANCE };
#define PEER_ALIVE 1u
#define PEER_REMOVED 2u
#define PEER_SCALER 4u
#define PEER_FAILED 8u
#define PEER_ROW_MAX (32u + NAME_SIZE_MAX)
#define INSTANCE_ROW_MAX                                                                           \
    (64u + SERVICE_ID_MAX + SERVICE_REASON_MAX + SERVICE_RECORD_MAX + SERVICE_STATES_MAX)

static bool span_has(struct catalog_span span, uint64_t id8)
{
    return id8_prefix(span.id8, id8) >= span.bits;
}

/* --- the boundary */

struct catalog_span catalog_cell(const struct catalog *catalog)
{
    return catalog->cell;
}

bool catalog_is_shared(const struct catalog *catalog, uint64_t home)
{
    const struct catalog_instance *node = catalog_find(catalog, home, slice_text(CATALOG_NODE_ID));

    /* A tombstone counts too, so that the removal of an external node reaches all cells. */
    return home == ROUTE_HOME || (node && node->service.address.size > 0);
}

bool catalog_is_local(const struct catalog *catalog, uint64_t home)
{
    return span_has(catalog->cell, home) || catalog_is_shared(catalog, home);
}

uint64_t catalog_shared_digest(struct catalog *catalog)
{
    if (catalog->shared_of == catalog->digest)
        return catalog->shared_digest;
    catalog->shared_of = catalog->digest;
    catalog->shared_digest = 0;
    for (uint32_t i = 0; i < catalog->all.count; i++)
        if (catalog_is_shared(catalog, catalog->all.at[i]->shown.home))
            catalog->shared_digest += catalog_print(&catalog->all.at[i]->shown);
    return catalog->shared_digest;
}

void catalog_set_cell(struct catalog *catalog, struct catalog_span cell, catalog_drop *drop,
                      void *context)
{
    catalog->cell = cell;
    for (uint32_t i = 0; i < catalog->peer_count; i++)
        catalog->peers[i].is_remote |= !span_has(cell, catalog->peers[i].id8);
    for (uint32_t i = catalog->all.count; i-- > 0;) {
        struct catalog_entry *entry = catalog->all.at[i];

        if (catalog_is_local(catalog, entry->shown.home)) {
            catalog_touch(catalog, entry); /* other peers may check it now */
            continue;
        }
        drop(context, &entry->shown);
        if (entry->shown.flags & SERVICE_GONE)
            catalog_entry_remove(catalog, entry);
        else
            catalog_entry_demote(catalog, entry);
    }
}

/* --- rows */

static void row_put_text(struct writer *out, struct slice text)
{
    write_u8(out, (uint8_t)text.size);
    write_slice(out, text);
}

static void peer_write(const struct catalog_peer *peer, struct writer *out)
{
    uint8_t ip[16] = {0};

    memcpy(ip, peer->address.ip, peer->address.family == 6 ? 16 : 4);
    write_u8(out, ROW_PEER);
    write_u64(out, peer->id8);
    write_u8(out,
             (uint8_t)((peer->is_alive ? PEER_ALIVE : 0) | (peer->is_removed ? PEER_REMOVED : 0) |
                       (peer->is_scaler ? PEER_SCALER : 0) | (peer->is_failed ? PEER_FAILED : 0)));
    row_put_text(out, slice_of(peer->name.text, peer->name.size));
    write_u8(out, peer->address.family);
    write_bytes(out, ip, sizeof(ip));
    write_u16(out, peer->address.port);
}

static uint64_t peer_hash(const struct catalog_peer *peer)
{
    struct writer out = writer_local(PEER_ROW_MAX);

    peer_write(peer, &out);
    return hash_xxh64(0, out.data, out.size);
}

static void states_write(const struct catalog *catalog, const struct catalog_instance *instance,
                         struct writer *out)
{
    struct reader checks = reader_over(instance->service.checks);
    struct service_check check;
    struct slice output;

    while (service_check_next(&checks, &check)) {
        row_put_text(out, check.id);
        write_u8(out, (uint8_t)catalog_check_health(catalog, instance, &check, &output));
        output.size = output.size < SERVICE_OUTPUT_MAX ? output.size : SERVICE_OUTPUT_MAX;
        write_u16(out, (uint16_t)output.size);
        write_slice(out, output);
    }
}

/* Writes the row of an instance, except for its load. */
static void instance_write(const struct catalog *catalog, const struct catalog_instance *instance,
                           struct writer *out)
{
    SCRATCH_WRITER(states, SERVICE_STATES_MAX);

    states_write(catalog, instance, &states);
    write_u8(out, ROW_INSTANCE);
    write_u64(out, instance->home);
    row_put_text(out, instance->id);
    write_u64(out, instance->stamp);
    write_u64(out, instance->marked);
    write_u8(out, instance->flags);
    row_put_text(out, instance->reason);
    write_u16(out, (uint16_t)instance->record.size);
    write_slice(out, instance->record);
    write_u64(out, catalog_reported(catalog, instance));
    write_u16(out, (uint16_t)states.size);
    write_bytes(out, states.data, states.size);
}

/* Returns the hash of that part of the row. */
static uint64_t entry_row_hash(const struct catalog *catalog, struct catalog_entry *entry)
{
    if (entry->hashed_at != entry->shown.changed) {
        SCRATCH_WRITER(out, INSTANCE_ROW_MAX);

        instance_write(catalog, &entry->shown, &out);
        entry->row_hash = hash_xxh64(0, out.data, out.size);
        entry->hashed_at = entry->shown.changed;
    }
    return entry->row_hash;
}

static uint64_t entry_hash(const struct catalog *catalog, struct catalog_entry *entry)
{
    uint8_t load[2] = {(uint8_t)(entry->shown.load >> 8), (uint8_t)entry->shown.load};

    return hash_xxh64(entry_row_hash(catalog, entry), load, sizeof(load));
}

/* Iterates over the peers, instances and node records of some ranges of a span. */
struct row_walk {
    struct catalog *catalog;
    struct catalog_span span;
    uint64_t ranges;
    uint32_t next;
    /* the current row: a peer or an entry */
    const struct catalog_peer *peer;
    struct catalog_entry *entry;
    uint64_t hash;
    unsigned range;
};

static bool walk_next(struct row_walk *walk)
{
    const struct catalog *catalog = walk->catalog;
    uint32_t peers = catalog->peer_count, instances = peers + catalog->live.count;

    while (walk->next < instances + catalog->nodes.count) {
        uint32_t at = walk->next++;
        uint64_t home;

        walk->peer = at < peers ? &catalog->peers[at] : NULL;
        walk->entry = at < peers       ? NULL
                      : at < instances ? catalog->live.at[at - peers]
                                       : catalog->nodes.at[at - instances];
        home = at < peers ? walk->peer->id8 : walk->entry->shown.home;
        walk->range = home % CATALOG_RANGES;
        if (!span_has(walk->span, home) || !(walk->ranges >> walk->range & 1) ||
            (walk->entry && !walk->entry->shown.is_remote && catalog_is_shared(catalog, home)))
            continue;
        walk->hash = at < peers ? peer_hash(walk->peer) : entry_hash(catalog, walk->entry);
        return true;
    }
    return false;
}

uint64_t catalog_sums(struct catalog *catalog, struct catalog_span span,
                      uint64_t sums[CATALOG_RANGES])
{
    struct row_walk walk = {.catalog = catalog, .span = span, .ranges = UINT64_MAX};
    uint64_t total = 0;

    memset(sums, 0, CATALOG_RANGES * sizeof(*sums));
    while (walk_next(&walk)) {
        sums[walk.range] += walk.hash;
        total += walk.hash;
    }
    return total;
}

void catalog_hashes(struct catalog *catalog, struct catalog_span span, uint64_t ranges,
                    struct writer *out)
{
    struct row_walk walk = {.catalog = catalog, .span = span, .ranges = ranges};

    while (out->size + 8 <= out->capacity && walk_next(&walk))
        write_u64(out, walk.hash);
}

/* --- sets of hashes */

struct hash_item {
    uint64_t hash;
    bool is_found;
};

struct hash_set {
    struct hash_item *items; /* owned, sorted; NULL: no memory */
    size_t count;
};

static int item_compare(const void *a, const void *b)
{
    uint64_t left = ((const struct hash_item *)a)->hash,
             right = ((const struct hash_item *)b)->hash;

    return (left > right) - (left < right);
}

static struct hash_set set_read(struct slice hashes)
{
    struct hash_set set = {calloc(hashes.size / 8 + 1, sizeof(*set.items)), hashes.size / 8};

    if (!set.items)
        return set;
    for (size_t i = 0; i < set.count; i++)
        set.items[i].hash = bytes_load_u64(hashes.data + 8 * i);
    qsort(set.items, set.count, sizeof(*set.items), item_compare);
    return set;
}

static struct hash_item *set_find(const struct hash_set *set, uint64_t hash)
{
    return bsearch(&(struct hash_item){.hash = hash}, set->items, set->count, sizeof(*set->items),
                   item_compare);
}

/* --- export and import */

enum status catalog_export(struct catalog *catalog, struct catalog_span span, uint64_t ranges,
                           struct slice known, struct catalog_diff *diff)
{
    struct writer *rows = &diff->rows;
    struct row_walk walk = {.catalog = catalog, .span = span, .ranges = ranges};
    struct hash_set set = set_read(known);
    enum status status = set.items ? STATUS_OK : STATUS_MEMORY;

    while (status == STATUS_OK && walk_next(&walk)) {
        struct hash_item *item = set_find(&set, walk.hash);

        if (item) {
            item->is_found = true;
        } else if (rows->size + INSTANCE_ROW_MAX > rows->capacity) {
            status = STATUS_INCOMPLETE;
        } else if (walk.peer) {
            peer_write(walk.peer, rows);
        } else {
            instance_write(catalog, &walk.entry->shown, rows);
            write_u16(rows, walk.entry->shown.load);
        }
    }
    for (size_t i = 0; status == STATUS_OK && i < set.count; i++)
        if (!set.items[i].is_found)
            write_u64(&diff->obsolete, set.items[i].hash);
    free(set.items);
    return status;
}

static enum status peer_import(struct catalog *catalog, struct catalog_span span, struct reader *in)
{
    struct catalog_peer peer = {.id8 = read_u64(in), .is_remote = true};
    unsigned flags = read_u8(in);

    read_label(in, &peer.name);
    peer.address.family = read_u8(in);
    read_bytes(in, peer.address.ip, sizeof(peer.address.ip));
    peer.address.port = read_u16(in);
    if (in->is_bad || !span_has(span, peer.id8) || span_has(catalog->cell, peer.id8) ||
        (peer.address.family != 0 && peer.address.family != 4 && peer.address.family != 6))
        return STATUS_BAD;
    if (catalog->peer_count >= CATALOG_REMOTE_MAX && !catalog_peer(catalog, peer.id8))
        return STATUS_FULL;
    peer.is_alive = flags & PEER_ALIVE;
    peer.is_removed = flags & PEER_REMOVED;
    peer.is_scaler = flags & PEER_SCALER;
    peer.is_failed = flags & PEER_FAILED;
    return catalog_meet(catalog, &peer) ? STATUS_OK : STATUS_MEMORY;
}

/* An instance row, decoded. */
struct instance_row {
    struct message_service service;
    struct slice states;
    uint64_t reported, hash;
    uint16_t load;
};

static bool instance_read(struct reader *in, const uint8_t *start, struct instance_row *row)
{
    struct service service;

    row->service.home = read_u64(in);
    row->service.id = read_slice(in, read_u8(in));
    row->service.stamp = read_u64(in);
    row->service.marked = read_u64(in);
    row->service.flags = read_u8(in);
    row->service.reason = read_slice(in, read_u8(in));
    row->service.record = read_slice(in, read_u16(in));
    row->reported = read_u64(in);
    row->states = read_slice(in, read_u16(in));
    row->load = read_u16(in);
    if (in->is_bad || row->service.id.size - 1 >= SERVICE_ID_MAX ||
        row->service.record.size > SERVICE_RECORD_MAX || row->service.flags & SERVICE_GONE ||
        !service_read(row->service.record, &service))
        return false;
    row->hash = hash_xxh64(0, start, (size_t)(row->states.data + row->states.size - start));
    return true;
}

static enum status instance_import(struct catalog *catalog, struct catalog_span span,
                                   const struct instance_row *row)
{
    uint64_t home = row->service.home;
    struct catalog_entry *known =
        (struct catalog_entry *)catalog_find(catalog, home, row->service.id);
    struct catalog_entry *entry;

    if (!span_has(span, home) || span_has(catalog->cell, home))
        return STATUS_BAD;
    if (catalog_is_shared(catalog, home) || (known && !known->shown.is_remote))
        return STATUS_OK; /* the exporter has not learned yet that this is an external node */
    if (known && entry_row_hash(catalog, known) == row->hash) {
        known->shown.load = row->load; /* this must not end blocking queries */
        known->shown.load_until = INSTANT_NEVER;
        return STATUS_OK;
    }
    if (!known && catalog->copies.count >= CATALOG_REMOTE_MAX)
        return STATUS_FULL;
    entry = catalog_entry_make(&row->service);
    if (!entry)
        return STATUS_MEMORY;
    entry->shown.is_remote = true;
    entry->shown.load = row->load;
    entry->shown.load_until = INSTANT_NEVER;
    entry->said[0] = (struct catalog_word){home, row->reported, blob_copy(row->states)};
    entry->said_count = entry->said[0].states != NULL;
    return catalog_entry_replace(catalog, known, entry);
}

/* Deletes the copies of a span whose hashes are in a set, or all of them if that is NULL. */
static void copies_drop(struct catalog *catalog, struct catalog_span span,
                        const struct hash_set *set)
{
    uint32_t kept = 0;

    for (uint32_t i = catalog->copies.count; i-- > 0;) {
        struct catalog_entry *entry = catalog->copies.at[i];

        if (span_has(span, entry->shown.home) &&
            (!set || set_find(set, entry_hash(catalog, entry))))
            catalog_entry_remove(catalog, entry);
    }
    array_each (const struct catalog_peer, peer, catalog->peers, catalog->peer_count)
        if (!peer->is_remote || !span_has(span, peer->id8) ||
            (set && !set_find(set, peer_hash(peer))))
            catalog->peers[kept++] = *peer;
    catalog->changed += kept != catalog->peer_count;
    catalog->peer_count = kept;
}

enum status catalog_import(struct catalog *catalog, struct catalog_span span, struct slice rows,
                           struct slice obsolete)
{
    struct reader in = reader_over(rows);
    struct hash_set set = set_read(obsolete);
    enum status status = set.items ? STATUS_OK : STATUS_MEMORY;

    while (status == STATUS_OK && reader_left(&in) > 0) {
        const uint8_t *start = rows.data + rows.size - reader_left(&in);
        unsigned kind = read_u8(&in);
        struct instance_row row;

        if (kind == ROW_PEER)
            status = peer_import(catalog, span, &in);
        else if (kind == ROW_INSTANCE && instance_read(&in, start, &row))
            status = instance_import(catalog, span, &row);
        else
            status = STATUS_BAD;
    }
    if ((status == STATUS_OK || status == STATUS_FULL) && set.count > 0)
        copies_drop(catalog, span, &set);
    free(set.items);
    return status;
}

void catalog_drop_copies(struct catalog *catalog, struct catalog_span span)
{
    copies_drop(catalog, span, NULL);
}
