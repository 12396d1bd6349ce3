/* resp_queue.c: what waits between MULTI and EXEC: for each key the revision that it must still
 * have and the steps of all commands about it, and for each command how its reply is made of
 * answers. */
#include <stdlib.h>

#include "blob.h"
#include "hash.h"
#include "keyname.h"
#include "redis.h"
#include "resp.h"
#include "script.h"
#include "txn.h"

#define HEAD_SIZE 4u      /* bytes of a command: is whole u8 | join u8 | parts u16 */
#define PART_SIZE 2u      /* and of each part: key u16 */
#define KEY_OVERHEAD 512u /* bytes of memory for a key, beyond its name and its steps */
#define QUEUE_CHAINS 256u

struct queue_key {
    struct blob *name; /* namespace | key */
    uint8_t ns_size;
    uint16_t next; /* in its chain */
    bool is_watched;
    uint64_t revision;     /* that it had */
    struct buffer steps;   /* edit.h */
    struct reader answers; /* to them */
};

struct resp_queue {
    uint32_t count, room; /* keys */
    struct queue_key *keys;
    uint16_t chains[QUEUE_CHAINS]; /* of keys, by the hash of their names: a place, and 1 */
    struct buffer commands;
    uint32_t command_count;
    size_t size;           /* bytes of all steps */
    size_t key_bytes;      /* of memory for the keys, without their steps */
    bool is_mixed;         /* some are made of others: all are carried out by resp_run.c */
    struct buffer words;   /* for that: arguments u32 | command, as redis.h packs it */
    struct slice *args;    /* and what `exec` in builtins.lua gets of them */
    struct slice names[3]; /* and its KEYS */
    uint8_t spelled[KEY_SIZE_MAX];
};

void resp_forget_all(struct resp *resp)
{
    struct resp_queue *queue = resp->queue;

    resp->multi = MULTI_NONE;
    if (!queue)
        return;
    for (uint32_t i = 0; i < queue->count; i++) {
        blob_drop(&queue->keys[i].name);
        buffer_close(&queue->keys[i].steps);
    }
    buffer_close(&queue->commands);
    buffer_close(&queue->words);
    free(queue->args);
    free(queue->keys);
    free(queue);
    resp->queue = NULL;
}

size_t resp_queue_held(const struct resp *resp)
{
    const struct resp_queue *queue = resp->queue;

    return queue ? queue->key_bytes + queue->size + queue->commands.size + queue->words.size : 0;
}

static struct slice queue_ns(const struct queue_key *key)
{
    return slice_of(key->name->data, key->ns_size);
}

static struct slice queue_name(const struct queue_key *key)
{
    return slice_of(key->name->data + key->ns_size, key->name->size - key->ns_size);
}

static struct resp_queue *queue_open(struct resp_call *call)
{
    if (!call->resp->queue && (call->resp->queue = calloc(1, sizeof(struct resp_queue))))
        call->resp->queue->commands.max = call->resp->queue->words.max = VALUE_SIZE_MAX;
    if (!call->resp->queue)
        (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    return call->resp->queue;
}

/* One more key. NULL: no memory. */
static struct queue_key *queue_new(struct resp_queue *queue, struct slice ns, struct slice name)
{
    struct queue_key *key;

    if (queue->count == queue->room) {
        uint32_t room = 2 * queue->room + 4;

        key = realloc(queue->keys, room * sizeof *key);
        if (!key)
            return NULL;
        queue->keys = key;
        queue->room = room;
    }
    key = &queue->keys[queue->count];
    *key = (struct queue_key){.ns_size = (uint8_t)ns.size, .name = blob_new(ns.size + name.size)};
    if (!key->name)
        return NULL;
    memcpy(key->name->data, ns.data, ns.size);
    memcpy(key->name->data + ns.size, name.data, name.size);
    buffer_init(&key->steps, VALUE_SIZE_MAX);
    queue->key_bytes += KEY_OVERHEAD + key->name->size;
    queue->count++;
    return key;
}

/* The place of a key, a new one if need be. NULL: call->fault. */
static struct queue_key *queue_key(struct resp_call *call, struct slice name)
{
    struct slice ns = resp_ns(call->resp);
    struct resp_queue *queue = queue_open(call);
    uint16_t *chain;
    struct queue_key *key;

    if (!queue)
        return NULL;
    chain = &queue->chains[hash_xxh64(0, name.data, name.size) % QUEUE_CHAINS];
    for (uint16_t at = *chain; at > 0; at = key->next) {
        key = &queue->keys[at - 1];
        if (slice_equal(queue_name(key), name) && slice_equal(queue_ns(key), ns))
            return key;
    }
    if (queue->count == TXN_PARTS_MAX) {
        (void)resp_fault(call, PROBLEM_TOO_LARGE, "a transaction may use at most 10,000 keys");
        return NULL;
    }
    key = queue_new(queue, ns, name);
    if (!key) {
        (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
        return NULL;
    }
    key->next = *chain;
    *chain = (uint16_t)queue->count;
    return key;
}

bool resp_queue_watch(struct resp_call *call, struct slice name, uint64_t revision)
{
    struct queue_key *key =
        edge_budget_keeps(call->conn, resp_queue_held(call->resp), KEY_OVERHEAD + name.size)
            ? queue_key(call, name)
            : NULL;

    if (key && !key->is_watched) {
        key->is_watched = true;
        key->revision = revision;
    }
    return key != NULL;
}

/* --- commands */

static bool queue_part(struct resp_call *call, const struct slice *args, uint32_t count)
{
    struct resp_queue *queue;
    struct queue_key *key;
    uint8_t part[PART_SIZE];
    struct writer out = writer_over(part, sizeof part);
    unsigned at = redis_key_at(args[0]);
    size_t before;

    if (!resp_key(call, args[at]) || !(key = queue_key(call, call->op->key)))
        return false;
    queue = call->resp->queue;
    before = key->steps.size;
    write_u16(&out, (uint16_t)(key - queue->keys));
    if (redis_step_put(&key->steps, EDIT_CALL, call->resp->is_resp3, args, count) &&
        buffer_append(&queue->commands, part, sizeof part)) {
        queue->size += key->steps.size - before;
        if (queue->size <= VALUE_SIZE_MAX)
            return true;
    }
    return edge_refuse(call->fault, PROBLEM_TOO_LARGE, "a transaction is limited to 8 MiB");
}

/* Keeps a command as it is. False: call->fault. */
static bool queue_words(struct resp_call *call, struct resp_queue *queue)
{
    size_t size = 4;
    struct writer out;
    uint8_t *room;

    if (!resp_run_takes(call->command))
        return edge_refuse(call->fault, PROBLEM_NOT_IMPLEMENTED, "Command '", call->command->name,
                           call->resp->subcommand[0] ? "|" : "", call->resp->subcommand,
                           "' not allowed inside a transaction");
    for (uint32_t i = 0; i < call->count; i++)
        size += REDIS_ARG_SIZE + call->args[i].size;
    if (!edge_budget_keeps(call->conn, resp_queue_held(call->resp), 2 * size)) {
        resp_forget_all(call->resp); /* EXEC will be refused, so others can have the memory */
        call->resp->multi = MULTI_REFUSED;
        return false;
    }
    room = buffer_reserve(&queue->words, size);
    if (!room)
        return edge_refuse(call->fault, PROBLEM_TOO_LARGE, "a transaction is limited to 8 MiB");
    out = writer_over(room, size);
    write_u32(&out, call->count);
    redis_call_put(&out, call->args, call->count);
    queue->words.size += size;
    return true;
}

bool resp_queue_is_mixed(const struct resp *resp)
{
    return resp->queue && resp->queue->is_mixed;
}

/* The only key that is watched, as clients spell it; none: there are others, or none is. */
static struct slice queue_watched_alone(struct resp_queue *queue)
{
    struct slice found = SLICE_NONE;
    uint32_t count = 0;

    for (uint32_t i = 0; i < queue->count; i++) {
        if (!queue->keys[i].is_watched)
            continue;
        found = queue_name(&queue->keys[i]);
        count++;
    }
    return count == 1 ? keyname_key(found, queue->spelled) : SLICE_NONE;
}

bool resp_queue_input(struct resp_call *call, struct script_input *input)
{
    struct resp_queue *queue = call->resp->queue;
    struct reader in = reader_over(buffer_slice(&queue->words));
    size_t count = 0, room = queue->words.size / REDIS_ARG_SIZE;

    free(queue->args);
    queue->args = calloc(room + 1, sizeof *queue->args);
    while (queue->args && reader_left(&in) > 0) {
        uint32_t args = read_u32(&in);

        queue->args[count++] = slice_of(in.data + in.at - 4, 4); /* how many follow */
        for (uint32_t i = 0; i < args; i++)
            queue->args[count++] = read_slice(&in, read_u32(&in));
    }
    queue->names[0] = slice_text("exec");
    queue->names[1] = slice_text(call->resp->is_resp3 ? "3" : "2");
    queue->names[2] = queue_watched_alone(queue);
    input->keys = queue->names;
    input->key_count = queue->names[2].data ? 3 : 2;
    input->args = queue->args;
    input->arg_count = (uint32_t)count;
    return queue->args != NULL;
}

bool resp_queue_read(struct resp_call *next, size_t *at)
{
    const struct buffer *words = &next->resp->queue->words;
    struct resp_peer *peer = resp_peer(next->conn->edge);
    struct reader in = reader_over(buffer_slice(words));
    uint32_t count;

    if (*at == words->size)
        return false;
    in.at = *at;
    count = read_u32(&in);
    for (uint32_t i = 0; i < count; i++)
        peer->args[i] = read_slice(&in, read_u32(&in));
    next->command = peer->find_command(peer->args[0]);
    resp_args_at(next, count);
    *at = in.at;
    return true;
}

bool resp_queue_prepare(struct resp_call *call)
{
    struct reader in = reader_over(buffer_slice(&call->resp->queue->words));

    for (uint32_t index = 0; reader_left(&in) > 0; index++) {
        uint32_t count = read_u32(&in);
        struct slice args[2] = {{0}};
        const struct resp_command *command;

        for (uint32_t i = 0; i < count; i++) {
            struct slice word = read_slice(&in, read_u32(&in));

            if (i < 2)
                args[i] = word;
        }
        command = resp_peer(call->conn->edge)->find_command(args[0]);
        if (command->build == resp_eval && resp_script_prepare(call, command, index, args[1]))
            return true;
    }
    return false;
}

bool resp_queue_watched(const struct resp *resp, uint32_t *at, struct slice *name,
                        uint64_t *revision)
{
    const struct resp_queue *queue = resp->queue;

    while (queue && *at < queue->count && !queue->keys[*at].is_watched)
        ++*at;
    if (!queue || *at >= queue->count)
        return false;
    *name = queue_name(&queue->keys[*at]);
    *revision = queue->keys[(*at)++].revision;
    return true;
}

bool resp_queue_watches_elsewhere(const struct resp *resp)
{
    for (uint32_t i = 0; resp->queue && i < resp->queue->count; i++)
        if (resp->queue->keys[i].is_watched &&
            !slice_equal(queue_ns(&resp->queue->keys[i]), resp_ns(resp)))
            return true;
    return false;
}

bool resp_queue_add(struct resp_call *call)
{
    const struct resp_command *command = call->command;
    struct slice name = slice_text(resp_edit_name(command));
    bool is_whole =
        slice_equal(name, slice_text(command->name)) &&
        (command->join == JOIN_ONE || command->first > 1 || call->count <= 1u + command->width);
    uint32_t first = is_whole ? 1 : command->first,
             width = is_whole ? call->count - 1 : command->width;
    uint32_t parts = width > 0 ? (call->count - first) / width : 0;
    struct resp_queue *queue = queue_open(call);
    struct slice *args;
    uint8_t head[HEAD_SIZE] = {is_whole, (uint8_t)command->join, (uint8_t)(parts >> 8),
                               (uint8_t)parts};
    bool is_help = resp_is_keyless_help(call), is_good;

    if (!is_help && resp_lacks_key(call))
        return false;
    if (queue && call->resp->multi == MULTI_REFUSED && resp_run_takes(command))
        return true; /* it will never run */
    if (!queue || !queue_words(call, queue))
        return false;
    queue->is_mixed |= is_help || command->width == 0 || redis_key_at(name) == 0 ||
                       (command->build == resp_pfcount && call->count > 2);
    if (queue->is_mixed)
        return true;
    args = calloc(width + 1, sizeof *args);
    is_good = args && parts <= TXN_PARTS_MAX;
    if (!is_good || !buffer_append(&queue->commands, head, sizeof head))
        is_good = resp_fault(call, PROBLEM_TOO_LARGE, "the transaction is too large") == RESP_DONE;
    for (uint32_t i = 0; is_good && i < parts; i++) {
        args[0] = name;
        memcpy(args + 1, call->args + first + i * width, width * sizeof *args);
        is_good = queue_part(call, args, width + 1);
    }
    free(args);
    if (is_good)
        queue->command_count++;
    return is_good;
}

/* --- carrying it out */

/* The condition of a watched key stands in front of its steps. */
static bool queue_test(struct queue_key *key)
{
    const struct edit_step test = {.kind = EDIT_IF_REVISION, .number = (int64_t)key->revision};
    struct buffer steps = key->steps;
    bool is_good;

    if (!key->is_watched)
        return true;
    buffer_init(&key->steps, VALUE_SIZE_MAX);
    is_good = edit_append(&key->steps, &test) && buffer_append(&key->steps, steps.data, steps.size);
    buffer_close(&steps);
    return is_good;
}

static bool queue_put(struct buffer *text, const struct queue_key *key)
{
    struct txn_part part = {.ns = queue_ns(key),
                            .key = queue_name(key),
                            .type = UPDATE_EDIT,
                            .then = buffer_slice(&key->steps)};

    return txn_part_append(text, &part);
}

bool resp_queue_ask(struct resp_call *call)
{
    struct resp_queue *queue = call->resp->queue;
    struct buffer *text = &call->slot->base.text;
    bool is_good = true;

    resp_steps_clear(text);
    for (uint32_t i = 0; i < queue->count && is_good; i++)
        is_good =
            queue_test(&queue->keys[i]) && (queue->count == 1 || queue_put(text, &queue->keys[i]));
    if (!is_good)
        return edge_refuse(call->fault, PROBLEM_TOO_LARGE, "the transaction is too large");
    if (queue->count == 1) {
        call->op->ns = queue_ns(&queue->keys[0]);
        call->op->key = queue_name(&queue->keys[0]);
        resp_edit_ask(call, buffer_slice(&queue->keys[0].steps));
        return true;
    }
    resp_txn_ask(call, buffer_slice(text));
    return true;
}

bool resp_queue_hear(struct resp *resp, struct slice reply)
{
    struct resp_queue *queue = resp->queue;
    struct reader first = reader_over(reply);
    struct txn_reply told;

    if (queue->count == 1) {
        queue->keys[0].answers = first;
        return reader_left(&first) == 0 || edit_take_answer(&first).kind != ANSWER_STOP;
    }
    if (!txn_reply_open(reply, &told) || !told.is_then)
        return false;
    for (uint32_t i = 0; i < queue->count; i++)
        queue->keys[i].answers = reader_over(txn_answer_take(&told));
    return true;
}

static struct slice queue_answer(struct resp_queue *queue, struct reader *in)
{
    return edit_take_answer(&queue->keys[read_u16(in)].answers).text;
}

/* A command about several keys: its parts are added up, listed, or nothing but that all went well.
 */
static void queue_say_parts(struct resp_call *call, enum resp_join join, uint32_t parts,
                            struct reader *in)
{
    int64_t sum = 0;

    if (join == JOIN_LIST)
        resp_put_count(call->out, parts);
    for (uint32_t i = 0; i < parts; i++) {
        struct slice reply = queue_answer(call->resp->queue, in);

        sum += reply.size > 1 && reply.data[0] == ':' && reply.data[1] == '1';
        if (join == JOIN_LIST && reply.size > 0 && reply.data[0] == '-')
            resp_put_null(call->out, call->resp); /* of another type */
        else if (join == JOIN_LIST)
            edge_put(call->out, reply.data, reply.size);
    }
    if (join == JOIN_SUM)
        resp_put_number(call->out, sum);
    if (join == JOIN_OK)
        EDGE_PUT(call->out, "+OK\r\n");
}

void resp_queue_say(struct resp_call *call)
{
    struct resp_queue *queue = call->resp->queue;
    struct reader in = reader_over(buffer_slice(&queue->commands));

    resp_put_count(call->out, queue->command_count);
    while (reader_left(&in) > 0) {
        bool is_whole = read_u8(&in);
        enum resp_join join = (enum resp_join)read_u8(&in);
        uint16_t parts = read_u16(&in);

        if (is_whole)
            edge_put_slice(call->out, queue_answer(queue, &in));
        else
            queue_say_parts(call, join, parts, &in);
    }
}
