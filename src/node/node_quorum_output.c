/* node_quorum_output.c: passes the outputs of quorum to the folders. Requests are sent at once, and
 * everything else is deferred. */
#include "node_room.h"
#include "hint/node_hint.h"
#include "paxos/node_strong.h"

static void quorum_output(struct node *node, const void *deferred)
{
    const struct quorum_output *fact = deferred;

    struct node_task *task = node_task_find(node, fact->id);

    switch (fact->kind) {
    case QUORUM_DONE:
        if (task)
            node_task_call(task, answered, node, task, fact);
        break;
    case QUORUM_SEND_LIST:
        node_list_send(node, fact);
        break;
    case QUORUM_SEND_SCAN:
        node_scan_send(node, fact);
        break;
    case QUORUM_REPAIR_LOCAL:
        node_repair_local(node, fact);
        break;
    case QUORUM_SPREAD:
        node_strong_spread(node, fact);
        break;
    case QUORUM_SEND_PUT:
    case QUORUM_SEND_GET:
        break;
    }
}

void node_quorum_emit(void *context, const struct quorum_output *output)
{
    struct node *node = context;
    struct quorum_output *fact;

    if (output->kind == QUORUM_SEND_PUT || output->kind == QUORUM_SEND_GET) {
        node_quorum_send(node, output);
        return;
    }
    if (output->kind == QUORUM_SPREAD &&
        !output->is_awaited) { /* of every write, and mostly empty */
        if (!node_space_is_strong(node, output->ns, output->key)) /* comparing finds those */
            node_hint_spread(node, output);
        return;
    }
    fact = node_defer(node, quorum_output, sizeof(*fact));
    *fact = *output;
    fact->ns = effects_copy(node->fx, output->ns);
    fact->key = effects_copy(node->fx, output->key);
    if (output->holder)
        effects_hold_blob(node->fx, blob_take(output->holder));
    else
        fact->object = effects_copy(node->fx, output->object);
    fact->prefix = effects_copy(node->fx, output->prefix);
    fact->after = effects_copy(node->fx, output->after);
    fact->from = effects_copy(node->fx, output->from);
    fact->until = effects_copy(node->fx, output->until);
    fact->reach = effects_copy(node->fx, output->reach);
    fact->roles =
        effects_copy_items(node->fx, output->roles, output->role_count * sizeof(*output->roles));
    if (output->apart)
        fact->apart = effects_copy_items(node->fx, output->apart, output->item_count / 8 + 1);

    if (!output->items)
        return;

    struct quorum_item *items =
        effects_copy_items(node->fx, output->items, output->item_count * sizeof(*output->items));

    for (uint32_t i = 0; i < output->item_count; i++) {
        items[i].key = effects_copy(node->fx, items[i].key);
        items[i].winner.meta = effects_copy(node->fx, items[i].winner.meta);
    }
    fact->items = items;
}
