/* node_atomic.c: writes of several rows that take effect at one instant
 * (docs/internals/transactions.md#local-batches).
 *
 * The store commits the rows of one effect atomically, but that does not isolate them. A condition
 * sees a row as soon as it is queued, the store shows it after the commit, and the row cache
 * only when the core has learned of the commit. Tasks therefore wait for these rows, as they
 * do for a cold row, until the write has finished. */
#include "node_core_impl.h"

void node_atomic_join(struct node *node, uint32_t first, bool is_isolated)
{
    struct effects *fx = node->fx;
    struct effect joined = {.kind = EFFECT_WRITE};
    uint64_t *link = &joined.write.write;
    uint32_t kept = first;
    struct store_row *rows;

    for (uint32_t i = first; i < fx->count; i++)
        if (fx->items[i].kind == EFFECT_WRITE)
            joined.write.count += fx->items[i].write.count;
    ensure(joined.write.count > 0);
    joined.write.rows = rows = effects_alloc(fx, joined.write.count * sizeof(*rows));
    for (uint32_t i = first; i < fx->count; i++) {
        const struct effect *effect = &fx->items[i];
        struct node_write *write;

        if (effect->kind != EFFECT_WRITE) {
            fx->items[kept++] = *effect;
            continue;
        }
        memcpy(rows, effect->write.rows, effect->write.count * sizeof(*rows));
        rows += effect->write.count;
        write = pool_at(&node->writes, (uint32_t)effect->write.write);
        write->is_joined = true;
        write->is_isolated = is_isolated;
        *link = write->ticket;
        link = &write->next_joined;
    }
    fx->items[kept] = joined;
    fx->count = kept + 1;
    node->state.io->atomic_writes++;
}

const struct node_write *node_row_write(const struct node *node, struct slice row_key)
{
    uint64_t newest = store_pending_write(node->pending, row_key);

    return newest != 0 ? pool_at(&node->writes, (uint32_t)newest) : NULL;
}

bool node_atomic_holds(const struct node *node, struct slice row_key)
{
    const struct node_write *write =
        node->state.io->atomic_writes > 0 ? node_row_write(node, row_key) : NULL;

    return write && write->is_isolated;
}

void node_atomic_end(struct node *node)
{
    struct list waiters;

    node->state.io->atomic_writes--;
    list_take_all(&waiters, &node->state.io->atomic_waiters);
    list_drain (struct node_task, task, &waiters, in_load)
        node_task_load(node, task);
}
