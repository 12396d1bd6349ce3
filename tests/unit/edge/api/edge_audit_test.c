/* edge_audit_test.c: what the audit log records, how it stays bounded, and how it is stored. */
#include "api/edge_api.h"
#include "edge_client.h"
#include "rows.h"

#define HOUR_MS 3600000u

static struct client client;

static void erase(unsigned prefix)
{
    char line[100];

    snprintf(line, sizeof line, "DELETE /v1/kv/app?confirm=app&prefix=%u", prefix);
    assert_true(client_ask(&client, line, ""));
    client_reply(&client, &(struct result){.kind = OP_ERASE, .status = STATUS_CONFLICT});
    (void)client_take(&client);
}

/* Returns the reply to a listing for which the cluster has no entries. */
static const char *list(const char *line)
{
    assert_true(client_ask(&client, line, ""));
    client_reply(&client, &(struct result){.kind = OP_LIST});
    return client_take(&client);
}

/* Checks how many entries are in memory, and how many requests they count. */
static void assert_log(size_t entries, json_int_t requests)
{
    json_t *log = json_object(), *entry;
    const char *id;

    edge_audit_recent(client.edge, log);
    json_object_foreach (log, id, entry) {
        requests -= json_integer_value(json_object_get(entry, "count"));
    }
    assert_int_equal(json_object_size(log), entries);
    assert_int_equal(requests, 0);
    json_decref(log);
}

TEST(test_every_admin_route_that_changes_something_is_audited)
{
    for (size_t i = 0; i < edge_api_routes.count; i++) {
        const struct edge_route *route = &edge_api_routes.routes[i];

        if (route->scope == SCOPE_ADMIN && !(route->methods & EDGE_GET) &&
            !edge_words_have("/v1/backup /v1/snapshots/{id} /v1/self/block",
                             slice_text(route->pattern)) &&
            !edge_audit_action(route))
            fail_msg("%s is not audited", route->pattern);
    }
}

TEST(test_a_request_is_recorded_even_if_its_client_disconnects)
{
    client_open(&client, NULL);
    assert_true(client_ask(&client, "DELETE /v1/kv/app?confirm=app&prefix=a%1b%ff", ""));
    client_connect(&client, LISTENER_HTTP);
    assert_has(list("GET /v1/audit"),
               "\"action\":\"prefix.delete\",\"target\":\"app/a%1B%FF\",\"outcome\":\"unknown\"");
    client_close(&client);
}

TEST(test_a_flood_is_counted_in_few_entries_and_hides_no_other_action)
{
    client_open(&client, NULL);
    for (unsigned i = 0; i < 1000; i++)
        erase(0);
    assert_log(1, 1000);
    for (unsigned i = 1; i <= 1000; i++)
        erase(i);
    assert_log(61, 2000);
    for (unsigned i = 0; i < 200; i++) {
        const struct address from = {.family = 4, .ip = {10, 0, 0, (uint8_t)i}};

        edge_conn_set_addresses(client.conn, &from, &from);
        erase(0);
    }
    assert_log(121, 2200);
    assert_true(client_ask(&client, "DELETE /v1/namespaces/app", ""));
    client_reply(&client, &(struct result){.kind = OP_SPACE_DELETE});
    assert_has(list("GET /v1/audit"), "\"namespace.reset\",\"target\":\"app\",\"outcome\":\"ok\"");
    client_close(&client);
}

TEST(test_each_bulk_deletion_has_its_own_time_up_to_a_limit)
{
    client_open(&client, NULL);
    for (unsigned i = 0; i < 100; i++) {
        edge_set_wall(client.edge, CLIENT_WALL_MS + i * 100);
        erase(0);
        assert_log(i < 61 ? i + 1 : 61, i + 1);
    }
    assert_has(list("GET /v1/audit"), "\"count\":40,");
    erase(1);
    assert_has(list("GET /v1/audit"), "\"target\":\"app/1\"");
    client_close(&client);
}

TEST(test_a_target_in_the_path_is_decoded)
{
    client_open(&client, NULL);
    assert_true(client_ask(&client, "DELETE /v1/routes/%2A.a", ""));
    client_reply(&client, &(struct result){.kind = OP_SERVICE, .status = STATUS_UNREACHABLE});
    assert_has(list("GET /v1/audit"), "\"target\":\"*.a\"");
    client_close(&client);
}

/* Answers all ops of the present request as if no key existed. */
static void answer_all(bool is_open)
{
    for (; is_open; is_open = edge_conn_next(client.conn, &client.op, &client.slot))
        client_reply(&client, &(struct result){.kind = client.op.kind, .status = STATUS_MISSING});
    (void)client_take(&client);
}

static void delete_file(const char *folder, unsigned number)
{
    char line[100];

    snprintf(line, sizeof line, "DELETE /v1/files/strong/%s%u/f", folder, number);
    answer_all(client_ask(&client, line, "") ||
               edge_conn_next(client.conn, &client.op, &client.slot));
}

TEST(test_deleted_files_are_counted_by_folder_and_a_large_tree_takes_few_entries)
{
    client_open(&client, NULL);
    for (unsigned i = 0; i < 5; i++)
        delete_file("photos/", 0);
    assert_log(1, 5);
    assert_has(list("GET /v1/audit"), "\"file.delete\",\"target\":\"strong/photos/0/\"");
    for (unsigned i = 1; i <= 1000; i++) {
        edge_set_wall(client.edge, CLIENT_WALL_MS + i * 1000);
        delete_file("photos/", i);
    }
    assert_log(9, 1005);
    assert_has(list("GET /v1/audit"), "\"target\":\"strong/photos/*\"");
    edge_set_wall(client.edge, CLIENT_WALL_MS + 1100000);
    delete_file("videos/", 0);
    assert_has(list("GET /v1/audit"), "\"target\":\"strong/videos/0/\"");
    client_close(&client);
}

/* Posts a list of `count` equal operations. */
static void post(const char *path, const char *list_name, const char *operation, unsigned count)
{
    char body[900], request[1000];
    int size = snprintf(body, sizeof body, "{\"%s\":[%s", list_name, operation);

    for (unsigned i = 1; i < count; i++)
        size += snprintf(body + size, sizeof body - (size_t)size, ",%s", operation);
    snprintf(request, sizeof request,
             "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s]}", path,
             size + 2, body);
    assert_true(client_send(&client, request));
    answer_all(true);
}

TEST(test_batches_and_transactions_that_delete_many_keys_are_audited)
{
    client_open(&client, NULL);
    for (unsigned count = 9; count <= 10; count++) {
        assert_log(0, 0);
        post("/v1/batch", "ops", "{\"op\":\"delete\",\"ns\":\"app\",\"key\":\"k\"}", count);
        post("/v1/txn/strong", "then", "{\"delete\":\"k\"}", count);
        post("/v1/txn/strong/t", "then", "{\"delete\":\"k\"}", count);
    }
    assert_log(2, 3);
    assert_has(list("GET /v1/audit"), "\"keys.delete\",\"target\":\"app\",\"outcome\":\"ok\"");
    post("/v1/txn/strong/t", "then", "{\"delete\":\"a/\",\"prefix\":true}", 1);
    post("/v1/txn/strong", "else", "{\"table\":\"u\",\"delete\":\"b/\",\"prefix\":true}", 1);
    assert_has(list("GET /v1/audit"), "\"prefix.txn\",\"target\":\"strong/t/a/\"");
    assert_has(list("GET /v1/audit"), "\"prefix.txn\",\"target\":\"strong/u/b/\"");
    client_close(&client);
}

TEST(test_since_selects_by_the_last_request_of_an_entry)
{
    client_open(&client, NULL);
    erase(1);
    erase(2);
    edge_set_wall(client.edge, CLIENT_WALL_MS + 30000);
    erase(2);
    assert_has(list("GET /v1/audit?since=10s"), "app/2");
    assert_lacks(list("GET /v1/audit?since=10s"), "app/1");
    assert_false(client_ask(&client, "GET /v1/audit?since=yesterday", ""));
    assert_has(client_take(&client), "HTTP/1.1 400");
    client_close(&client);
}

TEST(test_entries_that_cannot_be_stored_are_counted_as_lost)
{
    client_open(&client, NULL);
    for (unsigned i = 0; i < 4100; i++) {
        edge_set_wall(client.edge, CLIENT_WALL_MS + (uint64_t)i * HOUR_MS);
        erase(0);
    }
    assert_int_equal(client.metrics.values[METRIC_AUDIT_PENDING], 4096);
    assert_int_equal(client.metrics.values[METRIC_AUDIT_LOST], 4);
    client_close(&client);
    assert_int_equal(client.metrics.values[METRIC_AUDIT_LOST], 4100);
}

TEST(test_a_restore_skips_the_rows_of_the_log)
{
    char request[200] = "POST /v1/restore HTTP/1.1\r\nHost: localhost\r\nContent-Length: ";
    uint8_t bytes[100];
    struct writer rows = writer_over(bytes, sizeof bytes);
    struct row row = {
        .ns = slice_text("_audit"), .name = slice_text("k"), .object = slice_text("o")};

    row_write(&rows, &row);
    row.ns = slice_text("app");
    row_write(&rows, &row);
    snprintf(request + strlen(request), 20, "%zu\r\n\r\n", rows.size);
    client_open(&client, NULL);
    assert_false(client_send(&client, request));
    assert_int_equal(edge_conn_receive(client.conn, 0, writer_done(&rows)), STATUS_OK);
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    assert_true(slice_equal(client.op.restore.rows,
                            slice_of(bytes + rows.size - row_size(&row), row_size(&row))));
    client_reply(&client, &(struct result){.kind = OP_RESTORE, .restore.row_count = 1});
    assert_has(client_take(&client), "\"rows\":2,\"unchanged\":1");
    client_close(&client);
}
