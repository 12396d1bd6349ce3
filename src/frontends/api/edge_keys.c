/* edge_keys.c: the cluster's keys: which there are, who has them, and the steps of a rotation. Only
 * ids are shown, never a key. And invites, which stand in for one. */
#include "edge_api_impl.h"

#define NAMED_MAX 8 /* peers named in a refusal; the others are counted */

/* The method selects the step. Using or removing a key needs its id of four hex digits. */
enum edge_verdict edge_keys(struct edge_call *call)
{
    enum edge_method method = call->head->method;
    uint64_t id;

    call->op->keys.step = method == EDGE_POST     ? KEY_INSTALL
                          : method == EDGE_PUT    ? KEY_USE
                          : method == EDGE_DELETE ? KEY_REMOVE
                                                  : KEY_LIST;
    if (method != EDGE_PUT && method != EDGE_DELETE)
        return VERDICT_OP;
    if (!edge_query_bool(call, "force", &call->op->keys.is_forced))
        return VERDICT_FAULT;
    if (!text_hex(call->parts[0], 4, &id))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the id of an encryption key must be four hex digits, as shown "
                               "by `GET /v1/cluster/keys`");
    call->op->keys.id = (uint16_t)id;
    return VERDICT_OP;
}

/* --- answers */

static json_t *key_id_json(uint16_t id)
{
    return json_sprintf("%04x", id);
}

static const char *ack_name(enum key_ack ack)
{
    return ack == KEY_ACKNOWLEDGED ? "acknowledged" : ack == KEY_BEHIND ? "behind" : "silent";
}

static uint32_t keys_missing(const struct result *result)
{
    uint32_t missing = 0;

    for (uint32_t i = 0; i < result->keys.member_count; i++)
        missing += result->keys.members[i].ack != KEY_ACKNOWLEDGED;
    for (uint32_t i = 0; i < result->keys.cell_count; i++)
        missing += result->keys.cells[i].missing + result->keys.cells[i].is_silent;
    return missing;
}

static void keys_refuse(struct edge_answer *answer, const struct result *result)
{
    uint32_t missing = keys_missing(result), named = 0;
    char names[NAMED_MAX * (NAME_SIZE_MAX + 2) + 16] = "";
    struct edge_fault fault;
    size_t size = 0;

    for (uint32_t i = 0; i < result->keys.member_count && named < NAMED_MAX; i++) {
        const struct result_key_member *member = &result->keys.members[i];

        if (member->ack != KEY_ACKNOWLEDGED)
            size +=
                (size_t)snprintf(names + size, sizeof names - size, "%s%.*s", named++ ? ", " : "",
                                 (int)member->name.size, member->name.text);
    }
    if (missing > named && named > 0)
        (void)snprintf(names + size, sizeof names - size, " and %u more", missing - named);
    else if (missing > named)
        (void)snprintf(names, sizeof names, "%u in other cells", missing);
    edge_fault_of_result(&fault, result);
    if (result->status == STATUS_MISSING)
        edge_fault_set(&fault, PROBLEM_NOT_FOUND, "the cluster has no encryption key with this id",
                       NULL);
    else if (result->status == STATUS_FULL)
        edge_fault_set(&fault, PROBLEM_CONFLICT,
                       "the cluster already has four encryption keys: remove one first", NULL);
    else if (missing > 0)
        edge_fault_set(&fault, PROBLEM_CONFLICT,
                       "not every member has acknowledged the current encryption keys; missing: ",
                       names, NULL);
    else
        edge_fault_set(&fault, PROBLEM_CONFLICT,
                       "this is the primary encryption key: switch to another key first", NULL);
    if (missing > 0 && result->status == STATUS_CONFLICT)
        edge_fault_hint(
            &fault,
            "bring those members back and try again. With force=true they are skipped, and they "
            "will need a new cluster.key file once an encryption key is removed",
            NULL);
    edge_answer_fault(answer, &fault, result);
}

void edge_keys_reply(struct edge_answer *answer, const struct result *result)
{
    json_t *keys, *members;

    if (result->status != STATUS_OK && result->keys.member_count == 0) {
        edge_answer_refuse(answer, result);
        return;
    }
    if (result->status != STATUS_OK) {
        keys_refuse(answer, result);
        return;
    }
    keys = json_array();
    members = json_array();
    for (unsigned i = 0; i < result->keys.count; i++)
        edge_json_add(keys, EDGE_JSON({"id", key_id_json(result->keys.ids[i])},
                                      {"primary", json_boolean(i == 0)}));
    for (uint32_t i = 0; i < result->keys.member_count; i++)
        edge_json_add(members,
                      EDGE_JSON({"name", edge_json_label(&result->keys.members[i].name)},
                                {"id", edge_json_u64(result->keys.members[i].id8)},
                                {"state", json_string(ack_name(result->keys.members[i].ack))}));
    edge_json_reply(
        answer, 200, result,
        EDGE_JSON({"keys", keys}, {"members", members}, {"cells", edge_cells_json(result)},
                  {"complete", json_boolean(keys_missing(result) == 0)},
                  {"changed", result->keys.changed ? key_id_json(result->keys.changed) : NULL}));
}

/* --- invites */

/* {"ttl":"1h","uses":1}, each, both or nothing at all; what is not said is that. */
enum edge_verdict edge_invite_body(struct edge_call *call, struct slice body)
{
    json_auto_t *json = edge_json_read(call, body.size ? body : slice_text("{}"));
    const json_t *ttl = json_object_get(json, "ttl"), *uses = json_object_get(json, "uses");
    json_int_t count = uses ? json_integer_value(uses) : 1;
    const char *text = json_string_value(ttl);
    bool is_good = json_object_size(json) == (size_t)(ttl != NULL) + (uses != NULL) && count >= 1 &&
                   count <= INVITE_USES_MAX;

    if (!json)
        return VERDICT_FAULT;
    call->op->invite.ttl_ms = 3600000;
    if (is_good && ttl)
        is_good = text && edge_duration_ms(slice_text(text), &call->op->invite.ttl_ms) &&
                  call->op->invite.ttl_ms >= TTL_MIN_MS &&
                  call->op->invite.ttl_ms <= INVITE_TTL_MAX_MS;
    call->op->invite.uses = (uint32_t)count;
    if (is_good)
        return VERDICT_OP;
    return edge_call_fault(
        call, PROBLEM_BAD_REQUEST,
        "the body must be like {\"ttl\":\"1h\",\"uses\":1}, with at most 30 days and 100 uses");
}

void edge_invite_reply(struct edge_answer *answer, const struct result *result)
{
    edge_json_reply(answer, 201, result,
                    EDGE_JSON({"token", edge_json_text(result->invite.secret)},
                              {"expires", edge_json_time(result->invite.expires_ms)}));
}
