/* node_conflicts.c: which keys have several values. How many there are is counted with the rows
 * (node_drop.c, node_recount.c); their names are remembered here, as many as people read, when a
 * commit makes a conflict and when the counter or the scrubber comes by one. After a start from
 * kept sums the scrubber has to find them again: until it was round there are more than have names.
 *
 * That count includes siblings that clients never see: equal ones, expired ones, and those that
 * lose under `conflict=lww`. The remembered keys are corrected for them. */
#include "node_repair_impl.h"

/* Returns the time from which the row has fewer than two different values that have not expired. */
static uint64_t conflicts_until_ms(struct slice row_key, struct slice record)
{
    SCRATCH struct crdt_object object;
    uint64_t ms = 1;

    if (!node_row_decode(&(struct store_row){.key = row_key, .value = record}, &object))
        return UINT64_MAX;
    for (; ms != UINT64_MAX; ms = crdt_object_next_expiry(&object, ms)) {
        (void)crdt_object_expire(&object, ms);
        if (crdt_object_live_count(&object) < 2)
            break;
    }
    return ms;
}

void node_conflicts_note(struct node *node, struct slice row_key, struct slice record)
{
    struct node_conflicts *conflicts = node->state.conflicts;
    uint32_t at = 0;

    ensure(conflicts->count <= CONFLICTS_MAX);
    while (at < conflicts->count && !slice_equal(blob_slice(conflicts->items[at].row), row_key))
        at++;
    if (record.size > 0 && at == conflicts->count && at < CONFLICTS_MAX) {
        conflicts->items[at] =
            (struct node_conflict){.row = blob_copy(row_key), .since_ms = node->wall_ms};
        conflicts->count += conflicts->items[at].row != NULL;
    }
    if (at == conflicts->count)
        return;
    if (record.size > 0) {
        conflicts->items[at].until_ms = conflicts_until_ms(row_key, record);
    } else {
        blob_drop(&conflicts->items[at].row);
        conflicts->items[at] = conflicts->items[--conflicts->count];
    }
}

/* Returns whether clients see several values, and if so, which key has them. */
static bool conflicts_is_visible(const struct node *node, const struct node_conflict *item,
                                 struct result_key *key, uint64_t *prefix)
{
    *key = (struct result_key){.since_ms = item->since_ms};
    return node->wall_ms < item->until_ms &&
           store_key_split(blob_slice(item->row), prefix, &key->ns, &key->key) == STATUS_OK &&
           !node_space_is_lww(node, key->ns, key->key);
}

uint64_t node_conflicts_count(const struct node *node)
{
    uint64_t count = node->siblings, prefix;
    struct result_key key;

    for (uint32_t i = 0; i < node->state.conflicts->count && count > 0; i++)
        count -= !conflicts_is_visible(node, &node->state.conflicts->items[i], &key, &prefix);
    return count;
}

void node_conflicts_show(struct node *node, struct result *result)
{
    struct node_conflicts *conflicts = node->state.conflicts;
    struct result_key *found = effects_alloc(node->fx, (conflicts->count + 1) * sizeof(*found));
    uint64_t prefix;

    result->found.items = found;
    result->found.total = node_conflicts_count(node);
    for (uint32_t i = 0; node->place && i < conflicts->count; i++) {
        if (!conflicts_is_visible(node, &conflicts->items[i], &found[result->found.count], &prefix))
            continue;
        if (!node_is_owner(node, place_partition(node->place, prefix)))
            continue;
        effects_hold_blob(node->fx, blob_take(conflicts->items[i].row));
        result->found.count++;
    }
}

void node_conflicts_reset(struct node *node)
{
    struct node_conflicts *conflicts = node->state.conflicts;

    while (conflicts->count > 0)
        blob_drop(&conflicts->items[--conflicts->count].row);
}

/* How many keys of the cell have several values: each lies at all its owners, so the rows that all
 * peers hold are that many times more. */
static uint64_t conflicts_in_cell(struct node *node)
{
    uint64_t rows = node_conflicts_count(node);
    struct place_owners owners = place_owners(node->place, 0);

    list_each (const struct node_peer, peer, &node->peer_list, in_peers) {
        const struct place_record *record = place_find(node->place, peer->id8);

        if (peer->id8 != node->self && record && place_is_in_base(record->state))
            rows += peer->split;
    }
    return owners.base_count ? (rows + owners.base_count - 1) / owners.base_count : rows;
}

static void conflicts_show(struct node *node, struct result_cluster *status)
{
    if (!node->place)
        return;
    status->siblings = conflicts_in_cell(node);
    metric_set(&node->metrics, METRIC_SIBLINGS, node_conflicts_count(node));
}

static void conflicts_row_stored(struct node *node, const struct node_write *write,
                                 struct slice row_key, enum status status)
{
    if (status == STATUS_OK && (write->is_split || write->was_split))
        node_conflicts_note(node, row_key,
                            write->is_split ? blob_slice(write->record) : SLICE_NONE);
}

static void conflicts_row_collected(struct node *node, const struct node_collected *row)
{
    if (row->status == STATUS_OK && !row->is_dead)
        node_conflicts_note(node, row->key, SLICE_NONE);
}

static void conflicts_probe(struct node *node, uint64_t to, struct message *message)
{
    (void)to;
    if (message->kind == MESSAGE_ACK)
        message->ack.split = (uint32_t)node_conflicts_count(node);
}

const struct node_subsystem node_conflicts_subsystem = {.state_size = sizeof(struct node_conflicts),
                                                        .close = node_conflicts_reset,
                                                        .show = conflicts_show,
                                                        .row_stored = conflicts_row_stored,
                                                        .row_collected = conflicts_row_collected,
                                                        .probe = conflicts_probe};
