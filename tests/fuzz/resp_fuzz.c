/* resp_fuzz.c: bytes of a Redis client, whole and split in two. The replies must be the same, and
 * each complete, whatever came in. The first byte says where the split is; what the core answers
 * follows from what it is asked. */
#include <stdlib.h>
#include <string.h>
#include "bytes.h"
#include "edge.h"
#include "ensure.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_answer(struct edge_conn *conn, const struct op *op, uint32_t slot)
{
    static const enum status statuses[] = {STATUS_OK,           STATUS_OK,       STATUS_MISSING,
                                           STATUS_PRECONDITION, STATUS_DEADLINE, STATUS_TYPE};
    const struct op_kv kv = op_is_kv(op) ? op->kv : (struct op_kv){0};
    unsigned salt = (unsigned)(op->key.size + kv.body.size + op->kind + op->etag_count);
    unsigned type = op->kind == OP_COLLECTION ? TYPE_SET + salt % 2 : 1 + salt % (TYPE_COUNT - 1);
    struct result_value value = {.etag = 9, .body = op->key, .meta = kv.meta, .type = TYPE_VALUE};
    const struct result_element elements[] = {
        {.path = slice_of("\003a", 2), .types = 1u << TYPE_VALUE},
        {.path = slice_of("\004f\0\007", 4),
         .types = 1u << TYPE_REGISTER,
         .value_count = 1,
         .values = &value}};
    struct result_item item = {.key = op->key.size ? op->key : slice_text("k"), .siblings = 1};
    struct result result = {.kind = op->kind,
                            .status = statuses[salt % 6],
                            .acks = 1,
                            .required = 2,
                            .total = 3,
                            .types = 1u << type,
                            .number = -(int64_t)salt,
                            .value_count = 1,
                            .values = &value,
                            .element_count = 2,
                            .elements = elements,
                            .has_more_elements = op->kind == OP_COLLECTION &&
                                                 op->collection.after.size == 0 && salt % 3 == 0};

    if (op->kind == OP_LIST)
        result.list =
            (struct result_list){.items = &item,
                                 .item_count = 1,
                                 .is_truncated = op->list.after.size == 0 && salt % 3 == 0};

    ensure(op->ns.size >= 1 && op->ns.size <= NS_SIZE_MAX && op->key.size <= ROW_NAME_SIZE_MAX);
    ensure(op->kind != OP_UPDATE || kv.update != UPDATE_COUNTER || kv.body.size == 8);
    edge_conn_reply(conn, slot, 0, &result);
}

static void fuzz_feed(struct edge_conn *conn, struct slice bytes)
{
    struct op op;
    uint32_t slot;

    if (edge_conn_receive(conn, 0, bytes) != STATUS_OK)
        return;
    while (edge_conn_next(conn, &op, &slot))
        fuzz_answer(conn, &op, slot);
}

/* Walks over the replies: lines, strings with their lengths, and lists of these. */
static void fuzz_check(struct slice output)
{
    size_t at = 0, left = 0;

    while (at < output.size) {
        const uint8_t *line = output.data + at;
        const uint8_t *end = memchr(line, '\r', output.size - at);
        size_t count = 0;

        ensure(end && (size_t)(end - output.data) + 1 < output.size && end[1] == '\n');
        ensure(!memchr(line, '\n', (size_t)(end - line)));
        for (const uint8_t *c = line + 1; c < end && *c >= '0' && *c <= '9'; c++)
            count = count * 10 + *c - '0';
        at = (size_t)(end - output.data) + 2;
        left -= left > 0;
        if (*line == '$' && line[1] != '-')
            at += count + 2;
        else if (*line == '*' || *line == '~' || *line == '%')
            left += *line == '%' ? 2 * count : count;
        else
            ensure(memchr("+-:_$", *line, 5) != NULL);
        ensure(at <= output.size);
    }
    ensure(left == 0);
}

static struct buffer fuzz_run(struct slice bytes, size_t split)
{
    struct metrics metrics = {0};
    struct edge_config config = {.version = "1", .value_max = 2000, .args_max = 4096, .seed = 3};
    struct edge *edge;
    struct edge_conn *conn;
    struct slice output;
    struct buffer copy;

    config.name = label_make(slice_text("peer-1"));
    config.metrics[0] = &metrics;
    edge = edge_new(&config);
    conn = edge_conn_new(edge, LISTENER_RESP, true, 0);
    ensure(edge && conn);
    fuzz_feed(conn, slice_of(bytes.data, split));
    fuzz_feed(conn, slice_of(bytes.data + split, bytes.size - split));
    output = edge_conn_output(conn);
    fuzz_check(output);
    buffer_init(&copy, EDGE_OUTPUT_MAX);
    ensure(buffer_append(&copy, output.data, output.size));
    (void)edge_conn_deadline(conn);
    edge_conn_expire(conn, INSTANT_S(1000));
    edge_conn_delete(conn);
    edge_delete(edge);
    return copy;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice bytes;
    struct buffer whole, split;

    if (size < 2)
        return 0;
    bytes = slice_of(data + 1, size - 1);
    whole = fuzz_run(bytes, 0);
    split = fuzz_run(bytes, data[0] % bytes.size);
    ensure(slice_equal(slice_of(whole.data, whole.size), slice_of(split.data, split.size)));
    buffer_close(&whole);
    buffer_close(&split);
    return 0;
}
