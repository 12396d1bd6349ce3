/* cli_file_sync.c: `gossamer file sync`. Both sides are listed completely before anything changes.
 * A file that cannot exist on the other side or cannot be downloaded is skipped and reported. Any
 * other error, such as an unreachable cluster, stops the command. */
#include "cli_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "txn.h"

#define NOT_REGULAR "the local path is not a regular file (symbolic links are not followed)"

struct sync {
    struct file_client client;
    struct file_name folder;
    const char *directory;
    int root; /* the open directory; -1 in a dry run if it does not exist yet */
    bool is_download, is_dry;
    /* These map paths relative to the folder and the directory. All are owned. */
    json_t *local;  /* to whether it is a regular file */
    json_t *remote; /* to its entry in the listing */
    json_t *extra;  /* to true, for the files that --delete removes */
    /* The lock of stdout protects these three, which several threads may change. */
    json_t *copied, *deleted; /* arrays of such paths */
    json_t *skipped;          /* an array of {"path", "why"} */
    atomic_size_t unchanged;
};

/* JSON cannot hold a local name that is not UTF-8. */
static json_t *sync_json_path(const char *path)
{
    return json_string(text_is_utf8(slice_text(path)) ? path : "(a name that is not UTF-8)");
}

static int sync_skip(struct sync *sync, const char *path, const char *why)
{
    flockfile(stdout);
    fputs("skipped: ", stderr);
    cli_plain(stderr, slice_text(path), false);
    fprintf(stderr, ": %s\n", why);
    (void)json_array_append_new(sync->skipped,
                                json_pack("{s:o, s:s}", "path", sync_json_path(path), "why", why));
    funlockfile(stdout);
    return CLI_DONE;
}

/* Records a copy or a deletion whose exit code is `code`, and returns that code. */
static int sync_note(const struct sync *sync, json_t *list, const char *path, int code)
{
    const char *verb = list == sync->deleted ? "delete" : sync->is_download ? "download" : "upload";
    bool is_temporary = code == CLI_UNREACHABLE || code == CLI_UNAVAILABLE;

    if (code != CLI_DONE)
        return cli_fail(code, is_temporary ? "run the same command again to continue" : NULL,
                        "sync stopped at %s", path);
    flockfile(stdout);
    (void)json_array_append_new(list, sync_json_path(path));
    if (!sync->client.cli->is_json) {
        printf("%s ", verb);
        cli_plain_line(stdout, "", slice_text(path));
        (void)fflush(stdout);
    }
    funlockfile(stdout);
    return CLI_DONE;
}

/* --- comparing */

static struct timespec sync_modified(const json_t *file)
{
    struct tm utc = {0};
    const char *rest = strptime(cli_file_text(file, "modified"), "%Y-%m-%dT%H:%M:%S.", &utc);
    struct timespec time = {.tv_sec = timegm(&utc)};

    for (long unit = 100000000; rest && *rest >= '0' && *rest <= '9'; rest++, unit /= 10)
        time.tv_nsec += (*rest - '0') * unit;
    return time;
}

/* Computes the ETag that `fd` would have if it were uploaded in the same parts as a file. Each
 * extent of the file's manifest (see file_format.c) is one part. An empty last part has none. */
static bool sync_md5_of_parts(int fd, struct slice manifest, unsigned long parts, MD5_CTX *md5)
{
    struct reader in = reader_over(manifest);
    uint8_t digest[MD5_DIGEST_LENGTH];
    MD5_CTX part;

    (void)read_u8(&in);                   /* the format */
    (void)read_slice(&in, read_u16(&in)); /* the path */
    (void)read_slice(&in, read_u32(&in)); /* the attributes */
    (void)MD5_Init(md5);
    for (uint64_t at = 0, size; parts-- > 0; at += size) {
        (void)read_slice(&in, 16); /* the id */
        size = read_u64(&in);
        (void)read_u32(&in); /* the size of a chunk */
        if (!cli_file_md5(fd, at, size, &part))
            return false;
        (void)MD5_Final(digest, &part);
        (void)MD5_Update(md5, digest, sizeof(digest));
    }
    return true;
}

/* Compares `fd` with a file whose ETag is not the MD5 of its content. The file's key holds either a
 * manifest or, if another API has written it, the content itself. */
static bool sync_matches_key(struct file_client *client, const struct sync *sync, int fd,
                             const json_t *file, uint64_t size)
{
    char url[CLI_URL_MAX], path[CLI_URL_MAX], local[FILE_MD5_SIZE], remote[FILE_MD5_SIZE];
    const char *etag = cli_file_text(file, "etag");
    struct cli_request request = {
        .method = "GET", .path = path, .accept = FILE_MANIFEST_TYPE ", */*"};
    struct file_name name = sync->folder;
    cli_reply_auto reply = {0};
    bool is_read;
    MD5_CTX md5;

    snprintf(name.path, sizeof(name.path), "%s", cli_file_text(file, "path"));
    cli_file_url(&name, url);
    snprintf(path, sizeof(path), "/v1/kv%s", url + strlen("/v1/files"));
    is_read = cli_file_try(client, &request, &reply) == 200;
    if (strcmp(reply.type, FILE_MANIFEST_TYPE) == 0) {
        snprintf(remote, sizeof(remote), "%s", etag);
        is_read = is_read && sync_md5_of_parts(fd, buffer_slice(&reply.body),
                                               strtoul(strchr(etag, '-') + 1, NULL, 10), &md5);
    } else {
        (void)MD5_Init(&md5);
        (void)MD5_Update(&md5, reply.body.data, reply.body.size);
        (void)cli_file_md5_text(&md5, remote);
        is_read = is_read && cli_file_md5(fd, 0, size, &md5);
    }
    return is_read && strcmp(cli_file_md5_text(&md5, local), remote) == 0;
}

static bool sync_is_same(struct file_client *client, const struct sync *sync, int fd,
                         const json_t *file)
{
    json_int_t size = cli_integer(file, "size");
    const char *etag = cli_file_text(file, "etag");
    char local[FILE_MD5_SIZE];
    struct stat about;
    MD5_CTX md5;

    if (!file || fstat(fd, &about) != 0 || about.st_size != size)
        return false;
    if (strchr(etag, '-'))
        return sync_matches_key(client, sync, fd, file, (uint64_t)size);
    return cli_file_md5(fd, 0, (uint64_t)size, &md5) &&
           strcmp(cli_file_md5_text(&md5, local), etag) == 0;
}

/* Returns whether the path, or a directory in it, is a symbolic link or a special file locally. */
static bool sync_is_special(const struct sync *sync, const char *path)
{
    for (size_t size = 0;; size++) {
        size += strcspn(path + size, "/");
        if (json_is_false(json_object_getn(sync->local, path, size)))
            return true;
        if (!path[size])
            return false;
    }
}

/* --- copying */

static int sync_upload(struct file_client *client, void *context, const json_t *item)
{
    struct sync *sync = context;
    const char *path = json_string_value(item);
    struct file_name name = sync->folder;
    const char *invalid =
        sync_is_special(sync, path) ? NOT_REGULAR : cli_file_name_append(&name, path);
    int fd = invalid ? -1 : cli_file_open(sync->root, path), code = CLI_DONE;
    json_auto_t *file = NULL;

    if (fd < 0)
        return sync_skip(sync, path, invalid ? invalid : strerror(errno));
    if (sync_is_same(client, sync, fd, json_object_get(sync->remote, path)))
        sync->unchanged++;
    else
        code = sync_note(sync, sync->copied, path,
                         sync->is_dry ? CLI_DONE : cli_file_upload(client, &name, fd, &file));
    close(fd);
    return code;
}

static int sync_save(struct sync *sync, const char *path, const json_t *listed)
{
    struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, sync_modified(listed)};
    int parent = cli_file_parent(sync->root, path, true), code;
    const char *base = cli_file_base(path);
    struct file_name name = sync->folder;
    const struct cli *cli = sync->client.cli;
    struct cli plain = *cli;
    struct stat about;
    json_auto_t *file = NULL;

    if (parent < 0)
        return sync_skip(sync, path, strerror(errno));
    code = fstatat(parent, base, &about, AT_SYMLINK_NOFOLLOW) != 0 ? errno
           : S_ISDIR(about.st_mode)                                ? EISDIR
                                                                   : ENOENT;
    if (code != ENOENT) {
        close(parent);
        return sync_skip(sync, path, strerror(code));
    }
    snprintf(name.path, sizeof(name.path), "%s", cli_file_text(listed, "path"));
    plain.is_json = false; /* an error document would precede the report */
    sync->client.cli = &plain;
    code = cli_file_save(&sync->client, &name, parent, base, &file);
    sync->client.cli = cli;
    if (code == CLI_DONE && strcmp(cli_file_text(file, "etag"), cli_file_text(listed, "etag")) == 0)
        (void)utimensat(parent, base, times, AT_SYMLINK_NOFOLLOW);
    close(parent);
    if (code == CLI_FAILURE || code == CLI_USAGE || code == CLI_NOT_FOUND || code == CLI_CONFLICT)
        return sync_skip(sync, path, "the download failed");
    return sync_note(sync, sync->copied, path, code);
}

static int sync_download(struct file_client *client, void *context, const json_t *item)
{
    struct sync *sync = context;
    const char *path = json_string_value(item);
    const json_t *listed = json_object_get(sync->remote, path);
    bool is_same;
    int fd;

    if (!cli_file_is_relative(path))
        return sync_skip(sync, path, "the path has an empty, \".\" or \"..\" segment");
    if (sync_is_special(sync, path))
        return sync_skip(sync, path, NOT_REGULAR);
    fd = json_object_get(sync->local, path) ? cli_file_open(sync->root, path) : -1;
    is_same = fd >= 0 && sync_is_same(client, sync, fd, listed);
    if (fd >= 0)
        close(fd);
    sync->unchanged += is_same;
    if (is_same)
        return CLI_DONE;
    return sync->is_dry ? sync_note(sync, sync->copied, path, CLI_DONE)
                        : sync_save(sync, path, listed);
}

/* --- deleting */

/* Removes a local file, and the directories that become empty. */
static int sync_unlink(const struct sync *sync, const char *path)
{
    char rest[PATH_MAX];

    snprintf(rest, sizeof(rest), "%s", path);
    for (int flags = 0;; flags = AT_REMOVEDIR) {
        int parent = cli_file_parent(sync->root, rest, false);
        int error = parent < 0 || unlinkat(parent, cli_file_base(rest), flags) != 0 ? errno : 0;

        if (parent >= 0)
            close(parent);
        if (error && !flags)
            return cli_fail(CLI_FAILURE, NULL, "cannot delete %s: %s", path, strerror(error));
        if (error || !strchr(rest, '/'))
            return CLI_DONE;
        *strrchr(rest, '/') = 0;
    }
}

static int sync_delete(struct file_client *client, void *context, const json_t *item)
{
    struct sync *sync = context;
    const char *path = json_string_value(item);
    struct file_name name = sync->folder;
    int code = CLI_DONE;

    snprintf(name.path, sizeof(name.path), "%s",
             cli_file_text(json_object_get(sync->remote, path), "path"));
    if (!sync->is_dry)
        code = sync->is_download ? sync_unlink(sync, path) : cli_file_delete(client, &name);
    return sync_note(sync, sync->deleted, path, code);
}

/* Returns why --delete keeps an entry of the listing, or NULL. Only the entity tag of a value that
 * another API has written ends with "-0". */
static const char *sync_why_kept(const json_t *file)
{
    const char *parts = strchr(cli_file_text(file, "etag"), '-');

    if (slice_has_prefix(slice_text(cli_file_text(file, "path")), slice_text(CRON_PREFIX)))
        return CRON_PREFIX " holds scheduled jobs";
    return parts && strcmp(parts, "-0") == 0
               ? "it is a key that was not stored as a file; `gossamer file rm` deletes it"
               : NULL;
}

/* Finds the files that only the destination has, and asks for confirmation. */
static int sync_plan_deletes(struct sync *sync)
{
    const struct cli *cli = sync->client.cli;
    json_t *source = sync->is_download ? sync->remote : sync->local, *value;
    json_t *destination = sync->is_download ? sync->local : sync->remote;
    const char *path;

    json_object_foreach (destination, path, value) {
        if (json_object_get(source, path) || sync_is_special(sync, path))
            continue;
        if (sync_why_kept(value)) {
            fputs("note: kept ", stderr);
            cli_plain(stderr, slice_text(path), false);
            fprintf(stderr, ", because %s\n", sync_why_kept(value));
        } else {
            (void)json_object_set_new_nocheck(sync->extra, path, json_true());
        }
    }
    if (json_object_size(sync->extra) == 0 || sync->is_dry)
        return CLI_DONE;
    if (json_object_size(source) == 0 && cli_consent_possible(cli) != CLI_DONE)
        return CLI_USAGE;
    return cli_consent(cli, "This will delete %zu files in %s, starting with %s.",
                       json_object_size(sync->extra), cli->arguments[1],
                       json_object_iter_key(json_object_iter(sync->extra)));
}

/* --- the command */

static int sync_visit(void *context, json_t *page)
{
    struct sync *sync = context;
    size_t at, size = strlen(sync->folder.path);
    json_t *file;

    json_array_foreach (json_object_get(page, "files"), at, file) {
        const char *path = cli_file_text(file, "path");

        /* S3 clients represent a folder as an empty file whose name ends with a slash. */
        if (!cli_file_base(path)[0] && cli_integer(file, "size") == 0)
            continue;
        if (strncmp(path, sync->folder.path, size) != 0 ||
            json_object_set(sync->remote, path + size, file) != 0)
            return cli_fail(CLI_FAILURE, NULL, "cannot use \"%s\" from the listing", path);
    }
    return CLI_DONE;
}

static int sync_list_remote(struct sync *sync)
{
    struct file_listing listing = {.is_recursive = true,
                                   .is_bucket_optional = !sync->is_download,
                                   .visit = sync_visit,
                                   .context = sync};
    const char *invalid = cli_file_name_folder(&sync->folder), *path = sync->folder.path;
    char probe[KEY_SIZE_MAX + 2];
    int code;

    snprintf(probe, sizeof(probe), "%sx", path);
    if (!invalid && !sync->is_download && !cli_file_is_relative(probe))
        invalid = "the path must not have an empty, \".\" or \"..\" segment";
    if (invalid)
        return cli_fail(CLI_USAGE, NULL, "invalid prefix \"%s\": %s", path, invalid);
    code = cli_file_list(&sync->client, &sync->folder, &listing);
    if (code == CLI_DONE && sync->is_download && json_object_size(sync->remote) == 0)
        return cli_fail(CLI_NOT_FOUND, NULL, "there are no files in %s/%s; nothing was changed",
                        sync->folder.bucket, path);
    return code;
}

static int sync_list_local(struct sync *sync)
{
    if (sync->is_download && !sync->is_dry && mkdir(sync->directory, 0777) != 0 && errno != EEXIST)
        return cli_fail(CLI_FAILURE, NULL, "cannot create %s: %s", sync->directory,
                        strerror(errno));
    sync->root = open(sync->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (sync->root >= 0)
        return cli_file_walk(sync->root, sync->local);
    if (sync->is_download && sync->is_dry && errno == ENOENT)
        return CLI_DONE;
    return cli_fail(
        CLI_FAILURE,
        sync->is_download ? NULL : "to download, run `gossamer file sync --download BUCKET DIR`",
        "cannot open the directory %s: %s", sync->directory, strerror(errno));
}

/* Downloads run one at a time, because the signal handler knows only one temporary file. */
static int sync_each(struct sync *sync, json_t *paths, file_step *step)
{
    json_t *items = json_array();
    int code = CLI_DONE;

    for (void *at = json_object_iter(paths); at && code == CLI_DONE;
         at = json_object_iter_next(paths, at))
        if (json_array_append_new(items, json_string_nocheck(json_object_iter_key(at))) != 0)
            code = cli_out_of_memory();
    if (code == CLI_DONE)
        code = cli_file_batch(&sync->client,
                              &(struct file_batch){.items = items,
                                                   .step = step,
                                                   .context = sync,
                                                   .is_serial = sync->is_download || sync->is_dry});
    json_decref(items);
    return code;
}

static int sync_run(struct sync *sync)
{
    int code = sync_list_remote(sync);

    if (code == CLI_DONE)
        code = sync_list_local(sync);
    if (code == CLI_DONE && sync->client.cli->options[OPTION_DELETE])
        code = sync_plan_deletes(sync);
    if (code != CLI_DONE)
        return code;
    if (sync->is_download) { /* deleting first lets a file take the place of a directory */
        code = sync_each(sync, sync->extra, sync_delete);
        return code == CLI_DONE ? sync_each(sync, sync->remote, sync_download) : code;
    }
    code = sync_each(sync, sync->local, sync_upload);
    return code == CLI_DONE ? sync_each(sync, sync->extra, sync_delete) : code;
}

static int sync_report(const struct sync *sync)
{
    const char *verb = sync->is_download ? "downloaded" : "uploaded";
    size_t skipped = json_array_size(sync->skipped);
    int code = CLI_DONE;

    if (sync->client.cli->is_json)
        code = cli_put_json(json_pack("{s:O, s:O, s:I, s:O, s:b}", verb, sync->copied, "deleted",
                                      sync->deleted, "unchanged", (json_int_t)sync->unchanged,
                                      "skipped", sync->skipped, "dry_run", sync->is_dry));
    else
        fprintf(stderr, "%zu %s, %zu deleted, %zu unchanged, %zu skipped%s\n",
                json_array_size(sync->copied), verb, json_array_size(sync->deleted),
                sync->unchanged, skipped, sync->is_dry ? " (dry run: nothing was changed)" : "");
    return code == CLI_DONE && skipped > 0 ? CLI_PARTIAL : code;
}

int cli_file_sync(struct cli *cli)
{
    bool is_download = cli->options[OPTION_DOWNLOAD] != NULL;
    struct sync sync = {.directory = cli->arguments[is_download],
                        .root = -1,
                        .is_download = is_download,
                        .is_dry = cli->options[OPTION_DRY_RUN] != NULL};
    json_t **maps[] = {&sync.local, &sync.remote, &sync.extra};
    json_t **lists[] = {&sync.copied, &sync.deleted, &sync.skipped};
    const char *remote = cli->arguments[!is_download];
    int code;

    if (remote[0] == '.' || remote[0] == '/')
        return cli_fail(CLI_USAGE,
                        "upload with `gossamer file sync DIR BUCKET`; download with `gossamer file "
                        "sync --download BUCKET DIR`",
                        "expected BUCKET[/PREFIX], got the local path \"%s\"", remote);
    code = cli_file_begin(&sync.client, cli, remote, &sync.folder);
    for (size_t i = 0; i < 3; i++) {
        *maps[i] = json_object();
        *lists[i] = json_array();
    }
    if (code == CLI_DONE)
        code = sync_run(&sync);
    if (code == CLI_DONE)
        code = sync_report(&sync);
    for (size_t i = 0; i < 3; i++) {
        json_decref(*maps[i]);
        json_decref(*lists[i]);
    }
    if (sync.root >= 0)
        close(sync.root);
    return code;
}
