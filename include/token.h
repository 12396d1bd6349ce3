/* token.h: the API tokens of a cluster. A token never changes but for being revoked, once and for
 * good, so two lists merge by union in any order; the secret itself is kept nowhere.
 *
 * A token with the prefix "@NAME" belongs to the *application* NAME (docs/reference/apps.md). It
 * covers the namespaces NAME, NAME_kv and NAME_db0 to NAME_db15. */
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
    uint64_t machine; /* the id8 of the peer that has it as its admin token file, or 0 */
    uint64_t origin;  /* see token_origin; 0: its own id */
    /* Adding and removing an application each begin a new generation of its name. A token for its
     * data (token_owner) is revoked when a token of a later generation becomes known. */
    uint32_t generation;
    bool is_revoked;
    bool is_released; /* it is revoked, and the operator has since switched authentication off */
};

/* A token only moves to later states. Clients need a token unless all tokens are released. */
enum token_state { TOKEN_VALID, TOKEN_REVOKED, TOKEN_RELEASED };
enum token_state token_state(const struct token *token);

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
/* token_origin returns the id of the token, or of the one that it replaces in the rotation of an
 * application's credentials. Requests with the same origin share their idempotency keys. */
static inline uint64_t token_origin(const struct token *token)
{
    return token->origin ? token->origin : token_id(token);
}
/* token_is_live tells whether it permits anything at this time. */
bool token_is_live(const struct token *token, uint64_t wall_ms);
/* token_covers tells whether a key of a namespace, or all that begins with `key`, is in its reach.
 */
bool token_covers(const struct token *token, struct slice ns, struct slice key);
/* token_key_prefix returns the prefix to which the token limits the keys of a namespace. */
struct slice token_key_prefix(const struct token *token, struct slice ns);

/* --- applications (app.c) */

#define APP_MARK '@'
#define APP_KEYS "_kv"
#define APP_DATABASE "_db"
#define DATABASE_LAST 15 /* Redis has the databases 0 to 15 by default */
#define APP_S3_ID_SIZE (3 + 16 + 1)
#define APP_S3_SECRET_SIZE (40 + 1)

/* token_app returns the name of a token's application. It is empty for another token, or NULL. */
struct slice token_app(const struct token *token);
/* app_is_name returns whether an application may have this name, which is also that of a bucket. */
bool app_is_name(struct slice name);
struct tokens;
/* app_has_tokens returns whether a list, which may be NULL, has a token of an application. */
bool app_has_tokens(const struct tokens *tokens, struct slice name, bool counts_revoked);
/* token_owner returns the application that would own all data in a token's reach, or nothing.
 * app_of_prefix does the same for the prefix of a token. */
struct slice app_of_prefix(struct slice prefix);
struct slice token_owner(const struct token *token);
/* tokens_generation returns the latest generation among the tokens with this owner, or 0. */
uint32_t tokens_generation(const struct tokens *tokens, struct slice app);
/* app_of returns the application that would own a namespace, or an empty slice. */
struct slice app_of(struct slice ns);
/* app_namespace returns the name of an application followed by a suffix. */
struct label app_namespace(struct slice app, const char *suffix);
/* app_database returns the namespace of a Redis database. Without an application, database 0 is
 * `first` and database 3 is "db3". */
struct label app_database(struct slice app, struct slice first, unsigned number);
/* app_channel_prefix returns what precedes the names of an application's Pub/Sub channels,
 * "@NAME:". It is empty without an application. */
struct label app_channel_prefix(struct slice app);
/* app_history_bytes returns the limit of the history of a Redis database with this quota, or with
 * none. Job queues replace values so often that a day of them could fill the quota or the disk. */
static inline uint64_t app_history_bytes(uint64_t quota)
{
    return quota > 0 && quota < UINT64_C(4) << 30 ? quota / 4 : UINT64_C(1) << 30;
}
/* app_s3_key derives the S3 access key that is valid as long as an application's token is. */
void app_s3_key(const struct token *token, char id[APP_S3_ID_SIZE],
                char secret[APP_S3_SECRET_SIZE]);
/* app_s3_token returns the id of the token that such an access key id names, or 0. */
uint64_t app_s3_token(struct slice id);

/* --- the list */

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
/* tokens_are_asked returns whether clients need a token: some token is not released. */
bool tokens_are_asked(const struct tokens *tokens);
/* tokens_digest is the same for equal lists. */
uint64_t tokens_digest(const struct tokens *tokens);
/* tokens_version changes whenever a credential may have ended: when the list changes, and with
 * tokens_invalidate, which is for credentials that are stored elsewhere. It is 0 for NULL. */
uint64_t tokens_version(const struct tokens *tokens);
void tokens_invalidate(struct tokens *tokens);
/* tokens_are_stale returns whether the peer has restarted, and is still fetching the changes that
 * it has missed. It must accept no client meanwhile. */
bool tokens_are_stale(const struct tokens *tokens);
void tokens_set_stale(struct tokens *tokens, bool is_stale);

#endif
