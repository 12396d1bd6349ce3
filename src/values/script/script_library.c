/* script_library.c: libraries of functions, for FUNCTION LOAD and FCALL
 * (docs/internals/scripts.md#functions).
 *
 * Every call runs the library's top level again. That code can only register functions and log, so
 * it has the same result each time. Its environment is an empty table that inherits first from
 * those few globals, and afterwards from the usual ones. */
#include "script_room.h"

/* The stack of script_library_run. */
enum { AT_CHUNK = 1, AT_NAME, AT_KEYS, AT_ARGS, AT_HANDLER, AT_CALLBACKS, AT_PARENT };
/* The stack of register_function, once its arguments are in order. */
enum { ARG_NAME = 1, ARG_CALLBACK, ARG_DESCRIPTION, ARG_FLAGS, ARG_TABLE };

#define REGISTER "server.register_function"

static struct slice library_text(lua_State *lua, int at)
{
    size_t size = 0;
    const char *text = lua_isstring(lua, at) ? lua_tolstring(lua, at, &size) : NULL;

    return slice_of(text, size);
}

/* Replaces a table of named arguments by the four values. */
static void library_unpack(lua_State *lua)
{
    static const char *const names[] = {"function_name", "callback", "description", "flags"};
    static const char *const types[] = {"string", "function", "string", "table"};

    if (!lua_istable(lua, 1))
        luaL_error(lua,
                   "calling " REGISTER " with a single argument is only applicable to Lua tables");
    while (lua_gettop(lua) < ARG_TABLE) {
        lua_pushnil(lua);
        lua_insert(lua, 1);
    }
    for (lua_pushnil(lua); lua_next(lua, ARG_TABLE);) {
        const char *name = lua_type(lua, -2) == LUA_TSTRING ? lua_tostring(lua, -2) : "";
        int i = 0;

        while (i < 4 && strcmp(name, names[i]) != 0)
            i++;
        if (i == 4)
            luaL_error(lua, "unknown argument given to " REGISTER);
        else if (strcmp(luaL_typename(lua, -1), types[i]) != 0)
            luaL_error(lua,
                       i == 3 ? "%s argument to " REGISTER
                                " must be a %s representing function flags"
                              : "%s argument given to " REGISTER " must be a %s",
                       name, types[i]);
        lua_replace(lua, ARG_NAME + i);
    }
    if (lua_isnil(lua, ARG_NAME) || lua_isnil(lua, ARG_CALLBACK))
        luaL_error(lua, REGISTER " must get a %s argument",
                   lua_isnil(lua, ARG_NAME) ? "function name" : "callback");
}

static uint8_t library_flags(lua_State *lua)
{
    unsigned flags = 0;

    for (int i = 1; lua_istable(lua, ARG_FLAGS) && i <= (int)lua_objlen(lua, ARG_FLAGS); i++) {
        lua_rawgeti(lua, ARG_FLAGS, i);
        if (!script_flag(library_text(lua, -1)))
            luaL_error(lua, "unknown flag given");
        flags |= script_flag(library_text(lua, -1));
        lua_pop(lua, 1);
    }
    return (uint8_t)flags;
}

/* Appends a text to the description, after `width` bytes with its size. */
static void library_put(struct script *script, struct slice text, unsigned width)
{
    while (width-- > 0)
        script_put_byte(script, &script->said, (uint8_t)(text.size >> 8 * width));
    script_put(script, &script->said, text);
}

/* Pushes a valid name in lower case, because names ignore case. */
static void library_push_key(lua_State *lua, struct slice name)
{
    char key[SCRIPT_NAME_MAX];

    for (size_t i = 0; i < name.size && i < sizeof key; i++)
        key[i] = (char)(name.data[i] == '_' ? '_' : name.data[i] | 32);
    lua_pushlstring(lua, key, name.size < sizeof key ? name.size : sizeof key);
}

/* Its upvalue is the table of callbacks by name. */
static int library_register(lua_State *lua)
{
    struct script *script = script_of(lua);

    if (!script->is_loading)
        return luaL_error(lua, REGISTER " can only be called on FUNCTION LOAD command");
    if (lua_gettop(lua) < 1 || lua_gettop(lua) > 2)
        return luaL_error(lua, "wrong number of arguments to " REGISTER);
    if (lua_gettop(lua) == 1)
        library_unpack(lua);
    lua_settop(lua, ARG_FLAGS);
    if (!lua_isstring(lua, ARG_NAME))
        return luaL_error(lua, "first argument to " REGISTER " must be a string");
    if (!lua_isfunction(lua, ARG_CALLBACK))
        return luaL_error(lua, "second argument to " REGISTER " must be a function");
    if (!script_name_is_valid(library_text(lua, ARG_NAME)))
        return luaL_error(lua, "Function" SCRIPT_NAME_RULE);
    script_work(script, 20);
    library_push_key(lua, library_text(lua, ARG_NAME));
    lua_pushvalue(lua, -1);
    lua_rawget(lua, lua_upvalueindex(1));
    if (!lua_isnil(lua, -1))
        return luaL_error(lua, "Function already exists in the library");
    lua_pop(lua, 1);
    lua_pushvalue(lua, ARG_CALLBACK);
    lua_rawset(lua, lua_upvalueindex(1));
    if (script->is_describing) {
        library_put(script, library_text(lua, ARG_NAME), 2);
        script_put_byte(script, &script->said, library_flags(lua));
        script_put_byte(script, &script->said, !lua_isnil(lua, ARG_DESCRIPTION));
        library_put(script, library_text(lua, ARG_DESCRIPTION), 4);
    }
    return 0;
}

/* Pushes the globals of the top level. */
static void library_push_globals(lua_State *lua)
{
    static const char *const kept[] = {
        "log",         "LOG_DEBUG",     "LOG_VERBOSE",      "LOG_NOTICE",
        "LOG_WARNING", "REDIS_VERSION", "REDIS_VERSION_NUM"};

    lua_createtable(lua, 0, 2);
    lua_createtable(lua, 0, 8);
    lua_getglobal(lua, "redis");
    for (size_t i = 0; i < sizeof kept / sizeof *kept; i++) {
        lua_getfield(lua, -1, kept[i]);
        lua_setfield(lua, -3, kept[i]);
    }
    lua_pop(lua, 1);
    lua_pushvalue(lua, AT_CALLBACKS);
    lua_pushcclosure(lua, library_register, 1);
    lua_setfield(lua, -2, "register_function");
    script_seal(lua);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -3, "redis");
    lua_setfield(lua, -2, "server");
    script_seal(lua);
}

/* Runs the top level. False: its error is on top of the stack. */
static bool library_load(struct script *script, lua_State *lua)
{
    bool is_loaded;

    lua_newtable(lua); /* AT_CALLBACKS */
    lua_newtable(lua); /* the environment, until it is set */
    script_seal(lua);
    lua_getmetatable(lua, -1);
    lua_insert(lua, AT_PARENT);
    lua_setfenv(lua, AT_CHUNK);
    library_push_globals(lua);
    lua_setfield(lua, AT_PARENT, "__index");
    lua_pushvalue(lua, AT_CHUNK);
    script->is_loading = true;
    is_loaded = lua_pcall(lua, 0, 0, AT_HANDLER) == 0;
    script->is_loading = false;
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_setfield(lua, AT_PARENT, "__index");
    return is_loaded;
}

void script_library_run(struct script *script)
{
    lua_State *lua = script->lua;
    size_t header_size;

    lua_pushcfunction(lua, script_error_handler);
    script_cost_begin(lua);
    if (script->is_describing)
        library_put(script, library_text(lua, AT_NAME), 2);
    header_size = script->said.size;
    if (!library_load(script, lua)) {
        script_say_failure(script, lua);
    } else if (!script->is_describing) {
        library_push_key(lua, library_text(lua, AT_NAME));
        lua_rawget(lua, AT_CALLBACKS);
        lua_pushvalue(lua, AT_KEYS);
        lua_pushvalue(lua, AT_ARGS);
        if (lua_pcall(lua, 2, 1, AT_HANDLER) == 0)
            script_say(script, lua);
        else
            script_say_failure(script, lua);
    } else if (script->said.size == header_size) {
        script->said.size = 0;
        script_say_error(script, slice_text("ERR No functions registered"));
    }
}
