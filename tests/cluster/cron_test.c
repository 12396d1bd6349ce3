/* cron_test.c: `gossamer cron` against three peers. `make cron-ticks` extends the fault test
 * from one kill to many kills and partitions, by setting CRON_JOBS and CRON_SECONDS. */
#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "prng.h"
#include "proc.h"

#define JOBS_MAX 10
#define TICKS_MAX 4000
#define EACH_SECOND " '* * * * * *' "
#define LOG_TICK(file) " -- sh -c 'echo $GOSSAMER_CRON_TICK $GOSSAMER_LOCK_TOKEN >>" file "'"

static char output[60000];

/* Starts a shell command in the cluster's directory, with its output in the file `log` there. */
static pid_t spawn(const char *log, const char *command)
{
    char path[300], line[2000], *argv[] = {"bash", "-c", line, NULL};

    snprintf(path, sizeof path, "%s/%s", cluster.directory, log);
    snprintf(line, sizeof line, "cd %s; %s", cluster.directory, command);
    return proc_start(argv, path);
}

/* Runs a shell command, and returns its exit code. */
static int shell(const char *command)
{
    char path[300];
    FILE *file;
    int code;

    snprintf(path, sizeof path, "%s/output", cluster.directory);
    (void)unlink(path);
    code = proc_wait(spawn("output", command), 60000);
    file = fopen(path, "r");
    assert_non_null(file);
    output[fread(output, 1, sizeof output - 1, file)] = 0;
    fclose(file);
    return code;
}

static void expect(const char *command, int code, const char *text)
{
    int actual = shell(command);

    if (actual != code || !strstr(output, text))
        fail_msg("%s: exit code %d, not %d with \"%s\": %s", command, actual, code, text, output);
}

static bool succeeds(void *command)
{
    return shell(command) == 0;
}

static void await(const char *command)
{
    cluster_await(succeeds, (void *)(uintptr_t)command, 60, command);
}

TEST(test_refusals)
{
    expect("gossamer cron s/a '0 0 30 2 *' -- true", 2, "never matches");
    expect("gossamer cron s/a @daily --zone Mars/Olympus -- true", 2, "unknown time zone");
    expect("gossamer cron s/a.lock @daily -- true", 2, "must not end with .lock");
    expect("gossamer cron s/a @daily -- no-such-program", 127, "not an executable program");
    expect("gossamer cron eventual/a @daily -- true", 4, "needs a strong namespace");
    expect("gossamer ls eventual; gossamer cron list", 0, "there are no scheduled jobs");
    assert_null(strstr(output, ".cron"));
    expect("gossamer cron rm s/a", 3, "no such job");
    expect("gossamer set s/.cron/a {}; gossamer cron s/a @daily -- true", 1, "unknown format");
    expect("gossamer cron list && gossamer cron rm s/a", 0, "unreadable");
}

/* The namespace has a ttl, which must not apply to the record. */
TEST(test_the_life_of_a_job)
{
    pid_t first = spawn("log", "TZ=Own exec gossamer cron s/life" EACH_SECOND "--zone Asia/Tokyo "
                               "-- sh -c 'gossamer set s/fenced x --fence $GOSSAMER_FENCE && "
                               "echo $GOSSAMER_CRON $TZ >>life; exit 9'");
    pid_t second;

    await("gossamer cron list | grep 's/life .* exit 9 .* Asia/Tokyo'");
    expect("cat life", 0, "s/life Own");
    expect("date +%s -d $(curl -sI 127.0.0.1:$GOSSAMER_ADDR/v1/kv/s/.cron/life | tr -d '\\r' | "
           "sed -n 's/^Gossamer-Expires: //p') | jq '. > now + 1e8'",
           0, "true");
    expect("gossamer cron s/life" EACH_SECOND "-- true", 4, "--zone Asia/Tokyo --max-delay 60s");
    second = spawn("log", "exec gossamer cron s/life '*/2 * * * * *' --replace -- true");
    await("gossamer cron list s/li | grep '[*]/2 .* Asia/Tokyo'");
    assert_int_equal(proc_end(second, SIGTERM), 0);
    await("rm -f life; gossamer cron list -o json | jq -e '.jobs[0] | .next % 2 == 0'");
    await("test -e life");
    expect("gossamer cron rm s/life", 0, "removed");
    assert_int_equal(proc_wait(first, 60000), 3);
}

#define SLOW "exec nohup gossamer cron s/slow" EACH_SECOND "--max-delay 1s --ttl 1m -- "
#define SLOW_JOB "gossamer cron list s/slow -o json | jq -e '.jobs[0] | "

TEST(test_overlaps_signals_and_dead_runners)
{
    pid_t first = spawn("log", SLOW "sh -c 'echo >>slow; exec sleep 600'"), second;

    await("test -e slow");
    kill(first, SIGHUP);
    second = spawn("log", SLOW "sh -c 'echo >>slow; exec sleep 600'");
    await(SLOW_JOB ".missed > 0 and .state == \"running\"'");
    expect("wc -l <slow", 0, "1\n");
    assert_int_equal(proc_end(first, SIGTERM), 0);
    expect(SLOW_JOB ".runs[0].exit_code'", 0, "143");
    await("test $(wc -l <slow) = 2");
    proc_end(second, SIGKILL);
    expect("lock=127.0.0.1:$GOSSAMER_ADDR/v1/locks/s/.cron/slow.lock; "
           "curl -fso /dev/null -X DELETE $lock?token=$(curl -fs $lock | jq -r .holders[0].token)",
           0, ""); /* as if it had expired */
    await(SLOW_JOB ".state == \"overdue\" and .runs[-1].state == \"interrupted\"'");
}

/* Relays one connection to the first peer. Returns true after dropping the reply to a claim. */
static bool relay(int listener)
{
    struct sockaddr_in peer = {
        AF_INET, htons(cluster.peers[0].http), {htonl(INADDR_LOOPBACK)}, {0}};
    struct pollfd ends[2] = {{accept(listener, NULL, NULL), POLLIN, 0},
                             {socket(AF_INET, SOCK_STREAM, 0), POLLIN, 0}};
    bool is_claim = false;
    char bytes[16384];

    assert_int_equal(connect(ends[1].fd, (struct sockaddr *)&peer, sizeof peer), 0);
    while (poll(ends, 2, 60000) > 0) {
        int from = !ends[0].revents;
        ssize_t size = read(ends[from].fd, bytes, sizeof bytes);

        if (size <= 0 || (from == 1 && is_claim))
            break;
        is_claim |= from == 0 && memmem(bytes, (size_t)size, "\"running\"", 9);
        (void)send(ends[!from].fd, bytes, (size_t)size, MSG_NOSIGNAL);
    }
    close(ends[0].fd);
    close(ends[1].fd);
    return is_claim;
}

/* The runner repeats its claim at the next address and gets 412, although the claim is stored. */
TEST(test_a_claim_whose_reply_is_lost)
{
    struct sockaddr_in address = {AF_INET, htons(proc_port()), {htonl(INADDR_LOOPBACK)}, {0}};
    struct pollfd listener = {socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), POLLIN, 0};
    char command[300];
    pid_t runner;

    assert_int_equal(bind(listener.fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listener.fd, 8), 0);
    snprintf(command, sizeof command,
             "exec gossamer cron s/lost" EACH_SECOND "--ttl 1m --addr %u,%u" LOG_TICK("lost"),
             ntohs(address.sin_port), cluster.peers[1].http);
    runner = spawn("lost.log", command);
    do
        assert_int_equal(poll(&listener, 1, 60000), 1);
    while (!relay(listener.fd));
    close(listener.fd);
    await("test $(wc -l <lost) -ge 2");
    assert_int_equal(proc_end(runner, SIGTERM), 0);
    expect("first=$(date +%s -d $(sed -n 's/.*next run is at //p' lost.log)); head -n 2 lost | "
           "cut -d ' ' -f 1 | diff - <(seq $first $((first + 1)))",
           0, "");
}

/* --- faults. A machine is a peer and one runner of each job. */

static unsigned job_count;
static pid_t runners[3][JOBS_MAX];

/* The runners of even jobs can fail over, and those of odd jobs know only their own peer. */
static void start_runners(unsigned machine)
{
    for (unsigned job = 0; job < job_count; job++) {
        char command[400];

        snprintf(command, sizeof command,
                 "exec gossamer cron s/job%u" EACH_SECOND "--ttl 4s --max-delay 5m "
                 "--addr %u,%u" LOG_TICK("job%u"),
                 job, cluster.peers[machine].http,
                 cluster.peers[job % 2 ? machine : (machine + 1) % 3].http, job);
        runners[machine][job] = spawn("log", command);
    }
}

/* Waits until every job has started a tick that is `seconds` in the future. */
static void await_ticks(unsigned seconds)
{
    long long tick = time(NULL) + seconds;
    char command[200];

    proc_pause(seconds * 1000);
    snprintf(command, sizeof command,
             "for i in $(seq 0 %u); do awk '$1 >= %lld {n++} END {exit !n}' job$i || exit; done",
             job_count - 1, tick);
    await(command);
}

/* The jobs must keep ticking while a machine is dead or cut off. */
static void inject_fault(unsigned machine, bool is_kill, unsigned seconds)
{
    char command[200];

    for (unsigned job = 0; is_kill && job < job_count; job++)
        kill(runners[machine][job], SIGKILL);
    snprintf(command, sizeof command, "gossamer block peer-%u,peer-%u --addr %u",
             (machine + 1) % 3 + 1, (machine + 2) % 3 + 1, cluster.peers[machine].http);
    if (is_kill)
        peer_kill(&cluster.peers[machine]);
    else
        expect(command, 0, "");
    await_ticks(seconds);
    snprintf(command, sizeof command, "gossamer unblock --addr %u", cluster.peers[machine].http);
    if (is_kill) {
        for (unsigned job = 0; job < job_count; job++)
            assert_int_equal(proc_wait(runners[machine][job], 20000), 128 + SIGKILL);
        peer_start(&cluster.peers[machine]);
        start_runners(machine);
    } else {
        expect(command, 0, "");
    }
    cluster_await_full(3);
}

/* Whether the record shows that the runner of a tick was killed before it reported a result. */
static bool was_killed(const json_t *record, long long tick)
{
    json_t *run;
    size_t i;

    json_array_foreach (json_object_get(record, "runs"), i, run) {
        if (cluster_number(run, "tick") == tick)
            return strcmp(json_string_value(json_object_get(run, "state")), "interrupted") == 0 &&
                   kill((pid_t)strtol(json_string_value(json_object_get(run, "runner")), NULL, 10),
                        0) != 0;
    }
    return false;
}

/* Checks the ticks from `first` to `last`. Returns how many were lost with a killed runner. */
static unsigned check_job(unsigned job, long long first, long long last)
{
    unsigned starts[TICKS_MAX] = {0}, lost = 0;
    unsigned long long token, previous = 0;
    char path[300];
    long long tick;
    json_t *record;
    FILE *file;

    snprintf(path, sizeof path, "%s/job%u", cluster.directory, job);
    file = fopen(path, "r");
    for (; fscanf(file, "%lld %llu", &tick, &token) == 2; previous = token) {
        assert_true(token > previous);
        assert_int_equal(starts[tick % TICKS_MAX]++, 0);
    }
    fclose(file);
    snprintf(path, sizeof path, "/v1/kv/s/.cron/job%u", job);
    record = client_json(&cluster.peers[0].client, path);
    assert_int_equal(cluster_number(record, "missed"), 0);
    for (tick = first; tick <= last; tick++) {
        lost += !starts[tick % TICKS_MAX];
        if (!starts[tick % TICKS_MAX] && !was_killed(record, tick))
            fail_msg("job %u did not start tick %lld: %s", job, tick, json_dumps(record, 0));
    }
    json_decref(record);
    return lost;
}

static unsigned setting(const char *name, unsigned otherwise)
{
    return getenv(name) ? (unsigned)strtoul(getenv(name), NULL, 10) : otherwise;
}

TEST(test_ticks_survive_kills_and_partitions)
{
    unsigned seconds = setting("CRON_SECONDS", 0), faults = 0, lost = 0;
    long long first, last;
    struct prng prng;

    job_count = setting("CRON_JOBS", 2);
    assert_true(job_count <= JOBS_MAX && seconds < TICKS_MAX / 2);
    prng_init(&prng, 1);
    for (unsigned machine = 0; machine < 3; machine++)
        start_runners(machine);
    await_ticks(0);
    for (first = last = time(NULL); faults == 0 || last - first < seconds; last = time(NULL)) {
        /* Runners are busy at the start of a second, so that is when faults strike. */
        struct timespec now;

        clock_gettime(CLOCK_REALTIME, &now);
        proc_pause(1000 - (unsigned)(now.tv_nsec / 1000000) + (unsigned)prng_below(&prng, 200));
        inject_fault(faults % 3, faults % 2 == 0, seconds ? 5 : 1);
        faults++;
    }
    await_ticks(0);
    await("gossamer cron list s/job -o json | jq -e 'all(.jobs[].runs[]; .state != \"returned\")'");
    for (unsigned job = 0; job < job_count; job++)
        lost += check_job(job, first, last);
    printf("%lld ticks, %u kills, %u partitions: none started twice, none missed, %u claimed by a "
           "runner that was killed before the program wrote its line\n",
           (last - first + 1) * job_count, faults - faults / 2, faults / 2, lost);
    for (unsigned i = 0; i < 3 * job_count; i++)
        assert_int_equal(proc_end(runners[i % 3][i / 3], SIGTERM), 0);
}

/* This test comes last, because the cluster requires a token afterwards. */
TEST(test_tokens)
{
    pid_t runner;

    expect("gossamer token add ops admin >ops && export GOSSAMER_TOKEN=$(cat ops) && "
           "gossamer token add reader read >reader && "
           "gossamer token add mine read,write s/.cron/mine >mine",
           0, "");
    expect("gossamer cron s/job0" EACH_SECOND "--token-file reader -- true", 7, "write access");
    expect("gossamer cron s/other @daily --token-file mine -- true", 7, "s/.cron/other");
    expect("iconv -t UTF-16 mine >wide && echo a,b | gossamer import - --ns s --header no "
           "--token-file wide",
           7, "(403)");
    runner = spawn("log", "exec gossamer cron s/mine" EACH_SECOND "--token-file mine -- true");
    await("gossamer cron list s/mine --token-file mine | grep ' ok '");
    expect("gossamer cron list --token-file reader", 0, "s/mine");
    assert_int_equal(proc_end(runner, SIGINT), 0);
    runner = spawn("revoked", "exec gossamer cron s/mine" EACH_SECOND "--token-file mine -- true");
    await("grep 'next run' revoked");
    expect("gossamer token revoke mine --token-file ops", 0, "");
    assert_int_equal(proc_wait(runner, 60000), 7);
}

FIXTURE(cron_up)
{
    char text[16];

    cluster_open(3);
    cluster_tool_in_path();
    snprintf(text, sizeof text, "%u", cluster.peers[0].http);
    setenv("GOSSAMER_ADDR", text, 1);
    setenv("no_proxy", "*", 1);
    return shell("gossamer namespaces set s conflict=strong ttl=1h");
}

TEST_FILE(cron_up, cluster_down);
