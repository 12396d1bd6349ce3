/* cli_destination.c: names, lists and deletes the archives in a directory or below an S3 prefix.
 *
 * Backups take no lock on a destination. Two that start together get the same number and different
 * ids. Retention deletes only lower numbers than its own, so neither deletes the other. It may
 * delete the parent of a backup that is still running, which destination_confirm detects. */
#include "cli_destination.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli_s3.h"

#define SUFFIX ".gossamer"
#define NO_PARENT "full"

/* --- names */

static bool name_has_suffix(const char *name, const char *suffix)
{
    return strlen(name) >= strlen(suffix) &&
           strcmp(name + strlen(name) - strlen(suffix), suffix) == 0;
}

static void name_format(struct destination_entry *entry)
{
    snprintf(entry->name, sizeof(entry->name), "%06lu_%s_%s_%s_%s%s%s" SUFFIX, entry->number,
             entry->date, entry->id, entry->parent_id, entry->cluster, entry->ns[0] ? "_" : "",
             entry->ns);
}

/* Accepts only what name_format writes, followed by `more`. */
static bool name_parse(const char *name, const char *more, struct destination_entry *entry)
{
    char stem[DESTINATION_NAME_MAX], number[10] = "";
    size_t size = strlen(name) - strlen(more);

    *entry = (struct destination_entry){0};
    if (!name_has_suffix(name, more) || size < strlen(SUFFIX) || size >= sizeof(stem))
        return false;
    snprintf(stem, sizeof(stem), "%.*s", (int)(size - strlen(SUFFIX)), name);
    if (sscanf(stem, "%9[0-9]_%16[0-9TZ]_%8[0-9a-f]_%8[0-9a-ful]_%16[0-9a-f]_%64[0-9A-Za-z._-]",
               number, entry->date, entry->id, entry->parent_id, entry->cluster, entry->ns) < 5)
        return false;
    entry->number = strtoul(number, NULL, 10);
    name_format(entry);
    return strlen(entry->date) == 16 && slice_equal(slice_text(entry->name), slice_of(name, size));
}

static bool entry_is_in_series(const struct destination_entry *entry,
                               const struct destination_entry *other)
{
    return strcmp(entry->cluster, other->cluster) == 0 && strcmp(entry->ns, other->ns) == 0;
}

static char *entry_path(const struct destination *destination,
                        const struct destination_entry *entry, char path[ARCHIVE_PATH_MAX])
{
    snprintf(path, ARCHIVE_PATH_MAX, "%s%s", destination->path, entry->name);
    return path;
}

bool destination_is_path(const char *path)
{
    struct stat status;

    if (cli_s3_is_url(path))
        return !name_has_suffix(path, SUFFIX);
    return name_has_suffix(path, "/") || (stat(path, &status) == 0 && S_ISDIR(status.st_mode));
}

bool destination_has_id(const char *path, const char *id)
{
    struct destination_entry entry;

    return name_parse(strrchr(path, '/') + 1, "", &entry) && strcmp(entry.id, id) == 0;
}

bool destination_is_member(const char *path)
{
    struct destination_entry entry;

    return name_parse(strrchr(path, '/') ? strrchr(path, '/') + 1 : path, "", &entry);
}

/* --- listing */

static bool listing_add(void *context, const char *name, uint64_t size)
{
    struct destination *destination = context;
    struct destination_entry entry;

    if (!name_parse(name, "", &entry))
        return true;
    entry.size = size;
    return buffer_append(&destination->memory, &entry, sizeof(entry));
}

static int listing_of_directory(struct destination *destination)
{
    DIR *directory = opendir(destination->path);
    struct dirent *file;
    struct stat status;
    int error = directory ? 0 : errno;

    while (error == 0 && (errno = 0, file = readdir(directory))) {
        /* An archive that cannot be examined must not make an older one appear to be the newest. */
        if (fstatat(dirfd(directory), file->d_name, &status, 0) != 0)
            status = (struct stat){.st_mode = S_IFREG};
        if (S_ISREG(status.st_mode) &&
            !listing_add(destination, file->d_name, (uint64_t)status.st_size))
            error = ENOMEM;
    }
    error = error ? error : errno;
    if (directory)
        closedir(directory);
    return error == 0 ? CLI_DONE
                      : cli_fail(CLI_FAILURE, NULL, "cannot read the directory %s: %s",
                                 destination->path, strerror(error));
}

static int listing_of_s3(struct destination *destination)
{
    char trouble[ARCHIVE_TROUBLE_MAX];
    struct cli_s3 *s3 = cli_s3_connect(destination->path, trouble);
    bool is_listed = s3 && cli_s3_list(s3, listing_add, destination);

    cli_s3_close(s3);
    return is_listed ? CLI_DONE : cli_fail(CLI_FAILURE, NULL, "%s", trouble);
}

static int listing_compare(const void *left, const void *right)
{
    const struct destination_entry *a = left, *b = right;

    return a->number != b->number ? (a->number < b->number ? 1 : -1) : strcmp(b->name, a->name);
}

/* Sets the parent and the length of each entry, from the oldest to the newest. */
static void listing_link(struct destination *destination)
{
    for (size_t i = destination->count; i-- > 0;) {
        struct destination_entry *entry = &destination->entries[i];

        entry->length = strcmp(entry->parent_id, NO_PARENT) == 0;
        for (size_t j = i + 1; j < destination->count && !entry->length && !entry->parent; j++) {
            struct destination_entry *older = &destination->entries[j];

            if (strcmp(older->id, entry->parent_id) == 0 && older->number + 1 == entry->number &&
                entry_is_in_series(older, entry))
                entry->parent = older;
        }
        if (entry->parent && entry->parent->length > 0)
            entry->length = entry->parent->length + 1;
    }
}

static int listing_read(struct destination *destination)
{
    int code;

    destination->memory.size = 0;
    code = cli_s3_is_url(destination->path) ? listing_of_s3(destination)
                                            : listing_of_directory(destination);
    destination->entries = (void *)destination->memory.data;
    destination->count = destination->memory.size / sizeof(*destination->entries);
    if (destination->count > 0)
        qsort(destination->entries, destination->count, sizeof(*destination->entries),
              listing_compare);
    listing_link(destination);
    return code;
}

int destination_open(struct destination *destination, const char *path)
{
    *destination = (struct destination){.memory.max = SIZE_MAX};
    if (strlen(path) + 1 >= sizeof(destination->path))
        return cli_fail(CLI_USAGE, NULL, "the path of the destination is too long");
    snprintf(destination->path, sizeof(destination->path), "%s%s", path,
             name_has_suffix(path, "/") ? "" : "/");
    return listing_read(destination);
}

void destination_close(struct destination *destination)
{
    buffer_close(&destination->memory);
}

/* --- choosing a backup */

static bool entry_is_selected(const struct destination_entry *entry, const struct cli *cli)
{
    return !cli->options[OPTION_NS] || !entry->ns[0] ||
           strcmp(entry->ns, cli->options[OPTION_NS]) == 0;
}

/* Returns the newest backup of a series, or NULL. Among backups that started together, it prefers
 * one with a complete chain. */
static const struct destination_entry *series_newest(const struct destination *destination,
                                                     const struct destination_entry *series)
{
    const struct destination_entry *newest = NULL;

    array_each (const struct destination_entry, entry, destination->entries, destination->count)
        if (entry_is_in_series(entry, series) &&
            (!newest || (newest->length == 0 && entry->number == newest->number)))
            newest = entry;
    return newest;
}

int destination_newest(const struct destination *destination, const struct cli *cli,
                       char path[ARCHIVE_PATH_MAX])
{
    const struct destination_entry *first = NULL;
    bool needs_own = false; /* --verify checks the series that the same --ns has written */

    for (size_t i = 0;
         cli->options[OPTION_VERIFY] && cli->options[OPTION_NS] && i < destination->count; i++)
        needs_own |= strcmp(destination->entries[i].ns, cli->options[OPTION_NS]) == 0;
    array_each (const struct destination_entry, entry, destination->entries, destination->count) {
        if (!entry_is_selected(entry, cli) || (needs_own && !entry->ns[0]))
            continue;
        if (first && !entry_is_in_series(entry, first))
            return cli_fail(
                CLI_USAGE, "name one of the archives that `gossamer backup --list` shows",
                "%s holds backups of several clusters or namespaces", destination->path);
        first = entry;
    }
    if (!first)
        return cli_fail(CLI_NOT_FOUND, NULL, "%s holds no backup%s", destination->path,
                        destination->count > 0 ? " of this namespace" : "");
    entry_path(destination, series_newest(destination, first), path);
    return CLI_DONE;
}

static json_t *entry_json(const struct destination_entry *entry)
{
    const char *d = entry->date;

    return json_pack("{s:s, s:o, s:s, s:I, s:s, s:s?}", "name", entry->name, "date",
                     json_sprintf("%.4s-%.2s-%.5s:%.2s:%.3s", d, d + 4, d + 6, d + 11, d + 13),
                     "kind",
                     entry->length == 0 ? "broken"
                     : entry->parent    ? "incremental"
                                        : "full",
                     "size", (json_int_t)entry->size, "cluster", entry->cluster, "namespace",
                     entry->ns[0] ? entry->ns : NULL);
}

int destination_print(const struct destination *destination, const struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"NAME", "name", false}, {"KIND", "kind", false}, {"BYTES", "size", true}};
    json_t *rows = json_array();
    int code;

    for (size_t i = destination->count; i-- > 0;)
        if (entry_is_selected(&destination->entries[i], cli))
            (void)json_array_append_new(rows, entry_json(&destination->entries[i]));
    if (cli->is_json)
        return cli_put_json(json_pack("{s:o}", "backups", rows));
    cli_table_whole(true); /* a shortened name cannot be restored */
    code = cli_list(rows, COLUMNS(columns), "no backups");
    json_decref(rows);
    return code;
}

/* --- adding a backup */

/* Deletes the partial files that killed backups of the series have left in a directory. A running
 * backup holds a lock on its file. */
static void destination_sweep(const struct destination *destination)
{
    DIR *directory = cli_s3_is_url(destination->path) ? NULL : opendir(destination->path);
    struct destination_entry entry;

    for (struct dirent *file; directory && (file = readdir(directory));) {
        int fd = -1;

        if (name_parse(file->d_name, ".partial", &entry) &&
            entry_is_in_series(&entry, &destination->added))
            fd = openat(dirfd(directory), file->d_name, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
        if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0)
            (void)unlinkat(dirfd(directory), file->d_name, 0);
        if (fd >= 0)
            close(fd);
    }
    if (directory)
        closedir(directory);
}

/* Fails unless an archive is known not to be encrypted. */
static int entry_check_plain(const struct destination *destination,
                             const struct destination_entry *entry)
{
    char path[ARCHIVE_PATH_MAX];
    struct archive archive;
    int code = CLI_DONE;

    if (!archive_open(&archive, entry_path(destination, entry, path), NULL))
        code = archive.is_encrypted
                   ? cli_fail(CLI_USAGE, "pass --key-file, or choose another destination",
                              "the backups in %s are encrypted", destination->path)
                   : cli_fail(CLI_FAILURE,
                              "pass --key-file, or --no-encryption to continue without a key",
                              "cannot tell whether the backups are encrypted: %s", archive.trouble);
    archive_close(&archive);
    return code;
}

/* Checks all archives with the highest number, because backups may have started together. */
static int series_check_plain(const struct destination *destination,
                              const struct destination_entry *newest)
{
    int code = CLI_DONE;

    for (size_t i = 0; i < destination->count && code == CLI_DONE; i++)
        if (entry_is_in_series(&destination->entries[i], newest) &&
            destination->entries[i].number == newest->number)
            code = entry_check_plain(destination, &destination->entries[i]);
    return code;
}

json_t *destination_header(const char *path, const uint8_t *key)
{
    enum archive_kind kind = ARCHIVE_PARENT;
    struct archive archive;
    struct slice bytes = SLICE_NONE;
    bool is_read = archive_open(&archive, path, key);
    json_t *header = NULL;

    while (is_read && kind == ARCHIVE_PARENT)
        is_read = archive_next(&archive, &kind, &bytes) == STATUS_OK;
    if (is_read && kind == ARCHIVE_HEADER)
        header = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
    archive_close(&archive);
    return header;
}

static json_t *entry_header(const struct destination *destination,
                            const struct destination_entry *entry, const uint8_t *key)
{
    char path[ARCHIVE_PATH_MAX];

    return destination_header(entry_path(destination, entry, path), key);
}

/* Returns whether a file holds another archive than its name says. That archive's ancestors are
 * then not those that retention would keep. */
static bool entry_is_misnamed(const struct destination *destination,
                              const struct destination_entry *entry, const uint8_t *key)
{
    json_auto_t *header = entry_header(destination, entry, key);
    const char *id = cli_string(header, "id");

    return header && (!id || strcmp(id, entry->id) != 0);
}

int destination_plan(struct destination *destination, struct destination_plan *plan)
{
    struct destination_entry *added = &destination->added, parsed;
    const struct destination_entry *newest;
    time_t now = (time_t)(cli_cluster_ms() / 1000);
    struct tm utc;
    int code;

    snprintf(added->cluster, sizeof(added->cluster), "%s", plan->cluster);
    snprintf(added->ns, sizeof(added->ns), "%s", plan->ns ? plan->ns : "");
    snprintf(added->id, sizeof(added->id), "%08x", randombytes_random());
    strftime(added->date, sizeof(added->date), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &utc));
    newest = series_newest(destination, added);
    added->number = newest ? newest->number + 1 : 1;
    if (newest && plan->needs_plain && (code = series_check_plain(destination, newest)) != CLI_DONE)
        return code;
    snprintf(added->parent_id, sizeof(added->parent_id), NO_PARENT);
    if (newest && plan->length_max > 1 && newest->length < plan->length_max &&
        !entry_is_misnamed(destination, newest, plan->key)) {
        memcpy(added->parent_id, newest->id, sizeof(newest->id));
        entry_path(destination, newest, plan->parent);
    }
    name_format(added);
    if (!name_parse(added->name, "", &parsed))
        return cli_fail(CLI_USAGE, "check the namespace", "%s is not a valid name for a backup",
                        added->name);
    entry_path(destination, added, plan->path);
    destination_sweep(destination);
    return CLI_DONE;
}

static int destination_delete(const struct destination *destination,
                              const struct destination_entry *entry)
{
    char path[ARCHIVE_PATH_MAX], trouble[ARCHIVE_TROUBLE_MAX];
    struct cli_s3 *s3;
    bool is_deleted;

    if (!cli_s3_is_url(entry_path(destination, entry, path)))
        return unlink(path) == 0 || errno == ENOENT
                   ? CLI_DONE
                   : cli_fail(CLI_FAILURE, NULL, "cannot delete %s: %s", path, strerror(errno));
    s3 = cli_s3_connect(path, trouble);
    is_deleted = s3 && cli_s3_send(s3, &(struct cli_s3_request){.method = "DELETE"});
    cli_s3_close(s3);
    return is_deleted ? CLI_DONE : cli_fail(CLI_FAILURE, NULL, "%s", trouble);
}

int destination_confirm(struct destination *destination)
{
    int code = listing_read(destination);

    for (size_t i = 0; code == CLI_DONE && i < destination->count; i++) {
        if (strcmp(destination->entries[i].name, destination->added.name) != 0)
            continue;
        if (destination->entries[i].length > 0)
            return CLI_DONE;
        (void)destination_delete(destination, &destination->added);
        return cli_fail(CLI_FAILURE, "run the backup again",
                        "a backup on which this one is based was deleted meanwhile");
    }
    return code != CLI_DONE ? code
                            : cli_fail(CLI_FAILURE, NULL, "%s was written, but %s does not list it",
                                       destination->added.name, destination->path);
}

void destination_note_loss(struct destination *destination, json_t *header, json_t *loss,
                           const uint8_t *key)
{
    const struct destination_entry *newest = series_newest(destination, &destination->added);
    json_auto_t *previous = newest ? entry_header(destination, newest, key) : NULL;
    const char *first = cli_string(previous, "first_after_loss");

    if (!first || !json_equal(json_object_get(previous, "last_loss"), loss) ||
        !name_parse(first, "", &destination->after_loss))
        destination->after_loss = destination->added;
    (void)json_object_set(header, "last_loss", loss);
    (void)json_object_set_new(header, "first_after_loss",
                              json_string(destination->after_loss.name));
}

/* Backups that ran at the same time share a number, and the others may have begun earlier. */
static bool entry_is_before(const struct destination_entry *entry,
                            const struct destination_entry *first)
{
    return entry->number <= first->number && strcmp(entry->name, first->name) != 0;
}

bool destination_before(const struct destination *destination, const char *name,
                        char path[ARCHIVE_PATH_MAX])
{
    struct destination_entry first;

    for (size_t i = 0; i < destination->count && name_parse(name, "", &first); i++) {
        const struct destination_entry *entry = &destination->entries[i];

        if (entry_is_in_series(entry, &first) && entry->number < first.number && entry->length > 0)
            return entry_path(destination, entry, path) != NULL;
    }
    return false;
}

/* Children come before their parents in `entries`, so an interruption breaks no chain. */
int destination_prune(struct destination *destination, unsigned long keep,
                      const struct destination_entry *spare_before, unsigned long *spared)
{
    char path[ARCHIVE_PATH_MAX];
    unsigned long kept = 0;
    int code = CLI_DONE;

    *spared = 0;
    for (size_t i = 0; i < destination->count && code == CLI_DONE; i++) {
        struct destination_entry *entry = &destination->entries[i];

        if (!entry_is_in_series(entry, &destination->added))
            continue;
        if (kept < keep || entry->number >= destination->added.number) {
            entry->is_kept = true;
            kept += entry->length > 0;
        }
        if (!entry->is_kept && destination->is_plain &&
            archive_may_be_encrypted(entry_path(destination, entry, path))) {
            fprintf(stderr, "kept %s, which only an encrypted backup may replace\n", entry->name);
            entry->is_kept = true;
        }
        if (entry->is_kept && entry->parent)
            entry->parent->is_kept = true;
        if (!entry->is_kept && spare_before && entry_is_before(entry, spare_before))
            ++*spared;
        else if (!entry->is_kept && (code = destination_delete(destination, entry)) == CLI_DONE)
            fprintf(stderr, "deleted %s\n", entry->name);
    }
    return code;
}
