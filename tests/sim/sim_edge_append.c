/* sim_edge_append.c: Redis clients that run list-append transactions (sim_edge_history.h) in
 * pipelines: single commands, MGET, MULTI, scripts, and read-modify-write under WATCH. The workload
 * `pipeline` sends runs of reads, and runs of appends that are long enough to become transactions.
 */
#include "sim_edge_history.h"

/* Runs operations given as (command, key, other key). It takes the other key if the lengths that it
 * has seen so far have an odd sum. Clients declare all, one or none of the keys. Sometimes it then
 * uses up its time slice, and reads a new key, for whose row the sequencer holds the log. */
#define APPEND_SCRIPT                                                                              \
    "local\tout,sum={},0\n"                                                                        \
    "for\ti=2,#ARGV,3\tdo\n"                                                                       \
    "local\tcommand,key,reply=ARGV[i],ARGV[i+1+sum%%2]\n"                                          \
    "if\tcommand=='GET'\tthen\treply=redis.call('GET',key)or'';sum=sum+#reply/6\n"                 \
    "elseif\tcommand=='LRANGE'\tthen\treply=redis.call('LRANGE',key,0,-1);sum=sum+#reply\n"        \
    "elseif\tcommand=='RPUSH'\tthen\treply=redis.call('RPUSH',key,ARGV[1]);sum=sum+reply\n"        \
    "else\treply=redis.call('APPEND',key,ARGV[1]:sub(1,6));sum=sum+reply/6\tend\n"                 \
    "out[#out+1]=reply\n"                                                                          \
    "if\t(ARGV[1]:byte(5)+i)%%8==0\tthen\t"                                                        \
    "for\tj=1,210000\tdo\tend\tredis.call('GET','none'..ARGV[1]:sub(1,6))end\tend\n"               \
    "return\tout"

#define PIPELINE_KEYS 10u
#define PIPELINE_REST_US INSTANT_MS(40) /* keeps the history short */

enum append_step { APPEND_IDLE, APPEND_WATCHING };

/* What a client has read under WATCH. It writes the first key and only depends on the second. */
struct append_watch {
    uint32_t keys[2], count;
    uint32_t lengths[2];
    char value[FRONT_VALUE_SIZE];
};

struct append_state {
    struct append_watch watches[FRONT_CLIENTS_MAX];
};

static bool append_is_list(struct front_client *client, uint32_t key)
{
    return front_history_store(client->front->history, key) == FRONT_LISTS;
}

static const char *append_command(struct front_client *client, const struct front_op *op)
{
    if (append_is_list(client, op->key))
        return op->is_append ? "RPUSH" : "LRANGE";
    return op->is_append ? "APPEND" : "GET";
}

/* Adds a space and the list element that the transaction appends. */
static void append_add_element(struct front_client *client, char *text, uint32_t id)
{
    size_t size;

    front_add(text, " " FRONT_TOKEN "%*s", id, (int)client->front->padding, "");
    size = strlen(text);
    memset(text + size - client->front->padding, '_', client->front->padding);
}

static void append_send_op(struct front_client *client, struct front_request request,
                           const struct front_txn *txn, const struct front_op *op)
{
    bool is_list = append_is_list(client, op->key);
    char rest[FRONT_TEXT_SIZE] = "";

    if (!op->is_append && prng_chance(&client->front->rng, 1, 5)) {
        front_resp(client, request, "%s k%u", is_list ? "LLEN" : "STRLEN", op->key);
        return;
    }
    if (op->is_append && is_list)
        append_add_element(client, rest, txn->id);
    else if (op->is_append)
        front_add(rest, " " FRONT_TOKEN, txn->id);
    else if (is_list)
        front_add(rest, " 0 -1");
    front_resp(client, request, "%s k%u%s", append_command(client, op), op->key, rest);
}

/* --- replies */

static void append_on_single(struct front_client *client, uint32_t id,
                             const struct front_reply *reply)
{
    struct front_txn *txn = front_txn_find(client, id);

    if (reply->outcome == FRONT_DONE)
        front_txn_observe(client, &txn->ops[0], reply->value);
    front_txn_end(client, txn, reply->outcome);
}

/* Handles the reply to MGET, EXEC or a script, and follows the branches that a script took. */
static void append_on_array(struct front_client *client, uint32_t id,
                            const struct front_reply *reply)
{
    struct front_txn *txn = front_txn_find(client, id);
    uint32_t sum = 0;

    if (reply->outcome == FRONT_DONE && json_array_size(reply->value) != txn->count)
        sim_fail(client->front->sim, "F8: transaction %u has %u operations and %zu results", id,
                 txn->count, json_array_size(reply->value));
    for (uint32_t i = 0; reply->outcome == FRONT_DONE && i < txn->count; i++) {
        struct front_op *op = &txn->ops[i];

        op->key = sum % 2 ? op->other : op->key;
        front_txn_observe(client, op, json_array_get(reply->value, i));
        sum += op->length;
    }
    front_txn_end(client, txn, reply->outcome);
}

/* --- transactions without WATCH */

/* Adds up to `count` operations. No key is appended to twice, but a key may be read again. */
static void append_draw(struct front_client *client, struct front_txn *txn, uint32_t count,
                        bool may_branch)
{
    struct prng *rng = &client->front->rng;
    uint32_t keys[2][4], used[2] = {0, 0};
    bool is_read_only = prng_chance(rng, 1, 4);

    front_history_keys(client->front->history, FRONT_STRINGS, keys[0], 4);
    front_history_keys(client->front->history, FRONT_LISTS, keys[1], 4);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t store = prng_chance(rng, 1, 2);
        struct front_op *op;

        if (used[store] > 2 || (i > 0 && prng_chance(rng, 1, 6))) {
            (void)front_txn_add(txn, txn->ops[prng_below(rng, i)].key, false);
            continue;
        }
        op =
            front_txn_add(txn, keys[store][used[store]++], !is_read_only && prng_chance(rng, 3, 5));
        if (may_branch && i > 0 && prng_chance(rng, 1, 2))
            op->other = keys[store][used[store]++];
    }
}

static void append_send_single(struct front_client *client)
{
    struct front_txn *txn = front_txn_begin(client);

    append_draw(client, txn, 1, false);
    append_send_op(client, FRONT_ON(append_on_single, txn->id), txn, &txn->ops[0]);
}

static void append_send_mget(struct front_client *client)
{
    struct front_txn *txn = front_txn_begin(client);
    uint32_t keys[3];

    front_history_keys(client->front->history, FRONT_STRINGS, keys, 3);
    for (uint32_t i = 0; i < 3; i++)
        (void)front_txn_add(txn, keys[i], false);
    front_resp(client, FRONT_ON(append_on_array, txn->id), "MGET k%u k%u k%u", keys[0], keys[1],
               keys[2]);
}

static void append_send_multi(struct front_client *client)
{
    struct front_txn *txn = front_txn_begin(client);

    append_draw(client, txn, (uint32_t)prng_between(&client->front->rng, 1, FRONT_OPS_MAX), false);
    front_resp(client, FRONT_IGNORE, "MULTI");
    for (uint32_t i = 0; i < txn->count; i++)
        append_send_op(client, FRONT_IGNORE, txn, &txn->ops[i]);
    front_resp(client, FRONT_ON(append_on_array, txn->id), "EXEC");
}

static void append_send_script(struct front_client *client)
{
    struct prng *rng = &client->front->rng;
    struct front_txn *txn = front_txn_begin(client);
    char args[FRONT_TEXT_SIZE] = "";
    uint32_t declared;

    append_draw(client, txn, (uint32_t)prng_between(rng, 1, FRONT_OPS_MAX), true);
    declared = prng_chance(rng, 1, 2) ? txn->count : (uint32_t)prng_below(rng, 2);
    for (uint32_t i = 0; i < declared; i++)
        front_add(args, " k%u", txn->ops[i].key);
    append_add_element(client, args, txn->id);
    for (const struct front_op *op = txn->ops; op < txn->ops + txn->count; op++)
        front_add(args, " %s k%u k%u", append_command(client, op), op->key, op->other);
    front_resp(client, FRONT_ON(append_on_array, txn->id), "EVAL " APPEND_SCRIPT " %u%s", declared,
               args);
}

/* --- read-modify-write under WATCH */

static struct append_watch *append_watch_of(struct front_client *client)
{
    return &((struct append_state *)client->state)->watches[client->rank];
}

static void append_on_watched(struct front_client *client, uint32_t id,
                              const struct front_reply *reply)
{
    struct append_watch *watch = append_watch_of(client);
    const struct front_op *op = &front_txn_find(client, id)->ops[0];
    bool is_first = op->key == watch->keys[0];

    append_on_single(client, id, reply);
    client->must_close |= reply->outcome != FRONT_DONE;
    watch->lengths[!is_first] = op->length;
    if (is_first)
        (void)snprintf(watch->value, sizeof(watch->value), "%s", front_text(reply->value));
}

/* WATCH and the reads go out in one write, as several client libraries send them. */
static void append_send_watch(struct front_client *client)
{
    struct append_watch *watch = append_watch_of(client);

    watch->count = (uint32_t)prng_between(&client->front->rng, 1, 2);
    front_history_keys(client->front->history, FRONT_STRINGS, watch->keys, watch->count);
    if (watch->count == 1)
        front_resp(client, FRONT_IGNORE, "WATCH k%u", watch->keys[0]);
    else
        front_resp(client, FRONT_IGNORE, "WATCH k%u k%u", watch->keys[0], watch->keys[1]);
    for (uint32_t i = 0; i < watch->count; i++) {
        struct front_txn *txn = front_txn_begin(client);

        (void)front_txn_add(txn, watch->keys[i], false);
        front_resp(client, FRONT_ON(append_on_watched, txn->id), "GET k%u", watch->keys[i]);
    }
    client->step = APPEND_WATCHING;
}

static void append_on_exec(struct front_client *client, uint32_t id,
                           const struct front_reply *reply)
{
    front_txn_end(client, front_txn_find(client, id),
                  json_is_null(reply->value) ? FRONT_REFUSED : reply->outcome);
}

/* If EXEC succeeds, the watched keys still hold what was read, so those are its reads too. */
static void append_send_exec(struct front_client *client)
{
    const struct append_watch *watch = append_watch_of(client);
    struct front_txn *txn = front_txn_begin(client);

    for (uint32_t i = 0; i < watch->count; i++) {
        struct front_op *op = front_txn_add(txn, watch->keys[i], false);

        op->has_length = true;
        op->length = watch->lengths[i];
    }
    (void)front_txn_add(txn, watch->keys[0], true);
    front_resp(client, FRONT_IGNORE, "MULTI");
    front_resp(client, FRONT_IGNORE, "SET k%u %s" FRONT_TOKEN, watch->keys[0], watch->value,
               txn->id);
    front_resp(client, FRONT_ON(append_on_exec, txn->id), "EXEC");
    client->step = APPEND_IDLE;
}

/* --- the workload */

static void append_next(struct front_client *client)
{
    static void (*const senders[])(struct front_client *) = {
        append_send_single, append_send_single, append_send_mget, append_send_multi,
        append_send_script, append_send_script, append_send_watch};
    struct prng *rng = &client->front->rng;
    uint64_t depth = prng_chance(rng, 1, 2) ? 1 : prng_between(rng, 2, 5);

    if (client->step == APPEND_WATCHING) {
        append_send_exec(client);
        depth--;
    }
    while (depth-- > 0 && client->step == APPEND_IDLE)
        senders[front_pick(client, FRONT_COUNT(senders))](client);
}

static void append_ask_final(struct front_client *client, uint32_t key)
{
    if (append_is_list(client, key))
        front_resp(client, FRONT_ON(front_keep, 0), "LRANGE k%u 0 -1", key);
    else
        front_resp(client, FRONT_ON(front_keep, 0), "GET k%u", key);
}

static json_t *append_read_final(struct front_client *client, uint32_t key)
{
    const struct front_reply *reply = front_await(client, append_ask_final, key);

    return reply ? json_incref(reply->value) : NULL;
}

static void append_audit(struct front_client *client)
{
    front_history_audit(client, FRONT_STRINGS, append_read_final);
    front_history_audit(client, FRONT_LISTS, append_read_final);
}

const struct front_workload FRONT_APPEND = {"append", FRONT_RESP, sizeof(struct append_state),
                                            append_next, append_audit};

/* --- long pipelines. Each client has keys of its own, which the others sometimes use too. */

struct pipeline_state {
    uint32_t keys[FRONT_CLIENTS_MAX][PIPELINE_KEYS]; /* by rank; 0: none yet */
    uint32_t latest;                                 /* the rank of the client that wrote last */
};

static void pipeline_send(struct front_client *client, uint32_t key, bool is_append)
{
    struct front_txn *txn = front_txn_begin(client);

    append_send_op(client, FRONT_ON(append_on_single, txn->id), txn,
                   front_txn_add(txn, key, is_append));
}

static void pipeline_next(struct front_client *client)
{
    struct pipeline_state *state = client->state;
    struct front *front = client->front;
    struct prng *rng = &front->rng;
    uint32_t *own = state->keys[client->rank], *other = state->keys[state->latest];
    bool is_new = !own[0] || prng_chance(rng, 1, 4), shares = other[0] && prng_chance(rng, 1, 4);

    if (other[0] && prng_chance(rng, 1, 3)) { /* a later write must not be seen before an earlier */
        uint32_t last = prng_chance(rng, 1, 2) ? 0 : PIPELINE_KEYS - 3;

        for (uint32_t i = PIPELINE_KEYS; i > last; i--)
            pipeline_send(client, other[i - 1], false);
        return;
    }
    for (uint32_t i = 0; is_new && i < PIPELINE_KEYS; i++)
        own[i] = front_history_new_key(front->history,
                                       prng_chance(rng, 1, 2) ? FRONT_LISTS : FRONT_STRINGS);
    for (uint32_t i = 0; i < PIPELINE_KEYS; i++) {
        pipeline_send(client, own[i], true);
        if (prng_chance(rng, 1, 6))
            pipeline_send(client, (shares ? other : own)[prng_below(rng, PIPELINE_KEYS)], true);
    }
    state->latest = client->rank;
    client->rest_until = front->sim->now + PIPELINE_REST_US;
}

const struct front_workload FRONT_PIPELINE = {"pipeline", FRONT_RESP, sizeof(struct pipeline_state),
                                              pipeline_next, append_audit};
