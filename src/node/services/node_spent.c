/* node_spent.c: how much clients of the proxy have asked for at all peers together. One peer, drawn
 * by the name, has the bucket of a client:
 *
 *   the proxy's peer                          the one with the bucket
 *     |--- SPENT: name, rate, requests ---------->|   each quarter of a second
 *     |<-- SPENT: name, level --------------------|
 *
 * No request waits for this, and the next message makes up for a lost one.
 *
 * Rows without a rate invalidate a slot of the proxy's cache, and must reach every peer. Each slot
 * has the version at which it last changed, so the backlog has a fixed size. A peer is sent all
 * slots newer than the version it acknowledged, followed by a marker row with the current version.
 * Links deliver in order, so the echo of the marker acknowledges them.
 *
 * With cells, each other subtree of cells has a backlog too. It goes to one contact, which passes
 * the slots on as its own. A client's bucket is in the cell with the prefix of its name; a contact
 * forwards the requests, and replies with the last level that it knows. */
#include <stdlib.h>

#include "bucket.h"
#include "node_service_impl.h"
#include "quota/node_quota.h"

#define ROW_SIZE 24u                  /* bytes: name u64 | level u64 | requests u32 | rate u32 */
#define ROWS_MAX 512u                 /* of a message */
#define MARKER_RATE UINT32_MAX        /* above the rate of any route */
#define SLOTS (ROUTE_CACHE_SLOTS + 1) /* the last one stands for ROUTE_CACHE_ALL */
#define RESEND_US INSTANT_S(1)

/* The cache invalidations for a subtree of cells. The versions are those of node_spent. */
struct spent_subtree {
    uint64_t version, sent, acked;
    instant resend_at;
    uint64_t changed[SLOTS];
};

struct node_spent {
    struct spent_subtree *subtrees[CELL_DEPTH_MAX]; /* owned; allocated on first use */
    struct bucket buckets[BUCKETS];
    uint64_t version;        /* counts this peer's cache invalidations */
    uint64_t changed[SLOTS]; /* the version of the last one of each slot */
};

/* Allocates the state on first use. False: no memory. */
static bool spent_open(struct node *node)
{
    if (!node->state.spent)
        node->state.spent = calloc(1, sizeof(*node->state.spent));
    return node->state.spent != NULL;
}

static void node_spent_close(struct node *node)
{
    for (unsigned bucket = 0; node->state.spent && bucket < CELL_DEPTH_MAX; bucket++)
        free(node->state.spent->subtrees[bucket]);
}

static void spent_write(const struct spent *row, struct writer *out)
{
    write_u64(out, row->name);
    write_u64(out, row->level);
    write_u32(out, row->requests);
    write_u32(out, row->rate);
}

static struct spent spent_read(struct reader *in)
{
    struct spent row = {.name = read_u64(in), .level = read_u64(in)};

    row.requests = read_u32(in);
    row.rate = read_u32(in);
    return row;
}

/* Pours requests into the bucket, which is ours, and tells its level. */
static void spent_pour(struct node *node, struct spent *row)
{
    struct bucket *bucket;

    if (!spent_open(node))
        return;
    bucket = bucket_of(node->state.spent->buckets, row->name, row->rate, node->now);
    row->level = bucket_level(bucket, node->now) + (uint64_t)row->requests * BUCKET_REQUEST;
    bucket_set(bucket, row->level, node->now);
}

static void spent_show(struct node *node, const struct spent *row)
{
    effects_push(node->fx, EFFECT_SPENT)->spent = *row;
}

/* --- cache invalidations */

/* Queues a slot for this cell, and for the subtrees of cells from bit `from` on. */
static void spent_change(struct node *node, uint64_t slot, unsigned from)
{
    if (!spent_open(node))
        return;
    slot = slot == ROUTE_CACHE_ALL ? ROUTE_CACHE_SLOTS : slot % ROUTE_CACHE_SLOTS;
    node->state.spent->changed[slot] = ++node->state.spent->version;
    for (unsigned bucket = from; bucket < node_cell_view(node); bucket++) {
        struct spent_subtree **subtree = &node->state.spent->subtrees[bucket];

        if (*subtree || (*subtree = calloc(1, sizeof(**subtree))))
            (*subtree)->changed[slot] = (*subtree)->version = node->state.spent->version;
    }
}

/* Sends the slots that a peer has not acknowledged, and the marker only if all of them left. */
static void spent_send_backlog(struct node *node, uint64_t to, const uint64_t changed[SLOTS],
                               uint64_t acked)
{
    SCRATCH uint8_t buffer[ROWS_MAX * ROW_SIZE];
    struct writer out = writer_over(buffer, sizeof(buffer));
    struct message message = {
        .kind = MESSAGE_SPENT,
        .spent = {.is_reply = 1, .is_for_subtree = node_is_other_cell(node, to)}};

    for (uint32_t slot = 0; slot < SLOTS; slot++) {
        if (changed[slot] > acked)
            spent_write(&(struct spent){.name = slot < ROUTE_CACHE_SLOTS ? slot : ROUTE_CACHE_ALL},
                        &out);
        if (out.size == 0 || (out.size < sizeof(buffer) && slot + 1 < SLOTS))
            continue;
        message.spent.rows = writer_done(&out);
        if (!node_send_plain(node, to, &message))
            return;
        out = writer_over(buffer, sizeof(buffer));
    }
    spent_write(&(struct spent){.name = node->state.spent->version, .rate = MARKER_RATE}, &out);
    message.spent.is_reply = 0;
    message.spent.rows = writer_done(&out);
    (void)node_send_plain(node, to, &message);
}

static void spent_send_cells(struct node *node)
{
    for (unsigned bucket = 0; node->state.spent && bucket < node_cell_view(node); bucket++) {
        struct spent_subtree *subtree = node->state.spent->subtrees[bucket];
        uint64_t contact;

        if (!subtree || subtree->acked >= subtree->version ||
            (subtree->sent >= subtree->version && node->now < subtree->resend_at))
            continue;
        if (subtree->acked < subtree->sent && node->now >= subtree->resend_at)
            node_cell_contact_failed(node, bucket);
        if (subtree->acked >= subtree->sent || node->now >= subtree->resend_at)
            subtree->resend_at = node->now + RESEND_US;
        subtree->sent = node->state.spent->version;
        if ((contact = node_cell_contact(node, bucket)))
            spent_send_backlog(node, contact, subtree->changed, subtree->acked);
    }
}

static void spent_send_changes(struct node *node)
{
    uint64_t version = node->state.spent ? node->state.spent->version : 0;

    node_each_peer (node, TO_LIVE, id8) {
        struct node_peer *peer = version > 0 ? node_peer(node, id8) : NULL;

        if (!peer || peer->cache_acked == version ||
            (peer->cache_sent == version && node->now < peer->cache_resend_at))
            continue;
        peer->cache_sent = version;
        peer->cache_resend_at = node->now + RESEND_US;
        spent_send_backlog(node, id8, node->state.spent->changed, peer->cache_acked);
    }
    spent_send_cells(node);
}

static void spent_acked(struct node *node, uint64_t from, uint64_t version)
{
    struct node_peer *peer = node_peer(node, from);

    if (peer && version > peer->cache_acked && version <= peer->cache_sent)
        peer->cache_acked = version;
}

static void spent_subtree_acked(struct node *node, uint64_t from, uint64_t version)
{
    unsigned bucket = id8_prefix(from, node->self);
    struct spent_subtree *subtree = node->state.spent ? node->state.spent->subtrees[bucket] : NULL;

    if (subtree && version > subtree->acked && version <= subtree->sent) {
        subtree->acked = version;
        subtree->resend_at = node->now + RESEND_US;
    }
}

/* --- rate limits */

/* Returns the peer that has a client's bucket, or the next one on the way there; 0: none. */
static uint64_t spent_home(struct node *node, uint64_t name)
{
    return node_is_other_cell(node, name) ? node_cell_contact(node, id8_prefix(name, node->self))
                                          : node_quota_home(node, name);
}

/* Sends rows to their homes, in one message for each. It skips the homes 0 and this peer. */
static void spent_send_rows(struct node *node, const struct spent *rows, uint64_t *homes,
                            uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        SCRATCH_WRITER(out, ROWS_MAX * ROW_SIZE);
        struct message message = {.kind = MESSAGE_SPENT};
        uint64_t home = homes[i];

        if (home == node->self || home == 0)
            continue;
        for (uint32_t k = i; k < count; k++)
            if (homes[k] == home) {
                spent_write(&rows[k], &out);
                homes[k] = 0;
            }
        message.spent.rows = writer_done(&out);
        message.spent.is_for_subtree = node_is_other_cell(node, home);
        (void)node_send_plain(node, home, &message);
    }
}

/* Passes on the rows that a peer of another cell has sent for this peer's subtree. */
static void spent_forward(struct node *node, uint64_t peer, const struct message_spent *spent)
{
    struct reader in = reader_over(spent->rows);
    SCRATCH struct spent rows[ROWS_MAX];
    SCRATCH uint64_t homes[ROWS_MAX];
    unsigned from = id8_prefix(peer, node->self) + 1;
    uint32_t count = 0;

    while (count < ROWS_MAX && reader_left(&in) >= ROW_SIZE) {
        struct spent row = spent_read(&in);

        if (spent->is_reply && row.rate == 0) {
            spent_change(node, row.name, from);
        } else if (!spent->is_reply && row.rate == MARKER_RATE) {
            spent_send_changes(node);
        } else if (!spent->is_reply && row.rate != 0 && id8_prefix(row.name, node->self) >= from) {
            homes[count] = spent_home(node, row.name);
            rows[count++] = row;
        }
    }
    spent_send_rows(node, rows, homes, count);
}

/* Keeps the level that a bucket's home has reported, for the peers whose requests pass here. */
static void spent_remember(struct node *node, const struct spent *row)
{
    if (row->rate != 0 && node_cell_view(node) > 0 && spent_open(node))
        bucket_set(bucket_of(node->state.spent->buckets, row->name, row->rate, node->now),
                   row->level, node->now);
}

/* --- events and messages */

/* Other cells do not notice that a peer has stopped with invalidations that it had not sent yet.
 * Returns whether this peer is the one that notifies them, which is needed only if a route caches.
 */
static bool spent_reports_stop(struct node *node, uint64_t stopped)
{
    uint64_t home = stopped;

    for (uint32_t i = 0; home == stopped && i < place_count(node->place); i++)
        home = node_quota_home(node, i);
    for (uint32_t i = 0; home == node->self && i < catalog_routes(node->catalog); i++)
        if (route_read(&catalog_route(node->catalog, i)->service).cache > 0)
            return true;
    return false;
}

/* Empties the proxy's cache if a member has died, left or restarted, because its undelivered
 * invalidations are lost. `old_rank` is -1 for a new member. */
static void node_spent_member(struct node *node, const struct swim_output *change)
{
    uint64_t id8 = change->id8;
    int old_rank = change->old_rank;
    const struct swim_view *view = swim_find(node->swim, id8);
    struct node_peer *peer = node_peer(node, id8);
    bool has_stopped;

    if (!view || !view->record)
        return;
    has_stopped = (view->rank >= RANK_DEAD && (int)view->rank != old_rank) || !peer ||
                  peer->boot_counter != view->record->boot_counter;
    if (peer)
        peer->boot_counter = view->record->boot_counter;
    if (!has_stopped || old_rank < 0)
        return;
    spent_show(node, &(struct spent){.name = ROUTE_CACHE_ALL});
    if (node_cell_view(node) > 0 && spent_reports_stop(node, id8))
        spent_change(node, ROUTE_CACHE_ALL, 0);
}

void node_spent_tell(struct node *node, const struct event *event)
{
    uint32_t count = event->spent.count < ROWS_MAX ? event->spent.count : ROWS_MAX;
    uint64_t homes[ROWS_MAX];

    for (uint32_t i = 0; i < count; i++) {
        struct spent row = event->spent.rows[i];

        homes[i] = row.rate == 0 ? 0 : spent_home(node, row.name);
        if (row.rate == 0)
            spent_change(node, row.name, 0);
        if (homes[i] == node->self) {
            spent_pour(node, &row);
            spent_show(node, &row);
        }
    }
    if (count < ROWS_MAX) /* after a full event the driver has more */
        spent_send_changes(node);
    spent_send_rows(node, event->spent.rows, homes, count);
}

/* Called once a second. With cells, it resends invalidations, because a peer without a proxy passes
 * them on too. */
static void node_spent_tick(struct node *node)
{
    if (node_cell_view(node) > 0)
        spent_send_changes(node);
}

void node_spent_message(struct node *node, uint64_t peer, const struct message_spent *spent)
{
    struct reader in = reader_over(spent->rows);
    SCRATCH_WRITER(out, ROWS_MAX * ROW_SIZE);
    struct message answer = {.kind = MESSAGE_SPENT,
                             .spent = {.is_reply = 1, .is_for_subtree = spent->is_for_subtree}};

    if (spent->is_for_subtree && node->place && node->phase == NODE_OPEN)
        spent_forward(node, peer, spent);
    while (reader_left(&in) >= ROW_SIZE) {
        struct spent row = spent_read(&in);

        if (spent->is_reply && row.rate != MARKER_RATE) {
            spent_show(node, &row);
            spent_remember(node, &row);
        } else if (spent->is_reply && node_is_other_cell(node, peer)) {
            spent_subtree_acked(node, peer, row.name);
        } else if (spent->is_reply) {
            spent_acked(node, peer, row.name);
        }
        if (spent->is_reply || row.rate == 0)
            continue;
        if (row.rate != MARKER_RATE)
            spent_pour(node, &row);
        spent_write(&row, &out);
    }
    answer.spent.rows = writer_done(&out);
    if (!spent->is_reply)
        (void)node_send_plain(node, peer, &answer);
}

const struct node_subsystem node_spent_subsystem = {
    .close = node_spent_close, .tick = node_spent_tick, .rank_changed = node_spent_member};
