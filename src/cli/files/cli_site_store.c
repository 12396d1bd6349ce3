/* cli_site_store.c: the deployments of a site in the bucket, and their deletion. A marker is
 * written before the first file of its deployment and deleted before any of them, so files without
 * a marker are garbage. */
#include "cli_site.h"

#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

#define HIDDEN "(hidden)"        /* in place of a password hash */
#define KEPT_MAX 5u              /* complete deployments of a site, usually with the live one */
#define ABANDONED_S (24 * 3600L) /* a marker that is not ready after this time has no command */

struct file_name cli_site_name(const struct site *site, const char *id, const char *suffix)
{
    struct file_name name = {.bucket = SITE_BUCKET};

    snprintf(name.path, sizeof(name.path), "%s/%s%s", site->host, id, suffix);
    return name;
}

int cli_site_ask(struct site *site, struct file_name name, struct cli_request request,
                 struct cli_reply *reply, long expected)
{
    char url[CLI_URL_MAX];

    cli_file_url(&name, url);
    request.path = url;
    return cli_file_ask(&site->client, &request, reply, expected);
}

/* --- markers */

int cli_site_marker_read(struct site *site, const char *id, struct site_marker *marker)
{
    cli_reply_auto reply = {0};
    int code = cli_site_ask(site, cli_site_name(site, id, ""),
                            (struct cli_request){.method = "GET"}, &reply, 404);

    *marker = (struct site_marker){0};
    snprintf(marker->id, sizeof(marker->id), "%s", id);
    if (code == CLI_DONE && reply.status == 200) {
        snprintf(marker->etag, sizeof(marker->etag), "%s", reply.etag);
        marker->json = cli_reply_parse(&reply);
        if (!cli_file_text(marker->json, "state")[0])
            code = cli_fail(CLI_FAILURE, "delete it with `gossamer file rm`",
                            SITE_BUCKET "/%s/%s does not describe a deployment", site->host, id);
    }
    return code;
}

bool cli_site_has_users(const json_t *route, bool are_hidden)
{
    json_t *users = json_object_get(route, "basic_auth"), *hash;
    const char *user;

    json_object_foreach (users, user, hash)
        if (cli_has_text(users, user, HIDDEN) == are_hidden)
            return true;
    return false;
}

/* An ETag is a digest of the content, so the nonce gives every version an ETag of its own. */
int cli_site_marker_write(struct site *site, struct site_marker *marker, const char *state)
{
    struct cli_request request = {.method = "PUT",
                                  .type = "application/json",
                                  .if_match = marker->etag[0] ? marker->etag : NULL,
                                  .is_new = !marker->etag[0]};
    bool was_complete = marker->etag[0] && !cli_has_text(marker->json, "state", SITE_UPLOADING);
    cli_reply_auto reply = {0};
    char *body = NULL;
    const char *user;
    uint32_t nonce;
    json_t *hash;
    int code;

    json_object_foreach (json_object_get(json_object_get(marker->json, "route"), "basic_auth"),
                         user, hash)
        (void)json_string_set(hash, HIDDEN);
    if (getrandom(&nonce, sizeof(nonce), 0) == sizeof(nonce) &&
        json_object_set_new(marker->json, "nonce", json_integer(nonce)) == 0 &&
        json_object_set_new(marker->json, "state", json_string(state)) == 0)
        body = json_dumps(marker->json, JSON_COMPACT);
    if (!body)
        return cli_out_of_memory();
    request.body = slice_text(body);
    code = cli_site_ask(site, cli_site_name(site, marker->id, ""), request, &reply,
                        was_complete ? CLI_FILE_412_OR(507) : 412);
    if (code != CLI_DONE)
        code = code == CLI_CONFLICT ? CLI_FAILURE : code; /* that one has had its message */
    else if (reply.status == 412)
        code = CLI_CONFLICT;
    else if (reply.status != 507)
        snprintf(marker->etag, sizeof(marker->etag), "%s", reply.etag);
    free(body);
    return code;
}

/* --- listing */

struct store_listing {
    struct site *site;
    json_t *rows, *folders;
};

static int store_add_row(const struct store_listing *listing, const char *id, const char *modified)
{
    struct site_marker marker;
    int code = cli_site_marker_read(listing->site, id, &marker);
    size_t at = 0;

    while (strcmp(cli_file_text(json_array_get(listing->rows, at), "modified"), modified) > 0)
        at++;
    if (code == CLI_DONE && marker.json &&
        (json_object_update_new(marker.json, json_pack("{s:s, s:s, s:s}", "id", id, "etag",
                                                       marker.etag, "modified", modified)) != 0 ||
         json_array_insert(listing->rows, at, marker.json) != 0))
        code = cli_out_of_memory();
    json_decref(marker.json);
    return code;
}

static int store_visit(void *context, json_t *page)
{
    const struct store_listing *listing = context;
    size_t prefix = strlen(listing->site->host) + 1;
    json_auto_t *entries = cli_file_rows(page);
    int code = CLI_DONE;

    for (size_t i = 0; code == CLI_DONE && i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        const char *path = cli_file_text(entry, "path"), *id = path + strnlen(path, prefix);

        if (!site_is_id(slice_of(id, strcspn(id, "/"))))
            continue; /* another program has stored it */
        if (!id[SITE_ID_SIZE])
            code = store_add_row(listing, id, cli_file_text(entry, "modified"));
        else if (listing->folders)
            (void)json_array_append_new(listing->folders, json_stringn(id, SITE_ID_SIZE));
    }
    return code;
}

int cli_site_deployments(struct site *site, json_t *rows, json_t *folders)
{
    struct store_listing context = {site, rows, folders};
    struct file_listing listing = {
        .is_bucket_optional = true, .visit = store_visit, .context = &context};
    struct file_name prefix = cli_site_name(site, "", "");

    return cli_file_list(&site->client, &prefix, &listing);
}

/* --- deleting */

static int store_delete_page(void *client, json_t *page)
{
    struct file_name bucket = {.bucket = SITE_BUCKET};

    return cli_file_batch(client, &(struct file_batch){.items = json_object_get(page, "files"),
                                                       .step = cli_file_delete_step,
                                                       .context = &bucket});
}

/* Deletes the files of a deployment if it has no marker. */
static int store_sweep(struct site *site, const char *id)
{
    struct file_listing listing = {
        .is_recursive = true, .visit = store_delete_page, .context = &site->client};
    struct file_name marker = cli_site_name(site, id, ""), prefix = cli_site_name(site, id, "/");

    return cli_file_is_missing(&site->client, &marker)
               ? cli_file_list(&site->client, &prefix, &listing)
               : CLI_DONE;
}

int cli_site_discard(struct site *site, const char *id, const char *etag)
{
    cli_reply_auto reply = {0};
    int code = cli_site_ask(site, cli_site_name(site, id, ""),
                            (struct cli_request){.method = "DELETE", .if_match = etag}, &reply,
                            CLI_FILE_412_OR(404));

    return code == CLI_DONE ? store_sweep(site, id) : code;
}

static bool store_is_abandoned(const json_t *row)
{
    struct tm utc = {0};

    return strptime(cli_file_text(row, "modified"), "%Y-%m-%dT%H:%M:%S", &utc) &&
           (time_t)(cli_cluster_ms() / 1000) - timegm(&utc) > ABANDONED_S;
}

static const json_t *store_find(const json_t *rows, const char *id)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (strcmp(cli_file_text(json_array_get(rows, i), "id"), id) == 0)
            return json_array_get(rows, i);
    return NULL;
}

/* Markers that were written by version 0.3.0 contain password hashes. All complete ones are written
 * again, the oldest first, which keeps their order. */
static void store_hide_hashes(struct site *site, const json_t *rows)
{
    bool has_hashes = false;

    for (size_t i = json_array_size(rows); i-- > 0;) {
        const json_t *row = json_array_get(rows, i);
        struct site_marker marker = {0};

        has_hashes |= cli_site_has_users(json_object_get(row, "route"), false);
        if (has_hashes && cli_has_text(row, "state", SITE_READY) &&
            cli_site_marker_read(site, cli_file_text(row, "id"), &marker) == CLI_DONE &&
            cli_has_text(marker.json, "state", SITE_READY))
            (void)cli_site_marker_write(site, &marker, SITE_READY);
        json_decref(marker.json);
    }
}

/* The route is read after the markers. A deployment that becomes live later than that has changed
 * its marker, so the conditional delete spares it. */
int cli_site_prune(struct site *site, bool is_all)
{
    json_auto_t *rows = json_array(), *folders = json_array();
    int code = cli_site_deployments(site, rows, folders);
    struct file_name latest = cli_site_name(site, SITE_LATEST, "");
    const char *previous;
    unsigned complete = 0;

    cli_cluster_time_learn(site->client.cli);
    if (code == CLI_DONE)
        code = cli_site_route_read(site, false);
    previous = cli_file_text(store_find(rows, cli_site_live(site)), "previous");
    for (size_t i = 0; code == CLI_DONE && i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *id = cli_file_text(row, "id");
        bool is_old = cli_has_text(row, "state", SITE_READY) ? ++complete > KEPT_MAX
                                                             : store_is_abandoned(row);

        if (is_all || (is_old && strcmp(id, cli_site_live(site)) != 0 && strcmp(id, previous) != 0))
            code = cli_site_discard(site, id, is_all ? NULL : cli_file_text(row, "etag"));
    }
    for (size_t i = 0; code == CLI_DONE && i < json_array_size(folders); i++)
        if (!store_find(rows, json_string_value(json_array_get(folders, i))))
            code = store_sweep(site, json_string_value(json_array_get(folders, i)));
    if (code == CLI_DONE && !is_all)
        store_hide_hashes(site, rows);
    if (code == CLI_DONE && is_all && !cli_file_is_missing(&site->client, &latest))
        code = cli_file_delete(&site->client, &latest);
    return code;
}
