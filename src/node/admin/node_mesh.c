/* node_mesh.c: one question to all other peers at once, for people who look at the mesh as a whole.
 * What comes within a second is shown; who is silent is counted.
 *
 *   client --- /v1/namespaces?sizes ---> peer --- MESH: about, since ---> all others
 *          <----- all of it -----------      <--- MESH: facts ----------
 *
 * A quorum read of the namespaces' settings is the same question: before it replies, each peer
 * sends the settings that this peer lacks. It fails unless a majority replies, if all peers can.
 *
 * With cells, one contact in each other subtree of cells does the same for its subtree, as in a
 * listing (scan/node_span.c), and replies with one merged report. The mesh snapshot is the
 * exception: it shows one cell. */
#include "node_admin_impl.h"
#include "metadata/node_metadata.h"

#define MESH_WAIT_US INSTANT_S(1) /* for the answers of others */
#define MESH_RETRIES_MAX 16u
#define MESH_POLICIES 1u /* `count` of a question about sizes: send the history policies first */

struct task_mesh {
    struct node_broadcast broadcast;
    uint32_t silent; /* peers in other cells */
    uint8_t gap;     /* enum mesh_gap */
    uint8_t retries; /* after the replies of older contacts */
};
#define MESH(task) TASK_STATE(task, struct task_mesh)

static bool mesh_reads_settings(const struct op *op)
{
    return op->kind == OP_SPACE_LIST && op->consistency == CONSISTENCY_QUORUM;
}

static enum mesh_about mesh_about(const struct node_task *task)
{
    if (task->op.kind == OP_CHANNELS)
        return MESH_CHANNELS;
    return task->op.kind == OP_MESH ? MESH_PICTURE : MESH_SIZES;
}

bool node_mesh_asks_all(const struct node *node, const struct op *op)
{
    return (op->kind == OP_MESH || op->kind == OP_CHANNELS || mesh_reads_settings(op) ||
            (op->kind == OP_SPACE_LIST && op->space.with_sizes)) &&
           node->phase == NODE_OPEN && node->is_founded;
}

/* What this peer says of itself. */
static struct slice mesh_own(struct node *node, const struct message_mesh *ask)
{
    if (ask->about == MESH_CHANNELS)
        return node_listeners_tell(node, ask->facts);
    return ask->about == MESH_PICTURE ? node_picture_tell(node, ask) : node_spaces_tell(node);
}

static struct message mesh_question(struct node *node, const struct node_task *task)
{
    struct message ask = {.kind = MESSAGE_MESH, .mesh = {.about = (uint8_t)mesh_about(task)}};

    if (task->op.kind == OP_CHANNELS)
        ask.mesh.facts = node_listeners_ask(node, &task->op);
    else if (task->op.kind == OP_MESH)
        node_picture_ask(node, &task->op, &ask.mesh);
    else
        ask.mesh.count = mesh_reads_settings(&task->op) ? MESH_POLICIES : 0;
    return ask;
}

static bool mesh_ask(struct node *node, struct node_task *task, uint64_t to, unsigned span,
                     const struct message *question)
{
    struct message ask = question ? *question : mesh_question(node, task);

    ask.mesh.span = (uint8_t)span;
    if (span != 0)
        ask.mesh.since = node_broadcast_patience(node, task);
    else if (mesh_reads_settings(&task->op))
        node_table_brief(node, to, true); /* the peer responds with its newer settings */
    return node_broadcast_send(node, task, to, &ask);
}

/* A subtree that is missing counts as one peer, its contact. */
static uint32_t mesh_silent(const struct node_task *task)
{
    const struct node_broadcast *all = BROADCAST(task);

    return all->open + all->silent + MESH(task)->silent + node_broadcast_count(all->missing);
}

/* Replies to the peer of another cell that has asked for this peer's subtree. */
static void mesh_reply_total(struct node *node, const struct node_task *task)
{
    struct message reply = {.kind = MESSAGE_MESH,
                            .mesh = {.is_reply = 1,
                                     .about = (uint8_t)mesh_about(task),
                                     .count = mesh_silent(task),
                                     .span = (uint8_t)(BROADCAST(task)->scope.from + 1),
                                     .gap = MESH(task)->gap}};

    if (mesh_reads_settings(&task->op)) {
        node_replicated_send_all(node, SUBSYSTEM_SPACES, task->origin);
        node_replicated_send_all(node, SUBSYSTEM_POLICIES, task->origin);
    }
    reply.mesh.facts = task->op.kind == OP_CHANNELS ? node_listeners_total(node, task)
                                                    : node_spaces_total(node, task);
    node_send_reply(node, task->origin, task->request, &reply);
}

static void mesh_reply_client(struct node *node, const struct node_task *task)
{
    /* Sizes can be estimated. An older cell must not make a read of the settings fail. */
    bool fails = task->op.kind == OP_CHANNELS
                     ? MESH(task)->gap != GAP_NONE
                     : MESH(task)->gap == GAP_SILENT && mesh_reads_settings(&task->op);
    struct node_outcome outcome = {.status = fails ? STATUS_UNREACHABLE : STATUS_OK};
    struct result *result = node_reply_client(node, &task->op, task->ticket, &outcome);

    result->silent_count = mesh_silent(task);
    result->is_one_cell = task->op.kind == OP_MESH && BROADCAST(task)->scope.near > 0;
    if (fails)
        result->lacks_cell = true;
    else if (task->op.kind == OP_MESH)
        node_picture_show(node, task, result);
    else if (task->op.kind == OP_CHANNELS)
        node_listeners_show(node, task, result);
    else if (task->op.space.with_sizes)
        node_spaces_show(node, task, result);
    else
        node_space_query(node, &task->op, result);
}

static void mesh_finish(struct node *node, struct node_task *task)
{
    bool lacks_majority =
        mesh_reads_settings(&task->op) && !node_broadcast_has_majority(node, task);

    if (lacks_majority && task->kind != TASK_SPAN) {
        node_task_fail(node, task, STATUS_UNREACHABLE);
        return;
    }
    if (lacks_majority || BROADCAST(task)->pending != 0)
        MESH(task)->gap = GAP_SILENT;
    if (task->kind == TASK_SPAN)
        mesh_reply_total(node, task);
    else
        mesh_reply_client(node, task);
    node_task_end(node, task);
}

static const struct broadcast_kind mesh_broadcast = {
    .wait_us = MESH_WAIT_US, .ask = mesh_ask, .finish = mesh_finish};

static void mesh_start(struct node *node, struct node_task *task, uint8_t from)
{
    struct message ask = mesh_question(node, task);
    uint8_t bits = (uint8_t)(from > node_cell_view(node) ? from : node_cell_view(node));
    struct broadcast_scope scope = {bits, from, task->op.kind == OP_MESH ? 0 : bits};

    node_broadcast_keep(task, node->self, mesh_own(node, &ask.mesh));
    node_broadcast_start(node, task, &mesh_broadcast, scope, &ask);
}

void node_mesh_begin(struct node *node, struct node_task *task)
{
    mesh_start(node, task, 0);
}

/* Starts to collect the reports of this peer's subtree for a peer of another cell. */
static void mesh_forward(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message_mesh *ask)
{
    struct op op = {.kind = OP_SPACE_LIST, .space.with_sizes = true};
    struct node_task *task;

    if (ask->count & MESH_POLICIES)
        op.consistency = CONSISTENCY_QUORUM;
    if (!node_is_ready(node) ||
        (ask->about != MESH_SIZES &&
         (ask->about != MESH_CHANNELS || !node_listeners_op(ask->facts, &op))) ||
        !(task = node_task_for(node, TASK_SPAN, &op)))
        return; /* the asker tries another contact */
    task->origin = peer;
    task->request = frame->request;
    task->deadline = node->now + instant_min(ask->since, MESH_WAIT_US);
    mesh_start(node, task, (uint8_t)(ask->span - 1));
}

static void mesh_replied(struct node *node, struct node_task *task, uint64_t peer,
                         const struct message_mesh *reply)
{
    uint8_t gap = reply->span ? reply->gap : GAP_OLDER;

    if (id8_prefix(peer, node->self) >= BROADCAST(task)->scope.near) {
        node_broadcast_keep(task, peer, reply->facts);
        node_broadcast_member_replied(node, task);
        return;
    }
    if (!node_broadcast_awaits(node, task, peer) ||
        (reply->span == 0 && MESH(task)->retries++ < MESH_RETRIES_MAX &&
         node_broadcast_retry(node, task, peer)))
        return;
    MESH(task)->gap = gap > MESH(task)->gap ? gap : MESH(task)->gap;
    if (reply->span != 0) {
        MESH(task)->silent += reply->count;
        node_broadcast_keep(task, peer, reply->facts);
    }
    node_broadcast_subtree_replied(node, task, peer, reply->span != 0);
}

void node_mesh_message(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message_mesh *mesh)
{
    struct node_task *task = node_broadcast_find(node, &mesh_broadcast, frame->request);
    struct message reply = {.kind = MESSAGE_MESH, .mesh = {.is_reply = 1, .about = mesh->about}};

    if (mesh->about == MESH_KEYS) {
        node_copies_message(node, peer, mesh);
    } else if (mesh->about == MESH_LACKING) {
        node_available_reported(node, peer, mesh);
    } else if (!mesh->is_reply && mesh->span != 0) {
        mesh_forward(node, peer, frame, mesh);
    } else if (!mesh->is_reply && mesh->about >= MESH_SIZES && mesh->about <= MESH_CHANNELS &&
               node->phase == NODE_OPEN && node->place) {
        if (mesh->about == MESH_SIZES && mesh->count & MESH_POLICIES)
            node_replicated_send_all(node, SUBSYSTEM_POLICIES, peer);
        reply.mesh.facts = mesh_own(node, mesh);
        node_send_reply(node, peer, frame->request, &reply);
    } else if (mesh->is_reply && task && mesh->about == mesh_about(task)) {
        mesh_replied(node, task, peer, mesh);
    }
}
