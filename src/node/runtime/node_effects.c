/* node_effects.c: the driver's list of effects and the arena behind it. Chunks double in size, so
 * one turn of the loop costs a handful of allocations at most, and none once warm. */
#include <stdlib.h>
#include <string.h>

#include "node_core_impl.h"

struct effects_chunk {
    struct effects_chunk *next; /* older and full */
    size_t size, used;          /* bytes of data */
    bool is_joined;             /* it only waits for the reset; such chunks come last */
    _Alignas(16) uint8_t data[];
};

#define CHUNK_SIZE_MIN (64u << 10) /* bytes: a turn of small requests fits one chunk */
#define CHUNK_KEEP_MAX (1u << 20)  /* bytes: larger chunks go back to the system at reset */
#define KEEP_SIZE_MIN (16u << 10)  /* bytes: less is copied sooner than looked for */

void effects_init(struct effects *effects)
{
    *effects = (struct effects){0};
}

void effects_close(struct effects *effects)
{
    effects_reset(effects);
    free(effects->chunks);
    free(effects->items);
    free(effects->pins);
    free(effects->blobs);
    *effects = (struct effects){0};
}

void effects_reset(struct effects *effects)
{
    for (uint32_t i = 0; i < effects->pin_count; i++)
        effects->pins[i].store->release(effects->pins[i].store->context, &effects->pins[i].pin);
    for (uint32_t i = 0; i < effects->blob_count; i++)
        blob_drop(&effects->blobs[i]);
    effects->pin_count = effects->blob_count = effects->count = 0;

    /* The newest is the largest: it is kept, so that the next turn like this one needs no more. */
    struct effects_chunk *kept = NULL, *next;

    for (struct effects_chunk *chunk = effects->chunks; chunk; chunk = next) {
        next = chunk->next;
        if (!kept && chunk->size <= CHUNK_KEEP_MAX)
            kept = chunk;
        else
            free(chunk);
    }
    if (kept) {
        kept->used = 0;
        kept->is_joined = false;
        kept->next = NULL;
    }
    effects->chunks = kept;
}

/* Makes room for one more element of a growing array. */
static void *effects_grow(void *items, uint32_t count, uint32_t *capacity, size_t size)
{
    ensure(count <= *capacity);
    if (count < *capacity)
        return items;
    *capacity = *capacity ? *capacity * 2 : 64;
    items = realloc(items, *capacity * size);
    ensure(items);
    return items;
}

struct effect *effects_push(struct effects *effects, enum effect_kind kind)
{
    effects->items =
        effects_grow(effects->items, effects->count, &effects->capacity, sizeof(struct effect));

    struct effect *effect = &effects->items[effects->count++];

    memset(effect, 0, sizeof(*effect));
    effect->kind = kind;
    return effect;
}

static uint8_t *effects_room(struct effects *effects, size_t size)
{
    size = (size + 15u) & ~(size_t)15u;

    struct effects_chunk *chunk = effects->chunks;

    if (!chunk || chunk->is_joined || chunk->size - chunk->used < size) {
        size_t room = chunk ? chunk->size * 2 : CHUNK_SIZE_MIN;

        if (room < size)
            room = size;
        if (room > CHUNK_KEEP_MAX && size <= CHUNK_KEEP_MAX)
            room = CHUNK_KEEP_MAX;
        chunk = malloc(sizeof(*chunk) + room);
        ensure(chunk);
        chunk->next = effects->chunks;
        chunk->size = room;
        chunk->used = 0;
        chunk->is_joined = false;
        effects->chunks = chunk;
    }

    uint8_t *data = chunk->data + chunk->used;

    chunk->used += size;
    ensure(chunk->used <= chunk->size);
    return data;
}

void *effects_alloc(struct effects *effects, size_t size)
{
    return memset(effects_room(effects, size), 0, size);
}

struct writer effects_writer(struct effects *effects, size_t size)
{
    return writer_over(effects_room(effects, size), size);
}

struct slice effects_copy(struct effects *effects, struct slice bytes)
{
    if (bytes.size == 0)
        return SLICE_NONE;

    uint8_t *data = effects_room(effects, bytes.size);

    memcpy(data, bytes.data, bytes.size);
    return (struct slice){data, bytes.size};
}

static bool effects_lies_in(struct slice bytes, const void *data, size_t size)
{
    uintptr_t at = (uintptr_t)bytes.data, from = (uintptr_t)data;

    return at >= from && at - from <= size && size - (at - from) >= bytes.size;
}

static bool effects_has(const struct effects *effects, struct slice bytes)
{
    for (const struct effects_chunk *chunk = effects->chunks; chunk; chunk = chunk->next)
        if (effects_lies_in(bytes, chunk->data, chunk->used))
            return true;
    for (uint32_t i = 0; i < effects->blob_count; i++)
        if (effects->blobs[i] &&
            effects_lies_in(bytes, effects->blobs[i]->data, effects->blobs[i]->size))
            return true;
    for (uint32_t i = 0; i < effects->pin_count; i++)
        if (effects_lies_in(bytes, effects->pins[i].pin.value.data,
                            effects->pins[i].pin.value.size))
            return true;
    return false;
}

struct slice effects_keep(struct effects *effects, struct slice bytes)
{
    if (bytes.size >= KEEP_SIZE_MIN && effects_has(effects, bytes))
        return bytes;
    return effects_copy(effects, bytes);
}

void effects_hold_pin(struct effects *effects, const struct store *store, struct store_pin pin)
{
    effects->pins = effects_grow(effects->pins, effects->pin_count, &effects->pin_capacity,
                                 sizeof(struct effects_pin));
    effects->pins[effects->pin_count++] = (struct effects_pin){pin, store};
}

void effects_hold_blob(struct effects *effects, struct blob *blob)
{
    effects->blobs = effects_grow(effects->blobs, effects->blob_count, &effects->blob_capacity,
                                  sizeof(struct blob *));
    effects->blobs[effects->blob_count++] = blob;
}

static void effects_append_chunks(struct effects *effects, struct effects_chunk *chunks)
{
    struct effects_chunk **end = &effects->chunks;

    while (*end)
        end = &(*end)->next;
    *end = chunks;
}

/* Joined chunks stay. Otherwise each computation would inherit the memory of the one before it. */
size_t effects_swap_arena(struct effects *effects, struct effects_chunk **other)
{
    struct effects_chunk *own = effects->chunks, **end = &own;
    size_t size = 0;

    for (; *end && !(*end)->is_joined; end = &(*end)->next)
        size += (*end)->size;
    effects->chunks = *other;
    effects_append_chunks(effects, *end);
    *end = NULL;
    *other = own;
    return size;
}

void effects_join_arena(struct effects *effects, struct effects_chunk *other)
{
    for (struct effects_chunk *chunk = other; chunk; chunk = chunk->next)
        chunk->is_joined = true;
    effects_append_chunks(effects, other);
}

void *effects_copy_items(struct effects *effects, const void *items, size_t size)
{
    return (void *)(uintptr_t)effects_copy(effects, slice_of(items, size)).data;
}
