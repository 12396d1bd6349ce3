/* cli_apply_site.c: sites. A folder is deployed only if its files differ from those of the live
 * deployment, by name or by MD5. A change of the options alone rewrites just the route. */
#include "cli_apply.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "files/cli_site.h"

#define NO_DEPLOYMENT "0000000000000000" /* lets the peer validate the route of a new site */

static int site_begin(const struct apply *apply, const char *host, struct site *site)
{
    struct file_name bucket;

    *site = (struct site){0};
    (void)snprintf(site->host, sizeof(site->host), "%.*s", (int)SITE_HOST_MAX, host);
    return cli_file_begin(&site->client, apply->cli, SITE_BUCKET, &bucket);
}

/* --- comparing the files */

/* Sets `is_same` to whether a local file has the content of an entry of a listing. */
static int site_compare_file(int root, const char *path, const json_t *stored, bool *is_same)
{
    int fd = cli_file_open(root, path), code = CLI_DONE;
    char digest[FILE_MD5_SIZE];
    struct stat about;
    MD5_CTX md5;

    *is_same = false;
    if (fd < 0 || fstat(fd, &about) != 0)
        code = cli_fail(CLI_FAILURE, NULL, "cannot read %s: %s", path, strerror(errno));
    else if (stored && about.st_size == cli_integer(stored, "size"))
        *is_same = cli_file_md5(fd, 0, (uint64_t)about.st_size, &md5) &&
                   strcmp(cli_file_md5_text(&md5, digest), cli_file_text(stored, "etag")) == 0;
    if (fd >= 0)
        close(fd);
    return code;
}

/* Maps the paths of a deployment's files to their entries in the listing. */
static int site_list(struct site *site, const char *deployment, json_t *stored)
{
    struct file_name prefix = cli_site_name(site, deployment, SITE_FILES);
    json_t *files = json_array(), *file;
    struct file_listing listing = {.is_recursive = true,
                                   .is_bucket_optional = true,
                                   .visit = cli_file_collect,
                                   .context = files};
    int code = deployment[0] ? cli_file_list(&site->client, &prefix, &listing) : CLI_DONE;
    size_t at;

    json_array_foreach (files, at, file) {
        const char *path = cli_file_text(file, "path");

        (void)json_object_set(stored, path + strnlen(path, strlen(prefix.path)), file);
    }
    json_decref(files);
    return code;
}

static int site_compare(const struct apply *apply, struct apply_entry *entry, int root)
{
    json_auto_t *paths = json_array(), *stored = json_object();
    json_t *file;
    struct site site;
    int code = site_begin(apply, entry->name, &site);
    const char *path;

    entry->files = json_object();
    if (code == CLI_DONE && cli_site_scan(&site, root, paths) != CLI_DONE)
        code = cli_apply_fail(apply, cli_apply_line(entry, "folder"), "cannot publish %s",
                              entry->folder);
    if (code == CLI_DONE)
        code = site_list(&site, cli_file_text(entry->before, "deployment"), stored);
    for (size_t i = 0; code == CLI_DONE && i < json_array_size(paths); i++) {
        bool is_same;

        path = json_string_value(json_array_get(paths, i));
        file = json_object_get(stored, path);
        code = site_compare_file(root, path, file, &is_same);
        if (!is_same)
            (void)json_object_set_new(entry->files, path, json_string(file ? "~" : "+"));
        (void)json_object_del(stored, path);
    }
    json_object_foreach (stored, path, file)
        (void)json_object_set_new(entry->files, path, json_string("-"));
    return code;
}

/* --- planning */

static int site_read_host(const struct apply *apply, struct apply_entry *entry)
{
    const char *host = cli_apply_text(entry, "host");
    size_t size = host ? strlen(host) : 0;

    size -= size > 0 && host[size - 1] == '.';
    for (size_t i = 0; i < size && size <= SITE_HOST_MAX; i++)
        entry->name[i] = (char)tolower((unsigned char)host[i]);
    if (!site_is_host(slice_text(entry->name)))
        return cli_apply_fail(apply, cli_apply_line(entry, "host"),
                              "a site needs a `host` such as www.example.org, in ASCII and without "
                              "a scheme or a port");
    (void)json_object_set_new(entry->fields, "host", json_string(entry->name));
    return CLI_DONE;
}

static int site_read_folder(const struct apply *apply, struct apply_entry *entry)
{
    const char *folder = cli_apply_text(entry, "folder");
    int prefix = (int)(cli_file_base(apply->path) - apply->path);
    char *path;

    if (!folder || !folder[0])
        return cli_apply_fail(apply, cli_apply_line(entry, "folder"),
                              "a site needs a `folder`, relative to this file");
    if (asprintf(&path, "%.*s%s", folder[0] == '/' ? 0 : prefix, apply->path, folder) < 0)
        return cli_out_of_memory();
    entry->folder = path;
    (void)json_object_del(entry->fields, "folder");
    return CLI_DONE;
}

static int site_plan_route(const struct apply *apply, struct apply_entry *entry)
{
    const json_t *known = cli_apply_route_find(apply, entry->fields);
    const char *live = cli_file_text(known, "deployment");

    if (json_object_get(entry->fields, "deployment") || json_object_get(entry->fields, "id"))
        return cli_apply_fail(apply, entry->line, "a site cannot have an `id` or a `deployment`");
    (void)snprintf(entry->id, sizeof(entry->id), "%s%.200s", live[0] ? "" : "site-",
                   live[0] ? cli_file_text(known, "id") : entry->name);
    if (!live[0] && json_object_get(apply->routes, entry->id))
        return cli_apply_fail(apply, entry->line,
                              "the cluster's route %s has the id that this site needs; remove it",
                              entry->id);
    (void)json_object_set_new(entry->fields, "deployment",
                              json_string(live[0] ? live : NO_DEPLOYMENT));
    return cli_apply_route_compare(apply, entry);
}

int cli_apply_site_plan(const struct apply *apply, struct apply_entry *entry)
{
    int code = site_read_host(apply, entry), root;

    code = code == CLI_DONE ? site_read_folder(apply, entry) : code;
    code = code == CLI_DONE ? site_plan_route(apply, entry) : code;
    if (code != CLI_DONE)
        return code;
    root = open(entry->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (root < 0)
        return cli_apply_fail(apply, cli_apply_line(entry, "folder"),
                              "cannot open the folder %s: %s", entry->folder, strerror(errno));
    code = site_compare(apply, entry, root);
    close(root);
    if (json_object_size(entry->files) > 0)
        (void)json_object_set_new(entry->after, "deployment", json_string("(new)"));
    return code;
}

/* --- changing */

int cli_apply_site_run(const struct apply *apply, const struct apply_entry *entry)
{
    struct site_marker marker = {0};
    bool is_current = false;
    struct site site;
    int code;

    if (json_object_size(entry->files) > 0)
        return cli_site_publish(apply->cli, entry->folder, entry->name, entry->fields);
    code = site_begin(apply, entry->name, &site);
    code = code == CLI_DONE ? cli_site_route_await(&site, &is_current) : code;
    if (code == CLI_DONE &&
        strcmp(cli_site_live(&site), cli_file_text(entry->fields, "deployment")) != 0)
        code = cli_fail(CLI_CONFLICT, NULL, "another command has just switched %s", entry->name);
    site.fields = entry->fields;
    code = code == CLI_DONE ? cli_site_marker_read(&site, cli_site_live(&site), &marker) : code;
    if (code == CLI_DONE) /* a switch records the options for a later rollback */
        code = marker.json ? cli_site_switch(&site, &marker) : cli_apply_route_put(apply, entry);
    json_decref(marker.json);
    json_decref(site.route);
    return code;
}

/* The next deployment would otherwise wait for the route that this record names. */
int cli_apply_site_offline(const struct apply *apply, const char *host)
{
    struct site site;
    int code = site_begin(apply, host, &site);
    struct file_name latest = cli_site_name(&site, SITE_LATEST, "");

    return code == CLI_DONE && !cli_file_is_missing(&site.client, &latest)
               ? cli_file_delete(&site.client, &latest)
               : code;
}
