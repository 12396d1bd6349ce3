/* sha1.c: SHA-1, by which Redis clients name their scripts. */

#include "digest.h"
#include "hash.h"

void hash_sha1(struct slice text, uint8_t sha[SHA1_SIZE])
{
    SHA_CTX context;

    (void)SHA1_Init(&context);
    if (text.size > 0)
        (void)SHA1_Update(&context, text.data, text.size);
    (void)SHA1_Final(sha, &context);
}
