/* cli_chain_read.c: applies the edits of an incremental archive to the rows of its parent. All
 * archives of a chain are read side by side, so memory does not depend on the number of rows. */
#include "cli_chain.h"

#include <stdlib.h>

#include "rows.h"

static const struct chain_item CHAIN_BAD = {.status = STATUS_BAD};

static bool chain_fail(struct chain_reader *chain, const char *reason)
{
    snprintf(chain->archive.trouble, ARCHIVE_TROUBLE_MAX, "%.500s %.500s", chain->archive.path,
             reason);
    return false;
}

static bool chain_fail_like_parent(struct chain_reader *chain)
{
    memcpy(chain->archive.trouble, chain->parent->archive.trouble, ARCHIVE_TROUBLE_MAX);
    return false;
}

static bool chain_fail_replaced(struct chain_reader *chain)
{
    return chain_fail(chain->parent, "was replaced: it is not the archive on which the next "
                                     "incremental backup is based") ||
           chain_fail_like_parent(chain);
}

/* Reads the PARENT block, and opens the archives that precede `chain`. */
static bool chain_open_parents(struct chain_reader *chain, const uint8_t *key, unsigned length)
{
    const char *slash = strrchr(chain->archive.path, '/');
    char path[ARCHIVE_PATH_MAX];
    struct slice bytes, salt, name;
    enum archive_kind kind;
    struct reader in;

    if (!chain->archive.is_incremental)
        return true;
    if (archive_next(&chain->archive, &kind, &bytes) == STATUS_BAD)
        return false;
    in = reader_over(bytes);
    salt = read_slice(&in, HASH_SEED_SIZE);
    read_bytes(&in, chain->parent_digest, ARCHIVE_DIGEST_SIZE);
    name = read_slice(&in, reader_left(&in));
    if (kind != ARCHIVE_PARENT || name.size == 0 || memchr(name.data, '/', name.size) ||
        length == CHAIN_LENGTH_MAX)
        return chain_fail(chain, "is damaged: it names no valid parent");
    snprintf(path, sizeof(path), "%.*s%.*s", slash ? (int)(slash + 1 - chain->archive.path) : 0,
             chain->archive.path, (int)name.size, (const char *)name.data);
    chain->parent = calloc(1, sizeof(*chain));
    if (!chain->parent)
        return chain_fail(chain, "cannot be read: out of memory");
    if (!archive_open(&chain->parent->archive, path, key)) {
        snprintf(chain->archive.trouble, ARCHIVE_TROUBLE_MAX,
                 "an incremental backup needs its parent: %.900s", chain->parent->archive.trouble);
        return false;
    }
    if (memcmp(chain->parent->archive.salt, salt.data, salt.size) != 0)
        return chain_fail_replaced(chain);
    return chain_open_parents(chain->parent, key, length + 1) || chain_fail_like_parent(chain);
}

bool chain_open(struct chain_reader *chain, const char *path, const uint8_t *key)
{
    *chain = (struct chain_reader){.block.max = ARCHIVE_BLOCK_MAX};
    return archive_open(&chain->archive, path, key) && chain_open_parents(chain, key, 1);
}

static struct chain_item chain_step(struct chain_reader *chain);

/* Returns the parent's next row, or its end. */
static struct chain_item chain_parent_row(struct chain_reader *chain)
{
    struct chain_item item;

    do
        item = chain_step(chain->parent);
    while (item.status == STATUS_OK && item.kind != ARCHIVE_ROWS);
    if (item.status == STATUS_BAD)
        (void)chain_fail_like_parent(chain);
    return item;
}

/* Reads the rest of the parent, because its digest covers all of it. */
static bool chain_check_parent(struct chain_reader *chain)
{
    enum status status;

    while ((status = chain_parent_row(chain).status) == STATUS_OK)
        continue;
    return status == STATUS_END &&
           (memcmp(chain->parent->archive.digest, chain->parent_digest, ARCHIVE_DIGEST_SIZE) == 0 ||
            chain_fail_replaced(chain));
}

static struct chain_item chain_invalid_edit(struct chain_reader *chain)
{
    (void)chain_fail(chain, "is damaged: it contains an invalid edit");
    return CHAIN_BAD;
}

/* Returns the next row that the current edit copies. */
static struct chain_item chain_copy_row(struct chain_reader *chain)
{
    struct chain_item item = chain_parent_row(chain);

    for (; chain->skip > 0 && item.status == STATUS_OK; chain->skip--)
        item = chain_parent_row(chain);
    chain->copy--;
    return item.status == STATUS_END ? chain_invalid_edit(chain) : item;
}

/* Returns the next item. Its bytes are valid until the next call. */
static struct chain_item chain_step(struct chain_reader *chain)
{
    struct chain_item item = {.status = STATUS_OK, .kind = ARCHIVE_ROWS};
    struct row row;

    while (chain->copy == 0 && reader_left(&chain->rows) == 0) {
        if (reader_left(&chain->edits) > 0) {
            chain->skip = read_u32(&chain->edits);
            chain->copy = read_u32(&chain->edits);
            chain->rows = reader_over(read_slice(&chain->edits, read_u32(&chain->edits)));
            if (chain->edits.is_bad || (chain->skip > 0 && chain->copy == 0))
                return chain_invalid_edit(chain);
            continue;
        }
        item.status = archive_next(&chain->archive, &item.kind, &item.bytes);
        if (item.status == STATUS_END && chain->parent && !chain_check_parent(chain))
            return CHAIN_BAD;
        if (item.status != STATUS_OK || (item.kind != ARCHIVE_ROWS && item.kind != ARCHIVE_EDITS))
            return item;
        *(item.kind == ARCHIVE_ROWS ? &chain->rows : &chain->edits) = reader_over(item.bytes);
    }
    if (chain->copy > 0)
        return chain_copy_row(chain);
    item.bytes.data = chain->rows.data + chain->rows.at;
    if (row_read(&chain->rows, &row) != STATUS_OK)
        return chain_invalid_edit(chain);
    return (struct chain_item){STATUS_OK, ARCHIVE_ROWS, {item.bytes.data, row_size(&row)}};
}

/* Like the blocks that a backup writes, a block exceeds SCAN_BYTES_MAX only if it has one row. */
static enum status chain_gather(struct chain_reader *chain, enum archive_kind *kind,
                                struct slice *bytes)
{
    struct chain_item item = chain->has_ahead ? chain->ahead : chain_step(chain);
    struct buffer *block = &chain->block;

    block->size = 0;
    while (item.status == STATUS_OK && item.kind == ARCHIVE_ROWS &&
           (block->size == 0 || block->size + item.bytes.size <= SCAN_BYTES_MAX)) {
        if (!buffer_append(block, item.bytes.data, item.bytes.size)) {
            (void)chain_fail(chain, "cannot be read: out of memory");
            return STATUS_BAD;
        }
        chain->totals.rows++;
        chain->totals.bytes += item.bytes.size;
        item = chain_step(chain);
    }
    chain->ahead = item;
    chain->has_ahead = block->size > 0;
    *kind = chain->has_ahead ? ARCHIVE_ROWS : item.kind;
    *bytes = chain->has_ahead ? buffer_slice(block) : item.bytes;
    return chain->has_ahead ? STATUS_OK : item.status;
}

enum status chain_next(struct chain_reader *chain, enum archive_kind *kind, struct slice *bytes)
{
    enum status status;

    if (chain->parent)
        return chain_gather(chain, kind, bytes);
    status = archive_next(&chain->archive, kind, bytes);
    chain->totals = chain->archive.totals;
    return status;
}

void chain_close(struct chain_reader *chain)
{
    if (chain->parent)
        chain_close(chain->parent);
    free(chain->parent);
    chain->parent = NULL;
    buffer_close(&chain->block);
    archive_close(&chain->archive);
}
