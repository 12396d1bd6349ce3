/* edge_service_test.c: services as clients see and change them. */
#include "edge_client.h"

#include "catalog.h"

static struct catalog *catalog;

/* A client of peer-1, which knows the catalog. */
static void open_client(struct client *client)
{
    struct edge_config config = {.version = "1",
                                 .value_max = 1000,
                                 .catalog = catalog,
                                 .id8 = 1,
                                 .seed = 1,
                                 .pipeline_max = 4};

    json_object_seed(1);
    *client = (struct client){.edge = NULL};
    config.name = label_make(slice_text("peer-1"));
    config.metrics[0] = &client->metrics;
    client->edge = edge_new(&config);
    edge_set_wall(client->edge, CLIENT_WALL_MS);
    client->conn = edge_conn_new(client->edge, LISTENER_HTTP, true, 0);
}

/* Peer `home` registers an instance of "shop" that has a check for heartbeats. */
static void tell(uint64_t home, const char *id, uint8_t flags, uint64_t stamp)
{
    uint8_t record[1024], checks[256];
    struct writer out = writer_over(record, sizeof record);
    struct writer check = writer_over(checks, sizeof checks);
    struct service service = {.name = slice_text("shop"), .port = 80, .weight = 1};
    struct message_service told = {
        .home = home, .id = slice_text(id), .flags = flags, .stamp = stamp};

    service_check_write(&(struct service_check){.kind = CHECK_TTL,
                                                .id = slice_text("ttl"),
                                                .interval_ms = 1000,
                                                .passes = 1,
                                                .fails = 1,
                                                .first = HEALTH_PASSING},
                        &check);
    service.checks = writer_done(&check);
    service.tags = slice_of("\x02v1", 3);
    service.meta = slice_of("\x01"
                            "a\x00\x01"
                            "b",
                            5);
    service_write(&service, &out);
    told.record = writer_done(&out);
    assert_int_equal(catalog_take(catalog, &told), STATUS_OK);
}

static void meet(uint64_t id8, const char *name, const char *address)
{
    struct catalog_peer peer = {
        .id8 = id8, .name = label_make(slice_text(name)), .is_alive = true, .address.family = 4};

    sscanf(address, "%hhu.%hhu.%hhu.%hhu", &peer.address.ip[0], &peer.address.ip[1],
           &peer.address.ip[2], &peer.address.ip[3]);
    assert_true(catalog_meet(catalog, &peer));
}

FIXTURE(setup)
{
    catalog = catalog_new();
    meet(1, "peer-1", "10.0.0.1");
    meet(2, "peer-2", "10.0.0.2");
    meet(3, "peer-3", "10.0.0.3");
    return 0;
}

FIXTURE(teardown)
{
    catalog_delete(catalog);
    return 0;
}

static void answer(struct client *client, enum status status)
{
    const struct result result = {.kind = OP_SERVICE, .status = status};

    client_reply(client, &result);
}

TEST_ANEW(test_a_service_is_shown_with_its_instances)
{
    struct client client;
    const char *reply;

    tell(2, "shop-1", SERVICE_DRAINING, 5);
    tell(3, "shop-2", 0, 6);
    open_client(&client);
    assert_true(client_ask(&client, "GET /v1/services", ""));
    client_reply(&client, &(struct result){.kind = OP_SERVICE});
    reply = client_take(&client);
    assert_has(reply, " 200 ");
    assert_has(reply, "\"name\":\"shop\",\"healthy\":1,");
    assert_has(reply, "\"id\":\"shop-1\",\"peer\":\"peer-2\",\"address\":\"10.0.0.2\",\"port\":80,"
                      "\"health\":\"passing\",\"draining\":true");
    assert_has(reply, "\"tags\":[\"v1\"],\"meta\":{\"a\":\"b\"}");
    assert_has(reply, "\"kind\":\"ttl\"");
    assert_true(client_ask(&client, "GET /v1/services/SHOP", ""));
    client_reply(&client, &(struct result){.kind = OP_SERVICE});
    assert_has(client_take(&client), "\"id\":\"shop-2\"");
    assert_true(client_ask(&client, "GET /v1/services/none", ""));
    client_reply(&client, &(struct result){.kind = OP_SERVICE});
    assert_has(client_take(&client), "\"instances\":[]");
    client_close(&client);
}

TEST_ANEW(test_who_waits_is_answered_when_the_node_says_so)
{
    struct client client;

    open_client(&client);
    assert_true(client_ask(&client, "GET /v1/services/shop?wait=30s&since=7", ""));
    assert_int_equal(client.op.service.step, SERVICE_WAIT);
    assert_slice(client.op.service.name, "shop");
    assert_int_equal(client.op.service.known_change, 7);
    assert_int_equal(client.op.wait_ms, 30000);
    tell(2, "shop-1", 0, 5);
    answer(&client, STATUS_OK);
    assert_has(client_take(&client), "\"id\":\"shop-1\"");
    client_close(&client);
}

TEST_ANEW(test_an_instance_is_registered)
{
    static const char body[] = "{\"port\":80}";
    struct client client;
    struct service service;
    char fields[64];

    open_client(&client);
    (void)snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", sizeof body - 1);
    assert_false(client_ask(&client, "PUT /v1/services/shop/shop-1", fields));
    assert_true(client_send(&client, body));
    assert_int_equal(client.op.kind, OP_SERVICE);
    assert_int_equal(client.op.service.step, SERVICE_PUT);
    assert_slice(client.op.service.id, "shop-1");
    assert_true(service_read(client.op.service.record, &service));
    assert_slice(service.name, "shop");
    tell(1, "shop-1", 0, 5);
    answer(&client, STATUS_OK);
    assert_has(client_take(&client), "\"id\":\"shop-1\",\"peer\":\"peer-1\"");
    assert_false(client_ask(&client, "PUT /v1/services/other/shop-1", fields));
    assert_has(client_take(&client), " 409 "); /* an id names one instance of a peer */
    client_close(&client);
}

TEST_ANEW(test_a_repeated_removal_spares_the_instance_of_another_peer)
{
    struct client client;

    tell(1, "shop-1", SERVICE_GONE, 5);
    tell(2, "shop-1", 0, 6);
    open_client(&client);
    assert_false(client_ask(&client, "DELETE /v1/services/shop/shop-1", ""));
    assert_has(client_take(&client), "shop-1@peer-2");
    assert_true(client_ask(&client, "DELETE /v1/services/shop/shop-1?peer=peer-2", ""));
    client_close(&client);
}

TEST_ANEW(test_of_two_of_one_id_the_peer_says_which)
{
    struct client client;

    tell(2, "shop-1", 0, 5);
    tell(3, "shop-1", 0, 6);
    open_client(&client);
    assert_false(client_ask(&client, "POST /v1/services/shop/shop-1/drain", ""));
    assert_has(client_take(&client), "?peer=NAME");
    assert_true(client_ask(&client, "POST /v1/services/shop/shop-1/drain?peer=peer-3", ""));
    assert_int_equal(client.op.service.step, SERVICE_DRAIN);
    assert_true(client.op.service.is_enabled);
    assert_slice(client.op.service.peer, "0000000000000003");
    tell(3, "shop-1", SERVICE_DRAINING, 7);
    answer(&client, STATUS_OK);
    assert_has(client_take(&client), "\"peer\":\"peer-3\"");
    tell(1, "shop-1", 0, 8); /* here is one now: it is meant */
    assert_true(client_ask(&client, "DELETE /v1/services/shop/shop-1", ""));
    assert_int_equal(client.op.service.step, SERVICE_REMOVE);
    assert_slice(client.op.service.peer, "0000000000000001");
    tell(1, "shop-1", SERVICE_GONE, 9);
    answer(&client, STATUS_OK);
    assert_has(client_take(&client), " 204 ");
    client_close(&client);
}

TEST_ANEW(test_a_peer_was_replaced_under_the_same_name)
{
    const struct catalog_peer old = {.id8 = UINT64_C(0xabcd) << 48,
                                     .name = label_make(slice_text("peer-2"))};
    struct client client;

    assert_true(catalog_meet(catalog, &old));
    tell(old.id8, "shop-1", 0, 5);
    tell(2, "shop-1", 0, 6);
    open_client(&client);
    assert_false(client_ask(&client, "DELETE /v1/services/shop/shop-1?peer=peer-2", ""));
    assert_has(client_take(&client), "peer-2~abcd0000");
    assert_true(client_ask(&client, "DELETE /v1/services/shop/shop-1?peer=peer-2~abcd0000", ""));
    assert_slice(client.op.service.peer, "abcd000000000000");
    answer(&client, STATUS_OK);
    assert_true(client_ask(&client, "POST /v1/services/shop/shop-1/drain?peer=peer-2", ""));
    assert_slice(client.op.service.peer, "0000000000000002");
    client_close(&client);
}

TEST_ANEW(test_heartbeats_and_maintenance)
{
    struct client client;
    const char *reply;

    tell(2, "shop-1", 0, 5);
    open_client(&client);
    assert_true(client_ask(
        &client, "PUT /v1/services/shop/shop-1/health?state=warning&check=ttl&output=slow", ""));
    assert_int_equal(client.op.service.step, SERVICE_BEAT);
    assert_int_equal(client.op.service.health, HEALTH_WARNING);
    assert_slice(client.op.service.check, "ttl");
    assert_slice(client.op.service.output, "slow");
    answer(&client, STATUS_NOT_OWNER);
    reply = client_take(&client);
    assert_has(reply, " 409 ");
    assert_has(reply, "that peer is peer-2");
    assert_true(client_ask(&client, "POST /v1/services/shop/shop-1/maintenance?reason=disk", ""));
    assert_int_equal(client.op.service.step, SERVICE_HOLD);
    assert_slice(client.op.service.reason, "disk");
    answer(&client, STATUS_OK);
    assert_has(client_take(&client), " 200 ");
    assert_true(client_ask(&client, "DELETE /v1/services/shop/shop-1/maintenance", ""));
    assert_false(client.op.service.is_enabled);
    answer(&client, STATUS_OK);
    (void)client_take(&client);
    assert_false(client_ask(&client, "DELETE /v1/services/shop/none", ""));
    assert_has(client_take(&client), " 404 ");
    assert_false(client_ask(&client, "PUT /v1/services/shop/shop-1/health?state=fine", ""));
    assert_has(client_take(&client), " 400 ");
    client_close(&client);
}

static bool ask_with(struct client *client, const char *line, const char *body)
{
    char fields[64];

    (void)snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", strlen(body));
    assert_false(client_ask(client, line, fields));
    return client_send(client, body);
}

/* What people put into a body counts, or is refused. */
TEST_ANEW(test_a_heartbeat_may_have_a_body)
{
    struct client client;

    tell(2, "shop-1", 0, 5);
    open_client(&client);
    assert_true(ask_with(&client, "PUT /v1/services/shop/shop-1/health",
                         "{\"state\":\"critical\",\"check\":\"ttl\",\"output\":\"disk\"}"));
    assert_int_equal(client.op.service.health, HEALTH_CRITICAL);
    assert_slice(client.op.service.check, "ttl");
    assert_slice(client.op.service.output, "disk");
    answer(&client, STATUS_OK);
    (void)client_take(&client);
    assert_false(
        ask_with(&client, "PUT /v1/services/shop/shop-1/health", "{\"Status\":\"critical\"}"));
    assert_has(client_take(&client), " 400 ");
    assert_false(ask_with(&client, "PUT /v1/services/shop/shop-1/health", "{\"state\":\"ill\"}"));
    assert_has(client_take(&client), " 400 ");
    assert_false(
        ask_with(&client, "POST /v1/services/shop/shop-1/maintenance", "{\"reason\":\"disk\"}"));
    assert_has(client_take(&client), "?reason=TEXT");
    client_close(&client);
}

TEST_ANEW(test_an_instance_says_how_busy_it_is)
{
    static const char *const wrong[] = {"{\"load\":-1}", "{\"load\":1001}", "{\"load\":\"1\"}",
                                        "{}"};
    const struct message_load load = {.home = 2, .id = slice_text("shop-1"), .percent = 30};
    struct client client;

    tell(2, "shop-1", 0, 5);
    open_client(&client);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_false(ask_with(&client, "PUT /v1/services/shop/shop-1/load", wrong[i]));
        assert_has(client_take(&client), " 400 ");
    }
    assert_true(client_ask(&client, "PUT /v1/services/shop/shop-1/load?load=75", ""));
    assert_int_equal(client.op.service.load_percent, 75);
    answer(&client, STATUS_OK);
    assert_has(client_take(&client), "\"load\":null");
    assert_true(ask_with(&client, "PUT /v1/services/shop/shop-1/load", "{\"load\":30}"));
    assert_int_equal(client.op.service.step, SERVICE_LOAD);
    assert_int_equal(client.op.service.load_percent, 30);
    assert_true(catalog_load(catalog, &load, INSTANT_NEVER - 1));
    answer(&client, STATUS_OK);
    assert_has(client_take(&client), "\"load\":30");
    assert_true(client_ask(&client, "GET /v1/services/shop", ""));
    client_reply(&client, &(struct result){.kind = OP_SERVICE});
    assert_has(client_take(&client), "\"healthy\":1,\"load\":30,");
    client_close(&client);
}

static void ignore_drop(void *context, const struct catalog_instance *instance)
{
    (void)context, (void)instance;
}

TEST_ANEW(test_limits_across_cells_are_named)
{
    const struct result partial = {.kind = OP_SERVICE, .lacks_cell = true};
    struct client client;

    tell(2, "shop-1", 0, 5);
    open_client(&client);
    assert_true(client_ask(&client, "GET /v1/services", ""));
    assert_true(client.op.service.is_global);
    client_reply(&client, &partial);
    assert_has(client_take(&client), "\"partial\":true");
    assert_true(client_ask(&client, "GET /v1/services/shop/load", ""));
    client_reply(&client, &partial);
    assert_has(client_take(&client), "another cell of the cluster did not answer");
    tell(3, "shop-1", 0, 5);
    tell(3, "shop-3", 0, 5);
    catalog_set_cell(catalog, (struct catalog_span){2, 64}, ignore_drop, NULL);
    assert_true(client_ask(&client, "DELETE /v1/services/shop/shop-1", "")); /* not ambiguous */
    answer(&client, STATUS_OK);
    (void)client_take(&client);
    assert_false(client_ask(&client, "DELETE /v1/services/shop/shop-3", ""));
    assert_has(client_take(&client), "that peer is in another cell");
    client_close(&client);
}
