/* Tables: the header, the column of keys, the column of values. */
#include "cli_preview.h"

#define PRICES "sku,name,price\n007,\"Bolt, \"\"M8\"\"\",1.50\n008,=A1+1,2\n"

TEST(test_columns_by_name)
{
    ASSERT_READ("{\"key\":\"007\",\"value\":\"1.50\"}\n{\"key\":\"008\",\"value\":\"2\"}\n", PRICES,
                "--key=SKU", "--value=price");
    ASSERT_READ("{\"key\":\"007\",\"value\":{\"sku\":\"007\",\"name\":\"Bolt, \\\"M8\\\"\","
                "\"price\":\"1.50\"}}\n"
                "{\"key\":\"008\",\"value\":{\"sku\":\"008\",\"name\":\"=A1+1\",\"price\":\"2\"}}"
                "\n",
                PRICES, "--key=sku");
    ASSERT_READ("{\"key\":\"b\",\"value\":\"a\"}\n", "value,key\na,b\n", NULL);
    ASSERT_READ("{\"key\":\"a\",\"value\":\"1\"}\n", "Prices of May\n\nsku,price\na,1\n",
                "--key=sku");
    ASSERT_REFUSED("no column \"skuu\" in: sku | name | price", "header", PRICES, "--key=skuu");
}

TEST(test_columns_by_number)
{
    ASSERT_READ("{\"key\":\"1\",\"value\":\"a\"}\n", "a,1\n", "--header=no", "--key=2");
    ASSERT_REFUSED("which of the 3 columns is the value", "--value N", "a,1,2\n", "--header=no");
    ASSERT_REFUSED("no column \"4\"", "number", "a,1,2\n", "--header=no", "--value=4");
}

/* A record too few and a name too many are both wrong. */
TEST(test_a_header_is_not_guessed)
{
    ASSERT_REFUSED("line 1: cannot tell whether this line is a header or a record: sku | price",
                   "`--header yes` or `--header no`", "sku,price\na,1\n", NULL);
    ASSERT_READ("{\"key\":\"a\",\"value\":\"1\"}\n", "sku,price\na,1\n", "--header=yes");
    ASSERT_READ("{\"key\":\"sku\",\"value\":\"price\"}\n{\"key\":\"a\",\"value\":\"1\"}\n",
                "sku,price\na,1\n", "--header=no");
}

TEST(test_rows_that_do_not_fit)
{
    ASSERT_READ("{\"key\":\"a\",\"value\":\"1\"}\n", "key,price,\na,1,\n,,\n", NULL);
    ASSERT_REFUSED("line 3: found 3 columns, expected 2: b | 1 | 5", "must be quoted",
                   "key,price\na,2\nb,1,5\n", NULL);
    ASSERT_REFUSED("line 2: a quoted field starts", "fix the line", "key,price\na,\"2\nb,1\n",
                   NULL);
    ASSERT_REFUSED("only one column", "--delimiter", "key\na\n", "--header=yes");
    ASSERT_REFUSED("columns 2 and 3 are both named \"x\"", "--value", "key,x,x\na,1,2\n", NULL);
    ASSERT_REFUSED("\"9\" is in column 3, which has no name", "--value", "key,x,,y\na,1,9,2\n",
                   NULL);
    ASSERT_REFUSED("cannot detect the column delimiter", "--delimiter", "a;1,5\nb;2,5\n", NULL);
}

TEST(test_tables_that_are_easily_misread)
{
    struct told told;

    ASSERT_REFUSED("is a Markdown table", "CSV", "| sku | name |\n|---|:--|\n| 1 | a |\n",
                   "--key=sku");
    ASSERT_READ("{\"key\":\"a\",\"value\":{\"sku\":\"a\",\"n\":\"1\"}}\n", ",sku,n\n0,a,1\n",
                "--key=sku");
    ASSERT_REFUSED("\"x\" is in column 1, which has no name", "--value", ",sku,n\nx,a,1\n",
                   "--key=sku");
    ASSERT_REFUSED("join the lines up to 3", "--format tsv", "sku\tname\tn\n2\t\"x\t3\n3\ty\"\t4\n",
                   "--key=sku");
    ASSERT_REFUSED("line 3: this line repeats the header", "remove it", "key,n\n1,a\nkey,n\n2,b\n",
                   NULL);
    ASSERT_READ("{\"key\":\"2\",\"value\":\"1\"}\n", "ID,id\n1,2\n", "--key=id");
    PREVIEW(&told, "key,n\n1,a\n2 ,b\n", NULL);
    assert_has(told.err, "are kept, as in \"2 \"\n");
}

#define VISITS "city,day,n\nOslo,1,5\nOslo,2,5\n"

TEST(test_keys_from_several_columns_or_row_numbers)
{
    ASSERT_REFUSED("duplicate key \"Oslo\"", "--row-numbers", VISITS, "--key=city");
    ASSERT_READ("{\"key\":\"Oslo/1\",\"value\":\"5\"}\n{\"key\":\"Oslo/2\",\"value\":\"5\"}\n",
                "Visits\n" VISITS, "--key=City, 2", "--value=n");
    ASSERT_READ("{\"key\":\"1\",\"value\":\"2\"}\n", "\"a,b\",c\n1,2\n", "--key=a,b");
    ASSERT_REFUSED("no column \"dya\"", "header", VISITS, "--key=city,dya");
    ASSERT_REFUSED("both get the key \"a/b/c\"", "line 2", "x,y\na/b,c\na,b/c\n", "--key=x,y");
    ASSERT_REFUSED("both get the key \"a/b/c\"", "joined with \"/\"",
                   "x,y\na,a\na,a\na/b,c\na/b,c\na,b/c\n", "--key=x,y", "--replace");
    ASSERT_READ("{\"key\":\"a/b/c\",\"value\":\"2\"}\n", "x,y,n\na/b,c,1\na/b,c,2\n", "--key=x,y",
                "--value=n", "--replace");
    ASSERT_READ("{\"key\":\"1\",\"value\":{\"a\":\"x\",\"b\":\"y\"}}\n"
                "{\"key\":\"2\",\"value\":{\"a\":\"x\",\"b\":\"y\"}}\n",
                "a,b\nx,y\n\nx,y\n", "--row-numbers", "--header=yes");
    ASSERT_READ("{\"key\":\"1\",\"value\":\"x\"}\n", "x\n", "--row-numbers", "--header=no");
    ASSERT_REFUSED("cannot tell whether", "--header", VISITS, "--row-numbers");
    ASSERT_REFUSED("cannot tell whether", "--types NAME=", "Visits,,\n" VISITS, "--row-numbers");
    ASSERT_REFUSED("expected 1", "is a title", "Visits,,\n" VISITS, "--row-numbers",
                   "--header=yes");
    ASSERT_READ("{\"key\":\"1\",\"value\":{\"a\":\"x\",\"b\":\"y\"}}\n", "Title,\na,b\nx,y\n",
                "--row-numbers", "--types=a=text");
    ASSERT_REFUSED("either --key or --row-numbers", "", VISITS, "--row-numbers", "--key=city");
}
