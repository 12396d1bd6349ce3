/* seal_cipher.h: a record of a secretstream, by libsodium or by the driver's faster primitives. */
#ifndef GOSSAMER_SEAL_CIPHER_H
#define GOSSAMER_SEAL_CIPHER_H

#include "cipher.h"
#include <sodium.h>

#define CIPHER_SIZE_MIN (4u << 10) /* bytes; beginning takes longer than sealing less */

typedef crypto_secretstream_xchacha20poly1305_state seal_cipher_state;

/* seal_cipher_push writes what crypto_secretstream_xchacha20poly1305_push does without additional
 * data: STREAM_TAG_SIZE bytes more than `plain` has. */
void seal_cipher_push(const struct cipher *cipher, seal_cipher_state *state, uint8_t tag,
                      struct slice plain, uint8_t *out);
/* seal_cipher_pull opens such a record, of at least STREAM_TAG_SIZE bytes, to `out`, which is that
 * much smaller. False: it is not what was sealed, or not the next one; nothing is written. */
bool seal_cipher_pull(const struct cipher *cipher, seal_cipher_state *state, uint8_t *tag,
                      struct slice sealed, uint8_t *out);

#endif
