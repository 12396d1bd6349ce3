/* resp_fuzz.c: the bytes of a Redis client. The parser must agree with a simple model, and the
 * replies must be complete, and the same however the input is split. The first byte selects the
 * split, and whether cluster mode is on. The result of an op depends only on the op. */
#include "edge.h"
#include "fuzz_words.h"
#include "resp/resp_parse.h"

#define ARGS_MAX 4096u

/* Reads a line with a mark and a number in its shortest form. */
static bool model_length(struct slice *bytes, char mark, long *number)
{
    char line[32], shortest[32];

    snprintf(line, sizeof line, "%.*s", bytes->size < 16 ? (int)bytes->size : 16, bytes->data);
    *number = line[0] ? strtol(line + 1, NULL, 10) : 0;
    snprintf(shortest, sizeof shortest, "%c%ld\r\n", mark, *number);
    *bytes = fuzz_after(*bytes, strlen(shortest));
    return strlen(shortest) <= 13 && strncmp(line, shortest, strlen(shortest)) == 0;
}

/* Compares the first request, if it is an array, with what the parser finds byte by byte. */
static void fuzz_parse(struct slice bytes)
{
    static struct slice args[ARGS_MAX];
    const struct resp_bounds bounds = {ARGS_MAX, 1u << 20, 1u << 20};
    enum status status = STATUS_INCOMPLETE;
    struct resp_parser parser = {0};
    struct slice rest = bytes;
    long count, size;
    bool is_valid = model_length(&rest, '*', &count);

    if (bytes.data[0] != '*')
        return;
    for (size_t i = 1; i <= bytes.size && status == STATUS_INCOMPLETE; i++)
        status = resp_parse(&parser, slice_of(bytes.data, i), &bounds, args);
    for (long i = 0; is_valid && i < count; i++) {
        is_valid = model_length(&rest, '$', &size) && size >= 0 &&
                   slice_has_prefix(fuzz_after(rest, (size_t)size), slice_text("\r\n"));
        ensure(status != STATUS_OK || slice_equal(args[i], slice_of(rest.data, (size_t)size)));
        rest = fuzz_after(rest, (size_t)size + 2);
    }
    ensure(is_valid == (status == STATUS_OK));
    ensure(!is_valid || parser.at == bytes.size - rest.size);
}

/* The slot of the subscription for invalidation messages, or UINT32_MAX. */
static uint32_t tracking;

/* Answers the ops of cluster mode and of client-side caching. Every write invalidates its key. */
static bool fuzz_answer_peers(struct edge_conn *conn, const struct op *op, uint32_t slot)
{
    static const char tag[] = "\032redis=redis://0.0.0.0:7490";
    const struct result_member members[] = {{.is_self = true,
                                             .rank = RANK_ALIVE,
                                             .tags = slice_text(tag),
                                             .mesh = {4, {10, 0, 0, 1}, 1}},
                                            {.id.bytes = {1},
                                             .rank = RANK_ALIVE,
                                             .tags = slice_text(tag),
                                             .mesh = {4, {10, 0, 0, 2}, 1}}};
    const struct result_heard change = {.kind = LISTEN_KEYS, .body = op->key};
    struct result result = {.kind = op->kind};

    if (op->kind == OP_PUT && tracking != UINT32_MAX)
        edge_conn_reply(
            conn, tracking, 0,
            &(struct result){.kind = OP_PUBLISH, .is_more = true, .publish.heard = &change});
    if (op->kind == OP_MEMBERS) {
        result.view = (struct result_view){.members = members, .member_count = 2};
    } else if (op->kind == OP_SUBSCRIBE && op->subscribe.listen == LISTEN_KEYS) {
        result.is_more = op->subscribe.is_subscribe && tracking == UINT32_MAX;
        tracking = result.is_more ? slot : tracking;
    } else if (op->ns.size == 0 && op->key.size == 0 && !op_is_kv(op)) {
        result.status = STATUS_DEADLINE;
    } else {
        return false;
    }
    edge_conn_reply(conn, slot, 0, &result);
    return true;
}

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
        if (!fuzz_answer_peers(conn, &op, slot))
            fuzz_answer(conn, &op, slot);
}

static struct buffer fuzz_run(struct slice bytes, size_t split, bool is_cluster)
{
    static const char *const on[] = {"true"};
    static const struct edge_setting cluster = {.key = "resp.cluster", .items = on, .count = 1};
    static const struct address here = {4, {10, 0, 0, 1}, 7490};
    struct metrics metrics = {0};
    struct edge_config config = {
        .version = "1", .value_max = 2000, .args_max = ARGS_MAX, .seed = 3};
    struct edge *edge;
    struct edge_conn *conn;
    struct slice output;
    struct buffer copy;

    config.name = label_make(slice_text("peer-1"));
    config.metrics[0] = &metrics;
    config.settings = &cluster;
    config.setting_count = is_cluster;
    tracking = UINT32_MAX;
    edge = edge_new(&config);
    conn = edge_conn_new(edge, LISTENER_RESP, true, 0);
    ensure(edge && conn);
    edge_conn_set_addresses(conn, &here, &here);
    fuzz_feed(conn, slice_of(bytes.data, split));
    fuzz_feed(conn, slice_of(bytes.data + split, bytes.size - split));
    output = edge_conn_output(conn);
    (void)fuzz_count_replies(output);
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
    fuzz_parse(bytes);
    whole = fuzz_run(bytes, 0, data[0] & 1);
    split = fuzz_run(bytes, data[0] % bytes.size, data[0] & 1);
    if (!fuzz_find(slice_of(whole.data, whole.size), "qbuf=")) /* the size of the unread input */
        ensure(slice_equal(slice_of(whole.data, whole.size), slice_of(split.data, split.size)));
    buffer_close(&whole);
    buffer_close(&split);
    return 0;
}
