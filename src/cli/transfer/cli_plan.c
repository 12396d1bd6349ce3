/* cli_plan.c: `gossamer backups`, which sets and shows the cluster's plan for daily backups. The
 * agents carry it out (cli_plan_agent.c). */
#include "cli_backup.h"

#include <libgen.h>
#include <linux/magic.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "cli_s3.h"

#define AGENT_WAIT_S 90 /* for an agent to begin, or to report again */

static int plan_put(const struct cli *cli, const char *path, const json_t *body, json_t **state)
{
    return cli_ask_json(cli, &(struct cli_request){.method = "PUT", .path = path, .json = body},
                        state, NULL);
}

/* Waits for the outcome of an attempt that has begun after the plan or request in `state`. */
static int plan_wait(const struct cli *cli, json_t *state)
{
    double heard_s = cli_now_s();
    char last[32] = "";

    if (cli->options[OPTION_NO_WAIT])
        return cli->is_json ? cli_put_json(json_incref(state)) : CLI_DONE;
    fputs("waiting for the backup\n", stderr);
    while (cli_now_s() < heard_s + AGENT_WAIT_S) {
        json_auto_t *now = NULL;
        int code = cli_get_patiently(cli, "/v1/backups", &now);
        const json_t *attempt = json_object_get(now, "attempt");

        if (code != CLI_DONE)
            return code;
        if (strcmp(CLI_TEXT(attempt, "id"), last) != 0)
            heard_s = cli_now_s();
        snprintf(last, sizeof(last), "%s", CLI_TEXT(attempt, "id"));
        if (!cli_plan_is_served(state, attempt) || cli_has_text(attempt, "state", "running")) {
            cli_sleep_ms(200);
            continue;
        }
        if (!cli_has_text(attempt, "state", "ok"))
            return cli_fail(CLI_FAILURE,
                            "the agents use paths on their own machines, as the user gossamer",
                            "the backup failed on %s: %s", CLI_TEXT(attempt, "peer"),
                            CLI_TEXT(attempt, "error"));
        fprintf(stderr, "%s has written and verified %s\n", CLI_TEXT(attempt, "peer"),
                CLI_TEXT(attempt, "file"));
        return cli->is_json ? cli_put_json(json_incref(now)) : CLI_DONE;
    }
    return cli_fail(CLI_PARTIAL,
                    "run `systemctl enable --now gossamer-backup-agent` or `gossamer backups run` "
                    "on the machines",
                    "no agent is taking the backup");
}

static json_t *plan_environment(void)
{
    json_t *variables = json_object();
    char names[] = BACKUP_VARIABLES, *rest = names;

    for (const char *name; (name = strsep(&rest, " "));)
        if (getenv(name) && getenv(name)[0])
            (void)json_object_set_new(variables, name, json_string(getenv(name)));
    return variables;
}

/* The access key id of an application is "APP" and the id of its token. */
static bool plan_has_own_key(const struct cli *cli)
{
    json_auto_t *keys = cli_get_quietly(cli, "/v1/s3/keys"),
                *tokens = cli_get_quietly(cli, "/v1/tokens");
    const char *id = getenv("AWS_ACCESS_KEY_ID") ? getenv("AWS_ACCESS_KEY_ID") : "";
    bool is_own = false;
    json_t *item;
    size_t at;

    json_array_foreach (json_object_get(keys, "keys"), at, item)
        is_own |= cli_has_text(item, "access_key_id", id);
    json_array_foreach (json_object_get(tokens, "tokens"), at, item)
        is_own |= strncmp(id, "APP", 3) == 0 && strcasecmp(id + 3, CLI_TEXT(item, "id")) == 0;
    return is_own;
}

/* Without --key-file, the plan keeps its key or gets a new one. The user must store that key
 * outside the cluster, so it is printed, and the plan is set only if that has succeeded. A key in
 * the file of --save is used instead, because earlier backups may need it. */
static int plan_key(const struct cli *cli, const json_t *old, json_t *plan)
{
    const char *saved = cli->options[OPTION_SAVE];
    char hex[2 * ARCHIVE_KEY_SIZE + 1];
    struct cli_backup_key key;
    struct cli reading = *cli;
    struct stat file;
    int code;

    if (saved && stat(saved, &file) == 0 && file.st_size > 0)
        reading.options[OPTION_KEY_FILE] = saved;
    code = cli_backup_key_read(&reading, &key);
    if (code != CLI_DONE || cli->options[OPTION_NO_ENCRYPTION])
        return code;
    if (!key.bytes)
        randombytes_buf(key.buffer, sizeof(key.buffer));
    sodium_bin2hex(hex, sizeof(hex), key.buffer, sizeof(key.buffer));
    if (!key.bytes && cli_string(old, "key"))
        snprintf(hex, sizeof(hex), "%s", cli_string(old, "key"));
    (void)json_object_set_new(plan, "key", json_string(hex));
    if (key.bytes && saved && cli_string(old, "key") && !cli_has_text(old, "key", hex))
        return cli_fail(CLI_CONFLICT,
                        "--save the plan's key under another name, or change it with --key-file",
                        "%s has another key than the plan; nothing was changed", saved);
    if (key.bytes)
        return cli_secret_commit();
    if (cli_string(old, "key") && isatty(STDOUT_FILENO)) {
        fputs("the plan keeps its key; --save FILE writes it\n", stderr);
        return CLI_DONE;
    }
    if (puts(hex) < 0 || cli_secret_commit() != CLI_DONE || ferror(stdout))
        return cli_fail(CLI_FAILURE, NULL, "cannot print the key; nothing was changed");
    fputs("keep this key outside the cluster: no backup can be restored without it\n", stderr);
    return CLI_DONE;
}

/* A plan whose first backup fails does not take the place of an earlier one. */
static int plan_replace(const struct cli *cli, json_t *plan)
{
    json_auto_t *before = NULL, *state = NULL, *after = NULL;
    int code = cli_get_json(cli, "/v1/backups?secrets=true", &before, NULL);
    json_t *old = json_object_get(before, "plan");

    if (!json_object_get(plan, "keep"))
        (void)json_object_set(plan, "keep", json_object_get(old, "keep"));
    if (cli_has_text(old, "destination", cli->arguments[0]) && !getenv("AWS_ACCESS_KEY_ID"))
        (void)json_object_update_missing(json_object_get(plan, "environment"),
                                         json_object_get(old, "environment"));
    if (code == CLI_DONE)
        code = plan_key(cli, old, plan);
    if (code == CLI_DONE)
        code = plan_put(cli, "/v1/backups/plan", plan, &state);
    if (code != CLI_DONE || (code = plan_wait(cli, state)) != CLI_FAILURE || !json_is_object(old))
        return code;
    (void)json_object_del(old, "id");
    (void)json_object_del(old, "time");
    (void)json_object_del(old, "encrypted");
    if (plan_put(cli, "/v1/backups/plan", old, &after) == CLI_DONE)
        fprintf(stderr, "note: the backups still go to %s\n", CLI_TEXT(old, "destination"));
    return code;
}

/* Returns whether a directory, or its nearest existing parent, is on a file system that only this
 * machine can reach. An unknown type counts as shared. */
static bool plan_is_local(const char *directory)
{
    static const uint32_t local[] = {EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC,
                                     F2FS_SUPER_MAGIC, TMPFS_MAGIC,     OVERLAYFS_SUPER_MAGIC,
                                     0x2fc12fc1 /* ZFS */};
    char path[PATH_MAX], *at = path;
    struct statfs about;

    snprintf(path, sizeof(path), "%s", directory);
    for (; statfs(at, &about) != 0; at = dirname(at))
        if (strlen(at) <= 2)
            return false;
    for (size_t i = 0; i < sizeof(local) / sizeof(local[0]); i++)
        if ((uint32_t)about.f_type == local[i])
            return true;
    return false;
}

int cli_plan_set(struct cli *cli)
{
    const char *keep = cli->options[OPTION_KEEP];
    json_auto_t *plan = json_pack("{s:s}", "destination", cli->arguments[0]);
    bool has_key_option = cli->options[OPTION_KEY_FILE] || cli->options[OPTION_NO_ENCRYPTION];
    unsigned long count;

    if (!plan || (cli->arguments[0][0] != '/' && !cli_s3_is_url(cli->arguments[0])))
        return cli_fail(CLI_USAGE, cli->command->example,
                        "the destination must be an absolute path, or s3://BUCKET/PREFIX");
    if (keep && !cli_number(keep, 1000000, &count))
        return cli_fail(CLI_USAGE, NULL, "--keep takes a number of backups from 1 to 1000000");
    if (cli->options[OPTION_KEY_FILE] && cli->options[OPTION_NO_ENCRYPTION])
        return cli_fail(CLI_USAGE, NULL, "give either --key-file or --no-encryption");
    if (cli->is_json && !has_key_option && !cli->options[OPTION_SAVE])
        return cli_fail(CLI_USAGE, NULL, "-o json needs --save, --key-file or --no-encryption");
    if (keep)
        (void)json_object_set_new(plan, "keep", json_integer((json_int_t)count));
    if (cli_s3_is_url(cli->arguments[0]))
        (void)json_object_set_new(plan, "environment", plan_environment());
    if (cli_s3_is_url(cli->arguments[0]) && !cli->options[OPTION_FORCE] && plan_has_own_key(cli))
        return cli_fail(
            CLI_USAGE, "if the endpoint is another cluster with the same key, add --force",
            "AWS_ACCESS_KEY_ID is a key of this cluster, which cannot hold its own backups");
    if (cli->arguments[0][0] == '/' && plan_is_local(cli->arguments[0]))
        fputs("warning: this directory is on a local disk, so a backup is lost with the machine "
              "that took it, and the newest may be on any machine; use a network file system or "
              "s3://BUCKET/PREFIX\n",
              stderr);
    return plan_replace(cli, plan);
}

int cli_plan_now(struct cli *cli)
{
    json_auto_t *before = NULL, *state = NULL;
    int code = cli_get_json(cli, "/v1/backups", &before, NULL);

    if (code == CLI_DONE && !json_is_object(json_object_get(before, "plan")))
        return cli_fail(CLI_CONFLICT, "name a destination with `gossamer backups set`",
                        "daily backups are off");
    if (code == CLI_DONE)
        code = plan_put(cli, "/v1/backups/request", NULL, &state);
    return code == CLI_DONE ? plan_wait(cli, state) : code;
}

int cli_plan_off(struct cli *cli)
{
    int code = cli_consent_possible(cli);

    if (code == CLI_DONE)
        code = cli_consent(
            cli,
            "The cluster will forget the key. Keep your copy, which the existing backups need.");
    return code != CLI_DONE
               ? code
               : cli_change(cli,
                            &(struct cli_request){.method = "DELETE", .path = "/v1/backups/plan"},
                            "daily backups are off, and the cluster has forgotten their key; the "
                            "existing backups stay");
}

int cli_plan_show(struct cli *cli)
{
    json_auto_t *state = NULL;
    int code = cli_get_answer(cli, "/v1/backups", &state);
    const json_t *plan = json_object_get(state, "plan"),
                 *attempt = json_object_get(state, "attempt");
    const json_t *verified = json_object_get(state, "verified");

    if (!state)
        return code;
    if (json_is_object(plan))
        cli_print("daily     at 03:00 UTC to %s, %s; the newest %s are kept\n",
                  CLI_TEXT(plan, "destination"),
                  cli_is_true(plan, "encrypted") ? "encrypted" : "not encrypted",
                  CLI_TEXT(plan, "keep"));
    else
        cli_print("daily     off; name a destination with `gossamer backups set`\n");
    if (json_is_object(verified))
        cli_print("verified  %s, taken at %s\n", CLI_TEXT(verified, "file"),
                  CLI_TEXT(verified, "time"));
    else
        cli_print("verified  none\n");
    if (json_is_object(attempt))
        cli_print("attempt   %s on %s at %s%s%s\n", CLI_TEXT(attempt, "state"),
                  CLI_TEXT(attempt, "peer"), CLI_TEXT(attempt, "time"),
                  cli_string(attempt, "error") ? ": " : "",
                  cli_string(attempt, "error") ? cli_string(attempt, "error") : "");
    return code;
}

/* --- verified backups */

void cli_plan_report_verified(const struct cli *cli, const struct cli_backup_source *source)
{
    const json_t *cluster = json_object_get(source->header, "founding_id");
    json_auto_t *self = NULL, *body = NULL;
    cli_reply_auto reply = {0};
    struct cli quick = *cli;

    if (!json_is_string(cluster) || cli_string(source->header, "namespace"))
        return;
    quick.timeout_ms = cli->timeout_ms < 2000 ? cli->timeout_ms : 2000;
    self = cli_get_quietly(&quick, "/v1/self");
    body = json_pack("{s:O?, s:o?}", "time", json_object_get(source->header, "date"), "file",
                     json_string(source->path));
    if (json_equal(cluster, json_object_get(self, "founding_id")))
        (void)cli_ask(
            cli,
            &(struct cli_request){
                .method = "PUT", .path = "/v1/backups/verified", .json = body, .is_quiet = true},
            &reply);
}
