/* jsonscan.h: reads JSON (RFC 8259) in one pass, without building a tree, and writes strings.
 * Numbers keep their exact text. This code lists the fields of an object:
 *
 *   struct jsonscan scan;
 *   if (jsonscan_open(&scan, text, '{'))
 *       while (jsonscan_next(&scan))
 *           use(scan.name, scan.value);
 *   return scan.is_valid;
 */
#ifndef GOSSAMER_JSONSCAN_H
#define GOSSAMER_JSONSCAN_H

#include "bytes.h"

#define JSONSCAN_DEPTH_MAX 512u

struct jsonscan {
    const uint8_t *at, *end;
    uint8_t close;      /* the bracket that ends the container */
    unsigned depth_max; /* deeper text is invalid; JSONSCAN_DEPTH_MAX unless the caller sets it */
    bool is_valid;      /* after the last element: the whole text was well-formed */
    struct slice name;  /* of the current field, with its quotes; empty in an array */
    struct slice value; /* the text of the current element, whose first byte shows its type */
};

/* jsonscan_open returns whether the text begins with `bracket`, which is '{' or '['. It skips a
 * byte-order mark. */
bool jsonscan_open(struct jsonscan *scan, struct slice text, uint8_t bracket);
/* jsonscan_next moves to the next element. It returns false at the end, and at an error. */
bool jsonscan_next(struct jsonscan *scan);
/* jsonscan_is_valid returns whether the text is one JSON value of any type. */
bool jsonscan_is_valid(struct slice text);
/* jsonscan_is_decimal returns whether the text is a number as programs print it, and is unlikely to
 * be an identifier such as 007, 1e5 or an integer beyond 64 bits. */
bool jsonscan_is_decimal(struct slice text);
/* jsonscan_unquote decodes a scanned string into `into`, which has space for `quoted.size` bytes.
 * A string without escapes is not copied. An unpaired surrogate becomes U+FFFD. */
struct slice jsonscan_unquote(struct slice quoted, uint8_t *into);
/* jsonscan_minify copies a scanned value without its white space, and returns the size. */
size_t jsonscan_minify(struct slice value, uint8_t *into);
/* jsonscan_quote appends text as a JSON string. It returns false if the buffer is full. */
bool jsonscan_quote(struct buffer *out, struct slice text);

#endif
