/* node_resize_test.c: changes of the replication factor of namespaces that hold keys. */
#include "gc_net.h"

#include "kv/node_request.h"

#define KEYS 24u

static enum status resize_ask(struct net *net, unsigned index, const char *ns, uint8_t replicas,
                              bool is_forced)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(ns),
                    .space = {.is_forced = is_forced,
                              .settings = {.set = SPACE_REPLICAS, .replicas = replicas}}};

    return net_do(net, index, &op)->status;
}

static unsigned resize_shown(struct net *net, unsigned index, const char *ns)
{
    struct space_settings settings;

    node_space_settings(net->peers[index].node, slice_text(ns), &settings);
    return settings.replicas;
}

static void resize_expect_keys(struct net *net, unsigned index)
{
    char key[16];

    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_value(net, index, key)->status, STATUS_OK);
    }
}

static uint64_t resize_copies(struct net *net)
{
    uint64_t copies = 0;

    for (unsigned i = 0; i < net->count; i++)
        copies += net->peers[i].node ? net->peers[i].node->keys : 0;
    return copies;
}

static const struct net_reply *resize_jobs(struct net *net, const char *peer, bool cancels)
{
    return net_do(net, 0,
                  &(struct op){.kind = OP_JOBS,
                               .jobs = {.peer = slice_text(peer), .cancels_resize = cancels}});
}

static const struct result_job *resize_job(const struct net_reply *reply)
{
    for (uint32_t i = 0; i < reply->job_count; i++)
        if (reply->jobs[i].kind == JOB_REPLICAS)
            return &reply->jobs[i];
    return NULL;
}

static void resize_forget(struct net *net, unsigned subject)
{
    const struct node_id *id = &net->peers[subject].identity.id;
    struct op op = {.kind = OP_FORGET, .forget.id = slice_of(id->bytes, sizeof(id->bytes))};

    net_kill(net, subject);
    net_run(net, 20000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
}

/* Starts a change of the default at peer 1 that cannot finish while peer 0 does not copy. */
static struct net *resize_stalled(void)
{
    struct net *net = net_formed(5, 3);

    net_fill(net, 5, KEYS);
    node_moves_pause(net->peers[0].node, true);
    assert_int_equal(resize_ask(net, 1, "_default", 4, true), STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(place_resizing(net->peers[2].node->place).replicas, 4);
    return net;
}

TEST(test_the_default_changes_and_survives_a_restart)
{
    static const uint8_t steps[] = {5, 1, 3};
    struct net *net = net_formed(5, 3);

    net_fill(net, 5, KEYS);
    for (unsigned i = 0; i < sizeof(steps); i++) {
        assert_int_equal(resize_ask(net, i, "_default", steps[i], true), STATUS_OK);
        net_run(net, 20000);
        assert_int_equal(resize_copies(net), KEYS * steps[i]);
        net_kill(net, 4);
        net_boot(net, 4); /* its configuration still says 3 */
        net_run(net, 3000);
        assert_int_equal(resize_shown(net, 4, "n"), steps[i]);
        resize_expect_keys(net, 4);
    }
    net_delete(net);
}

TEST(test_other_namespaces_change_only_on_request)
{
    struct net *net = net_formed(5, 3);
    struct op put = net_op(OP_PUT, "k", "v");
    const struct net_reply *reply = &net->reply;

    net_fill(net, 5, KEYS);
    assert_int_equal(resize_ask(net, 0, "fixed", 3, false), STATUS_OK);
    assert_int_equal(resize_ask(net, 0, "alone", 4, false), STATUS_OK);
    assert_int_equal(resize_ask(net, 0, "n", 5, false), STATUS_MISMATCH);
    assert_int_equal(reply->space_count, 2);
    assert_string_equal(reply->spaces[0].name, "_default");
    assert_string_equal(reply->spaces[1].name, "fixed");
    assert_int_equal(resize_ask(net, 0, "_default", 2, false), STATUS_MISMATCH);
    assert_string_equal(reply->spaces[2].name, "n");
    assert_int_equal(place_factors(net->peers[0].node->place), 0);
    put.ns = slice_text("alone");
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    assert_int_equal(resize_ask(net, 0, "alone", 3, false), STATUS_OK);
    net_run(net, 5000);
    assert_int_equal(resize_ask(net, 0, "n", 2, true), STATUS_OK);
    net_run(net, 5000);
    assert_int_equal(resize_shown(net, 3, "fixed"), 2);
    assert_int_equal(resize_shown(net, 3, "alone"), 3);
    /* A new namespace gets what it asks for, although the classes have other factors by now. */
    for (uint8_t replicas = 1; replicas <= REPLICAS_MAX; replicas++) {
        assert_int_equal(resize_ask(net, 1, "new", replicas, false), STATUS_OK);
        net_run(net, 5000);
        assert_int_equal(resize_shown(net, 2, "new"), replicas);
        assert_int_equal(resize_shown(net, 2, "alone"), 3);
    }
    resize_expect_keys(net, 2);
    net_delete(net);
}

TEST(test_keys_are_counted_once_while_extra_copies_exist)
{
    struct net *net = net_formed(3, 3);
    struct op list = {.kind = OP_SPACE_LIST, .space.with_sizes = true};
    unsigned estimates = 0;

    net_fill(net, 3, KEYS);
    assert_int_equal(resize_ask(net, 0, "_default", 1, true), STATUS_OK);
    for (unsigned i = 0; i < 1000; i++) {
        const struct net_reply *reply = net_do(net, 1, &list);

        assert_string_equal(reply->spaces[1].name, "n");
        if (resize_shown(net, 0, "n") == 1 && reply->is_counting && estimates++ > 1)
            assert_in_range(reply->spaces[1].keys, KEYS - 2, KEYS + 2);
        net_run(net, 3);
    }
    assert_true(estimates > 2);
    net_delete(net);
}

TEST(test_a_write_that_only_a_former_replica_has_survives)
{
    struct net *net = net_formed(5, 5);
    char key[16];

    for (unsigned i = 0; i < 5; i++) {
        gc_on(net, i);
        net->cut[i][4] = net->cut[4][i] = i != 4;
    }
    net_run(net, 20000);
    for (unsigned i = 0; i < KEYS; i++) {
        struct op put;

        (void)snprintf(key, sizeof(key), "k%u", i);
        put = net_op(OP_PUT, key, "v");
        put.consistency = CONSISTENCY_ONE;
        assert_int_equal(net_do(net, 4, &put)->status, STATUS_OK);
    }
    assert_int_equal(resize_ask(net, 0, "_default", 3, true), STATUS_OK);
    net_run(net, 10000);
    for (unsigned i = 0; i < 4 * KEYS; i++) {
        (void)snprintf(key, sizeof(key), "gone%u", i);
        assert_int_equal(net_put(net, 0, key, "v")->status, STATUS_OK);
        gc_delete(net, 0, key);
    }
    net_run(net, 20000);
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 60000);
    resize_expect_keys(net, 0);
    assert_int_equal(resize_copies(net), 3 * KEYS); /* the tombstones are gone too */
    net_delete(net);
}

TEST(test_a_change_waits_for_a_remaining_replica_that_lacks_writes)
{
    struct net *net = net_formed(5, 5);

    net->peers[4].is_held = true;
    net_fill(net, 1, KEYS);
    assert_int_equal(resize_ask(net, 1, "_default", 1, true), STATUS_OK);
    net_run(net, 5000);
    assert_int_equal(resize_shown(net, 2, "n"), 5);
    net->peers[4].is_held = false;
    net_run(net, 20000);
    assert_int_equal(resize_shown(net, 2, "n"), 1);
    resize_expect_keys(net, 4);
    net_delete(net);
}

TEST(test_a_damaged_copy_is_repaired_before_the_others_are_deleted)
{
    struct net *net = net_formed(3, 3);
    struct store memory = store_memory_ports(net->peers[1].memory);
    char key[16];

    net_fill(net, 3, KEYS);
    net_run(net, 2000);
    for (unsigned i = 0; i < KEYS; i++) {
        uint8_t room[STORE_KEY_SIZE_MAX];
        struct store_row row = {.family = STORE_OBJ, .value = slice_text("no record at all")};
        struct hash16 hash;

        (void)snprintf(key, sizeof(key), "k%u", i);
        hash = hash_key(net->peers[1].node->founding.hash_seed, slice_text("n"), slice_text(key));
        row.key = store_key_obj(place_prefix(net->peers[1].node->place, hash_key_prefix(&hash), 0),
                                slice_text("n"), slice_text(key), room);
        assert_int_equal(memory.apply(memory.context, &row, 1), STATUS_OK);
    }
    assert_int_equal(resize_ask(net, 0, "_default", 1, true), STATUS_OK);
    net_run(net, 20000);
    assert_int_equal(resize_shown(net, 0, "n"), 1);
    net_kill(net, 1); /* empties its cache */
    net_boot(net, 1);
    net_run(net, 3000);
    resize_expect_keys(net, 0);
    net_delete(net);
}

TEST(test_a_peer_with_a_full_disk_counts_as_down)
{
    struct net *net = net_formed(5, 3);

    net_fill(net, 5, KEYS);
    net->peers[4].is_full = true;
    net_run(net, 15000);
    assert_int_equal(resize_ask(net, 0, "_default", 1, true), STATUS_PERMISSION);
    assert_int_equal(resize_ask(net, 0, "_default", 5, true), STATUS_OK);
    net_run(net, 10000);
    assert_int_equal(resize_shown(net, 2, "n"), 5);
    net_delete(net);
}

TEST(test_a_recovering_peer_counts_as_down)
{
    struct net *net = net_formed(5, 3);
    const uint8_t partitions[] = {1};

    net->peers[0].node->fx = &net->fx;
    node_available_reported(net->peers[0].node, net->peers[4].node->self,
                            &(struct message_mesh){.facts = slice_of(partitions, 1)});
    assert_int_equal(resize_ask(net, 0, "_default", 2, true), STATUS_PERMISSION);
    assert_int_equal(resize_ask(net, 0, "_default", 5, true), STATUS_OK);
    net_delete(net);
}

TEST(test_a_change_stays_listed_while_its_coordinator_is_down)
{
    struct net *net = resize_stalled();

    net_kill(net, 1);
    assert_int_equal(resize_job(resize_jobs(net, "", false))->state, JOB_WAITING);
    assert_int_equal(resize_jobs(net, "peer-1", true)->status, STATUS_UNREACHABLE);
    assert_int_equal(resize_jobs(net, "peer-2", true)->status, STATUS_OK); /* it has no such job */
    net_delete(net);
}

TEST(test_a_change_that_is_not_safe_is_refused)
{
    struct net *net = net_formed(5, 3);

    net_kill(net, 4);
    net_run(net, 20000);
    assert_int_equal(resize_ask(net, 0, "_default", 2, true), STATUS_PERMISSION);
    assert_int_equal(place_factors(net->peers[0].node->place), 0);
    assert_int_equal(resize_ask(net, 0, "_default", 5, true), STATUS_OK);
    net_run(net, 5000);
    assert_int_equal(resize_shown(net, 2, "n"), 5);
    net_delete(net);
}

TEST(test_a_running_change_is_a_job_that_can_be_cancelled)
{
    struct net *net = resize_stalled();
    const struct result_job *job = resize_job(resize_jobs(net, "", false));
    char name[NAME_SIZE_MAX + 1] = "";

    assert_true(job && job->parts_done > 0 && job->parts_done < job->parts_total);
    assert_int_equal(job->parts_total, 4 * node_partitions(net->peers[0].node));
    memcpy(name, job->name.text, job->name.size);
    assert_int_equal(resize_ask(net, 2, "_default", 4, true), STATUS_OK);
    assert_int_equal(resize_ask(net, 2, "_default", 3, true), STATUS_BUSY);
    assert_int_equal(resize_ask(net, 2, "new", 4, false), STATUS_OK);
    assert_int_equal(resize_job(resize_jobs(net, name, true))->state, JOB_CANCELLED);
    node_moves_pause(net->peers[0].node, false);
    net_run(net, 20000);
    assert_null(resize_job(resize_jobs(net, "", false)));
    assert_int_equal(resize_shown(net, 2, "new"), 4);
    assert_int_equal(resize_shown(net, 2, "n"), 3);
    assert_int_equal(resize_copies(net), KEYS * 3);
    net_delete(net);
}

/* Forgetting the coordinator cancels its change. Forgetting another peer only delays it. */
TEST(test_a_peer_is_forgotten_during_a_change)
{
    for (unsigned subject = 1; subject <= 2; subject++) {
        struct net *net = resize_stalled();

        resize_forget(net, subject);
        node_moves_pause(net->peers[0].node, false);
        net_run(net, 30000);
        assert_int_equal(net_place(net, 3, subject), PLACE_OUT);
        assert_int_equal(resize_shown(net, 3, "n"), subject == 1 ? 3 : 4);
        assert_int_equal(resize_copies(net), KEYS * resize_shown(net, 3, "n"));
        resize_expect_keys(net, 3);
        net_delete(net);
    }
}

TEST(test_the_coordinator_leaves_after_its_change)
{
    struct net *net = resize_stalled();

    assert_int_equal(net_do(net, 1, &(struct op){.kind = OP_LEAVE})->status, STATUS_OK);
    node_moves_pause(net->peers[0].node, false);
    net_run(net, 30000);
    assert_int_equal(net_place(net, 3, 1), PLACE_OUT);
    assert_int_equal(resize_shown(net, 3, "n"), 4);
    resize_expect_keys(net, 3);
    net_delete(net);
}

TEST(test_the_estimated_total_ignores_the_partitions_that_a_peer_has)
{
    static const char *const seeds[] = {"", "0", "0", "0"};
    struct net *net = net_new(4, 3, seeds);
    uint64_t estimate, copied = 0;

    for (unsigned i = 0; i < 4; i++) {
        net->peers[i].node->config.partition_bits = 9;
        net_opened(net, i);
    }
    net_run(net, 30000);
    net_fill(net, 4, 4000);
    for (unsigned i = 0; i < 4; i++)
        net->peers[i].node->config.rebalance_rate = 1000;
    assert_int_equal(resize_ask(net, 0, "_default", 4, true), STATUS_OK);
    net_run(net, 4000);
    estimate = resize_job(resize_jobs(net, "", false))->total;
    net_run(net, 100000);
    assert_int_equal(resize_copies(net), 4 * 4000);
    for (unsigned i = 0; i < 4; i++)
        copied += net->peers[i].node->state.rounds->taken;
    assert_in_range(estimate, copied * 3 / 4, copied * 5 / 4);
    net_delete(net);
}
