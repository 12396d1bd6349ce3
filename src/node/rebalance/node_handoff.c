/* node_handoff.c: rows of partitions we do not own (any more). They are offered to the owners of
 * the present layout, and deleted when every one of them has told that it holds all of them
 * durably.
 *
 *   former owner F                                   each owner O of the partition
 *     |--- HAND_OFFER layout, token, rows, sum ------------>|
 *     |                                                     |  sums equal: taken at once
 *     |<-- AE_ROOT (empty), AE_LEAF_GET .. AE_ITEMS ------->|  else a round pulls it (node_take.c)
 *     |<-- HAND_TAKEN layout, token ------------------------|
 *     |    all owners that are there told so, and a quorum: delete (node_drop.c)
 *
 * A token names one content under one layout: when a row of the partition or the layout changes,
 * the offer is made anew and what was told before counts no more. So nothing is dropped on an
 * assumption, and a crash anywhere only means to begin again: what is held is found by the scan of
 * the next start. Needed not only for room: where two sides of a cut moved the same partition, a
 * former owner may hold the only copy (docs/internals/ownership.md#handoff). */
#include "node_move_impl.h"

#define HANDOFF_TICK_US INSTANT_MS(200)
#define HANDOFF_LOOK_US INSTANT_S(60) /* a late merge may leave a row where nothing was left */
#define HANDOFF_AGAIN_US INSTANT_S(1) /* what is not confirmed is offered again */
#define HANDOFF_REST_US INSTANT_S(2)  /* others hear of a change at the same time */

static bool handoff_is_stuck(const struct node_handoffs *handoffs, uint32_t partition)
{
    return bitmap_has(handoffs->stuck, partition);
}

/* Tells whether others own a partition; in another cell: they had it all before we parted. */
static bool handoff_is_others(struct node *node, uint32_t partition,
                              const struct place_owners *owners)
{
    return place_owners_find(owners, node->self) < 0 &&
           (owners->base_count > 0 || !place_is_ours(node->place, partition));
}

bool node_handoff_is_left(struct node *node, uint32_t partition)
{
    struct place_owners owners;
    uint32_t rows;

    if (place_owns(node->place, partition, node->self) ||
        handoff_is_stuck(node->state.handoffs, partition))
        return false;
    (void)sync_fingerprint(node->sync, partition, &rows);
    if (rows == 0)
        return false;
    owners = place_owners(node->place, partition);
    return handoff_is_others(node, partition, &owners);
}

struct node_handoff *node_handoff_find(struct node_handoffs *handoffs, uint32_t partition)
{
    for (unsigned i = 0; i < HANDOFF_OFFERS_MAX; i++)
        if (handoffs->items[i].is_active && handoffs->items[i].partition == partition)
            return &handoffs->items[i];
    return NULL;
}

/* Offers what is there now: nobody has confirmed that. */
static void handoff_renew(struct node *node, struct node_handoff *handoff)
{
    struct node_handoffs *handoffs = node->state.handoffs;

    if (++handoffs->token == 0)
        handoffs->token = 1;
    handoff->token = handoffs->token;
    handoff->confirmed = 0;
    handoff->sum = sync_fingerprint(node->sync, handoff->partition, &handoff->count);
    if (handoff->count == 0)
        handoff->is_active = false;
    handoffs->is_new = true;
    handoff->drop = DROP_NONE;
    handoff->is_changed = false;
}

/* Tells whether the partition still is what was offered. */
bool node_handoff_is_same(const struct node *node, const struct node_handoff *handoff)
{
    uint32_t rows;
    struct hash16 sum = sync_fingerprint(node->sync, handoff->partition, &rows);

    return rows == handoff->count && memcmp(&sum, &handoff->sum, sizeof(sum)) == 0;
}

void node_handoff_changed(struct node *node, struct node_handoff *handoff)
{
    node_trace(node, TRACE_LEFTOVER_CHANGED, handoff->partition, 0, 0);
    handoff_renew(node, handoff);
}

/* A row of the partition cannot be read: what is left of it stays on the disk, not offered and not
 * dropped, until a start does not count it any more. */
void node_handoff_stick(struct node *node, struct node_handoff *handoff)
{
    bitmap_set(node->state.handoffs->stuck, handoff->partition);
    handoff->drop = DROP_NONE;
    handoff->is_active = false;
}

/* The layout changed, or the store was opened: everything is offered anew, a moment later. */
static void handoff_begin(struct node *node)
{
    struct node_handoffs *handoffs = node->state.handoffs;
    uint32_t rest = node->config.handoff_rest_ms;

    memset(handoffs->items, 0, sizeof(handoffs->items));
    handoffs->layout = place_layout(node->place);
    handoffs->rest_until = node->now + (rest ? INSTANT_MS(rest) : HANDOFF_REST_US);
    handoffs->next = 0;
    handoffs->is_clean = false;
}

void node_handoff_reset(struct node *node)
{
    memset(node->state.handoffs->stuck, 0, sizeof(node->state.handoffs->stuck));
    handoff_begin(node);
}

/* Looks for more, once there is room for many. A joiner keeps what it has pulled and waits. */
static void handoff_fill(struct node *node)
{
    struct node_handoffs *handoffs = node->state.handoffs;
    uint32_t partitions = place_partition_count(node->place), used = 0, at = 0;

    for (unsigned i = 0; i < HANDOFF_OFFERS_MAX; i++)
        used += handoffs->items[i].is_active;
    if (handoffs->is_clean || used > HANDOFF_OFFERS_MAX / 2)
        return;
    for (uint32_t seen = 0; seen < partitions && used < HANDOFF_OFFERS_MAX; seen++) {
        uint32_t partition = handoffs->next;

        handoffs->next = (partition + 1) % partitions;
        if (!node_handoff_is_left(node, partition) || node_handoff_find(handoffs, partition))
            continue;
        while (handoffs->items[at].is_active)
            at++;
        handoffs->items[at] =
            (struct node_handoff){.is_active = true, .partition = (uint16_t)partition};
        handoff_renew(node, &handoffs->items[at]);
        node_trace(node, TRACE_LEFTOVER_OFFERED, handoffs->items[at].count, partition, 0);
        used++;
    }
    handoffs->is_clean = used == 0;
}

/* --- offering */

static void handoff_offer_to(struct node *node, uint64_t peer)
{
    struct writer out = writer_local(HANDOFF_OFFERS_MAX * HANDOFF_OFFER_SIZE);
    struct message offer = {.kind = MESSAGE_HAND_OFFER,
                            .hand_offer = {.layout = node->state.handoffs->layout}};

    array_each (const struct node_handoff, handoff, node->state.handoffs->items,
                HANDOFF_OFFERS_MAX) {
        struct place_owners owners;
        int owner;

        if (!handoff->is_active)
            continue;
        owners = place_owners(node->place, handoff->partition);
        owner = place_owners_find(&owners, peer);
        if (owner < 0 || handoff->confirmed >> owner & 1)
            continue;
        write_u16(&out, handoff->partition);
        write_u32(&out, handoff->token);
        write_u32(&out, handoff->count);
        write_bytes(&out, handoff->sum.bytes, sizeof(handoff->sum.bytes));
    }
    offer.hand_offer.offers = writer_done(&out);
    if (offer.hand_offer.offers.size > 0)
        (void)node_send_plain(node, peer, &offer);
}

static void handoff_offer(struct node *node)
{
    struct node_handoffs *handoffs = node->state.handoffs;

    if (!handoffs->is_new && node->now < handoffs->offer_at)
        return;
    handoffs->is_new = false;
    handoffs->offer_at = node->now + HANDOFF_AGAIN_US;
    for (uint32_t i = 0; i < place_count(node->place); i++) {
        uint64_t id8 = id_prefix(&place_at(node->place, i)->id);

        if (id8 != node->self && node_peer_is_reachable(node, id8))
            handoff_offer_to(node, id8);
    }
}

bool node_handoff_offers(void *context, uint64_t peer, uint16_t partition)
{
    struct node *node = context;
    const struct node_handoff *handoff = node_handoff_find(node->state.handoffs, partition);
    struct place_owners owners;

    if (!handoff || handoff->drop != DROP_NONE ||
        node->state.handoffs->layout != place_layout(node->place))
        return false;
    owners = place_owners(node->place, partition);
    return place_owners_find(&owners, peer) >= 0;
}

/* Tells whether the owners have confirmed what is there now. */
bool node_handoff_is_confirmed(struct node *node, const struct node_handoff *handoff)
{
    struct place_owners owners = place_owners(node->place, handoff->partition);

    return handoff->is_active && handoff_is_others(node, handoff->partition, &owners) &&
           node_handoff_is_enough(node, &owners, handoff->confirmed) &&
           node_handoff_is_same(node, handoff);
}

void node_handoff_taken(struct node *node, uint64_t peer, const struct message_hand_taken *taken)
{
    struct reader in = reader_over(taken->taken);

    if (!node->sync || !node_is_counted(node) || taken->layout != place_layout(node->place) ||
        taken->layout != node->state.handoffs->layout || taken->taken.size % 6 != 0)
        return;
    while (reader_left(&in) > 0) {
        struct node_handoff *handoff = node_handoff_find(node->state.handoffs, read_u16(&in));
        uint32_t token = read_u32(&in);
        struct place_owners owners;
        int owner;

        if (!handoff || handoff->token != token)
            continue;
        owners = place_owners(node->place, handoff->partition);
        owner = place_owners_find(&owners, peer);
        if (owner >= 0 && node_handoff_is_same(node, handoff))
            handoff->confirmed |= (uint16_t)(1u << owner);
    }
    node_wake(node, SUBSYSTEM_HANDOFFS, node->now);
}

/* --- the whole of it */

static bool handoff_has_rows(struct node *node)
{
    uint32_t rows = 0;

    for (uint32_t p = 0; p < place_partition_count(node->place) && rows == 0; p++)
        if (!handoff_is_stuck(node->state.handoffs, p))
            (void)sync_fingerprint(node->sync, p, &rows);
    return rows > 0;
}

/* Returns whether a peer that is OUT must wait before it joins. It first hands off its old rows, if
 * they have owners. If all owners were forgotten, it waits for node_ownerless.c to choose one.
 * It also gives the new peers of two sides that forgot each other time to learn of that. */
bool node_handoff_holds_back(struct node *node)
{
    struct node_handoffs *handoffs = node->state.handoffs;
    struct place_owners owners =
        place_owners(node->place, place_partition(node->place, node->self));
    bool is_split = node_is_forgotten_mutually(node, node->self) &&
                    (handoffs->layout != place_layout(node->place) ||
                     node->now < handoffs->rest_until + HANDOFF_LOOK_US);

    handoffs->is_join_due = !node_is_counted(node) || is_split ||
                            (node_place_state(node) == PLACE_OUT && node_is_ownerless(node)) ||
                            (owners.base_count > 0 && handoff_has_rows(node));
    if (handoffs->is_join_due && !node_is_waking(node, SUBSYSTEM_HANDOFFS))
        node_wake(node, SUBSYSTEM_HANDOFFS, node->now + HANDOFF_TICK_US);
    return handoffs->is_join_due;
}

/* Tells whether nothing is left under the present layout. */
bool node_handoff_is_clean(struct node *node)
{
    return node->state.handoffs->is_clean &&
           node->state.handoffs->layout == place_layout(node->place);
}

/* Offers what we hold and do not own, and deletes what all owners hold. */
static void node_handoff_tick(struct node *node)
{
    struct node_handoffs *handoffs = node->state.handoffs;
    unsigned state = node_place_state(node);

    if (!node->sync || !node_is_counted(node) || node->is_leaving ||
        node_move_prepares(node, SUBSYSTEM_HANDOFFS))
        return;
    if (handoffs->layout != place_layout(node->place))
        handoff_begin(node);
    else if (node->now >= handoffs->offer_at + HANDOFF_LOOK_US)
        handoffs->is_clean = false;
    if (state != PLACE_JOINING)
        handoff_fill(node);
    for (unsigned i = 0; i < HANDOFF_OFFERS_MAX; i++)
        if (handoffs->items[i].is_active && handoffs->drop_open == 0 &&
            !node_handoff_is_same(node, &handoffs->items[i]))
            node_handoff_changed(node, &handoffs->items[i]);
    if (node->now >= handoffs->rest_until && !handoffs->is_clean && state != PLACE_JOINING) {
        handoff_offer(node);
        node_drop_step(node);
    }
    if (handoffs->is_join_due && (state == PLACE_OUT || state == 0)) {
        handoffs->is_join_due = false;
        node_place_start(node);
    }
    if (!node_is_waking(node, SUBSYSTEM_HANDOFFS))
        node_wake(node, SUBSYSTEM_HANDOFFS,
                  node->now + (handoffs->is_clean && !handoffs->is_join_due ? HANDOFF_LOOK_US
                                                                            : HANDOFF_TICK_US));
}

void node_handoff_wake(struct node *node)
{
    if (node->state.handoffs->is_clean)
        node_wake(node, SUBSYSTEM_HANDOFFS, node->now);
    node->state.handoffs->is_clean = false;
}

static void handoffs_close(struct node *node)
{
    blob_drop(&node->state.handoffs->drop_after);
    blob_drop(&node->state.handoffs->later);
}

static bool handoffs_delay_gc(struct node *node, enum gc_step step, uint32_t partition,
                              uint64_t peer)
{
    return step == GC_STEP_PURGE && !node_gc_left_is_old(node, peer, partition);
}

const struct node_subsystem node_handoffs_subsystem = {.state_size = sizeof(struct node_handoffs),
                                                       .close = handoffs_close,
                                                       .timer = node_handoff_tick,
                                                       .row_stored = node_drop_stored,
                                                       .delays_gc = handoffs_delay_gc};
