/* node_program_copy.c: the working copies of a program, as its source of keys.
 *
 * A copy begins as the root of the key's value, and reads chunks as commands need them. Its writes
 * create private chunks. The commit sends the steps and not the value, so that the owners report
 * the right events, and a small change of a large value stays small. */
#include <stdlib.h>

#include "chunk/node_chunk.h"
#include "node_program_impl.h"
#include "text.h"

#define WRITES_MAX 1000u      /* of one key; more are replaced by the value, if that is smaller */
#define SWEEP_SIZE (1u << 20) /* bytes of chunks that are not worth a sweep */
#define COPY_OVERHEAD 512u    /* bytes of memory for a key, beyond its name and value */
#define LOST_CHUNKS_MAX 16u   /* times that a program may meet an outdated root */

struct copies {
    struct node *node;
    struct node_program *program;
    struct working_copy *copy; /* whose chunks are being used */
};

static size_t blob_size(const struct blob *blob)
{
    return blob ? blob->size : 0;
}

/* --- chunks */

/* An empty entry stands for a chunk that is being read. */
static bool chunk_keep(struct working_copy *copy, const uint8_t *name, struct blob *bytes)
{
    struct blob *old = map_remove(&copy->chunks, slice_of(name, CHUNK_NAME_SIZE));

    blob_drop(&old);
    if (!bytes || map_put(&copy->chunks, slice_of(name, CHUNK_NAME_SIZE), bytes) != STATUS_OK) {
        blob_drop(&bytes);
        copy->program->size = SIZE_MAX / 2; /* the program fails at its next step */
        return false;
    }
    copy->chunks_size += bytes->size;
    copy->program->size += bytes->size;
    return true;
}

static bool chunk_read(void *context, const uint8_t name[CHUNK_NAME_SIZE], struct slice *bytes)
{
    struct copies *copies = context;
    struct working_copy *copy = copies->copy;
    struct blob *chunk = map_get(&copy->chunks, slice_of(name, CHUNK_NAME_SIZE));
    struct program_request request = {.kind = REQUEST_CHUNK, .copy = copy};

    if (!chunk) {
        chunk = node_chunk_get(copies->node, node_key_prefix(copies->node, copy->ns, copy->key),
                               copy->ns, copy->key, name);
        memcpy(request.chunk, name, CHUNK_NAME_SIZE);
        if (!chunk && buffer_append(&copies->program->wanted_chunks, &request, sizeof request))
            chunk = blob_new(0);
        chunk = chunk_keep(copy, name, chunk) ? chunk : NULL;
    }
    *bytes = blob_slice(chunk);
    return bytes->size > 0;
}

/* The names of real chunks begin with an actor, which is never 0. */
static void chunk_write(void *context, struct slice bytes, uint8_t name[CHUNK_NAME_SIZE])
{
    struct copies *copies = context;

    bytes_store_u64(name, 0);
    bytes_store_u64(name + 8, ++copies->program->chunk_count);
    (void)chunk_keep(copies->copy, name, blob_copy(bytes));
}

static void chunks_free(struct working_copy *copy, struct map *chunks)
{
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(chunks, at, NULL, &value));) {
        copy->chunks_size -= ((struct blob *)value)->size;
        copy->program->size -= ((struct blob *)value)->size;
        blob_drop(&(struct blob *){value});
    }
    map_close(chunks);
}

struct sweep {
    struct working_copy *copy;
    struct map unused;
};

static void sweep_visit(void *context, const uint8_t *name)
{
    struct sweep *sweep = context;
    struct blob *chunk = map_get(&sweep->unused, slice_of(name, CHUNK_NAME_SIZE));

    if (chunk)
        (void)chunk_keep(sweep->copy, name, blob_take(chunk));
}

/* Frees the chunks that the value no longer lists. */
static void chunks_sweep(struct node *node, struct working_copy *copy)
{
    struct sweep sweep = {copy, copy->chunks};
    struct crdt_object *object = &node->object_b;

    if (copy->chunks_size < 2 * copy->swept_size + SWEEP_SIZE)
        return;
    map_init(&copy->chunks, UINT32_MAX, node->founding.hash_seed);
    if (crdt_object_decode(blob_slice(copy->now.object), object) == STATUS_OK &&
        node_value_has_chunks(node, object))
        node->value_type->list_chunks(object->values[0].body, sweep_visit, &sweep);
    chunks_free(copy, &sweep.unused);
    copy->swept_size = copy->chunks_size;
}

/* --- values */

static void copy_set(struct working_copy *copy, struct copy_state state)
{
    copy->program->size += blob_size(state.object) + state.steps_size;
    copy->program->size -= blob_size(copy->now.object) + copy->now.steps_size;
    blob_drop(&copy->now.object);
    copy->now = state;
    copy->steps.size = state.steps_size;
}

static struct copy_state copy_base_state(const struct working_copy *copy)
{
    return (struct copy_state){.object = copy->base ? blob_take(copy->base) : NULL};
}

static void copy_decode(const struct blob *bytes, struct crdt_object *object)
{
    if (!bytes || crdt_object_decode(blob_slice(bytes), object) != STATUS_OK)
        crdt_object_clear(object);
}

void node_copy_refresh(struct node *node, struct working_copy *copy, struct slice answers)
{
    struct reader in = reader_over(answers);
    struct crdt_object *object = &node->object_b;
    struct crdt_value value = {.kind = CRDT_TOMBSTONE};
    struct edit_answer first = edit_take_answer(&in);
    struct edit_value exported;

    copy->state =
        first.kind == ANSWER_STOP && copy->ticket.number != 0 ? COPY_DEFERRED : COPY_LOADED;
    if (!edit_take_value(first.text, &exported) || (exported.kind != 0 && !exported.has_body))
        return;
    if (exported.kind != 0)
        value = (struct crdt_value){.kind = (enum crdt_kind)exported.kind,
                                    .expires = exported.expires,
                                    .meta = exported.meta,
                                    .body = exported.body,
                                    .body_size = (uint32_t)exported.body.size};
    crdt_object_clear(object);
    blob_drop(&copy->base);
    if (crdt_object_write(object, NULL, CRDT_SHOWN_ACTOR, exported.revision ? exported.revision : 1,
                          &value) == STATUS_OK)
        copy->base = node_object_blob(object);
    copy->revision = exported.revision;
    copy->is_outdated = !copy->base;
}

/* Returns the working copy of a name, which is created if necessary. NULL: see `error`. */
static struct working_copy *copy_open(struct copies *copies, struct slice name, enum status *error)
{
    struct node_program *program = copies->program;
    struct working_copy *copy = map_get(&program->copies, name);

    *error = program->copies.count >= TXN_SCRIPT_PARTS_MAX ? STATUS_TOO_LARGE : STATUS_OVERLOAD;
    if (copy || *error == STATUS_TOO_LARGE || !(copy = calloc(1, sizeof *copy)))
        return copy;
    *copy =
        (struct working_copy){.program = program, .name = blob_copy(name), .ns = program->op.ns};
    if (!copy->name || map_put(&program->copies, name, copy) != STATUS_OK) {
        blob_drop(&copy->name);
        free(copy);
        return NULL;
    }
    copy->key = blob_slice(copy->name);
    if (name.size > 0 && name.data[0] == 0) {
        (void)text_split(&copy->key, 0);
        copy->ns = text_split(&copy->key, 0);
    }
    buffer_init(&copy->steps, SIZE_MAX / 2);
    map_init(&copy->chunks, UINT32_MAX, copies->node->founding.hash_seed);
    list_push_back(&program->wanted, &copy->in_queue);
    program->size += COPY_OVERHEAD + 2 * name.size;
    program->is_time_early |= program->clock.last_us != 0;
    return copy;
}

static void copies_expect(void *context, struct slice name)
{
    (void)copy_open(context, name, &(enum status){0});
}

static struct value_call copy_call(struct copies *copies, struct working_copy *copy,
                                   struct chunk_store *store)
{
    struct node *node = copies->node;
    struct value_call call = node_value_call(node, copies->program->wall_ms);

    copies->copy = copy;
    *store = (struct chunk_store){chunk_read, chunk_write, copies, node_chunks_inline_max(node),
                                  false,      false};
    call.chunks = copy->state == COPY_LOADED ? store : NULL;
    call.default_expiry = node_value_expiry(node, copy->ns, call.wall_ms);
    return call;
}

/* Notes a write, whose answers the commit does not need. */
static enum status copy_note_write(struct working_copy *copy, struct slice steps,
                                   const struct crdt_object *object)
{
    struct copy_state next = {.object = node_object_blob(object), .writes = copy->now.writes + 1};
    bool is_good = next.object;

    for (struct reader in = reader_over(steps); is_good && reader_left(&in) > 0;) {
        struct edit_step step = edit_take(&in);

        step.flags |= step.kind == EDIT_CALL ? EDIT_QUIET : 0;
        is_good = edit_append(&copy->steps, &step);
    }
    next.steps_size = copy->steps.size;
    if (!copy->marked.object) {
        copy->marked = copy->now;
        blob_take(copy->marked.object);
        list_push_back(&copy->program->touched, &copy->in_queue);
    }
    copy_set(copy, next);
    return is_good ? STATUS_OK : STATUS_OVERLOAD;
}

/* A key that is not loaded counts as absent, so that a command finds all the keys that it needs. */
static enum status copies_apply(void *context, struct slice name, struct slice steps,
                                struct buffer *answers)
{
    struct copies *copies = context;
    struct node_program *program = copies->program;
    struct crdt_object *object = &copies->node->object_b;
    enum status status;
    struct working_copy *copy = copy_open(copies, name, &status);
    struct chunk_store store;
    struct value_call call;

    if (!copy || copy->state == COPY_FOREIGN)
        return copy ? STATUS_TYPE : status;
    if (copy->state == COPY_DEFERRED) {
        struct writer out = buffer_writer(answers, EDIT_ANSWER_SIZE);

        edit_put_answer(&out, &(struct edit_answer){.kind = ANSWER_STOP});
        answers->size += out.size;
        return STATUS_NOT_MODIFIED;
    }
    if (copy->ticket.number == 0)
        copy->ticket = txn_ticket_find(steps);
    copy->is_used |= copy->state == COPY_LOADED;
    program->has_read |= copy->is_used;
    program->suspension.is_void |= !copy->is_used;
    call = copy_call(copies, copy, &store);
    call.steps = steps;
    copy_decode(copy->now.object, object);
    status = node_value_apply(copies->node, object,
                              &(struct dot){CRDT_SHOWN_ACTOR, crdt_object_stamp_max(object) + 2},
                              &call, answers);
    if (status != STATUS_OK)
        return status;
    return copy->is_used ? copy_note_write(copy, steps, object) : STATUS_NOT_MODIFIED;
}

static void copies_mark(void *context)
{
    struct copies *copies = context;

    copies->program->suspension.is_void = false;
    list_drain (struct working_copy, copy, &copies->program->touched, in_queue) {
        blob_drop(&copy->marked.object);
        chunks_sweep(copies->node, copy);
    }
}

static void copies_undo(void *context)
{
    list_drain (struct working_copy, copy, &((struct copies *)context)->program->touched,
                in_queue) {
        copy_set(copy, copy->marked);
        copy->marked.object = NULL;
    }
}

static enum status copies_ask(void *context, const struct value_query *query, struct slice *answer)
{
    struct copies *copies = context;

    return node_query_ask(copies->node, copies->program, query, answer);
}

struct value_keys node_copies_source(struct node *node, struct node_program *program)
{
    struct copies *copies = effects_alloc(node->fx, sizeof *copies);

    *copies = (struct copies){node, program, NULL};
    return (struct value_keys){.ns = program->op.ns,
                               .apply = copies_apply,
                               .expect = copies_expect,
                               .mark = copies_mark,
                               .undo = copies_undo,
                               .ask = copies_ask,
                               .suspension = &program->suspension,
                               .context = copies};
}

/* --- loading */

struct op node_copy_request(struct node *node, const struct program_request *request)
{
    struct working_copy *copy = request->copy;
    struct op op =
        node_program_op(copy->program, request->kind == REQUEST_LOAD ? OP_UPDATE : OP_GET);
    struct writer out = effects_writer(node->fx, TXN_TICKET_SIZE + EDIT_STEP_SIZE);

    op.ns = effects_copy(node->fx, copy->ns);
    if (request->kind == REQUEST_CHUNK) {
        op.consistency = CONSISTENCY_QUORUM;
        op.key = chunk_row(copy->key, request->chunk, effects_alloc(node->fx, CHUNK_ROW_MAX));
        return op;
    }
    if (copy->ticket.number != 0)
        txn_ticket_put(&out, copy->ticket);
    edit_put(&out, &(struct edit_step){.kind = EDIT_EXPORT, .number = -1});
    op.key = effects_copy(node->fx, copy->key);
    op.kv.update = UPDATE_EDIT;
    op.kv.returns_value = true;
    op.kv.body = writer_done(&out);
    copy->state = COPY_LOADING;
    return op;
}

/* A chunk is deleted when a later root no longer lists it. The program then stops, and its commit
 * fails and fetches that root. */
static bool chunk_loaded(const struct program_request *request, const struct result *result)
{
    struct node_program *program = request->copy->program;

    array_each (const struct result_value, value, result->values, result->value_count)
        if (result->status == STATUS_OK && !value->is_tombstone)
            return chunk_keep(request->copy, request->chunk, blob_copy(value->body));
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return false;
    program->lost_chunks += !program->is_finished;
    request->copy->is_outdated = program->is_finished = program->discards = program->locks = true;
    return program->lost_chunks <= LOST_CHUNKS_MAX;
}

bool node_copy_loaded(struct node *node, const struct program_request *request,
                      const struct result *result)
{
    struct working_copy *copy = request->copy;

    if (request->kind == REQUEST_CHUNK)
        return chunk_loaded(request, result);
    copy->state = COPY_FOREIGN;
    if (result->status != STATUS_OK || result->value_count == 0)
        return result->status == STATUS_TYPE;
    node_copy_refresh(node, copy, result->values[0].body);
    copy_set(copy, copy_base_state(copy));
    return copy->base || copy->state == COPY_DEFERRED;
}

/* --- committing */

/* Appends a step that sets the copy's value. False: its writes are no larger than that. */
static bool copy_put_value(struct node *node, struct working_copy *copy, struct buffer *steps)
{
    struct crdt_object *object = &node->object_b;
    struct crdt_value *now = object->values;
    struct chunk_store store;
    struct copies copies = {node, copy->program, NULL};
    struct value_call call = copy_call(&copies, copy, &store);
    size_t most = instant_min(copy->steps.size, VALUE_SIZE_MAX);
    struct writer out;

    copy_decode(copy->now.object, object);
    if (crdt_object_is_dead(object, call.wall_ms))
        return edit_append(steps, &(struct edit_step){.kind = EDIT_DELETE, .flags = EDIT_QUIET});
    if (now->body.size > most ||
        (node_value_has_chunks(node, object) &&
         node->value_type->inline_chunks(&call, &now->body, most) != STATUS_OK))
        return false;
    out = effects_writer(node->fx, EDIT_VALUE_SIZE + now->meta.size + now->body.size);
    edit_put_value(&out, &(struct edit_value){0, (uint8_t)now->kind, true, now->expires, now->meta,
                                              now->body});
    return edit_append(steps, &(struct edit_step){.kind = EDIT_IMPORT, .text = writer_done(&out)});
}

bool node_copy_exists(struct node *node, const struct working_copy *copy)
{
    copy_decode(copy->base, &node->object_b);
    return !crdt_object_is_dead(&node->object_b, copy->program->wall_ms);
}

uint64_t node_copy_expiry(struct node *node, const struct working_copy *copy, bool of_part)
{
    struct crdt_object *object = &node->object_b;
    uint64_t expiry;

    copy_decode(copy->base, object);
    if (crdt_object_is_dead(object, 0))
        return UINT64_MAX;
    expiry = of_part ? node->value_type->next_expiry(node_value_body(node, object))
                     : object->values[0].expires;
    return expiry != 0 ? expiry : UINT64_MAX;
}

/* The expiry of a key does not change its revision at once, so its existence is checked too. */
bool node_copy_commit_steps(struct node *node, struct working_copy *copy, struct buffer *steps)
{
    const struct node_program *program = copy->program;
    int64_t revision = copy->is_outdated ? -1 : (int64_t)copy->revision;
    struct writer position = writer_local(TXN_TICKET_SIZE);
    bool exists = node_copy_exists(node, copy);

    if (copy->ticket.number != 0)
        txn_ticket_put(&position, copy->ticket);
    if (!buffer_append(steps, position.data, position.size) ||
        !edit_append(steps,
                     &(struct edit_step){.kind = EDIT_EXPORT, .number = exists ? revision : -1}) ||
        !edit_append(steps, &(struct edit_step){.kind = EDIT_IF_REVISION, .number = revision}) ||
        !edit_append(steps,
                     &(struct edit_step){.kind = EDIT_IF_EXISTS, .flags = exists ? 0 : EDIT_NX}))
        return false;
    if (program->discards || copy->now.writes == 0)
        return true;
    return edit_append(steps, &(struct edit_step){.kind = EDIT_CLOCK,
                                                  .number = (int64_t)program->wall_ms}) &&
           (((copy->now.writes > WRITES_MAX || program->sends_values) &&
             copy_put_value(node, copy, steps)) ||
            buffer_append(steps, copy->steps.data, copy->steps.size));
}

void node_copies_rewind(struct node_program *program)
{
    void *value;

    list_drain (struct working_copy, copy, &program->touched, in_queue)
        blob_drop(&copy->marked.object);
    program->wanted_chunks.size = 0;
    for (const struct map_entry *at = NULL; (at = map_next(&program->copies, at, NULL, &value));) {
        struct working_copy *copy = value;

        copy_set(copy, copy_base_state(copy));
        chunks_free(copy, &copy->chunks);
        copy->swept_size = 0;
        copy->is_locked = copy->is_used &= program->txn != 0;
    }
}

void node_copies_free(struct node_program *program)
{
    void *value;

    node_copies_rewind(program);
    for (const struct map_entry *at = NULL; (at = map_next(&program->copies, at, NULL, &value));) {
        struct working_copy *copy = value;

        blob_drop(&copy->now.object);
        blob_drop(&copy->base);
        blob_drop(&copy->name);
        buffer_close(&copy->steps);
        free(copy);
    }
    map_close(&program->copies);
}
