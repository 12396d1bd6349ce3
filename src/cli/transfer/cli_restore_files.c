/* cli_restore_files.c: decides which rows of large files a restore sends, and when. A chunk is sent
 * only with the manifest that lists it, and a manifest only if the archive has all its chunks.
 * Manifests are sent last, so a file never appears without its chunks. The extents get new ids,
 * because the old ones may be waiting for the collector. They keep their ids if the cluster still
 * has the same file. */
#include "cli_backup.h"

#include "rows.h"

/* A file of the archive whose extents are being surveyed. */
struct visit {
    struct cli_restored_files *files;
    struct slice ns;
    json_t *file; /* its offset in `manifests`, its number of missing chunks and its plan */
};

void cli_restored_files_open(struct cli_restored_files *files, const struct cli *cli)
{
    *files = (struct cli_restored_files){
        .cli = cli, .files = json_object(), .extents = json_object(), .buckets = json_object()};
    buffer_init(&files->manifests, SIZE_MAX);
    cli_restore_records_open(&files->records, cli);
}

void cli_restored_files_close(struct cli_restored_files *files)
{
    json_decref(files->files);
    json_decref(files->extents);
    json_decref(files->buckets);
    buffer_close(&files->manifests);
    cli_restore_records_close(&files->records);
}

/* Returns the entry NS/NAME of a map. If there is none, it adds an empty one or returns NULL. */
static json_t *entry_of(json_t *map, struct slice ns, struct slice name, bool adds)
{
    char key[CLI_FULL_NAME_MAX];
    size_t size = cli_full_name(ns, name, key).size;

    if (adds && !json_object_getn(map, key, size))
        (void)json_object_setn_new_nocheck(map, key, size, json_object());
    return json_object_getn(map, key, size);
}

static json_int_t number_of(const json_t *entry, const char *name)
{
    return json_integer_value(json_object_get(entry, name));
}

static void number_add(json_t *entry, const char *name, json_int_t more)
{
    (void)json_object_set_new(entry, name, json_integer(number_of(entry, name) + more));
}

static json_t *extent_of(struct cli_restored_files *files, struct slice ns, const uint8_t *id,
                         bool adds)
{
    return entry_of(files->extents, ns, slice_of(id, FILE_ID_SIZE), adds);
}

/* Returns the packed row that begins at `start`. */
static struct row row_at(const struct buffer *rows, size_t start)
{
    struct reader in = reader_over(slice_of(rows->data + start, rows->size - start));
    struct row row;

    return row_read(&in, &row) == STATUS_OK ? row : (struct row){0};
}

/* --- the survey. Chunks may come before or after their manifest. */

static void survey_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    struct visit *visit = context;
    json_t *extent = extent_of(visit->files, visit->ns, id, true);

    (void)json_object_set(extent, "file", visit->file);
    number_add(visit->file, "missing", (json_int_t)chunks - number_of(extent, "chunks"));
}

void cli_restored_files_survey(struct cli_restored_files *files, const struct row *row,
                               bool is_selected)
{
    struct cli_file_row file = cli_file_row_of(row);
    json_t *entry;

    if (file.kind == ROW_CHUNK) {
        entry = extent_of(files, row->ns, file.id, true);
        number_add(entry, "chunks", 1);
        number_add(json_object_get(entry, "file"), "missing", -1);
    } else if (file.kind == ROW_MANIFEST && is_selected) {
        entry = entry_of(files->files, row->ns, row->name, true);
        (void)json_object_set_new(entry, "offset", json_integer((json_int_t)files->manifests.size));
        files->lacks_memory |= !cli_rows_append(&files->manifests, row);
        (void)file_list_extents(file.meta, file.body, survey_extent,
                                &(struct visit){.files = files, .ns = row->ns, .file = entry});
    }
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

void cli_restored_files_rename(const struct cli_restored_files *files, struct buffer *rows,
                               size_t start)
{
    struct row row = row_at(rows, start);
    struct cli_file_row file = cli_file_row_of(&row);

    if (file.kind == ROW_CHUNK) {
        rename_id(file.id, files->number);
        file_key_rename(rows->data + (row.name.data - rows->data), file.id);
    } else {
        (void)file_list_extents(file.meta, file.body, rename_extent,
                                &(struct renaming){rows->data, files->number});
    }
}

/* --- the plan */

/* Compares a file of the archive with the cluster's, as the replicas would. */
static int plan_compare(const struct cli *cli, const struct row *manifest, enum cli_file_plan *plan)
{
    struct cli_file_row saved = cli_file_row_of(manifest), present;
    struct cli_reply reply;
    struct row row;
    int code = cli_row_read(cli, manifest->ns, manifest->name, &reply, &row);

    present = cli_file_row_of(&row);
    if (slice_equal(present.extents, saved.extents))
        *plan = PLAN_SEND;
    else if (present.origin < saved.revision || cli->options[OPTION_REPLACE])
        *plan = PLAN_RENAME;
    else
        *plan = present.origin > saved.revision ? PLAN_KEEP : PLAN_SKIP;
    cli_reply_close(&reply);
    return code;
}

/* Writes the upload record for the chunks of a file, under the ids that they will have. */
static int plan_record(struct cli_restored_files *files, const struct row *manifest,
                       enum cli_file_plan plan)
{
    struct buffer copy;
    struct row row;
    int code;

    buffer_init(&copy, SIZE_MAX);
    if (!cli_rows_append(&copy, manifest))
        return cli_fail(CLI_FAILURE, NULL, "out of memory");
    if (plan == PLAN_RENAME)
        cli_restored_files_rename(files, &copy, 0);
    row = row_at(&copy, 0);
    code = cli_restore_records_upload(&files->records, &row);
    buffer_close(&copy);
    return code;
}

/* Returns the plan for a file, which is made on the first call. */
static int plan_of(struct cli_restored_files *files, json_t *file, enum cli_file_plan *plan)
{
    struct row manifest = row_at(&files->manifests, (size_t)number_of(file, "offset"));
    int code = CLI_DONE;

    *plan = (enum cli_file_plan)number_of(file, "plan");
    if (*plan != PLAN_NO_FILE)
        return code;
    if (number_of(file, "missing") > 0) {
        cli_file_report("incomplete in the backup", &manifest);
        files->incomplete++;
        *plan = PLAN_SKIP;
    } else {
        code = plan_compare(files->cli, &manifest, plan);
    }
    number_add(file, "plan", *plan);
    return code == CLI_DONE && *plan >= PLAN_SEND ? plan_record(files, &manifest, *plan) : code;
}

static int plan_manifest(struct cli_restored_files *files, json_t *file, const struct row *row,
                         enum cli_file_plan *plan)
{
    int code = plan_of(files, file, plan);

    if (!files->has_sent_chunks) {
        *plan = PLAN_LATER;
    } else if (code == CLI_DONE && *plan == PLAN_SEND) {
        /* If a client has replaced or deleted the file meanwhile, its chunks are being deleted. */
        code = plan_compare(files->cli, row, plan);
        *plan = *plan == PLAN_SEND ? PLAN_SEND : PLAN_KEEP;
    }
    return code;
}

int cli_restored_files_plan(struct cli_restored_files *files, const struct row *row,
                            enum cli_file_plan *plan)
{
    struct cli_file_row kind = cli_file_row_of(row);
    json_t *file = NULL;
    int code = CLI_DONE;

    *plan = PLAN_NO_FILE;
    if (files->lacks_memory)
        return cli_fail(CLI_FAILURE, NULL, "out of memory");
    if (kind.kind == ROW_MANIFEST && (file = entry_of(files->files, row->ns, row->name, false)))
        return plan_manifest(files, file, row, plan);
    if (kind.kind == ROW_CHUNK &&
        (file = json_object_get(extent_of(files, row->ns, kind.id, false), "file")))
        code = plan_of(files, file, plan);
    if ((kind.kind == ROW_CHUNK || kind.kind == ROW_UNUSED) && *plan < PLAN_SEND)
        *plan = PLAN_SKIP;
    return code;
}

/* --- large files that the restore overwrites */

/* Finds out whether a bucket had chunks before the restore sent any. */
static int bucket_has_chunks(struct cli_restored_files *files, struct slice ns, bool *has_chunks)
{
    const json_t *known = json_object_getn(files->buckets, (const char *)ns.data, ns.size);
    char path[CLI_URL_MAX];
    struct writer out = writer_over(path, sizeof path - 1);
    struct cli_reply reply;
    json_t *page;
    int code;

    *has_chunks = json_is_true(known);
    if (known || ns.data[0] == '_')
        return CLI_DONE;
    write_slice(&out, slice_text("/v1/kv/"));
    cli_escape(&out, ns, false);
    write_slice(&out, slice_text("?prefix=%00files%2F&limit=1"));
    path[out.size] = 0;
    code =
        cli_ask_patiently(files->cli, &(struct cli_request){.method = "GET", .path = path}, &reply);
    page = json_loadb((const char *)reply.body.data, reply.body.size, JSON_ALLOW_NUL, NULL);
    *has_chunks = !page || json_array_size(json_object_get(page, "items")) > 0 ||
                  json_is_string(json_object_get(page, "next"));
    (void)json_object_setn_new_nocheck(files->buckets, (const char *)ns.data, ns.size,
                                       json_boolean(*has_chunks));
    json_decref(page);
    cli_reply_close(&reply);
    return code;
}

int cli_restored_files_displace(struct cli_restored_files *files, const struct row *row)
{
    struct cli_file_row saved = cli_file_row_of(row), present;
    struct cli_reply reply;
    struct row old;
    bool has_chunks;
    int code;

    if (saved.kind == ROW_EVENTUAL)
        return CLI_DONE;
    code = bucket_has_chunks(files, row->ns, &has_chunks);
    if (code != CLI_DONE || saved.kind == ROW_CHUNK || (!has_chunks && saved.kind != ROW_MANIFEST))
        return code;
    code = cli_row_read(files->cli, row->ns, row->name, &reply, &old);
    present = cli_file_row_of(&old);
    if (present.kind == ROW_MANIFEST && !slice_equal(present.extents, saved.extents) &&
        (present.origin < saved.revision || files->cli->options[OPTION_REPLACE]))
        code = cli_restore_records_displace(&files->records, &old);
    cli_reply_close(&reply);
    return code;
}
