/* cli_setup.c: `gossamer init` and `gossamer join`, which turn a machine with the package into a
 * peer. Both can be repeated, and neither overwrites the settings of a run that has succeeded. */
#include "transfer/cli_backup.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <sodium.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "token.h"

#define SETTINGS CLI_ETC "/conf.d/init.yaml"
#define INVITE CLI_ETC "/conf.d/invite.yaml"
#define TLS_DIRECTORY CLI_ETC "/tls"
#define CERTIFICATE TLS_DIRECTORY "/peer.pem"
#define IDENTITY "/var/lib/gossamer/identity.key"
#define KEYRING "/var/lib/gossamer/cluster.key" /* unlike the identity, only a member has it */
#define UNITS "gossamerd.service", "gossamer-backup-agent.service"
#define LETS_ENCRYPT "https://acme-v02.api.letsencrypt.org/directory"
#define READY_WAIT_S 90
#define INVITE_USES 10

#define RUN(...) setup_spawn((const char *[]){__VA_ARGS__, NULL})

/* Runs a program with its output on standard error, and returns whether it has succeeded. */
static bool setup_spawn(const char **words)
{
    posix_spawn_file_actions_t actions;
    int status = 1;
    pid_t pid;

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
    if (posix_spawnp(&pid, words[0], &actions, NULL, (char **)(uintptr_t)words, environ) == 0)
        (void)waitpid(pid, &status, 0);
    posix_spawn_file_actions_destroy(&actions);
    return status == 0;
}

static bool setup_has(const char *path)
{
    return access(path, F_OK) == 0;
}

static bool setup_is_invite(const char *text)
{
    return strncmp(text, "gossamer_", 9) == 0;
}

static bool setup_is_possible(void)
{
    return setup_has("/run/systemd/system") && setup_has(CLI_ETC) && getpwnam("gossamer");
}

/* --- files */

static bool setup_port_is_free(uint16_t port)
{
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1, off = 0;
    bool has_v6 = fd >= 0, is_free;

    fd = has_v6 ? fd : socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
    is_free = (has_v6 ? bind(fd, (struct sockaddr *)&v6, sizeof(v6))
                      : bind(fd, (struct sockaddr *)&v4, sizeof(v4))) == 0;
    close(fd);
    return is_free;
}

/* Writes a listener's setting. It is a comment if another program has the port, such as one of
 * those that Gossamer is about to replace. */
static void setup_put_listener(FILE *out, const char *section, const char *name, const char *host,
                               uint16_t port)
{
    bool is_free = setup_port_is_free(port);

    fprintf(out, "  %s%s: [\"%s:%u\"]\n", is_free ? "" : "# ", name, host, port);
    if (!is_free)
        fprintf(stderr, "warning: port %u is in use, so %s.%s is off; see " SETTINGS "\n", port,
                section, name);
}

static void setup_put_settings(const struct cli *cli, FILE *out)
{
    const char *address = cli->options[OPTION_ADDRESS], *email = cli->options[OPTION_ACME];

    fputs("# Written by `gossamer init` or `gossamer join`. It overrides ../gossamer.yaml.\n"
          "# After a change, run `systemctl reload gossamerd`.\n",
          out);
    if (address)
        fprintf(out,
                strchr(address, ':') ? "mesh:\n  advertise: [\"[%s]:7440\"]\n"
                                     : "mesh:\n  advertise: [\"%s:7440\"]\n",
                address);
    fputs("http:\n  listen: [\"[::]:7480\"]\n"
          "  # Add other names of this machine to put them into its certificate, and restart.\n"
          "  hosts: [\"*\"]\n  admin_token_file: " CLI_ADMIN_TOKEN "\n"
          "  tls:\n    managed: true\n    cert_file: " CERTIFICATE "\n"
          "resp:\n  namespace: redis\n  conflict: strong\n  tls: true\n",
          out);
    setup_put_listener(out, "resp", "listen", "[::]", 7490);
    fputs("s3:\n", out);
    setup_put_listener(out, "s3", "listen", "[::]", 9000);
    fputs("consul:\n", out);
    setup_put_listener(out, "consul", "listen", "[::]", 8500);
    fputs("etcd:\n", out);
    setup_put_listener(out, "etcd", "listen", "[::]", 2379);
    fputs("dns:\n", out);
    setup_put_listener(out, "dns", "listen", "127.0.0.1", 8600);
    fputs("proxy:\n  certificates: [" CERTIFICATE "]\n", out);
    setup_put_listener(out, "proxy", "listen", "[::]", 80);
    setup_put_listener(out, "proxy", "tls_listen", "[::]", 443);
    if (email)
        fprintf(out, "acme:\n  directory: " LETS_ENCRYPT "\n  email: \"%s\"\n", email);
}

/* Replaces a file, which root owns and the group of the peer can read. */
static bool setup_write(const char *path, const char *text)
{
    char temporary[PATH_MAX];
    int fd;
    bool is_written;

    snprintf(temporary, sizeof(temporary), "%s.new", path);
    fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    is_written = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text) &&
                 fchown(fd, 0, getpwnam("gossamer")->pw_gid) == 0 && fchmod(fd, 0640) == 0 &&
                 fsync(fd) == 0 && rename(temporary, path) == 0;
    if (!is_written)
        (void)cli_fail(CLI_FAILURE, NULL, "cannot write %s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    return is_written;
}

static bool setup_write_token(void)
{
    char text[TOKEN_TEXT_SIZE], line[TOKEN_TEXT_SIZE + 1];
    uint8_t secret[TOKEN_HASH_SIZE];

    randombytes_buf(secret, sizeof(secret));
    token_text(secret, text);
    snprintf(line, sizeof(line), "%s\n", text);
    return setup_write(CLI_ADMIN_TOKEN, line);
}

/* A peer without data must not keep the certificates of its former cluster. */
static bool setup_write_files(const struct cli *cli, const char *invite)
{
    char text[4096] = "";
    FILE *out;

    if (!RUN("install", "-d", "-m", "755", CLI_ETC "/conf.d") ||
        !RUN("install", "-d", "-m", "755", "-o", "gossamer", "-g", "gossamer", TLS_DIRECTORY) ||
        (!setup_has(CLI_ADMIN_TOKEN) && !setup_write_token()))
        return false;
    if (!setup_has(KEYRING)) {
        (void)unlink(CERTIFICATE);
        (void)unlink(CLI_CA);
    }
    snprintf(text, sizeof(text), "mesh:\n  seeds: [%s]\n", invite ? invite : "");
    if (invite && !setup_write(INVITE, text))
        return false;
    if (!invite && !setup_has(CLI_CA)) /* a join has failed */
        (void)unlink(INVITE);
    if (setup_has(SETTINGS) && !cli->options[OPTION_ADDRESS] && !cli->options[OPTION_ACME])
        return true;
    if (!(out = fmemopen(text, sizeof(text), "w")))
        return false;
    setup_put_settings(cli, out);
    return fclose(out) == 0 && setup_write(SETTINGS, text);
}

/* --- the peer */

static bool setup_is_member(const struct cli *cli)
{
    json_auto_t *self = cli_get_quietly(cli, "/v1/self");

    return cli_string(self, "founding_id") && setup_has(CLI_CA);
}

static int setup_start(const struct cli *cli, bool is_joining)
{
    double until_s = cli_now_s() + READY_WAIT_S;
    bool is_running = RUN("systemctl", "restart", "gossamerd.service");

    while (is_running && !setup_is_member(cli) && cli_now_s() < until_s) {
        cli_sleep_ms(200);
        is_running = RUN("systemctl", "--quiet", "is-active", "gossamerd.service");
    }
    if (setup_is_member(cli))
        return CLI_DONE;
    (void)RUN("journalctl", "--no-pager", "--output=cat", "--lines=4",
              "_SYSTEMD_UNIT=gossamerd.service");
    (void)RUN("systemctl", "stop", "gossamerd.service");
    return cli_fail(
        CLI_FAILURE,
        is_joining ? "`gossamer invite` on a member prints a new token; the machines "
                     "must reach each other on port 7440, TCP and UDP, and most members must be up"
                   : "correct the settings in " CLI_ETC ", and repeat the command",
        "the peer has not %s; the end of its log is above", is_joining ? "joined" : "started");
}

/* Makes this machine's admin token valid at all peers. */
static int setup_share_token(const struct cli *cli)
{
    char token[CLI_TOKEN_MAX], hex[2 * TOKEN_HASH_SIZE + 1],
        name[TOKEN_NAME_MAX + 1] = CLI_MACHINE_TOKEN;
    uint8_t hash[TOKEN_HASH_SIZE];
    cli_reply_auto reply = {0};
    json_auto_t *body = NULL;

    if (!cli_local_token(token))
        return cli_fail(CLI_FAILURE, NULL, "cannot read " CLI_ADMIN_TOKEN);
    token_hash(slice_text(token), hash);
    (void)gethostname(name + strlen(name), sizeof(name) - strlen(name) - 1);
    body = json_pack("{s:s, s:[s], s:s}", "name", name, "scopes", "admin", "hash",
                     sodium_bin2hex(hex, sizeof(hex), hash, sizeof(hash)));
    return cli_ask_patiently(
        cli,
        &(struct cli_request){
            .method = "POST", .path = "/v1/tokens", .json = body, .expected = 412},
        &reply);
}

static int setup_check(const struct cli *cli, const char *invite)
{
    const char *address = cli->options[OPTION_ADDRESS], *email = cli->options[OPTION_ACME];
    uint8_t ip[16];

    if (address && inet_pton(AF_INET, address, ip) != 1 && inet_pton(AF_INET6, address, ip) != 1)
        return cli_fail(CLI_USAGE, NULL, "--address must be an IP address, without a port");
    if (email &&
        (!strchr(email, '@') || strlen(email) > 254 || !text_is_alnum(slice_text(email), "@.+-_'")))
        return cli_fail(CLI_USAGE, NULL, "--acme must be an email address");
    if (invite && (!setup_is_invite(invite) || strlen(invite) > 2048 ||
                   !text_is_alnum(slice_text(invite), "-_")))
        return cli_fail(CLI_USAGE, "copy the whole line that `gossamer init` has printed",
                        "this is not a complete invite");
    if (!setup_is_possible())
        return cli_fail(CLI_FAILURE, "elsewhere, start a peer with `gossamerd --data DIR`",
                        "this command needs the installed package and systemd");
    if (geteuid() != 0)
        return cli_fail(CLI_REFUSED, "use sudo", "only root can set up this machine");
    if (!setup_has(SETTINGS) && setup_has(IDENTITY))
        return cli_fail(CLI_CONFLICT, "`gossamer invite` lets another machine join its cluster",
                        "this machine already has a peer with settings of its own; nothing was "
                        "changed");
    if (setup_has(SETTINGS) && setup_has(CLI_CA) && (address || email))
        return cli_fail(CLI_CONFLICT, "edit that file, or remove it",
                        SETTINGS
                        " exists, so --address and --acme have no effect; nothing was changed");
    if (!setup_has(SETTINGS) && !(setup_port_is_free(7440) && setup_port_is_free(7480)))
        return cli_fail(CLI_CONFLICT, "`ss -lntp` shows the program",
                        "port 7440 or 7480 is in use; nothing was changed");
    return sodium_init() < 0 ? cli_fail(CLI_FAILURE, NULL, "cannot initialize libsodium")
                             : CLI_DONE;
}

static int setup_run(struct cli *cli, const char *invite)
{
    int code = setup_check(cli, invite);

    cli->addresses = "unix:" CLI_ADMIN_SOCKET;
    if (code == CLI_DONE && !setup_is_member(cli))
        code = setup_write_files(cli, invite) ? setup_start(cli, invite) : CLI_FAILURE;
    if (code == CLI_DONE)
        code = setup_share_token(cli);
    if (code == CLI_DONE && !RUN("systemctl", "--quiet", "enable", "--now", UNITS))
        code = cli_fail(CLI_FAILURE, NULL, "cannot enable the services");
    if (code == CLI_DONE)
        fputs("the peer is running; its settings are in " SETTINGS "\n"
              "clients need " CLI_CA "; the admin token is in " CLI_ADMIN_TOKEN "\n",
              stderr);
    return code;
}

/* --- commands */

int cli_init(struct cli *cli)
{
    json_auto_t *body = json_pack("{s:s, s:i}", "ttl", "1h", "uses", INVITE_USES), *json = NULL;
    const char *email = cli->options[OPTION_ACME];
    int code = cli->options[OPTION_ADDR]
                   ? cli_fail(CLI_USAGE, "--address sets the address for other peers",
                              "`gossamer init` sets up this machine, and takes no --addr")
                   : setup_run(cli, NULL);

    if (code == CLI_DONE)
        code = cli_answer(
            cli,
            &(struct cli_request){.method = "POST", .path = "/v1/cluster/invite", .json = body},
            &json);
    if (!json)
        return code;
    fputs("within an hour, run this command on the other machines:\n", stderr);
    printf("gossamer join %s%s%s\n", CLI_TEXT(json, "token"), email ? " --acme " : "",
           email ? email : "");
    return code;
}

/* Returns whether `join` must set up this machine, because no peer could take the request. */
static bool setup_is_needed(const struct cli *cli)
{
    struct cli local = *cli;
    cli_reply_auto reply = {0};

    if (cli->has_address || !setup_is_possible())
        return false;
    local.addresses = CLI_ADDRESS_DEFAULT;
    return setup_has(SETTINGS)
               ? !setup_has(CLI_CA) || !setup_has(KEYRING)
               : !setup_has(IDENTITY) &&
                     cli_ask(
                         &local,
                         &(struct cli_request){.method = "GET", .path = "/livez", .is_quiet = true},
                         &reply) != CLI_DONE;
}

static int setup_join(struct cli *cli)
{
    bool is_invite = setup_is_invite(cli->arguments[0]) && cli->argument_count == 1;
    json_auto_t *seeds = json_array(), *body = NULL;
    int code;

    if (cli->argument_count == 1 && setup_is_needed(cli))
        return setup_run(cli, cli->arguments[0]);
    if (cli->options[OPTION_ADDRESS] || cli->options[OPTION_ACME])
        return cli_fail(CLI_USAGE, NULL,
                        "--address and --acme are for setting up a new machine with an invite");
    for (unsigned i = 0; i < cli->argument_count; i++)
        json_array_append_new(seeds, json_string(cli->arguments[i]));
    body = is_invite ? json_pack("{s:s}", "token", cli->arguments[0])
                     : json_pack("{s:O}", "seeds", seeds);
    if (!body)
        return cli_fail(CLI_USAGE, NULL, "the token is damaged");
    code = cli_change(
        cli, &(struct cli_request){.method = "POST", .path = "/v1/cluster/join", .json = body},
        cli->is_json ? "done"
                     : "not joined yet: the peer is contacting the cluster in the background; "
                       "`gossamer members` shows whether it succeeds");
    if (code == CLI_CONFLICT && !cli->has_address && setup_is_possible())
        fputs("hint: if this machine has started a cluster by mistake, delete its data with "
              "`systemctl stop gossamerd; rm -r /var/lib/gossamer`, and join again\n",
              stderr);
    return code;
}

/* An invite on standard input appears in no command line, not even in that of sudo or ssh. */
int cli_join(struct cli *cli)
{
    buffer_auto input = {.max = CLI_URL_MAX};

    if (cli->argument_count == 1 && strcmp(cli->arguments[0], "-") == 0) {
        if (!cli_read_file("-", &input) || !buffer_append(&input, "", 1))
            return CLI_USAGE;
        input.data[strcspn((char *)input.data, " \t\r\n")] = 0;
        cli->arguments[0] = (char *)input.data;
    }
    return setup_join(cli);
}
