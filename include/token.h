/* token.h: the API tokens of a cluster. A token never changes but for being revoked, once and for
 * good, so two lists merge by union in any order; the secret itself is kept nowhere. */
#ifndef GOSSAMER_TOKEN_H
#define GOSSAMER_TOKEN_H

#include "bounds.h"
#include "status.h"
#include "types.h"

#define TOKEN_HASH_SIZE 32
#define TOKEN_TEXT_SIZE (4 + 64 + 1) /* "gos_", 32 random bytes in hex, its zero */

/* What a token permits. ADMIN permits everything. */
#define TOKEN_READ 1u
#define TOKEN_WRITE 2u
#define TOKEN_METRICS 4u
#define TOKEN_ADMIN 8u
#define TOKEN_ALL 15u

struct token {
    uint8_t hash[TOKEN_HASH_SIZE]; /* of the secret; its first 8 bytes are the id */
    uint8_t scopes;                /* TOKEN_* bits */
    uint8_t name_size, prefix_size;
    uint8_t name[TOKEN_NAME_MAX];     /* for people */
    uint8_t prefix[TOKEN_PREFIX_MAX]; /* "ns", or "ns/" and how keys begin; empty: everything */
    uint64_t made_ms, expires_ms;     /* wall clocks; 0: it lives until it is revoked */
    bool is_revoked;
};

/* token_text writes the text of a secret. */
void token_text(const uint8_t secret[TOKEN_HASH_SIZE], char text[TOKEN_TEXT_SIZE]);
/* token_hash hashes the text as a client sends it. */
void token_hash(struct slice text, uint8_t hash[TOKEN_HASH_SIZE]);
/* token_id returns what names a token where its secret must not be shown. */
uint64_t token_id(const struct token *token);
/* token_writer returns the first half of the id, which the history of a key records. */
static inline uint32_t token_writer(const struct token *token)
{
    return (uint32_t)(token_id(token) >> 32);
}
/* token_is_live tells whether it permits anything at this time. */
bool token_is_live(const struct token *token, uint64_t wall_ms);
/* token_covers tells whether a key of a namespace, or all that begins with `key`, is in its reach.
 */
bool token_covers(const struct token *token, struct slice ns, struct slice key);

struct tokens;
/* tokens_new makes an empty list; NULL without memory. */
struct tokens *tokens_new(void);
void tokens_delete(struct tokens *tokens);
/* tokens_merge takes in a token, or that it is revoked. OK: the list changed; STALE: all of it is
 * known; FULL: a stranger above TOKENS_MAX. */
enum status tokens_merge(struct tokens *tokens, const struct token *token) MUST_USE;
/* tokens_find returns the live token with this text, tokens_find_id the one with an id, whatever
 * its state; NULL when there is none. Valid until the next merge. */
const struct token *tokens_find(const struct tokens *tokens, struct slice text, uint64_t wall_ms);
const struct token *tokens_find_id(const struct tokens *tokens, uint64_t id);
/* tokens_count and tokens_at walk all of them, revoked ones too, by id. */
uint32_t tokens_count(const struct tokens *tokens);
const struct token *tokens_at(const struct tokens *tokens, uint32_t index);
/* tokens_are_asked tells whether there is one that is not revoked: from the first one on nobody is
 * let in without. An expired one counts, or time would open doors. */
bool tokens_are_asked(const struct tokens *tokens);
/* tokens_digest is the same for equal lists. */
uint64_t tokens_digest(const struct tokens *tokens);

#endif
