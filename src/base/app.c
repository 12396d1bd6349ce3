/* app.c: the names that belong to an application (token.h). */
#include "token.h"

#include <sodium.h>
#include <stdio.h>

#include "bytes.h"
#include "text.h"

#define S3_ID_PREFIX "APP"

struct slice token_app(const struct token *token)
{
    struct slice name = token && token->prefix_size > 0 && token->prefix[0] == APP_MARK
                            ? slice_of(token->prefix + 1, token->prefix_size - 1u)
                            : SLICE_NONE;

    return app_is_name(name) ? name : SLICE_NONE;
}

bool app_is_name(struct slice name)
{
    if (name.size < 3 || name.size > APP_NAME_MAX || name.data[name.size - 1] == '-')
        return false;
    for (size_t i = 0; i < name.size; i++)
        if ((name.data[i] < 'a' || name.data[i] > 'z') &&
            (i == 0 || (!text_is_digit(name.data[i]) && name.data[i] != '-')))
            return false;
    return true;
}

bool app_has_tokens(const struct tokens *tokens, struct slice name, bool counts_revoked)
{
    for (uint32_t i = 0; tokens && name.size > 0 && i < tokens_count(tokens); i++)
        if ((counts_revoked || !tokens_at(tokens, i)->is_revoked) &&
            slice_equal(token_app(tokens_at(tokens, i)), name))
            return true;
    return false;
}

static bool app_is_suffix(struct slice suffix)
{
    size_t at = strlen(APP_DATABASE);
    const uint8_t *digits = suffix.data + at;

    if (!slice_has_prefix(suffix, slice_text(APP_DATABASE)))
        return slice_equal(suffix, slice_text(APP_KEYS));
    if (suffix.size == at + 1)
        return text_is_digit(digits[0]);
    return suffix.size == at + 2 && digits[0] == '1' && digits[1] >= '0' &&
           digits[1] <= '0' + DATABASE_LAST % 10;
}

struct slice app_of(struct slice ns)
{
    const uint8_t *mark = ns.size > 0 ? memchr(ns.data, '_', ns.size) : NULL;
    struct slice name = mark ? slice_of(ns.data, (size_t)(mark - ns.data)) : ns;

    return app_is_name(name) && (!mark || app_is_suffix(slice_of(mark, ns.size - name.size)))
               ? name
               : SLICE_NONE;
}

struct slice app_of_prefix(struct slice prefix)
{
    size_t mark = prefix.size > 0 && prefix.data[0] == APP_MARK;

    return app_of(mark ? slice_of(prefix.data + 1, prefix.size - 1) : text_split(&prefix, '/'));
}

struct slice token_owner(const struct token *token)
{
    return app_of_prefix(slice_of(token->prefix, token->prefix_size));
}

uint32_t tokens_generation(const struct tokens *tokens, struct slice app)
{
    uint32_t latest = 0;

    for (uint32_t i = 0; tokens && app.size > 0 && i < tokens_count(tokens); i++)
        if (tokens_at(tokens, i)->generation > latest &&
            slice_equal(token_owner(tokens_at(tokens, i)), app))
            latest = tokens_at(tokens, i)->generation;
    return latest;
}

static struct label app_join(const char *before, struct slice app, const char *after)
{
    struct writer out = writer_local(NAME_SIZE_MAX);

    write_slice(&out, slice_text(before));
    write_slice(&out, app);
    write_slice(&out, slice_text(after));
    return label_make(writer_done(&out));
}

struct label app_namespace(struct slice app, const char *suffix)
{
    return app_join("", app, suffix);
}

struct label app_database(struct slice app, struct slice first, unsigned number)
{
    char suffix[16];

    if (app.size == 0 && number == 0)
        return label_make(first);
    (void)snprintf(suffix, sizeof suffix, "%s%u", app.size > 0 ? APP_DATABASE : "db", number);
    return app_namespace(app, suffix);
}

struct label app_channel_prefix(struct slice app)
{
    return app.size > 0 ? app_join("@", app, ":") : (struct label){0};
}

/* A signature needs a secret that the peers know, so this one comes from the token's hash. */
void app_s3_key(const struct token *token, char id[APP_S3_ID_SIZE], char secret[APP_S3_SECRET_SIZE])
{
    uint8_t bytes[APP_S3_SECRET_SIZE / 2];

    (void)snprintf(id, APP_S3_ID_SIZE, S3_ID_PREFIX "%016llX", (unsigned long long)token_id(token));
    (void)crypto_kdf_derive_from_key(bytes, sizeof bytes, 1, "gos-app3", token->hash);
    sodium_bin2hex(secret, APP_S3_SECRET_SIZE, bytes, sizeof bytes);
}

uint64_t app_s3_token(struct slice id)
{
    size_t at = strlen(S3_ID_PREFIX);
    uint8_t bytes[sizeof(uint64_t)];

    return id.size == APP_S3_ID_SIZE - 1 && slice_has_prefix(id, slice_text(S3_ID_PREFIX)) &&
                   sodium_hex2bin(bytes, sizeof bytes, (const char *)id.data + at, id.size - at,
                                  NULL, NULL, NULL) == 0
               ? bytes_load_u64(bytes)
               : 0;
}
