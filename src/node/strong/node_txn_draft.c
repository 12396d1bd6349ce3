/* node_txn_draft.c: what keys hold as scripts at this peer see them (node_txn_script.c). A draft is
 * read from the owners once, and goes on with every script. Whether the owners still have what it
 * was made of is found out when the scripts are over.
 *
 *   owned     what the owners had when they were asked last
 *   sent      with the changes of a transaction that is under way
 *   now       and with those of scripts that wait for the next one
 *
 * Scripts run with their own clock, so the owners find what a draft shows: a value's time is over
 * at the moment at which the draft is looked at, and then it stays gone.
 *
 * A peer that owns the key begins with its own copy (node_txn_copy.c). Only such a peer has drafts
 * of values with pages: any other asks the owners about the key each time. */
#include <stdlib.h>

#include "node_txn.h"
#include "redis.h"
#include "script.h"

#define DRAFTS_MAX (3 * TXN_PARTS_MAX) /* of a transaction, the next one, and a running script */
#define DRAFTS_SIZE_MAX (64u << 20)    /* bytes of all */
#define DRAFT_AGE_US INSTANT_S(10) /* then it is read anew, also if nobody else changes the key */
#define DRAFT_WALL_MS 1u           /* at which nothing ends any more */

struct txn_drafts *node_drafts_new(struct node *node)
{
    struct txn_drafts *drafts = node_txns(node) ? calloc(1, sizeof(*drafts)) : NULL;

    if (!drafts)
        return NULL;
    map_init(&drafts->map, DRAFTS_MAX, node->founding.hash_seed);
    list_init(&drafts->used);
    list_init(&drafts->scripts);
    list_init(&drafts->queue);
    list_init(&drafts->line);
    drafts->turns = 1;
    node->txns->drafts = drafts;
    return drafts;
}

struct txn_drafts *node_drafts(struct node *node)
{
    return node->txns ? node->txns->drafts : NULL;
}

/* --- the table */

static struct slice draft_name(struct node *node, struct slice ns, struct slice key)
{
    struct writer out = effects_writer(node->fx, ns.size + 1 + key.size);

    write_slice(&out, ns);
    write_u8(&out, 0);
    write_slice(&out, key);
    return writer_done(&out);
}

static size_t draft_size(const struct txn_draft *draft)
{
    return draft->now ? draft->now->size : 0;
}

/* `now` is another one. */
static void draft_turn(struct txn_drafts *drafts, struct txn_draft *draft)
{
    blob_drop(&draft->past);
    blob_drop(&draft->tried);
    draft->turn = ++drafts->turns;
}

/* Takes three references; NULL: nothing is known. */
static void draft_set(struct txn_drafts *drafts, struct txn_draft *draft, struct blob *value)
{
    struct blob *was[] = {draft->owned, draft->sent, draft->now};

    drafts->size -= draft_size(draft);
    draft->owned = blob_take(value);
    draft->sent = blob_take(value);
    draft->now = blob_take(value);
    for (unsigned i = 0; i < 3; i++)
        blob_drop(&was[i]);
    drafts->size += draft_size(draft);
    draft_turn(drafts, draft);
    draft->owned_turn = draft->sent_turn = draft->turn;
}

static bool draft_is_used(const struct txn_draft *draft)
{
    return draft->pins > 0 || draft->txn != 0 || draft->is_loading;
}

static void draft_delete(struct txn_drafts *drafts, struct txn_draft *draft)
{
    draft_set(drafts, draft, NULL);
    (void)map_remove(&drafts->map, blob_slice(draft->name));
    blob_drop(&draft->name);
    list_remove(&draft->in_used);
    free(draft);
}

void node_drafts_close(struct node *node)
{
    struct txn_drafts *drafts = node_drafts(node);

    while (!list_is_empty(&drafts->scripts))
        node_script_free(list_entry(drafts->scripts.next, struct txn_script, in_all));
    while (!list_is_empty(&drafts->used))
        draft_delete(drafts, list_entry(drafts->used.next, struct txn_draft, in_used));
    map_close(&drafts->map);
    free(drafts);
}

/* Forgets what was not used for the longest time, until there is room. */
static void draft_make_room(struct txn_drafts *drafts)
{
    for (uint32_t left = drafts->map.count;
         left > 0 && (drafts->map.count >= DRAFTS_MAX || drafts->size >= DRAFTS_SIZE_MAX); left--) {
        struct txn_draft *draft =
            list_entry(list_pop_front(&drafts->used), struct txn_draft, in_used);

        list_push_back(&drafts->used, &draft->in_used); /* the next search does not begin with it */
        if (!draft_is_used(draft))
            draft_delete(drafts, draft);
    }
}

struct txn_draft *node_draft_find(struct node *node, struct slice ns, struct slice key)
{
    struct txn_drafts *drafts = node->txns ? node->txns->drafts : NULL;

    return drafts ? map_get(&drafts->map, draft_name(node, ns, key)) : NULL;
}

/* The draft of a key, a new one if need be. NULL: there is no room. */
static struct txn_draft *draft_get(struct node *node, struct txn_drafts *drafts,
                                   const struct txn_part *part)
{
    struct slice name = draft_name(node, part->ns, part->key);
    struct txn_draft *draft = map_get(&drafts->map, name);

    if (!draft) {
        draft_make_room(drafts);
        draft = calloc(1, sizeof(*draft));
        if (!draft)
            return NULL;
        draft->name = blob_copy(name);
        draft->ns_size = part->ns.size;
        list_init(&draft->waiting);
        list_init(&draft->in_used);
        if (!draft->name || map_put(&drafts->map, name, draft) != STATUS_OK) {
            blob_drop(&draft->name);
            free(draft);
            return NULL;
        }
    }
    list_remove(&draft->in_used);
    list_push_back(&drafts->used, &draft->in_used);
    return draft;
}

struct txn_part node_draft_part(const struct txn_draft *draft)
{
    struct slice name = blob_slice(draft->name);

    return (struct txn_part){
        .ns = slice_of(name.data, draft->ns_size),
        .key = slice_of(name.data + draft->ns_size + 1, name.size - draft->ns_size - 1),
        .type = UPDATE_EDIT};
}

/* --- commands on a draft */

static void *draft_room(void *effects, size_t size)
{
    return effects_writer(effects, size).data;
}

/* Steps on a value. */
struct draft_work {
    struct blob *value;
    struct slice steps;
};

static enum status draft_run(struct node *node, const struct txn_draft *draft,
                             const struct draft_work *work, struct buffer *answers,
                             struct blob **made)
{
    SCRATCH struct crdt_object object;
    struct redis_edit edit = {
        .steps = work->steps, .wall_ms = DRAFT_WALL_MS, .room = draft_room, .context = node->fx};
    struct txn_part part = node_draft_part(draft);
    struct space_settings settings;
    struct dot dot = {CRDT_SHOWN_ACTOR, 0};
    enum status status;

    if (crdt_object_decode(blob_slice(work->value), &object) != STATUS_OK)
        return STATUS_CORRUPT;
    dot.stamp = crdt_object_stamp_max(&object) + 1;
    node_space_settings(node, part.ns, &settings);
    if (settings.ttl_ms > 0)
        edit.ends = node_wall_ms(node) + settings.ttl_ms;
    if (!node->texts)
        node->texts = script_texts_new(RESP_SCRIPT_TEXTS);
    edit.texts = node->texts;
    edit.pages = node_copy_pages(node, &part);
    status = redis_edit(&object, &dot, &edit, answers);
    if (status == STATUS_COLD)
        node_copy_warm(edit.pages);
    if (status != STATUS_OK || !made)
        return status;
    *made = node_strong_blob(&object);
    return !*made ? STATUS_MEMORY : (*made)->size > REDIS_DRAFT_MAX ? STATUS_TOO_LARGE : STATUS_OK;
}

enum status node_draft_run(struct node *node, const struct txn_draft *draft, struct slice steps,
                           struct buffer *answers, struct blob **made)
{
    return draft_run(node, draft, &(struct draft_work){draft->now, steps}, answers, made);
}

static struct slice draft_join(struct node *node, struct slice first, struct slice second)
{
    struct writer out = effects_writer(node->fx, first.size + second.size);

    write_slice(&out, first);
    write_slice(&out, second);
    return writer_done(&out);
}

/* The steps of a question without its clock, the command that is asked, and what follows that. */
static struct slice draft_past(struct slice steps, size_t *clock)
{
    struct reader in = reader_over(steps);
    size_t last = 0, before = 0;

    *clock = edit_take(&in).kind == EDIT_CLOCK ? in.at : 0;
    while (reader_left(&in) > 0) {
        before = last;
        last = in.at;
        (void)edit_take(&in);
    }
    return before > *clock ? slice_of(steps.data + *clock, before - *clock) : SLICE_NONE;
}

/* Makes what a script has done since its last question. */
static enum status draft_go_on(struct node *node, struct txn_draft *draft, struct slice clock,
                               struct slice past)
{
    bool is_known = draft->past && slice_has_prefix(past, blob_slice(draft->past));
    struct slice rest = slice_of(past.data + (is_known ? draft->past->size : 0),
                                 past.size - (is_known ? draft->past->size : 0));
    struct draft_work work = {is_known ? draft->tried : draft->now, draft_join(node, clock, rest)};
    struct blob *made = NULL;
    struct buffer answers;
    enum status status = STATUS_NOT_MODIFIED;

    if (is_known && rest.size == 0)
        return STATUS_OK;
    buffer_init(&answers, VALUE_SIZE_MAX);
    status = draft_run(node, draft, &work, &answers, &made);
    buffer_close(&answers);
    if (status == STATUS_NOT_MODIFIED)
        made = blob_take(work.value);
    else if (status != STATUS_OK) {
        blob_drop(&made);
        return status;
    }
    blob_drop(&draft->past);
    blob_drop(&draft->tried);
    draft->past = blob_copy(past);
    draft->tried = made;
    return draft->past ? STATUS_OK : STATUS_MEMORY;
}

enum status node_draft_ask(struct node *node, struct txn_draft *draft, struct slice steps,
                           struct buffer *answers)
{
    size_t clock;
    struct slice past = draft_past(steps, &clock), head = slice_of(steps.data, clock);
    struct draft_work work = {draft->now, steps};
    enum status status = past.size > 0 ? draft_go_on(node, draft, head, past) : STATUS_OK;

    if (status != STATUS_OK)
        return status;
    if (past.size > 0) {
        work.value = draft->tried;
        work.steps =
            draft_join(node, head, slice_of(past.data + past.size, steps.size - clock - past.size));
    }
    return draft_run(node, draft, &work, answers, NULL);
}

/* --- reading the owners */

static bool draft_put_call(struct buffer *steps, const char *name, struct slice key)
{
    const struct slice args[] = {slice_text(name), key};

    return redis_step_put(steps, EDIT_CALL, false, args, 2);
}

/* What makes an owner tell all of a key: draft_read understands it. */
static bool draft_put_look(struct buffer *steps, struct slice key)
{
    return draft_put_call(steps, "drafted", key) && draft_put_call(steps, "pexpiretime", key);
}

/* The text of a reply of one line, or of one with bytes behind it. */
static struct slice draft_reply(struct reader *in)
{
    struct slice text = edit_take_answer(in).text;
    const uint8_t *end = text.size > 0 ? memchr(text.data, '\n', text.size) : NULL;
    size_t line = end ? (size_t)(end - text.data) + 1 : 0;

    if (line < 4)
        return SLICE_NONE;
    return text.data[0] == '$' && text.size > line + 2
               ? slice_of(text.data + line, text.size - line - 2)
               : slice_of(text.data + 1, line - 3);
}

/* Makes the object of what an owner has told. NULL: it is none. */
static struct blob *draft_read(struct node *node, const struct txn_draft *draft, struct reader *in,
                               uint64_t revision)
{
    SCRATCH struct crdt_object object;
    struct slice value = draft_reply(in), ends = draft_reply(in);
    const struct slice args[] = {slice_text("restore"), node_draft_part(draft).key,
                                 ends.size > 0 && ends.data[0] != '-' ? ends : slice_text("0"),
                                 value, slice_text("ABSTTL")};
    struct redis_edit edit = {.wall_ms = DRAFT_WALL_MS, .room = draft_room, .context = node->fx};
    struct dot dot = {CRDT_SHOWN_ACTOR, revision > 0 ? revision : 1};
    struct buffer steps, answers;
    struct blob *made = NULL;

    crdt_object_clear(&object);
    if (value.size == 2 && value.data[0] == '-') /* $-1: there is none */
        return node_strong_blob(&object);
    buffer_init(&steps, VALUE_SIZE_MAX + REDIS_ARG_SIZE * 8);
    buffer_init(&answers, VALUE_SIZE_MAX);
    if (value.size > 0 && redis_step_put(&steps, EDIT_CALL, false, args, 5)) {
        edit.steps = slice_of(steps.data, steps.size);
        if (redis_edit(&object, &dot, &edit, &answers) == STATUS_OK)
            made = node_strong_blob(&object);
    }
    buffer_close(&steps);
    buffer_close(&answers);
    return made;
}

static void draft_take(struct node *node, struct txn_draft *draft, struct reader *in,
                       uint64_t revision)
{
    struct blob *value = draft_read(node, draft, in, revision);
    struct txn_part part = node_draft_part(draft);
    struct txn_copy copy;

    if (!value && node_copy_read(node, &part, &copy) && copy.is_paged && copy.revision == revision)
        value = blob_take(copy.value);
    draft_set(node->txns->drafts, draft, value);
    draft->revision = revision;
    draft->read = node->now;
    draft->is_large = !value;
    draft->is_guess = false;
    blob_drop(&value);
}

void node_draft_seen(struct node *node, struct txn_draft *draft, struct slice told,
                     uint64_t revision)
{
    struct reader in = reader_over(told);

    draft_take(node, draft, &in, revision);
}

void node_draft_told(struct node *node, struct txn_draft *draft, struct slice told)
{
    struct reader in = reader_over(told);
    bool is_stopped = false;
    uint64_t revision;

    while (reader_left(&in) > 0 && !is_stopped)
        is_stopped = edit_take_answer(&in).kind == ANSWER_STOP;
    revision = reader_left(&in) == 8 ? read_u64(&in) : DRAFT_UNSURE;
    in = reader_over(told);
    draft_take(node, draft, &in, revision == DRAFT_UNSURE ? 1 : revision);
    draft->revision = revision;
}

/* A value whose time is over is none, from now on. */
static void draft_look(struct node *node, struct txn_draft *draft)
{
    struct txn_drafts *drafts = node->txns->drafts;
    SCRATCH struct crdt_object object;
    struct blob *nothing;

    if (draft->txn != 0 || draft->now != draft->owned || draft_size(draft) == 0)
        return; /* nothing about a key changes while somebody has it */
    if (crdt_object_decode(blob_slice(draft->now), &object) != STATUS_OK ||
        object.value_count == 0 || object.values[0].expires == 0 ||
        !crdt_object_is_dead(&object, node_wall_ms(node)))
        return;
    nothing = blob_new(0);
    draft_set(drafts, draft, nothing);
    blob_drop(&nothing);
}

/* Begins with this peer's copy, unless the owners have reported a later revision. A locked copy is
 * probably about to change, so it is used only for a value that is too large to be fetched. */
static void draft_guess(struct node *node, struct txn_draft *draft)
{
    struct txn_part part = node_draft_part(draft);
    struct txn_copy copy;

    if (!node_copy_read(node, &part, &copy) || copy.revision < draft->revision ||
        !(copy.is_calm || (copy.is_paged && draft->is_large)))
        return;
    draft_set(node->txns->drafts, draft, copy.value);
    draft->revision = copy.revision;
    draft->read = node->now;
    draft->is_large = false;
    draft->is_guess = true;
}

struct txn_draft *node_draft_open(struct node *node, const struct txn_part *part)
{
    struct txn_drafts *drafts = node_drafts(node);
    struct txn_draft *draft = drafts ? draft_get(node, drafts, part) : NULL;
    struct node_txn *txn;
    struct txn_part look;
    struct buffer steps;
    struct writer out;
    enum status why;

    if (!draft || draft->is_loading)
        return draft;
    if (!draft_is_used(draft) && node->now - draft->read > DRAFT_AGE_US) {
        draft_set(drafts, draft, NULL);
        draft->is_large = false;
    }
    if (!draft->now && !draft_is_used(draft))
        draft_guess(node, draft);
    if (draft->now || draft->is_large) {
        draft_look(node, draft);
        return draft;
    }
    look = node_draft_part(draft);
    buffer_init(&steps, VALUE_SIZE_MAX);
    if (!draft_put_look(&steps, look.key)) {
        buffer_close(&steps);
        return NULL;
    }
    look.then = slice_of(steps.data, steps.size);
    out = effects_writer(node->fx, txn_part_size(&look));
    txn_part_put(&out, &look);
    buffer_close(&steps);
    draft->is_loading = true;
    txn = node_txn_new(node, writer_done(&out), &why);
    if (txn) {
        txn->use = USE_DRAFT;
        node_txn_look(node, txn);
    } else {
        draft->is_loading = false;
    }
    return draft->is_loading || draft->now || draft->is_large ? draft : NULL;
}

struct txn_draft *node_txn_draft(struct node *node, const struct node_txn *txn, uint32_t i)
{
    struct txn_draft *draft = node_draft_find(node, txn->keys[i].part.ns, txn->keys[i].part.key);

    ensure(draft); /* it stays as long as a transaction has it */
    return draft;
}

struct slice node_draft_test(struct node *node, const struct node_txn *txn, uint32_t i)
{
    const struct txn_draft *draft = node_txn_draft(node, txn, i);
    struct slice then = txn->keys[i].part.then;
    struct slice key = node_draft_part(draft).key, copy;
    struct edit_step is_same = {.kind = EDIT_IF_REVISION, .number = -1}; /* of no value */
    struct edit_step is_there = {.kind = EDIT_IF_THERE, .flags = EDIT_NX};
    SCRATCH struct crdt_object object;
    uint8_t room[2 * EDIT_STEP_SIZE];
    struct writer out = writer_over(room, sizeof(room));
    struct buffer steps;

    if (draft->revision != DRAFT_UNSURE)
        is_same.number = (int64_t)(draft->revision > 1 ? draft->revision : 0);
    if (crdt_object_decode(blob_slice(draft->owned), &object) == STATUS_OK &&
        !crdt_object_is_dead(&object, DRAFT_WALL_MS))
        is_there.flags = 0;
    edit_put(&out, &is_same);
    edit_put(&out, &is_there);
    buffer_init(&steps, 2 * VALUE_SIZE_MAX);
    if (!draft_put_look(&steps, key) || !buffer_append(&steps, room, out.size) ||
        (then.size > 0 && !buffer_append(&steps, then.data, then.size)))
        steps.size = 0; /* the key is not taken for that */
    copy = effects_copy(node->fx, slice_of(steps.data, steps.size));
    buffer_close(&steps);
    return copy;
}

/* --- their way through a transaction */

void node_draft_write(struct node *node, struct txn_draft *draft, struct blob *value)
{
    struct txn_drafts *drafts = node->txns->drafts;
    struct blob *was = draft->now;

    drafts->size -= draft_size(draft);
    draft->now = blob_take(value);
    blob_drop(&was);
    drafts->size += draft_size(draft);
    draft_turn(drafts, draft);
}

void node_draft_send(struct txn_draft *draft, uint64_t txn)
{
    blob_drop(&draft->sent);
    draft->sent = blob_take(draft->now);
    draft->sent_turn = draft->turn;
    draft->txn = txn;
}

void node_draft_made(struct txn_draft *draft, uint64_t revision)
{
    if (draft->owned != draft->sent)
        draft->revision = revision;
    blob_drop(&draft->owned);
    draft->owned = blob_take(draft->sent);
    draft->owned_turn = draft->sent_turn;
    draft->is_guess = false;
}

void node_draft_renew(struct node *node, struct txn_draft *draft)
{
    struct txn_part part = node_draft_part(draft);
    uint64_t turn = draft->turn, owned_turn = draft->owned_turn;
    struct txn_copy copy;
    struct buffer answers;
    struct blob *now;

    if (!node_copy_read(node, &part, &copy) || !copy.is_paged || copy.revision != draft->revision)
        return;
    now = blob_take(copy.value);
    buffer_init(&answers, VALUE_SIZE_MAX);
    for (const struct script_part *own = draft->parts; own && now; own = own->next) {
        struct blob *made = NULL;

        answers.size = 0;
        if (draft_run(node, draft, &(struct draft_work){now, own->steps}, &answers, &made) !=
            STATUS_OK)
            blob_drop(&made);
        blob_drop(&now);
        now = made;
    }
    buffer_close(&answers);
    if (!now)
        return;
    draft_set(node->txns->drafts, draft, copy.value);
    node_draft_write(node, draft, now);
    draft->turn = turn; /* only the layout has changed, not the contents */
    draft->owned_turn = draft->sent_turn = owned_turn;
    blob_drop(&now);
}

void node_draft_back(struct node *node, struct txn_draft *draft)
{
    node_draft_write(node, draft, draft->sent);
    draft->turn = draft->sent_turn;
}

void node_draft_drop(struct node *node, struct txn_draft *draft)
{
    blob_drop(&draft->sent);
    draft->sent = blob_take(draft->owned);
    draft->sent_turn = draft->owned_turn;
    node_draft_back(node, draft);
}

void node_draft_lose(struct node *node, struct txn_draft *draft)
{
    draft_set(node->txns->drafts, draft, NULL);
    draft->revision = DRAFT_UNSURE;
}

void node_draft_forget(struct node *node, struct slice ns, struct slice key)
{
    struct txn_draft *draft = node_draft_find(node, ns, key);

    if (draft && !draft_is_used(draft))
        draft_delete(node->txns->drafts, draft);
}
