/* script_intern.c: replaces the function with which Lua interns every string. Lua 5.1 hashes at
 * most 32 bytes of a string, so JSON documents that differ only in an id all collide, and reading n
 * of them takes quadratic time. This one hashes every byte, as the Lua in Redis does. */
#include <limits.h>
#include "script_room.h"

#define SHORT_MAX 256u     /* bytes; longer strings get a faster hash function */
#define SPARE_BUCKETS 200u /* new strings that a snapshot has space for */
#define WHITE_BITS 3u      /* the collector's two marks for objects that it has not reached */

/* Short strings have the same hash as in Redis, so that `pairs` visits keys in the same order. */
static uint32_t intern_hash(const uint8_t *data, size_t size)
{
    uint32_t hash = (uint32_t)size;

    if (size > SHORT_MAX)
        return (uint32_t)hash_xxh64(0, data, size);
    while (size > 0)
        hash ^= (hash << 5) + (hash >> 2) + data[--size];
    return hash;
}

static struct vm_string **intern_bucket(const struct vm_global *global, uint32_t hash)
{
    return &global->buckets[hash & (uint32_t)(global->bucket_count - 1)];
}

/* Doubles the number of buckets. That relinks every string, and allocates an array that changes. */
static void intern_grow(lua_State *lua)
{
    const struct vm_global *global = vm_thread_of(lua)->global;
    struct script *script = global->script;
    bool is_constant = script->memory.is_constant;

    script_work(script, global->string_count);
    script_ready_touch(script);
    script->memory.is_constant = false;
    luaS_resize(lua, 2 * global->bucket_count);
    script->memory.is_constant = is_constant;
}

void script_intern_reserve(lua_State *lua)
{
    const struct vm_global *global = vm_thread_of(lua)->global;

    while (global->string_count + SPARE_BUCKETS > (uint32_t)global->bucket_count)
        intern_grow(lua);
}

/* The strings of the libraries and of loaded bytecode go to the constant area. */
static struct vm_string *intern_allocate(lua_State *lua, size_t size)
{
    struct script_memory *memory = &script_of(lua)->memory;
    bool is_constant = memory->is_constant;
    struct vm_string *string;

    memory->is_constant = memory->is_opening;
    string = luaM_realloc_(lua, NULL, 0, sizeof *string + size + 1);
    memory->is_constant = is_constant;
    return string;
}

static struct vm_string *intern_add(lua_State *lua, struct slice text, uint32_t hash)
{
    struct vm_global *global = vm_thread_of(lua)->global;
    struct vm_string *string = intern_allocate(lua, text.size);
    struct vm_string **bucket = intern_bucket(global, hash);
    char *data = (char *)(string + 1);

    *string =
        (struct vm_string){*bucket, LUA_TSTRING, global->white & WHITE_BITS, 0, hash, text.size};
    if (text.size > 0)
        memcpy(data, text.data, text.size);
    data[text.size] = 0;
    *bucket = string;
    if (++global->string_count > (uint32_t)global->bucket_count &&
        global->bucket_count <= INT_MAX / 2)
        intern_grow(lua);
    if (text.size > SHORT_MAX)
        script_cost_string(lua, slice_of(data, text.size));
    return string;
}

VM_WRAP(struct vm_string *, luaS_newlstr, (lua_State * lua, const char *data, size_t size))
{
    const struct vm_global *global = vm_thread_of(lua)->global;
    uint32_t hash = intern_hash((const uint8_t *)data, size);

    /* A string of the size of luaL_Buffer was most likely written one byte at a time. */
    script_work(global->script,
                16 + (size <= SHORT_MAX || size == LUAL_BUFFERSIZE ? size / 4 : 32 + size / 64));
    for (struct vm_string *string = *intern_bucket(global, hash); string; string = string->next) {
        script_work(global->script, string->hash == hash ? 1 + size / 128 : 1);
        if (string->hash != hash || string->size != size ||
            (size > 0 && memcmp(string + 1, data, size) != 0))
            continue;
        if (string->marks & ~global->white & WHITE_BITS)
            string->marks ^= WHITE_BITS; /* it was garbage that had not been swept yet */
        return string;
    }
    return intern_add(lua, slice_of(data, size), hash);
}
