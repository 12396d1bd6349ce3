/* The types of a table's columns: declared, and inferred from all cells. */
#include "cli_preview.h"

#define ROW(key, fields) "{\"key\":\"" key "\",\"value\":{" fields "}}\n"

TEST(test_auto_gives_each_column_one_type)
{
    ASSERT_READ(
        ROW("1", "\"key\":\"1\",\"zip\":\"12345\",\"n\":1.5e-3,\"ok\":true,\"c\":\"NA\"")
            ROW("2", "\"key\":\"2\",\"zip\":\"01234\",\"n\":null,\"ok\":false,\"c\":\"DE\""),
        "key,zip,n,ok,c\n1,12345,1.5E-3,TRUE,NA\n2,01234,NA,False,DE\n", "--types=auto");
    ASSERT_READ(ROW("1", "\"a\":\"1\",\"b\":\"\"") ROW("2", "\"a\":\"true\",\"b\":\"\""),
                "a,b\n1,\ntrue,\n", "--types=auto", "--row-numbers", "--header=yes");
    ASSERT_READ(ROW("x", "\"id\":\"x\",\"n\":1"), "Report\nid;n\nx;1\n", "--types=auto",
                "--key=id");
}

TEST(test_a_missing_number_is_null_without_types)
{
    ASSERT_READ(ROW("a", "\"key\":\"a\",\"n\":\"1.50\",\"c\":\"NA\"")
                    ROW("b", "\"key\":\"b\",\"n\":null,\"c\":\"\"")
                        ROW("c", "\"key\":\"c\",\"n\":null,\"c\":\"01\""),
                "key,n,c\na,1.50,NA\nb,,\nc,NA,01\n", NULL);
}

TEST(test_declared_types)
{
    ASSERT_READ(ROW("1", "\"a\":7,\"b\":\"2\",\"c, d\":false,\"e\":-0.5"),
                "a,b,\"c, d\",e\n+007,2,no,-.5\n", "--types=number,b=text,c, d=boolean",
                "--row-numbers");
    ASSERT_READ(ROW("x", "\"key\":\"x\",\"a\":\"1\",\"b\":2"), "key,a,b\nx,1,2\n", "--types=a=text",
                "--numbers");
    ASSERT_READ(ROW("x", "\"key\":\"x\",\"a\":true,\"b\":2"), "key,a,b\nx,1,2\n",
                "--types=a=boolean", "--types=3=number");
}

TEST(test_a_cell_of_another_type_is_refused)
{
    ASSERT_REFUSED("line 3: \"1,5\" in column \"a\" is not a number", "the type text",
                   "key;a\nx;1\ny;1,5\n", "--types=number");
    ASSERT_REFUSED("is not a number", "64 bits", "key,a\nx,9234567890123456789\n",
                   "--types=number");
    ASSERT_REFUSED("is not a number", "", "key,a\nx,1e\n", "--types=number");
    ASSERT_REFUSED("\"2\" in column \"a\" is not a boolean", "true or false", "key,a\nx,2\n",
                   "--types=boolean");
    ASSERT_REFUSED("invalid types \"a=date\"", "boolean and auto", "key,a\nx,2\n",
                   "--types=a=date");
    ASSERT_REFUSED("no column \"b\"", "header", "key,a\nx,2\n", "--types=b=text");
    ASSERT_REFUSED("no --value", "", "key,a\nx,2\n", "--types=auto", "--value=a");
}
