/* script_ready.c: the pool of stacks and Lua states that scripts reuse
 * (docs/internals/scripts.md#snapshots). Opening the libraries and loading the code take longer
 * than most scripts run. A state that is entirely in one region of memory is therefore saved as a
 * snapshot, and a later script starts by copying it back to the same address. The region's constant
 * area is copied only if it may have changed. */
#include "script_room.h"
#include <stdlib.h>

#define REGIONS 32u                /* in a pool; a script that finds all in use has no snapshot */
#define SPARE_STACKS 4u            /* in a pool */
#define CONSTANT_SIZE (256u << 10) /* bytes; the constant area of a region in a pool */

/* The bits of an input, besides its text, that a snapshot depends on. */
enum { KIND_READ_ONLY = 1, KIND_LIBRARY = 2, KIND_SHA = 4 };

/* A saved Lua state. The fields from `is_read_only` on are those of struct script. */
struct ready_snapshot {
    uint8_t *copy; /* owned; the variable area, the constant area and the key, or NULL */
    size_t size;   /* bytes of the variable area */
    bool is_read_only, is_stepping;
    char name[2 * SHA1_SIZE + 1];
    struct script_memory memory;
    struct script_json json;
    lua_State *lua;
    uint64_t instructions;
};

/* A region of memory, and the snapshots that were taken in it. */
struct script_ready {
    bool is_used;                        /* by a script */
    bool is_pooled;                      /* otherwise it has no snapshots and no constant area */
    unsigned kind;                       /* KIND_* of the `loaded` script */
    struct slice key;                    /* its SHA-1 or text, in loaded.copy */
    uint64_t used_at;                    /* script_pool.uses when `loaded` was last used */
    const struct ready_snapshot *intact; /* the one whose constant area is in place, or NULL */
    struct ready_snapshot empty, loaded; /* with only the libraries, and with a script */
    alignas(16) uint8_t region[];        /* the variable area, then the constant area */
};

struct script_pool {
    unsigned references;                       /* from its code cache and from scripts */
    unsigned region_count, stack_count;        /* entries of the arrays below */
    uint64_t uses;                             /* counts the uses of snapshots */
    struct script_ready *regions[REGIONS];     /* owned */
    struct script_stack *stacks[SPARE_STACKS]; /* owned; no script uses them */
};

struct script_pool *script_pool_new(void)
{
    struct script_pool *pool = calloc(1, sizeof *pool);

    if (pool)
        pool->references = 1;
    return pool;
}

void script_pool_drop(struct script_pool *pool)
{
    if (!pool || --pool->references > 0)
        return;
    for (unsigned i = 0; i < pool->region_count; i++) {
        free(pool->regions[i]->empty.copy);
        free(pool->regions[i]->loaded.copy);
        free(pool->regions[i]);
    }
    for (unsigned i = 0; i < pool->stack_count; i++)
        free(pool->stacks[i]);
    free(pool);
}

static struct slice ready_key(const struct script_input *input)
{
    return input->sha.size > 0 ? input->sha : input->text;
}

static unsigned ready_kind(const struct script_input *input)
{
    return (input->is_read_only ? KIND_READ_ONLY : 0u) | (input->is_library ? KIND_LIBRARY : 0u) |
           (input->sha.size > 0 ? KIND_SHA : 0u);
}

static bool ready_matches(const struct script_ready *ready, const struct script_input *input)
{
    return ready->loaded.copy && ready->kind == ready_kind(input) &&
           slice_equal(ready->key, ready_key(input));
}

static struct script_ready *ready_new(bool is_pooled)
{
    struct script_ready *ready =
        malloc(sizeof *ready + SCRIPT_REGION_SIZE + (is_pooled ? CONSTANT_SIZE : 0));

    if (ready)
        *ready = (struct script_ready){.is_pooled = is_pooled};
    return ready;
}

/* Prefers a region with this script's snapshot, then one with no script, then a new one, and then
 * the least recently used. Returns NULL if all are in use. */
static struct script_ready *ready_choose(struct script_pool *pool, const struct script_input *input)
{
    struct script_ready *oldest = NULL, *added;

    for (unsigned i = 0; i < pool->region_count; i++) {
        struct script_ready *ready = pool->regions[i];

        if (!ready->is_used && ready_matches(ready, input))
            return ready;
        if (!ready->is_used && (!oldest || ready->used_at < oldest->used_at))
            oldest = ready;
    }
    if ((oldest && !oldest->loaded.copy) || pool->region_count == REGIONS ||
        !(added = ready_new(true)))
        return oldest;
    return pool->regions[pool->region_count++] = added;
}

bool script_ready_take(struct script *script, struct script_pool *pool)
{
    if ((script->pool = pool)) {
        pool->references++;
        script->ready = ready_choose(pool, script->input);
    }
    if (!script->ready && !(script->ready = ready_new(false)))
        return false;
    script->ready->is_used = true;
    script->stack =
        pool && pool->stack_count > 0 ? pool->stacks[--pool->stack_count] : script_stack_new();
    return script->stack;
}

void script_ready_give(struct script *script)
{
    struct script_pool *pool = script->pool;

    if (script->ready && script->ready->is_pooled)
        script->ready->is_used = false;
    else
        free(script->ready);
    if (script->stack && pool && pool->stack_count < SPARE_STACKS)
        pool->stacks[pool->stack_count++] = script->stack;
    else
        free(script->stack);
    script_pool_drop(pool);
}

void script_ready_touch(struct script *script)
{
    script->ready->intact = NULL;
}

void script_ready_begin(struct script *script)
{
    struct script_memory *memory = &script->memory;

    if (memory->max < SCRIPT_REGION_SIZE)
        script_stop(script, memory->max, "bytes of memory");
    script_ready_touch(script);
    memory->region = memory->fresh = script->ready->region;
    memory->size = memory->fresh_size = SCRIPT_REGION_SIZE;
    memory->constant_max = script->ready->is_pooled ? CONSTANT_SIZE : 0;
}

bool script_ready_load(struct script *script, bool has_code)
{
    struct script_ready *ready = script->ready;
    const struct ready_snapshot *snapshot = has_code ? &ready->loaded : &ready->empty;
    size_t max = script->memory.max;

    if (!snapshot->copy || (has_code && !ready_matches(ready, script->input)) ||
        max < snapshot->memory.size)
        return false;
    if (has_code)
        ready->used_at = ++script->pool->uses;
    memcpy(ready->region, snapshot->copy, snapshot->size);
    if (ready->intact != snapshot)
        memcpy(ready->region + SCRIPT_REGION_SIZE, snapshot->copy + snapshot->size,
               snapshot->memory.constant_size);
    ready->intact = snapshot;
    memcpy(script->name, snapshot->name, sizeof script->name);
    script->is_read_only |= has_code && snapshot->is_read_only;
    script->memory = snapshot->memory;
    script->memory.max = max;
    script->json = snapshot->json;
    script->instructions = snapshot->instructions;
    script->is_stepping = snapshot->is_stepping;
    script->lua = snapshot->lua;
    lua_setallocf(script->lua, script_allocate, script);
    return true;
}

/* Replaces a snapshot by the script's state and `key`. Returns false if memory runs out. */
static bool ready_save(const struct script *script, struct ready_snapshot *snapshot,
                       struct slice key)
{
    const struct script_memory *memory = &script->memory;
    size_t size = (size_t)(memory->fresh - memory->region);
    uint8_t *copy = malloc(size + memory->constant_size + key.size);

    if (!copy)
        return false;
    memcpy(copy, memory->region, size);
    memcpy(copy + size, memory->region + SCRIPT_REGION_SIZE, memory->constant_size);
    if (key.size > 0)
        memcpy(copy + size + memory->constant_size, key.data, key.size);
    free(snapshot->copy);
    *snapshot = (struct ready_snapshot){.copy = copy,
                                        .size = size,
                                        .is_read_only = script->is_read_only,
                                        .is_stepping = script->is_stepping,
                                        .memory = *memory,
                                        .json = script->json,
                                        .lua = script->lua,
                                        .instructions = script->instructions};
    memcpy(snapshot->name, script->name, sizeof snapshot->name);
    script->ready->intact = snapshot;
    return true;
}

void script_ready_keep(struct script *script, bool has_code)
{
    struct script_ready *ready = script->ready;
    struct script_memory *memory = &script->memory;
    struct ready_snapshot *snapshot = has_code ? &ready->loaded : &ready->empty;
    struct slice key = has_code ? ready_key(script->input) : SLICE_NONE;

    if (!ready->is_pooled || memory->blocks || key.size > CONSTANT_SIZE)
        return; /* it has more than the region, or its text is mostly comments */
    /* After a full cycle the collector pauses until the heap has doubled, which few scripts see. */
    memory->is_opening = true;
    lua_gc(script->lua, LUA_GCCOLLECT, 0);
    script_intern_reserve(script->lua);
    memory->is_opening = false;
    if (memory->blocks || !ready_save(script, snapshot, key) || !has_code)
        return;
    ready->key = slice_of(snapshot->copy + snapshot->size + memory->constant_size, key.size);
    ready->kind = ready_kind(script->input);
    ready->used_at = ++script->pool->uses;
}
