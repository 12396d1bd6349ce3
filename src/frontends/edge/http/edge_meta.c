/* edge_meta.c: the header fields that are stored with a value and come back with it. They are
 * checked on the way in and once more on the way out: what a peer sends is not ours to trust, and
 * a CR LF in a field would split a reply (H10). */
#include "edge_http.h"
#include "ensure.h"

void edge_put_value_field(struct edge_out *out, const char *name, struct slice value)
{
    if (value.size > 0 && field_is_value(value))
        edge_put_header(out, name, value);
}

static void edge_meta_tag_copy(struct edge_call *call, enum meta_tag tag, size_t size)
{
    uint8_t prefix[3] = {(uint8_t)tag, (uint8_t)(size >> 8), (uint8_t)size};

    edge_call_copy(call, slice_of(prefix, 3));
}

static bool edge_meta_standard(struct edge_call *call)
{
    static const struct {
        enum edge_field field;
        enum meta_tag tag;
    } rows[] = {
        {EDGE_FIELD_CONTENT_TYPE, META_CONTENT_TYPE},
        {EDGE_FIELD_CONTENT_ENCODING, META_CONTENT_ENCODING},
        {EDGE_FIELD_CACHE_CONTROL, META_CACHE_CONTROL},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct slice value = call->head->fields[rows[i].field];

        if (value.size > EDGE_TYPE_SIZE_MAX)
            return edge_refuse(
                call->fault, PROBLEM_HEADERS_TOO_LARGE,
                "Content-Type, Content-Encoding and Cache-Control may have at most 255 bytes each");
        if (value.size == 0)
            continue;
        edge_meta_tag_copy(call, rows[i].tag, value.size);
        value = edge_call_copy(call, value);
        if (rows[i].tag == META_CONTENT_TYPE)
            call->slot->type = value;
    }
    return true;
}

bool edge_meta_encode(struct edge_call *call, struct slice *meta)
{
    struct buffer *text = &call->slot->base.text;
    size_t start = text->size, user_size = 0;

    if (!edge_meta_standard(call))
        return false;
    for (unsigned i = 0; i < call->head->user_count; i++) {
        struct edge_user user = call->head->users[i];

        user_size += user.name.size + user.value.size;
        if (user_size > EDGE_USER_SIZE_MAX)
            return edge_refuse(call->fault, PROBLEM_HEADERS_TOO_LARGE,
                               "Gossamer-Meta-* fields may have at most 2048 bytes in total");
        edge_meta_tag_copy(call, META_USER, user.name.size + 2 + user.value.size);
        edge_call_copy(call, user.name);
        edge_call_copy(call, slice_text(": "));
        edge_call_copy(call, user.value);
    }
    *meta = slice_of(text->data + start, text->size - start);
    ensure(meta->size <= META_SIZE_MAX);
    return true;
}

bool edge_meta_next(struct slice *meta, unsigned *tag, struct slice *value)
{
    struct reader reader = reader_over(*meta);

    if (meta->size == 0)
        return false;
    *tag = read_u8(&reader);
    *value = read_slice(&reader, read_u16(&reader));
    if (reader.is_bad)
        return false;
    *meta = slice_of(meta->data + reader.at, meta->size - reader.at);
    return true;
}

struct slice edge_meta_find(struct slice meta, enum meta_tag tag)
{
    unsigned at;
    struct slice value;

    while (edge_meta_next(&meta, &at, &value))
        if (at == (unsigned)tag)
            return field_is_value(value) ? value : SLICE_NONE;
    return SLICE_NONE;
}

void edge_meta_cache(struct edge_out *out, struct slice meta)
{
    struct slice value = edge_meta_find(meta, META_CACHE_CONTROL);

    edge_put_header(out, "Cache-Control: ", value.size ? value : slice_text("no-store"));
}

void edge_meta_describe(struct edge_out *out, struct slice meta)
{
    bool has_type = false;
    unsigned tag;
    struct slice value;

    while (edge_meta_next(&meta, &tag, &value)) {
        if (!field_is_value(value) || value.size == 0)
            continue;
        if (tag == META_CONTENT_TYPE && !has_type) {
            has_type = true;
            edge_put_header(out, "Content-Type: ", value);
        } else if (tag == META_CONTENT_ENCODING) {
            edge_put_header(out, "Content-Encoding: ", value);
        } else if (tag == META_USER) {
            edge_put_header(out, "Gossamer-Meta-", value);
        }
    }
    if (!has_type)
        EDGE_PUT(out, "Content-Type: application/octet-stream\r\n");
}

void edge_meta_put(struct edge_out *out, struct slice meta)
{
    edge_meta_describe(out, meta);
    edge_meta_cache(out, meta);
}
