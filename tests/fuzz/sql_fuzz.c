/* sql_fuzz.c: the input is a statement. Split into a map and a reduce, it must return what plain
 * SQLite returns from ordinary tables, unless that depends on the order of the rows or on the time.
 * A statement that SQLite refuses is only planned, with EXPLAIN. */
#include <ctype.h>
#include <math.h>
#include <sqlite3.h>

#include "fuzz_words.h"
#include "sql_fixture.h"

#define ROWS_MAX 200u
#define ROW_SIZE 2048u
#define SHUFFLES 300u
/* Parts of the errors for statements that SQLite runs, but docs/reference/sql.md rules out. */
#define REFUSALS                                                                                   \
    "no such namespace|no such table|two spellings|alias|only one statement|"                      \
    "not authorized|unrecognized token|cannot have ORDER BY|precisions in printf|"                 \
    "need your time zone|pairs them by position|"                                                  \
    "ambiguous column name: value" /* the reference's tables lack this column */

/* No string is a number or empty, because unlike SQLite we read those as numbers or as NULL.
 */
static const char *const DOCUMENTS[][3] = {
    {"t", "k1", "{\"a\":1,\"b\":\"x\",\"c\":2.5,\"j\":{\"n\":1}}"},
    {"t", "k2", "{\"a\":2,\"b\":\"X\",\"c\":-0.5,\"j\":[1,2]}"},
    {"t", "k3", "{\"a\":2,\"b\":\"y\",\"c\":\"07x\",\"j\":{\"n\":[2]}}"},
    {"t", "k4", "{\"a\":3,\"b\":\"x\",\"c\":7}"},
    {"t", "7", "{\"a\":-4,\"b\":\" \",\"c\":null,\"j\":[]}"},
    {"t", "k6", "{\"a\":1,\"b\":\"y z\"}"},
    {"t", "k7", "{}"},
    {"u", "k1", "{\"a\":2,\"d\":\"k2\"}"},
    {"u", "1", "{\"a\":\"01x\",\"d\":\"x\"}"},
    {"u", "m", "{\"a\":null,\"d\":7}"}};
#define DOCUMENT_COUNT (sizeof DOCUMENTS / sizeof *DOCUMENTS)

/* Rows as text. Numbers are rounded, because sums depend on the order of the terms. */
struct rows {
    size_t count;
    char lines[ROWS_MAX][ROW_SIZE];
};

static struct sql_fixture fixture;
static sqlite3 *reference;
static unsigned steps;

static int reference_progress(void *context)
{
    (void)context;
    return ++steps > 20;
}

/* Stores the documents in an order that depends on the seed. */
static void reference_fill(uint64_t seed)
{
    size_t order[DOCUMENT_COUNT] = {0};
    struct prng rng;

    prng_init(&rng, seed);
    for (size_t i = 0; i < DOCUMENT_COUNT; i++) {
        size_t other = prng_between(&rng, 0, i);

        order[i] = order[other];
        order[other] = i;
    }
    steps = 0;
    ensure(!sqlite3_exec(reference, "DELETE FROM t; DELETE FROM u", NULL, NULL, NULL));
    for (size_t i = 0; i < DOCUMENT_COUNT; i++) {
        const char *const *row = DOCUMENTS[order[i]];
        char *insert = sqlite3_mprintf(
            "INSERT INTO %s SELECT %Q, v ->> 'a', %s FROM (SELECT %Q AS v)", row[0], row[1],
            *row[0] == 't' ? "v ->> 'b', v ->> 'c', v ->> 'j'" : "v ->> 'd'", row[2]);

        ensure(!sqlite3_exec(reference, insert, NULL, NULL, NULL));
        sqlite3_free(insert);
    }
}

/* Returns the time of the fixture, in milliseconds of the Julian day count, for datetime(). */
static int reference_time(sqlite3_vfs *vfs, sqlite3_int64 *ms)
{
    (void)vfs;
    *ms = INT64_C(210866760000000) + (int64_t)SQL_FIXTURE_NOW;
    return SQLITE_OK;
}

static void fuzz_open(void)
{
    static sqlite3_vfs vfs;

    json_object_seed(1);
    sql_fixture_open(&fixture);
    for (size_t i = 0; i < DOCUMENT_COUNT; i++)
        sql_fixture_put(&fixture, DOCUMENTS[i][0], DOCUMENTS[i][1], DOCUMENTS[i][2]);
    vfs = *sqlite3_vfs_find(NULL);
    vfs.zName = "reference";
    vfs.xCurrentTimeInt64 = reference_time;
    ensure(!sqlite3_vfs_register(&vfs, false));
    ensure(!sqlite3_open_v2(":memory:", &reference, SQLITE_OPEN_READWRITE, vfs.zName));
    ensure(!sqlite3_exec(reference,
                         "CREATE TABLE t(key TEXT,a,b,c,j); CREATE TABLE u(key TEXT,a,d)", NULL,
                         NULL, NULL));
    sqlite3_db_config(reference, SQLITE_DBCONFIG_DQS_DML, 0, NULL);
    sqlite3_limit(reference, SQLITE_LIMIT_LENGTH, 1000);
    sqlite3_progress_handler(reference, 1000, reference_progress, NULL);
    reference_fill(0);
}

/* `text` is NULL for a number. */
static void rows_add_cell(struct rows *rows, const char *text, double number)
{
    char *line = rows->lines[rows->count];
    size_t size = strlen(line);

    if (text)
        snprintf(line + size, ROW_SIZE - size, "'%s' ", text);
    else
        snprintf(line + size, ROW_SIZE - size, "%.6g ", fabs(number) < 1e-9 ? 0 : number);
}

static int rows_order(const void *a, const void *b)
{
    return strcmp(a, b);
}

static bool rows_are_equal(const struct rows *a, const struct rows *b)
{
    for (size_t i = 0; i < a->count && a->count == b->count; i++)
        if (strcmp(a->lines[i], b->lines[i]) != 0)
            return false;
    return a->count == b->count;
}

/* Returns false on an error, for too many rows, and for values that are not compared. */
static bool reference_run(sqlite3_stmt *query, bool is_ordered, struct rows *rows)
{
    bool is_usable = true;

    steps = 0;
    for (rows->count = 0; is_usable && sqlite3_step(query) == SQLITE_ROW; rows->count++) {
        rows->lines[rows->count][0] = 0;
        for (int i = 0; i < sqlite3_column_count(query); i++) {
            int type = sqlite3_column_type(query, i);
            double number = type <= SQLITE_FLOAT ? sqlite3_column_double(query, i) : 0;
            const char *text = type == SQLITE_TEXT   ? (const char *)sqlite3_column_text(query, i)
                               : type == SQLITE_NULL ? "NULL"
                                                     : NULL;

            is_usable &= type != SQLITE_BLOB && isfinite(number) && rows->count + 1 < ROWS_MAX;
            for (int k = 0; type == SQLITE_TEXT && k < sqlite3_column_bytes(query, i); k++)
                is_usable &= text[k] > 0;
            rows_add_cell(rows, text, number);
        }
    }
    if (!is_ordered)
        qsort(rows->lines, rows->count, ROW_SIZE, rows_order);
    return sqlite3_reset(query) == SQLITE_OK && is_usable;
}

static bool product_run(const char *statement, bool is_ordered, struct rows *rows)
{
    json_t *result = sql_fixture_query(&fixture, statement);
    const json_t *all = json_object_get(result, "rows");

    for (rows->count = 0; rows->count < json_array_size(all) && rows->count < ROWS_MAX;
         rows->count++) {
        const json_t *row = json_array_get(all, rows->count), *cell;

        rows->lines[rows->count][0] = 0;
        for (size_t i = 0; (cell = json_array_get(row, i)); i++)
            rows_add_cell(rows, json_is_null(cell) ? "NULL" : json_string_value(cell),
                          json_number_value(cell));
    }
    if (!is_ordered)
        qsort(rows->lines, rows->count, ROW_SIZE, rows_order);
    json_decref(result);
    return result != NULL;
}

static bool reference_is_stable(sqlite3_stmt *query, bool is_ordered, const struct rows *first)
{
    static struct rows again;
    /* printf returns NULL, without an error, for a text that exceeds the reference's limit. */
    int length_max = sqlite3_limit(reference, SQLITE_LIMIT_LENGTH, 40 << 20);
    bool is_stable = reference_run(query, is_ordered, &again) && rows_are_equal(first, &again);

    sqlite3_limit(reference, SQLITE_LIMIT_LENGTH, length_max);
    for (unsigned seed = 1; is_stable && seed <= SHUFFLES; seed++) {
        reference_fill(seed);
        is_stable = reference_run(query, is_ordered, &again) && rows_are_equal(first, &again);
    }
    reference_fill(0);
    return is_stable;
}

static bool mentions(const char *text, const char *list)
{
    for (struct slice words = slice_text(list); words.size > 0;) {
        char word[64];
        struct slice next = fuzz_cut(&words, '|');

        snprintf(word, sizeof word, "%.*s", FUZZ_TEXT(next));
        if (strcasestr(text, word))
            return true;
    }
    return false;
}

/* Returns whether T or U appears as a word. Unlike tables, namespaces are case-sensitive. */
static bool mentions_other_case(const char *text)
{
    for (const char *at = text; (at = strpbrk(at, "TU")); at++)
        if (at > text && !isalpha((uint8_t)at[-1]) && !isalnum((uint8_t)at[1]))
            return true;
    return false;
}

/* SQLite drops the operand of `IN ()` while parsing. If that has a min or max, another one decides
 * the row of a bare column, which is unspecified in a statement with two of them. */
static bool may_drop_an_extremum(const char *text)
{
    for (const char *at = text; (at = strcasestr(at, "in")); at++) {
        const char *open = at + 2 + strspn(at + 2, " \t\n");

        if (*open == '(' && open[1 + strspn(open + 1, " \t\n")] == ')')
            return mentions(text, "min|max");
    }
    return false;
}

static void fuzz_compare(const char *statement, sqlite3_stmt *query, bool is_ordered)
{
    static struct rows ours, theirs;
    bool is_answered;

    if (mentions_other_case(statement) || may_drop_an_extremum(statement))
        return;
    if (!reference_run(query, is_ordered, &theirs)) {
        /* Our own parsers must see the paths and documents that SQLite refuses, too. */
        if (mentions(sqlite3_errmsg(reference), "json"))
            json_decref(sql_fixture_query(&fixture, statement));
        return;
    }
    is_answered = product_run(statement, is_ordered, &ours);
    if (is_answered
            ? rows_are_equal(&ours, &theirs)
            : mentions(fixture.error.detail, REFUSALS) || sql_fixture_was_ambiguous(&fixture))
        return;
    if (!reference_is_stable(query, is_ordered, &theirs)) {
        if (is_ordered)
            fuzz_compare(statement, query, false);
        return;
    }
    fprintf(stderr, "different results: %s\n%s\n", statement,
            is_answered ? "" : fixture.error.detail);
    for (size_t i = 0; i < ours.count || i < theirs.count; i++)
        fprintf(stderr, "%-50s SQLite: %s\n", i < ours.count ? ours.lines[i] : "",
                i < theirs.count ? theirs.lines[i] : "");
    ensure_unreachable();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[512], *statement = text + strlen("EXPLAIN ");
    sqlite3_stmt *query = NULL;
    const char *rest;
    json_t *utf8;

    if (!reference)
        fuzz_open();
    snprintf(text, sizeof text, "EXPLAIN %.*s", FUZZ_TEXT(slice_of(data, size)));
    if (!(utf8 = json_string(text)))
        return 0;
    json_decref(utf8);
    fixture.rows_max = size % 4 > 0 ? (uint32_t)size % 4 : SQL_ROUND_ROWS;
    fixture.combines_early = size / 4 % 2;
    steps = 0;
    if (!mentions(statement, "pragma|explain|sqlite_|rowid|oid|random|now|current_|changes") &&
        !sqlite3_prepare_v2(reference, statement, -1, &query, &rest) && query && !*rest &&
        sqlite3_column_count(query) > 0 && sqlite3_stmt_readonly(query) &&
        sqlite3_bind_parameter_count(query) == 0)
        fuzz_compare(statement, query, mentions(statement, "order"));
    else
        json_decref(sql_fixture_query(&fixture, text));
    sqlite3_finalize(query);
    return 0;
}
