/* resp_shared.c: caches of scripts and SCAN cursors, backed by keys in RESP_NAMESPACE so that they
 * work at every peer (docs/internals/scripts.md#shared-scripts-and-cursors).
 *
 *   generation               a random number, which SCRIPT FLUSH replaces
 *   script/GENERATION/SHA    the text of a script
 *   cursor/NUMBER            the key after which a scan continues
 *
 * If a write fails, the script or cursor still works at this peer. */
#include <stdio.h>

#include "blob.h"
#include "ensure.h"
#include "field.h"
#include "resp.h"
#include "txn.h"

#define TEXTS_MAX (EDGE_BUDGET / 8) /* bytes of all cached texts */
#define SCRIPT_TTL_MS (UINT64_C(7) * 86400000)
#define CURSOR_TTL_MS UINT64_C(3600000)
#define SCRIPT_RENEW_US INSTANT_S(86400) /* after which a use renews the TTL */
#define CURSOR_RENEW_US INSTANT_S(600)
#define RETRY_US INSTANT_S(10) /* after a write has failed */
#define CHECK_US INSTANT_S(1)  /* for which the generation is trusted */
/* A peer stores at most so many bytes of scripts in each period. EVAL may use half of them, so
 * that generated scripts leave space for SCRIPT LOAD. */
#define BUDGET_SIZE (32u << 20)
#define BUDGET_US INSTANT_S(86400)
#define SCRIPT_ROW_SIZE 1024u /* bytes that count for each script, besides its text */
/* At most 14 digits, which Lua's tostring and every double preserve. */

static struct resp_shared *shared_of(const struct edge *edge)
{
    return &resp_peer(edge)->shared;
}

/* Builds a read of the key in call->resp->op_room. */
static bool shared_get(struct resp_call *call, enum shared_op op)
{
    call->slot->resp.shared.op = (uint8_t)op;
    *call->op = (struct op){.kind = OP_GET,
                            .consistency = CONSISTENCY_QUORUM,
                            .is_brief = true,
                            .ns = slice_text(RESP_NAMESPACE),
                            .key = slice_text(call->resp->op_room.key)};
    call->op->kv.is_fresh = true;
    return true;
}

/* Takes over the reference to `value`. */
static bool shared_put(struct resp_call *call, enum shared_op op, struct blob *value,
                       uint64_t ttl_ms)
{
    (void)shared_get(call, op);
    blob_drop(&call->resp->op_room.value);
    call->resp->op_room.value = value;
    call->op->kind = OP_PUT;
    call->op->kv = (struct op_kv){.body = blob_slice(value), .ttl_ms = ttl_ms};
    return true;
}

/* --- the cache of scripts */

struct shared_script *resp_shared_find(struct edge *edge, struct slice sha)
{
    struct resp_shared *shared = shared_of(edge);

    for (unsigned i = 0; i < RESP_SCRIPTS_MAX && i < shared->script_next; i++)
        if (shared->scripts[i].text && resp_is_word(sha, shared->scripts[i].sha))
            return &shared->scripts[i];
    return NULL;
}

static struct shared_script *shared_find_text(struct resp_shared *shared, struct slice text)
{
    for (unsigned i = 0; i < RESP_SCRIPTS_MAX && i < shared->script_next; i++)
        if (shared->scripts[i].text && slice_equal(blob_slice(shared->scripts[i].text), text))
            return &shared->scripts[i];
    return NULL;
}

static void shared_evict(struct edge *edge, struct shared_script *script)
{
    if (!script->text)
        return;
    shared_of(edge)->script_bytes -= script->text->size;
    edge_hold(edge, script->text->size, 0);
    blob_drop(&script->text);
}

static struct shared_script *shared_largest(struct resp_shared *shared)
{
    struct shared_script *largest = shared->scripts;

    for (unsigned i = 1; i < RESP_SCRIPTS_MAX; i++)
        if (shared->scripts[i].text &&
            (!largest->text || shared->scripts[i].text->size > largest->text->size))
            largest = &shared->scripts[i];
    return largest;
}

/* If memory is short it evicts the largest, so that huge texts do not displace ordinary scripts. */
struct shared_script *resp_shared_learn(struct edge *edge, struct slice text)
{
    struct resp_shared *shared = shared_of(edge);
    struct shared_script *script = shared_find_text(shared, text);
    uint8_t sha[SHA1_SIZE];

    if (script)
        return script;
    script = &shared->scripts[shared->script_next++ % RESP_SCRIPTS_MAX];
    shared_evict(edge, script);
    while (shared->script_bytes > 0 && shared->script_bytes + text.size > TEXTS_MAX)
        shared_evict(edge, shared_largest(shared));
    *script = (struct shared_script){.text = blob_copy(text)};
    shared->script_bytes += text.size;
    edge_hold(edge, 0, text.size);
    hash_sha1(text, sha);
    field_put_hex(sha, sizeof sha, script->sha);
    return script;
}

static void shared_forget_scripts(struct edge *edge)
{
    for (unsigned i = 0; i < RESP_SCRIPTS_MAX; i++)
        shared_evict(edge, &shared_of(edge)->scripts[i]);
    shared_of(edge)->script_next = 0;
}

void resp_shared_close(struct edge *edge)
{
    shared_forget_scripts(edge);
    for (unsigned i = 0; i < RESP_CURSORS_MAX; i++)
        buffer_close(&shared_of(edge)->cursors[i].key);
    for (unsigned i = 0; i < RESP_FUNCTION_CACHES; i++)
        blob_drop(&shared_of(edge)->functions[i].row);
}

/* --- the generation */

static void shared_name_generation(struct resp_call *call)
{
    (void)snprintf(call->resp->op_room.key, SHARED_KEY_SIZE, "generation");
}

static uint64_t shared_flushes(const struct edge *edge)
{
    return edge->config.flushes ? *edge->config.flushes : 0;
}

/* Returns whether a flush has been announced since the generation was read. */
static bool shared_is_flushed(const struct edge *edge)
{
    return shared_flushes(edge) != shared_of(edge)->flushes;
}

/* Reads the generation if the command `needs_exact` knowledge of it, or if a check is due. */
static bool shared_check(struct resp_call *call, bool needs_exact)
{
    struct resp_shared *shared = shared_of(call->conn->edge);
    struct shared_work *work = &call->slot->resp.shared;

    needs_exact |= work->is_doubtful || shared_is_flushed(call->conn->edge);
    if (work->is_checked ||
        (!needs_exact && (call->conn->now < shared->check_at || work->last_op != SHARED_NONE)))
        return false;
    shared->check_at = call->conn->now + CHECK_US;
    work->is_checked = needs_exact;
    work->subject = shared_flushes(call->conn->edge);
    shared_name_generation(call);
    (void)shared_get(call, needs_exact ? SHARED_GET_GENERATION : SHARED_PEEK_GENERATION);
    call->op->consistency = needs_exact ? CONSISTENCY_QUORUM : CONSISTENCY_ONE;
    return true;
}

static void shared_enter_generation(struct edge *edge, uint64_t generation)
{
    if (generation != shared_of(edge)->generation)
        shared_forget_scripts(edge);
    shared_of(edge)->generation = generation;
}

/* Concurrent flushes may have left siblings. Every peer chooses the same one. */
static uint64_t shared_generation(const struct result *result)
{
    uint64_t highest = 0;

    for (uint32_t i = 0; result->status == STATUS_OK && i < result->value_count; i++)
        if (result->values[i].body.size == sizeof highest &&
            bytes_load_u64(result->values[i].body.data) > highest)
            highest = bytes_load_u64(result->values[i].body.data);
    return highest;
}

static struct shared_functions *shared_find_functions(const struct resp_call *call)
{
    array_each (struct shared_functions, known, shared_of(call->conn->edge)->functions,
                RESP_FUNCTION_CACHES)
        if (known->row && label_equal(&known->app, &call->resp->app))
            return known;
    return NULL;
}

void resp_shared_announce(struct resp_call *call)
{
    struct shared_functions *known = shared_find_functions(call);

    if (known)
        known->check_at = 0;
    call->slot->resp.shared.op = SHARED_ANNOUNCE;
    *call->op = (struct op){.kind = OP_PUBLISH,
                            .is_brief = true,
                            .publish.listen = LISTEN_SHARD,
                            .publish.channel = slice_text(SCRIPT_FLUSH_CHANNEL),
                            .publish.mode = PUBLISH_COMMITTED};
}

bool resp_shared_flush(struct resp_call *call)
{
    struct resp_shared *shared = shared_of(call->conn->edge);
    struct shared_work *work = &call->slot->resp.shared;
    uint8_t value[sizeof(uint64_t)];

    if (work->last_op == SHARED_PUT_GENERATION && work->status == STATUS_OK) {
        resp_shared_announce(call);
        return true;
    }
    if (work->last_op != SHARED_NONE)
        return false;
    work->subject = shared->generation + (prng_next(&call->conn->edge->prng) | 1);
    bytes_store_u64(value, work->subject);
    shared_name_generation(call);
    return shared_put(call, SHARED_PUT_GENERATION, blob_keep(slice_of(value, sizeof value)),
                      TTL_MAX_MS); /* overrides a default TTL */
}

/* --- storing and fetching scripts */

static void shared_name_script(struct resp_call *call, const char *sha)
{
    (void)snprintf(call->resp->op_room.key, SHARED_KEY_SIZE, "script/%016llx/%s",
                   (unsigned long long)shared_of(call->conn->edge)->generation, sha);
}

/* Returns whether a text is to be stored now. `known` is its entry in the cache, or NULL. */
static bool shared_must_store(const struct resp_call *call, const struct shared_script *known,
                              size_t size, enum shared_use use)
{
    const struct resp_shared *shared = shared_of(call->conn->edge);
    size_t used = call->conn->now < shared->reset_at ? shared->stored_bytes : 0;

    if (known && call->conn->now < known->store_at && (known->is_stored || use != USE_LOAD))
        return false;
    return (known && known->is_stored) ||
           used + SCRIPT_ROW_SIZE + size <= (use == USE_LOAD ? BUDGET_SIZE : BUDGET_SIZE / 2);
}

struct shared_script *resp_shared_ready(const struct resp_call *call, struct slice word,
                                        enum shared_use use)
{
    struct edge *edge = call->conn->edge;
    struct shared_script *known =
        use == USE_EVAL ? shared_find_text(shared_of(edge), word) : resp_shared_find(edge, word);

    if (!known || shared_is_flushed(edge) ||
        (use != USE_EVAL && call->conn->now >= shared_of(edge)->check_at))
        return NULL;
    return shared_must_store(call, known, known->text->size, use) ? NULL : known;
}

static uint64_t shared_script_id(const struct shared_script *script)
{
    return hash_xxh64(0, script->sha, sizeof script->sha);
}

static bool shared_store_script(struct resp_call *call, struct shared_script *script)
{
    script->store_at = call->conn->now + RETRY_US;
    call->slot->resp.shared.subject = shared_script_id(script);
    shared_name_script(call, script->sha);
    return shared_put(call, SHARED_PUT_SCRIPT, blob_take(script->text), SCRIPT_TTL_MS);
}

static void shared_script_stored(struct resp_call *call)
{
    struct resp_shared *shared = shared_of(call->conn->edge);

    if (call->conn->now >= shared->reset_at) {
        shared->reset_at = call->conn->now + BUDGET_US;
        shared->stored_bytes = 0;
    }
    array_each (struct shared_script, script, shared->scripts, RESP_SCRIPTS_MAX) {
        if (!script->text || shared_script_id(script) != call->slot->resp.shared.subject)
            continue;
        shared->stored_bytes += script->is_stored ? 0 : SCRIPT_ROW_SIZE + script->text->size;
        script->is_stored = true;
        script->store_at = call->conn->now + SCRIPT_RENEW_US;
    }
}

static void shared_script_fetched(struct resp_call *call, const struct result_value *value)
{
    struct shared_script *script = resp_shared_learn(call->conn->edge, value->body);
    bool is_recent = value->expires_ms > call->conn->edge->wall_ms + SCRIPT_TTL_MS / 2;

    script->is_stored = true;
    script->store_at = call->conn->now + (is_recent ? SCRIPT_RENEW_US : 0);
}

/* Copies a SHA-1 in lower case. False: the word is no SHA-1. */
static bool shared_read_sha(struct slice word, char sha[2 * SHA1_SIZE + 1])
{
    for (size_t i = 0; i < 2 * SHA1_SIZE; i++) {
        if (word.size != 2 * SHA1_SIZE || text_hex_digit(word.data[i]) < 0)
            return false;
        sha[i] = (char)(word.data[i] | 0x20);
    }
    sha[2 * SHA1_SIZE] = 0;
    return true;
}

bool resp_shared_prepare(struct resp_call *call, uint32_t index, struct slice word,
                         enum shared_use use)
{
    struct edge *edge = call->conn->edge;
    struct shared_work *work = &call->slot->resp.shared;
    bool is_sha = use == USE_EVALSHA || use == USE_EXISTS, stores;
    struct shared_script *known;
    char sha[2 * SHA1_SIZE + 1];

    if (index < work->next || (is_sha && !shared_read_sha(word, sha)))
        return false;
    known = is_sha ? resp_shared_find(edge, word) : shared_find_text(shared_of(edge), word);
    stores = (known || !is_sha) &&
             shared_must_store(call, known, known ? known->text->size : word.size, use);
    if (use == USE_EVAL && !stores && !shared_is_flushed(edge))
        return false; /* it has its text, so it saves the periodic check */
    if (shared_check(call, stores || (is_sha && !known) || use == USE_EXISTS || use == USE_LOAD))
        return true;
    work->next = index + 1;
    if (stores)
        return shared_store_script(call, known ? known : resp_shared_learn(edge, word));
    if (known || !is_sha)
        return false;
    shared_name_script(call, sha);
    return shared_get(call, SHARED_GET_SCRIPT);
}

/* --- the cache of functions */

void resp_shared_name_functions(struct resp_call *call)
{
    struct slice app = label_slice(&call->resp->app);

    (void)snprintf(call->resp->op_room.key, SHARED_KEY_SIZE, "@%.*s", (int)app.size,
                   (const char *)app.data);
    (void)shared_get(call, SHARED_NONE);
    call->op->ns = slice_text(FUNCTIONS_NAMESPACE);
}

struct blob *resp_shared_functions(const struct resp_call *call)
{
    const struct shared_functions *known = shared_find_functions(call);

    return known && call->conn->now < known->check_at &&
                   known->flushes == shared_flushes(call->conn->edge)
               ? known->row
               : NULL;
}

void resp_shared_fetch_functions(struct resp_call *call)
{
    resp_shared_name_functions(call);
    call->slot->resp.shared.op = SHARED_GET_FUNCTIONS;
    call->slot->resp.shared.subject = shared_flushes(call->conn->edge);
}

static void shared_functions_fetched(struct resp_call *call, struct slice row)
{
    struct resp_shared *shared = shared_of(call->conn->edge);
    struct shared_functions *known = shared_find_functions(call);

    if (!(call->resp->functions = blob_copy(row)))
        return;
    if (!known)
        known = &shared->functions[shared->function_next++ % RESP_FUNCTION_CACHES];
    blob_drop(&known->row);
    *known = (struct shared_functions){.app = call->resp->app,
                                       .row = blob_take(call->resp->functions),
                                       .check_at = call->slot->asked + CHECK_US,
                                       .flushes = call->slot->resp.shared.subject};
}

/* --- cursors */

static struct shared_cursor *shared_find_cursor(const struct edge *edge, uint64_t number)
{
    for (unsigned i = 0; i < RESP_CURSORS_MAX && number != 0; i++)
        if (shared_of(edge)->cursors[i].number == number)
            return &shared_of(edge)->cursors[i];
    return NULL;
}

static bool shared_cache_cursor(struct edge *edge, uint64_t number, struct slice key)
{
    struct resp_shared *shared = shared_of(edge);
    struct shared_cursor *cursor;

    if (shared_find_cursor(edge, number))
        return true;
    cursor = &shared->cursors[shared->cursor_next++ % RESP_CURSORS_MAX];
    buffer_clear(&cursor->key, EDGE_KEEP_MAX);
    cursor->key.max = KEY_SIZE_MAX;
    cursor->store_at = 0;
    cursor->number = buffer_append(&cursor->key, key.data, key.size) ? number : 0;
    return cursor->number != 0;
}

uint64_t resp_shared_cursor(struct resp_call *call, struct slice key)
{
    uint64_t number = redis_cursor(resp_ns(call->resp), key);

    return shared_cache_cursor(call->conn->edge, number, key) ? number : 0;
}

static void shared_name_cursor(struct resp_call *call, uint64_t number)
{
    call->slot->resp.shared.subject = number;
    (void)snprintf(call->resp->op_room.key, SHARED_KEY_SIZE, "cursor/%llu",
                   (unsigned long long)number);
}

bool resp_shared_store_cursor(struct resp_call *call, uint64_t number)
{
    const struct shared_cursor *cursor = shared_find_cursor(call->conn->edge, number);
    const struct shared_work *work = &call->slot->resp.shared;

    if (!cursor || call->conn->now < cursor->store_at ||
        (work->last_op == SHARED_PUT_CURSOR && work->subject == number))
        return false;
    shared_name_cursor(call, number);
    return shared_put(call, SHARED_PUT_CURSOR, blob_keep(buffer_slice(&cursor->key)),
                      CURSOR_TTL_MS);
}

enum status resp_shared_cursor_key(const struct resp_call *call, uint64_t number, struct slice *key)
{
    const struct shared_cursor *cursor = shared_find_cursor(call->conn->edge, number);
    const struct shared_work *work = &call->slot->resp.shared;

    *key = cursor ? buffer_slice(&cursor->key) : SLICE_NONE;
    if (cursor && call->resp->app.size > 0 && redis_cursor(resp_ns(call->resp), *key) != number)
        return STATUS_MISSING; /* it would confirm a guess at another application's key */
    if (cursor || number == 0)
        return STATUS_OK;
    return work->last_op == SHARED_GET_CURSOR && work->subject == number &&
                   work->status != STATUS_OK
               ? work->status
               : STATUS_COLD;
}

void resp_shared_fetch_cursor(struct resp_call *call, uint64_t number)
{
    shared_name_cursor(call, number);
    (void)shared_get(call, SHARED_GET_CURSOR);
}

/* --- results */

void resp_shared_hear(struct resp_call *call, const struct result *result)
{
    struct shared_work *work = &call->slot->resp.shared;
    struct edge *edge = call->conn->edge;
    bool is_ok = result->status == STATUS_OK, is_found = is_ok && result->value_count > 0;
    bool is_read = is_ok || result->status == STATUS_MISSING;
    struct shared_cursor *cursor;

    work->last_op = work->op;
    work->op = SHARED_NONE;
    work->status = result->status;
    switch ((enum shared_op)work->last_op) {
    case SHARED_PEEK_GENERATION:
        work->is_doubtful = is_read && shared_generation(result) != shared_of(edge)->generation;
        break;
    case SHARED_GET_GENERATION:
        shared_of(edge)->flushes = work->subject;
        if (is_read)
            shared_enter_generation(edge, shared_generation(result));
        break;
    case SHARED_PUT_GENERATION:
        if (is_ok)
            shared_enter_generation(edge, work->subject);
        break;
    case SHARED_ANNOUNCE:
        work->status = STATUS_OK; /* a peer that has missed it finds out at its periodic check */
        break;
    case SHARED_GET_SCRIPT:
        if (is_found)
            shared_script_fetched(call, result->values);
        break;
    case SHARED_PUT_SCRIPT:
        if (is_ok)
            shared_script_stored(call);
        break;
    case SHARED_GET_CURSOR:
        if (is_ok && !(is_found && shared_cache_cursor(edge, work->subject, result->values->body)))
            work->status = STATUS_MEMORY;
        break;
    case SHARED_PUT_CURSOR:
        cursor = shared_find_cursor(edge, work->subject);
        if (cursor && is_ok)
            cursor->store_at = call->conn->now + CURSOR_RENEW_US;
        break;
    case SHARED_GET_FUNCTIONS:
        work->has_functions = true;
        blob_drop(&call->resp->functions);
        if (is_read)
            shared_functions_fetched(call, is_found ? result->values->body : SLICE_NONE);
        break;
    case SHARED_NONE:
        ensure_unreachable();
    }
}
