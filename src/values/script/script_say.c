/* script_say.c: what a script returns, as the reply to its client.
 *
 *   a number is cut to an integer, a table is an array up to its first nil
 *   {ok = ..}, {err = ..}, {double = ..}, {map = ..}, {set = ..}, {big_number = ..},
 *   {verbatim_string = ..} are what they say
 *   true is 1 and false nothing, unless the script has called redis.setresp(3)
 *
 * Tables are read as they are, without their metatables: nothing of the script runs any more. */
#include "script_room.h"
#include <stdio.h>
#include "ensure.h"

/* Fields that make a table something else than a list, in the order in which they count. */
enum say_field { SAY_ERR, SAY_OK, SAY_DOUBLE, SAY_MAP, SAY_SET, SAY_BIG_NUMBER, SAY_VERBATIM };

/* Writes a line with a type byte and a number. */
static void say_header(struct script *script, uint8_t kind, int64_t number)
{
    uint8_t line[1 + SCRIPT_DECIMAL_SIZE + 2] = {[1 + SCRIPT_DECIMAL_SIZE] = '\r', '\n'};
    size_t at = SCRIPT_DECIMAL_SIZE - script_decimal(number, line + 1).size;

    line[at] = kind;
    script_work(script, 4);
    script_put(script, &script->said, slice_of(line + at, sizeof line - at));
}

static void say_bulk(struct script *script, struct slice text)
{
    say_header(script, '$', (int64_t)text.size);
    script_put(script, &script->said, text);
    script_put(script, &script->said, slice_text("\r\n"));
}

static void say_nothing(struct script *script)
{
    script_put(script, &script->said, slice_text(script->is_resp3 ? "_\r\n" : "$-1\r\n"));
}

/* One line: its kind and a text without ends of lines. */
static void say_line(struct script *script, uint8_t kind, struct slice text)
{
    script_put_byte(script, &script->said, kind);
    for (size_t i = 0; i < text.size; i++) {
        bool is_end = text.data[i] == '\r' || text.data[i] == '\n';

        script_put_byte(script, &script->said, is_end ? ' ' : text.data[i]);
    }
    script_put(script, &script->said, slice_text("\r\n"));
}

void script_say_error(struct script *script, struct slice text)
{
    say_line(script, '-', text);
}

static void say_boolean(struct script *script, bool is_true)
{
    if (!script->is_call_resp3 && !is_true)
        say_nothing(script);
    else if (script->is_call_resp3 && script->is_resp3)
        script_put(script, &script->said, slice_text(is_true ? "#t\r\n" : "#f\r\n"));
    else
        script_put(script, &script->said, slice_text(is_true ? ":1\r\n" : ":0\r\n"));
}

static void say_double(struct script *script, double number)
{
    char text[40];
    int size = snprintf(text, sizeof text, "%.17g", number);

    if (script->is_resp3)
        say_line(script, ',', slice_of(text, (size_t)size));
    else
        say_bulk(script, slice_of(text, (size_t)size));
}

/* As processors cut: what does not fit is the least number. */
static void say_number(struct script *script, double number)
{
    bool is_within = number >= -9223372036854775808.0 && number < 9223372036854775808.0;

    say_header(script, ':', is_within ? (int64_t)number : INT64_MIN);
}

static struct slice say_text_at(lua_State *lua, int at)
{
    size_t size;
    const char *text = lua_tolstring(lua, at, &size);

    return text ? slice_of(text, size) : SLICE_NONE;
}

static void say_value(struct script *script, lua_State *lua);

/* The table at the top: up to the first nil. */
static void say_list(struct script *script, lua_State *lua)
{
    int count = 0;

    for (bool is_there = true; is_there; lua_pop(lua, 1)) {
        lua_rawgeti(lua, -1, count + 1);
        is_there = !lua_isnil(lua, -1);
        count += is_there;
    }
    say_header(script, '*', count);
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(lua, -1, i);
        say_value(script, lua);
    }
}

/* The table at the top: its keys, and of a map the values. */
static void say_fields(struct script *script, lua_State *lua, bool is_map)
{
    int count = 0;

    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1))
        count++;
    if (script->is_resp3)
        say_header(script, is_map ? '%' : '~', count);
    else
        say_header(script, '*', is_map ? 2 * count : count);
    for (lua_pushnil(lua); lua_next(lua, -2);) {
        lua_pushvalue(lua, -2);
        say_value(script, lua);
        if (is_map)
            say_value(script, lua);
        else
            lua_pop(lua, 1);
    }
}

/* A text with three letters for what it is. */
static bool say_verbatim(struct script *script, lua_State *lua)
{
    struct slice text, format;

    lua_pushliteral(lua, "string");
    lua_rawget(lua, -2);
    lua_pushliteral(lua, "format");
    lua_rawget(lua, -3);
    text = say_text_at(lua, -2);
    format = say_text_at(lua, -1);
    lua_pop(lua, 2);
    if (!text.data || !format.data)
        return false;
    if (!script->is_resp3) {
        say_bulk(script, text);
        return true;
    }
    script_put_format(script, &script->said, "=%zu\r\n%-3.3s:", text.size + 4,
                      (const char *)format.data);
    script_put(script, &script->said, text);
    script_put(script, &script->said, slice_text("\r\n"));
    return true;
}

/* One of the special fields, which is at the top; false: it is not of its kind. */
static bool say_field(struct script *script, lua_State *lua, enum say_field field)
{
    int type = lua_type(lua, -1);

    switch (field) {
    case SAY_ERR:
    case SAY_OK:
        if (type == LUA_TSTRING)
            say_line(script, field == SAY_ERR ? '-' : '+', say_text_at(lua, -1));
        return type == LUA_TSTRING;
    case SAY_DOUBLE:
        if (type == LUA_TNUMBER)
            say_double(script, lua_tonumber(lua, -1));
        return type == LUA_TNUMBER;
    case SAY_MAP:
    case SAY_SET:
        if (type == LUA_TTABLE)
            say_fields(script, lua, field == SAY_MAP);
        return type == LUA_TTABLE;
    case SAY_BIG_NUMBER:
        if (type == LUA_TSTRING && script->is_resp3)
            say_line(script, '(', say_text_at(lua, -1));
        else if (type == LUA_TSTRING)
            say_bulk(script, say_text_at(lua, -1));
        return type == LUA_TSTRING;
    case SAY_VERBATIM:
        return type == LUA_TTABLE && say_verbatim(script, lua);
    }
    ensure_unreachable();
}

static void say_table(struct script *script, lua_State *lua)
{
    static const char *const FIELDS[] = {"err", "ok",         "double",         "map",
                                         "set", "big_number", "verbatim_string"};
    const struct vm_table *table = lua_topointer(lua, -1);
    bool has_fields = table->node_bits > 0 || table->nodes->value.type != LUA_TNIL;

    if (lua_gettop(lua) > SCRIPT_LEVELS_MAX || !lua_checkstack(lua, 8)) {
        script_say_error(script, slice_text("ERR reached lua stack limit"));
        return;
    }
    for (enum say_field field = SAY_ERR; has_fields && field <= SAY_VERBATIM; field++) {
        bool is_said;

        lua_pushstring(lua, FIELDS[field]);
        lua_rawget(lua, -2);
        is_said = say_field(script, lua, field);
        lua_pop(lua, 1);
        if (is_said)
            return;
    }
    say_list(script, lua);
}

static void say_value(struct script *script, lua_State *lua)
{
    switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
        say_bulk(script, say_text_at(lua, -1));
        break;
    case LUA_TNUMBER:
        say_number(script, lua_tonumber(lua, -1));
        break;
    case LUA_TBOOLEAN:
        say_boolean(script, lua_toboolean(lua, -1));
        break;
    case LUA_TTABLE:
        say_table(script, lua);
        break;
    default:
        say_nothing(script);
    }
    lua_pop(lua, 1);
}

void script_say(struct script *script, lua_State *lua)
{
    say_value(script, lua);
}
