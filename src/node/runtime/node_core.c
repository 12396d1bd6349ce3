/* node_core.c: what every file of the room needs: who this node is, trace points, stamps, where a
 * key belongs. */
#include "node_core_impl.h"

void node_trace(struct node *node, enum trace_code code, uint64_t a, uint64_t b, uint64_t c)
{
    struct result_event event = {.code = code, .wall_ms = node->wall_ms, .numbers = {a, b, c}};

    trace_point(&node->ports.trace, code, a, b, c);
    if (trace_level_of(code) <= LEVEL_INFO)
        node_call_hooks(traced, node, &event);
}

uint64_t node_random(struct node *node)
{
    uint64_t value;

    node->ports.entropy.fill(node->ports.entropy.context, &value, sizeof(value));
    return value;
}

void node_map_init(struct node *node, struct map *map, uint32_t capacity)
{
    map_init(map, capacity, node->state.io->map_seed);
}

uint64_t node_stamp(struct node *node)
{
    return crdt_clock_next(&node->clock, node->wall_ms, 0);
}

const struct node_id *node_self(const struct node *node)
{
    return &node->config.identity->id;
}

uint64_t node_digest(const struct node *node)
{
    return swim_digest(node->swim);
}

uint64_t node_layout(const struct node *node)
{
    return node->place ? place_layout(node->place) : 0;
}

uint32_t node_partition_of(const struct node *node, struct slice ns, struct slice key)
{
    ensure(node->place != NULL);
    return place_partition(node->place, node_key_prefix(node, ns, key));
}

struct slice node_row_key(const struct node *node, struct slice ns, struct slice key, uint8_t *into)
{
    return store_key_obj(node_key_prefix(node, ns, key), ns, key, into);
}

uint64_t node_founding_sum(const struct founding_record *record)
{
    struct writer out = writer_local(256);
    uint8_t key[HASH_SEED_SIZE] = {0};

    if (wire_founding_encode(record, &out) != STATUS_OK)
        return 0;
    return hash_sip64(key, out.data, out.size);
}

uint64_t node_founding_hash(const struct node *node)
{
    return node->is_founded ? node_founding_sum(&node->founding) : 0;
}

bool node_is_expelled(const struct node *node, uint64_t id8)
{
    const struct token *token = tokens_find_id(node->tokens, id8);

    return token && token->is_revoked && token->scopes == 0;
}

bool node_is_alive_at(const struct node *node, const struct address *address)
{
    swim_each (view, node->swim)
        if (view->rank == RANK_ALIVE && address_equal(&view->address, address))
            return true;
    return false;
}

bool node_is_guest(const struct node *node)
{
    return node->keyring.ticket.uses > 0;
}

uint64_t node_wall_ms(const struct node *node)
{
    return node->wall_ms;
}

const struct seal_keyring *node_keyring(const struct node *node)
{
    return &node->keyring;
}

const struct catalog *node_catalog(const struct node *node)
{
    return node->catalog;
}

const struct tokens *node_tokens(const struct node *node)
{
    return node->tokens;
}
