/* cli_secret.c: the standard output of the commands that print a secret. With --save, it is a
 * temporary file that takes the place of the named one only when it is complete. */
#include "cli_room.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>

#include "secret.h"

/* The file of --save, while the command runs. */
static struct {
    char path[PATH_MAX], temporary[PATH_MAX + 8]; /* `temporary` is empty if there is none */
    int output;                                   /* the original standard output */
} saving;

bool cli_secret_is_printed(const struct cli *cli)
{
    const char *path = cli->arguments[0];

    if (cli->command->run != cli_curl)
        return cli->command->run == cli_init ||
               (cli->command->options & OPTION(SAVE) && !cli->options[OPTION_FINISH] &&
                !cli->options[OPTION_KEY_FILE] && !cli->options[OPTION_NO_ENCRYPTION]);
    return strstr(path, "secrets=") ||
           ((cli->options[OPTION_METHOD] || cli->options[OPTION_DATA]) &&
            (strstr(path, "/tokens") || strstr(path, "/apps") || strstr(path, "/invite")));
}

/* Only two commands accept a file that has a secret: `app rotate`, which updates its application's,
 * and `backups set`, which goes on using its key. */
static int secret_open(const struct cli *cli, const char *path)
{
    bool may_exist = cli->command->run == cli_app_rotate || cli->command->run == cli_plan_set;
    struct stat old;
    bool exists = stat(path, &old) == 0;
    int fd;

    if (!path[0] || strcmp(path, "-") == 0 || (exists && !S_ISREG(old.st_mode)))
        return cli_fail(CLI_USAGE, "without --save, the secret goes to standard output",
                        "--save needs the name of a regular file");
    if (exists && old.st_size > 0 && !may_exist)
        return cli_fail(CLI_CONFLICT, "choose another name, or remove the file first",
                        "%s exists and may be the only copy of a secret; nothing was changed",
                        path);
    if (!exists || !realpath(path, saving.path))
        snprintf(saving.path, sizeof(saving.path), "%s", path);
    snprintf(saving.temporary, sizeof(saving.temporary), "%s.XXXXXX", saving.path);
    if ((fd = mkostemp(saving.temporary, O_CLOEXEC)) < 0) {
        saving.temporary[0] = 0;
        return cli_fail(CLI_FAILURE, NULL, "cannot write %s: %s", path, strerror(errno));
    }
    if (exists && fchown(fd, old.st_uid, old.st_gid) == 0)
        (void)fchmod(fd, secret_mode(&old));
    fflush(stdout);
    saving.output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
    (void)dup2(fd, STDOUT_FILENO);
    close(fd);
    return CLI_DONE;
}

int cli_secret_begin(const struct cli *cli)
{
    const char *path = cli->options[OPTION_SAVE];

    /* These lists may include password hashes, header values and the URLs of checks. */
    if (cli->is_json && (cli->command->run == cli_routes || cli->command->run == cli_services))
        (void)secret_protect(STDOUT_FILENO);
    if (!cli_secret_is_printed(cli))
        return path ? cli_fail(CLI_USAGE, NULL, "with these options, there is no secret to --save")
                    : CLI_DONE;
    if (path)
        return secret_open(cli, path);
    return secret_protect(STDOUT_FILENO)
               ? CLI_DONE
               : cli_fail(CLI_FAILURE, "use --save FILE, or run `umask 077` first",
                          "all users could read the secret in the output file, whose mode cannot "
                          "be changed: %s",
                          strerror(errno));
}

/* Some file systems cannot sync a directory. */
static void secret_sync_name(void)
{
    int fd = open(dirname(saving.path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return;
    (void)fsync(fd);
    close(fd);
}

int cli_secret_commit(void)
{
    bool is_written = fflush(stdout) == 0 && !ferror(stdout), is_saved = false;
    int code = CLI_DONE;

    if (!saving.temporary[0])
        return CLI_DONE;
    if (!is_written || lseek(STDOUT_FILENO, 0, SEEK_CUR) > 0) {
        is_saved =
            is_written && fsync(STDOUT_FILENO) == 0 && rename(saving.temporary, saving.path) == 0;
        if (!is_saved)
            code = cli_fail(CLI_FAILURE, "the file is unchanged, and the new secret is lost",
                            "cannot write %s: %s", saving.path, strerror(errno));
    }
    if (is_saved)
        secret_sync_name();
    else
        (void)unlink(saving.temporary);
    saving.temporary[0] = 0;
    clearerr(stdout);
    (void)dup2(saving.output, STDOUT_FILENO);
    close(saving.output);
    return code;
}
