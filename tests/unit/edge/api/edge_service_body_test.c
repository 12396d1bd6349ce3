/* edge_service_body_test.c: what a registration becomes, and what is said of a wrong one. */
#include "test.h"

#include "api/edge_service.h"

static struct edge_service_said said;
static struct edge_fault fault;

static bool say(const char *text, const char *file)
{
    json_t *object = json_loads(text, JSON_DECODE_ANY, NULL);
    bool is_good;

    assert_non_null(object);
    said = (struct edge_service_said){.name = slice_text("web"), .file = file};
    is_good = edge_service_say(object, &said, &fault);
    json_decref(object);
    return is_good;
}

TEST(test_all_fields_arrive)
{
    struct service_check check;
    struct service service;
    struct reader checks;

    assert_true(say("{\"port\":8080,\"address\":\"fd00::1\",\"tags\":[\"v1\",\"eu\"],"
                    "\"meta\":{\"a\":\"b\"},\"weight\":7,\"checks\":["
                    "{\"http\":\"/health\",\"interval\":\"5s\",\"timeout\":\"1s\",\"passes\":2,"
                    "\"fails\":3,\"method\":\"HEAD\",\"headers\":{\"Host\":\"shop\"},"
                    "\"remove_after\":\"1h\",\"starts\":\"passing\"},"
                    "{\"http\":\"https://127.0.0.1/\"},{\"tcp\":true},{\"ttl\":\"30s\"}]}",
                    NULL));
    assert_true(service_read(slice_of(said.record, said.size), &service));
    assert_true(slice_equal(service.name, slice_text("web")));
    assert_true(slice_equal(service.address, slice_text("fd00::1")));
    assert_int_equal(service.port, 8080);
    assert_int_equal(service.weight, 7);
    assert_true(service_has_tag(&service, slice_text("eu")));
    checks = reader_over(service.checks);
    assert_true(service_check_next(&checks, &check));
    assert_int_equal(check.kind, CHECK_HTTP);
    assert_true(slice_equal(check.id, slice_text("http")));
    assert_true(slice_equal(check.method, slice_text("HEAD")));
    assert_true(slice_equal(check.headers, slice_text("Host: shop\r\n")));
    assert_int_equal(check.interval_ms, 5000);
    assert_int_equal(check.timeout_ms, 1000);
    assert_int_equal(check.passes, 2);
    assert_int_equal(check.fails, 3);
    assert_int_equal(check.gone_s, 3600);
    assert_int_equal(check.first, HEALTH_PASSING);
    assert_true(service_check_next(&checks, &check));
    assert_true(slice_equal(check.id, slice_text("http-2")));
    assert_int_equal(check.first, HEALTH_CRITICAL);
    assert_true(service_check_next(&checks, &check));
    assert_int_equal(check.kind, CHECK_TCP);
    assert_true(service_check_next(&checks, &check));
    assert_int_equal(check.kind, CHECK_TTL);
    assert_int_equal(check.interval_ms, 30000);
    assert_false(service_check_next(&checks, &check));
}

TEST(test_a_check_by_grpc_names_a_place_and_a_service)
{
    static const char *const ways[][2] = {{"true", "/"},
                                          {"\"/shop.Cart\"", "/shop.Cart"},
                                          {"\"127.0.0.1:9/a.B\"", "http://127.0.0.1:9/a.B"},
                                          {"\"https://127.0.0.1:9\"", "https://127.0.0.1:9"}};

    for (unsigned i = 0; i < sizeof ways / sizeof ways[0]; i++) {
        struct service_check check;
        struct service service;
        struct reader checks;
        char body[128];

        snprintf(body, sizeof body, "{\"port\":1,\"checks\":[{\"grpc\":%s}]}", ways[i][0]);
        assert_true(say(body, NULL));
        assert_true(service_read(slice_of(said.record, said.size), &service));
        checks = reader_over(service.checks);
        assert_true(service_check_next(&checks, &check));
        assert_int_equal(check.kind, CHECK_GRPC);
        assert_true(slice_equal(check.id, slice_text("grpc")));
        assert_true(slice_equal(check.target, slice_text(ways[i][1])));
    }
    assert_false(say("{\"port\":1,\"checks\":[{\"grpc\":\"shop\"}]}", NULL));
}

TEST(test_a_wrong_field_is_named)
{
    static const char *const wrong[][2] = {
        {"[]", "an object"},
        {"{\"prt\":1}", "unknown field \"prt\""},
        {"{\"port\":70000}", "\"port\" must be a number from 0 to 65535"},
        {"{\"port\":\"80\"}", "\"port\" must be a number"},
        {"{\"address\":\"10.0.0.1:80\"}", "\"address\" must be the IP address of one machine"},
        {"{\"address\":\"0.0.0.0\"}", "\"address\" must be the IP address of one machine"},
        {"{\"address\":\"http://x\"}", "\"address\" must be"},
        {"{\"tags\":\"a\"}", "\"tags\" must be a list"},
        {"{\"tags\":[1]}", "\"tags\" must be a list"},
        {"{\"meta\":{\"a\":1}}", "\"meta\" must be an object"},
        {"{\"meta\":{\"gossamer-file\":\"x\"}}", "\"meta\" must be"},
        {"{\"weight\":0}", "\"weight\" must be a number from 1"},
        {"{\"name\":\"x\"}", "\"name\" must be given in the URL path"},
        {"{\"checks\":{}}", "\"checks\" must be a list"},
        {"{\"checks\":[{}]}", "checks[0].http\" must be set"},
        {"{\"checks\":[1]}", "checks[0].\" must be an object"},
        {"{\"checks\":[{\"tcp\":\"a:1\"},{\"htp\":\"/\"}]}", "unknown field \"checks[1].htp"},
        {"{\"checks\":[{\"http\":\"ftp://x\"}]}", "checks[0].http\" must be a path"},
        {"{\"checks\":[{\"http\":\"/\",\"ttl\":\"1s\"}]}",
         "exactly one of http, tcp, grpc and ttl"},
        {"{\"port\":1,\"checks\":[{\"http\":\"/\",\"interval\":\"1\"}]}",
         "interval\" must be a dura"},
        {"{\"port\":1,\"checks\":[{\"http\":\"/\",\"interval\":\"1ms\"}]}",
         "interval\" must be a dura"},
        {"{\"port\":1,\"checks\":[{\"http\":\"/\",\"headers\":{\"a b\":\"\"}}]}",
         "headers\" must be"},
        {"{\"port\":1,\"checks\":[{\"http\":\"/\",\"headers\":{\"a\":\"x\\r\\ny: z\"}}]}",
         "headers\" must be"},
        {"{\"port\":1,\"checks\":[{\"http\":\"/\",\"method\":\"GET /\"}]}", "method\" must be"},
        {"{\"port\":1,\"checks\":[{\"http\":\"/\",\"id\":\"a\"},{\"tcp\":true,\"id\":\"a\"}]}",
         "checks[1].id\" must be unique"},
        {"{\"checks\":[{\"http\":\"/health\"}]}", "\"port\" must be set"},
    };

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        if (say(wrong[i][0], NULL))
            fail_msg("%s is taken", wrong[i][0]);
        if (!strstr(fault.detail, wrong[i][1]))
            fail_msg("%s: \"%s\" lacks \"%s\"", wrong[i][0], fault.detail, wrong[i][1]);
    }
}

TEST(test_a_registration_has_a_bound)
{
    json_t *object = json_object(), *tags = json_array();
    char tag[201];

    memset(tag, 'x', 200);
    tag[200] = 0;
    for (unsigned i = 0; i < 100; i++)
        json_array_append_new(tags, json_string(tag));
    json_object_set_new(object, "tags", tags);
    said = (struct edge_service_said){.name = slice_text("web")};
    assert_false(edge_service_say(object, &said, &fault));
    assert_non_null(strstr(fault.detail, "at most 16384 bytes"));
    json_decref(object);
}

/* --- files */

struct told {
    unsigned count;
    char ids[4][64];
    uint16_t ports[4];
};

static void tell(void *context, struct slice id, struct slice record)
{
    struct told *told = context;
    struct service service;

    assert_true(service_read(record, &service));
    snprintf(told->ids[told->count], 64, "%.*s", (int)id.size, id.data);
    told->ports[told->count++] = service.port;
}

TEST(test_a_file_registers_one_or_several)
{
    struct told told = {0};
    char why[EDGE_WHY_SIZE];

    assert_true(edge_services_read(slice_text("{\"name\":\"web\",\"port\":80}"), "a.json", tell,
                                   &told, why));
    assert_string_equal(told.ids[0], "web-80");
    assert_true(edge_services_read(
        slice_text("{\"services\":[{\"name\":\"db\"},{\"name\":\"db\",\"id\":\"second\"}]}"), "b",
        tell, &told, why));
    assert_string_equal(told.ids[1], "db");
    assert_string_equal(told.ids[2], "second");
    assert_int_equal(told.count, 3);
    assert_false(edge_services_read(slice_text("[{\"port\":80}]"), "c", tell, &told, why));
    assert_non_null(strstr(why, "needs a name"));
    assert_false(
        edge_services_read(slice_text("[{\"name\":\"a\",\"prt\":80}]"), "c", tell, &told, why));
    assert_non_null(strstr(why, "unknown field \"prt\""));
    assert_false(edge_services_read(slice_text("7"), "c", tell, &told, why));
    assert_int_equal(told.count, 3);
}
