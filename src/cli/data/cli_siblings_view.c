/* cli_siblings_view.c: several values as people compare them, and as an editor gets them. */
#include "cli_siblings.h"

#include <stdlib.h>
#include <unistd.h>

#define MARK_BETWEEN "======="
#define MARK_END ">>>>>>>"

static const char SPACES[] = "                                                                    "
                             "                                                                    ";

/* A line as it may be shown, and how wide it is; free it. */
static char *view_line(struct slice line, size_t *width)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    if (out) {
        cli_plain(out, line, false);
        fclose(out);
    }
    *width = text ? cli_width(text) : 0;
    return text;
}

static size_t view_widest(const struct cli_lines *lines)
{
    size_t widest = 0, width;

    for (unsigned i = 0; i < lines->count; i++) {
        free(view_line(lines->items[i], &width));
        widest = width > widest ? width : widest;
    }
    return widest;
}

/* "2: 2026-12-22T03:27:27.506Z, 9 bytes" */
static void view_title(const struct cli_siblings *siblings, unsigned at, char title[120])
{
    const struct cli_sibling *one = &siblings->items[at];

    if (one->is_deleted)
        snprintf(title, 120, "%u: deleted %.40s", at + 1, one->modified ? one->modified : "");
    else
        snprintf(title, 120, "%u: %.40s, %zu bytes%s%.40s", at + 1,
                 one->modified ? one->modified : "", one->text.size, one->is_text ? "" : ", ",
                 one->is_text || !one->type ? "" : one->type);
}

static void view_cell(struct slice line, size_t width, const char *color)
{
    size_t has;
    char *text = view_line(line, &has);

    cli_paint(stdout, color, text ? text : "");
    printf("%.*s", (int)(has < width ? width - has : 0), SPACES);
    free(text);
}

/* Lines that differ have a bar between them, and colours. */
static void view_beside(const struct cli_siblings *siblings, struct cli_lines lines[2],
                        size_t width)
{
    char titles[2][120];
    unsigned count;
    struct cli_pair *pairs = cli_compare(&lines[0], &lines[1], &count);

    view_title(siblings, 0, titles[0]);
    view_title(siblings, 1, titles[1]);
    width = width > strlen(titles[0]) ? width : strlen(titles[0]);
    view_cell(slice_text(titles[0]), width, "bold");
    fputs("   ", stdout);
    view_cell(slice_text(titles[1]), 0, "bold");
    putchar('\n');
    for (unsigned i = 0; pairs && i < count; i++) {
        const struct cli_pair *pair = &pairs[i];

        view_cell(pair->left < 0 ? SLICE_NONE : lines[0].items[pair->left], width,
                  pair->is_same ? NULL : "yellow");
        fputs(pair->is_same ? "   " : " | ", stdout);
        view_cell(pair->right < 0 ? SLICE_NONE : lines[1].items[pair->right], 0,
                  pair->is_same ? NULL : "yellow");
        putchar('\n');
    }
    free(pairs);
}

static void view_below(const struct cli_siblings *siblings)
{
    for (unsigned i = 0; i < siblings->count; i++) {
        const struct cli_sibling *one = &siblings->items[i];
        char title[120];

        view_title(siblings, i, title);
        cli_paint(stdout, "bold", title);
        putchar('\n');
        if (!one->is_text)
            continue;
        cli_plain(stdout, one->text, true);
        if (one->text.size && one->text.data[one->text.size - 1] != '\n')
            putchar('\n');
    }
}

void cli_siblings_show(const struct cli_siblings *siblings)
{
    struct cli_lines lines[2] = {cli_lines_of(siblings->items[0].text),
                                 cli_lines_of(siblings->items[1].text)};
    size_t left = view_widest(&lines[0]), right = view_widest(&lines[1]);

    if (siblings->count == 2 && siblings->items[0].is_text && siblings->items[1].is_text &&
        left + 3 + right <= cli_columns() && left < sizeof(SPACES) - 40)
        view_beside(siblings, lines, left);
    else
        view_below(siblings);
    free(lines[0].items);
    free(lines[1].items);
}

/* --- for an editor */

static bool mark_text(struct buffer *into, const char *text)
{
    return buffer_append(into, text, strlen(text));
}

static bool mark_line(struct buffer *into, struct slice line)
{
    return buffer_append(into, line.data, line.size) && buffer_append(into, "\n", 1);
}

/* Lines that are the same once, others between marks. */
static bool mark_two(struct buffer *into, struct slice left, struct slice right)
{
    struct cli_lines lines[2] = {cli_lines_of(left), cli_lines_of(right)};
    unsigned count = 0, end;
    struct cli_pair *pairs = cli_compare(&lines[0], &lines[1], &count);
    bool is_good = pairs != NULL;

    for (unsigned i = 0; i < count; i = end) {
        for (end = i; end < count && !pairs[end].is_same; end++)
            continue;
        if (end == i) {
            is_good &= mark_line(into, lines[0].items[pairs[i].left]);
            end++;
            continue;
        }
        is_good &= mark_text(into, CLI_MARK " 1\n");
        for (unsigned at = i; at < end; at++)
            if (pairs[at].left >= 0)
                is_good &= mark_line(into, lines[0].items[pairs[at].left]);
        is_good &= mark_text(into, MARK_BETWEEN "\n");
        for (unsigned at = i; at < end; at++)
            if (pairs[at].right >= 0)
                is_good &= mark_line(into, lines[1].items[pairs[at].right]);
        is_good &= mark_text(into, MARK_END " 2\n");
    }
    free(pairs);
    free(lines[0].items);
    free(lines[1].items);
    return is_good;
}

bool cli_siblings_mark(const struct cli_siblings *siblings, struct buffer *into)
{
    bool is_good = true;

    for (unsigned i = 0; i < siblings->count; i++)
        if (!siblings->items[i].is_text && !siblings->items[i].is_deleted)
            return false;
    if (siblings->count == 2 && siblings->items[0].is_text && siblings->items[1].is_text)
        return mark_two(into, siblings->items[0].text, siblings->items[1].text);
    for (unsigned i = 0; i < siblings->count; i++) {
        char title[120];

        view_title(siblings, i, title);
        is_good &= mark_text(into, CLI_MARK " ") && mark_text(into, title) && mark_text(into, "\n");
        if (siblings->items[i].is_text)
            is_good &= mark_line(into, siblings->items[i].text);
    }
    return is_good && mark_text(into, MARK_END "\n");
}
