/* cli_import.h: from a file, as people, databases and spreadsheets save them, to records.
 *
 *   bytes --cli_encoding--> text --cli_source: which format?--> cli_csv + cli_sheet  a table
 *                                                               cli_csv + cli_typed  an export
 *                                                               cli_objects          JSON
 *                                                               cli_env              NAME=value
 *                                                               cli_records          lines, stanzas
 *
 * Everything is read before anything is stored. What can be read in two ways is not guessed: the
 * message names the line, what stands there, and the option that decides. */
#ifndef GOSSAMER_CLI_IMPORT_H
#define GOSSAMER_CLI_IMPORT_H

#include "cli_room.h"

#define CSV_COLUMNS_MAX 16384 /* as many as a spreadsheet has */

/* --- records (cli_records.c) */

struct cli_record {
    struct slice key, value; /* slices of the file, or of the chunks */
    /* What an export records about the key. Each is empty if it has none. */
    struct slice expires;       /* in RFC 3339 */
    struct slice headers;       /* a JSON object; without it, the value gets cli_record_type */
    struct slice type;          /* such as "hash", unless it was a plain value */
    struct slice field_expires; /* of a hash: a JSON object of field names and times */
    uint32_t order;             /* place in the file, from 0 */
    uint32_t line;              /* where it begins, from 1; 0: not known */
    uint32_t key_split;         /* a hash of the sizes of the cells that were joined into the key */
    bool is_json;               /* of the value */
    bool is_binary;             /* the value was given in base64 */
    bool has_binary_key;        /* the key was given in base64, so it may contain any bytes */
};
struct cli_chunk; /* text that is not as it stands in the file */
struct cli_records {
    struct cli_record *items; /* owned */
    uint32_t count, room;
    struct cli_chunk *chunks; /* owned */
};
/* cli_records_split takes a file apart: stanzas with a "Package:" line when it begins with one,
 * otherwise lines KEY, tab, VALUE. Of equal keys the last one stays, and `twice` says how many did
 * not. false: no memory, or nothing in it. */
bool cli_records_split(struct slice file, struct cli_records *records, uint32_t *twice);
/* cli_records_are_stanzas tells whether a file begins with "Package: ", after any comments. */
bool cli_records_are_stanzas(struct slice file);
/* cli_records_add appends a record and numbers it; false without memory. */
bool cli_records_add(struct cli_records *records, struct cli_record record);
/* cli_records_keep copies text that has to live as long as the records; no data without memory. */
struct slice cli_records_keep(struct cli_records *records, struct slice text);
/* cli_records_keep_base64 decodes and keeps text. The result has no data if the text is invalid. */
struct slice cli_records_keep_base64(struct cli_records *records, struct slice text);
/* cli_key_is_text returns whether a key is UTF-8 without control characters. */
bool cli_key_is_text(struct slice key);
/* cli_record_type returns the content type of a record without headers. */
const char *cli_record_type(const struct cli_record *record);
/* cli_record_headers returns the parsed headers of a record, or NULL if they are not an object of
 * headers that a value can have. */
json_t *cli_record_headers(const struct cli_record *record);
/* cli_record_print writes a record as a line of JSON that cli_objects_read accepts. It returns
 * false if there is no memory. */
bool cli_record_print(const struct cli_record *record);
/* cli_records_twice orders by key and returns the first record whose key the one before it has, or
 * NULL. */
const struct cli_record *cli_records_twice(struct cli_records *records);
/* cli_records_unite orders by key and keeps the last of equal keys; returns how many went. */
uint32_t cli_records_unite(struct cli_records *records);
/* cli_records_note_spaces prints a note if any key starts or ends with a space. */
void cli_records_note_spaces(const struct cli_records *records);
void cli_records_close(struct cli_records *records);

/* --- Redis hashes (cli_hash.c) */

/* cli_hash_read_expiry sets `text` to a hash's `field_expires`, which the caller frees, or to NULL
 * if no field expires. The namespace is the first argument, and `share` keeps the connection. It
 * returns NULL, or why the key cannot be exported. */
const char *cli_hash_read_expiry(const struct cli *cli, CURLSH *share,
                                 const struct cli_record *record, char **text);
/* cli_hash_is_kept returns whether a record is imported as a hash, and not as a plain value. */
bool cli_hash_is_kept(const struct cli *cli, const struct cli_record *record);
/* cli_hash_is_valid returns whether such a record has fields, and valid times for them. */
bool cli_hash_is_valid(const struct cli_record *record);
/* cli_hash_body returns the body for POST /v1/redis that writes or reads such a record, or NULL
 * without memory. The caller frees it. cli_hash_is_found compares the reply to a read with it. */
char *cli_hash_body(const struct cli_record *record, bool is_reading);
bool cli_hash_is_found(const struct cli_record *record, struct slice reply);

/* --- encodings (cli_encoding.c) */

/* cli_encoding_mark names the encoding that a byte-order mark stands for and takes the mark away;
 * NULL without one. */
const char *cli_encoding_mark(struct slice *text);
/* cli_encoding_read writes `text` as UTF-8. false: at `bad` stands what is no `encoding`; SIZE_MAX:
 * nobody knows that encoding, or there is no memory. `into` may be NULL: it is only checked. */
bool cli_encoding_read(struct slice text, const char *encoding, struct buffer *into, size_t *bad);
/* cli_encoding_has tells whether a byte alone stands for `text` in an encoding. */
bool cli_encoding_has(const char *encoding, char c, const char *text);
/* cli_lines counts the line ends in a text: LF, CR LF, and CR alone. */
uint32_t cli_lines(struct slice text);

/* --- rows of separated text (cli_csv.c) */

struct cli_csv {
    struct slice text;
    size_t at;
    char separator;
    bool is_spaced;           /* a space behind a separator belongs to it */
    bool is_typed;            /* a row with a quoted cell is not blank */
    uint32_t line, next_line; /* of this row, of the next */
    unsigned count;           /* cells of this row */
    const char *trouble;      /* what is wrong in this row; NULL: nothing */
    struct buffer bytes;      /* of the cells, without quotes */
    size_t ends[CSV_COLUMNS_MAX];
    bool is_quoted[CSV_COLUMNS_MAX];
};
/* cli_csv_open starts before the first row. `separator` 0: the line sep=X says it, or it is found:
 * the one character that parts every row alike. false: there is no such one, `trouble` says why. */
bool cli_csv_open(struct cli_csv *csv, struct slice text, char separator);
/* cli_csv_next reads the next row that is not blank; false at the end, or with `trouble`. */
bool cli_csv_next(struct cli_csv *csv);
/* cli_csv_cell returns a cell of this row, until the next is read; nothing behind the last. */
struct slice cli_csv_cell(const struct cli_csv *csv, unsigned column);
/* cli_csv_is_markdown returns whether the second line is the rule of a Markdown table: |---|---|.
 */
bool cli_csv_is_markdown(struct slice text);
void cli_csv_close(struct cli_csv *csv);

/* --- cells that keep their type and are never formulas (cli_cell.c) */

/* The columns of an exported table that are not fields of the documents. */
enum cli_builtin {
    BUILTIN_KEY,
    BUILTIN_KEY_B64,
    BUILTIN_VALUE,
    BUILTIN_VALUE_B64,
    BUILTIN_EXPIRES,
    BUILTIN_HEADERS,
    BUILTIN_TYPE,
    BUILTIN_FIELD_EXPIRES,
    BUILTIN_COUNT
};
extern const char *const cli_builtins[BUILTIN_COUNT];
/* cli_record_attribute returns the part of a record for a column from BUILTIN_EXPIRES on. */
struct slice *cli_record_attribute(struct cli_record *record, enum cli_builtin column);
#define CLI_FIELD_PREFIX "$." /* precedes a field name that would be ambiguous in the header */

enum cli_cell {
    CELL_TEXT,  /* text; it gets an apostrophe if it looks like a formula */
    CELL_FIELD, /* the same, but also if it looks like a JSON object or array */
    CELL_JSON,  /* a JSON value other than a string */
};
/* cli_builtin_named returns the column with this name, or BUILTIN_COUNT. */
enum cli_builtin cli_builtin_named(struct slice name);
/* cli_cell_print writes one CSV cell. On a terminal, it escapes control characters. */
void cli_cell_print(struct slice text, enum cli_cell kind, bool is_terminal);
/* cli_cell_json returns a cell, with a spreadsheet's TRUE and FALSE spelled as in JSON. */
struct slice cli_cell_json(struct slice cell);
/* cli_cell_text removes the apostrophe that cli_cell_print adds to a cell of this kind. */
struct slice cli_cell_text(struct slice cell, enum cli_cell kind);
/* cli_is_container returns whether the text is a valid JSON object or array. */
bool cli_is_container(struct slice text);

/* --- the file as a whole (cli_source.c) */

struct cli_source {
    const struct cli *cli;
    const char *name;      /* of the file */
    const char *encoding;  /* it was saved in */
    struct slice text;     /* in UTF-8; lines and stanzas as they are */
    struct buffer decoded; /* owned: room of the text, if it had to be changed */
    struct cli_records records;
    uint32_t duplicates; /* records that were dropped, because a later one has the same key */
    char format[80];     /* what it was taken for: for people */
};
/* cli_source_read reads all records of a file, each key once. Returns an exit code, told already.
 */
int cli_source_read(struct cli_source *source, const struct cli *cli, struct slice file);
/* cli_import_space returns the namespace that records go to. */
const char *cli_import_space(const struct cli *cli);
/* cli_source_preview shows what would be stored. */
int cli_source_preview(struct cli_source *source);
void cli_source_close(struct cli_source *source);
/* cli_source_fail tells what is wrong at a line (0: the whole file); returns CLI_FAILURE. */
int cli_source_fail(const struct cli_source *source, uint32_t line, const char *hint,
                    const char *format, ...) __attribute__((format(printf, 4, 5)));

/* cli_sheet_read takes the records from a table (cli_sheet.c); `separator` 0: found out. */
int cli_sheet_read(struct cli_source *source, char separator);
/* cli_typed_separator returns the delimiter of a table whose first column is $key, or else 0. */
char cli_typed_separator(struct slice text);
/* cli_typed_read takes the records from such a table (cli_typed.c). */
int cli_typed_read(struct cli_source *source, char separator);
/* cli_objects_accepts returns whether the text is a JSON object or array that cli_objects_read
 * accepts as a value. It refuses duplicate names, for example. */
bool cli_objects_accepts(struct slice text);
/* cli_objects_read takes them from JSON (cli_objects.c): a list of objects, one object of keys and
 * values, or objects one after the other (`is_lines`: nothing else). */
int cli_objects_read(struct cli_source *source, bool is_lines);

/* cli_env_read reads the records of NAME=value lines (cli_env.c). */
int cli_env_read(struct cli_source *source);
/* cli_env_is_base64 returns whether the line at `at` is a base64 word such as YQ==, whose padding
 * could be mistaken for an assignment. */
bool cli_env_is_base64(struct slice text, size_t at);
/* cli_env_skip returns the first position from `at` that is not white space or in a comment line
 * (# or //). */
size_t cli_env_skip(struct slice text, size_t at);
/* cli_env_name reads a name at `at` that is followed by `sign`. Returns the position after the
 * sign, or 0 if the text does not have that form. */
size_t cli_env_name(struct slice text, size_t at, char sign, struct slice *name);

#endif
