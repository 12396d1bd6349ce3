/* cli_consent.c: the confirmation before a change that cannot be undone. A user at a terminal is
 * asked, unless --yes is given. Without a terminal, a command that destroys data needs --yes. */
#include "cli_room.h"

#include <stdarg.h>
#include <unistd.h>

#define TEXT_MAX 4096

bool cli_is_asked(const struct cli *cli)
{
    return !cli->options[OPTION_YES] && isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

int cli_consent_possible(const struct cli *cli)
{
    if (cli->options[OPTION_YES] || cli_is_asked(cli))
        return CLI_DONE;
    return cli_fail(CLI_USAGE, "pass --yes to proceed without a prompt",
                    "there is no terminal to confirm these changes; nothing was changed");
}

int cli_consent(const struct cli *cli, const char *format, ...)
{
    char answer[16] = "", text[TEXT_MAX];
    va_list arguments;

    if (!cli_is_asked(cli))
        return CLI_DONE;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    cli_plain(stderr, slice_text(text), true);
    fputs("\nContinue? [y/N] ", stderr);
    fflush(stderr);
    clearerr(stdin); /* a value may have been typed before */
    if (fgets(answer, sizeof(answer), stdin) && (answer[0] == 'y' || answer[0] == 'Y'))
        return CLI_DONE;
    return cli_fail(CLI_FAILURE, NULL, "cancelled; nothing was changed");
}
