/* host_grpc_test.c: questions and answers, byte by byte. */
#include "test.h"

#include "checks/host_grpc.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)

static char text[128];

static void asked(const char *service, struct slice wanted)
{
    uint8_t room[512];
    struct writer out = writer_over(room, sizeof room);

    host_grpc_ask(slice_text(service), &out);
    assert_int_equal(out.size, wanted.size);
    assert_memory_equal(room, wanted.data, wanted.size);
}

static enum health judged(struct slice reply, int status, const char *message)
{
    const struct host_grpc_answer answer = {reply, slice_text(message), status};

    return host_grpc_judge(&answer, text, sizeof text);
}

TEST(test_the_question_names_a_service)
{
    char name[201], wanted[208];

    asked("", BYTES("\0\0\0\0\0"));
    asked("a.B", BYTES("\0\0\0\0\x05\x0a\x03"
                       "a.B"));
    memset(name, 'n', sizeof name - 1);
    name[sizeof name - 1] = 0;
    memset(wanted, 'n', sizeof wanted);
    memcpy(wanted, "\0\0\0\0\xcb\x0a\xc8\x01", 8);
    asked(name, slice_of(wanted, sizeof wanted));
}

TEST(test_only_serving_passes)
{
    assert_int_equal(judged(BYTES("\0\0\0\0\x02\x08\x01"), 0, ""), HEALTH_PASSING);
    assert_string_equal(text, "SERVING");
    assert_int_equal(judged(BYTES("\0\0\0\0\x02\x08\x02"), 0, ""), HEALTH_CRITICAL);
    assert_string_equal(text, "NOT_SERVING");
    assert_int_equal(judged(BYTES("\0\0\0\0\0"), 0, ""), HEALTH_CRITICAL);
    assert_string_equal(text, "UNKNOWN");
    assert_int_equal(judged(BYTES("\0\0\0\0\x02\x08\x09"), 0, ""), HEALTH_CRITICAL);
    assert_int_equal(judged(BYTES("\0\0\0\0\x02\x08\x01"), 5, "unknown service"), HEALTH_CRITICAL);
    assert_string_equal(text, "grpc-status 5: unknown service");
    assert_int_equal(judged(SLICE_NONE, -1, "HTTP/2 404"), HEALTH_CRITICAL);
    assert_string_equal(text, "not a gRPC response: HTTP/2 404");
}

TEST(test_fields_that_nobody_knows_are_passed_over)
{
    assert_int_equal(
        judged(BYTES("\0\0\0\0\x14\x12\x02zz\x1d\1\2\3\4\x21\1\2\3\4\5\6\7\x08\x08\x01"), 0, ""),
        HEALTH_PASSING);
}

TEST(test_what_is_cut_or_compressed_does_not_pass)
{
    const struct slice bad[] = {SLICE_NONE,
                                BYTES("\0\0\0"),
                                BYTES("\1\0\0\0\x02\x08\x01"),
                                BYTES("\0\0\0\0\x03\x08\x01"),
                                BYTES("\0\0\0\0\x01\x08"),
                                BYTES("\0\0\0\0\x02\x0b\x01"),
                                BYTES("\0\0\0\0\x04\x08\x01\x12\x7f"),
                                BYTES("\0\xff\xff\xff\xff\x08\x01")};

    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(judged(bad[i], 0, ""), HEALTH_CRITICAL);
        assert_string_equal(text, "not a grpc.health.v1.Health response");
    }
}
