/* text.h: UTF-8 validation, and the distance between words. */
#ifndef GOSSAMER_TEXT_H
#define GOSSAMER_TEXT_H

#include "bytes.h"

/* text_character_size returns the size of the first character of `left` > 0 bytes, or 0 if it is
 * invalid (RFC 3629 section 4: no overlong forms, no surrogates, nothing above U+10FFFF). */
size_t text_character_size(const uint8_t *text, size_t left);
bool text_is_utf8(struct slice text);
/* text_distance returns the Levenshtein distance. It returns `max` + 1 if that exceeds `max`, or if
 * a word has more than 24 bytes. */
unsigned text_distance(struct slice a, struct slice b, unsigned max);

#endif
