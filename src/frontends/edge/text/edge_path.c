/* edge_path.c: what may be a namespace and a key. A path is decoded exactly once and never
 * normalised: no URL ever becomes a file path, so "a/../b" is a key like any other (H4). */
#include "edge_text.h"
#include "text.h"
#include "ensure.h"

bool edge_path_takes(struct slice path, size_t *at, char letter)
{
    size_t left = path.size - *at;
    const uint8_t *text = left ? path.data + *at : NULL;

    if (left > 0 && text[0] == (uint8_t)letter) {
        ++*at;
        return true;
    }
    if (left < 3 || text[0] != '%' || letter == '/' || text_hex_digit(text[1]) != letter >> 4 ||
        text_hex_digit(text[2]) != (letter & 15))
        return false;
    *at += 3;
    return true;
}

bool edge_percent_decode(struct buffer *text, struct slice raw, char plus, struct slice *decoded)
{
    const uint8_t *escape = raw.size ? memchr(raw.data, '%', raw.size) : NULL;
    const uint8_t *sign = plus != '+' && raw.size ? memchr(raw.data, '+', raw.size) : NULL;
    size_t plain = escape ? (size_t)(escape - raw.data) : raw.size;
    uint8_t *at = text->data + text->size;

    ensure(text->data && raw.size <= text->capacity - text->size);
    decoded->data = at;
    if (sign && (size_t)(sign - raw.data) < plain)
        plain = (size_t)(sign - raw.data);
    if (plain)
        memcpy(at, raw.data, plain);
    at += plain;
    for (size_t i = plain; i < raw.size; i++) {
        uint8_t c = raw.data[i];

        if (c == '%') {
            int high = i + 2 < raw.size ? text_hex_digit(raw.data[i + 1]) : -1;
            int low = i + 2 < raw.size ? text_hex_digit(raw.data[i + 2]) : -1;

            if (high < 0 || low < 0)
                return false;
            c = (uint8_t)(high << 4 | low);
            i += 2;
        } else if (c == '+') {
            c = (uint8_t)plus;
        }
        *at++ = c;
    }
    decoded->size = (size_t)(at - decoded->data);
    text->size += decoded->size;
    return true;
}

bool edge_is_utf8(struct slice text)
{
    size_t at = field_plain_size(text);

    while (at < text.size) {
        size_t size = text_character_size(text.data + at, text.size - at);

        if (size == 0 || text.data[at] < 0x20 || text.data[at] == 0x7f)
            return false;
        at += size;
        at += field_plain_size(slice_of(text.data + at, text.size - at));
    }
    return true;
}

bool edge_key_check(struct edge_fault *fault, struct slice key)
{
    if (key.size == 0)
        return edge_refuse(fault, PROBLEM_BAD_REQUEST, "the key is empty");
    if (key.size > KEY_SIZE_MAX)
        return edge_refuse(fault, PROBLEM_URI_TOO_LONG, "a key may have at most 1024 bytes");
    return edge_is_utf8(key) || edge_refuse(fault, PROBLEM_BAD_REQUEST,
                                            "a key must be valid UTF-8 without control characters");
}
