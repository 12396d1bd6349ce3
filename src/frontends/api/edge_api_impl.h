/* edge_api_impl.h: what the files of api share: the table of routes, and what its rows name. */
#ifndef GOSSAMER_EDGE_API_IMPL_H
#define GOSSAMER_EDGE_API_IMPL_H

#include "admin/edge_admin.h"
#include "edge_api.h"

/* --- edge_route.c */
/* edge_route_call finds the route of a head, checks who may use it and builds the op. */
enum edge_verdict edge_route_call(struct edge_call *call);
/* edge_route_at returns a row of the table, NULL behind the last. */
const struct edge_route *edge_route_at(size_t index);
/* edge_route_matches compares a path with a pattern; the segments' raw texts go to `parts`. */
bool edge_route_matches(const char *pattern, struct slice path, struct slice parts[2]);

/* --- edge_kv.c */
/* edge_made_key writes a new key of EDGE_MADE_KEY_SIZE characters that rises with time. */
void edge_made_key(struct edge *edge, char *key);
/* edge_same_key writes the key that a POST with this Idempotency-Key makes, at every peer the same.
 * It does not rise with time. */
void edge_same_key(struct slice idempotency, char *key);

/* --- edge_metrics.c */
/* edge_metrics_put appends the Prometheus text of the sums of all tables. */
void edge_metrics_put(struct edge_out *out, const struct edge_config *config);

/* --- edge_watch.c */
/* edge_put_cursor appends a watch cursor in base64url. edge_cursor_read decodes one, and returns
 * false if it is invalid. */
void edge_put_cursor(struct edge_out *out, const struct watch_cursor *cursor);
bool edge_cursor_read(struct edge_call *call, struct slice code, struct watch_cursor *cursor);

/* --- documents that several routes answer with */
/* edge_cells_json lists the cells of a result (edge_summary.c). */
json_t *edge_cells_json(const struct result *result);
/* edge_found_keys lists hot keys with their rates, or keys in conflict (edge_mesh.c). */
json_t *edge_found_keys(const struct result_key *keys, uint32_t count, bool is_hot);
/* edge_json_value makes an object of a value and its fields (edge_kv_reply.c). */
json_t *edge_json_value(const struct result_value *value);
/* edge_json_bytes puts bytes under one name if they are text, else as base64 under the other.
 * edge_json_data does it for a value: "data", "data_b64". */
void edge_json_bytes(json_t *object, const char *name, const char *coded, struct slice body);
/* edge_json_any makes a string of bytes that are UTF-8, and {"b64":"..."} of others. */
json_t *edge_json_any(struct slice body);
void edge_json_data(json_t *object, struct slice body);
/* edge_watch_id makes the text of a place among changes: the id of an event (edge_watch.c). */
json_t *edge_watch_id(const struct watch_cursor *cursor);

/* --- edge_rollback.c */
/* edge_rollback_describe adds the fields of a rollback to the document of its job. */
void edge_rollback_describe(json_t *job, const struct result_rollback *rollback);
/* edge_job_reply renders the one job of a result (edge_jobs.c). */
void edge_job_reply(struct edge_answer *answer, const struct result *result);

/* --- what the handlers share */
/* edge_kv_target, edge_kv_context: what all requests for one key share; false: call->fault. */
bool edge_kv_target(struct edge_call *call);
bool edge_kv_context(struct edge_call *call);
/* edge_kv_common reads the parameters consistency and timeout. */
bool edge_kv_common(struct edge_call *call);
/* edge_fence_parse reads the parameter `fence`, after all others; false: call->fault.
 * edge_guard_write ends a `finish`, and starts a flow if the write has a fence or a date.
 * edge_guard_only is a `finish` that does nothing else. edge_fence_refuses renders the error of a
 * write that was fenced off, or returns false. */
bool edge_fence_parse(struct edge_call *call);
enum edge_verdict edge_guard_write(struct edge_call *call, enum edge_verdict verdict);
bool edge_fence_refuses(struct edge_answer *answer);
/* edge_crdt_mismatch refuses a request for a key that holds another type. */
void edge_crdt_mismatch(struct edge_answer *answer, const struct result *result);

/* edge_weight_parse reads a decimal number from 0 to 64 in steps of 1/256. */
bool edge_weight_parse(struct slice text, uint16_t *weight);
/* The rank of a member as answers spell it. */
const char *edge_rank_name(enum member_rank rank);

/* --- the handlers, by file */

/* edge_audit_routes.c */
edge_build edge_audit_list;
edge_render edge_audit_list_reply;
/* edge_backup.c */
bool edge_restore_refuse(struct edge_answer *answer, const struct result *result);
bool edge_snapshot_refuse(struct edge_answer *answer, const struct result *result);
edge_build edge_snapshot, edge_backup_page, edge_restore_page;
edge_finish edge_restore_body;
edge_render edge_snapshot_opened, edge_backup_reply, edge_restore_reply;
/* edge_batch.c: edge_batch_reply writes the result of one operation */
edge_build edge_batch;
edge_render edge_batch_reply;
/* edge_cluster.c */
edge_build edge_cluster_members, edge_cluster_ring, edge_cluster_overlay, edge_cluster_ready,
    edge_cluster_metrics, edge_cluster_drain, edge_cluster_forget;
edge_finish edge_cluster_join_body, edge_cluster_block_body;
/* edge_cluster_reply.c */
edge_render edge_self_reply, edge_members_reply, edge_rtt_reply, edge_member_reply, edge_ring_reply,
    edge_overlay_reply, edge_accepted_reply;
/* edge_crdt.c */
edge_build edge_crdt_get, edge_crdt_post, edge_crdt_delete;
edge_finish edge_crdt_post_body;
/* edge_crdt_reply.c */
edge_render edge_crdt_reply_read, edge_crdt_reply_write;
/* edge_debug.c */
edge_render edge_debug_keys_reply, edge_debug_clients_reply, edge_debug_gossip_reply;
/* edge_events.c */
edge_build edge_events;
edge_render edge_events_reply;
/* edge_fence.c */
edge_finish edge_guard_only;
/* edge_files.c */
edge_build edge_files_put, edge_files_get, edge_files_delete, edge_files_list;
edge_render edge_files_put_reply, edge_files_get_reply, edge_files_delete_reply,
    edge_files_list_reply;
/* edge_history.c */
edge_build edge_history_list, edge_purge;
edge_render edge_history_reply, edge_purge_reply;
/* edge_jobs.c */
#define EDGE_JOB_ID_SIZE (32 + NAME_SIZE_MAX)
/* Returns the job's kind followed by its peer, or for a move, by its namespace. */
const char *edge_job_id(const struct result_job *job, char id[EDGE_JOB_ID_SIZE]);
edge_build edge_named, edge_job_read, edge_job_cancel, edge_job_change, edge_weight;
edge_finish edge_job_change_body, edge_weight_body;
edge_render edge_erase_reply, edge_jobs_reply, edge_weight_reply;
/* edge_keys.c */
edge_build edge_keys;
edge_finish edge_invite_body;
edge_render edge_keys_reply, edge_invite_reply;
/* edge_kv.c */
edge_build edge_kv_get, edge_kv_put, edge_kv_delete, edge_kv_post, edge_kv_list, edge_kv_erase;
edge_finish edge_kv_body;
/* edge_kv_reply.c */
edge_render edge_kv_reply_read, edge_kv_reply_write;
/* edge_list.c */
edge_render edge_list_reply;
/* edge_lock.c */
edge_build edge_lock_acquire, edge_lock_renew, edge_lock_release, edge_lock_observe;
edge_finish edge_lock_acquire_body, edge_lock_renew_body;
edge_render edge_lock_acquire_reply, edge_lock_renew_reply, edge_lock_release_reply,
    edge_lock_observe_reply;
/* edge_mesh.c */
edge_build edge_mesh;
edge_render edge_mesh_reply;
/* edge_metrics.c */
edge_render edge_metrics_reply;
/* edge_openapi.c */
edge_render edge_openapi_reply;
/* edge_page.c */
edge_build edge_page_build, edge_page_alive, edge_page_problem, edge_page_reserved, edge_ui;
edge_render edge_page_live, edge_page_welcome, edge_page_version, edge_ui_reply, edge_page_problems,
    edge_page_problem_one, edge_page_allow;
/* edge_proxy.c */
edge_build edge_proxy_list, edge_proxy_put, edge_proxy_remove;
edge_finish edge_proxy_body;
edge_render edge_proxy_reply, edge_proxy_list_reply;
/* edge_redis.c */
edge_build edge_redis;
edge_finish edge_redis_body;
edge_render edge_redis_reply;
/* edge_ring.c */
edge_build edge_ring, edge_preview;
edge_render edge_ring_all_reply, edge_preview_reply;
/* edge_rollback.c */
edge_build edge_rollback;
edge_finish edge_rollback_body;
edge_render edge_rollback_reply;
/* edge_service.c */
edge_build edge_service_list, edge_service_put, edge_service_remove, edge_service_drain,
    edge_service_hold, edge_service_beat, edge_service_load;
edge_finish edge_service_body, edge_service_beat_body, edge_service_load_body, edge_service_no_body;
edge_render edge_service_list_reply, edge_load_reply, edge_service_reply;
/* edge_settings.c */
edge_build edge_settings_reload, edge_log_level;
edge_render edge_settings_reply, edge_settings_changed;
/* edge_sql.c */
edge_build edge_sql, edge_indexes, edge_index_change;
edge_finish edge_sql_body;
edge_render edge_sql_reply, edge_indexes_reply;
/* edge_survey.c: the state of a request for GET /v1/cluster */
struct edge_survey {
    struct flow flow;
    bool is_admin;
    bool is_partial;  /* not all scheduled jobs could be read */
    json_t *warnings; /* owned; those that the flow has found, or NULL without one */
    /* Private. */
    const struct edge *edge;
    json_t *namespaces; /* owned; the names of the strong ones */
    size_t listed;      /* how many of them have been read */
    uint8_t after[KEY_SIZE_MAX];
};
edge_build edge_survey;
/* edge_summary.c */
edge_render edge_summary_reply;
/* edge_warnings.c */
/* Adds a warning to a JSON array. `next` says what to do about it. Beyond the first few with the
 * same code, one warning stands for all others. */
void edge_warnings_add(json_t *warnings, const char *code, const char *next, const char *format,
                       ...) __attribute__((format(printf, 4, 5)));
/* Adds the warnings of a survey, and those that this peer knows without asking others. */
void edge_warnings_collect(json_t *warnings, const struct edge *edge,
                           const struct result_cluster *cluster, const struct edge_survey *survey);
/* edge_table.c */
edge_build edge_table_get, edge_table_watch;
edge_render edge_table_reply, edge_table_watch_reply;
/* edge_traces.c */
edge_render edge_traces_reply;
/* edge_txn.c */
edge_build edge_txn;
edge_finish edge_txn_body;
edge_render edge_txn_reply;
/* edge_txn_keys.c */
edge_build edge_txn_keys;
edge_finish edge_txn_keys_body;
edge_render edge_txn_keys_reply;
/* edge_watch.c */
edge_build edge_watch;
edge_render edge_watch_reply;

#endif
