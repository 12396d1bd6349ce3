/* cli_locks.c: gossamer lock, elect and locks (docs/reference/locks.md#commands). */
#include "cli_lock.h"

#include <signal.h>
#include <time.h>

#define WATCH_MS 60000 /* that one request of an observer waits */
#define CALM_MS 1000   /* between two runs of a program that ends at once */

static volatile sig_atomic_t locks_signal; /* that came while we waited */

static void locks_on_signal(int number)
{
    locks_signal = number;
}

static bool locks_stops(void)
{
    return locks_signal != 0;
}

static void locks_listen(void)
{
    static const int ends[] = {SIGINT, SIGTERM, SIGHUP};
    struct sigaction action = {.sa_handler = locks_on_signal};

    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++)
        (void)sigaction(ends[i], &action, NULL);
}

/* --- one run */

/* Waits for the lock and runs the program. `is_ended`: a signal says that this is all. */
static int locks_run(struct cli_lock *lock, bool *is_ended)
{
    int code = LOCK_EXIT_FAILED;

    switch (cli_lock_take(lock, locks_stops)) {
    case LOCK_IS_HELD:
        if (!locks_stops())
            code = cli_under_run(lock, lock->cli->arguments + 1, is_ended);
        cli_lock_release(lock);
        break;
    case LOCK_IS_BUSY:
        if (!locks_stops())
            return cli_fail(LOCK_EXIT_BUSY, NULL, "%s is held by another client", lock->name);
        break;
    case LOCK_IS_LOST:
    case LOCK_IS_SILENT:
        code =
            cli_fail(LOCK_EXIT_FAILED, "check `gossamer status`, or list several peers in --addr",
                     "no peer responds at %s", lock->cli->addresses);
        break;
    case LOCK_IS_FAILED:
        break;
    }
    *is_ended |= locks_stops();
    return locks_stops() ? 128 + locks_signal : code;
}

int cli_lock(struct cli *cli)
{
    struct cli_lock lock = {0};
    bool is_ended = false;
    int code = cli_lock_open(&lock, cli);

    locks_listen();
    return code == CLI_DONE ? locks_run(&lock, &is_ended) : code;
}

/* --- elections */

/* One line for each new leader: when it asked, its token, its words. */
static void observe_tell(const struct cli *cli, const struct cli_reply *reply)
{
    json_auto_t *json = cli_reply_parse(reply);
    json_t *leader = json_array_get(json_object_get(json, "holders"), 0);

    if (cli->is_json)
        (void)cli_put_body(reply);
    else if (leader)
        printf("%s  %s  %s\n", CLI_TEXT(leader, "since"), CLI_TEXT(leader, "token"),
               CLI_TEXT(leader, "words"));
    else
        printf("nobody\n");
    (void)fflush(stdout);
}

static int elect_observe(struct cli_lock *lock)
{
    char etag[48] = "", what[40];
    int code = CLI_DONE;

    while (code == CLI_DONE && !locks_stops() && !ferror(stdout)) {
        struct cli_request request = {
            .method = "GET", .stops = locks_stops, .etag = etag[0] ? etag : NULL};
        cli_reply_auto reply = {0};

        snprintf(what, sizeof(what), "?wait=%dms", etag[0] ? WATCH_MS : 0);
        code = cli_lock_ask(lock, &request, what, WATCH_MS + 5000, &reply);
        if (code == CLI_DONE && reply.status == 200) {
            snprintf(etag, sizeof(etag), "%s", reply.etag);
            observe_tell(lock->cli, &reply);
        } else if (code == CLI_DONE && reply.status != 304 && reply.status != 503) {
            code = cli_problem(lock->cli, &reply);
        } else if (etag[0] && reply.status != 304 && !locks_stops()) {
            (void)nanosleep(&(struct timespec){.tv_sec = 1}, NULL); /* they were there before */
            code = CLI_DONE;
        }
    }
    if (locks_stops())
        return 128 + locks_signal;
    return code == CLI_UNREACHABLE
               ? cli_fail(code, NULL, "no peer responds at %s", lock->cli->addresses)
               : code;
}

int cli_elect(struct cli *cli)
{
    struct cli_lock lock = {.is_election = true};
    bool is_ended = false;
    int code = cli_lock_open(&lock, cli);

    locks_listen();
    if (code != CLI_DONE)
        return code;
    if (cli->options[OPTION_OBSERVE])
        return elect_observe(&lock);
    if (cli->argument_count < 2)
        return cli_fail(CLI_USAGE, cli->command->example,
                        "specify a program to run, or use --observe");
    do {
        int64_t begun = cli_lock_now();

        code = locks_run(&lock, &is_ended);
        if (!is_ended && cli_lock_now() - begun < CALM_MS)
            (void)nanosleep(&(struct timespec){.tv_sec = CALM_MS / 1000}, NULL);
    } while (!is_ended && !locks_stops() &&
             (code < LOCK_EXIT_FAILED || code > LOCK_EXIT_NONE)); /* which will not get better */
    return code;
}

/* --- who holds what */

static void locks_add(json_t *rows, const char *name, const json_t *places, const char *state)
{
    json_t *place;
    size_t i;

    json_array_foreach (places, i, place) {
        json_t *row = json_deep_copy(place);

        (void)json_object_set_new(row, "lock", json_string(name));
        (void)json_object_set_new(row, "state", json_string(state));
        (void)json_array_append_new(rows, row);
    }
}

/* One key of the namespace; what is no lock is passed over. */
static int locks_look(const struct cli *cli, const char *ns, const char *key, json_t *rows)
{
    char path[CLI_URL_MAX];
    json_auto_t *json = NULL;
    int code;

    cli_url_key(path, "/v1/locks/", slice_text(ns), slice_text(key));
    code = cli_get_optional(cli, path, 409, &json);
    locks_add(rows, key, json_object_get(json, "holders"), "holds");
    locks_add(rows, key, json_object_get(json, "queue"), "waits");
    return code;
}

int cli_locks(struct cli *cli)
{
    static const struct cli_column columns[] = {{"LOCK", "lock", false},
                                                {"STATE", "state", false},
                                                {"SINCE", "since", false},
                                                {"TOKEN", "token", false},
                                                {"WORDS", "words", false}};
    const char *what = cli->arguments[0], *slash = strchr(what, '/');
    char ns[80];
    struct cli_pages pages = {.ns = ns, .prefix = slash ? slash + 1 : ""};
    json_auto_t *rows = json_array();
    json_t *item;
    int code;

    snprintf(ns, sizeof(ns), "%.*s", (int)(slash ? slash - what : (int)strlen(what)), what);
    while ((item = cli_pages_next(cli, &pages)))
        if (cli_has_text(item, "type", "table"))
            pages.code = locks_look(cli, ns, cli_string(item, "key"), rows);
    code = pages.code;
    if (code == CLI_DONE && cli->is_json)
        code = json_dumpf(rows, stdout, JSON_INDENT(2)) == 0 ? CLI_DONE : cli_unwritten();
    else if (code == CLI_DONE)
        code = cli_list(rows, columns, 5, "no client holds or waits for a lock there");
    return code;
}
