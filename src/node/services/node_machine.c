/* node_machine.c: draining this peer. It keeps announcing that, so that all peers agree to use
 * another sequencer. The instances that were drained with it resume when it stops draining, which a
 * restart also causes. */
#include "node_service_impl.h"

enum { SENDER_DRAINS = 1, SENDER_SERVES = 2 };

static void machine_announce(struct node *node)
{
    if (node->swim && node_is_booted(node))
        node_send_all(node, &(struct message){.kind = MESSAGE_DRAIN,
                                              .drain.sender = node->is_draining ? SENDER_DRAINS
                                                                                : SENDER_SERVES});
}

void node_machine_drain(struct node *node, bool is_draining)
{
    node->is_draining = is_draining;
    machine_announce(node);
}

void node_machine_message(struct node *node, uint64_t peer, const struct message_drain *message)
{
    node_peer_note_draining(node, peer, message->sender == SENDER_DRAINS);
}

/* Returns an instance of this peer that was drained with it, or NULL. */
static const struct catalog_instance *machine_find_drained(const struct node *node)
{
    catalog_each (instance, node->catalog)
        if (instance->home == node->self && instance->flags & SERVICE_DRAINING &&
            slice_equal(instance->reason, slice_text(DRAINED_WITH_PEER)))
            return instance;
    return NULL;
}

static void machine_tick(struct node *node)
{
    const struct catalog_instance *instance;

    if (node->is_draining)
        machine_announce(node);
    else if (node_is_ready(node) && node_knows_services(node))
        while ((instance = machine_find_drained(node)) &&
               node_services_resume(node, instance) == STATUS_OK) {
        }
}

static void machine_show(struct node *node, struct result_cluster *status)
{
    list_each (struct node_peer, peer, &node->peer_list, in_peers)
        status->others_draining += peer->draining_until > node->now;
}

const struct node_subsystem node_machine_subsystem = {.tick = machine_tick, .show = machine_show};
