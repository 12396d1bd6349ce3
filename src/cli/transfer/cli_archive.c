/* cli_archive.c: writing and reading the file of a backup, block by block. Nothing read from it is
 * trusted: sizes are bounded before memory is taken, and a block is looked at only after its check
 * fits. */
#include "cli_archive.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#include "cli_s3.h"
#include "hash.h"
#include "rows.h"

#define LEVEL 3 /* of zstd: its default */
#define END_SIZE 20
#define FLAG_ENCRYPTED 1u
#define FLAG_INCREMENTAL 2u
#define TAG_SIZE crypto_aead_chacha20poly1305_ietf_ABYTES
#define PACKED_MAX (ZSTD_COMPRESSBOUND(ARCHIVE_BLOCK_MAX) + TAG_SIZE)

static const uint8_t MAGIC[8] = {'G', 'O', 'S', 'S', 'A', 'R', 'C', '\n'};

__attribute__((format(printf, 2, 3))) static bool trouble(struct archive *archive,
                                                          const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(archive->trouble, sizeof(archive->trouble), format, arguments);
    va_end(arguments);
    return false;
}

static void archive_init(struct archive *archive, const char *path)
{
    memset(archive, 0, sizeof(*archive));
    snprintf(archive->path, sizeof(archive->path), "%s", path);
    buffer_init(&archive->raw, ARCHIVE_BLOCK_MAX);
    buffer_init(&archive->packed, ARCHIVE_BLOCK_HEAD + PACKED_MAX);
}

/* The check of a block: its head without the check, and what follows, keyed with the one before. */
static struct hash16 archive_check(const struct archive *archive, struct slice block)
{
    uint8_t joined[12 + 16];
    struct hash16 inner = hash_sip128(archive->chain, block.data + ARCHIVE_BLOCK_HEAD,
                                      block.size - ARCHIVE_BLOCK_HEAD);

    memcpy(joined, block.data, 12);
    memcpy(joined + 12, inner.bytes, 16);
    return hash_sip128(archive->chain, joined, sizeof(joined));
}

/* Counts the rows of a block; every one must be whole. */
static bool archive_count(struct archive *archive, struct slice bytes)
{
    struct reader in = reader_over(bytes);
    enum status status;
    struct row row;

    while ((status = row_read(&in, &row)) == STATUS_OK)
        archive->totals.rows++;
    archive->totals.bytes += bytes.size;
    archive->totals.blocks++;
    return status == STATUS_END ||
           trouble(archive, "%s is damaged: a block contains an invalid row", archive->path);
}

unsigned archive_version(const struct archive *archive)
{
    return archive->is_encrypted || archive->is_incremental ? 2 : 1;
}

/* Starts the chain of checks and the digest, and derives the archive's key from its preface. */
static void archive_begin(struct archive *archive, const uint8_t *preface, const uint8_t *key)
{
    memcpy(archive->salt, preface + 16, sizeof(archive->salt));
    memcpy(archive->chain, archive->salt, sizeof(archive->chain));
    crypto_generichash(archive->digest, ARCHIVE_DIGEST_SIZE, preface, ARCHIVE_PREFACE_SIZE, NULL,
                       0);
    if (key)
        crypto_generichash(archive->key, ARCHIVE_KEY_SIZE, preface, ARCHIVE_PREFACE_SIZE, key,
                           ARCHIVE_KEY_SIZE);
}

/* Encrypts or decrypts a block in place. `size` counts the bytes after its head, with the tag. The
 * nonce is the block's offset, so a block that was moved does not decrypt. */
static bool archive_crypt(const struct archive *archive, uint8_t *block, size_t size, bool encrypts)
{
    uint8_t nonce[crypto_aead_chacha20poly1305_ietf_NPUBBYTES] = {0};
    uint8_t *text = block + ARCHIVE_BLOCK_HEAD;

    bytes_store_u64(nonce + 4, archive->at);
    if (encrypts)
        return crypto_aead_chacha20poly1305_ietf_encrypt(text, NULL, text, size - TAG_SIZE, block,
                                                         12, NULL, nonce, archive->key) == 0;
    return crypto_aead_chacha20poly1305_ietf_decrypt(text, NULL, NULL, text, size, block, 12, nonce,
                                                     archive->key) == 0;
}

/* --- writing */

static bool archive_write(struct archive *archive, struct slice bytes)
{
    if (archive->s3 && !cli_s3_write(archive->s3, bytes))
        return false;
    if (archive->file && fwrite(bytes.data, 1, bytes.size, archive->file) != bytes.size)
        return trouble(archive, "cannot write %s: %s", archive->partial, strerror(errno));
    archive->at += bytes.size;
    return true;
}

/* Opens an empty file that only its owner may read. The file is locked, because two backups that
 * share it would replace the earlier backup with a mixture. Sets errno to EWOULDBLOCK if another
 * backup has the file, or has just renamed it. */
static FILE *archive_private(const char *path)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    struct stat opened, named;
    FILE *file = NULL;

    if (fd < 0)
        return NULL;
    if ((flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) || fstat(fd, &opened) != 0 ||
        stat(path, &named) != 0 || opened.st_ino != named.st_ino)
        errno = EWOULDBLOCK;
    else if (ftruncate(fd, 0) == 0 && fchmod(fd, 0600) == 0)
        file = fdopen(fd, "wb");
    if (!file)
        close(fd);
    return file;
}

static bool archive_create_file(struct archive *archive, const char *path)
{
    char *there = realpath(path, NULL); /* the file that a link names is replaced, not the link */
    struct stat status;

    if (there)
        snprintf(archive->path, sizeof(archive->path), "%s", there);
    free(there);
    if (strcmp(path, "-") == 0 || (stat(path, &status) == 0 && !S_ISREG(status.st_mode)))
        return trouble(archive, "cannot write a backup to %s: not a regular file", path);
    snprintf(archive->partial, sizeof(archive->partial), "%s.partial", archive->path);
    archive->file = archive_private(archive->partial);
    if (!archive->file && errno == EWOULDBLOCK) {
        archive->partial[0] = 0; /* archive_close must not remove it */
        return trouble(archive, "another backup is being written to %s", path);
    }
    if (!archive->file)
        return trouble(archive, "cannot write %s: %s", archive->partial, strerror(errno));
    return true;
}

bool archive_create(struct archive *archive, const char *path, const uint8_t *key,
                    bool is_incremental)
{
    uint8_t preface[ARCHIVE_PREFACE_SIZE] = {0};

    archive_init(archive, path);
    archive->is_encrypted = key;
    archive->is_incremental = is_incremental;
    if (cli_s3_is_url(path) ? !(archive->s3 = cli_s3_connect(path, archive->trouble))
                            : !archive_create_file(archive, path))
        return false;
    if (getrandom(preface + 16, sizeof(archive->salt), 0) != sizeof(archive->salt))
        return trouble(archive, "cannot get random bytes from the system");
    memcpy(preface, MAGIC, sizeof(MAGIC));
    preface[9] = (uint8_t)archive_version(archive); /* u16 */
    preface[10] = (uint8_t)((key ? FLAG_ENCRYPTED : 0) | (is_incremental ? FLAG_INCREMENTAL : 0));
    archive_begin(archive, preface, key);
    return archive_write(archive, slice_of(preface, sizeof(preface)));
}

bool archive_put(struct archive *archive, enum archive_kind kind, struct slice bytes)
{
    size_t room = ZSTD_compressBound(bytes.size), size;
    struct hash16 check;
    struct writer head;
    uint8_t *block;

    if (kind == ARCHIVE_ROWS && !archive_count(archive, bytes))
        return false;
    buffer_clear(&archive->packed, SIZE_MAX);
    block = bytes.size > ARCHIVE_BLOCK_MAX
                ? NULL
                : buffer_reserve(&archive->packed, ARCHIVE_BLOCK_HEAD + room + TAG_SIZE);
    if (!block)
        return trouble(archive, "a block of %zu bytes is too large", bytes.size);
    size = ZSTD_compress(block + ARCHIVE_BLOCK_HEAD, room, bytes.data, bytes.size, LEVEL);
    if (ZSTD_isError(size))
        return trouble(archive, "cannot compress: %s", ZSTD_getErrorName(size));
    size += archive->is_encrypted ? TAG_SIZE : 0;
    head = writer_over(block, ARCHIVE_BLOCK_HEAD);
    write_u8(&head, (uint8_t)kind);
    write_u24(&head, 0);
    write_u32(&head, (uint32_t)bytes.size);
    write_u32(&head, (uint32_t)size);
    if (archive->is_encrypted && !archive_crypt(archive, block, size, true))
        return trouble(archive, "cannot encrypt a block");
    check = archive_check(archive, slice_of(block, ARCHIVE_BLOCK_HEAD + size));
    write_bytes(&head, check.bytes, sizeof(check.bytes));
    memcpy(archive->chain, check.bytes, sizeof(archive->chain));
    return archive_write(archive, slice_of(block, ARCHIVE_BLOCK_HEAD + size));
}

/* Makes the file's name durable. Opening a directory needs the permission to read it, and some file
 * systems cannot sync one. */
static bool archive_sync_name(const struct archive *archive)
{
    char path[ARCHIVE_PATH_MAX];
    bool is_synced;
    int fd;

    memcpy(path, archive->path, sizeof(path));
    fd = open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return syncfs(fileno(archive->file)) == 0;
    is_synced = fsync(fd) == 0 || errno == EINVAL;
    close(fd);
    return is_synced;
}

bool archive_finish(struct archive *archive)
{
    struct writer end = writer_local(END_SIZE);

    write_u64(&end, archive->totals.rows);
    write_u64(&end, archive->totals.bytes);
    write_u32(&end, archive->totals.blocks);
    if (!archive_put(archive, ARCHIVE_END, writer_done(&end)))
        return false;
    if (archive->s3)
        return cli_s3_commit(archive->s3);
    if (fflush(archive->file) != 0 || fsync(fileno(archive->file)) != 0 ||
        rename(archive->partial, archive->path) != 0)
        return trouble(archive, "cannot write %s: %s", archive->path, strerror(errno));
    archive->partial[0] = 0;
    return archive_sync_name(archive) ||
           trouble(archive, "cannot write %s: %s", archive->path, strerror(errno));
}

/* --- reading */

enum status archive_identify(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC), error;
    uint8_t start[sizeof(MAGIC)];
    ssize_t got;

    if (fd < 0)
        return STATUS_IO;
    got = read(fd, start, sizeof(start));
    error = errno;
    close(fd);
    errno = error;
    if (got < 0)
        return STATUS_IO;
    return got == sizeof(MAGIC) && memcmp(start, MAGIC, sizeof(MAGIC)) == 0 ? STATUS_OK
                                                                            : STATUS_BAD;
}

/* `got` is less than `size` only at the end of the archive. */
static bool archive_read(struct archive *archive, uint8_t *into, size_t size, size_t *got)
{
    if (archive->s3)
        return cli_s3_read(archive->s3, into, size, got);
    *got = fread(into, 1, size, archive->file);
    return !ferror(archive->file) ||
           trouble(archive, "cannot read %s: %s", archive->path, strerror(errno));
}

bool archive_open(struct archive *archive, const char *path, const uint8_t *key)
{
    uint8_t preface[ARCHIVE_PREFACE_SIZE];
    unsigned version;
    size_t got;

    archive_init(archive, path);
    if (cli_s3_is_url(path) && !(archive->s3 = cli_s3_connect(path, archive->trouble)))
        return false;
    if (!archive->s3 && !(archive->file = fopen(path, "rb")))
        return trouble(archive, "cannot read %s: %s", path, strerror(errno));
    if (!archive_read(archive, preface, sizeof(preface), &got))
        return false;
    if (got < sizeof(MAGIC) || memcmp(preface, MAGIC, sizeof(MAGIC)) != 0)
        return trouble(archive, "%s is not a Gossamer backup", path);
    if (got < sizeof(preface))
        return trouble(archive, "%s is truncated: its header is incomplete", path);
    version = preface[8] * 256u + preface[9];
    archive->is_encrypted = preface[10] & FLAG_ENCRYPTED;
    archive->is_incremental = preface[10] & FLAG_INCREMENTAL;
    if (version > 2)
        return trouble(archive, "%s has format version %u, but this program reads versions 1 and 2",
                       path, version);
    if (version != archive_version(archive) || preface[10] > (FLAG_ENCRYPTED | FLAG_INCREMENTAL) ||
        memcmp(preface + 11, "\0\0\0\0", 5) != 0)
        return trouble(archive, "%s is damaged: its header is invalid", path);
    if (archive->is_encrypted && !key)
        return trouble(archive, "%s is encrypted; pass its key with --key-file", path);
    /* Otherwise, anyone who can write to the storage could substitute an archive of their own. */
    if (!archive->is_encrypted && key)
        return trouble(archive, "%s is not encrypted, but --key-file was given", path);
    archive_begin(archive, preface, key);
    archive->at = sizeof(preface);
    return true;
}

bool archive_may_be_encrypted(const char *path)
{
    struct archive archive;
    bool is_open = archive_open(&archive, path, NULL);
    bool may_be = !is_open && (archive.is_encrypted || archive.s3);

    archive_close(&archive);
    return may_be;
}

/* Reads a whole block into `packed`. */
static bool archive_fill(struct archive *archive, uint32_t *raw_size)
{
    uint8_t *block;
    struct reader head;
    uint32_t size;
    size_t got;

    buffer_clear(&archive->packed, SIZE_MAX);
    block = buffer_reserve(&archive->packed, ARCHIVE_BLOCK_HEAD);
    if (!block)
        return trouble(archive, "out of memory");
    if (!archive_read(archive, block, ARCHIVE_BLOCK_HEAD, &got))
        return false;
    if (got < ARCHIVE_BLOCK_HEAD)
        return trouble(archive, "%s is truncated at byte %llu: the end of the backup is missing",
                       archive->path, (unsigned long long)archive->at + got);
    head = reader_over(slice_of(block + 4, 8));
    *raw_size = read_u32(&head);
    size = read_u32(&head);
    archive->packed.size = ARCHIVE_BLOCK_HEAD;
    if (*raw_size > ARCHIVE_BLOCK_MAX || size > PACKED_MAX)
        return trouble(archive, "%s is damaged at byte %llu: invalid block size", archive->path,
                       (unsigned long long)archive->at);
    block = buffer_reserve(&archive->packed, size);
    if (!block)
        return trouble(archive, "out of memory");
    if (!archive_read(archive, block, size, &got))
        return false;
    if (got < size)
        return trouble(archive, "%s is truncated at byte %llu: the end of the backup is missing",
                       archive->path, (unsigned long long)archive->at + ARCHIVE_BLOCK_HEAD + got);
    archive->packed.size += size;
    return true;
}

/* Checks the block in `packed` and unpacks it. */
static bool archive_unpack(struct archive *archive, uint32_t raw_size)
{
    struct slice block = buffer_slice(&archive->packed);
    struct hash16 check = archive_check(archive, block);
    size_t size = block.size - ARCHIVE_BLOCK_HEAD;
    uint8_t digest[ARCHIVE_DIGEST_SIZE], *room;

    if (memcmp(check.bytes, block.data + 12, sizeof(check.bytes)) != 0)
        return trouble(archive, "%s is damaged: the block at byte %llu has a bad checksum",
                       archive->path, (unsigned long long)archive->at);
    crypto_generichash(digest, sizeof(digest), block.data, block.size, archive->digest,
                       sizeof(digest));
    memcpy(archive->digest, digest, sizeof(digest));
    if (archive->is_encrypted && !archive_crypt(archive, archive->packed.data, size, false))
        return trouble(archive, "cannot decrypt %s: the key is wrong, or the archive was altered",
                       archive->path);
    buffer_clear(&archive->raw, SIZE_MAX);
    room = buffer_reserve(&archive->raw, raw_size + 1u);
    if (!room)
        return trouble(archive, "out of memory");
    size = ZSTD_decompress(room, raw_size, block.data + ARCHIVE_BLOCK_HEAD,
                           size - (archive->is_encrypted ? TAG_SIZE : 0));
    if (ZSTD_isError(size) || size != raw_size)
        return trouble(archive, "%s is damaged: the block at byte %llu cannot be decompressed",
                       archive->path, (unsigned long long)archive->at);
    archive->raw.size = size;
    memcpy(archive->chain, check.bytes, sizeof(archive->chain));
    archive->at += block.size;
    return true;
}

static bool archive_is_complete(struct archive *archive, struct slice end)
{
    struct reader in = reader_over(end);
    uint64_t rows = read_u64(&in), bytes = read_u64(&in);
    uint32_t blocks = read_u32(&in);
    uint8_t extra;
    size_t got;

    if (!reader_is_done(&in) || rows != archive->totals.rows || bytes != archive->totals.bytes ||
        blocks != archive->totals.blocks)
        return trouble(archive, "%s is damaged: its totals do not match its contents",
                       archive->path);
    if (!archive_read(archive, &extra, 1, &got))
        return false;
    if (got > 0)
        return trouble(archive, "%s is damaged: there is extra data after the end of the backup",
                       archive->path);
    return true;
}

enum status archive_next(struct archive *archive, enum archive_kind *kind, struct slice *bytes)
{
    uint32_t raw_size = 0;

    *bytes = SLICE_NONE;
    if (!archive_fill(archive, &raw_size) || !archive_unpack(archive, raw_size))
        return STATUS_BAD;
    *kind = (enum archive_kind)archive->packed.data[0];
    *bytes = buffer_slice(&archive->raw);
    if (*kind == ARCHIVE_END)
        return archive_is_complete(archive, *bytes) ? STATUS_END : STATUS_BAD;
    if (*kind == ARCHIVE_ROWS && !archive_count(archive, *bytes))
        return STATUS_BAD;
    if (*kind == ARCHIVE_EDITS && !archive->is_incremental) {
        (void)trouble(archive, "%s is damaged: it has edits but no parent", archive->path);
        return STATUS_BAD;
    }
    return STATUS_OK;
}

void archive_close(struct archive *archive)
{
    if (archive->partial[0]) /* while it is still locked */
        (void)unlink(archive->partial);
    if (archive->file)
        fclose(archive->file);
    cli_s3_close(archive->s3);
    archive->file = NULL;
    archive->s3 = NULL;
    sodium_memzero(archive->key, sizeof(archive->key));
    archive->partial[0] = 0;
    buffer_close(&archive->raw);
    buffer_close(&archive->packed);
}
