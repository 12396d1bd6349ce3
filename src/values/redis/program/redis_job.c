/* redis_job.c: the state of a job (redis_job.h), and its cursors. */
#include "redis_job.h"

#include <stdlib.h>

#define WINDOW_SIZE_MIN 1024u
#define WINDOW_GROWTH UINT64_C(256) /* bytes for each entry that a cursor has passed */

static void job_close_cursors(struct compose_job *job)
{
    array_each (struct job_cursor, cursor, job->cursors, job->count)
        buffer_close(&cursor->window);
    free(job->cursors);
    free(job->heap);
    job->cursors = NULL;
    job->heap = NULL;
    job->count = 0;
}

/* Interrupts the program unless memory was allocated. */
static bool job_has_memory(struct compose *c, const void *memory)
{
    c->has_failed |= !memory && !run_check(c->run, STATUS_OVERLOAD);
    return memory != NULL;
}

struct compose_job *job_new(struct compose *c)
{
    struct compose_job *job = c->run->job = calloc(1, sizeof *job);

    if (!job_has_memory(c, job))
        return NULL;
    job->members.max = job->runs.max = job->run_ends.max = SIZE_MAX / 2;
    job->output.blocks.max = job->output.entries.max = job->output.chunks.max = SIZE_MAX / 2;
    job->reply.max = c->run->text.max;
    return job;
}

void run_job_end(struct redis_run *run)
{
    struct compose_job *job = run->job;

    if (!job)
        return;
    job_close_cursors(job);
    buffer_close(&job->output.blocks);
    buffer_close(&job->output.entries);
    buffer_close(&job->output.chunks);
    buffer_close(&job->members);
    buffer_close(&job->runs);
    buffer_close(&job->run_ends);
    buffer_close(&job->reply);
    free(job);
    run->job = NULL;
}

size_t run_job_size(const struct redis_run *run)
{
    const struct compose_job *job = run->job;

    return job ? job->members.size + job->runs.size + job->reserved + job->reply.size +
                     job->output.entries.size
               : 0;
}

bool job_reset(struct compose *c, struct compose_job *job, uint32_t count)
{
    job_close_cursors(job);
    if (!job_has_memory(c, job->cursors = calloc(count + 1u, sizeof *job->cursors)))
        return false;
    job->count = count;
    return true;
}

bool job_pace(struct compose *c, uint64_t work)
{
    struct value_suspension *suspension = c->run->keys->suspension;

    c->run->work += work;
    suspension->work += work;
    if (suspension->work > SCRIPT_SLICE && !c->has_failed)
        c->has_failed = !run_check(c->run, STATUS_INCOMPLETE);
    return !c->has_failed;
}

/* --- cursors */

/* Reads the next window of at least `size` bytes, or one that starts at `key`. */
static bool cursor_fetch(struct compose *c, struct job_cursor *cursor, size_t size,
                         const struct slice *key)
{
    uint8_t digits[3][REDIS_NUMBER_ROOM];
    const struct slice args[] = {slice_text("window"),
                                 c->args[cursor->key_at],
                                 redis_digits(cursor->seq, digits[0]),
                                 redis_digits((int64_t)cursor->head.rank, digits[1]),
                                 redis_digits((int64_t)size, digits[2]),
                                 key ? *key : SLICE_NONE};

    if (!compose_read(c, args, key ? 6 : 5, &cursor->window))
        return false;
    cursor->rest = reader_over(buffer_slice(&cursor->window));
    memcpy(&cursor->head, read_slice(&cursor->rest, sizeof cursor->head).data, sizeof cursor->head);
    cursor->entry = SLICE_NONE;
    return true;
}

bool job_cursor_open(struct compose *c, struct job_cursor *cursor, uint32_t key_at, uint32_t seq)
{
    cursor->key_at = key_at;
    cursor->seq = seq;
    cursor->head.rank = 0;
    return cursor_fetch(c, cursor, 0, NULL);
}

bool job_cursor_read(struct compose *c, struct job_cursor *cursor)
{
    size_t size = WINDOW_SIZE_MIN + (WINDOW_SIZE_MAX - WINDOW_SIZE_MIN) / c->run->job->count;

    if (cursor->entry.size > 0)
        return true;
    /* Windows grow with the rank, because a command with a limit may need only the first few. */
    size = instant_min(size, WINDOW_SIZE_MIN + cursor->head.rank * WINDOW_GROWTH);
    if (reader_left(&cursor->rest) == 0 &&
        (cursor->head.rank >= cursor->head.count || !cursor_fetch(c, cursor, size, NULL)))
        return false;
    cursor->entry = redis_entry_take(&cursor->rest, &cursor->key, &cursor->item);
    cursor->head.rank++;
    return cursor->entry.size > 0 || compose_fail(c, "ERR the value is damaged");
}

bool job_cursor_seek(struct compose *c, struct job_cursor *cursor, struct slice key, bool is_far)
{
    for (;; cursor->entry = SLICE_NONE) {
        int order;

        if (is_far && cursor->entry.size == 0 && reader_left(&cursor->rest) == 0 &&
            cursor->head.rank < cursor->head.count && !cursor_fetch(c, cursor, 1, &key))
            return false;
        if (!job_cursor_read(c, cursor))
            return false;
        order = slice_compare(cursor->key, key);
        if (order >= 0)
            return order == 0;
        c->run->keys->suspension->work++;
    }
}

/* --- a k-way merge with a binary heap */

static bool merge_is_before(const struct compose_job *job, uint32_t a, uint32_t b)
{
    int order = slice_compare(job->cursors[a].key, job->cursors[b].key);

    return order < 0 || (order == 0 && a < b);
}

static void merge_sift(struct compose_job *job, uint32_t at)
{
    uint32_t *heap = job->heap, moved = heap[at];

    for (uint32_t child; (child = 2 * at + 1) < job->heap_count; at = child) {
        child += child + 1 < job->heap_count && merge_is_before(job, heap[child + 1], heap[child]);
        if (!merge_is_before(job, heap[child], moved))
            break;
        heap[at] = heap[child];
    }
    heap[at] = moved;
}

static bool merge_begin(struct compose *c, struct compose_job *job)
{
    array_each (struct job_cursor, cursor, job->cursors, job->count)
        if (!job_cursor_read(c, cursor) && c->has_failed)
            return false;
    if (!job_has_memory(c, job->heap = calloc(job->count + 1u, sizeof *job->heap)))
        return false;
    job->heap_count = 0;
    for (uint32_t i = 0; i < job->count; i++)
        if (job->cursors[i].entry.size > 0)
            job->heap[job->heap_count++] = i;
    for (uint32_t i = job->heap_count / 2; i-- > 0;)
        merge_sift(job, i);
    return true;
}

struct job_cursor *job_merge_next(struct compose *c, struct compose_job *job)
{
    if ((!job->heap && !merge_begin(c, job)) || job->heap_count == 0)
        return NULL;
    if (!job_cursor_read(c, &job->cursors[job->heap[0]])) {
        if (c->has_failed || --job->heap_count == 0)
            return NULL;
        job->heap[0] = job->heap[job->heap_count];
    }
    merge_sift(job, 0);
    return &job->cursors[job->heap[0]];
}
