/* node_gc_level_test.c: copies of the time before a drop bring nothing back. */
#include "gc_net.h"

#include "gc/node_gc_impl.h"

/* A PUT_OBJ of key k0, read under the number `gc`, with a value written at `stamp`. */
static void hand_copy(struct net *net, unsigned index, uint32_t gc, uint64_t stamp)
{
    static struct crdt_object object;
    struct crdt_value value = {.kind = CRDT_VALUE, .body = slice_text("old"), .body_size = 3};
    uint8_t room[256];
    struct writer out = writer_over(room, sizeof(room));
    struct message put = {.kind = MESSAGE_PUT_OBJ};

    crdt_object_clear(&object);
    assert_int_equal(crdt_object_write(&object, NULL, 77, stamp, &value), STATUS_OK);
    assert_int_equal(crdt_object_encode(&object, &out), STATUS_OK);
    put.put_obj = (struct message_put_obj){.layout = node_layout(net->peers[index].node),
                                           .ns = slice_text("n"),
                                           .key = slice_text("k0"),
                                           .object = writer_done(&out),
                                           .gc = gc};
    gc_hand(net, index, 0, &put);
    net_run(net, 20);
}

static void hand_old(struct net *net, unsigned index, uint32_t gc)
{
    hand_copy(net, index, gc, 1000);
}

TEST(test_D4_a_copy_read_before_the_drop_is_refused)
{
    struct net *net = gc_formed(3);
    uint32_t number;

    gc_deleted(net, 1);
    net_run(net, 3000);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 6000);
    assert_int_equal(gc_left(net, 2), 0);
    number = sync_ballot(net->peers[2].node->sync, gc_partition(net, "k0"))->number;
    assert_true(number > 0);
    hand_old(net, 2, number - 1);
    assert_int_equal(net->traces[TRACE_GC_STALE_COPY], 1);
    assert_int_equal(net->peers[2].node->keys, 0);
    /* Not even beside a newer row: it would come back as a sibling. */
    assert_int_equal(net_put(net, 0, "k0", "new")->status, STATUS_OK);
    net_run(net, 100);
    hand_old(net, 2, number - 1);
    assert_int_equal(net->traces[TRACE_GC_STALE_COPY], 2);
    assert_int_equal(net_value(net, 2, "k0")->values, 1);
    hand_old(net, 2, number);
    assert_int_equal(net->traces[TRACE_GC_STALE_COPY], 2);
    net_delete(net);
}

/* Its copies would be refused, and where the third owner is away as well nobody could read a key
 * until every row was counted. */
TEST(test_an_owner_that_counts_its_rows_raises_its_number)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "k0"), number;
    uint8_t room[SYNC_BALLOT_SIZE_MAX];
    struct writer out = writer_over(room, sizeof(room));
    struct message level = {.kind = MESSAGE_GC_LEVEL};
    struct sync_ballot theirs;
    struct node *node;

    assert_int_equal(net_put(net, 0, "k0", "v")->status, STATUS_OK);
    net_kill(net, 2);
    net_void_checkpoint(net, 2);
    net_boot(net, 2);
    node = net->peers[2].node;
    for (unsigned ms = 0; ms < NET_FOREVER && node->phase != NODE_OPEN; ms++)
        net_run(net, 1);
    assert_false(node_is_counted(node));
    number = sync_ballot(node->sync, partition)->number;
    theirs = *sync_ballot(net->peers[0].node->sync, partition);
    theirs.number = number + 1; /* and no row was dropped under it */
    sync_ballot_write(&theirs, &out);
    level.gc_level.partition = (uint16_t)partition;
    level.gc_level.ballot = writer_done(&out);
    gc_hand(net, 2, 0, &level);
    assert_false(node_is_counted(node));
    assert_int_equal(sync_ballot(node->sync, partition)->number, number + 1);
    net_delete(net);
}

/* Gives two replicas the GC epoch of a round in which the third did not vote. */
static void collected_without(struct net *net, unsigned absent)
{
    for (unsigned i = (absent + 1) % 3; i != absent; i = (i + 1) % 3)
        for (uint32_t p = 0; p < 8; p++) {
            struct sync_ballot ballot = {.number = 500,
                                         .confirmed = 500,
                                         .stamp = net->peers[i].node->clock.last,
                                         .count = 2};

            ballot.owners[0].id8 = gc_id(net, (absent + 1) % 3);
            ballot.owners[1].id8 = gc_id(net, (absent + 2) % 3);
            sync_ballot_set(net->peers[i].node->sync, p, &ballot);
        }
}

TEST(test_D4_an_owner_that_missed_rounds_pulls_its_rows_anew)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "kept");
    struct op get = net_op(OP_GET, "kept", NULL);

    assert_int_equal(net_put(net, 0, "kept", "v")->status, STATUS_OK);
    net_run(net, 3000);
    hand_old(net, 2, 0); /* only it holds what the others dropped */
    collected_without(net, 2);
    net_run(net, 20000);
    assert_true(net->traces[TRACE_GC_PURGED] > 0);
    assert_false(net->peers[2].node->is_recovering);
    assert_int_equal(sync_ballot(net->peers[2].node->sync, partition)->number, 500);
    get.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, 2, &get)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_value(net, i, "k0")->status, STATUS_MISSING);
    net_delete(net);
}

/* The older disk still has "old", which the others have collected. */
TEST(test_D4_a_recovering_coordinator_bases_no_write_on_a_collected_value)
{
    for (unsigned is_rewritten = 0; is_rewritten < 2; is_rewritten++) {
        struct net *net = gc_formed(3);
        struct op op = net_op(OP_PUT, "k0", is_rewritten ? NULL : "new");
        unsigned stale = 0;
        struct place_owners owners =
            place_owners(net->peers[0].node->place, gc_partition(net, "k0"));

        while (gc_id(net, stale) != owners.peers[0].id8) /* the sequencer */
            stale++;
        hand_old(net, stale, 0);
        collected_without(net, stale);
        if (is_rewritten) {
            assert_int_equal(net_put(net, (stale + 1) % 3, "k0", "new")->status, STATUS_OK);
            op.kv.ttl_ms = 600000;
            op.kv.retime = RETIME_CURRENT;
        } else {
            op.condition = CONDITION_ABSENT;
        }
        node_lack_all(net->peers[stale].node);
        assert_int_equal(net_do(net, stale, &op)->status, STATUS_OK);
        net_run(net, 20000);
        assert_int_equal(net_value(net, stale, "k0")->values, 1);
        assert_string_equal(net->reply.bodies[0], "new");
        net_delete(net);
    }
}

TEST(test_D1_an_increment_at_one_recovering_replica_survives_its_purge)
{
    struct net *net = gc_formed(3);
    struct op op = net_op(OP_UPDATE, "k0", NULL);

    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of("\0\0\0\0\0\0\0\1", 8);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    collected_without(net, 2);
    node_lack_all(net->peers[2].node);
    op.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    net_run(net, 20000);
    assert_int_equal(net_value(net, 0, "k0")->number, 2);
    net_delete(net);
}

/* Two halves gave each other up, met, and began the partition anew (node_gc_anew.c). */
TEST(test_D1_drops_of_another_time_purge_nothing)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "k0");
    struct sync *sync = net->peers[2].node->sync;
    struct sync_ballot high = {.number = 900, .confirmed = 900};

    hand_old(net, 2, 0); /* acknowledged in its half */
    collected_without(net, 2);
    for (unsigned i = 0; i < 2; i++) {
        struct sync_ballot ballot = *sync_ballot(net->peers[i].node->sync, partition);

        ballot.begun = 7;
        sync_ballot_set(net->peers[i].node->sync, partition, &ballot);
    }
    net_run(net, 20000);
    assert_int_equal(sync_ballot(sync, partition)->begun, 7);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_value(net, i, "k0")->status, STATUS_OK);
    sync_ballot_set(sync, partition, &high); /* or its half had collected more */
    net_run(net, 20000);
    assert_int_equal(sync_ballot(net->peers[0].node->sync, partition)->number, 900);
    assert_int_equal(sync_ballot(sync, partition)->confirmed, 0);
    assert_int_equal(sync_ballot(net->peers[0].node->sync, partition)->begun, 7);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_value(net, i, "k0")->status, STATUS_OK);
    net_delete(net);
}

/* It cannot begin anew while another owner is away. */
TEST(test_an_owner_of_an_earlier_time_answers_what_it_can)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "k0");
    char known[16] = "known";

    for (unsigned i = 0; gc_partition(net, known) != partition; i++)
        (void)snprintf(known, sizeof(known), "known%u", i);
    assert_int_equal(net_put(net, 0, known, "v")->status, STATUS_OK);
    net_run(net, 100);
    net_kill(net, 2);
    collected_without(net, 2);
    net_kill(net, 1);
    net_run(net, 20000); /* peer 0 knows it */
    hand_old(net, 0, 500);
    net_boot(net, 2);
    net_run(net, 10); /* it has joined, but has not received the hint yet */
    for (unsigned i = 0; i < 3; i += 2) {
        assert_string_equal(net_value(net, i, known)->bodies[0], "v");
        assert_string_equal(net_value(net, i, "k0")->bodies[0], "old");
    }
    assert_int_equal(sync_number(net->peers[2].node->sync, partition), 0);
    net_run(net, 20000); /* its rows are those of the other by now, so its number is */
    assert_int_equal(sync_number(net->peers[2].node->sync, partition), 500);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 0);
    net_delete(net);
}

TEST(test_an_owner_that_missed_a_promise_is_raised)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "k0");
    struct sync_ballot ballot = {.number = 4};

    assert_int_equal(net_put(net, 0, "k0", "v")->status, STATUS_OK);
    sync_ballot_set(net->peers[1].node->sync, partition, &ballot);
    net_run(net, 8000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(sync_ballot(net->peers[i].node->sync, partition)->number, 4);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 0);
    assert_int_equal(net_value(net, 2, "k0")->status, STATUS_OK);
    net_delete(net);
}

/* Tells a peer that others collected a partition up to `number`, all three since the first, what
 * was written until `stamp`. */
static void tell_drop(struct net *net, unsigned index, uint32_t partition, uint32_t number,
                      uint64_t stamp)
{
    struct sync_ballot ballot = {.number = number, .confirmed = number, .stamp = stamp, .count = 3};
    uint8_t room[SYNC_BALLOT_SIZE_MAX];
    struct writer out = writer_over(room, sizeof(room));
    struct message level = {.kind = MESSAGE_GC_LEVEL,
                            .gc_level = {.partition = (uint16_t)partition}};

    for (unsigned i = 0; i < 3; i++)
        ballot.owners[i].id8 = gc_id(net, i);
    sync_ballot_write(&ballot, &out);
    level.gc_level.ballot = writer_done(&out);
    for (unsigned i = 0; i < 3; i++)
        if (i != index)
            gc_hand(net, index, i, &level);
}

static void tell_number(struct net *net, unsigned index, uint32_t partition, uint32_t number)
{
    tell_drop(net, index, partition, number, net->peers[index].node->clock.last);
}

/* Simulator, profile `deletes`, seed 16: an owner that had been away was alone with the number of a
 * round that failed. The others purged what they had acknowledged without it. */
TEST(test_D1_a_purge_leaves_what_was_written_since)
{
    struct net *net = gc_formed(3);
    struct node *node = net->peers[2].node;
    uint64_t drop = node->clock.last;

    net_run(net, 2000);
    assert_true(node->clock.last > drop);
    hand_copy(net, 2, 0, node->clock.last);
    node_lack_all(node);
    tell_drop(net, 2, gc_partition(net, "k0"), 3, drop);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 1);
    net_run(net, 20000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_value(net, i, "k0")->status, STATUS_OK);
    net_delete(net);
}

TEST(test_Y8_a_lagging_replica_drops_the_old_version_that_it_has_retained)
{
    struct net *net = gc_formed(3);
    struct op history = {.kind = OP_SPACE_PUT,
                         .ns = slice_text("n"),
                         .space = {.history_ms = 3600000, .has_history = true}};
    struct op get = net_op(OP_GET, "k0", NULL);
    struct node *node = net->peers[2].node;
    uint64_t drop;

    assert_int_equal(net_do(net, 0, &history)->status, STATUS_OK);
    net_run(net, 12000);
    drop = node->clock.last - crdt_stamp_of(500);
    get.at = op_time_of(crdt_stamp_ms(drop));
    hand_copy(net, 2, 0, drop); /* the others have purged and collected it */
    hand_copy(net, 2, 0, node->clock.last);
    node_lack_all(node);
    tell_drop(net, 2, gc_partition(net, "k0"), 3, drop);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 1);
    net_run(net, 20000);
    assert_int_equal(net_value(net, 2, "k0")->status, STATUS_OK);
    assert_int_equal(net_do(net, 2, &get)->status, STATUS_MISSING);
    net_delete(net);
}

/* The page shows a row as it was before a commit. Dropping it would corrupt the partition's counts.
 */
TEST(test_a_purge_reads_a_row_again_that_was_written_meanwhile)
{
    struct net *net = gc_formed(3);
    struct node *node = net->peers[2].node;
    struct store memory = store_memory_ports(net->peers[2].memory);
    uint32_t partition = gc_partition(net, "k0");
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct store_row row = {.key = node_row_key(node, slice_text("n"), slice_text("k0"), buffer)};
    struct event page = {.loaded = {.status = STATUS_END, .rows = &row, .count = 1}};
    struct store_pin pin = {0};

    hand_old(net, 2, 0);
    node_lack_all(node);
    tell_drop(net, 2, partition, 3, node->clock.last);
    assert_int_equal(memory.get(memory.context, STORE_OBJ, row.key, &pin), STATUS_OK);
    row.value = pin.value;
    node->fx = &net->fx;
    node_gc_touch(node, partition, row.key);
    (void)node_gc_page(node, node_gc_round_of(node, partition), &page);
    assert_false(node_gc_is_dropping(node, partition));
    effects_reset(&net->fx);
    memory.release(memory.context, &pin);
    net_delete(net);
}

/* Simulator, profile `mix`, seed 257: one purge made every partition of a peer look old, two owners
 * purged the same one, and what only they had acknowledged was gone. */
TEST(test_D1_a_purge_makes_no_other_partition_old)
{
    struct net *net = gc_formed(3);
    struct node *node = net->peers[2].node;
    uint32_t partition = gc_partition(net, "kept");

    assert_int_equal(net_put(net, 0, "kept", "v")->status, STATUS_OK);
    net_run(net, 100);
    node_lack(node, partition ^ 1u); /* another partition was purged */
    tell_number(net, 2, partition, 3);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 0);
    assert_int_equal(sync_ballot(node->sync, partition)->number, 3);
    node_lack_all(node); /* the store is one of before: the drop may be missing here */
    tell_number(net, 2, partition, 4);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 1);
    net_delete(net);
}

/* A peer that restarts from an older disk has forgotten its votes. While it is still recovering,
 * it must not trust a ballot that names it, even for a partition that it has already pulled. */
TEST(test_D4_an_older_disk_purges_a_partition_that_it_has_already_pulled)
{
    struct net *net = gc_formed(3);
    struct node *node = net->peers[2].node;
    uint32_t partition = gc_partition(net, "k0");

    hand_old(net, 2, 0); /* the others have dropped this row */
    assert_int_equal(node->keys, 1);
    node_lack_all(node);
    node_lack_end(node, partition); /* this one was pulled */
    assert_false(node_lacks(node, partition));
    tell_number(net, 2, partition, 3);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 1);
    net_run(net, 20000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_value(net, i, "k0")->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_a_partition_that_awaits_its_purge_is_not_recovered_yet)
{
    struct net *net = gc_formed(3);
    struct node *node = net->peers[2].node;
    uint32_t partition = gc_partition(net, "k0");

    hand_old(net, 2, 0);
    node_lack_all(node);
    tell_number(net, 2, partition, 3);
    sync_outdate(node->sync, partition ^ 1u, 3);
    net_run(net, 1500);
    assert_false(node_lacks(node, partition ^ 2u));
    assert_true(node_lacks(node, partition ^ 1u));
    net_run(net, 5000); /* no further purge begins */
    assert_false(node->is_recovering);
    net_delete(net);
}

/* Two replicas have voted in a round that failed. The others have the only copies of a write, and
 * restart with damaged logs. With three replicas, the round's initiator is one of the latter. */
TEST(test_D1_peers_in_doubt_keep_their_rows_after_a_failed_round)
{
    for (unsigned count = 3; count <= 5; count += 2) {
        struct net *net = net_formed(count, (uint8_t)count);
        struct sync_ballot vote = {.number = 512, .confirmed = 512, .count = (uint8_t)count};

        net_run(net, 2000);
        vote.stamp = net->peers[0].node->clock.last;
        for (unsigned i = 0; i < count; i++)
            vote.owners[i].id8 = gc_id(net, i);
        for (unsigned i = 0; i < count; i++) {
            if (i < count / 2) {
                sync_ballot_set(net->peers[i].node->sync, gc_partition(net, "k0"), &vote);
                continue;
            }
            hand_old(net, i, 0);
            node_lack_all(net->peers[i].node);
        }
        net_run(net, 30000);
        assert_int_equal(net->traces[TRACE_GC_PURGED], 0);
        for (unsigned i = 0; i < count; i++) {
            assert_false(net->peers[i].node->is_recovering);
            assert_int_equal(net_value(net, i, "k0")->status, STATUS_OK);
        }
        net_delete(net);
    }
}

TEST(test_D1_nothing_is_purged_while_an_owner_is_suspect)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "kept");

    assert_int_equal(net_put(net, 0, "kept", "v")->status, STATUS_OK);
    net->peers[1].sleeps_until = net->now + INSTANT_S(60);
    for (unsigned ms = 0; ms < 3000 && node_member_rank(net->peers[2].node,
                                                        &net->peers[1].identity.id) != RANK_SUSPECT;
         ms += 50)
        net_run(net, 50);
    node_lack_all(net->peers[2].node);
    tell_number(net, 2, partition, 3);
    assert_int_equal(node_member_rank(net->peers[2].node, &net->peers[1].identity.id),
                     RANK_SUSPECT);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 0);
    net_delete(net);
}

TEST(test_D1_nothing_is_acknowledged_into_a_purge)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "kept");
    struct op put = net_op(OP_PUT, "kept", "new"), get = net_op(OP_GET, "kept", NULL);
    ticket asked;

    assert_int_equal(net_put(net, 0, "kept", "v")->status, STATUS_OK);
    net_run(net, 100);
    net->peers[2].is_held = true;
    node_lack_all(net->peers[2].node);
    tell_number(net, 2, partition, 3);
    net_run(net, 50);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 1);
    asked = net_ask(net, 2, &put);
    net_run(net, 200);
    assert_true(net->reply.ticket != asked);
    net->peers[2].is_held = false;
    net_run(net, 4000);
    assert_int_equal(net->reply.ticket, asked);
    assert_int_equal(net->reply.status, STATUS_OK);
    get.consistency = CONSISTENCY_ONE;
    for (unsigned i = 0; i < 3; i++)
        assert_string_equal(net_do(net, i, &get)->bodies[0], "new");
    net_delete(net);
}

/* Peers 1 and 2 acknowledge a delete. Peer 2 then lags, and peer 1 is down. */
TEST(test_D4_a_lagging_owner_keeps_the_only_reachable_tombstone)
{
    struct net *net = gc_formed(3);

    assert_int_equal(net_put(net, 0, "k0", "v")->status, STATUS_OK);
    net_run(net, 100);
    net_kill(net, 0);
    gc_delete(net, 1, "k0");
    net->peers[1].sleeps_until = net->now + INSTANT_S(60);
    net_run(net, 20000);
    net->peers[2].sleeps_until = net->now + INSTANT_S(2);
    net_boot(net, 0);
    net_run(net, 1000);
    collected_without(net, 2);
    for (unsigned i = 0; i < 10; i++) {
        net_run(net, 2000);
        assert_int_not_equal(net_value(net, 0, "k0")->status, STATUS_OK);
    }
    net_run(net, 60000);
    assert_int_equal(sync_number(net->peers[2].node->sync, gc_partition(net, "k0")), 500);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_value(net, i, "k0")->status, STATUS_MISSING);
    net_delete(net);
}

/* Otherwise it would pass the epoch on as one in which nothing was dropped. */
TEST(test_D4_an_owner_with_the_same_rows_adopts_the_whole_ballot)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "k0");
    const struct sync_ballot *ours = sync_ballot(net->peers[2].node->sync, partition);
    struct sync_ballot lagging = {0};

    assert_int_equal(net_put(net, 0, "k0", "v")->status, STATUS_OK);
    net_run(net, 100);
    net_kill(net, 1);
    net_run(net, 20000);
    sync_ballot_set(net->peers[0].node->sync, partition,
                    &(struct sync_ballot){.number = 500, .confirmed = 500, .stamp = 1000});
    net_run(net, 20000);
    assert_int_equal(ours->number, 500);
    assert_int_equal(sync_ballot_judge(&lagging, ours, 77, false), SYNC_BEHIND);
    assert_int_equal(ours->stamp, 1000);
    net_delete(net);
}

TEST(test_an_owner_that_cannot_catch_up_is_reported)
{
    static const struct op cluster = {.kind = OP_CLUSTER};
    struct net *net = gc_formed(3);
    struct sync_ballot ahead = {.number = 500, .confirmed = 500, .stamp = 2000};

    net_kill(net, 1);
    net_run(net, 20000);
    hand_old(net, 2, 0);
    sync_ballot_set(net->peers[0].node->sync, gc_partition(net, "k0"), &ahead);
    net_run(net, 20000);
    for (unsigned i = 0; i < 3; i += 2) {
        assert_int_not_equal(net_value(net, i, "k0")->status, STATUS_MISSING);
        assert_int_equal(net_do(net, i, &cluster)->cluster.partitions_unavailable, 1);
        assert_int_equal(net->reply.cluster.outage.recovering, 1);
    }
    net_boot(net, 1);
    net_run(net, 30000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_value(net, i, "k0")->status, STATUS_MISSING);
        assert_int_equal(net_do(net, i, &cluster)->cluster.outage.recovering, 0);
    }
    net_delete(net);
}

/* Simulator, profile `upkeep`, seed 280: the peer recovered but kept its old epoch. */
TEST(test_a_recovering_owner_adopts_the_epoch_while_one_of_five_is_down)
{
    struct net *net = net_formed(5, 5);
    uint32_t partition = gc_partition(net, "k0");
    struct node *node = net->peers[2].node;

    net_run(net, 2000);
    net_kill(net, 4);
    net_run(net, 20000);
    hand_old(net, 2, 0); /* the others have dropped this row */
    for (unsigned i = 0; i < 4; i++) {
        struct sync_ballot ballot = {.number = 500, .confirmed = 500, .stamp = node->clock.last};

        if (i != 2)
            sync_ballot_set(net->peers[i].node->sync, partition, &ballot);
    }
    node_lack_all(node);
    net_run(net, 20000);
    assert_false(node->is_recovering);
    assert_int_equal(sync_number(node->sync, partition), 500);
    assert_int_equal(net_value(net, 2, "k0")->status, STATUS_MISSING);
    assert_int_equal(net_put(net, 2, "k0", "new")->status, STATUS_OK);
    net_delete(net);
}

/* Peers 0, 1 and 3 are current and form a quorum of five. */
TEST(test_Q7_a_lagging_owner_catches_up_while_one_of_five_is_down)
{
    struct net *net = net_formed(5, 5);
    struct op shrink = {
        .kind = OP_SPACE_PUT,
        .ns = slice_text("_default"),
        .space = {.is_forced = true, .settings = {.set = SPACE_REPLICAS, .replicas = 3}}};
    struct op list = {.kind = OP_LIST, .ns = slice_text("n")};

    assert_int_equal(net_put(net, 0, "kept", "v")->status, STATUS_OK);
    net_kill(net, 4);
    net_run(net, 20000);
    hand_old(net, 2, 0); /* the others have dropped this row */
    for (unsigned i = 0; i < 4; i++) {
        struct node *node = net->peers[i].node;
        struct sync_ballot ballot = {.number = 500, .confirmed = 500, .stamp = node->clock.last};

        for (uint32_t p = 0; p < 8 && i != 2; p++)
            sync_ballot_set(node->sync, p, &ballot);
    }
    assert_int_equal(net_do(net, 0, &shrink)->status, STATUS_OK);
    net_run(net, 20000);
    assert_int_equal(place_replicas(net->peers[0].node->place, 0), 3);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(net_value(net, i, "k0")->status, STATUS_MISSING);
        assert_int_equal(net_do(net, i, &list)->status, STATUS_OK);
        assert_int_equal(net->reply.items, 1);
    }
    net_delete(net);
}

/* The purge's read misses the old row, but ends only after that row's commit. */
TEST(test_D4_a_purge_finds_a_row_that_was_committed_during_its_read)
{
    struct net *net = gc_formed(3);
    struct node *node = net->peers[2].node;
    uint32_t partition = gc_partition(net, "k0");
    struct net_item *read = NULL;

    net->peers[2].is_held = true;
    hand_old(net, 2, 0);
    node_lack_all(node);
    tell_number(net, 2, partition, 3);
    for (uint32_t i = net->first; i != net->last; i++) {
        struct net_item *item = net->items[i % NET_ITEMS];

        read = item->kind == NET_LOADED && item->peer == 2 ? item : read;
    }
    ensure(read);
    read->range.until = read->range.from;
    read->due += INSTANT_MS(10);
    net->peers[2].is_held = false;
    net_run(net, 50);
    assert_int_equal(sync_number(node->sync, partition), 3);
    assert_int_equal(node->keys, 0);
    net_delete(net);
}

/* Some of five replicas have voted in a round. The last two recover, and have the only copies of a
 * key. The third may be down at first. */
static void expect_after_votes(unsigned votes, bool has_older_disks, bool is_third_down,
                               enum status expected)
{
    struct net *net = net_formed(5, 5);
    struct sync_ballot vote = {.number = 512, .confirmed = 512, .count = 5};

    net_run(net, 2000);
    vote.stamp = net->peers[0].node->clock.last;
    for (unsigned i = 0; i < 5; i++)
        vote.owners[i].id8 = gc_id(net, i);
    if (is_third_down) {
        net_kill(net, 2);
        net_run(net, 20000);
    }
    for (unsigned i = 0; i < (is_third_down ? 2 : votes); i++)
        sync_ballot_set(net->peers[i].node->sync, gc_partition(net, "k0"), &vote);
    for (unsigned i = 3; i < 5; i++) {
        node_lack_all(net->peers[i].node);
        net->peers[i].node->is_outdated = has_older_disks;
    }
    hand_old(net, 3, 0); /* time passes, so both peers must be in doubt already */
    hand_old(net, 4, 0);
    if (is_third_down) {
        net_run(net, 30000);
        assert_int_equal(net->traces[TRACE_GC_PURGED], 0);
        net_boot(net, 2);
        while (!net->peers[2].node->is_booted)
            net_run(net, 1);
        if (votes == 3)
            sync_ballot_set(net->peers[2].node->sync, gc_partition(net, "k0"), &vote);
    }
    net_run(net, 30000);
    for (unsigned i = 0; i < 5; i++) {
        assert_false(net->peers[i].node->is_recovering);
        assert_int_equal(net_value(net, i, "k0")->status, expected);
    }
    net_delete(net);
}

TEST(test_D4_two_older_disks_yield_to_three_intact_replicas)
{
    expect_after_votes(3, true, false, STATUS_MISSING);
}

TEST(test_D4_two_older_disks_wait_for_the_third_vote)
{
    expect_after_votes(3, true, true, STATUS_MISSING);
    expect_after_votes(2, true, true, STATUS_OK);
}

TEST(test_D1_a_torn_log_does_not_yield_to_the_votes_of_a_failed_round)
{
    expect_after_votes(3, false, false, STATUS_OK);
}

/* Ends a recovery of peer 2 during which no purge could start. */
static void recover_unpurged(struct net *net, uint32_t partition)
{
    struct node *node = net->peers[2].node;

    node_lack_all(node);
    node_move_wake(node);
    sync_outdate(node->sync, partition, 3);
    net_run(net, 10000);
    assert_false(node->is_recovering);
}

static bool restarts_in_doubt(struct net *net)
{
    uint64_t recoveries = net->traces[TRACE_RECOVERED];

    net_kill(net, 2);
    net_boot(net, 2);
    net_run(net, 10000);
    return net->traces[TRACE_RECOVERED] > recoveries;
}

TEST(test_D4_a_partition_stays_outdated_when_the_recovery_ends)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "k0");

    hand_old(net, 2, 0);
    recover_unpurged(net, partition);
    tell_number(net, 2, partition, 3);
    assert_int_equal(net->traces[TRACE_GC_PURGED], 1);
    net_run(net, 20000);
    assert_false(restarts_in_doubt(net));
    net_delete(net);
}

TEST(test_D4_a_partition_stays_outdated_after_a_restart)
{
    for (unsigned is_older = 0; is_older < 2; is_older++) {
        struct net *net = gc_formed(3);

        net->peers[2].node->is_outdated = is_older;
        recover_unpurged(net, 0);
        assert_true(restarts_in_doubt(net));
        assert_int_equal(net->peers[2].node->is_outdated, is_older);
        net_delete(net);
    }
}

/* The coordinator of a failed round is peer 0, and all others except peer 2 have voted. Peer 2
 * starts with a torn log and the only copy of a key. */
static void expect_torn_log_to_stay(uint8_t count, bool is_coordinator_down)
{
    struct net *net = net_formed(count, count);
    struct sync_ballot vote = {.number = 512, .confirmed = 512, .count = count};
    uint32_t partition = gc_partition(net, "k0");

    assert_int_equal(net_put(net, 2, "other", "v")->status, STATUS_OK);
    net_run(net, 2000);
    net_kill(net, 2);
    if (is_coordinator_down)
        net_kill(net, 0);
    net_boot(net, 2);
    net_run(net, 20000);
    vote.stamp = net->peers[1].node->clock.last;
    for (unsigned i = 0; i < count; i++)
        vote.owners[i].id8 = gc_id(net, i);
    for (unsigned i = 1; i < count; i++)
        if (i != 2)
            sync_ballot_set(net->peers[i].node->sync, partition, &vote);
    if (!is_coordinator_down) { /* it has lost its disk, and adopts the ballot */
        struct message level = {.kind = MESSAGE_GC_LEVEL,
                                .gc_level.partition = (uint16_t)partition};
        uint8_t bytes[SYNC_BALLOT_SIZE_MAX];
        struct writer out = writer_over(bytes, sizeof(bytes));

        node_lack_all(net->peers[0].node);
        sync_ballot_write(&vote, &out);
        level.gc_level.ballot = writer_done(&out);
        gc_hand(net, 0, 1, &level);
        assert_int_equal(sync_ballot(net->peers[0].node->sync, partition)->confirmed, 512);
    }
    hand_old(net, 2, 0);
    node_lack_all(net->peers[2].node);
    net_run(net, 30000);
    if (is_coordinator_down)
        net_boot(net, 0);
    net_run(net, 30000);
    for (unsigned i = 0; i < count; i++)
        assert_int_equal(net_value(net, i, "k0")->status, STATUS_OK);
    net_delete(net);
}

TEST(test_D1_a_torn_log_does_not_yield_without_the_coordinator)
{
    expect_torn_log_to_stay(3, false);
    expect_torn_log_to_stay(5, true);
}
