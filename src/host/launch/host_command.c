/* host_command.c: runs the commands of gossamerd that do not start a peer. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bytes.h"
#include "config/host_args.h"
#include "config/host_sources.h"
#include "config/host_yaml.h"
#include "host_demo.h"
#include "host_manual.h"
#include "host_setup_check.h"
#include "os/host_entropy.h"
#include "os/host_log.h"
#include "os/host_secret.h"
#include "os/host_user.h"
#include "seal.h"
#include "secret.h"

/* Makes a cluster key: into a new file of mode 0600, or on standard output. */
static int host_keygen(const char *path)
{
    struct seal_entropy entropy = host_entropy();
    struct seal_keyring ring;
    uint8_t text[SEAL_KEYRING_TEXT_MAX];
    struct writer out = writer_over(text, sizeof text);
    FILE *file = stdout;
    bool is_written;

    seal_keyring_make(&ring, &entropy);
    if (seal_keyring_write(&ring, &out) != STATUS_OK)
        return HOST_EXIT_FAILURE;
    if (path) {
        umask(077);
        file = fopen(path, "wx");
        if (!file) {
            fprintf(stderr, "error: cannot create %s: %s\n", path, strerror(errno));
            return HOST_EXIT_FAILURE;
        }
    }
    if (!path && !secret_protect(STDOUT_FILENO)) {
        fputs("error: all users could read the output file; use `gossamerd keygen FILE`\n", stderr);
        return HOST_EXIT_FAILURE;
    }
    is_written = fwrite(text, 1, out.size, file) == out.size;
    is_written &= (!path ? fflush(file) : fclose(file)) == 0;
    if (path && !is_written)
        (void)unlink(path);
    seal_keyring_wipe(&ring);
    host_wipe(text, sizeof text);
    return is_written ? HOST_EXIT_OK : HOST_EXIT_FAILURE;
}

static int host_complete(const char *shell)
{
    if (host_completion(stdout, shell))
        return HOST_EXIT_OK;
    fprintf(stderr, "error: unsupported shell \"%s\"\nhint: use bash, zsh or fish\n", shell);
    return HOST_EXIT_USAGE;
}

/* Root can read every file and owns none of the service's secrets, so its own check would be wrong
 * in both directions. Switches to the user of the data directory first. False: that failed. */
static bool host_check_switch_user(struct host_config *config, const struct host_args *args,
                                   char **environment)
{
    struct host_config *probe = host_config_new();
    char directory[HOST_PATH_SIZE];
    struct host_user user;

    if (!probe)
        return false;
    host_config_read(probe, args, environment);
    host_config_directory(probe, directory);
    if (!host_config_is_set(probe, SETTING_STORAGE_DIR)) /* the default depends on the user */
        host_config_set(config, SETTING_STORAGE_DIR, directory, "the default");
    host_config_delete(probe);
    if (!host_user_of(directory, &user))
        return true;
    if (!user.name[0])
        printf("checking file access as user %u, who owns %s\n", (unsigned)user.uid, directory);
    else
        printf("checking as user %s, who runs the peer in %s\n", user.name, directory);
    (void)fflush(stdout);
    if (host_user_become(&user))
        return true;
    fprintf(stderr, "error: cannot switch to that user: %s\n", strerror(errno));
    return false;
}

/* Says whether a start with these settings, here and now, would be refused. */
static int host_check(struct host_config *config)
{
    struct host_log log;
    int status;

    host_log_init(&log, stderr, LEVEL_WARN, HOST_LOG_HUMAN);
    status = host_setup_check(config, &log, false);
    if (status == HOST_EXIT_OK)
        puts("the configuration is valid");
    return status;
}

int host_config_load(struct host_config *config, int argc, char **argv, char **environment)
{
    struct host_args *args = calloc(1, sizeof *args);
    int status = HOST_EXIT_OK;

    config->argc = argc;
    config->argv = argv;
    config->environment = environment;
    if (!args || !host_args_read(args, argc, argv, stderr)) {
        free(args);
        return HOST_EXIT_USAGE;
    }
    if (args->command == HOST_COMMAND_HELP)
        host_args_help(stdout);
    else if (args->command == HOST_COMMAND_MAN)
        host_manual(stdout);
    else if (args->command == HOST_COMMAND_COMPLETION)
        status = host_complete(args->argument);
    else if (args->command == HOST_COMMAND_DEMO)
        status = host_demo(args->argument);
    else if (args->command == HOST_COMMAND_VERSION)
        puts("gossamerd " GOSSAMER_VERSION);
    else if (args->command == HOST_COMMAND_EXAMPLE)
        host_config_example(stdout);
    else if (args->command == HOST_COMMAND_KEYGEN)
        status = host_keygen(args->argument);
    else if (args->command == HOST_COMMAND_CHECK && geteuid() == 0 &&
             !host_check_switch_user(config, args, environment))
        status = HOST_EXIT_PERMISSION;
    else if (!host_config_gather(config, args, environment))
        status = HOST_EXIT_CONFIG;
    else if (args->command == HOST_COMMAND_RUN)
        status = HOST_RUN;
    else if (args->command == HOST_COMMAND_DUMP)
        host_config_dump(config, stdout);
    else
        status = host_check(config);
    free(args);
    return status;
}
