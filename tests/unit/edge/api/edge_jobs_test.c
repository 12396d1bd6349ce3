/* edge_jobs_test.c: weights come in as JSON numbers, jobs go out as objects. */
#include "edge_client.h"

static struct client client;

static bool put_weight(const char *body)
{
    char fields[64];

    (void)snprintf(fields, sizeof(fields), "Content-Length: %zu\r\n", strlen(body));
    assert_false(client_ask(&client, "PUT /v1/members/peer-2/weight", fields));
    return client_send(&client, body);
}

TEST(test_weights)
{
    static const char *const bad[] = {"{\"weight\":65}",        "{\"weight\":1.001}",
                                      "{\"weight\":-1}",        "{\"weight\":\"1\"}",
                                      "{\"weight\":1e-7}",      "{}",
                                      "{\"weight\":1,\"x\":1}", "{\"weight\":0.12345678901}"};

    client_open(&client, NULL);
    assert_true(put_weight("{\"weight\":2}"));
    assert_int_equal(client.op.kind, OP_WEIGHT);
    assert_slice(client.op.weight.peer, "peer-2");
    assert_int_equal(client.op.weight.value, 512);
    assert_true(put_weight("{\"weight\":0.00390625}"));
    assert_int_equal(client.op.weight.value, 1);
    assert_true(put_weight("{\"weight\":64}"));
    assert_int_equal(client.op.weight.value, 16384);
    client_close(&client);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        client_open(&client, NULL);
        assert_false(put_weight(bad[i]));
        assert_has(client_take(&client), "HTTP/1.1 400 ");
        client_close(&client);
    }
}

TEST(test_refusals)
{
    struct result result = {.kind = OP_WEIGHT, .status = STATUS_CONFLICT};

    client_open(&client, NULL);
    assert_true(put_weight("{\"weight\":0}"));
    client_reply(&client, &result);
    assert_has(client_take(&client), "joining, leaving");
    assert_true(put_weight("{\"weight\":0}"));
    result.status = STATUS_OK;
    client_reply(&client, &result);
    assert_has(client_take(&client), "HTTP/1.1 202 ");
    client_close(&client);
}

static bool patch(const char *id, const char *body)
{
    char line[100], fields[64];

    (void)snprintf(line, sizeof(line), "PATCH /v1/jobs/%s", id);
    (void)snprintf(fields, sizeof(fields), "Content-Length: %zu\r\n", strlen(body));
    return client_ask(&client, line, fields) || client_send(&client, body);
}

TEST(test_pause)
{
    static const char paused[] = "{\"state\":\"paused\"}", running[] = "{\"state\":\"running\"}";

    client_open(&client, NULL);
    assert_true(patch("delete-peer-1", paused));
    assert_int_equal(client.op.kind, OP_JOBS);
    assert_int_equal(client.op.jobs.order, JOB_DELETION_PAUSES);
    assert_false(client.op.jobs.cancels_deletion);
    assert_slice(client.op.jobs.peer, "peer-1");
    assert_true(patch("delete-peer-1", running));
    assert_int_equal(client.op.jobs.order, JOB_DELETION_RUNS);
    assert_true(patch("join-peer-1", paused));
    assert_int_equal(client.op.jobs.order, JOB_MOVES_PAUSE);
    assert_true(patch("refill-peer-1", running));
    assert_int_equal(client.op.jobs.order, JOB_MOVES_RUN);
    assert_int_equal(client.op.jobs.needed_kind, 1 + JOB_REFILL);
    client_close(&client);
    client_open(&client, NULL);
    assert_false(patch("delete-peer-1", "{\"state\":\"done\"}"));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    assert_false(patch("leave-peer-1", paused));
    assert_has(client_take(&client), "HTTP/1.1 409 ");
    assert_false(patch("deleted-peer-1", paused));
    assert_has(client_take(&client), "HTTP/1.1 404 ");
    client_close(&client);
}

static const struct result_job job = {.kind = JOB_JOIN,
                                      .name = {6, "peer-4"},
                                      .of = {6, "peer-4"},
                                      .done = 1000,
                                      .total = 4000,
                                      .rate = 500,
                                      .parts_done = 3,
                                      .parts_total = 12,
                                      .since_s = 2};

TEST(test_a_job_that_waits_for_another_peer_has_no_eta)
{
    struct result_job blocked = job;
    struct result result = {.kind = OP_JOBS, .jobs.items = &blocked, .jobs.count = 1};

    blocked.done = blocked.total;
    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/jobs", ""));
    client_reply(&client, &result);
    assert_has(client_take(&client), "\"eta_s\":null");
    client_close(&client);
}

TEST(test_jobs)
{
    struct result result = {.kind = OP_JOBS,
                            .status = STATUS_OK,
                            .jobs.items = &job,
                            .jobs.count = 1,
                            .silent_count = 1};
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/jobs", ""));
    assert_int_equal(client.op.kind, OP_JOBS);
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "\"id\":\"join-peer-4\"");
    assert_has(reply, "\"eta_s\":6");
    assert_has(reply, "\"peers_silent\":1");
    assert_true(client_ask(&client, "GET /v1/jobs/join-peer-4", ""));
    client_reply(&client, &result);
    assert_has(client_take(&client), "\"state\":\"running\"");
    assert_true(client_ask(&client, "GET /v1/jobs/leave-peer-4", ""));
    client_reply(&client, &result);
    assert_has(client_take(&client), "HTTP/1.1 404 ");
    assert_false(client_ask(&client, "DELETE /v1/jobs/join-peer-4", ""));
    assert_has(client_take(&client), "HTTP/1.1 409 ");
    client_close(&client);
}

/* It is shown after its end, by what it did. */
TEST(test_a_deletion)
{
    static const struct result_job gone = {.kind = JOB_DELETE,
                                           .state = JOB_CANCELLED,
                                           .name = {6, "peer-4"},
                                           .done = 12,
                                           .about = {(const uint8_t *)"app/img/", 8}};
    struct result result = {.status = STATUS_OK, .jobs.items = &gone, .jobs.count = 1};
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "DELETE /v1/jobs/delete-peer-4", ""));
    assert_int_equal(client.op.kind, OP_JOBS);
    assert_true(client.op.jobs.cancels_deletion);
    assert_slice(client.op.jobs.peer, "peer-4");
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "\"state\":\"cancelled\"");
    assert_has(reply, "\"done\":12,\"total\":null,\"unit\":\"keys\"");
    assert_has(reply, "\"prefix\":\"app/img/\"");
    client_close(&client);
}

TEST(test_the_url_of_a_deletion_never_shows_another_one)
{
    struct result_job deletion = {
        .kind = JOB_DELETE, .name = {6, "peer-4"}, .about = slice_text("app/a")};
    struct result result = {.jobs = {.items = &deletion, .count = 1}};

    client_open(&client, NULL);
    assert_true(client_ask(&client, "DELETE /v1/kv/app?confirm=app&prefix=a", ""));
    client_reply(&client, &result);
    assert_has(client_take(&client), "Location: /v1/jobs/delete-peer-4?prefix=app/a\r\n");
    deletion.state = JOB_DONE;
    for (unsigned i = 0; i < 3; i++) { /* the job itself, a later one, and none */
        deletion.about = slice_text(i == 1 ? "app/ab" : "app/a");
        result.jobs.count = i < 2;
        assert_true(client_ask(&client, "GET /v1/jobs/delete-peer-4?prefix=app%2Fa", ""));
        client_reply(&client, &result);
        assert_has(client_take(&client), i == 0 ? "\"state\":\"done\"" : "may not have finished");
    }
    client_close(&client);
}

TEST(test_an_awaited_deletion_succeeds_only_if_it_is_complete)
{
    static const struct {
        enum status status;
        enum job_state state;
        const char *line;
    } ends[] = {{STATUS_OK, JOB_DONE, "HTTP/1.1 200 "},
                {STATUS_CLOSED, JOB_CANCELLED, "HTTP/1.1 409 "},
                {STATUS_UNREACHABLE, JOB_FAILED, "HTTP/1.1 503 "}};

    client_open(&client, NULL);
    for (unsigned i = 0; i < 3; i++) {
        struct result_job ended = {.kind = JOB_DELETE, .state = ends[i].state, .done = 12};
        struct result result = {.status = ends[i].status, .jobs.items = &ended, .jobs.count = 1};
        const char *reply;

        assert_true(client_ask(&client, "DELETE /v1/kv/app?confirm=app&await=true", ""));
        client_reply(&client, &result);
        reply = client_take(&client);
        assert_has(reply, ends[i].line);
        assert_null(strstr(reply, "not-stored"));
    }
    client_close(&client);
}

TEST(test_cancelling_a_change_whose_coordinator_is_down)
{
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "DELETE /v1/jobs/replicas-p4", ""));
    client_reply(&client, &(struct result){.status = STATUS_UNREACHABLE});
    reply = client_take(&client);
    assert_has(reply, "HTTP/1.1 409 ");
    assert_has(reply, "coordinator p4 ");
    assert_has(reply, "gossamer forget p4");
    client_close(&client);
}

TEST(test_a_move_is_named_after_its_namespace_and_cannot_be_changed)
{
    struct result_job move = {.kind = JOB_MOVE, .state = JOB_WAITING, .about = slice_text("redis")};

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/jobs/move-redis", ""));
    client_reply(&client, &(struct result){.kind = OP_JOBS, .jobs = {.items = &move, .count = 1}});
    assert_has(client_take(&client), "\"kind\":\"move\",\"state\":\"waiting\"");
    assert_false(client_ask(&client, "DELETE /v1/jobs/move-redis", ""));
    assert_has(client_take(&client), "HTTP/1.1 409 ");
    assert_false(client_ask(&client, "PATCH /v1/jobs/move-redis", ""));
    assert_has(client_take(&client), "cannot be paused");
    client_close(&client);
}
