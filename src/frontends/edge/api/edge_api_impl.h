/* edge_api_impl.h: what the files of api share: the table of routes, and what its rows name. */
#ifndef GOSSAMER_EDGE_API_IMPL_H
#define GOSSAMER_EDGE_API_IMPL_H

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

/* --- edge_files.c */
enum edge_verdict edge_files_put(struct edge_call *call);
enum edge_verdict edge_files_get(struct edge_call *call);
enum edge_verdict edge_files_delete(struct edge_call *call);
enum edge_verdict edge_files_list(struct edge_call *call);
void edge_files_put_reply(struct edge_answer *answer, const struct result *result);
void edge_files_get_reply(struct edge_answer *answer, const struct result *result);
void edge_files_delete_reply(struct edge_answer *answer, const struct result *result);
void edge_files_list_reply(struct edge_answer *answer, const struct result *result);

/* --- edge_history.c */
enum edge_verdict edge_history_list(struct edge_call *call);
void edge_history_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_purge(struct edge_call *call);
void edge_purge_reply(struct edge_answer *answer, const struct result *result);

/* --- edge_audit_routes.c */
enum edge_verdict edge_audit_list(struct edge_call *call);
void edge_audit_list_reply(struct edge_answer *answer, const struct result *result);

/* --- edge_rollback.c */
enum edge_verdict edge_rollback(struct edge_call *call);
enum edge_verdict edge_rollback_body(struct edge_call *call, struct slice text);
void edge_rollback_reply(struct edge_answer *answer, const struct result *result);
/* edge_rollback_describe adds the fields of a rollback to the document of its job. */
void edge_rollback_describe(json_t *job, const struct result_rollback *rollback);
/* edge_job_reply renders the one job of a result (edge_jobs.c). */
void edge_job_reply(struct edge_answer *answer, const struct result *result);

/* --- access keys for S3 (edge_tokens.c) */
enum edge_verdict edge_s3_key(struct edge_call *call);
enum edge_verdict edge_s3_key_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_s3_keys(struct edge_call *call);
void edge_s3_key_reply(struct edge_answer *answer, const struct result *result);
void edge_s3_keys_reply(struct edge_answer *answer, const struct result *result);

/* --- edge_sql.c */
enum edge_verdict edge_sql(struct edge_call *call);
enum edge_verdict edge_sql_body(struct edge_call *call, struct slice body);
void edge_sql_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_indexes(struct edge_call *call);
enum edge_verdict edge_index_change(struct edge_call *call);
void edge_indexes_reply(struct edge_answer *answer, const struct result *result);

/* --- edge_txn.c, edge_table.c */
enum edge_verdict edge_txn(struct edge_call *call);
enum edge_verdict edge_txn_body(struct edge_call *call, struct slice body);
void edge_txn_reply(struct edge_answer *answer, const struct result *result);
/* --- edge_txn_keys.c */
enum edge_verdict edge_txn_keys(struct edge_call *call);
enum edge_verdict edge_txn_keys_body(struct edge_call *call, struct slice body);
void edge_txn_keys_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_table_get(struct edge_call *call);
void edge_table_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_table_watch(struct edge_call *call);
void edge_table_watch_reply(struct edge_answer *answer, const struct result *result);

/* --- edge_batch.c */
/* edge_batch_reply writes the result of one operation. */
void edge_batch_reply(struct edge_answer *answer, const struct result *result);

/* --- handlers: one build (and finish) and one reply per route */
enum edge_verdict edge_kv_get(struct edge_call *call);
enum edge_verdict edge_kv_put(struct edge_call *call);
enum edge_verdict edge_kv_delete(struct edge_call *call);
enum edge_verdict edge_kv_post(struct edge_call *call);
enum edge_verdict edge_kv_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_kv_list(struct edge_call *call);
enum edge_verdict edge_kv_erase(struct edge_call *call);
void edge_erase_reply(struct edge_answer *answer, const struct result *result);
void edge_kv_reply_read(struct edge_answer *answer, const struct result *result);
void edge_kv_reply_write(struct edge_answer *answer, const struct result *result);
/* edge_kv_kind, edge_kv_target, edge_kv_context: what all requests for one key share; false:
 * call->fault. */
void edge_kv_kind(struct edge_call *call, enum op_kind kind);
bool edge_kv_target(struct edge_call *call);
bool edge_kv_context(struct edge_call *call);
/* edge_kv_common reads the parameters consistency and timeout. */
bool edge_kv_common(struct edge_call *call);
/* edge_batch takes many operations in one request. */
enum edge_verdict edge_batch(struct edge_call *call);
/* edge_watch makes a stream of changes. */
enum edge_verdict edge_watch(struct edge_call *call);
void edge_watch_reply(struct edge_answer *answer, const struct result *result);
/* edge_fence_parse reads the parameter `fence`, after all others; false: call->fault.
 * edge_guard_write ends a `finish`, and starts a flow if the write has a fence or a date.
 * edge_guard_only is a `finish` that does nothing else. edge_fence_refuses renders the error of a
 * write that was fenced off, or returns false. */
bool edge_fence_parse(struct edge_call *call);
enum edge_verdict edge_guard_write(struct edge_call *call, enum edge_verdict verdict);
enum edge_verdict edge_guard_only(struct edge_call *call, struct slice body);
bool edge_fence_refuses(struct edge_answer *answer);
enum edge_verdict edge_crdt_get(struct edge_call *call);
enum edge_verdict edge_crdt_post(struct edge_call *call);
enum edge_verdict edge_crdt_post_body(struct edge_call *call, struct slice body);
/* edge_redis.c */
enum edge_verdict edge_redis(struct edge_call *call);
enum edge_verdict edge_redis_body(struct edge_call *call, struct slice body);
void edge_redis_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_crdt_delete(struct edge_call *call);
void edge_crdt_reply_read(struct edge_answer *answer, const struct result *result);
void edge_crdt_reply_write(struct edge_answer *answer, const struct result *result);
/* edge_crdt_mismatch refuses a request for a key that holds another type. */
void edge_crdt_mismatch(struct edge_answer *answer, const struct result *result);
void edge_list_reply(struct edge_answer *answer, const struct result *result);

enum edge_verdict edge_cluster_members(struct edge_call *call);
enum edge_verdict edge_cluster_ring(struct edge_call *call);
enum edge_verdict edge_cluster_overlay(struct edge_call *call);
enum edge_verdict edge_cluster_ready(struct edge_call *call);
enum edge_verdict edge_cluster_metrics(struct edge_call *call);
enum edge_verdict edge_cluster_drain(struct edge_call *call);
enum edge_verdict edge_cluster_forget(struct edge_call *call);
enum edge_verdict edge_cluster_join_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_cluster_block_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_named(struct edge_call *call);
enum edge_verdict edge_mesh(struct edge_call *call);
enum edge_verdict edge_job_cancel(struct edge_call *call);
enum edge_verdict edge_job_change(struct edge_call *call);
enum edge_verdict edge_job_change_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_events(struct edge_call *call);
void edge_events_reply(struct edge_answer *answer, const struct result *result);
void edge_debug_keys_reply(struct edge_answer *answer, const struct result *result);
void edge_traces_reply(struct edge_answer *answer, const struct result *result);
void edge_debug_clients_reply(struct edge_answer *answer, const struct result *result);
void edge_debug_gossip_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_ring(struct edge_call *call);
void edge_ring_all_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_preview(struct edge_call *call);
void edge_preview_reply(struct edge_answer *answer, const struct result *result);
/* edge_weight_parse reads a decimal number from 0 to 64 in steps of 1/256. */
bool edge_weight_parse(struct slice text, uint16_t *weight);
enum edge_verdict edge_weight(struct edge_call *call);
enum edge_verdict edge_keys(struct edge_call *call);
enum edge_verdict edge_invite_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_tokens_list(struct edge_call *call);
enum edge_verdict edge_tokens_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_tokens_revoke(struct edge_call *call);
void edge_tokens_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_weight_body(struct edge_call *call, struct slice body);
void edge_jobs_reply(struct edge_answer *answer, const struct result *result);
void edge_mesh_reply(struct edge_answer *answer, const struct result *result);
/* The rank of a member as answers spell it. */
const char *edge_rank_name(enum member_rank rank);
void edge_keys_reply(struct edge_answer *answer, const struct result *result);
void edge_invite_reply(struct edge_answer *answer, const struct result *result);
void edge_weight_reply(struct edge_answer *answer, const struct result *result);
void edge_self_reply(struct edge_answer *answer, const struct result *result);
void edge_members_reply(struct edge_answer *answer, const struct result *result);
void edge_rtt_reply(struct edge_answer *answer, const struct result *result);
void edge_member_reply(struct edge_answer *answer, const struct result *result);
void edge_summary_reply(struct edge_answer *answer, const struct result *result);
void edge_ring_reply(struct edge_answer *answer, const struct result *result);
void edge_overlay_reply(struct edge_answer *answer, const struct result *result);
void edge_ready_reply(struct edge_answer *answer, const struct result *result);
void edge_metrics_reply(struct edge_answer *answer, const struct result *result);
void edge_accepted_reply(struct edge_answer *answer, const struct result *result);

enum edge_verdict edge_snapshot(struct edge_call *call);
bool edge_restore_refuse(struct edge_answer *answer, const struct result *result);
bool edge_snapshot_refuse(struct edge_answer *answer, const struct result *result);
void edge_snapshot_opened(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_backup_page(struct edge_call *call);
enum edge_verdict edge_restore_page(struct edge_call *call);
enum edge_verdict edge_restore_body(struct edge_call *call, struct slice body);
void edge_backup_reply(struct edge_answer *answer, const struct result *result);
void edge_restore_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_space_list(struct edge_call *call);
enum edge_verdict edge_space_name(struct edge_call *call);
enum edge_verdict edge_space_put(struct edge_call *call);
enum edge_verdict edge_space_body(struct edge_call *call, struct slice body);
/* edge_space_policy reads the name of a balancing policy; 0: there is none of this name. */
uint8_t edge_space_policy(struct slice name);
void edge_space_reply(struct edge_answer *answer, const struct result *result);
void edge_space_list_reply(struct edge_answer *answer, const struct result *result);
bool edge_space_refuse(struct edge_answer *answer, const struct result *result);

enum edge_verdict edge_service_list(struct edge_call *call);
enum edge_verdict edge_service_put(struct edge_call *call);
enum edge_verdict edge_service_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_service_remove(struct edge_call *call);
enum edge_verdict edge_service_drain(struct edge_call *call);
enum edge_verdict edge_service_hold(struct edge_call *call);
enum edge_verdict edge_service_beat(struct edge_call *call);
enum edge_verdict edge_service_beat_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_service_load(struct edge_call *call);
enum edge_verdict edge_service_load_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_service_no_body(struct edge_call *call, struct slice body);
void edge_service_list_reply(struct edge_answer *answer, const struct result *result);
void edge_load_reply(struct edge_answer *answer, const struct result *result);
void edge_service_reply(struct edge_answer *answer, const struct result *result);

enum edge_verdict edge_lock_acquire(struct edge_call *call);
enum edge_verdict edge_lock_acquire_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_lock_renew(struct edge_call *call);
enum edge_verdict edge_lock_renew_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_lock_release(struct edge_call *call);
enum edge_verdict edge_lock_observe(struct edge_call *call);
void edge_lock_acquire_reply(struct edge_answer *answer, const struct result *result);
void edge_lock_renew_reply(struct edge_answer *answer, const struct result *result);
void edge_lock_release_reply(struct edge_answer *answer, const struct result *result);
void edge_lock_observe_reply(struct edge_answer *answer, const struct result *result);

enum edge_verdict edge_proxy_list(struct edge_call *call);
enum edge_verdict edge_proxy_put(struct edge_call *call);
enum edge_verdict edge_proxy_body(struct edge_call *call, struct slice body);
enum edge_verdict edge_proxy_remove(struct edge_call *call);
void edge_proxy_reply(struct edge_answer *answer, const struct result *result);
void edge_proxy_list_reply(struct edge_answer *answer, const struct result *result);

enum edge_verdict edge_page_build(struct edge_call *call);
enum edge_verdict edge_page_alive(struct edge_call *call);
enum edge_verdict edge_page_problem(struct edge_call *call);
enum edge_verdict edge_page_reserved(struct edge_call *call);
void edge_settings_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_settings_reload(struct edge_call *call);
enum edge_verdict edge_log_level(struct edge_call *call);
void edge_settings_changed(struct edge_answer *answer, const struct result *result);
void edge_page_live(struct edge_answer *answer, const struct result *result);
void edge_page_welcome(struct edge_answer *answer, const struct result *result);
void edge_page_version(struct edge_answer *answer, const struct result *result);
void edge_openapi_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict edge_ui(struct edge_call *call);
void edge_ui_reply(struct edge_answer *answer, const struct result *result);
void edge_page_problems(struct edge_answer *answer, const struct result *result);
void edge_page_problem_one(struct edge_answer *answer, const struct result *result);
void edge_page_allow(struct edge_answer *answer, const struct result *result);

#endif
