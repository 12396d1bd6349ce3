/* edge_lock_ask.c: locks as requests to a table, and its answers as lists of those who wait.
 *
 *   entry    name: the token, 16 hexadecimal digits | lease: the token
 *            value: version u8 | limit u32 | since u64 | sender u64 | words
 *
 * Entries are in the order of arrival. One of them holds the lock if fewer are before it than the
 * limit says, and all of them say the same limit. Entries come behind all others and go by
 * themselves, so who holds a lock goes on holding it. */
#include "edge_lock.h"
#include "ensure.h"

#define PLACE_VERSION 1u

/* --- requests */

static struct table_ask ask_begin(struct lock_claim *claim)
{
    struct table_ask ask;

    table_ask_begin(&ask, claim->request, sizeof claim->request);
    return ask;
}

static void ask_all(struct table_ask *ask)
{
    uint8_t room[TABLE_NAME_MAX];
    struct table_act act = {.verb = TABLE_GET, .range = table_range_of(SLICE_NONE, room)};

    table_ask_act(ask, &act);
}

static void ask_end(struct table_ask *ask, struct op *op)
{
    op->kv.body = table_ask_end(ask);
    ensure(!ask->out.is_full);
    op->kind = OP_UPDATE;
    op->kv.update = UPDATE_TABLE;
    op->kv.returns_value = true;
    op->condition = op->etag_count = 0;
    op->wait_ms = 0;
}

static struct slice ask_value(const struct lock_claim *claim, struct writer *out)
{
    write_u8(out, PLACE_VERSION);
    write_u32(out, claim->limit);
    write_u64(out, claim->since_ms);
    write_u64(out, claim->sender);
    write_bytes(out, claim->words, claim->words_size);
    ensure(!out->is_full);
    return writer_done(out);
}

/* An act on the lease of a place; of another time to live it gets one. */
static void ask_lease(struct table_ask *ask, enum table_verb verb, uint64_t token, uint32_t ttl_ms)
{
    struct table_act act = {.verb = verb, .lease = token, .ttl_ms = ttl_ms};

    if (verb == TABLE_RENEW && ttl_ms > 0)
        act.verb = TABLE_GRANT;
    table_ask_act(ask, &act);
}

void lock_join(struct lock_claim *claim, struct op *op)
{
    uint8_t room[LOCK_WORDS_MAX + 32];
    struct writer value = writer_over(room, sizeof room);
    struct table_ask ask = ask_begin(claim);
    struct table_act grant = {.verb = TABLE_GRANT, .flags = TABLE_MADE, .ttl_ms = claim->ttl_ms};
    struct table_act put = {.verb = TABLE_PUT, .flags = TABLE_MADE};

    put.value = ask_value(claim, &value);
    table_ask_then(&ask);
    table_ask_act(&ask, &grant);
    table_ask_act(&ask, &put);
    ask_all(&ask);
    table_ask_else(&ask);
    ask_end(&ask, op);
}

void lock_renew(struct lock_claim *claim, struct op *op)
{
    uint8_t room[LOCK_WORDS_MAX + 32], name[TABLE_MADE_SIZE];
    struct writer value = writer_over(room, sizeof room);
    struct table_ask ask = ask_begin(claim);
    struct table_range range = {table_made_name(claim->token, name), SLICE_NONE};
    struct table_test is_there = {
        .range = range, .field = TABLE_CREATED, .relation = TABLE_EQUAL, .number = claim->token};
    struct table_act put = {.verb = TABLE_PUT, .flags = TABLE_KEEP_LEASE, .range = range};

    table_ask_test(&ask, &is_there);
    table_ask_then(&ask);
    ask_lease(&ask, TABLE_RENEW, claim->token, claim->ttl_ms);
    if (claim->spare)
        ask_lease(&ask, TABLE_REVOKE, claim->spare, 0);
    if (claim->has_words) {
        put.value = ask_value(claim, &value);
        table_ask_act(&ask, &put);
    }
    ask_all(&ask);
    table_ask_else(&ask);
    if (claim->spare)
        ask_lease(&ask, TABLE_RENEW, claim->spare, 0);
    ask_all(&ask);
    ask_end(&ask, op);
}

void lock_leave(struct lock_claim *claim, struct op *op)
{
    struct table_ask ask = ask_begin(claim);

    table_ask_then(&ask);
    ask_lease(&ask, TABLE_REVOKE, claim->token, 0);
    ask_all(&ask);
    table_ask_else(&ask);
    ask_end(&ask, op);
}

void lock_look(struct lock_claim *claim, struct op *op)
{
    struct table_ask ask = ask_begin(claim);

    table_ask_then(&ask);
    ask_all(&ask);
    table_ask_else(&ask);
    ask_end(&ask, op);
}

void lock_read(struct op *op)
{
    op->kind = OP_GET;
    op->kv.update = 0;
    op->kv.returns_value = false;
    op->kv.is_fresh = true;
    op->consistency = CONSISTENCY_QUORUM;
    op->kv.body = SLICE_NONE;
}

/* --- answers */

static bool place_read(const struct table_entry *entry, struct lock_place *place)
{
    struct reader in = reader_over(entry->value);
    uint8_t name[TABLE_MADE_SIZE], version = read_u8(&in);

    place->token = entry->created;
    place->changed = entry->changed;
    place->limit = read_u32(&in);
    place->since_ms = read_u64(&in);
    place->sender = read_u64(&in);
    place->words = read_slice(&in, reader_left(&in));
    return !in.is_bad && version == PLACE_VERSION && entry->lease == entry->created &&
           slice_equal(entry->name, table_made_name(entry->created, name));
}

static enum status list_add(struct lock_list *list, const struct table_entry *entry)
{
    struct lock_place *place = &list->places[list->count];

    if (list->count == TABLE_ENTRIES_MAX || !place_read(entry, place))
        return STATUS_TYPE;
    if (list->holders == list->count && list->count < place->limit &&
        place->limit == list->places[0].limit)
        list->holders++;
    list->count++;
    return STATUS_OK;
}

static enum status list_of_table(struct slice body, struct lock_list *list)
{
    SCRATCH struct table table;
    enum status status = STATUS_OK;

    if (!table_read(body, &table))
        return STATUS_CORRUPT;
    for (uint32_t i = 0; i < table.entry_count && status == STATUS_OK; i++)
        status = list_add(list, &table.entries[i]);
    return status;
}

static enum status list_of_reply(struct slice body, struct lock_list *list)
{
    struct table_reply reply;
    struct table_result result;
    struct table_entry entry;
    enum status status = STATUS_OK;

    if (!table_reply_open(body, &reply))
        return STATUS_CORRUPT;
    if (reply.end == TABLE_FULL)
        return STATUS_TOO_LARGE;
    list->revision = reply.revision;
    list->is_done = reply.end == TABLE_THEN || (reply.end == TABLE_REPEATED && reply.is_then);
    list->is_known = reply.end == TABLE_THEN || reply.end == TABLE_ELSE;
    for (unsigned i = 0; i < reply.count; i++) {
        if (!table_reply_result(&reply, &result))
            return STATUS_CORRUPT;
        for (uint32_t k = 0; k < result.count && status == STATUS_OK; k++)
            status = table_reply_entry(&reply, &entry) ? list_add(list, &entry) : STATUS_CORRUPT;
    }
    return status;
}

enum status lock_list_read(const struct result *result, struct lock_list *list)
{
    const struct result_value *value = result->value_count > 0 ? result->values : NULL;

    list->revision = 0;
    list->count = list->holders = 0;
    list->is_done = list->is_known = true;
    if (result->status == STATUS_MISSING || (value && value->is_tombstone))
        return STATUS_OK;
    if (result->status != STATUS_OK && result->status != STATUS_NOT_MODIFIED)
        return result->status;
    if (!value)
        return STATUS_CORRUPT;
    if (result->kind == OP_UPDATE)
        return list_of_reply(value->body, list);
    return value->type == TYPE_TABLE ? list_of_table(value->body, list) : STATUS_TYPE;
}

const struct lock_place *lock_list_find(const struct lock_list *list, uint64_t token)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (list->places[i].token == token)
            return &list->places[i];
    return NULL;
}
