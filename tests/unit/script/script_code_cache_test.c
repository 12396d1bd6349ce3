/* script_code_cache_test.c: a text that was read before gives the same function, and little is
 * kept. */
#include "test.h"
#include "script_room.h"

static struct script_code_cache *texts;

/* A long text, whose reply names it. */
static void assert_run(unsigned number)
{
    char text[1000], wanted[40];
    struct script_input input = {.code_cache = texts};
    struct script *script;

    snprintf(text, sizeof text, "local a = %u -- %0500u\nif a > 900 then\n error('e') end return a",
             number, number);
    input.text = slice_text(text);
    script = script_new(&input, &(struct script_limits){1000000, 1u << 20});
    assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_DONE);
    snprintf(wanted, sizeof wanted, number > 900 ? "-ERR user_script:3: e" : ":%u\r\n", number);
    assert_true(slice_has_prefix(script_reply(script), slice_text(wanted)));
    script_delete(script);
}

TEST(test_the_same_text_does_the_same)
{
    for (size_t max = 0; max <= 20000; max += 5000) {
        texts = script_code_cache_new(max);
        for (unsigned i = 0; i < 30; i++)
            assert_run(i % 15);
        assert_run(901);
        assert_run(901);
        script_code_cache_delete(texts);
    }
}

/* A comment of 100 KB is nothing once it was read: the second time there is no need for it. */
TEST(test_what_was_read_is_not_read_again)
{
    static char text[100000];
    struct script_input input = {.text = slice_of(text, sizeof text)};
    struct script *script;
    uint8_t sha[SHA1_SIZE], kept[SHA1_SIZE];

    memset(text, ' ', sizeof text);
    memcpy(text, "return 7", 8);
    hash_sha1(input.text, sha);
    input.code_cache = texts = script_code_cache_new(1u << 20);
    script = script_new(&input, &(struct script_limits){1000000, 1u << 20});
    script->input = &input;
    assert_true(script_code_cache_load(script, kept));
    assert_memory_equal(kept, sha, SHA1_SIZE);
    text[7] = '8';
    assert_false(script_code_cache_load(script, kept));
    script_delete(script);
    script_code_cache_delete(texts);
}
