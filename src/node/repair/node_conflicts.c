/* node_conflicts.c: which keys have several values. How many there are is counted with the rows
 * (node_drop.c, node_recount.c); their names are remembered here, as many as people read, when a
 * commit makes a conflict and when the counter or the scrubber comes by one. After a start from
 * kept sums the scrubber has to find them again: until it was round there are more than have names.
 *
 * Counts go by heads, which do not tell equal values from different ones. Equal ones, written at
 * once, are one value to clients: a key with them is left out here, where its row is at hand. */
#include "node_repair_impl.h"

void node_conflicts_note(struct node *node, struct slice row_key, bool is_split)
{
    struct node_conflicts *conflicts = node->conflicts;
    uint32_t at = 0;

    ensure(conflicts->count <= CONFLICTS_MAX);
    while (at < conflicts->count && !slice_equal(blob_slice(conflicts->items[at].row), row_key))
        at++;
    if (!is_split && at < conflicts->count) {
        blob_drop(&conflicts->items[at].row);
        conflicts->items[at] = conflicts->items[--conflicts->count];
    } else if (at < conflicts->count) {
        conflicts->items[at].known_until_ms = 0;
    } else if (is_split && at < CONFLICTS_MAX) {
        struct blob *row = blob_copy(row_key);

        if (row)
            conflicts->items[conflicts->count++] =
                (struct node_conflict){.row = row, .since_ms = node->wall_ms};
    }
}

/* Returns whether clients see at most one value. The row is read once after each write or expiry.
 * It counts as a conflict while it is not in memory. */
static bool conflicts_are_same(struct node *node, struct node_conflict *item)
{
    struct crdt_object *object = &node->object_a;
    struct slice bytes;

    if (node->wall_ms < item->known_until_ms)
        return item->is_same;
    if (node_row_get(node, blob_slice(item->row), false, &bytes) != STATUS_OK ||
        crdt_object_decode(bytes, object) != STATUS_OK)
        return false;
    item->known_until_ms = crdt_object_next_expiry(object, node->wall_ms);
    (void)crdt_object_expire(object, node->wall_ms);
    item->is_same = crdt_object_live_count(object) < 2;
    return item->is_same;
}

void node_conflicts_show(struct node *node, struct result *result)
{
    struct node_conflicts *conflicts = node->conflicts;
    struct result_key *found = effects_alloc(node->fx, (conflicts->count + 1) * sizeof(*found));
    struct place_owners owners;
    uint64_t prefix;

    result->found.items = found;
    result->found.total = node->siblings;
    for (uint32_t i = 0; node->place && i < conflicts->count; i++) {
        struct result_key *key = &found[result->found.count];

        *key = (struct result_key){.since_ms = conflicts->items[i].since_ms};
        if (store_key_split(blob_slice(conflicts->items[i].row), &prefix, &key->ns, &key->key) !=
            STATUS_OK)
            continue;
        place_owners(node->place, place_partition(node->place, prefix), &owners);
        if (place_owners_find(&owners, node->self) < 0)
            continue;
        if (conflicts_are_same(node, &conflicts->items[i])) {
            result->found.total -= result->found.total > 0;
            continue;
        }
        effects_hold_blob(node->fx, blob_take(conflicts->items[i].row));
        result->found.count++;
    }
}

void node_conflicts_reset(struct node_conflicts *conflicts)
{
    while (conflicts->count > 0)
        blob_drop(&conflicts->items[--conflicts->count].row);
}
