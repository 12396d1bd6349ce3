/* node_gc_agenda.c: which rows of a partition a GC round has to read, and from when
 * (docs/internals/deletion.md#finding-rows).
 *
 * The agenda of a partition lists the hash prefixes of rows that are dead or will expire. It has a
 * fixed share of the partition's rows at most. A row that does not fit sets `whole_ms`, from which
 * the next round reads the whole partition and fills the agenda again. So does whatever makes a
 * partition due without naming a row, such as a restart. */
#include <stdlib.h>

#include "node_gc_impl.h"

#define AGENDA_PART 8u
#define AGENDA_MIN 4u
#define AGENDA_MAX 128u /* 2 KiB for each partition */
#define PREFIX_MASK (UINT64_MAX << (64 - 8 * HASH_PREFIX_SIZE))

struct gc_entry {
    uint64_t prefix, due_ms;
};

static void agenda_lower(uint64_t *known, uint64_t due)
{
    if (due > 0 && (*known == 0 || due < *known))
        *known = due;
}

static void agenda_clear(struct gc_agenda *agenda)
{
    free(agenda->entries);
    *agenda = (struct gc_agenda){0};
}

/* Returns whether there is space for one more entry. */
static bool agenda_grow(struct node *node, uint32_t partition, struct gc_agenda *agenda)
{
    uint32_t capacity = agenda->capacity ? 2 * agenda->capacity : AGENDA_MIN;
    struct gc_entry *entries;

    if (agenda->count < agenda->capacity)
        return true;
    if (capacity > AGENDA_MAX ||
        (capacity > AGENDA_MIN &&
         capacity > sync_sum_get(node->sync, partition).count / AGENDA_PART))
        return false;
    entries = realloc(agenda->entries, capacity * sizeof(*entries));
    if (entries) {
        agenda->entries = entries;
        agenda->capacity = capacity;
    }
    return entries != NULL;
}

static void agenda_add(struct node *node, uint32_t partition, struct gc_entry entry)
{
    struct gc_agenda *agenda = &node->state.gc->agendas[partition];
    struct gc_entry *latest = &entry;

    if (agenda->whole_ms != 0 && agenda->whole_ms <= entry.due_ms)
        return;
    array_each (struct gc_entry, known, agenda->entries, agenda->count) {
        if (known->prefix == entry.prefix) {
            agenda_lower(&known->due_ms, entry.due_ms);
            return;
        }
        latest = known->due_ms > latest->due_ms ? known : latest;
    }
    if (agenda_grow(node, partition, agenda)) {
        agenda->entries[agenda->count++] = entry;
        return;
    }
    agenda_lower(&agenda->whole_ms, latest->due_ms);
    *latest = entry;
}

void node_gc_expiry_by(struct node *node, uint32_t partition, uint64_t due)
{
    agenda_lower(&node->state.gc->expiry.due_ms[partition], due);
}

void node_gc_due_by(struct node *node, uint64_t hash_prefix, uint64_t due)
{
    uint32_t partition;

    if (!node->state.gc || due == 0)
        return;
    partition = place_partition(node->place, hash_prefix);
    agenda_add(node, partition, (struct gc_entry){hash_prefix & PREFIX_MASK, due});
    agenda_lower(&node->state.gc->due[partition], due);
    node_gc_expiry_by(node, partition, due);
}

void node_gc_note_dead(struct node *node, uint64_t hash_prefix)
{
    if (node->state.gc)
        agenda_add(node, place_partition(node->place, hash_prefix),
                   (struct gc_entry){hash_prefix & PREFIX_MASK, 1});
}

void node_gc_due_whole(struct node *node, uint32_t partition, uint64_t due)
{
    agenda_lower(&node->state.gc->agendas[partition].whole_ms, due);
    agenda_lower(&node->state.gc->due[partition], due);
}

void node_gc_due_again(struct node *node, const struct gc_round *round)
{
    if (!round->prefixes)
        node_gc_due_whole(node, round->partition, 1);
    for (size_t at = 0; at < blob_slice(round->prefixes).size; at += HASH_PREFIX_SIZE) {
        uint8_t prefix[8] = {0};

        memcpy(prefix, round->prefixes->data + at, HASH_PREFIX_SIZE);
        node_gc_note_dead(node, bytes_load_u64(prefix));
        node->state.gc->due[round->partition] = 1;
    }
}

/* --- a round */

static int agenda_compare(const void *a, const void *b)
{
    const struct gc_entry *x = a, *y = b;

    return (x->prefix > y->prefix) - (x->prefix < y->prefix);
}

static void agenda_write_prefix(struct writer *out, uint64_t prefix)
{
    uint8_t bytes[8];

    bytes_store_u64(bytes, prefix);
    write_bytes(out, bytes, HASH_PREFIX_SIZE);
}

/* If no entry is due, the partition has dead rows that its agenda lacks. */
bool node_gc_agenda_is_whole(const struct node *node, uint32_t partition)
{
    const struct gc_agenda *agenda = &node->state.gc->agendas[partition];
    bool is_due = false;

    array_each (const struct gc_entry, entry, agenda->entries, agenda->count)
        is_due |= entry->due_ms <= node->wall_ms;
    return !is_due || (agenda->whole_ms != 0 && agenda->whole_ms <= node->wall_ms);
}

void node_gc_agenda_take(struct node *node, struct gc_round *round)
{
    struct node_gc *gc = node->state.gc;
    struct gc_agenda *agenda = &gc->agendas[round->partition];
    struct writer out = writer_local(AGENDA_MAX * HASH_PREFIX_SIZE);
    bool is_whole = node_gc_agenda_is_whole(node, round->partition);
    uint64_t next = agenda->whole_ms;
    uint32_t kept = 0;

    if (agenda->count > 0)
        qsort(agenda->entries, agenda->count, sizeof(*agenda->entries), agenda_compare);
    array_each (const struct gc_entry, entry, agenda->entries, agenda->count) {
        if (entry->due_ms <= node->wall_ms) {
            agenda_write_prefix(&out, entry->prefix);
        } else {
            agenda_lower(&next, entry->due_ms);
            agenda->entries[kept++] = *entry;
        }
    }
    agenda->count = kept;
    if (is_whole)
        next = 0;
    else
        round->prefixes = blob_keep(writer_done(&out));
    if (next == 0)
        agenda_clear(agenda);
    gc->due[round->partition] = next;
}

void node_gc_agenda_of_items(struct gc_round *round)
{
    struct writer out = writer_local(GC_ITEMS_MAX * HASH_PREFIX_SIZE);

    for (uint32_t i = 0; i < round->item_count; i++)
        if (i == 0 || (round->items[i].prefix ^ round->items[i - 1].prefix) & PREFIX_MASK)
            agenda_write_prefix(&out, round->items[i].prefix);
    /* Where many rows are asked about, reading those between them costs less than seeking. */
    if (round->item_count <= AGENDA_MAX)
        round->prefixes = blob_keep(writer_done(&out));
}

void node_gc_agendas_free(struct node *node)
{
    struct node_gc *gc = node->state.gc;

    for (uint32_t p = 0; gc->agendas && p < gc->partitions; p++)
        free(gc->agendas[p].entries);
    free(gc->agendas);
}

/* --- checkpoints */

void node_gc_due_put(struct node *node, uint32_t partition, uint64_t due)
{
    ensure(partition < place_partition_max(node->place));
    node_gc_due_whole(node, partition, due);
    node_gc_expiry_by(node, partition, due);
    node->state.gc->history[partition].has_expired |= due == 1;
    if (sync_dead(node->sync, partition) > 0)
        node->state.gc->agendas[partition].whole_ms = 1;
}
