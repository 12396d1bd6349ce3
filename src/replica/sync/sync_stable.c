/* sync_stable.c: what every owner holds may be forgotten. Cassandra forgets a tombstone by age and
 * gets deleted values back from replicas that were away for longer. Here no clock decides: a row
 * goes when every owner has confirmed that it holds nothing live of it, and copies that were read
 * before that are told from later ones by a number (docs/internals/deletion.md#gc-epochs).
 *
 *   number     of a partition at one peer: copies it sends carry it; a copy with a smaller one than
 *              the receiver's may be of the time before a drop, and brings back what is gone
 *   confirmed  the latest round this peer gave its vote to, but for those it heard to have failed:
 *              no drop above it has happened as long as this peer was an owner
 *   owners     who took part in that, and since when: an owner's number may be raised without
 *              more ado if it took part in every round since
 *
 * A drop needs the vote of every owner, and giving it raises the number, durably. So an owner with
 * a smaller number has missed no drop, if it was an owner all the time: RAISE. One that was not,
 * or whose store lost something, holds rows others may have dropped: BEHIND. Rounds of another set
 * of owners use numbers of another block, so that what a former owner promised to the old set is
 * never as large. */
#include "sync_private.h"

#include "ensure.h"
#include "hash.h"

#define BALLOT_BLOCK 256u /* numbers of one set of owners, at least */

/* What stands in the sum of a partition for its number, and for when it began anew: peers that
 * differ there compare. Nothing does for a partition without both. */
static void stable_shift(const struct sync *sync, uint32_t partition, struct sync_sum *sum,
                         bool is_added)
{
    uint8_t bytes[18] = {'g', 'c'};
    uint32_t number = sync->numbers[partition];
    uint32_t begun = sync->has_begun ? sync->stables[partition].ballot.begun : 0;
    struct hash16 fingerprint;

    if (number == 0 && begun == 0)
        return;
    bytes_store_u64(bytes + 2, (uint64_t)partition << 32 | number);
    bytes_store_u64(bytes + 10, begun);
    fingerprint = hash_sip128(sync->config.seed, bytes, begun ? sizeof(bytes) : 10);
    sync_sum_shift(sum, &fingerprint, is_added);
}

void sync_stable_fingerprint_add(struct sync *sync, uint32_t partition)
{
    stable_shift(sync, partition, &sync->sums[partition], true);
}

void sync_stable_fingerprint_take(const struct sync *sync, uint32_t partition, struct sync_sum *sum)
{
    stable_shift(sync, partition, sum, false);
}

const struct sync_ballot *sync_ballot(const struct sync *sync, uint32_t partition)
{
    ensure(partition < sync->config.partitions);
    return &sync->stables[partition].ballot;
}

uint32_t sync_number(const struct sync *sync, uint32_t partition)
{
    ensure(partition < sync->config.partitions);
    return sync->numbers[partition];
}

void sync_outdate(struct sync *sync, uint32_t partition, uint32_t number)
{
    ensure(partition < sync->config.partitions);
    sync->outdated -= sync_is_outdated(sync, partition);
    sync->stables[partition].newer = number;
    sync->outdated += sync_is_outdated(sync, partition);
}

bool sync_has_outdated(const struct sync *sync)
{
    return sync->outdated > 0;
}

bool sync_is_outdated(const struct sync *sync, uint32_t partition)
{
    return sync_number(sync, partition) < sync->stables[partition].newer;
}

void sync_ballot_set(struct sync *sync, uint32_t partition, const struct sync_ballot *ballot)
{
    ensure(partition < sync->config.partitions && ballot->count <= REPLICAS_MAX);
    sync_stable_fingerprint_take(sync, partition, &sync->sums[partition]);
    sync->stables[partition].ballot = *ballot;
    sync->outdated -= sync_is_outdated(sync, partition);
    sync->numbers[partition] = ballot->number;
    sync->outdated += sync_is_outdated(sync, partition);
    sync->has_begun |= ballot->begun > 0;
    sync_stable_fingerprint_add(sync, partition);
    sync->version++;
}

/* --- counting what waits */

void sync_dead_add(struct sync *sync, uint32_t partition, int change)
{
    ensure(partition < sync->config.partitions);
    if (change == 0)
        return;
    ensure(change >= 0 || sync->stables[partition].dead > 0);
    sync->stables[partition].dead += (uint32_t)change;
    sync->dead += (uint64_t)(int64_t)change;
}

uint32_t sync_dead(const struct sync *sync, uint32_t partition)
{
    ensure(partition < sync->config.partitions);
    return sync->stables[partition].dead;
}

uint64_t sync_dead_total(const struct sync *sync)
{
    return sync->dead;
}

/* --- ballots in bytes: number u32, confirmed u32, stamp u64, owners u8, n x (id8 u64, since
 * u32). `begun` follows them, encoded as an owner with the id8 0. */

void sync_ballot_write(const struct sync_ballot *ballot, struct writer *out)
{
    write_u32(out, ballot->number);
    write_u32(out, ballot->confirmed);
    write_u64(out, ballot->stamp);
    write_u8(out, (uint8_t)(ballot->count + (ballot->begun > 0)));
    for (unsigned i = 0; i < ballot->count; i++) {
        write_u64(out, ballot->owners[i].id8);
        write_u32(out, ballot->owners[i].since);
    }
    if (ballot->begun > 0) {
        write_u64(out, 0);
        write_u32(out, ballot->begun);
    }
}

bool sync_ballot_read(struct slice bytes, struct sync_ballot *ballot)
{
    struct reader in = reader_over(bytes);

    *ballot = (struct sync_ballot){0};
    if (bytes.size == 0)
        return true; /* nothing was ever promised */
    ballot->number = read_u32(&in);
    ballot->confirmed = read_u32(&in);
    ballot->stamp = read_u64(&in);
    for (unsigned i = read_u8(&in); i > 0 && !in.is_bad; i--) {
        uint64_t id8 = read_u64(&in);
        uint32_t since = read_u32(&in);

        if (id8 == 0) {
            ballot->begun = since;
        } else if (ballot->count < REPLICAS_MAX) {
            ballot->owners[ballot->count].id8 = id8;
            ballot->owners[ballot->count++].since = since;
        } else {
            in.is_bad = true;
        }
    }
    if (!reader_is_done(&in) || ballot->confirmed > ballot->number) {
        *ballot = (struct sync_ballot){0};
        return false;
    }
    return true;
}

/* --- rules */

/* Since when a peer took part, as `ballot` knows it. */
static uint32_t ballot_since(const struct sync_ballot *ballot, uint64_t id8)
{
    for (unsigned i = 0; i < ballot->count; i++)
        if (ballot->owners[i].id8 == id8)
            return ballot->owners[i].since;
    return ballot->confirmed;
}

enum sync_verdict sync_ballot_judge(const struct sync_ballot *ours,
                                    const struct sync_ballot *theirs, uint64_t self,
                                    bool is_continuous)
{
    if (theirs->number == ours->number)
        return SYNC_LEVEL;
    if (theirs->number < ours->number)
        return SYNC_AHEAD;
    if (theirs->begun != ours->begun)
        return SYNC_RAISE; /* they keep what may delete rows of ours */
    if (theirs->confirmed <= ours->number)
        return SYNC_RAISE; /* no drop that they know of lies between */
    if (is_continuous && ballot_since(theirs, self) <= ours->number)
        return SYNC_RAISE; /* a drop between would have needed our vote */
    return SYNC_BEHIND;
}

static bool ballot_is_of(const struct sync_ballot *ballot, const uint64_t *owners, unsigned count)
{
    bool is_same = ballot->count == count;

    for (unsigned i = 0; i < ballot->count && is_same; i++) {
        bool is_found = false;

        for (unsigned k = 0; k < count; k++)
            is_found |= ballot->owners[i].id8 == owners[k];
        is_same = is_found;
    }
    return is_same;
}

uint32_t sync_ballot_next(const struct sync_ballot *ballot, const uint64_t *owners, unsigned count,
                          uint32_t forgotten)
{
    if ((ballot->number == 0 && forgotten == 0) || ballot_is_of(ballot, owners, count))
        return ballot->number + 1;
    return (ballot->number / BALLOT_BLOCK + 1 + forgotten) * BALLOT_BLOCK;
}

struct sync_ballot sync_ballot_promise(const struct sync_ballot *ballot, uint32_t number,
                                       const uint64_t *owners, unsigned count)
{
    struct sync_ballot after = {.number = number,
                                .confirmed = ballot->confirmed,
                                .stamp = ballot->stamp,
                                .begun = ballot->begun,
                                .count = (uint8_t)count};

    ensure(count <= REPLICAS_MAX && number > ballot->number);
    for (unsigned i = 0; i < count; i++) {
        after.owners[i].id8 = owners[i];
        after.owners[i].since = ballot_since(ballot, owners[i]);
    }
    return after;
}

bool sync_ballot_knows(const struct sync_ballot *ballot, uint64_t id8)
{
    for (unsigned i = 0; i < ballot->count; i++)
        if (ballot->owners[i].id8 == id8)
            return true;
    return false;
}
