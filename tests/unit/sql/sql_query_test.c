/* sql_query_test.c: statements, their plans and their errors, on one store. */
#include <stdio.h>
#include <time.h>

#include "sql_fixture.h"
#include "sql_private.h"
#include "test.h"

static struct sql_fixture fixture;

static void open_users(void)
{
    sql_fixture_open(&fixture);
    fixture.rows_max = 1;
    sql_fixture_put(&fixture, "users", "a", "{\"city\":\"Oslo\",\"age\":30,\"tags\":[1, 2]}");
    sql_fixture_put(&fixture, "users", "b", "{\"city\":\"Oslo\",\"age\":40.5}");
    sql_fixture_put(&fixture, "users", "c", "{\"city\":\"K\\u00f6ln\",\"age\":9007199254740993}");
    sql_fixture_put(&fixture, "users", "d", "{\"city\":null,\"action\":true}");
    sql_fixture_put(&fixture, "orders", "1", "{\"user\":\"a\",\"sum\":5,\"size\":\"XL\"}");
    sql_fixture_put(&fixture, "orders", "2", "{\"user\":\"a\",\"sum\":7}");
    sql_fixture_put(&fixture, "orders", "3", "{\"user\":\"c\",\"sum\":\"7\"}");
}

static json_t *run(const char *text)
{
    return text[0] == '{' ? sql_fixture_request(&fixture, text) : sql_fixture_query(&fixture, text);
}

/* Compares one field of the result with JSON in which ' stands for ". */
static void expect_field(const char *text, const char *field, const char *expected)
{
    json_t *result = run(text);
    char *actual;

    if (!result)
        fail_msg("%s: %s", text, fixture.error.detail);
    actual = json_dumps(json_object_get(result, field), JSON_COMPACT | JSON_REAL_PRECISION(12));
    for (char *at = actual; (at = strchr(at, '"'));)
        *at = '\'';
    if (strcmp(actual, expected) != 0)
        fail_msg("%s: %s, not %s", text, actual, expected);
    free(actual);
    json_decref(result);
}

static void expect(const char *text, const char *rows)
{
    expect_field(text, "rows", rows);
}

/* Checks a part of the first warning, or that there is none if `part` is NULL. */
static void expect_warning(const char *text, const char *part)
{
    json_t *result = run(text);
    const char *warning = json_string_value(json_array_get(json_object_get(result, "warnings"), 0));

    assert_non_null(result);
    if (part ? !warning || !strstr(warning, part) : !!warning)
        fail_msg("%s: %s", text, warning);
    json_decref(result);
}

static void expect_error(const char *text, enum status status, const char *detail, const char *hint)
{
    if (run(text))
        fail_msg("%s: no error", text);
    if (!strstr(fixture.error.detail, detail) || !strstr(fixture.error.hint, hint))
        fail_msg("%s: %s; %s", text, fixture.error.detail, fixture.error.hint);
    assert_int_equal(fixture.error.status, status);
}

static void expect_refusal(const char *text, const char *detail)
{
    expect_error(text, STATUS_BAD, detail, "");
}

TEST(test_aggregates_are_split)
{
    open_users();
    expect("SELECT city, count(*), min(age) FROM users GROUP BY city ORDER BY 2 DESC, 1",
           "[['Oslo',2,30],[null,1,null],['K\xc3\xb6ln',1,9007199254740993]]");
    assert_int_equal(fixture.gathers, 1);
    assert_true(fixture.maps > 2);
    expect("SELECT avg(age), variance(age), stddev_pop(age), median(age), percentile(age, 100) "
           "FROM users WHERE city = 'Oslo'",
           "[[35.25,55.125,5.25,35.25,40.5]]");
    expect("SELECT variance(age), count(DISTINCT city) FROM users WHERE age < 50", "[[55.125,1]]");
    expect("SELECT count(*), sum(age), key FROM users WHERE age < 0", "[[0,null,null]]");
    expect("SELECT key, max(age) FROM users", "[['c',9007199254740993]]");
    expect(
        "EXPLAIN SELECT city, avg(age) FROM users WHERE age > 1 GROUP BY city",
        "[['map','one replica of each partition','SELECT \\'city\\', total(age) AS \\'#1\\', "
        "count(age) AS \\'#2\\' FROM users WHERE age > 1 GROUP BY city'],['reduce','the entry "
        "peer','SELECT city, (total_merge(\\'#1\\') / sum(\\'#2\\')) FROM users GROUP BY city']]");
    sql_fixture_close(&fixture);
}

TEST(test_the_splitter_knows_every_aggregate)
{
    struct sql_error error = {0};
    struct work work = {0};
    struct sql_engine engine = {.memory = 1u << 29, .work = &work, .error = &error};
    sqlite3_stmt *list;
    unsigned count = 0;

    assert_true(sql_engine_open(&engine));
    sqlite3_set_authorizer(engine.db, NULL, NULL);
    sqlite3_prepare_v2(engine.db,
                       "SELECT name FROM pragma_function_list WHERE type <> 's' AND name NOT IN "
                       "('row_number', 'rank', 'dense_rank', 'percent_rank', 'cume_dist', 'ntile', "
                       "'lag', 'lead', 'first_value', 'last_value', 'nth_value')",
                       -1, &list, NULL);
    for (; sqlite3_step(list) == SQLITE_ROW; count++)
        if (!sql_split_knows((const char *)sqlite3_column_text(list, 0)))
            fail_msg("%s", sqlite3_column_text(list, 0));
    assert_true(count > 15);
    sqlite3_finalize(list);
    sql_engine_close(&engine);
}

TEST(test_decimals_become_the_nearest_double)
{
    for (unsigned i = 0; i < 200000; i++) {
        unsigned long long noise = i * 0x9e3779b97f4a7c15u;
        char text[48];
        int size = snprintf(text, sizeof(text), "%s%llu.%012llu", i % 3 ? "" : "-", noise >> i % 64,
                            noise % 1000000000000);
        double ours, nearest;

        text[size - (int)(i % 13)] = 0;
        ours = sql_real(slice_text(text));
        nearest = strtod(text, NULL);
        assert_memory_equal(&ours, &nearest, sizeof(ours));
    }
}

TEST(test_a_decimal_has_one_value)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "geo", "k", "{\"a\":32.345167}");
    expect("SELECT a = 32.345167, value ->> 'a' = 32.345167, a = value ->> 'a', round(a, 6) = a, "
           "a = CAST('32.345167' AS real), a = ' 32.345167x' + 0, "
           "a IN (SELECT value FROM json_each('[32.345167]')) FROM geo",
           "[[1,1,1,1,1,1,1]]");
    expect("SELECT CAST('0x10' AS real), CAST('inf' AS real), CAST('1e' AS real), '' + 0.5, "
           "CAST(printf('1%.100c', '0') AS real) = 1e100",
           "[[0.0,0.0,1.0,0.5,1]]");
    sql_fixture_close(&fixture);
}

TEST(test_reals_come_back_as_they_were_stored)
{
    for (unsigned i = 0; i < 20000; i++) {
        double stored = (double)(i * 0x9e3779b97f4a7c15u >> 11) / (double)(3ull << i % 60);
        struct buffer out = {.max = 64};
        char text[32];

        (void)snprintf(text, sizeof(text), "%.17g", stored);
        assert_true(sql_cell_json(
            &out, &(struct sql_cell){.type = SQLITE_FLOAT, .real = sql_real(slice_text(text))}));
        assert_true(buffer_append(&out, "", 1));
        assert_true(strtod((const char *)out.data, NULL) == stored);
        buffer_close(&out);
    }
}

TEST(test_joins_subqueries_and_windows)
{
    open_users();
    expect("SELECT city, sum(sum) FROM users u JOIN orders ON user = u.key GROUP BY 1",
           "[['K\xc3\xb6ln',7],['Oslo',12]]");
    expect("SELECT u.key, count(sum) FROM orders o RIGHT JOIN users u ON user = u.key GROUP BY 1",
           "[['a',2],['b',0],['c',1],['d',0]]");
    expect("SELECT key FROM users WHERE key NOT IN (SELECT user FROM orders) ORDER BY 1",
           "[['b'],['d']]");
    expect("SELECT key, rank() OVER (ORDER BY age DESC) FROM users WHERE city = 'Oslo'",
           "[['b',1],['a',2]]");
    expect("SELECT count(*) FROM orders a JOIN orders b ON b.sum = CAST(a.sum AS INTEGER)",
           "[[5]]");
    expect("SELECT count(*) FROM (SELECT 1 FROM orders WHERE sum = CAST(7 AS INTEGER))", "[[2]]");
    expect(
        "EXPLAIN SELECT 1 FROM users a, users b WHERE a.age > 35 AND b.city = 'Oslo' AND 0 < 1",
        "[['map','one replica of each partition','SELECT \\'city\\', \\'age\\' FROM \\'users\\' "
        "WHERE \\'age\\' > 35 OR \\'city\\' = 'Oslo''],['reduce','the entry peer','SELECT 1 FROM "
        "users a, users b WHERE a.age > 35 AND b.city = 'Oslo' AND 0 < 1']]");
    sql_fixture_close(&fixture);
}

TEST(test_columns)
{
    open_users();
    expect("SELECT action FROM users WHERE action", "[[1]]");
    expect("SELECT tags, tags ->> 1, CITY, size, modified, expires FROM users WHERE key = 'a'",
           "[['[1,2]',2,'Oslo',38,'2026-09-21 14:13:19.000',null]]");
    expect("SELECT key FROM orders WHERE key IN (1, 3, 2.0) ORDER BY 1", "[['1'],['3']]");
    expect("SELECT sum FROM orders WHERE key = 2", "[[7]]");
    expect("SELECT datetime('now')", "[['2026-09-21 14:13:20']]");
    expect_field("SELECT * FROM orders", "columns", "['key','user','sum','$.size']");
    expect("SELECT \"$.size\" FROM orders ORDER BY key LIMIT 1", "[['XL']]");
    expect_field("SELECT value, size FROM orders", "warnings",
                 "['orders has 1 key with a field that has the name of a built-in column; to read "
                 "it, write \\'$.size\\'']");
    expect_refusal("SELECT max(size) FROM orders", "write \"$.size\"");
    expect_refusal("SELECT key, size FROM orders", "write \"$.size\"");
    expect_refusal("SELECT * FROM orders WHERE size = 'XL'", "write \"$.size\"");
    expect_refusal("SELECT o.* FROM orders o, users ORDER BY o.size", "write \"$.size\"");
    expect_warning("SELECT *, size FROM orders WHERE \"$.SIZE\" = 'XL'", NULL);
    sql_fixture_put(&fixture, "locks", "a", "{\"key\":\"brass\"}");
    expect_warning("SELECT * FROM locks", NULL);
    expect_warning("SELECT * FROM locks ORDER BY key", "write \"$.key\"");
    /* The field wins over the alias, as it would in a table. */
    expect("SELECT 1 AS city FROM users GROUP BY city", "[[1],[1],[1]]");
    sql_fixture_put(&fixture, "orders", "4", "\xff");
    expect("SELECT value, user FROM orders WHERE key = '4'", "[[{'b64':'/w=='},null]]");
    expect_field(
        "SELECT count(user) FROM orders", "warnings",
        "['orders has 1 key whose value is not a JSON object, so that all fields are NULL']");
    sql_fixture_close(&fixture);
}

TEST(test_an_alias_hides_a_hidden_column)
{
    open_users();
    expect("SELECT city, count(*) AS size FROM users GROUP BY city HAVING size = 2",
           "[['Oslo',2]]");
    expect("SELECT (age > 0) value, count(*) FROM users GROUP BY value", "[[null,1],[1,3]]");
    expect("SELECT age * 2 AS size FROM users WHERE size = 60", "[[60]]");
    expect("SELECT max(size) AS size FROM users WHERE key = 'a' ORDER BY size", "[[38]]");
    expect("SELECT age AS value FROM users WHERE age IN (SELECT value FROM orders)", "[]");
    sql_fixture_put(&fixture, "notes", "a", "twenty-two bytes long.");
    expect("SELECT 20 AS size FROM users WHERE key = 'a' AND 22 IN (SELECT size FROM notes)",
           "[[20]]");
    expect_error("SELECT max(size) AS size FROM users HAVING size", STATUS_BAD, "another alias",
                 "");
    expect_error("SELECT count(*) AS size, rank() OVER (ORDER BY size) FROM users GROUP BY city",
                 STATUS_BAD, "another alias", "");
    sql_fixture_close(&fixture);
}

/* Statements, each with a part of its error, or NULL if it gets not even a warning. */
static const char *const CASES[][2] = {
    {"SELECT 1 FROM orders WHERE sum > 6", NULL},
    {"SELECT 1 FROM orders o WHERE -1 < o.sum", NULL},
    {"SELECT 1 FROM orders WHERE sum NOT BETWEEN 1 AND 2", NULL},
    {"SELECT 1 FROM users WHERE age > '35'", "users.age has numbers"},
    {"SELECT 1 FROM orders o JOIN users u ON u.age = o.key", "compares a number with text"},
    {"SELECT 1 FROM users WHERE city > 1", "city has the text"},
    {"SELECT 1 FROM users WHERE age IN (SELECT key FROM orders)", "compares a number with text"},
    {"SELECT 1 FROM users WHERE substr(key, 2) = age", "compares a number with text"},
    {"SELECT age FROM users EXCEPT SELECT key FROM orders", "compares a number with text"},
    {"SELECT city FROM users INTERSECT SELECT key FROM orders", NULL},
    {"SELECT 1 FROM users WHERE age = CAST(abs(30) AS text)", "compares a number with text"},
    {"SELECT 1 FROM users WHERE 3 || 0 = age", "compares a number with text"},
    {"SELECT 1 FROM users WHERE age = CAST('3' || 0 AS int) OR age > tags ->> 0", NULL},
    {"SELECT 1 FROM users WHERE trim(age) > 35", "compares a number with text"},
    {"SELECT 1 FROM users WHERE 35.5 < replace(age, ',', '')", "compares a number with text"},
    {"SELECT 1 FROM users WHERE strftime('%Y', modified) = 2026", "compares a number with text"},
    {"SELECT 1 FROM users WHERE date(modified) > 1700000000", "compares a number with text"},
    {"SELECT 1 FROM users WHERE trim(age) IN (30, 31, 32)", "compares a number with text"},
    {"SELECT 1 FROM users WHERE age + 0 IN ('30', '31', '32')", "compares a number with text"},
    {"SELECT 1 FROM users GROUP BY city HAVING count(*) > '1'", "compares a number with text"},
    {"SELECT 1 FROM users a JOIN users b ON a.age + 0 = trim(b.age)",
     "compares a number with text"},
    {"SELECT 1 FROM users WHERE value ->> 'age' > 35 OR CAST(trim(age) AS numeric) > 35", NULL},
    {"SELECT 1 FROM users WHERE trim(age) IN ('30', '31', '32') OR trim(age) + 0 > 35", NULL},
    {"SELECT 1 FROM users WHERE iif(age > 35, age + 1, 'young') = 'young'", NULL},
    {"SELECT 1 FROM users WHERE action = 'true'", "users.action has numbers"},
    {"SELECT 1 FROM users WHERE action IN (1, 'true')", NULL},
    {"SELECT 1 FROM users WHERE city IS true", "city has the text"},
    {"SELECT 1 FROM users WHERE city = false", "city has the text"},
    {"SELECT 1 FROM users u WHERE 'P' BETWEEN u.city AND u.city", NULL},
    {"SELECT 1 FROM users u WHERE date() BETWEEN u.modified AND u.modified", NULL},
    {"SELECT 1 FROM users WHERE strftime('%m', modified) = 9", "compares a number with text"},
    {"SELECT 1 FROM users WHERE strftime('%m', modified) > 10", "compares a number with text"},
    {"SELECT 1 FROM users WHERE iif(age > 35, 7, '555-1234') IS NULL", NULL},
    {"SELECT 1 FROM users WHERE iif(key = 'a', 7, '555-1234') = '555-1234'", NULL},
    {"SELECT sum, count(*) FROM orders GROUP BY sum", NULL},
    {"SELECT 1 FROM users WHERE age AND NOT city", "city has the text"},
    {"SELECT 1 FROM users WHERE action = true AND action AND 'a' BETWEEN 'A' AND city", NULL},
    {"WITH t AS (SELECT city AS c FROM users) SELECT sum(c) FROM t", "not a plain number"},
    {"SELECT * FROM orders ORDER BY 3", NULL},
    {"SELECT city AS key, count(*) FROM users GROUP BY key", "choose another alias"},
    {"SELECT upper(key) AS key FROM users WHERE key > 'a' ORDER BY key", NULL},
    {"SELECT sum FROM orders ORDER BY 1", NULL},
    {"SELECT sum AS s FROM orders ORDER BY s", NULL},
    {"SELECT 1 FROM orders WHERE coalesce(sum, 0) > 1", NULL},
    {"SELECT 1 FROM orders WHERE key > 2", "write CAST(key AS numeric)"},
    {"SELECT 1 FROM users WHERE key NOT BETWEEN 1 AND 2", "write CAST(key AS numeric)"},
    {"SELECT 1 FROM orders o WHERE o.sum - 4 < o.key", "write CAST(key AS numeric)"},
    {"SELECT 1 FROM (SELECT key k FROM orders) WHERE k <= length(k)", "write CAST(key AS numeric)"},
    {"SELECT key k FROM orders WHERE key > '2' OR k = 1 OR key + 0 > 2 ORDER BY k", NULL},
    {"SELECT count(key) n FROM orders WHERE key > 1 || '' HAVING n > 2", NULL},
    {"SELECT 1 FROM orders WHERE sum > (SELECT avg(sum) FROM orders)", NULL},
    {"SELECT 1 FROM orders WHERE key IN (SELECT age FROM users)", "compares a number with text"},
    {"SELECT 1 FROM orders WHERE key IN (SELECT value FROM json_each('[1]'))", "as strings"},
    {"SELECT 1 FROM orders WHERE key IN (SELECT value FROM json_each('[\"1\"]'))", NULL},
    {"SELECT 1 FROM users WHERE age IN (SELECT value FROM json_each('[\"30\"]'))",
     "compares a number with text"},
    {"SELECT sum(city) FROM users", "city has the text"},
    {"SELECT avg(coalesce(u.city, 0)) FROM users u", "not a plain number"},
    {"SELECT sum(CASE WHEN (age) THEN city END) FROM users", "not a plain number"},
    {"SELECT 2 * city FROM users", "not a plain number"},
    {"SELECT sum(city = 'a'), sum(length(city)), 1 + tags ->> 0, city || 1 FROM users", NULL},
    {"SELECT sum(sum), sum(CAST(user AS real)) FROM orders", NULL},
    {"SELECT 1 FROM users WHERE modified > strftime('%s')", "datetime()"},
    {"SELECT 1 FROM users WHERE '2026-09-21T08:00:00Z' < modified", "datetime()"},
    {"SELECT 1 FROM users WHERE modified > datetime('2026-09-21T08:00') OR modified > '2026'",
     NULL},
    {"SELECT max(sum) FROM orders", NULL},
    {"SELECT 1 FROM orders ORDER BY user, sum DESC", NULL},
    {"SELECT sum(age) AS age FROM users GROUP BY city HAVING age > 1", "age is both"},
    {"SELECT * FROM (SELECT count(*) age FROM users GROUP BY city ORDER BY -age)", "age is both"},
    {"SELECT sum(age) age, rank() OVER (ORDER BY age) FROM users GROUP BY city", "age is both"},
    {"SELECT sum(age) age FROM users WHERE age GROUP BY city HAVING max(age) ORDER BY age", NULL},
    {"SELECT sum(n) n FROM (SELECT 1 n FROM users) HAVING n > 1", "n is both"},
    {"{\"map\":\"SELECT 1 n FROM users\",\"reduce\":\"SELECT sum(n) n FROM map HAVING n\"}",
     "n is both"},
    {"{\"map\":\"SELECT sum || '' AS s FROM orders\",\"reduce\":\"SELECT max(s) FROM map\"}", NULL},
    {"{\"map\":\"SELECT lower(city) c FROM users\",\"reduce\":\"SELECT sum(c) FROM map\"}",
     "map.c has text that is not a plain number"},
    {"{\"map\":\"SELECT age + 1 n FROM users\",\"reduce\":\"SELECT 1 FROM map WHERE n = '31'\"}",
     "compares a number with text"},
    {"{\"map\":\"SELECT key, sum + 0 n FROM orders\",\"reduce\":\"SELECT * FROM map ORDER BY 1\"}",
     NULL},
    {"SELECT * FROM (SELECT rank() OVER (PARTITION BY city ORDER BY key) r FROM users) WHERE r = 1",
     NULL},
    {"SELECT 1 - p FROM (SELECT lag(age) OVER (ORDER BY city, key) p FROM users)", NULL},
    {"SELECT 1 - p FROM (SELECT lag(city) OVER (ORDER BY age) p FROM users)", "not a plain number"},
    {"SELECT 1 FROM (SELECT lag(city) OVER () = 'Oslo' AS same FROM users) WHERE same = 1", NULL},
    {"SELECT julianday('now') - julianday(modified) d FROM users WHERE d > 300", NULL},
    {"SELECT CAST(date(modified) AS int) y FROM users WHERE y > 2020", NULL},
    {"SELECT strftime('%s', modified) s FROM users WHERE s - 1 > 0", NULL},
    {"SELECT strftime('%Y', modified) y FROM users WHERE y = 2026", "compares a number with text"},
    {"SELECT date(modified) d FROM users WHERE d - 1 > 0", "not a plain number"},
    {"SELECT CASE WHEN date(modified) > '2026-01' THEN 1 END f FROM users WHERE f = 1", NULL},
    {"SELECT (SELECT age FROM users ORDER BY city) a FROM orders WHERE a > 1", NULL},
    {"SELECT (SELECT 1 WHERE 0 UNION SELECT city FROM users) a FROM orders WHERE a > 1",
     "users.city has text"},
    {"SELECT sum, user FROM orders ORDER BY 2", NULL},
    {"SELECT -age FROM (SELECT sum(age) age FROM users) ORDER BY -age", NULL},
    {"SELECT count(*) n, age AS age FROM users GROUP BY age HAVING n AND age", NULL},
    {"SELECT user, sum FROM orders WHERE sum + 0 > 1 AND 1 + sum > 1 ORDER BY key", NULL},
    {"SELECT tags ->> 0 FROM users WHERE city > '1' AND age = 1 ORDER BY city", NULL}};

TEST(test_mixed_types_and_hidden_aliases_are_refused)
{
    open_users();
    sql_fixture_put(&fixture, "orders", "30", "{\"user\":\"a\",\"sum\":5}");
    sql_fixture_put(&fixture, "users", "e30", "{\"age\":30}");
    for (size_t i = 0; i < SQL_COUNT(CASES); i++)
        (CASES[i][1] ? expect_refusal : expect_warning)(CASES[i][0], CASES[i][1]);
    expect_warning("SELECT 1 FROM users WHERE city = 1", "users.city has only text");
    expect_error("SELECT expires - modified FROM users", STATUS_BAD, "not a plain number", "");
    expect_error("SELECT 1 FROM orders WHERE value ->> 'sum' > 6", STATUS_BAD, "unclear", "");
    sql_fixture_close(&fixture);
}

TEST(test_the_columns_of_a_star_have_a_stable_order)
{
    static const char *const DOCUMENTS[] = {"{\"item\":1,\"price\":1}",
                                            "{\"item\":1,\"price\":1,\"tax\":2}",
                                            "{\"item\":1,\"price\":1,\"discount\":3}"};

    open_users();
    for (unsigned i = 0; i < 3; i++) {
        sql_fixture_put(&fixture, "jan", (char[]){(char)('a' + i), 0}, DOCUMENTS[i]);
        sql_fixture_put(&fixture, "feb", (char[]){(char)('a' + i), 0}, DOCUMENTS[2 - i]);
    }
    sql_fixture_put(&fixture, "mar", "a", "{\"price\":1,\"item\":1,\"tax\":2,\"discount\":3}");
    expect_field("SELECT * FROM jan", "columns", "['key','item','price','discount','tax']");
    expect_field("SELECT * FROM feb", "columns", "['key','item','price','discount','tax']");
    expect_warning("SELECT * FROM jan UNION ALL SELECT * FROM feb", NULL);
    expect_refusal("SELECT * FROM jan UNION ALL SELECT * FROM mar", "pairs them by position");
    expect_warning("SELECT * FROM (SELECT tax FROM jan UNION SELECT tax FROM mar)", NULL);
    expect_warning("SELECT * FROM jan, mar", NULL);
    sql_fixture_close(&fixture);
}

TEST(test_infinities_of_both_signs_in_one_map_make_the_sum_null)
{
    open_users();
    fixture.rows_max = SQL_ROUND_ROWS;
    expect("SELECT sum(iif(age = 30, 1e999, -1e999)), total(iif(age = 30, 1e999, -1e999)), "
           "avg(iif(age = 30, 1e999, -1e999)), total(NULL), sum(NULL) FROM users",
           "[[null,null,null,0.0,null]]");
    sql_fixture_close(&fixture);
}

TEST(test_parameters)
{
    open_users();
    expect("{\"sql\":\"SELECT key FROM users WHERE city = ? AND age >-? ORDER BY ?, key LIMIT ?\","
           "\"params\":[\"Oslo\",-31,7,5]}",
           "[['b']]");
    expect("{\"sql\":\"SELECT :a, @b, '?'\",\"params\":{\"b\":{\"x\": 1},\"a\":\"it's \\u00e4\"}}",
           "[['it's \xc3\xa4','{\\'x\\':1}','?']]");
    expect("{\"sql\":\"SELECT hex(?)\",\"params\":[{\"b64\":\"/wA=\"}]}", "[['FF00']]");
    expect("EXPLAIN SELECT 1 FROM users WHERE key IN (SELECT value FROM json_each('[\"a\"]'))",
           "[['map','the entry peer, which reads only the named keys','SELECT NULL FROM users "
           "WHERE key IN (SELECT value FROM json_each('[\\'a\\']'))'],['reduce','the entry peer, "
           "as rows arrive','SELECT 1 FROM users']]");
    expect("SELECT max(age) AS age FROM users WHERE age < 35", "[[30]]");
    expect_error("{\"sql\":\"SELECT ?, ?\",\"params\":[1]}", STATUS_BAD, "no value", "");
    expect_error("{\"sql\":\"SELECT ?\",\"params\":[1,2]}", STATUS_BAD, "more values", "");
    sql_fixture_close(&fixture);
}

TEST(test_map_reduce)
{
    sql_fixture_open(&fixture);
    fixture.rows_max = 1;
    sql_fixture_put(&fixture, "books", "1", " the cat\nthe ");
    sql_fixture_put(&fixture, "books", "2", "a cat");
    expect("{\"map\":\"SELECT part AS word, count(*) AS n FROM books, split(value) GROUP BY 1\","
           "\"reduce\":\"SELECT word, sum(n) FROM map GROUP BY 1\"}",
           "[['a',1],['cat',2],['the',2]]");
    expect("SELECT part FROM split('a,,b,', ',')", "[['a'],[''],['b'],['']]");
    expect_error("{\"map\":\"SELECT key FROM books\",\"reduce\":\"SELECT x FROM map\"}", STATUS_BAD,
                 "reduce, line 1, column 8: no such column: x", "");
    expect_error("{\"map\":\"SELECT a.key FROM books a JOIN books\"}", STATUS_BAD, "once", "");
    sql_fixture_close(&fixture);
}

TEST(test_errors)
{
    open_users();
    expect_error("SELECT '\xc3\xa4',\n '\xc3\xa4' x y", STATUS_BAD, "line 2, column 8: near \"y\"",
                 "");
    expect_error("SELECT 1 +", STATUS_BAD, "line 1, column 11: incomplete", "");
    expect_error("SELECT citty FROM users", STATUS_BAD, "column 8: no such column: citty",
                 "\"city\"");
    expect_error("SELECT u.ag FROM users u, orders", STATUS_BAD, "no such column", "\"age\"");
    expect_error("SELECT tags.x FROM users", STATUS_BAD, "no such column", "->>");
    expect_error("SELECT 1 FROM web-logs", STATUS_BAD, "syntax error", "double quotes");
    expect_error("SELECT name FROM sqlite_master", STATUS_BAD, "no schema", "namespaces list");
    expect_error("SELECT age::text FROM users", STATUS_BAD, "CAST", "");
    expect_error("SELECT rowid FROM users", STATUS_BAD, "no such column", "");
    expect_error("SELECT 1 FROM users WHERE city = \"Oslo\"", STATUS_BAD, "Oslo", "single quotes");
    expect_warning("SELECT count(*) FROM Usres", "did you mean \"users\"?");
    expect_warning("EXPLAIN SELECT count(*) FROM usres", "no such namespace: usres");
    expect_error("EXPLAIN SELECT citty FROM users", STATUS_BAD, "no such column", "\"city\"");
    expect_error("SELECT 1 FROM users a, Users b", STATUS_BAD, "two spellings", "");
    expect_error("SELECT 1 FROM users a JOIN orders ON 1, (main.Users)", STATUS_BAD,
                 "two spellings", "");
    expect("SELECT count(*), 1 Users FROM users WHERE 0 GROUP BY 2, Users", "[]");
    expect_error("SELECT count(*) FROM \"json_each\"", STATUS_BAD, "reserved name", "");
    expect("WITH split(n) AS (SELECT 1) SELECT n FROM split", "[[1]]");
    expect_error("SELECT 1 FROM (SELECT 1, 2), ((split))", STATUS_BAD, "reserved name", "");
    expect_field("SELECT \v* FROM orders", "columns", "['key','user','sum','$.size']");
    expect("SELECT 1 FROM users WHERE min() < key IN () AND coalesce() = age IN ()", "[]");
    expect_error("EXPLAIN \v", STATUS_BAD, "empty", "");
    expect_error("SELECT 1 FROM _txn", STATUS_BAD, "no such namespace", "");
    expect_error("SELECT 1; SELECT 2", STATUS_BAD, "one statement", "");
    expect_error("ATTACH 'x' AS y", STATUS_BAD, "only read", "");
    expect_error("WITH x AS (SELECT 1) DELETE FROM users", STATUS_BAD, "", "");
    expect_error("SELECT * FROM pragma_database_list", STATUS_BAD, "not authorized", "");
    expect_error("SELECT load_extension('x')", STATUS_BAD, "not authorized", "");
    expect_error("SELECT fts3_tokenizer('simple')", STATUS_BAD, "no such function", "");
    expect_error("SELECT json('{') FROM users WHERE json(city)", STATUS_BAD, "malformed JSON", "");
    fixture.is_configured = true;
    expect("SELECT count(x), max(y) FROM empty", "[[0,null]]");
    expect_warning("SELECT count(x), max(y) FROM empty", NULL);
    sql_fixture_close(&fixture);
}

TEST(test_tokens_limit_the_keys)
{
    open_users();
    fixture.scope = "users/a";
    expect("SELECT count(*) FROM users", "[[1]]");
    expect_error("SELECT action FROM users", STATUS_BAD, "no such column", "");
    expect_error("SELECT 1 FROM users, orders", STATUS_PERMISSION, "orders", "");
    fixture.scope = "users2";
    expect_error("SELECT 1 FROM users", STATUS_PERMISSION, "users", "");
    sql_fixture_close(&fixture);
}

#define COUNT_TO(n) "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c LIMIT " n ") "

TEST(test_memory_is_bounded)
{
    sql_fixture_open(&fixture);
    fixture.sql_memory = 4u << 20;
    expect_error(COUNT_TO("-1") "SELECT zeroblob(1000) FROM c", STATUS_TOO_LARGE, "sql.memory", "");
    expect_error(COUNT_TO("-1") "SELECT hex(zeroblob(999)) FROM c ORDER BY -x", STATUS_TOO_LARGE,
                 "sorting", "sql.memory");
    fixture.sql_memory = 512u << 20;
    expect_error("SELECT trim(hex(zeroblob(1e5)), hex(zeroblob(1e5)))", STATUS_TOO_LARGE,
                 "lengths of the strings in trim", "");
    expect("SELECT json_array(json_patch('{}', '[1]'))", "[['[[1]]']]");
    expect("SELECT 'aB' LIKE 'A%', instr('ab', 'b'), replace(12, 1, 'x'), rtrim('ab', 'b')",
           "[[1,2,'x2','a']]");
    expect_error("SELECT zeroblob(1e9)", STATUS_TOO_LARGE, "32 MiB", "");
    sql_fixture_close(&fixture);
}

TEST(test_single_calls_are_bounded)
{
    sql_fixture_open(&fixture);
    expect_error("SELECT printf('%.2000000000c', 'a')", STATUS_TOO_LARGE, "in printf", "");
    expect_error("SELECT format('%%%d%.*c', 1, -2e9, 'a')", STATUS_TOO_LARGE, "in format", "");
    expect_error("SELECT printf('%.20000000g%.20000000g')", STATUS_TOO_LARGE, "in printf", "");
    expect_error("SELECT printf('%.9000000c', char(128512))", STATUS_TOO_LARGE, "32 MiB", "");
    expect("SELECT printf('%9000000y'), printf('%.9000000s', '') = ''", "[[null,1]]");
    expect("SELECT printf('%*d%% 99999999', 11, 2e9), printf('%.1f%', 1), printf(), printf(NULL)",
           "[[' 2000000000% 99999999','1.0%',null,null]]");
    expect("SELECT length(json_set('{}', '$' || replace(hex(zeroblob(5e5)), '00', '.a'), 1))",
           "[[3000001]]");
    expect("SELECT json_insert('[]', '$[0]', json_insert('[]', '$[0]', '[]'))",
           "[['[[\\'[]\\']]']]");
    sql_fixture_close(&fixture);
}

TEST(test_streams_limits_and_rare_fields)
{
    char key[16], value[256];
    json_t *result;

    sql_fixture_open(&fixture);
    fixture.rows_max = 1;
    for (unsigned i = 0; i < 4000; i++) {
        snprintf(key, sizeof(key), "%u", i);
        snprintf(value, sizeof(value), "{\"n\":%u,\"text\":\"%0200u\"}", i, i);
        sql_fixture_put(&fixture, "big", key, value);
    }
    sql_fixture_put(&fixture, "big", "y", "{\"rare\":1}");
    result = run("SELECT text, rare FROM big");
    assert_int_equal(json_array_size(json_object_get(result, "rows")), 4001);
    assert_true(fixture.pages > 1);
    json_decref(result);
    expect("SELECT n < 0 FROM big WHERE n LIMIT 2", "[[0],[0]]");
    assert_int_equal(fixture.maps, 1);
    expect("SELECT count(*) FROM big a JOIN big b ON a.n = b.n + 1 WHERE b.rare IS NULL",
           "[[3999]]");
    fixture.space.store_rows = 1u << 30; /* now it is read through the key index */
    expect("SELECT count(*), sum(n) FROM big", "[[4001,7998000]]");
    sql_fixture_close(&fixture);
}

TEST(test_a_small_result_needs_little_memory)
{
    static char key[16], value[8192];

    sql_fixture_open(&fixture);
    fixture.rows_max = 1;
    fixture.sql_memory = 8u << 20;
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(key, sizeof(key), "%u", i);
        snprintf(value, sizeof(value), "{\"n\":%u,\"text\":\"%08000u\"}", i, i % 25);
        sql_fixture_put(&fixture, "big", key, value);
    }
    expect("SELECT n, length(text) FROM big ORDER BY n DESC LIMIT 1 OFFSET 24", "[[975,8000]]");
    expect("SELECT length(text) FROM big WHERE n IN (SELECT value FROM json_each('[7]'))",
           "[[8000]]");
    expect("SELECT DISTINCT text + 0 FROM big ORDER BY 1 DESC LIMIT 1", "[[24]]");
    expect("SELECT count(DISTINCT text), count(*), avg(n), variance_pop(n) FROM big",
           "[[25,1000,499.5,83333.25]]");
    sql_fixture_close(&fixture);
}

static void put_element(const char *name, size_t size, enum crdt_kind kind, const char *body)
{
    sql_fixture_row(&fixture, "maps", slice_of(name, size - 1),
                    &(struct crdt_value){.kind = kind, .body = slice_text(body)});
}
#define ELEMENT(name, kind, body) put_element(name, sizeof(name), kind, body)

TEST(test_maps_and_expiry)
{
    sql_fixture_open(&fixture);
    ELEMENT("m", CRDT_MAP, "");
    ELEMENT("m\0\4age\0\7", CRDT_REGISTER, "25");
    ELEMENT("m\0\4gone\0\7", CRDT_TOMBSTONE, "");
    ELEMENT("m\0\4in\0\4a\0\3x", CRDT_VALUE, "");
    ELEMENT("m\0\4in\0\4a\0\3y", CRDT_VALUE, "");
    ELEMENT("m\0\4in\0\4b\0\6", CRDT_FLAG, "\1");
    ELEMENT("m\0\4zip\0\7", CRDT_REGISTER, "007");
    ELEMENT("s", CRDT_SET, "");
    ELEMENT("s\0\3e", CRDT_VALUE, "");
    sql_fixture_row(&fixture, "maps", slice_text("t"),
                    &(struct crdt_value){.kind = CRDT_VALUE,
                                         .expires = SQL_FIXTURE_NOW + 1,
                                         .body = slice_text("1")});
    for (unsigned i = 0; i < 2; i++, fixture.space.store_rows = 1u << 30)
        expect(
            "SELECT value, age FROM maps ORDER BY key",
            "[['{\\'age\\':\\'25\\',\\'in\\':{\\'a\\':[\\'x\\',\\'y\\'],\\'b\\':true},\\'zip\\':\\'"
            "007\\'}',"
            "'25'],['[\\'e\\']',null],['1',null]]");
    expect("SELECT age FROM maps WHERE age IN ('24', '25')", "[['25']]");
    expect("SELECT age FROM maps WHERE age IN (SELECT value FROM json_each('[\"25\"]'))",
           "[['25']]");
    expect("SELECT age FROM maps WHERE age IN (SELECT value FROM json_each('[25]'))", "[['25']]");
    expect("SELECT age FROM maps m WHERE '25' = m.age", "[['25']]");
    expect("SELECT age FROM maps WHERE age > 3 AND age != ''", "[['25']]");
    expect("SELECT age FROM maps WHERE age = CAST(25 AS text)", "[['25']]");
    expect_error("SELECT 1 FROM maps WHERE age = value ->> 'age'", STATUS_BAD, "unclear", "");
    expect_error("SELECT key ->> 'a' FROM maps", STATUS_BAD, "json_valid", "");
    expect("SELECT CASE age WHEN '25' THEN 1 END FROM maps WHERE key = 'm'", "[[1]]");
    expect_error("SELECT 1 FROM maps WHERE age > '3'", STATUS_BAD, "unclear", "without quotes");
    expect_error("SELECT 1 FROM maps a JOIN maps b ON a.age = b.zip WHERE a.age = '25'", STATUS_BAD,
                 "unclear", "");
    fixture.wall_ms++;
    expect("SELECT count(*) FROM maps", "[[2]]");
    sql_fixture_close(&fixture);
}

TEST(test_a_manifest_is_not_taken_for_the_content_of_its_file)
{
    static const char META[] = "\1\0\41application/vnd.gossamer.manifest";
    static const char USER[] = "\4\0\44a: application/vnd.gossamer.manifest";

    sql_fixture_open(&fixture);
    sql_fixture_row(&fixture, "bucket", slice_text("large"),
                    &(struct crdt_value){.kind = CRDT_VALUE,
                                         .meta = slice_of(META, sizeof META - 1),
                                         .body = slice_text("extents")});
    sql_fixture_row(&fixture, "other", slice_text("small"),
                    &(struct crdt_value){.kind = CRDT_VALUE,
                                         .meta = slice_of(USER, sizeof USER - 1),
                                         .body = slice_text("text")});
    expect("SELECT size FROM other", "[[4]]");
    expect("SELECT key FROM bucket", "[['large']]");
    sql_fixture_close(&fixture);
}

/* Statements on hashes, each with its rows, or NULL if it must be refused. */
static const char *const HASH_CASES[][2] = {
    /* A field that is only returned is the stored text. */
    {"SELECT v FROM maps ORDER BY key", "[['1.1'],['1.10'],['2']]"},
    {"SELECT * FROM maps WHERE key = 'b'", "[['b','12','1.10','10']]"},
    {"SELECT w FROM (SELECT coalesce(v, '') w, key FROM maps) WHERE key = 'b'", "[['1.10']]"},
    {"SELECT v FROM maps WHERE zip > 9 AND v IS NOT NULL ORDER BY key", "[['1.10'],['2']]"},
    /* Its type is the same whether or not the other keys are read. */
    {"SELECT v FROM maps WHERE key = 'c' GROUP BY v", "[['2']]"},
    {"SELECT v FROM maps WHERE upper(key) = 'C' GROUP BY v", "[['2']]"},
    {"SELECT DISTINCT v, length(v) FROM maps WHERE key = 'c'", "[['2',1]]"},
    {"SELECT json_group_array(DISTINCT v) ->> 0 FROM maps WHERE key = 'c'", "[['2']]"},
    /* Different strings stay different. */
    {"SELECT count(*) FROM maps GROUP BY v", "[[1],[1],[1]]"},
    {"SELECT printf('%d%%%-4s', zip, v) FROM maps WHERE key = 'b'", "[['10%1.10']]"},
    {"SELECT sum(zip > 9), sum(zip IN (9, 11)), sum(CAST(zip < 10 AS int)) FROM maps", "[[2,1,1]]"},
    {"SELECT key, (SELECT zip) > 9 FROM maps ORDER BY key", "[['a',0],['b',1],['c',1]]"},
    {"SELECT iif(1, (SELECT zip) IN (9, 11), 2) FROM maps ORDER BY key", "[[1],[0],[0]]"},
    {"SELECT w FROM codes, (SELECT v w, key k FROM maps) WHERE k = 'b'", "[['1.10']]"},
    {"SELECT v, count(*) FROM maps GROUP BY 1 ORDER BY 2", "[['1.1',1],['1.10',1],['2',1]]"},
    {"SELECT count(*) FROM (SELECT v AS w FROM maps GROUP BY w)", "[[3]]"},
    {"SELECT count(*) FROM (SELECT DISTINCT coalesce(v, '') FROM maps)", "[[3]]"},
    {"SELECT count(DISTINCT v), sum(v) FROM maps", "[[3,4.2]]"},
    {"SELECT count(*) OVER (PARTITION BY v) FROM maps", "[[1],[1],[1]]"},
    {"SELECT n FROM (SELECT count(*) OVER (PARTITION BY v) n FROM maps) WHERE n > 1", "[]"},
    {"SELECT v FROM (SELECT v, key, rank() OVER (PARTITION BY v ORDER BY zip) r FROM maps) "
     "WHERE r = 1 ORDER BY key",
     "[['1.1'],['1.10'],['2']]"},
    {"SELECT key FROM maps WHERE v LIKE '%0'", "[['b']]"},
    {"SELECT CAST(v AS text) FROM maps WHERE key = 'b'", "[['1.10']]"},
    {"{\"map\":\"SELECT v FROM maps\",\"reduce\":\"SELECT count(DISTINCT v) FROM map\"}", "[[3]]"},
    {"SELECT count(*) FROM (SELECT v FROM maps) NATURAL JOIN (SELECT v FROM maps)", NULL},
    {"SELECT count(DISTINCT v) FROM (SELECT v FROM maps UNION ALL SELECT number FROM codes)", NULL},
    {"SELECT v FROM maps GROUP BY v ORDER BY v", "[['1.1'],['1.10'],['2']]"},
    {"SELECT DISTINCT v FROM maps WHERE v > 1 ORDER BY 1", "[['1.1'],['1.10'],['2']]"},
    {"SELECT v FROM maps UNION SELECT v FROM maps", NULL},
    {"SELECT 1 FROM maps a JOIN maps b ON a.v = b.v", NULL},
    {"SELECT 1 FROM maps a JOIN maps b USING (v)", NULL},
    {"WITH t(w) AS (SELECT v FROM maps) SELECT w FROM t GROUP BY w HAVING w > 1",
     "[['1.1'],['1.10'],['2']]"},
    /* Numbers stay numbers. */
    {"SELECT key FROM maps WHERE v > 1 ORDER BY v, key DESC", "[['b'],['a'],['c']]"},
    {"SELECT v + 0, count(*) FROM maps GROUP BY 1 ORDER BY 1", "[[1.1,2],[2,1]]"},
    {"SELECT floor(v), count(*) FROM maps GROUP BY 1 ORDER BY 1", "[[1.0,2],[2,1]]"},
    {"SELECT zip, max(v + 0) FROM maps GROUP BY 1 ORDER BY 1", "[['9',1.1],['10',2]]"},
    {"SELECT count(*) FROM maps WHERE zip = (SELECT max(zip) FROM maps)", "[[2]]"},
    {"SELECT count(*) FROM maps WHERE (SELECT avg(zip) FROM maps) < zip", "[[2]]"},
    {"SELECT count(*) FROM maps WHERE (v + 7.5) < zip", "[[3]]"},
    {"SELECT count(*) FROM maps WHERE zip > coalesce(NULL, CAST(9.5 AS int))", "[[2]]"},
    {"SELECT count(*) FROM maps WHERE zip > strftime('%m', '2026-10-01') - 1", "[[2]]"},
    {"SELECT count(*) FROM maps, (SELECT avg(zip) OVER () a FROM maps) WHERE zip > a", "[[6]]"},
    {"SELECT count(*) FROM maps WHERE zip < iif(zip < 10, 11, zip)", "[[1]]"},
    {"SELECT count(*) FROM maps m, codes a, codes b WHERE m.zip IS a.number AND a.text = b.text",
     "[[2]]"},
    {"SELECT count(*) FROM (SELECT lag(zip + 1) OVER (ORDER BY key) w FROM maps) WHERE w IN "
     "(SELECT number FROM codes)",
     "[[1]]"},
    {"SELECT 1 FROM maps, (SELECT lag(text) OVER () w FROM codes) WHERE w = zip", NULL},
    {"SELECT zip FROM maps EXCEPT SELECT number FROM codes", "[[9]]"},
    {"WITH w(u) AS (VALUES(9), (-1)) SELECT count(*) FROM maps JOIN w ON zip = u", "[[1]]"},
    {"SELECT count(*) FROM maps JOIN (VALUES(9), (10)) ON column1 = zip", "[[3]]"},
    {"WITH RECURSIVE t(x, path) AS (SELECT 8, '8' UNION ALL SELECT x + 1, path || x FROM t WHERE "
     "x < 9) SELECT count(*) FROM t JOIN maps ON zip = x",
     "[[1]]"},
    {"WITH RECURSIVE t(zip, d) AS (SELECT zip, 0 FROM maps WHERE key = 'a' UNION ALL SELECT m.zip, "
     "d + 1 FROM maps m JOIN t ON m.zip = t.zip AND d = 0) SELECT count(*) FROM t",
     "[[2]]"},
    {"WITH w(n, u) AS (SELECT 1, 1 UNION ALL SELECT 2, '9') SELECT 1 FROM maps, w WHERE zip = u",
     NULL},
    {"SELECT 1 FROM maps, (SELECT 1, 1 u UNION ALL VALUES(2, '9')) WHERE zip = u", NULL},
    /* A whole table is an operand. */
    {"WITH c AS (SELECT zip FROM maps) SELECT count(*) FROM codes WHERE number IN c", "[[1]]"},
    {"WITH c(z) AS (SELECT zip FROM maps), d AS (SELECT * FROM c) SELECT count(*) FROM codes WHERE "
     "number IN (SELECT * FROM d)",
     "[[1]]"},
    {"SELECT count(*) FROM codes WHERE number > (SELECT * FROM (SELECT zip FROM maps LIMIT 1))",
     "[[1]]"},
    {"WITH c AS (SELECT zip FROM maps) SELECT 1 FROM codes WHERE key IN (SELECT * FROM c)", NULL},
    {"WITH c AS (SELECT zip FROM maps) SELECT 1 FROM codes WHERE text IN c", NULL},
    /* 07 is a number only in calculations and for sorting, so a comparison is ambiguous. */
    {"SELECT month FROM maps GROUP BY month", "[['+5'],['07'],['12']]"},
    {"SELECT max(month + 0), sum(month) FROM maps", "[[12,24]]"},
    {"SELECT CAST(month AS int) month FROM maps ORDER BY month DESC", "[[12],[7],[5]]"},
    {"WITH c AS (SELECT month + 0 AS month FROM maps) SELECT max(month) FROM c WHERE month < 9",
     "[[7]]"},
    {"SELECT min(month) FROM (SELECT abs(month) month FROM maps)", "[[5.0]]"},
    {"SELECT month + 0 AS month FROM maps WHERE month > 8", NULL},
    {"SELECT max(month) FROM (SELECT coalesce(month, 0) month FROM maps)", "[['12']]"},
    {"SELECT max(month) FROM maps", "[['12']]"},
    {"SELECT key FROM maps WHERE month > zip", NULL},
    {"SELECT z, sum(w) FROM (SELECT zip z, v w FROM maps) GROUP BY z ORDER BY 2",
     "[['9',1.1],['10',3.1]]"},
    {"SELECT count(*) FROM maps WHERE coalesce(zip, 0) > 9", "[[2]]"},
    {"SELECT v + 0 FROM maps WHERE zip = '10' ORDER BY v DESC", "[[2],[1.1]]"},
    {"SELECT max(zip) FROM maps WHERE strftime('%Y', modified) = '2026'", "[['10']]"},
    {"SELECT count(*) FROM maps m JOIN codes c ON m.zip = c.key AND m.v < c.most", "[[2]]"},
    {"SELECT count(*) FROM maps m JOIN codes c ON m.zip = c.number", "[[2]]"},
    /* A comparison with text sees the stored text. */
    {"SELECT key FROM maps WHERE coalesce(zip, '') = '9'", "[['a']]"},
    {"SELECT key FROM maps WHERE '9' = ifnull(nullif(zip, ''), 'none')", "[['a']]"},
    {"SELECT key FROM maps WHERE (zip) COLLATE NOCASE = '9'", "[['a']]"},
    {"SELECT key FROM (SELECT key, zip AS z FROM maps) WHERE z = '9'", "[['a']]"},
    {"SELECT key FROM codes WHERE key IN (SELECT zip FROM maps)", "[['10']]"},
    {"SELECT count(*) FROM (SELECT zip z FROM maps) JOIN codes c ON z = c.key", "[[2]]"},
    {"{\"map\":\"SELECT * FROM maps\",\"reduce\":\"SELECT key FROM map WHERE zip = '9'\"}",
     "[['a']]"},
    {"SELECT key FROM maps WHERE zip IS NOT DISTINCT FROM '9'", "[['a']]"},
    {"SELECT key FROM maps m WHERE CASE m.zip WHEN 'x' THEN 0 WHEN '9' THEN 1 END", "[['a']]"},
    {"SELECT count(*) FROM maps WHERE zip = strftime('%m', '2026-10-01')", "[[2]]"},
    {"SELECT 1 FROM maps WHERE zip > strftime('%s', '2020-01-01')", NULL},
    {"SELECT 1 FROM maps WHERE zip = json_extract('[\"9\"]', '$[0]')", NULL},
    {"SELECT 1 FROM maps WHERE (coalesce(NULL, date(0))) < zip", NULL},
    {"WITH w(u) AS (VALUES('9')) SELECT 1 FROM maps JOIN w ON zip = u", NULL},
    {"SELECT 1 FROM maps JOIN (VALUES('9')) ON zip = column1", NULL},
    {"SELECT 1 FROM maps JOIN (SELECT substr(key, 1) AS u FROM codes) ON zip = u", NULL},
    {"SELECT 1 FROM maps JOIN (SELECT key k FROM codes) ON k = zip", NULL},
    {"SELECT zip FROM maps EXCEPT SELECT substr(key, 1) FROM codes", NULL},
    {"SELECT zip FROM maps INTERSECT SELECT '9'", NULL},
    {"SELECT zip FROM maps INTERSECT VALUES('9')", NULL},
    {"SELECT 1 FROM maps WHERE '9' IN (zip, v)", NULL},
    {"SELECT 1 FROM maps WHERE '9' IS zip", NULL},
    {"SELECT 1 FROM maps WHERE (zip, 1) IN (SELECT text, 1 FROM codes)", "[[1],[1]]"},
    {"SELECT 1 FROM (SELECT zip FROM maps) NATURAL JOIN (SELECT text zip FROM codes)", NULL},
    {"SELECT 1 FROM (SELECT zip AS key FROM maps) NATURAL JOIN (SELECT key FROM codes)", NULL},
    {"SELECT 1 FROM maps, split('9 10') WHERE zip = part", NULL},
    {"SELECT 1 FROM maps m JOIN codes c ON m.zip = c.text", NULL},
    {"SELECT 1 FROM codes c JOIN maps m ON m.zip = c.text", NULL},
    {"SELECT 1 FROM maps WHERE CASE WHEN 1 THEN zip END = '9'", NULL},
    {"SELECT 1 FROM maps, codes c WHERE c.key = CASE WHEN 1 THEN zip END", NULL},
    {"SELECT 1 WHERE '9' = (SELECT zip FROM maps WHERE key = 'a')", NULL},
    {"SELECT 1 FROM maps WHERE zip = '9' OR coalesce(zip, 0) = 10", NULL}};

#define HASH(key, v, zip, month)                                                                   \
    (ELEMENT(key, CRDT_MAP, ""), ELEMENT(key "\0\4v\0\7", CRDT_REGISTER, v),                       \
     ELEMENT(key "\0\4month\0\7", CRDT_REGISTER, month),                                           \
     ELEMENT(key "\0\4zip\0\7", CRDT_REGISTER, zip))

TEST(test_converting_the_strings_of_hashes_never_changes_a_result)
{
    sql_fixture_open(&fixture);
    fixture.rows_max = 1;
    HASH("a", "1.1", "9", "07");
    HASH("b", "1.10", "10", "12");
    HASH("c", "2", "10", "+5");
    sql_fixture_put(&fixture, "codes", "10", "{\"text\":\"10\",\"number\":10,\"most\":3}");
    for (size_t i = 0; i < SQL_COUNT(HASH_CASES); i++) {
        if (HASH_CASES[i][1]) {
            expect(HASH_CASES[i][0], HASH_CASES[i][1]);
            expect_field(HASH_CASES[i][0], "warnings", "[]");
        } else {
            expect_error(HASH_CASES[i][0], STATUS_BAD, "unclear", "for the stored text");
        }
    }
    expect("SELECT v FROM maps WHERE v > 1 ORDER BY v", "[['1.1'],['1.10'],['2']]");
    expect("SELECT min(v) FROM maps", "[['1.1']]");
    expect("SELECT json_array(v) ->> 0 FROM maps WHERE key = 'b'", "[['1.10']]");
    ELEMENT("b\0\4a.v\0\7", CRDT_REGISTER, "1.10");
    expect_error("SELECT \"a.v\" FROM maps UNION SELECT 1", STATUS_BAD, "unclear",
                 "value ->> '$.\"a.v\"'");
    expect("SELECT value ->> '$.\"a.v\"' FROM maps WHERE key = 'b'", "[['1.10']]");
    HASH("e", "3", "", "1");
    expect("SELECT max(zip) FROM maps", "[['10']]");
    sql_fixture_put(&fixture, "maps", "d", "{\"v\":2}");
    expect_error("SELECT count(DISTINCT v) FROM maps", STATUS_BAD, "unclear", "");
    sql_fixture_close(&fixture);
}

TEST(test_an_aggregate_is_still_json_behind_its_alias)
{
    open_users();
    expect("SELECT max(json(tags)) AS m FROM users HAVING json_array(m) = '[[1,2]]'",
           "[['[1,2]']]");
    sql_fixture_close(&fixture);
}

TEST(test_a_path_matches_a_name_however_it_is_escaped)
{
    static const char *const TRUE_OF_BOTH[] = {
        "city ->> 'Köln' ->> 0 = 1",
        "city -> '$.\"K\\u00F6ln\"' = '[1]'",
        "value ->> 'city' = city AND value -> '$' = json(value) AND value ->> 'none' IS NULL",
        "json_array(0, json(city)) ->> '[1].Köln[0]' = 1",
        "json_array(0, json(city)) ->> '$[#-1].Köln[0]' = 1",
        "json_remove(json_array(0, json(city)), '$[0]', '$[0].Köln') = '[{}]'",
        "json_object('q\"t', json_object('App\\User', 1)) ->> 'q\"t.App\\User' = 1",
        "json_object('q\"t', json_object('C:\\temp', 1)) ->> '$.\"q\\\"t\".\"C:\\temp\"' = 1",
        "json_extract(value, '$.a/b', '$.😀') = '[2,3]'",
        "json_type(city, '$.Köln') = 'array' AND json_type(city) = 'object'",
        "json_object('2024', 1) ->> '2024' + ('[1]' ->> '0') = 2",
        "json_array_length(city, '$.Köln') = 1",
        "json_remove(city, '$.Köln') = '{}'",
        "json_set(city, '$.Köln', 5) = replace(city, '[1]', 5)",
        "json_insert(city, '$.Köln', 5) = city",
        "json_replace(city, '$.Köln', '\\u00f6') ->> 'Köln' = '\\u00f6'",
        "json_patch(city, '{\"K\\u00F6ln\":null}') = '{}'",
        "json_patch('{\"\\u005C\\u0009\\u001F\":1}', '{\"\\\\\\t\\u001f\":null}') = '{}'",
        "(SELECT atom FROM json_each(city, '$.Köln')) = 1",
        "(SELECT sum(atom) FROM json_tree(city, '$.Köln')) = 1",
        "(SELECT city ->> fullkey FROM json_tree(city) WHERE atom) = 1",
        "'{\"a\":\"\\u00f6\"}' -> 'a' = '\"\\u00f6\"'",
        "'{\"\\u0022\\u005c\\u000a\":1,\"\\\\u00f6\":2}' ->> '\\\\u00f6' = 2"};

    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "stock", "a", "{\"city\":{\"Köln\":[1]},\"a/b\":2,\"😀\":3}");
    sql_fixture_put(&fixture, "stock", "b",
                    "{\"city\": {\"K\\u00f6ln\": [1]}, \"a\\/b\" : 2, \"\\ud83d\\ude00\": 3}");
    for (size_t i = 0; i < sizeof(TRUE_OF_BOTH) / sizeof(*TRUE_OF_BOTH); i++) {
        char text[256];

        (void)snprintf(text, sizeof(text), "SELECT count(*) FROM stock WHERE %s", TRUE_OF_BOTH[i]);
        expect(text, "[[2]]");
    }
    expect("SELECT json_object('\".', 1) ->> '$.\"\\\".\"'", "[[1]]");
    sql_fixture_close(&fixture);
}

TEST(test_numeric_strings_compare_as_numbers)
{
    sql_fixture_open(&fixture);
    fixture.rows_max = 1;
    sql_fixture_put(&fixture, "n", "few", "9");
    sql_fixture_put(&fixture, "n", "many", "300");
    sql_fixture_put(&fixture, "n", "id", "-1234567890123456789");
    expect("SELECT key FROM n WHERE value > 100", "[['many']]");
    expect("SELECT key FROM n ORDER BY value", "[['id'],['few'],['many']]");
    expect("SELECT min(value), max(value) FROM n", "[['-1234567890123456789','300']]");
    expect("SELECT value FROM n WHERE value = '9'", "[['9']]");
    sql_fixture_put(&fixture, "n", "word", "hello");
    expect_error("SELECT key FROM n WHERE value > 100", STATUS_BAD, "not a plain number", "");
    sql_fixture_put(&fixture, "m", "a", "{\"p\":\"25,50\"}");
    expect_error("SELECT key FROM m WHERE p > 100", STATUS_BAD, "not a plain number", "");
    expect_error("SELECT key FROM m WHERE modified > unixepoch()", STATUS_BAD, "not a plain", "");
    expect("SELECT key FROM n WHERE typeof(value) <> 'text' AND value > 100", "[['many']]");
    expect("SELECT key FROM n WHERE key LIKE 'm%' AND value > 100", "[['many']]");
    expect("SELECT key FROM n WHERE value = 9", "[['few']]");
    sql_fixture_put(&fixture, "t", "a",
                    "{\"p\":\"9\",\"zip\":\"01234\",\"to\":\"7\",\"x\":\".5\"}");
    sql_fixture_put(&fixture, "t", "7", "{\"p\":\"25.5\",\"zip\":\"10115\",\"x\":\"9\"}");
    sql_fixture_put(&fixture, "t", "c", "{\"p\":300,\"zip\":\"09999\",\"x\":\"10\"}");
    expect("SELECT key FROM t WHERE p > 10 ORDER BY p DESC", "[['c'],['7']]");
    expect("SELECT key FROM t WHERE p = 9", "[['a']]");
    expect("SELECT key FROM t WHERE p = 3 * 3", "[['a']]");
    expect("SELECT max(p), sum(p) FROM t", "[[300,334.5]]");
    expect("SELECT p, typeof(zip) FROM t WHERE key = '7'", "[['25.5','text']]");
    expect("SELECT zip FROM t ORDER BY zip", "[['01234'],['09999'],['10115']]");
    expect("SELECT b.p FROM t a JOIN t b ON a.\"to\" = b.key", "[['25.5']]");
    expect_error("SELECT key FROM t WHERE zip > 2000", STATUS_BAD, "unclear", "");
    expect_error("SELECT key FROM t WHERE p > '100'", STATUS_BAD, "unclear", "");
    expect_error("SELECT key FROM t WHERE p BETWEEN '5' AND '100' ORDER BY p", STATUS_BAD,
                 "unclear", "");
    expect("SELECT zip FROM t WHERE zip > '10000'", "[['10115']]");
    expect("SELECT min(x), max(x) FROM t", "[['.5','10']]");
    expect_error("SELECT key FROM t WHERE p > 10 OR p = '9'", STATUS_BAD, "unclear", "");
    sql_fixture_close(&fixture);
}

static bool has_column(const char *statement, const char *name)
{
    json_auto_t *result = run(statement);
    json_t *column;
    size_t at;

    assert_non_null(result);
    json_array_foreach (json_object_get(result, "columns"), at, column)
        if (strcmp(json_string_value(column), name) == 0)
            return true;
    return false;
}

TEST(test_star_shows_rare_fields)
{
    char key[16], text[300];

    sql_fixture_open(&fixture);
    fixture.rows_max = 200;
    for (unsigned i = 0; i < 4000; i++) {
        snprintf(key, sizeof(key), "k%u", i);
        snprintf(text, sizeof(text), "{\"%s%u\":1,\"text\":\"%0200u!\"}", i % 500 ? "a" : "rare",
                 i % 500 ? 0 : i, 0);
        sql_fixture_put(&fixture, "t", key, text);
    }
    for (unsigned i = 0; i < 4000; i += 500) {
        snprintf(key, sizeof(key), "rare%u", i);
        assert_true(has_column("SELECT * FROM t", key));
    }
    expect_field("SELECT * FROM t ORDER BY key", "warnings", "[]");
    assert_false(has_column("SELECT * FROM t", "value"));
    for (unsigned i = 0; i < 300; i++) {
        snprintf(key, sizeof(key), "k%u", i);
        snprintf(text, sizeof(text), "{\"f%u\":1}", i);
        sql_fixture_put(&fixture, "wide", key, text);
    }
    assert_true(has_column("SELECT * FROM wide", "value"));
    sql_fixture_close(&fixture);
}

TEST(test_numbers_that_json_functions_round_get_warnings)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a",
                    "{\"ids\":[1.5,18446744073709551615],\"exact\":"
                    "[-9223372036854775808,0.30000000000000004,\"\\\"18446744073709551615\"]}");
    expect_error("SELECT count(DISTINCT ids ->> 1) FROM t", STATUS_BAD, "beyond 64 bits", "");
    expect_error("SELECT key FROM t WHERE json_extract(value, '$.ids[1]') > 0", STATUS_BAD,
                 "beyond 64 bits", "");
    expect_error("SELECT j.value FROM t, json_each(ids) j", STATUS_BAD, "beyond 64 bits", "");
    expect_warning("SELECT '0.123456789012345678' ->> '$'", "more than 17 digits");
    expect_field("SELECT ids ->> 0, ids -> 1, value ->> 'ids' FROM t", "warnings", "[]");
    expect_field("SELECT j.key FROM t, json_each(ids) j", "warnings", "[]");
    expect_field("SELECT j.value FROM t, json_each(exact) j", "warnings", "[]");
    sql_fixture_close(&fixture);
}

TEST(test_rounded_numbers_and_escaped_json)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a", "{\"id\":-9223372036854775808,\"tags\":[\"\\\\u\"]}");
    sql_fixture_put(&fixture, "t", "b", "{\"id\":1e30}");
    expect_field("SELECT id FROM t WHERE tags LIKE '%ö%'", "warnings", "[]");
    sql_fixture_put(&fixture, "t", "c", "{\"id\":9223372036854775809,\"tags\":[\"\\u00f6\"]}");
    sql_fixture_put(&fixture, "t", "d", "{\"id\":9223372036854775810}");
    expect("SELECT count(DISTINCT id) FROM t", "[[4]]");
    expect("SELECT id FROM t WHERE id = '9223372036854775810'", "[['9223372036854775810']]");
    expect_error("SELECT key FROM t WHERE id = 9223372036854775810", STATUS_BAD, "64 bits", "");
    expect_warning("SELECT avg(id) FROM t", "more than 17 digits");
    sql_fixture_put(&fixture, "u", "a",
                    "{\"t\":1767225600.123456781,\"x\":-0.00030000000000000004000}");
    expect_warning("SELECT key FROM u ORDER BY t", "more than 17 digits");
    expect_field("SELECT x FROM u", "warnings", "[]");
    expect("SELECT value -> '$.\"id\"' FROM t WHERE key = 'c'", "[['9223372036854775809']]");
    expect_refusal("SELECT key FROM t WHERE value LIKE '%ö%'", "JSON with escapes");
    expect("SELECT key FROM t WHERE value LIKE '%tags%' ORDER BY key", "[['a'],['c']]");
    expect_refusal("SELECT key FROM t WHERE upper(value) LIKE '%' || 'Ö%'", "JSON with escapes");
    expect_refusal("SELECT key FROM t WHERE instr(value ->> 'tags', 'ö')", "JSON with escapes");
    expect("SELECT count(*) FROM t WHERE value LIKE '%/%'", "[[0]]");
    expect("SELECT count(DISTINCT tags) FROM t", "[[2]]");
    expect("SELECT count(*) FROM t WHERE id > 0", "[[3]]");
    expect_error("SELECT key FROM t WHERE id > 9223372036854775809", STATUS_BAD, "64 bits", "");
    expect_error("SELECT key FROM t ORDER BY id", STATUS_BAD, "64 bits", "");
    expect_refusal("SELECT CAST(id AS integer) FROM t", "64 bits");
    expect_refusal("SELECT key FROM t WHERE id + 0 = 18446744073709551617", "64 bits");
    expect_refusal("SELECT key FROM t WHERE tags -> 0 LIKE '%ö%'", "JSON with escapes");
    expect_refusal("SELECT key FROM t WHERE tags = '[\"ö\"]'", "with and without escapes");
    expect_refusal("SELECT key FROM t WHERE tags = json_array('ö')", "with and without escapes");
    expect("SELECT t.key FROM t, json_tree(t.tags) WHERE atom LIKE '%ö%'", "[['c']]");
    sql_fixture_put(&fixture, "t", "e", "{\"tags\":[\"a/b\"]}");
    expect("SELECT count(DISTINCT tags) FROM t", "[[3]]");
    sql_fixture_put(&fixture, "t", "e", "{\"tags\":[\"ö\"]}");
    expect_refusal("SELECT count(*) FROM t GROUP BY tags", "with and without escapes");
    expect_refusal("SELECT count(*) FROM t GROUP BY value ->> 'tags'", "with and without escapes");
    expect_refusal("SELECT DISTINCT tags -> 0 FROM t", "with and without escapes");
    expect_refusal(
        "SELECT count(DISTINCT j.value) FROM t, json_each(t.value) j WHERE j.key = 'tags'",
        "with and without escapes");
    expect_refusal("SELECT key FROM t WHERE json_extract(value, '$.tags') = '[\"ö\"]'",
                   "with and without escapes");
    expect("SELECT count(DISTINCT value -> 'tags' ->> 0) FROM t", "[[2]]");
    expect("SELECT count(DISTINCT j.value) FROM t, json_each(t.value -> 'tags') j", "[[2]]");
    expect_field("SELECT tags FROM t WHERE tags ->> 0 LIKE 'ö' GROUP BY tags ->> 0", "warnings",
                 "[]");
    expect_field("SELECT upper(tags ->> 0) FROM t GROUP BY json_extract(tags, '$[0]')", "warnings",
                 "[]");
    sql_fixture_close(&fixture);
}

TEST(test_a_join_finds_text_that_resembles_a_number)
{
    static const char *const KEYS[] = {"10", "1e1", " +10.\t", "10.0.0.1", "e10", "10e", "10 1"};

    sql_fixture_open(&fixture);
    for (size_t i = 0; i < sizeof(KEYS) / sizeof(*KEYS); i++)
        sql_fixture_put(&fixture, "t", KEYS[i], "{\"n\":10}");
    expect("SELECT count(*) FROM t a CROSS JOIN t b ON b.key = CAST(a.n AS numeric)", "[[21]]");
    expect("SELECT count(*) FROM t a CROSS JOIN t b ON b.key = a.key", "[[7]]");
    sql_fixture_close(&fixture);
}

TEST(test_concurrent_values_in_a_map_get_a_warning)
{
    sql_fixture_open(&fixture);
    ELEMENT("m", CRDT_MAP, "");
    ELEMENT("n", CRDT_MAP, "");
    fixture.sibling = &(struct crdt_value){.kind = CRDT_VALUE};
    ELEMENT("m\0\4set\0\3x\10", CRDT_VALUE, "");
    expect_warning("SELECT value FROM maps", NULL);
    fixture.sibling = &(struct crdt_value){.kind = CRDT_MVREGISTER, .body = slice_text("other")};
    ELEMENT("m\0\4a\0\10", CRDT_MVREGISTER, "new");
    ELEMENT("m\0\4b\0\10", CRDT_MVREGISTER, "new");
    expect_warning("SELECT a FROM maps", "1 key with concurrent values");
    sql_fixture_close(&fixture);
}

TEST(test_the_maximum_of_a_literal_differs_from_that_of_a_column_with_its_name)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a", "{\"null\":7}");
    expect("SELECT max(\"null\"), max(null) FROM t", "[[7,null]]");
    sql_fixture_close(&fixture);
}

TEST(test_equal_extremes_in_other_spellings_choose_the_same_row)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a", "{\"true\":9,\"n\":5}");
    sql_fixture_put(&fixture, "t", "b", "{\"true\":1,\"n\":2}");
    sql_fixture_put(&fixture, "t", "c", "{\"true\":3,\"n\":1}");
    sql_fixture_put(&fixture, "t", "d", "{\"true\":2,\"n\":7}");
    for (fixture.rows_max = 1; fixture.rows_max < 5; fixture.rows_max++) {
        expect("SELECT key, max(\"true\"), min(n), max(true) FROM t", "[['c',9,1,9]]");
        expect("SELECT key, max(n), min(n), max((t.n)) FROM t", "[['c',7,1,7]]");
        expect("SELECT key FROM t GROUP BY n > 0 HAVING min(n) ORDER BY max(n)", "[['c']]");
    }
    sql_fixture_close(&fixture);
}

TEST(test_a_field_with_two_values_is_refused)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a", "{\"N\":0,\"n\":1,\"M\":2,\"m\":2}");
    expect_refusal("SELECT n FROM t", "two values in one document");
    expect_refusal("SELECT * FROM t WHERE N = 0", "two values in one document");
    expect("SELECT m, value ->> 'n', value ->> 'N' FROM t", "[[2,1,0]]");
    assert_true(has_column("SELECT * FROM t", "value"));
    sql_fixture_close(&fixture);
}

TEST(test_a_range_between_words_and_numbers_is_refused)
{
    open_users();
    expect_refusal("SELECT key FROM users WHERE city > age", "words meet numbers");
    expect_refusal("SELECT key FROM users WHERE age BETWEEN 20 AND city", "words meet numbers");
    expect_refusal("SELECT key FROM users WHERE 40 NOT BETWEEN city AND 50", "words meet numbers");
    expect_refusal("SELECT key FROM users WHERE age BETWEEN 20 AND value ->> 'city'",
                   "words meet numbers");
    expect_refusal("SELECT key FROM users WHERE city BETWEEN 'A' AND age", "words meet numbers");
    expect_refusal("SELECT key FROM users WHERE age <= value ->> 'city'", "words meet numbers");
    expect_refusal("SELECT key FROM users WHERE city > (SELECT max(age) FROM users)",
                   "words meet numbers");
    expect_warning("SELECT a.key FROM users a, users b WHERE a.city > b.city AND a.age > 1", NULL);
    sql_fixture_close(&fixture);
}

TEST(test_a_map_sorts_its_groups)
{
    char key[16], value[32];

    sql_fixture_open(&fixture);
    for (unsigned i = 0; i < 60; i++) {
        snprintf(key, sizeof(key), "%u", i);
        snprintf(value, sizeof(value), "{\"n\":%u}", i % 20);
        sql_fixture_put(&fixture, "t", key, value);
    }
    expect("{\"map\":\"SELECT n, count(*) FROM t GROUP BY n ORDER BY n LIMIT 2\"}",
           "[[0,3],[1,3]]");
    expect("{\"map\":\"SELECT * FROM (SELECT n FROM t GROUP BY 1 ORDER BY 1 DESC LIMIT 2)\"}",
           "[[19],[18]]");
    sql_fixture_close(&fixture);
}

/* --- names */

TEST(test_every_keyword_that_can_be_a_name_is_the_field_of_the_inner_table)
{
    unsigned names = 0;

    for (int i = 0, size; i < sqlite3_keyword_count(); i++) {
        struct sql_token token = {.kind = TOKEN_WORD};
        const char *word;
        char text[256];
        json_t *result;

        sqlite3_keyword_name(i, &word, &size);
        token.text = slice_of(word, (size_t)size);
        sql_fixture_open(&fixture);
        snprintf(text, sizeof(text), "{\"%.*s\":1}", size, word);
        sql_fixture_put(&fixture, "inside", "a", text);
        snprintf(text, sizeof(text), "{\"%.*s\":2}", size, word);
        sql_fixture_put(&fixture, "outside", "a", text);
        snprintf(text, sizeof(text),
                 "SELECT \"%.*s\", 0 + %.*s IN (SELECT 1 WHERE 0 UNION SELECT 2 FROM inside WHERE "
                 "'2' LIKE %.*s) FROM outside",
                 size, word, size, word, size, word);
        if ((result = run(text)) &&
            !sql_token_is(&token, "key null current_date current_time current_timestamp")) {
            expect(text, "[[2,0]]");
            names++;
        }
        json_decref(result);
        sql_fixture_close(&fixture);
    }
    assert_true(names > 80);
}

TEST(test_a_field_of_the_inner_table_is_not_ambiguous)
{
    open_users();
    sql_fixture_put(&fixture, "t", "a", "{\"age\":1}");
    expect("SELECT max(a.age < 35), (SELECT age FROM t) FROM users a, users b", "[[1,1]]");
    expect_error("SELECT (SELECT age FROM orders) FROM users a, users b", STATUS_BAD, "ambiguous",
                 "");
    sql_fixture_close(&fixture);
}

TEST(test_a_field_named_true_does_not_replace_the_literal)
{
    open_users();
    sql_fixture_put(&fixture, "t", "a", "{\"true\":7}");
    expect("SELECT *, true FROM t", "[['a',7,1]]");
    expect("SELECT t.true FROM t", "[[7]]");
    sql_fixture_close(&fixture);
}

TEST(test_a_keyword_as_an_alias_sorts_the_numbers_of_hashes)
{
    sql_fixture_open(&fixture);
    HASH("a", "1", "9", "1");
    HASH("b", "1", "10", "1");
    expect("SELECT zip AS first FROM maps ORDER BY first", "[['9'],['10']]");
    sql_fixture_close(&fixture);
}

TEST(test_an_absent_field_is_null_if_the_statement_expects_that)
{
    static const char *const EXPECTING[] = {
        "SELECT count(*) FROM users WHERE gone IS NULL OR gone > 5",
        "SELECT count(*) FROM users u WHERE NOT u.gone NOTNULL",
        "SELECT count(*) FROM users WHERE gone ->> 'at' IS NULL",
        "SELECT count(*) FROM users WHERE coalesce(gone + 1, 0) = 0",
        "SELECT count(*) - count(\"gone\") FROM users",
        "SELECT count(*) FROM orders o, users u WHERE o.key = '1' AND u.gone IS NULL",
        "SELECT count(*) FROM orders o, users u WHERE o.key = '1' AND gone IS u.gone",
        "WITH t AS (SELECT * FROM users) SELECT count(*) FROM t WHERE gone IS NULL"};

    open_users();
    for (size_t i = 0; i < SQL_COUNT(EXPECTING); i++) {
        expect(EXPECTING[i], "[[4]]");
        expect_warning(EXPECTING[i], "no such column: gone (no document of users");
    }
    expect_warning("SELECT 1 FROM users WHERE citty IS NULL", "did you mean \"city\"?");
    expect_warning("SELECT 1 FROM users WHERE action IS NULL", NULL);
    expect_error("SELECT 1 FROM users WHERE gone > 1", STATUS_BAD, "no such column", "");
    expect_error("SELECT coalesce(city, \"none\") FROM users", STATUS_BAD, "none", "single quotes");
    expect_error("SELECT 1 FROM users WHERE x.gone IS NULL", STATUS_BAD, "no such column", "");
    sql_fixture_close(&fixture);
}

TEST(test_a_namespace_without_keys_is_an_empty_table)
{
    open_users();
    expect("SELECT count(*), sum(total) FROM sales WHERE day > 1", "[[0,null]]");
    expect("SELECT total FROM sales WHERE key = 'a'", "[]");
    expect("SELECT total FROM sales JOIN items i USING (item) ORDER BY i.total", "[]");
    expect("SELECT city, total FROM sales s RIGHT JOIN users u ON buyer = u.key WHERE age = 30",
           "[['Oslo',null]]");
    expect_warning("SELECT * FROM sales", "no such namespace: sales");
    sql_fixture_close(&fixture);
}

TEST(test_separate_comparisons_of_numbers_and_of_digits_cause_no_warning)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a", "{\"id\":1,\"zip\":\"10115\"}");
    expect_warning("SELECT 1 FROM t a JOIN t b ON a.zip = b.zip AND a.id <> b.id", NULL);
    expect_refusal("SELECT 1 FROM t a JOIN t b ON a.zip = b.zip AND a.zip <> b.id",
                   "compares a number with text");
    sql_fixture_put(&fixture, "t", "b", "{\"id\":10115,\"format\":2}");
    expect("SELECT id FROM t WHERE id > format", "[[10115]]");
    expect("SELECT t.id FROM t, json_each('[0]') j WHERE t.id > j.key ORDER BY 1", "[[1],[10115]]");
    expect_refusal("SELECT 1 FROM t JOIN (SELECT zip AS z FROM t) ON z = id",
                   "compares a number with text");
    sql_fixture_close(&fixture);
}

TEST(test_warnings_follow_the_columns_of_a_with_clause_and_ignore_types)
{
    open_users();
    sql_fixture_put(&fixture, "t", "a", "{\"name\":\"K\\u00f6ln\"}");
    expect_warning("WITH r(id, top) AS (SELECT age, sum(age * (1 - age)) FROM users GROUP BY age) "
                   "SELECT 1 FROM users, r WHERE age = id AND top = (SELECT max(top) FROM r)",
                   NULL);
    expect_refusal("WITH r(a, id) AS (SELECT 1, trim(sum) AS x FROM orders) "
                   "SELECT 1 FROM users, r WHERE age = id",
                   "compares a number with text");
    expect_warning("SELECT DISTINCT typeof(value), json_valid(value), json_type(value) FROM t",
                   NULL);
    sql_fixture_close(&fixture);
}

/* --- the same results at every peer */

TEST(test_local_time_is_refused)
{
    sql_fixture_open(&fixture);
    expect_refusal("SELECT time('now', 'localtime')", "write an offset");
    expect_refusal("SELECT time('20:00', 'UTC')", "write an offset");
    expect_refusal("SELECT strftime('%H', '20:00', 'local' || 'time')", "write an offset");
    sql_fixture_close(&fixture);
}

TEST(test_every_version_of_sqlite_has_the_same_dialect)
{
    static const char *const FACTS[] = {
        "round(2.675, 2) = 2.68 AND round(-1.005, 2) = -1.01 AND round(2.6749, 2) = 2.67",
        "round(9.995, 2) = 10 AND round(0.004, 1) = 0 AND round(2.5, -1) = 3 AND round(1, NULL) "
        "ISNULL",
        "printf('%.2f %.0f %.1f %.2e %g', 2.675, 0.5, 0.001, 12345.6, 1e-5) = '2.68 1 0.0 1.23e+04 "
        "1e-05'",
        "(0.1 + 0.2) || ' ' || 1e100 || ' ' || -1e999 || ' ' || 100.0 = '0.3 1.0e+100 -Inf 100.0'",
        "(SELECT sum(value) FROM json_each('[1e100, 1, -1e100]')) = 1",
        "'{\"a\":{\"b\":1},\"a.b\":2}' ->> 'a.b' = 1 AND '[1]' ->> -1 ISNULL",
        "coalesce(strftime('%F', 0), date(0, 'subsec'), date(0, '+0001-00-00')) ISNULL",
        "log10(1000) = 3 AND log(0.1) = -1 AND log2(8) = 3 AND coalesce(log(0), log('x')) ISNULL",
        "json_valid(NULL) = 0 AND replace(1, '', 'a') = 1",
        "printf('%,d, %,.1f%%,', 1000, 1000) = '1,000, 1000.0%,'",
        "date('2024-02-29 23:59:59.9996') = '2024-02-29'",
        "strftime('%Y%%', '2026-01-31', '+1 year') = '2027%'"};

    sql_fixture_open(&fixture);
    for (size_t i = 0; i < SQL_COUNT(FACTS); i++) {
        char text[256];

        (void)snprintf(text, sizeof(text), "SELECT %s", FACTS[i]);
        expect(text, "[[1]]");
    }
    expect_error("SELECT concat(1, 2)", STATUS_BAD, "function: concat", "");
    expect_error("SELECT 1_000", STATUS_BAD, "unrecognized token", "");
    expect_error("SELECT group_concat(1 ORDER BY 1)", STATUS_BAD, "in a subquery", "");
    expect_error("SELECT sum(value) FROM json_each('[9223372036854775807, 1]')", STATUS_BAD,
                 "integer overflow", "");
    sql_fixture_close(&fixture);
}

TEST(test_a_peer_refuses_the_map_of_another_version)
{
    struct sql_table table = {0};
    struct buffer source = {.max = SQL_SOURCE_MAX};

    for (unsigned i = 0; i < SQL_BUILT_IN; i++)
        assert_non_null(sql_column_add(&table, slice_of(&"abcdefg"[i], 1), COLUMN_KNOWN));
    assert_true(
        sql_source_put(&source, &(struct sql_source){.map = slice_text("SELECT 1")}, &table));
    for (unsigned form = 0; form < 2; form++) { /* this version, and another one */
        struct sql_map map;

        sql_map_init(&map);
        source.data[14 + strlen("SELECT 1")] ^= form == 1;
        map.source = slice_of(source.data, source.size);
        map.space.ns = slice_text("t");
        map.memory = 512u << 20;
        map.work.run(&map.work, NULL);
        assert_int_equal(sql_output_is_refusal(slice_of(map.output.data, map.output.size)),
                         form == 1);
        assert_int_equal(map.output.data[0] == STATUS_OK, form != 1);
        buffer_close(&map.output);
    }
    buffer_close(&source);
    sql_table_close(&table);
}
