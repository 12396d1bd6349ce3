/* script_net.h: scripts that take one from the key "a" and add it to "b", in the namespace of
 * strong_net.h. */
#ifndef TEST_NODE_SCRIPT_NET_H
#define TEST_NODE_SCRIPT_NET_H

#include "redis.h"
#include "strong_net.h"
#include "txn.h"

static uint8_t script_room[8192];

static const char *const SCRIPT_KEYS[] = {"a", "b"};

NET_MAYBE struct op script_op(enum script_step step)
{
    return (struct op){.kind = OP_UPDATE,
                       .kv.update = UPDATE_TXN,
                       .kv.is_multi_row = true,
                       .kv.returns_value = true,
                       .is_brief = true,
                       .kv.txn.script = (uint8_t)step,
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

/* Adds to a key as a script sees it, and returns what it replies; `revision` is what it has seen.
 */
NET_MAYBE int64_t script_ask(struct net *net, unsigned peer, unsigned key, uint64_t *revision)
{
    struct op op = script_op(key == 0 ? SCRIPT_FIRST_QUERY : SCRIPT_QUERY);
    struct writer out = writer_over(script_room, sizeof(script_room));
    struct buffer steps;
    const struct net_reply *reply;
    struct reader in;
    struct edit_answer answer;

    buffer_init(&steps, 1000);
    script_put_step(&steps, EDIT_CLOCK, 1000);
    script_put_add(&steps, SCRIPT_KEYS[key], key == 0 ? "-1" : "1");
    script_put_step(&steps, EDIT_ROLLBACK, 0);
    script_put_part(&out, SCRIPT_KEYS[key], &steps);
    buffer_close(&steps);
    op.kv.body = writer_done(&out);
    reply = net_do(net, peer, &op);
    assert_int_equal(reply->status, STATUS_OK);
    *revision = reply->revision;
    in = reader_over(slice_of(reply->bodies[0], sizeof(reply->bodies[0])));
    answer = edit_take_answer(&in);
    assert_int_equal(answer.kind, ANSWER_TEXT);
    return strtoll((const char *)answer.text.data + 1, NULL, 10);
}

/* The end of a script that has seen these; without `writes` it has changed nothing. */
NET_MAYBE struct op script_end_of(const uint64_t revisions[2], bool writes)
{
    struct op op = script_op(SCRIPT_COMMIT);
    struct writer out = writer_over(script_room, sizeof(script_room));

    for (unsigned i = 0; i < 2; i++) {
        struct buffer steps;

        buffer_init(&steps, 1000);
        script_put_step(&steps, EDIT_IF_REVISION, revisions[i]);
        script_put_step(&steps, EDIT_CLOCK, 1000);
        if (writes)
            script_put_add(&steps, SCRIPT_KEYS[i], i == 0 ? "-1" : "1");
        script_put_part(&out, SCRIPT_KEYS[i], &steps);
        buffer_close(&steps);
    }
    op.kv.body = writer_done(&out);
    return op;
}

NET_MAYBE struct op script_end(const uint64_t revisions[2])
{
    return script_end_of(revisions, true);
}

/* Runs it until it is made; returns how many tries that took. */
NET_MAYBE unsigned script_move(struct net *net, unsigned peer)
{
    for (unsigned tries = 1; tries < 20; tries++) {
        uint64_t revisions[2];
        int64_t a = script_ask(net, peer, 0, &revisions[0]),
                b = script_ask(net, peer, 1, &revisions[1]);
        struct op op = script_end(revisions);

        assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
        if (net->reply.bodies[0][0] == 0)
            continue;
        assert_int_equal(a, -b);
        return tries;
    }
    fail_msg("peer %u is never made", peer);
    return 0;
}

NET_MAYBE int64_t script_number(struct net *net, unsigned peer, const char *key)
{
    struct op op = net_op(OP_GET, key, NULL);

    op.ns = slice_text(LOCKS);
    return net_do(net, peer, &op)->status == STATUS_OK ? strtoll(net->reply.bodies[0], NULL, 10)
                                                       : 0;
}

#endif
