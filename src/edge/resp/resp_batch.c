/* resp_batch.c: changes of one key that stand one behind the other in a client's input. Each would
 * wait for the one before it, a round between owners for every command. So the owner of the key
 * gets them together, as steps of one op: the first command has it, and the others are answered
 * with it, each by its own answer. */
#include "redis.h"
#include "resp.h"

#define BATCH_STEPS_MAX 65536u /* bytes of steps */

/* Those whose replies are short: all of them come in one answer. */
static bool batch_takes(const struct resp_command *command)
{
    static const char *const names[] = {
        "append", "decr",   "decrby",  "expire", "hdel",    "hincrby", "hincrbyfloat", "hmset",
        "hset",   "hsetnx", "incr",    "incrby", "linsert", "lpush",   "lpushx",       "lrem",
        "lset",   "ltrim",  "pexpire", "pfadd",  "rpush",   "rpushx",  "sadd",         "setbit",
        "srem",   "xack",   "xadd",    "xdel",   "zadd",    "zincrby", "zrem"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcmp(names[i], command->name) == 0)
            return true;
    return false;
}

/* Reads the next command. False: it is not here, or has to go its own way. */
static bool batch_next(struct resp_call *next, struct slice key, const struct resp_bounds *bounds)
{
    struct edge_conn *conn = next->conn;
    struct resp_parser *parser = &next->resp->parser;
    const struct slice *args = conn->edge->args;
    struct slice bytes = edge_conn_unread(conn);
    unsigned at;

    if (bytes.size == 0 || resp_parse(parser, bytes, bounds, conn->edge->args) != STATUS_OK ||
        parser->count < 2 || parser->at > conn->edge->config.value_max)
        return false;
    if (!resp_is_word(args[0], next->command->name))
        next->command = resp_command_find(args[0]);
    if (!next->command || !batch_takes(next->command))
        return false;
    resp_args_at(next, parser->count);
    at = redis_key_at(slice_text(next->command->name));
    return (next->command->arity > 0 ? next->count == (uint32_t)next->command->arity
                                     : next->count >= (uint32_t)-next->command->arity) &&
           resp_is_edit(next) && at < next->count && slice_equal(args[at], key);
}

/* Gives a command a slot, behind `place` others of its op. */
static bool batch_add(struct resp_call *next, uint32_t place)
{
    struct edge_conn *conn = next->conn;
    struct buffer *text = &next->slot->text;
    const struct edge_resp_work *lock;
    struct edge_slot *slot;
    size_t before = text->size;
    uint32_t number;

    if (!redis_step_put(text, EDIT_CALL, next->resp->is_resp3, next->args, next->count))
        return false;
    slot = edge_ring_push(&conn->ring, &number);
    next->slot = edge_ring_at(&conn->ring, next->number); /* they move */
    if (!slot) {
        next->slot->text.size = before;
        return false;
    }
    lock = &next->slot->resp;
    slot->resp = (struct edge_resp_work){.command = next->command,
                                         .at = conn->start,
                                         .is_edit = true,
                                         .is_write = true,
                                         .key = lock->key,
                                         .element = lock->element,
                                         .place = place};
    slot->asked = conn->now;
    conn->start += next->resp->parser.at;
    resp_count(conn->edge, next->command);
    return true;
}

void resp_batch(const struct resp_call *first, const struct resp_bounds *bounds)
{
    struct resp_call next = *first;
    struct resp_parser *parser = &first->resp->parser;
    uint32_t count = 0;
    struct slice key;

    if (!first->slot->resp.is_edit || first->resp->track ||
        edge_conn_unread(first->conn).size == 0 || !batch_takes(first->command))
        return;
    key = first->args[redis_key_at(slice_text(first->command->name))];
    while (edge_conn_has_room(first->conn) && next.slot->text.size < BATCH_STEPS_MAX &&
           batch_next(&next, key, bounds) && batch_add(&next, count + 1)) {
        *parser = (struct resp_parser){0};
        count++;
    }
    *parser = (struct resp_parser){0}; /* what stands there is read once more */
    next.slot->resp.behind = count;
    first->op->body = slice_of(next.slot->text.data, next.slot->text.size);
}
