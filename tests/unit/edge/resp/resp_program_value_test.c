/* resp_program_value_test.c: what the commands of a script keep of a value. */
#include "resp_owner.h"

#define EVAL "EVAL local~c=redis.call~"

TEST(test_a_failed_command_of_several_keys_is_undone)
{
    struct owner *owner = owner_open();

    owner_says(owner, "SET text x", "+OK\r\n");
    owner_says(owner,
               EVAL "for~i=1,600~do~c('rpush','l',i)~end~redis.pcall('rpoplpush','l','text')~"
                    "return~c('llen','l') 0",
               ":600\r\n");
    owner_says(owner, "LLEN l", ":600\r\n");
    owner_close(owner);
}

TEST(test_many_writes_keep_metadata_and_expiry_as_few_do)
{
    static const struct {
        const char *first, *each, *value, *ttl;
        bool has_meta;
    } ROWS[] = {
        {"c('ttl','k')", "'incr','k'", "$5\r\n15000\r\n", ":100\r\n", true},
        {"c('persist','k')", "'decr','k'", "$4\r\n5000\r\n", ":-1\r\n", true},
        {"c('ttl','k')", "'expire','k',i", "$5\r\n10000\r\n", ":5000\r\n", true},
        {"c('incrbyfloat','k',0.5)", "'incrbyfloat','k',-2", "$3\r\n0.5\r\n", ":100\r\n", true},
        {"c('set','k',1)", "'incr','k'", "$4\r\n5001\r\n", ":-1\r\n", false},
        {"c('ttl','k')", "'set','k',i,'keepttl'", "$4\r\n5000\r\n", ":100\r\n", false}};

    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        struct owner *owner = owner_open();
        struct crdt_value *value = owner_object(owner, slice_text("k"))->values;
        char words[256];

        owner_says(owner, "SET k 10000 EX 100", "+OK\r\n");
        value->meta = slice_text("text/plain");
        (void)snprintf(words, sizeof words, EVAL "%s~for~i=1,5000~do~c(%s)~end~return~1 0",
                       ROWS[i].first, ROWS[i].each);
        owner_says(owner, words, ":1\r\n");
        owner_says(owner, "GET k", ROWS[i].value);
        owner_says(owner, "TTL k", ROWS[i].ttl);
        assert_slice(value->meta, ROWS[i].has_meta ? "text/plain" : "");
        owner_close(owner);
    }
}

TEST(test_a_value_keeps_its_metadata_under_another_name)
{
#define TYPE "\1\0\3a/b"
#define FILE_INFO "\17\0\43\0\0\0\0\0\0\0\1timetime0123456789abcdef\0\0\0"
#define MANY(command) "for~i=1,5000~do~c(" command ")~end~"
    static const char meta[] = TYPE FILE_INFO;
    static const struct {
        const char *command;
        size_t kept; /* bytes of the metadata */
    } ROWS[] = {
        {"RENAME a b", sizeof meta - 1},
        {"COPY a b", sizeof meta - 1},
        {EVAL "c('append','a','2')~c('rename','a','b') 0", sizeof TYPE - 1},
        {EVAL "c('rename','a','b')~c('append','b','2') 0", sizeof TYPE - 1},
        {EVAL "c('set','a','1')~c('rename','a','b') 0", 0},
        {EVAL MANY("'del','t'") "c('rename','a','t')~c('rename','t','b') 0", sizeof meta - 1},
        {EVAL "c('set','b',0)~" MANY("'incr','b'") "c('rename','a','b') 0", sizeof meta - 1},
        {EVAL MANY("'incr','a'") "c('rename','a','b') 0", sizeof TYPE - 1}};

    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        struct owner *owner = owner_open();
        struct slice *kept = &owner_object(owner, slice_text("b"))->values->meta;

        owner_says(owner, "SET a 1", "+OK\r\n");
        owner_object(owner, slice_text("a"))->values->meta = slice_of(meta, sizeof meta - 1);
        assert_true(owner_ask(owner, ROWS[i].command)[0] != '-');
        assert_int_equal(kept->size, ROWS[i].kept);
        assert_true(kept->size == 0 || memcmp(kept->data, TYPE, sizeof TYPE - 1) == 0);
        owner_close(owner);
    }
}
