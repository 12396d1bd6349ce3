/* cli_query.c: sends a query and reads the NDJSON response. A result is complete only if the line
 * {"done": true} ends it. Closing the connection cancels the query at the peer. */
#include "cli_sql.h"

#include <signal.h>
#include <unistd.h>

#define QUERY_TIMEOUT_MS 60000 /* the peer's default */
#define QUERY_GRACE_S 3        /* for the peer to report its own timeout */
#define QUERY_LOG_S 10         /* between lines of progress, if standard error is not a terminal */
#define EXCERPT_BEFORE 60      /* characters of a statement that are shown before an error */
#define EXCERPT_WIDTH 76       /* columns that are shown in all */

struct query_stream {
    const struct cli *cli;
    const struct cli_query *query;
    struct buffer line; /* the incomplete last line */
    size_t columns;     /* 0 until the header has arrived */
    json_t *last;       /* the line with "done" or "error" */
    int code;
    double logged_s;      /* when progress was last logged */
    bool is_bar_shown;    /* the terminal's last line shows progress */
    bool shares_terminal; /* rows are printed to the terminal */
};

static volatile sig_atomic_t query_is_interrupted;
/* Detects a peer that hangs. It is global because libcurl's callback for it has no context. */
static struct {
    double checked_s, silent_s, limit_s;
} query_watchdog;

void cli_query_interrupt(int signal)
{
    (void)signal;
    query_is_interrupted = 1;
}

/* libcurl calls this at least once a second. A longer gap means that this process was suspended or
 * blocked on its output, which is not the peer's fault. */
static bool query_stops(void)
{
    double now = cli_now_s(), gap = now - query_watchdog.checked_s;

    query_watchdog.checked_s = now;
    query_watchdog.silent_s += gap < 2 ? gap : 0;
    return query_is_interrupted || query_watchdog.silent_s > query_watchdog.limit_s;
}

struct slice cli_query_bytes(struct slice cell, struct buffer *space)
{
    struct jsonscan scan;
    uint8_t *into;

    if (cell.data[0] != '"' && cell.data[0] != '{')
        return cell;
    buffer_clear(space, SIZE_MAX);
    into = buffer_reserve(space, cell.size);
    if (into && cell.data[0] == '"')
        return jsonscan_unquote(cell, into);
    if (into && jsonscan_open(&scan, cell, '{') && jsonscan_next(&scan) &&
        scan.value.data[0] == '"' &&
        cli_base64_read(slice_of(scan.value.data + 1, scan.value.size - 2), space))
        return buffer_slice(space);
    (void)cli_fail(CLI_FAILURE, NULL, into ? "the response has an invalid cell" : "out of memory");
    return SLICE_NONE;
}

/* --- progress */

static void query_clear_bar(struct query_stream *stream)
{
    if (stream->is_bar_shown)
        fprintf(stderr, "\r%13s\r", "");
    stream->is_bar_shown = false;
}

static void query_progress(struct query_stream *stream, double share)
{
    int percent = share > 0 ? (int)(share < 1 ? share * 100 : 100) : 0;

    if (stream->shares_terminal && stream->columns > 0)
        return;
    if (isatty(STDERR_FILENO)) {
        fprintf(stderr, "\rrunning %3d %%", percent);
        stream->is_bar_shown = true;
    } else if (cli_now_s() - stream->logged_s >= QUERY_LOG_S) {
        fprintf(stderr, "running %d %%\n", percent);
        stream->logged_s = cli_now_s();
    }
}

/* --- errors */

/* Prints a line of the statement, with a caret under one character. Both are counted from 1. */
static void query_caret(const char *text, unsigned line, unsigned column)
{
    size_t before = 0, width = EXCERPT_WIDTH, size = 0, indent = SIZE_MAX;
    char *shown = NULL;
    FILE *out;

    while (text && --line > 0)
        text = strchr(text, '\n') ? strchr(text, '\n') + 1 : NULL;
    out = text ? open_memstream(&shown, &size) : NULL;
    if (!out)
        return;
    for (unsigned at = 1; *text && *text != '\n'; at++) {
        size_t bytes = 1;

        while ((text[bytes] & 0xC0) == 0x80)
            bytes++;
        if (at + EXCERPT_BEFORE >= column)
            cli_plain(out, *text == '\t' || *text == '\r' ? slice_text(" ") : slice_of(text, bytes),
                      false);
        if (at < column)
            before = (size_t)ftell(out);
        text += bytes;
    }
    if (fclose(out) == 0) {
        (void)cli_grid_fit(slice_of(shown, before), &indent);
        width += indent > EXCERPT_BEFORE ? indent - EXCERPT_BEFORE : 0;
        fprintf(stderr, "  %.*s\n  %*s^\n", (int)cli_grid_fit(slice_of(shown, size), &width), shown,
                (int)indent, "");
    }
    free(shown);
}

/* Shows the place that a problem names, as in "reduce, line 1, column 8: ...". */
static void query_show_place(const struct query_stream *stream, const char *detail)
{
    const char *text = stream->query->sql;
    unsigned line, column;

    if (!text) {
        bool is_map = strncmp(detail, "map, ", 5) == 0;

        text = stream->cli->options[is_map ? OPTION_MAP : OPTION_REDUCE];
        detail += is_map ? 5 : strncmp(detail, "reduce, ", 8) == 0 ? 8 : 0;
    }
    if (sscanf(detail, "line %9u, column %9u:", &line, &column) == 2 && line > 0)
        query_caret(text, line, column);
}

static int query_problem(const struct query_stream *stream, const struct cli *cli,
                         const struct cli_reply *reply)
{
    json_auto_t *problem = cli_reply_parse(reply);
    const char *detail = cli_string(problem, "detail");
    int code = cli_problem(cli, reply);

    if (detail)
        query_show_place(stream, detail);
    return code;
}

/* Reports a problem that arrived after the response had begun. */
static int query_late_problem(const struct query_stream *stream, const json_t *problem,
                              struct cli_reply *reply)
{
    json_int_t status = cli_integer(problem, "status");
    char *text = json_dumps(problem, JSON_COMPACT);
    struct cli cli = *stream->cli;

    cli.is_json &= stream->columns == 0; /* keep the problem out of the rows */
    reply->status = status >= 400 ? (long)status : 500;
    if (text)
        (void)buffer_append(&reply->body, text, strlen(text));
    free(text);
    return query_problem(stream, &cli, reply);
}

static int query_invalid(struct query_stream *stream)
{
    query_clear_bar(stream);
    return cli_not_a_peer("the response is not a valid query result");
}

/* --- the response */

static int query_array(struct query_stream *stream, struct slice array, bool is_header)
{
    struct jsonscan scan;
    size_t count = 0;

    if (jsonscan_open(&scan, array, '['))
        while (jsonscan_next(&scan) && (!is_header || scan.value.data[0] == '"'))
            count++;
    if (!scan.is_valid || count == 0 || stream->columns != (is_header ? 0 : count))
        return query_invalid(stream);
    stream->columns = count;
    query_clear_bar(stream);
    return stream->query->take(stream->query->taker, array, is_header);
}

static int query_line(struct query_stream *stream, struct slice line)
{
    struct jsonscan scan;
    json_auto_t *json = NULL;

    if (line.size == 0)
        return CLI_DONE;
    if (stream->last)
        return query_invalid(stream);
    if (!jsonscan_open(&scan, line, '{'))
        return query_array(stream, line, false);
    while (jsonscan_next(&scan))
        if (slice_equal(scan.name, slice_text("\"columns\"")))
            return query_array(stream, scan.value, true);
    json = json_loadb((const char *)line.data, line.size, JSON_ALLOW_NUL, NULL);
    if (!json)
        return query_invalid(stream);
    if (json_object_get(json, "error") || cli_is_true(json, "done"))
        stream->last = json_incref(json);
    else if (json_object_get(json, "progress"))
        query_progress(stream, json_number_value(json_object_get(json, "progress")));
    return CLI_DONE;
}

static bool query_take(void *context, struct slice bytes)
{
    struct query_stream *stream = context;

    query_watchdog.silent_s = 0;
    while (bytes.size > 0 && stream->code == CLI_DONE && !query_is_interrupted) {
        const uint8_t *end = memchr(bytes.data, '\n', bytes.size);
        size_t size = end ? (size_t)(end - bytes.data) : bytes.size;

        if (!buffer_append(&stream->line, bytes.data, size))
            stream->code = cli_fail(CLI_FAILURE, NULL, "a row does not fit in memory");
        if (!end || stream->code != CLI_DONE)
            break;
        stream->code = query_line(stream, buffer_slice(&stream->line));
        buffer_clear(&stream->line, SIZE_MAX);
        bytes = slice_of(end + 1, bytes.size - size - 1);
    }
    return stream->code == CLI_DONE && !query_is_interrupted && fflush(stdout) == 0 &&
           !ferror(stdout);
}

static int query_finish(const struct query_stream *stream)
{
    json_t *warning = json_array_get(json_object_get(stream->last, "warnings"), 0);
    const char *first = json_is_string(warning) ? json_string_value(warning) : "";
    size_t at;
    int code;

    if (stream->query->needs_namespace &&
        slice_has_prefix(slice_text(first), slice_text("no such namespace")))
        return cli_fail(CLI_USAGE, strchr(first, ';') ? strchr(first, ';') + 2 : NULL, "%.*s",
                        (int)strcspn(first, ",;"), first);
    code = stream->query->finish(stream->query->taker);
    (void)fflush(stdout);
    json_array_foreach (json_object_get(stream->last, "warnings"), at, warning) {
        if (stream->query->ignored && json_is_string(warning) &&
            strstr(json_string_value(warning), stream->query->ignored))
            continue;
        cli_paint(stderr, "yellow", "warning: ");
        cli_plain_line(stderr, "",
                       slice_of(json_string_value(warning), json_string_length(warning)));
    }
    return code;
}

static int query_end(struct query_stream *stream, struct cli_reply *reply)
{
    if (stream->code != CLI_DONE || ferror(stdout))
        return stream->code; /* cli_run reports a failed write */
    if (query_is_interrupted) {
        fputs("\ncancelled\n", stderr);
        return SQL_INTERRUPTED;
    }
    if (reply->status >= 400)
        return query_problem(stream, stream->cli, reply);
    if (json_object_get(stream->last, "error"))
        return query_late_problem(stream, json_object_get(stream->last, "error"), reply);
    if (!stream->last)
        return cli_fail(CLI_UNREACHABLE,
                        "run the query again, or check the peer with `gossamer status`",
                        "the result is incomplete: the peer %s",
                        query_watchdog.silent_s > query_watchdog.limit_s ? "stopped responding"
                                                                         : "closed the connection");
    return stream->columns > 0 ? query_finish(stream) : query_invalid(stream);
}

/* --- the request */

static bool query_body(const struct cli *cli, const struct cli_query *query, struct buffer *body)
{
    const char *const fields[][2] = {{"\"sql\":", query->sql},
                                     {"\"map\":", cli->options[OPTION_MAP]},
                                     {"\"reduce\":", cli->options[OPTION_REDUCE]}};
    const char *end = query->omits_large ? ",\"omit_large\":true}" : "}";
    const char *params = cli->options[OPTION_PARAMS];
    bool is_good = true;

    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        if (fields[i][1])
            is_good = is_good && buffer_append(body, body->size ? "," : "{", 1) &&
                      buffer_append(body, fields[i][0], strlen(fields[i][0])) &&
                      jsonscan_quote(body, slice_text(fields[i][1]));
    if (params)
        is_good = is_good && buffer_append(body, ",\"params\":", 10) &&
                  buffer_append(body, params, strlen(params));
    return is_good && buffer_append(body, end, strlen(end));
}

int cli_query_run(const struct cli *cli, const struct cli_query *query)
{
    long timeout_ms = cli->options[OPTION_TIMEOUT] ? cli->timeout_ms : QUERY_TIMEOUT_MS;
    struct query_stream stream = {.cli = cli,
                                  .query = query,
                                  .logged_s = cli_now_s(),
                                  .shares_terminal = query->prints_rows && isatty(STDOUT_FILENO)};
    char path[120];
    struct cli_request request = {.method = "POST",
                                  .path = path,
                                  .type = "application/json",
                                  .accept = "application/x-ndjson",
                                  .take = query_take,
                                  .taker = &stream,
                                  .stops = query_stops};
    cli_reply_auto reply = {0};
    struct buffer body = {.max = CLI_BODY_MAX};
    int code;

    snprintf(path, sizeof(path), "/v1/sql?timeout=%ldms%s%s%s", timeout_ms,
             cli->options[OPTION_PARTIAL] ? "&partial=true" : "",
             cli->options[OPTION_AT] ? "&at=" : "",
             cli->options[OPTION_AT] ? cli->options[OPTION_AT] : "");
    buffer_init(&stream.line, SQL_LINE_MAX);
    query_is_interrupted = 0;
    query_watchdog.checked_s = cli_now_s();
    query_watchdog.silent_s = 0;
    query_watchdog.limit_s = (double)timeout_ms / 1000 + QUERY_GRACE_S;
    code = query_body(cli, query, &body) ? CLI_DONE
                                         : cli_fail(CLI_FAILURE, NULL, "the statement is too long");
    request.body = buffer_slice(&body);
    if (code == CLI_DONE)
        code = cli_ask(cli, &request, &reply);
    query_clear_bar(&stream);
    if (code == CLI_DONE)
        code = query_end(&stream, &reply);
    json_decref(stream.last);
    buffer_close(&stream.line);
    buffer_close(&body);
    return code;
}
