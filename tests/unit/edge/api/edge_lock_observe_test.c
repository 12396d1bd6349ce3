/* edge_lock_observe_test.c: an observer is notified only when the holders change. */
#include "edge_lock_core.h"

static struct table_core core;

/* The entity tag of an answer, as a line of the next request. */
static void tag_of(const char *reply, char line[64])
{
    const char *tag = strstr(reply, "ETag: ");

    assert_non_null(tag);
    snprintf(line, 64, "If-None-Match: %.*s\r\n", (int)strcspn(tag + 6, "\r"), tag + 6);
}

TEST(test_only_holders_are_news)
{
    struct client leader, other, observer;
    char tag[64];

    client_open(&leader, NULL);
    client_open(&other, NULL);
    client_open(&observer, NULL);
    core_ask(&core, &leader, "POST /v1/locks/app/a", "10.0.0.1:80");
    tag_of(core_ask(&core, &observer, "GET /v1/locks/app/a", ""), tag);
    assert_true(client_ask(&observer, "GET /v1/locks/app/a", tag));
    assert_has(core_run(&core, &observer, 0), " 304 ");
    assert_true(client_ask(&observer, "GET /v1/locks/app/a?wait=60s", tag));
    assert_string_equal(core_run(&core, &observer, 0), "");
    core_ask(&core, &leader, "PUT /v1/locks/app/a?token=1", "");
    core_ask(&core, &other, "POST /v1/locks/app/a?wait=60s", "10.0.0.2:80");
    assert_string_equal(core_run(&core, &observer, INSTANT_S(1)), "");
    assert_int_equal(observer.op.wait_ms, 59000);
    core_ask(&core, &leader, "DELETE /v1/locks/app/a?token=1", "");
    assert_has(core_run(&core, &observer, INSTANT_S(2)), "\"words\":\"10.0.0.2:80\"");
    client_close(&leader);
    client_close(&other);
    client_close(&observer);
}

TEST(test_a_free_lock_is_waited_for)
{
    struct client leader, observer;
    char tag[64];

    memset(&core, 0, sizeof core);
    client_open(&leader, NULL);
    client_open(&observer, NULL);
    tag_of(core_ask(&core, &observer, "GET /v1/locks/app/a", ""), tag);
    assert_true(client_ask(&observer, "GET /v1/locks/app/a?wait=60s", tag));
    assert_string_equal(core_run(&core, &observer, 0), "");
    assert_int_equal(observer.op.condition, 0); /* whatever comes */
    core_ask(&core, &leader, "POST /v1/locks/app/a", "10.0.0.1:80");
    assert_has(core_run(&core, &observer, 0), "\"words\":\"10.0.0.1:80\"");
    client_close(&leader);
    client_close(&observer);
}

/* Nothing is there, and nothing can be. */
TEST(test_a_namespace_that_knows_no_locks)
{
    struct client observer;

    client_open(&observer, NULL);
    assert_true(client_ask(&observer, "GET /v1/locks/app/a", ""));
    client_reply(&observer, &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
    assert_true(edge_conn_next(observer.conn, &observer.op, &observer.slot));
    client_reply(&observer, &(struct result){.kind = OP_UPDATE, .status = STATUS_NO_ORDER});
    assert_has(client_take(&observer),
               "use an empty or new namespace, and run: gossamer namespaces");
    client_close(&observer);
}
