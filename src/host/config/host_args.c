#include "host_args.h"
#include "host_yaml.h"

#include <string.h>

/* An option and the setting it is short for. */
struct host_option {
    struct host_word word;
    const char *key;
};

static const struct host_option host_options[] = {
    {{"config", "FILE", "configuration file (default /etc/gossamer/gossamer.yaml, if it exists)"},
     ""},
    {{"set", "KEY=VALUE", "set any setting, such as --set log.level=debug; may be repeated"}, ""},
    {{"name", "NAME", "name of this peer"}, "node.name"},
    {{"data", "DIR", "data directory for the identity, cluster key and store"}, "storage.dir"},
    {{"store", "ENGINE", "storage engine: rocksdb or memory"}, "storage.engine"},
    {{"http", "ADDR[,ADDR]", "addresses to listen on for clients: ip:port or unix:/path"},
     "http.listen"},
    {{"mesh", "ADDR[,ADDR]", "addresses to listen on for other peers: ip:port (UDP and TCP)"},
     "mesh.listen"},
    {{"join", "HOST[:PORT],...", "addresses of peers to join, or a token from `gossamer invite`"},
     "mesh.seeds"},
    {{"peers", "N", "run N peers on this host with shared client ports (auto: one per core)"},
     "node.peers"},
    {{"help", NULL, "show this help"}, ""},
    {{"man", NULL, "print the man page"}, ""},
    {{"version", NULL, "print the version"}, ""},
};
#define OPTION_COUNT (sizeof host_options / sizeof host_options[0])

/* A command: one or two words. */
static const struct {
    struct host_word word;
    enum host_command command;
} host_commands[] = {
    {{"run", NULL, "run a peer (the default)"}, HOST_COMMAND_RUN},
    {{"demo", "[PORT]", "run an interactive, temporary cluster of five peers in this terminal"},
     HOST_COMMAND_DEMO},
    {{"config check", NULL, "check the configuration and report all errors"}, HOST_COMMAND_CHECK},
    {{"config example", NULL, "print an example configuration that describes every setting"},
     HOST_COMMAND_EXAMPLE},
    {{"config dump", NULL, "print the effective settings and the source of each"},
     HOST_COMMAND_DUMP},
    {{"keygen", "[FILE]", "generate a cluster key and write it to FILE or standard output"},
     HOST_COMMAND_KEYGEN},
    {{"completion", "SHELL", "print a completion script for bash, zsh or fish"},
     HOST_COMMAND_COMPLETION},
    {{"version", NULL, "print the version"}, HOST_COMMAND_VERSION},
    {{"help", NULL, "show this help"}, HOST_COMMAND_HELP},
};
#define COMMAND_COUNT (sizeof host_commands / sizeof host_commands[0])

const struct host_word *host_word_command(unsigned at)
{
    return at < COMMAND_COUNT ? &host_commands[at].word : NULL;
}

const struct host_word *host_word_option(unsigned at)
{
    return at < OPTION_COUNT ? &host_options[at].word : NULL;
}

static void host_help_word(FILE *out, const char *dashes, const struct host_word *word)
{
    char text[40];

    snprintf(text, sizeof text, "%s%s%s%s", dashes, word->name, !word->argument ? "" : " ",
             !word->argument ? "" : word->argument);
    fprintf(out, "  %-24s %s\n", text, word->help);
}

void host_args_help(FILE *out)
{
    fputs("Example: two peers of one cluster on this machine.\n"
          "\n"
          "  gossamerd keygen /tmp/cluster.key\n"
          "  gossamerd --data /tmp/a --mesh 127.0.0.1:7441 --http 127.0.0.1:7481 \\\n"
          "            --set mesh.secret_file=/tmp/cluster.key --set mesh.profile=local &\n"
          "  gossamerd --data /tmp/b --mesh 127.0.0.1:7442 --http 127.0.0.1:7482 \\\n"
          "            --set mesh.secret_file=/tmp/cluster.key --set mesh.profile=local \\\n"
          "            --join 127.0.0.1:7441 &\n"
          "  gossamer health --addr 7481 --wait 1m && gossamer health --addr 7482 --wait 1m\n"
          "  curl -X PUT --data hello http://127.0.0.1:7481/v1/kv/demo/greeting\n"
          "  curl http://127.0.0.1:7482/v1/kv/demo/greeting\n"
          "\n"
          "Usage: gossamerd [COMMAND] [OPTIONS]\n\nCommands:\n",
          out);
    for (unsigned i = 0; host_word_command(i); i++)
        host_help_word(out, "", host_word_command(i));
    fputs("\nOptions:\n", out);
    for (unsigned i = 0; host_word_option(i); i++)
        host_help_word(out, "--", host_word_option(i));
    fputs("\n"
          "Settings come from, in order of precedence: flags, GOSSAMER_GROUP__NAME variables, "
          "conf.d,\n"
          "the configuration file and the defaults.\n"
          "No setting is required; `gossamerd config example` lists them all.\n"
          "SIGTERM stops the peer gracefully; it remains a member of the cluster.\n",
          out);
}

static const char *host_option_next(void *context)
{
    size_t *at = context;

    return *at == OPTION_COUNT ? NULL : host_options[(*at)++].word.name;
}

static const char *host_command_next(void *context)
{
    size_t *at = context;

    return *at == COMMAND_COUNT ? NULL : host_commands[(*at)++].word.name;
}

static bool host_args_fail(FILE *errors, const char *what, const char *word, const char *dashes,
                           const char *near)
{
    fprintf(errors, "error: %s \"%s\"", what, word);
    if (near)
        fprintf(errors, " (did you mean \"%s%s\"?)", dashes, near);
    fputs("\nhint: see gossamerd --help\n", errors);
    return false;
}

static bool host_args_add(struct host_args *args, const char *key, const char *text,
                          const char *source, FILE *errors)
{
    int id = host_setting_find(key);

    if (id < 0) {
        const char *dot = strrchr(key, '.');
        char group[64] = "", near[64], full[160];

        if (dot)
            snprintf(group, sizeof group, "%.*s", (int)(dot - key), key);
        if (!host_setting_suggest(group, !dot ? key : dot + 1, near))
            return host_args_fail(errors, "unknown setting", key, "", NULL);
        snprintf(full, sizeof full, "%s%s%s", group, !dot ? "" : ".", near);
        return host_args_fail(errors, "unknown setting", key, "", full);
    }
    if (args->set_count == HOST_SOURCES_MAX / 2)
        return host_args_fail(errors, "too many options at", source, "", NULL);
    for (unsigned i = 0; i < args->set_count && strcmp(source, "--join") == 0; i++)
        if (strcmp(args->sources[i], source) == 0)
            fputs("warning: only the last --join applies; separate addresses by commas\n", errors);
    snprintf(args->sources[args->set_count], sizeof args->sources[0], "%s", source);
    args->sets[args->set_count].id = id;
    args->sets[args->set_count].text = text;
    args->sets[args->set_count].source = args->sources[args->set_count];
    args->set_count++;
    return true;
}

/* --set KEY=VALUE */
static bool host_args_set(struct host_args *args, const char *text, FILE *errors)
{
    const char *equals = strchr(text, '=');
    char key[64], source[80];

    if (!equals || equals == text || (size_t)(equals - text) >= sizeof key)
        return host_args_fail(errors, "--set expects KEY=VALUE, got", text, "", NULL);
    snprintf(key, sizeof key, "%.*s", (int)(equals - text), text);
    snprintf(source, sizeof source, "--set %s", key);
    return host_args_add(args, key, equals + 1, source, errors);
}

static bool host_args_option(struct host_args *args, const struct host_option *option,
                             const char *value, FILE *errors)
{
    char source[32];

    const char *name = option->word.name;

    if (strcmp(name, "help") == 0)
        args->command = HOST_COMMAND_HELP;
    else if (strcmp(name, "man") == 0)
        args->command = HOST_COMMAND_MAN;
    else if (strcmp(name, "version") == 0)
        args->command = HOST_COMMAND_VERSION;
    else if (strcmp(name, "config") == 0)
        args->config = value;
    else if (strcmp(name, "set") == 0)
        return host_args_set(args, value, errors);
    else {
        snprintf(source, sizeof source, "--%s", name);
        return host_args_add(args, option->key, value, source, errors);
    }
    return true;
}

/* Reads "--name value" or "--name=value" at argv[*at]. */
static bool host_args_flag(struct host_args *args, char **argv, int *at, FILE *errors)
{
    const char *word = argv[*at];
    const char *name = strcmp(word, "-h") == 0       ? "help"
                       : strncmp(word, "--", 2) == 0 ? word + 2
                                                     : word;
    size_t size = strcspn(name, "=");
    const struct host_option *option = NULL;
    const char *value = name[size] == '=' ? name + size + 1 : NULL;
    char text[64];
    size_t walk = 0;

    for (size_t i = 0; i < OPTION_COUNT; i++)
        if (strlen(host_options[i].word.name) == size &&
            strncmp(host_options[i].word.name, name, size) == 0)
            option = &host_options[i];
    if (!option) {
        snprintf(text, sizeof text, "%.*s", (int)(size < 60 ? size : 60), name);
        return host_args_fail(errors, "unknown option", word, "--",
                              host_suggest(text, host_option_next, &walk));
    }
    if (!option->word.argument && value)
        return host_args_fail(errors, "unexpected value in", word, "", NULL);
    if (option->word.argument && !value) {
        value = argv[*at + 1];
        if (!value)
            return host_args_fail(errors, "missing value after", word, "", NULL);
        ++*at;
    }
    return host_args_option(args, option, value, errors);
}

/* Reads a command of one or two words at argv[*at]. */
static bool host_args_command(struct host_args *args, char **argv, int *at, FILE *errors)
{
    char text[64];
    size_t walk = 0;
    bool is_two = strcmp(argv[*at], "config") == 0 && argv[*at + 1];

    snprintf(text, sizeof text, "%s%s%s", argv[*at], is_two ? " " : "",
             is_two ? argv[*at + 1] : "");
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        if (strcmp(host_commands[i].word.name, text) != 0)
            continue;
        args->command = host_commands[i].command;
        *at += is_two;
        if (host_commands[i].word.argument && argv[*at + 1] && argv[*at + 1][0] != '-')
            args->argument = argv[++*at];
        else if (host_commands[i].word.argument && host_commands[i].word.argument[0] != '[')
            return host_args_fail(errors, "missing argument after", text, "", NULL);
        return true;
    }
    return host_args_fail(errors, "unknown command", text, "",
                          host_suggest(text, host_command_next, &walk));
}

bool host_args_read(struct host_args *args, int argc, char **argv, FILE *errors)
{
    bool has_command = false;

    *args = (struct host_args){0};
    for (int i = 1; i < argc; i++) {
        bool is_flag = argv[i][0] == '-';

        if (!is_flag && has_command)
            return host_args_fail(errors, "unexpected argument", argv[i], "", NULL);
        has_command |= !is_flag;
        if (is_flag ? !host_args_flag(args, argv, &i, errors)
                    : !host_args_command(args, argv, &i, errors))
            return false;
    }
    return true;
}

void host_args_apply(const struct host_args *args, struct host_config *config)
{
    for (unsigned i = 0; i < args->set_count; i++)
        host_config_set(config, args->sets[i].id, args->sets[i].text, args->sets[i].source);
}
