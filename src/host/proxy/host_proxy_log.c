/* host_proxy_log.c: a line for each request in the file of proxy.log. The loop gathers lines, a
 * thread writes them: a disk that is slow or full holds nobody up. Then lines are lost, and
 * counted.
 *
 *   request ends --> piece --every quarter of a second, or full--> thread --> file
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "ensure.h"
#include "host_proxy.h"
#include "os/host_worker.h"

#define PIECE_SIZE (64u << 10)
#define PIECES_MAX 64u      /* that wait for the disk */
#define LOG_LINE_MAX 24576u /* bytes */
#define STATUS_GONE 499u    /* the client did not wait for an answer */

struct log_piece {
    struct host_job job;
    int error; /* why it was not written; 0: it was */
    uint32_t lines;
    size_t size;
    uint8_t bytes[PIECE_SIZE];
};

struct host_proxy_log {
    struct host_worker worker;
    const char *path;
    struct log_piece *piece; /* what is gathered; NULL: nothing */
    int error;               /* that was told last */
};

/* --- the thread */

/* The file at the path: whoever rotates it moves it away. */
static int log_open(const char *path, int fd)
{
    struct stat there, ours;

    if (fd >= 0 && stat(path, &there) == 0 && fstat(fd, &ours) == 0 &&
        there.st_ino == ours.st_ino && there.st_dev == ours.st_dev)
        return fd;
    if (fd >= 0)
        close(fd);
    return open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0640);
}

static void *log_run(void *context)
{
    struct host_proxy_log *log = context;
    int fd = -1;

    do {
        struct host_job *job;

        while ((job = host_worker_next(&log->worker))) {
            struct log_piece *piece = (struct log_piece *)job;
            ssize_t size;

            fd = log_open(log->path, fd);
            size = fd < 0 ? -1 : write(fd, piece->bytes, piece->size);
            piece->error = size < 0 ? errno : size < (ssize_t)piece->size ? ENOSPC : 0;
            host_worker_finish(&log->worker, job);
        }
    } while (host_worker_wait(&log->worker));
    if (fd >= 0)
        close(fd);
    return NULL;
}

/* --- the loop */

static void log_lose(struct host_proxy *proxy, uint32_t lines)
{
    metric_add(&proxy->host->metrics, METRIC_PROXY_LOG_LOST, lines);
}

/* Takes back what the thread has done. */
static void log_collect(struct host_proxy *proxy)
{
    struct host_proxy_log *log = proxy->log;
    struct log_piece *piece;

    while ((piece = (struct log_piece *)host_worker_take(&log->worker))) {
        if (piece->error != 0)
            log_lose(proxy, piece->lines);
        if (piece->error != 0 && piece->error != log->error)
            host_log(&proxy->host->log, LEVEL_ERROR,
                     "proxy.log: %s: %s; log lines are being dropped", log->path,
                     strerror(piece->error));
        log->error = piece->error;
        free(piece);
    }
}

void host_proxy_log_flush(struct host_proxy *proxy)
{
    struct host_proxy_log *log = proxy->log;

    if (!log)
        return;
    log_collect(proxy);
    if (!log->piece)
        return;
    if (host_worker_load(&log->worker) < PIECES_MAX) {
        host_worker_add(&log->worker, &log->piece->job);
        host_worker_flush(&log->worker);
    } else {
        log_lose(proxy, log->piece->lines);
        free(log->piece);
    }
    log->piece = NULL;
}

static void log_add(struct host_proxy *proxy, struct slice line)
{
    struct host_proxy_log *log = proxy->log;
    struct log_piece *piece;

    if (log->piece && log->piece->size + line.size > PIECE_SIZE)
        host_proxy_log_flush(proxy);
    piece = log->piece ? log->piece : malloc(sizeof *piece);
    if (!piece) {
        log_lose(proxy, 1);
        return;
    }
    if (!log->piece)
        piece->size = piece->lines = 0;
    memcpy(piece->bytes + piece->size, line.data, line.size);
    piece->size += line.size;
    piece->lines++;
    log->piece = piece;
}

bool host_proxy_log_open(struct host_proxy *proxy)
{
    const char *path = host_config_text(proxy->host->config, SETTING_PROXY_LOG);
    struct host_proxy_log *log;

    if (path[0] == 0)
        return true;
    log = proxy->log = calloc(1, sizeof *log);
    if (!log)
        return false;
    log->path = path;
    ensure(host_worker_init(&log->worker) == STATUS_OK);
    return host_worker_start(&log->worker, log_run, log) == STATUS_OK;
}

void host_proxy_log_close(struct host_proxy *proxy)
{
    if (!proxy->log)
        return;
    host_proxy_log_flush(proxy);
    host_worker_stop(&proxy->log->worker);
    log_collect(proxy);
    host_worker_close(&proxy->log->worker);
    free(proxy->log);
    proxy->log = NULL;
}

/* --- requests */

void host_proxy_log_begin(struct host_proxy_client *client, struct proxy_head *head)
{
    struct host_proxy *proxy = client->proxy;
    const struct proxy_ask ask = {
        .head = head, .client = client->who.address, .is_trusted = client->who.is_trusted};
    SCRATCH_WRITER(line, LOG_LINE_MAX);

    if (!proxy->log || client->visit.is_background)
        return;
    proxy_log_begin(&ask, client->is_lane, proxy->host->wall_ms, &line);
    client->logged.line = blob_copy(writer_done(&line));
    client->logged.since = proxy->host->now;
    client->logged.status = STATUS_GONE;
    client->down.sent = 0;
}

void host_proxy_log_head(struct host_proxy_client *client, unsigned status, size_t size)
{
    client->logged.status = status;
    client->down.sent -= size;
    if (client->logged.line && client->server && !client->logged.instance)
        client->logged.instance = blob_take(client->server->target->bytes);
}

void host_proxy_log_end(struct host_proxy_client *client)
{
    const struct host_proxy *proxy = client->proxy;
    bool has_body = client->down.sent <= INT64_MAX; /* else not all of the head has left */
    struct proxy_logged logged = {.status = client->logged.status,
                                  .bytes = has_body ? client->down.sent : 0,
                                  .instance = blob_slice(client->logged.instance),
                                  .us = proxy->host->now - client->logged.since};
    SCRATCH_WRITER(line, LOG_LINE_MAX);

    if (!client->logged.line)
        return;
    proxy_log_end(blob_slice(client->logged.line), &logged, &line);
    log_add(client->proxy, writer_done(&line));
    blob_drop(&client->logged.line);
    blob_drop(&client->logged.instance);
}
