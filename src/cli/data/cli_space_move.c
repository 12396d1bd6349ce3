/* cli_space_move.c: `gossamer namespaces move` starts a change of placement, and waits for its end.
 * The peers move the keys by themselves, so the command can be interrupted and repeated. */

#include "cli_room.h"
#include "transfer/cli_backup.h"

#define POLL_MS 200

/* Reads the settings of a namespace, which must be strong. */
static int move_read(const struct cli *cli, const char *path, json_t **shown)
{
    int code;

    json_decref(*shown);
    code = cli_get_patiently(cli, path, shown);
    if (code == CLI_DONE && !json_object_get(*shown, "conflict"))
        return cli_fail(CLI_CONFLICT, "`gossamer namespaces list` shows the strong namespaces",
                        "there is no strong namespace named %s", cli->arguments[0]);
    if (code == CLI_DONE && !cli_has_text(*shown, "conflict", "strong"))
        return cli_fail(
            CLI_CONFLICT,
            "copy its keys to a new namespace with `gossamer namespaces convert`; an "
            "empty namespace only needs `gossamer namespaces set NS placement=together`",
            "%s is not a strong namespace", cli->arguments[0]);
    return code;
}

static int move_wait(const struct cli *cli, const char *path, json_t **shown)
{
    int code = move_read(cli, path, shown);

    if (code == CLI_DONE && json_object_get(*shown, "moving"))
        fputs("note: waiting for all peers to move their keys; they continue if you interrupt this "
              "command\n",
              stderr);
    while (code == CLI_DONE && json_object_get(*shown, "moving")) {
        cli_sleep_ms(POLL_MS);
        code = move_read(cli, path, shown);
    }
    return code;
}

static int move_start(const struct cli *cli, const char *path)
{
    char url[CLI_URL_MAX + 16];
    cli_reply_auto reply = {0};
    json_auto_t *patch = json_pack("{s:s}", "placement", cli->arguments[1]);
    int code = cli_consent_possible(cli);

    if (code == CLI_DONE)
        code =
            cli_consent(cli, "Clients cannot use %s until its keys have moved.", cli->arguments[0]);
    (void)snprintf(url, sizeof(url), "%s?move=true", path);
    if (code == CLI_DONE)
        code = cli_ask_with_json(cli, "PATCH", url, patch, &reply);
    if (code == CLI_DONE && reply.status >= 400)
        code = cli_problem(cli, &reply);
    if (reply.status == 409 && memmem(reply.body.data, reply.body.size, "force=true", 10))
        fputs("note: all `together` namespaces have the same number of replicas; first make the "
              "numbers equal with `gossamer namespaces set NS replicas=N`\n",
              stderr);
    return code;
}

int cli_space_move(struct cli *cli)
{
    const char *placement = cli->arguments[1];
    char path[CLI_URL_MAX];
    json_t *shown = NULL;
    int code = cli_space_path(cli->arguments[0], path);

    if (code == CLI_DONE && strcmp(placement, "together") != 0 && strcmp(placement, "spread") != 0)
        code = cli_fail(CLI_USAGE, cli->command->example,
                        "expected `together` or `spread`, got \"%s\"", placement);
    if (code == CLI_DONE)
        code = move_wait(cli, path, &shown);
    if (code == CLI_DONE && !cli_has_text(shown, "placement", placement))
        code = move_start(cli, path);
    if (code == CLI_DONE)
        code = move_wait(cli, path, &shown);
    if (code == CLI_DONE && !cli_has_text(shown, "placement", placement))
        code = cli_fail(CLI_CONFLICT, "run the command again", "the placement of %s is still %s",
                        cli->arguments[0], CLI_TEXT(shown, "placement"));
    if (code == CLI_DONE && cli->is_json)
        return cli_put_json(shown);
    if (code == CLI_DONE)
        fprintf(stderr, "%s has placement=%s\n", cli->arguments[0], placement);
    json_decref(shown);
    return code;
}
