/* script_hear.c: replies to commands as values of Lua.
 *
 *   a number, a text, an array; {ok = ..}, {err = ..}; nothing is false
 *   redis.setresp(3): also booleans, {map = ..}, {set = ..}, {double = ..}, {big_number = ..},
 *   {verbatim_string = ..}; nothing is nil
 *
 * The caller may speak either protocol whatever the script has asked for: what RESP2 does not have
 * becomes what it has instead. */
#include "script_room.h"

struct hearing {
    lua_State *lua;
    struct slice left;
    bool is_resp3;
};

/* The rest of a line; false: it does not end. */
static bool hear_line(struct hearing *in, struct slice *line)
{
    const uint8_t *end = in->left.size > 0 ? memchr(in->left.data, '\r', in->left.size) : NULL;
    size_t size = end ? (size_t)(end - in->left.data) : 0;

    if (!end || in->left.size < size + 2)
        return false;
    *line = slice_of(in->left.data, size);
    in->left = slice_of(end + 2, in->left.size - size - 2);
    return true;
}

static int64_t hear_number(struct slice text)
{
    bool is_below = text.size > 0 && *text.data == '-';
    uint64_t number = 0;

    for (size_t i = is_below; i < text.size && text.data[i] >= '0' && text.data[i] <= '9'; i++)
        number = number * 10 + (text.data[i] - '0');
    return (int64_t)(is_below ? -number : number);
}

static void hear_push(struct hearing *in, struct slice text)
{
    lua_pushlstring(in->lua, (const char *)text.data, text.size);
}

/* What is at the top becomes the only field of a table. */
static bool hear_wrap(struct hearing *in, const char *name)
{
    lua_createtable(in->lua, 0, 1);
    lua_insert(in->lua, -2);
    lua_setfield(in->lua, -2, name);
    return true;
}

static bool hear_nothing(struct hearing *in)
{
    if (in->is_resp3)
        lua_pushnil(in->lua);
    else
        lua_pushboolean(in->lua, 0);
    return true;
}

static bool hear_boolean(struct hearing *in, bool is_true)
{
    if (in->is_resp3)
        lua_pushboolean(in->lua, is_true);
    else
        lua_pushnumber(in->lua, is_true);
    return true;
}

static bool hear_bulk(struct hearing *in, uint8_t kind, int64_t size)
{
    struct slice text = {in->left.data, (size_t)size};

    if (size < 0)
        return hear_nothing(in);
    if ((uint64_t)size + 2 > in->left.size || (uint64_t)size > in->left.size)
        return false;
    in->left = slice_of(text.data + size + 2, in->left.size - text.size - 2);
    if (kind == '$' || kind == '!' || text.size < 4) {
        hear_push(in, text);
        return kind != '!' || hear_wrap(in, "err");
    }
    hear_push(in, slice_of(text.data + 4, text.size - 4));
    if (!in->is_resp3)
        return true;
    hear_wrap(in, "string");
    hear_push(in, slice_of(text.data, 3));
    lua_setfield(in->lua, -2, "format");
    return hear_wrap(in, "verbatim_string");
}

static bool hear_value(struct hearing *in);

static bool hear_list(struct hearing *in, int64_t count)
{
    lua_createtable(in->lua, count < (int64_t)in->left.size ? (int)count : 0, 0);
    for (int64_t i = 1; i <= count; i++) {
        if (!hear_value(in))
            return false;
        lua_rawseti(in->lua, -2, (int)i);
    }
    return true;
}

static bool hear_fields(struct hearing *in, int64_t count, bool is_map)
{
    lua_createtable(in->lua, 0, count < (int64_t)in->left.size ? (int)count : 0);
    for (int64_t i = 0; i < count; i++) {
        if (!hear_value(in))
            return false;
        if (!is_map)
            lua_pushboolean(in->lua, 1);
        else if (!hear_value(in))
            return false;
        if (lua_isnil(in->lua, -2))
            lua_pop(in->lua, 2);
        else
            lua_rawset(in->lua, -3);
    }
    return hear_wrap(in, is_map ? "map" : "set");
}

/* What is told beside a reply is not heard. */
static bool hear_beside(struct hearing *in, int64_t count)
{
    if (!hear_list(in, 2 * count))
        return false;
    lua_pop(in->lua, 1);
    return hear_value(in);
}

static bool hear_many(struct hearing *in, uint8_t kind, int64_t count)
{
    if (count < 0)
        return hear_nothing(in);
    if ((uint64_t)count > in->left.size || !lua_checkstack(in->lua, 8) ||
        lua_gettop(in->lua) > SCRIPT_LEVELS_MAX)
        return false;
    if (kind == '|')
        return hear_beside(in, count);
    if (in->is_resp3 && (kind == '%' || kind == '~'))
        return hear_fields(in, count, kind == '%');
    return hear_list(in, kind == '%' ? 2 * count : count);
}

static bool hear_value(struct hearing *in)
{
    struct slice line;
    uint8_t kind;

    if (!hear_line(in, &line) || line.size == 0)
        return false;
    script_work(script_of(in->lua), 3);
    kind = *line.data;
    line = slice_of(line.data + 1, line.size - 1);
    switch (kind) {
    case '+':
    case '-':
        hear_push(in, line);
        return hear_wrap(in, kind == '+' ? "ok" : "err");
    case ':':
        lua_pushnumber(in->lua, (double)hear_number(line));
        return true;
    case '$':
    case '!':
    case '=':
        return hear_bulk(in, kind, hear_number(line));
    case '*':
    case '%':
    case '~':
    case '>':
    case '|':
        return hear_many(in, kind, hear_number(line));
    case '_':
        return hear_nothing(in);
    case '#':
        return hear_boolean(in, line.size > 0 && *line.data == 't');
    case ',':
        hear_push(in, line);
        if (in->is_resp3)
            lua_pushnumber(in->lua, lua_tonumber(in->lua, -1));
        return !in->is_resp3 || (lua_remove(in->lua, -2), hear_wrap(in, "double"));
    case '(':
        hear_push(in, line);
        return !in->is_resp3 || hear_wrap(in, "big_number");
    default:
        return false;
    }
}

bool script_push_reply(lua_State *lua, struct slice bytes, bool is_resp3)
{
    struct hearing in = {lua, bytes, is_resp3};
    int top = lua_gettop(lua);

    if (hear_value(&in) && in.left.size == 0)
        return true;
    lua_settop(lua, top);
    return false;
}
