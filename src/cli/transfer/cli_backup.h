/* cli_backup.h: what backup and restore share. */
#ifndef GOSSAMER_CLI_BACKUP_H
#define GOSSAMER_CLI_BACKUP_H

#include <pthread.h>
#include <signal.h>
#include <time.h>

#include "cli_chain.h"
#include "cli_room.h"
#include "crdt.h"
#include "files.h"

/* cli_ask_patiently repeats a request after temporary failures, at one address after the other, and
 * prints any error except request->expected. */
int cli_ask_patiently(const struct cli *cli, const struct cli_request *request,
                      struct cli_reply *reply);
/* cli_ask_with_retries does the same, but reports no error response. It also repeats the request
 * after up to `conflicts` responses with the status 409. */
int cli_ask_with_retries(const struct cli *cli, const struct cli_request *request,
                         unsigned conflicts, struct cli_reply *reply);
/* cli_rows_append packs one more row; false: there is no room. */
struct row;
bool cli_rows_append(struct buffer *rows, const struct row *row);
/* cli_backup_note writes rows, bytes and rate behind a progress bar. */
const char *cli_backup_note(const struct archive_totals *totals, double started_s, char room[80]);

/* --- the rows of large files (cli_file_rows.c) */

#define CLI_FULL_NAME_MAX (NS_SIZE_MAX + 1 + KEY_SIZE_MAX)
#define CLI_CHUNK_KEY_SIZE (FILE_MARKER_SIZE + 8)

enum cli_row_kind {
    ROW_EVENTUAL, /* it is not a strong key, or there is no row */
    ROW_STRONG,   /* a strong key that is none of the following; it may be deleted */
    ROW_MANIFEST,
    ROW_CHUNK,
    ROW_UNUSED, /* the marker of an upload, or a deleted chunk */
};
struct cli_file_row {
    enum cli_row_kind kind;
    uint64_t revision;
    uint64_t origin;          /* the revision at which a client wrote the value; 0: it has none */
    struct slice meta, body;  /* of the value; they point into the row */
    struct slice extents;     /* of a manifest */
    uint8_t id[FILE_ID_SIZE]; /* of a chunk's extent */
};
struct cli_file_row cli_file_row_of(const struct row *row);
/* cli_full_name writes NS/NAME into `buffer`. */
struct slice cli_full_name(struct slice ns, struct slice name, char buffer[CLI_FULL_NAME_MAX]);
/* cli_file_report prints "LABEL: NS/NAME" to stderr. */
void cli_file_report(const char *label, const struct row *row);

/* --- backups */

/* The snapshot at which a backup reads the strong namespaces (cli_snapshot.c). */
struct cli_snapshot {
    char query[32]; /* the parameter that reads a page at it; empty: there is no snapshot */
    char time[32];  /* RFC 3339; empty likewise */
    const struct cli *cli;
    char path[32];
    pthread_t keeper;
    sigset_t signals, mask; /* those that the keeper waits for, and the mask before */
    unsigned sent;          /* requests of the keeper */
    bool has_keeper;
    bool has_clock_error; /* that is why there is no snapshot */
    _Atomic bool is_done, is_refused;
};
/* cli_snapshot_open takes a struct of zeros, and returns an exit code. If the cluster does not
 * support snapshots, it prints a warning and succeeds. cli_snapshot_close must follow in any case.
 */
int cli_snapshot_open(struct cli_snapshot *snapshot, const struct cli *cli);
void cli_snapshot_close(struct cli_snapshot *snapshot);
/* cli_backup_ask requests one page, and reports any error. */
int cli_backup_ask(const struct cli *cli, const char *path, struct cli_reply *reply);

/* The large files of a backup (cli_backup_files.c). */
struct cli_saved_files {
    struct buffer manifests; /* packed rows that are held back */
    json_t *chunks;          /* the set of those that are in the archive */
    unsigned incomplete;     /* files that lack chunks in the archive */
    unsigned later;          /* files whose state is later than the snapshot */
};

/* Rows on their way into an archive (cli_backup_large.c). */
struct cli_large {
    const struct cli *cli;
    struct chain_writer *writer;
    const char *snapshot; /* its query parameter; NULL: each row is read as it is now */
    json_t *listed;       /* with a snapshot: the set of the chunks that `held` lists */
    struct buffer rows;   /* of the next block */
    struct buffer held;   /* the row of a large value */
    json_t *pages;        /* an object: those of it that are in the archive */
    bool is_short;        /* one that it names is gone */
    struct cli_saved_files files;
    int code;
};
void cli_large_open(struct cli_large *large, const struct cli *cli, struct chain_writer *writer,
                    const struct cli_snapshot *snapshot);
/* cli_large_put writes the next rows of a backup, each large value with all its pages. An exit
 * code; told already. */
int cli_large_put(struct cli_large *large, struct slice rows, bool is_last);
void cli_large_close(struct cli_large *large);
/* cli_saved_files_add takes the next row, and passes it to cli_large_add unless it is a manifest.
 * cli_saved_files_finish passes on the manifests and their missing chunks. All three report
 * failures in large->code. */
void cli_saved_files_add(struct cli_large *large, const struct row *row);
void cli_saved_files_finish(struct cli_large *large);
void cli_large_add(struct cli_large *large, const struct row *row);
void cli_saved_files_open(struct cli_saved_files *files);
void cli_saved_files_close(struct cli_saved_files *files);
/* cli_large_body returns the body of an encoded row if it is the root of a large collection, else
 * an empty slice. */
struct slice cli_large_body(struct slice object);
/* cli_row_read reads one row of the cluster at a quorum. `row` points into `reply`, which the
 * caller closes; its object is empty if there is no such row. Returns an exit code. */
int cli_row_read(const struct cli *cli, struct slice ns, struct slice name, struct cli_reply *reply,
                 struct row *row);
/* cli_large_read_chunk is cli_row_read for a chunk that the scan has missed. With a snapshot, it
 * also finds one that was deleted since. It reports failures in large->code. */
void cli_large_read_chunk(struct cli_large *large, struct slice ns, struct slice name,
                          struct cli_reply *reply, struct row *row);

/* --- restores. The functions that return an int return an exit code. */

/* cli_strong_object encodes a plain value as the row of a strong key, with a revision below that of
 * any write. It returns an empty slice if there is no memory. */
struct crdt_value;
struct slice cli_strong_object(struct buffer *buffer, struct crdt_value value);

/* Values that `namespaces convert` copies with a backup and a restore (cli_convert_rows.c). */
struct cli_converted {
    const char *from, *to;      /* namespaces */
    size_t size_min;            /* of the values to copy; 0: those with hidden metadata */
    uint64_t ttl_ms;            /* the default of the target, for values without a TTL; 0: none */
    bool takes_all;             /* every plain value is copied, whatever `size_min` is */
    uint64_t replace;           /* the number of a restore that overwrites existing keys, or 0 */
    unsigned long copied, kept; /* keys that were written, and that have another value */
    unsigned long conflicts;    /* keys of whose siblings only the newest was taken */
    bool is_forbidden;          /* the token lacks the scope `admin`, so nothing was copied */
};
int cli_convert_rows(const struct cli *cli, struct cli_converted *job);
/* cli_convert_page copies the values among some packed rows into job->to, as strong keys. */
int cli_convert_page(const struct cli *cli, struct cli_converted *job, struct slice page);

/* Consul's keys, if this cluster keeps them elsewhere than the archive (cli_restore_listeners.c).
 */
struct cli_listeners {
    const struct cli *cli;
    char from[NS_SIZE_MAX + 1], to[NS_SIZE_MAX + 1]; /* namespaces; empty: nothing is copied */
    bool is_in_place; /* they are the same, but it is strong only in the cluster */
    unsigned long copied, kept, conflicts; /* as in cli_converted */
};
/* What is known about an archive before its rows are restored. */
struct cli_archived {
    const json_t *header, *settings; /* its blocks; `settings` may be NULL */
    const json_t *namespaces;        /* the set of those with rows or settings */
    const char *only;                /* the namespace that is restored; NULL: all */
};
/* cli_listeners_open decides what to copy, and warns of other listeners that will not see their
 * keys. Call it after the settings are restored, with only listeners->cli set. */
int cli_listeners_open(struct cli_listeners *listeners, const struct cli_archived *archived);
/* cli_listeners_take returns whether a row must be passed to cli_listeners_copy. */
bool cli_listeners_take(const struct cli_listeners *listeners, const struct row *row);
int cli_listeners_copy(struct cli_listeners *listeners, struct slice rows, uint64_t replace);
void cli_listeners_report(const struct cli_listeners *listeners);

/* The records that a restore writes for the collector (cli_restore_records.c). */
struct cli_restore_records {
    const struct cli *cli;
    struct buffer uploads, garbage; /* packed rows: those to renew, and those not yet written */
    time_t renewed;
    bool has_checked_peer;
};
void cli_restore_records_open(struct cli_restore_records *records, const struct cli *cli);
/* cli_restore_records_upload covers the chunks of a manifest before the first one is sent. */
int cli_restore_records_upload(struct cli_restore_records *records, const struct row *manifest);
/* cli_restore_records_renew extends the lease of those records if it is due, and fails if the
 * collector has taken one of them. */
int cli_restore_records_renew(struct cli_restore_records *records, bool is_forced);
/* cli_restore_records_displace covers the chunks of a manifest of the cluster before it is
 * overwritten. Afterwards, cli_restore_records_release hands them to the collector. */
int cli_restore_records_displace(struct cli_restore_records *records, const struct row *manifest);
int cli_restore_records_release(struct cli_restore_records *records);
void cli_restore_records_close(struct cli_restore_records *records);

/* cli_row_key returns the key in the name of a row, without the path of an element or chunk. */
struct slice cli_row_key(struct slice name);

/* What an archive holds that works only in its own cluster (cli_restore_seeded.c). */
struct cli_seeded {
    struct buffer sketches;    /* packed rows: HyperLogLogs of older versions */
    uint64_t retries_until_ms; /* when the last idempotency key expires */
};
void cli_seeded_open(struct cli_seeded *seeded);
/* cli_seeded_note examines a row, whose object is decoded in `object`. */
void cli_seeded_note(struct cli_seeded *seeded, struct row row, const struct crdt_object *object);
/* cli_seeded_report warns about those rows unless the archive's `header` names this cluster. */
void cli_seeded_report(const struct cli_seeded *seeded, const struct cli *cli,
                       const json_t *header);
void cli_seeded_close(struct cli_seeded *seeded);

/* The map fields of an archive that have several types (cli_restore_hidden.c). */
#define CLI_ROW_NAME_MAX (NS_SIZE_MAX + 1 + ROW_NAME_SIZE_MAX)
struct cli_hidden {
    json_t *types; /* by NS/NAME up to the field's type: the type that is shown */
    uint8_t last[CLI_ROW_NAME_MAX];
    size_t last_size;
};
/* cli_hidden_note examines the next row that has a value. */
void cli_hidden_note(struct cli_hidden *hidden, const struct row *row);
/* cli_hidden_has returns whether another type hides a row. */
bool cli_hidden_has(const struct cli_hidden *hidden, const struct row *row);

/* The large files of an archive that is being restored (cli_restore_files.c). */
struct cli_restored_files {
    const struct cli *cli;
    uint64_t number;         /* random; it makes the new ids */
    json_t *files;           /* the selected ones by NS/PATH */
    json_t *extents;         /* by NS/ID: their file, and their number of chunks in the archive */
    json_t *buckets;         /* by name: whether the cluster had chunks there */
    struct buffer manifests; /* the packed rows of `files` */
    struct buffer renamed;   /* one of them, with its ids in the cluster */
    struct cli_restore_records records;
    bool has_sent_chunks; /* the caller sets it before it passes `manifests` once more */
    bool lacks_memory;
};
enum cli_file_plan {
    PLAN_NO_FILE, /* the row is no part of a large file */
    PLAN_LATER,   /* it is in `manifests` */
    PLAN_SKIP,
    PLAN_KEEP,   /* it is skipped, because the cluster has a newer file */
    PLAN_SEND,   /* it is sent after cli_restored_files_rename */
    PLAN_REPAIR, /* likewise; it is a chunk of a file that the cluster has too */
};
void cli_restored_files_open(struct cli_restored_files *files, const struct cli *cli);
/* cli_restored_files_survey must see all rows of the archive before any is planned. */
void cli_restored_files_survey(struct cli_restored_files *files, const struct row *row,
                               bool is_selected);
/* cli_restored_files_report names the surveyed files that lack chunks, and returns their number. */
unsigned cli_restored_files_report(const struct cli_restored_files *files);
/* cli_restored_files_plan decides about the row that is to be sent next. */
int cli_restored_files_plan(struct cli_restored_files *files, const struct row *row,
                            enum cli_file_plan *plan);
/* cli_restored_files_displace must be called before a row is sent. If the row will overwrite a
 * large file, it makes sure that the chunks of that file are deleted. */
int cli_restored_files_displace(struct cli_restored_files *files, const struct row *row);
/* cli_restored_files_rename changes the ids of the extents in the packed row at `start`. */
void cli_restored_files_rename(struct cli_restored_files *files, struct buffer *rows, size_t start);
/* cli_restored_files_check fails if the cluster has lost a chunk that was sent, or may be deleting
 * one. It is called before and after the manifests are sent. */
int cli_restored_files_check(struct cli_restored_files *files, bool has_sent_manifests);
void cli_restored_files_close(struct cli_restored_files *files);

/* --- archives and settings */

/* The key of --key-file (cli_backup_key.c). */
struct cli_backup_key {
    const uint8_t *bytes; /* `buffer`, or NULL without that option */
    uint8_t buffer[ARCHIVE_KEY_SIZE];
};
/* cli_backup_key_read also initializes libsodium. It returns an exit code. */
int cli_backup_key_read(const struct cli *cli, struct cli_backup_key *key);

/* The archive that a command reads (cli_backup_verify.c). */
struct cli_backup_source {
    char path[ARCHIVE_PATH_MAX];
    struct cli_backup_key key;
    /* What the verification found: */
    uint8_t salt[HASH_SEED_SIZE];
    struct archive_totals totals;
    json_t *header; /* the caller frees it; may be NULL */
};
/* cli_archive_verify reads the whole archive that the first argument names, with its ancestors, and
 * reports what is wrong with it. Of a destination, it takes the newest backup. It calls `visit` for
 * each block, fills `source`, which must be all zeros, and returns an exit code. */
typedef void cli_archive_visit(void *context, enum archive_kind kind, struct slice bytes);
int cli_archive_verify(const struct cli *cli, struct cli_backup_source *source,
                       cli_archive_visit *visit, void *context);
/* cli_archive_reopen opens the verified archive again, and returns an exit code. */
int cli_archive_reopen(const struct cli_backup_source *source, struct chain_reader *chain);
/* cli_backup_verify runs `gossamer backup --verify`. */
int cli_backup_verify(const struct cli *cli);
/* cli_settings_list returns the array of the cluster's namespaces, and sets `code`. */
json_t *cli_settings_list(const struct cli *cli, int *code);
/* cli_settings_have_strong returns whether a backup includes a strong namespace of that list. */
bool cli_settings_have_strong(const struct cli *cli, const json_t *list);
/* cli_settings_put adds the settings of the listed namespaces, or of the one that is asked for,
 * to a new archive; cli_settings_set sets those of a SETTINGS block, of `ns` only unless that is
 * NULL. Exit codes; told already. */
int cli_settings_put(const struct cli *cli, const json_t *list, struct archive *archive);
int cli_settings_set(const struct cli *cli, const json_t *wanted, const char *ns,
                     bool is_replacing);
/* Warns of namespaces that have settings now, but none in the SETTINGS block `saved`, which may be
 * NULL. They are not reset, because they may have been created since. Returns an exit code. */
int cli_settings_warn_unsaved(const struct cli *cli, const json_t *saved, const char *ns);

#endif
