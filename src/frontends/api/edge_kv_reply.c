/* edge_kv_reply.c: answers of reads and writes of one key. A single value goes out raw, with the
 * fields it was stored with; several of them, when asked for, as one JSON document. */
#include "edge_api_impl.h"

/* Tells whether a text is base64url, as tokens are. */
static bool edge_is_token_text(struct slice text)
{
    static const bool is_one[256] = {['0' ... '9'] = true,
                                     ['A' ... 'Z'] = true,
                                     ['a' ... 'z'] = true,
                                     ['-'] = true,
                                     ['_'] = true};
    bool is_good = true;

    for (size_t i = 0; i < text.size; i++)
        is_good &= is_one[text.data[i]];
    return is_good;
}

/* A write with the context of a past version would become a sibling of the current one. */
static void edge_kv_context_field(struct edge_answer *answer, struct slice context)
{
    if (!answer->slot->is_past && context.size > 0 && edge_is_token_text(context))
        edge_put_header(&answer->out, "Gossamer-Context: ", context);
}

static void edge_kv_etag(struct edge_answer *answer, uint64_t etag, enum edge_coding coding)
{
    if (!etag)
        return;
    EDGE_PUT(&answer->out, "ETag: ");
    edge_put_etag(&answer->out, etag, edge_coding_name(coding));
    EDGE_PUT(&answer->out, "\r\n");
}

/* Decides in which coding a value leaves, and says that it depends on who asks. */
static enum edge_coding edge_kv_coding(struct edge_answer *answer, const struct result_value *value)
{
    if (!edge_coding_may(value))
        return CODING_NONE;
    EDGE_PUT(&answer->out, "Vary: Accept-Encoding\r\n");
    return answer->slot->range.size ? CODING_NONE : answer->slot->coding;
}

/* Status line and the fields of every data reply. */
static void edge_kv_head(struct edge_answer *answer, unsigned status, const struct result *result)
{
    edge_answer_head(answer, status);
    edge_answer_route(answer, result);
    if (!answer->slot->is_past) /* that takes several requests to the replicas */
        edge_answer_acks(answer, result);
    if (result->revision)
        edge_put_number_header(&answer->out, "Gossamer-Revision: ", result->revision);
    if (result->is_copy) /* RFC 9211; a second is as old as it may be */
        EDGE_PUT(&answer->out, "Cache-Status: gossamer; hit\r\nAge: 1\r\n");
}

static void edge_kv_siblings_field(struct edge_answer *answer, const struct result *result)
{
    if (result->value_count <= 1)
        return;
    edge_put_number_header(&answer->out, "Gossamer-Siblings: ", result->value_count);
    if (!answer->slot->is_past)
        EDGE_PUT(&answer->out, "Link: <?siblings=all>; rel=\"alternate\"\r\n");
}

/* A past version can be purged, so its stored Cache-Control does not apply. */
static void edge_kv_cache(struct edge_answer *answer, const struct result_value *value)
{
    edge_meta_cache(&answer->out, answer->slot->is_past ? SLICE_NONE : value->meta);
}

static void edge_kv_expires(struct edge_answer *answer, uint64_t expires_ms)
{
    if (!expires_ms)
        return;
    EDGE_PUT(&answer->out, "Gossamer-Expires: ");
    edge_put_date(&answer->out, expires_ms);
    EDGE_PUT(&answer->out, "\r\n");
}

/* The day of Last-Modified is never behind Date (RFC 9110 section 8.8.2.1). */
static void edge_kv_modified(struct edge_answer *answer, const struct result_value *value)
{
    uint64_t now_ms = answer->edge->wall_ms;
    char date[29];

    if (!value->modified_ms)
        return;
    date_http(value->modified_ms < now_ms ? value->modified_ms : now_ms, date);
    edge_put_header(&answer->out, "Last-Modified: ", slice_of(date, sizeof date));
    EDGE_PUT(&answer->out, "Gossamer-Modified: ");
    edge_put_date(&answer->out, value->modified_ms);
    EDGE_PUT(&answer->out, "\r\n");
}

static void edge_kv_value(struct edge_answer *answer, const struct result *result,
                          const struct result_value *value)
{
    struct slice body = value->body;
    enum edge_coding coding;
    uint64_t first = 0;
    unsigned status =
        answer->slot->range.size ? edge_range_cut(answer->slot, value->etag, &body, &first) : 200;

    if (status == 416) {
        answer->slot->body_size = body.size;
        edge_answer_problem(answer, result, PROBLEM_RANGE_NOT_SATISFIABLE,
                            "the requested range starts after the end of the value", NULL);
        return;
    }
    edge_kv_head(answer, status, result);
    if (status == 206)
        edge_put_content_range(&answer->out, first, first + body.size, value->body.size);
    coding = edge_kv_coding(answer, value);
    edge_kv_etag(answer, value->etag, coding);
    if (answer->slot->form != FORM_ONE || result->value_count == 1)
        edge_kv_context_field(answer, result->context);
    edge_kv_siblings_field(answer, result);
    edge_kv_modified(answer, value);
    edge_kv_expires(answer, value->expires_ms);
    edge_meta_describe(&answer->out, value->meta);
    edge_kv_cache(answer, value);
    if (coding)
        edge_answer_coded(answer, coding, body);
    else
        edge_answer_body(answer, body);
}

/* --- several values as JSON (300) */

static bool edge_is_json_text(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] < 0x20 && text.data[i] != '\n' && text.data[i] != '\t' &&
            text.data[i] != '\r')
            return false;
    return true;
}

/* Text stays text, anything else is base64: the only place where a value is not raw bytes. */
void edge_json_bytes(json_t *object, const char *name, const char *coded, struct slice body)
{
    json_t *text = NULL;

    if (edge_is_json_text(body))
        text = body.size ? json_stringn((const char *)body.data, body.size) : json_string("");
    edge_json_put(object, text ? name : coded, text ? text : edge_json_base64(body));
}

json_t *edge_json_any(struct slice body)
{
    json_t *text = body.size ? json_stringn((const char *)body.data, body.size) : json_string("");

    return text ? text : EDGE_JSON({"b64", edge_json_base64(body)});
}

void edge_json_data(json_t *object, struct slice body)
{
    edge_json_bytes(object, "data", "data_b64", body);
}

/* User fields as an object; the last of equal names wins. */
static json_t *edge_json_meta(struct slice meta)
{
    json_t *object = json_object();
    char name[EDGE_USER_SIZE_MAX + 1];
    struct slice value;
    unsigned tag;

    while (edge_meta_next(&meta, &tag, &value)) {
        struct slice field = text_split(&value, ':'); /* a space follows the colon */

        if (tag == META_USER && value.size > 0 && field.size < sizeof name)
            edge_json_put(object, edge_text_copy(name, sizeof name, field),
                          edge_json_text(slice_of(value.data + 1, value.size - 1)));
    }
    return object;
}

json_t *edge_json_value(const struct result_value *value)
{
    json_t *object = json_object();
    struct slice type = edge_meta_find(value->meta, META_CONTENT_TYPE);

    edge_json_put(object, "etag", edge_json_etag(value->etag));
    edge_json_put(object, "type",
                  edge_json_text(type.size ? type : slice_text("application/octet-stream")));
    edge_json_put(object, "meta", edge_json_meta(value->meta));
    edge_json_put(object, "modified", edge_json_time(value->modified_ms));
    if (value->expires_ms && !value->is_tombstone)
        edge_json_put(object, "expires", edge_json_time(value->expires_ms));
    if (value->is_tombstone)
        edge_json_put(object, "tombstone", json_true());
    else
        edge_json_data(object, value->body);
    return object;
}

static void edge_kv_all(struct edge_answer *answer, const struct result *result)
{
    json_t *values = json_array();

    for (uint32_t i = 0; i < result->value_count; i++)
        edge_json_add(values, edge_json_value(&result->values[i]));
    edge_kv_head(answer, 300, result);
    edge_kv_context_field(answer, result->context);
    edge_put_number_header(&answer->out, "Gossamer-Siblings: ", result->value_count);
    edge_answer_no_store(answer);
    edge_answer_json(answer,
                     EDGE_JSON({"context", edge_json_text(result->context)}, {"values", values}));
}

/* --- the two replies */

static const struct result_value *edge_kv_pick(const struct http_slot *slot,
                                               const struct result *result)
{
    if (slot->form != FORM_ONE)
        return result->value_count ? &result->values[0] : NULL;
    for (uint32_t i = 0; i < result->value_count; i++)
        if (result->values[i].etag == slot->wanted && !result->values[i].is_tombstone)
            return &result->values[i];
    return NULL;
}

/* What caches keep of the 200 before, they take from here: Cache-Control, ETag and Vary are its. */
static void edge_kv_not_modified(struct edge_answer *answer, const struct result *result,
                                 const struct result_value *value)
{
    edge_kv_head(answer, 304, result);
    edge_kv_etag(answer, value->etag,
                 edge_coding_held(answer->slot, value->etag, edge_kv_coding(answer, value)));
    edge_kv_context_field(answer, result->context);
    edge_kv_cache(answer, value);
    edge_answer_empty(answer);
}

static void edge_kv_unmet(struct edge_answer *answer, const struct result *result,
                          const struct result_value *value)
{
    struct result unmet = *result;

    unmet.status = STATUS_PRECONDITION;
    unmet.etag = value->etag;
    edge_answer_refuse(answer, &unmet);
}

/* What the conditions say of the value that would be sent: OK, NOT_MODIFIED or PRECONDITION. Those
 * about entity tags were looked at by the core, and count more than dates. */
static enum status edge_kv_condition(const struct http_slot *slot, enum status status,
                                     const struct result_value *value)
{
    if (status == STATUS_PRECONDITION || edge_since_fails(slot, value))
        return STATUS_PRECONDITION;
    return edge_since_is_known(slot, value) ? STATUS_NOT_MODIFIED : status;
}

void edge_kv_reply_read(struct edge_answer *answer, const struct result *result)
{
    const struct result_value *value = result->value_count ? result->values : NULL, *picked;
    enum status status = result->status;

    if (status != STATUS_OK && status != STATUS_MISSING && status != STATUS_NOT_MODIFIED &&
        status != STATUS_PRECONDITION) {
        edge_answer_refuse(answer, result);
        return;
    }
    /* What would be no success without conditions is the same with them (RFC 9110 section 13.2.1).
     */
    if (status != STATUS_MISSING &&
        (result->types & ~(1u << TYPE_VALUE | 1u << answer->slot->wanted_type))) {
        edge_crdt_mismatch(answer, result);
        return;
    }
    if (status == STATUS_MISSING || !value || value->is_tombstone) {
        edge_answer_problem(answer, result, PROBLEM_NOT_FOUND,
                            !answer->slot->is_past ? "the key has no value"
                            : answer->slot->at_ms ? "the key had no value at that time"
                                                  : "that version does not exist, or is a deletion",
                            NULL);
        return;
    }
    status = edge_kv_condition(answer->slot, status, value);
    picked = edge_kv_pick(answer->slot, result);
    if (status == STATUS_NOT_MODIFIED)
        edge_kv_not_modified(answer, result, value);
    else if (status == STATUS_PRECONDITION)
        edge_kv_unmet(answer, result, value);
    else if (answer->slot->form == FORM_ALL && result->value_count > 1)
        edge_kv_all(answer, result);
    else if (picked)
        edge_kv_value(answer, result, picked);
    else
        edge_answer_problem(answer, result, PROBLEM_NOT_FOUND, "no sibling has this entity tag",
                            NULL);
}

static void edge_kv_location(struct edge_answer *answer)
{
    const struct http_slot *slot = answer->slot;

    if (slot->prefix.size == 0)
        return;
    EDGE_PUT(&answer->out, "Location: /v1/kv/");
    edge_put_slice(&answer->out, slot->ns);
    EDGE_PUT(&answer->out, "/");
    edge_put_escaped(&answer->out, slot->key);
    EDGE_PUT(&answer->out, "\r\n");
}

void edge_kv_reply_write(struct edge_answer *answer, const struct result *result)
{
    const struct http_slot *slot = answer->slot;
    bool is_created = slot->kind == OP_PUT && (result->is_created || slot->prefix.size);
    bool has_echo = slot->is_echo && slot->kind == OP_PUT;

    if (edge_fence_refuses(answer))
        return;
    if (result->status == STATUS_TYPE) {
        edge_crdt_mismatch(answer, result);
        return;
    }
    if (edge_answer_failure(answer, result))
        return;
    if (result->jobs.count > 0) { /* more than a request has time for */
        edge_erase_reply(answer, result);
        return;
    }
    edge_kv_head(answer, has_echo && !slot->prefix.size ? 200 : is_created ? 201 : 204, result);
    edge_kv_etag(answer, result->etag, CODING_NONE);
    edge_kv_expires(answer, result->expires_ms);
    edge_kv_context_field(answer, result->context);
    edge_kv_location(answer);
    if (has_echo)
        edge_meta_put(&answer->out, slot->meta);
    else
        edge_answer_no_store(answer);
    if (has_echo)
        edge_answer_body(answer, slice_of(slot->base.body.data, slot->base.body.size));
    else if (answer->status == 204)
        edge_answer_empty(answer);
    else
        edge_answer_body(answer, SLICE_NONE);
}
