/* node_scan_past.c: what a scan does differently for a read of the past
 * (docs/internals/history.md#reading-the-past).
 *
 * A replica that does not answer may hold a version that is chosen later, but has an earlier time.
 * So the scan asks all replicas if it can. Otherwise a strong key is final only if a Paxos round
 * has closed it. A backup reads each key once, so a quorum is enough for it.
 *
 * In a `together` namespace, every stored row is chosen, and the barrier has closed all keys. A
 * quorum is therefore enough. */
#include "node_bulk_impl.h"

#define ALL_US INSTANT_S(1) /* then a scan stops waiting for all replicas */
#define ALL_PAUSES_MAX 6u
#define DOUBT "?" /* no encoded object is so short */

bool node_scan_is_doubt(struct slice object)
{
    return slice_equal(object, slice_text(DOUBT));
}

void node_scan_widen(struct node *node, struct node_task *task, struct quorum_request *request)
{
    bool is_closed = task->op.at > HISTORY_ANY_TIME && node_space_is_together(node, task->op.ns);

    SCAN(task)->asks_all =
        task->op.at != 0 && !SCAN(task)->asks_quorum && !task->op.scan.is_backup && !is_closed;
    for (uint8_t i = 0; i < request->owner_count; i++)
        SCAN(task)->asks_all &= request->owners[i].is_reachable;
    if (!SCAN(task)->asks_all)
        return;
    request->consistency = CONSISTENCY_ALL;
    request->deadline = node->now + instant_min(ALL_US, (task->deadline - node->now) / 3 + 1);
}

bool node_past_repeats(struct node *node, struct node_task *task, enum status status,
                       bool *asks_quorum)
{
    bool is_scan = task->op.kind == OP_SCAN;
    bool asked_all = is_scan ? SCAN(task)->asks_all : LISTING(task)->asks_all;

    if (task->op.at == 0)
        return false;
    if (!node_history_covers(node, is_scan && task->op.scan.is_backup ? SLICE_NONE : task->op.ns,
                             task->op.at)) {
        node_task_fail(node, task, STATUS_NO_HISTORY);
        return true;
    }
    if (status == STATUS_OK || (status != STATUS_LAYOUT && status != STATUS_OVERLOAD && !asked_all))
        return false;
    *asks_quorum |= (status != STATUS_LAYOUT && status != STATUS_OVERLOAD) ||
                    (task->pauses >= ALL_PAUSES_MAX && node->now > task->started + ALL_US);
    node_task_pause(node, task);
    return true;
}

static bool scan_is_final(struct node *node, const struct node_task *task, struct slice row_key,
                          struct slice row, bool is_apart)
{
    struct crdt_object *head = &node->object_a;
    struct slice ns, name;
    bool is_together;

    if (!node_row_split(row_key, &ns, &name) || store_name_is_element(name) ||
        !(place_spaces_is_strong(node->spaces, ns) || txn_is_record(ns)))
        return true;
    is_together = node_space_is_together(node, ns);
    if ((is_apart && !is_together) || crdt_object_decode(row, head) != STATUS_OK ||
        !crdt_order_is_closed(head))
        return false;
    if (task->op.at == HISTORY_ANY_TIME)
        return !crdt_order_is_locked(head); /* its transaction may have been acknowledged */
    if (crdt_object_closed(head) >= task->op.at)
        return true;
    /* A round that was prepared before this scan may complete a lock without seeing the floor. */
    return !crdt_order_is_locked(head) &&
           (is_together || SCAN(task)->asks_all ||
            (task->op.scan.is_backup &&
             crdt_order_promised(head) <= crdt_order_ballot(crdt_order_version(head))));
}

struct slice node_scan_withhold(struct node *node, const struct node_task *task,
                                const struct quorum_output *done)
{
    struct writer out = effects_writer(node->fx, done->object.size + 1);
    struct reader in = reader_over(done->object);

    for (uint32_t i = 0; i < done->item_count; i++) {
        struct slice row_key = read_slice(&in, read_u16(&in));
        struct slice row = read_slice(&in, read_u32(&in));

        if (!scan_is_final(node, task, row_key, row, bitmap_has(done->apart, i)))
            row = slice_text(DOUBT);
        write_sized16(&out, row_key);
        write_sized32(&out, row);
    }
    return writer_done(&out);
}

enum status node_scan_keep_head(struct node *node, struct node_read *read, struct slice row_key,
                                struct slice head)
{
    SCRATCH uint8_t name[VERSION_NAME_MAX], buffer[STORE_KEY_SIZE_MAX];
    struct version version;
    struct slice ns, key;
    struct writer out;
    uint64_t prefix;

    if (store_key_split(row_key, &prefix, &ns, &key) != STATUS_OK ||
        node_row_is_quarantined(node, row_key) || !node_version_of(node, head, &version))
        return STATUS_CORRUPT;
    row_key = store_key_obj(prefix, ns, node_version_name(key, &version, name), buffer);
    if (version.object.size == 0 || slice_compare(row_key, blob_slice(read->until)) < 0)
        return STATUS_OK;
    head = node_version_wrap(node, &version, 0, 0, &node->object_a);
    read->rows.max = FRAME_BODY_MAX;
    out = buffer_writer(&read->rows, 6 + row_key.size + head.size);
    if (!out.data || head.size == 0)
        return STATUS_MEMORY;
    write_sized16(&out, row_key);
    write_sized32(&out, head);
    read->rows.size = out.size;
    return STATUS_OK;
}
