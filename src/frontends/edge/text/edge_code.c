/* edge_code.c: entity tags, conditions, cursors and made keys: small texts that mean numbers. */
#include "bytes.h"
#include "edge_text.h"
#include "ensure.h"

static int edge_base64_value(uint8_t c)
{
    if (c >= 'A' && c <= 'Z')
        return c - 'A';
    if (c >= 'a' && c <= 'z')
        return c - 'a' + 26;
    if (c >= '0' && c <= '9')
        return c - '0' + 52;
    return c == '-' ? 62 : c == '_' ? 63 : -1;
}

bool edge_base64_decode(struct buffer *text, struct slice code, struct slice *decoded)
{
    uint8_t *at = text->data + text->size;
    uint32_t bits = 0;
    unsigned count = 0;

    ensure(text->data && code.size <= text->capacity - text->size);
    decoded->data = at;
    for (size_t i = 0; i < code.size; i++) {
        int value = edge_base64_value(code.data[i]);

        if (value < 0)
            return false;
        bits = bits << 6 | (uint32_t)value;
        count += 6;
        if (count >= 8) {
            count -= 8;
            *at++ = (uint8_t)(bits >> count);
            bits &= (1u << count) - 1;
        }
    }
    decoded->size = (size_t)(at - decoded->data);
    text->size += decoded->size;
    return count < 6 && bits == 0;
}

bool edge_base64_plain(struct buffer *text, struct slice code, struct slice *decoded)
{
    uint8_t *copy = buffer_reserve(text, code.size);

    if (!copy || code.size % 4)
        return false;
    for (unsigned i = 0; i < 2 && code.size && code.data[code.size - 1] == '='; i++)
        code.size--;
    for (size_t i = 0; i < code.size; i++) {
        uint8_t c = code.data[i];

        copy[i] = c == '+' ? '-' : c == '/' ? '_' : c == '-' || c == '_' ? '.' : c;
    }
    return edge_base64_decode(text, slice_of(copy, code.size), decoded);
}

bool edge_hex_read(struct slice text, uint8_t *bytes)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        int digit = c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;

        if (digit < 0)
            return false;
        bytes[i / 2] = (uint8_t)(i % 2 ? bytes[i / 2] << 4 | digit : digit);
    }
    return true;
}

bool edge_etag_parse(struct slice text, uint64_t *etag)
{
    if (text.size != 11)
        return false;
    *etag = 0;
    for (size_t i = 0; i < 11; i++) {
        int value = edge_base64_value(text.data[i]);

        if (value < 0 || (i == 10 && value % 4))
            return false;
        *etag = i < 10 ? *etag << 6 | (uint64_t)value : *etag << 4 | (uint64_t)value >> 2;
    }
    return true;
}

bool edge_number_parse(struct slice text, int64_t *number)
{
    bool is_negative = text.size > 0 && text.data[0] == '-';
    uint64_t value;

    if (text.size == 0 || text.size > 20u ||
        !text_decimal(slice_of(text.data + is_negative, text.size - is_negative), &value) ||
        value > (uint64_t)INT64_MAX + is_negative)
        return false;
    *number = is_negative ? (int64_t)(0 - value) : (int64_t)value;
    return true;
}

bool edge_decimal(struct slice text, uint64_t *number)
{
    return text_decimal(text, number) || text.size == 0;
}
