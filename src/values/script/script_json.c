/* script_json.c: the table `cjson`: its settings, and values as JSON. What becomes an array, and in
 * which order fields stand, is as with Redis. */
#include "script_room.h"
#include <limits.h>
#include <math.h>
#include <stdio.h>

#define PRECISION_MAX 14 /* digits */

/* The keys are whole numbers from 1 on: the greatest. 0: there are others, or none. */
static int json_length(lua_State *lua, const struct script_json *settings)
{
    int greatest = 0;
    int64_t count = 0;

    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;

        if (!(key >= 1) || key > INT_MAX || floor(key) < key) {
            lua_pop(lua, 2);
            return 0;
        }
        greatest = key > greatest ? (int)key : greatest;
        count++;
    }
    if (settings->ratio > 0 && greatest > count * settings->ratio && greatest > settings->safe) {
        if (!settings->is_sparse_object)
            luaL_error(lua, "Cannot serialise table: excessively sparse array");
        return 0;
    }
    return greatest;
}

static bool json_is_plain(uint8_t byte)
{
    return byte >= ' ' && byte != '"' && byte != '\\' && byte != '/' && byte != 0x7f;
}

static void json_put_text(struct script *script, struct slice text)
{
    static const char SHORT[] = "\b\t\n\f\r\"\\/", LETTERS[] = "btnfr\"\\/";

    script_put_byte(script, &script->scratch, '"');
    for (size_t from = 0, to = 0; to < text.size; from = ++to) {
        const char *found;

        while (to < text.size && json_is_plain(text.data[to]))
            if (++to % 16 == 0)
                script_work(script, 6);
        script_put(script, &script->scratch, slice_of(text.data + from, to - from));
        if (to == text.size)
            break;
        found = text.data[to] ? strchr(SHORT, text.data[to]) : NULL;
        if (found)
            script_put_format(script, &script->scratch, "\\%c", LETTERS[found - SHORT]);
        else
            script_put_format(script, &script->scratch, "\\u%04x", text.data[to]);
    }
    script_put_byte(script, &script->scratch, '"');
}

static int json_refuse(lua_State *lua, int at, const char *why)
{
    return luaL_error(lua, "Cannot serialise %s: %s", luaL_typename(lua, at), why);
}

/* Whole numbers that have no exponent do not need printf. */
static void json_put_digits(struct script *script, double number)
{
    uint8_t buffer[SCRIPT_DECIMAL_SIZE];

    if (script->json.precision == PRECISION_MAX && script_is_whole(number, 1e14)) {
        script_work(script, 4);
        script_put(script, &script->scratch, script_decimal((int64_t)number, buffer));
    } else {
        script_put_format(script, &script->scratch, "%.*g", script->json.precision, number);
    }
}

static void json_put_number(struct script *script, lua_State *lua)
{
    double number = lua_tonumber(lua, -1);

    if (!isfinite(number) && script->json.invalid == SCRIPT_INVALID_REFUSED)
        json_refuse(lua, -1, "must not be NaN or Inf");
    if (!isfinite(number) && script->json.invalid == SCRIPT_INVALID_NULL)
        script_put(script, &script->scratch, slice_text("null"));
    else if (isnan(number))
        script_put(script, &script->scratch, slice_text("nan"));
    else
        json_put_digits(script, number);
}

static void json_put_value(struct script *script, lua_State *lua, int level);

static void json_put_array(struct script *script, lua_State *lua, int length, int level)
{
    for (int i = 1; i <= length; i++) {
        script_put_byte(script, &script->scratch, i > 1 ? ',' : '[');
        lua_rawgeti(lua, -1, i);
        json_put_value(script, lua, level);
        lua_pop(lua, 1);
    }
    script_put_byte(script, &script->scratch, ']');
}

static void json_put_object(struct script *script, lua_State *lua, int level)
{
    bool is_first = true;

    script_put_byte(script, &script->scratch, '{');
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        size_t size;

        if (!is_first)
            script_put_byte(script, &script->scratch, ',');
        is_first = false;
        if (lua_type(lua, -2) == LUA_TNUMBER) {
            script_put_format(script, &script->scratch, "\"%.*g\":", script->json.precision,
                              lua_tonumber(lua, -2));
        } else if (lua_type(lua, -2) == LUA_TSTRING) {
            const char *name = lua_tolstring(lua, -2, &size);

            json_put_text(script, slice_of(name, size));
            script_put_byte(script, &script->scratch, ':');
        } else {
            json_refuse(lua, -2, "table key must be a number or string");
        }
        json_put_value(script, lua, level);
    }
    script_put_byte(script, &script->scratch, '}');
}

static void json_put_table(struct script *script, lua_State *lua, int level)
{
    int length;

    if (level > script->json.encode_levels || level > SCRIPT_LEVELS_MAX || !lua_checkstack(lua, 4))
        luaL_error(lua, "Cannot serialise, excessive nesting (%d)", level);
    length = json_length(lua, &script->json);
    if (length > 0)
        json_put_array(script, lua, length, level);
    else
        json_put_object(script, lua, level);
}

/* The value at the top, in `level` tables; it stays there. */
static void json_put_value(struct script *script, lua_State *lua, int level)
{
    size_t size;
    const char *text;

    switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
        text = lua_tolstring(lua, -1, &size);
        json_put_text(script, slice_of(text, size));
        return;
    case LUA_TNUMBER:
        json_put_number(script, lua);
        return;
    case LUA_TBOOLEAN:
        text = lua_toboolean(lua, -1) ? "true" : "false";
        script_put(script, &script->scratch, slice_text(text));
        return;
    case LUA_TTABLE:
        json_put_table(script, lua, level + 1);
        return;
    case LUA_TNIL:
        script_put(script, &script->scratch, slice_text("null"));
        return;
    case LUA_TLIGHTUSERDATA:
        if (!lua_touserdata(lua, -1) || lua_touserdata(lua, -1) == SCRIPT_EMPTY_ARRAY) {
            text = lua_touserdata(lua, -1) ? "[]" : "null";
            script_put(script, &script->scratch, slice_text(text));
            return;
        }
    }
    json_refuse(lua, -1, "type not supported");
}

static int json_encode(lua_State *lua)
{
    struct script *script = script_of(lua);

    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    script->scratch.size = 0;
    json_put_value(script, lua, 0);
    lua_pushlstring(lua, (const char *)script->scratch.data, script->scratch.size);
    return 1;
}

/* --- settings: each function takes new ones, or none, and returns them */

static void json_arguments(lua_State *lua, int count)
{
    luaL_argcheck(lua, lua_gettop(lua) <= count, count + 1, "found too many arguments");
    lua_settop(lua, count);
}

static void json_set_number(lua_State *lua, int at, int *setting, int least, int most)
{
    if (!lua_isnil(lua, at)) {
        lua_Integer value = luaL_checkinteger(lua, at);
        char why[64];

        snprintf(why, sizeof why, "expected integer between %d and %d", least, most);
        luaL_argcheck(lua, value >= least && value <= most, at, why);
        *setting = (int)value;
    }
    lua_pushinteger(lua, *setting);
}

/* Off, on, or a word: as a boolean, or by name. */
static void json_set_choice(lua_State *lua, int at, int *setting, const char *const names[])
{
    if (lua_isboolean(lua, at))
        *setting = lua_toboolean(lua, at);
    else if (!lua_isnil(lua, at))
        *setting = luaL_checkoption(lua, at, NULL, names);
    if (*setting < 2)
        lua_pushboolean(lua, *setting);
    else
        lua_pushstring(lua, names[*setting]);
}

static const char *const OFF_ON[] = {"off", "on", NULL};

static int json_encode_sparse_array(lua_State *lua)
{
    struct script_json *json = &script_of(lua)->json;

    json_arguments(lua, 3);
    json_set_choice(lua, 1, &json->is_sparse_object, OFF_ON);
    json_set_number(lua, 2, &json->ratio, 0, INT_MAX);
    json_set_number(lua, 3, &json->safe, 0, INT_MAX);
    return 3;
}

static int json_encode_max_depth(lua_State *lua)
{
    json_arguments(lua, 1);
    json_set_number(lua, 1, &script_of(lua)->json.encode_levels, 1, INT_MAX);
    return 1;
}

static int json_decode_max_depth(lua_State *lua)
{
    json_arguments(lua, 1);
    json_set_number(lua, 1, &script_of(lua)->json.decode_levels, 1, INT_MAX);
    return 1;
}

static int json_encode_number_precision(lua_State *lua)
{
    json_arguments(lua, 1);
    json_set_number(lua, 1, &script_of(lua)->json.precision, 1, PRECISION_MAX);
    return 1;
}

/* There is always one buffer. */
static int json_encode_keep_buffer(lua_State *lua)
{
    int is_kept = 1;

    json_arguments(lua, 1);
    json_set_choice(lua, 1, &is_kept, OFF_ON);
    return 1;
}

static int json_encode_invalid_numbers(lua_State *lua)
{
    static const char *const NAMES[] = {"off", "on", "null", NULL};

    json_arguments(lua, 1);
    json_set_choice(lua, 1, &script_of(lua)->json.invalid, NAMES);
    return 1;
}

static int json_decode_invalid_numbers(lua_State *lua)
{
    json_arguments(lua, 1);
    json_set_choice(lua, 1, &script_of(lua)->json.is_invalid_read, OFF_ON);
    return 1;
}

static int json_new(lua_State *lua);

static void json_table(lua_State *lua)
{
    static const luaL_Reg FUNCTIONS[] = {
        {"encode", json_encode},
        {"decode", script_json_decode},
        {"encode_sparse_array", json_encode_sparse_array},
        {"encode_max_depth", json_encode_max_depth},
        {"decode_max_depth", json_decode_max_depth},
        {"encode_number_precision", json_encode_number_precision},
        {"encode_keep_buffer", json_encode_keep_buffer},
        {"encode_invalid_numbers", json_encode_invalid_numbers},
        {"decode_invalid_numbers", json_decode_invalid_numbers},
        {"new", json_new},
        {NULL, NULL},
    };

    lua_createtable(lua, 0, 16);
    luaL_register(lua, NULL, FUNCTIONS);
    lua_pushlightuserdata(lua, NULL);
    lua_setfield(lua, -2, "null");
    lua_pushlightuserdata(lua, SCRIPT_EMPTY_ARRAY);
    lua_setfield(lua, -2, "empty_array");
    lua_pushliteral(lua, "cjson");
    lua_setfield(lua, -2, "_NAME");
    lua_pushliteral(lua, "2.1.0");
    lua_setfield(lua, -2, "_VERSION");
}

/* The same functions: a script has one set of settings. */
static int json_new(lua_State *lua)
{
    json_table(lua);
    return 1;
}

int script_open_json(lua_State *lua)
{
    script_of(lua)->json = (struct script_json){.ratio = 2,
                                                .safe = 10,
                                                .precision = PRECISION_MAX,
                                                .encode_levels = SCRIPT_LEVELS_MAX,
                                                .decode_levels = SCRIPT_LEVELS_MAX,
                                                .is_invalid_read = 1};
    json_table(lua);
    lua_setglobal(lua, "cjson");
    return 0;
}
