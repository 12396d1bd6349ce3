/* script_ready.c: machines of Lua as they are when a script begins. To set up its functions and to
 * read its text take longer than most scripts run. A machine lies in one region, so it is kept as a
 * copy of those bytes, and a script begins with them in the same place: nothing that one has done
 * to its machine is left for the next. One region and its copies are kept with the texts
 * (script_texts.c); while a script waits in it others make their own. */
#include "script_room.h"
#include <stdlib.h>

#define MACHINES 17u /* the first has no text yet */

struct ready_machine {
    uint8_t *copy; /* and the text behind it; NULL: there is none */
    size_t size, text_size;
    bool was_read_only, is_read_only; /* as the client says, and as the text does */
    char name[2 * SHA1_SIZE + 1];
    struct script_memory memory;
    lua_State *lua;
    uint64_t instructions; /* what it took */
    bool is_stepping;
};

struct script_ready {
    bool is_used; /* a script is in it */
    bool is_kept; /* by a script_code_cache */
    struct ready_machine machines[MACHINES];
    _Alignas(16) uint8_t region[SCRIPT_REGION_SIZE];
};

bool script_ready_take(struct script *script, struct script_ready **kept)
{
    struct script_ready *ready = kept ? *kept : NULL;

    if (!ready || ready->is_used) {
        ready = malloc(sizeof *ready);
        if (!ready)
            return false;
        memset(ready->machines, 0, sizeof ready->machines);
        ready->is_kept = kept && !*kept;
        if (ready->is_kept)
            *kept = ready;
    }
    ready->is_used = true;
    script->ready = ready;
    return true;
}

static void ready_free(struct script_ready *ready)
{
    for (unsigned i = 0; i < MACHINES; i++)
        free(ready->machines[i].copy);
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
    memory->size = memory->fresh_size = SCRIPT_REGION_SIZE;
}

static struct ready_machine *ready_place(const struct script *script, struct slice text)
{
    uint64_t hash = text.size > 0 ? hash_xxh64(0, text.data, text.size) % (MACHINES - 1) + 1 : 0;

    return &script->ready->machines[hash];
}

bool script_ready_load(struct script *script, struct slice text)
{
    const struct ready_machine *machine = ready_place(script, text);
    size_t max = script->memory.max;

    if (!machine->copy || machine->was_read_only != script->is_read_only ||
        max < SCRIPT_REGION_SIZE ||
        !slice_equal(text, slice_of(machine->copy + machine->size, machine->text_size)))
        return false;
    memcpy(script->ready->region, machine->copy, machine->size);
    memcpy(script->name, machine->name, sizeof script->name);
    script->is_read_only = machine->is_read_only;
    script->memory = machine->memory;
    script->memory.max = max;
    script->instructions = machine->instructions;
    script->is_stepping = machine->is_stepping;
    script->lua = machine->lua;
    lua_setallocf(script->lua, script_allocate, script);
    return true;
}

void script_ready_keep(struct script *script, struct slice text)
{
    struct ready_machine *machine = ready_place(script, text);
    size_t size = (size_t)(script->memory.fresh - script->ready->region);

    if (!script->ready->is_kept || script->memory.blocks || text.size > SCRIPT_REGION_SIZE)
        return; /* it has more than the region, or its text is mostly comments */
    free(machine->copy);
    *machine = (struct ready_machine){.copy = malloc(size + text.size),
                                      .size = size,
                                      .text_size = text.size,
                                      .was_read_only = script->input->is_read_only,
                                      .is_read_only = script->is_read_only,
                                      .memory = script->memory,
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
