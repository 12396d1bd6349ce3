/* cli_help.c: the overview by task, the help of a command, and the search for a topic. */
#include "cli_room.h"

#include <strings.h>

/* Each list has words separated by spaces. Every command's first word is in one task. */
static const struct help_task {
    const char *name, *commands;
    const char *topics; /* other words under which users look for it */
} tasks[] = {
    {"setup", "init join app login logout", "install production applications"},
    {"data", "kv crdt edit watch export conflicts resolve namespaces redis", "values"},
    {"queries", "sql index", "search"},
    {"storage", "file s3", "buckets objects upload download public"},
    {"undo", "history rollback purge backup backups restore", "versions recovery"},
    {"web", "site routes route cert apply", "http https tls acme proxy certificates domain"},
    {"discovery", "services service", "consul dns"},
    {"coordination", "lock locks elect cron", "leader schedule"},
    {"access", "token audit keys", "security auth password"},
    {"monitoring", "status doctor health members jobs events top trace rtt ui", "debug metrics"},
    {"machines", "invite leave forget drain undrain weight rejoin config", "cluster peers upgrade"},
    {"internals", "ring overlay block unblock curl", "routing"},
    {"program", "help version completion", "shell"},
};

static bool help_has_word(const char *list, const char *word, size_t size)
{
    for (size_t length; *list; list += length + (list[length] == ' ')) {
        length = strcspn(list, " ");
        if (length == size && strncasecmp(list, word, size) == 0)
            return true;
    }
    return false;
}

static void help_line(const struct cli_command *command)
{
    char name[64];

    snprintf(name, sizeof(name), "%s %s", command->words, command->arguments);
    cli_print("  %-32s %s\n", name, command->summary);
}

static void help_options(const struct cli_command *command, cli_option_set options)
{
    printf("\noptions:\n");
    for (unsigned i = 0; i < OPTION_COUNT; i++) {
        struct cli_option_row row = cli_option_for(command, i);
        char name[64];

        if (!(options >> i & 1))
            continue;
        if (row.letter)
            snprintf(name, sizeof(name), "-%c, --%s %s", row.letter, row.name,
                     row.value ? row.value : "");
        else
            snprintf(name, sizeof(name), "--%s %s", row.name, row.value ? row.value : "");
        cli_print("  %-32s %s\n", name, row.help);
    }
}

void cli_help_command(const struct cli_command *command)
{
    printf("example: %s\n\n", command->example);
    printf("usage: gossamer %s%s%s [options]\n", command->words, command->arguments[0] ? " " : "",
           command->arguments);
    printf("  %s\n", command->summary);
    help_options(command, command->options | OPTIONS_COMMON);
}

const struct cli_command *cli_group_first(const char *group)
{
    const struct cli_command *command;
    size_t size = strlen(group);

    for (unsigned i = 0; (command = cli_command_at(i)); i++)
        if (strncmp(command->words, group, size) == 0 && command->words[size] == ' ')
            break;
    return command;
}

static void help_overview(void)
{
    array_each (const struct help_task, task, tasks, sizeof(tasks) / sizeof(*tasks))
        cli_print("  %-13s %s\n", task->name, task->commands);
    printf("\n`gossamer help WORD` explains a command, one of these tasks, or a topic such as\n"
           "https. `gossamer help --all` lists all commands and the common options.\n");
}

/* The command that lists a noun, such as `routes`, belongs to the noun's group. */
static bool help_is_in_group(const struct cli_command *command, const char *group)
{
    size_t size = strlen(group);

    return strncmp(command->words, group, size) == 0 && strchr(" s", command->words[size]);
}

void cli_help(const char *group, bool is_all)
{
    const struct cli_command *command;

    printf("example: %s\n\n", group ? cli_group_first(group)->example : "gossamer status");
    printf("usage: gossamer COMMAND [options]\n\ncommands:\n");
    if (!group && !is_all) {
        help_overview();
        return;
    }
    for (unsigned i = 0; (command = cli_command_at(i)); i++)
        if (!group || help_is_in_group(command, group))
            help_line(command);
    if (!group) {
        printf("\naliases:");
        for (const struct cli_alias *alias = cli_aliases; alias->word; alias++)
            if (alias->is_short)
                printf("  %s = %s", alias->word, alias->command);
        putchar('\n');
    }
    help_options(NULL, OPTIONS_COMMON | (group ? 0 : OPTION(VERSION)));
}

static bool help_is_about(const struct cli_command *command, const char *topic)
{
    size_t size = strlen(topic);

    array_each (const struct help_task, task, tasks, sizeof(tasks) / sizeof(*tasks))
        if ((strcasecmp(task->name, topic) == 0 || help_has_word(task->topics, topic, size)) &&
            help_has_word(task->commands, command->words, strcspn(command->words, " ")))
            return true;
    for (unsigned i = 0; i < OPTION_COUNT; i++)
        if (command->options >> i & 1 && strcasecmp(cli_options[i].name, topic) == 0)
            return true;
    return size >= 3 && strcasestr(command->summary, topic);
}

bool cli_help_topic(const char *topic)
{
    const struct cli_command *command;
    bool is_found = false;

    for (unsigned i = 0; (command = cli_command_at(i)); i++) {
        if (!help_is_about(command, topic))
            continue;
        if (!is_found)
            printf("commands:\n");
        help_line(command);
        is_found = true;
    }
    if (is_found)
        printf("\n`gossamer help COMMAND` shows an example and the options.\n");
    return is_found;
}
