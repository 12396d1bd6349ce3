/* resp_run_state.c: what a command that is made of others has (resp_run.c): its scripts, and the
 * keys that they have met. A connection has at most one such run. */
#include <stdlib.h>

#include "ensure.h"
#include "hash.h"
#include "resp_run.h"

void resp_run_drop_copy(struct run_key *key)
{
    redis_copy_delete(key->copy);
    key->copy = NULL;
}

void resp_run_recount(struct resp_run *run, struct run_key *key)
{
    size_t size = sizeof *key + key->name->size + key->steps.size + redis_copy_size(key->copy);

    run->key_bytes += size - key->counted;
    key->counted = size;
}

void resp_run_clear_listing(struct resp_run *run)
{
    struct run_listing *listing = &run->listing;

    buffer_close(&listing->keys[0]);
    buffer_close(&listing->keys[1]);
    buffer_close(&listing->after);
    *listing = (struct run_listing){0};
    listing->keys[0].max = listing->keys[1].max = VALUE_SIZE_MAX;
    listing->after.max = KEY_SIZE_MAX;
}

void resp_run_rewind(struct resp_run *run)
{
    while (run->depth > 0)
        script_delete(run->stack[--run->depth]);
    run->fetch = FETCH_NONE;
    for (uint32_t i = 0; i < run->key_count; i++) {
        resp_run_drop_copy(&run->keys[i]);
        run->keys[i].changes = 0;
        run->keys[i].steps.size = 0;
        resp_run_recount(run, &run->keys[i]);
    }
    resp_run_clear_listing(run);
}

void resp_run_clear(struct resp_run *run)
{
    resp_run_rewind(run);
    for (uint32_t i = 0; i < run->key_count; i++) {
        blob_drop(&run->keys[i].name);
        buffer_close(&run->keys[i].steps);
    }
    free(run->keys);
    free(run->chains);
    run->keys = NULL;
    run->chains = NULL;
    run->key_count = run->key_room = 0;
    run->key_bytes = 0;
}

void resp_run_close(struct resp *resp)
{
    struct resp_run *run = resp->run;

    if (!run)
        return;
    resp->run = NULL;
    resp_run_clear(run);
    list_remove(&run->in_moves);
    buffer_close(&run->step);
    buffer_close(&run->here);
    buffer_close(&run->said);
    buffer_close(&run->traced);
    buffer_close(&run->reply);
    free(run);
}

size_t resp_run_held(const struct resp *resp)
{
    const struct resp_run *run = resp->run;
    size_t held;

    if (!run)
        return 0;
    held = run->step.size + run->said.size + run->traced.size + run->reply.size + run->key_bytes +
           run->listing.keys[0].size + run->listing.keys[1].size;
    for (uint32_t i = 0; i < run->depth; i++)
        held += script_size(run->stack[i]);
    return held;
}

struct resp_run *resp_run_of(const struct resp_call *call)
{
    struct resp_run *run = call->resp->run;

    return run && run->slot == call->number ? run : NULL;
}

struct resp_run *resp_run_new(struct resp_call *call)
{
    struct resp_run *run = calloc(1, sizeof *run);

    ensure(!call->resp->run);
    if (!run)
        return NULL;
    run->slot = call->number;
    list_init(&run->in_moves);
    buffer_init(&run->step, VALUE_SIZE_MAX);
    buffer_init(&run->here, VALUE_SIZE_MAX);
    buffer_init(&run->said, VALUE_SIZE_MAX);
    buffer_init(&run->traced, RESP_SCRIPT_MEMORY);
    buffer_init(&run->reply, EDGE_REPLY_MAX);
    call->resp->run = run;
    return run;
}

void resp_run_end(struct resp_call *call)
{
    if (resp_run_of(call))
        resp_run_close(call->resp);
}

static uint16_t *run_chain(const struct resp_run *run, struct slice name)
{
    return &run->chains[hash_xxh64(0, name.data, name.size) % run->key_room];
}

struct run_key *resp_run_find(const struct resp_run *run, struct slice name)
{
    for (uint16_t at = run->key_count ? *run_chain(run, name) : 0; at > 0;
         at = run->keys[at - 1].next)
        if (slice_equal(blob_slice(run->keys[at - 1].name), name))
            return &run->keys[at - 1];
    return NULL;
}

static void run_link(struct resp_run *run, uint32_t index)
{
    uint16_t *chain = run_chain(run, blob_slice(run->keys[index].name));

    _Static_assert(TXN_SCRIPT_PARTS_MAX < UINT16_MAX, "a chain holds an index plus 1");
    run->keys[index].next = *chain;
    *chain = (uint16_t)(index + 1);
}

/* Doubles the capacity for keys, and rehashes them. False: out of memory. */
static bool run_grow(struct resp_run *run)
{
    uint32_t capacity = 2 * run->key_room + 4;
    struct run_key *keys = realloc(run->keys, capacity * sizeof *keys);
    uint16_t *chains = keys ? calloc(capacity, sizeof *chains) : NULL;

    run->keys = keys ? keys : run->keys;
    if (!chains)
        return false;
    free(run->chains);
    run->chains = chains;
    run->key_room = capacity;
    for (uint32_t i = 0; i < run->key_count; i++)
        run_link(run, i);
    return true;
}

uint32_t resp_run_key(struct resp_run *run, struct slice name)
{
    struct run_key *key = resp_run_find(run, name);

    if (key)
        return (uint32_t)(key - run->keys);
    if (run->key_count == TXN_SCRIPT_PARTS_MAX ||
        (run->key_count == run->key_room && !run_grow(run)))
        return RUN_ALL;
    key = &run->keys[run->key_count];
    *key = (struct run_key){.name = blob_copy(name)};
    if (!key->name)
        return RUN_ALL;
    buffer_init(&key->steps, VALUE_SIZE_MAX);
    resp_run_recount(run, key);
    run_link(run, run->key_count);
    return run->key_count++;
}
