/* Exported tables after a user has edited them, and the escapes of other files. */
#include "cli_preview.h"

TEST(test_an_edited_export)
{
    ASSERT_READ("{\"key\":\"a\",\"value\":{\"n\":1,\"zip\":\"007\",\"note\":\"x,y\"}}\n"
                "{\"key\":\"b\",\"value\":{}}\n",
                "\xEF\xBB\xBF\"$key\";n;zip;note;\r\na;1;007;x,y;\r\n;;;;\r\nb;;;;\r\n", NULL);
    ASSERT_READ("{\"key\":\" \",\"value\":\"\"}\n", "sep=,\r\n$key,$value\n\" \",\"\"\n", NULL);
    ASSERT_READ("{\"key\":\"a\",\"value\":\"1\"}\n", "$key,n,m\na,1,2\n", "--value=n");
    ASSERT_READ("{\"key\":\"a\",\"value\":{\"n\":true,\"m\":\"TRUE\"}}\n",
                "$key,n,m\na,TRUE,\"TRUE\"\n", NULL);
    ASSERT_REFUSED("line 2: found 2 of 3 columns", "complete", "$key,n,m\na,1", NULL);
    ASSERT_REFUSED("column 3, which has no name", "quote", "$key,n\na,1,5\n", NULL);
    ASSERT_REFUSED("two columns are named \"n\"", "rename", "$key,n,n\na,1,2\n", NULL);
    ASSERT_REFUSED("more than one value", "either", "$key,n,$value\na,1,x\n", NULL);
    ASSERT_REFUSED("line 2: $value_b64 is not valid", "base64", "$key,$value_b64\na,!\n", NULL);
    ASSERT_REFUSED("line 1: value_b64 is not valid", "base64",
                   "{\"key\":\"a\",\"value_b64\":\"A\"}", "--format=ndjson");
}

TEST(test_formula_escapes_in_other_tables)
{
    static const char table[] = "key,'=a,b\n'-k,''+1,'tis\n";
    struct told told;

    PREVIEW(&told, table, NULL);
    assert_string_equal(
        told.out, "{\"key\":\"-k\",\"value\":{\"key\":\"-k\",\"=a\":\"'+1\",\"b\":\"'tis\"}}\n");
    assert_has(told.err, "first on line 1; use --verbatim");
    ASSERT_READ("{\"key\":\"'-k\",\"value\":\"''+1\"}\n", table, "--verbatim", "--value=2");
    ASSERT_READ("{\"key\":\"1\",\"value\":{\"key\":\"1\",\"a\":-9.5,\"b\":null,\"c\":\"007\"}}\n",
                "key,a,b,c\n1,-9.5,,007\n", "--numbers");
    ASSERT_READ("{\"key\":\"1\",\"value\":{\"id\":1,\"a\":2,\"b\":3}}\n", "id,a,b\n1,2,3\n",
                "--numbers", "--key=id");
}

TEST(test_numbers_that_stay_text_cause_a_warning)
{
    struct told told;

    PREVIEW(&told, "key;price;rate;day;n\na;9.99;1,5;2026-01-31;1\nb;n/a;2,5;2026-02-01;\n",
            "--numbers");
    assert_has(told.err, "\"price\" keeps 1 of 2 cells as text, first on line 3");
    assert_has(told.err, "\"rate\" keeps 2 of 2 cells as text, first on line 2");
    assert_null(strstr(told.err, "\"day\""));
    assert_null(strstr(told.err, "\"n\""));
}

TEST(test_a_point_that_may_separate_thousands_causes_a_warning)
{
    static const struct {
        const char *table;
        bool is_unclear;
    } cases[] = {{"key;a;n\nx;1;-1.250\n", true},    {"key,a,n\nx,\"1,5\",12.000\n", true},
                 {"key;a;n\nx;1.5;1.250\n", false},  {"key;a;n\nx;1;0.250\n", false},
                 {"key;a;n\nx;1;1234.250\n", false}, {"key,a,n\nx,1,1.250\n", false}};
    struct told result;

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        preview_bytes(&result, slice_text(cases[i].table), (const char *const[4]){"--numbers"});
        assert_int_equal(strstr(result.err, "\"n\" has cells like") != NULL, cases[i].is_unclear);
    }
}
