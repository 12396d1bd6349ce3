/* edge_query_test.c: parameters, their values and the hints for wrong ones. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

static void expect(const char *line, const char *part)
{
    struct client client;

    client_open(&client, NULL);
    assert_false(client_ask(&client, line, ""));
    assert_has(client_take(&client), part);
    client_close(&client);
}

TEST(test_refusals)
{
    expect("GET /v1/kv/a/b?consistncy=one", "did you mean \\\"consistency\\\"?");
    expect("GET /v1/kv/a/b?x=1", "this route takes: consistency timeout");
    expect("GET /v1/self?x=1", "this route takes no parameters");
    expect("GET /v1/kv/a/b?timeout=1s&timeout=1s", "is repeated");
    expect("GET /v1/kv/a/b?consistency=two", "allowed: one quorum all");
    expect("GET /v1/kv/a/b?timeout=", "must be a duration");
    expect("GET /v1/kv/a/b?timeout=1y", "must be a duration");
    expect("GET /v1/kv/a/b?timeout=4294967296ms", "must be a duration");
    expect("PUT /v1/kv/a/b?ttl=18014398509481985d", "must be a duration"); /* 1d modulo 2^64 */
    expect("GET /v1/kv/a?limit=", "must be a number");
    expect("PUT /v1/kv/a/b?sloppy=yes", "allowed: false true");
    expect("GET /v1/kv/a/b?sloppy=true", "unknown-parameter"); /* for writes */
    expect("DELETE /v1/members/b?revoke=true", "64 hex digits");
    expect("GET /v1/members?tag.=1", "unknown-parameter"); /* of whom? */
    expect("GET /v1/kv/a/b?type=set", "not-implemented");
    expect("GET /v1/kv/a/b?type=false&x=1", "unknown-parameter"); /* the default */
}

TEST(test_values)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/a/b?consistency=all&timeout=250ms&", ""));
    assert_int_equal(client.op.consistency, CONSISTENCY_ALL);
    assert_int_equal(client.op.timeout_ms, 250);
    assert_true(client_ask(&client, "GET /v1/kv/a?prefix=%C3%A9&limit=7&start_after=x", ""));
    assert_slice(client.op.list.prefix, "\xc3\xa9");
    assert_slice(client.op.list.after, "x");
    assert_int_equal(client.op.list.limit, 7);
    /* as urlencode, url.Values, URLEncoder and URLSearchParams write "my docs/" and "1+1" */
    assert_true(client_ask(&client, "GET /v1/kv/a?prefix=my+docs%2F&start_after=1%2B1", ""));
    assert_slice(client.op.list.prefix, "my docs/");
    assert_slice(client.op.list.after, "1+1");
    assert_true(client_ask(&client, "DELETE /v1/kv/a?confirm=a&prefix=my+docs%2F", ""));
    assert_slice(client.op.list.prefix, "my docs/");
    assert_true(client_ask(&client, "DELETE /v1/kv/a/b", ""));
    assert_int_equal(client.op.sloppy, SLOPPY_DEFAULT);
    assert_true(client_ask(&client, "DELETE /v1/kv/a/b?sloppy=false", ""));
    assert_int_equal(client.op.sloppy, SLOPPY_NO);
    assert_true(client_ask(&client, "DELETE /v1/crdt/a/b?sloppy=true", ""));
    assert_int_equal(client.op.sloppy, SLOPPY_YES);
    client_close(&client);
}
