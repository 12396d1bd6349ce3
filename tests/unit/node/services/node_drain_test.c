/* node_drain_test.c: who waits for a drain is answered when no peer sends there any more. */
#include "service_net.h"

static enum status drain(struct net *net, uint32_t wait_ms)
{
    struct op op = {.kind = OP_SERVICE,
                    .service.step = SERVICE_DRAIN,
                    .service.id = slice_text("web-1"),
                    .service.is_enabled = true,
                    .wait_ms = wait_ms};

    return net_do(net, 0, &op)->status;
}

TEST(test_A4_every_peer_says_that_it_sends_nothing)
{
    struct net *net = net_formed(3, 3);

    service_put(net, 1, "web-1", CHECK_HTTP);
    net_run(net, 100);
    net->peers[2].requests = 1;
    assert_int_equal(drain(net, 1000), STATUS_BUSY);
    net->peers[2].requests = 0;
    assert_int_equal(drain(net, 1000), STATUS_OK);
    net->peers[0].requests = 1; /* its own count as well */
    assert_int_equal(drain(net, 1000), STATUS_BUSY);
    net_delete(net);
}

TEST(test_a_dead_peer_sends_nothing)
{
    struct net *net = net_formed(3, 3);

    service_put(net, 1, "web-1", CHECK_HTTP);
    net_run(net, 100);
    net->peers[2].requests = 1;
    net_kill(net, 2);
    assert_int_equal(drain(net, 60000), STATUS_OK);
    net_delete(net);
}

/* Whoever finds no place to wait is not told that it is over. */
TEST(test_A4_one_too_many_is_told_nothing_false)
{
    struct net *net = net_formed(3, 3);
    const struct op op = {.kind = OP_SERVICE,
                          .service.step = SERVICE_DRAIN,
                          .service.id = slice_text("web-1"),
                          .service.is_enabled = true,
                          .wait_ms = 60000};

    service_put(net, 1, "web-1", CHECK_HTTP);
    net_run(net, 100);
    net->peers[2].requests = 1;
    for (unsigned i = 0; i < 64; i++) {
        (void)net_ask(net, 0, &op);
        net_run(net, 1);
    }
    assert_int_equal(drain(net, 60000), STATUS_BUSY);
    net_delete(net);
}
