/* redis_fuzz.c: the payloads of RESTORE, and the arguments of commands in a strong namespace. The
 * input is lines of inline commands, and after a zero byte a payload that is restored to the key
 * `k` first. All keys share one value. Whatever the commands leave must survive DUMP and RESTORE,
 * and each member that it lists must be found. Function libraries must survive their dump too.
 *
 * The line "#wait" lets a second pass. After a first line "#together" the namespace has that
 * placement, and the commands are one pipeline. The payload is also tried as the contents of a
 * function dump, and as a program from another peer. */
#include "edge.h"
#include "fuzz_words.h"
#include "hash.h"
#include "redis.h"
#include "redis_program.h"
#include "txn.h"

#define WALL_MS 1800000000000u

static struct crdt_object object, marked, functions;
static struct value_call shared; /* what all calls of the value type have in common */
static bool is_together;
static struct edge *edge;
static struct edge_conn *conn;
static struct block {
    struct block *next;
    max_align_t bytes[];
} *blocks;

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

static bool owner_is_together(void *context, struct slice ns)
{
    (void)context, (void)ns;
    return is_together;
}

static enum status owner_apply(void *target, struct slice key, struct slice steps,
                               struct buffer *answers)
{
    static uint64_t stamp;
    struct value_call call = shared;

    (void)key;
    call.steps = owner_copy(steps);
    ensure(redis_steps_are_valid(call.steps));
    return redis_value_type.apply(target, &(struct dot){CRDT_SHOWN_ACTOR, ++stamp}, &call, answers);
}

static void owner_expect(void *target, struct slice key)
{
    (void)target;
    ensure(key.size <= ROW_NAME_SIZE_MAX);
}

static void owner_mark(void *target)
{
    marked = *(struct crdt_object *)target;
}

static void owner_undo(void *target)
{
    *(struct crdt_object *)target = marked;
}

/* A listing has no keys, and a channel no subscribers. */
static enum status owner_ask(void *target, const struct value_query *query, struct slice *answer)
{
    (void)target;
    *answer = slice_of("\0\0\0\0", query->kind == QUERY_NAMES ? 5 : 4);
    return STATUS_OK;
}

/* Runs a program as the sequencer would, for a few time slices. */
static enum status owner_run(struct slice program, struct buffer *reply)
{
    struct value_suspension suspension = {0};
    const struct value_keys keys = {.ns = slice_text("default"),
                                    .apply = owner_apply,
                                    .expect = owner_expect,
                                    .mark = owner_mark,
                                    .undo = owner_undo,
                                    .ask = owner_ask,
                                    .suspension = &suspension,
                                    .context = &object,
                                    .is_direct = true};
    struct value_call call = shared;
    struct program_record record;
    enum status status = STATUS_INCOMPLETE;
    struct reader in;

    call.steps = owner_copy(program);
    for (unsigned slices = 0; status == STATUS_INCOMPLETE && slices < 5; slices++) {
        suspension.work = 0;
        status = redis_value_type.run(&call, &keys, reply);
    }
    redis_value_type.abandon(&suspension);
    status = status == STATUS_INCOMPLETE ? STATUS_UNSUPPORTED : status;
    for (in = reader_over(buffer_slice(reply)); status == STATUS_OK && program_take(&in, &record);)
        ensure(record.kind != PROGRAM_REPLY || fuzz_count_replies(record.text) == 1);
    ensure(!in.is_bad);
    return status;
}

/* Answers as the owner of all keys would. Any other request times out. */
static void owner_answer(const struct op *op, uint32_t slot)
{
    bool is_functions = slice_equal(op->ns, slice_text(FUNCTIONS_NAMESPACE));
    struct result_value value = {.type = TYPE_VALUE};
    struct result result = {.kind = op->kind, .status = STATUS_DEADLINE};
    struct buffer answers;

    buffer_init(&answers, 1u << 20);
    if (op_is_update(op, UPDATE_PROGRAM) || op->kind == OP_PROGRAM) {
        result.status =
            owner_run(op->kind == OP_PROGRAM ? op->program.text : op->kv.body, &answers);
        ensure(result.status != STATUS_BAD);
        result.status = result.status == STATUS_NOT_MODIFIED ? STATUS_OK : result.status;
    } else if (op_is_update(op, UPDATE_EDIT) && !op->kv.is_multi_row && !op->wait_ms) {
        if (is_functions) /* the write expects the revision that it has read, which is 0 */
            crdt_object_clear(&functions);
        result.status =
            owner_apply(is_functions ? &functions : &object, op->key, op->kv.body, &answers);
        result.status = result.status == STATUS_NOT_MODIFIED ? STATUS_OK : result.status;
    } else if (op->kind == OP_GET && is_functions) {
        result.status = crdt_object_live_count(&functions) > 0 ? STATUS_OK : STATUS_MISSING;
    } else if (op->kind == OP_PUBLISH) {
        result.status = STATUS_OK;
    }
    if (result.status != STATUS_DEADLINE && result.status != STATUS_MISSING &&
        op->kind != OP_PUBLISH) {
        value.body = op->kind == OP_GET ? functions.values[0].body : buffer_slice(&answers);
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

static struct slice client_restore_functions(struct slice dump)
{
    crdt_object_clear(&functions);
    return client_call("*3\r\n$8\r\nFUNCTION\r\n$7\r\nRESTORE\r\n", dump);
}

static void check_functions(void)
{
    struct slice list, dump;

    if (crdt_object_live_count(&functions) == 0)
        return;
    list = client_send(slice_text("FUNCTION LIST WITHCODE\n"));
    dump = client_send(slice_text("FUNCTION DUMP\n"));
    ensure(slice_equal(client_restore_functions(reply_string(&dump)), slice_text("+OK\r\n")));
    ensure(slice_equal(client_send(slice_text("FUNCTION LIST WITHCODE\n")), list));
}

static void send_payload(struct slice payload)
{
    struct writer dump = writer_over(owner_allocate(NULL, payload.size + 11), payload.size + 11);
    buffer_auto reply = {.max = 1u << 20};

    write_slice(&dump, slice_text("GF1"));
    write_slice(&dump, payload);
    write_u64(&dump, hash_xxh64(0, dump.data, dump.size));
    (void)client_restore_functions(writer_done(&dump));
    (void)client_restore(payload);
    (void)owner_run(payload, &reply);
}

static void send_commands(struct slice commands)
{
    if (is_together)
        (void)client_send(fuzz_after(commands, strlen("#together\n")));
    while (!is_together && commands.size > 0) {
        struct slice line = fuzz_cut(&commands, '\n');

        if (slice_equal(line, slice_text("#wait")))
            edge_set_wall(edge, shared.wall_ms += 1000);
        (void)client_send(line);
        (void)client_send(slice_text("\n"));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice payload = slice_of(data, size), commands = fuzz_cut(&payload, 0);
    struct metrics metrics = {0};
    void *cache = NULL;

    shared = (struct value_call){.wall_ms = WALL_MS, .cache = &cache, .alloc = owner_allocate};
    is_together = slice_has_prefix(commands, slice_text("#together\n"));
    edge = edge_new(&(struct edge_config){.version = "1",
                                          .value_max = 1u << 14,
                                          .args_max = 4096,
                                          .ordered = owner_is_strong,
                                          .together = owner_is_together,
                                          .metrics = {&metrics}});
    edge_set_wall(edge, WALL_MS);
    conn = edge_conn_new(edge, LISTENER_RESP, true, 0);
    send_payload(payload);
    send_commands(commands);
    edge_conn_delete(conn);
    conn = edge_conn_new(edge, LISTENER_RESP, true, 0);
    check_value();
    check_functions();
    edge_conn_delete(conn);
    edge_delete(edge);
    if (cache)
        redis_value_type.free_cache(cache);
    for (struct block *next; blocks; blocks = next) {
        next = blocks->next;
        free(blocks);
    }
    return 0;
}
