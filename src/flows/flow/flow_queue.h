/* flow_queue.h: the single ops on the queue of a lock. Each of these functions turns
 * lock->flow.op into such an op, whose result flow_lock_queue decodes. */
#ifndef GOSSAMER_FLOW_QUEUE_H
#define GOSSAMER_FLOW_QUEUE_H

#include "flow.h"

/* flow_queue_add appends an entry. Its token is the revision of the update. */
void flow_queue_add(struct flow_lock *lock);
/* flow_queue_renew renews the lease of lock->token, and optionally rewrites its entry. `duplicate`
 * is a second entry of the same client, or 0. That entry is removed if the first still exists, and
 * is renewed otherwise. */
void flow_queue_renew(struct flow_lock *lock, uint64_t duplicate, bool rewrites);
/* flow_queue_remove revokes the lease of lock->token, and with it the entry. */
void flow_queue_remove(struct flow_lock *lock);
/* flow_queue_probe changes nothing, but unlike a read it fails if the namespace is not strong. */
void flow_queue_probe(struct flow_lock *lock);

/* flow_queue_read returns a fresh quorum read of the lock that `base` names. */
struct op flow_queue_read(const struct op *base);
/* flow_queue_find returns the entry of a token, or NULL. */
const struct lock_entry *flow_queue_find(const struct lock_queue *queue, uint64_t token);

#endif
