/* edge_list_test.c: a page and the way to the next. */
#include <stdlib.h>
#include "bounds.h"
#include "edge_client.h"

TEST(test_page)
{
    struct result_item items[2] = {
        {.key = slice_text("img/7"),
         .siblings = 1,
         .value = {.etag = 42, .size = 48213, .modified_ms = CLIENT_WALL_MS}},
        {.key = slice_text("\xc3\xa9"), .siblings = 2},
    };
    struct result result = {
        .kind = OP_LIST, .list.item_count = 2, .list.items = items, .list.is_truncated = true};
    struct client client;
    const char *reply;
    json_t *json, *item;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/app?limit=2&prefix=a%20b", ""));
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "Link: </v1/kv/app?limit=2&prefix=a%20b&next=n1.w6k>; rel=\"next\"\r\n");
    json = client_json(reply);
    item = json_array_get(json_object_get(json, "items"), 0);
    assert_string_equal(json_string_value(json_object_get(item, "key")), "img/7");
    assert_string_equal(json_string_value(json_object_get(item, "etag")), "AAAAAAAAACo");
    assert_string_equal(json_string_value(json_object_get(item, "type")), "value");
    assert_int_equal(json_integer_value(json_object_get(item, "size")), 48213);
    assert_string_equal(json_string_value(json_object_get(item, "modified")),
                        "2026-11-21T10:40:00.000Z");
    assert_int_equal(json_integer_value(json_object_get(item, "siblings")), 1);
    assert_string_equal(json_string_value(json_object_get(json, "next")), "n1.w6k");
    assert_true(json_is_null(json_object_get(json, "cursor")));
    assert_int_equal(json_array_size(json_object_get(json, "prefixes")), 0);
    json_decref(json);
    client_close(&client);
}

/* Keys of Redis clients are any bytes; the core has them as names of rows. */
TEST(test_a_key_that_is_no_text)
{
    struct result_item items[2] = {{.key = slice_text("a\x01\x01"
                                                      "b")},
                                   {.key = slice_text("celery\x06\x16/3")}};
    struct result result = {
        .kind = OP_LIST, .list.item_count = 2, .list.items = items, .list.is_truncated = true};
    struct client client;
    const char *reply;
    char line[200];
    json_t *json;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/app?limit=2&prefix=a%00&start_after=%01", ""));
    assert_slice(client.op.list.prefix, "a\x01\x01");
    assert_slice(client.op.list.after, "\x01\x02");
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "?limit=2&prefix=a%00&next=");
    assert_has(reply, "{\"key\":\"a%00b\",\"key_b64\":\"YQBi\",");
    assert_has(reply, "{\"key\":\"celery%06%16/3\",\"key_b64\":\"Y2VsZXJ5BhYvMw==\",");
    json = client_json(reply);
    snprintf(line, sizeof line, "GET /v1/kv/app?next=%s",
             json_string_value(json_object_get(json, "next")));
    json_decref(json);
    assert_true(client_ask(&client, line, ""));
    assert_slice(client.op.list.after, "celery\x06\x16/3");
    client_close(&client);
}

TEST(test_lines)
{
    struct result_item items[2] = {{.key = slice_text("a")}, {.key = slice_text("img/1")}};
    struct result result = {.kind = OP_LIST, .list.item_count = 2, .list.items = items};
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    assert_true(
        client_ask(&client, "GET /v1/kv/app?delimiter=/", "Accept: application/x-ndjson\r\n"));
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "\r\nContent-Type: application/x-ndjson\r\n");
    assert_has(reply, "\r\n\r\n{\"key\":\"a\",");
    assert_has(reply, "}\n{\"prefix\":\"img/\"}\n{\"next\":null,\"cursor\":null}\n");
    client_close(&client);
}

/* Two prefixes may look alike where one is no text. */
TEST(test_a_prefix_that_is_no_text)
{
    struct result_item items[2] = {{.key = slice_text("\x06/1")}, {.key = slice_text("%06/1")}};
    struct result result = {.kind = OP_LIST, .list.item_count = 2, .list.items = items};
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/app?delimiter=/", ""));
    client_reply(&client, &result);
    assert_has(client_take(&client),
               "\"prefixes\":[\"%06/\",\"%06/\"],\"prefixes_b64\":[\"Bi8=\",null],");
    assert_true(
        client_ask(&client, "GET /v1/kv/app?delimiter=/", "Accept: application/x-ndjson\r\n"));
    client_reply(&client, &result);
    assert_has(client_take(&client),
               "{\"prefix\":\"%06/\",\"prefix_b64\":\"Bi8=\"}\n{\"prefix\":\"%06/\"}\n");
    client_close(&client);
}

TEST(test_values)
{
    static const uint8_t meta[] = {
        META_CONTENT_TYPE, 0, 9, 't', 'e', 'x', 't', '/', 'c', 's', 'v', 'x'};
    struct result_item items[3] = {
        {.key = slice_text("a"),
         .value = {.type = TYPE_VALUE,
                   .size = 2,
                   .body = slice_text("hi"),
                   .meta = slice_of(meta, sizeof meta)}},
        {.key = slice_text("b"), .value = {.type = TYPE_VALUE, .size = 100000}},
        {.key = slice_text("c"), .value = {.type = TYPE_SET}}};
    struct result result = {
        .kind = OP_LIST, .list.item_count = 3, .list.items = items, .list.is_truncated = true};
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/app?values=true", ""));
    assert_true(client.op.list.with_values);
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "&values=true&next=");
    assert_has(reply, "\"content_type\":\"text/csvx\",\"data\":\"hi\"}");
    assert_null(strstr(strstr(reply, "hi") + 2, "\"data\"")); /* too large, and no plain value */
    assert_true(client_ask(&client, "GET /v1/kv/app?values=false", ""));
    assert_false(client.op.list.with_values);
    client_reply(&client, &result);
    assert_null(strstr(client_take(&client), "\"data\""));
    client_close(&client);
}

/* Every page says from where changes are missed, as the first one did. */
TEST(test_the_cursor_is_that_of_the_first_page)
{
    struct result_item item = {.key = slice_text("a")};
    struct result result = {.kind = OP_LIST,
                            .list.item_count = 1,
                            .list.items = &item,
                            .list.is_truncated = true,
                            .list.cursor = {.stamp = 77, .missing = 1, .scope = 99}};
    struct client client;
    char line[200];
    json_t *json;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/app?limit=1", ""));
    assert_int_equal(client.op.list.cursor.stamp, 0);
    client_reply(&client, &result);
    json = client_json(client_take(&client));
    snprintf(line, sizeof line, "GET /v1/kv/app?limit=1&next=%s",
             json_string_value(json_object_get(json, "next")));
    assert_true(client_ask(&client, line, ""));
    assert_slice(client.op.list.after, "a");
    assert_int_equal(client.op.list.cursor.stamp, 77);
    assert_int_equal(client.op.list.cursor.missing, 1);
    assert_int_equal(client.op.list.cursor.scope, 99);
    client_reply(&client, &result);
    client_take(&client);
    snprintf(line, sizeof line, "GET /v1/watch/app?since=%s",
             json_string_value(json_object_get(json, "cursor")));
    assert_true(client_ask(&client, line, ""));
    assert_int_equal(client.op.watch.cursor.stamp, 77);
    json_decref(json);
    client_close(&client);
    client_open(&client, NULL);
    assert_false(client_ask(&client, "GET /v1/kv/app?next=n1.YQ.YQ", ""));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    client_close(&client);
}

/* Asks with `query` over the keys that are left behind `after`, as the core would; both lists are
 * appended to `told`. Returns the cursor, to be freed, or NULL. */
static char *fold_page(struct client *client, const char *query, char *told)
{
    static const char *const keys[] = {"a", "img/1", "img/2", "img/x/3", "img/y/4", "note/1", "z"};
    struct result_item items[7];
    struct result result = {.kind = OP_LIST, .list.items = items};
    json_t *json, *item;
    char *next;
    size_t i;

    assert_true(client_ask(client, query, ""));
    assert_int_equal(client->op.list.limit, LIST_LIMIT_DEFAULT);
    for (i = 0; i < 7; i++)
        if (slice_compare(slice_text(keys[i]), client->op.list.after) > 0 &&
            slice_has_prefix(slice_text(keys[i]), client->op.list.prefix))
            items[result.list.item_count++] = (struct result_item){.key = slice_text(keys[i])};
    result.list.is_truncated =
        result.list.item_count > 4; /* a page of the core ends in the middle */
    result.list.item_count = result.list.is_truncated ? 4 : result.list.item_count;
    client_reply(client, &result);
    json = client_json(client_take(client));
    json_array_foreach (json_object_get(json, "items"), i, item)
        strncat(strncat(told, json_string_value(json_object_get(item, "key")), 20), " ", 2);
    json_array_foreach (json_object_get(json, "prefixes"), i, item)
        strncat(strncat(told, json_string_value(item), 20), " ", 2);
    next = json_is_null(json_object_get(json, "next"))
               ? NULL
               : strdup(json_string_value(json_object_get(json, "next")));
    json_decref(json);
    return next;
}

static void fold_walk(const char *query, const char *expected)
{
    struct client client;
    char told[200] = "", line[300];
    char *next = NULL;

    client_open(&client, NULL);
    do {
        snprintf(line, sizeof line, "%s%s%s", query, next ? "&next=" : "", next ? next : "");
        free(next);
        next = fold_page(&client, line, told);
        assert_true(strlen(told) < 100);
    } while (next);
    assert_string_equal(told, expected);
    client_close(&client);
}

/* Whatever the size of a page, each key and prefix is told once. */
TEST(test_folded_pages)
{
    fold_walk("GET /v1/kv/app?delimiter=/&limit=1", "a img/ note/ z ");
    fold_walk("GET /v1/kv/app?delimiter=/&limit=2", "a img/ z note/ ");
    fold_walk("GET /v1/kv/app?delimiter=/", "a img/ z note/ ");
    fold_walk("GET /v1/kv/app?delimiter=/&prefix=img/&limit=3", "img/1 img/2 img/x/ img/y/ ");
}

TEST(test_last_page)
{
    struct result result = {.kind = OP_LIST};
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/app", ""));
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_lacks(reply, "Link:");
    assert_has(reply, "{\"items\":[],\"prefixes\":[],\"next\":null,\"cursor\":null}");
    client_close(&client);
}
