/* edge_msgpack.c: msgpack at the door: whatever is JSON to this room may come and leave as msgpack.
 *
 *   request   msgpack --> JSON text --> the parser every body goes through
 *   reply     json_t  --> msgpack
 *
 * On the way in nothing is allocated for what a length claims: values are spelled one after the
 * other, and containers that are open are counted. So the bounds of JSON hold for both. */
#include <msgpack/pack.h>
#include "edge_text.h"

bool edge_msgpack_is_named(struct slice types)
{
    const uint8_t *packed = types.size ? memmem(types.data, types.size, "msgpack", 7) : NULL;
    const uint8_t *json = types.size ? memmem(types.data, types.size, "json", 4) : NULL;

    return packed && (!json || packed < json);
}

/* --- in */

struct unpacking {
    struct reader in;
    struct edge_out out;
    unsigned depth;
    struct {
        uint64_t left; /* values to come; of a map, names count as well */
        bool is_map, is_begun;
    } open[EDGE_JSON_DEPTH_MAX];
};

static bool unpack_open(struct unpacking *to, uint64_t count, bool is_map)
{
    if (to->depth == EDGE_JSON_DEPTH_MAX || count > reader_left(&to->in))
        return false; /* a value has a byte at least */
    to->open[to->depth].left = is_map ? 2 * count : count;
    to->open[to->depth].is_map = is_map;
    to->open[to->depth++].is_begun = false;
    edge_put_char(&to->out, is_map ? '{' : '[');
    return true;
}

static bool unpack_text(struct unpacking *to, uint64_t size)
{
    struct slice text = read_slice(&to->in, size);
    size_t from = 0;

    if (to->in.is_bad)
        return false;
    EDGE_PUT(&to->out, "\"");
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];

        if (c >= 0x20 && c != '"' && c != '\\')
            continue;
        edge_put(&to->out, text.data + from, i - from);
        EDGE_PUT(&to->out, "\\u00");
        edge_put_hex(&to->out, &c, 1);
        from = i + 1;
    }
    edge_put(&to->out, text.data + from, text.size - from);
    EDGE_PUT(&to->out, "\"");
    return true;
}

static bool unpack_signed(struct unpacking *to, uint64_t bits, unsigned size)
{
    uint64_t sign = UINT64_C(1) << (8 * size - 1);

    if (bits & sign) {
        EDGE_PUT(&to->out, "-");
        bits = (sign << 1) - bits; /* of 8 bytes: 2^64 is 0 */
    }
    edge_put_number(&to->out, bits);
    return true;
}

/* A binary64 in decimal, exactly: its fraction has at most 60 digits. Nothing in the API takes
 * numbers closer to 0 than 1/256 or beyond 2^53. */
static bool unpack_real(struct unpacking *to, uint64_t bits)
{
    unsigned exponent = bits >> 52 & 0x7ff, shift = 1023 + 52 - exponent;
    uint64_t number = (bits & ((UINT64_C(1) << 52) - 1)) | UINT64_C(1) << 52, part;

    if (bits << 1 == 0) {
        EDGE_PUT(&to->out, "0.0");
        return true;
    }
    if (exponent > 1023 + 52 || shift > 60)
        return false;
    if (bits >> 63)
        EDGE_PUT(&to->out, "-");
    edge_put_number(&to->out, number >> shift);
    EDGE_PUT(&to->out, ".");
    part = number & ((UINT64_C(1) << shift) - 1);
    do {
        part *= 10;
        edge_put_digits(&to->out, part >> shift, 1);
        part &= (UINT64_C(1) << shift) - 1;
    } while (part);
    return true;
}

/* Makes a binary64 of a binary32. */
static uint64_t unpack_wider(uint64_t bits)
{
    uint64_t rest = bits & 0x7fffffff;

    return (bits >> 31) << 63 | (rest ? (rest << 29) + (UINT64_C(896) << 52) : 0);
}

static uint64_t unpack_number(struct reader *in, unsigned size)
{
    uint64_t number = 0;

    for (unsigned i = 0; i < size; i++)
        number = number << 8 | read_u8(in);
    return number;
}

/* The kinds with a byte of their own (github.com/msgpack/msgpack/blob/master/spec.md). Binary and
 * extension types have no meaning in JSON. */
static bool unpack_marked(struct unpacking *to, unsigned mark)
{
    unsigned size = 1u << (mark & 3);

    switch (mark) {
    case 0xc0:
        EDGE_PUT(&to->out, "null");
        return true;
    case 0xc2:
        EDGE_PUT(&to->out, "false");
        return true;
    case 0xc3:
        EDGE_PUT(&to->out, "true");
        return true;
    case 0xca:
        return unpack_real(to, unpack_wider(unpack_number(&to->in, 4)));
    case 0xcb:
        return unpack_real(to, unpack_number(&to->in, 8));
    case 0xcc:
    case 0xcd:
    case 0xce:
    case 0xcf:
        edge_put_number(&to->out, unpack_number(&to->in, size));
        return true;
    case 0xd0:
    case 0xd1:
    case 0xd2:
    case 0xd3:
        return unpack_signed(to, unpack_number(&to->in, size), size);
    case 0xd9:
    case 0xda:
    case 0xdb:
        return unpack_text(to, unpack_number(&to->in, size / 2));
    case 0xdc:
    case 0xdd:
        return unpack_open(to, unpack_number(&to->in, 2 * size), false);
    case 0xde:
    case 0xdf:
        return unpack_open(to, unpack_number(&to->in, size / 2), true);
    default:
        return false;
    }
}

static bool unpack_value(struct unpacking *to, unsigned mark)
{
    if (mark < 0x80 || mark >= 0xe0)
        return unpack_signed(to, mark, 1);
    if (mark < 0xa0)
        return unpack_open(to, mark & 15, mark < 0x90);
    return mark < 0xc0 ? unpack_text(to, mark & 31) : unpack_marked(to, mark);
}

/* Writes what stands before the next value, and tells whether it may be there. */
static bool unpack_part(struct unpacking *to, unsigned mark)
{
    unsigned at = to->depth - 1;
    bool is_name, is_text = (mark >= 0xa0 && mark < 0xc0) || (mark >= 0xd9 && mark <= 0xdb);

    if (to->depth == 0)
        return true;
    is_name = to->open[at].is_map && to->open[at].left % 2 == 0;
    if (to->open[at].is_begun)
        edge_put_char(&to->out, to->open[at].is_map && !is_name ? ':' : ',');
    to->open[at].is_begun = true;
    to->open[at].left--;
    return is_text || !is_name;
}

enum status edge_msgpack_read(struct slice packed, struct buffer *text)
{
    struct unpacking to = {.in = reader_over(packed)};

    edge_out_begin(&to.out, text, packed.size + 64);
    do {
        unsigned mark = read_u8(&to.in);

        if (to.in.is_bad || !unpack_part(&to, mark) || !unpack_value(&to, mark) || to.in.is_bad)
            return STATUS_BAD;
        while (to.depth > 0 && to.open[to.depth - 1].left == 0)
            edge_put_char(&to.out, to.open[--to.depth].is_map ? '}' : ']');
    } while (to.depth > 0 && !to.out.is_full);
    if (!edge_out_end(&to.out, 0))
        return STATUS_TOO_LARGE;
    return reader_is_done(&to.in) ? STATUS_OK : STATUS_BAD;
}

/* --- out */

static int pack_append(void *context, const char *bytes, size_t size)
{
    edge_put(context, bytes, size);
    return 0;
}

static void pack_text(msgpack_packer *packer, const char *text, size_t size)
{
    (void)msgpack_pack_str(packer, size);
    (void)msgpack_pack_str_body(packer, text, size);
}

/* Documents of ours are at most as deep as those we take. */
static void pack_value(msgpack_packer *packer, const json_t *json)
{
    const char *name;
    json_t *value;
    size_t i;

    switch (json_typeof(json)) {
    case JSON_OBJECT:
        (void)msgpack_pack_map(packer, json_object_size(json));
        json_object_foreach ((json_t *)(uintptr_t)json, name, value) {
            pack_text(packer, name, strlen(name));
            pack_value(packer, value);
        }
        break;
    case JSON_ARRAY:
        (void)msgpack_pack_array(packer, json_array_size(json));
        json_array_foreach (json, i, value)
            pack_value(packer, value);
        break;
    case JSON_STRING:
        pack_text(packer, json_string_value(json), json_string_length(json));
        break;
    case JSON_INTEGER:
        (void)msgpack_pack_int64(packer, json_integer_value(json));
        break;
    case JSON_REAL:
        (void)msgpack_pack_double(packer, json_real_value(json));
        break;
    case JSON_TRUE:
        (void)msgpack_pack_true(packer);
        break;
    case JSON_FALSE:
        (void)msgpack_pack_false(packer);
        break;
    case JSON_NULL:
        (void)msgpack_pack_nil(packer);
        break;
    }
}

bool edge_msgpack_dump(struct buffer *into, const json_t *body)
{
    struct edge_out out;
    msgpack_packer packer;

    if (!body)
        return false;
    edge_out_begin(&out, into, 1024);
    msgpack_packer_init(&packer, &out, pack_append);
    pack_value(&packer, body);
    return edge_out_end(&out, 0);
}
