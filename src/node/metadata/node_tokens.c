/* node_tokens.c: the API tokens. Every peer has all of them, so that it authorizes clients by
 * itself, even while it is cut off. They form a replicated list; node_tokens_sync.c confirms
 * revocations, and fetches them after a restart. */
#include "node_metadata_impl.h"

#define TOKENS_AIR 24 /* places that stay free for what is made at several peers at once */

/* Revokes the tokens that were made for an earlier application with the name of this token's owner.
 * Every peer concludes that from its own list, in whichever order the tokens arrive. */
static void tokens_end_generations(struct node *node, const struct token *token)
{
    struct label owner = label_make(token_owner(token));
    uint32_t latest = tokens_generation(node->tokens, label_slice(&owner));

    for (uint32_t i = 0; latest > 0 && i < tokens_count(node->tokens); i++) {
        const struct token *other = tokens_at(node->tokens, i);

        if (!other->is_revoked && other->generation < latest &&
            slice_equal(token_owner(other), label_slice(&owner)))
            (void)(node_tokens_advance(node, other, TOKEN_REVOKED, 0) == STATUS_OK);
    }
}

/* Takes in a change and writes it at once, so that no restart brings a revoked token back. OK:
 * `task` (0: none) learns of the commit; STALE, FULL; OVERLOAD: it is written later. */
static enum status tokens_take(struct node *node, const struct token *token, uint64_t task)
{
    enum status status = tokens_merge(node->tokens, token);

    if (status != STATUS_OK)
        return status;
    node_trace(node, TRACE_TOKEN_CHANGED, token_id(token), token->is_revoked, 0);
    return node_replicated_changed(node, SUBSYSTEM_TOKENS, token, task) ? STATUS_OK
                                                                        : STATUS_OVERLOAD;
}

enum status node_tokens_advance(struct node *node, const struct token *token,
                                enum token_state state, uint64_t task)
{
    struct token later = *token;

    later.is_revoked = state >= TOKEN_REVOKED;
    later.is_released = state >= TOKEN_RELEASED;
    return tokens_take(node, &later, task);
}

/* Copies a text whose bound was checked, and returns its size. */
static uint8_t tokens_text(uint8_t *room, struct slice text)
{
    ensure(text.size <= UINT8_MAX);
    if (text.size > 0)
        memcpy(room, text.data, text.size);
    return (uint8_t)text.size;
}

static void tokens_received(struct node *node, uint64_t peer, struct slice body)
{
    struct message received;
    enum status status = wire_stream_decode(MESSAGE_TOKEN, body, &received);
    const struct message_token *message = &received.token;
    struct token token = {.scopes = message->scopes,
                          .made_ms = message->made_ms,
                          .expires_ms = message->expires_ms,
                          .machine = message->machine,
                          .origin = message->origin,
                          .generation = message->generation,
                          .is_revoked = message->is_revoked != 0,
                          .is_released = message->is_revoked && !message->keeps_auth};

    (void)peer;
    if (status != STATUS_OK || message->hash.size != TOKEN_HASH_SIZE) {
        metric_add(&node->metrics, METRIC_DROP_MALFORMED, 1);
        return;
    }
    memcpy(token.hash, message->hash.data, TOKEN_HASH_SIZE);
    token.name_size = tokens_text(token.name, message->name);
    token.prefix_size = tokens_text(token.prefix, message->prefix);
    if (tokens_take(node, &token, 0) == STATUS_STALE)
        return;
    node_expel_learned(node, token_id(&token));
    tokens_end_generations(node, &token);
}

static void tokens_encode(struct node *node, const void *entry, struct writer *name,
                          struct writer *body)
{
    const struct token *token = entry;
    const struct message message = {.kind = MESSAGE_TOKEN,
                                    .token = {.hash = slice_of(token->hash, TOKEN_HASH_SIZE),
                                              .scopes = token->scopes,
                                              .name = slice_of(token->name, token->name_size),
                                              .prefix = slice_of(token->prefix, token->prefix_size),
                                              .made_ms = token->made_ms,
                                              .expires_ms = token->expires_ms,
                                              .is_revoked = token->is_revoked,
                                              .keeps_auth = token_state(token) == TOKEN_REVOKED,
                                              .machine = token->machine,
                                              .generation = token->generation,
                                              .origin = token->origin}};

    (void)node;
    write_u64(name, token_id(token));
    ensure(wire_stream_encode(body, &message) == STATUS_OK);
}

static const void *tokens_entry(const struct node *node, uint32_t index)
{
    return index < tokens_count(node->tokens) ? tokens_at(node->tokens, index) : NULL;
}

static uint64_t tokens_sum(const struct node *node)
{
    return tokens_digest(node->tokens);
}

static const struct replicated_list tokens_replicated = {.prefix = TOKENS_PREFIX,
                                                         .at = tokens_entry,
                                                         .encode = tokens_encode,
                                                         .merge = tokens_received,
                                                         .poll = node_tokens_poll,
                                                         .digest = tokens_sum};

const struct node_subsystem node_tokens_subsystem = {.state_size = sizeof(struct node_tokens),
                                                     .booted = node_tokens_booted,
                                                     .timer = node_tokens_timer,
                                                     .list = &tokens_replicated,
                                                     .peer_lost = node_tokens_peer_lost};

/* --- what an operator asks */

/* A change of tokens is durable, or not: answers who asked for it. */
static void node_tokens_stored(struct node *node, struct node_task *task, enum status status)
{
    const struct node_outcome outcome = {.status = status};
    const struct op op = {.kind = OP_TOKENS}; /* what a result shows must outlive the task */

    ensure(task->op.kind == OP_TOKENS);
    if (!task->is_cancelled) {
        struct result *result = node_reply_client(node, &op, task->ticket, &outcome);

        if (status == STATUS_OK && task->op.tokens.step == TOKENS_CREATE) {
            struct token *token = effects_alloc(node->fx, sizeof(*token));

            *token = *tokens_find_id(node->tokens, task->op.tokens.id);
            result->tokens.items = token;
            result->tokens.count = 1;
            result->is_created = true;
            if (task->op.tokens.hash.size == 0)
                result->tokens.secret = effects_copy(node->fx, blob_slice(task->object));
        }
    }
    node_task_end(node, task);
}

/* A change holds at once, here and at everybody; it is answered when it is on this peer's disk. */
static void tokens_change(struct node *node, struct node_task *task, const struct token *token)
{
    const struct message message = node_replicated_message(node, SUBSYSTEM_TOKENS, token);
    enum status status = node->is_read_only ? STATUS_READ_ONLY : tokens_take(node, token, task->id);

    tokens_end_generations(node, token);
    if (status == STATUS_OK)
        node_send_all(node, &message);
    else
        node_tokens_stored(node, task, status);
}

static void tokens_add(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;
    struct token token = {.scopes = op->tokens.scopes,
                          .machine = op->tokens.is_own ? node->self : 0,
                          .made_ms = node->wall_ms,
                          .expires_ms = op->tokens.ttl_ms ? node->wall_ms + op->tokens.ttl_ms : 0};
    uint8_t secret[TOKEN_HASH_SIZE];
    char text[TOKEN_TEXT_SIZE];

    ensure(op->tokens.name.size <= TOKEN_NAME_MAX && op->tokens.prefix.size <= TOKEN_PREFIX_MAX);
    if (!node_clock_admits(node, task))
        return;
    token.name_size = tokens_text(token.name, op->tokens.name);
    token.prefix_size = tokens_text(token.prefix, op->tokens.prefix);
    token.is_revoked = op->tokens.is_revoked;
    token.generation = op->tokens.has_generation
                           ? op->tokens.generation
                           : tokens_generation(node->tokens, token_owner(&token));
    /* The end of a rotation keeps the newest token, so a wrong clock must not reorder them. */
    for (uint32_t i = 0; token_app(&token).size > 0 && i < tokens_count(node->tokens); i++) {
        const struct token *other = tokens_at(node->tokens, i);

        if (other->is_revoked || !slice_equal(token_app(other), token_app(&token)))
            continue;
        if (other->made_ms >= token.made_ms)
            token.made_ms = other->made_ms + 1;
        if (slice_equal(slice_of(other->name, other->name_size), op->tokens.name))
            token.origin = token_origin(other);
    }
    node->ports.entropy.fill(node->ports.entropy.context, secret, sizeof(secret));
    token_text(secret, text);
    token_hash(slice_text(text), token.hash);
    if (op->tokens.hash.size == TOKEN_HASH_SIZE) {
        memcpy(token.hash, op->tokens.hash.data, TOKEN_HASH_SIZE);
        token.made_ms = op->tokens.made_ms ? op->tokens.made_ms : token.made_ms;
        token.expires_ms = op->tokens.expires_ms;
        token.origin = op->tokens.id;
    }
    task->op.tokens.id = token_id(&token);
    task->object = blob_copy(slice_text(text));
    if (!task->object)
        node_tokens_stored(node, task, STATUS_MEMORY);
    else if (tokens_count(node->tokens) + TOKENS_AIR >= TOKENS_MAX)
        node_tokens_stored(node, task, STATUS_FULL);
    else
        tokens_change(node, task, &token);
}

static void tokens_revoke(struct node *node, struct node_task *task)
{
    const struct token *known = tokens_find_id(node->tokens, task->op.tokens.id);
    struct token revoked;

    if (!known || known->is_revoked) {
        node_tokens_stored(node, task, STATUS_MISSING);
        return;
    }
    revoked = *known;
    revoked.is_revoked = true;
    tokens_change(node, task, &revoked);
}

/* The reply waits for the first change. If the others are lost, tokens are merely still required.
 */
static void tokens_release(struct node *node, struct node_task *task)
{
    enum status status = node->is_read_only ? STATUS_READ_ONLY : STATUS_STALE;

    for (uint32_t i = 0; status != STATUS_READ_ONLY && i < tokens_count(node->tokens); i++) {
        enum status changed = node_tokens_advance(node, tokens_at(node->tokens, i), TOKEN_RELEASED,
                                                  status == STATUS_STALE ? task->id : 0);

        status = status == STATUS_STALE ? changed : status;
    }
    if (status != STATUS_OK)
        node_tokens_stored(node, task, status == STATUS_STALE ? STATUS_OK : status);
}

static void tokens_list(struct node *node, struct node_task *task)
{
    const struct node_outcome outcome = {.status = STATUS_OK};
    const struct op op = {.kind = OP_TOKENS};
    struct result *result = node_reply_client(node, &op, task->ticket, &outcome);
    uint32_t count = tokens_count(node->tokens);
    struct token *rows = effects_alloc(node->fx, (count + 1) * sizeof(*rows));

    for (uint32_t i = 0; i < count; i++)
        if (!tokens_at(node->tokens, i)->is_revoked)
            rows[result->tokens.count++] = *tokens_at(node->tokens, i);
    result->tokens.items = rows;
    node_task_end(node, task);
}

static void tokens_expired(struct node *node, struct node_task *task)
{
    node_tokens_stored(node, task, STATUS_DEADLINE);
}

void node_tokens_begin(struct node *node, struct node_task *task)
{
    static const struct task_handlers handlers = {.stored = node_tokens_stored,
                                                  .expired = tokens_expired};

    task->handlers = &handlers;
    if (task->op.tokens.step == TOKENS_CREATE)
        tokens_add(node, task);
    else if (task->op.tokens.step == TOKENS_REVOKE)
        tokens_revoke(node, task);
    else if (task->op.tokens.step == TOKENS_RELEASE)
        tokens_release(node, task);
    else if (task->op.tokens.step == TOKENS_CONFIRM && node->place)
        node_tokens_confirm(node, task, 0);
    else if (task->op.tokens.step == TOKENS_CONFIRM)
        node_tokens_stored(node, task, STATUS_OK);
    else
        tokens_list(node, task);
}
