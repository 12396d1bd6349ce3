/* cli_settings.c: settings of namespaces in an archive. A backup takes them before the rows, and a
 * restore sets them before the rows: a namespace gets its replicas while it is empty, and values
 * without a life of their own get it where they are written, not where they are restored. What a
 * cluster has set for itself stays, as data newer than the archive does; --replace takes the
 * archive's.
 *
 *   SETTINGS block: [{"namespace": NAME, "settings": {what it sets}, "history": {...}}, ...]
 *
 * `history`, `"object_lock": true` and `"placement": "together"` are optional. */
#include "cli_backup.h"

#include <stdlib.h>

#define SPACE_DEFAULT "_default"

json_t *cli_settings_list(const struct cli *cli, int *code)
{
    struct cli_request request = {.method = "GET", .path = "/v1/namespaces?consistency=quorum"};
    cli_reply_auto reply = {0};
    json_auto_t *json = NULL;
    json_t *list;

    *code = cli_ask_patiently(cli, &request, &reply);
    json = cli_reply_parse(&reply);
    list = json_incref(json_object_get(json, "namespaces"));
    if (*code == CLI_DONE && !json_is_array(list))
        *code = cli_not_a_peer("the response is not a list of namespaces");
    return list;
}

static bool settings_are_of(const json_t *space, const char *ns)
{
    const char *name = cli_string(space, "namespace");

    return name && (!ns || strcmp(name, ns) == 0);
}

/* Returns the settings `history` and `history_bytes` of a namespace, or NULL if history is off. */
static json_t *settings_history(const json_t *space)
{
    const char *history = cli_string(space, "history");

    if (!history || strcmp(history, "off") == 0)
        return NULL;
    return json_pack("{s:s, s:I}", "history", history, "history_bytes",
                     cli_integer(space, "history_bytes"));
}

/* Takes a namespace as a peer shows it, or an entry of an archive, in which older programs have
 * left the placement among the settings. */
static bool settings_are_together(const json_t *space)
{
    return cli_has_text(space, "placement", "together") ||
           cli_has_text(json_object_get(space, "settings"), "placement", "together");
}

/* Adds what a namespace sets, if it sets anything. */
static void settings_keep(json_t *kept, const json_t *space)
{
    json_t *own = cli_space_own(space), *history = settings_history(space);

    (void)json_object_del(own, "placement");
    if (json_object_get(space, "bucket") && !cli_is_true(space, "bucket_auto"))
        (void)json_object_set(own, "bucket", json_object_get(space, "bucket"));
    if (json_object_size(own) > 0 || history)
        json_array_append_new(kept, json_pack("{s:O, s:O, s:o*, s:O*, s:O*, s:s*}", "namespace",
                                              json_object_get(space, "namespace"), "settings", own,
                                              "history", history, "history_by_operator",
                                              json_object_get(space, "history_by_operator"),
                                              "object_lock", json_object_get(space, "object_lock"),
                                              "placement",
                                              settings_are_together(space) ? "together" : NULL));
    json_decref(own);
}

bool cli_settings_have_strong(const struct cli *cli, const json_t *list)
{
    const json_t *space;
    size_t at;

    json_array_foreach (list, at, space) {
        if (settings_are_of(space, cli->options[OPTION_NS]) &&
            cli_has_text(space, "conflict", "strong"))
            return true;
    }
    return false;
}

int cli_settings_put(const struct cli *cli, const json_t *list, struct archive *archive)
{
    json_auto_t *kept = json_array();
    json_t *space;
    char *text = NULL;
    size_t at;
    int code = CLI_DONE;

    json_array_foreach (list, at, space) {
        if (settings_are_of(space, cli->options[OPTION_NS]))
            settings_keep(kept, space);
    }
    if (json_array_size(kept) > 0)
        text = json_dumps(kept, JSON_COMPACT);
    if (text && !archive_put(archive, ARCHIVE_SETTINGS, slice_text(text)))
        code = cli_fail(CLI_FAILURE, NULL, "%s", archive->trouble);
    free(text);
    return code;
}

/* --- setting them */

/* Sends the settings `own` and `more`. Returns false if the cluster refuses them. */
static bool settings_try(const struct cli *cli, const char *path, const json_t *own, json_t *more)
{
    json_auto_t *all = json_deep_copy(own);
    const struct cli_request request = {.method = "PUT", .path = path, .json = all};
    cli_reply_auto reply = {0};

    return json_object_update(all, more) == 0 &&
           cli_ask_with_retries(cli, &request, 0, &reply) == CLI_DONE && reply.status < 300;
}

/* A cluster that does not support history still gets the other settings. */
static int settings_send(const struct cli *cli, const char *name, json_t *own, json_t *history,
                         struct cli_reply *reply)
{
    char path[CLI_URL_MAX];
    const struct cli_request request = {
        .method = "PUT", .path = path, .json = own, .expected = 409};
    int code = own ? cli_space_path(name, path) : CLI_FAILURE;

    cli_reply_close(reply);
    *reply = (struct cli_reply){0};
    if (code == CLI_DONE && !(history && settings_try(cli, path, own, history)))
        code = cli_ask_patiently(cli, &request, reply);
    if (history && reply->status / 100 == 2)
        fprintf(stderr,
                "warning: the cluster refused the history setting of %s; to see why, run "
                "`gossamer namespaces set %s history=%s history_bytes=%lld`\n",
                name, name, CLI_TEXT(history, "history"),
                (long long)cli_integer(history, "history_bytes"));
    return code;
}

/* Reads whether a namespace has history, and whether the settings `own` would change the number of
 * replicas of its keys. Returns an exit code. */
static int settings_read(const struct cli *cli, const char *name, const json_t *own,
                         bool *has_history, bool *would_resize)
{
    char path[CLI_URL_MAX];
    json_auto_t *shown = NULL;
    json_t *wanted = json_object_get(own, "replicas"), *replicas;
    int code = cli_space_path(name, path);

    if (code == CLI_DONE)
        code = cli_get_patiently(cli, path, &shown);
    replicas = json_object_get(shown, "replicas");
    *has_history = json_object_get(shown, "history_since") != NULL;
    *would_resize =
        wanted && replicas && !json_equal(replicas, wanted) && !cli_census_is_empty(cli, name);
    return code;
}

/* A restore leaves the cluster's default number of replicas alone, and says how to change it. */
static void settings_note_default(const struct cli *cli, const json_t *space)
{
    json_t *wanted = json_object_get(json_object_get(space, "settings"), "replicas");
    json_auto_t *shown = wanted ? cli_ask_peer(cli, "", "/v1/namespaces/" SPACE_DEFAULT) : NULL;
    json_t *replicas = json_object_get(shown, "replicas");

    if (replicas && !json_equal(replicas, wanted))
        fprintf(stderr,
                "note: the default is %lld replicas here and %lld in the backup; to change it, run "
                "`gossamer namespaces set _default replicas=%lld`\n",
                (long long)json_integer_value(replicas), (long long)json_integer_value(wanted),
                (long long)json_integer_value(wanted));
}

/* A namespace that cannot be `together` still gets the other settings and its keys. */
static void settings_place(const struct cli *cli, const char *name, const json_t *own)
{
    char path[CLI_URL_MAX];
    json_auto_t *placement = json_pack("{s:s}", "placement", "together");

    if (cli_space_path(name, path) == CLI_DONE && !settings_try(cli, path, own, placement))
        fprintf(
            stderr,
            "warning: %s has placement=together in the backup, but not here; after the restore, "
            "run `gossamer namespaces move %s together`\n",
            name, name);
}

/* Applies the settings of one namespace, but never changes the replicas of existing keys, or a
 * history, which a shorter one would erase. */
static int settings_set(const struct cli *cli, const json_t *space)
{
    const char *name = cli_string(space, "namespace");
    json_auto_t *own = json_deep_copy(json_object_get(space, "settings"));
    json_t *history = json_object_get(space, "history");
    bool has_history, would_resize;
    cli_reply_auto reply = {0};
    int code;

    if (!name || !json_is_object(own))
        return cli_fail(CLI_FAILURE, NULL, "the backup contains invalid namespace settings");
    if (strcmp(name, SPACE_DEFAULT) == 0)
        json_object_del(own, "replicas");
    (void)json_object_del(own, "placement");
    if (cli_has_text(own, "conflict", "strong") && !json_object_get(own, "bucket"))
        (void)json_object_set_new(own, "bucket", json_string("auto")); /* its keys decide */
    code = settings_read(cli, name, own, &has_history, &would_resize);
    if (code == CLI_DONE && !would_resize && settings_are_together(space))
        settings_place(cli, name, own);
    if (has_history)
        history = NULL;
    if (code == CLI_DONE && !would_resize)
        code = settings_send(cli, name, own, history, &reply);
    if (code == CLI_DONE &&
        (would_resize || (reply.status == 409 && json_object_get(own, "replicas") &&
                          !cli_census_is_empty(cli, name)))) {
        fprintf(stderr, "note: %s already has keys, so its number of replicas was not changed\n",
                name);
        json_object_del(own, "replicas");
        code = settings_send(cli, name, own, history, &reply);
    }
    /* Setting a history that exists protects it from S3 keys, as it was before. */
    if (code == CLI_DONE && history && cli_is_true(space, "history_by_operator"))
        code = settings_send(cli, name, own, history, &reply);
    if (code == CLI_DONE && reply.status == 409) {
        (void)cli_problem(cli, &reply);
        code = cli_fail(CLI_FAILURE, NULL, "cannot apply settings to namespace %s", name);
    }
    return code;
}

/* Returns whether a namespace may have keys. The settings of _default apply to all keys. */
static bool settings_are_in_use(const struct cli *cli, const char *name)
{
    unsigned percent;
    json_auto_t *names = NULL;
    json_t *value;
    bool has_keys = false;

    if (strcmp(name, SPACE_DEFAULT) != 0)
        return !cli_census_is_empty(cli, name);
    names = cli_census(cli, &percent);
    json_object_foreach (names, name, value)
        has_keys |= name[0] != '_';
    return has_keys || percent < 100;
}

/* Returns which keys a policy may evict: 0 for none, 1 for those with a TTL, 2 for all. */
static int settings_eviction_reach(const json_t *settings)
{
    const char *policy = json_string_value(json_object_get(settings, "eviction"));

    if (!policy || strcmp(policy, "noeviction") == 0)
        return 0;
    return strncmp(policy, "volatile-", 9) == 0 ? 1 : 2;
}

/* Returns whether `settings` could evict keys that `others` keep. */
static bool settings_evict_more(const json_t *settings, const json_t *others)
{
    int reach = settings_eviction_reach(settings);
    json_int_t quota = cli_integer(settings, "quota_bytes");
    json_int_t other_quota = cli_integer(others, "quota_bytes");

    return reach > 0 && (reach > settings_eviction_reach(others) ||
                         (quota > 0 && (other_quota == 0 || quota < other_quota)));
}

/* Returns whether a namespace keeps its current settings, and reports that if the saved ones
 * differ. Having no settings is a choice too, once the namespace has keys. But its keys cannot
 * become strong, which is left to fail. */
static bool settings_stay(const struct cli *cli, const json_t *list, const json_t *wanted,
                          bool is_replacing)
{
    const char *name = cli_string(wanted, "namespace");
    const json_t *saved = json_object_get(wanted, "settings"), *space, *current = NULL;
    json_auto_t *own = NULL, *history = NULL;
    bool are_equal, has_own, has_history, evicts, is_smaller;
    const char *reason = NULL;
    size_t at;

    json_array_foreach (list, at, space)
        current = settings_are_of(space, name) ? space : current;
    own = cli_space_own(current);
    if (!json_object_get(saved, "placement"))
        (void)json_object_del(own, "placement");
    if (json_object_get(saved, "bucket"))
        (void)json_object_set(own, "bucket", json_object_get(current, "bucket"));
    history = settings_history(current);
    has_own = json_object_size(own) > 0;
    has_history = history != NULL;
    are_equal = json_equal(own, saved) && (has_history || !json_object_get(wanted, "history"));
    evicts = settings_evict_more(saved, own);
    is_smaller = settings_evict_more(own, saved);
    if (are_equal || !name)
        return are_equal;
    if (evicts && (has_history || settings_are_in_use(cli, name)))
        reason = ", because those of the backup could evict keys";
    else if (!is_replacing && (has_own || (!cli_has_text(saved, "conflict", "strong") && !evicts &&
                                           settings_are_in_use(cli, name))))
        reason = " (--replace applies those of the backup, except replicas)";
    if (reason)
        fprintf(stderr, "note: kept the current settings of %s%s\n", name, reason);
    if (reason && is_smaller)
        fprintf(stderr, "warning: %s is a cache, and evicts keys if the backup does not fit\n",
                name);
    return reason != NULL;
}

int cli_settings_set(const struct cli *cli, const json_t *wanted, const char *ns, bool is_replacing)
{
    json_t *space;
    size_t at;
    int code;
    json_auto_t *list = cli_settings_list(cli, &code);

    json_array_foreach (wanted, at, space) {
        if (code == CLI_DONE && settings_are_of(space, ns) && settings_are_of(space, SPACE_DEFAULT))
            settings_note_default(cli, space);
        if (code == CLI_DONE && settings_are_of(space, ns) &&
            !settings_stay(cli, list, space, is_replacing))
            code = settings_set(cli, space);
    }
    return code;
}

int cli_settings_index(const struct cli *cli, json_t *spaces)
{
    int code;
    json_auto_t *list = cli_settings_list(cli, &code);
    json_t *space;
    size_t at;

    json_array_foreach (list, at, space)
        (void)json_object_set(spaces, CLI_TEXT(space, "namespace"), space);
    return code;
}

int cli_settings_lock(const struct cli *cli, const json_t *saved, const char *ns)
{
    int code = CLI_DONE;
    json_t *space;
    size_t at;

    json_array_foreach (saved, at, space) {
        cli_reply_auto reply = {0};
        char path[CLI_URL_MAX];

        if (code != CLI_DONE || !settings_are_of(space, ns) || !cli_is_true(space, "object_lock"))
            continue;
        cli_url(path, "/v1/s3/buckets/", slice_text(CLI_TEXT(space, "namespace")));
        cli_url_append(path, "/lock");
        code = cli_ask_patiently(cli, &(struct cli_request){.method = "PUT", .path = path}, &reply);
    }
    return code;
}

int cli_settings_warn_unsaved(const struct cli *cli, const json_t *saved, const char *ns)
{
    int code;
    json_auto_t *list = cli_settings_list(cli, &code);
    json_t *space;
    size_t at;

    json_array_foreach (list, at, space) {
        const char *name = cli_string(space, "namespace");
        bool is_unsaved =
            settings_are_of(space, ns) && json_array_size(json_object_get(space, "set")) > 0;

        for (size_t i = 0; i < json_array_size(saved); i++)
            is_unsaved &= !settings_are_of(json_array_get(saved, i), name);
        if (is_unsaved)
            fprintf(stderr,
                    "warning: the backup has no settings for %s, so its current ones stay; see "
                    "`gossamer namespaces show %s`\n",
                    name, name);
    }
    return code;
}
