/* node_sums.c: checkpoints of the digests and counts, so that a start need not read all rows
 * (docs/internals/repair.md#partition-digests). A checkpoint is one row of `sys`. It is written
 * when the journal (node_journal.h) has grown long, and at a clean stop:
 *
 *   format u8 | store epoch u64 | last entry of the journal u64 | bytes u64 | rows with siblings
 * u64 | size u32 | the counts of the namespaces (node_sizes.c) | size u32 | hash prefixes to read
 *   | for each partition that has rows: partition u16 | sum 16 | weighted sum 16 | rows u32
 *       | dead rows u32 | node_gc_due u64
 *
 * It is valid only in the next store epoch, because the driver makes a new boot counter durable
 * before it opens the store. So a version that keeps no journal invalidates it just by starting. */
#include <stdlib.h>

#include "node_repair_impl.h"

#include "gc/node_gc.h"

#define SUMS_KEY NODE_SYS_SUMS "all"
#define SUMS_FORMAT 2u
#define SUMS_ENTRY_SIZE 50u
#define JOURNAL_TIMES 8u /* the journal grows to this many times the size of a checkpoint */
#define JOURNAL_MIN 4096u
#define ORPHANS_MS 10000u /* as after any write of a chunk */

struct node_sums {
    bool is_saved;    /* a checkpoint of this store epoch is on the disk, or is being written */
    bool is_void;     /* node_sums_void */
    bool is_last;     /* the one for a stop */
    uint64_t covered; /* the last entry of the journal that it includes */
    size_t size;
    /* During a start: */
    bool is_valid;
    uint32_t next;          /* the number of the entry to replay */
    struct buffer prefixes; /* of the rows for the hook `row_counted` */
};

static void sums_append(struct buffer *buffer, struct slice bytes)
{
    buffer->max = SIZE_MAX / 2;
    if (bytes.size > 0 && !buffer_append(buffer, bytes.data, bytes.size))
        ensure_unreachable();
}

/* --- a start */

/* Returns false if the counts are impossible. */
static bool sums_load_partition(struct node *node, struct slice entry)
{
    struct reader in = reader_over(entry);
    uint32_t partition = read_u16(&in), dead;
    struct sync_sum sum;

    if (partition >= place_partition_max(node->place))
        return true;
    memcpy(sum.sum.bytes, read_slice(&in, sizeof(sum.sum)).data, sizeof(sum.sum));
    memcpy(sum.weighted.bytes, read_slice(&in, sizeof(sum.weighted)).data, sizeof(sum.weighted));
    sum.count = read_u32(&in);
    dead = read_u32(&in);
    if (dead > INT32_MAX)
        return false;
    sync_sum_put(node->sync, partition, &sum);
    sync_dead_add(node->sync, partition, (int)dead - (int)sync_dead(node->sync, partition));
    node_gc_due_put(node, partition, read_u64(&in));
    node->keys += sum.count;
    return true;
}

static void sums_load(struct node *node, struct slice key, struct slice body)
{
    struct node_sums *sums = node->state.sums;
    struct reader in = reader_over(body);

    if (!node->sync || !slice_equal(key, slice_text(SUMS_KEY)))
        return;
    sums->is_valid = read_u8(&in) == SUMS_FORMAT && read_u64(&in) + 1 == node->boot_counter;
    if (!sums->is_valid)
        return;
    sums->next = (uint32_t)read_u64(&in) + 1;
    node->bytes = read_u64(&in);
    node->siblings = read_u64(&in);
    sums->is_valid = node_sizes_load(node, read_slice(&in, read_u32(&in)));
    sums_append(&sums->prefixes, read_slice(&in, read_u32(&in)));
    while (sums->is_valid && reader_left(&in) >= SUMS_ENTRY_SIZE)
        sums->is_valid = sums_load_partition(node, read_slice(&in, SUMS_ENTRY_SIZE));
    sums->is_valid &= reader_is_done(&in);
}

/* An entry that contradicts the counts would fail an assertion at every start. */
static bool sums_can_replay(const struct node *node, const struct node_write *change)
{
    return !change->was_dead || change->is_dead || sync_dead(node->sync, change->partition) > 0;
}

static void sums_replay(struct node *node, const struct journal_entry *entry)
{
    const struct node_write *change = &entry->change;
    uint64_t prefix = bytes_load_u64(entry->buffer);

    node_recount_replay(node, change, entry->row_key);
    node_gc_due_by(node, prefix, change->gc_due);
    if (change->is_dead)
        node_gc_note_dead(node, prefix);
    if (change->has_chunks) /* the crash may have left orphans */
        node_gc_due_by(node, prefix, node->wall_ms + ORPHANS_MS);
    if (entry->has_history)
        node_gc_due_whole(node, change->partition, 1);
    if (change->needs_count)
        sums_append(&node->state.sums->prefixes, slice_of(entry->buffer, HASH_PREFIX_SIZE));
}

bool node_sums_journal_row(struct node *node, const struct store_row *row)
{
    struct node_sums *sums = node->state.sums;
    struct reader in = reader_over(row->value);
    struct journal_entry entry = {0};

    /* The checkpoint has deleted all entries that it includes, and those of earlier epochs. */
    sums->is_valid &= node_journal_epoch(row->key) + 1 == node->boot_counter;
    while (sums->is_valid && reader_left(&in) > 0) {
        sums->is_valid = node_journal_read(node, &in, &entry) && entry.number == sums->next++ &&
                         sums_can_replay(node, &entry.change);
        if (sums->is_valid)
            sums_replay(node, &entry);
    }
    return true;
}

bool node_sums_are_whole(const struct node *node)
{
    return node->state.sums->is_valid && !node->is_recovering;
}

static int sums_compare_prefixes(const void *a, const void *b)
{
    return memcmp(a, b, HASH_PREFIX_SIZE);
}

struct slice node_sums_prefixes(struct node *node)
{
    struct buffer *all = &node->state.sums->prefixes;
    size_t kept = 0;

    if (all->size > 0)
        qsort(all->data, all->size / HASH_PREFIX_SIZE, HASH_PREFIX_SIZE, sums_compare_prefixes);
    for (size_t at = 0; at + HASH_PREFIX_SIZE <= all->size; at += HASH_PREFIX_SIZE) {
        if (kept > 0 && !sums_compare_prefixes(all->data + kept - HASH_PREFIX_SIZE, all->data + at))
            continue;
        memmove(all->data + kept, all->data + at, HASH_PREFIX_SIZE);
        kept += HASH_PREFIX_SIZE;
    }
    all->size = kept;
    return buffer_slice(all);
}

void node_sums_reset(struct node *node)
{
    buffer_close(&node->state.sums->prefixes);
    *node->state.sums = (struct node_sums){0};
}

/* --- checkpoints */

static bool sums_are_sound(const struct node *node)
{
    return node->sync && !node->state.sums->is_void && node_is_counted(node) &&
           !node_recount_has_work(node) && !node->is_recovering && !node->is_read_only &&
           node->quarantined.count == 0;
}

static void sums_write_partitions(struct node *node, struct buffer *into)
{
    for (uint32_t p = 0; p < place_partition_max(node->place); p++) {
        struct sync_sum sum = sync_sum_get(node->sync, p);
        struct writer out;

        if (sum.count == 0)
            continue;
        out = buffer_writer(into, SUMS_ENTRY_SIZE);
        ensure(out.data);
        write_u16(&out, (uint16_t)p);
        write_bytes(&out, sum.sum.bytes, sizeof(sum.sum));
        write_bytes(&out, sum.weighted.bytes, sizeof(sum.weighted));
        write_u32(&out, sum.count);
        write_u32(&out, sync_dead(node->sync, p));
        write_u64(&out, node_gc_due(node, p));
        into->size += out.size;
    }
}

static void sums_append_sized(struct buffer *into, struct slice bytes)
{
    struct writer size = writer_local(4);

    write_u32(&size, (uint32_t)bytes.size);
    sums_append(into, writer_done(&size));
    sums_append(into, bytes);
}

static void sums_checkpoint_row(struct node *node, struct store_row *row)
{
    buffer_auto body = {0};
    buffer_auto prefixes = {.max = SIZE_MAX / 2};
    struct writer head = writer_local(33);

    write_u8(&head, SUMS_FORMAT);
    write_u64(&head, node->boot_counter);
    write_u64(&head, node->state.sums->covered);
    write_u64(&head, node->bytes);
    write_u64(&head, node->siblings);
    sums_append(&body, writer_done(&head));
    sums_append_sized(&body, node_sizes_save(node));
    node_call_hooks(needs_count, node, &prefixes);
    sums_append_sized(&body, buffer_slice(&prefixes));
    sums_write_partitions(node, &body);
    node->state.sums->size = body.size;
    node_persist_row(node, row, slice_text(SUMS_KEY), buffer_slice(&body));
}

static void sums_stored(struct node *node, const struct node_write *write, enum status status)
{
    (void)write;
    node->state.sums->is_saved &= status == STATUS_OK;
}

/* Trims the journal, and replaces or deletes the checkpoint. */
static void sums_write(struct node *node, bool is_checkpoint)
{
    struct node_sums *sums = node->state.sums;
    struct store_row *rows = effects_alloc(node->fx, 2 * sizeof(*rows));
    struct node_write *write = node->is_read_only ? NULL : node_write_start(node, rows, 2);

    sums->is_saved = write && is_checkpoint;
    if (!write)
        return;
    write->done = sums_stored;
    sums->covered = node_journal_trim(node, &rows[1]);
    if (is_checkpoint)
        sums_checkpoint_row(node, &rows[0]);
    else
        rows[0] =
            (struct store_row){.family = STORE_SYS, .is_delete = true, .key = slice_text(SUMS_KEY)};
}

void node_sums_void(struct node *node)
{
    node->state.sums->is_void = true;
    node_journal_break(node); /* in case the deletion of the checkpoint fails */
    if (node->state.sums->is_saved)
        sums_write(node, false);
}

/* A nearly full disk gets no checkpoints, which would use up the space for deletes. */
static void sums_save(struct node *node)
{
    const struct node_sums *sums = node->state.sums;
    bool is_long = node_journal_bytes(node) > JOURNAL_TIMES * sums->size + JOURNAL_MIN;
    bool is_due = !sums->is_saved || node_journal_has_gap(node, sums->covered), is_possible;

    if (node->phase != NODE_OPEN || node->ports.store.is_immediate || !(is_long || is_due))
        return;
    is_possible = sums_are_sound(node) && node_journal_is_sound(node) && !node->is_full;
    if (is_long || is_possible)
        sums_write(node, is_possible);
}

static void sums_booted(struct node *node)
{
    if (node_sums_are_whole(node))
        node_trace(node, TRACE_SUMS_KEPT, node->keys, node->boot_counter - 1, 0);
    node_sums_reset(node);
    sums_save(node);
}

/* --- a stop */

static void sums_end(struct node *node)
{
    node->phase = NODE_STOPPED;
    effects_push(node->fx, EFFECT_STOP)->stop.reason = STATUS_CLOSED;
}

void node_sums_step(struct node *node, enum status status)
{
    ensure(node->phase == NODE_ENDING);
    if (status == STATUS_OK && pool_used(&node->writes) > 0)
        return;
    if (status != STATUS_OK || node->state.sums->is_last || node->is_read_only) {
        sums_end(node);
        return;
    }
    node->state.sums->is_last = true;
    sums_write(node, true);
}

void node_sums_stop(struct node *node)
{
    if (node->phase == NODE_ENDING)
        return;
    if (!sums_are_sound(node)) {
        sums_end(node);
        return;
    }
    node->phase = NODE_ENDING; /* no object row is written from now on */
    node_sums_step(node, STATUS_OK);
}

const struct node_subsystem node_sums_subsystem = {.state_size = sizeof(struct node_sums),
                                                   .booted = sums_booted,
                                                   .close = node_sums_reset,
                                                   .save = sums_save,
                                                   .sys_prefix = NODE_SYS_SUMS,
                                                   .load = sums_load};
