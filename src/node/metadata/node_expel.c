/* node_expel.c: peers whose key no member talks to any more
 * (docs/internals/security.md#api-tokens): lost, stolen or copied machines. An id is the hash of a
 * public key, so it stands in the list of tokens as a revoked one that permits nothing: that list
 * is with every peer, on every disk, and only grows.
 *
 *   operator -- DELETE /v1/members/{id}?revoke=true --> any peer
 *     tells everybody, the expelled peer as well: it stops, and does not start again
 *     revokes the admin token that `gossamer init` or `join` has put on that machine
 *     gives its place up (GONE): others make its copies anew (node_forget.c)
 *
 * The machine still has the cluster's key, with which it could come under another id: that key is
 * to be rotated as well. */
#include "node_metadata_impl.h"
#include "rebalance/node_move.h"

#include "text.h"

/* Returns whether the host in the name admin@HOST of a token gives a peer this name by default. */
static bool expel_is_named(const struct token *token, const struct label *name)
{
    struct slice host = slice_of(token->name, token->name_size);

    return slice_equal(text_split(&host, '@'), slice_text("admin")) && name->size > 0 &&
           service_name_compare(text_split(&host, '.'), label_slice(name)) == 0;
}

/* Revokes the admin token on a machine's disk. A token that records no machine, or one that is no
 * longer a member, is recognized by its name. */
static void expel_tokens(struct node *node, uint64_t id8)
{
    const struct swim_view *view = swim_find(node->swim, id8);
    const struct place_record *record = place_find(node->place, id8);

    for (uint32_t i = 0; i < tokens_count(node->tokens); i++) {
        const struct token *token = tokens_at(node->tokens, i);
        const struct place_record *own = place_find(node->place, token->machine);
        bool is_named = (view && expel_is_named(token, &view->record->name)) ||
                        (record && expel_is_named(token, &record->host));

        if (token->machine == id8 ||
            (is_named && (!own || own->state == PLACE_OUT || own->state == PLACE_GONE)))
            (void)node_tokens_advance(node, token, TOKEN_REVOKED, 0);
    }
}

enum status node_expel(struct node *node, const struct node_id *id)
{
    struct token token = {.made_ms = node->wall_ms, .is_revoked = true, .is_released = true};
    struct message message;
    uint64_t id8 = id_prefix(id);

    if (!node->place || node->phase != NODE_OPEN)
        return STATUS_NOT_READY;
    if (id8 == node->self)
        return STATUS_CONFLICT;
    if (!swim_find(node->swim, id8) && !place_find(node->place, id8))
        return STATUS_MISSING;
    if (tokens_count(node->tokens) >= TOKENS_MAX)
        return STATUS_FULL;
    expel_tokens(node, id8);
    memcpy(token.hash, id->bytes, NODE_ID_SIZE);
    message = node_replicated_message(node, SUBSYSTEM_TOKENS, &token);
    node_send_all(node, &message); /* first, or it would not hear of it */
    node_replicated_receive(node, node->self, &(struct frame){0}, &message.entry);
    node_expel_watch(node);
    return STATUS_OK;
}

/* The list of tokens has something new, or was read at the start. */
void node_expel_learned(struct node *node, uint64_t id8)
{
    if (!node_is_expelled(node, id8))
        return;
    node_trace(node, TRACE_EXPELLED, id8, 0, 0);
    if (id8 == node->self)
        effects_push(node->fx, EFFECT_STOP)->stop.reason = STATUS_EXPELLED;
}

void node_expel_watch(struct node *node)
{
    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if (record->state != PLACE_OUT && record->state != PLACE_GONE && id8 != node->self &&
            node_is_expelled(node, id8))
            node_forget_put(node, id8, true);
    }
}
