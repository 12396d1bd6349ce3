/* lua_fuzz.c: the codecs of Lua scripts. The first byte of the input selects how the rest is read:
 *
 *   j  JSON, compared with jansson, and taken through cjson and cmsgpack and back
 *   m  MessagePack, taken through cmsgpack and back, and compared with msgpack-c
 *   s  a line with a format of `struct`, and bytes that are unpacked, packed and unpacked again
 *   2  the reply to a command, converted to Lua and back in RESP2; `3` does so in RESP3
 *   l  a script, whose reply must be well-formed */
#include <jansson.h>
#include <math.h>
#include <msgpack.h>

#include "fuzz_words.h"
#include "script.h"

/* same() compares values as deep as cmsgpack packs them. Tables as keys have no equal. */
#define SAME                                                                                       \
    "local function same(a, b, depth) "                                                            \
    "  if type(a) ~= 'table' then return a == b or (a ~= a and b ~= b) or "                        \
    "    (a == cjson.null and b == nil) end "                                                      \
    "  if depth == 16 then return true end "                                                       \
    "  if type(b) ~= 'table' then return false end "                                               \
    "  for k, v in pairs(a) do "                                                                   \
    "    if type(k) ~= 'table' and not same(v, b[k], depth + 1) then return false end end "        \
    "  for k in pairs(b) do if type(k) ~= 'table' and a[k] == nil then return false end end "      \
    "  return true end "

/* Each of these scripts returns false if it cannot decode the input, and raises an error if a
 * property does not hold. */
static const char JSON[] = SAME "local ok, value = pcall(cjson.decode, ARGV[1]) "
                                "if not ok then return false end "
                                "assert(same(value, cmsgpack.unpack(cmsgpack.pack(value)), 0)) "
                                "cjson.encode_invalid_numbers('null') "
                                "return cjson.encode(value)";
static const char MSGPACK[] =
    SAME "local ok, _, value = pcall(cmsgpack.unpack_one, ARGV[1]) "
         "if not ok then return false end "
         "pcall(cjson.encode, value) "
         "local packed = cmsgpack.pack(value) "
         "local ok, again = pcall(cmsgpack.unpack, packed) "
         "assert(ok or again:find('index is nil')) " /* a key that is too deep becomes nil */
         "assert(not ok or same(value, again, 0)) "
         "return packed";
/* The size before c0 is not among the results, and 2^63 and 2^64 can only come from rounding. */
static const char STRUCT[] =
    SAME "local format = ARGV[1]:match('^%Z*') "
         "local values = {pcall(struct.unpack, format, ARGV[2])} "
         "if not table.remove(values, 1) or format:find('c0') then return false end "
         "local size = table.remove(values) - 1 "
         "for _, v in ipairs(values) do if v == 2^63 or v == 2^64 then return false end end "
         "local packed = struct.pack(format, unpack(values)) "
         "assert(#packed == size and (format:find('s') or struct.size(format) == size)) "
         "local again = {struct.unpack(format, packed)} "
         "assert(table.remove(again) == size + 1 and same(values, again, 0)) "
         "return packed";
static const char ECHO[] = "redis.setresp(ARGV[1] + 0) return redis.pcall('x')";

/* Runs a script to its end. Every command that it calls gets `reply`. */
static struct script *run(struct slice text, const struct slice args[2], struct slice reply)
{
    static struct script_code_cache *cache;
    struct script *script;

    cache = cache ? cache : script_code_cache_new(1u << 16);
    script = script_new(&(struct script_input){.text = text,
                                               .args = args,
                                               .arg_count = 2,
                                               .code_cache = cache,
                                               .is_resp3 = slice_equal(args[0], slice_text("3"))},
                        &(struct script_limits){.instructions = 200000, .memory = 4u << 20});
    ensure(script);
    for (enum script_state state = script_resume(script, SLICE_NONE); state == SCRIPT_CALLING;)
        state = script_resume(script, reply);
    ensure(fuzz_count_replies(script_reply(script)) == 1);
    return script;
}

/* Returns the string that one of the scripts above has returned, or an empty one. */
static struct slice encoded(const struct script *script)
{
    struct slice reply = script_reply(script);

    if (script_is_aborted(script))
        return SLICE_NONE;
    if (reply.data[0] == '-')
        fprintf(stderr, "%.*s", FUZZ_TEXT(reply));
    ensure(reply.data[0] != '-');
    (void)fuzz_cut(&reply, '\n');
    return slice_of(reply.data, reply.size > 0 ? reply.size - 2 : 0);
}

/* cjson writes 14 digits, and an empty array as an empty object. */
static bool json_is_same(json_t *a, json_t *b)
{
    bool is_same =
        json_array_size(a) == json_array_size(b) && json_object_size(a) == json_object_size(b);
    const char *key;
    json_t *value;

    if (json_is_real(a))
        return json_is_real(b) &&
               fabs(json_real_value(a) - json_real_value(b)) <= 1e-13 * fabs(json_real_value(a));
    if (!json_is_array(a) && !json_is_object(a))
        return json_equal(a, b);
    for (size_t i = 0; i < json_array_size(a); i++)
        is_same = is_same && json_is_same(json_array_get(a, i), json_array_get(b, i));
    json_object_foreach (a, key, value)
        is_same = is_same && json_is_same(value, json_object_get(b, key));
    return is_same && (json_is_array(b) || json_is_object(b));
}

static json_t *json_read(struct slice text)
{
    return json_loadb((const char *)text.data, text.size,
                      JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
}

static void fuzz_json(struct slice text)
{
    struct script *script = run(slice_text(JSON), (struct slice[2]){text}, SLICE_NONE);
    json_t *ours = json_read(encoded(script)), *theirs = json_read(text);

    /* jansson skips some zero bytes, nests deeper than cjson, and refuses 1.7976931348623e309. */
    if (theirs && !memchr(text.data, 0, text.size) && text.size < 2000 &&
        !script_is_aborted(script) && !fuzz_find(encoded(script), "e+308"))
        ensure(json_is_same(theirs, ours));
    json_decref(ours);
    json_decref(theirs);
    script_delete(script);
}

/* The input is not given to msgpack-c, which allocates whatever a length claims. */
static void fuzz_msgpack(struct slice bytes)
{
    struct script *script = run(slice_text(MSGPACK), (struct slice[2]){bytes}, SLICE_NONE);
    struct slice packed = encoded(script);
    msgpack_unpacked object;
    size_t used = 0;

    msgpack_unpacked_init(&object);
    if (packed.size > 0)
        ensure(msgpack_unpack_next(&object, (const char *)packed.data, packed.size, &used) ==
               MSGPACK_UNPACK_SUCCESS);
    ensure(used == packed.size);
    msgpack_unpacked_destroy(&object);
    script_delete(script);
}

/* A second conversion changes nothing, except for the order within maps and sets. */
static void fuzz_reply(const char *version, struct slice reply)
{
    const struct slice args[2] = {slice_text(version)};
    struct script *first = run(slice_text(ECHO), args, reply);
    struct script *second = run(slice_text(ECHO), args, script_reply(first));
    struct slice once = script_reply(first), twice = script_reply(second);

    if (once.data[0] != '-' && !script_is_aborted(second))
        ensure(fuzz_find(once, "%") || fuzz_find(once, "~") ? once.size == twice.size
                                                            : slice_equal(once, twice));
    script_delete(first);
    script_delete(second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice input = fuzz_after(slice_of(data, size), 1), args[2] = {slice_text("3")};
    uint8_t kind = size > 0 ? data[0] : 0;
    struct script *script = NULL;

    json_object_seed(1);
    if (kind == 'j') {
        fuzz_json(input);
    } else if (kind == 'm') {
        fuzz_msgpack(input);
    } else if (kind == '2' || kind == '3') {
        fuzz_reply(kind == '2' ? "2" : "3", input);
    } else if (kind == 's') {
        args[0] = fuzz_cut(&input, '\n');
        args[1] = input;
        script = run(slice_text(STRUCT), args, SLICE_NONE);
        (void)encoded(script);
    } else if (kind == 'l') {
        args[0].size = size % 2;
        script = run(input, args, slice_text("*2\r\n$1\r\na\r\n:1\r\n"));
    }
    script_delete(script);
    return 0;
}
