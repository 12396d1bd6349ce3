/* sim_disk.c: a disk that keeps what was synced and, of the rest, a random prefix. Reads see what
 * is synced; a seed decides which of them are cold. A disk with a capacity refuses writes as
 * host_commit.c does; deleted rows free their space at once. */
#include <stdlib.h>

#include "sim_together.h"
#include "wal.h"

#define MIN_FREE (64ull << 20) /* storage.min_free: far more than a run writes */

static const struct store *disk_ports(const struct sim_disk *disk, struct store *ports)
{
    *ports = store_memory_ports(disk->synced);
    return ports;
}

static enum status disk_get(void *context, enum store_family family, struct slice key,
                            struct store_pin *pin)
{
    struct sim_node *peer = context;
    struct store memory;

    if (peer->sim->plan.cold && prng_chance(&peer->sim->rng, peer->sim->plan.cold, 1000))
        return STATUS_COLD;
    if (sim_rot_refuses(peer, family, key))
        return STATUS_CORRUPT;
    disk_ports(&peer->disk, &memory);
    return memory.get(memory.context, family, key, pin);
}

static void disk_release(void *context, struct store_pin *pin)
{
    struct sim_node *peer = context;
    struct store memory;

    disk_ports(&peer->disk, &memory);
    memory.release(memory.context, pin);
}

/* The free space at which each level ends. */
static const uint64_t FLOORS[] = {[SPACE_AMPLE] = MIN_FREE,
                                  [SPACE_RESERVE] = MIN_FREE / 2,
                                  [SPACE_SCARCE] = MIN_FREE / 8 * 3,
                                  [SPACE_EXHAUSTED] = 0};

void sim_disk_fill(struct sim_node *peer, enum sim_space_left level)
{
    peer->disk.capacity = 0;
    if (level != SPACE_AMPLE)
        peer->disk.capacity =
            store_memory_bytes(peer->disk.synced) + (FLOORS[level - 1] + FLOORS[level]) / 2;
}

void sim_disk_fill_after(struct sim_node *peer, uint64_t bytes)
{
    peer->disk.capacity = store_memory_bytes(peer->disk.synced) + bytes + MIN_FREE;
}

/* Returns the level at which the disk would be with so many more bytes. */
static enum sim_space_left disk_level_with(const struct sim_node *peer, uint64_t bytes)
{
    uint64_t used = store_memory_bytes(peer->disk.synced) + bytes;
    enum sim_space_left level = SPACE_AMPLE;

    while (peer->disk.capacity && level < SPACE_EXHAUSTED &&
           used + FLOORS[level] > peer->disk.capacity)
        level++;
    return level;
}

enum sim_space_left sim_disk_level(const struct sim_node *peer)
{
    return disk_level_with(peer, 0);
}

static bool disk_has_space(const struct sim_node *peer, const struct sim_batch *batch)
{
    static const enum sim_space_left NEEDED[] = {[STORE_RESERVE_ALL] = SPACE_SCARCE,
                                                 [STORE_RESERVE_REPAIRS] = SPACE_RESERVE,
                                                 [STORE_RESERVE_NONE] = SPACE_AMPLE};
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < batch->count; i++)
        bytes += batch->rows[i].key.size + batch->rows[i].value.size;
    if ((batch->follows_refusal && store_is_dependent(batch->rows, batch->count)) ||
        sim_together_refuses(peer->sim, batch))
        return false;
    return disk_level_with(peer, bytes) <= NEEDED[store_reserve_of(batch->rows, batch->count)];
}

/* Looks at a batch as the checks do that know what a node may write. */
static void disk_check(struct sim_node *peer, const struct effect *effect)
{
    sim_check_write(peer->sim, effect->write.rows, effect->write.count);
    sim_gc_write(peer->sim, peer, effect);
    sim_hints_write(peer->sim, peer, effect);
    sim_together_write(peer->sim, peer, effect);
}

/* A store that waits for nothing: what is queued beside it comes later. */
static enum status disk_apply_now(void *context, const struct store_row *rows, uint32_t count)
{
    struct sim_node *peer = context;
    struct effect effect = {.kind = EFFECT_WRITE, .write = {.rows = rows, .count = count}};
    struct store memory;

    disk_check(peer, &effect);
    disk_ports(&peer->disk, &memory);
    return memory.apply(memory.context, rows, count);
}

void sim_disk_open(struct sim_node *peer)
{
    peer->disk.synced = store_memory_new(1ull << 30);
    peer->disk.first = NULL;
    peer->disk.last = &peer->disk.first;
    peer->store = (struct store){.get = disk_get,
                                 .release = disk_release,
                                 .apply = disk_apply_now,
                                 .context = peer,
                                 .is_immediate = peer->sim->plan.is_immediate};
    ensure(peer->disk.synced != NULL);
}

static void disk_drop(struct sim_disk *disk)
{
    while (disk->first) {
        struct sim_batch *next = disk->first->next;

        free(disk->first->rows);
        free(disk->first);
        disk->first = next;
    }
    disk->last = &disk->first;
}

void sim_disk_close(struct sim_node *peer)
{
    disk_drop(&peer->disk);
    store_memory_delete(peer->disk.synced);
}

/* Copies rows and their bytes into one allocation. */
static struct store_row *disk_copy(const struct store_row *rows, uint32_t count)
{
    size_t size = count * sizeof(*rows);
    struct store_row *copy;
    uint8_t *at;

    for (uint32_t i = 0; i < count; i++)
        size += rows[i].key.size + rows[i].value.size;
    copy = malloc(size + 1);
    ensure(copy != NULL);
    at = (uint8_t *)(copy + count);
    for (uint32_t i = 0; i < count; i++) {
        copy[i] = rows[i];
        copy[i].blob = NULL; /* it outlives the effect */
        memcpy(at, rows[i].key.data, rows[i].key.size);
        copy[i].key.data = at;
        at += rows[i].key.size;
        if (rows[i].value.size)
            memcpy(at, rows[i].value.data, rows[i].value.size);
        copy[i].value.data = at;
        at += rows[i].value.size;
    }
    return copy;
}

static void disk_apply(struct sim_disk *disk, const struct sim_batch *batch)
{
    struct store memory;

    disk_ports(disk, &memory);
    if (memory.apply(memory.context, batch->rows, batch->count) != STATUS_OK)
        ensure_unreachable();
}

void sim_disk_write(struct sim *sim, struct sim_node *peer, const struct effect *effect)
{
    struct sim_batch *batch = calloc(1, sizeof(*batch));
    struct sim_event *event;

    ensure(batch != NULL);
    disk_check(peer, effect);
    batch->ticket = effect->write.write;
    batch->count = sim->scale ? 0 : effect->write.count; /* then one disk is that of all */
    batch->rows = disk_copy(effect->write.rows, batch->count);
    *peer->disk.last = batch;
    peer->disk.last = &batch->next;

    /* There is one committer. A backlog above the longest sync means that a sync has not begun
     * yet; with group commit the batch joins it, as in host_commit.c. */
    instant start = peer->busy_until > sim->now ? peer->busy_until : sim->now;
    uint64_t sync_us = prng_below(&sim->rng, 2u * sim->plan.disk_us + 1u);
    bool is_shared = sim->plan.has_group_commit && start - sim->now > 2u * sim->plan.disk_us;

    peer->busy_until = start + (is_shared ? 1 : sync_us);
    event = sim_after(sim, peer->busy_until - sim->now, SIM_STORED, SLICE_NONE);
    event->node = peer->index;
    event->boot = peer->boot;
    event->ticket = batch->ticket;
}

/* The oldest batch has been synced, or its sync failed. */
void sim_disk_synced(struct sim *sim, struct sim_node *peer, const struct sim_event *event)
{
    struct sim_batch *batch = peer->disk.first;
    struct event stored = {.kind = EVENT_STORED};
    bool is_refused, is_failed;

    /* It was due exactly at the end of a pause, and has overtaken those that the pause delayed. */
    if (batch && batch->ticket != event->ticket && peer->paused_until == sim->now) {
        struct sim_event *again = sim_after(sim, 0, SIM_STORED, SLICE_NONE);

        again->node = event->node;
        again->boot = event->boot;
        again->ticket = event->ticket;
        return;
    }
    ensure(batch && batch->ticket == event->ticket);
    is_refused = !peer->disk.is_failed && !disk_has_space(peer, batch);
    is_failed = peer->disk.is_failed || (!is_refused && sim->is_faulty &&
                                         prng_chance(&sim->rng, sim->plan.sync_fail, 1000000));
    if (is_refused)
        peer->disk.retried_by = sim->now + INSTANT_S(2); /* it tries every second, by its clock */
    for (struct sim_batch *later = batch->next; is_refused && later; later = later->next)
        later->follows_refusal = true;
    peer->disk.first = batch->next;
    if (!peer->disk.first)
        peer->disk.last = &peer->disk.first;
    if (!is_refused && (!is_failed || (!peer->disk.is_failed && prng_chance(&sim->rng, 1, 2))))
        disk_apply(&peer->disk, batch); /* a failed sync may have written all the same */
    peer->disk.is_failed = is_failed;
    stored.stored.write = batch->ticket;
    stored.stored.status = is_refused  ? STATUS_NO_SPACE
                           : is_failed ? STATUS_UNKNOWN_OUTCOME
                                       : STATUS_OK;
    free(batch->rows);
    free(batch);
    sim_step(sim, peer, &stored);
}

void sim_disk_read(struct sim *sim, struct sim_node *peer, const struct effect *effect)
{
    const struct store_range *range = &effect->read.range;
    size_t size = range->from.size + range->until.size + range->prefixes.size;
    uint8_t *bytes = malloc(size + 1);
    struct sim_event *event;

    ensure(bytes != NULL);
    if (range->from.size)
        memcpy(bytes, range->from.data, range->from.size);
    if (range->until.size)
        memcpy(bytes + range->from.size, range->until.data, range->until.size);
    if (range->prefixes.size)
        memcpy(bytes + size - range->prefixes.size, range->prefixes.data, range->prefixes.size);
    event = sim_after(sim, prng_below(&sim->rng, 2u * sim->plan.disk_us + 1u), SIM_LOADED,
                      slice_of(bytes, size));
    free(bytes);
    event->node = peer->index;
    event->boot = peer->boot;
    event->ticket = effect->read.read;
    event->is_point = effect->read.is_point;
    event->range = *range;
    event->range.from = slice_of(event->bytes.data, range->from.size);
    event->range.until = slice_of(event->bytes.data + range->from.size, range->until.size);
    event->range.prefixes.data = event->range.until.data + range->until.size;
}

/* A page. Values stay where they are: nothing is applied to the disk during a step. */
struct disk_rows {
    const struct sim_node *peer;
    enum status status; /* why the page ends early, or OK */
    struct store_row rows[SCAN_ROWS_MAX];
    uint8_t keys[SCAN_ROWS_MAX][STORE_KEY_SIZE_MAX];
    uint32_t count;
};

static bool disk_visit(void *context, const struct store_row *row)
{
    struct disk_rows *rows = context;
    struct store_row *found = &rows->rows[rows->count];

    if (sim_rot_refuses(rows->peer, row->family, row->key)) {
        rows->status = STATUS_CORRUPT;
        return false;
    }
    *found = *row;
    memcpy(rows->keys[rows->count], row->key.data, row->key.size);
    found->key.data = rows->keys[rows->count];
    rows->count++;
    return rows->count < SCAN_ROWS_MAX;
}

static enum status disk_load(const struct sim_event *event, struct store *memory,
                             struct disk_rows *rows, struct store_pin *pin)
{
    const struct store_range *range = &event->range;
    enum status status;

    if (!event->is_point) {
        status = store_index_scan(memory, range, disk_visit, rows);
        return rows->status != STATUS_OK ? rows->status : status;
    }
    status = memory->get(memory->context, range->family, range->from, pin);
    if (sim_rot_refuses(rows->peer, range->family, range->from))
        return STATUS_CORRUPT;
    if (status == STATUS_OK)
        rows->rows[rows->count++] =
            (struct store_row){.family = range->family, .key = range->from, .value = pin->value};
    return status;
}

/* Half of the keys behave as if their bodies were in volumes, whatever their size. */
static void disk_give_heads(const struct store_range *range, struct disk_rows *rows)
{
    array_each (struct store_row, row, rows->rows, rows->count) {
        struct slice body;

        row->blob = row->family == STORE_OBJ && store_key_hash(row->key) % 2 == 0 &&
                            store_range_takes_head(range, row->key) &&
                            store_record_open(STORE_OBJ, row->key, row->value, &body) == STATUS_OK
                        ? store_record_split(row->key, row->value, &body)
                        : NULL;
        if (row->blob) {
            row->full_size = (uint32_t)row->value.size;
            row->value = blob_slice(row->blob);
        }
    }
}

/* Delivers a page later, as a reading thread may. Writes can commit in between. */
static void disk_deliver_later(struct sim *sim, const struct sim_node *peer,
                               const struct event *loaded)
{
    uint64_t most_us = prng_chance(&sim->rng, 1, 20) ? INSTANT_MS(50) : 4u * sim->plan.disk_us;
    struct sim_event *event =
        sim_after(sim, prng_below(&sim->rng, most_us), SIM_LOADED, SLICE_NONE);

    event->node = peer->index;
    event->boot = peer->boot;
    event->ticket = loaded->loaded.read;
    event->status = loaded->loaded.status;
    event->row_count = loaded->loaded.count;
    event->rows = disk_copy(loaded->loaded.rows, loaded->loaded.count);
}

void sim_disk_loaded(struct sim *sim, struct sim_node *peer, const struct sim_event *event)
{
    static struct disk_rows rows; /* megabytes, of which most pages use none */
    struct store memory;
    struct store_pin pin = {0};
    struct event loaded = {.kind = EVENT_LOADED, .loaded.read = event->ticket};

    disk_ports(&peer->disk, &memory);
    rows.peer = peer;
    rows.status = STATUS_OK;
    rows.count = 0;
    loaded.loaded.status = event->rows ? event->status : disk_load(event, &memory, &rows, &pin);
    if (event->range.is_brief)
        disk_give_heads(&event->range, &rows);
    loaded.loaded.rows = event->rows ? event->rows : rows.rows;
    loaded.loaded.count = event->rows ? event->row_count : rows.count;
    if (sim->plan.has_stale_reads && !event->rows)
        disk_deliver_later(sim, peer, &loaded);
    else
        sim_step(sim, peer, &loaded);
    if (pin.handle)
        memory.release(memory.context, &pin);
    for (uint32_t i = 0; event->range.is_brief && i < rows.count; i++)
        blob_drop(&rows.rows[i].blob);
}

static void disk_work_after(struct sim *sim, struct sim_node *peer, struct work *work, bool has_run)
{
    uint64_t most_us = prng_chance(&sim->rng, 1, 10) ? INSTANT_MS(200) : 4u * sim->plan.disk_us;
    struct sim_event *event =
        sim_after(sim, prng_below(&sim->rng, most_us + 1), SIM_WORKED, SLICE_NONE);

    event->node = peer->index;
    event->boot = peer->boot;
    event->work = work;
    event->ticket = has_run;
}

void sim_disk_work(struct sim *sim, struct sim_node *peer, struct work *work)
{
    disk_work_after(sim, peer, work, false);
}

/* Writes can be committed both before the work reads the disk, and before its end is reported. */
void sim_disk_worked(struct sim *sim, struct sim_node *peer, const struct sim_event *event)
{
    struct store store;

    if (event->ticket) {
        sim_step(sim, peer, &(struct event){.kind = EVENT_WORKED, .work = event->work});
        return;
    }
    disk_ports(&peer->disk, &store);
    if (!event->work->is_cancelled)
        event->work->run(event->work, &store);
    disk_work_after(sim, peer, event->work, true);
}

/* Builds the end of a log whose last write a crash has interrupted, and returns whether the
 * daemon's check finds it damaged. While faults are injected, half of these writes leave garbage.
 */
static bool disk_tear_log(const struct sim *sim)
{
    static struct wal wal;
    uint64_t intact_size;
    size_t synced, at;
    struct prng rng;

    prng_init(&rng, sim->seed * 7919u + sim->crashes);
    wal.size = 0;
    wal_append(&wal, prng_between(&rng, 12, STORE_LOG_BLOCK_SIZE), &rng);
    synced = wal.size;
    wal_append(&wal, prng_between(&rng, 2000, 2 * STORE_LOG_BLOCK_SIZE), &rng);
    at = prng_between(&rng, synced + 1024, wal.size - 1);
    if (sim->is_faulty && prng_chance(&rng, 1, 2))
        wal.bytes[at] ^= 1;
    else if (prng_chance(&rng, 1, 2))
        memset(wal.bytes + at / 512 * 512 - 512, 0, 512);
    else
        wal.size = at;
    return wal_scan(&wal, &intact_size) == STORE_LOG_DAMAGED;
}

bool sim_disk_crash(struct sim *sim, struct sim_node *peer, bool is_wiped)
{
    struct sim_disk *disk = &peer->disk;
    bool is_damaged;

    while (disk->first && !is_wiped && prng_chance(&sim->rng, 1, 2)) {
        struct sim_batch *batch = disk->first;

        if (disk_has_space(peer, batch))
            disk_apply(disk, batch);
        disk->first = batch->next;
        free(batch->rows);
        free(batch);
    }
    is_damaged = disk->first && prng_chance(&sim->rng, 1, 4) && disk_tear_log(sim);
    disk_drop(disk);
    disk->is_failed = false;
    peer->busy_until = 0;
    if (is_wiped) {
        peer->wiped_at = sim->now;
        disk->incarnation_seen = 0;
        disk->capacity = 0;
        store_memory_delete(disk->synced);
        sim_disk_open(peer);
    }
    return is_damaged;
}

void sim_disk_each(const struct sim_node *peer, enum store_family family, store_visit *visit,
                   void *context)
{
    struct store_range range = {.family = family, .rows_max = UINT32_MAX, .bytes_max = UINT32_MAX};
    struct store memory;

    disk_ports(&peer->disk, &memory);
    (void)memory.scan(memory.context, &range, visit, context);
}

/* What the disk durably holds of a key. */
bool sim_disk_get(const struct sim_node *peer, struct slice row_key, struct crdt_object *object)
{
    static uint8_t room[FRAME_BODY_MAX];
    struct store memory;
    struct store_pin pin = {0};
    struct slice body;
    bool is_there;

    disk_ports(&peer->disk, &memory);
    if (memory.get(memory.context, STORE_OBJ, row_key, &pin) != STATUS_OK)
        return false;
    is_there = store_record_open(STORE_OBJ, row_key, pin.value, &body) == STATUS_OK;
    if (is_there) {
        ensure(body.size <= sizeof(room));
        memcpy(room, body.data, body.size);
        is_there = crdt_object_decode(slice_of(room, body.size), object) == STATUS_OK;
    }
    memory.release(memory.context, &pin);
    return is_there;
}
