/* redis_pick.c: some entries of a collection: those that a pattern fits, or by lot. */
#include <stdlib.h>

#include "glob.h"
#include "hash.h"
#include "redis_room.h"
#include "text.h"

#define PIECE_LEAST 32768u    /* bytes of entries that one call looks at, if there are so many */
#define PIECE_MOST (1u << 20) /* and whatever its COUNT is */
/* A call returns at most PAGE_EXTRA entries more than its COUNT or PAGE_LEAST. Scripts pass a page
 * of COUNT 5000 to Lua's unpack, which takes fewer than 8,000 values. */
#define PAGE_LEAST 5000u
#define PAGE_EXTRA 2000u
#define PIECE_END 2048u        /* bytes among whose entries a call chooses its last one */
#define SAMPLE_PART 16u        /* a larger part of the entries is sampled in one pass over all */
#define CURSOR_OFFSET_BITS 16u /* 53 in all: some clients hold cursors in doubles */
#define CURSOR_SIZE_BITS 8u
#define CURSOR_HASH_BITS 29u
#define CURSOR_PREFIX_MAX ((1u << CURSOR_SIZE_BITS) - 1)
#define CURSOR_FAR (8u << 20) /* bytes around its offset in which its entry is searched */

/* By the rules of strtoul: nothing is 0. */
static bool pick_cursor(struct slice text, uint64_t *cursor)
{
    if (text.size > 1 && (text.data[0] == '-' || text.data[0] == '+'))
        text = slice_of(text.data + 1, text.size - 1);
    return text_decimal(text, cursor) || text.size == 0;
}

/* Reads MATCH and COUNT, and NOVALUES or NOSCORES as `omits_items`. False: an error is replied. */
static bool pick_options(struct redis_call *call, struct slice *match, int64_t *count,
                         bool *omits_items)
{
    enum redis_type type = call->value->type;

    for (uint32_t i = 3; i < call->count; i += 2) {
        bool is_match = redis_word(call->args[i], "match");

        if (type != REDIS_SET &&
            redis_word(call->args[i], type == REDIS_HASH ? "novalues" : "noscores")) {
            *omits_items = true;
            i--; /* it has no argument */
            continue;
        }
        if (i + 1 == call->count || (!is_match && !redis_word(call->args[i], "count")))
            return reply_refuse(call, REPLY_SYNTAX);
        if (is_match) {
            *match = call->args[i + 1];
            continue;
        }
        if (!redis_arg_integer(call, i + 1, count))
            return false;
        if (*count < 1)
            return reply_refuse(call, REPLY_SYNTAX);
    }
    return true;
}

/* A cursor names the prefix at which the scan continues: hash | size | offset, where size 0 means
 * a whole key. No peer has to remember it. Any entry that has the prefix reveals it again, and a
 * call ends where that prefix is shortest, so that many entries have it. If all of them are
 * removed, the scan restarts: Redis allows duplicates, but no omissions. */
static uint64_t pick_cursor_of(uint64_t offset, struct slice key, size_t size)
{
    uint64_t hash = hash_xxh64(0, key.data, size > 0 ? size : key.size) >> (64 - CURSOR_HASH_BITS);

    return ((hash ? hash : 1) << CURSOR_SIZE_BITS | size) << CURSOR_OFFSET_BITS |
           (offset & ((1u << CURSOR_OFFSET_BITS) - 1));
}

/* Returns the bytes that one unit of a cursor's offset stands for. */
static uint64_t pick_unit(const struct redis_seq *seq)
{
    uint64_t unit = 4096;

    while (seq->tree->all.size / unit >> CURSOR_OFFSET_BITS)
        unit *= 2;
    return unit;
}

/* Looks for the cursor's prefix in a block, and sets `at` to the first entry that has it. */
static bool pick_is_in(const struct redis_seq *seq, struct redis_block *block, uint64_t cursor,
                       struct redis_at *at)
{
    size_t size = cursor >> CURSOR_OFFSET_BITS & CURSOR_PREFIX_MAX;

    if (!redis_seq_has(seq, block))
        return false;
    for (*at = (struct redis_at){.block = block};
         at->index < block->count && redis_seq_read(seq, at); redis_seq_next(seq, at)) {
        if (at->key.size < size || pick_cursor_of(cursor, at->key, size) != cursor)
            continue;
        if (size > 0)
            (void)redis_seq_find(seq, slice_of(at->key.data, size), at);
        return true;
    }
    return false;
}

/* Returns how many entries from `at` on a call covers, and sets `cursor` to the next one. That is
 * the entry near the end of the call's share that has the fewest bytes in common with its
 * predecessor. */
static uint64_t pick_stop(const struct redis_seq *seq, struct redis_at at, uint64_t wanted,
                          uint64_t *cursor)
{
    uint64_t count = 0, stop = 0, least = 0, most = 0, size = 0, end_size = 0;
    uint64_t enough = wanted > PAGE_LEAST ? wanted : PAGE_LEAST;
    const struct redis_block *block = at.block ? at.block : seq->tree->first;
    struct slice before = SLICE_NONE;
    size_t shortest = SIZE_MAX;

    for (; block && size < PIECE_MOST && (size < PIECE_LEAST || least < wanted);
         block = block->next) {
        size += block->size;
        least += block->count;
    }
    for (most = least -= at.index; block && end_size < PIECE_END; block = block->next) {
        end_size += block->size;
        most += block->count;
    }
    least = least < enough ? least : enough;
    most = most < enough + PAGE_EXTRA + 1 ? most : enough + PAGE_EXTRA + 1;
    *cursor = 0;
    for (; redis_seq_read(seq, &at) && (count < most || stop == 0); redis_seq_next(seq, &at)) {
        size_t same = 0;

        while (count >= least && same < before.size && same < at.key.size &&
               before.data[same] == at.key.data[same])
            same++;
        if (count >= least && count > 0 && same < shortest) {
            shortest = same;
            stop = count;
            *cursor =
                pick_cursor_of((redis_tree_position(at.block).size + at.offset) / pick_unit(seq),
                               at.key, same < CURSOR_PREFIX_MAX ? same + 1 : 0);
        }
        before = at.key;
        count++;
    }
    return stop > 0 ? stop : count;
}

/* Searches the blocks on both sides of the cursor's offset. */
static struct redis_at pick_resume(const struct redis_seq *seq, uint64_t cursor)
{
    const struct chunk_store *pages = seq->call->edit->chunks;
    uint64_t offset = (cursor & ((1u << CURSOR_OFFSET_BITS) - 1)) * pick_unit(seq);
    struct redis_block *after = redis_tree_find(seq->tree, offset, true, &(struct redis_extent){0});
    struct redis_block *before = after ? after->previous : seq->tree->last;
    size_t size = 0;
    struct redis_at at;

    for (uint32_t i = 0; cursor > 0 && (before || after) && size < CURSOR_FAR; i++) {
        struct redis_block *block = after && (i % 2 == 0 || !before) ? after : before;

        if (pick_is_in(seq, block, cursor, &at))
            return at;
        if (pages && pages->is_missing && (i & (i + 1)) == 0)
            break; /* the next attempt searches twice as far */
        size += block->size;
        if (block == after)
            after = block->next;
        else
            before = block->previous;
    }
    return (struct redis_at){0};
}

void redis_scan(struct redis_call *call, enum redis_type type,
                void (*tell)(struct redis_call *call, struct slice item))
{
    struct slice match = slice_text("*");
    struct glob pattern;
    struct redis_at from, at;
    struct redis_parts parts;
    const struct redis_seq *seq = &parts.seqs[0];
    uint64_t cursor, count = 0, covered;
    int64_t wanted = 10;
    uint8_t room[REDIS_NUMBER_ROOM];
    bool omits_items = !tell;

    if (!pick_cursor(call->args[2], &cursor)) {
        reply_error(call, "ERR invalid cursor");
        return;
    }
    if (!redis_open(call, type, &parts) ||
        (seq->count > 0 && !pick_options(call, &match, &wanted, &omits_items)))
        return;
    from = pick_resume(seq, cursor);
    covered = pick_stop(seq, from, (uint64_t)wanted, &cursor);
    at = from;
    if (match.size <= KEY_SIZE_MAX)
        glob_read(&pattern, match);
    else
        covered = 0; /* a longer pattern matches nothing */
    for (uint64_t i = 0; i < covered && redis_seq_read(seq, &at); i++, redis_seq_next(seq, &at))
        count += glob_fits(&pattern, at.key);
    reply_list(call, 2);
    reply_bulk(call, redis_digits((int64_t)cursor, room));
    reply_list(call, omits_items ? count : 2 * count);
    at = from;
    for (uint64_t i = 0; i < covered && redis_seq_read(seq, &at); i++, redis_seq_next(seq, &at)) {
        if (!glob_fits(&pattern, at.key))
            continue;
        reply_bulk(call, at.key);
        if (!omits_items)
            tell(call, at.item);
    }
}

static void pick_tell(struct redis_call *call, const struct redis_at *at, bool has_items,
                      void (*tell)(struct redis_call *call, struct slice item))
{
    if (has_items && call->is_resp3)
        reply_list(call, 2);
    reply_bulk(call, at->key);
    if (has_items)
        tell(call, at->item);
}

static int pick_compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/* Returns `count` different ranks below `bound`, in ascending order. Duplicates are drawn again. */
static const uint64_t *pick_ranks(const struct redis_call *call, size_t count, uint64_t bound)
{
    uint64_t *ranks = redis_room(call, count * sizeof *ranks), draws = 0;

    for (size_t kept = 0; kept < count;) {
        while (kept < count)
            ranks[kept++] = redis_draw(call, draws++, bound);
        qsort(ranks, count, sizeof *ranks, pick_compare);
        kept = 1;
        for (size_t i = 1; i < count; i++)
            if (ranks[i] != ranks[kept - 1])
                ranks[kept++] = ranks[i];
    }
    return ranks;
}

void redis_lot(struct redis_call *call, enum redis_type type, unsigned with,
               void (*tell)(struct redis_call *call, struct slice item))
{
    int64_t wanted = 1, left;
    bool has_items = call->count == 4;
    struct redis_at at = {0};
    struct redis_parts parts;
    const struct redis_seq *seq = &parts.seqs[0];

    if (call->count > 2 && !redis_arg_integer(call, 2, &wanted))
        return;
    if (call->count > 4 || (has_items && redis_option(call->args[3]) != with)) {
        reply_error(call, REPLY_SYNTAX);
        return;
    }
    if (wanted < -(int64_t)VALUE_SIZE_MAX || (has_items && wanted > INT64_MAX / 2)) {
        reply_error(call, "ERR value is out of range");
        return;
    }
    if (!redis_open(call, type, &parts))
        return;
    left = (int64_t)seq->count;
    call->samples++;
    if (call->count == 2 && left == 0) {
        reply_null(call);
        return;
    }
    if (call->count > 2) {
        int64_t count = left == 0 ? 0 : wanted < 0 ? -wanted : wanted < left ? wanted : left;

        reply_list(call, (uint64_t)(has_items && !call->is_resp3 ? 2 * count : count));
    }
    if (wanted < 0 || call->count == 2) { /* any, and some perhaps twice */
        for (int64_t i = wanted < 0 ? -wanted : 1; i > 0 && left > 0; i--) {
            at = redis_seq_nth(seq, redis_draw(call, (uint64_t)i, seq->count));
            if (redis_seq_read(seq, &at))
                pick_tell(call, &at, has_items, tell);
        }
        return;
    }
    if (wanted > 0 && wanted <= left / SAMPLE_PART) {
        const uint64_t *ranks = pick_ranks(call, (size_t)wanted, seq->count);

        array_each (const uint64_t, rank, ranks, (size_t)wanted) {
            at = redis_seq_nth(seq, *rank);
            if (redis_seq_read(seq, &at))
                pick_tell(call, &at, has_items, tell);
        }
        return;
    }
    for (; wanted > 0 && redis_seq_read(seq, &at); redis_seq_next(seq, &at), left--) {
        if (redis_draw(call, (uint64_t)left, (uint64_t)left) >= (uint64_t)wanted)
            continue;
        pick_tell(call, &at, has_items, tell);
        wanted--;
    }
}
