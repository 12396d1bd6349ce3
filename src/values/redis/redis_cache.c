/* redis_cache.c: the scripts that a peer has compiled, and the sources that programs have sent. A
 * source is found by its SHA-1, so it never becomes stale: SCRIPT FLUSH concerns only the front
 * end, which decides whether a client may use a SHA-1. */
#include <stdlib.h>

#include "blob.h"
#include "program/redis_run.h"

struct redis_cache *redis_cache_of(const struct value_call *call)
{
    struct redis_cache *cache = *call->cache;

    if (!cache && (cache = *call->cache = calloc(1, sizeof *cache)))
        cache->code = script_code_cache_new(RESP_SCRIPT_TEXTS);
    return cache;
}

static void cache_drop_sources(struct redis_cache *cache)
{
    while (cache->source_count > 0)
        blob_drop(&cache->sources[--cache->source_count]);
    cache->source_bytes = 0;
}

void redis_cache_delete(void *context)
{
    struct redis_cache *cache = context;

    if (!cache)
        return;
    cache_drop_sources(cache);
    script_code_cache_delete(cache->code);
    free(cache);
}

bool redis_cache_find(const struct redis_cache *cache, struct slice sha, struct slice *source)
{
    pointer_each (const struct blob, text, cache->sources, cache->source_count) {
        if (memcmp(text->data, sha.data, PROGRAM_SHA_SIZE) == 0) {
            *source = slice_of(text->data + PROGRAM_SHA_SIZE, text->size - PROGRAM_SHA_SIZE);
            return true;
        }
    }
    return false;
}

void redis_cache_learn(struct redis_cache *cache, struct slice text)
{
    struct slice source;

    if (redis_cache_find(cache, text, &source))
        return;
    if (cache->source_count == RESP_SCRIPTS_MAX ||
        cache->source_bytes + text.size > RESP_SCRIPT_TEXTS)
        cache_drop_sources(cache);
    if (!(cache->sources[cache->source_count] = blob_copy(text)))
        return;
    cache->source_count++;
    cache->source_bytes += text.size;
}
