/* sim_together.c: the profile `together` runs the scenarios of other profiles, with all their
 * invariants, on namespaces with placement=together. These invariants hold in any profile:
 *
 *   L14  a stored row is a committed value, so every later read sees it or a later one
 *   L15  a replica never writes an older version of a key than it has stored or collected */
#include "sim_together.h"

#include <stdlib.h>

#include "sim_strong.h"

#define DROPS 4096u

/* The latest tombstones that peers have collected, by a hash of the peer and the row key. */
struct sim_drops {
    struct together_drop {
        uint64_t hash, version;
        instant at;
    } slots[DROPS];
};

/* Scenarios choose their variants by the seed modulo small numbers, so the length is a prime. */
static const char *const SCENARIOS[] = {
    "sequencer", "frontend", "strong",   "sequencer", "history",  "frontend", "full",
    "sequencer", "resize",   "frontend", "sequencer", "query",    "strong",   "sequencer",
    "scripts",   "frontend", "evict",    "sequencer", "rollback", "watch",    "sequencer",
    "upkeep",    "frontend", "tracking", "sequencer", "locks",    "born",     "sequencer",
    "torn",      "frontend", "quota",    "sequencer", "dialogs",  "clocks",   "sequencer",
    "history",   "sequencer"};
_Static_assert(sizeof(SCENARIOS) / sizeof(*SCENARIOS) == 37, "a prime");

const char *sim_together_scenario(uint64_t seed, const char *profile)
{
    static const char PREFIX[] = "together/";

    if (!strcmp(profile, "together"))
        return SCENARIOS[seed % (sizeof(SCENARIOS) / sizeof(*SCENARIOS))];
    return !strncmp(profile, PREFIX, strlen(PREFIX)) ? profile + strlen(PREFIX) : NULL;
}

void sim_together_request(const struct sim *sim, struct op *op)
{
    struct space_settings *settings = &op->space.settings;

    if (sim->plan.is_together && op->kind == OP_SPACE_PUT && settings->set & SPACE_CONFLICT &&
        settings->conflict == CONFLICT_STRONG && settings->placement == PLACEMENT_UNSET)
        settings->placement = PLACEMENT_TOGETHER;
}

static struct together_drop *together_drop_of(struct sim *sim, const struct sim_node *peer,
                                              struct slice row_key, uint64_t *hash)
{
    if (!sim->drops)
        sim->drops = calloc(1, sizeof(*sim->drops));
    ensure(sim->drops != NULL);
    *hash = hash_sip64(sim->trace_key, row_key.data, row_key.size) + peer->index;
    return &sim->drops->slots[*hash % DROPS];
}

static bool together_is_owner(const struct sim_node *peer, struct slice ns, struct slice key)
{
    struct node_id owners[REPLICAS_MAX];
    unsigned count = node_owners(peer->node, node_partition_of(peer->node, ns, key), owners);

    while (count > 0 && !id_equal(&owners[count - 1], &peer->identity.id))
        count--;
    return count > 0;
}

static void together_check_row(struct sim *sim, struct sim_node *peer, const struct store_row *row,
                               struct slice ns, struct slice key)
{
    static struct crdt_object object;
    uint64_t hash, version, stored = 0;
    struct together_drop *drop = together_drop_of(sim, peer, row->key, &hash);
    struct slice body;

    if (sim_disk_get(peer, row->key, &object))
        stored = crdt_order_version(&object);
    if (row->is_delete) {
        if (stored && crdt_object_is_dead(&object, 0) && together_is_owner(peer, ns, key))
            *drop = (struct together_drop){hash, stored, sim->now};
        return;
    }
    if (store_record_open(STORE_OBJ, row->key, row->value, &body) != STATUS_OK ||
        crdt_object_decode(body, &object) != STATUS_OK)
        return; /* D13 has reported it */
    version = crdt_order_version(&object);
    if (drop->hash == hash && drop->version == stored)
        stored = 0; /* its deletion is on the way to the disk, and the next check applies */
    if (version < stored && !sim_rot_is_victim(sim, peer))
        sim_fail(sim, "L15: peer-%u replaces version %llx of %.*s by %llx", peer->index,
                 (unsigned long long)stored, (int)key.size, key.data, (unsigned long long)version);
    if (drop->hash == hash && drop->at > peer->wiped_at && version < drop->version &&
        !crdt_object_is_dead(&object, 0))
        sim_fail(sim, "L15: peer-%u stores version %llx of %.*s, whose tombstone it has collected",
                 peer->index, (unsigned long long)version, (int)key.size, key.data);
    if (object.value_count == 0 || crdt_object_is_dead(&object, 0))
        return;
    sim->exercised[FEATURE_TOGETHER]++;
    sim_strong_stored(sim, ns, key, &object);
    if (sim->plan.hooks.stored)
        sim->plan.hooks.stored(sim, ns, key, &object);
}

void sim_together_write(struct sim *sim, struct sim_node *peer, const struct effect *effect)
{
    if (sim->plan.has_placement_moves)
        return; /* a move also carries versions that were never chosen */
    for (uint32_t i = 0; peer->node && i < effect->write.count; i++) {
        const struct store_row *row = &effect->write.rows[i];
        uint8_t buffer[STORE_KEY_SIZE_MAX];
        struct slice ns, key;
        uint64_t prefix;

        if (row->family == STORE_OBJ &&
            store_key_split(row->key, &prefix, &ns, &key) == STATUS_OK &&
            node_is_together(peer->node, ns) && !memchr(key.data, 0, key.size) &&
            slice_equal(node_row_key(peer->node, ns, key, buffer), row->key))
            together_check_row(sim, peer, row, ns, key);
    }
}

bool sim_together_refuses(const struct sim *sim, const struct sim_batch *batch)
{
    for (uint32_t i = 0; sim->refuses_tails && i < batch->count; i++) {
        struct slice ns, key;
        uint64_t prefix;

        if (batch->rows[i].family == STORE_OBJ &&
            store_key_split(batch->rows[i].key, &prefix, &ns, &key) == STATUS_OK &&
            slice_equal(ns, slice_text(LOG_NAMESPACE)))
            return true;
    }
    return false;
}

void sim_together_close(struct sim *sim)
{
    free(sim->drops);
}
