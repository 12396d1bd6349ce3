#include <grp.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "test.h"
#include "bytes.h"
#include "os/host_secret.h"
#include "scratch.h"

TEST(test_random_differs)
{
    uint8_t one[300] = {0}, other[300] = {0};

    host_random(one, sizeof one);
    host_random(other, sizeof other);
    assert_memory_not_equal(one, other, sizeof one);
    host_wipe(one, sizeof one);
    for (size_t i = 0; i < sizeof one; i++)
        assert_int_equal(one[i], 0);
}

TEST(test_a_secret_is_for_its_owner)
{
    static const mode_t open_to_others[] = {0604, 0610, 0601, 0660, 0777};
    char directory[SCRATCH_SIZE], path[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
    uint8_t bytes[8];
    size_t size;

    scratch_make(directory);
    assert_non_null(host_file_path(path, directory, "key"));
    assert_int_equal(host_secret_read(path, bytes, sizeof bytes, &size, detail), STATUS_MISSING);
    assert_non_null(strstr(detail, path));
    assert_int_equal(host_file_replace(directory, "key", slice_text("secret")), STATUS_OK);
    assert_int_equal(host_secret_read(path, bytes, sizeof bytes, &size, detail), STATUS_OK);
    assert_true(slice_equal(slice_of(bytes, size), slice_text("secret")));
    assert_int_equal(host_secret_read(path, bytes, 5, &size, detail), STATUS_TOO_LARGE);
    for (size_t i = 0; i < sizeof open_to_others / sizeof open_to_others[0]; i++) {
        assert_int_equal(chmod(path, open_to_others[i]), 0);
        assert_int_equal(host_secret_read(path, bytes, sizeof bytes, &size, detail),
                         STATUS_PERMISSION);
        assert_non_null(strstr(detail, "chmod 600"));
        assert_int_equal(size, 0);
    }
    assert_int_equal(host_secret_read(directory, bytes, sizeof bytes, &size, detail), STATUS_IO);
    scratch_remove(directory);
}

/* Reads a secret of root's as a user who is in its group, in a process of its own. */
static int read_as_member(const char *path)
{
    const gid_t group = 4242;
    char detail[HOST_DETAIL_SIZE];
    uint8_t bytes[8];
    size_t size;
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        if (setgroups(1, &group) != 0 || setgid(4243) != 0 || setuid(4243) != 0)
            _exit(99);
        _exit((int)host_secret_read(path, bytes, sizeof bytes, &size, detail));
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WEXITSTATUS(status);
}

/* Debian's packages keep secrets as root:group 0640, systemd hands over credentials as 0440. */
TEST(test_a_secret_of_root_may_have_a_group)
{
    static const struct {
        mode_t mode;
        enum status member, root;
    } rows[] = {{0440, STATUS_OK, STATUS_PERMISSION},
                {0640, STATUS_OK, STATUS_PERMISSION},
                {0660, STATUS_PERMISSION, STATUS_PERMISSION},
                {0644, STATUS_PERMISSION, STATUS_PERMISSION},
                {0600, STATUS_PERMISSION, STATUS_OK}};
    char directory[SCRATCH_SIZE], path[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
    uint8_t bytes[8];
    size_t size;

    if (geteuid() != 0)
        skip();
    scratch_make(directory);
    assert_int_equal(chmod(directory, 0755), 0);
    assert_non_null(host_file_path(path, directory, "key"));
    assert_int_equal(host_file_replace(directory, "key", slice_text("secret")), STATUS_OK);
    assert_int_equal(chown(path, 0, 4242), 0);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(chmod(path, rows[i].mode), 0);
        assert_int_equal(read_as_member(path), rows[i].member);
        assert_int_equal(host_secret_read(path, bytes, sizeof bytes, &size, detail), rows[i].root);
    }
    assert_int_equal(chown(path, 0, getegid()), 0);
    assert_int_equal(chmod(path, 0640), 0);
    assert_int_equal(host_secret_read(path, bytes, sizeof bytes, &size, detail), STATUS_OK);
    scratch_remove(directory);
}

TEST(test_explain_names_the_cure)
{
    char detail[HOST_DETAIL_SIZE], directory[SCRATCH_SIZE], path[HOST_PATH_SIZE];

    assert_int_equal(host_explain(STATUS_PERMISSION, "/etc", "cannot write", detail),
                     STATUS_PERMISSION);
    assert_non_null(strstr(detail, "cannot write /etc"));
    assert_non_null(strstr(detail, "belongs to root"));
    assert_null(strstr(detail, "chown")); /* the system's directories stay the system's */
    scratch_make(directory);
    assert_non_null(host_file_path(path, directory, "identity.key"));
    assert_int_equal(host_file_replace(directory, "identity.key", slice_text("x")), STATUS_OK);
    if (geteuid() == 0) {
        char line[2 * HOST_PATH_SIZE], whole[HOST_DETAIL_SIZE];

        assert_int_equal(chown(directory, 4242, 4242), 0);
        assert_int_equal(chown(path, 4242, 4242), 0);
        assert_int_equal(host_explain(STATUS_PERMISSION, path, "cannot read", detail),
                         STATUS_PERMISSION);
        assert_non_null(strstr(detail, "sudo -u '#4242' gossamerd"));
        assert_null(strstr(detail, "chown")); /* root must not take it from the service */
        assert_int_equal(chmod(directory, 0755) | seteuid(4243), 0);
        (void)host_explain(STATUS_PERMISSION, path, "cannot read", detail);
        (void)host_explain(STATUS_PERMISSION, directory, "cannot write", whole);
        assert_int_equal(seteuid(0), 0);
        (void)snprintf(line, sizeof line, "Try: sudo chown 4243: %s", path);
        assert_non_null(strstr(detail, line));                  /* the one file */
        assert_non_null(strstr(whole, "sudo chown -R 4243: ")); /* all in there is a peer's */
    }
    scratch_remove(directory);
    assert_int_equal(host_explain(STATUS_MISSING, "/nowhere", "cannot open", detail), STATUS_IO);
    assert_non_null(strstr(detail, "cannot open /nowhere"));
}
