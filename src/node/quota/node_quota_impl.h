/* node_quota_impl.h: what the files of quota offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_QUOTA_IMPL_H
#define GOSSAMER_NODE_QUOTA_IMPL_H

#include "node_evict.h"
#include "node_quota.h"

/* node_quota.c */
/* node_quota_of returns the quota of a namespace, NULL where it has none; node_quota_named does so
 * by the hash of its name. */
struct node_quota *node_quota_named(const struct node *node, uint64_t name);
struct node_quota *node_quota_of(const struct node *node, struct slice ns);
/* Returns the quota of the namespace of a row, or NULL. */
struct node_quota *node_quota_of_row(const struct node *node, struct slice row_key);
/* Returns the part of a quota that applies to this peer's cell. */
uint64_t node_quota_share(const struct node *node, const struct node_quota *quota);

/* node_quota_count.c */
void node_quota_count(struct node *node);

/* node_quota_sum.c */
/* node_quota_change adds to the bytes of a partition; `change` may stand for less than nothing. */
void node_quota_change(struct node_quotas *quotas, struct node_quota *quota, uint32_t partition,
                       uint64_t change);
void node_quota_sum(struct node *node);
/* Forgets the reports, and stops eviction until the next sum. */
void node_quota_sum_discard(struct node_quota *quota);
/* Returns whether this peer reports the size of a partition. That peer also evicts its keys. */
bool node_quota_is_ours(const struct node_quotas *quotas, uint32_t partition);
/* Returns the peer that does so, which is the first reachable replica; 0: there is none. */
uint64_t node_quota_reporter(struct node *node, uint32_t partition);
/* Sends keys that clients have used to that peer. */
void node_quota_send_uses(struct node *node, uint64_t peer, uint64_t name, struct slice ids);

#endif
