/* catalog_route_test.c: routes of the proxy among what everybody knows. */
#include "test.h"

#include "catalog_told.h"

static enum status tell(struct catalog *catalog, const char *id, const struct route *route,
                        uint64_t stamp)
{
    uint8_t record[512];
    struct writer out = writer_over(record, sizeof(record));
    struct message_service told = {.home = ROUTE_HOME, .id = slice_text(id), .stamp = stamp};

    route_write(route, &out);
    assert_false(out.is_full);
    told.record = writer_done(&out);
    return catalog_take(catalog, &told);
}

TEST(test_a_route_comes_back_as_it_was)
{
    const struct route said = {.service = slice_text("shop"),
                               .host = slice_text("shop.example"),
                               .path = slice_text("/api"),
                               .key = slice_text("X-User"),
                               .policy = ROUTE_KEY,
                               .cache = UINT64_C(5) << 32,
                               .is_sticky = true};
    struct catalog *catalog = catalog_new();
    struct route route;

    assert_int_equal(tell(catalog, "a", &said, 1), STATUS_OK);
    assert_int_equal(catalog_routes(catalog), 1);
    route = route_read(&catalog_route(catalog, 0)->service);
    assert_true(slice_equal(route.service, said.service) && slice_equal(route.host, said.host));
    assert_true(slice_equal(route.path, said.path) && slice_equal(route.key, said.key));
    assert_int_equal(route.policy, ROUTE_KEY);
    assert_true(route.is_sticky);
    assert_int_equal(route.cache, said.cache);
    catalog_delete(catalog);
}

TEST(test_a_route_is_no_instance)
{
    const struct route said = {.service = slice_text("web"), .path = slice_text("/")};
    struct catalog *catalog = catalog_new();
    struct told told = told_service(1, "web-1", "web", 10);
    struct message_service gone;
    uint64_t changed;

    assert_int_equal(told_to(catalog, &told), STATUS_OK);
    changed = catalog_changed(catalog, slice_text("web"));
    assert_int_equal(tell(catalog, "a", &said, 11), STATUS_OK);
    assert_int_equal(catalog_count(catalog), 1);
    assert_int_equal(catalog_changed(catalog, slice_text("web")), changed);
    gone = (struct message_service){.home = ROUTE_HOME,
                                    .id = slice_text("a"),
                                    .stamp = 12,
                                    .flags = SERVICE_GONE,
                                    .record = catalog_route(catalog, 0)->record};
    assert_int_equal(catalog_take(catalog, &gone), STATUS_OK);
    assert_int_equal(catalog_routes(catalog), 0);
    assert_int_equal(catalog_count(catalog), 1);
    assert_int_equal(catalog_all(catalog), 2); /* remembered */
    catalog_delete(catalog);
}

TEST(test_a_route_that_is_stored_under_a_placeholder_has_its_service)
{
    struct writer meta = writer_local(128);
    struct route route;

    service_meta_write("service", slice_text("shop"), &meta);
    service_meta_write("site", slice_text("0123456789abcdef"), &meta);
    route = route_read(
        &(struct service){.name = slice_text("_needs-a-newer-peer"), .meta = writer_done(&meta)});
    assert_true(slice_equal(route.service, slice_text("shop")));
    assert_true(slice_equal(route.deployment, slice_text("0123456789abcdef")));
}

TEST(test_networks_have_a_family_and_an_exact_prefix)
{
    static const char *const invalid[] = {
        "", "/8", "10.0.0.0/", "10.0.0.1/8", "10.0.0.0/33", "::/129", "10.0.0.0/x", "a.test"};
    const struct address four = {.family = 4, .ip = {10, 0, 1, 255}},
                         six = {.family = 6, .ip = {1}};
    struct route_network network;

    for (unsigned i = 0; i < sizeof invalid / sizeof invalid[0]; i++)
        assert_false(route_network_parse(slice_text(invalid[i]), &network));
    assert_true(route_network_parse(slice_text("10.0.0.0/23"), &network));
    assert_true(route_network_has(&network, &four));
    assert_true(route_network_parse(slice_text("10.0.0.0/24"), &network));
    assert_false(route_network_has(&network, &four));
    assert_true(route_network_parse(slice_text("0.0.0.0/0"), &network));
    assert_true(route_network_has(&network, &four) && !route_network_has(&network, &six));
    assert_true(route_network_parse(slice_text("::/0"), &network));
    assert_true(!route_network_has(&network, &four) && route_network_has(&network, &six));
}

TEST(test_policies_have_names)
{
    enum route_policy policy;

    for (unsigned i = 0; i < ROUTE_POLICIES; i++) {
        assert_true(route_policy_read(slice_text(route_policy_text(i)), &policy));
        assert_int_equal(policy, i);
    }
    assert_false(route_policy_read(slice_text("best"), &policy));
}
