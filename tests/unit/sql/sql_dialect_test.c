/* sql_dialect_test.c: results in which the versions of SQLite would differ. */
#include <stdio.h>

#include "sql_fixture.h"
#include "test.h"

/* Checks that an expression is this text, or else that it fails with a message that contains it. */
static void check(const char *expression, const char *expected, bool fails)
{
    struct sql_fixture fixture;
    const char *actual;
    char text[512];
    json_t *result;

    sql_fixture_open(&fixture);
    (void)snprintf(text, sizeof(text), "SELECT %s", expression);
    result = sql_fixture_query(&fixture, text);
    actual =
        json_string_value(json_array_get(json_array_get(json_object_get(result, "rows"), 0), 0));
    if (fails ? result || !strstr(fixture.error.detail, expected)
              : !actual || strcmp(actual, expected) != 0)
        fail_msg("%s: %s, not %s", text, actual ? actual : fixture.error.detail, expected);
    json_decref(result);
    sql_fixture_close(&fixture);
}

static void expect(const char *expression, const char *text)
{
    check(expression, text, false);
}

static void expect_error(const char *expression, const char *message)
{
    check(expression, message, true);
}

TEST(test_reals_have_one_text)
{
    expect("CAST(0.1 + 0.2 AS text)", "0.3");
    expect("1070776486322.125 || ''", "1070776486322.13");
    expect("-34001435.82421875 || ''", "-34001435.8242188");
    expect("999999999999999.5 || ''", "1.0e+15");
    expect("0.0001 || ' ' || 0.00001 || ' ' || 0.0", "0.0001 1.0e-05 0.0");
    expect("5e-324 || ''", "4.94065645841247e-324");
    expect("json_object('a', 312246431541449.5)", "{\"a\":312246431541450.0}");
    expect("quote(4600 / 30.0)", "1.53333333333333342807e+02");
    expect("quote(-9e999)", "-9.0e+999");
    expect("printf('%.10f', 26763779951.0)", "26763779951.0000000000");
    expect("printf('%.30g', 202.65625)", "202.65625");
    expect("printf('%.6e %.2f', 209.65625, 957698788038.875)", "2.096563e+02 957698788038.88");
    expect("printf('%!.25f', 0.1)", "0.1000000000000000055511151");
    expect("printf('%+08.2f|%-7.1f|% .0f|%#.0f', 9.999, -0.25, 0.5, 3)", "+0010.00|-0.3   | 1|3.");
    expect("printf('%s %*.*f %d %G', 'a', 6, 2, 1.005, 7, 1e-100)", "a   1.01 7 1E-100");
    expect("printf('%05f|%-5g|%+e', 9e999, -9e999, 9e999)", "  Inf|-Inf |+Inf");
    expect("printf('%%f %.1f %y %f', 1, 2)", "%f 1.0 ");
    expect("printf('%.16g', 1)", "1");
    expect("strftime('%J %f', '2026-01-01 00:00:01.5')", "2461041.500017361 01.500");
}

TEST(test_json_is_read_alike)
{
    expect("json(' { \"a b\" : [ 1.50 , \"x \\\" y\" ] } ')", "{\"a b\":[1.50,\"x \\\" y\"]}");
    expect("json_valid('{a:1}') || json_valid('{[\"a\"]:1}') || json_valid(x'00') || json_valid(' "
           "1 ')",
           "0001");
    expect("json_valid(printf('%.2000c%.2000c', '[', ']')) || json_valid(printf('%.2001c%.2001c', "
           "'[', ']'))",
           "10");
    expect("hex('\"a\\u0000b\\ud800\"' ->> '$')", "610062EFBFBD");
    expect("json_extract('[1,{\"a\":2}]', '$[#-1].a', '$[4294967296]', '$[#]', NULL)",
           "[2,null,null,null]");
    expect("json_type('[1e2]', '$[0]') || json_type('-0') || json_array_length('[[1,2]]', '$[0]')",
           "realinteger2");
    expect("json_array('[[1]]' -> 0, '[[1]]' ->> 0, json_extract('[[1]]', '$[0]'))",
           "[[1],\"[1]\",[1]]");
    expect("(SELECT group_concat(json_array(value, 0) ->> 0 || ('[7]' ->> 0), '') FROM "
           "json_each('[1,2,3,4,5,1]'))",
           "172737475717");
}

TEST(test_json_is_written_alike)
{
    expect("json_array(9e999, json_set('[]', '$[#]', -9e999), char(0, 31, 10))",
           "[9e999,[-9e999],\"\\u0000\\u001f\\n\"]");
    expect("json_set('{}', '$', 'a')", "\"a\"");
    expect("json_set('{}', '$.a', json('{}'), '$.a.b[0].c', 1)", "{\"a\":{\"b\":[{\"c\":1}]}}");
    expect("json_insert('{ \"a\" : 1 }', '$.a', 2, '$.b[1]', 3, '$.\"q\\\"\"', 4)",
           "{\"a\":1,\"q\\\"\":4}");
    expect("json_replace('[1]', '$[0]', NULL, '$[1]', 2)", "[null]");
    expect("json_remove('[ 1, {\"a\":1, \"b\":2}, 3 ]', '$[2]', '$[0]', '$[0].a')", "[{\"b\":2}]");
    expect("json_patch('{\"a\":{\"b\":1,\"c\":2},\"d\":3}', "
           "'{\"e\":{\"f\":null},\"a\":{\"b\":null},\"d\":[null]}')",
           "{\"a\":{\"c\":2},\"d\":[null],\"e\":{}}");
    expect("json_patch('{\"\\u0061\":1,\"b\":null}', '{\"\\u0061\":1,\"b\":null}')",
           "{\"\\u0061\":1}");
    expect("json_group_object(NULL, 1)", "{}");
    expect("(SELECT group_concat(x, ' ') FROM (SELECT json_group_object(nullif(key, 1), json -> "
           "key) OVER (ROWS 1 PRECEDING) x FROM json_each('[[1],2,\",\",4.5]')))",
           "{\"0\":[1]} {\"0\":[1]} {\"2\":\",\"} {\"2\":\",\",\"3\":4.5}");
}

TEST(test_json_tree_numbers_and_names_its_rows_alike)
{
    expect("(SELECT group_concat(printf('%d<%s %s', id, parent, fullkey), ' ') FROM "
           "json_tree('{\"a\": [10, {}], \"b c\": \"]\"}'))",
           "0< $ 2<0 $.a 3<2 $.a[0] 4<2 $.a[1] 6<0 $.\"b c\"");
    expect("(SELECT group_concat(printf('%s %s %s', key, path, fullkey), ' ') FROM "
           "json_tree('[0,[0,[5]]]', '$[1][#-1]'))",
           "1 $[1] $[1][1] 0 $[1][1] $[1][1][0]");
    expect("(SELECT group_concat(printf('%d %s %s', id, key, fullkey), ' ') FROM "
           "json_each('{\"a\":{\"x\":[1],\"y\":2}}', '$.a'))",
           "4 x $.a.x 7 y $.a.y");
}

TEST(test_empty_strings_and_odd_dates_agree)
{
    expect("(SELECT json_group_array(x) FROM (SELECT group_concat(value) OVER (ROWS 1 PRECEDING) x "
           "FROM json_each('[\"\",\"a\",\"\",\"b\"]')))",
           "[\"\",\",a\",\"a,\",\",b\"]");
    expect("quote(date(-1e18, 'auto'))", "NULL");
}

TEST(test_json_that_only_later_versions_accept_is_refused)
{
    expect_error("'{a:1}' ->> 'a'", "malformed JSON");
    expect_error("json('[1,]')", "malformed JSON");
    expect_error("json_type(x'00')", "malformed JSON");
    expect_error("* FROM json_each('[0x10]')", "malformed JSON");
    expect_error("json_array(x'00')", "BLOB");
    expect_error("json_extract('{}', '$[x]')", "path error near '[x]'");
    expect_error("* FROM json_tree('{}', 'a')", "path error near 'a'");
    expect_error("json_valid('1', 2)", "number of arguments");
}
