/* script_string.c: the functions of `string` that take patterns (script_match.c). */
#include "script_room.h"
#include <limits.h>

/* The text is the first argument and the pattern the second. A zero byte ends a pattern. */
static void string_begin(lua_State *lua, struct script_match *match)
{
    size_t size;

    match->lua = lua;
    match->script = script_of(lua);
    match->text = (const uint8_t *)luaL_checklstring(lua, 1, &size);
    match->text_end = match->text + size;
    match->pattern = (const uint8_t *)luaL_checkstring(lua, 2);
    size = strlen((const char *)match->pattern);
    match->pattern_end = match->pattern + size;
    script_work(match->script, 4 + lua_objlen(lua, 2) / 8);
}

static bool string_anchor(struct script_match *match)
{
    bool is_anchored = *match->pattern == '^';

    match->pattern += is_anchored;
    return is_anchored;
}

/* What a pattern without captures gives is the whole; returns how many were pushed. */
static int string_push(const struct script_match *match, struct slice whole)
{
    unsigned count = match->count == 0 && whole.data ? 1 : match->count;

    luaL_checkstack(match->lua, (int)count, "too many captures");
    for (unsigned i = 0; i < count; i++)
        script_match_push(match, i, whole);
    return (int)count;
}

/* Where the search begins: the third argument, which counts from the end when it is below 0. */
static const uint8_t *string_from(const struct script_match *match)
{
    int64_t size = match->text_end - match->text;
    int64_t from = luaL_optinteger(match->lua, 3, 1);

    from = from < 0 ? from + size : from - 1;
    return match->text + (from < 0 ? 0 : from > size ? size : from);
}

static int string_push_place(const struct script_match *match, const uint8_t *from,
                             const uint8_t *end)
{
    lua_pushinteger(match->lua, from - match->text + 1);
    lua_pushinteger(match->lua, end - match->text);
    return 2;
}

static bool string_is_plain(const struct script_match *match)
{
    return !match->pattern[strcspn((const char *)match->pattern, "^$*+?.([%-")];
}

static int string_search(lua_State *lua, bool is_find)
{
    struct script_match match;
    const uint8_t *at;
    bool is_anchored;

    string_begin(lua, &match);
    at = string_from(&match);
    if (is_find && (lua_toboolean(lua, 4) || string_is_plain(&match))) {
        size_t size = lua_objlen(lua, 2);
        const uint8_t *found;

        script_walk(match.script, (size_t)(match.text_end - at));
        found = memmem(at, (size_t)(match.text_end - at), match.pattern, size);

        if (found)
            return string_push_place(&match, found, found + size);
        lua_pushnil(lua);
        return 1;
    }
    is_anchored = string_anchor(&match);
    do {
        const uint8_t *end = script_match_at(&match, at);

        if (end && is_find)
            return string_push_place(&match, at, end) + string_push(&match, SLICE_NONE);
        if (end)
            return string_push(&match, slice_of(at, (size_t)(end - at)));
    } while (at++ < match.text_end && !is_anchored);
    lua_pushnil(lua);
    return 1;
}

int script_string_find(lua_State *lua)
{
    return string_search(lua, true);
}

int script_string_match(lua_State *lua)
{
    return string_search(lua, false);
}

/* The upvalues are the text, the pattern, and how far it has come. */
static int string_next(lua_State *lua)
{
    struct script_match match;

    lua_settop(lua, 0);
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_pushvalue(lua, lua_upvalueindex(2));
    string_begin(lua, &match);
    for (const uint8_t *at = match.text + lua_tointeger(lua, lua_upvalueindex(3));
         at <= match.text_end; at++) {
        const uint8_t *end = script_match_at(&match, at);

        if (end) {
            lua_pushinteger(lua, end - match.text + (end == at));
            lua_replace(lua, lua_upvalueindex(3));
            return string_push(&match, slice_of(at, (size_t)(end - at)));
        }
    }
    return 0;
}

int script_string_gmatch(lua_State *lua)
{
    luaL_checkstring(lua, 1);
    luaL_checkstring(lua, 2);
    lua_settop(lua, 2);
    lua_pushinteger(lua, 0);
    lua_pushcclosure(lua, string_next, 3);
    return 1;
}

/* --- gsub: what it writes is a block of Lua, at SLOT, so that errors lose nothing */

#define SLOT 4

struct string_out {
    uint8_t *data;
    size_t size, capacity;
};

static void string_put(lua_State *lua, struct string_out *out, const void *data, size_t size)
{
    script_work(script_of(lua), 1 + size / 16);
    if (out->capacity - out->size < size) {
        size_t capacity = 2 * out->capacity + size + 64;
        uint8_t *fresh = lua_newuserdata(lua, capacity);

        if (out->size > 0)
            memcpy(fresh, out->data, out->size);
        lua_replace(lua, SLOT);
        out->data = fresh;
        out->capacity = capacity;
    }
    if (size > 0)
        memcpy(out->data + out->size, data, size);
    out->size += size;
}

static void string_put_top(lua_State *lua, struct string_out *out)
{
    size_t size;
    const char *text = lua_tolstring(lua, -1, &size);

    string_put(lua, out, text, size);
    lua_pop(lua, 1);
}

/* The replacement is a text, in which %1 is a capture and %0 the whole. */
static void string_put_text(const struct script_match *match, struct string_out *out,
                            struct slice whole)
{
    size_t size;
    const char *text = lua_tolstring(match->lua, 3, &size);

    for (size_t i = 0; i < size; i++) {
        size_t from = i;

        while (i < size && text[i] != '%')
            i++;
        string_put(match->lua, out, text + from, i - from);
        if (i == size)
            return;
        i++;
        if (text[i] == '0') {
            string_put(match->lua, out, whole.data, whole.size);
        } else if (text[i] >= '1' && text[i] <= '9') {
            script_match_push(match, (unsigned)(text[i] - '1'), whole);
            string_put_top(match->lua, out);
        } else {
            string_put(match->lua, out, text + i, 1);
        }
    }
}

static void string_replace(const struct script_match *match, struct string_out *out,
                           struct slice whole)
{
    lua_State *lua = match->lua;
    int type = lua_type(lua, 3);

    if (type == LUA_TSTRING || type == LUA_TNUMBER) {
        string_put_text(match, out, whole);
        return;
    }
    if (type == LUA_TFUNCTION) {
        lua_pushvalue(lua, 3);
        lua_call(lua, string_push(match, whole), 1);
    } else {
        script_match_push(match, 0, whole);
        lua_gettable(lua, 3);
    }
    if (!lua_toboolean(lua, -1)) {
        lua_pop(lua, 1);
        string_put(lua, out, whole.data, whole.size);
        return;
    }
    if (!lua_isstring(lua, -1))
        luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
    string_put_top(lua, out);
}

int script_string_gsub(lua_State *lua)
{
    struct script_match match;
    struct string_out out = {NULL, 0, 0};
    const uint8_t *at;
    int type = lua_type(lua, 3), count = 0, most;
    bool is_anchored;

    string_begin(lua, &match);
    luaL_argcheck(lua,
                  type == LUA_TNUMBER || type == LUA_TSTRING || type == LUA_TFUNCTION ||
                      type == LUA_TTABLE,
                  3, "string/function/table expected");
    most = luaL_optint(lua, 4, INT_MAX);
    lua_settop(lua, SLOT);
    is_anchored = string_anchor(&match);
    for (at = match.text; count < most;) {
        const uint8_t *end = script_match_at(&match, at);

        if (end) {
            count++;
            string_replace(&match, &out, slice_of(at, (size_t)(end - at)));
        }
        if (end && end > at)
            at = end;
        else if (at < match.text_end)
            string_put(lua, &out, at++, 1);
        else
            break;
        if (is_anchored)
            break;
    }
    string_put(lua, &out, at, (size_t)(match.text_end - at));
    lua_pushlstring(lua, (const char *)out.data, out.size);
    lua_pushinteger(lua, count);
    return 2;
}
