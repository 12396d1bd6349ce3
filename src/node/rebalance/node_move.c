/* node_move.c: coming, going, and being made whole. A peer that joins pulls its partitions from the
 * base owners and turns ACTIVE; one that leaves stays an owner until the target owners have pulled
 * from it; one in recovery is compared before its copies count
 * (docs/internals/ownership.md#owner-sets).
 *
 *   JOINING --pulled every partition from N-W+1 base owners, stable--> ACTIVE
 *   LEAVING --W target owners pulled every partition from us---------> OUT, stop
 *   WEIGHING -whoever gains by it pulled that (node_new_owner.c)-----> ACTIVE
 *   lacking   --pulled the partition from N-W+1 others---------------> whole (node_lack.c)
 */
#include <stdlib.h>

#include "node_move_impl.h"
#include "gc/node_gc.h"

#define MOVE_TICK_US INSTANT_MS(100)

/* Tells whether this peer is coming, going, or being made whole. */
static bool node_move_is_needed(struct node *node)
{
    unsigned state = node_place_state(node);

    return state == PLACE_JOINING || state == PLACE_LEAVING || state == PLACE_WEIGHING ||
           node->is_lacking || node->is_leaving || node->state.move->new_owner_of != 0;
}

/* What follows from a change of the layout. */
static void move_begin(struct node *node)
{
    node_layout_seen(node);
    node_gc_anew(node);
    node_owed_moved(node);
    node_new_owner_begin(node);
    node_resize_verify(node);
    if (node_move_is_needed(node) || (place_is_moving(node->place) && node_new_owner_gains(node)))
        node_rounds_restart(node);
}

bool node_move_is_whole(struct node *node, uint32_t partition, enum place_state state)
{
    unsigned others, full, enough, pulled;
    bool is_base;
    int rank;
    struct place_owners owners = place_owners(node->place, partition);

    rank = place_owners_find(&owners, node->self);
    is_base = rank >= 0 && owners.peers[rank].is_base;
    others = owners.base_count - (unsigned)is_base;
    full = owners.base_count + owners.gone_count;
    enough = full - full / 2u; /* N - W + 1, of the whole set: what was acknowledged is there */
    pulled = node_marks_count(&node->state.move->pulled[partition]);
    if (state == PLACE_GONE && node_resize_covers(node, partition))
        return node_resize_has_copied(node, partition);
    if (state == PLACE_GONE && is_base) /* this peer is one of the N - W + 1 */
        return !node_is_shrinking(&owners) || pulled + 1u >= enough || pulled >= others;
    if (state == PLACE_GONE && full == 0 && !place_is_ours(node->place, partition))
        return rank < 0; /* two cells merge, and the list of the other has not come yet */
    if (enough > others && state == PLACE_LEAVING)
        enough = others + 1u;
    if (state == PLACE_LEAVING) /* we count as one of the base owners compared */
        return !is_base ||
               (pulled + 1u >= enough && node_marks_count(&node->state.move->given[partition]) >=
                                             owners.target_count / 2u + 1u);
    if (rank < 0)
        return true;
    if (state == PLACE_JOINING && others == 0 && owners.gone_count == 0)
        return false; /* the list has not come yet */
    return pulled >= (enough < others ? enough : others);
}

/* Tells whether every partition has what it needs before we may leave `state`; GONE: before the
 * forgotten peer whose share we take may be OUT. */
bool node_move_is_complete(struct node *node, enum place_state state)
{
    if (node->state.move->marks_layout != place_layout(node->place))
        return false; /* the evidence is of another layout */
    for (uint32_t p = 0; p < place_partition_count(node->place); p++)
        if (!node_move_is_whole(node, p, state))
            return false;
    return true;
}

static void move_left(struct node *node)
{
    ensure(!node->is_leaving);
    node->is_leaving = true;
    node_place_set(node, PLACE_OUT);
    node_trace(node, TRACE_HANDED_OVER, 0, 0, 0);
}

/* Tells whether a peer holds data after we have gone: one that stays or comes, or that leaves after
 * us. */
static bool move_is_new_owner(const struct place_record *own, const struct place_record *other)
{
    switch ((enum place_state)other->state) {
    case PLACE_JOINING:
    case PLACE_ACTIVE:
        return other->weight > 0;
    case PLACE_WEIGHING:
        return other->weight_next > 0;
    case PLACE_LEAVING:
        if (own->state != PLACE_LEAVING || own->is_begun != other->is_begun)
            return own->state == PLACE_LEAVING && own->is_begun;
        return other->stamp != own->stamp ? other->stamp > own->stamp
                                          : id_prefix(&other->id) > id_prefix(&own->id);
    case PLACE_OUT:
    case PLACE_GONE:
        return false;
    }
    ensure_unreachable();
}

/* Tells whether anybody in our cell could take over what we hold. Of several who leave at once the
 * last in line finds nobody, whatever each knew when it was asked. */
bool node_move_has_new_owners(struct node *node)
{
    const struct place_record *own = place_find(node->place, node->self);
    unsigned half = place_half(node->place, node->self);

    for (uint32_t i = 0; own && i < place_count(node->place); i++) {
        const struct place_record *other = place_at(node->place, i);

        if (other != own && place_half(node->place, id_prefix(&other->id)) == half &&
            move_is_new_owner(own, other))
            return true;
    }
    return false;
}

/* Returns whether all future replicas of one of our partitions have been forgotten. Nobody replaces
 * them before their removal has finished, and that waits for our move. */
static bool move_is_stranded(struct node *node)
{
    struct place_owners owners;
    bool is_any = false;

    for (uint32_t p = 0; p < place_partition_count(node->place) && !is_any; p++) {
        owners = place_owners(node->place, p);
        is_any = owners.target_count == 0 && place_owners_find(&owners, node->self) >= 0;
    }
    return is_any;
}

/* All others have gone, or go before us: whatever there is stays with us. */
static void move_stay(struct node *node)
{
    node_place_set(node, PLACE_ACTIVE);
    if (!node_step_keeps(node))
        node_trace(node, TRACE_LEAVE_REFUSED, 0, 0, 0);
}

static bool move_is_mine(const struct node *node)
{
    return place_current(node->place) == node->self;
}

/* Goes on with a move of ours: joining, leaving, another weight. */
static void node_move_tick(struct node *node)
{
    unsigned state;

    if (!node->place || node->is_place_due || !node_is_counted(node))
        return; /* node_recount.c and node_place.c wake us */
    if (node_move_prepares(node, SUBSYSTEM_MOVE))
        return;
    if (node_layout_is_new(node))
        move_begin(node);
    state = node_place_state(node);
    if (node_move_is_needed(node))
        node_marks_trim(node);
    node_lack_tick(node);
    node_gc_anew_tick(node);
    node_turn_tick(node);
    if (state == PLACE_JOINING && move_is_mine(node) && !node->is_recovering &&
        node->now >=
            node->state.move->placed_at + profile_numbers(node->config.profile)->stable_us &&
        node_move_is_complete(node, PLACE_JOINING) && node_new_owner_all_done(node))
        node_place_set(node, PLACE_ACTIVE);
    if (state == PLACE_LEAVING && (!node_move_has_new_owners(node) || move_is_stranded(node)))
        move_stay(node);
    else if (state == PLACE_LEAVING && move_is_mine(node) && !node->is_lacking &&
             node_handoff_is_clean(node) && node_misplaced_is_clean(node) &&
             node_move_is_complete(node, PLACE_LEAVING))
        move_left(node);
    if (node->is_leaving)
        node_farewell(node);
    if ((node_move_is_needed(node) || !node_gc_anew_is_saved(node)) &&
        !node_is_waking(node, SUBSYSTEM_MOVE))
        node_wake(node, SUBSYSTEM_MOVE, node->now + MOVE_TICK_US);
}

enum status node_leave(struct node *node)
{
    unsigned state = node_place_state(node);

    if (node_step_keeps(node))
        return STATUS_OK;
    if (state == PLACE_ACTIVE || state == PLACE_WEIGHING) {
        if (!node_move_has_new_owners(node))
            return STATUS_CONFLICT;
        node_place_set(node, PLACE_LEAVING);
    } else if (state != PLACE_LEAVING && !node->is_leaving) {
        move_left(node);
    }
    return STATUS_OK;
}

static void move_synced(struct node *node, const struct sync_output *fact)
{
    bool is_given = fact->kind == SYNC_GIVEN;

    if (fact->kind == SYNC_ROUND_DONE) {
        if (fact->is_taken)
            node_take_done(node, fact);
        return;
    }
    if (fact->is_taken)
        node_take_pulled(node, fact);
    if (fact->is_taken || fact->layout != place_layout(node->place) || !node_move_is_needed(node) ||
        (is_given && node_place_state(node) != PLACE_LEAVING) ||
        node_gc_purges(node, fact->partition))
        return;
    node_marks_trim(node);
    node_marks_add(node, fact->partition, fact->peer, is_given);
}

static void move_close(struct node *node)
{
    free(node->state.move->pulled);
    free(node->state.move->given);
}

static bool move_founded(struct node *node)
{
    struct node_move *move = node->state.move;

    move_close(node);
    move->pulled = calloc(place_partition_max(node->place), sizeof(*move->pulled));
    move->given = calloc(place_partition_max(node->place), sizeof(*move->given));
    move->marks_layout = 0;
    return move->pulled && move->given;
}

static void move_booted(struct node *node)
{
    if (!node->place)
        return;
    node_marks_reset(node);
    node_handoff_reset(node);
}

static void move_second(struct node *node)
{
    node_new_owner_tick(node);
    node_ownerless_tick(node);
    node_cell_tick(node);
    node_place_label(node);
}

static void move_load_cell(struct node *node, struct slice key, struct slice body)
{
    (void)key;
    if (body.size == 8 && node->place &&
        place_hear(node->place, bytes_load_u64(body.data), node->self))
        node_cell_follow(node);
}

static void move_purged(struct node *node, uint32_t partition)
{
    node->state.move->pulled[partition] = node->state.move->given[partition] =
        (struct node_marks){.target = 0};
}

const struct node_subsystem node_move_subsystem = {.state_size = sizeof(struct node_move),
                                                   .founded = move_founded,
                                                   .booted = move_booted,
                                                   .close = move_close,
                                                   .timer = node_move_tick,
                                                   .tick = move_second,
                                                   .sys_prefix = NODE_SYS_CELL,
                                                   .load = move_load_cell,
                                                   .purged = move_purged,
                                                   .synced = move_synced,
                                                   .hurries_sync = node_move_is_needed};
