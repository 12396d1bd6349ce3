/* backup_save_files.c: makes the large files of a backup complete. The chunks and the manifest of a
 * file are in different partitions, so a backup reads them at different times, and misses chunks of
 * a file that is written meanwhile. Manifests are therefore held back until all other rows are in
 * the archive. Missing chunks are then read one by one. If one no longer exists, the file has been
 * replaced or deleted, and the backup takes its current version instead. With a snapshot,
 * that happens only if S3 has erased the version, because a deleted chunk can still be read. */
#include "backup_impl.h"

#define FILE_VERSIONS_MAX 10u /* of one file that are tried */

/* To save memory, the chunks whose keys differ only in the last hexadecimal digit share one bit
 * mask. This returns the key of that mask, and sets the bit of the chunk. */
static struct slice saved_mask_key(struct slice ns, struct slice name,
                                   uint8_t buffer[FULL_NAME_MAX], uint16_t *bit)
{
    struct slice key = backup_full_name(ns, name, buffer);
    uint8_t digit = key.data[--key.size];

    *bit = (uint16_t)(1u << ((digit <= '9' ? digit - '0' : digit - 'a' + 10) & 15));
    return key;
}

void backup_files_note_chunk(struct backup_save *save, const struct row *chunk)
{
    uint8_t buffer[FULL_NAME_MAX];
    uint16_t bit;
    struct slice key = saved_mask_key(chunk->ns, chunk->name, buffer, &bit);
    uint16_t *mask = backup_entry(&save->base, &save->files.chunks, key, sizeof *mask);

    if (mask)
        *mask |= bit;
}

static bool saved_has_chunk(const struct backup_save *save, struct slice ns, struct slice name)
{
    uint8_t buffer[FULL_NAME_MAX];
    uint16_t bit;
    const uint16_t *mask = map_get(&save->files.chunks, saved_mask_key(ns, name, buffer, &bit));

    return mask && (*mask & bit);
}

/* Returns the manifest that the scan has found for the file that is being completed. */
static struct row saved_scanned(const struct backup_save *save)
{
    return backup_row_at(&save->files.manifests, save->files.at);
}

static uint64_t saved_revision(struct row row)
{
    return backup_row_info(&row, 0).revision;
}

/* Makes a row the version of the file that is to be completed. */
static void saved_try_version(struct backup_save *save, const struct row *row)
{
    struct row_info info = backup_row_info(row, save->base.now_ms);

    save->files.versions++;
    save->files.version.size = 0;
    if (row->object.size > 0)
        backup_append(&save->base, &save->files.version, row);
    backup_walk_start(&save->base, &save->files.walk, &info);
}

/* Saves that version, and moves on to the next file. */
static void saved_finish(struct backup_save *save)
{
    struct row scanned = saved_scanned(save), version = backup_row_at(&save->files.version, 0);

    save->later += save->snapshot && saved_revision(version) != saved_revision(scanned);
    if (version.object.size > 0)
        backup_save_enqueue(save, &version);
    save->files.at += row_size(&scanned);
    save->files.versions = 0;
}

/* The manifest of an incomplete file is saved too, so that a restore can name the file. */
static void saved_finish_incomplete(struct backup_save *save)
{
    struct row scanned = saved_scanned(save);

    if (save->base.on_incomplete)
        save->base.on_incomplete(save->base.flow.context, &scanned);
    save->incomplete++;
    saved_finish(save);
}

static void saved_take_version(struct backup_flow *flow, const struct result *result)
{
    struct backup_save *save = (struct backup_save *)flow;
    uint64_t previous = saved_revision(backup_row_at(&save->files.version, 0));
    struct row row = backup_found_row(result);

    saved_try_version(save, &row);
    if (saved_revision(row) == previous)
        saved_finish_incomplete(save);
}

static void saved_take_chunk(struct backup_flow *flow, const struct result *result)
{
    struct backup_save *save = (struct backup_save *)flow;
    struct row chunk = backup_found_row(result), scanned = saved_scanned(save);

    if (backup_row_info(&chunk, flow->now_ms).kind == ROW_CHUNK)
        backup_save_enqueue(save, &chunk);
    else if (save->files.versions < FILE_VERSIONS_MAX)
        backup_ask_row(flow, scanned.ns, scanned.name, 0, saved_take_version);
    else
        saved_finish_incomplete(save);
}

void backup_files_complete(struct backup_save *save)
{
    struct row scanned = saved_scanned(save);
    struct slice chunk;

    if (save->files.versions == 0)
        saved_try_version(save, &scanned);
    chunk = backup_walk_next(&save->base, &save->files.walk);
    if (chunk.size == 0)
        saved_finish(save);
    else if (!saved_has_chunk(save, scanned.ns, chunk))
        backup_ask_row(&save->base, scanned.ns, chunk, save->snapshot, saved_take_chunk);
}
