/* script_struct.c: the table `struct`: values as the bytes that C has for them.
 *
 *   > <     most or least significant byte first; the least at the beginning
 *   !n      values begin at a multiple of their size, of n at most; at first they do not
 *   bBhHlLT integers of 1, 2, 8 and 8 bytes, capitals without a sign; iIn: of n bytes, or 4
 *   f d     numbers of 4 and 8 bytes
 *   s cn    a text with a zero byte behind it; n bytes of one, c0: all, or as many as the number
 *           before it says
 *   x       a zero byte */
#include "script_room.h"
#include <limits.h>

#define INTEGER_MAX 32 /* bytes */
#define ALIGN_MAX 8    /* of C's types */

struct layout {
    lua_State *lua;
    const char *at; /* the rest of the format */
    bool is_big;
    size_t align;
};

static size_t layout_number(struct layout *layout, size_t usual)
{
    size_t number = 0;

    if (*layout->at < '0' || *layout->at > '9')
        return usual;
    while (*layout->at >= '0' && *layout->at <= '9') {
        script_work(script_of(layout->lua), 1);
        number = number * 10 + (size_t)(*layout->at++ - '0');
        if (number > INT_MAX)
            luaL_error(layout->lua, "integral size overflow");
    }
    return number;
}

static size_t layout_size(struct layout *layout, char option)
{
    size_t size;

    script_work(script_of(layout->lua), 1);
    switch (option) {
    case 'b':
    case 'B':
    case 'x':
        return 1;
    case 'h':
    case 'H':
        return 2;
    case 'f':
        return 4;
    case 'l':
    case 'L':
    case 'T':
    case 'd':
        return 8;
    case 'c':
        return layout_number(layout, 1);
    case 'i':
    case 'I':
        size = layout_number(layout, 4);
        if (size > INTEGER_MAX)
            luaL_error(layout->lua, "integral size %d is larger than limit of %d", (int)size,
                       INTEGER_MAX);
        return size;
    default:
        return 0;
    }
}

/* What is no value, but says how the next ones are written. */
static void layout_control(struct layout *layout, char option)
{
    if (option == '>' || option == '<') {
        layout->is_big = option == '>';
    } else if (option == '!') {
        layout->align = layout_number(layout, ALIGN_MAX);
        if (layout->align == 0 || (layout->align & (layout->align - 1)))
            luaL_error(layout->lua, "alignment %d is not a power of 2", (int)layout->align);
    } else if (option != ' ') {
        luaL_argerror(layout->lua, 1,
                      lua_pushfstring(layout->lua, "invalid format option '%c'", option));
    }
}

/* How many bytes there are to the next multiple. */
static size_t layout_gap(const struct layout *layout, size_t at, char option, size_t size)
{
    size = size > layout->align ? layout->align : size;
    return size == 0 || option == 'c' ? 0 : (size - (at & (size - 1))) & (size - 1);
}

static struct layout layout_begin(lua_State *lua)
{
    return (struct layout){.lua = lua, .at = luaL_checkstring(lua, 1), .align = 1};
}

/* --- pack */

/* The lowest bytes of a number, and zeros above 8. */
static void struct_put(struct script *script, const struct layout *layout, size_t size,
                       uint64_t bits)
{
    uint8_t bytes[INTEGER_MAX];

    for (size_t i = 0; i < size; i++, bits >>= 8)
        bytes[layout->is_big ? size - 1 - i : i] = (uint8_t)bits;
    script_put(script, &script->scratch, slice_of(bytes, size));
}

static void struct_put_text(struct script *script, const struct layout *layout, size_t size,
                            int argument)
{
    size_t length;
    const char *text = luaL_checklstring(layout->lua, argument, &length);

    size = size > 0 ? size : length;
    luaL_argcheck(layout->lua, length >= size, argument + 1, "string too short");
    script_put(script, &script->scratch, slice_of(text, size));
}

/* Negative ones as C has them; beyond 64 bits anything will do. */
static uint64_t struct_integer(double number)
{
    if (number >= 0)
        return number < 18446744073709551616.0 ? (uint64_t)number : 0;
    return number >= -9223372036854775808.0 ? (uint64_t)(int64_t)number : 0;
}

static uint64_t struct_float_bits(double number, size_t size)
{
    float narrow = (float)number;
    uint32_t narrow_bits;
    uint64_t bits;

    memcpy(&narrow_bits, &narrow, sizeof narrow_bits);
    memcpy(&bits, &number, sizeof bits);
    return size == 4 ? narrow_bits : bits;
}

/* One value of the format; false: it took no argument. */
static bool struct_put_value(struct script *script, struct layout *layout, char option,
                             int argument)
{
    size_t size = layout_size(layout, option);

    for (size_t gap = layout_gap(layout, script->scratch.size, option, size); gap > 0; gap--)
        script_put_byte(script, &script->scratch, 0);
    switch (option) {
    case 'f':
    case 'd':
        struct_put(script, layout, size,
                   struct_float_bits(luaL_checknumber(layout->lua, argument), size));
        return true;
    case 'x':
        script_put_byte(script, &script->scratch, 0);
        return false;
    case 'c':
        struct_put_text(script, layout, size, argument);
        return true;
    case 's':
        struct_put_text(script, layout, 0, argument);
        script_put_byte(script, &script->scratch, 0);
        return true;
    }
    if (size > 0)
        struct_put(script, layout, size, struct_integer(luaL_checknumber(layout->lua, argument)));
    else
        layout_control(layout, option);
    return size > 0;
}

static int struct_pack(lua_State *lua)
{
    struct script *script = script_of(lua);
    struct layout layout = layout_begin(lua);
    int argument = 2;

    lua_pushnil(lua);
    script->scratch.size = 0;
    while (*layout.at)
        argument += struct_put_value(script, &layout, *layout.at++, argument);
    lua_pushlstring(lua, (const char *)script->scratch.data, script->scratch.size);
    return 1;
}

/* --- unpack */

struct struct_data {
    struct slice all;
    size_t at;
    int count; /* values that were pushed */
};

static uint64_t struct_bits(const struct layout *layout, const uint8_t *bytes, size_t size)
{
    uint64_t bits = 0;

    for (size_t i = 0; i < size; i++)
        bits = bits << 8 | bytes[layout->is_big ? i : size - 1 - i];
    return bits;
}

static void struct_push_number(const struct layout *layout, const uint8_t *bytes, size_t size,
                               char option)
{
    uint64_t bits = struct_bits(layout, bytes, size);
    unsigned unused = size < 8 ? 64 - 8 * (unsigned)size : 0;
    uint32_t narrow_bits = (uint32_t)bits;
    double number;
    float narrow;

    memcpy(&number, &bits, sizeof number);
    memcpy(&narrow, &narrow_bits, sizeof narrow);
    if (option == 'f')
        number = narrow;
    else if (option >= 'a')
        number = option == 'd' ? number : (double)((int64_t)(bits << unused) >> unused);
    else
        number = (double)bits;
    lua_pushnumber(layout->lua, number);
}

/* c0: the number before it is the size, and no value. */
static size_t struct_told_size(const struct layout *layout, struct struct_data *data)
{
    double told;

    if (data->count == 0 || !lua_isnumber(layout->lua, -1))
        luaL_error(layout->lua, "format 'c0' needs a previous size");
    told = lua_tonumber(layout->lua, -1);
    lua_pop(layout->lua, 1);
    data->count--;
    luaL_argcheck(layout->lua, told >= 0 && told <= (double)(data->all.size - data->at), 2,
                  "data string too short");
    return (size_t)told;
}

static void struct_push_value(struct layout *layout, struct struct_data *data, char option)
{
    lua_State *lua = layout->lua;
    size_t size = layout_size(layout, option), gap = layout_gap(layout, data->at, option, size);
    const uint8_t *from, *end;

    luaL_argcheck(lua, gap + size <= data->all.size - data->at, 2, "data string too short");
    luaL_checkstack(lua, 2, "too many results");
    data->at += gap;
    from = data->all.data + data->at;
    if (option == 'x') {
        data->at++;
        return;
    }
    if (option == 's') {
        end = memchr(from, 0, data->all.size - data->at);
        if (!end)
            luaL_error(lua, "unfinished string in data");
        lua_pushlstring(lua, (const char *)from, (size_t)(end - from));
        size = (size_t)(end - from) + 1;
    } else if (option == 'c') {
        size = size > 0 ? size : struct_told_size(layout, data);
        lua_pushlstring(lua, (const char *)from, size);
    } else if (size > 0) {
        struct_push_number(layout, from, size, option);
    } else {
        layout_control(layout, option);
        return;
    }
    data->at += size;
    data->count++;
}

static int struct_unpack(lua_State *lua)
{
    struct layout layout = layout_begin(lua);
    struct struct_data data = {0};
    lua_Integer from = luaL_optinteger(lua, 3, 1);

    data.all.data = (const uint8_t *)luaL_checklstring(lua, 2, &data.all.size);
    luaL_argcheck(lua, from > 0, 3, "offset must be 1 or greater");
    luaL_argcheck(lua, (size_t)from - 1 <= data.all.size, 2, "data string too short");
    data.at = (size_t)from - 1;
    lua_settop(lua, 2);
    while (*layout.at)
        struct_push_value(&layout, &data, *layout.at++);
    lua_pushinteger(lua, (lua_Integer)data.at + 1);
    return data.count + 1;
}

static int struct_size(lua_State *lua)
{
    struct layout layout = layout_begin(lua);
    size_t all = 0;

    while (*layout.at) {
        char option = *layout.at++;
        size_t size = layout_size(&layout, option);

        luaL_argcheck(lua, option != 's', 1, "option 's' has no fixed size");
        luaL_argcheck(lua, option != 'c' || size > 0, 1, "option 'c0' has no fixed size");
        if (size == 0)
            layout_control(&layout, option);
        all += layout_gap(&layout, all, option, size) + size;
        luaL_argcheck(lua, all <= INT_MAX, 1, "integral size overflow");
    }
    lua_pushinteger(lua, (lua_Integer)all);
    return 1;
}

int script_open_struct(lua_State *lua)
{
    static const luaL_Reg FUNCTIONS[] = {
        {"pack", struct_pack},
        {"unpack", struct_unpack},
        {"size", struct_size},
        {NULL, NULL},
    };

    luaL_register(lua, "struct", FUNCTIONS);
    return 0;
}
