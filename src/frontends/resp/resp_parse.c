/* resp_parse.c: requests of Redis clients. A request is an array of strings that say how long they
 * are, or else a line (see the end of this file).
 *
 *      *2 CR LF $3 CR LF GET CR LF $5 CR LF hello CR LF
 *       |        |
 *       |        bytes of the next element
 *       elements
 *
 * Nothing is allocated for a length that is only claimed: elements stay where they were read, and
 * what is not there yet is waited for. */
#include "resp_parse.h"
#include "bytes.h"
#include "text/edge_text.h"

#define LENGTH_SIZE_MAX 10         /* of a length; more than any bound has */
#define ELEMENT_SIZE_MIN 6u        /* bytes of one that is empty: $0 CR LF CR LF */
#define SKIP_SIZE_MAX (512u << 20) /* bytes of one that is passed over: Redis takes no more */
#define PARSE_NO_LENGTH "expected '$' and the length of an argument"
#define PARSE_BAD_LENGTH "invalid bulk length"
#define PARSE_BAD_CRLF "invalid CRLF in request"
#define PARSE_TOO_LONG "a command is limited to 8 MiB: split it"

bool resp_is_word(struct slice text, const char *word)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t letter = (uint8_t)word[i];

        if (letter == 0 || (text.data[i] != letter &&
                            (letter < 'a' || letter > 'z' || (text.data[i] | 32u) != letter)))
            return false;
    }
    return word[text.size] == 0;
}

bool resp_integer(struct slice text, int64_t *number)
{
    bool is_negative = text.size > 0 && text.data[0] == '-';

    return !(text.size > 1 && text.data[is_negative] == '0') && edge_number_parse(text, number);
}

/* The same as parse_length for what nearly all are, 1 to 99; false: it is something else. */
static inline bool parse_short(struct slice bytes, size_t *at, char mark, int64_t *number)
{
    const uint8_t *text = bytes.data + *at;
    unsigned first, second;

    if (bytes.size - *at < 5 || text[0] != (uint8_t)mark)
        return false;
    first = (unsigned)text[1] - '0';
    second = (unsigned)text[2] - '0';
    if (first - 1 > 8)
        return false;
    if (second <= 9) {
        first = first * 10 + second;
        text++;
    }
    if (text[2] != '\r' || text[3] != '\n')
        return false;
    *number = first;
    *at = (size_t)(text - bytes.data) + 4;
    return true;
}

/* Reads "mark number CR LF" at `at`, which moves behind it. By the rules of resp_integer; but this
 * is done for each argument, so on the way to the end of the line. */
static enum status parse_length(struct slice bytes, size_t *at, char mark, int64_t *number)
{
    const uint8_t *from = bytes.data + *at, *end = bytes.data + bytes.size, *next = from, *first;
    uint64_t value = 0;

    if (parse_short(bytes, at, mark, number))
        return STATUS_OK;
    if (next < end && *next++ != (uint8_t)mark)
        return STATUS_BAD;
    next += next < end && *next == '-';
    for (first = next; next < end && (uint8_t)(*next - '0') <= 9; next++)
        value = value * 10 + (uint8_t)(*next - '0');
    if (next - from > 1 + LENGTH_SIZE_MAX)
        return STATUS_BAD;
    if (next < end && *next != '\r')
        return STATUS_BAD;
    if (end - next < 2)
        return STATUS_INCOMPLETE;
    if (next[1] != '\n' || next == first || (*first == '0' && next - from > 2))
        return STATUS_BAD;
    *number = first - from > 1 ? -(int64_t)value : (int64_t)value;
    *at += (size_t)(next - from) + 2;
    return STATUS_OK;
}

static enum status parse_refuse(struct resp_parser *parser, const char *why)
{
    parser->why = why;
    return STATUS_BAD;
}

/* Refuses the length at parser->at: for `why`, unless its line ends with a CR that has no LF. */
static enum status parse_refuse_length(struct resp_parser *parser, struct slice bytes,
                                       const char *why)
{
    size_t at = parser->at + 1;

    while (at < bytes.size && bytes.data[at] >= '0' && bytes.data[at] <= '9')
        at++;
    return parse_refuse(parser,
                        at + 1 < bytes.size && bytes.data[at] == '\r' && bytes.data[at + 1] != '\n'
                            ? PARSE_BAD_CRLF
                            : why);
}

/* One element; `at` moves behind it only when it is whole. */
static enum status parse_element(struct resp_parser *parser, struct slice bytes,
                                 const struct resp_bounds *bounds, struct slice *element)
{
    size_t at = parser->at;
    int64_t size;
    enum status status = parse_length(bytes, &at, '$', &size);

    if (status == STATUS_INCOMPLETE)
        return status;
    if (status != STATUS_OK || size < 0)
        return parse_refuse_length(
            parser, bytes, bytes.data[parser->at] == '$' ? PARSE_BAD_LENGTH : PARSE_NO_LENGTH);
    if ((uint64_t)size > bounds->size && bounds->size < bounds->total)
        return parse_refuse(parser, "an argument is too long for an unauthenticated client");
    if (at > bounds->total || (uint64_t)size > bounds->total - at) {
        parser->is_long = true;
        return parse_refuse(parser, PARSE_TOO_LONG);
    }
    if (bytes.size - at < (uint64_t)size + 2)
        return STATUS_INCOMPLETE;
    if (bytes.data[at + (size_t)size] != '\r' || bytes.data[at + (size_t)size + 1] != '\n')
        return parse_refuse(parser,
                            PARSE_BAD_CRLF ": an argument does not match its declared length");
    *element = slice_of(bytes.data + at, (size_t)size);
    parser->at = at + (size_t)size + 2;
    return STATUS_OK;
}

enum status resp_parse(struct resp_parser *parser, struct slice bytes,
                       const struct resp_bounds *bounds, struct slice *args)
{
    bool is_resumed = parser->have > 0; /* the buffer may have moved since */
    enum status status = STATUS_OK;

    if (bytes.size > 0 && bytes.data[0] != '*')
        return resp_parse_line(parser, bytes, bounds, args);
    if (parser->count == 0) {
        int64_t count;

        status = parse_length(bytes, &parser->at, '*', &count);
        if (status == STATUS_INCOMPLETE)
            return status;
        if (status == STATUS_OK && count <= 0)
            return STATUS_OK; /* an array of nothing asks for nothing */
        if (status != STATUS_OK || count > bounds->count)
            return parse_refuse_length(parser, bytes,
                                       "invalid multibulk length: a command may have up to "
                                       "1048576 arguments, or 10 before AUTH");
        if ((uint64_t)count * ELEMENT_SIZE_MIN > bounds->total)
            return parse_refuse(parser, PARSE_TOO_LONG);
        parser->count = (uint32_t)count;
    }
    for (; parser->have < parser->count; parser->have++) {
        status = parse_element(parser, bytes, bounds, &args[parser->have]);
        if (status != STATUS_OK)
            return status;
    }
    if (is_resumed) {
        struct resp_parser again = {.count = 0};

        return resp_parse(&again, bytes, bounds, args);
    }
    return STATUS_OK;
}

enum status resp_parse_skip(struct resp_parser *parser, struct slice bytes)
{
    for (;; parser->have++) {
        size_t here = bytes.size - parser->at;
        enum status status;
        int64_t size;

        here = here < parser->left ? here : parser->left;
        parser->at += here;
        parser->left -= here;
        if (parser->left == 0 && parser->have == parser->count)
            return STATUS_OK;
        status = parser->left ? STATUS_INCOMPLETE : parse_length(bytes, &parser->at, '$', &size);
        if (status == STATUS_INCOMPLETE)
            return status;
        if (status != STATUS_OK || size < 0)
            return parse_refuse(parser, PARSE_NO_LENGTH);
        if (size > SKIP_SIZE_MAX)
            return parse_refuse(parser, PARSE_BAD_LENGTH ": " PARSE_TOO_LONG);
        parser->left = (size_t)size + 2;
    }
}

/* --- inline commands, as people type them and as checks of health send them: words on one
 * line, in quotes where they have spaces.
 *
 *      SET greeting "good day" LF
 *
 * Words stay where they were read, so none has escapes. A browser that a page has sent here begins
 * with a line, too: that ends the connection before anything is done, and without a reply. */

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
    const uint8_t *at = slice_skip_bom(line).data, *end = line.data + line.size;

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
            return parse_refuse(parser, "control character in an inline request");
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
