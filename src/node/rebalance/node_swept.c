/* node_swept.c: whether everybody has followed a change of classes
 * (docs/internals/namespaces.md#classes).
 *
 * A peer that learns of a change has rows in the partitions of before, and node_misplaced.c carries
 * them over. A copy of before that somebody still has could bring back what was deleted, and
 * collected, in the partitions of now. So nobody collects before every peer of the list has told
 * that nothing is left with it:
 *
 *   a first owner with tombstones                any peer of the placement list
 *     |--- SWEPT_ASK version ------------------------->|  knows the same changes, misplaces none
 *     |<-- SWEPT version ------------------------------|  else it is silent and asked again
 *
 * The version stands for all changes of replicas ever heard of, so it never comes back. */
#include "node_move_impl.h"

void node_classes_changed(struct node *node, const struct space_record *record, bool is_received)
{
    uint64_t version;
    uint8_t used = place_spaces_classes(node->spaces, node->place, &version);

    (void)record, (void)is_received;
    if (version == node->classes)
        return;
    node->classes = version;
    place_classes(node->place, used, version);
    place_strict(node->place, node_has_strong(node)); /* a promise holds in one layout */
    sync_use(node->sync, place_partition_count(node->place));
    sync_relayout(node->sync, place_layout(node->place));
    node_persist(node);
    node_misplaced_wake(node);
    node_move_wake(node);
    node_lack_follow(node); /* promises we lost may have mattered */
}

bool node_classes_are_settled(struct node *node)
{
    const uint64_t version = node->classes;
    struct message ask = {.kind = MESSAGE_SWEPT_ASK, .swept_ask = {.version = version}};

    if (version == 0)
        return true;
    return node_poll_all(node, POLL_SWEPT, version, &ask, &node->state.misplaced->ask_at) &&
           node_misplaced_is_clean(node);
}

void node_classes_message(struct node *node, uint64_t peer, const struct message *message)
{
    struct message swept = {.kind = MESSAGE_SWEPT, .swept = {.version = node->classes}};

    if (message->kind == MESSAGE_SWEPT) {
        node_poll_heard(node, peer, POLL_SWEPT, message->swept.version);
    } else if (message->swept_ask.version != swept.swept.version) {
        node_table_soon(node, peer);
    } else if (node->phase == NODE_OPEN && node_misplaced_is_clean(node)) {
        (void)node_send_plain(node, peer, &swept);
    }
}
