/* node_service_test.c: every peer knows what registered at one, whatever it slept through. */
#include "service_net.h"

static void all_say(struct net *net, int health)
{
    for (unsigned i = 0; i < net->count; i++)
        assert_int_equal(service_health(net, i, "web-1"), health);
}

TEST(test_everybody_knows_what_registers_anywhere)
{
    struct net *net = net_formed(3, 3);

    service_put(net, 1, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    all_say(net, HEALTH_PASSING);
    assert_int_equal(service_do(net, 2, SERVICE_HOLD, "web-1", true), STATUS_OK);
    net_run(net, 100);
    all_say(net, HEALTH_CRITICAL);
    assert_int_equal(service_do(net, 0, SERVICE_HOLD, "web-1", false), STATUS_OK);
    assert_int_equal(service_do(net, 0, SERVICE_DRAIN, "web-1", true), STATUS_OK);
    net_run(net, 100);
    all_say(net, HEALTH_PASSING);
    assert_int_equal(catalog_at(node_catalog(net->peers[1].node), 0)->flags, SERVICE_DRAINING);
    service_put(net, 1, "web-1", CHECK_HTTP); /* who registers again stays as he is */
    assert_int_equal(catalog_at(node_catalog(net->peers[1].node), 0)->flags, SERVICE_DRAINING);
    assert_int_equal(service_do(net, 2, SERVICE_REMOVE, "web-1", false), STATUS_OK);
    net_run(net, 100);
    all_say(net, -1);
    assert_int_equal(service_do(net, 2, SERVICE_REMOVE, "web-1", false), STATUS_MISSING);
    net_delete(net);
}

static unsigned load_at(struct net *net, unsigned index)
{
    return catalog_at(node_catalog(net->peers[index].node), 0)->load;
}

TEST(test_everybody_knows_how_busy_it_is_for_a_minute)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SERVICE,
                    .service.step = SERVICE_LOAD,
                    .service.id = slice_text("web-1"),
                    .service.load_percent = 75};
    uint64_t changed;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_MISSING);
    service_put(net, 1, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    assert_int_equal(load_at(net, 2), LOAD_UNKNOWN);
    changed = catalog_changed(node_catalog(net->peers[2].node), SLICE_NONE);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 100);
    assert_int_equal(load_at(net, 0), 75);
    assert_int_equal(load_at(net, 2), 75);
    assert_int_equal(catalog_changed(node_catalog(net->peers[2].node), SLICE_NONE), changed);
    service_put(net, 1, "web-1", CHECK_HTTP); /* again */
    net_run(net, 58000);
    assert_int_equal(load_at(net, 2), 75);
    net_run(net, 3000);
    assert_int_equal(load_at(net, 2), LOAD_UNKNOWN);
    net_delete(net);
}

TEST(test_who_slept_learns_all_of_it)
{
    struct net *net = net_formed(3, 3);

    service_put(net, 1, "web-0", CHECK_HTTP);
    service_put(net, 1, "web-2", CHECK_HTTP);
    net_run(net, 1000);
    net_kill(net, 2);
    service_put(net, 1, "web-1", CHECK_HTTP);
    assert_int_equal(service_do(net, 0, SERVICE_REMOVE, "web-0", false), STATUS_OK);
    net_run(net, 2000);
    net_boot(net, 2);
    net_run(net, 50);
    assert_true(service_health(net, 2, "web-2") >= 0); /* from its disk */
    net_run(net, 3000);
    all_say(net, HEALTH_PASSING);
    assert_int_equal(service_health(net, 2, "web-2"), HEALTH_PASSING);
    assert_int_equal(service_health(net, 2, "web-0"), -1);
    assert_int_equal(catalog_digest(node_catalog(net->peers[2].node)),
                     catalog_digest(node_catalog(net->peers[0].node)));
    net_delete(net);
}

TEST(test_A2_what_went_stays_away_when_all_restart)
{
    struct net *net = net_formed(3, 3);

    service_put(net, 1, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    assert_int_equal(service_do(net, 0, SERVICE_REMOVE, "web-1", false), STATUS_OK);
    net_run(net, 1000);
    for (unsigned i = 0; i < net->count; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < net->count; i++)
        net_boot(net, i);
    net_run(net, 3000);
    all_say(net, -1);
    net_delete(net);
}

TEST(test_A2_a_registration_after_a_restart_outranks_the_removal_that_it_missed)
{
    struct net *net = net_formed(3, 3);

    service_put(net, 1, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    net_kill(net, 1);
    net_run(net, 15000);
    net_kill(net, 0);
    net_boot(net, 0); /* its HLC is now ahead */
    net_run(net, 500);
    assert_int_equal(service_do(net, 0, SERVICE_REMOVE, "web-1", false), STATUS_OK);
    net_run(net, 500);
    net_kill(net, 0);
    net_kill(net, 2);
    net_boot(net, 1);
    net_run(net, 500);
    service_put(net, 1, "web-1", CHECK_HTTP);
    net_boot(net, 0);
    net_boot(net, 2);
    net_run(net, 5000);
    all_say(net, HEALTH_PASSING);
    net_delete(net);
}

TEST(test_an_id_at_two_peers_needs_its_peer)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SERVICE,
                    .service.step = SERVICE_REMOVE,
                    .service.id = slice_text("web-1"),
                    .service.peer = slice_text("peer-1")};

    service_put(net, 0, "web-1", CHECK_HTTP);
    service_put(net, 1, "web-1", CHECK_HTTP);
    net_run(net, 100);
    assert_int_equal(service_do(net, 2, SERVICE_REMOVE, "web-1", false), STATUS_CONFLICT);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(service_do(net, 2, SERVICE_REMOVE, "web-1", false), STATUS_OK);
    net_delete(net);
}

TEST(test_everybody_has_the_routes)
{
    struct net *net = net_formed(3, 3);
    uint8_t record[256];
    struct writer out = writer_over(record, sizeof(record));
    struct op op = {.kind = OP_SERVICE,
                    .service.step = SERVICE_ROUTE,
                    .service.id = slice_text("shop"),
                    .service.is_enabled = true};

    route_write(&(struct route){.service = slice_text("shop"), .path = slice_text("/")}, &out);
    op.service.record = writer_done(&out);
    assert_true(net_do(net, 0, &op)->is_created);
    net_run(net, 100);
    assert_int_equal(catalog_routes(node_catalog(net->peers[2].node)), 1);
    op.service.is_enabled = false;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_MISSING);
    net_run(net, 100);
    assert_int_equal(catalog_routes(node_catalog(net->peers[0].node)), 0);
    net_delete(net);
}

TEST(test_a_conditional_registration_replaces_only_what_was_read)
{
    struct net *net = net_formed(3, 3);
    uint64_t home = catalog_external_home(slice_text("db"));
    struct op op = {
        .kind = OP_SERVICE,
        .service = {.id = slice_text(CATALOG_NODE_ID), .home = home, .known_change = 1}};
    uint8_t record[64];
    struct writer out = writer_over(record, sizeof record);

    service_write(&(struct service){.name = slice_text(CATALOG_NODE_SERVICE),
                                    .address = slice_text("db.example")},
                  &out);
    op.service.record = writer_done(&out);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 100);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_PRECONDITION);
    op.service.known_change = catalog_external(node_catalog(net->peers[1].node), home)->stamp;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_PRECONDITION);
    assert_int_equal(catalog_count(node_catalog(net->peers[1].node)), 0);
    net_delete(net);
}

TEST(test_A2_a_home_that_lost_its_store_keeps_its_old_registrations)
{
    struct net *net = net_formed(3, 3);
    uint8_t record[CATALOG_MARK_SIZE];
    struct message_service mark;

    service_put(net, 1, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    net_kill(net, 1);
    store_memory_delete(net->peers[1].memory);
    net->peers[1].memory = store_memory_new(1u << 30);
    net_boot(net, 1);
    mark = catalog_mark(net->peers[0].node->clock.last, record);
    assert_int_equal(catalog_take(net->peers[1].node->catalog, &mark), STATUS_OK);
    net_run(net, 10000);
    assert_int_equal(service_health(net, 0, "web-1"), HEALTH_PASSING);
    net_delete(net);
}

TEST(test_a_change_on_a_full_disk_is_saved_later)
{
    struct net *net = net_formed(1, 3);

    service_put(net, 0, "web-1", CHECK_HTTP);
    net->peers[0].commit = STATUS_NO_SPACE;
    assert_int_equal(service_do(net, 0, SERVICE_REMOVE, "web-1", false), STATUS_NO_SPACE);
    net_run(net, 15000);
    net->peers[0].commit = STATUS_OK;
    net_run(net, 15000);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 1000);
    all_say(net, -1);
    net_delete(net);
}

TEST(test_a_forgotten_peer_leaves_the_catalog_with_its_last_instance)
{
    struct net *net = net_formed(3, 3);
    const struct catalog *catalog = node_catalog(net->peers[0].node);
    const struct catalog_peer *peer = catalog_peer(catalog, id_prefix(&net->peers[2].identity.id));
    struct op forget = {.kind = OP_FORGET,
                        .forget.id = slice_of(net->peers[2].identity.id.bytes, NODE_ID_SIZE)};

    service_put(net, 2, "a", CHECK_HTTP);
    net_run(net, 1000);
    net_kill(net, 2);
    net_run(net, 30000);
    assert_false(peer->is_alive || peer->is_removed);
    assert_int_equal(net_do(net, 1, &forget)->status, STATUS_OK);
    net_run(net, 5000);
    assert_false(catalog_peer_is_gone(catalog, peer));
    assert_int_equal(service_do(net, 0, SERVICE_REMOVE, "a", false), STATUS_OK);
    assert_true(catalog_peer_is_gone(catalog, peer));
    net_delete(net);
}

TEST(test_the_instances_of_a_forgotten_peer_stay_critical_after_a_restart)
{
    struct net *net = net_formed(3, 3);
    struct op forget = {.kind = OP_FORGET,
                        .forget.id = slice_of(net->peers[2].identity.id.bytes, NODE_ID_SIZE)};
    struct op beat = {
        .kind = OP_SERVICE,
        .service = {.step = SERVICE_BEAT, .id = slice_text("a"), .health = HEALTH_PASSING}};

    service_put_every(net, 2, "a", CHECK_TTL, 600000);
    assert_int_equal(net_do(net, 2, &beat)->status, STATUS_OK);
    net_run(net, 2000);
    assert_int_equal(service_health(net, 0, "a"), HEALTH_PASSING);
    net_kill(net, 2);
    net_run(net, 20000);
    assert_int_equal(net_do(net, 0, &forget)->status, STATUS_OK);
    net_run(net, 5000);
    net_kill(net, 0);
    net_kill(net, 1);
    net_boot(net, 0);
    for (unsigned ms = 0; ms < 3000; ms += 10) {
        net_run(net, 10);
        assert_int_not_equal(service_health(net, 0, "a"), HEALTH_PASSING);
    }
    assert_int_equal(service_health(net, 0, "a"), HEALTH_CRITICAL);
    net_delete(net);
}
