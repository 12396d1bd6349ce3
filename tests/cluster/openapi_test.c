/* openapi_test.c: a client that knows nothing but /openapi.json asks a live peer every example of
 * it, writes first, and is answered as the document says; a batch of a thousand; and a walk through
 * folded prefixes, each page at another peer. */
#include "test.h"
#include "cluster.h"

#define BATCH 1000u

static unsigned mistakes;

/* Fills the examples of the parameters in. False: one that is needed has none. */
static bool target_of(const char *path, const json_t *operation, char target[500])
{
    const json_t *params = json_object_get(operation, "parameters"), *param;
    size_t i, size;
    char mark = '?';

    snprintf(target, 500, "%s", path);
    json_array_foreach (params, i, param) {
        const char *name = json_string_value(json_object_get(param, "name"));
        const json_t *example = json_object_get(param, "example");
        const char *value = json_string_value(example);
        bool is_path = strcmp(json_string_value(json_object_get(param, "in")), "path") == 0;
        char rest[500], *hit, literal[32] = "";

        if (example && !value) { /* a number or a boolean */
            (void)json_dumpb(example, literal, sizeof literal - 1, JSON_ENCODE_ANY);
            value = literal;
        }
        if (!value && is_path)
            return false;
        if (!value)
            continue;
        if (is_path) {
            hit = strchr(target, '{');
            assert_int_equal(strncmp(hit + 1, name, strlen(name)), 0);
            snprintf(rest, sizeof rest, "%s", strchr(hit, '}') + 1);
            snprintf(hit, 500 - (size_t)(hit - target), "%s%s", value, rest);
        } else {
            size = strlen(target);
            snprintf(target + size, 500 - size, "%c%s=%s", mark, name, value);
            mark = '&';
        }
    }
    return true;
}

/* Asks one operation; returns whether it could be asked. */
static bool replay(const char *method, const char *path, const json_t *operation)
{
    json_t *content = json_object_get(json_object_get(operation, "requestBody"), "content");
    json_t *example = json_object_get(json_object_iter_value(json_object_iter(content)), "example");
    const char *wanted =
        json_object_iter_key(json_object_iter(json_object_get(operation, "responses")));
    char target[500], verb[8] = "", status[12];
    struct client_request request = {.method = verb, .path = target};
    char *text = NULL;

    if (strcmp(wanted, "2XX") == 0 || json_object_get(operation, "x-gossamer-no-example") ||
        !target_of(path, operation, target))
        return false;
    if (example)
        text =
            json_is_string(example) ? strdup(json_string_value(example)) : json_dumps(example, 0);
    for (size_t i = 0; method[i]; i++)
        verb[i] = (char)(method[i] - 'a' + 'A');
    request.body = text;
    request.body_size = text ? strlen(text) : 0;
    snprintf(status, sizeof status, "%u", client_ask(&cluster.peers[0].client, &request).status);
    if (strcmp(status, wanted) != 0)
        print_error("%s %s %s: %s, not %s\n", verb, target, text ? text : "", status, wanted);
    mistakes += strcmp(status, wanted) != 0;
    free(text);
    return true;
}

TEST(test_a_live_peer_answers_as_the_document_says)
{
    static const char *const methods[] = {"put", "post", "get", "delete"};
    json_t *json = client_json(&cluster.peers[0].client, "/openapi.json"), *item;
    const char *path;
    unsigned count = 0;

    assert_int_equal(client_ask(&cluster.peers[0].client,
                                &(struct client_request){.method = "PUT",
                                                         .path = "/v1/namespaces/strong",
                                                         .body = "{\"bucket\":true}",
                                                         .body_size = 15})
                         .status,
                     201);
    assert_non_null(json);
    for (size_t i = 0; i < 4; i++)
        json_object_foreach (json_object_get(json, "paths"), path, item) {
            const json_t *operation = json_object_get(item, methods[i]);

            count += operation && replay(methods[i], path, operation);
        }
    assert_int_equal(mistakes, 0);
    assert_true(count >= 35);
    json_decref(json);
}

/* A counter and many keys: the updates run in order, and everything is there afterwards. */
TEST(test_a_large_batch)
{
    json_t *ops = json_array(), *body = json_pack("{s:o}", "ops", ops), *results, *result;
    char key[20], *text;
    struct client_reply reply;
    size_t i;

    for (unsigned n = 0; n < BATCH; n++) {
        snprintf(key, sizeof key, "k%u", n);
        json_array_append_new(ops, n % 2 ? json_pack("{s:s,s:s,s:s,s:s}", "op", "put", "ns", "many",
                                                     "key", key, "data", key)
                                         : json_pack("{s:s,s:s,s:s,s:{s:{s:i}}}", "op", "crdt",
                                                     "ns", "many", "key", "sum", "update",
                                                     "counter", "add", 1));
    }
    text = json_dumps(body, 0);
    reply = client_ask(
        &cluster.peers[0].client,
        &(struct client_request){
            .method = "POST", .path = "/v1/batch", .body = text, .body_size = strlen(text)});
    assert_int_equal(reply.status, 200);
    results = json_loadb(reply.body, reply.body_size, 0, NULL);
    assert_int_equal(json_array_size(json_object_get(results, "results")), BATCH);
    json_array_foreach (json_object_get(results, "results"), i, result)
        assert_int_equal(json_integer_value(json_object_get(result, "status")), i % 2 ? 201 : 204);
    json_decref(results);
    results = client_json(&cluster.peers[0].client, "/v1/crdt/many/sum");
    assert_int_equal(json_integer_value(json_object_get(results, "value")), BATCH / 2);
    json_decref(results);
    assert_int_equal(client_get(&cluster.peers[0].client, "/v1/kv/many/k999").status, 200);
    json_decref(body);
    free(text);
}

/* Every prefix is told once, whoever gives the page it stands on. */
TEST(test_folded_pages_of_all_peers)
{
    char path[300] = "/v1/kv/folded?delimiter=/&limit=2", told[200] = "";
    const char *next = "";

    for (unsigned i = 0; i < 60; i++) {
        char key[60];

        snprintf(key, sizeof key, "/v1/kv/folded/%c/%u", 'a' + (int)(i % 5), i);
        assert_int_equal(client_put(&cluster.peers[i % 3].client, key, "x", NULL).status, 201);
    }
    for (unsigned page = 0; next; page++) {
        json_t *json = client_json(&cluster.peers[page % 3].client, path), *prefix;
        size_t i;

        assert_non_null(json);
        assert_int_equal(json_array_size(json_object_get(json, "items")), 0);
        json_array_foreach (json_object_get(json, "prefixes"), i, prefix)
            strncat(told, json_string_value(prefix), 10);
        next = json_string_value(json_object_get(json, "next"));
        snprintf(path, sizeof path, "/v1/kv/folded?delimiter=/&limit=2&next=%s", next ? next : "");
        json_decref(json);
        assert_true(page < 9);
    }
    assert_string_equal(told, "a/b/c/d/e/");
}

TEST_CLUSTER(3, NULL);
