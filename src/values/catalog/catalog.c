/* catalog.c: the instances everybody knows, merged by their stamps: in whatever order news come,
 * all peers end with the same. What was taken out is remembered for a while, or a peer that slept
 * would bring it back; the oldest of it gives way, and nothing that old is news any more. */
#include "catalog_private.h"

#include <stdlib.h>

#include "ensure.h"
#include "hash.h"

#define MARK_ID " " /* of a route; people can name none so */
#define KEY_SIZE (8 + SERVICE_ID_MAX)

static struct slice catalog_key(uint64_t home, struct slice id, uint8_t room[KEY_SIZE])
{
    struct writer out = writer_over(room, KEY_SIZE);

    write_u64(&out, home);
    write_slice(&out, id);
    return writer_done(&out);
}

uint64_t catalog_name(uint64_t home, struct slice id)
{
    return hash_xxh64(home, id.data, id.size);
}

uint64_t catalog_print(const struct catalog_instance *instance)
{
    const struct catalog_entry *entry = (const struct catalog_entry *)instance;
    uint64_t stamps[3] = {instance->stamp, instance->marked}, sum = 0;

    for (unsigned i = 0; i < entry->said_count; i++) /* a sum: their order means nothing */
        sum += hash_xxh64(entry->said[i].checker, &entry->said[i].stamp, sizeof(uint64_t));
    stamps[2] = sum;
    return hash_xxh64(catalog_name(instance->home, instance->id), stamps, sizeof(stamps));
}

struct catalog *catalog_new(void)
{
    static const uint8_t seed[HASH_SEED_SIZE] = "services";
    struct catalog *catalog = calloc(1, sizeof(*catalog));

    if (!catalog)
        return NULL;
    map_init(&catalog->by_key,
             CATALOG_INSTANCES_MAX + CATALOG_ROUTES_MAX + 2 * CATALOG_GONE_MAX +
                 2 * CATALOG_REMOTE_MAX,
             seed);
    catalog->first = catalog->changed = 1; /* 0 is a number nobody was given */
    catalog->load_until = INSTANT_NEVER;
    return catalog;
}

void catalog_number(struct catalog *catalog, uint64_t first)
{
    if (first > catalog->changed)
        catalog->first = catalog->changed = first;
}

static void entry_delete(struct catalog_entry *entry)
{
    for (unsigned i = 0; i < entry->said_count; i++)
        blob_drop(&entry->said[i].states);
    blob_drop(&entry->bytes);
    free(entry);
}

void catalog_delete(struct catalog *catalog)
{
    if (!catalog)
        return;
    for (uint32_t i = 0; i < catalog->all.count; i++)
        entry_delete(catalog->all.at[i]);
    for (uint32_t i = 0; i < catalog->copies.count; i++)
        entry_delete(catalog->copies.at[i]);
    map_close(&catalog->by_key);
    free(catalog->copies.at);
    free(catalog->all.at);
    free(catalog->live.at);
    free(catalog->routes.at);
    free(catalog->nodes.at);
    free(catalog->peers);
    free(catalog);
}

static struct catalog_entry *entry_find(const struct catalog *catalog, uint64_t home,
                                        struct slice id)
{
    uint8_t room[KEY_SIZE];

    return id.size > SERVICE_ID_MAX ? NULL : map_get(&catalog->by_key, catalog_key(home, id, room));
}

/* Where an entry stands that is not gone. */
static struct catalog_rows *entry_rows(struct catalog *catalog, const struct catalog_entry *entry)
{
    return entry->shown.home == ROUTE_HOME                             ? &catalog->routes
           : slice_equal(entry->shown.id, slice_text(CATALOG_NODE_ID)) ? &catalog->nodes
                                                                       : &catalog->live;
}

static struct catalog_rows *entry_owner(struct catalog *catalog, const struct catalog_entry *entry)
{
    return entry->shown.is_remote ? &catalog->copies : &catalog->all;
}

static uint64_t entry_digest(const struct catalog_entry *entry)
{
    return entry->shown.is_remote ? 0 : catalog_print(&entry->shown);
}

/* Takes an entry out of all lists, and what it adds to the digest. */
static void entry_unlink(struct catalog *catalog, struct catalog_entry *entry)
{
    uint8_t room[KEY_SIZE];

    catalog->digest -= entry_digest(entry);
    catalog_rows_remove(entry_owner(catalog, entry), entry);
    if (!(entry->shown.flags & SERVICE_GONE))
        catalog_rows_remove(entry_rows(catalog, entry), entry);
    (void)map_remove(&catalog->by_key, catalog_key(entry->shown.home, entry->shown.id, room));
}

static bool entry_link(struct catalog *catalog, struct catalog_entry *entry)
{
    uint8_t room[KEY_SIZE];
    bool is_live = !(entry->shown.flags & SERVICE_GONE);

    if (map_put(&catalog->by_key, catalog_key(entry->shown.home, entry->shown.id, room), entry) !=
        STATUS_OK)
        return false;
    if (!catalog_rows_add(entry_owner(catalog, entry), entry)) {
        (void)map_remove(&catalog->by_key, catalog_key(entry->shown.home, entry->shown.id, room));
        return false;
    }
    if (is_live && !catalog_rows_add(entry_rows(catalog, entry), entry)) {
        entry->shown.flags |= SERVICE_GONE; /* it is in no list of the living */
        entry_unlink(catalog, entry);
        return false;
    }
    catalog->digest += entry_digest(entry);
    return true;
}

void catalog_touch(struct catalog *catalog, struct catalog_entry *entry)
{
    entry->shown.changed = ++catalog->changed;
    if (entry_rows(catalog, entry) != &catalog->nodes)
        return;
    for (uint32_t i = 0; i < catalog->live.count; i++)
        if (catalog->live.at[i]->shown.home == entry->shown.home)
            catalog->live.at[i]->shown.changed = catalog->changed;
}

/* Names that differ only in case have the same slot. */
static unsigned dropped_slot(struct slice name)
{
    unsigned slot = 0;

    for (size_t i = 0; i < name.size; i++)
        slot = slot * 31 + (name.data[i] | 0x20u);
    return slot % DROPPED_SLOTS;
}

void catalog_entry_remove(struct catalog *catalog, struct catalog_entry *entry)
{
    catalog_touch(catalog, entry);
    catalog->dropped[dropped_slot(entry->shown.service.name)] = catalog->changed;
    entry_unlink(catalog, entry);
    entry_delete(entry);
}

void catalog_entry_demote(struct catalog *catalog, struct catalog_entry *entry)
{
    catalog_touch(catalog, entry);
    entry_unlink(catalog, entry);
    entry->shown.is_remote = true;
    if (!entry_link(catalog, entry))
        entry_delete(entry);
}

struct catalog_entry *catalog_entry_make(const struct message_service *told)
{
    struct catalog_entry *entry = calloc(1, sizeof(*entry));
    struct blob *bytes = blob_new(told->id.size + told->reason.size + told->record.size);
    struct writer out;

    if (!entry || !bytes) {
        blob_drop(&bytes);
        free(entry);
        return NULL;
    }
    out = writer_over(bytes->data, bytes->size);
    write_slice(&out, told->id);
    write_slice(&out, told->reason);
    write_slice(&out, told->record);
    entry->bytes = bytes;
    entry->shown = (struct catalog_instance){
        .home = told->home,
        .id = slice_of(bytes->data, told->id.size),
        .stamp = told->stamp,
        .marked = told->marked,
        .flags = told->flags,
        .load = LOAD_UNKNOWN,
        .reason = slice_of(bytes->data + told->id.size, told->reason.size),
        .record = slice_of(bytes->data + told->id.size + told->reason.size, told->record.size)};
    ensure(service_read(entry->shown.record, &entry->shown.service));
    return entry;
}

static bool is_mark(uint64_t home, struct slice id)
{
    return home == ROUTE_HOME && slice_equal(id, slice_text(MARK_ID));
}

/* Returns whether a registration replaces the known one. Two peers can issue the same timestamp:
 * then a deregistration wins, or else the greater record. */
static bool told_replaces(const struct catalog_instance *known, const struct message_service *told)
{
    if (told->stamp != known->stamp)
        return told->stamp > known->stamp;
    if ((told->flags ^ known->flags) & SERVICE_GONE)
        return told->flags & SERVICE_GONE;
    return slice_compare(told->record, known->record) > 0;
}

/* Merges two reports of one instance: the later registration, and the later marks. */
static struct message_service told_merge(const struct catalog_instance *known,
                                         const struct message_service *told)
{
    struct message_service merged = *told;

    if (!told_replaces(known, told)) {
        merged.stamp = known->stamp;
        merged.record = known->record;
        merged.flags = (uint8_t)((known->flags & SERVICE_GONE) | (told->flags & ~SERVICE_GONE));
    }
    if (known->marked > told->marked) {
        merged.marked = known->marked;
        merged.reason = known->reason;
        merged.flags = (uint8_t)((merged.flags & SERVICE_GONE) | (known->flags & ~SERVICE_GONE));
    }
    return merged;
}

enum status catalog_entry_replace(struct catalog *catalog, struct catalog_entry *known,
                                  struct catalog_entry *entry)
{
    if (known)
        entry_unlink(catalog, known);
    if (known && !known->shown.is_remote) { /* a new registration keeps the state of its checks */
        memcpy(entry->said, known->said, sizeof(entry->said));
        entry->said_count = known->said_count;
        entry->is_restored = known->is_restored && entry->shown.stamp == known->shown.stamp;
        entry->shown.load = known->shown.load;
        entry->shown.load_until = known->shown.load_until;
        known->said_count = 0;
    }
    if (known) {
        entry->shown.created = known->shown.flags & SERVICE_GONE ? 0 : known->shown.created;
        if (service_name_compare(known->shown.service.name, entry->shown.service.name) != 0)
            catalog->first = ++catalog->changed; /* its old name has lost it */
        entry_delete(known);
    }
    if (!entry_link(catalog, entry)) {
        entry_delete(entry);
        return STATUS_MEMORY;
    }
    catalog_touch(catalog, entry);
    if (entry->shown.created == 0)
        entry->shown.created = entry->shown.changed;
    if (is_mark(entry->shown.home, entry->shown.id))
        catalog->forgotten = entry->shown.stamp;
    return STATUS_OK;
}

/* Counts the instances and node records of this cell. */
static uint32_t catalog_own_count(const struct catalog *catalog)
{
    return catalog->live.count + catalog->nodes.count - catalog->copies.count;
}

enum status catalog_take(struct catalog *catalog, const struct message_service *told)
{
    struct catalog_entry *found = entry_find(catalog, told->home, told->id), *entry;
    struct catalog_entry *known = found && !found->shown.is_remote ? found : NULL;
    bool is_full = told->home == ROUTE_HOME ? catalog->routes.count >= CATALOG_ROUTES_MAX
                                            : catalog_own_count(catalog) >= CATALOG_INSTANCES_MAX;
    struct message_service merged = known ? told_merge(&known->shown, told) : *told;
    bool is_gone = merged.flags & SERVICE_GONE;
    struct service service;

    if (told->id.size < 1 || told->id.size > SERVICE_ID_MAX ||
        !service_read(told->record, &service))
        return STATUS_BAD;
    if (!catalog_is_local(catalog, told->home) &&
        !(slice_equal(told->id, slice_text(CATALOG_NODE_ID)) && service.address.size > 0))
        return STATUS_UNSUPPORTED;
    if (known ? !told_replaces(&known->shown, told) && told->marked <= known->shown.marked
              : is_gone && told->stamp <= catalog->forgotten)
        return STATUS_STALE;
    if (!is_gone && (!known || known->shown.flags & SERVICE_GONE) && is_full)
        return STATUS_FULL;
    entry = catalog_entry_make(&merged);
    return entry ? catalog_entry_replace(catalog, found, entry) : STATUS_MEMORY;
}

enum status catalog_restore(struct catalog *catalog, const struct message_service *stored)
{
    enum status status = catalog_take(catalog, stored);

    if (status == STATUS_OK)
        entry_find(catalog, stored->home, stored->id)->is_restored = true;
    return status;
}

/* --- how busy they are */

bool catalog_load(struct catalog *catalog, const struct message_load *load, instant until)
{
    struct catalog_entry *entry = entry_find(catalog, load->home, load->id);

    if (!entry || entry->shown.flags & SERVICE_GONE || entry->shown.is_remote)
        return false;
    entry->shown.load = load->percent;
    entry->shown.load_until = until;
    catalog->load_until = instant_min(catalog->load_until, until);
    return true;
}

instant catalog_load_end(struct catalog *catalog, instant now)
{
    if (!instant_is_due(catalog->load_until, now))
        return catalog->load_until;
    catalog->load_until = INSTANT_NEVER;
    for (uint32_t i = 0; i < catalog->live.count; i++) {
        struct catalog_instance *shown = &catalog->live.at[i]->shown;

        if (shown->load != LOAD_UNKNOWN && shown->load_until <= now)
            shown->load = LOAD_UNKNOWN;
        else if (shown->load != LOAD_UNKNOWN)
            catalog->load_until = instant_min(catalog->load_until, shown->load_until);
    }
    return catalog->load_until;
}

/* --- what was taken out */

struct message_service catalog_mark(uint64_t stamp, uint8_t record[CATALOG_MARK_SIZE])
{
    struct writer out = writer_over(record, CATALOG_MARK_SIZE);

    service_write(&(struct service){.name = slice_text("forgotten")}, &out);
    return (struct message_service){.home = ROUTE_HOME,
                                    .id = slice_text(MARK_ID),
                                    .stamp = stamp,
                                    .flags = SERVICE_GONE,
                                    .record = writer_done(&out)};
}

uint64_t catalog_marked(const struct catalog *catalog)
{
    return catalog->forgotten;
}

static int stamp_compare(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

uint64_t catalog_crowd(const struct catalog *catalog, uint64_t old)
{
    uint32_t gone = catalog->all.count - catalog->routes.count - catalog_own_count(catalog);
    uint32_t count = 0;
    uint32_t due = gone > CATALOG_GONE_MAX ? gone - CATALOG_GONE_MAX / 8 * 7 : 0;
    uint64_t *stamps = due > 0 || old > 0 ? calloc(gone + 1, sizeof(*stamps)) : NULL, mark;

    if (!stamps)
        return 0;
    for (uint32_t i = 0; i < catalog->all.count; i++) {
        const struct catalog_instance *instance = &catalog->all.at[i]->shown;

        if (!(instance->flags & SERVICE_GONE) || is_mark(instance->home, instance->id))
            continue;
        stamps[count++] = instance->stamp;
        /* No peer would delete a route again if it came back, so its tombstone does not expire. */
        if (instance->home == ROUTE_HOME && instance->stamp < old)
            old = instance->stamp;
    }
    qsort(stamps, count, sizeof(*stamps), stamp_compare);
    while (due < count && stamps[due] < old)
        due++;
    mark = due > 0 && count > 0 ? stamps[(due < count ? due : count) - 1] : 0;
    free(stamps);
    return mark;
}

void catalog_forget(struct catalog *catalog, catalog_drop *drop, void *context)
{
    uint32_t at = 0;

    while (at < catalog->all.count) {
        struct catalog_entry *entry = catalog->all.at[at];
        const struct catalog_instance *shown = &entry->shown;

        if (!(shown->flags & SERVICE_GONE) || shown->stamp > catalog->forgotten ||
            is_mark(shown->home, shown->id)) {
            at++;
            continue;
        }
        drop(context, shown);
        catalog->first = catalog->changed; /* of names that nobody knows any more */
        entry_unlink(catalog, entry);
        entry_delete(entry);
    }
}

/* --- reading */

uint32_t catalog_count(const struct catalog *catalog)
{
    return catalog->live.count;
}

const struct catalog_instance *catalog_at(const struct catalog *catalog, uint32_t index)
{
    ensure(index < catalog->live.count);
    return &catalog->live.at[index]->shown;
}

uint32_t catalog_first(const struct catalog *catalog, struct slice name)
{
    return catalog_rows_named(&catalog->live, name);
}

uint32_t catalog_routes(const struct catalog *catalog)
{
    return catalog->routes.count;
}

const struct catalog_instance *catalog_route(const struct catalog *catalog, uint32_t index)
{
    ensure(index < catalog->routes.count);
    return &catalog->routes.at[index]->shown;
}

const struct catalog_instance *catalog_find(const struct catalog *catalog, uint64_t home,
                                            struct slice id)
{
    const struct catalog_entry *entry = entry_find(catalog, home, id);

    return entry ? &entry->shown : NULL;
}

const struct catalog_instance *catalog_named(const struct catalog *catalog, uint64_t name)
{
    for (uint32_t i = 0; i < catalog->live.count; i++) {
        const struct catalog_instance *instance = &catalog->live.at[i]->shown;

        if (catalog_name(instance->home, instance->id) == name)
            return instance;
    }
    return NULL;
}

uint32_t catalog_all(const struct catalog *catalog)
{
    return catalog->all.count;
}

const struct catalog_instance *catalog_any(const struct catalog *catalog, uint32_t index)
{
    ensure(index < catalog->all.count);
    return &catalog->all.at[index]->shown;
}

/* Returns the number of the last change to the entries of a name, or `changed` if that is later. */
static uint64_t rows_changed(const struct catalog_rows *rows, struct slice name, uint64_t changed)
{
    for (uint32_t i = catalog_rows_named(rows, name); i < rows->count; i++) {
        const struct catalog_instance *instance = &rows->at[i]->shown;

        if (service_name_compare(instance->service.name, name) != 0)
            break;
        if (instance->changed > changed && instance->home != ROUTE_HOME)
            changed = instance->changed;
    }
    return changed;
}

uint64_t catalog_changed(const struct catalog *catalog, struct slice name)
{
    uint64_t changed;

    if (name.size == 0)
        return catalog->changed;
    changed = catalog->dropped[dropped_slot(name)];
    changed = changed > catalog->first ? changed : catalog->first;
    return rows_changed(&catalog->copies, name, rows_changed(&catalog->all, name, changed));
}

uint64_t catalog_digest(const struct catalog *catalog)
{
    return catalog->digest;
}
