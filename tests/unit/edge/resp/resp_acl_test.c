/* resp_acl_test.c: a client is the user default, with the rights of its token. */
#include "resp/resp.h"
#include "resp_client.h"
#include "token.h"

TEST(test_the_only_user)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "ACL WHOAMI"));
    redis_hears(&client, "$7\r\ndefault\r\n");
    assert_false(redis_ask(&client, "ACL USERS"));
    redis_hears(&client, "*1\r\n$7\r\ndefault\r\n");
    assert_false(redis_ask(&client, "ACL LIST"));
    redis_hears(&client, "*1\r\n$34\r\nuser default on nopass ~* &* +@all\r\n");
    assert_false(redis_ask(&client, "ACL GETUSER default"));
    redis_hears(&client,
                "*12\r\n$5\r\nflags\r\n*2\r\n$2\r\non\r\n$6\r\nnopass\r\n$9\r\npasswords\r\n"
                "*0\r\n$8\r\ncommands\r\n$5\r\n+@all\r\n$4\r\nkeys\r\n$2\r\n~*\r\n"
                "$8\r\nchannels\r\n$2\r\n&*\r\n$9\r\nselectors\r\n*0\r\n");
    assert_false(redis_ask(&client, "ACL GETUSER other"));
    redis_hears(&client, "$-1\r\n");
    assert_false(redis_ask(&client, "ACL SETUSER other on"));
    assert_memory_equal(client_take(&client), "-ERR Gossamer has API tokens in place of users", 25);
    assert_false(redis_ask(&client, "ACL WHOAMI x"));
    redis_hears(&client, "-ERR wrong number of arguments for 'acl|whoami' command\r\n");
    client_close(&client);
}

TEST(test_the_rights_of_a_token)
{
    struct tokens *tokens = tokens_new();
    struct token token = {.scopes = TOKEN_READ, .prefix_size = 7, .prefix = "app/img"};
    struct client client;

    token_hash(slice_text("secret"), token.hash);
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    redis_open_with(&client, NULL, tokens);
    assert_false(redis_ask(&client, "AUTH secret"));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "ACL LIST"));
    assert_non_null(strstr(client_take(&client), "user default on ~img* +@all -@write\r\n"));
    client_close(&client);
    tokens_delete(tokens);
}

TEST(test_categories)
{
    struct client client;
    const char *text;

    redis_open(&client);
    assert_false(redis_ask(&client, "ACL CAT"));
    assert_non_null(strstr(client_take(&client), "\r\nsortedset\r\n"));
    assert_false(redis_ask(&client, "ACL CAT hash"));
    text = client_take(&client);
    assert_non_null(strstr(text, "\r\nhset\r\n"));
    assert_null(strstr(text, "\r\nget\r\n"));
    assert_false(redis_ask(&client, "ACL CAT write"));
    text = client_take(&client);
    assert_non_null(strstr(text, "\r\nset\r\n"));
    assert_null(strstr(text, "\r\nget\r\n"));
    assert_false(redis_ask(&client, "ACL CAT foo"));
    redis_hears(&client, "-ERR Unknown category 'foo'\r\n");
    client_close(&client);
}
