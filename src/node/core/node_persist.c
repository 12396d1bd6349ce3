/* node_persist.c: what must outlive the process: rows of `sys`, read at a start by node_boot.c. */
#include "node_core_impl.h"

#define PERSIST_US INSTANT_S(1)    /* at most one write of the member list in this time */
#define HLC_AHEAD_HISTORY_MS 2000u /* the same if the clock dates the versions of keys */
#define HLC_COUNTER_MS 100u        /* room for 6 million timestamps */
#define HLC_AHEAD_MS 10000u        /* the clock begins there after a start */

void node_persist_row(struct node *node, struct store_row *row, struct slice key, struct slice body)
{
    struct blob *record = store_record_write(STORE_SYS, key, body);

    ensure(record);
    effects_hold_blob(node->fx, record);
    *row = (struct store_row){.family = STORE_SYS,
                              .may_use_reserve = true,
                              .key = effects_copy(node->fx, key),
                              .value = blob_slice(record)};
}

static void persist_named(struct node *node, struct store_row *row, const char *prefix,
                          const struct node_id *id, struct slice body)
{
    uint8_t name[16 + NODE_ID_SIZE];
    struct writer out = writer_over(name, sizeof(name));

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

/* Every batch with placement records also stores that garbage collection waits for a handoff, and
 * marks the store if older versions would misread the records. Returns the number of rows. */
static uint32_t persist_with_places(struct node *node, struct store_row *rows)
{
    uint32_t count = 0;

    if (node->awaits_handoff)
        node_persist_owed(node, &rows[count++]);
    if (node->place && place_factors(node->place) != 0)
        persist_number(node, &rows[count++], STORE_RESIZED_KEY, 1);
    return count;
}

void node_persist_place(struct node *node, const struct place_record *record)
{
    struct store_row *row = effects_alloc(node->fx, 3 * sizeof(*row));
    uint8_t room[PLACE_RECORD_SIZE_MAX];
    struct writer out = writer_over(room, sizeof(room));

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

static uint32_t persist_spaces(struct node *node, struct store_row *rows)
{
    uint32_t count = 0;

    for (uint32_t i = 0; node->spaces && i < place_spaces_count(node->spaces); i++) {
        const struct space_record *space = place_spaces_at(node->spaces, i);
        uint8_t room[NAMESPACE_RECORD_SIZE_MAX], name[16 + NS_SIZE_MAX];
        struct writer out = writer_over(room, sizeof(room));
        struct writer key = writer_over(name, sizeof(name));

        write_slice(&key, slice_text(NODE_SYS_SPACE));
        write_bytes(&key, space->name, space->name_size);
        if (wire_space_encode(space, &out) == STATUS_OK)
            node_persist_row(node, &rows[count++], writer_done(&key), writer_done(&out));
    }
    if (node->spaces && place_spaces_had_together(node->spaces))
        persist_number(node, &rows[count++], STORE_TOGETHER_KEY, 1);
    return count;
}

static uint32_t persist_lists(struct node *node, struct store_row *rows)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);

        if (id_prefix(&view->id) != node->self)
            persist_named(node, &rows[count++], NODE_SYS_MEMBER, &view->id, view->record_bytes);
    }
    for (uint32_t i = 0; node->place && i < place_count(node->place); i++) {
        uint8_t room[PLACE_RECORD_SIZE_MAX];
        struct writer out = writer_over(room, sizeof(room));
        const struct place_record *place = place_at(node->place, i);

        if (wire_place_encode(place, &out) == STATUS_OK)
            persist_named(node, &rows[count++], NODE_SYS_PLACE, &place->id, writer_done(&out));
    }
    count += persist_with_places(node, rows + count);
    count += persist_spaces(node, rows + count);
    return count + node_tokens_persist(node, rows + count);
}

/* Twice: without it, rows say nothing, and a peer that knows no seeds would found another cluster.
 */
static uint32_t persist_founding(struct node *node, struct store_row *rows, struct slice founding)
{
    node_persist_row(node, &rows[0], slice_text("founding"), founding);
    node_persist_row(node, &rows[1], slice_text("founding/copy"), founding);
    return 2;
}

void node_persist_soon(struct node *node)
{
    node->is_dirty = true;
}

/* Stores the bound for promises that are kept in memory (node_strong_absent.c). It can never be
 * lowered, and after a restart all new keys need a ballot above it. So it follows only a confirmed
 * clock. */
static uint64_t persist_promised(struct node *node, struct store_row *row)
{
    uint64_t limit = crdt_stamp_of(node->hlc_limit_ms);

    if (node->clocks.is_known && !node_history_is_far(node, limit) && limit > node->promised_limit)
        node->promised_limit = limit;
    if (node->promised_limit < node->promised_before)
        node->promised_limit = node->promised_before;
    persist_number(node, row, NODE_SYS_PROMISED, node->promised_limit);
    return node->promised_limit;
}

/* Returns where the HLC begins after a restart. The jumps of several restarts must not add up, or
 * no snapshot could be opened. An HLC that is ahead of the wall clock hardly moves, so a small
 * margin is enough. */
static uint64_t persist_hlc_limit(const struct node *node)
{
    uint64_t last_ms = crdt_stamp_ms(node->clock.last);
    uint64_t limit_ms =
        node->wall_ms + (node->history.on_count > 0 ? HLC_AHEAD_HISTORY_MS : HLC_AHEAD_MS);

    return limit_ms > last_ms + HLC_COUNTER_MS ? limit_ms : last_ms + HLC_COUNTER_MS;
}

/* Returns the write, or NULL if nothing was due or no write could start. */
static struct node_write *persist_due(struct node *node)
{
    uint32_t places = node->place ? place_count(node->place) : 0;
    uint32_t spaces = node->spaces ? place_spaces_count(node->spaces) : 0;
    uint32_t lists = swim_count(node->swim) + places + spaces + TOKENS_MAX, count = 0;
    const struct node_clock *clock = &node->clocks;
    struct store_row *rows;
    struct node_write *write;
    uint64_t promised = 0, places_changed = node->is_dirty ? node->places_changed : 0;
    uint64_t spaces_changed = node->is_dirty ? node->spaces_changed : 0;
    uint8_t founding[256];
    struct writer out = writer_over(founding, sizeof(founding));
    /* A full disk is probed at every tick: strong keys take no new data until it has space. */
    bool is_clock_due = crdt_stamp_ms(node->clock.last) + HLC_AHEAD_MS / 2 > node->hlc_limit_ms ||
                        (clock->is_known && crdt_stamp_ms(node->promised_limit) < node->wall_ms) ||
                        node->is_full;

    heap_set(&node->timers, &node->persist_timer.in_timers, node->now + PERSIST_US);
    if (node->phase != NODE_OPEN || (!node->is_dirty && !is_clock_due))
        return NULL;
    rows = effects_alloc(node->fx, (lists + 12) * sizeof(*rows));
    if (is_clock_due) {
        node->hlc_limit_ms = persist_hlc_limit(node);
        persist_number(node, &rows[count++], "hlc", crdt_stamp_of(node->hlc_limit_ms));
        promised = persist_promised(node, &rows[count++]);
    }
    if (node->is_dirty) {
        if (node->is_founded && wire_founding_encode(&node->founding, &out) == STATUS_OK)
            count += persist_founding(node, rows + count, writer_done(&out));
        persist_number(node, &rows[count++], "incarnation", node->incarnation_kept);
        if (node->is_joined && node->seeds_text[0] && !node->are_seeds_kept)
            node_persist_row(node, &rows[count++], slice_text(NODE_SYS_SEEDS),
                             slice_text(node->seeds_text));
        /* As long as nobody was heard it is what the last start left. */
        persist_number(node, &rows[count++], "clock",
                       (uint64_t)(clock->is_known ? clock->ahead_ms : clock->kept_ms));
        if (node->rewound != 0) {
            persist_number(node, &rows[count++], NODE_SYS_REWINDS, node->rewinds);
            persist_number(node, &rows[count++], NODE_SYS_REWOUND, node->rewound);
        }
        count += persist_lists(node, rows + count);
    }
    ensure(count <= lists + 11);
    node->is_dirty = false;
    write = node->is_read_only ? NULL : node_write_start(node, rows, count);
    if (write) {
        write->promised = promised;
        write->places = places_changed;
        write->spaces = spaces_changed;
    } else {
        node->is_dirty = !node->is_read_only; /* again at the next tick */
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

    node->is_dirty = true;
    write = persist_due(node);
    if (write)
        write->task = task->id;
    else
        node_task_stored(node, task->id, node->is_read_only ? STATUS_READ_ONLY : STATUS_OVERLOAD);
}
