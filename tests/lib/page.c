#include <inttypes.h>
#include <stdbool.h>

#include "test.h"
#include "page.h"

#define TEXTS 8
#define COLUMNS 118

void page_begin(struct page *page, const char *path, const char *head)
{
    *page = (struct page){.path = path, .head = head};
    page->out = open_memstream(&page->text, &page->size);
    assert_non_null(page->out);
    if (head[0] != '|')
        return;
    fprintf(page->out, "%s\n|", head);
    for (const char *at = head; (at = strchr(at + 1, '|'));)
        fputs("---|", page->out);
    fputc('\n', page->out);
}

void page_row(struct page *page, const char *cell, ...)
{
    va_list cells;

    va_start(cells, cell);
    fputc('|', page->out);
    for (; cell; cell = va_arg(cells, const char *)) {
        bool is_code = cell[0] == '`';

        fputc(' ', page->out);
        for (; *cell; cell++)
            if (*cell == '<' && !is_code) /* <tab> would be a tag */
                fputs("&lt;", page->out);
            else
                fprintf(page->out, *cell == '|' ? "\\%c" : "%c", *cell);
        fputs(" |", page->out);
    }
    fputc('\n', page->out);
    va_end(cells);
}

static char *page_read(const char *path)
{
    FILE *file = fopen(path, "r"), *into;
    char *text = NULL;
    size_t size;
    int byte;

    if (!file)
        fail_msg("no %s: tests run in the root of the repository", path);
    into = open_memstream(&text, &size);
    while ((byte = fgetc(file)) != EOF)
        fputc(byte, into);
    fclose(file);
    assert_int_equal(fclose(into), 0);
    return text;
}

/* Where the part begins and ends in the text of its page. */
static const char *page_find(const struct page *page, const char *text, const char **end)
{
    size_t size = strlen(page->head);
    const char *at = text;

    while (at && (strncmp(at, page->head, size) != 0 || at[size] != '\n'))
        at = (at = strchr(at, '\n')) ? at + 1 : NULL;
    if (!at)
        fail_msg("%s has no line \"%s\"", page->path, page->head);
    for (*end = at; **end; *end = strchr(*end, '\n') + 1)
        if (page->head[0] == '|' ? **end != '|' : !strncmp(*end, "```", 3))
            break;
    return at;
}

static void page_write(const struct page *page, const char *text, const char *at, const char *end)
{
    FILE *file = fopen(page->path, "w");

    assert_non_null(file);
    fwrite(text, 1, (size_t)(at - text), file);
    fwrite(page->text, 1, page->size, file);
    fputs(end, file);
    assert_int_equal(fclose(file), 0);
}

static bool page_is_written(void)
{
    const char *mode = getenv("MANUAL");

    return mode && !strcmp(mode, "write");
}

void page_end(struct page *page)
{
    char *text = page_read(page->path);
    const char *at, *end;
    size_t same = 0;

    assert_int_equal(fclose(page->out), 0);
    at = page_find(page, text, &end);
    if (page_is_written()) {
        page_write(page, text, at, end);
    } else if ((size_t)(end - at) != page->size || memcmp(at, page->text, page->size) != 0) {
        while (at + same < end && at[same] == page->text[same])
            same++;
        while (same > 0 && page->text[same - 1] != '\n')
            same--;
        fail_msg("%s differs from the code (make manual):\n  code: %.*s\n  page: %.*s", page->path,
                 (int)strcspn(page->text + same, "\n"), page->text + same,
                 (int)strcspn(at + same, "\n"), at + same);
    }
    free(text);
    free(page->text);
}

void page_top(const char *path, const char *text)
{
    struct page page = {.path = path, .text = (char *)(uintptr_t)text, .size = strlen(text)};
    char *old = page_read(path), *end = old;

    /* Finds the end of as many paragraphs as `text` has; their line counts may differ. */
    for (const char *at = text; at && *end; at = strstr(at + 1, "\n\n")) {
        char *gap = strstr(end, "\n\n");

        end = gap ? gap + 1 : end + strlen(end);
    }
    if (page_is_written())
        page_write(&page, old, old, end);
    else if ((size_t)(end - old) != page.size || memcmp(old, text, page.size) != 0)
        fail_msg("%s does not begin with (make manual):\n%s", path, text);
    free(old);
}

char *page_fill(char *text)
{
    char *start = text, *space = NULL;

    for (char *at = text; *at; at++) {
        if (at - start > COLUMNS && space) {
            *space = '\n';
            start = space + 1;
        }
        if (*at == ' ')
            space = at;
    }
    if (strlen(start) > COLUMNS && space > start)
        *space = '\n';
    return text;
}

/* --- numbers */

static char *page_room(void)
{
    static char texts[TEXTS][32];
    static unsigned last;

    return texts[last++ % TEXTS];
}

const char *page_count(uint64_t number)
{
    char digits[24], *into = page_room(), *out = into;
    int size = snprintf(digits, sizeof(digits), "%" PRIu64, number);

    for (int i = 0; i < size; i++) {
        if (i > 0 && (size - i) % 3 == 0)
            *out++ = ',';
        *out++ = digits[i];
    }
    *out = 0;
    return into;
}

/* The largest unit that leaves a whole number. */
static const char *page_unit(uint64_t number, const uint64_t *steps, const char *const *units)
{
    char *into = page_room();
    unsigned unit = 0;

    while (steps[unit] && number > 0 && number % steps[unit] == 0)
        number /= steps[unit++];
    snprintf(into, 32, "%" PRIu64 "%s", number, number > 0 ? units[unit] : "");
    return into;
}

const char *page_size(uint64_t bytes)
{
    static const uint64_t steps[] = {1024, 1024, 1024, 1024, 0};
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};

    return page_unit(bytes, steps, units);
}

const char *page_time(uint64_t ms)
{
    static const uint64_t steps[] = {1000, 60, 60, 24, 0};
    static const char *const units[] = {"ms", "s", "m", "h", "d"};

    return page_unit(ms, steps, units);
}
