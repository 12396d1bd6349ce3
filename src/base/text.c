/* text.c: UTF-8 validation, and the distance between words. */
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
