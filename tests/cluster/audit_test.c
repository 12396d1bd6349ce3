/* audit_test.c: the audit log of real peers, written through every listener and read with the tool.
 */
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define SECRET "s3cr3t-0123456789"
#define CURL "curl -sf -H \"Authorization: Bearer $GOSSAMER_TOKEN\" "

static char said[60000];

/* Runs a line of shell, in which `log` prints the entries that the peer at $1 shows. */
static bool succeeds(void *line)
{
    char script[2000], log[200], *argv[] = {"bash", "-c", script, NULL};
    FILE *file;
    int status;

    snprintf(script, sizeof script,
             "set -eo pipefail; PATH=${BUILD:-build}:$PATH; "
             "log() { gossamer audit --addr $1 -o json | jq -r '.entries[] | [.action, .target, "
             ".outcome, .auth, .name, .from, .listener, .count] | join(\"|\")'; }; %s",
             (const char *)line);
    snprintf(log, sizeof log, "%s/said", cluster.directory);
    (void)unlink(log);
    status = proc_wait(proc_start(argv, log), 60000);
    file = fopen(log, "r");
    assert_non_null(file);
    said[fread(said, 1, sizeof said - 1, file)] = 0;
    fclose(file);
    return status == 0;
}

static void run(const char *line)
{
    if (!succeeds((void *)(uintptr_t)line))
        fail_msg("%s: %s", line, said);
}

static void await_line(const char *line)
{
    cluster_await(succeeds, (void *)(uintptr_t)line, 30, line);
}

static void set_port(const char *variable, unsigned port)
{
    char text[32];

    snprintf(text, sizeof text, "127.0.0.1:%u", port);
    setenv(variable, text, 1);
}

/* Adds a peer that has all listeners. The variable with a listener's name holds its address. */
static struct peer *start_with_listeners(void)
{
    static const char *const names[] = {"resp", "consul", "etcd", "s3"};
    struct peer *peer = cluster_add();
    const char *extras[9] = {NULL};
    char settings[4][48];

    for (unsigned i = 0; i < 4; i++) {
        set_port(names[i], proc_port());
        snprintf(settings[i], sizeof settings[i], "%s.listen=%s", names[i], getenv(names[i]));
        extras[2 * i] = "--set";
        extras[2 * i + 1] = settings[i];
    }
    peer_start_with(peer, extras);
    set_port("GOSSAMER_ADDR", peer->http);
    return peer;
}

#define S3                                                                                         \
    "curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u GKAUDIT:" SECRET                                 \
    " -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "

/* Deletes 10 keys in each way that Redis, Consul and etcd have, and files through S3. A DEL of 9
 * keys and a discarded transaction must not count. */
static void delete_by_name(void)
{
    run("printf '%s\\n' 'del 1 2 3 4 5 6 7 8 9' 'unlink 0 1 2 3 4 5 6 7 8 9' "
        "multi 'del 0 1 2 3 4 5 6 7 8 9' discard multi 'del 0 1 2 3 4' 'del 5 6 7 8 9' exec "
        "'eval \"for i = 1, 10 do redis.call([[del]], i) end\" 0' | "
        "REDISCLI_AUTH=$GOSSAMER_TOKEN redis-cli -p ${resp#*:}");
    run("jq -n '[range(10) | {KV: {Verb: \"delete\", Key: tostring}}]' | " CURL
        "-XPUT $consul/v1/txn -d @-");
    run("jq -n '{success: [range(10) | {request_delete_range: {key: @base64}}]}' | " CURL
        "$etcd/v3/kv/txn -d @-");
    run(S3 "-XDELETE $s3/media/a/1");
    run(S3 "$s3/media?delete= -d '<Delete><Object><Key>b/c/1</Key></Object>"
           "<Object><Key>b/cd</Key></Object></Delete>'");
}

TEST(test_U9_requests_of_all_listeners_outlive_the_peer_that_received_them)
{
    static const char *const expected[] = {
        "token.add|ops|ok|none||127.0.0.1|http|1\n",
        "s3-key.add|GKAUDIT|ok|token|ops|127.0.0.1|http|1\n",
        "flushdb|default|ok|token|ops|127.0.0.1|resp|1\n",
        "prefix.delete|default/tree/|ok|token|ops|127.0.0.1|consul|1\n",
        "prefix.txn|default/bush/|ok|token|ops|127.0.0.1|consul|1\n",
        "range.delete|a to b|ok|token|ops|127.0.0.1|etcd|1\n",
        "keys.delete|default|ok|token|ops|127.0.0.1|consul|1\n",
        "keys.delete|etcd|ok|token|ops|127.0.0.1|etcd|1\n",
        "file.delete|media/a/|ok|s3-key|GKAUDIT|127.0.0.1|s3|1\n",
        "files.delete|media/b/|ok|s3-key|GKAUDIT|127.0.0.1|s3|1\n",
        "bucket.create|media|ok|s3-key|GKAUDIT|127.0.0.1|s3|1\n"};
    struct peer *entry = start_with_listeners();

    cluster_await_full(3);
    set_port("OTHER", cluster.peers[0].http);
    run("gossamer token add ops admin 2>/dev/null | tr -d '\\n'");
    setenv("GOSSAMER_TOKEN", said, 1);
    run(CURL "-XPUT $GOSSAMER_ADDR/v1/s3/keys/GKAUDIT "
             "-d '{\"name\":\"a\",\"secret_access_key\":\"" SECRET "\"}'");
    run("REDISCLI_AUTH=$GOSSAMER_TOKEN redis-cli -p ${resp#*:} flushdb");
    run(CURL "-XDELETE $consul/v1/kv/tree/?recurse");
    run("gossamer namespaces set default conflict=strong");
    run(CURL "-XPUT $consul/v1/txn -d '[{\"KV\":{\"Verb\":\"delete-tree\",\"Key\":\"bush/\"}}]'");
    await_line(CURL "$etcd/v3/kv/deleterange -d '{\"key\":\"YQ==\",\"range_end\":\"Yg==\"}'");
    run(S3 "-XPUT $s3/media");
    delete_by_name();
    assert_int_equal(peer_stop(entry), 0);
    await_line("log $OTHER");
    for (size_t i = 0; i < sizeof expected / sizeof *expected; i++)
        if (!strstr(said, expected[i]))
            fail_msg("no %s in:\n%s", expected[i], said);
    /* Requests share an entry only if they arrive within the same millisecond. */
    run("log $OTHER | grep '^keys.delete|default|ok|token|ops|127.0.0.1|resp|' | cut -d'|' -f8 | "
        "jq -se 'add == 3'");

    set_port("GOSSAMER_ADDR", cluster.peers[0].http);
    run("test -z \"$(gossamer audit -o json | grep -e " SECRET " -e $GOSSAMER_TOKEN)\"");
    run("gossamer audit --since 1h | grep 'flushdb .*token:ops'");
    run("test -z \"$(" CURL "$OTHER/v1/namespaces?sizes=true | grep _audit)\"");
    run("test -z \"$(" CURL "-XPOST $OTHER/v1/backup | grep -a _audit)\"");
    run("! gossamer sql 'SELECT * FROM _audit'");
    run("GOSSAMER_TOKEN=$(gossamer token add app read,write); "
        "(gossamer audit 2>&1 || true) | grep 'scope admin' && "
        "(gossamer conflicts 2>&1 || true) | grep '^error.*scope admin'");
}

TEST(test_U9_an_entry_waits_for_a_quorum)
{
    peer_kill(&cluster.peers[1]);
    run(CURL "-XPUT $OTHER/v1/config/log_level?level=info");
    await_line(CURL "$OTHER/metrics | grep '^gossamer_audit_pending [1-9]'");
    peer_start(&cluster.peers[1]);
    set_port("OTHER", cluster.peers[1].http);
    await_line("log $OTHER | grep '^config.log-level'");
}

TEST_CLUSTER(2, NULL);
