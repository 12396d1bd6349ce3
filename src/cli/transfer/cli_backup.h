/* cli_backup.h: what backup and restore share. */
#ifndef GOSSAMER_CLI_BACKUP_H
#define GOSSAMER_CLI_BACKUP_H

#include <pthread.h>
#include <signal.h>
#include <time.h>

#include "backup.h"
#include "cli_chain.h"
#include "cli_room.h"
#include "crdt.h"
#include "files.h"

/* cli_ask_patiently repeats a request after temporary failures, at one address after the other, and
 * prints any error except request->expected. */
int cli_ask_patiently(const struct cli *cli, const struct cli_request *request,
                      struct cli_reply *reply);
/* cli_get_patiently does that for a GET, accepts a 404, and parses the body whatever the status. */
int cli_get_patiently(const struct cli *cli, const char *path, json_t **json);
/* cli_ask_with_retries does the same, but reports no error response. It also repeats the request
 * after up to `conflicts` responses with the status 409. */
int cli_ask_with_retries(const struct cli *cli, const struct cli_request *request,
                         unsigned conflicts, struct cli_reply *reply);
/* cli_backup_note writes rows, bytes and rate behind a progress bar. */
const char *cli_backup_note(const struct archive_totals *totals, double started_s, char room[80]);

/* --- driving the flows of backup.h (cli_op.c). An int is an exit code. */

/* The response to an op. */
struct cli_exchange {
    struct result result; /* it points into the other fields */
    struct cli_reply reply;
    json_t *json;        /* the body, if the op has one in JSON */
    struct buffer items; /* of a scan */
};
/* cli_op_run sends an op with retries, and prints any error. Close `exchange` in any case. */
int cli_op_run(const struct cli *cli, const struct op *op, struct cli_exchange *exchange);
void cli_exchange_close(struct cli_exchange *exchange);
/* cli_flow_prepare sets the time, the seed and the context of the callbacks. */
void cli_flow_prepare(struct backup_flow *flow, void *context);
/* cli_flow_resume passes the result and the time to a flow, and returns whether it has an op. */
bool cli_flow_resume(struct backup_flow *flow, const struct cli_exchange *exchange);
/* cli_flow_report prints why a flow has failed, if it has. */
int cli_flow_report(const struct backup_flow *flow);
/* cli_file_report prints "LABEL: NS/NAME" to stderr. */
void cli_file_report(const char *label, const struct row *row);

/* --- backups */

/* The snapshot at which a backup reads the strong namespaces (cli_snapshot.c). */
struct cli_snapshot {
    uint64_t at;   /* as in struct op; 0: there is no snapshot */
    char time[32]; /* RFC 3339; empty likewise */
    const struct cli *cli;
    char path[32];
    pthread_t keeper;
    sigset_t signals, mask; /* those that the keeper waits for, and the mask before */
    unsigned sent;          /* requests of the keeper */
    bool has_keeper;
    bool has_clock_error; /* that is why there is no snapshot */
    _Atomic bool is_done, is_refused;
};
/* cli_snapshot_open takes a struct of zeros, and returns an exit code. If the cluster does not
 * support snapshots, it prints a warning and succeeds. cli_snapshot_close must follow in any case.
 */
int cli_snapshot_open(struct cli_snapshot *snapshot, const struct cli *cli);
void cli_snapshot_close(struct cli_snapshot *snapshot);

/* --- restores. The functions that return an int return an exit code. */

/* Values that `namespaces convert` copies with a backup and a restore (cli_convert_rows.c). */
struct cli_converted {
    const char *from, *to;      /* namespaces */
    size_t size_min;            /* of the values to copy; 0: those with hidden metadata */
    uint64_t ttl_ms;            /* the default of the target, for values without a TTL; 0: none */
    bool takes_all;             /* every plain value is copied, whatever `size_min` is */
    uint64_t replace;           /* the number of a restore that overwrites existing keys, or 0 */
    unsigned long copied, kept; /* keys that were written, and that have another value */
    unsigned long conflicts;    /* keys of whose siblings only the newest was taken */
    bool is_forbidden;          /* the token lacks the scope `admin`, so nothing was copied */
};
int cli_convert_rows(const struct cli *cli, struct cli_converted *job);
/* cli_convert_page copies the values among some packed rows into job->to, as strong keys. */
int cli_convert_page(const struct cli *cli, struct cli_converted *job, struct slice page);

/* Consul's keys, if this cluster keeps them elsewhere than the archive (cli_restore_listeners.c).
 */
struct cli_listeners {
    const struct cli *cli;
    char from[NS_SIZE_MAX + 1], to[NS_SIZE_MAX + 1]; /* namespaces; empty: nothing is copied */
    bool is_in_place; /* they are the same, but it is strong only in the cluster */
    unsigned long copied, kept, conflicts; /* as in cli_converted */
};
/* What is known about an archive before its rows are restored. */
struct cli_archived {
    const json_t *header, *settings; /* its blocks; `settings` may be NULL */
    const json_t *namespaces;        /* the set of those with rows or settings */
    const char *only;                /* the namespace that is restored; NULL: all */
};
/* cli_listeners_open decides what to copy, and warns of other listeners that will not see their
 * keys. Call it after the settings are restored, with only listeners->cli set. */
int cli_listeners_open(struct cli_listeners *listeners, const struct cli_archived *archived);
/* cli_listeners_take returns whether a row must be passed to cli_listeners_copy. */
bool cli_listeners_take(const struct cli_listeners *listeners, const struct row *row);
int cli_listeners_copy(struct cli_listeners *listeners, struct slice rows, uint64_t replace);
void cli_listeners_report(const struct cli_listeners *listeners);

/* What an archive holds that works only in its own cluster (cli_restore_seeded.c). */
struct cli_seeded {
    struct buffer sketches;    /* packed rows: HyperLogLogs of older versions */
    uint64_t retries_until_ms; /* when the last idempotency key expires */
};
/* cli_seeded_note examines a row, whose object is decoded in `object`. */
void cli_seeded_note(struct cli_seeded *seeded, struct row row, const struct crdt_object *object);
/* cli_seeded_report warns about those rows after a restore into another cluster. */
void cli_seeded_report(const struct cli_seeded *seeded);

/* --- archives and settings */

/* The key of --key-file (cli_backup_key.c). */
struct cli_backup_key {
    const uint8_t *bytes; /* `buffer`, or NULL without that option */
    uint8_t buffer[ARCHIVE_KEY_SIZE];
};
/* cli_backup_key_read also initializes libsodium. It returns an exit code. */
int cli_backup_key_read(const struct cli *cli, struct cli_backup_key *key);

/* The archive that a command reads (cli_backup_verify.c). */
struct cli_backup_source {
    char path[ARCHIVE_PATH_MAX];
    struct cli_backup_key key;
    /* What the verification found: */
    uint8_t salt[HASH_SEED_SIZE];
    struct archive_totals totals;
    bool is_torn;   /* it may contain a part of a transaction */
    json_t *header; /* the caller frees it; may be NULL */
};
/* cli_archive_verify reads the whole archive that the first argument names, with its ancestors, and
 * reports what is wrong with it. Of a destination, it takes the newest backup. It calls `visit` for
 * each block, fills `source`, which must be all zeros, and returns an exit code. */
typedef void cli_archive_visit(void *context, enum archive_kind kind, struct slice bytes);
int cli_archive_verify(const struct cli *cli, struct cli_backup_source *source,
                       cli_archive_visit *visit, void *context);
/* cli_archive_reopen opens the verified archive again, and returns an exit code. */
int cli_archive_reopen(const struct cli_backup_source *source, struct chain_reader *chain);
/* cli_archive_incomplete names the surveyed files that lack chunks, and returns their number. */
unsigned cli_archive_incomplete(struct backup_restore *restore);
/* cli_backup_verify runs `gossamer backup --verify`. */
int cli_backup_verify(const struct cli *cli);
/* cli_settings_list returns the array of the cluster's namespaces, and sets `code`. */
json_t *cli_settings_list(const struct cli *cli, int *code);
/* cli_settings_have_strong returns whether a backup includes a strong namespace of that list. */
bool cli_settings_have_strong(const struct cli *cli, const json_t *list);
/* cli_settings_put adds the settings of the listed namespaces, or of the one that is asked for,
 * to a new archive; cli_settings_set sets those of a SETTINGS block, of `ns` only unless that is
 * NULL. Exit codes; told already. */
int cli_settings_put(const struct cli *cli, const json_t *list, struct archive *archive);
int cli_settings_set(const struct cli *cli, const json_t *wanted, const char *ns,
                     bool is_replacing);
/* cli_settings_index adds the settings of the cluster's namespaces to an object, by their names.
 * cli_settings_lock enables the lock where the SETTINGS block `saved` has it. Exit codes. */
int cli_settings_index(const struct cli *cli, json_t *spaces);
int cli_settings_lock(const struct cli *cli, const json_t *saved, const char *ns);
/* Warns of namespaces that have settings now, but none in the SETTINGS block `saved`, which may be
 * NULL. They are not reset, because they may have been created since. Returns an exit code. */
int cli_settings_warn_unsaved(const struct cli *cli, const json_t *saved, const char *ns);

/* --- indexes, routes, credentials and certificates (cli_metadata.c). An int is an exit code. */

/* cli_metadata_put adds them to a new archive. */
int cli_metadata_put(const struct cli *cli, struct archive *archive);
/* cli_metadata_note adds the lists of a METADATA block to the object `saved`. */
void cli_metadata_note(json_t *saved, struct slice block);
/* cli_metadata_restore applies those lists to another cluster than the archive's. Unless
 * `gives_access`, it applies only the indexes, and names what the cluster lacks. */
int cli_metadata_restore(const struct cli *cli, const json_t *saved, bool gives_access);

/* --- secrets in an archive that is not encrypted (cli_redact.c) */

/* cli_redact_route removes a route's passwords and header values. False: it had none. */
bool cli_redact_route(json_t *route);
/* cli_redact_rows does that for the routes that sites record in packed rows. False: it failed. */
bool cli_redact_rows(struct buffer *rows);

/* --- daily backups (cli_plan.c, cli_plan_agent.c). `state` is the body of GET /v1/backups. */

/* cli_plan_is_due returns whether an agent should start a backup. */
bool cli_plan_is_due(const json_t *state);
/* cli_plan_is_served returns whether an attempt began after the plan and the request. */
bool cli_plan_is_served(const json_t *state, const json_t *attempt);
/* cli_plan_report_verified notifies the archive's cluster, if that is the one at hand. */
void cli_plan_report_verified(const struct cli *cli, const struct cli_backup_source *source);

#endif
