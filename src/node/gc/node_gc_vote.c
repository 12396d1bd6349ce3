/* node_gc_vote.c: giving our vote in another owner's round. The vote is durable before it is said:
 * from then on our copies carry the round's number, and copies with a smaller one are refused where
 * there is no row. At that very step nothing live of a row whose bit we set is here or on its way
 * to the disk, so none of our copies that may still travel is as new as the round. */
#include "node_gc_impl.h"

#define VOTE_LONGER_US INSTANT_S(2) /* who asked waits for others, and then calls the round off */

static void vote_answer(struct node *node, uint64_t to, const struct message_gc_answer *answer)
{
    struct message message = {.kind = MESSAGE_GC_ANSWER, .gc_answer = *answer};
    struct writer out = writer_local(SYNC_BALLOT_SIZE_MAX);

    if (answer->status == STATUS_STALE || answer->status == STATUS_OK) {
        struct sync_ballot ours = *sync_ballot(node->sync, answer->partition);

        if (answer->status == STATUS_OK)
            ours.stamp = node_gc_round_of(node, answer->partition)->newest;
        sync_ballot_write(&ours, &out);
        message.gc_answer.ballot = writer_done(&out);
    }
    (void)node_send_plain(node, to, &message);
}

static void vote_refuse(struct node *node, struct gc_round *round, enum status status)
{
    struct message_gc_answer answer = {
        .status = (uint8_t)status, .partition = round->partition, .number = round->number};

    ensure(round->peer != node->self);
    vote_answer(node, round->peer, &answer);
    node_gc_end(node, round);
}

/* Takes the rows that are asked about. False: they are not in order. */
static bool vote_items(struct gc_round *round, struct slice items)
{
    struct reader in = reader_over(items);

    ensure(round->item_count == 0);
    if (items.size == 0 || items.size % 24 != 0 || items.size / 24 > GC_ITEMS_MAX)
        return false;
    while (reader_left(&in) > 0) {
        struct gc_item *item = &round->items[round->item_count];

        *item = (struct gc_item){.prefix = read_u64(&in), .id = read_u64(&in)};
        item->digest = read_u64(&in);
        if (round->item_count > 0 && item->prefix < item[-1].prefix)
            return false;
        round->item_count++;
    }
    return true;
}

/* Tells whether our vote may be given in this round at all. */
static enum status vote_admits(struct node *node, uint64_t peer, const struct message_gc_ask *ask)
{
    struct sync_ballot theirs;
    const struct sync_ballot *ours;
    uint64_t owners[REPLICAS_MAX], absent;
    unsigned count;
    bool is_owner = false;

    if (!node_gc_is_able(node))
        return node->is_recovering ? STATUS_RECOVERING : STATUS_NOT_READY;
    if (ask->layout != place_layout(node->place))
        return STATUS_LAYOUT;
    if (node_lacks(node, ask->partition))
        return STATUS_RECOVERING;
    count = node_gc_owners(node, ask->partition, owners, &absent);
    for (unsigned i = 0; i < count; i++)
        is_owner |= owners[i] == peer;
    if (!is_owner || !sync_ballot_read(ask->ballot, &theirs))
        return STATUS_CONFLICT;
    node_gc_anew_heard(node, peer, ask->partition, theirs.begun);
    ours = sync_ballot(node->sync, ask->partition);
    if (theirs.begun < ours->begun)
        return STATUS_STALE; /* it hears ours, and asks again */
    if (ask->number <= ours->number || ask->number <= theirs.number ||
        sync_ballot_judge(&theirs, ours, peer, true) == SYNC_BEHIND)
        return STATUS_STALE;
    if (sync_ballot_judge(ours, &theirs, node->self, !node_gc_is_in_doubt(node, ask->partition)) !=
        SYNC_BEHIND)
        return STATUS_OK;
    node_gc_heard(node, peer, ask->partition, ask->ballot, NULL);
    return STATUS_RECOVERING;
}

void node_gc_asked(struct node *node, uint64_t peer, const struct message_gc_ask *ask)
{
    struct message_gc_answer answer = {.partition = ask->partition, .number = ask->number};
    enum status status = STATUS_NOT_READY;
    struct gc_round *round;
    uint64_t absent;

    if (node->place && node->state.gc && ask->partition < place_partition_count(node->place))
        status = vote_admits(node, peer, ask);
    if (status == STATUS_OK) {
        round = node_gc_round_of(node, ask->partition);
        if (round && round->peer == peer && round->state == GC_VOTE)
            node_gc_end(node, round); /* its drop will not come any more, or come too late */
        round = node_gc_begin(node, ask->partition, peer);
        status = round ? STATUS_OK : STATUS_BUSY;
    }
    if (status != STATUS_OK) {
        answer.status = (uint8_t)status;
        if (node->sync && ask->partition < place_partition_count(node->place))
            vote_answer(node, peer, &answer);
        return;
    }
    round->number = ask->number;
    round->layout = ask->layout;
    if (sync_ballot_read(ask->ballot, &round->ballot))
        round->newest = round->ballot.stamp;
    round->owner_count = (uint8_t)node_gc_owners(node, ask->partition, round->owners, &absent);
    if (vote_items(round, ask->items) && node_gc_marks_read(round, ask->marks) &&
        node_gc_range_of(node, round, ask->from, ask->until)) {
        node_gc_agenda_of_items(round);
        node_gc_read(node, round);
    } else {
        vote_refuse(node, round, STATUS_BAD);
    }
}

/* What our ballot becomes with the vote; false: it rose meanwhile. */
static bool vote_ballot(struct node *node, struct gc_round *round, struct sync_ballot *after)
{
    const struct sync_ballot *ours = sync_ballot(node->sync, round->partition);
    bool is_any = false;

    if (round->number <= ours->number)
        return false;
    round->before = *ours;
    *after = sync_ballot_promise(ours, round->number, round->owners, round->owner_count);
    for (uint32_t i = 0; i < round->item_count; i++)
        is_any |= !round->items[i].is_kept;
    if (is_any) {
        after->confirmed = round->number;
        after->stamp = gc_stamp(node, round);
    }
    return true;
}

/* Our rows are read: the promise is written. */
void node_gc_promise(struct node *node, struct gc_round *round)
{
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));
    struct node_write *write;

    ensure(round->state == GC_READ && round->peer != node->self);
    if (!node_gc_is_able(node) || !vote_ballot(node, round, &round->ballot)) {
        vote_refuse(node, round, STATUS_STALE);
        return;
    }
    node_gc_ballot_row(node, round->partition, &round->ballot, false, row);
    write = node_write_start(node, row, 1);
    if (!write) {
        vote_refuse(node, round, STATUS_OVERLOAD);
        return;
    }
    write->gc = round->ref;
    write->done = node_gc_stored;
    node_gc_progress(node, round, GC_PROMISE);
}

/* The round failed. Our number stays, copies carry it; but no drop lies behind it, and rows that
 * were read under a smaller one are no older for it. */
static void vote_void(struct node *node, struct gc_round *round)
{
    struct sync_ballot after = *sync_ballot(node->sync, round->partition);

    if (round->state == GC_PROMISE) {
        round->is_void = true;
        return;
    }
    if (round->state == GC_VOTE && after.confirmed == round->number) {
        after.confirmed = round->before.confirmed;
        after.stamp = round->before.stamp;
        sync_ballot_set(node->sync, round->partition, &after);
        node_gc_level_write(node, round->partition);
    }
    node_gc_end(node, round);
}

static void node_gc_promised(struct node *node, struct gc_round *round)
{
    struct message_gc_answer answer = {.partition = round->partition, .number = round->number};
    size_t size = gc_bits_size(round);
    uint8_t *bits = effects_alloc(node->fx, size);

    ensure(round->state == GC_PROMISE);
    if (round->number <= sync_ballot(node->sync, round->partition)->number) {
        vote_refuse(node, round, STATUS_STALE);
        return;
    }
    sync_ballot_set(node->sync, round->partition, &round->ballot);
    for (uint32_t i = 0; i < round->item_count; i++)
        if (!round->items[i].is_kept && round->items[i].marks == 0)
            bitmap_set(bits, i);
    for (uint32_t i = 0, at = round->item_count; i < round->mark_count; i++, at++)
        if (!round->marks[i].is_refused && !round->items[round->marks[i].item].is_kept)
            bitmap_set(bits, at);
    answer.bits = slice_of(bits, size);
    node_gc_progress(node, round, GC_VOTE);
    round->deadline += VOTE_LONGER_US;
    if (round->is_void)
        vote_void(node, round);
    else
        vote_answer(node, round->peer, &answer);
}

/* Every owner gave its vote, or not. */
void node_gc_told(struct node *node, uint64_t peer, const struct message_gc_drop *drop)
{
    struct gc_round *round = node_gc_round_of(node, drop->partition);
    uint32_t late = 0;

    if (!round || round->peer != peer || round->number != drop->number)
        return; /* the rows are collected in a later round */
    if (drop->bits.size == 0)
        vote_void(node, round);
    if (drop->bits.size == 0 || round->state != GC_VOTE || drop->bits.size != gc_bits_size(round))
        return;
    memcpy(round->bits, drop->bits.data, drop->bits.size);
    for (uint32_t i = 0; i < round->item_count; i++)
        late += gc_bit(round->bits, i) && round->items[i].is_kept;
    if (late > 0)
        node_trace(node, TRACE_GC_DROP_LATE, round->partition, late, round->number);
    node_gc_drop(node, round);
}

void node_gc_stored(struct node *node, const struct node_write *done, enum status status)
{
    struct gc_round *round = node_gc_round(node, done->gc);

    if (!round)
        return;
    if (round->state != GC_PROMISE)
        node_gc_dropped(node, round, done->ticket, status);
    else if (status == STATUS_OK)
        node_gc_promised(node, round);
    else
        node_gc_end(node, round);
}
