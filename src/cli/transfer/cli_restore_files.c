/* cli_restore_files.c: decides which rows of large files a restore sends, and when. A chunk is sent
 * only with the manifest that lists it, and a manifest only if the archive has all its chunks.
 * Manifests are sent last, so a file never appears without its chunks. Their extents always get new
 * ids, because the collector may be deleting the old ones. If the cluster has the same file, only
 * the chunks are sent, under the ids that they have there. */
#include "cli_backup.h"

#include <stdio.h>

#include "ensure.h"
#include "field.h"
#include "rows.h"

/* A file of the archive whose extents are being surveyed. */
struct visit {
    struct cli_restored_files *files;
    struct slice ns;
    json_t *file; /* its offset in `manifests`, number of missing chunks, plan and mask */
};

void cli_restored_files_open(struct cli_restored_files *files, const struct cli *cli)
{
    *files = (struct cli_restored_files){
        .cli = cli, .files = json_object(), .extents = json_object(), .buckets = json_object()};
    buffer_init(&files->manifests, SIZE_MAX);
    buffer_init(&files->renamed, SIZE_MAX);
    cli_restore_records_open(&files->records, cli);
}

void cli_restored_files_close(struct cli_restored_files *files)
{
    json_decref(files->files);
    json_decref(files->extents);
    json_decref(files->buckets);
    buffer_close(&files->manifests);
    buffer_close(&files->renamed);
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

unsigned cli_restored_files_report(const struct cli_restored_files *files)
{
    struct reader in = reader_over(slice_of(files->manifests.data, files->manifests.size));
    unsigned count = 0;

    for (struct row row; row_read(&in, &row) == STATUS_OK;) {
        if (number_of(entry_of(files->files, row.ns, row.name, false), "missing") > 0) {
            cli_file_report("incomplete in the backup", &row);
            count++;
        }
    }
    return count;
}

/* --- new ids. An id is changed by XOR with the mask of its file. */

struct renaming {
    uint8_t *packed;
    uint64_t mask;
};

static void rename_id(uint8_t id[FILE_ID_SIZE], uint64_t mask)
{
    bytes_store_u64(id + 8, bytes_load_u64(id + 8) ^ mask);
}

static void rename_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    const struct renaming *renaming = context;

    (void)chunks;
    rename_id(renaming->packed + (id - renaming->packed), renaming->mask);
}

void cli_restored_files_rename(struct cli_restored_files *files, struct buffer *rows, size_t start)
{
    struct row row = row_at(rows, start);
    struct cli_file_row file = cli_file_row_of(&row);
    const json_t *entry = file.kind == ROW_CHUNK
                              ? json_object_get(extent_of(files, row.ns, file.id, false), "file")
                              : entry_of(files->files, row.ns, row.name, false);
    uint64_t mask = (uint64_t)number_of(entry, "mask");

    if (file.kind == ROW_CHUNK) {
        rename_id(file.id, mask);
        file_key_rename(rows->data + (row.name.data - rows->data), file.id);
    } else {
        (void)file_list_extents(file.meta, file.body, rename_extent,
                                &(struct renaming){rows->data, mask});
    }
}

static struct row manifest_of(const struct cli_restored_files *files, const json_t *file)
{
    return row_at(&files->manifests, (size_t)number_of(file, "offset"));
}

/* Returns the manifest of a file with its ids in the cluster. It is valid until the next call. */
static struct row manifest_renamed(struct cli_restored_files *files, const json_t *file)
{
    struct row manifest = manifest_of(files, file);

    files->renamed.size = 0;
    if (!cli_rows_append(&files->renamed, &manifest))
        ensure_unreachable();
    cli_restored_files_rename(files, &files->renamed, 0);
    return row_at(&files->renamed, 0);
}

/* --- the plan */

static void mask_set(json_t *file, uint64_t mask)
{
    (void)json_object_set_new(file, "mask", json_integer((json_int_t)mask));
}

/* Compares metadata without the version ids and the time, which an earlier restore may have
 * changed. */
static bool meta_is_same(struct slice a, struct slice b)
{
    uint8_t buffers[2][META_SIZE_MAX];
    struct writer first = writer_over(buffers[0], META_SIZE_MAX);
    struct writer second = writer_over(buffers[1], META_SIZE_MAX);

    file_meta_drop_version(a, 1, &first);
    file_meta_drop_version(b, 1, &second);
    return slice_equal(writer_done(&first), writer_done(&second));
}

/* Returns whether `present` is this file under any mask, which then becomes the file's mask. */
static bool plan_is_same(struct cli_restored_files *files, json_t *file,
                         const struct cli_file_row *saved, const struct cli_file_row *present)
{
    struct row renamed;

    if (present->kind != ROW_MANIFEST || !meta_is_same(present->meta, saved->meta))
        return false;
    mask_set(file,
             bytes_load_u64(present->extents.data + 8) ^ bytes_load_u64(saved->extents.data + 8));
    renamed = manifest_renamed(files, file);
    return slice_equal(cli_file_row_of(&renamed).body, present->body);
}

/* Compares a file of the archive with the cluster's, as the replicas would, and sets its mask. */
static int plan_compare(struct cli_restored_files *files, json_t *file, enum cli_file_plan *plan)
{
    struct row manifest = manifest_of(files, file), row;
    struct cli_file_row saved = cli_file_row_of(&manifest), present;
    struct cli_reply reply;
    int code = cli_row_read(files->cli, manifest.ns, manifest.name, &reply, &row);

    present = cli_file_row_of(&row);
    if (plan_is_same(files, file, &saved, &present)) {
        *plan = PLAN_REPAIR;
    } else if (present.origin < saved.revision || files->cli->options[OPTION_REPLACE]) {
        *plan = PLAN_SEND;
        mask_set(file, files->number);
    } else {
        *plan = present.origin > saved.revision ? PLAN_KEEP : PLAN_SKIP;
    }
    cli_reply_close(&reply);
    return code;
}

/* Returns the plan for a file. The first call makes it, and writes the upload record. */
static int plan_of(struct cli_restored_files *files, json_t *file, enum cli_file_plan *plan)
{
    struct row manifest;
    int code = CLI_DONE;

    *plan = (enum cli_file_plan)number_of(file, "plan");
    if (*plan != PLAN_NO_FILE)
        return code;
    if (number_of(file, "missing") > 0)
        *plan = PLAN_SKIP;
    else
        code = plan_compare(files, file, plan);
    number_add(file, "plan", *plan);
    if (code != CLI_DONE || *plan < PLAN_SEND)
        return code;
    manifest = manifest_renamed(files, file);
    return cli_restore_records_upload(&files->records, &manifest);
}

static int plan_manifest(struct cli_restored_files *files, json_t *file, enum cli_file_plan *plan)
{
    int code = plan_of(files, file, plan);

    if (!files->has_sent_chunks)
        *plan = PLAN_LATER;
    else if (*plan == PLAN_REPAIR)
        *plan = PLAN_SKIP;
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
        return plan_manifest(files, file, plan);
    if (kind.kind == ROW_CHUNK &&
        (file = json_object_get(extent_of(files, row->ns, kind.id, false), "file")))
        code = plan_of(files, file, plan);
    if ((kind.kind == ROW_CHUNK || kind.kind == ROW_UNUSED) && *plan < PLAN_SEND)
        *plan = PLAN_SKIP;
    return code;
}

/* --- checking that the cluster has kept the chunks */

struct check {
    struct cli_restored_files *files;
    struct slice ns;
    bool is_short; /* a chunk does not exist */
    int code;
};

static void check_extent(void *context, const uint8_t *id, uint64_t chunks)
{
    struct check *check = context;
    char path[CLI_URL_MAX], hex[2 * FILE_ID_SIZE + 1] = "";

    field_put_hex(id, FILE_ID_SIZE, hex);
    for (uint32_t i = 0; i < chunks && !check->is_short && check->code == CLI_DONE; i++) {
        struct cli_reply reply;

        (void)snprintf(path, sizeof path, "/v1/kv/%.*s/%%00files/%s/%08x?consistency=quorum",
                       (int)check->ns.size, (const char *)check->ns.data, hex, i);
        check->code = cli_ask_patiently(
            check->files->cli,
            &(struct cli_request){.method = "HEAD", .path = path, .expected = 404}, &reply);
        check->is_short = reply.status == 404;
        cli_reply_close(&reply);
        if (check->code == CLI_DONE)
            check->code = cli_restore_records_renew(&check->files->records, false);
    }
}

/* A file that is in the cluster may lose its chunks because a client has replaced or deleted it. */
static int check_file(struct cli_restored_files *files, const json_t *file, bool is_in_cluster)
{
    struct row manifest = manifest_renamed(files, file), row;
    struct cli_file_row saved = cli_file_row_of(&manifest);
    struct check check = {.files = files, .ns = manifest.ns, .code = CLI_DONE};
    struct cli_reply reply;

    (void)file_list_extents(saved.meta, saved.body, check_extent, &check);
    if (check.code == CLI_DONE && check.is_short && is_in_cluster) {
        check.code = cli_row_read(files->cli, manifest.ns, manifest.name, &reply, &row);
        check.is_short = slice_equal(cli_file_row_of(&row).extents, saved.extents);
        cli_reply_close(&reply);
    }
    if (check.code != CLI_DONE || !check.is_short)
        return check.code;
    cli_file_report(is_in_cluster ? "incomplete" : "not restored", &manifest);
    return cli_fail(CLI_FAILURE, "run the restore again",
                    "chunks of a large file were deleted during the restore");
}

int cli_restored_files_check(struct cli_restored_files *files, bool has_sent_manifests)
{
    int code = cli_restore_records_renew(&files->records, true);

    for (void *at = json_object_iter(files->files); at && code == CLI_DONE;
         at = json_object_iter_next(files->files, at)) {
        const json_t *file = json_object_iter_value(at);
        json_int_t plan = number_of(file, "plan");

        if (plan == PLAN_SEND || (plan == PLAN_REPAIR && has_sent_manifests))
            code = check_file(files, file, has_sent_manifests);
    }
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
    write_slice(&out, slice_text("?prefix=%00files%2F&limit=1&consistency=quorum"));
    path[out.size] = 0;
    code =
        cli_ask_patiently(files->cli, &(struct cli_request){.method = "GET", .path = path}, &reply);
    page = cli_reply_parse(&reply);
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
    if (present.kind == ROW_MANIFEST &&
        (present.origin < saved.revision || files->cli->options[OPTION_REPLACE]))
        code = cli_restore_records_displace(&files->records, &old);
    cli_reply_close(&reply);
    return code;
}
