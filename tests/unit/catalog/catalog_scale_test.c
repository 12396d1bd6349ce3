/* catalog_scale_test.c: one peer calls for a service whose load stays outside the band. */
#include "test.h"

#include "catalog.h"

#include "catalog_told.h"

static struct catalog *catalog;
static struct scales scales[2]; /* of the peers 1 and 2 */
static struct scale_look look;
static char calls[256]; /* "web>" is above, "web<" below */
static uint64_t number; /* of the last call */

static void take_call(void *context, const struct scale_news *news)
{
    size_t size = strlen(calls);

    (void)context;
    snprintf(calls + size, sizeof calls - size, "%.*s%s%u ", (int)news->service.size,
             (const char *)news->service.data, news->side == SCALE_ABOVE ? ">" : "<",
             news->load.mean);
    number = news->number;
}

static void meet(uint64_t id8, bool is_alive)
{
    assert_true(catalog_meet(
        catalog, &(struct catalog_peer){.id8 = id8, .is_alive = is_alive, .is_scaler = id8 <= 2}));
}

static void load(const char *id, uint16_t percent)
{
    assert_true(catalog_load(
        catalog, &(struct message_load){.home = 5, .id = slice_text(id), .percent = percent},
        INSTANT_NEVER - 1));
}

/* Both peers look once a second; returns who was called for by the one. */
static const char *pass(unsigned seconds, uint64_t self)
{
    calls[0] = 0;
    for (unsigned i = 0; i < seconds; i++) {
        look.now += INSTANT_S(1);
        for (look.self = 1; look.self <= 2; look.self++) {
            size_t size = strlen(calls);

            scales_look(&scales[look.self - 1], &look, take_call, NULL);
            if (look.self != self)
                assert_int_equal(strlen(calls), size); /* nobody else calls */
        }
    }
    return calls;
}

FIXTURE(setup)
{
    static const char *const ids[] = {"api-1", "web-1", "web-2"};

    catalog = catalog_new();
    look = (struct scale_look){.catalog = catalog,
                               .low = 30,
                               .high = 80,
                               .after = INSTANT_S(10),
                               .pause = INSTANT_S(60),
                               .now = INSTANT_S(1000)};
    for (uint64_t id8 = 1; id8 <= 5; id8++)
        meet(id8, true);
    for (unsigned i = 0; i < 3; i++) {
        struct told told = told_service(5, ids[i], i == 0 ? "api" : "web", 1);
        struct told health = told_health(5, ids[i], 5, 2, HEALTH_PASSING);

        assert_int_equal(told_to(catalog, &told), STATUS_OK);
        assert_int_equal(told_to(catalog, &health), STATUS_OK);
    }
    scales_open(&scales[0]);
    scales_open(&scales[1]);
    return 0;
}

FIXTURE(teardown)
{
    scales_close(&scales[0]);
    scales_close(&scales[1]);
    catalog_delete(catalog);
    return 0;
}

TEST_ANEW(test_who_stays_outside_is_called_for)
{
    load("api-1", 50);
    load("web-1", 80);
    load("web-2", 100);
    assert_string_equal(pass(10, 1), "");
    assert_string_equal(pass(1, 1), "web>90 ");
    assert_string_equal(pass(59, 1), ""); /* it takes time to start one */
    assert_string_equal(pass(1, 1), "web>90 ");
    load("web-1", 50);
    load("api-1", 10);
    assert_string_equal(pass(11, 1), "api<10 "); /* the mean of the other one fits */
    assert_string_equal(pass(100, 1), "api<10 ");
}

TEST_ANEW(test_a_moment_is_not_enough)
{
    for (unsigned i = 0; i < 5; i++) {
        load("web-1", 100);
        assert_string_equal(pass(9, 1), "");
        load("web-1", i % 2 ? 50 : 10);
        assert_string_equal(pass(2, 1), "");
    }
}

TEST_ANEW(test_the_next_one_calls_when_the_first_is_dead)
{
    load("web-1", 100);
    assert_string_equal(pass(11, 1), "web>100 ");
    meet(1, false);
    assert_string_equal(pass(59, 2), ""); /* it knows that somebody was called */
    assert_string_equal(pass(1, 2), "web>100 ");
}

TEST_ANEW(test_a_call_that_failed_is_made_again)
{
    load("web-1", 100);
    (void)pass(11, 1);
    scales_failed(&scales[0], number, look.now + INSTANT_S(3));
    assert_string_equal(pass(2, 1), "");
    assert_string_equal(pass(1, 1), "web>100 ");
}

static void hear(const char *id, enum health health)
{
    struct told told = told_health(5, id, 5, number + 100, health);

    number++;
    assert_int_equal(told_to(catalog, &told), STATUS_OK);
}

TEST_ANEW(test_crashed_instances_are_still_wanted)
{
    number = 0;
    load("web-1", 100);
    load("web-2", 100);
    assert_string_equal(pass(6, 1), "");
    hear("web-1", HEALTH_CRITICAL);
    hear("web-2", HEALTH_CRITICAL); /* nobody is left to say a load */
    assert_string_equal(pass(10, 1), "");
    hear("web-1", HEALTH_PASSING);
    assert_string_equal(pass(1, 1), "web>100 "); /* it was above all the time */
    load("web-1", 0);                            /* it has just started */
    assert_string_equal(pass(100, 1), "");
    load("web-2", LOAD_UNKNOWN); /* it is gone for good */
    assert_string_equal(pass(11, 1), "web<0 ");
}
