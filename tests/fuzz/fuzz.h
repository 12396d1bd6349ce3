/* fuzz.h: what the fuzz targets for text protocols share. */
#ifndef GOSSAMER_TESTS_FUZZ_H
#define GOSSAMER_TESTS_FUZZ_H

#include <stdio.h>
#include <stdlib.h>

#include "bytes.h"
#include "ensure.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The two arguments with which "%.*s" prints a slice. */
#define FUZZ_TEXT(slice) (int)(slice).size, (slice).size ? (const char *)(slice).data : ""

static inline struct slice fuzz_after(struct slice text, size_t count)
{
    return count < text.size ? slice_of(text.data + count, text.size - count) : slice_text("");
}

static inline const uint8_t *fuzz_find(struct slice text, const char *part)
{
    return text.size > 0 ? memmem(text.data, text.size, part, strlen(part)) : NULL;
}

/* Removes and returns the text before the first `mark`, or all of it. */
static inline struct slice fuzz_cut(struct slice *text, char mark)
{
    const uint8_t *found = text->size > 0 ? memchr(text->data, mark, text->size) : NULL;
    struct slice before = slice_of(text->data, found ? (size_t)(found - text->data) : text->size);

    *text = fuzz_after(*text, before.size + 1);
    return before;
}

/* Checks that the output consists of complete RESP2 or RESP3 replies, and returns their number. */
static inline size_t fuzz_count_replies(struct slice output)
{
    size_t replies = 0, left = 0;

    while (output.size > 0) {
        struct slice line = fuzz_cut(&output, '\r');
        size_t count = 0;

        ensure(line.size > 0 && !fuzz_find(line, "\n") && output.size > 0 && *output.data == '\n');
        output = fuzz_after(output, 1);
        for (size_t i = 1; i < line.size && line.data[i] >= '0' && line.data[i] <= '9'; i++)
            count = count * 10 + line.data[i] - '0';
        replies += left == 0;
        left -= left > 0;
        ensure(memchr("+-:_,#($=*~>%", line.data[0], 13));
        if (strchr("$=", line.data[0]) && line.data[1] != '-') {
            ensure(slice_has_prefix(fuzz_after(output, count), slice_text("\r\n")));
            output = fuzz_after(output, count + 2);
        } else if (strchr("*~>%", line.data[0])) {
            left += line.data[0] == '%' ? 2 * count : count;
        }
    }
    ensure(left == 0);
    return replies;
}

#endif
