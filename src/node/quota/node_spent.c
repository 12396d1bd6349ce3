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
 * Links deliver in order, so the echo of the marker acknowledges them. Older peers echo it as they
 * do any row with a rate. */
#include <stdlib.h>

#include "bucket.h"
#include "node_quota_impl.h"

#define ROW_SIZE 24u           /* bytes: name u64 | level u64 | requests u32 | rate u32 */
#define ROWS_MAX 512u          /* of a message */
#define MARKER_RATE UINT32_MAX /* above the rate of any route */
#define RESEND_US INSTANT_S(1)

struct node_spent {
    struct bucket buckets[BUCKETS];
    uint64_t version;                    /* counts this peer's cache invalidations */
    uint64_t changed[ROUTE_CACHE_SLOTS]; /* the version of the last one of each slot */
};

/* Allocates the state on first use. False: no memory. */
static bool spent_open(struct node *node)
{
    if (!node->spent)
        node->spent = calloc(1, sizeof(*node->spent));
    return node->spent != NULL;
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
    bucket = bucket_of(node->spent->buckets, row->name, row->rate, node->now);
    row->level = bucket_level(bucket, node->now) + (uint64_t)row->requests * BUCKET_REQUEST;
    bucket_set(bucket, row->level, node->now);
}

static void spent_show(struct node *node, const struct spent *row)
{
    effects_push(node->fx, EFFECT_SPENT)->spent = *row;
}

/* --- cache invalidations */

static void spent_change(struct node *node, const struct spent *rows, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (rows[i].rate == 0 && spent_open(node))
            node->spent->changed[rows[i].name % ROUTE_CACHE_SLOTS] = ++node->spent->version;
}

/* Sends the slots that a peer has not acknowledged, and the marker only if all of them left. */
static void spent_send_backlog(struct node *node, uint64_t to, uint64_t acked)
{
    SCRATCH uint8_t buffer[ROWS_MAX * ROW_SIZE];
    struct writer out = writer_over(buffer, sizeof(buffer));
    struct message message = {.kind = MESSAGE_SPENT, .spent = {.is_reply = 1}};

    for (uint32_t slot = 0; slot < ROUTE_CACHE_SLOTS; slot++) {
        if (node->spent->changed[slot] > acked)
            spent_write(&(struct spent){.name = slot}, &out);
        if (out.size == 0 || (out.size < sizeof(buffer) && slot + 1 < ROUTE_CACHE_SLOTS))
            continue;
        message.spent.rows = writer_done(&out);
        if (!node_send_plain(node, to, &message))
            return;
        out = writer_over(buffer, sizeof(buffer));
    }
    spent_write(&(struct spent){.name = node->spent->version, .rate = MARKER_RATE}, &out);
    message.spent = (struct message_spent){.rows = writer_done(&out)};
    (void)node_send_plain(node, to, &message);
}

static void spent_send_changes(struct node *node)
{
    uint64_t version = node->spent ? node->spent->version : 0;

    for (uint32_t i = 0; version > 0 && i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);
        uint64_t id8 = id_prefix(&view->id);
        struct node_peer *peer = id8 == node->self ? NULL : node_peer(node, id8);

        if (!peer || view->rank >= RANK_DEAD || peer->cache_acked == version ||
            (peer->cache_sent == version && node->now < peer->cache_resend_at))
            continue;
        peer->cache_sent = version;
        peer->cache_resend_at = node->now + RESEND_US;
        spent_send_backlog(node, peer->id8, peer->cache_acked);
    }
}

static void spent_acked(struct node *node, uint64_t from, uint64_t version)
{
    struct node_peer *peer = node_peer(node, from);

    if (peer && version > peer->cache_acked && version <= peer->cache_sent)
        peer->cache_acked = version;
}

/* --- events and messages */

void node_spent_member(struct node *node, uint64_t id8, int old_rank)
{
    const struct swim_view *view = swim_find(node->swim, id8);
    struct node_peer *peer = node_peer(node, id8);
    bool has_stopped;

    if (!view || !view->record)
        return;
    has_stopped = (view->rank >= RANK_DEAD && (int)view->rank != old_rank) || !peer ||
                  peer->boot_counter != view->record->boot_counter;
    if (peer)
        peer->boot_counter = view->record->boot_counter;
    if (has_stopped && old_rank >= 0)
        spent_show(node, &(struct spent){.name = ROUTE_CACHE_ALL});
}

void node_spent_tell(struct node *node, const struct event *event)
{
    uint32_t count = event->spent.count < ROWS_MAX ? event->spent.count : ROWS_MAX;
    uint64_t homes[ROWS_MAX], home;

    for (uint32_t i = 0; i < count; i++)
        homes[i] =
            event->spent.rows[i].rate == 0 ? 0 : node_quota_home(node, event->spent.rows[i].name);
    spent_change(node, event->spent.rows, count);
    if (count < ROWS_MAX) /* after a full event the driver has more */
        spent_send_changes(node);
    for (uint32_t i = 0; i < count; i++) {
        struct spent row = event->spent.rows[i];
        SCRATCH uint8_t room[ROWS_MAX * ROW_SIZE];
        struct writer out = writer_over(room, sizeof(room));
        struct message told = {.kind = MESSAGE_SPENT};

        home = homes[i];
        if (home == node->self) {
            spent_pour(node, &row);
            spent_show(node, &row);
        }
        if (home == node->self || home == 0)
            continue;
        for (uint32_t k = i; k < count; k++) /* all that this peer has the buckets of */
            if (homes[k] == home) {
                spent_write(&event->spent.rows[k], &out);
                homes[k] = 0;
            }
        told.spent.rows = writer_done(&out);
        (void)node_send_plain(node, home, &told);
    }
}

void node_spent_message(struct node *node, uint64_t peer, const struct message_spent *spent)
{
    struct reader in = reader_over(spent->rows);
    SCRATCH uint8_t room[ROWS_MAX * ROW_SIZE];
    struct writer out = writer_over(room, sizeof(room));
    struct message answer = {.kind = MESSAGE_SPENT, .spent = {.is_reply = 1}};

    while (reader_left(&in) >= ROW_SIZE) {
        struct spent row = spent_read(&in);

        if (spent->is_reply && row.rate == MARKER_RATE)
            spent_acked(node, peer, row.name);
        else if (spent->is_reply)
            spent_show(node, &row);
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
