/* cli_fold.c: long lines at a narrow terminal, which would break them in the middle of a word. */
#include "cli_room.h"

#include <stdarg.h>
#include <unistd.h>
#include <wchar.h>

#define LINE_SIZE 2048 /* bytes */
#define NUMBER_WIDTH 4 /* of a character that is shown as \x1B */

/* How many bytes of a line fit into `columns`, up to the end of a word if there is one. */
static size_t fold_size(const char *line, size_t columns)
{
    size_t at = 0, word = 0, width = 0;

    while (line[at] && line[at] != '\n') {
        wchar_t letter = 0;
        int size = mbtowc(&letter, line + at, MB_CUR_MAX);
        int takes = size > 0 ? wcwidth(letter) : -1;

        width += takes < 0 ? NUMBER_WIDTH : (size_t)takes;
        if (line[at] == ' ')
            word = at;
        if (width > columns)
            return word ? word : at ? at : 1;
        at += size > 0 ? (size_t)size : 1;
    }
    return at;
}

void cli_fold(FILE *out, const char *text, size_t columns, unsigned indent)
{
    unsigned before = 0; /* spaces of this line */

    while (*text) {
        size_t size = fold_size(text, columns > before ? columns - before : 1);

        fprintf(out, "%*s%.*s", (int)before, "", (int)size, text);
        text += size;
        before = *text == '\n' ? 0 : indent;
        if (*text)
            fputc('\n', out);
        text += *text == '\n' ? 1 : strspn(text, " ");
    }
}

void cli_print(const char *format, ...)
{
    char text[LINE_SIZE];
    const char *gap;
    size_t begins;
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    begins = strspn(text, " ");
    gap = strstr(text + begins, "  ");
    if (isatty(STDOUT_FILENO))
        cli_fold(stdout, text, cli_columns(),
                 (unsigned)(gap ? (size_t)(gap - text) + strspn(gap, " ") : begins));
    else
        fputs(text, stdout);
}
