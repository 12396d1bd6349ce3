/* node_subsystem.c: allocates the subsystems, finds their hooks and runs their timers. */
#include <stdlib.h>

#include "node_core_impl.h"

static void subsystem_due(struct node *node, struct node_timer *timer)
{
    node->hooks->table[timer - node->hooks->timers]->timer(node);
}

static void subsystems_index(struct node_hooks *hooks)
{
    for (size_t member = 0; member < SUBSYSTEM_MEMBERS; member++) {
        const struct node_subsystem **user = hooks->users[member];

        for (unsigned i = 0; i < SUBSYSTEM_COUNT; i++) {
            uintptr_t word;

            memcpy(&word, (const char *)hooks->table[i] + member * sizeof(word), sizeof(word));
            if (word != 0)
                *user++ = hooks->table[i];
        }
    }
}

bool node_subsystems_open(struct node *node, const struct node_subsystem *const *table)
{
    struct node_hooks *hooks = calloc(1, sizeof(*hooks));

    for (unsigned i = 0; hooks && i < SUBSYSTEM_COUNT; i++) {
        hooks->timers[i].fire = subsystem_due;
        if (table[i]->state_size > 0 && !(node->state.all[i] = calloc(1, table[i]->state_size))) {
            free(hooks);
            return false;
        }
    }
    if (!hooks)
        return false;
    hooks->table = table;
    subsystems_index(hooks);
    node->hooks = hooks;
    for (; hooks->opened < SUBSYSTEM_COUNT; hooks->opened++)
        if (table[hooks->opened]->open && !table[hooks->opened]->open(node))
            return false;
    return true;
}

void node_subsystems_close(struct node *node)
{
    for (unsigned i = node->hooks ? node->hooks->opened + (node->hooks->opened < SUBSYSTEM_COUNT)
                                  : 0;
         i-- > 0;)
        if (node->hooks->table[i]->close)
            node->hooks->table[i]->close(node);
    for (unsigned i = 0; i < SUBSYSTEM_COUNT; i++)
        free(node->state.all[i]);
    free(node->hooks);
}

void node_wake(struct node *node, enum subsystem subsystem, instant when)
{
    heap_set(&node->timers, &node->hooks->timers[subsystem].in_timers, when);
}

bool node_is_waking(const struct node *node, enum subsystem subsystem)
{
    return node->hooks->timers[subsystem].in_timers.place != 0;
}

void node_wake_by(struct node *node, enum subsystem subsystem, instant when)
{
    if (!node_is_waking(node, subsystem) || when < node->hooks->timers[subsystem].in_timers.when)
        node_wake(node, subsystem, when);
}

bool node_gc_is_delayed(struct node *node, enum gc_step step, uint32_t partition, uint64_t peer)
{
    node_each_hook (node, delays_gc, it)
        if ((*it)->delays_gc(node, step, partition, peer))
            return true;
    return false;
}

bool node_row_is_kept(struct node *node, struct slice row_key, const struct crdt_object *object)
{
    node_each_hook (node, keeps_row, it)
        if ((*it)->keeps_row(node, row_key, object))
            return true;
    return false;
}

/* --- deferred outputs, in the arena of the step */

struct node_deferred {
    struct list link; /* the state is the head of the list */
    void (*handle)(struct node *node, const void *output);
    void *output;
};

void *node_defer(struct node *node, void (*handle)(struct node *node, const void *output),
                 size_t size)
{
    struct node_deferred *item = effects_alloc(node->fx, sizeof(*item));

    item->handle = handle;
    list_push_back(&node->state.deferred->link, &item->link);
    return item->output = effects_alloc(node->fx, size);
}

void node_run_deferred(struct node *node)
{
    list_drain (const struct node_deferred, item, &node->state.deferred->link, link)
        item->handle(node, item->output);
}

static bool deferred_open(struct node *node)
{
    list_init(&node->state.deferred->link);
    return true;
}

const struct node_subsystem node_deferred_subsystem = {.state_size = sizeof(struct node_deferred),
                                                       .open = deferred_open};
