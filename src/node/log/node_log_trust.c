/* node_log_trust.c: decides whether the sequencer may read rows from its own store.
 *
 * Every entry that has left the tail is installed on a majority. If the sequencer has held the same
 * rows as the other members of some majority since then, it has all of those entries. It installs
 * the later ones itself. The digests of anti-entropy make that comparison cheap. */
#include <stdlib.h>

#include "node_log_impl.h"
#include "gc/node_gc.h"
#include "repair/node_repair.h"

#define TRUSTED UINT16_MAX /* in place of the matches of a partition */
#define COMPARE_US INSTANT_MS(10)
#define COMPARE_DOUBLINGS 7u

/* Returns the first prefix of a partition. */
static uint64_t trust_prefix(const struct node *node, uint32_t partition)
{
    uint8_t bounds[16];

    (void)store_key_partition(node->founding.partition_bits, partition, bounds);
    return bytes_load_u64(bounds);
}

/* Returns whether this peer may have lost rows of a partition. */
static bool trust_is_lacking(struct node *node, uint32_t partition)
{
    return node_lacks(node, partition) || sync_is_outdated(node->sync, partition) ||
           node_gc_purges(node, partition);
}

bool node_log_trusts(struct node *node, const struct node_log *log, uint64_t hash_prefix)
{
    uint32_t partition = place_partition(node->place, hash_prefix);

    return partition - log->first_partition < log->partition_count &&
           log->matches[partition - log->first_partition] == TRUSTED && !node->is_read_only &&
           node->phase == NODE_OPEN && !trust_is_lacking(node, partition);
}

bool node_log_trusts_all(struct node *node, const struct node_log *log)
{
    for (uint32_t i = 0; i < log->partition_count; i++)
        if (!node_log_trusts(node, log, trust_prefix(node, log->first_partition + i)))
            return false;
    return log->partition_count > 0;
}

void node_log_distrust(struct node *node, struct node_log *log)
{
    free(log->matches);
    log->matches = NULL;
    log->partition_count = log->untrusted = 0;
    log->compare_at = INSTANT_NEVER;
    log->comparisons = 0;
    node_log_count_reset(log);
    if (log->state != LOG_LEADING)
        return;
    node_space_partitions(node, log->ns, &log->first_partition, &log->partition_count);
    log->untrusted = log->partition_count;
    log->matches = calloc(log->partition_count, sizeof(*log->matches));
    ensure(log->matches);
    log->epoch = prng_next(&node->prng);
    log->compare_at = node->now;
    node_logs_wake(node, node->now);
}

/* Returns this peer's digest of a partition, or 0 if it proves nothing. */
static uint64_t trust_digest(struct node *node, uint32_t partition)
{
    struct hash16 digest;
    uint32_t count;

    if (node->phase != NODE_OPEN || node_recount_is_unknown(node, partition) ||
        trust_is_lacking(node, partition))
        return 0;
    digest = sync_fingerprint(node->sync, partition, &count);
    return bytes_load_u64(digest.bytes) | 1;
}

static bool trust_is_quorum(const struct place_owners *owners, uint16_t matches)
{
    unsigned base = 0, target = 0;

    for (uint8_t i = 0; i < owners->count; i++) {
        base += matches >> i & 1 && owners->peers[i].is_base;
        target += matches >> i & 1 && owners->peers[i].is_target;
    }
    return base >= quorum_required(CONSISTENCY_QUORUM, owners->base_count) &&
           target >= quorum_required(CONSISTENCY_QUORUM, owners->target_count);
}

/* Notes which partitions equal those of a peer. This peer's own need no `digests`. */
static void trust_match(struct node *node, struct node_log *log, uint64_t peer,
                        struct slice digests)
{
    struct reader in = reader_over(digests);
    int rank;
    struct place_owners owners = place_owners(node->place, log->first_partition);

    rank = place_owners_find(&owners, peer);
    for (uint32_t i = 0; rank >= 0 && i < log->partition_count; i++) {
        uint32_t partition = log->first_partition + i;
        uint64_t theirs = read_u64(&in);

        if (log->matches[i] == TRUSTED ||
            (peer == node->self ? trust_is_lacking(node, partition)
                                : theirs == 0 || theirs != trust_digest(node, partition)))
            continue;
        log->matches[i] |= (uint16_t)(1u << rank);
        if (trust_is_quorum(&owners, log->matches[i])) {
            log->matches[i] = TRUSTED;
            log->untrusted--;
        }
    }
    if (log->untrusted == 0)
        log->compare_at = INSTANT_NEVER;
}

void node_log_compare(struct node *node, struct node_log *log)
{
    struct message ask = {
        .kind = MESSAGE_LOG_DIGESTS,
        .log_digests = {.ns = log->ns, .layout = place_layout(node->place), .epoch = log->epoch}};
    struct place_owners owners;

    log->compare_at = INSTANT_NEVER;
    if (!node_log_is_leading(node, log))
        return;
    log->compare_at = node->now + (COMPARE_US << log->comparisons);
    if (log->comparisons < COMPARE_DOUBLINGS)
        log->comparisons++;
    trust_match(node, log, node->self, SLICE_NONE);
    owners = place_owners(node->place, log->first_partition);
    for (uint8_t i = 0; log->untrusted > 0 && i < owners.count; i++)
        if (owners.peers[i].id8 != node->self && node_peer_is_reachable(node, owners.peers[i].id8))
            (void)node_send_plain(node, owners.peers[i].id8, &ask);
}

void node_log_digests(struct node *node, uint64_t peer, const struct message_log_digests *message)
{
    struct message reply = {.kind = MESSAGE_LOG_DIGESTS, .log_digests = *message};
    struct node_log *log = node_log_find(node, message->ns);
    uint32_t first, count;
    struct writer out;

    if (node_replica_admits(node, peer, message->layout) != STATUS_OK ||
        !node_space_is_together(node, message->ns))
        return;
    if (message->digests.size > 0) {
        if (log && node_log_is_leading(node, log) && log->epoch == message->epoch)
            trust_match(node, log, peer, message->digests);
        return;
    }
    node_space_partitions(node, message->ns, &first, &count);
    out = effects_writer(node->fx, count * sizeof(uint64_t));
    for (uint32_t i = 0; i < count; i++)
        write_u64(&out, trust_digest(node, first + i));
    reply.log_digests.digests = writer_done(&out);
    (void)node_send_plain(node, peer, &reply);
}
