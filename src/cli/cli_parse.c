/* cli_parse.c: from arguments to a command, its arguments and options, and did-you-mean. */
#include "cli_room.h"

#include <stdlib.h>

#define DURATION_MAX_MS 604800000ul /* a week, as leases */
#define WORD_MAX 63                 /* bytes of a word compared for did-you-mean */

unsigned cli_distance(const char *a, const char *b)
{
    return strlen(a) > WORD_MAX || strlen(b) > WORD_MAX ? WORD_MAX : text_slips(a, b);
}

/* cli_near returns the candidate closest to `word`, NULL if none is near. `at` yields them. */
static const char *cli_near(const char *word, const char *(*at)(unsigned index))
{
    const char *best = NULL;
    unsigned best_distance = strlen(word) < 4 ? 2 : 3; /* below: near enough */

    for (unsigned i = 0; at(i); i++) {
        unsigned distance = cli_distance(word, at(i));

        if (distance < best_distance) {
            best_distance = distance;
            best = at(i);
        }
    }
    return best;
}

bool cli_number(const char *text, unsigned long max, unsigned long *number)
{
    unsigned long value = 0;

    if (!*text)
        return false;
    for (; *text; text++) {
        if (*text < '0' || *text > '9' || value > max / 10)
            return false;
        value = value * 10 + (unsigned long)(*text - '0');
    }
    *number = value;
    return value <= max;
}

/* A suffix of a number, and its factor. A NULL name ends a list of them. */
struct parse_unit {
    const char *name;
    unsigned long factor;
};

static bool parse_with_unit(const char *text, const struct parse_unit *unit,
                            int (*compare)(const char *, const char *), unsigned long *value)
{
    struct slice rest = slice_text(text);
    uint64_t number;
    size_t digits = text_take_digits(&rest, &number);

    while (unit->name && compare(text + digits, unit->name) != 0)
        unit++;
    if (digits == 0 || digits > 11 || !unit->name || number > LONG_MAX / unit->factor)
        return false;
    *value = number * unit->factor;
    return true;
}

bool cli_size(const char *text, unsigned long *bytes)
{
    static const struct parse_unit units[] = {{"", 1},
                                              {"k", 1ul << 10},
                                              {"m", 1ul << 20},
                                              {"g", 1ul << 30},
                                              {"kib", 1ul << 10},
                                              {"mib", 1ul << 20},
                                              {"gib", 1ul << 30},
                                              {"kb", 1000},
                                              {"mb", 1000000},
                                              {"gb", 1000000000},
                                              {NULL, 0}};

    return parse_with_unit(text, units, strcasecmp, bytes);
}

bool cli_duration_ms(const char *text, long *ms)
{
    long parsed;

    if (!cli_long_duration_ms(text, &parsed) || parsed > (long)DURATION_MAX_MS)
        return false;
    *ms = parsed;
    return true;
}

bool cli_long_duration_ms(const char *text, long *ms)
{
    static const struct parse_unit units[] = {{"ms", 1},      {"s", 1000},     {"m", 60000},
                                              {"h", 3600000}, {"d", 86400000}, {NULL, 0}};
    unsigned long value;

    if (!parse_with_unit(text, units, strcmp, &value))
        return false;
    *ms = (long)value;
    return true;
}

const char *cli_peer_name(const char *text)
{
    const char *id = strrchr(text, '~');
    size_t size = id ? strlen(id + 1) : 0;

    return size >= 4 && strspn(id + 1, "0123456789abcdef") == size ? id + 1 : text;
}

json_t *cli_comma_list(const char *text)
{
    json_t *list = json_array();

    while (text && *text) {
        size_t size = strcspn(text, ",");

        (void)json_array_append_new(list, json_stringn(text, size));
        text += size + (text[size] == ',');
    }
    return list;
}

int cli_argument_key(const struct cli *cli, struct slice *ns, struct slice *key)
{
    if (cli_split_key(cli->arguments[0], ns, key))
        return CLI_DONE;
    return cli_fail(CLI_USAGE, cli->command->example, "expected NS/KEY, got \"%s\"",
                    cli->arguments[0]);
}

bool cli_split_key(const char *text, struct slice *ns, struct slice *key)
{
    const char *slash = strchr(text, '/');

    if (!slash || slash == text || !slash[1])
        return false;
    *ns = slice_of(text, (size_t)(slash - text));
    *key = slice_text(slash + 1);
    return true;
}

/* --- parsing */

static const char *command_words_at(unsigned at)
{
    const struct cli_command *command = cli_command_at(at);

    return command ? command->words : NULL;
}

static const char *option_name_at(unsigned at)
{
    return at < OPTION_COUNT ? cli_options[at].name : NULL;
}

static const char *alias_word_at(unsigned at)
{
    return cli_aliases[at].word;
}

static const struct cli_alias *alias_of(const char *word)
{
    const struct cli_alias *alias = cli_aliases;

    while (alias->word && strcmp(alias->word, word) != 0)
        alias++;
    return alias->word ? alias : NULL;
}

/* "get" is "kv get": two words in place of one. */
static int parse_short(struct cli *cli)
{
    const struct cli_alias *alias = cli->argument_count ? alias_of(cli->arguments[0]) : NULL;

    if (!alias || !alias->is_short)
        return CLI_DONE;
    if (cli->argument_count == CLI_ARGUMENTS_MAX)
        return cli_fail(CLI_USAGE, NULL, "too many arguments (at most %u)", CLI_ARGUMENTS_MAX);
    memmove(cli->arguments + 1, cli->arguments, cli->argument_count * sizeof(cli->arguments[0]));
    cli->argument_count++;
    cli->arguments[0] = "kv";
    cli->arguments[1] = strchr(alias->command, ' ') + 1;
    return CLI_DONE;
}

/* Tells whether the words of a command are the first arguments, and how many they are. */
static unsigned command_fits(const struct cli_command *command, const struct cli *cli)
{
    const char *words = command->words;
    unsigned count = 0;

    for (;;) {
        size_t size = strcspn(words, " ");

        if (count == cli->argument_count || strlen(cli->arguments[count]) != size ||
            strncmp(words, cli->arguments[count], size) != 0)
            return 0;
        count++;
        if (!words[size])
            return count;
        words += size + 1;
    }
}

/* The command that was meant: by another word for it, or by letters. */
static const char *parse_near(const struct cli *cli, const char *words)
{
    bool is_kv = cli->argument_count > 1 && strcmp(cli->arguments[0], "kv") == 0;
    const struct cli_alias *alias = alias_of(cli->arguments[is_kv]);
    const char *near = alias ? alias->command : cli_near(words, command_words_at);
    const char *brief = cli_near(cli->arguments[0], alias_word_at);
    char two[2 * WORD_MAX + 2];

    if (!alias && near && brief && cli_distance(words, brief) < cli_distance(words, near))
        return brief;
    if (!near && cli->argument_count > 1) {
        snprintf(two, sizeof(two), "%.60s %.60s", cli->arguments[0], cli->arguments[1]);
        near = cli_near(two, command_words_at);
    }
    return near ? near : brief;
}

/* Lists the second words of the commands of a group. */
static void parse_group_hint(const char *group, char *hint, size_t capacity)
{
    size_t size = strlen(group);
    const char *separator = ": ";

    snprintf(hint, capacity, "the subcommands of `gossamer %s` are", group);
    for (unsigned i = 0; cli_command_at(i); i++) {
        const char *words = cli_command_at(i)->words;

        if (strncmp(words, group, size) != 0 || words[size] != ' ')
            continue;
        snprintf(hint + strlen(hint), capacity - strlen(hint), "%s%s", separator, words + size + 1);
        separator = ", ";
    }
}

static int parse_unknown(const struct cli *cli)
{
    char words[2 * WORD_MAX + 2], hint[3 * WORD_MAX];
    bool has_group = cli->argument_count > 1 && cli_group_first(cli->arguments[0]);
    const char *near;

    snprintf(words, sizeof(words), "%.60s%s%.60s", cli->arguments[0], has_group ? " " : "",
             has_group ? cli->arguments[1] : "");
    if (cli->argument_count > 2 && cli_group_first(words))
        snprintf(words, sizeof(words), "%.30s %.30s %.60s", cli->arguments[0], cli->arguments[1],
                 cli->arguments[2]);
    near = parse_near(cli, words);
    snprintf(hint, sizeof(hint), near ? "did you mean \"gossamer %s\"?" : "see gossamer --help%s",
             near ? near : "");
    if (has_group && !near)
        parse_group_hint(cli->arguments[0], hint, sizeof(hint));
    return cli_fail(CLI_USAGE, hint, "unknown command \"%s\"", words);
}

static int parse_option(struct cli *cli, const char *text, const char *next, bool *took_next)
{
    bool is_long = text[1] == '-';
    const char *name = text + (is_long ? 2 : 1), *equals = is_long ? strchr(name, '=') : NULL;
    size_t size = equals ? (size_t)(equals - name) : strlen(name);
    char word[WORD_MAX + 1], hint[2 * WORD_MAX];
    const char *near;

    *took_next = false;
    for (unsigned i = 0; i < OPTION_COUNT; i++) {
        const struct cli_option_row *row = &cli_options[i];
        bool is_it = is_long ? strlen(row->name) == size && strncmp(row->name, name, size) == 0
                             : row->letter && name[0] == row->letter && !name[1];
        /* After the name of a command, --version selects a version of a key. */
        const char *value =
            i == OPTION_VERSION && cli->argument_count > 0 && (equals || next) ? "ID" : row->value;

        if (!is_it)
            continue;
        if (!value && equals)
            return cli_fail(CLI_USAGE,
                            i == OPTION_PREFIX ? "write a space in place of the =" : NULL,
                            "--%s does not take a value", row->name);
        if (value && !equals && !next)
            return cli_fail(CLI_USAGE, NULL, "--%s requires a value: %s", row->name, value);
        *took_next = value && !equals;
        cli->options[i] = !value ? "" : equals ? equals + 1 : next;
        if (cli->given_count == CLI_GIVEN_MAX)
            return cli_fail(CLI_USAGE, NULL, "too many options (at most %u)", CLI_GIVEN_MAX);
        cli->given[cli->given_count++] = (struct cli_given){i, cli->options[i]};
        return CLI_DONE;
    }
    snprintf(word, sizeof(word), "%.*s", (int)(size < WORD_MAX ? size : WORD_MAX), name);
    near = cli_near(word, option_name_at);
    snprintf(hint, sizeof(hint), near ? "did you mean \"--%s\"?" : "see gossamer --help%s",
             near ? near : "");
    return cli_fail(CLI_USAGE, hint, "unknown option \"%.60s\"", text);
}

static int parse_words(struct cli *cli, int argc, char **argv)
{
    bool only_arguments = false, took_next;

    for (int i = 1; i < argc; i++) {
        if (!only_arguments && strcmp(argv[i], "--") == 0) {
            only_arguments = true;
        } else if (!only_arguments && argv[i][0] == '-' && argv[i][1] &&
                   !(argv[i][1] >= '0' && argv[i][1] <= '9') &&     /* -5 is a number */
                   !memchr(argv[i], '\n', strcspn(argv[i], "=")) && /* an SQL comment */
                   strncmp(argv[i], "-- ", 3) != 0) {
            int code = parse_option(cli, argv[i], i + 1 < argc ? argv[i + 1] : NULL, &took_next);

            if (code != CLI_DONE)
                return code;
            i += took_next;
        } else if (cli->argument_count == CLI_ARGUMENTS_MAX) {
            return cli_fail(CLI_USAGE, NULL, "too many arguments (at most %u)", CLI_ARGUMENTS_MAX);
        } else {
            cli->arguments[cli->argument_count++] = argv[i];
        }
    }
    return CLI_DONE;
}

/* A time without a unit could be anything. */
static int parse_check_times(const struct cli *cli)
{
    for (unsigned i = 0; i < OPTION_COUNT; i++) {
        const char *text = cli->options[i], *value = cli_options[i].value;

        if (text && value && strcmp(value, "TIME") == 0 && i != OPTION_AT &&
            (!text[0] || !text[strspn(text, "0123456789")]))
            return cli_fail(CLI_USAGE, CLI_SAY_TIME, "--%s %s has no unit", cli_options[i].name,
                            text);
    }
    return CLI_DONE;
}

/* The formats of a command are those in its help, such as table|wide|json. */
static int parse_check_output(const struct cli *cli)
{
    const char *output = cli->options[OPTION_OUTPUT];
    const char *at = cli_option_for(cli->command, OPTION_OUTPUT).value;
    char hint[120] = "";

    if (!output)
        return CLI_DONE;
    for (size_t size; *at; at += size + (at[size] == '|')) {
        size = strcspn(at, "|");
        if (slice_equal(slice_of(at, size), slice_text(output)))
            return CLI_DONE;
        snprintf(hint + strlen(hint), sizeof(hint) - strlen(hint), "%s`-o %.*s`",
                 !hint[0]   ? "use "
                 : at[size] ? ", "
                            : " or ",
                 (int)size, at);
    }
    return cli_fail(CLI_USAGE, hint, "unknown output format \"%s\"", output);
}

/* The last value of an option counts, so that a script can override its defaults. That is not so
 * for these options, because a user who repeats them expects every value to count. */
static int parse_check_repeats(const struct cli *cli)
{
    static const enum cli_option once[] = {
        OPTION_NS,   OPTION_KEY,        OPTION_VALUE,     OPTION_BUCKET, OPTION_TAGS,
        OPTION_PATH, OPTION_HTTP_CHECK, OPTION_TTL_CHECK, OPTION_TCP,    OPTION_FENCE};

    for (const struct cli_given *given = cli->given; given < cli->given + cli->given_count; given++)
        for (size_t i = 0; i < sizeof(once) / sizeof(*once); i++)
            if (given->option == once[i] && strcmp(given->value, cli->options[once[i]]) != 0)
                return cli_fail(CLI_USAGE, NULL, "--%s can be given only once",
                                cli_options[once[i]].name);
    return CLI_DONE;
}

static int parse_check_options(struct cli *cli)
{
    const char *output = cli->options[OPTION_OUTPUT], *addr = cli->options[OPTION_ADDR];

    for (unsigned i = 0; i < OPTION_COUNT; i++)
        if (cli->options[i] && !((cli->command->options | OPTIONS_COMMON) >> i & 1))
            return cli_fail(CLI_USAGE, NULL, "\"gossamer %s\" does not accept --%s",
                            cli->command->words, cli_options[i].name);
    if (parse_check_output(cli) != CLI_DONE || parse_check_times(cli) != CLI_DONE ||
        parse_check_repeats(cli) != CLI_DONE)
        return CLI_USAGE;
    cli->is_json = output && strcmp(output, "json") == 0;
    cli->is_wide = output && strcmp(output, "wide") == 0;
    cli->timeout_ms = 10000;
    if (cli->options[OPTION_TIMEOUT] &&
        !cli_duration_ms(cli->options[OPTION_TIMEOUT], &cli->timeout_ms))
        return cli_fail(CLI_USAGE, "use a duration such as 500ms, 10s or 1m, at most 7d",
                        "invalid duration \"%s\"", cli->options[OPTION_TIMEOUT]);
    if (!addr)
        addr = getenv("GOSSAMER_ADDR");
    cli->has_address = addr && addr[0];
    cli->addresses = cli->has_address ? addr : CLI_ADDRESS_DEFAULT;
    return CLI_DONE;
}

/* Help on a group of commands, or all; told unasked it is a mistake. */
static int parse_help(struct cli *cli)
{
    bool is_asked = cli->options[OPTION_HELP] != NULL;
    const char *group = cli->argument_count ? cli->arguments[0] : NULL;
    char two[2 * WORD_MAX + 2] = ""; /* a group of two words, such as "s3 key" */

    cli->command = NULL;
    if (cli->argument_count == 2)
        snprintf(two, sizeof(two), "%.60s %.60s", group, cli->arguments[1]);
    if (!group && cli->options[OPTION_VERSION]) {
        printf("gossamer %s\n", GOSSAMER_VERSION);
        return CLI_DONE;
    }
    if (group && (!cli_group_first(group) || (cli->argument_count > 1 && !cli_group_first(two))))
        return parse_unknown(cli);
    cli_help(group, cli->options[OPTION_ALL] != NULL);
    return is_asked ? CLI_DONE : CLI_USAGE;
}

int cli_command_find(struct cli *cli)
{
    unsigned words = 0;
    int code = parse_short(cli);

    cli_respell(cli);
    for (unsigned i = 0; words == 0 && (cli->command = cli_command_at(i)); i++)
        words = command_fits(cli->command, cli);
    cli->argument_count -= words;
    memmove(cli->arguments, cli->arguments + words,
            cli->argument_count * sizeof(cli->arguments[0]));
    cli->arguments[cli->argument_count] = NULL;
    return code;
}

int cli_help_show(struct cli *cli)
{
    if (cli->options[OPTION_MAN]) {
        cli_manual();
        return CLI_DONE;
    }
    if (cli->is_json)
        return cli_manual_json();
    cli->options[OPTION_HELP] = "";
    (void)cli_command_find(cli);
    if (cli->command)
        cli_help_command(cli->command);
    else if (cli->argument_count != 1 || cli_group_first(cli->arguments[0]) ||
             !cli_help_topic(cli->arguments[0]))
        return parse_help(cli);
    return CLI_DONE;
}

int cli_parse(struct cli *cli, int argc, char **argv)
{
    int code = parse_words(cli, argc, argv);

    if (code == CLI_DONE)
        code = cli_command_find(cli);
    if (code != CLI_DONE)
        return code;
    if (!cli->command)
        return parse_help(cli);
    if (cli->options[OPTION_HELP]) {
        cli_help_command(cli->command);
        cli->command = NULL;
        return CLI_DONE;
    }
    if (cli->argument_count > cli->command->arguments_max && strstr(cli->command->arguments, "..."))
        return cli_fail(CLI_USAGE, NULL, "too many arguments (at most %u)",
                        cli->command->arguments_max);
    if (cli->argument_count < cli->command->arguments_min ||
        cli->argument_count > cli->command->arguments_max)
        return cli_fail(CLI_USAGE, cli->command->example, "%s; usage: gossamer %s %s",
                        cli->argument_count < cli->command->arguments_min ? "missing arguments"
                                                                          : "too many arguments",
                        cli->command->words, cli->command->arguments);
    return parse_check_options(cli);
}
