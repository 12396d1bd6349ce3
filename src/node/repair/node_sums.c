/* node_sums.c: the sums of a peer that stops in good order are kept, so that its next start need
 * not read all rows to know them (node_recount.c does, after any other end).
 *
 *   EVENT_STOP --no more object rows; those under way end--> one batch of pages --> EFFECT_STOP
 *
 * A page is a row of `sys`, sums/<page u16>:
 *
 *   format u8 | opening u64 | bytes of all rows u64 | rows with siblings u64 | per partition, 256:
 *     sum 16 | rows u32 | dead u32, its first bit: tables with leases are among them
 *     | when a row may be over, wall ms u64 (node_gc_settle.c)
 *
 * Pages count only in the very next opening: each names the one it was written in, and the driver
 * makes a new number durable before the store is opened. So whatever is written later, by whichever
 * opening, makes them void before it begins; nothing has to be removed in time.
 *
 * Partitions with leases are read all the same: perhaps nobody else is left who counts their time
 * (node_strong_lease.c). */
#include "node_repair_impl.h"
#include "gc/node_gc.h"

#define SUMS_PER_PAGE 256u
#define SUMS_HEAD_SIZE 25u
#define SUMS_FORMAT 3u /* 2: without leases; 1, which was not written out: other fingerprints */
#define SUMS_LEASED 0x80000000u
#define SUMS_ENTRY_SIZE (sizeof(struct hash16) + 16u)

/* How many partitions a page has; 0: there is no such page. */
static uint32_t sums_of_page(const struct node *node, uint32_t page)
{
    uint32_t partitions = place_partition_max(node->place), from = page * SUMS_PER_PAGE;

    if (from >= partitions)
        return 0;
    return partitions - from < SUMS_PER_PAGE ? partitions - from : SUMS_PER_PAGE;
}

/* --- a start */

void node_sums_row(struct node *node, struct slice key, struct slice body)
{
    struct reader in = reader_over(body);
    uint32_t page = node->state.recount->pages, count = node->sync ? sums_of_page(node, page) : 0;
    unsigned format = read_u8(&in);
    uint64_t opening = read_u64(&in), bytes = read_u64(&in), split = read_u64(&in);

    if (slice_equal(key, slice_text(NODE_SYS_SIZES)))
        node_sizes_kept(node, body);
    if (count == 0 || key.size != sizeof(NODE_SYS_SUMS) + 1 ||
        body.size != SUMS_HEAD_SIZE + count * SUMS_ENTRY_SIZE ||
        (format != SUMS_FORMAT && format != SUMS_FORMAT - 1) || opening + 1 != node->boot_counter ||
        ((uint32_t)key.data[key.size - 2] << 8 | key.data[key.size - 1]) != page)
        return;
    if (page == 0)
        node_sizes_reset(node, true); /* what namespaces hold comes behind the pages */
    node->state.recount->pages++;
    node->bytes = bytes;
    node->siblings = split;
    for (uint32_t p = page * SUMS_PER_PAGE; p < page * SUMS_PER_PAGE + count; p++) {
        struct hash16 sum;
        uint32_t rows, dead;

        memcpy(sum.bytes, read_slice(&in, sizeof(sum.bytes)).data, sizeof(sum.bytes));
        rows = read_u32(&in);
        sync_sum_put(node->sync, p, &sum, rows);
        dead = read_u32(&in);
        if (dead & SUMS_LEASED)
            node_recount_want(node, p);
        sync_dead_add(node->sync, p, (int)(dead & ~SUMS_LEASED) - (int)sync_dead(node->sync, p));
        node_gc_due_put(node, p, read_u64(&in));
        node->keys += rows;
    }
}

bool node_sums_are_whole(struct node *node)
{
    bool are_whole = sums_of_page(node, node->state.recount->pages) == 0 && !node->is_recovering;

    if (are_whole)
        node_trace(node, TRACE_SUMS_KEPT, node->keys, node->boot_counter - 1, 0);
    return are_whole;
}

/* --- a stop */

static bool sums_are_sound(const struct node *node)
{
    const struct node_recount *recount = node->state.recount;
    bool is_any = recount->walk.is_running;

    for (uint32_t i = 0; i < sizeof(recount->wanted); i++)
        is_any |= recount->wanted[i] != 0;
    return node->sync && node_is_counted(node) && !is_any && !node->is_recovering &&
           !node->is_read_only && node->quarantined.count == 0;
}

/* `leased`: a bit for each partition. */
static void sums_page(struct node *node, uint32_t page, const uint8_t *leased,
                      struct store_row *row)
{
    uint32_t count = sums_of_page(node, page);
    uint8_t name[sizeof(NODE_SYS_SUMS) + 1], *room;
    size_t size = SUMS_HEAD_SIZE + count * SUMS_ENTRY_SIZE;
    struct writer out = writer_over(name, sizeof(name));

    ensure(count > 0);
    write_slice(&out, slice_text(NODE_SYS_SUMS));
    write_u16(&out, (uint16_t)page);
    row->key = writer_done(&out);
    room = effects_alloc(node->fx, size);
    out = writer_over(room, size);
    write_u8(&out, SUMS_FORMAT);
    write_u64(&out, node->boot_counter);
    write_u64(&out, node->bytes);
    write_u64(&out, node->siblings);
    for (uint32_t p = page * SUMS_PER_PAGE; p < page * SUMS_PER_PAGE + count; p++) {
        uint32_t rows;
        struct hash16 sum = sync_fingerprint(node->sync, p, &rows);

        write_bytes(&out, sum.bytes, sizeof(sum.bytes));
        write_u32(&out, rows);
        write_u32(&out, sync_dead(node->sync, p) | (bitmap_has(leased, p) ? SUMS_LEASED : 0));
        write_u64(&out, node_gc_due(node, p));
    }
    node_persist_row(node, row, row->key, writer_done(&out));
}

static void sums_end(struct node *node)
{
    node->phase = NODE_STOPPED;
    effects_push(node->fx, EFFECT_STOP)->stop.reason = STATUS_CLOSED;
}

void node_sums_step(struct node *node, enum status status)
{
    uint32_t pages = (place_partition_max(node->place) + SUMS_PER_PAGE - 1) / SUMS_PER_PAGE;
    struct store_row *rows;
    uint8_t *leased;
    bool is_sized;

    ensure(node->phase == NODE_ENDING);
    if (status != STATUS_OK) {
        sums_end(node);
        return;
    }
    if (pool_used(&node->writes) > 0)
        return;
    if (node->state.recount->is_saved) {
        sums_end(node);
        return;
    }
    node->state.recount->is_saved = true;
    leased = effects_alloc(node->fx, pages * SUMS_PER_PAGE / 8);
    memset(leased, 0, pages * SUMS_PER_PAGE / 8);
    node_call_hooks(needs_count, node, leased);
    rows = effects_alloc(node->fx, (pages + 1) * sizeof(*rows));
    for (uint32_t page = 0; page < pages; page++)
        sums_page(node, page, leased, &rows[page]);
    /* `rest` is not stored, so the next start would not know that namespaces are missing. */
    is_sized = node->state.sizes->missing_count == 0 && node->state.sizes->rest.keys == 0;
    if (is_sized)
        node_sizes_persist(node, &rows[pages]);
    if (!node_write_start(node, rows, pages + is_sized))
        ensure_unreachable(); /* none is in use */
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
