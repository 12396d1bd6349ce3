/* edge_page_test.c: pages of the peer itself. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

static struct client client;

static const char *ask(const char *line)
{
    assert_false(client_ask(&client, line, ""));
    return client_take(&client);
}

TEST(test_pages)
{
    json_t *json;

    client_open(&client, NULL);
    assert_has(ask("GET /livez"), "\r\n\r\nok\n");
    assert_has(ask("GET /livez?verbose"), "[+]loop ok\nok\n");
    edge_set_wall_status(client.edge, STATUS_UNREACHABLE, 0);
    assert_has(ask("GET /livez?verbose"), "[+]clock unconfirmed\nok\n");
    assert_has(ask("GET /version"), "\r\nGossamer-Clock: unconfirmed\r\n");
    edge_set_wall_status(client.edge, STATUS_OK, 0);
    assert_null(strstr(ask("GET /version"), "Gossamer-Clock"));
    assert_has(ask("GET /livez?verbose&exclude=loop"), "\r\n\r\nok\n");
    assert_has(ask("GET /livez?exclude=quorum"), "HTTP/1.1 400 ");
    assert_has(ask("GET /"), "curl http://HERE/v1/members\n");
    json = client_json(ask("GET /version"));
    assert_string_equal(json_string_value(json_object_get(json, "version")), "1.2.3");
    json_decref(json);
    client_close(&client);
}

TEST(test_every_problem_has_a_page)
{
    client_open(&client, NULL);
    for (enum edge_problem i = PROBLEM_NONE + 1; i < PROBLEM_COUNT; i++) {
        char line[80];

        snprintf(line, sizeof line, "GET /problems/%s", edge_problem_row(i)->slug);
        assert_has(ask(line), edge_problem_row(i)->text);
        assert_has(ask("GET /problems"), line + 4);
    }
    assert_has(ask("GET /problems/nothing"), " 404 ");
    client_close(&client);
}
