/* node_keys_ask.c: what an operator does with the cluster's keys, through any peer, and who has
 * acknowledged it.
 *
 * Three steps change a ring: a key is installed, made the primary, removed. `use` and `remove`
 * first ask every member whether this very ring is on its disk, and are refused while one of them
 * is missing. So two rings in the cluster are never more than one step apart: each step leaves the
 * primary of the ring before in place, and any two members have a key in common, whoever steps at
 * the same time. An operator who forces a step leaves the missing behind: after `use` they still
 * meet the others with the old key and learn the new one, after `remove` they are shut out and come
 * back with a new key file.
 *
 * A member is who stands on the placement list, and who lives. Who is forgotten or expelled keeps
 * no key in use: if it comes back after its key is removed, it needs a new key file as well. In
 * other cells one of them is told the ring, asks its own cell and tells how many are missing
 * (node_census.c). */
#include "node_membership_impl.h"

#define KEYS_WAIT_US INSTANT_MS(1500) /* for answers: each is one write to a disk */

struct task_keys {
    struct node_broadcast broadcast;
    uint32_t round;  /* of questions */
    bool is_changed; /* the step is made, and the broadcast asks who has acknowledged it */
};
#define KEYS(task) TASK_STATE(task, struct task_keys)

static bool keys_is_member(struct node *node, uint64_t id8)
{
    const struct place_record *record = place_find(node->place, id8);
    int rank = node_rank(node, id8);

    return (record && record->state != PLACE_OUT && record->state != PLACE_GONE) ||
           rank == RANK_ALIVE || rank == RANK_SUSPECT;
}

/* Lists all members but this one, in the arena of the step. */
static uint32_t keys_members(struct node *node, uint64_t **ids)
{
    uint32_t places = place_count(node->place), count = 0;

    *ids = effects_alloc(node->fx, (places + swim_count(node->swim) + 1) * sizeof(**ids));
    for (uint32_t i = 0; i < places; i++)
        (*ids)[count++] = id_prefix(&place_at(node->place, i)->id);
    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        uint64_t id8 = id_prefix(&swim_at(node->swim, i)->id);

        if (!place_find(node->place, id8))
            (*ids)[count++] = id8;
    }
    for (uint32_t i = 0; i < count;)
        if ((*ids)[i] != node->self && keys_is_member(node, (*ids)[i]))
            i++;
        else
            (*ids)[i] = (*ids)[--count];
    return count;
}

/* Tells what a member said in a round of questions about the ring as it is now. */
static enum key_ack keys_ack(struct node *node, uint64_t id8, uint32_t round)
{
    const struct node_peer *peer = node_peer(node, id8);

    if (!peer || peer->key_round < round)
        return KEY_SILENT;
    return peer->key_stamp == node->keyring.stamp && peer->key_by == node->keyring.by
               ? KEY_ACKNOWLEDGED
               : KEY_BEHIND;
}

/* A peer of another cell cannot acknowledge a keyring that it has not received. */
static bool keys_ask_one(struct node *node, struct node_task *task, uint64_t to, unsigned span,
                         const struct message *question)
{
    struct message ring = node_keys_message(node);

    if (KEYS(task)->is_changed || span != 0)
        (void)node_send_plain(node, to, &ring);
    return span != 0 ? node_census_ask(node, task, to, span, NULL)
                     : node_broadcast_send(node, task, to, question);
}

/* Asks all members and cells. Replies to earlier questions no longer count. */
static void keys_ask(struct node *node, struct node_task *task, bool is_changed)
{
    struct broadcast_scope scope = {0, BROADCAST(task)->scope.from, (uint8_t)node_cell_depth(node)};
    struct message ask = {.kind = MESSAGE_KEYS, .keys.round = ++node->state.keys->round};

    node_task_number(node, task);
    KEYS(task)->is_changed = is_changed;
    KEYS(task)->round = ask.keys.round;
    node_broadcast_start(node, task, &node_keys_broadcast, scope, &ask);
}

/* Counts the members of our cell that have not acknowledged the ring. */
static uint32_t keys_missing(struct node *node, const struct node_task *task)
{
    uint64_t *ids;
    uint32_t count = keys_members(node, &ids), missing = !node_keys_are_saved(node);

    for (uint32_t i = 0; i < count; i++)
        missing += keys_ack(node, ids[i], KEYS(task)->round) != KEY_ACKNOWLEDGED;
    return missing;
}

static void keys_finish(struct node *node, struct node_task *task, enum status status)
{
    if (task->kind == TASK_SPAN) {
        node_census_tell(node, task, keys_missing(node, task));
        return;
    }

    struct result *result = node_reply_status(node, &task->op, task->ticket, status);
    uint64_t *ids;
    uint32_t count = keys_members(node, &ids);
    struct result_key_member *members = effects_alloc(node->fx, (count + 1) * sizeof(*members));

    for (uint32_t i = 0; i < count; i++)
        members[i] = (struct result_key_member){.id8 = ids[i],
                                                .name = node_peer_name(node, ids[i]),
                                                .ack = keys_ack(node, ids[i], KEYS(task)->round)};
    members[count] = (struct result_key_member){.id8 = node->self,
                                                .name = node->config.name,
                                                .ack = node_keys_are_saved(node) ? KEY_ACKNOWLEDGED
                                                                                 : KEY_BEHIND};
    result->keys.cells = node_census_cells(node, task, &result->keys.cell_count);
    result->keys.members = members;
    result->keys.member_count = count + 1;
    result->keys.count = node->keyring.count;
    result->keys.changed = task->op.keys.id;
    for (unsigned i = 0; i < node->keyring.count; i++)
        result->keys.ids[i] = node->keyring.keys[i].id;
    node_task_end(node, task);
}

static enum status keys_install(struct node *node, struct seal_keyring *ring, uint16_t *id)
{
    uint8_t key[SEAL_KEY_SIZE];
    uint8_t before = ring->count;
    enum status status = STATUS_CONFLICT;

    if (before == SEAL_KEYS_MAX)
        return STATUS_FULL;
    for (unsigned tries = 0; tries < 8 && (status != STATUS_OK || ring->count == before); tries++) {
        node->ports.entropy.fill(node->ports.entropy.context, key, sizeof(key));
        status = seal_keyring_add(ring, key);
    }
    memset(key, 0, sizeof(key));
    *id = ring->keys[ring->count - 1].id;
    return status;
}

/* Makes the step; everybody is told with the next questions. */
static void keys_step(struct node *node, struct node_task *task)
{
    struct seal_keyring ring = node->keyring;
    enum status status = STATUS_OK;

    switch (task->op.keys.step) {
    case KEY_LIST:
        ensure_unreachable();
    case KEY_INSTALL:
        status = keys_install(node, &ring, &task->op.keys.id);
        break;
    case KEY_USE:
        status = seal_keyring_use(&ring, task->op.keys.id);
        break;
    case KEY_REMOVE:
        status = seal_keyring_drop(&ring, task->op.keys.id);
        break;
    }
    if (status == STATUS_OK) {
        ring.stamp = crdt_clock_next(&node->clock, node->wall_ms, ring.stamp);
        ring.by = node->self;
        node_keys_adopt(node, &ring);
        keys_ask(node, task, true);
    } else {
        keys_finish(node, task, status);
    }
    seal_keyring_wipe(&ring);
}

static bool keys_are_unsaved(struct node *node)
{
    return !node_keys_are_saved(node);
}

static void keys_answered(struct node *node, struct node_task *task)
{
    uint32_t cells, missing = keys_missing(node, task);
    const struct result_cell *others = node_census_cells(node, task, &cells);

    for (uint32_t i = 0; i < cells; i++)
        missing += others[i].missing + others[i].is_silent;
    if (task->op.keys.step == KEY_LIST || KEYS(task)->is_changed)
        keys_finish(node, task, STATUS_OK);
    else if (missing > 0 && !task->op.keys.is_forced)
        keys_finish(node, task, STATUS_CONFLICT);
    else
        keys_step(node, task);
}

const struct broadcast_kind node_keys_broadcast = {.wait_us = KEYS_WAIT_US,
                                                   .ask = keys_ask_one,
                                                   .finish = keys_answered,
                                                   .waits = keys_are_unsaved};

void node_keys_begin(struct node *node, struct node_task *task)
{
    node_keys_start(node, task, 0);
}

void node_keys_start(struct node *node, struct node_task *task, uint8_t from)
{
    BROADCAST(task)->scope.from = from;
    if (!place_find(node->place, node->self)) {
        if (task->kind == TASK_SPAN)
            node_task_end(node, task); /* we are silent */
        else
            node_task_fail(node, task, STATUS_NOT_READY);
        return;
    }
    KEYS(task)->round = node->state.keys->round;
    if (task->op.keys.step == KEY_INSTALL)
        keys_step(node, task);
    else if (task->op.keys.step != KEY_LIST &&
             seal_keyring_find(&node->keyring, task->op.keys.id) < 0)
        keys_finish(node, task, STATUS_MISSING);
    else
        keys_ask(node, task, task->kind == TASK_SPAN);
}

void node_keys_answer(struct node *node)
{
    struct node_keys *keys = node->state.keys;
    struct message reply = {.kind = MESSAGE_KEYS,
                            .keys = {.is_reply = 1,
                                     .stamp = keys->saved_stamp,
                                     .by = keys->saved_by,
                                     .places = node->place ? place_digest(node->place) : 0}};

    ensure(keys->asker_count <= NODE_KEYS_ASKERS);
    for (uint32_t i = 0; i < keys->asker_count; i++) {
        reply.keys.round = keys->askers[i].round;
        node_send_reply(node, keys->askers[i].peer, keys->askers[i].request, &reply);
    }
    keys->asker_count = 0;
    node_broadcasts_check(node, &node_keys_broadcast);
}

void node_keys_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message_keys *keys)
{
    struct node_task *task = node_broadcast_find(node, &node_keys_broadcast, frame->request);
    struct node_peer *known = node_peer(node, peer);

    if (!keys->is_reply) {
        if (node->state.keys->asker_count == NODE_KEYS_ASKERS)
            return; /* it counts us as missing and asks again */
        node->state.keys->askers[node->state.keys->asker_count].peer = peer;
        node->state.keys->askers[node->state.keys->asker_count].request = frame->request;
        node->state.keys->askers[node->state.keys->asker_count++].round = keys->round;
        if (!node->state.keys->is_saving)
            node_keys_answer(node);
        return;
    }
    if (!known || !node->place)
        return;
    if (keys->places != place_digest(node->place)) { /* it may know a member that we do not */
        node_table_soon(node, peer);
        return;
    }
    if (known->key_round < keys->round)
        known->key_round = keys->round;
    known->key_stamp = keys->stamp;
    known->key_by = keys->by;
    node_keys_tell(node, peer, keys->stamp, keys->by);
    if (task)
        node_broadcast_member_replied(node, task);
}
