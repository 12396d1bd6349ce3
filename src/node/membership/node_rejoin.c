/* node_rejoin.c: begins again with what gossip has told: a peer whose view of the others
 * is in doubt forgets all members and joins anew, through those it has just known alive and through
 * its seeds. What it is and holds stays: identity, founding, placement list, rows. Others notice
 * nothing: it is in the same life, and they tell it of members that are dead. */
#include <stdlib.h>

#include "node_membership_impl.h"

#define JOIN_REMEMBERED_MAX 8 /* remembered addresses that are dialled at once */

enum status node_rejoin(struct node *node)
{
    struct address known[NODE_SEED_ADDRESSES_MAX];
    struct event seeds = {.kind = EVENT_SEEDS, .seeds = {.addresses = known}};

    if (node->phase != NODE_OPEN || !node->is_founded)
        return STATUS_NOT_READY;
    swim_each (view, node->swim)
        if (view->rank <= RANK_SUSPECT && id_prefix(&view->id) != node->self &&
            seeds.seeds.count < NODE_SEED_ADDRESSES_MAX)
            known[seeds.seeds.count++] = view->address;
    if (seeds.seeds.count == 0 && node->state.join->seeds_text[0] == 0)
        return STATUS_CONFLICT; /* nobody would tell us of the others */
    node_trace(node, TRACE_REJOINING, seeds.seeds.count, 0, 0);
    swim_forget(node->swim);
    node->is_joined = false;
    node->state.join->round = 0;
    if (seeds.seeds.count > 0)
        node_join_seeds(node, &seeds);
    else
        node_join_start(node);
    return STATUS_OK;
}

/* The addresses in an invite of our own cluster. A peer that belongs to one keeps to it: what
 * admits a newcomer to another is for one that has neither founded nor joined. */
static enum status join_invited(const struct node *node, struct slice token, char *seeds)
{
    struct seal_keyring guest;
    enum status status = seal_invite_read(token, &guest, seeds);

    if (status != STATUS_OK)
        return status;
    if (memcmp(guest.cluster_id, node->keyring.cluster_id, CLUSTER_ID_SIZE) != 0)
        status = STATUS_FOREIGN;
    seal_keyring_wipe(&guest);
    return status;
}

static uint32_t join_remembered_count(const struct node_join *join)
{
    return (uint32_t)instant_min(join->remembered_count, NODE_SEED_ADDRESSES_MAX);
}

void node_join_remember(struct node *node, const struct address *address)
{
    struct node_join *join = node->state.join;

    for (uint32_t i = 0; i < join_remembered_count(join); i++)
        if (address_equal(&join->remembered[i], address))
            return;
    join->remembered[join->remembered_count++ % NODE_SEED_ADDRESSES_MAX] = *address;
}

/* Dials some of the addresses that members had at the start or when they died, and sends a JOIN to
 * whichever peer answers: machines may have come back with each other's addresses. */
void node_join_remembered(struct node *node)
{
    struct node_join *join = node->state.join;
    uint32_t count = join_remembered_count(join), dialled = 0;

    for (uint32_t i = 0; i < count && dialled < JOIN_REMEMBERED_MAX; i++) {
        const struct address *address = &join->remembered[join->remembered_at++ % count];
        struct node_link *link;

        if (address_equal(address, &node->config.addresses[0]) ||
            (node->is_joined && node_is_alive_at(node, address)) ||
            !(link = node_link_dial(node, address)))
            continue;
        link->is_remembered = true;
        dialled++;
    }
    if (dialled > 0)
        node_join_later(node);
}

/* The seeds of an earlier start stand in for those that nobody gave us: whoever came with an invite
 * is told of none later, and a name in it may lead to where the others are by now. */
void node_join_keep(struct node *node, struct slice key, struct slice seeds)
{
    char *text = node->state.join->seeds_text[0] == 0 ? calloc(1, seeds.size + 1) : NULL;

    (void)key;
    if (!text)
        return;
    memcpy(text, seeds.data, seeds.size);
    free(node->state.join->seeds_text);
    node->state.join->seeds_text = text;
    node->state.join->are_seeds_kept = true;
}

/* Has other seeds from now on, comma separated or those of an invite, and goes looking for them. */
enum status node_join_through(struct node *node, struct slice seeds)
{
    char invited[SEAL_INVITE_SEEDS_MAX + 1], *text;
    enum status status = STATUS_OK;

    if (seal_invite_is(seeds)) {
        status = join_invited(node, seeds, invited);
        seeds = slice_text(status == STATUS_OK ? invited : "");
    }
    text = status == STATUS_OK ? calloc(1, seeds.size + 1) : NULL;
    if (!text)
        return status == STATUS_OK ? STATUS_MEMORY : status;
    memcpy(text, seeds.data, seeds.size);
    free(node->state.join->seeds_text);
    node->state.join->seeds_text = text;
    node->state.join->are_seeds_kept = false;
    node->state.join->round = 0;
    node_join_start(node);
    return STATUS_OK;
}
