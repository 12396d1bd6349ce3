/* cli_site.c: the commands `gossamer site deploy`, `rollback`, `ls` and `rm`. */
#include "cli_site.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

/* The caller frees site->route, whatever the result is. */
static int site_open(struct site *site, const struct cli *cli, const char *host, bool must_be_free)
{
    size_t size = strlen(host);
    struct file_name bucket;
    int code;

    *site = (struct site){0};
    size -= size > 0 && host[size - 1] == '.';
    for (size_t i = 0; i < size && size <= SITE_HOST_MAX; i++)
        site->host[i] = (char)tolower((unsigned char)host[i]);
    if (!site_is_host(slice_text(site->host)))
        return cli_fail(CLI_USAGE,
                        "use a name such as www.example.org, '*.example.org' or '*', in ASCII, "
                        "without a scheme or a port, and of at most 120 bytes",
                        "invalid host \"%s\"", host);
    code = cli_file_begin(&site->client, cli, SITE_BUCKET, &bucket);
    return code == CLI_DONE ? cli_site_route_read(site, must_be_free) : code;
}

static int site_missing(const struct site *site)
{
    return cli_fail(CLI_NOT_FOUND, "`gossamer site ls` lists the sites", "there is no site %s",
                    site->host);
}

static int site_report(const struct site *site, const struct site_marker *marker)
{
    json_int_t files = cli_integer(marker->json, "files");
    json_int_t bytes = cli_integer(marker->json, "bytes");

    if (site->client.cli->is_json)
        return cli_put_json(json_pack("{s:s, s:s, s:I, s:I}", "host", site->host, "deployment",
                                      marker->id, "files", files, "bytes", bytes));
    fprintf(stderr, "%s now serves deployment %s (%lld file%s, %lld bytes)\n", site->host,
            marker->id, files, files == 1 ? "" : "s", bytes);
    return CLI_DONE;
}

/* --- deploy */

static int deploy_begin(struct site *site, struct site_marker *marker)
{
    time_t now = time(NULL);
    char created[32];
    uint32_t random;
    struct tm utc;
    int code;

    if (getrandom(&random, sizeof(random), 0) != sizeof(random))
        return cli_fail(CLI_FAILURE, NULL, "cannot get random bytes: %s", strerror(errno));
    snprintf(marker->id, sizeof(marker->id), "%08x%08x", (unsigned)now, random);
    (void)strftime(created, sizeof(created), "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&now, &utc));
    marker->json = json_pack("{s:s}", "created", created);
    code = cli_site_marker_write(site, marker, SITE_UPLOADING);
    return code == CLI_CONFLICT
               ? cli_fail(code, "run the command again", "the deployment %s exists", marker->id)
               : code;
}

/* The files of a deployment would expire if its marker does. Only /v1/kv reports an expiry. */
static int deploy_check_ttl(struct site *site, const char *id)
{
    char url[CLI_URL_MAX];
    cli_reply_auto reply = {0};
    int code;

    snprintf(url, sizeof(url), "/v1/kv/" SITE_BUCKET "/%s/%s?consistency=quorum", site->host, id);
    code = cli_file_ask(&site->client, &(struct cli_request){.method = "HEAD", .path = url}, &reply,
                        0);
    if (code == CLI_DONE && reply.expires[0])
        code = cli_fail(CLI_CONFLICT, "run `gossamer namespaces set " SITE_BUCKET " ttl=none`",
                        "the bucket " SITE_BUCKET " has a ttl, so the site would expire");
    return code;
}

/* Pruning first frees the space of abandoned deployments, which might fill a quota. */
static int deploy_run(struct site *site, int root, const json_t *paths, struct site_marker *marker)
{
    int code = cli_site_prune(site, false);
    bool is_current = false;

    if (code == CLI_DONE)
        code = deploy_begin(site, marker);
    if (code != CLI_DONE)
        return code;
    code = deploy_check_ttl(site, marker->id);
    if (code == CLI_DONE)
        code = cli_site_upload(site, root, paths, marker);
    if (code == CLI_DONE)
        code = cli_site_route_await(site, &is_current);
    if (code != CLI_DONE) {
        if (code != CLI_UNREACHABLE)
            (void)cli_site_discard(site, marker->id, marker->etag);
        return cli_fail(code, NULL, "the deployment failed, and the site is unchanged");
    }
    if (is_current)
        (void)json_object_set_new(marker->json, "previous", json_string(cli_site_live(site)));
    else if (site->route)
        fputs("warning: this peer's route differs from the latest switch, so a rollback of this "
              "deployment must name its target\n",
              stderr);
    code = cli_site_switch(site, marker);
    if (code == CLI_CONFLICT) /* `site rm` has missed the files that were uploaded after it */
        (void)cli_site_prune(site, false);
    if (code != CLI_DONE)
        return code;
    if (cli_site_prune(site, false) != CLI_DONE)
        fputs("warning: old deployments remain; the next deployment deletes them\n", stderr);
    return site_report(site, marker);
}

int cli_site_publish(const struct cli *cli, const char *folder, const char *host, json_t *fields)
{
    int root = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC), code;
    struct site_marker marker = {0};
    struct site site;
    json_auto_t *paths = NULL;

    if (root < 0)
        return cli_fail(CLI_FAILURE, cli->command->example, "cannot open the directory %s: %s",
                        folder, strerror(errno));
    paths = json_array();
    code = site_open(&site, cli, host, true);
    site.fields = fields;
    site.options = json_object();
    if (code == CLI_DONE)
        code = cli_route_options(cli, site.host, site.options);
    if (code == CLI_DONE)
        code = cli_site_scan(&site, root, paths);
    if (code == CLI_DONE)
        code = deploy_run(&site, root, paths, &marker);
    if (code == CLI_DONE)
        cli_route_warn_https(cli, site.host);
    json_decref(site.options);
    json_decref(marker.json);
    json_decref(site.route);
    close(root);
    return code;
}

int cli_site_deploy(struct cli *cli)
{
    return cli_site_publish(cli, cli->arguments[0], cli->arguments[1], NULL);
}

/* --- rollback */

#define ROLLBACK_HINT "`gossamer site ls HOST` lists the deployments that you can name"

/* Reads the marker of the live deployment, which names the one that it replaced. */
static int rollback_read_live(struct site *site, struct site_marker *live)
{
    bool is_current;
    int code = cli_site_route_await(site, &is_current);

    if (code != CLI_DONE)
        return code;
    if (!site->route)
        return cli_fail(CLI_NOT_FOUND, ROLLBACK_HINT, "%s has no live deployment", site->host);
    if (!is_current)
        return cli_fail(CLI_CONFLICT, ROLLBACK_HINT,
                        "the route of %s at this peer is out of date or was changed directly, so "
                        "the earlier deployment is not known",
                        site->host);
    return cli_site_marker_read(site, cli_site_live(site), live);
}

/* Reads the marker of the deployment `named`, or of the one that the live deployment replaced. */
static int rollback_find(struct site *site, const char *named, struct site_marker *marker)
{
    struct site_marker live = {0};
    int code = named ? CLI_DONE : rollback_read_live(site, &live);
    const char *id = named ? named : cli_file_text(live.json, "previous");

    if (code == CLI_DONE && site_is_id(slice_text(id)))
        code = cli_site_marker_read(site, id, marker);
    if (code == CLI_DONE && !marker->json && named)
        code = cli_fail(CLI_NOT_FOUND, ROLLBACK_HINT, "%s has no deployment %s", site->host, id);
    if (code == CLI_DONE && !marker->json)
        code = cli_fail(CLI_NOT_FOUND, ROLLBACK_HINT, "%s has no earlier deployment%s", site->host,
                        id[0] ? " any more; it has been deleted" : " on record");
    if (code == CLI_DONE && cli_has_text(marker->json, "state", SITE_UPLOADING))
        code = cli_fail(CLI_CONFLICT, ROLLBACK_HINT, "the deployment %s is incomplete", id);
    json_decref(live.json);
    return code;
}

int cli_site_rollback(struct cli *cli)
{
    struct site_marker marker = {0};
    struct site site;
    int code = site_open(&site, cli, cli->arguments[0], true);

    if (code == CLI_DONE)
        code = rollback_find(&site, cli->argument_count > 1 ? cli->arguments[1] : NULL, &marker);
    if (code == CLI_DONE)
        code = cli_site_switch(&site, &marker);
    if (code == CLI_DONE)
        code = site_report(&site, &marker);
    json_decref(marker.json);
    json_decref(site.route);
    return code;
}

/* --- ls */

/* Adds a row without a deployment for each host that has files but no row yet. */
static int list_offline(void *rows, json_t *page)
{
    const json_t *folders = json_object_get(page, "prefixes");

    for (size_t i = 0; i < json_array_size(folders); i++) {
        const char *folder = json_string_value(json_array_get(folders, i));
        struct slice host = slice_of(folder, folder ? strcspn(folder, "/") : 0);
        bool is_new = site_is_host(host);

        for (size_t at = 0; is_new && at < json_array_size(rows); at++)
            is_new =
                !slice_equal(host, slice_text(cli_file_text(json_array_get(rows, at), "host")));
        if (is_new)
            (void)json_array_append_new(
                rows, json_pack("{s:s%, s:n}", "host", folder, host.size, "deployment"));
    }
    return CLI_DONE;
}

static int list_sites(const struct cli *cli)
{
    static const struct cli_column columns[] = {{"HOST", "host", false},
                                                {"DEPLOYMENT", "deployment", false}};
    json_auto_t *json = NULL;
    json_t *rows = json_array(), *route;
    struct file_listing listing = {
        .is_bucket_optional = true, .visit = list_offline, .context = rows};
    struct file_client client;
    struct file_name bucket;
    int code = cli_get_json(cli, "/v1/routes", &json, NULL);
    size_t at;

    json_array_foreach (json_object_get(json, "routes"), at, route) {
        if (cli_has_text(route, "service", SITE_SERVICE))
            (void)json_array_append_new(rows, json_pack("{s:s, s:O?}", "host",
                                                        cli_file_text(route, "host"), "deployment",
                                                        json_object_get(route, "deployment")));
    }
    if (code == CLI_DONE)
        code = cli_file_begin(&client, cli, SITE_BUCKET, &bucket);
    if (code == CLI_DONE)
        code = cli_file_list(&client, &bucket, &listing);
    if (code == CLI_DONE)
        code =
            cli->is_json
                ? cli_put_json(json_pack("{s:O}", "sites", rows))
                : cli_list(rows, COLUMNS(columns),
                           "there are no sites; publish one with `gossamer site deploy DIR HOST`");
    json_decref(rows);
    return code;
}

/* Replaces the members of a marker that are internal by the state that is shown. */
static int list_describe(struct site *site, json_t *row)
{
    const char *id = cli_file_text(row, "id"), *state = NULL;
    size_t missing = 0;
    int code = cli_has_text(row, "state", SITE_UPLOADING)
                   ? CLI_DONE
                   : cli_site_inventory_check(site, id, &missing);

    if (strcmp(id, cli_site_live(site)) == 0)
        state = missing > 0 ? "live-incomplete" : "live";
    else if (missing > 0)
        state = "incomplete";
    if (state)
        (void)json_object_set_new(row, "state", json_string(state));
    (void)json_object_del(row, "etag");
    (void)json_object_del(row, "nonce");
    (void)json_object_del(row, "route");
    return code;
}

static int list_deployments(struct site *site)
{
    static const struct cli_column columns[] = {{"DEPLOYMENT", "id", false},
                                                {"STATE", "state", false},
                                                {"CREATED", "created", false},
                                                {"FILES", "files", true},
                                                {"BYTES", "bytes", true}};
    json_auto_t *rows = json_array();
    int code = cli_site_deployments(site, rows, NULL);

    for (size_t i = 0; code == CLI_DONE && i < json_array_size(rows); i++)
        code = list_describe(site, json_array_get(rows, i));
    if (code == CLI_DONE && !site->route && json_array_size(rows) == 0)
        code = site_missing(site);
    if (code == CLI_DONE)
        code = site->client.cli->is_json
                   ? cli_put_json(json_pack("{s:O}", "deployments", rows))
                   : cli_list(rows, COLUMNS(columns),
                              "the files of this site have been deleted; deploy it again");
    return code;
}

int cli_site_ls(struct cli *cli)
{
    struct site site;
    int code;

    if (cli->argument_count == 0)
        return list_sites(cli);
    code = site_open(&site, cli, cli->arguments[0], false);
    if (code == CLI_DONE)
        code = list_deployments(&site);
    json_decref(site.route);
    return code;
}

/* --- rm */

/* It also finishes an earlier removal that has deleted only the route. */
static int remove_run(struct site *site)
{
    const struct cli *cli = site->client.cli;
    json_auto_t *found = json_array(), *folders = json_array();
    int code = cli_site_deployments(site, found, folders);
    bool exists = site->route || json_array_size(found) + json_array_size(folders) > 0;

    if (code == CLI_DONE)
        code = exists ? cli_consent_possible(cli) : site_missing(site);
    if (code == CLI_DONE)
        code = cli_consent(cli, "This will take %s offline and delete all of its deployments.",
                           site->host);
    if (code == CLI_DONE)
        code = cli_site_route_delete(site);
    if (code == CLI_DONE)
        code = cli_site_prune(site, true);
    if (code == CLI_DONE) /* a concurrent deployment may have written the route again */
        code = cli_site_route_repair_if_dead(site);
    if (code == CLI_DONE && cli->is_json)
        return cli_put_json(json_pack("{s:s, s:s}", "done", "removed", "host", site->host));
    if (code == CLI_DONE)
        fprintf(stderr, "removed %s\n", site->host);
    return code;
}

int cli_site_rm(struct cli *cli)
{
    struct site site;
    int code = site_open(&site, cli, cli->arguments[0], false);

    if (code == CLI_DONE)
        code = remove_run(&site);
    json_decref(site.route);
    return code;
}
