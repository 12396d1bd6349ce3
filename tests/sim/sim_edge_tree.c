/* sim_edge_tree.c: Consul clients that list and delete trees of keys. One client creates the keys
 * of a tree in their order, each after the previous one has succeeded, and then deletes the tree.
 *
 *   F23 a listing shows the first keys of the tree and no others, unless the deletion has failed */
#include "sim_edge.h"

#define TREE_KEYS 6u

struct tree_state {
    uint32_t tree, written; /* the current tree, and how many of its keys exist */
    bool is_torn[FRONT_IDS_MAX], is_excused[FRONT_IDS_MAX];
};

static void tree_on_write(struct front_client *client, uint32_t tree,
                          const struct front_reply *reply)
{
    struct tree_state *state = client->state;
    bool is_done = reply->outcome == FRONT_DONE;

    state->is_excused[tree] |= !is_done && state->written == TREE_KEYS;
    client->successes += is_done;
    if (!is_done || state->written++ == TREE_KEYS) {
        state->tree++;
        state->written = 0;
        ensure(state->tree < FRONT_IDS_MAX);
    }
}

static void tree_on_list(struct front_client *client, uint32_t tree,
                         const struct front_reply *reply)
{
    struct tree_state *state = client->state;

    client->successes += reply->outcome == FRONT_DONE;
    for (size_t i = 0; reply->outcome == FRONT_DONE && i < json_array_size(reply->value); i++) {
        const char *key = front_text(json_array_get(reply->value, i));

        state->is_torn[tree] |= (size_t)(key[strlen(key) - 1] - '0') != i;
    }
}

static void tree_next(struct front_client *client)
{
    const struct tree_state *state = client->state;
    uint32_t tree = state->tree;

    if (client->rank > 0)
        front_http(client, FRONT_ON(tree_on_list, tree), "", "GET /v1/kv/t%u/?keys", tree);
    else if (state->written < TREE_KEYS)
        front_http(client, FRONT_ON(tree_on_write, tree), "v", "PUT /v1/kv/t%u/%u", tree,
                   state->written);
    else
        front_http(client, FRONT_ON(tree_on_write, tree), "", "DELETE /v1/kv/t%u/?recurse", tree);
}

static void tree_audit(struct front_client *client)
{
    const struct tree_state *state = client->state;

    for (uint32_t tree = 0; tree <= state->tree; tree++)
        if (state->is_torn[tree] && !state->is_excused[tree])
            sim_fail(client->front->sim, "F23: a listing of tree %u has a gap", tree);
}

const struct front_workload FRONT_TREE = {"tree", FRONT_CONSUL, sizeof(struct tree_state),
                                          tree_next, tree_audit};
