/* cli_apply_namespace.c: the settings of a namespace. As with `gossamer namespaces set`, those that
 * the file does not name keep their values. */
#include "cli_apply.h"

#include "files/cli_file.h"

/* Removes the settings whose value means that they are not set. */
static void namespace_trim(json_t *settings)
{
    const char *name;
    json_t *value;
    void *next;

    if (cli_has_text(settings, "history", "off"))
        (void)json_object_del(settings, "history");
    if (cli_has_text(settings, "eviction", "noeviction"))
        (void)json_object_del(settings, "eviction");
    if (cli_has_text(settings, "placement", "spread"))
        (void)json_object_del(settings, "placement");
    json_object_foreach_safe (settings, next, name, value) {
        if (json_is_null(value) || (json_is_integer(value) && json_integer_value(value) == 0))
            (void)json_object_del(settings, name);
    }
}

/* Returns the settings that the namespace in a response has itself, as a new object. */
static json_t *namespace_own(const struct cli_reply *reply)
{
    json_auto_t *shown = reply->status < 300 ? cli_reply_parse(reply) : NULL;
    json_t *own = cli_space_own(shown);

    (void)json_object_set(own, "history", json_object_get(shown, "history"));
    (void)json_object_set(own, "history_bytes", json_object_get(shown, "history_bytes"));
    (void)json_object_set(own, "placement", json_object_get(shown, "placement"));
    namespace_trim(own);
    return own;
}

static int namespace_read(const struct apply *apply, struct apply_entry *entry, const char *path)
{
    cli_reply_auto reply = {0};
    int code = cli_ask(apply->cli, &(struct cli_request){.method = "GET", .path = path}, &reply);

    /* The dry run reports an invalid name, with its line. */
    if (code == CLI_DONE && reply.status >= 300 && reply.status != 400 && reply.status != 404)
        code = cli_problem(apply->cli, &reply);
    entry->before = namespace_own(&reply);
    return code;
}

/* Keeps the cluster's spelling of a duration that is the same, such as 1d for 24h. */
static void namespace_match_duration(struct apply_entry *entry, const char *name)
{
    long before, after;

    if (cli_long_duration_ms(cli_file_text(entry->before, name), &before) &&
        cli_long_duration_ms(cli_file_text(entry->after, name), &after) && before == after)
        (void)json_object_set(entry->after, name, json_object_get(entry->before, name));
}

/* Returns whether an earlier entry moves away from the number of replicas that this one has. */
static bool namespace_follows_move(const struct apply *apply, const struct apply_entry *entry)
{
    const json_t *own = json_object_get(entry->before, "replicas");

    for (const struct apply_entry *at = apply->entries; at < entry; at++)
        if (at->kind == APPLY_NAMESPACE &&
            json_equal(json_object_get(at->before, "replicas"), own) &&
            !json_equal(json_object_get(at->after, "replicas"), own))
            return true;
    return false;
}

/* Runs the peer's checks. These do not know of earlier entries, after which the namespace may no
 * longer share its partitions. In that case, `force` skips the check for shared partitions. */
static int namespace_validate(const struct apply *apply, struct apply_entry *entry,
                              const char *path)
{
    char url[CLI_URL_MAX + 16];
    json_auto_t *shown = NULL;

    (void)snprintf(url, sizeof(url), "%s%s", path,
                   namespace_follows_move(apply, entry) ? "?force=true" : "");
    return cli_apply_validate(apply, entry, url, &shown);
}

/* Finds the changes that are valid by themselves, but impossible for this namespace. */
static int namespace_check(const struct apply *apply, const struct apply_entry *entry)
{
    bool was_strong = cli_has_text(entry->before, "conflict", "strong");

    if (json_object_get(entry->before, "replicas") && !json_object_get(entry->after, "replicas"))
        return cli_apply_fail(apply, cli_apply_line(entry, "replicas"),
                              "`replicas` cannot return to the default; specify a number");
    if (was_strong && !json_object_get(entry->after, "conflict"))
        return cli_apply_fail(apply, cli_apply_line(entry, "conflict"),
                              "a strong namespace cannot return to the default; specify a value");
    if (json_object_get(entry->after, "history_bytes") && !json_object_get(entry->after, "history"))
        return cli_apply_fail(apply, cli_apply_line(entry, "history_bytes"),
                              "`history_bytes` needs `history`, which is off");
    if (json_object_get(entry->after, "history") && json_object_get(entry->after, "eviction"))
        return cli_apply_fail(apply, entry->line, "`eviction` cannot be combined with `history`");
    return CLI_DONE;
}

int cli_apply_namespace_plan(const struct apply *apply, struct apply_entry *entry)
{
    char path[CLI_URL_MAX];
    json_t *value;
    int code = cli_space_path(entry->name, path);
    const char *name;

    json_object_foreach (entry->fields, name, value) {
        if (strcmp(cli_file_text(entry->fields, name), "default") == 0)
            (void)json_object_set_new(entry->fields, name,
                                      strcmp(name, "history") == 0 ? json_string("off")
                                                                   : json_null());
    }
    code = code == CLI_DONE ? namespace_read(apply, entry, path) : code;
    code = code == CLI_DONE ? namespace_validate(apply, entry, path) : code;
    if (code != CLI_DONE)
        return code;
    entry->after = json_copy(entry->before);
    (void)json_object_update(entry->after, entry->fields);
    namespace_trim(entry->after);
    if (!json_object_get(entry->after, "history") &&
        !json_object_get(entry->fields, "history_bytes"))
        (void)json_object_del(entry->after, "history_bytes");
    namespace_match_duration(entry, "ttl");
    namespace_match_duration(entry, "history");
    return namespace_check(apply, entry);
}

int cli_apply_namespace_run(const struct apply *apply, const struct apply_entry *entry)
{
    char path[CLI_URL_MAX];
    cli_reply_auto reply = {0};
    int code = cli_space_path(entry->name, path);

    code =
        code == CLI_DONE ? cli_space_patch(apply->cli, path, entry->fields, false, &reply) : code;
    if (code == CLI_DONE && reply.status >= 300)
        code = cli_problem(apply->cli, &reply);
    if (reply.status == 409 && memmem(reply.body.data, reply.body.size, "force=true", 10))
        fprintf(stderr, "note: make this change with `gossamer namespaces set %s replicas=%lld`\n",
                entry->name, cli_integer(entry->after, "replicas"));
    return code;
}
