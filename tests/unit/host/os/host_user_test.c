/* host_user_test.c: `config check`, run by root, judges files as the service's user would. */
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "test.h"
#include "config/host_config.h"
#include "storage/host_identity.h"
#include "os/host_user.h"
#include "scratch.h"

#define SERVICE 4242u

static char scratch[SCRATCH_SIZE], key[SCRATCH_SIZE + 16], token[SCRATCH_SIZE + 16];

static void secret_write(const char *path, uid_t owner)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    fputs("0123456789abcdef0123456789abcdef", file);
    fclose(file);
    assert_int_equal(chmod(path, 0600) | chown(path, owner, owner), 0);
}

/* The exit status of the command. It runs in a child, because it gives up root for good. */
static int config_check(void)
{
    char set[SCRATCH_SIZE + 64];
    char *argv[] = {"gossamerd", "config", "check",          "--config", "/dev/null", "--data",
                    scratch,     "--mesh", "127.0.0.1:7440", "--set",    set,         NULL};
    int status;
    pid_t pid;

    snprintf(set, sizeof set, "http.admin_token_file=%s", token);
    (void)fflush(NULL);
    pid = fork();
    if (pid == 0)
        _exit(host_config_load(host_config_new(), 11, argv, (char *[]){NULL}));
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

TEST(test_root_checks_as_the_owner_of_the_data)
{
    char detail[HOST_DETAIL_SIZE];
    struct host_directory directory;
    struct host_user user;

    scratch_make(scratch);
    snprintf(key, sizeof key, "%s/identity.key", scratch);
    snprintf(token, sizeof token, "%s/token", scratch);
    assert_int_equal(host_user_of(scratch, &user), geteuid() != 0);
    assert_false(host_user_awaits_directory(scratch));
    if (geteuid() == 0) {
        assert_int_equal(chown(scratch, SERVICE, SERVICE) | seteuid(SERVICE), 0);
        assert_int_equal(host_directory_open(&directory, scratch, detail), STATUS_OK);
        host_directory_close(&directory);
        assert_int_equal(seteuid(0), 0);
        secret_write(token, SERVICE);
        assert_int_equal(config_check(), HOST_EXIT_OK);
        secret_write(token, 0); /* root could read it, the service cannot */
        assert_int_equal(config_check(), HOST_EXIT_PERMISSION);
        assert_int_equal(chown(key, 0, 0), 0); /* root's own peer in another user's directory */
        assert_int_equal(config_check(), HOST_EXIT_OK);
    }
    scratch_remove(scratch);
}
