/* node_gone.c: identities that are gone for good. Containers without a volume are another peer at
 * each start, so in time there are more of them than any table holds. They stay in the tables as
 * long as there is room, so that nobody takes an old record for news; then the oldest give way, at
 * all peers the same ones (swim_table.c, place_spare).
 *
 * One that was dropped may still have its disk. On that it is an owner, and so it is on the disks
 * of others that were away as long. What they tell must not make it one again:
 *
 *   it comes back                       whoever was there all the time
 *     |--- PLACE, ACTIVE as of then ----->|  a full list, the record is older than all that are OUT
 *     |                                   |  in it, and nothing so old can be news here: dropped
 *     |<-- PLACE, OUT a moment later -----|
 *     hands over what it holds, and joins as any newcomer does
 *
 * Who was away itself cannot tell, and believes what it hears: so each peer remembers up to when it
 * has heard all (`known`). While it sees most of the others that is the present, less the time in
 * which tables are compared several times. */
#include "node_move_impl.h"
#include "events/node_watch.h"

#define KNOWN_TIMES 10u /* as long as digests may differ before tables are compared */

/* The row of `sys` that a start would read it from. */
static void gone_row(struct node *node, const char *prefix, struct slice id)
{
    struct store_row *row = effects_alloc(node->fx, sizeof(*row));
    struct writer out = effects_writer(node->fx, 16 + NODE_ID_SIZE);

    write_slice(&out, slice_text(prefix));
    write_slice(&out, id);
    *row = (struct store_row){.family = STORE_SYS, .is_delete = true, .key = writer_done(&out)};
    if (node->phase == NODE_OPEN)
        node_write_rows(node, row, 1);
}

/* Everybody hears that a peer is OUT since just after it wrote that record. */
static void gone_tell(struct node *node, const struct place_record *record)
{
    struct place_record gone = {.id = record->id,
                                .state = PLACE_OUT,
                                .weight = record->weight,
                                .host = record->host,
                                .zone = record->zone,
                                .cell = node->cells.own,
                                .life = record->life,
                                .by = id_prefix(&record->id),
                                .stamp = record->stamp + 1};
    struct writer out = effects_writer(node->fx, PLACE_RECORD_SIZE_MAX);
    struct message message = {.kind = MESSAGE_PLACE};

    node_trace(node, TRACE_IDENTITY_OLD, gone.by, 0, 0);
    if (wire_place_encode(&gone, &out) != STATUS_OK)
        return;
    message.place.record = writer_done(&out);
    node_send_all(node, &message);
}

bool node_gone_is_missed(void *context, uint64_t id8)
{
    const struct node *node = context;
    const struct place_record *record = node->place ? place_find(node->place, id8) : NULL;

    return record && record->state != PLACE_OUT;
}

/* Forgets all about a peer that is gone for good, and may come back as any stranger comes. */
static void node_peer_drop(struct node *node, uint64_t id8)
{
    struct node_peer *peer = node_peer_find(node, id8);

    ensure(id8 != node->self);
    balance_forget(node->balance, id8);
    if (peer && peer->link)
        node_link_close(node, peer->link, STATUS_CLOSED);
    seal_peer_remove(node->seal, id8);
    if (!peer)
        return;
    node_watch_asked(node, id8, &(struct message_watch){.wanted = SLICE_NONE}); /* wants no more */
    node_peer_remove(node, peer);
}

void node_gone_member(struct node *node, uint64_t id8, struct slice id)
{
    if (swim_find(node->swim, id8))
        return; /* it is back */
    node_trace(node, TRACE_IDENTITY_DROPPED, id8, 0, 0);
    gone_row(node, NODE_SYS_MEMBER, id);
    node_peer_drop(node, id8);
}

void node_gone_watch(struct node *node)
{
    struct node_forget *forget = node->state.forget;
    uint64_t lag_us = KNOWN_TIMES * profile_numbers(node->config.profile)->differ_us;
    uint64_t before_ms = node_wall_ago(node, lag_us / 1000);

    if (forget->has_majority && node->now >= node->majority_since + lag_us &&
        crdt_stamp_of(before_ms) > forget->known)
        forget->known = crdt_stamp_of(before_ms);
}

void node_gone_boot(struct node *node)
{
    for (uint32_t i = 0; node->place && i < place_count(node->place); i++)
        if (place_at(node->place, i)->stamp > node->state.forget->known)
            node->state.forget->known = place_at(node->place, i)->stamp;
}

/* Takes a record into the list as place_merge does, in place of the oldest that is OUT if need be.
 * STALE as well: of a peer that was dropped; everybody hears that it is OUT. */
enum status node_gone_merge(struct node *node, const struct place_record *record)
{
    const struct place_record *spare = place_spare(node->place, record);

    if (!spare)
        return place_merge(node->place, record);
    if (record->state != PLACE_OUT && record->stamp < spare->stamp &&
        record->stamp <= node->state.forget->known) {
        gone_tell(node, record);
        return STATUS_STALE;
    }
    gone_row(node, NODE_SYS_PLACE, slice_of(spare->id.bytes, NODE_ID_SIZE));
    place_remove(node->place, id_prefix(&spare->id));
    return place_merge(node->place, record);
}
