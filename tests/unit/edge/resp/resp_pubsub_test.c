/* resp_pubsub_test.c: channels, as clients of both versions of the protocol see them. */
#include "redis_program.h"
#include "resp_client.h"

#define SECRET "gos_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define OTHER "gos_1123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

/* Answers the SUBSCRIBE at hand: its client listens to so many names then. */
static void subscribed(struct client *client, const char *name, uint32_t total)
{
    struct result_channel channel = {.name = slice_text(name), .count = total};

    assert_int_equal(client->op.kind, OP_SUBSCRIBE);
    assert_false(redis_reply(client, &(struct result){.kind = OP_SUBSCRIBE,
                                                      .is_more = total == 1,
                                                      .channels.subscriptions = total,
                                                      .channels.count = 1,
                                                      .channels.items = &channel}));
}

static void say(struct client *client, const struct result_heard *heard)
{
    const struct result result = {.kind = OP_PUBLISH, .is_more = true, .publish.heard = heard};

    edge_conn_reply(client->conn, 0, 0, &result);
}

static void listen(struct client *client, const char *version)
{
    redis_open(client);
    assert_false(redis_ask(client, version));
    (void)client_take(client);
    assert_true(redis_ask(client, "SUBSCRIBE news"));
    assert_true(client->op.subscribe.is_subscribe);
    assert_slice(slice_of(client->op.subscribe.names.data + 4, client->op.subscribe.names.size - 4),
                 "news");
    subscribed(client, "news", 1);
}

static const struct result_heard news = {.channel = {(const uint8_t *)"news", 4},
                                         .body = {(const uint8_t *)"\0\r\n", 3}};

TEST(test_with_version_2_a_listener_does_nothing_else)
{
    struct client client;
    struct result_heard heard = news;

    listen(&client, "HELLO 2");
    redis_hears(&client, "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n");
    heard.body = slice_text("hi");
    say(&client, &heard);
    redis_hears(&client, "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$2\r\nhi\r\n");
    assert_false(redis_ask(&client, "GET a"));
    assert_memory_equal(client_take(&client), "-ERR Can't execute 'get': only", 30);
    assert_false(redis_ask(&client, "PING"));
    redis_hears(&client, "*2\r\n$4\r\npong\r\n$0\r\n\r\n");
    assert_true(redis_ask(&client, "UNSUBSCRIBE news"));
    assert_false(client.op.subscribe.is_subscribe);
    subscribed(&client, "news", 0);
    redis_hears(&client, "*3\r\n$11\r\nunsubscribe\r\n$4\r\nnews\r\n:0\r\n");
    assert_true(redis_ask(&client, "GET a"));
    client_close(&client);
}

TEST(test_with_version_3_messages_are_pushes)
{
    struct client client;
    struct result_heard heard = {.kind = LISTEN_PATTERN,
                                 .pattern = slice_text("n*"),
                                 .channel = slice_text("news"),
                                 .body = slice_text("hi")};
    struct slice output;

    listen(&client, "HELLO 3");
    redis_hears(&client, ">3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n");
    assert_true(redis_ask(&client, "GET a")); /* what comes meanwhile is not held up by it */
    say(&client, &heard);
    redis_hears(&client, ">4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$2\r\nhi\r\n");
    assert_false(redis_reply(&client, &(struct result){.status = STATUS_MISSING}));
    redis_hears(&client, "_\r\n");
    say(&client, &news); /* any bytes */
    output = edge_conn_output(client.conn);
    assert_int_equal(output.size, 36);
    assert_memory_equal(output.data + output.size - 9, "$3\r\n\0\r\n\r\n", 9);
    client_close(&client);
}

TEST(test_many_names_are_many_replies)
{
    struct client client;
    const struct result_channel channels[] = {{slice_text("a"), 1}, {slice_text("b"), 2}};
    struct reader in;

    redis_open(&client);
    assert_true(redis_ask(&client, "PSUBSCRIBE a b"));
    assert_int_equal(client.op.subscribe.listen, LISTEN_PATTERN);
    in = reader_over(client.op.subscribe.names);
    assert_slice(read_slice(&in, read_u32(&in)), "a");
    assert_slice(read_slice(&in, read_u32(&in)), "b");
    assert_true(reader_is_done(&in));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_SUBSCRIBE,
                                                       .is_more = true,
                                                       .channels.subscriptions = 2,
                                                       .channels.count = 2,
                                                       .channels.items = channels}));
    redis_hears(&client, "*3\r\n$10\r\npsubscribe\r\n$1\r\na\r\n:1\r\n"
                         "*3\r\n$10\r\npsubscribe\r\n$1\r\nb\r\n:2\r\n");
    client_close(&client);
}

TEST(test_who_listens_to_nothing_ends_that)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "UNSUBSCRIBE"));
    redis_hears(&client, "*3\r\n$11\r\nunsubscribe\r\n$-1\r\n:0\r\n");
    assert_false(redis_ask(&client, "SUNSUBSCRIBE a"));
    redis_hears(&client, "*3\r\n$12\r\nsunsubscribe\r\n$1\r\na\r\n:0\r\n");
    client_close(&client);
}

/* As much as Redis keeps for one, then the connection ends. */
TEST(test_a_client_that_does_not_read_is_cut)
{
    static char large[1 << 20];
    struct client client;
    struct result_heard heard = news;
    unsigned said = 0;

    heard.body = slice_of(large, sizeof large);
    listen(&client, "HELLO 3");
    while (!edge_conn_wants_close(client.conn)) {
        assert_true(++said < 100);
        say(&client, &heard);
    }
    assert_int_equal(said, LISTENER_OUTPUT_MAX / sizeof large + 1);
    assert_int_equal(client.metrics.values[METRIC_LISTENERS_CUT], 1);
    assert_int_equal(edge_conn_output(client.conn).size, 0);
    say(&client, &heard); /* one more was on its way */
    client_close(&client);
}

/* A token for some keys has no part in what is said to all; one that is revoked hears no more. */
TEST(test_channels_want_a_token_for_all_keys)
{
    struct token token = {.scopes = TOKEN_READ, .prefix_size = 9, .prefix = "default/a"};
    struct tokens *tokens = tokens_new();
    struct client client;

    for (unsigned i = 0; i < 2; i++, token.prefix_size = 0) {
        token_hash(slice_text(i ? OTHER : SECRET), token.hash);
        assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    }
    redis_open_with(&client, NULL, tokens);
    assert_false(redis_ask(&client, "AUTH " SECRET));
    assert_false(redis_ask(&client, "SUBSCRIBE abc"));
    assert_true(strstr(client_take(&client), "+OK\r\n-NOPERM ") != NULL);
    assert_false(redis_ask(&client, "AUTH " OTHER));
    assert_false(redis_ask(&client, "PUBLISH abc 1"));
    assert_true(strstr(client_take(&client), "+OK\r\n-NOPERM ") != NULL);
    assert_true(redis_ask(&client, "SUBSCRIBE abc"));
    subscribed(&client, "abc", 1);
    (void)client_take(&client);
    say(&client, &news);
    assert_has(client_take(&client), "message");
    token.is_revoked = true;
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    say(&client, &news);
    assert_string_equal(client_take(&client), "-NOAUTH a valid token is required\r\n");
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
    tokens_delete(tokens);
}

/* A peer that stops tells it so: nothing that it asked is under way. */
TEST(test_who_only_listens_is_let_go)
{
    struct client client;

    listen(&client, "HELLO 3");
    (void)client_take(&client);
    assert_true(redis_ask(&client, "GET a"));
    edge_conn_end(client.conn);
    assert_false(redis_reply(&client, &(struct result){.status = STATUS_MISSING}));
    redis_hears(&client, "_\r\n");
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
    listen(&client, "HELLO 3");
    (void)client_take(&client);
    edge_conn_end(client.conn);
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

TEST(test_a_peer_that_starts_closes_instead_of_refusing_a_subscription)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "SUBSCRIBE a"));
    assert_false(
        redis_reply(&client, &(struct result){.kind = OP_SUBSCRIBE, .status = STATUS_NOT_READY}));
    redis_hears(&client, "");
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

TEST(test_who_listens_is_told)
{
    struct client client;
    const struct result_channel channels[] = {{slice_text("a"), 1}, {slice_text("b"), 2}};
    const struct result result = {
        .kind = OP_CHANNELS, .channels.count = 2, .channels.items = channels};

    redis_open(&client);
    assert_true(redis_ask(&client, "PUBSUB CHANNELS ?"));
    assert_slice(client.op.channels.pattern, "?");
    assert_false(redis_reply(&client, &result));
    redis_hears(&client, "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
    assert_true(redis_ask(&client, "PUBSUB NUMSUB a b"));
    assert_true(client.op.channels.is_count);
    assert_false(redis_reply(&client, &result));
    redis_hears(&client, "*4\r\n$1\r\na\r\n:1\r\n$1\r\nb\r\n:2\r\n");
    assert_true(redis_ask(&client, "PUBSUB NUMPAT"));
    assert_false(redis_reply(&client, &result));
    redis_hears(&client, ":2\r\n");
    assert_false(redis_ask(&client, "PUBSUB ELSE"));
    assert_memory_equal(client_take(&client), "-ERR unknown subcommand", 23);
    client_close(&client);
}

TEST(test_RESET_makes_a_new_client)
{
    struct client client;

    listen(&client, "HELLO 3");
    (void)client_take(&client);
    assert_true(redis_ask(&client, "RESET"));
    assert_int_equal(client.op.subscribe.listen, LISTEN_KINDS);
    assert_false(client.op.subscribe.is_subscribe);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_SUBSCRIBE}));
    redis_hears(&client, "+RESET\r\n");
    assert_false(redis_ask(&client, "MULTI"));
    assert_false(redis_ask(&client, "RESET"));
    redis_hears(&client, "+OK\r\n+RESET\r\n");
    assert_false(redis_ask(&client, "CLIENT SETNAME me"));
    assert_false(redis_ask(&client, "RESET"));
    assert_false(redis_ask(&client, "CLIENT GETNAME"));
    redis_hears(&client, "+OK\r\n+RESET\r\n$-1\r\n");
    assert_true(redis_ask(&client, "GET a"));
    assert_false(redis_reply(&client, &(struct result){.status = STATUS_MISSING}));
    redis_hears(&client, "$-1\r\n");
    client_close(&client);
}

/* Listeners may read what was written before the message. Only further messages need not wait for
 * other peers to have received it. */
TEST(test_publish_waits_for_everything_but_another_publish)
{
    const struct result heard = {.kind = OP_PUBLISH, .publish.receivers = 3};
    struct client client;
    uint32_t first;

    redis_open(&client);
    assert_true(redis_ask(&client, "SET a 1"));
    assert_false(redis_ask(&client, "PUBLISH changed a"));
    assert_true(redis_reply(&client, &(struct result){.kind = OP_PUT}));
    assert_int_equal(client.op.kind, OP_PUBLISH);
    assert_slice(client.op.publish.channel, "changed");
    assert_slice(client.op.publish.message, "a");
    first = client.slot;
    assert_true(redis_ask(&client, "SPUBLISH changed b"));
    assert_int_equal(client.op.publish.listen, LISTEN_SHARD);
    assert_false(redis_ask(&client, "SET a 2"));
    edge_conn_reply(client.conn, first, 0, &heard);
    redis_hears(&client, "+OK\r\n:3\r\n");
    assert_true(redis_reply(&client, &heard));
    assert_int_equal(client.op.kind, OP_PUT);
    client_close(&client);
}

TEST(test_a_subscriber_that_missed_events_is_disconnected)
{
    const struct result lost = {
        .kind = OP_PUBLISH, .status = STATUS_OVERLOAD, .is_more = true, .publish.heard = &news};
    struct client client;

    listen(&client, "HELLO 2");
    (void)client_take(&client);
    assert_false(edge_conn_wants_close(client.conn));
    edge_conn_reply(client.conn, 0, 0, &lost);
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

TEST(test_a_message_waits_for_the_reply_of_a_script)
{
    const struct result_heard heard = {
        .kind = LISTEN_CHANNEL, .channel = slice_text("c"), .body = slice_text("m")};
    buffer_auto records = {.max = 100};
    struct client client;

    redis_open_strong(&client);
    assert_false(redis_ask(&client, "HELLO 3"));
    assert_true(redis_ask(&client, "SUBSCRIBE c"));
    redis_reply(&client, &(struct result){.kind = OP_SUBSCRIBE, .is_more = true});
    (void)client_take(&client);
    assert_true(redis_ask(&client, "EVAL return~1 1 a"));
    edge_conn_reply(client.conn, 0, 0,
                    &(struct result){.kind = OP_PUBLISH, .is_more = true, .publish.heard = &heard});
    redis_hears(&client, "");
    assert_true(program_put(&records, PROGRAM_REPLY, 0, slice_text(":1\r\n")));
    redis_reply(&client,
                &(struct result){.kind = OP_PROGRAM,
                                 .value_count = 1,
                                 .values = &(struct result_value){.body = buffer_slice(&records)}});
    redis_hears(&client, ":1\r\n>3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nm\r\n");
    client_close(&client);
}
