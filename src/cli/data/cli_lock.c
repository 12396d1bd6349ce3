/* cli_lock.c: getting, renewing and giving back a lock, through peers that may die.
 *
 *   POST ?wait=3s&keep=true --423--> POST ... --201--> PUT ?token= every third of the ttl -->
 * DELETE
 *                            '--no answer--> the same at the next peer
 *
 * A request never waits longer than a peer may be silent: the place in line is kept between two,
 * and found again by the Idempotency-Key. */
#include "cli_lock.h"

#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

#define TTL_MS 10000
#define TURN_MAX_MS 20000 /* that one request waits */
#define PAUSE_MS 200      /* after all peers were asked in vain */
#define TIMEOUT_MAX_MS 3000

int64_t cli_lock_now(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* --- whom to ask */

static void lock_peer_add(struct cli_lock *lock, const char *address, size_t size)
{
    char text[256];

    snprintf(text, sizeof(text), "%.*s", (int)size, address);
    for (unsigned i = 0; i < lock->peer_count; i++)
        if (strcmp(lock->peers[i], text) == 0)
            return;
    if (size > 0 && lock->peer_count < CLI_ADDRESSES_MAX)
        snprintf(lock->peers[lock->peer_count++], sizeof(text), "%s", text);
}

/* The others that the first peer knows: one of them can go on for it. */
static void lock_learn(struct cli_lock *lock)
{
    const struct cli_request request = {.method = "GET", .path = "/v1/members"};
    cli_reply_auto reply = {0};
    json_auto_t *json = NULL;
    json_t *member;
    size_t i;

    if (cli_lock_ask(lock, &request, "", lock->cli->timeout_ms, &reply) == CLI_DONE &&
        reply.status == 200)
        json = cli_reply_parse(&reply);
    json_array_foreach (json_object_get(json, "members"), i, member) {
        const char *http = cli_string(member, "http");
        char address[CLI_URL_MAX];

        if (http && http[0]) {
            (void)cli_member_address(lock->cli, http, address);
            lock_peer_add(lock, address, strlen(address));
        }
    }
}

int cli_lock_open(struct cli_lock *lock, const struct cli *cli)
{
    const char *ttl = cli->options[OPTION_TTL], *wait = cli->options[OPTION_WAIT];
    const char *limit = cli->options[OPTION_LIMIT], *words = cli->options[OPTION_WORDS];
    struct slice ns, name;

    lock->cli = cli;
    lock->name = cli->arguments[0];
    lock->words = words ? words : "";
    lock->limit = 1;
    lock->ttl_ms = TTL_MS;
    lock->wait_ms = -1;
    if (!cli_split_key(lock->name, &ns, &name))
        return cli_fail(CLI_USAGE, cli->command->example, "expected NS/NAME, got \"%s\"",
                        lock->name);
    if ((ttl && (!cli_duration_ms(ttl, &lock->ttl_ms) || lock->ttl_ms < 1000)) ||
        (wait && !cli_duration_ms(wait, &lock->wait_ms)) ||
        (limit && (!cli_number(limit, 1000, &lock->limit) || lock->limit == 0)))
        return cli_fail(
            CLI_USAGE, cli->command->example,
            "--ttl must be from 1s to 7d, --wait at most 7d, and --limit from 1 to 1000");
    cli_url_key(lock->path, "/v1/locks/", ns, name);
    if (cli_url_is_full(lock->path))
        return cli_fail(CLI_USAGE, NULL, "the name is too long");
    for (const char *at = cli->addresses; *at;) {
        size_t size = strcspn(at, ",");

        lock_peer_add(lock, at, size);
        at += size + (at[size] == ',');
    }
    return CLI_DONE;
}

int cli_lock_ask(struct cli_lock *lock, const struct cli_request *request, const char *what,
                 long timeout_ms, struct cli_reply *reply)
{
    struct cli_request asked = *request;
    struct cli cli = *lock->cli;
    char path[CLI_URL_MAX + 200];
    int code = CLI_UNREACHABLE;

    snprintf(path, sizeof(path), "%s%s", request->path ? request->path : lock->path, what);
    asked.path = path;
    asked.is_quiet = true;
    cli.timeout_ms = timeout_ms;
    memset(reply, 0, sizeof(*reply));
    for (unsigned i = 0; i < lock->peer_count; i++) {
        cli_reply_close(reply);
        cli.addresses = lock->peers[lock->peer];
        lock->tried = cli_lock_now();
        code = cli_ask(&cli, &asked, reply);
        if (code == CLI_DONE && reply->status != 503)
            return CLI_DONE;
        if (code == CLI_USAGE || (request->stops && request->stops()))
            return code;
        lock->peer = (lock->peer + 1) % lock->peer_count;
    }
    return code;
}

/* --- getting it */

static bool lock_draw(struct cli_lock *lock)
{
    uint64_t random[2];

    if (getrandom(random, sizeof(random), 0) != sizeof(random))
        return false;
    snprintf(lock->once, sizeof(lock->once), "%016llx%016llx", (unsigned long long)random[0],
             (unsigned long long)random[1]);
    return true;
}

static bool lock_got(struct cli_lock *lock, const struct cli_reply *reply)
{
    json_auto_t *json = cli_reply_parse(reply);
    const char *token = cli_string(json, "token");

    snprintf(lock->token, sizeof(lock->token), "%s", token ? token : "");
    atomic_store(&lock->sent, lock->tried);
    return lock->token[0] != 0;
}

/* Asks for the lock, or goes on waiting for it, for so long; 0: and leaves the line if it is not
 * free. */
static int lock_try(struct cli_lock *lock, long wait_ms, bool (*stops)(void),
                    struct cli_reply *reply)
{
    const struct cli_request request = {
        .method = "POST", .body = slice_text(lock->words), .once = lock->once, .stops = stops};
    char what[160];

    snprintf(what, sizeof(what), "?ttl=%ldms&limit=%lu&wait=%ldms%s", lock->ttl_ms, lock->limit,
             wait_ms, wait_ms > 0 ? "&keep=true" : "");
    return cli_lock_ask(lock, &request, what, wait_ms + lock->ttl_ms / 4 + 250, reply);
}

/* Says once whom we wait for. */
static void lock_tell(const struct cli_lock *lock, const struct cli_reply *reply, bool *is_told)
{
    json_auto_t *problem = cli_reply_parse(reply);
    const char *detail = cli_string(problem, "detail");

    if (!*is_told)
        fprintf(stderr, "waiting for %s: %s\n", lock->name,
                detail ? detail : "another client holds it");
    *is_told = true;
}

/* The user has enough: our place must not get the lock. */
static enum cli_lock_state lock_give_up(struct cli_lock *lock)
{
    cli_reply_auto reply = {0};

    if (lock_try(lock, 0, NULL, &reply) == CLI_DONE && reply.status == 201 &&
        lock_got(lock, &reply))
        cli_lock_release(lock);
    return LOCK_IS_BUSY;
}

enum cli_lock_state cli_lock_take(struct cli_lock *lock, bool (*stops)(void))
{
    int64_t end = lock->wait_ms < 0 ? INT64_MAX : cli_lock_now() + lock->wait_ms;
    long turn = lock->ttl_ms / 3 < TURN_MAX_MS ? lock->ttl_ms / 3 : TURN_MAX_MS;
    /* A former leader knows that its addresses are right, so it waits for an outage to end. */
    bool is_told = false, is_heard = lock->is_election && atomic_load(&lock->sent) != 0;
    struct cli_reply reply;

    lock_learn(lock);
    if (!lock_draw(lock))
        return LOCK_IS_FAILED;
    for (;;) {
        int64_t left = end - cli_lock_now();
        int code = lock_try(lock, left < 10 ? 0 : left < turn ? (long)left : turn, stops, &reply);
        long status = code == CLI_DONE ? reply.status : 0;
        enum cli_lock_state state = LOCK_IS_SILENT;

        is_heard |= status != 0;
        if (status == 201 && lock_got(lock, &reply))
            state = LOCK_IS_HELD;
        else if (status == 423 && left < 10)
            state = LOCK_IS_BUSY;
        else if (status == 423)
            lock_tell(lock, &reply, &is_told);
        else if (status != 0 && status != 503) {
            (void)cli_problem(lock->cli, &reply);
            state = LOCK_IS_FAILED;
        }
        cli_reply_close(&reply);
        if (stops && stops())
            return state == LOCK_IS_HELD ? state : lock_give_up(lock);
        if (state != LOCK_IS_SILENT || (status != 423 && (!is_heard || left < 10)))
            return state;
        if (status != 423)
            cli_sleep_ms(PAUSE_MS);
    }
}

/* --- keeping it */

enum cli_lock_state cli_lock_renew(struct cli_lock *lock)
{
    const struct cli_request request = {.method = "PUT"};
    long timeout_ms = lock->ttl_ms / 8 < TIMEOUT_MAX_MS ? lock->ttl_ms / 8 : TIMEOUT_MAX_MS;
    enum cli_lock_state state = LOCK_IS_SILENT;
    cli_reply_auto reply = {0};
    char what[64];
    int code;

    snprintf(what, sizeof(what), "?token=%s", lock->token);
    code = cli_lock_ask(lock, &request, what, timeout_ms, &reply);
    if (code == CLI_DONE && reply.status == 200) {
        atomic_store(&lock->sent, lock->tried);
        state = LOCK_IS_HELD;
    } else if (code == CLI_DONE && reply.status == 410) {
        state = LOCK_IS_LOST;
    } else if (code == CLI_DONE && reply.status != 503) { /* another peer may accept the request */
        lock->peer = (lock->peer + 1) % lock->peer_count;
    }
    return state;
}

void cli_lock_release(struct cli_lock *lock)
{
    const struct cli_request request = {.method = "DELETE"};
    cli_reply_auto reply = {0};
    char what[64];

    snprintf(what, sizeof(what), "?token=%s", lock->token);
    (void)cli_lock_ask(lock, &request, what, TIMEOUT_MAX_MS, &reply);
    lock->token[0] = 0;
}
