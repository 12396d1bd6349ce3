/* field.c: characters of HTTP. Values are long and plain as a rule: eight bytes are looked at once.
 */
#include "field.h"
#include "text.h"

#define EVERY_BYTE(value) (UINT64_C(0x0101010101010101) * (value))

/* Tells whether eight bytes are all from 0x20 to 0x7e: a byte outside sets its highest bit in one
 * of three words, or takes from its neighbour after it has. */
static bool is_plain_word(const uint8_t *text)
{
    uint64_t word, delete;

    memcpy(&word, text, sizeof word);
    delete = word ^ EVERY_BYTE(0x7f);
    return !((word | (word - EVERY_BYTE(0x20)) | (delete - EVERY_BYTE(1))) & EVERY_BYTE(0x80));
}

size_t field_plain_size(struct slice text)
{
    size_t at = 0;

    while (text.size - at >= 8 && is_plain_word(text.data + at))
        at += 8;
    if (text.size - at < 8 && at > 0 && is_plain_word(text.data + text.size - 8))
        return text.size;
    while (at < text.size && text.data[at] >= 0x20 && text.data[at] < 0x7f)
        at++;
    return at;
}

bool field_is_value(struct slice value)
{
    size_t at = field_plain_size(value);

    while (at < value.size) {
        if ((value.data[at] < 0x20 && value.data[at] != '\t') || value.data[at] == 0x7f)
            return false;
        at++;
        at += field_plain_size((struct slice){value.data + at, value.size - at});
    }
    return true;
}

bool field_is_token(struct slice text)
{
    static const uint32_t letters[8] = {0, 0x03ff6cfa, 0xc7fffffe, 0x57ffffff};

    for (size_t i = 0; i < text.size; i++)
        if (!(letters[text.data[i] / 32] >> text.data[i] % 32 & 1))
            return false;
    return text.size > 0;
}

size_t field_hex(struct slice text, uint64_t *number)
{
    size_t digits = 0;

    *number = 0;
    for (; digits < text.size; digits++) {
        int digit = text_hex_digit(text.data[digits]);

        if (digit < 0)
            break;
        *number = *number << 4 | (unsigned)digit;
    }
    return digits;
}

void field_put_hex(const void *bytes, size_t size, char *text)
{
    static const char digits[] = "0123456789abcdef";
    const uint8_t *from = bytes;

    for (size_t i = 0; i < size; i++) {
        text[2 * i] = digits[from[i] >> 4];
        text[2 * i + 1] = digits[from[i] & 15];
    }
}
