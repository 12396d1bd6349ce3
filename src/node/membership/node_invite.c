/* node_invite.c: newcomers without a cluster key are let in by an invite
 * (docs/internals/security.md#invites).
 *
 *   guest                               any member                     owners of the row
 *     |-- ticket, proof of its secret -->|                                |
 *     |                                  |-- GET seat, of whom is it? ----->|
 *     |                                  |-- PUT our guest, once, if free ->|
 *     |<-- KEYRING, or REFUSED ----------|<- durable at a quorum -----------|
 *     |-- JOIN, as everybody -------->
 *
 * Each use of an invite is a seat: a row of the namespace _invites that names who took it, written
 * like any idempotent write that must find nothing. So two members never give one seat to two
 * guests, and a guest that asks twice, or many members at once, has one. Guests begin at different
 * seats; if two want one at the same time, neither gets it and both ask again.
 *
 * A guest has a ring of its own, whose only key is the secret of its invite: nobody but members
 * that make the same secret can talk to it. It is told the cluster's ring and joins with that. */
#include <stdio.h>

#include "node_membership_impl.h"
#include "field.h"

#define INVITE_SPACE "_invites"
#define INVITE_ANSWER_US INSTANT_S(10)    /* to count, and to be told */
#define INVITE_KEPT_MS UINT64_C(86400000) /* seats outlive the ticket by clocks that differ */

/* --- making one */

static void invite_seed(struct writer *out, struct slice seed)
{
    if (seed.size == 0 || out->capacity - out->size < seed.size + 1)
        return;
    if (out->size)
        write_u8(out, ',');
    write_slice(out, seed);
}

/* Our own seeds that are names, which outlive addresses, and the addresses of members that live, as
 * many as fit. */
static struct slice invite_seeds(struct node *node)
{
    char *text = effects_alloc(node->fx, SEAL_INVITE_SEEDS_MAX), one[ADDRESS_TEXT_MAX];
    struct writer out = writer_over(text, SEAL_INVITE_SEEDS_MAX);
    struct address address;

    for (const char *seed = node->state.join->seeds_text; *seed; seed += strspn(seed, ",")) {
        struct slice name = slice_of(seed, strcspn(seed, ","));

        if (!address_parse(name, &address))
            invite_seed(&out, name);
        seed += name.size;
    }
    swim_each (view, node->swim)
        if (view->rank == RANK_ALIVE)
            invite_seed(&out, slice_text(address_format(&view->address, one)));
    return writer_done(&out);
}

void node_invite_make(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;
    struct result *result;
    struct writer out = effects_writer(node->fx, SEAL_INVITE_TEXT_MAX);
    struct seal_ticket made = {.expires = node_wall_ms(node) + op->invite.ttl_ms,
                               .uses = (uint16_t)op->invite.uses};

    if (!node_clock_admits(node, task))
        return;
    if (task->is_cancelled) {
        node_task_end(node, task);
        return;
    }
    result = node_reply_status(node, op, task->ticket, STATUS_OK);
    node->ports.entropy.fill(node->ports.entropy.context, made.number, sizeof(made.number));
    result->status = seal_invite_write(&node->keyring, &made, invite_seeds(node), &out);
    result->invite.secret = writer_done(&out);
    result->invite.expires_ms = made.expires;
    node_task_end(node, task);
}

/* --- the member that is asked */

static void invite_answer(struct node *node, struct node_link *link, enum status status)
{
    struct frame head = {.flags = FRAME_REPLY};
    struct message answer = {.kind = MESSAGE_REFUSED, .refused = {.status = (uint8_t)status}};
    struct node_id guest = hash_node_id(seal_stream_peer_key(link->stream));

    if (status == STATUS_OK)
        answer = node_keys_message(node);
    node_trace(node, TRACE_INVITE_SHOWN, id_prefix(&guest), status, 0);
    (void)node_send_link(node, link, &head, &answer);
}

/* Reads who has a seat, or takes it for the guest. */
static void invite_ask(struct node *node, struct node_link *link, enum op_kind kind, uint16_t seat)
{
    const struct seal_ticket *shown = seal_stream_ticket(link->stream);
    struct node_id guest = hash_node_id(seal_stream_peer_key(link->stream));
    struct node_task *task;
    struct op op = {.kind = kind,
                    .consistency = CONSISTENCY_QUORUM,
                    .sloppy = SLOPPY_NO,
                    .ns = slice_text(INVITE_SPACE)};
    char key[2 * sizeof(shown->number) + 8];

    ensure(shown && seat < shown->uses);
    field_put_hex(shown->number, sizeof(shown->number), key);
    (void)snprintf(key + 2 * sizeof(shown->number), 8, "/%u", seat);
    op.key = slice_text(key);
    if (kind == OP_PUT) {
        op.condition = CONDITION_ABSENT;
        op.idempotency = slice_text("seat");
        op.kv.body = slice_of(guest.bytes, sizeof(guest.bytes));
        /* A retry must have the same TTL, so the TTL cannot depend on this member's clock. */
        op.kv.ttl_ms = INVITE_TTL_MAX_MS + INVITE_KEPT_MS;
        op.kv.expires_ms = shown->expires + INVITE_KEPT_MS;
    }
    task = node_task_for(node, TASK_CLIENT, &op);
    if (!task) {
        invite_answer(node, link, STATUS_OVERLOAD);
        return;
    }
    node_task_child(task, node_invite_counted, link->id, seat);
    node_task_timed(node, task, 0);
    node_task_hash(node, task);
    node_idempotency_name(node, task);
    node_task_begin(node, task);
}

enum status node_invite_shown(struct node *node, struct node_link *link, uint64_t id8)
{
    const struct seal_ticket *shown = seal_stream_ticket(link->stream);

    link->state = LINK_READY;
    link->is_retired = true;
    heap_set(&node->timers, &link->timer.in_timers, node->now + INVITE_ANSWER_US);
    invite_ask(node, link, OP_GET, (uint16_t)(id8 % shown->uses));
    return STATUS_OK;
}

/* Who has the seat that was read: nobody, this guest, or another. */
static enum status invite_holder(struct node *node, struct slice object,
                                 const struct node_id *guest)
{
    uint16_t at;

    if (crdt_object_decode(object, &node->object_a) != STATUS_OK)
        return STATUS_CORRUPT;
    if (!crdt_object_winner(&node->object_a, &at) ||
        !crdt_value_is_live(&node->object_a, &node->object_a.values[at], node_wall_ms(node)))
        return STATUS_MISSING;
    return slice_equal(node->object_a.values[at].body, slice_of(guest->bytes, NODE_ID_SIZE))
               ? STATUS_OK
               : STATUS_CONFLICT;
}

void node_invite_counted(struct node *node, struct node_task *task,
                         const struct node_outcome *outcome)
{
    struct node_link *link = node_link_find(node, (link_id)task->parent);
    bool is_read = task->op.kind == OP_GET;
    enum status status = outcome->status;
    uint16_t seat = (uint16_t)task->part;
    const struct seal_ticket *shown;
    struct node_id guest;

    node_task_end(node, task);
    if (!link)
        return; /* it has gone: who comes back has its seat */
    shown = seal_stream_ticket(link->stream);
    guest = hash_node_id(seal_stream_peer_key(link->stream));
    /* The expiry is checked after the read, which waits until this peer has checked its clock. */
    if (is_read && shown->expires <= node_wall_ms(node))
        status = STATUS_INVITE_OLD;
    if (is_read && status == STATUS_OK)
        status = invite_holder(node, outcome->object, &guest);
    if (is_read && status == STATUS_MISSING) {
        invite_ask(node, link, OP_PUT, seat);
        return;
    }
    seat = (uint16_t)((seat + 1) % shown->uses);
    if (!is_read || status != STATUS_CONFLICT)
        invite_answer(node, link, status);
    else if (seat == id_prefix(&guest) % shown->uses)
        invite_answer(node, link, STATUS_INVITE_SPENT);
    else
        invite_ask(node, link, OP_GET, seat);
}

/* --- the guest */

/* The cluster's ring: we join as everybody does, over new links. */
void node_invite_honoured(struct node *node, uint64_t peer, const struct seal_keyring *ring)
{
    node_trace(node, TRACE_INVITE_TAKEN, peer, 0, 0);
    node->state.keys->saved_stamp = UINT64_MAX; /* no ring has that: ours is not on the disk yet */
    node_keys_adopt(node, ring);
    node->state.join->round = 0;
    pool_each (struct node_link, link, &node->links)
        if (link->state != LINK_FREE)
            node_link_close(node, link, STATUS_CLOSED);
}

void node_invite_refused(struct node *node, uint64_t peer, enum status status)
{
    struct node_peer *member = node_peer(node, peer);

    if (!node_is_guest(node))
        return;
    if (status != STATUS_INVITE_OLD && status != STATUS_INVITE_SPENT &&
        status != STATUS_INVITE_UNKNOWN) {
        if (member && member->link)
            node_link_close(node, member->link, status);
        return;
    }
    node->phase = NODE_STOPPED;
    effects_push(node->fx, EFFECT_STOP)->stop.reason = status;
}
