/* cli_backup_files.c: makes the large files of a backup complete. The chunks and the manifest of a
 * file are in different partitions, so a backup reads them at different times, and misses chunks of
 * a file that is written meanwhile. Manifests are therefore held back until all other rows are in
 * the archive. Missing chunks are then read one by one. If one no longer exists, the file has been
 * replaced or deleted, and the backup takes its current version instead. With a snapshot,
 * that happens only if S3 has erased the version, because a deleted chunk can still be read. */
#include <stdio.h>

#include "cli_backup.h"
#include "rows.h"

#define VERSIONS_MAX 10u /* of one file that are tried */

/* One attempt to complete a file. */
struct completion {
    struct cli_large *large;
    struct slice ns;
    bool is_short; /* a chunk does not exist */
};

void cli_saved_files_open(struct cli_saved_files *files)
{
    *files = (struct cli_saved_files){.chunks = json_object()};
    buffer_init(&files->manifests, SIZE_MAX);
}

void cli_saved_files_close(struct cli_saved_files *files)
{
    buffer_close(&files->manifests);
    json_decref(files->chunks);
}

/* Returns whether a chunk is in the archive, and then notes that it is if `adds`. To save memory,
 * the chunks whose keys differ only in the last hexadecimal digit share one bit mask. */
static bool chunk_is_saved(struct cli_saved_files *files, const struct row *chunk, bool adds)
{
    char key[CLI_FULL_NAME_MAX];
    size_t size = cli_full_name(chunk->ns, chunk->name, key).size - 1;
    json_int_t mask = json_integer_value(json_object_getn(files->chunks, key, size));
    json_int_t bit = 1 << ((key[size] <= '9' ? key[size] - '0' : key[size] - 'a' + 10) & 15);

    if (adds)
        (void)json_object_setn_new_nocheck(files->chunks, key, size, json_integer(mask | bit));
    return mask & bit;
}

void cli_saved_files_add(struct cli_large *large, const struct row *row)
{
    enum cli_row_kind kind = cli_file_row_of(row).kind;

    if (kind == ROW_CHUNK)
        (void)chunk_is_saved(&large->files, row, true);
    if (kind != ROW_MANIFEST)
        cli_large_add(large, row);
    else if (!cli_rows_append(&large->files.manifests, row))
        large->code = cli_fail(CLI_FAILURE, NULL, "out of memory");
}

static void complete_chunk(struct completion *completion, struct slice key)
{
    struct cli_large *large = completion->large;
    struct row row = {.ns = completion->ns, .name = key};
    struct cli_reply reply;

    if (chunk_is_saved(&large->files, &row, false))
        return;
    cli_large_read_chunk(large, completion->ns, key, &reply, &row);
    if (cli_file_row_of(&row).kind == ROW_CHUNK)
        cli_saved_files_add(large, &row);
    else
        completion->is_short = true;
    cli_reply_close(&reply);
}

static void complete_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    struct completion *completion = context;
    char key[CLI_CHUNK_KEY_SIZE + 1] = FILE_RESERVED;

    file_key_rename((uint8_t *)key, id);
    for (uint32_t i = 0; i < chunks && !completion->is_short && completion->large->code == CLI_DONE;
         i++) {
        (void)snprintf(key + FILE_MARKER_SIZE - 1, sizeof key - FILE_MARKER_SIZE + 1, "/%08x", i);
        complete_chunk(completion, slice_of(key, CLI_CHUNK_KEY_SIZE));
    }
}

/* Returns whether the archive now has all chunks that a row lists. */
static bool complete_row(struct cli_large *large, const struct row *row)
{
    struct completion completion = {.large = large, .ns = row->ns};
    struct cli_file_row file = cli_file_row_of(row);

    if (file.kind == ROW_MANIFEST)
        (void)file_list_extents(file.meta, file.body, complete_extent, &completion);
    return !completion.is_short;
}

/* The manifest of an incomplete file is saved too, so that a restore can name the file. */
static void complete_file(struct cli_large *large, const struct row *held)
{
    struct cli_reply reply = {0};
    struct row row = *held;

    for (unsigned versions = 1; !complete_row(large, &row) && large->code == CLI_DONE; versions++) {
        uint64_t revision = cli_file_row_of(&row).revision;

        if (versions < VERSIONS_MAX) {
            cli_reply_close(&reply);
            large->code = cli_row_read(large->cli, held->ns, held->name, &reply, &row);
        }
        if (cli_file_row_of(&row).revision == revision) {
            cli_file_report("incomplete", held);
            large->files.incomplete++;
            break;
        }
    }
    large->files.later +=
        large->snapshot && cli_file_row_of(&row).revision != cli_file_row_of(held).revision;
    if (large->code == CLI_DONE && row.object.size > 0)
        cli_large_add(large, &row);
    cli_reply_close(&reply);
}

void cli_saved_files_finish(struct cli_large *large)
{
    const struct buffer *manifests = &large->files.manifests;
    struct reader in = reader_over(slice_of(manifests->data, manifests->size));

    for (struct row row; large->code == CLI_DONE && row_read(&in, &row) == STATUS_OK;)
        complete_file(large, &row);
}
