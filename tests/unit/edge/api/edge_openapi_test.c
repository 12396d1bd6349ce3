/* edge_openapi_test.c: the document tells every route that exists, and its examples are of that
 * route. tests/cluster/openapi_test.c asks a live peer all of them. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

/* An example runs into the row it stands on. */
TEST(test_examples_are_of_their_routes)
{
    const struct edge_route *route;

    for (size_t i = 0; (route = edge_route_at(i)); i++) {
        struct slice parts[2], path;
        const char *target;

        if (!route->reply)
            continue; /* a reserved name */
        assert_non_null(route->summary);
        if (!route->example)
            continue;
        target = strchr(route->example, ' ') + 1;
        path = slice_of(target, strcspn(target, " ?"));
        assert_true(edge_route_matches(route->pattern, path, parts));
    }
}

/* Programs that are generated from the document send what has a schema: a PUT without one stored
 * nothing over what was there. */
TEST(test_generated_programs_send_bodies)
{
    struct client client;
    json_t *json, *paths, *item, *operation, *ids = json_object();
    const char *path, *method;
    unsigned bodies = 0;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "GET /openapi.json", ""));
    json = client_json(client_take(&client));
    paths = json_object_get(json, "paths");
    json_object_foreach (paths, path, item)
        json_object_foreach (item, method, operation) {
            json_t *body = json_object_get(operation, "requestBody"), *media;
            const char *id = json_string_value(json_object_get(operation, "operationId"));

            assert_non_null(id);
            assert_null(json_object_get(ids, id)); /* each is another function */
            json_object_set_new(ids, id, json_true());
            if (!body)
                continue;
            media = json_object_iter_value(json_object_iter(json_object_get(body, "content")));
            assert_true(json_object_size(json_object_get(media, "schema")) > 0);
            bodies++;
        }
    assert_true(bodies >= 12);
    operation = json_object_get(json_object_get(paths, "/v1/kv/{ns}/{key}"), "put");
    item = json_object_get(operation, "requestBody");
    assert_true(json_is_true(json_object_get(item, "required")));
    item = json_object_get(json_object_get(item, "content"), "application/octet-stream");
    item = json_object_get(json_object_get(item, "schema"), "format");
    assert_string_equal(json_string_value(item), "binary");
    item = json_object_get(operation, "responses");
    assert_non_null(json_object_get(item, "201"));
    assert_non_null(json_object_get(item, "204"));
    assert_non_null(json_object_get(item, "200"));
    /* without a token as well */
    assert_int_equal(json_object_size(json_array_get(json_object_get(operation, "security"), 0)),
                     0);
    json_decref(ids);
    json_decref(json);
    client_close(&client);
}

/* Checks that every reference below `json` resolves, and that no description is empty. */
static void expect_complete(json_t *json, const json_t *schemas)
{
    const char *reference = json_string_value(json_object_get(json, "$ref")), *name;
    const char *description = json_string_value(json_object_get(json, "description"));
    json_t *child;
    size_t i;

    if (reference && !json_object_get(schemas, strrchr(reference, '/') + 1))
        fail_msg("%s is not in edge_schema.def", reference);
    if (description && !description[0])
        fail_msg("%s is not described in edge_openapi.def", json_dumps(json, 0));
    json_object_foreach (json, name, child)
        expect_complete(child, schemas);
    json_array_foreach (json, i, child)
        expect_complete(child, schemas);
}

TEST(test_every_operation_is_described)
{
    struct client client;
    json_t *json, *item, *operation;
    const char *path, *method;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "GET /openapi.json", ""));
    json = client_json(client_take(&client));
    expect_complete(json, json_object_get(json_object_get(json, "components"), "schemas"));
    json_object_foreach (json_object_get(json, "paths"), path, item) {
        json_object_foreach (item, method, operation) {
            if (json_object_size(json_object_get(operation, "responses")) < 2)
                fail_msg("%s %s has no RESPONSE in edge_openapi.def", method, path);
        }
    }
    json_decref(json);
    client_close(&client);
}

TEST(test_document)
{
    struct client client;
    json_t *json, *paths, *put, *param;

    client_open(&client, "secret");
    assert_false(client_ask(&client, "GET /openapi.json", ""));
    json = client_json(client_take(&client));
    assert_string_equal(json_string_value(json_object_get(json, "openapi")), "3.1.0");
    paths = json_object_get(json, "paths");
    put = json_object_get(json_object_get(paths, "/v1/kv/{ns}/{key}"), "put");
    assert_string_equal(json_string_value(json_object_get(put, "x-gossamer-scope")), "write");
    assert_non_null(json_object_get(json_object_get(put, "responses"), "201"));
    param = json_array_get(json_object_get(put, "parameters"), 1);
    assert_string_equal(json_string_value(json_object_get(param, "name")), "key");
    assert_string_equal(json_string_value(json_object_get(param, "example")), "greeting");
    assert_null(json_object_get(paths, "/v1/query"));
    json_decref(json);
    client_close(&client);
}

static json_t *parameter_field(const json_t *path, size_t index, const char *name)
{
    const json_t *all = json_object_get(json_object_get(path, "get"), "parameters");

    return json_object_get(json_array_get(all, index), name);
}

TEST(test_parameters_have_types)
{
    struct client client;
    json_t *json, *paths, *lookup, *list;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "GET /openapi.json", ""));
    json = client_json(client_take(&client));
    paths = json_object_get(json, "paths");
    lookup = json_object_get(paths, "/v1/ring/lookup");
    assert_true(json_is_true(parameter_field(lookup, 1, "required")));
    assert_null(parameter_field(lookup, 2, "required"));
    assert_string_equal(
        json_string_value(json_object_get(parameter_field(lookup, 2, "schema"), "type")),
        "boolean");
    list = json_object_get(paths, "/v1/kv/{ns}");
    assert_int_equal(json_integer_value(parameter_field(list, 5, "example")), 100);
    assert_int_equal(json_array_size(json_object_get(parameter_field(list, 8, "schema"), "enum")),
                     3);
    json_decref(json);
    client_close(&client);
}
