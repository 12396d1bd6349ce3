/* wire_check.c: reads the subset of MessagePack that peers use.
 *
 * Unlike the unpacker of msgpack-c, which first allocates memory for the stated count (five bytes
 * make it ask for 8 GiB), this reader allocates nothing. Every number must have its shortest form,
 * so that a value has only one encoding.
 *
 *   00..7f  cc cd ce cf   unsigned integer      80..8f  de   map
 *   c4 c5 c6              byte string           90..9f  dc   array */
#include "wire_check.h"

/* Reads a number of 1 << power bytes, which must not fit in fewer. One byte needs `least`. */
static uint64_t wire_number_take(struct reader *in, unsigned power, uint64_t least)
{
    uint64_t value = power == 0   ? read_u8(in)
                     : power == 1 ? read_u16(in)
                     : power == 2 ? read_u32(in)
                                  : read_u64(in);

    in->is_bad |= value < (power == 0 ? least : (uint64_t)1 << (8u << (power - 1)));
    return value;
}

bool wire_token_read(struct reader *in, struct wire_token *token)
{
    uint8_t head = read_u8(in);

    *token = (struct wire_token){WIRE_TOKEN_UNSIGNED, head, SLICE_NONE};
    if (head >= 0x80 && head <= 0x9f) {
        token->kind = head < 0x90 ? WIRE_TOKEN_MAP : WIRE_TOKEN_ARRAY;
        token->value = head & 0x0fu;
    } else if (head == 0xdc || head == 0xde) {
        token->kind = head == 0xde ? WIRE_TOKEN_MAP : WIRE_TOKEN_ARRAY;
        token->value = read_u16(in);
        in->is_bad |= token->value < 0x10;
    } else if (head >= 0xc4 && head <= 0xc6) {
        token->kind = WIRE_TOKEN_BYTES;
        token->value = wire_number_take(in, head - 0xc4u, 0);
        token->body = read_slice(in, (size_t)token->value);
    } else if (head >= 0xcc && head <= 0xcf) {
        token->value = wire_number_take(in, head - 0xccu, 0x80);
    } else if (head > 0x7f) {
        in->is_bad = true;
    }
    return !in->is_bad;
}
