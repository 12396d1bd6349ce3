/* sha1.c: SHA-1, by which Redis clients name their scripts. */
#include <sha1.h>

#include "hash.h"

void hash_sha1(struct slice text, uint8_t sha[SHA1_SIZE])
{
    SHA1_CTX context;

    SHA1Init(&context);
    if (text.size > 0)
        SHA1Update(&context, text.data, text.size);
    SHA1Final(sha, &context);
}
