/* node_remote_test.c: routes, instances, drains and proxy state across cells. */
#include "bucket.h"
#include "cell_net.h"
#include "service_net.h"

static const struct op lookup = {
    .kind = OP_SERVICE,
    .service = {.step = SERVICE_WAIT, .name = {(const uint8_t *)"web", 3}, .is_global = true}};

static const struct catalog *catalog_of(struct net *net, unsigned index)
{
    return node_catalog(net->peers[index].node);
}

static void cut_other_cells(struct net *net, unsigned peer, bool is_cut)
{
    for (unsigned i = 0; i < net->count; i++)
        for (unsigned k = 0; k < net->count; k++)
            net->cut[i][k] =
                is_cut && node_is_in_cell(net->peers[peer].node, &net->peers[i].identity.id) !=
                              node_is_in_cell(net->peers[peer].node, &net->peers[k].identity.id);
}

/* Returns how a peer sees web-1 after a lookup; -1: it does not. */
static int look_up(struct net *net, unsigned index)
{
    assert_int_equal(net_do(net, index, &lookup)->status, STATUS_OK);
    assert_false(net->reply.lacks_cell);
    return service_health(net, index, "web-1");
}

static void route_change(struct net *net, unsigned index, bool is_on)
{
    uint8_t record[256];
    struct writer out = writer_over(record, sizeof(record));
    struct op op = {.kind = OP_SERVICE,
                    .service = {.step = SERVICE_ROUTE, .id = slice_text("r"), .is_enabled = is_on}};

    route_write(&(struct route){.service = slice_text("web"), .cache = 1000}, &out);
    op.service.record = writer_done(&out);
    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
}

static void assert_routes(struct net *net, unsigned count)
{
    for (unsigned i = 0; i < net->count; i++)
        assert_int_equal(catalog_routes(catalog_of(net, i)), count);
}

TEST(test_A5_routes_belong_to_all_cells)
{
    struct net *net = cell_net_parted();

    route_change(net, 0, true);
    net_run(net, 100);
    assert_routes(net, 1);
    cut_other_cells(net, 0, true);
    route_change(net, cell_other(net, 0), false);
    net_run(net, 10000);
    assert_int_equal(catalog_routes(catalog_of(net, 0)), 1);
    cut_other_cells(net, 0, false);
    net_run(net, 40000); /* only the periodic comparison can repair this */
    assert_routes(net, 0);
    net_delete(net);
}

static void register_at(struct net *net, unsigned index, uint64_t home, const char *id,
                        const char *address)
{
    uint8_t record[256];
    struct writer out = writer_over(record, sizeof(record));
    struct op op = {.kind = OP_SERVICE,
                    .service = {.step = SERVICE_PUT, .id = slice_text(id), .home = home}};

    service_write(&(struct service){.name = slice_text("web"), .address = slice_text(address)},
                  &out);
    op.service.record = writer_done(&out);
    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
}

TEST(test_A5_external_nodes_belong_to_all_cells)
{
    struct net *net = cell_net_parted();
    uint64_t home = catalog_external_home(slice_text("db"));

    cut_other_cells(net, 0, true);
    register_at(net, 0, home, CATALOG_NODE_ID, "10.0.0.9");
    register_at(net, 0, home, "web-1", "");
    net_run(net, 10000);
    cut_other_cells(net, 0, false);
    net_run(net, 40000);
    for (unsigned i = 0; i < net->count; i++)
        assert_int_equal(service_health(net, i, "web-1"), HEALTH_PASSING);
    assert_int_equal(service_do(net, cell_other(net, 0), SERVICE_REMOVE, "web-1", false),
                     STATUS_OK);
    net_run(net, 100);
    assert_int_equal(service_health(net, 0, "web-1"), -1);
    net_delete(net);
}

TEST(test_A5_a_lookup_asks_the_other_cells)
{
    struct net *net = cell_net_parted();
    unsigned other = cell_other(net, 0);
    struct op remove = {.kind = OP_SERVICE,
                        .service = {.step = SERVICE_REMOVE, .id = slice_text("web-1")}};
    struct address address;

    service_put(net, 0, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    assert_int_equal(service_health(net, other, "web-1"), -1); /* nothing has needed it */
    for (unsigned i = 0; i < net->count; i++) {
        assert_int_equal(look_up(net, i), HEALTH_PASSING);
        assert_int_equal(catalog_peer_count(catalog_of(net, i)), net->count);
    }
    address = catalog_address(catalog_of(net, other), catalog_at(catalog_of(net, other), 0));
    assert_memory_equal(address.ip, net->peers[0].node->config.addresses[0].ip, 4);
    assert_int_equal(net_do(net, other, &remove)->status, STATUS_MISSING);

    net->peers[0].finds = 2;
    net_run(net, 3000);
    assert_int_equal(look_up(net, other), HEALTH_CRITICAL);
    assert_int_equal(net->peers[other].looks, 0); /* a copy is not checked */
    assert_int_equal(service_do(net, 0, SERVICE_REMOVE, "web-1", false), STATUS_OK);
    net_run(net, 20);
    assert_int_equal(look_up(net, other), -1);
    net_run(net, 125000);
    assert_true(catalog_peer_count(catalog_of(net, other)) < net->count); /* unused copies go */
    net_delete(net);
}

TEST(test_A5_a_silent_cell_is_reported)
{
    struct net *net = cell_net_parted();
    unsigned other = cell_other(net, 0);
    struct op db = lookup;
    instant before;

    db.service.name = slice_text("db");
    service_put(net, 0, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    assert_int_equal(look_up(net, other), HEALTH_PASSING);
    assert_true(node_knows_other_cells(net->peers[other].node));
    cut_other_cells(net, 0, true);
    net_run(net, 6000);
    assert_int_equal(net_do(net, other, &db)->status, STATUS_UNREACHABLE);
    assert_false(node_knows_other_cells(net->peers[other].node));
    net_run(net, 100);
    before = net->now;
    assert_int_equal(net_do(net, other, &lookup)->status, STATUS_OK); /* the last known list */
    assert_true(net->reply.lacks_cell && net->now - before < INSTANT_MS(500));
    cut_other_cells(net, 0, false);
    net_run(net, 15000);
    assert_int_equal(net_do(net, other, &db)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_A5_a_blocking_query_sees_a_change_in_another_cell)
{
    struct net *net = cell_net_parted();
    unsigned other = cell_other(net, 0);
    struct op wait = lookup;
    ticket asked;

    assert_int_equal(look_up(net, other), -1);
    wait.wait_ms = 600000;
    wait.service.known_change = catalog_changed(catalog_of(net, other), lookup.service.name);
    asked = net_ask(net, other, &wait);
    net_run(net, 5000);
    assert_int_equal(net->answered[asked % NET_ANSWERS], 0);
    service_put(net, 0, "web-1", CHECK_HTTP);
    net_run(net, 2000);
    assert_true(net->answered[asked % NET_ANSWERS] > 0);
    assert_true(service_health(net, other, "web-1") >= 0);
    net_delete(net);
}

/* The other cell used to keep such an instance for ever, with its last health. */
TEST(test_A5_an_instance_from_before_the_split_has_one_cell)
{
    struct net *net;

    net_cell_max = 4;
    net = net_formed(8, 1);
    assert_int_equal(node_cell_view(net->peers[0].node), 0);
    service_put(net, 0, "web-1", CHECK_HTTP);
    cell_await(net, 1);
    net_run(net, 2000);
    assert_int_equal(look_up(net, cell_other(net, 0)), HEALTH_PASSING);
    assert_int_equal(service_do(net, 0, SERVICE_REMOVE, "web-1", false), STATUS_OK);
    net_run(net, 100);
    for (unsigned i = 0; i < net->count; i++)
        assert_int_equal(look_up(net, i), -1);
    net_delete(net);
}

TEST(test_A4_a_drain_waits_for_the_proxies_of_other_cells)
{
    struct net *net = cell_net_parted();
    const struct op drain = {
        .kind = OP_SERVICE,
        .service = {.step = SERVICE_DRAIN, .id = slice_text("web-1"), .is_enabled = true},
        .wait_ms = 1500};

    for (unsigned i = 0; i < net->count; i += 2)
        net->peers[i].node->config.reads_catalog = true;
    service_put(net, 0, "web-1", CHECK_HTTP);
    net_run(net, 4000);
    for (unsigned i = 0; i < net->count; i += 2)
        assert_int_equal(service_health(net, i, "web-1"), HEALTH_PASSING);
    assert_int_equal(net_do(net, 0, &drain)->status, STATUS_OK);
    for (unsigned i = 0; i < net->count; i += 2)
        assert_int_equal(catalog_at(catalog_of(net, i), 0)->flags, SERVICE_DRAINING);
    for (unsigned i = 0; i < net->count; i++) {
        net->peers[i].requests = 1;
        assert_int_equal(net_do(net, 0, &drain)->status, STATUS_BUSY);
        net->peers[i].requests = 0;
        net_run(net, 1000);
    }
    net_delete(net);
}

static void spend(struct net *net, unsigned index, struct spent row)
{
    net_step(net, &net->peers[index], &(struct event){.kind = EVENT_SPENT, .spent = {&row, 1}});
    net_run(net, 100);
}

TEST(test_cache_invalidations_and_rate_limits_cover_all_cells)
{
    struct net *net = cell_net_parted();
    unsigned other = cell_other(net, 0);
    uint64_t name = net->peers[other].node->self + 1;

    net->spent_count = 0;
    spend(net, 0, (struct spent){.name = 70});
    net_run(net, 3000);
    assert_int_equal(net->spent_count, net->count - 1);

    spend(net, 0, (struct spent){.name = name, .rate = 1, .requests = 10});
    spend(net, other, (struct spent){.name = name, .rate = 1, .requests = 20});
    assert_in_range(net->spent.level / BUCKET_REQUEST, 29, 30);

    route_change(net, 0, true);
    net_run(net, 100);
    for (unsigned i = 0; i < net->count; i++)
        net->peers[i].cache_flushes = 0;
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 5000);
    assert_true(net->peers[other].cache_flushes > 0);
    net_delete(net);
}
