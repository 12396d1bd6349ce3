#include "host_origin.h"

#include "hash.h"

static struct list *origin_chain(struct host_origins *origins, const struct address *address)
{
    uint64_t hash = hash_xxh64(0, address->ip, address->family == 4 ? 4 : sizeof address->ip);
    struct list *chain = &origins->chains[hash % HOST_ORIGIN_CHAINS];

    if (!chain->next)
        list_init(chain);
    return chain;
}

void host_origin_add(struct host_origins *origins, struct host_origin *origin,
                     const struct address *from)
{
    if (from->family == 0)
        return;
    origin->address = *from;
    origin->address.port = 0;
    list_init(&origin->in_chain);
    list_push_back(origin_chain(origins, from), &origin->in_chain);
}

void host_origin_remove(struct host_origin *origin)
{
    if (origin->in_chain.next)
        list_remove(&origin->in_chain);
}

bool host_origin_is_full(struct host_origins *origins, const struct address *from, uint64_t max)
{
    struct list *chain = origin_chain(origins, from);
    struct address bare = *from;
    uint64_t count = 0;

    if (max == 0)
        return false;
    bare.port = 0;
    list_each (struct host_origin, origin, chain, in_chain) {
        count += address_equal(&origin->address, &bare);
        if (count == max)
            return true;
    }
    return false;
}
