/* token_test.c: H5 with three real peers: a token made at one works at another, for its keys only;
 * once revoked it is refused everywhere, also by a peer that was down, and after a restart. */
#include <time.h>

#include "test.h"
#include "cluster.h"
#include "redis.h"

#define MINE "/v1/kv/app/a/1"

struct made {
    char id[24], fields[128]; /* fields: the header line that shows it */
};

/* A question with a token, to one peer. */
struct asked {
    struct peer *peer;
    const struct made *token;
    unsigned status; /* that is waited for */
};

static struct client_reply ask(struct peer *peer, const struct made *token, const char *method,
                               const char *path, const char *body)
{
    const struct client_request request = {.method = method,
                                           .path = path,
                                           .fields = token ? token->fields : NULL,
                                           .body = body,
                                           .body_size = body ? strlen(body) : 0};

    return client_ask(&peer->client, &request);
}

static struct made make(struct peer *peer, const struct made *by, const char *body)
{
    struct client_reply reply = ask(peer, by, "POST", "/v1/tokens", body);
    json_t *json = json_loadb(reply.body, reply.body_size, 0, NULL);
    const char *id = json_string_value(json_object_get(json, "id"));
    const char *text = json_string_value(json_object_get(json, "token"));
    struct made made;

    assert_int_equal(reply.status, 201);
    assert_non_null(id);
    assert_non_null(text);
    (void)snprintf(made.id, sizeof(made.id), "%s", id);
    (void)snprintf(made.fields, sizeof(made.fields), "Authorization: Bearer %s\r\n", text);
    json_decref(json);
    return made;
}

static bool is_answered(void *context)
{
    const struct asked *asked = context;

    return ask(asked->peer, asked->token, "GET", MINE, NULL).status == asked->status;
}

static void await(struct peer *peer, const struct made *token, unsigned status, const char *what)
{
    struct asked asked = {peer, token, status};

    cluster_await(is_answered, &asked, 30, what);
}

static void assert_not_in_logs(const struct made *token)
{
    char secret[65];

    (void)snprintf(secret, sizeof(secret), "%s", strstr(token->fields, "gos_") + 4);
    cluster_keeps_secret(secret);
}

/* The request arrives as soon as the port is bound, which is before the store is open. */
static void assert_first_request_needs_token(struct peer *peer)
{
    time_t deadline = time(NULL) + 30;
    unsigned status = 0;

    peer_kill(peer);
    peer_start(peer);
    while (status == 0 && time(NULL) < deadline)
        status = ask(peer, NULL, "GET", "/v1/config", NULL).status;
    assert_int_equal(status, 401);
}

TEST(test_H5_a_token_from_its_making_to_its_end)
{
    struct peer *peers = cluster.peers;
    struct made admin, app;
    char path[64];

    admin = make(&peers[0], NULL, "{\"name\":\"ops\",\"scopes\":[\"admin\"]}");
    app = make(&peers[0], &admin,
               "{\"name\":\"app\",\"scopes\":[\"read\",\"write\"],\"prefix\":\"app/a/\"}");
    await(&peers[2], &app, 404, "the third peer knows the token");
    assert_int_equal(ask(&peers[2], &app, "PUT", MINE, "v").status, 201);
    assert_int_equal(ask(&peers[2], &app, "PUT", "/v1/kv/app/b", "v").status, 403);
    assert_int_equal(ask(&peers[2], &app, "GET", "/v1/kv/apple/a/1", NULL).status, 403);
    assert_int_equal(ask(&peers[2], &app, "GET", "/v1/tokens", NULL).status, 403);
    assert_int_equal(ask(&peers[2], &app, "PUT", "/v1/routes/a", "{\"service\":\"a\"}").status,
                     403);
    assert_int_equal(ask(&peers[2], NULL, "GET", MINE, NULL).status, 401);

    peer_kill(&peers[0]); /* its disk says that the token lives */
    (void)snprintf(path, sizeof(path), "/v1/tokens/%s", app.id);
    assert_int_equal(ask(&peers[1], &admin, "DELETE", path, NULL).status, 204);
    assert_int_equal(ask(&peers[1], &app, "GET", MINE, NULL).status, 401);
    await(&peers[2], &app, 401, "the third peer knows that it is revoked");
    peer_start(&peers[0]);
    assert_true(peer_answers(&peers[0]));
    await(&peers[0], &app, 401, "so does the one that was down");
    await(&peers[0], &admin, 200, "the other token works there");

    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(peer_stop(&peers[i]), 0);
    for (unsigned i = 0; i < 3; i++)
        peer_start(&peers[i]);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(peer_answers(&peers[i]));
        await(&peers[i], &admin, 200, "all is well after a restart");
        assert_int_equal(ask(&peers[i], &app, "GET", MINE, NULL).status, 401);
        assert_int_equal(ask(&peers[i], NULL, "GET", MINE, NULL).status, 401);
    }
    for (unsigned i = 0; i < 3; i++)
        assert_first_request_needs_token(&peers[i]);
    assert_not_in_logs(&admin);
    assert_not_in_logs(&app);
}

TEST(test_a_peer_that_has_not_joined_calls_no_token_invalid)
{
    struct peer *silent = cluster_add(), *peer = cluster_add();
    uint16_t port;
    int fd;

    peer_knows(peer, silent);
    port = redis_start(peer, "storage.engine=memory");
    assert_true(peer_answers(peer));
    fd = redis_connect(port);
    assert_non_null(strstr(redis_ask(fd, "AUTH gos_1"), "-LOADING"));
    assert_non_null(strstr(redis_ask(fd, "AUTH default gos_1"), "-LOADING"));
    close(fd);
}

TEST_CLUSTER(3, NULL);
