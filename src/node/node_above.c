/* node_above.c: who does what core and the folders want of those above them. */
#include "node_room.h"
#include "move/node_move.h"
#include "keys/node_keys.h"
#include "channel/node_channel.h"
#include "request/node_request.h"
#include "strong/node_strong.h"

const struct node_above node_above = {.begin = node_work_begin,
                                      .load = node_work_load,
                                      .fail = node_work_fail,
                                      .finish = node_work_finish,
                                      .reply = node_work_reply,
                                      .ask = node_owners_ask,
                                      .agree = node_strong_agree,
                                      .agree_writer = node_strong_writer,
                                      .agree_given = node_strong_given,
                                      .agree_again = node_strong_again,
                                      .agree_row = node_strong_row,
                                      .agree_stored = node_strong_stored,
                                      .agree_page = node_strong_page,
                                      .chunk_seen = node_orphans_seen,
                                      .chunks_scan = node_orphans_scan,
                                      .txn_heard = node_txn_heard,
                                      .txn_expired = node_txn_expired,
                                      .traced = node_events_add,
                                      .row_queued = node_row_queued,
                                      .row_stored = node_row_stored,
                                      .row_counted = node_leases_seen,
                                      .key_changed = node_notes_tell,
                                      .spaces_changed = node_spaces_changed,
                                      .member_changed = node_watchers_member,
                                      .peer_lost = node_forward_lost,
                                      .message = node_message,
                                      .linked = node_sequence_linked,
                                      .seed_linked = node_join_linked,
                                      .seed_failed = node_join_failed,
                                      .link_refused = node_keys_refused,
                                      .guest_came = node_invite_shown,
                                      .leases_mark = node_leases_mark,
                                      .rows_told = node_rows_told,
                                      .is_owed_nothing = node_owed_is_settled,
                                      .are_classes_settled = node_classes_are_settled,
                                      .is_left_old = node_gc_left_is_old};
