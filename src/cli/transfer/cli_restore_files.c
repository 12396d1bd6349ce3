/* cli_restore_files.c: decides which rows of large files a restore sends. A chunk is sent only with
 * the manifest that lists it, and a manifest only if the archive has all its chunks. The extents
 * get new ids, because the old ones may be waiting for the collector. They keep their ids if the
 * cluster still has the same file. */
#include "cli_backup.h"

#include <stdio.h>

#include "crdt.h"
#include "rows.h"

#define FULL_NAME_MAX (NS_SIZE_MAX + 1 + KEY_SIZE_MAX)

/* A file in `files`, and the namespace of the row that is being processed. */
struct visit {
    struct cli_restored_files *files;
    struct slice ns;
    json_t *file; /* path, revision, the number of missing chunks and, once it is made, the plan */
    bool has_extents, is_same; /* about the cluster's file */
};

void cli_restored_files_open(struct cli_restored_files *files, const struct cli *cli)
{
    *files =
        (struct cli_restored_files){.cli = cli, .files = json_object(), .extents = json_object()};
}

void cli_restored_files_close(struct cli_restored_files *files)
{
    json_decref(files->files);
    json_decref(files->extents);
}

/* Returns the entry NS/NAME of a map. If there is none, it adds an empty one or returns NULL. */
static json_t *entry_of(json_t *map, struct slice ns, struct slice name, bool adds)
{
    char key[FULL_NAME_MAX];
    struct writer out = writer_over(key, sizeof key);

    write_slice(&out, ns);
    write_u8(&out, '/');
    write_slice(&out, name);
    if (adds && !json_object_getn(map, key, out.size))
        (void)json_object_setn_new_nocheck(map, key, out.size, json_object());
    return json_object_getn(map, key, out.size);
}

static json_int_t number_of(const json_t *entry, const char *name)
{
    return json_integer_value(json_object_get(entry, name));
}

static void number_add(json_t *entry, const char *name, json_int_t more)
{
    (void)json_object_set_new(entry, name, json_integer(number_of(entry, name) + more));
}

/* Returns the value of a strong key, or NULL. Its slices point into the row. */
static const struct crdt_value *value_of(const struct row *row, uint64_t *revision)
{
    static struct crdt_object object;
    static struct crdt_order order;

    if (crdt_object_decode(row->object, &object) != STATUS_OK || !crdt_order_is_closed(&object) ||
        crdt_object_is_dead(&object, 0))
        return NULL;
    *revision = crdt_order_revision(&object);
    crdt_order_open(&object, &order);
    return object.values;
}

/* --- the survey. Chunks may come before or after their manifest. */

static void survey_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    struct visit *visit = context;
    json_t *extent = entry_of(visit->files->extents, visit->ns, slice_of(id, FILE_ID_SIZE), true);

    (void)json_object_set(extent, "file", visit->file);
    number_add(visit->file, "missing", (json_int_t)chunks - number_of(extent, "chunks"));
}

void cli_restored_files_survey(struct cli_restored_files *files, const struct row *row,
                               bool is_selected)
{
    uint8_t id[FILE_ID_SIZE];
    bool is_chunk = file_key_extent(row->name, id) && row->name.size > FILE_MARKER_SIZE;
    uint64_t revision = 0;
    const struct crdt_value *value = is_chunk || is_selected ? value_of(row, &revision) : NULL;
    json_t *entry;

    if (value && is_chunk) {
        entry = entry_of(files->extents, row->ns, slice_of(id, sizeof id), true);
        number_add(entry, "chunks", 1);
        number_add(json_object_get(entry, "file"), "missing", -1);
    } else if (value && file_list_extents(value->meta, value->body, NULL, NULL)) {
        entry = entry_of(files->files, row->ns, row->name, true);
        (void)json_object_set_new(
            entry, "path", json_stringn_nocheck((const char *)row->name.data, row->name.size));
        number_add(entry, "revision", (json_int_t)revision);
        (void)file_list_extents(value->meta, value->body, survey_extent,
                                &(struct visit){.files = files, .ns = row->ns, .file = entry});
    }
}

/* --- the plan */

static void plan_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    struct visit *visit = context;
    json_t *extent = entry_of(visit->files->extents, visit->ns, slice_of(id, FILE_ID_SIZE), false);

    (void)chunks;
    visit->has_extents = true;
    visit->is_same |= json_object_get(extent, "file") == visit->file;
}

/* Compares a file of the archive with the cluster's, as the replicas would. */
static int plan_make(struct cli_restored_files *files, struct slice ns, json_t *file)
{
    const json_t *text = json_object_get(file, "path");
    struct slice path = slice_of(json_string_value(text), json_string_length(text));
    struct visit visit = {.files = files, .ns = ns, .file = file};
    uint64_t origin, revision = (uint64_t)number_of(file, "revision");
    int code = cli_row_origin(files->cli, &(struct row){.ns = ns, .name = path}, &origin,
                              plan_extent, &visit);
    enum cli_file_plan plan = origin > revision ? PLAN_KEEP : PLAN_SKIP;

    if (number_of(file, "missing") > 0) {
        fprintf(stderr, "incomplete in the backup: %.*s/", (int)ns.size, (const char *)ns.data);
        cli_plain(stderr, path, false);
        fputc('\n', stderr);
        files->incomplete++;
        plan = PLAN_SKIP;
    } else if (visit.is_same) {
        plan = PLAN_SEND;
    } else if (origin < revision || files->cli->options[OPTION_REPLACE]) {
        plan = PLAN_RENAME;
    }
    number_add(file, "plan", plan);
    number_add(file, "displaces", plan == PLAN_RENAME && visit.has_extents);
    return code;
}

/* Overwriting the manifest of the cluster's file would leave its chunks behind. */
static int plan_delete(const struct cli *cli, const struct row *row)
{
    char path[CLI_URL_MAX];
    struct writer out = writer_over(path, sizeof path - 1);
    struct cli_reply reply;
    int code;

    write_slice(&out, slice_text("/v1/files/"));
    cli_escape(&out, row->ns, false);
    write_u8(&out, '/');
    cli_escape(&out, row->name, false);
    path[out.size] = 0;
    code = cli_ask_patiently(cli, &(struct cli_request){.method = "DELETE", .path = path}, &reply);
    cli_reply_close(&reply);
    return code;
}

int cli_restored_files_plan(struct cli_restored_files *files, const struct row *row,
                            enum cli_file_plan *plan)
{
    uint8_t id[FILE_ID_SIZE];
    bool is_reserved = file_key_extent(row->name, id);
    json_t *file = entry_of(files->files, row->ns, row->name, false);
    int code = CLI_DONE;

    if (is_reserved && row->name.size > FILE_MARKER_SIZE)
        file = json_object_get(entry_of(files->extents, row->ns, slice_of(id, sizeof id), false),
                               "file");
    if (file && number_of(file, "plan") == PLAN_NO_FILE)
        code = plan_make(files, row->ns, file);
    *plan = (enum cli_file_plan)number_of(file, "plan");
    if (is_reserved && *plan < PLAN_SEND)
        *plan = PLAN_SKIP;
    if (code == CLI_DONE && !is_reserved && number_of(file, "displaces"))
        code = plan_delete(files->cli, row);
    return code;
}

/* --- new ids */

struct renaming {
    uint8_t *packed;
    uint64_t number;
};

static void rename_id(uint8_t id[FILE_ID_SIZE], uint64_t number)
{
    bytes_store_u64(id + 8, bytes_load_u64(id + 8) ^ number);
}

static void rename_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    const struct renaming *renaming = context;

    (void)chunks;
    rename_id(renaming->packed + (id - renaming->packed), renaming->number);
}

void cli_restored_files_rename(uint8_t *packed, size_t size, uint64_t number)
{
    struct reader in = reader_over(slice_of(packed, size));
    const struct crdt_value *value;
    uint8_t id[FILE_ID_SIZE];
    uint64_t revision;
    struct row row;

    if (row_read(&in, &row) != STATUS_OK)
        return;
    if (file_key_extent(row.name, id)) {
        rename_id(id, number);
        file_key_rename(packed + (row.name.data - packed), id);
    } else if ((value = value_of(&row, &revision))) {
        (void)file_list_extents(value->meta, value->body, rename_extent,
                                &(struct renaming){packed, number});
    }
}
