/* seal_cipher.c: the records of libsodium's secretstream, put together from its documented parts.
 *
 *   nonce   number of the record u32 | 8 bytes, changed by each record's code
 *   record  first byte of block 1 | text, from block 2 on | code 16
 *   code    Poly1305, its key is the prefix of block 0, of
 *           block 1 | text | zeros | 0 u64 | 64 + size of the text u64      (little-endian)
 *
 * Blocks are those of ChaCha20 with the nonce; block 1 carries the tag and 63 zeros. There are as
 * many zeros behind the text as it has bytes in its last 16: libsodium's way to pad, which is not
 * that of RFC 8439. A record of either way opens the other way, so each peer takes what is fast. */
#include "seal_cipher.h"
#include "seal_impl.h"

#define CODE_SIZE 16
#define BLOCK_SIZE 64

static bool cipher_is_own(const struct cipher *cipher, size_t size)
{
    return !cipher->stream || size < CIPHER_SIZE_MIN;
}

/* `block` is the first: sealed. */
static void cipher_code(const struct cipher *cipher, const seal_cipher_state *state,
                        const uint8_t block[BLOCK_SIZE], struct slice text, uint8_t code[CODE_SIZE])
{
    uint8_t key[CIPHER_KEY], end[2 * CODE_SIZE] = {0};
    uint64_t size = BLOCK_SIZE + text.size;
    size_t zeros = text.size % CODE_SIZE + 8;
    struct slice parts[] = {slice_of(block, BLOCK_SIZE), text, slice_of(end, zeros + 8)};

    for (unsigned i = 0; i < 8; i++)
        end[zeros + i] = (uint8_t)(size >> 8 * i);
    crypto_stream_chacha20_ietf(key, sizeof key, state->nonce, state->k);
    cipher->code(cipher->context, key, parts, sizeof parts / sizeof *parts, code);
    sodium_memzero(key, sizeof key);
}

static void cipher_stream(const struct cipher *cipher, const seal_cipher_state *state,
                          struct slice in, uint8_t *out)
{
    uint8_t start[CIPHER_START] = {2};

    memcpy(start + 4, state->nonce, sizeof state->nonce);
    cipher->stream(cipher->context, state->k, start, in, out);
}

static void cipher_next(seal_cipher_state *state, uint8_t tag, const uint8_t code[CODE_SIZE])
{
    for (unsigned i = 0; i < 8; i++)
        state->nonce[4 + i] ^= code[i];
    sodium_increment(state->nonce, 4);
    if (tag & crypto_secretstream_xchacha20poly1305_TAG_REKEY || sodium_is_zero(state->nonce, 4))
        crypto_secretstream_xchacha20poly1305_rekey(state);
}

void seal_cipher_set(struct seal *seal, const struct cipher *cipher)
{
    seal->cipher = *cipher;
}

void seal_cipher_push(const struct cipher *cipher, seal_cipher_state *state, uint8_t tag,
                      struct slice plain, uint8_t *out)
{
    uint8_t block[BLOCK_SIZE] = {tag};

    if (cipher_is_own(cipher, plain.size)) {
        crypto_secretstream_xchacha20poly1305_push(state, out, NULL, plain.data, plain.size, NULL,
                                                   0, tag);
        return;
    }
    crypto_stream_chacha20_ietf_xor_ic(block, block, sizeof block, state->nonce, 1, state->k);
    out[0] = block[0];
    cipher_stream(cipher, state, plain, out + 1);
    cipher_code(cipher, state, block, slice_of(out + 1, plain.size), out + 1 + plain.size);
    cipher_next(state, tag, out + 1 + plain.size);
}

bool seal_cipher_pull(const struct cipher *cipher, seal_cipher_state *state, uint8_t *tag,
                      struct slice sealed, uint8_t *out)
{
    struct slice text = slice_of(sealed.data + 1, sealed.size - 1 - CODE_SIZE);
    uint8_t block[BLOCK_SIZE] = {sealed.data[0]}, code[CODE_SIZE];

    if (cipher_is_own(cipher, text.size))
        return crypto_secretstream_xchacha20poly1305_pull(state, out, NULL, tag, sealed.data,
                                                          sealed.size, NULL, 0) == 0;
    crypto_stream_chacha20_ietf_xor_ic(block, block, sizeof block, state->nonce, 1, state->k);
    *tag = block[0];
    block[0] = sealed.data[0];
    cipher_code(cipher, state, block, text, code);
    if (sodium_memcmp(code, text.data + text.size, sizeof code) != 0)
        return false;
    cipher_stream(cipher, state, text, out);
    cipher_next(state, *tag, code);
    return true;
}
