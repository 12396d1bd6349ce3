/* consul_duration_test.c: durations as Go writes and reads them. */
#include "consul/consul_impl.h"
#include "test.h"

TEST(test_durations)
{
    static const struct {
        const char *text;
        uint32_t ms;
    } good[] = {{"10s", 10000},      {"1m30s", 90000},       {"1.5s", 1500},    {"60000ms", 60000},
                {"2h0m0s", 7200000}, {"500us", 1},           {"1ns", 0},        {"0s", 0},
                {"0.25s", 250},      {"1h1m1s1ms", 3661001}, {"1.2345s", 1234}, {".5s", 500}};
    static const char *const bad[] = {"",    "10",     "s",         "10 s", "10d",           "-1s",
                                      "1s2", "1.2.3s", "99999999h", "1.s.", "1234567890123s"};
    uint32_t ms;

    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        assert_true(consul_duration(slice_text(good[i].text), &ms));
        assert_int_equal(ms, good[i].ms);
    }
    assert_true(consul_duration(slice_text("9.987654209136963s"), &ms) && ms == 9987);
    assert_true(consul_duration(slice_text("15000000000ns"), &ms) && ms == 15000);
    assert_true(consul_duration(slice_text("0"), &ms) && ms == 0);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        if (consul_duration(slice_text(bad[i]), &ms))
            fail_msg("\"%s\" is no duration", bad[i]);
}
