/* edge_json.c: the thin layer between jansson and the replies. Depth is checked before parsing:
 * jansson's own limit is far above ours. */
#include "edge_text.h"
#include "ensure.h"
#include "hash.h"

json_t *edge_json_object(const struct edge_json_pair *pairs)
{
    json_t *object = json_object();

    for (; pairs->name; pairs++)
        edge_json_put(object, pairs->name, pairs->value);
    return object;
}

json_t *edge_json_text(struct slice text)
{
    json_t *json = text.size ? json_stringn((const char *)text.data, text.size) : NULL;

    return json ? json : json_string("");
}

json_t *edge_json_label(const struct label *label)
{
    return edge_json_text(slice_of(label->text, label->size));
}

json_t *edge_scratch_json(struct edge_scratch *scratch)
{
    struct buffer *text = &scratch->buffer;
    json_t *json =
        edge_out_end(&scratch->out, 0) ? edge_json_text(slice_of(text->data, text->size)) : NULL;

    buffer_close(text);
    return json;
}

json_t *edge_json_base64(struct slice bytes)
{
    struct edge_scratch code;

    edge_put_base64_padded(edge_scratch_open(&code, bytes.size / 3 * 4 + 4, EDGE_REPLY_MAX), bytes);
    return edge_scratch_json(&code);
}

json_t *edge_json_hex(const void *data, size_t size)
{
    struct edge_scratch text;

    edge_put_hex(edge_scratch_open(&text, 2 * size, 1024), data, size);
    return edge_scratch_json(&text);
}

json_t *edge_json_number(uint64_t number)
{
    return json_integer((json_int_t)(number & INT64_MAX));
}

json_t *edge_json_decimal(uint64_t number)
{
    char text[EDGE_NUMBER_TEXT];

    return json_string(edge_text_number(text, number));
}

json_t *edge_json_u64(uint64_t number)
{
    uint8_t bytes[8];

    bytes_store_u64(bytes, number);
    return edge_json_hex(bytes, sizeof bytes);
}

json_t *edge_json_etag(uint64_t etag)
{
    uint8_t bytes[8];
    struct edge_scratch text;

    if (!etag)
        return json_null();
    bytes_store_u64(bytes, etag);
    edge_put_base64(edge_scratch_open(&text, 16, 64), slice_of(bytes, sizeof bytes));
    return edge_scratch_json(&text);
}

json_t *edge_json_time(uint64_t wall_ms)
{
    char text[24];

    date_rfc3339(wall_ms, text);
    return json_stringn(text, sizeof text);
}

json_t *edge_json_time_or_null(uint64_t wall_ms)
{
    return wall_ms ? edge_json_time(wall_ms) : json_null();
}

json_t *edge_json_address(const struct address *address)
{
    char text[ADDRESS_TEXT_MAX];

    if (address->family == 0)
        return json_null();
    return json_string(address_format(address, text));
}

json_t *edge_json_host(const struct address *address)
{
    struct address host = address ? *address : (struct address){0};
    char text[ADDRESS_TEXT_MAX];
    size_t size;

    if (host.family == 0)
        return json_string("");
    host.port = 0;
    size = strlen(address_format(&host, text)) - 2; /* ":0" */
    return text[0] == '[' ? edge_json_text(slice_of(text + 1, size - 2))
                          : edge_json_text(slice_of(text, size));
}

json_t *edge_json_tags(struct slice tags)
{
    struct reader in = reader_over(tags);
    json_t *list = json_array();

    while (reader_left(&in) > 0)
        edge_json_add(list, edge_json_text(read_slice(&in, read_u8(&in))));
    return list;
}

json_t *edge_json_pairs(struct slice meta)
{
    struct reader in = reader_over(meta);
    json_t *object = json_object();
    char name[UINT8_MAX + 1];

    while (reader_left(&in) > 0) {
        struct slice key = read_slice(&in, read_u8(&in));

        memcpy(name, key.data, key.size);
        name[key.size] = 0;
        edge_json_put(object, name, edge_json_text(read_slice(&in, read_u16(&in))));
    }
    return object;
}

/* Through text, so that no floating point number is ours. */
json_t *edge_json_thousandths(uint64_t thousandths)
{
    uint8_t room[32];
    struct buffer text = {.data = room, .capacity = sizeof room, .max = sizeof room};
    struct edge_out out;

    edge_out_begin(&out, &text, 0);
    edge_put_number(&out, thousandths / 1000);
    EDGE_PUT(&out, ".");
    edge_put_digits(&out, thousandths % 1000, 3);
    ensure(edge_out_end(&out, 0));
    return json_loadb((const char *)room, text.size, JSON_DECODE_ANY, NULL);
}

static bool edge_json_escape(struct buffer *into, const char *text, size_t size)
{
    size_t from = 0;

    for (size_t i = 0; i + 1 < size; i++) {
        bool is_close = text[i] == '<' && text[i + 1] == '/';
        bool is_line = i + 2 < size && memcmp(text + i, "\xe2\x80", 2) == 0 &&
                       ((uint8_t)text[i + 2] & 0xfe) == 0xa8;

        if (!is_close && !is_line)
            continue;
        if (!buffer_append(into, text + from, i - from) ||
            !(is_close ? buffer_append(into, "<\\", 2)
                       : buffer_append(into, text[i + 2] & 1 ? "\\u2029" : "\\u2028", 6)))
            return false;
        from = i + (is_close ? 1 : 3);
    }
    return buffer_append(into, text + from, size - from) && buffer_append(into, "\n", 1);
}

bool edge_json_dump_digits(struct buffer *into, const json_t *body, unsigned digits)
{
    char *text = body ? json_dumps(body, JSON_COMPACT | JSON_REAL_PRECISION(digits)) : NULL;
    bool is_good = text && edge_json_escape(into, text, strlen(text));

    free(text);
    return is_good;
}

bool edge_json_dump(struct buffer *into, const json_t *body)
{
    return edge_json_dump_digits(into, body, EDGE_DIGITS_SHORT);
}
