/* Random statements over random documents must give the same result as plain SQLite on an ordinary
 * table, whose columns are filled by SQLite's own ->> operator. A statement that is refused for
 * taking text for a number is replaced by another one.
 *
 *   SQL_SEEDS=5000 SQL_SEED=1 build/asan/unit/sql sql_property_test
 */
#include <math.h>
#include <sqlite3.h>

#include "test.h"
#include "sql_fixture.h"
#include "sql_random.h"

#define SEEDS 5
#define STATEMENTS 60 /* per seed */
#define DOCUMENTS_MAX 40

static struct sql_fixture fixture;
static sqlite3 *reference;

static void execute(char *statement)
{
    if (sqlite3_exec(reference, statement, NULL, NULL, NULL) != SQLITE_OK)
        fail_msg("%s: %s", statement, sqlite3_errmsg(reference));
    sqlite3_free(statement);
}

static void documents_make(void)
{
    unsigned count = 1 + sql_random_below(sql_random_below(7) ? DOCUMENTS_MAX : 3);
    char columns[TEXT_MAX] = "", cells[TEXT_MAX] = "";

    for (unsigned i = 0; sql_random_field(i); i++) {
        text_add(columns, ", \"%s\"", sql_random_field(i));
        text_add(cells, ", iif(json_valid(v), v ->> '$.\"%s\"', NULL)", sql_random_field(i));
    }
    execute(sqlite3_mprintf("DROP TABLE IF EXISTS t; CREATE TABLE t(key TEXT, value, size%s)",
                            columns));
    for (unsigned i = 0; i < count; i++) {
        char key[16], text[TEXT_MAX] = "";

        snprintf(key, sizeof(key), "%s%u", i % 5 == 4 ? "ü/" : "k", i);
        sql_random_document(text, i == 0); /* a field that no document has is an error */
        sql_fixture_put(&fixture, "t", key, text);
        execute(sqlite3_mprintf("INSERT INTO t SELECT %Q, v, %d%s FROM (SELECT %Q AS v)", key,
                                (int)strlen(text), cells, text));
    }
}

/* --- the statistical aggregates for the reference, from their definitions */

struct sample {
    double values[DOCUMENTS_MAX], percent; /* sorted */
    unsigned count;
};

static void sample_step(sqlite3_context *context, int argc, sqlite3_value **argv)
{
    struct sample *sample = sqlite3_aggregate_context(context, sizeof(*sample));
    unsigned i = sample->count;

    if (sqlite3_value_type(argv[0]) == SQLITE_NULL)
        return;
    for (; i > 0 && sample->values[i - 1] > sqlite3_value_double(argv[0]); i--)
        sample->values[i] = sample->values[i - 1];
    sample->values[i] = sqlite3_value_double(argv[0]);
    sample->percent = argc > 1 ? sqlite3_value_double(argv[1]) : 50;
    sample->count++;
}

static void sample_final(sqlite3_context *context)
{
    const struct sample *sample = sqlite3_aggregate_context(context, sizeof(*sample));
    const char *name = sqlite3_user_data(context);
    double count = sample->count, rank = (count - 1) * sample->percent / 100, mean = 0, sum = 0;
    double divisor = strstr(name, "_pop") ? count : count - 1;

    for (unsigned i = 0; i < sample->count; i++)
        mean += sample->values[i] / count;
    for (unsigned i = 0; i < sample->count; i++)
        sum += (sample->values[i] - mean) * (sample->values[i] - mean);
    if (strchr("mp", name[0]) && count > 0) {
        double low = sample->values[(int)rank], high = sample->values[(int)ceil(rank)];

        sqlite3_result_double(context, low + (high - low) * (rank - floor(rank)));
    } else if (divisor > 0) {
        sqlite3_result_double(context, name[0] == 's' ? sqrt(sum / divisor) : sum / divisor);
    }
}

FIXTURE(reference_open)
{
    static char names[][16] = {"variance",   "variance_pop", "stddev",
                               "stddev_pop", "median",       "percentile"};
    int code = sqlite3_open(":memory:", &reference);

    for (unsigned i = 0; i < sizeof(names) / sizeof(*names); i++)
        code |= sqlite3_create_function(reference, names[i], -1, SQLITE_UTF8, names[i], NULL,
                                        sample_step, sample_final);
    return code;
}

FIXTURE(reference_close)
{
    return sqlite3_close(reference);
}

/* --- comparison */

static void reference_bind(sqlite3_stmt *query, const char *params)
{
    sqlite3_stmt *each;

    sqlite3_prepare_v2(reference, "SELECT key, value FROM json_each(?)", -1, &each, NULL);
    sqlite3_bind_text(each, 1, params[0] ? params : "[]", -1, SQLITE_STATIC);
    for (int i = 1; sqlite3_step(each) == SQLITE_ROW; i++) {
        char name[16];

        snprintf(name, sizeof(name), ":%s", sqlite3_column_text(each, 0));
        sqlite3_bind_value(query, params[0] == '[' ? i : sqlite3_bind_parameter_index(query, name),
                           sqlite3_column_value(each, 1));
    }
    sqlite3_finalize(each);
}

static bool cell_is_same(const struct random_statement *s, sqlite3_stmt *query, int i,
                         const json_t *cell)
{
    int type = sqlite3_column_type(query, i);
    long double ours, theirs; /* these hold any 64-bit integer exactly */

    if (type == SQLITE_NULL)
        return json_is_null(cell);
    if (type == SQLITE_TEXT)
        return json_is_string(cell) &&
               json_string_length(cell) == (size_t)sqlite3_column_bytes(query, i) &&
               strcmp(json_string_value(cell), (const char *)sqlite3_column_text(query, i)) == 0;
    if (!json_is_number(cell) ||
        (json_is_real(cell) != (type == SQLITE_FLOAT) && (s->keeps_types || s->is_rounded[i])))
        return false;
    ours = json_is_real(cell) ? (long double)json_real_value(cell)
                              : (long double)json_integer_value(cell);
    theirs = type == SQLITE_FLOAT ? (long double)sqlite3_column_double(query, i)
                                  : (long double)sqlite3_column_int64(query, i);
    return ours == theirs || (json_is_real(cell) && s->is_rounded[i] &&
                              fabsl(ours - theirs) < 1e-11L * (1 + fabsl(theirs)));
}

static bool row_is_same(const struct random_statement *s, sqlite3_stmt *query, const json_t *row)
{
    bool is_same = json_array_size(row) == (size_t)sqlite3_column_count(query);

    for (size_t i = 0; is_same && i < json_array_size(row); i++)
        is_same = cell_is_same(s, query, (int)i, json_array_get(row, i));
    return is_same;
}

/* Removes each row of the reference from `rows`. Returns the first difference, or NULL. */
static const char *rows_compare(const struct random_statement *s, sqlite3_stmt *query, json_t *rows)
{
    static char message[TEXT_MAX];

    while (sqlite3_step(query) == SQLITE_ROW) {
        size_t end = s->is_ordered && json_array_size(rows) > 0 ? 1 : json_array_size(rows), i = 0;

        while (i < end && !s->is_any_subset && !row_is_same(s, query, json_array_get(rows, i)))
            i++;
        if (i == end) {
            snprintf(message, sizeof(message), "no match for this row of SQLite:");
            for (int column = 0; column < sqlite3_column_count(query); column++)
                text_add(message, " <%s>", sqlite3_column_text(query, column));
            return message;
        }
        json_array_remove(rows, i);
    }
    return json_array_size(rows) > 0 ? "SQLite has fewer rows" : NULL;
}

static const char *columns_compare(sqlite3_stmt *query, const json_t *columns)
{
    for (int i = 0; i < sqlite3_column_count(query); i++)
        if (sqlite3_stricmp(json_string_value(json_array_get(columns, (size_t)i)),
                            sqlite3_column_name(query, i)) != 0)
            return "the names of the columns differ";
    return NULL;
}

static json_t *request(const struct random_statement *s, const char *prefix)
{
    json_t *sql = json_sprintf("%s%s", prefix, s->sql);
    char *quoted = json_dumps(sql, JSON_ENCODE_ANY), body[TEXT_MAX] = "";

    text_add(body, "{\"sql\":%s,\"params\":%s}", quoted, s->params[0] ? s->params : "[]");
    free(quoted);
    json_decref(sql);
    return sql_fixture_request(&fixture, body);
}

/* Returns false if the result has an infinity, which the fixture cannot parse, or if evaluation
 * fails: whether an integer overflow is reached depends on the order of the rows. */
static bool reference_is_usable(sqlite3_stmt *query, const char *params)
{
    bool is_finite = true;

    reference_bind(query, params);
    while (sqlite3_step(query) == SQLITE_ROW)
        for (int i = 0; i < sqlite3_column_count(query); i++)
            is_finite &= sqlite3_column_type(query, i) != SQLITE_FLOAT ||
                         isfinite(sqlite3_column_double(query, i));
    return sqlite3_reset(query) == SQLITE_OK && is_finite;
}

static struct {
    unsigned statements, compared, with_rows, differences, refused;
    unsigned partial, limited, general; /* by what EXPLAIN shows */
} counts;

static int occurrences(const char *text, const char *word)
{
    int count = 0;

    for (; (text = strcasestr(text, word)); text++)
        count++;
    return count;
}

/* Only the general path leaves a WHERE clause in the reduce. */
static void path_count(const struct random_statement *s)
{
    json_t *plan = request(s, "EXPLAIN ");
    const char *map = "", *reduce = "", *stage, *place, *text;
    const json_t *rows = json_object_get(plan, "rows");

    assert_non_null(plan);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        assert_int_equal(json_unpack(json_array_get(rows, i), "[sss]", &stage, &place, &text), 0);
        map = strcmp(stage, "map") == 0 ? text : map;
        reduce = strcmp(stage, "reduce") == 0 ? text : reduce;
    }
    counts.partial += strstr(map, "\"#1\"") != NULL;
    counts.limited += strstr(map, " LIMIT ") != NULL;
    counts.general += occurrences(reduce, "where") > occurrences(reduce, "filter");
    json_decref(plan);
}

static void statement_check(const struct random_statement *s, uint64_t seed)
{
    const char *difference = NULL;
    json_t *result = NULL, *rows = NULL;
    sqlite3_stmt *query;

    counts.statements++;
    if (sqlite3_prepare_v2(reference, s->sql, -1, &query, NULL) != SQLITE_OK) {
        result = request(s, "");
        difference = result ? sqlite3_errmsg(reference) : NULL;
    } else if (reference_is_usable(query, s->params)) {
        result = request(s, "");
        if (!result && sql_fixture_was_ambiguous(&fixture)) {
            counts.statements--;
            counts.refused++;
            sqlite3_finalize(query);
            return;
        }
        rows = json_object_get(result, "rows");
        counts.compared++;
        counts.with_rows += json_array_size(rows) > 0;
        difference = result ? rows_compare(s, query, rows) : fixture.error.detail;
        if (!difference)
            difference = columns_compare(query, json_object_get(result, "columns"));
    }
    if (difference) {
        char *text = rows ? json_dumps(rows, JSON_COMPACT) : NULL;

        fprintf(stderr, "SQL_SEED=%llu: %s\n  %s\n  params: %s\n  unmatched rows: %.300s\n",
                (unsigned long long)seed, difference, s->sql, s->params, text ? text : "");
        free(text);
        counts.differences++;
    } else if (rows) {
        path_count(s);
    }
    json_decref(result);
    sqlite3_finalize(query);
}

static uint64_t setting(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);

    return text ? strtoull(text, NULL, 10) : otherwise;
}

TEST_WITH(test_results_equal_those_of_sqlite, reference_open, reference_close)
{
    uint64_t first = setting("SQL_SEED", 1), seeds = setting("SQL_SEEDS", SEEDS);
    static struct random_statement statement;

    for (uint64_t seed = first; seed < first + seeds && counts.differences < 10; seed++) {
        sql_random_seed(seed);
        sql_fixture_open(&fixture);
        documents_make();
        for (unsigned end = counts.statements + STATEMENTS; counts.statements < end;) {
            fixture.rows_max = sql_random_below(5) ? 1 + sql_random_below(12) : SQL_ROUND_ROWS;
            fixture.combines_early = fixture.rows_max % 2;
            sql_random_statement(&statement);
            statement_check(&statement, seed);
        }
        sql_fixture_close(&fixture);
    }
    print_message("%u statements, %u compared, %u with rows; %u with partial aggregates, %u with a "
                  "limit in the map, at least %u on the general path; %u more were refused\n",
                  counts.statements, counts.compared, counts.with_rows, counts.partial,
                  counts.limited, counts.general, counts.refused);
    assert_int_equal(counts.differences, 0);
    if (seeds < SEEDS)
        return;
    assert_true(counts.compared > counts.statements * 9 / 10);
    assert_true(counts.refused < counts.statements * 2 / 3);
    assert_true(counts.with_rows > counts.statements / 2);
    assert_true(counts.partial > counts.statements / 10);
    assert_true(counts.limited > counts.statements / 30);
    assert_true(counts.general > counts.statements / 10);
}
