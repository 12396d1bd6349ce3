/* cli_destination.h: a directory or an S3 prefix that holds backups. The names of the archives
 * and the newest header contain all that listing and retention need
 * (proto/archive.md#destinations), so there is no catalog that could get out of date. A function
 * that returns an int returns an exit code, and has printed any error. */
#ifndef GOSSAMER_CLI_DESTINATION_H
#define GOSSAMER_CLI_DESTINATION_H

#include "cli_archive.h"
#include "cli_room.h"

#define DESTINATION_NAME_MAX 160 /* bytes of an archive's name */

/* An archive in a destination. A series is the backups of one cluster with the same --ns. */
struct destination_entry {
    char name[DESTINATION_NAME_MAX];
    unsigned long number; /* orders a series, whatever the clock shows */
    char date[17], id[9], parent_id[9], cluster[17], ns[NS_SIZE_MAX + 1];
    uint64_t size;
    struct destination_entry *parent; /* NULL if it is a full backup, or its parent is missing */
    unsigned length;                  /* archives in its chain; 0 if one is missing */
    bool is_kept;
};

struct destination {
    char path[ARCHIVE_PATH_MAX - DESTINATION_NAME_MAX]; /* ends with a slash */
    struct buffer memory;                               /* of `entries` */
    struct destination_entry *entries;                  /* the highest number first */
    size_t count;
    struct destination_entry added;      /* the backup that is being written */
    struct destination_entry after_loss; /* see destination_note_loss */
    bool is_plain; /* `added` is not encrypted, so it takes the place of no encrypted backup */
};

/* destination_is_path returns whether a path names a destination, and not one archive. */
bool destination_is_path(const char *path);
/* destination_has_id returns whether a path from destination_newest names this id. */
bool destination_has_id(const char *path, const char *id);
/* destination_is_member returns whether a file has the name of an archive in a series. */
bool destination_is_member(const char *path);
/* destination_header returns the header of an archive, or NULL if it cannot be read. */
json_t *destination_header(const char *path, const uint8_t *key);
/* destination_before finds the newest complete backup that precedes the archive `name` in its
 * series. False: there is none. */
bool destination_before(const struct destination *destination, const char *name,
                        char path[ARCHIVE_PATH_MAX]);
/* destination_open lists the archives. The caller closes the destination even after a failure. */
int destination_open(struct destination *destination, const char *path);
void destination_close(struct destination *destination);
/* destination_print prints the archives, or only those that may contain the namespace in --ns. */
int destination_print(const struct destination *destination, const struct cli *cli);
/* destination_newest finds the newest of these archives. It fails if they are of several series. */
int destination_newest(const struct destination *destination, const struct cli *cli,
                       char path[ARCHIVE_PATH_MAX]);

/* Where the next backup goes. */
struct destination_plan {
    const char *cluster, *ns; /* ns is NULL for all namespaces */
    const uint8_t *key;       /* of the archives, or NULL */
    bool needs_plain;         /* refuse unless the series is known not to be encrypted */
    unsigned long length_max; /* of its chain; 1 asks for a full backup */
    char path[ARCHIVE_PATH_MAX], parent[ARCHIVE_PATH_MAX]; /* the results; parent may be "" */
};
/* destination_plan names the next backup of a series, and chooses its parent. */
int destination_plan(struct destination *destination, struct destination_plan *plan);
/* destination_note_loss sets `after_loss` to the first backup of the series that began after the
 * cluster had reported `loss`, and adds both to the new backup's header. It compares no dates,
 * because clocks may have been wrong. If in doubt, it chooses the new backup. */
void destination_note_loss(struct destination *destination, json_t *header, json_t *loss,
                           const uint8_t *key);
/* destination_confirm lists the archives again after that backup is complete. If another backup's
 * retention has deleted one of its ancestors meanwhile, it deletes the backup and fails. */
int destination_confirm(struct destination *destination);
/* destination_prune then deletes the older backups of the series, except the newest `keep` and
 * their ancestors. Unless `spare_before` is NULL, it also leaves those that may have begun before
 * that backup, and counts them in `spared`. */
int destination_prune(struct destination *destination, unsigned long keep,
                      const struct destination_entry *spare_before, unsigned long *spared);

#endif
