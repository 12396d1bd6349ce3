#include "host_keyring.h"

#include <string.h>
#include <unistd.h>

#include "bytes.h"
#include "os/host_entropy.h"
#include "os/host_secret.h"

#define KEYRING_NAME "cluster.key"

enum status host_keyring_read(struct seal_keyring *ring, const char *path, char *detail)
{
    char text[2 * SEAL_KEYRING_TEXT_MAX + 4]; /* UTF-16 with its mark */
    enum status status = host_secret_text(path, text, sizeof text - 1, detail);
    size_t size = strlen(text);

    if (status == STATUS_OK && size > 0 && text[size - 1] != '\n')
        text[size++] = '\n'; /* it was copied from a screen */
    if (status == STATUS_OK)
        status = seal_keyring_parse(ring, slice_of(text, size));
    host_wipe(text, sizeof text);
    if (status == STATUS_FOREIGN)
        return host_fail(STATUS_UNSUPPORTED, detail,
                         "%.800s was written by another version of Gossamer", path);
    if (status == STATUS_BAD || status == STATUS_TOO_LARGE)
        return host_fail(
            STATUS_CORRUPT, detail,
            "%.800s is damaged or is not a cluster key file. Copy cluster.key from another "
            "peer of the cluster",
            path);
    return status;
}

enum status host_keyring_save(const struct seal_keyring *ring, const char *directory, char *detail)
{
    uint8_t text[SEAL_KEYRING_TEXT_MAX];
    struct writer writer = writer_over(text, sizeof text);
    enum status status = seal_keyring_write(ring, &writer);

    if (status == STATUS_OK)
        status = host_file_replace(directory, KEYRING_NAME, writer_done(&writer));
    host_wipe(text, sizeof text);
    if (status == STATUS_OK)
        return STATUS_OK;
    return host_explain(status, directory, "cannot write cluster.key in", detail);
}

enum status host_keyring_find(struct seal_keyring *ring, const char *directory,
                              const char *secret_file, bool has_seeds, char *detail)
{
    struct seal_entropy entropy = host_entropy();
    char path[HOST_PATH_SIZE];
    enum status status;

    if (!host_file_path(path, directory, KEYRING_NAME))
        return host_explain(STATUS_IO, directory, "cannot use", detail);
    status = host_keyring_read(ring, path, detail);
    if (status != STATUS_MISSING)
        return status;
    if (secret_file && secret_file[0] != 0)
        return host_keyring_read(ring, secret_file, detail);
    if (has_seeds)
        return host_fail(
            STATUS_MISSING, detail,
            "this peer has seeds but no cluster key. Join with a token instead (run `gossamer "
            "invite` on a member), or copy cluster.key from a peer of the cluster and set "
            "mesh.secret_file to its path (or put it at %.800s, mode 0600)",
            path);
    seal_keyring_make(ring, &entropy);
    return STATUS_OK;
}

enum status host_keyring_open(struct seal_keyring *ring, const char *directory,
                              const char *secret_file, bool has_seeds, char *detail)
{
    enum status status = host_keyring_find(ring, directory, secret_file, has_seeds, detail);
    char path[HOST_PATH_SIZE];

    if (status != STATUS_OK || !host_file_path(path, directory, KEYRING_NAME) ||
        access(path, F_OK) == 0)
        return status;
    return host_keyring_save(ring, directory, detail);
}
