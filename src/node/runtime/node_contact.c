/* node_contact.c: peers that the overlay knows and our view does not: where they are, one of them
 * by chance, and the lookup for ourselves. */
#include "node_core_impl.h"

unsigned node_overlay_unpack(struct slice packed, struct contact *contacts, unsigned max)
{
    struct reader in = reader_over(packed);
    unsigned count = 0;

    while (count < max && reader_left(&in) > 0) {
        wire_contact_read(&in, &contacts[count]);
        if (in.is_bad)
            break;
        count++;
    }
    return count;
}

void node_overlay_seek(struct node *node, struct slice packed)
{
    struct contact contacts[KAD_K];
    struct kad_request request = {.lookup = NODE_LOOKUP_JOIN,
                                  .target = *node_self(node),
                                  .seeds = contacts,
                                  .seed_count = node_overlay_unpack(packed, contacts, KAD_K)};

    if (kad_lookup(node->kad, node->now, &request) != STATUS_OK)
        return; /* alone, or one runs already: both are fine */
}

bool node_overlay_remember(struct node *node, const struct contact *contact)
{
    struct node_peer *peer = node_peer(node, id_prefix(&contact->id));

    if (!peer || seal_peer_add(node->seal, contact->public_key) != STATUS_OK)
        return false;
    peer->address = contact->address;
    return true;
}

uint64_t node_overlay_outside(struct node *node, unsigned bucket)
{
    unsigned count = kad_bucket_count(node->kad, bucket);
    const struct contact *contact;

    if (count == 0)
        return 0;
    contact = kad_bucket_at(node->kad, bucket, (unsigned)prng_below(&node->prng, count));
    return node_overlay_remember(node, contact) ? id_prefix(&contact->id) : 0;
}

bool node_is_other_cell(const struct node *node, uint64_t id8)
{
    return id8_prefix(id8, node->self) < node_cell_view(node);
}

void node_cell_contact_failed(struct node *node, unsigned bucket)
{
    unsigned count = kad_bucket_count(node->kad, bucket);
    unsigned at = count > 0 ? (unsigned)prng_below(&node->prng, count) : 0;
    uint64_t *id8 = &node->cells.contacts[bucket];

    for (unsigned i = 0; i < count; i++) /* take turns, so that each is tried in the end */
        if (id_prefix(&kad_bucket_at(node->kad, bucket, i)->id) == *id8)
            at = (i + 1) % count;
    *id8 = 0;
    if (count > 0 && node_overlay_remember(node, kad_bucket_at(node->kad, bucket, at)))
        *id8 = id_prefix(&kad_bucket_at(node->kad, bucket, at)->id);
    node->cells.is_contact_new[bucket] = *id8 != 0;
}

uint64_t node_cell_contact(struct node *node, unsigned bucket)
{
    const struct node_peer *peer = node_peer(node, node->cells.contacts[bucket]);

    if (!node->cells.is_contact_new[bucket] && !(peer && peer->link))
        node_cell_contact_failed(node, bucket);
    node->cells.is_contact_new[bucket] = false;
    return node->cells.contacts[bucket];
}
