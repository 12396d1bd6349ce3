/* cli_backup.c: everything a cluster holds, or one namespace of it, into a file, page by page
 * through any peer. A page that cannot be read at a quorum is asked for again, through the next
 * address if there are several; if it stays so the backup fails and leaves no file behind. */
#include "cli_backup.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#include "rows.h"

#define TRIES 10     /* of one page */
#define PAUSE_MS 250 /* before the second; it grows up to PAUSE_MAX_MS */
#define PAUSE_MAX_MS 4000
#define PAGE_TIMEOUT_MS 30000

/* --- one question, until it is answered */

static void pause_ms(long ms)
{
    struct timespec time = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};

    while (nanosleep(&time, &time) != 0)
        continue;
}

/* What may be answered differently a moment later, or by another peer. */
static bool is_transient(int code, long status)
{
    return code == CLI_UNREACHABLE || (code == CLI_DONE && (status == 503 || status == 500));
}

/* The address of the n-th try: one of the list after the other. */
static void pick_address(const char *all, unsigned try, char one[300])
{
    unsigned count = 1;
    const char *at = all;

    for (const char *c = all; *c; c++)
        count += *c == ',';
    for (unsigned skip = try % count; skip > 0; skip--)
        at = strchr(at, ',') + 1;
    snprintf(one, 300, "%.*s", (int)strcspn(at, ","), at);
}

int cli_ask_patiently(const struct cli *cli, const struct cli_request *request,
                      struct cli_reply *reply)
{
    static unsigned first; /* the address that answered last */
    struct cli_request asked = *request;
    struct cli one = *cli;
    long pause = PAUSE_MS;
    char address[300];
    int code;

    one.addresses = address;
    if (one.timeout_ms < PAGE_TIMEOUT_MS + 5000)
        one.timeout_ms = PAGE_TIMEOUT_MS + 5000;
    for (unsigned try = 0;; try++, first++) {
        pick_address(cli->addresses, first, address);
        asked.is_quiet = try + 1 < TRIES;
        code = cli_ask(&one, &asked, reply);
        if (try + 1 == TRIES || !is_transient(code, reply->status))
            break;
        cli_reply_close(reply);
        pause_ms(pause);
        pause = pause * 2 < PAUSE_MAX_MS ? pause * 2 : PAUSE_MAX_MS;
    }
    if (code == CLI_DONE && reply->status >= 400 && reply->status != request->expected)
        code = cli_problem(&one, reply);
    return code;
}

/* --- showing */

const char *cli_backup_note(const struct archive_totals *totals, double started_s, char room[80])
{
    double took = cli_now_s() - started_s;

    snprintf(room, 80, "%llu rows, %.1f MB, %.1f MB/s", (unsigned long long)totals->rows,
             (double)totals->bytes / 1e6, took > 0 ? (double)totals->bytes / 1e6 / took : 0);
    return room;
}

/* --- the header */

/* What the archive says about itself. NULL: told already. */
static json_t *backup_header(const struct cli *cli, int *code)
{
    time_t now = time(NULL);
    struct cli_reply reply;
    struct tm utc;
    char date[32];
    json_t *self, *header = NULL;

    *code = cli_get_json(cli, "/v1/self", &self, &reply);
    cli_reply_close(&reply);
    if (*code != CLI_DONE)
        return NULL;
    (void)gmtime_r(&now, &utc);
    strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%SZ", &utc);
    header = json_pack(
        "{s:s, s:i, s:O?, s:O?, s:s, s:s?, s:s}", "program", "gossamer", "format", ARCHIVE_VERSION,
        "cluster_id", json_object_get(self, "cluster_id"), "version",
        json_object_get(self, "version"), "date", date, "namespace", cli->options[OPTION_NS],
        "promise",
        "contains every write acknowledged before this date, and possibly some later ones");
    json_decref(self);
    return header;
}

static int backup_begin(const struct cli *cli, struct archive *archive)
{
    int code = CLI_DONE;
    json_t *header = backup_header(cli, &code);
    char *text = header ? json_dumps(header, JSON_COMPACT) : NULL;

    if (code == CLI_DONE && !text)
        code = cli_fail(CLI_FAILURE, NULL, "out of memory");
    if (code == CLI_DONE && (!archive_create(archive, cli->arguments[0]) ||
                             !archive_put(archive, ARCHIVE_HEADER, slice_text(text))))
        code = cli_fail(CLI_FAILURE, NULL, "%s", archive->trouble);
    free(text);
    json_decref(header);
    return code;
}

/* --- the rows */

static void backup_path(const struct cli *cli, const char *next, char path[CLI_URL_MAX])
{
    struct writer out = writer_over(path, CLI_URL_MAX - 1);

    write_slice(&out, slice_text("/v1/backup?timeout=30s"));
    if (cli->options[OPTION_NS]) {
        write_slice(&out, slice_text("&ns="));
        cli_escape(&out, slice_text(cli->options[OPTION_NS]), false);
    }
    if (next[0]) {
        write_slice(&out, slice_text("&after="));
        cli_escape(&out, slice_text(next), false);
    }
    path[out.size] = 0;
}

/* All rows at once, if there are few. */
static bool backup_few(const struct cli *cli, struct archive *archive, int *code)
{
    struct cli_bar bar;
    struct buffer rows;
    char note[80];
    bool is_done;

    cli_bar_begin(&bar, "backup", 1);
    buffer_init(&rows, ARCHIVE_BLOCK_MAX);
    is_done = cli_backup_few(cli, &rows);
    if (is_done && rows.size > 0 &&
        !archive_put(archive, ARCHIVE_ROWS, slice_of(rows.data, rows.size)))
        *code = cli_fail(CLI_FAILURE, NULL, "%s", archive->trouble);
    bar.note = cli_backup_note(&archive->totals, bar.started_s, note);
    if (is_done)
        cli_bar_show(&bar, 1, true);
    buffer_close(&rows);
    return is_done;
}

/* Sets `incomplete` to the number of large files that lack chunks in the archive. */
static int backup_rows(const struct cli *cli, struct archive *archive, unsigned *incomplete)
{
    char next[CLI_NEXT_MAX] = "", note[80];
    double started = cli_now_s();
    bool is_last = false;
    struct cli_large large;
    struct cli_bar bar;
    int code = CLI_DONE;

    if (backup_few(cli, archive, &code))
        return code;
    cli_bar_begin(&bar, "backup", 1);
    cli_large_open(&large, cli, archive);
    while (code == CLI_DONE && !is_last) {
        struct cli_request request = {.method = "POST"};
        char path[CLI_URL_MAX];
        struct cli_reply reply;
        unsigned long done = 0;

        backup_path(cli, next, path);
        request.path = path;
        code = cli_ask_patiently(cli, &request, &reply);
        if (code == CLI_DONE && sscanf(reply.partitions, "%lu/%lu", &done, &bar.total) != 2)
            code = cli_fail(CLI_FAILURE, "is this address a Gossamer peer?",
                            "the response is not valid backup data");
        if (code == CLI_DONE && reply.next[0] && strcmp(reply.next, next) == 0)
            code = cli_fail(CLI_FAILURE, NULL, "the backup makes no progress after %s", next);
        is_last = !reply.next[0];
        if (code == CLI_DONE)
            code = cli_large_put(&large, slice_of(reply.body.data, reply.body.size), is_last);
        snprintf(next, sizeof(next), "%s", reply.next);
        bar.note = cli_backup_note(&archive->totals, started, note);
        cli_bar_show(&bar, done, code == CLI_DONE && is_last);
        cli_reply_close(&reply);
    }
    *incomplete = large.files.incomplete;
    cli_large_close(&large);
    return code;
}

/* --- commands */

int cli_archive_verify(const char *path, struct archive_totals *totals, json_t **header,
                       cli_archive_visit *visit, void *context)
{
    struct archive *archive = calloc(1, sizeof(*archive));
    enum status status = STATUS_BAD;
    enum archive_kind kind;
    struct slice bytes;
    int code = CLI_DONE;

    if (!archive)
        return cli_fail(CLI_FAILURE, NULL, "out of memory");
    if (archive_open(archive, path))
        while ((status = archive_next(archive, &kind, &bytes)) == STATUS_OK) {
            if (kind == ARCHIVE_HEADER && header && !*header)
                *header = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
            if (visit)
                visit(context, kind, bytes);
        }
    if (status != STATUS_END)
        code = cli_fail(CLI_FAILURE, "use another backup; nothing was restored from this one", "%s",
                        archive->trouble);
    *totals = archive->totals;
    archive_close(archive);
    free(archive);
    return code;
}

static void backup_survey(void *files, enum archive_kind kind, struct slice bytes)
{
    struct reader in = reader_over(bytes);

    for (struct row row; kind == ARCHIVE_ROWS && row_read(&in, &row) == STATUS_OK;)
        cli_restored_files_survey(files, &row, true);
}

static int backup_verify(const struct cli *cli)
{
    struct archive_totals totals = {0};
    struct cli_restored_files files;
    json_t *header = NULL;
    char room[32], more[32];
    unsigned incomplete;
    int code;

    cli_restored_files_open(&files, cli);
    code = cli_archive_verify(cli->arguments[0], &totals, &header, backup_survey, &files);
    if (code == CLI_DONE && files.lacks_memory)
        code = cli_fail(CLI_FAILURE, NULL, "out of memory");
    if (code == CLI_DONE && (incomplete = cli_restored_files_report(&files)) > 0)
        code = cli_fail(CLI_PARTIAL, "all other data in it can be restored",
                        "%u files are incomplete in %s", incomplete, cli->arguments[0]);
    cli_restored_files_close(&files);
    if (code == CLI_DONE && cli->is_json)
        code = cli_put_json(json_pack(
            "{s:o?, s:I, s:I, s:O?, s:O?}", "file", json_string(cli->arguments[0]), "rows",
            (json_int_t)totals.rows, "bytes", (json_int_t)totals.bytes, "cluster_id",
            json_object_get(header, "cluster_id"), "date", json_object_get(header, "date")));
    else if (code == CLI_DONE)
        printf("%s is intact: %llu rows, %.1f MB, from cluster %s, taken %s\n", cli->arguments[0],
               (unsigned long long)totals.rows, (double)totals.bytes / 1e6,
               cli_text(header, "cluster_id", room), cli_text(header, "date", more));
    json_decref(header);
    return code;
}

/* A misspelt namespace is found out before all partitions are read for it. */
static int backup_nothing(const struct cli *cli)
{
    const char *ns = cli->options[OPTION_NS];
    char hint[CLI_HINT_MAX];

    return cli_fail(CLI_NOT_FOUND, cli_census_hint(cli, ns, cli->timeout_ms, hint),
                    "namespace \"%s\" is empty", ns);
}

/* Only an earlier backup is overwritten. It may be the only one, so a user at a terminal is asked.
 */
static int backup_consent(const struct cli *cli)
{
    struct stat before;

    if (stat(cli->arguments[0], &before) != 0 || !S_ISREG(before.st_mode) || before.st_size == 0)
        return CLI_DONE;
    if (archive_is_other_file(cli->arguments[0]))
        return cli_fail(CLI_FAILURE, "choose another file name, or remove the file first",
                        "%s exists and is not a Gossamer backup; it was not overwritten",
                        cli->arguments[0]);
    return cli_consent(cli, "This will overwrite %s (%lld bytes).", cli->arguments[0],
                       (long long)before.st_size);
}

int cli_backup(struct cli *cli)
{
    struct archive *archive;
    unsigned incomplete = 0;
    bool may_be_empty;
    uint64_t size;
    int code;

    if (cli->options[OPTION_VERIFY])
        return backup_verify(cli);
    code = backup_consent(cli);
    if (code != CLI_DONE)
        return code;
    archive = calloc(1, sizeof(*archive));
    if (!archive)
        return cli_fail(CLI_FAILURE, NULL, "out of memory");
    code = backup_begin(cli, archive);
    size = archive->at;
    if (code == CLI_DONE)
        code = cli_settings_put(cli, archive);
    may_be_empty = !cli->options[OPTION_NS] || archive->at > size; /* it has settings */
    if (code == CLI_DONE && !may_be_empty && cli_census_is_empty(cli, cli->options[OPTION_NS]))
        code = backup_nothing(cli);
    if (code == CLI_DONE)
        code = backup_rows(cli, archive, &incomplete);
    if (code == CLI_DONE && !may_be_empty && archive->totals.rows == 0)
        code = backup_nothing(cli);
    if (code == CLI_DONE && !archive_finish(archive))
        code = cli_fail(CLI_FAILURE, NULL, "%s", archive->trouble);
    if (code == CLI_DONE && cli->is_json)
        code = cli_put_json(
            json_pack("{s:o?, s:I, s:I, s:I}", "file", json_string(cli->arguments[0]), "rows",
                      (json_int_t)archive->totals.rows, "bytes", (json_int_t)archive->totals.bytes,
                      "packed", (json_int_t)archive->at));
    else if (code == CLI_DONE)
        printf("%s: %llu rows, %.1f MB, %.1f MB compressed\n", cli->arguments[0],
               (unsigned long long)archive->totals.rows, (double)archive->totals.bytes / 1e6,
               (double)archive->at / 1e6);
    fflush(stdout);
    if (code == CLI_DONE && incomplete > 0)
        code = cli_fail(CLI_PARTIAL,
                        "all other data is in the backup; if these files cannot be downloaded "
                        "either, upload them again or delete them",
                        "%u files are incomplete in the backup, because they lack chunks in the "
                        "cluster or were replaced too often",
                        incomplete);
    archive_close(archive);
    free(archive);
    return code;
}
