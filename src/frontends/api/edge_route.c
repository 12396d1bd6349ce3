/* edge_route.c: the route table. What is not in it does not exist; what is in it says who may use
 * it on the same row that runs, so a permission cannot be checked on one path and used on another.
 */
#include "edge_api_impl.h"

#define DEADLINE_TIMEOUT_MS 2000u
#define DEADLINE_BYTES_PER_MS 1024u
#define KV_READ "consistency timeout siblings sibling wait at version timing"
#define TXN_BODY_MAX (1u << 20)
#define KV_LATER "type"
#define KV_WRITE "consistency timeout sloppy return ttl timing"
#define CRDT_READ "consistency timeout member field start_after next limit at timing"
#define CRDT_WRITE                                                                                 \
    "consistency timeout sloppy return ttl add add_member remove_member set type timing"
#define KV_LIST "prefix delimiter start_after next limit values at consistency timeout timing"
#define GET_HEAD ((unsigned)EDGE_GET | EDGE_HEAD)
#define ANY_METHOD                                                                                 \
    ((unsigned)EDGE_GET | EDGE_HEAD | EDGE_PUT | EDGE_POST | EDGE_DELETE | EDGE_PATCH)

/* pattern, methods, scope, local only, body, parameters, later ones, kind, build, finish, refuse,
 * reply, summary, example */
static const struct edge_route EDGE_ROUTES[] = {
    {"/v1/kv/{ns}/{key...}", GET_HEAD, SCOPE_READ, false, 0, KV_READ, KV_LATER, 0, edge_kv_get,
     NULL, NULL, edge_kv_reply_read, "Read the value of a key",
     "200 /v1/kv/app/greeting?consistency=quorum"},
    {"/v1/kv/{ns}/{key...}", EDGE_PUT, SCOPE_WRITE, false, 0, KV_WRITE " fence headers expires",
     KV_LATER, 0, edge_kv_put, edge_kv_body, NULL, edge_kv_reply_write,
     "Store the body as the value of a key", "201,204,200 /v1/kv/app/greeting?ttl=1h hello"},
    {"/v1/kv/{ns}/{key...}", EDGE_DELETE, SCOPE_WRITE, false, 0,
     "consistency timeout sloppy type timing fence", "", 0, edge_kv_delete, edge_guard_only, NULL,
     edge_kv_reply_write, "Delete a key of any type", "204 /v1/kv/app/greeting"},
    {"/v1/crdt/{ns}/{key...}", GET_HEAD, SCOPE_READ, false, 0, CRDT_READ, "", 0, edge_crdt_get,
     NULL, NULL, edge_crdt_reply_read, "Read a CRDT", "200 /v1/crdt/app/hits"},
    {"/v1/crdt/{ns}/{key...}", EDGE_POST, SCOPE_WRITE, false, 0, CRDT_WRITE " fence", "", 0,
     edge_crdt_post, edge_crdt_post_body, NULL, edge_crdt_reply_write,
     "Update a counter, flag, register, set, map or HyperLogLog",
     "204,200 /v1/crdt/app/hits {\"counter\":{\"add\":1}}"},
    {"/v1/crdt/{ns}/{key...}", EDGE_DELETE, SCOPE_WRITE, false, 0,
     "consistency timeout sloppy type timing", "", 0, edge_crdt_delete, NULL, NULL,
     edge_crdt_reply_write, "Delete a CRDT; concurrent updates survive", "204 /v1/crdt/app/hits"},
    {"/v1/redis/{ns}/{key...}", GET_HEAD, SCOPE_READ, false, 0, "do timeout timing", "", 0,
     edge_redis, NULL, NULL, edge_redis_reply, "Run read-only Redis commands on one key",
     "200 /v1/redis/strong/jobs?do=[[\"LLEN\"]]"},
    {"/v1/redis/{ns}/{key...}", EDGE_POST, SCOPE_WRITE, false, VALUE_SIZE_MAX, "timeout timing", "",
     0, edge_redis, edge_redis_body, NULL, edge_redis_reply,
     "Run Redis commands on one key atomically",
     "200 /v1/redis/strong/jobs {\"do\":[[\"RPUSH\",\"a\",\"b\"],[\"LLEN\"]]}"},
    {"/v1/kv/{ns}", GET_HEAD, SCOPE_READ, false, 0, KV_LIST, "", OP_LIST, edge_kv_list, NULL,
     edge_answer_failure, edge_list_reply, "List keys in byte order",
     "200 /v1/kv/app?prefix=img/&delimiter=/&limit=100&values=true"},
    {"/v1/kv/{ns}", EDGE_POST, SCOPE_WRITE, false, 0, KV_WRITE, KV_LATER, 0, edge_kv_post,
     edge_kv_body, NULL, edge_kv_reply_write, "Store the body under a generated key",
     "201 /v1/kv/app hello"},
    {"/v1/kv/{ns}", EDGE_DELETE, SCOPE_WRITE, false, 0, "prefix confirm await consistency timeout",
     "", OP_ERASE, edge_kv_erase, NULL, NULL, edge_erase_reply,
     "Start a job that deletes all keys with a prefix",
     "202,200 /v1/kv/brief?prefix=img/&confirm=brief"},
    {"/v1/history/{ns}/{key...}", GET_HEAD, SCOPE_READ, false, 0, "next limit timeout timing", "",
     OP_VERSIONS, edge_history_list, NULL, edge_answer_failure, edge_history_reply,
     "List the versions of a key, newest first", "200 /v1/history/app/greeting?limit=10"},
    {"/v1/history/{ns}/{key...}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "", "", OP_PURGE, edge_purge,
     NULL, NULL, edge_purge_reply, "Erase a key together with all its versions",
     "200 /v1/history/app/greeting"},
    {"/v1/files/{bucket}/{path...}", GET_HEAD, SCOPE_READ, false, 0, "at version", "", 0,
     edge_files_get, NULL, NULL, edge_files_get_reply, "Download a file",
     "200,206 /v1/files/strong/notes/a.txt"},
    {"/v1/files/{bucket}/{path...}", EDGE_PUT, SCOPE_WRITE, false, 0, "", "", 0, edge_files_put,
     NULL, NULL, edge_files_put_reply, "Upload a file of any size",
     "201,200 /v1/files/strong/notes/a.txt hello"},
    {"/v1/files/{bucket}/{path...}", EDGE_DELETE, SCOPE_WRITE, false, 0, "", "", 0,
     edge_files_delete, NULL, NULL, edge_files_delete_reply, "Delete a file",
     "204 /v1/files/strong/notes/a.txt"},
    {"/v1/files/{bucket}", GET_HEAD, SCOPE_READ, false, 0, "at prefix delimiter start_after limit",
     "", 0, edge_files_list, NULL, NULL, edge_files_list_reply,
     "List the files of a bucket in byte order",
     "200 /v1/files/strong?prefix=notes/&delimiter=/&limit=100"},
    {"/v1/rollback/{ns}", EDGE_POST, SCOPE_WRITE, false, EDGE_JSON_SIZE_MAX, "", "", OP_ROLLBACK,
     edge_rollback, edge_rollback_body, NULL, edge_rollback_reply,
     "Roll keys back to an earlier time", NULL},
    {"/v1/watch/{ns}", EDGE_GET, SCOPE_READ, false, 0, "every prefix since values", "", OP_WATCH,
     edge_watch, NULL, edge_answer_failure, edge_watch_reply, "Stream changes to keys", NULL},
    {"/v1/locks/{ns}/{name...}", EDGE_POST, SCOPE_WRITE, false, 0, "ttl wait limit keep timeout",
     "", 0, edge_lock_acquire, edge_lock_acquire_body, NULL, edge_lock_acquire_reply,
     "Acquire a lock; the request body is a note that describes the holder",
     "201 /v1/locks/strong/migration?ttl=10s&limit=1 host-7"},
    {"/v1/locks/{ns}/{name...}", EDGE_PUT, SCOPE_WRITE, false, 0, "token ttl timeout", "", 0,
     edge_lock_renew, edge_lock_renew_body, NULL, edge_lock_renew_reply,
     "Renew a lock; a request body replaces the note about the holder", NULL},
    {"/v1/locks/{ns}/{name...}", EDGE_DELETE, SCOPE_WRITE, false, 0, "token timeout", "", 0,
     edge_lock_release, NULL, NULL, edge_lock_release_reply, "Release a lock",
     "204 /v1/locks/strong/migration?token=7"},
    {"/v1/locks/{ns}/{name...}", GET_HEAD, SCOPE_READ, false, 0, "wait timeout", "", 0,
     edge_lock_observe, NULL, NULL, edge_lock_observe_reply,
     "List the holders and waiters of a lock", "200 /v1/locks/strong/migration"},
    {"/v1/watch/{ns}/{table...}", EDGE_GET, SCOPE_READ, false, 0, "every prefix since", "", 0,
     edge_table_watch, NULL, NULL, edge_table_watch_reply,
     "Stream every change to a table, in order", NULL},
    {"/v1/txn/{ns}/{table...}", GET_HEAD, SCOPE_READ, false, 0, "prefix at version timeout timing",
     "", 0, edge_table_get, NULL, edge_answer_failure, edge_table_reply,
     "Read the entries of a table", NULL},
    {"/v1/txn/{ns}/{table...}", EDGE_POST, SCOPE_WRITE, false, TXN_BODY_MAX, "timeout timing", "",
     0, edge_txn, edge_txn_body, NULL, edge_txn_reply, "Run a transaction on one table", NULL},
    {"/v1/txn/{ns}", EDGE_POST, SCOPE_WRITE, false, TXN_BODY_MAX, "timeout timing", "", 0,
     edge_txn_keys, edge_txn_keys_body, NULL, edge_txn_keys_reply,
     "Run a transaction on several keys and tables", NULL},
    {"/v1/batch", EDGE_POST, SCOPE_READ, false, BATCH_SIZE_MAX, "consistency timeout sloppy timing",
     "", 0, edge_batch, NULL, NULL, edge_batch_reply, "Run up to 1,000 independent operations",
     "200 /v1/batch "
     "{\"ops\":[{\"op\":\"put\",\"ns\":\"app\",\"key\":\"a\",\"data\":\"x\"},{\"op\":\"get\","
     "\"ns\":\"app\",\"key\":\"b\"}]}"},
    {"/v1/sql", EDGE_POST, SCOPE_READ, false, SQL_BODY_MAX, "timeout partial split at", "", 0,
     edge_sql, edge_sql_body, NULL, edge_sql_reply, "Run an SQL query or a MapReduce",
     "200 /v1/sql {\"sql\":\"SELECT ? + 1 AS n\",\"params\":[1]}"},
    {"/v1/indexes", GET_HEAD, SCOPE_READ, false, 0, "", "", 0, edge_indexes, NULL, NULL,
     edge_indexes_reply, "List the secondary indexes and their progress", "200 /v1/indexes"},
    {"/v1/indexes/{ns}/{field}", EDGE_PUT, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "", "", 0,
     edge_index_change, NULL, NULL, edge_indexes_reply, "Build an index on a field",
     "202 /v1/indexes/app/city"},
    {"/v1/indexes/{ns}/{field}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "", "", 0, edge_index_change,
     NULL, NULL, edge_indexes_reply, "Drop an index", "200 /v1/indexes/app/city"},
    {"/livez", GET_HEAD, SCOPE_NONE, false, 0, "verbose exclude", "", 0, edge_page_alive, NULL,
     NULL, edge_page_live, "Check that the process is running", "200 /livez"},
    {"/readyz", GET_HEAD, SCOPE_NONE, false, 0, "verbose exclude", "", OP_READY, edge_cluster_ready,
     NULL, NULL, edge_ready_reply, "Check that the peer is ready to serve",
     "200 /readyz?verbose=true"},
    {"/metrics", GET_HEAD, SCOPE_METRICS, false, 0, "", "", OP_METRICS, edge_cluster_metrics, NULL,
     edge_answer_failure, edge_metrics_reply, "Export metrics for Prometheus", "200 /metrics"},
    {"/version", GET_HEAD, SCOPE_NONE, false, 0, "", "", 0, edge_page_build, NULL, NULL,
     edge_page_version, "Show the software version", "200 /version"},
    {"/", GET_HEAD, SCOPE_NONE, false, 0, "", "", 0, edge_page_build, NULL, NULL, edge_page_welcome,
     "Show a short introduction", "200 /"},
    {"/ui{file...}", GET_HEAD, SCOPE_NONE, false, 0, "", "", 0, edge_ui, NULL, NULL, edge_ui_reply,
     "Serve the web UI", "200 /ui/"},
    {"/problems", GET_HEAD, SCOPE_NONE, false, 0, "", "", 0, edge_page_build, NULL, NULL,
     edge_page_problems, "List the kinds of errors", "200 /problems"},
    {"/problems/{slug}", GET_HEAD, SCOPE_NONE, false, 0, "", "", 0, edge_page_problem, NULL, NULL,
     edge_page_problem_one, "Explain one kind of error", "200 /problems/quorum-timeout"},
    {"/openapi.json", GET_HEAD, SCOPE_NONE, false, 0, "", "", 0, edge_page_build, NULL, NULL,
     edge_openapi_reply, "Describe this API in OpenAPI 3.1", "200 /openapi.json"},
    {"/v1/self", GET_HEAD, SCOPE_READ, false, 0, "", "", OP_SELF, NULL, NULL, edge_answer_failure,
     edge_self_reply, "Show this peer's identity and state", "200 /v1/self"},
    {"/v1/self/block", EDGE_PUT, SCOPE_ADMIN, true, EDGE_JSON_SIZE_MAX, "", "", OP_BLOCK, NULL,
     edge_cluster_block_body, NULL, edge_accepted_reply, "Block mesh traffic with the given peers",
     "204 /v1/self/block {\"peers\":[]}"},
    {"/v1/self/block", EDGE_DELETE, SCOPE_ADMIN, true, EDGE_JSON_SIZE_MAX, "", "", OP_BLOCK, NULL,
     NULL, NULL, edge_accepted_reply, "Unblock all mesh traffic", "204 /v1/self/block"},
    {"/v1/self/drain", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "disconnect", "",
     OP_DRAIN, edge_cluster_drain, NULL, NULL, edge_accepted_reply,
     "Drain this peer, so that other peers handle requests", NULL},
    {"/v1/self/drain", EDGE_DELETE, SCOPE_ADMIN, false, 0, "", "", OP_DRAIN, NULL, NULL, NULL,
     edge_accepted_reply, "Stop draining this peer", "204 /v1/self/drain"},
    {"/v1/self/rejoin", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "", "", OP_REJOIN, NULL,
     NULL, NULL, edge_accepted_reply, "Discard the member list and join again", NULL},
    {"/v1/cluster/leave", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "", "", OP_LEAVE, NULL,
     NULL, NULL, edge_accepted_reply, "Hand over this peer's data, then stop it", NULL},
    {"/v1/cluster/join", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "", "", OP_JOIN, NULL,
     edge_cluster_join_body, NULL, edge_accepted_reply,
     "Join a cluster through seeds or an invitation", NULL},
    {"/v1/cluster/invite", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "", "", OP_INVITE,
     NULL, edge_invite_body, edge_answer_failure, edge_invite_reply,
     "Create an invitation for new peers", "201 /v1/cluster/invite {\"ttl\":\"1h\",\"uses\":1}"},
    {"/v1/cluster/keys", GET_HEAD, SCOPE_ADMIN, false, 0, "", "", OP_KEYS, edge_keys, NULL, NULL,
     edge_keys_reply, "List the cluster's encryption keys and the peers that have them",
     "200 /v1/cluster/keys"},
    {"/v1/cluster/keys", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "", "", OP_KEYS,
     edge_keys, NULL, NULL, edge_keys_reply, "Generate and install a new cluster encryption key",
     NULL},
    {"/v1/cluster/keys/{id}/use", EDGE_PUT, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "force", "",
     OP_KEYS, edge_keys, NULL, NULL, edge_keys_reply, "Start encrypting with a cluster key", NULL},
    {"/v1/cluster/keys/{id}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "force", "", OP_KEYS, edge_keys,
     NULL, NULL, edge_keys_reply, "Remove a cluster key", NULL},
    {"/v1/apps", GET_HEAD, SCOPE_ADMIN, false, 0, "sizes", "", OP_SPACE_LIST, edge_apps_list, NULL,
     edge_space_refuse, edge_apps_reply, "List the applications", "200 /v1/apps"},
    {"/v1/apps/{name}", GET_HEAD, SCOPE_ADMIN, false, 0, "", "", OP_SPACE_LIST, edge_apps_list,
     NULL, edge_space_refuse, edge_apps_reply, "Show the usage and the tokens of an application",
     NULL},
    {"/v1/apps/{name}", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "address", "", 0,
     edge_app_add, edge_app_add_body, NULL, edge_app_changed,
     "Create an application; its environment is shown once", NULL},
    {"/v1/apps/{name}/rotate", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "address finish",
     "", 0, edge_app_rotate, NULL, NULL, edge_app_changed,
     "Give an application new credentials, or revoke its older ones", NULL},
    {"/v1/apps/{name}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "confirm", "", 0, edge_app_remove, NULL,
     NULL, edge_app_changed, "Delete an application with all its data", NULL},
    {"/v1/tokens", GET_HEAD, SCOPE_ADMIN, false, 0, "secrets", "", OP_TOKENS, edge_tokens_list,
     NULL, NULL, edge_tokens_reply, "List API tokens, without their secrets", "200 /v1/tokens"},
    {"/v1/tokens", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "", "", OP_TOKENS, NULL,
     edge_tokens_body, NULL, edge_tokens_reply, "Create an API token; its secret is shown once",
     NULL},
    {"/v1/tokens", EDGE_DELETE, SCOPE_ADMIN, false, 0, "confirm", "", OP_TOKENS, edge_tokens_off,
     NULL, NULL, edge_tokens_reply, "Revoke the last token, and switch authentication off", NULL},
    {"/v1/tokens/{id}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "", "", OP_TOKENS, edge_tokens_revoke,
     NULL, NULL, edge_tokens_reply, "Revoke an API token", NULL},
    {"/v1/audit", GET_HEAD, SCOPE_ADMIN, false, 0, "since next limit consistency timeout", "",
     OP_LIST, edge_audit_list, NULL, edge_answer_failure, edge_audit_list_reply,
     "Read the audit log, oldest entry first", "200 /v1/audit?since=24h"},
    {"/v1/s3/keys", GET_HEAD, SCOPE_ADMIN, false, 0, "secrets", "", 0, edge_s3_keys, NULL,
     edge_answer_failure, edge_s3_keys_reply, "List the access keys for S3, without their secrets",
     "200 /v1/s3/keys"},
    {"/v1/s3/keys/{id}", EDGE_PUT, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "", "", 0, edge_s3_key,
     edge_s3_key_body, NULL, edge_s3_key_reply, "Create an access key for S3",
     "201 /v1/s3/keys/GKEXAMPLE {\"name\":\"app\",\"secret_access_key\":\"0123456789abcdef\"}"},
    {"/v1/s3/keys/{id}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "", "", 0, edge_s3_key, NULL, NULL,
     edge_s3_key_reply, "Revoke an access key for S3", "204 /v1/s3/keys/GKEXAMPLE"},
    {"/v1/s3/buckets/{ns}/policy", GET_HEAD, SCOPE_ADMIN, false, 0, "", "", 0, edge_s3_policy, NULL,
     NULL, edge_s3_policy_reply, "Show what anyone may read in a bucket",
     "200 /v1/s3/buckets/strong/policy"},
    {"/v1/s3/buckets/{ns}/policy", EDGE_PUT, SCOPE_ADMIN, false, POLICY_SIZE_MAX, "", "", 0,
     edge_s3_policy, edge_s3_policy_body, NULL, edge_s3_policy_reply,
     "Set what anyone may read in a bucket",
     "204 /v1/s3/buckets/strong/policy {\"Statement\":[{\"Effect\":\"Allow\",\"Principal\":\"*\","
     "\"Action\":\"s3:GetObject\",\"Resource\":\"arn:aws:s3:::strong/img/*\"}]}"},
    {"/v1/s3/buckets/{ns}/policy", EDGE_DELETE, SCOPE_ADMIN, false, 0, "", "", 0, edge_s3_policy,
     NULL, NULL, edge_s3_policy_reply, "Make a bucket private", "204 /v1/s3/buckets/strong/policy"},
    {"/v1/s3/buckets/{ns}/lock", EDGE_PUT, SCOPE_ADMIN, false, 0, "", "", 0, edge_s3_lock, NULL,
     NULL, edge_s3_lock_reply, "Enable versioning and Object Lock in a bucket, for good", NULL},
    {"/v1/members", GET_HEAD, SCOPE_READ, false, 0, "state zone tag.", "", OP_MEMBERS,
     edge_cluster_members, NULL, edge_answer_failure, edge_members_reply,
     "List the members, or stream their changes", "200 /v1/members?state=alive"},
    {"/v1/members/{peer}", GET_HEAD, SCOPE_READ, false, 0, "", "", OP_MEMBERS, edge_named, NULL,
     edge_answer_failure, edge_member_reply, "Show one member", "200 /v1/members/peer-1"},
    {"/v1/members/{peer}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "confirm revoke force", "",
     OP_FORGET, edge_cluster_forget, NULL, NULL, edge_accepted_reply,
     "Remove a dead peer, or ban any peer with `revoke=true`", NULL},
    {"/v1/members/{peer}/weight", EDGE_PUT, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "", "",
     OP_WEIGHT, edge_weight, edge_weight_body, NULL, edge_weight_reply,
     "Change a peer's share of the data", "202 /v1/members/peer-1/weight {\"weight\":1}"},
    {"/v1/rtt", GET_HEAD, SCOPE_READ, false, 0, "", "", OP_MEMBERS, NULL, NULL, edge_answer_failure,
     edge_rtt_reply, "Show round-trip times to the other peers", "200 /v1/rtt"},
    {"/v1/jobs", GET_HEAD, SCOPE_READ, false, 0, "", "", OP_JOBS, edge_named, NULL, NULL,
     edge_jobs_reply, "List data transfers and bulk deletes", "200 /v1/jobs"},
    {"/v1/jobs/{id}", GET_HEAD, SCOPE_READ, false, 0, "prefix", "", OP_JOBS, edge_job_read, NULL,
     NULL, edge_jobs_reply, "Show the progress of one job", NULL},
    {"/v1/jobs/{id}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "prefix", "", OP_JOBS, edge_job_cancel,
     NULL, NULL, edge_jobs_reply, "Cancel a bulk delete, a rollback or a change of replicas", NULL},
    {"/v1/jobs/{id}", EDGE_PATCH, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "prefix", "", OP_JOBS,
     edge_job_change, edge_job_change_body, NULL, edge_jobs_reply, "Pause or resume a job", NULL},
    {"/v1/mesh", GET_HEAD, SCOPE_READ, false, 0, "since", "", OP_MESH, edge_mesh, NULL,
     edge_answer_failure, edge_mesh_reply, "Show the state and traffic of all peers",
     "200 /v1/mesh?since=0"},
    {"/v1/cluster", GET_HEAD, SCOPE_READ, false, 0, "check", "", OP_CLUSTER, edge_survey, NULL,
     edge_answer_failure, edge_summary_reply, "Show the health of the cluster", "200 /v1/cluster"},
    {"/v1/events", GET_HEAD, SCOPE_READ, false, 0, "topics", "", OP_EVENTS, edge_events, NULL,
     edge_answer_failure, edge_events_reply, "List or stream this peer's events",
     "200 /v1/events?topics=members,ring"},
    {"/v1/ring", GET_HEAD, SCOPE_READ, false, 0, "ns", "", OP_RING, edge_ring, NULL,
     edge_answer_failure, edge_ring_all_reply, "Show how partitions are distributed over peers",
     "200 /v1/ring"},
    {"/v1/ring/lookup", GET_HEAD, SCOPE_READ, false, 0, "ns key verify timeout", "", OP_LOOKUP,
     edge_cluster_ring, NULL, edge_answer_failure, edge_ring_reply, "List the owners of a key",
     "200 /v1/ring/lookup?ns=app&key=greeting"},
    {"/v1/ring/preview", GET_HEAD, SCOPE_READ, false, 0, "add remove weight", "", OP_PREVIEW,
     edge_preview, NULL, NULL, edge_preview_reply,
     "Preview the data that a membership change would move", "200 /v1/ring/preview?add=1"},
    {"/v1/overlay/lookup", GET_HEAD, SCOPE_READ, false, 0, "ns key id timeout", "", OP_OVERLAY,
     edge_cluster_overlay, NULL, NULL, edge_overlay_reply, "Trace a Kademlia lookup of a key",
     "200 /v1/overlay/lookup?ns=app&key=greeting"},
    {"/v1/snapshots/{id}", EDGE_PUT, SCOPE_ADMIN, false, 0, "", "", OP_SNAPSHOT, edge_snapshot,
     NULL, edge_snapshot_refuse, edge_snapshot_opened, "Open a snapshot for a backup",
     "200 /v1/snapshots/5be1f0a790c4d2e8"},
    {"/v1/snapshots/{id}", EDGE_POST, SCOPE_ADMIN, false, 0, "", "", OP_SNAPSHOT, edge_snapshot,
     NULL, edge_snapshot_refuse, edge_answer_no_content, "Keep a snapshot for two more minutes",
     NULL},
    {"/v1/snapshots/{id}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "", "", OP_SNAPSHOT, edge_snapshot,
     NULL, edge_snapshot_refuse, edge_answer_no_content, "Close a snapshot",
     "204 /v1/snapshots/5be1f0a790c4d2e8"},
    {"/v1/backup", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX,
     "ns after partition row degraded snapshot timeout", "", OP_SCAN, edge_backup_page, NULL, NULL,
     edge_backup_reply, "Export one page of a backup", "200 /v1/backup?ns=app"},
    {"/v1/restore", EDGE_POST, SCOPE_ADMIN, false, RESTORE_BODY_MAX, "replace same_cluster timeout",
     "", OP_RESTORE, edge_restore_page, edge_restore_body, edge_restore_refuse, edge_restore_reply,
     "Restore one page of a backup", NULL},
    {"/v1/backups", GET_HEAD, SCOPE_ADMIN, false, 0, "secrets", "", OP_BACKUPS, edge_backups_get,
     NULL, NULL, edge_backups_reply, "Show the plan for daily backups, and their state",
     "200 /v1/backups"},
    {"/v1/backups/{record}", EDGE_PUT, SCOPE_ADMIN, false, BACKUP_RECORD_MAX, "", "", OP_BACKUPS,
     edge_backups_put, edge_backups_body, NULL, edge_backups_reply,
     "Set the `plan`, `request` a backup, or report an `attempt` or a `verified` backup",
     "200 /v1/backups/plan {\"destination\":\"/var/lib/gossamer-backup\"}"},
    {"/v1/backups/{record}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "", "", OP_BACKUPS,
     edge_backups_put, NULL, NULL, edge_backups_reply,
     "Delete the `plan`, which ends daily backups", "200 /v1/backups/plan"},
    {"/v1/config", GET_HEAD, SCOPE_ADMIN, false, 0, "", "", 0, edge_page_build, NULL, NULL,
     edge_settings_reply, "Show this peer's settings and their sources", "200 /v1/config"},
    {"/v1/config/reload", EDGE_POST, SCOPE_ADMIN, false, 0, "", "", 0, edge_settings_reload, NULL,
     NULL, edge_settings_changed, "Reload the settings", "200 /v1/config/reload"},
    {"/v1/config/log_level", EDGE_PUT, SCOPE_ADMIN, false, 0, "level", "", 0, edge_log_level, NULL,
     NULL, edge_settings_changed, "Change the log level until the next reload",
     "200 /v1/config/log_level?level=info"},
    {"/v1/debug/hotkeys", GET_HEAD, SCOPE_ADMIN, false, 0, "", "", OP_HOT, NULL, NULL,
     edge_answer_failure, edge_debug_keys_reply,
     "List the keys that this peer's clients request most", "200 /v1/debug/hotkeys"},
    {"/v1/debug/connections", GET_HEAD, SCOPE_ADMIN, false, 0, "", "", 0, edge_page_build, NULL,
     NULL, edge_debug_clients_reply, "List client connections, oldest first",
     "200 /v1/debug/connections"},
    {"/v1/debug/conflicts", GET_HEAD, SCOPE_ADMIN, false, 0, "", "", OP_CONFLICTS, NULL, NULL,
     edge_answer_failure, edge_debug_keys_reply,
     "List this peer's keys that have concurrent values (siblings)", "200 /v1/debug/conflicts"},
    {"/v1/debug/traces", GET_HEAD, SCOPE_ADMIN, false, 0, "", "", 0, edge_page_build, NULL, NULL,
     edge_traces_reply, "List slow or traced requests, newest first", "200 /v1/debug/traces"},
    {"/v1/debug/gossip", GET_HEAD, SCOPE_ADMIN, false, 0, "", "", OP_GOSSIP, NULL, NULL,
     edge_answer_failure, edge_debug_gossip_reply, "Show the state of the failure detector",
     "200 /v1/debug/gossip"},
    {"/v1/namespaces", GET_HEAD, SCOPE_READ, false, 0, "sizes consistency", "", OP_SPACE_LIST,
     edge_space_list, NULL, edge_space_refuse, edge_space_list_reply,
     "List the configured namespaces, or all namespaces with `sizes=true`",
     "200 /v1/namespaces?sizes=true"},
    {"/v1/namespaces/{ns}", GET_HEAD, SCOPE_READ, false, 0, "", "", OP_SPACE_GET, edge_space_name,
     NULL, NULL, edge_space_reply, "Show the settings of a namespace", "200 /v1/namespaces/brief"},
    {"/v1/namespaces/{ns}", EDGE_PUT, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "force dry_run move",
     "", OP_SPACE_PUT, edge_space_put, edge_space_body, NULL, edge_space_reply,
     "Replace the settings of a namespace", "201,200 /v1/namespaces/brief {\"ttl\":\"1h\"}"},
    {"/v1/namespaces/{ns}", EDGE_PATCH, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX,
     "force dry_run move", "", OP_SPACE_PUT, edge_space_put, edge_space_body, NULL,
     edge_space_reply, "Change some settings of a namespace",
     "200,201 /v1/namespaces/brief {\"conflict\":\"lww\"}"},
    {"/v1/namespaces/{ns}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "", "", OP_SPACE_DELETE,
     edge_space_name, NULL, edge_space_refuse, edge_answer_no_content,
     "Reset a namespace to the default settings", "204 /v1/namespaces/brief"},
    {"/v1/services/{name}/{id}/drain", EDGE_POST, SCOPE_WRITE, false, EDGE_JSON_SIZE_MAX,
     "peer wait with_peer", "", 0, edge_service_drain, edge_service_no_body, NULL,
     edge_service_reply, "Stop sending new requests to an instance",
     "200 /v1/services/shop/shop-1/drain"},
    {"/v1/services/{name}/{id}/drain", EDGE_DELETE, SCOPE_WRITE, false, 0, "peer", "", 0,
     edge_service_drain, NULL, NULL, edge_service_reply, "Resume sending requests to an instance",
     "200 /v1/services/shop/shop-1/drain"},
    {"/v1/services/{name}/{id}/maintenance", EDGE_POST, SCOPE_WRITE, false, EDGE_JSON_SIZE_MAX,
     "reason peer", "", 0, edge_service_hold, edge_service_no_body, NULL, edge_service_reply,
     "Mark an instance critical for maintenance",
     "200 /v1/services/shop/shop-1/maintenance?reason=upgrade"},
    {"/v1/services/{name}/{id}/maintenance", EDGE_DELETE, SCOPE_WRITE, false, 0, "peer", "", 0,
     edge_service_hold, NULL, NULL, edge_service_reply, "End the maintenance of an instance",
     "200 /v1/services/shop/shop-1/maintenance"},
    {"/v1/services/{name}/{id}", EDGE_PUT, SCOPE_WRITE, false, EDGE_JSON_SIZE_MAX, "", "", 0,
     edge_service_put, edge_service_body, NULL, edge_service_reply,
     "Register a service instance at this peer",
     "201,200 /v1/services/shop/shop-1 "
     "{\"port\":8080,\"tags\":[\"v2\"],\"checks\":[{\"ttl\":\"30s\"}]}"},
    {"/v1/services/{name}/{id}", EDGE_PATCH, SCOPE_WRITE, false, EDGE_JSON_SIZE_MAX, "", "", 0,
     edge_service_put, edge_service_body, NULL, edge_service_reply,
     "Register a service instance, or change some of its fields",
     "200,201 /v1/services/shop/shop-1 {\"port\":8080,\"weight\":2}"},
    {"/v1/services", GET_HEAD, SCOPE_READ, false, 0, "wait since", "", 0, edge_service_list, NULL,
     edge_answer_failure, edge_service_list_reply, "List services with their instances and checks",
     "200 /v1/services"},
    {"/v1/services/{name}", GET_HEAD, SCOPE_READ, false, 0, "wait since", "", 0, edge_service_list,
     NULL, edge_answer_failure, edge_service_list_reply, "Show one service",
     "200 /v1/services/shop"},
    {"/v1/services/{name}/load", GET_HEAD, SCOPE_READ, false, 0, "", "", 0, edge_service_list, NULL,
     NULL, edge_load_reply, "Show the load of a service", "200 /v1/services/shop/load"},
    {"/v1/services/{name}/{id}/health", EDGE_PUT, SCOPE_WRITE, false, EDGE_JSON_SIZE_MAX,
     "state check output peer", "", 0, edge_service_beat, edge_service_beat_body, NULL,
     edge_service_reply, "Send a heartbeat for an instance",
     "200 /v1/services/shop/shop-1/health?state=passing"},
    {"/v1/services/{name}/{id}/load", EDGE_PUT, SCOPE_WRITE, false, EDGE_JSON_SIZE_MAX, "load peer",
     "", 0, edge_service_load, edge_service_load_body, NULL, edge_service_reply,
     "Report the load of an instance in percent",
     "200 /v1/services/shop/shop-1/load {\"load\":75}"},
    {"/v1/services/{name}/{id}", EDGE_DELETE, SCOPE_WRITE, false, 0, "peer", "", 0,
     edge_service_remove, NULL, NULL, edge_service_reply, "Deregister an instance",
     "204 /v1/services/shop/shop-1"},
    {"/v1/routes", GET_HEAD, SCOPE_READ, false, 0, "", "", OP_SERVICE, edge_proxy_list, NULL,
     edge_answer_failure, edge_proxy_list_reply, "List the proxy routes", "200 /v1/routes"},
    {"/v1/routes/{id}", EDGE_PUT, SCOPE_WRITE, false, EDGE_JSON_SIZE_MAX, "dry_run", "", 0,
     edge_proxy_put, edge_proxy_body, NULL, edge_proxy_reply, "Create or replace a proxy route",
     "201,200 /v1/routes/shop {\"host\":\"shop.example\",\"service\":\"shop\"}"},
    {"/v1/routes/{id}", EDGE_PATCH, SCOPE_WRITE, false, EDGE_JSON_SIZE_MAX, "dry_run add_deny", "",
     0, edge_proxy_put, edge_proxy_body, NULL, edge_proxy_reply,
     "Create a proxy route, or change some of its fields",
     "200,201 /v1/routes/shop {\"host\":\"shop.example\",\"service\":\"shop\",\"compress\":true}"},
    {"/v1/routes/{id}", GET_HEAD, SCOPE_READ, false, 0, "", "", OP_SERVICE, edge_proxy_list, NULL,
     NULL, edge_proxy_reply, "Show one proxy route", "200 /v1/routes/shop"},
    {"/v1/routes/{id}", EDGE_DELETE, SCOPE_WRITE, false, 0, "", "", 0, edge_proxy_remove, NULL,
     NULL, edge_proxy_reply, "Delete a proxy route", "204 /v1/routes/shop"},
    {"/v1/certificates", GET_HEAD, SCOPE_READ, false, 0, "secrets", "", 0, edge_certs_list, NULL,
     NULL, edge_certs_list_reply, "List the certificates of the proxy", "200 /v1/certificates"},
    {"/v1/certificates", EDGE_POST, SCOPE_ADMIN, false, EDGE_JSON_SIZE_MAX, "", "", 0,
     edge_certs_add, edge_certs_add_body, NULL, edge_certs_add_reply,
     "Add a certificate for the proxy", NULL},
    {"/v1/certificates/{name}", EDGE_DELETE, SCOPE_ADMIN, false, 0, "", "", 0, edge_certs_remove,
     NULL, NULL, edge_certs_remove_reply, "Delete the certificate of a name", NULL},
/* Names with a meaning that is not built yet: nothing else may use them. */
#define RESERVED(pattern)                                                                          \
    {pattern, ANY_METHOD,         SCOPE_READ, false, 0,    "",   NULL,                             \
     0,       edge_page_reserved, NULL,       NULL,  NULL, NULL, NULL}
    RESERVED("/v1/namespaces/{rest...}"),
    RESERVED("/v1/cluster/{rest...}"),
    RESERVED("/v1/self/{rest...}"),
    RESERVED("/v1/config/{rest...}"),
    RESERVED("/v1/debug/{rest...}"),
    RESERVED("/v1/services/{rest...}"),
    RESERVED("/v1/query"),
    RESERVED("/v1/strong/{rest...}"),
    RESERVED("/v1/leases/{rest...}"),
#undef RESERVED
};

#define EDGE_ROUTE_COUNT (sizeof EDGE_ROUTES / sizeof EDGE_ROUTES[0])

/* Browsers take a segment of dots for a way up, however it is escaped. So a key of one or two dots
 * may hang on its namespace by an escaped slash, as in /v1/kv/app%2F.. : how many dots, or 0. */
static size_t route_dots(struct slice path)
{
    for (size_t dots = 1; dots <= 2; dots++) {
        const uint8_t *tail = path.data + path.size - dots - 3;

        if (path.size > dots + 3 && memcmp(tail, "%2", 2) == 0 && (tail[2] | 0x20) == 'f' &&
            memcmp(tail + 3, "..", dots) == 0)
            return dots;
    }
    return 0;
}

static bool route_has_key(const char *pattern)
{
    return strncmp(pattern, "{ns}/{", 6) == 0 || strncmp(pattern, "{bucket}/{", 10) == 0;
}

bool edge_route_matches(const char *pattern, struct slice path, struct slice parts[2])
{
    size_t at = 0;
    unsigned part = 0;

    for (; *pattern; pattern++) {
        const uint8_t *end;
        size_t name, dots;

        if (*pattern != '{') {
            if (at < path.size && path.data[at] == (uint8_t)*pattern)
                at++; /* as nearly all are written */
            else if (!edge_path_takes(path, &at, *pattern))
                return false;
            continue;
        }
        name = (size_t)(strchr(pattern, '}') - pattern);
        if (name > 3 && memcmp(pattern + name - 3, "...", 3) == 0) {
            parts[part] = slice_of(path.data + at, path.size - at);
            return true;
        }
        end = at < path.size ? memchr(path.data + at, '/', path.size - at) : NULL;
        dots = !end && route_has_key(pattern) ? route_dots(path) : 0;
        if (dots && path.size - at > dots + 3) {
            parts[part] = slice_of(path.data + at, path.size - at - dots - 3);
            parts[part + 1] = slice_of(path.data + path.size - dots, dots);
            return true;
        }
        parts[part] =
            slice_of(path.data + at, end ? (size_t)(end - path.data) - at : path.size - at);
        if (parts[part].size == 0)
            return false;
        at += parts[part++].size;
        pattern += name;
    }
    return at == path.size;
}

const struct edge_route *edge_route_at(size_t index)
{
    return index < EDGE_ROUTE_COUNT ? &EDGE_ROUTES[index] : NULL;
}

/* Keeps what the pattern's segments are. One that is a name is decoded here, for all who use it; a
 * bad escape stays, and is no name. */
static void edge_route_parts(struct edge_call *call, const char *pattern,
                             const struct slice parts[2])
{
    memcpy(call->parts, parts, sizeof call->parts);
    if (!memchr(call->head->path.data, '%', call->head->path.size))
        return;
    for (unsigned i = 0; i < 2; i++) {
        const char *name = strchr(pattern, '{');
        bool is_name = name && name[strcspn(name, ".}")] == '}';
        struct slice raw = parts[i];

        if (!is_name || raw.size == 0 || !memchr(raw.data, '%', raw.size) ||
            !edge_percent_decode(&call->slot->base.text, raw, '+', &call->parts[i]))
            call->parts[i] = raw;
        pattern = name ? name + 1 : "";
    }
}

const struct edge_routes edge_api_routes = {
    .routes = EDGE_ROUTES, .count = EDGE_ROUTE_COUNT, .state_size = sizeof(struct http_peer)};

/* The row for this method, or NULL; slot->allow gathers what the path takes. */
static const struct edge_route *edge_route_find(struct edge_call *call)
{
    const struct edge_routes *site = call->site ? call->site : &edge_api_routes;
    struct slice parts[2] = {SLICE_NONE, SLICE_NONE};

    array_each (const struct edge_route, route, site->routes, site->count) {
        if (!edge_route_matches(route->pattern, call->head->path, parts))
            continue;
        if (!route->later && !call->site && call->slot->allow)
            continue; /* a reserved name gives way to a route that exists */
        call->slot->allow |= route->methods;
        if (route->methods & (unsigned)call->head->method) {
            edge_route_parts(call, route->pattern, parts);
            return route;
        }
    }
    return NULL;
}

/* OPTIONS runs as a route of its own: permitted to all, it tells methods and nothing else. */
static const struct edge_route EDGE_OPTIONS_ROUTE = {.pattern = "*",
                                                     .methods = EDGE_OPTIONS,
                                                     .scope = SCOPE_NONE,
                                                     .params = "",
                                                     .later = "",
                                                     .build = edge_page_build,
                                                     .reply = edge_page_allow};

static enum edge_verdict edge_route_options(struct edge_call *call)
{
    bool is_all = slice_equal(call->head->target, slice_text("*"));

    (void)edge_route_find(call);
    if (is_all)
        call->slot->allow = GET_HEAD | EDGE_PUT | EDGE_POST | EDGE_DELETE;
    if (!call->slot->allow)
        return edge_call_fault(call, PROBLEM_NOT_FOUND, "there is no such route");
    call->slot->allow |= EDGE_OPTIONS;
    call->route = call->slot->route = &EDGE_OPTIONS_ROUTE;
    return VERDICT_LOCAL;
}

/* Any request may belong to a session; the core reads the token. */
static bool edge_route_session(struct edge_call *call)
{
    struct slice session = call->head->fields[EDGE_FIELD_SESSION];

    if (session.size > SESSION_SIZE_MAX)
        return edge_refuse(call->fault, PROBLEM_INVALID_SESSION,
                           "Gossamer-Session is longer than 1024 bytes");
    if (call->head->seen[EDGE_FIELD_SESSION] && session.size == 0)
        return edge_refuse(call->fault, PROBLEM_INVALID_SESSION, "Gossamer-Session is empty");
    call->op->session = edge_call_copy(call, session);
    return true;
}

bool edge_is_in_time(struct edge *edge, const struct http_slot *slot)
{
    if (slot->deadline_ms == 0 ||
        (edge->wall_ms <= slot->deadline_ms && edge->unconfirmed_ms <= slot->deadline_ms))
        return true;
    return edge_refuse(&edge->fault, PROBLEM_REQUEST_TIMEOUT,
                       "the request arrived after its Gossamer-Deadline");
}

void edge_limit_timeout(const struct http_slot *slot, struct op *op)
{
    if (slot->deadline_ms != 0 && op->timeout_ms == 0 && op_is_kv(op))
        op->timeout_ms = DEADLINE_TIMEOUT_MS + (uint32_t)(op->kv.body.size / DEADLINE_BYTES_PER_MS);
}

static bool edge_route_deadline(struct edge_call *call)
{
    if (!call->head->seen[EDGE_FIELD_DEADLINE])
        return true;
    if (edge_decimal(call->head->fields[EDGE_FIELD_DEADLINE], &call->slot->deadline_ms) &&
        call->slot->deadline_ms > 0)
        return edge_is_in_time(call->edge, call->slot);
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       "Gossamer-Deadline must be a time in milliseconds since 1970");
}

/* A fence that nobody looks at would protect nothing. */
static bool edge_route_promises(struct edge_call *call)
{
    return !call->head->seen[EDGE_FIELD_IF_FENCE] ||
           edge_words_have(call->route->params, slice_text("fence"));
}

/* Returns false, and sets call->fault, if a write has a header that its route would ignore. */
static bool edge_route_conditions(struct edge_call *call)
{
#define KEY_ROUTES "/v1/kv/{ns}/{key...} /v1/crdt/{ns}/{key...}"
#define TAG_ROUTES KEY_ROUTES " /v1/files/{bucket}/{path...} /v1/s3/buckets/{ns}/policy"
    static const struct {
        enum edge_field field;
        const char *name, *patterns; /* the routes that implement the header */
    } rows[] = {
        {EDGE_FIELD_CONTEXT, "Gossamer-Context", KEY_ROUTES},
        {EDGE_FIELD_IF_MATCH, "If-Match", TAG_ROUTES},
        {EDGE_FIELD_IF_NONE_MATCH, "If-None-Match", TAG_ROUTES " /v1/redis/{ns}/{key...}"},
        {EDGE_FIELD_IF_UNMODIFIED_SINCE, "If-Unmodified-Since",
         "/v1/kv/{ns}/{key...} /v1/files/{bucket}/{path...}"},
        {EDGE_FIELD_IDEMPOTENCY_KEY, "Idempotency-Key",
         KEY_ROUTES " /v1/redis/{ns}/{key...} /v1/locks/{ns}/{name...} /v1/txn/{ns}/{table...} "
                    "/v1/txn/{ns} /v1/batch /v1/sql"},
    };

    /* A generated key is new, so If-None-Match always holds for it. */
    if ((call->head->method & EDGE_SAFE) ||
        (call->route->build == edge_kv_post && !call->head->seen[EDGE_FIELD_IF_MATCH]))
        return true;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (call->head->seen[rows[i].field] &&
            !edge_words_have(rows[i].patterns, slice_text(call->route->pattern)))
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                               "this route does not support the header ", rows[i].name);
    return true;
}

/* Returns the header that has the request's idempotency key. */
static enum edge_field edge_route_idempotency_field(const struct edge_call *call)
{
    const struct edge_config *config = &call->edge->config;

    return call->head->seen[EDGE_FIELD_STRONG_IDEMPOTENCY_KEY] &&
                   !call->head->seen[EDGE_FIELD_IDEMPOTENCY_KEY] &&
                   edge_words_have(KEY_ROUTES, slice_text(call->route->pattern)) &&
                   config->ordered && config->ordered(config->context, call->parts[0])
               ? EDGE_FIELD_STRONG_IDEMPOTENCY_KEY
               : EDGE_FIELD_IDEMPOTENCY_KEY;
}

/* A write that is to take effect once however often it is sent. Reads are harmless anyway. */
static bool edge_route_idempotency(struct edge_call *call)
{
    enum edge_field field = edge_route_idempotency_field(call);
    struct slice key = call->head->fields[field];

    if (!call->head->seen[field] || (call->head->method & EDGE_SAFE))
        return true;
    if (key.size < 1 || key.size > IDEMPOTENCY_SIZE_MAX || !text_is_visible(key))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "Idempotency-Key must be 1 to 128 visible ASCII characters");
    call->op->idempotency = edge_auth_idempotency(call, key);
    return true;
}

/* How the owners of this one request are chosen: for tests and for whoever looks for a fault. */
static bool edge_route_balance(struct edge_call *call)
{
    if (!call->head->seen[EDGE_FIELD_BALANCE])
        return true;
    call->op->balance = edge_space_policy(call->head->fields[EDGE_FIELD_BALANCE]);
    if (!edge_auth_is_admin(call))
        return edge_refuse(call->fault, PROBLEM_FORBIDDEN,
                           "the header Gossamer-Balance needs a token with the scope admin");
    if (call->op->balance == BALANCE_DEFAULT)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "the header Gossamer-Balance does not name a known balancing policy");
    return true;
}

/* A part of a body must never replace the whole (RFC 9110 section 14.5). What begins anew, as
 * "curl -C - -T" does when it cannot tell, says that it is all. */
static bool edge_route_is_part(const struct edge_call *call)
{
    return call->head->method == EDGE_PUT && call->head->seen[EDGE_FIELD_CONTENT_RANGE] &&
           !edge_range_is_whole(call->head->fields[EDGE_FIELD_CONTENT_RANGE]);
}

/* Old Consul clients send their token only in the URL. Other routes use `token` for locks. */
static enum edge_verdict edge_route_unauthorized(struct edge_call *call)
{
    struct slice rest = call->head->query;

    while (call->site && call->fault->problem == PROBLEM_UNAUTHENTICATED && rest.size > 0)
        if (slice_has_prefix(text_split(&rest, '&'), slice_text("token=")))
            return edge_call_fault(call, PROBLEM_UNAUTHENTICATED,
                                   "?token= is ignored, because URLs end up in logs; send the "
                                   "header `Authorization: Bearer TOKEN`");
    return VERDICT_FAULT;
}

enum edge_verdict edge_route_call(struct edge_call *call)
{
    if (call->site && call->site->is_self_routing) {
        call->route = call->slot->route = call->site->routes;
        return call->route->build(call);
    }
    if (call->head->method == EDGE_OPTIONS)
        return edge_route_options(call);
    if (call->head->method == EDGE_OTHER)
        return edge_call_fault(call, PROBLEM_NOT_IMPLEMENTED, "this HTTP method is not supported");
    call->route = call->slot->route = edge_route_find(call);
    if (!call->route && call->slot->allow) {
        call->slot->allow |= EDGE_OPTIONS;
        (void)edge_call_fault(call, PROBLEM_METHOD_NOT_ALLOWED,
                              "the route does not allow this method");
        if (call->head->method == EDGE_POST && call->slot->allow & EDGE_PUT)
            edge_fault_hint(call->fault,
                            "use PUT to store a body: `curl -T FILE`, or `curl -X PUT`", NULL);
        return VERDICT_FAULT;
    }
    if (!call->route) {
        (void)edge_call_fault(call, PROBLEM_NOT_FOUND, "there is no such route");
        if (call->site)
            edge_fault_hint(call->fault, call->site->page, " lists the routes", NULL);
        else
            edge_fault_hint(call->fault, "GET / shows an introduction", NULL);
        return VERDICT_FAULT;
    }
    if (!edge_auth_call(call))
        return edge_route_unauthorized(call);
    if (call->site || !call->route->later)
        return edge_auth_reach(call, call->route->build(call));
    if (!edge_route_promises(call))
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "If-Fence applies only to PUT and DELETE on /v1/kv and POST on /v1/crdt");
    if (edge_route_is_part(call))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "Content-Range is not supported: a PUT must send the whole value");
    if (!edge_route_conditions(call) || !edge_route_session(call) || !edge_route_deadline(call) ||
        !edge_route_idempotency(call) || !edge_route_balance(call) || !edge_query_parse(call))
        return VERDICT_FAULT;
    if (call->route->kind)
        edge_kv_kind(call, call->route->kind);
    return edge_auth_reach(call, call->route->build ? call->route->build(call) : VERDICT_OP);
}

/* --- everything that is decided about a request from its head alone, in one order:
 * through which name it came, what it expects, which route it takes and who sends it, how large it
 * is. */

/* How many bytes of body the request may bring. */
static uint64_t edge_call_body_max(const struct edge_call *call)
{
    if (call->route && call->route->body_max)
        return call->route->body_max;
    return call->edge->config.value_max;
}

static bool edge_call_expects(const struct edge_call *call)
{
    const struct edge_head *head = call->head;
    struct slice expect = head->fields[EDGE_FIELD_EXPECT];

    if (!head->seen[EDGE_FIELD_EXPECT] || head->is_http10)
        return true;
    return text_is_word(expect, "100-continue");
}

/* Whoever looks after a peer is heard when it is full, too. */
static bool edge_call_has_place(const struct edge_call *call)
{
    return !call->limit_reason || (call->route && (call->route->scope == SCOPE_NONE ||
                                                   call->route->scope == SCOPE_METRICS));
}

enum edge_verdict edge_call_begin(struct edge_call *call)
{
    const struct edge_head *head = call->head;
    bool is_self_routing = call->site && call->site->is_self_routing;
    enum edge_verdict verdict;
    char max[EDGE_NUMBER_TEXT];

    call->slot->is_head = head->method == EDGE_HEAD;
    call->slot->is_http10 = head->is_http10;
    call->slot->site = call->site;
    call->slot->is_source =
        head->method == EDGE_GET &&
        slice_equal(head->fields[EDGE_FIELD_ACCEPT], slice_text("text/event-stream"));
    if (head->seen[EDGE_FIELD_ORIGIN] && !is_self_routing)
        edge_cors_read(call);
    call->slot->instance = edge_call_copy(call, head->path);
    call->slot->coding = edge_coding_asked(head->fields[EDGE_FIELD_ACCEPT_ENCODING]);
    call->slot->wants_msgpack = edge_msgpack_is_named(head->fields[EDGE_FIELD_ACCEPT]);
    call->slot->sends_msgpack = (head->is_chunked || head->length) &&
                                edge_msgpack_is_named(head->fields[EDGE_FIELD_CONTENT_TYPE]);
    edge_trace_read(call->slot, head->fields[EDGE_FIELD_TRACEPARENT]);
    if (!head->is_foreign && !is_self_routing && !edge_auth_host(call))
        return VERDICT_FAULT;
    if (!is_self_routing && !edge_call_expects(call)) /* S3 ignores other expectations */
        return edge_call_fault(call, PROBLEM_EXPECTATION_FAILED,
                               "the Expect header must be 100-continue");
    verdict = edge_route_call(call);
    if (!edge_call_has_place(call)) {
        metric_add(call->edge->config.metrics[0], METRIC_REJECTED, 1);
        return edge_call_fault(call, PROBLEM_OVERLOADED, call->limit_reason);
    }
    /* A refused request has no transfer, so the limit below may not be that of its route. */
    if (verdict == VERDICT_FAULT &&
        (call->route || call->fault->problem == PROBLEM_UNAUTHENTICATED ||
         call->fault->problem == PROBLEM_FORBIDDEN))
        return verdict;
    if (call->slot->transfer || head->length <= edge_call_body_max(call))
        return verdict;
    return edge_call_fault(call, PROBLEM_TOO_LARGE, "this route takes at most ",
                           edge_text_number(max, edge_call_body_max(call)), " bytes of body");
}
