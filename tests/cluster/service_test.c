/* service_test.c: an application that registers at one of three real peers: all see whether it
 * answers, also when the peer that checked it is dead. */
#include "test.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster.h"
#include "proc.h"

#define SHOP "/v1/services/shop"

/* --- the application: it answers every request alike */

static atomic_bool is_well = true;
static atomic_uint looks; /* requests it has had */

static void *application(void *context)
{
    int listens = *(int *)context, fd;
    char request[4096];

    while ((fd = accept(listens, NULL, NULL)) >= 0) {
        const char *answer = atomic_load(&is_well)
                                 ? "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nwell"
                                 : "HTTP/1.1 503 Ill\r\nConnection: close\r\n\r\nill";

        atomic_fetch_add(&looks, 1);
        if (read(fd, request, sizeof(request)) > 0 && write(fd, answer, strlen(answer)) < 0)
            atomic_fetch_sub(&looks, 1); /* nobody heard it */
        close(fd);
    }
    return NULL;
}

static int application_listen(uint16_t port)
{
    struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int listens = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;

    (void)setsockopt(listens, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    assert_int_equal(bind(listens, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(listen(listens, 64), 0);
    return listens;
}

/* --- what peers say */

static unsigned ask(struct peer *peer, const char *method, const char *path, const char *body)
{
    const struct client_request request = {
        .method = method, .path = path, .body = body, .body_size = body ? strlen(body) : 0};

    return client_ask(&peer->client, &request).status;
}

static bool all_say(const char *field, const char *wanted)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        struct peer *peer = &cluster.peers[i];
        json_t *shown = peer->pid ? client_json(&peer->client, SHOP) : NULL;
        json_t *instance = json_array_get(json_object_get(shown, "instances"), 0);
        json_t *value = json_object_get(instance, field);
        const char *text = json_is_true(value) ? "true" : json_string_value(value);
        bool is_so = text && strcmp(text, wanted) == 0;

        json_decref(shown);
        if (peer->pid && !is_so)
            return false;
    }
    return true;
}

static bool all_see_health(void *wanted)
{
    return all_say("health", wanted);
}

static bool all_see_it_drain(void *context)
{
    return all_say(context, "true");
}

static bool all_see_none(void *context)
{
    (void)context;
    for (unsigned i = 0; i < cluster.count; i++) {
        struct peer *peer = &cluster.peers[i];
        json_t *shown = peer->pid ? client_json(&peer->client, SHOP) : NULL;
        size_t count = json_array_size(json_object_get(shown, "instances"));

        json_decref(shown);
        if (peer->pid && (!shown || count > 0))
            return false;
    }
    return true;
}

/* The application changes, and every peer that runs is to see it. */
static void turn(bool to_well, const char *what)
{
    char passing[] = "passing", critical[] = "critical";

    atomic_store(&is_well, to_well);
    cluster_await(all_see_health, to_well ? passing : critical, 60, what);
}

TEST(test_all_peers_see_whether_an_application_answers)
{
    uint16_t port = proc_port();
    int listens = application_listen(port);
    char body[200], draining[] = "draining";
    pthread_t thread;
    unsigned before;

    assert_int_equal(pthread_create(&thread, NULL, application, &listens), 0);
    (void)snprintf(body, sizeof(body),
                   "{\"port\":%u,\"address\":\"127.0.0.1\","
                   "\"checks\":[{\"http\":\"/health\",\"interval\":\"200ms\"}]}",
                   port);
    assert_int_equal(ask(&cluster.peers[0], "PUT", SHOP "/shop-1", body), 201);
    assert_int_equal(ask(&cluster.peers[0], "PUT", SHOP "/shop-1", body), 200);
    turn(true, "all see it pass");
    turn(false, "all see it fail");
    turn(true, "all see it pass again");

    assert_int_equal(ask(&cluster.peers[1], "POST", SHOP "/shop-1/drain", NULL), 200);
    cluster_await(all_see_it_drain, draining, 30, "all see it drain");

    peer_kill(&cluster.peers[0]);
    before = atomic_load(&looks);
    turn(false, "others see it fail though its home is dead");
    assert_true(atomic_load(&looks) > before);
    turn(true, "and pass again");

    assert_int_equal(ask(&cluster.peers[2], "DELETE", SHOP "/shop-1", NULL), 204);
    cluster_await(all_see_none, NULL, 30, "nobody sees it any more");
    peer_start(&cluster.peers[0]);
    cluster_await_full(3);
    cluster_await(all_see_none, NULL, 30, "its home has learnt it too");

    shutdown(listens, SHUT_RDWR);
    pthread_join(thread, NULL);
    close(listens);
}

TEST_CLUSTER(3, NULL);
