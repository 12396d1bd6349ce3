/* host_manual_test.c: the settings and the command line of gossamerd, as the manual lists them, are
 * those of the code. */
#include <inttypes.h>

#include "test.h"
#include "config/host_args.h"
#include "config/host_config.h"
#include "page.h"
#include "launch/host_manual.h"

/* As people type it. */
static const char *spell_plain(uint64_t number)
{
    static char texts[2][24];
    static unsigned last;

    snprintf(texts[++last % 2], sizeof texts[0], "%" PRIu64, number);
    return texts[last % 2];
}

static const char *setting_range(const struct host_setting *setting)
{
    static char text[128];
    const char *(*spell)(uint64_t) = setting->kind == KIND_DURATION ? page_time
                                     : setting->kind == KIND_SIZE || setting->kind == KIND_RATE
                                         ? page_size
                                         : spell_plain;

    switch (setting->kind) {
    case KIND_BOOL:
        return "`true`, `false`";
    case KIND_CHOICE:
        snprintf(text, sizeof text, "`%s`", setting->choices);
        return text;
    case KIND_SIZE:
    case KIND_RATE:
    case KIND_DURATION:
    case KIND_COUNT:
    case KIND_POWER:
        snprintf(text, sizeof text, "%s to %s%s%s%s", spell(setting->low), spell(setting->high),
                 setting->kind == KIND_RATE ? " per second" : "", setting->choices[0] ? ", " : "",
                 setting->choices);
        return text;
    case KIND_SHARE:
        return "0 to 1";
    case KIND_WEIGHT:
        return "0 to 64";
    case KIND_LIST:
    case KIND_ADDRESSES:
    case KIND_SEEDS:
    case KIND_TAGS:
    case KIND_NETWORKS:
    case KIND_PORTS:
        return "a list";
    case KIND_URL:
        return "a URL";
    case KIND_PATH:
        return "a path";
    case KIND_NAME:
    case KIND_LABEL:
    case KIND_TEXT:
    case KIND_ANY:
        return "";
    }
    return "";
}

TEST(test_settings)
{
    struct page page;

    page_begin(&page, "docs/reference/settings.md",
               "| Setting | Default | Values | Takes effect | Description |");
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        const struct host_setting *setting = host_setting((enum host_setting_id)i);
        char key[80], initial[80] = "";

        snprintf(key, sizeof key, "`%s`", setting->key);
        if (setting->initial[0])
            snprintf(initial, sizeof initial, "`%s`", setting->initial);
        page_row(&page, key, initial, setting_range(setting),
                 setting->flags & SETTING_BORN      ? "cluster creation"
                 : setting->flags & SETTING_RESTART ? "restart"
                                                    : "reload",
                 setting->help, NULL);
    }
    page_end(&page);
}

TEST(test_command_line)
{
    struct page page;

    page_begin(&page, "docs/reference/commands.md",
               "Example: two peers of one cluster on this machine.");
    host_args_help(page.out);
    page_end(&page);
}

/* The packages install this file as /etc/gossamer/gossamer.yaml. */
TEST(test_example_file)
{
    struct page page;

    page_begin(&page, "configs/gossamer.example.yaml",
               "# Every setting of gossamerd, with its default value. No setting is required.");
    host_config_example(page.out);
    page_end(&page);
}

/* What a function prints. */
static const char *printed(void (*print)(FILE *out), const char *shell)
{
    static char *text;
    size_t size;
    FILE *out;

    free(text);
    out = open_memstream(&text, &size);
    if (print)
        print(out);
    else
        assert_true(host_completion(out, shell));
    fclose(out);
    return text;
}

TEST(test_manual_page)
{
    const char *text;

    setenv("SOURCE_DATE_EPOCH", "86400", 1);
    text = printed(host_manual, NULL);
    unsetenv("SOURCE_DATE_EPOCH");
    assert_non_null(strstr(text, ".TH GOSSAMERD 8 \"1970-01-02\""));
    assert_non_null(strstr(text, "\n\\fBkeygen\\fR \\fI[FILE]\\fR\n"));
    assert_non_null(strstr(text, "\n\\fB\\-\\-data\\fR \\fIDIR\\fR\n"));
    assert_non_null(strstr(text, "\n\\fBnode.name\\fR\n"));
}

TEST(test_completions)
{
    assert_non_null(strstr(printed(NULL, "bash"), " run demo config keygen "));
    assert_non_null(strstr(printed(NULL, "zsh"), " --data "));
    assert_non_null(strstr(printed(NULL, "fish"), "complete -c gossamerd -l data -r\n"));
    assert_false(host_completion(stdout, "tcsh"));
}
