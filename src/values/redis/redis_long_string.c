/* redis_long_string.c: reads and writes ranges of a string, whatever its size.
 *
 * A string that fits into a row is a plain value. A longer one is a REDIS_LONG_STRING: a sequence
 * of pieces, which is stored like a list. All pieces but the last have PIECE_SIZE bytes, so an
 * offset gives the rank of its piece. */
#include "redis_open_value.h"

#define PIECE_SIZE 256u
#define PIECE_HEAD_SIZE 3u /* of a piece of 128 bytes or more; a shorter one has a byte less */
#define BLOCK_PIECES 15u
#define TOO_LONG "ERR string exceeds maximum allowed size (64 MiB)"

static size_t text_size_of(const struct redis_seq *seq)
{
    uint64_t whole = seq->count - 1;
    uint64_t last = seq->tree->all.size - whole * (PIECE_HEAD_SIZE + PIECE_SIZE);

    return whole * PIECE_SIZE + last - PIECE_HEAD_SIZE + (last < 128 + PIECE_HEAD_SIZE);
}

/* A damaged value gets no reply here, because redis_is reports it. */
static bool text_open(struct redis_call *call, struct redis_parts *parts)
{
    size_t replied = call->reply->size;
    bool is_open = call->value->type == REDIS_LONG_STRING &&
                   redis_open(call, REDIS_LONG_STRING, parts) && parts->seqs[0].count > 0;

    call->reply->size = replied;
    return is_open;
}

size_t redis_text_size(struct redis_call *call)
{
    struct redis_parts parts;

    return text_open(call, &parts) ? text_size_of(&parts.seqs[0]) : call->value->body.size;
}

/* Requests the chunks of the bytes before `to` from the piece at `at` on, which begins at `from`.
 * Returns false if any is missing. */
static bool text_load(const struct redis_seq *seq, const struct redis_at *at, size_t from,
                      size_t to)
{
    bool is_loaded = true;

    from -= (size_t)at->index * PIECE_SIZE;
    for (struct redis_block *block = at->block; block && from < to; block = block->next) {
        is_loaded &= redis_seq_has(seq, block);
        from += (size_t)block->count * PIECE_SIZE;
    }
    return is_loaded;
}

struct slice redis_text_read(struct redis_call *call, size_t from, size_t size)
{
    size_t total = redis_text_size(call), skipped = from % PIECE_SIZE;
    struct redis_parts parts;
    struct redis_seq *seq = &parts.seqs[0];
    struct redis_at at;
    struct writer out;

    if (from >= total || size == 0)
        return SLICE_NONE;
    size = instant_min(size, total - from);
    if (!text_open(call, &parts))
        return slice_of(call->value->body.data + from, size);
    out = writer_over(redis_room(call, size), size);
    at = redis_seq_nth(seq, from / PIECE_SIZE);
    if (!text_load(seq, &at, from - skipped, from + size))
        return slice_of(memset(out.data, 0, size), size); /* the result is void */
    for (; out.size < size && redis_seq_read(seq, &at) && at.item.size > skipped; skipped = 0) {
        write_bytes(&out, at.item.data + skipped,
                    instant_min(at.item.size - skipped, size - out.size));
        redis_seq_next(seq, &at);
    }
    return writer_done(&out);
}

/* Rewrites or appends each piece from the one with the offset `start` on. */
static void text_write_pieces(struct redis_seq *seq, size_t start, size_t from, struct slice bytes)
{
    size_t end = from + bytes.size, offset = start - start % PIECE_SIZE;
    struct redis_at at = redis_seq_nth(seq, offset / PIECE_SIZE);

    if (!text_load(seq, &at, offset, end))
        return;
    for (; offset < end; offset += PIECE_SIZE, redis_seq_next(seq, &at)) {
        size_t first = from > offset ? from : offset, last = instant_min(end, offset + PIECE_SIZE);
        size_t size = last - offset;
        uint8_t piece[PIECE_SIZE] = {};

        if (offset / PIECE_SIZE < seq->count && redis_seq_read(seq, &at)) {
            size_t kept = instant_min(at.item.size, PIECE_SIZE);

            memcpy(piece, at.item.data, kept);
            size = kept > size ? kept : size;
            redis_seq_remove(seq, &at);
        }
        if (first < last)
            memcpy(piece + (first - offset), bytes.data + (first - from), last - first);
        redis_seq_insert(seq, &at, SLICE_NONE, slice_of(piece, size));
    }
}

/* The first write of a command copies the string, and further ones change that copy. */
static void text_write_plain(struct redis_call *call, size_t from, struct slice bytes)
{
    struct slice old = call->value->body;
    size_t size = old.size > from + bytes.size ? old.size : from + bytes.size;

    if (!call->text || call->text != old.data || size > old.size) {
        call->text = redis_room(call, size + 1);
        if (old.size > 0)
            memcpy(call->text, old.data, old.size);
        memset(call->text + old.size, 0, size - old.size);
    }
    if (bytes.size > 0)
        memcpy(call->text + from, bytes.data, bytes.size);
    redis_put(call, REDIS_STRING, slice_of(call->text, size));
}

bool redis_text_write(struct redis_call *call, uint64_t from, struct slice bytes)
{
    struct redis_parts parts;

    if (from + bytes.size > STRING_SIZE_MAX)
        return reply_refuse(call, TOO_LONG);
    if (!text_open(call, &parts)) {
        if (!redis_change_patch(call, from, bytes))
            text_write_plain(call, from, bytes);
        return true;
    }
    text_write_pieces(&parts.seqs[0], instant_min(from, text_size_of(&parts.seqs[0])), from, bytes);
    redis_close(call, &parts);
    return true;
}

void redis_text_split(struct redis_call *call)
{
    struct slice text = call->value->body;
    size_t count = text.size / ((size_t)BLOCK_PIECES * PIECE_SIZE) + 1;
    struct redis_layout layout = {.parts =
                                      &(struct redis_parts){.type = REDIS_LONG_STRING, .count = 1}};
    buffer_auto entries = {.max = SIZE_MAX / 2};
    struct redis_block *blocks;
    size_t offset = 0;

    if (call->value->type != REDIS_STRING || text.size <= (call->edit->plain_max ?: VALUE_SIZE_MAX))
        return;
    blocks = memset(redis_room(call, count * sizeof *blocks), 0, count * sizeof *blocks);
    layout.blocks[0] = redis_room(call, count * sizeof(struct redis_block *));
    for (size_t at = 0; at < text.size; at += PIECE_SIZE) {
        struct redis_block *block = &blocks[at / PIECE_SIZE / BLOCK_PIECES];
        size_t before = entries.size;

        redis_entry_put(&entries, SLICE_NONE, SLICE_NONE,
                        slice_of(text.data + at, instant_min(PIECE_SIZE, text.size - at)));
        block->size += (uint32_t)(entries.size - before);
        block->count++;
    }
    for (struct redis_block *block = blocks; offset < entries.size; offset += block++->size) {
        block->data = entries.data + offset;
        layout.blocks[0][layout.counts[0]++] = block;
    }
    redis_put(call, REDIS_LONG_STRING, redis_layout_encode(call, &layout));
}
