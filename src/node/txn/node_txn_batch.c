/* node_txn_batch.c: combines the queued scripts into one transaction, and replies to them. A script
 * stays queued if a transaction in flight uses one of its keys, or if it shares a key with a script
 * that stays queued. */
#include <stdlib.h>

#include "node_txn_impl.h"

/* --- replies */

void node_script_reply(struct node *node, struct node_task *task, struct slice answers,
                       uint64_t revision)
{
    task->txn = 0;
    node_task_answer(task, answers, revision);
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
        if (script->parts[i].copy)
            script->parts[i].copy->pins--;
    list_remove(&script->in_all);
    list_remove(&script->in_list);
    blob_drop(&script->memory);
    free(script);
}

void node_script_finish(struct node *node, struct txn_script *script, bool is_committed)
{
    struct node_task *task = script->task;
    struct writer out = effects_writer(node->fx, 1 + 12 * (size_t)script->count);
    uint8_t revision[8];

    write_u8(&out, is_committed);
    for (uint32_t i = 0; i < script->count; i++) {
        const struct working_copy *copy = script->parts[i].copy;
        bool is_known = copy && copy->txn == 0 && copy->current == copy->base &&
                        copy->revision != REVISION_UNKNOWN;

        bytes_store_u64(revision, is_known ? copy->revision : 0);
        txn_answer_put(&out, is_known ? slice_of(revision, sizeof(revision)) : SLICE_NONE);
    }
    node_script_free(script);
    if (task)
        node_script_reply(node, task, writer_done(&out), 1);
}

struct txn_script *node_script_first(struct list *scripts)
{
    return list_is_empty(scripts) ? NULL : list_entry(scripts->next, struct txn_script, in_list);
}

void node_script_finish_all(struct node *node, struct list *scripts, enum status status,
                            enum outcome unless_ok)
{
    struct txn_script *script;
    /* One script may have caused the failure of the batch, so each runs again and gets its own
     * result. That is never done if the batch may have committed. */
    bool is_again = unless_ok == OUTCOME_NOT_STORED && status != STATUS_OK &&
                    status != STATUS_DEADLINE && status != STATUS_OVERLOAD &&
                    status != STATUS_UNREACHABLE && scripts->next != scripts->prev;

    while ((script = node_script_first(scripts))) {
        struct node_task *task = script->task;

        if (status == STATUS_OK || is_again) {
            node_script_finish(node, script, status == STATUS_OK);
            continue;
        }
        node_script_free(script);
        if (task)
            node_script_fail(node, task, status, unless_ok);
    }
}

/* --- building the request of a transaction */

struct working_copy **node_script_copies(struct node *node, const struct node_txn *txn,
                                         const struct list *scripts, uint32_t *count)
{
    uint32_t mark = ++node->state.txns->copies->last_mark;
    size_t most = *count = txn ? txn->count : 0;
    struct working_copy **all;

    list_each (struct txn_script, script, scripts, in_list)
        most += script->count;
    all = effects_alloc(node->fx, most * sizeof(struct working_copy *));
    for (uint32_t i = 0; i < *count; i++) {
        all[i] = node_txn_copy(node, txn, i);
        all[i]->mark = mark;
    }
    list_each (const struct txn_script, script, scripts, in_list) {
        for (uint32_t i = 0; i < script->count; i++) {
            if (script->parts[i].copy->mark != mark)
                all[(*count)++] = script->parts[i].copy;
            script->parts[i].copy->mark = mark;
        }
    }
    return all;
}

bool node_script_is_serial(const struct list *scripts, struct working_copy **copies, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        copies[i]->expected = copies[i]->base_version;
    list_each (const struct txn_script, script, scripts, in_list) {
        array_each (const struct script_part, part, script->parts, script->count) {
            if (part->read != part->copy->expected)
                return false;
            part->copy->expected = part->wrote;
        }
    }
    for (uint32_t i = 0; i < count; i++)
        if (copies[i]->expected != copies[i]->version)
            return false;
    return true;
}

void node_script_reject(struct node *node, struct list *scripts, struct working_copy **copies,
                        uint32_t count)
{
    struct txn_script *script;

    for (uint32_t i = 0; i < count; i++)
        node_copy_revert(node, copies[i]);
    while ((script = node_script_first(scripts)))
        node_script_finish(node, script, false);
}

void node_script_chain(const struct list *scripts, struct working_copy **copies, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        copies[i]->parts = NULL;
    for (struct list *link = scripts->prev; link != scripts; link = link->prev) {
        struct txn_script *script = list_entry(link, struct txn_script, in_list);

        for (uint32_t i = script->count; i-- > 0;) {
            struct script_part *part = &script->parts[i];

            if (part->steps.size == 0)
                continue;
            part->next = part->copy->parts;
            part->copy->parts = part;
        }
    }
}

struct slice node_script_request(struct node *node, const struct list *scripts,
                                 struct working_copy **copies, uint32_t count)
{
    buffer_auto request = {0}, steps = {0};
    bool is_good = true;

    buffer_init(&request, 2 * VALUE_SIZE_MAX);
    buffer_init(&steps, 2 * VALUE_SIZE_MAX);
    node_script_chain(scripts, copies, count);
    for (uint32_t i = 0; i < count && is_good; i++) {
        struct txn_part part = node_copy_part(copies[i]);
        struct writer out;
        uint8_t *buffer;

        steps.size = 0;
        for (const struct script_part *own = copies[i]->parts; own && is_good; own = own->next)
            is_good = buffer_append(&steps, own->steps.data, own->steps.size);
        part.then = buffer_slice(&steps);
        buffer = buffer_reserve(&request, txn_part_size(&part));
        out = writer_over(buffer, buffer ? txn_part_size(&part) : 0);
        txn_part_put(&out, &part);
        request.size += out.size;
        is_good &= buffer != NULL;
    }
    return is_good ? effects_copy(node->fx, buffer_slice(&request)) : SLICE_NONE;
}

/* --- starting transactions */

bool node_script_is_marked(const struct txn_script *script, uint32_t mark)
{
    for (uint32_t i = 0; i < script->count; i++)
        if (script->parts[i].copy->mark == mark)
            return true;
    return false;
}

void node_script_mark_dependent(struct working_copies *copies, uint32_t mark)
{
    bool is_more = true;

    while (is_more) {
        is_more = false;
        list_each (struct txn_script, script, &copies->queue, in_list) {
            bool touches = node_script_is_marked(script, mark);

            for (uint32_t i = 0; touches && i < script->count; i++) {
                is_more |= script->parts[i].copy->mark != mark;
                script->parts[i].copy->mark = mark;
            }
        }
    }
}

void node_script_validated(struct node *node, struct node_txn *txn)
{
    struct txn_script *script = node_script_first(&txn->scripts);

    for (uint32_t i = 0; i < txn->count && txn->status == STATUS_OK; i++) {
        struct working_copy *copy = node_txn_copy(node, txn, i);

        if (copy->revision + 1 != txn->keys[i].observed && copy->txn == 0 &&
            copy->current == copy->base)
            node_copy_invalidate(node, copy);
        if (copy->is_unconfirmed && copy->revision + 1 == txn->keys[i].observed) {
            copy->is_unconfirmed = false;
            copy->read = node->now;
        }
    }
    if (txn->status == STATUS_OK)
        node_script_finish(node, script, !txn->has_changed);
    else
        node_script_finish_all(node, &txn->scripts, txn->status, OUTCOME_NOT_STORED);
}

/* Starts one transaction for all scripts in the list. */
static void script_submit(struct node *node, struct list *scripts, enum txn_purpose purpose)
{
    uint32_t count;
    struct working_copy **all = node_script_copies(node, NULL, scripts, &count);
    enum status error;
    struct node_txn *txn;

    if (!node_script_is_serial(scripts, all, count)) {
        node_script_reject(node, scripts, all, count);
        return;
    }
    txn = node_txn_new(node, node_script_request(node, scripts, all, count), &error);
    if (!txn) {
        node_script_finish_all(node, scripts, error, OUTCOME_NOT_STORED);
        for (uint32_t i = 0; i < count; i++)
            node_copy_revert_to_submitted(node, all[i]);
        return;
    }
    txn->purpose = purpose;
    list_take_all(&txn->scripts, scripts);
    for (uint32_t i = 0; i < count && purpose == FOR_SCRIPTS; i++)
        node_copy_submit(all[i], txn->number);
    for (uint32_t i = 0; i < count && purpose == FOR_VALIDATION; i++) {
        txn->keys[i].observed = node_txn_copy(node, txn, i)->revision + 1;
        /* The replica's version may be chosen only after another key has been read, so this read
         * counts as the first pass. */
        txn->has_changed |= all[i]->is_unconfirmed && count > 1;
    }
    if (purpose == FOR_SCRIPTS)
        node_txn_start(node, txn);
    else
        node_txn_start_read(node, txn);
}

void node_script_start(struct node *node)
{
    struct working_copies *copies = node->state.txns->copies;
    uint32_t mark = ++copies->last_mark;
    struct list runnable;
    bool writes = false;

    list_init(&runnable);
    list_each (struct txn_script, script, &copies->queue, in_list)
        for (uint32_t i = 0; i < script->count; i++)
            if (script->parts[i].copy->txn != 0)
                script->parts[i].copy->mark = mark;
    node_script_mark_dependent(copies, mark);
    list_each_safe (struct txn_script, script, &copies->queue, in_list) {
        if (node_script_is_marked(script, mark))
            continue;
        writes |= script->writes;
        list_remove(&script->in_list);
        list_push_back(&runnable, &script->in_list);
    }
    if (writes)
        script_submit(node, &runnable, FOR_SCRIPTS);
    while (!list_is_empty(&runnable)) {
        struct list one;

        list_init(&one);
        list_push_back(&one, list_pop_front(&runnable));
        script_submit(node, &one, FOR_VALIDATION);
    }
}
