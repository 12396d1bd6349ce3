/* cli_site_upload.c: chooses the files of a folder that a site publishes, and uploads them. Text
 * is also stored compressed, so that peers need not compress it. */
#include "cli_site.h"

#include <errno.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#define WELL_KNOWN ".well-known/"
#define GZIP_SIZE_MIN 256         /* bytes */
#define GZIP_SIZE_MAX (64L << 20) /* bytes; the compressed variant is made in memory */

/* --- choosing */

static bool scan_is_hidden(const char *path)
{
    if (strncmp(path, WELL_KNOWN, strlen(WELL_KNOWN)) == 0)
        path += strlen(WELL_KNOWN);
    return path[0] == '.' || strstr(path, "/.");
}

static int scan_add(const struct site *site, const char *path, bool is_regular, json_t *paths)
{
    struct file_name name = cli_site_name(site, "0123456789abcdef", SITE_FILES);
    const char *invalid = cli_file_name_append(&name, path);

    if (!is_regular)
        return cli_fail(CLI_FAILURE, "symbolic links are not followed; `cp -rL` resolves them",
                        "cannot publish %s: it is not a regular file", path);
    if (invalid)
        return cli_fail(CLI_FAILURE, NULL, "cannot publish %s: %s", path, invalid);
    return json_array_append_new(paths, json_string(path)) == 0 ? CLI_DONE : cli_out_of_memory();
}

int cli_site_scan(const struct site *site, int root, json_t *paths)
{
    json_auto_t *found = json_object();
    json_t *is_regular;
    int code = cli_file_walk(root, found);
    size_t hidden = 0;
    const char *path;

    json_object_foreach (found, path, is_regular) {
        if (scan_is_hidden(path))
            hidden++;
        else if (code == CLI_DONE)
            code = scan_add(site, path, json_is_true(is_regular), paths);
    }
    if (code == CLI_DONE && json_array_size(paths) == 0)
        code = cli_fail(CLI_FAILURE, NULL, "the folder has no files to publish");
    if (code == CLI_DONE && hidden > 0)
        fprintf(stderr, "skipped %zu hidden file%s\n", hidden, hidden == 1 ? "" : "s");
    if (code == CLI_DONE && !json_object_get(found, "index.html"))
        fputs("warning: the folder has no index.html, so the site has no home page\n", stderr);
    return code;
}

/* --- uploading */

/* What the threads of an upload share. */
struct upload_batch {
    struct file_name files, variants; /* the two folders of the deployment */
    int root;
    _Atomic json_int_t bytes;
};

static bool upload_is_compressible(const char *path, off_t size)
{
    static const char *const words[] = {"text/", "json", "xml", "wasm", "/ttf", "/otf", "icon"};
    const char *type = cli_file_type(path);

    for (size_t i = 0; type && i < sizeof(words) / sizeof(words[0]); i++)
        if (strstr(type, words[i]))
            return size >= GZIP_SIZE_MIN && size <= GZIP_SIZE_MAX;
    return false;
}

/* zlib writes no time into the header, so equal files have equal variants and ETags. */
static bool upload_compress(int from, int to)
{
    int copy = dup(to);
    gzFile out = copy < 0 ? NULL : gzdopen(copy, "wb9");
    uint8_t data[65536];
    ssize_t size = -1;

    if (!out && copy >= 0)
        close(copy);
    for (off_t at = 0; out && (size = pread(from, data, sizeof(data), at)) > 0; at += size)
        if (gzwrite(out, data, (unsigned)size) != size)
            break;
    return out && gzclose(out) == Z_OK && size == 0;
}

static int upload_store(struct file_client *client, struct file_name name, const char *path, int fd)
{
    json_auto_t *file = NULL;

    (void)cli_file_name_append(&name, path); /* scan_add has checked it */
    return cli_file_upload(client, &name, fd, &file);
}

/* A variant that saves less than a tenth is not stored. */
static int upload_variant(struct file_client *client, struct file_name folder, const char *path,
                          int fd, off_t size)
{
    int variant = memfd_create("gzip", MFD_CLOEXEC), code = CLI_DONE;

    if (variant < 0 || !upload_compress(fd, variant))
        code = cli_fail(CLI_FAILURE, NULL, "cannot compress %s: %s", path, strerror(errno));
    else if (lseek(variant, 0, SEEK_END) < size - size / 10 && lseek(variant, 0, SEEK_SET) == 0)
        code = upload_store(client, folder, path, variant);
    if (variant >= 0)
        close(variant);
    return code;
}

static int upload_open_file(struct file_client *client, struct upload_batch *upload,
                            const char *path, int fd)
{
    struct stat before, after;
    int code;

    if (fstat(fd, &before) != 0 || !S_ISREG(before.st_mode))
        return cli_fail(CLI_FAILURE, NULL, "cannot publish %s: it is not a regular file", path);
    upload->bytes += before.st_size;
    code = upload_store(client, upload->files, path, fd);
    if (code == CLI_DONE && upload_is_compressible(path, before.st_size))
        code = upload_variant(client, upload->variants, path, fd, before.st_size);
    if (code == CLI_DONE && (fstat(fd, &after) != 0 || after.st_size != before.st_size ||
                             memcmp(&after.st_mtim, &before.st_mtim, sizeof(after.st_mtim)) != 0))
        return cli_fail(CLI_FAILURE, NULL, "%s changed while it was being read", path);
    return code;
}

static int upload_step(struct file_client *client, void *context, const json_t *item)
{
    struct upload_batch *upload = context;
    const char *path = json_string_value(item);
    int fd = cli_file_open(upload->root, path);
    int code = fd < 0 ? cli_fail(CLI_FAILURE, NULL, "cannot read %s: %s", path, strerror(errno))
                      : upload_open_file(client, upload, path, fd);

    if (fd >= 0)
        close(fd);
    return code;
}

int cli_site_upload(struct site *site, int root, const json_t *paths, struct site_marker *marker)
{
    struct upload_batch upload = {.files = cli_site_name(site, marker->id, SITE_FILES),
                                  .variants = cli_site_name(site, marker->id, SITE_GZIP),
                                  .root = root};
    struct file_batch batch = {
        .items = paths, .step = upload_step, .context = &upload, .label = "uploading"};
    int code = cli_file_batch(&site->client, &batch);

    (void)json_object_update_new(marker->json, json_pack("{s:I, s:I}", "files",
                                                         (json_int_t)json_array_size(paths),
                                                         "bytes", (json_int_t)upload.bytes));
    return code == CLI_DONE ? cli_site_inventory_write(site, marker->id, paths) : code;
}
