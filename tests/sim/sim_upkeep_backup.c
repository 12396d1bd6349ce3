/* sim_upkeep_backup.c: an operator takes a backup while clients work, and restores it after some
 * keys were deleted or overwritten. The delay in between decides whether tombstones still exist.
 * The operator drives the flows of backup.h, as the command-line tool does. Between two ops, lists
 * and a large file may be rewritten, and the collector may run.
 *
 *   U5  a backup has all chunks of its collections and files; a restore brings back every archived
 *       key that is absent, and keeps newer values */
#include "backup.h"
#include "redis.h"
#include "sim_upkeep.h"

#define ARCHIVE_MAX (16u << 20)
#define BATCH_ROWS 16u /* of a page, and of a block that is restored */
#define TRIES 20u      /* of one request */

struct backup {
    struct sim *sim;
    struct buffer rows;
    struct backup_flow *flow; /* the one that is running */
    bool has_op;
    struct op snapshot;   /* `at` is its time; 0: there is none */
    uint32_t busy_lists;  /* those that may be written while the backup is taken */
    unsigned disruptions; /* how many more times that happens */
    struct upkeep_file file;
};

/* Sends a request until it succeeds or finds no key. A failure ends the run. */
static enum status backup_call(struct backup *backup, const struct op *op, upkeep_take *take)
{
    struct sim *sim = backup->sim;
    enum status status = STATUS_CLOSED;

    for (uint32_t i = 0; i < TRIES && !sim->failure[0]; i++) {
        status = upkeep_call(upkeep_entry(sim), op, take, backup);
        if (status == STATUS_OK || (status == STATUS_MISSING && op->kind == OP_GET))
            return status;
        upkeep_wait(sim, INSTANT_MS(500));
    }
    sim_fail(sim, "U5: an op of kind %d fails in a backup or a restore: %s", (int)op->kind,
             status_text(status));
    return status;
}

static void backup_resume(void *context, const struct result *result)
{
    struct backup *backup = context;

    backup->flow->now_ms = upkeep_wall_ms(backup->sim);
    backup->has_op = flow_resume(&backup->flow->flow, result, 0);
}

/* Runs the next op of the flow. */
static void backup_step(struct backup *backup)
{
    struct op op = backup->flow->flow.op;
    enum status status;

    if (op.kind == OP_SCAN && op.scan.is_onward)
        op.scan.limit = BATCH_ROWS;
    status = backup_call(backup, &op, backup_resume);
    if (status != STATUS_OK)
        backup_resume(backup, &(struct result){.kind = op.kind, .status = status});
    if (backup->flow->outcome != BACKUP_OK)
        sim_fail(backup->sim, "U5: a backup or a restore ends with the outcome %d, about %.*s",
                 (int)backup->flow->outcome, (int)backup->flow->subject.name.size,
                 (const char *)backup->flow->subject.name.data);
}

/* --- taking the backup */

static bool backup_put(void *context, struct slice block)
{
    return buffer_append(&((struct backup *)context)->rows, block.data, block.size);
}

static void backup_take_snapshot(void *context, const struct result *result)
{
    ((struct backup *)context)->snapshot.at = result->revision;
}

static void backup_step_snapshot(struct backup *backup, unsigned step)
{
    struct op op = {.kind = OP_SNAPSHOT, .snapshot = backup->snapshot.snapshot};

    op.snapshot.step = step;
    (void)backup_call(backup, &op, step == SNAPSHOT_OPEN ? backup_take_snapshot : NULL);
}

/* Replaces chunks that the scan may not have reached, and gives the cluster time to delete them. */
static void backup_disrupt(struct backup *backup, const struct backup_save *save)
{
    struct sim *sim = backup->sim;
    struct upkeep *upkeep = sim->state;

    if (backup->disruptions == 0 ||
        !prng_chance(&upkeep->rng, 1, save->collection.root.size > 0 ? 2 : 6))
        return;
    backup->disruptions--;
    upkeep_require(sim, ACTION_DELETE, backup->busy_lists);
    upkeep_require(sim, ACTION_WRITE, backup->busy_lists);
    upkeep_file_write(sim, &backup->file);
    upkeep_wait(sim, prng_below(&upkeep->rng, INSTANT_S(8)));
    upkeep_file_collect(sim);
    if (save->snapshot)
        backup_step_snapshot(backup, SNAPSHOT_RENEW);
}

static void backup_take(struct backup *backup)
{
    struct sim *sim = backup->sim;
    struct upkeep *upkeep = sim->state;
    struct backup_save save = {.base.flow.context = backup, .put = backup_put};

    if (prng_chance(&upkeep->rng, 1, 3)) {
        backup->snapshot.snapshot.id = prng_next(&upkeep->rng) | 1;
        backup_step_snapshot(backup, SNAPSHOT_OPEN);
    }
    save.snapshot = backup->snapshot.at;
    backup->flow = &save.base;
    for (backup->has_op = backup_save_start(&save); backup->has_op && !sim->failure[0];) {
        backup_disrupt(backup, &save);
        backup_step(backup);
    }
    if (save.incomplete > 0)
        sim_fail(sim, "U5: a backup reports an incomplete file");
    if (save.snapshot)
        backup_step_snapshot(backup, SNAPSHOT_CLOSE);
    backup_save_close(&save);
}

static struct reader backup_reader(const struct backup *backup)
{
    return reader_over(slice_of(backup->rows.data, backup->rows.size));
}

static void backup_require_chunk(void *context, const uint8_t *name)
{
    const struct backup *backup = context;
    struct reader in = backup_reader(backup);

    for (struct row row; row_read(&in, &row) == STATUS_OK;)
        if (chunk_name_of_row(row.name) &&
            memcmp(chunk_name_of_row(row.name), name, CHUNK_NAME_SIZE) == 0)
            return;
    sim_fail(backup->sim, "U5: a backup lacks a chunk of a list");
}

/* --- restoring it */

static void backup_survey(struct backup *backup, struct backup_restore *restore)
{
    struct reader in = backup_reader(backup);

    for (struct row row; row_read(&in, &row) == STATUS_OK;) {
        (void)backup_restore_survey(restore, &row);
        redis_list_chunks(backup_collection_root(row.object), backup_require_chunk, backup);
    }
    if (backup_restore_incomplete(restore) > 0)
        sim_fail(backup->sim, "U5: a backup lacks a chunk of a file");
}

static void backup_drive_restore(struct backup *backup, bool has_op)
{
    struct upkeep *upkeep = backup->sim->state;

    for (backup->has_op = has_op; backup->has_op && !backup->sim->failure[0];) {
        if (prng_chance(&upkeep->rng, 1, 12))
            upkeep_file_collect(backup->sim);
        backup_step(backup);
    }
}

static void backup_restore(struct backup *backup)
{
    struct sim *sim = backup->sim;
    struct upkeep *upkeep = sim->state;
    struct backup_restore restore = {.base.now_ms = upkeep_wall_ms(sim),
                                     .number = prng_next(&upkeep->rng) | 1};
    struct reader in = backup_reader(backup);
    struct row row;

    backup->flow = &restore.base;
    backup_restore_open(&restore);
    backup_survey(backup, &restore);
    while (reader_left(&in) > 0 && !sim->failure[0]) {
        size_t start = in.at;

        for (uint32_t i = 0; i < BATCH_ROWS && row_read(&in, &row) == STATUS_OK; i++)
            continue;
        backup_drive_restore(
            backup, backup_restore_send(&restore, slice_of(in.data + start, in.at - start)));
    }
    if (!sim->failure[0])
        backup_drive_restore(backup, backup_restore_finish(&restore));
    backup_restore_close(&restore);
}

/* Records the last acknowledged write of each key in a set. */
static void backup_expect(const struct upkeep *upkeep, uint32_t keys,
                          uint32_t expected[UPKEEP_KEYS])
{
    for (uint32_t key = 0; key < UPKEEP_KEYS; key++)
        if (keys >> key & 1)
            expected[key] = upkeep->keys[key].acked;
}

static void backup_compare(struct sim *sim, uint32_t keys, uint32_t deleted,
                           const uint32_t expected[UPKEEP_KEYS])
{
    const struct upkeep *upkeep = sim->state;

    upkeep_require(sim, ACTION_READ, keys);
    for (uint32_t key = 0; key < UPKEEP_KEYS; key++) {
        const struct upkeep_key *client = &upkeep->keys[key];
        char name[16];

        if (!(keys >> key & 1) || client->seen == expected[key] ||
            client->writes[client->seen].state == WRITE_UNKNOWN)
            continue;
        (void)upkeep_key_name(key, 0, name);
        sim_fail(sim, "U5: %s %s has the value of write %u (0: none) after a restore, not of %u",
                 deleted >> key & 1 ? "deleted" : "live", name, client->seen, expected[key]);
    }
}

void upkeep_check_restore(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;
    uint32_t idle = KEYS_WORKING & ~KEYS_MORTAL & (uint32_t)prng_next(&upkeep->rng);
    uint32_t deleted = idle & (uint32_t)(prng_next(&upkeep->rng) | prng_next(&upkeep->rng));
    uint32_t held = upkeep->held, expected[UPKEEP_KEYS] = {0}, archived[UPKEEP_KEYS];
    bool keeps_file = prng_chance(&upkeep->rng, 1, 3);
    struct backup backup = {.sim = sim,
                            .rows.max = ARCHIVE_MAX,
                            .busy_lists = KEYS_WORKING & KEYS_LISTS & ~idle,
                            .disruptions = 3};

    upkeep->held |= idle;
    upkeep_require(sim, ACTION_WRITE, idle);
    backup_expect(upkeep, idle, expected);
    upkeep_file_write(sim, &backup.file);
    backup_take(&backup);
    if (!keeps_file)
        upkeep_file_delete(sim, &backup.file);
    else if (prng_chance(&upkeep->rng, 1, 2))
        upkeep_file_write(sim, &backup.file);
    for (uint32_t key = 0; key < UPKEEP_KEYS; key++)
        archived[key] = upkeep->keys[key].count;
    upkeep_require(sim, ACTION_DELETE, deleted);
    upkeep_require(sim, ACTION_WRITE, idle & ~deleted);
    backup_expect(upkeep, idle & ~deleted, expected);
    upkeep_wait(sim, prng_below(&upkeep->rng, INSTANT_S(5)));
    if (prng_chance(&upkeep->rng, 1, 3))
        sim_skip(sim, prng_between(&upkeep->rng, 1, 48) * UPKEEP_HOUR_MS);
    for (uint32_t key = 0; key < UPKEEP_KEYS; key++)
        upkeep->keys[key].archived = archived[key];
    upkeep->has_restored = true;
    backup_restore(&backup);
    backup_compare(sim, idle, deleted, expected);
    upkeep_file_collect(sim);
    upkeep_file_require(sim, &backup.file, keeps_file ? backup.file.version : 1);
    upkeep_file_discard(sim, &backup.file);
    buffer_close(&backup.rows);
    upkeep->held = held;
}
