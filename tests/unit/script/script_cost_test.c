/* script_cost_test.c: work inside one instruction or one library call is counted. */
#include "test.h"
#include "like_redis.h"

#define BOUND 500000u /* instructions */
#define OVER "-ERR the script needs more than 500000 instructions\r\n"

#define KEYS "local t = {} for i = 1, 4000 do t['k' .. i] = 1 end "
#define LIST "local t = {} for i = 1, 10000 do t[i] = {} end "
#define DIGITS "local s = ('1'):rep(1e5) "
#define LETTERS "local s = ('a'):rep(1e5) local t = s .. 'b' "

/* Each is far below the bound in instructions, and would finish if its work were not counted. */
TEST(test_hidden_work_pauses_a_script_and_stops_it)
{
    static const char *const TEXTS[] = {
        KEYS "while next(t) do t[next(t)] = nil end",
        KEYS "for k in pairs(t) do t[k] = nil end for i = 1, 9000 do cjson.encode(t) end",
        LIST "for i = 1, 300 do collectgarbage() end",
        LIST "for i = 1, 300 do collectgarbage('step', 1e5) end",
        LIST "for i = 1, 300 do table.maxn(t) end",
        LIST "for i = 1, 600 do unpack(t, 1, 7000) end",
        "table.insert({}, -2e6, 1)",
        DIGITS "for i = 1, 300 do tonumber(s) end",
        DIGITS "for i = 1, 300 do tonumber(s, 16) end",
        DIGITS "for i = 1, 300 do math.abs(s) end",
        DIGITS "for i = 1, 300 do ('x'):sub(s) end",
        DIGITS "for i = 1, 300 do local x = s + 1 end",
        DIGITS "for i = 1, 300 do local x = -s end",
        DIGITS "for i = 1, 300 do for k = s, 1 do end end",
        DIGITS "for i = 1, 300 do cjson.decode(s) end",
        LETTERS "for i = 1, 9000 do local x = s < t end",
        LETTERS "local l = {s, t} for i = 1, 9000 do table.sort(l) end",
        LETTERS "for i = 1, 900 do s:byte(1, 7000) end",
        "local s = ('a'):rep(8000) for i = 1, 2000 do s:upper() end",
        "local s = ('\\0'):rep(1e5) local t = s .. 'b' for i = 1, 20 do local x = s < t end",
        "local s = (' '):rep(1e5) for i = 1, 50 do struct.size(s) end",
        "local s = '[' .. ('b'):rep(4000) .. ']' for i = 1, 20 do ('a'):rep(200):find(s) end",
        "for i = 1, 3000 do string.format('%.99f', 1e308) end",
        "local function f(...) for i = 1, 900 do select('#', ...) end end f(unpack({}, 1, 7000))",
        "loadstring('return ' .. ('a and '):rep(3000) .. 'a')",
        "loadstring('if a then ' .. ('elseif a then '):rep(3000) .. 'end')",
        "local t = {} for i = 1, 3000 do t[2^52 + i * 4095] = 1 end for i = 1, 1e5 do end",
    };
    unsigned pauses;

    for (size_t i = 0; i < sizeof TEXTS / sizeof TEXTS[0]; i++)
        if (strcmp(run_script_within(TEXTS[i], BOUND, &pauses), OVER) != 0 || pauses < 4)
            fail_msg("%s: not stopped, or only %u pauses", TEXTS[i], pauses);
}

TEST(test_ordinary_work_is_not_overcharged)
{
    static const char *const TEXTS[] = {
        KEYS "for i = 1, 20 do for k in pairs(t) do end end return 1",
        KEYS "for k in pairs(t) do t[k] = nil collectgarbage('step') end return 1",
        LETTERS "for i = 1, 3e4 do if s:byte(i) < 1 or 'a' > 'b' then return 0 end end return 1",
        DIGITS "for i = 1, 3e4 do local x = s:byte(i) + 1 end return 1",
        "local t = {} for i = 1, 1e4 do t[i] = i * 7919 % 10007 end table.sort(t) return 1",
        "for i = 1, 490000 do end return 1",
    };
    unsigned pauses;

    for (size_t i = 0; i < sizeof TEXTS / sizeof TEXTS[0]; i++)
        if (strcmp(run_script_within(TEXTS[i], BOUND, &pauses), ":1\r\n") != 0)
            fail_msg("%s: was stopped", TEXTS[i]);
}

TEST(test_a_script_cannot_make_one_step_collect_everything)
{
    assert_string_equal(run_script(LIST "collectgarbage() collectgarbage('setstepmul', 0) "
                                        "return collectgarbage('step') and 1 or 0"),
                        ":0\r\n");
}

TEST(test_a_full_collection_in_steps_frees_all_garbage)
{
    assert_string_equal(run_script("local weak = setmetatable({}, {__mode = 'v'}) local left = 0 "
                                   "for i = 1, 30 do local x = {} weak[1] = x "
                                   "for k = 1, i do collectgarbage('step') end x = nil "
                                   "collectgarbage() left = left + #weak end return left"),
                        ":0\r\n");
}
