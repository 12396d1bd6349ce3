/* token.c: a bounded list of tokens, by id. Revoked ones stay, or a peer that slept would bring
 * them back to life. */
#include "token.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "ensure.h"
#include "hash.h"
#include "bisect.h"

struct tokens {
    uint32_t count, binding; /* binding: not released */
    bool is_stale;
    uint64_t digest; /* sum of what each token says */
    uint64_t version;
    struct token all[TOKENS_MAX];
};

void token_text(const uint8_t secret[TOKEN_HASH_SIZE], char text[TOKEN_TEXT_SIZE])
{
    memcpy(text, "gos_", 4);
    sodium_bin2hex(text + 4, TOKEN_TEXT_SIZE - 4, secret, TOKEN_HASH_SIZE);
}

/* 256 random bits need no slow hash. */
void token_hash(struct slice text, uint8_t hash[TOKEN_HASH_SIZE])
{
    crypto_generichash(hash, TOKEN_HASH_SIZE, text.data, text.size, NULL, 0);
}

uint64_t token_id(const struct token *token)
{
    return bytes_load_u64(token->hash);
}

enum token_state token_state(const struct token *token)
{
    return !token->is_revoked ? TOKEN_VALID : token->is_released ? TOKEN_RELEASED : TOKEN_REVOKED;
}

bool token_is_live(const struct token *token, uint64_t wall_ms)
{
    return !token->is_revoked && (token->expires_ms == 0 || wall_ms < token->expires_ms);
}

bool token_covers(const struct token *token, struct slice ns, struct slice key)
{
    struct slice prefix = slice_of(token->prefix, token->prefix_size);
    size_t rest = ns.size + 1;

    if (prefix.size == 0)
        return true;
    if (token_app(token).size > 0)
        return slice_equal(app_of(ns), token_app(token));
    if (ns.size == 0 || !slice_has_prefix(prefix, ns))
        return false;
    if (prefix.size == ns.size)
        return true;
    return prefix.data[ns.size] == '/' &&
           slice_has_prefix(key, slice_of(prefix.data + rest, prefix.size - rest));
}

struct slice token_key_prefix(const struct token *token, struct slice ns)
{
    size_t skipped = ns.size + 1; /* "ns/" */

    return token && token_app(token).size == 0 && token->prefix_size > skipped
               ? slice_of(token->prefix + skipped, token->prefix_size - skipped)
               : SLICE_NONE;
}

/* --- the list */

struct tokens *tokens_new(void)
{
    return calloc(1, sizeof(struct tokens));
}

void tokens_delete(struct tokens *tokens)
{
    free(tokens);
}

/* The index of an id, or of the first token behind where it would stand. */
static uint32_t tokens_search(const struct tokens *tokens, uint64_t id)
{
    uint32_t at;

    BISECT(at, tokens->count, token_id(&tokens->all[at]) < id);
    return at;
}

enum status tokens_merge(struct tokens *tokens, const struct token *token)
{
    uint32_t at = tokens_search(tokens, token_id(token));
    struct token *known = &tokens->all[at];
    bool is_known = at < tokens->count && token_id(known) == token_id(token);

    if (is_known && token_state(known) >= token_state(token))
        return STATUS_STALE;
    if (!is_known && tokens->count == TOKENS_MAX)
        return STATUS_FULL;
    if (is_known) {
        tokens->binding--;
        tokens->digest -= hash_xxh64(token_state(known), known->hash, TOKEN_HASH_SIZE);
        known->is_revoked = true;
        known->is_released = token->is_released;
    } else {
        memmove(known + 1, known, (tokens->count++ - at) * sizeof(*known));
        *known = *token;
    }
    tokens->binding += token_state(known) != TOKEN_RELEASED;
    tokens->digest += hash_xxh64(token_state(known), known->hash, TOKEN_HASH_SIZE);
    tokens_invalidate(tokens);
    return STATUS_OK;
}

const struct token *tokens_find_id(const struct tokens *tokens, uint64_t id)
{
    uint32_t at = tokens_search(tokens, id);

    return at < tokens->count && token_id(&tokens->all[at]) == id ? &tokens->all[at] : NULL;
}

const struct token *tokens_find(const struct tokens *tokens, struct slice text, uint64_t wall_ms)
{
    const struct token *token;
    uint8_t hash[TOKEN_HASH_SIZE];

    token_hash(text, hash);
    token = tokens_find_id(tokens, bytes_load_u64(hash));
    if (!token || sodium_memcmp(token->hash, hash, TOKEN_HASH_SIZE) != 0)
        return NULL;
    return token_is_live(token, wall_ms) ? token : NULL;
}

uint32_t tokens_count(const struct tokens *tokens)
{
    return tokens->count;
}

const struct token *tokens_at(const struct tokens *tokens, uint32_t index)
{
    ensure(index < tokens->count);
    return &tokens->all[index];
}

bool tokens_are_asked(const struct tokens *tokens)
{
    return tokens->binding > 0;
}

uint64_t tokens_digest(const struct tokens *tokens)
{
    return tokens->digest;
}

uint64_t tokens_version(const struct tokens *tokens)
{
    return tokens ? tokens->version : 0;
}

void tokens_invalidate(struct tokens *tokens)
{
    tokens->version++;
}

bool tokens_are_stale(const struct tokens *tokens)
{
    return tokens && tokens->is_stale;
}

void tokens_set_stale(struct tokens *tokens, bool is_stale)
{
    tokens->is_stale = is_stale;
}
