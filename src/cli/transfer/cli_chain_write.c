/* cli_chain_write.c: writes the rows of a backup, either whole or as edits of a parent's rows. Two
 * scans of a cluster return unchanged rows in the same order, so a greedy diff suffices: a row is
 * copied if the parent has the same bytes after the last row that was copied. Any other order costs
 * only space.
 *
 * The rows after a parent's SCAN_END block are not copied during the scan. They include file chunks
 * that the parent's scan missed, and copying one of those would skip the whole parent. */
#include "cli_chain.h"

#include <sodium.h>
#include <stdlib.h>

#include "hash.h"
#include "rows.h"

#define EDIT_HEAD 12u /* bytes */
#define NOT_FOUND UINT32_MAX

static bool writer_fail(struct chain_writer *writer, const char *reason)
{
    snprintf(writer->archive.trouble, ARCHIVE_TROUBLE_MAX, "%s", reason);
    return false;
}

/* Returns the next packed row, or an empty slice if there is none or it is invalid. */
static struct slice writer_next_row(struct reader *in)
{
    size_t start = in->at;
    struct row row;

    return row_read(in, &row) == STATUS_OK ? slice_of(in->data + start, in->at - start)
                                           : SLICE_NONE;
}

/* --- the index of the parent's rows */

static size_t index_count(const struct chain_writer *writer)
{
    return writer->fingerprints.size / sizeof(struct hash16);
}

static const uint8_t *index_fingerprint(const struct chain_writer *writer, uint32_t position)
{
    return writer->fingerprints.data + (size_t)position * sizeof(struct hash16);
}

static bool index_add(struct chain_writer *writer, struct slice rows)
{
    struct reader in = reader_over(rows);

    for (struct slice row; (row = writer_next_row(&in)).size > 0;) {
        struct hash16 hash = hash_sip128(writer->seed, row.data, row.size);

        if (!buffer_append(&writer->fingerprints, &hash, sizeof(hash)))
            return false;
    }
    return true;
}

static bool index_fill_slots(struct chain_writer *writer)
{
    writer->slot_count = index_count(writer) * 3 / 2 + 1;
    writer->slots = calloc(writer->slot_count, sizeof(*writer->slots));
    for (uint32_t i = 0; writer->slots && i < index_count(writer); i++) {
        size_t slot = bytes_load_u64(index_fingerprint(writer, i)) % writer->slot_count;

        while (writer->slots[slot] != 0)
            slot = (slot + 1) % writer->slot_count;
        writer->slots[slot] = i + 1;
    }
    return writer->slots;
}

static bool index_build(struct chain_writer *writer, struct chain_reader *parent)
{
    enum status status = STATUS_OK;
    bool has_memory = true;
    enum archive_kind kind;
    struct slice bytes;

    randombytes_buf(writer->seed, sizeof(writer->seed));
    buffer_init(&writer->fingerprints, (size_t)(NOT_FOUND - 1) * sizeof(struct hash16));
    writer->limit = NOT_FOUND;
    while (has_memory && (status = chain_next(parent, &kind, &bytes)) == STATUS_OK) {
        if (kind == ARCHIVE_SCAN_END)
            writer->limit = (uint32_t)index_count(writer);
        has_memory = kind != ARCHIVE_ROWS || index_add(writer, bytes);
    }
    if (status == STATUS_BAD)
        return writer_fail(writer, parent->archive.trouble);
    return (has_memory && index_fill_slots(writer)) ||
           writer_fail(writer, "out of memory for the index of the previous backup");
}

/* Returns the position from which a row can be copied, or NOT_FOUND. */
static uint32_t index_find(const struct chain_writer *writer, struct slice row)
{
    struct hash16 hash = hash_sip128(writer->seed, row.data, row.size);

    for (size_t slot = bytes_load_u64(hash.bytes) % writer->slot_count; writer->slots[slot] != 0;
         slot = (slot + 1) % writer->slot_count) {
        uint32_t position = writer->slots[slot] - 1;

        if (position >= writer->next && position < writer->limit &&
            memcmp(index_fingerprint(writer, position), &hash, sizeof(hash)) == 0)
            return position;
    }
    return NOT_FOUND;
}

/* --- edits */

static bool edits_write_block(struct chain_writer *writer)
{
    struct slice edits = buffer_slice(&writer->edits);

    writer->edits.size = 0;
    return edits.size == 0 || archive_put(&writer->archive, ARCHIVE_EDITS, edits);
}

/* Ends the current edit with a new row, which may be empty. */
static bool edits_add(struct chain_writer *writer, struct slice row)
{
    struct writer out;

    if (writer->copy == 0 && row.size == 0)
        return true;
    if (writer->edits.size + EDIT_HEAD + row.size > SCAN_BYTES_MAX && !edits_write_block(writer))
        return false;
    out = buffer_writer(&writer->edits, EDIT_HEAD + row.size);
    if (!out.data)
        return writer_fail(writer, "out of memory");
    write_u32(&out, writer->skip);
    write_u32(&out, writer->copy);
    write_u32(&out, (uint32_t)row.size);
    write_slice(&out, row);
    writer->edits.size += out.size;
    writer->skip = writer->copy = 0;
    return true;
}

static bool edits_put_row(struct chain_writer *writer, struct slice row)
{
    uint32_t position = index_find(writer, row);

    if (position == NOT_FOUND)
        return edits_add(writer, row);
    if (position > writer->next && !edits_add(writer, SLICE_NONE))
        return false;
    writer->skip += position - writer->next;
    writer->copy++;
    writer->next = position + 1;
    return true;
}

static bool edits_flush(struct chain_writer *writer)
{
    return edits_add(writer, SLICE_NONE) && edits_write_block(writer);
}

/* --- the archive */

static bool writer_name_parent(struct chain_writer *writer, const struct archive *parent)
{
    const char *slash = strrchr(parent->path, '/');
    struct writer out = writer_local(HASH_SEED_SIZE + ARCHIVE_DIGEST_SIZE + ARCHIVE_PATH_MAX);

    write_bytes(&out, parent->salt, sizeof(parent->salt));
    write_bytes(&out, parent->digest, sizeof(parent->digest));
    write_slice(&out, slice_text(slash ? slash + 1 : parent->path));
    return archive_put(&writer->archive, ARCHIVE_PARENT, writer_done(&out));
}

bool chain_create(struct chain_writer *writer, const char *path, const uint8_t *key,
                  const char *parent)
{
    struct chain_reader reader;
    bool is_created;

    if (!parent)
        return archive_create(&writer->archive, path, key, false);
    buffer_init(&writer->edits, ARCHIVE_BLOCK_MAX);
    is_created =
        (chain_open(&reader, parent, key) || writer_fail(writer, reader.archive.trouble)) &&
        index_build(writer, &reader) && archive_create(&writer->archive, path, key, true) &&
        writer_name_parent(writer, &reader.archive);
    chain_close(&reader);
    return is_created;
}

bool chain_put(struct chain_writer *writer, struct slice rows)
{
    struct reader in = reader_over(rows);

    for (struct slice row; (row = writer_next_row(&in)).size > 0; writer->totals.rows++)
        if (writer->archive.is_incremental && !edits_put_row(writer, row))
            return false;
    if (!reader_is_done(&in))
        return writer_fail(writer, "the response contains an invalid row");
    writer->totals.bytes += rows.size;
    return writer->archive.is_incremental || archive_put(&writer->archive, ARCHIVE_ROWS, rows);
}

bool chain_end_scan(struct chain_writer *writer)
{
    writer->limit = NOT_FOUND;
    return edits_flush(writer) && archive_put(&writer->archive, ARCHIVE_SCAN_END, slice_text(""));
}

bool chain_finish(struct chain_writer *writer)
{
    return edits_flush(writer) && archive_finish(&writer->archive);
}

void chain_writer_close(struct chain_writer *writer)
{
    archive_close(&writer->archive);
    buffer_close(&writer->fingerprints);
    buffer_close(&writer->edits);
    free(writer->slots);
    writer->slots = NULL;
}
