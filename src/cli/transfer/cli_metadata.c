/* cli_metadata.c: what a backup needs besides keys to bring a service back: indexes, routes,
 * certificates and credentials. Its METADATA block has each list as the API returns it, and a
 * restore sends each item back. An archive that is not encrypted has no secrets, and names what it
 * lacks in the list `omitted`.
 *
 * A restore applies them after the rows, so that no application starts on a part of its data. It
 * does so only in another cluster: in the same one, what is missing was removed on purpose. */
#include "cli_backup.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "token.h"

#define CERT_AUTHORITY "@ca" /* the name of the cluster's CA in the API */
#define AUTHORITY_WAIT_S 30
#define OMITTED "omitted"
#define OMITTED_SHOWN 20u /* items that a message names */

/* The restore of one list. */
struct metadata {
    const struct cli *cli;
    const json_t *existing; /* the cluster's own items */
    unsigned restored, failed;
};

/* Restores one item, which it may change. */
typedef void metadata_restore(struct metadata *job, json_t *item);
static metadata_restore restore_index, restore_app, restore_route, restore_s3_key, restore_token,
    restore_certificate;

static const struct metadata_list {
    const char *name, *title;  /* in the block, and for people */
    const char *path, *member; /* of the API */
    const char *id; /* the member that identifies an item; NULL: the list gives no access */
    metadata_restore *restore;
    bool has_secrets;
} lists[] = {
    {"indexes", "indexes", "/v1/indexes", "indexes", NULL, restore_index, false},
    {"apps", "applications", "/v1/apps?sizes=false", "apps", "name", restore_app, false},
    {"routes", "routes and sites", "/v1/routes", "routes", "id", restore_route, false},
    {"s3_keys", "S3 keys", "/v1/s3/keys", "keys", "access_key_id", restore_s3_key, true},
    {"tokens", "tokens", "/v1/tokens", "tokens", "id", restore_token, true},
    {"certificates", "certificates", "/v1/certificates", "certificates", "name",
     restore_certificate, true},
};
#define LISTS (sizeof(lists) / sizeof(*lists))

static int metadata_read(const struct cli *cli, const struct metadata_list *list, bool with_secrets,
                         json_t **items)
{
    char path[CLI_URL_MAX];
    cli_reply_auto reply = {0};
    json_auto_t *json = NULL;
    int code;

    cli_url(path, list->path, SLICE_NONE);
    cli_url_param(path, "secrets", with_secrets && list->has_secrets ? "true" : NULL);
    code =
        cli_ask_with_retries(cli, &(struct cli_request){.method = "GET", .path = path}, 0, &reply);
    json = code == CLI_DONE && reply.status == 200 ? cli_reply_parse(&reply) : NULL;
    *items = json_incref(json_object_get(json, list->member));
    if (code == CLI_DONE && reply.status >= 400 && reply.status != 404)
        return cli_problem(cli, &reply);
    return cli_is_true(json, "truncated")
               ? cli_fail(CLI_FAILURE, NULL, "there are more %s than the peer can list",
                          list->title)
               : code;
}

/* The token of a machine is valid only in its own cluster. */
static bool metadata_is_machine(const struct metadata_list *list, const json_t *item)
{
    return list->restore == restore_token &&
           strncmp(CLI_TEXT(item, "name"), CLI_MACHINE_TOKEN, strlen(CLI_MACHINE_TOKEN)) == 0;
}

/* Adds an item to a list of the form {"list": TITLE, "name": NAME}. */
static void metadata_name(json_t *names, const char *title, const json_t *item)
{
    (void)json_array_append_new(
        names, json_pack("{s:s, s:s}", "list", title, "name",
                         CLI_TEXT(item, cli_string(item, "name") ? "name" : "id")));
}

/* Prints such a list with one line for each title. */
static void metadata_report(const json_t *names, const char *heading, const char *hint)
{
    const char *title = "";
    size_t at, count = 0;
    json_t *item;

    if (json_array_size(names) == 0)
        return;
    fputs(heading, stderr);
    json_array_foreach (names, at, item) {
        count = cli_has_text(item, "list", title) ? count + 1 : 0;
        title = cli_string(item, "list") ? cli_string(item, "list") : "";
        if (count == 0) {
            fputs("\n  ", stderr);
            cli_plain(stderr, slice_text(title), false);
        }
        if (count <= OMITTED_SHOWN) {
            fputs(count == 0 ? ": " : ", ", stderr);
            cli_plain(stderr, slice_text(count < OMITTED_SHOWN ? CLI_TEXT(item, "name") : "..."),
                      false);
        }
    }
    fprintf(stderr, "\nhint: %s\n", hint);
}

/* --- backing up */

static int metadata_put_list(struct archive *archive, const char *name, const json_t *items)
{
    for (size_t at = 0; at < json_array_size(items);) {
        json_auto_t *part = json_array(), *block = json_pack("{s:O}", name, part);
        char *text;
        bool is_put;

        while (at < json_array_size(items) && json_array_size(part) < 256) /* of 41 KiB at most */
            (void)json_array_append(part, json_array_get(items, at++));
        if (!(text = json_dumps(block, JSON_COMPACT)))
            return cli_out_of_memory();
        is_put = archive_put(archive, ARCHIVE_METADATA, slice_text(text));
        free(text);
        if (!is_put)
            return cli_fail(CLI_FAILURE, NULL, "%s", archive->trouble);
    }
    return CLI_DONE;
}

/* Removes the secrets of a list, and names their items in `omitted`. */
static void metadata_redact(const struct metadata_list *list, json_t *items, json_t *omitted)
{
    json_t *item;
    size_t at;

    json_array_foreach (items, at, item) {
        if (list->has_secrets && !metadata_is_machine(list, item))
            metadata_name(omitted, list->title, item);
        if (list->restore == restore_route && cli_redact_route(item)) {
            metadata_name(omitted, "passwords and header values of routes", item);
            (void)json_object_set_new(item, "redacted", json_true());
        }
    }
    if (list->has_secrets)
        (void)json_array_clear(items);
}

int cli_metadata_put(const struct cli *cli, struct archive *archive)
{
    json_auto_t *omitted = json_array();
    int code = CLI_DONE;

    for (const struct metadata_list *list = lists; code == CLI_DONE && list < lists + LISTS;
         list++) {
        json_auto_t *items = NULL;

        code = metadata_read(cli, list, archive->is_encrypted, &items);
        if (!archive->is_encrypted)
            metadata_redact(list, items, omitted);
        if (code == CLI_DONE)
            code = metadata_put_list(archive, list->name, items);
    }
    if (code != CLI_DONE)
        return code;
    metadata_report(omitted, "note: the backup is not encrypted, so it leaves out these secrets:",
                    "to include them, pass --key-file; `gossamer backups keygen` makes a key");
    return metadata_put_list(archive, OMITTED, omitted);
}

/* --- restoring */

static const json_t *metadata_find(const json_t *items, const char *member, const json_t *item)
{
    json_t *other;
    size_t at;

    json_array_foreach (items, at, other)
        if (json_equal(json_object_get(other, member), json_object_get(item, member)))
            return other;
    return NULL;
}

static bool metadata_may_write(const struct metadata *job, const char *member, const json_t *item)
{
    return job->cli->options[OPTION_REPLACE] || !metadata_find(job->existing, member, item);
}

/* `request->expected` is the status for an item that exists. A failure does not end the restore. */
static void metadata_send(struct metadata *job, const struct cli_request *request, const char *name)
{
    cli_reply_auto reply = {0};

    if (cli_ask_patiently(job->cli, request, &reply) == CLI_DONE) {
        job->restored += reply.status < 300;
        return;
    }
    cli_plain_line(stderr, "not restored: ", slice_text(name));
    job->failed++;
}

static void restore_index(struct metadata *job, json_t *item)
{
    char path[CLI_URL_MAX];

    cli_url(path, "/v1/indexes/", slice_text(CLI_TEXT(item, "ns")));
    cli_url_add(path, "/", slice_text(CLI_TEXT(item, "field")));
    metadata_send(job, &(struct cli_request){.method = "PUT", .path = path}, path);
}

static void restore_app(struct metadata *job, json_t *item)
{
    json_auto_t *body = json_pack("{s:O}", "created", json_object_get(item, "created"));
    char path[CLI_URL_MAX];

    cli_url(path, "/v1/apps/", slice_text(CLI_TEXT(item, "name")));
    if (cli_has_text(item, "state", "ready"))
        metadata_send(
            job,
            &(struct cli_request){.method = "POST", .path = path, .json = body, .expected = 409},
            path);
}

/* Returns whether an application of the cluster is not the archive's one with that name. Archives
 * of 0.3.0 have only its tokens. */
static bool metadata_is_namesake(const json_t *saved, const json_t *app)
{
    const json_t *old = metadata_find(json_object_get(saved, "apps"), "name", app);
    json_t *token;
    size_t at;

    json_array_foreach (json_object_get(app, "tokens"), at, token)
        if (metadata_find(json_object_get(saved, "tokens"), "id", token))
            return false;
    return cli_has_text(app, "state", "ready") &&
           !json_equal(json_object_get(old, "created"), json_object_get(app, "created"));
}

/* Removes the access to an application's data from the archive's credentials. Returns whether they
 * had any. */
static bool metadata_withdraw(const json_t *saved, struct slice app)
{
    json_t *tokens = json_object_get(saved, "tokens"), *keys = json_object_get(saved, "s3_keys");
    bool had_access = false;

    for (size_t i = json_array_size(tokens); i-- > 0;)
        if (slice_equal(app_of_prefix(slice_text(CLI_TEXT(json_array_get(tokens, i), "prefix"))),
                        app))
            had_access |= json_array_remove(tokens, i) == 0;
    for (size_t i = json_array_size(keys); i-- > 0;) {
        json_t *key = json_array_get(keys, i), *buckets = json_object_get(key, "buckets");

        for (size_t k = json_array_size(buckets); k-- > 0;)
            if (slice_equal(app_of(slice_of(json_string_value(json_array_get(buckets, k)),
                                            json_string_length(json_array_get(buckets, k)))),
                            app))
                had_access |= json_array_remove(buckets, k) == 0;
        if (json_array_size(buckets) > 0)
            (void)json_object_set(key, "bucket", json_array_get(buckets, 0));
        else if (json_is_array(buckets))
            (void)json_array_remove(keys, i);
    }
    return had_access;
}

static void metadata_spare_namesakes(const json_t *saved, const json_t *apps)
{
    json_t *app;
    size_t at;

    json_array_foreach (apps, at, app)
        if (metadata_is_namesake(saved, app) &&
            metadata_withdraw(saved, slice_text(CLI_TEXT(app, "name"))))
            fprintf(stderr,
                    "note: the backup's credentials for %s were not restored, because this cluster "
                    "has another application with that name\n",
                    CLI_TEXT(app, "name"));
}

/* Sorts routes so that each is restored after those from which it inherits access rules. */
static void metadata_sort_routes(json_t *routes)
{
    for (size_t at = 1; at < json_array_size(routes); at++) {
        json_t *route = json_array_get(routes, at);
        uint64_t rank = cli_route_rank(route);
        size_t to = at;

        while (to > 0 && cli_route_rank(json_array_get(routes, to - 1)) > rank)
            to--;
        if (json_array_insert(routes, to, route) == 0)
            (void)json_array_remove(routes, at + 1);
    }
}

static void restore_route(struct metadata *job, json_t *item)
{
    char path[CLI_URL_MAX];

    if (!metadata_may_write(job, "id", item) ||
        (cli_is_true(item, "redacted") && metadata_find(job->existing, "id", item)))
        return;
    cli_url(path, "/v1/routes/", slice_text(CLI_TEXT(item, "id")));
    (void)json_object_del(item, "id");
    (void)json_object_del(item, "redacted");
    if (json_object_get(item, "redirect"))
        (void)json_object_del(item, "service");
    metadata_send(job, &(struct cli_request){.method = "PUT", .path = path, .json = item}, path);
}

static void restore_s3_key(struct metadata *job, json_t *item)
{
    char path[CLI_URL_MAX];

    cli_url(path, "/v1/s3/keys/", SLICE_NONE);
    cli_url_append(path, CLI_TEXT(item, "access_key_id")); /* the peer does not decode it */
    (void)json_object_del(item, "access_key_id");
    (void)json_object_del(item, "created");
    if (!cli_string(item, "bucket")) {
        (void)json_object_del(item, "bucket");
        (void)json_object_del(item, "buckets");
    }
    metadata_send(
        job, &(struct cli_request){.method = "PUT", .path = path, .json = item, .expected = 409},
        path);
}

static void restore_token(struct metadata *job, json_t *item)
{
    json_auto_t *body = json_copy(item);

    (void)json_object_del(body, "id");
    if (json_string_length(json_object_get(body, "prefix")) == 0)
        (void)json_object_del(body, "prefix");
    metadata_send(job,
                  &(struct cli_request){
                      .method = "POST", .path = "/v1/tokens", .json = body, .expected = 412},
                  CLI_TEXT(item, "name"));
}

static void certificate_send(struct metadata *job, const json_t *item, bool is_authority)
{
    json_auto_t *body = json_pack("{s:O, s:O, s:b}", "chain", json_object_get(item, "chain"), "key",
                                  json_object_get(item, "key"), "authority", is_authority);

    if (body && !cli_has_text(item, "state", "expired"))
        metadata_send(
            job, &(struct cli_request){.method = "POST", .path = "/v1/certificates", .json = body},
            CLI_TEXT(item, "name"));
}

/* A name whose route was just restored may be waiting for a certificate. */
static void restore_certificate(struct metadata *job, json_t *item)
{
    if (!cli_has_text(item, "name", CERT_AUTHORITY) &&
        (metadata_may_write(job, "name", item) ||
         cli_has_text(metadata_find(job->existing, "name", item), "state", "pending")))
        certificate_send(job, item, false);
}

/* The first token would lock out the clients of a cluster that needs none. */
static bool metadata_takes_tokens(const struct metadata *job)
{
    json_auto_t *config = cli_get_quietly(job->cli, "/v1/config");
    json_t *file = json_object_get(json_object_get(config, "settings"), "http.admin_token_file");

    if (json_array_size(job->existing) > 0 ||
        json_string_length(json_object_get(file, "value")) > 0)
        return true;
    fputs("note: the tokens were not restored, because this cluster needs none; to get them, run "
          "`gossamer token add ops admin` and restore again, "
          "with --replace\n",
          stderr);
    return false;
}

/* An application that starts before its peer has switched to the CA would trust the wrong one. */
static void metadata_await_authority(const struct cli *cli, const json_t *members,
                                     const char *chain)
{
    double until_s = cli_now_s() + AUTHORITY_WAIT_S;
    int fd = memfd_create("ca", MFD_CLOEXEC);
    char file[32], address[300];
    struct cli asked = *cli;
    json_t *member, *reply;
    size_t at;

    snprintf(file, sizeof(file), "/proc/self/fd/%d", fd);
    (void)dprintf(fd, "%s", chain);
    asked.options[OPTION_CA_FILE] = file;
    asked.addresses = address;
    asked.timeout_ms = 1000;
    json_array_foreach (members, at, member) {
        if (!cli_has_text(member, "state", "alive"))
            continue;
        snprintf(address, sizeof(address), "https://%s", CLI_TEXT(member, "http"));
        while (!(reply = cli_get_quietly(&asked, "/version")) && cli_now_s() < until_s)
            cli_sleep_ms(100);
        if (!reply)
            fprintf(stderr, "warning: cannot confirm that %s uses the restored CA\n",
                    CLI_TEXT(member, "name"));
        json_decref(reply);
    }
    close(fd);
}

/* Replaces the cluster's CA. This comes last, because a remote client no longer trusts the peers
 * afterwards. */
static void metadata_restore_authority(struct metadata *job, const json_t *saved,
                                       const json_t *existing)
{
    json_auto_t *wanted = json_pack("{s:s}", "name", CERT_AUTHORITY), *members = NULL;
    const json_t *old = metadata_find(json_object_get(saved, "certificates"), "name", wanted);
    const json_t *own = metadata_find(json_object_get(existing, "certificates"), "name", wanted);

    if (!old || !own || json_equal(json_object_get(old, "issuer"), json_object_get(own, "issuer")))
        return;
    members = cli_get_quietly(job->cli, "/v1/members");
    certificate_send(job, old, true);
    if (job->restored == 0)
        return;
    metadata_await_authority(job->cli, json_object_get(members, "members"), CLI_TEXT(old, "chain"));
    fputs("restored the CA; clients need the old ca.crt again\n", stderr);
}

void cli_metadata_note(json_t *saved, struct slice block)
{
    json_auto_t *json = json_loadb((const char *)block.data, block.size, 0, NULL);
    const char *name;
    json_t *items;

    json_object_foreach (json, name, items)
        if (json_array_extend(json_object_get(saved, name), items) != 0)
            (void)json_object_set(saved, name, items);
}

/* Restores a list. Unless `withheld` is NULL, it names the missing items there instead. */
static void metadata_restore_list(struct metadata *job, const struct metadata_list *list,
                                  const json_t *items, json_t *withheld)
{
    json_t *item;
    size_t at;

    if (!items || (!withheld && list->restore == restore_token && !metadata_takes_tokens(job)))
        return;
    json_array_foreach (items, at, item) {
        if (metadata_is_machine(list, item))
            continue;
        if (!withheld || !list->id)
            list->restore(job, item);
        else if (!metadata_find(job->existing, list->id, item))
            metadata_name(withheld, list->title, item);
    }
    if (job->restored > 0)
        fprintf(stderr, "restored %s: %u\n", list->title, job->restored);
    job->restored = 0;
}

int cli_metadata_restore(const struct cli *cli, const json_t *saved, bool gives_access)
{
    json_auto_t *existing = json_object(), *withheld = gives_access ? NULL : json_array();
    struct metadata job = {.cli = cli};
    int code = CLI_DONE;

    metadata_sort_routes(json_object_get(saved, "routes"));
    for (const struct metadata_list *list = lists;
         json_object_size(saved) > 0 && code == CLI_DONE && list < lists + LISTS; list++) {
        json_t *own = NULL;

        code = metadata_read(cli, list, false, &own);
        (void)json_object_set_new(existing, list->name, own);
        job.existing = own;
        if (list->restore == restore_app)
            metadata_spare_namesakes(saved, own);
        if (code == CLI_DONE)
            metadata_restore_list(&job, list, json_object_get(saved, list->name), withheld);
    }
    if (code == CLI_DONE && gives_access)
        metadata_restore_authority(&job, saved, existing);
    metadata_report(withheld, "note: this cluster is not new, so these were not restored:",
                    "--replace restores them, even if they were revoked or removed here");
    metadata_report(json_object_get(saved, OMITTED),
                    "warning: the backup is not encrypted, so it lacks these secrets:",
                    "create new ones with `token add`, `s3 key add`, `app rotate`, `cert add` and "
                    "`route add`; until then, a route that lacks its passwords admits nobody");
    return code == CLI_DONE && job.failed > 0
               ? cli_fail(CLI_PARTIAL, "remove the causes above, and restore again",
                          "all keys were restored, but %u other items were not", job.failed)
               : code;
}
