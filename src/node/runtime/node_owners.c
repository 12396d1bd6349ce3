/* node_owners.c: the owners of a key as a coordinator needs them: those of our cell, or those of
 * another that were located (node_locate.c) and are remembered for a minute. */
#include "node_core_impl.h"

struct node_located {
    struct node_found ranges[NODE_FOUND_MAX];
};

/* What is remembered of a partition of another cell; NULL: nothing, or no more. */
struct node_found *node_owners_found(struct node *node, uint32_t partition)
{
    array_each (struct node_found, found, node->state.located->ranges, NODE_FOUND_MAX)
        if (found->until > node->now && partition >= found->first && partition <= found->last)
            return found;
    return NULL;
}

/* The owners of a partition, of our cell or of one that was located, and their layout. False: they
 * have to be looked for. */
bool node_owners_known(struct node *node, uint32_t partition, struct place_owners *owners,
                       uint64_t *layout)
{
    const struct node_found *found;

    *layout = place_layout(node->place);
    *owners = place_owners(node->place, partition);
    if (owners->base_count > 0 || place_is_ours(node->place, partition))
        return true;
    found = node_owners_found(node, partition);
    if (!found)
        return false;
    *owners = found->owners;
    *layout = found->layout;
    return true;
}

/* The last partition that the owners of a located one have as well. */
static uint32_t located_last(struct node *node, uint32_t partition)
{
    const struct node_found *found = node_owners_found(node, partition);

    return found ? found->last : partition;
}

/* Tells whether to ask an owner. Of one in another cell nobody tells us whether it lives. */
static bool owner_may_answer(struct node *node, uint64_t id8)
{
    return id8 == node->self || !place_is_listed(node->place, id8) ||
           node_peer_is_reachable(node, id8);
}

/* The owners of a located partition act under another layout by now: they are looked for again. */
void node_locate_forget(struct node *node, uint64_t prefix)
{
    struct node_found *found =
        node->place ? node_owners_found(node, place_partition(node->place, prefix)) : NULL;

    if (found)
        found->until = 0;
}

/* The owners of the task's partition as quorum wants them. Whoever asks only some of them has them
 * put in order (node_balance_order). */
void node_coord_request(struct node *node, struct node_task *task, struct quorum_request *request,
                        struct quorum_owner *room)
{
    struct place_owners owners;
    uint32_t partition = place_partition(node->place, task->hash_prefix);
    bool is_write = node_op_is_write(&task->op);
    uint64_t layout;

    (void)node_owners_known(node, partition, &owners, &layout);
    ensure(owners.count <= SET_MAX && owners.base_count <= owners.count);
    for (uint8_t i = 0; i < owners.count; i++) {
        uint64_t id8 = owners.peers[i].id8;

        room[i] = (struct quorum_owner){.id8 = id8,
                                        .is_base = owners.peers[i].is_base,
                                        .is_target = owners.peers[i].is_target,
                                        .is_new = is_write && node_gc_is_new(node, partition, id8),
                                        .is_self = id8 == node->self,
                                        .is_reachable = owner_may_answer(node, id8)};
    }
    *request =
        (struct quorum_request){.id = task->id,
                                .consistency = task->op.consistency,
                                .deadline = task->deadline,
                                .gc = task->gc,
                                .ns = task->op.ns,
                                .key = task->op.key,
                                .owners = room,
                                .owner_count = owners.count,
                                .layout = layout,
                                .is_ordered = node_space_is_strong(node, task->op.ns, task->op.key),
                                .base_count = owners.base_count,
                                .target_count = owners.target_count};
}

void node_request_only_base(struct quorum_request *request, struct quorum_owner *owners)
{
    for (uint8_t i = 0; i < request->owner_count; i++)
        owners[i].is_target = owners[i].is_base;
    request->target_count = request->base_count;
}

enum status node_owners_ask(struct node *node, struct node_task *task)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;

    node_coord_request(node, task, &request, owners);
    /* The base set has every write that the damaged row held. The target set may have no quorum
     * without that row. */
    node_request_only_base(&request, owners);
    node_balance_order(node, task, &request, owners);
    return quorum_get(node->quorum, node->now, &request);
}

/* Tells whether two partitions have the same owners, in whatever order. */
static bool owners_are_alike(const struct place_owners *a, const struct place_owners *b)
{
    bool is_alike = a->count == b->count && a->gone_count == b->gone_count;

    for (uint8_t i = 0; is_alike && i < a->count; i++) {
        uint8_t at = 0;

        while (at < b->count && b->peers[at].id8 != a->peers[i].id8)
            at++;
        is_alike = at < b->count && b->peers[at].is_base == a->peers[i].is_base &&
                   b->peers[at].is_target == a->peers[i].is_target;
    }
    return is_alike;
}

/* The last of the partitions from this one on that the same peers own: one question reads them
 * all. In a cluster of few peers, where most are empty, that is what makes a backup quick. */
uint32_t node_gather_last(struct node *node, uint32_t partition)
{
    uint32_t next = place_partition_next(node->place, partition);
    struct place_owners owners, others;

    owners = place_owners(node->place, partition);
    if (owners.count == 0)
        return located_last(node, partition);
    for (; next == partition + 1 && next < place_partition_count(node->place);
         next = place_partition_next(node->place, partition)) {
        others = place_owners(node->place, next);
        if (next == place_class_first(node->place, place_partition_class(node->place, next)) ||
            !owners_are_alike(&owners, &others))
            break;
        partition = next;
    }
    return partition;
}

struct node_found *node_owners_slot(struct node *node)
{
    struct node_found *room = &node->state.located->ranges[0];

    for (unsigned i = 1; i < NODE_FOUND_MAX; i++)
        if (node->state.located->ranges[i].until < room->until)
            room = &node->state.located->ranges[i];
    return room;
}

const struct node_subsystem node_located_subsystem = {.state_size = sizeof(struct node_located)};

/* --- decides whether a set of peers is a quorum of every partition. */

#define COVERING_MAX 16u

struct node_covers {
    uint64_t known[COVERING_MAX]; /* hashes of sets that have a quorum of every partition */
};

static bool cover_has_peer(const uint64_t *peers, unsigned count, uint64_t id8)
{
    while (count > 0 && peers[count - 1] != id8)
        count--;
    return count > 0;
}

/* Returns whether these peers are a quorum of both sets of owners in every partition of a class. */
static bool cover_check(struct node *node, unsigned class, enum consistency consistency,
                        const uint64_t *peers, unsigned count)
{
    uint32_t first = place_class_first(node->place, class);

    for (uint32_t p = first; p < first + place_class_count(node->place, class); p++) {
        struct place_owners owners;
        uint8_t base = 0, target = 0;

        if (!place_is_ours(node->place, p))
            continue;
        owners = place_owners(node->place, p);
        for (uint8_t i = 0; i < owners.count; i++) {
            bool is_in = cover_has_peer(peers, count, owners.peers[i].id8);

            base = (uint8_t)(base + (is_in && owners.peers[i].is_base));
            target = (uint8_t)(target + (is_in && owners.peers[i].is_target));
        }
        if (owners.base_count == 0 || base < quorum_required(consistency, owners.base_count) ||
            target < quorum_required(consistency, owners.target_count))
            return false;
    }
    return true;
}

/* A set that is too small usually fails at one of the first partitions. One that is enough takes
 * milliseconds to check, and is remembered. */
bool node_list_covers(struct node *node, unsigned class, enum consistency consistency,
                      const uint64_t *peers, unsigned count)
{
    uint64_t hash = hash_xxh64(place_layout(node->place) + 4 * class + consistency, peers,
                               count * sizeof(*peers));
    uint64_t *known = node->state.covers->known;

    for (unsigned i = 0; i < COVERING_MAX; i++)
        if (known[i] == hash)
            return true;
    if (!cover_check(node, class, consistency, peers, count))
        return false;
    memmove(known + 1, known, (COVERING_MAX - 1) * sizeof(*known));
    known[0] = hash;
    return true;
}

bool node_is_owner(struct node *node, uint32_t partition)
{
    struct place_owners owners = place_owners(node->place, partition);

    return place_owners_find(&owners, node->self) >= 0;
}

bool node_is_in_base(const struct node *node, const struct place_owners *owners)
{
    int rank = place_owners_find(owners, node->self);

    return rank >= 0 && owners->peers[rank].is_base;
}

bool node_is_base_owner(struct node *node, uint32_t partition)
{
    struct place_owners owners = place_owners(node->place, partition);

    return node_is_in_base(node, &owners);
}

const struct node_subsystem node_covers_subsystem = {.state_size = sizeof(struct node_covers)};
