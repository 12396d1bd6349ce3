/* seal_cipher_test.c: records made of the two primitives are libsodium's, byte for byte. */
#include "test.h"
#include "seal_cipher.h"

#define SIZE 9000
#define MORE crypto_secretstream_xchacha20poly1305_ABYTES

static unsigned calls;

static void stream(void *context, const uint8_t *key, const uint8_t *start, struct slice in,
                   uint8_t *out)
{
    (void)context;
    calls++;
    crypto_stream_chacha20_ietf_xor_ic(out, in.data, in.size, start + 4, start[0], key);
}

static void code(void *context, const uint8_t *key, const struct slice *parts, unsigned count,
                 uint8_t code[16])
{
    crypto_onetimeauth_poly1305_state state;

    (void)context;
    crypto_onetimeauth_poly1305_init(&state, key);
    for (unsigned i = 0; i < count; i++)
        crypto_onetimeauth_poly1305_update(&state, parts[i].data, parts[i].size);
    crypto_onetimeauth_poly1305_final(&state, code);
}

static const struct cipher fast = {stream, code, NULL}, own;

static void begin(seal_cipher_state states[4])
{
    uint8_t key[32] = {1}, header[24] = {2};

    for (unsigned i = 0; i < 4; i++)
        crypto_secretstream_xchacha20poly1305_init_pull(&states[i], header, key);
}

/* Each way seals what the other opens, through changes of the key, whatever the length. */
TEST(test_both_ways_are_one)
{
    static uint8_t plain[SIZE], sealed[2][SIZE + MORE], opened[SIZE];
    seal_cipher_state states[4];

    begin(states);
    calls = 0;
    for (unsigned i = 0; i < 200; i++) {
        size_t size = i % 5 == 0 ? i : SIZE - i;
        uint8_t tag = i % 7 == 0 ? crypto_secretstream_xchacha20poly1305_TAG_REKEY : 0, heard = 99;

        randombytes_buf(plain, size);
        seal_cipher_push(&fast, &states[0], tag, slice_of(plain, size), sealed[0]);
        seal_cipher_push(&own, &states[1], tag, slice_of(plain, size), sealed[1]);
        assert_memory_equal(sealed[0], sealed[1], size + MORE);
        for (unsigned way = 0; way < 2; way++) {
            assert_true(seal_cipher_pull(way ? &own : &fast, &states[2 + way], &heard,
                                         slice_of(sealed[0], size + MORE), opened));
            assert_int_equal(heard, tag);
            assert_memory_equal(opened, plain, size);
        }
        assert_memory_equal(&states[0], &states[1], sizeof *states);
        assert_memory_equal(&states[2], &states[3], sizeof *states);
    }
    assert_int_equal(calls, 2 * 160);
}

TEST(test_a_changed_record_does_not_open)
{
    static uint8_t plain[SIZE], sealed[SIZE + MORE], opened[SIZE];
    seal_cipher_state states[4];
    uint8_t tag;

    begin(states);
    seal_cipher_push(&fast, &states[0], 0, slice_of(plain, SIZE), sealed);
    for (size_t at = 0; at < sizeof sealed; at += at < 2 || at > SIZE - 2 ? 1 : 500) {
        sealed[at] ^= 1;
        assert_false(
            seal_cipher_pull(&fast, &states[2], &tag, slice_of(sealed, sizeof sealed), opened));
        sealed[at] ^= 1;
    }
    assert_true(seal_cipher_pull(&fast, &states[2], &tag, slice_of(sealed, sizeof sealed), opened));
    assert_false(
        seal_cipher_pull(&fast, &states[2], &tag, slice_of(sealed, sizeof sealed), opened));
}
