/* script_json_read.c: cjson.decode. It reads a little more than JSON: numbers in hexadecimal, inf
 * and nan, unless the script has switched that off. Errors have the words that Redis has. */
#include "script_room.h"
#include "text.h"
#include <stdlib.h>

struct json_text {
    lua_State *lua;
    struct script *script;
    struct slice all; /* a zero byte follows */
    size_t at;        /* behind the present part */
    size_t begins;    /* where that begins */
    char kind;        /* its first character; n: a number, t, f, 0: null; E: the end; !: a fault */
    const char *fault;
    double number;
    int level;
};

static const char *json_kind_name(const struct json_text *text)
{
    switch (text->kind) {
    case '{':
        return "T_OBJ_BEGIN";
    case '}':
        return "T_OBJ_END";
    case '[':
        return "T_ARR_BEGIN";
    case ']':
        return "T_ARR_END";
    case '"':
        return "T_STRING";
    case 'n':
        return "T_NUMBER";
    case 't':
    case 'f':
        return "T_BOOLEAN";
    case '0':
        return "T_NULL";
    case ':':
        return "T_COLON";
    case ',':
        return "T_COMMA";
    case 'E':
        return "T_END";
    default:
        return text->fault;
    }
}

static void json_wanted(const struct json_text *text, const char *wanted)
{
    luaL_error(text->lua, "Expected %s but found %s at character %d", wanted, json_kind_name(text),
               (int)text->begins + 1);
}

static void json_fault(struct json_text *text, size_t at, const char *fault)
{
    text->kind = '!';
    text->begins = at;
    text->fault = fault;
}

/* --- texts */

/* Four hexadecimal digits; -1: there are none. */
static int32_t json_hex(const struct json_text *text, size_t at)
{
    int32_t value = 0;

    for (size_t i = at; i < at + 4; i++) {
        int digit = i < text->all.size ? text_hex_digit(text->all.data[i]) : -1;

        if (digit < 0)
            return -1;
        value = value * 16 + digit;
    }
    return value;
}

static void json_put_character(struct json_text *text, uint32_t code)
{
    struct script_text *out = &text->script->scratch;
    unsigned more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    static const uint8_t FIRST[] = {0, 0xC0, 0xE0, 0xF0};

    script_put_byte(text->script, out, (uint8_t)(FIRST[more] | code >> 6 * more));
    while (more-- > 0)
        script_put_byte(text->script, out, (uint8_t)(0x80 | (code >> 6 * more & 0x3F)));
}

/* \u, perhaps twice; returns its size, 0: it is none. */
static size_t json_read_code(struct json_text *text, size_t at)
{
    int32_t code = json_hex(text, at + 2), low;

    if (code < 0 || (code & 0xF800) != 0xD800) {
        if (code >= 0)
            json_put_character(text, (uint32_t)code);
        return code < 0 ? 0 : 6;
    }
    if (code >= 0xDC00 || at + 7 >= text->all.size || text->all.data[at + 6] != '\\' ||
        text->all.data[at + 7] != 'u')
        return 0;
    low = json_hex(text, at + 8);
    if (low < 0xDC00 || low > 0xDFFF)
        return 0;
    json_put_character(text, 0x10000u + (((uint32_t)code & 0x3FF) << 10 | ((uint32_t)low & 0x3FF)));
    return 12;
}

/* Pushes it. */
static void json_read_text(struct json_text *text)
{
    static const char LETTERS[] = "bfnrt\"\\/", MEANT[] = "\b\f\n\r\t\"\\/";
    struct script_text *out = &text->script->scratch;
    size_t at = text->begins + 1;

    out->size = 0;
    while (at < text->all.size && text->all.data[at] != '"') {
        size_t from = at;
        char letter;
        const char *found;

        while (at < text->all.size && text->all.data[at] != '"' && text->all.data[at] != '\\')
            if (++at % 16 == 0)
                script_work(text->script, 2);
        script_put(text->script, out, slice_of(text->all.data + from, at - from));
        if (at == text->all.size || text->all.data[at] == '"')
            break;
        letter = (char)text->all.data[at + 1];
        found = letter ? strchr(LETTERS, letter) : NULL;
        if (found) {
            script_put_byte(text->script, out, (uint8_t)MEANT[found - LETTERS]);
            at += 2;
        } else {
            size_t size = letter == 'u' ? json_read_code(text, at) : 0;

            if (size == 0) {
                json_fault(text, at,
                           letter == 'u' ? "invalid unicode escape code" : "invalid escape code");
                return;
            }
            at += size;
        }
    }
    if (at == text->all.size) {
        json_fault(text, at, "unexpected end of string");
        return;
    }
    text->at = at + 1;
    text->kind = '"';
    lua_pushlstring(text->lua, (const char *)out->data, out->size);
}

/* --- everything else */

/* What strtod reads and JSON has not. */
static bool json_is_invalid_number(const char *at)
{
    if (*at == '+')
        return true;
    at += *at == '-';
    if (*at == '0')
        return (at[1] | 0x20) == 'x' || (at[1] >= '0' && at[1] <= '9');
    return strncasecmp(at, "inf", 3) == 0 || strncasecmp(at, "nan", 3) == 0;
}

static void json_read_number(struct json_text *text)
{
    const char *from = (const char *)text->all.data + text->begins;
    char *end;

    text->number = strtod(from, &end);
    script_work(text->script, 6 + (uint64_t)(end - from) / 4);
    if (end == from) {
        json_fault(text, text->begins, "invalid number");
        return;
    }
    text->kind = 'n';
    text->at = text->begins + (size_t)(end - from);
}

static bool json_read_word(struct json_text *text, const char *word, char kind)
{
    size_t size = strlen(word);

    if (strncmp((const char *)text->all.data + text->begins, word, size) != 0)
        return false;
    text->kind = kind;
    text->at = text->begins + size;
    return true;
}

/* Reads the next part; a text is pushed. */
static void json_next(struct json_text *text)
{
    const char *here;
    bool is_invalid;

    while (text->at < text->all.size && strchr(" \t\r\n", text->all.data[text->at]) &&
           text->all.data[text->at]) {
        script_work(text->script, 1);
        text->at++;
    }
    script_work(text->script, 3);
    text->begins = text->at;
    here = (const char *)text->all.data + text->at;
    is_invalid = json_is_invalid_number(here);
    if (text->at == text->all.size) {
        text->kind = 'E';
    } else if (*here && strchr("{}[]:,", *here)) {
        text->kind = *here;
        text->at++;
    } else if (*here == '"') {
        json_read_text(text);
    } else if (*here == '-' || (*here >= '0' && *here <= '9')) {
        if (is_invalid && !text->script->json.is_invalid_read)
            json_fault(text, text->begins, "invalid number");
        else
            json_read_number(text);
    } else if (!json_read_word(text, "true", 't') && !json_read_word(text, "false", 'f') &&
               !json_read_word(text, "null", '0')) {
        if (is_invalid && text->script->json.is_invalid_read)
            json_read_number(text);
        else
            json_fault(text, text->begins, "invalid token");
    }
}

static void json_push_value(struct json_text *text);

static void json_deeper(struct json_text *text)
{
    int level = ++text->level;

    if (level > text->script->json.decode_levels || level > SCRIPT_LEVELS_MAX ||
        !lua_checkstack(text->lua, 4))
        luaL_error(text->lua, "Found too many nested data structures (%d) at character %d", level,
                   (int)text->at);
    lua_newtable(text->lua);
}

static void json_push_object(struct json_text *text)
{
    json_deeper(text);
    json_next(text);
    while (text->kind != '}') {
        if (text->kind != '"')
            json_wanted(text, "object key string");
        json_next(text);
        if (text->kind != ':')
            json_wanted(text, "colon");
        json_next(text);
        json_push_value(text);
        lua_rawset(text->lua, -3);
        json_next(text);
        if (text->kind == '}')
            break;
        if (text->kind != ',')
            json_wanted(text, "comma or object end");
        json_next(text);
        if (text->kind == '}')
            json_wanted(text, "object key string");
    }
    text->level--;
}

static void json_push_array(struct json_text *text)
{
    json_deeper(text);
    json_next(text);
    for (int i = 1; text->kind != ']' || i > 1; i++) {
        json_push_value(text);
        lua_rawseti(text->lua, -2, i);
        json_next(text);
        if (text->kind == ']')
            break;
        if (text->kind != ',')
            json_wanted(text, "comma or array end");
        json_next(text);
    }
    text->level--;
}

/* The present part begins it; a text is there already. */
static void json_push_value(struct json_text *text)
{
    switch (text->kind) {
    case '"':
        break;
    case 'n':
        lua_pushnumber(text->lua, text->number);
        break;
    case 't':
    case 'f':
        lua_pushboolean(text->lua, text->kind == 't');
        break;
    case '0':
        lua_pushlightuserdata(text->lua, NULL);
        break;
    case '{':
        json_push_object(text);
        break;
    case '[':
        json_push_array(text);
        break;
    default:
        json_wanted(text, "value");
    }
}

int script_json_decode(lua_State *lua)
{
    struct json_text text = {.lua = lua, .script = script_of(lua)};
    size_t size;

    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    text.all.data = (const uint8_t *)luaL_checklstring(lua, 1, &size);
    text.all.size = size;
    if (size >= 2 && (!text.all.data[0] || !text.all.data[1]))
        return luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
    text.all.size = strlen((const char *)text.all.data); /* a zero byte ends it */
    json_next(&text);
    json_push_value(&text);
    json_next(&text);
    if (text.kind != 'E')
        json_wanted(&text, "the end");
    return 1;
}
