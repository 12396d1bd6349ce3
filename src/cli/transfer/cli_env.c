/* cli_env.c: reads NAME=value lines, as in .env files.
 *
 *   export A = one  # comment     an unquoted value is trimmed and ends at " #"
 *   B='two'                       single quotes keep everything, including line breaks
 *   C="three\n"                   double quotes also decode \n \r \t \" \\ and \$
 *
 * Variables such as ${A} are not expanded. */
#include "cli_import.h"

#include <ctype.h>

#define ENV_HINT "each line must be NAME=value or a comment; for other files, specify --format"

static size_t env_spaces(struct slice text, size_t at)
{
    while (at < text.size && (text.data[at] == ' ' || text.data[at] == '\t'))
        at++;
    return at;
}

static size_t env_line_end(struct slice text, size_t at)
{
    while (at < text.size && text.data[at] != '\n' && text.data[at] != '\r')
        at++;
    return at;
}

size_t cli_env_skip(struct slice text, size_t at)
{
    for (;;) {
        while (at < text.size && isspace(text.data[at]))
            at++;
        if (at == text.size ||
            (text.data[at] != '#' &&
             !slice_has_prefix(slice_of(text.data + at, text.size - at), slice_text("//"))))
            return at;
        at = env_line_end(text, at);
    }
}

bool cli_env_is_base64(struct slice text, size_t at)
{
    size_t end = env_line_end(text, at), padding = 0;

    while (padding < 2 && at + padding < end && text.data[end - padding - 1] == '=')
        padding++;
    for (size_t i = at; i < end - padding; i++)
        if (!isalnum(text.data[i]) && !memchr("+/-_", text.data[i], 4))
            return false;
    return end > at && (end - at) % 4 == 0;
}

size_t cli_env_name(struct slice text, size_t at, char sign, struct slice *name)
{
    size_t end;

    if (slice_has_prefix(slice_of(text.data + at, text.size - at), slice_text("export ")))
        at = env_spaces(text, at + strlen("export "));
    for (end = at; end < text.size; end++)
        if (!isalnum(text.data[end]) && text.data[end] < 0x80 && !memchr("_.-/", text.data[end], 4))
            break;
    *name = slice_of(text.data + at, end - at);
    while (end < text.size && text.data[end] == ' ')
        end++;
    return name->size > 0 && end < text.size && text.data[end] == sign ? end + 1 : 0;
}

/* Decodes the value whose opening quote is at `at`. Returns the position after the closing quote,
 * or 0 if there is none. */
static size_t env_quoted(struct slice text, size_t at, struct writer *out)
{
    static const char escapes[] = "nrt\"\\$", decoded[] = "\n\r\t\"\\$";
    uint8_t quote = text.data[at];

    for (at++; at < text.size && text.data[at] != quote; at++) {
        uint8_t next = at + 1 < text.size ? text.data[at + 1] : 0;
        const char *escape =
            quote == '"' && text.data[at] == '\\' && next ? strchr(escapes, next) : NULL;

        if (escape)
            at++;
        if (escape || text.data[at] != '\r' || next != '\n')
            write_u8(out, escape ? (uint8_t)decoded[escape - escapes] : text.data[at]);
    }
    return at < text.size ? at + 1 : 0;
}

/* The unquoted value that follows the equals sign before `at`. */
static struct slice env_plain(struct slice text, size_t at)
{
    size_t from = env_spaces(text, at), end = from, last = env_line_end(text, at);

    while (end < last && !(text.data[end] == '#' && isblank(text.data[end - 1])))
        end++;
    while (end > from && isblank(text.data[end - 1]))
        end--;
    return slice_of(text.data + from, end - from);
}

/* Reads the assignment at `*at` and advances to the end of its last line. */
static int env_record(struct cli_source *source, size_t *at, struct cli_record *record)
{
    struct slice text = source->text;
    size_t from = cli_env_name(text, *at, '=', &record->key), end = env_spaces(text, from);
    uint8_t byte;
    struct writer out = writer_over(&byte, 1); /* the first pass only measures */
    size_t size;

    if (from == 0)
        return cli_source_fail(source, record->line, ENV_HINT, "expected NAME=value");
    if (end == text.size || (text.data[end] != '"' && text.data[end] != '\'')) {
        record->value = env_plain(text, from);
        *at = env_line_end(text, from);
        return CLI_DONE;
    }
    size = env_quoted(text, end, &out);
    if (size == 0)
        return cli_source_fail(source, record->line, ENV_HINT, "the quote is never closed");
    record->value = cli_records_keep(&source->records, slice_of(text.data + end, size - end));
    if (!record->value.data)
        return cli_out_of_memory();
    out = writer_over((uint8_t *)(uintptr_t)record->value.data, record->value.size);
    end = env_quoted(text, end, &out);
    record->value = writer_done(&out);
    end = env_spaces(text, end);
    *at = env_line_end(text, end);
    if (end < *at && text.data[end] != '#')
        return cli_source_fail(source, record->line, ENV_HINT,
                               "unexpected text after the closing quote");
    return CLI_DONE;
}

int cli_env_read(struct cli_source *source)
{
    struct slice text = source->text;
    uint32_t line = 1, variable = 0;
    size_t at = 0, counted = 0;

    snprintf(source->format, sizeof(source->format), "NAME=value lines");
    while ((at = cli_env_skip(text, at)) < text.size) {
        struct cli_record record = {0};
        int code;

        line += cli_lines(slice_of(text.data + counted, at - counted));
        counted = at;
        record.line = line;
        code = env_record(source, &at, &record);
        if (code != CLI_DONE)
            return code;
        if (!cli_records_add(&source->records, record))
            return cli_out_of_memory();
        if (variable == 0 && memmem(record.value.data, record.value.size, "${", 2))
            variable = line;
    }
    if (variable > 0)
        fprintf(stderr, "note: line %u: ${...} is stored as written, not expanded\n", variable);
    return CLI_DONE;
}
