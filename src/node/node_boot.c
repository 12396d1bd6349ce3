/* node_boot.c: from an opened store to a node that serves.
 *
 *   OPENED -> READING (rows of `sys`) -> OPEN; then counting, without a checkpoint (node_recount.c)
 *                  |                   ^
 *                  +---> SCANNING -----+   no founding: are there rows all the same?
 *
 * Rows of `sys` as they are read: address, clock, founding (twice), founding/parted (node_cell.c),
 * gc/<partition>, history, history/<name>, hlc, incarnation, indexes, member/<id>, owed,
 * place/<id>, seeds, sequence, service/<home><id>, space/<name>, sums/all. After a checkpoint
 * follow its journal, and the rows that it names (node_sums.c). Datagrams are answered from READING
 * on; client work and replica work wait for OPEN.
 */
#include "node_room.h"
#include "rebalance/node_move.h"
#include "services/node_service.h"

struct node_boot {
    struct node_walk walk;
    uint8_t part;    /* enum boot_part */
    bool has_damage; /* in a row that the checkpoint names */
};

/* What a start reads, in this order. */
enum boot_part { BOOT_SYS, BOOT_JOURNAL, BOOT_NAMED, BOOT_ANY_ROW };

static void boot_read(struct node *node, enum boot_part part);

static void boot_finish(struct node *node)
{
    bool was_first = !node->is_booted;

    ensure(node->phase != NODE_CLOSED && node->phase < NODE_ENDING);
    node->phase = NODE_OPEN;
    node->is_booted = true;
    node_call_hooks(booted, node);
    if (!was_first) {
        node_persist(node); /* the failed commit may have held an incarnation that is in use */
        return;
    }
    node_gossip_start(node);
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
        boot_read(node, BOOT_ANY_ROW);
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
    node_store_opened(node);
    node_recount_reset(node);
    node_trace(node, TRACE_NODE_OPENED, node->actor, node->is_recovering, 0);
    if (node->phase == NODE_CLOSED) {
        node_services_opened(node);
        seal_floor(node->seal, 0, crdt_stamp_of(node->wall_ms));
        node->started = node->now;
        node->phase = NODE_READING;
        boot_read(node, BOOT_SYS);
        return;
    }
    if (node->phase == NODE_READING) { /* it was refused before all of `sys` was read */
        boot_read(node, BOOT_SYS);
        return;
    }
    node_gossip_renew(node); /* the record names the actor of this opening */
    node_call_hooks(reopened, node);
    boot_rows(node, false);
}

static void boot_read_sys(struct node *node)
{
    boot_read(node, BOOT_SYS);
}

/* A damaged row is skipped, because other peers will send its content again. */
static bool boot_sys_row(struct node *node, const struct store_row *row)
{
    struct slice body;
    struct founding_record founding;
    uint64_t id8;

    if (store_record_open(STORE_SYS, row->key, row->value, &body) != STATUS_OK) {
        metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
        if (slice_equal(row->key, slice_text(NODE_SYS_PROMISED)) ||
            slice_has_prefix(row->key, slice_text(NODE_SYS_BALLOT)))
            node_lack_all(node); /* nobody knows what we promised */
        return true;
    }
    if (slice_equal(row->key, slice_text(NODE_SYS_ADDRESS))) {
        if (node_twin_check(node, body, boot_read_sys))
            node_walk_stop(node, &node->state.boot->walk);
    } else if (slice_equal(row->key, slice_text("founding")) ||
               slice_equal(row->key, slice_text("founding/copy"))) {
        if (!node->is_founded && wire_founding_decode(body, &founding) == STATUS_OK)
            node_founding_adopt(node, &founding);
    } else if (slice_has_prefix(row->key, slice_text(NODE_SYS_MEMBER))) {
        node_gossip_start(node);
        (void)node_record_received(node, NULL, body, &id8);
    } else if (slice_has_prefix(row->key, slice_text(NODE_SYS_PLACE))) {
        node_place_received(node, body);
    }
    node_each_hook (node, load, it)
        if (slice_has_prefix(row->key, slice_text((*it)->sys_prefix)))
            (*it)->load(node, row->key, body);
    node_replicated_load(node, row->key, body);
    return true;
}

/* A damaged row makes the start count all rows, which puts it in quarantine. */
static bool boot_named_row(struct node *node, const struct store_row *row)
{
    if (node_row_decode(row, &node->object_a))
        node_call_hooks(row_counted, node, row->key, &node->object_a);
    else
        node->state.boot->has_damage = true;
    return true;
}

/* One row is enough to know that there are some. */
static bool boot_object_row(struct node *node, const struct store_row *row)
{
    (void)row;
    node_join_note_rows(node);
    node_walk_stop(node, &node->state.boot->walk);
    boot_finish(node);
    return true;
}

static void boot_walked(struct node *node, enum status status)
{
    if (status == STATUS_CORRUPT && node_store_damaged(node))
        return;                /* once more when it is open again */
    if (status == STATUS_IO) { /* the unread rows may be intact */
        node->phase = NODE_STOPPED;
        effects_push(node->fx, EFFECT_STOP)->stop.reason = STATUS_IO;
        return;
    }
    if (status != STATUS_END) {
        node_lack_damaged(node);
        metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
    }
    if (node->phase != NODE_READING)
        boot_finish(node);
    else if (!node->sync || !node_sums_are_whole(node))
        boot_rows(node, false);
    else if (node->state.boot->part == BOOT_SYS)
        boot_read(node, BOOT_JOURNAL);
    else if (node->state.boot->part == BOOT_JOURNAL && node_sums_prefixes(node).size > 0)
        boot_read(node, BOOT_NAMED);
    else
        boot_rows(node, !node->state.boot->has_damage);
}

static bool boot_may_read(struct node *node)
{
    return node->phase < NODE_OPEN;
}

#define BOOT_WALK(of, visit, rows)                                                                 \
    {.family = (of),                                                                               \
     .rows_max = (rows),                                                                           \
     .bytes_max = 4u << 20,                                                                        \
     .row = (visit),                                                                               \
     .end = boot_walked,                                                                           \
     .may_read = boot_may_read,                                                                    \
     .pause = node_walk_at_once}

static void boot_read(struct node *node, enum boot_part part)
{
    static const struct walk_kind kinds[] = {
        [BOOT_SYS] = BOOT_WALK(STORE_SYS, boot_sys_row, 0),
        [BOOT_JOURNAL] = BOOT_WALK(STORE_JOURNAL, node_sums_journal_row, 0),
        [BOOT_NAMED] = BOOT_WALK(STORE_OBJ, boot_named_row, 0),
        [BOOT_ANY_ROW] = BOOT_WALK(STORE_OBJ, boot_object_row, 1)};
    struct node_boot *boot = node->state.boot;

    boot->part = (uint8_t)part;
    boot->walk.prefixes = part == BOOT_NAMED ? node_sums_prefixes(node) : SLICE_NONE;
    node_walk_start(node, &boot->walk, &kinds[part], WALK_ALL, 0);
}

static void boot_close(struct node *node)
{
    node_walk_stop(node, &node->state.boot->walk);
}

const struct node_subsystem node_boot_subsystem = {.state_size = sizeof(struct node_boot),
                                                   .close = boot_close};
