#include "test.h"
#include "bytes.h"
#include "config/host_yaml.h"
#include "scratch.h"

/* Reads a text and returns what is wrong with it; the caller frees. */
static char *problems_of(const char *text)
{
    struct host_config *config = host_config_new();
    char *copy;

    host_yaml_text(config, slice_text(text), "f");
    copy = strdup(host_problems_text(&config->problems));
    host_config_delete(config);
    return copy;
}

static void expect(const char *text, const char *problems)
{
    char *found = problems_of(text);

    assert_string_equal(found, problems);
    free(found);
}

TEST(test_every_problem_in_one_run)
{
    expect("defaults:\n  replicsa: 3\nhttp: { idle_timeout: 60, value_max: 9GiB }\nmesh: hello\n",
           "f:2:3: error: unknown key \"replicsa\" (did you mean \"replicas\"?)\n"
           "    2 |   replicsa: 3\n"
           "      |   ^~~~~~~~\n"
           "f:3:23: error: http.idle_timeout: a duration needs a unit: write it as 250ms, 2s, 5m, "
           "1h or 7d\n"
           "    3 | http: { idle_timeout: 60, value_max: 9GiB }\n"
           "      |                       ^~\n"
           "f:3:38: error: http.value_max: must be from 1KiB to 8MiB\n"
           "    3 | http: { idle_timeout: 60, value_max: 9GiB }\n"
           "      |                                      ^~~~\n"
           "f:4:1: error: \"mesh\" is a group: indent its settings below it\n"
           "    4 | mesh: hello\n"
           "      | ^~~~\n");
}

TEST(test_not_yaml)
{
    char *found = problems_of("node: {name: a\n  }}\n");

    assert_non_null(strstr(found, "f:2:4: error: "));
    free(found);
    found = problems_of("node: {name: a, name: b}\n");
    assert_non_null(strstr(found, "f:1:17: error: duplicate key"));
    free(found);
    found = problems_of("- a\n- b\n");
    assert_non_null(strstr(found, "error: expected settings"));
    free(found);
}

TEST(test_values_of_another_shape)
{
    char *found = problems_of("node: { name: [a], zone: &z q, host: *z }\n");

    assert_non_null(strstr(found, "expected a single value"));
    assert_non_null(strstr(found, "aliases are not allowed"));
    free(found);
}

TEST(test_nothing_is_a_configuration)
{
    expect("", "");
    expect("# nothing but words\n", "");
    expect("---\n", "");
    expect("node:\nmesh: ~\nhttp: { value_max: ~ }\n", "");
    expect("http:\n  value_max:\n", "f:2:3: warning: http.value_max has no value and is ignored\n"
                                    "    2 |   value_max:\n"
                                    "      |   ^~~~~~~~~\n");
}

/* What an editor did to a file does not change what it says. */
TEST(test_a_name_in_any_encoding)
{
    static const struct {
        const char *bytes;
        size_t size;
    } texts[] = {
#define TEXT(literal) {literal, sizeof(literal) - 1}
        TEXT("# f\xfcr \x85 \xe9\nnode: { name: good } # \xc2\n"),  /* Latin-1 */
        TEXT("# \xcf\xf0\xe8\xe2\xe5\xf2\nnode: { name: good }\n"), /* cp1251 */
        TEXT("# \x83\x5c\x95\x7c\nnode: { name: good }\n"),         /* Shift-JIS */
        TEXT("# \xc4\xe3\xba\xc3\nnode: { name: good }\n"),         /* GBK */
        TEXT("\xef\xbb\xbfnode: { name: good }\r\n"),               /* Windows */
        TEXT("#\rnode: { name: good }\r"),
        TEXT("\xff\xfe{\0n\0o\0d\0e\0.\0n\0a\0m\0e\0:\0 \0g\0o\0o\0d\0}\0"),
#undef TEXT
    };

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct host_config *config = host_config_new();

        host_yaml_text(config, slice_of(texts[i].bytes, texts[i].size), "f");
        assert_string_equal(host_problems_text(&config->problems), "");
        assert_string_equal(host_config_text(config, SETTING_NODE_NAME), "good");
        host_config_delete(config);
    }
    expect("mesh:\n  secret_file: \"/\xc3\xa9\xe9\" # \xe9\n",
           "f:2:19: error: this character is not UTF-8: save the file as UTF-8\n"
           "    2 |   secret_file: \"/\xc3\xa9\xef\xbf\xbd\" # \xef\xbf\xbd\n"
           "      |                   ^\n");
    expect("n\xe9: 1\n", "f:1:2: error: this character is not UTF-8: save the file as UTF-8\n"
                         "    1 | n\xef\xbf\xbd: 1\n"
                         "      |  ^\n");
}

/* A byte that is no UTF-8, put anywhere, is refused or changes nothing. */
TEST(test_a_stray_byte_anywhere)
{
    static const char text[] = "# a\nnode: { name: n1 } # b\nmesh:\n  # c\n  seeds: [\"a:1\", b]\n"
                               "  secret_file: 'x#y'\nlog:\n  level: warn # d\n\n";
    static const char bytes[] = "\x80\x85\xa0\xc3\xe9\xfc\xff";

    for (size_t at = 0; at < sizeof text; at++)
        for (const char *byte = bytes; *byte != 0; byte++) {
            struct host_config *config = host_config_new();
            char spoilt[sizeof text + 1];

            memcpy(spoilt, text, at);
            spoilt[at] = *byte;
            memcpy(spoilt + at + 1, text + at, sizeof text - at);
            host_yaml_text(config, slice_of(spoilt, sizeof text), "f");
            if (config->problems.errors == 0) {
                assert_string_equal(host_config_text(config, SETTING_NODE_NAME), "n1");
                assert_int_equal(config->values[SETTING_MESH_SEEDS].count, 2);
                assert_string_equal(config->values[SETTING_MESH_SEEDS].items[0], "a:1");
                assert_string_equal(config->values[SETTING_MESH_SEEDS].items[1], "b");
                assert_string_equal(host_config_text(config, SETTING_MESH_SECRET_FILE), "x#y");
                assert_string_equal(host_config_text(config, SETTING_LOG_LEVEL), "warn");
            }
            host_config_delete(config);
        }
}

/* Whatever stands behind what was read is read too, or refused. */
TEST(test_nothing_is_passed_over)
{
    expect("node: { name: a }\n---\nlog: { level: debug }\n",
           "f:2:1: error: a second YAML document begins here: remove the \"---\" or \"...\" "
           "between the settings\n"
           "    2 | ---\n"
           "      | ^\n");
    expect("---\nnode: { name: a }\n---\n...\n", "");
    expect("{ node: { name: a } } b\n", "f:1:23: error: missing document start\n"
                                        "    1 | { node: { name: a } } b\n"
                                        "      |                       ^\n");
    expect("node: { name: a }\nnode.name: b\n", "f:2:1: error: node.name is set twice\n"
                                                "    2 | node.name: b\n"
                                                "      | ^~~~~~~~~\n");
    expect("node:\n\tname: a\n", "f:2:1: error: tab character may not be used as indentation\n"
                                 "    2 | \tname: a\n"
                                 "      | ^\n");
}

TEST(test_why_a_key_is_unknown)
{
    expect("mesh:\nseeds: [a]\n",
           "f:2:1: error: unknown key \"seeds\" here (did you mean \"mesh.seeds\"?)\n"
           "    2 | seeds: [a]\n"
           "      | ^~~~~\n");
    expect("node: { \xc2\xa0name: a }\n",
           "f:1:9: error: unknown key \"\xc2\xa0name\": it contains a non-ASCII character, which "
           "may look like a space or a letter\n"
           "    1 | node: { \xc2\xa0name: a }\n"
           "      |         ^~~~~\n");
}

TEST(test_strict)
{
    struct host_config *config = host_config_new();

    host_yaml_text(config, slice_text("nodes: {}\nstrict: false\n"), "f");
    assert_int_equal(config->problems.errors, 0);
    assert_int_equal(config->problems.warnings, 1);
    host_config_delete(config);
}

TEST(test_values)
{
    struct host_config *config = host_config_new();

    host_yaml_text(config,
                   slice_text("mesh: { seeds: [a, \"b:1\"], listen: 127.0.0.1:1 }\n"
                              "http:\n  listen:\n    - \"127.0.0.1:2\"\n    - unix:/tmp/s\n"),
                   "f");
    assert_string_equal(host_problems_text(&config->problems), "");
    assert_int_equal(config->values[SETTING_MESH_SEEDS].count, 2);
    assert_string_equal(config->values[SETTING_MESH_SEEDS].items[1], "b:1");
    assert_string_equal(host_config_text(config, SETTING_MESH_LISTEN), "127.0.0.1:1");
    assert_int_equal(config->values[SETTING_HTTP_LISTEN].count, 2);
    assert_string_equal(config->values[SETTING_HTTP_LISTEN].from, "f");
    host_config_delete(config);
}

TEST(test_tags)
{
    static const char *const texts[] = {"node: { tags: { role: db, rack: 3 } }",
                                        "node:\n  tags: [role=db, rack=3]\n"};
    char many[400];

    for (unsigned i = 0; i < 2; i++) {
        struct host_config *config = host_config_new();

        host_yaml_text(config, slice_text(texts[i]), "f");
        assert_string_equal(host_problems_text(&config->problems), "");
        assert_int_equal(config->values[SETTING_NODE_TAGS].count, 2);
        assert_string_equal(config->values[SETTING_NODE_TAGS].items[0], "role=db");
        assert_string_equal(config->values[SETTING_NODE_TAGS].items[1], "rack=3");
        host_config_delete(config);
    }
    (void)snprintf(many, sizeof many, "node: { tags: { a: %0200d, b: %060d } }", 1, 2);
    for (unsigned i = 0; i < 2; i++) {
        struct host_config *config = host_config_new();

        host_yaml_text(config, slice_text(i ? many : "node: { tags: [role] }"), "f");
        assert_int_equal(config->problems.errors, 1);
        assert_non_null(strstr(host_problems_text(&config->problems),
                               i ? "more than 256 bytes in total" : "expected key=value"));
        host_config_delete(config);
    }
}

/* Whatever stands in a file, reading it ends. */
TEST(test_every_prefix)
{
    static const char text[] = "node: { name: \"a\\x41\", tags: {x: !!int 1} }\nmesh:\n  seeds: "
                               "[&a b, *a, {c: d}]\n? {k: v}\n: |\n  block\n...\n";

    for (size_t size = 0; size < sizeof text; size++) {
        char prefix[sizeof text] = "";

        memcpy(prefix, text, size);
        free(problems_of(prefix));
    }
}

TEST(test_files)
{
    struct host_config *config = host_config_new();
    char scratch[SCRATCH_SIZE], path[SCRATCH_SIZE + 16];
    FILE *file;

    scratch_make(scratch);
    snprintf(path, sizeof path, "%s/c.yaml", scratch);
    host_yaml_file(config, path);
    assert_int_equal(config->problems.errors, 1); /* not there */
    file = fopen(path, "w");
    fputs("node: { name: filed }\n", file);
    fclose(file);
    host_yaml_file(config, path);
    assert_int_equal(config->problems.errors, 1);
    assert_string_equal(host_config_text(config, SETTING_NODE_NAME), "filed");
    file = fopen(path, "w");
    fwrite("a: \0b", 1, 5, file);
    fclose(file);
    host_yaml_file(config, path);
    assert_int_equal(config->problems.errors, 2);
    assert_int_equal(config->problems.warnings, 0);
    fclose(fopen(path, "w"));
    host_yaml_file(config, path);
    assert_int_equal(config->problems.warnings, 1); /* empty */
    host_yaml_file(config, "/dev/null");
    assert_int_equal(config->problems.warnings, 1);
    host_config_delete(config);
    scratch_remove(scratch);
}
