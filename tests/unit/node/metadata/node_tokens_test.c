/* node_tokens_test.c: tokens and their end reach every peer, whatever it slept through. */
#include "cell_net.h"

static uint64_t add(struct net *net, unsigned index, uint64_t ttl_ms)
{
    struct op op = {.kind = OP_TOKENS,
                    .tokens.step = TOKENS_CREATE,
                    .tokens.name = slice_text("ci"),
                    .tokens.prefix = slice_text("app/x"),
                    .tokens.scopes = TOKEN_WRITE,
                    .tokens.ttl_ms = ttl_ms};

    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
    return token_id(tokens_at(node_tokens(net->peers[index].node), 0));
}

static enum status revoke(struct net *net, unsigned index, uint64_t id)
{
    struct op op = {.kind = OP_TOKENS, .tokens.step = TOKENS_REVOKE, .tokens.id = id};

    return net_do(net, index, &op)->status;
}

/* What a peer thinks of a token: live, revoked, or nothing. */
static int state_at(struct net *net, unsigned index, uint64_t id)
{
    const struct token *token = tokens_find_id(node_tokens(net->peers[index].node), id);

    return token ? (token->is_revoked ? 'r' : 'l') : 0;
}

TEST(test_a_token_and_its_end_reach_everybody)
{
    struct net *net = net_formed(3, 3);
    const struct token *token;
    uint64_t id = add(net, 0, 5000);

    net_run(net, 100);
    token = tokens_find_id(node_tokens(net->peers[2].node), id);
    assert_non_null(token);
    assert_int_equal(token->scopes, TOKEN_WRITE);
    assert_int_equal(token->expires_ms - token->made_ms, 5000);
    assert_memory_equal(token->name, "ci", token->name_size);
    assert_memory_equal(token->prefix, "app/x", token->prefix_size);
    assert_int_equal(revoke(net, 1, id), STATUS_OK);
    net_run(net, 100);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(state_at(net, i, id), 'r');
    assert_int_equal(revoke(net, 2, id), STATUS_MISSING);
    net_kill(net, 2); /* it knows by itself, from its disk */
    net->cut[2][0] = net->cut[2][1] = net->cut[0][2] = net->cut[1][2] = true;
    net_boot(net, 2);
    net_run(net, 1000);
    assert_int_equal(state_at(net, 2, id), 'r');
    net_delete(net);
}

TEST(test_a_cut_off_peer_learns_of_a_revocation)
{
    struct net *net = net_formed(3, 3);
    uint64_t id = add(net, 0, 0);

    net_run(net, 100);
    net->cut[2][0] = net->cut[2][1] = net->cut[0][2] = net->cut[1][2] = true;
    assert_int_equal(revoke(net, 0, id), STATUS_OK);
    net_run(net, 500);
    assert_int_equal(state_at(net, 1, id), 'r');
    assert_int_equal(state_at(net, 2, id), 'l');
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 20000);
    assert_int_equal(state_at(net, 2, id), 'r');
    assert_true(node_digest(net->peers[2].node) == node_digest(net->peers[0].node));
    net_delete(net);
}

/* Returns the peers that have not confirmed. */
static const char *confirm(struct net *net, unsigned index)
{
    struct op op = {.kind = OP_TOKENS, .tokens.step = TOKENS_CONFIRM};

    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
    return net->reply.bodies[0];
}

static void cut_off(struct net *net, unsigned index, bool is_cut)
{
    for (unsigned i = 0; i < NET_PEERS; i++)
        net->cut[index][i] = net->cut[i][index] = is_cut && i != index;
}

TEST(test_a_confirmation_tells_a_cut_off_peer_from_a_stopped_one)
{
    struct net *net = net_formed(5, 3);
    uint64_t id = add(net, 0, 0);

    net_run(net, 100);
    assert_string_equal(confirm(net, 0), "");
    net_kill(net, 3);
    cut_off(net, 4, true);
    assert_int_equal(revoke(net, 0, id), STATUS_OK);
    for (unsigned i = 0; i < 2; i++) { /* before and after both are declared dead */
        assert_string_equal(confirm(net, 0), "peer-4, peer-3;stopped");
        net_run(net, 30000);
    }
    cut_off(net, 4, false);
    while (strstr(confirm(net, 0), "peer-4"))
        assert_int_equal(state_at(net, 1, id), 'r');
    assert_int_equal(state_at(net, 4, id), 'r');
    net_delete(net);
}

TEST(test_a_stopped_majority_has_not_confirmed)
{
    struct net *net = net_formed(3, 3);

    net_kill(net, 1);
    net_run(net, 100);
    assert_string_equal(confirm(net, 0), "peer-1;stopped");
    net_kill(net, 2);
    net_run(net, 100);
    assert_non_null(strstr(confirm(net, 0), "peer-2"));
    assert_null(strstr(confirm(net, 0), "stopped"));
    net_delete(net);
}

TEST(test_a_confirmation_reaches_other_cells)
{
    struct net *net = cell_net_parted();
    unsigned other = cell_other(net, 0);
    uint64_t id = add(net, 0, 0);
    char name[16];

    net_run(net, 30000);
    assert_int_equal(state_at(net, other, id), 'l');
    assert_int_equal(revoke(net, 0, id), STATUS_OK);
    assert_string_equal(confirm(net, 0), "");
    for (unsigned i = 0; i < 8; i++)
        assert_int_equal(state_at(net, i, id), 'r');
    cut_off(net, other, true);
    (void)snprintf(name, sizeof name, "peer-%u", other);
    assert_true(strstr(confirm(net, 0), name) || strstr(net->reply.bodies[0], "other-cells"));
    net_delete(net);
    net_cell_max = 0;
}

/* Boots peers, and checks what each knows at the moment when it would accept clients. */
static void expect_at_start(struct net *net, unsigned first, unsigned end, uint64_t id, int state)
{
    for (unsigned i = first; i < end; i++)
        net_boot(net, i);
    for (unsigned ms = 0, serving = 0; serving < end - first; ms++) {
        assert_true(ms < NET_FOREVER);
        serving = 0;
        for (unsigned i = first; i < end; i++) {
            const struct node *node = net->peers[i].node;

            if (!node_is_booted(node) || tokens_are_stale(node_tokens(node)))
                continue;
            assert_int_equal(state_at(net, i, id), state);
            serving++;
        }
        net_run(net, 1);
    }
}

TEST(test_restarted_peers_fetch_the_tokens_from_one_that_has_kept_running)
{
    struct net *net = net_formed(5, 3);
    uint64_t id;

    net_kill(net, 4);
    id = add(net, 0, 0);
    expect_at_start(net, 4, 5, id, 'l');
    net_run(net, 3000);
    net_kill(net, 3);
    net_kill(net, 4);
    assert_int_equal(revoke(net, 0, id), STATUS_OK);
    expect_at_start(net, 3, 5, id, 'r');
    net_run(net, 3000);
    net_kill(net, 4);
    cut_off(net, 4, true);
    expect_at_start(net, 4, 5, id, 'r'); /* nobody answers */
    net_delete(net);
}

TEST(test_tokens_are_required_until_they_are_released)
{
    struct op release = {.kind = OP_TOKENS, .tokens.step = TOKENS_RELEASE};
    struct net *net = net_formed(3, 3);
    uint64_t id = add(net, 0, 0);

    assert_int_equal(revoke(net, 0, id), STATUS_OK);
    for (unsigned is_released = 0; is_released < 2; is_released++) {
        assert_string_equal(confirm(net, 0), "");
        net_run(net, 3000);
        net_kill(net, 2);
        cut_off(net, 2, true);
        expect_at_start(net, 2, 3, id, 'r');
        for (unsigned i = 0; i < 3; i++)
            assert_int_equal(tokens_are_asked(node_tokens(net->peers[i].node)), !is_released);
        cut_off(net, 2, false);
        net_run(net, 30000);
        assert_int_equal(net_do(net, 0, &release)->status, STATUS_OK);
    }
    (void)add(net, 1, 0);
    assert_true(tokens_are_asked(node_tokens(net->peers[1].node)));
    net_delete(net);
}

TEST(test_tokens_outlive_the_process)
{
    struct net *net = net_formed(1, 3);
    uint64_t gone = add(net, 0, 0), kept;

    assert_int_equal(revoke(net, 0, gone), STATUS_OK);
    (void)add(net, 0, 0);
    kept = token_id(tokens_at(node_tokens(net->peers[0].node), 0));
    kept = kept == gone ? token_id(tokens_at(node_tokens(net->peers[0].node), 1)) : kept;
    net_run(net, 10);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 3000);
    assert_int_equal(state_at(net, 0, gone), 'r');
    assert_int_equal(state_at(net, 0, kept), 'l');
    net_delete(net);
}

/* A crash must not take back what was answered. */
TEST(test_a_change_is_answered_from_the_disk)
{
    const struct op op = {
        .kind = OP_TOKENS, .tokens.step = TOKENS_CREATE, .tokens.scopes = TOKEN_READ};
    struct net *net = net_formed(1, 3);
    ticket asked;

    net->peers[0].is_held = true;
    asked = net_ask(net, 0, &op);
    net_run(net, 200);
    assert_int_equal(tokens_count(node_tokens(net->peers[0].node)), 1);
    assert_true(net->reply.ticket != asked);
    net->peers[0].is_held = false;
    net_run(net, 200);
    assert_true(net->reply.ticket == asked);
    assert_int_equal(net->reply.status, STATUS_OK);
    net_delete(net);
}

TEST(test_a_damaged_peer_waits_for_the_tokens_unless_it_is_alone)
{
    for (unsigned is_alone = 0; is_alone < 2; is_alone++) {
        struct net *net = net_formed(2, 2);
        uint8_t name[14] = "token/";
        uint64_t id = add(net, 0, 0);

        net_run(net, 3000);
        if (is_alone)
            net_kill(net, 0);
        bytes_store_u64(name + strlen("token/"), id);
        net_restart_without(net, 1, slice_of(name, sizeof(name)));
        for (unsigned ms = 0; !node_is_booted(net->peers[1].node); ms++) {
            assert_true(ms < NET_FOREVER);
            net_run(net, 1);
        }
        assert_int_equal(state_at(net, 1, id), is_alone ? 0 : 'l');
        net_delete(net);
    }
}

TEST(test_a_joining_peer_refuses_to_use_its_incomplete_lists)
{
    static const enum op_kind kinds[] = {OP_TOKENS, OP_SPACE_GET, OP_SPACE_PUT, OP_SPACE_LIST,
                                         OP_SPACE_DELETE};
    struct net *net = net_new(2, 2, (const char *[]){"", "0"});

    net->delay_ms = 20;
    net_opened(net, 0);
    net_opened(net, 1);
    for (unsigned ms = 0; !net->peers[1].node->is_founded; ms++) {
        assert_true(ms < NET_FOREVER);
        net_run(net, 1);
    }
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
        struct op op = {.kind = kinds[i], .ns = slice_text("n")};

        assert_int_equal(net_do(net, 1, &op)->status, STATUS_NOT_READY);
    }
    net_delete(net);
}
