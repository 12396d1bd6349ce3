/* node_place.c: the placement list as this node carries it: our own record, news of others, what
 * follows from a change. Who owns what is place's business; who tells whom is this file's. */
#include "node_move_impl.h"
#include "gc/node_gc.h"

#define RELIVE_APART 0xffffffu /* of a stamp: 256 ms */

/* Everything that depends on the list is brought up to date. `before`: the state the peer had. */
static void place_changed(struct node *node, const struct place_record *record, unsigned before)
{
    uint64_t layout = place_layout(node->place), id8 = id_prefix(&record->id);
    struct node_peer *peer = id8 == node->self ? NULL : node_peer(node, id8);

    /* Our own part in the layout begins anew, or a change of a replication factor does. */
    if (!peer || place_factors(node->place) != node->state.move->marks_factors)
        node_marks_reset(node);
    node_lists_digest(node);
    node_owed_changed(node);
    node_persist_place(node, record);
    node_persist_soon(node);
    node_trace(node, TRACE_LAYOUT_CHANGED, id8, layout, 0);
    if (record->state != before)
        node_trace(node, TRACE_PLACE_CHANGED, id8, record->state, layout);
    if (id8 == node->state.forget->acked && record->state != before &&
        (record->state == PLACE_GONE || (record->state == PLACE_OUT && before == PLACE_JOINING)))
        node->state.forget->acked_at = node->now; /* the vote may have taken long */
    if (id8 == node->self && record->state == PLACE_OUT && record->by != id8)
        node_gc_was_forgotten(node);
    if (record->state == PLACE_LEAVING && peer)
        peer->sync_at = 0; /* it waits for us to pull what we take over */
    node_move_wake(node);
    node_call_hooks(place_changed, node, id8);
}

static bool node_drop_defers(struct node *node, struct slice record)
{
    struct node_handoffs *handoffs = node->state.handoffs;
    size_t had = handoffs->later ? handoffs->later->size : 0;
    struct blob *grown;

    if (handoffs->drop_open == 0)
        return false;
    if (record.size > PLACE_RECORD_SIZE_MAX || had + record.size + 2 > HANDOFF_LATER_MAX)
        return true; /* the digests tell that it is missing */
    grown = blob_new(had + record.size + 2);
    if (!grown)
        return true;
    if (had)
        memcpy(grown->data, handoffs->later->data, had);
    grown->data[had] = (uint8_t)(record.size >> 8);
    grown->data[had + 1] = (uint8_t)record.size;
    memcpy(grown->data + had + 2, record.data, record.size);
    blob_drop(&handoffs->later);
    handoffs->later = grown;
    return true;
}

static void place_follow_side(struct node *node, const void *by);

void node_place_received(struct node *node, struct slice bytes)
{
    struct place_record record;
    const struct place_record *known;
    unsigned before;
    uint32_t life;
    bool was_owner;

    if (node_drop_defers(node, bytes))
        return;
    if (!node->place || wire_place_decode(bytes, &record) != STATUS_OK) {
        metric_add(&node->metrics, METRIC_DROP_MALFORMED, node->place != NULL);
        return;
    }
    node_observe(node, record.stamp);
    known = place_find(node->place, id_prefix(&record.id));
    before = known ? known->state : 0;
    life = known ? known->life : 0;
    was_owner = place_is_in_base(before);
    if (record.stamp > CRDT_STAMP_MAX || !node_is_in_cell(node, &record.id) ||
        node_gone_merge(node, &record) != STATUS_OK)
        return;
    if (was_owner && record.state == PLACE_OUT && record.by != id_prefix(&record.id))
        node_gc_unseen(node);
    if (was_owner && node_is_forgotten_mutually(node, id_prefix(&record.id))) {
        node_history_note_loss(node, (1u << PREFIX_CLASSES) - 1); /* of one side's strong writes */
        *(uint64_t *)node_defer(node, place_follow_side, sizeof(record.by)) = record.by;
    }
    if (id_prefix(&record.id) == node->self && before != 0 && !was_owner &&
        record.state == PLACE_ACTIVE && record.by != node->self)
        node_ownerless_restored(node);
    node_cell_follow(node);
    /* Others know us as an owner and our own disk did not: it was lost, whatever its boot counter
     * says (that begins again at 1, as it did in the life that is gone). */
    if (id_prefix(&record.id) == node->self && node->phase == NODE_OPEN && before == 0 &&
        place_is_in_base(record.state))
        node_sequence_lost(node);
    else if (id_prefix(&record.id) == node->self && node->phase == NODE_OPEN && before == 0)
        node->is_life_due = true; /* who joins has its word in the target set */
    else if (id_prefix(&record.id) == node->self && record.life < life)
        node->is_life_due = true; /* we said so before we had forgotten what we promised */
    place_changed(node, &record, before);
    if (record.state == PLACE_OUT && id_prefix(&record.id) == node->self && !node->is_leaving &&
        node->phase == NODE_OPEN)
        node_place_start(node); /* others remember our leaving, we do not: a new start */
}

/* The latest stamp of our own record and of all moves: who begins one goes to the end of the line.
 */
static uint64_t place_latest(struct node *node, const struct place_record *known)
{
    uint64_t latest = known ? known->stamp : 0;

    place_each (record, node->place)
        if (record->state != PLACE_ACTIVE && record->state != PLACE_OUT && record->stamp > latest)
            latest = record->stamp;
    return latest;
}

/* What a record says of the cell. One that was to change it does when its move ends. */
static uint64_t place_cell_of(const struct node *node, const struct place_record *known,
                              unsigned state)
{
    bool is_step = known && known->state == PLACE_WEIGHING &&
                   (state == PLACE_WEIGHING || (state == PLACE_ACTIVE && known->is_begun));

    return is_step ? known->cell : node->cells.own;
}

/* Nothing of the record is to change any more. */
static void place_settled(struct place_record *record)
{
    record->weight_next = 0;
    record->resize = (struct place_resize){0};
    record->has_labels_next = false;
    record->host_next = record->zone_next = (struct label){0};
}

/* Our record in a new state. Weight and labels are taken from the settings on the way in only: they
 * decide owners, and while we count in base a change of them would move both sets at once: it is a
 * move of its own then (place_change). */
static struct place_record place_own(struct node *node, enum place_state state)
{
    const struct place_record *known = place_find(node->place, node->self);
    struct place_record record = {.id = *node_self(node),
                                  .weight = node->config.weight,
                                  .host = node->config.host,
                                  .zone = node->config.zone,
                                  .life = known ? known->life : 0};

    if (known && known->state == PLACE_OUT && state == PLACE_JOINING && node_has_strong(node))
        record.life++; /* what it held and promised went with its place */
    if (known && state != PLACE_JOINING)
        record = *known;
    if (state == PLACE_ACTIVE && record.state == PLACE_WEIGHING)
        record.weight = record.weight_next;
    if (state == PLACE_ACTIVE && record.has_labels_next) {
        record.host = record.host_next;
        record.zone = record.zone_next;
    }
    record.factors = place_factors(node->place);
    if (state == PLACE_ACTIVE && record.is_begun && record.resize.replicas > 0)
        record.factors = place_factors_next(record.factors, record.resize);
    if (state != PLACE_WEIGHING)
        place_settled(&record);
    record.is_begun = record.is_begun && record.state == state; /* another weight: no other turn */
    record.cell = place_cell_of(node, known, state);
    record.state = (uint8_t)state;
    record.by = node->self;
    /* Above what is known of us and of the move we may wait behind, whatever clock that came from.
     */
    record.stamp = crdt_clock_next(&node->clock, node->wall_ms, place_latest(node, known));
    return record;
}

/* Puts a record of ours on the list and tells everybody. */
static void place_put(struct node *node, const struct place_record *record)
{
    struct message message = node_place_message(node, record);
    const struct place_record *known = place_find(node->place, id_prefix(&record->id));
    unsigned before = known ? known->state : 0;

    if (node_gone_merge(node, record) != STATUS_OK)
        return; /* a full list: the digest shows it, the operator forgets somebody */
    place_changed(node, record, before);
    node_send_all(node, &message);
    node_cell_follow(node); /* at last: those who go from the list have to hear why */
}

/* The two sides of a partition have forgotten each other, and `by` has forgotten an owner of this
 * peer's side. If it has not forgotten this peer, which may have joined since, this peer does so in
 * its name. Otherwise it would own all keys while holding only a part (node_ownerless.c). */
static void place_follow_side(struct node *node, const void *by)
{
    struct place_record record;

    if (!place_is_in_base(node_place_state(node)) || node->phase != NODE_OPEN)
        return;
    record = place_own(node, PLACE_GONE);
    record.by = *(const uint64_t *)by;
    place_put(node, &record);
}

void node_place_set(struct node *node, enum place_state state)
{
    struct place_record record = place_own(node, state);

    node->state.move->placed_at = node->now;
    place_put(node, &record);
}

/* Our record as it is, in another life: what this peer promised before is void. Others may know a
 * later one that our disk has lost. Its stamp was then the next above the latest, if that came from
 * a clock that is ahead; given again it would name two records, and lists that differ in nothing
 * else are never made equal. So this one keeps a distance that each opening has for itself. */
void node_place_relive(struct node *node)
{
    const struct place_record *known = place_find(node->place, node->self);
    uint64_t latest = place_latest(node, known) + (node->actor & RELIVE_APART);
    struct place_record record = *known;

    record.life++;
    record.cell = place_cell_of(node, known, known->state);
    record.by = node->self;
    record.stamp = crdt_clock_next(&node->clock, node->wall_ms, latest);
    place_put(node, &record);
}

/* It is our turn: what we are about to do shows in the target set from now on. */
void node_place_begin(struct node *node)
{
    struct place_record record = place_own(node, node_place_state(node));

    ensure(place_may_begin(record.state));
    record.is_begun = true;
    if (record.resize.replicas > 0) /* copies made for a cancelled change do not count for this */
        record.factors = place_factors_next(record.factors, (struct place_resize){0});
    place_put(node, &record);
}

void node_place_resize(struct node *node, struct place_resize resize)
{
    struct place_record record = place_own(node, PLACE_WEIGHING);

    place_settled(&record);
    record.is_begun = false;
    record.resize = resize;
    if (resize.replicas > 0)
        record.weight_next = record.weight;
    else
        record.state = PLACE_ACTIVE;
    place_put(node, &record);
}

/* Returns whether the settings name another host or zone than this peer's record. */
static bool place_is_labelled_anew(const struct node *node, const struct place_record *own)
{
    return !label_equal(&own->host, &node->config.host) ||
           !label_equal(&own->zone, &node->config.zone);
}

/* Begins to change what we weigh, where we stand, or the whole cell. Back to what counts ends such
 * a change. */
static void place_change(struct node *node, uint16_t weight, uint64_t cell)
{
    struct place_record record = place_own(node, PLACE_WEIGHING);
    bool is_labelled = place_is_labelled_anew(node, &record);
    bool is_over = weight == record.weight && cell <= node->cells.own && !is_labelled;

    place_settled(&record);
    record.state = is_over ? PLACE_ACTIVE : PLACE_WEIGHING;
    record.weight_next = is_over ? 0 : weight;
    if (is_labelled) {
        record.has_labels_next = true;
        record.host_next = node->config.host;
        record.zone_next = node->config.zone;
    }
    record.is_begun = record.is_begun && !is_over;
    record.cell = cell;
    node->state.move->placed_at = node->now;
    place_put(node, &record);
}

void node_place_weigh(struct node *node, uint16_t weight)
{
    place_change(node, weight, place_own(node, PLACE_WEIGHING).cell);
}

/* Waits in line for a step of the cell (node_step.c), or waits no more. */
void node_place_step(struct node *node, uint64_t cell)
{
    const struct place_record *known = place_find(node->place, node->self);

    ensure(known);
    place_change(node, known->state == PLACE_WEIGHING ? known->weight_next : known->weight, cell);
}

void node_place_label(struct node *node)
{
    const struct place_record *own = place_find(node->place, node->self);
    bool is_due = own && own->state == PLACE_ACTIVE && place_is_labelled_anew(node, own);

    if (own && own->has_labels_next && !place_is_step(node->place, node->self))
        is_due = !label_equal(&own->host_next, &node->config.host) ||
                 !label_equal(&own->zone_next, &node->config.zone);
    if (!is_due)
        return;
    node_trace(node, TRACE_LABELLED, 0, 0, 0);
    place_change(node, own->state == PLACE_WEIGHING ? own->weight_next : own->weight,
                 node->cells.own);
}

/* Changes the record of a peer that cannot do so itself. A step of the cell that it had begun goes
 * on: the new owners of its place end it. */
void node_place_other(struct node *node, uint64_t id8, enum place_state state)
{
    const struct place_record *known = place_find(node->place, id8);
    struct place_record record = *known;

    if (!known->is_begun && known->state != PLACE_GONE)
        record.cell = node->cells.own;
    record.factors = place_factors(node->place);
    /* Its change of a replication factor is cancelled. The peer may have finished the change
     * without our knowledge, so the version must exceed the one that it would have written. */
    for (unsigned i = 0; i < 2 && known->is_begun && known->resize.replicas > 0; i++)
        record.factors = place_factors_next(record.factors, (struct place_resize){0});
    record.state = (uint8_t)state;
    record.is_begun = false;
    place_settled(&record);
    record.by = node->self;
    record.stamp = crdt_clock_next(&node->clock, node->wall_ms, place_latest(node, known));
    place_put(node, &record);
}

void node_place_start(struct node *node)
{
    if (node->is_place_due)
        node_move_wake(node);
    node->is_place_due = node->awaits_lists = false;

    const struct place_record *record = place_find(node->place, node->self);
    bool is_changed = record && (record->weight != node->config.weight ||
                                 !label_equal(&record->host, &node->config.host) ||
                                 !label_equal(&record->zone, &node->config.zone));

    if ((!record || record->state == PLACE_OUT) && node_handoff_holds_back(node))
        return; /* what we hold from before goes to its owners first */
    if (!record || record->state == PLACE_OUT || (is_changed && record->state == PLACE_JOINING))
        node_place_set(node, PLACE_JOINING);
}

/* Those who leave the view stay known by their address: what is under way goes on. */
static void cell_part(struct node *node, unsigned view)
{
    swim_each (member, node->swim) {
        struct node_peer *peer = node_peer(node, id_prefix(&member->id));

        if (peer && !node_is_in_cell(node, &member->id))
            peer->address = member->address;
    }
    swim_cell(node->swim, view);
    kad_cell(node->kad, node->now, view);
}

void node_cell_follow(struct node *node)
{
    const struct place_cell *cell = place_cell(node->place);
    uint64_t packed = place_cell_pack(cell);

    if (packed == node->cells.own)
        return;
    node->cells.own = packed;
    cell_part(node, cell->view);
    node_persist_cell(node);
    node_lists_digest(node);
    node_trace(node, TRACE_CELL_CHANGED, cell->depth, cell->view, cell->epoch);
    node_move_wake(node);
}
