/* node_route_test.c: changes of one route at several peers. */
#include "net.h"

#include "catalog.h"

static const struct catalog_instance *route_at(struct net *net, unsigned index)
{
    return catalog_find(node_catalog(net->peers[index].node), ROUTE_HOME, slice_text("shop"));
}

/* Points the route at a service. A patch is derived from the version that the peer has. */
static ticket route_ask(struct net *net, unsigned index, const char *service, bool is_patch)
{
    uint8_t record[256];
    struct writer out = writer_over(record, sizeof(record));
    struct op op = {.kind = OP_SERVICE,
                    .service = {.step = SERVICE_ROUTE,
                                .id = slice_text("shop"),
                                .known_change = is_patch ? route_at(net, index)->stamp : 0,
                                .is_enabled = true}};

    route_write(&(struct route){.service = slice_text(service), .path = slice_text("/")}, &out);
    op.service.record = writer_done(&out);
    return net_ask(net, index, &op);
}

static bool route_has(struct net *net, unsigned index, const char *service)
{
    return slice_equal(route_read(&route_at(net, index)->service).service, slice_text(service));
}

static bool has_succeeded(const struct net *net, ticket request)
{
    return net->answered[request % NET_ANSWERS] != 0;
}

static struct net *net_with_route(void)
{
    struct net *net = net_formed(3, 3);

    (void)route_ask(net, 0, "old", false);
    net_run(net, 100);
    return net;
}

static void isolate(struct net *net, unsigned index, bool is_cut)
{
    for (unsigned other = 0; other < 3; other++)
        net->cut[index][other] = net->cut[other][index] = is_cut && other != index;
}

TEST(test_of_two_concurrent_patches_only_the_one_that_stays_succeeds)
{
    for (unsigned lead_ms = 0; lead_ms < 8; lead_ms++) {
        struct net *net = net_with_route();
        ticket first = route_ask(net, 0, "a", true), second;
        bool is_derived;

        net_run(net, lead_ms);
        is_derived = route_has(net, 1, "a");
        second = route_ask(net, 1, "b", true);
        net_run(net, 100);
        assert_true(has_succeeded(net, route_has(net, 2, "a") ? first : second));
        assert_int_equal(has_succeeded(net, first) + has_succeeded(net, second), 1 + is_derived);
        net_delete(net);
    }
}

TEST(test_concurrent_replacements_all_succeed)
{
    static const char *const services[] = {"a", "b", "c"};
    struct net *net = net_with_route();
    ticket requests[3];

    for (unsigned i = 0; i < 3; i++)
        requests[i] = route_ask(net, i / 2, services[i], false);
    net_run(net, 100);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(has_succeeded(net, requests[i]));
        assert_int_equal(route_at(net, i)->stamp, route_at(net, 0)->stamp);
    }
    net_delete(net);
}

TEST(test_a_peer_that_has_missed_a_change_does_not_undo_it)
{
    struct net *net = net_with_route();
    ticket request;

    net->delay_ms = 50;
    (void)route_ask(net, 0, "a", true);
    while (!route_has(net, 0, "a"))
        net_run(net, 1);
    assert_true(route_has(net, 2, "old"));
    request = route_ask(net, 2, "b", true);
    net_run(net, 2000);
    assert_false(has_succeeded(net, request));
    assert_true(route_has(net, 1, "a"));
    net_delete(net);
}

TEST(test_a_peer_that_is_cut_off_still_changes_routes)
{
    struct net *net = net_with_route();
    ticket request;

    net->is_silent = true;
    isolate(net, 2, true);
    request = route_ask(net, 2, "b", true);
    net_run(net, 1100);
    assert_true(has_succeeded(net, request));
    isolate(net, 2, false);
    net_run(net, 10000);
    assert_true(route_has(net, 0, "b"));
    net_delete(net);
}
