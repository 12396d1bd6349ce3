/* edge_apps.h: what the files about applications share (docs/internals/security.md#applications).
 */
#ifndef GOSSAMER_EDGE_APPS_H
#define GOSSAMER_EDGE_APPS_H

#include "edge_admin.h"

#define APP_HOST_MAX 253u   /* bytes of a host name */
#define APP_RECORD_MAX 192u /* bytes of an encoded record */

enum app_state { APP_REMOVED, APP_ADDING, APP_READY, APP_REMOVING };

/* The record of an application: a strong key of APPS_NAMESPACE, as JSON. It outlives a removal. */
struct app_record {
    enum app_state state;
    uint32_t generation; /* of its tokens (token.h) */
    uint64_t created_ms;
    bool is_stored; /* otherwise it was derived from tokens and namespaces */
};

/* A request that changes an application. */
struct app_flow {
    struct flow flow;
    struct edge *edge;
    struct label name, ns;
    struct label prefix;            /* of its tokens */
    char address[APP_HOST_MAX + 1]; /* by which the application reaches a peer */
    struct op_space space;          /* the settings of new namespaces */
    bool adopts;                    /* existing namespaces may have keys */
    uint64_t restored_ms;           /* when an application of an archive was created */
    unsigned at, erases;            /* the present namespace, and the attempts to empty it */
    uint64_t kept;                  /* the id of a token that is not revoked */
    json_t *environment;            /* owned; that of a new token */
    bool is_done, has_fault;
    struct edge_fault fault;
    uint8_t id[SERVICE_ID_MAX]; /* of the route, instance, index or S3 key that is being removed */
    struct file_bucket_delete deletion;

    struct app_record record;
    bool has_key; /* the record's key exists, with this entity tag */
    uint64_t etag;
    char written[APP_RECORD_MAX]; /* the record as this request has stored it */
    struct buffer s3_key;         /* an S3 key without the application's buckets */
    flow_step *then;              /* follows the functions below, and gets an OK result */
};

#define app_fail(app, ...) ((app)->has_fault = true, edge_refuse(&(app)->fault, __VA_ARGS__))

static inline bool app_next(struct app_flow *app, flow_step *step, const struct op *op)
{
    app->flow.step = step;
    return flow_continue(&app->flow, op);
}

/* --- edge_apps_record.c */
/* app_record_of decodes a record. `stored` is empty if there is none. */
struct app_record app_record_of(const struct edge *edge, struct slice name, struct slice stored);
const char *app_state_text(enum app_state state);
/* app_load reads app->record. */
bool app_load(struct app_flow *app, flow_step *then);
/* app_store writes app->record with this state, and fails if another request has changed it. */
bool app_store(struct app_flow *app, enum app_state state, flow_step *then);
/* app_hold fails if another request has changed the record since app_store. */
bool app_hold(struct app_flow *app, flow_step *then);

/* --- edge_apps_keys.c */
/* app_keys_visit looks for S3 keys that list a namespace of the application. During a removal, it
 * takes those namespaces from them, and deletes a key that has no others. Otherwise it fails. */
bool app_keys_visit(struct app_flow *app, flow_step *then);
/* app_refuse_existing fails because `what` already has this name. */
bool app_refuse_existing(struct app_flow *app, const char *what, struct slice name,
                         const char *detail);

#endif
