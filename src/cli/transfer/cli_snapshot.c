/* cli_snapshot.c: holds the snapshot of a backup (docs/internals/storage.md#backups). A thread
 * renews its lease, because the main thread may block on a slow destination. That thread also
 * receives the signals that would end the program, and closes the snapshot first. */
#include <sodium.h>
#include <stdlib.h>

#include "cli_backup.h"

#define RENEW_S 10       /* the lease lasts two minutes */
#define REQUEST_MS 3000L /* to renew or close the snapshot at one peer */
#define WAKE SIGURG      /* makes the thread check `is_done` */

static const int FATAL_SIGNALS[] = {SIGINT, SIGTERM, SIGHUP};
#define FATAL_COUNT (sizeof(FATAL_SIGNALS) / sizeof(FATAL_SIGNALS[0]))

static bool snapshot_has_signal(void)
{
    sigset_t pending;

    return sigpending(&pending) == 0 &&
           (sigismember(&pending, WAKE) == 1 || sigismember(&pending, SIGINT) == 1 ||
            sigismember(&pending, SIGTERM) == 1);
}

/* Sends a request to one address after the other until it succeeds. Each call begins at the next
 * address, because a peer that is cut off from the others also accepts a renewal. A failure needs
 * no report: if the lease ends, the next page fails. */
static void snapshot_send(struct cli_snapshot *snapshot, const struct cli_request *request)
{
    struct cli_peer peers[CLI_ADDRESSES_MAX];
    struct cli quick = *snapshot->cli;
    unsigned count = cli_peers_parse(quick.addresses, peers), first = snapshot->sent++;
    bool is_done = false;

    quick.timeout_ms = REQUEST_MS;
    for (unsigned i = 0; i < count && !is_done; i++) {
        cli_reply_auto reply = {0};

        is_done = cli_ask_at(&quick, request, &peers[(first + i) % count], &reply) == CURLE_OK &&
                  reply.status < 300;
    }
}

static void *snapshot_keep(void *context)
{
    struct cli_snapshot *snapshot = context;
    struct cli_request renew = {
        .method = "POST", .path = snapshot->path, .stops = snapshot_has_signal};
    int number;

    for (;;) {
        number = sigtimedwait(&snapshot->signals, NULL, &(struct timespec){.tv_sec = RENEW_S});
        if (number == WAKE ? snapshot->is_done : number > 0)
            break;
        snapshot_send(snapshot, &renew);
    }
    (void)pthread_sigmask(SIG_SETMASK, &snapshot->mask, NULL); /* a second signal does not wait */
    if (!snapshot->is_refused)
        snapshot_send(snapshot, &(struct cli_request){.method = "DELETE", .path = snapshot->path});
    if (number != WAKE)
        (void)raise(number);
    return NULL;
}

static bool snapshot_start_keeper(struct cli_snapshot *snapshot)
{
    struct sigaction action;

    (void)pthread_sigmask(SIG_BLOCK, NULL, &snapshot->mask);
    (void)sigemptyset(&snapshot->signals);
    (void)sigaddset(&snapshot->signals, WAKE);
    for (size_t i = 0; i < FATAL_COUNT; i++)
        if (sigaction(FATAL_SIGNALS[i], NULL, &action) == 0 && action.sa_handler == SIG_DFL &&
            !sigismember(&snapshot->mask, FATAL_SIGNALS[i]))
            (void)sigaddset(&snapshot->signals, FATAL_SIGNALS[i]);
    (void)pthread_sigmask(SIG_BLOCK, &snapshot->signals, NULL);
    snapshot->has_keeper = pthread_create(&snapshot->keeper, NULL, snapshot_keep, snapshot) == 0;
    if (!snapshot->has_keeper)
        (void)pthread_sigmask(SIG_SETMASK, &snapshot->mask, NULL);
    return snapshot->has_keeper;
}

static int snapshot_take_reply(struct cli_snapshot *snapshot, const struct cli_reply *reply)
{
    json_auto_t *body = cli_reply_parse(reply);
    const char *detail = cli_string(body, "detail"), *at, *time;
    const char *type = cli_string(body, "type");
    char text[CLI_SAY_MAX];
    int code = CLI_DONE;

    snapshot->has_clock_error = type && strstr(type, "future-time");
    if (reply->status == 501 || snapshot->has_clock_error) {
        snapshot->is_refused = true;
        cli_snapshot_close(snapshot);
        fprintf(stderr,
                "warning: this backup is not a snapshot, and may contain part of a transaction: "
                "%s\n",
                detail ? cli_say(detail, text) : "the peer has refused one");
    } else if (reply->status >= 400) {
        code = cli_problem(snapshot->cli, reply);
    } else if (json_unpack(body, "{s:s, s:s}", "snapshot", &at, "time", &time) == 0) {
        snapshot->at = strtoull(at, NULL, 16);
        snprintf(snapshot->time, sizeof(snapshot->time), "%s", time);
    } else {
        code = cli_not_a_peer("the response does not describe a snapshot");
    }
    return code;
}

int cli_snapshot_open(struct cli_snapshot *snapshot, const struct cli *cli)
{
    cli_reply_auto reply = {0};
    uint64_t id;
    int code;

    randombytes_buf(&id, sizeof(id));
    snapshot->cli = cli;
    snprintf(snapshot->path, sizeof(snapshot->path), "/v1/snapshots/%016llx",
             (unsigned long long)id | 1);
    if (!snapshot_start_keeper(snapshot))
        return cli_fail(CLI_FAILURE, NULL, "cannot start a thread");
    code = cli_ask_with_retries(cli, &(struct cli_request){.method = "PUT", .path = snapshot->path},
                                0, &reply);
    if (code == CLI_DONE)
        code = snapshot_take_reply(snapshot, &reply);
    return code;
}

void cli_snapshot_close(struct cli_snapshot *snapshot)
{
    if (!snapshot->has_keeper)
        return;
    snapshot->is_done = true;
    (void)pthread_kill(snapshot->keeper, WAKE);
    (void)pthread_join(snapshot->keeper, NULL);
    (void)pthread_sigmask(SIG_SETMASK, &snapshot->mask, NULL);
    snapshot->has_keeper = false;
}
