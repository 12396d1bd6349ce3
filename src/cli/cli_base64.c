/* cli_base64.c: base64 (RFC 4648), in which JSON and CSV carry bytes that are not text. */
#include "cli_room.h"

static const char base64_digits[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void cli_base64_write(FILE *out, struct slice bytes)
{
    for (size_t at = 0; at < bytes.size; at += 3) {
        size_t left = bytes.size - at;
        uint32_t bits = 0;

        for (size_t i = 0; i < 3; i++)
            bits = bits << 8 | (i < left ? bytes.data[at + i] : 0u);
        for (size_t i = 0; i < 4; i++)
            putc(i <= left ? base64_digits[bits >> (18 - 6 * i) & 63] : '=', out);
    }
}

bool cli_base64_read(struct slice text, struct buffer *into)
{
    uint32_t bits = 0;
    unsigned count = 0;

    while (text.size > 0 && text.data[text.size - 1] == '=')
        text.size--;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i], byte;
        const char *digit = memchr(base64_digits, c == '-' ? '+' : c == '_' ? '/' : c, 64);

        if (!digit)
            return false;
        bits = bits << 6 | (uint32_t)(digit - base64_digits);
        count += 6;
        if (count < 8)
            continue;
        count -= 8;
        byte = (uint8_t)(bits >> count);
        if (!buffer_append(into, &byte, 1))
            return false;
    }
    return count < 6;
}
