/* s3_body.c: decodes the body of a request, and verifies everything that the client claims about
 * it: its SHA-256, Content-MD5, a checksum, and the signatures of aws-chunked:
 *
 *   SIZE[;chunk-signature=HEX] CRLF data CRLF     any number of times
 *   0[;chunk-signature=HEX] CRLF
 *   [x-amz-checksum-NAME:BASE64 CRLF [x-amz-trailer-signature:HEX CRLF]] CRLF
 *
 * Content is passed on before it has been verified, but nothing is committed until then. */
#include <stdio.h>

#include "s3_impl.h"

#define DOCUMENT_MAX (4u << 20) /* bytes; enough for 10,000 parts or 1,000 long keys */

/* --- headers */

static bool body_init_checksum(struct s3_request *request)
{
    struct s3_body *body = &request->body;
    const struct slice *trailer = s3_find(&request->headers, "x-amz-trailer");
    enum s3_algorithm algorithm = trailer ? s3_checksum_named(*trailer) : SUM_NONE;
    enum s3_algorithm named =
        s3_algorithm_named(s3_get(&request->headers, "x-amz-checksum-algorithm"));

    if (trailer && (algorithm == SUM_NONE || !body->is_chunked))
        return s3_fail(request, S3_InvalidRequest,
                       "x-amz-trailer must name a checksum, and needs an aws-chunked body");
    array_each (const struct s3_pair, header, request->headers.items, request->headers.count) {
        if (s3_checksum_named(header->name) == SUM_NONE)
            continue;
        if (algorithm != SUM_NONE)
            return s3_fail(request, S3_InvalidRequest, "a request may have only one checksum");
        algorithm = s3_checksum_named(header->name);
        edge_text_copy(body->claimed, sizeof body->claimed, header->value);
    }
    if (request->operation->flags & S3_JOINS && !trailer)
        algorithm = SUM_NONE;
    body->has_claim = algorithm != SUM_NONE;
    if (named != SUM_NONE && request->operation->flags & S3_STREAMS) {
        if (body->has_claim && algorithm != named)
            return s3_fail(request, S3_InvalidRequest,
                           "the checksum does not match x-amz-checksum-algorithm");
        algorithm = named;
    }
    s3_checksum_begin(&body->hashes.checksum, algorithm, request->edge->states[LISTENER_S3]);
    return true;
}

bool s3_body_init(struct s3_request *request)
{
    struct s3_body *body = &request->body;
    struct slice kind = s3_get(&request->headers, "x-amz-content-sha256");
    const struct slice *md5 = s3_find(&request->headers, "content-md5");

    body->is_signed = edge_words_have("STREAMING-AWS4-HMAC-SHA256-PAYLOAD "
                                      "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER",
                                      kind);
    if (body->is_signed && (request->signature.is_v2 || request->signature.is_absent))
        return s3_fail(request, S3_InvalidRequest, "signed chunks need Signature Version 4");
    body->is_chunked = body->is_signed || s3_is(kind, "STREAMING-UNSIGNED-PAYLOAD-TRAILER");
    body->hashes.is_hashed = !body->is_chunked && kind.size > 0 && !s3_is(kind, "UNSIGNED-PAYLOAD");
    if (body->hashes.is_hashed && kind.size != 2 * S3_SHA256_SIZE)
        return s3_fail(request, S3_InvalidArgument, "x-amz-content-sha256 has an unknown value");
    body->has_expected =
        text_decimal(s3_get(&request->headers,
                            body->is_chunked ? "x-amz-decoded-content-length" : "content-length"),
                     &body->expected);
    if (body->expected > FILE_BYTES_MAX)
        return s3_fail(request, S3_EntityTooLarge, "an object may have at most 1 TiB");
    body->has_md5 = md5 != NULL;
    if (md5 && s3_base64(*md5, body->md5, sizeof body->md5) != sizeof body->md5)
        return s3_fail(request, S3_InvalidDigest, "Content-MD5 must be 16 bytes in base64");
    (void)SHA256_Init(&body->sha256);
    (void)SHA256_Init(&body->hashes.sha256);
    return body_init_checksum(request);
}

/* --- aws-chunked */

static bool body_malformed(struct s3_request *request)
{
    return s3_fail(request, S3_IncompleteBody, "the aws-chunked body is malformed or incomplete");
}

/* Verifies the signature of what has been hashed since the last one. */
static bool body_check_signature(struct s3_request *request, const char *kind, struct slice claimed)
{
    uint8_t hash[S3_SHA256_SIZE];

    if (!request->body.is_signed)
        return true;
    (void)SHA256_Final(hash, &request->body.sha256);
    (void)SHA256_Init(&request->body.sha256);
    return s3_signature_check(&request->signature, kind, hash, claimed) ||
           s3_fail(request, S3_SignatureDoesNotMatch, "the signature of a chunk is wrong");
}

static bool body_chunk_line(struct s3_request *request, struct slice line)
{
    struct s3_body *body = &request->body;
    struct slice size = s3_split(&line, ';');

    if (size.size == 0 || size.size > 12 || field_hex(size, &body->left) != size.size)
        return body_malformed(request);
    if (body->is_signed &&
        (!s3_is(s3_split(&line, '='), "chunk-signature") || line.size != sizeof body->signature))
        return body_malformed(request);
    if (body->is_signed)
        memcpy(body->signature, line.data, line.size);
    body->state = body->left > 0 ? CHUNK_DATA : CHUNK_TRAILER;
    return body->left > 0 || body_check_signature(request, "-PAYLOAD", line);
}

static bool body_trailer_line(struct s3_request *request, struct slice line)
{
    struct s3_body *body = &request->body;
    struct slice value = line, name = s3_split(&value, ':');
    char text[sizeof body->line + 2];

    if (line.size == 0)
        return true;
    if (s3_is(name, "x-amz-trailer-signature")) {
        body->has_trailer_signature = true;
        return body_check_signature(request, "-TRAILER", s3_trim(value));
    }
    if (body->claimed[0] || body->has_trailer_signature || !body->has_claim ||
        s3_checksum_named(name) != body->hashes.checksum.algorithm)
        return body_malformed(request);
    edge_text_copy(body->claimed, sizeof body->claimed, s3_trim(value));
    (void)snprintf(text, sizeof text, "%s:%s\n",
                   s3_checksum_header(body->hashes.checksum.algorithm), body->claimed);
    (void)SHA256_Update(&body->sha256, text, strlen(text));
    return true;
}

/* Takes the bytes of a line of framing, and returns their number. */
static size_t body_take_line(struct s3_request *request, struct slice bytes)
{
    struct s3_body *body = &request->body;
    const uint8_t *end = memchr(bytes.data, '\n', bytes.size);
    size_t size = end ? (size_t)(end - bytes.data) + 1 : bytes.size;
    struct slice line;

    if (size > sizeof body->line - body->line_size)
        return body_malformed(request);
    memcpy(body->line + body->line_size, bytes.data, size);
    body->line_size += size;
    if (!end)
        return size;
    line = s3_trim(slice_of(body->line, body->line_size));
    body->line_size = 0;
    if (body->state == CHUNK_LINE) {
        (void)body_chunk_line(request, line);
    } else if (body->state == CHUNK_TRAILER) {
        (void)body_trailer_line(request, line);
    } else if (line.size > 0) {
        (void)body_malformed(request);
    } else {
        body->state = CHUNK_LINE;
        (void)body_check_signature(request, "-PAYLOAD",
                                   slice_of(body->signature, sizeof body->signature));
    }
    return size;
}

/* --- the transfer's callbacks */

static void body_hash(void *state, struct slice bytes)
{
    struct s3_hashes *hashes = state;

    if (hashes->is_hashed)
        (void)SHA256_Update(&hashes->sha256, bytes.data, bytes.size);
    s3_checksum_add(&hashes->checksum, bytes);
}

struct file_digest s3_body_digest(struct s3_body *body)
{
    return (struct file_digest){body_hash, &body->hashes, sizeof body->hashes};
}

static size_t body_take_content(struct s3_request *request, struct slice bytes)
{
    struct s3_body *body = &request->body;

    if (body->is_chunked && bytes.size > body->left)
        bytes.size = (size_t)body->left;
    bytes.size = body->sink(request, bytes);
    if (body->is_signed)
        (void)SHA256_Update(&body->sha256, bytes.data, bytes.size);
    if (!request->write.digest.update)
        body_hash(&body->hashes, bytes);
    body->size += bytes.size;
    if (body->is_chunked && (body->left -= bytes.size) == 0)
        body->state = CHUNK_END;
    return bytes.size;
}

static size_t body_take(struct edge_transfer *transfer, struct slice bytes)
{
    struct s3_request *request = (struct s3_request *)transfer;
    size_t taken = 0;

    while (taken < bytes.size && transfer->wants_body && request->error == S3_OK) {
        struct slice rest = slice_of(bytes.data + taken, bytes.size - taken);

        taken += request->body.is_chunked && request->body.state != CHUNK_DATA
                     ? body_take_line(request, rest)
                     : body_take_content(request, rest);
    }
    s3_settle(request, request->error == S3_OK || !transfer->wants_body);
    return taken;
}

static bool body_verify(struct s3_request *request)
{
    struct s3_body *body = &request->body;
    char hex[2 * S3_SHA256_SIZE], claim[S3_CHECKSUM_LINE];
    uint8_t hash[S3_SHA256_SIZE];

    if (body->is_chunked && (body->state != CHUNK_TRAILER || body->line_size > 0 ||
                             (body->has_expected && body->size != body->expected) ||
                             (body->is_signed && s3_find(&request->headers, "x-amz-trailer") &&
                              !body->has_trailer_signature)))
        return body_malformed(request);
    if (body->hashes.is_hashed) {
        (void)SHA256_Final(hash, &body->hashes.sha256);
        field_put_hex(hash, sizeof hash, hex);
        if (!slice_equal(slice_of(hex, sizeof hex),
                         s3_get(&request->headers, "x-amz-content-sha256")))
            return s3_fail(request, S3_XAmzContentSHA256Mismatch,
                           "the body does not match x-amz-content-sha256");
    }
    s3_checksum_end(&body->hashes.checksum, 0, body->sum_header);
    if (!body->has_claim)
        return true;
    (void)snprintf(claim, sizeof claim, "%s: %s\r\n",
                   s3_checksum_header(body->hashes.checksum.algorithm), body->claimed);
    return strcmp(claim, body->sum_header) == 0 ||
           s3_fail(request, S3_BadDigest, "the body does not match its checksum");
}

/* The end may have to wait for the hashes, or a form for a chunk. This is then called again. */
static void body_end(struct edge_transfer *transfer)
{
    struct s3_request *request = (struct s3_request *)transfer;
    bool is_intact;

    if (request->write.digest.update && file_write_digest(&request->write)) {
        edge_file_follow(transfer, &request->write);
        return;
    }
    is_intact = request->body.is_verified || body_verify(request);
    request->body.is_verified = true;
    transfer->wants_body = false;
    s3_settle(request, is_intact && request->body.end(request));
}

bool s3_body_stream(struct s3_request *request, s3_sink *sink, s3_stage *end)
{
    request->body.sink = sink;
    request->body.end = end;
    request->transfer.take = body_take;
    request->transfer.end = body_end;
    return request->transfer.wants_body = true;
}

bool s3_body_has_md5(struct s3_request *request, const uint8_t md5[FILE_MD5_SIZE])
{
    return !request->body.has_md5 || memcmp(md5, request->body.md5, FILE_MD5_SIZE) == 0 ||
           s3_fail(request, S3_BadDigest, "the body does not match Content-MD5");
}

/* --- documents */

static size_t document_take(struct s3_request *request, struct slice bytes)
{
    if (request->document.size + bytes.size > DOCUMENT_MAX)
        return s3_fail(request, S3_MaxMessageLengthExceeded, "the body exceeds 4 MiB");
    s3_add(&request->document, bytes);
    request->transfer.held = request->document.size;
    return bytes.size;
}

static bool document_end(struct s3_request *request)
{
    uint8_t md5[FILE_MD5_SIZE];
    MD5_CTX state;

    (void)MD5_Init(&state);
    if (request->body.has_md5 && request->document.size > 0)
        (void)MD5_Update(&state, request->document.data, request->document.size);
    (void)MD5_Final(md5, &state);
    return s3_body_has_md5(request, md5) && request->then(request);
}

bool s3_body_collect(struct s3_request *request, s3_stage *end)
{
    request->then = end;
    return s3_body_stream(request, document_take, document_end);
}
