/* node_atomic.c: joins the writes of several rows into one effect, which the store commits
 * atomically. They are not isolated: a row can be loaded while they are in flight. */
#include "node_core_impl.h"

void node_atomic_join(struct node *node, uint32_t first)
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
        *link = write->ticket;
        link = &write->next_joined;
    }
    fx->items[kept] = joined;
    fx->count = kept + 1;
}

const struct node_write *node_row_write(const struct node *node, struct slice row_key)
{
    uint64_t newest = store_pending_write(node->pending, row_key);

    return newest != 0 ? pool_at(&node->writes, (uint32_t)newest) : NULL;
}
