/* edge_call_test.c: what is decided from a head alone. */
#include "edge_client.h"

static void expect(const char *line, const char *fields, const char *part)
{
    struct client client;

    client_open(&client, NULL);
    assert_false(client_ask(&client, line, fields));
    assert_has(client_take(&client), part);
    client_close(&client);
}

TEST(test_expectations)
{
    expect("GET /livez", "Expect: 100-Continue\r\n", "HTTP/1.1 200 ");
    expect("GET /livez", "Expect: something\r\n", "HTTP/1.1 417 ");
}

TEST(test_body_limits_of_routes)
{
    expect("PUT /v1/kv/app/k", "Content-Length: 1001\r\n", "at most 1000 bytes");
    expect("PUT /nowhere", "Content-Length: 1001\r\n", "HTTP/1.1 413 ");
    expect("PUT /v1/files/b/f", "Content-Length: 5000\r\nContent-Range: bytes 1-5000/5001\r\n",
           "Content-Range is not supported");
    expect("PUT /v1/files/b/f?nonsense=1", "Content-Length: 5000\r\n", "HTTP/1.1 400 ");
}
