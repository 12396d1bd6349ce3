/* acme_renewal_test.c: renewals at the time that the authority suggests. */
#include "acme_world.h"

#define WINDOW(start, end)                                                                         \
    "{'suggestedWindow':{'start':'" start "T00:00:00Z','end':'" end "T00:00:00Z'}}"
#define REVOKED WINDOW("2025-12-30", "2025-12-31")

static void issue(void)
{
    respond("new", 201, ORDER("valid", ""));
    respond("chain", 200, "chain");
}

static void check(unsigned status, const char *json, const char *pause)
{
    respond_directory();
    respond_after("ari/aQ.AIc", status, json, pause);
}

static bool is_due_on_day(unsigned day)
{
    certs_set_wall(certs, START_MS + day * DAY_MS);
    return acme_is_renewal_due(certs, record_of_a());
}

TEST_ANEW(test_a_revoked_certificate_is_replaced_but_not_without_end)
{
    issue();
    check(200, WINDOW("2026-03-01", "2026-03-02"), "21600");
    assert_false(starts_after(6 * HOUR_MS - 1));
    assert_true(starts_after(1));
    check(200, REVOKED, "21600");
    assert_true(starts_after(0));
    respond_directory();
    assert_string_equal(cert_text(certs->acme.payload, "replaces"), "aQ.AIc");
    respond("new", 409, PROBLEM("alreadyReplaced", "it has a replacement order"));
    assert_null(json_object_get(certs->acme.payload, "replaces"));
    issue();
    check(200, REVOKED, "21600");
    assert_false(starts_after(HOUR_MS - 1));
    assert_true(starts_after(1));
}

TEST_ANEW(test_a_late_window_is_followed_until_30_percent_of_the_lifetime_is_left)
{
    issue();
    check(200, WINDOW("2026-03-30", "2026-03-31"), "9999999");
    assert_true(starts_after(DAY_MS));
    assert_false(is_due_on_day(62));
    assert_true(is_due_on_day(63));
}

TEST_ANEW(test_a_failed_check_is_repeated_and_is_no_failure_of_the_certificate)
{
    issue();
    check(500, "", "");
    assert_false(starts_after(59999));
    assert_true(starts_after(1));
    check(200, WINDOW("2025-12-31", "2025-12-31"), "");
    assert_false(starts_after(179999));
    assert_null(json_object_get(record_of_a(), "error"));
    assert_false(is_due_on_day(59));
    assert_true(is_due_on_day(60));
}
