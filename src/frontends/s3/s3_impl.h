/* s3_impl.h: the S3 listener (docs/reference/s3.md), a translation of S3 into the flows of files.h.
 *
 * Every request is a transfer (http/edge_transfer.h) that passes through these stages:
 *
 *   s3_route.c     reads the target and the headers, and chooses the operation
 *   s3_cors.c      reads the bucket's CORS rules, if a browser has sent the request
 *   s3_auth.c      looks up the access key, and verifies the signature
 *   s3_public.c    or else, without a signature, consults the bucket's policy
 *   s3_request.c   checks that the bucket exists
 *   s3_version.c   finds out whether the bucket has versioning
 *   s3_lock.c      chooses the lock of a new object
 *   s3_body.c      decodes and verifies the body: before the operation starts, or for an upload
 *                  while it runs
 *   the operation  runs flows, and renders the response
 *
 * A *stage* is a function that returns true if the request continues, with an op or by waiting for
 * the body, and false if it has finished. Slices live as long as the request. */
#ifndef GOSSAMER_S3_IMPL_H
#define GOSSAMER_S3_IMPL_H

#include <sodium.h>

#include "digest.h"
#include "http/edge_http.h"

#define S3_XMLNS " xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\""
#define S3_OWNER_ID "gossamer"
#define S3_OWNER "<ID>" S3_OWNER_ID "</ID><DisplayName>gossamer</DisplayName>"
#define S3_STORAGE_CLASS "<StorageClass>STANDARD</StorageClass>"
#define S3_VERSION_ID "x-amz-version-id: "
#define S3_PAIRS_MAX 160u /* headers, parameters or form fields of a request */
#define S3_PAGE_MAX 1000u /* entries of a listing, and keys of one deletion */
#define S3_SHA256_SIZE 32u
#define S3_CHECKSUM_LINE 96u /* bytes of a checksum as a header line, with its terminator */
#define S3_KEYS_CACHED 32u
#define S3_TAGS_MAX 10u /* of an object */

enum s3_error {
    S3_OK,
#define S3_ERROR(Code, status) S3_##Code,
#include "s3_errors.def"
};

struct s3_pair {
    struct slice name, value;
};

struct s3_pairs {
    uint32_t count;
    struct s3_pair items[S3_PAIRS_MAX];
};

struct s3_key {
    char id[S3_KEY_SIZE_MAX + 1], secret[S3_KEY_SIZE_MAX + 1];
    char buckets[S3_KEY_BUCKETS_MAX * (NS_SIZE_MAX + 1)]; /* separated by spaces; empty: all */
    bool is_read_only, is_privileged;
    bool may_erase; /* it is privileged, or older than that right */
    uint64_t etag;  /* of a stored key */
    struct edge_lease lease;
    /* The key for signatures with `scope`, which clients use for a whole day. */
    uint8_t signing[S3_SHA256_SIZE];
    char scope[128];
};

/* What the connections of the listener share. */
struct s3_peer {
    struct s3_key keys[S3_KEYS_CACHED];
    uint64_t crc_tables[2][8][256]; /* of CRC-32C and CRC-64/NVME; made on first use */
};

struct s3_signature {
    struct slice key_id, scope, signature;
    bool is_absent, is_v2;
    size_t bucket_end; /* version 2: where the signed text may have a slash; 0: nowhere */
    char time[17];     /* 20260131T235959Z */
    uint8_t request[S3_SHA256_SIZE];   /* the hash of the canonical request */
    uint8_t signing[S3_SHA256_SIZE];   /* the key, once it is known */
    char previous[2 * S3_SHA256_SIZE]; /* the latest signature, from which a chunk's is derived */
};

enum s3_algorithm { SUM_NONE, SUM_CRC32C, SUM_CRC64NVME, SUM_CRC32, SUM_SHA1, SUM_SHA256, SUMS };

struct s3_checksum {
    enum s3_algorithm algorithm;
    uint64_t (*tables)[256];
    uint64_t crc;
    union {
        SHA_CTX sha1;
        SHA256_CTX sha256;
    };
};

/* What is computed of all content of a request. */
struct s3_hashes {
    struct s3_checksum checksum;
    bool is_hashed; /* x-amz-content-sha256 has the SHA-256 of the body */
    SHA256_CTX sha256;
};

/* The attribute FILE_CHECKSUM of an object or a part. */
struct s3_stored_sum {
    enum s3_algorithm algorithm; /* SUM_NONE: there is no checksum */
    struct slice value;
    bool is_composite;
};

/* The checksum of a multipart upload. */
struct s3_join {
    enum s3_algorithm algorithm;
    bool is_composite;
    struct s3_checksum checksum;
};

struct s3_request;
typedef bool s3_stage(struct s3_request *request);
/* Receives decoded bytes of the body, and returns how many it has taken, like a transfer's `take`.
 */
typedef size_t s3_sink(struct s3_request *request, struct slice bytes);

struct s3_body {
    s3_sink *sink;
    s3_stage *end; /* runs when the body is complete and verified */
    bool is_chunked, is_signed, has_md5, is_verified;
    enum { CHUNK_LINE, CHUNK_DATA, CHUNK_END, CHUNK_TRAILER } state;
    uint64_t left, size, expected; /* bytes of the chunk, decoded, and announced */
    bool has_expected;
    SHA256_CTX sha256; /* of the present signed chunk */
    char signature[2 * S3_SHA256_SIZE];
    uint8_t md5[FILE_MD5_SIZE];
    struct s3_hashes hashes; /* request->write updates them instead, if it has a `digest` */
    bool has_claim;          /* the request names a checksum; otherwise one may still be computed */
    char claimed[48];        /* the checksum in base64, from a header or from the trailer */
    char sum_header[S3_CHECKSUM_LINE]; /* the verified checksum as a header line */
    bool has_trailer_signature;
    char line[256];
    size_t line_size;
};

enum s3_target { TARGET_SERVICE, TARGET_BUCKET, TARGET_OBJECT };

/* A row of the table of operations. */
struct s3_operation {
    enum s3_target target;
    unsigned methods;
    const char *selector; /* a parameter that the request must have, or "" */
    const char *params;   /* the others that it may have */
    unsigned flags;
    s3_stage *start;
    void (*reply)(struct s3_request *request, struct edge_answer *answer);
};
#define S3_WRITES 1u     /* a read-only key may not use it */
#define S3_STREAMS 2u    /* it reads the body by itself */
#define S3_COPIES 4u     /* the request has x-amz-copy-source */
#define S3_NEW_BUCKET 8u /* the bucket need not exist */
#define S3_FORM 16u      /* the signature and the headers are among the fields of its body */
#define S3_JOINS 32u     /* a checksum header is about the object, and not the body */
#define S3_DELETES 64u   /* it takes the x-amz-if-match-* headers */
#define S3_VERSIONS 128u /* it depends on the bucket's versioning, as every write does */
#define S3_PUBLIC 256u   /* a policy may allow it without a signature */
#define S3_CREATES 512u  /* it gives a new object its attributes */

struct s3_form {
    struct slice boundary; /* with the line break and the dashes before it */
    uint64_t size_min, size_max;
    bool is_file_complete;
    size_t size;        /* bytes of the fields that have been read */
    struct buffer text; /* the boundary and the fields; it never moves */
};

struct s3_request {
    struct edge_transfer transfer;
    struct edge *edge;
    struct edge_conn *conn;
    const struct s3_operation *operation;
    enum edge_method method;
    struct slice bucket, key;
    bool has_bucket_in_host;
    struct slice source_bucket, source_key; /* of a copy */
    struct file_version version;            /* the one that is named; for a copy, of the source */
    uint64_t source_versioned_ms;           /* as in struct file_flow */
    struct s3_pairs headers;                /* with names in lower case */
    struct s3_pairs params;                 /* decoded */
    struct s3_signature signature;
    struct s3_key access;
    struct s3_body body;
    struct s3_form form;
    struct s3_join join;

    /* The flow that is running, and the stage that follows it. */
    struct flow *inner;
    s3_stage *then, *after_open; /* the second follows s3_upload_open, or a deletion */
    s3_stage *after_find;        /* follows s3_find_bucket */
    s3_stage *after_check;       /* follows s3_check_bucket */
    s3_stage *after_setting;     /* follows s3_setting_read */
    struct file_flow single;     /* for a single op, or the creation of a bucket */
    struct file_write write;
    struct edge_download download;
    struct file_list list;
    struct file_bucket_probe probe;
    struct file_bucket_delete deletion;
    struct file_versioning versioning;
    struct file_version_list versions;
    struct file_remove removal;
    struct file_lock lock;       /* its `wanted` is also the lock of a new object */
    bool has_marker;             /* a deletion has written or removed a delete marker */
    bool is_writing, is_reading; /* `write` takes content; `download.read` has an op */

    enum s3_error error;
    char message[EDGE_DETAIL_MAX + EDGE_HINT_MAX + 2];
    struct buffer text;       /* the header section, and what is decoded from it; it never moves */
    struct buffer document;   /* the body, unless the operation streams it; pending content */
    struct buffer attributes; /* of the object that is written */
    struct buffer response, folders; /* XML; the second holds the common prefixes of a listing */
    struct buffer extra;             /* header lines for any response */
    struct buffer setting;           /* the value that s3_setting_read has found; empty: none */
    struct buffer signed_text;       /* of Signature Version 2 */
    json_t *xml;                     /* owned; the parsed document, or the entries of a listing */
    size_t index;                    /* among its entries */
};

/* --- s3_route.c */
/* s3_is_selector returns whether a parameter selects an operation, a version or a part. */
bool s3_is_selector(struct slice param);

/* --- s3_header.c */
/* s3_refuse fails with NotImplemented; `what` is the kind of thing that has this name. */
bool s3_refuse(struct s3_request *request, const char *what, struct slice name);
/* s3_header_add adds a header, whose name it copies to `text`. That must have the capacity. */
bool s3_header_add(struct s3_request *request, struct buffer *text, struct slice name,
                   struct slice value);
/* s3_headers_accept removes empty x-amz-* headers and normalizes the case of enumerated values, so
 * it must run after the signature has been computed. False: a header is not supported. */
bool s3_headers_accept(struct s3_request *request);
static inline bool s3_is_encrypted(const struct s3_request *request)
{
    return slice_equal(edge_setting_text(request->edge, "s3.disks_encrypted"), slice_text("true"));
}
/* s3_encryption_accept returns whether a client may request this algorithm, or sets the error. */
bool s3_encryption_accept(struct s3_request *request, struct slice algorithm);

/* --- s3_request.c */
/* s3_request_new returns a request with space for `head_size` bytes of headers, or NULL. */
struct s3_request *s3_request_new(struct edge *edge, size_t head_size);
/* s3_settle ends a stage that has not run for a result: a finished request still needs one. */
void s3_settle(struct s3_request *request, bool continues);
/* s3_run runs a flow whose first op is prepared, and then the stage `then`. */
bool s3_run(struct s3_request *request, struct flow *flow, s3_stage *then);
/* s3_run_op prepares one op at a quorum. `step` gets its result, with the request as the flow. */
bool s3_run_op(struct s3_request *request, flow_step *step, enum op_kind kind, struct slice ns,
               struct slice key);
/* s3_has_bucket fails if a bucket of an admitted request has ceased to be one. */
bool s3_has_bucket(struct s3_request *request);
/* s3_setting_read reads a key of the bucket into request->setting, and continues with `then`. */
bool s3_setting_read(struct s3_request *request, const char *key, s3_stage *then);
/* s3_prepare sets the parameters of a flow for the request's object. */
void s3_prepare(const struct s3_request *request, struct file_flow *flow);
/* s3_fail finishes the request with an error, and returns false. */
bool s3_fail(struct s3_request *request, enum s3_error error, const char *message);
/* s3_succeeded returns whether a flow has, and otherwise sets the error. s3_op_failed sets the
 * error for a result, and returns false. */
bool s3_succeeded(struct s3_request *request, const struct file_flow *flow);
bool s3_op_failed(struct s3_request *request, const struct result *result);
/* s3_write_done is the last stage of most writes. */
s3_stage s3_write_done;

/* --- s3_admit.c */
/* s3_find_bucket sets probe.is_bucket for a namespace, and continues with `then`. */
bool s3_find_bucket(struct s3_request *request, struct slice name, s3_stage *then);
/* s3_check_bucket continues with `then` if the bucket exists, and reads its versioning first. */
bool s3_check_bucket(struct s3_request *request, s3_stage *then);

/* --- s3_reply.c */
void s3_reply(struct edge_answer *answer, const struct result *result);
unsigned s3_put_fault(struct edge_out *out, const struct edge_fault *fault);
/* s3_put_error writes the Code and Message elements of the request's error. */
void s3_put_error(struct buffer *xml, const struct s3_request *request);
/* s3_reply_head writes the status line and request->extra. */
void s3_reply_head(const struct s3_request *request, struct edge_answer *answer, unsigned status);
/* s3_reply_document ends the headers, with request->response as the body. */
void s3_reply_document(const struct s3_request *request, struct edge_answer *answer);
/* Whole responses: 200 with request->response, which may be empty, and 204. */
void s3_reply_ok(struct s3_request *request, struct edge_answer *answer);
void s3_reply_empty(struct s3_request *request, struct edge_answer *answer);

/* --- s3_text.c */
static inline bool s3_is(struct slice text, const char *word)
{
    return slice_equal(text, slice_text(word));
}
/* s3_word_any_case returns the word of a space-separated list that equals `text`, ignoring case, or
 * an empty slice. */
struct slice s3_word_any_case(const char *list, struct slice text);
static inline struct slice s3_slice(const struct buffer *buffer)
{
    return slice_of(buffer->data, buffer->size);
}
/* s3_find returns the first value with this name, or NULL; s3_get returns an empty slice instead.
 */
const struct slice *s3_find(const struct s3_pairs *pairs, const char *name);
struct slice s3_get(const struct s3_pairs *pairs, const char *name);
/* s3_split removes and returns the text before the first `mark`, or all of it. */
struct slice s3_split(struct slice *text, char mark);
struct slice s3_trim(struct slice text);
/* s3_date reads a date as in HTTP, or with the zone +0000 or -0000 in place of GMT. */
bool s3_date(struct slice text, uint64_t now_ms, uint64_t *wall_ms);
/* s3_base64 decodes padded base64, and returns the size, or SIZE_MAX if it is invalid or larger. */
size_t s3_base64(struct slice text, uint8_t *bytes, size_t capacity);
/* s3_parse_query decodes a query into `text`, which must have the capacity for it. */
bool s3_parse_query(struct slice query, struct buffer *text, struct s3_pairs *pairs);
/* These append to a buffer: bytes, a C string, or text with percent-encoding except for `kept`. */
void s3_add(struct buffer *out, struct slice bytes);
void s3_put(struct buffer *out, const char *text);
void s3_put_encoded(struct buffer *out, struct slice text, const char *kept);
/* s3_put_header adds a line to request->extra; `name` includes its colon and space. */
void s3_put_header(struct s3_request *request, const char *name, struct slice value);

/* --- s3_xml.c */
/* s3_xml_parse parses a document with the given root element, or returns NULL. An element is a JSON
 * object that maps the name of a child to the list of all children with that name. */
json_t *s3_xml_parse(struct slice document, const char *root, uint64_t salt);
/* s3_xml_read parses the request's document into request->xml, or sets its error. */
bool s3_xml_read(struct s3_request *request, const char *root);
/* s3_xml_text returns the text of an element. s3_xml_element returns its first child `name` or
 * NULL, s3_xml_child the text of that child, and s3_xml_word that text without surrounding space.
 */
struct slice s3_xml_text(const json_t *element);
const json_t *s3_xml_element(const json_t *element, const char *name);
struct slice s3_xml_child(const json_t *element, const char *name);
static inline struct slice s3_xml_word(const json_t *element, const char *name)
{
    return s3_trim(s3_xml_child(element, name));
}
static inline bool s3_xml_is_true(const json_t *element, const char *name)
{
    return text_is_word(s3_xml_word(element, name), "true") ||
           s3_is(s3_xml_word(element, name), "1");
}
/* s3_xml_has_only returns whether all children of an element are among `names`, and only Tag is
 * repeated. Otherwise it sets the error. The element may be NULL. */
bool s3_xml_has_only(struct s3_request *request, const json_t *element, const char *names);
/* s3_xml_begin starts a document, and s3_xml_put and the others append one element. */
void s3_xml_begin(struct buffer *out, const char *root);
void s3_xml_put(struct buffer *out, const char *name, struct slice text);
void s3_xml_number(struct buffer *out, const char *name, uint64_t number);
void s3_xml_time(struct buffer *out, const char *name, uint64_t wall_ms);
void s3_xml_etag(struct buffer *out, const struct file_info *info);
void s3_xml_flag(struct buffer *out, const char *name, bool is_true);
/* s3_xml_sum appends a checksum, and s3_xml_checksum that of the written object or part, if any. */
void s3_xml_sum(struct buffer *out, const struct s3_stored_sum *sum, bool with_type);
void s3_xml_checksum(struct buffer *out, const struct file_write *write);
/* s3_xml_object makes the response a document that describes the object that was written. */
void s3_xml_object(struct s3_request *request, const char *root);

/* --- s3_signature.c */
/* s3_knows_time fails a request that has an expiry, until the peer has checked its clock. */
bool s3_knows_time(struct s3_request *request);
/* s3_signature_time reads the time of signing, and checks it against the clock. */
bool s3_signature_time(struct s3_request *request, bool is_presigned);
/* s3_signature_read reads the signature of a request, and hashes what it covers. */
bool s3_signature_read(struct s3_request *request, struct slice method, struct slice path);
/* s3_credential_read reads ID/DATE/REGION/s3/aws4_request, after `time` has been set. */
bool s3_credential_read(struct s3_signature *signature, struct slice credential);
/* s3_signing_key derives key->signing for the scope, unless it has. */
void s3_signing_key(struct s3_key *key, struct slice scope);
/* s3_sign writes the signature of `text` in hex. */
void s3_sign(const struct s3_signature *signature, struct slice text, char hex[2 * S3_SHA256_SIZE]);
/* s3_signature_check verifies the signature of the request (`kind` is ""), of a chunk
 * ("-PAYLOAD") or of the trailer ("-TRAILER"), in that order. */
bool s3_signature_check(struct s3_signature *signature, const char *kind,
                        const uint8_t hash[S3_SHA256_SIZE], struct slice claimed);

/* --- s3_signature_v2.c */
/* s3_v2_read reads the signature of a request, and makes request->signed_text. */
bool s3_v2_read(struct s3_request *request, struct slice method, struct slice path);
/* s3_v2_check returns whether that signature is the one of request->access for `text`. */
bool s3_v2_check(const struct s3_request *request, struct slice text);

/* --- s3_auth.c */
/* s3_authenticate continues with `then` if the signature is valid, and the key has the rights. */
bool s3_authenticate(struct s3_request *request, s3_stage *then);
/* s3_key_covers returns whether an access key may use a bucket. */
bool s3_key_covers(const struct s3_key *key, struct slice bucket);

/* --- s3_public.c */
/* s3_public_check continues with `then` if the bucket's policy allows an unsigned request. */
bool s3_public_check(struct s3_request *request, s3_stage *then);
/* s3_acl_admit continues with `after_check`, unless the request has an ACL that would not hold. */
s3_stage s3_acl_admit;
/* These return whether request->document is a valid policy or public access block. */
s3_stage s3_policy_accept, s3_block_accept;

/* --- s3_checksum.c */
/* s3_checksum_named returns the algorithm of a header such as x-amz-checksum-crc32, or SUM_NONE. */
enum s3_algorithm s3_checksum_named(struct slice header);
const char *s3_checksum_header(enum s3_algorithm algorithm);
/* s3_algorithm_named does the same for a name such as CRC32. */
enum s3_algorithm s3_algorithm_named(struct slice name);
const char *s3_algorithm_name(enum s3_algorithm algorithm);
bool s3_algorithm_is_crc(enum s3_algorithm algorithm);
static inline const char *s3_checksum_type(bool is_composite)
{
    return is_composite ? "COMPOSITE" : "FULL_OBJECT";
}
struct s3_stored_sum s3_checksum_stored(struct slice attributes);
void s3_checksum_begin(struct s3_checksum *checksum, enum s3_algorithm algorithm,
                       struct s3_peer *peer);
void s3_checksum_add(struct s3_checksum *checksum, struct slice bytes);
/* s3_checksum_combine extends a CRC by `size` bytes whose own CRC is `digest`. */
void s3_checksum_combine(struct s3_checksum *checksum, struct slice digest, uint64_t size);
/* s3_checksum_end writes the checksum as a header line, which is empty for SUM_NONE. `parts` is the
 * number of parts of a composite checksum, and otherwise 0. */
void s3_checksum_end(struct s3_checksum *checksum, uint32_t parts, char line[S3_CHECKSUM_LINE]);

/* --- s3_join.c */
/* s3_join_plan adds the checksum algorithm and type of a new upload to request->attributes and to
 * the response. s3_join_read_plan sets request->join from the attributes of request->write. */
bool s3_join_plan(struct s3_request *request);
void s3_join_read_plan(struct s3_request *request);
file_join s3_join_part;
/* s3_join_verify returns whether the size and the checksum of request->write match the
 * request's headers, and otherwise sets the error. */
bool s3_join_verify(struct s3_request *request);

/* --- s3_body.c */
/* s3_body_init reads the headers that describe the body. */
bool s3_body_init(struct s3_request *request);
/* Returns the hashes of a body that is the content of request->write, which then updates them. */
struct file_digest s3_body_digest(struct s3_body *body);
/* s3_body_stream passes the body to `sink`; s3_body_collect puts it into request->document. */
bool s3_body_stream(struct s3_request *request, s3_sink *sink, s3_stage *end);
bool s3_body_collect(struct s3_request *request, s3_stage *end);
/* s3_body_has_md5 returns whether the body matches Content-MD5, and otherwise sets the error. */
bool s3_body_has_md5(struct s3_request *request, const uint8_t md5[FILE_MD5_SIZE]);

/* --- s3_attributes.c */
/* s3_attributes_read makes request->attributes from the headers. */
bool s3_attributes_read(struct s3_request *request);
/* s3_attributes_mix appends attributes to `out`. It takes the tags whose bits are set in `mask`
 * from `chosen`, and the others from `rest`. */
void s3_attributes_mix(struct buffer *out, struct slice chosen, struct slice rest, unsigned mask);
/* s3_attribute returns the first attribute with a tag, and s3_attribute_put appends one. */
struct slice s3_attribute(struct slice attributes, unsigned wanted);
void s3_attribute_put(struct buffer *out, unsigned tag, struct slice text);
/* s3_attributes_render writes the headers of a GET or HEAD. */
void s3_attributes_render(const struct s3_request *request, struct edge_out *out);
/* s3_tags_from_xml appends the tags of a Tagging element as an attribute, unless one is invalid. */
bool s3_tags_from_xml(struct s3_request *request, const json_t *tagging, unsigned most);

/* --- s3_version.c */
static inline bool s3_is_versioned(const struct s3_request *request)
{
    return request->versioning.base.versioned_ms != 0;
}
static inline bool s3_is_locked(const struct s3_request *request)
{
    return request->versioning.base.is_locked;
}
/* s3_versioning_run runs request->versioning for a bucket, and continues with `then`. */
bool s3_versioning_run(struct s3_request *request, struct slice bucket, s3_stage *then);
/* s3_version_read reads a version id, or sets the error. The next two write one. */
bool s3_version_read(struct s3_request *request, struct slice text, struct file_version *version);
void s3_xml_version(struct buffer *out, const char *name, const struct file_version *version);
void s3_version_header(struct s3_request *request, const char *name,
                       const struct file_version *version, bool is_marker);
/* s3_version_was_read adds the headers about the version that request->download has found. It
 * returns whether that is an object, and otherwise sets the error. */
bool s3_version_was_read(struct s3_request *request);
/* s3_version_assign chooses the version of request->write. */
void s3_version_assign(struct s3_request *request);
bool s3_bypasses_governance(const struct s3_request *request);
/* s3_version_remove runs a file_remove of request->version. */
bool s3_version_remove(struct s3_request *request, bool only_tidies, s3_stage *then);

/* --- s3_lock.c */
/* s3_lock_admit sets request->lock.wanted for a write, and continues with s3_acl_admit. */
s3_stage s3_lock_admit;
/* s3_lock_describe adds the headers about a version's lock, and s3_lock_enable enables versioning
 * and Object Lock. Both continue with `then`. */
bool s3_lock_describe(struct s3_request *request, s3_stage *then);
bool s3_lock_enable(struct s3_request *request, s3_stage *then);
/* s3_default_accept compiles the ObjectLockConfiguration in request->xml, unless it is invalid. */
s3_stage s3_default_accept;

/* --- s3_lifecycle.c */
/* s3_lifecycle_accept compiles the rules in request->document, unless they are invalid. */
s3_stage s3_lifecycle_accept;

/* --- s3_cors.c */
/* s3_cors_check adds the headers for the request's origin, and continues with `then`. */
bool s3_cors_check(struct s3_request *request, s3_stage *then);
/* s3_cors_accept returns whether request->document has valid rules, and otherwise sets the error.
 */
s3_stage s3_cors_accept;

/* --- s3_setting.c */
/* s3_setting_store ends a request by storing its document, which has been accepted, in a key. */
bool s3_setting_store(struct s3_request *request, const char *key);
/* s3_tagging_accept returns whether request->document has valid tags for a bucket. */
s3_stage s3_tagging_accept;
/* s3_setting_audited returns the action of the audit log, or NULL if the request is for no setting.
 */
const char *s3_setting_audited(const struct s3_request *request);

/* The last stage of a request that has nothing left to do. */
s3_stage s3_done;

/* --- the operations */
s3_stage s3_list_buckets, s3_create_bucket, s3_delete_bucket, s3_get_location, s3_get_versioning,
    s3_put_versioning, s3_put_setting, s3_get_setting, s3_delete_setting, s3_get_attributes,
    s3_get_default, s3_put_default, s3_get_lock, s3_put_retention, s3_put_hold, s3_acl,
    s3_get_policy_status, s3_list_objects, s3_put_object, s3_post_object, s3_get_object,
    s3_delete_object, s3_delete_objects, s3_copy, s3_get_tags, s3_put_tags, s3_create_upload,
    s3_upload_part, s3_complete_upload, s3_abort_upload, s3_list_parts, s3_list_uploads;
void s3_put_object_reply(struct s3_request *request, struct edge_answer *answer);
void s3_get_object_reply(struct s3_request *request, struct edge_answer *answer);
void s3_post_object_reply(struct s3_request *request, struct edge_answer *answer);

/* s3_read_metadata runs request->download.read for the object or version, without its content. */
bool s3_read_metadata(struct s3_request *request, s3_stage *then);
/* s3_write_begin starts request->write, whose outcome goes to `then`. s3_write_feed passes content
 * to it, and s3_write_end commits it. */
void s3_write_begin(struct s3_request *request, s3_stage *then);
s3_sink s3_write_feed;
s3_stage s3_write_end;
/* s3_write_body does all three for the body of the request. */
s3_stage s3_write_body;
/* s3_upload_open reads uploadId, and partNumber if `has_part`, into request->write. It continues
 * with `then` if that upload is open. */
bool s3_upload_open(struct s3_request *request, bool has_part, s3_stage *then);
/* s3_list_key appends a key of a listing, with percent-encoding if the request asks for it. */
void s3_list_key(struct s3_request *request, struct buffer *out, const char *name,
                 struct slice key);
/* s3_list_params reads prefix, delimiter, encoding-type and the limit named `limit`. */
bool s3_list_params(struct s3_request *request, const char *limit);
/* s3_list_echo appends those parameters to the response, the limit as the element `limit`. */
void s3_list_echo(struct s3_request *request, const char *limit);
/* s3_policy_check returns whether the fields of a form satisfy its policy, or sets the error. */
bool s3_policy_check(struct s3_request *request);

#endif
