/* host_cipher.h: ChaCha20 and Poly1305 of OpenSSL, which takes half as long as libsodium. */
#ifndef GOSSAMER_HOST_CIPHER_H
#define GOSSAMER_HOST_CIPHER_H

#include "cipher.h"

/* host_cipher gives the cipher port of a real peer; an empty one where OpenSSL is built or set up
 * without the two. For the loop's thread: its state is one for the process. */
struct cipher host_cipher(void);

#endif
