/* node_policies.c: changes, replicates and stores the history policies (runtime/node_history.h).
 *
 *   policy   length u8 | name | stamp | keep_ms | bytes_max | stopped | confirmed | horizon
 *            | lost | held | released | n x (time | bytes) | [read] (u64 each) | [lock_epoch u32]
 *
 * Policies merge in any order. A peer sends each policy over every new link, and over all its links
 * when it is turned on. So a peer that receives a message from a peer that dates and retains
 * versions does so too.
 *
 * A policy that was turned on is incomplete until a quorum of every partition has stored it. Its
 * horizon is then set to the present, and is reported once the quorums have stored that too, so
 * that no other peer sets a later one. Horizons move only by a change of the policy, and not with
 * the clock, so a wrong clock cannot make a peer read versions that others have collected. */
#include <stdlib.h>

#include "node_past_impl.h"
#include "field.h"
#include "gc/node_gc.h"

#define MARK_ONE_ROW (1ull << 63) /* in the encoded bytes of a mark */
#define ASK_US INSTANT_MS(20)
#define STRAGGLER_US INSTANT_S(1) /* for reachable peers that no quorum needs */
#define TAKE_OVER_US INSTANT_S(5) /* then any peer completes a policy */
#define CATCH_UP_US INSTANT_S(5)  /* to reconnect, and receive the policies of other peers */
#define SETTINGS_US INSTANT_S(60) /* for an empty store to receive the namespaces */
#define HORIZON_STEPS 16u         /* in one period of retention; each starts a GC round */
#define BACKUP_LEASE_MS 120000u
#define BACKUP_AHEAD_MS 50000u        /* below what a peer's HLC takes from another's */
#define BACKUP_KEPT_MS 600000u        /* after its last change, a backup's policy is forgotten */
#define SNAPSHOT_FULL_US INSTANT_S(5) /* a peer that cannot write waits so long for a snapshot */
#define HOLD_RENEW_MS 5000u           /* while a rollback runs */
#define HOLD_AGE_MS 15000u /* for so long after that, no version is dropped because of its age */
#define BACKUPS_MAX 16u

static struct slice policy_name(const struct history_policy *policy)
{
    return slice_of(policy->name, policy->name_size);
}

static void policy_encode(struct node *node, const void *entry, struct writer *name,
                          struct writer *out)
{
    const struct history_policy *policy = entry;

    (void)node;
    write_slice(name, policy_name(policy));
    write_u8(out, policy->name_size);
    write_slice(out, policy_name(policy));
    write_u64(out, policy->stamp);
    write_u64(out, policy->keep_ms);
    write_u64(out, policy->bytes_max);
    write_u64(out, policy->stopped);
    write_u64(out, policy->confirmed);
    write_u64(out, policy->horizon);
    write_u64(out, policy->lost);
    write_u64(out, policy->held);
    write_u64(out, policy->released);
    for (uint32_t i = 0; i < policy->mark_count; i++) {
        write_u64(out, policy->marks[i].time);
        write_u64(out, policy->marks[i].bytes | (policy->marks[i].is_one_row ? MARK_ONE_ROW : 0));
    }
    if (policy->read != 0 || policy->lock_epoch != 0)
        write_u64(out, policy->read); /* with the epoch, it is shorter than a mark */
    if (policy->lock_epoch != 0)
        write_u32(out, policy->lock_epoch);
}

static bool policy_decode(struct slice bytes, struct history_policy *policy)
{
    struct reader in = reader_over(bytes);
    struct slice name = read_slice(&in, read_u8(&in));

    if (name.size - 1 >= NS_SIZE_MAX)
        return false;
    *policy = (struct history_policy){.name_size = (uint8_t)name.size, .stamp = read_u64(&in)};
    memcpy(policy->name, name.data, name.size);
    policy->keep_ms = read_u64(&in);
    policy->bytes_max = read_u64(&in);
    policy->stopped = read_u64(&in);
    policy->confirmed = read_u64(&in);
    policy->horizon = read_u64(&in);
    policy->lost = read_u64(&in);
    if (reader_left(&in) > 0) {
        policy->held = read_u64(&in);
        policy->released = read_u64(&in);
    }
    while (reader_left(&in) >= 16 && policy->mark_count < HISTORY_MARKS_MAX) {
        uint64_t time = read_u64(&in), size = read_u64(&in);

        policy->marks[policy->mark_count++] =
            (struct history_mark){time, size & ~MARK_ONE_ROW, size >= MARK_ONE_ROW};
    }
    if (reader_left(&in) >= 8)
        policy->read = read_u64(&in);
    if (reader_left(&in) == 4)
        policy->lock_epoch = read_u32(&in);
    return !in.is_bad && policy->stamp <= CRDT_STAMP_MAX && policy->read <= CRDT_STAMP_MAX / 2;
}

/* Each peer replies once the policy is durable there. */
static void policy_ask_all(struct node *node, const struct history_policy *policy)
{
    struct message message = node_replicated_message(node, SUBSYSTEM_POLICIES, policy);

    node_each_peer (node, TO_REACHABLE, id8)
        (void)node_send(node, id8, &(struct frame){.request = 1}, &message);
}

/* --- merging */

static void policy_remove(struct node *node, uint32_t at)
{
    struct node_history *history = &node->history;

    node_replicated_remove(node, SUBSYSTEM_POLICIES, history->policies[at]);
    free(history->policies[at]);
    memmove(history->policies + at, history->policies + at + 1,
            (--history->count - at) * sizeof(struct history_policy *));
}

/* Adds a policy that is off. A full list forgets the one that has been off the longest. */
static struct history_policy *policy_add(struct node *node, struct slice name)
{
    struct node_history *history = &node->history;
    struct history_policy **all = history->policies, *policy;
    uint32_t oldest = HISTORY_POLICIES_MAX, at;

    for (uint32_t i = 0; history->count == HISTORY_POLICIES_MAX && i < history->count; i++)
        if (all[i]->keep_ms == 0 &&
            (oldest == history->count || all[i]->stamp < all[oldest]->stamp))
            oldest = i;
    if (oldest < HISTORY_POLICIES_MAX)
        policy_remove(node, oldest);
    policy = history->count < HISTORY_POLICIES_MAX ? calloc(1, sizeof(*policy)) : NULL;
    if (!policy)
        return NULL;
    memcpy(policy->name, name.data, name.size);
    policy->name_size = (uint8_t)name.size;
    at = node_policy_index(node, name);
    memmove(all + at + 1, all + at, (history->count++ - at) * sizeof(struct history_policy *));
    return all[at] = policy;
}

static bool policy_raise(uint64_t *ours, uint64_t theirs)
{
    if (theirs <= *ours)
        return false;
    *ours = theirs;
    return true;
}

/* Forgets the marks that the horizon has passed. */
static void policy_trim(struct history_policy *policy)
{
    uint32_t count = 0;

    while (count < policy->mark_count && policy->marks[count].time <= policy->horizon)
        count++;
    policy->mark_count -= count;
    memmove(policy->marks, policy->marks + count, policy->mark_count * sizeof(*policy->marks));
}

static bool policy_is_newer(const struct history_policy *a, const struct history_policy *b)
{
    return a->stamp != b->stamp       ? a->stamp > b->stamp
           : a->keep_ms != b->keep_ms ? a->keep_ms > b->keep_ms
                                      : a->bytes_max > b->bytes_max;
}

static void policy_set_epoch(struct node *node, struct history_policy *policy, uint32_t epoch)
{
    node->history.locked_count += epoch % 2 - policy->lock_epoch % 2;
    policy->lock_epoch = epoch;
    policy->ack_count = 0;
}

/* Discards what this peer has changed without knowing of a later epoch, which `other` has. */
static void policy_yield(struct node *node, struct history_policy *policy,
                         const struct history_policy *other)
{
    policy_set_epoch(node, policy, other->lock_epoch);
    policy->stamp = 0;
    if (policy->stopped > other->stopped)
        policy->stopped = policy->confirmed = policy->horizon = policy->mark_count = 0;
}

/* Merges `other` into a policy. Returns whether that has changed. */
static bool policy_join(struct node *node, struct history_policy *policy,
                        const struct history_policy *other)
{
    bool was_on = policy->keep_ms > 0, is_changed = policy_is_newer(other, policy);
    uint64_t horizon = policy->horizon;

    if (is_changed) {
        policy->stamp = other->stamp;
        policy->keep_ms = other->keep_ms;
        policy->bytes_max = other->bytes_max;
    }
    if (other->stopped > policy->stopped) /* wrong clocks may have set these */
        horizon = policy->horizon = policy->lost = policy->read = policy->mark_count = 0;
    if (policy_raise(&policy->stopped, other->stopped) || was_on != (policy->keep_ms > 0)) {
        policy->changed_at = node->now;
        policy->ack_count = 0;
        is_changed = true;
    }
    if (node_policy_is_backup(policy) && policy->stopped > 0)
        policy->keep_ms = 0; /* a late renewal cannot bring collected versions back */
    if (policy_raise(&policy->confirmed, other->confirmed)) {
        policy->ack_count = 0;
        is_changed = true;
    }
    if (other->stopped == policy->stopped) {
        (void)policy_raise(&policy->horizon, other->horizon);
        is_changed |= policy_raise(&policy->lost, other->lost);
        is_changed |= policy_raise(&policy->read, other->read);
    }
    for (uint32_t i = 0; other->stopped == policy->stopped && i < other->mark_count; i++)
        is_changed |= node_policy_mark(policy, other->marks[i]);
    is_changed |= policy_raise(&policy->held, other->held);
    is_changed |= policy_raise(&policy->released, other->released);
    policy_trim(policy);
    node->history.on_count += (uint32_t)(policy->keep_ms > 0) - was_on;
    if (policy->keep_ms > 0 && !was_on) {
        node_persist_clock(node);
        node->history.newest_since = node->clock.last; /* heads have changed unobserved */
    }
    if (was_on && (policy->keep_ms == 0 || policy->horizon > horizon))
        node_gc_release_history(node, node_policy_is_backup(policy)
                                          ? UINT64_MAX
                                          : node_history_bit(policy_name(policy)));
    return is_changed || policy->horizon > horizon;
}

/* Applies a change that this peer has made to a copy of a policy. */
static void policy_publish(struct node *node, struct history_policy *policy,
                           const struct history_policy *change)
{
    (void)policy_join(node, policy, change);
    policy->has_new_mark = policy->has_new_read = false;
    (void)node_replicated_changed(node, SUBSYSTEM_POLICIES, policy, 0);
    node_replicated_announce(node, SUBSYSTEM_POLICIES, policy);
}

static bool policy_is_forgotten(const struct node *node, const struct history_policy *policy)
{
    return node_policy_is_backup(policy) && policy->keep_ms == 0 &&
           crdt_stamp_ms(policy->stamp) + BACKUP_KEPT_MS < node->wall_ms;
}

/* Loads a row of `sys` that holds a policy or the floor. */
static void node_policies_load(struct node *node, struct slice key, struct slice body)
{
    if (slice_equal(key, slice_text(NODE_SYS_FLOOR)) && body.size == 8) {
        node->history.floor_saved = bytes_load_u64(body.data);
        node_history_raise(node, node->history.floor_saved);
    }
}

static void policy_note_ack(struct history_policy *policy, uint64_t peer)
{
    for (uint32_t i = 0; i < policy->ack_count; i++)
        if (policy->acks[i] == peer)
            return;
    if (policy->ack_count < LIST_PEERS_MAX)
        policy->acks[policy->ack_count++] = peer;
}

static void policy_receive(struct node *node, uint64_t peer, const struct frame *frame,
                           struct slice body)
{
    struct history_policy theirs, *policy;
    bool was_on, is_new_loss, is_new_epoch;

    if (!policy_decode(body, &theirs) ||
        (peer ? policy_is_forgotten(node, &theirs) : !node->spaces))
        return;
    policy = node_policy(node, policy_name(&theirs));
    if (!policy && !(policy = policy_add(node, policy_name(&theirs))))
        return;
    if (theirs.lock_epoch < policy->lock_epoch) {
        node_replicated_send(node, SUBSYSTEM_POLICIES, peer, policy);
        return;
    }
    if ((is_new_epoch = theirs.lock_epoch > policy->lock_epoch))
        policy_yield(node, policy, &theirs);
    was_on = policy->keep_ms > 0;
    is_new_loss = theirs.lost > policy->lost &&
                  slice_equal(policy_name(policy), slice_text(HISTORY_LOSS_RECORD));
    if (policy_join(node, policy, &theirs))
        (void)node_replicated_changed(node, SUBSYSTEM_POLICIES, policy, 0);
    if (peer != 0 && (was_on != (policy->keep_ms > 0) || is_new_loss || is_new_epoch))
        node_replicated_announce(node, SUBSYSTEM_POLICIES, policy);
    if (frame->request != 0 && !(frame->flags & FRAME_REPLY) &&
        node_replicated_is_saved(node, SUBSYSTEM_POLICIES)) {
        struct message stored = node_replicated_message(node, SUBSYSTEM_POLICIES, policy);

        node_send_reply(node, peer, frame->request, &stored);
    }
    if (frame->flags & FRAME_REPLY && theirs.keep_ms > 0 && theirs.stopped == policy->stopped &&
        theirs.confirmed == policy->confirmed)
        policy_note_ack(policy, peer);
}

static void policy_merge(struct node *node, uint64_t peer, struct slice body)
{
    policy_receive(node, peer, &(struct frame){0}, body);
}

/* --- turning a policy on and off */

/* Returns the settings of a policy, with a timestamp that makes them the latest. */
static struct history_policy policy_change(struct node *node, const struct history_policy *policy)
{
    return (struct history_policy){.stamp =
                                       crdt_clock_next(&node->clock, node->wall_ms, policy->stamp),
                                   .keep_ms = policy->keep_ms,
                                   .bytes_max = policy->bytes_max};
}

static void policy_stop(struct history_policy *change, const struct history_policy *policy)
{
    change->stopped = change->stamp > policy->confirmed ? change->stamp : policy->confirmed;
}

enum status node_policy_set(struct node *node, struct slice name, uint64_t keep_ms,
                            uint64_t bytes_max)
{
    struct history_policy *policy = node_policy(node, name), change;

    if (keep_ms == 0 && (!policy || policy->keep_ms == 0))
        return STATUS_OK;
    if (keep_ms > 0 && node_cell_depth(node) > 0)
        return STATUS_UNSUPPORTED;
    if (!policy && !(policy = policy_add(node, name)))
        return STATUS_FULL;
    change = policy_change(node, policy);
    change.keep_ms = keep_ms;
    change.bytes_max = keep_ms > 0 ? bytes_max : 0;
    if (keep_ms < policy->keep_ms || (bytes_max > 0 && bytes_max < policy->bytes_max))
        change.released = policy->held;
    if (keep_ms == 0)
        policy_stop(&change, policy);
    policy_publish(node, policy, &change);
    return STATUS_OK;
}

void node_policy_lock(struct node *node, struct slice name, bool is_locked)
{
    struct history_policy *policy = node_policy(node, name);

    if (policy && node_history_is_locked(node, name) != is_locked)
        policy_set_epoch(node, policy, policy->lock_epoch + 1);
}

void node_policy_restart(struct node *node, struct slice name)
{
    struct history_policy *policy = node_policy(node, name), change;

    if (!policy || policy->keep_ms == 0)
        return;
    change = policy_change(node, policy);
    policy_stop(&change, policy);
    policy_publish(node, policy, &change);
}

void node_policy_hold(struct node *node, struct slice name)
{
    struct history_policy *policy = node_policy(node, name);
    uint64_t now = crdt_stamp_of(node->wall_ms);

    if (policy && !node_policy_is_held(node, policy, HOLD_RENEW_MS))
        policy_publish(
            node, policy,
            &(struct history_policy){.held = now > policy->held ? now : policy->held + 1});
}

/* Returns whether the peers that have stored a policy are a quorum wherever it applies. */
static bool policy_has_quorums(struct node *node, const struct history_policy *policy)
{
    unsigned classes =
        1u << node_class(node, node_policy_is_backup(policy) ? txn_record_namespace(0)
                                                             : policy_name(policy));

    for (uint32_t i = 0; node_policy_is_backup(policy) && i < place_spaces_count(node->spaces);
         i++) {
        const struct space_record *space = place_spaces_at(node->spaces, i);

        if (space->settings.set & SPACE_STRONG)
            classes |= 1u << node_class(node, slice_of(space->name, space->name_size));
    }
    for (unsigned class = 0; class < PREFIX_CLASSES; class++)
        if (classes >> class & 1 &&
            !node_list_covers(node, class, CONSISTENCY_QUORUM, policy->acks, policy->ack_count))
            return false;
    return true;
}

bool node_policy_confirm(struct node *node, struct slice name)
{
    struct history_policy *policy = node_policy(node, name);

    if (!policy || policy->keep_ms == 0)
        return true;
    /* During a pause or partition, another peer may have completed it with an earlier horizon. */
    if (policy->asked_at < node_in_touch_since(node))
        policy->ack_count = 0;
    if (node_replicated_is_saved(node, SUBSYSTEM_POLICIES))
        policy_note_ack(policy, node->self);
    if (node_policy_is_complete(policy) && policy_has_quorums(node, policy))
        return true;
    if (!node_policy_is_complete(policy) &&
        (node_policy_is_backup(policy) || node_clock_is_known(node)) &&
        (policy->ack_count >= swim_alive_count(node->swim) ||
         node->now >= policy->changed_at + STRAGGLER_US) &&
        policy_has_quorums(node, policy)) {
        policy_publish(node, policy,
                       &(struct history_policy){.stopped = policy->stopped,
                                                .confirmed = policy->stopped + 1,
                                                .horizon = node_history_latest(node)});
        policy->asked_at = 0;
    }
    if (node->now >= policy->asked_at + ASK_US) {
        policy->asked_at = node->now;
        policy_ask_all(node, policy);
    }
    return false;
}

/* --- backups */

static uint32_t policy_count_backups(const struct node *node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < node->history.count; i++)
        count += node_policy_is_backup(node->history.policies[i]) &&
                 node->history.policies[i]->keep_ms > 0;
    return count;
}

void node_snapshots_end(struct node *node)
{
    for (uint32_t i = 0; i < node->history.count; i++)
        if (node_policy_is_backup(node->history.policies[i]))
            (void)node_policy_set(node, policy_name(node->history.policies[i]), 0, 0);
}

/* Returns whether a snapshot must wait for its time. A read raises the floor to that time, and a
 * namespace with history would then date its writes too late. */
static bool policy_is_early(const struct node *node, const struct history_policy *policy)
{
    uint64_t ms = crdt_stamp_ms(policy->horizon);

    return ms > (node->history.on_count > policy_count_backups(node)
                     ? node_history_now_ms(node)
                     : node->wall_ms + BACKUP_AHEAD_MS);
}

/* The policy of a backup is named after its id. Its horizon is the time of the snapshot. */
void node_snapshot_begin(struct node *node, struct node_task *task)
{
    const struct op_snapshot *snapshot = &task->op.snapshot;
    char text[1 + 2 * sizeof(snapshot->id)] = "_";
    struct slice name = slice_of(text, sizeof(text));
    const struct history_policy *policy;
    enum status status = STATUS_OK;
    uint8_t id[sizeof(snapshot->id)];

    bytes_store_u64(id, snapshot->id);
    field_put_hex(id, sizeof(id), text + 1);
    policy = node_policy(node, name);
    if (snapshot->step == SNAPSHOT_CLOSE)
        status = node_policy_set(node, name, 0, 0);
    else if (policy ? policy->keep_ms == 0 : snapshot->step == SNAPSHOT_RENEW)
        status = STATUS_NO_HISTORY;
    else if (node_clock_check(node, &task->op) != STATUS_OK)
        status = STATUS_FUTURE;
    else if (snapshot->step == SNAPSHOT_OPEN &&
             crdt_stamp_ms(policy && node_policy_is_complete(policy)
                               ? policy->horizon
                               : node_history_latest(node)) > node->wall_ms + BACKUP_AHEAD_MS)
        status = STATUS_FUTURE; /* an earlier time could miss writes, and this one stalls history */
    else if (!policy && policy_count_backups(node) >= BACKUPS_MAX)
        status = STATUS_FULL;
    else if (!policy || snapshot->step == SNAPSHOT_RENEW)
        status = node_policy_set(node, name, BACKUP_LEASE_MS, 0);
    if (status == STATUS_OK && snapshot->step == SNAPSHOT_OPEN &&
        (!node_policy_confirm(node, name) || policy_is_early(node, node_policy(node, name)))) {
        if (node->is_out_of_reserve && !node_policy_is_complete(node_policy(node, name)) &&
            node->now >= task->started + SNAPSHOT_FULL_US)
            node_task_fail(node, task, STATUS_NO_SPACE); /* the likely cause of the delay */
        else
            node_task_pause_for(node, task, ASK_US / 4);
        return;
    }
    policy = node_policy(node, name);
    node_finish(node, task,
                &(struct node_outcome){.status = status, .revision = policy ? policy->horizon : 0});
}

/* --- time */

/* Returns whether this peer may not have received the latest policies yet, because it has just
 * started, resumed or rejoined. It would move a horizon by an old period of retention. */
static bool policy_may_be_stale(const struct node *node)
{
    return node->is_cut || node->now < node_in_touch_since(node) + CATCH_UP_US;
}

/* Returns the time of the last mark that has to go for the rest to be within the limit, or 0.
 * Dropping a mark also drops a part of one mark of every other peer. That matters if the marks are
 * large because the limit was higher or suspended. */
static uint64_t policy_size_horizon(const struct node *node, const struct history_policy *policy)
{
    uint64_t bytes = node_policy_bytes(policy), time = 0;

    for (uint32_t i = 0; policy->bytes_max > 0 && i < policy->mark_count; i++) {
        const struct history_mark *mark = &policy->marks[i];
        uint64_t overlap =
            !mark->is_one_row && mark->bytes > policy->bytes_max / 16 ? mark->bytes : 0;

        if (bytes <= policy->bytes_max + overlap * place_count(node->place))
            break;
        bytes -= mark->bytes;
        time = mark->time;
    }
    return time;
}

/* Returns where the age or the size of the history moves its horizon, or 0. */
static uint64_t policy_next_horizon(const struct node *node, const struct history_policy *policy)
{
    uint64_t step = policy->keep_ms / HORIZON_STEPS, by_age = 0, by_size = 0;

    if (policy_may_be_stale(node) || node_policy_is_held(node, policy, HOLD_AGE_MS))
        return 0;
    if (node->wall_ms > crdt_stamp_ms(policy->horizon) + policy->keep_ms + step)
        by_age = crdt_stamp_of(node->wall_ms - policy->keep_ms);
    if (!node_policy_is_held(node, policy, HISTORY_HOLD_MS))
        by_size = policy_size_horizon(node, policy);
    return by_age > by_size ? by_age : by_size;
}

/* A minority leaves the policies alone, because its clocks may be wrong. */
static void policy_tick(struct node *node, struct history_policy *policy)
{
    uint64_t horizon;

    if (policy->keep_ms == 0 || !node_clock_is_known(node) ||
        !node_has_majority(node, node_peer_is_reachable))
        return;
    if (node_history_is_far(node, policy->held))
        policy->held = policy->released = 0;
    node_policy_add_up(node, policy, 0);
    if (node_policy_is_backup(policy)) {
        if (crdt_stamp_ms(policy->stamp) + policy->keep_ms < node->wall_ms ||
            node_history_is_far(node, policy->stamp))
            (void)node_policy_set(node, policy_name(policy), 0, 0);
    } else if (!node_policy_is_complete(policy)) {
        if (node->now >= policy->changed_at + TAKE_OVER_US)
            (void)node_policy_confirm(node, policy_name(policy));
    } else if ((horizon = policy_next_horizon(node, policy)) > policy->horizon ||
               policy->has_new_mark || policy->has_new_read) {
        policy_publish(node, policy,
                       &(struct history_policy){.stopped = policy->stopped, .horizon = horizon});
    }
}

/* Returns a bit for each replica class that a namespace was using at the time of its loss.
 * Timestamps may be wrong, so they decide only about namespaces that arrive much later. */
static unsigned policy_used_classes(struct node *node)
{
    unsigned used = 1; /* the default class */

    place_spaces_each (space, node->spaces) {
        unsigned class = node_class(node, slice_of(space->name, space->name_size));

        if (node->now < node->history.lost_at + SETTINGS_US ||
            node->history.lost[class] > space->replicas_stamp)
            used |= 1u << class;
    }
    return used;
}

/* Records a new loss. Backups recognize it by a change of the time in milliseconds. */
static void policy_record_loss(struct node *node)
{
    unsigned classes = node->history.unrecorded & policy_used_classes(node);
    struct history_policy *record = node_policy(node, slice_text(HISTORY_LOSS_RECORD));
    uint64_t lost;

    if (classes == 0 || (!record && !(record = policy_add(node, slice_text(HISTORY_LOSS_RECORD)))))
        return;
    lost = crdt_stamp_of(crdt_stamp_ms(record->lost) + 1);
    for (unsigned i = 0; i < PREFIX_CLASSES; i++)
        if (classes >> i & 1)
            (void)policy_raise(&lost, node->history.lost[i]);
    node->history.unrecorded &= ~classes;
    policy_publish(node, record, &(struct history_policy){.stamp = lost, .lost = lost});
}

/* Records in the policies the losses that this peer has seen (node_history_note_loss). */
static void node_policies_share_loss(struct node *node)
{
    uint64_t any = 0;

    for (unsigned i = 0; i < PREFIX_CLASSES; i++)
        any |= node->history.lost[i];
    if (any == 0)
        return;
    policy_record_loss(node);
    pointer_each (struct history_policy, policy, node->history.policies, node->history.count) {
        uint64_t lost = node->history.lost[node_class(node, policy_name(policy))];

        if (lost > policy->lost && policy->keep_ms > 0 && !node_history_is_far(node, lost))
            policy_publish(node, policy,
                           &(struct history_policy){.stopped = policy->stopped, .lost = lost});
    }
}

/* Called each second: moves the horizons, and ends the policies of abandoned backups. */
static void node_policies_tick(struct node *node)
{
    node_history_save_floor(node);
    node_policies_share_loss(node); /* a policy may have arrived since the loss */
    for (uint32_t i = node->history.count; i-- > 0;) {
        struct history_policy *policy = node->history.policies[i];

        policy_tick(node, policy);
        if (policy_is_forgotten(node, policy))
            policy_remove(node, i);
    }
}

static void node_policies_close(struct node *node)
{
    while (node->history.count > 0)
        free(node->history.policies[--node->history.count]);
    node->history.on_count = node->history.locked_count = 0;
    free(node->history.newest);
    node->history.newest = NULL;
}

static const void *policy_at(const struct node *node, uint32_t index)
{
    return index < node->history.count ? node->history.policies[index] : NULL;
}

static const struct replicated_list policy_list = {.prefix = "history/",
                                                   .at = policy_at,
                                                   .encode = policy_encode,
                                                   .merge = policy_merge,
                                                   .poll = policy_receive};

const struct node_subsystem node_policies_subsystem = {.close = node_policies_close,
                                                       .tick = node_policies_tick,
                                                       .sys_prefix = NODE_SYS_FLOOR,
                                                       .load = node_policies_load,
                                                       .rows_lost = node_policies_share_loss,
                                                       .list = &policy_list};
