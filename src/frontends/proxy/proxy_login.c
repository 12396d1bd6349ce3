/* proxy_login.c: basic authentication (RFC 7617). Verifying a password is slow, so the driver does
 * it on another thread, and the result is cached. A cache key is a keyed hash of the stored hash
 * and the credentials. A changed password therefore takes effect at once. */
#include <sodium.h>

#include "proxy_private.h"

#define CREDENTIALS_MAX (ROUTE_USER_MAX + 1 + ROUTE_PASSWORD_MAX)
#define SCHEME "basic "

static bool logins_have(const struct proxy_logins *logins, const uint8_t *key)
{
    for (unsigned i = 0; i < LOGIN_WAYS; i++)
        if (sodium_memcmp(logins->keys[key[0] % LOGIN_SETS][i], key, PROXY_LOGIN_KEY_SIZE) == 0)
            return true;
    return false;
}

void proxy_login_remember(struct proxy *proxy, const struct proxy_login *login, bool is_correct)
{
    struct proxy_logins *logins = is_correct ? &proxy->correct : &proxy->incorrect;
    uint8_t (*set)[PROXY_LOGIN_KEY_SIZE] = logins->keys[login->key[0] % LOGIN_SETS];

    memmove(set + 1, set, (LOGIN_WAYS - 1) * sizeof(*set));
    memcpy(set, login->key, sizeof(*set));
}

/* Returns "user:password", or an empty slice. A second Authorization header is refused, because the
 * instance might take the user name from the one that was not checked. */
static struct slice credentials_read(const struct proxy_head *head, uint8_t buffer[CREDENTIALS_MAX])
{
    struct slice value = proxy_value(head, "authorization");
    unsigned count = 0;
    size_t size;

    for (unsigned i = 0; i < head->count; i++)
        count += text_is_word(head->fields[i].name, "authorization");
    if (count != 1 || value.size <= strlen(SCHEME) ||
        !text_is_word(slice_of(value.data, strlen(SCHEME)), SCHEME))
        return SLICE_NONE;
    value = text_trim(slice_of(value.data + strlen(SCHEME), value.size - strlen(SCHEME)));
    if (sodium_base642bin(buffer, CREDENTIALS_MAX, (const char *)value.data, value.size, NULL,
                          &size, NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
        return SLICE_NONE;
    return slice_of(buffer, size);
}

/* Returns false if the user is unknown. `hash` is then that of another user, so that the time of
 * the response does not reveal which users exist. */
static bool user_find(struct slice users, struct slice user, struct slice *hash)
{
    struct slice name;

    while (route_pair_next(&users, &name, hash))
        if (slice_equal(name, user))
            return true;
    return false;
}

static void login_key(const struct proxy *proxy, struct slice hash, struct slice credentials,
                      uint8_t key[PROXY_LOGIN_KEY_SIZE])
{
    crypto_generichash_state state;

    (void)crypto_generichash_init(&state, proxy->seed, sizeof(proxy->seed), PROXY_LOGIN_KEY_SIZE);
    (void)crypto_generichash_update(&state, hash.data, hash.size);
    (void)crypto_generichash_update(&state, (const uint8_t *)"\n", 1);
    (void)crypto_generichash_update(&state, credentials.data, credentials.size);
    (void)crypto_generichash_final(&state, key, PROXY_LOGIN_KEY_SIZE);
}

enum proxy_login_state proxy_login_check(const struct proxy *proxy, struct slice users,
                                         const struct proxy_head *head, struct proxy_login *login)
{
    uint8_t buffer[CREDENTIALS_MAX];
    struct slice credentials = credentials_read(head, buffer), hash = SLICE_NONE;
    struct slice password = credentials, user = text_split(&password, ':');
    bool is_known;

    if (!password.data)
        return LOGIN_REFUSED;
    is_known = user_find(users, user, &hash);
    login->hash_size = hash.size;
    login->password_size = password.size;
    if (hash.size == 0 || hash.size > ROUTE_HASH_MAX || login->password_size > ROUTE_PASSWORD_MAX)
        return LOGIN_REFUSED;
    login_key(proxy, hash, credentials, login->key);
    if (logins_have(&proxy->correct, login->key))
        return is_known ? LOGIN_ACCEPTED : LOGIN_REFUSED;
    if (logins_have(&proxy->incorrect, login->key))
        return LOGIN_REFUSED;
    memcpy(login->hash, hash.data, hash.size);
    memcpy(login->password, password.data, login->password_size);
    return LOGIN_UNVERIFIED;
}
