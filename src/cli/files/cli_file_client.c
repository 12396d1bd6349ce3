/* cli_file_client.c: requests to /v1/files. Bodies are streamed and checked against the ETag. A
 * failed request is retried once at each of the other peers of --addr. */
#include "cli_file.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define IDLE_DEFAULT_MS 30000
#define PROGRESS_WIDTH 20              /* characters of the bar */
#define PROGRESS_NAME_MAX 24u          /* bytes of the name before it */
#define AHEAD_SIZE ((size_t)8 << 20)   /* bytes; at the following rate they last for 68 minutes */
#define TRICKLE_SIZE ((size_t)8 << 10) /* bytes */
#define TRICKLE_S 4

/* The bytes that an upload has read from a pipe, but not sent. A peer aborts an upload that falls
 * below EDGE_BODY_RATE_MIN, so they are sent slowly while the producer pauses. */
struct read_ahead {
    uint8_t *ring; /* owned; AHEAD_SIZE bytes, or NULL if the source is a regular file */
    size_t start, size;
    bool is_ended;
};

/* One upload or download, across all of its attempts. */
struct transfer {
    struct file_client *client;
    const struct file_name *name;
    int fd;
    CURL *curl;
    struct cli_reply reply;
    MD5_CTX md5;
    int64_t done, size; /* bytes; the size is -1 until it is known */
    int64_t first;      /* download: where this attempt began. Upload: the offset in the source */
    struct stat source; /* upload: the source before it was read */
    struct read_ahead ahead;
    char etag[48];       /* download: of the version that is being read, with quotes */
    const char *failure; /* a problem that another peer would not solve */
    int error;           /* the same, as an errno value */
    int64_t moved;       /* bytes that curl had moved at `active_s` */
    double started_s, active_s, shown_s;
    bool has_bar;
};

int cli_file_begin(struct file_client *client, const struct cli *cli, const char *text,
                   struct file_name *name)
{
    const char *invalid = cli_file_name_parse(text, name);

    *client = (struct file_client){.cli = cli};
    if (invalid)
        return cli_fail(CLI_USAGE, cli->command->example, "invalid remote name \"%s\": %s", text,
                        invalid);
    client->count = cli_peers_parse(cli->addresses, client->peers);
    return client->count ? CLI_DONE : CLI_USAGE;
}

/* Adds --at or --version to the URL of a read. */
static void client_select_past(const struct file_client *client, char url[CLI_URL_MAX])
{
    cli_url_param(url, "at", client->cli->options[OPTION_AT]);
    cli_url_param(url, "version", client->cli->options[OPTION_VERSION]);
}

/* Selects the next peer and returns true if the request should be sent there. */
static bool client_fails_over(struct file_client *client, CURLcode outcome, long status,
                              unsigned *failures)
{
    bool has_failed = status >= 400 ? status >= 500 && status <= 504 : outcome != CURLE_OK;

    if (!has_failed || ++*failures >= client->count)
        return false;
    client->at = (client->at + 1) % client->count;
    return true;
}

static int client_check(const struct file_client *client, CURLcode outcome,
                        const struct cli_reply *reply)
{
    if (reply->status >= 400)
        return cli_problem(client->cli, reply);
    if (outcome != CURLE_OK)
        return cli_unreachable(&client->peers[client->at], outcome);
    if (reply->status >= 300)
        return cli_fail(CLI_FAILURE, "is this address a Gossamer peer?",
                        "unexpected response status %ld", reply->status);
    return CLI_DONE;
}

/* Sends a request without a streamed body. `failures` counts the peers that failed. */
static CURLcode client_ask(struct file_client *client, const struct cli_request *request,
                           struct cli_reply *reply, unsigned *failures)
{
    for (;;) {
        CURLcode outcome = cli_ask_at(client->cli, request, &client->peers[client->at], reply);

        if (!client_fails_over(client, outcome, reply->status, failures))
            return outcome;
        cli_reply_close(reply);
    }
}

int cli_file_ask(struct file_client *client, const struct cli_request *request,
                 struct cli_reply *reply, long expected)
{
    unsigned failures = 0;
    CURLcode outcome = client_ask(client, request, reply, &failures);
    bool is_expected = reply->status == expected && expected != 0;

    if (expected < 0)
        is_expected = reply->status == 412 || reply->status == -expected;
    return is_expected ? CLI_DONE : client_check(client, outcome, reply);
}

long cli_file_try(struct file_client *client, const struct cli_request *request,
                  struct cli_reply *reply)
{
    unsigned failures = 0;

    return client_ask(client, request, reply, &failures) == CURLE_OK ? reply->status : 0;
}

bool cli_file_is_missing(struct file_client *client, const struct file_name *name)
{
    char url[CLI_URL_MAX];
    cli_reply_auto reply = {0};
    long status;

    cli_file_url(name, url);
    status = cli_file_try(client, &(struct cli_request){.method = "HEAD", .path = url}, &reply);
    return status == 404;
}

int cli_file_delete(struct file_client *client, const struct file_name *name)
{
    char url[CLI_URL_MAX];
    struct cli_request request = {.method = "DELETE", .path = url};
    cli_reply_auto reply = {0};
    unsigned failures = 0;
    CURLcode outcome;

    cli_file_url(name, url);
    outcome = client_ask(client, &request, &reply, &failures);
    return reply.status == 404 && reply.body.size > 0 &&
                   memmem(reply.body.data, reply.body.size, "no such file", 12)
               ? CLI_DONE /* an earlier attempt or another client has deleted it */
               : client_check(client, outcome, &reply);
}

int cli_file_list(struct file_client *client, const struct file_name *prefix,
                  const struct file_listing *listing)
{
    char url[CLI_URL_MAX], after[KEY_SIZE_MAX + 1] = "";
    struct cli_request request = {.method = "GET", .path = url};
    int code;

    do {
        cli_reply_auto reply = {0};
        unsigned failures = 0;
        CURLcode outcome;
        json_auto_t *page = NULL;

        cli_file_list_url(prefix, listing->is_recursive, after, url);
        client_select_past(client, url);
        outcome = client_ask(client, &request, &reply, &failures);
        page = cli_reply_parse(&reply);
        if (reply.status == 404 && listing->is_bucket_optional && !after[0])
            code = CLI_DONE;
        else if ((code = client_check(client, outcome, &reply)) == CLI_DONE)
            code = json_is_array(json_object_get(page, "files"))
                       ? listing->visit(listing->context, page)
                       : cli_not_a_peer("the response is not a list of files");
        snprintf(after, sizeof(after), "%s", cli_file_text(page, "next"));
    } while (code == CLI_DONE && after[0] && !ferror(stdout));
    return code;
}

int cli_file_collect(void *files, json_t *page)
{
    return json_array_extend(files, json_object_get(page, "files")) == 0 ? CLI_DONE
                                                                         : cli_out_of_memory();
}

/* --- both directions */

static void transfer_show(struct transfer *transfer, double now)
{
    const char *base = cli_file_base(transfer->name->path);
    double done_mb = (double)transfer->done / 1e6;
    size_t size = strnlen(base, PROGRESS_NAME_MAX);

    fputc('\r', stderr);
    cli_plain(stderr, slice_of(base, cli_plain_size(slice_of(base, size))), false);
    if (transfer->size > 0) {
        fputs(" [", stderr);
        for (int i = 1; i <= PROGRESS_WIDTH; i++)
            fputc(i * transfer->size <= transfer->done * PROGRESS_WIDTH ? '#' : ' ', stderr);
        fprintf(stderr, "] %3d %%", (int)(transfer->done * 100 / transfer->size));
    }
    fprintf(stderr, "  %.1f MB  %.1f MB/s\033[K", done_mb, done_mb / (now - transfer->started_s));
    transfer->shown_s = now;
    transfer->has_bar = true;
}

/* curl calls this at least once per second. It aborts a transfer that has stalled. */
static int transfer_progress(void *context, curl_off_t to_receive, curl_off_t received,
                             curl_off_t to_send, curl_off_t sent)
{
    struct transfer *transfer = context;
    const struct cli *cli = transfer->client->cli;
    double now = cli_now_s();

    (void)to_receive;
    (void)to_send;
    if (received + sent != transfer->moved)
        transfer->active_s = now;
    transfer->moved = received + sent;
    if (now - transfer->shown_s >= 0.1 && !transfer->client->hides_progress &&
        isatty(STDERR_FILENO) && !isatty(transfer->fd))
        transfer_show(transfer, now);
    return (now - transfer->active_s) * 1000 >
           (double)(cli->options[OPTION_TIMEOUT] ? cli->timeout_ms : IDLE_DEFAULT_MS);
}

static void transfer_prepare(void *context, CURL *curl)
{
    struct transfer *transfer = context;

    transfer->curl = curl;
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, 0L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, transfer->client->cli->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, 256L << 10);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, transfer_progress);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, transfer);
}

static CURLcode transfer_attempt(struct transfer *transfer, struct cli_request request)
{
    const struct file_client *client = transfer->client;
    char url[CLI_URL_MAX];
    CURLcode outcome;

    cli_file_url(transfer->name, url);
    client_select_past(client, url);
    request.path = url;
    request.taker = transfer;
    transfer->active_s = transfer->shown_s = cli_now_s();
    if (transfer->done == 0)
        transfer->started_s = transfer->active_s;
    cli_reply_close(&transfer->reply);
    outcome = cli_ask_at(client->cli, &request, &client->peers[client->at], &transfer->reply);
    if (transfer->has_bar)
        fputs("\r\033[K", stderr);
    return outcome == CURLE_ABORTED_BY_CALLBACK ? CURLE_OPERATION_TIMEDOUT : outcome;
}

/* Accounts for bytes that were read or written. Time spent on the local side is not a stall. */
static void transfer_advance(struct transfer *transfer, const void *data, size_t size)
{
    (void)MD5_Update(&transfer->md5, data, size);
    transfer->done += (int64_t)size;
    transfer->active_s = cli_now_s();
}

static int transfer_fail(const struct transfer *transfer, int code, const char *verb,
                         const char *why)
{
    return cli_fail(code, NULL, "cannot %s %s/%s: %s", verb, transfer->name->bucket,
                    transfer->name->path, why);
}

static bool transfer_matches(struct transfer *transfer, const char *etag)
{
    char md5[FILE_MD5_SIZE];

    return strchr(etag, '-') || strcmp(cli_file_md5_text(&transfer->md5, md5), etag) == 0;
}

/* --- uploads */

static bool upload_is_unchanged(const struct transfer *transfer)
{
    const struct stat *before = &transfer->source;
    struct stat now;

    return fstat(transfer->fd, &now) == 0 && now.st_size == before->st_size &&
           now.st_mtim.tv_sec == before->st_mtim.tv_sec &&
           now.st_mtim.tv_nsec == before->st_mtim.tv_nsec;
}

/* Reads until the ring is full or the input ends. If the ring is not empty, it stops at the
 * deadline, unless that is 0. It returns false and sets errno on failure. */
static bool ahead_fill(struct read_ahead *ahead, int fd, double deadline_s)
{
    while (ahead->size < AHEAD_SIZE && !ahead->is_ended &&
           (deadline_s == 0 || ahead->size == 0 || cli_now_s() < deadline_s)) {
        size_t end = (ahead->start + ahead->size) % AHEAD_SIZE;
        ssize_t size;

        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 500) <= 0)
            continue;
        size = read(fd, ahead->ring + end, (end < ahead->start ? ahead->start : AHEAD_SIZE) - end);
        if (size < 0 && errno != EINTR)
            return false;
        ahead->size += size < 0 ? 0 : (size_t)size;
        ahead->is_ended = size == 0;
    }
    return true;
}

/* Like read(), but returns at least a few bytes every TRICKLE_S seconds while it has any. */
static ssize_t ahead_read(struct read_ahead *ahead, int fd, char *data, size_t size)
{
    if (!ahead_fill(ahead, fd, cli_now_s() + TRICKLE_S))
        return -1;
    if (ahead->size < AHEAD_SIZE && !ahead->is_ended)
        size = MIN(size, TRICKLE_SIZE);
    size = MIN(size, MIN(ahead->size, AHEAD_SIZE - ahead->start));
    memcpy(data, ahead->ring + ahead->start, size);
    ahead->start = (ahead->start + size) % AHEAD_SIZE;
    ahead->size -= size;
    return (ssize_t)size;
}

/* Aborting before the last byte leaves the stored file as it was. */
static size_t upload_read(char *data, size_t one, size_t capacity, void *context)
{
    struct transfer *transfer = context;
    ssize_t size;

    (void)one;
    do
        size = transfer->ahead.ring ? ahead_read(&transfer->ahead, transfer->fd, data, capacity)
                                    : read(transfer->fd, data, capacity);
    while (size < 0 && errno == EINTR);
    if (size < 0)
        transfer->error = errno;
    else if (S_ISREG(transfer->source.st_mode) && !upload_is_unchanged(transfer))
        transfer->failure = "the local file changed while it was being read";
    if (transfer->error || transfer->failure)
        return CURL_READFUNC_ABORT;
    transfer_advance(transfer, data, (size_t)size);
    return (size_t)size;
}

static void upload_prepare(void *context, CURL *curl)
{
    struct transfer *transfer = context;

    transfer_prepare(transfer, curl);
    curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, 256L << 10);
    curl_easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)transfer->size);
    curl_easy_setopt(curl, CURLOPT_READFUNCTION, upload_read);
    curl_easy_setopt(curl, CURLOPT_READDATA, transfer);
}

static int upload_finish(struct transfer *transfer, CURLcode outcome, json_t **file)
{
    const struct cli_reply *reply = &transfer->reply;
    int code;

    if (transfer->error || transfer->failure)
        return transfer_fail(transfer, CLI_FAILURE, "upload",
                             transfer->error ? strerror(transfer->error) : transfer->failure);
    code = client_check(transfer->client, outcome, reply);
    if (code != CLI_DONE)
        return code;
    *file = cli_reply_parse(reply);
    if (cli_integer(*file, "size") != transfer->done ||
        !transfer_matches(transfer, cli_file_text(*file, "etag")))
        return transfer_fail(transfer, CLI_FAILURE, "upload",
                             "the stored file differs in size or MD5 from what was sent");
    return CLI_DONE;
}

int cli_file_upload(struct file_client *client, const struct file_name *name, int fd, json_t **file)
{
    struct transfer transfer = {.client = client, .name = name, .fd = fd, .size = -1};
    struct cli_request request = {.method = "PUT", .prepare = upload_prepare};
    unsigned failures = 0;
    CURLcode outcome;
    int code;

    *file = NULL;
    request.type = cli_file_type(name->path);
    if (!request.type)
        request.type = client->type ? client->type : "application/octet-stream";
    if (fstat(fd, &transfer.source) != 0 ||
        (!S_ISREG(transfer.source.st_mode) &&
         (!(transfer.ahead.ring = malloc(AHEAD_SIZE)) || !ahead_fill(&transfer.ahead, fd, 0)))) {
        free(transfer.ahead.ring);
        return transfer_fail(&transfer, CLI_FAILURE, "upload", strerror(errno));
    }
    transfer.first = S_ISREG(transfer.source.st_mode) ? lseek(fd, 0, SEEK_CUR) : -1;
    /* The files of /proc and /sys have no blocks, and their sizes are not those of the content. */
    if (transfer.first == 0 && transfer.source.st_blocks > 0)
        transfer.size = transfer.source.st_size;
    do {
        if (transfer.done > 0 && lseek(fd, transfer.first, SEEK_SET) < 0)
            transfer.error = errno;
        transfer.done = 0;
        (void)MD5_Init(&transfer.md5);
        outcome = transfer_attempt(&transfer, request);
    } while (!transfer.error && !transfer.failure && (transfer.done == 0 || transfer.first >= 0) &&
             client_fails_over(client, outcome, transfer.reply.status, &failures));
    code = upload_finish(&transfer, outcome, file);
    free(transfer.ahead.ring);
    cli_reply_close(&transfer.reply);
    return code;
}

/* --- downloads */

/* Notes the size and version in the first response. Later ones must continue that version. */
static bool download_accepts(struct transfer *transfer)
{
    curl_off_t length = -1;
    long status = 0;

    curl_easy_getinfo(transfer->curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(transfer->curl, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
    if (transfer->first == 0) {
        transfer->size = length;
        snprintf(transfer->etag, sizeof(transfer->etag), "%s", transfer->reply.etag);
    }
    return status == (transfer->first ? 206 : 200) && length >= 0 && transfer->etag[0] &&
           length == transfer->size - transfer->first &&
           strcmp(transfer->etag, transfer->reply.etag) == 0;
}

static bool download_take(void *context, struct slice bytes)
{
    struct transfer *transfer = context;

    if (transfer->done == transfer->first && !download_accepts(transfer)) {
        transfer->failure = "the response has an unexpected status, length or ETag";
        return false;
    }
    for (size_t at = 0; at < bytes.size;) {
        ssize_t size = write(transfer->fd, bytes.data + at, bytes.size - at);

        if (size < 0 && errno != EINTR) {
            transfer->error = errno;
            return false;
        }
        at += size < 0 ? 0 : (size_t)size;
    }
    transfer_advance(transfer, bytes.data, bytes.size);
    return true;
}

static int download_finish(struct transfer *transfer, CURLcode outcome, json_t **file)
{
    const char *quoted = transfer->done ? transfer->etag : transfer->reply.etag;
    char etag[sizeof(transfer->etag)], why[160];
    int code;

    if (transfer->error == EPIPE)
        return CLI_DONE; /* the reader has seen enough, as in `| head` */
    if (transfer->error || transfer->failure)
        return transfer_fail(transfer, CLI_FAILURE, "download",
                             transfer->error ? strerror(transfer->error) : transfer->failure);
    if (transfer->reply.status == 412)
        return transfer_fail(transfer, CLI_CONFLICT, "download", "it was replaced meanwhile");
    if (transfer->done > 0 && transfer->done < transfer->size && transfer->reply.status < 400) {
        snprintf(why, sizeof(why),
                 "the transfer stopped after %" PRId64 " of %" PRId64 " bytes: %s", transfer->done,
                 transfer->size, curl_easy_strerror(outcome));
        return transfer_fail(transfer, CLI_UNREACHABLE, "download", why);
    }
    code = client_check(transfer->client, outcome, &transfer->reply);
    if (code != CLI_DONE)
        return code;
    quoted += quoted[0] == '"';
    snprintf(etag, sizeof(etag), "%.*s", (int)strcspn(quoted, "\""), quoted);
    if (!transfer_matches(transfer, etag))
        return transfer_fail(transfer, CLI_FAILURE, "download",
                             "the MD5 of the content does not match its ETag");
    *file = json_pack("{s:s, s:I, s:s}", "path", transfer->name->path, "size",
                      (json_int_t)transfer->done, "etag", etag);
    return CLI_DONE;
}

int cli_file_download(struct file_client *client, const struct file_name *name, int fd,
                      json_t **file)
{
    struct transfer transfer = {.client = client, .name = name, .fd = fd, .size = -1};
    struct cli_request request = {
        .method = "GET", .take = download_take, .prepare = transfer_prepare};
    unsigned failures = 0;
    char range[48];
    CURLcode outcome;
    int code;

    *file = NULL;
    (void)MD5_Init(&transfer.md5);
    for (;;) {
        outcome = transfer_attempt(&transfer, request);
        if (transfer.done > 0 && transfer.done == transfer.size)
            outcome = CURLE_OK;
        if (transfer.error || transfer.failure)
            break;
        if (outcome != CURLE_OK && transfer.done > transfer.first) {
            failures = 0; /* after progress, every peer gets another attempt */
            client->at = (client->at + 1) % client->count;
            transfer.first = transfer.done;
            snprintf(range, sizeof(range), "Range: bytes=%" PRId64 "-\r\n", transfer.first);
            request.fields = range;
            request.if_match = transfer.etag;
        } else if (!client_fails_over(client, outcome, transfer.reply.status, &failures)) {
            break;
        }
    }
    code = download_finish(&transfer, outcome, file);
    cli_reply_close(&transfer.reply);
    return code;
}
