/* cli_s3_object.c: reads an S3 object in ranges, writes one in parts, and lists a prefix. Every
 * request can be repeated, and no object is ever held whole in memory or on the local disk. */
#include "cli_s3.h"

#include <stdlib.h>

#define RANGE_SIZE (4u << 20)
#define PARTS_MAX 10000u /* S3's limit */
#define PART_MIB_MIN 16u
#define PART_MIB_UNKNOWN 100u /* the parts then add up to 1 TB */
#define PART_MIB_MAX 5120u    /* S3's limit */

/* --- reading */

static bool s3_fetch_range(struct cli_s3 *s3)
{
    char range[48];

    snprintf(range, sizeof(range), "%llu-%llu", (unsigned long long)s3->offset,
             (unsigned long long)s3->offset + RANGE_SIZE - 1);
    if (!cli_s3_send(s3, &(struct cli_s3_request){.method = "GET", .range = range})) {
        if (s3->status != 416) /* the range begins at the end of the object */
            return false;
        s3->body.size = 0;
    }
    s3->consumed = 0;
    s3->offset += s3->body.size;
    s3->is_at_end = s3->status != 206 || s3->body.size < RANGE_SIZE;
    return true;
}

bool cli_s3_read(struct cli_s3 *s3, uint8_t *into, size_t size, size_t *got)
{
    for (*got = 0; *got < size;) {
        size_t left = s3->body.size - s3->consumed, step = left < size - *got ? left : size - *got;

        if (left > 0)
            memcpy(into + *got, s3->body.data + s3->consumed, step);
        else if (s3->is_at_end)
            break;
        else if (!s3_fetch_range(s3))
            return false;
        s3->consumed += step;
        *got += step;
    }
    return true;
}

/* --- writing */

/* The size is chosen in advance, because Cloudflare R2 requires parts of equal size. It leaves a
 * margin for twice the expected bytes. */
size_t cli_s3_part_size(uint64_t expected)
{
    uint64_t mib = expected == UINT64_MAX ? PART_MIB_UNKNOWN : (expected / PARTS_MAX >> 19) + 1;

    return (size_t)(mib < PART_MIB_MIN   ? PART_MIB_MIN
                    : mib > PART_MIB_MAX ? PART_MIB_MAX
                                         : mib)
           << 20;
}

static bool s3_add_xml(struct cli_s3 *s3, const char *xml)
{
    return buffer_append(&s3->parts, xml, strlen(xml)) || cli_s3_fail(s3, "out of memory");
}

static bool s3_begin_upload(struct cli_s3 *s3)
{
    struct writer out = writer_over(s3->upload, sizeof(s3->upload) - 1);

    if (!cli_s3_send(s3, &(struct cli_s3_request){
                             .method = "POST", .query = "uploads=", .root = "UploadId"}))
        return false;
    write_slice(&out, slice_text("uploadId="));
    cli_escape(&out, slice_text(cli_s3_text(s3, "UploadId")), false);
    return s3_add_xml(s3, "<CompleteMultipartUpload>");
}

/* Sends the first `size` bytes of s3->part. */
static bool s3_send_part(struct cli_s3 *s3, size_t size)
{
    char text[sizeof(s3->upload) + 32];
    struct curl_header *etag;

    if (s3->part_count == PARTS_MAX)
        return cli_s3_fail(s3, "the archive exceeds %u parts of %zu MiB, which is S3's limit",
                           PARTS_MAX, s3->part_size >> 20);
    if (s3->part_count == 0 && !s3_begin_upload(s3))
        return false;
    snprintf(text, sizeof(text), "partNumber=%u&%s", ++s3->part_count, s3->upload);
    if (!cli_s3_send(s3, &(struct cli_s3_request){
                             .method = "PUT", .query = text, .body = {s3->part.data, size}}))
        return false;
    if (curl_easy_header(s3->curl, "ETag", 0, CURLH_HEADER, -1, &etag) != CURLHE_OK)
        return cli_s3_fail(s3, "the server returned no ETag for a part");
    buffer_consume(&s3->part, size);
    snprintf(text, sizeof(text), "<Part><PartNumber>%u</PartNumber><ETag>%.500s</ETag></Part>",
             s3->part_count, etag->value);
    return s3_add_xml(s3, text);
}

bool cli_s3_write(struct cli_s3 *s3, struct slice bytes)
{
    if (!buffer_append(&s3->part, bytes.data, bytes.size))
        return cli_s3_fail(s3, "out of memory");
    /* At least one byte remains for the last part. */
    while (s3->part.size > s3->part_size)
        if (!s3_send_part(s3, s3->part_size))
            return false;
    return true;
}

/* If the response to the completion was lost, its retry may find that the upload no longer exists.
 * The object then does, because every archive has a new name. */
static bool s3_complete(struct cli_s3 *s3)
{
    if (cli_s3_send(s3, &(struct cli_s3_request){.method = "POST",
                                                 .query = s3->upload,
                                                 .root = "CompleteMultipartUploadResult",
                                                 .body = {s3->parts.data, s3->parts.size}}))
        return true;
    return strcmp(cli_s3_text(s3, "Code"), "NoSuchUpload") == 0 &&
           (cli_s3_send(s3, &(struct cli_s3_request){.method = "GET", .range = "0-0"}) ||
            cli_s3_fail(s3, "POST failed with NoSuchUpload: the upload was aborted"));
}

bool cli_s3_commit(struct cli_s3 *s3)
{
    if (s3->part_count == 0)
        return cli_s3_send(
            s3, &(struct cli_s3_request){.method = "PUT", .body = {s3->part.data, s3->part.size}});
    if (!s3_send_part(s3, s3->part.size) || !s3_add_xml(s3, "</CompleteMultipartUpload>") ||
        !s3_complete(s3))
        return false;
    s3->upload[0] = 0;
    return true;
}

/* --- listing */

/* Returns a decoded copy of a key in a listing. Some servers ignore encoding-type. */
static char *s3_listed_key(const struct cli_s3 *s3, const char *text)
{
    char *decoded, *key;

    if (!cli_s3_text(s3, "EncodingType")[0] && strncmp(text, s3->key, strlen(s3->key)) == 0)
        return strdup(text);
    decoded = curl_easy_unescape(s3->curl, text, 0, NULL);
    key = decoded ? strdup(decoded) : NULL;
    curl_free(decoded);
    return key;
}

static bool s3_visit_page(struct cli_s3 *s3, cli_s3_visit *visit, void *context)
{
    size_t prefix = strlen(s3->key), at;
    json_t *object;

    json_array_foreach (json_object_get(s3->xml, "Contents"), at, object) {
        char *key = s3_listed_key(s3, json_string_value(json_array_get(object, 0)));
        uint64_t size = strtoull(json_string_value(json_array_get(object, 1)), NULL, 10);
        bool is_visited = key && (strlen(key) <= prefix || visit(context, key + prefix, size));

        free(key);
        if (!is_visited)
            return cli_s3_fail(s3, "out of memory");
    }
    return true;
}

bool cli_s3_list(struct cli_s3 *s3, cli_s3_visit *visit, void *context)
{
    char query[CLI_URL_MAX], token[1536] = "";

    for (;;) {
        struct writer out = writer_over(query, sizeof(query) - 1);
        const char *next;

        write_slice(&out, slice_text(token[0] ? "continuation-token=" : ""));
        cli_escape(&out, slice_text(token), false);
        write_slice(&out, slice_text(token[0] ? "&" : ""));
        /* Without encoding-type, a control character in any key would make the XML invalid. */
        write_slice(&out, slice_text("delimiter=%2F&encoding-type=url&list-type=2&prefix="));
        cli_escape(&out, slice_text(s3->key), false);
        query[out.size] = 0;
        if (!cli_s3_send(s3, &(struct cli_s3_request){.method = "GET",
                                                      .query = query,
                                                      .root = "ListBucketResult",
                                                      .is_for_bucket = true}) ||
            !s3_visit_page(s3, visit, context))
            return false;
        if (strcmp(cli_s3_text(s3, "IsTruncated"), "true") != 0)
            return true;
        next = cli_s3_text(s3, "NextContinuationToken");
        if (!next[0] || strcmp(next, token) == 0 || strlen(next) >= sizeof(token))
            return cli_s3_fail(s3, "the server's listing has no valid continuation token");
        memcpy(token, next, strlen(next) + 1);
    }
}
