/* edge_audit_routes.c: the routes that the audit log records, and the route that reads it. */
#include <stdlib.h>

#include "edge_api_impl.h"
#include "txn.h"

/* --- Recording. Entries take only a new token's name and history settings from a request's body.
 */

static const struct {
    const char *pattern;
    enum edge_method method;
    const char *action;
} AUDITED[] = {
    {"/v1/namespaces/{ns}", EDGE_PUT, "namespace.set"},
    {"/v1/namespaces/{ns}", EDGE_PATCH, "namespace.set"},
    {"/v1/namespaces/{ns}", EDGE_DELETE, "namespace.reset"},
    {"/v1/indexes/{ns}/{field}", EDGE_PUT, "index.add"},
    {"/v1/indexes/{ns}/{field}", EDGE_DELETE, "index.remove"},
    {"/v1/config/reload", EDGE_POST, "config.reload"},
    {"/v1/config/log_level", EDGE_PUT, "config.log-level"},
    {"/v1/apps/{name}", EDGE_POST, "app.add"},
    {"/v1/apps/{name}/rotate", EDGE_POST, "app.rotate"},
    {"/v1/apps/{name}", EDGE_DELETE, "app.remove"},
    {"/v1/backups/{record}", EDGE_PUT, "backups.set"},
    {"/v1/backups/{record}", EDGE_DELETE, "backups.remove"},
    {"/v1/tokens", EDGE_POST, "token.add"},
    {"/v1/tokens", EDGE_DELETE, "token.off"},
    {"/v1/tokens/{id}", EDGE_DELETE, "token.revoke"},
    {"/v1/cluster/keys", EDGE_POST, "cluster-key.add"},
    {"/v1/cluster/keys/{id}/use", EDGE_PUT, "cluster-key.use"},
    {"/v1/cluster/keys/{id}", EDGE_DELETE, "cluster-key.remove"},
    {"/v1/s3/keys/{id}", EDGE_PUT, "s3-key.add"},
    {"/v1/s3/keys/{id}", EDGE_DELETE, "s3-key.remove"},
    {"/v1/s3/buckets/{ns}/policy", EDGE_PUT, "bucket.policy"},
    {"/v1/s3/buckets/{ns}/policy", EDGE_DELETE, "bucket.policy"},
    {"/v1/s3/buckets/{ns}/lock", EDGE_PUT, "bucket.object-lock"},
    {"/v1/routes/{id}", EDGE_PUT, "route.set"},
    {"/v1/routes/{id}", EDGE_PATCH, "route.set"},
    {"/v1/routes/{id}", EDGE_DELETE, "route.remove"},
    {"/v1/certificates", EDGE_POST, "certificate.add"},
    {"/v1/certificates/{name}", EDGE_DELETE, "certificate.remove"},
    {"/v1/cluster/invite", EDGE_POST, "member.invite"},
    {"/v1/cluster/join", EDGE_POST, "member.join"},
    {"/v1/cluster/leave", EDGE_POST, "member.leave"},
    {"/v1/self/rejoin", EDGE_POST, "member.rejoin"},
    {"/v1/self/drain", EDGE_POST, "member.drain"},
    {"/v1/self/drain", EDGE_DELETE, "member.undrain"},
    {"/v1/members/{peer}", EDGE_DELETE, "member.forget"},
    {"/v1/members/{peer}/weight", EDGE_PUT, "member.weight"},
    {"/v1/jobs/{id}", EDGE_PATCH, "job.change"},
    {"/v1/jobs/{id}", EDGE_DELETE, "job.cancel"},
    {"/v1/history/{ns}/{key...}", EDGE_DELETE, "key.purge"},
    {"/v1/restore", EDGE_POST, "restore"},
};

const char *edge_audit_action(const struct edge_route *route)
{
    for (size_t i = 0; i < sizeof AUDITED / sizeof *AUDITED; i++)
        if (route->methods == AUDITED[i].method && strcmp(route->pattern, AUDITED[i].pattern) == 0)
            return AUDITED[i].action;
    return NULL;
}

/* Adds the part of a path that matches the placeholders of its pattern to the target. */
static void audit_path(struct edge_conn *conn, const char *pattern, struct slice path)
{
    size_t start = strcspn(pattern, "{");
    size_t around = pattern[start] ? start + strlen(strrchr(pattern, '}') + 1) : path.size;
    struct slice raw =
        path.size > around ? slice_of(path.data + start, path.size - around) : SLICE_NONE;
    buffer_auto text = {.max = raw.size + 1};
    struct slice decoded;

    if (!buffer_reserve(&text, text.max) || !edge_percent_decode(&text, raw, '+', &decoded))
        decoded = raw;
    edge_audit_target(conn, decoded);
}

/* Adds the settings to the target that can destroy data or stop clients. */
static void audit_settings(struct edge_conn *conn, const struct op_space *space)
{
    bool is_together = space_is_together(&space->settings);
    char text[EDGE_NUMBER_TEXT];

    if (space->settings.is_moving)
        edge_audit_target(conn, slice_text(is_together ? " move=together" : " move=spread"));
    if (space->has_history) {
        edge_audit_target(conn, slice_text(" history="));
        edge_audit_target(conn, slice_text(edge_history_text(text, space->history_ms)));
    }
    if (space->has_history_bytes) {
        edge_audit_target(conn, slice_text(" history_bytes="));
        edge_audit_target(conn, slice_text(edge_text_number(text, space->history_bytes)));
    }
}

static void audit_rollback(struct edge_conn *conn, const struct op *op)
{
    char time[24];

    edge_audit_begin(conn, op->key.size > 0 ? "key.rollback" : "prefix.rollback",
                     http_conn(conn)->token, SLICE_NONE);
    edge_audit_target(conn, op->ns);
    edge_audit_target(conn, slice_text("/"));
    edge_audit_target(conn, op_key_prefix(op));
    date_rfc3339(op_time_ms(op->at ? op->at : op->rollback.version.stamp), time);
    edge_audit_target(conn, slice_text(" to="));
    edge_audit_target(conn, slice_of(time, sizeof time));
}

void edge_audit_request(struct edge_conn *conn, const struct http_slot *slot)
{
    const struct op *op = &http_conn(conn)->op;
    const char *action;

    if (slot->is_dry_run || (op->kind == OP_BACKUPS && op->backups.record >= BACKUP_ATTEMPT))
        return;
    if (slot->shows_secrets) {
        edge_audit_begin(conn, "secrets.export", http_conn(conn)->token, SLICE_NONE);
        edge_audit_target(conn, slot->instance);
    } else if (slot->kind == OP_ROLLBACK && !op->rollback.is_dry_run) {
        audit_rollback(conn, op);
    } else if (slot->kind == OP_ERASE) { /* also Consul's ?recurse */
        edge_audit_begin(conn, "prefix.delete", http_conn(conn)->token, SLICE_NONE);
        edge_audit_target(conn, op->ns);
        edge_audit_target(conn, slice_text("/"));
        edge_audit_target(conn, op_key_prefix(op));
    } else if (slot->route->build == edge_files_delete) {
        edge_audit_begin(conn, "file.delete", http_conn(conn)->token, SLICE_NONE);
        edge_audit_folder(conn, slot->ns, slot->key);
    } else if ((slot->route->scope == SCOPE_ADMIN || op->kind == OP_SERVICE) &&
               (action = edge_audit_action(slot->route))) {
        edge_audit_begin(conn, action, http_conn(conn)->token, SLICE_NONE);
        audit_path(conn, slot->route->pattern, slot->instance);
        if (slot->route->finish == edge_tokens_body)
            edge_audit_target(conn, op->tokens.name);
        if (slot->route->finish == edge_space_body)
            audit_settings(conn, &op->space);
        if (slot->route->finish == edge_certs_add_body)
            edge_certs_add_audit(conn, slot);
    }
}

/* --- GET /v1/audit merges a page of the stored entries with those in this peer's memory, so a
 * client sees its own requests at once. Ids sort by time. */

#define HOUR_SIZE 13u /* of "2026-11-21T10" */

/* Reads `since` into slot->modified. An entry never spans two hours, so the listing starts at the
 * hour of that time. */
static bool audit_since(struct edge_call *call)
{
    uint64_t now = call->edge->wall_ms, *since = &call->slot->modified, ago;
    struct slice text;
    char time[24];

    if (!edge_query_get(call, "since", &text))
        return true;
    if (edge_duration_ms(text, &ago))
        *since = ago < now ? now - ago : 0;
    else if (!date_read_utc(text, since))
        return false;
    date_rfc3339(*since, time);
    call->slot->filter = edge_call_copy(call, slice_of(time, HOUR_SIZE));
    return true;
}

enum edge_verdict edge_audit_list(struct edge_call *call)
{
    struct http_slot *slot = call->slot;
    struct slice next;

    call->op->ns = slice_text(AUDIT_NAMESPACE);
    call->op->consistency = CONSISTENCY_QUORUM;
    slot->limit = LIST_LIMIT_DEFAULT;
    if (!edge_kv_common(call) || !edge_query_number(call, "limit", LIST_LIMIT_MAX, &slot->limit))
        return VERDICT_FAULT;
    if (!audit_since(call))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "`since` must be a duration such as 2h, or a time in UTC such as "
                               "2026-11-21T10:00:00Z");
    if (edge_query_get(call, "next", &next)) {
        if (next.size != AUDIT_ID_SIZE || memchr(next.data, 0, next.size))
            return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                                   "the parameter `next` must come from the previous page");
        slot->filter = next;
    }
    call->op->list =
        (struct op_list){.after = slot->filter, .limit = slot->limit, .with_values = true};
    return VERDICT_OP;
}

static int audit_order(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Makes a page from `found`, which has all entries up to the id `end`, or all if that is empty.
 * Returns NULL if memory runs out. */
static json_t *audit_page(const struct http_slot *slot, json_t *found, struct slice end)
{
    const char **ids = calloc(json_object_size(found) + 1, sizeof *ids), *id;
    json_t *entries, *entry;
    size_t count = 0;
    char since[25] = "";

    if (!ids)
        return NULL;
    date_rfc3339(slot->modified, since);
    json_object_foreach (found, id, entry) {
        const char *last = json_string_value(json_object_get(entry, "last"));

        if (slice_compare(slice_text(id), slot->filter) > 0 && last && strcmp(last, since) >= 0 &&
            (end.size == 0 || slice_compare(slice_text(id), end) <= 0))
            ids[count++] = id;
    }
    qsort(ids, count, sizeof *ids, audit_order);
    if (count > slot->limit) {
        count = slot->limit;
        end = slice_text(ids[count - 1]);
    }
    entries = json_array();
    for (size_t i = 0; i < count; i++)
        (void)json_array_append(entries, json_object_get(found, ids[i]));
    free(ids);
    return json_pack("{s:o, s:o*}", "entries", entries, "next",
                     end.size > 0 ? edge_json_text(end) : NULL);
}

void edge_audit_list_reply(struct edge_answer *answer, const struct result *result)
{
    const struct result_list *list = &result->list;
    struct slice end = SLICE_NONE;
    json_auto_t *found = json_object();

    for (uint32_t i = 0; i < list->item_count; i++) {
        struct slice id = list->items[i].key, body = list->items[i].value.body;

        (void)json_object_setn_new(found, (const char *)id.data, id.size,
                                   json_loadb((const char *)body.data, body.size, 0, NULL));
        end = list->is_truncated ? id : SLICE_NONE;
    }
    edge_audit_recent(answer->edge, found);
    edge_json_reply(answer, 200, result, audit_page(answer->slot, found, end));
}
