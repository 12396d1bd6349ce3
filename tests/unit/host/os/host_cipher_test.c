/* host_cipher_test.c: OpenSSL's ChaCha20 and Poly1305 are libsodium's. */
#include <sodium.h>

#include "test.h"
#include "os/host_cipher.h"

#define SIZE 70000

TEST(test_the_same_bytes)
{
    static uint8_t in[SIZE], ours[SIZE], theirs[SIZE];
    struct cipher cipher = host_cipher();
    uint8_t key[32], start[16], code[16];

    assert_non_null(cipher.stream);
    for (size_t size = 1; size < SIZE; size += 1 + size / 3) {
        struct slice parts[] = {slice_of(in, size / 3), slice_of(in + size / 3, size - size / 3)};
        crypto_onetimeauth_poly1305_state whole;

        randombytes_buf(key, sizeof key);
        randombytes_buf(start, sizeof start);
        memcpy(start, (uint8_t[]){2, 0, 0, 0}, 4);
        randombytes_buf(in, size);
        cipher.stream(cipher.context, key, start, slice_of(in, size), ours);
        crypto_stream_chacha20_ietf_xor_ic(theirs, in, size, start + 4, 2, key);
        assert_memory_equal(ours, theirs, size);
        cipher.code(cipher.context, key, parts, 2, code);
        crypto_onetimeauth_poly1305_init(&whole, key);
        crypto_onetimeauth_poly1305_update(&whole, in, size);
        crypto_onetimeauth_poly1305_final(&whole, theirs);
        assert_memory_equal(code, theirs, sizeof code);
    }
}
