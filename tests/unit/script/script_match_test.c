/* script_match_test.c: patterns take the time that the script has; what they find is looked at in
 * script_string_test.c. */
#include "test.h"
#include "like_redis.h"

TEST(test_steps_of_a_pattern_count)
{
    static const char *const TEXTS[] = {
        "return string.find(('a'):rep(40), ('a?'):rep(40) .. ('a'):rep(40) .. 'b')",
        "return string.find(('a'):rep(10000), '.-.-.-.-b')",
        "return string.gsub(('a'):rep(10000), 'a*b', '')",
        "return string.find(('('):rep(10000), '%b()')",
        "for w in string.gmatch(('a'):rep(10000), 'a+b') do end",
        "return string.find(('a'):rep(10000), ('a*'):rep(20) .. 'b')",
    };

    for (unsigned i = 0; i < sizeof TEXTS / sizeof TEXTS[0]; i++)
        assert_string_equal(run_script(TEXTS[i]),
                            "-ERR the script needs more than 1000000 instructions\r\n");
    assert_string_equal(run_script("return #string.match(('a'):rep(500000), 'a*')"), ":500000\r\n");
}
