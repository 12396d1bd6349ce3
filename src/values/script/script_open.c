/* script_open.c: what a script finds when it begins: the functions of Lua 5.1 that Redis leaves it,
 * KEYS and ARGV. Some are replaced:
 *
 *   load, loadstring   compiled code is refused, for nothing checks it; no collection while Lua
 * reads pcall              an error of a command comes as text, as with Redis unpack counts in 64
 * bits string.find, ..    a pattern takes the stack by its length; string.rep takes time by its
 * count coroutine.create   takes a step, for each coroutine begins to count anew math.random is as
 * random as the input */
#include "script_room.h"
#include <stdio.h>
#include <limits.h>
#include <lualib.h>

#define ARGUMENTS_MAX 8000
#define BUCKETS 512    /* of the table of strings, in a new Lua state */
#define LOAD_PART 256u /* bytes */
#define CHARGE 100u    /* instructions that a new coroutine costs */

/* --- text that becomes code */

/* Gives the compiler its text in small parts, between which the script can pause. */
static const char *load_part(lua_State *lua, void *context, size_t *size)
{
    struct slice *text = context;
    const char *part = (const char *)text->data;

    *size = text->size < LOAD_PART ? text->size : LOAD_PART;
    if (*size > 0)
        *text = slice_of(text->data + *size, text->size - *size);
    script_work(script_of(lua), 2 * *size);
    return part;
}

bool script_load(lua_State *lua, struct slice text, const char *name)
{
    int status;

    if (text.size > 0 && text.data[0] == LUA_SIGNATURE[0]) {
        lua_pushfstring(lua, "%s:1: unexpected symbol near 'char(27)'", name + (*name == '@'));
        return false;
    }
    /* Lua 5.1 forgets to hold the name of a chunk while it reads it. */
    lua_gc(lua, LUA_GCSTOP, 0);
    status = lua_load(lua, load_part, &text, name);
    lua_gc(lua, LUA_GCRESTART, 0);
    return status == 0;
}

static int load_text(lua_State *lua, int at, const char *name)
{
    size_t size;
    const char *text = lua_tolstring(lua, at, &size);

    if (script_load(lua, slice_of(text, size), name))
        return 1;
    lua_pushnil(lua);
    lua_insert(lua, -2);
    return 2;
}

static int open_loadstring(lua_State *lua)
{
    const char *text = luaL_checkstring(lua, 1);

    return load_text(lua, 1, luaL_optstring(lua, 2, text));
}

/* The parts are joined first. */
static int open_load(lua_State *lua)
{
    const char *name = luaL_optstring(lua, 2, "=(load)");

    luaL_checktype(lua, 1, LUA_TFUNCTION);
    lua_settop(lua, 2);
    lua_pushliteral(lua, "");
    for (;;) {
        lua_pushvalue(lua, 1);
        lua_call(lua, 0, 1);
        if (lua_isnil(lua, -1) || (lua_isstring(lua, -1) && lua_objlen(lua, -1) == 0))
            break;
        if (!lua_isstring(lua, -1)) {
            lua_pushnil(lua);
            lua_pushliteral(lua, "reader function must return a string");
            return 2;
        }
        lua_concat(lua, 2);
    }
    return load_text(lua, 3, name);
}

/* --- functions that are guarded: the first upvalue is Lua's own, which has none */

static int open_original(lua_State *lua)
{
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

static int open_repeat(lua_State *lua)
{
    struct script *script = script_of(lua);
    size_t size;
    int count;

    luaL_checklstring(lua, 1, &size);
    count = luaL_checkint(lua, 2);
    if (size == 0 || count <= 0) {
        lua_pushliteral(lua, "");
        return 1;
    }
    if (size > script->memory.max / (unsigned)count)
        script_stop(script, script->memory.max, "bytes of memory");
    return open_original(lua);
}

/* Those of `table` that go over all of it. Sorting does so again and again. */
static int open_walk(lua_State *lua)
{
    if (lua_istable(lua, 1))
        script_walk(script_of(lua), 64 * lua_objlen(lua, 1));
    return open_original(lua);
}

static int open_sort(lua_State *lua)
{
    if (lua_istable(lua, 1))
        script_walk(script_of(lua), 16 * 64 * lua_objlen(lua, 1));
    return open_original(lua);
}

/* At the end they go over nothing. */
static int open_insert(lua_State *lua)
{
    return lua_gettop(lua) > 2 ? open_walk(lua) : open_original(lua);
}

static int open_remove(lua_State *lua)
{
    return lua_gettop(lua) > 1 ? open_walk(lua) : open_original(lua);
}

/* With a base, Lua parses the text without the conversions that script_cost.c counts. */
static int open_tonumber(lua_State *lua)
{
    if (lua_gettop(lua) > 1 && lua_type(lua, 1) == LUA_TSTRING)
        script_work(script_of(lua), lua_objlen(lua, 1) / 4);
    return open_original(lua);
}

/* printf takes microseconds for all digits of a very large or very small number. */
static int open_format(lua_State *lua)
{
    for (int i = lua_gettop(lua); i > 1; i--) {
        double number = lua_type(lua, i) == LUA_TNUMBER ? lua_tonumber(lua, i) : 0;
        double size = number < 0 ? -number : number;

        script_work(script_of(lua), size > 1e30 || (size > 0 && size < 1e-30) ? 1200 : 20);
    }
    return open_original(lua);
}

static int open_coroutine(lua_State *lua)
{
    script_count(script_of(lua), CHARGE);
    return open_original(lua);
}

/* --- functions that are others */

static int open_pcall(lua_State *lua)
{
    luaL_checkany(lua, 1);
    if (lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) == 0) {
        lua_pushboolean(lua, 1);
        lua_insert(lua, 1);
        return lua_gettop(lua);
    }
    if (lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "err");
        lua_remove(lua, lua_isstring(lua, -1) ? -2 : -1);
    }
    lua_pushboolean(lua, 0);
    lua_insert(lua, -2);
    return 2;
}

static int open_unpack(lua_State *lua)
{
    int64_t first = luaL_optint(lua, 2, 1), last;

    luaL_checktype(lua, 1, LUA_TTABLE);
    last = lua_isnoneornil(lua, 3) ? (int64_t)lua_objlen(lua, 1) : luaL_checkint(lua, 3);
    if (first > last)
        return 0;
    if (last - first >= ARGUMENTS_MAX || !lua_checkstack(lua, (int)(last - first + 1)))
        return luaL_error(lua, "too many results to unpack");
    for (int64_t i = first; i <= last; i++)
        lua_rawgeti(lua, 1, (int)i);
    return (int)(last - first + 1);
}

/* The generator of POSIX' lrand48: 31 bits. */
static int64_t open_draw(struct script *script)
{
    script->random = (script->random * 0x5DEECE66Du + 0xBu) & 0xFFFFFFFFFFFFu;
    return (int64_t)(script->random >> 17);
}

static int open_random(lua_State *lua)
{
    double part = (double)(open_draw(script_of(lua)) % INT32_MAX) / INT32_MAX;
    int count = lua_gettop(lua);
    int64_t low = count > 1 ? luaL_checkint(lua, 1) : 1, high;

    if (count == 0) {
        lua_pushnumber(lua, part);
        return 1;
    }
    if (count > 2)
        return luaL_error(lua, "wrong number of arguments");
    high = luaL_checkint(lua, count);
    luaL_argcheck(lua, low <= high, count, "interval is empty");
    lua_pushnumber(lua, (double)((int64_t)(part * (double)(high - low + 1)) + low));
    return 1;
}

static void open_seed(struct script *script, uint64_t seed)
{
    script->random = (seed & UINT32_MAX) << 16 | 0x330E;
}

static int open_randomseed(lua_State *lua)
{
    open_seed(script_of(lua), (uint64_t)luaL_checkinteger(lua, 1));
    return 0;
}

/* Seconds: when the script began, and what it has done since. */
static int open_clock(lua_State *lua)
{
    const struct script *script = script_of(lua);

    lua_pushnumber(lua, (double)script->started_ms / 1e3 + (double)script->instructions / 1e8);
    return 1;
}

/* --- read-only tables: the globals and the libraries */

/* Sets whether the table on top of the stack is read-only. */
static void open_protect(lua_State *lua, bool is_readonly)
{
    struct vm_table *table = vm_thread_of(lua)->top[-1].object;

    table->marks = (uint8_t)((table->marks & ~VM_READONLY) | (is_readonly ? VM_READONLY : 0));
}

static void open_protect_global(lua_State *lua, const char *name, bool is_readonly)
{
    lua_getglobal(lua, name);
    open_protect(lua, is_readonly);
    lua_pop(lua, 1);
}

static int open_setmetatable(lua_State *lua)
{
    if (lua_istable(lua, 1))
        vm_check_writable(lua, lua_topointer(lua, 1));
    return open_original(lua);
}

/* --- all of it */

struct open_row {
    const char *table, *name;
    lua_CFunction function; /* NULL: there is none */
    bool is_guard;          /* it calls the one that is replaced */
};

static const struct open_row ROWS[] = {
    {"_G", "dofile", NULL, false},
    {"_G", "getfenv", NULL, false},
    {"_G", "loadfile", NULL, false},
    {"_G", "newproxy", NULL, false},
    {"_G", "print", NULL, false},
    {"_G", "setfenv", NULL, false},
    {"_G", "load", open_load, false},
    {"_G", "loadstring", open_loadstring, false},
    {"_G", "pcall", open_pcall, false},
    {"_G", "setmetatable", open_setmetatable, true},
    {"_G", "tonumber", open_tonumber, true},
    {"_G", "unpack", open_unpack, false},
    {"coroutine", "create", open_coroutine, true},
    {"coroutine", "wrap", open_coroutine, true},
    {"math", "random", open_random, false},
    {"math", "randomseed", open_randomseed, false},
    {"string", "find", script_string_find, false},
    {"string", "format", open_format, true},
    {"string", "gfind", script_string_gmatch, false},
    {"string", "gmatch", script_string_gmatch, false},
    {"string", "gsub", script_string_gsub, false},
    {"string", "match", script_string_match, false},
    {"string", "rep", open_repeat, true},
    {"table", "concat", open_walk, true},
    {"table", "insert", open_insert, true},
    {"table", "remove", open_remove, true},
    {"table", "sort", open_sort, true},
};

static void open_replace(lua_State *lua, const struct open_row *row)
{
    lua_getglobal(lua, row->table);
    if (row->is_guard)
        lua_getfield(lua, -1, row->name);
    if (row->function)
        lua_pushcclosure(lua, row->function, row->is_guard);
    else
        lua_pushnil(lua);
    lua_setfield(lua, -2, row->name);
    lua_pop(lua, 1);
}

static int open_os(lua_State *lua)
{
    static const luaL_Reg FUNCTIONS[] = {{"clock", open_clock}, {NULL, NULL}};

    luaL_register(lua, "os", FUNCTIONS);
    return 0;
}

/* What takes its time to set up and few scripts use is there when it is first named. */
static const struct open_library {
    const char *name;
    lua_CFunction open; /* NULL: another one has opened it */
    bool is_late;
} LIBRARIES[] = {
    {"_G", luaopen_base, false},
    {"coroutine", NULL, false},
    {"table", luaopen_table, false},
    {"string", luaopen_string, false},
    {"redis", script_open_redis, false},
    {"math", luaopen_math, true},
    {"os", open_os, true},
    {"bit", script_open_bit, true},
    {"cjson", script_open_json, true},
    {"cmsgpack", script_open_msgpack, true},
    {"struct", script_open_struct, true},
};
#define LIBRARY_COUNT (sizeof LIBRARIES / sizeof LIBRARIES[0])

static void open_library(lua_State *lua, const struct open_library *library)
{
    if (library->open) {
        lua_pushcfunction(lua, library->open);
        lua_call(lua, 0, 0);
    }
    for (unsigned i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++)
        if (strcmp(ROWS[i].table, library->name) == 0)
            open_replace(lua, &ROWS[i]);
}

static int open_refuse(lua_State *lua)
{
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                      lua_isstring(lua, 2) ? lua_tostring(lua, 2) : luaL_typename(lua, 2));
}

void script_seal(lua_State *lua)
{
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, open_refuse);
    lua_setfield(lua, -2, "__index");
    lua_setmetatable(lua, -2);
    open_protect(lua, true);
}

/* A global that is not there, or not yet. */
static int open_missing(lua_State *lua)
{
    const char *name = lua_type(lua, 2) == LUA_TSTRING ? lua_tostring(lua, 2) : "";
    unsigned i = 0;

    while (i < LIBRARY_COUNT && (!LIBRARIES[i].is_late || strcmp(LIBRARIES[i].name, name) != 0))
        i++;
    if (i == LIBRARY_COUNT)
        return open_refuse(lua);
    lua_getmetatable(lua, LUA_GLOBALSINDEX);
    lua_pushnil(lua);
    lua_setmetatable(lua, LUA_GLOBALSINDEX);
    open_protect_global(lua, "_G", false);
    open_library(lua, &LIBRARIES[i]);
    open_protect_global(lua, "_G", true);
    lua_setmetatable(lua, LUA_GLOBALSINDEX);
    lua_getglobal(lua, name);
    open_protect(lua, true);
    return 1;
}

/* All that Lua does happens where errors are caught; this is for an error of ours there. */
static int open_panic(lua_State *lua)
{
    script_stop(script_of(lua), 0, "errors at once");
}

static void open_list(lua_State *lua, const struct slice *items, uint32_t count)
{
    lua_createtable(lua, (int)count, 0);
    for (uint32_t i = 0; i < count; i++) {
        lua_pushlstring(lua, (const char *)items[i].data, items[i].size);
        lua_rawseti(lua, -2, (int)i + 1);
    }
}

/* Pushes the name that script_library_run expects. Errors name the function in place of a hash. */
static void open_function(struct script *script)
{
    struct slice text = script->input->text, name = script->input->function;

    if (script->is_describing)
        (void)script_library_header(script, &text, &name);
    lua_pushlstring(script->lua, (const char *)name.data, name.size);
    (void)snprintf(script->name, sizeof script->name, "%.40s", lua_tostring(script->lua, -1));
}

static void open_guard_globals(lua_State *lua)
{
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, open_missing);
    lua_setfield(lua, -2, "__index");
    open_protect(lua, true);
    lua_setmetatable(lua, -2);
    lua_pop(lua, 1);
    for (unsigned i = 0; i < LIBRARY_COUNT; i++)
        if (!LIBRARIES[i].is_late)
            open_protect_global(lua, LIBRARIES[i].name, true);
}

/* What is the same for all scripts. */
static void open_machine(struct script *script)
{
    script_ready_begin(script);
    script->memory.is_opening = true;
    script->lua = lua_newstate(script_allocate, script);
    lua_atpanic(script->lua, open_panic);
    luaS_resize(script->lua, BUCKETS); /* growing in steps would leave garbage in the snapshot */
    for (unsigned i = 0; i < LIBRARY_COUNT; i++)
        if (!LIBRARIES[i].is_late)
            open_library(script->lua, &LIBRARIES[i]);
    lua_settop(script->lua, 0);
    script->memory.is_opening = false;
    script_ready_keep(script, false);
}

/* Opens the libraries that a script appears to use, so that its snapshot includes them. */
static void open_named(struct script *script, struct slice text)
{
    script->memory.is_opening = true;
    for (unsigned i = 0; i < LIBRARY_COUNT; i++) {
        char use[16];
        int size = snprintf(use, sizeof use, "%s.", LIBRARIES[i].name);

        if (!LIBRARIES[i].is_late || text.size == 0 ||
            !memmem(text.data, text.size, use, (size_t)size))
            continue;
        open_library(script->lua, &LIBRARIES[i]);
        open_protect_global(script->lua, LIBRARIES[i].name, true);
    }
    script->memory.is_opening = false;
}

/* Sets KEYS or ARGV, although the globals are read-only. */
static void open_global_list(lua_State *lua, const char *name, const struct slice *items,
                             uint32_t count)
{
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    open_protect(lua, false);
    open_list(lua, items, count);
    lua_setfield(lua, -2, name);
    open_protect(lua, true);
    lua_pop(lua, 1);
}

/* Builds the state that all runs of this text start with. False: the reply is an error. */
static bool open_text(struct script *script)
{
    if (!script_ready_load(script, false))
        open_machine(script);
    open_named(script, script->input->text);
    if (!script_compile(script))
        return false;
    script->memory.is_opening = true;
    if (!script->is_library) { /* so that no run has to grow the table of globals */
        open_global_list(script->lua, "KEYS", NULL, 0);
        open_global_list(script->lua, "ARGV", NULL, 0);
    }
    open_guard_globals(script->lua);
    script->memory.is_opening = false;
    script_ready_keep(script, true);
    return true;
}

bool script_open(struct script *script)
{
    const struct script_input *input = script->input;

    if (!script_ready_load(script, true) && !open_text(script))
        return false;
    open_seed(script, input->seed);
    if (script->is_library) {
        open_function(script);
        open_list(script->lua, input->keys, input->key_count);
        open_list(script->lua, input->args, input->arg_count);
    } else {
        open_global_list(script->lua, "KEYS", input->keys, input->key_count);
        open_global_list(script->lua, "ARGV", input->args, input->arg_count);
    }
    return true;
}
