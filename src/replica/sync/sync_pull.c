/* sync_pull.c: pulling one partition, range by range. We list our own rows of a range and say what
 * we hold; the other side lists its rows and gives what we lack. Where much is held and much else
 * differs too, sub-ranges are told apart first, and only rows of those that differ are spelled.
 *
 *   A                                                     B
 *   |--- AE_LEAF_GET digest -------------------------------->|   (if only one key differs, the rest
 *   |<-- AE_LEAF the position that differs, if it is one ----|    concerns only its rows)
 *   |--- AE_LEAF_GET sums of sub-ranges -------------------->|   (left out for few rows, and when
 *   |<-- AE_LEAF mask of those that differ ------------------|    few partitions differ)
 *   |--- AE_LEAF_GET fingerprints of our rows in them ------>|
 *   |<-- AE_ITEMS all rows A lacks, if one fetch holds them -|
 *   |    or AE_LEAF their keys, AE_FETCH, AE_ITEMS ...  (sync_want.c)
 *
 * A fingerprint stands for key and state, so 8 bytes a row say all. A partition counts as pulled
 * only when every row that was named or given is merged durably. */
#include "sync_private.h"

#include "ensure.h"

#define PULL_ROW_SIZE (2 * SYNC_HASH_SIZE) /* prefix 8 | fingerprint 8 */

void sync_pull_start(struct sync_pull *pull, uint16_t partition)
{
    ensure(pull->state == PULL_FREE && pull->reserved == 0);
    pull->state = PULL_LIST;
    pull->partition = partition;
    pull->after.size = pull->end_size = 0;
    pull->token = 0;
    pull->retries = 0;
    pull->retry_at = 0;
    pull->is_rest_empty = false;
    if (!pull->page.data) /* here, so that pulls that were never used take no memory */
        buffer_init(&pull->page, SYNC_PAGE_SIZE_MAX);
}

struct sync_range sync_pull_range(const struct sync_pull *pull)
{
    return (struct sync_range){sync_key_slice(&pull->after), sync_key_slice(&pull->until)};
}

void sync_pull_free(struct sync *sync, struct sync_pull *pull)
{
    sync_want_release(sync, pull);
    pull->state = PULL_FREE;
    buffer_clear(&pull->page, SYNC_PAGE_KEEP);
}

void sync_pull_fail(struct sync *sync, struct sync_round *round, struct sync_pull *pull,
                    enum status status)
{
    sync_pull_free(sync, pull);
    if (round->status == STATUS_OK)
        round->status = status;
    /* Numbers are level from now on: the next round pulls the partition, this one the others. */
    if (status != STATUS_STALE && ++round->failed >= SYNC_FAILURES_MAX)
        sync_round_end(round, status, false);
}

bool sync_pull_is_level(struct sync *sync, const struct sync_round *round, uint32_t partition,
                        struct slice ballot)
{
    struct sync_ballot theirs;
    struct sync_output output = {.kind = SYNC_BALLOT,
                                 .peer = round->peer,
                                 .partition = (uint16_t)partition,
                                 .items = ballot};

    if (!sync_ballot_read(ballot, &theirs))
        return false;
    /* What a former owner has left may be of the time before the partition began anew. */
    if (theirs.number == sync->numbers[partition] &&
        (round->is_taking || theirs.begun == sync_ballot(sync, partition)->begun))
        return true;
    sync_emit(sync, &output);
    /* Who is ahead gives nothing back that was dropped. Once our rows are theirs so is the number.
     */
    return theirs.number > sync->numbers[partition] && !round->is_taking &&
           theirs.begun == sync_ballot(sync, partition)->begun;
}

/* --- our own rows */

/* What a page is cut into: nothing where the fingerprints themselves are cheap. */
static uint32_t pull_split(const struct sync_round *round, uint32_t rows)
{
    bool is_split =
        rows > SYNC_WHOLE_ROWS || (rows > SYNC_SPLIT_ROWS && round->differed > SYNC_WHOLE_MAX);

    return is_split ? sync_split_count(rows) : 0;
}

/* Begins a range that ends with `until`; empty: with all that may differ. */
static void pull_begin(struct sync_round *round, struct sync_pull *pull, struct slice until)
{
    sync_key_keep(&pull->until, until.size > 0 ? until : slice_of(pull->end, pull->end_size));
    pull->is_last = until.size == 0;
    pull->is_rest_empty = pull->is_last && pull->page.size == 0;
    pull->want_at = pull->fetch_end = 0;
    pull->split = pull_split(round, (uint32_t)(pull->page.size / PULL_ROW_SIZE));
    pull->state = pull->split ? PULL_NARROW : PULL_HAVE;
}

bool sync_pull_listed(struct sync *sync, struct sync_round *round, struct sync_pull *pull,
                      const struct sync_page *page)
{
    uint32_t count = page->count < SCAN_ROWS_MAX ? page->count : SCAN_ROWS_MAX;
    struct slice until = count > 0 ? page->rows[count - 1].key : SLICE_NONE;
    uint8_t *room = buffer_reserve(&pull->page, count * PULL_ROW_SIZE + 1);
    struct writer out = writer_over(room, room ? count * PULL_ROW_SIZE : 0);

    if (pull->state != PULL_OWN)
        return false;
    if (page->is_last && count == page->count)
        until = SLICE_NONE;
    else if (until.size == 0 || until.size > STORE_KEY_SIZE_MAX ||
             slice_compare(sync_key_slice(&pull->after), until) >= 0)
        room = NULL; /* a page that leads nowhere */
    if (!room) {
        sync_pull_fail(sync, round, pull, STATUS_BAD);
        return true;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (sync_fingerprint_is_none(&page->rows[i].fingerprint))
            continue;
        write_u64(&out, sync_position(page->rows[i].key));
        write_bytes(&out, page->rows[i].fingerprint.bytes, SYNC_HASH_SIZE);
    }
    pull->page.size += out.size;
    pull_begin(round, pull, until);
    return true;
}

/* --- what comes in */

static struct sync_pull *pull_find(struct sync_round *round, const struct message_ae_leaf *leaf)
{
    array_each (struct sync_pull, pull, round->pulls, SYNC_PULLS)
        if ((pull->state == PULL_LOCATED || pull->state == PULL_MASK || pull->state == PULL_PAGE) &&
            pull->question == leaf->question && pull->partition == leaf->partition)
            return pull;
    return NULL;
}

/* Returns true if the digests will be compared again, instead of reading the whole partition. */
static bool pull_retries(const struct sync *sync, struct sync_round *round, struct sync_pull *pull)
{
    uint32_t most = sync->sums[pull->partition].count / SYNC_RETRY_ROWS;

    if (round->is_taking || round->credit <= 0 ||
        pull->retries >= instant_min(most, SYNC_RETRIES_MAX)) {
        round->credit -= pull->retries > 0;
        return false;
    }
    pull->retries++;
    pull->retry_at = sync->now + SYNC_RETRY_US;
    pull->state = PULL_LOCATE;
    return true;
}

/* Narrows the pull to the rows that may differ. */
static bool pull_located(const struct sync *sync, struct sync_round *round, struct sync_pull *pull,
                         const struct message_ae_leaf *leaf)
{
    uint8_t prefix[8];

    if (leaf->located == LOCATED_UNKNOWN && pull_retries(sync, round, pull))
        return true;
    round->credit += leaf->located != LOCATED_UNKNOWN && pull->retries > 0;
    pull->state = leaf->located == LOCATED_EQUAL ? PULL_WANT : PULL_LIST;
    pull->is_last = true;
    pull->want_at = pull->page.size;
    if (leaf->located != LOCATED_ONE)
        return true;
    bytes_store_u64(prefix, leaf->position << (64 - 8 * HASH_PREFIX_SIZE));
    sync_key_keep(&pull->after, slice_of(prefix, HASH_PREFIX_SIZE));
    pull->end_size = (uint8_t)store_key_prefix_end(sync_key_slice(&pull->after), pull->end).size;
    return true;
}

/* Which sub-ranges differ. With none our rows of the range are theirs. */
static bool pull_masked(struct sync_pull *pull, const struct message_ae_leaf *leaf)
{
    bool is_any = false;

    if (leaf->mask.size * 8 != pull->split || leaf->keys.size > 0 || leaf->until.size > 0)
        return false;
    for (size_t i = 0; i < leaf->mask.size; i++) {
        pull->mask[i] = leaf->mask.data[i];
        is_any |= pull->mask[i] != 0;
    }
    pull->state = is_any ? PULL_HAVE : PULL_WANT;
    if (!is_any)
        buffer_clear(&pull->page, SYNC_PAGE_KEEP);
    return true;
}

/* Which rows we lack, up to `until` if that is given. */
static bool pull_named(struct sync *sync, struct sync_round *round, struct sync_pull *pull,
                       const struct message_ae_leaf *leaf)
{
    struct sync_range range = sync_pull_range(pull);

    if (leaf->mask.size > 0 || leaf->keys.size > SYNC_PAGE_SIZE_MAX ||
        leaf->until.size > STORE_KEY_SIZE_MAX ||
        (leaf->until.size > 0 && !sync_pack_holds(&range, leaf->until)))
        return false;
    if (leaf->until.size > 0)
        range.until = leaf->until;
    if (!sync_pack_check(leaf->keys, SYNC_KEYS, SCAN_ROWS_MAX, &range) ||
        !sync_pack_ascends(leaf->keys))
        return false;
    sync_want_release(sync, pull);
    round->is_bulk |= leaf->keys.size > 0;
    if (leaf->until.size > 0) {
        pull->is_last = false;
        sync_key_keep(&pull->until, leaf->until);
    }
    if (sync_want_set(pull, leaf->keys, SYNC_KEYS))
        pull->state = PULL_WANT;
    else
        sync_pull_fail(sync, round, pull, STATUS_MEMORY);
    return true;
}

bool sync_pull_leaf(struct sync *sync, struct sync_round *round, const struct message_ae_leaf *leaf)
{
    struct sync_pull *pull = pull_find(round, leaf);

    if (!pull)
        return false;
    if (leaf->status != STATUS_OK) {
        sync_pull_fail(sync, round, pull, status_from_wire(leaf->status));
        return true;
    }
    if (!sync_pull_is_level(sync, round, leaf->partition, leaf->ballot)) {
        sync_pull_fail(sync, round, pull, STATUS_STALE);
        return true;
    }
    if (pull->state == PULL_LOCATED)
        return pull_located(sync, round, pull, leaf);
    if (pull->state == PULL_MASK)
        return pull_masked(pull, leaf);
    return pull_named(sync, round, pull, leaf);
}

/* --- what goes out */

/* Lists our rows of the partition, unless it is known that there is none. */
static void pull_list(struct sync *sync, struct sync_round *round, struct sync_pull *pull)
{
    struct sync_output list = {.kind = SYNC_LIST,
                               .peer = round->peer,
                               .partition = pull->partition,
                               .after = sync_key_slice(&pull->after),
                               .until = slice_of(pull->end, pull->end_size)};

    buffer_clear(&pull->page, SYNC_PAGE_KEEP);
    if (sync->sums[pull->partition].count == 0 || pull->is_rest_empty) {
        pull_begin(round, pull, SLICE_NONE);
        return;
    }
    list.token = pull->token = sync_token_next(sync);
    pull->state = PULL_OWN;
    sync_emit(sync, &list);
}

static struct message pull_get(struct sync *sync, const struct sync_round *round,
                               struct sync_pull *pull)
{
    struct sync_range range = sync_pull_range(pull);

    pull->question = sync_token_next(sync);
    return (struct message){.kind = MESSAGE_AE_LEAF_GET,
                            .ae_leaf_get = {.round = round->number,
                                            .partition = pull->partition,
                                            .question = pull->question,
                                            .after = range.after,
                                            .until = range.until}};
}

static void pull_send_digest(struct sync *sync, struct sync_round *round, struct sync_pull *pull)
{
    struct sync_sum ours = sync_sum_get(sync, pull->partition);
    struct writer out = writer_local(SYNC_DIGEST_SIZE);
    struct message get;

    pull->until.size = 0;
    get = pull_get(sync, round, pull);
    write_bytes(&out, ours.sum.bytes, sizeof(ours.sum));
    write_bytes(&out, ours.weighted.bytes, sizeof(ours.weighted));
    get.ae_leaf_get.digest = writer_done(&out);
    pull->state = PULL_LOCATED;
    sync_send(sync, round->peer, &get);
}

static void pull_send_sums(struct sync *sync, struct sync_round *round, struct sync_pull *pull)
{
    struct message get = pull_get(sync, round, pull);
    struct reader in = reader_over(slice_of(pull->page.data, pull->page.size));
    uint64_t sums[SYNC_SPLIT_MAX] = {0};
    struct writer out = writer_local(SYNC_SPLIT_MAX * SYNC_HASH_SIZE);

    while (reader_left(&in) > 0) {
        uint64_t prefix = read_u64(&in);

        sync_split_add(sums, pull->split, prefix, read_u64(&in));
    }
    for (uint32_t i = 0; i < pull->split; i++)
        write_u64(&out, sums[i]);
    get.ae_leaf_get.sums = writer_done(&out);
    pull->state = PULL_MASK;
    sync_send(sync, round->peer, &get);
}

/* Sends the fingerprints of our rows: packed to the front of the page, where they are shorter. */
static bool pull_send_fingerprints(struct sync *sync, struct sync_round *round,
                                   struct sync_pull *pull)
{
    struct message get = pull_get(sync, round, pull);
    struct reader in = reader_over(slice_of(pull->page.data, pull->page.size));
    struct writer out = writer_over(pull->page.data, pull->page.size);

    if (!sync_want_reserve(sync, round, pull))
        return false;
    while (reader_left(&in) > 0) {
        uint64_t prefix = read_u64(&in), fingerprint = read_u64(&in);

        if (sync_split_has(pull->mask, pull->split, prefix))
            write_u64(&out, fingerprint);
    }
    pull->page.size = out.size;
    get.ae_leaf_get.fingerprints = writer_done(&out);
    get.ae_leaf_get.is_bulk =
        round->is_bulk && pull->split == 0 && out.size <= SYNC_SPLIT_ROWS * SYNC_HASH_SIZE;
    get.ae_leaf_get.mask = slice_of(pull->mask, pull->split / 8);
    pull->state = PULL_PAGE;
    sync_send(sync, round->peer, &get);
    return true;
}

static bool pull_go_on(struct sync *sync, struct sync_round *round, struct sync_pull *pull)
{
    if (pull->want_at < pull->page.size)
        return sync_want_fetch(sync, round, pull);
    if (!pull->is_last) {
        pull->after = pull->until;
        pull->state = PULL_LIST;
        return true;
    }
    sync_pull_free(sync, pull);
    (void)sync_round_pulled(sync, round, pull->partition);
    return true;
}

bool sync_pull_step(struct sync *sync, struct sync_round *round, struct sync_pull *pull)
{
    switch (pull->state) {
    case PULL_LOCATE:
        if (sync->now < pull->retry_at)
            return false;
        pull_send_digest(sync, round, pull);
        return true;
    case PULL_LIST:
        pull_list(sync, round, pull);
        return true;
    case PULL_NARROW:
        pull_send_sums(sync, round, pull);
        return true;
    case PULL_HAVE:
        return pull_send_fingerprints(sync, round, pull);
    case PULL_WANT:
        return pull_go_on(sync, round, pull);
    case PULL_FREE:
    case PULL_LOCATED:
    case PULL_OWN:
    case PULL_MASK:
    case PULL_PAGE:
    case PULL_ITEMS:
    case PULL_MERGE:
        return false;
    }
    ensure_unreachable();
}
