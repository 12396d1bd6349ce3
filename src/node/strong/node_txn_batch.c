/* node_txn_batch.c: how the changes of many scripts become one transaction (node_txn_script.c). All
 * that wait go together, unless they have to do with a key that a transaction is at; they wait for
 * that, and whoever has to do with them does too. */
#include <stdlib.h>

#include "node_txn.h"
#include "redis.h"

/* --- telling */

void node_script_say(struct node *node, struct node_task *task, struct slice answers,
                     uint64_t revision)
{
    task->txn = 0;
    node_strong_answer(task, answers, revision);
    node_finish(node, task,
                &(struct node_outcome){.object = blob_slice(task->object), .revision = revision});
}

void node_script_fail(struct node *node, struct node_task *task, enum status status,
                      enum outcome outcome)
{
    task->txn = 0;
    node_finish(node, task, &(struct node_outcome){.status = status, .outcome = outcome});
}

void node_script_free(struct txn_script *script)
{
    for (uint32_t i = 0; i < script->count; i++)
        if (script->parts[i].draft)
            script->parts[i].draft->pins--;
    list_remove(&script->in_all);
    list_remove(&script->in_list);
    blob_drop(&script->memory);
    free(script);
}

/* Its changes are made, or it has to run once more. */
void node_script_told(struct node *node, struct txn_script *script, bool is_made)
{
    struct node_task *task = script->task;
    struct writer out = effects_writer(node->fx, 1 + 12 * (size_t)script->count);
    uint8_t revision[8];

    write_u8(&out, is_made);
    for (uint32_t i = 0; i < script->count; i++) {
        const struct txn_draft *draft = script->parts[i].draft;
        bool is_known = draft && draft->txn == 0 && draft->now == draft->owned &&
                        draft->revision != DRAFT_UNSURE;

        bytes_store_u64(revision, is_known ? draft->revision : 0);
        txn_answer_put(&out, is_known ? slice_of(revision, sizeof(revision)) : SLICE_NONE);
    }
    node_script_free(script);
    if (task)
        node_script_say(node, task, writer_done(&out), 1);
}

struct txn_script *node_script_first(struct list *scripts)
{
    return list_is_empty(scripts) ? NULL : list_entry(scripts->next, struct txn_script, in_list);
}

void node_script_tell(struct node *node, struct list *scripts, enum status status,
                      enum outcome unless_ok)
{
    struct txn_script *script;
    /* One of them asks for too much: each is told when it comes alone. Never if it may be made. */
    bool is_again = unless_ok == OUTCOME_NOT_STORED && status != STATUS_OK &&
                    status != STATUS_DEADLINE && status != STATUS_OVERLOAD &&
                    status != STATUS_UNREACHABLE && scripts->next != scripts->prev;

    while ((script = node_script_first(scripts))) {
        struct node_task *task = script->task;

        if (status == STATUS_OK || is_again) {
            node_script_told(node, script, status == STATUS_OK);
            continue;
        }
        node_script_free(script);
        if (task)
            node_script_fail(node, task, status, unless_ok);
    }
}

/* --- the request of a transaction: what all its scripts have done to each key */

struct txn_draft **node_script_drafts(struct node *node, const struct node_txn *txn,
                                      const struct list *scripts, uint32_t *count)
{
    uint32_t walk = ++node->txns->drafts->walks;
    size_t most = *count = txn ? txn->count : 0;
    struct txn_draft **all;

    list_for_each (scripts, link)
        most += list_entry(link, struct txn_script, in_list)->count;
    all = effects_alloc(node->fx, most * sizeof(struct txn_draft *));
    for (uint32_t i = 0; i < *count; i++) {
        all[i] = node_txn_draft(node, txn, i);
        all[i]->walk = walk;
    }
    list_for_each (scripts, link) {
        const struct txn_script *script = list_entry(link, struct txn_script, in_list);

        for (uint32_t i = 0; i < script->count; i++) {
            if (script->parts[i].draft->walk != walk)
                all[(*count)++] = script->parts[i].draft;
            script->parts[i].draft->walk = walk;
        }
    }
    return all;
}

bool node_script_is_serial(const struct list *scripts, struct txn_draft **drafts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        drafts[i]->expected = drafts[i]->owned_turn;
    list_for_each (scripts, link) {
        const struct txn_script *script = list_entry(link, struct txn_script, in_list);

        for (uint32_t i = 0; i < script->count; i++) {
            const struct script_part *part = &script->parts[i];

            if (part->read != part->draft->expected)
                return false;
            part->draft->expected = part->wrote;
        }
    }
    for (uint32_t i = 0; i < count; i++)
        if (drafts[i]->expected != drafts[i]->turn)
            return false;
    return true;
}

void node_script_reject(struct node *node, struct list *scripts, struct txn_draft **drafts,
                        uint32_t count)
{
    struct txn_script *script;

    for (uint32_t i = 0; i < count; i++)
        node_draft_drop(node, drafts[i]);
    while ((script = node_script_first(scripts)))
        node_script_told(node, script, false);
}

void node_script_chain(const struct list *scripts, struct txn_draft **drafts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        drafts[i]->parts = NULL;
    for (struct list *link = scripts->prev; link != scripts; link = link->prev) {
        struct txn_script *script = list_entry(link, struct txn_script, in_list);

        for (uint32_t i = script->count; i-- > 0;) {
            struct script_part *part = &script->parts[i];

            if (part->steps.size == 0)
                continue;
            part->next = part->draft->parts;
            part->draft->parts = part;
        }
    }
}

struct slice node_script_request(struct node *node, const struct list *scripts,
                                 struct txn_draft **drafts, uint32_t count)
{
    struct buffer request, steps;
    bool is_good = true;
    struct slice copy;

    buffer_init(&request, 2 * VALUE_SIZE_MAX);
    buffer_init(&steps, 2 * VALUE_SIZE_MAX);
    node_script_chain(scripts, drafts, count);
    for (uint32_t i = 0; i < count && is_good; i++) {
        struct txn_part part = node_draft_part(drafts[i]);
        struct writer out;
        uint8_t *room;

        steps.size = 0;
        for (const struct script_part *own = drafts[i]->parts; own && is_good; own = own->next)
            is_good = buffer_append(&steps, own->steps.data, own->steps.size);
        part.then = slice_of(steps.data, steps.size);
        room = buffer_reserve(&request, txn_part_size(&part));
        out = writer_over(room, room ? txn_part_size(&part) : 0);
        txn_part_put(&out, &part);
        request.size += out.size;
        is_good &= room != NULL;
    }
    copy = is_good ? effects_copy(node->fx, slice_of(request.data, request.size)) : SLICE_NONE;
    buffer_close(&request);
    buffer_close(&steps);
    return copy;
}

/* --- which may begin */

bool node_script_touches(const struct txn_script *script, uint32_t walk)
{
    for (uint32_t i = 0; i < script->count; i++)
        if (script->parts[i].draft->walk == walk)
            return true;
    return false;
}

/* Marks the drafts of all scripts in the queue that have to do with a draft that is marked. */
void node_script_spread(struct txn_drafts *drafts, uint32_t walk)
{
    bool is_more = true;

    while (is_more) {
        is_more = false;
        list_for_each (&drafts->queue, link) {
            struct txn_script *script = list_entry(link, struct txn_script, in_list);
            bool touches = node_script_touches(script, walk);

            for (uint32_t i = 0; touches && i < script->count; i++) {
                is_more |= script->parts[i].draft->walk != walk;
                script->parts[i].draft->walk = walk;
            }
        }
    }
}

/* Whoever has only read hears whether all still is so, and makes nobody wait. */
void node_script_checked(struct node *node, struct node_txn *txn)
{
    struct txn_script *script = node_script_first(&txn->scripts);

    for (uint32_t i = 0; i < txn->count && txn->status == STATUS_OK; i++) {
        struct txn_draft *draft = node_txn_draft(node, txn, i);

        if (draft->revision + 1 != txn->keys[i].seen && draft->txn == 0 &&
            draft->now == draft->owned)
            node_draft_lose(node, draft);
        if (draft->is_guess && draft->revision + 1 == txn->keys[i].seen) {
            draft->is_guess = false;
            draft->read = node->now;
        }
    }
    if (txn->status == STATUS_OK)
        node_script_told(node, script, !txn->is_moving);
    else
        node_script_tell(node, &txn->scripts, txn->status, OUTCOME_NOT_STORED);
}

/* All scripts in the list go together. */
static void script_send(struct node *node, struct list *scripts, enum txn_use use)
{
    uint32_t count;
    struct txn_draft **all = node_script_drafts(node, NULL, scripts, &count);
    enum status why;
    struct node_txn *txn;

    if (!node_script_is_serial(scripts, all, count)) {
        node_script_reject(node, scripts, all, count);
        return;
    }
    txn = node_txn_new(node, node_script_request(node, scripts, all, count), &why);
    if (!txn) {
        node_script_tell(node, scripts, why, OUTCOME_NOT_STORED);
        for (uint32_t i = 0; i < count; i++)
            node_draft_back(node, all[i]);
        return;
    }
    txn->use = use;
    list_take_all(&txn->scripts, scripts);
    for (uint32_t i = 0; i < count && use == USE_SCRIPTS; i++)
        node_draft_send(all[i], txn->number);
    for (uint32_t i = 0; i < count && use == USE_CHECK; i++) {
        txn->keys[i].seen = node_txn_draft(node, txn, i)->revision + 1;
        /* It may come true only after another key has been looked at: this is the first look. */
        txn->is_moving |= all[i]->is_guess && count > 1;
    }
    if (use == USE_SCRIPTS)
        node_txn_start(node, txn);
    else
        node_txn_look(node, txn);
}

/* Begins what can begin: scripts have to wait for a transaction that is at one of their keys, and
 * for scripts that wait for it. */
void node_script_start(struct node *node)
{
    struct txn_drafts *drafts = node->txns->drafts;
    uint32_t walk = ++drafts->walks;
    struct list free_ones;
    bool writes = false;

    list_init(&free_ones);
    list_for_each (&drafts->queue, link) {
        struct txn_script *script = list_entry(link, struct txn_script, in_list);

        for (uint32_t i = 0; i < script->count; i++)
            if (script->parts[i].draft->txn != 0)
                script->parts[i].draft->walk = walk;
    }
    node_script_spread(drafts, walk);
    list_for_each_safe (&drafts->queue, link) {
        struct txn_script *script = list_entry(link, struct txn_script, in_list);

        if (node_script_touches(script, walk))
            continue;
        writes |= script->writes;
        list_remove(link);
        list_push_back(&free_ones, link);
    }
    if (writes)
        script_send(node, &free_ones, USE_SCRIPTS);
    while (!list_is_empty(&free_ones)) {
        struct list one;

        list_init(&one);
        list_push_back(&one, list_pop_front(&free_ones));
        script_send(node, &one, USE_CHECK);
    }
}
