/* cli_restore.c: `gossamer restore`. It verifies the whole archive before the first row is sent,
 * sets the namespaces' settings, and feeds the rows to the flow of backup.h. */
#include "cli_backup.h"

#include <unistd.h>
#include <sys/random.h>

#include "keyname.h"

#define KEPT_SHOWN 20u /* keys printed for people; -o json has all */

struct restore {
    const struct cli *cli;
    struct cli_backup_source source;
    struct backup_restore flow;
    char ns[NS_SIZE_MAX + 1];          /* flow.ns as a string */
    uint8_t name_buffer[KEY_SIZE_MAX]; /* for flow.name */
    json_t *namespaces;                /* the set of those in the archive */
    json_t *saved;                     /* the entries of its SETTINGS block, by namespace */
    struct cli_seeded seeded;
    struct cli_listeners listeners;
    bool has_listeners; /* they have been opened */
    bool has_noted_rules;
    bool is_foreign;   /* the archive is from another cluster */
    bool gives_access; /* credentials, routes and the rules of buckets may come back */
    json_t *empty;     /* the set of the archive's namespaces that had no keys here; or NULL */
    json_t *reset;     /* the settings that were given to unused Redis databases */
    json_t *kept_keys;
    json_t *metadata; /* the lists of the METADATA blocks */
    json_t *existing; /* the settings that the cluster's namespaces had before, by their names */
    json_t *left_out; /* the set of those with Object Lock that have rows in the archive */
};

/* --- selecting rows */

/* Reads --ns, --key and --prefix. With --ns, a key or prefix is given without its namespace. */
static int restore_select(struct restore *restore)
{
    const struct cli *cli = restore->cli;
    const char *key = cli->options[OPTION_KEY], *ns = cli->options[OPTION_NS];
    const char *text = key ? key : cli->argument_count > 1 ? cli->arguments[1] : NULL;
    size_t ns_size = ns ? strlen(ns) : text ? strcspn(text, "/") : 0;
    struct slice name = SLICE_NONE;

    restore->flow.is_prefix = cli->options[OPTION_PREFIX] != NULL;
    if (cli->argument_count > 1 && !restore->flow.is_prefix && access(cli->arguments[1], F_OK) == 0)
        return cli_fail(CLI_USAGE, "name only the newest one; it finds the archives that it needs",
                        "restore takes one file");
    if (restore->flow.is_prefix != (cli->argument_count > 1) || (key && restore->flow.is_prefix))
        return cli_fail(CLI_USAGE, "gossamer restore FILE --prefix app/img/",
                        "give either --key NS/KEY or --prefix NS/PREFIX");
    if (text)
        name = slice_text(ns ? text : text + ns_size + (text[ns_size] == '/'));
    if (((ns || text) && ns_size == 0) || ns_size > NS_SIZE_MAX || name.size > KEY_SIZE_MAX ||
        (key && name.size == 0) ||
        (name.size > 0 && !keyname_of(name, restore->name_buffer, &restore->flow.name)))
        return cli_fail(CLI_USAGE, "gossamer restore FILE --key app/greeting",
                        "\"%s\" is not a valid %s", text ? text : ns,
                        key    ? "NS/KEY"
                        : text ? "NS/PREFIX"
                               : "namespace");
    if (ns_size > 0)
        memcpy(restore->ns, ns ? ns : text, ns_size);
    restore->flow.ns = slice_text(restore->ns);
    restore->flow.is_data_only = restore->cli->options[OPTION_DATA_ONLY] != NULL;
    return CLI_DONE;
}

/* --- verifying the archive */

static void restore_survey_settings(struct restore *restore, struct slice bytes)
{
    json_auto_t *list = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
    json_t *space;
    size_t at;

    json_array_foreach (list, at, space) {
        const char *name = cli_string(space, "namespace");

        (void)json_object_set_new(restore->namespaces, name, json_true());
        (void)json_object_set(restore->saved, name, space);
    }
}

/* Warns if a row is a bucket's versioning state, and that state is not "Enabled". */
static void restore_warn_of_versioning(const struct row *row, const struct crdt_object *object)
{
    struct reader in = reader_over(object->value_count ? object->values[0].body : SLICE_NONE);

    if (slice_equal(backup_row_key(row->name), slice_text(FILE_VERSIONING_KEY)) &&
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

    restore->flow.base.now_ms = cli_cluster_ms();
    if (kind == ARCHIVE_SETTINGS)
        restore_survey_settings(restore, bytes);
    if (kind == ARCHIVE_METADATA)
        cli_metadata_note(restore->metadata, bytes);
    if (kind != ARCHIVE_ROWS)
        return;
    cli_census_note(restore->namespaces, bytes);
    while (row_read(&in, &row) == STATUS_OK) {
        if (!backup_restore_survey(&restore->flow, &row) ||
            crdt_object_decode(row.object, &object) != STATUS_OK)
            continue;
        cli_seeded_note(&restore->seeded, row, &object);
        if (restore->flow.is_replacing)
            restore_warn_of_versioning(&row, &object);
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
    if (restore->flow.name.size > 0 && restore->flow.live == 0)
        return cli_fail(
            CLI_NOT_FOUND,
            cli->options[OPTION_NS] && slice_has_prefix(restore->flow.name, slice_text(restore->ns))
                ? "with --ns, give the key or prefix without its namespace"
                : "nothing was changed; try an older backup",
            "the backup has no key %s\"%.*s\" in namespace \"%s\"",
            restore->flow.is_prefix ? "that begins with " : "", (int)restore->flow.name.size,
            (const char *)restore->flow.name.data, restore->ns);
    if (!restore->flow.is_replacing)
        return CLI_DONE;
    if (restore->flow.deletions > 0)
        fprintf(stderr,
                "warning: %llu rows of the backup are deleted or expired; --replace deletes them "
                "in the cluster too\n",
                (unsigned long long)restore->flow.deletions);
    if (restore->ns[0] && restore->flow.name.size == 0)
        return cli_consent(
            cli, "The backup of \"%s\" will overwrite the current data, even if it is newer.",
            restore->ns);
    return cli_consent(
        cli, "%llu rows from the backup will overwrite the current data, even if it is newer.",
        (unsigned long long)restore->flow.selected);
}

/* --- the cluster */

/* Returns whether the audit log shows only the steps that set up a cluster. Anything else may have
 * revoked or removed what the archive would bring back. */
static bool restore_has_no_past(const struct cli *cli)
{
    static const char *const harmless[] = {
        "member.",       "config.",    "cluster-key.", "token.add",   "certificate.add",
        "namespace.set", "s3-key.add", "index.add",    "backups.set", "secrets.export"};
    json_auto_t *page = cli_get_quietly(cli, "/v1/audit?limit=1000");
    json_t *entries = json_object_get(page, "entries"), *entry;
    size_t at, count = 0;

    json_array_foreach (entries, at, entry)
        for (size_t i = 0; i < sizeof(harmless) / sizeof(*harmless); i++)
            count +=
                slice_has_prefix(slice_text(CLI_TEXT(entry, "action")), slice_text(harmless[i]));
    return entries && count == json_array_size(entries) && !cli_string(page, "next");
}

/* Compares the cluster with the archive, before anything is written. A plain restore gives access
 * only in a new cluster. An archive of 0.1.0 has no founding id, so it counts as foreign. */
static int restore_examine(struct restore *restore)
{
    const struct cli *cli = restore->cli;
    json_auto_t *self = NULL, *used = NULL;
    int code = cli_get_patiently(cli, "/v1/self", &self);
    unsigned percent;
    const char *name;
    json_t *value;

    restore->is_foreign = !json_equal(json_object_get(self, "founding_id"),
                                      json_object_get(restore->source.header, "founding_id"));
    restore->flow.is_foreign = restore->is_foreign && !restore->flow.is_replacing;
    restore->gives_access = restore->flow.is_replacing;
    if (code != CLI_DONE || !restore->flow.is_foreign)
        return code;
    restore->empty = json_object();
    used = cli_census(cli, &percent);
    json_object_foreach (restore->namespaces, name, value)
        if (name[0] != '_' && (!restore->ns[0] || strcmp(name, restore->ns) == 0))
            (void)json_object_set(cli_census_is_empty(cli, name) ? restore->empty : used, name,
                                  value);
    restore->gives_access = percent == 100 && restore_has_no_past(cli);
    json_object_foreach (used, name, value)
        restore->gives_access &= name[0] == '_';
    return code;
}

/* Returns whether a namespace is an empty Redis database with the settings that a peer gives it. A
 * new cluster may be about to give those to database 0, whose namespace is `first`. */
static bool restore_is_unused_database(const struct restore *restore, const char *name,
                                       const char *first)
{
    const json_t *space = json_object_get(restore->existing, name);
    json_auto_t *own = cli_space_own(space);
    bool is_first = first && strcmp(name, first) == 0;
    unsigned long number;

    (void)json_object_del(own, "placement");
    return (is_first || (strncmp(name, "db", 2) == 0 && cli_number(name + 2, 15, &number))) &&
           (json_object_size(own) == 0
                ? is_first
                : json_object_size(own) == 1 && cli_has_text(own, "conflict", "strong")) &&
           !json_object_get(space, "history_since") && cli_census_is_empty(restore->cli, name);
}

/* Gives unused Redis databases the archive's settings. Nobody has chosen their current ones, with
 * which they would refuse eventual keys. */
static int restore_reset_databases(const struct restore *restore)
{
    json_auto_t *self = cli_get_quietly(restore->cli, "/v1/self");
    const char *first = cli_string(json_object_get(self, "listeners"), "redis"), *name;
    const char *usual = cli_string(
        json_object_get(json_object_get(restore->saved, "_default"), "settings"), "conflict");
    int code = CLI_DONE;
    json_t *value;

    json_object_foreach (restore->namespaces, name, value) {
        json_auto_t *list = NULL;
        json_t *own;

        if (code != CLI_DONE || (restore->ns[0] && strcmp(name, restore->ns) != 0) ||
            !restore_is_unused_database(restore, name, first))
            continue;
        value = json_deep_copy(json_object_get(restore->saved, name));
        list = value ? json_pack("[o]", value)
                     : json_pack("[{s:s, s:{}}]", "namespace", name, "settings");
        own = json_object_get(json_array_get(list, 0), "settings");
        if (!json_object_get(own, "conflict"))
            (void)json_object_set_new(own, "conflict", json_string(usual ? usual : "siblings"));
        code = cli_settings_set(restore->cli, list, name, true);
        (void)json_array_extend(restore->reset, list);
        if (code == CLI_DONE && !cli_has_text(own, "conflict", "strong"))
            fprintf(stderr,
                    "note: the Redis database %s is now eventual, as in the backup; see "
                    "`gossamer namespaces convert`\n",
                    name);
    }
    return code;
}

static bool restore_was_empty(void *context, struct slice ns)
{
    const struct restore *restore = context;

    return json_object_getn(restore->empty, (const char *)ns.data, ns.size);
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

static void restore_name_kept_row(void *context, const struct row *row)
{
    struct slice text = backup_row_key(row->name);
    char name[CLI_URL_MAX];
    struct writer out = writer_over(name, sizeof(name));
    json_t *key = json_stringn((const char *)text.data, text.size);

    cli_escape(&out, text, true);
    key = json_pack("{s:s%, s:o}", "namespace", (const char *)row->ns.data, row->ns.size, "key",
                    key ? key : json_stringn(name, out.size));
    restore_name_kept(context, key);
    json_decref(key);
}

/* Runs the ops of the flow until it has none. */
static int restore_drive(struct restore *restore, bool has_op)
{
    struct backup_flow *flow = &restore->flow.base;
    int code = CLI_DONE;

    while (has_op) {
        struct cli_exchange exchange;
        json_t *kept;

        code = cli_op_run(restore->cli, &flow->flow.op, &exchange);
        kept = restore->flow.is_sending ? json_object_get(exchange.json, "kept_keys") : NULL;
        for (size_t i = 0; i < json_array_size(kept); i++)
            restore_name_kept(restore, json_array_get(kept, i));
        has_op = code == CLI_DONE && cli_flow_resume(flow, &exchange);
        cli_exchange_close(&exchange);
    }
    return code == CLI_DONE ? cli_flow_report(flow) : code;
}

/* Returns whether a policy, CORS or lifecycle rules are left out. They may have been removed on
 * purpose, and could expose or delete newer objects, so they need --replace except in a new
 * cluster. */
static bool restore_keeps_rules(struct restore *restore, const struct row *row)
{
    static struct crdt_object object;
    bool is_replacing = restore->flow.is_replacing;
    bool is_live = backup_restore_selects(&restore->flow, row) &&
                   crdt_object_decode(row->object, &object) == STATUS_OK &&
                   !crdt_object_is_dead(&object, 0);

    if (is_live && !restore->has_noted_rules)
        fprintf(stderr,
                "warning: the backup has public access or lifecycle rules for buckets, "
                "first for \"%.*s\"; %s\n",
                (int)row->ns.size, (const char *)row->ns.data,
                is_replacing ? "--data-only leaves them out" : "only --replace restores them");
    restore->has_noted_rules |= is_live;
    return !is_replacing;
}

/* Returns whether a row is for a bucket that accepts no restore, or a key that Consul keeps. */
static bool restore_leaves_out(void *context, const struct row *row)
{
    struct restore *restore = context;
    const char *ns = (const char *)row->ns.data;
    const json_t *space = json_object_getn(restore->existing, ns, row->ns.size);

    if (cli_is_true(space, "object_lock")) {
        if (backup_restore_selects(&restore->flow, row))
            (void)json_object_setn_new(restore->left_out, ns, row->ns.size, json_true());
        return true;
    }
    if ((space || !restore->gives_access) &&
        (file_key_is_rules(row->name) || slice_equal(row->name, slice_text(FILE_CORS_KEY))))
        return restore_keeps_rules(restore, row);
    return restore->listeners.is_in_place && cli_listeners_take(&restore->listeners, row);
}

/* Copies Consul's keys among the rows of a block. The flow leaves out those that stay in their
 * namespace, so they are counted here. */
static int restore_consul_keys(struct restore *restore, struct slice rows)
{
    struct cli_listeners *listeners = &restore->listeners;
    buffer_auto taken = {.max = SIZE_MAX};
    struct reader in = reader_over(rows);
    uint64_t count = 0, before = listeners->copied, kept = listeners->kept;
    int code = CLI_DONE;

    for (struct row row; code == CLI_DONE && row_read(&in, &row) == STATUS_OK;) {
        if (!cli_listeners_take(listeners, &row) || !backup_restore_selects(&restore->flow, &row))
            continue;
        count++;
        if (!backup_rows_append(&taken, &row))
            code = cli_out_of_memory();
    }
    if (code == CLI_DONE)
        code = cli_listeners_copy(listeners, buffer_slice(&taken),
                                  restore->flow.is_replacing ? restore->flow.number : 0);
    if (code == CLI_DONE && listeners->is_in_place) {
        restore->flow.rows += count;
        restore->flow.bytes += taken.size;
        restore->flow.unchanged += count - (listeners->copied - before);
        restore->flow.kept += listeners->kept - kept;
    }
    return code;
}

/* Restores a ROWS block. `settings` is the SETTINGS block before it, or NULL. */
static int restore_next_block(struct restore *restore, struct slice rows, const json_t *settings)
{
    int code = CLI_DONE;

    if (!restore->has_listeners)
        code = cli_listeners_open(&restore->listeners,
                                  &(struct cli_archived){restore->source.header, settings,
                                                         restore->namespaces,
                                                         restore->ns[0] ? restore->ns : NULL});
    restore->has_listeners = true;
    if (code == CLI_DONE)
        code = restore_drive(restore, backup_restore_send(&restore->flow, rows));
    return code == CLI_DONE ? restore_consul_keys(restore, rows) : code;
}

/* A lock belongs to a version id, and an object that replaces another one gets a new id. */
static void restore_warn_of_locks(const struct restore *restore, const json_t *settings)
{
    json_t *space;
    size_t at;

    json_array_foreach (settings, at, space) {
        const char *name = CLI_TEXT(space, "namespace");
        const json_t *before = json_object_get(restore->existing, name);

        if (!cli_is_true(space, "object_lock") || cli_is_true(before, "object_lock") ||
            (restore->ns[0] && strcmp(name, restore->ns) != 0))
            continue;
        if (restore->flow.name.size > 0)
            fprintf(stderr, "warning: the objects are not locked; --ns %s restores locks\n", name);
        else if (before)
            fprintf(stderr, "warning: objects that replaced others in %s are not locked\n", name);
    }
}

static int restore_rows(struct restore *restore, struct chain_reader *chain)
{
    const char *ns = restore->ns[0] ? restore->ns : cli_string(restore->source.header, "namespace");
    /* Replacing some keys does not replace the settings of their namespace. */
    bool replaces_settings = restore->flow.is_replacing && restore->flow.name.size == 0;
    json_t *settings = NULL;
    enum status status = STATUS_OK;
    double started = cli_now_s();
    struct cli_bar bar;
    int code = CLI_DONE;
    char note[80];

    while (restore->flow.number == 0)
        if (getrandom(&restore->flow.number, sizeof(restore->flow.number), 0) !=
            sizeof(restore->flow.number))
            return cli_fail(CLI_FAILURE, NULL, "cannot get random bytes from the system");
    cli_bar_begin(&bar, "restore", restore->source.totals.rows);
    while (code == CLI_DONE && status == STATUS_OK) {
        enum archive_kind kind;
        struct slice rows;

        status = chain_next(chain, &kind, &rows);
        restore->flow.base.now_ms = cli_cluster_ms();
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
            code = restore_drive(restore, backup_restore_finish(&restore->flow));
        bar.note = cli_backup_note(
            &(struct archive_totals){.rows = restore->flow.rows, .bytes = restore->flow.bytes},
            started, note);
        cli_bar_show(&bar, chain->totals.rows, status == STATUS_END);
    }
    if (code == CLI_DONE)
        restore_warn_of_locks(restore, settings);
    if (code == CLI_DONE && restore->flow.name.size == 0)
        code = cli_settings_lock(restore->cli, settings, ns);
    (void)json_array_extend(restore->reset, settings);
    if (code == CLI_DONE && replaces_settings)
        code = cli_settings_warn_unsaved(restore->cli, restore->reset, ns);
    json_decref(settings);
    return code;
}

/* --- the report */

static void restore_report_kept(const struct restore *restore)
{
    size_t count = json_array_size(restore->kept_keys);

    for (size_t i = 0; !restore->cli->is_json && i < count && i < KEPT_SHOWN; i++) {
        const json_t *key = json_array_get(restore->kept_keys, i);

        fprintf(stderr, "left alone: %s/", CLI_TEXT(key, "namespace"));
        cli_plain_line(stderr, "", slice_text(CLI_TEXT(key, "key")));
    }
    if (!restore->cli->is_json && count > KEPT_SHOWN)
        fputs("left alone: more keys; `-o json` lists all\n", stderr);
    fputs(restore->flow.is_replacing
              ? "hint: a restore never overwrites locks, even with --replace\n"
              : "hint: `gossamer restore --replace` overwrites these keys, "
                "except locks, with the values from the backup\n",
          stderr);
}

static int restore_report(struct restore *restore)
{
    const struct cli *cli = restore->cli;
    unsigned long long rows = restore->flow.rows, unchanged = restore->flow.unchanged;
    unsigned incomplete = cli_archive_incomplete(&restore->flow);
    int code = CLI_DONE;

    if (cli->is_json)
        code = cli_put_json(json_pack(
            "{s:o?, s:I, s:I, s:I, s:I, s:I, s:O, s:I}", "file", json_string(restore->source.path),
            "rows", (json_int_t)rows, "bytes", (json_int_t)restore->flow.bytes, "written",
            (json_int_t)(rows - unchanged), "deleted", (json_int_t)restore->flow.deleted, "kept",
            (json_int_t)restore->flow.kept, "kept_keys", restore->kept_keys, "unchanged",
            (json_int_t)unchanged));
    else if (unchanged == 0)
        printf("restored %llu rows, %.1f MB: %llu written, 0 left alone\n", rows,
               (double)restore->flow.bytes / 1e6, rows);
    else
        printf("restored %llu of %llu rows: %llu needed no change, %llu left alone because the "
               "cluster has another version\n",
               rows - unchanged, rows, unchanged - restore->flow.kept,
               (unsigned long long)restore->flow.kept);
    if (!cli->is_json && restore->flow.deleted > 0)
        printf("deleted %llu rows that are deleted or expired in the backup\n",
               (unsigned long long)restore->flow.deleted);
    fflush(stdout);
    cli_listeners_report(&restore->listeners);
    if (restore->flow.kept > 0)
        restore_report_kept(restore);
    if (incomplete > 0)
        return cli_fail(CLI_PARTIAL, "restore them from another backup",
                        "%u files were not restored, because they are incomplete in the backup",
                        incomplete);
    return code;
}

/* Incomplete files do not keep the service from coming back. */
static int restore_conclude(struct restore *restore)
{
    int code = restore_report(restore), more = CLI_DONE;
    const char *bucket;
    json_t *value;

    json_object_foreach (restore->left_out, bucket, value)
        code = cli_fail(CLI_PARTIAL, "restore it into another cluster, and copy its objects",
                        "the bucket %s was left alone, because it has Object Lock", bucket);
    if (restore->is_foreign && !restore->ns[0] && !restore->cli->options[OPTION_DATA_ONLY])
        more = cli_metadata_restore(restore->cli, restore->metadata, restore->gives_access);
    return code == CLI_DONE ? more : code;
}

int cli_restore(struct cli *cli)
{
    struct restore restore = {.cli = cli,
                              .flow = {.is_replacing = cli->options[OPTION_REPLACE] != NULL,
                                       .on_kept = restore_name_kept_row,
                                       .leaves_out = restore_leaves_out,
                                       .was_empty = restore_was_empty},
                              .seeded.sketches.max = ARCHIVE_BLOCK_MAX,
                              .listeners.cli = cli,
                              .namespaces = json_object(),
                              .saved = json_object(),
                              .metadata = json_object(),
                              .existing = json_object(),
                              .left_out = json_object(),
                              .reset = json_array(),
                              .kept_keys = json_array()};
    struct chain_reader chain = {0};
    int code;

    code = restore_select(&restore);
    if (code == CLI_DONE)
        cli_cluster_time_learn(cli);
    cli_flow_prepare(&restore.flow.base, &restore);
    backup_restore_open(&restore.flow);
    if (code == CLI_DONE)
        code = cli_archive_verify(cli, &restore.source, restore_survey, &restore);
    if (code == CLI_DONE)
        code = restore_confirm(&restore);
    if (code == CLI_DONE)
        code = cli_archive_reopen(&restore.source, &chain);
    if (code == CLI_DONE)
        code = cli_settings_index(cli, restore.existing);
    if (code == CLI_DONE)
        code = restore_examine(&restore);
    if (code == CLI_DONE)
        code = restore_reset_databases(&restore);
    if (code == CLI_DONE)
        code = restore_rows(&restore, &chain);
    if (code != CLI_DONE && restore.flow.rows > 0)
        fprintf(stderr, "note: %llu rows were restored; it is safe to run the restore again\n",
                (unsigned long long)restore.flow.rows);
    if (code == CLI_DONE)
        code = restore_conclude(&restore);
    if (restore.is_foreign && restore.flow.rows > restore.flow.unchanged)
        cli_seeded_report(&restore.seeded);
    json_decref(restore.source.header);
    buffer_close(&restore.seeded.sketches);
    json_decref(restore.kept_keys);
    json_decref(restore.reset);
    json_decref(restore.metadata);
    json_decref(restore.existing);
    json_decref(restore.left_out);
    json_decref(restore.empty);
    backup_restore_close(&restore.flow);
    json_decref(restore.namespaces);
    json_decref(restore.saved);
    chain_close(&chain);
    return code;
}
