/* cli_export.c: writes a namespace in a form that `kv import` reads back.
 *
 * NDJSON is written as the rows arrive. The header of a CSV file must name every field of every
 * document, so the rows go to a temporary file first. Reading the namespace twice instead would
 * fail when a client adds a field between the passes. cli_typed.c describes the columns. */
#include "cli_sql.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "transfer/cli_import.h"

#define EXPORT_FIELDS_MAX (CSV_COLUMNS_MAX - BUILTIN_COUNT)
#define EXPORT_SPOOL "/var/tmp" /* /tmp is often kept in memory */

struct export {
    const struct cli *cli;
    CURLSH *share;       /* keeps the connection for the requests about hashes */
    char *field_expires; /* of the current row; may be NULL */
    bool is_terminal;
    FILE *spool;             /* lines of field_expires, a tab and the row; NULL for NDJSON */
    const char *directory;   /* of the spool */
    json_t *fields;          /* maps each field name to its number, in order of appearance */
    bool has[BUILTIN_COUNT]; /* some row needs this column */
    struct slice cells[EXPORT_FIELDS_MAX];  /* the fields of the current document, by number */
    struct buffer key, value, meta, space;  /* for decoding */
    char expires[CLI_TIME_SIZE];            /* of the current row */
    bool has_siblings, has_expiring_fields; /* likewise */
    unsigned long rows, skipped, conflicts;
    unsigned long irregular; /* objects that are exported as text */
};

/* Decodes the columns `expires` and "#meta". The headers stay empty if import would choose them. */
static bool export_attributes(struct export *export, struct jsonscan *row,
                              struct cli_record *record)
{
    struct slice meta = SLICE_NONE;
    struct jsonscan scan;
    char usual[64];

    if (jsonscan_next(row) && row->value.size == CLI_TIME_SIZE) {
        snprintf(export->expires, CLI_TIME_SIZE, "%.10sT%.12sZ", row->value.data + 1,
                 row->value.data + 12);
        record->expires = slice_text(export->expires);
    }
    if (jsonscan_next(row))
        meta = cli_query_bytes(row->value, &export->meta);
    snprintf(usual, sizeof(usual), "{\"Content-Type\":\"%s\"}", cli_record_type(record));
    export->has_siblings = export->has_expiring_fields = false;
    for (bool is_open = jsonscan_open(&scan, meta, '{'); is_open && jsonscan_next(&scan);) {
        if (slice_equal(scan.name, slice_text("\"type\"")))
            record->type = slice_of(scan.value.data + 1, scan.value.size - 2);
        else if (slice_equal(scan.name, slice_text("\"siblings\"")))
            export->has_siblings = true;
        else if (slice_equal(scan.name, slice_text("\"expiring_fields\"")))
            export->has_expiring_fields = true;
        else if (!slice_equal(scan.value, slice_text(usual)))
            record->headers = scan.value;
    }
    if (record->type.size > 0 && record->headers.size == 2)
        record->headers = SLICE_NONE;
    return meta.data;
}

/* Decodes a row. The value of an object or array is marked as JSON if import can parse it. */
static bool export_decode(struct export *export, struct slice row, struct cli_record *record)
{
    struct jsonscan scan;

    *record = (struct cli_record){0};
    if (jsonscan_open(&scan, row, '[') && jsonscan_next(&scan))
        record->key = cli_query_bytes(scan.value, &export->key);
    if (!record->key.data || !jsonscan_next(&scan))
        return false;
    if (scan.value.data[0] == 'n')
        return true;
    record->value = cli_query_bytes(scan.value, &export->value);
    record->has_binary_key = !cli_key_is_text(record->key);
    record->is_binary = !text_is_utf8(record->value);
    record->is_json = !record->is_binary && cli_objects_accepts(record->value);
    return record->value.data && export_attributes(export, &scan, record);
}

static int export_ndjson(struct export *export, struct cli_record *record)
{
    uint8_t *into = record->is_json ? buffer_reserve(&export->space, record->value.size) : NULL;

    if (into)
        record->value = slice_of(into, jsonscan_minify(record->value, into));
    if ((record->is_json && !into) || !cli_record_print(record))
        return cli_out_of_memory();
    return CLI_DONE;
}

/* --- CSV */

/* Returns the column for the value, or BUILTIN_COUNT if it is split into fields. */
static enum cli_builtin export_column(const struct cli_record *record)
{
    struct jsonscan scan;

    if (record->is_json && jsonscan_open(&scan, record->value, '{') && jsonscan_next(&scan))
        return BUILTIN_COUNT;
    return record->is_binary ? BUILTIN_VALUE_B64 : BUILTIN_VALUE;
}

/* Puts the fields of a document into `cells`, and gives each new field a number. */
static int export_split(struct export *export, struct slice document)
{
    struct jsonscan scan;

    for (jsonscan_open(&scan, document, '{'); jsonscan_next(&scan);) {
        struct slice name = cli_query_bytes(scan.name, &export->space);
        size_t number = json_object_size(export->fields);
        const json_t *known;

        if (!name.data)
            return CLI_FAILURE;
        known = json_object_getn(export->fields, (const char *)name.data, name.size);
        if (!known && number == EXPORT_FIELDS_MAX)
            return cli_fail(CLI_FAILURE, "use `-o ndjson`",
                            "the documents have more than %u different fields", EXPORT_FIELDS_MAX);
        if (!known && json_object_setn_new(export->fields, (const char *)name.data, name.size,
                                           json_integer((json_int_t)number)) != 0)
            return cli_out_of_memory();
        export->cells[known ? (size_t)json_integer_value(known) : number] = scan.value;
    }
    return CLI_DONE;
}

static int export_spool_failed(const struct export *export)
{
    return cli_fail(CLI_FAILURE,
                    "set TMPDIR to a directory with space for the namespace, or use `-o ndjson`",
                    "cannot use a temporary file in %s: %s", export->directory, strerror(errno));
}

static int export_spool_open(struct export *export)
{
    const char *directory = getenv("TMPDIR");
    char path[PATH_MAX];
    int fd;

    export->directory = directory && directory[0] ? directory : EXPORT_SPOOL;
    snprintf(path, sizeof(path), "%s/gossamer-export-XXXXXX", export->directory);
    fd = mkstemp(path);
    if (fd < 0)
        return export_spool_failed(export);
    (void)unlink(path);
    export->spool = fdopen(fd, "w+");
    if (export->spool)
        return CLI_DONE;
    close(fd);
    return export_spool_failed(export);
}

static int export_spool(struct export *export, struct slice row, struct cli_record *record)
{
    enum cli_builtin column = export_column(record);
    struct jsonscan scan;

    if (fprintf(export->spool, "%s\t", export->field_expires ? export->field_expires : "") < 0 ||
        fwrite(row.data, 1, row.size, export->spool) != row.size || fputc('\n', export->spool) < 0)
        return export_spool_failed(export);
    export->has[BUILTIN_KEY_B64] |= record->has_binary_key;
    for (enum cli_builtin i = BUILTIN_EXPIRES; i < BUILTIN_COUNT; i++)
        export->has[i] |= cli_record_attribute(record, i)->size > 0;
    if (column == BUILTIN_COUNT)
        return export_split(export, record->value);
    export->has[column] = true;
    export->irregular += !record->is_json && jsonscan_open(&scan, record->value, '{') &&
                         cli_is_container(record->value);
    return CLI_DONE;
}

static int export_header(struct export *export)
{
    const char *name;
    json_t *number;

    fputs(cli_builtins[BUILTIN_KEY], stdout);
    json_object_foreach (export->fields, name, number) {
        bool is_ambiguous = !name[0] || cli_builtin_named(slice_text(name)) < BUILTIN_COUNT ||
                            slice_has_prefix(slice_text(name), slice_text(CLI_FIELD_PREFIX));
        char *title;

        if (asprintf(&title, "%s%s", is_ambiguous ? CLI_FIELD_PREFIX : "", name) < 0)
            return cli_out_of_memory();
        putchar(',');
        cli_cell_print(slice_text(title), CELL_TEXT, export->is_terminal);
        free(title);
    }
    export->has[BUILTIN_VALUE] |= json_object_size(export->fields) == 0; /* at least two columns */
    for (unsigned i = BUILTIN_KEY + 1; i < BUILTIN_COUNT; i++)
        if (export->has[i])
            printf(",%s", cli_builtins[i]);
    putchar('\n');
    return CLI_DONE;
}

static int export_fields(struct export *export)
{
    for (size_t i = 0; i < json_object_size(export->fields); i++) {
        struct slice cell = export->cells[i];
        bool is_text = cell.data && cell.data[0] == '"';

        putchar(',');
        if (!cell.data)
            continue;
        if (is_text && !(cell = cli_query_bytes(cell, &export->space)).data)
            return CLI_FAILURE;
        cli_cell_print(cell, is_text ? CELL_FIELD : CELL_JSON, export->is_terminal);
    }
    return CLI_DONE;
}

/* Base64 may begin with a plus sign, so it is escaped like any other text. */
static int export_base64(struct slice bytes)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    bool is_good = out;

    if (out) {
        cli_base64_write(out, bytes);
        is_good = !ferror(out);
        is_good &= fclose(out) == 0;
    }
    if (is_good)
        cli_cell_print(slice_of(text, size), CELL_TEXT, false);
    free(text);
    return is_good ? CLI_DONE : cli_out_of_memory();
}

static int export_row(struct export *export, struct cli_record *record)
{
    enum cli_builtin column = export_column(record);
    int code = CLI_DONE;

    memset(export->cells, 0, json_object_size(export->fields) * sizeof(export->cells[0]));
    if (column == BUILTIN_COUNT)
        code = export_split(export, record->value);
    if (!record->has_binary_key)
        cli_cell_print(record->key, CELL_TEXT, export->is_terminal);
    if (code == CLI_DONE)
        code = export_fields(export);
    for (unsigned i = BUILTIN_KEY + 1; code == CLI_DONE && i < BUILTIN_COUNT; i++) {
        if (export->has[i])
            putchar(',');
        if (i == BUILTIN_KEY_B64 && record->has_binary_key)
            code = export_base64(record->key);
        else if (i == column && record->is_binary)
            code = export_base64(record->value);
        else if (i == column)
            cli_cell_print(record->value, CELL_TEXT, export->is_terminal);
        else if (i >= BUILTIN_EXPIRES && cli_record_attribute(record, i)->size > 0)
            cli_cell_print(*cli_record_attribute(record, i), CELL_TEXT, export->is_terminal);
    }
    putchar('\n');
    return code;
}

static int export_csv(struct export *export)
{
    struct cli_record record;
    struct cli_bar bar;
    unsigned long done = 0;
    size_t capacity = 0;
    char *line = NULL;
    int code = fflush(export->spool) == 0 && fseek(export->spool, 0, SEEK_SET) == 0
                   ? export_header(export)
                   : export_spool_failed(export);

    cli_bar_begin(&bar, "writing", export->rows);
    while (code == CLI_DONE && done < export->rows && !ferror(stdout)) {
        ssize_t size = getline(&line, &capacity, export->spool);
        struct slice row = slice_of(line, size > 0 ? (size_t)size : 0);
        struct slice field_expires = text_split(&row, '\t');

        if (size <= 0)
            code = export_spool_failed(export);
        else if (!export_decode(export, row, &record))
            code = CLI_FAILURE;
        record.field_expires = field_expires;
        if (code == CLI_DONE)
            code = export_row(export, &record);
        done++;
        if (!export->is_terminal && (done < export->rows || bar.shown_s > bar.started_s))
            cli_bar_show(&bar, done, done == export->rows);
    }
    free(line);
    return code;
}

/* --- the command */

static void export_report(const char *what, struct slice key, const char *why)
{
    fputs(what, stderr);
    cli_plain(stderr, key, false);
    fprintf(stderr, ": %s\n", why);
}

static int export_take(void *context, struct slice row, bool is_header)
{
    struct export *export = context;
    json_auto_t *headers = NULL;
    const char *reason = NULL;
    struct cli_record record;

    if (is_header)
        return CLI_DONE;
    if (!export_decode(export, row, &record))
        return CLI_FAILURE;
    if (export->has_expiring_fields && slice_equal(record.value, slice_text("{}")))
        return CLI_DONE; /* a large hash whose fields have all expired */
    headers = record.headers.size > 0 ? cli_record_headers(&record) : json_null();
    free(export->field_expires);
    export->field_expires = NULL;
    if (!headers)
        reason = "a stored header is repeated or is not UTF-8";
    else if (!record.value.data)
        reason = "tables, locks, and files or Redis collections above 1 MiB cannot be exported";
    else if (export->has_expiring_fields)
        reason = cli_hash_read_expiry(export->cli, export->share, &record, &export->field_expires);
    if (reason) {
        export->skipped++;
        export_report("skipped: ", record.key, reason);
        return CLI_DONE;
    }
    if (export->field_expires)
        record.field_expires = slice_text(export->field_expires);
    export->conflicts += export->has_siblings;
    if (export->has_siblings)
        export_report("conflict: ", record.key, "only the newest of its values was exported");
    export->rows++;
    return export->spool ? export_spool(export, row, &record) : export_ndjson(export, &record);
}

static int export_finish(void *context)
{
    struct export *export = context;
    int code = export->spool ? export_csv(export) : CLI_DONE;

    if (code != CLI_DONE || fflush(stdout) != 0 || ferror(stdout))
        return code;
    fprintf(stderr, "exported %lu key%s\n", export->rows, export->rows == 1 ? "" : "s");
    if (export->irregular > 0)
        fprintf(stderr,
                "note: documents that cannot be split, such as those with a duplicate field, are "
                "in the column $value (%lu of them)\n",
                export->irregular);
    if (export->skipped > 0)
        return cli_fail(CLI_PARTIAL, "`gossamer backup` saves keys of every type and size",
                        "skipped %lu key%s", export->skipped, export->skipped == 1 ? "" : "s");
    if (export->conflicts > 0)
        return cli_fail(CLI_PARTIAL, "merge them with `gossamer resolve`, and export again",
                        "%lu of the keys had conflicting values", export->conflicts);
    return CLI_DONE;
}

/* A query skips the keys outside a token's prefix without an error, but a listing is refused. */
static int export_check_token(const struct cli *cli, const char *ns)
{
    char path[CLI_URL_MAX];
    cli_reply_auto reply = {0};
    int code;

    cli_url(path, "/v1/kv/", slice_text(ns));
    cli_url_append(path, "?limit=1");
    code = cli_ask(cli, &(struct cli_request){.method = "GET", .path = path}, &reply);
    if (code == CLI_DONE && reply.status == 403)
        code = cli_fail(CLI_PARTIAL, "use a token that may read the whole namespace",
                        "the token is limited to a prefix, so the export contains only the keys "
                        "with that prefix");
    return code;
}

int cli_export(struct cli *cli)
{
    const char *ns = cli->arguments[0], *format = cli->options[OPTION_OUTPUT];
    char sql[320];
    struct cli_query query = {.sql = sql,
                              .take = export_take,
                              .finish = export_finish,
                              .ignored = "built-in column",
                              .omits_large = true,
                              .needs_namespace = true};
    struct export *export;
    int code = CLI_DONE;

    if (!ns[0] || strlen(ns) > 255 || strpbrk(ns, "\"/"))
        return cli_fail(CLI_USAGE, cli->command->example, "invalid namespace \"%s\"", ns);
    snprintf(sql, sizeof(sql), "SELECT key, value, expires, \"#meta\" FROM \"%s\"", ns);
    export = calloc(1, sizeof(*export));
    if (!export)
        return cli_out_of_memory();
    export->cli = cli;
    export->share = curl_share_init();
    curl_share_setopt(export->share, CURLSHOPT_SHARE, CURL_LOCK_DATA_CONNECT);
    export->is_terminal = isatty(STDOUT_FILENO);
    export->fields = json_object();
    buffer_init(&export->key, SQL_LINE_MAX);
    buffer_init(&export->value, SQL_LINE_MAX);
    buffer_init(&export->meta, SQL_LINE_MAX);
    buffer_init(&export->space, SQL_LINE_MAX);
    if (format && strcmp(format, "csv") == 0)
        code = export_spool_open(export);
    query.taker = export;
    query.prints_rows = !export->spool;
    if (code == CLI_DONE)
        code = cli_query_run(cli, &query);
    if (code == CLI_DONE && !ferror(stdout))
        code = export_check_token(cli, ns);
    if (export->spool)
        (void)fclose(export->spool);
    curl_share_cleanup(export->share);
    free(export->field_expires);
    json_decref(export->fields);
    buffer_close(&export->key);
    buffer_close(&export->value);
    buffer_close(&export->meta);
    buffer_close(&export->space);
    free(export);
    return code;
}
