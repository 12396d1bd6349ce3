/* room.h: all that the files of src/node offer each other, for their tests. */
#ifndef TESTS_ROOM_H
#define TESTS_ROOM_H

#include <stdlib.h>

#include "runtime/node_core_impl.h"
#include "quota/node_quota_impl.h"
#include "events/node_watch_impl.h"
#include "hint/node_hint_impl.h"
#include "gc/node_gc_impl.h"
#include "repair/node_repair_impl.h"
#include "rebalance/node_move_impl.h"
#include "membership/node_membership_impl.h"
#include "kv/node_request_impl.h"
#include "scan/node_bulk_impl.h"
#include "admin/node_admin_impl.h"
#include "collections/node_collections_impl.h"
#include "metadata/node_metadata_impl.h"
#include "nslock/node_nslock_impl.h"
#include "restore/node_restore_impl.h"
#include "services/node_service.h"
#include "node_room.h"

/* Makes a peer lack all partitions, without starting a recovery or a new life. */
static inline void net_lack(struct node *node)
{
    bool was_life_due = node->is_life_due;

    for (uint32_t p = 0; p < 8 * PARTITION_MAP_SIZE; p++)
        node_lack(node, p);
    node->is_life_due = was_life_due;
}

#endif
