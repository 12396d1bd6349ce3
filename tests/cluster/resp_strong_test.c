/* resp_strong_test.c: Redis clients in a strong namespace at three real peers. Strings,
 * transactions and locks as in Redis, whichever peer is asked; many clients count one key while a
 * peer is killed, and each number is told once; a lock is never held by two. */
#include <pthread.h>
#include <stdatomic.h>

#include "redis.h"

#ifndef SETTINGS
#define SETTINGS "\"conflict\":\"strong\""
#endif
#define PEERS 3u
#define CLIENTS 24u
#define EACH 100u
#define VICTIM 2u
#define RELEASE                                                                                    \
    "if~redis.call('get',KEYS[1])~==~ARGV[1]~then~return~redis.call('del',KEYS[1])~else~return~0~" \
    "end"

static uint16_t ports[PEERS];
static atomic_uint told, lost, held, worst, turns;
static atomic_uchar numbers[CLIENTS * EACH + 1];

static bool is_strong(void *context)
{
    struct peer *peer = context;
    json_t *space = client_json(&peer->client, "/v1/namespaces/default");
    const char *conflict = json_string_value(json_object_get(space, "conflict"));
    bool is_it = conflict && strcmp(conflict, "strong") == 0;

    json_decref(space);
    return is_it;
}

FIXTURE(setup)
{
    static const char body[] = "{" SETTINGS "}";
    struct client_request request = {"PUT", "/v1/namespaces/default",
                                     "Content-Type: application/json\r\n", body, sizeof body - 1};

    cluster_open(0);
    for (unsigned i = 0; i < PEERS; i++)
        ports[i] = redis_start(cluster_add(), "storage.engine=rocksdb");
    cluster_await_full(PEERS);
    assert_int_equal(client_ask(&cluster.peers[0].client, &request).status / 100, 2);
    for (unsigned i = 0; i < PEERS; i++)
        cluster_await(is_strong, &cluster.peers[i], 20, "the namespace is strong");
    return 0;
}

struct step {
    const char *words, *reply; /* how it begins */
};

/* Each through another peer than the one before. */
static void run_steps(const struct step *steps, size_t count)
{
    int fds[PEERS];

    for (unsigned i = 0; i < PEERS; i++)
        fds[i] = redis_connect(ports[i]);
    for (unsigned i = 0; i < count; i++) {
        const char *reply = redis_ask(fds[i % PEERS], steps[i].words);

        if (strncmp(reply, steps[i].reply, strlen(steps[i].reply)) != 0)
            fail_msg("%s: %.200s", steps[i].words, reply);
    }
    for (unsigned i = 0; i < PEERS; i++)
        close(fds[i]);
}

TEST(test_as_in_redis)
{
    static const struct step steps[] = {
#include "resp_whole.def"
        {"SET n 5 EX 100", "+OK\r\n"},
        {"INCR n", ":6\r\n"},
        {"GET n", "$1\r\n6\r\n"},
        {"TTL n", ":100\r\n"},
        {"SET n 7 NX", "$-1\r\n"},
        {"SET n 7 XX GET KEEPTTL", "$1\r\n6\r\n"},
        {"APPEND n 0", ":2\r\n"},
        {"DECRBY n 100", ":-30\r\n"},
        {"INCRBYFLOAT n 0.5", "$5\r\n-29.5\r\n"},
        {"INCR n", "-ERR value is not an integer"},
        {"SETRANGE n 1 31", ":5\r\n"},
        {"PERSIST n", ":1\r\n"},
        {"GETDEL n", "$5\r\n-31.5\r\n"},
        {"EXISTS n", ":0\r\n"},
        {"DEL n never", ":0\r\n"},
        {"SET lock mine NX PX 60000", "+OK\r\n"},
        {"EVAL " RELEASE " 1 lock theirs", ":0\r\n"},
        {"EVAL " RELEASE " 1 lock mine", ":1\r\n"},
        {"GET lock", "$-1\r\n"},
    };

    run_steps(steps, sizeof steps / sizeof steps[0]);
}

#define FILL(command)                                                                              \
    "EVAL for~i=1,300~do~redis.call('" command                                                     \
    "',KEYS[1],string.rep('x',400)..string.format('%03d',i))~end "
#define LAST "EVAL return~redis.call('lindex',KEYS[1],ARGV[1]):sub(-3) 1 "

/* Sends MULTI, commands and EXEC in one piece, as libraries do; the replies, with that of ECHO. */
static const char *transaction(int fd, const char *const *words)
{
    char text[1024];
    size_t size = 0;

    for (; *words; words++)
        size += redis_spell(text + size, sizeof text - size, *words);
    size += redis_spell(text + size, sizeof text - size, "ECHO end");
    redis_send(fd, text, size);
    return redis_read(fd, REDIS_END);
}

/* The peer notices the closed connection when it writes a reply, just as the pop begins. */
TEST(test_a_closed_connection_ends_a_blocking_pop)
{
    static const char text[] =
        "SET x 1\r\nGET x\r\nSET y 1\r\nGET y\r\nBLPOP jobs 0\r\nSET z 1\r\n";
    int fd = redis_connect(ports[0]);

    for (unsigned i = 0; i < 100; i++) {
        int other = redis_connect(ports[0]);
        size_t skipped = i % 3 * strlen("SET x 1\r\nGET x\r\n");

        redis_send(other, text + skipped, sizeof text - 1 - skipped);
        close(other);
        for (unsigned k = 0; k < 4; k++)
            assert_string_equal(redis_ask(fd, "SET w 1"), "+OK\r\n");
    }
    assert_string_equal(redis_ask(fd, "EXISTS z"), ":0\r\n");
    close(fd);
}

TEST(test_a_client_that_has_only_queued_reports_a_wrong_type)
{
    static const char pop[] = "BZMPOP 5 1 text MIN\r\nECHO end\r\n";
    int fds[6];

    for (unsigned i = 0; i < 6; i++)
        fds[i] = redis_connect(ports[i % PEERS]);
    assert_string_equal(redis_ask(fds[0], "SET text x"), "+OK\r\n");
    for (unsigned i = 0; i < 6; i++)
        redis_send(fds[i], pop, sizeof pop - 1);
    for (unsigned i = 0; i < 6; i++) {
        assert_non_null(strstr(redis_read(fds[i], REDIS_END), "-WRONGTYPE"));
        close(fds[i]);
    }
}

TEST(test_transactions)
{
    static const char *const one[] = {"WATCH k other", "MULTI", "INCR k",
                                      "EXPIRE k 50",   "EXEC",  NULL};
    static const char *const two[] = {"MULTI", "INCR k", "SET other 1", "EXEC", NULL};
    static const char done[] = "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n:1\r\n";
    static const char *const late[] = {"MULTI", "SET k 9", "EXEC", NULL};
    int a = redis_connect(ports[0]), b = redis_connect(ports[1]);

    assert_int_equal(strncmp(transaction(a, one), done, strlen(done)), 0);
    assert_non_null(strstr(transaction(b, two), "*2\r\n:2\r\n+OK\r\n"));
    assert_string_equal(redis_ask(b, "MGET k other"), "*2\r\n$1\r\n2\r\n$1\r\n1\r\n");
    assert_string_equal(redis_ask(a, "WATCH other"), "+OK\r\n");
    assert_string_equal(redis_ask(b, "SET other 1"), "+OK\r\n");
    assert_non_null(strstr(transaction(a, late), "*-1\r\n"));
    assert_string_equal(redis_ask(b, "GET k"), "$1\r\n2\r\n");
    close(a);
    close(b);
}

/* Most of them lies in pages beside their keys: a script about several keys finds all of it. */
TEST(test_the_commands_of_a_script_are_counted_once)
{
    static const struct step steps[] = {
        {"CONFIG RESETSTAT", "+OK"},
        {"CONFIG RESETSTAT", "+OK"},
        {"CONFIG RESETSTAT", "+OK"},
        {"EVAL for~i=1,3~do~redis.call('hstrlen',KEYS[1],i)~end 1 counted", "$-1\r\n"}};
    unsigned calls = 0;

    run_steps(steps, sizeof steps / sizeof steps[0]);
    for (unsigned i = 0; i < PEERS; i++) {
        int fd = redis_connect(ports[i]);
        const char *line = strstr(redis_ask(fd, "INFO commandstats"), "cmdstat_hstrlen:");

        calls += line ? (unsigned)strtoul(strchr(line, '=') + 1, NULL, 10) : 0;
        close(fd);
    }
    assert_int_equal(calls, 3);
}

TEST(test_scripts_find_all_of_large_values)
{
    static const struct step steps[] = {
        {FILL("rpush") "1 long", "$-1\r\n"},
        {FILL("sadd") "1 many", "$-1\r\n"},
        {"LMOVE long short LEFT RIGHT", "$403\r\nxxx"},
        {LAST "short 0", "$3\r\n001\r\n"},
        {"EVAL return~{redis.call('lpop',KEYS[1]):sub(-3),redis.call('rpush',KEYS[2],'y')} 2 long "
         "short",
         "*2\r\n$3\r\n002\r\n:2\r\n"},
        {"LLEN long", ":298\r\n"},
        {LAST "long 0", "$3\r\n003\r\n"},
        {LAST "long -1", "$3\r\n300\r\n"},
        {"SADD few a b", ":2\r\n"},
        {"SUNIONSTORE all many few", ":302\r\n"},
        {"SCARD all", ":302\r\n"},
        {"SINTERSTORE both all few", ":2\r\n"},
        {FILL("rpush") "2 short both", "$-1\r\n"}, /* its draft had no pages */
        {"LMOVE short both RIGHT LEFT", "-WRONGTYPE"},
        {"LMOVE short long RIGHT LEFT", "$403\r\nxxx"},
        {"LLEN short", ":301\r\n"},
        {LAST "long 0", "$3\r\n300\r\n"},
        {LAST "short -1", "$3\r\n299\r\n"},
    };

    run_steps(steps, sizeof steps / sizeof steps[0]);
}

TEST(test_keys_move_between_databases)
{
    static const char body[] = "{" SETTINGS ",\"ttl\":\"1h\"}";
    struct client_request request = {"PUT", "/v1/namespaces/db1",
                                     "Content-Type: application/json\r\n", body, sizeof body - 1};
    static const struct step steps[] = {{"RPUSH moved a b", ":2\r\n"},
                                        {"EXPIREAT moved 9000000000", ":1\r\n"},
                                        {"MOVE moved 2", "-ERR 'move' needs conflict=strong"},
                                        {"MOVE moved 1", ":1\r\n"},
                                        {"MOVE moved 1", ":0\r\n"},
                                        {"SET moved text", "+OK\r\n"},
                                        {"MOVE moved 1", ":0\r\n"},
                                        {"COPY moved copied DB 1", ":1\r\n"},
                                        {"GET moved", "$4\r\ntext\r\n"},
                                        {"SELECT 1", "+OK\r\n"},
                                        {"GET copied", "$4\r\ntext\r\n"},
                                        {"TTL copied", ":-1\r\n"},
                                        {"LRANGE moved 0 -1", "*2\r\n$1\r\na\r\n$1\r\nb\r\n"},
                                        {"EXPIRETIME moved", ":9000000000\r\n"}};
    int fd = redis_connect(ports[0]);

    assert_int_equal(client_ask(&cluster.peers[0].client, &request).status / 100, 2);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
        assert_memory_equal(redis_ask(fd, steps[i].words), steps[i].reply, strlen(steps[i].reply));
    close(fd);
}

/* --- many at a time */

/* Reads one line; false: the connection is gone. */
static bool line_read(int fd, char *line, size_t size)
{
    size_t at = 0;

    while (at + 1 < size && (at == 0 || line[at - 1] != '\n'))
        if (recv(fd, line + at, 1, 0) != 1)
            return false;
        else
            at++;
    line[at] = 0;
    return true;
}

static bool ask_line(int fd, const char *words, char *line, size_t size)
{
    char text[512];
    size_t length = redis_spell(text, sizeof text, words);

    return send(fd, text, length, MSG_NOSIGNAL) == (ssize_t)length && line_read(fd, line, size);
}

static void *count_all(void *context)
{
    unsigned peer = *(const unsigned *)context % PEERS;
    int fd = redis_connect(ports[peer]);
    char line[256];

    for (unsigned i = 0; i < EACH; i++) {
        if (ask_line(fd, "INCR hits", line, sizeof line) && line[0] == ':') {
            unsigned long number = strtoul(line + 1, NULL, 10);

            if (number <= CLIENTS * EACH)
                atomic_fetch_add(&numbers[number], 1);
            atomic_fetch_add(&told, 1);
            continue;
        }
        atomic_fetch_add(&lost, 1);
        close(fd);
        peer = (peer + 1) % PEERS == VICTIM ? 0 : (peer + 1) % PEERS;
        fd = redis_connect(ports[peer]);
    }
    close(fd);
    return NULL;
}

static void *lock_all(void *context)
{
    unsigned own = *(const unsigned *)context;
    int fd = redis_connect(ports[own % VICTIM]);
    char line[256], take[64], give[512];

    snprintf(take, sizeof take, "SET one %u NX PX 60000", own);
    snprintf(give, sizeof give, "EVAL " RELEASE " 1 one %u", own);
    for (unsigned i = 0; i < 10; i++) {
        unsigned now;

        do
            if (!ask_line(fd, take, line, sizeof line))
                return NULL;
        while (line[0] != '+');
        now = atomic_fetch_add(&held, 1) + 1;
        if (now > 1)
            atomic_store(&worst, now);
        atomic_fetch_add(&turns, 1);
        atomic_fetch_sub(&held, 1);
        if (!ask_line(fd, give, line, sizeof line) || strcmp(line, ":1\r\n") != 0)
            return NULL;
    }
    close(fd);
    return NULL;
}

static void run_all(void *(*work)(void *), unsigned count, bool is_killing)
{
    static unsigned own[CLIENTS];
    pthread_t threads[CLIENTS];

    for (unsigned i = 0; i < count; i++) {
        own[i] = i;
        assert_int_equal(pthread_create(&threads[i], NULL, work, &own[i]), 0);
    }
    while (is_killing && atomic_load(&told) < CLIENTS * EACH / 4)
        sched_yield();
    if (is_killing)
        peer_kill(&cluster.peers[VICTIM]);
    for (unsigned i = 0; i < count; i++)
        assert_int_equal(pthread_join(threads[i], NULL), 0);
}

TEST(test_a_lock_has_one_holder)
{
    run_all(lock_all, 8, false);
    assert_int_equal(atomic_load(&worst), 0);
    assert_int_equal(atomic_load(&turns), 80);
}

/* The last test: a peer is gone then. */
TEST(test_all_count_while_a_peer_dies)
{
    unsigned value;
    int fd;

    run_all(count_all, CLIENTS, true);
    fd = redis_connect(ports[0]);
    value = (unsigned)strtoul(strchr(redis_ask(fd, "GET hits"), '\n') + 1, NULL, 10);
    close(fd);
    assert_in_range(value, atomic_load(&told), atomic_load(&told) + atomic_load(&lost));
    assert_in_range(atomic_load(&lost), 0, CLIENTS); /* those of the victim, once each */
    for (unsigned i = 1; i <= CLIENTS * EACH; i++)
        if (atomic_load(&numbers[i]) > 1)
            fail_msg("%u was told twice", i);
}

TEST_FILE(setup, cluster_down);
