/* sim_edge_order.c: Redis clients in an eventual namespace. Writers send pipelines that each set a
 * group of new keys. Readers get the keys of the newest group, from the last one to the first.
 *
 *   F3  a client that has seen one write of a pipeline also sees the earlier ones, unless they fail
 */
#include "sim_edge.h"

#define ORDER_KEYS 6u

struct order_state {
    struct {
        uint32_t stored;  /* writes that were acknowledged */
        bool is_reversed; /* a client has seen a write, and then missed an earlier one */
    } groups[FRONT_IDS_MAX];
    uint32_t count;
    bool has_seen[FRONT_CLIENTS_MAX]; /* a key of the group that the client is reading */
};

static void order_check(struct front_client *client, uint32_t id)
{
    const struct order_state *order = client->state;

    if (order->groups[id].is_reversed && order->groups[id].stored == ORDER_KEYS)
        sim_fail(client->front->sim, "F3: the writes of pipeline %u were seen out of order", id);
}

static void order_on_write(struct front_client *client, uint32_t id,
                           const struct front_reply *reply)
{
    struct order_state *order = client->state;

    order->groups[id].stored += reply->outcome == FRONT_DONE;
    client->successes += reply->outcome == FRONT_DONE;
    order_check(client, id);
}

static void order_on_read(struct front_client *client, uint32_t id, const struct front_reply *reply)
{
    struct order_state *order = client->state;

    if (reply->outcome != FRONT_DONE)
        return;
    if (front_number(reply->value) != 0)
        order->has_seen[client->index] = true;
    else if (order->has_seen[client->index])
        order->groups[id].is_reversed = true;
    order_check(client, id);
}

static void order_next(struct front_client *client)
{
    struct order_state *order = client->state;
    bool is_writer = client->rank < 2;

    order->count += is_writer;
    order->has_seen[client->index] = false;
    ensure(order->count < FRONT_IDS_MAX);
    front_resp(client, FRONT_IGNORE, "SELECT eventual");
    for (uint32_t i = 0; i < ORDER_KEYS; i++)
        if (is_writer)
            front_resp(client, FRONT_ON(order_on_write, order->count), "SET o%u.%u 1", order->count,
                       i);
        else
            front_resp(client, FRONT_ON(order_on_read, order->count), "GET o%u.%u", order->count,
                       ORDER_KEYS - 1 - i);
}

const struct front_workload FRONT_ORDER = {"order", FRONT_RESP, sizeof(struct order_state),
                                           order_next, NULL};
