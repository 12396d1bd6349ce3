/* acme_challenge_test.c: orders against the responses of Boulder and step-ca. */
#include "acme_world.h"

#define PENDING AUTHZ("pending", CHALLENGE("pending", ""))
#define ERROR ",'error':" PROBLEM("connection", "Timeout during connect")

static void reach_challenge(void)
{
    respond("new", 201, ORDER("pending", ""));
    respond("authz", 200, PENDING);
}

static void poll_pending(const char *authorization)
{
    respond("order", 200, ORDER("pending", ""));
    respond("authz", 200, authorization);
}

static void assert_error(const char *text)
{
    assert_int_equal(action.kind, ACME_IDLE);
    assert_string_equal(cert_text(record_of_a(), "error"), text);
}

TEST_ANEW(test_a_challenge_that_stays_pending_is_answered_once)
{
    reach_challenge();
    respond("answer", 200, CHALLENGE("pending", ""));
    for (unsigned i = 0; i < 25; i++)
        poll_pending(PENDING);
    respond("order", 200, ORDER("invalid", ""));
    respond_after("authz", 200, AUTHZ("invalid", CHALLENGE("invalid", ERROR)), "86400");
    assert_error("http-01 has failed: Timeout during connect");
    assert_true(starts_after(30000));
}

TEST_ANEW(test_an_answer_that_may_be_lost_is_repeated_after_a_validation_would_have_ended)
{
    uint64_t sent;

    reach_challenge();
    sent = certs->wall_ms;
    respond("answer", 0, "timed out");
    assert_true(starts_after(4000));
    respond_directory();
    while (strcmp(action.url, CA "answer") != 0)
        poll_pending(PENDING);
    assert_in_range(certs->wall_ms - sent, 40000, 50000);
    respond("answer", 409, PROBLEM("conflict", "Authorization is already being validated"));
    poll_pending(PENDING);
}

TEST_ANEW(test_an_answer_that_was_turned_away_is_repeated_at_once)
{
    reach_challenge();
    respond_after("answer", 503, PROBLEM("rateLimited", "Service busy"), "86400");
    assert_false(starts_after(HOUR_MS - 1));
    assert_true(starts_after(60000));
    respond_directory();
    poll_pending(PENDING);
    assert_string_equal(action.url, CA "answer");
}

TEST_ANEW(test_step_ca_reports_a_failure_in_a_pending_challenge)
{
    reach_challenge();
    respond("answer", 200, CHALLENGE("pending", ERROR));
    assert_error("http-01 has failed: Timeout during connect");
}

TEST_ANEW(test_step_ca_finishes_a_validation_after_the_request_has_timed_out)
{
    reach_challenge();
    respond("answer", 0, "timed out");
    assert_true(starts_after(4000));
    respond_directory();
    poll_pending(AUTHZ("pending", CHALLENGE("pending", ERROR)));
    assert_error("http-01 has failed: Timeout during connect");
}

TEST_ANEW(test_step_ca_keeps_the_authorization_of_an_invalid_challenge_pending)
{
    reach_challenge();
    respond("answer", 200, CHALLENGE("invalid", ERROR));
    poll_pending(AUTHZ("pending", CHALLENGE("invalid", ERROR)));
    assert_error("http-01 has failed: Timeout during connect");
}

TEST_ANEW(test_an_order_can_fail_after_its_validation)
{
    reach_challenge();
    respond("answer", 200, CHALLENGE("pending", ""));
    respond("order", 200, ORDER("ready", ""));
    respond("finalize", 200, ORDER("processing", ""));
    respond("order", 200,
            ORDER("invalid", ",'error':{'detail':'Rechecking CAA','subproblems':[" PROBLEM(
                                 "caa", "CAA prevents issuance") "]}"));
    respond("authz", 200, AUTHZ("valid", CHALLENGE("valid", "")));
    assert_error("the order is invalid: Rechecking CAA; CAA prevents issuance");
}

TEST_ANEW(test_a_slow_order_is_polled_at_least_every_minute_and_then_reported)
{
    respond("new", 201, ORDER("processing", ""));
    for (unsigned i = 0; i < ACME_POLLS_MAX; i++) {
        if (action.kind == ACME_IDLE) {
            assert_true(starts_after(60000));
            respond_directory();
        }
        respond_after("order", 200, ORDER("processing", ""), "86400");
    }
    assert_error("the authority does not finish the order, which is still processing");
    assert_true(starts_after(2000));
    respond_directory();
    assert_string_equal(action.url, CA "order");
}

static void expect_limit(void *context, const struct cert_view *view)
{
    assert_non_null(strstr(view->error, "too many new orders"));
    assert_int_equal(view->next_attempt_ms, START_MS + 600000);
    ++*(unsigned *)context;
}

TEST_ANEW(test_a_limit_on_the_account_pauses_other_names)
{
    unsigned count = 0;

    want("b.test");
    respond_after("new", 429, PROBLEM("rateLimited", "too many new orders (300) from this account"),
                  "600");
    assert_false(starts_after(599000));
    certs_each(certs, expect_limit, &count);
    assert_int_equal(count, 2);
    assert_true(starts_after(1000));
}

TEST_ANEW(test_a_limit_on_a_name_does_not)
{
    want("b.test");
    respond_after("new", 429,
                  PROBLEM("rateLimited", "Your account is temporarily prevented from requesting "
                                         "certificates for a.test and possibly others"),
                  "600");
    assert_int_equal(action.kind, ACME_HTTP);
    assert_string_equal(certs->acme.name, "b.test");
}
