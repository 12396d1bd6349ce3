/* node_successor_test.c: a reinstalled machine's registrations replace its former ones. */
#include "service_net.h"

#include "room.h"

/* Peer 1 registers "a", which the dead peer 2 also has. Returns how many instances remain. */
static uint32_t remaining(bool has_same_name, bool has_same_address)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[1].node;
    struct catalog_peer old;
    uint32_t count;

    service_put(net, 2, "a", CHECK_HTTP);
    service_put(net, 2, "b", CHECK_HTTP);
    net_run(net, 1000);
    net_kill(net, 2);
    net_run(net, 30000);
    old = *catalog_peer(node->catalog, id_prefix(&net->peers[2].identity.id));
    if (has_same_name)
        old.name = catalog_peer(node->catalog, node->self)->name;
    if (has_same_address)
        old.address = catalog_peer(node->catalog, node->self)->address;
    assert_true(catalog_meet(node->catalog, &old));
    service_put(net, 1, "a", CHECK_HTTP);
    net_run(net, 1000);
    assert_false(catalog_find(node->catalog, node->self, slice_text("a"))->flags & SERVICE_GONE);
    count = catalog_count(node_catalog(net->peers[0].node));
    net_delete(net);
    return count;
}

TEST(test_a_registration_replaces_that_of_the_machines_former_peer)
{
    assert_int_equal(remaining(true, true), 2);
    assert_int_equal(remaining(true, false), 3);
    assert_int_equal(remaining(false, true), 3);
}
