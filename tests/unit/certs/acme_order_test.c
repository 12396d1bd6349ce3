/* acme_order_test.c: when an order may start. */
#include "certs_impl.h"
#include "test.h"

static void zeros(void *into, size_t size)
{
    memset(into, 0, size);
}

TEST(test_a_pause_from_a_clock_that_was_ahead_does_not_count)
{
    struct certs *certs = certs_new(&(struct certs_config){.crypto.random = zeros});
    json_t *record = json_pack("{s:i, s:i}", "written", 1000000, "next_attempt", 1030000);

    certs_set_wall(certs, 999000);
    certs->acme.paused_until = 1030000;
    assert_true(acme_must_wait(certs, record));
    certs_set_wall(certs, 1030000);
    assert_false(acme_must_wait(certs, record));
    assert_int_equal(certs->acme.paused_until, 1030000);
    certs_set_wall(certs, 900000);
    assert_false(acme_must_wait(certs, record));
    assert_int_equal(certs->acme.paused_until, 0);
    json_decref(record);
    certs_delete(certs);
}
