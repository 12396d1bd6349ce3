/* node_invite_test.c: newcomers that have an invite and no cluster key. */
#include "keys.h"

#define PEERS 5u

/* Three peers that are a cluster; two more are there and have not begun. */
static struct net *invite_net(void)
{
    static const char *const seeds[PEERS] = {"", "0", "0", "012", "012"};
    struct net *net = net_new(PEERS, 3, seeds);

    for (unsigned i = 0; i < PEERS; i++)
        if (i < 3)
            net_opened(net, i);
        else
            net_kill(net, i);
    net_run(net, 10000);
    for (unsigned i = 0; i < 3; i++)
        assert_true(node_is_ready(net->peers[i].node));
    return net;
}

static void invite(struct net *net, unsigned through, uint64_t ttl_ms, uint32_t uses, char *text)
{
    struct op op = {.kind = OP_INVITE, .invite.ttl_ms = ttl_ms, .invite.uses = uses};

    assert_int_equal(net_do(net, through, &op)->status, STATUS_OK);
    (void)snprintf(text, SEAL_INVITE_TEXT_MAX, "%s", net->reply.invite);
}

static void guest_begins(struct net *net, unsigned index, const char *text)
{
    char seeds[SEAL_INVITE_SEEDS_MAX + 1];

    assert_int_equal(seal_invite_read(slice_text(text), &net->peers[index].keyring, seeds),
                     STATUS_OK);
    assert_non_null(strstr(seeds, ":20000"));
    assert_non_null(strstr(seeds, ":20002"));
    net_boot(net, index);
}

static void assert_is_in(struct net *net, unsigned index)
{
    assert_true(node_is_ready(net->peers[index].node));
    assert_int_equal(net->peers[index].keyring.ticket.uses, 0); /* in its key file */
    assert_int_equal(net->peers[index].keyring.keys[0].id, net->keyring.keys[0].id);
}

static void assert_is_refused(struct net *net, unsigned index, enum status status)
{
    assert_int_equal(net->peers[index].stops, 1);
    assert_int_equal(net->peers[index].stopped, status);
    assert_int_not_equal(net->peers[index].keyring.ticket.uses, 0); /* it was told no key */
}

TEST(test_any_member_honours_an_invite_once)
{
    struct net *net = invite_net();
    char text[SEAL_INVITE_TEXT_MAX];

    invite(net, 0, 3600000, 1, text);
    net_kill(net, 0); /* whoever made it is not needed */
    guest_begins(net, 3, text);
    net_run(net, 20000);
    assert_is_in(net, 3);
    assert_int_equal(net->traced[TRACE_INVITE_SHOWN], id_prefix(&net->peers[3].identity.id));
    guest_begins(net, 4, text);
    net_run(net, 20000);
    assert_is_refused(net, 4, STATUS_INVITE_SPENT);
    net_kill(net, 3); /* and its key file was written: it starts as everybody */
    net_boot(net, 3);
    net_run(net, 20000);
    assert_is_in(net, 3);
    net_delete(net);
}

TEST(test_who_lost_the_answer_has_its_seat)
{
    struct net *net = invite_net();
    char text[SEAL_INVITE_TEXT_MAX];

    invite(net, 1, 3600000, 1, text);
    net->peers[3].key_write = STATUS_NO_SPACE;
    guest_begins(net, 3, text);
    net_run(net, 20000);
    net_kill(net, 3);     /* it had joined, and its disk knows nothing of it */
    net_run(net, 700000); /* the record of the idempotent write is gone by then */
    net->peers[3].key_write = STATUS_OK;
    net_boot(net, 3);
    net_run(net, 20000);
    assert_is_in(net, 3);
    net_delete(net);
}

/* The invited peer asks all members at once, so their writes must be retries of one request. */
TEST(test_members_with_different_clocks_reserve_the_same_seat)
{
    struct net *net = invite_net();
    char text[SEAL_INVITE_TEXT_MAX];

    invite(net, 0, 3600000, 1, text);
    net->wall_ahead_ms[1] = 3;
    net->wall_ahead_ms[2] = 7;
    net_kill(net, 0);
    net_run(net, 20000);
    guest_begins(net, 3, text);
    net_run(net, 20000);
    assert_is_in(net, 3);
    net_delete(net);
}

TEST(test_an_old_invite_is_worth_nothing)
{
    struct net *net = invite_net();
    char text[SEAL_INVITE_TEXT_MAX];

    invite(net, 0, 5000, 1, text);
    net_run(net, 5000);
    guest_begins(net, 3, text);
    net_run(net, 5000);
    assert_is_refused(net, 3, STATUS_INVITE_OLD);
    net_delete(net);
}

TEST(test_a_member_that_restarts_with_a_slow_clock_refuses_an_expired_invite)
{
    struct net *net = invite_net();
    char text[SEAL_INVITE_TEXT_MAX];

    invite(net, 0, 5000, 1, text);
    net_kill(net, 0);
    net_run(net, 5000);
    net->wall_ahead_ms[0] = 0 - UINT64_C(3600000);
    net->cut[3][1] = net->cut[1][3] = net->cut[3][2] = net->cut[2][3] = true;
    net->cut[0][1] = net->cut[1][0] = net->cut[0][2] = net->cut[2][0] = true;
    net_boot(net, 0);
    guest_begins(net, 3, text);
    net_run(net, 500);
    net->cut[0][1] = net->cut[1][0] = net->cut[0][2] = net->cut[2][0] = false;
    net_run(net, 20000);
    assert_is_refused(net, 3, STATUS_INVITE_OLD);
    net_delete(net);
}

TEST(test_guests_at_once_share_the_uses)
{
    for (uint32_t uses = 1; uses <= 2; uses++) {
        struct net *net = invite_net();
        char text[SEAL_INVITE_TEXT_MAX];
        unsigned in = 0;

        invite(net, 0, 3600000, uses, text);
        guest_begins(net, 3, text);
        guest_begins(net, 4, text);
        net_run(net, 60000);
        for (unsigned i = 3; i < 5; i++)
            if (net->peers[i].stops)
                assert_is_refused(net, i, STATUS_INVITE_SPENT);
            else
                in++;
        assert_int_equal(in, uses);
        net_delete(net);
    }
}

/* Only the cluster's key makes a secret, and who removes it takes its invites back. */
TEST(test_an_invite_ends_with_its_key)
{
    struct net *net = invite_net();
    char text[SEAL_INVITE_TEXT_MAX];
    uint16_t first = net->keyring.keys[0].id;

    invite(net, 0, 3600000, 1, text);
    (void)step(net, 0, KEY_INSTALL, 0);
    assert_int_equal(step(net, 0, KEY_USE, net->reply.key_ids[1])->status, STATUS_OK);
    guest_begins(net, 3, text);
    net_run(net, 20000);
    assert_true(node_is_ready(net->peers[3].node));
    assert_int_equal(net->peers[3].keyring.count, 2);
    assert_int_equal(step(net, 3, KEY_REMOVE, first)->status, STATUS_OK);
    guest_begins(net, 4, text);
    net_run(net, 20000);
    assert_is_refused(net, 4, STATUS_INVITE_UNKNOWN);
    net_delete(net);
}
