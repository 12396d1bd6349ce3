/* script_net.h: transactions and scripts in the namespace of strong_net.h. */
#ifndef TEST_NODE_SCRIPT_NET_H
#define TEST_NODE_SCRIPT_NET_H

#include "hash.h"
#include "redis.h"
#include "redis_program.h"
#include "strong_net.h"
#include "txn.h"

static uint8_t script_room[8192] __attribute__((unused));

static const char *const SCRIPT_KEYS[] = {"a", "b"};

NET_MAYBE struct op script_op(void)
{
    return (struct op){.kind = OP_UPDATE,
                       .kv.update = UPDATE_TXN,
                       .kv.is_multi_row = true,
                       .kv.returns_value = true,
                       .is_brief = true,
                       .ns = slice_text(LOCKS)};
}

NET_MAYBE void script_put_step(struct buffer *steps, enum edit_kind kind, uint64_t number)
{
    uint8_t bytes[EDIT_STEP_SIZE];
    struct writer out = writer_over(bytes, sizeof(bytes));

    edit_put(&out, &(struct edit_step){.kind = kind, .number = (int64_t)number});
    assert_true(buffer_append(steps, bytes, sizeof(bytes)));
}

NET_MAYBE void script_put_add(struct buffer *steps, const char *key, const char *number)
{
    const struct slice args[] = {slice_text("incrby"), slice_text(key), slice_text(number)};

    assert_true(redis_step_put(steps, EDIT_CALL, false, args, 3));
}

NET_MAYBE void script_put_part(struct writer *out, const char *key, const struct buffer *steps)
{
    struct txn_part part = {.ns = slice_text(LOCKS),
                            .key = slice_text(key),
                            .type = UPDATE_EDIT,
                            .then = slice_of(steps->data, steps->size)};

    txn_part_put(out, &part);
}

#define SCRIPT_MOVE "redis.call('decr', 'a') return redis.call('incr', 'b')"

/* Returns an OP_PROGRAM with one script. Its text is valid until the next call. */
NET_MAYBE struct op script_program(const char *source, uint8_t flags)
{
    static uint8_t bytes[2048];
    buffer_auto text = {.max = sizeof bytes};
    char sha[PROGRAM_SHA_SIZE + 1];

    (void)snprintf(sha, sizeof sha, "%040llx",
                   (unsigned long long)hash_xxh64(0, source, strlen(source)));
    assert_true(program_put_head(&text, &(struct program_head){.flags = flags,
                                                               .deletes_max = UINT32_MAX,
                                                               .trace_us = UINT32_MAX}) &&
                program_put_source(&text, sha, slice_text(source)) &&
                program_put_command(&text, PROGRAM_EVAL, 0,
                                    &(struct slice){(const uint8_t *)sha, PROGRAM_SHA_SIZE}, 1));
    return (struct op){.kind = OP_PROGRAM,
                       .is_brief = true,
                       .ns = slice_text(LOCKS),
                       .program.text = slice_of(memcpy(bytes, text.data, text.size), text.size)};
}

/* Returns what the client of such a script gets. */
NET_MAYBE const char *script_result(const struct net_reply *reply)
{
    static char text[sizeof reply->bodies[0]];
    struct reader in = reader_over(slice_of(reply->bodies[0], sizeof text));
    struct program_record record;

    do
        assert_true(program_take(&in, &record));
    while (record.kind != PROGRAM_REPLY && record.kind != PROGRAM_EXCEEDED);
    (void)snprintf(text, sizeof text, "%.*s", (int)record.text.size,
                   (const char *)record.text.data);
    return text;
}

/* Takes one from the key "a" and adds it to "b". */
NET_MAYBE void script_move(struct net *net, unsigned peer)
{
    struct op op = script_program(SCRIPT_MOVE, 0);

    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
}

NET_MAYBE int64_t script_number(struct net *net, unsigned peer, const char *key)
{
    struct op op = net_op(OP_GET, key, NULL);

    op.ns = slice_text(LOCKS);
    return net_do(net, peer, &op)->status == STATUS_OK ? strtoll(net->reply.bodies[0], NULL, 10)
                                                       : 0;
}

#endif
