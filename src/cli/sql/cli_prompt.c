/* cli_prompt.c: the interactive prompt of `gossamer sql`, with line editing by libedit. */
#include "cli_sql.h"

#include <errno.h>
#include <fcntl.h>
#include <histedit.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define HISTORY_FILE ".gossamer_history" /* in the home directory */
#define HISTORY_ENTRIES 1000
#define SPACES " \t\r\n"

struct prompt {
    const struct cli *cli;
    int (*run)(const struct cli *cli, const char *sql);
    History *history;
    char path[PATH_MAX]; /* of the history; "": it is not saved */
    struct buffer input; /* the unfinished statement, followed by a zero byte */
};

/* Returns the end of the comment or quoted text at `at`, or else the next character. Returns NULL
 * if the comment or text is not closed. */
static const char *prompt_skip(const char *at)
{
    static const char *const pairs[][2] = {{"--", "\n"}, {"/*", "*/"}, {"'", "'"},
                                           {"\"", "\""}, {"`", "`"},   {"[", "]"}};

    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
        if (strncmp(at, pairs[i][0], strlen(pairs[i][0])) == 0) {
            at = strstr(at + strlen(pairs[i][0]), pairs[i][1]);
            return at ? at + strlen(pairs[i][1]) : NULL;
        }
    return at + 1;
}

/* Skips white space, complete comments and empty statements. */
static const char *prompt_start(const char *at)
{
    for (;;) {
        at += strspn(at, SPACES ";");
        if ((strncmp(at, "--", 2) != 0 && strncmp(at, "/*", 2) != 0) || !prompt_skip(at))
            return at;
        at = prompt_skip(at);
    }
}

/* Returns the size of the first statement with its semicolon, or 0 if it is incomplete. */
static size_t prompt_statement(const char *text)
{
    const char *at = text;

    while (at && *at && *at != ';')
        at = prompt_skip(at);
    return at && *at ? (size_t)(at - text) + 1 : 0;
}

static bool prompt_is_command(const char *line, const char *word)
{
    line += strspn(line, SPACES ".\\");
    return strncasecmp(line, word, strlen(word)) == 0 &&
           !line[strlen(word) + strspn(line + strlen(word), SPACES ";")];
}

/* Adds a statement to the history. The file is read again, because another prompt may have added to
 * it. Only its owner may read it, because statements can contain private data. */
static void prompt_remember(struct prompt *prompt, const char *sql)
{
    int fd = prompt->path[0] ? open(prompt->path, O_RDWR | O_CREAT | O_CLOEXEC, 0600) : -1;
    struct stat about;
    FILE *file = NULL;
    HistEvent event;

    if (fd >= 0 && fstat(fd, &about) == 0 && S_ISREG(about.st_mode) && fchmod(fd, 0600) == 0)
        file = fdopen(fd, "w");
    if (file) {
        (void)history(prompt->history, &event, H_CLEAR);
        (void)history(prompt->history, &event, H_LOAD, prompt->path);
    } else if (fd >= 0) {
        close(fd);
    }
    (void)history(prompt->history, &event, H_ENTER, sql);
    if (file && ftruncate(fd, 0) == 0)
        (void)history(prompt->history, &event, H_SAVE_FP, file);
    if (file)
        (void)fclose(file);
}

/* Runs the complete statements of the input, and keeps the rest. */
static void prompt_run(struct prompt *prompt)
{
    for (;;) {
        const char *text = (const char *)prompt->input.data;
        size_t size;
        char *sql;

        buffer_consume(&prompt->input, (size_t)(prompt_start(text) - text));
        size = prompt_statement((const char *)prompt->input.data);
        sql = size ? strndup((const char *)prompt->input.data, size) : NULL;
        if (!sql)
            return;
        prompt_remember(prompt, sql);
        if (prompt->run(prompt->cli, sql) == SQL_INTERRUPTED)
            size = prompt->input.size - 1;
        buffer_consume(&prompt->input, size);
        free(sql);
    }
}

static const char *prompt_text(EditLine *editor)
{
    struct prompt *prompt = NULL;

    (void)el_get(editor, EL_CLIENTDATA, &prompt);
    return prompt->input.size > 1 ? "...> " : "sql> ";
}

/* Handles one line, and returns whether to read another. */
static bool prompt_line(struct prompt *prompt, const char *line)
{
    bool is_first = prompt->input.size <= 1;

    if (is_first && (prompt_is_command(line, "quit") || prompt_is_command(line, "exit") ||
                     prompt_is_command(line, "q")))
        return false;
    if (is_first && prompt_is_command(line, "help")) {
        fputs("Each namespace is a table, for example: SELECT * FROM users LIMIT 10;\n"
              "Up and Down recall statements, and Ctrl-R searches them. Ctrl-C cancels a query.\n",
              stderr);
        return true;
    }
    prompt->input.size -= prompt->input.size > 0; /* the zero byte */
    if (!buffer_append(&prompt->input, line, strlen(line) + 1)) {
        (void)cli_fail(CLI_FAILURE, NULL, "the statement is too long");
        buffer_clear(&prompt->input, 0);
        return true;
    }
    prompt_run(prompt);
    return !ferror(stdout);
}

static int prompt_loop(struct prompt *prompt, EditLine *editor)
{
    for (;;) {
        int count = 0;
        const char *line = el_gets(editor, &count);
        bool is_interrupted = !line && count < 0 && errno == EINTR;

        if (line && !prompt_line(prompt, line))
            return CLI_DONE;
        if (line)
            continue;
        fputc('\n', stderr);
        if (!is_interrupted && prompt->input.size > 1)
            return cli_fail(CLI_USAGE, "end each statement with a semicolon",
                            "the last statement was not run");
        if (!is_interrupted)
            return CLI_DONE;
        buffer_clear(&prompt->input, 0);
    }
}

static void prompt_configure(struct prompt *prompt, EditLine *editor)
{
    const char *home = getenv("HOME");
    HistEvent event;

    if (!home || !home[0] ||
        snprintf(prompt->path, sizeof(prompt->path), "%s/" HISTORY_FILE, home) >= PATH_MAX)
        prompt->path[0] = 0;
    (void)history(prompt->history, &event, H_SETSIZE, HISTORY_ENTRIES);
    (void)history(prompt->history, &event, H_SETUNIQUE, 1);
    (void)history(prompt->history, &event, H_LOAD, prompt->path);
    (void)el_set(editor, EL_CLIENTDATA, prompt);
    (void)el_set(editor, EL_PROMPT, prompt_text);
    (void)el_set(editor, EL_EDITOR, "emacs");
    (void)el_set(editor, EL_SIGNAL, 1);
    (void)el_set(editor, EL_HIST, history, prompt->history);
    (void)el_set(editor, EL_BIND, "^R", "em-inc-search-prev", NULL);
    (void)el_set(editor, EL_BIND, "^W", "ed-delete-prev-word", NULL);
    (void)el_set(editor, EL_BIND, "^I", "ed-insert", NULL); /* pasted text may contain tabs */
    (void)el_source(editor, NULL);
}

int cli_prompt(const struct cli *cli, int (*run)(const struct cli *cli, const char *sql))
{
    struct prompt prompt = {.cli = cli, .run = run, .history = history_init()};
    EditLine *editor = el_init("gossamer", stdin, stderr, stderr);
    struct sigaction before, cancel = {.sa_handler = cli_query_interrupt, .sa_flags = SA_RESTART};
    int code;

    buffer_init(&prompt.input, CLI_BODY_MAX);
    if (editor && prompt.history) {
        prompt_configure(&prompt, editor);
        fputs("End a statement with a semicolon. Type `help` for help, or `quit` to leave.\n",
              stderr);
        (void)sigaction(SIGINT, &cancel, &before);
        code = prompt_loop(&prompt, editor);
        (void)sigaction(SIGINT, &before, NULL);
    } else {
        code = cli_out_of_memory();
    }
    if (editor)
        el_end(editor);
    if (prompt.history)
        history_end(prompt.history);
    buffer_close(&prompt.input);
    return code;
}
