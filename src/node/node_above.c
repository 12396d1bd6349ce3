/* node_above.c: the receivers of the upward calls that core/node_above.h lists. */
#include "node_room.h"
#include "bulk/node_bulk.h"
#include "gc/node_gc.h"
#include "history/node_history.h"
#include "repair/node_repair.h"
#include "move/node_move.h"
#include "keys/node_keys.h"
#include "channel/node_channel.h"
#include "request/node_request.h"
#include "admin/node_admin.h"
#include "service/node_service.h"
#include "sql/node_sql.h"
#include "strong/node_strong.h"

static void above_peer_lost(struct node *node, uint64_t id8, link_id unsent)
{
    node_forward_lost(node, id8, unsent);
    node_sql_lost(node, id8);
}

static void above_member_changed(struct node *node, uint64_t id8)
{
    node_watchers_member(node, id8);
    node_services_place_changed(node, id8);
}

static void above_linked(struct node *node, struct node_link *link)
{
    node_join_check(node, link);
    node_sequence_linked(node, link);
    node_sql_linked(node, link->peer);
    node_policies_linked(node, link->peer);
    node_space_linked(node, link);
    node_available_linked(node, link);
}

const struct node_above node_above = {.propose = node_strong_propose,
                                      .proposer = node_strong_proposer,
                                      .logged = node_strong_logged,
                                      .log_keeps = node_log_keeps,
                                      .log_delays = node_log_delays,
                                      .take_over = node_strong_take_over,
                                      .prepare_record = node_strong_prepare_record,
                                      .is_txn_live = node_txn_is_live,
                                      .holds_nslock = node_nslock_is_held,
                                      .accept = node_strong_loaded,
                                      .chunk_seen = node_orphans_seen,
                                      .chunks_scan = node_orphans_scan,
                                      .traced = node_events_add,
                                      .row_corrupt = node_task_found_corrupt,
                                      .live_collected = node_sizes_collected,
                                      .row_queued = node_row_queued,
                                      .row_stored = node_row_stored,
                                      .root_deleted = node_roots_note,
                                      .row_counted = node_leases_seen,
                                      .key_changed = node_notes_tell,
                                      .spaces_changed = node_spaces_changed,
                                      .history_lost = node_policies_share_loss,
                                      .has_counted_expiry = node_gc_has_counted_expiry,
                                      .policy_send = node_policy_send,
                                      .member_changed = above_member_changed,
                                      .peer_lost = above_peer_lost,
                                      .message = node_message,
                                      .linked = above_linked,
                                      .index_rows = node_index_rows,
                                      .row_collected = node_sql_stored,
                                      .is_recounting = node_recount_is_running,
                                      .seed_linked = node_join_linked,
                                      .seed_failed = node_join_failed,
                                      .link_refused = node_keys_refused,
                                      .guest_came = node_invite_shown,
                                      .leases_mark = node_leases_mark,
                                      .lacks = node_available_lacks,
                                      .recovers = node_available_is_recovering,
                                      .rows_told = node_rows_told,
                                      .conflict_count = node_conflicts_count,
                                      .is_owed_nothing = node_owed_is_settled,
                                      .are_classes_settled = node_classes_are_settled,
                                      .is_left_old = node_gc_left_is_old};
