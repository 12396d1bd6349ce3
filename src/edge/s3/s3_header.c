/* s3_header.c: the headers of a request, or the fields of a form. An x-amz-* header that is not
 * listed here is refused, because ignoring it could mislead the client. */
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
    {"checksum-mode", "ENABLED"},
    {"checksum-type", "COMPOSITE FULL_OBJECT"},
    {"metadata-directive tagging-directive", "COPY REPLACE"},
    {"acl", "private bucket-owner-full-control"},
    {"storage-class", "STANDARD REDUCED_REDUNDANCY"}, /* the second only permits fewer copies */
    {"bucket-object-lock-enabled", "false False"},
    {"bypass-governance-retention", ""}, /* no object has a retention */
};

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
        lower[i] = name.data[i] >= 'A' && name.data[i] <= 'Z' ? name.data[i] | 0x20 : name.data[i];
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

bool s3_headers_are_supported(struct s3_request *request)
{
    const struct slice amz = slice_text("x-amz-");

    for (uint32_t i = 0; i < request->headers.count; i++) {
        const struct s3_pair *header = &request->headers.items[i];
        bool is_supported = !slice_has_prefix(header->name, amz) ||
                            slice_has_prefix(header->name, slice_text("x-amz-meta-"));

        if (request->operation->flags & S3_JOINS)
            is_supported |= s3_is(header->name, "x-amz-mp-object-size");
        if (request->operation->flags & S3_DELETES)
            is_supported |= edge_words_have("x-amz-if-match-size x-amz-if-match-last-modified-time",
                                            header->name);
        for (size_t k = 0; !is_supported && k < sizeof HEADERS / sizeof *HEADERS; k++)
            is_supported =
                edge_words_have(HEADERS[k].name, slice_of(header->name.data + amz.size,
                                                          header->name.size - amz.size)) &&
                (!HEADERS[k].values[0] || edge_words_have(HEADERS[k].values, header->value));
        if (!is_supported || header_is_ignored(request->operation, header->name))
            return s3_refuse(request, "header or value of", header->name);
    }
    return true;
}
