#include "host_members.h"

#include <stdlib.h>

#include "ensure.h"

#define MEMBERS_NAME "members"
#define MEMBERS_MAX 8u
#define MEMBERS_SIZE (MEMBERS_MAX * ADDRESS_TEXT_MAX)

void host_members_save(struct host *host)
{
    struct address members[MEMBERS_MAX];
    char text[MEMBERS_SIZE], address[ADDRESS_TEXT_MAX];
    struct writer out = writer_over(text, sizeof text);
    uint64_t hash;

    if (node_digest(host->node) == host->members_digest || !node_is_ready(host->node))
        return;
    host->members_digest = node_digest(host->node);
    for (uint32_t i = 0, count = node_others(host->node, members, MEMBERS_MAX); i < count; i++) {
        write_slice(&out, slice_text(i > 0 ? "," : ""));
        write_slice(&out, slice_text(address_format(&members[i], address)));
    }
    hash = hash_xxh64(0, text, out.size);
    if (hash != host->members_hash &&
        host_file_replace(host->directory.path, MEMBERS_NAME, writer_done(&out)) == STATUS_OK)
        host->members_hash = hash;
}

enum status host_members_load(struct host *host)
{
    char path[HOST_PATH_SIZE], text[MEMBERS_SIZE], *seeds;
    enum status status;
    size_t size;

    if (host->seeds[0] != 0 || !host_file_path(path, host->directory.path, MEMBERS_NAME))
        return STATUS_MISSING;
    status = host_file_read(path, text, sizeof text, &size);
    if (status == STATUS_MISSING || (status == STATUS_OK && size == 0))
        return STATUS_MISSING;
    if (status != STATUS_OK) {
        host_log(&host->log, LEVEL_ERROR, "cannot read %s: %s; repair it, or set mesh.seeds", path,
                 status_text(status));
        return status;
    }
    seeds = strndup(text, size);
    ensure(seeds);
    free(host->seeds);
    host->seeds = seeds;
    host_log(&host->log, LEVEL_WARN, "mesh.seeds is empty; rejoining through the addresses in %s",
             path);
    return STATUS_OK;
}
