/* node_gc_level.c: the numbers of partitions between owners, and copies that come too late.
 *
 * A copy carries the number its sender had when it read the row. Where the receiver's number is
 * larger, the copy may be of the time before a drop: it is refused, unless our row says all it says
 * already, and the sender hears our ballot. It raises its number and sends what it reads then; or
 * it learns that rows of its own may be of that time: those go, and it pulls the partition anew.
 * What was written since stays: it may have been acknowledged while whoever tells us was away. */
#include "node_gc_impl.h"

#define PURGING_US INSTANT_S(2) /* without a further purge, after which no more are expected */

uint32_t node_gc_number_of(struct node *node, struct slice ns, struct slice key)
{
    return sync_number(node->sync, node_partition_of(node, ns, key));
}

bool node_gc_purges(struct node *node, uint32_t partition)
{
    struct gc_round *round = node_gc_round_of(node, partition);

    return round && (round->state == GC_PURGE_READ || round->state == GC_PURGE_DROP);
}

bool node_gc_is_purging(struct node *node, uint64_t hash_prefix)
{
    return node_gc_purges(node, place_partition(node->place, hash_prefix));
}

bool node_gc_awaits_purge(const struct node *node, uint32_t partition)
{
    return node->state.gc && node->now < node->state.gc->purging_until &&
           sync_is_outdated(node->sync, partition);
}

bool node_gc_is_stale(struct node *node, uint64_t peer, uint64_t hash_prefix, uint32_t gc)
{
    uint32_t partition = place_partition(node->place, hash_prefix);

    if (gc >= sync_number(node->sync, partition))
        return false;
    node_trace(node, TRACE_GC_STALE_COPY, partition, peer, gc);
    metric_add(&node->metrics, METRIC_STALE_COPIES, 1);
    node_gc_level_send(node, peer, partition);
    return true;
}

/* --- what another owner has */

void node_gc_level_write(struct node *node, uint32_t partition)
{
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));

    node_gc_ballot_row(node, partition, sync_ballot(node->sync, partition),
                       !node->is_recovering && node_lacks(node, partition), row);
    node_write_rows(node, row, 1);
}

/* Who owns nothing of the partition stays of its own time until its rows are handed over. */
static void level_raise(struct node *node, uint64_t peer, uint32_t partition,
                        const struct sync_ballot *theirs)
{
    struct sync_ballot after = *sync_ballot(node->sync, partition);

    after.number = theirs->number;
    sync_ballot_set(node->sync, partition, &after);
    node_gc_level_write(node, partition);
    node_trace(node, TRACE_GC_RAISED, partition, after.number, peer);
}

static bool level_is_written(struct node *node, uint32_t partition)
{
    pool_each (const struct node_write, write, &node->writes)
        if (write->ticket != 0 && write->is_object && write->partition == partition)
            return true;
    return false;
}

/* Adopts the whole ballot, once no row here can be older than its drops. With the epoch alone, this
 * peer would report to other lagging owners that nothing was dropped. */
static void level_learn(struct node *node, uint64_t peer, uint32_t partition,
                        const struct sync_ballot *theirs)
{
    struct sync_ballot after = *theirs;

    for (unsigned i = 0; i < after.count; i++)
        if (after.owners[i].id8 == node->self)
            after.owners[i].since = after.confirmed; /* the copy is no evidence of our own vote */
    sync_ballot_set(node->sync, partition, &after);
    node_gc_level_write(node, partition);
    node_trace(node, TRACE_GC_LEARNED, partition, theirs->number, peer);
}

static bool level_is_base(struct node *node, uint32_t partition)
{
    return node_is_base_owner(node, partition);
}

/* Tells whether our rows are theirs: then none is older, whatever was dropped. */
static bool level_is_same(struct node *node, uint32_t partition, const struct hash16 *theirs)
{
    uint32_t count;
    struct hash16 ours = sync_fingerprint(node->sync, partition, &count);

    return theirs && memcmp(&ours, theirs, sizeof(ours)) == 0 && !level_is_written(node, partition);
}

/* Returns whether this peer may drop all its old rows. The base set has a quorum of the rows of a
 * joining owner, and of a former one (node_left.c). A base owner may hold the only reachable copy
 * of a value or of a tombstone. So it waits until all owners are up, or N - W + 1 others, from
 * which it can copy every acknowledged write again. */
static bool level_may_purge(struct node *node, uint32_t partition)
{
    unsigned up = 0, replicas;
    struct place_owners owners = place_owners(node->place, partition);

    if (!level_is_base(node, partition))
        return !node->is_read_only;
    for (uint8_t i = 0; i < owners.count; i++) {
        const struct swim_view *view = swim_find(node->swim, owners.peers[i].id8);

        up += owners.peers[i].is_base && view && view->rank == RANK_ALIVE;
    }
    if (node_gc_doubt_waits(node, partition))
        return false;
    replicas = owners.base_count + owners.gone_count;
    if (up > replicas - replicas / 2) /* `up` includes this peer */
        return !node->is_read_only;
    return up == owners.base_count && !node->is_read_only;
}

/* Starts to read the partition. A row that is queued now may be committed just after the read has
 * passed it, so another pass must follow. */
static void level_purge_pass(struct node *node, struct gc_round *round)
{
    round->is_again = level_is_written(node, round->partition);
    node_gc_range(node, round, NULL);
    node_gc_purge_more(node, round);
}

static void level_purge(struct node *node, uint64_t peer, uint32_t partition,
                        const struct sync_ballot *theirs)
{
    struct gc_round *round = node_gc_round_of(node, partition);

    if (round && (round->state == GC_PROMISE || round->state >= GC_DROP))
        return; /* what it writes is on its way; we shall hear of it again */
    if (!level_may_purge(node, partition))
        return;
    if (round)
        node_gc_end(node, round);
    round = node_gc_begin(node, partition, node->self);
    if (!round)
        return;
    round->ballot = *theirs;
    node->state.gc->purging_until = node->now + PURGING_US;
    sync_rows_gone(node->sync, partition);
    if (level_is_base(node, partition))
        node_lack(node, partition);
    node_call_hooks(purged, node, partition);
    node_trace(node, TRACE_GC_PURGED, partition, theirs->number, peer);
    memset(round->bits, 0xFF, sizeof(round->bits));
    level_purge_pass(node, round);
    node_move_wake(node);
}

void node_gc_heard(struct node *node, uint64_t peer, uint32_t partition, struct slice bytes,
                   const struct hash16 *held)
{
    struct sync_ballot theirs, ours;
    enum sync_verdict verdict;
    uint32_t rows;
    bool is_owner, is_trusted;

    if (!node->state.gc || node->phase != NODE_OPEN ||
        partition >= place_partition_count(node->place) || !sync_ballot_read(bytes, &theirs))
        return;
    is_owner = place_owns(node->place, partition, node->self);
    ours = *sync_ballot(node->sync, partition); /* our rows are of this time, whatever we learn */
    if (is_owner && place_owns(node->place, partition, peer)) {
        node_gc_anew_heard(node, peer, partition, theirs.begun);
        node_gc_doubt_heard(node, peer, partition, &theirs);
    }
    is_trusted =
        !node_gc_is_in_doubt(node, partition) || node_gc_doubt_is_refuted(node, partition, &theirs);
    verdict = sync_ballot_judge(&ours, &theirs, node->self, is_owner && is_trusted);
    /* An owner that counts has all there was: what a former owner is ahead by are rounds that
     * failed, or that no owner is left of. */
    if (verdict == SYNC_BEHIND && !place_owns(node->place, partition, peer) &&
        level_is_base(node, partition) && !node_lacks(node, partition))
        verdict = SYNC_RAISE;
    if (!place_owns(node->place, partition, verdict == SYNC_AHEAD ? node->self : peer) &&
        (!is_owner || verdict != SYNC_RAISE))
        return; /* only an owner's ballot counts, or who has left the larger number stays alone */
    switch (verdict) {
    case SYNC_LEVEL:
        break;
    case SYNC_AHEAD:
        node_gc_level_send(node, peer, partition);
        break;
    case SYNC_RAISE:
        level_raise(node, peer, partition, &theirs);
        break;
    case SYNC_BEHIND:
        sync_outdate(node->sync, partition, theirs.number);
        if (!node_is_counted(node))
            break; /* nobody can say yet whether there are rows */
        (void)sync_fingerprint(node->sync, partition, &rows);
        if (rows == 0 && !level_is_written(node, partition) && !node_gc_round_of(node, partition))
            level_learn(node, peer, partition, &theirs);
        else if (is_owner && level_is_same(node, partition, held))
            level_learn(node, peer, partition, &theirs);
        else if (is_owner && !is_trusted && node_gc_doubt_is_unprovable(node, partition, &theirs))
            level_learn(node, peer, partition, &theirs);
        else if (is_owner || !node_gc_is_delayed(node, GC_STEP_PURGE, partition, peer))
            level_purge(node, peer, partition, &theirs);
        break;
    }
}

/* --- older rows of ours */

/* Reads the next page. */
void node_gc_purge_more(struct node *node, struct gc_round *round)
{
    round->item_count = round->at = round->pages = 0;
    buffer_clear(&round->keys, 0);
    node_gc_progress(node, round, GC_PURGE_READ);
    node_gc_read(node, round);
}

void node_gc_purge_page(struct node *node, struct gc_round *round, bool is_last)
{
    struct sync_ballot theirs = round->ballot;
    uint32_t partition = round->partition;

    ensure(round->state == GC_PURGE_READ && round->peer == node->self);
    if (round->item_count > 0) {
        round->is_again = true;
        node_gc_drop(node, round);
    } else if (!is_last) {
        node_gc_purge_more(node, round);
    } else if (round->is_again || level_is_written(node, partition)) {
        level_purge_pass(node, round);
    } else {
        node_gc_end(node, round);
        sync_rows_gone(node->sync, partition); /* rounds that began meanwhile compared some, too */
        level_learn(node, node->self, partition, &theirs);
    }
}
