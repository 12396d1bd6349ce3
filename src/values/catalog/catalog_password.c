/* catalog_password.c: password hashes for basic authentication, in the format of libsodium's
 * crypto_pwhash_str:
 *
 *   $argon2id$v=19$m=KIB,t=PASSES,p=1$SALT$DIGEST
 *
 * The text is parsed here so that the API can refuse a hash that is too expensive to verify. */
#include <sodium.h>

#include "catalog.h"
#include "text.h"

#define MEMORY_MIN_KIB 8u
#define MEMORY_MAX_KIB 65536u
#define PASSES_MAX 4u

struct password_hash {
    uint32_t memory_kib, passes;
    uint8_t salt[crypto_pwhash_SALTBYTES], digest[32];
};

static bool password_skip(struct slice *text, const char *prefix)
{
    if (!slice_has_prefix(*text, slice_text(prefix)))
        return false;
    *text = slice_of(text->data + strlen(prefix), text->size - strlen(prefix));
    return true;
}

/* Reads a number. Returns 0 unless it has one to six digits. */
static uint32_t password_number(struct slice *text)
{
    uint64_t number;

    return text_take_digits(text, &number) <= 6 ? (uint32_t)number : 0;
}

/* Decodes exactly `size` bytes of unpadded base64. */
static bool password_bytes(struct slice *text, uint8_t *bytes, size_t size)
{
    size_t digits = (size * 4 + 2) / 3, decoded;

    if (text->size < digits ||
        sodium_base642bin(bytes, size, (const char *)text->data, digits, NULL, &decoded, NULL,
                          sodium_base64_VARIANT_ORIGINAL_NO_PADDING) != 0)
        return false;
    *text = slice_of(text->data + digits, text->size - digits);
    return decoded == size;
}

static bool password_parse(struct slice text, struct password_hash *hash)
{
    if (!password_skip(&text, "$argon2id$v=19$m="))
        return false;
    hash->memory_kib = password_number(&text);
    if (!password_skip(&text, ",t="))
        return false;
    hash->passes = password_number(&text);
    return hash->memory_kib >= MEMORY_MIN_KIB && hash->memory_kib <= MEMORY_MAX_KIB &&
           hash->passes >= 1 && hash->passes <= PASSES_MAX && password_skip(&text, ",p=1$") &&
           password_bytes(&text, hash->salt, sizeof(hash->salt)) && password_skip(&text, "$") &&
           password_bytes(&text, hash->digest, sizeof(hash->digest)) && text.size == 0;
}

bool route_is_password_hash(struct slice hash)
{
    struct password_hash parsed;

    return password_parse(hash, &parsed);
}

enum status route_password_verify(struct slice hash, struct slice password)
{
    struct password_hash parsed;
    uint8_t digest[sizeof(parsed.digest)];

    if (!password_parse(hash, &parsed))
        return STATUS_BAD;
    if (crypto_pwhash(digest, sizeof(digest), (const char *)password.data, password.size,
                      parsed.salt, parsed.passes, (size_t)parsed.memory_kib << 10,
                      crypto_pwhash_ALG_ARGON2ID13) != 0)
        return STATUS_MEMORY;
    return sodium_memcmp(digest, parsed.digest, sizeof(digest)) == 0 ? STATUS_OK : STATUS_BAD;
}
