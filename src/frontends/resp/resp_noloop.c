/* resp_noloop.c: the spans of a client's own changes (resp_noloop.h). */
#include "resp_noloop.h"

#include <stdlib.h>

#define SPANS_MAX 16384u
#define SPAN_SIZE 128u /* bytes of memory, with its entry in the map */

struct span {
    uint64_t first, last;
};

void noloop_open(struct noloop *noloop, uint64_t floor)
{
    static const uint8_t seed[HASH_SEED_SIZE];

    map_init(&noloop->spans, SPANS_MAX, seed);
    noloop->floor = floor;
}

static void noloop_forget_oldest(struct noloop *noloop)
{
    struct slice key;
    void *span;

    if (map_next(&noloop->spans, NULL, &key, &span))
        free(map_remove(&noloop->spans, key));
}

void noloop_clear(struct noloop *noloop)
{
    while (noloop->spans.count > 0)
        noloop_forget_oldest(noloop);
}

size_t noloop_size(const struct noloop *noloop)
{
    return (size_t)noloop->spans.count * SPAN_SIZE;
}

static const struct span *noloop_span(const struct noloop *noloop, uint64_t key)
{
    return map_get(&noloop->spans, slice_of(&key, sizeof key));
}

static void noloop_set(struct noloop *noloop, uint64_t key, struct span value)
{
    struct span *span = map_remove(&noloop->spans, slice_of(&key, sizeof key));

    if (noloop->spans.count == SPANS_MAX)
        noloop_forget_oldest(noloop);
    if (!span && !(span = malloc(sizeof *span)))
        return;
    *span = value;
    if (map_put(&noloop->spans, slice_of(&key, sizeof key), span) != STATUS_OK)
        free(span);
}

void noloop_used(struct noloop *noloop, uint64_t key, uint64_t before, uint64_t after,
                 bool may_be_cached)
{
    const struct span *span = noloop_span(noloop, key);

    if (span && span->last == before)
        noloop_set(noloop, key, (struct span){span->first, after});
    else if (!may_be_cached || (!span && before < noloop->floor))
        noloop_set(noloop, key, (struct span){before, after});
}

bool noloop_is_own(const struct noloop *noloop, uint64_t key, uint64_t revision)
{
    const struct span *span = noloop_span(noloop, key);

    return span && revision > span->first && revision <= span->last;
}

void noloop_reported(struct noloop *noloop, uint64_t key, uint64_t revision)
{
    noloop_set(noloop, key, (struct span){revision, revision});
}
