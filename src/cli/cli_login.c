/* cli_login.c: where a command goes if the user names no address: to the cluster of `gossamer
 * login`, or else to the peer on this machine. The stored token is sent to no address that the user
 * names. */
#include "cli_room.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOGIN_FILE "login.json"
#define CA_FILE "ca.crt"
#define CA_SIZE_MAX (1u << 20)

/* Returns the path of a file in the user's configuration directory, or NULL if there is none. */
static char *login_path(char path[PATH_MAX], const char *name)
{
    const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    int size = config && config[0] == '/' ? snprintf(path, PATH_MAX, "%s/gossamer/%s", config, name)
               : home && home[0] ? snprintf(path, PATH_MAX, "%s/.config/gossamer/%s", home, name)
                                 : PATH_MAX;

    return size < PATH_MAX ? path : NULL;
}

static bool login_has_variable(const char *name)
{
    const char *value = getenv(name);

    return value && value[0];
}

/* --- using it */

static int login_load(struct cli *cli, const char *path)
{
    static char address[CLI_URL_MAX], ca[PATH_MAX];
    json_auto_t *json = json_load_file(path, 0, NULL);

    if (!cli_string(json, "address"))
        return cli_fail(CLI_FAILURE, "run `gossamer login` again, or `gossamer logout`",
                        "cannot read the login in %s", path);
    snprintf(address, sizeof(address), "%s", cli_string(json, "address"));
    cli->addresses = address;
    if (!cli->token && cli_string(json, "token"))
        cli->token = strdup(cli_string(json, "token"));
    if (cli_is_true(json, "has_ca") && !cli->options[OPTION_CA_FILE] &&
        !login_has_variable("GOSSAMER_CA"))
        cli->options[OPTION_CA_FILE] = login_path(ca, CA_FILE);
    return CLI_DONE;
}

/* The default address comes first, because it may belong to another peer than the socket. A token
 * is never replaced by the full access that the socket gives. */
static void login_find_local(struct cli *cli)
{
    json_auto_t *self = NULL;

    if (cli->token || access(CLI_ADMIN_SOCKET, W_OK) != 0)
        return;
    self = cli_get_quietly(cli, "/v1/self");
    if (!self)
        cli->addresses = "unix:" CLI_ADMIN_SOCKET;
}

int cli_login_apply(struct cli *cli)
{
    cli_handler *run = cli->command->run;
    char path[PATH_MAX];

    if (cli->has_address || run == cli_login || run == cli_logout || run == cli_init ||
        run == cli_help_show)
        return CLI_DONE;
    if (login_path(path, LOGIN_FILE) && access(path, F_OK) == 0)
        return login_load(cli, path);
    login_find_local(cli);
    return CLI_DONE;
}

bool cli_local_token(char token[CLI_TOKEN_MAX])
{
    FILE *file = fopen(CLI_ADMIN_TOKEN, "re");
    bool is_read = file && fscanf(file, "%255s", token) == 1;

    if (file)
        fclose(file);
    return is_read;
}

/* --- changing it */

/* Replaces a file that only the user can read, and creates its directories. */
static bool login_write(const char *name, struct slice bytes)
{
    char path[PATH_MAX], temporary[PATH_MAX + 8];
    bool is_written;
    int fd;

    errno = ENOENT;
    if (!login_path(path, name))
        return false;
    for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = 0;
        (void)mkdir(path, S_IRWXU);
    }
    snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path);
    fd = mkostemp(temporary, O_CLOEXEC);
    if (fd < 0)
        return false;
    is_written = write(fd, bytes.data, bytes.size) == (ssize_t)bytes.size && fsync(fd) == 0 &&
                 rename(temporary, path) == 0;
    if (!is_written)
        (void)unlink(temporary);
    close(fd);
    return is_written;
}

static int login_save(const struct cli *cli)
{
    const char *ca =
        cli->options[OPTION_CA_FILE] ? cli->options[OPTION_CA_FILE] : getenv("GOSSAMER_CA");
    bool has_ca = ca && ca[0], is_saved;
    json_auto_t *json = json_pack("{s:s,s:s*,s:b}", "address", cli->addresses, "token", cli->token,
                                  "has_ca", has_ca);
    buffer_auto certificates = {.max = CA_SIZE_MAX};
    char *text;

    if (has_ca && !cli_read_file(ca, &certificates))
        return CLI_USAGE;
    text = json_dumps(json, JSON_INDENT(2));
    is_saved = text && (!has_ca || login_write(CA_FILE, buffer_slice(&certificates))) &&
               login_write(LOGIN_FILE, slice_text(text));
    free(text);
    return is_saved ? CLI_DONE
                    : cli_fail(CLI_FAILURE, "check HOME or XDG_CONFIG_HOME",
                               "cannot save the login: %s", strerror(errno));
}

/* Tries the credentials. A token with few scopes gets 403, which proves that it is valid. */
static int login_try(const struct cli *cli, bool may_ask)
{
    struct cli_request request = {.method = "GET", .path = "/v1/self"};
    cli_reply_auto reply = {0};
    int code = cli_ask(cli, &request, &reply);

    if (code != CLI_DONE || reply.status == 200 || (reply.status == 403 && cli->token))
        return code;
    return may_ask && reply.status == 401 ? -1 : cli_problem(cli, &reply);
}

int cli_login(struct cli *cli)
{
    char secure[CLI_URL_MAX], path[PATH_MAX], line[CLI_TOKEN_MAX];
    const char *typed;
    int code;

    cli->addresses = cli->arguments[0];
    cli->addresses = cli_secure_addresses(cli, secure);
    code = login_try(cli, !cli->token);
    if (code < 0) {
        typed = isatty(STDIN_FILENO) ? getpass("token: ") : fgets(line, sizeof(line), stdin);
        cli->token = typed ? strndup(typed + strspn(typed, " \t"),
                                     strcspn(typed + strspn(typed, " \t"), " \t\r\n"))
                           : NULL;
        cli->addresses = cli->arguments[0];
        cli->addresses = cli_secure_addresses(cli, secure);
        code = login_try(cli, false);
    }
    if (code == CLI_DONE)
        code = login_save(cli);
    if (code != CLI_DONE)
        return code;
    fprintf(stderr, "logged in to %s; the login is in %s\n", cli->addresses,
            login_path(path, LOGIN_FILE));
    if (login_has_variable("GOSSAMER_ADDR"))
        fputs("note: GOSSAMER_ADDR is set, and overrides this login\n", stderr);
    return CLI_DONE;
}

int cli_logout(struct cli *cli)
{
    static const char *const names[] = {LOGIN_FILE, CA_FILE};
    char path[PATH_MAX];

    (void)cli;
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        if (login_path(path, names[i]) && unlink(path) != 0 && errno != ENOENT)
            return cli_fail(CLI_FAILURE, NULL, "cannot remove %s: %s", path, strerror(errno));
    fputs("logged out; the token stays valid until it is revoked\n", stderr);
    return CLI_DONE;
}
