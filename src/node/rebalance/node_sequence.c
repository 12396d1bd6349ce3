/* node_sequence.c: detects that this peer's disk was rolled back to a snapshot of the running peer,
 * which the boot counter does not show (docs/internals/storage.md#rollbacks).
 *
 * The commit sequence is an HLC timestamp that a peer stores together with its writes and announces
 * once it is durable. Other peers store what was announced and send it back on every new link. A
 * gap lies between the last sequence found on disk at a start and the first one written after it.
 * No sequence in a gap was announced by the disk that we have now, so a peer that remembers one
 * proves a rollback, however many restarts ago it happened.
 *
 *   row:  recovery u8 | sequence u64 | n u8 | n x (from u64 | to u64) | (id8 | sequence u64)...
 */
#include "node_move_impl.h"

#define SEQUENCE_PERIOD_US INSTANT_S(1) /* shortest time between two sequences */

/* Why the next start must recover. These numbers are stored. */
enum { RECOVERY_NONE, RECOVERY_ROLLED_BACK, RECOVERY_UNPURGED };

static void sequence_encode(struct node *node, struct writer *out)
{
    const struct node_sequence *own = node->state.sequence;
    bool is_older = own->is_rolled_back || (node->has_unpurged && node->is_outdated);

    write_u8(out, is_older             ? RECOVERY_ROLLED_BACK
                  : node->has_unpurged ? RECOVERY_UNPURGED
                                       : RECOVERY_NONE);
    write_u64(out, own->last);
    write_u8(out, own->gap_count);
    for (unsigned i = 0; i < own->gap_count; i++) {
        write_u64(out, own->gaps[i].from);
        write_u64(out, own->gaps[i].to);
    }
    list_each (const struct node_peer, peer, &node->peer_list, in_peers) {
        if (peer->sequence && swim_find(node->swim, peer->id8)) {
            write_u64(out, peer->id8);
            write_u64(out, peer->sequence);
        }
    }
}

/* Reads the stored commit sequences at a start. */
static void node_sequence_row(struct node *node, struct slice key, struct slice body)
{
    struct node_sequence *own = node->state.sequence;
    struct reader in = reader_over(body);
    uint8_t recovery = read_u8(&in), count;

    (void)key;
    own->is_rolled_back = recovery == RECOVERY_ROLLED_BACK;
    node->is_outdated |= own->is_rolled_back;
    node->has_unpurged = recovery == RECOVERY_UNPURGED;
    own->last = read_u64(&in);
    node->has_found_sequence = own->last != 0;
    count = read_u8(&in);
    for (own->gap_count = 0; own->gap_count < count && own->gap_count < SEQUENCE_GAPS_MAX;) {
        own->gaps[own->gap_count].from = read_u64(&in);
        own->gaps[own->gap_count++].to = read_u64(&in);
    }
    while (reader_left(&in) >= 16) {
        uint64_t id8 = read_u64(&in), sequence = read_u64(&in);
        struct node_peer *peer = swim_find(node->swim, id8) ? node_peer(node, id8) : NULL;

        if (peer && sequence > peer->sequence)
            peer->sequence = sequence;
    }
    if (recovery != RECOVERY_NONE)
        node_lack_all(node); /* the recovery was interrupted */
}

static void sequence_advance(struct node *node)
{
    struct node_sequence *own = node->state.sequence;
    uint64_t from = own->last, stamp = node_stamp(node);

    own->last = stamp > from ? stamp : from + 1;
    own->next_at = node->now + SEQUENCE_PERIOD_US;
    own->has_commits = false;
    own->is_dirty = true;
    if (own->has_advanced)
        return;
    own->has_advanced = true;
    if (own->gap_count == SEQUENCE_GAPS_MAX)
        memmove(own->gaps, own->gaps + 1, --own->gap_count * sizeof(own->gaps[0]));
    own->gaps[own->gap_count].from = from;
    own->gaps[own->gap_count++].to = own->last;
}

static void sequence_stored(struct node *node, const struct node_write *write, enum status status)
{
    struct node_sequence *own = node->state.sequence;
    struct message message = {.kind = MESSAGE_SEQUENCE, .sequence = {.own = own->saved}};

    ensure(write->ticket == own->ticket);
    own->ticket = 0;
    own->is_dirty |= status != STATUS_OK;
    if (status != STATUS_OK || own->announced == own->saved)
        return;
    own->announced = own->saved;
    list_each (const struct node_peer, peer, &node->peer_list, in_peers)
        if (peer->link && peer->link->state == LINK_READY)
            (void)node_send_plain(node, peer->id8, &message);
}

static void sequence_save(struct node *node)
{
    struct node_sequence *own = node->state.sequence;
    struct store_row *row;
    struct node_write *write;
    struct writer out;

    if (own->ticket || node->is_read_only || node->phase != NODE_OPEN)
        return;
    if (own->has_commits && node->now >= own->next_at)
        sequence_advance(node);
    if (!own->is_dirty)
        return;
    out = effects_writer(node->fx, 10 + sizeof(own->gaps) + 16 * (size_t)swim_count(node->swim));
    sequence_encode(node, &out);
    row = effects_alloc(node->fx, sizeof(*row));
    node_persist_row(node, row, slice_text(NODE_SYS_SEQUENCE), writer_done(&out));
    write = node_write_start(node, row, 1);
    if (!write)
        return; /* the next commit or tick tries again */
    own->ticket = write->ticket;
    write->done = sequence_stored;
    own->saved = own->last;
    own->is_dirty = false;
}

static void sequence_row_queued(struct node *node, struct node_write *write, struct slice row_key,
                                const struct crdt_object *object)
{
    (void)write, (void)row_key, (void)object;
    node->state.sequence->has_commits = true;
    sequence_save(node);
}

void node_sequence_lost(struct node *node)
{
    node->state.sequence->is_rolled_back = node->state.sequence->is_dirty = true;
    node_outdated(node, 0);
    node_move_wake(node);
    sequence_save(node);
}

/* Starts a recovery if another peer remembers a sequence that this disk has not written. */
static void sequence_check(struct node *node, uint64_t seen)
{
    struct node_sequence *own = node->state.sequence;
    bool is_lost = seen > own->last;

    for (unsigned i = 0; i < own->gap_count; i++)
        is_lost |= seen > own->gaps[i].from && seen < own->gaps[i].to;
    if (!is_lost)
        return;
    if (seen > own->last)
        own->last = seen;
    if (node_place_state(node) == 0)
        return; /* an empty disk: its recovery starts when the placement list arrives */
    node_sequence_lost(node);
}

static bool sequence_owns_outdated(struct node *node)
{
    for (uint32_t p = 0; node->place && p < place_partition_count(node->place); p++)
        if (sync_is_outdated(node->sync, p) && place_owns(node->place, p, node->self))
            return true;
    return false;
}

/* Advances the sequence if that is due, and stores what has changed. */
static void node_sequence_tick(struct node *node)
{
    if (node->has_unpurged && !node->is_recovering && !sequence_owns_outdated(node)) {
        node->has_unpurged = false;
        node->state.sequence->is_dirty = true;
    }
    sequence_save(node);
}

void node_sequence_recovered(struct node *node)
{
    struct node_sequence *own = node->state.sequence;

    node->has_unpurged = sequence_owns_outdated(node);
    if (own->last == 0 && !own->is_rolled_back && !node->has_unpurged)
        return; /* no sequence of this peer is known */
    sequence_advance(node);
    own->gap_count = 0; /* the other owners have supplied whatever was lost in them */
    own->is_rolled_back = false;
    sequence_save(node);
}

/* A link is established: sends the peer the last sequence that it announced. */
static void node_sequence_linked(struct node *node, struct node_link *link)
{
    const struct node_peer *peer = node_peer(node, link->peer);
    struct message message = {.kind = MESSAGE_SEQUENCE};

    /* A member closes the link of an invited peer that sends before it has the cluster key. */
    if (!peer || !peer->sequence || node_is_guest(node))
        return;
    message.sequence.seen = peer->sequence;
    (void)node_send_link(node, link, &(struct frame){.priority = 0}, &message);
}

void node_sequence_booted(struct node *node)
{
    list_each (struct node_peer, peer, &node->peer_list, in_peers) {
        sequence_check(node, peer->sequence_seen);
        if (peer->link && peer->link->state == LINK_READY)
            node_sequence_linked(node, peer->link);
    }
}

void node_sequence_message(struct node *node, uint64_t id8, const struct message_sequence *message)
{
    struct node_peer *peer = node_peer(node, id8);

    if (!peer)
        return;
    if (!node->is_booted) { /* our own row has not been read yet */
        if (message->seen)
            peer->sequence_seen = message->seen;
        return;
    }
    sequence_check(node, message->seen);
    if (message->own > peer->sequence) {
        peer->sequence = message->own;
        node->state.sequence->is_dirty = true;
    }
}

const struct node_subsystem node_sequence_subsystem = {.state_size = sizeof(struct node_sequence),
                                                       .sys_prefix = NODE_SYS_SEQUENCE,
                                                       .load = node_sequence_row,
                                                       .save = node_sequence_tick,
                                                       .row_queued = sequence_row_queued,
                                                       .linked = node_sequence_linked};
