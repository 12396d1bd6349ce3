/* lock_delete_test.c: no deletion ends a held lock, except the removal of its application. */
#include "redis.h"

static uint16_t redis_port;

static struct client_reply ask(const char *method, const char *path, const char *fields,
                               const char *body)
{
    return client_ask(&cluster.peers[0].client,
                      &(struct client_request){.method = method,
                                               .path = path,
                                               .fields = fields,
                                               .body = body,
                                               .body_size = body ? strlen(body) : 0});
}

static unsigned status_of(const char *method, const char *ns_format, const char *ns)
{
    char path[200];
    size_t at = strcspn(ns_format, "@");

    snprintf(path, sizeof path, "%.*s%s%s", (int)at, ns_format, ns, ns_format + at + 1);
    return ask(method, path, NULL, NULL).status;
}

static void expect_held(const char *ns)
{
    assert_int_equal(status_of("POST", "/v1/locks/@/mutex?ttl=60s&wait=0s", ns), 423);
}

static const char *const NAMESPACES[] = {"db1", "db2"};

FIXTURE(locks_up)
{
    cluster_open(2);
    redis_port = redis_start(cluster_add(), "resp.conflict=none");
    cluster_await_full(3);
    assert_int_equal(ask("PUT", "/v1/namespaces/db1", NULL, "{\"conflict\":\"strong\"}").status,
                     201);
    assert_int_equal(ask("PUT", "/v1/namespaces/db2", NULL,
                         "{\"conflict\":\"strong\",\"placement\":\"together\"}")
                         .status,
                     201);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(status_of("POST", "/v1/locks/@/mutex?ttl=1h&wait=5s", NAMESPACES[i]), 201);
    return 0;
}
TEST_FILE(locks_up, cluster_down);

TEST(test_every_delete_of_the_key_is_refused)
{
    assert_int_equal(ask("DELETE", "/v1/kv/db1/mutex", "If-Match: *\r\n", NULL).status, 423);
    assert_int_equal(ask("DELETE", "/v1/kv/db2/mutex", "If-Match: *\r\n", NULL).status, 423);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(status_of("DELETE", "/v1/history/@/mutex", NAMESPACES[i]) / 100, 4);
        expect_held(NAMESPACES[i]);
    }
}

TEST(test_a_deletion_by_prefix_skips_and_counts_it)
{
    struct client_reply reply;

    assert_int_equal(status_of("PUT", "/v1/kv/@/other", "db1"), 201);
    reply = ask("DELETE", "/v1/kv/db1?confirm=db1&prefix=&await=true", NULL, NULL);
    assert_int_equal(reply.status, 200);
    expect_held("db1");
    reply = ask("DELETE", "/v1/kv/db1?confirm=db1&prefix=&await=true", NULL, NULL);
    assert_non_null(memmem(reply.body, reply.body_size, "\"skipped\":1", 11));
    assert_int_equal(status_of("GET", "/v1/kv/@/other", "db1"), 404);
}

TEST(test_no_redis_command_ends_it)
{
    static const char *const refused[] = {"DEL mutex",
                                          "UNLINK mutex other",
                                          "EXPIRE mutex -1",
                                          "PEXPIREAT mutex 1",
                                          "GETDEL mutex",
                                          "GETEX mutex PXAT 1",
                                          "SET mutex x PXAT 1",
                                          "RENAME mutex moved",
                                          "RENAME other mutex",
                                          "COPY other mutex REPLACE",
                                          "MOVE mutex 3",
                                          "SUNIONSTORE mutex none",
                                          "SORT none STORE mutex",
                                          "EVAL return~redis.call('DEL',KEYS[1]) 1 mutex"};
    static const char *const flushes[] = {"FLUSHDB", "FLUSHDB ASYNC", "FLUSHALL"};
    int fd = redis_connect(redis_port);

    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(redis_ask(fd, i ? "SELECT 2" : "SELECT 1"), "+OK\r\n");
        for (size_t k = 0; k < sizeof refused / sizeof *refused; k++) {
            assert_string_equal(redis_ask(fd, "SET other x"), "+OK\r\n");
            if (redis_ask(fd, refused[k])[0] != '-')
                fail_msg("%s was not refused", refused[k]);
            expect_held(NAMESPACES[i]);
        }
        for (size_t k = 0; k < sizeof flushes / sizeof *flushes; k++) {
            assert_string_equal(redis_ask(fd, "SET other x"), "+OK\r\n");
            assert_string_equal(redis_ask(fd, flushes[k]), "+OK\r\n");
            assert_string_equal(redis_ask(fd, "GET other"), "$-1\r\n");
            expect_held(NAMESPACES[i]);
        }
    }
    close(fd);
}

TEST(test_an_expiry_in_the_past_fails_like_del)
{
    int fd = redis_connect(redis_port);
    char error[400];

    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(redis_ask(fd, i ? "SELECT 2" : "SELECT 1"), "+OK\r\n");
        snprintf(error, sizeof error, "%s", redis_ask(fd, "DEL mutex"));
        assert_non_null(strstr(error, "the key is a lock that is currently held"));
        assert_string_equal(redis_ask(fd, "EXPIRE mutex -1"), error);
        assert_string_equal(redis_ask(fd, "PEXPIREAT mutex 1"), error);
    }
    close(fd);
}

/* This test comes last, because its token switches authentication on. */
TEST(test_the_removal_of_an_application_ends_it)
{
    struct client_reply reply =
        ask("POST", "/v1/tokens", NULL, "{\"name\":\"ops\",\"scopes\":[\"admin\"]}");
    json_t *token = json_loadb(reply.body, reply.body_size, 0, NULL);
    char auth[200];

    assert_int_equal(reply.status, 201);
    snprintf(auth, sizeof auth, "Authorization: Bearer %s\r\n",
             json_string_value(json_object_get(token, "token")));
    json_decref(token);
    for (unsigned life = 0; life < 2; life++) {
        assert_int_equal(ask("POST", "/v1/apps/shop", auth, NULL).status, 201);
        assert_int_equal(ask("POST", "/v1/locks/shop_kv/mutex?ttl=1h&wait=0s", auth, NULL).status,
                         201);
        assert_int_equal(ask("DELETE", "/v1/apps/shop?confirm=shop", auth, NULL).status / 100, 2);
    }
}
