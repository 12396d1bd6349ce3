/* proxy_copy.c: one answer, from its first byte until nobody holds it any more. It counts in its
 * cache from the beginning, and is given up when there is no room for it. */
#include <stdlib.h>

#include "proxy_private.h"

#define LARGEST 4u    /* an answer takes at most this part of a cache */
#define OVERHEAD 512u /* bytes of a copy and its page besides what they say */

void proxy_copy_count(struct proxy_copy *copy, bool is_there)
{
    uint64_t bytes = OVERHEAD + 2 * copy->page->key->size + blob_slice(copy->head).size +
                     blob_slice(copy->asked).size + copy->body.capacity;

    bytes = is_there ? bytes : 0;
    copy->page->cache->used += bytes - copy->counted;
    copy->counted = bytes;
}

struct proxy_copy *proxy_copy_new(struct proxy_page *page)
{
    struct proxy_copy *copy = calloc(1, sizeof(*copy));

    if (!copy)
        return NULL;
    copy->holders = 1;
    copy->page = page;
    copy->changes = page->changes;
    page->holders++;
    list_init(&copy->in_copies);
    list_init(&copy->in_recent);
    buffer_init(&copy->body, (size_t)(page->cache->size / LARGEST));
    return copy;
}

void proxy_copy_drop(struct proxy_copy *copy)
{
    struct proxy_page *page;

    if (!copy || --copy->holders > 0)
        return;
    page = copy->page;
    proxy_copy_count(copy, false);
    blob_drop(&copy->head);
    blob_drop(&copy->vary);
    blob_drop(&copy->asked);
    buffer_close(&copy->body);
    free(copy);
    proxy_page_drop(page);
}

/* The bytes are the client's as well, and stay as they are: chunks are taken apart in our own. */
void proxy_copy_take(struct proxy_copy *copy, const uint8_t *bytes, size_t size)
{
    size_t taken = 0, kept = 0;
    uint8_t *room;

    if (copy->is_spoilt || size == 0)
        return;
    room = buffer_reserve(&copy->body, size);
    copy->is_spoilt = !room;
    if (room) {
        memcpy(room, bytes, size);
        copy->is_spoilt = !proxy_body_pass(&copy->framing, room, size, &taken, &kept);
        copy->body.size += kept;
        proxy_copy_count(copy, true);
        copy->is_spoilt |= taken < size || !proxy_cache_make_room(copy->page->cache);
    }
    if (copy->is_spoilt) {
        buffer_close(&copy->body);
        proxy_copy_count(copy, false);
    }
}

/* The body grew by doubling. */
void proxy_copy_fit(struct proxy_copy *copy)
{
    uint8_t *fit = copy->body.size > 0 ? realloc(copy->body.data, copy->body.size) : NULL;

    if (!fit)
        return;
    copy->body.data = fit;
    copy->body.capacity = copy->body.size;
}
