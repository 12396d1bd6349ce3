/* redis_value.c: a value while a command changes it. A collection is
 *
 *   type u8 | sequences x (size u32 | sequence) | its pages, if it is large (redis_page.c)
 *
 * a set, a hash and a list have one; a sorted set has two, by member and by score
 * (redis_zset.c), a stream four (redis_stream.h). A hash with expiring fields has three
 * (redis_hash_expiry.c), and begins with REDIS_EXPIRING_HASH | earliest expiry u64.
 *
 * It is taken apart for the first command that looks into it, and put together behind the last: a
 * step costs what it changes, however many there are. */
#include "op.h"
#include "redis_stream.h"
#include "redis_zset.h"

void *redis_room(const struct redis_call *call, size_t size)
{
    return call->edit->alloc(call->edit->context, size);
}

/* Returns the part of the metadata that still holds after the body has changed. */
static struct slice value_kept_meta(struct slice meta)
{
    for (struct reader in = reader_over(meta); reader_left(&in) > 0 && !in.is_bad;) {
        if (read_u8(&in) == META_DESCRIPTION)
            return slice_of(meta.data, in.at - 1);
        (void)read_slice(&in, read_u16(&in));
    }
    return meta;
}

void redis_put(struct redis_call *call, enum redis_type type, struct slice body)
{
    struct redis_value *value = call->value;

    if (value->type == REDIS_NONE) {
        value->meta = SLICE_NONE;
        value->expires = call->edit->default_expiry;
    } else if (value->meta.size > 0 && !slice_equal(body, value->body)) {
        value->meta = value_kept_meta(value->meta);
    }
    value->type = type;
    value->body = body;
    value->parts.count = 0;
    value->is_changed = true;
}

void redis_drop(struct redis_call *call)
{
    struct redis_value *value = call->value;

    value->is_changed |= value->type != REDIS_NONE;
    value->type = REDIS_NONE;
    value->body = value->meta = SLICE_NONE;
    value->parts.count = 0;
    value->expires = 0;
}

uint64_t redis_end(const struct redis_call *call, int64_t after_ms)
{
    uint64_t now = call->edit->wall_ms;

    if (after_ms < 0)
        return now > (uint64_t)-after_ms ? now + (uint64_t)after_ms : 1;
    return (uint64_t)after_ms > CRDT_EXPIRES_MAX - now ? CRDT_EXPIRES_MAX
                                                       : now + (uint64_t)after_ms;
}

void redis_until(struct redis_call *call, uint64_t wall_ms)
{
    call->value->expires = wall_ms;
    call->value->is_changed = true;
    if (wall_ms > 0 && wall_ms <= call->edit->wall_ms)
        redis_drop(call);
}

bool redis_is(struct redis_call *call, enum redis_type type)
{
    if (call->value->type == REDIS_NONE || call->value->type == type)
        return true;
    return reply_refuse(call, "WRONGTYPE Operation against a key holding the wrong kind of value");
}

static const uint8_t VALUE_SEQS[REDIS_TYPES] = {
    [REDIS_LIST] = 1, [REDIS_SET] = 1, [REDIS_HASH] = 1, [REDIS_ZSET] = 2, [REDIS_STREAM] = 4};

enum redis_type redis_type_of(struct slice body)
{
    uint8_t type = body.size > 0 ? body.data[0] : REDIS_NONE;

    return type == REDIS_EXPIRING_HASH ? REDIS_HASH
           : type < REDIS_STRING       ? (enum redis_type)type
                                       : REDIS_NONE;
}

uint64_t redis_next_expiry(struct slice body)
{
    return body.size > 8 && body.data[0] == REDIS_EXPIRING_HASH ? bytes_load_u64(body.data + 1) : 0;
}

/* Skips the bytes before the sequences of a value, and returns how many sequences it has. */
static uint32_t value_skip_head(struct reader *in)
{
    uint8_t type = read_u8(in);

    if (type != REDIS_EXPIRING_HASH)
        return type < REDIS_TYPES ? VALUE_SEQS[type] : 0;
    (void)read_u64(in);
    return HASH_SEQS;
}

/* Takes a value apart; SLICE_NONE: an empty one. */
static bool value_read(const struct redis_call *call, enum redis_type type, struct slice body,
                       struct redis_parts *parts)
{
    struct reader in = reader_over(body);
    struct slice seqs[REDIS_SEQS_MAX] = {{0}};
    struct redis_shelf shelf = {0};
    bool is_good = true;

    *parts = (struct redis_parts){.type = type, .count = VALUE_SEQS[type]};
    if (body.size > 0) {
        parts->count = value_skip_head(&in);
        parts->next_expiry = redis_next_expiry(body);
        is_good = redis_type_of(body) == type;
    }
    for (uint32_t i = 0; i < parts->count && body.size > 0; i++)
        seqs[i] = read_slice(&in, read_u32(&in));
    if (reader_left(&in) > 0 && call->edit->chunks)
        redis_shelf_read(call, &in, &shelf);
    for (uint32_t i = 0; i < parts->count && is_good; i++)
        is_good = redis_seq_open(&parts->seqs[i], call, seqs[i], &shelf);
    return is_good && reader_is_done(&in);
}

/* Returns whether the keys are in strictly ascending order, which every lookup relies on. */
static bool value_is_sorted(const struct redis_seq *seq)
{
    struct slice previous = SLICE_NONE;

    for (struct redis_at at = {0}; redis_seq_read(seq, &at); redis_seq_next(seq, &at)) {
        if (previous.data && slice_compare(previous, at.key) >= 0)
            return false;
        previous = at.key;
    }
    return true;
}

bool redis_is_sound(const struct redis_call *call, enum redis_type type, struct slice body)
{
    struct redis_call unmetered = {.edit = call->edit}; /* a script pays only for the bytes */
    struct redis_parts parts;

    if (type == REDIS_STRING)
        return true;
    if (body.size == 0 || redis_has_chunks(body) || !value_read(&unmetered, type, body, &parts))
        return false;
    for (uint32_t i = 0; i < parts.count; i++)
        if (!redis_seq_is_sound(&parts.seqs[i]) ||
            (type != REDIS_LIST && !value_is_sorted(&parts.seqs[i])))
            return false;
    if (type == REDIS_STREAM)
        return stream_is_valid(&(struct stream){.call = &unmetered, .parts = parts});
    if (type == REDIS_HASH)
        return parts.count == 1 || hash_is_sound(&parts);
    return type != REDIS_ZSET || zset_is_sound(&parts);
}

bool redis_open(struct redis_call *call, enum redis_type type, struct redis_parts *parts)
{
    struct redis_value *value = call->value;

    if (!redis_is(call, type))
        return false;
    if (value->parts.count > 0) {
        *parts = value->parts;
    } else if (!value_read(call, type, value->body, parts)) {
        return reply_refuse(call, "ERR the value is damaged");
    } else if (value->type != REDIS_NONE) {
        value->parts = *parts;
    }
    for (uint32_t i = 0; i < REDIS_SEQS_MAX; i++)
        parts->seqs[i].call = call;
    return true;
}

static struct slice value_write(const struct redis_call *call, struct redis_parts *parts)
{
    size_t size = (parts->next_expiry ? 9 : 1) + redis_pages_size(redis_pages_count(parts));
    struct writer out;

    for (uint32_t i = 0; i < parts->count; i++)
        size += 4 + redis_seq_size(&parts->seqs[i]);
    out = writer_over(redis_room(call, size), size);
    write_u8(&out, parts->next_expiry ? REDIS_EXPIRING_HASH : (uint8_t)parts->type);
    if (parts->next_expiry)
        write_u64(&out, parts->next_expiry);
    for (uint32_t i = 0; i < parts->count; i++) {
        write_u32(&out, (uint32_t)redis_seq_size(&parts->seqs[i]));
        redis_seq_write(&parts->seqs[i], &out);
    }
    redis_pages_write(parts, &out);
    return writer_done(&out);
}

void redis_close(struct redis_call *call, struct redis_parts *parts)
{
    if (parts->seqs[0].count == 0 && parts->type != REDIS_STREAM) {
        redis_drop(call);
        return;
    }
    if (parts->type == REDIS_HASH) {
        parts->next_expiry = hash_first_expiry(parts);
        parts->count = parts->next_expiry ? HASH_SEQS : 1;
    }
    redis_put(call, parts->type, SLICE_NONE);
    call->value->parts = *parts;
}

struct slice redis_body(const struct redis_call *call, const struct redis_value *value)
{
    struct redis_parts parts;

    if (value->body.size > 0 || value->parts.count == 0)
        return value->body;
    parts = value->parts;
    return value_write(call, &parts);
}

void redis_shut(struct redis_call *call)
{
    call->value->body = redis_body(call, call->value);
    call->value->parts.count = 0;
}

/* --- pages */

void redis_page(struct redis_call *call)
{
    const struct chunk_store *pages = call->edit->chunks;
    struct redis_value *value = call->value;
    struct redis_parts parts;

    if (pages && value->is_changed && VALUE_SEQS[value->type] > 0 &&
        (value->body.size == 0 || value->body.size > pages->inline_max) &&
        redis_open(call, value->type, &parts) && redis_pages_make(call, &parts))
        redis_close(call, &parts);
}

void redis_list_chunks(struct slice body, void (*tell)(void *context, const uint8_t *name),
                       void *context)
{
    struct reader in = reader_over(body);
    uint32_t count = value_skip_head(&in);

    for (uint32_t i = 0; i < count; i++)
        (void)read_slice(&in, read_u32(&in));
    while (count > 0 && reader_left(&in) > 0) {
        struct slice name = read_slice(&in, CHUNK_NAME_SIZE);

        (void)read_u32(&in);
        if (!in.is_bad)
            tell(context, name.data);
    }
}

uint64_t redis_weight(struct slice body)
{
    struct reader in = reader_over(body);
    uint32_t count = value_skip_head(&in);
    uint64_t weight = 0;

    if (count == 0)
        return body.size;
    for (uint32_t i = 0; i < count; i++) {
        struct reader seq = reader_over(read_slice(&in, read_u32(&in)));

        for (uint32_t boxes = read_u32(&seq); boxes > 0 && !seq.is_bad; boxes--) {
            (void)read_u32(&seq); /* entries */
            weight += read_u32(&seq);
        }
    }
    return weight;
}

static void value_has_page(void *context, const uint8_t *name)
{
    (void)name;
    *(bool *)context = true;
}

bool redis_has_chunks(struct slice body)
{
    bool has_page = false;

    redis_list_chunks(body, value_has_page, &has_page);
    return has_page;
}

enum status redis_inline_chunks(const struct redis_edit *edit, struct slice *body, size_t most)
{
    const struct redis_call call = {.edit = edit};
    struct redis_parts parts;
    size_t size = 0;

    if (!redis_has_chunks(*body))
        return STATUS_OK;
    if (!value_read(&call, redis_type_of(*body), *body, &parts))
        return STATUS_CORRUPT;
    for (uint32_t i = 0; i < parts.count; i++)
        for (uint32_t k = 0; k < parts.seqs[i].box_count; k++)
            size += parts.seqs[i].boxes[k].size + 8;
    if (size > most)
        return STATUS_TOO_LARGE;
    for (uint32_t i = 0; i < parts.count; i++)
        redis_seq_whole(&parts.seqs[i]);
    if (edit->chunks->is_missing)
        return STATUS_COLD;
    *body = value_write(&call, &parts);
    return STATUS_OK;
}
