/* cli.c: runs one call of the program. The commands are listed in cli_commands.c. */
#include "cli_room.h"

#include <locale.h>
#include <signal.h>
#include <stdlib.h>

/* Reads the token once, so that no command needs to know where it came from. */
static bool cli_token(struct cli *cli)
{
    const char *path = cli->options[OPTION_TOKEN_FILE], *text = getenv("GOSSAMER_TOKEN");
    buffer_auto file = {0};
    size_t size = 0;

    if (!path) {
        text = text ? text + strlen(text) - slice_skip_bom(slice_text(text)).size : "";
        cli->token = text[0] ? strndup(text, strcspn(text, "\r\n")) : NULL;
        return true;
    }
    buffer_init(&file, 4096);
    if (!cli_read_file(path, &file))
        return false;
    /* The token is the first word. Editors may add a byte order mark, or save it as UTF-16. */
    for (size_t i = 0; i < file.size; i++)
        if (file.data[i] > ' ' && file.data[i] < 0x7F)
            file.data[size++] = file.data[i];
        else if (size > 0 && file.data[i] != 0)
            break;
    cli->token = size ? calloc(1, size + 1) : NULL;
    if (cli->token)
        memcpy(cli->token, file.data, size);
    return true;
}

static void cli_heard(int signal)
{
    (void)signal;
}

/* A write into a pipe that nobody reads fails, and work goes on. Programs that we start get back
 * what they are used to. */
static void cli_hear_pipe(void)
{
    struct sigaction before;

    if (sigaction(SIGPIPE, NULL, &before) == 0 && before.sa_handler == SIG_DFL)
        (void)sigaction(SIGPIPE, &(struct sigaction){.sa_handler = cli_heard}, NULL);
}

int cli_run(int argc, char **argv)
{
    struct cli cli = {0};
    char addresses[CLI_URL_MAX];
    int code;

    cli_hear_pipe();
    code = cli_parse(&cli, argc, argv);
    if (code != CLI_DONE || !cli.command)
        return code;
    (void)setlocale(LC_CTYPE, "C.UTF-8"); /* or tables show names in hex */
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        return cli_fail(CLI_FAILURE, NULL, "cannot initialize libcurl");
    cli_table_whole(cli.is_wide);
    code = cli_token(&cli) ? cli_login_apply(&cli) : CLI_USAGE;
    cli.addresses = cli_secure_addresses(&cli, addresses);
    if (code == CLI_DONE)
        code = cli_secret_begin(&cli);
    if (code == CLI_DONE)
        code = cli.command->run(&cli);
    if (cli_secret_commit() != CLI_DONE)
        code = CLI_FAILURE;
    if ((fflush(stdout) != 0 || ferror(stdout)) && code == CLI_DONE)
        code = cli_unwritten();
    free(cli.token);
    curl_global_cleanup();
    return code;
}
