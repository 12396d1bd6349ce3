/* edge_kv.c: key/value requests become ops. */
#include "files.h"
#include "hash.h"
#include <sodium.h>
#include <strings.h>
#include "date.h"
#include "edge_api_impl.h"
#include "digest.h"

/* consistency and timeout, common to all of them, and whether a write may be sloppy. */
bool edge_kv_common(struct edge_call *call)
{
    int consistency = edge_query_choice(call, "consistency", "one quorum all");
    int sloppy = edge_query_choice(call, "sloppy", "false true");

    if (consistency == -2 || sloppy == -2)
        return false;
    if (sloppy >= 0)
        call->op->sloppy = (uint8_t)(sloppy + SLOPPY_NO);
    if (consistency >= 0)
        call->op->consistency = (enum consistency)(consistency + CONSISTENCY_ONE);
    return edge_query_timeout(call);
}

/* Namespace and key of the path, and what all requests for one key share. */
bool edge_kv_target(struct edge_call *call)
{
    struct http_slot *slot = call->slot;

    if (!edge_call_ns(call) || !edge_path_key(call, call->parts[1], &slot->key) ||
        !edge_kv_common(call) || !edge_condition_parse(call))
        return false;
    call->op->key = slot->key;
    return (call->head->method & EDGE_SAFE) ||
           edge_key_is_writable(call->edge, slot->ns, slot->key, call->fault);
}

bool edge_kv_context(struct edge_call *call)
{
    struct slice context = call->head->fields[EDGE_FIELD_CONTEXT];

    if (context.size > CONTEXT_SIZE_MAX)
        return edge_refuse(call->fault, PROBLEM_INVALID_CONTEXT,
                           "Gossamer-Context is longer than 2048 bytes");
    call->op->kv.context = edge_call_copy(call, context);
    return true;
}

static bool edge_kv_form(struct edge_call *call)
{
    struct slice value;
    int form = edge_query_choice(call, "siblings", "all");

    if (form == -2)
        return false;
    call->slot->form = form == 0 ? FORM_ALL : FORM_PLAIN;
    call->op->kv.has_siblings = form == 0;
    if (!edge_query_get(call, "sibling", &value))
        return true;
    if (value.size == 13 && value.data[0] == '"' && value.data[12] == '"')
        value = slice_of(value.data + 1, 11);
    if (form == 0 || !edge_etag_parse(value, &call->slot->wanted))
        return edge_refuse(
            call->fault, PROBLEM_BAD_REQUEST,
            "`sibling` must be one entity tag, and cannot be combined with `siblings`");
    call->slot->form = FORM_ONE;
    return true;
}

/* Whether an answer of a second ago will not do (RFC 9111 section 5.2.1). */
static bool edge_kv_is_fresh(struct slice control)
{
    static const char *const words[] = {"no-cache", "max-age=0"};

    for (size_t at = 0; at < control.size; at++)
        for (size_t i = 0; i < 2; i++) {
            size_t size = strlen(words[i]);

            if (control.size - at >= size &&
                strncasecmp((const char *)control.data + at, words[i], size) == 0)
                return true;
        }
    return false;
}

enum edge_verdict edge_kv_get(struct edge_call *call)
{
    static const uint32_t waits[2] = {10, WAIT_MAX_MS};

    edge_kv_kind(call, OP_GET);
    if (!edge_kv_target(call) || !edge_kv_form(call) ||
        !edge_query_duration(call, "wait", waits, &call->op->wait_ms) || !edge_query_at(call) ||
        !edge_query_version(call))
        return VERDICT_FAULT;
    edge_since_parse(call);
    if (slice_has_prefix(call->head->fields[EDGE_FIELD_ACCEPT], slice_text(FILE_MANIFEST_TYPE)))
        call->slot->wanted_type = TYPE_MANIFEST;
    call->slot->tags = edge_call_copy(call, call->head->fields[EDGE_FIELD_IF_NONE_MATCH]);
    call->op->kv.is_fresh = edge_kv_is_fresh(call->head->fields[EDGE_FIELD_CACHE_CONTROL]);
    call->slot->is_stream = call->op->wait_ms > 0; /* nothing is read behind it meanwhile */
    if (call->head->method == EDGE_GET) {          /* HEAD tells of the whole value */
        call->slot->range = edge_call_copy(call, call->head->fields[EDGE_FIELD_RANGE]);
        call->slot->if_range = edge_call_copy(call, call->head->fields[EDGE_FIELD_IF_RANGE]);
    }
    return VERDICT_OP;
}

static bool edge_kv_return(struct edge_call *call)
{
    int choice = edge_query_choice(call, "return", "body");

    call->slot->is_echo = choice == 0;
    return choice != -2;
}

static bool edge_kv_expiry_read(struct edge_call *call, struct slice text, bool has_ttl)
{
    struct op_kv *kv = &call->op->kv;

    if (has_ttl || !date_read_rfc3339(text, &kv->expires_ms) || kv->expires_ms == 0)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "`expires` must be a time such as 2026-11-21T10:00:00Z, without `ttl`");
    kv->ttl_ms = kv->expires_ms > call->edge->wall_ms ? kv->expires_ms - call->edge->wall_ms : 1;
    return true;
}

/* What a body is stored with: how long, and its fields. */
static bool edge_kv_meta(struct edge_call *call)
{
    static const uint8_t keep[] = {META_KEEP, 0, 0};
    struct slice ttl, expires, mark;
    bool has_ttl = edge_query_get(call, "ttl", &ttl);
    int headers = edge_query_choice(call, "headers", "keep");

    if (has_ttl && slice_equal(ttl, slice_text("none")))
        call->op->kv.expires_ms = OP_EXPIRES_NEVER;
    else if (has_ttl && slice_equal(ttl, slice_text("keep")))
        call->op->kv.expires_ms = OP_EXPIRES_KEPT;
    else if (!edge_query_ttl(call, &call->op->kv.ttl_ms))
        return false;
    if (edge_query_get(call, "expires", &expires) && !edge_kv_expiry_read(call, expires, has_ttl))
        return false;
    mark = edge_call_copy(call, slice_of(keep, headers == 0 ? sizeof(keep) : 0));
    if (headers == -2 || !edge_meta_encode(call, &call->slot->meta))
        return false;
    call->op->kv.meta = mark.size ? slice_of(mark.data, mark.size + call->slot->meta.size)
                                  : call->slot->meta; /* the fields follow the mark */
    call->slot->md5 = edge_call_copy(call, call->head->fields[EDGE_FIELD_CONTENT_MD5]);
    return true;
}

/* Returns whether `text` is the MD5 of a body in base64. */
static bool edge_kv_has_md5(struct slice body, struct slice text)
{
    uint8_t digest[MD5_DIGEST_LENGTH];
    char encoded[sodium_base64_ENCODED_LEN(MD5_DIGEST_LENGTH, sodium_base64_VARIANT_ORIGINAL)];
    MD5_CTX md5;

    (void)MD5_Init(&md5);
    if (body.size > 0)
        (void)MD5_Update(&md5, body.data, body.size);
    (void)MD5_Final(digest, &md5);
    (void)sodium_bin2base64(encoded, sizeof encoded, digest, sizeof digest,
                            sodium_base64_VARIANT_ORIGINAL);
    return slice_equal(text, slice_text(encoded));
}

enum edge_verdict edge_kv_put(struct edge_call *call)
{
    edge_kv_kind(call, OP_PUT);
    if (!edge_kv_target(call) || !edge_kv_context(call) || !edge_kv_return(call))
        return VERDICT_FAULT;
    edge_since_parse(call);
    return edge_kv_meta(call) && edge_fence_parse(call) ? VERDICT_OP : VERDICT_FAULT;
}

enum edge_verdict edge_kv_delete(struct edge_call *call)
{
    struct slice type;

    if (edge_query_get(call, "type", &type)) /* one of several that a key has got */
        return edge_fence_parse(call) ? edge_crdt_delete(call) : VERDICT_FAULT;
    edge_kv_kind(call, OP_DELETE);
    edge_since_parse(call);
    if (!edge_kv_target(call) || !edge_kv_context(call) || !edge_fence_parse(call))
        return VERDICT_FAULT;
    return VERDICT_OP;
}

enum edge_verdict edge_kv_post(struct edge_call *call)
{
    char key[EDGE_MADE_KEY_SIZE];
    struct http_slot *slot = call->slot;

    edge_kv_kind(call, OP_PUT);
    if (!edge_call_ns(call) || !edge_kv_common(call) || !edge_kv_return(call) ||
        !edge_kv_meta(call))
        return VERDICT_FAULT;
    if (call->op->idempotency.size > 0)
        edge_same_key(call->op->idempotency, key); /* the retry must find what the first try made */
    else
        edge_made_key(call->edge, key);
    slot->key = edge_call_copy(call, slice_of(key, sizeof key));
    slot->prefix = slot->key; /* a made key is told in Location */
    call->op->key = slot->key;
    return VERDICT_OP;
}

enum edge_verdict edge_kv_body(struct edge_call *call, struct slice body)
{
    if (call->slot->md5.size > 0 && !edge_kv_has_md5(body, call->slot->md5))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "the body does not match Content-MD5");
    call->op->kv.body = body;
    call->slot->body_size = body.size;
    if ((call->slot->is_echo || call->slot->unmodified || call->slot->route_data) &&
        !buffer_append(&call->slot->base.body, body.data, body.size))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for a copy of the body");
    return edge_guard_write(call, VERDICT_OP);
}

/* "n1." and the last key in base64url, or "p1." and a prefix, to go on behind everything that
 * begins with it; "." and where changes would have to be told from that the first page has missed.
 * Opaque to clients, valid at any peer. */
static bool edge_kv_next(struct edge_call *call, struct slice next)
{
    const uint8_t *dot = next.size > 3 ? memchr(next.data + 3, '.', next.size - 3) : NULL;
    size_t end = dot ? (size_t)(dot - next.data) : next.size;

    if (next.size <= 3 || memcmp(next.data + 1, "1.", 2) != 0 || !memchr("np", next.data[0], 2))
        return false;
    call->op->list.cursor.stamp = 1; /* from so long ago that nobody can tell */
    if (dot &&
        !edge_cursor_read(call, slice_of(dot + 1, next.size - end - 1), &call->op->list.cursor))
        return false;
    /* Last, because edge_kv_cursor appends to it. */
    return edge_base64_decode(&call->slot->base.text, slice_of(next.data + 3, end - 3),
                              &call->op->list.after);
}

/* The last key that may begin with op->after takes its place. */
static bool edge_kv_behind(struct edge_call *call)
{
    uint8_t *room = buffer_reserve(&call->slot->base.body, KEY_SIZE_MAX);
    struct slice prefix = call->op->list.after;

    if (!room)
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "out of memory for the request");
    memset(room, 0xff, KEY_SIZE_MAX);
    memcpy(room, prefix.data, prefix.size);
    call->op->list.after = slice_of(room, KEY_SIZE_MAX);
    return true;
}

static bool edge_kv_cursor(struct edge_call *call)
{
    struct slice next, start_after;
    bool has_next = edge_query_get(call, "next", &next);
    bool has_start = edge_query_get(call, "start_after", &start_after);
    bool is_prefix = has_next && slice_has_prefix(next, slice_text("p1."));
    bool is_good = !has_next || edge_kv_next(call, next);

    if (has_start && start_after.size > 0 && !edge_call_key(call, &start_after))
        return false;
    if (has_start)
        call->op->list.after = start_after;
    if (has_next && has_start)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "`next` and `start_after` cannot be combined");
    if (!is_good || (call->op->list.after.size > 0 &&
                     memchr(call->op->list.after.data, 0, call->op->list.after.size)))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "`next` or `start_after` is not a valid listing position");
    if (call->op->list.after.size > KEY_SIZE_MAX)
        return edge_refuse(call->fault, PROBLEM_URI_TOO_LONG, "a key may have at most 1024 bytes");
    return !is_prefix || edge_kv_behind(call);
}

enum edge_verdict edge_kv_list(struct edge_call *call)
{
    struct http_slot *slot = call->slot;
    struct op *op = call->op;

    op->list.limit = LIST_LIMIT_DEFAULT;
    if (!edge_query_flag(call, "values", &slot->has_values) || !edge_call_ns(call) ||
        !edge_kv_common(call) ||
        !edge_query_number(call, "limit", LIST_LIMIT_MAX, &op->list.limit) ||
        !edge_kv_cursor(call) || !edge_query_at(call) || !edge_query_prefix(call, &op->list.prefix))
        return VERDICT_FAULT;
    if (edge_query_get(call, "delimiter", &slot->filter) &&
        !edge_key_check(call->fault, slot->filter))
        return VERDICT_FAULT;
    op->list.with_values = slot->has_values;
    slot->limit = op->list.limit;
    slot->is_lines = edge_accepts(call, "application/x-ndjson");
    if (slot->filter.size && op->list.limit < LIST_LIMIT_DEFAULT)
        op->list.limit = LIST_LIMIT_DEFAULT; /* most are folded */
    slot->prefix = op->list.prefix;
    return VERDICT_OP;
}

/* What cannot be undone names its namespace twice. */
enum edge_verdict edge_kv_erase(struct edge_call *call)
{
    struct op *op = call->op;
    struct slice confirm;

    if (!edge_query_bool(call, "await", &op->awaits_job) || !edge_call_ns(call) ||
        !edge_kv_common(call) || !edge_query_prefix(call, &op->erase.prefix) ||
        !edge_key_is_writable(call->edge, op->ns, op->erase.prefix, call->fault))
        return VERDICT_FAULT;
    if (edge_query_get(call, "confirm", &confirm) && slice_equal(confirm, op->ns))
        return VERDICT_OP;
    return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                           "this deletes many keys, so confirm=", "NAMESPACE is required");
}

/* --- keys that are made here: for a POST, and for one that may come twice. */

static void edge_key_spell(uint64_t high, uint64_t low, char *key)
{
    static const char digits[] = "0123456789abcdefghjkmnpqrstvwxyz";

    for (unsigned i = EDGE_MADE_KEY_SIZE; i > 0; i--) {
        key[i - 1] = digits[low & 31];
        low = low >> 5 | high << 59;
        high >>= 5;
    }
}

/* 48 bits of milliseconds, 80 random bits; within one millisecond the random part only grows, so
 * that the keys of one peer rise. 128 bits are 26 digits of 5 bits. */
void edge_made_key(struct edge *edge, char *key)
{
    struct http_peer *peer = http_peer(edge);

    if (edge->wall_ms > peer->made_ms) {
        peer->made_ms = edge->wall_ms;
        peer->made[0] = prng_next(&edge->prng) & 0x7fff; /* the top bit is room to grow */
        peer->made[1] = prng_next(&edge->prng);
    } else {
        peer->made[1] += 1 + prng_below(&edge->prng, UINT32_MAX);
        peer->made[0] += peer->made[1] <= UINT32_MAX; /* it ran over */
    }
    edge_key_spell(peer->made_ms << 16 | (peer->made[0] & 0xffff), peer->made[1], key);
}

void edge_same_key(struct slice idempotency, char *key)
{
    static const uint8_t seed[HASH_SEED_SIZE];
    struct hash16 hash = hash_sip128(seed, idempotency.data, idempotency.size);

    edge_key_spell(bytes_load_u64(hash.bytes), bytes_load_u64(hash.bytes + 8), key);
}
