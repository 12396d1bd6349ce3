/* script_bit.c: the table `bit`: arithmetic on 32 bits. A number counts modulo 2^32, and results
 * are signed. */
#include "script_room.h"
#include <math.h>

static uint32_t bit_of(lua_State *lua, int at)
{
    double number = luaL_checknumber(lua, at), rest = fmod(nearbyint(number), 4294967296.0);

    return isfinite(rest) ? (uint32_t)(int64_t)rest : 0;
}

static int bit_push(lua_State *lua, uint32_t bits)
{
    lua_pushnumber(lua, (double)(int32_t)bits);
    return 1;
}

static int bit_tobit(lua_State *lua)
{
    return bit_push(lua, bit_of(lua, 1));
}

static int bit_bnot(lua_State *lua)
{
    return bit_push(lua, ~bit_of(lua, 1));
}

static int bit_band(lua_State *lua)
{
    uint32_t bits = bit_of(lua, 1);

    for (int i = lua_gettop(lua); i > 1; i--)
        bits &= bit_of(lua, i);
    return bit_push(lua, bits);
}

static int bit_bor(lua_State *lua)
{
    uint32_t bits = bit_of(lua, 1);

    for (int i = lua_gettop(lua); i > 1; i--)
        bits |= bit_of(lua, i);
    return bit_push(lua, bits);
}

static int bit_bxor(lua_State *lua)
{
    uint32_t bits = bit_of(lua, 1);

    for (int i = lua_gettop(lua); i > 1; i--)
        bits ^= bit_of(lua, i);
    return bit_push(lua, bits);
}

static int bit_lshift(lua_State *lua)
{
    return bit_push(lua, bit_of(lua, 1) << (bit_of(lua, 2) & 31));
}

static int bit_rshift(lua_State *lua)
{
    return bit_push(lua, bit_of(lua, 1) >> (bit_of(lua, 2) & 31));
}

static int bit_arshift(lua_State *lua)
{
    return bit_push(lua, (uint32_t)((int32_t)bit_of(lua, 1) >> (bit_of(lua, 2) & 31)));
}

static int bit_turn(lua_State *lua, uint32_t bits, uint32_t by)
{
    return bit_push(lua, bits << (by & 31) | bits >> (-by & 31));
}

static int bit_rol(lua_State *lua)
{
    return bit_turn(lua, bit_of(lua, 1), bit_of(lua, 2));
}

static int bit_ror(lua_State *lua)
{
    return bit_turn(lua, bit_of(lua, 1), -bit_of(lua, 2));
}

static int bit_bswap(lua_State *lua)
{
    return bit_push(lua, __builtin_bswap32(bit_of(lua, 1)));
}

/* So many digits from the right; below 0: capitals. */
static int bit_tohex(lua_State *lua)
{
    uint32_t bits = bit_of(lua, 1);
    int32_t count = lua_isnone(lua, 2) ? 8 : (int32_t)bit_of(lua, 2);
    const char *digits = count < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
    char text[8];

    count = count < -8 || count > 8 ? 8 : count < 0 ? -count : count;
    for (int32_t i = count; i > 0; i--, bits >>= 4)
        text[i - 1] = digits[bits & 15];
    lua_pushlstring(lua, text, (size_t)count);
    return 1;
}

int script_open_bit(lua_State *lua)
{
    static const luaL_Reg FUNCTIONS[] = {
        {"tobit", bit_tobit},   {"bnot", bit_bnot},       {"band", bit_band},
        {"bor", bit_bor},       {"bxor", bit_bxor},       {"lshift", bit_lshift},
        {"rshift", bit_rshift}, {"arshift", bit_arshift}, {"rol", bit_rol},
        {"ror", bit_ror},       {"bswap", bit_bswap},     {"tohex", bit_tohex},
        {NULL, NULL},
    };

    luaL_register(lua, "bit", FUNCTIONS);
    return 0;
}
