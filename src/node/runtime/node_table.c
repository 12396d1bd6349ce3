/* node_table.c: two peers whose digests differ find out in what, and both end with the newest of
 * every record: members, places, settings, tokens, keys.
 *
 *   A                                                  B
 *   |--- TABLE sums of 64 ranges of ids ---------------->|
 *   |<-- TABLE rows of those that differ, in brief ------|   equal: its sums, and that was all
 *   |--- records and statements newer here ------------->|
 *   |--- TABLE rows of the same ranges, is_reply ------->|
 *   |<-- records and statements newer there -------------|
 *
 * One difference among 2,000 members costs some 3 KB in place of 130. A table that is smaller than
 * its sums, and that of a peer whose place is not settled, is listed at once: the second and last
 * pair of lines. What is newer is found by whoever reads a brief list, so that nothing depends on
 * who began. */
#include "node_core_impl.h"

#define TABLE_US INSTANT_MS(100)      /* not more often with one peer */
#define MEMBERS_SIZE_MAX (512u << 10) /* bytes: 2,048 members and as many places */

static bool table_is_in(uint64_t ranges, uint64_t id8)
{
    return ranges >> table_range(id8) & 1;
}

/* Everything but rows, which is short. */
static struct message table_head(struct node *node, bool is_reply)
{
    return (struct message){
        .kind = MESSAGE_TABLE,
        .table = {.is_reply = is_reply,
                  .founding = node_founding_hash(node),
                  .cell = node->cells.own,
                  .shared = node_cell_view(node) > 0 ? catalog_shared_digest(node->catalog) | 1 : 0,
                  .peers = node->place ? place_count(node->place) : 0,
                  .keyring = node->keyring.stamp,
                  .keyring_by = node->keyring.by,
                  .entries = node_replicated_hashes(node)}};
}

void node_table_brief(struct node *node, uint64_t peer, bool is_reply)
{
    struct message message = table_head(node, is_reply);

    message.table.is_brief = 1;
    (void)node_send_plain(node, peer, &message);
}

void node_table_send(struct node *node, uint64_t peer, bool is_reply, uint64_t ranges)
{
    struct writer members = effects_writer(node->fx, MEMBERS_SIZE_MAX / 8);
    uint32_t count = node->place ? place_count(node->place) : 0;
    struct writer places = effects_writer(node->fx, 16u * count);
    struct message message = table_head(node, is_reply);

    swim_table_write(node->swim, ranges, &members);
    for (uint32_t i = 0; i < count; i++) {
        const struct place_record *record = place_at(node->place, i);

        if (!table_is_in(ranges, id_prefix(&record->id)))
            continue;
        write_u64(&places, id_prefix(&record->id));
        write_u64(&places, record->stamp);
    }
    message.table.ranges = ranges;
    message.table.members = writer_done(&members);
    message.table.places = writer_done(&places);
    (void)node_send_plain(node, peer, &message);
}

/* --- sums */

static void table_sums(struct node *node, uint64_t sums[TABLE_RANGES])
{
    memset(sums, 0, TABLE_RANGES * sizeof(*sums));
    swim_table_sums(node->swim, sums);
    place_each (record, node->place)
        sums[table_range(id_prefix(&record->id))] += place_hash_of(node->place, record);
}

void node_table_send_sums(struct node *node, uint64_t peer, bool is_reply)
{
    uint64_t sums[TABLE_RANGES];
    struct writer out = writer_local(sizeof(sums));
    struct message message = table_head(node, is_reply);

    table_sums(node, sums);
    for (unsigned i = 0; i < TABLE_RANGES; i++)
        write_u64(&out, sums[i]);
    message.table.sums = writer_done(&out);
    (void)node_send_plain(node, peer, &message);
}

uint64_t node_table_differs(struct node *node, const struct message_table *table)
{
    uint64_t sums[TABLE_RANGES], differs = 0;
    struct reader in = reader_over(table->sums);

    if (table->sums.size != sizeof(sums))
        return table->ranges ? table->ranges : TABLE_RANGES_ALL;
    table_sums(node, sums);
    for (unsigned i = 0; i < TABLE_RANGES; i++)
        differs |= (uint64_t)(read_u64(&in) != sums[i]) << i;
    return differs;
}

void node_table_soon(struct node *node, uint64_t id8)
{
    struct node_peer *peer = node_peer(node, id8);

    if (!peer || peer->table_at > node->now ||
        (!swim_find(node->swim, id8) && node->cells.own == 0))
        return;
    peer->table_at = node->now + TABLE_US;
    if (!swim_find(node->swim, id8)) { /* it does not know that there are two cells by now */
        node_table_brief(node, id8, true);
        return;
    }
    node_trace(node, TRACE_TABLE_DIFFERS, id8, 0, 0);
    if (swim_count(node->swim) > TABLE_RANGES && !node->is_place_due)
        node_table_send_sums(node, id8, false);
    else
        node_table_send(node, id8, false, TABLE_RANGES_ALL);
}

/* --- what comes */

void node_table_places(struct node *node, uint64_t peer, uint64_t ranges, struct slice brief)
{
    struct reader in = reader_over(brief);
    uint64_t id8 = 0, stamp = 0;

    place_each (record, node->place) {
        uint64_t ours = id_prefix(&record->id);

        while (id8 < ours && reader_left(&in) >= 16) {
            id8 = read_u64(&in);
            stamp = read_u64(&in);
        }
        if (table_is_in(ranges, ours) && (id8 != ours || stamp < record->stamp))
            node_place_tell(node, peer, record);
    }
}

void node_place_differs(struct node *node, uint64_t id8)
{
    const struct place_record *newest = NULL;

    for (uint32_t i = 0; i < place_count(node->place); i++)
        if (!newest || place_at(node->place, i)->stamp > newest->stamp)
            newest = place_at(node->place, i);
    if (newest)
        node_place_tell(node, id8, newest);
    node_table_soon(node, id8);
}

/* What pings say of the ring; 0: it is as the founder made it. */
static uint64_t table_keys_digest(const struct node *node)
{
    uint64_t words[] = {node->keyring.stamp, node->keyring.by};
    uint8_t key[HASH_SEED_SIZE] = {0};

    return words[0] ? hash_sip64(key, words, sizeof(words)) : 0;
}

uint64_t node_lists_common(const struct node *node)
{
    return node_replicated_digest(node) + table_keys_digest(node);
}

void node_lists_digest(struct node *node)
{
    swim_place_digest(node->swim, place_digest(node->place) + node_lists_common(node) +
                                      node->cells.own * 0x9e3779b97f4a7c15u);
}
