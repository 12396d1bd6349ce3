/* swim_cell.c: the view gets narrower when a cell has split, wider when two have merged. Those who
 * are outside leave the table without a word: nobody holds them for dead, they are another cell's
 * to watch. Who comes in is learned as any newcomer is. */
#include "swim_private.h"

/* Fills the slot with the last one. */
static void cell_move(struct swim *swim, uint32_t slot)
{
    uint32_t last = swim->count - 1;
    struct swim_suspicion *suspicion = &swim->suspicions[last];
    bool is_due = suspicion->in_due.place != 0;
    instant when = suspicion->in_due.when;

    if (slot == last)
        return;
    heap_remove(&swim->due, &suspicion->in_due);
    swim->members[slot] = swim->members[last];
    swim->colds[slot] = swim->colds[last];
    swim->suspicions[slot] = *suspicion;
    swim->suspicions[slot].in_due = (struct heap_node){0};
    if (is_due)
        heap_set(&swim->due, &swim->suspicions[slot].in_due, when);
}

static void cell_remove(struct swim *swim, uint32_t slot)
{
    const struct swim_member *member = &swim->members[slot];

    swim_suspect_end(swim, slot);
    swim->live -= swim_is_live(member);
    if (swim->is_seeded)
        swim->digest -= swim_digest_row(swim, member);
    cell_move(swim, slot);
    swim->count--;
    swim->colds[swim->count] = (struct swim_cold){.size = 0};
    swim->suspicions[swim->count] = (struct swim_suspicion){.count = 0};
}

/* Slots have moved: what goes by them begins anew. News that were under way and are lost are mended
 * by the digests, a probe that is lost comes again. */
static void cell_restart(struct swim *swim)
{
    uint32_t count = 0;

    for (uint32_t slot = 0; slot < swim->count; slot++)
        swim->members[slot].is_queued = swim->members[slot].is_picked = false;
    for (unsigned i = 0; i < SWIM_PROBES_MAX; i++)
        swim->probes[i].kind = PROBE_FREE;
    swim->queue_count = swim->pass_count = swim->pass_at = 0;
    for (uint32_t slot = 0; slot < swim->count; slot++) {
        uint32_t at = count++;

        for (; at > 0 && swim->members[swim->order[at - 1]].id8 > swim->members[slot].id8; at--)
            swim->order[at] = swim->order[at - 1];
        swim->order[at] = slot;
    }
}

void swim_cell(struct swim *swim, unsigned depth)
{
    uint32_t before = swim->count;

    ensure(depth <= CELL_DEPTH_MAX);
    swim->config.cell_depth = depth;
    for (uint32_t slot = 0; slot < swim->count;)
        if (slot != SWIM_SELF_SLOT && !swim_is_in_cell(swim, swim->members[slot].id8))
            cell_remove(swim, slot);
        else
            slot++;
    if (swim->count != before)
        cell_restart(swim);
}

void swim_forget(struct swim *swim)
{
    while (swim->count > 1)
        cell_remove(swim, swim->count - 1);
    cell_restart(swim);
}
