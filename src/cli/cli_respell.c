/* cli_respell.c: other spellings of a command. A noun may be singular or plural, and the verbs for
 * listing and for removing are the same for all nouns: `tokens rm` is `token revoke`. */
#include "cli_room.h"

#define WORDS_SIZE 64

static const char *const lists[] = {"ls", "list", NULL};
static const char *const removes[] = {"rm", "del", "delete", "remove", "revoke", NULL};

static bool respell_is_among(const char *word, const char *const *verbs)
{
    while (*verbs && strcmp(*verbs, word) != 0)
        verbs++;
    return *verbs != NULL;
}

/* Returns whether two nouns differ at most in a final "s" or "es". */
static bool respell_is_noun(struct slice a, struct slice b)
{
    struct slice stem = a.size < b.size ? a : b, full = a.size < b.size ? b : a;
    struct slice rest = slice_of(full.data + stem.size, full.size - stem.size);

    return slice_has_prefix(full, stem) &&
           (rest.size == 0 || slice_equal(rest, slice_text("s")) ||
            (slice_equal(rest, slice_text("es")) && slice_equal(stem, slice_text("index"))));
}

static bool respell_means(const struct cli_command *command, const char *noun, const char *verb)
{
    const char *words = command->words, *space = strrchr(words, ' ');

    if (!respell_is_noun(slice_of(words, space ? (size_t)(space - words) : strlen(words)),
                         slice_text(noun)))
        return false;
    /* A plural noun alone lists them. `services ls` has always shown the service "ls". */
    if (!space)
        return respell_is_among(verb, lists) && words[strlen(words) - 1] == 's' &&
               (command->arguments_max == 0 || strcmp(words, noun) != 0);
    return strcmp(space + 1, verb) == 0 ||
           (respell_is_among(verb, lists) && respell_is_among(space + 1, lists)) ||
           (respell_is_among(verb, removes) && strcmp(verb, "revoke") != 0 &&
            respell_is_among(space + 1, removes));
}

/* Returns whether the arguments are valid as they are, for a command of one word. */
static bool respell_is_valid(const struct cli *cli)
{
    const struct cli_command *command;

    for (unsigned i = 0; (command = cli_command_at(i)); i++)
        if (strcmp(command->words, cli->arguments[0]) == 0)
            return cli->argument_count - 1 >= command->arguments_min &&
                   cli->argument_count - 1 <= command->arguments_max &&
                   !strstr(command->arguments, "PROGRAM"); /* those begin with NS/NAME */
    return false;
}

/* Replaces the first `count` arguments by the words of a command, which are at most as many. */
static void respell_replace(struct cli *cli, unsigned count, const char *words)
{
    char *rest = cli->respelled;
    unsigned at = 0;

    snprintf(cli->respelled, sizeof(cli->respelled), "%s", words);
    while (rest)
        cli->arguments[at++] = strsep(&rest, " ");
    memmove(cli->arguments + at, cli->arguments + count,
            (cli->argument_count - count) * sizeof(cli->arguments[0]));
    cli->argument_count -= count - at;
}

void cli_respell(struct cli *cli)
{
    unsigned nouns = cli->argument_count > 2 && strcmp(cli->arguments[0], "s3") == 0 ? 2 : 1;
    const struct cli_command *command;
    char noun[WORDS_SIZE];

    if (cli->argument_count <= nouns || respell_is_valid(cli))
        return;
    snprintf(noun, sizeof(noun), "%s%s", nouns == 2 ? "s3 " : "", cli->arguments[nouns - 1]);
    for (unsigned i = 0; (command = cli_command_at(i)); i++)
        if (respell_means(command, noun, cli->arguments[nouns])) {
            respell_replace(cli, nouns + 1, command->words);
            return;
        }
}
