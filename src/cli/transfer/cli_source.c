/* cli_source.c: what a file to import is. --format says it, else its text does:
 *
 *   begins with the column $key                            a table from `gossamer export`
 *   begins with "Package: "                                stanzas
 *   begins with a JSON value that ends its line            JSON (after any comments)
 *   begins with NAME=value, or is named *.env              .env (after any comments)
 *   a tab in each line, or no separator at all             lines KEY<tab>VALUE, byte by byte
 *   anything else                                          a table
 *
 * Lines with tabs are a table as well if they have three or more columns or an evident header, or
 * if a spreadsheet saved them: in UTF-16, or with quotes and a byte-order mark or CR LF. */
#include "cli_import.h"

#include <stdarg.h>
#include <strings.h>

#include "bounds.h"
#include "date.h"

int cli_source_fail(const struct cli_source *source, uint32_t line, const char *hint,
                    const char *format, ...)
{
    char text[400];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    if (line > 0)
        return cli_fail(CLI_FAILURE, hint, "%s, line %u: %s", source->name, line, text);
    return cli_fail(CLI_FAILURE, hint, "%s: %s", source->name, text);
}

/* --- what the text looks like */

struct source_look {
    bool is_lines;                /* each has a tab, or no separator at all */
    bool has_quote;               /* a line or a value begins with one */
    bool has_cr;                  /* at the end of a line */
    uint32_t lines, tabbed, wide; /* lines: not blank; with a tab; with two or more */
    uint32_t numbers;             /* lines whose value is a number */
    uint32_t settings;            /* lines such as "name=value" or "name: value" */
    uint32_t stray;               /* the first comment or title; 0: none */
    uint32_t quoted;              /* lines that start with a quote */
    struct slice first;           /* the first line with a tab */
};

static bool look_has(struct slice line, char c)
{
    return line.size > 0 && memchr(line.data, c, line.size);
}

/* Tells whether the text after the first tab of a line is a number. */
static bool look_is_number(struct slice line)
{
    const uint8_t *at = memchr(line.data, '\t', line.size), *end = line.data + line.size;
    bool has_digit = false;

    for (at++; at < end && *at && strchr("0123456789+-.,", *at); at++)
        has_digit |= *at >= '0';
    return has_digit && at == end;
}

static void look_count(struct source_look *look, struct slice line, uint32_t number)
{
    size_t at = 0, end;
    struct slice name;

    line.size -= line.size > 0 && line.data[line.size - 1] == '\r';
    while (at < line.size && (line.data[at] == ' ' || line.data[at] == '-'))
        at++;
    if (at == line.size)
        return;
    if (look_has(line, '\t')) {
        look->first = look->tabbed++ == 0 ? line : look->first;
        look->numbers += look_is_number(line);
        look->quoted += line.data[0] == '"';
        if (look->lines == 0 && line.data[line.size - 1] == '\t' && look_has(line, ' '))
            look->stray = number;
    } else if (cli_env_skip(line, 0) == line.size) {
        look->stray = look->stray ? look->stray : number;
        return;
    } else {
        end = cli_env_name(line, at, ':', &name);
        look->settings += (cli_env_name(line, at, '=', &name) > 0 && !cli_env_is_base64(line, 0)) ||
                          (end > 0 && (end == line.size || line.data[end] == ' '));
        if (look->stray == 0 && look_has(line, ' '))
            look->stray = number;
    }
    look->lines++;
}

/* Tells whether the first line with a tab evidently names two columns. */
static bool look_has_header(const struct source_look *look)
{
    return text_is_word(look->first, "key\tvalue") ||
           (look->numbers >= 2 && look->numbers + 1 == look->tabbed &&
            !look_is_number(look->first));
}

static struct source_look source_look(struct slice text)
{
    struct source_look look = {.is_lines = true};
    uint8_t last = look_has(text, '\n') ? '\n' : '\r'; /* of a line */

    for (uint32_t number = 1; text.size > 0; number++) {
        struct slice line = text_split(&text, last), rest = line;
        bool has_tab = text_split(&rest, '\t').size < line.size;

        look.has_cr |= last == '\r' || (line.size > 0 && line.data[line.size - 1] == '\r');
        look.has_quote |=
            (line.size > 0 && line.data[0] == '"') || (rest.size > 0 && rest.data[0] == '"');
        look.wide += look_has(rest, '\t');
        look_count(&look, line, number);
        look.is_lines &=
            has_tab || !(look_has(line, ',') || look_has(line, ';') || look_has(line, '|'));
    }
    return look;
}

/* A value that ends its line; also one that is broken, unless its line is a key with a tab. */
static bool source_is_json(struct slice text)
{
    json_error_t error;
    json_t *json;
    size_t at = cli_env_skip(text, 0);
    const uint8_t *end = NULL;

    if (slice_has_prefix(slice_of(text.data + at, text.size - at), slice_text("/*")))
        end = memmem(text.data + at + 2, text.size - at - 2, "*/", 2);
    if (end)
        at = cli_env_skip(text, (size_t)(end - text.data) + 2);
    if (at == text.size || (text.data[at] != '{' && text.data[at] != '['))
        return false;
    text = slice_of(text.data + at, text.size - at);
    json = json_loadb((const char *)text.data, text.size,
                      JSON_DISABLE_EOF_CHECK | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, &error);
    at = (size_t)error.position;
    if (json) {
        json_decref(json);
        while (at < text.size && text.data[at] == ' ')
            at++;
        return at == text.size || strchr("\r\n{/#", text.data[at]) ||
               (text.data[at] == ',' && text.data[0] == '{');
    }
    text = text_split(&text, '\n');
    return !look_has(text_split(&text, '\r'), '\t');
}

/* Matches app.env, .env and .env.local. */
static bool source_has_env_name(const char *path)
{
    const char *slash = strrchr(path, '/'), *dot = strrchr(path, '.');

    return (dot && strcmp(dot, ".env") == 0) || strncmp(slash ? slash + 1 : path, ".env.", 5) == 0;
}

/* A declaration, or a first line that starts with a tag and a closing tag anywhere after it. */
static bool source_is_markup(struct slice text)
{
    struct slice rest = text, first = text_split(&rest, '\n');

    return slice_has_prefix(text, slice_text("<?xml")) ||
           slice_has_prefix(text, slice_text("<!")) ||
           (slice_has_prefix(text, slice_text("<")) && !look_has(first, '\t') &&
            memmem(text.data, text.size, "</", 2));
}

/* Tells whether the first line that is neither a comment nor base64 is NAME=value, and neither
 * KEY<tab>VALUE nor the "sep=;" of a spreadsheet. */
static bool source_is_env(struct slice text)
{
    struct slice name;
    size_t at = cli_env_skip(text, 0);

    while (cli_env_is_base64(text, at)) {
        while (at < text.size && text.data[at] != '\n' && text.data[at] != '\r')
            at++;
        at = cli_env_skip(text, at);
    }
    at = cli_env_name(text, at, '=', &name);
    for (size_t i = at; at > 0 && i < text.size && !memchr("\r\n\"'#", text.data[i], 5); i++)
        if (text.data[i] == '\t')
            return cli_env_skip(text, i) == text.size || text.data[i + 1] == '#';
    return at > 0 && !(strncasecmp((const char *)text.data, "sep=", at) == 0 && at == 4 &&
                       at < text.size && cli_env_skip(text, at + 1) > at + 1);
}

/* --- reading */

/* Line ends of other systems, as LF. */
static bool source_ends(struct cli_source *source)
{
    struct slice text = source->text;
    bool has_lf = look_has(text, '\n');
    struct buffer clean = {.max = text.size + 1};
    bool is_good = true;
    size_t from = 0;

    for (size_t i = 0; is_good && i < text.size; i++) {
        if (text.data[i] != '\r' || (has_lf && (i + 1 == text.size || text.data[i + 1] != '\n')))
            continue;
        is_good = buffer_append(&clean, text.data + from, i - from) &&
                  (has_lf || buffer_append(&clean, "\n", 1));
        from = i + 1;
    }
    is_good = is_good && buffer_append(&clean, text.data + from, text.size - from);
    buffer_close(&source->decoded);
    source->decoded = clean;
    source->text = buffer_slice(&clean);
    return is_good;
}

static int source_lines(struct cli_source *source)
{
    size_t bad;

    if (source->text.size == 0)
        return cli_fail(CLI_FAILURE, NULL, "%s is empty", source->name);
    if (!cli_records_split(source->text, &source->records, &source->duplicates))
        return cli_fail(CLI_FAILURE,
                        "expected KEY<tab>VALUE lines, or stanzas with a Package: line",
                        "%s has no records", source->name);
    if (!cli_encoding_read(source->text, "UTF-8", NULL, &bad) && bad != SIZE_MAX)
        fprintf(stderr,
                "note: line %u is not valid UTF-8 and is stored as raw bytes; see --encoding\n",
                cli_lines(slice_of(source->text.data, bad)) + 1);
    snprintf(source->format, sizeof(source->format), "%s",
             cli_records_are_stanzas(source->text) ? "stanzas" : "lines");
    return CLI_DONE;
}

/* Returns the delimiter of an exported table, unless options say how to read it; otherwise 0. */
static char source_typed(const struct cli_source *source)
{
    const char *const *options = source->cli->options;
    const char *header = options[OPTION_HEADER];

    if (options[OPTION_KEY] || options[OPTION_VALUE] || options[OPTION_VERBATIM] ||
        options[OPTION_TYPES] || options[OPTION_ROW_NUMBERS] ||
        (header && strcmp(header, "no") == 0))
        return 0;
    return cli_typed_separator(source->text);
}

static int source_table(struct cli_source *source, char separator)
{
    char typed = source_typed(source);

    return typed ? cli_typed_read(source, separator ? separator : typed)
                 : cli_sheet_read(source, separator);
}

static int source_csv(struct cli_source *source)
{
    const char *text = source->cli->options[OPTION_DELIMITER];

    if (text && strcmp(text, "tab") != 0 && strcmp(text, "\\t") != 0 &&
        (strlen(text) != 1 || strchr("\"\r\n", text[0]) || (text[0] & 0x80)))
        return cli_fail(CLI_USAGE, "use a single character, or the word tab",
                        "invalid delimiter \"%s\"", text);
    return source_table(source, !text ? 0 : strlen(text) > 1 ? '\t' : text[0]);
}

static int source_tsv(struct cli_source *source)
{
    return source_table(source, '\t');
}

static int source_json(struct cli_source *source)
{
    return cli_objects_read(source, false);
}

static int source_ndjson(struct cli_source *source)
{
    return cli_objects_read(source, true);
}

enum source_format {
    FORMAT_LINES,
    FORMAT_CSV,
    FORMAT_TSV,
    FORMAT_JSON,
    FORMAT_NDJSON,
    FORMAT_ENV,
    FORMATS
};
#define FORMAT_COLUMNS (OPTION(KEY) | OPTION(VALUE))
#define FORMAT_TABLE (FORMAT_COLUMNS | OPTION(HEADER) | OPTION(TYPES) | OPTION(ROW_NUMBERS))
static const struct {
    const char *name;
    cli_option_set options; /* that mean something */
    int (*read)(struct cli_source *source);
} formats[FORMATS] = {
    [FORMAT_LINES] = {"lines", 0, source_lines},
    [FORMAT_CSV] = {"csv", FORMAT_TABLE | OPTION(DELIMITER), source_csv},
    [FORMAT_TSV] = {"tsv", FORMAT_TABLE, source_tsv},
    [FORMAT_JSON] = {"json", FORMAT_COLUMNS, source_json},
    [FORMAT_NDJSON] = {"ndjson", FORMAT_COLUMNS, source_ndjson},
    [FORMAT_ENV] = {"env", 0, cli_env_read},
};

/* Refuses a file that would otherwise be misread as KEY<tab>VALUE lines, and notes smaller doubts.
 */
static int source_check_lines(const struct cli_source *source, const struct source_look *look,
                              const char *mark)
{
    const char *dot = strrchr(source->name, '.');

    if (look->tabbed > 0 && look->stray > 0)
        return cli_source_fail(source, look->stray,
                               "remove it, or use `--format lines` to store it as a key",
                               "this line looks like a comment or a title, not KEY<tab>VALUE");
    if (look->tabbed > 0 && (mark || look->has_cr || (dot && strcasecmp(dot, ".tsv") == 0)))
        fputs("note: the first line is stored as a record; use `--header yes` if it contains "
              "column names\n",
              stderr);
    if (look->has_quote || look->wide > 0)
        fputs("note: reading KEY<tab>VALUE lines, so quotes and further tabs are part of the "
              "value; use `--format tsv` to read a table\n",
              stderr);
    if (look->tabbed < look->lines)
        fputs("note: a line without a tab is stored as both the key and the value\n", stderr);
    return CLI_DONE;
}

/* Chooses the format from the options, or else from the text. */
static int source_guess(const struct cli_source *source, const char *mark, unsigned *format)
{
    const char *const *options = source->cli->options;
    struct source_look look = source_look(source->text);
    bool is_markup = source_is_markup(source->text);
    bool is_table = options[OPTION_DELIMITER] || options[OPTION_HEADER] || options[OPTION_KEY] ||
                    options[OPTION_VALUE] || options[OPTION_TYPES] || options[OPTION_ROW_NUMBERS];

    if (cli_typed_separator(source->text))
        *format = FORMAT_CSV;
    else if (!is_table && cli_records_are_stanzas(source->text))
        *format = FORMAT_LINES;
    else if (!is_table &&
             (source_is_env(source->text) || (source_has_env_name(source->name) &&
                                              look.tabbed == 0 && !source_is_json(source->text))))
        *format = FORMAT_ENV;
    else if (is_markup || (!is_table && 2 * look.settings > look.lines))
        return cli_source_fail(source, 0,
                               "convert it to JSON or CSV, or specify its format with --format",
                               "this looks like %s, which cannot be imported",
                               is_markup ? "XML or HTML" : "YAML, TOML or INI");
    else if (source_is_json(source->text))
        *format = FORMAT_JSON;
    else if (is_table || !look.is_lines ||
             ((mark || look.has_cr) && (look.has_quote || look.wide > 0)) ||
             (mark && strcmp(mark, "UTF-8") != 0 && look.tabbed > 0))
        *format = FORMAT_CSV;
    else if (2 * look.wide > look.tabbed || 2 * look.quoted > look.lines || look_has_header(&look))
        *format = FORMAT_TSV;
    else
        return source_check_lines(source, &look, mark);
    return CLI_DONE;
}

/* Tells which byte of a file shows that it was saved in another encoding. */
static int source_undecoded(const struct cli_source *source, struct slice before, uint8_t byte,
                            const char *what)
{
    size_t from = before.size;

    while (from > 0 && before.size - from < 40 && before.data[from - 1] != '\n' &&
           (before.data[from - 1] & 0xC0) != 0x80)
        from--;
    return cli_source_fail(
        source, cli_lines(before) + 1,
        "specify the file's encoding with --encoding, such as WINDOWS-1252, GB18030 or CP932",
        "\"%.*s\" is followed by the byte 0x%02X, which is %s %s", (int)(before.size - from),
        before.size > 0 ? (const char *)before.data + from : "", byte, what, source->encoding);
}

/* Encodings that are easily taken for those of Windows differ from them in a few bytes: 0x80 to
 * 0x9F, which are letters and signs there and control characters in ISO-8859, and the backslash of
 * Japanese files. */
static int source_doubt(const struct cli_source *source)
{
    static const char yen[] = "\xC2\xA5";
    struct slice text = source->text;
    const uint8_t *found;

    if (cli_encoding_has(source->encoding, '\x80', "\xC2\x80"))
        for (size_t i = 0; i + 1 < text.size; i++)
            if (text.data[i] == 0xC2 && text.data[i + 1] < 0xA0)
                return source_undecoded(source, slice_of(text.data, i), text.data[i + 1],
                                        "a control character in");
    found = text.size && cli_encoding_has(source->encoding, '\\', yen)
                ? memmem(text.data, text.size, yen, sizeof(yen) - 1)
                : NULL;
    if (found)
        fprintf(stderr,
                "note: line %u: %s decodes a backslash as %s; use --encoding CP932 to keep "
                "backslashes\n",
                cli_lines(slice_of(text.data, (size_t)(found - text.data))) + 1, source->encoding,
                yen);
    return CLI_DONE;
}

static int source_decode(struct cli_source *source)
{
    struct slice text = source->text;
    size_t bad;

    buffer_init(&source->decoded, text.size * 4 + 4);
    if (!cli_encoding_read(text, source->encoding, &source->decoded, &bad))
        return bad == SIZE_MAX ? cli_fail(CLI_FAILURE, "`iconv -l` lists the supported encodings",
                                          "unknown encoding \"%s\"", source->encoding)
                               : source_undecoded(source, buffer_slice(&source->decoded),
                                                  text.data[bad], "not valid");
    source->text = source->decoded.size > 0 ? buffer_slice(&source->decoded) : slice_text("");
    (void)cli_encoding_mark(&source->text); /* of UTF-16, read as such */
    return source_doubt(source);
}

/* Returns why a key is refused, or NULL. A key that is not text suggests a misread file. */
static const char *source_key_fault(const struct cli_record *record)
{
    if (record->key.size == 0)
        return "is empty";
    if (record->key.size > KEY_SIZE_MAX)
        return "is longer than 1024 bytes";
    if (record->has_binary_key || cli_key_is_text(record->key))
        return NULL;
    return text_is_utf8(record->key) ? "contains a line break, tab or other control character"
                                     : "is not valid UTF-8";
}

/* Finds the first key of the file that cannot be stored, before anything is. */
static int source_check_keys(const struct cli_source *source, bool has_lines)
{
    const struct cli_record *first = NULL;
    const char *fault = NULL;
    uint32_t line;

    array_each (const struct cli_record, record, source->records.items, source->records.count) {
        const char *found = source_key_fault(record);

        if (found && (!first || record->order < first->order)) {
            first = record;
            fault = found;
        }
    }
    if (!first) {
        cli_records_note_spaces(&source->records);
        return CLI_DONE;
    }
    line = has_lines ? cli_lines(slice_of(source->text.data,
                                          (size_t)(first->key.data - source->text.data))) +
                           1
                     : first->line;
    return cli_source_fail(source, line,
                           has_lines ? "specify the file's format with --format"
                                     : "choose another key column with --key",
                           "the key %s%s%.*s", fault, first->key.size ? ": " : "",
                           (int)(first->key.size < 100 ? first->key.size : 100),
                           (const char *)first->key.data);
}

/* Refuses an exported record that cannot be stored as it was. */
static int source_check_attributes(const struct cli_source *source)
{
    array_each (const struct cli_record, record, source->records.items, source->records.count) {
        json_auto_t *headers = record->headers.size > 0 ? cli_record_headers(record) : json_null();
        bool is_hash = cli_hash_is_kept(source->cli, record);
        uint64_t ms;

        if (record->expires.size > 0 && !date_read_rfc3339(record->expires, &ms))
            return cli_source_fail(source, record->line, "write it as 2026-11-21T10:00:00Z",
                                   "$expires is not a time with a zone");
        if (!headers)
            return cli_source_fail(
                source, record->line,
                "it may have Content-Type, Content-Encoding, Cache-Control and Gossamer-Meta-*",
                "$headers is not an object of headers that a value can have");
        if (is_hash ? !cli_hash_is_valid(record) : record->field_expires.size > 0)
            return cli_source_fail(
                source, record->line,
                "a hash is an object, and $field_expires maps its fields to times",
                "this is not a valid hash");
        if (record->type.size > 0 && !is_hash && !source->cli->options[OPTION_FORCE])
            return cli_source_fail(
                source, record->line,
                "copy such keys with `gossamer backup` and `restore`, or pass --force",
                "this key was a %.*s, and would become a plain value",
                (int)(record->type.size < 40 ? record->type.size : 40), record->type.data);
    }
    return CLI_DONE;
}

/* Refuses rows that have the same key only because their key cells contain the separator. `twice`
 * is the first repeated key of the sorted records, or NULL. */
static int source_check_joined(struct cli_source *source, const struct cli_record *twice)
{
    for (; twice && twice < source->records.items + source->records.count; twice++)
        if (twice->key_split != twice[-1].key_split && slice_equal(twice->key, twice[-1].key))
            return cli_source_fail(
                source, twice->line,
                "key columns are joined with \"/\", which these cells contain too; list the "
                "columns of --key in another order, or use --row-numbers",
                "this row and that on line %u differ in their key columns, but both get the key "
                "\"%.*s\"",
                twice[-1].line, (int)(twice->key.size < 100 ? twice->key.size : 100),
                (const char *)twice->key.data);
    return CLI_DONE;
}

/* Checks that a table or JSON file has each key only once, or applies --replace. */
static int source_check(struct cli_source *source, unsigned format)
{
    struct cli_records *records = &source->records;
    const struct cli_record *twice = cli_records_twice(records);
    int code = source_check_joined(source, twice);

    if (records->count == 0)
        return cli_fail(CLI_FAILURE, "see --format, --delimiter and --header", "%s has no records",
                        source->name);
    if (code != CLI_DONE || !twice)
        return code;
    if (source->cli->options[OPTION_REPLACE]) {
        source->duplicates = cli_records_unite(records);
        return CLI_DONE;
    }
    return cli_source_fail(
        source, twice->line,
        format == FORMAT_CSV || format == FORMAT_TSV
            ? "choose other key columns with --key A,B, number the rows with --row-numbers, or use "
              "--replace to keep the last record"
        : format != FORMAT_ENV
            ? "choose another key column with --key, or use --replace to keep the last record"
            : "remove one of them, or use --replace to keep the last",
        "duplicate key \"%.*s\", first seen on line %u",
        (int)(twice->key.size < 100 ? twice->key.size : 100), (const char *)twice->key.data,
        twice[-1].line);
}

/* People name the spreadsheet where its CSV is meant. */
static int source_unpacked(const struct cli_source *source)
{
    static const struct {
        const char *begin, *what, *hint;
    } packed[] = {{"PK\3\4", "a spreadsheet or a ZIP archive", "export the spreadsheet as CSV"},
                  {"\xD0\xCF\x11\xE0", "a binary spreadsheet", "export the spreadsheet as CSV"},
                  {"\x1F\x8B", "compressed with gzip", "zcat FILE | gossamer kv import -"},
                  {"```", "a Markdown code block", "remove the lines with ```"}};

    for (size_t i = 0; i < sizeof(packed) / sizeof(packed[0]); i++)
        if (slice_has_prefix(source->text, slice_text(packed[i].begin)))
            return cli_fail(CLI_FAILURE, packed[i].hint, "%s is %s", source->name, packed[i].what);
    if (cli_csv_is_markdown(source->text))
        return cli_fail(CLI_FAILURE, "convert it to CSV", "%s is a Markdown table", source->name);
    return CLI_DONE;
}

static void source_report(const struct cli_source *source, unsigned format)
{
    uint32_t all = source->records.count + source->duplicates;

    if (format != FORMAT_LINES || source->cli->options[OPTION_DRY_RUN])
        fprintf(stderr, "%s contains %s, in %s: %u record%s for the namespace %s\n", source->name,
                source->format, source->encoding, all, all == 1 ? "" : "s",
                cli_import_space(source->cli));
    if (source->duplicates > 0)
        fprintf(stderr, "note: skipped %u record%s whose key appears again later in the file%s\n",
                source->duplicates, source->duplicates == 1 ? "" : "s",
                format == FORMAT_CSV || format == FORMAT_TSV
                    ? "; to keep every row, use --key A,B or --row-numbers"
                    : "");
}

int cli_source_read(struct cli_source *source, const struct cli *cli, struct slice file)
{
    const char *wanted = cli->options[OPTION_FORMAT], *mark = cli_encoding_mark(&file);
    const char *encoding = mark ? mark : cli->options[OPTION_ENCODING];
    bool is_converted = encoding && strcmp(encoding, "UTF-8") != 0;
    unsigned format = 0;
    int code = CLI_DONE;

    *source = (struct cli_source){
        .cli = cli, .name = cli->arguments[0], .text = file, .encoding = encoding};
    if (strcmp(source->name, "-") == 0)
        source->name = "standard input";
    if (!encoding)
        source->encoding = "UTF-8";
    while (wanted && format < FORMATS && strcmp(formats[format].name, wanted) != 0)
        format++;
    if (format == FORMATS)
        return cli_fail(CLI_USAGE, "use lines, csv, tsv, json, ndjson or env",
                        "unknown format \"%s\"", wanted);
    if (!wanted && (code = source_unpacked(source)) != CLI_DONE)
        return code;
    if (!encoding && file.size > 1 && !file.data[0] != !file.data[1])
        return cli_source_fail(source, 1, "specify --encoding UTF-16LE or --encoding UTF-16BE",
                               "the file looks like UTF-16 without a byte-order mark");
    if (is_converted)
        code = source_decode(source);
    if (code == CLI_DONE && !wanted)
        code = source_guess(source, mark, &format);
    for (unsigned i = 0; code == CLI_DONE && i < OPTION_COUNT; i++)
        if (cli->options[i] && (FORMAT_TABLE | OPTION(DELIMITER)) >> i & 1 &&
            !(formats[format].options >> i & 1))
            code = cli_fail(CLI_USAGE, "see --format", "--%s does not apply to the format %s",
                            cli_options[i].name, formats[format].name);
    if (code == CLI_DONE && format == FORMAT_LINES && !wanted && !source_ends(source))
        code = cli_out_of_memory();
    if (code == CLI_DONE && format != FORMAT_LINES && !is_converted)
        code = source_decode(source);
    if (code == CLI_DONE)
        code = formats[format].read(source);
    if (code == CLI_DONE)
        code = source_check_keys(source, format == FORMAT_LINES);
    if (code == CLI_DONE)
        code = source_check_attributes(source);
    if (code == CLI_DONE && format != FORMAT_LINES)
        code = source_check(source, format);
    if (code == CLI_DONE)
        source_report(source, format);
    return code;
}

void cli_source_close(struct cli_source *source)
{
    cli_records_close(&source->records);
    buffer_close(&source->decoded);
}
