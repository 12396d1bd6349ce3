/* resp_put_test.c: how replies are spelled for older clients and newer ones. */
#include "resp_client.h"
#include "resp/resp.h"

static const char *spelled(bool is_resp3)
{
    static char text[512];
    struct resp resp = {.is_resp3 = is_resp3};
    struct buffer buffer;
    struct edge_out out;

    buffer_init(&buffer, sizeof text - 1);
    edge_out_begin(&out, &buffer, 16);
    resp_put_null(&out, &resp);
    resp_put_pairs(&out, &resp, 2);
    resp_put_members(&out, &resp, 3);
    resp_put_count(&out, 4);
    resp_put_number(&out, INT64_MIN);
    resp_put_text(&out, "hi");
    assert_true(edge_out_end(&out, 0));
    memcpy(text, buffer.data, buffer.size);
    text[buffer.size] = 0;
    buffer_close(&buffer);
    return text;
}

TEST(test_both_forms)
{
    assert_string_equal(spelled(false),
                        "$-1\r\n*4\r\n*3\r\n*4\r\n:-9223372036854775808\r\n$2\r\nhi\r\n");
    assert_string_equal(spelled(true),
                        "_\r\n%2\r\n~3\r\n*4\r\n:-9223372036854775808\r\n$2\r\nhi\r\n");
}

TEST(test_the_first_word_of_an_error)
{
    static const struct {
        enum edge_problem problem;
        const char *text;
    } rows[] = {{PROBLEM_TYPE_MISMATCH, "-WRONGTYPE x\r\n"},
                {PROBLEM_UNAUTHENTICATED, "-NOAUTH x\r\n"},
                {PROBLEM_FORBIDDEN, "-NOPERM x\r\n"},
                {PROBLEM_OVERLOADED, "-OVERLOADED x\r\n"},
                {PROBLEM_QUORUM_TIMEOUT, "-NOQUORUM unknown 1/2 x\r\n"},
                {PROBLEM_STORAGE_FULL, "-ERR x\r\n"}};
    const struct result result = {.outcome = OUTCOME_UNKNOWN, .acks = 1, .required = 2};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct edge_fault fault;
        struct buffer buffer;
        struct edge_out out;

        edge_fault_set(&fault, rows[i].problem, "x", NULL);
        buffer_init(&buffer, 512);
        edge_out_begin(&out, &buffer, 16);
        resp_put_fault(&out, &fault, &result);
        assert_true(edge_out_end(&out, 0));
        assert_slice(slice_of(buffer.data, buffer.size), rows[i].text);
        buffer_close(&buffer);
    }
}
