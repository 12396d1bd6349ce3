/* table.c: the value of a table as bytes.
 *
 *   value   1 u8 | floor u64
 *           | leases u16 | n x (id u64 | renewed u64 | ttl u32)
 *           | entries u16 | n x entry
 *           | events u16 | n x (how u8 | revision u64 | name, if it is there | else entry)
 *   entry   name u16 | value u32 | created u64 | changed u64 | lease u64 | version u32 | bytes
 *
 * What was written last of an entry is the entry itself, so an event that put it there only names
 * it: a value stands here once until it is replaced. */
#include "bisect.h"
#include "ensure.h"
#include "table_private.h"

#define TABLE_FORMAT 1u
#define TABLE_FIXED 15u /* bytes beside leases, entries and events */
#define TABLE_LEASE_SIZE 20u
#define TABLE_EVENT_SIZE 9u

enum table_how { EVENT_LATEST, EVENT_REPLACED, EVENT_DELETE };

void table_entry_write(const struct table_entry *entry, struct writer *out)
{
    write_u16(out, (uint16_t)entry->name.size);
    write_u32(out, (uint32_t)entry->value.size);
    write_u64(out, entry->created);
    write_u64(out, entry->changed);
    write_u64(out, entry->lease);
    write_u32(out, entry->version);
    write_slice(out, entry->name);
    write_slice(out, entry->value);
}

struct table_entry table_entry_read(struct reader *in)
{
    uint16_t name = read_u16(in);
    uint32_t value = read_u32(in);
    struct table_entry entry = {.created = read_u64(in)};

    entry.changed = read_u64(in);
    entry.lease = read_u64(in);
    entry.version = read_u32(in);
    entry.name = read_slice(in, name);
    entry.value = read_slice(in, value);
    return entry;
}

static struct table_lease table_lease_read(struct reader *in)
{
    struct table_lease lease = {.id = read_u64(in)};

    lease.renewed = read_u64(in);
    lease.ttl_ms = read_u32(in);
    return lease;
}

uint32_t table_find(const struct table *table, struct slice name, bool *is_there)
{
    uint32_t at;

    BISECT(at, table->entry_count, slice_compare(table->entries[at].name, name) < 0);
    *is_there = at < table->entry_count && slice_equal(table->entries[at].name, name);
    return at;
}

struct table_lease *table_lease_find(struct table *table, uint64_t id)
{
    for (uint32_t i = 0; i < table->lease_count; i++)
        if (table->leases[i].id == id)
            return &table->leases[i];
    return NULL;
}

bool table_restore(const struct table *past, const struct table *present, struct table *result)
{
    uint32_t i = 0, k = 0;

    (void)table_read(SLICE_NONE, result);
    result->lease_count = present->lease_count;
    memcpy(result->leases, present->leases, present->lease_count * sizeof(*present->leases));
    while (i < past->entry_count || k < present->entry_count) {
        int order = i == past->entry_count ? 1
                    : k == present->entry_count
                        ? -1
                        : slice_compare(past->entries[i].name, present->entries[k].name);
        const struct table_entry *then = order <= 0 ? &past->entries[i++] : NULL;
        const struct table_entry *now = order >= 0 ? &present->entries[k++] : NULL;
        const struct table_entry *entry = (then && then->lease) || (now && now->lease) ? now : then;

        if (!entry)
            continue;
        if (result->entry_count == TABLE_ENTRIES_MAX)
            return false;
        result->entries[result->entry_count++] = *entry;
        result->size += entry->name.size + entry->value.size;
    }
    return result->size <= TABLE_SIZE_MAX;
}

void table_restamp(struct table *restored, const struct table *present, uint64_t revision)
{
    array_each (struct table_entry, entry, restored->entries, restored->entry_count) {
        bool is_found;
        const struct table_entry *now =
            &present->entries[table_find(present, entry->name, &is_found)];
        bool is_same = is_found && slice_equal(now->value, entry->value);

        if (entry->lease)
            continue;
        entry->changed = is_same && now->changed >= entry->changed ? now->changed : revision;
        if (is_found)
            entry->version = now->version + !is_same;
    }
}

/* The entry that an event put there, if nobody has replaced it. */
static const struct table_entry *event_latest(const struct table *table,
                                              const struct table_event *event)
{
    bool is_there;
    uint32_t at = table_find(table, event->entry.name, &is_there);

    return !event->is_delete && is_there && table->entries[at].changed == event->revision
               ? &table->entries[at]
               : NULL;
}

static bool read_event(struct reader *in, struct table *table)
{
    struct table_event *event = &table->events[table->event_count++];
    uint8_t how = read_u8(in);

    *event = (struct table_event){.revision = read_u64(in), .is_delete = how == EVENT_DELETE};
    if (how != EVENT_LATEST) {
        event->entry = table_entry_read(in);
        return how == EVENT_REPLACED || how == EVENT_DELETE;
    }
    event->entry.name = read_slice(in, read_u16(in));

    const struct table_entry *latest = event_latest(table, event);

    if (latest)
        event->entry = *latest;
    return latest;
}

static void read_entries(struct reader *in, struct table *table)
{
    uint16_t count = read_u16(in);

    in->is_bad |= count > TABLE_ENTRIES_MAX;
    for (uint16_t i = 0; i < count && !in->is_bad; i++) {
        struct table_entry *entry = &table->entries[i];

        *entry = table_entry_read(in);
        in->is_bad |= i > 0 && slice_compare(entry[-1].name, entry->name) >= 0;
        table->size += entry->name.size + entry->value.size;
        table->entry_count++;
    }
}

bool table_read(struct slice value, struct table *table)
{
    struct reader in = reader_over(value);
    uint16_t count;

    table->entry_count = table->lease_count = table->event_count = 0;
    table->compacted = table->latest = table->size = 0;
    if (value.size == 0)
        return true;
    in.is_bad = read_u8(&in) != TABLE_FORMAT;
    table->compacted = read_u64(&in);
    count = read_u16(&in);
    in.is_bad |= count > TABLE_LEASES_MAX;
    for (uint16_t i = 0; i < count && !in.is_bad; i++)
        table->leases[table->lease_count++] = table_lease_read(&in);
    read_entries(&in, table);
    count = read_u16(&in);
    in.is_bad |= count > TABLE_EVENTS_MAX;
    for (uint16_t i = 0; i < count && !in.is_bad; i++)
        in.is_bad |= !read_event(&in, table);
    return reader_is_done(&in);
}

size_t table_data_size(struct slice value)
{
    struct reader in = reader_over(value);

    (void)read_slice(&in, 1 + sizeof(uint64_t));
    (void)read_slice(&in, (size_t)read_u16(&in) * TABLE_LEASE_SIZE);
    for (uint16_t left = read_u16(&in); left > 0 && !in.is_bad; left--)
        (void)table_entry_read(&in);
    return value.size - reader_left(&in);
}

uint64_t table_last_renewal(struct slice value)
{
    struct reader in = reader_over(value);
    uint64_t last = 0;

    (void)read_slice(&in, 1 + sizeof(uint64_t));
    for (uint16_t left = read_u16(&in); left > 0; left--) {
        struct table_lease lease = table_lease_read(&in);

        last = lease.renewed > last ? lease.renewed : last;
    }
    return last;
}

/* Decodes only the first entry of an encoded table. Returns false if there is none. */
static bool table_first(struct slice value, struct table_entry *first)
{
    struct reader in = reader_over(value);

    (void)read_slice(&in, 1 + sizeof(uint64_t));
    (void)read_slice(&in, (size_t)read_u16(&in) * TABLE_LEASE_SIZE);
    if (read_u16(&in) == 0)
        return false;
    *first = table_entry_read(&in);
    return !in.is_bad;
}

bool table_is_lock(struct slice value)
{
    uint8_t name[TABLE_SEQUENTIAL_SIZE];
    struct table_entry first;

    return table_first(value, &first) && first.lease == first.created &&
           slice_equal(first.name, table_sequential_name(first.created, name));
}

/* The requests of locks are recognized by their operations. A lock adds an entry with a generated
 * name, rewrites one with TABLE_KEEP_LEASE, and removes one by revoking its lease. The table API
 * can send neither kind of PUT. */
bool table_admits(struct slice value, struct slice request)
{
    struct reader in = reader_over(request);
    bool is_lock = table_is_lock(value), edits = false, enqueues = false;
    struct table_entry first;

    for (uint16_t left = read_u16(&in); left > 0; left--)
        (void)table_condition_read(&in);
    for (unsigned branch = 0; branch < 2; branch++)
        for (uint16_t left = read_u16(&in); left > 0; left--) {
            struct table_op op = table_op_read(&in);

            if (op.kind == TABLE_PUT && op.range.from.size == 0)
                enqueues = true;
            else if (op.kind == TABLE_PUT || op.kind == TABLE_DELETE)
                edits |= !(op.flags & TABLE_KEEP_LEASE);
        }
    return is_lock ? !edits : !enqueues || !table_first(value, &first);
}

/* Forgets the oldest events, so that the others are within the bounds. */
static void write_trim(struct table *table)
{
    size_t size = 0;
    uint32_t keep = 0, count = table->event_count;

    while (keep < count && keep < TABLE_EVENTS_MAX) {
        const struct table_event *event = &table->events[count - keep - 1];

        if (!event_latest(table, event))
            size += event->entry.value.size;
        if (size > TABLE_EVENTS_SIZE)
            break;
        keep++;
    }
    if (keep == count)
        return;
    table->compacted = table->events[count - keep - 1].revision;
    memmove(table->events, table->events + count - keep, keep * sizeof(*table->events));
    table->event_count = keep;
}

size_t table_encoded_max(struct table *table)
{
    size_t size = TABLE_FIXED + table->lease_count * TABLE_LEASE_SIZE +
                  table->entry_count * TABLE_ENTRY_SIZE + table->size;

    write_trim(table);
    for (uint32_t i = 0; i < table->event_count; i++)
        size += TABLE_EVENT_SIZE + TABLE_ENTRY_SIZE + table->events[i].entry.name.size +
                table->events[i].entry.value.size;
    return size;
}

void table_write(struct table *table, struct writer *out)
{
    write_trim(table);
    write_u8(out, TABLE_FORMAT);
    write_u64(out, table->compacted);
    write_u16(out, (uint16_t)table->lease_count);
    for (uint32_t i = 0; i < table->lease_count; i++) {
        write_u64(out, table->leases[i].id);
        write_u64(out, table->leases[i].renewed);
        write_u32(out, table->leases[i].ttl_ms);
    }
    write_u16(out, (uint16_t)table->entry_count);
    for (uint32_t i = 0; i < table->entry_count; i++)
        table_entry_write(&table->entries[i], out);
    write_u16(out, (uint16_t)table->event_count);
    array_each (const struct table_event, event, table->events, table->event_count) {
        bool is_latest = event_latest(table, event);

        write_u8(out, event->is_delete ? EVENT_DELETE : is_latest ? EVENT_LATEST : EVENT_REPLACED);
        write_u64(out, event->revision);
        if (is_latest) {
            write_u16(out, (uint16_t)event->entry.name.size);
            write_slice(out, event->entry.name);
        } else {
            table_entry_write(&event->entry, out);
        }
    }
    ensure(!out->is_full);
}
