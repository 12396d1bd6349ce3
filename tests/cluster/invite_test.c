/* invite_test.c: a fresh machine joins three real peers by a token and nothing else, also when the
 * peer that made the token is gone; a token that is used up, too old or damaged admits nobody.
 * And who is expelled is admitted by nothing. */
#include <sys/stat.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define EXIT_REFUSED 78

static void invite(struct peer *peer, const char *body, char token[512])
{
    const struct client_request request = {
        .method = "POST", .path = "/v1/cluster/invite", .body = body, .body_size = strlen(body)};
    struct client_reply reply = client_ask(&peer->client, &request);
    json_t *json = json_loadb(reply.body, reply.body_size, 0, NULL);

    assert_int_equal(reply.status, 201);
    (void)snprintf(token, 512, "%s", json_string_value(json_object_get(json, "token")));
    json_decref(json);
}

static struct peer *newcomer(const char *token)
{
    const char *const join[] = {"--join", token, NULL};
    struct peer *peer = cluster_add();

    peer_knows(peer, NULL);
    peer->key_file = "";
    peer_start_with(peer, join);
    return peer;
}

static bool shows_in_command_line(const struct peer *peer, const char *text)
{
    char path[64], line[8192];
    FILE *file;
    size_t size;

    snprintf(path, sizeof path, "/proc/%d/cmdline", (int)peer->pid);
    assert_non_null(file = fopen(path, "r"));
    size = fread(line, 1, sizeof line, file);
    fclose(file);
    return memmem(line, size, text, strlen(text));
}

static void read_file(const char *path, char *text, size_t size)
{
    FILE *file = fopen(path, "r");

    assert_non_null(file);
    text[fread(text, 1, size - 1, file)] = 0;
    (void)fclose(file);
}

static void assert_refused(struct peer *peer, const char *why)
{
    char log[8192], path[256];
    struct stat none;

    assert_int_equal(proc_wait(peer->pid, 20000), EXIT_REFUSED);
    peer->pid = 0;
    read_file(peer->log, log, sizeof(log));
    assert_non_null(strstr(log, why));
    (void)snprintf(path, sizeof(path), "%s/cluster.key", peer->directory);
    assert_int_equal(stat(path, &none), -1); /* it has learnt no key */
}

static bool is_ready(void *context)
{
    return client_get(&((struct peer *)context)->client, "/readyz").status == 200;
}

TEST(test_a_token_is_all_a_newcomer_needs)
{
    char token[512], old[512], wrong[512], text[600], theirs[600], path[256];
    struct peer *peers = cluster.peers, *fourth;
    struct stat stat_of;

    invite(&peers[0], "{\"ttl\":\"1s\",\"uses\":5}", old);
    invite(&peers[0], "{}", token);
    assert_int_equal(client_put(&peers[1].client, "/v1/kv/app/k", "v", NULL).status, 201);
    peer_kill(&peers[0]);
    fourth = newcomer(token);
    assert_true(peer_answers(fourth));
    cluster_await(is_ready, fourth, 20, "the newcomer is in");
    assert_true(shows_in_command_line(fourth, "--join") && !shows_in_command_line(fourth, token));
    peer_start(&peers[0]);
    cluster_await_full(4);
    assert_int_equal(client_get(&fourth->client, "/v1/kv/app/k").status, 200);
    (void)snprintf(path, sizeof(path), "%s/cluster.key", fourth->directory);
    assert_int_equal(stat(path, &stat_of), 0);
    assert_int_equal(stat_of.st_mode & 0777, 0600);
    read_file(path, text, sizeof(text));
    read_file(cluster.key_file, theirs, sizeof(theirs));
    assert_string_equal(text, theirs);

    assert_refused(newcomer(token), "the invite is used up");
    assert_refused(newcomer(old), "the invite has expired");
    (void)snprintf(wrong, sizeof(wrong), "%s", token);
    wrong[100] = wrong[100] == 'A' ? 'B' : 'A';
    assert_refused(newcomer(wrong), "the invite is damaged");

    peer_kill(fourth); /* with the same command line, whose token is spent: it has a key now */
    peer_start_with(fourth, (const char *const[]){"--join", token, NULL});
    assert_true(peer_answers(fourth));
    cluster_await_full(4);
}

static void assert_expelled(struct peer *peer)
{
    char log[32768];

    assert_int_equal(proc_wait(peer->pid, 20000), EXIT_REFUSED);
    peer->pid = 0;
    read_file(peer->log, log, sizeof(log));
    assert_non_null(strstr(log, "this peer was expelled"));
    (void)remove(peer->log);
}

/* I3: a peer that runs well is told to go, and neither its disk nor a new invite brings it back. */
TEST(test_who_is_expelled_stays_out)
{
    struct peer *first = &cluster.peers[0], *thief = &cluster.peers[3];
    struct client_request expel = {.method = "DELETE"};
    json_t *self = client_json(&thief->client, "/v1/self");
    const char *id = json_string_value(json_object_get(self, "id"));
    char path[256], token[512];

    (void)snprintf(path, sizeof(path), "/v1/members/%s?confirm=%s&revoke=true", id, id);
    json_decref(self);
    expel.path = path;
    client_close(&thief->client);
    assert_int_equal(client_ask(&first->client, &expel).status, 202);
    assert_expelled(thief);
    peer_start(thief);
    assert_expelled(thief);
    invite(first, "{}", token);
    peer_start_with(thief, (const char *const[]){"--join", token, NULL});
    assert_expelled(thief);
    cluster_await_full(3);
}

TEST_CLUSTER(3, NULL);
