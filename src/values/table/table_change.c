/* table_change.c: what a request does to a table, and what its client is told.
 *
 *   reply    end u8 | then u8 | revision u64 | results u16 | n x result
 *   result   verb u8 | missing u8 | ttl u32 | lease u64 | total u32 | entries u32 | n x entry
 *
 * A request is done as a whole or not at all: what cannot be done is found half way, and then the
 * table that was worked on is thrown away by the caller. */
#include "ensure.h"
#include "table_private.h"

#define REPLY_FIXED 12u
#define REPLY_REVISION 2u /* where it stands */
#define RESULT_FIXED 22u

/* A request at work. */
struct change {
    struct table *table;
    struct writer *reply;
    uint64_t revision;
    bool is_changed;
    enum table_outcome refusal; /* THEN: there is none */
};

/* --- tests */

/* As in etcd, numbers are signed. A client may choose a negative lease id. */
static bool test_number(uint64_t there, const struct table_condition *test)
{
    switch (test->relation) {
    case TABLE_EQUAL:
        return there == test->number;
    case TABLE_NOT_EQUAL:
        return there != test->number;
    case TABLE_LESS:
        return (int64_t)there < (int64_t)test->number;
    case TABLE_GREATER:
        return (int64_t)there > (int64_t)test->number;
    }
    ensure_unreachable();
}

static bool test_entry(const struct table_entry *entry, const struct table_condition *test)
{
    struct table_condition compared = {.relation = test->relation, .number = 1};
    int order;

    switch (test->field) {
    case TABLE_VALUE: /* 0, 1, 2: less, equal, greater */
        order = slice_compare(entry->value, test->value);
        return test_number(order < 0 ? 0 : order > 0 ? 2 : 1, &compared);
    case TABLE_CREATED:
        return test_number(entry->created, test);
    case TABLE_CHANGED:
        return test_number(entry->changed, test);
    case TABLE_VERSION:
        return test_number(entry->version, test);
    case TABLE_LEASE:
        return test_number(entry->lease, test);
    }
    ensure_unreachable();
}

static bool test_holds(const struct table *table, const struct table_condition *test)
{
    static const struct table_entry NONE;
    bool is_there;
    uint32_t at = table_find(table, test->range.from, &is_there), first = at;

    for (; at < table->entry_count && table_range_has(&test->range, table->entries[at].name); at++)
        if (!test_entry(&table->entries[at], test))
            return false;
    return at > first || (test->field != TABLE_VALUE && test_entry(&NONE, test));
}

/* --- acts */

static void tell_result(struct change *change, const struct table_result *result)
{
    write_u8(change->reply, (uint8_t)result->kind);
    write_u8(change->reply, result->is_missing);
    write_u32(change->reply, result->ttl_ms);
    write_u64(change->reply, result->lease);
    write_u32(change->reply, result->total);
    write_u32(change->reply, result->count);
}

/* Remembers for watchers that an entry was written, or how it was before it went. */
static void act_note(struct change *change, const struct table_entry *entry, bool is_delete)
{
    struct table *table = change->table;

    ensure(table->event_count < sizeof(table->events) / sizeof(*table->events));
    table->events[table->event_count++] =
        (struct table_event){.entry = *entry, .revision = change->revision, .is_delete = is_delete};
    change->is_changed = true;
}

static void act_remove(struct change *change, uint32_t at)
{
    struct table *table = change->table;
    struct table_entry *entry = &table->entries[at];

    act_note(change, entry, true);
    table->size -= entry->name.size + entry->value.size;
    memmove(entry, entry + 1, (--table->entry_count - at) * sizeof(*entry));
}

static void act_get(struct change *change, const struct table_op *act)
{
    const struct table *table = change->table;
    struct table_result result = {.kind = TABLE_GET};
    bool is_there;
    uint32_t first = table_find(table, act->range.from, &is_there), at = first;

    while (at < table->entry_count && table_range_has(&act->range, table->entries[at].name))
        at++;
    result.total = at - first;
    if (!(act->flags & TABLE_COUNT_ONLY))
        result.count = act->limit > 0 && act->limit < result.total ? act->limit : result.total;
    tell_result(change, &result);
    for (uint32_t i = 0; i < result.count; i++) {
        struct table_entry entry = table->entries[first + i];

        if (act->flags & TABLE_NAMES_ONLY)
            entry.value = SLICE_NONE;
        table_entry_write(&entry, change->reply);
    }
}

static void act_put(struct change *change, const struct table_op *act)
{
    struct table *table = change->table;
    struct table_entry new = {.name = act->range.from,
                              .value = act->value,
                              .created = change->revision,
                              .changed = change->revision,
                              .lease = act->lease,
                              .version = 1};
    bool is_there;
    uint32_t at = table_find(table, new.name, &is_there);
    struct table_entry *entry = &table->entries[at];
    struct table_result result = {.kind = TABLE_PUT, .total = is_there};

    result.count = is_there && (act->flags & TABLE_OLD);
    tell_result(change, &result);
    if (result.count)
        table_entry_write(entry, change->reply);
    if (is_there) {
        new.created = entry->created;
        new.version = entry->version + 1;
        new.value = act->flags & TABLE_KEEP_VALUE ? entry->value : new.value;
        new.lease = act->flags & TABLE_KEEP_LEASE ? entry->lease : new.lease;
        table->size -= entry->name.size + entry->value.size;
    } else {
        memmove(entry + 1, entry, (table->entry_count++ - at) * sizeof(*entry));
    }
    *entry = new;
    table->size += new.name.size + new.value.size;
    if (new.lease != 0 && !table_lease_find(table, new.lease))
        change->refusal = TABLE_LEASE_GONE;
    if (table->entry_count > TABLE_ENTRIES_MAX || table->size > TABLE_SIZE_MAX)
        change->refusal = TABLE_FULL;
    act_note(change, entry, false);
}

static void act_delete(struct change *change, const struct table_op *act)
{
    struct table *table = change->table;
    struct table_result result = {.kind = TABLE_DELETE};
    bool is_there;
    uint32_t first = table_find(table, act->range.from, &is_there), end = first;

    while (end < table->entry_count && table_range_has(&act->range, table->entries[end].name))
        end++;
    result.total = end - first;
    result.count = act->flags & TABLE_OLD ? result.total : 0;
    tell_result(change, &result);
    for (uint32_t i = 0; i < result.count; i++)
        table_entry_write(&table->entries[first + i], change->reply);
    for (; end > first; end--)
        act_remove(change, first);
}

static void act_lease(struct change *change, const struct table_op *act)
{
    struct table *table = change->table;
    struct table_lease *lease = table_lease_find(table, act->lease);
    struct table_result result = {.kind = act->kind, .lease = act->lease};

    if (lease && act->kind == TABLE_GRANT && act->flags & TABLE_KEEP_LEASE) {
        result.total = 1;
        tell_result(change, &result);
        return;
    }
    if (!lease && act->kind == TABLE_GRANT) {
        lease = &table->leases[table->lease_count];
        *lease = (struct table_lease){.id = act->lease};
        if (table->lease_count++ == TABLE_LEASES_MAX)
            change->refusal = TABLE_FULL;
    }
    if (lease) {
        lease->renewed = change->revision;
        lease->ttl_ms = act->kind == TABLE_GRANT ? act->ttl_ms : lease->ttl_ms;
        result.ttl_ms = lease->ttl_ms;
        change->is_changed = true;
    }
    result.is_missing = !lease;
    tell_result(change, &result);
}

static void act_revoke(struct change *change, const struct table_op *act)
{
    struct table *table = change->table;
    struct table_lease *lease = table_lease_find(table, act->lease);
    struct table_result result = {.kind = TABLE_REVOKE, .lease = act->lease};

    result.is_missing = !lease || (act->renewed != 0 && lease->renewed != act->renewed);
    tell_result(change, &result);
    if (result.is_missing)
        return;
    *lease = table->leases[--table->lease_count];
    change->is_changed = true;
    for (uint32_t i = table->entry_count; i-- > 0;)
        if (table->entries[i].lease == act->lease)
            act_remove(change, i);
}

static void act_remaining(struct change *change, const struct table_op *act)
{
    const struct table_lease *lease = table_lease_find(change->table, act->lease);
    struct table_result result = {.kind = act->kind, .lease = act->lease, .is_missing = !lease};

    if (lease && lease->elapsed_ms < lease->ttl_ms)
        result.ttl_ms = lease->ttl_ms - lease->elapsed_ms;
    tell_result(change, &result);
}

/* Names what an act is about after the revision. */
static void act_make(const struct change *change, struct table_op *act)
{
    act->lease = change->revision;
    if (act->kind == TABLE_PUT && act->range.from.size == 0)
        act->range.from = table_sequential_name(change->revision, change->table->sequential_name);
}

static void (*const ACTS[])(struct change *, const struct table_op *) = {
    [TABLE_GET] = act_get,
    [TABLE_PUT] = act_put,
    [TABLE_DELETE] = act_delete,
    [TABLE_GRANT] = act_lease,
    [TABLE_RENEW] = act_lease,
    [TABLE_REVOKE] = act_revoke,
    [TABLE_REMAINING] = act_remaining,
};

/* --- a request */

static void reply_begin(struct writer *reply, enum table_outcome end, bool is_then,
                        uint64_t revision)
{
    write_u8(reply, (uint8_t)end);
    write_u8(reply, is_then);
    write_u64(reply, revision);
}

static void reply_refuse(struct writer *reply, size_t start, enum table_outcome why)
{
    reply->size = start;
    reply->is_full = false;
    reply_begin(reply, why, false, 0);
    write_u16(reply, 0);
}

size_t table_reply_max(const struct table *table, struct slice request)
{
    size_t room = REPLY_FIXED + TABLE_OPS_MAX * RESULT_FIXED +
                  4 * (table->size + request.size + table->entry_count * TABLE_ENTRY_SIZE) + 4096;

    return room < TABLE_REPLY_MAX ? room : TABLE_REPLY_MAX;
}

/* Passes over the acts that are not done. */
static void change_skip(struct reader *in)
{
    for (uint16_t left = read_u16(in); left > 0 && !in->is_bad; left--)
        (void)table_op_read(in);
}

bool table_change(struct table *table, struct slice request, uint64_t revision,
                  struct writer *reply)
{
    struct change change = {
        .table = table, .reply = reply, .revision = revision, .refusal = TABLE_THEN};
    struct reader in = reader_over(request);
    uint32_t events = table->event_count;
    size_t start = reply->size;
    bool is_then = true;
    uint16_t count;

    ensure(table_request_is_valid(request));
    for (uint16_t left = read_u16(&in); left > 0; left--) {
        struct table_condition test = table_condition_read(&in);

        is_then = is_then && test_holds(table, &test);
    }
    if (!is_then)
        change_skip(&in);
    count = read_u16(&in);
    reply_begin(reply, is_then ? TABLE_THEN : TABLE_ELSE, is_then, revision);
    write_u16(reply, count);
    for (; count > 0 && change.refusal == TABLE_THEN; count--) {
        struct table_op act = table_op_read(&in);

        if (act.flags & TABLE_SEQUENTIAL)
            act_make(&change, &act);
        ACTS[act.kind](&change, &act);
    }
    if (reply->is_full && change.refusal == TABLE_THEN)
        change.refusal = TABLE_FULL;
    if (change.refusal != TABLE_THEN) {
        reply_refuse(reply, start, change.refusal);
        change.is_changed = false;
    }
    if (!change.is_changed || (table->event_count == events && table->latest != 0))
        bytes_store_u64(reply->data + start + REPLY_REVISION, table->latest);
    return change.is_changed;
}

void table_reply_repeated(uint64_t revision, bool is_then, struct writer *reply)
{
    reply_begin(reply, TABLE_REPEATED, is_then, revision);
    write_u16(reply, 0);
}

/* --- reading a reply */

bool table_reply_open(struct slice bytes, struct table_reply *reply)
{
    struct reader *in = &reply->in;

    *in = reader_over(bytes);
    reply->outcome = (enum table_outcome)read_u8(in);
    reply->is_then = read_u8(in);
    reply->revision = read_u64(in);
    reply->count = read_u16(in);
    return !in->is_bad && reply->outcome <= TABLE_REPEATED;
}

bool table_reply_result(struct table_reply *reply, struct table_result *result)
{
    struct reader *in = &reply->in;

    *result = (struct table_result){.kind = (enum table_op_kind)read_u8(in)};
    result->is_missing = read_u8(in);
    result->ttl_ms = read_u32(in);
    result->lease = read_u64(in);
    result->total = read_u32(in);
    result->count = read_u32(in);
    return !in->is_bad;
}

bool table_reply_entry(struct table_reply *reply, struct table_entry *entry)
{
    *entry = table_entry_read(&reply->in);
    return !reply->in.is_bad;
}
