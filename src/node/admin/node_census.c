/* node_census.c: what all cells say of themselves: how many peers and keys each has, and whether
 * the peers have acknowledged the keys of the cluster. Nobody has a list of cells. So whoever is
 * asked tells of its own and asks one peer in each subtree beside it, who does the same for its
 * part, like a listing (node_span.c).
 *
 * The answers gather in the task's object, a row for each cell. A subtree from which none has come
 * yet stands in there as one silent cell, and stays if none comes. */
#include "node_admin_impl.h"
#include "keys/node_keys.h"

#define CENSUS_US INSTANT_S(1) /* for all answers; what lies behind a peer gets three quarters */
#define TRY_US INSTANT_MS(400) /* then another peer of a silent subtree is asked as well */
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

    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);

        if (id_is_in_cell(&view->id, node_self(node), own.bits)) /* the list may be of two cells */
            ++*counts[node_rank_told(node, view)];
    }
    return own;
}

/* Tells whether a row stands for a whole subtree that was asked and has not answered. */
static bool census_waits(const struct node *node, const struct result_cell *cell)
{
    return cell->is_silent && cell->bits == id8_prefix(cell->id8, node->self) + 1;
}

/* All rows so far, in the arena. */
const struct result_cell *node_census_cells(struct node *node, const struct node_task *task,
                                            uint32_t *count)
{
    struct reader in = reader_over(blob_slice(task->object));
    struct result_cell *cells =
        effects_alloc(node->fx, (reader_left(&in) / ROW_SIZE + 1) * sizeof(*cells));

    for (*count = 0; reader_left(&in) >= ROW_SIZE;)
        cells[(*count)++] = census_read(node, &in);
    return cells;
}

/* Tells whether some subtree has still to answer. */
bool node_census_is_open(struct node *node, const struct node_task *task)
{
    uint32_t count;
    const struct result_cell *cells = node_census_cells(node, task, &count);

    for (uint32_t i = 0; i < count; i++)
        if (census_waits(node, &cells[i]))
            return true;
    return false;
}

/* Asks one peer of each subtree that has not answered, and comes back for those who stay silent. */
static void census_try(struct node *node, struct node_task *task, bool is_retry)
{
    uint64_t left = task->deadline > node->now ? task->deadline - node->now : 0;
    struct message ring = {.kind = MESSAGE_KEYRING};
    struct message ask = {.kind = MESSAGE_CENSUS,
                          .census = {.patience_ms = 1 + (uint32_t)((left - left / 4) / 1000u),
                                     .keys = task->op.kind == OP_KEYS}};
    struct frame head = {.priority = 1, .request = task->id};
    uint32_t count;
    const struct result_cell *cells = node_census_cells(node, task, &count);

    if (ask.census.keys) /* nobody can acknowledge what has not come */
        ring = node_keys_message(node);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t peer;

        if (!census_waits(node, &cells[i]))
            continue;
        if (is_retry)
            node_cell_contact_failed(node, cells[i].bits - 1u);
        peer = node_cell_contact(node, cells[i].bits - 1u); /* it has recent key counts */
        ask.census.span = (uint8_t)(cells[i].bits + 1);
        if (peer && ask.census.keys)
            (void)node_send_plain(node, peer, &ring);
        if (peer)
            (void)node_send(node, peer, &head, &ask);
    }
    heap_set(&node->timers, &task->timer.in_timers,
             instant_min(task->deadline, node->now + TRY_US));
}

/* Asks all other cells; there may be none. */
void node_census_ask(struct node *node, struct node_task *task)
{
    unsigned depth = node_cell_depth(node), from = task->kind == TASK_SPAN ? task->span : 0;
    struct writer out;

    blob_drop(&task->object);
    task->object = from < depth ? blob_new((depth - from) * ROW_SIZE) : NULL;
    if (!task->object)
        return;
    out = writer_over(task->object->data, task->object->size);
    for (unsigned bucket = from; bucket < depth; bucket++) {
        const struct result_cell silent = {.id8 = node->self ^ 1ull << (63 - bucket),
                                           .bits = (uint8_t)(bucket + 1),
                                           .is_silent = true};

        census_write(node, &silent, &out);
    }
    census_try(node, task, false);
}

/* Time has passed. True: there is more of it; whoever is silent may not be the only one there. */
bool node_census_goes_on(struct node *node, struct node_task *task)
{
    if (node->now >= task->deadline)
        return false;
    census_try(node, task, true);
    return true;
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

static void keys_read(struct node_task *task, unsigned bucket, struct slice bytes)
{
    struct reader in = reader_over(bytes);
    struct result_copies keys = {.full = read_u64(&in)};

    keys.fewer = read_u64(&in);
    keys.single = read_u64(&in);
    keys.none = read_u64(&in);
    keys.is_about = read_u8(&in) != 0;
    if (in.is_bad)
        return;
    keys_add(&task->census.keys, &keys, 1);
    task->census.counted |= 1u << bucket;
}

/* Adds the keys of the other cells to those of this one. A subtree that has not reported them is
 * estimated from this cell, because keys are spread evenly by their hashes. */
static void keys_total(const struct node *node, const struct node_task *task,
                       struct result_copies *keys)
{
    unsigned depth = node_cell_depth(node), from = task->kind == TASK_SPAN ? task->span : 0;
    struct result_copies own = *keys;

    own.is_about = true;
    for (unsigned bucket = from; bucket < depth; bucket++)
        if (!(task->census.counted >> bucket & 1))
            keys_add(keys, &own, UINT64_C(1) << (depth - bucket - 1));
    keys_add(keys, &task->census.keys, 1);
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

/* A subtree has answered: its cells take the place of the row that stood for it. */
static void census_take(struct node *node, struct node_task *task, unsigned bucket,
                        const struct message_census *reply)
{
    struct slice cells = reply->cells;
    struct blob *grown = blob_new(blob_slice(task->object).size + cells.size);
    struct reader in = reader_over(blob_slice(task->object));
    bool is_asked = false;
    struct writer out;

    if (!grown)
        return;
    out = writer_over(grown->data, grown->size);
    while (reader_left(&in) >= ROW_SIZE) {
        struct slice bytes = read_slice(&in, ROW_SIZE);
        struct reader row = reader_over(bytes);
        struct result_cell cell = census_read(node, &row);

        if (census_waits(node, &cell) && cell.bits == bucket + 1)
            is_asked = true;
        else
            write_slice(&out, bytes);
    }
    write_slice(&out, cells);
    grown->size = out.size;
    if (!is_asked) {
        blob_drop(&grown);
        return;
    }
    blob_drop(&task->object);
    task->object = grown;
    if (task->op.kind == OP_CLUSTER)
        keys_read(task, bucket, reply->keys_held);
}

/* --- who asks */

void node_census_begin(struct node *node, struct node_task *task)
{
    node_task_go(task, STEP_LIST);
    task->deadline = instant_min(task->deadline, node->now + CENSUS_US);
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    node_census_ask(node, task);
    if (!node_census_is_open(node, task))
        node_census_end(node, task);
}

/* Everybody has answered, or time is up. */
void node_census_end(struct node *node, struct node_task *task)
{
    static const struct node_outcome outcome = {.status = STATUS_OK};
    struct result_cluster *cluster;
    struct result_cell *cells;
    struct result *result;
    uint32_t count;

    ensure(task->op.kind == OP_CLUSTER);
    if (node_census_is_open(node, task) && node_census_goes_on(node, task))
        return;
    if (task->kind == TASK_SPAN) {
        node_census_tell(node, task, 0);
        return;
    }
    result = node_reply_client(node, &task->op, task->ticket, &outcome);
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

/* --- who is asked */

/* Tells the asker of our cell, in which so many have not acknowledged the keys, and of those behind
 * us. */
void node_census_tell(struct node *node, struct node_task *task, uint32_t missing)
{
    struct slice others = blob_slice(task->object);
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
    task->span = (uint8_t)(census->span - 1);
    task->origin = peer;
    task->request = frame->request;
    node_task_timed(node, task, census->patience_ms);
    if (census->keys)
        node_keys_begin(node, task);
    else
        node_census_begin(node, task);
}

void node_census_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message_census *census)
{
    struct node_task *task = node_task_find(node, frame->request);

    if (!census->is_reply) {
        census_asked(node, peer, frame, census);
        return;
    }
    if (!task || (task->op.kind != OP_CLUSTER && task->op.kind != OP_KEYS) || peer == node->self)
        return;
    census_take(node, task, id8_prefix(peer, node->self), census);
    if (task->op.kind == OP_KEYS)
        node_keys_look(node, task, false);
    else if (!node_census_is_open(node, task))
        node_census_end(node, task);
}
