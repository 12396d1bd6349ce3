/* node_policy.c: what the history policies and the floor mean for reads, writes and garbage
 * collection (node_history.h). history/node_policies.c changes the policies. */
#include "node_core_impl.h"
#include "bisect.h"
#include "files.h"
#include "rows.h"
#include "txn.h"

bool node_policy_is_backup(const struct history_policy *policy)
{
    return policy->name[0] == '_';
}

bool node_policy_is_complete(const struct history_policy *policy)
{
    return policy->keep_ms > 0 && policy->confirmed > policy->stopped;
}

uint32_t node_policy_index(const struct node *node, struct slice name)
{
    struct history_policy *const *all = node->history.policies;
    uint32_t at;

    BISECT(at, node->history.count,
           slice_compare(slice_of(all[at]->name, all[at]->name_size), name) < 0);
    return at;
}

struct history_policy *node_policy(const struct node *node, struct slice name)
{
    uint32_t at = node_policy_index(node, name);
    struct history_policy *policy = at < node->history.count ? node->history.policies[at] : NULL;

    return policy && slice_equal(slice_of(policy->name, policy->name_size), name) ? policy : NULL;
}

uint64_t node_policy_since(const struct history_policy *policy)
{
    if (!node_policy_is_complete(policy))
        return UINT64_MAX;
    return policy->lost > policy->horizon ? policy->lost : policy->horizon;
}

static uint64_t policy_own_horizon(const struct history_policy *policy, bool for_reads)
{
    if (!policy || policy->keep_ms == 0)
        return UINT64_MAX;
    return for_reads ? node_policy_since(policy) : policy->horizon;
}

/* Returns the earliest time that the policies for a namespace retain, or allow to be read, or else
 * UINT64_MAX. A backup also covers the idempotency keys of transactions. */
static uint64_t policy_horizon(const struct node *node, struct slice ns, bool for_reads)
{
    const struct node_history *history = &node->history;
    uint64_t horizon = UINT64_MAX;

    if (history->on_count == 0)
        return horizon;
    if (ns.size > 0 && ns.data[0] != '_')
        horizon = policy_own_horizon(node_policy(node, ns), for_reads);
    for (uint32_t i = node_policy_index(node, slice_text("_"));
         i < history->count && node_policy_is_backup(history->policies[i]); i++) {
        uint64_t own = policy_own_horizon(history->policies[i], for_reads);

        if (own < horizon &&
            (ns.size == 0 || place_spaces_is_strong(node->spaces, ns) || txn_is_record(ns)))
            horizon = own;
    }
    return horizon;
}

uint64_t node_history_horizon(const struct node *node, struct slice ns)
{
    return policy_horizon(node, ns, false);
}

bool node_history_is_set(const struct node *node, struct slice ns)
{
    const struct history_policy *own = node_policy(node, ns);

    return own && own->keep_ms != 0;
}

uint64_t node_history_limit(const struct node *node, struct slice ns)
{
    const struct history_policy *policy = node_policy(node, ns);

    return policy ? policy->bytes_max : 0;
}

uint64_t node_history_since(const struct node *node, struct slice ns)
{
    return policy_horizon(node, ns, true);
}

bool node_history_is_on(const struct node *node, struct slice ns)
{
    return node->history.on_count > 0 && policy_horizon(node, ns, false) != UINT64_MAX;
}

bool node_history_covers(const struct node *node, struct slice ns, uint64_t time)
{
    return time == HISTORY_ANY_TIME || time >= node_history_since(node, ns);
}

void node_history_note_loss(struct node *node, unsigned classes)
{
    for (unsigned i = 0; i < PREFIX_CLASSES; i++)
        if (classes >> i & 1)
            node->history.lost[i] = node_stamp(node);
    if (classes == 0)
        return;
    node->history.lost_at = node->now;
    node->history.unrecorded |= classes;
    node_call_hooks(rows_lost, node);
}

uint64_t node_op_time_ms(const struct node *node, const struct op *op)
{
    if (op->kind == OP_GET && op->kv.past == PAST_VERSION)
        return 0; /* a version that is requested by its id is shown even if it has expired since */
    return op->at ? crdt_stamp_ms(op->at) : node_wall_ms(node);
}

/* --- Object Lock */

bool node_history_is_locked(const struct node *node, struct slice ns)
{
    const struct history_policy *policy =
        node->history.locked_count > 0 ? node_policy(node, ns) : NULL;

    return policy && policy->lock_epoch % 2 == 1;
}

/* A forged record or part would make the collector purge the chunks of a locked version. */
static bool policy_forbids_rows(const struct node *node, struct slice rows)
{
    struct row row;

    for (struct reader in = reader_over(rows); row_read(&in, &row) == STATUS_OK;) {
        struct slice ns = slice_equal(row.ns, slice_text(FILES_NAMESPACE))
                              ? file_record_bucket(row.name)
                              : row.ns;

        if (ns.size == 0 || node_history_is_locked(node, ns))
            return true;
    }
    return false;
}

static bool policy_only_reads(const struct node *node, struct slice steps)
{
    return steps.size > 0 && node->value_type->is_read_only(steps);
}

bool node_history_forbids(const struct node *node, const struct op *op)
{
    struct txn_part part;

    if (node->history.locked_count == 0 || op->honors_object_lock)
        return false;
    if (op->kind == OP_RESTORE)
        return policy_forbids_rows(node, op->restore.rows);
    if (op_is_update(op, UPDATE_TXN) && op->kv.is_multi_row) {
        for (struct reader in = reader_over(op->kv.body); txn_part_take(&in, &part);)
            if (node_history_is_locked(node, part.ns) &&
                (part.type != UPDATE_EDIT || part.other.size > 0 ||
                 !policy_only_reads(node, part.then)))
                return true;
        return false;
    }
    if (op_is_update(op, UPDATE_EDIT) && !op->kv.is_multi_row &&
        policy_only_reads(node, op->kv.body))
        return false;
    return (node_op_is_write(op) || op->kind == OP_PURGE || op->kind == OP_ERASE ||
            op->kind == OP_ROLLBACK || op->kind == OP_SPACE_DELETE) &&
           node_history_is_locked(node, op->ns);
}

/* --- garbage collection */

uint64_t node_history_bit(struct slice ns)
{
    return UINT64_C(1) << hash_xxh64(0, ns.data, ns.size) % 64;
}

bool node_history_keeps_row(struct slice name)
{
    size_t size = store_name_key(name).size;

    return name.size < size + 2 || chunk_name_of_row(name) ||
           (name.data[size + 1] != 0 && name.data[size + 1] != STORE_PATH_VERSION);
}

/* A listing of the past finds a key by its head, so a tombstone stays as long as its versions. */
enum history_need node_history_need(const struct node *node, struct slice row_key,
                                    const struct crdt_object *object, uint64_t *bit)
{
    struct slice ns, name;
    uint64_t until, gone;

    if (!node_row_split(row_key, &ns, &name))
        return HISTORY_UNRELATED;
    if (store_name_is_version(name)) {
        *bit = node_history_bit(ns);
        return crdt_object_stamp_max(object) > node_history_horizon(node, ns) &&
                       !crdt_object_is_dead(object, 0)
                   ? HISTORY_NEEDED
                   : HISTORY_OVER;
    }
    if (!node_history_is_on(node, ns) || !node_history_keeps_row(name) ||
        crdt_object_is_purged(object) || (gone = crdt_object_gone(object)) > node->wall_ms)
        return HISTORY_UNRELATED;
    *bit = node_history_bit(ns);
    until = crdt_object_closed(object);
    until = until > crdt_stamp_of(gone) ? until : crdt_stamp_of(gone);
    return until > node_history_horizon(node, ns) ? HISTORY_NEEDED : HISTORY_UNRELATED;
}

bool node_history_has_counted(const struct node *node, struct slice ns, uint32_t partition,
                              uint64_t gone_ms)
{
    const struct node_history *history = &node->history;

    return history->expiries_until_ms && gone_ms > 1 && node_history_limit(node, ns) > 0 &&
           (gone_ms <= history->expiries_since_ms ||
            gone_ms <= history->expiries_until_ms[partition]);
}
