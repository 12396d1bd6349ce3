/* edge_settings_test.c: settings as JSON has them, with where they come from. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

static const char *const seeds[] = {"a:1", "b:2"}, *const number[] = {"3"},
                         *const size[] = {"1MiB"};
static const struct edge_setting settings[] = {
    {.key = "mesh.seeds", .items = seeds, .count = 2, .is_list = true, .from = "--join"},
    {.key = "defaults.replicas", .items = number, .count = 1, .is_plain = true, .is_fixed = true},
    {.key = "http.value_max", .items = size, .count = 1},
    {.key = "trace.otlp_url"}};

TEST(test_settings)
{
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    client.edge->config.settings = settings;
    client.edge->config.setting_count = 4;
    assert_false(client_ask(&client, "GET /v1/config", ""));
    reply = client_take(&client);
    assert_has(reply, "\"mesh.seeds\":{\"value\":[\"a:1\",\"b:2\"],\"origin\":\"--join\","
                      "\"needs_restart\":false}");
    assert_has(reply, "\"defaults.replicas\":{\"value\":3,\"origin\":\"default\","
                      "\"needs_restart\":true}");
    assert_has(reply, "\"http.value_max\":{\"value\":\"1MiB\"");
    assert_has(reply, "\"trace.otlp_url\":{\"value\":null,\"origin\":\"default\","
                      "\"needs_restart\":false}");
    client_close(&client);
}

static struct edge_setting changing[] = {{.key = "log.level"}, {.key = "node.zone"}};

static bool configure(void *context, const char *key, const char *text, char why[EDGE_WHY_SIZE])
{
    (void)context;
    changing[0].change = !key || strcmp(text, "debug") == 0 ? CHANGE_APPLIED : CHANGE_NONE;
    changing[1].change = key ? CHANGE_NONE : CHANGE_WAITS;
    snprintf(why, EDGE_WHY_SIZE, "%s", !key ? "web.yaml: no port" : "no such level");
    if (key && changing[0].change == CHANGE_APPLIED)
        why[0] = 0;
    return changing[0].change == CHANGE_APPLIED;
}

TEST(test_changes)
{
    struct client client;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "POST /v1/config/reload", ""));
    assert_has(client_take(&client), " 409 ");
    client.edge->config.settings = changing;
    client.edge->config.setting_count = 2;
    client.edge->config.configure = configure;
    assert_false(client_ask(&client, "POST /v1/config/reload", ""));
    assert_has(client_take(&client),
               "{\"applied\":[\"log.level\"],\"needs_restart\":[\"node.zone\"],"
               "\"problem\":\"web.yaml: no port\"}");
    assert_false(client_ask(&client, "PUT /v1/config/log_level?level=debug", ""));
    assert_has(client_take(&client), "{\"applied\":[\"log.level\"],\"needs_restart\":[]}");
    assert_false(client_ask(&client, "PUT /v1/config/log_level?level=loud", ""));
    assert_has(client_take(&client), "no such level");
    assert_false(client_ask(&client, "PUT /v1/config/log_level", ""));
    assert_has(client_take(&client), " 400 ");
    client_close(&client);
}
