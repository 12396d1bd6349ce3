/* consul_sessions_test.c: Consul's sessions, locks and transactions at three real peers. Each
 * request goes to the next peer. In the texts of this file, ' stands for " and $1 to $3 stand for
 * the ids of sessions. */
#include "test.h"
#include "cluster.h"
#include "proc.h"

#define PEERS 3u
#define KV(verb, key, rest) "{'KV':{'Verb':'" verb "','Key':'" key "'" rest "}}"

static struct client consuls[PEERS];
static unsigned next;
static char ids[4][40], fields[160];

static bool has_sessions(void *client)
{
    return client_put(client, "/v1/txn", "[]", NULL).status == 200;
}

FIXTURE(setup)
{
    char listen[PEERS][48];

    cluster_open(0);
    for (unsigned i = 0; i < PEERS; i++) {
        const char *const extras[] = {"--set", listen[i], NULL};

        consuls[i] = client_at(proc_port());
        snprintf(listen[i], sizeof listen[i], "consul.listen=127.0.0.1:%u", consuls[i].port);
        peer_start_with(cluster_add(), extras);
    }
    cluster_await_full(PEERS);
    for (unsigned i = 0; i < PEERS; i++)
        cluster_await(has_sessions, &consuls[i], 20, "a strong namespace");
    return 0;
}

FIXTURE(teardown)
{
    for (unsigned i = 0; i < PEERS; i++)
        client_close(&consuls[i]);
    return cluster_down(state);
}

static const char *expand(const char *text, char into[2048])
{
    size_t size = 0;

    for (; *text; text++) {
        assert_true(size < 2000);
        if (*text == '$')
            size += (size_t)snprintf(into + size, 40, "%s", ids[*++text - '0']);
        else
            into[size++] = *text == '\'' ? '"' : *text;
    }
    into[size] = 0;
    return into;
}

/* Sends "METHOD /path", and expects a status and a part of the body. */
static const char *expect(const char *line, const char *body, unsigned status, const char *part)
{
    char target[2048], sent[2048], wanted[2048];
    char *space = strchr(expand(line, target), ' ');
    struct client_request request = {target, space + 1, fields, expand(body, sent), 0};
    struct client_reply reply;

    *space = 0;
    request.body_size = strlen(sent);
    reply = client_ask(&consuls[next++ % PEERS], &request);
    if (reply.status != status || !strstr(reply.body, expand(part, wanted)))
        fail_msg("%s: expected %u with %s, got %u: %.600s", line, status, wanted, reply.status,
                 reply.body);
    return reply.body;
}

static void expect_first(const char *line, const char *body, unsigned status, const char *part)
{
    next = 0;
    expect(line, body, status, part);
}

static void put(const char *line, bool is_done)
{
    (void)expect(line, "v", 200, is_done ? "true" : "false");
}

static void create(unsigned number, const char *body)
{
    const char *id = strstr(expect("PUT /v1/session/create", body, 200, "{'ID':'"), ":\"") + 2;

    snprintf(ids[number], sizeof ids[number], "%.36s", id);
}

static unsigned long long number_of(const char *body, const char *name)
{
    assert_non_null(strstr(body, name));
    return strtoull(strstr(body, name) + strlen(name) + 2, NULL, 10);
}

/* Returns the request line of a query that blocks until the key changes. */
static const char *blocking(const char *key)
{
    static char line[128];

    snprintf(line, sizeof line, "GET /v1/kv/%s", key);
    snprintf(line, sizeof line, "GET /v1/kv/%s?wait=14s&index=%llu", key,
             number_of(expect(line, "", 200, ""), "ModifyIndex"));
    return line;
}

static bool acquires(void *line)
{
    return strstr(expect(line, "v", 200, ""), "true");
}

TEST(test_a_lock_has_one_holder_and_survives_other_writes)
{
    unsigned long long created;

    create(1, "");
    create(2, "{'name':'second','LockDelay':'0s','Checks':[]}");
    expect("GET /v1/session/info/$1", "", 200, "'LockDelay':15000000000,'Behavior':'release'");
    expect("GET /v1/session/list", "", 200, "'Name':'second'");
    expect("GET /v1/session/node/nobody", "", 200, "[]");
    put("PUT /v1/kv/a?acquire=$1&flags=18446744073709551615", true);
    put("PUT /v1/kv/a?acquire=$2", false);
    put("PUT /v1/kv/a?release=$2", false);
    created = number_of(expect("GET /v1/kv/a", "", 200, "18446744073709551615"), "CreateIndex");
    put("PUT /v1/kv/a?acquire=$1", true);
    put("PUT /v1/kv/a?flags=7", true);
    expect("GET /v1/kv/a", "", 200,
           "'LockIndex':1,'Key':'a','Flags':7,'Value':'dg==','Session':'$1'");
    assert_string_equal(client_get(&cluster.peers[0].client, "/v1/kv/consul-kv/a").body, "v");
    assert_int_equal(client_put(&cluster.peers[0].client, "/v1/kv/consul-kv/a", "n", NULL).status,
                     204);
    put("PUT /v1/kv/a?acquire=$2", false);
    put("PUT /v1/kv/a?release=$1", true);
    put("PUT /v1/kv/a?acquire=$2", true); /* a release starts no lock delay */
    put("PUT /v1/session/destroy/$2", true);
    assert_int_equal(number_of(expect("GET /v1/kv/a", "", 200,
                                      "'LockIndex':2,'Key':'a','Flags':0,'Value':'dg==','Create"),
                               "CreateIndex"),
                     created);
    expect("PUT /v1/kv/a?acquire=$2", "", 500, "invalid session '$2'");
    expect("PUT /v1/session/renew/$2", "", 404, "Session id");
    expect("GET /v1/session/info/$2", "", 200, "[]");
    put("PUT /v1/session/destroy/$2", true);
    put("PUT /v1/kv/a?acquire=$1", true);
    expect("PUT /v1/kv/a?acquire=$1&cas=0", "", 400, "Conflicting flags");
    expect("PUT /v1/kv/a?flags=18446744073709551616", "", 400, "flags");
}

TEST(test_the_lock_delay_outlasts_a_deleted_key)
{
    create(1, "{'Behavior':'delete','LockDelay':60}");
    create(2, "{'Behavior':'delete','LockDelay':'300ms'}");
    create(3, "");
    put("PUT /v1/kv/long?acquire=$1", true);
    put("PUT /v1/kv/short?acquire=$2", true);
    put("PUT /v1/session/destroy/$1", true);
    put("PUT /v1/session/destroy/$2", true);
    assert_int_equal(client_get(&cluster.peers[0].client, "/v1/kv/consul-kv/long").status, 404);
    cluster_await(acquires, "PUT /v1/kv/short?acquire=$3", 10, "the end of the lock delay");
    put("PUT /v1/kv/long?acquire=$3", false);
    put("PUT /v1/kv/long", true);
    expect("PUT /v1/txn", "[" KV("lock", "long", ",'Session':'$3'") "]", 409, "lock delay");
}

TEST(test_expiry_wakes_a_blocking_query_and_spares_later_writes)
{
    create(1, "{'TTL':'1s','Behavior':'delete'}");
    expect("PUT /v1/txn",
           "[" KV("lock", "e/1", ",'Session':'$1'") "," KV("lock", "e/2", ",'Session':'$1'") "," KV(
               "lock", "e/3", ",'Session':'$1'") "]",
           200, "'Session':'$1'");
    expect("PUT /v1/session/renew/$1", "", 200, "'TTL':'1s'");
    expect(blocking("e/1"), "", 404, "");
    put("PUT /v1/kv/e/2", true);
    expect("GET /v1/kv/e/?keys", "", 200, "['e/2']");
    expect("PUT /v1/session/renew/$1", "", 404, "");
}

/* There are more keys than one transaction releases. */
TEST(test_a_listing_and_a_deletion_start_the_lock_delays_of_an_ended_session)
{
    static char body[16384];
    size_t size = 0;

    expect_first("PUT /v1/agent/check/register", "{'Name':'gate','TTL':'1h','Status':'passing'}",
                 200, "");
    next = 0;
    create(1, "{'NodeChecks':['gate'],'LockDelay':'60s'}");
    create(2, "");
    for (unsigned i = 0; i < 100; i++)
        size += (size_t)snprintf(body + size, sizeof body - size,
                                 "%c{\"KV\":{\"Verb\":\"lock\",\"Key\":\"%s/%02u\","
                                 "\"Session\":\"%s\"}}]",
                                 i ? ',' : '[', i < 90 ? "listed" : "deleted", i, ids[1]) -
                1;
    assert_int_equal(client_put(&consuls[0], "/v1/txn", body, NULL).status, 200);
    expect_first("PUT /v1/agent/check/deregister/gate", "", 200, "");
    expect_first("GET /v1/session/info/$1", "", 200, "[]");
    assert_null(strstr(expect("GET /v1/kv/listed/?recurse", "", 200, "listed/89"), "Session"));
    put("PUT /v1/kv/listed/01?acquire=$2", false);
    put("PUT /v1/kv/listed/89?acquire=$2", false);
    put("DELETE /v1/kv/deleted/?recurse", true);
    expect("GET /v1/kv/deleted/?keys", "", 404, "");
    put("PUT /v1/kv/deleted/99?acquire=$2", false);
}

/* Runs `gossamer` at the first peer, and returns its exit status. */
static int run_tool(const char *const words[4])
{
    char addr[32], log[256];
    const char *argv[8] = {cluster_tool(), "--addr", addr, words[0], words[1], words[2], words[3]};

    snprintf(addr, sizeof addr, "127.0.0.1:%u", cluster.peers[0].http);
    snprintf(log, sizeof log, "%s/tool.log", cluster.directory);
    return proc_wait(proc_start((char *const *)(uintptr_t)argv, log), 60000);
}

TEST(test_a_restore_does_not_move_locks)
{
    char file[256];

    snprintf(file, sizeof file, "%s/backup", cluster.directory);
    create(1, "");
    create(2, "");
    put("PUT /v1/kv/moved?acquire=$1", true);
    put("PUT /v1/kv/freed?acquire=$1", true);
    put("PUT /v1/kv/same?acquire=$1", true);
    assert_int_equal(run_tool((const char *[4]){"backup", file}), 0);
    put("PUT /v1/kv/moved?release=$1", true);
    put("PUT /v1/kv/moved?acquire=$2", true);
    put("PUT /v1/kv/freed?release=$1", true);
    expect("PUT /v1/kv/same", "later", 200, "true");
    (void)run_tool((const char *[4]){"restore", file, "--replace", "--yes"});
    expect("GET /v1/kv/same", "", 200, "'Value':'dg==','Session':'$1'");
    expect("GET /v1/kv/moved", "", 200, "'Session':'$2'");
    expect("GET /v1/kv/freed", "", 200, "'Value':'dg==','Create");
}

TEST(test_a_restore_grants_no_lock_and_lowers_no_lock_index)
{
    char file[256];

    snprintf(file, sizeof file, "%s/locks", cluster.directory);
    create(1, "");
    create(2, "{'Behavior':'delete'}");
    put("PUT /v1/kv/deleted?acquire=$1", true);
    put("PUT /v1/kv/ephemeral?acquire=$2", true);
    put("PUT /v1/kv/counted", true);
    assert_int_equal(run_tool((const char *[4]){"backup", file}), 0);
    put("DELETE /v1/kv/deleted", true);
    put("DELETE /v1/kv/ephemeral", true);
    put("PUT /v1/kv/counted?acquire=$1", true);
    expect("PUT /v1/kv/counted?release=$1", "later", 200, "true");
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(run_tool((const char *[4]){"restore", file, "--replace", "--yes"}), 0);
        expect("GET /v1/kv/deleted", "", 200, "'Value':'dg==','Create");
        expect("GET /v1/kv/ephemeral", "", 404, "");
        expect("GET /v1/kv/counted", "", 200,
               "'LockIndex':1,'Key':'counted','Flags':0,'Value':'dg=='");
    }
    put("PUT /v1/kv/deleted?acquire=$2", true);
    expect("GET /v1/kv/deleted", "", 200, "'LockIndex':2");
}

static bool expires(const char *key)
{
    char path[64];

    snprintf(path, sizeof path, "/v1/kv/consul-kv?prefix=%s", key);
    return strstr(client_get(&cluster.peers[0].client, path).body, "\"expires\":\"");
}

static bool has_default_ttl(void *unused)
{
    bool has_ttl = true;

    (void)unused;
    for (unsigned i = 0; i < PEERS; i++) {
        put("PUT /v1/kv/mortal", true);
        has_ttl &= expires("mortal");
    }
    return has_ttl;
}

TEST(test_a_held_key_does_not_expire)
{
    assert_int_equal(run_tool((const char *[4]){"namespaces", "set", "consul-kv", "ttl=1h"}), 0);
    cluster_await(has_default_ttl, NULL, 10, "the namespace's TTL");
    create(1, "");
    put("PUT /v1/kv/mortal?acquire=$1", true);
    put("PUT /v1/kv/created?acquire=$1", true);
    assert_false(expires("mortal") || expires("created"));
    put("PUT /v1/kv/mortal", true);
    assert_false(expires("mortal"));
    put("PUT /v1/kv/mortal?release=$1", true);
    put("PUT /v1/session/destroy/$1", true);
    assert_true(expires("mortal") && expires("created"));
    assert_int_equal(run_tool((const char *[4]){"namespaces", "set", "consul-kv", "ttl=none"}), 0);
}

TEST(test_convert_copies_flags_and_large_strings)
{
    static char body[2u << 20];
    struct client *client = &cluster.peers[0].client;
    struct client_request large = {"POST", "/v1/redis/consul-kv/copied/large", NULL, body, 0};

    large.body_size = (size_t)snprintf(body, sizeof body, "{\"do\":[[\"SET\",\"%01500000d\"]]}", 0);
    assert_int_equal(client_ask(client, &large).status, 200);
    put("PUT /v1/kv/copied/flagged?flags=5", true);
    put("PUT /v1/kv/copied/changed?flags=5", true);
    assert_int_equal(run_tool((const char *[4]){"namespaces", "convert", "consul-kv", "copy"}), 0);
    put("DELETE /v1/kv/copied/?recurse", true);
    put("PUT /v1/kv/copied/changed?flags=6", true);
    assert_int_equal(run_tool((const char *[4]){"namespaces", "convert", "copy", "consul-kv"}), 0);
    expect("GET /v1/kv/copied/flagged", "", 200, "'Flags':5,'Value':'dg=='");
    expect("GET /v1/kv/copied/changed", "", 200, "'Flags':6");
    expect("GET /v1/kv/copied/?keys", "", 200, "copied/large");
    put("DELETE /v1/kv/copied/?recurse", true);
}

TEST(test_convert_gives_the_default_ttl_to_a_key_with_flags)
{
    put("PUT /v1/kv/lasting?flags=5", true);
    assert_int_equal(run_tool((const char *[4]){"namespaces", "convert", "consul-kv", "copy"}), 0);
    put("DELETE /v1/kv/lasting", true);
    assert_int_equal(run_tool((const char *[4]){"namespaces", "set", "consul-kv", "ttl=30d"}), 0);
    assert_int_equal(run_tool((const char *[4]){"namespaces", "convert", "copy", "consul-kv"}), 0);
    assert_true(expires("lasting"));
    assert_int_equal(run_tool((const char *[4]){"namespaces", "set", "consul-kv", "ttl=none"}), 0);
}

TEST(test_a_critical_check_ends_a_session)
{
    next = 0;
    expect("PUT /v1/agent/service/register",
           "{'Name':'web','Check':{'TTL':'1h','Status':'passing'}}", 200, "");
    next = 0;
    create(1, "{'ServiceChecks':[{'ID':'service:web'}]}");
    put("PUT /v1/kv/checked?acquire=$1", true);
    next = 0;
    expect("PUT /v1/agent/check/fail/service:web", "", 200, "");
    next = 0;
    expect("GET /v1/kv/checked", "", 200, "'Value':'dg==','Create");
    expect("GET /v1/session/info/$1", "", 200, "[]");
    next = 0;
    expect("PUT /v1/session/create", "{'Checks':['service:web']}", 400, "is in critical state");
    next = 0;
    expect("PUT /v1/agent/check/register", "{'Name':'disk','TTL':'1h','Status':'passing'}", 200,
           "");
    next = 0;
    create(2, "{'NodeChecks':['serfHealth','disk']}");
    next = 0;
    expect("PUT /v1/agent/check/deregister/disk", "", 200, "");
    next = 0;
    expect("PUT /v1/session/renew/$2", "", 404, "");
    expect("PUT /v1/session/create", "{'NodeChecks':['none']}", 400, "Missing check");
    expect("PUT /v1/session/create", "{'Node':'nobody'}", 400, "Missing node");
    expect("PUT /v1/session/create", "{'TTL':'25h'}", 400, "Invalid Session TTL");
    expect("PUT /v1/session/create", "{'Behavior':'keep'}", 400, "Invalid Behavior");
}

TEST(test_deregistering_an_external_node_ends_its_sessions)
{
    next = 0;
    expect("PUT /v1/catalog/register", "{'Node':'db','Address':'192.0.2.9'}", 200, "");
    next = 0;
    create(1, "{'Node':'db','NodeChecks':[]}");
    for (unsigned i = 0; i < PEERS; i++)
        expect("PUT /v1/session/renew/$1", "", 200, "");
    next = 0;
    expect("PUT /v1/catalog/deregister", "{'Node':'db'}", 200, "");
    next = 0;
    expect("PUT /v1/session/renew/$1", "", 404, "");
}

TEST(test_a_key_that_a_transaction_deletes_and_sets_has_a_new_create_index)
{
    static const char *const bodies[] = {
        "[" KV("delete", "anew", "") "," KV("set", "anew", "") "]",
        "[" KV("delete", "anew", "") "," KV("set", "anew", "") "," KV("set", "anew2", "") "]"};

    put("PUT /v1/kv/anew", true);
    for (unsigned i = 0; i < 2; i++) {
        const char *body = expect("PUT /v1/txn", bodies[i], 200, "");
        unsigned long long index = number_of(body, "ModifyIndex");

        assert_int_equal(number_of(body, "CreateIndex"), index);
        assert_int_equal(number_of(expect("GET /v1/kv/anew", "", 200, ""), "CreateIndex"), index);
        put("PUT /v1/kv/anew", true);
        assert_int_equal(number_of(expect("GET /v1/kv/anew", "", 200, ""), "CreateIndex"), index);
    }
}

TEST(test_redis_commands_that_delete_and_set_a_key_together_free_its_lock)
{
    static const char body[] = "{\"do\":[[\"DEL\"],[\"SET\",\"new\"]]}";
    struct client_request edit = {"POST", "/v1/redis/consul-kv/freed", NULL, body, sizeof body - 1};

    create(1, "");
    create(2, "");
    put("PUT /v1/kv/freed?acquire=$1", true);
    assert_int_equal(client_ask(&cluster.peers[0].client, &edit).status, 200);
    put("PUT /v1/kv/freed?acquire=$2", true);
}

TEST(test_a_transaction_applies_all_or_nothing)
{
    static const char set[] =
        "[" KV("set", "t/a", ",'Value':'MQ==','Flags':16210313421097356768") "," KV(
            "cas", "t/b", ",'Value':'Mg==','Index':0") "," KV("get", "t/a", "") "]";
    const char *body = expect("PUT /v1/txn", set, 200, "16210313421097356768,'Value':'MQ=='");
    unsigned long long index = number_of(body, "ModifyIndex");
    char cas[256];

    assert_int_equal(number_of(expect("GET /v1/kv/t/a", "", 200, ""), "ModifyIndex"), index);
    expect("PUT /v1/txn", set, 409, "{'Results':null,'Errors':[{'OpIndex':1,");
    snprintf(cas, sizeof cas, "[" KV("cas", "t/a", ",'Value':'Mw==','Index':%llu") "]", index);
    body = expect("PUT /v1/txn", cas, 200, "");
    assert_int_equal(number_of(body, "CreateIndex"), index);
    index = number_of(body, "ModifyIndex");
    assert_int_equal(number_of(expect("GET /v1/kv/t/a", "", 200, "Mw=="), "ModifyIndex"), index);
    expect("PUT /v1/txn", cas, 409, "index is stale");
    expect("PUT /v1/txn", "[" KV("delete-tree", "t/", "") "," KV("get", "t/b", "") "]", 409,
           "exist");
    expect("PUT /v1/txn", "[" KV("get-tree", "t/", "") "]", 200,
           "'Key':'t/b','Flags':0,'Value':'Mg=='");
    expect("PUT /v1/txn", "[" KV("delete-tree", "t/", "") "," KV("set", "t/c", "") "]", 200, "t/c");
    expect("GET /v1/kv/t/?keys", "", 200, "['t/c']");
    expect("PUT /v1/txn", "[" KV("check-not-exists", "t/c", "") "]", 409, "exists");
    expect("PUT /v1/txn", "[" KV("swap", "t/c", "") "]", 400, "unknown KV verb");
    expect("PUT /v1/txn", "[{'Node':{'Verb':'get'}}]", 400, "not supported");
}

TEST(test_a_listing_has_large_values)
{
    static char large[400001];
    json_t *rows;

    memset(large, 'x', sizeof large - 1);
    put("PUT /v1/kv/big/2", true);
    assert_int_equal(client_put(&consuls[0], "/v1/kv/big/1", large, NULL).status, 200);
    assert_int_equal(client_put(&consuls[1], "/v1/kv/big/3", large, NULL).status, 200);
    rows = client_json(&consuls[2], "/v1/kv/big/?recurse");
    assert_int_equal(json_array_size(rows), 3);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(json_string_length(json_object_get(json_array_get(rows, i), "Value")),
                         i == 1 ? 4 : 533336);
    json_decref(rows);
}

static bool has_removed_node(void *context)
{
    (void)context;
    return !strstr(client_get(&consuls[0], "/v1/catalog/nodes").body, "gone");
}

TEST(test_a_session_is_listed_by_its_node_while_it_exists)
{
    struct peer *peer = cluster_add();

    peer_start_with(peer, (const char *const[]){"--set", "node.name=gone", NULL});
    cluster_await_full(PEERS + 1);
    create(1, "{'Node':'gone','Checks':[]}");
    assert_int_equal(client_ask(&peer->client, &(struct client_request){.method = "POST",
                                                                        .path = "/v1/cluster/leave",
                                                                        .body = ""})
                         .status,
                     202);
    cluster_await(has_removed_node, NULL, 60, "the node leaves the catalog");
    expect_first("GET /v1/session/node/gone", "", 200, "$1");
    assert_int_equal(peer_stop(peer), 0);
}

/* Creates a token at the first peer, and writes the header that sends it. */
static void make_token(const char *body, char header[160])
{
    char sent[2048];
    struct client_request request = {"POST", "/v1/tokens", fields, expand(body, sent),
                                     strlen(body)};
    struct client_reply reply = client_ask(&cluster.peers[0].client, &request);
    json_t *token = json_loads(reply.body, 0, NULL);

    assert_int_equal(reply.status, 201);
    snprintf(header, 160, "Authorization: Bearer %s\r\n",
             json_string_value(json_object_get(token, "token")));
    json_decref(token);
}

/* This is the last test, because the cluster requires tokens from now on. */
TEST(test_tokens_limit_sessions_and_transactions)
{
    char reader[160], writer[160], limited[160];

    create(1, "");
    make_token("{'name':'root','scopes':['read','write','admin']}", fields);
    make_token("{'name':'reader','scopes':['read']}", reader);
    make_token("{'name':'app','scopes':['read','write'],'prefix':'consul-kv/app/'}", limited);
    make_token("{'name':'writer','scopes':['write']}", writer);
    memcpy(fields, writer, sizeof fields);
    expect_first("PUT /v1/txn", "[" KV("get-or-empty", "app/a", "") "]", 403, "scope read");
    memcpy(fields, reader, sizeof fields);
    expect_first("GET /v1/session/info/$1", "", 200, "$1");
    expect_first("PUT /v1/txn", "[" KV("delete-tree", "app/", "") "]", 403, "scope write");
    expect_first("PUT /v1/session/destroy/$1", "", 403, "scope write");
    memcpy(fields, limited, sizeof fields);
    expect_first("PUT /v1/txn", "[" KV("set", "app/a", "") "," KV("get", "a", "") "]", 403, "");
    expect_first("PUT /v1/txn", "[" KV("get-tree", "app", "") "]", 403, "");
    expect_first("GET /v1/session/list", "", 403, "");
    expect_first("PUT /v1/session/destroy/$1", "", 403, "");
    expect_first("PUT /v1/session/create", "", 403, "");
    expect_first("PUT /v1/kv/other?acquire=$1", "", 403, "");
    expect_first("PUT /v1/kv/app/lock?acquire=$1", "", 200, "true");
    expect_first("PUT /v1/txn", "[" KV("get-tree", "app/", "") "]", 200, "app/lock");
    fields[0] = 0;
    expect_first("PUT /v1/txn", "[]", 401, "");
}

TEST_FILE(setup, teardown);
