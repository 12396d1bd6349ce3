/* s3_attributes.c: the headers, user metadata and tags that are stored with an object. */
#include <stdio.h>

#include "s3_impl.h"

#define USER_PREFIX "x-amz-meta-"
#define TAG_KEY_MAX 128u /* characters */
#define TAG_VALUE_MAX 256u

static const struct {
    const char *name;
    unsigned tag; /* FILE_HEADERS holds whole lines */
} STORED[] = {{"content-type", META_CONTENT_TYPE},   {"content-encoding", META_CONTENT_ENCODING},
              {"cache-control", META_CACHE_CONTROL}, {"content-disposition", FILE_HEADERS},
              {"content-language", FILE_HEADERS},    {"expires", FILE_HEADERS}};
#define STORED_COUNT (sizeof STORED / sizeof *STORED)

/* An attribute is built in place: attribute_end fills in its size, or removes it if it is empty. */
static size_t attribute_begin(struct buffer *out, unsigned tag)
{
    s3_add(out, slice_of((uint8_t[]){(uint8_t)tag, 0, 0}, 3));
    return out->size;
}

static void attribute_end(struct buffer *out, size_t start)
{
    size_t size = out->size - start;

    ensure(size <= UINT16_MAX);
    out->data[start - 2] = (uint8_t)(size >> 8);
    out->data[start - 1] = (uint8_t)size;
    out->size -= size == 0 ? 3 : 0;
}

void s3_attribute_put(struct buffer *out, unsigned tag, struct slice text)
{
    size_t start = attribute_begin(out, tag);

    s3_add(out, text);
    attribute_end(out, start);
}

void s3_attributes_mix(struct buffer *out, struct slice chosen, struct slice rest, unsigned mask)
{
    for (unsigned wanted = META_CONTENT_TYPE; wanted < META_DESCRIPTION; wanted++) {
        struct slice from = mask >> wanted & 1 ? chosen : rest, text;
        unsigned tag;

        while (edge_meta_next(&from, &tag, &text))
            if (tag == wanted && tag != META_CREATED)
                s3_attribute_put(out, tag, text);
    }
}

/* --- tags */

static bool tag_text_fits(struct slice text, size_t characters)
{
    size_t count = 0;

    for (size_t i = 0; i < text.size; i++)
        count += (text.data[i] & 0xc0) != 0x80;
    return count <= characters && (text.size == 0 || edge_is_utf8(text));
}

/* Appends a tag set as an attribute, in the order of its keys, unless it is invalid. */
static bool s3_tags_encode(struct s3_request *request, const struct s3_pairs *tags, unsigned most)
{
    struct buffer *out = &request->attributes;
    size_t start = attribute_begin(out, FILE_TAGS);
    struct slice previous = SLICE_NONE;

    for (uint32_t n = 0; n < tags->count; n++) {
        const struct s3_pair *next = NULL;

        for (const struct s3_pair *tag = tags->items; tag < tags->items + tags->count; tag++)
            if (slice_compare(tag->name, previous) > 0 &&
                (!next || slice_compare(tag->name, next->name) < 0))
                next = tag;
        if (!next || n == most || !tag_text_fits(next->name, TAG_KEY_MAX) ||
            !tag_text_fits(next->value, TAG_VALUE_MAX))
            return s3_fail(
                request, S3_InvalidTag,
                "an object may have 10 tags and a bucket 50, with different keys of 1 to "
                "128 characters and values of up to 256");
        s3_put(out, n > 0 ? "&" : "");
        s3_put_encoded(out, previous = next->name, "");
        s3_put(out, "=");
        s3_put_encoded(out, next->value, "");
        if (out->size - start > UINT16_MAX)
            return s3_fail(request, S3_InvalidTag, "the encoded tags exceed 64 KiB");
    }
    attribute_end(out, start);
    return true;
}

bool s3_tags_from_xml(struct s3_request *request, const json_t *tagging, unsigned most)
{
    const json_t *set = s3_xml_element(tagging, "TagSet");
    const json_t *list = json_object_get(set, "Tag");
    struct s3_pairs tags = {0};

    if (!set)
        return s3_fail(request, S3_MalformedXML, "the tags must be a Tagging with a TagSet");
    for (; tags.count < json_array_size(list) && tags.count <= most; tags.count++)
        tags.items[tags.count] =
            (struct s3_pair){s3_xml_child(json_array_get(list, tags.count), "Key"),
                             s3_xml_child(json_array_get(list, tags.count), "Value")};
    return s3_tags_encode(request, &tags, most);
}

static bool tags_from_header(struct s3_request *request, struct slice query)
{
    struct s3_pairs tags = {0};
    buffer_auto text = {.max = SIZE_MAX};

    return buffer_reserve(&text, query.size + 1) && s3_parse_query(query, &text, &tags)
               ? s3_tags_encode(request, &tags, S3_TAGS_MAX)
               : s3_fail(request, S3_InvalidTag, "x-amz-tagging is not correctly encoded");
}

/* --- from a request */

/* aws-chunked describes the transfer, and not the object. */
static void attributes_put_encoding(struct buffer *out, struct slice list)
{
    size_t start = attribute_begin(out, META_CONTENT_ENCODING);

    while (list.size > 0) {
        struct slice coding = s3_split(&list, ',');

        if (text_is_word(s3_trim(coding), "aws-chunked"))
            continue;
        s3_put(out, out->size > start ? "," : "");
        s3_add(out, out->size > start ? coding : s3_trim(coding));
    }
    attribute_end(out, start);
}

static bool attributes_put_user(struct s3_request *request)
{
    struct buffer *out = &request->attributes;
    size_t total = 0, skip = sizeof USER_PREFIX - 1;

    array_each (const struct s3_pair, header, request->headers.items, request->headers.count) {
        size_t start;

        if (!slice_has_prefix(header->name, slice_text(USER_PREFIX)))
            continue;
        total += header->name.size - skip + header->value.size;
        if (total > EDGE_USER_SIZE_MAX)
            return s3_fail(request, S3_MetadataTooLarge, "user metadata may have at most 2 KiB");
        if (header->name.size == skip || !field_is_token(header->name) ||
            !field_is_value(header->value))
            return s3_fail(request, S3_InvalidArgument,
                           "user metadata must be a valid HTTP header");
        start = attribute_begin(out, META_USER);
        s3_add(out, slice_of(header->name.data + skip, header->name.size - skip));
        s3_put(out, ": ");
        s3_add(out, header->value);
        attribute_end(out, start);
    }
    return true;
}

bool s3_attributes_read(struct s3_request *request)
{
    const struct slice *tags = s3_find(&request->headers, "x-amz-tagging");
    struct buffer *out = &request->attributes;
    size_t start;

    if (s3_is(s3_get(&request->headers, "x-amz-checksum-type"), "COMPOSITE") &&
        !s3_find(&request->params, "uploads"))
        return s3_fail(request, S3_InvalidRequest, "only a multipart upload can be COMPOSITE");
    for (size_t i = 0; i < STORED_COUNT; i++) {
        struct slice value = s3_get(&request->headers, STORED[i].name);

        if (value.size > EDGE_USER_SIZE_MAX || !field_is_value(value))
            return s3_fail(request, S3_InvalidArgument,
                           "a stored header must be one line of at most 2 KiB");
        if (STORED[i].tag == META_CONTENT_ENCODING)
            attributes_put_encoding(out, value);
        else if (STORED[i].tag != FILE_HEADERS)
            s3_attribute_put(out, STORED[i].tag, value);
    }
    if (!attributes_put_user(request))
        return false;
    start = attribute_begin(out, FILE_HEADERS);
    for (size_t i = 0; i < STORED_COUNT; i++) {
        if (STORED[i].tag != FILE_HEADERS || s3_get(&request->headers, STORED[i].name).size == 0)
            continue;
        s3_put(out, STORED[i].name);
        s3_put(out, ": ");
        s3_add(out, s3_get(&request->headers, STORED[i].name));
        s3_put(out, "\r\n");
    }
    attribute_end(out, start);
    if (request->lock.wanted.mode != RETENTION_NONE || request->lock.wanted.hold != HOLD_UNSET)
        s3_attribute_put(
            out, FILE_RETENTION,
            file_retention_put((uint8_t[FILE_RETENTION_SIZE]){0}, &request->lock.wanted));
    return !tags || tags_from_header(request, *tags);
}

/* --- to a response */

struct slice s3_attribute(struct slice attributes, unsigned wanted)
{
    struct slice text;
    unsigned tag;

    while (edge_meta_next(&attributes, &tag, &text))
        if (tag == wanted)
            return text;
    return SLICE_NONE;
}

static struct slice attributes_header(struct slice attributes, size_t row)
{
    struct slice lines = s3_attribute(attributes, STORED[row].tag);

    if (STORED[row].tag == META_CONTENT_TYPE && lines.size == 0)
        return slice_text("binary/octet-stream");
    while (STORED[row].tag == FILE_HEADERS && lines.size > 0) {
        struct slice value = s3_split(&lines, '\n');

        if (s3_is(s3_split(&value, ':'), STORED[row].name))
            return s3_trim(value);
    }
    return lines;
}

/* The checksum describes neither a part of the object, nor content that another API has edited. */
static void attributes_put_checksum(const struct edge_download *download, struct edge_out *out)
{
    const struct file_read *read = &download->read;
    struct s3_stored_sum stored = s3_checksum_stored(read->attributes);

    if (stored.algorithm == SUM_NONE || read->info.is_plain || download->status != 200 ||
        download->end - download->first != read->info.size)
        return;
    edge_put_value_field(out, "", s3_trim(s3_attribute(read->attributes, FILE_CHECKSUM)));
    edge_put_value_field(
        out, "x-amz-checksum-type: ", slice_text(s3_checksum_type(stored.is_composite)));
}

void s3_attributes_render(const struct s3_request *request, struct edge_out *out)
{
    const struct edge_download *download = &request->download;
    struct slice attributes = download->read.attributes, text;
    unsigned tag, count = 0;
    char name[40];

    for (size_t i = 0; i < STORED_COUNT; i++) {
        (void)snprintf(name, sizeof name, "response-%s", STORED[i].name);
        text = s3_get(&request->params, name);
        text = text.size > 0 ? text : attributes_header(attributes, i);
        (void)snprintf(name, sizeof name, "%s: ", STORED[i].name);
        edge_put_value_field(out, name, text);
    }
    for (text = s3_attribute(attributes, FILE_TAGS); text.size > 0; count++)
        (void)s3_split(&text, '&');
    if (count > 0)
        edge_put_number_header(out, "x-amz-tagging-count: ", count);
    if (s3_find(&request->headers, "x-amz-checksum-mode"))
        attributes_put_checksum(download, out);
    while (edge_meta_next(&attributes, &tag, &text))
        if (tag == META_USER)
            edge_put_value_field(out, USER_PREFIX, text);
}
