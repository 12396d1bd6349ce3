/* cli_file_rows.c: recognizes the rows of large files, for backups and restores. */
#include <stdio.h>
#include <time.h>

#include "cli_backup.h"
#include "crdt.h"
#include "rows.h"

struct slice cli_full_name(struct slice ns, struct slice name, char buffer[CLI_FULL_NAME_MAX])
{
    struct writer out = writer_over(buffer, CLI_FULL_NAME_MAX);

    write_slice(&out, ns);
    write_u8(&out, '/');
    write_slice(&out, name);
    return writer_done(&out);
}

void cli_file_report(const char *label, const struct row *row)
{
    fprintf(stderr, "%s: %.*s/", label, (int)row->ns.size, (const char *)row->ns.data);
    cli_plain(stderr, row->name, false);
    fputc('\n', stderr);
}

/* The extents are the end of a manifest, and each begins with its id. */
static void note_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    struct cli_file_row *file = context;

    (void)chunks;
    if (file->extents.size == 0)
        file->extents = slice_of(id, (size_t)(file->body.data + file->body.size - id));
}

static bool is_chunk_or_marker(struct slice name, uint8_t id[FILE_ID_SIZE])
{
    return (name.size == FILE_MARKER_SIZE || name.size == CLI_CHUNK_KEY_SIZE) &&
           file_key_extent(name, id) && name.data[FILE_MARKER_SIZE - 1] == '/';
}

struct cli_file_row cli_file_row_of(const struct row *row)
{
    static struct crdt_object object;
    static struct crdt_order order;
    struct cli_file_row file = {.kind = ROW_EVENTUAL};
    bool is_live;

    if (crdt_object_decode(row->object, &object) != STATUS_OK || !crdt_order_is_closed(&object))
        return file;
    file.kind = ROW_STRONG;
    file.revision = crdt_order_revision(&object);
    is_live = !crdt_object_is_dead(&object, cli_cluster_ms());
    if (is_live) {
        crdt_order_open(&object, &order);
        file.origin = crdt_order_origin(&order);
        file.meta = object.values[0].meta;
        file.body = object.values[0].body;
    }
    if (is_chunk_or_marker(row->name, file.id))
        file.kind = is_live && row->name.size == CLI_CHUNK_KEY_SIZE ? ROW_CHUNK : ROW_UNUSED;
    else if (is_live && file_list_extents(file.meta, file.body, note_extent, &file))
        file.kind = ROW_MANIFEST;
    return file;
}
