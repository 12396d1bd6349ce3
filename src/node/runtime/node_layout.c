/* node_layout.c: what the placement list says: of this peer, of a key, of who speaks for a
 * partition. How this peer's own place changes is in rebalance/node_place.c. */
#include "node_core_impl.h"

#define PLACE_SPARE 10           /* a tenth more records: who is OUT is remembered for longer */
#define PREPARE_STEPS 64u        /* in so many, owners are found after a change */
#define PREPARE_US INSTANT_MS(2) /* from one to the next; clients are served in between */

struct node_layout {
    bool is_new;    /* it has changed, and the rebalancing has not looked at it yet */
    bool is_paused; /* by an operator */
};

struct message node_place_message(struct node *node, const struct place_record *record)
{
    struct writer out = effects_writer(node->fx, PLACE_RECORD_SIZE_MAX);
    struct message message = {.kind = MESSAGE_PLACE};

    if (wire_place_encode(record, &out) == STATUS_OK)
        message.place.record = writer_done(&out);
    return message;
}

unsigned node_place_state(const struct node *node)
{
    const struct place_record *record = node->place ? place_find(node->place, node->self) : NULL;

    return record ? record->state : 0;
}

void node_place_tell(struct node *node, uint64_t id8, const struct place_record *record)
{
    struct message message = node_place_message(node, record);

    (void)node_send_plain(node, id8, &message);
}

bool node_is_booted(const struct node *node)
{
    return node->is_booted && !node->awaits_lists;
}

void node_config_in_effect(const struct node *node, struct node_config *config)
{
    const struct place_record *record = place_find(node->place, node->self);

    node_space_settings(node, slice_text("_default"), &config->defaults);
    config->replicas = config->defaults.replicas;
    config->partition_bits = node->founding.partition_bits;
    config->weight = record && record->state == PLACE_ACTIVE ? record->weight : node->config.weight;
}

bool node_is_joined(const struct node *node)
{
    return node->is_booted && node->is_founded && !node->is_place_due;
}

bool node_is_isolated(struct node *node)
{
    return node_is_joined(node) && !node_has_majority(node, node_peer_is_reachable);
}

bool node_is_unused(const struct node *node)
{
    return node->keys == 0 && (!node->swim || swim_count(node->swim) <= 1);
}

bool node_is_ready(const struct node *node)
{
    unsigned state = node_place_state(node);

    return node->phase == NODE_OPEN && node->is_founded && place_is_in_base(state);
}

/* Stands for all that the counts of partitions follow from: the layout, and who of it is there. */
uint64_t node_view_basis(struct node *node, bool (*is_there)(struct node *node, uint64_t id8))
{
    uint64_t basis = place_layout(node->place) + 1;

    for (uint32_t i = 0; i < place_count(node->place); i++) {
        uint64_t id8 = id_prefix(&place_at(node->place, i)->id);

        if (id8 == node->self || is_there(node, id8))
            basis += id8; /* ids are random: sums that are equal by chance do not happen */
    }
    return basis;
}

struct place_config node_place_config(const struct node *node)
{
    uint32_t members = node->config.members_max;
    struct place_config config = {.cache = node->config.tables,
                                  .self8 = node->self,
                                  .peers_max = members + members / PLACE_SPARE,
                                  .partition_bits = node->founding.partition_bits,
                                  .replicas = node->founding.replicas};

    if (node->place)
        config.cell = *place_cell(node->place);
    memcpy(config.seed, node->founding.hash_seed, HASH_SEED_SIZE);
    return config;
}

bool node_is_in_cell(const struct node *node, const struct node_id *id)
{
    return !node->place || place_is_listed(node->place, id_prefix(id));
}

bool node_key_is_in_cell(const struct node *node, uint64_t hash_prefix)
{
    SCRATCH struct place_owners owners;
    uint32_t partition;

    if (!node->place || place_cell(node->place)->epoch == 0)
        return true;
    partition = place_partition(node->place, hash_prefix);
    if (place_is_ours(node->place, partition))
        return true;
    owners = place_owners(node->place, partition);
    return owners.base_count > 0; /* the list is of two cells */
}

unsigned node_cell_depth(const struct node *node)
{
    return node->place ? place_cell(node->place)->depth : 0;
}

unsigned node_cell_view(const struct node *node)
{
    return node->place ? place_cell(node->place)->view : 0;
}

bool node_move_prepares(struct node *node, enum subsystem subsystem)
{
    ensure(node->place);
    if (!place_prepare(node->place, place_partition_count(node->place) / PREPARE_STEPS + 1))
        return false;
    node_wake(node, subsystem, node->now + PREPARE_US);
    return true;
}

void node_move_wake(struct node *node)
{
    if (!node->place || node->phase != NODE_OPEN)
        return;
    node->state.layout->is_new = true;
    node_wake(node, SUBSYSTEM_MOVE, node->now);
    node_wake(node, SUBSYSTEM_ROUNDS, node->now);
    node_wake(node, SUBSYSTEM_HANDOFFS, node->now);
}

bool node_sync_shares(void *context, uint64_t peer, uint16_t partition)
{
    struct node *node = context;

    return place_owns(node->place, partition, node->self) &&
           place_owns(node->place, partition, peer);
}

bool node_handoff_is_enough(struct node *node, const struct place_owners *owners, uint16_t said)
{
    unsigned base = 0, target = 0;

    for (uint8_t i = 0; i < owners->count; i++) {
        bool has_said = said >> i & 1;
        int rank = node_rank(node, owners->peers[i].id8);

        if (!has_said && (rank == RANK_ALIVE || rank == RANK_SUSPECT))
            return false;
        base += has_said && owners->peers[i].is_base;
        target += has_said && owners->peers[i].is_target;
    }
    return base >= quorum_required(CONSISTENCY_QUORUM, owners->base_count) &&
           target >= quorum_required(CONSISTENCY_QUORUM, owners->target_count);
}

bool node_moves_are_paused(const struct node *node)
{
    return node->config.is_rebalance_paused || node->state.layout->is_paused;
}

void node_moves_pause(struct node *node, bool is_paused)
{
    node->state.layout->is_paused = is_paused;
}

bool node_layout_is_new(const struct node *node)
{
    return node->state.layout->is_new;
}

void node_layout_seen(struct node *node)
{
    node->state.layout->is_new = false;
}

const struct node_subsystem node_layout_subsystem = {.state_size = sizeof(struct node_layout),
                                                     .booted = node_move_wake};
