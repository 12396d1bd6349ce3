/* cli_manual.c: gossamer(1), printed from the tables that parse and complete. */
#include "cli_room.h"

#include <stdlib.h>
#include <time.h>

const struct cli_fact cli_exits[] = {
    {"0", "success"},
    {"1", "failure"},
    {"2", "invalid arguments"},
    {"3", "not found"},
    {"4", "conflict, or a precondition failed"},
    {"5", "cannot connect, or timed out"},
    {"6", "unavailable: too few replicas responded"},
    {"7", "not authenticated or not authorized"},
    {"8", "partial success"},
    {"130", "interrupted"},
    {NULL, NULL},
};

const struct cli_fact cli_variables[] = {
    {"GOSSAMER_ADDR", "address of the peer, like --addr"},
    {"GOSSAMER_TOKEN", "API token"},
    {"GOSSAMER_CA", "PEM file with the CA certificates to trust, like --ca-file"},
    {"GOSSAMER_CERT", "PEM file with a client certificate and key, like --cert-file"},
    {NULL, NULL},
};

/* Text as text: no request of roff, no escape, and a dash that can be copied. */
static void roff(const char *text)
{
    if (*text == '.' || *text == '\'')
        fputs("\\&", stdout);
    for (; *text; text++)
        if (*text == '\\')
            fputs("\\e", stdout);
        else if (*text == '-')
            fputs("\\-", stdout);
        else
            putchar(*text);
}

/* A request whose rest is one line of text. */
static void roff_line(const char *request, const char *text)
{
    fputs(request, stdout);
    roff(text);
    putchar('\n');
}

static void manual_option(const struct cli_option_row *row)
{
    fputs(".TP\n", stdout);
    if (row->letter)
        printf("\\fB\\-%c\\fR, ", row->letter);
    fputs("\\fB\\-\\-", stdout);
    roff(row->name);
    fputs(row->value ? "\\fR \\fI" : "\\fR", stdout);
    roff(row->value ? row->value : "");
    fputs(row->value ? "\\fR\n" : "\n", stdout);
    roff_line("", row->help);
}

static void manual_command(const struct cli_command *command)
{
    bool is_first = true;

    fputs(".TP\n\\fB", stdout);
    roff(command->words);
    fputs(command->arguments[0] ? "\\fR \\fI" : "", stdout);
    roff(command->arguments);
    fputs("\\fR\n", stdout);
    roff_line("", command->summary);
    for (unsigned i = 0; i < OPTION_COUNT; i++) {
        if (!(command->options >> i & 1))
            continue;
        fputs(is_first ? ".br\nOptions: \\fB\\-\\-" : "\\fR, \\fB\\-\\-", stdout);
        roff(cli_options[i].name);
        is_first = false;
    }
    fputs(is_first ? "" : "\\fR\n", stdout);
    roff_line(".br\nExample: ", command->example);
}

static void manual_facts(const char *title, const struct cli_fact *facts)
{
    printf(".SH %s\n", title);
    for (; facts->name; facts++) {
        roff_line(".TP\n.B ", facts->name);
        roff_line("", facts->text);
    }
}

/* The day of the release, where who builds a package tells it. */
static void manual_head(void)
{
    const char *epoch = getenv("SOURCE_DATE_EPOCH");
    unsigned long seconds;
    char day[16] = "";
    struct tm date;
    time_t at;

    if (epoch && cli_number(epoch, 253402300799, &seconds)) {
        at = (time_t)seconds;
        if (gmtime_r(&at, &date))
            (void)strftime(day, sizeof(day), "%Y-%m-%d", &date);
    }
    printf(".TH GOSSAMER 1 \"%s\" \"gossamer %s\" \"User Commands\"\n", day, GOSSAMER_VERSION);
    fputs(".SH NAME\n"
          "gossamer \\- command-line client for a Gossamer cluster\n"
          ".SH SYNOPSIS\n"
          ".B gossamer\n"
          "\\fICOMMAND\\fR [\\fIOPTIONS\\fR]\n"
          ".SH DESCRIPTION\n"
          "Sends HTTP requests to one peer, by default at ",
          stdout);
    roff(CLI_ADDRESS_DEFAULT);
    fputs(", and prints the response.\n"
          "Results go to standard output; notes and errors go to standard error.\n"
          "On a terminal, commands that cannot be undone ask for confirmation.\n",
          stdout);
}

void cli_manual(void)
{
    const struct cli_command *command;

    manual_head();
    fputs(".SH COMMANDS\n", stdout);
    for (unsigned i = 0; (command = cli_command_at(i)); i++)
        manual_command(command);
    fputs(".SS Short forms\n", stdout);
    for (const struct cli_alias *alias = cli_aliases; alias->word; alias++)
        if (alias->is_short) {
            roff_line(".TP\n.B ", alias->word);
            roff_line("", alias->command);
        }
    fputs(".SH OPTIONS\n", stdout);
    for (unsigned i = 0; i < OPTION_COUNT; i++)
        manual_option(&cli_options[i]);
    manual_facts("EXIT STATUS", cli_exits);
    manual_facts("ENVIRONMENT", cli_variables);
    fputs(".SH SEE ALSO\n.BR gossamerd (8)\n", stdout);
}

int cli_manual_json(void)
{
    const struct cli_command *command;
    json_t *list = json_array();

    for (unsigned i = 0; (command = cli_command_at(i)); i++) {
        json_t *options = json_array();

        for (unsigned at = 0; at < OPTION_COUNT; at++)
            if ((command->options | OPTIONS_COMMON) >> at & 1)
                (void)json_array_append_new(options, json_string(cli_options[at].name));
        (void)json_array_append_new(list, json_pack("{s:s,s:s,s:s,s:s,s:o}", "command",
                                                    command->words, "arguments", command->arguments,
                                                    "does", command->summary, "example",
                                                    command->example, "options", options));
    }
    return cli_put_json(json_pack("{s:o}", "commands", list));
}
