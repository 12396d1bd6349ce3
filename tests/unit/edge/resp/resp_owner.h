/* resp_owner.h: the owner of all keys, for tests of commands where keys have one order: it makes
 * the steps that come out of a client's commands with the product's own code, and answers. */
#ifndef GOSSAMER_TESTS_RESP_OWNER_H
#define GOSSAMER_TESTS_RESP_OWNER_H

#include "hash.h"
#include "redis.h"
#include "resp/resp.h"
#include "resp_client.h"
#include "txn.h"

#define OWNER_KEYS (2 * TXN_SCRIPT_PARTS_MAX)

struct owner {
    struct client client;
    struct owner_key {
        char name[64];
        struct crdt_object object;
    } *keys[OWNER_KEYS]; /* by hash */
    uint64_t stamp;
    instant now;             /* when it answers */
    unsigned ops;            /* that commands have cost */
    unsigned pauses;         /* of scripts; they do not count as ops */
    bool was_absent;         /* the latest steps have created their key, or created it again */
    unsigned programs;       /* that a sequencer has run; they count as ops too */
    unsigned local_programs; /* the same for the entry peer */
    unsigned key_uses, key_writes; /* by the steps of programs */
    bool has_waiters;              /* at all keys, for the steps of programs */
    void *cache;                   /* of the value type */
    size_t used;
    alignas(16) uint8_t room[64u << 20]; /* what values point into */
};

static void *owner_room(void *context, size_t size)
{
    struct owner *owner = context;

    owner->used = (owner->used + 15) / 16 * 16 + size;
    assert_true(owner->used <= sizeof owner->room);
    return owner->room + owner->used - size;
}

static inline struct owner *owner_open(void)
{
    struct owner *owner = calloc(1, sizeof *owner);

    assert_non_null(owner);
    owner->stamp = 1000;
    redis_open_strong(&owner->client);
    return owner;
}

/* The same, with placement=together. */
static inline struct owner *owner_open_together(void)
{
    struct owner *owner = owner_open();

    owner->client.edge->config.together = client_is_ordered;
    return owner;
}

static inline void owner_close(struct owner *owner)
{
    client_close(&owner->client);
    redis_value_type.free_cache(owner->cache);
    for (unsigned i = 0; i < OWNER_KEYS; i++)
        free(owner->keys[i]);
    free(owner);
}

static inline struct crdt_object *owner_object(struct owner *owner, struct slice name)
{
    size_t at = hash_xxh64(0, name.data, name.size) % OWNER_KEYS;

    while (owner->keys[at] && !slice_equal(slice_text(owner->keys[at]->name), name))
        at = (at + 1) % OWNER_KEYS;
    if (!owner->keys[at]) { /* calloc would touch every page of a large object */
        assert_non_null(owner->keys[at] = malloc(sizeof(struct owner_key)));
        memset(owner->keys[at]->name, 0, sizeof owner->keys[at]->name);
        crdt_object_clear(&owner->keys[at]->object);
    }
    assert_true(name.size < sizeof owner->keys[at]->name);
    memcpy(owner->keys[at]->name, name.data, name.size);
    return &owner->keys[at]->object;
}

/* Makes steps and returns their answers. */
static inline struct slice owner_edit(struct owner *owner, struct crdt_object *object,
                                      struct slice steps)
{
    struct redis_edit edit = {.wall_ms = owner->client.conn->edge->wall_ms,
                              .seed = 1,
                              .was_absent = &owner->was_absent,
                              .alloc = owner_room,
                              .context = owner};
    struct dot dot = {CRDT_SHOWN_ACTOR, ++owner->stamp};
    struct buffer answers;
    enum status status;
    uint8_t *copy = owner_room(owner, steps.size);
    struct slice told;

    memcpy(copy, steps.data, steps.size); /* values lie in it */
    edit.steps = slice_of(copy, steps.size);
    assert_true(redis_steps_are_valid(edit.steps));
    buffer_init(&answers, VALUE_SIZE_MAX);
    status = redis_edit(object, &dot, &edit, &answers);
    assert_true(status == STATUS_OK || status == STATUS_NOT_MODIFIED);
    copy = owner_room(owner, answers.size + 1);
    if (answers.size > 0)
        memcpy(copy, answers.data, answers.size);
    told = slice_of(copy, answers.size);
    buffer_close(&answers);
    return told;
}

static inline bool owner_holds(struct slice answers)
{
    struct reader in = reader_over(answers);

    while (reader_left(&in) > 0)
        if (edit_take_answer(&in).kind == ANSWER_STOP)
            return false;
    return true;
}

/* All parts, or none of them. */
static inline struct slice owner_txn(struct owner *owner, struct slice request)
{
    size_t size = (1u << 16) + request.size;
    struct writer out = writer_over(owner_room(owner, size), size);
    struct crdt_object before;
    bool holds = true;

    for (int turn = 0; turn < 2; turn++) {
        struct reader in = reader_over(request);
        struct txn_part part;

        out.size = 0;
        write_u8(&out, holds);
        while (txn_part_take(&in, &part)) {
            struct crdt_object *object = owner_object(owner, part.key);
            struct slice answers;

            crdt_object_copy(&before, object);
            answers = owner_edit(owner, object, part.then);
            holds = holds && owner_holds(answers);
            txn_answer_put(&out, answers);
            if (turn == 0 || !holds)
                crdt_object_copy(object, &before);
        }
    }
    assert_false(out.is_full);
    return writer_done(&out);
}

/* The keys of a program. It changes them in place, and logs their earlier states. */
struct owner_keys {
    struct owner *owner;
    struct value_call call;
    struct owner_undo {
        struct owner_undo *previous;
        struct crdt_object *object, before;
    } *last, *mark;
};

static inline enum status owner_keys_apply(void *context, struct slice key, struct slice steps,
                                           struct buffer *answers)
{
    struct owner_keys *keys = context;
    struct owner_undo *undo = malloc(sizeof *undo);
    struct dot dot = {CRDT_SHOWN_ACTOR, ++keys->owner->stamp};
    struct value_call call = keys->call;
    enum status status;

    assert_true(undo && redis_steps_are_valid(steps));
    undo->previous = keys->last;
    if (key.data[0] == 0) /* of another namespace */
        key = slice_of((const char *)key.data + strlen((const char *)key.data + 1) + 2,
                       key.size - strlen((const char *)key.data + 1) - 2);
    undo->object = owner_object(keys->owner, key);
    crdt_object_copy(&undo->before, undo->object);
    keys->last = undo;
    call.steps =
        slice_of(memcpy(owner_room(keys->owner, steps.size), steps.data, steps.size), steps.size);
    if (keys->owner->has_waiters && txn_ticket_find(steps).flags & TICKET_DEFERS)
        return buffer_append(answers, &(uint8_t){ANSWER_STOP}, 1) ? STATUS_NOT_MODIFIED
                                                                  : STATUS_MEMORY;
    status = redis_value_type.apply(undo->object, &dot, &call, answers);
    keys->owner->key_uses++;
    keys->owner->key_writes += status == STATUS_OK;
    return status;
}

static inline void owner_keys_expect(void *context, struct slice key)
{
    (void)owner_object(((struct owner_keys *)context)->owner, key);
}

static inline void owner_keys_mark(void *context)
{
    ((struct owner_keys *)context)->mark = ((struct owner_keys *)context)->last;
}

static inline void owner_keys_unwind(struct owner_keys *keys, const struct owner_undo *until,
                                     bool restores)
{
    while (keys->last != until) {
        struct owner_undo *undo = keys->last;

        if (restores)
            crdt_object_copy(undo->object, &undo->before);
        keys->last = undo->previous;
        free(undo);
    }
}

static inline void owner_keys_undo(void *context)
{
    owner_keys_unwind(context, ((struct owner_keys *)context)->mark, true);
}

static inline int owner_order(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Lists the keys, including those that the program has created. Each channel has two subscribers.
 */
static inline enum status owner_keys_ask(void *context, const struct value_query *query,
                                         struct slice *answer)
{
    struct owner *owner = ((struct owner_keys *)context)->owner;
    const char **names = owner_room(owner, OWNER_KEYS * sizeof *names);
    struct writer out = writer_over(owner_room(owner, 1u << 18), 1u << 18);
    uint32_t count = 0;

    for (unsigned i = 0; query->kind == QUERY_NAMES && i < OWNER_KEYS; i++) {
        struct slice name = owner->keys[i] ? slice_text(owner->keys[i]->name) : SLICE_NONE;

        if (name.size > 0 && !crdt_object_is_dead(&owner->keys[i]->object, 0) &&
            slice_has_prefix(name, query->name) && slice_compare(name, query->after) > 0)
            names[count++] = owner->keys[i]->name;
    }
    qsort(names, count, sizeof *names, owner_order);
    if (query->kind == QUERY_NAMES)
        write_u8(&out, count > query->limit);
    count = count > query->limit ? query->limit : count;
    write_u32(&out, query->kind == QUERY_NAMES ? count : 2);
    for (uint32_t i = 0; i < count; i++) {
        write_u16(&out, (uint16_t)strlen(names[i]));
        write_slice(&out, slice_text(names[i]));
    }
    *answer = writer_done(&out);
    return STATUS_OK;
}

/* Appends the revisions of the last key that a program has used. */
static inline void owner_put_used(const struct owner_keys *keys, struct buffer *reply)
{
    const struct owner_undo *last = keys->last;
    const char *name = (const char *)last->object - offsetof(struct owner_key, object);

    redis_value_type.put_used(reply, &(struct value_used){slice_text(name),
                                                          crdt_object_stamp_max(&last->before),
                                                          crdt_object_stamp_max(last->object)});
}

/* Runs a program as the sequencer does, or as an entry peer does. */
static inline enum status owner_program(struct owner *owner, struct slice program, bool is_local,
                                        struct slice *reply)
{
    struct owner_keys keys = {.owner = owner,
                              .call = {.steps = program,
                                       .wall_ms = owner->client.conn->edge->wall_ms,
                                       .seed = owner->stamp,
                                       .cache = &owner->cache,
                                       .alloc = owner_room,
                                       .context = owner}};
    struct value_suspension suspension = {0};
    const struct value_keys access = {.ns = resp_ns(resp_of(owner->client.conn)),
                                      .apply = owner_keys_apply,
                                      .expect = owner_keys_expect,
                                      .mark = owner_keys_mark,
                                      .undo = owner_keys_undo,
                                      .ask = owner_keys_ask,
                                      .suspension = &suspension,
                                      .context = &keys,
                                      .is_direct = !is_local};
    struct buffer out;
    enum status status;

    owner->programs += !is_local;
    owner->local_programs += is_local;
    buffer_init(&out, VALUE_SIZE_MAX);
    do {
        suspension.work = 0;
        status = redis_value_type.run(&keys.call, &access, &out);
        owner->pauses += status == STATUS_INCOMPLETE;
    } while (status == STATUS_COLD || status == STATUS_INCOMPLETE);
    if (status == STATUS_OK && keys.last && redis_value_type.wants_used(program))
        owner_put_used(&keys, &out);
    owner_keys_unwind(&keys, NULL, status != STATUS_OK);
    status = status == STATUS_NOT_MODIFIED || status == STATUS_MISSING ? STATUS_OK : status;
    *reply = SLICE_NONE;
    if (status == STATUS_OK && out.size > 0)
        *reply = slice_of(memcpy(owner_room(owner, out.size), out.data, out.size), out.size);
    buffer_close(&out);
    return status;
}

/* Answers the op at hand. True: another one came of it. */
static inline bool owner_answer(struct owner *owner)
{
    const struct op op = owner->client.op;
    struct crdt_object *object = op.key.size > 0 ? owner_object(owner, op.key) : NULL;
    struct result_value value = {.type = TYPE_VALUE};
    struct result result = {.kind = op.kind, .value_count = 1, .values = &value};

    if (op.kind == OP_PAUSE) {
        edge_set_wall(owner->client.edge, owner->client.edge->wall_ms);
        return redis_reply(&owner->client, &(struct result){.kind = op.kind});
    }
    owner->ops++;
    result.types = 1u << TYPE_VALUE;
    if (op.kind == OP_PROGRAM || op_is_update(&op, UPDATE_PROGRAM)) {
        result.status = owner_program(owner, op.kind == OP_PROGRAM ? op.program.text : op.kv.body,
                                      op.kind == OP_PROGRAM, &value.body);
        result.outcome = result.status == STATUS_OK ? OUTCOME_NONE : OUTCOME_NOT_STORED;
    } else if (op.kind == OP_UPDATE && op.kv.is_multi_row) {
        value.body = op.wait_ms ? SLICE_NONE : owner_txn(owner, op.kv.body);
    } else if (op.kind == OP_UPDATE) {
        value.body = owner_edit(owner, object, op.kv.body);
    } else if (object->value_count == 0 || object->values[0].kind == CRDT_TOMBSTONE) {
        result.status = STATUS_MISSING;
        result.value_count = 0;
    } else {
        value.body = object->values[0].body;
        result.types = 1u << (object->values[0].kind == CRDT_REDIS ? TYPE_REDIS : TYPE_VALUE);
    }
    if (object)
        result.revision = crdt_object_stamp_max(object);
    edge_conn_reply(owner->client.conn, owner->client.slot, owner->now, &result);
    return redis_next(&owner->client);
}

/* Another client runs a command, in words, between two ops of this one. */
static inline void owner_other(struct owner *owner, const char *words)
{
    struct slice args[8];
    struct buffer steps;
    uint32_t count = 0;

    for (size_t size; *words; words += size + (words[size] == ' ')) {
        size = strcspn(words, " ");
        args[count++] = slice_of(words, size);
    }
    buffer_init(&steps, 4096);
    assert_true(redis_step_put(&steps, EDIT_CALL, false, args, count));
    (void)owner_edit(owner, owner_object(owner, args[1]), slice_of(steps.data, steps.size));
    buffer_close(&steps);
}

/* Sends commands at once, with a ';' between them. */
static inline bool redis_ask_all(struct client *client, const char *lines)
{
    char text[8192], words[256];
    size_t size = 0, length;

    for (; *lines; lines += length + (lines[length] == ';')) {
        length = strcspn(lines, ";");
        (void)snprintf(words, sizeof words, "%.*s", (int)length, lines);
        size += redis_spell(text + size, sizeof text - size, words);
    }
    assert_int_equal(edge_conn_receive(client->conn, 0, slice_of(text, size)), STATUS_OK);
    return redis_next(client);
}

/* Sends commands at once, with a ';' between them, and returns their replies. */
static inline const char *owner_ask_all(struct owner *owner, const char *lines)
{
    for (bool is_open = redis_ask_all(&owner->client, lines); is_open;)
        is_open = owner_answer(owner);
    return client_take(&owner->client);
}

/* Sends a command and returns the reply. */
static inline const char *owner_ask(struct owner *owner, const char *words)
{
    bool is_open = redis_ask(&owner->client, words);

    while (is_open)
        is_open = owner_answer(owner);
    return client_take(&owner->client);
}

static inline void owner_says(struct owner *owner, const char *words, const char *reply)
{
    const char *told = owner_ask(owner, words);

    if (strcmp(told, reply) != 0)
        fail_msg("%s: %s is not %s", words, told, reply);
}

#endif
