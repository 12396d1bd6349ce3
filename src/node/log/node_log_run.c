/* node_log_run.c: the history of a key between two of its rows (docs/internals/history.md#runs).
 * A replica retains only the rows that it replaces. So a checkpoint also writes the versions in
 * between, as one retained row: the first of them whole, and the others as a run of changes.
 *
 *   run   the writer of the first version u32 | changes (node_log_change.c), or 0 and their frame
 *
 * The name of the row has the size of the run before it is compressed. */
#include "node_log_impl.h"

/* Returns a value as a version of history, which lasts for this step. */
static struct version run_version(struct node *node, struct log_value *value, struct dot previous,
                                  bool omits_body)
{
    SCRATCH struct crdt_order order;
    struct version version;
    struct blob *row;

    order = (struct crdt_order){.previous = previous};
    row =
        node_log_value_row(value, omits_body ? SLICE_NONE : node_log_value_body(node, value, NULL),
                           &order, value->value.stamp);
    if (!node_version_of(node, blob_slice(row), &version))
        ensure_unreachable();
    blob_drop(&row);
    if (omits_body)
        version.size = (uint32_t)(value->open ? node->value_type->encoded_size(value->open)
                                              : value->value.body.size);
    return version;
}

/* Compresses the changes of a run in place, if that is worth it. */
static struct slice run_pack(struct node *node, struct writer *run)
{
    size_t head = sizeof(uint32_t);
    struct slice frame = node_log_pack(node, slice_of(run->data + head, run->size - head));

    if (frame.size > 0) {
        run->size = head;
        write_u8(run, 0);
        write_slice(run, frame);
    }
    return writer_done(run);
}

/* Returns the changes that follow the writer of a run, which last for this step. */
static struct reader run_unpack(struct node *node, struct reader in)
{
    struct blob *changes;

    if (reader_left(&in) == 0 || in.data[in.at] != 0) /* no change has the size 0 */
        return in;
    changes = node_log_unpack(slice_of(in.data + in.at + 1, reader_left(&in) - 1));
    if (changes)
        effects_hold_blob(node->fx, changes);
    return reader_over(blob_slice(changes));
}

void node_log_run_put(struct node *node, struct node_log *log, struct log_row *row)
{
    const struct log_last *last = &row->last;
    struct reader in = reader_over(slice_of(row->changes.data, last->first_end));
    struct writer run = effects_writer(node->fx, sizeof(uint32_t) + last->start - last->first_end);
    SCRATCH uint8_t buffer[VERSION_NAME_MAX];
    SCRATCH struct crdt_object object;
    SCRATCH struct crdt_order order;
    struct log_change first;
    struct log_value value;
    struct version version;
    struct slice name, bytes;

    node_log_value_open(&value, row->value, &order);
    while (node_log_change_take(&in, &first))
        if (!node_log_change_apply(node, &value, &first, SLICE_NONE))
            ensure_unreachable();
    version = run_version(node, &value, last->first_previous, false);
    node_log_value_close(node, &value);
    write_u32(&run, first.writer);
    write_bytes(&run, row->changes.data + last->first_end, last->start - last->first_end);
    version.run = writer_done(&run);
    version.until = row->key.now.time;
    name = node_version_name(log_row_name(row), &version, buffer);
    version.run = run_pack(node, &run);
    bytes = node_version_wrap(node, &version, last->writer, row->key.now.value.stamp, &object);
    ensure(bytes.size > 0);
    node_log_entry_put_other(
        log, node_log_entry_open(node, log, LOG_ROW_OVERHEAD + name.size + bytes.size), name,
        blob_keep(bytes));
}

/* Returns the number of versions up to the last that a query wants, or 0. */
static uint32_t run_find(const struct version *row, struct reader in,
                         const struct log_run_query *query)
{
    struct log_change change = {.revision = row->revision, .time = row->time};
    uint32_t count = 1;

    while (change.revision != query->last.actor || change.time != query->last.stamp) {
        if (!node_log_change_take(&in, &change))
            return 0;
        count += change.time <= query->at;
    }
    return count;
}

const struct version *node_log_run_versions(struct node *node, const struct version *row,
                                            const struct log_run_query *query, uint32_t *count)
{
    struct reader run = reader_over(row->run);
    struct log_change change = {.writer = read_u32(&run)};
    struct reader in = run_unpack(node, run);
    uint32_t left = run_find(row, in, query);
    struct dot previous = row->previous;
    SCRATCH struct crdt_order order;
    struct version *versions;
    struct log_value value;
    struct blob *first;

    *count = left < query->limit ? left : query->limit;
    if (*count == 0 || row->run.size == 0)
        return row;
    versions = effects_alloc(node->fx, *count * sizeof(*versions));
    first = blob_keep(row->object);
    node_log_value_open(&value, first, &order);
    blob_drop(&first);
    while (left-- > 0) {
        if (left < *count) {
            versions[left] = run_version(node, &value, previous, query->omits_bodies);
            versions[left].until = row->until;
            versions[left].writer = change.writer;
        }
        previous = (struct dot){value.value.stamp, value.time};
        if (left > 0 && (!node_log_change_take(&in, &change) ||
                         !node_log_change_apply(node, &value, &change, SLICE_NONE)))
            *count = left = 0;
    }
    node_log_value_close(node, &value);
    return versions;
}
