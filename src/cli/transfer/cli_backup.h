/* cli_backup.h: what backup and restore share. */
#ifndef GOSSAMER_CLI_BACKUP_H
#define GOSSAMER_CLI_BACKUP_H

#include "cli_archive.h"
#include "cli_room.h"
#include "files.h"

/* cli_ask_patiently asks again, through one address after the other, while the answer is that it
 * cannot be done now; tells problems. Both kinds of pages may be asked for twice. */
int cli_ask_patiently(const struct cli *cli, const struct cli_request *request,
                      struct cli_reply *reply);
/* cli_rows_append packs one more row; false: there is no room. */
struct row;
bool cli_rows_append(struct buffer *rows, const struct row *row);
/* cli_backup_note writes rows, bytes and rate behind a progress bar. */
const char *cli_backup_note(const struct archive_totals *totals, double started_s, char room[80]);
/* cli_backup_few reads all rows of the namespace that is asked for into `rows`, if it has few keys;
 * false: they have to be looked for everywhere. */
bool cli_backup_few(const struct cli *cli, struct buffer *rows);

/* Rows on their way into an archive (cli_backup_large.c). */
struct cli_large {
    const struct cli *cli;
    struct archive *archive;
    struct buffer rows; /* of the next block */
    struct buffer held; /* the row of a large value */
    json_t *pages;      /* an object: those of it that are in the archive */
    bool is_short;      /* one that it names is gone */
    int code;
};
void cli_large_open(struct cli_large *large, const struct cli *cli, struct archive *archive);
/* cli_large_put writes the next rows of a backup, each large value with all its pages. An exit
 * code; told already. */
int cli_large_put(struct cli_large *large, struct slice rows, bool is_last);
void cli_large_close(struct cli_large *large);
/* cli_large_body returns the body of an encoded row if it is the root of a large collection, else
 * an empty slice. */
struct slice cli_large_body(struct slice object);
/* cli_row_read reads one row of the cluster at a quorum. `row` points into `reply`, which the
 * caller closes; its object is empty if there is no such row. Returns an exit code. */
int cli_row_read(const struct cli *cli, struct slice ns, struct slice name, struct cli_reply *reply,
                 struct row *row);
/* cli_row_origin reads the strong key that `row` names, and sets the revision at which a client
 * wrote its value, or 0 if it has none. If that is a large file, `visit` receives its extents.
 * Returns an exit code. */
int cli_row_origin(const struct cli *cli, const struct row *row, uint64_t *origin,
                   file_extent_visit *visit, void *context);

/* The large files of an archive that is being restored (cli_restore_files.c). */
struct cli_restored_files {
    const struct cli *cli;
    json_t *files;       /* the selected ones by NS/PATH */
    json_t *extents;     /* by NS/ID: their file, and their number of chunks in the archive */
    unsigned incomplete; /* files that lack chunks in the archive */
};
enum cli_file_plan {
    PLAN_NO_FILE, /* the row is no part of a large file */
    PLAN_SKIP,
    PLAN_KEEP, /* it is skipped, because the cluster has a newer file */
    PLAN_SEND,
    PLAN_RENAME, /* it is sent after cli_restored_files_rename */
};
void cli_restored_files_open(struct cli_restored_files *files, const struct cli *cli);
/* cli_restored_files_survey must see all rows of the archive before any is planned. */
void cli_restored_files_survey(struct cli_restored_files *files, const struct row *row,
                               bool is_selected);
/* cli_restored_files_plan decides about the row that is to be sent next. Returns an exit code. */
int cli_restored_files_plan(struct cli_restored_files *files, const struct row *row,
                            enum cli_file_plan *plan);
/* cli_restored_files_rename changes the ids of the extents in a packed row by `number`. */
void cli_restored_files_rename(uint8_t *packed, size_t size, uint64_t number);
void cli_restored_files_close(struct cli_restored_files *files);

/* cli_archive_verify reads a whole archive and reports what is wrong with it. `header` may be NULL.
 * So may `visit`, which is called for each block. */
typedef void cli_archive_visit(void *context, enum archive_kind kind, struct slice bytes);
int cli_archive_verify(const char *path, struct archive_totals *totals, json_t **header,
                       cli_archive_visit *visit, void *context);
/* cli_settings_put adds the settings of the cluster's namespaces, or of the one that is asked for,
 * to a new archive; cli_settings_set sets those of a SETTINGS block, of `ns` only unless that is
 * NULL. Exit codes; told already. */
int cli_settings_put(const struct cli *cli, struct archive *archive);
int cli_settings_set(const struct cli *cli, struct slice text, const char *ns, bool is_replacing);

#endif
