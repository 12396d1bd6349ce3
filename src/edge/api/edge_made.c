/* edge_made.c: keys that are made here: for a POST, and for one that may come twice. */
#include "edge_api_impl.h"
#include "hash.h"

static void edge_key_spell(uint64_t high, uint64_t low, char *key)
{
    static const char digits[] = "0123456789abcdefghjkmnpqrstvwxyz";

    for (unsigned i = EDGE_MADE_KEY_SIZE; i > 0; i--) {
        key[i - 1] = digits[low & 31];
        low = low >> 5 | high << 59;
        high >>= 5;
    }
}

/* 48 bits of milliseconds, 80 random bits; within one millisecond the random part only grows, so
 * that the keys of one peer rise. 128 bits are 26 digits of 5 bits. */
void edge_made_key(struct edge *edge, char *key)
{
    if (edge->wall_ms > http_peer(edge)->made_ms) {
        http_peer(edge)->made_ms = edge->wall_ms;
        http_peer(edge)->made[0] =
            prng_next(&edge->prng) & 0x7fff; /* the top bit is room to grow */
        http_peer(edge)->made[1] = prng_next(&edge->prng);
    } else {
        http_peer(edge)->made[1] += 1 + prng_below(&edge->prng, UINT32_MAX);
        http_peer(edge)->made[0] += http_peer(edge)->made[1] <= UINT32_MAX; /* it ran over */
    }
    edge_key_spell(http_peer(edge)->made_ms << 16 | (http_peer(edge)->made[0] & 0xffff),
                   http_peer(edge)->made[1], key);
}

void edge_same_key(struct slice idempotency, char *key)
{
    static const uint8_t seed[HASH_SEED_SIZE];
    struct hash16 hash = hash_sip128(seed, idempotency.data, idempotency.size);

    edge_key_spell(bytes_load_u64(hash.bytes), bytes_load_u64(hash.bytes + 8), key);
}
