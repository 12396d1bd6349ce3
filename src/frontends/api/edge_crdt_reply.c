/* edge_crdt_reply.c: answers about keys of CRDT types: {"type","value","context"}. */
#include "edge_crdt.h"
#include "edge_redis.h"
#include "files.h"
#include "redis.h"

/* Tells whether a partition left the key with several types. */
static bool crdt_is_mixed(unsigned types)
{
    return (types & (types - 1)) != 0;
}

static json_t *crdt_value(const struct result *result, unsigned type);

/* The values of one type, as a list, winner first. */
static json_t *crdt_values(const struct result *result, unsigned type)
{
    json_t *values = json_array();

    for (uint32_t i = 0; i < result->value_count; i++)
        if (result->values[i].type == type)
            edge_json_add(values, edge_json_any(result->values[i].body));
    return values;
}

/* Values are listed winner first: of one type, the first is its winner. */
static json_t *crdt_newest(const struct result *result, unsigned type)
{
    for (uint32_t i = 0; i < result->value_count; i++)
        if (result->values[i].type == type)
            return edge_json_any(result->values[i].body);
    return json_null();
}

/* --- sets and maps: elements come in the order of their paths */

static json_t *crdt_members(const struct result *result)
{
    json_t *members = json_array();

    for (uint32_t i = 0; i < result->element_count; i++) {
        struct slice path = result->elements[i].path;

        if (path.size > 1 && path.data[0] == TYPE_SET)
            edge_json_add(members, edge_json_text(slice_of(path.data + 1, path.size - 1)));
    }
    return members;
}

/* The value of a row inside a map: its last type byte is that of `element`. */
static json_t *crdt_leaf(const struct result_element *element, unsigned type)
{
    struct result one = {.types = element->types,
                         .is_true = element->is_true,
                         .number = element->number,
                         .values = element->values,
                         .value_count = element->value_count};

    return crdt_value(&one, type);
}

/* Finds or makes what a field of this type holds; NULL: nothing below it. */
static json_t *crdt_child(json_t *map, const char *name, unsigned type)
{
    json_t *child = json_object_get(map, name);

    if (type == TYPE_SET && !json_is_array(child))
        edge_json_put(map, name, child = json_array());
    else if (type == TYPE_MAP && !json_is_object(child))
        edge_json_put(map, name, child = json_object());
    return child;
}

/* Puts one row into the document; each field of its path is one level. */
static void crdt_field(json_t *map, const struct result_element *element)
{
    struct slice path = element->path;
    size_t at = 0;

    while (at < path.size && path.data[at] == TYPE_MAP) {
        const uint8_t *field = path.data + at + 1, *end = memchr(field, 0, path.size - at - 1);
        size_t size = end ? (size_t)(end - field) : 0, next = at + 2 + size;
        unsigned type = end && next < path.size ? path.data[next] : 0;
        char name[KEY_SIZE_MAX + 1];

        if (!type || size > KEY_SIZE_MAX)
            return;
        memcpy(name, field, size);
        name[size] = 0;
        if (type == TYPE_SET)
            edge_json_add(crdt_child(map, name, type),
                          edge_json_text(slice_of(path.data + next + 1, path.size - next - 1)));
        else if (type != TYPE_MAP)
            edge_json_put(map, name, crdt_leaf(element, type));
        if (type != TYPE_MAP)
            return;
        map = crdt_child(map, name, type);
        at = next;
    }
}

static json_t *crdt_fields(const struct result *result)
{
    json_t *map = json_object();

    for (uint32_t i = 0; i < result->element_count; i++)
        crdt_field(map, &result->elements[i]);
    return map;
}

/* Lists the nested maps that have a field `b64`, because they resemble binary values. */
static void crdt_mark_b64_maps(json_t *body, const struct result *result)
{
    static const uint8_t NESTED[] = {0, TYPE_MAP, 'b', '6', '4', 0};

    for (uint32_t i = 0; i < result->element_count; i++) {
        struct slice path = result->elements[i].path;
        const uint8_t *end = memmem(path.data, path.size, NESTED, sizeof NESTED);

        if (end && end == memchr(path.data, 0, path.size))
            edge_json_put(crdt_child(body, "b64_maps", TYPE_MAP), (const char *)path.data + 1,
                          json_true());
    }
}

/* "n2." and the last path in base64url. */
static json_t *crdt_next(const struct result *result)
{
    struct edge_scratch text;

    if (!result->has_more_elements || !result->element_count)
        return json_null();
    edge_put_text(edge_scratch_open(&text, 64, PATH_SIZE_MAX * 2), "n2.");
    edge_put_base64(&text.out, result->elements[result->element_count - 1].path);
    return edge_scratch_json(&text);
}

static json_t *crdt_value(const struct result *result, unsigned type)
{
    switch ((enum value_type)type) {
    case TYPE_COUNTER:
    case TYPE_HLL:
        return json_integer(result->number);
    case TYPE_FLAG:
        return json_boolean(result->is_true);
    case TYPE_MVREGISTER:
        return crdt_values(result, type);
    case TYPE_REGISTER:
    case TYPE_VALUE:
        return crdt_newest(result, type);
    case TYPE_SET:
        return crdt_members(result);
    case TYPE_MAP:
        return crdt_fields(result);
    case TYPE_TOMBSTONE:
    case TYPE_END:
    case TYPE_TABLE:
    case TYPE_REDIS:
        break;
    }
    return json_null();
}

/* Two types on one key: both are shown, and DELETE ?type= removes one. */
static void crdt_parts(struct edge_answer *answer, const struct result *result)
{
    json_t *parts = json_array();

    for (unsigned type = 0; type < TYPE_COUNT; type++)
        if (result->types & 1u << type)
            edge_json_add(parts, EDGE_JSON({"type", json_string(edge_type_text(type))},
                                           {"value", crdt_value(result, type)}));
    edge_json_reply(answer, 300, result,
                    EDGE_JSON({"parts", parts}, {"context", edge_json_text(result->context)}));
}

/* Where a key that holds other types than were asked for is read and changed. */
static void crdt_point(struct edge_fault *fault, unsigned types, const char *ns)
{
    if (crdt_is_mixed(types))
        edge_fault_hint(fault, "read it, then DELETE /v1/crdt/", ns, "/KEY?type=TYPE removes one",
                        NULL);
    else if (types == 1u << TYPE_TABLE)
        edge_fault_hint(fault, "use /v1/txn/", ns, "/KEY, or /v1/locks/", ns,
                        "/KEY if it is a lock; DELETE removes a key of any type", NULL);
    else
        edge_fault_hint(fault, "use ", (types & ~(1u << TYPE_VALUE)) == 0 ? "/v1/kv/" : "/v1/crdt/",
                        ns, "/KEY; DELETE removes a key of any type", NULL);
}

/* Reports that a field of a map has another type. The innermost name is the one in the message. */
static void crdt_field_mismatch(struct edge_answer *answer, const struct result *result)
{
    struct slice path = result->field;
    size_t from = path.size - 2;
    char name[80];
    struct edge_fault fault;

    while (from > 0 && path.data[from - 1] != 0)
        from--;
    edge_text_copy(name, sizeof name, slice_of(path.data + from + 1, path.size - from - 3));
    edge_fault_set(&fault, PROBLEM_TYPE_MISMATCH, "the field `", name, "` holds a ",
                   edge_type_text(path.data[path.size - 1]), NULL);
    edge_fault_hint(&fault, "remove the field before you give it another type", NULL);
    edge_answer_fault(answer, &fault, result);
}

/* "the key holds a counter, not a set": names both and says where to go. */
void edge_crdt_mismatch(struct edge_answer *answer, const struct result *result)
{
    struct edge_fault fault;
    const struct http_slot *slot = answer->slot;
    char ns[NS_SIZE_MAX + 1];
    const char *held = "value";
    unsigned types = result->types;

    if (result->field.size > 0) {
        crdt_field_mismatch(answer, result);
        return;
    }
    for (unsigned type = 1; type < TYPE_COUNT; type++)
        if (types & 1u << type)
            held = edge_type_text(type);
    if (types == 1u << TYPE_REDIS && result->value_count > 0 && result->values[0].body.size > 0)
        held = redis_type_name(result->values[0].body);
    if (types == 1u << TYPE_REDIS && strcmp(held, "string") == 0)
        held = "Redis string above 8 MiB";
    edge_text_copy(ns, sizeof ns, slot->ns);
    edge_fault_set(&fault, PROBLEM_TYPE_MISMATCH,
                   crdt_is_mixed(types) ? "the key holds values of several types, one of them a "
                                        : "the key holds a ",
                   held, "; this request is for a ",
                   slot->wanted_type == TYPE_COUNT ? "CRDT type"
                   : slot->wanted_type             ? edge_type_text(slot->wanted_type)
                                                   : "value",
                   NULL);
    crdt_point(&fault, types, ns);
    if (types == 1u << TYPE_MANIFEST) {
        edge_fault_set(&fault, PROBLEM_TYPE_MISMATCH, "the key holds a large file", NULL);
        edge_fault_hint(&fault, "use /v1/files/", ns, "/PATH, S3 or `gossamer file`", NULL);
    }
    edge_answer_fault(answer, &fault, result);
}

/* ?field=: what the one field holds. */
static void crdt_one_field(struct edge_answer *answer, const struct result *result, json_t *body)
{
    json_auto_t *map = crdt_fields(result);
    struct slice name = answer->slot->filter;
    json_t *value = json_object_getn(map, (const char *)name.data, name.size);

    if (value) {
        edge_json_put(body, "value", json_incref(value));
        edge_json_put(body, "context", edge_json_text(result->context));
        edge_json_put(body, "next", crdt_next(result));
        edge_json_reply(answer, 200, result, body);
    } else {
        json_decref(body);
        edge_answer_problem(answer, result, PROBLEM_NOT_FOUND, "the map has no such field", NULL);
    }
}

/* ?member=: whether it is there. */
static void crdt_one_member(struct edge_answer *answer, const struct result *result,
                            const struct edge_crdt_read *read)
{
    struct slice context =
        read->is_missing ? slice_of(read->context, read->context_size) : result->context;

    edge_json_reply(answer, 200, result,
                    EDGE_JSON({"present", json_boolean(!read->is_missing)},
                              {"context", edge_json_text(context)}));
}

/* What Redis clients keep: whole, and read-only. */
static void crdt_redis(struct edge_answer *answer, const struct result *result)
{
    const struct result_value *value = &result->values[0];
    bool *is_long = &answer->slot->has_long_reals;
    uint64_t wall_ms = answer->slot->at_ms ? answer->slot->at_ms : answer->edge->wall_ms;
    json_t *body,
        *held = result->value_count > 0 ? edge_redis_value(value->body, wall_ms, is_long) : NULL;

    if (!held) {
        edge_answer_problem(answer, result, PROBLEM_TOO_LARGE,
                            "the value is too large for one response",
                            "read it in parts with a Redis client");
        return;
    }
    body = json_object();
    edge_json_put(body, "type", json_string(redis_type_name(value->body)));
    edge_json_put(body, "value", held);
    edge_json_put(body, "context", edge_json_text(result->context));
    if (value->expires_ms)
        edge_json_put(body, "expires", edge_json_time(value->expires_ms));
    edge_json_reply(answer, 200, result, body);
}

/* Ends a page of a map before a nested set or map that may continue on the next page, because a
 * client that continues with `start_after` would skip the rest. Returns false if that field is the
 * only one in the page. */
static bool crdt_end_at_field(struct result *page)
{
    uint32_t count = page->has_more_elements ? page->element_count : 0;
    struct slice last = count > 0 ? page->elements[count - 1].path : SLICE_NONE, field;
    const uint8_t *end = last.size > 0 ? memchr(last.data, 0, last.size - 1) : NULL;

    if (!end || (end[1] != TYPE_SET && end[1] != TYPE_MAP))
        return true;
    field = slice_of(last.data, (size_t)(end - last.data) + 1);
    while (count > 0 && slice_has_prefix(page->elements[count - 1].path, field))
        count--;
    if (count > 0)
        page->element_count = count;
    return count > 0;
}

static void crdt_answer(struct edge_answer *answer, const struct result *whole)
{
    struct result page = *whole;
    const struct result *result = &page;
    unsigned type = (unsigned)__builtin_ctz(result->types);
    json_t *body;

    if (result->is_beyond && type == TYPE_COUNTER) {
        edge_answer_problem(answer, result, PROBLEM_COUNTER_OVERFLOW,
                            "concurrent increments overflowed the 64-bit counter",
                            "add a number of the opposite sign to bring it back into range");
        return;
    }
    if (type == TYPE_REDIS) {
        crdt_redis(answer, result);
        return;
    }
    body = json_object();
    edge_json_put(body, "type", json_string(edge_type_text(type)));
    if (type == TYPE_MAP && answer->slot->form != FORM_ALL && !crdt_end_at_field(&page))
        edge_json_put(body, "partial", json_true());
    if (type == TYPE_MAP)
        crdt_mark_b64_maps(body, result);
    if (answer->slot->form == FORM_ALL && type == TYPE_MAP) {
        crdt_one_field(answer, result, body);
        return;
    }
    edge_json_put(body, "value", crdt_value(result, type));
    edge_json_put(body, "context", edge_json_text(result->context));
    if (result->value_count && result->values[0].expires_ms)
        edge_json_put(body, "expires", edge_json_time(result->values[0].expires_ms));
    if (type == TYPE_SET || type == TYPE_MAP)
        edge_json_put(body, "next", crdt_next(result));
    edge_json_reply(answer, 200, result, body);
}

void edge_crdt_reply_read(struct edge_answer *answer, const struct result *result)
{
    const struct edge_crdt_read *read = answer->slot->route_data;
    bool is_member = answer->slot->form == FORM_ONE;

    if (read && result->status == STATUS_OK && (read->is_missing || !is_member) &&
        !(result->types & 1u << answer->slot->wanted_type)) {
        edge_crdt_mismatch(answer, result);
    } else if (is_member && (result->status == STATUS_OK || result->status == STATUS_MISSING)) {
        crdt_one_member(answer, result, read);
    } else if (read && read->is_missing && result->status == STATUS_OK) {
        edge_answer_problem(answer, result, PROBLEM_NOT_FOUND, "the map has no such field", NULL);
    } else if (result->status == STATUS_MISSING) {
        edge_answer_problem(answer, result, PROBLEM_NOT_FOUND, "the key has no value", NULL);
    } else if (result->status != STATUS_OK) {
        edge_answer_refuse(answer, result);
    } else if (crdt_is_mixed(result->types)) {
        crdt_parts(answer, result);
    } else if ((result->types & ~(1u << TYPE_VALUE | 1u << TYPE_TABLE | 1u << TYPE_MANIFEST)) ==
               0) {
        edge_crdt_mismatch(answer, result);
    } else {
        crdt_answer(answer, result);
    }
}

void edge_crdt_reply_write(struct edge_answer *answer, const struct result *result)
{
    if (result->status != STATUS_OK || !answer->slot->is_echo || result->types == 0)
        edge_kv_reply_write(answer, result);
    else if (!edge_fence_refuses(answer))
        crdt_answer(answer, result);
}
