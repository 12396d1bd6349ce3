/* cli_backup_test.c: pages become a file; a page that does not come leaves none. */
#include "cli_fixture.h"

#include <sys/stat.h>

static char name[40];

static void name_make(void)
{
    int fd;

    snprintf(name, sizeof(name), "/tmp/gossamer-bak-XXXXXX");
    fd = mkstemp(name);
    assert_true(fd >= 0);
    close(fd);
    unlink(name);
}

TEST(test_pages_become_a_file)
{
    struct stub stub;
    struct told told;
    struct stat file;

    name_make();
    stub_open(&stub);
    tool(&told, "backup", name, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, ": 2 rows, ");
    assert_has(told.err, "2 rows");
    assert_int_equal(stat(name, &file), 0);
    assert_int_equal(file.st_mode & 0777, 0600);   /* everybody's data is in there */
    tool(&told, "backup", "--verify", name, NULL); /* no peer is needed */
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "is intact: 2 rows");
    assert_has(told.out, "from cluster c1, taken 2");
    tool(&told, "backup", "--verify", name, "-o", "json", NULL);
    assert_has(told.out, "\"rows\":2,");
    assert_has(told.out, "\"cluster_id\":\"c1\"");
    tool(&told, "backup", name, "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "\"rows\":2,");
    stub_close(&stub);
    unlink(name);
}

TEST(test_a_file_that_cannot_be_examined_is_not_replaced)
{
    struct told told;
    struct stat link;

    name_make();
    assert_int_equal(symlink(name, name), 0);
    tool(&told, "backup", name, "--addr", "unix:/nowhere/api.sock", NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "symbolic links");
    assert_true(lstat(name, &link) == 0 && S_ISLNK(link.st_mode));
    unlink(name);
}

TEST(test_a_refused_page_leaves_no_file)
{
    struct stub stub;
    struct told told;

    name_make();
    stub_open(&stub);
    tool(&told, "backup", name, "--ns", "locked", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_REFUSED);
    assert_has(told.err, "No token");
    assert_int_not_equal(access(name, F_OK), 0);
    tool(&told, "backup", name, "--ns", "garbage", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "invalid row");
    assert_int_not_equal(access(name, F_OK), 0);
    tool(&told, "backup", name, "--ns", "circle", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "makes no progress");
    stub_close(&stub);
}

/* A quorum that comes back in time costs a pause, not the backup. */
TEST(test_a_page_is_asked_for_again)
{
    struct stub stub;
    struct told told;

    name_make();
    stub_open(&stub);
    tool(&told, "backup", name, "--ns", "later", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, ": 2 rows, ");
    stub_close(&stub);
    unlink(name);
}

/* It used to tell each try, also where the next one went well. */
TEST(test_a_silent_peer_is_no_error_while_others_answer)
{
    struct stub silent, stub;
    char both[200];
    struct told told;

    name_make();
    stub_open(&silent);
    stub_open(&stub);
    snprintf(both, sizeof(both), "%s,%s", silent.addr, stub.addr);
    stub_close(&silent);
    tool(&told, "backup", name, "--addr", both, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_null(strstr(told.err, "error"));
    stub_close(&stub);
    unlink(name);
}

TEST(test_damage_is_told)
{
    struct told told;
    FILE *file;

    name_make();
    file = fopen(name, "wb");
    fputs("something else", file);
    fclose(file);
    tool(&told, "backup", name, "--verify", NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "is not a Gossamer backup");
    unlink(name);
    tool(&told, "backup", name, "--verify", NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "cannot read");
}

TEST(test_other_files_are_not_overwritten)
{
    struct stub stub;
    struct told told;
    struct stat after;
    FILE *file;

    name_make();
    file = fopen(name, "w");
    fputs("precious text", file);
    fclose(file);
    stub_open(&stub);
    tool(&told, "backup", name, "--yes", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "is not a Gossamer backup; it was not overwritten");
    assert_int_equal(stat(name, &after), 0);
    assert_int_equal(after.st_size, 13);
    stub_close(&stub);
    unlink(name);
}
