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
 * listing (bulk/node_span.c), and replies with one merged report. The mesh snapshot is the
 * exception: it shows one cell.
 *
 * The task's object is what came: per peer id8 | size u32 | facts. It grows by doubling. */
#include "node_admin_impl.h"
#include "history/node_history.h"

#define MESH_WAIT_US INSTANT_S(1)   /* for the answers of others */
#define MESH_TRY_US INSTANT_MS(400) /* then another contact of a silent subtree is asked too */
#define MESH_RETRIES_MAX 16u
#define MESH_ROW 12u     /* bytes in front of the facts of a peer */
#define MESH_TTLS 1u     /* in `count` of a question about sizes */
#define MESH_POLICIES 2u /* there too: send the history policies first */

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
    return ask->about == MESH_PICTURE ? node_picture_tell(node, ask)
                                      : node_spaces_tell(node, ask->count > 0);
}

static void mesh_add(struct node_task *task, uint64_t peer, struct slice facts)
{
    size_t size = task->mesh.used + MESH_ROW + facts.size;
    struct blob *grown;
    struct writer out;

    if (!task->object || size > task->object->size) {
        grown = blob_new(2 * size);
        if (!grown)
            return; /* as if it had said nothing */
        if (task->mesh.used > 0)
            memcpy(grown->data, task->object->data, task->mesh.used);
        blob_drop(&task->object);
        task->object = grown;
    }
    out = writer_over(task->object->data + task->mesh.used, size - task->mesh.used);
    write_u64(&out, peer);
    write_u32(&out, (uint32_t)facts.size);
    write_slice(&out, facts);
    task->mesh.used = size;
}

struct reader node_mesh_facts(struct node *node, const struct node_task *task)
{
    struct slice all = slice_of(task->object ? task->object->data : NULL, task->mesh.used);

    return reader_over(effects_copy(node->fx, all));
}

bool node_mesh_next(struct reader *all, uint64_t *peer, struct reader *facts)
{
    if (reader_left(all) < MESH_ROW)
        return false;
    *peer = read_u64(all);
    *facts = reader_over(read_slice(all, read_u32(all)));
    return true;
}

static struct message mesh_question(struct node *node, const struct node_task *task)
{
    struct message ask = {.kind = MESSAGE_MESH, .mesh = {.about = (uint8_t)mesh_about(task)}};

    if (task->op.kind == OP_CHANNELS)
        ask.mesh.facts = node_listeners_ask(node, &task->op);
    else if (task->op.kind == OP_MESH)
        node_picture_ask(node, &task->op, &ask.mesh);
    else
        ask.mesh.count = MESH_TTLS | (mesh_reads_settings(&task->op) ? MESH_POLICIES : 0);
    return ask;
}

/* Asks a contact to answer for a subtree of cells, within three quarters of the remaining time. */
static void mesh_ask_subtree(struct node *node, const struct node_task *task, unsigned bucket)
{
    struct frame head = {.priority = 1, .request = task->id};
    struct message ask = mesh_question(node, task);
    uint64_t contact = node_cell_contact(node, bucket);

    ask.mesh.span = (uint8_t)(bucket + 2);
    ask.mesh.since = task->deadline > node->now ? (task->deadline - node->now) / 4 * 3 : 0;
    if (contact)
        (void)node_send(node, contact, &head, &ask);
}

/* Asks the subtrees that have not answered, and sets the timer. */
static void mesh_ask_cells(struct node *node, struct node_task *task, bool is_retry)
{
    for (unsigned bucket = 0; task->mesh.pending >> bucket != 0; bucket++) {
        if (!(task->mesh.pending >> bucket & 1))
            continue;
        if (is_retry)
            node_cell_contact_failed(node, bucket);
        mesh_ask_subtree(node, task, bucket);
    }
    heap_set(&node->timers, &task->timer.in_timers,
             task->mesh.pending ? instant_min(task->deadline, node->now + MESH_TRY_US)
                                : task->deadline);
}

static void mesh_finish(struct node *node, struct node_task *task);

void node_mesh_begin(struct node *node, struct node_task *task)
{
    struct frame head = {.priority = 1, .request = task->id};
    struct message ask = mesh_question(node, task);
    unsigned from = task->kind == TASK_SPAN ? task->span : 0, view = node_cell_view(node);

    node_task_go(task, STEP_LIST);
    blob_drop(&task->object);
    task->mesh.bits = (uint8_t)(from > view ? from : view);
    if (task->op.kind != OP_MESH)
        task->mesh.pending = task->mesh.missing = (1u << task->mesh.bits) - (1u << from);
    mesh_add(task, node->self, mesh_own(node, &ask.mesh));
    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *member = swim_at(node->swim, i);
        uint64_t id8 = id_prefix(&member->id);

        if (id8 == node->self || id8_prefix(id8, node->self) < task->mesh.bits ||
            !node_peer_is_reachable(node, id8))
            continue;
        if (mesh_reads_settings(&task->op))
            node_table_brief(node, id8, true); /* the peer responds with its newer settings */
        if (node_send(node, id8, &head, &ask))
            task->mesh.open++;
        else
            task->mesh.silent++;
    }
    task->deadline = instant_min(task->deadline, node->now + MESH_WAIT_US);
    mesh_ask_cells(node, task, false);
    if (task->mesh.open == 0 && task->mesh.pending == 0)
        mesh_finish(node, task);
}

static bool mesh_has_majority(struct node *node, const struct node_task *task)
{
    struct reader all = node_mesh_facts(node, task), facts;
    uint32_t listed = 0, replied = 0;
    uint64_t peer;

    for (uint32_t i = 0; i < place_count(node->place); i++)
        listed +=
            place_at(node->place, i)->state != PLACE_OUT &&
            id8_prefix(id_prefix(&place_at(node->place, i)->id), node->self) >= task->mesh.bits;
    while (node_mesh_next(&all, &peer, &facts)) {
        const struct place_record *record = place_find(node->place, peer);

        replied +=
            record && record->state != PLACE_OUT && id8_prefix(peer, node->self) >= task->mesh.bits;
    }
    return 2 * replied > listed;
}

/* Replies to the peer of another cell that has asked for this peer's subtree. */
static void mesh_reply_total(struct node *node, const struct node_task *task)
{
    struct message reply = {.kind = MESSAGE_MESH,
                            .mesh = {.is_reply = 1,
                                     .about = (uint8_t)mesh_about(task),
                                     .count = task->mesh.open + task->mesh.silent,
                                     .span = (uint8_t)(task->span + 1),
                                     .gap = task->mesh.gap}};

    if (mesh_reads_settings(&task->op)) {
        node_space_tell(node, task->origin, SLICE_NONE);
        node_policies_linked(node, task->origin);
    }
    reply.mesh.facts = task->op.kind == OP_CHANNELS ? node_listeners_total(node, task)
                                                    : node_spaces_total(node, task);
    node_send_reply(node, task->origin, task->request, &reply);
}

static void mesh_reply_client(struct node *node, const struct node_task *task)
{
    /* Sizes can be estimated. An older cell must not make a read of the settings fail. */
    bool fails = task->op.kind == OP_CHANNELS
                     ? task->mesh.gap != GAP_NONE
                     : task->mesh.gap == GAP_SILENT && mesh_reads_settings(&task->op);
    struct node_outcome outcome = {.status = fails ? STATUS_UNREACHABLE : STATUS_OK};
    struct result *result = node_reply_client(node, &task->op, task->ticket, &outcome);

    result->silent_count = task->mesh.open + task->mesh.silent;
    result->is_one_cell = task->op.kind == OP_MESH && task->mesh.bits > 0;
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
    bool lacks_majority = mesh_reads_settings(&task->op) && !mesh_has_majority(node, task);

    if (lacks_majority && task->kind != TASK_SPAN) {
        node_task_fail(node, task, STATUS_UNREACHABLE);
        return;
    }
    for (unsigned bucket = 0; bucket < task->mesh.bits; bucket++)
        task->mesh.silent += task->mesh.missing >> bucket & 1; /* at least its contact */
    if (lacks_majority || task->mesh.pending != 0)
        task->mesh.gap = GAP_SILENT;
    if (task->kind == TASK_SPAN)
        mesh_reply_total(node, task);
    else
        mesh_reply_client(node, task);
    node_task_end(node, task);
}

void node_mesh_expired(struct node *node, struct node_task *task)
{
    if (node->now < task->deadline)
        mesh_ask_cells(node, task, true);
    else
        mesh_finish(node, task);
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
    task->span = (uint8_t)(ask->span - 1);
    task->origin = peer;
    task->request = frame->request;
    task->deadline = node->now + instant_min(ask->since, MESH_WAIT_US);
    node_mesh_begin(node, task);
}

/* Handles the reply of a contact in another subtree of cells. */
static void mesh_subtree_replied(struct node *node, struct node_task *task, uint64_t peer,
                                 const struct message_mesh *reply)
{
    unsigned bucket = id8_prefix(peer, node->self), gap = reply->span ? reply->gap : GAP_OLDER;

    if (!(task->mesh.pending >> bucket & 1))
        return;
    if (reply->span == 0 && task->mesh.retries < MESH_RETRIES_MAX &&
        node->now + MESH_TRY_US < task->deadline) {
        task->mesh.retries++;
        node_cell_contact_failed(node, bucket);
        mesh_ask_subtree(node, task, bucket);
        return;
    }
    task->mesh.pending &= ~(1u << bucket);
    task->mesh.gap = (uint8_t)(gap > task->mesh.gap ? gap : task->mesh.gap);
    if (reply->span == 0)
        return;
    task->mesh.missing &= ~(1u << bucket);
    task->mesh.silent += reply->count;
    mesh_add(task, peer, reply->facts);
}

static void mesh_replied(struct node *node, struct node_task *task, uint64_t peer,
                         const struct message_mesh *reply)
{
    if (id8_prefix(peer, node->self) < task->mesh.bits) {
        mesh_subtree_replied(node, task, peer, reply);
    } else if (task->mesh.open > 0) {
        mesh_add(task, peer, reply->facts);
        task->mesh.open--;
    }
    if (task->mesh.open == 0 && task->mesh.pending == 0)
        mesh_finish(node, task);
}

void node_mesh_message(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message_mesh *mesh)
{
    struct node_task *task = node_task_find(node, frame->request);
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
            node_policies_linked(node, peer);
        reply.mesh.facts = mesh_own(node, mesh);
        node_send_reply(node, peer, frame->request, &reply);
    } else if (mesh->is_reply && task && (task->kind == TASK_CLIENT || task->kind == TASK_SPAN) &&
               node_mesh_asks_all(node, &task->op) && mesh->about == mesh_about(task) &&
               task->step == STEP_LIST) {
        mesh_replied(node, task, peer, mesh);
    }
}
