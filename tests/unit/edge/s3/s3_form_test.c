/* A form has its signature among its fields, so any client can make a peer hold those. */
#include "edge_client.h"

/* The input alone is far below the 128 KiB from which a connection counts. */
TEST(test_an_unsigned_form_counts_toward_the_memory_for_clients)
{
    static char field[30000] = "--B\r\nContent-Disposition: form-data; name=key\r\n\r\n";
    size_t start = strlen(field);
    struct client client;

    memset(field + start, 'a', sizeof field - 1 - start);
    client_open(&client, NULL);
    client_connect(&client, LISTENER_S3);
    edge_hold(client.edge, 0, EDGE_BUDGET - 1);
    assert_false(client_ask(&client, "POST /strong",
                            "Content-Type: multipart/form-data; boundary=B\r\n"
                            "Content-Length: 100000\r\n"));
    assert_false(client_send(&client, field));
    assert_true(edge_conn_account(client.conn) > 0);
    assert_false(edge_has_memory(client.edge));
    client_connect(&client, LISTENER_S3);
    assert_true(edge_has_memory(client.edge));
    edge_hold(client.edge, EDGE_BUDGET - 1, 0);
    client_close(&client);
}

TEST(test_a_malformed_request_gets_an_xml_error)
{
    struct client client;

    client_open(&client, NULL);
    client_connect(&client, LISTENER_S3);
    assert_false(client_ask(&client, "POST /strong",
                            "Content-Type: multipart/form-data; boundary=B\r\n"
                            "Transfer-Encoding: chunked\r\n"));
    assert_false(client_send(&client, "no size\r\n"));
    assert_has(client_take(&client), "<Code>InvalidRequest</Code>");
    client_close(&client);
}
