#include "host_problem.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "text.h"

#define CARET_MAX 60u /* columns underlined at most */

bool host_problems_init(struct host_problems *problems)
{
    *problems = (struct host_problems){0};
    problems->out = open_memstream(&problems->text, &problems->size);
    return problems->out != NULL;
}

void host_problems_close(struct host_problems *problems)
{
    if (problems->out)
        fclose(problems->out);
    free(problems->text);
    *problems = (struct host_problems){0};
}

/* The other bytes of a character in UTF-8 begin with the bits 10. */
static bool host_is_character(const char *at)
{
    return ((unsigned char)*at & 0xc0) != 0x80;
}

/* Returns what stands `count` characters further, NULL if that is behind the end. */
static const char *host_skip(const char *at, const char *end, unsigned count)
{
    for (; count > 0 && at < end; count--)
        do
            at++;
        while (at < end && !host_is_character(at));
    return count == 0 ? at : NULL;
}

struct host_place host_place_at(const char *source, const char *text, const char *at)
{
    struct host_place place = {.source = source, .text = text, .line = 1, .column = 1};

    for (; text < at; text++) {
        place.column = *text == '\n' ? 1 : place.column + host_is_character(text);
        place.line += *text == '\n';
    }
    return place;
}

/* Shows the line and underlines what is meant. */
static void host_problem_show(FILE *out, const struct host_place *place)
{
    const char *line = place->text, *end, *at;
    unsigned width = place->width == 0 ? 1 : place->width;

    for (unsigned i = 1; i < place->line && line; i++) {
        line = strchr(line, '\n');
        line = !line ? NULL : line + 1;
    }
    if (!line)
        return;
    end = line + strcspn(line, "\r\n");
    at = host_skip(line, end, place->column - 1);
    if (!at)
        return;
    fprintf(out, "%5u | %.*s\n      | ", place->line, (int)(end - line), line);
    for (const char *before = line; before < at; before++)
        if (host_is_character(before))
            fputc(*before == '\t' ? '\t' : ' ', out);
    fputc('^', out);
    for (unsigned i = 1; i < width && i < CARET_MAX && at && at < end; i++) {
        at = host_skip(at, end, 1);
        if (at && at < end)
            fputc('~', out);
    }
    fputc('\n', out);
}

void host_problem(struct host_problems *problems, enum host_severity severity,
                  const struct host_place *place, const char *format, ...)
{
    FILE *out = problems->out;
    va_list arguments;

    if (severity == HOST_ERROR)
        problems->errors++;
    else
        problems->warnings++;
    fputs(place->source, out);
    if (place->line != 0)
        fprintf(out, ":%u:%u", place->line, place->column);
    fputs(severity == HOST_ERROR ? ": error: " : ": warning: ", out);
    va_start(arguments, format);
    vfprintf(out, format, arguments);
    va_end(arguments);
    fputc('\n', out);
    if (place->line != 0 && place->text)
        host_problem_show(out, place);
}

const char *host_problems_text(struct host_problems *problems)
{
    fflush(problems->out);
    return problems->text;
}

const char *host_suggest(const char *word, host_suggest_next *next, void *context)
{
    const char *best = NULL, *name;
    unsigned least = (unsigned)(strlen(word) + 5) / 3; /* one slip in three letters */

    if (strlen(word) > TEXT_SLIPS_MAX)
        return NULL;
    while ((name = next(context))) {
        unsigned distance = text_slips(word, name);

        if (distance < least || (distance == least && !best)) {
            least = distance;
            best = name;
        }
    }
    return best;
}
