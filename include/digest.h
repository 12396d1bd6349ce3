/* digest.h: MD5 and SHA-256 for the content of files. OpenSSL uses the CPU's instructions for them,
 * which makes SHA-256 several times faster than in libsodium. Its low-level interface is
 * deprecated, but unlike the newer one it is pure, and its states can be copied. */
#ifndef GOSSAMER_DIGEST_H
#define GOSSAMER_DIGEST_H

#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/md5.h>
#include <openssl/sha.h>

#endif
