/* What fits where the cursor stands: commands, options and their words out of the tables, names
 * from the peer. */
#include "cli_fixture.h"

static struct stub stub;

FIXTURE(set_up)
{
    stub_open(&stub);
    return setenv("GOSSAMER_ADDR", stub.addr, 1);
}

FIXTURE(tear_down)
{
    stub_close(&stub);
    return unsetenv("GOSSAMER_ADDR");
}

/* Completes the last of these words. */
#define EXPECT(shown, ...)                                                                         \
    do {                                                                                           \
        struct told told;                                                                          \
                                                                                                   \
        tool(&told, "completion", "bash", "--", __VA_ARGS__, NULL);                                \
        assert_int_equal(told.code, CLI_DONE);                                                     \
        assert_string_equal(told.out, shown);                                                      \
        assert_string_equal(told.err, "");                                                         \
    } while (0)

TEST_WITH(test_commands, set_up, tear_down)
{
    EXPECT("undrain\tundo drain\nunblock\tundo block\n", "un");
    EXPECT("get\tkv get\n", "ge");
    EXPECT("pause\tpause a bulk delete or a data transfer\n", "jobs", "pa");
    EXPECT("events\tshow the peer's recent events\n", "help", "ev");
    EXPECT("", "nothing", "");
}

TEST_WITH(test_every_command_is_offered, set_up, tear_down)
{
    const struct cli_command *command;

    for (unsigned i = 0; (command = cli_command_at(i)); i++) {
        const char *last = strrchr(command->words, ' ');
        char word[64], group[64], *inner = group, *outer;
        struct told told;

        snprintf(word, sizeof(word), "%s\t", last ? last + 1 : command->words);
        snprintf(group, sizeof(group), "%.*s", last ? (int)(last - command->words) : 0,
                 command->words);
        outer = strsep(&inner, " ");
        if (inner)
            tool(&told, "completion", "zsh", "--", outer, inner, "", NULL);
        else if (last)
            tool(&told, "completion", "zsh", "--", outer, "", NULL);
        else
            tool(&told, "completion", "zsh", "--", "", NULL);
        assert_has(told.out, word);
    }
}

TEST_WITH(test_options, set_up, tear_down)
{
    EXPECT("--consistency\thow many replicas must respond\n"
           "--context\tcausal context (ETag) of the values that this write replaces\n",
           "kv", "put", "app/a", "--con");
    EXPECT("--context\tcausal context (ETag) of the values that this write replaces\n", "put",
           "--consistency", "one", "--con");
    EXPECT("one\t\n", "kv", "get", "--consistency", "o");
    EXPECT("--consistency=quorum\t\n", "kv", "get", "--consistency=q");
    EXPECT("table\t\nwide\t\njson\t\n", "status", "-o", "");
    EXPECT("", "curl", "--data", "");
    EXPECT("--version\tprint the version of this program\n", "--ver");
}

TEST_WITH(test_choices, set_up, tear_down)
{
    EXPECT("true\t\nfalse\t\n", "crdt", "flag", "app/on", "");
    EXPECT("remove=\t\n", "ring", "preview", "add=1", "re");
    EXPECT("", "crdt", "flag", "app/on", "true", "");
}

TEST_WITH(test_settings, set_up, tear_down)
{
    EXPECT("conflict=siblings\t\nconflict=lww\t\nconflict=strong\t\n", "namespaces", "set", "app",
           "conf");
    EXPECT("ttl=\t\n", "namespaces", "set", "app", "conflict=lww", "t");
}

TEST_WITH(test_files, set_up, tear_down)
{
    EXPECT(COMPLETE_FILES "\n", "backup", "");
    EXPECT(COMPLETE_FILES "\n", "status", "--ca-file", "/e");
    EXPECT(COMPLETE_FILES "\n", "lock", "app/x", "--", "make", "");
}

TEST_WITH(test_names_of_the_peer, set_up, tear_down)
{
    EXPECT("peer-1\talive\n", "forget", "");
    EXPECT("join-peer-4\trunning\n", "jobs", "pause", "j");
    EXPECT("web\t\n", "services", "w");
    EXPECT("web-80\tweb\n", "service", "drain", "web-8");
    EXPECT("00000000000000ab\tci\n", "token", "revoke", "");
    EXPECT("app/a\t\n", "get", "app/");
    EXPECT("", "forget", "--addr", "unix:/nowhere/api.sock", "");
}

/* Peers count namespaces: none is missing because another one is large. */
TEST_WITH(test_all_namespaces, set_up, tear_down)
{
    setenv("GOSSAMER_TOKEN", "counts", 1);
    EXPECT("app/\t\nn/\t\n", "get", "");
    EXPECT("n\t\n", "namespaces", "show", "n");
    unsetenv("GOSSAMER_TOKEN");
}
