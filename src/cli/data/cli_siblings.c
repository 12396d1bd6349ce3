/* cli_siblings.c: writes that did not see each other left several values of a
 * key. `resolve` shows them side by side and writes one in place of all that were shown: a write
 * that comes meanwhile is no part of their context and stays. */
#include "cli_siblings.h"

#include <unistd.h>

/* Reads the values of the key. CLI_DONE with none when there is one value, or none at all. */
static int siblings_read(struct cli *cli, const char *path, struct cli_siblings *siblings)
{
    cli_reply_auto reply = {0};
    json_t *value;
    size_t at;
    int code;

    code = cli_ask_checked(cli, &(struct cli_request){.method = "GET", .path = path}, &reply);
    if (code == CLI_DONE && reply.status == 300)
        siblings->json = cli_reply_parse(&reply);
    json_array_foreach (json_object_get(siblings->json, "values"), at, value) {
        struct cli_sibling *one = &siblings->items[at];
        const char *data = cli_string(value, "data");
        const char *base64 = cli_string(value, "data_b64");

        if (at == CLI_SIBLINGS_MAX)
            break;
        one->is_deleted = cli_is_true(value, "tombstone");
        one->type = cli_string(value, "type");
        one->etag = cli_string(value, "etag");
        one->expires = cli_string(value, "expires");
        cli_past(value, "modified");
        one->modified = cli_string(value, "modified");
        one->text = slice_of(data, json_string_length(json_object_get(value, "data")));
        one->is_text = data && strlen(data) == one->text.size;
        buffer_init(&one->bytes, CLI_BODY_MAX);
        if (base64 && !cli_base64_read(slice_text(base64), &one->bytes))
            code = cli_fail(CLI_FAILURE, NULL, "a value is damaged");
        if (base64) {
            one->text = buffer_slice(&one->bytes);
            one->is_text = one->type && strncmp(one->type, "text/", 5) == 0 &&
                           !memchr(one->text.data, 0, one->text.size);
        }
        siblings->count++;
    }
    return code;
}

static void siblings_close(struct cli_siblings *siblings)
{
    for (unsigned i = 0; i < siblings->count; i++)
        buffer_close(&siblings->items[i].bytes);
    json_decref(siblings->json);
}

/* Whose type, fields and time to live a merged value gets: no part of it shall end sooner than it
 * would have. Of equals the newest. */
static const struct cli_sibling *siblings_longest(const struct cli_siblings *siblings)
{
    const struct cli_sibling *longest = siblings->items;

    for (const struct cli_sibling *one = longest; one < siblings->items + siblings->count; one++)
        if (longest->is_deleted || (!one->is_deleted && longest->expires &&
                                    (!one->expires || strcmp(one->expires, longest->expires) > 0)))
            longest = one;
    return longest;
}

/* Writes a value that is `like` one of them in place of all that were shown; NULL deletes the key.
 */
static int siblings_write(struct cli *cli, const char *path, const struct cli_siblings *siblings,
                          const struct slice *text, const struct cli_sibling *like)
{
    struct cli_request request = {.method = text ? "PUT" : "DELETE",
                                  .path = path,
                                  .context = cli_string(siblings->json, "context")};
    char done[64];

    if (text) {
        request.body = text->size ? *text : slice_text("");
        request.type = like->type ? like->type : "application/octet-stream";
    }
    snprintf(done, sizeof(done), "%s, replacing %u values", text ? "stored" : "deleted",
             siblings->count);
    return text ? cli_rewrite(cli, &request, like->etag, done) : cli_change(cli, &request, done);
}

static int siblings_keep(struct cli *cli, const char *path, const struct cli_siblings *siblings,
                         const char *number)
{
    unsigned long which;

    if (!cli_number(number, siblings->count, &which) || which == 0)
        return cli_fail(CLI_USAGE, "`gossamer resolve NS/KEY` lists the values",
                        "there is no value \"%s\"", number);
    return siblings_write(cli, path, siblings,
                          siblings->items[which - 1].is_deleted ? NULL
                                                                : &siblings->items[which - 1].text,
                          &siblings->items[which - 1]);
}

/* Lets somebody put the values together in an editor. What was typed is kept until it is stored. */
static int siblings_merge(struct cli *cli, const char *path, const struct cli_siblings *siblings)
{
    const struct cli_sibling *like = siblings_longest(siblings);
    char file[CLI_EDIT_PATH] = "";
    buffer_auto text = {.max = CLI_BODY_MAX}, shown = {.max = CLI_BODY_MAX};
    struct slice merged;
    int code = CLI_DONE;

    if (!cli_siblings_mark(siblings, &text) || !buffer_append(&shown, text.data, text.size))
        code = cli_fail(CLI_USAGE, "choose one with --keep N", "only text values can be merged");
    if (code == CLI_DONE)
        code = cli_editor(&text, file);
    merged = buffer_slice(&text);
    if (code == CLI_DONE && memmem(merged.data, merged.size, CLI_MARK, strlen(CLI_MARK)))
        code = cli_fail(CLI_FAILURE, NULL,
                        "nothing was changed: the text still contains the conflict marker %s",
                        CLI_MARK);
    if (code == CLI_DONE)
        code = cli_editor_check(cli, like->type, like->text, merged);
    if (code == CLI_DONE)
        code = siblings_write(cli, path, siblings, &merged, like);
    cli_editor_end(file, code == CLI_DONE || slice_equal(merged, buffer_slice(&shown)));
    return code;
}

/* What a script has merged: a text, - or @FILE as kv put takes them. */
static int siblings_replace(struct cli *cli, const char *path, const struct cli_siblings *siblings,
                            const char *value)
{
    struct cli_request request;
    buffer_auto file = {.max = CLI_BODY_MAX};
    int code = CLI_FAILURE;

    if (cli_value(value, &file, &request))
        code = siblings_write(cli, path, siblings, &request.body, siblings_longest(siblings));
    return code;
}

/* Asks what shall become of the values that were shown. */
static int siblings_ask(struct cli *cli, const char *path, const struct cli_siblings *siblings)
{
    char answer[16] = "";

    fprintf(stderr,
            "\n"
            "Which value do you want to keep? [1-%u, m to merge in an editor, anything else to "
            "cancel] ",
            siblings->count);
    fflush(stderr);
    clearerr(stdin);
    if (!fgets(answer, sizeof(answer), stdin))
        answer[0] = 0;
    answer[strcspn(answer, "\n")] = 0;
    if (strcmp(answer, "m") == 0)
        return siblings_merge(cli, path, siblings);
    if (answer[0] >= '1' && answer[0] <= '9')
        return siblings_keep(cli, path, siblings, answer);
    return cli_fail(CLI_CONFLICT, NULL, "cancelled; nothing was changed");
}

static int siblings_resolve(struct cli *cli, const char *path, const struct cli_siblings *siblings)
{
    const char *value = cli->argument_count > 1 ? cli->arguments[1] : NULL;

    if (cli->options[OPTION_KEEP])
        return siblings_keep(cli, path, siblings, cli->options[OPTION_KEEP]);
    if (value)
        return siblings_replace(cli, path, siblings, value);
    if (cli->is_json)
        return cli_put_json(json_incref(siblings->json));
    cli_siblings_show(siblings);
    if (isatty(STDIN_FILENO) && isatty(STDERR_FILENO))
        return siblings_ask(cli, path, siblings);
    return cli_fail(
        CLI_CONFLICT,
        "keep one with --keep N, or replace all of them by giving a value after the key",
        "%s has %u conflicting values", cli->arguments[0], siblings->count);
}

int cli_resolve(struct cli *cli)
{
    struct cli_siblings siblings = {0};
    char path[CLI_URL_MAX], all[CLI_URL_MAX + 20];
    int code = cli_key_path(cli, path);

    if (code != CLI_DONE)
        return code;
    snprintf(all, sizeof(all), "%s?siblings=all", path);
    code = siblings_read(cli, all, &siblings);
    if (code == CLI_DONE && siblings.count == 0 && cli->argument_count > 1)
        code = cli_fail(CLI_CONFLICT, "use `gossamer set` to overwrite the current value",
                        "%s no longer has conflicting values, so yours was not stored",
                        cli->arguments[0]);
    else if (code == CLI_DONE && siblings.count == 0)
        fprintf(stderr,
                "%s has one value, so there is nothing to resolve. If the same value was written "
                "concurrently, \"gossamer conflicts\" lists the key until its next write.\n",
                cli->arguments[0]);
    else if (code == CLI_DONE)
        code = siblings_resolve(cli, path, &siblings);
    siblings_close(&siblings);
    return code;
}
