/* sync_trie.c: the sum over a partition. Fingerprints are added modulo 2^128 rather than XORed, so
 * that an even number of equal differences does not cancel (docs/internals/repair.md#anti-entropy).
 * Sums know no order, so commits may be reported in any. */
#include "sync_private.h"

static void sum_add(struct hash16 *sum, const struct hash16 *fingerprint)
{
    uint64_t low = bytes_load_u64(sum->bytes + 8), high = bytes_load_u64(sum->bytes);
    uint64_t more = bytes_load_u64(fingerprint->bytes + 8);

    bytes_store_u64(sum->bytes + 8, low + more);
    bytes_store_u64(sum->bytes, high + bytes_load_u64(fingerprint->bytes) + (low + more < low));
}

static void sum_take(struct hash16 *sum, const struct hash16 *fingerprint)
{
    uint64_t low = bytes_load_u64(sum->bytes + 8), high = bytes_load_u64(sum->bytes);
    uint64_t less = bytes_load_u64(fingerprint->bytes + 8);

    bytes_store_u64(sum->bytes + 8, low - less);
    bytes_store_u64(sum->bytes, high - bytes_load_u64(fingerprint->bytes) - (low < less));
}

bool sync_fingerprint_is_none(const struct hash16 *fingerprint)
{
    static const struct hash16 none;

    return memcmp(fingerprint, &none, sizeof(none)) == 0;
}

void sync_sum_change(struct sync_sum *sum, uint64_t position, const struct hash16 *before,
                     const struct hash16 *after)
{
    sync_weighted_change(&sum->weighted, position, before, after);
    if (!sync_fingerprint_is_none(before)) {
        sum_take(&sum->sum, before);
        sum->count--;
    }
    if (!sync_fingerprint_is_none(after)) {
        sum_add(&sum->sum, after);
        sum->count++;
    }
}

void sync_sum_shift(struct sync_sum *sum, const struct hash16 *fingerprint, bool is_added)
{
    if (is_added)
        sum_add(&sum->sum, fingerprint);
    else
        sum_take(&sum->sum, fingerprint);
}

void sync_sum_add(struct sync_sum *sum, const struct sync_sum *other)
{
    sum_add(&sum->sum, &other->sum);
    sum->count += other->count;
}
