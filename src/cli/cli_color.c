/* cli_color.c: colours for who reads at a terminal. NO_COLOR (https://no-color.org) and TERM=dumb
 * turn them off; a pipe or a file never has them. A colour only repeats what a word says. */
#include "cli_room.h"

#include <stdlib.h>
#include <unistd.h>

/* Words of answers, by how much they want to be seen. */
static const struct cli_fact color_words[] = {
    {"alive", "green"},        {"healthy", "green"},   {"passing", "green"},
    {"suspect", "yellow"},     {"warning", "yellow"},  {"degraded", "yellow"},
    {"leaving", "yellow"},     {"draining", "yellow"}, {"paused", "yellow"},
    {"maintenance", "yellow"}, {"warn", "yellow"},     {"dead", "red"},
    {"critical", "red"},       {"cut", "red"},         {"failed", "red"},
    {"error", "red"},          {"unavailable", "red"},
};

static const struct cli_fact color_orders[] = {
    {"green", "\033[32m"}, {"yellow", "\033[33m"}, {"red", "\033[31m"}, {"bold", "\033[1m"}};

bool cli_has_color(FILE *out)
{
    const char *no = getenv("NO_COLOR"), *terminal = getenv("TERM");

    return !(no && no[0]) && terminal && terminal[0] && strcmp(terminal, "dumb") != 0 &&
           isatty(fileno(out));
}

const char *cli_color_of(const char *word)
{
    for (size_t i = 0; i < sizeof(color_words) / sizeof(color_words[0]); i++)
        if (strcmp(word, color_words[i].name) == 0)
            return color_words[i].text;
    return NULL;
}

void cli_paint(FILE *out, const char *color, const char *text)
{
    const char *sequence = "";

    for (size_t i = 0; color && i < sizeof(color_orders) / sizeof(color_orders[0]); i++)
        if (strcmp(color, color_orders[i].name) == 0 && cli_has_color(out))
            sequence = color_orders[i].text;
    fputs(sequence, out);
    cli_plain(out, slice_text(text), false);
    fputs(sequence[0] ? "\033[0m" : "", out);
}
