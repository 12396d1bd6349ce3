/* consul_register_test.c: registrations as software sends them, and what is wrong with others. */
#include "consul_client.h"

static struct consul consul;

FIXTURE(setup)
{
    consul_open(&consul);
    return 0;
}

FIXTURE(teardown)
{
    consul_close(&consul);
    return 0;
}

static void answered(void)
{
    const char *reply = consul_done(&consul, STATUS_OK);

    assert_has(reply, "HTTP/1.1 200 ");
    assert_has(reply, "Content-Length: 0\r\n");
}

static size_t checks_after(const char *query, const char *id)
{
    char line[128], body[128];
    json_t *json;
    size_t count;

    (void)snprintf(line, sizeof line, "PUT /v1/agent/service/register%s", query);
    (void)snprintf(body, sizeof body,
                   "{\"Name\":\"web\",\"Check\":{\"CheckID\":\"%s\",\"TTL\":\"9s\"}}", id);
    assert_true(consul_send(&consul, line, body));
    consul_take(&consul, HOME, 0);
    answered();
    json = consul_get(&consul, "/v1/health/checks/web");
    count = json_array_size(json);
    json_decref(json);
    return count;
}

TEST_ANEW(test_earlier_checks_stay_unless_they_are_replaced)
{
    assert_int_equal(checks_after("", "a"), 1);
    assert_int_equal(checks_after("", "a"), 1);
    assert_int_equal(checks_after("", "b"), 2);
    assert_int_equal(checks_after("?replace-existing-checks=true", "c"), 1);
}

TEST_ANEW(test_weights_and_tagged_addresses_are_read_back)
{
    json_t *json;

    consul_add(&consul, HOME, 0,
               "{\"Name\":\"web\",\"Meta\":{\"a\":\"b\"},\"Weights\":{\"Passing\":9,\"Warning\":3},"
               "\"tagged_addresses\":{\"wan\":{\"address\":\"192.0.2.1\",\"port\":443}}}");
    json = consul_get(&consul, "/v1/health/service/web");
    assert_number(json, "0.Service.Weights.Warning", 3);
    assert_text(json, "0.Service.TaggedAddresses.wan.Address", "192.0.2.1");
    assert_int_equal(json_object_size(consul_at(json, "0.Service.Meta")), 1);
    json_decref(json);
    json = consul_get(&consul, "/v1/catalog/service/web");
    assert_number(json, "0.ServiceTaggedAddresses.wan.Port", 443);
    json_decref(json);
}

/* registrator: everything is there, and empty. */
TEST_ANEW(test_registrator)
{
    struct service_check check;
    struct service service = consul_registered(
        &consul,
        "{\"ID\":\"box:app_1:80\",\"Name\":\"app\",\"Tags\":[],\"Port\":32768,"
        "\"Address\":\"192.168.0.7\",\"EnableTagOverride\":false,\"Meta\":null,"
        "\"Check\":{\"Script\":\"\",\"DockerContainerID\":\"\",\"Interval\":\"15s\","
        "\"Timeout\":\"1s\",\"TTL\":\"\",\"HTTP\":\"http://192.168.0.7:32768/\","
        "\"TCP\":\"\",\"Status\":\"passing\"},\"Checks\":null}",
        &check);

    assert_slice(consul.client.op.service.id, "box:app_1:80");
    assert_slice(service.name, "app");
    assert_slice(service.address, "192.168.0.7");
    assert_int_equal(service.port, 32768);
    assert_int_equal(service.weight, 1);
    assert_int_equal(check.kind, CHECK_HTTP);
    assert_slice(check.id, "service:box:app_1:80");
    assert_slice(check.target, "http://192.168.0.7:32768/");
    assert_int_equal(check.interval_ms, 15000);
    assert_int_equal(check.timeout_ms, 1000);
    assert_int_equal(check.first, HEALTH_PASSING);
    answered();
}

/* registrator, of a container without a check. */
TEST_ANEW(test_an_empty_check_is_none)
{
    struct service_check check;
    struct service service = consul_registered(
        &consul, "{\"Name\":\"app\",\"Port\":1,\"Check\":{\"TTL\":\"\",\"Interval\":\"\"}}",
        &check);

    assert_int_equal(service.checks.size, 0);
    assert_slice(consul.client.op.service.id, "app"); /* the name, without an ID */
    answered();
}

/* Spring Cloud Consul. */
TEST_ANEW(test_spring)
{
    struct service_check check;
    struct service service = consul_registered(
        &consul,
        "{\"ID\":\"orders-8080\",\"Name\":\"orders\",\"Tags\":[\"v=1\"],"
        "\"Address\":\"host.example\",\"Meta\":{\"secure\":\"false\"},\"Port\":8080,"
        "\"Check\":{\"Interval\":\"10s\",\"HTTP\":\"http://host.example:8080/actuator"
        "/health\",\"Header\":{\"Accept\":[\"a\",\"b\"]},"
        "\"DeregisterCriticalServiceAfter\":\"5m\"}}",
        &check);

    assert_true(service_has_tag(&service, slice_text("v=1")));
    assert_slice(check.headers, CHECK_FOLLOW_HEADER "Accept: a\r\nAccept: b\r\n");
    assert_int_equal(check.gone_s, 300);
    assert_int_equal(check.first, HEALTH_CRITICAL);
    assert_int_equal(check.timeout_ms, 10000);
    answered();
}

TEST_ANEW(test_redirects_can_be_disabled)
{
    struct service_check check;

    (void)consul_registered(&consul,
                            "{\"Name\":\"a\",\"Check\":{\"HTTP\":\"http://127.0.0.1:9/\","
                            "\"DisableRedirects\":true,\"Interval\":\"10s\"}}",
                            &check);
    assert_slice(check.headers, "");
    answered();
}

TEST_ANEW(test_grpc)
{
    struct service_check check;

    (void)consul_registered(&consul,
                            "{\"Name\":\"a\",\"Check\":{\"GRPC\":\"127.0.0.1:9/shop.Cart\","
                            "\"GRPCUseTLS\":true,\"Interval\":\"10s\"}}",
                            &check);
    assert_int_equal(check.kind, CHECK_GRPC);
    assert_slice(check.target, "https://127.0.0.1:9/shop.Cart");
    answered();
}

TEST_ANEW(test_what_is_refused)
{
    static const char *const bad[][2] = {
        {"{\"Port\":1}", "Missing service name"},
        {"{\"Name\":\"a b\"}", "Name"},
        {"{\"Name\":7}", "Name"},
        {"{\"Name\":\"a\",\"Address\":\"0.0.0.0\"}", "single machine"},
        {"{\"Name\":\"a\",\"Port\":65536}", "Port"},
        {"{\"Name\":\"a\",\"Port\":\"80\"}", "Port"},
        {"{\"Name\":\"a\",\"Tags\":\"b\"}", "Tags"},
        {"{\"Name\":\"a\",\"Tags\":[1]}", "Tags"},
        {"{\"Name\":\"a\",\"Meta\":{\"b\":1}}", "Meta"},
        {"{\"Name\":\"a\",\"Kind\":\"connect-proxy\"}", "service mesh"},
        {"{\"Name\":\"a\",\"Check\":{\"UDP\":\"h:1\",\"Interval\":\"1s\"}}", "UDP"},
        {"{\"Name\":\"a\",\"Check\":{\"Args\":[\"x\"],\"Interval\":\"1s\"}}", "Args"},
        {"{\"Name\":\"a\",\"Check\":{\"HTTP\":\"http://h\"}}", "Interval"},
        {"{\"Name\":\"a\",\"Check\":{\"Interval\":\"1s\"}}", "HTTP, TCP, GRPC or TTL"},
        {"{\"Name\":\"a\",\"Check\":{\"TTL\":\"10\"}}", "duration"},
        {"{\"Name\":\"a\",\"Check\":{\"TTL\":\"9s\",\"Status\":\"good\"}}", "Status"},
        {"{\"Name\":\"a\",\"Check\":{\"HTTP\":\"https://h\",\"Interval\":\"1s\","
         "\"TLSServerName\":\"h\"}}",
         "TLSServerName"},
        {"{\"Name\":\"a\",\"Check\":{\"HTTP\":\"http://h\",\"Interval\":\"1s\","
         "\"Header\":{\"A\":[\"b\\r\\nC: d\"]}}}",
         "Header"},
        {"{\"Name\":\"a\",\"Check\":{\"TCP\":\"h:1\",\"TCPUseTLS\":true}}", "TCPUseTLS"},
        {"{\"Name\":\"a\",\"Check\":{\"GRPC\":\"h:1\",\"TLSServerName\":\"b\"}}", "TLSServerName"},
        {"{\"Name\":\"a\",\"Check\":{\"TCP\":\"h:1\",\"Interval\":\"1s\","
         "\"FailuresBeforeWarning\":1,\"FailuresBeforeCritical\":3}}",
         "FailuresBeforeWarning"},
        {"{\"Name\":\"a\",\"Connect\":{\"SidecarService\":{}}}", "service mesh"},
        {"{\"Name\":\"a\",\"Connect\":{\"Native\":true}}", "service mesh"},
        {"{\"Name\":\"a\",\"Namespace\":\"b\"}", "Namespace"},
        {"{\"Name\":\"a\",\"Partition\":\"b\"}", "Partition"},
        {"[1]", "object"},
        {"{", "JSON"},
    };

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        const char *reply;

        assert_false(consul_send(&consul, "PUT /v1/agent/service/register", bad[i][0]));
        reply = client_take(&consul.client);
        assert_has(reply, "HTTP/1.1 400 ");
        assert_has(reply, "Content-Type: text/plain");
        assert_has(reply, bad[i][1]);
    }
}

/* A registration with more than the catalog takes is refused, however its size is spread. */
TEST_ANEW(test_too_much)
{
    static char body[60000];
    size_t at = (size_t)snprintf(body, sizeof body, "{\"Name\":\"a\",\"Tags\":[\"x\"");

    while (at < 40000)
        at += (size_t)snprintf(body + at, sizeof body - at, ",\"%0200zu\"", at);
    (void)snprintf(body + at, sizeof body - at, "]}");
    assert_false(consul_send(&consul, "PUT /v1/agent/service/register", body));
    assert_has(client_take(&consul.client), "16384");
}

TEST_ANEW(test_nothing_is_dropped_silently)
{
    static const char *const bodies[] = {
        "{\"Name\":\"a\",\"Check\":[{\"TTL\":\"9s\"}]}",
        "{\"Name\":\"a\",\"Checks\":{\"TTL\":\"9s\"}}",
        "{\"Name\":\"a\",\"Check\":{\"TTL\":\"9s\",\"TCP\":\"a:1\",\"Interval\":\"9s\"}}",
        ("{\"Name\":\"a\",\"Check\":{\"HTTP\":\"http://a\",\"Interval\":\"9s\","
         "\"Header\":{\"A\":\"b\"}}}"),
        "{\"Name\":\"a\",\"SocketPath\":\"/run/a\"}"};
    struct service_check check;

    for (size_t i = 0; i < sizeof bodies / sizeof *bodies; i++) {
        assert_false(consul_send(&consul, "PUT /v1/agent/service/register", bodies[i]));
        assert_has(client_take(&consul.client), "HTTP/1.1 400 ");
    }
    (void)consul_registered(&consul, "{\"Name\":\"a\",\"Check\":{\"TTL\":\"500ms\"}}", &check);
    assert_int_equal(check.interval_ms, 500);
}

TEST_ANEW(test_notes_and_tagged_addresses_are_read_back)
{
    json_t *json;

    consul_add(&consul, HOME, 0, "{\"Name\":\"a\",\"Check\":{\"TTL\":\"9s\",\"Notes\":\"why\"}}");
    consul_add(&consul, HOME, 0,
               "{\"Name\":\"a\",\"Address\":\"10.1.1.1\",\"TaggedAddresses\":"
               "{\"wan_ipv4\":{\"Address\":\"10.2.2.2\"}}}"); /* keeps the check */
    json = consul_get(&consul, "/v1/health/service/a");
    assert_text(json, "0.Checks.1.Notes", "why");
    assert_text(json, "0.Service.TaggedAddresses.lan_ipv4.Address", "10.1.1.1");
    assert_text(json, "0.Service.TaggedAddresses.wan_ipv4.Address", "10.2.2.2");
    json_decref(json);
    consul_counts(&consul, "/v1/health/node/PEER-1", 2);
    consul_counts(&consul, "/v1/health/state/any?node-meta=a:b", 0);
}
