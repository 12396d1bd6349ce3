/* node_expel_test.c: a peer is expelled while it is alive. It stops, its copies are made anew, and
 * no restart and no peer that had not heard lets its key in again. */
#include "net.h"
#include "room.h"

#define KEYS 30u

static enum status expel(struct net *net, unsigned through, unsigned subject)
{
    const struct node_id *id = &net->peers[subject].identity.id;
    struct op op = {.kind = OP_FORGET,
                    .forget.expels = true,
                    .forget.id = slice_of(id->bytes, sizeof(id->bytes))};

    return net_do(net, through, &op)->status;
}

static struct net *with_keys(void)
{
    struct net *net = net_formed(4, 3);

    net_fill(net, 4, KEYS);
    return net;
}

/* The others know that it is out, and hold three copies of everything. */
static void assert_out(struct net *net)
{
    uint64_t rows = 0;

    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_place(net, i, 3), PLACE_OUT);
        rows += net->peers[i].node->keys;
    }
    assert_int_equal(rows, 3 * KEYS);
}

TEST(test_the_admin_token_of_an_expelled_machine_is_revoked)
{
    static const struct {
        const char *name;
        unsigned machine; /* whose admin token file it is; 0: not recorded */
        bool ends;
    } rows[] = {{"admin@renamed", 3, true},
                {"admin@Peer-3.example.org", 0, true},
                {"admin@peer-3", 2, false},
                {"admin@peer-30", 0, false},
                {"ops@peer-3", 0, false}};
    struct net *net = net_formed(4, 3);

    for (uint8_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        uint8_t hash[TOKEN_HASH_SIZE] = {[7] = i + 1u};
        struct op op = {.kind = OP_TOKENS,
                        .tokens = {.step = TOKENS_CREATE,
                                   .name = slice_text(rows[i].name),
                                   .hash = slice_of(hash, sizeof hash),
                                   .scopes = TOKEN_ADMIN,
                                   .is_own = rows[i].machine != 0}};

        assert_int_equal(net_do(net, rows[i].machine, &op)->status, STATUS_OK);
    }
    net_run(net, 3000);
    assert_int_equal(expel(net, 0, 3), STATUS_OK);
    net_run(net, 10000);
    for (uint8_t i = 0; i < sizeof rows / sizeof *rows; i++)
        assert_int_equal(tokens_find_id(node_tokens(net->peers[1].node), i + 1u)->is_revoked,
                         rows[i].ends);
    net_delete(net);
}

TEST(test_I3_an_expelled_peer_stops_for_ever)
{
    struct net *net = with_keys();

    assert_int_equal(expel(net, 0, 0), STATUS_CONFLICT);
    assert_int_equal(expel(net, 0, 3), STATUS_OK);
    net_run(net, 200);
    assert_int_equal(net->peers[3].stopped, STATUS_EXPELLED);
    net_kill(net, 3);
    net_run(net, 30000);
    assert_out(net);
    net->peers[3].stopped = STATUS_OK;
    net_boot(net, 3); /* its own disk says so */
    net_run(net, 5000);
    assert_int_equal(net->peers[3].stopped, STATUS_EXPELLED);
    assert_out(net);
    net_delete(net);
}

TEST(test_I3_who_has_not_heard_is_not_let_in)
{
    struct net *net = with_keys();

    for (unsigned i = 0; i < 3; i++)
        net->cut[3][i] = net->cut[i][3] = true;
    assert_int_equal(expel(net, 1, 3), STATUS_OK);
    net_run(net, 30000);
    assert_int_equal(net->peers[3].stops, 0);
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 30000);
    assert_out(net);
    for (unsigned i = 0; i < 3; i++)
        assert_true(node_rank(net->peers[i].node, net->peers[3].node->self) >= RANK_DEAD);
    net_delete(net);
}
