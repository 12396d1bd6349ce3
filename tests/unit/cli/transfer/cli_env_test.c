/* Importing NAME=value lines. */
#include "cli_preview.h"

#define AB "{\"key\":\"A\",\"value\":\"1\"}\n{\"key\":\"b.c\",\"value\":\"x, y=z\"}\n"

TEST(test_assignments)
{
    ASSERT_READ(AB, "A=1\nb.c=x, y=z\n", NULL);
    ASSERT_READ(AB, "# a, b\r\n\r\nexport A = 1 # one\r\n  b.c='x, y=z'  # two", NULL);
    ASSERT_READ(AB, "A=1\t# one\rb.c=\"x, y=z\"\r", NULL);
    ASSERT_READ("{\"key\":\"A\",\"value\":\"\"}\n{\"key\":\"B\",\"value\":\"#fff\"}\n",
                "A=\nB=#fff", "--format=env");
    ASSERT_READ("{\"key\":\"A=1\",\"value\":\"2\"}\n", "A=1\t2\n", NULL);
}

TEST(test_quotes)
{
    ASSERT_READ("{\"key\":\"A\",\"value\":\"1\\n\\\"2\\\" # $\\n\\\\d\"}\n"
                "{\"key\":\"B\",\"value\":\"\\\\n \"}\n{\"key\":\"C\",\"value\":\"\"}\n",
                "A=\"1\\n\\\"2\\\" # \\$\r\n\\d\"\r\nB='\\n '\r\nC=\"\"", NULL);
}

TEST(test_mistakes_name_their_line)
{
    struct told told;

    ASSERT_REFUSED("line 4: expected NAME=value", "--format", "A='1\n2'\n\n[db]\nB=1\n", NULL);
    ASSERT_REFUSED("line 2: the quote is never closed", "NAME=value", "A=1\nB=\"2\n", NULL);
    ASSERT_REFUSED("line 1: unexpected text after", "NAME=value", "A='1'2\n", NULL);
    ASSERT_REFUSED("line 2: duplicate key \"A\"", "remove one of them, or use --replace",
                   "A=1\nA=2\n", NULL);
    PREVIEW(&told, "A=1\nB=${A}\n", NULL);
    assert_has(told.out, "\"value\":\"${A}\"");
    assert_has(told.err, "line 2: ${...} is stored as written");
}

TEST(test_detection)
{
    char name[] = "/tmp/gossamer-cli-XXXXXX.env";
    int fd = mkstemps(name, 4);
    struct told told;

    ASSERT_READ("{\"key\":\"YQ==\",\"value\":\"YQ==\"}\n{\"key\":\"YWI=\",\"value\":\"YWI=\"}\n",
                "YQ==\nYWI=\n", NULL);
    ASSERT_READ("{\"key\":\"FOO\",\"value\":\"\"}\n{\"key\":\"B\",\"value\":\"1\"}\n",
                "FOO=\nB=1\n", NULL);
    ASSERT_REFUSED("looks like XML", "JSON or CSV", "<a>\n<b>1</b>\n</a>\n", NULL);
    assert_int_equal(write(fd, "export A\nA=1\n", 13), 13);
    close(fd);
    tool(&told, "kv", "import", name, "--dry-run", NULL);
    unlink(name);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "line 1: expected NAME=value");
}
