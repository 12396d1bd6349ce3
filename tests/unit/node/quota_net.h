/* quota_net.h: what the tests of quotas share: setting one, filling a namespace, and adding up what
 * peers hold from the rows themselves. */
#ifndef TEST_NODE_QUOTA_NET_H
#define TEST_NODE_QUOTA_NET_H

#include "net.h"
#include "room.h"

/* Gives namespace "n" a quota; 0 takes it away. */
static inline void quota_set(struct net *net, unsigned index, uint64_t bytes)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("n"),
                    .space.settings = {.set = bytes ? SPACE_QUOTA : 0, .quota = bytes}};

    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
}

/* Writes `size` bytes to a key. */
static inline enum status quota_put(struct net *net, unsigned index, const char *key, size_t size)
{
    static char body[4096];

    assert_true(size < sizeof(body));
    memset(body, 'x', size);
    body[size] = 0;
    return net_put(net, index, key, body)->status;
}

static inline const struct node_quota *quota_at(struct net *net, unsigned index)
{
    const struct node_quota *quota = node_quota_of(net->peers[index].node, slice_text("n"));

    assert_non_null(quota);
    return quota;
}

/* All that a peer holds of the namespace, its own part or not. */
static inline uint64_t quota_held(struct net *net, unsigned index)
{
    const struct node_quota *quota = quota_at(net, index);
    uint64_t held = 0;

    for (uint32_t p = 0; p < place_partition_max(net->peers[index].node->place); p++)
        held += quota->bytes[p];
    return held;
}

#endif
