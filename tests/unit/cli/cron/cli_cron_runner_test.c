/* cli_cron_runner_test.c: a runner and a stub of a peer. */
#include "cli_fixture.h"

/* The first reply is ignored. The second is not a job's record, which ends the runner. */
TEST(test_a_runner_takes_no_time_from_an_unconfirmed_clock)
{
    struct stub stub;
    struct told result;

    stub_open(&stub);
    tool(&result, "--addr", stub.addr, "cron", "app/untimed", "@daily", "--", "true", NULL);
    stub_close(&stub);
    assert_has(result.err, "the peer's clock is unconfirmed; retrying");
    assert_has(result.err, "has an unknown format");
}
