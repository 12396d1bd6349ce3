/* cli_encoding.c: text in any encoding that the C library knows, as UTF-8. */
#include "cli_import.h"

#include <errno.h>
#include <iconv.h>

const char *cli_encoding_mark(struct slice *text)
{
    static const struct {
        const char *mark, *encoding;
        size_t size;
    } marks[] = {{"\xEF\xBB\xBF", "UTF-8", 3},
                 {"\xFF\xFE\0\0", "UTF-32LE", 4}, /* before its beginning, UTF-16LE */
                 {"\0\0\xFE\xFF", "UTF-32BE", 4},
                 {"\xFF\xFE", "UTF-16LE", 2},
                 {"\xFE\xFF", "UTF-16BE", 2}};

    for (unsigned i = 0; i < sizeof(marks) / sizeof(marks[0]); i++)
        if (slice_has_prefix(*text, slice_of(marks[i].mark, marks[i].size))) {
            *text = slice_of(text->data + marks[i].size, text->size - marks[i].size);
            return marks[i].encoding;
        }
    return NULL;
}

bool cli_encoding_read(struct slice text, const char *encoding, struct buffer *into, size_t *bad)
{
    iconv_t way = iconv_open("UTF-8", encoding);
    char *in = (char *)(uintptr_t)text.data, room[16384];
    size_t left = text.size, got;
    bool is_good = way != (iconv_t)-1; /* NOLINT: the library says so */

    *bad = SIZE_MAX;
    while (is_good && left > 0) {
        char *out = room;
        size_t space = sizeof(room);

        got = iconv(way, &in, &left, &out, &space);
        if (into && !buffer_append(into, room, sizeof(room) - space))
            is_good = false;
        else if (got == (size_t)-1 && errno != E2BIG) {
            *bad = text.size - left;
            is_good = false;
        }
    }
    if (way != (iconv_t)-1)
        iconv_close(way);
    return is_good;
}

bool cli_encoding_has(const char *encoding, char c, const char *text)
{
    buffer_auto into = {.max = 16};
    size_t bad;

    return cli_encoding_read(slice_of(&c, 1), encoding, &into, &bad) &&
           slice_equal(buffer_slice(&into), slice_text(text));
}

uint32_t cli_lines(struct slice text)
{
    uint32_t count = 0;

    for (size_t i = 0; i < text.size; i++)
        count += text.data[i] == '\n' ||
                 (text.data[i] == '\r' && (i + 1 == text.size || text.data[i + 1] != '\n'));
    return count;
}
