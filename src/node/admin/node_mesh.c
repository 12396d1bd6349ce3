/* node_mesh.c: one question to all other peers at once, for people who look at the mesh as a whole.
 * What comes within a second is shown; who is silent is counted.
 *
 *   client --- /v1/namespaces?sizes ---> peer --- MESH: about, since ---> all others
 *          <----- all of it -----------      <--- MESH: facts ----------
 *
 * A quorum read of the namespaces' settings is the same question: before it replies, each peer
 * sends the settings that this peer lacks. It fails unless a majority replies, if all peers can.
 *
 * The task's object is what came: per peer id8 | size u32 | facts. It grows by doubling. */
#include "node_admin_impl.h"
#include "history/node_history.h"

#define MESH_WAIT_US INSTANT_S(1) /* for the answers of others */
#define MESH_ROW 12u              /* bytes in front of the facts of a peer */
#define MESH_TTLS 1u              /* in `count` of a question about sizes */
#define MESH_POLICIES 2u          /* there too: send the history policies first */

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

void node_mesh_begin(struct node *node, struct node_task *task)
{
    struct frame head = {.priority = 1, .request = task->id};
    struct message ask = {.kind = MESSAGE_MESH, .mesh = {.about = (uint8_t)mesh_about(task)}};
    uint32_t feature = task->op.kind == OP_CHANNELS ? FEATURE_CHANNELS : FEATURE_MESH;

    node_task_go(task, STEP_LIST);
    blob_drop(&task->object);
    if (task->op.kind == OP_CHANNELS)
        ask.mesh.facts = node_listeners_ask(node, &task->op);
    else if (task->op.kind == OP_MESH)
        node_picture_ask(node, &task->op, &ask.mesh);
    else
        ask.mesh.count = MESH_TTLS | (mesh_reads_settings(&task->op) ? MESH_POLICIES : 0);
    mesh_add(task, node->self, mesh_own(node, &ask.mesh));
    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);
        uint64_t id8 = id_prefix(&view->id);

        if (id8 == node->self || !node_peer_is_reachable(node, id8))
            continue;
        if (mesh_reads_settings(&task->op))
            node_table_brief(node, id8, true); /* the peer responds with its newer settings */
        if (view->record->features & feature && node_send(node, id8, &head, &ask))
            task->mesh.open++;
        else
            task->mesh.silent++;
    }
    task->deadline = instant_min(task->deadline, node->now + MESH_WAIT_US);
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    if (task->mesh.open == 0)
        node_mesh_finish(node, task);
}

static bool mesh_has_majority(struct node *node, const struct node_task *task)
{
    struct reader all = node_mesh_facts(node, task), facts;
    uint32_t listed = 0, replied = 0;
    uint64_t peer;

    for (uint32_t i = 0; i < place_count(node->place); i++)
        listed += place_at(node->place, i)->state != PLACE_OUT;
    while (node_mesh_next(&all, &peer, &facts)) {
        const struct place_record *record = place_find(node->place, peer);

        replied += record && record->state != PLACE_OUT;
    }
    return 2 * replied > listed;
}

void node_mesh_finish(struct node *node, struct node_task *task)
{
    struct node_outcome outcome = {.status = STATUS_OK};
    struct result *result;

    if (mesh_reads_settings(&task->op) && node_all_have(node, FEATURE_MESH) &&
        !mesh_has_majority(node, task)) {
        node_task_fail(node, task, STATUS_UNREACHABLE);
        return;
    }
    result = node_reply_client(node, &task->op, task->ticket, &outcome);
    result->silent_count = task->mesh.open + task->mesh.silent;
    if (task->op.kind == OP_MESH)
        node_picture_show(node, task, result);
    else if (task->op.kind == OP_CHANNELS)
        node_listeners_show(node, task, result);
    else if (task->op.space.with_sizes)
        node_spaces_show(node, task, result);
    else
        node_space_query(node, &task->op, result);
    node_task_end(node, task);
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
    } else if (!mesh->is_reply && mesh->about >= MESH_SIZES && mesh->about <= MESH_CHANNELS &&
               node->phase == NODE_OPEN && node->place) {
        if (mesh->about == MESH_SIZES && mesh->count & MESH_POLICIES)
            node_policies_linked(node, peer);
        reply.mesh.facts = mesh_own(node, mesh);
        node_send_reply(node, peer, frame->request, &reply);
    } else if (mesh->is_reply && task && task->kind == TASK_CLIENT &&
               node_mesh_asks_all(node, &task->op) && mesh->about == mesh_about(task) &&
               task->mesh.open > 0) {
        mesh_add(task, peer, mesh->facts);
        if (--task->mesh.open == 0)
            node_mesh_finish(node, task);
    }
}
