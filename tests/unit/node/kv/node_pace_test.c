/* node_pace_test.c: requests are counted with their times, now and in samples. */
#include "net.h"

static const struct op picture = {.kind = OP_MESH};

/* The place of a peer in the picture. */
static uint32_t place(const struct net *net, unsigned index)
{
    const struct net_picture *seen = &net->reply.picture;
    uint32_t at = 0;

    while (id_compare(&seen->peers[at].id, &net->peers[index].identity.id) != 0)
        at++;
    return at;
}

static struct mesh_sample rates(struct net *net, unsigned of, unsigned through)
{
    assert_int_equal(net_do(net, through, &picture)->status, STATUS_OK);
    return net->reply.picture.peers[place(net, of)].rates;
}

TEST(test_rates_are_those_of_the_last_seconds)
{
    struct net *net = net_formed(3, 3);
    struct mesh_sample seen;

    (void)rates(net, 1, 0);
    net_run(net, 1500);
    (void)rates(net, 1, 0);
    for (unsigned i = 0; i < 20; i++) {
        assert_int_equal(net_put(net, 1, "k", "v")->status, STATUS_OK);
        if (i % 2 == 0)
            assert_int_equal(net_value(net, 1, "k")->status, STATUS_OK);
        net_run(net, 40);
    }
    seen = rates(net, 1, 0);
    assert_in_range(seen.writes, 5000, 25000);
    assert_in_range(seen.reads, 2500, 12500);
    assert_int_equal(seen.errors, 0);
    assert_in_range(seen.median_us, 1000, 4000); /* a round of the simulated network */
    assert_true(seen.slow_us >= seen.median_us);
    assert_int_equal(rates(net, 0, 1).writes, 0);
    for (unsigned i = 0; i < 3; i++) {
        net_run(net, 1500);
        seen = rates(net, 1, 0);
    }
    assert_int_equal(seen.writes, 0);
    assert_int_equal(seen.median_us, MESH_NONE);
    net_delete(net);
}

TEST(test_what_fails_is_an_error)
{
    struct net *net = net_formed(3, 3);
    struct op op = net_op(OP_PUT, "k", "v");
    struct mesh_sample seen;

    op.consistency = CONSISTENCY_ALL;
    op.timeout_ms = 100;
    net_kill(net, 2);
    net_run(net, NET_FOREVER);
    (void)rates(net, 0, 0);
    net_run(net, 1100);
    (void)rates(net, 0, 0);
    assert_int_not_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net_value(net, 0, "nothing")->status, STATUS_MISSING);
    seen = rates(net, 0, 0);
    assert_true(seen.errors > 0);
    assert_int_equal(seen.errors, seen.writes);
    assert_int_equal(seen.errors, seen.reads); /* one of each */
    net_delete(net);
}

TEST(test_samples_are_of_ten_seconds)
{
    struct net *net = net_formed(2, 3);
    struct op past = {.kind = OP_MESH, .mesh.with_history = true};
    const struct net_picture *seen = &net->reply.picture;
    uint32_t writes = 0, median = 0;
    uint64_t last;

    net_run(net, 10000);
    net_fill(net, 1, 50);
    net_run(net, 25000);
    assert_int_equal(net_do(net, 1, &past)->status, STATUS_OK);
    assert_in_range(seen->mesh.sample_count, 2, 6);
    assert_false(seen->mesh.is_more);
    for (uint32_t i = 0; i < seen->mesh.sample_count; i++) {
        const struct mesh_sample *sample = &seen->samples[place(net, 0)][i];

        writes += sample->writes;
        median = sample->writes > 0 ? sample->median_us : median;
        assert_int_equal(sample->number, seen->mesh.from + i);
    }
    assert_int_equal(writes, 50);
    assert_in_range(median, 1000, 4000);
    last = seen->mesh.from + seen->mesh.sample_count - 1;
    past.mesh.since = last;
    assert_int_equal(net_do(net, 1, &past)->picture.mesh.sample_count, 0);
    assert_int_equal(seen->mesh.from, last + 1);
    net_run(net, 12000);
    assert_in_range(net_do(net, 0, &past)->picture.mesh.sample_count, 1, 2);
    assert_int_equal(seen->mesh.from, last + 1);
    net_delete(net);
}
