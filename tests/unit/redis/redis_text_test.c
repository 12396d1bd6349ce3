/* redis_text_test.c: what BITOP and LCS are made of. */
#include "redis_call.h"

TEST(test_bits)
{
    call_new();
    SAYS("BITJOINED k and abc ab", "$3 ab"); /* and a zero, where this text ends */
    SAYS("BITJOINED k or a b", "$1 c");
    SAYS("BITJOINED k xor abc '' ABC", "$3    ");
    SAYS("BITJOINED k or ''", "$0 ");
    assert_int_equal((uint8_t)call("BITJOINED k not a")[3], (uint8_t)~'a');
}

TEST(test_common)
{
    call_new();
    SAYS("LCSOF k ohmytext mynewtext", "$6 mytext");
    SAYS("LCSOF k ohmytext mynewtext LEN", ":6");
    SAYS("LCSOF k ohmytext mynewtext IDX",
         "*4 $7 matches *2 *2 *2 :4 :7 *2 :5 :8 *2 *2 :2 :3 *2 :0 :1 $3 len :6");
    SAYS("LCSOF k ohmytext mynewtext IDX MINMATCHLEN 4 WITHMATCHLEN",
         "*4 $7 matches *1 *3 *2 :4 :7 *2 :5 :8 :4 $3 len :6");
    SAYS("LCSOF k abc xyz", "$0 ");
    SAYS("LCSOF k '' xyz IDX", "*4 $7 matches *0 $3 len :0");
    SAYS("LCSOF k a b IDX LEN",
         "-ERR If you want both the length and indexes, please just use IDX.");
    SAYS("LCSOF k a b MINMATCHLEN", "-ERR syntax error");
    SAYS("LCSOF k a b MINMATCHLEN x", "-ERR value is not an integer or out of range");
}

TEST(test_too_long)
{
    static uint8_t text[10000];
    const struct slice long_one = slice_of(text, sizeof text);
    const struct slice args[] = {slice_text("LCSOF"), slice_text("k"), long_one, long_one};

    call_new();
    assert_memory_equal(call_bytes(args, 4), "-ERR the strings are too long for LCS", 37);
}
