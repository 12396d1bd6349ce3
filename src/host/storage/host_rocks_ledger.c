/* host_rocks_ledger.c: records which extents of the volumes are in use. The ledger is a column
 * family of its own, and changes in the same batch as the rows:
 *
 *   b | row key       extent | hash of the body u64     the body of a row
 *   f | number u64    extents                           to be freed
 *   v | volume u32    size u32 | bytes in use u32       they include those to be freed
 *
 * A body is synced before the batch that points to it, and freed after the batch that stops doing
 * so. After a crash, whatever lies beyond the recorded size of a volume is cut off, and the rows
 * `f` are freed again. So a crash at any step neither loses a body nor leaks its space.
 *
 * While the store is open, the caller of these functions holds the lock `writing`. */
#include <stdlib.h>

#include "ensure.h"
#include "host_rocks_impl.h"
#include "os/host_clock.h"
#include "os/host_secret.h"

#define VOLUME_SIZE_DEFAULT (1u << 30)
#define KEY_SIZE (1 + STORE_KEY_SIZE_MAX)
/* A volume is rewritten when more than this part of it is garbage. So for each byte that was
 * deleted, less than one is copied, or less than seven on a nearly full disk. */
#define GARBAGE_PART 2u
#define GARBAGE_PART_LOW 8u
#define STEP_PART 256u /* of a full volume */
/* A volume that replaces a rewritten one gets time to fill. New bodies are often soon replaced. */
#define NEWEST_US INSTANT_S(5)
#define FILTER_SIZE (128u << 10) /* bytes */
#define FILTER_LOADED_MAX 65536u /* bodies; a store with more starts with a full filter */

struct ledger_volume {
    uint32_t number, size, used;
    bool is_changed;   /* by the batch that is being built */
    instant postponed; /* it is not rewritten before this time */
};

struct ledger_body {
    struct host_extent extent;
    uint64_t hash;
};

static struct ledger_volume *ledger_volumes(const struct host_ledger *ledger)
{
    return (struct ledger_volume *)(void *)ledger->volumes.data;
}

static size_t ledger_count(const struct host_ledger *ledger)
{
    return ledger->volumes.size / sizeof(struct ledger_volume);
}

static struct ledger_volume *ledger_find(const struct host_ledger *ledger, uint32_t number)
{
    for (size_t i = ledger_count(ledger); i-- > 0;)
        if (ledger_volumes(ledger)[i].number == number)
            return &ledger_volumes(ledger)[i];
    return NULL;
}

static bool ledger_knows(void *ledger, uint32_t number)
{
    return ledger_find(ledger, number) != NULL;
}

static void ledger_append(struct buffer *buffer, const void *item, size_t size)
{
    if (!buffer_append(buffer, item, size))
        ensure_unreachable();
}

/* Returns the byte of the filter for a row, and sets its bit. */
static uint8_t *ledger_filter(const struct host_ledger *ledger, struct slice row_key, uint8_t *bit)
{
    uint64_t hash = hash_xxh64(0, row_key.data, row_key.size);

    *bit = (uint8_t)(1u << hash % 8);
    return &ledger->filter[hash / 8 % FILTER_SIZE];
}

static void ledger_filter_add(struct host_ledger *ledger, struct slice row_key)
{
    uint8_t bit, *byte = ledger_filter(ledger, row_key, &bit);

    *byte |= bit;
}

/* Adds a row of the ledger to the batch. An empty value deletes it. */
static void ledger_put(struct host_rocks *rocks, char kind, struct slice name, struct slice value)
{
    char key[KEY_SIZE];

    key[0] = kind;
    memcpy(key + 1, name.data, name.size);
    if (value.size == 0)
        rocksdb_writebatch_delete_cf(rocks->settings.batch, rocks->families[STORE_LEDGER], key,
                                     1 + name.size);
    else
        rocksdb_writebatch_put_cf(rocks->settings.batch, rocks->families[STORE_LEDGER], key,
                                  1 + name.size, (const char *)value.data, value.size);
}

static void ledger_put_freed(struct host_rocks *rocks, uint64_t number, struct slice extents)
{
    uint8_t name[8];

    bytes_store_u64(name, number);
    ledger_put(rocks, 'f', slice_of(name, sizeof name), extents);
}

static void ledger_queue_freed(struct host_ledger *ledger, uint64_t number, struct slice extents)
{
    uint32_t count = (uint32_t)(extents.size / HOST_EXTENT_SIZE);
    struct host_freed *freed = malloc(sizeof *freed + count * sizeof *freed->extents);
    struct reader in = reader_over(extents);

    ensure(freed);
    *freed = (struct host_freed){.number = number, .count = count};
    for (uint32_t i = 0; i < count; i++)
        freed->extents[i] = host_extent_read(&in);
    ledger->last_freed = number;
    host_punch_add(&ledger->punch, freed);
}

/* --- opening */

static bool ledger_load_volume(void *context, const struct store_row *row)
{
    struct host_ledger *ledger = context;
    struct reader key = reader_over(row->key), value = reader_over(row->value);
    struct ledger_volume volume = {0};

    (void)read_u8(&key);
    volume.number = read_u32(&key);
    volume.size = read_u32(&value);
    volume.used = read_u32(&value);
    ledger_append(&ledger->volumes, &volume, sizeof volume);
    ledger->used += volume.used;
    return true;
}

static bool ledger_load_freed(void *context, const struct store_row *row)
{
    struct reader key = reader_over(row->key);

    (void)read_u8(&key);
    ledger_queue_freed(context, read_u64(&key), row->value);
    return true;
}

static bool ledger_load_body(void *context, const struct store_row *row)
{
    ledger_filter_add(context, slice_of(row->key.data + 1, row->key.size - 1));
    return true;
}

/* Returns END if there are at most `most` rows of a kind, and OK if there are more. */
static enum status ledger_load_kind(struct host_rocks *rocks, char kind, uint32_t most,
                                    store_visit *visit)
{
    const char bounds[] = {kind, (char)(kind + 1)};
    struct store_range range = {.family = STORE_LEDGER,
                                .from = slice_of(bounds, 1),
                                .until = slice_of(bounds + 1, 1),
                                .rows_max = most,
                                .bytes_max = UINT32_MAX};

    return host_rocks_scan(rocks, &range, visit, &rocks->ledger);
}

static enum status ledger_load(struct host_rocks *rocks)
{
    struct host_ledger *ledger = &rocks->ledger;
    enum status status = ledger_load_kind(rocks, 'v', UINT32_MAX, ledger_load_volume);

    if (status == STATUS_END)
        status = ledger_load_kind(rocks, 'f', UINT32_MAX, ledger_load_freed);
    if (status != STATUS_END)
        return status;
    if (!(ledger->filter = calloc(1, FILTER_SIZE)))
        return STATUS_MEMORY;
    status = ledger_load_kind(rocks, 'b', FILTER_LOADED_MAX, ledger_load_body);
    if (status == STATUS_OK)
        memset(ledger->filter, 0xFF, FILTER_SIZE);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status host_ledger_open(struct host_rocks *rocks, char *detail)
{
    struct host_ledger *ledger = &rocks->ledger;
    enum status status = host_punch_start(&ledger->punch, rocks->database);

    ledger->volumes.max = ledger->replaced.max = ledger->freed.max = SIZE_MAX / 2;
    map_init(&ledger->changed, UINT32_MAX, (const uint8_t[HASH_SEED_SIZE]){0});
    if (status == STATUS_OK)
        status = ledger_load(rocks);
    for (size_t i = 0; status == STATUS_OK && i < ledger_count(ledger); i++) {
        struct ledger_volume *volume = &ledger_volumes(ledger)[i];
        uint64_t size;

        status = host_volume_size(rocks->database, volume->number, &size);
        status = status == STATUS_MISSING ? STATUS_OK : status;
        volume->is_changed = size != volume->size;
        rocks->has_lost_commits |= status == STATUS_OK && size < volume->size;
    }
    return status == STATUS_OK
               ? status
               : host_explain(status, rocks->database, "cannot read the volumes in", detail);
}

enum status host_ledger_tidy(struct host_rocks *rocks, char *detail)
{
    struct host_ledger *ledger = &rocks->ledger;

    for (size_t i = 0; i < ledger_count(ledger); i++) {
        struct ledger_volume *volume = &ledger_volumes(ledger)[i];
        enum status status = volume->is_changed
                                 ? host_volume_resize(rocks->database, volume->number, volume->size)
                                 : STATUS_OK;

        if (status != STATUS_OK)
            return host_explain(status, rocks->database, "cannot resize a volume in", detail);
        volume->is_changed = false;
    }
    host_volume_remove_unknown(rocks->database, ledger_knows, ledger);
    return STATUS_OK;
}

static void ledger_forget_changes(struct host_ledger *ledger)
{
    const struct map_entry *at = NULL;
    void *body;

    while ((at = map_next(&ledger->changed, at, NULL, &body)))
        free(body);
    map_close(&ledger->changed);
    ledger->replaced.size = ledger->freed.size = 0;
}

void host_ledger_close(struct host_rocks *rocks)
{
    struct host_ledger *ledger = &rocks->ledger;

    host_punch_stop(&ledger->punch);
    host_rewrite_close(&rocks->rewrite);
    host_volume_close(&ledger->writer);
    ledger_forget_changes(ledger);
    buffer_close(&ledger->volumes);
    buffer_close(&ledger->replaced);
    buffer_close(&ledger->freed);
    free(ledger->filter);
    ledger->filter = NULL;
    ledger->used = ledger->last_freed = 0;
}

/* --- the rows of a batch */

/* Finds the body that a row has before its next change. The size of that row cannot be trusted to
 * tell: the core does not know it for a damaged row. */
static enum status ledger_find_body(struct host_rocks *rocks, struct slice row_key,
                                    struct ledger_body *body)
{
    const struct ledger_body *changed = map_get(&rocks->ledger.changed, row_key);
    uint8_t key[KEY_SIZE], bit, filtered = *ledger_filter(&rocks->ledger, row_key, &bit);
    struct store_row row = {.family = STORE_LEDGER, .key = slice_of(key, 1 + row_key.size)};
    struct store_pin pin = {.handle = NULL};
    enum status status;
    struct reader in;

    *body = changed ? *changed : (struct ledger_body){.hash = 0};
    if (changed || rocks->ledger.used == 0 || !(filtered & bit))
        return STATUS_OK;
    key[0] = 'b';
    memcpy(key + 1, row_key.data, row_key.size);
    status = host_rocks_get_by(rocks, rocks->settings.read_blocking, &row, &pin);
    if (status != STATUS_OK)
        return status == STATUS_MISSING ? STATUS_OK : status;
    in = reader_over(pin.value);
    body->extent = host_extent_read(&in);
    body->hash = read_u64(&in);
    host_rocks_release(rocks, &pin);
    return STATUS_OK;
}

/* Paxos promises and repairs write a row again with the same body. Clients could craft bodies with
 * the same hash, and the stored one may be damaged, so the bytes are compared. */
static bool ledger_is_stored(const struct host_rocks *rocks, const struct ledger_body *old,
                             struct slice body, uint64_t hash)
{
    uint8_t *stored = old->extent.size == body.size && old->hash == hash ? malloc(body.size) : NULL;
    bool is_equal = stored && host_volume_read(rocks->database, old->extent, stored) == STATUS_OK &&
                    memcmp(stored, body.data, body.size) == 0;

    free(stored);
    return is_equal;
}

/* Takes over an equal body that the batch has replaced. The rewriting of a volume would not notice
 * that one of its bodies belongs to another row now. */
static bool ledger_take_over(struct host_rocks *rocks, struct slice body, struct ledger_body *new)
{
    struct buffer *replaced = &rocks->ledger.replaced;
    struct ledger_body *all = (struct ledger_body *)(void *)replaced->data;
    size_t count = replaced->size / sizeof *all;

    array_each (struct ledger_body, old, all, count) {
        if (old->extent.volume == rocks->rewrite.volume ||
            !ledger_is_stored(rocks, old, body, new->hash))
            continue;
        *new = *old;
        *old = all[count - 1];
        replaced->size -= sizeof *all;
        return true;
    }
    return false;
}

static uint32_t ledger_limit(const struct host_rocks *rocks)
{
    return rocks->options.volume_size ? rocks->options.volume_size : VOLUME_SIZE_DEFAULT;
}

static struct ledger_volume *ledger_newest(const struct host_ledger *ledger)
{
    return ledger_count(ledger) > 0 ? &ledger_volumes(ledger)[ledger_count(ledger) - 1] : NULL;
}

/* Begins a new volume. The writer must have been synced. */
static struct ledger_volume *ledger_add_volume(struct host_ledger *ledger)
{
    struct ledger_volume *last = ledger_newest(ledger);
    struct ledger_volume next = {.number = last ? last->number + 1 : 1, .is_changed = true};

    if (last)
        last->is_changed = true; /* it may be empty, and can now be removed */
    ledger_append(&ledger->volumes, &next, sizeof next);
    host_volume_close(&ledger->writer);
    return ledger_newest(ledger);
}

/* Appends a body to the newest volume, or to a new one if that is full. */
static enum status ledger_store(struct host_rocks *rocks, struct slice body,
                                struct host_extent *extent)
{
    struct host_ledger *ledger = &rocks->ledger;
    struct ledger_volume *last = ledger_newest(ledger);
    enum status status = STATUS_OK;

    if (!last || last->size >= ledger_limit(rocks)) {
        status = host_volume_sync(&ledger->writer);
        last = ledger_add_volume(ledger);
    }
    if (status == STATUS_OK && ledger->writer.volume == 0)
        status = host_volume_open(&ledger->writer, rocks->database, last->number, last->size);
    if (status == STATUS_OK)
        status = host_volume_append(&ledger->writer, body, extent);
    if (status != STATUS_OK)
        return status;
    last->is_changed = true;
    last->used += ledger->writer.size - last->size;
    ledger->used += ledger->writer.size - last->size;
    last->size = ledger->writer.size;
    return STATUS_OK;
}

static void ledger_replace(struct host_rocks *rocks, struct slice row_key, struct ledger_body old,
                           struct ledger_body body)
{
    struct ledger_body *changed = map_get(&rocks->ledger.changed, row_key);
    struct writer out = writer_local(HOST_EXTENT_SIZE + 8);

    if (!changed && (!(changed = malloc(sizeof *changed)) ||
                     map_put(&rocks->ledger.changed, row_key, changed) != STATUS_OK))
        ensure_unreachable();
    *changed = body;
    if (old.extent.size > 0)
        ledger_append(&rocks->ledger.replaced, &old, sizeof old);
    if (body.extent.size > 0) {
        ledger_filter_add(&rocks->ledger, row_key);
        host_extent_write(&out, body.extent);
        write_u64(&out, body.hash);
    }
    ledger_put(rocks, 'b', row_key, writer_done(&out));
}

enum status host_ledger_set(struct host_rocks *rocks, struct slice row_key, struct slice body,
                            struct host_extent *extent, uint32_t *old_size)
{
    struct ledger_body old, new = {.hash = body.size ? hash_xxh64(0, body.data, body.size) : 0};
    enum status status = ledger_find_body(rocks, row_key, &old);

    *extent = old.extent;
    *old_size = old.extent.size;
    if (status != STATUS_OK ||
        (body.size > 0 ? ledger_is_stored(rocks, &old, body, new.hash) : old.extent.size == 0))
        return status;
    if (body.size > 0 && !ledger_take_over(rocks, body, &new))
        status = ledger_store(rocks, body, &new.extent);
    *extent = new.extent;
    if (status == STATUS_OK)
        ledger_replace(rocks, row_key, old, new);
    return status;
}

/* --- rewriting volumes */

uint32_t host_ledger_step(const struct host_rocks *rocks)
{
    return ledger_limit(rocks) / STEP_PART;
}

enum status host_ledger_move(struct host_rocks *rocks, struct slice row_key, struct slice body,
                             struct host_extent *extent)
{
    struct ledger_body old;
    enum status status = ledger_find_body(rocks, row_key, &old);

    *extent = old.extent;
    if (status == STATUS_OK)
        status = ledger_store(rocks, body, extent);
    if (status == STATUS_OK)
        ledger_replace(rocks, row_key, old, (struct ledger_body){*extent, old.hash});
    return status;
}

void host_ledger_cut(struct host_rocks *rocks, uint32_t number, uint32_t size)
{
    struct ledger_volume *volume = ledger_find(&rocks->ledger, number);

    if (!volume)
        return;
    volume->size = size;
    volume->is_changed = true;
}

void host_ledger_postpone(struct host_rocks *rocks, uint32_t number, instant until)
{
    struct ledger_volume *volume = ledger_find(&rocks->ledger, number);

    if (volume)
        volume->postponed = until;
}

uint32_t host_ledger_choose(struct host_rocks *rocks, bool is_low)
{
    struct host_ledger *ledger = &rocks->ledger;
    const struct ledger_volume *newest = ledger_newest(ledger), *best = NULL;
    instant now = host_clock_now();
    uint32_t number;

    array_each (const struct ledger_volume, volume, ledger_volumes(ledger), ledger_count(ledger)) {
        uint32_t garbage = volume->size > volume->used ? volume->size - volume->used : 0;

        if (garbage <= volume->size / (is_low ? GARBAGE_PART_LOW : GARBAGE_PART) ||
            now < volume->postponed || (volume == newest && garbage < host_ledger_step(rocks)))
            continue;
        if (!best || (uint64_t)volume->used * best->size < (uint64_t)best->used * volume->size)
            best = volume;
    }
    number = best ? best->number : 0;
    if (best && best == newest)
        ledger_add_volume(ledger)->postponed = now + NEWEST_US;
    return number;
}

/* --- the end of a batch */

static void ledger_take_punched(struct host_rocks *rocks)
{
    struct host_ledger *ledger = &rocks->ledger;
    struct list done;

    host_punch_take_done(&ledger->punch, &done);
    list_drain (struct host_freed, freed, &done, link) {
        array_each (const struct host_extent, extent, freed->extents, freed->count) {
            struct ledger_volume *volume = ledger_find(ledger, extent->volume);

            if (!volume)
                continue;
            volume->used -= host_volume_space(extent->size);
            ledger->used -= host_volume_space(extent->size);
            volume->is_changed = true;
        }
        ledger_put_freed(rocks, freed->number, SLICE_NONE);
        free(freed);
    }
}

/* The newest volume stays even if it is empty, so that its number is not used again. */
static bool ledger_is_over(const struct host_ledger *ledger, size_t index)
{
    return ledger_volumes(ledger)[index].used == 0 && index + 1 < ledger_count(ledger);
}

enum status host_ledger_prepare(struct host_rocks *rocks)
{
    struct host_ledger *ledger = &rocks->ledger;

    if (ledger_count(ledger) == 0)
        return STATUS_OK;
    ledger_take_punched(rocks);
    array_each (const struct ledger_body, old, (struct ledger_body *)(void *)ledger->replaced.data,
                ledger->replaced.size / sizeof(struct ledger_body)) {
        struct writer out = writer_local(HOST_EXTENT_SIZE);

        host_extent_write(&out, old->extent);
        ledger_append(&ledger->freed, out.data, out.size);
    }
    if (ledger->freed.size > 0)
        ledger_put_freed(rocks, ledger->last_freed + 1, buffer_slice(&ledger->freed));
    for (size_t i = 0; i < ledger_count(ledger); i++) {
        const struct ledger_volume *volume = &ledger_volumes(ledger)[i];
        uint8_t row[12];
        struct writer out = writer_over(row, sizeof row);

        if (!volume->is_changed)
            continue;
        write_u32(&out, volume->number);
        write_u32(&out, volume->size);
        write_u32(&out, volume->used);
        ledger_put(rocks, 'v', slice_of(row, 4),
                   ledger_is_over(ledger, i) ? SLICE_NONE : slice_of(row + 4, 8));
    }
    return host_volume_sync(&ledger->writer);
}

void host_ledger_committed(struct host_rocks *rocks)
{
    struct host_ledger *ledger = &rocks->ledger;
    struct ledger_volume *volumes = ledger_volumes(ledger);
    size_t kept = 0;

    for (size_t i = 0; i < ledger_count(ledger); i++) {
        if (volumes[i].is_changed && ledger_is_over(ledger, i)) {
            host_volume_remove(rocks->database, volumes[i].number);
            continue;
        }
        volumes[i].is_changed = false;
        volumes[kept++] = volumes[i];
    }
    ledger->volumes.size = kept * sizeof *volumes;
    if (ledger->freed.size > 0)
        ledger_queue_freed(ledger, ledger->last_freed + 1, buffer_slice(&ledger->freed));
    ledger_forget_changes(ledger);
}
