/* cli_plan_agent_test.c: when a daily backup is due. */
#include "cli_fixture.h"

#include "transfer/cli_backup.h"

#define DAY "2026-11-21T"

/* The plan has the id 2. An attempt without a state does not exist. */
static bool is_due(const char *now, const char *request, const char *state, const char *started)
{
    json_auto_t *json =
        json_pack("{s:s, s:{s:s}, s:{s:s}, s:o?}", "now", now, "plan", "id", "2", "request", "id",
                  request, "attempt",
                  state ? json_pack("{s:s, s:s, s:s, s:s}", "state", state, "serves", "2",
                                    "started", started, "time", started)
                        : NULL);

    return cli_plan_is_due(json);
}

TEST(a_backup_is_due_after_a_new_plan_or_request_and_at_three)
{
    assert_false(cli_plan_is_due(NULL));
    assert_true(is_due(DAY "12:00:00Z", "1", NULL, NULL));
    assert_false(is_due(DAY "12:00:00Z", "1", "ok", DAY "03:00:00Z"));
    assert_true(is_due(DAY "12:00:00Z", "3", "ok", DAY "03:00:00Z"));
    assert_false(is_due(DAY "02:59:59Z", "1", "ok", "2026-11-20T03:00:01Z"));
    assert_true(is_due(DAY "03:00:00Z", "1", "ok", DAY "02:59:59Z"));
}

TEST(an_attempt_is_repeated_if_it_fails_or_its_agent_falls_silent)
{
    assert_false(is_due(DAY "12:59:00Z", "1", "failed", DAY "12:00:00Z"));
    assert_true(is_due(DAY "13:01:00Z", "1", "failed", DAY "12:00:00Z"));
    assert_false(is_due(DAY "12:00:59Z", "3", "running", DAY "12:00:00Z"));
    assert_true(is_due(DAY "12:01:01Z", "1", "running", DAY "12:00:00Z"));
}

TEST(an_attempt_that_is_dated_in_the_future_suspends_no_backup)
{
    assert_true(is_due(DAY "12:00:00Z", "1", "ok", "2036-01-01T00:00:00Z"));
}

TEST(a_local_destination_gets_a_warning)
{
    static const char *const destinations[] = {"/dev/shm/not/yet/there", "s3://bucket/prefix"};
    struct stub stub;
    struct told told;

    stub_open(&stub);
    for (unsigned i = 0; i < 2; i++) {
        tool(&told, "backups", "set", destinations[i], "--addr", stub.addr, NULL);
        assert_int_equal(strstr(told.err, "is on a local disk") != NULL, i == 0);
    }
    stub_close(&stub);
}
