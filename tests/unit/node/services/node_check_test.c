/* node_check_test.c: who looks at an application, and what it takes to change a state. */
#include "service_net.h"

#include "services/node_service.h"

TEST(test_one_failure_is_none)
{
    struct net *net = net_formed(3, 3);

    service_put(net, 0, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    assert_int_equal(service_health(net, 2, "web-1"), HEALTH_PASSING);
    assert_int_equal(net->peers[1].looks + net->peers[2].looks, 0);
    net->peers[0].finds = 2;
    net_run(net, 1000);
    assert_int_equal(service_health(net, 2, "web-1"), HEALTH_PASSING);
    net_run(net, 1000);
    assert_int_equal(service_health(net, 2, "web-1"), HEALTH_CRITICAL);
    net->peers[0].finds = 0;
    net_run(net, 1010);
    assert_int_equal(service_health(net, 2, "web-1"), HEALTH_PASSING);
    net_delete(net);
}

TEST(test_others_look_while_home_is_dead)
{
    struct net *net = net_formed(5, 3);

    service_put(net, 0, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    net_kill(net, 0);
    for (unsigned ms = 0; ms < 30000; ms += 100) { /* the application runs on */
        net_run(net, 100);
        assert_int_equal(service_health(net, 4, "web-1"), HEALTH_PASSING);
    }
    assert_int_equal((net->peers[1].looks > 0) + (net->peers[2].looks > 0) +
                         (net->peers[3].looks > 0) + (net->peers[4].looks > 0),
                     3);
    for (unsigned i = 1; i < 5; i++)
        net->peers[i].finds = 2;
    net_run(net, 4000);
    assert_int_equal(service_health(net, 1, "web-1"), HEALTH_CRITICAL);
    net_boot(net, 0); /* and looks for itself again */
    net_run(net, 5000);
    assert_int_equal(service_health(net, 1, "web-1"), HEALTH_PASSING);
    net_delete(net);
}

TEST(test_substitutes_check_at_once_whatever_the_interval)
{
    struct net *net = net_formed(3, 3);

    service_put_every(net, 0, "web-1", CHECK_HTTP, 3600000);
    net_run(net, 1000);
    net_kill(net, 0);
    net_run(net, 15000);
    assert_int_equal(net->peers[1].looks, 1);
    assert_int_equal(net->peers[2].looks, 1);
    net_delete(net);
}

TEST(test_heartbeats_have_to_come)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SERVICE,
                    .service.step = SERVICE_BEAT,
                    .service.id = slice_text("web-1"),
                    .service.health = HEALTH_PASSING};

    service_put(net, 0, "web-1", CHECK_TTL);
    net_run(net, 10);
    assert_int_equal(service_health(net, 1, "web-1"), HEALTH_CRITICAL);
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(net_do(net, i % 3, &op)->status, STATUS_OK); /* any peer takes them */
        net_run(net, 900);
        assert_int_equal(service_health(net, 1, "web-1"), HEALTH_PASSING);
    }
    net_run(net, 200);
    assert_int_equal(service_health(net, 1, "web-1"), HEALTH_CRITICAL);
    assert_int_equal(net->peers[0].looks, 0);
    net_kill(net, 0);
    net_run(net, 10000);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_NOT_OWNER);
    net_delete(net);
}

TEST(test_a_heartbeat_may_follow_its_registration_at_once)
{
    struct net *net = net_formed(1, 1);
    struct op op = {.kind = OP_SERVICE,
                    .service = {.step = SERVICE_PUT, .id = slice_text("web-2")}};

    service_put(net, 0, "web-1", CHECK_TTL);
    op.service.record = catalog_at(node_catalog(net->peers[0].node), 0)->record;
    (void)net_ask(net, 0, &op);
    op.service = (struct op_service){.step = SERVICE_BEAT, .id = op.service.id};
    op.service.health = HEALTH_PASSING;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(service_health(net, 0, "web-2"), HEALTH_PASSING);
    net_delete(net);
}

TEST(test_a_restart_does_not_bring_back_the_initial_state)
{
    struct net *net = net_formed(3, 3);

    service_put_check(
        net, 0, "web-1",
        (struct service_check){.kind = CHECK_TTL, .interval_ms = 60000, .first = HEALTH_PASSING});
    net_run(net, 1000);
    net_kill(net, 1);
    net_boot(net, 1);
    net_run(net, 10000);
    assert_int_equal(service_health(net, 1, "web-1"), HEALTH_PASSING);
    net_run(net, 60000);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < 3; i++)
        net_boot(net, i);
    net_run(net, 10000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(service_health(net, i, "web-1"), HEALTH_CRITICAL);
    net_delete(net);
}

static uint64_t reported_at(struct net *net, unsigned index)
{
    const struct catalog *catalog = node_catalog(net->peers[index].node);

    return catalog_reported(catalog, catalog_at(catalog, 0));
}

/* Other peers end a Consul session only on a report that is newer than the session. */
TEST(test_a_state_that_all_peers_have_lost_is_reported_as_critical)
{
    struct net *net = net_formed(3, 3);
    uint64_t before;

    service_put_check(
        net, 0, "web-1",
        (struct service_check){.kind = CHECK_TTL, .interval_ms = 60000, .first = HEALTH_PASSING});
    net_run(net, 1000);
    before = reported_at(net, 1);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 5000);
    assert_int_equal(service_health(net, 0, "web-1"), HEALTH_PASSING); /* the others remember */
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < 3; i++)
        net_boot(net, i);
    net_run(net, 5000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(service_health(net, i, "web-1"), HEALTH_CRITICAL);
        assert_true(reported_at(net, i) > before);
    }
    net_delete(net);
}

TEST(test_the_answer_to_a_heartbeat_shows_its_effect)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SERVICE,
                    .service.step = SERVICE_BEAT,
                    .service.id = slice_text("web-1"),
                    .service.health = HEALTH_PASSING};

    service_put(net, 0, "web-1", CHECK_TTL);
    net_run(net, 10);
    assert_int_equal(service_health(net, 1, "web-1"), HEALTH_CRITICAL);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK); /* this peer only passes it on */
    assert_int_equal(service_health(net, 1, "web-1"), HEALTH_PASSING);
    op.service.health =
        HEALTH_CRITICAL; /* the first of two that it takes: the answer comes all the same */
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_an_application_that_still_starts_is_looked_at_soon)
{
    struct net *net = net_formed(1, 1);

    net->peers[0].finds = 2; /* it does not listen yet */
    service_put_every(net, 0, "web-1", CHECK_HTTP, 60000);
    net_run(net, 5000);
    assert_in_range(net->peers[0].looks, 3, 4);
    net->peers[0].finds = 0;
    net_run(net, 5000);
    assert_int_equal(service_health(net, 0, "web-1"), HEALTH_PASSING);
    net->peers[0].finds = 2;
    net->peers[0].looks = 0;
    net_run(net, 59000); /* it has started once */
    assert_in_range(net->peers[0].looks, 0, 1);
    net_delete(net);
}

/* The catalog's number after a heartbeat that says why the instance is ill, long after the last. */
static uint64_t changed_by(struct net *net, const char *why)
{
    struct op op = {.kind = OP_SERVICE,
                    .service.step = SERVICE_BEAT,
                    .service.id = slice_text("web-1"),
                    .service.output = slice_text(why),
                    .service.health = HEALTH_CRITICAL};

    net_run(net, 11000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    return catalog_changed(node_catalog(net->peers[0].node), SLICE_NONE);
}

TEST(test_a_reason_with_other_numbers_is_no_news)
{
    struct net *net = net_formed(1, 1);
    uint64_t before;

    service_put_every(net, 0, "web-1", CHECK_TTL, 600000);
    before = changed_by(net, "port 80 after 0 ms: refused");
    assert_int_equal(changed_by(net, "port 80 after 1 ms: refused"), before);
    assert_int_equal(changed_by(net, "port 80 after 12 ms: refused"), before);
    assert_true(changed_by(net, "port 80 after 12 ms: reset") > before);
    before = changed_by(net, "HTTP/1.1 500 Oh 12:30");
    assert_int_equal(changed_by(net, "HTTP/1.1 500 Oh 9:45"), before);
    assert_true(changed_by(net, "HTTP/1.1 503 Oh 9:45") > before);
    net_delete(net);
}

/* The peer was paused during a probe. A late result must not find a check that may be freed. */
TEST(test_a_probe_that_is_repeated_is_no_longer_awaited)
{
    struct net *net = net_formed(1, 1);
    struct net_peer *peer = &net->peers[0];

    service_put(net, 0, "web-1", CHECK_HTTP);
    for (uint32_t looks = peer->looks, i = 0; i < 3; i++) {
        net->now += INSTANT_S(60);
        net_step(net, peer, &(struct event){.kind = EVENT_TIMER});
        assert_int_equal(peer->looks, ++looks);
    }
    assert_int_equal(peer->node->state.services->asked.count, 1);
    net_delete(net);
}
