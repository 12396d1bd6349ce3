/* node_gc_ask.c: our own round once our rows are read: every other owner is asked for its vote, and
 * when all have given it the rows go (node_gc.c tells the whole). */
#include "node_gc_impl.h"

static void gc_ask(struct node *node, struct gc_round *round, unsigned at)
{
    const struct gc_item *last = &round->items[round->item_count - 1];
    size_t size = 24u * round->item_count;
    struct writer out = effects_writer(node->fx, size);
    struct sync_ballot ours = *sync_ballot(node->sync, round->partition);
    struct writer ballot = writer_local(SYNC_BALLOT_SIZE_MAX);
    struct message ask = {.kind = MESSAGE_GC_ASK,
                          .gc_ask = {.partition = round->partition,
                                     .number = round->number,
                                     .layout = round->layout}};

    ensure(round->state == GC_ASK && round->item_count > 0);
    ensure(!round->is_answered[at] && round->owners[at] != node->self);
    for (uint32_t i = 0; i < round->item_count; i++) {
        write_u64(&out, round->items[i].prefix);
        write_u64(&out, round->items[i].id);
        write_u64(&out, round->items[i].digest);
    }
    ours.stamp = round->newest;
    sync_ballot_write(&ours, &ballot);
    ask.gc_ask.ballot = writer_done(&ballot);
    ask.gc_ask.from = node_gc_item_key(round, &round->items[0]);
    ask.gc_ask.until = node_gc_item_key(round, last);
    ask.gc_ask.items = writer_done(&out);
    ask.gc_ask.marks = node_gc_marks_write(node, round);
    round->is_asked[at] = true;
    (void)node_send_plain(node, round->owners[at], &ask);
}

static void gc_note_shy(struct node *node, uint64_t id8, bool is_shy)
{
    struct node_peer *peer = node_peer(node, id8);

    if (peer)
        peer->is_shy = is_shy;
}

/* In which turn an owner is asked. First one that could not give its vote lately: the rest would
 * promise for nothing, and whoever is in recovery would run after numbers that rise. Then those
 * that were not in our last round: if somebody collected without us since, they know it, and the
 * rest must not give its vote to us. */
static unsigned gc_turn(struct node *node, const struct gc_round *round, uint64_t id8)
{
    const struct sync_ballot *ballot = sync_ballot(node->sync, round->partition);
    const struct node_peer *peer = node_peer(node, id8);

    if (peer && peer->is_shy)
        return 0;
    return ballot->number > 0 && !sync_ballot_knows(ballot, id8) ? 1 : 2;
}

static void gc_ask_more(struct node *node, struct gc_round *round)
{
    bool is_open = false, is_all = true;

    for (unsigned turn = 0; turn < 3 && !is_open; turn++)
        for (unsigned i = 0; i < round->owner_count; i++) {
            if (round->owners[i] == node->self || gc_turn(node, round, round->owners[i]) != turn)
                continue;
            if (!round->is_asked[i])
                gc_ask(node, round, i);
            is_open |= !round->is_answered[i];
        }
    for (unsigned i = 0; i < round->owner_count; i++)
        is_all &= round->owners[i] == node->self || round->is_answered[i];
    if (is_all)
        node_gc_drop(node, round);
}

/* The owners that were asked and are silent are asked first the next time. */
void node_gc_silent(struct node *node, const struct gc_round *round)
{
    for (unsigned i = 0; i < round->owner_count; i++)
        if (round->is_asked[i] && !round->is_answered[i])
            gc_note_shy(node, round->owners[i], true);
}

/* Nothing was dropped, and nothing will be: who may have given its vote is told. The number is not
 * used again, or a late message would call off another round. */
void node_gc_release(struct node *node, const struct gc_round *round)
{
    const struct sync_ballot *ours = sync_ballot(node->sync, round->partition);
    struct message none = {.kind = MESSAGE_GC_DROP,
                           .gc_drop = {.partition = round->partition, .number = round->number}};
    struct sync_ballot after;
    bool is_any = false;

    ensure(round->peer == node->self);
    for (unsigned i = 0; i < round->owner_count; i++)
        if (round->is_asked[i]) {
            (void)node_send_plain(node, round->owners[i], &none);
            is_any = true;
        }
    if (!is_any || round->number <= ours->number)
        return;
    after = sync_ballot_promise(ours, round->number, round->owners, round->owner_count);
    sync_ballot_set(node->sync, round->partition, &after);
    node_gc_level_write(node, round->partition);
}

void node_gc_collected(struct node *node, struct gc_round *round)
{
    ensure(round->peer == node->self && round->item_count > 0);
    memset(round->bits, 0xFF, sizeof(round->bits));
    if (round->is_local) {
        node_gc_drop(node, round);
        return;
    }
    if (round->newest < node->state.gc->reported[round->partition])
        round->newest = node->state.gc->reported[round->partition];
    round->newest = gc_stamp(node, round);
    node_gc_progress(node, round, GC_ASK);
    gc_ask_more(node, round);
}

void node_gc_answered(struct node *node, uint64_t peer, const struct message_gc_answer *answer)
{
    struct gc_round *round = node_gc_round_of(node, answer->partition);
    struct sync_ballot theirs;
    size_t size;
    bool is_any = false;

    if (!round || round->peer != node->self || round->state != GC_ASK ||
        round->number != answer->number)
        return;
    size = gc_bits_size(round);
    for (unsigned i = 0; i < round->owner_count; i++) {
        if (round->owners[i] != peer || !round->is_asked[i] || round->is_answered[i])
            continue;
        if (answer->status != STATUS_OK || answer->bits.size != size) {
            node_trace(node, TRACE_GC_REFUSED, round->partition, peer, answer->status);
            gc_note_shy(node, peer, answer->status != STATUS_STALE);
            round->is_asked[i] = answer->status == STATUS_OK; /* else it promised nothing */
            if (answer->status == STATUS_STALE)
                node_gc_heard(node, peer, round->partition, answer->ballot, NULL);
            round = node_gc_round_of(node, answer->partition);
            if (round && round->state == GC_ASK)
                node_gc_fail(node, round, status_from_wire(answer->status));
            return;
        }
        round->is_answered[i] = true;
        gc_note_shy(node, peer, false);
        /* The voter has kept its newer rows. The next round proposes a timestamp above them. */
        if (sync_ballot_read(answer->ballot, &theirs) &&
            theirs.stamp > node->state.gc->reported[round->partition])
            node->state.gc->reported[round->partition] = theirs.stamp;
        for (size_t k = 0; k < size; k++)
            is_any |= (round->bits[k] &= answer->bits.data[k]) != 0;
        if (is_any)
            gc_ask_more(node, round);
        else
            node_gc_fail(node, round, STATUS_CONFLICT); /* owners differ: let them compare first */
        return;
    }
}
