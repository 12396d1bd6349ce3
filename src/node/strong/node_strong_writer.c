/* node_strong_writer.c: which owner makes the next change of a key. That is the first one, so that
 * nobody outbids anybody. But where every peer is an owner, it would mostly be another peer than
 * the one that the client asks, and each change would go there and back. So a key with one writer
 * moves:
 *
 *   E --change--> F        F, the first owner, makes it
 *   E --change--> F        again E, and nobody else in between:
 *   E <--answer, "yours"-- F forgets that the ballot was its own; E goes on under it
 *   E --version--> all     who hears that sends changes of the key to E
 *
 * A ballot has one owner at a time, and E begins from the version that F got a quorum for: nobody
 * needs to promise anything anew. If the answer is lost, or somebody still asks F, F asks for
 * promises as ever, and keeps the key from then on: who hears of a second move sends all changes to
 * the first owner. All this is only remembered, and may be forgotten. */
#include "node_strong_impl.h"

#define MOVES_MAX 2u /* there, and back for ever */

static struct strong_writer *writer_at(struct node *node, const struct node_task *task)
{
    struct strong_writers *writers = node_strong_writers(node);
    uint64_t row = node_strong_row_id(node, task);
    struct strong_writer *writer = writers ? &writers->keys[row % WRITERS] : NULL;

    if (writer && writer->row != row)
        *writer = (struct strong_writer){.row = row};
    return writer;
}

uint64_t node_strong_writer(struct node *node, const struct node_task *task)
{
    const struct strong_writer *writer = writer_at(node, task);

    return writer && writer->moves < MOVES_MAX ? writer->peer : 0;
}

void node_strong_heard(struct node *node, const struct node_task *task, uint64_t peer)
{
    struct strong_writer *writer = writer_at(node, task);

    if (!writer)
        return;
    if (writer->peer && writer->peer != peer && writer->moves < MOVES_MAX)
        writer->moves++;
    writer->peer = peer;
}

/* Owners that write the same key outbid each other until one is left alone for a whole try. Slow
 * disks make that long, and each try makes them slower: so the pause grows with what a try takes.
 */
uint64_t node_strong_contended(struct node *node, const struct node_task *round)
{
    struct strong_writer *writer = writer_at(node, round);

    if (writer)
        writer->moves = MOVES_MAX;
    return round->round.tries * (node->now - round->started);
}

/* The peer that sent all changes in a round; 0: several did, or our own clients. */
static uint64_t writer_edge(const struct node_task *round)
{
    uint64_t edge = 0;

    list_for_each (&round->round.working, link) {
        const struct node_task *task = list_entry(link, struct node_task, in_load);

        if (task->kind != TASK_OP || task->op.kv.once.stamp == 0 || task->op.idempotency.size > 0 ||
            (edge && task->origin != edge))
            return 0;
        edge = task->origin;
    }
    return edge;
}

bool node_strong_gives(struct node *node, struct node_task *round)
{
    struct strong_writer *writer = writer_at(node, round);
    uint64_t edge = writer_edge(round), before = writer ? writer->edge : 0;
    struct place_owners owners;

    if (writer)
        writer->edge = edge;
    if (!edge || edge != before || writer->moves > 0 || !list_is_empty(&round->round.waiting) ||
        !list_is_empty(&round->round.barred))
        return false;
    place_owners(node->place, place_partition(node->place, round->hash_prefix), &owners);
    if (!node_forward_all_own(node, &owners) || place_owners_find(&owners, edge) < 0)
        return false;
    node_strong_heard(node, round, edge);
    list_for_each (&round->round.working, link) {
        struct node_task *task = list_entry(link, struct node_task, in_load);

        task->coord.given = round->round.version;
        task->coord.given_in = round->round.layout;
    }
    return true;
}

void node_strong_given(struct node *node, const struct node_task *task, uint64_t version,
                       uint64_t layout)
{
    node_strong_hold(node, task, version, layout);
    node_strong_heard(node, task, node->self);
}
