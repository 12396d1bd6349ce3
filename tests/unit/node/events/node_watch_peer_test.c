/* node_watch_peer_test.c: who misses a word finds out, and asks for what it missed. */
#include "watch_net.h"

static void hear(struct net *net, unsigned index, struct message_changed changed)
{
    struct message message = {.kind = MESSAGE_CHANGED, .changed = changed};

    net->peers[index].node->fx = &net->fx;
    node_watch_message(net->peers[index].node, net->peers[1].node->self, &message);
    net->peers[index].node->fx = NULL;
    effects_reset(&net->fx);
}

/* A peer forgets which rows it committed. */
static void forget(struct net *net, unsigned index)
{
    net->peers[index].node->fx = &net->fx;
    node_watch_log_restart(net->peers[index].node);
    net->peers[index].node->fx = NULL;
}

/* The words of peer 1 as peer 0 knows them. */
static struct message_changed next_word(struct net *net)
{
    const struct node_watch_peer *watch =
        &node_peer(net->peers[0].node, net->peers[1].node->self)->watch;

    return (struct message_changed){.number = watch->number,
                                    .stamp = watch->stamp,
                                    .life = watch->their_life,
                                    .count = watch->their_count,
                                    .layout = watch->their_layout};
}

TEST(test_a_missed_word_is_asked_for)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[0].node;
    ticket asker = watch_ready(net, 0, &watch_all);
    const struct node_watch_peer *watch = &node_peer(node, net->peers[1].node->self)->watch;
    struct message_changed word;
    uint32_t turn = node->state.watches->turn;

    hear(net, 0, next_word(net));
    assert_int_equal(watch->since, 0);
    word = next_word(net);
    word.count++; /* it counts a row that did not come */
    hear(net, 0, word);
    assert_int_not_equal(watch->since, 0);
    watch_run(net, 0, asker, 5000);
    assert_int_equal(watch->since, 0);
    assert_int_equal(node->state.watches->turn, turn);
    word = next_word(net);
    word.life++;
    hear(net, 0, word);
    forget(net, 1); /* it remembers nothing */
    watch_run(net, 0, asker, 5000);
    assert_int_equal(watch->since, 0);
    assert_int_equal(node->state.watches->turn, turn + 1);
    net_delete(net);
}

/* Cut for a while: both ends live on, and the rows told meanwhile are lost. */
TEST(test_what_was_lost_is_told_again)
{
    struct net *net = net_formed(5, 3);
    ticket asker = watch_ready(net, 0, &watch_all);
    uint32_t turn;
    char key[8];

    watch_run(net, 0, asker, 2000);
    turn = net->peers[0].node->state.watches->turn;
    for (unsigned i = 1; i < 5; i++)
        net->cut[0][i] = net->cut[i][0] = true;
    for (unsigned i = 0; i < 20; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        net_put(net, 1 + i % 4, key, "x");
    }
    watch_run(net, 0, asker, 2000);
    assert_null(watch_last(net, asker, "k0"));
    for (unsigned i = 1; i < 5; i++)
        net->cut[0][i] = net->cut[i][0] = false;
    watch_run(net, 0, asker, 10000);
    for (unsigned i = 0; i < 20; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_non_null(watch_last(net, asker, key));
    }
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 0);
    assert_int_equal(net->peers[0].node->state.watches->turn, turn);
    net_delete(net);
}
