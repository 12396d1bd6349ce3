/* node_backups.c: the records about backups (enum backup_record), as a replicated list. Of two
 * versions of a record, the one with the greater number wins. That is a timestamp unless clocks
 * have gone back, so the record has its time separately. An entry is record u8 | number u64 |
 * milliseconds since 1970 u64 | body. */
#include "node_metadata_impl.h"

#define ENTRY_HEAD 17u       /* bytes before the body */
#define AHEAD_MAX_MS 600000u /* beyond this, the time of a record is that of a wrong clock */

struct node_backups {
    struct backup_entry {
        uint32_t size; /* 0: it has never been written */
        uint8_t bytes[ENTRY_HEAD + BACKUP_RECORD_MAX];
    } entries[BACKUP_RECORDS];
    uint64_t digest;
};

static struct slice backups_bytes(const struct backup_entry *entry)
{
    return slice_of(entry->bytes, entry->size);
}

/* Returns a copy of an entry's body, for a result. */
static struct slice backups_body(struct node *node, const struct backup_entry *entry)
{
    return effects_copy(node->fx, slice_of(entry->bytes + ENTRY_HEAD,
                                           entry->size > 0 ? entry->size - ENTRY_HEAD : 0));
}

static uint64_t backups_stamp(const struct node *node, enum backup_record record)
{
    return bytes_load_u64(node->state.backups->entries[record].bytes + 1);
}

/* Returns 0 for a time in the future, which would hide the lack of later backups. */
static uint64_t backups_time(const struct node *node, enum backup_record record)
{
    uint64_t ms = bytes_load_u64(node->state.backups->entries[record].bytes + 9);

    return ms <= node->wall_ms + AHEAD_MAX_MS ? ms : 0;
}

/* Returns the entry if `bytes` are a later version of it, and otherwise NULL. */
static const struct backup_entry *backups_take(struct node *node, struct slice bytes)
{
    struct node_backups *backups = node->state.backups;
    struct backup_entry *entry;

    if (bytes.size < ENTRY_HEAD || bytes.size > sizeof entry->bytes ||
        bytes.data[0] >= BACKUP_RECORDS || bytes_load_u64(bytes.data + 1) > CRDT_STAMP_MAX)
        return NULL;
    entry = &backups->entries[bytes.data[0]];
    if (slice_compare(bytes, backups_bytes(entry)) <= 0)
        return NULL;
    backups->digest += hash_xxh64(0, bytes.data, bytes.size) -
                       (entry->size > 0 ? hash_xxh64(0, entry->bytes, entry->size) : 0);
    memcpy(entry->bytes, bytes.data, bytes.size);
    entry->size = (uint32_t)bytes.size;
    return entry;
}

static const void *backups_at(const struct node *node, uint32_t index)
{
    array_each (const struct backup_entry, entry, node->state.backups->entries, BACKUP_RECORDS)
        if (entry->size > 0 && index-- == 0)
            return entry;
    return NULL;
}

static void backups_encode(struct node *node, const void *entry, struct writer *name,
                           struct writer *body)
{
    (void)node;
    write_u8(name, backups_bytes(entry).data[0]);
    write_slice(body, backups_bytes(entry));
}

static void backups_merge(struct node *node, uint64_t peer, struct slice body)
{
    const struct backup_entry *entry = backups_take(node, body);

    (void)peer;
    if (entry)
        (void)node_replicated_changed(node, SUBSYSTEM_BACKUPS, entry, 0);
}

static uint64_t backups_digest(const struct node *node)
{
    return node->state.backups->digest;
}

static void backups_show(struct node *node, struct result_cluster *status)
{
    const struct backup_entry *attempt = &node->state.backups->entries[BACKUP_ATTEMPT];

    status->backup_attempt = backups_body(node, attempt);
    status->backup_attempt_ms = backups_time(node, BACKUP_ATTEMPT);
    status->backup_ms = backups_time(node, BACKUP_VERIFIED);
    status->has_backup_plan = node->state.backups->entries[BACKUP_PLAN].size > ENTRY_HEAD;
    status->backup_plan_ms = backups_time(node, BACKUP_PLAN);
}

static void backups_gauges(struct node *node)
{
    metric_set(&node->metrics, METRIC_BACKUP_VERIFIED, backups_time(node, BACKUP_VERIFIED) / 1000);
}

static const struct replicated_list backups_list = {.prefix = "backups/",
                                                    .at = backups_at,
                                                    .encode = backups_encode,
                                                    .merge = backups_merge,
                                                    .digest = backups_digest};

const struct node_subsystem node_backups_subsystem = {.state_size = sizeof(struct node_backups),
                                                      .show = backups_show,
                                                      .gauges = backups_gauges,
                                                      .list = &backups_list};

/* --- OP_BACKUPS */

static void backups_reply(struct node *node, struct node_task *task, enum status status)
{
    if (!task->is_cancelled) {
        struct result *result =
            node_reply_client(node, &(struct op){.kind = OP_BACKUPS}, task->ticket,
                              &(struct node_outcome){.status = status});
        struct result_backup *rows = effects_alloc(node->fx, BACKUP_RECORDS * sizeof *rows);

        for (unsigned i = 0; i < BACKUP_RECORDS; i++) {
            rows[i].body = backups_body(node, &node->state.backups->entries[i]);
            rows[i].stamp = backups_stamp(node, (enum backup_record)i);
            rows[i].time_ms = backups_time(node, (enum backup_record)i);
        }
        result->backups = rows;
    }
    node_task_end(node, task);
}

static void backups_expired(struct node *node, struct node_task *task)
{
    backups_reply(node, task, STATUS_DEADLINE);
}

static void backups_write(struct node *node, struct node_task *task)
{
    const struct op_backups *write = &task->op.backups;
    struct writer out = effects_writer(node->fx, ENTRY_HEAD + write->body.size);
    uint64_t last = backups_stamp(node, write->record), stamp = crdt_stamp_of(node->wall_ms);
    bool is_past =
        write->record == BACKUP_VERIFIED && write->taken_ms < node->wall_ms + AHEAD_MAX_MS;
    const struct backup_entry *entry;
    struct message message;

    write_u8(&out, (uint8_t)write->record);
    write_u64(&out, stamp > last ? stamp : last + 1);
    write_u64(&out, is_past ? write->taken_ms : node->wall_ms);
    write_slice(&out, write->body);
    if ((write->record == BACKUP_VERIFIED &&
         (!is_past || write->taken_ms < backups_time(node, BACKUP_VERIFIED))) ||
        !(entry = backups_take(node, writer_done(&out)))) {
        backups_reply(node, task, STATUS_OK);
        return;
    }
    message = node_replicated_message(node, SUBSYSTEM_BACKUPS, entry);
    node_send_all(node, &message);
    if (!node_replicated_changed(node, SUBSYSTEM_BACKUPS, entry, task->id))
        backups_reply(node, task, STATUS_OVERLOAD);
}

void node_backups_begin(struct node *node, struct node_task *task)
{
    static const struct task_handlers handlers = {.stored = backups_reply,
                                                  .expired = backups_expired};

    task->handlers = &handlers;
    if (!task->op.backups.is_write)
        backups_reply(node, task, STATUS_OK);
    else if (node->is_read_only)
        backups_reply(node, task, STATUS_READ_ONLY);
    else if (node_clock_admits(node, task))
        backups_write(node, task);
}
