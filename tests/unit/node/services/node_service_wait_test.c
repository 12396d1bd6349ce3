/* node_service_wait_test.c: who waits hears of its service, and of no other. */
#include "service_net.h"

static ticket wait_for(struct net *net, unsigned index, const char *name, uint32_t ms)
{
    struct op op = {.kind = OP_SERVICE, .service.step = SERVICE_WAIT, .wait_ms = ms};

    op.service.name = slice_text(name);
    op.service.known_change =
        catalog_changed(node_catalog(net->peers[index].node), op.service.name);
    return net_ask(net, index, &op);
}

static bool is_told(const struct net *net, ticket asked)
{
    return net->answered[asked % NET_ANSWERS] > 0;
}

TEST(test_a_waiter_hears_of_its_service)
{
    struct net *net = net_formed(3, 3);
    ticket web, db;

    service_put(net, 0, "web-1", CHECK_HTTP);
    net_run(net, 2000);
    web = wait_for(net, 2, "WEB", 60000);
    db = wait_for(net, 2, "db", 5000);
    net_run(net, 2000);
    assert_false(is_told(net, web));
    net->peers[0].finds = 2;
    net_run(net, 2100);
    assert_true(is_told(net, web));
    assert_false(is_told(net, db));
    net_run(net, 1000); /* its time is up */
    assert_true(is_told(net, db));
    net_delete(net);
}

TEST(test_the_death_of_a_peer_ends_a_wait_even_without_services)
{
    struct net *net = net_formed(3, 3);
    ticket nodes;

    net_run(net, 12000);
    nodes = wait_for(net, 0, "", 300000);
    net_run(net, 1000);
    assert_false(is_told(net, nodes));
    net_kill(net, 2);
    net_run(net, 30000);
    assert_true(is_told(net, nodes));
    net_delete(net);
}

TEST(test_who_knows_less_is_answered_at_once)
{
    struct net *net = net_formed(1, 1);
    struct op op = {.kind = OP_SERVICE, .service.step = SERVICE_WAIT, .wait_ms = 60000};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK); /* a number of another peer */
    net_delete(net);
}

/* Nobody may take a peer that has just started for a cluster without services. */
TEST(test_who_knows_nothing_yet_says_so)
{
    static const char *const seeds[] = {"2"};
    struct net *net = net_new(1, 3, seeds);
    struct op op = {.kind = OP_SERVICE, .service.step = SERVICE_WAIT};

    net_opened(net, 0);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_NOT_READY);
    net_delete(net);
}

/* Check results are not stored, so its own catalog would show the instance as critical. */
TEST(test_a_restarted_peer_refuses_lookups_until_it_has_compared_its_catalog)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SERVICE, .service.step = SERVICE_WAIT};

    service_put(net, 1, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 200);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < net->count; i++)
        net_kill(net, i);
    net_boot(net, 0);
    net_run(net, 9000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_NOT_READY);
    net_run(net, 1100);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_delete(net);
}
