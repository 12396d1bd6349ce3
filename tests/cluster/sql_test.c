/* sql_test.c: the command-line client against three peers: import, queries, an index, and an export
 * that is imported again. The results stay the same when a peer is killed. */
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"
#include "redis.h"

#define USERS 300u

/* Runs a shell command in the cluster's directory, and fails unless it succeeds and prints `want`.
 * In the command, `g` runs the client against the first peer. */
static void expect(const char *command, const char *want)
{
    char script[2048], log[128], got[4096];
    char *argv[] = {"bash", "-c", script, NULL};
    FILE *file;
    int code;

    snprintf(script, sizeof script,
             "set -eo pipefail; tool='%s'; cd '%s'; export TMPDIR=. LC_ALL=C\n"
             "g() { \"$tool\" --addr 127.0.0.1:%u \"$@\"; }\n%s",
             cluster_tool(), cluster.directory, cluster.peers[0].http, command);
    snprintf(log, sizeof log, "%s/tool.log", cluster.directory);
    (void)unlink(log);
    code = proc_wait(proc_start(argv, log), 60000);
    file = fopen(log, "r");
    assert_non_null(file);
    got[fread(got, 1, sizeof got - 1, file)] = 0;
    fclose(file);
    if (code != 0 || !strstr(got, want))
        fail_msg("%s\nexited with %d, and printed:\n%s\nexpected:\n%s", command, code, got, want);
}

static void write_users(void)
{
    static const char *const cities[] = {"Oslo", "東京", "=1+1"};
    char path[128];
    FILE *file;

    snprintf(path, sizeof path, "%s/users.ndjson", cluster.directory);
    file = fopen(path, "w");
    assert_non_null(file);
    for (unsigned i = 0; i < USERS; i++)
        fprintf(file, "{\"key\":\"u%u\",\"value\":{\"city\":\"%s\",\"age\":%u%s}}\n", i,
                cities[i % 3], i,
                i == 7 ? ",\"id\":9007199254740993,\"zip\":\"10115\",\"tags\":[true,null]" : "");
    fputs(
        "{\"key\":\"text\",\"value\":\"-a,\\n\"}\n{\"key_b64\":\"/wo=\",\"value_b64\":\"+/8A\"}\n",
        file);
    assert_int_equal(fclose(file), 0);
}

static void expect_cities(void)
{
    expect("g sql -o csv 'SELECT city, count(*) n, sum(age) s FROM users WHERE age >= 0 GROUP BY 1 "
           "ORDER BY 1'",
           "city,n,s\n'=1+1,100,15050\nOslo,100,14850\n東京,100,14950\n");
    expect(
        "g sql -o json 'SELECT count(*) n FROM users WHERE city = :c' --params '{\"c\":\"Oslo\"}'",
        "[{\"n\":100}]\n");
}

static uint16_t redis_port;

FIXTURE(setup)
{
    cluster_open(0);
    for (unsigned i = 0; i < 3; i++)
        redis_port = redis_start(cluster_add(), "resp.conflict=strong");
    cluster_await_full(3);
    return 0;
}

TEST_FILE(setup, cluster_down);

TEST(test_export_skips_a_large_collection)
{
    int redis = redis_connect(redis_port);

    assert_string_equal(redis_ask(redis, "RPUSH small a"), ":1\r\n");
    for (unsigned i = 0; i < 12; i++)
        assert_int_equal(
            *redis_ask(redis,
                       "EVAL return~redis.call('RPUSH',KEYS[1],string.rep('x',1e5)) 1 large"),
            ':');
    close(redis);
    expect("! g sql 'SELECT value FROM \"default\"'", "\"large\" exceeds 1 MiB");
    expect("! g export default >redis.ndjson", "skipped: large: ");
    expect("cat redis.ndjson", "{\"key\":\"small\",\"value\":[\"a\"],\"$type\":\"list\"}\n");
    expect("! g import redis.ndjson --ns lists", "this key was a list");
    expect("g import redis.ndjson --ns lists --force; g get lists/small", "[\"a\"]");
}

TEST(test_a_copy_keeps_the_expiry_of_hash_fields)
{
    expect("r() { g curl -X POST /v1/redis/$1 -d \"{\\\"do\\\":$2}\"; }\n"
           "for n in carts ndjson2 csv2 forced; do g namespaces set $n conflict=strong; done\n"
           "r carts/a '[[\"HSET\",\"x\",\"1\",\"y\",\"\"],[\"PEXPIREAT\",33000000000000],"
           "[\"HPEXPIREAT\",32000000000123,\"FIELDS\",1,\"x\"]]'\n"
           "r carts/b '[[\"HSET\",\"x\",{\"b64\":\"/wA=\"}],"
           "[\"HPEXPIREAT\",32000000000123,\"FIELDS\",1,\"x\"]]'\n"
           "r carts/c \"[[\\\"HSET\\\",$(seq -s, 2000)]]\"\n"
           "r carts/c '[[\"HPEXPIREAT\",32000000000123,\"FIELDS\",2,1,1999]]'\n"
           "r carts/d '[[\"HSET\",\"x\",\"1\"]]'; g set carts/e text\n"
           "g export carts | sort >carts.ndjson; grep -o '\"1999\":\"2984[^,]*' carts.ndjson",
           "\"1999\":\"2984-01-15T08:53:20.123Z\"");
    expect("for f in ndjson csv; do g export carts -o $f | g import - --ns ${f}2 --verify\n"
           "g export ${f}2 | jq -cS . | sort | diff - <(jq -cS . carts.ndjson | sort); done\n"
           "g import carts.ndjson --ns forced --force; g get forced/d\n"
           "g curl '/v1/redis/forced/a?do=[[\"HPEXPIRETIME\",\"FIELDS\",2,\"x\",\"y\"]]'",
           "[[32000000000123,-1]]");
    expect("g import carts.ndjson --ns csv2", "5 keys already had a value");
    expect("g curl -X POST /v1/redis/csv2/a -d '{\"do\":[[\"HPERSIST\",\"FIELDS\",1,\"x\"]]}'\n"
           "! g import carts.ndjson --ns csv2",
           "kept 1 existing key");
    expect("sed s/2984-/2001-/g carts.ndjson | g import - --ns csv2 --replace --verify\n"
           "g export csv2 | grep '\"key\":\"a\"'",
           "{\"key\":\"a\",\"value\":{\"y\":\"\"},");
    expect("! sed s/2984-/soon/ carts.ndjson | g import - --ns csv2", "not a valid hash");
}

TEST(test_a_hash_whose_fields_have_all_expired_is_no_row)
{
    expect("g namespaces set brief conflict=strong\n"
           "g curl -X POST /v1/redis/brief/a -d '{\"do\":[[\"HSET\",\"x\",1],"
           "[\"HPEXPIRE\",1,\"FIELDS\",1,\"x\"]]}'\n"
           "g sql \"SELECT 'rows: ' || count(*) FROM brief\"",
           "rows: 0");
}

TEST(test_a_copy_keeps_expiry_and_headers)
{
    expect(
        "printf '\\x89PNG\\0' >a.png; g set from/image @a.png --ttl 1h; g set from/plain 007\n"
        "echo '{\"key\":\"doc\",\"value\":{\"n\":1},\"$expires\":\"2999-01-01T01:00:00.123+01:00\","
        "\"$headers\":{\"Cache-Control\":\"max-age=5\",\"Gossamer-Meta-a\":\"b, c\"}}\n"
        "{\"key\":\"old\",\"value\":1,\"$expires\":\"2001-01-01T00:00:00Z\"}' |\n"
        "g import - --ns from --verify; g export from | sort | tee from.ndjson",
        "\"$expires\":\"2999-01-01T00:00:00.123Z\",\"$headers\":{\"Cache-Control\":\"max-age=5\","
        "\"Gossamer-Meta-a\":\"b, "
        "c\"}}\n{\"key\":\"image\",\"value_b64\":\"iVBORwA=\",\"$expires\"");
    expect(
        "for form in ndjson csv; do g export from -o $form | g import - --ns $form --verify\n"
        "g export $form | sort | diff - from.ndjson; done; grep -c -e image/png -e old from.ndjson",
        "\n1\n");
    expect("EDITOR='sed -i s/1/2/' VISUAL= g edit from/doc; g export from | grep doc",
           "{\"n\":2},\"$expires\":\"2999-01-01T00:00:00.123Z\"");
    expect("echo '{\"key\":\"a\",\"value\":1,\"$headers\":{\"Host\":\"x\"}}' | g import - || true",
           "$headers is not an object of headers");
}

TEST(test_import_overwrites_only_on_request)
{
    expect("printf 'key,name,price\\na,pen,9\\nb,lamp,25.50\\nc,desk,300\\nd,box,\\n' >shop.csv\n"
           "g import shop.csv --ns shop; g import shop.csv --ns shop",
           "4 keys already had a value");
    expect("g set shop/a mine; g del shop/b; g import shop.csv --ns shop || echo status $?\n"
           "g get shop/a; g get shop/b",
           "status 4\nmine{\"key\":\"b\"");
    expect("g import shop.csv --ns shop --replace >/dev/null; for i in scan index; do\n"
           "g sql -o csv 'SELECT name FROM shop WHERE price > 100 OR price = 25.5 ORDER BY price'\n"
           "g sql -o csv 'SELECT name FROM shop WHERE price = 9'\n"
           "g index add shop price 2>/dev/null; done; g index rm shop price",
           "name\nlamp\ndesk\nname\npen\nname\nlamp\ndesk\nname\npen\n");
    expect("g set ids/a '{\"id\":12345678901234567890}'; g set ids/b "
           "'{\"id\":\"1234567890123456789\"}'\n"
           "g index add ids id; for id in \"'12345678901234567890'\" \"'1234567890123456789'\" "
           "1234567890123456789; do g sql -o csv \"SELECT key FROM ids WHERE id = $id\"; done\n"
           "g index rm ids id",
           "key\na\nkey\nb\nkey\nb\n");
}

TEST(test_numbers_in_strings_are_right_with_and_without_an_index)
{
    static const char *const SPACES[] = {"parts", "default"};
    int redis = redis_connect(redis_port);
    char script[1024];

    expect(
        "printf 'key,shop,cost,v,zip\\na,x,9.50,1.10,10115\\nb,x,25,1.9,01234\\n"
        "c,y,300.00,1.1,\\nd,z,,2,09999\\n' >parts.csv; g import parts.csv --ns parts --types text",
        "stored 4 of 4");
    assert_string_equal(redis_ask(redis, "HSET a shop x cost 9.50 v 1.10 zip 10115"), ":4\r\n");
    assert_string_equal(redis_ask(redis, "HSET b shop x cost 25 v 1.9 zip 01234"), ":4\r\n");
    assert_string_equal(redis_ask(redis, "HSET c shop y cost 300.00 v 1.1"), ":3\r\n");
    assert_string_equal(redis_ask(redis, "HSET d shop z v 2 zip 09999"), ":3\r\n");
    assert_string_equal(redis_ask(redis, "EVAL return~redis.call('HSET',KEYS[1],'cost','') 1 d"),
                        ":1\r\n");
    for (size_t i = 0; i < 2; i++) {
        snprintf(script, sizeof script,
                 "n=%s; q() { g sql -o csv \"SELECT $1 FROM \\\"$n\\\" WHERE $2\" 2>/dev/null | "
                 "tail -n +2 | tr -d '\"' | tr '\\n' ' '; }\n"
                 "all() { q v 'v > 1 ORDER BY v + 0, key'; q cost 'cost = 9.5'\n"
                 "q 'min(cost), max(cost), avg(cost)' \"shop IN ('x', 'y', 'z')\"\n"
                 "q 'count(cost)' \"shop = 'z'\"; q zip \"shop = 'x' ORDER BY zip\"; }\n"
                 "all >scan; g index add $n shop >/dev/null; g index add $n cost >/dev/null\n"
                 "g sql \"EXPLAIN SELECT cost FROM \\\"$n\\\" WHERE cost = 9.5\" | grep -q index\n"
                 "all | diff - scan; g index rm $n shop; g index rm $n cost; cat scan",
                 SPACES[i]);
        expect(script, "1.10 1.1 1.9 2 9.50 9.50,300.00,111.5 0 01234 10115 ");
    }
    assert_string_equal(redis_ask(redis, "DEL a b c d"), ":4\r\n");
    close(redis);
}

TEST(test_import_query_export)
{
    write_users();
    expect("g import users.ndjson --ns users", "stored 302 of 302");
    expect_cities();
    expect("echo 'SELECT id FROM users WHERE id > ?;' | g sql --params '[9007199254740992]'",
           "id\n9007199254740993\n");
    expect(
        "g sql -o ndjson --map 'SELECT max(age) a FROM users' --reduce 'SELECT max(a) a FROM map'",
        "{\"a\":299}\n");
    expect("g sql 'SELECT age FROM users WHERE ) 1' || test $? = 2",
           "  SELECT age FROM users WHERE ) 1\n                              ^\n");
    expect("g export users -o csv >users.csv; g import users.csv --ns copy\n"
           "g export copy | sort | diff - <(sort users.ndjson)",
           "exported 302 keys");
    expect("g index add users citty 2>&1; g index rm users citty",
           "warning: no such column: citty; did you mean \"city\"?");
    expect("g index add usres city 2>&1; g index rm usres city", "did you mean \"users\"?");
    expect("g export usres || echo status $?", "did you mean \"users\"?\nstatus 2");
    expect("g index add users city; g index ls", "users     city  ready");
    expect_cities();

    peer_kill(&cluster.peers[2]);
    expect_cities();
    expect("g export users | sort | diff - <(sort users.ndjson)", "exported 302 keys");
    expect("g index rm users city; g index ls", "there are no indexes");
}

/* This test comes last, because the first token makes all requests need one. */
TEST(test_export_reports_a_token_for_a_prefix)
{
    expect("g set part/a/1 v; g set part/b/1 v; g token add ops admin >ops\n"
           "export GOSSAMER_TOKEN=$(cat ops)\n"
           "g token add some read part/a/ >some; g token add all read part >all\n"
           "GOSSAMER_TOKEN=$(cat all) g export part",
           "exported 2 keys");
    expect("GOSSAMER_TOKEN=$(cat some) g export part || echo status $?",
           "the export contains only the keys with that prefix");
    expect("GOSSAMER_TOKEN=$(cat some) g export part -o csv 2>log || echo status $?",
           "a/1,v\nstatus 8");
}
