/* node_gc_anew.c: partitions whose owners were given up before the rest had their rows. An operator
 * may do that (node_forget.c), and then the machines return: what only they hold was acknowledged,
 * and nobody has dropped it. But the owners of today have collected since, and by their numbers it
 * would count as dropped.
 *
 *   forgotten at T    collected since                          they return
 *   ----- k=1 ----------- k deleted: the tombstone stays ------- k=1 comes, and is deleted
 *         j=1 (they alone)                                       j=1 comes, and is back
 *                          i=1 written, deleted, collected       nobody else had it
 *
 * So such a partition begins anew at T: no drop is confirmed yet, and numbers of before and after T
 * say nothing about each other (sync_stable.c). A row that remembers anything of before T is not
 * collected while anybody who was forgotten may still return: at most one tombstone for each key
 * there was at T. Who returns hands over before it owns anything again (node_handoff.c), who is
 * expelled does not return.
 *
 * Both halves of a cut may do that to each other. When they meet, whoever stays owns what it never
 * held, and those who hold it are out: then all begins anew at the meeting. */
#include "node_gc_impl.h"

#define ANEW_ROWS 256u /* ballots written in one batch */
#define ANEW_UNSEEN 2u /* as many owners may have been all that held an acknowledged write */

/* The result stops rising in the year 2109, and leaves space for callers to add 1. */
static uint32_t anew_span(uint64_t stamp)
{
    uint64_t span = crdt_stamp_ms(stamp) / SYNC_BEGUN_MS;

    return span < UINT32_MAX ? (uint32_t)span : UINT32_MAX - 1;
}

/* When the last of those who are being given up was. */
static uint32_t anew_time(const struct node *node)
{
    uint32_t time = 0;

    place_each (record, node->place)
        if (record->state == PLACE_GONE && time <= anew_span(record->stamp))
            time = anew_span(record->stamp) + 1;
    return time;
}

uint32_t node_gc_awaited(const struct node *node)
{
    uint32_t count = 0;

    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if (record->state == PLACE_GONE ||
            (record->state == PLACE_OUT && record->by != id8 && !node_is_expelled(node, id8)))
            count++;
    }
    return count;
}

bool node_gc_is_awaiting(const struct node *node)
{
    return node_gc_awaited(node) > 0;
}

void node_gc_was_forgotten(struct node *node)
{
    for (uint32_t p = 0; node->sync && p < place_partition_max(node->place); p++) {
        struct sync_ballot ballot = *sync_ballot(node->sync, p);

        ballot.number = ballot.confirmed;
        sync_ballot_set(node->sync, p, &ballot);
    }
}

/* Tells whether fewer owners stay than may have all that was acknowledged: N-W+1. */
static bool anew_is_due(struct node *node, uint32_t partition)
{
    unsigned full;
    struct place_owners owners = place_owners(node->place, partition);

    full = owners.base_count + owners.gone_count;
    return (owners.is_lost || owners.base_count < full - full / 2) &&
           place_owners_find(&owners, node->self) >= 0;
}

/* Returns whether the owners that this peer never saw being forgotten may have been the only ones
 * with an acknowledged write of a partition. */
static bool anew_is_met(struct node *node, uint32_t partition, unsigned unseen)
{
    unsigned replicas = place_replicas(node->place, place_partition_class(node->place, partition));

    return unseen >= (replicas == 1 ? 1 : ANEW_UNSEEN) &&
           place_owns(node->place, partition, node->self);
}

void node_gc_unseen(struct node *node)
{
    if (node->state.gc)
        node->state.gc->unseen++;
}

void node_gc_all_unseen(struct node *node)
{
    node->state.gc->unseen += ANEW_UNSEEN;
}

static void node_gc_anew_stored(struct node *node, const struct node_write *write,
                                enum status status)
{
    (void)write;
    if (node->state.gc->anew.writes == 0)
        return; /* this peer has joined another cluster meanwhile */
    node->state.gc->anew.writes--;
    node->state.gc->anew.is_due |= status != STATUS_OK;
    if (node_gc_anew_is_saved(node))
        node->state.gc->anew.unsaved = 0;
}

static void anew_write(struct node *node, const struct store_row *rows, uint32_t count)
{
    struct node_write *write = node->is_read_only ? NULL : node_write_start(node, rows, count);

    if (write)
        write->done = node_gc_anew_stored;
    node->state.gc->anew.writes += write != NULL;
    node->state.gc->anew.is_due |= !write;
}

/* Writes the ballots of the partitions that have begun anew since `anew.unsaved`. */
static void anew_save(struct node *node)
{
    struct store_row *rows = NULL;
    uint32_t count = 0;

    node->state.gc->anew.is_due = false;
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        if (sync_ballot(node->sync, p)->begun < node->state.gc->anew.unsaved)
            continue;
        if (node_gc_round_of(node, p)) { /* it may be writing a later ballot */
            node->state.gc->anew.is_due = true;
            continue;
        }
        if (count == 0)
            rows = effects_alloc(node->fx, ANEW_ROWS * sizeof(*rows));
        node_gc_ballot_row(node, p, sync_ballot(node->sync, p), node_lacks(node, p),
                           &rows[count++]);
        if (count == ANEW_ROWS) {
            anew_write(node, rows, count);
            count = 0;
        }
    }
    if (count > 0)
        anew_write(node, rows, count);
}

bool node_gc_anew_is_saved(const struct node *node)
{
    return node->state.gc->anew.writes == 0 && !node->state.gc->anew.is_due;
}

void node_gc_anew_tick(struct node *node)
{
    if (node->state.gc->anew.writes == 0 && node->state.gc->anew.is_due)
        anew_save(node);
}

/* Makes a partition begin anew at `time`. The caller then calls anew_save. */
static void anew_begin(struct node *node, uint32_t partition, uint32_t time)
{
    struct sync_ballot ballot = *sync_ballot(node->sync, partition);

    ballot.begun = time;
    ballot.confirmed = 0;
    sync_ballot_set(node->sync, partition, &ballot);
    node_actor_end(node, partition); /* later writes must be distinguishable from earlier ones */
    if (node->state.gc->anew.unsaved == 0 || time < node->state.gc->anew.unsaved)
        node->state.gc->anew.unsaved = time;
}

void node_gc_anew(struct node *node)
{
    /* An older disk has only lost its record of those removals, and its rows are outdated. */
    unsigned unseen = node->is_outdated && node->is_recovering ? 0 : node->state.gc->unseen;
    uint32_t gone_time = anew_time(node);
    uint32_t time = unseen > 0 ? anew_span(node->clock.last) + 1 : gone_time;

    node->state.gc->unseen = 0;
    for (uint32_t p = 0; time > 0 && p < place_partition_count(node->place); p++)
        if (sync_ballot(node->sync, p)->begun < time &&
            (anew_is_met(node, p, unseen) || (gone_time > 0 && anew_is_due(node, p))))
            anew_begin(node, p, time);
    if (node->state.gc->anew.unsaved > 0)
        anew_save(node);
}

void node_gc_anew_lost(struct node *node, uint32_t partition)
{
    if (!anew_is_met(node, partition, 1) || !node_gc_is_awaiting(node))
        return;
    anew_begin(node, partition, anew_span(node->clock.last) + 1);
    node->state.gc->anew.is_due = true; /* node_gc_anew_tick writes all such partitions together */
}

/* Another owner tells when the partition began anew for it: the latest time holds for all. Who is
 * an owner without knowing it would take drops of this time for drops of another. */
void node_gc_anew_heard(struct node *node, uint64_t peer, uint32_t partition, uint32_t begun)
{
    struct sync_ballot after = *sync_ballot(node->sync, partition);

    if (after.begun > begun)
        node_gc_level_send(node, peer, partition);
    if (after.begun >= begun)
        return;
    after.begun = begun;
    after.confirmed = 0;
    sync_ballot_set(node->sync, partition, &after);
    node_gc_level_write(node, partition);
}

uint64_t node_gc_kept_ms(const struct node *node, uint32_t partition)
{
    uint64_t begun = sync_ballot(node->sync, partition)->begun;

    return begun > 0 && node_gc_is_awaiting(node) ? begun * SYNC_BEGUN_MS : 0;
}

/* Tells whether the row in object_a remembers anything of before its partition began anew. */
bool node_gc_is_kept_back(const struct node *node, uint32_t partition)
{
    const struct crdt_object *object = &node->object_a;
    uint64_t kept_ms = node_gc_kept_ms(node, partition);
    bool is_before = false;

    for (unsigned i = 0; kept_ms > 0 && i < object->entry_count; i++)
        is_before |= crdt_stamp_ms(object->entries[i].seen) < kept_ms;
    return is_before;
}
