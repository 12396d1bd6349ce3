/* host_rocks_open.c: opens the store, and finds out whether it has lost commits
 * (docs/internals/storage.md#opening). Each step is tried only if the previous one finds damage:
 *
 *   1. absolute consistency                          healthy, if the marks agree
 *   2. the same, after removing a torn last record   healthy, if the marks agree
 *   3. point in time                                 in recovery
 *   4. remove a damaged SST file, or copy the rest   in recovery
 *   5. set the store aside, and start empty          in recovery
 *
 * An I/O error is never taken for damage or for a missing file. It makes the open fail. */
#include "host_rocks_impl.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "bounds.h"
#include "bytes.h"
#include "ensure.h"
#include "host_rocks_error.h"
#include "host_rocks_files.h"
#include "os/host_secret.h"

#define ASIDE_SIZE (HOST_PATH_SIZE + 32)
#define ASIDE_MAX 10000 /* names tried for a store set aside; no reason but a bound */
#define ROCKS_MAGIC 0x726f636bu

const char *const host_rocks_families[FAMILIES] = {
    [STORE_OBJ] = "obj",   [STORE_LEDGER] = "elem",   [STORE_IDX] = "idx",
    [STORE_HINT] = "hint", [STORE_TERM] = "due",      [STORE_JOURNAL] = "trie",
    [STORE_SYS] = "sys",   [STORE_STRONG] = "strong", [FAMILY_DEFAULT] = "default",
};

/* --- the mark */

static uint64_t host_rocks_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static enum status host_rocks_write_mark(struct host_rocks *rocks)
{
    enum status status = host_mark_look(rocks->database, &rocks->mark);

    rocks->mark_written_ms = host_rocks_now_ms();
    rocks->mark.is_recovering = atomic_load(&rocks->is_recovering);
    return status == STATUS_OK ? host_mark_write(rocks->directory, &rocks->mark) : status;
}

/* A mark that cannot be written is only older than it could be, so the commit does not fail. */
void host_rocks_mark(struct host_rocks *rocks, bool is_now)
{
    host_mark_synced_write(rocks->synced_fd, &rocks->mark);
    is_now |= atomic_exchange(&rocks->is_mark_due, false);
    if (!is_now && host_rocks_now_ms() - rocks->mark_written_ms < rocks->options.mark_interval_ms)
        return;
    (void)host_rocks_write_mark(rocks); /* after a failure, the next interval tries again */
}

/* Reads what the marks require of the store, and the state of its manifest. This must precede the
 * open, which starts a new manifest. A mark that is lost or damaged counts as a loss. */
static enum status host_rocks_read_marks(struct host_rocks *rocks, struct host_mark *found,
                                         char *detail)
{
    enum status has_files = host_rocks_files_find(rocks->database, detail), status;
    struct host_mark synced;

    if (has_files != STATUS_OK && has_files != STATUS_MISSING)
        return has_files;
    status = host_mark_read(rocks->directory, &rocks->mark);
    if (status == STATUS_MISSING || status == STATUS_CORRUPT)
        rocks->mark = (struct host_mark){.has_lost_commits =
                                             status == STATUS_CORRUPT || has_files == STATUS_OK};
    else if (status != STATUS_OK)
        return host_explain(status, rocks->directory, "cannot read the file `mark` in", detail);
    status = host_mark_synced_read(rocks->database, &synced);
    if (status == STATUS_OK)
        status = host_mark_look(rocks->database, found);
    if (status != STATUS_OK)
        return host_explain(status, rocks->database, "cannot read the files in", detail);
    if (synced.commit > rocks->mark.commit)
        rocks->mark.commit = synced.commit;
    /* Every open starts a new manifest, also in older versions, which do not write SYNCED. */
    rocks->may_trim_log =
        synced.manifest_number != 0 && synced.manifest_number == found->manifest_number;
    return STATUS_OK;
}

/* Records a loss before the step that would erase its evidence, in case the process dies. */
static enum status host_rocks_mark_recovery(struct host_rocks *rocks, char *detail)
{
    enum status status;

    rocks->mark.is_recovering = true;
    status = host_mark_write(rocks->directory, &rocks->mark);
    return status == STATUS_OK
               ? status
               : host_explain(status, rocks->directory, "cannot write the file `mark` in", detail);
}

/* --- opening */

/* Tries one step. CORRUPT means that the next step may be tried. */
static enum status host_rocks_try(struct host_rocks *rocks, enum host_rocks_mode mode, char *detail)
{
    const rocksdb_options_t *options[FAMILIES];
    enum status status = host_rocks_files_find(rocks->database, detail);
    bool is_new = status == STATUS_MISSING;
    char *error = NULL;

    if (status != STATUS_OK && !is_new)
        return status;
    if (mkdir(rocks->database, S_IRWXU) != 0 && errno != EEXIST) {
        status = host_file_status(errno);
        snprintf(detail, HOST_DETAIL_SIZE, "cannot create %.500s: %s", rocks->database,
                 status_text(status));
        return status == STATUS_IO || status == STATUS_MISSING ? STATUS_PERMISSION : status;
    }
    host_rocks_settings_mode(&rocks->settings, mode, is_new);
    for (unsigned i = 0; i < FAMILIES; i++)
        options[i] = host_rocks_settings_of(&rocks->settings, i);
    rocks->db = rocksdb_open_column_families(rocks->settings.plain, rocks->database, FAMILIES,
                                             host_rocks_families, options, rocks->families, &error);
    if (!error)
        return STATUS_OK;
    rocks->db = NULL;
    snprintf(detail, HOST_DETAIL_SIZE, "%.900s", error);
    status = host_rocks_take_error(error);
    if (status != STATUS_CORRUPT)
        return status;
    status = host_rocks_files_probe(rocks->database, detail);
    return status == STATUS_OK ? STATUS_CORRUPT : status;
}

/* Damage counts only if it repeats, because RocksDB reports some I/O errors as corruption. */
static enum status host_rocks_try_twice(struct host_rocks *rocks, enum host_rocks_mode mode,
                                        char *detail)
{
    enum status status = host_rocks_try(rocks, mode, detail);

    return status == STATUS_CORRUPT ? host_rocks_try(rocks, mode, detail) : status;
}

/* Returns OK if a running peer may replace its store. Each replaced store stays on the disk. */
static enum status host_rocks_may_replace(struct host_rocks *rocks, char *detail)
{
    uint64_t now = host_rocks_now_ms();

    if (!rocks->options.may_refill)
        return STATUS_CORRUPT;
    if (now - rocks->replaced_ms >= STORE_REPLACE_PERIOD_S * 1000u)
        rocks->replaced_count = 0;
    if (rocks->replaced_count < STORE_REPLACE_MAX)
        return STATUS_OK;
    return host_fail(
        STATUS_CORRUPT, detail,
        "%.500s is damaged again, and has already been replaced %u times; check the disk",
        rocks->database, STORE_REPLACE_MAX);
}

/* Moves the store to db.corrupt-1, -2, ...: nothing is thrown away that an operator could want. */
static enum status host_rocks_set_aside(struct host_rocks *rocks, const char *from, char *aside,
                                        char *detail)
{
    enum status status;
    char reason[300];

    snprintf(reason, sizeof reason, "%.299s", detail);
    for (unsigned i = 1; i < ASIDE_MAX; i++) {
        snprintf(aside, ASIDE_SIZE, "%s.corrupt-%u", rocks->database, i);
        status = host_file_find(aside);
        if (status == STATUS_OK)
            continue;
        if (status != STATUS_MISSING || rename(from, aside) != 0)
            break;
        rocks->has_lost_commits = true;
        rocks->replaced_count++;
        rocks->replaced_ms = host_rocks_now_ms();
        snprintf(
            detail, HOST_DETAIL_SIZE,
            "the store was damaged and has been moved to %.500s; starting with an empty store (%s)",
            aside, reason);
        return host_file_sync_directory(rocks->directory);
    }
    return host_fail(STATUS_IO, detail, "cannot move %.500s out of the way (%s)", from, reason);
}

/* Opens the store if it has no damage but a torn log. */
static enum status host_rocks_try_undamaged(struct host_rocks *rocks, char *detail)
{
    enum status status = host_rocks_try(rocks, HOST_ROCKS_ABSOLUTE, detail);
    uint64_t removed = 0;

    if (status != STATUS_CORRUPT)
        return status;
    status = rocks->may_trim_log ? host_rocks_files_trim_log(rocks->database, &removed, detail)
                                 : STATUS_OK;
    if (status == STATUS_OK)
        status = host_rocks_try_twice(rocks, HOST_ROCKS_ABSOLUTE, detail);
    if (status != STATUS_OK)
        return status;
    detail[0] = 0;
    if (removed > 0)
        snprintf(detail, HOST_DETAIL_SIZE,
                 "removed an unfinished write of %llu bytes from the end of the write-ahead log; "
                 "it had not been acknowledged",
                 (unsigned long long)removed);
    return STATUS_OK;
}

static enum status host_rocks_steps(struct host_rocks *rocks, bool *is_recovering, char *detail)
{
    char aside[ASIDE_SIZE];
    enum status status = host_rocks_try_undamaged(rocks, detail);

    if (status != STATUS_CORRUPT)
        return status;
    *is_recovering = true;
    status = host_rocks_mark_recovery(rocks, detail);
    if (status == STATUS_OK)
        status = host_rocks_try_twice(rocks, HOST_ROCKS_POINT_IN_TIME, detail);
    if (status != STATUS_CORRUPT)
        return status;
    rocks->damaged_table = host_rocks_error_table(detail);
    if (rocks->damaged_table != 0 && rocks->options.may_refill) {
        rocks->is_damaged = true; /* host_rocks_start tries again */
        return status;
    }
    status = host_rocks_may_replace(rocks, detail);
    if (status == STATUS_OK)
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
    if (format >= FORMAT_OLDEST && format <= STORE_FORMAT) {
        rocks->format = (uint8_t)format;
        *commit = bytes_load_u64(pin.value.data);
    } else {
        status = pin.value.size == SEAL_SIZE || pin.value.size + 1 == SEAL_SIZE ? STATUS_UNSUPPORTED
                                                                                : STATUS_CORRUPT;
    }
    host_rocks_release(rocks, &pin);
    return status;
}

static void host_rocks_shut(struct host_rocks *rocks)
{
    if (!rocks->db)
        return;
    host_rocks_reclaim_stop(rocks);
    host_ledger_close(rocks);
    for (unsigned i = 0; i < FAMILIES; i++)
        rocksdb_column_family_handle_destroy(rocks->families[i]);
    rocksdb_close(rocks->db);
    rocks->db = NULL;
    if (rocks->synced_fd >= 0)
        close(rocks->synced_fd);
    rocks->synced_fd = -1;
}

/* Copies what can be read of a damaged store into the open one, unless that has been used since. */
static enum status host_rocks_rebuild(struct host_rocks *rocks, const char *damaged, char *detail)
{
    char aside[ASIDE_SIZE];
    uint64_t commit, rows = 0;
    enum status status = host_rocks_read_seal(rocks, &commit);

    if (status == STATUS_MISSING) {
        status = host_ledger_open(rocks, detail) == STATUS_OK &&
                         host_ledger_tidy(rocks, detail) == STATUS_OK
                     ? host_rocks_salvage(rocks, damaged, &rows)
                     : STATUS_IO;
        host_ledger_close(rocks);
    }
    if (status == STATUS_IO)
        return host_fail(
            STATUS_IO, detail,
            "cannot copy the readable rows of %.500s; check the disk and its free space, or move "
            "that directory away to fetch the data from the other peers",
            damaged);
    status = host_rocks_set_aside(rocks, damaged, aside, detail);
    if (status == STATUS_OK)
        snprintf(detail, HOST_DETAIL_SIZE,
                 "a block of the store cannot be read; %llu rows were copied into a new store, and "
                 "the old one has been moved to %.500s",
                 (unsigned long long)rows, aside);
    return status;
}

static enum status host_rocks_try_to_mend(struct host_rocks *rocks, char *detail)
{
    enum status status = host_rocks_try_undamaged(rocks, detail);

    if (status != STATUS_CORRUPT || host_rocks_error_table(detail) == 0)
        return status;
    host_rocks_tolerate(rocks, true);
    status = host_rocks_try(rocks, HOST_ROCKS_ABSOLUTE, detail);
    host_rocks_tolerate(rocks, false);
    return status;
}

/* Removes the damaged file from the store. Returns false if the store has to be replaced. */
static bool host_rocks_open_mended(struct host_rocks *rocks, char *detail)
{
    uint64_t table = atomic_exchange(&rocks->damaged_table, 0), rows = 0;
    bool is_mended;

    rocks->mark.has_lost_commits = true;
    if (table == 0 || host_rocks_mark_recovery(rocks, detail) != STATUS_OK)
        return false;
    is_mended = host_rocks_settings_mend(&rocks->settings, true) == STATUS_OK &&
                host_rocks_try_to_mend(rocks, detail) == STATUS_OK &&
                host_rocks_mend(rocks, table, &rows) == STATUS_OK;
    is_mended &= host_rocks_settings_mend(&rocks->settings, false) == STATUS_OK;
    host_rocks_shut(rocks);
    if (!is_mended || host_rocks_try_undamaged(rocks, detail) != STATUS_OK)
        return false;
    rocks->is_damaged = false;
    snprintf(detail, HOST_DETAIL_SIZE,
             "a block of %.500s/%06llu.sst cannot be read; the file has been removed, and the %llu "
             "readable rows of its range were written again",
             rocks->database, (unsigned long long)table, (unsigned long long)rows);
    return true;
}

/* Opens the store, and repairs or replaces it if a block was unreadable. The damaged store is
 * db.salvaging until its rows are copied, so that the next start repeats an interrupted copy. */
static enum status host_rocks_open_intact(struct host_rocks *rocks, bool *is_recovering,
                                          char *detail)
{
    char damaged[ASIDE_SIZE];
    enum status status;

    snprintf(damaged, sizeof damaged, "%s.salvaging", rocks->database);
    if (atomic_load(&rocks->is_damaged)) {
        snprintf(detail, HOST_DETAIL_SIZE, "a block cannot be read");
        status = host_rocks_may_replace(rocks, detail);
        if (status != STATUS_OK)
            return status;
        if (host_rocks_open_mended(rocks, detail)) {
            *is_recovering = true;
            return STATUS_OK;
        }
        if (rename(rocks->database, damaged) != 0)
            return host_explain(host_file_status(errno), rocks->database, "cannot move", detail);
        atomic_store(&rocks->is_damaged, false);
        if (host_file_sync_directory(rocks->directory) != STATUS_OK)
            return host_explain(STATUS_IO, rocks->directory, "cannot sync", detail);
    }
    status = host_file_find(damaged);
    if (status == STATUS_MISSING)
        return host_rocks_steps(rocks, is_recovering, detail);
    if (status != STATUS_OK)
        return host_explain(status, damaged, "cannot read", detail);
    status = host_rocks_steps(rocks, is_recovering, detail);
    if (status != STATUS_OK)
        return status;
    *is_recovering = true;
    return host_rocks_rebuild(rocks, damaged, detail);
}

/* Compares the open store with its marks. `found` has its manifest from before the open. */
static enum status host_rocks_verify(struct host_rocks *rocks, struct host_mark *found,
                                     bool *is_recovering, char *detail)
{
    enum status status = host_rocks_read_seal(rocks, &found->commit);

    if (status != STATUS_OK) /* a new store, or one whose rows were salvaged */
        rocks->format = status == STATUS_MISSING && !*is_recovering ? STORE_FORMAT : FORMAT_OLDEST;
    if (status == STATUS_UNSUPPORTED) {
        snprintf(detail, HOST_DETAIL_SIZE,
                 "%.500s is not in storage format %d; run the version of gossamerd that wrote it, "
                 "or start with a directory that contains only identity.key to fetch the data from "
                 "the other peers",
                 rocks->database, STORE_FORMAT);
        return status;
    }
    if (status != STATUS_OK && status != STATUS_MISSING && status != STATUS_CORRUPT)
        return host_explain(status, rocks->database, "cannot read the last commit in", detail);
    rocks->has_lost_commits |= status == STATUS_CORRUPT || rocks->mark.has_lost_commits ||
                               host_mark_is_ahead(&rocks->mark, found);
    status = host_ledger_open(rocks, detail);
    if (status != STATUS_OK)
        return status;
    if (!*is_recovering && (rocks->has_lost_commits || rocks->mark.is_recovering)) {
        snprintf(detail, HOST_DETAIL_SIZE,
                 "the store in %.500s is older than its last recorded commit: rows may be missing",
                 rocks->database);
        *is_recovering = true;
    }
    return STATUS_OK;
}

/* Resets the marks to the open store, whose last commit is `commit`. */
static enum status host_rocks_start_marks(struct host_rocks *rocks, uint64_t commit, char *detail)
{
    enum status status;

    rocks->mark = (struct host_mark){.commit = commit, .has_lost_commits = rocks->has_lost_commits};
    status = host_rocks_write_mark(rocks);
    if (status != STATUS_OK && atomic_load(&rocks->is_recovering))
        return host_explain(status, rocks->directory, "cannot write the file `mark` in", detail);
    status = host_mark_synced_open(rocks->database, &rocks->mark, &rocks->synced_fd);
    return status == STATUS_OK ? status
                               : host_explain(status, rocks->database, "cannot write in", detail);
}

static enum status host_rocks_start_once(struct host_rocks *rocks, bool *is_recovering,
                                         char *detail)
{
    struct host_mark found = {.commit = 0};
    enum status status;

    detail[0] = 0;
    *is_recovering = rocks->has_lost_commits = false;
    status = host_rocks_read_marks(rocks, &found, detail);
    if (status == STATUS_OK)
        status = host_rocks_open_intact(rocks, is_recovering, detail);
    if (status == STATUS_OK)
        status = host_rocks_verify(rocks, &found, is_recovering, detail);
    atomic_store(&rocks->is_recovering, *is_recovering);
    if (status == STATUS_OK)
        status = host_rocks_start_marks(rocks, found.commit, detail);
    if (status == STATUS_OK)
        status = host_ledger_tidy(rocks, detail);
    atomic_store(&rocks->is_failed, status != STATUS_OK);
    if (status == STATUS_OK && host_rocks_migrate(rocks) != STATUS_OK)
        status = host_fail(STATUS_IO, detail,
                           "cannot convert %.500s to the new format; check the disk and its free "
                           "space, and start again",
                           rocks->database);
    if (status == STATUS_OK && rocks->has_lost_commits)
        host_rocks_free_orphans(rocks);
    if (status == STATUS_OK && host_rocks_reclaim_start(rocks) != STATUS_OK) {
        snprintf(detail, HOST_DETAIL_SIZE, "cannot start the storage threads");
        status = STATUS_MEMORY;
    }
    if (status == STATUS_OK)
        host_punch_set_work(&rocks->ledger.punch, host_rewrite_step, rocks);
    else
        host_rocks_shut(rocks);
    return status;
}

/* The open reads the ledger and the metadata of SST files, so it can find damage itself. */
static enum status host_rocks_start(struct host_rocks *rocks, bool *is_recovering, char *detail)
{
    bool was_damaged = rocks->is_damaged;
    enum status status = host_rocks_start_once(rocks, is_recovering, detail);

    return status == STATUS_CORRUPT && rocks->is_damaged && !was_damaged
               ? host_rocks_start_once(rocks, is_recovering, detail)
               : status;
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
    new->writing = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    new->options = *options;
    new->synced_fd = -1;
    snprintf(new->directory, sizeof new->directory, "%s", directory);
    snprintf(detail, HOST_DETAIL_SIZE, "the installed RocksDB does not support a required option");
    status = host_rocks_settings_init(&new->settings, budget, options->is_compressed);
    if (status == STATUS_OK && !host_file_path(new->database, directory, "db"))
        status = STATUS_IO;
    if (status == STATUS_OK)
        status = host_rocks_start(new, is_recovering, detail);
    if (status == STATUS_OK) {
        new->replaced_count = 0; /* the limit applies while the peer runs */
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
    host_punch_stop(&rocks->ledger.punch); /* it commits too */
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
