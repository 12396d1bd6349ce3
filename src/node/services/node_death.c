/* node_death.c: confirms that a peer is dead before its Consul sessions end
 * (docs/internals/consul.md#health-checks). The member list is not enough: a peer that was cut off
 * considers all others dead, and spreads that view when it returns.
 *
 * An inquiry asks all peers, four times a second. A peer that considers the subject dead pings it
 * and answers, and any other peer stays silent. A live subject refutes its death when a ping
 * arrives. The death is confirmed when a majority has kept answering for a second.
 *
 * The messages are MESH messages: `basis` is the subject, `since` identifies the inquiry, and
 * `count` is the clock of the answering peer in ms. Client requests drive the inquiry. */
#include "node_service_impl.h"

#define ASK_MS 250u
#define SILENCE_MS 1000u        /* the time that the subject has to refute */
#define INQUIRY_US INSTANT_S(3) /* after which the next inquiry may begin */

static bool death_is_suspected(struct node *node, uint64_t id8)
{
    const struct swim_view *view = swim_find(node->swim, id8);

    /* An unknown peer may be a member of another cell. */
    return view ? view->rank >= RANK_DEAD : node_cell_depth(node) == 0;
}

static bool death_has_vote(struct node *node, uint64_t id8)
{
    const struct node_peer *peer = node_peer(node, id8);

    return peer && peer->vote.inquiry == node->state.services->inquiry.started &&
           peer->vote.last_ms - peer->vote.first_ms >= SILENCE_MS;
}

static void death_ask(struct node *node, struct death_inquiry *inquiry)
{
    const struct message query = {
        .kind = MESSAGE_MESH,
        .mesh = {.about = MESH_DEATH, .basis = inquiry->subject, .since = inquiry->started}};

    inquiry->ask_at = node->now + INSTANT_MS(ASK_MS);
    swim_probe_again(node->swim, node->now, inquiry->subject);
    node_send_each(node, TO_PLACED, &query);
}

/* Continues the inquiry, or starts one. Returns true if the op's death is confirmed. */
static bool death_inquire(struct node *node, const struct op *op, struct node_peer *subject)
{
    struct death_inquiry *inquiry = &node->state.services->inquiry;
    const struct swim_view *view = swim_find(node->swim, subject->id8);

    if (inquiry->started == 0 || node->now >= inquiry->started + INQUIRY_US) {
        *inquiry = (struct death_inquiry){subject->id8, op->service.known_change, node->now, 0};
        if (view && view->incarnation > inquiry->incarnation)
            inquiry->incarnation = view->incarnation;
    }
    if (inquiry->subject != subject->id8)
        return false;
    if (node->now >= inquiry->started + INSTANT_MS(SILENCE_MS) &&
        node_has_majority(node, death_has_vote)) {
        subject->dead_below = inquiry->incarnation + 1;
        inquiry->started = 0;
    } else if (node->now >= inquiry->ask_at) {
        death_ask(node, inquiry);
    }
    return op->service.known_change < subject->dead_below;
}

void node_death_confirm(struct node *node, const struct op *op, ticket asker)
{
    struct node_outcome outcome = {.status = STATUS_PRECONDITION};
    struct op wait = {.kind = OP_SERVICE, .service.name = slice_text(" "), .wait_ms = ASK_MS};
    struct node_peer *subject = NULL;

    if (node->phase == NODE_OPEN && node->place && death_is_suspected(node, op->service.home))
        subject = node_peer(node, op->service.home);
    if (subject && op->service.known_change >= subject->dead_below &&
        !death_inquire(node, op, subject)) {
        /* No service has that name, so this waits for the whole time. */
        wait.service.known_change = catalog_changed(node->catalog, wait.service.name);
        node_service_wait(node, &wait, asker);
        return;
    }
    if (subject)
        outcome.status = STATUS_MISSING;
    (void)node_reply_client(node, op, asker, &outcome);
}

void node_death_message(struct node *node, uint64_t peer, const struct message_mesh *message)
{
    struct message answer = {.kind = MESSAGE_MESH, .mesh = *message};
    struct node_peer *voter = node_peer(node, peer);

    if (!message->is_reply && node->place && death_is_suspected(node, message->basis)) {
        swim_probe_again(node->swim, node->now, message->basis);
        answer.mesh.is_reply = 1;
        answer.mesh.count = (uint32_t)(node->now / INSTANT_MS(1));
        (void)node_send_plain(node, peer, &answer);
    } else if (message->is_reply && voter &&
               message->since == node->state.services->inquiry.started) {
        if (voter->vote.inquiry != message->since)
            voter->vote = (struct death_vote){message->since, message->count, 0};
        voter->vote.last_ms = message->count;
    }
}
