/* resp_group.c: single-key commands that run atomically as one op. If all name the same key they
 * are steps of one change of that key; otherwise they are a transaction (txn.h) with one part for
 * each key. Pipelines (resp_batch.c) and commands such as MSET (resp_atomic.c) use this. */
#include <stdlib.h>

#include "blob.h"
#include "ensure.h"
#include "redis.h"
#include "resp.h"
#include "txn.h"

struct group_entry {
    struct slice ns;    /* borrowed */
    struct blob *key;   /* owned; the row name */
    struct buffer step; /* the command, as edit.h encodes it */
    uint32_t index;     /* in the order in which the commands were added */
};

struct resp_group {
    struct slice ns; /* borrowed; of the next entries */
    uint32_t count, capacity;
    uint32_t keys;                /* distinct ones; known after resp_group_ask */
    struct slice *replies;        /* owned; by index, pointing into the result */
    struct group_entry entries[]; /* resp_group_ask sorts them by key, then by index */
};

bool resp_group_open(struct resp_call *call, struct slice ns, uint32_t capacity)
{
    struct resp_group *group = calloc(1, sizeof *group + capacity * sizeof group->entries[0]);

    resp_group_close(call->resp);
    if (!group || !(group->replies = calloc(capacity, sizeof *group->replies))) {
        free(group);
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "no memory");
    }
    group->ns = ns;
    group->capacity = capacity;
    call->resp->group = group;
    return true;
}

void resp_group_select(struct resp *resp, struct slice ns)
{
    resp->group->ns = ns;
}

void resp_group_close(struct resp *resp)
{
    struct resp_group *group = resp->group;

    if (!group)
        return;
    for (uint32_t i = 0; i < group->count; i++) {
        blob_drop(&group->entries[i].key);
        buffer_close(&group->entries[i].step);
    }
    free(group->replies);
    free(group);
    resp->group = NULL;
}

/* Adds an entry and returns the buffer for its steps. NULL: call->fault. */
static struct buffer *group_push(struct resp_call *call, struct slice key)
{
    struct resp_group *group = call->resp->group;
    struct group_entry *entry = &group->entries[group->count];
    struct slice name;

    ensure(group->count < group->capacity);
    if (!resp_key_name(call, key, &name))
        return NULL;
    *entry = (struct group_entry){.ns = group->ns, .key = blob_copy(name), .index = group->count};
    if (!entry->key) {
        (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
        return NULL;
    }
    buffer_init(&entry->step, VALUE_SIZE_MAX);
    group->count++;
    return &entry->step;
}

bool resp_group_add(struct resp_call *call, const struct slice *args, uint32_t count)
{
    struct buffer *step = group_push(call, args[redis_key_at(args[0])]);

    if (!step || redis_step_put(step, EDIT_CALL, call->resp->is_resp3, args, count))
        return step;
    return edge_refuse(call->fault, PROBLEM_TOO_LARGE,
                       "the command exceeds the maximum size of 8 MiB");
}

bool resp_group_require_absent(struct resp_call *call, struct slice key)
{
    struct buffer *step = group_push(call, key);
    const struct edit_step absent = {.kind = EDIT_IF_EXISTS, .flags = EDIT_NX};
    const struct edit_step get = {.kind = EDIT_GET}; /* every entry has one answer */

    if (!step || (edit_append(step, &absent) && edit_append(step, &get)))
        return step;
    return edge_refuse(call->fault, PROBLEM_OVERLOADED, "no memory");
}

static int group_compare_keys(const struct group_entry *x, const struct group_entry *y)
{
    int order = slice_compare(x->ns, y->ns);

    return order != 0 ? order : slice_compare(blob_slice(x->key), blob_slice(y->key));
}

static int group_order(const void *a, const void *b)
{
    const struct group_entry *x = a, *y = b;
    int order = group_compare_keys(x, y);

    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

/* Returns the position after the last sorted entry that has the key of entry `first`. */
static uint32_t group_key_end(const struct resp_group *group, uint32_t first)
{
    uint32_t end = first + 1;

    while (end < group->count &&
           group_compare_keys(&group->entries[end], &group->entries[first]) == 0)
        end++;
    return end;
}

static bool group_put_steps(const struct resp_group *group, uint32_t first, struct buffer *steps)
{
    bool is_good = true;

    for (uint32_t i = first, end = group_key_end(group, first); i < end && is_good; i++)
        is_good = buffer_append(steps, group->entries[i].step.data, group->entries[i].step.size);
    return is_good;
}

static bool group_put_part(const struct resp_call *call, uint32_t first, struct buffer *text)
{
    const struct resp_group *group = call->resp->group;
    struct txn_part part = {.ns = group->entries[first].ns,
                            .key = blob_slice(group->entries[first].key),
                            .type = UPDATE_EDIT};
    buffer_auto steps = {.max = VALUE_SIZE_MAX};

    if (!group_put_steps(group, first, &steps))
        return false;
    part.then = buffer_slice(&steps);
    return txn_part_append(text, &part);
}

enum resp_verdict resp_group_ask(struct resp_call *call)
{
    struct resp_group *group = call->resp->group;
    struct buffer *text = &call->slot->base.text;
    bool is_good = true;

    qsort(group->entries, group->count, sizeof group->entries[0], group_order);
    group->keys = 0;
    for (uint32_t i = 0; i < group->count; i = group_key_end(group, i))
        group->keys++;
    resp_steps_clear(text);
    for (uint32_t i = 0; i < group->count && is_good; i = group_key_end(group, i))
        is_good =
            group->keys == 1 ? group_put_steps(group, i, text) : group_put_part(call, i, text);
    if (!is_good)
        return resp_fault(call, PROBLEM_TOO_LARGE, "'", call->command->name,
                          "' is atomic and therefore limited to 8 MiB: split the command");
    call->op->ns = group->ns;
    if (group->keys == 1) {
        resp_edit_ask(call, buffer_slice(text));
        call->op->key = blob_slice(group->entries[0].key);
    } else {
        resp_txn_ask(call, buffer_slice(text));
        call->op->kv.txn.is_optional = call->resp->batch != NULL;
    }
    return RESP_OP;
}

const struct slice *resp_group_replies(struct resp *resp, const struct result *result)
{
    struct resp_group *group = resp->group;
    struct txn_reply reply;

    if (result->status != STATUS_OK || result->value_count == 0 ||
        (group->keys > 1 && (!txn_reply_open(result->values[0].body, &reply) || !reply.is_then)))
        return NULL;
    for (uint32_t i = 0; i < group->count;) {
        struct reader in =
            reader_over(group->keys > 1 ? txn_answer_take(&reply) : result->values[0].body);

        for (uint32_t end = group_key_end(group, i); i < end; i++) {
            struct edit_answer answer = edit_take_answer(&in);

            if (answer.kind == ANSWER_STOP)
                return NULL;
            group->replies[group->entries[i].index] = answer.text;
        }
    }
    return group->replies;
}
