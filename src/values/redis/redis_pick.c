/* redis_pick.c: some entries of a collection: those that a pattern fits, or by lot. */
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
#define CURSOR_BOX_BITS 16u /* 53 in all: some clients hold cursors in doubles */
#define CURSOR_SIZE_BITS 8u
#define CURSOR_HASH_BITS 29u
#define CURSOR_PREFIX_MAX ((1u << CURSOR_SIZE_BITS) - 1)
#define CURSOR_FAR (8u << 20) /* bytes around its box in which its entry is looked for */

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

/* A cursor names the prefix at which the scan continues: hash | size | box, where size 0 means a
 * whole key. No peer has to remember it. Any entry that has the prefix reveals it again, and a call
 * ends where that prefix is shortest, so that many entries have it. If all of them are removed, the
 * scan restarts: Redis allows duplicates, but no omissions. */
static uint64_t pick_cursor_of(uint32_t box, struct slice key, size_t size)
{
    uint64_t hash = hash_xxh64(0, key.data, size > 0 ? size : key.size) >> (64 - CURSOR_HASH_BITS);

    return ((hash ? hash : 1) << CURSOR_SIZE_BITS | size) << CURSOR_BOX_BITS |
           (box & ((1u << CURSOR_BOX_BITS) - 1));
}

/* Looks for the cursor's prefix in a box, and sets `at` to the first entry that has it. */
static bool pick_is_in(const struct redis_seq *seq, uint32_t box, uint64_t cursor,
                       struct redis_at *at)
{
    size_t size = cursor >> CURSOR_BOX_BITS & CURSOR_PREFIX_MAX;

    if (!redis_seq_has(seq, &seq->boxes[box]))
        return false;
    for (*at = (struct redis_at){.box = box};
         at->index < seq->boxes[box].count && redis_seq_read(seq, at); redis_seq_next(seq, at)) {
        if (at->key.size < size || pick_cursor_of((uint32_t)cursor, at->key, size) != cursor)
            continue;
        if (size > 0)
            (void)redis_seq_find(seq, slice_of(at->key.data, size), at);
        return true;
    }
    return false;
}

/* Returns how many entries from `at` on a call covers: those before the box `end`, and those in it
 * up to the first that shares the fewest bytes with its predecessor. Sets `cursor` to that one.
 * After `enough` entries, it looks for such an entry without waiting for that box. */
static uint64_t pick_stop(const struct redis_seq *seq, struct redis_at at, uint32_t end,
                          uint64_t enough, uint64_t *cursor)
{
    struct slice before = SLICE_NONE;
    size_t shortest = SIZE_MAX;
    uint64_t count = 0, stop = 0;

    *cursor = 0;
    for (;
         redis_seq_read(seq, &at) && ((at.box <= end && count <= enough + PAGE_EXTRA) || stop == 0);
         redis_seq_next(seq, &at)) {
        bool may_stop = at.box >= end || count >= enough;
        size_t same = 0;

        while (may_stop && same < before.size && same < at.key.size &&
               before.data[same] == at.key.data[same])
            same++;
        if (may_stop && count > 0 && same < shortest) {
            shortest = same;
            stop = count;
            *cursor = pick_cursor_of(at.box, at.key, same < CURSOR_PREFIX_MAX ? same + 1 : 0);
        }
        before = at.key;
        count++;
    }
    return stop > 0 ? stop : count;
}

static struct redis_at pick_resume(const struct redis_seq *seq, uint64_t cursor)
{
    const struct chunk_store *pages = seq->call->edit->chunks;
    uint32_t was = cursor & ((1u << CURSOR_BOX_BITS) - 1);
    size_t size = 0;
    struct redis_at at;

    was = was < seq->box_count ? was : seq->box_count - 1;
    for (uint32_t i = 0; cursor > 0 && i < 2 * seq->box_count && size < CURSOR_FAR; i++) {
        uint32_t box = i % 2 ? was + i / 2 + 1 : was - i / 2;

        if (box >= seq->box_count)
            continue;
        if (pick_is_in(seq, box, cursor, &at))
            return at;
        if (pages && pages->is_missing && (i & (i + 1)) == 0)
            break; /* twice as far when they are here */
        size += seq->boxes[box].size;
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
    uint64_t cursor, count = 0, size = 0, covered;
    int64_t wanted = 10, looks = 0;
    uint8_t room[REDIS_NUMBER_ROOM];
    bool omits_items = !tell;
    uint32_t end;

    if (!pick_cursor(call->args[2], &cursor)) {
        reply_error(call, "ERR invalid cursor");
        return;
    }
    if (!redis_open(call, type, &parts) ||
        (seq->count > 0 && !pick_options(call, &match, &wanted, &omits_items)))
        return;
    from = pick_resume(seq, cursor);
    for (end = from.box;
         end < seq->box_count && size < PIECE_MOST && (size < PIECE_LEAST || looks < wanted);
         end++) {
        size += seq->boxes[end].size;
        looks += seq->boxes[end].count;
    }
    covered =
        pick_stop(seq, from, end, wanted > PAGE_LEAST ? (uint64_t)wanted : PAGE_LEAST, &cursor);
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
    for (; wanted > 0 && redis_seq_read(seq, &at); redis_seq_next(seq, &at), left--) {
        if (redis_draw(call, (uint64_t)left, (uint64_t)left) >= (uint64_t)wanted)
            continue;
        pick_tell(call, &at, has_items, tell);
        wanted--;
    }
}
