/* The prompt splits its input into statements, and keeps a private history. */
#include <sys/stat.h>

#include "cli_query.h"
#include "scratch.h"

TEST(test_statements_and_history)
{
    char home[SCRATCH_SIZE], path[100], history[400], *before = getenv("HOME");
    struct stat about;
    struct stub stub;
    struct told result;

    before = strdup(before ? before : "");
    scratch_make(home);
    setenv("HOME", home, 1);
    query_stub_open(&stub, "200 OK",
                    "{\"columns\":[\"a\"]}\n"
                    "[1]\n" DONE);
    tool_asked(&result, "-- it's;\nSELECT(';'\n/*;*/);;SELECT(2);\nquit\n", "sql", "-o", "csv",
               NULL);
    assert_int_equal(result.code, CLI_DONE);
    assert_string_equal(result.out, "a\n1\na\n1\n");
    assert_has(result.err, "...> ");
    tool_asked(&result, "SELECT(3);\n\\q\n", "sql", NULL);
    query_stub_close(&stub);
    snprintf(path, sizeof(path), "%s/.gossamer_history", home);
    assert_int_equal(stat(path, &about), 0);
    assert_int_equal(about.st_mode & 0777, 0600);
    told_read(fopen(path, "r"), history, sizeof(history));
    assert_has(history, "\nSELECT(';'\\012/*;*/);\nSELECT(2);\nSELECT(3);\n");
    setenv("HOME", before, 1);
    free(before);
    scratch_remove(home);
}
