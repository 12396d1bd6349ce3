/* redis_window.c: an internal command that reads a collection in pieces (redis_job.h), and
 * the replies of those that select entries for a job.
 *
 *   WINDOW key sequence rank size [member]
 *
 * It replies with a struct redis_window, followed by the encoded entries from that rank on, or from
 * the first that is not before `member`. They end with the one that reaches `size` bytes, or before
 * a large one. */
#include "ensure.h"
#include "redis_room.h"

/* Appends entries to the reply. Missing chunks are requested, but only as far as the window goes.
 */
static void window_put_entries(const struct redis_seq *seq, struct redis_at at, size_t size,
                               struct buffer *out)
{
    for (size_t taken = 0; at.block && taken < size;
         at = (struct redis_at){.block = at.block->next}) {
        uint32_t from = at.offset;

        if (at.index == at.block->count)
            continue;
        if (taken > 0 && at.block->size > WINDOW_SIZE_MAX)
            break; /* the largest entry only just fits into a reply */
        if (!redis_seq_has(seq, at.block)) {
            taken += at.block->size;
            continue;
        }
        if (at.block->size - from <= size - taken)
            at.offset = at.block->size;
        while (at.offset < at.block->size && at.offset - from < size - taken &&
               redis_seq_read(seq, &at))
            redis_seq_next(seq, &at);
        taken += at.offset - from;
        if (!buffer_append(out, at.block->data + from, at.offset - from))
            ensure_unreachable();
    }
}

void redis_cmd_window(struct redis_call *call)
{
    struct redis_window window = {.type = call->value->type};
    buffer_auto out = {.max = SIZE_MAX / 2};
    struct redis_parts parts = {};
    int64_t number, rank, size;
    struct redis_at at = {};

    if (!redis_arg_integer(call, 2, &number) || !redis_arg_integer(call, 3, &rank) ||
        !redis_arg_integer(call, 4, &size))
        return;
    if (window.type != REDIS_NONE && window.type != REDIS_STRING &&
        !redis_open(call, window.type, &parts))
        return;
    window.seq_count = parts.count;
    window.next_expiry = parts.next_expiry;
    for (uint32_t i = 0; i < parts.count; i++)
        window.weight += parts.seqs[i].tree->all.size;
    if ((uint64_t)number < parts.count) {
        if (call->count > 5)
            (void)redis_seq_find(&parts.seqs[number], call->args[5], &at);
        else
            at = redis_seq_nth(&parts.seqs[number], (uint64_t)rank);
        window.count = parts.seqs[number].count;
        window.rank = redis_seq_rank(&parts.seqs[number], &at);
    }
    if (!buffer_append(&out, &window, sizeof window))
        ensure_unreachable();
    if (at.block && size > 0)
        window_put_entries(&parts.seqs[number], at, instant_min((size_t)size, WINDOW_SIZE_MAX),
                           &out);
    reply_bulk(call, buffer_slice(&out));
}

/* --- selections */

void redis_selection_add(struct buffer *selection, struct slice key, struct slice item)
{
    selection->max = SIZE_MAX / 2;
    if (selection->size <= SELECTION_SIZE_MAX)
        redis_entry_put(selection, SLICE_NONE, key, item);
}

void redis_selection_reply(struct redis_call *call, struct buffer *selection)
{
    if (selection->size > SELECTION_SIZE_MAX)
        reply_error(call, REPLY_SELECTION_TOO_LARGE);
    else
        reply_bulk(call, buffer_slice(selection));
    buffer_close(selection);
}
