/* host_manual.c: gossamerd(8) and what shells complete, printed from the tables of host_args.c and
 * of settings. */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "config/host_args.h"
#include "host_manual.h"

/* Text as text: no request of roff, no escape, and a dash that can be copied. */
static void host_roff(FILE *out, const char *text)
{
    if (*text == '.' || *text == '\'')
        fputs("\\&", out);
    for (; *text; text++)
        if (*text == '\\')
            fputs("\\e", out);
        else if (*text == '-')
            fputs("\\-", out);
        else
            fputc(*text, out);
}

/* A word in bold, what follows it in italics, and below what it means. */
static void host_roff_item(FILE *out, const char *dashes, const struct host_word *word)
{
    fputs(".TP\n\\fB", out);
    host_roff(out, dashes);
    host_roff(out, word->name);
    fputs(word->argument ? "\\fR \\fI" : "", out);
    host_roff(out, word->argument ? word->argument : "");
    fputs("\\fR\n", out);
    host_roff(out, word->help);
    fputc('\n', out);
}

static void host_manual_head(FILE *out)
{
    const char *epoch = getenv("SOURCE_DATE_EPOCH");
    time_t at = epoch ? (time_t)strtoll(epoch, NULL, 10) : 0;
    char day[16] = "";
    struct tm date;

    if (epoch && gmtime_r(&at, &date))
        (void)strftime(day, sizeof day, "%Y-%m-%d", &date);
    fprintf(out, ".TH GOSSAMERD 8 \"%s\" \"gossamerd %s\" \"System Administration\"\n", day,
            GOSSAMER_VERSION);
    fputs(".SH NAME\n"
          "gossamerd \\- one peer of a Gossamer cluster\n"
          ".SH SYNOPSIS\n"
          ".B gossamerd\n"
          "[\\fICOMMAND\\fR] [\\fIOPTIONS\\fR]\n"
          ".SH DESCRIPTION\n"
          "Stores a share of the cluster's keys and serves requests for any key.\n"
          "No setting is required: the first peer creates a cluster, and other peers join it with\n"
          "a token from \\fBgossamer invite\\fR.\n"
          "SIGTERM stops the peer gracefully, and SIGHUP reloads its configuration.\n",
          out);
}

void host_manual(FILE *out)
{
    const struct host_word *word;

    host_manual_head(out);
    fputs(".SH COMMANDS\n", out);
    for (unsigned i = 0; (word = host_word_command(i)); i++)
        host_roff_item(out, "", word);
    fputs(".SH OPTIONS\n", out);
    for (unsigned i = 0; (word = host_word_option(i)); i++)
        host_roff_item(out, "--", word);
    fputs(".SH SETTINGS\n"
          "Options override \\fBGOSSAMER_\\fIGROUP\\fB__\\fINAME\\fR variables, which override\n"
          "\\fIconf.d\\fR next to the configuration file, the file itself, and the defaults.\n",
          out);
    for (int i = 0; i < SETTING_COUNT; i++) {
        const struct host_setting *setting = host_setting((enum host_setting_id)i);

        host_roff_item(out, "",
                       &(struct host_word){setting->key,
                                           setting->initial[0] ? setting->initial : NULL,
                                           setting->help});
    }
    fputs(".SH FILES\n"
          ".TP\n"
          ".I /etc/gossamer/gossamer.yaml\n"
          "configuration file (optional)\n"
          ".SH SEE ALSO\n"
          ".BR gossamer (1)\n",
          out);
}

/* --- shells */

/* First words, each once: config check and config dump stand side by side. */
static void host_words(FILE *out, const char *dashes,
                       const struct host_word *(*word_at)(unsigned index))
{
    size_t last_size = 0;
    const char *last = "";

    for (unsigned i = 0; word_at(i); i++) {
        const char *name = word_at(i)->name;
        size_t size = strcspn(name, " ");

        if (size != last_size || strncmp(name, last, size) != 0)
            fprintf(out, " %s%.*s", dashes, (int)size, name);
        last = name;
        last_size = size;
    }
}

static void host_complete_bash(FILE *out)
{
    fputs("# bash completion of gossamerd: source <(gossamerd completion bash)\n"
          "complete -o default -W '",
          out);
    host_words(out, "", host_word_command);
    host_words(out, "--", host_word_option);
    fputs("' gossamerd\n", out);
}

static void host_complete_zsh(FILE *out)
{
    fputs("#compdef gossamerd\n"
          "# zsh completion of gossamerd: source <(gossamerd completion zsh)\n"
          "_gossamerd() {\n    compadd --",
          out);
    host_words(out, "", host_word_command);
    host_words(out, "--", host_word_option);
    fputs("\n    _files\n}\n"
          "if [[ ${funcstack[1]} == _gossamerd ]]; then\n"
          "    _gossamerd \"$@\"\n"
          "else\n"
          "    compdef _gossamerd gossamerd\n"
          "fi\n",
          out);
}

static void host_complete_fish(FILE *out)
{
    fputs("# fish completion of gossamerd: gossamerd completion fish | source\n"
          "complete -c gossamerd -n __fish_use_subcommand -a '",
          out);
    host_words(out, "", host_word_command);
    fputs("'\n", out);
    for (unsigned i = 0; host_word_option(i); i++)
        fprintf(out, "complete -c gossamerd -l %s%s\n", host_word_option(i)->name,
                host_word_option(i)->argument ? " -r" : "");
}

bool host_completion(FILE *out, const char *shell)
{
    if (strcmp(shell, "bash") == 0)
        host_complete_bash(out);
    else if (strcmp(shell, "zsh") == 0)
        host_complete_zsh(out);
    else if (strcmp(shell, "fish") == 0)
        host_complete_fish(out);
    else
        return false;
    return true;
}
