/* cli_audit.c: `gossamer audit` reads all pages of the audit log. */
#include "cli_room.h"

static const struct cli_column audit_columns[] = {
    {"TIME", "time", false},  {"ACTION", "action", false},     {"TARGET", "target", false},
    {"WHO", "who", false},    {"OUTCOME", "outcome", false},   {"FROM", "from", false},
    {"COUNT", "count", true}, {"LISTENER", "listener", false}, {"PEER", "peer", false},
    {"LAST", "last", false}};

/* Appends the page after the one in `page`, or the first if that is NULL, and replaces `page`. */
static int audit_read(const struct cli *cli, json_t **page, json_t *entries)
{
    char path[CLI_URL_MAX] = "/v1/audit?limit=1000", patience[CLI_PATIENCE_MAX];
    int code;

    cli_url_param(path, "since", cli->options[OPTION_SINCE]);
    cli_url_param(path, "consistency", cli->options[OPTION_CONSISTENCY]);
    cli_url_param(path, "next", cli_string(*page, "next"));
    cli_url_append(path, cli_patience(cli, '&', patience));
    json_decref(*page);
    *page = NULL;
    code = cli_get_json(cli, path, page, NULL);
    (void)json_array_extend(entries, json_object_get(*page, "entries"));
    return code;
}

static int audit_show(json_t *entries)
{
    json_t *entry;
    size_t at;

    json_array_foreach (entries, at, entry) {
        bool has_name = json_string_length(json_object_get(entry, "name")) > 0;

        (void)json_object_set_new(entry, "who",
                                  json_sprintf("%s%s%s", CLI_TEXT(entry, "auth"),
                                               has_name ? ":" : "",
                                               has_name ? CLI_TEXT(entry, "name") : ""));
    }
    return cli_list(entries, COLUMNS(audit_columns), "there are no audit entries");
}

int cli_audit(struct cli *cli)
{
    const char *since = cli->options[OPTION_SINCE];
    json_auto_t *page = NULL, *entries = NULL;
    int code;

    if (since && strpbrk(since, " :")) { /* not a duration, which the peer reads */
        if ((code = cli_time(since, cli->at)) != CLI_DONE)
            return code;
        cli->options[OPTION_SINCE] = cli->at;
    }
    entries = json_array();
    do
        code = audit_read(cli, &page, entries);
    while (code == CLI_DONE && json_is_string(json_object_get(page, "next")));
    if (code == CLI_DONE)
        code = cli->is_json ? cli_put_json(json_pack("{s:O}", "entries", entries))
                            : audit_show(entries);
    return code;
}
