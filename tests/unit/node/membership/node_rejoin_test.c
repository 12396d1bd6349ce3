/* node_rejoin_test.c: a peer forgets the others and meets them again; nothing else is lost. */
#include "net.h"
#include "room.h"

static enum status rejoin(struct net *net, unsigned peer)
{
    struct op op = {.kind = OP_REJOIN};

    return net_do(net, peer, &op)->status;
}

TEST(test_who_rejoins_is_the_same_peer)
{
    struct net *net = net_formed(4, 3);
    struct node *node = net->peers[1].node;
    uint64_t incarnation, layout = node_layout(node);

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_kill(net, 3);
    net_run(net, 10000);
    incarnation = node_own_incarnation(node);
    assert_int_equal(rejoin(net, 1), STATUS_OK);
    assert_true(swim_count(node->swim) < 4);
    net_run(net, 2000);
    assert_int_equal(swim_count(node->swim), 4);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(node_member_rank(node, node_self(net->peers[i].node)), RANK_ALIVE);
        assert_int_equal(node_member_rank(net->peers[i].node, node_self(node)), RANK_ALIVE);
        assert_int_equal(node_digest(net->peers[i].node), node_digest(node));
    }
    assert_int_equal(node_member_rank(node, &net->peers[3].identity.id), RANK_DEAD); /* told */
    assert_int_equal(node_own_incarnation(node), incarnation);
    assert_int_equal(node_layout(node), layout);
    assert_string_equal(net_value(net, 1, "k")->bodies[0], "v");
    net_delete(net);
}

TEST(test_nobody_to_join_through)
{
    struct net *net = net_formed(2, 1);
    unsigned alone = net->peers[0].node->state.join->seeds_text[0] == 0 ? 0 : 1;

    net_kill(net, 1 - alone);
    net_run(net, 20000);
    assert_int_equal(rejoin(net, alone), STATUS_CONFLICT);
    assert_int_equal(swim_count(net->peers[alone].node->swim), 2);
    net_delete(net);
}

static enum status join(struct net *net, unsigned peer, const char *key)
{
    struct op op = {.kind = OP_JOIN, .join.seeds = slice_text(key)};

    return net_do(net, peer, &op)->status;
}

TEST(test_an_invite_of_our_own_cluster_has_seeds)
{
    struct net *net = net_formed(2, 1);
    struct node *node = net->peers[1].node;
    struct op invite = {.kind = OP_INVITE, .invite.ttl_ms = 1000, .invite.uses = 1};
    char token[SEAL_INVITE_TEXT_MAX];

    assert_int_equal(net_do(net, 0, &invite)->status, STATUS_OK);
    memcpy(token, net->reply.invite, sizeof(token));
    assert_int_equal(join(net, 1, token), STATUS_OK);
    assert_non_null(strchr(node->state.join->seeds_text, ','));
    node->keyring.cluster_id[0] ^= 1; /* that of another cluster */
    assert_int_equal(join(net, 1, token), STATUS_FOREIGN);
    node->keyring.cluster_id[0] ^= 1;
    token[20] = token[20] == 'A' ? 'B' : 'A';
    assert_int_equal(join(net, 1, token), STATUS_BAD);
    assert_int_equal(join(net, 1, "127.0.0.1:1"), STATUS_OK);
    assert_string_equal(node->state.join->seeds_text, "127.0.0.1:1");
    net_delete(net);
}

/* Tells whether each peer sees each other alive at the address it has now. */
static bool have_met(struct net *net)
{
    for (unsigned i = 0; i < net->count; i++)
        for (unsigned k = 0; k < net->count; k++) {
            const struct swim_view *view =
                swim_find(net->peers[i].node->swim, id_prefix(&net->peers[k].identity.id));

            if (!view || view->rank != RANK_ALIVE ||
                !address_equal(&view->address, &net->peers[k].node->config.addresses[0]))
                return false;
        }
    return true;
}

/* All were down, all but one have other addresses, and nobody is told of seeds. Each remembers
 * forty others who do not answer. */
TEST(test_one_address_that_is_right_is_enough)
{
    for (unsigned right = 0; right < 3; right++) {
        struct net *net = net_formed(3, 3);

        for (unsigned i = 0; i < 3 * 40; i++)
            net_meet(net, i % 3, i / 3, 0);
        net_run(net, 1500);
        for (unsigned i = 0; i < 3; i++)
            net_kill(net, i);
        for (unsigned i = 0; i < 3; i++) {
            net->peers[i].seeds = "";
            net->peers[i].moves += i != right;
            net_boot(net, i);
        }
        for (unsigned ms = 0; ms < 2 * NET_FOREVER && !have_met(net); ms += 1000)
            net_run(net, 1000);
        assert_true(have_met(net));
        assert_int_equal(net->traces[TRACE_FOUNDED], 1);
        net_delete(net);
    }
}

/* Everybody has another address, and nobody is told of seeds: a name that an invite brought leads
 * to where the others are now. */
TEST(test_seeds_outlive_the_start_they_were_given_to)
{
    struct net *net = net_formed(3, 3);

    net_run(net, 1500);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < 3; i++) {
        net->peers[i].is_unseeded = true;
        net->peers[i].moves++;
        net_boot(net, i);
    }
    for (unsigned ms = 0; ms < NET_FOREVER && !have_met(net); ms += 1000)
        net_run(net, 1000);
    assert_true(have_met(net));
    assert_true(net->peers[1].node->state.join->are_seeds_kept ||
                net->peers[0].node->state.join->are_seeds_kept);
    assert_int_equal(net->traces[TRACE_FOUNDED], 1);
    net_delete(net);
}

/* A name may lead to where a member is by then. */
TEST(test_an_invite_tells_seeds_that_are_names)
{
    struct net *net = net_formed(2, 1);
    struct op invite = {.kind = OP_INVITE, .invite.ttl_ms = 1000, .invite.uses = 1};
    char seeds[SEAL_INVITE_SEEDS_MAX + 1];
    struct seal_keyring guest;

    assert_int_equal(join(net, 1, "10.0.0.1:7,db.example:7440,seeds"), STATUS_OK);
    assert_int_equal(net_do(net, 1, &invite)->status, STATUS_OK);
    assert_int_equal(seal_invite_read(slice_text(net->reply.invite), &guest, seeds), STATUS_OK);
    assert_int_equal(strncmp(seeds, "db.example:7440,seeds,127.0.0.1:", 32), 0);
    net_delete(net);
}
