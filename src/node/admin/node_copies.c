/* node_copies.c: how many keys have all their copies, for people. Each peer counts the partitions
 * it speaks for: of their owners it is the first that is there. Whoever is asked adds up what the
 * others told last, and asks them again, at most once a second, for the next time:
 *
 *   client --- /v1/cluster ---> peer --- MESH: about keys ---> all others
 *          <-- as last told ---      <-- partitions, keys ----
 *
 * So nobody waits, and where nobody asks nothing is counted. What is not told yet, or by whoever
 * sees other owners, is reckoned. */
#include "node_admin_impl.h"
#include "repair/node_repair.h"

#define ASK_US INSTANT_S(1)
#define KNOWN_US INSTANT_S(10) /* so long keys are as many as they were when all was known */
#define FACTS_SIZE 28u         /* partitions u32 | keys u64 x 3 */

static unsigned copies_level(const struct node_copies *copies, uint32_t partition)
{
    return copies->levels[partition / 4] >> partition % 4 * 2 & 3;
}

/* Looks at the owners of a partition: who speaks for it, and how many copies are there. */
static void copies_look(struct node *node, uint32_t partition)
{
    struct node_copies *copies = node->state.copies;
    unsigned live = 0, behind = 0, wanted, level;
    uint64_t first = 0;
    struct place_owners owners = place_owners(node->place, partition);

    wanted = owners.base_count + owners.gone_count;
    for (uint8_t i = 0; i < owners.base_count; i++) {
        uint64_t id8 = owners.peers[i].id8;

        if (!node_peer_is_up(node, id8))
            continue;
        copies->copies++;
        if (node_available_lacks(node, id8, partition))
            continue;
        if (live == 0 || (live == behind && !node_available_misses(node, id8)))
            first = id8; /* a peer with a full disk may not know all keys */
        behind += node_available_misses(node, id8);
        live++;
    }
    if (wanted == 0)
        return; /* nobody may own yet */
    copies->wanted += wanted;
    copies->lost += live == 0;
    copies->live += live > 0;
    if (first != node->self)
        return;
    level = live > 1 ? COPIES_FEWER : COPIES_SINGLE;
    if (live == wanted && (behind == 0 || wanted == 1))
        level = COPIES_FULL;
    copies->levels[partition / 4] |= (uint8_t)(level << partition % 4 * 2);
    copies->spoken++;
}

/* Takes some milliseconds, after a change of the layout or of the state of a peer. */
void node_copies_follow(struct node *node)
{
    uint64_t basis = node_view_basis(node, node_peer_is_reachable) + node_available_recovery(node) +
                     node_available_missing(node);

    if (node->state.copies->basis == basis)
        return;
    *node->state.copies = (struct node_copies){.basis = basis,
                                               .asked = node->state.copies->asked,
                                               .known = node->state.copies->known,
                                               .total = node->state.copies->total,
                                               .own = node->state.copies->own};
    for (uint32_t p = 0; p < place_partition_count(node->place); p++)
        if (place_is_ours(node->place, p))
            copies_look(node, p);
}

static uint32_t copies_keys(struct node *node, uint32_t partition)
{
    uint32_t rows, dead = sync_dead(node->sync, partition);

    (void)sync_fingerprint(node->sync, partition, &rows);
    return rows > dead ? rows - dead : 0;
}

/* Counts what this peer speaks for; nothing while it does not know its rows. */
static struct node_copies_told copies_own(struct node *node)
{
    struct node_copies_told own = {.basis = node->state.copies->basis};

    if (!node_is_counted(node) || node->is_recovering)
        return own;
    own.partitions = node->state.copies->spoken;
    own.audit = node_audit_keys(node);
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        unsigned level = copies_level(node->state.copies, p);

        if (level != 0)
            own.keys[level - 1] += copies_keys(node, p);
    }
    return own;
}

static void copies_ask(struct node *node)
{
    struct message ask = {.kind = MESSAGE_MESH, .mesh = {.about = MESH_KEYS}};

    if (node->state.copies->asked != 0 && node->now - node->state.copies->asked < ASK_US)
        return;
    if (node->now - node->state.copies->asked > KNOWN_US) /* the last replies are out of date */
        list_each (struct node_peer, peer, &node->peer_list, in_peers)
            peer->copies = (struct node_copies_told){0};
    node->state.copies->asked = node->now;
    node_send_each(node, TO_REACHABLE, &ask);
}

/* `part` of `whole` when that is `all`. */
static uint64_t copies_scale(uint64_t part, uint64_t whole, uint64_t all)
{
    return whole == 0 || whole == all ? part : part / whole * all + part % whole * all / whole;
}

/* The ratio of the keys that have a reachable copy to those that have none. */
struct copies_ratio {
    uint64_t live, lost;
};

/* Adds the estimated keys of one replica class, using this peer's partitions as a sample. Returns
 * false if the class has partitions but this peer counts none of them. */
static bool copies_weigh(struct node *node, unsigned class, struct copies_ratio *ratio)
{
    uint32_t first = place_class_first(node->place, class);
    uint32_t end = first + place_class_count(node->place, class);
    uint64_t keys = 0, sampled = 0, live = 0, lost = 0;

    for (uint32_t p = first; p < end; p++) {
        struct place_owners owners;
        bool is_live = false;

        if (!place_is_ours(node->place, p))
            continue;
        owners = place_owners(node->place, p);
        for (uint8_t i = 0; i < owners.base_count && !is_live; i++)
            is_live = node_peer_is_up(node, owners.peers[i].id8) &&
                      !node_available_lacks(node, owners.peers[i].id8, p);
        live += is_live;
        lost += !is_live && owners.base_count + owners.gone_count > 0;
        if (copies_level(node->state.copies, p) != 0) {
            keys += copies_keys(node, p);
            sampled++;
        }
    }
    ratio->live += copies_scale(keys, sampled, live);
    ratio->lost += copies_scale(keys, sampled, lost);
    return sampled > 0 || live + lost == 0;
}

/* Replica classes differ in their keys per partition, so each is estimated separately. Without a
 * sample of each class, all partitions are assumed to be equally full. */
static struct copies_ratio copies_ratio(struct node *node)
{
    struct copies_ratio even = {node->state.copies->live, node->state.copies->lost}, weighed = {0};
    const struct place *place = node->place;

    if (even.lost == 0 || !place_has_classes(place) || !node_is_counted(node) ||
        node->is_recovering)
        return even;
    for (unsigned i = 0; i <= place_partition_class(place, place_partition_count(place) - 1); i++)
        if (!copies_weigh(node, i, &weighed))
            return even;
    return weighed.live > 0 ? weighed : even;
}

/* Subtracts the entries of the audit log. Their levels are unknown, so the largest loses them. */
static void copies_skip_audit(struct node *node, struct node_copies_told *sum)
{
    uint32_t replicas = node_spaces_replicas(node, slice_text(AUDIT_NAMESPACE));
    uint64_t entries = node_spaces_once(node, sum->audit, replicas);
    uint64_t *most = sum->keys;

    for (unsigned i = 0; i < COPIES_LEVELS; i++)
        most = sum->keys[i] > *most ? &sum->keys[i] : most;
    *most -= entries < *most ? entries : *most;
}

/* Adds what the others told last to what we speak for. */
static struct node_copies_told copies_sum(struct node *node)
{
    struct node_copies_told sum = copies_own(node);

    list_each (const struct node_peer, peer, &node->peer_list, in_peers) {
        if (peer->copies.basis != sum.basis || !node_peer_is_reachable(node, peer->id8))
            continue;
        sum.partitions += peer->copies.partitions;
        sum.audit += peer->copies.audit;
        for (unsigned i = 0; i < COPIES_LEVELS; i++)
            sum.keys[i] += peer->copies.keys[i];
    }
    if (sum.audit > 0)
        copies_skip_audit(node, &sum);
    return sum;
}

/* Returns the number of keys, of which `counted` are counted. The last complete count is used if it
 * is recent, or if partitions are lost and this peer's own keys suggest no change since. Otherwise
 * the rest is estimated. */
static uint64_t copies_total(struct node *node, uint64_t counted, uint32_t partitions,
                             struct copies_ratio ratio)
{
    struct node_copies *copies = node->state.copies;
    uint64_t own = node->keys - sync_dead_total(node->sync);
    bool is_late =
        (copies->lost == 0 || own != copies->own) && node->now - copies->known > KNOWN_US;

    if (partitions == copies->live && copies->lost == 0) {
        copies->total = counted;
        copies->own = own;
        copies->known = node->now;
    } else if (copies->known == 0 || is_late || copies->total < counted) {
        return copies_scale(copies_scale(counted, partitions, copies->live), ratio.live,
                            ratio.live + ratio.lost);
    }
    return copies->total;
}

void node_copies_show(struct node *node, struct result_copies *shown)
{
    uint64_t *const levels[] = {&shown->full, &shown->fewer, &shown->single};
    const struct node_copies *copies = node->state.copies;
    uint64_t counted = 0, live, rest;
    struct node_copies_told sum;
    struct copies_ratio ratio;
    unsigned most = 0;

    if (node->phase != NODE_OPEN || !node->place)
        return;
    node_copies_follow(node);
    copies_ask(node);
    sum = copies_sum(node);
    for (unsigned i = 0; i < COPIES_LEVELS; i++) {
        counted += sum.keys[i];
        most = sum.keys[i] > sum.keys[most] ? i : most;
    }
    ratio = copies_ratio(node);
    rest = copies_total(node, counted, sum.partitions, ratio);
    live = sum.partitions == copies->live ? counted
                                          : copies_scale(rest, ratio.live + ratio.lost, ratio.live);
    for (unsigned i = 0; i < COPIES_LEVELS; i++) {
        uint64_t keys = copies_scale(sum.keys[i], counted, live);

        *levels[i] = keys;
        rest -= keys;
    }
    *(copies->lost > 0 ? &shown->none : levels[most]) += rest;
    shown->is_about = sum.partitions != copies->live || copies->lost > 0;
}

void node_copies_message(struct node *node, uint64_t peer, const struct message_mesh *mesh)
{
    struct message reply = {.kind = MESSAGE_MESH, .mesh = {.is_reply = 1, .about = MESH_KEYS}};
    struct reader in = reader_over(mesh->facts);
    struct node_peer *known = node_peer(node, peer);
    struct writer out = writer_local(FACTS_SIZE + 8);
    struct node_copies_told told;

    if (node->phase != NODE_OPEN || !node->place || !known)
        return;
    if (mesh->is_reply) {
        told = (struct node_copies_told){.basis = mesh->basis, .partitions = read_u32(&in)};
        for (unsigned i = 0; i < COPIES_LEVELS; i++)
            told.keys[i] = read_u64(&in);
        told.audit = reader_left(&in) > 0 ? read_u64(&in) : 0;
        if (!in.is_bad)
            known->copies = told;
        return;
    }
    node_copies_follow(node);
    told = copies_own(node);
    write_u32(&out, told.partitions);
    for (unsigned i = 0; i < COPIES_LEVELS; i++)
        write_u64(&out, told.keys[i]);
    if (told.audit > 0)
        write_u64(&out, told.audit);
    reply.mesh.basis = told.basis;
    reply.mesh.facts = writer_done(&out);
    (void)node_send_plain(node, peer, &reply);
}

const struct node_subsystem node_copies_subsystem = {.state_size = sizeof(struct node_copies)};
