/* resp_run_state.c: what a command that is made of others has (resp_run.c): its scripts, and the
 * keys that they have met. A connection has one such run for each of these commands in work. */
#include <stdlib.h>

#include "hash.h"
#include "resp_run.h"

void resp_run_drop_copy(struct run_key *key)
{
    redis_copy_delete(key->copy);
    key->copy = NULL;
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
    }
}

void resp_run_clear(struct resp_run *run)
{
    resp_run_rewind(run);
    for (uint32_t i = 0; i < run->key_count; i++) {
        blob_drop(&run->keys[i].name);
        buffer_close(&run->keys[i].steps);
    }
    free(run->keys);
    run->keys = NULL;
    run->key_count = run->key_room = 0;
    memset(run->chains, 0, sizeof run->chains);
}

static void run_delete(struct resp_run *run)
{
    resp_run_clear(run);
    buffer_close(&run->step);
    buffer_close(&run->here);
    buffer_close(&run->said);
    buffer_close(&run->reply);
    free(run);
}

void resp_run_close(struct resp *resp)
{
    while (resp->runs) {
        struct resp_run *next = resp->runs->next;

        run_delete(resp->runs);
        resp->runs = next;
    }
}

size_t resp_run_held(const struct resp *resp)
{
    size_t held = 0;

    for (const struct resp_run *run = resp->runs; run; run = run->next) {
        held += run->step.size + run->said.size + run->reply.size;
        for (uint32_t i = 0; i < run->depth; i++)
            held += script_size(run->stack[i]);
        for (uint32_t i = 0; i < run->key_count; i++)
            held += sizeof *run->keys + run->keys[i].name->size + run->keys[i].steps.size +
                    redis_copy_size(run->keys[i].copy);
    }
    return held;
}

struct resp_run *resp_run_of(const struct resp_call *call)
{
    struct resp_run *run = call->resp->runs;

    while (run && run->slot != call->number)
        run = run->next;
    return run;
}

struct resp_run *resp_run_new(struct resp_call *call)
{
    struct resp_run *run = calloc(1, sizeof *run);

    if (!run)
        return NULL;
    run->slot = call->number;
    buffer_init(&run->step, VALUE_SIZE_MAX);
    buffer_init(&run->here, VALUE_SIZE_MAX);
    buffer_init(&run->said, VALUE_SIZE_MAX);
    buffer_init(&run->reply, EDGE_REPLY_MAX);
    run->next = call->resp->runs;
    call->resp->runs = run;
    return run;
}

void resp_run_let_go(const struct resp_call *call, struct resp_run *run)
{
    for (uint32_t i = 1; i <= run->joined; i++) {
        struct resp_call member = resp_call_of(call->conn, call->number + i);

        if (!run->is_settled)
            resp_run_end(&member);
        member.slot->resp.is_due = true;
        call->resp->due++;
    }
    run->joined = 0;
}

void resp_run_end(struct resp_call *call)
{
    struct resp_run **link = &call->resp->runs, *run;

    while (*link && (*link)->slot != call->number)
        link = &(*link)->next;
    run = *link;
    if (!run)
        return;
    *link = run->next;
    resp_run_let_go(call, run);
    run_delete(run);
}

uint32_t resp_run_key(struct resp_run *run, struct slice name)
{
    uint16_t *chain = &run->chains[hash_xxh64(0, name.data, name.size) % RUN_CHAINS];
    struct run_key *key;

    for (uint16_t at = *chain; at > 0; at = run->keys[at - 1].next)
        if (slice_equal(blob_slice(run->keys[at - 1].name), name))
            return at - 1u;
    if (run->key_count == TXN_PARTS_MAX)
        return RUN_ALL;
    if (run->key_count == run->key_room) {
        key = realloc(run->keys, (2 * run->key_room + 4) * sizeof *key);
        if (!key)
            return RUN_ALL;
        run->keys = key;
        run->key_room = 2 * run->key_room + 4;
    }
    key = &run->keys[run->key_count];
    *key = (struct run_key){.name = blob_copy(name), .next = *chain};
    if (!key->name)
        return RUN_ALL;
    buffer_init(&key->steps, VALUE_SIZE_MAX);
    *chain = (uint16_t)++run->key_count;
    return run->key_count - 1;
}
