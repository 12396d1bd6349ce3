/* sync_want.c: rows a pull lacks, from knowing of them to holding them durably. A merge is reserved
 * before rows are asked for, so that rows never wait in memory. Large answers come one at a time,
 * so that a peer who is asked by many is not flooded; small ones together, which is far cheaper:
 * they share records, wakes and commits. What an answer leaves out is asked for again, as long as
 * each answer brings something.
 *
 * Beside clients all questions leave at once, and when all that was asked for is merged, clients
 * have a rest from us, as many times as long as that took: the busier they are the longer. */
#include "sync_private.h"

#include "ensure.h"

#define WANT_TOOK_MIN_US INSTANT_MS(1)
#define WANT_REST_MAX_US INSTANT_MS(250)                    /* however slow: a repair must end */
#define WANT_ROW_SIZE (SYNC_PAGE_SIZE_MAX / SYNC_FETCH_MAX) /* what a row counts at least */

/* Counts what was asked for against the rate; the next question waits until it is paid. */
static void want_pay(struct sync *sync, uint64_t bytes)
{
    uint64_t cost = 0;

    if (sync->rate > 0 && sync->rate < UINT64_MAX)
        cost = bytes * 1000000u / sync->rate;
    if (sync->paid_until < sync->now)
        sync->paid_until = sync->now;
    sync->paid_until = instant_add(sync->paid_until, cost);
}

/* Tells whether one more answer may come, if it is like the last one. */
static bool want_has_room(const struct sync_round *round)
{
    uint32_t under_way = 0;

    for (unsigned i = 0; i < SYNC_PULLS; i++)
        under_way += round->pulls[i].reserved != 0;
    return under_way == 0 || (under_way + 1) * round->heavy <= SYNC_PAGE_SIZE_MAX;
}

/* The pull that awaits the answer to a question for rows. */
static struct sync_pull *want_find(struct sync_round *round, uint32_t question)
{
    array_each (struct sync_pull, pull, round->pulls, SYNC_PULLS)
        if (pull->reserved != 0 && pull->question == question)
            return pull;
    return NULL;
}

bool sync_want_is_open(const struct sync *sync)
{
    bool is_busy = false;

    for (unsigned i = 0; sync->rest > 0 && i < SYNC_MERGES_MAX; i++)
        is_busy |= sync->merges[i] != 0;
    return sync->rate > 0 && !is_busy && sync->paid_until <= sync->now;
}

void sync_want_end(struct sync *sync, uint32_t token)
{
    uint64_t took = sync->now - sync->asked_at;
    uint64_t rest = sync->rest * (took > WANT_TOOK_MIN_US ? took : WANT_TOOK_MIN_US);

    for (unsigned i = 0; i < SYNC_MERGES_MAX; i++) {
        if (sync->merges[i] != token)
            continue;
        sync->merges[i] = 0;
        rest = rest < WANT_REST_MAX_US ? rest : WANT_REST_MAX_US;
        if (sync->paid_until < instant_add(sync->now, rest))
            sync->paid_until = instant_add(sync->now, rest);
    }
}

bool sync_want_reserve(struct sync *sync, struct sync_round *round, struct sync_pull *pull)
{
    unsigned slot = 0;

    if (!sync->is_open) {
        if (round->deadline < sync->paid_until)
            sync_round_progress(sync, round, sync->paid_until); /* it is not their fault */
        return false;
    }
    ensure(pull->reserved == 0);
    while (slot < SYNC_MERGES_MAX && sync->merges[slot] != 0)
        slot++;
    if (slot == SYNC_MERGES_MAX || !want_has_room(round))
        return false;
    sync->merges[slot] = pull->reserved = sync_token_next(sync);
    sync->asked_at = sync->now;
    return true;
}

void sync_want_release(struct sync *sync, struct sync_pull *pull)
{
    if (pull->reserved != 0)
        sync_want_end(sync, pull->reserved);
    pull->reserved = 0;
}

bool sync_want_set(struct sync_pull *pull, struct slice list, enum sync_shape shape)
{
    struct reader in = reader_over(list);
    struct sync_item item;

    buffer_clear(&pull->page, SYNC_PAGE_KEEP);
    pull->want_at = pull->fetch_end = 0;
    while (sync_pack_next(&in, shape, &item))
        if (!buffer_append(&pull->page, item.key.data - sizeof(uint16_t),
                           sizeof(uint16_t) + item.key.size))
            return false;
    return true;
}

static struct slice want_left(const struct sync_pull *pull)
{
    return slice_of(pull->page.data + pull->want_at, pull->page.size - pull->want_at);
}

bool sync_want_fetch(struct sync *sync, struct sync_round *round, struct sync_pull *pull)
{
    struct message fetch = {.kind = MESSAGE_AE_FETCH, .ae_fetch = {.round = round->number}};

    if (!sync_want_reserve(sync, round, pull))
        return false;
    pull->fetch_end = pull->want_at + sync_pack_end(want_left(pull));
    pull->state = PULL_ITEMS;
    fetch.ae_fetch.question = pull->question = sync_token_next(sync);
    fetch.ae_fetch.keys =
        slice_of(pull->page.data + pull->want_at, pull->fetch_end - pull->want_at);
    sync_send(sync, round->peer, &fetch);
    return true;
}

/* Marks the keys of `asked` for which `items` has an object, and counts them in pull->merging.
 * Returns false if an object was not requested, or appears twice. */
static bool want_mark(struct sync_pull *pull, struct slice asked, struct slice items,
                      bool given[SYNC_FETCH_MAX])
{
    struct reader in = reader_over(asked);
    struct slice keys[SYNC_FETCH_MAX];
    struct sync_item item;
    uint32_t count = 0;

    while (count < SYNC_FETCH_MAX && sync_pack_next(&in, SYNC_KEYS, &item))
        keys[count++] = item.key;
    pull->merging = 0;
    for (in = reader_over(items); sync_pack_next(&in, SYNC_OBJECTS, &item);) {
        uint32_t at = 0;

        if (item.object.size == 0)
            continue; /* not now */
        while (at < count && !slice_equal(keys[at], item.key))
            at++;
        if (at == count || given[at])
            return false;
        given[at] = true;
        pull->merging++;
    }
    return true;
}

/* Drops from the keys being fetched those that were given: the others are asked for again. */
static void want_forget(struct sync_pull *pull, const bool given[SYNC_FETCH_MAX])
{
    uint8_t *page = pull->page.data;
    struct reader in = reader_over(slice_of(page + pull->want_at, pull->fetch_end - pull->want_at));
    struct sync_item item;
    size_t kept = pull->want_at, left;

    for (uint32_t i = 0; sync_pack_next(&in, SYNC_KEYS, &item); i++) {
        if (given[i])
            continue;
        memmove(page + kept, item.key.data - sizeof(uint16_t), sizeof(uint16_t) + item.key.size);
        kept += sizeof(uint16_t) + item.key.size;
    }
    left = kept - pull->want_at;
    memmove(page + pull->fetch_end - left, page + pull->want_at, left);
    pull->want_at = pull->fetch_end - left;
    pull->fetch_end = pull->want_at;
}

static void want_merge(struct sync *sync, struct sync_round *round, struct sync_pull *pull,
                       struct slice items)
{
    struct sync_output merge = {.kind = SYNC_MERGE,
                                .peer = round->peer,
                                .token = pull->reserved,
                                .partition = pull->partition,
                                .gc = pull->gc,
                                .items = items};

    want_pay(sync, items.size);
    pull->token = pull->reserved;
    pull->reserved = 0; /* taken: sync_merged frees it */
    pull->state = PULL_MERGE;
    sync_emit(sync, &merge);
}

/* Rows given without being named before: they are all that is lacking in the range. */
static bool want_unnamed(struct sync_pull *pull, struct slice items)
{
    struct sync_range range = sync_pull_range(pull);

    if (items.size == 0 || !sync_pack_check(items, SYNC_OBJECTS, SYNC_FETCH_MAX, &range) ||
        !sync_want_set(pull, items, SYNC_OBJECTS))
        return false;
    pull->fetch_end = pull->page.size;
    return true;
}

/* Ends the range at the highest of `keys`, so that the pull continues after it. */
static void want_end_range(struct sync_pull *pull, struct slice keys)
{
    struct reader in = reader_over(keys);
    struct slice highest = SLICE_NONE;
    struct sync_item item;

    while (sync_pack_next(&in, SYNC_KEYS, &item))
        highest = slice_compare(item.key, highest) > 0 ? item.key : highest;
    sync_key_keep(&pull->until, highest);
    pull->is_last = false;
}

bool sync_pull_items(struct sync *sync, struct sync_round *round,
                     const struct message_ae_items *message)
{
    static const struct sync_range any = {{0}, {0}};
    struct sync_pull *pull = want_find(round, message->question);
    struct slice items = message->items;
    bool given[SYNC_FETCH_MAX] = {false};
    struct slice asked;

    if (!pull || !sync_pack_check(items, SYNC_OBJECTS, SYNC_FETCH_MAX, &any) ||
        (pull->state == PULL_PAGE && !want_unnamed(pull, items)))
        return false;
    if (!sync_pull_is_level(sync, round, pull->partition, message->ballot)) {
        sync_pull_fail(sync, round, pull, STATUS_STALE);
        return true;
    }
    asked = slice_of(pull->page.data + pull->want_at, pull->fetch_end - pull->want_at);
    pull->gc = message->gc;
    if (!want_mark(pull, asked, items, given))
        return false;
    if (message->is_partial && pull->state == PULL_PAGE)
        want_end_range(pull, asked);
    if (pull->merging == 0) {
        sync_pull_fail(sync, round, pull, STATUS_MISSING);
        return true;
    }
    want_forget(pull, given);
    round->heavy = pull->merging * WANT_ROW_SIZE;
    if (round->heavy < items.size)
        round->heavy = (uint32_t)items.size;
    want_merge(sync, round, pull, items);
    return true;
}

void sync_pull_merged(struct sync *sync, struct sync_round *round, struct sync_pull *pull,
                      enum status status)
{
    if (pull->state != PULL_MERGE)
        return;
    if (status != STATUS_OK) {
        sync_pull_fail(sync, round, pull, status);
        return;
    }
    round->rows += pull->merging;
    pull->state = PULL_WANT;
}
