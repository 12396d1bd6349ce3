/* test.c: the list of the tests that are linked into this program (test.h). */
#include <stdbool.h>

#include "test.h"

#define TESTS_MAX 4096u

static struct entry {
    const char *file; /* without its folder */
    unsigned position;
    struct CMUnitTest test;
} entries[TESTS_MAX];
static size_t entry_count;

void test_register(const char *path, unsigned position, const struct CMUnitTest *test)
{
    const char *slash = strrchr(path, '/');

    if (entry_count == TESTS_MAX)
        abort();
    entries[entry_count++] = (struct entry){slash ? slash + 1 : path, position, *test};
}

/* C does not define the order in which constructors run. */
static int by_position(const void *first, const void *second)
{
    const struct entry *a = first, *b = second;

    return (a->position > b->position) - (a->position < b->position);
}

static bool is_in_file(const struct entry *entry, const char *name)
{
    size_t size = strlen(name);

    return strncmp(entry->file, name, size) == 0 && strcmp(entry->file + size, ".c") == 0;
}

int test_run(const char *name)
{
    static struct CMUnitTest chosen[TESTS_MAX];
    struct CMUnitTest fixtures = {0};
    const char *only = getenv("TEST_ONLY");
    size_t count = 0;

    qsort(entries, entry_count, sizeof(*entries), by_position);
    for (const struct entry *entry = entries; entry < entries + entry_count; entry++) {
        if (name && !is_in_file(entry, name))
            continue;
        if (!name && strcmp(entry->file, entries[0].file) != 0) {
            fprintf(stderr, "this program has several test files: name one, without its .c\n");
            return 2;
        }
        if (!entry->test.test_func)
            fixtures = entry->test;
        else if (!only || strstr(entry->test.name, only))
            chosen[count++] = entry->test;
    }
    if (count == 0) {
        fprintf(stderr, "no tests in %s\n", name ? name : "this program");
        return 2;
    }
    return _cmocka_run_group_tests(name ? name : entries[0].file, chosen, count,
                                   fixtures.setup_func, fixtures.teardown_func) != 0;
}
