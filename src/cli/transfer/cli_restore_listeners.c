/* cli_restore_listeners.c: makes restored keys visible to the clients of Consul, Redis and etcd.
 * Each of these listeners uses one namespace, which may differ between the archive's cluster and
 * this one. For Consul, that happens without any setting, so the restore copies its keys. For the
 * others, it names the setting to change. */
#include "cli_backup.h"

#include "rows.h"

static bool listeners_was_strong(const struct cli_archived *archived, const char *ns)
{
    const json_t *space;
    size_t at;

    json_array_foreach (archived->settings, at, space) {
        const char *name = cli_string(space, "namespace");
        const char *conflict = cli_string(json_object_get(space, "settings"), "conflict");

        if (name && conflict && strcmp(name, ns) == 0)
            return strcmp(conflict, "strong") == 0;
    }
    return false;
}

static bool listeners_restores(const struct cli_archived *archived, const char *ns)
{
    return ns && json_object_get(archived->namespaces, ns) &&
           (!archived->only || strcmp(archived->only, ns) == 0);
}

/* Warns if a listener would not show the keys that the archive has in `from`. Unless the header
 * names that namespace for the listener, it is a guess. */
static void listeners_warn(const struct cli_archived *archived, const char *protocol,
                           const char *setting, const char *from, const char *to)
{
    if (!to || !listeners_restores(archived, from) || strcmp(from, to) == 0)
        return;
    fprintf(stderr,
            "warning: %s clients of this peer use the namespace %s, so they do not see the keys "
            "that are restored into %s; if those are theirs, set `%s: %s` and restart the peers\n",
            protocol, to, from, setting, from);
}

static void listeners_check(const struct cli_archived *archived, const json_t *current)
{
    const json_t *saved = json_object_get(archived->header, "listeners");
    const char *redis = cli_string(current, "redis"), *etcd = cli_string(current, "etcd");
    const char *old_redis = cli_string(saved, "redis"), *old_etcd = cli_string(saved, "etcd");

    if (!saved && redis && !json_object_get(archived->namespaces, redis) &&
        !cli_string(archived->header, "namespace"))
        old_redis = listeners_was_strong(archived, "redis") ? "redis" : "default";
    if (!saved && etcd && !json_object_get(archived->namespaces, etcd))
        old_etcd = "etcd";
    listeners_warn(archived, "Redis", "resp.namespace", old_redis, redis);
    listeners_warn(archived, "etcd", "etcd.namespace", old_etcd, etcd);
}

/* Returns the namespace of Consul's keys in the archive, or NULL if it has none. `to` is that of
 * the cluster. Older archives do not name it, and those of 0.1.0 have no founding id. */
static const char *listeners_consul_source(const struct cli_archived *archived, const char *to)
{
    const json_t *header = archived->header, *saved = json_object_get(header, "listeners");

    if (saved)
        return cli_string(saved, "consul");
    if (json_object_get(archived->namespaces, to))
        return to;
    if (listeners_was_strong(archived, CONSUL_KV_NS))
        return CONSUL_KV_NS;
    return json_object_get(header, "founding_id") && cli_string(header, "namespace") ? NULL
                                                                                     : "default";
}

/* Decides whether Consul's keys are copied. */
static int listeners_plan(struct cli_listeners *listeners, const struct cli_archived *archived,
                          const json_t *current)
{
    const char *to = cli_string(current, "consul");
    const char *from = to ? listeners_consul_source(archived, to) : NULL;
    bool is_same = from && strcmp(from, to) == 0, is_strong;
    char path[CLI_URL_MAX];
    json_auto_t *settings = NULL;
    int code;

    if (to && !from && listeners_restores(archived, "default") &&
        !cli_string(archived->header, "namespace") && strcmp(to, "default") != 0)
        fprintf(
            stderr,
            "note: the backup was taken through a peer without a Consul listener; if Consul's "
            "keys were in the namespace default, run `gossamer namespaces convert default %s`\n",
            to);
    if (!listeners_restores(archived, from) ||
        (is_same && (listeners_was_strong(archived, from) || strcmp(to, "default") == 0)))
        return CLI_DONE;
    code = cli_space_path(to, path);
    if (code == CLI_DONE)
        code = cli_get_patiently(listeners->cli, path, &settings);
    is_strong = cli_has_text(settings, "conflict", "strong");
    if (code == CLI_DONE && is_strong && (is_same || !json_object_get(archived->namespaces, to))) {
        snprintf(listeners->from, sizeof(listeners->from), "%s", from);
        snprintf(listeners->to, sizeof(listeners->to), "%s", to);
        listeners->is_in_place = is_same;
    } else if (code == CLI_DONE && current) {
        listeners_warn(archived, "Consul", "consul.namespace", from, to);
    }
    return code;
}

int cli_listeners_open(struct cli_listeners *listeners, const struct cli_archived *archived)
{
    cli_reply_auto reply = {0};
    int code = cli_ask_patiently(
        listeners->cli, &(struct cli_request){.method = "GET", .path = "/v1/self"}, &reply);
    json_auto_t *self = NULL;

    if (code == CLI_DONE)
        code = cli_reply_json(&reply, &self);
    if (code == CLI_DONE) {
        listeners_check(archived, json_object_get(self, "listeners"));
        code = listeners_plan(listeners, archived, json_object_get(self, "listeners"));
    }
    return code;
}

bool cli_listeners_take(const struct cli_listeners *listeners, const struct row *row)
{
    static struct crdt_object object;

    return listeners->from[0] && slice_equal(row->ns, slice_text(listeners->from)) &&
           crdt_object_decode(row->object, &object) == STATUS_OK &&
           (!listeners->is_in_place || (crdt_object_types(&object) & ~(1u << CRDT_VALUE)) == 0);
}

int cli_listeners_copy(struct cli_listeners *listeners, struct slice rows, uint64_t replace)
{
    struct cli_converted job = {.to = listeners->to, .takes_all = true, .replace = replace};
    int code = cli_convert_page(listeners->cli, &job, rows);

    listeners->copied += job.copied;
    listeners->kept += job.kept;
    listeners->conflicts += job.conflicts;
    return code;
}

void cli_listeners_report(const struct cli_listeners *listeners)
{
    if (listeners->copied > 0 && !listeners->is_in_place)
        fprintf(stderr,
                "note: also restored %lu keys of the namespace %s into %s, where Consul clients "
                "read them\n",
                listeners->copied, listeners->from, listeners->to);
    if (listeners->kept > 0)
        fprintf(stderr,
                "note: left %lu of Consul's keys in %s alone, because the cluster has another "
                "version; --replace overwrites them, except locks\n",
                listeners->kept, listeners->to);
    if (listeners->conflicts > 0)
        fprintf(stderr,
                "warning: %lu of Consul's keys had concurrent values; %s has only the newest of "
                "each, which Consul clients read before too\n",
                listeners->conflicts, listeners->to);
}
