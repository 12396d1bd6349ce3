/* s3_fuzz.c: requests to the S3 listener, signed by a second implementation of both signatures.
 *
 * The first byte of the input selects the mode, the second the size of the pieces in which the
 * request is also sent, and the next two a byte to damage. Then come "METHOD PATH?QUERY" without
 * percent-encoding, header lines, an empty line and the body. Lines end in LF.
 *
 * The signature must be accepted, and the result must not depend on the pieces. An upload must
 * store what the client meant, and damage to signed content must not change what is stored. A
 * stored setting must be the document that was sent, and its compiled form must be readable. */
#include <ctype.h>
#include <jansson.h>
#include <openssl/hmac.h>
#include <sodium.h>
#include <zlib.h>

#include "files_impl.h"
#include "fuzz_words.h"
#include "http/edge_http.h"
#include "http/edge_policy.h"
#include "s3/s3_impl.h"

#define TIME "20300101T000000Z"
#define TIME_MS 1893456000000u
#define TIME_HTTP "Tue, 01 Jan 2030 00:00:00 GMT"
#define EXPIRES "1893456009"
#define SCOPE "20300101/r/s3/aws4_request"
#define ALGORITHM "AWS4-HMAC-SHA256"
#define TEXT_MAX (1u << 16)
#define PAIRS_MAX 32u

enum mode {
    RAW,       /* the input is sent as it is, so nothing may be written */
    HASHED,    /* the signature covers the hash of the body */
    PRESIGNED, /* it is in the query */
    CHUNKED,   /* each line of the body becomes a signed chunk */
    TRAILED,   /* a signed checksum follows */
    FRAMED,    /* the body is already in unsigned aws-chunked framing */
    FORM,      /* the first line of the body is a policy, and the rest are further fields */
    VERSION_2, /* Signature Version 2; it is in the query if the size of the input is odd */
    MODES
};

struct text {
    size_t size;
    char data[TEXT_MAX];
};

#define put(text, ...)                                                                             \
    ((text)->size +=                                                                               \
     (size_t)snprintf((text)->data + (text)->size, TEXT_MAX - (text)->size, __VA_ARGS__),          \
     ensure((text)->size < TEXT_MAX))

static void put_slice(struct text *text, struct slice bytes)
{
    ensure(text->size + bytes.size < TEXT_MAX);
    memcpy(text->data + text->size, bytes.size ? bytes.data : (const uint8_t *)"", bytes.size);
    text->data[text->size += bytes.size] = 0;
}

static struct slice text_of(const struct text *text)
{
    return slice_of(text->data, text->size);
}

/* --- the client */

static struct text request, content;
static char signature[65];

static const char *sha256(struct slice bytes)
{
    static char hex[65];
    uint8_t hash[32];

    crypto_hash_sha256(hash, bytes.data, bytes.size);
    return sodium_bin2hex(hex, sizeof hex, hash, sizeof hash);
}

static const char *sign(const char *text)
{
    const char *steps[] = {"20300101", "r", "s3", "aws4_request", text};
    uint8_t key[32] = "AWS4secret"; /* HMAC pads a key with zeros */

    for (unsigned i = 0; i < 5; i++)
        crypto_auth_hmacsha256(key, (const uint8_t *)steps[i], strlen(steps[i]), key);
    return sodium_bin2hex(signature, sizeof signature, key, sizeof key);
}

/* Signs a hash. Unless `kind` is empty, the signature is chained to the previous one. */
static const char *sign_hash(const char *kind, struct slice bytes)
{
    char text[512];

    snprintf(text, sizeof text, ALGORITHM "%s\n" TIME "\n" SCOPE "\n%s%s%s%s", kind,
             *kind ? signature : "", *kind ? "\n" : "",
             strcmp(kind, "-PAYLOAD") == 0
                 ? "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855\n"
                 : "",
             sha256(bytes));
    return sign(text);
}

static void put_encoded(struct text *out, struct slice bytes, bool is_path)
{
    for (size_t i = 0; i < bytes.size; i++)
        if (isalnum(bytes.data[i]) || memchr("-._~/", bytes.data[i], 4u + is_path))
            put(out, "%c", bytes.data[i]);
        else
            put(out, "%%%02X", bytes.data[i]);
}

struct pairs {
    unsigned count;
    struct slice names[PAIRS_MAX], values[PAIRS_MAX];
};

/* Keeps the pairs sorted by name, and optionally by value. */
static void pairs_add(struct pairs *pairs, struct slice name, struct slice value, bool by_value)
{
    unsigned i = pairs->count++;

    for (int order;
         i > 0 && ((order = slice_compare(pairs->names[i - 1], name)) > 0 ||
                   (!order && by_value && slice_compare(pairs->values[i - 1], value) > 0));
         i--) {
        pairs->names[i] = pairs->names[i - 1];
        pairs->values[i] = pairs->values[i - 1];
    }
    pairs->names[i] = name;
    pairs->values[i] = value;
}

/* Appends the query to the request in its own order, and to `canonical` in sorted order. */
static void client_query(struct slice query, struct text *canonical)
{
    struct pairs pairs = {0};

    while (query.size > 0 && pairs.count < PAIRS_MAX) {
        struct slice value = fuzz_cut(&query, '&'), name = fuzz_cut(&value, '='), pair;
        size_t start = request.size + 1;

        if (name.size == 0)
            continue;
        put(&request, pairs.count ? "&" : "?");
        put_encoded(&request, name, false);
        put(&request, "=");
        put_encoded(&request, value, false);
        pair = fuzz_after(text_of(&request), start);
        name = fuzz_cut(&pair, '=');
        pairs_add(&pairs, name, pair, true);
    }
    for (unsigned i = 0; i < pairs.count; i++)
        put(canonical, "%s%.*s=%.*s", i ? "&" : "", FUZZ_TEXT(pairs.names[i]),
            FUZZ_TEXT(pairs.values[i]));
}

/* Writes the canonical form of header lines, which it changes to lower case, and their names. */
static void client_headers(struct text *lines, struct text *canonical, struct text *names)
{
    struct pairs pairs = {0};

    for (struct slice rest = text_of(lines); rest.size > 0 && pairs.count < PAIRS_MAX;) {
        char *lower = lines->data + lines->size - rest.size;
        struct slice value = fuzz_cut(&rest, '\n'), name = fuzz_cut(&value, ':');

        for (size_t i = 0; i < name.size; i++)
            lower[i] = (char)tolower(name.data[i]);
        pairs_add(&pairs, name, value, false);
    }
    for (unsigned i = 0; i < pairs.count; i++) {
        bool has_word = false, has_gap = false;

        if (i > 0 && slice_equal(pairs.names[i], pairs.names[i - 1])) {
            put(canonical, ",");
        } else {
            put(canonical, "\n%.*s:", FUZZ_TEXT(pairs.names[i]));
            put(names, "%s%.*s", i ? ";" : "", FUZZ_TEXT(pairs.names[i]));
        }
        for (size_t k = 0; k < pairs.values[i].size; k++) {
            uint8_t byte = pairs.values[i].data[k];

            if (!isspace(byte))
                put(canonical, has_word && has_gap ? " %c" : "%c", byte);
            has_gap = isspace(byte);
            has_word |= !has_gap;
        }
    }
    put(canonical, "\n\n%s", names->data);
}

/* Writes the request up to its last header line. */
static void client_head(enum mode mode, struct slice *input, const char *payload)
{
    static struct text lines, headers, names, query, canonical;
    struct slice params = fuzz_cut(input, '\n'), method = fuzz_cut(&params, ' '), line;
    size_t start;

    lines.size = headers.size = names.size = query.size = canonical.size = 0;
    put(&lines, "Host: h\r\n");
    if (mode != PRESIGNED && mode != FORM)
        put(&lines, "X-Amz-Date: " TIME "\r\nx-amz-content-sha256: %s\r\n%s", payload,
            mode == TRAILED ? "x-amz-trailer: x-amz-checksum-crc32\r\n" : "");
    for (unsigned i = 0; (line = fuzz_cut(input, '\n')).size > 0 && i < PAIRS_MAX - 4; i++)
        put(&lines, "%.*s\r\n", FUZZ_TEXT(line));
    put(&request, "%.*s /", FUZZ_TEXT(method));
    start = request.size - 1;
    put_encoded(&request, fuzz_after(fuzz_cut(&params, '?'), 1), true);
    put(&canonical, "%.*s\n%s\n", FUZZ_TEXT(method), request.data + start);
    client_headers(&lines, &headers, &names);
    if (mode == PRESIGNED)
        put(&query,
            "X-Amz-Algorithm=" ALGORITHM "&X-Amz-Credential=KEY/" SCOPE "&X-Amz-Date=" TIME
            "&X-Amz-Expires=9&X-Amz-SignedHeaders=%s&",
            names.data);
    put_slice(&query, params);
    client_query(text_of(&query), &canonical);
    put(&canonical, "%s\n%s", headers.data, payload);
    (void)sign_hash("", text_of(&canonical));
    if (mode == PRESIGNED)
        put(&request, "&X-Amz-Signature=%s", signature);
    put(&request, " HTTP/1.1\r\n%s", lines.data);
    if (mode != PRESIGNED && mode != FORM)
        put(&request,
            "Authorization: " ALGORITHM " Credential=KEY/" SCOPE ", SignedHeaders=%s, "
            "Signature=%s\r\n",
            names.data, signature);
}

/* Writes what Signature Version 2 signs of the header lines, which it changes to lower case. */
static void client_v2_headers(struct text *lines, const char *expires, struct text *out)
{
    struct slice md5 = SLICE_NONE, type = SLICE_NONE;
    struct pairs pairs = {0};

    for (struct slice rest = text_of(lines); rest.size > 0 && pairs.count < PAIRS_MAX;) {
        char *lower = lines->data + lines->size - rest.size;
        struct slice value = fuzz_cut(&rest, '\n'), name = fuzz_cut(&value, ':');

        for (size_t i = 0; i < name.size; i++)
            lower[i] = (char)tolower(name.data[i]);
        value = text_trim(fuzz_cut(&value, '\r'));
        md5 = !md5.data && slice_equal(name, slice_text("content-md5")) ? value : md5;
        type = !type.data && slice_equal(name, slice_text("content-type")) ? value : type;
        if (slice_has_prefix(name, slice_text("x-amz-")))
            pairs_add(&pairs, name, value, false);
    }
    put(out, "%.*s\n%.*s\n%s", FUZZ_TEXT(md5), FUZZ_TEXT(type), expires);
    for (unsigned i = 0; i < pairs.count; i++)
        if (i > 0 && slice_equal(pairs.names[i], pairs.names[i - 1]))
            put(out, ",%.*s", FUZZ_TEXT(pairs.values[i]));
        else
            put(out, "\n%.*s:%.*s", FUZZ_TEXT(pairs.names[i]), FUZZ_TEXT(pairs.values[i]));
}

/* Writes the parameters that Signature Version 2 signs. */
static void client_v2_params(struct slice query, struct text *out)
{
    struct pairs pairs = {0};

    for (unsigned count = 0; query.size > 0 && count < PAIRS_MAX;) {
        struct slice value = fuzz_cut(&query, '&'), name = fuzz_cut(&value, '=');

        count += name.size > 0;
        if (slice_has_prefix(name, slice_text("response-")) ||
            (s3_is_selector(name) && !slice_equal(name, slice_text("list-type"))))
            pairs_add(&pairs, name, value, false);
    }
    for (unsigned i = 0; i < pairs.count; i++)
        put(out, "%c%.*s%s%.*s", i ? '&' : '?', FUZZ_TEXT(pairs.names[i]),
            pairs.values[i].size > 0 ? "=" : "", FUZZ_TEXT(pairs.values[i]));
}

/* Like client_head, with Signature Version 2. */
static void client_v2_head(struct slice *input)
{
    static struct text lines, text, unused;
    bool is_presigned = input->size % 2;
    struct slice params = fuzz_cut(input, '\n'), method = fuzz_cut(&params, ' '), line;
    uint8_t mac[20];
    size_t start;

    lines.size = text.size = unused.size = 0;
    put(&lines, "Host: h\r\n%s", is_presigned ? "" : "X-Amz-Date: " TIME_HTTP "\r\n");
    for (unsigned i = 0; (line = fuzz_cut(input, '\n')).size > 0 && i < PAIRS_MAX - 4; i++)
        put(&lines, "%.*s\r\n", FUZZ_TEXT(line));
    put(&request, "%.*s /", FUZZ_TEXT(method));
    start = request.size - 1;
    put_encoded(&request, fuzz_after(fuzz_cut(&params, '?'), 1), true);
    put(&text, "%.*s\n", FUZZ_TEXT(method));
    client_v2_headers(&lines, is_presigned ? EXPIRES : "", &text);
    put(&text, "\n%s", request.data + start);
    client_v2_params(params, &text);
    client_query(params, &unused);
    ensure(HMAC(EVP_sha1(), "secret", 6, (const uint8_t *)text.data, text.size, mac, NULL));
    sodium_bin2base64(signature, sizeof signature, mac, sizeof mac, sodium_base64_VARIANT_ORIGINAL);
    if (is_presigned) {
        put(&request,
            "%cAWSAccessKeyId=KEY&Expires=" EXPIRES "&Signature=", unused.size ? '&' : '?');
        put_encoded(&request, slice_text(signature), false);
    }
    put(&request, " HTTP/1.1\r\n%s", lines.data);
    if (!is_presigned)
        put(&request, "Authorization: AWS KEY:%s\r\n", signature);
}

static void client_chunks(struct slice input, bool has_trailer, struct text *body)
{
    char line[64], code[16];
    struct slice chunk;
    uint32_t crc;

    do {
        chunk = fuzz_cut(&input, '\n');
        put(body, "%zx;chunk-signature=%s\r\n", chunk.size, sign_hash("-PAYLOAD", chunk));
        put_slice(body, chunk);
        put_slice(&content, chunk);
        put(body, "%s", chunk.size > 0 ? "\r\n" : "");
        input.size = body->size < TEXT_MAX / 4 ? input.size : 0;
    } while (chunk.size > 0);
    crc = htobe32((uint32_t)crc32(0, (const uint8_t *)content.data, (unsigned)content.size));
    sodium_bin2base64(code, sizeof code, (uint8_t *)&crc, 4, sodium_base64_VARIANT_ORIGINAL);
    snprintf(line, sizeof line, "x-amz-checksum-crc32:%s\n", code);
    if (has_trailer)
        put(body, "x-amz-checksum-crc32:%s\r\nx-amz-trailer-signature:%s\r\n", code,
            sign_hash("-TRAILER", slice_text(line)));
    put(body, "\r\n");
}

static void client_form(struct slice input, struct text *body)
{
    static char code[TEXT_MAX];
    struct slice policy = fuzz_cut(&input, '\n');
    const char *fields[][2] = {
        {"policy", sodium_bin2base64(code, sizeof code, policy.data, policy.size,
                                     sodium_base64_VARIANT_ORIGINAL)},
        {"x-amz-algorithm", ALGORITHM},
        {"x-amz-credential", "KEY/" SCOPE},
        {"x-amz-date", TIME},
        {"x-amz-signature", signature}};

    (void)sign(code);
    for (unsigned i = 0; i < 5; i++)
        put(body, "--B\r\nContent-Disposition: form-data; name=%s\r\n\r\n%s\r\n", fields[i][0],
            fields[i][1]);
    put_slice(body, input);
}

/* Sets `request` and `content`, and returns the size of the body. */
static size_t client_make(enum mode mode, struct slice input)
{
    static const char *const payloads[MODES] = {[PRESIGNED] = "UNSIGNED-PAYLOAD",
                                                [CHUNKED] = "STREAMING-" ALGORITHM "-PAYLOAD",
                                                [TRAILED] =
                                                    "STREAMING-" ALGORITHM "-PAYLOAD-TRAILER",
                                                [FRAMED] = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"};
    static struct text body;
    struct slice rest = input;
    char hash[65];

    (void)fuzz_cut(&rest, '\n');
    while (fuzz_cut(&rest, '\n').size > 0)
        continue;
    body.size = 0;
    if (mode == VERSION_2)
        client_v2_head(&input);
    else
        client_head(mode, &input, payloads[mode] ? payloads[mode] : memcpy(hash, sha256(rest), 65));
    if (mode == CHUNKED || mode == TRAILED)
        client_chunks(rest, mode == TRAILED, &body);
    else if (mode == FORM)
        client_form(rest, &body);
    else
        put_slice(&body, rest);
    if (mode == HASHED || mode == PRESIGNED || mode == VERSION_2)
        put_slice(&content, rest);
    for (size_t at = 0, size = 1; mode == FRAMED && size > 0 && at < body.size; at++) {
        size = strtoul(body.data + at, NULL, 16);
        rest = fuzz_after(text_of(&body), at);
        (void)fuzz_cut(&rest, '\n');
        size = size < rest.size ? size : 0;
        put_slice(&content, slice_of(rest.data, size));
        rest = fuzz_after(rest, size);
        (void)fuzz_cut(&rest, '\n');
        at = body.size - rest.size - 1;
    }
    put(&request, "Content-Length: %zu\r\n\r\n", body.size);
    put_slice(&request, text_of(&body));
    return body.size;
}

/* --- the peer. Its bucket "bucket" is empty. "locked" has only Object Lock and a policy. */

#define POLICY                                                                                     \
    "{\"Statement\":{\"Effect\":\"Allow\",\"Principal\":\"*\",\"Action\":\"s3:GetObject\","        \
    "\"Resource\":\"arn:aws:s3:::locked/p?b*c\"}}"

struct outcome_seen {
    unsigned writes;
    struct text stored, response; /* `stored` is the last value that was put */
};

static bool peer_is_strong(void *context, struct slice ns)
{
    (void)context;
    return slice_equal(ns, slice_text("bucket")) || slice_equal(ns, slice_text("locked"));
}

static enum bucket_mark peer_bucket_mark(void *context, struct slice ns)
{
    return peer_is_strong(context, ns) ? BUCKET_YES : BUCKET_NO;
}

/* Returns the value of a key, or nothing. */
static struct slice peer_value(const struct op *op)
{
    static const uint8_t versioning[10] = {VERSIONING_ENABLED, [8] = 1};

    if (slice_equal(op->ns, slice_text(S3_KEYS_NAMESPACE)))
        return slice_text("{\"secret_access_key\":\"secret\",\"privileged\":true}");
    if (!slice_equal(op->ns, slice_text("locked")))
        return SLICE_NONE;
    if (slice_equal(op->key, slice_text(FILE_VERSIONING_KEY)))
        return slice_of(versioning, sizeof versioning);
    return slice_equal(op->key, slice_text(FILE_POLICY_KEY)) ? slice_text(POLICY) : SLICE_NONE;
}

static void check_rules(struct slice rules)
{
    const struct file_flow flow = {.path = slice_text("a"), .config.day_ms = 1, .wall_ms = TIME_MS};
    const struct slice tags = slice_text("k=v");
    buffer_auto again = {.max = SIZE_MAX / 2};
    struct file_rule rule;

    for (struct reader in = reader_over(rules); file_rule_take(&in, &rule);)
        file_rule_put(&again, &rule);
    ensure(slice_equal(buffer_slice(&again), rules));
    for (unsigned kind = SUBJECT_CURRENT; kind <= SUBJECT_UPLOAD; kind++) {
        struct file_subject subject = {.kind = kind, .since_ms = TIME_MS / 2, .size = 9};
        bool may_expire = file_rules_expire(rules, &flow, &subject);

        subject.tags = &tags;
        ensure(may_expire || !file_rules_expire(rules, &flow, &subject));
    }
}

static void check_setting(const struct op *op)
{
    bool is_lifecycle = slice_equal(op->key, slice_text(FILE_LIFECYCLE_KEY));
    bool is_policy = slice_equal(op->key, slice_text(FILE_POLICY_KEY));
    struct slice compiled = op->kv.body, document = fuzz_cut(&compiled, 0);

    ensure(!(is_lifecycle || is_policy) || content.size == 0 ||
           slice_equal(document, s3_trim(text_of(&content))));
    if (is_lifecycle)
        check_rules(compiled);
    if (slice_equal(op->key, slice_text(FILE_RETENTION_KEY)) && compiled.size > 0)
        ensure(file_retention_take(compiled).mode != RETENTION_NONE);
    ensure(!is_policy || !edge_policy_check(document, op->ns));
    for (unsigned action = 0; is_policy && action < POLICY_ACTIONS; action++) {
        (void)edge_policy_allows(document, op->ns, action, slice_text("a/\303\244"));
        ensure(!edge_policy_allows(document, slice_text("other"), action, slice_text("a/b")));
    }
}

static void peer_answer(struct edge_conn *conn, const struct op *op, uint32_t slot,
                        struct outcome_seen *seen)
{
    bool is_locked = slice_equal(op->ns, slice_text("locked"));
    const struct result_space space = {.history_ms = is_locked ? HISTORY_FOREVER_MS : 0,
                                       .has_object_lock = is_locked};
    const struct result_value value = {.body = peer_value(op), .revision = 2};
    struct result result = {.kind = op->kind};

    if (op->kind == OP_GET && value.body.size > 0)
        result = (struct result){.kind = OP_GET, .values = &value, .value_count = 1};
    else if (op->kind == OP_GET)
        result.status = STATUS_MISSING;
    else if (op->kind == OP_SPACE_GET)
        result = (struct result){.kind = OP_SPACE_GET, .spaces = {.items = &space, .count = 1}};
    else if (op->kind == OP_UPDATE)
        result.status = STATUS_DEADLINE;
    seen->writes += op->kind != OP_GET && op->kind != OP_PAUSE && op->kind != OP_SPACE_GET;
    if (op->kind == OP_PUT) {
        seen->stored.size = 0;
        put_slice(&seen->stored, op->kv.body);
        check_setting(op);
    }
    edge_conn_reply(conn, slot, 0, &result);
}

static void peer_run(size_t piece, struct outcome_seen *seen)
{
    struct metrics metrics = {0};
    struct edge *edge = edge_new(&(struct edge_config){.version = "1",
                                                       .value_max = TEXT_MAX,
                                                       .ordered = peer_is_strong,
                                                       .bucket = peer_bucket_mark,
                                                       .metrics = {&metrics}});
    struct edge_conn *conn = edge_conn_new(edge, LISTENER_S3, true, 0);
    struct op op;
    uint32_t slot;

    seen->writes = 0;
    seen->stored.size = seen->response.size = 0;
    edge_set_wall(edge, TIME_MS);
    for (struct slice rest = text_of(&request); rest.size > 0; rest = fuzz_after(rest, piece)) {
        if (edge_conn_receive(conn, 0, slice_of(rest.data, piece < rest.size ? piece : rest.size)))
            break;
        while (edge_conn_next(conn, &op, &slot))
            peer_answer(conn, &op, slot, seen);
    }
    put(&seen->response, "%.*s", FUZZ_TEXT(edge_conn_output(conn)));
    edge_conn_delete(conn);
    edge_delete(edge);
}

/* Returns the status and the error code of the last response. */
static const char *summary(const struct outcome_seen *seen, char text[80])
{
    const char *start = seen->response.data, *next, *code = strstr(start, "<Code>");

    while (strncmp(start, "HTTP/1.1 100", 12) == 0 && (next = strstr(start, "\r\n\r\n")))
        start = next + 4;
    snprintf(text, 80, "%.12s %.20s", start, code ? code : "");
    return text;
}

/* Returns false if the query has headers or a signature, which client_v2_head does not sign. */
static bool query_is_plain(struct slice input)
{
    char line[4096];

    snprintf(line, sizeof line, "%.*s", FUZZ_TEXT(input));
    line[strcspn(line, "\n")] = 0;
    return !strcasestr(line, "x-amz-") && !strcasestr(line, "content-") &&
           !strstr(line, "Expires") && !strstr(line, "Signature");
}

/* Returns false if the input may end a header line early, or contradict what the client signs. */
static bool head_is_plain(struct slice input)
{
    const uint8_t *end = fuzz_find(input, "\n\n");
    struct slice rest;

    input.size = end ? (size_t)(end - input.data) : input.size;
    rest = input;
    (void)fuzz_cut(&rest, '\n');
    while (rest.size > 0) {
        struct slice line = fuzz_cut(&rest, '\n');

        if (fuzz_find(fuzz_cut(&line, ':'), "&")) /* it would split X-Amz-SignedHeaders */
            return false;
    }
    return !memchr(input.data, 0, input.size) && !fuzz_find(input, "\r") &&
           !fuzz_find(input, "X-Amz-") && !fuzz_find(input, "-sha256") &&
           !fuzz_find(input, "uthorization") && !fuzz_find(input, "AWSAccessKeyId") &&
           !fuzz_find(input, "ontent-Length");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct outcome_seen whole, other;
    struct slice input = fuzz_after(slice_of(data, size), 4);
    enum mode mode = size > 4 && size <= 4096 ? (data[0] & 15) % MODES : RAW;
    size_t body_size = 0;
    char one[80], two[80];

    json_object_seed(1);
    request.size = content.size = 0;
    if (size <= 4 || size > 4096)
        return 0;
    if (mode == RAW)
        put_slice(&request, input);
    else
        body_size = client_make(mode, input);
    peer_run(EDGE_INPUT_SLACK, &whole);
    peer_run(1u + data[1], &other);
    ensure(strcmp(summary(&whole, one), summary(&other, two)) == 0);
    ensure(slice_equal(text_of(&whole.stored), text_of(&other.stored)));
    ensure(mode != RAW || whole.writes == 0);
    if (mode != RAW && mode != FORM && head_is_plain(input) &&
        (mode != VERSION_2 || query_is_plain(input)))
        ensure(!strstr(one, "SignatureDoes"));
    if (mode == RAW || mode == FORM || !strstr(whole.response.data, "\r\nETag: ") ||
        strncmp(request.data, "PUT ", 4) != 0)
        return 0;
    ensure(slice_equal(text_of(&whole.stored), text_of(&content)));
    if (mode == PRESIGNED || mode == FRAMED || mode == VERSION_2 || body_size == 0)
        return 0;
    request.data[request.size - 1 - (size_t)(data[2] << 8 | data[3]) % body_size] ^=
        (char)(1 << data[0] / 32);
    peer_run(EDGE_INPUT_SLACK, &other);
    ensure(other.writes == 0 || slice_equal(text_of(&other.stored), text_of(&content)));
    return 0;
}
