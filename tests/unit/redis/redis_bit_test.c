/* redis_bit_test.c: bits of a string, as redis-server counts them. */
#include "redis_call.h"

TEST(test_one_bit)
{
    call_new();
    SAYS("GETBIT b 7", ":0");
    SAYS("SETBIT b 7 1", ":0");
    SAYS("SETBIT b 7 0", ":1");
    SAYS("SETBIT b 17 0", ":0"); /* it makes room all the same */
    SAYS("STRLEN b", ":3");
    SAYS("SETBIT b 1 1", ":0");
    SAYS("GETBIT b 1", ":1");
    SAYS("GETBIT b 999999", ":0");
    SAYS("SETBIT b 1 2", "-ERR bit is not an integer or out of range");
    SAYS("GETBIT b -1", "-ERR bit offset is not an integer or out of range");
    SAYS("SETBIT b 4294967296 1", "-ERR bit offset is not an integer or out of range");
    SAYS("SETBIT b 4294967295 1", "-ERR string exceeds maximum allowed size (64 MiB)");
}

TEST(test_counting)
{
    call_new();
    SAYS("BITCOUNT b", ":0");
    SAYS("SET b foobar", "+OK");
    SAYS("BITCOUNT b", ":26");
    SAYS("BITCOUNT b 0 0", ":4");
    SAYS("BITCOUNT b 1 -1 BYTE", ":22");
    SAYS("BITCOUNT b 5 30 BIT", ":17");
    SAYS("BITCOUNT b 3 1", ":0");
    SAYS("BITCOUNT b 0", ":26");
    SAYS("BITCOUNT b 0 1 x", "-ERR syntax error");
    SAYS("BITCOUNT b -1 -3 bit", ":0");
    SAYS("BITCOUNT b -1 -3 x", "-ERR syntax error");
}

TEST(test_finding)
{
    const struct slice ones[] = {slice_text("SET"), slice_text("b"), slice_of("\xff\xf0\x00", 3)};
    const struct slice full[] = {slice_text("SET"), slice_text("b"), slice_of("\xff\xff", 2)};

    call_new();
    SAYS("BITPOS b 0", ":0");
    SAYS("BITPOS b 1", ":-1");
    (void)call_bytes(ones, 3);
    SAYS("BITPOS b 0", ":12");
    SAYS("BITPOS b 1 2", ":-1");
    SAYS("BITPOS b 0 13 -1 BIT", ":13");
    SAYS("BITPOS b 1 -2 -1", ":8");
    SAYS("BITPOS b 2", "-ERR The bit argument must be 1 or 0.");
    (void)call_bytes(full, 3);
    SAYS("BITPOS b 0", ":16"); /* zeros follow */
    SAYS("BITPOS b 0 0 -1", ":-1");
}

TEST(test_numbers_of_bits)
{
    call_new();
    SAYS("BITFIELD b INCRBY i5 100 1 GET u4 0", "*2 :1 :0");
    SAYS("BITFIELD b SET u8 #1 300 GET u8 8", "*2 :0 :44");
    SAYS("BITFIELD b OVERFLOW SAT SET u8 8 -1 GET u8 8 INCRBY i8 8 -500", "*3 :44 :255 :-128");
    SAYS("BITFIELD b OVERFLOW FAIL INCRBY u2 0 4 OVERFLOW WRAP INCRBY u2 0 5", "*2 $-1 :1");
    SAYS("BITFIELD b SET i64 0 -1 INCRBY i64 0 -9223372036854775808 GET u63 0",
         "*3 :4647714815446351872 :9223372036854775807 :4611686018427387903");
    SAYS("BITFIELD_RO b GET u1 0", "*1 :0");
    SAYS("BITFIELD_RO b SET u1 0 1", "-ERR BITFIELD_RO only supports the GET subcommand");
    SAYS("BITFIELD b GET u64 0", "-ERR Invalid bitfield type. Use something like i16 u8. Note that "
                                 "u64 is not supported but i64 is.");
    SAYS("BITFIELD b OVERFLOW x", "-ERR Invalid OVERFLOW type specified");
    SAYS("BITFIELD b GET u8", "-ERR syntax error");
}

TEST(test_bitcount_without_an_end)
{
    call_new();
    SAYS("bitcount k x", "-ERR value is not an integer or out of range");
    SAYS("set k foobar", "+OK");
    SAYS("bitcount k 1", ":22");
    SAYS("bitcount k -1", ":4");
}

TEST(test_the_unit_is_checked_before_the_end)
{
    call_new();
    SAYS("bitpos k 0 1 x y", "-ERR syntax error");
}
