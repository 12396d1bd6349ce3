/* node_full_test.c: what clients are told, and what is written later, when the disk is full. */
#include "net.h"
#include "room.h"

/* Lets everything due happen but in steps, until the ticket is answered. */
static void turn_until(struct net *net, ticket asked)
{
    for (unsigned ms = 0; ms < NET_FOREVER && net->reply.ticket != asked; ms++) {
        net->now += INSTANT_MS(1);
        while (net->reply.ticket != asked && net_turn(net))
            ;
    }
    assert_int_equal(net->reply.ticket, asked);
}

TEST(test_D8_a_write_that_found_no_room_may_come_with_the_next)
{
    struct net *net = net_formed(1, 3);
    struct net_peer *peer = &net->peers[0];
    struct op first = net_op(OP_PUT, "k", "a"), second = net_op(OP_PUT, "k", "b");
    uint32_t count, partition = node_partition_of(peer->node, first.ns, first.key);
    struct hash16 counted, scanned;
    ticket asked, last;

    peer->is_held = true;
    asked = net_ask(net, 0, &first);
    last = net_ask(net, 0, &second);
    peer->is_held = false;
    peer->commit = STATUS_NO_SPACE;
    turn_until(net, asked);
    assert_true(net->reply.status != STATUS_OK);
    assert_int_equal(net->reply.outcome, OUTCOME_UNKNOWN); /* the second holds it as well */
    peer->commit = STATUS_OK;
    turn_until(net, last);
    assert_int_equal(net->reply.status, STATUS_OK);
    counted = node_fingerprint(peer->node, partition, &count);
    assert_int_equal(count, 1);
    net_run(net, 2000);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 100);
    scanned = node_fingerprint(peer->node, partition, &count);
    assert_memory_equal(&counted, &scanned, sizeof(counted));
    net_delete(net);
}

/* The rows a peer asks to be written may use what is kept free only for deletes. */
static bool uses_reserve(struct net *net, const struct op *op)
{
    const struct net_item *item = NULL;

    net->peers[0].is_held = true;
    (void)net_ask(net, 0, op);
    for (uint32_t at = net->first; at != net->last; at++)
        if (net->items[at % NET_ITEMS]->kind == NET_STORED)
            item = net->items[at % NET_ITEMS];
    assert_non_null(item);
    net->peers[0].is_held = false;
    for (uint32_t i = 1; i < item->count; i++)
        assert_true(item->rows[i].may_use_reserve || !item->rows[0].may_use_reserve);
    return item->rows[0].may_use_reserve;
}

TEST(test_S4_deletes_may_use_the_reserve)
{
    struct net *net = net_formed(1, 3);
    struct op put = net_op(OP_PUT, "k", "v"), gone = net_op(OP_DELETE, "k", NULL);

    net_run(net, 2000);
    net_freeze_sequences(net);
    assert_false(uses_reserve(net, &put));
    net_run(net, 100);
    gone.kv.context = slice_of(net->reply.context, net->reply.context_size);
    assert_true(gone.kv.context.size > 0);
    assert_true(uses_reserve(net, &gone));
    net_delete(net);
}

/* Without a single write of a client. */
TEST(test_a_full_disk_is_known_until_it_has_room)
{
    struct net *net = net_formed(3, 3);
    struct op ask = {.kind = OP_CLUSTER};

    assert_int_equal(net_metric(net, 2, METRIC_STORE_READ_ONLY), 0);
    net->peers[2].is_full = true;
    for (unsigned i = 0; i < 10; i++) {
        net_run(net, 8000);
        assert_int_equal(net_metric(net, 2, METRIC_STORE_READ_ONLY), 1);
    }
    assert_int_equal(net_do(net, 2, &ask)->status, STATUS_OK);
    assert_true(net->reply.cluster.is_read_only);
    assert_int_equal(net_do(net, 0, &ask)->status, STATUS_OK); /* and whoever looks elsewhere */
    assert_false(net->reply.cluster.is_read_only);
    assert_int_equal(net->reply.cluster.full_count, 1);
    assert_string_equal(net->reply.cluster.full[0].text, "peer-2");
    assert_int_equal(net->traces[TRACE_STORE_FULL], 1); /* one line, however long it lasts */
    assert_int_equal(net->traces[TRACE_STORE_ROOM], 0);
    assert_int_equal(net_put(net, 2, "k", "v")->status, STATUS_OK); /* the others take it */
    net->peers[2].is_full = false;
    net_run(net, 8000);
    assert_int_equal(net_metric(net, 2, METRIC_STORE_READ_ONLY), 0);
    assert_int_equal(net->traces[TRACE_STORE_ROOM], 1);
    assert_int_equal(net_do(net, 0, &ask)->status, STATUS_OK);
    assert_int_equal(net->reply.cluster.full_count, 0);
    net_delete(net);
}

TEST(test_a_write_at_a_full_peer_replaces_the_value_that_its_disk_refused)
{
    struct net *net = net_formed(3, 3);
    struct op get = net_op(OP_GET, "k", NULL);

    net_run(net, 30000); /* until all peers have compared their rows after the start */
    net->peers[2].is_full = true;
    assert_int_equal(net_put(net, 0, "k", "old")->status, STATUS_OK);
    net_run(net, 5);
    assert_int_equal(net_put(net, 2, "k", "new")->status, STATUS_OK);
    get.kv.has_siblings = true;
    assert_int_equal(net_do(net, 1, &get)->status, STATUS_OK);
    assert_int_equal(net->reply.values, 1);
    assert_string_equal(net->reply.bodies[0], "new");
    net_delete(net);
}

TEST(test_lists_that_found_no_room_are_written_later)
{
    struct net *net = net_formed(1, 3);
    struct net_peer *peer = &net->peers[0];
    struct store memory = store_memory_ports(peer->memory);
    struct store_pin pin = {0};

    net_run(net, 3000);
    peer->node->state.persist->incarnation_kept = 77;
    node_persist_soon(peer->node);
    peer->commit = STATUS_NO_SPACE;
    net_run(net, 3000);
    peer->commit = STATUS_OK;
    net_run(net, 3000);
    assert_int_equal(memory.get(memory.context, STORE_SYS, slice_text("incarnation"), &pin),
                     STATUS_OK);
    assert_int_equal(pin.value.data[pin.value.size - 1], 77);
    memory.release(memory.context, &pin);
    net_delete(net);
}

TEST(test_a_scrape_of_a_read_only_store_does_not_make_the_disk_full)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;

    node->is_read_only = true;
    assert_int_equal(net_metric(net, 0, METRIC_STORE_READ_ONLY), 1);
    node->is_read_only = false;
    assert_false(node->is_full);
    assert_int_equal(net_metric(net, 0, METRIC_STORE_READ_ONLY), 0);
    net_delete(net);
}
