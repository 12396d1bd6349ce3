/* edge_head.h: the head of one request, from raw bytes to the few facts the edge uses. Three steps,
 * each stricter than the next needs: edge_scan (raw lines), llhttp in strict mode, edge_head_parse
 * (framing rules of RFC 9112 section 6.3). A client repeats its fields with every request, so those
 * read last are remembered, and only the request line of the next head is read again. */
#ifndef GOSSAMER_EDGE_HEAD_H
#define GOSSAMER_EDGE_HEAD_H

#include "bounds.h"
#include "status.h"
#include "text/edge_text.h"
#include "types.h"

/* Methods as bits, so that a route lists what it takes. OTHER is any other token. */
enum edge_method {
    EDGE_GET = 1,
    EDGE_HEAD = 2,
    EDGE_PUT = 4,
    EDGE_POST = 8,
    EDGE_DELETE = 16,
    EDGE_OPTIONS = 32,
    EDGE_PATCH = 64,
    EDGE_OTHER = 128,
};
#define EDGE_SAFE ((unsigned)EDGE_GET | EDGE_HEAD | EDGE_OPTIONS)

/* EDGE_FIELD(NAME, "name in lower case", is_list): the header fields the edge looks at. Lines of a
 * list are joined, in the order they came (RFC 9110 section 5.3); of any other field there may be
 * one. Fields that are not here are dropped, above all client-sent Gossamer-Route and forwarding
 * fields (H5). */
#define EDGE_FIELDS(EDGE_FIELD)                                                                    \
    EDGE_FIELD(HOST, "host", false)                                                                \
    EDGE_FIELD(CONTENT_LENGTH, "content-length", false)                                            \
    EDGE_FIELD(TRANSFER_ENCODING, "transfer-encoding", false)                                      \
    EDGE_FIELD(EXPECT, "expect", false)                                                            \
    EDGE_FIELD(UPGRADE, "upgrade", true)                                                           \
    EDGE_FIELD(AUTHORIZATION, "authorization", false)                                              \
    EDGE_FIELD(ACCEPT, "accept", true)                                                             \
    EDGE_FIELD(ACCEPT_ENCODING, "accept-encoding", true)                                           \
    EDGE_FIELD(ORIGIN, "origin", false)                                                            \
    EDGE_FIELD(ACCESS_CONTROL_REQUEST_HEADERS, "access-control-request-headers", true)             \
    EDGE_FIELD(SEC_FETCH_SITE, "sec-fetch-site", false)                                            \
    EDGE_FIELD(LAST_EVENT_ID, "last-event-id", false)                                              \
    EDGE_FIELD(IF_MATCH, "if-match", true)                                                         \
    EDGE_FIELD(IF_NONE_MATCH, "if-none-match", true)                                               \
    EDGE_FIELD(IF_MODIFIED_SINCE, "if-modified-since", false)                                      \
    EDGE_FIELD(IF_UNMODIFIED_SINCE, "if-unmodified-since", false)                                  \
    EDGE_FIELD(RANGE, "range", false)                                                              \
    EDGE_FIELD(IF_RANGE, "if-range", false)                                                        \
    EDGE_FIELD(CONTEXT, "gossamer-context", false)                                                 \
    EDGE_FIELD(SESSION, "gossamer-session", false)                                                 \
    EDGE_FIELD(IDEMPOTENCY_KEY, "idempotency-key", false)                                          \
    EDGE_FIELD(STRONG_IDEMPOTENCY_KEY, "gossamer-strong-idempotency-key", false)                   \
    EDGE_FIELD(DEADLINE, "gossamer-deadline", false)                                               \
    EDGE_FIELD(BALANCE, "gossamer-balance", false)                                                 \
    EDGE_FIELD(IF_FENCE, "if-fence", false)                                                        \
    EDGE_FIELD(CONTENT_TYPE, "content-type", false)                                                \
    EDGE_FIELD(CONTENT_ENCODING, "content-encoding", true)                                         \
    EDGE_FIELD(CACHE_CONTROL, "cache-control", true)                                               \
    EDGE_FIELD(CONTENT_RANGE, "content-range", false)                                              \
    EDGE_FIELD(CONTENT_MD5, "content-md5", false)                                                  \
    EDGE_FIELD(TRACEPARENT, "traceparent", true)                                                   \
    EDGE_FIELD(CONSUL_NAMESPACE, "x-consul-namespace", false)                                      \
    EDGE_FIELD(CONSUL_PARTITION, "x-consul-partition", false)                                      \
    EDGE_FIELD(CONSUL_TOKEN, "x-consul-token", false)

enum edge_field {
#define EDGE_FIELD(NAME, name, is_list) EDGE_FIELD_##NAME,
    EDGE_FIELDS(EDGE_FIELD)
#undef EDGE_FIELD
        EDGE_FIELD_COUNT
};

/* One Gossamer-Meta-* field; the name is without the prefix. */
struct edge_user {
    struct slice name, value;
};

#define EDGE_KNOWN_MAX 512   /* bytes: browsers send about so much */
#define EDGE_JOINED_MAX 4096 /* bytes: of fields that stand in several lines */

/* Slices point into the input, or into this struct, and live until the next head is read. */
struct edge_head {
    enum edge_method method;
    bool is_http10, is_chunked, has_length;
    bool is_closing;          /* Connection: close, HTTP/1.0, or an Upgrade we ignore */
    bool is_absolute;         /* the target had an authority of its own */
    bool is_foreign;          /* llhttp does not know the method, or CONNECT: no field counts */
    uint64_t length;          /* Content-Length, bytes */
    struct slice target;      /* as sent */
    struct slice authority;   /* of an absolute target */
    struct slice path, query; /* without "?"; has_query tells an empty one from none */
    struct slice fields[EDGE_FIELD_COUNT];
    uint8_t seen[EDGE_FIELD_COUNT]; /* how often, at most 255 */
    uint8_t user_count;
    struct edge_user users[EDGE_USER_MAX];
    struct slice name;         /* of the field whose value comes next */
    enum edge_problem problem; /* PROBLEM_NONE, or what the callbacks found */
    const char *detail;
    size_t known_size;             /* bytes of `known` that say what stands here; 0: none */
    uint8_t known[EDGE_KNOWN_MAX]; /* field lines and the empty line; `fields` point into it */
    size_t joined_size;
    uint8_t joined[EDGE_JOINED_MAX]; /* lists that came in several lines; same */
};

/* Where the raw scan of one head stands. All zero before the first byte. */
struct edge_scan {
    size_t at;      /* bytes looked at */
    size_t line;    /* where the present line begins */
    unsigned count; /* complete lines */
    enum edge_method method;
    bool is_http10;
    size_t target_at, target_size; /* the target, from the first byte of the head */
    enum edge_problem problem;     /* why it is BAD */
    const char *detail;            /* a sentence for people */
};

/* edge_scan_feed looks at the bytes after scan->at. OK: the head is complete, scan->at bytes long.
 * INCOMPLETE: more bytes are needed. BAD: refused, scan->problem tells how; the connection must be
 * closed, for its framing is lost. The answer does not depend on how the bytes were split. */
enum status edge_scan_feed(struct edge_scan *scan, const uint8_t *data, size_t size) MUST_USE;

/* edge_head_again reads a head whose field lines are those that `head` was read from last. False:
 * they are others, or not all here, and `scan`, of which nothing was fed before, is as it was. */
bool edge_head_again(struct edge_head *head, struct edge_scan *scan, struct slice bytes) MUST_USE;

struct llhttp__internal_s;
/* edge_head_parse reads a complete, scanned head with `parser`. OK; BAD: head->problem and
 * head->detail tell why, and the connection must be closed. If the body is chunked, `parser` goes
 * on with it (edge_body). */
enum status edge_head_parse(struct edge_head *head, const struct edge_scan *scan,
                            struct slice bytes, struct llhttp__internal_s *parser) MUST_USE;

#endif
