/* node_journal.c: see node_journal.h. The key of a row is: boot counter u64 | number u64. An entry
 * is:
 *
 *   size u8 | check u32 | number u32 | flags u16 | size u8 | row key up to its class
 *           | [row before] | [row after] | [GC is due, wall ms u64]
 *   row = fingerprint 16 | bytes u32 | [its crdt_object_gone u64] */
#include "node_core_impl.h"

#define KEY_SIZE 16u
#define ENTRY_SIZE_MAX (20u + HASH_PREFIX_SIZE + NS_SIZE_MAX + 1 + 2 * 28)
#define CHECKED_AT 5u

enum {
    HAS_BEFORE = 1 << 0,
    HAS_AFTER = 1 << 1,
    BEFORE_EXPIRES = 1 << 2,
    AFTER_EXPIRES = 1 << 3,
    WAS_DEAD = 1 << 4,
    IS_DEAD = 1 << 5,
    WAS_SPLIT = 1 << 6,
    IS_SPLIT = 1 << 7,
    IS_ELEMENT = 1 << 8,
    IS_DUE = 1 << 9,
    HAS_CHUNKS = 1 << 10,
    HAS_HISTORY = 1 << 11,
    NEEDS_COUNT = 1 << 12,
    WAS_VOLATILE = 1 << 13,
    IS_VOLATILE = 1 << 14,
};

static struct slice journal_key(struct node *node, uint64_t number)
{
    struct writer out = effects_writer(node->fx, KEY_SIZE);

    write_u64(&out, node->boot_counter);
    write_u64(&out, number);
    return writer_done(&out);
}

static unsigned journal_flags(const struct node *node, const struct node_write *change,
                              struct slice ns, struct slice name)
{
    return change->had_before * HAS_BEFORE | !change->is_delete * HAS_AFTER |
           (change->had_before && change->had_gone != UINT64_MAX) * BEFORE_EXPIRES |
           (!change->is_delete && change->gone != UINT64_MAX) * AFTER_EXPIRES |
           change->was_dead * WAS_DEAD | change->is_dead * IS_DEAD | change->was_split * WAS_SPLIT |
           change->is_split * IS_SPLIT | store_name_is_element(name) * IS_ELEMENT |
           (change->gc_due > 0) * IS_DUE | change->has_chunks * HAS_CHUNKS |
           (node->history.count > 0 && !change->is_delete &&
            (store_name_is_version(name) || node_history_is_on(node, ns))) *
               HAS_HISTORY |
           change->needs_count * NEEDS_COUNT | change->was_volatile * WAS_VOLATILE |
           change->is_volatile * IS_VOLATILE;
}

static void journal_write_row(struct writer *out, const struct hash16 *fingerprint, size_t bytes,
                              uint64_t gone)
{
    write_bytes(out, fingerprint->bytes, sizeof(fingerprint->bytes));
    write_u32(out, (uint32_t)bytes);
    if (gone != UINT64_MAX)
        write_u64(out, gone);
}

static uint32_t journal_check(struct slice checked)
{
    return (uint32_t)hash_xxh64(STORE_JOURNAL, checked.data, checked.size);
}

bool node_journal_row(struct node *node, struct node_write *write, const struct node_write *change,
                      struct slice row_key, struct store_row *row)
{
    struct node_journal *journal = &node->state.io->journal;
    struct writer out, head;
    struct slice ns, name;

    if (node->ports.store.is_immediate)
        return false;
    if (!node_row_split(row_key, &ns, &name)) { /* a purge may delete a row with a damaged key */
        node_journal_break(node);
        return false;
    }
    journal->open += write->journaled == 0;
    write->journaled = ++journal->issued;
    head = out = effects_writer(node->fx, ENTRY_SIZE_MAX);
    out.size = CHECKED_AT;
    write_u32(&out, (uint32_t)journal->issued);
    write_u16(&out, (uint16_t)journal_flags(node, change, ns, name));
    write_sized8(&out, slice_of(row_key.data, row_key.size - name.size));
    if (change->had_before)
        journal_write_row(&out, &change->before, change->had_bytes, change->had_gone);
    if (!change->is_delete)
        journal_write_row(&out, &change->after, change->bytes, change->gone);
    if (change->gc_due > 0)
        write_u64(&out, change->gc_due);
    write_u8(&head, (uint8_t)(out.size - CHECKED_AT));
    write_u32(&head, journal_check(slice_of(out.data + CHECKED_AT, out.size - CHECKED_AT)));
    journal->bytes += out.size;
    *row = (struct store_row){.family = STORE_JOURNAL,
                              .may_use_reserve = true,
                              .key = journal_key(node, journal->issued),
                              .value = writer_done(&out)};
    return true;
}

void node_journal_write(struct node *node, struct node_write *write, struct slice row_key)
{
    struct effect *effect = &node->fx->items[node->fx->count - 1];
    struct store_row entry, *rows;

    if (!node_journal_row(node, write, write, row_key, &entry))
        return;
    while (effect->kind != EFFECT_WRITE || effect->write.write != write->ticket)
        effect--; /* a hook may have written rows of `sys` since */
    rows = effects_alloc(node->fx, (effect->write.count + 1) * sizeof(*rows));
    memcpy(rows, effect->write.rows, effect->write.count * sizeof(*rows));
    rows[effect->write.count++] = entry;
    effect->write.rows = rows;
}

void node_journal_stored(struct node *node, const struct node_write *write, enum status status)
{
    struct node_journal *journal = &node->state.io->journal;

    if (write->journaled == 0)
        return;
    journal->finished = --journal->open == 0 ? journal->issued : write->journaled;
    if (status != STATUS_OK)
        journal->broken = journal->issued;
}

void node_journal_break(struct node *node)
{
    struct node_journal *journal = &node->state.io->journal;

    journal->broken = ++journal->issued;
    if (journal->open == 0)
        journal->finished = journal->issued;
}

bool node_journal_is_sound(const struct node *node)
{
    return node->state.io->journal.finished >= node->state.io->journal.broken;
}

bool node_journal_has_gap(const struct node *node, uint64_t after)
{
    return node->state.io->journal.broken > after;
}

uint64_t node_journal_bytes(const struct node *node)
{
    return node->state.io->journal.bytes;
}

uint64_t node_journal_trim(struct node *node, struct store_row *row)
{
    struct node_journal *journal = &node->state.io->journal;

    journal->bytes = 0;
    *row = (struct store_row){
        .family = STORE_JOURNAL, .is_delete = true, .key = journal_key(node, journal->finished)};
    return journal->finished;
}

/* --- reading */

uint64_t node_journal_epoch(struct slice key)
{
    return key.size == KEY_SIZE ? bytes_load_u64(key.data) : 0;
}

static size_t journal_read_row(struct reader *in, struct hash16 *fingerprint, bool expires,
                               uint64_t *gone)
{
    struct slice bytes = read_slice(in, sizeof(fingerprint->bytes));
    size_t size = read_u32(in);

    if (!in->is_bad)
        memcpy(fingerprint->bytes, bytes.data, bytes.size);
    *gone = expires ? read_u64(in) : UINT64_MAX;
    return size;
}

bool node_journal_read(const struct node *node, struct reader *in, struct journal_entry *entry)
{
    size_t size = read_u8(in);
    uint32_t check = read_u32(in);
    struct slice checked = read_slice(in, size);
    struct reader body = reader_over(checked);
    struct writer key = writer_over(entry->buffer, sizeof(entry->buffer));
    struct node_write *change = &entry->change;
    unsigned flags;

    entry->number = read_u32(&body);
    flags = read_u16(&body);
    write_slice(&key, read_slice(&body, read_u8(&body)));
    write_bytes(&key, "k\0e", flags & IS_ELEMENT ? 3 : 1);
    entry->row_key = writer_done(&key);
    entry->has_history = flags & HAS_HISTORY;
    *change = (struct node_write){.had_before = flags & HAS_BEFORE,
                                  .is_delete = !(flags & HAS_AFTER),
                                  .was_dead = flags & WAS_DEAD,
                                  .is_dead = flags & IS_DEAD,
                                  .was_split = flags & WAS_SPLIT,
                                  .is_split = flags & IS_SPLIT,
                                  .was_volatile = flags & WAS_VOLATILE,
                                  .is_volatile = flags & IS_VOLATILE,
                                  .has_chunks = flags & HAS_CHUNKS,
                                  .needs_count = flags & NEEDS_COUNT};
    if (flags & HAS_BEFORE)
        change->bytes = change->had_bytes =
            journal_read_row(&body, &change->before, flags & BEFORE_EXPIRES, &change->had_gone);
    if (flags & HAS_AFTER)
        change->bytes =
            journal_read_row(&body, &change->after, flags & AFTER_EXPIRES, &change->gone);
    change->gc_due = flags & IS_DUE ? read_u64(&body) : 0;
    if (in->is_bad || check != journal_check(checked) || !reader_is_done(&body) || key.is_full)
        return false;
    change->partition = place_partition(node->place, bytes_load_u64(entry->buffer));
    return true;
}
