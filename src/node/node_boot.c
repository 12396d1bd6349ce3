/* node_boot.c: from an opened store to a node that serves.
 *
 *   OPENED -> READING (rows of `sys`) -> OPEN; then counting, if no sums were kept (node_recount.c)
 *                  |                   ^
 *                  +---> SCANNING -----+   no founding: are there rows all the same?
 *
 * Rows of `sys` as they are read: clock, founding (twice), founding/parted (node_cell.c),
 * gc/<partition>, history, history/<name>, hlc, incarnation, indexes, member/<id>, owed,
 * place/<id>, seeds, sequence, service/<home><id>, space/<name>, sums/<page>. Datagrams are
 * answered from READING on; client work and replica work wait for OPEN.
 */
#include "node_room.h"
#include "quota/node_quota.h"
#include "hint/node_hint.h"
#include "history/node_history.h"
#include "gc/node_gc.h"
#include "repair/node_repair.h"
#include "move/node_move.h"
#include "keys/node_keys.h"
#include "sql/node_sql.h"
#include "service/node_service.h"

/* What we heard before the crash is at least so much older than what `sys` says of our clock:
 * node_persist writes it when five of its ten seconds are left, and looks each second. */
#define HLC_SLACK_MS 4000u

/* Asks for the next page of a range; its rows come back to node_boot_loaded. */
static void boot_read(struct node *node, enum node_read_kind kind, enum store_family family,
                      struct slice from)
{
    struct store_range range = {.family = family,
                                .from = from,
                                .rows_max = SCAN_ROWS_MAX,
                                .bytes_max = 4u << 20,
                                .is_passing = true};

    if (!node_read_start(node, kind, &range))
        ensure_unreachable(); /* nothing else reads before the node is open */
}

static void boot_swim(struct node *node)
{
    if (!node->is_swimming)
        swim_start(node->swim, node->now, node->wall_ms, node->incarnation_kept);
    node->is_swimming = true;
}

static void boot_finish(struct node *node)
{
    bool was_first = !node->is_booted;

    ensure(node->phase != NODE_CLOSED && node->phase < NODE_ENDING);
    node->phase = NODE_OPEN;
    node->is_booted = true;
    if (node->place) {
        node_marks_reset(node);
        node_handoff_reset(node);
    }
    node_misplaced_wake(node);
    node_move_wake(node);
    node_scrub_start(node);
    node_quota_follow(node);
    heap_set(&node->timers, &node->quarantine->timer.in_timers, node->now);
    heap_set(&node->timers, &node->recount->timer.in_timers, node->now);
    if (!was_first) {
        node_persist(node); /* the failed commit may have held an incarnation that is in use */
        return;
    }
    boot_swim(node);
    node_gone_boot(node);
    node_trail_all(node);
    if (node->is_founded && place_find(node->place, node->self)) {
        /* Without all settings, it would treat a strong namespace as an eventual one. */
        node->awaits_lists = node->is_damage_new && swim_alive_count(node->swim) > 1;
        if (!node->awaits_lists)
            node_place_start(node);
        node_services_placed(node);
    }
    node_sequence_booted(node);
    node_lack_follow(node);
    node_persist(node); /* our incarnation above all: it is being announced */
    node_join_booted(node);
}

/* What is known of the object rows: their sums, or that they are to be counted. Without a founding
 * nobody can tell their partitions; then it matters whether there are any. */
static void boot_rows(struct node *node, bool are_known)
{
    if (!node->sync) {
        node->phase = NODE_SCANNING;
        boot_read(node, READ_SCAN, STORE_OBJ, SLICE_NONE);
        return;
    }
    if (!are_known)
        node_recount_all(node);
    boot_finish(node);
}

void node_opened(struct node *node, const struct event *event)
{
    node->boot_counter = event->opened.boot_counter;
    node->actor = event->opened.actor;
    node->is_outdated = false;
    node->is_life_due |= node->is_lacking; /* who was told of it, our disk may not know */
    if (event->opened.is_damaged)
        node_lack_damaged(node);
    else if (event->opened.is_recovering)
        node_lack_all(node);
    node->is_read_only = node->is_reopening = node->damage.is_found = false;
    node_recount_reset(node);
    node_trace(node, TRACE_NODE_OPENED, node->actor, node->is_recovering, 0);
    if (node->phase == NODE_CLOSED) {
        node_services_opened(node);
        seal_floor(node->seal, 0, crdt_stamp_of(node->wall_ms));
        node->started = node->now;
        node->phase = NODE_READING;
        boot_read(node, READ_SYS, STORE_SYS, SLICE_NONE);
        return;
    }
    if (node->phase == NODE_READING) { /* it was refused before all of `sys` was read */
        boot_read(node, READ_SYS, STORE_SYS, SLICE_NONE);
        return;
    }
    if (node->is_swimming)
        swim_renew(node->swim, node->now); /* the record names the actor of this opening */
    node_cache_clear(node);
    for (uint32_t i = 0; node->read_by_key.count > 0 && i < node->reads.capacity; i++) {
        struct node_read *read = pool_at(&node->reads, i);

        /* A row from before the reopening must not enter the cache. */
        read->is_stale |= read->ticket != 0 && read->kind == READ_ROW;
    }
    node_sql_reopened(node);
    node_gc_reset(node);
    node_hints_unsave(node);
    node->is_dirty = true; /* what was being written may be lost */
    node->hlc_limit_ms = 0;
    node->promised_synced = 0;
    boot_rows(node, false);
}

void node_founding_adopt(struct node *node, const struct founding_record *record)
{
    node->founding = *record;
    node->is_founded = true;
    if (!node_rooms_found(node))
        ensure_unreachable(); /* sizes are bounded by the record's own checks */
    if (node->config.gc_interval_ms)
        node_gc_wake(node);
    swim_seed(node->swim, record->hash_seed);
    node_persist_soon(node);
    node_persist(node); /* before any row: a start without it would not count those it finds */
    node->is_place_due = true; /* once we know what the others know of us */
    heap_set(&node->timers, &node->forget_timer.in_timers, node->now + INSTANT_S(1)); /* we ask */
    if (node->is_uncounted || node->phase == NODE_SCANNING)
        node_recount_all(node); /* our own record was damaged: rows were here before it */
    node->is_uncounted = false;
}

/* What was recorded before this start is older than what `sys` says of our clock, and older than
 * all we shall say ourselves: others that hear of this life will stamp above it. */
static void boot_floor(struct node *node, uint64_t limit_ms)
{
    uint64_t stamp = crdt_stamp_of(limit_ms > HLC_SLACK_MS ? limit_ms - HLC_SLACK_MS : 0);

    seal_floor(node->seal, 0, stamp < node->clock.last ? stamp : node->clock.last);
}

/* One row of `sys`. A damaged one is passed over: the others will tell it again. */
/* Reads a row of `sys` that holds one number. False: the row is of another kind. */
static bool boot_number(struct node *node, struct slice name, uint64_t number)
{
    if (slice_equal(name, slice_text(NODE_SYS_CELL))) {
        if (node->place && place_hear(node->place, number, node->self))
            node_cell_follow(node);
    } else if (slice_equal(name, slice_text("hlc"))) {
        crdt_clock_observe(&node->clock, node->wall_ms, number);
        boot_floor(node, crdt_stamp_ms(number));
        if (node->clock.last < number)
            node_rewind_note(node, number);
        if (crdt_stamp_ms(number) + CRDT_CLOCK_AHEAD_MS < node->wall_ms)
            node->clocks.leapt = node->now + 1;
    } else if (slice_equal(name, slice_text(NODE_SYS_REWINDS))) {
        node->rewinds = (uint16_t)(node->rewinds + number);
    } else if (slice_equal(name, slice_text(NODE_SYS_REWOUND))) {
        node->rewound = number > node->rewound ? number : node->rewound;
    } else if (slice_equal(name, slice_text(NODE_SYS_PROMISED))) {
        node->promised_before = number;
    } else if (slice_equal(name, slice_text("incarnation"))) {
        node->incarnation_kept = number;
    } else if (slice_equal(name, slice_text("clock"))) {
        node->clocks.kept_ms = (int64_t)number;
    } else {
        return false;
    }
    return true;
}

static void boot_sys_row(struct node *node, const struct store_row *row)
{
    struct slice body;
    struct founding_record founding;
    uint64_t id8;

    if (store_record_open(STORE_SYS, row->key, row->value, &body) != STATUS_OK) {
        metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
        if (slice_equal(row->key, slice_text(NODE_SYS_PROMISED)))
            node_lack_all(node); /* nobody knows what we promised */
        return;
    }
    if (slice_equal(row->key, slice_text("founding")) ||
        slice_equal(row->key, slice_text("founding/copy"))) {
        if (!node->is_founded && wire_founding_decode(body, &founding) == STATUS_OK)
            node_founding_adopt(node, &founding);
    } else if (body.size == 8 && boot_number(node, row->key, bytes_load_u64(body.data))) {
        return;
    } else if (slice_has_prefix(row->key, slice_text(NODE_SYS_MEMBER))) {
        boot_swim(node);
        (void)node_record_received(node, NULL, body, &id8);
    } else if (slice_has_prefix(row->key, slice_text(NODE_SYS_PLACE))) {
        node_place_received(node, body);
    } else if (slice_equal(row->key, slice_text(NODE_SYS_SEEDS))) {
        node_join_keep(node, body);
    } else if (slice_equal(row->key, slice_text(NODE_SYS_INDEXES))) {
        node_index_load(node, body);
    } else if (slice_has_prefix(row->key, slice_text(NODE_SYS_FLOOR))) {
        node_policies_load(node, row->key, body);
    } else if (slice_equal(row->key, slice_text(NODE_SYS_OWED))) {
        node_owed_row(node, body);
    } else if (slice_equal(row->key, slice_text(NODE_SYS_SEQUENCE))) {
        node_sequence_row(node, body);
    } else if (slice_has_prefix(row->key, slice_text("gc/"))) {
        node_gc_boot_row(node, row->key, body);
    } else if (slice_has_prefix(row->key, slice_text(NODE_SYS_SUMS))) {
        node_sums_row(node, row->key, body);
    } else if (slice_has_prefix(row->key, slice_text(NODE_SYS_SPACE))) {
        node_space_received(node, body);
    } else if (slice_has_prefix(row->key, slice_text(NODE_SYS_TOKEN))) {
        node_tokens_row(node, body);
    } else if (slice_has_prefix(row->key, slice_text(NODE_SYS_SERVICE))) {
        node_services_row(node, body);
    }
}

/* One page of `sys` or `obj`. */
void node_boot_loaded(struct node *node, enum node_read_kind kind, const struct event *event)
{
    bool is_sys = kind == READ_SYS;
    const struct store_row *last = NULL;

    for (uint32_t i = 0; i < event->loaded.count; i++) {
        last = &event->loaded.rows[i];
        if (is_sys)
            boot_sys_row(node, last);
    }
    if (event->loaded.status == STATUS_CORRUPT && node_store_damaged(node))
        return;                              /* once more when it is open again */
    if (event->loaded.status == STATUS_IO) { /* the unread rows may be intact */
        node->phase = NODE_STOPPED;
        effects_push(node->fx, EFFECT_STOP)->stop.reason = STATUS_IO;
        return;
    }
    node->is_uncounted |= !is_sys && last && !node->sync;
    if (event->loaded.status == STATUS_OK && last && is_sys) {
        uint8_t next[STORE_KEY_SIZE_MAX + 64];
        struct writer out = writer_over(next, sizeof(next));

        write_slice(&out, last->key);
        write_u8(&out, 0); /* the smallest key behind the last */
        boot_read(node, kind, STORE_SYS, writer_done(&out));
        return;
    }
    if (event->loaded.status != STATUS_END && event->loaded.status != STATUS_OK) {
        node_lack_damaged(node);
        metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
    }
    if (is_sys)
        boot_rows(node, node->sync && node_sums_are_whole(node));
    else
        boot_finish(node);
}
