/* cli_archive.h: the file a backup is kept in. Drawn in proto/archive.md.
 *
 *   preface | HEADER block | [SETTINGS block |] [METADATA block ... |] ROWS block ... | END block
 *
 * A block names its sizes, is compressed with zstd, and carries a check that is keyed with the
 * check of the block before it: what is damaged, left out, moved or cut off does not fit any more.
 * The END block holds the totals; a file without one is no archive. Format 2 adds encryption and
 * incremental archives (cli_chain.h). A path may be an S3 URL. */
#ifndef GOSSAMER_CLI_ARCHIVE_H
#define GOSSAMER_CLI_ARCHIVE_H

#include <stdio.h>

#include "bounds.h"
#include "bytes.h"
#include "message.h"
#include "status.h"

#define ARCHIVE_PREFACE_SIZE 32              /* bytes */
#define ARCHIVE_BLOCK_HEAD 28                /* bytes */
#define ARCHIVE_BLOCK_MAX (RESTORE_BODY_MAX) /* bytes of a block, unpacked */
#define ARCHIVE_TROUBLE_MAX 1024             /* bytes of a message */
#define ARCHIVE_PATH_MAX 4096                /* bytes */
#define ARCHIVE_KEY_SIZE 32                  /* bytes */
#define ARCHIVE_DIGEST_SIZE 32               /* bytes */

enum archive_kind {
    ARCHIVE_HEADER = 1,
    ARCHIVE_ROWS = 2,
    ARCHIVE_END = 3,
    ARCHIVE_SETTINGS = 4,
    ARCHIVE_SCAN_END = 5,
    ARCHIVE_PARENT = 6,
    ARCHIVE_EDITS = 7,
    ARCHIVE_METADATA = 8,
    ARCHIVE_TORN = 9,
};

struct archive_totals {
    uint64_t rows, bytes; /* of all ROWS blocks, unpacked */
    uint32_t blocks;      /* ROWS blocks */
};

struct archive {
    FILE *file;
    struct cli_s3 *s3; /* used instead of `file` if the path is an S3 URL */
    char path[ARCHIVE_PATH_MAX];
    char partial[ARCHIVE_PATH_MAX + 8]; /* where a file is written until it is complete */
    bool is_encrypted, is_incremental;
    uint8_t key[ARCHIVE_KEY_SIZE];       /* derived for this archive */
    uint8_t salt[HASH_SEED_SIZE];        /* random, so it identifies the archive */
    uint8_t digest[ARCHIVE_DIGEST_SIZE]; /* of all bytes that were read */
    uint8_t chain[HASH_SEED_SIZE];       /* check of the last block */
    uint64_t at;                         /* bytes of the file so far */
    struct archive_totals totals;
    struct buffer raw, packed;         /* of one block */
    char trouble[ARCHIVE_TROUBLE_MAX]; /* what is wrong, for a person */
};

/* archive_create begins FILE.partial, and encrypts it unless `key` is NULL. False: `trouble` says
 * why. */
bool archive_create(struct archive *archive, const char *path, const uint8_t *key,
                    bool is_incremental);
/* archive_version returns the lowest format version that can represent the archive. */
unsigned archive_version(const struct archive *archive);
/* archive_put appends a block. False: as above, and when ROWS are none. */
bool archive_put(struct archive *archive, enum archive_kind kind, struct slice bytes);
/* archive_finish writes the END block, makes the file durable and gives it its name. */
bool archive_finish(struct archive *archive);

/* archive_identify returns OK if a file begins like an archive, BAD if it does not, and IO with
 * errno set if it cannot be read. */
enum status archive_identify(const char *path) MUST_USE;
/* archive_open opens a file to be read. `key` must be NULL exactly if it is not encrypted. */
bool archive_open(struct archive *archive, const char *path, const uint8_t *key);
/* archive_may_be_encrypted returns whether an archive is encrypted, or is in S3 and unreadable. */
bool archive_may_be_encrypted(const char *path);
/* archive_next reads the next block into `bytes`, which live until the next call. OK; END: that was
 * all, and the totals are right; BAD: `trouble` says what is wrong. */
enum status archive_next(struct archive *archive, enum archive_kind *kind,
                         struct slice *bytes) MUST_USE;

/* archive_close frees everything; what was not finished is removed. */
void archive_close(struct archive *archive);

#endif
