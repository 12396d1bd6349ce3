/* cli_complete.c: what fits where the cursor stands, for every shell alike. Commands, options and
 * the words they may be come from the table of commands; names come from the peer, which has
 * NAMES_MS to tell them: nobody waits for a completion.
 *
 *   placeholder in the table   offered
 *   one|quorum|all             these words
 *   NS/KEY  NS[/PREFIX]        namespaces, and behind the slash keys
 *   BUCKET/PATH                namespaces, and after the slash files and folders
 *   PEER  ID  NAME             what the peer lists
 *   NAME=VALUE                 settings of a namespace
 *   FILE  DIR  PROGRAM         COMPLETE_FILES: the shell knows files better */
#include "files/cli_file.h"

#include <stdio.h>

#define NAMES_MS 500
#define KEYS_MAX "100"

/* What is completed: the words before, the beginning of this one. */
struct wish {
    struct cli cli;             /* command, arguments and options that are there already */
    const char *begin, *option; /* option: --NAME= in front of it, or "" */
};

/* A list of the API that names what a placeholder stands for. */
static const struct name_list {
    const char *placeholder, *group; /* group: first word of the command; NULL: any */
    const char *path, *list, *member, *help;
} name_lists[] = {
    {"PEER", NULL, "/v1/members", "members", "name", "state"},
    {"ID", "route", "/v1/routes", "routes", "id", "service"},
    {"ID", "token", "/v1/tokens", "tokens", "id", "name"},
    {"ID", "s3", "/v1/s3/keys", "keys", "access_key_id", "name"},
    {"ID", "keys", "/v1/cluster/keys", "keys", "id", "created"},
    {"ID", "jobs", "/v1/jobs", "jobs", "id", "state"},
    {"ID", "trace", "/v1/debug/traces", "traces", "id", "path"},
    {"ID", "service", "/v1/services", "services", "instances", "id"},
    {"NAME", "app", "/v1/apps", "apps", "name", NULL},
    {"NAME", "cert", "/v1/certificates", "certificates", "name", "state"},
    {"NAME", "services", "/v1/services", "services", "name", NULL},
    {"SERVICE", "route", "/v1/services", "services", "name", NULL},
    {"HOST", "route", "/v1/services", "services", "name", NULL},
};

/* Offers a word that begins as wanted. What a shell would take for the end of the line, or a
 * terminal for an order, cannot be typed either. */
static void offer(const struct wish *wish, const char *word, const char *help)
{
    struct slice about = slice_text(help ? help : "");

    if (strncmp(word, wish->begin, strlen(wish->begin)) == 0 &&
        cli_plain_size(slice_text(word)) == strlen(word))
        printf("%s%s\t%.*s\n", wish->option, word, (int)cli_plain_size(about), help ? help : "");
}

static void offer_names(const struct wish *wish, const struct name_list *from)
{
    json_auto_t *json = cli_get_quietly(&wish->cli, from->path);
    json_t *one, *inner;
    size_t at, i;

    json_array_foreach (json_object_get(json, from->list), at, one) {
        const json_t *name = json_object_get(one, from->member);

        if (json_is_string(name))
            offer(wish, json_string_value(name), from->help ? cli_string(one, from->help) : NULL);
        json_array_foreach (name, i, inner) {
            const char *id = cli_string(inner, from->help);

            if (id)
                offer(wish, id, cli_string(one, "name"));
        }
    }
}

static void offer_namespaces(const struct wish *wish, const char *end)
{
    json_auto_t *json = cli_census_counted(&wish->cli);
    json_t *one;
    char word[256];
    size_t at;

    json_array_foreach (json_object_get(json, "namespaces"), at, one) {
        const char *name = cli_string(one, "namespace");

        if (name && (size_t)snprintf(word, sizeof(word), "%s%s", name, end) < sizeof(word))
            offer(wish, word, NULL);
    }
}

static void offer_keys(const struct wish *wish)
{
    const char *slash = strchr(wish->begin, '/');
    char path[CLI_URL_MAX], word[2048];
    json_auto_t *json = NULL;
    json_t *item;
    size_t at;

    cli_url(path, "/v1/kv/", slice_of(wish->begin, (size_t)(slash - wish->begin)));
    cli_url_add(path, "?limit=" KEYS_MAX "&prefix=", slice_text(slash + 1));
    if (cli_url_is_full(path))
        return;
    json = cli_get_quietly(&wish->cli, path);
    json_array_foreach (json_object_get(json, "items"), at, item) {
        const char *key = cli_string(item, "key");

        if (key && (size_t)snprintf(word, sizeof(word), "%.*s/%s", (int)(slash - wish->begin),
                                    wish->begin, key) < sizeof(word))
            offer(wish, word, NULL);
    }
}

static void offer_files(const struct wish *wish)
{
    char path[CLI_URL_MAX], word[2048];
    struct file_name name;
    json_auto_t *page = NULL, *rows = NULL;
    json_t *row;
    size_t at;

    if (cli_file_name_parse(wish->begin, &name))
        return;
    cli_file_list_url(&name, false, "", path);
    page = cli_get_quietly(&wish->cli, path);
    rows = cli_file_rows(page);
    json_array_foreach (rows, at, row) {
        snprintf(word, sizeof(word), "%s/%s", name.bucket, cli_file_text(row, "path"));
        offer(wish, word, NULL);
    }
}

/* Words between bars, such as one|quorum|all; those in capitals stand for something else. Of
 * add=N|remove=PEER the beginnings are offered. */
static void offer_choices(const struct wish *wish, const char *text)
{
    bool is_last = memchr(text, '|', strcspn(text, "]. ")) == NULL;

    while (!is_last) {
        size_t size = strcspn(text, "|]. "), equals = strcspn(text, "=");
        char word[64];

        snprintf(word, sizeof(word), "%.*s", (int)(equals < size ? equals + 1 : size), text);
        if ((word[0] >= 'a' && word[0] <= 'z') || (word[0] >= '0' && word[0] <= '9'))
            offer(wish, word, NULL);
        is_last = text[size] != '|';
        text += size + 1;
    }
}

/* Settings of namespaces. */
static void offer_settings(const struct wish *wish)
{
    static const char *const settings[] = {
        "consistency=one",   "consistency=quorum", "consistency=all",
        "conflict=siblings", "conflict=lww",       "conflict=strong",
        "sloppy=true",       "sloppy=false",       "ttl=",
        "replicas=",         "quota_bytes=",       "balance=",
        "history=",          "history_bytes=",     "eviction=",
        "placement=spread",  "placement=together"};

    for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++)
        offer(wish, settings[i], NULL);
}

static void offer_commands(const struct wish *wish);

/* Offers the names that the API lists for a placeholder, or else the choices in its text. */
static void offer_listed(const struct wish *wish, const char *what)
{
    const char *words = wish->cli.command ? wish->cli.command->words : "";

    array_each (const struct name_list, from, name_lists,
                sizeof(name_lists) / sizeof(name_lists[0])) {
        size_t size = strlen(from->placeholder), group = from->group ? strlen(from->group) : 0;

        if (strncmp(what, from->placeholder, size) != 0 ||
            (what[size] >= 'A' && what[size] <= 'Z') ||
            (from->group &&
             (strncmp(words, from->group, group) != 0 || (words[group] && words[group] != ' '))))
            continue;
        offer_names(wish, from);
        return;
    }
    offer_choices(wish, what);
}

/* Offers what a placeholder stands for. */
static void offer_value(const struct wish *wish, const char *what)
{
    bool is_key, is_file;

    what += *what == '[';
    is_key = strncmp(what, "NS/", 3) == 0 || strncmp(what, "NS[/", 4) == 0;
    is_file = strncmp(what, "BUCKET/", 7) == 0 || strncmp(what, "BUCKET[", 7) == 0;
    if ((is_key || is_file) && !strchr(wish->begin, '/'))
        offer_namespaces(wish, "/");
    else if (is_key)
        offer_keys(wish);
    else if (is_file)
        offer_files(wish);
    else if (strncmp(what, "NS", 2) == 0 || strcmp(what, "BUCKET") == 0)
        offer_namespaces(wish, "");
    else if (strncmp(what, "FILE", 4) == 0 || strncmp(what, "DIR", 3) == 0 ||
             strncmp(what, "PROGRAM", 7) == 0)
        puts(COMPLETE_FILES);
    else if (strncmp(what, "NAME=VALUE", 10) == 0)
        offer_settings(wish);
    else if (strncmp(what, "COMMAND", 7) == 0)
        offer_commands(wish);
    else
        offer_listed(wish, what);
}

/* --- where the cursor stands */

/* The option that a word names, OPTION_COUNT: none. */
static unsigned option_named(const char *word)
{
    size_t size = strcspn(word, "=");
    unsigned at = 0;

    if (word[0] != '-' || !word[1])
        return OPTION_COUNT;
    while (at < OPTION_COUNT &&
           (word[1] == '-' ? strlen(cli_options[at].name) != size - 2 ||
                                 strncmp(cli_options[at].name, word + 2, size - 2) != 0
                           : cli_options[at].letter != word[1] || word[2]))
        at++;
    return at;
}

/* Takes the words before the cursor apart; returns the option whose value is completed. */
static unsigned wish_read(struct wish *wish, const struct cli *cli)
{
    struct cli *typed = &wish->cli;
    bool only_arguments = false;

    for (unsigned i = 1; i + 1 < cli->argument_count; i++) {
        const char *word = cli->arguments[i];
        unsigned option = only_arguments ? OPTION_COUNT : option_named(word);

        if (only_arguments || word[0] != '-' || !word[1]) {
            typed->arguments[typed->argument_count++] = word;
        } else if (strcmp(word, "--") == 0) {
            only_arguments = true;
        } else if (option < OPTION_COUNT && cli_options[option].value && !strchr(word, '=')) {
            if (i + 2 == cli->argument_count)
                return option;
            typed->options[option] = cli->arguments[++i];
        } else if (option < OPTION_COUNT) {
            typed->options[option] = strchr(word, '=') ? strchr(word, '=') + 1 : "";
        }
    }
    return OPTION_COUNT;
}

/* What a word alone does, if that is a command, too: jobs, beside jobs pause. */
static const char *summary_of(const char *word)
{
    unsigned at = 0;

    while (cli_command_at(at) && strcmp(cli_command_at(at)->words, word) != 0)
        at++;
    return cli_command_at(at) ? cli_command_at(at)->summary : "";
}

/* Commands whose first words are there: their next word, each once. */
static void offer_commands(const struct wish *wish)
{
    const struct cli_command *command;
    char last[64] = "";

    for (unsigned i = 0; (command = cli_command_at(i)); i++) {
        const char *words = command->words;
        char word[64];
        unsigned at = 0;

        for (; at < wish->cli.argument_count; at++) {
            size_t size = strcspn(words, " ");

            if (strlen(wish->cli.arguments[at]) != size ||
                strncmp(words, wish->cli.arguments[at], size) != 0 || !words[size])
                break;
            words += size + 1;
        }
        snprintf(word, sizeof(word), "%.*s", (int)strcspn(words, " "), words);
        if (at < wish->cli.argument_count || strcmp(word, last) == 0)
            continue;
        snprintf(last, sizeof(last), "%s", word);
        offer(wish, word, strchr(words, ' ') ? summary_of(word) : command->summary);
    }
    for (const struct cli_alias *alias = cli_aliases; alias->word; alias++)
        if (wish->cli.argument_count == 0 && alias->is_short)
            offer(wish, alias->word, alias->command);
}

static void offer_options(const struct wish *wish)
{
    cli_option_set options =
        OPTIONS_COMMON | (wish->cli.command ? wish->cli.command->options : OPTION(VERSION));
    char word[40];

    for (unsigned i = 0; i < OPTION_COUNT; i++) {
        snprintf(word, sizeof(word), "--%s", cli_options[i].name);
        if ((options >> i & 1) && !wish->cli.options[i])
            offer(wish, word, cli_option_for(wish->cli.command, i).help);
    }
}

/* The placeholder of the argument that comes next; a list goes on. */
static const char *next_placeholder(const struct wish *wish)
{
    const char *text = wish->cli.command->arguments, *space;
    unsigned at = wish->cli.argument_count;

    if (wish->cli.options[OPTION_DOWNLOAD])
        text = "BUCKET[/PREFIX] DIR";
    while ((space = strchr(text, ' ')) && at > 0) {
        text = space + 1;
        if (strncmp(text, "-- ", 3) == 0 || strncmp(text, "[-- ", 4) == 0)
            text = strchr(text, ' ') + 1;
        at--;
    }
    return at == 0 || strstr(text, "...") ? text : "";
}

/* Of --NAME=VALUE the value is completed; what stands before it is offered along. */
static unsigned wish_equals(struct wish *wish, char room[64])
{
    const char *equals = strchr(wish->begin, '=');
    unsigned option = equals ? option_named(wish->begin) : OPTION_COUNT;

    if (option == OPTION_COUNT)
        return option;
    snprintf(room, 64, "--%s=", cli_options[option].name);
    wish->option = room;
    wish->begin = equals + 1;
    return option;
}

void cli_complete(const struct cli *cli)
{
    struct wish wish = {.cli = {.addresses = cli->addresses, .token = cli->token}, .option = ""};
    unsigned option = wish_read(&wish, cli);
    char room[64], addresses[CLI_URL_MAX];

    wish.cli.timeout_ms = NAMES_MS;
    wish.begin = cli->argument_count > 1 ? cli->arguments[cli->argument_count - 1] : "";
    if (wish.cli.options[OPTION_ADDR]) {
        wish.cli.addresses = wish.cli.options[OPTION_ADDR];
        wish.cli.token = getenv("GOSSAMER_TOKEN"); /* that of a login is for its own address */
        wish.cli.addresses = cli_secure_addresses(&wish.cli, addresses);
    }
    if (option == OPTION_COUNT)
        option = wish_equals(&wish, room);
    if (option == OPTION_COUNT && wish.begin[0] != '-')
        offer_commands(&wish);
    (void)cli_command_find(&wish.cli);
    if (option < OPTION_COUNT)
        offer_value(
            &wish, cli_options[option].value ? cli_option_for(wish.cli.command, option).value : "");
    else if (wish.begin[0] == '-')
        offer_options(&wish);
    else if (wish.cli.command)
        offer_value(&wish, next_placeholder(&wish));
}
