/* flow_queue.c: encodes the queue of a lock as a table. Each client has one entry:
 *
 *   name    the token, as 16 hexadecimal digits
 *   lease   the token
 *   value   version u8 | limit u32 | since_ms u64 | client u64 | note
 *
 * An entry holds the lock if fewer than `limit` entries precede it, and all of them have the same
 * limit. New entries are always appended, so a holder stays a holder until its entry is removed. */
#include "flow_queue.h"

#include "ensure.h"

#define ENTRY_VERSION 1u
#define ENTRY_SIZE_MAX (LOCK_NOTE_MAX + 32u)
/* The range of the entries' names. Tokens are HLC timestamps, which stay below 2^60 until 2527. */
#define TOKEN_NAME_FIRST "0000000000000000"
#define TOKEN_NAME_END "1"

/* --- requests */

static struct table_builder request_begin(struct flow_lock *lock)
{
    struct table_builder request;

    table_build_begin(&request, lock->request, sizeof lock->request);
    return request;
}

static void request_list(struct table_builder *request)
{
    uint8_t buffer[TABLE_NAME_MAX];
    struct table_op get = {.kind = TABLE_GET, .range = table_range_of(SLICE_NONE, buffer)};

    table_build_op(request, &get);
}

static void request_lease(struct table_builder *request, enum table_op_kind verb, uint64_t token,
                          uint32_t ttl_ms)
{
    table_build_op(request, &(struct table_op){.kind = verb, .lease = token, .ttl_ms = ttl_ms});
}

static void request_end(struct flow_lock *lock, struct table_builder *request)
{
    struct op *op = &lock->flow.op;

    *op = lock->base;
    op->kind = OP_UPDATE;
    op->kv.update = UPDATE_TABLE;
    op->kv.body = table_build_end(request);
    ensure(!request->out.is_full);
    op->kv.returns_value = true;
    op->condition = op->etag_count = 0;
    op->wait_ms = 0;
}

/* Adds the condition that the entries in a range were created at `revision`; 0: there are none. */
static void request_if_created(struct table_builder *request, struct slice from, struct slice to,
                               uint64_t revision)
{
    table_build_if(request, &(struct table_condition){.range = {from, to},
                                                      .field = TABLE_CREATED,
                                                      .relation = TABLE_EQUAL,
                                                      .number = revision});
}

/* Ends a request whose "else" branch writes nothing. Both branches return the queue. */
static void request_list_and_end(struct flow_lock *lock, struct table_builder *request)
{
    request_list(request);
    table_build_else(request);
    request_list(request);
    request_end(lock, request);
}

static struct slice entry_encode(const struct flow_lock *lock, uint8_t buffer[ENTRY_SIZE_MAX])
{
    struct writer out = writer_over(buffer, ENTRY_SIZE_MAX);

    write_u8(&out, ENTRY_VERSION);
    write_u32(&out, lock->limit);
    write_u64(&out, lock->since_ms);
    write_u64(&out, lock->client);
    write_bytes(&out, lock->note, lock->note_size);
    ensure(!out.is_full);
    return writer_done(&out);
}

/* The proposer refuses this request on an ordinary table (table_admits), but an older proposer does
 * not. There the conditions protect a table with a name outside the range of tokens. One whose
 * names are all in that range, such as "007", does get the entry, which the flow then removes. */
void flow_queue_add(struct flow_lock *lock)
{
    uint8_t buffer[ENTRY_SIZE_MAX];
    struct table_builder request = request_begin(lock);
    struct table_op grant = {
        .kind = TABLE_GRANT, .flags = TABLE_SEQUENTIAL, .ttl_ms = lock->ttl_ms};
    struct table_op put = {.kind = TABLE_PUT, .flags = TABLE_SEQUENTIAL};
    struct slice unbounded = slice_of("", 1);

    put.value = entry_encode(lock, buffer);
    request_if_created(&request, unbounded, slice_text(TOKEN_NAME_FIRST), 0);
    request_if_created(&request, slice_text(TOKEN_NAME_END), unbounded, 0);
    table_build_then(&request);
    table_build_op(&request, &grant);
    table_build_op(&request, &put);
    request_list_and_end(lock, &request);
}

void flow_queue_renew(struct flow_lock *lock, uint64_t duplicate, bool rewrites)
{
    uint8_t buffer[ENTRY_SIZE_MAX], name[TABLE_SEQUENTIAL_SIZE];
    struct table_builder request = request_begin(lock);
    struct table_range range = {table_sequential_name(lock->token, name), SLICE_NONE};
    struct table_op put = {.kind = TABLE_PUT, .flags = TABLE_KEEP_LEASE, .range = range};

    request_if_created(&request, range.from, SLICE_NONE, lock->token);
    table_build_then(&request);
    request_lease(&request, lock->ttl_ms ? TABLE_GRANT : TABLE_RENEW, lock->token, lock->ttl_ms);
    if (duplicate)
        request_lease(&request, TABLE_REVOKE, duplicate, 0);
    if (rewrites) {
        put.value = entry_encode(lock, buffer);
        table_build_op(&request, &put);
    }
    request_list(&request);
    table_build_else(&request);
    if (duplicate)
        request_lease(&request, TABLE_RENEW, duplicate, 0);
    request_list(&request);
    request_end(lock, &request);
}

/* The condition protects a lease of an ordinary table whose id equals the token. */
void flow_queue_remove(struct flow_lock *lock)
{
    uint8_t name[TABLE_SEQUENTIAL_SIZE];
    struct table_builder request = request_begin(lock);

    request_if_created(&request, table_sequential_name(lock->token, name), SLICE_NONE, lock->token);
    table_build_then(&request);
    request_lease(&request, TABLE_REVOKE, lock->token, 0);
    request_list_and_end(lock, &request);
}

void flow_queue_probe(struct flow_lock *lock)
{
    struct table_builder request = request_begin(lock);

    table_build_then(&request);
    request_list_and_end(lock, &request);
}

struct op flow_queue_read(const struct op *base)
{
    struct op op = *base;

    op.kind = OP_GET;
    op.kv.is_fresh = true;
    op.consistency = CONSISTENCY_QUORUM;
    return op;
}

/* --- results */

static bool entry_decode(const struct table_entry *stored, struct lock_entry *entry)
{
    struct reader in = reader_over(stored->value);
    uint8_t name[TABLE_SEQUENTIAL_SIZE], version = read_u8(&in);

    entry->token = stored->created;
    entry->changed = stored->changed;
    entry->limit = read_u32(&in);
    entry->since_ms = read_u64(&in);
    entry->client = read_u64(&in);
    entry->note = read_slice(&in, reader_left(&in));
    return !in.is_bad && version == ENTRY_VERSION && stored->lease == stored->created &&
           slice_equal(stored->name, table_sequential_name(stored->created, name));
}

static enum status queue_append(struct lock_queue *queue, const struct table_entry *stored)
{
    struct lock_entry *entry = &queue->entries[queue->count];

    if (queue->count == TABLE_ENTRIES_MAX || !entry_decode(stored, entry))
        return STATUS_TYPE;
    if (queue->holders == queue->count && queue->count < entry->limit &&
        entry->limit == queue->entries[0].limit)
        queue->holders++;
    queue->count++;
    return STATUS_OK;
}

static enum status queue_of_table(struct slice body, struct lock_queue *queue)
{
    SCRATCH struct table table;
    enum status status = STATUS_OK;

    if (!table_read(body, &table))
        return STATUS_CORRUPT;
    for (uint32_t i = 0; i < table.entry_count && status == STATUS_OK; i++)
        status = queue_append(queue, &table.entries[i]);
    return status;
}

static enum status queue_of_reply(struct slice body, struct lock_queue *queue)
{
    struct table_reply reply;
    struct table_result result;
    struct table_entry stored;
    enum status status = STATUS_OK;

    if (!table_reply_open(body, &reply))
        return STATUS_CORRUPT;
    if (reply.outcome == TABLE_FULL)
        return STATUS_TOO_LARGE;
    queue->revision = reply.revision;
    queue->is_applied = reply.is_then && reply.revision != 0;
    queue->is_listed = reply.outcome == TABLE_THEN || reply.outcome == TABLE_ELSE;
    for (unsigned i = 0; i < reply.count; i++) {
        if (!table_reply_result(&reply, &result))
            return STATUS_CORRUPT;
        for (uint32_t k = 0; k < result.count && status == STATUS_OK; k++)
            status =
                table_reply_entry(&reply, &stored) ? queue_append(queue, &stored) : STATUS_CORRUPT;
    }
    return status;
}

enum status flow_lock_queue(const struct result *result, struct lock_queue *queue)
{
    const struct result_value *value = result->value_count > 0 ? result->values : NULL;

    queue->revision = 0;
    queue->count = queue->holders = 0;
    queue->is_applied = false;
    queue->is_listed = true;
    if (result->status == STATUS_MISSING || (value && value->is_tombstone))
        return STATUS_OK;
    if (result->status != STATUS_OK && result->status != STATUS_NOT_MODIFIED)
        return result->status;
    if (!value)
        return STATUS_CORRUPT;
    if (result->kind == OP_UPDATE)
        return queue_of_reply(value->body, queue);
    return value->type == TYPE_TABLE ? queue_of_table(value->body, queue) : STATUS_TYPE;
}

const struct lock_entry *flow_queue_find(const struct lock_queue *queue, uint64_t token)
{
    for (uint32_t i = 0; i < queue->count; i++)
        if (queue->entries[i].token == token)
            return &queue->entries[i];
    return NULL;
}
