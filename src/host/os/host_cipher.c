#include "host_cipher.h"

#include <openssl/evp.h>

#include "ensure.h"

static struct host_cipher {
    EVP_CIPHER_CTX *stream;
    EVP_MAC_CTX *code;
} host_cipher_state;

static void host_cipher_stream(void *context, const uint8_t key[CIPHER_KEY],
                               const uint8_t start[CIPHER_START], struct slice in, uint8_t *out)
{
    struct host_cipher *state = context;
    int size = 0;

    ensure(EVP_EncryptInit_ex(state->stream, NULL, NULL, key, start) == 1 &&
           EVP_EncryptUpdate(state->stream, out, &size, in.data, (int)in.size) == 1 &&
           (size_t)size == in.size);
}

static void host_cipher_code(void *context, const uint8_t key[CIPHER_KEY],
                             const struct slice *parts, unsigned count, uint8_t code[16])
{
    struct host_cipher *state = context;
    size_t size = 0;

    ensure(EVP_MAC_init(state->code, key, CIPHER_KEY, NULL) == 1);
    for (unsigned i = 0; i < count; i++)
        ensure(EVP_MAC_update(state->code, parts[i].data, parts[i].size) == 1);
    ensure(EVP_MAC_final(state->code, code, &size, 16) == 1 && size == 16);
}

struct cipher host_cipher(void)
{
    struct host_cipher *state = &host_cipher_state;
    EVP_MAC *code;

    if (!state->stream) {
        code = EVP_MAC_fetch(NULL, "POLY1305", NULL);
        state->code = !code ? NULL : EVP_MAC_CTX_new(code);
        EVP_MAC_free(code);
        state->stream = EVP_CIPHER_CTX_new();
    }
    if (!state->stream || !state->code ||
        EVP_EncryptInit_ex(state->stream, EVP_chacha20(), NULL, NULL, NULL) != 1)
        return (struct cipher){.stream = NULL};
    return (struct cipher){host_cipher_stream, host_cipher_code, state};
}
