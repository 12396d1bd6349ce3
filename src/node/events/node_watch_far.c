/* node_watch_far.c: watching keys of several cells. Owners tell their own cell only, so a watcher
 * has somebody watch for it in each subtree of cells beside ours, who does the same for its part.
 *
 *   who watches, in cell 010       a contact in 1..                  its cell 110, and 10., 111
 *     |--- WATCH span 1, prefix ----->| a watcher like any other ------->|
 *     |<-- CHANGED life 0 ------------| not live yet                     |
 *     |<-- CHANGED life 7, 0 ---------| it is: all that changes is told  |
 *     |<-- CHANGED life 7, 1, row ----|<-- CHANGED row ------------------| a commit
 *
 * It asks again each second. As with owners, rows are counted. When one is missing, or the contact
 * had to begin anew or is followed by another, its stream has begun later than the watcher, who
 * gets one `reset` when all are live again. Nothing is replayed across cells: who comes back with a
 * cursor gets a `reset` as well. */
#include "node_watch_impl.h"

#define ANSWER_US INSTANT_MS(1500) /* a contact that was not heard for so long is no good */
#define SILENT_US INSTANT_S(4)     /* one that was, and misses so many questions */
#define LEASE_US INSTANT_S(10)

/* --- who watches */

/* Tells whether keys of a watcher may be in the cells that share `bucket` bits with ours. */
static bool far_is_wanted(const struct node *node, const struct node_watch *watch, unsigned bucket)
{
    uint32_t partition;

    if (bucket < watch->span || watch->op.kind != OP_GET)
        return bucket >= watch->span;
    partition = place_partition(node->place, node_key_prefix(node, watch->op.ns, watch->op.key));
    return id8_prefix(place_partition_hash(node->place, partition), node->self) == bucket;
}

static struct slice far_wanted(struct node *node, const struct op *op)
{
    struct slice prefix = op_key_prefix(op);
    size_t size = 3 + op->ns.size + prefix.size;
    struct writer out = effects_writer(node->fx, size);

    write_sized8(&out, op->ns);
    write_sized16(&out, prefix);
    return writer_done(&out);
}

/* Asks somebody in each subtree; whoever is silent is followed by another. */
void node_far_ask(struct node *node)
{
    unsigned depth = node_cell_depth(node);

    for (uint32_t i = 0; i < node->state.watches->count && depth > 0; i++) {
        struct node_watch *watch = node->state.watches->items[i];
        struct message message = {.kind = MESSAGE_WATCH, .watch.number = (uint32_t)watch->id};

        if (watch->is_far_asked)
            continue;
        watch->is_far_asked = true;
        message.watch.wanted = far_wanted(node, &watch->op);
        for (unsigned bucket = 0; bucket < depth; bucket++) {
            struct node_watch_far *far = &watch->far[bucket];

            if (!far_is_wanted(node, watch, bucket))
                continue;
            if (!far->peer || node->now - far->heard > (far->life ? SILENT_US : ANSWER_US))
                *far = (struct node_watch_far){.peer = node_overlay_outside(node, bucket),
                                               .heard = node->now};
            message.watch.span = (uint8_t)(bucket + 2);
            if (far->peer)
                (void)node_send_plain(node, far->peer, &message);
        }
    }
}

static bool far_all(const struct node *node, const struct node_watch *watch, uint32_t turn)
{
    for (unsigned bucket = 0; bucket < node_cell_depth(node); bucket++) {
        const struct node_watch_far *far = &watch->far[bucket];

        if (far_is_wanted(node, watch, bucket) &&
            (!far->life || node->now - far->heard > SILENT_US || far->turn > turn))
            return false;
    }
    return true;
}

/* Tells whether we hear of all changes in other cells; whole: and did since the watcher is live. */
bool node_far_is_heard(const struct node *node, const struct node_watch *watch)
{
    return far_all(node, watch, UINT32_MAX);
}

bool node_far_is_whole(const struct node *node, const struct node_watch *watch)
{
    return far_all(node, watch, watch->turn);
}

static void far_heard(struct node *node, uint64_t peer, const struct message_changed *changed)
{
    struct node_watch *watch = node_watch_find(node, changed->number);
    unsigned bucket = id8_prefix(peer, node->self);
    const struct node_watch_row row = {
        .stamp = changed->stamp, .fingerprint = changed->fingerprint, .newest = changed->newest};
    struct node_watch_far *far;
    bool has_row = changed->name.size > 0, is_next;

    if (!watch || bucket >= CELL_DEPTH_MAX || watch->far[bucket].peer != peer ||
        (has_row && !store_name_is_sound(changed->name)))
        return;
    far = &watch->far[bucket];
    is_next = far->life == changed->life && far->count + has_row == changed->count;
    if (!is_next)
        far->turn = ++node->state.watches->turn;
    far->life = changed->life;
    far->count = changed->count;
    far->heard = node->now;
    if (has_row)
        node_watch_note_one(node, watch, changed->name, &row);
    node_watch_read_all(node);
    if (!is_next)
        node_watch_sweep(node, false);
}

/* --- who watches for another */

/* A word to whom we watch for; `row` NULL: how it stands. */
void node_far_tell(struct node *node, struct node_watch *watch, struct slice name,
                   const struct node_watch_row *row)
{
    struct message message = {.kind = MESSAGE_CHANGED,
                              .changed = {.number = watch->origin_number,
                                          .life = watch->life,
                                          .stamp = node->clock.last,
                                          .is_far = 1}};

    ensure(watch->origin != 0);
    if (row) {
        watch->told_count++;
        message.changed.name = name;
        message.changed.stamp = row->stamp;
        message.changed.fingerprint = row->fingerprint;
        message.changed.newest = row->newest;
    }
    message.changed.count = watch->told_count;
    (void)node_send_plain(node, watch->origin, &message);
}

/* All is told from here on. */
void node_far_begin(struct node *node, struct node_watch *watch)
{
    watch->life = node->epoch + ++node->state.watches->lives;
    watch->told_count = 0;
    node_far_tell(node, watch, SLICE_NONE, NULL);
}

/* Tells whether nobody asks any more. */
bool node_far_is_over(const struct node *node, const struct node_watch *watch)
{
    return watch->origin && node->now - watch->asked > LEASE_US;
}

static void far_asked(struct node *node, uint64_t peer, const struct message_watch *wish)
{
    struct node_watch *watch = node_watch_of_origin(node, peer, wish->number);
    struct reader in = reader_over(wish->wanted);
    struct op op = {.kind = OP_WATCH};

    if (wish->span - 1u > node_cell_depth(node)) { /* it knows of a split that we missed */
        node_table_soon(node, peer);
        return;
    }
    if (!watch) {
        op.ns = read_slice(&in, read_u8(&in));
        op.watch.prefix = read_slice(&in, read_u16(&in));
        watch = in.is_bad ? NULL : node_watch_add(node, &op, 0);
        if (!watch)
            return; /* it asks somebody else */
        watch->origin = peer;
        watch->origin_number = wish->number;
        watch->span = (uint8_t)(wish->span - 1);
        watch->asked = node->now;
        if (node_watch_index_client(node, watch))
            node_watch_sweep(node, true);
        return;
    }
    watch->asked = node->now;
    node_far_tell(node, watch, SLICE_NONE, NULL);
}

void node_far_message(struct node *node, uint64_t peer, const struct message *message)
{
    if (message->kind == MESSAGE_WATCH)
        far_asked(node, peer, &message->watch);
    else
        far_heard(node, peer, &message->changed);
}
