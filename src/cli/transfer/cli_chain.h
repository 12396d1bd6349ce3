/* cli_chain.h: incremental archives (proto/archive.md#incremental-archives). An incremental archive
 * holds the edits that turn the rows of its parent into the rows of a full backup, in the same
 * order. A chain is an archive with all its ancestors. The rest of the program sees only the rows,
 * so it treats full and incremental backups alike. A function that fails has written the reason to
 * `archive.trouble`. */
#ifndef GOSSAMER_CLI_CHAIN_H
#define GOSSAMER_CLI_CHAIN_H

#include "cli_archive.h"

#define CHAIN_LENGTH_MAX 32u /* archives; a reader holds a few blocks of each in memory */

/* --- reading (cli_chain_read.c) */

/* A row, or a block of another kind, or the end. */
struct chain_item {
    enum status status;
    enum archive_kind kind;
    struct slice bytes;
};

struct chain_reader {
    struct archive archive;
    struct archive_totals totals; /* of the rows that were returned */
    struct chain_reader *parent;  /* NULL for a full archive */
    uint8_t parent_digest[ARCHIVE_DIGEST_SIZE];
    struct reader edits;     /* the rest of the current EDITS block */
    uint32_t skip, copy;     /* rows of the parent that remain in the current edit */
    struct reader rows;      /* the archive's own rows that follow them */
    struct buffer block;     /* the rows that chain_next returned last */
    struct chain_item ahead; /* the item after `block`, if `has_ahead` */
    bool has_ahead;
};

/* chain_open opens an archive and its ancestors. `key` is as for archive_open. */
bool chain_open(struct chain_reader *chain, const char *path, const uint8_t *key);
/* chain_next is archive_next for the equivalent full archive. Only STATUS_END shows that all
 * ancestors are intact and are the right ones. */
enum status chain_next(struct chain_reader *chain, enum archive_kind *kind,
                       struct slice *bytes) MUST_USE;
/* chain_close frees everything. The reader may also be all zeros, or have failed to open. */
void chain_close(struct chain_reader *chain);

/* --- writing (cli_chain_write.c) */

struct chain_writer {
    struct archive archive;
    struct archive_totals totals; /* of all rows, including those that are copied */
    /* The index of the parent's rows, which takes 22 bytes per row: */
    uint8_t seed[HASH_SEED_SIZE]; /* random */
    struct buffer fingerprints;   /* the SipHash-128 of each row, by position */
    uint32_t *slots;              /* a hash table of positions plus 1, with linear probing */
    size_t slot_count;
    uint32_t next, limit; /* the positions from `next` to before `limit` can be copied */
    uint32_t skip, copy;  /* of the edit that is not yet in `edits` */
    struct buffer edits;  /* of the next block */
};

/* chain_create begins an archive in a writer that is all zeros. Unless `parent` is NULL, it first
 * reads and verifies that archive's chain, which must be in the same directory. */
bool chain_create(struct chain_writer *writer, const char *path, const uint8_t *key,
                  const char *parent);
/* chain_put appends packed rows. */
bool chain_put(struct chain_writer *writer, struct slice rows);
/* chain_end_scan records that the rows that follow are not in the order of the scan. */
bool chain_end_scan(struct chain_writer *writer);
/* chain_finish and chain_writer_close correspond to archive_finish and archive_close. */
bool chain_finish(struct chain_writer *writer);
void chain_writer_close(struct chain_writer *writer);

#endif
