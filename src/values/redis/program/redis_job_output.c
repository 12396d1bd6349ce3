/* redis_job_output.c: builds the collection that a job stores (redis_job.h). A small one is a DUMP
 * payload. The blocks of a large one are written as chunks first, so that its commit has only the
 * root, and neither the log nor the memory holds all of it. */
#include "ensure.h"
#include "keyname.h"
#include "redis_job.h"

#define INLINE_BLOCK_SIZE 4096u
#define CHUNKS_MIN 8u /* of the smallest output that has any */
#define ENTRY_WORK 5u /* units (script.h), and one for each BYTES_PER_WORK */
#define BYTES_PER_WORK 16u

struct output_block {
    uint32_t seq, count, size, chunk_count;
    bool is_stored;
};

bool job_wants_chunks(const struct compose *c, uint64_t weight)
{
    return c->run->keys->store && weight > c->run->keys->stored_size_min;
}

static struct output_block *output_last(const struct job_output *output)
{
    return output->blocks.size > 0
               ? (struct output_block *)(void *)(output->blocks.data + output->blocks.size) - 1
               : NULL;
}

/* Calls value_keys.store. */
static bool output_store(struct compose *c, uint32_t key_at, struct slice bytes, uint8_t *chunk)
{
    const struct value_keys *keys = c->run->keys;
    uint8_t buffer[KEY_SIZE_MAX];
    struct slice name;

    if (!keyname_of(c->args[key_at], buffer, &name))
        ensure_unreachable(); /* a part has used it */
    c->has_failed = !run_check(c->run, keys->store(keys->context, name, bytes, chunk));
    return !c->has_failed;
}

/* Moves the last block into chunks, if the output has those. */
static bool output_flush(struct compose *c, struct job_output *output, uint32_t key_at)
{
    struct output_block *last = output_last(output);

    if (!output->has_chunks || !last || last->is_stored)
        return true;
    while (output->stored < last->size) {
        uint32_t size =
            (uint32_t)instant_min(redis_page_chunk_size(c->out.edit, last->count, last->size),
                                  last->size - output->stored);
        uint8_t head[PAGE_HEAD_SIZE];

        if (!output_store(c, key_at, slice_of(output->entries.data + output->stored, size), head))
            return false;
        redis_page_put_size(head, output->stored, size);
        if (!buffer_append(&output->chunks, head, sizeof head))
            ensure_unreachable();
        output->stored += size;
        last->chunk_count++;
    }
    last->is_stored = true;
    output->stored = 0;
    output->entries.size = 0;
    return true;
}

bool job_output_fill(struct compose *c, struct compose_job *job, uint32_t key_at, uint32_t seq)
{
    struct job_output *output = &job->output;
    size_t full =
        output->has_chunks ? c->run->keys->stored_size_min / CHUNKS_MIN : INLINE_BLOCK_SIZE;

    for (struct job_cursor *cursor; (cursor = job_merge_next(c, job));) {
        struct output_block *last = output_last(output);
        size_t size = cursor->entry.size;

        if (!last || last->is_stored || last->seq != seq || last->size + size > full) {
            if (!output_flush(c, output, key_at))
                return false;
            if (!buffer_append(&output->blocks, &(struct output_block){.seq = seq}, sizeof *last))
                ensure_unreachable();
            last = output_last(output);
        }
        if (!buffer_append(&output->entries, cursor->entry.data, size))
            ensure_unreachable();
        last->count++;
        last->size += (uint32_t)size;
        cursor->entry = SLICE_NONE;
        if (!job_pace(c, ENTRY_WORK + size / BYTES_PER_WORK))
            return false;
    }
    return !c->has_failed;
}

static struct slice output_encode(const struct redis_call *call, const struct job_output *output)
{
    const struct output_block *all = (const void *)output->blocks.data;
    size_t count = output->blocks.size / sizeof *all, offset = 0;
    struct redis_block *blocks = redis_room(call, count * sizeof *blocks);
    struct redis_block **list = redis_room(call, count * sizeof(struct redis_block *));
    struct redis_page *pages = redis_room(call, count * sizeof *pages);
    const struct redis_parts parts = {.type = output->head.type,
                                      .count = output->head.seq_count,
                                      .next_expiry = output->head.next_expiry};
    struct redis_layout layout = {.parts = &parts};
    struct reader chunks = reader_over(buffer_slice(&output->chunks));

    for (size_t i = 0; i < count; i++) {
        pages[i] = (struct redis_page){
            .chunks = read_slice(&chunks, all[i].chunk_count * PAGE_HEAD_SIZE).data,
            .size = all[i].size,
            .chunk_count = all[i].chunk_count};
        blocks[i] = (struct redis_block){.size = all[i].size, .count = all[i].count};
        if (all[i].is_stored)
            blocks[i].page = &pages[i];
        else
            blocks[i].data = output->entries.data + offset;
        offset += all[i].size;
        list[i] = &blocks[i];
        if (layout.counts[all[i].seq]++ == 0)
            layout.blocks[all[i].seq] = &list[i];
    }
    return redis_layout_encode(call, &layout);
}

bool job_output_finish(struct compose *c, struct compose_job *job, uint32_t key_at,
                       struct slice *body)
{
    if (!output_flush(c, &job->output, key_at) ||
        (job->output.has_chunks && !output_store(c, key_at, SLICE_NONE, NULL)))
        return false;
    *body = output_encode(&c->out, &job->output);
    return true;
}

void job_output_store(struct compose *c, uint32_t key_at, struct slice body, struct slice expiry)
{
    struct redis_value value = {.type = redis_type_of(body), .body = body};
    bool has_chunks = redis_has_chunks(body);

    /* No payload may list chunks, or a client could name those of another key. */
    c->run->cache->restored = has_chunks ? body : SLICE_NONE;
    PART(c, "restore", c->args[key_at], expiry,
         has_chunks ? SLICE_NONE : redis_dump(&c->out, &value), slice_text("replace"),
         slice_text("absttl"));
    c->run->cache->restored = SLICE_NONE;
}
