/* sql_decimal_test.c: numbers that are stored as strings, as in CSV files, hashes and counters. */
#include <stdio.h>

#include "sql_fixture.h"
#include "sql_private.h"
#include "test.h"

static struct sql_fixture fixture;

static const char *const FIELDS[] = {"shop", "price", "v", "zip", "note"};
static const char *const ROWS[][6] = {{"a", "x", "9.50", "1.10", "10115", "12"},
                                      {"b", "x", "25", "1.1", "01234", "unknown"},
                                      {"c", "y", "300.00", "2", "", "9"},
                                      {"d", "y", "", "1.9", "09999", ""},
                                      {"e", "y", "9.50", "-0", "80331", "100"}};

/* Statements, each with its rows, in which ' stands for ", or with a part of its error. */
static const char *const CASES[][2] = {
    /* A value comes back as it was stored. */
    {"SELECT v FROM t ORDER BY v, key", "[['-0'],['1.10'],['1.1'],['1.9'],['2']]"},
    {"SELECT price FROM t ORDER BY 1 DESC LIMIT 3", "[['300.00'],['25'],['9.50']]"},
    {"SELECT t.price AS p FROM t ORDER BY p LIMIT 2", "[[''],['9.50']]"},
    {"SELECT price FROM t ORDER BY 1 COLLATE NOCASE DESC LIMIT 2", "[['300.00'],['25']]"},
    {"SELECT price v FROM t ORDER BY v COLLATE NOCASE DESC LIMIT 2", "[['300.00'],['25']]"},
    {"SELECT price v FROM t ORDER BY (v) DESC LIMIT 2", "[['300.00'],['25']]"},
    {"SELECT price p FROM t WHERE p > 100", "[['300.00']]"},
    {"SELECT price, price * 2 FROM t WHERE key = 'a'", "[['9.50',19.0]]"},
    {"SELECT v FROM (SELECT * FROM t ORDER BY price DESC LIMIT 1)", "[['2']]"},
    {"SELECT * FROM (SELECT key, price FROM t) WHERE price = 300", "[['c','300.00']]"},
    {"WITH c(p) AS (SELECT price FROM t) SELECT p FROM c WHERE p > 100", "[['300.00']]"},
    {"SELECT (SELECT max(price) FROM t)", "[['300.00']]"},
    {"SELECT \"nullif(v, '')\" + 1 FROM (SELECT nullif(v, '') FROM t WHERE v = 2)", "[[3]]"},
    {"SELECT \"max(price)\" FROM (SELECT max(price) FROM t)", "[['300.00']]"},
    {"SELECT \"MAX(price)\" + 1 FROM (SELECT min(v), max(price) FROM t)", "[[301.0]]"},
    {"WITH c AS (SELECT DISTINCT price * 2, v FROM t WHERE v = 2) SELECT [price * 2] FROM c",
     "[[600.0]]"},
    {"SELECT \"avg(price)\" FROM (SELECT (SELECT 1), avg(price) FROM t)", "[[86.0]]"},
    {"SELECT \"max(price)\" FROM (SELECT max(price) \"max(price)\" FROM t)", "[['300.00']]"},
    {"SELECT \"1 + price\" FROM (SELECT 1 + price FROM t WHERE price > 100)", "[[301.0]]"},
    {"SELECT price FROM t WHERE price = (SELECT max(price) FROM t)", "[['300.00']]"},
    {"SELECT price FROM t WHERE price IN (SELECT max(price) FROM t)", "[['300.00']]"},
    {"SELECT price FROM (SELECT price, rank() OVER (PARTITION BY shop ORDER BY price DESC) r FROM "
     "t) WHERE r = 1 ORDER BY price",
     "[['25'],['300.00']]"},
    {"SELECT lag(v, 1, 0) OVER (ORDER BY key) w FROM t WHERE v > 1 ORDER BY w",
     "[[0],['1.1'],['1.10'],['2']]"},
    {"SELECT CASE WHEN price > 20 THEN price ELSE 30 END p FROM t WHERE key < 'd' ORDER BY p",
     "[['25'],[30],['300.00']]"},
    {"SELECT json_array(v), v || '!', CAST(v AS text) FROM t WHERE v > 1 AND v LIKE '%0'",
     "[['[\\'1.10\\']','1.10!','1.10']]"},
    {"SELECT max(price) FROM t UNION ALL SELECT min(price) FROM t", "[['300.00'],['9.50']]"},
    {"{\"map\":\"SELECT max(price) p FROM t\",\"reduce\":\"SELECT max(p) FROM map WHERE p > 9\"}",
     "[['300.00']]"},
    {"SELECT a.price FROM t a JOIN t b ON a.key = b.key WHERE a.price > 100", "[['300.00']]"},
    {"SELECT a.price FROM t a JOIN t b ON a.key = b.key WHERE a.price = 300", "[['300.00']]"},
    /* Different strings are different groups, in the order of their numbers. */
    {"SELECT price, count(*) FROM t GROUP BY price ORDER BY price",
     "[['',1],['9.50',2],['25',1],['300.00',1]]"},
    {"SELECT DISTINCT v FROM t WHERE v > 1 ORDER BY 1", "[['1.1'],['1.10'],['1.9'],['2']]"},
    {"SELECT count(DISTINCT v), max(v) FROM t", "[[5,'2']]"},
    /* An empty string among numbers is a missing value. */
    {"SELECT min(price), max(price), sum(price), avg(price), count(price), median(price) FROM t",
     "[['9.50','300.00',344.0,86.0,4,17.25]]"},
    {"SELECT count(price) FROM t", "[[4]]"},
    {"SELECT avg(price) FROM t", "[[86.0]]"},
    {"SELECT avg(CAST(price AS real)) FROM t", "[[86.0]]"},
    {"SELECT avg(coalesce(price, 1)) FROM t", "[[69.0]]"},
    {"SELECT key, min(price) FROM t WHERE shop = 'y'", "[['e','9.50']]"},
    {"SELECT shop, max(price) m FROM t GROUP BY shop HAVING m > 20 ORDER BY m DESC",
     "[['y','300.00'],['x','25']]"},
    {"SELECT key FROM t WHERE price > 100", "[['c']]"},
    {"SELECT key FROM t WHERE 100 <= price", "[['c']]"},
    {"SELECT key FROM t WHERE price > v * 100 ORDER BY key", "[['c'],['e']]"},
    {"SELECT key FROM t WHERE price > 100 AND key = 'd'", "[]"},
    {"SELECT key FROM t WHERE price NOT BETWEEN 9 AND 25", "[['c']]"},
    {"SELECT price FROM t WHERE price IN (25, 300, 7) ORDER BY key", "[['25'],['300.00']]"},
    {"SELECT key FROM t WHERE price = '' OR price > 100 ORDER BY key", "[['c'],['d']]"},
    {"SELECT price + 1 FROM t WHERE key = 'd'", "[[null]]"},
    {"SELECT coalesce(price, 0) FROM t WHERE key > 'b' ORDER BY key", "[['300.00'],[0],['9.50']]"},
    {"SELECT ifnull(price, -1), price FROM t WHERE key = 'd'", "[[-1,'']]"},
    {"SELECT coalesce(p, 0) FROM (SELECT key, price p FROM t) WHERE key = 'd'", "[[0]]"},
    {"SELECT coalesce(price, 0) FROM t ORDER BY 1 LIMIT 2", "[[0],['9.50']]"},
    {"SELECT key FROM t WHERE coalesce(price, 0) = 0", "[['d']]"},
    {"SELECT coalesce(note, 0) FROM t WHERE key IN ('b', 'c', 'd') ORDER BY key",
     "[['unknown'],['9'],[0]]"},
    /* Codes are text. */
    {"SELECT zip FROM t ORDER BY zip", "[[''],['01234'],['09999'],['10115'],['80331']]"},
    {"SELECT min(zip), max(zip), count(zip) FROM t", "[['01234','80331',4]]"},
    {"SELECT zip FROM t WHERE zip IN ('01234', '09999') ORDER BY zip", "[['01234'],['09999']]"},
    {"SELECT zip FROM t WHERE zip > '05000' ORDER BY zip", "[['09999'],['10115'],['80331']]"},
    {"SELECT key FROM t WHERE zip > 2000", "unclear"},
    /* Words are sorted after the numbers, and are never taken for one. */
    {"SELECT note FROM t ORDER BY note", "[[''],['9'],['12'],['100'],['unknown']]"},
    {"SELECT max(note) FROM t", "note has the text 'unknown'"},
    {"SELECT avg(note) FROM t", "note has the text 'unknown'"},
    {"SELECT key FROM t WHERE note > 10", "note has the text 'unknown'"},
    {"SELECT max(note), sum(note) FROM t WHERE typeof(note) <> 'text'", "[['100',121]]"},
    {"SELECT max(note) FROM t WHERE shop = 'y'", "[['100']]"},
    {"SELECT max(note || '') FROM t", "[['unknown']]"},
    /* A statement that would lose the stored text is refused. */
    {"SELECT v FROM t UNION SELECT v FROM t ORDER BY 1", "unclear"},
    {"SELECT max(v, 1) FROM t", "unclear"},
    {"SELECT v + 0 FROM t WHERE v > 1 UNION SELECT 5 ORDER BY 1", "[[1.1],[1.9],[2],[5]]"}};

static void expect(const char *text, const char *expected)
{
    json_auto_t *result =
        text[0] == '{' ? sql_fixture_request(&fixture, text) : sql_fixture_query(&fixture, text);
    char *actual;

    if (!result && (expected[0] == '[' || !strstr(fixture.error.detail, expected)))
        fail_msg("%s: %s", text, fixture.error.detail);
    if (!result)
        return;
    actual = json_dumps(json_object_get(result, "rows"), JSON_COMPACT | JSON_REAL_PRECISION(12));
    for (char *at = actual; (at = strchr(at, '"'));)
        *at = '\'';
    if (strcmp(actual, expected) != 0)
        fail_msg("%s: %s, not %s", text, actual, expected);
    free(actual);
    if (json_array_size(json_object_get(result, "warnings")) > 0)
        fail_msg("%s: %s", text,
                 json_string_value(json_array_get(json_object_get(result, "warnings"), 0)));
}

static void expect_cases(void)
{
    for (unsigned round = 0; round < 3; round++) {
        fixture.rows_max = round == 0 ? SQL_ROUND_ROWS : 1;
        fixture.combines_early = round == 2;
        for (size_t i = 0; i < SQL_COUNT(CASES); i++)
            expect(CASES[i][0], CASES[i][1]);
    }
}

TEST(test_strings_in_documents)
{
    sql_fixture_open(&fixture);
    for (size_t i = 0; i < SQL_COUNT(ROWS); i++) {
        json_auto_t *document = json_object();
        char *text;

        for (size_t field = 0; field < SQL_COUNT(FIELDS); field++)
            json_object_set_new(document, FIELDS[field], json_string(ROWS[i][field + 1]));
        text = json_dumps(document, 0);
        sql_fixture_put(&fixture, "t", ROWS[i][0], text);
        free(text);
    }
    expect_cases();
    sql_fixture_close(&fixture);
}

TEST(test_strings_in_maps)
{
    sql_fixture_open(&fixture);
    for (size_t i = 0; i < SQL_COUNT(ROWS); i++) {
        sql_fixture_row(&fixture, "t", slice_text(ROWS[i][0]),
                        &(struct crdt_value){.kind = CRDT_MAP});
        for (size_t field = 0; field < SQL_COUNT(FIELDS); field++) {
            char name[32];
            int size =
                snprintf(name, sizeof(name), "%s%c\4%s%c\7", ROWS[i][0], 0, FIELDS[field], 0);

            sql_fixture_row(&fixture, "t", slice_of(name, (size_t)size),
                            &(struct crdt_value){.kind = CRDT_REGISTER,
                                                 .body = slice_text(ROWS[i][field + 1])});
        }
    }
    expect_cases();
    sql_fixture_close(&fixture);
}

TEST(test_counters_beside_other_values)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "n:few", "9");
    sql_fixture_put(&fixture, "t", "n:many", "9223372036854775807");
    sql_fixture_put(&fixture, "t", "n:less", "9223372036854775806");
    sql_fixture_put(&fixture, "t", "n:debt", "-10");
    sql_fixture_put(&fixture, "t", "n:none", "");
    sql_fixture_put(&fixture, "t", "session", "3fa9");
    expect("SELECT value FROM t WHERE key LIKE 'n:%' ORDER BY 1",
           "[[''],['-10'],['9'],['9223372036854775806'],['9223372036854775807']]");
    expect("SELECT min(value), max(value) FROM t WHERE key LIKE 'n:%'",
           "[['-10','9223372036854775807']]");
    expect("SELECT max(value) FROM t", "value has the text '3fa9'");
    sql_fixture_close(&fixture);
}

TEST(test_numbers_amounts_and_identifiers_beside_strings)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a", "{\"p\":10,\"n\":1,\"id\":\"3fa9\",\"cost\":\"$9\"}");
    sql_fixture_put(&fixture, "t", "b",
                    "{\"p\":\"9.50\",\"n\":\"\",\"id\":\"4000\",\"cost\":\"5\"}");
    sql_fixture_put(&fixture, "t", "c", "{\"p\":-2.5,\"n\":3,\"id\":\"2000\",\"cost\":\"10\"}");
    expect("SELECT p FROM t ORDER BY 1", "[[-2.5],['9.50'],[10]]");
    expect("SELECT max(n), avg(n) FROM t", "[[3,2.0]]");
    expect("SELECT id FROM t ORDER BY id", "[['2000'],['3fa9'],['4000']]");
    expect("SELECT cost FROM t ORDER BY cost", "cost has the text '$9'");
    expect("SELECT cost FROM t ORDER BY 1", "not a plain number");
    expect("SELECT sum(cost) FROM t", "cost has the text '$9'");
    sql_fixture_close(&fixture);
}

TEST(test_codes_without_any_plain_number)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a", "{\"zip\":\"01231\"}");
    sql_fixture_put(&fixture, "t", "b", "{\"zip\":\"02232\"}");
    expect("SELECT zip FROM t WHERE zip > 2000", "unclear");
    expect("SELECT zip FROM t WHERE zip = 01231", "unclear");
    expect("SELECT zip FROM t WHERE zip + 0 > 2000", "[['02232']]");
    expect("SELECT zip FROM t WHERE zip > '02000'", "[['02232']]");
    sql_fixture_close(&fixture);
}

TEST(test_strings_from_json_functions)
{
    static const char *const REFUSED[] = {
        "SELECT max(j.value) FROM t, json_each(list) j",
        "SELECT j.value FROM t, json_each(list) j ORDER BY 1",
        "SELECT j.value AS v FROM t, json_each(list) j ORDER BY t.key, v DESC",
        "SELECT j.value FROM t, json_each(list) j ORDER BY j.value",
        "SELECT j.value FROM t, json_each(list) j WHERE j.value > 50",
        "SELECT j.value FROM t, json_each(list) j WHERE j.value = 9",
        "SELECT (SELECT min(atom) FROM json_tree(list)) FROM t",
        "SELECT max(v) FROM (SELECT j.value v FROM t, json_each(list) j)",
        "SELECT max(value->>'price') FROM t",
        "SELECT max(coalesce(json(t.value) -> 'list' ->> 0, 0)) FROM t",
        "SELECT key FROM t WHERE 50 < json_extract(value, '$.price')",
        "SELECT key, value ->> 'price' FROM t ORDER BY 2",
        "SELECT rank() OVER (ORDER BY value ->> 'price') FROM t",
        "{\"map\":\"SELECT list ->> 0 AS p FROM t\",\"reduce\":\"SELECT max(p) FROM map\"}"};

    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a",
                    "{\"price\":\"9\",\"n\":9,\"list\":[\"9\",\"10\"],\"tags\":[\"y\",\"x\"]}");
    sql_fixture_put(&fixture, "t", "b", "{\"price\":\"100\",\"n\":100,\"list\":[\"100\"]}");
    for (size_t i = 0; i < SQL_COUNT(REFUSED); i++)
        expect(REFUSED[i], "append + 0 for the number");
    expect("SELECT max(j.value + 0), max(j.value || '') FROM t, json_each(list) j", "[[100,'9']]");
    expect("SELECT j.value FROM t, json_each(list) j ORDER BY j.value + 0",
           "[['9'],['10'],['100']]");
    expect("SELECT j.value FROM t, json_each(list) j WHERE j.value + 0 > 50", "[['100']]");
    expect("SELECT j.value FROM t, json_each(list) j WHERE j.value = '9'", "[['9']]");
    expect("SELECT j.value COLLATE NOCASE FROM t, json_each(tags) j ORDER BY 1", "[['x'],['y']]");
    expect("SELECT json_group_array(n) FILTER (WHERE n > 9) OVER () ->> 0 > 50 FROM t",
           "[[1],[1]]");
    expect("SELECT max(list) OVER w ->> 0 > 50 FROM t WINDOW w AS ()", "append + 0");
    expect("SELECT sum(j.value) FROM t, json_each(list) j", "[[119]]");
    expect("SELECT max(value ->> 'price' + 0), max(value ->> 'price' || '') FROM t", "[[100,'9']]");
    expect("SELECT key, value ->> 'price' FROM t ORDER BY 1", "[['a','9'],['b','100']]");
    expect("SELECT max(value ->> 'n'), max(price) FROM t", "[[100,'100']]");
    expect("SELECT value ->> 'n', count(*) FROM t GROUP BY 1 ORDER BY 1", "[[9,1],[100,1]]");
    expect("SELECT value FROM (SELECT j.value FROM t, json_each(tags) j ORDER BY 1 LIMIT 1)",
           "[['x']]");
    expect("SELECT j.value FROM t, json_each(tags) j UNION SELECT 'z' ORDER BY j.value",
           "[['x'],['y'],['z']]");
    sql_fixture_close(&fixture);
}

static void open_lists(void)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "9",
                    "{\"n\":9,\"p\":\"9\",\"csv\":\"9,,10\",\"ids\":{\"9\":1,\"10\":2},"
                    "\"list\":[\"9\",\"10\"],\"words\":[\"b\",\"a\"],\"rows\":[[7]]}");
    sql_fixture_put(&fixture, "t", "10", "{\"n\":10,\"p\":\"10\",\"csv\":\"101\"}");
}

TEST(test_strings_from_arrows_parts_and_json_keys)
{
    static const char *const STATEMENTS[][2] = {
        {"SELECT max(value -> 'n') FROM t", "append + 0"},
        {"SELECT key FROM t ORDER BY value -> 'p'", "write ->> instead"},
        {"SELECT sum(value -> 'p') FROM t", "write ->> instead"},
        {"SELECT key FROM t WHERE value -> 'p' = '9'", "write ->> instead"},
        {"SELECT key FROM t WHERE words -> 0 = 'b'", "write ->> instead"},
        {"SELECT key FROM t WHERE words -> 0 = '\"b\"'", "[['9']]"},
        {"SELECT max(value -> 'n' + 0), max(value -> 'ids' ->> '$.\"10\"') FROM t", "[[10,2]]"},
        {"SELECT max(part) FROM t, split(csv, ',')", "append + 0"},
        {"SELECT part FROM t, split(csv, ',') ORDER BY 1", "append + 0"},
        {"SELECT max(part + 0), avg(part) FROM t, split(csv, ',')", "[[101,40.0]]"},
        {"SELECT part FROM split('b a') ORDER BY part", "[['a'],['b']]"},
        {"SELECT sum(part) FROM split('1 n/a')", "'n/a', and it is not a plain number"},
        {"SELECT j.key FROM t, json_each(ids) j ORDER BY j.key", "append + 0"},
        {"SELECT (SELECT max(key) FROM json_tree(ids)) FROM t", "append + 0"},
        {"SELECT max(key) FROM (SELECT j.key FROM t, json_each(ids) AS j)", "append + 0"},
        {"SELECT j.key FROM t, json_each(ids) j ORDER BY j.key + 0", "[['9'],['10']]"},
        {"SELECT j.key FROM t, json_each(list) j WHERE j.key > 0 ORDER BY t.key, j.key", "[[1]]"},
        {"SELECT t.key AS key FROM t, json_each('[1]') ORDER BY key", "[['10'],['9']]"},
        {"SELECT 1 FROM t, json_each(words) j WHERE j.value > 5", "not a plain number"},
        {"SELECT 1 FROM t, json_each(\"rows\") j WHERE 5 < j.value ->> 0", "[[1]]"},
        {"SELECT j.key FROM t, json_each(ids) j WHERE ids ->> j.fullkey > 1", "[['10']]"},
        /* The columns of json_each are not those of the namespace. */
        {"SELECT max(j.value + 0) FROM t, json_each(t.value, '$.list') j", "[[10]]"},
        {"SELECT sum(j.value) FROM t, json_each(t.value, '$.list') j UNION SELECT 1", "[[1],[19]]"},
        {"SELECT (SELECT sum(value) FROM json_each(t.value, '$.ids')) FROM t ORDER BY 1",
         "[[null],[3]]"}};

    open_lists();
    for (size_t i = 0; i < SQL_COUNT(STATEMENTS); i++)
        expect(STATEMENTS[i][0], STATEMENTS[i][1]);
    sql_fixture_close(&fixture);
}

TEST(test_the_order_of_a_compound_statement)
{
    static const char *const REFUSED[] = {
        "SELECT j.value FROM t, json_each(list) j UNION SELECT 'z' ORDER BY j.value",
        "SELECT 'z' AS x UNION SELECT j.value FROM t, json_each(list) j ORDER BY x",
        "SELECT value ->> 'p' FROM t UNION SELECT 'z' ORDER BY value ->> 'p' DESC",
        "SELECT 1, value ->> 'p' FROM t UNION ALL SELECT 2, upper(key) FROM t ORDER BY upper(key)",
        "SELECT max(x) FROM (SELECT NULL AS x UNION SELECT value ->> 'p' FROM t)",
        "SELECT * FROM (SELECT value ->> 'p' FROM t) ORDER BY 1"};

    open_lists();
    for (size_t i = 0; i < SQL_COUNT(REFUSED); i++)
        expect(REFUSED[i], "append + 0 for the number");
    expect("SELECT n FROM t UNION ALL SELECT p FROM t ORDER BY n", "[[9],[9],[10],[10]]");
    expect("SELECT p FROM t UNION ALL SELECT t.n FROM t ORDER BY t.n", "[[9],[9],[10],[10]]");
    expect("SELECT n, value ->> 'p' FROM t UNION SELECT 1, 'z' ORDER BY n",
           "[[1,'z'],[9,'9'],[10,'10']]");
    expect("SELECT value ->> 'n' FROM t UNION SELECT 1 ORDER BY value ->> 'n'", "[[1],[9],[10]]");
    expect("SELECT key FROM t UNION SELECT '5' ORDER BY key", "[['10'],['5'],['9']]");
    sql_fixture_close(&fixture);
}

TEST(test_words_among_json_numbers)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a", "{\"age\":40}");
    sql_fixture_put(&fixture, "t", "b", "{\"age\":\"unknown\"}");
    sql_fixture_put(&fixture, "t", "c", "{\"age\":20}");
    expect("SELECT key FROM t WHERE age > 30", "age has the text 'unknown'");
    expect("SELECT avg(age) FROM t", "age has the text 'unknown'");
    expect("SELECT max(age) FROM t", "age has the text 'unknown'");
    expect("SELECT avg(age), max(age) FROM t WHERE typeof(age) <> 'text'", "[[30.0,40]]");
    expect("SELECT key FROM t WHERE age = 40", "[['a']]");
    expect("SELECT age FROM t ORDER BY age", "[[20],[40],['unknown']]");
    expect("SELECT sum(a), sum(b), sum(c) FROM (SELECT age NOTNULL a, 'x' IN (age) b, "
           "(SELECT count(*) FROM json_each(json_valid(age))) c FROM t)",
           "[[3,0,3]]");
    sql_fixture_close(&fixture);
}

TEST(test_a_join_of_numbers_with_numeric_strings)
{
    sql_fixture_open(&fixture);
    for (unsigned i = 100; i < 160; i++) {
        char key[8], text[40];

        snprintf(key, sizeof(key), "k%u", i);
        snprintf(text, sizeof(text), "{\"id\":%u,\"ref\":\"%u\"}", i, i);
        sql_fixture_put(&fixture, "t", key, text);
    }
    expect("SELECT count(*) FROM t a JOIN t b ON a.id = b.ref", "compares a number with text");
    expect("SELECT count(*) FROM t CROSS JOIN (SELECT ref r FROM t GROUP BY 1) ON id = r",
           "compares a number with text");
    expect("SELECT count(*) FROM t a JOIN t b ON a.id = b.ref + 0", "[[60]]");
    expect("SELECT count(*) FROM t NATURAL JOIN (SELECT key FROM t)", "[[60]]");
    expect("SELECT 1, id FROM t INTERSECT SELECT 1, ref FROM t", "compares a number with text");
    expect("SELECT count(*) FROM (SELECT key, ref, id FROM t UNION SELECT key, ref, id FROM t)",
           "[[60]]");
    expect("SELECT count(*) FROM (SELECT 1, id FROM t INTERSECT SELECT 1, ref + 0 FROM t)",
           "[[60]]");
    sql_fixture_close(&fixture);
}

TEST(test_a_qualified_name_concerns_only_its_table)
{
    sql_fixture_open(&fixture);
    sql_fixture_put(&fixture, "t", "a", "{\"id\":7,\"tags\":[1,2]}");
    sql_fixture_put(&fixture, "u", "a", "{\"id\":\"x7\",\"tags\":\"5\",\"ref\":7}");
    expect("SELECT max(o.id), t.id + 1 FROM t JOIN u AS o ON o.ref = t.id", "[['x7',8]]");
    expect("SELECT t.id FROM t, u WHERE u.id > '5'", "[[7]]");
    expect("SELECT t.id FROM t, u WHERE t.id > '5'", "t.id has numbers");
    expect("WITH c AS (SELECT id FROM u) SELECT 1 FROM c, t WHERE c.id > 5", "not a plain number");
    expect("SELECT 1 FROM t x WHERE (SELECT x.id > 5 FROM u x)", "not a plain number");
    expect("SELECT (SELECT count(*) FROM json_each(tags)) n FROM t WHERE n > 1", "[[2]]");
    sql_fixture_close(&fixture);
}

TEST(test_a_stream_allows_for_strings_that_it_has_not_met_yet)
{
    char key[16], text[300];

    sql_fixture_open(&fixture);
    fixture.rows_max = 200;
    for (unsigned i = 0; i < 4000; i++) {
        snprintf(key, sizeof(key), "k%u", i);
        snprintf(text, sizeof(text), "{\"p\":7,\"text\":\"%0250u!\"}", 0);
        sql_fixture_put(&fixture, "t", key, text);
    }
    for (unsigned i = 0; i < 4; i++) { /* most of these keys come after the first page */
        json_auto_t *result = NULL;

        snprintf(key, sizeof(key), "k%u", i);
        sql_fixture_put(&fixture, "t", key, "{\"p\":\"\"}");
        result = sql_fixture_query(&fixture, "SELECT p, text FROM t WHERE p > 5");
        assert_int_equal(json_array_size(json_object_get(result, "rows")), 3999);
        assert_true(fixture.pages > 1);
        sql_fixture_put(&fixture, "t", key, text);
    }
    sql_fixture_close(&fixture);
}
