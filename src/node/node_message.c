/* node_message.c: which room hears which message. One line per kind; the work is elsewhere. */
#include "node_room.h"
#include "quota/node_quota.h"
#include "events/node_watch.h"
#include "events/node_channel.h"
#include "gc/node_gc.h"
#include "rebalance/node_move.h"
#include "query/node_sql.h"
#include "paxos/node_strong.h"
#include "services/node_service.h"
#include "nslock/node_nslock.h"

/* Who gives its rows away, who is given up, whose share changes, how far all that is, who has
 * nothing astray, who wants to hear of changes, and what is only passed on. */
static bool message_of_placement(struct node *node, uint64_t peer, const struct frame *frame,
                                 const struct message *message)
{
    if (message->kind == MESSAGE_HAND_OFFER)
        node_take_offered(node, peer, &message->hand_offer);
    else if (message->kind == MESSAGE_HAND_TAKEN)
        node_handoff_taken(node, peer, &message->hand_taken);
    else if (message->kind == MESSAGE_HAND_ASK || message->kind == MESSAGE_HAND_NONE)
        node_owed_message(node, peer, message);
    else if (message->kind == MESSAGE_SEQUENCE)
        node_sequence_message(node, peer, &message->sequence);
    else if (message->kind == MESSAGE_FORGET_ASK)
        node_forget_asked(node, peer, &message->forget_ask);
    else if (message->kind == MESSAGE_FORGET_ACK)
        node_forget_acked(node, peer, &message->forget_ack);
    else if (message->kind == MESSAGE_WEIGHT || message->kind == MESSAGE_WEIGHT_ACK)
        node_weight_message(node, peer, frame, message);
    else if (message->kind == MESSAGE_JOBS)
        node_jobs_message(node, peer, frame, message);
    else if (message->kind == MESSAGE_KEYRING)
        node_keys_received(node, peer, &message->keyring);
    else if (message->kind == MESSAGE_REFUSED)
        node_invite_refused(node, peer, status_from_wire(message->refused.status));
    else if (message->kind == MESSAGE_ENTRY)
        node_replicated_receive(node, peer, frame, &message->entry);
    else if (message->kind == MESSAGE_KEYS)
        node_keys_asked(node, peer, frame, &message->keys);
    else if (message->kind == MESSAGE_CENSUS)
        node_census_message(node, peer, frame, &message->census);
    else if (message->kind == MESSAGE_MESH && message->mesh.about == MESH_DEATH)
        node_death_message(node, peer, &message->mesh);
    else if (message->kind == MESSAGE_MESH)
        node_mesh_message(node, peer, frame, &message->mesh);
    else if (message->kind == MESSAGE_SWEPT_ASK || message->kind == MESSAGE_SWEPT)
        node_classes_message(node, peer, message);
    else if (message->kind == MESSAGE_WATCH || message->kind == MESSAGE_CHANGED)
        node_watch_message(node, peer, message);
    else if (message->kind == MESSAGE_USED)
        node_quota_message(node, peer, &message->used);
    else if (message->kind == MESSAGE_SPENT)
        node_spent_message(node, peer, &message->spent);
    else if (message->kind == MESSAGE_HEALTH || message->kind == MESSAGE_SERVICES ||
             message->kind == MESSAGE_DRAIN || message->kind == MESSAGE_BEAT ||
             message->kind == MESSAGE_LOAD || message->kind == MESSAGE_CATALOG)
        node_services_message(node, peer, message);
    else if (message->kind == MESSAGE_RELAY)
        node_relay_message(node, peer, message);
    else if (message->kind == MESSAGE_NOTIFY_ASK || message->kind == MESSAGE_NOTIFY)
        node_notify_message(node, peer, message);
    else if (message->kind == MESSAGE_PUBLISH)
        node_publish_message(node, peer, frame, &message->publish);
    else if (message->kind == MESSAGE_WITNESS)
        node_witness_message(node, peer, &message->witness);
    else if (message->kind == MESSAGE_HINT_ASK)
        node_lag_asked(node, peer, frame, &message->hint_ask);
    else if (message->kind == MESSAGE_HINT_KEPT)
        node_lag_answered(node, frame->request, &message->hint_kept);
    else if (message->kind == MESSAGE_NSLOCK || message->kind == MESSAGE_NSLOCKED)
        node_nslock_message(node, peer, message);
    else if (message->kind == MESSAGE_SQL_MAP || message->kind == MESSAGE_SQL_MAPPED)
        node_sql_message(node, peer, frame, message);
    else if (message->kind == MESSAGE_PREPARE)
        node_strong_prepare(node, peer, frame, &message->prepare);
    else
        return false;
    return true;
}

/* Refuses the request of a peer that a namespace lock fences. Without a reply, it would last until
 * its timeout, and delay the next lock. A sequencer's notices would even extend that timeout. */
static void message_refuse(struct node *node, uint64_t peer, uint64_t request,
                           const struct message *message)
{
    struct message no;

    if (message->kind == MESSAGE_GET_OBJ || message->kind == MESSAGE_PREPARE)
        no = (struct message){.kind = MESSAGE_OBJ, .obj.status = STATUS_NOT_READY};
    else if (message->kind == MESSAGE_PUT_OBJ && request != 0)
        no = (struct message){.kind = MESSAGE_PUT_ACK, .put_ack.status = STATUS_NOT_READY};
    else if (message->kind == MESSAGE_OP && node_space_is_together(node, message->op.ns))
        no = (struct message){
            .kind = MESSAGE_OP_REPLY,
            .op_reply = {.status = STATUS_NOT_READY, .outcome = OUTCOME_NOT_STORED}};
    else if (message->kind == MESSAGE_LIST)
        no = (struct message){.kind = MESSAGE_ROWS, .rows.status = STATUS_NOT_READY};
    else if (message->kind == MESSAGE_SCAN)
        no = (struct message){.kind = MESSAGE_SCANNED, .scanned.status = STATUS_NOT_READY};
    else if (message->kind == MESSAGE_SQL_MAP)
        no = (struct message){.kind = MESSAGE_SQL_MAPPED, .sql_mapped.status = STATUS_NOT_READY};
    else
        return;
    node_send_reply(node, peer, request, &no);
}

/* Records what traces, request rates and restores need to know of a message. False: it is ignored,
 * because a namespace lock fences its sender. */
static bool message_came(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message *message)
{
    if (node_nslock_fences(node, peer, message)) {
        message_refuse(node, peer, frame->request, message);
        return false;
    }
    if (message->kind == MESSAGE_ENTRY && frame->request != 0 &&
        slice_equal(message->entry.list, slice_text(NODE_SYS_SPACE)) &&
        !node_nslock_has_lease(node, frame->request))
        return false; /* a late proposal: the namespace may have keys by now */
    node_traced_came(node, peer, message);
    node_pace_came(node, peer, frame, message);
    if (message->kind == MESSAGE_AE_DIFF) /* a new replica gets the floor with its rows */
        node_history_raise(node, message->ae_diff.floor);
    if (message->kind == MESSAGE_SCANNED)
        node_scan_note_epoch(node, frame->request, &message->scanned);
    return true;
}

static void message_of_sync(struct node *node, uint64_t peer, const struct message *message)
{
    if (node->sync && node_is_counted(node))
        sync_receive(node->sync, node->now, peer, place_layout(node->place), message);
    else if (message->kind == MESSAGE_AE_ROOT) /* or the sender would wait for its timeout */
        (void)node_send_plain(node, peer,
                              &(struct message){.kind = MESSAGE_AE_DIFF,
                                                .ae_diff = {.status = STATUS_NOT_READY,
                                                            .round = message->ae_root.round}});
}

void node_message(struct node *node, struct node_link *link, const struct frame *frame,
                  const struct message *message)
{
    uint64_t peer = link->peer;
    const struct swim_from sender = {.id8 = peer, .address = link->address, .is_stream = true};

    if (!message_came(node, peer, frame, message))
        return;
    switch (message->kind) {
    case MESSAGE_TABLE:
        node_table_received(node, &sender, message);
        break;
    case MESSAGE_JOIN:
    case MESSAGE_JOINED:
        node_join_message(node, link, message);
        break;
    case MESSAGE_OP:
        node_forward_arrived(node, link, frame, message);
        break;
    case MESSAGE_PUT_OBJ:
    case MESSAGE_GET_OBJ:
        node_replica_asked(node, peer, frame, message);
        break;
    case MESSAGE_LOG_DIGESTS:
        node_log_digests(node, peer, &message->log_digests);
        break;
    case MESSAGE_LIST:
        node_list_asked(node, peer, frame, message);
        break;
    case MESSAGE_SCAN:
        node_scan_asked(node, peer, frame, message);
        break;
    case MESSAGE_OP_REPLY:
        if (frame->request == 0 && message->op_reply.tail != 0)
            node_log_committed(node, &message->op_reply);
        else
            node_forward_answered(node, peer, frame, message);
        break;
    case MESSAGE_PUT_ACK:
    case MESSAGE_OBJ:
    case MESSAGE_ROWS:
    case MESSAGE_SCANNED:
        node_quorum_answered(node, peer, frame, message);
        break;
    case MESSAGE_LOCATE:
    case MESSAGE_LOCATED:
        node_locate_message(node, peer, frame, message);
        break;
    case MESSAGE_AE_ROOT:
    case MESSAGE_AE_DIFF:
    case MESSAGE_AE_NODES:
    case MESSAGE_AE_LEAF_GET:
    case MESSAGE_AE_LEAF:
    case MESSAGE_AE_FETCH:
    case MESSAGE_AE_ITEMS:
    case MESSAGE_AE_DONE:
        message_of_sync(node, peer, message);
        break;
    case MESSAGE_GC_ASK:
    case MESSAGE_GC_ANSWER:
    case MESSAGE_GC_DROP:
    case MESSAGE_GC_LEVEL:
        node_gc_message(node, peer, message);
        break;
    default:
        if (!message_of_placement(node, peer, frame, message))
            node_peer_message(node, &sender, message);
        break;
    }
}
