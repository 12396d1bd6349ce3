/* node_notify.c: carries keyspace events from the peer that commits a change to the peers that have
 * subscribers (docs/internals/edge.md#keyspace-notifications).
 *
 *   a peer with subscribers                     every other peer
 *     |--- NOTIFY_ASK: namespaces, classes --->|  every second, and when they change
 *     |<-- NOTIFY 41 --------------------------|  the confirmation
 *     |<-- NOTIFY 42: jobs, lpop del ----------|  a change was committed
 *     |<-- NOTIFY 44 --------------------------|  a gap: the subscribers are disconnected
 *
 * The events of a strong key are sent by the proposer whose version was chosen, and those of an
 * eventual write by the entry peer. Nothing is stored or sent twice. */
#include "node_channel_impl.h"

#define NOTIFY_LEASE_US INSTANT_S(10)
#define NOTIFY_CONFIRM_US INSTANT_S(1) /* for which a subscription waits for slow peers */
#define NOTIFY_SILENT_MAX 4u           /* seconds after which a peer's events count as lost */
#define NOTIFY_EXPECTED 1u /* in place of a sequence number: the next NOTIFY follows a gap */

static bool notify_lists(const struct blob *wanted, struct slice ns)
{
    struct reader in = reader_over(blob_slice(wanted));

    while (reader_left(&in) > 0)
        if (slice_equal(read_slice(&in, read_u8(&in)), ns))
            return true;
    return false;
}

/* --- sending events */

static void notify_forget(struct node_peer *peer)
{
    list_remove(&peer->notify.in_receivers);
    blob_drop(&peer->notify.wanted);
}

unsigned node_notify_classes(struct node *node, struct slice ns)
{
    struct node_channels *channels = node->state.channels;
    unsigned classes =
        channels->wanted && notify_lists(channels->wanted, ns) ? channels->classes : 0;

    list_each_safe (struct node_peer, peer, &channels->receivers, notify.in_receivers) {
        if (node->now > peer->notify.wanted_until)
            notify_forget(peer);
        else if (notify_lists(peer->notify.wanted, ns))
            classes |= peer->notify.classes;
    }
    return classes;
}

static void notify_send_one(struct node *node, struct node_peer *peer, struct message_notify notify)
{
    notify.number = peer->notify.number;
    notify.sequence = ++peer->notify.sent;
    (void)node_send_plain(node, peer->id8,
                          &(struct message){.kind = MESSAGE_NOTIFY, .notify = notify});
}

/* Passes the events of a change to the subscribers at this peer. */
static void notify_deliver(struct node *node, const struct message_notify *notify)
{
    node_notes_publish(node, notify->ns, notify->key,
                       notify->revision == 0 ? notify->events : node_notify_order(node, notify));
}

static void notify_send(struct node *node, const struct op *op, struct slice events,
                        uint64_t revision, enum notify_expiry expiry)
{
    struct node_channels *channels = node->state.channels;
    struct message_notify notify = {.ns = op->ns,
                                    .key = store_name_key(op->key),
                                    .events = events,
                                    .revision = revision,
                                    .expiry = (uint8_t)expiry};
    unsigned classes = 0;

    for (size_t i = 0; i < events.size; i++)
        classes |= events.data[i] == KEY_EVENT_LOST ? ~0u : node_event_class(events.data[i]);
    if (channels->classes & classes && notify_lists(channels->wanted, op->ns))
        notify_deliver(node, &notify);
    list_each (struct node_peer, peer, &channels->receivers, notify.in_receivers)
        if (peer->notify.classes & classes && notify_lists(peer->notify.wanted, op->ns))
            notify_send_one(node, peer, notify);
}

void node_notify_send(struct node *node, const struct op *op, struct slice events,
                      uint64_t revision)
{
    notify_send(node, op, events, revision, EXPIRY_CHOSEN);
}

static void notify_send_lost(struct node *node, const struct op *op)
{
    notify_send(node, op, slice_of(&(uint8_t){KEY_EVENT_LOST}, 1), 0, EXPIRY_CHOSEN);
}

static void notify_send_expiry(struct node *node, const struct op *op, uint64_t revision,
                               enum notify_expiry expiry)
{
    notify_send(node, op, slice_of(&(uint8_t){KEY_EVENT_EXPIRED}, 1), revision, expiry);
}

/* Returns the event of an update of a set or map. `path` is that of the element. */
static enum key_event notify_element_event(struct slice path, unsigned update)
{
    if (path.size > 0 && path.data[0] == TYPE_SET)
        return update == UPDATE_REMOVE ? KEY_EVENT_SREM : KEY_EVENT_SADD;
    return update == UPDATE_REMOVE    ? KEY_EVENT_HDEL
           : update == UPDATE_COUNTER ? KEY_EVENT_HINCRBY
                                      : KEY_EVENT_HSET;
}

/* Returns the event of the Redis command that has the same effect as a write other than steps. */
static enum key_event notify_event(const struct op *op)
{
    size_t size = store_name_key(op->key).size;

    if (op->kv.evicts)
        return KEY_EVENT_EVICTED;
    if (op->kv.event != KEY_EVENT_NONE)
        return op->kv.event;
    if (op->kind != OP_UPDATE)
        return op->kind == OP_DELETE ? KEY_EVENT_DEL : KEY_EVENT_SET;
    if (op->kv.is_multi_row) { /* it is named after its first change */
        struct reader in = reader_over(op->kv.body);
        struct slice path = read_slice(&in, read_u16(&in));

        return notify_element_event(path, read_u8(&in));
    }
    if (size < op->key.size)
        return notify_element_event(slice_of(op->key.data + size + 1, op->key.size - size - 1),
                                    op->kv.update);
    if (op->kv.update == UPDATE_EXPIRY)
        return op->kv.ttl_ms > 0 ? KEY_EVENT_EXPIRE : KEY_EVENT_PERSIST;
    if (op->kv.update == UPDATE_RESTORE)
        return op->kv.archived.type == TYPE_TOMBSTONE ? KEY_EVENT_DEL : KEY_EVENT_RESTORE;
    return op->kv.update == UPDATE_COUNTER ? KEY_EVENT_INCRBY
           : op->kv.update == UPDATE_HLL   ? KEY_EVENT_PFADD
                                           : KEY_EVENT_SET;
}

/* Returns that event, followed by `expire` if the write also sets a TTL. */
static struct slice notify_events(const struct op *op, uint8_t events[2])
{
    bool has_ttl = op->kind != OP_DELETE && op->kv.ttl_ms > 0 && op->kv.event == KEY_EVENT_NONE;

    events[0] = (uint8_t)notify_event(op);
    events[1] = KEY_EVENT_EXPIRE;
    return slice_of(events, has_ttl && events[0] != KEY_EVENT_EXPIRE ? 2 : 1);
}

void node_notify_keep(struct node *node, struct node_task *task, struct slice events)
{
    blob_drop(&task->events.packed);
    if (events.size > 0 && !(task->events.packed = blob_copy(events)))
        notify_send_lost(node, &task->op);
}

void node_notify_applied(struct node *node, struct node_task *task, bool is_changed,
                         uint64_t expired)
{
    const struct op *op = &task->op;
    bool has_steps =
        op->kind == OP_UPDATE && (op->kv.update == UPDATE_EDIT || op->kv.update == UPDATE_TXN);
    bool is_visible = is_changed && !task->coord.is_quiet;
    uint8_t buffer[2];

    if (task->coord.verdict != STATUS_OK)
        blob_drop(&task->events.packed);
    else if (is_visible && !has_steps && node_notify_classes(node, op->ns))
        node_notify_keep(node, task, notify_events(op, buffer));
    task->events.expired = 0;
    if (expired != 0 && is_visible && node_notify_classes(node, op->ns) & NOTIFY_EXPIRED)
        task->events.expired = expired;
    if (task->events.packed || task->events.expired != 0)
        task->events.revision = task->coord.dot.stamp;
    if (task->events.first == 0)
        task->events.first = task->events.revision;
}

/* Returns whether a successful eventual write has changed what clients see. */
static bool notify_has_effect(const struct op *op, const struct node_outcome *outcome)
{
    if (op->kind == OP_UPDATE && op->kv.is_multi_row)
        return true;
    if (op->kind == OP_DELETE || (op->kind == OP_UPDATE && op->kv.update == UPDATE_REMOVE))
        return outcome->total > 0 && !outcome->is_created;
    return op->kind == OP_UPDATE && op->kv.update == UPDATE_ADD ? outcome->is_created
                                                                : !outcome->is_unchanged;
}

/* Returns whether a task is an eventual write that has events of its own. The children of an update
 * of several elements have none. Of the deletion of a collection, only the last child has. */
static bool notify_is_eventual(const struct node_task *task)
{
    const struct op *op = &task->op;

    return task->kind == TASK_CLIENT && op_is_kv(op) && node_op_is_eventual_write(op) &&
           !node_op_is_edit(op) &&
           !(task->done && (op->kind == OP_UPDATE || store_name_is_element(op->key))) &&
           !(op->kind == OP_DELETE && task->step == STEP_GROUP);
}

/* Returns whether an attempt of a strong write may have been chosen although its events are no
 * longer known. A write that succeeded at a revision outside its attempts here was refused, or was
 * applied by another proposer, which sends the events. */
static bool notify_is_lost(const struct node_task *task, const struct node_outcome *outcome)
{
    bool has_events = task->events.packed || task->events.expired != 0;

    if (outcome->status != STATUS_OK)
        return true;
    if (outcome->revision == 0)
        return has_events;
    if (outcome->revision == task->events.revision)
        return !has_events;
    return outcome->revision >= task->events.first && outcome->revision < task->events.revision;
}

void node_notify_finished(struct node *node, struct node_task *task,
                          const struct node_outcome *outcome)
{
    bool is_ok = outcome->status == STATUS_OK;
    uint8_t buffer[2];

    if (task->events.revision != 0) {
        bool is_ours = is_ok && outcome->revision == task->events.revision;

        if (is_ours && task->events.expired != 0)
            notify_send_expiry(node, &task->op, task->events.expired, EXPIRY_REPLACED);
        if (is_ours && task->events.packed)
            notify_send(node, &task->op, blob_slice(task->events.packed), outcome->revision,
                        EXPIRY_CHOSEN);
        if (task->coord.is_sent && notify_is_lost(task, outcome))
            notify_send_lost(node, &task->op);
    } else if (node_notify_classes(node, task->op.ns) && notify_is_eventual(task)) {
        if (is_ok && notify_has_effect(&task->op, outcome))
            notify_send(node, &task->op, notify_events(&task->op, buffer), 0, EXPIRY_CHOSEN);
        else if (outcome->outcome == OUTCOME_UNKNOWN || outcome->outcome == OUTCOME_PARTIAL)
            notify_send_lost(node, &task->op);
    }
}

void node_notify_expiring(struct node *node, struct node_task *round, uint64_t revision)
{
    round->events.revision =
        node_notify_classes(node, round->op.ns) & NOTIFY_EXPIRED ? revision : 0;
    if (round->events.revision != 0)
        notify_send_expiry(node, &round->op, revision, EXPIRY_PROPOSED);
}

void node_notify_round(struct node *node, struct node_task *round, enum key_event event)
{
    if (round->events.revision != 0)
        notify_send(node, &round->op, slice_of(&(uint8_t){(uint8_t)event}, 1),
                    round->events.revision, EXPIRY_CHOSEN);
    round->events.revision = 0;
}

static void notify_asked(struct node *node, struct node_peer *peer,
                         const struct message_notify_ask *ask)
{
    /* The events since the last lease were not sent, so the sequence must have a gap. */
    if (!peer->notify.wanted)
        peer->notify.sent = prng_next(&node->prng) >> 1;
    else
        notify_forget(peer);
    peer->notify.wanted = ask->wanted.size > 0 ? blob_copy(ask->wanted) : NULL;
    if (!peer->notify.wanted)
        return;
    list_push_back(&node->state.channels->receivers, &peer->notify.in_receivers);
    peer->notify.wanted_until = node->now + NOTIFY_LEASE_US;
    peer->notify.number = ask->number;
    peer->notify.classes = ask->classes;
    notify_send_one(node, peer, (struct message_notify){0});
}

/* --- requesting events */

static void notify_ask_all(struct node *node)
{
    const struct node_channels *channels = node->state.channels;
    struct message ask = {.kind = MESSAGE_NOTIFY_ASK,
                          .notify_ask = {.number = channels->number,
                                         .wanted = blob_slice(channels->wanted),
                                         .classes = channels->classes}};

    node_each_peer (node, TO_REACHABLE, id8) {
        struct node_peer *peer = node_peer(node, id8);

        if (!peer)
            continue;
        if (peer->notify.received == 0) {
            peer->notify.received = NOTIFY_EXPECTED;
            peer->notify.silent = 0;
        }
        (void)node_send_plain(node, peer->id8, &ask);
    }
}

/* Answers the delayed requests if all peers have confirmed, or the time for that is over. */
static void notify_confirm(struct node *node)
{
    struct node_channels *channels = node->state.channels;

    if (channels->confirm_until == 0)
        return;
    node_each_peer (node, TO_REACHABLE, id8) {
        const struct node_peer *peer = node_peer(node, id8);

        if (channels->wanted && peer && peer->notify.confirmed != channels->number &&
            node->now < channels->confirm_until)
            return;
    }
    channels->confirm_until = 0;
    channels->is_live = channels->wanted != NULL;
    node_listen_resume(node);
    /* A late confirmation must count as a gap, even if an earlier request is being served. */
    list_each (struct node_peer, peer, &node->peer_list, in_peers)
        if (peer->notify.confirmed != channels->number && peer->notify.received != 0)
            peer->notify.received = NOTIFY_EXPECTED;
}

void node_notify_request(struct node *node, struct slice wanted, unsigned classes)
{
    struct node_channels *channels = node->state.channels;

    if (slice_equal(wanted, blob_slice(channels->wanted)) &&
        (wanted.size == 0 || classes == channels->classes))
        return;
    if (!channels->wanted)
        list_each (struct node_peer, peer, &node->peer_list, in_peers)
            peer->notify.received = 0;
    if (wanted.size == 0)
        node_notify_forget_order(node, INSTANT_NEVER);
    blob_drop(&channels->wanted);
    if (wanted.size > 0 && !(channels->wanted = blob_copy(wanted)))
        node_notes_lost(node);
    channels->classes = classes;
    channels->number++;
    channels->confirm_until = node->now + NOTIFY_CONFIRM_US;
    notify_ask_all(node);
    notify_confirm(node);
}

void node_notify_renew(struct node *node)
{
    if (!node->state.channels->wanted)
        return;
    list_each (struct node_peer, other, &node->peer_list, in_peers) {
        struct node_notify_peer *peer = &other->notify;

        if (peer->received == 0 || ++peer->silent <= NOTIFY_SILENT_MAX)
            continue;
        peer->received = 0;
        node_notes_lost(node);
    }
    if (node->now > NOTIFY_LEASE_US)
        node_notify_forget_order(node, node->now - NOTIFY_LEASE_US);
    notify_ask_all(node);
    notify_confirm(node);
}

static void notify_received(struct node *node, struct node_peer *peer,
                            const struct message_notify *notify)
{
    if (!node->state.channels->wanted)
        return;
    if (node->state.channels->is_live && notify->sequence != peer->notify.received + 1)
        node_notes_lost(node);
    peer->notify.received = notify->sequence;
    peer->notify.confirmed = notify->number;
    peer->notify.silent = 0;
    if (notify->events.size == 0)
        notify_confirm(node);
    else if (store_name_is_sound(notify->key))
        notify_deliver(node, notify);
}

void node_notify_message(struct node *node, uint64_t id8, const struct message *message)
{
    struct node_peer *peer = node_peer(node, id8);

    if (peer && message->kind == MESSAGE_NOTIFY_ASK)
        notify_asked(node, peer, &message->notify_ask);
    else if (peer)
        notify_received(node, peer, &message->notify);
}

void node_notify_close(struct node *node)
{
    struct node_channels *channels = node->state.channels;

    node_notify_forget_order(node, INSTANT_NEVER);
    blob_drop(&channels->wanted);
    while (channels->receivers.next && !list_is_empty(&channels->receivers))
        notify_forget(list_entry(channels->receivers.next, struct node_peer, notify.in_receivers));
}
