/* sim_upkeep_backup.c: an operator takes a backup while clients work, and restores it after some
 * keys were deleted or overwritten. The delay in between decides whether tombstones still exist.
 *
 *   U5  a restore brings back every archived key that is absent, and keeps newer values */
#include "redis.h"
#include "rows.h"
#include "sim_upkeep.h"

#define ARCHIVE_MAX (16u << 20)
#define BATCH_ROWS 16u
#define TRIES 20u /* of one request */

struct backup {
    struct buffer rows;
    uint64_t salt; /* makes the new names of chunks */
    bool is_complete;
    uint32_t partition; /* where the next page begins */
    uint8_t after[STORE_KEY_SIZE_MAX];
    size_t after_size;
};

static void backup_append(struct buffer *rows, const struct row *row)
{
    struct writer out = writer_over(buffer_reserve(rows, row_size(row)), row_size(row));

    ensure(out.data);
    row_write(&out, row);
    rows->size += out.size;
}

/* Like the command-line tool, it leaves deleted chunks out. */
static void backup_take_page(void *context, const struct result *result)
{
    static struct crdt_object object;
    struct backup *backup = context;

    for (uint32_t i = 0; i < result->scan.item_count; i++) {
        const struct result_item *item = &result->scan.items[i];

        ensure(crdt_object_decode(item->object, &object) == STATUS_OK);
        if (!chunk_name_of_row(item->key) || crdt_object_live_count(&object) > 0)
            backup_append(&backup->rows, &(struct row){item->ns, item->key, item->object});
    }
    backup->is_complete = !result->scan.is_truncated;
    backup->partition = result->scan.partition;
    backup->after_size = result->scan.is_truncated ? result->scan.next.size : 0;
    if (backup->after_size > 0)
        memcpy(backup->after, result->scan.next.data, backup->after_size);
}

/* Sends a request until it succeeds. False: it never did. */
static bool backup_call(struct sim *sim, const struct op *op, upkeep_take *take, void *context)
{
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < TRIES && !sim->failure[0]; i++) {
        status = upkeep_call(upkeep_entry(sim), op, take, context);
        if (status == STATUS_OK)
            return true;
        upkeep_wait(sim, INSTANT_MS(500));
    }
    sim_fail(sim, "U5: the %s fails: %s", take ? "backup" : "restore", status_text(status));
    return false;
}

static bool backup_read(struct sim *sim, struct backup *backup)
{
    while (!backup->is_complete) {
        struct op op = {.kind = OP_SCAN,
                        .scan.is_onward = true,
                        .scan.limit = BATCH_ROWS,
                        .scan.partition = backup->partition,
                        .scan.after = slice_of(backup->after, backup->after_size)};

        if (!backup_call(sim, &op, backup_take_page, backup))
            return false;
    }
    return true;
}

/* --- restoring */

struct backup_chunks {
    const struct backup *backup;
    bool is_missing;
};

static void backup_find_chunk(void *context, const uint8_t *name)
{
    struct backup_chunks *chunks = context;
    struct reader in = reader_over(slice_of(chunks->backup->rows.data, chunks->backup->rows.size));
    struct row row;

    while (row_read(&in, &row) == STATUS_OK)
        if (chunk_name_of_row(row.name) &&
            memcmp(chunk_name_of_row(row.name), name, CHUNK_NAME_SIZE) == 0)
            return;
    chunks->is_missing = true;
}

/* Returns whether the archive has all chunks of a row. The command-line tool reads a list again if
 * a writer replaced chunks during the backup; the simulated operator leaves that list out. */
static bool backup_is_whole(const struct backup *backup, const struct row *row)
{
    static struct crdt_object object;
    struct backup_chunks chunks = {.backup = backup};

    ensure(crdt_object_decode(row->object, &object) == STATUS_OK);
    if (object.value_count == 1 && object.values[0].kind == CRDT_REDIS)
        redis_list_chunks(object.values[0].body, backup_find_chunk, &chunks);
    return !chunks.is_missing;
}

static void backup_rename_chunk(void *context, const uint8_t *name)
{
    struct backup *backup = context;
    uint8_t *actor = backup->rows.data + (name - backup->rows.data);

    bytes_store_u64(actor, bytes_load_u64(actor) ^ backup->salt);
}

/* Like the command-line tool, it gives chunks new names: the old ones may be queued for deletion.
 */
static void backup_rename_chunks(struct backup *backup)
{
    static struct crdt_object object;
    struct reader in = reader_over(slice_of(backup->rows.data, backup->rows.size));
    struct row row;

    while (row_read(&in, &row) == STATUS_OK) {
        ensure(crdt_object_decode(row.object, &object) == STATUS_OK);
        if (chunk_name_of_row(row.name))
            backup_rename_chunk(backup, chunk_name_of_row(row.name));
        else if (object.value_count == 1 && object.values[0].kind == CRDT_REDIS)
            redis_list_chunks(object.values[0].body, backup_rename_chunk, backup);
    }
}

/* Restores either the chunks or all other rows. False: a request failed. */
static bool backup_restore(struct sim *sim, const struct backup *backup, bool are_chunks)
{
    struct reader in = reader_over(slice_of(backup->rows.data, backup->rows.size));
    struct buffer batch;
    bool is_good = true;
    struct row row;

    buffer_init(&batch, RESTORE_BODY_MAX);
    while (is_good && reader_left(&in) > 0) {
        batch.size = 0;
        for (uint32_t i = 0; i < BATCH_ROWS && row_read(&in, &row) == STATUS_OK; i++)
            if (!chunk_name_of_row(row.name) == !are_chunks && backup_is_whole(backup, &row))
                backup_append(&batch, &row);
        if (batch.size > 0)
            is_good = backup_call(
                sim,
                &(struct op){.kind = OP_RESTORE, .restore.rows = slice_of(batch.data, batch.size)},
                NULL, NULL);
    }
    buffer_close(&batch);
    return is_good;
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
    struct backup backup = {.salt = prng_next(&upkeep->rng)};
    bool is_read;

    upkeep->held |= idle;
    upkeep_require(sim, ACTION_WRITE, idle);
    backup_expect(upkeep, idle, expected);
    buffer_init(&backup.rows, ARCHIVE_MAX);
    is_read = backup_read(sim, &backup);
    backup_rename_chunks(&backup);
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
    if (is_read && backup_restore(sim, &backup, true) && backup_restore(sim, &backup, false))
        backup_compare(sim, idle, deleted, expected);
    buffer_close(&backup.rows);
    upkeep->held = held;
}
