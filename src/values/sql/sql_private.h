/* sql_private.h: what the files of the module share.
 *
 *   sql_query      the steps of a query; sql_plan resolves its names, sql_split divides it
 *   sql_doubt      the names that unknown fields could capture; sql_absent declares missing fields
 *   sql_dialect    hides the time zone and the version of SQLite, with sql_sum and sql_real
 *   sql_token      the tokens of a statement; sql_usage and sql_alias examine its names
 *   sql_map        a map: sql_read reads rows, sql_part extracts columns, sql_value renders values
 *   sql_engine     a connection to SQLite, with sql_table, sql_stats, sql_words and sql_guard
 *   sql_cell       the encoding of values and sources
 *   sql_compare    notices comparisons of text with numbers while a statement runs
 *   sql_check      refuses statements whose result could be wrong; sql_message has the warnings
 *   sql_rewrite    inserts the functions of sql_decimal, for numbers that are stored as strings
 *   sql_document   parses JSON for sql_path, sql_json_call and sql_json_each
 *   sql_index      the hashes of secondary indexes */
#ifndef GOSSAMER_SQL_PRIVATE_H
#define GOSSAMER_SQL_PRIVATE_H

#include <sqlite3.h>
#include <stdlib.h>
#include <strings.h>

#include "crdt.h"
#include "jsonscan.h"
#include "sql.h"

#define SQL_COLUMNS_MAX 1000u
#define SQL_TABLES_MAX 16u
#define SQL_VALUE_MAX (32u << 20) /* bytes of one string or row */
#define SQL_COUNT(array) (sizeof(array) / sizeof(*(array)))

/* Sets the error unless one is set already, and returns false. */
__attribute__((format(printf, 3, 4))) bool sql_fail(struct sql_error *error, enum status status,
                                                    const char *format, ...);
/* Reports that the rows of a query exceed their share of sql.memory. */
bool sql_fail_rows(struct sql_error *error);

/* --- tables */

/* The first columns of every namespace. "#fields" is a JSON array of the document's field names,
 * and
 * "#meta" is what sql_json_meta writes. */
enum {
    SQL_KEY,
    SQL_VALUE,
    SQL_MODIFIED,
    SQL_SIZE,
    SQL_EXPIRES,
    SQL_FIELDS,
    SQL_META,
    SQL_BUILT_IN
};

/* These numbers are sent to other peers. */
enum sql_column_state {
    COLUMN_IGNORED = 0, /* a field that the statement does not mention */
    COLUMN_WATCHED = 1, /* a name in the statement that no document is known to have */
    COLUMN_ASSUMED = 2, /* the same, but declared because the statement needs it */
    COLUMN_KNOWN = 3,
};

/* What the documents have for a column. These bits are sent to other peers. */
enum {
    SEEN_FIELD = 1,
    SEEN_NUMBER = 2,   /* this and the following only if the column is needed */
    SEEN_TWICE = 4,    /* a document has different values for it, as in {"a":1,"A":2} */
    SEEN_DIGITS = 8,   /* text that jsonscan_is_decimal accepts */
    SEEN_IN_HASH = 16, /* such a string in a hash or map, whether it was converted or not */
    SEEN_WORDS = 32,   /* text that is neither empty nor a number */
    SEEN_LOSSY = 64,   /* a converted string that cannot be recovered from its number, like 1.10 */
    SEEN_OTHER_NUMBER = 128, /* text that is a number but no such decimal, like 007, +5 or .5 */
    SEEN_ROUNDED = 256,      /* a number that has lost digits in its conversion to a real */
    SEEN_HUGE_TEXT = 512,    /* SEEN_OTHER_NUMBER that does not fit into 64 bits */
    SEEN_QUOTED = 1024,      /* as SEEN_IN_HASH, but a string of JSON or a whole value */
    SEEN_CODE = 2048,        /* SEEN_OTHER_NUMBER with a leading zero, like 007 */
    SEEN_HUGE = 4096,        /* an integer beyond 64 bits that was converted to a real */
    SEEN_AMOUNT = 8192,      /* SEEN_WORDS with digits and no letters, like $9, 25,50 or a date */
    SEEN_BLANK = 16384,      /* empty text */
    SEEN_IDENTIFIER = 32768, /* other SEEN_WORDS with a leading digit and no space, like 3fa9 */
    /* Encoders differ in whether they escape non-ASCII characters, the slash, and < > &. Three bits
     * from each of these on say which of those kinds an object or array in a field has in that
     * form. */
    SEEN_ESCAPED = 1 << 16,
    SEEN_UNESCAPED = 1 << 19,
};

/* Returns whether some kind of character has been seen both with and without an escape. */
static inline bool sql_escapes_differ(uint32_t a, uint32_t b)
{
    return ((a / SEEN_ESCAPED & b / SEEN_UNESCAPED) | (b / SEEN_ESCAPED & a / SEEN_UNESCAPED)) & 7;
}

/* What a statement does with a column. */
enum {
    USE_NUMBER = 1,        /* compares it with a number */
    USE_EQUALS_TEXT = 2,   /* with text that may be a number; strings in hashes then stay text */
    USE_RANGE_OF_TEXT = 4, /* the same with < or > */
    USE_WORDS = 8,         /* with other text, or NULL */
    USE_EXPRESSION = 16,   /* with anything else */
    USE_ORDER = 32,        /* may depend on the order of its values in another way */
    USE_INDIRECT = 64,     /* has USE_EXPRESSION or USE_UNKNOWN, and not only as in `a = b` */
    USE_NEAR_TEXT = 128,   /* may compare it indirectly with a number in quotes */
    USE_NUMBER_LIST = 256, /* searches it in a JSON array that has a number */
    USE_ARITHMETIC = 512,  /* calculates with it */
    USE_CHARACTERS = 1024, /* depends on its text: in a string function, a group or a join */
    USE_OTHER_TIME = 2048, /* compares it with a time in another format than SQLite's */
    USE_QUOTED_BOOLEAN = 4096,  /* compares it with 'true' or 'false' */
    USE_UNKNOWN = 8192,         /* passes it to an expression that the analysis cannot follow */
    USE_RETURNED = 16384,       /* returns its values as they are */
    USE_DEFINES_DIGITS = 32768, /* defines it as an expression that may yield digits as text */
    USE_EXTREME = 65536,        /* passes it to min or max */
    USE_PRESENCE = 131072,      /* counts it, or casts it to a number */
    USE_DEFAULT = 262144,       /* gives it a number as its default, as in coalesce(x, 0) */
    USE_NUMBER_RANGE = 524288, /* compares it by < or > with something that is certainly a number */
    USE_OPEN_RANGE = 1048576,  /* the same with an expression of unknown type */
    USE_JSON_RANGE = 2097152,  /* and that is the result of -> or ->> */
};

#define SEEN_STRINGS (SEEN_IN_HASH | SEEN_QUOTED)
#define NEEDS_NUMBER (USE_NUMBER | USE_EXPRESSION | USE_ORDER)
#define MAY_NEED_NUMBER (NEEDS_NUMBER | USE_UNKNOWN | USE_RANGE_OF_TEXT)

struct sql_column {
    char *name; /* owned */
    enum sql_column_state state;
    bool is_key;     /* it has the type TEXT */
    bool is_hidden;  /* from SELECT * */
    bool is_needed;  /* rows have a cell for it */
    bool is_text;    /* the statement has turned out to need the stored strings of hashes */
    bool converts;   /* in a map: sql_converts_strings was true at the entry peer */
    bool is_absent;  /* sql_absent.c has declared it although no document has the field */
    bool is_numeric; /* sql_rewrite.c gives each of its mentions the form that it needs */
    bool is_paired;  /* its numbers are pairs (sql_decimal.c); this requires `is_numeric` */
    bool is_checked; /* with `is_numeric`: a calculation with its other text fails */
    uint32_t seen;
    uint32_t uses;
};

/* Consecutive rows, each with one cell per needed column. */
struct sql_rows {
    struct slice cells;
    uint32_t count;
};

struct sql_table {
    char name[NS_SIZE_MAX + 1];
    struct sql_column *columns; /* owned */
    uint32_t count;
    const struct sql_rows *rows;
    uint32_t rows_count;
    bool is_joined; /* equality conditions use hash tables */
    /* While a statement is planned, this receives a condition for each way to scan the table, as
     * text with a zero byte; and the columns that are used become needed. */
    struct buffer *scans;
};

static inline bool sql_is_declared(const struct sql_column *column)
{
    return column->state >= COLUMN_ASSUMED;
}

/* Returns whether a statement depends on the text of the strings in hashes. If it also returns
 * them, the statement alone decides that, so that their type does not depend on other documents. */
static inline bool sql_needs_text(const struct sql_column *column)
{
    unsigned both = USE_CHARACTERS | USE_RETURNED;

    return column->is_text || (column->uses & (both | MAY_NEED_NUMBER)) == both;
}

/* Returns whether the strings in hashes are not converted to numbers: the statement needs their
 * text, or does nothing with them that a number would change. */
static inline bool sql_keeps_text(const struct sql_column *column)
{
    return sql_needs_text(column) || (column->uses & USE_EQUALS_TEXT) ||
           !(column->uses & ~(uint32_t)(USE_RETURNED | USE_WORDS | USE_DEFINES_DIGITS |
                                        USE_PRESENCE | USE_DEFAULT));
}

/* Returns whether other strings than those in hashes are read as numbers too. They may be text on
 * purpose, so the statement must sort them or compare them with something other than a column. */
static inline bool sql_converts_strings(const struct sql_column *column)
{
    return !sql_keeps_text(column) &&
           ((column->uses & (USE_NUMBER | USE_ORDER)) ||
            (column->uses & (USE_EXPRESSION | USE_CHARACTERS)) == USE_EXPRESSION);
}

/* Returns the field that a column stands for; "$.size" is the field `size`. */
static inline struct slice sql_column_field(const struct sql_column *column)
{
    return slice_text(column->name + (strncmp(column->name, "$.", 2) ? 0 : 2));
}

static inline bool sql_name_equal(struct slice a, const char *b)
{
    return strlen(b) == a.size && (a.size == 0 || !strncasecmp((const char *)a.data, b, a.size));
}

/* --- sql_cell.c */

/* An SQL value. It is encoded as its type, then 8 bytes for a number, or a u32 length and bytes. */
#define SQL_UNREADABLE 6 /* a type that never leaves a map; the bytes are the name of the key */
struct sql_cell {
    int type; /* SQLITE_NULL and so on */
    union {
        int64_t integer;
        double real;
        struct slice bytes;
    };
};

bool sql_cell_put(struct buffer *out, const struct sql_cell *cell) MUST_USE;
/* Decodes a valid cell, and returns the position after it. */
const uint8_t *sql_cell_take(const uint8_t *at, struct sql_cell *cell);
bool sql_cells_are_valid(struct slice cells, uint64_t count);
struct sql_cell sql_cell_of(sqlite3_value *value);
/* Returns bytes as text if they are UTF-8, and otherwise as a blob. */
struct sql_cell sql_cell_text(struct slice bytes);
/* Returns the bits of `seen` that describe the type of a value. */
uint32_t sql_cell_seen(const struct sql_cell *cell);
/* Returns the bits from SEEN_ESCAPED on that describe some text. */
uint32_t sql_escapes_seen(struct slice text);
/* Appends a value as JSON. */
bool sql_cell_json(struct buffer *out, const struct sql_cell *cell);

/* Appends a column. Returns NULL at SQL_COLUMNS_MAX, or if memory runs out. */
struct sql_column *sql_column_add(struct sql_table *table, struct slice name,
                                  enum sql_column_state state);
struct sql_column *sql_column_find(const struct sql_table *table, struct slice name);
void sql_table_close(struct sql_table *table);

struct sql_source {
    uint64_t wall_ms;
    uint32_t width;      /* the output has the last so many columns of the statement */
    struct slice map;    /* the statement */
    struct slice prefix; /* of the row names that the client may read */
    bool has_star;       /* documents with other fields are counted */
};

/* Encodes a source with the columns of `table`, except for those that it ignores. */
bool sql_source_put(struct buffer *out, const struct sql_source *source,
                    const struct sql_table *table) MUST_USE;
bool sql_source_take(struct slice bytes, struct sql_source *source,
                     struct sql_table *table) MUST_USE;

/* What a map counts. An output is a status u8. For STATUS_OK there follow: these counts as u32,
 * the u32 `seen` of each column of the source, the size u32 of the deferred keys and
 * those keys, the number of rows u32, and their cells. Otherwise a message follows. */
enum sql_count {
    COUNT_DOCUMENTS,
    COUNT_SIBLINGS, /* documents with concurrent values */
    COUNT_PLAIN,    /* values that are not JSON objects */
    COUNT_UNLISTED, /* documents with fields that are no columns */
    COUNT_SHADOWED, /* documents with a field that has the name of a needed built-in column */
    COUNT_MIXED,    /* maps that ended with `has_mixed_types` set in their engine */
    COUNT_ROUNDED,  /* the same for `has_rounded` */
    COUNT_CODES,    /* the same for `has_mixed_codes` */
    COUNT_WORDS,    /* the same for `has_mixed_words` */
    SQL_COUNTS
};

/* --- sql_engine.c */

#define SQL_GUARDS 10
#define SQL_DOCUMENTS 4

/* The flags of a function that takes and returns JSON. 3.45 has introduced the last one. */
#define SQL_JSON_FUNCTION                                                                          \
    (SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_SUBTYPE | SQL_RETURNS_SUBTYPE)
#ifdef SQLITE_RESULT_SUBTYPE
#define SQL_RETURNS_SUBTYPE SQLITE_RESULT_SUBTYPE
#else
#define SQL_RETURNS_SUBTYPE 0
#endif

typedef void sql_function(sqlite3_context *context, int count, sqlite3_value **values);

struct sql_engine {
    sqlite3_vfs vfs; /* first: it reports `wall_ms` as the time */
    char vfs_name[32];
    sqlite3 *db, *unguarded; /* the second one is opened by sql_guard.c when it is needed */
    struct sql_guard {
        struct sql_engine *engine;
        sqlite3_stmt *statement;
    } guards[SQL_GUARDS];
    struct sql_document *documents[SQL_DOCUMENTS]; /* parsed JSON, most recently used first */
    bool has_mixed_types; /* a number was compared with a plain decimal, or a code of that value */
    bool has_mixed_codes; /* or with another code, an amount or a date */
    bool has_mixed_words; /* or with any text that is no number */
    bool has_rounded;     /* a JSON function has returned a number without all of its digits */
    /* The sql_escapes_seen of the JSON that functions have extracted. That of the latest result is
     * kept apart, because it does not count if the next JSON function takes that result apart. */
    uint32_t escapes, latest_escapes;
    uint64_t latest_hash;
    bool may_hash_groups; /* the statement that is being prepared needs its groups in no order */
    struct sql_table *observed; /* each of their columns that a statement names becomes needed */
    uint32_t observed_count;
    uint64_t wall_ms, memory;
    struct work *work;
    struct sql_error *error;
};

/* Opens the connection. The caller has set the last four fields, and closes it in any case. */
bool sql_engine_open(struct sql_engine *engine) MUST_USE;
/* Closes the connection, if it is open. */
void sql_engine_close(struct sql_engine *engine);
/* Returns the engine that has opened a connection, or NULL. */
struct sql_engine *sql_engine_of(sqlite3 *db);
/* Sets the error from SQLite's last one, and returns false. */
bool sql_engine_fail(struct sql_engine *engine);

/* --- sql_real.c */

/* Returns the double nearest to the decimal number with which the text begins, or 0. */
double sql_real(struct slice text);

#define SQL_DIGITS 16     /* that SQLite prints of a real; further ones are zeros */
#define SQL_DIGITS_MAX 26 /* the same with the flag "!" */

/* The number 0.DIGITS times ten to the `point`. The digits have no trailing zeros. */
struct sql_decimal {
    int count, point;
    char digits[32];
};

/* Rounds the magnitude of a finite number to `precision` significant digits, or to minus so many
 * decimals if that is not positive. As in SQLite 3.40, a half is rounded up, digits beyond
 * `digits_max` are cut off, and a number that is rounded to few decimals is first increased by
 * 3e-16 of itself. */
void sql_real_decimal(struct sql_decimal *out, double real, int precision, int digits_max);
/* Returns whether SQLite reads all of a text as a number. */
bool sql_is_number(struct slice text);
/* The SQL function round(x, decimals). */
sql_function sql_real_round;

/* --- sql_decimal.c */

/* Replaces a number, or text that is one, by a pair whose bytes are in `into`. Returns false if
 * memory runs out. */
bool sql_pair_make(struct buffer *into, struct sql_cell *cell) MUST_USE;
/* Replaces a pair by its stored value. Returns false, and changes nothing, for any other cell. */
bool sql_pair_open(struct sql_cell *cell);

/* --- tables and functions for a connection; these return SQLite's result codes */

/* Makes a table available under its name, in place of an earlier one. */
int sql_table_attach(struct sql_engine *engine, struct sql_table *table);
void sql_table_detach(struct sql_engine *engine, const struct sql_table *table);
/* In a program of SQLite, this is followed by an offset in `scans` and a table name. */
#define SQL_SCAN_MARK "scan "
int sql_stats_register(sqlite3 *db);
int sql_decimal_register(sqlite3 *db);
int sql_sum_register(sqlite3 *db);
int sql_dialect_register(sqlite3 *db);
int sql_words_register(sqlite3 *db);
int sql_json_call_register(struct sql_engine *engine);
int sql_json_each_register(struct sql_engine *engine);
void sql_documents_close(struct sql_engine *engine);
int sql_guard_register(struct sql_engine *engine);
void sql_guard_close(struct sql_engine *engine);

/* --- sql_value.c */

/* The JSON text of a collection while its elements are added. */
struct sql_json {
    struct buffer text, closers, path;
    size_t field_at[CRDT_LEVELS_MAX]; /* where the latest field of each open map begins in `text` */
};

void sql_json_init(struct sql_json *json);
void sql_json_close(struct sql_json *json);
/* Begins a set or map. The following functions return false if the text is too large. */
bool sql_json_begin(struct sql_json *json, enum crdt_kind kind);
bool sql_json_element(struct sql_json *json, struct slice path, const struct crdt_object *object);
bool sql_json_end(struct sql_json *json);
/* Replaces the text by that of a Redis collection without chunks. */
bool sql_json_redis(struct sql_json *json, struct slice body, uint64_t wall_ms);
/* Reads a counter, flag or HyperLogLog. Returns false for other types. */
bool sql_value_number(const struct crdt_object *object, enum crdt_kind kind, struct sql_cell *cell);
/* Appends what a value has besides its contents and expiry, as a JSON object: its stored "headers",
 * its "type" unless it is a plain value, and "siblings" if it is one of several. */
bool sql_json_meta(struct buffer *out, const struct crdt_value *value, bool has_siblings);
bool sql_is_hash(const struct crdt_value *value);
/* Returns whether a value lists the chunks of a file. Its row must not be a closed one. */
bool sql_is_manifest(const struct crdt_value *value);

/* --- sql_part.c */

/* The beginning of the columns of a part. There follow: the u32 `seen` of each column,
 * the deferred keys, and the cells. */
struct sql_part_header {
    uint64_t digest;
    uint64_t from_ms, until_ms; /* no value expires in this time */
    uint32_t counts[SQL_COUNTS];
    uint32_t deferred_size;
};

/* Turns the rows of one part after another into digests and columns. */
struct sql_extractor {
    const struct sql_space *space;
    const struct sql_source *source; /* NULL: only digests */
    struct sql_table *table;
    struct slice *field_names;  /* sql_column_field of each column */
    size_t bytes_max;           /* of one part */
    bool is_final, omits_large; /* as in struct sql_map */
    /* of the current part */
    struct sql_part_header header;
    enum status status; /* CORRUPT or TOO_LARGE once a row has failed */
    uint32_t rows;
    uint64_t sync_digest; /* of the rows that sql_read has decoded */
    struct buffer cells, deferred;
    /* of the current document */
    struct buffer name, scratch, names, meta, pair;
    bool is_collection; /* its elements follow */
    bool is_shown;      /* and are added to `json` */
    bool has_siblings;  /* it, or one of its fields, has concurrent values */
    struct sql_json json;
    struct crdt_value winner;
    struct slice *fields; /* the JSON text of each column */
    struct crdt_object object;
};

/* Returns NULL if memory runs out. `source` and `table` are both NULL for digests. */
struct sql_extractor *sql_extractor_new(const struct sql_space *space,
                                        const struct sql_source *source, struct sql_table *table);
void sql_extractor_delete(struct sql_extractor *extractor);
void sql_extractor_begin(struct sql_extractor *extractor);
/* Takes the row that the caller has decoded into `object`. */
void sql_extractor_row(struct sql_extractor *extractor, struct slice name);
/* Returns the columns, or NULL if there is no source, no row, or `status` is set. */
struct blob *sql_extractor_end(struct sql_extractor *extractor);

/* Converts a JSON number. Adds SEEN_ROUNDED and SEEN_HUGE to `seen` if it loses digits. */
struct sql_cell sql_number_cell(struct slice number, uint32_t *seen);

/* --- sql_read.c */

/* How much more a map may take. */
struct sql_budget {
    int64_t rows, bytes;
};

/* Reads the parts that have no columns from the store, until the budget is spent. */
void sql_read(struct sql_map *map, const struct store *store, struct sql_extractor *extractor,
              struct sql_budget *budget);

/* --- sql_map.c */

/* Runs a map on a connection, which it opens if necessary. A failure sets the engine's error. */
void sql_map_run(struct sql_map *map, const struct store *store, struct sql_engine *engine);
/* Runs a statement, appends the last `width` cells of each row, and counts the rows. Returns false
 * if they do not fit. Any other failure sets the engine's error. */
bool sql_map_evaluate(struct sql_engine *engine, struct slice map, uint32_t width,
                      struct buffer *out, uint32_t *rows);

/* --- sql_token.c */

enum sql_token_kind {
    TOKEN_END,
    TOKEN_WORD, /* a keyword or an unquoted name */
    TOKEN_QUOTED,
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_PARAMETER,
    TOKEN_SYMBOL, /* one character */
};

struct sql_token {
    enum sql_token_kind kind;
    uint32_t depth;                /* of the parentheses around it */
    struct slice text;             /* as written */
    struct slice name;             /* without quotes */
    const struct sql_token *open;  /* the innermost of those parentheses, or NULL */
    bool is_in_from;               /* the list that it is in, or begins, is that of a FROM clause */
    const struct sql_token *table; /* of a column: its namespace or function, or NULL if unknown */
};

/* A statement. Tokens of the kind TOKEN_END come before the first token and after the last. */
struct sql_text {
    char *text; /* owned, like the rest */
    uint8_t *names;
    struct sql_token *tokens, *first, *end;
};

bool sql_text_open(struct sql_text *text, struct slice statement) MUST_USE;
void sql_text_close(struct sql_text *text);
/* Copies the given statements of a plan, with the JSON values in `params` for their parameters. */
struct sql_plan;
bool sql_bind(struct sql_plan *plan, struct slice params, struct sql_error *error) MUST_USE;
/* Returns the JSON array if `(SELECT value FROM json_each('[...]'))` begins at `open` and follows
 * IN, and otherwise an empty slice. That is how a client passes a list. */
struct slice sql_list_at(const struct sql_token *open);
#define SQL_LIST_TOKENS 9
/* Copies tokens, with the elements of each such list as literals. The copy is only for analysis,
 * because SQLite converts literals to the type of `key`, but not the rows of a subquery. */
bool sql_text_expand(struct sql_text *copy, const struct sql_token *from,
                     const struct sql_token *to) MUST_USE;
/* Returns whether a token is one of the keywords or symbols in a list separated by spaces. */
bool sql_token_is(const struct sql_token *token, const char *words);
bool sql_token_is_name(const struct sql_token *token);
/* Returns whether a name follows AS or the end of an operand, as an alias does. */
bool sql_token_defines_name(const struct sql_token *name);
/* Returns false only if SQLite's grammar rules out that a token refers to a column. */
bool sql_token_may_be_column(const struct sql_token *token);
/* Returns whether a name is certainly a column of another table than this one. */
bool sql_token_is_foreign(const struct sql_token *name, const struct sql_table *table);
/* Returns whether a name is certainly a column of json_each or json_tree. */
bool sql_token_is_of_json_table(const struct sql_token *name);
/* Returns the BETWEEN whose bounds a token separates, or NULL. */
const struct sql_token *sql_token_between(const struct sql_token *token);
/* Returns the first token from `from` to `to` that sql_token_is accepts, or NULL. */
const struct sql_token *sql_tokens_find(const struct sql_token *from, const struct sql_token *to,
                                        const char *words);
/* Returns the first of these tokens that is the name, or NULL. */
const struct sql_token *sql_tokens_name(const struct sql_token *from, const struct sql_token *to,
                                        struct slice name);
/* Returns whether a token is a string that begins like a JSON object or array. */
static inline bool sql_token_is_json(const struct sql_token *token)
{
    return token->kind == TOKEN_STRING && token->name.size > 0 &&
           (token->name.data[0] == '{' || token->name.data[0] == '[');
}
/* Returns whether the token stands for all columns. */
bool sql_token_is_star(const struct sql_token *token);
/* Returns whether a name of a valid statement is that of a table. */
bool sql_token_is_table(const struct sql_token *token);
/* Returns whether a token is JOIN, or FROM outside of IS DISTINCT FROM. */
bool sql_token_is_from(const struct sql_token *token);
void sql_tokens_put(sqlite3_str *out, const struct sql_token *from, const struct sql_token *to);

/* --- sql_dialect.c */

/* Returns a hash of all that can make two peers compute different outputs from the same rows. */
uint64_t sql_dialect_version(void);
/* Returns whether statements may call a function. */
bool sql_dialect_has(const char *function);
/* Fails if a statement has syntax that only newer versions of SQLite accept. */
bool sql_dialect_check(const struct sql_text *text, struct sql_error *error) MUST_USE;

/* --- sql_usage.c */

/* Sets `uses` in the columns of a table. `result` is NULL, or the result of the statement with the
 * uses that a reduce makes of it. Returns false if memory runs out. */
bool sql_usage_find(const struct sql_text *text, struct sql_table *table,
                    const struct sql_table *result) MUST_USE;

/* Returns whether a statement compares two names with each other, as in `a = b`. */
bool sql_usage_compares(const struct sql_text *text, const char *a, const char *b);

/* Returns USE_CHARACTERS or USE_ARITHMETIC if SQLite converts the operand between two tokens to
 * text or to a number, and otherwise 0. */
unsigned sql_usage_conversion(const struct sql_token *before, const struct sql_token *after);
/* Returns whether the operand that begins or ends at a token is certainly a number. */
bool sql_usage_is_number(const struct sql_token *token);
/* Returns whether `open` is the parenthesis of a coalesce or ifnull that ends with a number. */
bool sql_usage_has_default(const struct sql_token *open);
/* Returns whether the subquery that begins at the parenthesis `open` is a table. */
bool sql_usage_is_table(const struct sql_token *open);

/* --- sql_alias.c */

/* Returns how a name is mentioned after it has been defined as an alias. */
enum sql_alias_use { ALIAS_UNUSED, ALIAS_SELECTED, ALIAS_IN_CLAUSE };
enum sql_alias_use sql_usage_of_alias(const struct sql_text *text, const char *name);
/* Returns whether a subquery on only this table mentions a name, and has no such alias itself. */
bool sql_subquery_mentions(const struct sql_text *text, const char *table, const char *name);
/* Returns whether GROUP BY names `key` in a SELECT that has another result with that alias. */
bool sql_usage_misses_key_alias(const struct sql_text *text);
/* Returns whether a name is the alias of an aggregate, and appears in HAVING, ORDER BY or a window
 * at a place where SQLite prefers a column of that name. */
bool sql_usage_misses_alias(const struct sql_text *text, const struct sql_column *column);

/* --- sql_split.c */

/* How one namespace of a query is read. */
struct sql_input {
    struct sql_table table;  /* the namespace */
    struct sql_table output; /* the rows that the map produces */
    char *map;               /* from sqlite3_malloc */
    struct buffer keys, terms;
    bool has_keys;
    struct slice prefix;
    bool is_sampled;  /* the fields of some documents are known */
    bool is_complete; /* all documents were checked for the names in the statement */
    bool is_listed;   /* the fields of all documents are known */
    bool is_in_doubt; /* a field that is not known yet could change the meaning of a name */
    bool is_empty;
    bool must_scan;           /* the result depends on documents that an index would leave out */
    struct sql_error unknown; /* set if the namespace has neither keys nor settings */
    bool lists_lookup; /* the fields are listed again, of the documents that a lookup finds */
    uint64_t counts[SQL_COUNTS];
    uint32_t escapes;    /* of the engines of its maps */
    struct buffer cells; /* gathered so far */
    struct sql_rows rows;
};

struct sql_plan {
    struct sql_text given, bound; /* the statement, or the map of a MapReduce */
    struct sql_text given_reduce, bound_reduce;
    struct sql_text rewritten, rewritten_reduce; /* by sql_rewrite */
    const struct sql_text *run, *run_reduce; /* the rewritten statements, or else the bound ones */
    struct slice scope;
    bool is_explain, is_map_reduce, has_star;
    bool may_assume; /* an unknown name is taken for a field, until the documents disprove it */
    struct sql_input inputs[SQL_TABLES_MAX];
    uint32_t input_count;
    char *reduce;  /* from sqlite3_malloc */
    char *combine; /* likewise, or NULL; turns the outputs of several maps into that of one */
    uint32_t column_count;
    uint32_t
        extreme_count; /* calls of min and max in the map, which sql_split takes for different */
    bool is_stream;    /* the reduce can run on any subset of the rows */
    uint64_t limit;    /* any so many rows from the map are enough; UINT64_MAX: all are needed */
};

/* Divides a statement on one table into plan->inputs[0].map and plan->reduce. Returns false if the
 * statement does not have a form for which that is certainly correct. */
bool sql_split(struct sql_plan *plan);
/* Returns the token after the call of an aggregate that begins at `token`, or NULL if none does. */
const struct sql_token *sql_aggregate_end(const struct sql_token *token);
/* Returns whether sql_split knows a function as an aggregate. */
bool sql_split_knows(const char *aggregate);

/* --- sql_rewrite.c */

/* Returns whether a token is in a SELECT of a compound statement. */
bool sql_is_in_compound(const struct sql_token *token);
/* Returns whether the ORDER BY of a SELECT, or of its compound statement, sorts the result column
 * that contains a token. The token has the depth of that SELECT. */
bool sql_is_sorted_result(const struct sql_token *token);
/* Returns whether the statement can be rewritten for a column, and sets its `is_checked`. */
bool sql_rewrite_fits(const struct sql_plan *plan, struct sql_column *column);
/* Sets `run` and `run_reduce` for the columns with `is_numeric`, and for the values from JSON that
 * are sorted or compared. Returns false if memory runs out. */
bool sql_rewrite(struct sql_plan *plan) MUST_USE;

/* --- sql_lookup.c */

/* Fills in the keys or terms of an input from the tokens of a WHERE clause. */
void sql_lookup(struct sql_input *input, const struct sql_token *from, const struct sql_token *to);

/* --- sql_index.c */

/* Returns whether a string is listed only under its number. */
bool sql_index_is_number(struct slice text);
uint64_t sql_index_text(struct slice text);
uint64_t sql_index_number(double number);

/* --- sql_plan.c */

enum sql_plan_result { PLAN_READY, PLAN_NEEDS_FIELDS, PLAN_FAILED };

/* Plans the statement with what is known of its namespaces, and writes the names of its result
 * columns as JSON. With PLAN_NEEDS_FIELDS, `wanted` is the input whose fields must be listed. */
enum sql_plan_result sql_plan(struct sql_plan *plan, struct sql_engine *engine,
                              struct buffer *columns, struct sql_input **wanted);
/* Prepares the statement on the columns that are declared now. Returns SQLite's result code. */
int sql_plan_prepare(struct sql_plan *plan, struct sql_engine *engine, sqlite3_stmt **statement);
/* Records that some document of an input has a field. */
void sql_plan_learn(struct sql_plan *plan, struct sql_input *input, struct slice field);
/* Returns whether SELECT * can take no further columns of an input. */
bool sql_plan_is_full(const struct sql_input *input);
/* Fails if SQLite would take the name of a namespace for a table of its own, which is empty. */
bool sql_plan_check_reserved(const struct sql_text *text, struct sql_error *error);
void sql_plan_close(struct sql_plan *plan);

/* --- sql_doubt.c */

/* Sets `is_in_doubt` in the inputs of a valid statement. Returns false if it has too many names. */
bool sql_doubt_find(struct sql_plan *plan, struct sql_engine *engine) MUST_USE;

/* --- sql_absent.c */

/* Declares the column that SQLite's last error reports as unknown, if that is allowed. Otherwise it
 * returns false, and leaves that error in place. */
bool sql_absent_declare(struct sql_plan *plan, struct sql_engine *engine, struct slice name);
/* Takes back one such declaration, which has made a name ambiguous. Returns whether there is one.
 */
bool sql_absent_withdraw(struct sql_plan *plan, struct slice name);

/* --- sql_check.c */

/* Returns false if strings may have been read in the wrong form. It has then either changed the
 * affected columns, so that the query must run again, or set the error. `is_last_chance` means that
 * rows are about to be sent although some documents have not been read. */
bool sql_check_types(struct sql_plan *plan, bool may_repeat, bool is_last_chance,
                     struct sql_error *error);
/* Fails if the result so far may be wrong, because the statement confuses numbers with text or has
 * a name with two meanings. */
bool sql_check_result(const struct sql_plan *plan, const struct sql_engine *engine);
/* Returns whether documents that were not read could decide if a column's empty text is NULL. */
bool sql_blanks_are_in_doubt(const struct sql_table *table);
/* Returns whether a built-in column hides a field, and the statement names only the column. */
bool sql_column_hides_field(const struct sql_plan *plan, const struct sql_column *column);

/* --- sql_message.c */

#define SQL_LIST_HINT "`gossamer namespaces list --all` lists the namespaces"

/* Sets the error from SQLite's last one, with its place in `text`. */
bool sql_fail_at(struct sql_engine *engine, const struct sql_plan *plan,
                 const struct sql_text *text);
/* These return the name that an error of SQLite reports as such a column, or NULL. */
const struct sql_token *sql_unknown_column(const struct sql_text *text, const char *message);
const struct sql_token *sql_ambiguous_column(const struct sql_text *text, const char *message);
/* Adds a hint for an unknown column, usually the field with the most similar name. */
void sql_suggest_column(struct sql_error *error, const struct sql_plan *plan,
                        const struct sql_token *name);
/* Describes a namespace that does not exist, and suggests one of `namespaces`. */
void sql_describe_unknown(struct sql_input *input, struct slice namespaces);
/* Appends the warnings of a finished query as a JSON array. */
bool sql_warnings(const struct sql_plan *plan, const struct sql_engine *engine, struct buffer *out);

#endif
