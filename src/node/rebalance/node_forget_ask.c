/* node_forget_ask.c: what this peer has seen of dead peers, and its questions to the others about
 * forgetting one or taking over its share. node_forget.c has the rules and answers them. */
#include "node_move_impl.h"

#define FORGET_VOTE_US INSTANT_S(2) /* after which a vote is void: the peer may have returned */

static bool forget_is_alive(struct node *node, uint64_t id8)
{
    return node_rank(node, id8) == RANK_ALIVE;
}

void node_forget_watch(struct node *node)
{
    struct node_forget *forget = node->state.forget;
    bool is_majority = node->place && node_has_majority(node, forget_is_alive);

    if (is_majority && !forget->has_majority) {
        node->majority_since = node->now;
        node_trail_all(node);
    }
    forget->has_majority = is_majority;
    node->is_cut = !is_majority;
}

bool node_forget_is_blind(struct node *node)
{
    return node->place && !node_has_majority(node, forget_is_alive);
}

/* For how long a peer is dead, as far as we may count: only while a majority was alive, and only in
 * this life of ours. */
uint64_t node_forget_dead_us(struct node *node, uint64_t id8)
{
    const struct swim_view *view = swim_find(node->swim, id8);
    instant since = node->majority_since;

    if (!view || view->rank < RANK_DEAD || !node->state.forget->has_majority)
        return 0;
    if (view->changed > since)
        since = view->changed;
    if (node->started > since)
        since = node->started;
    return node->now - since;
}

bool node_forget_agrees(struct node *node, uint64_t id8, unsigned kind)
{
    ensure(kind <= FORGET_DONE);
    return node_poll_agrees(node, id8, POLL_FORGET_MAY + kind,
                            node->state.forget->asks[kind].round);
}

/* Asks everybody on the list who has not said yes; `kind` is FORGET_MAY or FORGET_DONE. */
void node_forget_ask(struct node *node, unsigned kind, uint64_t subject)
{
    struct node_forget_ask *asked = &node->state.forget->asks[kind];
    uint64_t layout = place_layout(node->place);
    bool is_ownerless = node_is_ownerless(node);
    struct message ask = {
        .kind = MESSAGE_FORGET_ASK,
        .forget_ask = {.kind = (uint8_t)kind, .subject = subject, .layout = layout}};

    if (asked->subject != subject || asked->layout != layout || asked->round == 0) {
        asked->subject = subject;
        asked->layout = layout;
        asked->round++;
        asked->began = node->now;
        if (kind == FORGET_MAY)
            node_trace(node, TRACE_FORGET_ASKED, subject, node_forget_dead_us(node, subject) / 1000,
                       0);
    } else if (kind == FORGET_MAY && node->now > asked->began + FORGET_VOTE_US) {
        asked->round++;
        asked->began = node->now;
    }
    ask.forget_ask.round = asked->round;
    node_each_peer (node, TO_PLACED, id8)
        if ((place_find(node->place, id8)->state != PLACE_OUT || is_ownerless) &&
            !node_forget_agrees(node, id8, kind))
            (void)node_send_plain(node, id8, &ask);
}
