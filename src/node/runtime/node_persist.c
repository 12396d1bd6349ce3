/* node_persist.c: what must outlive the process: rows of `sys`, read at a start by node_boot.c. */
#include "node_core_impl.h"

#define PERSIST_US INSTANT_S(1)    /* at most one write of the member list in this time */
#define HLC_AHEAD_HISTORY_MS 2000u /* the same if the clock dates the versions of keys */
#define HLC_COUNTER_MS 100u        /* room for 6 million timestamps */
#define HLC_AHEAD_MS 10000u        /* the clock begins there after a start */

/* What we heard before the crash is at least so much older than what `sys` says of our clock:
 * node_persist writes it when five of its ten seconds are left, and looks each second. */
#define HLC_SLACK_MS 4000u

static void persist_named(struct node *node, struct store_row *row, const char *prefix,
                          const struct node_id *id, struct slice body)
{
    struct writer out = writer_local(16 + NODE_ID_SIZE);

    write_slice(&out, slice_text(prefix));
    write_bytes(&out, id->bytes, NODE_ID_SIZE);
    node_persist_row(node, row, writer_done(&out), body);
}

static void persist_number(struct node *node, struct store_row *row, const char *name,
                           uint64_t value)
{
    uint8_t number[8];

    bytes_store_u64(number, value);
    node_persist_row(node, row, slice_text(name), slice_of(number, sizeof(number)));
}

void node_persist_owed(struct node *node, struct store_row *row)
{
    uint8_t bits = (uint8_t)((node->awaits_handoff ? NODE_OWED_ROWS : 0) |
                             (node->is_life_due ? NODE_OWED_LIFE : 0));

    node_persist_row(node, row, slice_text(NODE_SYS_OWED), slice_of(&bits, 1));
}

/* Every batch with placement records also stores that garbage collection waits for a handoff.
 * Returns the number of rows. */
static uint32_t persist_with_places(struct node *node, struct store_row *row)
{
    if (!node->awaits_handoff)
        return 0;
    node_persist_owed(node, row);
    return 1;
}

void node_persist_place(struct node *node, const struct place_record *record)
{
    struct store_row *row = effects_alloc(node->fx, 2 * sizeof(*row));
    struct writer out = writer_local(PLACE_RECORD_SIZE_MAX);

    if (node->phase == NODE_READING || wire_place_encode(record, &out) != STATUS_OK)
        return;
    persist_named(node, row, NODE_SYS_PLACE, &record->id, writer_done(&out));
    node_write_rows(node, row, 1 + persist_with_places(node, row + 1));
}

void node_persist_cell(struct node *node)
{
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));

    if (node->phase != NODE_OPEN)
        return;
    persist_number(node, row, NODE_SYS_CELL, node->cells.own);
    node_write_rows(node, row, 1);
}

/* Returns whether the settings of a namespace may differ from those that are durable. Those of
 * LOG_NAMESPACE appear without a change of their own. */
static bool persist_has_changed(const struct node *node, struct slice name)
{
    const struct node_persist *persist = node->state.persist;
    uint64_t at = persist->synced[SYNCED_SPACES], end = persist->changes[SYNCED_SPACES];

    if (end - at > PERSIST_SPACES || (at < end && slice_equal(name, slice_text(LOG_NAMESPACE))))
        return true;
    while (at < end && persist->changed_spaces[at % PERSIST_SPACES] !=
                           place_spaces_name_hash(node->spaces, name))
        at++;
    return at < end;
}

static uint32_t persist_spaces(struct node *node, struct store_row *rows)
{
    uint32_t count = 0;

    if (!node->spaces)
        return 0;
    place_spaces_each (record, node->spaces)
        if (persist_has_changed(node, slice_of(record->name, record->name_size)))
            node_replicated_row(node, SUBSYSTEM_SPACES, record, &rows[count++]);
    return count;
}

static uint32_t persist_lists(struct node *node, struct store_row *rows)
{
    uint32_t count = 0;

    swim_each (view, node->swim)
        if (id_prefix(&view->id) != node->self)
            persist_named(node, &rows[count++], NODE_SYS_MEMBER, &view->id, view->record_bytes);
    for (uint32_t i = 0; node->place && i < place_count(node->place); i++) {
        struct writer out = writer_local(PLACE_RECORD_SIZE_MAX);
        const struct place_record *place = place_at(node->place, i);

        if (wire_place_encode(place, &out) == STATUS_OK)
            persist_named(node, &rows[count++], NODE_SYS_PLACE, &place->id, writer_done(&out));
    }
    count += persist_with_places(node, rows + count);
    return count + persist_spaces(node, rows + count);
}

/* Twice: without it, rows say nothing, and a peer that knows no seeds would found another cluster.
 */
static uint32_t persist_founding(struct node *node, struct store_row *rows, struct slice founding)
{
    node_persist_row(node, &rows[0], slice_text("founding"), founding);
    node_persist_row(node, &rows[1], slice_text("founding/copy"), founding);
    return 2;
}

/* Stores the bound for promises that are kept in memory (node_strong_absent.c). It can never be
 * lowered, and after a restart all new keys need a ballot above it. So it follows only a confirmed
 * clock. */
static uint64_t persist_promised(struct node *node, struct store_row *row)
{
    uint64_t limit = crdt_stamp_of(node->state.persist->hlc_limit_ms);

    if (node->clocks.is_known && !node_history_is_far(node, limit) &&
        limit > node->state.persist->promised_limit)
        node->state.persist->promised_limit = limit;
    if (node->state.persist->promised_limit < node->state.persist->promised_before)
        node->state.persist->promised_limit = node->state.persist->promised_before;
    persist_number(node, row, NODE_SYS_PROMISED, node->state.persist->promised_limit);
    return node->state.persist->promised_limit;
}

uint64_t node_restart_lead_ms(const struct node *node)
{
    return node->history.on_count > 0 ? HLC_AHEAD_HISTORY_MS : HLC_AHEAD_MS;
}

/* Returns where the HLC begins after a restart. The jumps of several restarts must not add up, or
 * no snapshot could be opened. An HLC that is ahead of the wall clock hardly moves, so a small
 * margin is enough. */
static uint64_t persist_hlc_limit(const struct node *node)
{
    uint64_t last_ms = crdt_stamp_ms(node->clock.last);
    uint64_t limit_ms = node->wall_ms + node_restart_lead_ms(node);

    return limit_ms > last_ms + HLC_COUNTER_MS ? limit_ms : last_ms + HLC_COUNTER_MS;
}

static uint32_t persist_subsystems(struct node *node, struct store_row *rows)
{
    struct node_sys_rows added = {.rows = rows};

    node_call_hooks(persist, node, &added);
    return added.count;
}

static void persist_stored(struct node *node, const struct node_write *write, enum status status)
{
    struct node_persist *state = node->state.persist;

    if (status != STATUS_OK)
        return;
    if (write->persisted.promised > state->promised_synced)
        state->promised_synced = write->persisted.promised;
    for (unsigned list = 0; list < SYNCED_LISTS; list++)
        if (write->persisted.changes[list] > state->synced[list])
            state->synced[list] = write->persisted.changes[list];
}

/* Returns the write, or NULL if nothing was due or no write could start. */
static struct node_write *persist_due(struct node *node)
{
    struct node_persist *persist = node->state.persist;
    uint32_t places = node->place ? place_count(node->place) : 0;
    uint32_t spaces = node->spaces ? place_spaces_count(node->spaces) : 0;
    uint32_t lists = swim_count(node->swim) + places + spaces + SUBSYSTEM_COUNT, count = 0;
    const struct node_clock *clock = &node->clocks;
    struct store_row *rows;
    struct node_write *write;
    struct persist_marks marks = {0};
    uint8_t founding[256];
    struct writer out = writer_over(founding, sizeof(founding));
    /* A full disk is probed at every tick: strong keys take no new data until it has space. */
    bool is_clock_due =
        crdt_stamp_ms(node->clock.last) + HLC_AHEAD_MS / 2 > persist->hlc_limit_ms ||
        (clock->is_known && crdt_stamp_ms(persist->promised_limit) < node->wall_ms) ||
        node->is_full;

    node_wake(node, SUBSYSTEM_PERSIST, node->now + PERSIST_US);
    if (node->phase != NODE_OPEN || (!persist->is_dirty && !is_clock_due))
        return NULL;
    rows = effects_alloc(node->fx, (lists + 12) * sizeof(*rows));
    if (is_clock_due) {
        persist->hlc_limit_ms = persist_hlc_limit(node);
        persist_number(node, &rows[count++], "hlc", crdt_stamp_of(persist->hlc_limit_ms));
        marks.promised = persist_promised(node, &rows[count++]);
    }
    if (persist->is_dirty) {
        if (node->is_founded && wire_founding_encode(&node->founding, &out) == STATUS_OK)
            count += persist_founding(node, rows + count, writer_done(&out));
        persist_number(node, &rows[count++], "incarnation", persist->incarnation_kept);
        /* As long as nobody was heard it is what the last start left. */
        persist_number(node, &rows[count++], "clock",
                       (uint64_t)(clock->is_known ? clock->ahead_ms : clock->kept_ms));
        if (node->clocks.rewound != 0) {
            persist_number(node, &rows[count++], NODE_SYS_REWINDS, node->clocks.rewinds);
            persist_number(node, &rows[count++], NODE_SYS_REWOUND, node->clocks.rewound);
        }
        count += persist_lists(node, rows + count);
        count += persist_subsystems(node, rows + count);
        memcpy(marks.changes, persist->changes, sizeof(marks.changes));
    }
    ensure(count <= lists + 11);
    persist->is_dirty = false;
    write = node->is_read_only ? NULL : node_write_start(node, rows, count);
    if (write) {
        write->persisted = marks;
        write->done = persist_stored;
    } else {
        persist->is_dirty = !node->is_read_only; /* again at the next tick */
    }
    if (is_clock_due)
        node_full_try(node, &rows[0]);
    return write;
}

void node_persist(struct node *node)
{
    (void)persist_due(node);
}

void node_persist_for(struct node *node, const struct node_task *task)
{
    struct node_write *write;

    node->state.persist->is_dirty = true;
    write = persist_due(node);
    if (write)
        write->task = task->id;
    else
        node_task_stored(node, task->id, node->is_read_only ? STATUS_READ_ONLY : STATUS_OVERLOAD);
}

void node_persist_clock(struct node *node)
{
    node->state.persist->hlc_limit_ms = 0;
}

void node_persist_again(struct node *node)
{
    node_persist_soon(node);
    node_persist_clock(node);
    node_replicated_unsave(node);
    node->state.persist->changes[SYNCED_SPACES] += PERSIST_SPACES + 1; /* all are written */
}

void node_persist_incarnation(struct node *node, uint64_t incarnation)
{
    node->state.persist->incarnation_kept = incarnation;
    node_persist_soon(node);
    node_persist(node);
}

uint64_t node_persisted_incarnation(const struct node *node)
{
    return node->state.persist->incarnation_kept;
}

void node_persist_changed(struct node *node, enum synced_list list)
{
    node->state.persist->changes[list]++;
}

bool node_persist_is_synced(const struct node *node, enum synced_list list)
{
    return node->state.persist->synced[list] == node->state.persist->changes[list];
}

uint64_t node_promised_before(const struct node *node)
{
    return node->state.persist->promised_before;
}

uint64_t node_promised_synced(const struct node *node)
{
    return node->state.persist->promised_synced;
}

/* What was recorded before this start is older than what `sys` says of our clock, and older than
 * all we shall say ourselves: others that hear of this life will stamp above it. */
static void persist_floor(struct node *node, uint64_t limit_ms)
{
    uint64_t stamp = crdt_stamp_of(limit_ms > HLC_SLACK_MS ? limit_ms - HLC_SLACK_MS : 0);

    seal_floor(node->seal, 0, stamp < node->clock.last ? stamp : node->clock.last);
}

static void persist_load(struct node *node, struct slice key, struct slice body)
{
    uint64_t number;

    if (body.size != 8)
        return;
    number = bytes_load_u64(body.data);
    if (slice_equal(key, slice_text("hlc"))) {
        crdt_clock_observe(&node->clock, node->wall_ms, number);
        persist_floor(node, crdt_stamp_ms(number));
        if (node->clock.last < number)
            node_rewind_note(node, number);
        if (crdt_stamp_ms(number) + CRDT_CLOCK_AHEAD_MS < node->wall_ms)
            node->clocks.leapt = node->now + 1;
    } else if (slice_equal(key, slice_text(NODE_SYS_REWINDS))) {
        node->clocks.rewinds = (uint16_t)(node->clocks.rewinds + number);
    } else if (slice_equal(key, slice_text(NODE_SYS_REWOUND))) {
        node->clocks.rewound = number > node->clocks.rewound ? number : node->clocks.rewound;
    } else if (slice_equal(key, slice_text(NODE_SYS_PROMISED))) {
        node->state.persist->promised_before = number;
    } else if (slice_equal(key, slice_text("incarnation"))) {
        node->state.persist->incarnation_kept = number;
    } else if (slice_equal(key, slice_text("clock"))) {
        node->clocks.kept_ms = (int64_t)number;
    }
}

static void persist_reopened(struct node *node)
{
    node_persist_again(node);
    node->state.persist->promised_synced = 0;
}

static void persist_timer(struct node *node)
{
    node_call_hooks(save, node);
    node_persist(node);
}

const struct node_subsystem node_persist_subsystem = {.state_size = sizeof(struct node_persist),
                                                      .reopened = persist_reopened,
                                                      .timer = persist_timer,
                                                      .sys_prefix = "",
                                                      .load = persist_load};
