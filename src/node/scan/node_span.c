/* node_span.c: listing a namespace whose keys lie in several cells. Each cell merges a page of its
 * own, and whoever asks merges those: a key is in one cell only.
 *
 *   in cell 010               asks itself for its cell, and in each subtree beside it somebody:
 *     |--- LIST span 1 -------> 1..   who does the same for 10. and 11.
 *     |--- LIST span 2 -------> 00.
 *     |--- LIST span 3 -------> 011   whose cell is all of it
 *
 * A span is a number of first bits: the keys whose hashes share them with the id of the peer that
 * is asked. So nobody needs a list of cells, and none is missed or counted twice, however they have
 * split meanwhile. All must answer; one who is silent is followed by another contact. */
#include "node_bulk_impl.h"

#define SPAN_TRY_US_MIN INSTANT_MS(300) /* a third of the time, but at least this */

/* Tells whether a listing is of more than our own cell. */
bool node_span_is_wide(const struct node *node, const struct node_task *task)
{
    unsigned view = node_cell_depth(node);

    return task->kind == TASK_SPAN ? LISTING(task)->span < view : view > 0;
}

/* Asks ourselves and one contact in each subtree of the span that is not our cell. */
void node_span_begin(struct node *node, struct node_task *task, struct quorum_list_request *request)
{
    unsigned view = node_cell_depth(node), from = task->kind == TASK_SPAN ? LISTING(task)->span : 0;
    uint64_t *peers = effects_alloc(node->fx, (view - from + 1) * sizeof(*peers));
    bool *reachable = effects_alloc(node->fx, view - from + 1);
    uint64_t left = task->deadline > node->now ? task->deadline - node->now : 0;

    ensure(from < view);
    peers[0] = node->self;
    reachable[0] = true;
    request->peer_count = 1;
    for (unsigned bucket = from; bucket < view; bucket++) {
        uint64_t peer = node_overlay_outside(node, bucket);

        peers[request->peer_count] = peer ? peer : bucket + 1;
        reachable[request->peer_count++] = peer != 0;
    }
    left = left / 3 > SPAN_TRY_US_MIN ? left / 3 : SPAN_TRY_US_MIN;
    request->deadline = instant_min(request->deadline, node->now + left);
    request->peers = peers;
    request->is_reachable = reachable;
    request->may_miss = 0;
}

/* What a peer is asked for: our cell if it is ourselves, else all of its subtree. */
uint8_t node_span_of(const struct node *node, uint64_t to)
{
    return (uint8_t)(1 +
                     (to == node->self ? node_cell_depth(node) : id8_prefix(to, node->self) + 1));
}

/* A peer, perhaps this one, wants a page of a subtree that begins with its first bits. */
void node_span_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message_list *list)
{
    struct op op = {.kind = OP_LIST,
                    .consistency = (enum consistency)list->consistency,
                    .ns = list->ns,
                    .list.prefix = list->prefix,
                    .list.after = list->after,
                    .list.limit = list->limit};
    struct node_task *task;

    if (list->span - 1u > node_cell_depth(node)) { /* the asker knows of a split that we missed */
        node_page_answer(node, peer, frame->request, &(struct node_page){.status = STATUS_LAYOUT});
        node_table_soon(node, peer);
        return;
    }
    task = node_task_for(node, TASK_SPAN, &op);
    if (!task) {
        node_page_answer(node, peer, frame->request,
                         &(struct node_page){.status = STATUS_OVERLOAD});
        return;
    }
    LISTING(task)->span = (uint8_t)(list->span - 1);
    task->origin = peer;
    task->request = frame->request;
    node_task_timed(node, task, list->patience_ms);
    node_list_begin(node, task);
}

/* The page of the subtree is complete, or cannot be. */
void node_span_done(struct node *node, struct node_task *task, const struct quorum_output *done)
{
    struct node_page page = {
        .status = done->status, .items = done->object, .is_last = !done->is_truncated};

    ensure(task->kind == TASK_SPAN);
    node_page_answer(node, task->origin, task->request, &page);
    node_task_end(node, task);
}
