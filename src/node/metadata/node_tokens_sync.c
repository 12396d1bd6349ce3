/* node_tokens_sync.c: one exchange that makes two peers agree on the tokens, for two purposes
 * (docs/internals/security.md#revocation):
 *
 *   confirmation   After a revocation, a peer asks all others, and names those that do not reply.
 *   start          A restarted peer asks others before it accepts clients. It stops at the first
 *                  reply of a peer that has finished its own start, or when nobody is left to ask.
 *
 * The question lists the state of each token. The receiver adopts the later states, sends the
 * entries that the sender lacks, and then replies. Both are ENTRY messages with a request number.
 *
 *   question   span u8 | patience_ms u32 | n x (id u64 | token_state u8), by id
 *   reply      SYNC_* u8 | for a subtree, the text of result.tokens.unconfirmed */
#include "node_metadata_impl.h"

#include "bisect.h"
#include "text.h"

#define CONFIRM_US INSTANT_S(2)
#define START_US INSTANT_S(3)    /* for the peers that a starting peer has asked together */
#define START_REQUEST UINT64_MAX /* is no task's number */
#define ITEM_SIZE 9u
#define NAMES_MAX 600u /* bytes */

/* The last two are never sent: they describe a connection that has failed. */
enum { SYNC_STARTING, SYNC_CURRENT, SYNC_SUBTREE, SYNC_STOPPED, SYNC_LOST };

static const struct broadcast_kind sync_confirmation;

static struct message sync_message(struct slice body)
{
    return (struct message){.kind = MESSAGE_ENTRY,
                            .entry = {.list = slice_text(TOKENS_PREFIX), .body = body}};
}

static struct message sync_question(struct node *node, unsigned span, uint64_t patience_us)
{
    uint32_t count = tokens_count(node->tokens);
    struct writer out = effects_writer(node->fx, 5 + ITEM_SIZE * count);

    write_u8(&out, (uint8_t)span);
    write_u32(&out, (uint32_t)(patience_us / 1000));
    for (uint32_t i = 0; i < count; i++) {
        write_u64(&out, token_id(tokens_at(node->tokens, i)));
        write_u8(&out, (uint8_t)token_state(tokens_at(node->tokens, i)));
    }
    return sync_message(writer_done(&out));
}

static void sync_reply(struct node *node, uint64_t peer, uint64_t request, struct slice body)
{
    struct message reply = sync_message(body);

    node_send_reply(node, peer, request, &reply);
}

/* --- the start */

static void start_ask_more(struct node *node)
{
    struct node_tokens *state = node->state.tokens;

    while (state->open < TOKENS_ASKED_MAX && state->next < swim_count(node->swim)) {
        uint64_t id8 = id_prefix(&swim_at(node->swim, state->next++)->id);
        struct message question = sync_question(node, 0, 0);

        if (node_send(node, id8, &(struct frame){.priority = 1, .request = START_REQUEST},
                      &question))
            state->asked[state->open++] = id8;
    }
    tokens_set_stale(node->tokens, state->open > 0);
}

static void start_heard(struct node *node, uint64_t peer, bool is_current)
{
    struct node_tokens *state = node->state.tokens;

    if (is_current)
        tokens_set_stale(node->tokens, false);
    for (uint32_t i = 0; tokens_are_stale(node->tokens) && i < state->open; i++)
        if (state->asked[i] == peer) {
            state->asked[i] = state->asked[--state->open];
            start_ask_more(node);
        }
}

void node_tokens_booted(struct node *node)
{
    if (node->state.tokens->has_booted) /* the store was opened again */
        return;
    node->state.tokens->has_booted = true;
    tokens_set_stale(node->tokens, node->is_founded);
    node_wake(node, SUBSYSTEM_TOKENS, node->now);
}

void node_tokens_timer(struct node *node)
{
    if (!tokens_are_stale(node->tokens))
        return;
    node->state.tokens->open = 0;
    start_ask_more(node);
    node_wake(node, SUBSYSTEM_TOKENS, node->now + START_US);
}

/* --- confirmations */

/* Returns the first byte of a peer's reply, or -1. */
static int confirm_reply_of(struct reader all, uint64_t id8)
{
    struct reader reply;
    uint64_t peer;

    while (node_broadcast_next(&all, &peer, &reply))
        if (peer == id8 && reader_left(&reply) == 1)
            return read_u8(&reply);
    return -1;
}

/* Returns whether a peer may be serving clients, whatever the failure detector says. */
static bool confirm_needs(struct node *node, uint64_t id8)
{
    const struct place_record *record = place_find(node->place, id8);

    return id8 != node->self && !node_is_expelled(node, id8) &&
           (node_peer_is_reachable(node, id8) ||
            (record && record->state != PLACE_OUT && record->state != PLACE_GONE));
}

/* Returns the next such peer, or 0. `at` starts at 0. */
static uint64_t confirm_next(struct node *node, uint64_t *at)
{
    uint32_t placed = place_count(node->place);

    while (*at < placed + swim_count(node->swim)) {
        uint32_t i = (uint32_t)(*at)++;
        uint64_t id8 = id_prefix(i < placed ? &place_at(node->place, i)->id
                                            : &swim_at(node->swim, i - placed)->id);

        if ((i < placed || !place_find(node->place, id8)) && confirm_needs(node, id8))
            return id8;
    }
    return 0;
}

static void confirm_put(struct writer *out, struct slice name, const char *suffix)
{
    if (name.size == 0 || out->size + name.size + 16 > NAMES_MAX)
        return;
    write_slice(out, slice_text(out->size > 1 ? ", " : ""));
    write_slice(out, name);
    write_slice(out, slice_text(suffix));
}

/* Returns whether the stopped members are a majority, which could start and serve without ever
 * meeting a peer that has the revocation. */
static bool confirm_may_be_lost(struct node *node, struct reader replies)
{
    unsigned members = 1, stopped = 0;

    for (uint64_t at = 0, id8; (id8 = confirm_next(node, &at)) != 0; members++)
        stopped += confirm_reply_of(replies, id8) == SYNC_STOPPED;
    return 2 * stopped > members;
}

/* Adds the members of this cell that have not replied: the harmlessly stopped ones, or the others.
 */
static void confirm_put_members(struct node *node, struct reader replies, bool are_stopped,
                                struct writer *out)
{
    bool may_be_lost = confirm_may_be_lost(node, replies);

    for (uint64_t at = 0, id8; (id8 = confirm_next(node, &at)) != 0;) {
        int reply = confirm_reply_of(replies, id8);
        struct label name = node_peer_name(node, id8);

        if ((reply < 0 || reply >= SYNC_STOPPED) &&
            are_stopped == (reply == SYNC_STOPPED && !may_be_lost))
            confirm_put(out, label_slice(&name), are_stopped ? ";stopped" : "");
    }
}

/* If the names do not fit, those of stopped peers are left out first. */
static void confirm_finish(struct node *node, struct node_task *task)
{
    struct reader replies = node_broadcast_replies(node, task), all = replies, reply;
    struct writer out = effects_writer(node->fx, NAMES_MAX);
    uint64_t peer;

    write_u8(&out, SYNC_SUBTREE);
    if (BROADCAST(task)->missing != 0)
        confirm_put(&out, slice_text("other-cells"), "");
    confirm_put_members(node, replies, false, &out);
    while (node_broadcast_next(&all, &peer, &reply))
        if (read_u8(&reply) == SYNC_SUBTREE)
            for (struct slice names = read_slice(&reply, reader_left(&reply)); names.size > 0;)
                confirm_put(&out, text_trim(text_split(&names, ',')), "");
    confirm_put_members(node, replies, true, &out);
    if (task->kind == TASK_SPAN)
        sync_reply(node, task->origin, task->request, writer_done(&out));
    else if (!task->is_cancelled)
        node_reply_client(node, &(struct op){.kind = OP_TOKENS}, task->ticket,
                          &(struct node_outcome){.status = STATUS_OK})
            ->tokens.unconfirmed = slice_of(out.data + 1, out.size - 1);
    node_task_end(node, task);
}

static bool confirm_ask(struct node *node, struct node_task *task, uint64_t to, unsigned span,
                        const struct message *unused)
{
    struct message question = sync_question(node, span, node_broadcast_patience(node, task));

    (void)unused;
    return node_broadcast_send(node, task, to, &question);
}

/* The broadcast asks only the subtrees, because it would skip the members that are thought dead. */
static bool confirm_waits(struct node *node)
{
    (void)node;
    return true;
}

static const struct broadcast_kind sync_confirmation = {
    .wait_us = CONFIRM_US, .ask = confirm_ask, .finish = confirm_finish, .waits = confirm_waits};

static void confirm_check(struct node *node, struct node_task *task)
{
    if (BROADCAST(task)->open == 0 && BROADCAST(task)->pending == 0)
        confirm_finish(node, task);
}

void node_tokens_confirm(struct node *node, struct node_task *task, uint8_t from)
{
    struct broadcast_scope scope = {BROADCAST_NO_MEMBERS, from, (uint8_t)node_cell_depth(node)};
    uint64_t at = 0, id8;

    tokens_invalidate(node->tokens);
    node_broadcast_start(node, task, &sync_confirmation, scope, NULL);
    while ((id8 = confirm_next(node, &at)) != 0)
        BROADCAST(task)->open += confirm_ask(node, task, id8, 0, NULL);
    confirm_check(node, task);
}

static void confirm_heard(struct node *node, struct node_task *task, uint64_t peer,
                          struct slice reply)
{
    if (reply.data[0] == SYNC_SUBTREE && node_broadcast_awaits(node, task, peer)) {
        node_broadcast_keep(task, peer, reply);
        node_broadcast_subtree_replied(node, task, peer, true);
    } else if (reply.data[0] != SYNC_SUBTREE && confirm_needs(node, peer) &&
               confirm_reply_of(node_broadcast_replies(node, task), peer) < 0) {
        node_broadcast_keep(task, peer, reply);
        node_broadcast_member_replied(node, task);
    }
    confirm_check(node, task);
}

/* --- messages */

static void sync_merge(struct node *node, uint64_t peer, struct slice items)
{
    uint32_t count = (uint32_t)(items.size / ITEM_SIZE), at;

    for (uint32_t i = 0; i < tokens_count(node->tokens); i++) {
        const struct token *token = tokens_at(node->tokens, i);
        const uint8_t *item;
        struct message entry;

        BISECT(at, count, bytes_load_u64(items.data + ITEM_SIZE * at) < token_id(token));
        item = at < count ? items.data + ITEM_SIZE * at : NULL;
        if (item && bytes_load_u64(item) == token_id(token) && item[8] >= token_state(token)) {
            (void)node_tokens_advance(node, token, (enum token_state)item[8], 0);
            continue;
        }
        entry = node_replicated_message(node, SUBSYSTEM_TOKENS, token);
        (void)node_send(node, peer, &(struct frame){.priority = 1}, &entry); /* as the reply */
    }
}

static void sync_asked(struct node *node, uint64_t peer, uint64_t request, struct reader in)
{
    uint8_t span = read_u8(&in), reply;
    uint32_t patience_ms = read_u32(&in);
    struct node_task *task;

    if (in.is_bad || !node->is_booted)
        return; /* it will soon send a question of its own, which serves as the reply */
    sync_merge(node, peer, read_slice(&in, reader_left(&in)));
    if (request == START_REQUEST)
        start_heard(node, peer, false);
    else
        tokens_invalidate(node->tokens);
    if (span == 0) {
        reply = tokens_are_stale(node->tokens) || !node_is_booted(node) || !node_is_joined(node)
                    ? SYNC_STARTING
                    : SYNC_CURRENT;
        sync_reply(node, peer, request, slice_of(&reply, 1));
    } else if (node->place && (task = node_task_new(node, TASK_SPAN))) {
        task->op.kind = OP_TOKENS;
        task->origin = peer;
        task->request = request;
        node_task_timed(node, task, patience_ms);
        node_tokens_confirm(node, task, (uint8_t)(span - 1));
    }
}

void node_tokens_poll(struct node *node, uint64_t peer, const struct frame *frame,
                      struct slice body)
{
    struct node_task *task = node_broadcast_find(node, &sync_confirmation, frame->request);

    if (!(frame->flags & FRAME_REPLY))
        sync_asked(node, peer, frame->request, reader_over(body));
    else if (body.size > 0 && frame->request == START_REQUEST)
        start_heard(node, peer, body.data[0] == SYNC_CURRENT);
    else if (body.size > 0 && body.data[0] <= SYNC_SUBTREE && task)
        confirm_heard(node, task, peer, body);
}

void node_tokens_peer_lost(struct node *node, uint64_t id8, link_id unsent)
{
    const struct node_peer *peer = node_peer(node, id8);
    uint8_t reply = peer && !peer->link && peer->is_refusing ? SYNC_STOPPED : SYNC_LOST;

    (void)unsent;
    start_heard(node, id8, false);
    pool_each (struct node_task, task, &node->tasks)
        if (node_broadcast_find(node, &sync_confirmation, task->id))
            confirm_heard(node, task, id8, slice_of(&reply, 1));
}
