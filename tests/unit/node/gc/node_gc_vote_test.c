/* node_gc_vote_test.c: our vote is durable before it is said, and said of sound questions only. */
#include "gc_net.h"

TEST(test_no_word_before_the_promise_is_durable)
{
    struct net *net = gc_formed(3);

    gc_deleted(net, 4);
    net_run(net, 3000);
    net->peers[1].is_held = true; /* its promise stays on the way */
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 4000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(gc_left(net, i), 4);
    net->peers[1].is_held = false;
    net_run(net, 20000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(gc_left(net, i), 0);
    net_delete(net);
}

TEST(test_questions_that_are_none_raise_no_number)
{
    struct net *net = gc_formed(3);
    struct node *node = net->peers[1].node;
    uint32_t partition = gc_partition(net, "k0");
    uint8_t room[STORE_KEY_SIZE_MAX], items[48] = {9};
    struct slice row_key = node_row_key(node, slice_text("n"), slice_text("k0"), room);
    struct message ask = {.kind = MESSAGE_GC_ASK};

    ask.gc_ask = (struct message_gc_ask){.partition = (uint16_t)partition,
                                         .number = 1,
                                         .layout = node_layout(node),
                                         .from = row_key,
                                         .until = row_key,
                                         .items = slice_of(items, 48)}; /* out of order */
    gc_hand(net, 1, 0, &ask);
    ask.gc_ask.items = slice_of(items, 23); /* no whole item */
    gc_hand(net, 1, 0, &ask);
    ask.gc_ask.items = slice_of(items + 24, 24);
    ask.gc_ask.layout ^= 1; /* of another layout */
    gc_hand(net, 1, 0, &ask);
    ask.gc_ask.layout ^= 1;
    ask.gc_ask.number = 0; /* not above ours */
    gc_hand(net, 1, 0, &ask);
    ask.gc_ask.number = 1;
    ask.gc_ask.partition = 9; /* there are eight */
    gc_hand(net, 1, 0, &ask);
    net_run(net, 500);
    assert_int_equal(sync_ballot(node->sync, partition)->number, 0);
    ask.gc_ask.partition = (uint16_t)partition;
    gc_hand(net, 1, 0, &ask);
    net_run(net, 500);
    assert_int_equal(sync_ballot(node->sync, partition)->number, 1);
    net_delete(net);
}

/* Asks peer 1 for its vote about "k0", of which there is nothing. */
static void ask_vote(struct net *net, uint32_t number)
{
    struct node *node = net->peers[1].node;
    uint8_t room[STORE_KEY_SIZE_MAX], items[24] = {0};
    struct slice row_key = node_row_key(node, slice_text("n"), slice_text("k0"), room);
    struct message ask = {.kind = MESSAGE_GC_ASK};
    uint8_t bytes[SYNC_BALLOT_SIZE_MAX];
    struct writer ballot = writer_over(bytes, sizeof(bytes));

    sync_ballot_write(&(struct sync_ballot){.stamp = 1000}, &ballot);
    ask.gc_ask = (struct message_gc_ask){.partition = (uint16_t)gc_partition(net, "k0"),
                                         .number = number,
                                         .ballot = writer_done(&ballot),
                                         .layout = node_layout(node),
                                         .from = row_key,
                                         .until = row_key,
                                         .items = slice_of(items, sizeof(items))};
    gc_hand(net, 1, 0, &ask);
    net_run(net, 500);
}

TEST(test_D1_a_round_that_failed_leaves_only_its_number)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "k0");
    const struct sync_ballot *ballot = sync_ballot(net->peers[1].node->sync, partition);
    struct message none = {.kind = MESSAGE_GC_DROP,
                           .gc_drop = {.partition = (uint16_t)partition, .number = 1}};

    ask_vote(net, 1);
    assert_int_equal(ballot->confirmed, 1);
    assert_int_equal(ballot->stamp, 1000);
    gc_hand(net, 1, 2, &none); /* not of who asked */
    assert_int_equal(ballot->confirmed, 1);
    gc_hand(net, 1, 0, &none);
    assert_int_equal(ballot->number, 1);
    assert_int_equal(ballot->confirmed, 0);
    assert_int_equal(ballot->stamp, 0);
    net->peers[1].is_held = true; /* the promise is on its way to the disk */
    ask_vote(net, 2);
    none.gc_drop.number = 2;
    gc_hand(net, 1, 0, &none);
    assert_int_equal(ballot->number, 1);
    net->peers[1].is_held = false;
    net_run(net, 2000);
    assert_int_equal(ballot->number, 2);
    assert_int_equal(ballot->confirmed, 0);
    net_kill(net, 1);
    net_boot(net, 1);
    net_run(net, 2000);
    ballot = sync_ballot(net->peers[1].node->sync, partition);
    assert_int_equal(ballot->number, 2);
    assert_int_equal(ballot->confirmed, 0);
    net_delete(net);
}
