/* catalog_health_test.c: whose word counts. */
#include "test.h"

#include "catalog.h"
#include "hash.h"

#include "catalog_told.h"

#define HOME 1

static struct catalog *meet(unsigned peers)
{
    struct catalog *catalog = catalog_new();
    struct told told = told_service(HOME, "web-1", "web", 1);

    for (uint64_t id8 = HOME; id8 <= peers; id8++)
        assert_true(catalog_meet(catalog, &(struct catalog_peer){.id8 = id8, .is_alive = true}));
    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    return catalog;
}

static void says(struct catalog *catalog, uint64_t checker, uint64_t stamp, enum health health)
{
    struct told told = told_health(HOME, "web-1", checker, stamp, health);

    assert_int_equal(told_to(catalog, &told), STATUS_OK);
}

static void home_dies(struct catalog *catalog)
{
    assert_true(catalog_meet(catalog, &(struct catalog_peer){.id8 = HOME}));
}

TEST(test_home_is_believed_while_it_lives)
{
    struct catalog *catalog = meet(5);
    uint64_t checkers[CATALOG_CHECKERS];

    assert_int_equal(catalog_checkers(catalog, catalog_at(catalog, 0), checkers), 1);
    assert_int_equal(checkers[0], HOME);
    assert_int_equal(catalog_health(catalog, catalog_at(catalog, 0)), HEALTH_CRITICAL);
    says(catalog, HOME, 2, HEALTH_PASSING);
    says(catalog, 4, 3, HEALTH_CRITICAL);
    assert_int_equal(catalog_health(catalog, catalog_at(catalog, 0)), HEALTH_PASSING);
    catalog_delete(catalog);
}

TEST(test_two_of_three_decide_when_home_is_dead)
{
    struct catalog *catalog = meet(6);
    uint64_t checkers[CATALOG_CHECKERS];

    says(catalog, HOME, 2, HEALTH_PASSING);
    home_dies(catalog);
    assert_int_equal(catalog_checkers(catalog, catalog_at(catalog, 0), checkers), 3);
    assert_true(checkers[0] != HOME && checkers[1] != HOME && checkers[2] != HOME);
    assert_true(checkers[0] != checkers[1] && checkers[1] != checkers[2]);
    says(catalog, checkers[0], 3, HEALTH_CRITICAL); /* perhaps its own way there is broken */
    assert_int_equal(catalog_health(catalog, catalog_at(catalog, 0)), HEALTH_PASSING);
    says(catalog, checkers[1], 4, HEALTH_PASSING);
    assert_int_equal(catalog_health(catalog, catalog_at(catalog, 0)), HEALTH_CRITICAL);
    says(catalog, checkers[2], 5, HEALTH_PASSING);
    assert_int_equal(catalog_health(catalog, catalog_at(catalog, 0)), HEALTH_PASSING);
    says(catalog, checkers[1], 6, HEALTH_CRITICAL);
    assert_int_equal(catalog_health(catalog, catalog_at(catalog, 0)), HEALTH_CRITICAL);
    catalog_delete(catalog);
}

TEST(test_an_instance_without_an_address_is_at_its_home)
{
    struct catalog *catalog = meet(1);
    struct catalog_peer home = {.id8 = HOME, .is_alive = true};
    struct address address;

    assert_int_equal(catalog_address(catalog, catalog_at(catalog, 0)).family, 0);
    assert_true(address_parse(slice_text("10.0.0.1:7440"), &home.address));
    assert_true(catalog_meet(catalog, &home));
    home.address.port = 80;
    address = catalog_address(catalog, catalog_at(catalog, 0));
    assert_true(address_equal(&address, &home.address));
    catalog_delete(catalog);
}

TEST(test_the_last_peer_decides_alone)
{
    struct catalog *catalog = meet(2);

    says(catalog, HOME, 2, HEALTH_PASSING);
    home_dies(catalog);
    says(catalog, 2, 3, HEALTH_CRITICAL);
    assert_int_equal(catalog_health(catalog, catalog_at(catalog, 0)), HEALTH_CRITICAL);
    catalog_delete(catalog);
}

TEST(test_what_was_said_before_home_returned_is_over)
{
    struct catalog *catalog = meet(4);

    home_dies(catalog);
    for (uint64_t id8 = 2; id8 <= 4; id8++)
        says(catalog, id8, id8, HEALTH_PASSING);
    assert_true(catalog_meet(catalog, &(struct catalog_peer){.id8 = HOME, .is_alive = true}));
    says(catalog, HOME, 10, HEALTH_CRITICAL);
    home_dies(catalog);
    assert_int_equal(catalog_health(catalog, catalog_at(catalog, 0)), HEALTH_CRITICAL);
    catalog_delete(catalog);
}

TEST(test_reports_with_one_timestamp_merge_in_any_order)
{
    struct catalog *rising = meet(6), *falling = meet(6);

    for (uint64_t id8 = 2; id8 <= 6; id8++) {
        struct told first = told_health(HOME, "web-1", id8, 5, HEALTH_PASSING);
        struct told last = told_health(HOME, "web-1", 8 - id8, 5, HEALTH_PASSING);

        assert_int_equal(told_to(rising, &first), STATUS_OK);
        assert_int_equal(told_to(falling, &last), id8 < 5 ? STATUS_OK : STATUS_STALE);
    }
    assert_int_equal(catalog_digest(rising), catalog_digest(falling));
    catalog_delete(rising);
    catalog_delete(falling);
}

TEST(test_maintenance_is_critical)
{
    struct catalog *catalog = meet(3);
    struct told told = told_service(HOME, "web-1", "web", 9);

    says(catalog, HOME, 2, HEALTH_PASSING);
    told.service.flags = SERVICE_HELD;
    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    assert_int_equal(catalog_health(catalog, catalog_at(catalog, 0)), HEALTH_CRITICAL);
    told.service.flags = 0; /* what its check said is not forgotten */
    told.service.stamp++;
    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    assert_int_equal(catalog_health(catalog, catalog_at(catalog, 0)), HEALTH_PASSING);
    catalog_delete(catalog);
}
