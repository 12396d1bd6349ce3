/* resp_random_test.c: random choices differ from one command to the next, at one instant too. */
#include "bounds.h"
#include "resp_owner.h"

#define FILL "SADD s a b c d e f g h"

/* Counts the different letters from a to h that are lines of a text. */
static int letters(const char *text)
{
    unsigned seen = 0;

    for (; (text = strchr(text, '\n')) && text[1]; text++)
        if (text[1] >= 'a' && text[1] <= 'h' && text[2] == '\r')
            seen |= 1u << (text[1] - 'a');
    return __builtin_popcount(seen);
}

TEST(test_each_script_draws_anew)
{
    static const char *const scripts[] = {"EVAL return~redis.call('srandmember','s') 0",
                                          "EVAL return~redis.call('spop','s') 0",
                                          "EVAL return~string.char(math.random(97,104)) 0"};
    struct owner *owner = owner_open();

    for (size_t i = 0; i < sizeof scripts / sizeof scripts[0]; i++) {
        char replies[1024] = "";

        for (size_t k = 0, at = 0; k < 100; k++) {
            (void)owner_ask(owner, FILL);
            at += (size_t)snprintf(replies + at, sizeof replies - at, "%s",
                                   owner_ask(owner, scripts[i]));
        }
        assert_int_equal(letters(replies), 8);
    }
    owner_close(owner);
}

TEST(test_each_command_of_one_change_draws_anew)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, FILL);
    owner_says(owner, "MULTI", "+OK\r\n");
    for (unsigned i = 0; i < 100; i++)
        owner_says(owner, "SRANDMEMBER s", "+QUEUED\r\n");
    assert_int_equal(letters(owner_ask(owner, "EXEC")), 8);
    assert_int_equal(letters(owner_ask(owner, "EVAL local~t={}~for~i=1,100~do~t[i]=redis.call("
                                              "'srandmember','s')~end~return~t 1 s")),
                     8);
    owner_close(owner);
}

TEST(test_a_script_removes_the_members_that_it_has_popped)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, FILL);
    owner_says(
        owner,
        "EVAL redis.call('sadd','t',redis.call('spop','s'),unpack(redis.call('spop','s',3)))~"
        "redis.call('spop','s',0)~return~redis.call('spop','none') 0",
        "$-1\r\n");
    owner_says(owner, "SCARD s", ":4\r\n");
    owner_says(owner, "SCARD t", ":4\r\n");
    owner_says(owner, "SINTER s t", "*0\r\n");
    owner_close(owner);
}
