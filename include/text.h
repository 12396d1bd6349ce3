/* text.h: the small parsers that protocols share: UTF-8, ASCII words, lists and numbers. */
#ifndef GOSSAMER_TEXT_H
#define GOSSAMER_TEXT_H

#include <strings.h>
#include "bytes.h"

/* text_character_size returns the size of the first character of `left` > 0 bytes, or 0 if it is
 * invalid (RFC 3629 section 4: no overlong forms, no surrogates, nothing above U+10FFFF). */
size_t text_character_size(const uint8_t *text, size_t left);
bool text_is_utf8(struct slice text);
/* text_distance returns the Levenshtein distance. It returns `max` + 1 if that exceeds `max`, or if
 * a word has more than 24 bytes. */
unsigned text_distance(struct slice a, struct slice b, unsigned max);
#define TEXT_SLIPS_MAX 64u /* bytes of a word worth comparing */
/* text_slips also counts a swap of neighbours as one edit (Damerau 1964, in its restricted form).
 * It returns TEXT_SLIPS_MAX if a word has more bytes than that. */
unsigned text_slips(const char *a, const char *b);

/* --- ASCII */

/* text_lower returns a capital letter in lower case, and any other byte unchanged. */
static inline uint8_t text_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? c | 0x20 : c;
}
static inline bool text_is_digit(int c)
{
    return c >= '0' && c <= '9';
}
/* text_hex_digit returns the value of a hex digit in either case, or -1. */
static inline int text_hex_digit(uint8_t c)
{
    if (text_is_digit(c))
        return c - '0';
    return text_lower(c) >= 'a' && text_lower(c) <= 'f' ? text_lower(c) - 'a' + 10 : -1;
}
/* text_is_word returns whether a text equals `word`, ignoring case. */
static inline bool text_is_word(struct slice text, const char *word)
{
    return text.size == strlen(word) && strncasecmp((const char *)text.data, word, text.size) == 0;
}
/* text_word_compare orders a text in any case and a `word` in lower case, as strcasecmp does. */
static inline int text_word_compare(struct slice text, const char *word)
{
    for (size_t i = 0; i < text.size; i++) {
        int c = text_lower(text.data[i]);

        if (!word[i] || c != word[i])
            return word[i] ? c - word[i] : 1;
    }
    return word[text.size] ? -1 : 0;
}
/* text_is_visible returns whether all bytes are printable ASCII other than the space. */
bool text_is_visible(struct slice text);
/* text_is_alnum returns whether all bytes are letters, digits or among `others`. */
bool text_is_alnum(struct slice text, const char *others);

/* --- lists */

/* text_split removes and returns the text before the first `separator`. If there is none, it
 * returns the whole text and leaves SLICE_NONE. */
struct slice text_split(struct slice *text, uint8_t separator);
/* text_trim returns a text without the spaces and tabs around it. */
static inline struct slice text_trim(struct slice text)
{
    while (text.size > 0 && (text.data[0] == ' ' || text.data[0] == '\t'))
        text = slice_of(text.data + 1, text.size - 1);
    while (text.size > 0 && (text.data[text.size - 1] == ' ' || text.data[text.size - 1] == '\t'))
        text.size--;
    return text;
}

/* --- numbers without a sign */

/* text_decimal parses a whole text. False: it is empty, has other bytes, or exceeds 64 bits. */
bool text_decimal(struct slice text, uint64_t *number);
/* text_take_digits removes the digits at the start of a text, and returns their count. `number` is
 * exact for up to 18 digits. Beyond that it stops growing instead of overflowing. */
size_t text_take_digits(struct slice *text, uint64_t *number);
/* text_hex parses a text of exactly `digits` lowercase hex digits, from 1 to 16. */
bool text_hex(struct slice text, size_t digits, uint64_t *number);

#endif
