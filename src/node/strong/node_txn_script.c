/* node_txn_script.c: scripts over several keys, and commands that are made like them (edge/resp). A
 * script runs at the peer of its client, on drafts of the keys (node_txn_draft.c), and costs nobody
 * anything until it is over:
 *
 *   ASK "LPOP a" --> draft of a            answered at once, nothing is changed
 *   END          --> are the drafts as it has seen them? then its changes are in them
 *        queue   --> all that wait go into one transaction, which says what the drafts were made of
 *                --> made: all are told     moved: they run once more, while the keys are had
 *
 * One script runs at a time, as in Redis, and makes way when it has to wait for a draft. So scripts
 * that want the same keys at one peer follow each other like those of a single server,
 * and those of several peers take turns (node_txn.c): who has met others has all keys when he runs
 * again, and nobody can be faster any more. */
#include <stdlib.h>

#include "node_txn.h"
#include "redis.h"

#define RUN_US INSTANT_MS(10)      /* so long others wait for one that is silent */
#define WAITS_FOR_DRAFT UINT64_MAX /* of task->txn */

/* --- asking */

static bool script_is_part(const struct txn_part *part)
{
    return store_name_is_sound(part->key) && !store_name_is_element(part->key) &&
           part->type == UPDATE_EDIT && node_update_is_part(UPDATE_EDIT, part->then, part->other);
}

/* Takes the condition from the front of steps. False: the draft has changed. */
static bool script_is_same(const struct txn_draft *draft, struct slice *steps)
{
    struct reader in = reader_over(*steps);
    struct edit_step first = edit_take(&in);

    if (first.kind != EDIT_IF_REVISION)
        return true;
    *steps = read_slice(&in, reader_left(&in));
    return draft->now && (uint64_t)first.number == draft->turn;
}

/* The script goes on then, or it begins anew. */
static void script_answer(struct node *node, struct node_task *task, struct txn_draft *draft)
{
    struct reader in = reader_over(task->op.kv.body);
    struct edit_answer stop = {.kind = ANSWER_STOP};
    uint8_t room[EDIT_ANSWER_SIZE];
    struct writer out = writer_over(room, sizeof(room));
    struct buffer answers;
    struct txn_part part;
    enum status status;

    ensure(txn_part_take(&in, &part));
    if (!draft->now) {
        node_script_fail(node, task, STATUS_TOO_LARGE, OUTCOME_NOT_STORED);
        return;
    }
    if (!script_is_same(draft, &part.then)) {
        edit_put_answer(&out, &stop);
        node_script_say(node, task, writer_done(&out), draft->turn);
        return;
    }
    buffer_init(&answers, VALUE_SIZE_MAX);
    status = node_draft_ask(node, draft, part.then, &answers);
    if (status == STATUS_OK || status == STATUS_NOT_MODIFIED) {
        node->txns->drafts->running++;
        node_script_say(node, task, slice_of(answers.data, answers.size), draft->turn);
    } else {
        if (status == STATUS_COLD) /* a page is not here, or not any more */
            node_draft_forget(node, part.ns, part.key);
        node_script_fail(node, task, status, OUTCOME_NOT_STORED);
    }
    buffer_close(&answers);
}

/* --- one after the other */

/* Drafts that will be asked for soon are read beside the one that is. */
static void script_ask(struct node *node, struct node_task *task)
{
    struct reader in = reader_over(task->op.kv.body);
    struct txn_part first, next;
    struct txn_draft *draft = NULL;
    bool is_sound = txn_part_take(&in, &first) && script_is_part(&first);

    while (is_sound && txn_part_take(&in, &next)) {
        is_sound = script_is_part(&next);
        if (is_sound)
            (void)node_draft_open(node, &next);
    }
    if (is_sound)
        draft = node_draft_open(node, &first);
    if (!draft) {
        node_script_fail(node, task, is_sound ? STATUS_OVERLOAD : STATUS_BAD, OUTCOME_NOT_STORED);
    } else if (draft->is_loading) {
        node_task_go(task, STEP_GROUP);
        task->txn = WAITS_FOR_DRAFT;
        list_push_back(&draft->waiting, &task->in_load);
    } else {
        script_answer(node, task, draft);
    }
}

/* The next one may begin if nobody runs. */
void node_script_next(struct node *node)
{
    struct txn_drafts *drafts = node->txns->drafts;
    struct list *link;

    if (drafts->running > 0)
        return;
    while (drafts->running == 0 && (link = list_pop_front(&drafts->line)))
        script_ask(node, list_entry(link, struct node_task, in_load));
    node_script_calm(node, &drafts->alarm);
    if (!list_is_empty(&drafts->line))
        drafts->alarm = node_script_alarm(node, WAITS_FOR_DRAFT, RUN_US);
}

static void script_line_up(struct node *node, struct node_task *task)
{
    struct txn_drafts *drafts = node->txns->drafts;

    if (!drafts->alarm)
        drafts->alarm = node_script_alarm(node, WAITS_FOR_DRAFT, RUN_US);
    node_task_go(task, STEP_GROUP);
    task->txn = WAITS_FOR_DRAFT;
    list_push_back(&drafts->line, &task->in_load);
    if (drafts->alarm)
        return;
    drafts->running = 0; /* nobody would end it */
    node_script_next(node);
}

static void script_read(struct node *node, struct node_txn *txn)
{
    const struct txn_key *key = &txn->keys[0];
    struct txn_draft *draft = node_draft_find(node, key->part.ns, key->part.key);
    struct list waiting, *link;

    ensure(draft && draft->is_loading);
    draft->is_loading = false;
    if (txn->status == STATUS_OK)
        node_draft_seen(node, draft, blob_slice(key->answer), key->seen - 1);
    list_take_all(&waiting, &draft->waiting);
    draft->pins++; /* it stays while they are told */
    while ((link = list_pop_front(&waiting))) {
        struct node_task *task = list_entry(link, struct node_task, in_load);

        if (txn->status == STATUS_OK)
            script_answer(node, task, draft);
        else
            node_script_fail(node, task, txn->status, OUTCOME_NOT_STORED);
    }
    draft->pins--;
}

/* --- the end of a script */

/* NULL: there is no memory, or the request is none. */
static struct txn_script *script_take(struct node *node, struct txn_drafts *drafts,
                                      struct node_task *task)
{
    uint32_t count = txn_count(task->op.kv.body);
    struct txn_script *script =
        count > 0 ? calloc(1, sizeof(*script) + count * sizeof(*script->parts)) : NULL;
    struct reader in = reader_over(task->op.kv.body);

    if (!script)
        return NULL;
    list_init(&script->in_list);
    list_init(&script->in_all);
    list_push_back(&drafts->scripts, &script->in_all);
    script->task = task;
    script->writes = task->op.kv.txn.locks_reads; /* it asks for the locks even if it only reads */
    script->memory = blob_take(task->memory);
    for (uint32_t i = 0; i < count; i++) {
        struct txn_part part;
        struct script_part *own = &script->parts[i];

        if (!txn_part_take(&in, &part) || !script_is_part(&part)) {
            node_script_free(script);
            return NULL;
        }
        script->count = i + 1;
        own->steps = part.then;
        own->draft = node_draft_find(node, part.ns, part.key);
        if (own->draft)
            own->draft->pins++;
    }
    return script;
}

/* Tells whether all drafts are as the script has seen them. */
static bool script_holds(struct txn_script *script)
{
    for (uint32_t i = 0; i < script->count; i++) {
        struct script_part *part = &script->parts[i];

        if (!part->draft || !part->draft->now || !script_is_same(part->draft, &part->steps))
            return false;
        if (part->steps.size > 0 && redis_steps_only_read(part->steps))
            part->steps = SLICE_NONE;
        script->writes |= part->steps.size > 0;
    }
    return true;
}

/* Makes its changes in the drafts: all, or none. */
static enum status script_apply(struct node *node, struct txn_script *script)
{
    struct blob **made = effects_alloc(node->fx, script->count * sizeof(struct blob *));
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < script->count && status == STATUS_OK; i++) {
        struct script_part *part = &script->parts[i];
        struct buffer answers;

        if (part->steps.size == 0)
            continue;
        buffer_init(&answers, VALUE_SIZE_MAX);
        status = node_draft_run(node, part->draft, part->steps, &answers, &made[i]);
        buffer_close(&answers);
        if (status == STATUS_NOT_MODIFIED) {
            part->steps = SLICE_NONE;
            status = STATUS_OK;
        }
    }
    for (uint32_t i = 0; i < script->count; i++) {
        struct script_part *part = &script->parts[i];

        part->read = part->draft->turn;
        if (status == STATUS_OK && made[i])
            node_draft_write(node, part->draft, made[i]);
        part->wrote = part->draft->turn;
        blob_drop(&made[i]);
    }
    return status;
}

/* The transaction that has keys of a script and waits for it; NULL: none. `is_free`: nobody else
 * has to do with the others. */
static struct node_txn *script_holder(struct node *node, const struct txn_script *script,
                                      bool *is_free)
{
    struct node_txn *holder = NULL;

    for (uint32_t i = 0; i < script->count && !holder; i++) {
        const struct txn_draft *draft = script->parts[i].draft;

        holder = draft && draft->txn ? node_txn_find(node, draft->txn) : NULL;
        if (holder && holder->phase != PHASE_HOLD)
            holder = NULL;
    }
    *is_free = true;
    for (uint32_t i = 0; i < script->count && holder; i++) {
        const struct txn_draft *draft = script->parts[i].draft;

        *is_free &= draft && (draft->txn == holder->number ||
                              (draft->txn == 0 && draft->now == draft->owned));
    }
    return holder;
}

/* Marks its drafts, and returns how many were not. */
static uint32_t script_mark(const struct txn_script *script, uint32_t walk)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < script->count; i++) {
        count += script->parts[i].draft->walk != walk;
        script->parts[i].draft->walk = walk;
    }
    return count;
}

/* Tells whether one more can go into a transaction with others; a holder has keys of its own. */
static bool script_has_room(struct node *node, const struct node_txn *holder,
                            const struct list *others, const struct txn_script *script)
{
    uint32_t walk = ++node->txns->drafts->walks, keys = holder ? holder->count : 0;
    size_t size = script->memory->size;

    for (uint32_t i = 0; i < keys; i++) {
        struct txn_draft *draft = node_txn_draft(node, holder, i);
        struct txn_part part = node_draft_part(draft);

        size += txn_part_size(&part);
        draft->walk = walk;
    }
    keys += script_mark(script, walk);
    list_for_each (others, link) {
        const struct txn_script *other = list_entry(link, struct txn_script, in_list);

        size += other->memory->size;
        keys += script_mark(other, walk);
    }
    return size <= VALUE_SIZE_MAX - TXN_RECORD_FIXED && keys <= TXN_PARTS_MAX;
}

static void script_end(struct node *node, struct node_task *task)
{
    struct txn_drafts *drafts = node->txns->drafts;
    struct txn_script *script = script_take(node, drafts, task);
    struct node_txn *holder;
    const struct list *others;
    bool is_free, holds, has_room;
    enum status status;

    if (!script) {
        node_script_fail(node, task, STATUS_OVERLOAD, OUTCOME_NOT_STORED);
        return;
    }
    /* A script that cannot join a transaction is queued behind all that hold its keys. */
    while ((holder = script_holder(node, script, &is_free)) && !is_free)
        node_script_resume(node, holder);
    others = holder ? &holder->scripts : &drafts->queue;
    holds = script_holds(script);
    has_room = holds && script_has_room(node, holder, others, script);
    if (!holds || (!has_room && !list_is_empty(others))) {
        node_script_told(node, script, false);
        return;
    }
    status = has_room ? script_apply(node, script) : STATUS_TOO_LARGE;
    if (status != STATUS_OK) {
        node_script_free(script);
        node_script_fail(node, task, status, OUTCOME_NOT_STORED);
        return;
    }
    node_task_go(task, STEP_GROUP);
    node_txn_allow(node, task, script->count);
    task->txn = WAITS_FOR_DRAFT;
    if (holder) {
        for (uint32_t i = 0; i < script->count; i++)
            script->parts[i].draft->txn = holder->number;
        list_push_back(&holder->scripts, &script->in_list);
        if (holder->awaited-- <= 1)
            node_script_resume(node, holder);
        return;
    }
    list_push_back(&drafts->queue, &script->in_list);
    node_script_start(node);
}

/* False: it is no task of ours. */
static bool script_expired(struct node *node, struct node_task *task)
{
    struct node_txn *txn = node_txn_find(node, task->txn);

    if (task->op.kv.txn.script == SCRIPT_NONE && txn && txn->alarm != task)
        return false;
    if (task->op.kv.txn.script == SCRIPT_NONE) { /* scripts have taken too long */
        if (txn) {
            node_script_resume(node, txn);
        } else if (node->now < node_drafts(node)->heard + RUN_US) {
            task->deadline = node_drafts(node)->heard + RUN_US;
            heap_set(&node->timers, &task->timer.in_timers, task->deadline);
        } else {
            node_drafts(node)->running = 0;
            node_script_next(node);
        }
        return true;
    }
    list_for_each (&node_drafts(node)->scripts, link) {
        struct txn_script *script = list_entry(link, struct txn_script, in_all);

        if (script->task != task)
            continue;
        if (node_txn_extend(node, task, true))
            return true;
        script->task = NULL; /* others may go by what it has changed */
        node_script_fail(node, task, STATUS_DEADLINE, OUTCOME_UNKNOWN);
        return true;
    }
    node_script_fail(node, task, STATUS_DEADLINE, OUTCOME_NOT_STORED);
    return true;
}

static void script_looked(struct node *node, struct node_txn *txn)
{
    if (txn->use == USE_DRAFT)
        script_read(node, txn);
    else
        node_script_checked(node, txn);
}

void node_script_begin(struct node *node, struct node_task *task)
{
    static const struct txn_scripts scripts = {.test = node_draft_test,
                                               .looked = script_looked,
                                               .moved = node_script_moved,
                                               .ended = node_script_ended,
                                               .expired = script_expired,
                                               .news = node_draft_forget,
                                               .close = node_drafts_close};
    struct txn_drafts *drafts = node_drafts(node);

    if (!drafts && (drafts = node_drafts_new(node)))
        node->txns->scripts = &scripts;
    if (!drafts) {
        node_script_fail(node, task, STATUS_OVERLOAD, OUTCOME_NOT_STORED);
    } else if (task->op.kv.txn.script == SCRIPT_FIRST && drafts->running > 0) {
        script_line_up(node, task);
    } else {
        drafts->heard = node->now;
        drafts->running -= task->op.kv.txn.script != SCRIPT_FIRST && drafts->running > 0;
        if (task->op.kv.txn.script == SCRIPT_END)
            script_end(node, task);
        else
            script_ask(node, task);
        node_script_next(node);
    }
}
