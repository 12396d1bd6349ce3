/* redis_fuzz.c: the payloads of RESTORE, and the arguments of commands in a strong namespace. The
 * input is lines of inline commands, and after a zero byte a payload that is restored to the key
 * `k` first. All keys share one value. Whatever the commands leave must survive DUMP and RESTORE,
 * and each member that it lists must be found. */
#include "edge.h"
#include "fuzz_words.h"
#include "redis.h"

#define WALL_MS 1800000000000u

static struct crdt_object object;
static struct edge_conn *conn;
static struct block {
    struct block *next;
    max_align_t bytes[];
} * blocks;

static void *owner_allocate(void *context, size_t size)
{
    struct block *block = malloc(sizeof *block + size);

    (void)context;
    ensure(block);
    block->next = blocks;
    blocks = block;
    return block->bytes;
}

static struct slice owner_copy(struct slice bytes)
{
    return bytes.size == 0
               ? slice_text("")
               : slice_of(memcpy(owner_allocate(NULL, bytes.size), bytes.data, bytes.size),
                          bytes.size);
}

static bool owner_is_strong(void *context, struct slice ns)
{
    (void)context, (void)ns;
    return true;
}

/* Runs the commands on one key as its owner would. Any other request times out. */
static void owner_answer(const struct op *op, uint32_t slot)
{
    static uint64_t stamp;
    struct result_value value = {.type = TYPE_VALUE};
    struct result result = {.kind = op->kind, .status = STATUS_DEADLINE};
    struct buffer answers;

    buffer_init(&answers, 1u << 20);
    if (op_is_update(op, UPDATE_EDIT) && !op->kv.is_multi_row && !op->wait_ms) {
        const struct redis_edit edit = {
            .steps = owner_copy(op->kv.body), .wall_ms = WALL_MS, .alloc = owner_allocate};

        ensure(redis_steps_are_valid(edit.steps));
        result.status =
            redis_edit(&object, &(struct dot){CRDT_SHOWN_ACTOR, ++stamp}, &edit, &answers);
        result.status = result.status == STATUS_NOT_MODIFIED ? STATUS_OK : result.status;
        value.body = slice_of(answers.data, answers.size);
        result.types = 1u << TYPE_VALUE;
        result.values = &value;
        result.value_count = 1;
    }
    edge_conn_reply(conn, slot, 0, &result);
    buffer_close(&answers);
}

/* Sends the bytes, and returns the replies. */
static struct slice client_send(struct slice bytes)
{
    struct slice replies;
    struct op op;
    uint32_t slot;

    if (edge_conn_receive(conn, 0, bytes) != STATUS_OK)
        return slice_text("");
    for (unsigned i = 0; i < 100 && edge_conn_next(conn, &op, &slot); i++)
        owner_answer(&op, slot);
    replies = owner_copy(edge_conn_output(conn));
    edge_conn_sent(conn, replies.size);
    (void)fuzz_count_replies(replies);
    return replies;
}

/* Runs a command whose last argument is binary. `start` is all that precedes that argument. */
static struct slice client_call(const char *start, struct slice last)
{
    char size[32];

    snprintf(size, sizeof size, "$%zu\r\n", last.size);
    (void)client_send(slice_text(start));
    (void)client_send(slice_text(size));
    (void)client_send(last);
    return client_send(slice_text("\r\n"));
}

static struct slice client_restore(struct slice payload)
{
    crdt_object_clear(&object);
    return client_call("*4\r\n$7\r\nRESTORE\r\n$1\r\nk\r\n$1\r\n0\r\n", payload);
}

/* Removes and returns the first string of a reply. */
static struct slice reply_string(struct slice *reply)
{
    size_t size = strtoul((const char *)fuzz_cut(reply, '\n').data + 1, NULL, 10);
    struct slice text = slice_of(reply->data, size);

    *reply = fuzz_after(*reply, size + 2);
    return text;
}

static void check_members(const char *list, const char *find)
{
    struct slice reply = client_send(slice_text(list));

    if (fuzz_cut(&reply, '\n').data[0] != '*')
        return;
    for (unsigned i = 0; reply.size > 0 && i < 20; i++) {
        struct slice found = client_call(find, reply_string(&reply));

        ensure(!slice_equal(found, slice_text(*list == 'Z' ? "$-1\r\n" : ":0\r\n")));
    }
}

static void check_value(void)
{
    struct slice reply = client_send(slice_text("DUMP k\n")), rest = reply;

    if (reply.data[0] != '$' || reply.data[1] == '-' || reply.size > 8192)
        return;
    ensure(slice_equal(client_restore(reply_string(&rest)), slice_text("+OK\r\n")));
    ensure(slice_equal(client_send(slice_text("DUMP k\n")), reply));
    check_members("SMEMBERS k\n", "*3\r\n$9\r\nSISMEMBER\r\n$1\r\nk\r\n");
    check_members("HKEYS k\n", "*3\r\n$7\r\nHEXISTS\r\n$1\r\nk\r\n");
    check_members("ZRANGE k 0 -1\n", "*3\r\n$6\r\nZSCORE\r\n$1\r\nk\r\n");
    (void)client_send(slice_text("XINFO STREAM k FULL\n"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice payload = slice_of(data, size), commands = fuzz_cut(&payload, 0);
    struct metrics metrics = {0};
    struct edge *edge = edge_new(&(struct edge_config){.version = "1",
                                                       .value_max = 1u << 14,
                                                       .args_max = 4096,
                                                       .ordered = owner_is_strong,
                                                       .metrics = {&metrics}});

    edge_set_wall(edge, WALL_MS);
    conn = edge_conn_new(edge, LISTENER_RESP, true, 0);
    (void)client_restore(payload);
    while (commands.size > 0) {
        (void)client_send(fuzz_cut(&commands, '\n'));
        (void)client_send(slice_text("\n"));
    }
    edge_conn_delete(conn);
    conn = edge_conn_new(edge, LISTENER_RESP, true, 0);
    check_value();
    edge_conn_delete(conn);
    edge_delete(edge);
    for (struct block *next; blocks; blocks = next) {
        next = blocks->next;
        free(blocks);
    }
    return 0;
}
