/* edge_name_test.c: what is a namespace, and what a path says. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

TEST(test_namespaces)
{
    static const struct {
        const char *target;
        const char *status;
    } rows[] = {{"GET /v1/kv/a.b_c-9/k", NULL}, {"GET /v1/kv/-a/k", " 400 "},
                {"GET /v1/kv/_a/k", " 403 "},   {"GET /v1/kv/a%41/k", NULL},
                {"GET /v1/kv/a%2f/k", " 400 "}, {"GET /v1/kv/%5fa/k", " 403 "},
                {"GET /v1/kv/a~/k", " 400 "}};
    struct client client;

    client_open(&client, NULL);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(client_ask(&client, rows[i].target, ""), rows[i].status == NULL);
        if (rows[i].status)
            assert_has(client_take(&client), rows[i].status);
        else
            client_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
        client_take(&client);
    }
    client_close(&client);
}

/* H4: a path is never normalised, however its dots and slashes are spelled. */
TEST(test_dots_are_letters)
{
    static const char *const keys[] = {"..%2fb", "%2e%2e%2Fb", "../b"};
    struct client client;

    client_open(&client, NULL);
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        char line[64];

        snprintf(line, sizeof line, "GET /v1/kv/a/%s", keys[i]);
        assert_true(client_ask(&client, line, ""));
        assert_slice(client.op.key, "../b");
        client_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
        client_take(&client);
    }
    client_close(&client);
}
