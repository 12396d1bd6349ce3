/* proxy_table_test.c: the table follows the catalog. */
#include "proxy_world.h"

#include "hash.h"

/* Where the last request goes; NULL: nowhere. */
static struct proxy_target *target_again(void)
{
    struct proxy_ask asked = {.head = &head, .now = now};
    struct proxy_way way;

    return proxy_choose(proxy, &asked, &way) == PROXY_FOUND ? way.target : NULL;
}

static struct proxy_target *target(void)
{
    (void)ask("a", "/", "");
    return target_again();
}

TEST_ANEW(test_changes_hold_at_once)
{
    assert_string_equal(ask("a", "/", ""), "");
    lead("all", (struct route){.path = slice_text("/")});
    assert_string_equal(ask("a", "/", ""), "-");
    tell("one", 1, 0);
    assert_string_equal(ask("a", "/", ""), "one");
    tell("one", 1, SERVICE_DRAINING);
    assert_string_equal(ask("a", "/", ""), "-");
    tell("one", 1, 0);
    tell("one", 1, SERVICE_HELD);
    assert_string_equal(ask("a", "/", ""), "-");
}

TEST_ANEW(test_an_instance_with_a_warning_has_its_warning_weight)
{
    static const char meta[] = "\15consul-fields\0\15{\"Warning\":3}";
    uint8_t record[256], check[128];
    struct writer out = writer_over(record, sizeof record),
                  checks = writer_over(check, sizeof check);
    struct service service = {.name = slice_text("shop"), .port = 80, .weight = 7};
    struct message_service added = {.home = 1, .id = slice_text("one"), .stamp = 1};

    service_check_write(&(struct service_check){.kind = CHECK_TTL,
                                                .id = slice_text("c"),
                                                .interval_ms = 10000,
                                                .passes = 1,
                                                .fails = 1,
                                                .first = HEALTH_WARNING},
                        &checks);
    service.checks = writer_done(&checks);
    service.meta = slice_of(meta, sizeof meta - 1);
    service_write(&service, &out);
    added.record = writer_done(&out);
    assert_int_equal(catalog_take(catalog, &added), STATUS_OK);
    lead("all", (struct route){.path = slice_text("/")});
    assert_int_equal(target()->weight, 3);
}

TEST_ANEW(test_an_instance_is_at_its_peer_unless_it_says_more)
{
    char text[ADDRESS_TEXT_MAX];

    lead("all", (struct route){.path = slice_text("/")});
    tell("one", 80, 0);
    assert_string_equal(address_format(&target()->address, text), "10.0.0.1:80");
}

TEST_ANEW(test_an_instance_stays_while_it_is_used)
{
    struct proxy_target *used;

    lead("all", (struct route){.path = slice_text("/")});
    tell("one", 1, 0);
    used = target();
    proxy_begun(used);
    assert_int_equal(proxy_target_at(proxy, used->name)->open, 1);
    tell("one", 1, SERVICE_GONE);
    assert_string_equal(ask("a", "/", ""), "-");
    assert_false(used->is_live);
    assert_int_equal(proxy_target_at(proxy, used->name)->open, 1);
    proxy_ended(used, PROXY_ANSWERED, now);
    tell("two", 1, 0);
    assert_string_equal(ask("a", "/", ""), "two"); /* and the first is forgotten */
}

/* A request is looked up once, however many things its route has. */
TEST_ANEW(test_a_head_knows_its_route_until_the_table_changes)
{
    const struct proxy_route *route;

    lead("all", (struct route){.path = slice_text("/")});
    tell("one", 1, 0);
    assert_string_equal(ask("a", "/api/x", ""), "one");
    route = head.route;
    assert_non_null(route);
    head.target = slice_text("?"); /* nobody reads it again */
    (void)target_again();
    assert_ptr_equal(head.route, route);
    head.target = slice_text("/api/x");
    lead("api", (struct route){.path = slice_text("/api"), .service = slice_text("none")});
    assert_null(target_again());
}

static void meet(bool is_alive, bool is_failed)
{
    assert_true(catalog_meet(catalog, &(struct catalog_peer){.id8 = 1,
                                                             .address = {4, {10, 0, 0, 1}, 7440},
                                                             .is_alive = is_alive,
                                                             .is_failed = is_failed}));
}

/* Registers an instance at 10.0.0.1 whose check has a state, and returns its target. */
static struct proxy_target *checked(uint64_t home, const char *id, enum health health)
{
    uint8_t record[256], checks[128];
    struct writer out = writer_over(record, sizeof record),
                  list = writer_over(checks, sizeof checks);

    service_check_write(&(struct service_check){CHECK_TCP, slice_text("tcp"),
                                                .target = slice_text("10.0.0.1:80"),
                                                .interval_ms = 1000, .timeout_ms = 1000,
                                                .passes = 1, .fails = 1, .first = health},
                        &list);
    service_write(&(struct service){.name = slice_text("shop"),
                                    .address = slice_text("10.0.0.1"),
                                    .port = 80,
                                    .weight = 1,
                                    .checks = writer_done(&list)},
                  &out);
    assert_int_equal(catalog_take(catalog, &(struct message_service){.home = home,
                                                                     .id = slice_text(id),
                                                                     .stamp = 1,
                                                                     .record = writer_done(&out)}),
                     STATUS_OK);
    (void)ask("a", "/", "");
    return proxy_target_at(proxy, catalog_name(home, slice_text(id)));
}

TEST_ANEW(test_a_machine_is_dead_if_its_peer_has_failed_and_no_check_passes)
{
    struct proxy_target *passing, *critical, *foreign;

    lead("all", (struct route){.path = slice_text("/")});
    assert_true(catalog_meet(
        catalog,
        &(struct catalog_peer){.id8 = 2, .address = {4, {10, 0, 0, 2}, 7440}, .is_alive = true}));
    passing = checked(1, "passing", HEALTH_PASSING);
    critical = checked(1, "critical", HEALTH_CRITICAL);
    foreign = checked(2, "foreign", HEALTH_CRITICAL);
    assert_false(proxy_is_lost(proxy, critical, now));
    assert_false(proxy_is_lost(proxy, foreign, now));
    meet(false, false); /* it has stopped for an upgrade */
    assert_false(proxy_is_lost(proxy, critical, now));
    meet(false, true);
    assert_true(proxy_is_lost(proxy, critical, now));
    assert_true(proxy_is_lost(proxy, foreign, now));
    assert_false(proxy_is_lost(proxy, passing, now));
}
