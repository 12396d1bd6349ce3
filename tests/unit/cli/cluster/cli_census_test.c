/* Namespaces are seen by their keys, and a mistyped one is no silent nothing. */
#include "cli_fixture.h"

TEST(test_the_list_shows_where_data_is)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "namespaces", "list", "--all", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "KEYS BYTES\n");
    assert_has(told.out, "\nn ");
    assert_has(told.out, "    2     7\n");
    assert_null(strstr(told.out, "\nm ")); /* what is deleted is no data */
    stub_close(&stub);
}

/* Those with settings are known at once. Others take a look at all partitions: who wants it says
 * so. */
TEST(test_the_list_is_quick)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "namespaces", "list", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "\napp ");
    assert_null(strstr(told.out, "\nn "));
    assert_has(told.err, "use --all to include the others");
    stub_close(&stub);
}

TEST(test_an_empty_listing_says_why)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "kv", "ls", "nn", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "no keys in namespace \"nn\"; did you mean \"n\"?");
    stub_close(&stub);
}

TEST(test_an_archive_of_nothing_is_none)
{
    char name[] = "/tmp/gossamer-bak-XXXXXX";
    struct stub stub;
    struct told told;

    close(mkstemp(name));
    unlink(name);
    stub_open(&stub);
    tool(&told, "backup", name, "--ns", "nn", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_NOT_FOUND);
    assert_has(told.err, "namespace \"nn\" is empty");
    assert_has(told.err, "did you mean \"n\"?");
    assert_null(strstr(told.err, "8/8")); /* not all partitions were read to find out */
    assert_int_not_equal(access(name, F_OK), 0);
    tool(&told, "backup", name, "--addr", stub.addr, NULL);
    tool(&told, "restore", name, "--ns", "nn", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_NOT_FOUND);
    assert_has(told.err, "the backup does not contain namespace \"nn\"");
    unlink(name);
    stub_close(&stub);
}

TEST(test_names)
{
    json_t *names = json_pack("{s:b,s:b}", "shop", 1, "app", 1);
    char hint[CLI_HINT_MAX];

    assert_string_equal(cli_near_name("shpo", names, hint), "did you mean \"shop\"?");
    assert_string_equal(cli_near_name("other", names, hint),
                        "these namespaces have keys: shop, app");
    json_object_clear(names);
    assert_null(cli_near_name("other", names, hint));
    json_decref(names);
}
