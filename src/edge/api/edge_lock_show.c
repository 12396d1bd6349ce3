/* edge_lock_show.c: GET /v1/locks: who holds a lock, and who waits for it. With wait= and the
 * entity tag of the answer before it comes when the holders, or their words, are others: renewals
 * and the queue are no news. So everybody can know who leads. */
#include "edge_lock.h"
#include "hash.h"

struct show {
    struct lock_claim claim; /* only for its room */
    struct op op;            /* the read, without conditions */
    uint32_t wait_ms, tag_count;
    uint64_t tags[OP_ETAGS_MAX]; /* that the client has */
    bool is_strong;              /* locks are possible here */
};

static uint64_t show_tag(const struct lock_list *list)
{
    uint64_t tag = list->holders + 1;

    for (uint32_t i = 0; i < list->holders; i++) {
        uint64_t both[2] = {list->places[i].token, list->places[i].changed};

        tag = hash_xxh64(tag, both, sizeof both);
    }
    return tag;
}

static bool show_is_known(const struct show *show, uint64_t tag)
{
    for (uint32_t i = 0; i < show->tag_count; i++)
        if (show->tags[i] == tag)
            return true;
    return false;
}

/* Waits for the next change of the table, or until there is one. */
static bool show_wait(struct http_slot *slot, const struct result *result)
{
    struct show *show = slot->asked_for;
    instant end = instant_add(slot->asked, INSTANT_MS(show->wait_ms));
    struct op op = show->op;

    if (end < instant_add(slot->heard, INSTANT_MS(10)))
        return false;
    op.wait_ms = (uint32_t)((end - slot->heard) / 1000);
    if (result->kind == OP_GET && result->status != STATUS_MISSING) {
        op.condition = CONDITION_NONE_MATCH;
        op.etags[op.etag_count++] = result->etag;
    }
    return edge_slot_again(slot, &op);
}

static bool show_again(struct http_slot *slot, const struct result *result)
{
    SCRATCH struct lock_list list;
    struct show *show = slot->asked_for;
    struct op op = show->op;

    if (lock_list_read(result, &list) != STATUS_OK)
        return false;
    if (list.count == 0 && !show->is_strong) { /* nothing is there, or there cannot be */
        show->is_strong = true;
        lock_look(&show->claim, &op);
        return edge_slot_again(slot, &op);
    }
    show->is_strong = true;
    return show_is_known(show, show_tag(&list)) && show_wait(slot, result);
}

enum edge_verdict edge_lock_show(struct edge_call *call)
{
    static const uint32_t waits[2] = {0, WAIT_MAX_MS};
    struct op *op = call->op;
    struct show *show = lock_begin(call, sizeof *show);

    if (!show || !edge_query_duration(call, "wait", waits, &show->wait_ms) ||
        !edge_condition_parse(call))
        return VERDICT_FAULT;
    show->tag_count = op->condition & CONDITION_NONE_MATCH ? op->etag_count : 0;
    memcpy(show->tags, op->etags, sizeof show->tags);
    op->condition = op->etag_count = 0;
    op->session = SLICE_NONE;
    lock_read(op);
    show->op = *op;
    call->slot->is_stream = show->wait_ms > 0; /* nothing is read behind it meanwhile */
    call->slot->again = show_again;
    return VERDICT_OP;
}

static json_t *show_places(const struct lock_list *list, uint32_t from, uint32_t to)
{
    json_t *places = json_array();

    for (uint32_t i = from; i < to; i++)
        (void)json_array_append_new(places, lock_place_json(&list->places[i]));
    return places;
}

void edge_lock_show_reply(struct edge_answer *answer, const struct result *result)
{
    SCRATCH struct lock_list list;
    enum status status = lock_list_read(result, &list);
    uint64_t tag;
    json_t *body;

    if (status != STATUS_OK) {
        lock_refuse(answer, status, result);
        return;
    }
    tag = show_tag(&list);
    edge_answer_head(answer, show_is_known(answer->slot->asked_for, tag) ? 304 : 200);
    edge_answer_route(answer, result);
    edge_answer_no_store(answer);
    EDGE_PUT(&answer->out, "ETag: W/");
    edge_put_etag(&answer->out, tag, "");
    EDGE_PUT(&answer->out, "\r\n");
    if (answer->status == 304) {
        edge_answer_empty(answer);
        return;
    }
    body = json_object();
    edge_json_put(body, "limit", list.count ? json_integer(list.places[0].limit) : json_null());
    edge_json_put(body, "holders", show_places(&list, 0, list.holders));
    edge_json_put(body, "queue", show_places(&list, list.holders, list.count));
    edge_answer_json(answer, body);
}
