/* cli_typed.c: reads the CSV that `gossamer export` writes, which begins with the column $key.
 * Unlike in other tables, cells have types (cli_cell.c), an empty cell without quotes is a missing
 * field, and the key is not part of the document.
 *
 *   $key,age,zip,$value      key   value
 *   ada,36,"10115",          ada   {"age":36,"zip":"10115"}
 *   motd,,,hello             motd  hello
 */
#include "cli_import.h"

#include <stdlib.h>

#include "jsonscan.h"

#define TYPED_NONE CSV_COLUMNS_MAX /* the table does not have this column */

struct typed {
    struct cli_source *source;
    struct cli_csv csv;
    unsigned columns;                    /* of the header */
    unsigned builtins[BUILTIN_COUNT];    /* column numbers */
    struct slice names[CSV_COLUMNS_MAX]; /* of the fields; no data for other columns */
    struct buffer document;              /* of this row */
};

char cli_typed_separator(struct slice text)
{
    size_t size = 0;

    if (text.size > 7 && slice_has_prefix(text, slice_text("sep=")))
        size = text.data[5] == '\r' && text.data[6] == '\n' ? 7 : 6;
    if (size > 0)
        text = slice_of(text.data + size, text.size - size);
    size = slice_has_prefix(text, slice_text("\"$key\"")) ? 6
           : slice_has_prefix(text, slice_text("$key"))   ? 4
                                                          : 0;
    return size > 0 && size < text.size && memchr(",;|\t", text.data[size], 4)
               ? (char)text.data[size]
               : 0;
}

static bool typed_has(const struct typed *typed, unsigned column)
{
    return column < typed->csv.count &&
           (typed->csv.is_quoted[column] || cli_csv_cell(&typed->csv, column).size > 0);
}

static struct slice typed_text(const struct typed *typed, unsigned column)
{
    return cli_cell_text(cli_csv_cell(&typed->csv, column), CELL_TEXT);
}

static int typed_header(struct typed *typed)
{
    const size_t prefix = strlen(CLI_FIELD_PREFIX);
    json_auto_t *seen = json_object();
    int code = CLI_DONE;

    typed->columns = typed->csv.count;
    for (unsigned i = 0; i < BUILTIN_COUNT; i++)
        typed->builtins[i] = TYPED_NONE;
    for (unsigned i = 0; code == CLI_DONE && i < typed->columns; i++) {
        struct slice name = typed_text(typed, i);
        enum cli_builtin builtin = cli_builtin_named(name);

        if (name.size == 0)
            continue;
        if (json_object_getn(seen, (const char *)name.data, name.size))
            code = cli_source_fail(typed->source, typed->csv.line, "rename one of the two columns",
                                   "two columns are named \"%.*s\"", (int)name.size,
                                   (const char *)name.data);
        (void)json_object_setn_new(seen, (const char *)name.data, name.size, json_true());
        if (slice_has_prefix(name, slice_text(CLI_FIELD_PREFIX)))
            name = slice_of(name.data + prefix, name.size - prefix);
        if (builtin < BUILTIN_COUNT)
            typed->builtins[builtin] = i;
        else
            typed->names[i] = cli_records_keep(&typed->source->records, name);
    }
    return code;
}

static bool typed_field(struct typed *typed, unsigned column)
{
    struct buffer *out = &typed->document;
    struct slice cell = cli_csv_cell(&typed->csv, column), json = cli_cell_json(cell);
    bool is_json = typed->csv.is_quoted[column] ? cli_is_container(cell) : jsonscan_is_valid(json);
    uint8_t *space;

    if (!buffer_append(out, out->size ? "," : "{", 1) ||
        !jsonscan_quote(out, typed->names[column]) || !buffer_append(out, ":", 1))
        return false;
    if (!is_json)
        return jsonscan_quote(out, cli_cell_text(cell, CELL_FIELD));
    space = buffer_reserve(out, cell.size);
    out->size += space ? jsonscan_minify(json, space) : 0;
    return space;
}

/* Joins the fields of this row in `document`, which stays empty if there are none. */
static int typed_document(struct typed *typed)
{
    bool is_good = true;

    buffer_clear(&typed->document, SIZE_MAX);
    for (unsigned i = 0; is_good && i < typed->csv.count; i++) {
        bool is_builtin = false;

        for (unsigned j = 0; j < BUILTIN_COUNT; j++)
            is_builtin |= typed->builtins[j] == i;
        if (is_builtin || !typed_has(typed, i))
            continue;
        if (!typed->names[i].data)
            return cli_source_fail(
                typed->source, typed->csv.line,
                "name the column in the header, or quote a cell that contains the delimiter",
                "there is a value in column %u, which has no name", i + 1);
        is_good = typed_field(typed, i);
    }
    if (is_good && (typed->document.size == 0 || buffer_append(&typed->document, "}", 1)))
        return CLI_DONE;
    return cli_out_of_memory();
}

static struct slice typed_value(struct typed *typed, struct cli_record *record)
{
    struct cli_records *records = &typed->source->records;
    struct slice value = typed_text(typed, typed->builtins[BUILTIN_VALUE]), kept;

    if (record->is_binary)
        return cli_records_keep_base64(records,
                                       typed_text(typed, typed->builtins[BUILTIN_VALUE_B64]));
    if (typed->document.size > 0)
        value = buffer_slice(&typed->document);
    else if (typed->builtins[BUILTIN_VALUE] == TYPED_NONE)
        value = slice_text("{}");
    record->is_json = typed->document.size > 0 || cli_objects_accepts(value);
    kept = cli_records_keep(records, value);
    if (record->is_json && kept.data)
        kept.size = jsonscan_minify(value, (uint8_t *)(uintptr_t)kept.data);
    return kept;
}

static int typed_record(struct typed *typed)
{
    struct cli_records *records = &typed->source->records;
    const unsigned *builtins = typed->builtins;
    struct cli_record record = {
        .line = typed->csv.line,
        .is_binary = typed_text(typed, builtins[BUILTIN_VALUE_B64]).size > 0,
        .has_binary_key = typed_text(typed, builtins[BUILTIN_KEY_B64]).size > 0};
    struct slice key =
        typed_text(typed, builtins[record.has_binary_key ? BUILTIN_KEY_B64 : BUILTIN_KEY]);
    int code = typed_document(typed);

    if (code != CLI_DONE)
        return code;
    if (typed->csv.count < typed->columns)
        return cli_source_fail(typed->source, record.line, "check that the file is complete",
                               "found %u of %u columns", typed->csv.count, typed->columns);
    if ((typed->document.size > 0) + record.is_binary +
            (typed_text(typed, builtins[BUILTIN_VALUE]).size > 0) >
        1)
        return cli_source_fail(typed->source, record.line,
                               "fill in either the fields, $value or $value_b64",
                               "the row has more than one value");
    record.key = record.has_binary_key ? cli_records_keep_base64(records, key)
                                       : cli_records_keep(records, key);
    record.value = typed_value(typed, &record);
    if ((record.has_binary_key && !record.key.data) || (record.is_binary && !record.value.data))
        return cli_source_fail(typed->source, record.line, NULL, "$%s_b64 is not valid base64",
                               record.key.data ? "value" : "key");
    for (enum cli_builtin i = BUILTIN_EXPIRES; i < BUILTIN_COUNT; i++)
        if (!(*cli_record_attribute(&record, i) =
                  cli_records_keep(records, typed_text(typed, builtins[i])))
                 .data)
            return cli_out_of_memory();
    if (!record.key.data || !record.value.data || !cli_records_add(records, record))
        return cli_out_of_memory();
    return CLI_DONE;
}

int cli_typed_read(struct cli_source *source, char separator)
{
    struct typed *typed = calloc(1, sizeof(*typed));
    int code = CLI_DONE;

    if (!typed)
        return cli_out_of_memory();
    typed->source = source;
    buffer_init(&typed->document, SIZE_MAX / 2);
    (void)cli_csv_open(&typed->csv, source->text, separator);
    typed->csv.is_typed = true;
    if (cli_csv_next(&typed->csv))
        code = typed_header(typed);
    while (code == CLI_DONE && cli_csv_next(&typed->csv))
        code = typed_record(typed);
    if (code == CLI_DONE && typed->csv.trouble)
        code = cli_source_fail(source, typed->csv.line, "fix the line", "%s", typed->csv.trouble);
    snprintf(source->format, sizeof(source->format), "an exported table");
    cli_csv_close(&typed->csv);
    buffer_close(&typed->document);
    free(typed);
    return code;
}
