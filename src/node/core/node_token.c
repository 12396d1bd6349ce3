/* node_token.c: API tokens as all lists are carried: on the disk, in tables, from peer to peer
 * (keys/node_tokens.c says what they are). */
#include "node_core_impl.h"

const struct seal_keyring *node_keyring(const struct node *node)
{
    return &node->keyring;
}

const struct catalog *node_catalog(const struct node *node)
{
    return node->catalog;
}

const struct tokens *node_tokens(const struct node *node)
{
    return node->tokens;
}

struct message node_token_message(const struct token *token)
{
    return (struct message){.kind = MESSAGE_TOKEN,
                            .token = {.hash = slice_of(token->hash, TOKEN_HASH_SIZE),
                                      .scopes = token->scopes,
                                      .name = slice_of(token->name, token->name_size),
                                      .prefix = slice_of(token->prefix, token->prefix_size),
                                      .made_ms = token->made_ms,
                                      .expires_ms = token->expires_ms,
                                      .is_revoked = token->is_revoked}};
}

void node_token_persist(struct node *node, struct store_row *row, const struct token *token)
{
    const struct message message = node_token_message(token);
    uint8_t body[512], name[sizeof(NODE_SYS_TOKEN) + 8];
    struct writer out = writer_over(body, sizeof(body));
    struct writer key = writer_over(name, sizeof(name));

    write_slice(&key, slice_text(NODE_SYS_TOKEN));
    write_u64(&key, token_id(token));
    ensure(wire_stream_encode(&out, &message) == STATUS_OK);
    node_persist_row(node, row, writer_done(&key), writer_done(&out));
}

uint32_t node_tokens_persist(struct node *node, struct store_row *rows)
{
    uint32_t count = tokens_count(node->tokens);

    for (uint32_t i = 0; i < count; i++)
        node_token_persist(node, &rows[i], tokens_at(node->tokens, i));
    return count;
}

uint64_t node_token_word(const struct token *token)
{
    return (token_id(token) & ~UINT64_C(1)) | token->is_revoked;
}

struct slice node_tokens_brief(struct node *node)
{
    uint32_t count = tokens_count(node->tokens);
    struct writer out = effects_writer(node->fx, 8u * count);

    for (uint32_t i = 0; i < count; i++)
        write_u64(&out, node_token_word(tokens_at(node->tokens, i)));
    return writer_done(&out);
}
