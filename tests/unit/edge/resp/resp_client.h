/* resp_client.h: a Redis client of one connection for the unit tests: it sends commands, the test
 * is the core. */
#ifndef GOSSAMER_TESTS_RESP_CLIENT_H
#define GOSSAMER_TESTS_RESP_CLIENT_H

#include "conn/edge_conn.h"
#include "edge_client.h"
#include "edit.h"
#include "txn.h"

static inline void redis_open_with(struct client *client, const char *token,
                                   const struct tokens *tokens)
{
    client_open_with(client, token, tokens);
    client_connect(client, LISTENER_RESP);
}

static inline void redis_open(struct client *client)
{
    redis_open_with(client, NULL, NULL);
}

/* Writes words, separated by single spaces, as a command; '~' stands for a space. */
static inline size_t redis_spell(char *text, size_t size, const char *words)
{
    size_t count = 1, at;

    for (const char *c = words; *c; c++)
        count += *c == ' ';
    at = (size_t)snprintf(text, size, "*%zu\r\n", count);
    for (size_t length; count > 0; count--, words += length + (words[length] != 0)) {
        length = strcspn(words, " ");
        at += (size_t)snprintf(text + at, size - at, "$%zu\r\n", length);
        for (size_t i = 0; i < length; i++)
            text[at++] = words[i] == '~' ? ' ' : words[i];
        at += (size_t)snprintf(text + at, size - at, "\r\n");
    }
    assert_true(at < size);
    return at;
}

/* Takes the next op. Those in RESP_NAMESPACE are answered here: reads find nothing, and writes
 * succeed. resp_shared_test.c tests them. */
static inline bool redis_next(struct client *client)
{
    while (edge_conn_next(client->conn, &client->op, &client->slot)) {
        struct result result = {.kind = client->op.kind,
                                .status = client->op.kind == OP_GET ? STATUS_MISSING : STATUS_OK};

        if (!slice_equal(client->op.ns, slice_text(RESP_NAMESPACE)) &&
            !(client->op.kind == OP_PUBLISH &&
              slice_equal(client->op.publish.channel, slice_text(SCRIPT_FLUSH_CHANNEL))))
            return true;
        edge_conn_reply(client->conn, client->slot, client->conn->now, &result);
    }
    return false;
}

/* Sends one command; true when it became an op: client->op and client->slot. */
static inline bool redis_ask(struct client *client, const char *words)
{
    char text[8192];
    size_t size = redis_spell(text, sizeof text, words);

    assert_int_equal(edge_conn_receive(client->conn, 0, slice_of(text, size)), STATUS_OK);
    return redis_next(client);
}

/* Answers the op at hand with a status, as a core that has done its work. True when another one
 * came out of it. */
static inline bool redis_reply(struct client *client, const struct result *result)
{
    edge_conn_reply(client->conn, client->slot, 0, result);
    return redis_next(client);
}

/* A client whose keys have one order. */
static inline void redis_open_strong(struct client *client)
{
    redis_open(client);
    assert_false(redis_ask(client, "SELECT strong"));
    (void)client_take(client);
}

/* Answers steps, as their owner does: `answers` of them. */
static inline bool redis_answer(struct client *client, const struct edit_answer *answers,
                                unsigned count)
{
    static uint8_t room[1024];
    struct writer out = writer_over(room, sizeof room);
    struct result_value value = {.type = TYPE_VALUE};
    const struct result result = {
        .kind = OP_UPDATE, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value};

    for (unsigned i = 0; i < count; i++)
        edit_put_answer(&out, &answers[i]);
    value.body = writer_done(&out);
    return redis_reply(client, &result);
}

static inline bool redis_number(struct client *client, int64_t number)
{
    return redis_answer(client, &(struct edit_answer){.kind = ANSWER_NUMBER, .number = number}, 1);
}

/* The steps of the op at hand, as text: "kind/flags/number/text" each. */
static inline const char *redis_steps(const struct client *client)
{
    static char text[1024];
    struct reader in = reader_over(client->op.kv.body);
    size_t at = 0;

    assert_int_equal(client->op.kind, OP_UPDATE);
    assert_int_equal(client->op.kv.update, UPDATE_EDIT);
    text[0] = 0;
    while (reader_left(&in) > 0) {
        struct edit_step step = edit_take(&in);

        at += (size_t)snprintf(text + at, sizeof text - at, "%s%d/%u/%lld/%.*s", at ? " " : "",
                               (int)step.kind, step.flags, (long long)step.number,
                               (int)step.text.size, (const char *)step.text.data);
    }
    assert_true(reader_is_done(&in) && at < sizeof text);
    return text;
}

static inline void redis_hears(struct client *client, const char *text)
{
    assert_string_equal(client_take(client), text);
}

#endif
