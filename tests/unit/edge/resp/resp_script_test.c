/* resp_script_test.c: scripts, by their text and by its SHA-1. '~' is a space: words are separated
 * by them. */
#include "resp_owner.h"

#define SECRET "gos_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

#define COUNT "return~redis.call('incr',KEYS[1])"
#define COUNT_SHA "b4af3bda2a5cff6bf8d0bfa2fc5df09d40ad2f11"

TEST(test_a_script_about_one_key_is_one_op)
{
    struct owner *owner = owner_open();

    owner_says(owner, "EVAL " COUNT " 1 k", ":1\r\n");
    owner_says(owner, "EVAL " COUNT " 1 k", ":2\r\n");
    assert_int_equal(owner->ops, 2);
    owner_says(owner, "EVAL return~redis.call('get',ARGV[1]) 1 k other", "$-1\r\n");
    owner_says(owner, "EVAL return~1 0", ":1\r\n");
    owner_close(owner);
}

/* What a script stores is the key's, and no longer the script's: others run in its place. */
TEST(test_a_value_outlives_its_script)
{
    static const char *const ways[] = {
        "redis.call('SET',KEYS[1],ARGV[1]..'lue')", "redis.call('SETEX',KEYS[1],9,ARGV[1]..'lue')",
        "redis.call('SETNX',KEYS[1],ARGV[1]..'lue')", "redis.call('GETSET',KEYS[1],ARGV[1]..'lue')",
        "redis.call('RESTORE',KEYS[1],0,redis.call('DUMP',KEYS[1])~or~'','REPLACE')"};
    struct owner *owner = owner_open();

    for (unsigned i = 0; i < sizeof ways / sizeof ways[0]; i++) {
        char words[256];

        if (i < 4)
            (void)owner_ask(owner, "DEL k");
        (void)snprintf(words, sizeof words, "EVAL %s 1 k va", ways[i]);
        (void)owner_ask(owner, words);
        (void)owner_ask(owner, "EVAL return~redis.call('SET',KEYS[1],'other') 1 j");
        owner_says(owner, "GET k", "$5\r\nvalue\r\n");
    }
    owner_close(owner);
}

TEST(test_names_of_scripts)
{
    struct owner *owner = owner_open();
    char sha[64], words[128];

    assert_memory_equal(owner_ask(owner, "EVALSHA " COUNT_SHA " 1 k"), "-NOSCRIPT ", 10);
    (void)snprintf(sha, sizeof sha, "%.40s", owner_ask(owner, "SCRIPT LOAD " COUNT) + 5);
    (void)snprintf(words, sizeof words, "EVALSHA %s 1 k", sha);
    owner_says(owner, words, ":1\r\n");
    (void)snprintf(words, sizeof words, "SCRIPT EXISTS %s x", sha);
    owner_says(owner, words, "*2\r\n:1\r\n:0\r\n");
    owner_says(owner, "SCRIPT FLUSH", "+OK\r\n");
    owner_says(owner, words, "*2\r\n:0\r\n:0\r\n");
    owner_close(owner);
}

/* Running this text would end with a reply that looks like a syntax error. */
TEST(test_loading_a_script_does_not_run_it)
{
    struct owner *owner = owner_open();

    assert_memory_equal(owner_ask(owner, "SCRIPT LOAD return~{err='ERR~Error~compiling~script'}"),
                        "$40\r\n", 5);
    owner_close(owner);
}

#define DRAIN "local~t={}~for~i=1,6000~do~t['k'..i]=1~end~while~next(t)~do~t[next(t)]=nil~end~"

TEST(test_a_slow_script_runs_in_slices_at_the_sequencer)
{
    struct owner *owner = owner_open_together();

    owner_says(owner, "EVAL redis.call('incr',KEYS[1])~" DRAIN COUNT " 1 k", ":2\r\n");
    assert_true(owner->pauses >= 20);
    assert_true(owner->programs == 1 && owner->local_programs == 0);
    owner_says(owner, "GET k", "$1\r\n2\r\n");
    owner_close(owner);
}

TEST(test_commands_that_scan_a_value_count_as_work_at_the_owner)
{
    struct owner *owner = owner_open_together();

    for (unsigned i = 0; i < 2; i++)
        (void)owner_ask(
            owner,
            "EVAL local~t={}~for~i=1,5000~do~t[i]=i~end~redis.call('rpush','k',unpack(t)) 0");
    assert_true(
        redis_ask(&owner->client, "EVAL for~i=1,300~do~redis.call('lpos',KEYS[1],'x')~end 1 k"));
    owner->pauses = 0;
    assert_false(owner_answer(owner));
    assert_true(owner->pauses >= 4);
    owner_close(owner);
}

TEST(test_what_is_refused)
{
    static const struct {
        const char *words, *reply;
    } rows[] = {
        {"EVAL return~1 -1", "-ERR Number of keys can't be negative"},
        {"EVAL return~1 2 a", "-ERR Number of keys can't be greater"},
        {"EVAL return~1 x", "-ERR value is not an integer"},
        {"EVAL return~redis.call('nothing') 0", "-ERR "},
        {"EVAL_RO return~redis.call('set','k','v') 0", "-ERR "},
        {"SCRIPT KILL", "-NOTBUSY"},
        {"SCRIPT DEBUG", "-ERR unknown subcommand"},
        {"SCRIPT FLUSH NOW", "-ERR SCRIPT FLUSH only support SYNC|ASYNC option\r\n"},
        {"SCRIPT LOAD no~lua", "-ERR Error compiling script (new function): user_script:1: "},
    };
    struct owner *owner = owner_open();

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_memory_equal(owner_ask(owner, rows[i].words), rows[i].reply, strlen(rows[i].reply));
    owner_says(owner, "GET k", "$-1\r\n");
    (void)owner_ask(owner, "SELECT other");
    assert_has(owner_ask(owner, "EVAL return~1 0"), "conflict=strong");
    owner_close(owner);
}

/* Sends a script and a command about another key behind it. True: that did not wait. */
static bool is_passed(struct owner *owner, const char *script)
{
    uint32_t slot;
    struct op op;
    bool is_open, has_passed;

    assert_true(redis_ask(&owner->client, script));
    op = owner->client.op;
    slot = owner->client.slot;
    has_passed = redis_ask(&owner->client, "SET other second");
    if (has_passed)
        assert_false(owner_answer(owner));
    owner->client.op = op;
    owner->client.slot = slot;
    do
        is_open = owner_answer(owner);
    while (is_open);
    (void)client_take(&owner->client);
    return has_passed;
}

TEST(test_nothing_passes_a_script_that_reaches_for_other_keys)
{
    struct owner *owner = owner_open();

    for (unsigned i = 0; i < 3; i++) {
        assert_false(is_passed(owner, "EVAL return~redis.call('set','other','first') 1 k"));
        owner_says(owner, "GET other", "$6\r\nsecond\r\n");
        assert_false(is_passed(owner, "EVAL " COUNT " 1 k"));
    }
    owner_close(owner);
}

TEST(test_a_script_about_one_key_names_more_in_a_command)
{
    struct owner *owner = owner_open();

    owner_says(owner, "PFADD a x y", ":1\r\n");
    owner_says(owner, "PFADD b z", ":1\r\n");
    owner_says(owner, "EVAL return~redis.call('pfcount','a','a') 1 a", ":2\r\n");
    owner_says(owner, "EVAL return~redis.call('pfcount','a','b') 1 a", ":3\r\n");
    owner_says(owner, "EVAL return~redis.call('exists','a','a') 1 a", ":2\r\n");
    owner_says(owner, "EVAL return~redis.call('touch','a','b') 1 a", ":2\r\n");
    owner_says(owner, "EVAL return~redis.call('del','a','b') 1 a", ":2\r\n");
    owner_says(owner, "EVAL return~redis.call('unlink','a','b') 1 a", ":0\r\n");
    owner_close(owner);
}

TEST(test_a_blocking_command_in_a_script_does_not_wait)
{
    for (unsigned i = 0; i < 2; i++) {
        struct owner *owner = i ? owner_open_together() : owner_open();

        owner_says(owner, "EVAL return~redis.call('blpop','k',0) 1 k", "$-1\r\n");
        owner_says(owner, "EVAL return~redis.call('xread','block',0,'streams','s','$') 0",
                   "$-1\r\n");
        owner_says(owner, "RPUSH k a", ":1\r\n");
        owner_says(owner, "EVAL return~redis.call('blmove','k','j','left','left',0) 1 k",
                   "$1\r\na\r\n");
        owner_says(owner, "EVAL return~redis.call('blpop','k','j',0) 0",
                   "*2\r\n$1\r\nj\r\n$1\r\na\r\n");
        owner_close(owner);
    }
}

TEST(test_what_a_script_may_not_do)
{
    static const struct {
        const char *words, *error;
    } rows[] = {
        {"EVAL_RO redis.call('publish','c','m') 0", "not allowed from read-only scripts"},
        {"EVAL redis.call('nothing','k') 1 k", "Unknown command"},
        {"EVAL redis.call('get','k','k') 0", "Wrong number of args"},
        {"EVAL redis.call('get','k','k') 1 k", "Wrong number of args"},
        {"EVAL setmetatable(_G,{}) 0", "readonly table"},
        {"EVAL getmetatable(_G).__index={} 0", "readonly table"},
        {"EVAL redis=1 0", "readonly table"},
        {"EVAL rawset(redis,'call',1) 0", "readonly table"},
        {"EVAL collectgarbage()cjson.encode=1 0", "readonly table"},
        {"EVAL local~b=bit~table.insert(_G,b) 0", "readonly table"},
    };
    struct owner *owner = owner_open();

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_has(owner_ask(owner, rows[i].words), rows[i].error);
    owner_close(owner);
}

TEST(test_a_script_may_use_only_its_own_database)
{
    struct owner *owner = owner_open();

    owner_says(owner, "EVAL return~redis.call('select','strong') 0", "+OK\r\n");
    owner_says(owner, "EVAL return~redis.call('select',1) 0", "+OK\r\n");
    assert_has(owner_ask(owner, "EVAL redis.call('select',1)redis.call('set','k',1) 1 k"),
               "-ERR a script cannot");
    assert_has(owner_ask(owner, "EVAL redis.call('select',1)redis.call('keys','*') 0"),
               "-ERR a script cannot");
    owner_says(
        owner,
        "EVAL redis.call('select',1)redis.call('select','strong')return~redis.call('exists','k') 0",
        ":0\r\n");
    (void)owner_ask(owner, "MULTI");
    (void)owner_ask(owner, "EVAL redis.call('select',1) 0");
    (void)owner_ask(owner, "INCR k");
    (void)owner_ask(owner, "EVAL return~redis.call('incr','k') 0");
    owner_says(owner, "EXEC", "*3\r\n$-1\r\n:1\r\n:2\r\n");
    assert_has(owner_ask(owner, "EVAL return~redis.call('select',16) 0"), "-ERR DB index is out");
    owner_close(owner);
}

TEST(test_wait_does_not_block_in_a_script_or_transaction)
{
    struct owner *owner = owner_open();

    owner_says(owner, "EVAL return~redis.call('wait',1,0) 1 k", ":0\r\n");
    owner_says(owner, "EVAL return~redis.call('waitaof',0,1,0) 0", "*2\r\n:0\r\n:0\r\n");
    (void)owner_ask(owner, "MULTI");
    (void)owner_ask(owner, "INCR k");
    (void)owner_ask(owner, "WAITAOF 1 1 0");
    (void)owner_ask(owner, "WAIT x 0");
    owner_says(owner, "EXEC",
               "*3\r\n:1\r\n*2\r\n:0\r\n:0\r\n-ERR value is not an integer or out of range\r\n");
    owner_close(owner);
}

TEST(test_a_transaction_names_the_subcommand_that_it_refuses)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "MULTI");
    owner_says(owner, "CLIENT REPLY ON",
               "-ERR Command 'client|reply' not allowed inside a transaction\r\n");
    owner_close(owner);
}

TEST(test_a_script_that_only_reads_runs_despite_object_lock)
{
    struct owner *owner = owner_open_together();
    const struct result refusal = {.kind = OP_UPDATE, .status = STATUS_OBJECT_LOCK};

    owner_other(owner, "SET a 5");
    assert_true(redis_ask(&owner->client, "EVAL return~redis.call('get',KEYS[1]) 1 a"));
    while (owner->client.op.kind != OP_PROGRAM)
        assert_true(redis_reply(&owner->client, &refusal));
    while (owner_answer(owner))
        continue;
    redis_hears(&owner->client, "$1\r\n5\r\n");
    owner_close(owner);
}
