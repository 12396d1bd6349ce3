/* What a file is taken for, and what of it is refused before anything is stored. */
#include "cli_preview.h"

#define AB "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"value\":\"2\"}\n"

/* Lines with a tab, and words: as ever, byte by byte. */
TEST(test_lines)
{
    struct told told;

    ASSERT_READ(AB, "a\t1\nb\t2\n", NULL);
    ASSERT_READ(AB, "a\t1\r\nb\t2\r\n", NULL);
    ASSERT_READ(AB, "a\t1\rb\t2\r", NULL);
    ASSERT_READ(AB,
                "\xEF\xBB\xBF"
                "a\t1\nb\t2\n",
                NULL);
    ASSERT_READ("{\"key\":\"a\",\"value\":\"\\\"1\\\"\"}\n{\"key\":\"b\",\"value\":\"2\\t3, 4\"}\n",
                "a\t\"1\"\nb\t2\t3, 4\n", NULL);
    ASSERT_READ("{\"key\":\"word\",\"value\":\"word\"}\n", "word\n", NULL);
    ASSERT_READ("{\"key\":\"[x]\",\"value\":\"1\"}\n", "[x]\t1\n", NULL);
    ASSERT_READ("{\"key\":\"a,1\",\"value\":\"a,1\"}\n", "a,1\n", "--format=lines");
    PREVIEW(&told, "a\t1\nb\t\xFC\n", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "line 2 is not valid UTF-8");
    PREVIEW(&told, "sku\tprice\r\n007\t1.50\r\n", NULL); /* perhaps of a spreadsheet */
    assert_has(told.err, "the first line is stored as a record; use `--header yes`");
    PREVIEW(&told, "a\t1\na\t2\n", NULL);
    assert_null(strstr(told.err, "the first line"));
    assert_string_equal(told.out, "{\"key\":\"a\",\"value\":\"2\"}\n");
    assert_has(told.err, "skipped 1 record whose key appears again");
}

TEST(test_tables_of_spreadsheets)
{
    ASSERT_READ(AB, "key\tv\r\na\t\"1\"\r\nb\t2\r\n", NULL);
    ASSERT_READ(AB, "a\t\"1\"\nb\t2\n", "--format=tsv", "--header=no");
    ASSERT_READ(AB, "a#1\nb#2\n", "--delimiter=#", "--header=no");
    ASSERT_READ(AB, "a\t1\nb\t2\n", "--delimiter=tab", "--header=no");
}

TEST(test_tab_separated_tables_read_like_csv)
{
    ASSERT_REFUSED("a header or a record: sku | name | price", "--header yes",
                   "sku\tname\tprice\nA-1\tKettle\t12.50\n", NULL);
    ASSERT_READ("{\"key\":\"a\",\"value\":{\"key\":\"a\",\"b\":\"1\",\"c\":\"2\"}}\n",
                "key\tb\tc\na\t1\t2\n", NULL);
    ASSERT_READ(AB, "Key\tValue\na\t1\nb\t2\n", NULL);
    ASSERT_REFUSED("a header or a record: sku | price", "--header yes", "sku\tprice\na\t1\nb\t2\n",
                   NULL);
}

TEST(test_other_files_are_not_read_as_lines)
{
    ASSERT_REFUSED("line 1: this line looks like a comment", "--format lines", "# export\na\t1\n",
                   NULL);
    ASSERT_REFUSED("line 3: this line looks like a comment", "--format lines", "a\t1\n\n1 row\n",
                   NULL);
    ASSERT_REFUSED("YAML, TOML or INI", "convert it", "db:\n  host: a\n  ports: [1, 2]\n", NULL);
    ASSERT_REFUSED("YAML, TOML or INI", "convert it", "# c\n[db]\nhost=a\nport = 1\n", NULL);
    ASSERT_REFUSED("line 1: this line looks like", "remove it", "My title\t\na\tx\n", NULL);
    ASSERT_REFUSED("is a Markdown code block", "remove the lines", "```\na\t1\n```\n", NULL);
    ASSERT_REFUSED("a header or a record: a | x", "--header", "\"a\"\t\"x\"\n\"b\"\t\"y\"\n", NULL);
    ASSERT_READ(AB, "sep=;\nkey;v\na;1\nb;2\n", NULL);
    ASSERT_READ(AB, "a\t1\n  \nb\t2\n", NULL);
    ASSERT_READ(
        "{\"key\":\"a\",\"value\":\"Package: a \"}\n{\"key\":\"b\",\"value\":\"Package: b\"}\n",
        "\nPackage: a \n \nPackage: b\n", NULL);
    ASSERT_REFUSED("XML or HTML", "convert it", "<?xml version=\"1.0\"?>\n<a/>\n", NULL);
}

TEST(test_a_spreadsheet_is_no_table)
{
    ASSERT_REFUSED("is a spreadsheet or a ZIP archive", "export the spreadsheet as CSV",
                   "PK\3\4\24\1\10", NULL);
    ASSERT_REFUSED("is a binary spreadsheet", "CSV", "\xD0\xCF\x11\xE0\xA1\xB1", NULL);
    ASSERT_REFUSED("is compressed with gzip", "zcat FILE", "\x1F\x8B\10\10", NULL);
}

TEST(test_keys_are_checked)
{
    char text[1100] = "key,v\n";
    struct told told;

    ASSERT_REFUSED("line 4: duplicate key \"a\", first seen on line 2", "--replace",
                   "key,v\na,1\nb,2\na,3\n", NULL);
    ASSERT_READ("{\"key\":\"a\",\"value\":\"3\"}\n", "key,v\na,1\na,3\n", "--replace");
    ASSERT_REFUSED("line 2: the key is empty", "--key", "key,v\n,1\n", NULL);
    memset(text + 6, 'x', 1025);
    memcpy(text + 1031, ",1\n", 4);
    preview_bytes(&told, slice_text(text), (const char *const[4]){NULL});
    assert_has(told.err, "the key is longer than 1024 bytes");
}

/* What a peer would refuse is found before anything is stored, in every format. */
TEST(test_keys_that_no_peer_takes)
{
    struct told told;

    ASSERT_REFUSED("line 2: the key contains a line break, tab or other control character: new\\n"
                   "line",
                   "--key", "key,value\n\"new\nline\",7\nb,1\n", NULL);
    ASSERT_REFUSED("the key contains a line break", "--key",
                   "[{\"key\":\"a\\u001bb\",\"value\":1}]", NULL);
    ASSERT_REFUSED("line 3: the key is not valid UTF-8", "--format", "b\t1\nc\t2\n\xFC\t3\n", NULL);
    ASSERT_REFUSED("line 1: the key contains a line break", "--format", "a\x7F\t1\nb\t2\n", NULL);
    PREVIEW(&told, "key,value\n\"\x1B[2J\",7\n", NULL);
    assert_null(strchr(told.err, 0x1B)); /* nor does a message give the terminal orders */
}

TEST(test_options)
{
    struct told told;

    ASSERT_REFUSED("unknown format \"xml\"", "csv", "a,b\n", "--format=xml");
    ASSERT_REFUSED("--key does not apply to the format lines", "--format", "a,b\n",
                   "--format=lines", "--key=a");
    ASSERT_REFUSED("invalid delimiter \"ab\"", "tab", "a,b\n", "--delimiter=ab");
    ASSERT_REFUSED("no records", "Package", "\n", NULL);
    ASSERT_REFUSED(" is empty", "error", "", NULL);
    ASSERT_REFUSED("cannot detect the column delimiter", "','", "1,50;2,50\n3,50;4,50\n", NULL);
    ASSERT_REFUSED("expected an object", "{\"key\":", "[[1,2],[3,4]]", NULL);
    ASSERT_REFUSED("no records", "--header", "key,value\n", NULL);
    PREVIEW(&told, "key;value\na;1\n", NULL);
    assert_has(
        told.err,
        "a table delimited by \";\" with a header, in UTF-8: 1 record for the namespace packages");
    assert_has(told.err, "nothing was stored");
}
