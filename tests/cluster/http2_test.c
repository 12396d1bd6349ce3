/* http2_test.c: clients we have not written speak HTTP/2 with the API of one real peer, and through
 * its proxy with that of another. */
#include <sys/stat.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define BIG (5u << 20)

static uint16_t ports[2]; /* the API's, the proxy's */
static char value_max[] = "http.value_max=8MiB";

FIXTURE(setup)
{
    char listen[48];
    const char *const extras[] = {"--set", value_max, "--set", listen, NULL};

    ports[1] = proc_port();
    snprintf(listen, sizeof listen, "proxy.listen=127.0.0.1:%u", ports[1]);
    cluster_open_with(1, (const char *[]){"--set", value_max, NULL});
    peer_start_with(cluster_add(), extras);
    cluster_await_full(2);
    ports[0] = cluster.peers[1].http;
    return 0;
}

/* --- programs */

/* Names a file of this test; valid until the fourth next call. */
static char *path_of(const char *name)
{
    static char paths[4][SCRATCH_SIZE + 32];
    static unsigned next;
    char *path = paths[next++ % 4];

    snprintf(path, sizeof paths[0], "%s/%s", cluster.directory, name);
    return path;
}

static char *url_of(unsigned port, const char *path)
{
    static char urls[4][128];
    static unsigned next;
    char *url = urls[next++ % 4];

    snprintf(url, sizeof urls[0], "http://127.0.0.1:%u%s", ports[port], path);
    return url;
}

/* What a program has said so far. */
static const char *said(const char *log)
{
    static char text[65536];
    FILE *file = fopen(path_of(log), "re");
    size_t size = file ? fread(text, 1, sizeof text - 1, file) : 0;

    text[size] = 0;
    if (file)
        fclose(file);
    return text;
}

static int run(char *const argv[], const char *log)
{
    (void)remove(path_of(log));
    return proc_wait(proc_start(argv, path_of(log)), 60000);
}

/* --- tests */

static bool is_routed(void *context)
{
    (void)context;
    return client_get(&(struct client){.port = ports[1], .fd = -1}, "/livez").status == 200;
}

TEST(test_a_service_is_there)
{
    struct client *client = &cluster.peers[0].client;
    char body[64];

    snprintf(body, sizeof body, "{\"port\":%u}", cluster.peers[0].http);
    assert_int_equal(client_put(client, "/v1/services/api/api-1", body, NULL).status, 201);
    assert_int_equal(client_put(client, "/v1/routes/all", "{\"service\":\"api\"}", NULL).status,
                     201);
    cluster_await(is_routed, NULL, 20, "the route leads somewhere");
}

TEST(test_a_hundred_streams_at_once)
{
    assert_int_equal(client_put(&cluster.peers[0].client, "/v1/kv/app/a", "a", NULL).status, 201);
    for (unsigned i = 0; i < 2; i++) {
        char *const argv[] = {
            "h2load", "-n", "2000", "-c", "1", "-m", "100", url_of(i, "/v1/kv/app/a"), NULL};

        assert_int_equal(run(argv, "h2load"), 0);
        assert_non_null(strstr(said("h2load"), "status codes: 2000 2xx"));
    }
}

TEST(test_five_megabytes_there_and_back)
{
    FILE *file = fopen(path_of("big"), "we");

    for (unsigned i = 0; i < BIG / 4; i++) {
        uint32_t word = i * 2654435761u;

        assert_int_equal(fwrite(&word, 4, 1, file), 1);
    }
    assert_int_equal(fclose(file), 0);
    for (unsigned i = 0; i < 2; i++) {
        char *const put[] = {
            "curl", "-sSf",         "--http2-prior-knowledge",   "-w", "by %{http_version}",
            "-T",   path_of("big"), url_of(i, "/v1/kv/app/big"), NULL};
        char *const get[] = {"curl", "-sSf",         "--http2-prior-knowledge",
                             "-o",   path_of("got"), url_of(i, "/v1/kv/app/big"),
                             NULL};
        char *const compare[] = {"cmp", path_of("big"), path_of("got"), NULL};

        assert_int_equal(run(put, "put"), 0);
        assert_string_equal(said("put"), "by 2");
        assert_int_equal(run(get, "get"), 0);
        assert_int_equal(run(compare, "cmp"), 0);
    }
}

/* The check names the way in; that it fails counts only after a hundred days. */
TEST(test_an_instance_that_takes_http2)
{
    char body[192];
    char *const argv[] = {"h2load", "-n", "2000", "-c", "8", "-m", "10", url_of(1, "/v1/kv/app/a"),
                          NULL};

    snprintf(body, sizeof body,
             "{\"port\":%u,\"checks\":[{\"grpc\":true,\"starts\":\"passing\","
             "\"fails\":100,\"interval\":\"1d\"}]}",
             cluster.peers[0].http);
    assert_int_equal(
        client_put(&cluster.peers[0].client, "/v1/services/api/api-2", body, NULL).status, 201);
    assert_int_equal(
        run((char *[]){"curl", "-sSf", "-X", "DELETE", url_of(0, "/v1/services/api/api-1"), NULL},
            "delete"),
        0);
    cluster_await(is_routed, NULL, 20, "the other instance answers");
    assert_int_equal(run(argv, "h2load"), 0);
    assert_non_null(strstr(said("h2load"), "status codes: 2000 2xx"));
    test_five_megabytes_there_and_back(NULL);
}

static bool is_said(void *text)
{
    return strstr(said("watch"), text);
}

/* One connection; its first stream goes on until the peer stops, and ends the client with it. */
TEST(test_a_watch_beside_other_streams)
{
    char *const argv[] = {"stdbuf",
                          "-o0",
                          "nghttp",
                          "-v",
                          "-H",
                          "accept: text/event-stream",
                          url_of(0, "/v1/watch/app"),
                          url_of(0, "/livez"),
                          NULL};
    pid_t client = proc_start(argv, path_of("watch"));

    cluster_await(is_said, "(stream_id=15) :status: 200", 20, "the answer of the second stream");
    cluster_await(is_said, "(stream_id=13) :status: 200", 20, "the watch begins");
    assert_in_range(client_put(&cluster.peers[0].client, "/v1/kv/app/seen", "a", NULL).status, 200,
                    204);
    cluster_await(is_said, "\"seen\"", 20, "the watch tells of a change");
    assert_true(proc_is_running(client));
    assert_int_equal(peer_stop(&cluster.peers[1]), 0);
    assert_true(proc_wait(client, 20000) >= 0);
    assert_non_null(strstr(said("watch"), "recv GOAWAY frame"));
}

TEST_FILE(setup, cluster_down);
