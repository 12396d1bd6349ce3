/* edge_load_test.c: what an autoscaler asks for. */
#include "edge_client.h"

#include "api/edge_api_impl.h"
#include "edge_loaded.h"
#include "hash.h"

static struct edge_traffic traffic_at(void *context, uint64_t name)
{
    (void)context;
    return name == catalog_name(1, slice_text("shop-1")) ? (struct edge_traffic){3, 120}
                                                         : (struct edge_traffic){2, 30};
}

static bool tally_at(void *context, unsigned index, struct edge_tally *tally)
{
    (void)context;
    *tally = (struct edge_tally){.service = slice_text(index == 0 ? "api" : "shop"),
                                 .waiting = index == 0 ? 9 : 4};
    return index < 2;
}

TEST(test_a_service_says_how_busy_it_is)
{
    struct catalog *catalog = loaded_new();
    struct client client;
    const char *reply;

    loaded_tell(catalog, "api", "api-1", 99);
    loaded_tell(catalog, "shop", "shop-1", 40);
    loaded_tell(catalog, "shop", "shop-2", 61);
    loaded_tell(catalog, "shop", "shop-3", LOAD_UNKNOWN);
    client_open(&client, NULL);
    client.edge->config.catalog = catalog;
    client.edge->config.traffic = traffic_at;
    client.edge->config.tally = tally_at;
    assert_true(client_ask(&client, "GET /v1/services/shop/load", ""));
    client_reply(&client, &(struct result){.kind = OP_SERVICE});
    reply = client_take(&client);
    assert_has(reply, " 200 ");
    assert_has(reply, "{\"name\":\"shop\",\"load\":51,\"healthy\":3,\"open_requests\":7,"
                      "\"waiting_requests\":4,\"requests_per_second\":180,\"instances\":[");
    assert_has(reply, "{\"id\":\"shop-1\",\"peer\":\"peer-1\",\"health\":\"passing\","
                      "\"draining\":false,\"open_requests\":3,\"requests_per_second\":120,"
                      "\"load\":40}");
    char *text = edge_load_text(client.edge, slice_text("shop"), "above");

    assert_has(text, "\"load\":51,");
    assert_has(text, "\"above\"");
    free(text);
    assert_true(client_ask(&client, "GET /v1/services/none/load", ""));
    client_reply(&client, &(struct result){.kind = OP_SERVICE});
    assert_has(client_take(&client), "\"load\":null,\"healthy\":0,");
    client_close(&client);
    catalog_delete(catalog);
}
