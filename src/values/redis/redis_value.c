/* redis_value.c: a value while a command changes it. A collection is
 *
 *   type u8 | sequences x (size u32 | sequence) | its pages, if it is large (redis_page.c)
 *
 * a set, a hash and a list have one; a sorted set has two, by member and by score
 * (redis_zset.c), a stream four (redis_stream.h). A hash with expiring fields has three
 * (redis_hash_expiry.c), and begins with REDIS_EXPIRING_HASH | earliest expiry u64.
 *
 * It is decoded for the first command that reads it, and encoded after the last one, unless it
 * stays open (redis_open_value.c). Its body is then a summary:
 *
 *   REDIS_SUMMARY | earliest expiry u64 | weight u64 | type u8 | number u64 */
#include "op.h"
#include "redis_stream.h"
#include "redis_zset.h"

#define REDIS_SUMMARY 0xFFu
#define SUMMARY_SIZE 26u
#define SUMMARY_WEIGHT_AT 9u
#define SUMMARY_TYPE_AT 17u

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
    struct redis_parts parts;

    if (call->value->type == REDIS_NONE || call->value->type == type)
        return true;
    if (type == REDIS_STRING && call->value->type == REDIS_LONG_STRING)
        return redis_open(call, REDIS_LONG_STRING, &parts);
    return reply_refuse(call, REPLY_WRONG_TYPE);
}

static const uint8_t VALUE_SEQS[REDIS_TYPES] = {[REDIS_LIST] = 1,   [REDIS_SET] = 1,
                                                [REDIS_HASH] = 1,   [REDIS_ZSET] = 2,
                                                [REDIS_STREAM] = 4, [REDIS_LONG_STRING] = 1};

bool redis_is_summary(struct slice body)
{
    return body.size == SUMMARY_SIZE && body.data[0] == REDIS_SUMMARY;
}

struct slice redis_summary(const struct redis_call *call, const struct redis_parts *parts,
                           uint64_t number)
{
    struct writer out = writer_over(redis_room(call, SUMMARY_SIZE), SUMMARY_SIZE);
    uint64_t weight = 0;

    for (uint32_t i = 0; i < parts->count; i++)
        weight += parts->seqs[i].tree->all.size;
    write_u8(&out, REDIS_SUMMARY);
    write_u64(&out, parts->next_expiry);
    write_u64(&out, weight);
    write_u8(&out, (uint8_t)parts->type);
    write_u64(&out, number);
    return writer_done(&out);
}

enum redis_type redis_type_of(struct slice body)
{
    uint8_t type = body.size > 0 ? body.data[redis_is_summary(body) ? SUMMARY_TYPE_AT : 0] : 0;

    return type == REDIS_EXPIRING_HASH ? REDIS_HASH
           : redis_has_parts(type)     ? (enum redis_type)type
                                       : REDIS_NONE;
}

uint64_t redis_next_expiry(struct slice body)
{
    return body.size > 8 && (body.data[0] == REDIS_EXPIRING_HASH || redis_is_summary(body))
               ? bytes_load_u64(body.data + 1)
               : 0;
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

uint32_t redis_tree_count(enum redis_type type)
{
    return type == REDIS_HASH ? HASH_SEQS : VALUE_SEQS[type];
}

struct redis_parts redis_parts_new(const struct redis_call *call, enum redis_type type,
                                   struct redis_tree *trees)
{
    struct redis_parts parts = {.type = type, .count = VALUE_SEQS[type]};

    for (uint32_t i = 0; i < redis_tree_count(type); i++)
        parts.seqs[i] = (struct redis_seq){.call = call, .tree = &trees[i]};
    return parts;
}

void redis_parts_set_expiry(struct redis_parts *parts, uint64_t expiry)
{
    parts->next_expiry = expiry;
    parts->count = expiry ? HASH_SEQS : VALUE_SEQS[parts->type];
}

bool redis_parts_decode(const struct redis_call *call, struct slice body, struct redis_parts *parts)
{
    struct reader in = reader_over(body);
    struct slice seqs[REDIS_SEQS_MAX] = {{0}};
    struct redis_shelf shelf = {0};
    bool is_good = redis_type_of(body) == parts->type && !redis_is_summary(body);

    if (body.size == 0 || !is_good)
        return body.size == 0;
    parts->count = value_skip_head(&in);
    parts->next_expiry = redis_next_expiry(body);
    for (uint32_t i = 0; i < parts->count; i++)
        seqs[i] = read_slice(&in, read_u32(&in));
    if (reader_left(&in) > 0 && (call->edit->chunks || parts->seqs[0].tree->open))
        redis_shelf_read(call, &in, &shelf);
    for (uint32_t i = 0; i < shelf.count; i++)
        shelf.pages[i].open = parts->seqs[0].tree->open;
    for (uint32_t i = 0; i < parts->count && is_good; i++)
        is_good = redis_seq_decode(&parts->seqs[i], seqs[i], &shelf);
    return is_good && reader_is_done(&in);
}

/* Decodes a collection for the current step. */
static bool value_read(const struct redis_call *call, enum redis_type type, struct slice body,
                       struct redis_parts *parts)
{
    size_t size = redis_tree_count(type) * sizeof(struct redis_tree);

    *parts = redis_parts_new(call, type, memset(redis_room(call, size), 0, size));
    return redis_parts_decode(call, body, parts);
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
    if (type > REDIS_STRING || body.size == 0 || redis_has_chunks(body) ||
        !value_read(&unmetered, type, body, &parts))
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
    } else if (value->open ? !redis_change_reset(call, type, parts)
                           : !value_read(call, type, value->body, parts)) {
        return reply_refuse(call, "ERR the value is damaged");
    } else if (value->type != REDIS_NONE) {
        value->parts = *parts;
    }
    for (uint32_t i = 0; i < redis_tree_count(type); i++) {
        parts->seqs[i].call = call;
        parts->seqs[i].count = parts->seqs[i].tree->all.count;
    }
    return true;
}

void redis_close(struct redis_call *call, struct redis_parts *parts)
{
    if (parts->seqs[0].count == 0 && parts->type != REDIS_STREAM) {
        redis_drop(call);
        return;
    }
    if (parts->type == REDIS_HASH)
        redis_parts_set_expiry(parts, hash_first_expiry(parts));
    redis_put(call, parts->type, SLICE_NONE);
    call->value->parts = *parts;
}

struct slice redis_body(const struct redis_call *call, const struct redis_value *value)
{
    struct redis_layout layout;

    if (value->body.size > 0 || value->parts.count == 0)
        return value->body;
    layout = redis_layout_of(call, &value->parts);
    return redis_layout_encode(call, &layout);
}

/* --- chunks */

struct slice redis_body_to_store(struct redis_call *call)
{
    const struct chunk_store *chunks = call->edit->chunks;
    struct redis_value *value = call->value;
    struct redis_layout layout;
    struct redis_parts parts;

    if (!chunks || VALUE_SEQS[value->type] == 0 ||
        (value->body.size > 0 && value->body.size <= chunks->inline_max) ||
        !redis_open(call, value->type, &parts))
        return redis_body(call, value);
    layout = redis_layout_of(call, &parts);
    redis_pages_make(call, &layout);
    return redis_layout_encode(call, &layout);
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
        return redis_is_summary(body) ? bytes_load_u64(body.data + SUMMARY_WEIGHT_AT) : body.size;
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

enum status redis_parts_inline(const struct redis_call *call, const struct redis_parts *parts,
                               size_t most, struct slice *body)
{
    struct redis_layout layout;
    bool is_loaded = true;
    size_t size = 0;

    for (uint32_t i = 0; i < parts->count; i++)
        size += parts->seqs[i].tree->all.size + parts->seqs[i].tree->block_count * BLOCK_HEAD_SIZE;
    if (size > most)
        return STATUS_TOO_LARGE;
    for (uint32_t i = 0; i < parts->count; i++)
        for (struct redis_block *block = parts->seqs[i].tree->first; block; block = block->next)
            is_loaded &= redis_seq_has(&parts->seqs[i], block);
    if (!is_loaded)
        return STATUS_COLD;
    layout = redis_layout_of(call, parts);
    layout.is_inlined = true;
    *body = redis_layout_encode(call, &layout);
    return STATUS_OK;
}

enum status redis_inline_chunks(const struct redis_edit *edit, struct slice *body, size_t most)
{
    const struct redis_call call = {.edit = edit};
    struct redis_parts parts;

    if (!redis_has_chunks(*body))
        return STATUS_OK;
    if (!value_read(&call, redis_type_of(*body), *body, &parts))
        return STATUS_CORRUPT;
    return redis_parts_inline(&call, &parts, most, body);
}
