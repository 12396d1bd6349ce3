/* catalog_site.c: the names of static sites and of their deployments. Neither can contain a slash
 * or an escape, so both are safe as segments of a URL and of a file's path. */
#include "catalog.h"

#include "hash.h"

static bool site_has_only(struct slice text, const char *allowed)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] == 0 || !strchr(allowed, text.data[i]))
            return false;
    return true;
}

bool site_is_host(struct slice host)
{
    if (slice_equal(host, slice_text("*")))
        return true;
    if (host.size > SITE_HOST_MAX)
        return false;
    if (slice_has_prefix(host, slice_text("*.")))
        host = slice_of(host.data + 2, host.size - 2);
    return host.size > 0 && host.data[0] != '.' && host.data[host.size - 1] != '.' &&
           site_has_only(host, "abcdefghijklmnopqrstuvwxyz0123456789.-_");
}

bool site_is_id(struct slice id)
{
    return id.size == SITE_ID_SIZE && site_has_only(id, "0123456789abcdef");
}

uint64_t site_path_hash(struct slice path)
{
    return hash_xxh64(0, path.data, path.size);
}
