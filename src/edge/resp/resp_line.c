/* resp_line.c: inline commands, as people type them and as checks of health send them: words on one
 * line, in quotes where they have spaces.
 *
 *      SET greeting "good day" LF
 *
 * Words stay where they were read, so none has escapes. A browser that a page has sent here begins
 * with a line, too: that ends the connection before anything is done, and so does binary data. */
#include "resp_parse.h"
#include "bytes.h"

#define LINE_SIZE_MAX 65536u /* Redis takes no more */

static bool line_is_space(uint8_t byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r';
}

static bool line_is_quote(uint8_t byte)
{
    return byte == '"' || byte == '\'';
}

/* Takes the word that a line begins with. Returns where it ends; NULL: its quotes are wrong. */
static const uint8_t *line_word(const uint8_t *at, const uint8_t *end, struct slice *word)
{
    uint8_t quote = line_is_quote(*at) ? *at++ : 0;
    const uint8_t *from = at;

    for (; at < end && (quote ? *at != quote : !line_is_space(*at)); at++)
        if (quote ? *at == '\\' && (quote == '"' || (at + 1 < end && at[1] == quote))
                  : line_is_quote(*at))
            return NULL;
    *word = slice_of(from, (size_t)(at - from));
    if (!quote)
        return at;
    return at < end && (at + 1 == end || line_is_space(at[1])) ? at + 1 : NULL;
}

/* "GET /..." may be the part of an address before a line break that somebody has put into it. */
static bool line_is_http(struct slice line)
{
    const uint8_t *space = memchr(line.data, ' ', line.size);

    return memmem(line.data, line.size, " HTTP/", 6) ||
           (space && space + 1 < line.data + line.size && space[1] == '/');
}

static const char *line_split(struct slice line, const struct resp_bounds *bounds,
                              struct slice *args, uint32_t *count)
{
    const uint8_t *at = line.data, *end = line.data + line.size;

    if (line.size >= 3 && memcmp(at, "\xef\xbb\xbf", 3) == 0)
        at += 3; /* editors of Windows begin a file so */
    for (*count = 0;; ++*count) {
        while (at < end && line_is_space(*at))
            at++;
        if (at == end)
            return NULL;
        if (*count == bounds->count)
            return "too many arguments";
        if (!(at = line_word(at, end, &args[*count])))
            return "unbalanced quotes in request: quotes must enclose whole words, and escapes are "
                   "not supported";
        if (args[*count].size > bounds->size)
            return "an argument is too long for an unauthenticated client";
    }
}

enum status resp_parse_line(struct resp_parser *parser, struct slice bytes,
                            const struct resp_bounds *bounds, struct slice *args)
{
    struct slice line;

    for (; parser->seen < bytes.size && bytes.data[parser->seen] != '\n'; parser->seen++) {
        if (bytes.data[parser->seen] < ' ' && !line_is_space(bytes.data[parser->seen]))
            return STATUS_BAD;
        if (parser->seen == LINE_SIZE_MAX)
            break;
    }
    if (parser->seen == bytes.size)
        return STATUS_INCOMPLETE;
    line = slice_of(bytes.data, parser->seen);
    if (line_is_http(line))
        return STATUS_BAD;
    parser->why = bytes.data[parser->seen] != '\n'
                      ? "too big inline request: a line is limited to 64 KiB"
                      : line_split(line, bounds, args, &parser->count);
    parser->have = parser->count;
    parser->at = parser->seen + 1;
    return parser->why ? STATUS_BAD : STATUS_OK;
}
