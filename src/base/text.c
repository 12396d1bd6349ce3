/* text.c: UTF-8 validation, ASCII words, lists and numbers (text.h). */
#include "text.h"

#include "field.h"

#define DISTANCE_WORD_MAX 24 /* bytes */

size_t text_character_size(const uint8_t *text, size_t left)
{
    uint8_t c = text[0];
    size_t size = c < 0x80                 ? 1
                  : c >= 0xc2 && c <= 0xdf ? 2
                  : (c & 0xf0) == 0xe0     ? 3
                  : c >= 0xf0 && c <= 0xf4 ? 4
                                           : 0;

    if (size == 0 || size > left)
        return 0;
    for (size_t i = 1; i < size; i++)
        if ((text[i] & 0xc0) != 0x80)
            return 0;
    if ((c == 0xe0 && text[1] < 0xa0) || (c == 0xed && text[1] > 0x9f) ||
        (c == 0xf0 && text[1] < 0x90) || (c == 0xf4 && text[1] > 0x8f))
        return 0;
    return size;
}

bool text_is_utf8(struct slice text)
{
    size_t at = field_plain_size(text), size = 1;

    for (; at < text.size && size > 0; at += size)
        size = text_character_size(text.data + at, text.size - at);
    return size > 0;
}

unsigned text_distance(struct slice a, struct slice b, unsigned max)
{
    unsigned row[DISTANCE_WORD_MAX + 1];

    if (a.size > DISTANCE_WORD_MAX || b.size > DISTANCE_WORD_MAX)
        return max + 1;
    for (unsigned j = 0; j <= b.size; j++)
        row[j] = j;
    for (unsigned i = 1; i <= a.size; i++) {
        unsigned diagonal = row[0];

        row[0] = i;
        for (unsigned j = 1; j <= b.size; j++) {
            unsigned change = diagonal + (a.data[i - 1] != b.data[j - 1]);

            diagonal = row[j];
            row[j] = row[j] < row[j - 1] ? row[j] + 1 : row[j - 1] + 1;
            row[j] = change < row[j] ? change : row[j];
        }
    }
    return row[b.size] <= max ? row[b.size] : max + 1;
}

unsigned text_slips(const char *a, const char *b)
{
    size_t a_size = strlen(a), b_size = strlen(b);
    unsigned rows[3][TEXT_SLIPS_MAX + 1]; /* of this letter of `a`, of the two before */

    if (a_size > TEXT_SLIPS_MAX || b_size > TEXT_SLIPS_MAX)
        return TEXT_SLIPS_MAX;
    for (size_t j = 0; j <= b_size; j++)
        rows[0][j] = (unsigned)j;
    for (size_t i = 1; i <= a_size; i++) {
        unsigned *row = rows[i % 3], *last = rows[(i + 2) % 3], *older = rows[(i + 1) % 3];

        row[0] = (unsigned)i;
        for (size_t j = 1; j <= b_size; j++) {
            unsigned step = (last[j] < row[j - 1] ? last[j] : row[j - 1]) + 1;

            row[j] = last[j - 1] + (a[i - 1] != b[j - 1]);
            if (step < row[j])
                row[j] = step;
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] &&
                older[j - 2] + 1 < row[j])
                row[j] = older[j - 2] + 1;
        }
    }
    return rows[a_size % 3][b_size];
}

bool text_is_visible(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] > '~')
            return false;
    return true;
}

bool text_is_alnum(struct slice text, const char *others)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text_lower(text.data[i]);

        if (!(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9') && (c == 0 || !strchr(others, c)))
            return false;
    }
    return true;
}

struct slice text_split(struct slice *text, uint8_t separator)
{
    const uint8_t *end = text->size > 0 ? memchr(text->data, separator, text->size) : NULL;
    struct slice first = slice_of(text->data, end ? (size_t)(end - text->data) : text->size);

    *text = end ? slice_of(end + 1, text->size - first.size - 1) : SLICE_NONE;
    return first;
}

bool text_decimal(struct slice text, uint64_t *number)
{
    *number = 0;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t digit = (uint8_t)(text.data[i] - '0');

        if (digit > 9 || __builtin_mul_overflow(*number, 10, number) ||
            __builtin_add_overflow(*number, digit, number))
            return false;
    }
    return text.size > 0;
}

size_t text_take_digits(struct slice *text, uint64_t *number)
{
    size_t count = 0;

    *number = 0;
    for (; count < text->size && text->data[count] >= '0' && text->data[count] <= '9'; count++)
        if (*number <= UINT64_MAX / 100)
            *number = *number * 10 + (uint64_t)(text->data[count] - '0');
    if (count > 0)
        *text = slice_of(text->data + count, text->size - count);
    return count;
}

bool text_hex(struct slice text, size_t digits, uint64_t *number)
{
    for (size_t i = 0; i < text.size; i++)
        if (text_lower(text.data[i]) != text.data[i])
            return false;
    return field_hex(text, number) == digits && text.size == digits;
}
