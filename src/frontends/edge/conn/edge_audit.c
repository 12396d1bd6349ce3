/* edge_audit.c: records audited requests in memory, and stores them in AUDIT_NAMESPACE afterwards,
 * so that no request waits for the log or fails because of it (docs/reference/audit.md).
 *
 * An entry stands for one or more requests within one hour of the clock. Only this process writes
 * its key. Entries leave the log only by expiry, so its size is bounded by limiting how many a peer
 * creates per hour and action. Further requests are counted in entries with less detail. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "date.h"
#include "edge_conn.h"
#include "flow.h"
#include "hash.h"
#include "list.h"
#include "text.h"
#include "txn.h"

#define HOUR_MS 3600000u
#define RETENTION_MS (UINT64_C(90) * 24 * HOUR_MS)
#define REPEAT_MS 60000u  /* an identical request within this time joins the previous entry */
#define CLIENT_MAX 60u    /* entries with a target per hour, action and client */
#define ACTION_MAX 120u   /* entries with a client per hour and action */
#define ENTRIES_MAX 4096u /* in memory */
#define TEXT_SIZE 256u    /* bytes of a name or target, including the terminator */
#define FOLDERS_MAX 8u    /* recent entries of a client for the folders of one bucket */
#define VARIOUS "*"

/* Unused bytes are zero, so that two clients can be compared as memory. */
struct audit_client {
    char auth[16], name[TEXT_SIZE], token[17], listener[16];
    uint8_t family, ip[16];
};

struct audit_entry {
    struct list in_entries;
    const char *action;
    enum audit_outcome outcome;
    struct audit_client client;
    char target[TEXT_SIZE], id[AUDIT_ID_SIZE + 1];
    uint64_t first_ms, last_ms;
    uint64_t count, stored; /* requests, and how many of them the stored version includes */
    bool is_reported;       /* as AUDIT_DELAYED */
    bool is_repeat;         /* it has its own entry only so that its time is known */
    bool is_folder;         /* the target is BUCKET/FOLDER/, or a tree BUCKET/FOLDER/ and "*" */
};

struct edge_audit {
    struct flow flow;
    struct edge *edge;
    struct list entries; /* those of this hour, and older ones that are not stored yet */
    uint32_t count;
    uint64_t serial;
    struct audit_entry *writing; /* by flow.op */
    uint64_t written;            /* its count in flow.op */
    uint32_t writes_left;        /* in this flow, which must end even if requests keep arriving */
    struct buffer body;          /* of flow.op */
};

static json_t *audit_json(const struct edge *edge, const struct audit_entry *entry)
{
    static const char *const outcomes[] = {"ok", "failed", "unknown"};
    const struct audit_client *client = &entry->client;
    struct address from = {.family = client->family};

    memcpy(from.ip, client->ip, sizeof from.ip);
    return json_pack("{s:o, s:s, s:s, s:s, s:s, s:s, s:s, s:o, s:s, s:o, s:I, s:o}", "time",
                     edge_json_time(entry->first_ms), "action", entry->action, "target",
                     entry->target, "outcome", outcomes[entry->outcome], "auth", client->auth,
                     "name", client->name, "token_id", client->token, "from", edge_json_host(&from),
                     "listener", client->listener, "peer", edge_json_label(&edge->config.name),
                     "count", (json_int_t)entry->count, "last", edge_json_time(entry->last_ms));
}

static void audit_report(struct edge *edge, enum edge_audit_event event,
                         const struct audit_entry *entry)
{
    json_auto_t *json = audit_json(edge, entry);
    char *text = json_dumps(json, JSON_COMPACT | JSON_ENSURE_ASCII);

    if (event == AUDIT_LOST)
        metric_add(edge->config.metrics[0], METRIC_AUDIT_LOST, entry->count - entry->stored);
    if (edge->config.audit)
        edge->config.audit(edge->config.context, event, text ? text : entry->action);
    free(text);
}

/* --- describing a request */

/* Appends text, with %XX for control characters and invalid UTF-8, and "..." if it does not fit. */
static void audit_append(char into[TEXT_SIZE], struct slice text)
{
    size_t at = strlen(into), size;

    for (size_t i = 0; i < text.size; i += size) {
        if (at >= TEXT_SIZE - 8) {
            if (strcmp(into + at - 3, "...") != 0)
                memcpy(into + at, "...", 3);
            return;
        }
        size = text_character_size(text.data + i, text.size - i);
        if (size == 0 || text.data[i] < ' ' || text.data[i] == 0x7f) {
            at += (size_t)snprintf(into + at, 4, "%%%02X", text.data[i]);
            size = 1;
        } else {
            memcpy(into + at, text.data + i, size);
            at += size;
        }
    }
}

void edge_audit_begin(struct edge_conn *conn, const char *action, uint64_t token,
                      struct slice s3_key)
{
    const struct edge_config *config = &conn->edge->config;
    const struct token *known =
        token && config->tokens ? tokens_find_id(config->tokens, token) : NULL;
    struct audit_entry entry = {
        .action = action, .outcome = AUDIT_UNKNOWN, .first_ms = conn->edge->wall_ms, .count = 1};
    struct audit_client *client = &entry.client;

    entry.last_ms = entry.first_ms;
    (void)snprintf(client->auth, sizeof client->auth, "%s",
                   s3_key.size > 0               ? "s3-key"
                   : known                       ? "token"
                   : conn->is_trusted            ? "socket"
                   : edge_auth_has_admin(config) ? "admin-token"
                                                 : "none");
    audit_append(client->name, known ? slice_of(known->name, known->name_size) : s3_key);
    if (known)
        (void)snprintf(client->token, sizeof client->token, "%016" PRIx64, token);
    (void)snprintf(client->listener, sizeof client->listener, "%s", conn->listener->name);
    client->family = conn->remote.family;
    memcpy(client->ip, conn->remote.ip, sizeof client->ip);
    if (conn->audit)
        edge_audit_end(conn, AUDIT_UNKNOWN);
    conn->audit = malloc(sizeof entry);
    if (conn->audit)
        *conn->audit = entry;
    else
        audit_report(conn->edge, AUDIT_LOST, &entry);
}

void edge_audit_next_target(struct edge_conn *conn, const char *action, uint64_t token)
{
    if (conn->audit && strcmp(conn->audit->action, action) == 0) {
        edge_audit_target(conn, slice_text(", "));
        return;
    }
    free(conn->audit); /* of edge_audit_keys, which has less detail */
    conn->audit = NULL;
    edge_audit_begin(conn, action, token, SLICE_NONE);
}

void edge_audit_target(struct edge_conn *conn, struct slice text)
{
    if (conn->audit)
        audit_append(conn->audit->target, text);
}

struct slice edge_audit_common_folder(struct slice a, struct slice b)
{
    size_t size = 0;

    for (size_t i = 0; i < a.size && i < b.size && a.data[i] == b.data[i]; i++)
        size = a.data[i] == '/' ? i + 1 : size;
    return slice_of(a.data, size);
}

void edge_audit_folder(struct edge_conn *conn, struct slice bucket, struct slice path)
{
    edge_audit_target(conn, bucket);
    edge_audit_target(conn, slice_text("/"));
    edge_audit_target(conn, edge_audit_common_folder(path, path));
    if (conn->audit)
        conn->audit->is_folder = true;
}

void edge_audit_keys(struct edge_conn *conn, uint64_t token, struct slice ns, uint32_t count)
{
    conn->deleted_keys += count;
    if (conn->deleted_keys < AUDIT_BULK_KEYS || conn->audit)
        return;
    edge_audit_begin(conn, "keys.delete", token, SLICE_NONE);
    edge_audit_target(conn, ns);
}

/* --- recording it */

static struct edge_audit *audit_open(struct edge *edge)
{
    if (!edge->audit && (edge->audit = calloc(1, sizeof *edge->audit))) {
        edge->audit->edge = edge;
        list_init(&edge->audit->entries);
        buffer_init(&edge->audit->body, SIZE_MAX);
    }
    return edge->audit;
}

/* Frees the stored entries of other hours. */
static void audit_prune(struct edge_audit *audit)
{
    list_each_safe (struct audit_entry, entry, &audit->entries, in_entries) {
        if (entry->stored < entry->count ||
            entry->first_ms / HOUR_MS == audit->edge->wall_ms / HOUR_MS)
            continue;
        list_remove(&entry->in_entries);
        free(entry);
        audit->count--;
    }
}

/* Clients delete a tree of folders one file at a time. So that one tree does not use up a client's
 * entries, this replaces the request's folder by the tree that contains the client's recent folders
 * in that bucket, once there are many. */
static void audit_widen(const struct edge_audit *audit, struct audit_entry *request)
{
    size_t common = strlen(request->target);
    uint32_t folders = 0;

    list_each (const struct audit_entry, entry, &audit->entries, in_entries) {
        size_t size;

        if (!entry->is_folder || request->first_ms > entry->last_ms + REPEAT_MS ||
            strcmp(entry->action, request->action) != 0 ||
            memcmp(&entry->client, &request->client, sizeof entry->client) != 0)
            continue;
        if (strcmp(entry->target, request->target) == 0)
            return;
        size =
            edge_audit_common_folder(slice_text(entry->target), slice_text(request->target)).size;
        if (size == 0)
            continue; /* another bucket */
        folders += strrchr(entry->target, '/')[1] == '*' ? FOLDERS_MAX : 1;
        common = size < common ? size : common;
    }
    if (folders >= FOLDERS_MAX)
        (void)snprintf(request->target + common, TEXT_SIZE - common, VARIOUS);
}

/* Returns whether a user needs the time of each such request, to roll back to just before it. */
static bool audit_needs_time(const struct audit_entry *request)
{
    static const char *const actions[] = {"flushdb",    "flushall",        "prefix.delete",
                                          "prefix.txn", "keys.delete",     "range.delete",
                                          "range.txn",  "prefix.rollback", "key.rollback"};

    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++)
        if (strcmp(request->action, actions[i]) == 0)
            return strcmp(request->target, VARIOUS) != 0;
    return false;
}

/* Returns the entry that counts a request, or NULL if it needs a new one. Removes details from the
 * request if its hour has too many entries. Repeats have limits of their own, so that they do not
 * cost other requests their details. */
static struct audit_entry *audit_match(struct edge_audit *audit, struct audit_entry *request)
{
    bool is_various = strcmp(request->target, VARIOUS) == 0;
    uint32_t of_action = 0, of_client = 0, action_repeats = 0, client_repeats = 0;
    struct audit_entry *same = NULL; /* the newest */

    list_each (struct audit_entry, entry, &audit->entries, in_entries) {
        if (entry->first_ms / HOUR_MS != request->first_ms / HOUR_MS ||
            strcmp(entry->action, request->action) != 0)
            continue;
        of_action += !entry->is_repeat;
        action_repeats += entry->is_repeat;
        if (memcmp(&entry->client, &request->client, sizeof entry->client) != 0)
            continue;
        of_client += !entry->is_repeat;
        client_repeats += entry->is_repeat;
        if (entry->outcome == request->outcome && strcmp(entry->target, request->target) == 0 &&
            (is_various || request->first_ms <= entry->last_ms + REPEAT_MS) &&
            (!same || entry->first_ms >= same->first_ms))
            same = entry;
    }
    if (same) {
        request->is_repeat = request->first_ms != same->first_ms && client_repeats < CLIENT_MAX &&
                             action_repeats < ACTION_MAX && audit_needs_time(request);
        return request->is_repeat ? NULL : same;
    }
    if (!is_various && (of_client >= CLIENT_MAX || of_action >= ACTION_MAX))
        memcpy(request->target, VARIOUS, sizeof VARIOUS);
    else if (of_action >= ACTION_MAX && strcmp(request->client.auth, VARIOUS) != 0)
        request->client = (struct audit_client){.auth = VARIOUS};
    else
        return NULL;
    return audit_match(audit, request);
}

static void audit_add(struct edge_audit *audit, struct audit_entry *entry)
{
    uint64_t unique = hash_xxh64(audit->edge->config.seed, &audit->serial, sizeof audit->serial);

    date_rfc3339(entry->first_ms, entry->id);
    (void)snprintf(entry->id + 24, sizeof entry->id - 24, "-%016" PRIx64, unique);
    list_init(&entry->in_entries);
    list_push_back(&audit->entries, &entry->in_entries);
    audit->serial++;
    audit->count++;
}

void edge_audit_end(struct edge_conn *conn, enum audit_outcome outcome)
{
    struct edge *edge = conn->edge;
    struct edge_audit *audit = audit_open(edge);
    struct audit_entry *request = conn->audit, *entry = NULL;

    conn->audit = NULL;
    request->outcome = outcome;
    if (audit) {
        audit_prune(audit);
        if (request->is_folder)
            audit_widen(audit, request);
        entry = audit_match(audit, request);
    }
    if (entry) {
        metric_add(edge->config.metrics[0], METRIC_AUDIT_PENDING, entry->stored == entry->count);
        entry->count++;
        entry->last_ms = request->last_ms > entry->last_ms ? request->last_ms : entry->last_ms;
        free(request);
    } else if (audit && audit->count < ENTRIES_MAX) {
        metric_add(edge->config.metrics[0], METRIC_AUDIT_PENDING, 1);
        audit_add(audit, request);
    } else {
        audit_report(edge, AUDIT_LOST, request);
        free(request);
    }
    if (edge->config.audit)
        edge->config.audit(edge->config.context, AUDIT_RECORDED, NULL);
}

void edge_audit_recent(const struct edge *edge, json_t *entries)
{
    if (edge->audit)
        list_each (struct audit_entry, entry, &edge->audit->entries, in_entries)
            edge_json_put(entries, entry->id, audit_json(edge, entry));
}

/* --- storing */

/* Prepares the write of a waiting entry, and returns false if there is none. The entry moves to the
 * end of the list, so that a key without a quorum does not hold up the others. */
static bool audit_write_next(struct edge_audit *audit)
{
    struct audit_entry *entry = NULL;
    json_auto_t *json = NULL;
    bool is_good;

    list_each (struct audit_entry, other, &audit->entries, in_entries)
        if (!entry && other->stored < other->count)
            entry = other;
    if (!entry || audit->writes_left-- == 0)
        return false;
    list_remove(&entry->in_entries);
    list_push_back(&audit->entries, &entry->in_entries);
    audit->writing = entry;
    audit->written = entry->count;
    audit->body.size = 0;
    json = audit_json(audit->edge, entry);
    is_good = json && edge_json_dump(&audit->body, json);
    audit->flow.op = (struct op){
        .kind = OP_PUT,
        .consistency = CONSISTENCY_QUORUM,
        .sloppy = SLOPPY_NO,
        .is_brief = true,
        .ns = slice_text(AUDIT_NAMESPACE),
        .key = slice_text(entry->id),
        .kv = {.body = slice_of(audit->body.data, audit->body.size), .ttl_ms = RETENTION_MS}};
    return is_good;
}

static bool audit_written(struct flow *flow, const struct result *result)
{
    struct edge_audit *audit = (struct edge_audit *)flow;

    if (result->status != STATUS_OK) {
        (void)edge_audit_defer(audit->edge);
        return false;
    }
    audit->writing->stored = audit->written;
    if (audit->written == audit->writing->count)
        metric_add(audit->edge->config.metrics[0], METRIC_AUDIT_PENDING, UINT64_MAX);
    return audit_write_next(audit);
}

struct flow *edge_audit_flush(struct edge *edge)
{
    struct edge_audit *audit = edge->audit;

    if (!audit)
        return NULL;
    audit->flow.step = audit_written;
    audit->writes_left = 0;
    list_each (struct audit_entry, entry, &audit->entries, in_entries)
        audit->writes_left += entry->stored < entry->count;
    return audit_write_next(audit) ? &audit->flow : NULL;
}

bool edge_audit_defer(struct edge *edge)
{
    bool is_waiting = false;

    if (!edge->audit)
        return false;
    list_each (struct audit_entry, entry, &edge->audit->entries, in_entries) {
        if (entry->stored == entry->count)
            continue;
        if (!entry->is_reported)
            audit_report(edge, AUDIT_DELAYED, entry);
        is_waiting = entry->is_reported = true;
    }
    return is_waiting;
}

void edge_audit_close(struct edge *edge)
{
    if (!edge->audit)
        return;
    list_each_safe (struct audit_entry, entry, &edge->audit->entries, in_entries) {
        if (entry->stored < entry->count)
            audit_report(edge, AUDIT_LOST, entry);
        free(entry);
    }
    buffer_close(&edge->audit->body);
    free(edge->audit);
}
