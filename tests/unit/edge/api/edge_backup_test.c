/* edge_backup_test.c: rows out in pages with a cursor, rows in. */
#include <stdlib.h>

#include "edge_client.h"
#include "rows.h"

TEST(test_a_page_and_the_way_to_the_next)
{
    struct result_item items[2] = {
        {.ns = slice_text("n"), .key = slice_text("a"), .object = slice_text("object-a")},
        {.ns = slice_text("n"), .key = slice_text("b"), .object = slice_text("object-b")},
    };
    struct result result = {.kind = OP_SCAN,
                            .scan.item_count = 2,
                            .scan.items = items,
                            .scan.is_truncated = true,
                            .scan.partition = 7,
                            .scan.partition_count = 16,
                            .scan.next = slice_text("row key")};
    struct client client;
    const char *reply, *body;
    struct reader in;
    struct row row;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "POST /v1/backup?ns=n", ""));
    assert_int_equal(client.op.kind, OP_SCAN);
    assert_true(client.op.scan.is_onward);
    assert_int_equal(client.op.scan.partition, 0);
    assert_slice(client.op.ns, "n");
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "HTTP/1.1 200 OK\r\n");
    assert_has(reply, "Content-Type: application/vnd.gossamer.rows\r\n");
    assert_has(reply, "Gossamer-Rows: 2\r\n");
    assert_has(reply, "Gossamer-Partitions: 7/16\r\n");
    assert_has(reply, "Gossamer-Next: b1.AAAAB3JvdyBrZXk\r\n");
    assert_has(reply, "Content-Length: 34\r\n");
    body = strstr(reply, "\r\n\r\n") + 4;
    in = reader_over(slice_of(body, 34));
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(row_read(&in, &row), STATUS_OK);
        assert_true(slice_equal(row.name, items[i].key));
        assert_true(slice_equal(row.object, items[i].object));
    }
    assert_true(
        client_ask(&client, "POST /v1/backup?ns=n&timeout=30s&after=b1.AAAAB3JvdyBrZXk", ""));
    assert_int_equal(client.op.scan.partition, 7);
    assert_slice(client.op.scan.after, "row key");
    assert_int_equal(client.op.timeout_ms, 30000);
    result = (struct result){.kind = OP_SCAN, .scan.partition = 15, .scan.partition_count = 16};
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "Gossamer-Partitions: 16/16\r\n");
    assert_lacks(reply, "Gossamer-Next");
    assert_true(client_ask(&client, "POST /v1/backup?ns=n&partition=120", ""));
    assert_int_equal(client.op.scan.partition, 120);
    assert_false(client.op.scan.is_onward); /* it alone */
    client_reply(&client, &result);
    assert_has(client_take(&client), "HTTP/1.1 200 OK");
    client_close(&client);
}

TEST(test_a_page_that_cannot_be_read_is_no_page)
{
    struct result result = {.kind = OP_SCAN,
                            .status = STATUS_UNREACHABLE,
                            .acks = 1,
                            .required = 2,
                            .total = 3,
                            .scan.partition_count = 16};
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "POST /v1/backup", ""));
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "HTTP/1.1 503 ");
    assert_has(reply, "/problems/quorum-unreachable");
    assert_has(reply, "1 of 2 required owners");
    assert_lacks(reply, "consistency=one");
    client_close(&client);
}

TEST(test_what_no_page_gave_is_refused)
{
    static const char *const lines[] = {"POST /v1/backup?after=",
                                        "POST /v1/backup?after=b1.",
                                        "POST /v1/backup?after=b1.AAA",
                                        "POST /v1/backup?after=n1.AAAABw",
                                        "POST /v1/backup?after=b1.%20%20",
                                        "POST /v1/backup?partition=x",
                                        "POST /v1/backup?snapshot=0000000000000001",
                                        "POST /v1/backup?snapshot=ff",
                                        "POST /v1/backup?snapshot=00000000000000ff&degraded=true",
                                        "PUT /v1/snapshots/0000000000000000",
                                        "POST /v1/backup?row=aw",
                                        "POST /v1/backup?ns=n&row=",
                                        "POST /v1/backup?ns=n&row=%00k",
                                        "POST /v1/backup?ns=n&row=aw&partition=1",
                                        "POST /v1/backup?partition=",
                                        "POST /v1/backup?partition=9999999",
                                        "POST /v1/backup?ns=a/b",
                                        "POST /v1/restore?replace=1",
                                        "POST /v1/restore?replace=0000000000000000",
                                        "POST /v1/restore?replace=000000000000000G",

                                        "POST /v1/backup?timeout=0s"};
    struct client client;

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        client_open(&client, NULL);
        assert_false(client_ask(&client, lines[i], ""));
        assert_has(client_take(&client), "HTTP/1.1 400 ");
        client_close(&client);
    }
    client_open(&client, "secret");
    assert_false(client_ask(&client, "POST /v1/backup", ""));
    assert_has(client_take(&client), "HTTP/1.1 401 ");
    assert_false(client_ask(&client, "POST /v1/restore", ""));
    assert_has(client_take(&client), "HTTP/1.1 401 ");
    client_close(&client);
}

/* A page may be larger than any value. */
TEST(test_rows_come_in)
{
    static uint8_t bytes[8000], object[7000];
    struct writer out = writer_over(bytes, sizeof bytes);
    const struct result_item kept = {.ns = slice_text("n"), .key = slice_of("set\0\3a", 6)};
    struct result result = {.kind = OP_RESTORE,
                            .restore.row_count = 2,
                            .restore.known_count = 1,
                            .restore.kept_count = 1,
                            .restore.items = &kept,
                            .restore.item_count = 1};
    struct client client;
    char fields[60];

    row_write(&out, &(struct row){slice_text("n"), slice_text("a"), slice_of(object, 7000)});
    row_write(&out, &(struct row){slice_text("n"), slice_text("b"), slice_of(object, 1)});
    client_open(&client, NULL); /* values of at most 1,000 bytes */
    snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", out.size);
    assert_false(client_ask(&client, "POST /v1/restore?timeout=5s", fields));
    assert_true(edge_conn_wants_read(client.conn));
    assert_int_equal(edge_conn_receive(client.conn, 0, writer_done(&out)), STATUS_OK);
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    assert_int_equal(client.op.kind, OP_RESTORE);
    assert_int_equal(client.op.timeout_ms, 5000);
    assert_true(slice_equal(client.op.restore.rows, writer_done(&out)));
    assert_int_equal(client.op.restore.replace_id, 0);
    client_reply(&client, &result);
    assert_has(client_take(&client), "{\"rows\":2,\"unchanged\":1,\"kept\":1,"
                                     "\"kept_keys\":[{\"namespace\":\"n\",\"key\":\"set\"}]}");
    assert_true(client_ask(&client, "POST /v1/restore?replace=00000000000000ff", ""));
    assert_int_equal(client.op.restore.replace_id, 255);
    result.status = STATUS_ONE_ORDER;
    result.restore.refused_key = slice_text("locks/k");
    client_reply(&client, &result);
    assert_has(client_take(&client), "when this key was backed up: locks/k");
    client_close(&client);
}

TEST(test_what_is_no_rows_is_refused)
{
    struct client client;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "POST /v1/restore", "Content-Length: 5\r\n"));
    assert_false(client_send(&client, "\1nxxx"));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    assert_false(client_ask(&client, "POST /v1/restore", "Content-Length: 99999999\r\n"));
    assert_has(client_take(&client), "HTTP/1.1 413 ");
    client_close(&client);
}
