/* host_rocks_rewrite.c: rewrites volumes that are mostly garbage
 * (docs/internals/storage.md#rewriting-volumes). A hole frees nothing on some file systems, and we
 * cannot tell on which, but every file system frees the end of a truncated file.
 *
 * The ledger is scanned for the bodies in one volume. Each step then moves the last few of them to
 * the newest volume, commits their stubs together with the smaller size of the old volume, waits
 * for its readers, and truncates it. So a step needs only a few MiB of free space, however large
 * the volume is. After a crash, the volume is cut to its recorded size like any other.
 *
 * All of this runs on the thread of host_punch.h. It locks out the commit thread only to commit. */
#include <stdlib.h>

#include "ensure.h"
#include "host_rocks_impl.h"
#include "os/host_clock.h"

#define SCAN_ROWS 16384u       /* rows of the ledger in one step */
#define RETRY_US INSTANT_S(60) /* for a volume that could not be read */

struct rewrite_body {
    struct host_extent extent;
    struct blob *row_key;
    struct blob *bytes; /* during its step; NULL: the row has been replaced */
};

static struct rewrite_body *rewrite_bodies(const struct host_rewrite *rewrite, size_t *count)
{
    *count = rewrite->bodies.size / sizeof(struct rewrite_body);
    return (struct rewrite_body *)(void *)rewrite->bodies.data;
}

/* Forgets all but the first `kept` bodies. */
static void rewrite_drop(struct host_rewrite *rewrite, size_t kept)
{
    size_t count;
    struct rewrite_body *bodies = rewrite_bodies(rewrite, &count);

    for (size_t i = kept; i < count; i++) {
        blob_drop(&bodies[i].row_key);
        blob_drop(&bodies[i].bytes);
    }
    rewrite->bodies.size = kept * sizeof *bodies;
}

void host_rewrite_close(struct host_rewrite *rewrite)
{
    rewrite_drop(rewrite, 0);
    buffer_close(&rewrite->bodies);
    blob_drop(&rewrite->scanned);
    rewrite->volume = 0;
}

/* --- finding the bodies. Nothing is appended to the volume any more, so the scan misses none. */

static bool rewrite_note(void *context, const struct store_row *row)
{
    struct host_rewrite *rewrite = context;
    struct reader in = reader_over(row->value);
    struct rewrite_body body = {.extent = host_extent_read(&in)};

    if (slice_equal(row->key, blob_slice(rewrite->scanned)))
        return true;
    blob_drop(&rewrite->scanned);
    rewrite->scanned = blob_keep(row->key);
    if (body.extent.volume != rewrite->volume)
        return true;
    body.row_key = blob_keep(slice_of(row->key.data + 1, row->key.size - 1));
    if (!buffer_append(&rewrite->bodies, &body, sizeof body))
        ensure_unreachable();
    return true;
}

static int rewrite_compare(const void *a, const void *b)
{
    const struct rewrite_body *x = a, *y = b;

    return (x->extent.offset > y->extent.offset) - (x->extent.offset < y->extent.offset);
}

static enum status rewrite_scan(struct host_rocks *rocks)
{
    struct host_rewrite *rewrite = &rocks->rewrite;
    struct blob *from = blob_take(rewrite->scanned);
    struct store_range range = {.family = STORE_LEDGER,
                                .from = blob_slice(from),
                                .until = slice_text("c"),
                                .rows_max = SCAN_ROWS,
                                .bytes_max = UINT32_MAX,
                                .is_passing = true};
    enum status status = host_rocks_scan(rocks, &range, rewrite_note, rewrite);
    size_t count;
    struct rewrite_body *bodies = rewrite_bodies(rewrite, &count);

    blob_drop(&from);
    if (status != STATUS_END)
        return status;
    blob_drop(&rewrite->scanned);
    if (count > 0)
        qsort(bodies, count, sizeof *bodies, rewrite_compare);
    return STATUS_OK;
}

/* --- moving them */

/* Reads the stub of a body. OK; MISSING: the row no longer points to the body; or an error. The
 * caller releases the pin in each case. */
static enum status rewrite_get_stub(struct host_rocks *rocks, const struct rewrite_body *body,
                                    struct store_pin *pin)
{
    struct store_row row = {.family = STORE_OBJ, .key = blob_slice(body->row_key)};
    enum status status = host_rocks_get_by(rocks, rocks->settings.read_blocking, &row, pin);
    struct host_stub stub;

    if (status != STATUS_OK || pin->value.size == 0)
        return status == STATUS_OK ? STATUS_CORRUPT : status;
    return host_stub_decode(pin->value, &stub) && stub.extent.volume == body->extent.volume &&
                   stub.extent.offset == body->extent.offset
               ? STATUS_OK
               : STATUS_MISSING;
}

/* Reads a body, and brings its stub into the cache, so that the commit does not wait for either. A
 * damaged body is moved as it is, and the checksum of its record still fails afterwards. */
static enum status rewrite_read(struct host_rocks *rocks, struct rewrite_body *body)
{
    struct store_pin pin;
    enum status status = rewrite_get_stub(rocks, body, &pin);

    host_rocks_release(rocks, &pin);
    if (status != STATUS_OK)
        return status == STATUS_MISSING ? STATUS_OK : status;
    body->bytes = blob_new(body->extent.size);
    return body->bytes ? host_volume_read(rocks->database, body->extent, body->bytes->data)
                       : STATUS_MEMORY;
}

/* Adds the move of a body to the batch, unless its row has been replaced since it was read. */
static enum status rewrite_add(struct host_rocks *rocks, const struct rewrite_body *body)
{
    struct store_pin pin;
    struct host_extent extent;
    enum status status = rewrite_get_stub(rocks, body, &pin);

    if (status == STATUS_OK) {
        struct store_row row = {.family = STORE_OBJ, .key = blob_slice(body->row_key)};

        status = host_ledger_move(rocks, row.key, blob_slice(body->bytes), &extent);
        row.blob = host_stub_moved(pin.value, extent);
        row.value = blob_slice(row.blob);
        row.replaced = (uint32_t)store_row_size(&row);
        host_rocks_put(rocks, &row);
        blob_drop(&row.blob);
    } else if (status == STATUS_MISSING) {
        status = STATUS_OK;
    }
    host_rocks_release(rocks, &pin);
    return status;
}

/* Moves the last bodies of the volume, and cuts off their space. END: the volume is empty. */
static enum status rewrite_move(struct host_rocks *rocks, bool is_low)
{
    struct host_rewrite *rewrite = &rocks->rewrite;
    enum status status = STATUS_OK;
    size_t count, kept, bytes = 0;
    struct rewrite_body *bodies = rewrite_bodies(rewrite, &count);
    uint32_t size;

    for (kept = count; kept > 0 && bytes < host_ledger_step(rocks) && status == STATUS_OK;) {
        status = rewrite_read(rocks, &bodies[--kept]);
        bytes += blob_slice(bodies[kept].bytes).size;
    }
    if (status != STATUS_OK || !host_rocks_begin(rocks))
        return STATUS_IO;
    for (size_t i = kept; i < count && status == STATUS_OK; i++)
        status = bodies[i].bytes ? rewrite_add(rocks, &bodies[i]) : STATUS_OK;
    size =
        kept ? bodies[kept - 1].extent.offset + host_volume_space(bodies[kept - 1].extent.size) : 0;
    host_ledger_cut(rocks, rewrite->volume, size);
    status = host_rocks_commit(rocks, status, false);
    if (status != STATUS_OK || !host_punch_await_readers(&rocks->ledger.punch))
        return STATUS_IO;
    rewrite_drop(rewrite, kept);
    status = host_volume_cut(rocks->database, rewrite->volume, size, is_low);
    return status == STATUS_OK && kept == 0 ? STATUS_END : status;
}

/* --- steps */

/* An idle store has no other commit that would record the freed extents. */
static bool rewrite_choose(struct host_rocks *rocks, bool is_low)
{
    struct host_rewrite *rewrite = &rocks->rewrite;

    if (host_punch_is_finished(&rocks->ledger.punch) && host_rocks_begin(rocks) &&
        host_rocks_commit(rocks, STATUS_OK, false) != STATUS_OK)
        return false;
    pthread_mutex_lock(&rocks->writing);
    rewrite->volume = rocks->is_failed ? 0 : host_ledger_choose(rocks, is_low);
    pthread_mutex_unlock(&rocks->writing);
    if (rewrite->volume == 0)
        return false;
    rewrite->bodies.max = SIZE_MAX / 2;
    rewrite->scanned = blob_keep(slice_text("b"));
    return true;
}

bool host_rewrite_step(void *context)
{
    struct host_rocks *rocks = context;
    struct host_rewrite *rewrite = &rocks->rewrite;
    uint64_t space = host_rocks_free_space(rocks);
    bool is_low = host_rocks_is_low(rocks, space);
    enum status status;

    if (space < HOST_FLUSH_SPACE + host_ledger_step(rocks))
        return false;
    if (rewrite->volume == 0)
        return rewrite_choose(rocks, is_low);
    status = rewrite->scanned ? rewrite_scan(rocks) : rewrite_move(rocks, is_low);
    if (status != STATUS_OK && status != STATUS_END) {
        pthread_mutex_lock(&rocks->writing);
        host_ledger_postpone(rocks, rewrite->volume, host_clock_now() + RETRY_US);
        pthread_mutex_unlock(&rocks->writing);
    }
    if (status != STATUS_OK)
        host_rewrite_close(rewrite);
    return true;
}
