/* s3_text.c: the small encodings of S3's headers and queries. */
#include <strings.h>

#include "s3_impl.h"

struct slice s3_word_any_case(const char *list, struct slice text)
{
    for (struct slice word; edge_word_next(&list, &word);)
        if (text.size == word.size &&
            strncasecmp((const char *)text.data, (const char *)word.data, word.size) == 0)
            return word;
    return slice_text("");
}

const struct slice *s3_find(const struct s3_pairs *pairs, const char *name)
{
    struct slice wanted = slice_text(name);

    for (uint32_t i = 0; i < pairs->count; i++)
        if (slice_equal(pairs->items[i].name, wanted))
            return &pairs->items[i].value;
    return NULL;
}

struct slice s3_get(const struct s3_pairs *pairs, const char *name)
{
    const struct slice *value = s3_find(pairs, name);

    return value ? *value : slice_text("");
}

struct slice s3_split(struct slice *text, char mark)
{
    struct slice before = text_split(text, (uint8_t)mark);

    if (!text->data)
        *text = slice_text("");
    return before;
}

struct slice s3_trim(struct slice text)
{
    while (text.size > 0 && text.data[text.size - 1] <= ' ')
        text.size--;
    while (text.size > 0 && text.data[0] <= ' ')
        text = slice_of(text.data + 1, text.size - 1);
    return text;
}

bool s3_date(struct slice text, uint64_t now_ms, uint64_t *wall_ms)
{
    char date[] = "Sun, 06 Nov 1994 08:49:37 GMT";
    const size_t zone = sizeof date - sizeof "GMT";

    if (text.size > zone &&
        edge_words_have("+0000 -0000 UTC", slice_of(text.data + zone, text.size - zone))) {
        memcpy(date, text.data, zone);
        text = slice_of(date, sizeof date - 1);
    }
    return date_read(text, now_ms, wall_ms);
}

size_t s3_base64(struct slice text, uint8_t *bytes, size_t capacity)
{
    size_t size;

    if (text.size == 0 ||
        sodium_base642bin(bytes, capacity, (const char *)text.data, text.size, "\r\n", &size, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0)
        return SIZE_MAX;
    return size;
}

bool s3_parse_query(struct slice query, struct buffer *text, struct s3_pairs *pairs)
{
    while (query.size > 0) {
        struct slice value = s3_split(&query, '&'), name = s3_split(&value, '=');
        struct s3_pair *pair = &pairs->items[pairs->count];

        if (name.size == 0 && value.size == 0)
            continue;
        if (pairs->count == S3_PAIRS_MAX || !edge_percent_decode(text, name, ' ', &pair->name) ||
            !edge_percent_decode(text, value, ' ', &pair->value))
            return false;
        pairs->count++;
    }
    return true;
}

void s3_add(struct buffer *out, struct slice bytes)
{
    if (!buffer_append(out, bytes.data, bytes.size))
        ensure_unreachable();
}

void s3_put(struct buffer *out, const char *text)
{
    s3_add(out, slice_text(text));
}

void s3_put_header(struct s3_request *request, const char *name, struct slice value)
{
    s3_put(&request->extra, name);
    s3_add(&request->extra, value);
    s3_put(&request->extra, "\r\n");
}

void s3_put_encoded(struct buffer *out, struct slice text, const char *kept)
{
    static const char digits[] = "0123456789ABCDEF";

    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i], letter = c | 0x20;

        if ((letter >= 'a' && letter <= 'z') || (c >= '0' && c <= '9') ||
            (c != 0 && (strchr("-._~", c) || strchr(kept, c))))
            s3_add(out, slice_of(&c, 1));
        else
            s3_add(out, slice_of((char[]){'%', digits[c >> 4], digits[c & 15]}, 3));
    }
}
