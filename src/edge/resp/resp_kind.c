/* resp_kind.c: which of Redis' types keys have, for SCAN with TYPE. The index of keys knows that
 * one is a list or a stream or such, but not which. Their owners are asked for all of a page in one
 * transaction, which only reads. */
#include <strings.h>
#include "keyname.h"
#include "redis.h"
#include "resp.h"
#include "txn.h"

bool resp_kind_is_vague(struct slice type, const struct result_item *item)
{
    static const char *const types[] = {"list", "set", "hash", "zset", "stream"};
    bool is_one = false;

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        is_one |= resp_is_word(type, types[i]);
    return is_one && item->value.type == TYPE_REDIS;
}

bool resp_kind_add(struct resp_call *call, struct slice name)
{
    uint8_t key[KEY_SIZE_MAX];
    const struct slice args[] = {slice_text("type"), keyname_key(name, key)};
    struct txn_part part = {
        .ns = slice_of(call->resp->ns, call->resp->ns_size), .key = name, .type = UPDATE_EDIT};
    struct buffer steps;
    uint8_t *room = NULL;

    buffer_init(&steps, 2 * KEY_SIZE_MAX);
    if (redis_step_put(&steps, EDIT_CALL, false, args, 2)) {
        part.then = slice_of(steps.data, steps.size);
        room = buffer_reserve(&call->slot->base.text, txn_part_size(&part));
    }
    if (room) {
        struct writer out = writer_over(room, txn_part_size(&part));

        txn_part_put(&out, &part);
        call->slot->base.text.size += out.size;
    }
    buffer_close(&steps);
    return room != NULL;
}

static struct slice kind_questions(const struct resp_call *call)
{
    const struct buffer *text = &call->slot->base.text;
    size_t size = call->slot->resp.size;

    return slice_of(text->data + size, text->size - size);
}

enum resp_verdict resp_kind_ask(struct resp_call *call)
{
    resp_edit_ask(call, kind_questions(call));
    call->op->kv.update = UPDATE_TXN;
    call->op->kv.is_multi_row = true;
    return RESP_OP;
}

bool resp_kind_hear(const struct resp_call *call, const struct result *result, struct slice type,
                    struct edge_out *out)
{
    struct reader in = reader_over(kind_questions(call));
    struct txn_reply told;
    struct txn_part part;

    if (result->value_count == 0 || !txn_reply_open(result->values[0].body, &told))
        return false;
    while (txn_part_take(&in, &part)) {
        struct reader answers = reader_over(txn_answer_take(&told));
        struct slice reply = edit_take_answer(&answers).text; /* +list CR LF */
        uint8_t room[KEY_SIZE_MAX];

        if (reply.size != type.size + 3 ||
            strncasecmp((const char *)reply.data + 1, (const char *)type.data, type.size) != 0)
            continue;
        resp_put_bulk(out, keyname_key(part.key, room));
        call->slot->resp.last++;
    }
    return true;
}
