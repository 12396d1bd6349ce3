/* cli_restore.c: sends the rows of an archive to a cluster of any size and placement. The whole
 * file is verified before the first row is sent. An interrupted restore is simply started again.
 *
 * The chunks of a large collection get new names. Their old names may still be queued for deletion
 * in the cluster, which would remove them from under the restored collection. */
#include "cli_backup.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <sys/random.h>
#include <time.h>

#include "catalog.h"
#include "keyname.h"
#include "redis.h"
#include "rows.h"
#include "txn.h"

#define REQUEST_ROWS_MAX 1000u /* an answer names that many rows that it left alone */
#define KEPT_SHOWN 20u         /* keys printed for people; -o json has all */

struct restore {
    const struct cli *cli;
    struct cli_backup_source source;
    bool is_replacing;
    uint64_t number; /* random, not 0: makes new actors and chunk names */
    /* The selection: all keys, one namespace, or one key or prefix in it. */
    char ns[NS_SIZE_MAX + 1];
    struct slice name; /* the key or prefix as in row names; empty: all keys */
    bool is_prefix;
    uint8_t name_buffer[KEY_SIZE_MAX];
    /* What the verification found: */
    json_t *namespaces;
    uint64_t selected, live; /* rows; of them those with a value */
    uint64_t deletions;      /* selected rows for which restore_is_deletion is true */
    struct cli_seeded seeded;
    struct cli_hidden hidden;
    /* Large collections by NS/KEY: the archived revision, later whether they are sent. */
    json_t *large;
    struct cli_restored_files files;
    struct buffer markers; /* packed rows: the selected markers of sites' deployments */
    bool has_sent_markers;
    struct cli_listeners listeners;
    /* Progress: */
    struct buffer request;
    unsigned request_rows;
    struct archive_totals done;
    uint64_t unchanged, kept; /* rows left alone; of them those that differ from the archive */
    uint64_t deleted;         /* written rows that have deleted a value of the cluster */
    json_t *kept_keys;
    bool is_old_peer; /* an answer came from a version that only merges */
};

/* --- selecting rows */

struct slice cli_row_key(struct slice name)
{
    return slice_of(name.data, strnlen((const char *)name.data, name.size));
}

/* Returns whether a row is the idempotency key of a transaction in the namespace `ns`. */
static bool restore_is_retry_in(const struct row *row, struct slice ns)
{
    static struct crdt_object object;
    struct row_retry retry;

    return txn_is_record(row->ns) && row_is_retry(row) &&
           crdt_object_decode(row->object, &object) == STATUS_OK && object.value_count > 0 &&
           row_retry_read(row->ns, SLICE_NONE, object.values[0].body, &retry) &&
           slice_equal(retry.scope, ns);
}

static bool restore_selects(const struct restore *restore, const struct row *row)
{
    if (restore->ns[0] && !slice_equal(row->ns, slice_text(restore->ns)))
        return restore->name.size == 0 && restore_is_retry_in(row, slice_text(restore->ns));
    return restore->name.size == 0 ||
           (restore->is_prefix ? slice_has_prefix(cli_row_key(row->name), restore->name)
                               : slice_equal(cli_row_key(row->name), restore->name));
}

/* Returns whether a row is a tombstone or has expired, so that it can only delete a client's value.
 * Chunks and the records of transactions and idempotent writes do not count. */
static bool restore_is_deletion(const struct row *row)
{
    static struct crdt_object object;
    size_t path = cli_row_key(row->name).size + 1;

    return !txn_is_record(row->ns) && (row->name.size <= path || row->name.data[path] != 0) &&
           crdt_object_decode(row->object, &object) == STATUS_OK &&
           crdt_object_is_dead(&object, cli_cluster_ms()) &&
           cli_file_row_of(row).kind != ROW_UNUSED;
}

/* Returns whether a row is the marker sites/HOST/ID of a deployment. Markers are sent before all
 * other rows, because `site deploy` deletes the files of a deployment that has none. */
static bool restore_is_marker(const struct row *row)
{
    const uint8_t *slash = memchr(row->name.data, '/', row->name.size);

    return slice_equal(row->ns, slice_text(SITE_BUCKET)) && slash &&
           site_is_id(slice_of(slash + 1, (size_t)(row->name.data + row->name.size - slash - 1))) &&
           cli_file_row_of(row).kind == ROW_STRONG && cli_large_body(row->object).size == 0;
}

/* Reads --ns, --key and --prefix. With --ns, a key or prefix is given without its namespace. */
static int restore_select(struct restore *restore)
{
    const struct cli *cli = restore->cli;
    const char *key = cli->options[OPTION_KEY], *ns = cli->options[OPTION_NS];
    const char *text = key ? key : cli->argument_count > 1 ? cli->arguments[1] : NULL;
    size_t ns_size = ns ? strlen(ns) : text ? strcspn(text, "/") : 0;
    struct slice name = SLICE_NONE;

    restore->is_prefix = cli->options[OPTION_PREFIX] != NULL;
    if (cli->argument_count > 1 && !restore->is_prefix && access(cli->arguments[1], F_OK) == 0)
        return cli_fail(CLI_USAGE, "name only the newest one; it finds the archives that it needs",
                        "restore takes one file");
    if (restore->is_prefix != (cli->argument_count > 1) || (key && restore->is_prefix))
        return cli_fail(CLI_USAGE, "gossamer restore FILE --prefix app/img/",
                        "give either --key NS/KEY or --prefix NS/PREFIX");
    if (text)
        name = slice_text(ns ? text : text + ns_size + (text[ns_size] == '/'));
    if (((ns || text) && ns_size == 0) || ns_size > NS_SIZE_MAX || name.size > KEY_SIZE_MAX ||
        (key && name.size == 0) ||
        (name.size > 0 && !keyname_of(name, restore->name_buffer, &restore->name)))
        return cli_fail(CLI_USAGE, "gossamer restore FILE --key app/greeting",
                        "\"%s\" is not a valid %s", text ? text : ns,
                        key    ? "NS/KEY"
                        : text ? "NS/PREFIX"
                               : "namespace");
    if (ns_size > 0)
        memcpy(restore->ns, ns ? ns : text, ns_size);
    return CLI_DONE;
}

/* --- verifying the archive */

static void restore_note_large(struct restore *restore, const struct row *row, json_t *state)
{
    char buffer[CLI_FULL_NAME_MAX];
    struct slice name = cli_full_name(row->ns, cli_row_key(row->name), buffer);

    (void)json_object_setn_new_nocheck(restore->large, (const char *)name.data, name.size, state);
}

static void restore_survey_settings(struct restore *restore, struct slice bytes)
{
    json_t *list = json_loadb((const char *)bytes.data, bytes.size, 0, NULL), *space;
    size_t at;

    json_array_foreach(list, at, space)
    {
        const char *name = json_string_value(json_object_get(space, "namespace"));

        if (name)
            (void)json_object_set_new(restore->namespaces, name, json_true());
    }
    json_decref(list);
}

/* Warns if a row is a bucket's versioning state, and that state is not "Enabled". */
static void restore_warn_of_versioning(const struct row *row, const struct crdt_object *object)
{
    struct reader in = reader_over(object->value_count ? object->values[0].body : SLICE_NONE);

    if (slice_equal(cli_row_key(row->name), slice_text(FILE_VERSIONING_KEY)) &&
        row->name.size <= sizeof(FILE_VERSIONING_KEY) && read_u8(&in) != VERSIONING_ENABLED)
        fprintf(stderr,
                "warning: versioning of the bucket \"%.*s\" is not enabled in the backup; "
                "--replace restores that state\n",
                (int)row->ns.size, (const char *)row->ns.data);
}

static void restore_survey(void *context, enum archive_kind kind, struct slice bytes)
{
    static struct crdt_object object;
    struct restore *restore = context;
    struct reader in = reader_over(bytes);
    struct row row;

    if (kind == ARCHIVE_SETTINGS)
        restore_survey_settings(restore, bytes);
    if (kind != ARCHIVE_ROWS)
        return;
    cli_census_note(restore->namespaces, bytes);
    while (row_read(&in, &row) == STATUS_OK) {
        bool is_selected = restore_selects(restore, &row);

        cli_restored_files_survey(&restore->files, &row, is_selected);
        if (!is_selected)
            continue;
        restore->selected++;
        if (restore_is_marker(&row))
            restore->files.lacks_memory |= !cli_rows_append(&restore->markers, &row);
        restore->deletions += restore_is_deletion(&row);
        if (crdt_object_decode(row.object, &object) != STATUS_OK)
            continue; /* the cluster will refuse it */
        /* Chunks and idempotency records have a second zero byte after the key. */
        restore->live += !crdt_object_is_dead(&object, cli_cluster_ms()) &&
                         (row.name.size <= cli_row_key(row.name).size + 1 ||
                          row.name.data[cli_row_key(row.name).size + 1] != 0);
        cli_seeded_note(&restore->seeded, row, &object);
        if (restore->is_replacing)
            restore_warn_of_versioning(&row, &object);
        if (crdt_object_types(&object) != 0)
            cli_hidden_note(&restore->hidden, &row);
        if (cli_large_body(row.object).size > 0)
            restore_note_large(restore, &row,
                               json_integer((json_int_t)crdt_order_revision(&object)));
    }
}

/* Refuses a selection that the archive has nothing of, and asks before anything is replaced. */
static int restore_confirm(const struct restore *restore)
{
    const struct cli *cli = restore->cli;
    char hint[CLI_HINT_MAX];

    if (restore->ns[0] && !json_object_get(restore->namespaces, restore->ns))
        return cli_fail(CLI_NOT_FOUND, cli_near_name(restore->ns, restore->namespaces, hint),
                        "the backup does not contain namespace \"%s\"", restore->ns);
    if (restore->name.size > 0 && restore->live == 0)
        return cli_fail(CLI_NOT_FOUND,
                        cli->options[OPTION_NS] &&
                                slice_has_prefix(restore->name, slice_text(restore->ns))
                            ? "with --ns, give the key or prefix without its namespace"
                            : "nothing was changed; try an older backup",
                        "the backup has no key %s\"%.*s\" in namespace \"%s\"",
                        restore->is_prefix ? "that begins with " : "", (int)restore->name.size,
                        (const char *)restore->name.data, restore->ns);
    if (!restore->is_replacing)
        return CLI_DONE;
    if (restore->deletions > 0)
        fprintf(stderr,
                "warning: %llu rows of the backup are deleted or expired; --replace deletes them "
                "in the cluster too\n",
                (unsigned long long)restore->deletions);
    if (restore->ns[0] && restore->name.size == 0)
        return cli_consent(
            cli, "The backup of \"%s\" will overwrite the current data, even if it is newer.",
            restore->ns);
    return cli_consent(
        cli, "%llu rows from the backup will overwrite the current data, even if it is newer.",
        (unsigned long long)restore->selected);
}

/* --- sending rows */

/* Lists a key that was left alone. The rows of a set or map follow each other and name it once. */
static void restore_name_kept(struct restore *restore, json_t *key)
{
    size_t count = json_array_size(restore->kept_keys);

    if ((restore->cli->is_json || count <= KEPT_SHOWN) &&
        (count == 0 || !json_equal(key, json_array_get(restore->kept_keys, count - 1))))
        (void)json_array_append(restore->kept_keys, key);
}

static void restore_count(struct restore *restore, const struct cli_reply *reply)
{
    json_t *json = cli_reply_parse(reply), *key;
    size_t at;

    restore->is_old_peer |= !json_object_get(json, "kept");
    restore->done.rows += restore->request_rows;
    restore->done.bytes += restore->request.size;
    restore->unchanged += (uint64_t)json_integer_value(json_object_get(json, "unchanged"));
    restore->kept += (uint64_t)json_integer_value(json_object_get(json, "kept"));
    json_array_foreach(json_object_get(json, "kept_keys"), at, key)
    {
        restore_name_kept(restore, key);
    }
    json_decref(json);
}

/* Sends the rows gathered so far. A repeated request has the same number, and so the same effect.
 */
static int restore_flush(struct restore *restore)
{
    char path[80] = "/v1/restore?timeout=30s";
    struct cli_request request = {.method = "POST",
                                  .path = path,
                                  .body = slice_of(restore->request.data, restore->request.size),
                                  .type = "application/vnd.gossamer.rows"};
    struct cli_reply reply;
    int code = cli_restore_records_renew(&restore->files.records, false);

    if (code != CLI_DONE || restore->request_rows == 0)
        return code;
    if (restore->is_replacing)
        snprintf(path, sizeof(path), "/v1/restore?timeout=30s&replace=%016llx",
                 (unsigned long long)restore->number);
    code = cli_ask_patiently(restore->cli, &request, &reply);
    if (code == CLI_DONE)
        restore_count(restore, &reply);
    cli_reply_close(&reply);
    restore->request.size = restore->request_rows = 0;
    return code == CLI_DONE ? cli_restore_records_release(&restore->files.records) : code;
}

static void restore_count_kept(struct restore *restore, const struct row *row)
{
    char name[CLI_URL_MAX];
    struct writer out = writer_over(name, sizeof(name));
    json_t *key = json_stringn((const char *)row->name.data, cli_row_key(row->name).size);

    cli_escape(&out, cli_row_key(row->name), true);
    key = json_pack("{s:s%, s:o}", "namespace", (const char *)row->ns.data, row->ns.size, "key",
                    key ? key : json_stringn(name, out.size));
    restore->kept++;
    restore_name_kept(restore, key);
    json_decref(key);
}

/* Decides whether a large collection is sent. The owners would leave an existing one alone unless
 * it is older than the archive, and its chunks would only take up space. */
static int restore_decide_large(struct restore *restore, const struct row *row, uint64_t revision)
{
    struct cli_reply reply;
    struct row root;
    int code = cli_row_read(restore->cli, row->ns, cli_row_key(row->name), &reply, &root);
    uint64_t origin = cli_file_row_of(&root).origin;

    cli_reply_close(&reply);
    restore_note_large(restore, row, json_boolean(origin < revision));
    if (origin > revision)
        restore_count_kept(restore, row);
    return code;
}

/* Sets whether a chunk or the root of a large collection is sent. Orphaned chunks are not. */
static int restore_wants_large(struct restore *restore, const struct row *row, bool *is_wanted)
{
    char buffer[CLI_FULL_NAME_MAX];
    struct slice name = cli_full_name(row->ns, cli_row_key(row->name), buffer);
    const json_t *state = json_object_getn(restore->large, (const char *)name.data, name.size);
    int code = CLI_DONE;

    if (json_is_integer(state) && !restore->is_replacing) {
        code = restore_decide_large(restore, row, (uint64_t)json_integer_value(state));
        state = json_object_getn(restore->large, (const char *)name.data, name.size);
    }
    *is_wanted = state && !json_is_false(state);
    return code;
}

/* A chunk's name is an actor and a timestamp; this changes the actor. `name` is in the request. */
static void restore_rename(void *context, const uint8_t *name)
{
    struct restore *restore = context;
    uint8_t *actor = restore->request.data + (name - restore->request.data);

    bytes_store_u64(actor, bytes_load_u64(actor) ^ restore->number);
}

/* Adds a row to the next request. `is_large`: it is a part of a large collection. */
static int restore_send(struct restore *restore, const struct row *row, bool is_large,
                        enum cli_file_plan plan)
{
    size_t start = restore->request.size;
    int code = cli_restored_files_displace(&restore->files, row);
    struct reader in;
    struct row copy;

    if (code != CLI_DONE)
        return code;
    if (!cli_rows_append(&restore->request, row))
        return cli_fail(CLI_FAILURE, NULL, "out of memory");
    in = reader_over(slice_of(restore->request.data + start, restore->request.size - start));
    if (is_large && row_read(&in, &copy) == STATUS_OK) {
        if (chunk_name_of_row(copy.name))
            restore_rename(restore, chunk_name_of_row(copy.name));
        else
            redis_list_chunks(cli_large_body(copy.object), restore_rename, restore);
    }
    if (plan >= PLAN_SEND)
        cli_restored_files_rename(&restore->files, &restore->request, start);
    return ++restore->request_rows == REQUEST_ROWS_MAX || restore->request.size > SCAN_BYTES_MAX
               ? restore_flush(restore)
               : CLI_DONE;
}

static int restore_add(struct restore *restore, const struct row *row)
{
    bool is_large = chunk_name_of_row(row->name) || cli_large_body(row->object).size > 0;
    bool is_wanted = true, is_selected = restore_selects(restore, row);
    enum cli_file_plan plan = PLAN_NO_FILE;
    int code = is_large && is_selected ? restore_wants_large(restore, row, &is_wanted)
                                       : cli_restored_files_plan(&restore->files, row, &plan);

    if (code != CLI_DONE || plan == PLAN_LATER || (!is_selected && plan < PLAN_SEND))
        return code;
    if (plan == PLAN_KEEP)
        restore_count_kept(restore, row);
    if (is_wanted && plan != PLAN_SKIP && plan != PLAN_KEEP &&
        !cli_hidden_has(&restore->hidden, row))
        return restore_send(restore, row, is_large, plan);
    restore->done.rows++;
    restore->done.bytes += row_size(row);
    restore->unchanged++;
    return CLI_DONE;
}

/* Sends the deletions of a block in requests of their own, so that the replies count them. A plain
 * restore keeps the elements of a collection in their order. */
static int restore_block(struct restore *restore, struct slice rows)
{
    struct buffer deletions = {.max = SIZE_MAX};
    struct reader in = reader_over(rows);
    int code = CLI_DONE;
    uint64_t written;
    struct row row;

    while (code == CLI_DONE && row_read(&in, &row) == STATUS_OK) {
        if ((restore->has_sent_markers && restore_is_marker(&row)) ||
            (restore->listeners.is_in_place && cli_listeners_take(&restore->listeners, &row)))
            continue;
        if (!restore_is_deletion(&row) ||
            (!restore->is_replacing && cli_row_key(row.name).size < row.name.size))
            code = restore_add(restore, &row);
        else if (!cli_rows_append(&deletions, &row))
            code = cli_fail(CLI_FAILURE, NULL, "out of memory");
    }
    code = code == CLI_DONE ? restore_flush(restore) : code;
    written = restore->done.rows - restore->unchanged;
    in = reader_over(slice_of(deletions.data, deletions.size));
    while (code == CLI_DONE && row_read(&in, &row) == STATUS_OK)
        code = restore_add(restore, &row);
    code = code == CLI_DONE ? restore_flush(restore) : code;
    restore->deleted += restore->done.rows - restore->unchanged - written;
    buffer_close(&deletions);
    return code;
}

/* Copies Consul's keys among the rows of a block. restore_block skips those that stay in their
 * namespace, so they are counted here. */
static int restore_consul_keys(struct restore *restore, struct slice rows)
{
    struct cli_listeners *listeners = &restore->listeners;
    struct buffer taken = {.max = SIZE_MAX};
    struct reader in = reader_over(rows);
    uint64_t count = 0, before = listeners->copied, kept = listeners->kept;
    int code = CLI_DONE;

    for (struct row row; code == CLI_DONE && row_read(&in, &row) == STATUS_OK;) {
        if (!cli_listeners_take(listeners, &row) || !restore_selects(restore, &row))
            continue;
        count++;
        if (!cli_rows_append(&taken, &row))
            code = cli_fail(CLI_FAILURE, NULL, "out of memory");
    }
    if (code == CLI_DONE)
        code = cli_listeners_copy(listeners, slice_of(taken.data, taken.size),
                                  restore->is_replacing ? restore->number : 0);
    if (code == CLI_DONE && listeners->is_in_place) {
        restore->done.rows += count;
        restore->done.bytes += taken.size;
        restore->unchanged += count - (listeners->copied - before);
        restore->kept += listeners->kept - kept;
    }
    buffer_close(&taken);
    return code;
}

/* Restores a ROWS block. `settings` is the SETTINGS block before it, or NULL. */
static int restore_next_block(struct restore *restore, struct slice rows, const json_t *settings)
{
    int code = CLI_DONE;

    if (!restore->has_sent_markers) {
        code = cli_listeners_open(&restore->listeners,
                                  &(struct cli_archived){restore->source.header, settings,
                                                         restore->namespaces,
                                                         restore->ns[0] ? restore->ns : NULL});
        if (code == CLI_DONE)
            code = restore_block(restore, slice_of(restore->markers.data, restore->markers.size));
        restore->has_sent_markers = true;
    }
    if (code == CLI_DONE)
        code = restore_block(restore, rows);
    return code == CLI_DONE ? restore_consul_keys(restore, rows) : code;
}

/* Sends the manifests of large files. The first check keeps a file without chunks from replacing an
 * intact one. The second check finds chunks that were deleted after the first. */
static int restore_manifests(struct restore *restore)
{
    struct cli_restored_files *files = &restore->files;
    int code = cli_restored_files_check(files, false);

    files->has_sent_chunks = true;
    if (code == CLI_DONE)
        code = restore_block(restore, slice_of(files->manifests.data, files->manifests.size));
    return code == CLI_DONE ? cli_restored_files_check(files, true) : code;
}

static int restore_rows(struct restore *restore, struct chain_reader *chain)
{
    const char *ns = restore->ns[0]
                         ? restore->ns
                         : json_string_value(json_object_get(restore->source.header, "namespace"));
    /* Replacing some keys does not replace the settings of their namespace. */
    bool replaces_settings = restore->is_replacing && restore->name.size == 0;
    json_t *settings = NULL;
    enum status status = STATUS_OK;
    double started = cli_now_s();
    struct cli_bar bar;
    int code = CLI_DONE;
    char note[80];

    while (restore->number == 0)
        if (getrandom(&restore->number, sizeof(restore->number), 0) != sizeof(restore->number))
            return cli_fail(CLI_FAILURE, NULL, "cannot get random bytes from the system");
    restore->files.number = restore->number;
    cli_bar_begin(&bar, "restore", restore->source.totals.rows);
    while (code == CLI_DONE && status == STATUS_OK) {
        enum archive_kind kind;
        struct slice rows;

        status = chain_next(chain, &kind, &rows);
        if (status == STATUS_BAD)
            code = cli_fail(CLI_FAILURE, NULL, "%s; the backup changed after it was verified",
                            chain->archive.trouble);
        if (status == STATUS_OK && kind == ARCHIVE_SETTINGS) {
            json_decref(settings);
            settings = json_loadb((const char *)rows.data, rows.size, 0, NULL);
            code = cli_settings_set(restore->cli, settings, ns, replaces_settings);
        }
        if (status == STATUS_OK && kind == ARCHIVE_ROWS)
            code = restore_next_block(restore, rows, settings);
        if (status == STATUS_END)
            code = restore_manifests(restore);
        bar.note = cli_backup_note(&restore->done, started, note);
        cli_bar_show(&bar, chain->totals.rows, status == STATUS_END);
    }
    if (code == CLI_DONE && replaces_settings)
        code = cli_settings_warn_unsaved(restore->cli, settings, ns);
    json_decref(settings);
    return code;
}

/* --- the report */

static void restore_report_kept(const struct restore *restore)
{
    size_t count = json_array_size(restore->kept_keys);
    char text[2][32];

    for (size_t i = 0; !restore->cli->is_json && i < count && i < KEPT_SHOWN; i++) {
        const json_t *key = json_array_get(restore->kept_keys, i);

        fprintf(stderr, "left alone: %s/", cli_text(key, "namespace", text[0]));
        cli_plain(stderr, slice_text(cli_text(key, "key", text[1])), false);
        fputc('\n', stderr);
    }
    if (!restore->cli->is_json && count > KEPT_SHOWN)
        fputs("left alone: more keys; `-o json` lists all\n", stderr);
    fputs(restore->is_replacing ? "hint: a restore never overwrites locks, even with --replace\n"
                                : "hint: `gossamer restore --replace` overwrites these keys, "
                                  "except locks, with the values from the backup\n",
          stderr);
}

static int restore_report(const struct restore *restore)
{
    const struct cli *cli = restore->cli;
    unsigned long long rows = restore->done.rows, unchanged = restore->unchanged;
    unsigned incomplete = cli_restored_files_report(&restore->files);
    int code = CLI_DONE;

    if (cli->is_json)
        code = cli_put_json(
            json_pack("{s:o?, s:I, s:I, s:I, s:I, s:I, s:O, s:I}", "file",
                      json_string(restore->source.path), "rows", (json_int_t)rows, "bytes",
                      (json_int_t)restore->done.bytes, "written", (json_int_t)(rows - unchanged),
                      "deleted", (json_int_t)restore->deleted, "kept", (json_int_t)restore->kept,
                      "kept_keys", restore->kept_keys, "unchanged", (json_int_t)unchanged));
    else if (unchanged == 0)
        printf("restored %llu rows, %.1f MB: %llu written, 0 left alone\n", rows,
               (double)restore->done.bytes / 1e6, rows);
    else
        printf("restored %llu of %llu rows: %llu needed no change, %llu left alone because the "
               "cluster has another version\n",
               rows - unchanged, rows, unchanged - restore->kept,
               (unsigned long long)restore->kept);
    if (!cli->is_json && restore->deleted > 0)
        printf("deleted %llu rows that are deleted or expired in the backup\n",
               (unsigned long long)restore->deleted);
    fflush(stdout);
    cli_listeners_report(&restore->listeners);
    if (restore->is_old_peer)
        return cli_fail(CLI_PARTIAL, "upgrade all peers, then run the restore again",
                        "the peer runs an older version, so keys that were deleted after the "
                        "backup may still be missing");
    if (restore->kept > 0)
        restore_report_kept(restore);
    if (incomplete > 0)
        return cli_fail(CLI_PARTIAL, "restore them from another backup",
                        "%u files were not restored, because they are incomplete in the backup",
                        incomplete);
    return code;
}

int cli_restore(struct cli *cli)
{
    struct restore restore = {.cli = cli, .is_replacing = cli->options[OPTION_REPLACE] != NULL};
    struct chain_reader chain = {0};
    int code;

    restore.listeners.cli = cli;
    restore.namespaces = json_object();
    restore.large = json_object();
    restore.hidden.types = json_object();
    cli_restored_files_open(&restore.files, cli);
    restore.kept_keys = json_array();
    buffer_init(&restore.request, ARCHIVE_BLOCK_MAX);
    cli_seeded_open(&restore.seeded);
    buffer_init(&restore.markers, SIZE_MAX);
    code = restore_select(&restore);
    if (code == CLI_DONE)
        cli_cluster_time_learn(cli);
    if (code == CLI_DONE)
        code = cli_archive_verify(cli, &restore.source, restore_survey, &restore);
    if (code == CLI_DONE)
        code = restore_confirm(&restore);
    if (code == CLI_DONE)
        code = cli_archive_reopen(&restore.source, &chain);
    if (code == CLI_DONE)
        code = restore_rows(&restore, &chain);
    if (code != CLI_DONE && restore.done.rows > 0)
        fprintf(stderr, "note: %llu rows were restored; it is safe to run the restore again\n",
                (unsigned long long)restore.done.rows);
    if (code == CLI_DONE)
        code = restore_report(&restore);
    if (restore.done.rows > restore.unchanged)
        cli_seeded_report(&restore.seeded, cli, restore.source.header);
    json_decref(restore.source.header);
    buffer_close(&restore.request);
    cli_seeded_close(&restore.seeded);
    buffer_close(&restore.markers);
    json_decref(restore.kept_keys);
    json_decref(restore.large);
    json_decref(restore.hidden.types);
    cli_restored_files_close(&restore.files);
    json_decref(restore.namespaces);
    chain_close(&chain);
    return code;
}
