/* Arguments: distances, durations, options, what is said about mistakes. */
#include "cli_fixture.h"

TEST(test_distance)
{
    assert_int_equal(cli_distance("", ""), 0);
    assert_int_equal(cli_distance("abc", ""), 3);
    assert_int_equal(cli_distance("members", "memebrs"), 1);
    assert_int_equal(cli_distance("kv get", "kv gt"), 1);
    assert_int_equal(cli_distance("kitten", "sitting"), 3);
}

TEST(test_durations)
{
    long ms = 0;

    assert_true(cli_duration_ms("250ms", &ms));
    assert_int_equal(ms, 250);
    assert_true(cli_duration_ms("30s", &ms));
    assert_int_equal(ms, 30000);
    assert_true(cli_duration_ms("7d", &ms)); /* as long as a lock may be held */
    assert_int_equal(ms, 604800000);
    assert_false(cli_duration_ms("8d", &ms));
    assert_true(cli_duration_ms("5m", &ms));
    assert_int_equal(ms, 300000);
    assert_false(cli_duration_ms("30", &ms));
    assert_false(cli_duration_ms("s", &ms));
    assert_false(cli_duration_ms("-1s", &ms));
    assert_false(cli_duration_ms("99999999999s", &ms));
    assert_false(cli_duration_ms("9999h", &ms));
}

TEST(test_sizes)
{
    unsigned long bytes = 0;

    assert_true(cli_size("64MB", &bytes));
    assert_int_equal(bytes, 64000000);
    assert_true(cli_size("64MiB", &bytes));
    assert_int_equal(bytes, 64 << 20);
    assert_true(cli_size("2g", &bytes));
    assert_int_equal(bytes, 2l << 30);
    assert_true(cli_size("4096", &bytes));
    assert_int_equal(bytes, 4096);
    assert_false(cli_size("MB", &bytes));
    assert_false(cli_size("64 MB", &bytes));
    assert_false(cli_size("99999999999GB", &bytes));
}

TEST(test_keys)
{
    struct slice ns, key;

    assert_true(cli_split_key("app/a/b", &ns, &key));
    assert_int_equal(ns.size, 3);
    assert_int_equal(key.size, 3);
    assert_false(cli_split_key("app", &ns, &key));
    assert_false(cli_split_key("/a", &ns, &key));
    assert_false(cli_split_key("app/", &ns, &key));
}

TEST(test_mistakes_are_named)
{
    struct told told;

    tool(&told, "memebrs", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "did you mean \"gossamer members\"?");
    tool(&told, "kv", "gte", "a/b", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "did you mean \"gossamer kv get\"?");
    tool(&told, "members", "--adr", "x", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "did you mean \"--addr\"?");
    tool(&told, "members", "--limit", "3", NULL);
    assert_has(told.err, "does not accept --limit");
    tool(&told, "backup", "file", "--ns", "a", "--ns", "b", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "--ns can be given only once");
    tool(&told, "members", "-o", "xml", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "members", "-o", NULL);
    assert_has(told.err, "requires a value");
    tool(&told, "kv", "get", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "usage: gossamer kv get NS/KEY");
    tool(&told, "members", "--timeout", "soon", NULL);
    assert_has(told.err, "invalid duration");
    tool(&told, "gte", "app/a", NULL);
    assert_has(told.err, "unknown command \"gte\"");
    assert_has(told.err, "did you mean \"gossamer get\"?");
    tool(&told, "gett", "app/a", NULL); /* nearer than rtt */
    assert_has(told.err, "did you mean \"gossamer get\"?");
    tool(&told, "delete", "app/a", NULL);
    assert_has(told.err, "did you mean \"gossamer kv del\"?");
    tool(&told, "kv", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.out, "kv import");
}

/* Nobody is asked: 5 could be anything. */
TEST(test_a_time_has_a_unit)
{
    struct told told;

    tool(&told, "put", "app/a", "1", "--ttl", "5", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "--ttl 5 has no unit");
    assert_has(told.err, "30s, 5m, 12h or 7d");
    tool(&told, "lock", "s/a", "--wait", "30", "--", "true", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "--wait 30 has no unit");
}

TEST(test_short_forms)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "set", "app/a", "1", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "get", "app/a", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, "1");
    tool(&told, "ls", "app", "--addr", stub.addr, NULL);
    assert_has(told.out, "KEY");
    tool(&told, "del", "app/a", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "get", "--help", NULL);
    assert_has(told.out, "usage: gossamer kv get");
    tool(&told, "--version", NULL); /* no peer is asked */
    assert_int_equal(told.code, CLI_DONE);
    assert_string_equal(told.out, "gossamer " GOSSAMER_VERSION "\n");
    stub_close(&stub);
}

TEST(test_peers_of_hints)
{
    assert_string_equal(cli_peer_name("peer-6~9cdc5739"), "9cdc5739");
    assert_string_equal(cli_peer_name("peer-6"), "peer-6");
    assert_string_equal(cli_peer_name("a~xyz1"), "a~xyz1");
}

TEST(test_help_shows_the_meaning_for_one_command)
{
    static const char *const others[] = {"import", "restore", "route add",
                                         "forget", "del ",    "lock"};
    const struct cli_command *command;
    struct told told;

    for (unsigned i = 0; (command = cli_command_at(i)); i++)
        for (unsigned option = 0; option < OPTION_COUNT; option++) {
            struct cli_option_row row = cli_option_for(command, option);

            if (option != OPTION_VERSION) /* it takes a value only after a command */
                assert_int_equal(!row.value, !cli_options[option].value);
            if (!(command->options >> option & 1) || option == OPTION_FENCE)
                continue;
            for (size_t j = 0; j < sizeof(others) / sizeof(others[0]); j++)
                if (strstr(row.help, others[j]) &&
                    strncmp(others[j], command->words + (strncmp(command->words, "kv ", 3) ? 0 : 3),
                            3) != 0)
                    fail_msg("%s --%s: %s", command->words, row.name, row.help);
        }
    tool(&told, "restore", "--help", NULL);
    assert_has(told.out, "--key NS/KEY                     restore only this key\n");
}
