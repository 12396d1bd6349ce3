/* script_redis.c: the table `redis`, also called `server`: commands, and what else Redis offers its
 * scripts. An error is a table {err = "CODE text"}. */
#include "script_room.h"
#include <stdio.h>
#include "hash.h"

#define CALL_WORK 100u /* units: the least that a command takes */
#define REDIS_VERSION "7.0.0"
#define REDIS_VERSION_NUMBER 0x00070000

void script_hex(const uint8_t sha[SHA1_SIZE], char hex[2 * SHA1_SIZE + 1])
{
    for (unsigned i = 0; i < 2 * SHA1_SIZE; i++)
        hex[i] = "0123456789abcdef"[sha[i / 2] >> (i % 2 ? 0 : 4) & 15];
    hex[2 * SHA1_SIZE] = 0;
}

/* --- errors */

static void error_push(lua_State *lua, const char *text)
{
    lua_createtable(lua, 0, 1);
    lua_pushstring(lua, text);
    lua_setfield(lua, -2, "err");
}

static int error_raise(lua_State *lua, const char *text)
{
    error_push(lua, text);
    return lua_error(lua);
}

int script_error_handler(lua_State *lua)
{
    lua_Debug at;

    lua_settop(lua, 1);
    if (!lua_istable(lua, 1)) {
        lua_pushfstring(lua, "ERR %s",
                        lua_isstring(lua, 1) ? lua_tostring(lua, 1) : luaL_typename(lua, 1));
        error_push(lua, lua_tostring(lua, 2));
    }
    /* Whoever raised it, or called the C function that did. */
    if (!lua_getstack(lua, 1, &at) || !lua_getinfo(lua, "Sl", &at))
        return 1;
    if (at.what[0] == 'C' && (!lua_getstack(lua, 2, &at) || !lua_getinfo(lua, "Sl", &at)))
        return 1;
    lua_pushfstring(lua, "%s:%d", at.source, at.currentline);
    lua_setfield(lua, -2, "where");
    return 1;
}

void script_say_failure(struct script *script, lua_State *lua)
{
    struct script_text text = {NULL, 0, 0};
    bool is_table = lua_istable(lua, -1);

    script->said.size = 0; /* a list that has begun */
    if (is_table) {        /* without metamethods, because nothing would catch their errors */
        lua_pushliteral(lua, "where");
        lua_rawget(lua, -2);
        lua_pushliteral(lua, "err");
        lua_rawget(lua, -3);
    }
    script_put(script, &text,
               slice_text(lua_isstring(lua, -1) ? lua_tostring(lua, -1) : "ERR unknown error"));
    script_put_format(script, &text, " script: %s", script->name);
    if (is_table && lua_isstring(lua, -2))
        script_put_format(script, &text, ", on %s.", lua_tostring(lua, -2));
    script_say_error(script, slice_of(text.data, text.size));
}

/* --- commands */

/* Replaces the number at a stack index by its text. */
static void call_convert(lua_State *lua, int at)
{
    double value = lua_tonumber(lua, at);
    char buffer[40];
    struct slice text;

    script_work(script_of(lua), 20);
    if (script_is_whole(value, 1e17)) /* the same text, much faster */
        text = script_decimal((int64_t)value, (uint8_t *)buffer);
    else
        text = slice_of(buffer, (size_t)snprintf(buffer, sizeof buffer, "%.17g", value));
    lua_pushlstring(lua, (const char *)text.data, text.size);
    lua_replace(lua, at);
}

static bool call_read(lua_State *lua, struct slice *words, int count)
{
    const struct vm_thread *thread = vm_thread_of(lua);

    for (int i = 0; i < count; i++) {
        const struct vm_string *string;

        if (thread->base[i].type == LUA_TNUMBER)
            call_convert(lua, i + 1);
        if (thread->base[i].type != LUA_TSTRING)
            return false;
        string = thread->base[i].object;
        words[i] = slice_of(string + 1, string->size);
        script_work(script_of(lua), 2 + string->size / 64);
    }
    return true;
}

/* Asks the caller of script_resume; false: an error was pushed instead. */
static bool call_send(lua_State *lua)
{
    struct script *script = script_of(lua);
    int count = lua_gettop(lua);
    struct slice *words;

    if (count == 0) {
        error_push(lua, "ERR Please specify at least one argument for this redis lib call");
        return false;
    }
    words = lua_newuserdata(lua, (size_t)count * sizeof *words);
    if (!call_read(lua, words, count)) {
        error_push(lua, "ERR Command arguments must be strings or integers");
        return false;
    }
    script_work(script, CALL_WORK);
    script->call = words;
    script->call_size = (uint32_t)count;
    script->is_call_ignored = vm_thread_of(lua)->frame->results == 0;
    script_wait_for_reply(script);
    lua_settop(lua, 0);
    return true;
}

/* Returns whether the script discards the reply, and redis.call need not raise it as an error. */
static bool call_is_discarded(const struct script *script)
{
    uint8_t kind = script->heard.size > 0 ? script->heard.data[0] : 0;

    return script->is_call_ignored && (kind == '+' || kind == ':' || kind == '$' || kind == '*');
}

/* Pushes the reply, or nil if it is discarded. */
static void call_command(lua_State *lua)
{
    struct script *script = script_of(lua);

    if (!call_send(lua))
        return;
    if (call_is_discarded(script))
        lua_pushnil(lua);
    else if (!script_push_reply(lua, script->heard, script->is_call_resp3))
        error_push(lua, "ERR the reply to the command cannot be read");
    script->is_borrowing = false;
}

static int redis_pcall(lua_State *lua)
{
    call_command(lua);
    return 1;
}

static int redis_call(lua_State *lua)
{
    call_command(lua);
    if (lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "err");
        if (!lua_isnil(lua, -1)) {
            lua_pop(lua, 1);
            return lua_error(lua);
        }
        lua_pop(lua, 1);
    }
    return 1;
}

/* --- the rest */

static int redis_error_reply(lua_State *lua)
{
    const char *text;

    if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
        error_push(lua, "ERR wrong number or type of arguments");
        return 1;
    }
    text = lua_tostring(lua, 1);
    script_work(script_of(lua), lua_objlen(lua, 1) / 64);
    text += *text == '-';
    error_push(lua, strchr(text, ' ') ? text : lua_pushfstring(lua, "ERR %s", text));
    return 1;
}

static int redis_status_reply(lua_State *lua)
{
    if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
        error_push(lua, "ERR wrong number or type of arguments");
        return 1;
    }
    lua_createtable(lua, 0, 1);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, -2, "ok");
    return 1;
}

static int redis_sha1hex(lua_State *lua)
{
    uint8_t sha[SHA1_SIZE];
    char hex[2 * SHA1_SIZE + 1];
    size_t size;
    const char *text;

    if (lua_gettop(lua) != 1)
        return error_raise(lua, "ERR wrong number of arguments");
    text = lua_tolstring(lua, 1, &size);
    size = text ? size : 0;
    script_walk(script_of(lua), 16 * size);
    hash_sha1(slice_of(text, size), sha);
    script_hex(sha, hex);
    lua_pushstring(lua, hex);
    return 1;
}

/* Nobody reads what a script logs; its arguments are looked at all the same. */
static int redis_log(lua_State *lua)
{
    if (lua_gettop(lua) < 2)
        return error_raise(lua, "ERR server.log() requires two arguments or more.");
    if (!lua_isnumber(lua, 1))
        return error_raise(lua, "ERR First argument must be a number (log level).");
    if (lua_tointeger(lua, 1) < 0 || lua_tointeger(lua, 1) > 3)
        return error_raise(lua, "ERR Invalid log level.");
    return 0;
}

static int redis_setresp(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return error_raise(lua, "ERR redis.setresp() requires one argument.");
    if (lua_tointeger(lua, 1) != 2 && lua_tointeger(lua, 1) != 3)
        return error_raise(lua, "ERR RESP version must be 2 or 3.");
    script_of(lua)->is_call_resp3 = lua_tointeger(lua, 1) == 3;
    return 0;
}

static int redis_set_repl(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return error_raise(lua, "ERR server.set_repl() requires one argument.");
    if (lua_tointeger(lua, 1) & ~3)
        return error_raise(lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, "
                                "REPL_ALL or REPL_NONE.");
    return 0;
}

/* A command that is refused says so when it is called. */
static int redis_acl_check_cmd(lua_State *lua)
{
    if (lua_gettop(lua) == 0)
        return error_raise(lua, "ERR Please specify at least one argument for this redis lib call");
    lua_pushboolean(lua, 1);
    return 1;
}

static int redis_true(lua_State *lua)
{
    lua_pushboolean(lua, 1);
    return 1;
}

static int redis_false(lua_State *lua)
{
    lua_pushboolean(lua, 0);
    return 1;
}

static int redis_nothing(lua_State *lua)
{
    (void)lua;
    return 0;
}

int script_open_redis(lua_State *lua)
{
    static const luaL_Reg FUNCTIONS[] = {
        {"call", redis_call},
        {"pcall", redis_pcall},
        {"error_reply", redis_error_reply},
        {"status_reply", redis_status_reply},
        {"sha1hex", redis_sha1hex},
        {"log", redis_log},
        {"setresp", redis_setresp},
        {"set_repl", redis_set_repl},
        {"acl_check_cmd", redis_acl_check_cmd},
        {"replicate_commands", redis_true},
        {"breakpoint", redis_false},
        {"debug", redis_nothing},
        {NULL, NULL},
    };
    static const struct {
        const char *name;
        int value;
    } NUMBERS[] = {
        {"LOG_DEBUG", 0},    {"LOG_VERBOSE", 1},
        {"LOG_NOTICE", 2},   {"LOG_WARNING", 3},
        {"REPL_NONE", 0},    {"REPL_AOF", 1},
        {"REPL_REPLICA", 2}, {"REPL_SLAVE", 2},
        {"REPL_ALL", 3},     {"REDIS_VERSION_NUM", REDIS_VERSION_NUMBER},
    };

    luaL_register(lua, "redis", FUNCTIONS);
    for (unsigned i = 0; i < sizeof NUMBERS / sizeof NUMBERS[0]; i++) {
        lua_pushinteger(lua, NUMBERS[i].value);
        lua_setfield(lua, -2, NUMBERS[i].name);
    }
    lua_pushliteral(lua, REDIS_VERSION);
    lua_setfield(lua, -2, "REDIS_VERSION");
    lua_setglobal(lua, "server");
    return 0;
}
