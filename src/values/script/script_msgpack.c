/* script_msgpack.c: the table `cmsgpack`. Whole numbers are packed as integers, others as short as
 * they can be; what MessagePack has not becomes nil, and so does what stands in 16 tables. */
#include "script_room.h"
#include <math.h>
#include <msgpack.h>

#define PACK_LEVELS_MAX 16

static int pack_write(void *script, const char *data, size_t size)
{
    script_put(script, &((struct script *)script)->scratch, slice_of(data, size));
    return 0;
}

static void pack_number(msgpack_packer *out, double number)
{
    bool is_whole = number >= -9223372036854775808.0 && number < 9223372036854775808.0 &&
                    floor(number) == number;

    if (is_whole)
        msgpack_pack_int64(out, (int64_t)number);
    else if ((double)(float)number == number)
        msgpack_pack_float(out, (float)number);
    else
        msgpack_pack_double(out, number);
}

/* The keys are 1, 2, .. up to the count; `count` is told of any table. */
static bool pack_is_array(lua_State *lua, size_t *count)
{
    double greatest = 0;
    bool is_array = true;

    *count = 0;
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;

        is_array = is_array && key >= 1 && floor(key) == key;
        greatest = key > greatest ? key : greatest;
        ++*count;
    }
    return is_array && greatest == (double)*count;
}

static void pack_value(msgpack_packer *out, lua_State *lua, int level);

static void pack_table(msgpack_packer *out, lua_State *lua, int level)
{
    size_t count;

    luaL_checkstack(lua, 4, "in function cmsgpack.pack");
    if (pack_is_array(lua, &count)) {
        msgpack_pack_array(out, count);
        for (size_t i = 1; i <= count; i++) {
            lua_rawgeti(lua, -1, (int)i);
            pack_value(out, lua, level);
        }
        return;
    }
    msgpack_pack_map(out, count);
    for (lua_pushnil(lua); lua_next(lua, -2);) {
        lua_pushvalue(lua, -2);
        pack_value(out, lua, level);
        pack_value(out, lua, level);
    }
}

/* Takes the value at the top away. */
static void pack_value(msgpack_packer *out, lua_State *lua, int level)
{
    size_t size;
    const char *text;

    switch (level == PACK_LEVELS_MAX && lua_istable(lua, -1) ? LUA_TNIL : lua_type(lua, -1)) {
    case LUA_TSTRING:
        text = lua_tolstring(lua, -1, &size);
        msgpack_pack_str_with_body(out, text, size);
        break;
    case LUA_TNUMBER:
        pack_number(out, lua_tonumber(lua, -1));
        break;
    case LUA_TBOOLEAN:
        if (lua_toboolean(lua, -1))
            msgpack_pack_true(out);
        else
            msgpack_pack_false(out);
        break;
    case LUA_TTABLE:
        pack_table(out, lua, level + 1);
        break;
    default:
        msgpack_pack_nil(out);
    }
    lua_pop(lua, 1);
}

static int pack_pack(lua_State *lua)
{
    struct script *script = script_of(lua);
    int count = lua_gettop(lua);
    msgpack_packer out;

    luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
    luaL_checkstack(lua, 4, "Too many arguments for MessagePack pack.");
    msgpack_packer_init(&out, script, pack_write);
    script->scratch.size = 0;
    for (int i = 1; i <= count; i++) {
        lua_pushvalue(lua, i);
        pack_value(&out, lua, 0);
    }
    lua_pushlstring(lua, (const char *)script->scratch.data, script->scratch.size);
    return 1;
}

/* --- back */

struct packed {
    lua_State *lua;
    struct reader in;
    int level;
};

static void packed_push(struct packed *packed);

static void packed_push_text(struct packed *packed, size_t size)
{
    struct slice text = read_slice(&packed->in, size);

    lua_pushlstring(packed->lua, text.data ? (const char *)text.data : "", text.size);
}

static void packed_push_table(struct packed *packed, size_t count, bool is_map)
{
    if (++packed->level > SCRIPT_LEVELS_MAX || !lua_checkstack(packed->lua, 4))
        luaL_error(packed->lua, "Bad data format in input.");
    lua_newtable(packed->lua);
    for (size_t i = 1; i <= count && !packed->in.is_bad; i++) {
        script_work(script_of(packed->lua), 3);
        packed_push(packed);
        if (!is_map) {
            lua_rawseti(packed->lua, -2, (int)i);
            continue;
        }
        packed_push(packed);
        if (lua_isnil(packed->lua, -2) ||
            (lua_type(packed->lua, -2) == LUA_TNUMBER && isnan(lua_tonumber(packed->lua, -2))))
            luaL_error(packed->lua, "table index is nil or NaN");
        lua_rawset(packed->lua, -3);
    }
    packed->level--;
}

/* A number of 1, 2, 4 or 8 bytes. */
static uint64_t packed_read(struct packed *packed, unsigned power)
{
    switch (power & 3) {
    case 0:
        return read_u8(&packed->in);
    case 1:
        return read_u16(&packed->in);
    case 2:
        return read_u32(&packed->in);
    default:
        return read_u64(&packed->in);
    }
}

static void packed_push_signed(struct packed *packed, unsigned power)
{
    unsigned unused = 64 - (8u << power);

    lua_pushnumber(packed->lua,
                   (double)((int64_t)(packed_read(packed, power) << unused) >> unused));
}

static double packed_number(struct packed *packed, size_t size)
{
    uint32_t narrow_bits = size == 4 ? read_u32(&packed->in) : 0;
    uint64_t bits = size == 8 ? read_u64(&packed->in) : 0;
    float narrow;
    double number;

    memcpy(&narrow, &narrow_bits, sizeof narrow);
    memcpy(&number, &bits, sizeof number);
    return size == 4 ? narrow : number;
}

/* One of the kinds from 0xC0 to 0xDF. */
static void packed_push_long(struct packed *packed, uint8_t kind)
{
    if (kind == 0xC0)
        lua_pushnil(packed->lua);
    else if (kind == 0xC2 || kind == 0xC3)
        lua_pushboolean(packed->lua, kind & 1);
    else if (kind == 0xCA)
        lua_pushnumber(packed->lua, packed_number(packed, 4));
    else if (kind == 0xCB)
        lua_pushnumber(packed->lua, packed_number(packed, 8));
    else if (kind >= 0xCC && kind <= 0xCF)
        lua_pushnumber(packed->lua, (double)packed_read(packed, kind - 0xCCu));
    else if (kind >= 0xD0 && kind <= 0xD3)
        packed_push_signed(packed, kind - 0xD0u);
    else if (kind >= 0xD9 && kind <= 0xDB)
        packed_push_text(packed, packed_read(packed, kind - 0xD9u));
    else if (kind >= 0xDC)
        packed_push_table(packed, packed_read(packed, 1 + (kind & 1u)), kind >= 0xDE);
    else
        luaL_error(packed->lua, "Bad data format in input.");
}

/* Pushes one value, whatever is there. */
static void packed_push(struct packed *packed)
{
    uint8_t kind = read_u8(&packed->in);

    if (kind < 0x80)
        lua_pushnumber(packed->lua, kind);
    else if (kind >= 0xE0)
        lua_pushnumber(packed->lua, (double)kind - 256);
    else if (kind < 0xA0)
        packed_push_table(packed, kind & 15, kind < 0x90);
    else if (kind < 0xC0)
        packed_push_text(packed, kind & 31);
    else
        packed_push_long(packed, kind);
}

/* At most `limit` values from `offset` on; 0: all. `has_end`: the first result is where it stopped,
 * -1 at the end. */
static int pack_read(lua_State *lua, int limit, int offset, bool has_end)
{
    struct packed packed = {.lua = lua};
    size_t size;
    const char *data = luaL_checklstring(lua, 1, &size);
    int count = 0;

    if (offset < 0 || limit < 0)
        return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                          offset, (int)size);
    if ((size_t)offset > size)
        return luaL_error(lua, "Start offset %d greater than input length %d.", offset, (int)size);
    packed.in = reader_over(slice_of(data, size));
    packed.in.at = (size_t)offset;
    for (; packed.in.at < size && (limit == 0 || count < limit); count++) {
        luaL_checkstack(lua, 4, "in function cmsgpack.unpack");
        packed_push(&packed);
        if (packed.in.is_bad)
            return luaL_error(lua, "Missing bytes in input.");
    }
    if (has_end) {
        lua_pushinteger(lua, packed.in.at == size ? -1 : (lua_Integer)packed.in.at);
        lua_insert(lua, -count - 1);
    }
    return count + has_end;
}

static int pack_unpack(lua_State *lua)
{
    return pack_read(lua, 0, 0, false);
}

static int pack_unpack_one(lua_State *lua)
{
    return pack_read(lua, 1, luaL_optint(lua, 2, 0), true);
}

static int pack_unpack_limit(lua_State *lua)
{
    int limit = luaL_checkint(lua, 2);

    return pack_read(lua, limit, luaL_optint(lua, 3, 0), limit != 0);
}

int script_open_msgpack(lua_State *lua)
{
    static const luaL_Reg FUNCTIONS[] = {
        {"pack", pack_pack},
        {"unpack", pack_unpack},
        {"unpack_one", pack_unpack_one},
        {"unpack_limit", pack_unpack_limit},
        {NULL, NULL},
    };

    luaL_register(lua, "cmsgpack", FUNCTIONS);
    lua_pushliteral(lua, "cmsgpack");
    lua_setfield(lua, -2, "_NAME");
    lua_pushliteral(lua, "lua-cmsgpack 0.4.0");
    lua_setfield(lua, -2, "_VERSION");
    return 0;
}
