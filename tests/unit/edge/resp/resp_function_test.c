/* resp_function_test.c: FUNCTION and FCALL, at the entry peer and in programs. */
#include "resp_owner.h"

#define SECRET "gos_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define LIBRARY(name, function, body)                                                              \
    "#!lua~name=" name "\nredis.register_function('" function "',function(k,a)~" body "~end)"
#define COUNTER LIBRARY("lib", "add", "return~redis.call('incrby',k[1],a[1])")
#define READER                                                                                     \
    "#!lua~name=ro\nserver.register_function{function_name='peek',description='d',"                \
    "flags={'no-writes'},callback=function(k,a)~return~redis.call(a[1],k[1])~end}"

/* Changes the stored libraries as another peer would, without this one's cache seeing it. */
static void swap_rows(struct owner *owner, struct crdt_object *other)
{
    static struct crdt_object kept;

    crdt_object_copy(&kept, owner_object(owner, slice_text("@")));
    crdt_object_copy(owner_object(owner, slice_text("@")), other);
    crdt_object_copy(other, &kept);
}

static void use_token(struct owner *owner, struct tokens *tokens, struct token token)
{
    token.name_size = 1;
    token.name[0] = 't';
    token_hash(slice_text(SECRET), token.hash);
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    owner->client.edge->config.tokens = tokens;
    owner_says(owner, "AUTH " SECRET, "+OK\r\n");
}

TEST(test_a_function_runs_alone_in_a_pipeline_and_in_a_transaction)
{
    for (int is_together = 0; is_together < 2; is_together++) {
        struct owner *owner = is_together ? owner_open_together() : owner_open();

        owner_says(owner, "FCALL add 1 n 1", "-ERR Function not found\r\n");
        owner_says(owner, "FUNCTION LOAD " COUNTER, "$3\r\nlib\r\n");
        owner_says(owner, "FCALL ADD 1 n 2", ":2\r\n");
        owner->programs = 0;
        assert_string_equal(
            owner_ask_all(owner,
                          "FCALL add 1 n 1;MULTI;FCALL add 1 n 1;GET n;EXEC;FCALL add 1 m 7"),
            ":3\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:4\r\n$1\r\n4\r\n:7\r\n");
        assert_int_equal(owner->programs, is_together);
        assert_has(owner_ask(owner, "FCALL add 1 n x"), "script: add, on @user_function:2.");
        assert_has(owner_ask(owner, "EVAL " COUNTER " 0"), "Unknown lua shebang option");
        assert_has(owner_ask(owner, "EVAL return~redis.call('fcall','add',1,'n',1) 0"),
                   "not allowed from script");
        owner_close(owner);
    }
}

TEST(test_read_only_functions)
{
    for (int is_together = 0; is_together < 2; is_together++) {
        struct owner *owner = is_together ? owner_open_together() : owner_open();

        (void)owner_ask(owner, "FUNCTION LOAD " COUNTER);
        (void)owner_ask(owner, "FUNCTION LOAD " READER);
        assert_has(owner_ask(owner, "FCALL_RO add 1 n 1"), "with write flag");
        assert_has(owner_ask(owner, "FCALL peek 1 n incr"), "read-only scripts");
        owner_says(owner, "FCALL_RO peek 1 n exists", ":0\r\n");
        owner_says(owner, "FUNCTION LIST LIBRARYNAME R*",
                   "*1\r\n*6\r\n$12\r\nlibrary_name\r\n$2\r\nro\r\n$6\r\nengine\r\n$3\r\nLUA\r\n"
                   "$9\r\nfunctions\r\n*1\r\n*6\r\n$4\r\nname\r\n$4\r\npeek\r\n"
                   "$11\r\ndescription\r\n$1\r\nd\r\n$5\r\nflags\r\n*1\r\n+no-writes\r\n");
        owner_close(owner);
    }
}

TEST(test_a_bad_library_changes_nothing)
{
    static const char *const cases[][2] = {
        {COUNTER, "Library 'lib' already exists"},
        {LIBRARY("other", "Add", ""), "Function Add already exists"},
        {LIBRARY("a-b", "f", ""), "Library names can only"},
        {LIBRARY("a", "f.g", ""), "Function names can only"},
        {"return~1", "Missing library metadata"},
        {"#!js~name=a\n", "Engine 'js' not found"},
        {"#!lua~name=a\nreturn~1", "No functions registered"},
        {"#!lua~name=a\nredis.call('set','n',1)", "nonexistent global variable 'call'"},
        {"#!lua~name=a\nlocal~x=math.random()", "nonexistent global variable 'math'"},
        {"#!lua~name=a\nx=1", "readonly table"},
        {"#!lua~name=a\nwhile~true~do~end", "FUNCTION LOAD timeout"},
        {"#!lua~name=a\nredis.register_function{function_name='f'}", "must get a callback"}};
    struct owner *owner = owner_open();
    char words[512];

    (void)owner_ask(owner, "FUNCTION LOAD " COUNTER);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(words, sizeof words, "FUNCTION LOAD %s", cases[i][0]);
        assert_has(owner_ask(owner, words), cases[i][1]);
    }
    assert_has(owner_ask(owner, "FUNCTION RESTORE GF1-damaged-dump FLUSH"), "checksum");
    assert_has(owner_ask(owner, "FUNCTION STATS"), "libraries_count\r\n:1\r\n");
    owner_says(owner, "FCALL add 1 n 1", ":1\r\n");
    owner_says(owner, "FUNCTION DELETE lib", "+OK\r\n");
    owner_says(owner, "FCALL add 1 n 1", "-ERR Function not found\r\n");
    owner_close(owner);
}

TEST(test_the_cache_ends_with_an_announcement_or_after_a_second)
{
    static struct crdt_object other;
    struct owner *owner = owner_open_together();
    uint64_t flushes = 0;

    owner->client.edge->config.flushes = &flushes;
    (void)owner_ask(owner, "FUNCTION LOAD " LIBRARY("lib", "f", "return~1"));
    swap_rows(owner, &other);
    (void)owner_ask(owner, "FUNCTION LOAD " LIBRARY("lib", "f", "return~2"));
    owner_says(owner, "FCALL f 0", ":2\r\n");
    swap_rows(owner, &other);
    owner_says(owner, "FCALL f 0", ":2\r\n");
    flushes++;
    owner_says(owner, "FCALL f 0", ":1\r\n");
    swap_rows(owner, &other);
    assert_int_equal(edge_conn_receive(owner->client.conn, owner->now = INSTANT_S(1),
                                       slice_text("FCALL f 0\r\n")),
                     STATUS_OK);
    for (bool is_open = redis_next(&owner->client); is_open;)
        is_open = owner_answer(owner);
    redis_hears(&owner->client, ":2\r\n");
    owner_close(owner);
}

TEST(test_concurrent_loads_keep_both_libraries)
{
    static struct crdt_object other;
    struct owner *owner = owner_open();
    bool is_open;

    (void)owner_ask(owner, "FUNCTION LOAD " READER);
    swap_rows(owner, &other);
    assert_true(redis_ask(&owner->client, "FUNCTION LOAD " COUNTER));
    is_open = owner_answer(owner); /* it has read that there are none */
    swap_rows(owner, &other);
    while (is_open)
        is_open = owner_answer(owner);
    redis_hears(&owner->client, "$3\r\nlib\r\n");
    assert_has(owner_ask(owner, "FUNCTION STATS"), "libraries_count\r\n:2\r\n");
    owner_close(owner);
}

TEST(test_a_failed_read_is_not_a_missing_function)
{
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client, "FCALL f 0"));
    assert_slice(owner->client.op.ns, FUNCTIONS_NAMESPACE);
    assert_false(redis_reply(&owner->client, &(struct result){.status = STATUS_DEADLINE}));
    assert_has(client_take(&owner->client), "-OVERLOADED");
    assert_true(redis_ask_all(&owner->client, "MULTI;SET k v;FCALL f 0;EXEC;EXISTS k"));
    assert_true(redis_reply(&owner->client, &(struct result){.status = STATUS_DEADLINE}));
    assert_false(owner_answer(owner));
    assert_has(client_take(&owner->client),
               "+QUEUED\r\n-OVERLOADED the functions could not be read: try again\r\n:0\r\n");
    owner_close(owner);
}

TEST(test_tokens_limit_what_a_client_may_load_and_call)
{
    const struct token reader = {.scopes = TOKEN_READ};
    const struct token limited = {
        .scopes = TOKEN_READ | TOKEN_WRITE, .prefix_size = 8, .prefix = "strong/a"};

    for (int is_reader = 0; is_reader < 2; is_reader++) {
        struct owner *owner = owner_open_together();
        struct tokens *tokens = tokens_new();

        (void)owner_ask(owner, "FUNCTION LOAD " COUNTER);
        (void)owner_ask(owner, "FUNCTION LOAD " READER);
        use_token(owner, tokens, is_reader ? reader : limited);
        assert_has(owner_ask(owner, "FUNCTION FLUSH"), "-NOPERM");
        assert_has(owner_ask(owner, "FUNCTION LIST"), is_reader ? "peek" : "-NOPERM");
        assert_has(owner_ask(owner, "FCALL add 1 a 1"), is_reader ? "-NOPERM" : ":1\r\n");
        assert_has(owner_ask(owner, "FCALL add 1 b 1"), "-NOPERM");
        owner_says(owner, "FCALL_RO peek 1 ab exists", ":0\r\n");
        owner_close(owner);
        tokens_delete(tokens);
    }
}

TEST(test_an_application_has_its_own_libraries)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "FUNCTION LOAD " LIBRARY("lib", "f", "return~1"));
    owner_says(owner, "FCALL f 0", ":1\r\n");
    resp_of(owner->client.conn)->app = label_make(slice_text("shop"));
    owner_says(owner, "FCALL f 0", "-ERR Function not found\r\n");
    owner_says(owner, "FUNCTION LIST", "*0\r\n");
    owner_says(owner, "FUNCTION LOAD " LIBRARY("lib", "f", "return~2"), "$3\r\nlib\r\n");
    owner_says(owner, "FCALL f 0", ":2\r\n");
    owner_says(owner, "FUNCTION FLUSH", "+OK\r\n");
    resp_of(owner->client.conn)->app = label_make(SLICE_NONE);
    assert_has(owner_ask(owner, "FUNCTION STATS"), "libraries_count\r\n:1\r\n");
    owner_close(owner);
}

TEST(test_script_show)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "SCRIPT LOAD return~1");
    owner_says(owner, "SCRIPT SHOW e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "$8\r\nreturn 1\r\n");
    assert_has(owner_ask(owner, "SCRIPT SHOW nothing"), "-NOSCRIPT");
    owner_close(owner);
}
