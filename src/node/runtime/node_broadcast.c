/* node_broadcast.c: see node_broadcast.h. */
#include "node_core_impl.h"

#define RETRY_US INSTANT_MS(400) /* then another contact of a silent subtree is asked too */
#define POLL_US INSTANT_S(1)
#define REPLY_HEAD 12u
#define NEWS_MAX 64 /* members that are told of a change at once */

uint64_t node_next_peer(struct node *node, enum audience audience, uint64_t *at)
{
    while (audience == TO_PLACED ? node->place && *at < place_count(node->place)
                                 : *at < swim_count(node->swim)) {
        uint32_t i = (uint32_t)(*at)++;
        uint64_t id8 = id_prefix(audience == TO_PLACED ? &place_at(node->place, i)->id
                                                       : &swim_at(node->swim, i)->id);

        if (id8 != node->self && (audience == TO_LIVE ? swim_at(node->swim, i)->rank <= RANK_SUSPECT
                                                      : node_peer_is_reachable(node, id8)))
            return id8;
    }
    return 0;
}

void node_send_each(struct node *node, enum audience audience, const struct message *message)
{
    node_each_peer (node, audience, id8)
        (void)node_send_plain(node, id8, message);
}

/* What fits goes by datagram where no link stands: fifty handshakes are not quick, least of all
 * while fifty peers start. What is lost the digest on pings mends. */
static void send_news(struct node *node, const struct swim_view *view,
                      const struct message *message)
{
    uint64_t id8 = id_prefix(&view->id);
    const struct node_peer *peer = node_peer(node, id8);
    bool may_fit = wire_message_carriers(message->kind) & WIRE_CARRIER_DATAGRAM;

    if (may_fit && !(peer && peer->link && peer->link->state == LINK_READY))
        node_send_datagram(node, id8, &view->address, message, 1);
    else
        (void)node_send_plain(node, id8, message);
}

void node_send_all(struct node *node, const struct message *message)
{
    uint32_t told = 0;

    node_each_peer (node, TO_LIVE, id8)
        if (told++ < NEWS_MAX)
            send_news(node, swim_find(node->swim, id8), message);
}

/* --- asking */

bool node_broadcast_send(struct node *node, const struct node_task *task, uint64_t to,
                         const struct message *question)
{
    return node_send(node, to, &(struct frame){.priority = 1, .request = task ? task->id : 0},
                     question);
}

uint64_t node_broadcast_patience(const struct node *node, const struct node_task *task)
{
    return task->deadline > node->now ? (task->deadline - node->now) / 4 * 3 : 0;
}

/* Returns whether the subtree may still reply. */
static bool broadcast_ask_subtree(struct node *node, struct node_task *task,
                                  const struct broadcast_kind *kind, unsigned bucket,
                                  const struct message *question)
{
    uint64_t contact =
        kind->contact ? kind->contact(node, bucket) : node_cell_contact(node, bucket);

    return (contact && kind->ask(node, task, contact, bucket + 2, question)) || !kind->contact;
}

static void broadcast_ask_again(struct node *node, struct node_task *task, unsigned bucket)
{
    node_cell_contact_failed(node, bucket);
    (void)broadcast_ask_subtree(node, task, BROADCAST(task)->kind, bucket, NULL);
}

static void broadcast_wait(struct node *node, struct node_task *task)
{
    bool retries = BROADCAST(task)->pending && !BROADCAST(task)->kind->contact;

    heap_set(&node->timers, &task->timer.in_timers,
             retries ? instant_min(task->deadline, node->now + RETRY_US) : task->deadline);
}

static void broadcast_expired(struct node *node, struct node_task *task)
{
    if (node->now >= task->deadline) {
        BROADCAST(task)->kind->finish(node, task);
        return;
    }
    for (unsigned bucket = 0; BROADCAST(task)->pending >> bucket != 0; bucket++)
        if (BROADCAST(task)->pending >> bucket & 1)
            broadcast_ask_again(node, task, bucket);
    broadcast_wait(node, task);
}

static const struct task_handlers broadcast_handlers = {.expired = broadcast_expired};

static void broadcast_check(struct node *node, struct node_task *task)
{
    const struct node_broadcast *state = BROADCAST(task);

    if (state->open == 0 && state->pending == 0 &&
        !(state->kind->waits && state->kind->waits(node)))
        state->kind->finish(node, task);
}

void node_broadcast_start(struct node *node, struct node_task *task,
                          const struct broadcast_kind *kind, struct broadcast_scope scope,
                          const struct message *question)
{
    struct node_broadcast state = {.kind = kind, .scope = scope};

    if (task && kind->wait_us)
        task->deadline = instant_min(task->deadline, node->now + kind->wait_us);
    node_each_peer (node, TO_REACHABLE, id8) {
        if (id8_prefix(id8, node->self) < scope.near)
            continue;
        if (kind->ask ? kind->ask(node, task, id8, 0, question)
                      : node_broadcast_send(node, task, id8, question))
            state.open++;
        else
            state.silent++;
    }
    for (unsigned bucket = scope.from; bucket < scope.depth; bucket++) {
        state.missing |= 1u << bucket;
        state.pending |= (uint32_t)broadcast_ask_subtree(node, task, kind, bucket, question)
                         << bucket;
    }
    if (!task)
        return;
    state.used = BROADCAST(task)->kind ? 0 : BROADCAST(task)->used; /* this peer's own reply */
    *BROADCAST(task) = state;
    task->handlers = &broadcast_handlers;
    node_task_go(task, STEP_LIST);
    broadcast_wait(node, task);
    broadcast_check(node, task);
}

void node_broadcast_extend(struct node *node, struct node_task *task, uint64_t wait_us)
{
    task->deadline = node->now + wait_us;
    broadcast_wait(node, task);
}

bool node_broadcast_retry(struct node *node, struct node_task *task, uint64_t contact)
{
    if (node->now + RETRY_US >= task->deadline)
        return false;
    broadcast_ask_again(node, task, id8_prefix(contact, node->self));
    return true;
}

/* --- replies */

struct node_task *node_broadcast_find(struct node *node, const struct broadcast_kind *kind,
                                      uint64_t request)
{
    struct node_task *task = node_task_find(node, request);

    return task && task->handlers == &broadcast_handlers && BROADCAST(task)->kind == kind ? task
                                                                                          : NULL;
}

bool node_broadcast_awaits(const struct node *node, const struct node_task *task, uint64_t contact)
{
    unsigned bucket = id8_prefix(contact, node->self);

    return bucket < BROADCAST(task)->scope.depth && BROADCAST(task)->pending >> bucket & 1;
}

void node_broadcast_member_replied(struct node *node, struct node_task *task)
{
    BROADCAST(task)->open -= BROADCAST(task)->open > 0;
    broadcast_check(node, task);
}

void node_broadcast_subtree_replied(struct node *node, struct node_task *task, uint64_t contact,
                                    bool is_ok)
{
    uint32_t bit = 1u << id8_prefix(contact, node->self);

    BROADCAST(task)->pending &= ~bit;
    BROADCAST(task)->missing &= is_ok ? ~bit : UINT32_MAX;
    broadcast_check(node, task);
}

void node_broadcasts_check(struct node *node, const struct broadcast_kind *kind)
{
    pool_each (struct node_task, task, &node->tasks)
        if (node_broadcast_find(node, kind, task->id))
            broadcast_check(node, task);
}

uint32_t node_broadcast_count(uint32_t subtrees)
{
    uint32_t count = 0;

    for (; subtrees != 0; subtrees &= subtrees - 1)
        count++;
    return count;
}

void node_broadcast_keep(struct node_task *task, uint64_t peer, struct slice reply)
{
    size_t size = BROADCAST(task)->used + REPLY_HEAD + reply.size;
    struct blob *grown;
    struct writer out;

    if (!task->object || size > task->object->size) {
        grown = blob_new(2 * size);
        if (!grown)
            return; /* as if it had said nothing */
        if (BROADCAST(task)->used > 0)
            memcpy(grown->data, task->object->data, BROADCAST(task)->used);
        blob_drop(&task->object);
        task->object = grown;
    }
    out = writer_over(task->object->data + BROADCAST(task)->used, size - BROADCAST(task)->used);
    write_u64(&out, peer);
    write_sized32(&out, reply);
    BROADCAST(task)->used = (uint32_t)size;
}

struct reader node_broadcast_replies(struct node *node, const struct node_task *task)
{
    struct slice all = slice_of(task->object ? task->object->data : NULL, BROADCAST(task)->used);

    return reader_over(effects_copy(node->fx, all));
}

bool node_broadcast_next(struct reader *all, uint64_t *peer, struct reader *reply)
{
    if (reader_left(all) < REPLY_HEAD)
        return false;
    *peer = read_u64(all);
    *reply = reader_over(read_slice(all, read_u32(all)));
    return true;
}

bool node_broadcast_has_majority(struct node *node, const struct node_task *task)
{
    struct reader all = node_broadcast_replies(node, task), reply;
    uint32_t listed = 0, replied = 0;
    uint64_t peer;

    for (uint32_t i = 0; i < place_count(node->place); i++)
        listed += place_at(node->place, i)->state != PLACE_OUT &&
                  id8_prefix(id_prefix(&place_at(node->place, i)->id), node->self) >=
                      BROADCAST(task)->scope.near;
    while (node_broadcast_next(&all, &peer, &reply)) {
        const struct place_record *record = place_find(node->place, peer);

        replied += record && record->state != PLACE_OUT &&
                   id8_prefix(peer, node->self) >= BROADCAST(task)->scope.near;
    }
    return 2 * replied > listed;
}

/* --- polls */

bool node_poll_agrees(struct node *node, uint64_t id8, enum node_poll poll, uint64_t number)
{
    const struct node_peer *peer = node_peer(node, id8);

    return id8 == node->self || (peer && peer->polls[poll] == number);
}

void node_poll_heard(struct node *node, uint64_t id8, enum node_poll poll, uint64_t number)
{
    struct node_peer *peer = node_peer(node, id8);

    if (peer)
        peer->polls[poll] = number;
}

bool node_poll_all(struct node *node, enum node_poll poll, uint64_t number,
                   const struct message *ask, instant *ask_at)
{
    bool are_all = true, is_asking = node->now >= *ask_at;

    ensure(number != 0);
    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if (record->state == PLACE_OUT || record->state == PLACE_GONE ||
            node_poll_agrees(node, id8, poll, number))
            continue;
        are_all = false;
        if (is_asking)
            (void)node_send_plain(node, id8, ask);
    }
    if (is_asking)
        *ask_at = node->now + POLL_US;
    return are_all;
}
