/* host_rocks_open.c: the two-step open (docs/internals/storage.md#opening):
 *
 *   absolute consistency --refused--> point in time --refused--> set aside, start empty
 *            |                              |                            |
 *     mark agrees?                     in recovery                  in recovery
 *       yes: healthy    no: in recovery
 *
 * Point in time alone opened a damaged log without a word and without half of its rows (measured);
 * absolute consistency alone refuses after an ordinary power cut. */
#include "host_rocks_impl.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "bytes.h"
#include "ensure.h"

#define ASIDE_SIZE (HOST_PATH_SIZE + 32)
#define ASIDE_MAX 10000 /* names tried for a store set aside; no reason but a bound */
#define ROCKS_MAGIC 0x726f636bu

const char *const host_rocks_families[FAMILIES] = {
    [STORE_OBJ] = "obj",   [STORE_ELEM] = "elem",     [STORE_IDX] = "idx",
    [STORE_HINT] = "hint", [STORE_TERM] = "due",      [STORE_TRIE] = "trie",
    [STORE_SYS] = "sys",   [STORE_STRONG] = "strong", [FAMILY_DEFAULT] = "default",
};

/* --- the mark */

static uint64_t host_rocks_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* A mark that cannot be written is only older than it could be: that is no failure of a commit. */
void host_rocks_mark(struct host_rocks *rocks, bool is_now)
{
    uint64_t now = host_rocks_now_ms();

    is_now |= atomic_exchange(&rocks->is_mark_due, false);
    if (!is_now && now - rocks->mark_written_ms < rocks->options.mark_interval_ms)
        return;
    rocks->mark_written_ms = now;
    rocks->mark.is_recovering = atomic_load(&rocks->is_recovering);
    host_mark_look(rocks->database, &rocks->mark);
    if (host_mark_write(rocks->directory, &rocks->mark) != STATUS_OK)
        return; /* nothing to do about it */
}

/* --- opening */

/* A directory that is there and cannot be looked into counts as a full one. */
static unsigned host_rocks_count_files(const char *directory)
{
    DIR *entries = opendir(directory);
    unsigned count = 0;

    if (!entries)
        return errno != ENOENT;
    while (readdir(entries))
        count++;
    closedir(entries);
    return count > 2 ? count - 2 : 0; /* . and .. */
}

/* Tries one step. CORRUPT means that the next step may be tried. */
static enum status host_rocks_try(struct host_rocks *rocks, enum host_rocks_mode mode, char *detail)
{
    const rocksdb_options_t *options[FAMILIES];
    unsigned count = host_rocks_count_files(rocks->database);
    char *error = NULL;
    enum status status;

    if (mkdir(rocks->database, S_IRWXU) != 0 && errno != EEXIST) {
        status = host_file_status(errno);
        snprintf(detail, HOST_DETAIL_SIZE, "cannot create %.500s: %s", rocks->database,
                 status_text(status));
        return status == STATUS_IO || status == STATUS_MISSING ? STATUS_PERMISSION : status;
    }
    host_rocks_settings_mode(&rocks->settings, mode, count == 0);
    for (unsigned i = 0; i < FAMILIES; i++)
        options[i] = i == STORE_OBJ ? rocks->settings.objects : rocks->settings.plain;
    rocks->db = rocksdb_open_column_families(rocks->settings.plain, rocks->database, FAMILIES,
                                             host_rocks_families, options, rocks->families, &error);
    if (!error)
        return STATUS_OK;
    rocks->db = NULL;
    snprintf(detail, HOST_DETAIL_SIZE, "%.900s", error);
    return host_rocks_take_error(error);
}

/* A disk that fails is none to write a new store to, and what it holds may still be good. */
static bool host_rocks_is_damage(enum status status)
{
    return status == STATUS_CORRUPT;
}

/* Moves the store to db.corrupt-1, -2, ...: nothing is thrown away that an operator could want. */
static enum status host_rocks_set_aside(struct host_rocks *rocks, const char *from, char *aside,
                                        char *detail)
{
    char reason[300];
    struct stat info;

    snprintf(reason, sizeof reason, "%.299s", detail);
    for (unsigned i = 1; i < ASIDE_MAX; i++) {
        snprintf(aside, ASIDE_SIZE, "%s.corrupt-%u", rocks->database, i);
        if (lstat(aside, &info) == 0)
            continue;
        if (rename(from, aside) != 0)
            break;
        rocks->has_lost_commits = true;
        snprintf(
            detail, HOST_DETAIL_SIZE,
            "the store was damaged and has been moved to %.500s; starting with an empty store (%s)",
            aside, reason);
        return host_file_sync_directory(rocks->directory);
    }
    snprintf(detail, HOST_DETAIL_SIZE, "cannot move %.500s out of the way (%s)", from, reason);
    return STATUS_CORRUPT;
}

static enum status host_rocks_steps(struct host_rocks *rocks, bool *is_recovering, char *detail)
{
    char aside[ASIDE_SIZE];
    enum status status = host_rocks_try(rocks, HOST_ROCKS_ABSOLUTE, detail);

    if (!host_rocks_is_damage(status))
        return status;
    *is_recovering = true;
    status = host_rocks_try(rocks, HOST_ROCKS_POINT_IN_TIME, detail);
    if (!host_rocks_is_damage(status))
        return status;
    if (!rocks->options.may_refill)
        return STATUS_CORRUPT;
    status = host_rocks_set_aside(rocks, rocks->database, aside, detail);
    if (status != STATUS_OK)
        return status;
    {
        char ignored[HOST_DETAIL_SIZE];

        status = host_rocks_try(rocks, HOST_ROCKS_ABSOLUTE, ignored);
        if (status != STATUS_OK)
            memcpy(detail, ignored, sizeof ignored);
    }
    return status;
}

/* Reads the number of the last batch from the seal row. MISSING in a new store; UNSUPPORTED: its
 * rows are spelled in another format (the first one had none in its seal). */
static enum status host_rocks_read_seal(struct host_rocks *rocks, uint64_t *commit)
{
    struct store_row row = {.family = FAMILY_DEFAULT, .key = slice_text(SEAL_KEY)};
    struct store_pin pin = {.handle = NULL};
    enum status status;
    unsigned format;

    *commit = 0;
    status = host_rocks_get_by(rocks, rocks->settings.read_blocking, &row, &pin);
    if (status != STATUS_OK)
        return status;
    format = pin.value.size == SEAL_SIZE ? pin.value.data[SEAL_SIZE - 1] : 0;
    rocks->is_resized |= format == STORE_FORMAT_RESIZED;
    if (format == STORE_FORMAT || format == STORE_FORMAT_RESIZED)
        *commit = bytes_load_u64(pin.value.data);
    else
        status = pin.value.size == SEAL_SIZE || pin.value.size + 1 == SEAL_SIZE ? STATUS_UNSUPPORTED
                                                                                : STATUS_CORRUPT;
    host_rocks_release(rocks, &pin);
    return status;
}

/* Compares what was opened with what the mark remembers. `found` holds the manifest as it was
 * before the opening, which starts a new one. */
static bool host_rocks_is_behind(struct host_rocks *rocks, struct host_mark *found, bool had_files,
                                 enum status has_seal)
{
    struct host_mark mark;
    enum status has_mark = host_mark_read(rocks->directory, &mark);

    found->is_recovering = mark.is_recovering;
    if (has_mark == STATUS_MISSING)
        rocks->has_lost_commits |= had_files || has_seal == STATUS_CORRUPT;
    else
        rocks->has_lost_commits |= has_mark != STATUS_OK || mark.has_lost_commits ||
                                   (has_seal != STATUS_OK && has_seal != STATUS_MISSING) ||
                                   host_mark_is_ahead(&mark, found);
    return rocks->has_lost_commits || (has_mark == STATUS_OK && mark.is_recovering);
}

static void host_rocks_shut(struct host_rocks *rocks)
{
    if (!rocks->db)
        return;
    host_rocks_reclaim_stop(rocks);
    for (unsigned i = 0; i < FAMILIES; i++)
        rocksdb_column_family_handle_destroy(rocks->families[i]);
    rocksdb_close(rocks->db);
    rocks->db = NULL;
}

/* Copies what can be read of a damaged store into the open one, unless that has been used since. */
static enum status host_rocks_rebuild(struct host_rocks *rocks, const char *damaged, char *detail)
{
    char aside[ASIDE_SIZE];
    uint64_t commit, rows = 0;
    enum status status;

    if (host_rocks_read_seal(rocks, &commit) == STATUS_MISSING &&
        host_rocks_salvage(rocks, damaged, &rows) != STATUS_OK) {
        snprintf(detail, HOST_DETAIL_SIZE,
                 "cannot copy the readable rows of %.500s; free disk space, or move that directory "
                 "away to fetch the data from the other peers",
                 damaged);
        return STATUS_IO;
    }
    status = host_rocks_set_aside(rocks, damaged, aside, detail);
    if (status == STATUS_OK)
        snprintf(detail, HOST_DETAIL_SIZE,
                 "a block of the store cannot be read; %llu rows were copied into a new store, and "
                 "the old one has been moved to %.500s",
                 (unsigned long long)rows, aside);
    return status;
}

/* Opens the store, and replaces it if a block was unreadable. The damaged store is db.salvaging
 * until its rows are copied, so that the next start repeats an interrupted copy. */
static enum status host_rocks_open_intact(struct host_rocks *rocks, bool *is_recovering,
                                          char *detail)
{
    char damaged[ASIDE_SIZE];
    struct stat info;
    enum status status;

    snprintf(damaged, sizeof damaged, "%s.salvaging", rocks->database);
    if (atomic_exchange(&rocks->is_damaged, false)) {
        snprintf(detail, HOST_DETAIL_SIZE, "a block cannot be read");
        if (!rocks->options.may_refill || rename(rocks->database, damaged) != 0 ||
            host_file_sync_directory(rocks->directory) != STATUS_OK)
            return STATUS_CORRUPT;
    }
    status = host_rocks_steps(rocks, is_recovering, detail);
    if (status != STATUS_OK || lstat(damaged, &info) != 0)
        return status;
    *is_recovering = true;
    status = host_rocks_rebuild(rocks, damaged, detail);
    if (status != STATUS_OK)
        host_rocks_shut(rocks);
    return status;
}

static enum status host_rocks_start(struct host_rocks *rocks, bool *is_recovering, char *detail)
{
    bool had_files = host_rocks_count_files(rocks->database) > 0;
    struct host_mark found = {.commit = 0};
    enum status status, has_seal;

    detail[0] = 0;
    *is_recovering = rocks->has_lost_commits = false;
    host_mark_look(rocks->database, &found);
    status = host_rocks_open_intact(rocks, is_recovering, detail);
    if (status != STATUS_OK)
        return status;
    has_seal = host_rocks_read_seal(rocks, &found.commit);
    if (has_seal == STATUS_UNSUPPORTED) {
        host_rocks_shut(rocks);
        snprintf(detail, HOST_DETAIL_SIZE,
                 "%.500s is not in storage format %d; run the version of gossamerd that wrote it, "
                 "or start with a directory that contains only identity.key to fetch the data from "
                 "the other peers",
                 rocks->database, STORE_FORMAT);
        return STATUS_UNSUPPORTED;
    }
    if (host_rocks_is_behind(rocks, &found, had_files, has_seal)) {
        if (!*is_recovering)
            snprintf(
                detail, HOST_DETAIL_SIZE,
                "the store in %.500s is older than its last recorded commit: rows may be missing",
                rocks->database);
        *is_recovering = true;
    }
    rocks->mark.commit = found.commit;
    rocks->mark.has_lost_commits = rocks->has_lost_commits;
    atomic_store(&rocks->is_recovering, *is_recovering);
    atomic_store(&rocks->is_failed, false);
    host_rocks_mark(rocks, true);
    if (host_rocks_reclaim_start(rocks) == STATUS_OK)
        return STATUS_OK;
    host_rocks_shut(rocks);
    snprintf(detail, HOST_DETAIL_SIZE, "cannot start the storage threads");
    return STATUS_MEMORY;
}

/* --- life */

enum status host_rocks_open(struct host_rocks **rocks, const char *directory,
                            const struct host_rocks_options *options, bool *is_recovering,
                            char *detail)
{
    struct host_rocks_budget budget = {options->memtable_max, options->cache_size};
    struct host_rocks *new = calloc(1, sizeof *new);
    enum status status;

    *rocks = NULL;
    *is_recovering = false;
    snprintf(detail, HOST_DETAIL_SIZE, "out of memory");
    if (!new)
        return STATUS_MEMORY;
    new->magic = ROCKS_MAGIC;
    new->options = *options;
    snprintf(new->directory, sizeof new->directory, "%s", directory);
    snprintf(detail, HOST_DETAIL_SIZE, "the installed RocksDB does not support a required option");
    status = host_rocks_settings_init(&new->settings, budget, options->is_compressed);
    if (status == STATUS_OK && !host_file_path(new->database, directory, "db"))
        status = STATUS_IO;
    if (status == STATUS_OK)
        status = host_rocks_start(new, is_recovering, detail);
    if (status == STATUS_OK) {
        *rocks = new;
        return STATUS_OK;
    }
    host_rocks_settings_close(&new->settings);
    free(new);
    return status;
}

enum status host_rocks_reopen(struct host_rocks *rocks, bool *is_recovering, char *detail)
{
    ensure(rocks->magic == ROCKS_MAGIC);
    host_rocks_shut(rocks);
    return host_rocks_start(rocks, is_recovering, detail);
}

void host_rocks_close(struct host_rocks *rocks)
{
    if (!rocks)
        return;
    ensure(rocks->magic == ROCKS_MAGIC);
    host_rocks_reclaim_stop(rocks);
    if (rocks->db && !atomic_load(&rocks->is_failed))
        host_rocks_mark(rocks, true);
    host_rocks_shut(rocks);
    host_rocks_settings_close(&rocks->settings);
    rocks->magic = 0;
    free(rocks);
}

bool host_rocks_has_lost_commits(const struct host_rocks *rocks)
{
    return rocks->has_lost_commits;
}

void host_rocks_settle(struct host_rocks *rocks, bool is_sound)
{
    atomic_store(&rocks->is_recovering, !is_sound);
    atomic_store(&rocks->is_mark_due, true);
}
