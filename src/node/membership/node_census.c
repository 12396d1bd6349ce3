/* node_census.c: what all cells say of themselves: how many peers and keys each has, and whether
 * the peers have acknowledged the keys of the cluster. Nobody has a list of cells. So whoever is
 * asked tells of its own and asks one peer in each subtree beside it, who does the same for its
 * part, like a listing (node_span.c).
 *
 * A reply is kept as: size u8 | key counts | a row for each cell. A subtree from which none comes
 * is shown as one silent cell. */
#include "node_membership_impl.h"

#define CENSUS_US INSTANT_S(1) /* for all answers; what lies behind a peer gets three quarters */
#define ROW_SIZE 46u           /* id8 | bits u8 | is_silent u8 | u32 x 5 | stamp u64 | by u64 */

bool node_census_is_wide(const struct node *node, const struct op *op)
{
    return op->kind == OP_CLUSTER && node->phase == NODE_OPEN && node->is_founded &&
           node_cell_depth(node) > 0;
}

static void census_write(const struct node *node, const struct result_cell *cell,
                         struct writer *out)
{
    const uint32_t counts[] = {cell->alive, cell->suspect, cell->dead, cell->left, cell->missing};

    write_u64(out, cell->id8);
    write_u8(out, cell->bits);
    write_u8(out, cell->is_silent);
    for (unsigned i = 0; i < 5; i++)
        write_u32(out, counts[i]);
    write_u64(out, node->keyring.stamp);
    write_u64(out, node->keyring.by);
}

/* A cell that has another ring than ours has not acknowledged ours, whoever has that one there. */
static struct result_cell census_read(const struct node *node, struct reader *in)
{
    struct result_cell cell = {.id8 = read_u64(in)};
    uint64_t stamp, by;

    cell.bits = read_u8(in);
    cell.is_silent = read_u8(in) != 0;
    cell.alive = read_u32(in);
    cell.suspect = read_u32(in);
    cell.dead = read_u32(in);
    cell.left = read_u32(in);
    cell.missing = read_u32(in);
    stamp = read_u64(in);
    by = read_u64(in);
    if (stamp != node->keyring.stamp || by != node->keyring.by)
        cell.missing = cell.alive;
    return cell;
}

static struct result_cell census_own(const struct node *node, uint32_t missing)
{
    struct result_cell own = {
        .id8 = node->self, .bits = (uint8_t)node_cell_depth(node), .missing = missing};
    uint32_t *const counts[] = {[RANK_ALIVE] = &own.alive,
                                [RANK_SUSPECT] = &own.suspect,
                                [RANK_DEAD] = &own.dead,
                                [RANK_LEFT] = &own.left};

    swim_each (view, node->swim)
        if (id_is_in_cell(&view->id, node_self(node), own.bits)) /* the list may be of two cells */
            ++*counts[node_rank_told(node, view)];
    return own;
}

/* Encodes the cells of all subtrees. */
static struct slice census_rows(struct node *node, const struct node_task *task)
{
    struct reader all = node_broadcast_replies(node, task), in;
    struct writer out = effects_writer(node->fx, reader_left(&all) + CELL_DEPTH_MAX * ROW_SIZE);
    uint64_t peer;

    for (unsigned bucket = 0; bucket < BROADCAST(task)->scope.depth; bucket++)
        if (BROADCAST(task)->missing >> bucket & 1)
            census_write(node,
                         &(struct result_cell){.id8 = node->self ^ 1ull << (63 - bucket),
                                               .bits = (uint8_t)(bucket + 1),
                                               .is_silent = true},
                         &out);
    while (node_broadcast_next(&all, &peer, &in)) {
        (void)read_slice(&in, read_u8(&in));
        write_slice(&out, read_slice(&in, reader_left(&in) / ROW_SIZE * ROW_SIZE));
    }
    return writer_done(&out);
}

const struct result_cell *node_census_cells(struct node *node, const struct node_task *task,
                                            uint32_t *count)
{
    struct reader in = reader_over(census_rows(node, task));
    struct result_cell *cells =
        effects_alloc(node->fx, (reader_left(&in) / ROW_SIZE + 1) * sizeof(*cells));

    for (*count = 0; reader_left(&in) >= ROW_SIZE;)
        cells[(*count)++] = census_read(node, &in);
    return cells;
}

bool node_census_ask(struct node *node, struct node_task *task, uint64_t to, unsigned span,
                     const struct message *question)
{
    struct message ask = {
        .kind = MESSAGE_CENSUS,
        .census = {.span = (uint8_t)span,
                   .patience_ms = 1 + (uint32_t)(node_broadcast_patience(node, task) / 1000u),
                   .keys = task->op.kind == OP_KEYS}};

    (void)question;
    return node_broadcast_send(node, task, to, &ask);
}

/* --- key counts */

static void keys_add(struct result_copies *sum, const struct result_copies *more, uint64_t times)
{
    sum->full += times * more->full;
    sum->fewer += times * more->fewer;
    sum->single += times * more->single;
    sum->none += times * more->none;
    sum->is_about |= more->is_about;
}

/* Adds the keys of the other cells to those of this one. A subtree that has not reported them is
 * estimated from this cell, because keys are spread evenly by their hashes. */
static void keys_total(struct node *node, const struct node_task *task, struct result_copies *keys)
{
    const struct broadcast_scope *scope = &BROADCAST(task)->scope;
    struct reader all = node_broadcast_replies(node, task), reply;
    struct result_copies own = *keys;
    uint32_t counted = 0;
    uint64_t peer;

    while (node_broadcast_next(&all, &peer, &reply)) {
        struct reader in = reader_over(read_slice(&reply, read_u8(&reply)));
        struct result_copies more = {.full = read_u64(&in)};

        more.fewer = read_u64(&in);
        more.single = read_u64(&in);
        more.none = read_u64(&in);
        more.is_about = read_u8(&in) != 0;
        if (in.is_bad)
            continue;
        keys_add(keys, &more, 1);
        counted |= 1u << id8_prefix(peer, node->self);
    }
    own.is_about = true;
    for (unsigned bucket = scope->from; bucket < scope->depth; bucket++)
        if (!(counted >> bucket & 1))
            keys_add(keys, &own, UINT64_C(1) << (scope->depth - bucket - 1));
}

static struct slice keys_write(struct node *node, const struct node_task *task)
{
    struct writer out = effects_writer(node->fx, 4 * 8 + 1);
    struct result_copies keys = {0};

    node_copies_show(node, &keys);
    keys_total(node, task, &keys);
    write_u64(&out, keys.full);
    write_u64(&out, keys.fewer);
    write_u64(&out, keys.single);
    write_u64(&out, keys.none);
    write_u8(&out, keys.is_about);
    return writer_done(&out);
}

/* --- who asks */

static void census_finish(struct node *node, struct node_task *task)
{
    struct result_cluster *cluster;
    struct result_cell *cells;
    struct result *result;
    uint32_t count;

    if (task->kind == TASK_SPAN) {
        node_census_tell(node, task, 0);
        return;
    }
    result = node_reply_status(node, &task->op, task->ticket, STATUS_OK);
    node_query_cluster(node, result);
    cluster = effects_alloc(node->fx, sizeof(*cluster));
    *cluster = *result->view.cluster;
    keys_total(node, task, &cluster->copies);
    result->view.cluster = cluster;
    const struct result_cell *others = node_census_cells(node, task, &count);

    cells = effects_alloc(node->fx, (count + 1) * sizeof(*cells));
    cells[0] = census_own(node, 0);
    memcpy(cells + 1, others, count * sizeof(*cells));
    result->view.cells = cells;
    result->view.cell_count = count + 1;
    node_task_end(node, task);
}

static const struct broadcast_kind census_broadcast = {
    .wait_us = CENSUS_US, .ask = node_census_ask, .finish = census_finish};

static void census_start(struct node *node, struct node_task *task, uint8_t from)
{
    struct broadcast_scope scope = {BROADCAST_NO_MEMBERS, from, (uint8_t)node_cell_depth(node)};

    node_broadcast_start(node, task, &census_broadcast, scope, NULL);
}

void node_census_begin(struct node *node, struct node_task *task)
{
    census_start(node, task, 0);
}

/* --- who is asked */

/* Tells the asker of our cell, in which so many have not acknowledged the keys, and of those behind
 * us. */
void node_census_tell(struct node *node, struct node_task *task, uint32_t missing)
{
    struct slice others = census_rows(node, task);
    struct result_cell own = census_own(node, missing);
    struct writer out = effects_writer(node->fx, ROW_SIZE + others.size);
    struct message reply = {.kind = MESSAGE_CENSUS, .census = {.is_reply = 1}};

    ensure(task->kind == TASK_SPAN);
    census_write(node, &own, &out);
    write_slice(&out, others);
    reply.census.cells = writer_done(&out);
    if (task->op.kind == OP_CLUSTER)
        reply.census.keys_held = keys_write(node, task);
    node_send_reply(node, task->origin, task->request, &reply);
    node_task_end(node, task);
}

static void census_asked(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message_census *census)
{
    struct node_task *task;

    if (node->phase != NODE_OPEN || !node->place || census->span == 0 ||
        census->span - 1u > node_cell_depth(node))
        return; /* it takes us for silent */
    task = node_task_new(node, TASK_SPAN);
    if (!task)
        return;
    task->op.kind = census->keys ? OP_KEYS : OP_CLUSTER;
    task->origin = peer;
    task->request = frame->request;
    node_task_timed(node, task, census->patience_ms);
    if (census->keys)
        node_keys_start(node, task, (uint8_t)(census->span - 1));
    else
        census_start(node, task, (uint8_t)(census->span - 1));
}

void node_census_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message_census *census)
{
    struct node_task *task = node_broadcast_find(node, &census_broadcast, frame->request);
    struct writer out = effects_writer(node->fx, 1 + census->keys_held.size + census->cells.size);

    if (!census->is_reply) {
        census_asked(node, peer, frame, census);
        return;
    }
    task = task ? task : node_broadcast_find(node, &node_keys_broadcast, frame->request);
    if (!task || !node_broadcast_awaits(node, task, peer))
        return;
    write_sized8(&out, census->keys_held);
    write_slice(&out, census->cells);
    node_broadcast_keep(task, peer, writer_done(&out));
    node_broadcast_subtree_replied(node, task, peer, true);
}
