/* s3_header.c: the headers of a request, or the fields of a form. A request that writes is
 * refused if it has an x-amz-* header that is not listed here, because ignoring the header could
 * store something other than what the client asked for. */
#include <stdio.h>

#include "s3_impl.h"

/* Headers after "x-amz-", with their permitted values; "" permits any. */
static const struct {
    const char *name, *values;
} HEADERS[] = {
    {"date content-sha256 decoded-content-length trailer user-agent api-version te", ""},
    {"tagging copy-source copy-source-range copy-source-if-match copy-source-if-none-match", ""},
    {"copy-source-if-modified-since copy-source-if-unmodified-since", ""},
    {"checksum-crc32 checksum-crc32c checksum-crc64nvme checksum-sha1 checksum-sha256", ""},
    {"sdk-checksum-algorithm checksum-algorithm", "CRC32 CRC32C CRC64NVME SHA1 SHA256"},
    {"server-side-encryption", ""}, /* see s3_encryption_accept */
    {"checksum-mode", "ENABLED"},
    {"checksum-type", "COMPOSITE FULL_OBJECT"},
    {"metadata-directive tagging-directive", "COPY REPLACE"},
    {"acl", "private bucket-owner-read bucket-owner-full-control public-read"}, /* s3_public.c */
    {"confirm-remove-self-bucket-access", ""}, /* no policy removes any */
    {"object-ownership", "BucketOwnerEnforced BucketOwnerPreferred ObjectWriter"},
    {"request-payer", "requester"},
    {"transition-default-minimum-object-size", "all_storage_classes_128K"},
    {"bucket-namespace", "global"},
    {"cf-id", ""},                                    /* added by CloudFront */
    {"storage-class", "STANDARD REDUCED_REDUNDANCY"}, /* the second only permits fewer copies */
    {"server-side-encryption-bucket-key-enabled", "false"},
    {"bucket-object-lock-enabled", "true false"},
    {"bucket-object-lock-token bypass-governance-retention", ""},
    {"object-lock-mode", "GOVERNANCE COMPLIANCE"},
    {"object-lock-legal-hold", "ON OFF"},
    {"object-lock-retain-until-date", ""},
};

/* The headers that a read must not ignore, because they are conditions for its success. */
#define READ_CONDITIONS                                                                            \
    "checksum-mode expected-bucket-owner security-token "                                          \
    "server-side-encryption-customer-algorithm server-side-encryption-customer-key "               \
    "server-side-encryption-customer-key-md5"
/* Without one of these, a request would become another operation, or lose its condition. */
#define NEVER_ABSENT "copy-source rename-source if-match-size if-match-last-modified-time"

bool s3_refuse(struct s3_request *request, const char *what, struct slice name)
{
    char shown[80], message[160];

    (void)snprintf(message, sizeof message, "the %s `%s` is not supported in this request", what,
                   edge_text_copy(shown, sizeof shown, name));
    return s3_fail(request, S3_NotImplemented, message);
}

bool s3_header_add(struct s3_request *request, struct buffer *text, struct slice name,
                   struct slice value)
{
    uint8_t *lower = text->data + text->size;

    if (request->headers.count == S3_PAIRS_MAX)
        return s3_fail(request, S3_InvalidRequest, "the request has too many headers or fields");
    ensure(name.size <= text->capacity - text->size);
    for (size_t i = 0; i < name.size; i++)
        lower[i] = text_lower(name.data[i]);
    text->size += name.size;
    request->headers.items[request->headers.count++] =
        (struct s3_pair){slice_of(lower, name.size), value};
    return true;
}

/* Of the operations that write, only those that change an object evaluate conditions. */
static bool header_is_ignored(const struct s3_operation *operation, struct slice name)
{
    bool changes_object =
        operation->flags & (S3_JOINS | S3_FORM) ||
        (operation->target == TARGET_OBJECT &&
         !slice_has_prefix(slice_text(operation->selector), slice_text("upload")));

    return operation->flags & S3_WRITES && !changes_object &&
           edge_words_have("if-match if-none-match if-unmodified-since", name);
}

/* Returns whether the header x-amz-NAME is supported, and gives its value the canonical case. */
static bool header_accept(const struct s3_operation *operation, struct slice name,
                          struct slice *value)
{
    if ((operation->flags & S3_JOINS && s3_is(name, "mp-object-size")) ||
        (operation->flags & S3_DELETES &&
         edge_words_have("if-match-size if-match-last-modified-time", name)))
        return true;
    if (slice_has_prefix(name, slice_text("object-lock-")) && !(operation->flags & S3_CREATES))
        return !(operation->flags & S3_WRITES);
    for (size_t i = 0; i < sizeof HEADERS / sizeof *HEADERS; i++) {
        struct slice word;

        if (!edge_words_have(HEADERS[i].name, name))
            continue;
        if (!HEADERS[i].values[0])
            return true;
        word = s3_word_any_case(HEADERS[i].values, *value);
        if (word.size == 0)
            break;
        *value = word;
        return true;
    }
    return !(operation->flags & S3_WRITES) && !edge_words_have(READ_CONDITIONS, name);
}

bool s3_encryption_accept(struct s3_request *request, struct slice algorithm)
{
    if (!text_is_word(algorithm, "aes256"))
        return s3_refuse(request, "encryption", algorithm);
    return s3_is_encrypted(request) ||
           s3_fail(request, S3_NotImplemented,
                   "Gossamer does not encrypt its store; if the disks of all peers are encrypted, "
                   "the operator can set s3.disks_encrypted");
}

bool s3_headers_accept(struct s3_request *request)
{
    const struct slice amz = slice_text("x-amz-");
    struct s3_pairs *headers = &request->headers;
    const struct slice *encryption;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < headers->count; i++) {
        struct s3_pair header = headers->items[i];
        bool is_supported = !header_is_ignored(request->operation, header.name);

        if (slice_has_prefix(header.name, amz) &&
            !slice_has_prefix(header.name, slice_text("x-amz-meta-"))) {
            struct slice name = slice_of(header.name.data + amz.size, header.name.size - amz.size);

            if (header.value.size == 0 && !edge_words_have(NEVER_ABSENT, name))
                continue;
            is_supported = header_accept(request->operation, name, &header.value);
        }
        if (!is_supported)
            return s3_refuse(request, "header or value of", header.name);
        headers->items[kept++] = header;
    }
    headers->count = kept;
    encryption = s3_find(headers, "x-amz-server-side-encryption");
    if (s3_is_encrypted(request) && request->key.size > 0)
        s3_put(&request->extra, "x-amz-server-side-encryption: AES256\r\n");
    return !encryption || !(request->operation->flags & S3_WRITES) ||
           s3_encryption_accept(request, *encryption);
}
