/* node_members.c: streams of members. A watcher is answered with the whole list, and
 * then once for each member whose rank or place changes, in the order in which this peer learns of
 * it. Nothing is kept per watcher but its ticket: who loses the stream asks anew and gets the list.
 */
#include "node_admin_impl.h"

/* The asker wants to hear of changes from here on. False: there are too many already. */
static bool watch_begin(struct node_watchers *watchers, ticket asker)
{
    ensure(watchers->count <= NODE_WATCHERS_MAX);
    if (watchers->count == NODE_WATCHERS_MAX)
        return false;
    watchers->tickets[watchers->count++] = asker;
    return true;
}

/* Stops a client's stream of members or events. */
static void node_watchers_cancel(struct node_watchers *watchers, ticket asker)
{
    for (uint32_t i = 0; i < watchers->count; i++)
        if (watchers->tickets[i] == asker)
            watchers->tickets[i--] = watchers->tickets[--watchers->count];
}

/* Sends the new state of a member to all clients that watch members. */
static void node_watchers_member(struct node *node, uint64_t id8)
{
    struct node_watchers *watchers = node->state.watchers;
    static const struct op op = {.kind = OP_MEMBERS};
    const struct swim_view *view = watchers->count ? swim_find(node->swim, id8) : NULL;
    struct result_member *member;

    if (!view)
        return;
    member = effects_alloc(node->fx, sizeof(*member));
    node_query_member(node, view, member);
    for (uint32_t i = 0; i < watchers->count; i++) {
        struct result *result = node_reply_status(node, &op, watchers->tickets[i], STATUS_OK);

        result->is_more = true;
        result->view.members = member;
        result->view.member_count = 1;
        result->view.digest = node_digest(node);
    }
}

static void watch_members(struct node *node, struct result *result)
{
    uint32_t count = swim_count(node->swim);
    struct result_member *members = effects_alloc(node->fx, count * sizeof(*members) + 1);

    for (uint32_t i = 0; i < count; i++)
        node_query_member(node, swim_at(node->swim, i), &members[i]);
    result->view.members = members;
    result->view.member_count = count;
    result->view.digest = node_digest(node);
    if (node_cell_depth(node) == 0)
        return;

    struct result_cell *cell = effects_alloc(node->fx, sizeof(*cell));
    uint32_t *counts[] = {[RANK_ALIVE] = &cell->alive,
                          [RANK_SUSPECT] = &cell->suspect,
                          [RANK_DEAD] = &cell->dead,
                          [RANK_LEFT] = &cell->left};

    cell->id8 = node->self;
    cell->bits = (uint8_t)node_cell_depth(node);
    for (uint32_t i = 0; i < count; i++)
        ++*counts[members[i].rank];
    result->view.cells = cell;
    result->view.cell_count = 1;
}

void node_watchers_query(struct node *node, const struct op *op, ticket asker,
                         struct result *result)
{
    bool is_events = op->kind == OP_EVENTS;

    if (is_events)
        node_events_show(node, result);
    else
        watch_members(node, result);
    result->is_more =
        op->feed.is_followed &&
        watch_begin(is_events ? &node->state.events->watchers : node->state.watchers, asker);
    if (op->feed.is_followed && !result->is_more)
        result->status = STATUS_OVERLOAD;
}

static void watchers_cancel(struct node *node, ticket asker)
{
    node_watchers_cancel(node->state.watchers, asker);
    node_watchers_cancel(&node->state.events->watchers, asker);
}

static void watchers_rank_changed(struct node *node, const struct swim_output *change)
{
    node_watchers_member(node, change->id8);
}

const struct node_subsystem node_watchers_subsystem = {.state_size = sizeof(struct node_watchers),
                                                       .cancel = watchers_cancel,
                                                       .rank_changed = watchers_rank_changed,
                                                       .place_changed = node_watchers_member};
