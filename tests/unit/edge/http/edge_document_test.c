/* edge_document_test.c: JSON that clients send. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

static json_t *read_text(const char *text, struct edge_fault *fault)
{
    struct edge_call call = {.fault = fault};

    return edge_json_read(&call, slice_text(text));
}

TEST(test_reading)
{
    static const char *const bad[] = {
        "",
        "[]",
        "1",
        "{",
        "{\"a\":1,\"a\":2}",
        "{} x",
        "{\"a\":[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]}"};
    struct edge_fault fault;
    json_t *json = read_text("{\"a\":\"]]}}[[\\\"{{\"}", &fault);

    assert_non_null(json);
    json_decref(json);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_null(read_text(bad[i], &fault));
        assert_int_equal(fault.problem, PROBLEM_BAD_REQUEST);
    }
}
