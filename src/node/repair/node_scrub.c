/* node_scrub.c: reads every row once per period, although nobody asks for it. Damage that is found
 * while the other copies are sound costs a repair; found when they are gone it costs the row. Pages
 * are spread over the period, wait while the peer is busy, and do not fill the engine's caches. A
 * cached block would hide damage on the disk, so each cycle ends by emptying those caches. The
 * position is stored, so that a restart does not begin the cycle again.
 *
 * Comparing a row with the key index takes a random read. A large store is therefore read
 * sequentially, and each cycle makes that comparison for a random sample of its pages.
 *
 *   obj: rows that fail, and index rows without one -> node_quarantine.c
 *   idx: rows that fail, and objects without one: written again from the key
 *   sys: written again from what we know      a block the engine refuses: node_store_damaged */
#include "node_repair_impl.h"

#define SCRUB_ROWS 256u          /* of a page: well below a millisecond of the loop */
#define SCRUB_BYTES (256u << 10) /* of a page; one row of any size is always given */
#define SCRUB_MIN_US INSTANT_MS(5)
#define SCRUB_MAX_US INSTANT_S(3600)
#define SCRUB_BUSY_US INSTANT_MS(100) /* while clients are many */

#define SCRUB_FAMILIES 3u
#define SCRUB_PAIRED_KEYS (1u << 20) /* the size of that sample */
#define SCRUB_SAVE_US INSTANT_S(60)
#define SCRUB_KEY                                                                                  \
    "scrub" /* family u8 | pages u32 | seconds left u32 | verified, wall ms u64 | next key */

/* When the next page is due: what is left of the cycle over the pages that are left. */
static uint64_t scrub_delay(struct node *node)
{
    const struct node_scrub *scrub = node->state.scrub;
    uint64_t pages = 2 * node->keys / SCRUB_ROWS + node->bytes / SCRUB_BYTES + SCRUB_FAMILIES + 1;
    uint64_t left = pages > scrub->walk.pages ? pages - scrub->walk.pages : 1;
    uint64_t time = scrub->until > node->now ? scrub->until - node->now : 0;
    uint64_t delay = time / left;

    if (delay < SCRUB_MIN_US)
        delay = SCRUB_MIN_US;
    if (delay < SCRUB_BUSY_US && node_tasks_active(node) > node_tasks_max(node) / 8)
        delay = SCRUB_BUSY_US;
    return delay < SCRUB_MAX_US ? delay : SCRUB_MAX_US;
}

uint64_t node_scrub_age_s(const struct node *node)
{
    return node->state.scrub->verified_at > 0
               ? node->state.scrub->earlier_s +
                     (node->now - node->state.scrub->verified_at) / 1000000u
               : 0;
}

/* --- rows */

static void scrub_object(struct node *node, const struct store_row *row)
{
    if (!node_row_decode(row, &node->object_a))
        node_row_quarantine(node, row->key);
    else if (row->full_size)
        return; /* the pass over `obj` has read all of it */
    else if (node_object_has_conflict(&node->object_a))
        node_conflicts_note(node, row->key, row->value);
    else
        node_call_hooks(row_scanned, node, row->key, &node->object_a);
}

void node_index_corrupt(struct node *node, const struct store_row *corrupt)
{
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));
    struct prefix_cut cut = node_cut(node);

    metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_trace(node, TRACE_ROW_CORRUPT, 0, 1, 0);
    *row = (struct store_row){.family = STORE_IDX,
                              .is_delete = !store_index_is_sound(corrupt->key, &cut),
                              .key = effects_copy(node->fx, corrupt->key)};
    node_write_rows(node, row, 1);
    metric_add(&node->metrics, METRIC_STORE_MENDED, 1);
    node_trace(node, TRACE_ROW_MENDED, 0, 0, 1);
}

/* What we know of the cluster is written again as a whole; sums that were kept have been read. */
static void scrub_sys(struct node *node, const struct store_row *row)
{
    struct slice body;

    if (store_record_open(STORE_SYS, row->key, row->value, &body) == STATUS_OK)
        return;
    metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_trace(node, TRACE_ROW_CORRUPT, 0, 2, 0);
    node_persist_again(node);
    if (slice_has_prefix(row->key, slice_text(NODE_SYS_SUMS))) {
        struct store_row gone = {
            .family = STORE_SYS, .is_delete = true, .key = effects_copy(node->fx, row->key)};
        struct store_row *rows = effects_alloc(node->fx, sizeof(*rows));

        *rows = gone;
        node_write_rows(node, rows, 1);
    }
}

/* A paired page has only the damaged index rows, and the objects in place of the others. */
static void scrub_index(struct node *node, const struct store_row *row)
{
    struct prefix_cut cut = node_cut(node);
    uint64_t end_ms;

    if (node->state.scrub->walk.is_pairing || !store_index_end(row, &end_ms) ||
        !store_index_is_sound(row->key, &cut))
        node_index_corrupt(node, row);
}

static bool scrub_row(struct node *node, const struct store_row *row)
{
    if (row->family == STORE_OBJ)
        scrub_object(node, row);
    else if (row->family == STORE_IDX)
        scrub_index(node, row);
    else
        scrub_sys(node, row);
    metric_add(&node->metrics, METRIC_SCRUB_ROWS, 1);
    return true;
}

/* --- cycles */

static bool scrub_may_read(struct node *node)
{
    return node->phase == NODE_OPEN && node->sync;
}

/* Decides on the next page, and returns the time until then. */
static uint64_t scrub_pause(struct node *node)
{
    node->state.scrub->walk.is_pairing =
        node->keys <= SCRUB_PAIRED_KEYS || prng_below(&node->prng, node->keys) < SCRUB_PAIRED_KEYS;
    return scrub_delay(node);
}

static void scrub_end(struct node *node, enum status status);

#define SCRUB_WALK(of)                                                                             \
    {.family = (of),                                                                               \
     .rows_max = SCRUB_ROWS,                                                                       \
     .bytes_max = SCRUB_BYTES,                                                                     \
     .is_checking = true,                                                                          \
     .row = scrub_row,                                                                             \
     .end = scrub_end,                                                                             \
     .may_read = scrub_may_read,                                                                   \
     .pause = scrub_pause,                                                                         \
     .is_brief = (of) == STORE_IDX}
static const struct walk_kind scrub_walks[SCRUB_FAMILIES] = {
    SCRUB_WALK(STORE_OBJ), SCRUB_WALK(STORE_IDX), SCRUB_WALK(STORE_SYS)};

void node_scrub_start(struct node *node)
{
    struct node_scrub *scrub = node->state.scrub;

    node_walk_stop(node, &scrub->walk);
    scrub->walk.pages = 0;
    scrub->verified_at = node->now;
    scrub->earlier_s = 0;
    scrub->until = node->now + INSTANT_S((uint64_t)node->config.scrub_period_s);
    if (node->config.scrub_period_s > 0)
        node_walk_start(node, &scrub->walk, scrub_walks, WALK_ALL, scrub_pause(node));
}

static void scrub_end(struct node *node, enum status status)
{
    struct node_walk *walk = &node->state.scrub->walk;

    if (status != STATUS_END) {
        node_walk_resume(node, walk, scrub_delay(node));
    } else if (walk->kind + 1 < scrub_walks + SCRUB_FAMILIES) {
        node_walk_start(node, walk, walk->kind + 1, WALK_ALL, 0);
    } else {
        node_trace(node, TRACE_SCRUBBED, walk->pages, 0, 0);
        node_scrub_start(node);
    }
}

/* --- the stored position */

static void scrub_save(struct node *node)
{
    struct node_scrub *scrub = node->state.scrub;
    struct writer out = writer_local(17 + STORE_KEY_SIZE_MAX + 1);
    struct store_row *row;

    if (!scrub->walk.is_running || scrub->walk.asked <= scrub->saved_at ||
        node->now < scrub->saved_at + SCRUB_SAVE_US || node->phase != NODE_OPEN || node->is_full)
        return;
    scrub->saved_at = node->now;
    write_u8(&out, (uint8_t)(scrub->walk.kind - scrub_walks));
    write_u32(&out, scrub->walk.pages);
    write_u32(&out,
              (uint32_t)((scrub->until - instant_min(scrub->until, node->now)) / INSTANT_S(1)));
    write_u64(&out, node_wall_ago(node, 1000 * node_scrub_age_s(node)));
    write_slice(&out, blob_slice(scrub->walk.next));
    row = effects_alloc(node->fx, sizeof(*row));
    node_persist_row(node, row, slice_text(SCRUB_KEY), writer_done(&out));
    node_write_rows(node, row, 1);
}

static void scrub_load(struct node *node, struct slice key, struct slice body)
{
    (void)key;
    blob_drop(&node->state.scrub->saved);
    node->state.scrub->saved = blob_keep(body);
}

static void scrub_booted(struct node *node)
{
    struct node_scrub *scrub = node->state.scrub;
    struct reader in = reader_over(blob_slice(scrub->saved));
    unsigned family = read_u8(&in);
    uint32_t pages = read_u32(&in), left_s = read_u32(&in);
    uint64_t verified_ms = read_u64(&in);

    node_scrub_start(node);
    scrub->saved_at = node->now;
    if (!in.is_bad && family < SCRUB_FAMILIES && scrub->walk.is_running) {
        scrub->walk.pages = pages;
        scrub->earlier_s = node_wall_ago(node, verified_ms) / 1000;
        scrub->until = instant_min(scrub->until, node->now + INSTANT_S((uint64_t)left_s));
        node_walk_start(node, &scrub->walk, &scrub_walks[family], WALK_ALL, scrub_pause(node));
        if (reader_left(&in) > 0)
            scrub->walk.next = blob_keep(read_slice(&in, reader_left(&in)));
    }
    blob_drop(&scrub->saved);
}

static void scrub_close(struct node *node)
{
    blob_drop(&node->state.scrub->saved);
    node_walk_stop(node, &node->state.scrub->walk);
}

const struct node_subsystem node_scrub_subsystem = {.state_size = sizeof(struct node_scrub),
                                                    .booted = scrub_booted,
                                                    .close = scrub_close,
                                                    .save = scrub_save,
                                                    .sys_prefix = SCRUB_KEY,
                                                    .load = scrub_load};
