/* resp_track_test.c: what a client has read and what changes then, in every order. */
#include "resp_owner.h"

#define PAGE ">2\r\n$10\r\ninvalidate\r\n*1\r\n$4\r\npage\r\n"
#define ANY ">2\r\n$10\r\ninvalidate\r\n_\r\n"

static void changes(struct client *client, const char *key)
{
    const struct result_heard heard = {.kind = LISTEN_KEYS, .body = slice_text(key)};
    const struct result result = {.kind = OP_PUBLISH, .is_more = true, .publish.heard = &heard};

    edge_conn_reply(client->conn, 0, 0, &result);
    (void)edge_conn_next(client->conn, &client->op, &client->slot);
}

static void track(struct client *client, const char *words)
{
    redis_open(client);
    assert_false(redis_ask(client, "HELLO 3"));
    (void)client_take(client);
    assert_true(redis_ask(client, words));
    assert_int_equal(client->op.kind, OP_SUBSCRIBE);
    assert_int_equal(client->op.subscribe.listen, LISTEN_KEYS);
    assert_true(client->op.subscribe.is_subscribe);
    assert_slice(client->op.ns, "default");
    redis_reply(client, &(struct result){.kind = OP_SUBSCRIBE, .is_more = true});
    redis_hears(client, "+OK\r\n");
}

static void get(struct client *client, const char *words)
{
    assert_true(redis_ask(client, words));
    redis_reply(client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
    redis_hears(client, "_\r\n");
}

TEST(test_what_was_read_is_told_once)
{
    struct client client;

    track(&client, "CLIENT TRACKING ON");
    changes(&client, "page");
    redis_hears(&client, "");
    get(&client, "GET page");
    changes(&client, "pages");
    redis_hears(&client, "");
    changes(&client, "page");
    changes(&client, "page");
    redis_hears(&client, PAGE);
    get(&client, "GET page");
    changes(&client, ""); /* some may have been missed */
    redis_hears(&client, ANY);
    changes(&client, "page");
    redis_hears(&client, "");
    client_close(&client);
}

TEST(test_a_change_during_the_read_comes_behind_the_answer)
{
    struct client client;

    track(&client, "CLIENT TRACKING ON");
    assert_true(redis_ask(&client, "GET page"));
    changes(&client, "page");
    redis_hears(&client, "");
    redis_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
    redis_hears(&client, "_\r\n" PAGE);
    client_close(&client);
}

TEST(test_many_keys)
{
    struct client client;
    char words[32];

    track(&client, "CLIENT TRACKING ON");
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(words, sizeof words, "GET k%u", i);
        get(&client, words);
    }
    for (unsigned i = 0; i < 2000; i++) {
        snprintf(words, sizeof words, "k%u", i * 7 % 2000);
        changes(&client, words);
        assert_int_equal(strlen(client_take(&client)) > 0, i * 7 % 2000 < 1000);
    }
    client_close(&client);
}

TEST(test_only_what_is_asked_for)
{
    struct client client;

    track(&client, "CLIENT TRACKING ON OPTIN");
    get(&client, "GET page");
    changes(&client, "page");
    redis_hears(&client, "");
    assert_false(redis_ask(&client, "CLIENT CACHING YES"));
    redis_hears(&client, "+OK\r\n");
    get(&client, "GET page");
    get(&client, "GET other");
    changes(&client, "other");
    changes(&client, "page");
    redis_hears(&client, PAGE);
    assert_false(redis_ask(&client, "CLIENT CACHING NO"));
    assert_memory_equal(client_take(&client), "-ERR CLIENT CACHING NO is only valid", 36);
    client_close(&client);
}

TEST(test_everything_that_begins_so)
{
    struct client client;

    track(&client, "CLIENT TRACKING ON BCAST PREFIX pa PREFIX x");
    changes(&client, "p");
    changes(&client, "page");
    redis_hears(&client, PAGE);
    assert_false(redis_ask(&client, "CLIENT TRACKINGINFO"));
    redis_hears(&client,
                "%3\r\n$5\r\nflags\r\n~2\r\n$2\r\non\r\n$5\r\nbcast\r\n$8\r\nredirect\r\n:0\r\n"
                "$8\r\nprefixes\r\n*2\r\n$2\r\npa\r\n$1\r\nx\r\n");
    client_close(&client);
}

TEST(test_noloop_hides_no_change_of_an_eventual_key)
{
    struct client client;

    track(&client, "CLIENT TRACKING ON NOLOOP");
    get(&client, "GET page");
    changes(&client, "page");
    redis_hears(&client, PAGE);
    assert_false(redis_ask(&client, "CLIENT TRACKINGINFO"));
    assert_non_null(strstr(client_take(&client), "~2\r\n$2\r\non\r\n$6\r\nnoloop\r\n"));
    client_close(&client);
}

TEST(test_on_and_off)
{
    static const char *const wrong[] = {"",
                                        " MAYBE",
                                        " ON REDIRECT 5",
                                        " ON PREFIX a",
                                        " ON OPTIN OPTOUT",
                                        " ON BCAST OPTIN",
                                        " ON nothing"};
    struct client client;
    char words[64];

    track(&client, "CLIENT TRACKING ON");
    for (unsigned i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        snprintf(words, sizeof words, "CLIENT TRACKING%s", wrong[i]);
        assert_false(redis_ask(&client, words));
        assert_memory_equal(client_take(&client), "-ERR ", 5);
    }
    client_close(&client);
    track(&client, "CLIENT TRACKING ON");
    assert_true(redis_ask(&client, "SELECT 3"));
    assert_slice(client.op.ns, "db3");
    redis_reply(&client, &(struct result){.kind = OP_SUBSCRIBE});
    redis_hears(&client, "+OK\r\n");
    get(&client, "GET page");
    assert_true(redis_ask(&client, "CLIENT TRACKING OFF"));
    assert_false(client.op.subscribe.is_subscribe);
    redis_reply(&client, &(struct result){.kind = OP_SUBSCRIBE});
    redis_hears(&client, "+OK\r\n");
    changes(&client, "page");
    redis_hears(&client, "");
    client_close(&client);
}

TEST(test_new_options_keep_the_tracked_keys)
{
    struct client client;

    track(&client, "CLIENT TRACKING ON");
    get(&client, "GET page");
    assert_false(redis_ask(&client, "CLIENT TRACKING ON"));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "CLIENT TRACKING ON BCAST"));
    assert_has(client_take(&client), "-ERR You can't switch BCAST");
    changes(&client, "page");
    redis_hears(&client, PAGE);
    client_close(&client);
}

TEST(test_redirect)
{
    struct client client, target;

    track(&client, "CLIENT TRACKING ON");
    target = (struct client){.edge = client.edge,
                             .conn = edge_conn_new(client.edge, LISTENER_RESP, true, 0)};
    assert_true(redis_ask(&target, "SUBSCRIBE __redis__:invalidate"));
    redis_reply(&target, &(struct result){
                             .kind = OP_SUBSCRIBE, .is_more = true, .channels.subscriptions = 1});
    (void)client_take(&target);
    assert_false(redis_ask(&client, "CLIENT TRACKING ON REDIRECT 2"));
    assert_false(redis_ask(&client, "CLIENT GETREDIR"));
    redis_hears(&client, "+OK\r\n:2\r\n");
    get(&client, "GET page");
    changes(&client, "page");
    redis_hears(&client, "");
    redis_hears(&target,
                "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$4\r\npage\r\n");
    get(&client, "GET page");
    edge_conn_delete(target.conn);
    changes(&client, "page");
    redis_hears(&client, ">2\r\n$21\r\ntracking-redir-broken\r\n:2\r\n");
    client_close(&client);
}

TEST(test_a_script_is_tracked_only_if_it_reads)
{
    static const char *const scripts[][2] = {{"EVAL redis.call('set','a',1) 2 b page", ""},
                                             {"EVAL redis.call('get','a') 2 b page", PAGE},
                                             {"EVAL redis.call('get','page') 0", PAGE}};
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "HELLO 3");
    assert_true(redis_ask(&owner->client, "CLIENT TRACKING ON"));
    redis_reply(&owner->client, &(struct result){.kind = OP_SUBSCRIBE, .is_more = true});
    for (unsigned i = 0; i < 3; i++) {
        (void)owner_ask(owner, scripts[i][0]);
        changes(&owner->client, "page");
        redis_hears(&owner->client, scripts[i][1]);
    }
    owner_close(owner);
}

TEST(test_a_prefix_must_not_be_repeated_in_one_command)
{
    struct client client;

    track(&client, "CLIENT TRACKING ON BCAST PREFIX a");
    assert_false(redis_ask(&client, "CLIENT TRACKING ON BCAST PREFIX a"));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "CLIENT TRACKING ON BCAST PREFIX b PREFIX b"));
    assert_has(client_take(&client), "-ERR Prefix 'b' overlaps");
    client_close(&client);
}
