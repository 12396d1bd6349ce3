/* redis_hash_expiry.c: hash fields that expire (docs/internals/deletion.md#hash-fields).
 *
 * Besides its fields, such a hash has two sorted sequences, with one entry for each expiring field:
 *
 *   HASH_EXPIRIES   field -> expiry u64
 *   HASH_SCHEDULE   expiry u64 | field
 *
 * Every command first removes the fields that are due, so no handler ever sees one. */
#include "redis_room.h"

#define TIME_SIZE 8u

/* The replies for one field. */
enum { FIELD_ABSENT = -2, FIELD_PERSISTENT, FIELD_REFUSED, FIELD_CHANGED, FIELD_DELETED };

/* --- the sequences */

/* Returns the expiry of a field, or 0. */
static uint64_t expiry_of(const struct redis_parts *hash, struct slice field)
{
    struct redis_at at;

    return hash->seqs[HASH_EXPIRIES].count > 0 &&
                   redis_seq_find(&hash->seqs[HASH_EXPIRIES], field, &at) &&
                   at.item.size == TIME_SIZE
               ? bytes_load_u64(at.item.data)
               : 0;
}

static struct slice expiry_key(const struct redis_parts *hash, struct slice field, uint64_t expiry)
{
    size_t size = TIME_SIZE + field.size;
    struct writer out = writer_over(redis_room(hash->seqs[HASH_FIELDS].call, size), size);

    write_u64(&out, expiry);
    write_slice(&out, field);
    return writer_done(&out);
}

static bool expiry_has_field(const struct redis_parts *hash, struct slice field)
{
    struct redis_at at;

    return redis_seq_find(&hash->seqs[HASH_FIELDS], field, &at);
}

bool hash_set_expiry(struct redis_parts *hash, struct slice field, uint64_t expiry)
{
    uint64_t old = expiry_of(hash, field);

    if (old == expiry)
        return false;
    if (old)
        (void)redis_seq_drop(&hash->seqs[HASH_SCHEDULE], expiry_key(hash, field, old));
    if (expiry) {
        struct slice key = expiry_key(hash, field, expiry);

        (void)redis_seq_put(&hash->seqs[HASH_SCHEDULE], key, SLICE_NONE);
        (void)redis_seq_put(&hash->seqs[HASH_EXPIRIES], field, slice_of(key.data, TIME_SIZE));
    } else {
        (void)redis_seq_drop(&hash->seqs[HASH_EXPIRIES], field);
    }
    return true;
}

bool hash_drop(struct redis_parts *hash, struct slice field)
{
    (void)hash_set_expiry(hash, field, 0);
    return redis_seq_drop(&hash->seqs[HASH_FIELDS], field);
}

uint64_t hash_first_expiry(const struct redis_parts *hash)
{
    struct redis_at at = {0};

    if (hash->seqs[HASH_SCHEDULE].count == 0)
        return 0;
    /* If a chunk is missing, the steps run again. Until then, the hash must keep its form. */
    return redis_seq_read(&hash->seqs[HASH_SCHEDULE], &at) && at.key.size >= TIME_SIZE
               ? bytes_load_u64(at.key.data)
               : CRDT_EXPIRES_MAX;
}

bool hash_is_sound(const struct redis_parts *hash)
{
    const struct redis_seq *schedule = &hash->seqs[HASH_SCHEDULE];

    for (struct redis_at at = {0}; redis_seq_read(schedule, &at); redis_seq_next(schedule, &at)) {
        struct reader in = reader_over(at.key);
        uint64_t expiry = read_u64(&in);
        struct slice field = read_slice(&in, reader_left(&in));

        if (in.is_bad || expiry == 0 || expiry > CRDT_EXPIRES_MAX ||
            expiry_of(hash, field) != expiry || !expiry_has_field(hash, field))
            return false;
    }
    return schedule->count > 0 && schedule->count == hash->seqs[HASH_EXPIRIES].count &&
           hash->next_expiry == hash_first_expiry(hash);
}

/* --- expiry */

uint64_t hash_next_expiry(const struct redis_value *value)
{
    if (value->type != REDIS_HASH)
        return 0;
    return value->parts.count > 0 ? value->parts.next_expiry : redis_next_expiry(value->body);
}

static void expiry_remove_due(struct redis_call *call, struct redis_parts *hash)
{
    struct redis_seq *schedule = &hash->seqs[HASH_SCHEDULE];
    uint64_t count = 0;
    struct redis_at at = {0};

    for (; redis_seq_read(schedule, &at) && at.key.size >= TIME_SIZE &&
           bytes_load_u64(at.key.data) <= call->edit->wall_ms;
         redis_seq_next(schedule, &at), count++) {
        struct slice field = slice_of(at.key.data + TIME_SIZE, at.key.size - TIME_SIZE);

        if (redis_seq_drop(&hash->seqs[HASH_FIELDS], field))
            (void)redis_seq_drop(&hash->seqs[HASH_EXPIRIES], field);
    }
    at = (struct redis_at){0};
    redis_seq_remove_many(schedule, &at, count);
    call->value->expired_fields += count;
}

void hash_expire(struct redis_call *call, bool writes)
{
    struct redis_value *value = call->value;
    uint64_t next = hash_next_expiry(value);
    size_t reply_size = call->reply->size;
    bool was_changed = value->is_changed;
    struct redis_parts hash;

    if (next != 0 && next <= call->edit->wall_ms && redis_open(call, REDIS_HASH, &hash)) {
        expiry_remove_due(call, &hash);
        redis_close(call, &hash);
        value->is_changed = was_changed;
        value->has_expired_fields = true;
    }
    call->reply->size = reply_size; /* the command itself reports a damaged value */
    if (!writes || !value->has_expired_fields)
        return;
    value->has_expired_fields = false;
    value->is_changed = true;
    redis_event_add(call, KEY_EVENT_HEXPIRED);
    if (value->type == REDIS_NONE)
        redis_event_add(call, KEY_EVENT_DEL);
}

/* --- commands */

/* What a command does to the expiry of its fields. */
struct expiry_request {
    unsigned has;   /* OPTION_* */
    uint32_t first; /* the argument of the first field */
    uint64_t when;  /* 0: the command has no time */
    bool is_past;   /* the fields are deleted */
};

/* Returns the index of the word FIELDS, searching from `at` on, or else one near the end. */
static uint32_t expiry_find_fields(const struct redis_call *call, uint32_t at)
{
    while (at + 1 < call->count && !redis_word(call->args[at], "fields"))
        at++;
    return at;
}

/* Reads the time in argument `at`, unless that is 0, and opens the hash. */
static bool expiry_open(struct redis_call *call, struct expiry_request *request, uint32_t at,
                        struct redis_parts *hash)
{
    if (at > 0 &&
        !redis_when(call, at,
                    (request->has & OPTIONS_TIME) | OPTION_NOT_NEGATIVE | OPTION_UNCLAMPED,
                    &request->when))
        return false;
    request->is_past = request->when > 0 && request->when <= call->edit->wall_ms;
    return redis_open(call, REDIS_HASH, hash);
}

/* Reads the options and fields of HGETEX or HSETEX, and opens the hash. */
static bool expiry_read_options(struct redis_call *call, unsigned allowed,
                                struct expiry_request *request, struct redis_parts *hash)
{
    static const unsigned exclusive[] = {OPTION_NX | OPTION_XX, OPTION_FNX | OPTION_FXX,
                                         OPTIONS_TIME | OPTION_KEEPTTL | OPTION_PERSIST};
    uint32_t end = expiry_find_fields(call, 2), time_at = 0;

    *request = (struct expiry_request){.first = end + 2};
    for (uint32_t i = 2; i < end && end + 1 < call->count; i++) {
        unsigned bit = redis_option(call->args[i]) & (allowed | OPTIONS_TIME);

        for (size_t k = 0; k < sizeof exclusive / sizeof *exclusive; k++)
            bit = (bit & exclusive[k]) && (request->has & exclusive[k] & ~bit) ? 0 : bit;
        if (!bit || ((bit & OPTIONS_TIME) && (time_at = ++i) == end))
            return reply_refuse(call, REPLY_SYNTAX);
        request->has |= bit;
    }
    return redis_arg_fields(call, end, allowed & OPTION_FNX ? 2 : 1) &&
           expiry_open(call, request, time_at, hash);
}

/* Applies a request to one field, and returns its reply. */
static int expiry_apply(struct redis_parts *hash, struct slice field,
                        const struct expiry_request *request)
{
    if (!expiry_has_field(hash, field))
        return FIELD_ABSENT;
    if (!redis_expiry_is_allowed(request->has, expiry_of(hash, field), request->when))
        return FIELD_REFUSED;
    if (request->is_past)
        return hash_drop(hash, field) ? FIELD_DELETED : FIELD_ABSENT;
    return hash_set_expiry(hash, field, request->when) || request->when ? FIELD_CHANGED
                                                                        : FIELD_PERSISTENT;
}

/* Applies a request to all its fields. The reply has their values, or else the outcomes. */
static void expiry_apply_all(struct redis_call *call, struct redis_parts *hash,
                             const struct expiry_request *request, bool has_values)
{
    bool applies = !has_values || request->has != 0, is_changed = false;
    struct redis_at at;

    reply_list(call, call->count - request->first);
    for (uint32_t i = request->first; i < call->count; i++) {
        int outcome;

        if (has_values && redis_seq_find(&hash->seqs[HASH_FIELDS], call->args[i], &at))
            reply_bulk(call, at.item);
        else if (has_values)
            reply_null(call);
        outcome = applies ? expiry_apply(hash, call->args[i], request) : FIELD_REFUSED;
        is_changed |= outcome >= FIELD_CHANGED;
        call->value->expired_fields += outcome == FIELD_DELETED;
        if (!has_values)
            reply_number(call, outcome);
    }
    if (!is_changed)
        return;
    redis_close(call, hash);
    call->side_event = request->is_past ? KEY_EVENT_HEXPIRED_AT_ONCE
                       : request->when  ? KEY_EVENT_HEXPIRE
                                        : KEY_EVENT_HPERSIST;
}

/* Returns the unit of a command by its name, as one of OPTIONS_TIME. */
static unsigned expiry_unit(const struct redis_call *call)
{
    struct slice name = call->args[0];
    bool is_ms = (name.data[1] | 32) == 'p';

    if (name.size - is_ms > strlen("hexpire"))
        return is_ms ? OPTION_PXAT : OPTION_EXAT;
    return is_ms ? OPTION_PX : OPTION_EX;
}

/* HEXPIRE, HEXPIREAT, HPEXPIRE and HPEXPIREAT */
void redis_cmd_hexpire(struct redis_call *call)
{
    uint32_t end = expiry_find_fields(call, 3);
    struct expiry_request request = {.first = end + 2};
    struct redis_parts hash;

    if ((end + 1 < call->count && !redis_expiry_conditions(call, end, &request.has)) ||
        !redis_arg_fields(call, end, 1))
        return;
    request.has |= expiry_unit(call);
    if (expiry_open(call, &request, 2, &hash))
        expiry_apply_all(call, &hash, &request, false);
}

void redis_cmd_hpersist(struct redis_call *call)
{
    struct redis_parts hash;

    if (redis_arg_fields(call, 2, 1) && redis_open(call, REDIS_HASH, &hash))
        expiry_apply_all(call, &hash, &(struct expiry_request){.first = 4}, false);
}

void redis_cmd_hgetex(struct redis_call *call)
{
    struct expiry_request request;
    struct redis_parts hash;

    if (expiry_read_options(call, OPTION_PERSIST, &request, &hash))
        expiry_apply_all(call, &hash, &request, true);
}

void redis_cmd_hsetex(struct redis_call *call)
{
    struct expiry_request request;
    struct redis_parts hash;
    bool is_allowed;

    if (!expiry_read_options(call, OPTION_NX | OPTION_XX | OPTION_FNX | OPTION_FXX | OPTION_KEEPTTL,
                             &request, &hash))
        return;
    is_allowed = !(request.has & (call->value->type == REDIS_NONE ? OPTION_XX : OPTION_NX));
    for (uint32_t i = request.first; i < call->count && (request.has & (OPTION_FNX | OPTION_FXX));
         i += 2)
        is_allowed &= expiry_has_field(&hash, call->args[i]) == !!(request.has & OPTION_FXX);
    reply_number(call, is_allowed);
    if (!is_allowed || (request.is_past && call->value->type == REDIS_NONE))
        return;
    for (uint32_t i = request.first; i < call->count; i += 2) {
        if (request.is_past) {
            call->value->expired_fields += hash_drop(&hash, call->args[i]);
            continue;
        }
        (void)redis_seq_put(&hash.seqs[HASH_FIELDS], call->args[i], call->args[i + 1]);
        if (!(request.has & OPTION_KEEPTTL))
            (void)hash_set_expiry(&hash, call->args[i], request.when);
    }
    redis_close(call, &hash);
    redis_event_add(call, KEY_EVENT_HSET);
    redis_event_add(call, request.when ? KEY_EVENT_HEXPIRE : KEY_EVENT_NONE);
    redis_event_add(call, request.is_past ? KEY_EVENT_HEXPIRED_AT_ONCE : KEY_EVENT_NONE);
}

/* HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME */
void redis_cmd_httl(struct redis_call *call)
{
    unsigned unit = expiry_unit(call);
    uint64_t from = unit & (OPTION_EX | OPTION_PX) ? call->edit->wall_ms : 0;
    uint64_t scale = unit & (OPTION_EX | OPTION_EXAT) ? 1000 : 1;
    struct redis_parts hash;

    if (!redis_arg_fields(call, 2, 1) || !redis_open(call, REDIS_HASH, &hash))
        return;
    reply_list(call, call->count - 4);
    for (uint32_t i = 4; i < call->count; i++) {
        uint64_t expiry = expiry_of(&hash, call->args[i]);

        if (expiry)
            reply_number(call, (int64_t)((expiry - from + scale / 2) / scale));
        else
            reply_number(call,
                         expiry_has_field(&hash, call->args[i]) ? FIELD_PERSISTENT : FIELD_ABSENT);
    }
}
