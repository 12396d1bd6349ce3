/* node_txn_listing.c: decides whether a listing may pass the locks that it has found
 * (docs/internals/transactions.md#listings).
 *
 * A transaction without a record has either not committed, or has been applied since the listing
 * saw its lock. The listing is therefore repeated in both cases. */
#include <string.h>

#include "node_txn_impl.h"

static void listing_release(struct node *node, struct node_task *listing)
{
    if (--listing->holders.reads == 0)
        node_task_pause(node, listing);
}

static bool record_is_absent(struct node *node, const struct node_outcome *outcome)
{
    struct crdt_object *row = &node->object_c;

    if (outcome->status != STATUS_OK)
        return outcome->status == STATUS_MISSING;
    return outcome->object.size == 0 || (crdt_object_decode(outcome->object, row) == STATUS_OK &&
                                         crdt_object_live_count(row) == 0);
}

static void record_read(struct node *node, struct node_task *read,
                        const struct node_outcome *outcome)
{
    struct node_task *listing = node_task_find(node, read->parent);
    struct dot name;

    if (listing && node_txn_record_name(read->op.key, &name)) {
        if (record_is_absent(node, outcome))
            (void)buffer_append(&listing->holders.ignored, &name, sizeof(name));
        else if (outcome->status == STATUS_OK &&
                 node_txn_is_stuck(node, &name, node->now - listing->started))
            node_txn_recover(node, &name, read->op.ns, read->op.key);
        listing_release(node, listing);
    }
    node_task_end(node, read);
}

static void record_begin(struct node *node, struct node_task *listing, const struct dot *name)
{
    char key[TXN_RECORD_NAME];
    struct txn_part record = node_txn_record(name, key);
    struct op op = {.kind = OP_GET,
                    .consistency = CONSISTENCY_QUORUM,
                    .ns = record.ns,
                    .key = record.key,
                    .kv.is_fresh = true};
    struct node_task *read = node_own_task(node, &op, listing->deadline);

    if (!read)
        return; /* the next attempt finds the lock again */
    listing->holders.reads++;
    node_task_child(read, record_read, listing->id, 0);
    node_task_begin(node, read);
}

void node_txn_await(struct node *node, struct node_task *listing, struct slice names)
{
    struct task_holders *holders = &listing->holders;
    struct dot name;

    if (holders->until == 0) {
        buffer_init(&holders->ignored, SIZE_MAX);
        holders->until = node_stamp(node);
    }
    holders->reads = 1; /* a read may finish at once */
    for (size_t at = 0; at < names.size; at += sizeof(name)) {
        memcpy(&name, names.data + at, sizeof(name));
        if (name.stamp >= holders->until) /* its coordinator's clock may be ahead */
            holders->until = name.stamp + 1;
        record_begin(node, listing, &name);
    }
    listing_release(node, listing);
}
