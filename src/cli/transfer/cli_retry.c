/* cli_retry.c: repeats a request after temporary failures, through the next address if there are
 * several. */
#include "cli_backup.h"

#define TRIES 10     /* of one page */
#define PAUSE_MS 250 /* before the second; it grows up to PAUSE_MAX_MS */
#define PAUSE_MAX_MS 4000
#define PAGE_TIMEOUT_MS 30000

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

int cli_ask_with_retries(const struct cli *cli, const struct cli_request *request,
                         unsigned conflicts, struct cli_reply *reply)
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
        if (try + 1 == TRIES ||
            (reply->status == 409 ? conflicts-- == 0 : !is_transient(code, reply->status)))
            return code;
        cli_reply_close(reply);
        pause_ms(pause);
        pause = pause * 2 < PAUSE_MAX_MS ? pause * 2 : PAUSE_MAX_MS;
    }
}

int cli_ask_patiently(const struct cli *cli, const struct cli_request *request,
                      struct cli_reply *reply)
{
    int code = cli_ask_with_retries(cli, request, 0, reply);

    if (code == CLI_DONE && reply->status >= 400 && reply->status != request->expected)
        code = cli_problem(cli, reply);
    return code;
}

int cli_get_patiently(const struct cli *cli, const char *path, json_t **json)
{
    const struct cli_request request = {.method = "GET", .path = path, .expected = 404};
    cli_reply_auto reply = {0};
    int code = cli_ask_patiently(cli, &request, &reply);

    *json = cli_reply_parse(&reply);
    return code;
}
