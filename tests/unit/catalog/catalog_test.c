/* catalog_test.c: in whatever order news come, everybody ends with the same catalog. */
#include "test.h"

#include "catalog.h"
#include "prng.h"

#include "catalog_told.h"

TEST(test_the_later_stamp_holds)
{
    struct catalog *catalog = catalog_new();
    struct told told = told_service(1, "web-1", "web", 10);

    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    assert_int_equal(told_to(catalog, &told), STATUS_STALE);
    assert_int_equal(catalog_count(catalog), 1);
    assert_true(service_has_tag(&catalog_at(catalog, 0)->service, slice_text("BLUE")));
    assert_false(service_has_tag(&catalog_at(catalog, 0)->service, slice_text("blu")));
    told = told_service(1, "web-1", "Shop", 11); /* it has another name now */
    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    assert_int_equal(catalog_first(catalog, slice_text("web")), 1);
    assert_int_equal(catalog_first(catalog, slice_text("shop")), 0);
    told.service.flags = SERVICE_GONE;
    told.service.stamp = 12;
    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    assert_int_equal(catalog_count(catalog), 0);
    told = told_service(1, "web-1", "web", 11); /* a late copy */
    assert_int_equal(told_to(catalog, &told), STATUS_STALE);
    assert_int_equal(catalog_all(catalog), 1);
    told.bytes[0] = 99; /* no registration we can read */
    told.service.stamp = 13;
    assert_int_equal(told_to(catalog, &told), STATUS_BAD);
    catalog_delete(catalog);
}

TEST(test_equal_stamps_give_the_same_result_in_any_order)
{
    for (unsigned first = 0; first < 2; first++) {
        struct catalog *catalog = catalog_new();
        struct told told[] = {told_service(1, "a", "web", 10), told_service(1, "a", "www", 10)};

        assert_int_equal(told_to(catalog, &told[first]), STATUS_OK);
        assert_int_equal(told_to(catalog, &told[!first]), first ? STATUS_STALE : STATUS_OK);
        assert_true(slice_equal(catalog_at(catalog, 0)->service.name, slice_text("www")));
        told[0].service.flags = SERVICE_GONE;
        assert_int_equal(told_to(catalog, &told[0]), STATUS_OK);
        assert_int_equal(told_to(catalog, &told[1]), STATUS_STALE);
        catalog_delete(catalog);
    }
}

static void count_drop(void *context, const struct catalog_instance *instance)
{
    assert_true(instance->flags & SERVICE_GONE);
    ++*(unsigned *)context;
}

TEST(test_what_was_forgotten_is_no_news)
{
    struct catalog *catalog = catalog_new();
    struct told told = told_service(1, "a", "web", 10);
    unsigned dropped = 0;
    uint64_t changed;
    uint8_t record[CATALOG_MARK_SIZE];
    struct message_service mark;

    told.service.flags = SERVICE_GONE;
    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    changed = catalog_changed(catalog, slice_text("web"));
    assert_int_equal(catalog_crowd(catalog, 10), 0);
    assert_int_equal(catalog_crowd(catalog, 11), 10);
    catalog_forget(catalog, count_drop, &dropped);
    assert_int_equal(dropped, 0);
    mark = catalog_mark(10, record);
    assert_int_equal(catalog_take(catalog, &mark), STATUS_OK);
    catalog_forget(catalog, count_drop, &dropped);
    assert_int_equal(dropped, 1);
    assert_int_equal(catalog_all(catalog), 1); /* the mark, which stays */
    assert_int_equal(catalog_marked(catalog), 10);
    assert_true(catalog_changed(catalog, slice_text("web")) >= changed);
    assert_int_equal(told_to(catalog, &told), STATUS_STALE);
    told = told_service(2, "b", "web", 9); /* it lives, and we are new */
    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    catalog_delete(catalog);
}

TEST(test_the_tombstone_of_a_route_does_not_expire)
{
    struct catalog *catalog = catalog_new();
    struct told told[] = {told_service(1, "a", "web", 10), told_service(ROUTE_HOME, "r", "web", 20),
                          told_service(1, "b", "web", 30)};

    for (unsigned i = 0; i < 3; i++) {
        told[i].service.flags = SERVICE_GONE;
        assert_int_equal(told_to(catalog, &told[i]), STATUS_OK);
    }
    assert_int_equal(catalog_crowd(catalog, 100), 10);
    catalog_delete(catalog);
}

/* Who remembers the same forgets the same, whenever. */
TEST(test_a_crowd_of_the_gone_has_one_mark)
{
    struct catalog *catalog = catalog_new();
    char id[16];

    for (unsigned i = 1; i <= CATALOG_GONE_MAX + 1; i++) {
        struct told told;

        assert_int_equal(catalog_crowd(catalog, 0), 0);
        (void)snprintf(id, sizeof(id), "%u", i);
        told = told_service(1, id, "web", i);
        told.service.flags = SERVICE_GONE;
        assert_int_equal(told_to(catalog, &told), STATUS_OK);
    }
    assert_int_equal(catalog_crowd(catalog, 0), CATALOG_GONE_MAX / 8 + 1);
    catalog_delete(catalog);
}

/* On two sides of a cut: an operator holds an instance, and it registers again. */
TEST(test_a_registration_and_a_mark_both_hold)
{
    for (unsigned side = 0; side < 2; side++) {
        struct catalog *catalog = catalog_new();
        struct told first = told_service(1, "web-1", "web", 10), held = first;
        struct told again = told_service(1, "web-1", "shop", 30);

        held.service.flags = SERVICE_HELD;
        held.service.marked = 20;
        assert_int_equal(told_to(catalog, &first), STATUS_OK);
        assert_int_equal(told_to(catalog, side ? &held : &again), STATUS_OK);
        assert_int_equal(told_to(catalog, side ? &again : &held), STATUS_OK);
        assert_int_equal(catalog_at(catalog, 0)->flags, SERVICE_HELD);
        assert_int_equal(catalog_at(catalog, 0)->stamp, 30);
        assert_int_equal(catalog_first(catalog, slice_text("shop")), 0);
        assert_int_equal(told_to(catalog, &held), STATUS_STALE);
        catalog_delete(catalog);
    }
}

/* News of three peers about five instances, each told to two catalogs in an order of its own, some
 * of it twice. */
TEST(test_any_order_ends_alike)
{
    struct prng prng;

    prng_init(&prng, 23);
    for (unsigned round = 0; round < 200; round++) {
        struct catalog *catalogs[2] = {catalog_new(), catalog_new()};
        struct told news[40];

        for (unsigned i = 0; i < 40; i++) {
            char id[8] = {(char)('a' + prng_below(&prng, 5))};
            uint64_t home = 1 + prng_below(&prng, 2), stamp = 1 + i;

            news[i] = i < 10 || prng_chance(&prng, 1, 3)
                          ? told_service(home, id, prng_chance(&prng, 1, 2) ? "web" : "db", stamp)
                          : told_health(home, id, 1 + prng_below(&prng, 6), stamp,
                                        (enum health)prng_below(&prng, 3));
            news[i].service.marked = prng_below(&prng, 64); /* whose bits are the marks */
            news[i].service.flags = (uint8_t)((news[i].service.marked & 6) | prng_below(&prng, 2));
        }
        for (unsigned side = 0; side < 2; side++) {
            for (unsigned i = 0; i < 40; i++) /* every instance is known before it is judged */
                if (!news[i].is_health)
                    (void)told_to(catalogs[side], &news[i]);
            for (unsigned i = 0; i < 400; i++)
                (void)told_to(catalogs[side], &news[prng_below(&prng, 40)]);
            for (unsigned i = 0; i < 40; i++)
                (void)told_to(catalogs[side], &news[i]);
        }
        assert_int_equal(catalog_digest(catalogs[0]), catalog_digest(catalogs[1]));
        assert_int_equal(catalog_count(catalogs[0]), catalog_count(catalogs[1]));
        for (uint32_t i = 0; i < catalog_count(catalogs[0]); i++)
            assert_int_equal(catalog_print(catalog_at(catalogs[0], i)),
                             catalog_print(catalog_at(catalogs[1], i)));
        catalog_delete(catalogs[0]);
        catalog_delete(catalogs[1]);
    }
}

TEST(test_an_instance_keeps_its_first_index_until_it_is_removed)
{
    struct catalog *catalog = catalog_new();
    struct told told = told_service(1, "a", "web", 10);
    uint64_t first;

    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    first = catalog_at(catalog, 0)->changed;
    told.service.stamp++;
    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    assert_int_equal(catalog_at(catalog, 0)->created, first);
    assert_true(catalog_at(catalog, 0)->changed > first);
    for (unsigned i = 0; i < 2; i++) {
        told.service.stamp++;
        told.service.flags ^= SERVICE_GONE;
        assert_int_equal(told_to(catalog, &told), STATUS_OK);
    }
    assert_int_equal(catalog_at(catalog, 0)->created, catalog_at(catalog, 0)->changed);
    catalog_delete(catalog);
}
