/* history_test.c: the history of keys at real peers, through the tool, HTTP and Redis. */
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

/* `says TEXT COMMAND...` requires that the output of a command, which may fail, contains the text.
 * `http` prints a whole response, `moment` the present time, and `column` a field of all versions.
 */
#define PRELUDE                                                                                    \
    "set -eo pipefail; PATH=${BUILD:-build}:$PATH; "                                               \
    "says() { out=$(\"${@:2}\" 2>&1 || true); [[ $out == *\"$1\"* ]] || { echo \"${*:2}: $out\"; " \
    "exit 1; }; }; "                                                                               \
    "http() { curl -si -H \"Authorization: Bearer $GOSSAMER_TOKEN\" $GOSSAMER_ADDR/v1/\"$@\"; }; " \
    "moment() { sleep 0.01; date -u +%FT%T.%3NZ; sleep 0.01; }; "                                  \
    "column() { gossamer history $1 -o json | jq -c \"[.versions[].$2]\"; }; "

static char said[20000];

static void run(const char *line)
{
    char script[4000], log[200], *argv[] = {"bash", "-c", script, NULL};
    FILE *file;
    int status;

    snprintf(script, sizeof script, "%s%s", PRELUDE, line);
    snprintf(log, sizeof log, "%s/said", cluster.directory);
    (void)unlink(log);
    status = proc_wait(proc_start(argv, log), 60000);
    file = fopen(log, "r");
    assert_non_null(file);
    said[fread(said, 1, sizeof said - 1, file)] = 0;
    fclose(file);
    if (status != 0) {
        fprintf(stderr, "%s\n", said); /* cmocka cuts a long message off */
        fail_msg("%s", line);
    }
}

/* The third peer takes all requests, and also those of Redis and etcd. */
FIXTURE(history_up)
{
    char text[64], etcd[64];
    struct peer *peer;

    cluster_open(2);
    peer = cluster_add();
    snprintf(text, sizeof text, "resp.listen=127.0.0.1:%u", proc_port());
    setenv("REDIS_PORT", strchr(text, ':') + 1, 1);
    snprintf(etcd, sizeof etcd, "etcd.listen=127.0.0.1:%u", proc_port());
    setenv("ETCD_ADDR", strchr(etcd, '=') + 1, 1);
    setenv("SCRATCH", cluster.directory, 1);
    peer_start_with(peer, (const char *[]){"--set", text, "--set", etcd, NULL});
    cluster_await_full(3);
    snprintf(text, sizeof text, "127.0.0.1:%u", peer->http);
    setenv("GOSSAMER_ADDR", text, 1);
    run("gossamer token add ops admin 2>/dev/null | tr -d '\\n'");
    setenv("GOSSAMER_TOKEN", said, 1);
    run("gossamer namespaces set order conflict=strong history=7d; "
        "gossamer put loose/old before; gossamer namespaces set loose history=forever "
        "history_bytes=1GB");
    return 0;
}
TEST_FILE(history_up, cluster_down);

TEST(test_settings_stay_unless_they_are_named)
{
    run("says '\"history\":\"forever\",\"history_bytes\":1000000000' http namespaces/loose -XPUT "
        "-d '{}'; "
        "says 'needs `history`' gossamer namespaces set other history_bytes=5; "
        "says 'not for _default' gossamer namespaces set _default history=1d; "
        "says 'loose history=forever history_bytes=1000000000' gossamer audit -o json");
}

TEST(test_values_and_listings_of_the_past)
{
    run("for ns in loose order; do t0=$(moment); gossamer put $ns/a/1 first; gossamer put $ns/a/2 "
        "x; "
        "t1=$(moment); gossamer put $ns/a/1 again; gossamer del $ns/a/1; gossamer put $ns/a/0 x; "
        "test $(gossamer get $ns/a/1 --at $t1) = first; "
        "says 'no value at that time' gossamer get $ns/a/1 --at $t0; "
        "says '\"a/1\",\"a/2\"]' jq -c '[.items[].key]' <(gossamer ls $ns/a/ --at $t1 -o json); "
        "says \"&at=$t1&next=\" http \"kv/$ns?prefix=a/&limit=1&at=$t1\"; "
        "says '[true,false,false]' column $ns/a/1 deleted; "
        "says '[\"ops\",\"ops\",\"ops\"]' column $ns/a/1 token; "
        "id=$(gossamer history $ns/a/1 --limit 1 -o json | jq -r .next); "
        "says \"$id\" http \"history/$ns/a/1?next=$id&limit=1\"; "
        "test $(gossamer get $ns/a/1 --version $id) = again; done");
    run("t=$(moment); gossamer put loose/old after; test $(gossamer get loose/old --at $t) = "
        "before");
}

TEST(test_types_of_the_past_and_writers_of_redis)
{
    run("gossamer crdt incr loose/n 2; gossamer crdt sadd loose/s a; t=$(moment); "
        "gossamer crdt incr loose/n 3; gossamer crdt sadd loose/s b; gossamer crdt srem loose/s a; "
        "test $(gossamer crdt get loose/n --at $t) = 2; test \"$(gossamer crdt get loose/s --at "
        "$t)\" = a; "
        "says '200 OK' http \"crdt/loose/s?member=a&at=$t\"; says '[5,2]' column loose/n number");
    run("gossamer namespaces set default conflict=strong history=1h; "
        "export REDISCLI_AUTH=$(gossamer token add app read,write); redis-cli -p $REDIS_PORT set k "
        "1; "
        "redis-cli -p $REDIS_PORT eval \"redis.call('set', KEYS[1], 2)\" 1 k; "
        "redis-cli -p $REDIS_PORT mset k 3 l 3; redis-cli -p $REDIS_PORT flushdb; "
        "says '[\"app\",\"app\",\"app\",\"app\"]' column default/k token");
}

TEST(test_a_restore_does_not_change_the_past)
{
    run("d=$(mktemp -d); trap 'rm -r $d' EXIT; gossamer put loose/r saved; "
        "gossamer crdt incr loose/rn 4; gossamer backup $d/b --ns loose; gossamer del loose/r; "
        "gossamer del loose/rn; t=$(moment); gossamer restore $d/b; gossamer restore $d/b; "
        "test $(gossamer get loose/r) = saved; test $(gossamer crdt get loose/rn) = 4; "
        "says 404 http kv/loose/r?at=$t; says 404 http crdt/loose/rn?at=$t");
}

/* Requests to the etcd listener. `is` compares all values, followed by the ids of all leases. */
#define TABLE                                                                                      \
    "e() { curl -s -H \"Authorization: $GOSSAMER_TOKEN\" $ETCD_ADDR/v3/$1 -d \"$2\"; }; "          \
    "b() { printf $1 | base64; }; "                                                                \
    "put() { e kv/put '{\"key\":\"'$(b $1)'\",\"value\":\"'$(b $2)'\",\"lease\":'${3:-0}'}'; }; "  \
    "grant() { e lease/grant '{\"TTL\":600,\"ID\":'$1'}'; }; "                                     \
    "is() { says \"<$1>\" echo \"<$(e kv/range '{\"key\":\"YQ==\",\"range_end\":\"eg==\"}' | "     \
    "jq -j '.kvs[].value | @base64d')$(e lease/leases {} | jq -j '.leases[]?.ID')>\"; }; "

TEST(test_rollbacks_and_restores_neither_revoke_nor_revive_a_lease)
{
    run(TABLE "gossamer namespaces set etcd conflict=strong history=1d; t0=$(moment); "
              "put config old; t1=$(moment); gossamer backup $SCRATCH/1 --ns etcd; "
              "grant 1; put leader A 1; put config new; t2=$(moment); "
              "gossamer backup $SCRATCH/2 --ns etcd; "
              "says skipped gossamer rollback etcd --to $t0 --yes; is newA1; "
              "gossamer rollback etcd --to $t1 --yes; is oldA1; "
              "says '0 overwritten' gossamer rollback etcd --to $t1 --yes; "
              "e lease/revoke '{\"ID\":1}'; gossamer rollback etcd --to $t2 --yes; is new; "
              "grant 2; put leader B 2; gossamer restore $SCRATCH/1 --replace --yes; is oldB2; "
              "gossamer restore $SCRATCH/2 --replace --yes; is newB2");
}

TEST(test_a_restore_explains_why_it_cannot_make_a_namespace_strong)
{
    run("gossamer namespaces set kind conflict=strong; gossamer backup $SCRATCH/kind --ns kind; "
        "gossamer namespaces del kind; gossamer put kind/early x; "
        "says 'only while a namespace is empty' gossamer restore $SCRATCH/kind");
}

TEST(test_a_token_with_a_prefix_can_delete_by_prefix)
{
    run("for k in 1 2 3; do gossamer put loose/ci/$k v; done; "
        "export GOSSAMER_TOKEN=$(gossamer token add ci read,write loose/ci/); "
        "says 'deleted 3 keys' gossamer del loose/ci/ --prefix --yes; "
        "gossamer del loose/ci/ --prefix --yes");
}

TEST(test_content_md5_is_verified)
{
    run("md5='Content-MD5: ndTkYSaMgDT1yFZOFVxnpg=='; "
        "says 'does not match' http kv/loose/md5 -XPUT -d y -H \"$md5\"; "
        "says 'does not match' http kv/loose -d y -H \"$md5\"; says ' 404 ' http kv/loose/md5; "
        "says ' 201 ' http kv/loose/md5 -XPUT -d x -H \"$md5\"");
}

TEST(test_an_element_of_another_type_is_a_mismatch)
{
    run("for ns in loose order; do c=crdt/$ns/el; http $c-n?add=1 -XPOST; "
        "says type-mismatch http $c-n?member=x; says type-mismatch http $c-n?field=x; "
        "says '\"present\":false' http $c-0?member=x; says ' 404 ' http $c-0?field=x; done; "
        "c=crdt/loose/el; http $c-s?add_member=a -XPOST; says type-mismatch http $c-s?field=a; "
        "says '\"present\":true' http $c-s?member=a; says '\"present\":false' http $c-s?member=b; "
        "http $c-m -d '{\"map\":{\"update\":{\"f\":{\"counter\":{\"add\":1}}}}}'; "
        "says type-mismatch http $c-m?member=f; says '\"value\":1' http $c-m?field=f; "
        "says ' 404 ' http $c-m?field=g");
}

TEST(test_sql_reads_one_moment)
{
    run("for ns in loose order; do for i in 1 2 3; do gossamer put $ns/q/$i \"{\\\"n\\\":$i}\"; "
        "done; "
        "t=$(moment); gossamer put $ns/q/1 '{\"n\":50}'; gossamer del $ns/q/2; "
        "gossamer put $ns/q/4 '{\"n\":700}'; gossamer index add $ns n; "
        "ask() { gossamer sql -o ndjson --at $t \"SELECT sum(n) s FROM \\\"$ns\\\" WHERE $1\"; }; "
        "says '{\"s\":6}' ask true; says '{\"s\":2}' ask \"key IN ('q/2', 'q/4')\"; "
        "says '{\"s\":2}' ask 'n = 2'; t=2001-01-01T00:00:00Z; says 'oldest time' ask true; done");
    run("gossamer namespaces set db1 conflict=strong history=1h; "
        "redis() { redis-cli -p $REDIS_PORT -a $GOSSAMER_TOKEN -n 1 \"$@\"; }; "
        "redis hset h $(seq 8000 | sed 's/.*/f& &/'); t=$(moment); redis del h; "
        "says '{\"f7999\":\"7999\"}' gossamer sql -o ndjson --at $t 'SELECT f7999 FROM \"db1\"'");
}

TEST(test_requests_that_cannot_read_the_past_are_refused)
{
    run("http kv/loose/c -XPUT -d x -H 'Cache-Control: max-age=99'; t=$(moment); "
        "says 'Cache-Control: no-store' http kv/loose/c?at=$t; "
        "says 'oldest time that can be read' gossamer get loose/c --at '1h ago'; "
        "says no-history http kv/none/c?at=$t; says future-time http "
        "kv/loose/c?at=2999-01-01T00:00:00Z; "
        "says 'RFC 3339' http kv/loose/c?at=14:30; says 'must be an id' http kv/loose/c?version=1; "
        "says 'cannot be used' http \"kv/loose/c?at=$t&wait=1s\"; "
        "says 'cannot be used' http kv/loose/c?at=$t -H 'Gossamer-Session: new'; "
        "says unknown-parameter http kv/loose/c?at=$t -XDELETE; says unknown-parameter http "
        "watch/loose?at=$t");
}

TEST(test_namespaces_that_no_peer_counts_are_listed)
{
    run("for i in 1 2; do jq -n '{ops: [range(520) | {op: \"put\", ns: \"many'$i'-\\(.)\", "
        "key: \"k\", data: \"1\"}]}' | says ' 200 ' http batch --json @-; done; "
        "says '\"truncated\":true' http namespaces?sizes=true; "
        "test $(gossamer namespaces list --all --timeout 1m | grep -c ^many) = 1040");
}

TEST(test_purge_needs_an_admin_and_all_replicas)
{
    run("for ns in loose order; do gossamer put $ns/p secret; t=$(moment); gossamer put $ns/p "
        "other; "
        "says 'scope admin' env GOSSAMER_TOKEN=$(gossamer token add r$ns read,write) gossamer "
        "purge "
        "$ns/p --yes; "
        "narrow=$(gossamer token add w$ns read,write $ns/q); "
        "says 'certain keys' env GOSSAMER_TOKEN=$narrow gossamer history $ns/p; "
        "says 'pass --yes' gossamer purge $ns/p; says \"purged $ns/p\" gossamer purge $ns/p --yes; "
        "says 404 http kv/$ns/p?at=$t; says 'nothing to purge' gossamer purge $ns/p --yes; "
        "says \"\\\"key.purge\\\",\\\"target\\\":\\\"$ns/p\" gossamer audit -o json; done");
    run("for i in 1 2; do head -c 2500000 /dev/urandom | gossamer file put - order/f; done; "
        "t=$(moment); "
        "chunks() { http \"kv/order?prefix=%00&at=$t\" | tail -1 | jq '.items | length'; }; "
        "test $(chunks) -ge 6; gossamer purge order/f --yes; test $(chunks) = 0");
    run("gossamer put loose/p back");
    assert_int_equal(peer_stop(&cluster.peers[0]), 0);
    run("says 'all replicas' gossamer purge loose/p --yes");
}
