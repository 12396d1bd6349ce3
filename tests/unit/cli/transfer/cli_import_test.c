/* Importing: every record stored and read back; what differs or fails is told. */
#include "cli_fixture.h"

static void import_file(char name[32], const char *text)
{
    int fd;

    snprintf(name, 32, "/tmp/gossamer-cli-XXXXXX");
    fd = mkstemp(name);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
}

TEST(test_store_and_verify)
{
    char name[32];
    struct stub stub;
    struct told told;

    import_file(name, "Package: a\nV: 1\n\nPackage: b\nV: 2\n\nPackage: c\nV: 3\n");
    stub_open(&stub);
    tool(&told, "kv", "import", name, "--verify", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "stored 3 of 3 records in namespace packages,");
    assert_has(told.err, "importing into the namespace packages; choose another with --ns");
    assert_has(told.out, "verified 3 of 3 records");
    tool(&told, "kv", "get", "packages/b", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, "Package: b\nV: 2");
    stub_close(&stub);
    unlink(name);
}

/* Whole lines used to become keys and values. */
TEST(test_a_table_is_no_lines)
{
    char name[32];
    struct stub stub;
    struct told told;

    import_file(name, "key;name\r\na;\"x; \"\"y\"\"\"\r\n");
    stub_open(&stub);
    tool(&told, "kv", "import", name, "--ns", "app", "--verify", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "verified 1 of 1 records");
    tool(&told, "kv", "get", "app/a", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, "x; \"y\"");
    unlink(name);
    import_file(name, "sku,price\nb,1\n");
    tool(&told, "kv", "import", name, "--ns", "app", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    tool(&told, "kv", "get", "app/b", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_NOT_FOUND);
    stub_close(&stub);
    unlink(name);
}

TEST(test_replaced_records_are_counted)
{
    char name[32];
    struct stub stub;
    struct told told;

    import_file(name, "key,n\na,1\na,2\ntwins,3\na,4\n");
    stub_override = (struct stub_override){"PUT /v1/kv/app/twins", "204 No Content", "", NULL};
    stub_open(&stub);
    stub_override.request = NULL;
    tool(&told, "kv", "import", name, "--ns", "app", "--replace", "--addr", stub.addr, NULL);
    assert_has(told.out, "stored 2 of 4 records");
    assert_has(told.out, "2 records were replaced by a later record with the same key\n"
                         "1 key already had a value");
    tool(&told, "kv", "import", name, "--ns", "app", "--replace", "-o", "json", "--addr", stub.addr,
         NULL);
    assert_has(told.out, "\"duplicates\":2,\"existing\":1}");
    stub_close(&stub);
    unlink(name);
}

TEST(test_differences_and_failures_are_told)
{
    char name[32];
    struct stub stub;
    struct told told;

    import_file(name, "good\t1\nliar\t2\n");
    stub_open(&stub);
    tool(&told, "kv", "import", name, "--verify", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_PARTIAL);
    assert_has(told.err, "packages/liar");
    assert_has(told.err, "the value differs");
    unlink(name);
    import_file(name, "quorum\t1\n");
    tool(&told, "kv", "import", name, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "(503): 1 of 2"); /* the peer's own word */
    tool(&told, "kv", "import", name, "--connections", "0", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    unlink(name);
    tool(&told, "kv", "import", name, "--addr", stub.addr, NULL);
    assert_has(told.err, "cannot read");
    stub_close(&stub);
}

TEST(test_a_failover_reports_what_each_peer_did)
{
    char name[32], both[200], expected[200];
    struct stub down, busy, full;
    struct told told;

    import_file(name, "a\t1\n");
    stub_override = (struct stub_override){"PUT /v1/kv/app/a", "503 Failed", "", NULL};
    stub_open(&busy);
    stub_override = (struct stub_override){"PUT /v1/kv/app/a", "204 No Content", "", NULL};
    stub_open(&full);
    stub_open(&down);
    stub_close(&down);
    snprintf(expected, sizeof(expected), "%s: refused (503)", busy.addr);
    for (int i = 0; i < 2; i++) {
        snprintf(both, sizeof(both), "%s,%s", i ? down.addr : busy.addr, i ? busy.addr : down.addr);
        tool(&told, "kv", "import", name, "--ns", "app", "--addr", both, NULL);
        assert_has(told.err, expected);
    }
    snprintf(both, sizeof(both), "%s,%s", down.addr, full.addr);
    tool(&told, "kv", "import", name, "--ns", "app", "--addr", both, NULL);
    assert_has(told.out, "1 key already had a value");
    snprintf(both, sizeof(both), "%s,%s", busy.addr, full.addr);
    tool(&told, "kv", "import", name, "--ns", "app", "-o", "json", "--addr", both, NULL);
    assert_has(told.out, "\"existing\":0,\"repeated\":1}");
    stub_close(&busy);
    stub_close(&full);
    unlink(name);
}

/* It used to count on to the last record, as if they were being stored. */
TEST(test_an_import_ends_with_its_peer)
{
    char name[32], text[4096] = "";
    struct stub stub;
    struct told told;

    for (int i = 0; i < 500; i++)
        snprintf(text + strlen(text), sizeof(text) - strlen(text), "k%d\t1\n", i);
    import_file(name, text);
    stub_open(&stub);
    stub_close(&stub); /* nobody listens there any more */
    tool(&told, "kv", "import", name, "--connections", "4", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_UNREACHABLE);
    assert_has(told.out, "stored 0 of 500 records");
    assert_has(told.err, "no peer is responding: packages/k0 at ");
    assert_null(strstr(told.err, "500/500"));
    unlink(name);
}
