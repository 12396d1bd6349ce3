/* node_forward_test.c: an edge that owns no copy lets one owner do the work. With one replica and
 * three peers every key has one owner, so two of three edges forward. */
#include "net.h"
#include "room.h"

/* A peer that does not own the key. */
static unsigned edge_of(struct net *net, const char *key, unsigned *owner)
{
    struct node_id owners[REPLICAS_MAX];
    struct node *node = net->peers[0].node;
    unsigned count =
        node_owners(node, node_partition_of(node, slice_text("n"), slice_text(key)), owners);

    assert_int_equal(count, 1);
    *owner = 0;
    for (unsigned i = 0; i < net->count; i++)
        if (id_equal(&owners[0], node_self(net->peers[i].node)))
            *owner = i;
    return *owner == 0 ? 1 : 0;
}

TEST(test_an_edge_forwards_and_brings_the_answer_back)
{
    struct net *net = net_formed(3, 1);
    unsigned owner, edge = edge_of(net, "k", &owner);
    struct op op = net_op(OP_PUT, "k", "again");
    uint32_t writes = net->peers[edge].writes;

    assert_int_equal(net_put(net, edge, "k", "v")->status, STATUS_OK);
    assert_true(net->reply.is_created);
    assert_int_equal(net_metric(net, edge, METRIC_FORWARDED), 1);
    op.kv.context = slice_of(net->reply.context, net->reply.context_size);
    assert_int_equal(net_do(net, edge, &op)->status, STATUS_OK); /* the context came back, too */
    assert_string_equal(net_value(net, edge, "k")->bodies[0], "again");
    assert_int_equal(net->reply.values, 1);
    assert_int_equal(net->peers[edge].node->keys, 0);
    assert_int_equal(net->peers[owner].node->keys, 1);
    assert_in_range(net->peers[edge].writes, writes, writes + 3); /* of its own lists only */
    net_delete(net);
}

TEST(test_conditions_are_judged_at_the_owner)
{
    struct net *net = net_formed(3, 1);
    unsigned owner, edge = edge_of(net, "k", &owner);
    struct op op = net_op(OP_PUT, "k", "v");

    op.condition = CONDITION_ABSENT;
    assert_int_equal(net_do(net, edge, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, edge, &op)->status, STATUS_PRECONDITION);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    net_delete(net);
}

TEST(test_the_only_owner_may_use_the_whole_timeout)
{
    for (int is_strong = 0; is_strong <= 1; is_strong++) {
        struct net *net = net_formed(3, 1);
        unsigned owner, edge = edge_of(net, "k", &owner);
        struct op op = net_op(OP_PUT, "k", "v");
        struct op strong = {.kind = OP_SPACE_PUT,
                            .ns = op.ns,
                            .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

        if (is_strong)
            assert_int_equal(net_do(net, 0, &strong)->status, STATUS_OK);
        net_run(net, 3000);
        assert_int_equal(net_do(net, edge, &op)->status, STATUS_OK);
        op.timeout_ms = 300;
        net->delay_ms = 60; /* of the request, the commit and the reply */
        assert_int_equal(net_do(net, edge, &op)->status, STATUS_OK);
        net_delete(net);
    }
}

TEST(test_D14_a_silent_owner_leaves_the_outcome_unknown)
{
    struct net *net = net_formed(3, 1);
    unsigned owner, edge = edge_of(net, "k", &owner);

    net->cut[edge][owner] = true; /* the question is lost on its way, the link stands */
    assert_true(net_put(net, edge, "k", "v")->status != STATUS_OK);
    assert_int_equal(net->reply.outcome, OUTCOME_UNKNOWN);
    net_delete(net);
}

TEST(test_D14_a_dead_owner_leaves_nothing_stored)
{
    struct net *net = net_formed(3, 1);
    unsigned owner, edge = edge_of(net, "k", &owner);

    net_kill(net, owner);
    net_run(net, 15000);
    assert_int_equal(node_member_rank(net->peers[edge].node, &net->peers[owner].identity.id),
                     RANK_DEAD);
    assert_int_equal(net_put(net, edge, "k", "v")->status, STATUS_UNREACHABLE);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    assert_int_equal(net_value(net, edge, "k")->status, STATUS_UNREACHABLE); /* not "missing" */
    net_delete(net);
}

/* Returns the peer that does not own "k", and in `owner` the one that is not the `chosen` owner. */
static unsigned edge_of_two(struct net *net, unsigned chosen, unsigned *owner)
{
    struct node *node = net->peers[0].node;
    struct node_id owners[REPLICAS_MAX];
    uint32_t partition = node_partition_of(node, slice_text("n"), slice_text("k"));
    unsigned edge = 0;

    assert_int_equal(node_owners(node, partition, owners), 2);
    while (id_equal(&owners[0], node_self(net->peers[edge].node)) ||
           id_equal(&owners[1], node_self(net->peers[edge].node)))
        edge++;
    *owner = 0;
    while (!id_equal(&owners[1 - chosen], node_self(net->peers[*owner].node)))
        ++*owner;
    return edge;
}

TEST(test_a_write_does_not_fail_on_its_own_first_attempt)
{
    unsigned unknown = 0;

    for (unsigned chosen = 0; chosen < 2; chosen++) {
        struct net *net = net_formed(3, 2);
        unsigned owner, edge = edge_of_two(net, chosen, &owner);
        struct op op = net_op(OP_PUT, "k", "v");

        op.condition = CONDITION_ABSENT;
        net->cut[owner][edge] = true; /* only the reply is lost */
        assert_int_not_equal(net_do(net, edge, &op)->status, STATUS_PRECONDITION);
        unknown += net->reply.outcome == OUTCOME_UNKNOWN;
        net_delete(net);
    }
    assert_int_equal(unknown, 1);
}

TEST(test_a_delete_with_a_long_timeout_fails_over_within_seconds)
{
    for (unsigned chosen = 0; chosen < 2; chosen++) {
        struct net *net = net_formed(3, 2);
        unsigned owner, edge = edge_of_two(net, chosen, &owner);
        struct op op = net_op(OP_DELETE, "k", NULL);
        ticket asked;

        op.timeout_ms = 60000;
        net->cut[edge][owner] = true;
        asked = net_ask(net, edge, &op);
        net_run(net, 5000);
        assert_int_equal(net->reply.ticket, asked);
        assert_int_equal(net->reply.status, STATUS_OK);
        net_delete(net);
    }
}

TEST(test_a_write_reports_that_it_was_repeated)
{
    unsigned repeats = 0;

    for (unsigned chosen = 0; chosen < 2; chosen++) {
        struct net *net = net_formed(3, 2);
        unsigned owner, edge = edge_of_two(net, chosen, &owner);

        net->cut[owner][edge] = true;
        assert_int_equal(net_put(net, edge, "k", "v")->status, STATUS_OK);
        repeats += net->reply.is_repeat;
        net_delete(net);
    }
    assert_int_equal(repeats, 1);
}

/* The entry peer gets no replies, so it ends up coordinating the update itself, and fails. */
TEST(test_a_forwarded_write_is_not_reported_as_refused)
{
    unsigned stored = 0;

    for (unsigned entry = 0; entry < 3; entry++) {
        struct net *net = net_formed(3, 3);
        struct op op = net_op(OP_UPDATE, "k", "v");
        enum outcome outcome;

        op.kv.update = UPDATE_REGISTER;
        op.kv.returns_value = true;
        net->cut[(entry + 1) % 3][entry] = net->cut[(entry + 2) % 3][entry] = true;
        outcome = net_do(net, entry, &op)->outcome;
        if (net_value(net, (entry + 1) % 3, "k")->status == STATUS_OK) {
            assert_int_equal(outcome, OUTCOME_UNKNOWN);
            stored++;
        }
        net_delete(net);
    }
    assert_int_equal(stored, 2);
}

/* The edge is heard by one of the two owners only. Returns how many the route calls failed. */
static unsigned put_heard_by(unsigned chosen)
{
    struct net *net = net_formed(3, 2);
    unsigned owner, edge = edge_of_two(net, chosen, &owner), failed = 0, coordinators = 0;

    net->cut[edge][owner] = true;
    assert_int_equal(net_put(net, edge, "k", "v")->status, STATUS_OK);
    for (uint8_t i = 1; i < net->reply.route_count; i++) {
        failed += (net->reply.route[i] & ROLE_FAILED) != 0;
        coordinators += (net->reply.route[i] & ROLE_COORD) != 0;
    }
    assert_int_equal(coordinators, 1);
    assert_int_equal(failed, net_metric(net, edge, METRIC_FORWARDED) - 1);
    net_delete(net);
    return failed;
}

TEST(test_the_route_names_owners_that_were_silent)
{
    assert_true(put_heard_by(0) + put_heard_by(1) > 0); /* the first choice was wrong once */
}

TEST(test_B6_what_was_forwarded_is_not_forwarded_again)
{
    struct net *net = net_formed(3, 1);
    unsigned owner, edge = edge_of(net, "k", &owner), third = 3 - edge - owner;
    struct node *node = net->peers[third].node;
    struct message asked = {.kind = MESSAGE_OP,
                            .op = {.kind = OP_GET,
                                   .layout = node_layout(node),
                                   .ns = slice_text("n"),
                                   .key = slice_text("k")}};
    struct frame frame = {.request = 77, .deadline_ms = 500};

    net_run(net, 1);
    node->fx = &net->fx; /* as within a step */
    node_task_asked(node, id_prefix(node_self(net->peers[edge].node)), &frame, &asked);
    node_settle(node);
    assert_int_equal(pool_used(&node->tasks), 0); /* answered NOT_OWNER at once */
    assert_int_equal(net_metric(net, third, METRIC_FORWARDED), 0);
    effects_reset(&net->fx);
    net_delete(net);
}
