/* script_ready.c: snapshots of Lua states that are ready to run a script. Opening the libraries and
 * loading the code take longer than most scripts run. A state that is entirely in one region of
 * memory is therefore saved as a copy of those bytes, and a later script starts by copying them
 * back to the same address. A code cache has one such region. While a script uses it, other scripts
 * allocate their own, and have no snapshots. */
#include "script_room.h"
#include <stdlib.h>

#define MACHINES 33u                  /* the first has no script */
#define KEPT_REGION_SIZE (256u << 10) /* bytes; the region of a code cache */
#define SPARE_SIZE (32u << 10)        /* bytes of that region that are left for a running script */

struct ready_machine {
    uint8_t *copy; /* followed by the script's text; NULL: there is none */
    size_t size, text_size;
    uint64_t used_at;                 /* script_ready.uses */
    bool was_read_only, is_read_only; /* as the client specifies, and as the text does */
    bool is_library;
    char name[2 * SHA1_SIZE + 1];
    struct script_memory memory;
    struct script_json json;
    lua_State *lua;
    uint64_t instructions; /* that opening it has counted */
    bool is_stepping;
};

struct script_ready {
    bool is_used;                   /* by a script */
    bool is_kept;                   /* by a script_code_cache */
    uint64_t uses;                  /* of snapshots, so far */
    struct ready_machine *machines; /* owned; MACHINES of them, or NULL if it was never kept */
    _Alignas(16) uint8_t region[];
};

bool script_ready_take(struct script *script, struct script_ready **kept)
{
    struct script_ready *ready = kept ? *kept : NULL;

    if (!ready || ready->is_used) {
        struct ready_machine *machines = kept && !*kept ? calloc(MACHINES, sizeof *machines) : NULL;

        ready = malloc(sizeof *ready + (machines ? KEPT_REGION_SIZE : SCRIPT_REGION_SIZE));
        if (!ready) {
            free(machines);
            return false;
        }
        *ready = (struct script_ready){.is_kept = machines, .machines = machines};
        if (machines)
            *kept = ready;
    }
    ready->is_used = true;
    script->ready = ready;
    return true;
}

static void ready_free(struct script_ready *ready)
{
    for (unsigned i = 0; ready->machines && i < MACHINES; i++)
        free(ready->machines[i].copy);
    free(ready->machines);
    free(ready);
}

void script_ready_give(struct script *script)
{
    script->ready->is_used = false;
    if (!script->ready->is_kept)
        ready_free(script->ready);
}

void script_ready_drop(struct script_ready *ready)
{
    if (ready)
        ready->is_kept = false;
    if (ready && !ready->is_used)
        ready_free(ready);
}

void script_ready_begin(struct script *script)
{
    struct script_memory *memory = &script->memory;

    if (memory->max < SCRIPT_REGION_SIZE)
        script_stop(script, memory->max, "bytes of memory");
    memory->region = memory->fresh = script->ready->region;
    memory->size = memory->region_size = memory->fresh_size = SCRIPT_REGION_SIZE;
}

/* Resizes the part of the region that a script has, if all of its memory is there. */
static void ready_resize(struct script_memory *memory, size_t size)
{
    memory->fresh_size += size - memory->region_size;
    memory->size = memory->region_size = size;
}

void script_ready_extend(struct script *script)
{
    if (script->ready->is_kept && !script->memory.blocks &&
        script->memory.max >= 2 * KEPT_REGION_SIZE)
        ready_resize(&script->memory, KEPT_REGION_SIZE);
}

/* Returns the snapshot of a text, or else the one that has been unused for the longest time. */
static struct ready_machine *ready_find(const struct script *script, struct slice text,
                                        bool *is_found)
{
    struct ready_machine *machines = script->ready->machines, *oldest = &machines[text.size > 0];

    for (struct ready_machine *at = oldest; at < machines + (text.size > 0 ? MACHINES : 1); at++) {
        *is_found = at->copy && at->was_read_only == script->input->is_read_only &&
                    (text.size == 0 || at->is_library == script->is_library) &&
                    slice_equal(text, slice_of(at->copy + at->size, at->text_size));
        if (*is_found)
            return at;
        oldest = at->used_at < oldest->used_at ? at : oldest;
    }
    return oldest;
}

bool script_ready_load(struct script *script, struct slice text)
{
    size_t max = script->memory.max;
    bool is_found = false;
    struct ready_machine *machine =
        script->ready->is_kept ? ready_find(script, text, &is_found) : NULL;

    if (!is_found || max < machine->memory.size)
        return false;
    machine->used_at = ++script->ready->uses;
    memcpy(script->ready->region, machine->copy, machine->size);
    memcpy(script->name, machine->name, sizeof script->name);
    script->is_read_only = machine->is_read_only;
    script->memory = machine->memory;
    script->memory.max = max;
    script->json = machine->json;
    script->instructions = machine->instructions;
    script->is_stepping = machine->is_stepping;
    script->lua = machine->lua;
    lua_setallocf(script->lua, script_allocate, script);
    return true;
}

void script_ready_keep(struct script *script, struct slice text)
{
    struct script_memory *memory = &script->memory;
    struct ready_machine *machine;
    bool is_found;
    size_t size;

    if (!script->ready->is_kept || memory->blocks || text.size > KEPT_REGION_SIZE)
        return; /* it has more than the region, or its text is mostly comments */
    /* After a full cycle the collector pauses until the heap has doubled, which few scripts see. */
    memory->is_opening = true;
    lua_gc(script->lua, LUA_GCCOLLECT, 0);
    memory->is_opening = false;
    if (memory->blocks)
        return;
    size = (size_t)(memory->fresh - memory->region);
    if (memory->region_size > SCRIPT_REGION_SIZE && memory->fresh_size > SPARE_SIZE)
        ready_resize(memory, size + SPARE_SIZE);
    machine = ready_find(script, text, &is_found);
    free(machine->copy);
    *machine = (struct ready_machine){.copy = malloc(size + text.size),
                                      .size = size,
                                      .text_size = text.size,
                                      .used_at = ++script->ready->uses,
                                      .was_read_only = script->input->is_read_only,
                                      .is_read_only = script->is_read_only,
                                      .is_library = script->is_library,
                                      .memory = *memory,
                                      .json = script->json,
                                      .lua = script->lua,
                                      .instructions = script->instructions,
                                      .is_stepping = script->is_stepping};
    if (!machine->copy)
        return;
    memcpy(machine->copy, script->ready->region, size);
    if (text.size > 0)
        memcpy(machine->copy + size, text.data, text.size);
    memcpy(machine->name, script->name, sizeof machine->name);
}
