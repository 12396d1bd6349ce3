/* redis_key.c: commands about a key of any type. */
#include <stdio.h>

#include "files.h"
#include "hash.h"
#include "redis_room.h"

static bool key_is(const struct redis_call *call)
{
    return call->value->type != REDIS_NONE;
}

void redis_cmd_del(struct redis_call *call)
{
    reply_number(call, key_is(call));
    redis_drop(call);
}

void redis_cmd_exists(struct redis_call *call)
{
    reply_number(call, key_is(call));
}

static const char *const NAMES[REDIS_TYPES] = {
    [REDIS_NONE] = "none",     [REDIS_LIST] = "list",         [REDIS_SET] = "set",
    [REDIS_HASH] = "hash",     [REDIS_ZSET] = "zset",         [REDIS_STREAM] = "stream",
    [REDIS_STRING] = "string", [REDIS_LONG_STRING] = "string"};

void redis_cmd_type(struct redis_call *call)
{
    reply_text(call, "+");
    reply_text(call, NAMES[call->value->type]);
    reply_text(call, "\r\n");
}

const char *redis_type_name(struct slice body)
{
    return NAMES[redis_type_of(body)];
}

/* --- when it ends */

static void key_expire_at(struct redis_call *call, unsigned unit)
{
    uint64_t ends = call->value->expires, when;
    unsigned has;

    if (!redis_expiry_conditions(call, call->count, &has) || !redis_when(call, 2, unit, &when))
        return;
    if (!key_is(call) || !redis_expiry_is_allowed(has, ends, when)) {
        reply_number(call, 0);
        return;
    }
    redis_until(call, when);
    reply_number(call, 1);
}

void redis_cmd_expire(struct redis_call *call)
{
    key_expire_at(call, OPTION_EX);
}

void redis_cmd_pexpire(struct redis_call *call)
{
    key_expire_at(call, OPTION_PX);
}

void redis_cmd_expireat(struct redis_call *call)
{
    key_expire_at(call, OPTION_EXAT);
}

void redis_cmd_pexpireat(struct redis_call *call)
{
    key_expire_at(call, OPTION_PXAT);
}

void redis_cmd_persist(struct redis_call *call)
{
    bool ends = key_is(call) && call->value->expires > 0;

    if (ends)
        redis_until(call, 0);
    reply_number(call, ends);
}

/* Tells the end, from some time on, in units of so many ms. */
static void key_tell_end(struct redis_call *call, uint64_t from, unsigned unit)
{
    uint64_t ends = call->value->expires;

    if (!key_is(call))
        reply_number(call, -2);
    else if (ends == 0)
        reply_number(call, -1);
    else
        reply_number(call, (int64_t)((ends > from ? ends - from : 0) + unit / 2) / unit);
}

void redis_cmd_ttl(struct redis_call *call)
{
    key_tell_end(call, call->edit->wall_ms, 1000);
}

void redis_cmd_pttl(struct redis_call *call)
{
    key_tell_end(call, call->edit->wall_ms, 1);
}

void redis_cmd_expiretime(struct redis_call *call)
{
    key_tell_end(call, 0, 1000);
}

void redis_cmd_pexpiretime(struct redis_call *call)
{
    key_tell_end(call, 0, 1);
}

/* --- serialized values, which other clusters can restore, but Redis cannot:
 *
 *   "G1" | enum redis_type | body
 *   "G2" | enum redis_type | body | u64 hash of all earlier bytes
 *   "G2" | DUMP_WITH_META | size u16 | metadata | string | u64 hash of all earlier bytes */

#define DUMP_SIZE 3u
#define DUMP_WITH_META (0x80u | REDIS_STRING)

static bool dump_has_checksum(struct slice dump)
{
    return dump.size >= DUMP_SIZE + sizeof(uint64_t) && slice_has_prefix(dump, slice_text("G2"));
}

/* Returns the metadata that a copy of a value gets at `wall_ms`. */
static struct slice key_copied_meta(const struct redis_call *call, const struct redis_value *value,
                                    uint64_t wall_ms)
{
    struct writer out;

    if (value->meta.size == 0 || value->type != REDIS_STRING)
        return SLICE_NONE;
    out = writer_over(redis_room(call, value->meta.size), value->meta.size);
    file_meta_copy(value->meta, value->body.size, wall_ms, &out);
    return writer_done(&out);
}

struct slice redis_dump(const struct redis_call *call, const struct redis_value *value)
{
    struct slice meta = key_copied_meta(call, value, 0);
    size_t size = DUMP_SIZE + 2 + meta.size + value->body.size + sizeof(uint64_t);
    struct writer out = writer_over(redis_room(call, size), size);

    write_slice(&out, slice_text("G2"));
    write_u8(&out, (uint8_t)(meta.size > 0 ? DUMP_WITH_META : value->type));
    if (meta.size > 0)
        write_u16(&out, (uint16_t)meta.size);
    write_slice(&out, meta);
    write_slice(&out, value->body);
    write_u64(&out, hash_xxh64(0, out.data, out.size));
    return writer_done(&out);
}

/* Sets a value to that of the key without chunks, unless it has more than `most` bytes. */
static enum status key_read_whole(struct redis_call *call, size_t most, struct redis_value *whole)
{
    struct redis_parts parts;

    *whole = *call->value;
    if (whole->type == REDIS_STRING)
        return STATUS_OK;
    if (!redis_open(call, whole->type, &parts))
        return STATUS_CORRUPT;
    if (whole->type != REDIS_LONG_STRING)
        return redis_parts_inline(call, &parts, most, &whole->body);
    if (redis_text_size(call) > most)
        return STATUS_TOO_LARGE;
    whole->type = REDIS_STRING;
    whole->body = redis_text_read(call, 0, SIZE_MAX);
    return redis_is_void(call) ? STATUS_COLD : STATUS_OK;
}

/* A payload must fit into an argument of RESTORE. */
void redis_cmd_dump(struct redis_call *call)
{
    size_t most = instant_min(call->reply->max, STRING_SIZE_MAX);
    struct redis_value whole;
    struct slice dump = SLICE_NONE;
    enum status status = key_is(call) ? key_read_whole(call, most, &whole) : STATUS_MISSING;

    if (status == STATUS_OK)
        dump = redis_dump(call, &whole);
    if (status == STATUS_TOO_LARGE && most < STRING_SIZE_MAX)
        call->is_too_long = true; /* a program may have a larger reply */
    else if (status == STATUS_TOO_LARGE || dump.size > STRING_SIZE_MAX)
        reply_error(call, "ERR the value is too large to read at once: the limit is 64 MiB");
    else if (status == STATUS_OK)
        reply_bulk(call, dump);
    else if (status != STATUS_CORRUPT) /* which redis_open has reported */
        reply_null(call);
}

/* REPLACE, ABSTTL, IDLETIME n, FREQ n. False: an error is replied. */
static bool key_restore_options(struct redis_call *call, bool *replaces, bool *is_time)
{
    for (uint32_t i = 4; i < call->count; i++) {
        if (redis_word(call->args[i], "replace")) {
            *replaces = true;
        } else if (redis_word(call->args[i], "absttl")) {
            *is_time = true;
        } else if (i + 1 < call->count &&
                   (redis_word(call->args[i], "idletime") || redis_word(call->args[i], "freq"))) {
            i++;
        } else {
            return reply_refuse(call, REPLY_SYNTAX);
        }
    }
    return true;
}

struct redis_value redis_dumped(const struct redis_call *call, struct slice dump)
{
    bool is_valid = dump.size >= DUMP_SIZE && slice_has_prefix(dump, slice_text("G1"));
    bool has_checksum = dump_has_checksum(dump);
    struct redis_value value = {.type = REDIS_NONE};
    struct reader in;
    uint8_t type;

    if (has_checksum) {
        dump.size -= sizeof(uint64_t);
        is_valid = bytes_load_u64(dump.data + dump.size) == hash_xxh64(0, dump.data, dump.size);
    }
    in = reader_over(dump);
    (void)read_u16(&in);
    type = read_u8(&in);
    if (type == DUMP_WITH_META && has_checksum) {
        value.meta = read_slice(&in, read_u16(&in));
        type = REDIS_STRING;
    }
    value.body = read_slice(&in, reader_left(&in));
    if (is_valid && !in.is_bad && value.meta.size <= META_GIVEN_MAX && type != REDIS_NONE &&
        type < REDIS_TYPES && redis_is_sound(call, (enum redis_type)type, value.body))
        value.type = (enum redis_type)type;
    value.meta = key_copied_meta(call, &value, call->edit->wall_ms);
    return value;
}

void redis_cmd_restore(struct redis_call *call)
{
    struct slice body = call->edit->restored;
    struct redis_value dumped =
        body.size > 0 ? (struct redis_value){.type = redis_type_of(body), .body = body}
                      : redis_dumped(call, call->args[3]);
    bool replaces = false, is_time = false;
    int64_t ttl;

    if (!key_restore_options(call, &replaces, &is_time))
        return;
    if (key_is(call) && !replaces) {
        reply_error(call, "BUSYKEY Target key name already exists.");
        return;
    }
    if (!redis_arg_integer(call, 2, &ttl))
        return;
    if (ttl < 0) {
        reply_error(call, "ERR Invalid TTL value, must be >= 0");
    } else if (dumped.type == REDIS_NONE) {
        reply_error(call, "ERR DUMP payload version or checksum are wrong");
    } else {
        redis_drop(call);
        redis_put(call, dumped.type, dumped.body);
        call->value->meta = dumped.meta;
        if (ttl > 0)
            redis_until(call, is_time ? (uint64_t)ttl : redis_end(call, ttl));
        reply_text(call, "+OK\r\n");
    }
}

/* --- OBJECT */

#define SMALL_SIZE 64u /* bytes of a member that Redis packs */

/* Whether Redis would pack a collection: few entries, and small ones. */
static bool key_is_small(struct redis_call *call, uint64_t most)
{
    struct redis_parts parts;
    struct redis_at at = {0};

    if (!redis_open(call, call->value->type, &parts) || parts.seqs[0].count > most)
        return false;
    for (; redis_seq_read(&parts.seqs[0], &at); redis_seq_next(&parts.seqs[0], &at))
        if (at.key.size > SMALL_SIZE || at.item.size > SMALL_SIZE)
            return false;
    return true;
}

static bool key_has_integers(struct redis_call *call)
{
    struct redis_parts parts;
    struct redis_at at = {0};
    int64_t number;

    if (!redis_open(call, REDIS_SET, &parts) || parts.seqs[0].count > 512)
        return false;
    for (; redis_seq_read(&parts.seqs[0], &at); redis_seq_next(&parts.seqs[0], &at))
        if (!redis_integer(at.key, &number))
            return false;
    return true;
}

/* What redis-server 7.0 would store the value as, if it were new. */
static const char *key_encoding(struct redis_call *call)
{
    int64_t number;

    switch (call->value->type) {
    case REDIS_STRING:
        if (redis_integer(call->value->body, &number))
            return "int";
        return call->value->body.size <= 44 ? "embstr" : "raw";
    case REDIS_LONG_STRING:
        return "raw";
    case REDIS_LIST:
        return "quicklist";
    case REDIS_SET:
        return key_has_integers(call) ? "intset" : "hashtable";
    case REDIS_HASH:
        return hash_next_expiry(call->value) == 0 && key_is_small(call, 512) ? "listpack"
                                                                             : "hashtable";
    case REDIS_ZSET:
        return key_is_small(call, 128) ? "listpack" : "skiplist";
    case REDIS_STREAM:
    case REDIS_NONE:
    case REDIS_TYPES:
        break;
    }
    return "stream";
}

void redis_cmd_object(struct redis_call *call)
{
    static const char *const words[] = {"encoding", "refcount", "idletime", "freq"};
    char why[200] = "";
    int64_t number;
    unsigned i = 0;

    while (i < 4 && !redis_word(call->args[1], words[i]))
        i++;
    if (i == 4)
        snprintf(why, sizeof why, "ERR unknown subcommand '%.*s'. Try OBJECT HELP.",
                 (int)(call->args[1].size < 128 ? call->args[1].size : 128),
                 (const char *)call->args[1].data);
    else if (call->count != 3)
        snprintf(why, sizeof why, "ERR wrong number of arguments for 'object|%s' command",
                 words[i]);
    if (*why)
        reply_error(call, why);
    else if (!key_is(call))
        reply_null(call);
    else if (i == 0)
        reply_bulk(call, slice_text(key_encoding(call)));
    else if (i == 1) /* Redis shares small numbers */
        reply_number(call, call->value->type == REDIS_STRING &&
                                   redis_integer(call->value->body, &number) && number >= 0 &&
                                   number < 10000
                               ? INT32_MAX
                               : 1);
    else if (i == 2)
        reply_error(call, "ERR idle time not tracked: reads of a key are not recorded");
    else
        reply_error(call, "ERR An LFU maxmemory policy is not selected, access frequency not "
                          "tracked. Please note that when switching between policies at runtime "
                          "LRU and LFU data will take some time to adjust.");
}

/* MEMORY USAGE key, as scripts ask for it: the bytes of the key and of what it holds. */
void redis_cmd_memory(struct redis_call *call)
{
    enum redis_type type = call->value->type;
    uint64_t size = call->args[2].size + call->value->body.size;
    struct redis_parts parts;

    if (!redis_word(call->args[1], "usage")) {
        reply_error(call, REPLY_SYNTAX);
        return;
    }
    if (!key_is(call)) {
        reply_null(call);
        return;
    }
    if (type != REDIS_STRING) {
        if (!redis_open(call, type, &parts))
            return;
        size = call->args[2].size;
        for (uint32_t i = 0; i < parts.count; i++)
            size += parts.seqs[i].tree->all.size;
    }
    reply_number(call, (int64_t)size);
}
