/* node_sql_gather.c: reads each partition of a namespace exactly once, with the result of a quorum
 * read. A round chooses a read quorum for every partition that is still pending:
 *
 *   entry peer --SQL_MAP--> witnesses   "what are your digests?"
 *              --SQL_MAP--> mapper      "map the partitions that have these digests"
 *
 * A partition is done when its mapper has mapped rows with the digest of all its witnesses. One
 * that a peer has not reached, or that a failed peer was to read, stays pending for the next round.
 * One whose replicas differ is tried again without sync digests, which other namespaces change too.
 * It is then tried with other replicas, and finally fetched (node_sql_fetch.c). So is one whose
 * replicas all refuse the map, because they have other versions than the entry peer. */
#include "node_sql_impl.h"
#include "nslock/node_nslock.h"

#define PATIENCE_US INSTANT_S(5) /* for a peer that seems alive; it doubles each time */
#define CHECK_US INSTANT_MS(100) /* between checks of the failure detector */
#define PAUSE_US INSTANT_MS(5)
#define BARRIER_US INSTANT_S(20)
#define STALLS_MAX 7u
#define TRIES_MIN 3u
#define ROWS_PER_READ 64u /* a scan passes so many rows in the time of one quorum read */
#define BLOCKS 48u        /* of consecutive partitions that prefer the same mapper, to save seeks */

/* --- requests */

static struct sql_ask *gathering_ask(struct sql_gathering *gathering, uint64_t peer)
{
    uint32_t at = (uint32_t)peer & gathering->ask_mask;

    while (gathering->asks[at].peer != 0 && gathering->asks[at].peer != peer)
        at = (at + 1) & gathering->ask_mask;
    return &gathering->asks[at];
}

static void gathering_clear_asks(struct sql_gathering *gathering)
{
    for (uint32_t i = 0; gathering->asks && i <= gathering->ask_mask; i++)
        buffer_close(&gathering->asks[i].parts);
    free(gathering->asks);
    gathering->asks = NULL;
    gathering->open = 0;
    gathering->request = 0;
}

/* Prepares the requests of a stage. A round has fixed its layout, so `ask_mask` is large enough. */
static void gathering_stage(struct node *node, struct sql_gathering *gathering, unsigned stage)
{
    gathering_clear_asks(gathering);
    while (gathering->ask_mask < 2 * place_count(node->place))
        gathering->ask_mask = 2 * gathering->ask_mask + 1;
    gathering->asks = calloc(gathering->ask_mask + 1, sizeof(*gathering->asks));
    ensure(gathering->asks);
    gathering->stage = stage;
    gathering->request = ++node->serial;
    gathering->due = node->now + gathering->patience;
}

static void gathering_add_part(struct sql_gathering *gathering, uint64_t peer, uint32_t index)
{
    const struct sql_slot *slot = &gathering->slots[index];
    struct sql_ask *ask = gathering_ask(gathering, peer);
    uint8_t part[SQL_PART_SIZE];
    struct writer out = writer_over(part, sizeof(part));

    ask->peer = peer;
    ask->parts.max = SIZE_MAX / 2;
    write_u16(&out, (uint16_t)(gathering->first + index));
    write_u8(&out, slot->has_digest ? SQL_EXPECT
                   : slot->is_retry ? SQL_REPORT_DIGEST
                                    : SQL_REPORT_EITHER);
    write_u64(&out, slot->digest);
    if (!buffer_append(&ask->parts, part, sizeof(part)))
        ensure_unreachable(); /* a few bytes per partition */
}

static void gathering_send(struct node *node, struct sql_run *run, struct slice term)
{
    struct sql_gathering *gathering = &run->gathering;
    struct message message = {
        .kind = MESSAGE_SQL_MAP,
        .sql_map = {
            .layout = gathering->layout,
            .ns = run->query->gather.ns,
            .source = gathering->stage == STAGE_MAPS ? run->query->gather.source : SLICE_NONE,
            .rows = gathering->rows_max,
            .bytes = (uint32_t)instant_min(SQL_ROUND_BYTES, 1 + node->config.sql_memory / 64 /
                                                                    place_count(node->place)),
            .patience_ms =
                (uint32_t)((instant_min(gathering->due, run->deadline) - node->now) / 1000),
            .term = term}};

    for (uint32_t i = 0; i <= gathering->ask_mask; i++) {
        struct sql_ask *ask = &gathering->asks[i];

        if (ask->peer == 0)
            continue;
        ask->is_open = true;
        gathering->open++;
        message.sql_map.parts = buffer_slice(&ask->parts);
        if (!node_sql_send(node, ask->peer,
                           &(struct frame){.priority = 1, .request = gathering->request}, &message))
            node_gathering_answered(node, run, ask->peer,
                                    &(struct message_sql_mapped){.status = STATUS_CLOSED});
    }
}

/* --- choosing replicas */

static void slot_settle(struct sql_gathering *gathering, struct sql_slot *slot,
                        enum slot_state state)
{
    uint32_t index = (uint32_t)(slot - gathering->slots);

    slot->state = (uint8_t)state;
    gathering->pending--;
    gathering->done += state == SLOT_READ;
    gathering->to_fetch += state == SLOT_TO_FETCH;
    if (state == SLOT_TO_FETCH && index < gathering->fetch_at)
        gathering->fetch_at = index;
}

/* Returns the index of a peer in `avoided`, or `avoided_count` if it is not there. */
static uint32_t gathering_find_avoided(const struct sql_gathering *gathering, uint64_t peer)
{
    uint32_t i = 0;

    while (i < gathering->avoided_count && gathering->avoided[i] != peer)
        i++;
    return i;
}

static bool gathering_avoids(const struct sql_gathering *gathering, uint64_t peer)
{
    return gathering_find_avoided(gathering, peer) < gathering->avoided_count;
}

static void gathering_avoid(struct sql_gathering *gathering, uint64_t peer, bool has_refused)
{
    uint32_t i = gathering_find_avoided(gathering, peer);

    if (i == SQL_AVOIDED_MAX)
        return;
    gathering->avoided_count += i == gathering->avoided_count;
    gathering->avoided[i] = peer;
    gathering->has_refused[i] |= has_refused;
}

static bool gathering_may_map(const struct sql_gathering *gathering, uint64_t peer)
{
    uint32_t i = gathering_find_avoided(gathering, peer);

    return i == gathering->avoided_count || !gathering->has_refused[i];
}

/* Remembers node_peer_is_up for some peers during one round. */
struct usable {
    uint64_t peer;
    bool can_ask;
};
#define USABLE_COUNT 64u

/* Lists the owners that can be asked, in an order that is the same at every entry peer, so that
 * the caches of the mappers are used again. Returns their number. */
static unsigned owners_sort(struct node *node, const struct place_owners *owners,
                            struct usable *usable, uint8_t order[SET_MAX])
{
    unsigned count = 0;

    for (uint8_t i = 0; i < owners->count; i++) {
        uint64_t peer = owners->peers[i].id8;
        struct usable *known = &usable[peer % USABLE_COUNT];
        unsigned at = count;

        if (known->peer != peer)
            *known = (struct usable){peer, node_peer_is_up(node, peer)};
        if (!known->can_ask)
            continue;
        for (count++; at > 0 && owners->peers[order[at - 1]].id8 > peer; at--)
            order[at] = order[at - 1];
        order[at] = i;
    }
    return count;
}

/* Chooses a quorum of both sets of owners, the mapper first. Returns its size, or 0 if there is
 * none, or if the replicas have differed too often. */
static unsigned gathering_choose(struct node *node, const struct sql_gathering *gathering,
                                 uint32_t index, struct usable *usable, uint64_t chosen[SET_MAX])
{
    uint32_t partition = gathering->first + index, tries = gathering->slots[index].tries;
    uint32_t start = partition * BLOCKS / place_class_count(node->place, gathering->class) + tries;
    uint8_t order[SET_MAX];
    unsigned count, size = 0;
    int base, target;
    struct place_owners owners = place_owners(node->place, partition);

    count = owners_sort(node, &owners, usable, order);
    base = quorum_required(gathering->consistency, owners.base_count);
    target = quorum_required(gathering->consistency, owners.target_count);
    if (owners.base_count == 0 || (tries >= TRIES_MIN && tries >= count))
        return 0;
    /* Owners in both sets come first. One that is only in the target set may still lack rows. */
    for (unsigned rank = 0; rank < 6 && (base > 0 || target > 0); rank++) {
        for (unsigned i = 0; i < count; i++) {
            unsigned at = order[(start + i) % count];
            bool is_base = owners.peers[at].is_base, is_target = owners.peers[at].is_target;

            if (rank != (is_base ? !is_target : 2u) +
                            3u * gathering_avoids(gathering, owners.peers[at].id8) ||
                !((is_base && base > 0) || (is_target && target > 0)))
                continue;
            chosen[size++] = owners.peers[at].id8;
            base -= is_base;
            target -= is_target;
        }
    }
    return base > 0 || target > 0 ? 0 : size;
}

/* --- rounds */

/* Returns how many partitions a round takes. For a sample or a LIMIT, a few are usually enough. */
static uint64_t gathering_window(struct node *node, const struct sql_run *run)
{
    const struct sql_gathering *gathering = &run->gathering;
    uint64_t keys = node_sql_space(node, run->query->gather.ns).keys;

    if (gathering->rows_max == SQL_ROUND_ROWS || keys == 0)
        return gathering->count;
    return 1 +
           3ull * gathering->rows_max * place_class_count(node->place, gathering->class) / 2 / keys;
}

static void gathering_begin_round(struct node *node, struct sql_run *run)
{
    struct sql_gathering *gathering = &run->gathering;
    struct usable usable[USABLE_COUNT] = {{0}};
    uint64_t window = gathering_window(node, run);

    if (!gathering->slots) /* a lookup needs none */
        gathering->slots = calloc(gathering->count, sizeof(*gathering->slots));
    ensure(gathering->slots);
    gathering->layout = place_layout(node->place);
    gathering->pending_before = gathering->pending;
    gathering_stage(node, gathering, STAGE_DIGESTS);
    for (uint32_t i = 0; i < gathering->count && window > 0; i++) {
        struct sql_slot *slot = &gathering->slots[i];
        uint64_t chosen[SET_MAX];
        unsigned size;

        if (slot->state != SLOT_PENDING)
            continue;
        window--;
        size = gathering->stalls < STALLS_MAX && run->op.at == 0
                   ? gathering_choose(node, gathering, i, usable, chosen)
                   : 0;
        if (size == 0 || !gathering_may_map(gathering, chosen[0])) {
            slot_settle(gathering, slot, SLOT_TO_FETCH);
            continue;
        }
        *slot = (struct sql_slot){.mapper = chosen[0],
                                  .state = SLOT_ASKED,
                                  .tries = slot->tries,
                                  .is_retry = slot->is_retry,
                                  .awaited = (uint8_t)(size - 1)};
        for (unsigned witness = 1; witness < size; witness++)
            gathering_add_part(gathering, chosen[witness], i);
    }
    gathering_send(node, run, SLICE_NONE);
}

static void gathering_begin_maps(struct node *node, struct sql_run *run)
{
    struct sql_gathering *gathering = &run->gathering;

    gathering_stage(node, gathering, STAGE_MAPS);
    for (uint32_t i = 0; i < gathering->count; i++)
        if (gathering->slots[i].state == SLOT_ASKED && gathering->slots[i].awaited == 0)
            gathering_add_part(gathering, gathering->slots[i].mapper, i);
    gathering_send(node, run, SLICE_NONE);
}

static void gathering_end_round(struct node *node, struct sql_gathering *gathering)
{
    for (uint32_t i = 0; i < gathering->count; i++)
        if (gathering->slots[i].state == SLOT_ASKED)
            gathering->slots[i].state = SLOT_PENDING;
    gathering_clear_asks(gathering);
    gathering->stage = STAGE_IDLE;
    gathering->stalls = gathering->pending < gathering->pending_before ? 0 : gathering->stalls + 1;
    gathering->due = node->now + (gathering->stalls > 1 ? PAUSE_US << gathering->stalls : 0);
    gathering->rows_max = (uint32_t)instant_min(SQL_ROUND_ROWS, 8ull * gathering->rows_max);
}

static void gathering_take_parts(struct sql_gathering *gathering, struct slice parts)
{
    for (struct reader in = reader_over(parts); reader_left(&in) >= SQL_PART_SIZE;) {
        uint32_t index = read_u16(&in) - gathering->first;
        uint8_t state = read_u8(&in);
        uint64_t digest = read_u64(&in);
        struct sql_slot *slot;

        if (index >= gathering->count || gathering->slots[index].state != SLOT_ASKED)
            continue;
        slot = &gathering->slots[index];
        if (state == SQL_PART_TOO_LARGE) {
            slot_settle(gathering, slot, SLOT_TO_FETCH);
        } else if (state != SQL_PART_DONE || (gathering->stage == STAGE_DIGESTS &&
                                              slot->has_digest && slot->digest != digest)) {
            slot->state = SLOT_PENDING;
            slot->tries += slot->is_retry;
            slot->is_retry = true;
        } else if (gathering->stage == STAGE_MAPS) {
            slot_settle(gathering, slot, SLOT_READ);
        } else {
            slot->digest = digest;
            slot->has_digest = true;
            slot->awaited--;
        }
    }
}

/* --- reading only some keys */

/* Queues a key, unless it belongs to another split. */
static void gathering_add_key(struct node *node, struct sql_run *run, struct slice name)
{
    struct sql_gathering *gathering = &run->gathering;
    uint64_t prefix = node_key_prefix(node, run->query->gather.ns, name);

    if (place_partition(node->place, prefix) - gathering->first >= gathering->count)
        return;
    gathering->needed++;
    if (!sql_keys_add(&gathering->keys, name))
        run->failure.status = STATUS_MEMORY;
}

static void gathering_only_keys(struct sql_run *run)
{
    run->query->is_lookup = true;
    run->gathering.pending = run->gathering.needed = 0;
    run->gathering.done = run->gathering.count;
}

static void gathering_begin_lookup(struct node *node, struct sql_run *run, struct slice term)
{
    struct sql_gathering *gathering = &run->gathering;

    gathering->layout = place_layout(node->place);
    gathering_stage(node, gathering, STAGE_INDEX);
    place_each (record, node->place) {
        uint64_t peer = id_prefix(&record->id);

        if (record->state != PLACE_OUT && record->state != PLACE_GONE &&
            node_peer_is_up(node, peer))
            gathering_ask(gathering, peer)->peer = peer;
    }
    gathering_send(node, run, term);
}

/* Takes the keys that one replica's index lists. Returns false if there are too many. */
static bool gathering_take_candidates(struct sql_gathering *gathering, struct slice names)
{
    for (struct reader in = reader_over(names); reader_left(&in) > 0;) {
        struct slice name = read_slice(&in, read_u16(&in));

        if (!store_name_is_sound(name) ||
            map_put(&gathering->candidates, name, gathering) != STATUS_OK)
            return false;
    }
    return true;
}

/* A write that a quorum has acknowledged is in the index of at least one peer of every read quorum.
 * So the keys from such a quorum of each partition are complete. Otherwise, all rows are read.
 * A strong key needs all replicas: one may have replaced its entry for a write that then failed. */
static void gathering_step_lookup(struct node *node, struct sql_run *run)
{
    struct sql_gathering *gathering = &run->gathering;
    uint64_t *peers = effects_alloc(node->fx, (gathering->ask_mask + 1) * sizeof(*peers));
    bool is_strong = node_space_is_strong(node, run->query->gather.ns, SLICE_NONE);
    const struct map_entry *at = NULL;
    unsigned count = 0;
    struct slice name;
    void *value;

    for (uint32_t i = 0; i <= gathering->ask_mask; i++)
        if (gathering->asks[i].has_answered)
            peers[count++] = gathering->asks[i].peer;
    if (gathering->layout == place_layout(node->place) &&
        node_list_covers(node, gathering->class,
                         is_strong ? CONSISTENCY_ALL : gathering->consistency, peers, count)) {
        gathering_only_keys(run);
        while ((at = map_next(&gathering->candidates, at, &name, &value)))
            gathering_add_key(node, run, name);
        metric_add(&node->metrics, METRIC_SQL_INDEX_LOOKUPS, 1);
    } else if (gathering->open > 0) {
        return;
    }
    gathering_clear_asks(gathering);
    gathering->stage = STAGE_IDLE;
    gathering->due = 0;
}

/* --- the whole gather */

void node_gathering_answered(struct node *node, struct sql_run *run, uint64_t peer,
                             const struct message_sql_mapped *answer)
{
    struct sql_gathering *gathering = &run->gathering;
    struct sql_ask *ask = gathering->asks ? gathering_ask(gathering, peer) : NULL;
    enum status status = status_from_wire(answer->status);

    if (!ask || !ask->is_open)
        return;
    ask->is_open = false;
    gathering->open--;
    if (gathering->stage == STAGE_INDEX) {
        ask->has_answered =
            status == STATUS_OK && gathering_take_candidates(gathering, answer->output);
        if (status == STATUS_MISSING)
            node_replicated_send_all(node, SUBSYSTEM_SQL, peer);
    } else if (status == STATUS_OK && sql_output_is_refusal(answer->output)) {
        gathering_avoid(gathering, peer, true);
    } else if (status == STATUS_OK) {
        gathering_take_parts(gathering, answer->parts);
        if (gathering->stage == STAGE_MAPS)
            node_run_add(node, run, answer->output);
    } else if (status != STATUS_LAYOUT) {
        gathering_avoid(gathering, peer, false);
    }
}

/* Stops waiting for the peers that are dead or too slow. */
static void gathering_expire(struct node *node, struct sql_run *run)
{
    struct sql_gathering *gathering = &run->gathering;
    bool is_late = node->now >= gathering->due;

    gathering->patience <<= is_late;
    for (uint32_t i = 0; i <= gathering->ask_mask; i++)
        if (gathering->asks[i].is_open &&
            (is_late || !node_peer_is_up(node, gathering->asks[i].peer)))
            node_gathering_answered(node, run, gathering->asks[i].peer,
                                    &(struct message_sql_mapped){.status = STATUS_DEADLINE});
}

static void gathering_barrier_done(struct node *node, struct node_task *child,
                                   const struct node_outcome *outcome)
{
    struct sql_run *run = node_run_find(node, child->parent);

    if (node_barrier_heard(node, run ? &run->gathering.barrier : NULL, child, outcome) &&
        run->gathering.barrier.status != STATUS_OK)
        run->failure.status = run->gathering.barrier.status;
    node_wake_by(node, SUBSYSTEM_SQL, node->now);
}

/* Returns whether the gather waits for a namespace lock, or for a barrier, which must also follow
 * the deletions under a lock. Reads of single keys and of the past need no barrier here. */
static bool gathering_waits(struct node *node, struct sql_run *run)
{
    struct node_barrier *barrier = &run->gathering.barrier;
    struct barrier_request request = {.ns = run->query->gather.ns,
                                      .until = BARRIER_ALL,
                                      .deadline = node->now + BARRIER_US,
                                      .done = gathering_barrier_done,
                                      .parent = run->gathering.id};

    if (node_nslock_blocks_scan(node, request.ns)) {
        barrier->reach = 0;
        node_wake_by(node, SUBSYSTEM_SQL, node->now + PAUSE_US);
        return true;
    }
    if (run->op.at != 0 || run->query->gather.has_keys)
        return false;
    if (barrier->open > 0 || node_barrier_send(node, barrier, &request))
        return true;
    if (barrier->status != STATUS_OK)
        run->failure.status = barrier->status;
    return barrier->status != STATUS_OK;
}

/* --- listing the keys of a past time */

/* Returns up to how many keys it costs less to read them one by one than to scan all partitions.
 * A scan reads every row of the store, and takes a request wherever the owners change. */
static uint64_t gathering_list_max(struct node *node, const struct sql_gathering *gathering)
{
    uint32_t last = node_gather_last(node, gathering->first);

    return instant_min(SQL_CANDIDATES_MAX,
                       node->keys / ROWS_PER_READ +
                           (last + 1 < gathering->first + gathering->count ? gathering->count : 0));
}

static void gathering_list(struct node *node, struct sql_run *run, struct slice after);

/* After any failure, the partitions are scanned instead. */
static void gathering_listed(struct node *node, struct node_task *child,
                             const struct node_outcome *outcome)
{
    struct sql_run *run = node_run_find(node, child->parent);
    const struct result_scan *page = outcome->status == STATUS_OK ? outcome->page : NULL;
    bool is_ok = run && page;
    const struct map_entry *at = NULL;
    struct slice name;
    void *value;

    for (uint32_t i = 0; is_ok && i < page->item_count; i++)
        is_ok = map_put(&run->gathering.candidates, page->items[i].key, run) == STATUS_OK;
    node_task_end(node, child);
    node_wake_by(node, SUBSYSTEM_SQL, node->now);
    if (run)
        run->gathering.is_listing = false;
    if (!is_ok || run->gathering.candidates.count > gathering_list_max(node, &run->gathering))
        return;
    if (page->is_truncated) {
        gathering_list(node, run, page->items[page->item_count - 1].key);
        return;
    }
    gathering_only_keys(run);
    while ((at = map_next(&run->gathering.candidates, at, &name, &value)))
        gathering_add_key(node, run, name);
}

static void gathering_list(struct node *node, struct sql_run *run, struct slice after)
{
    struct op op = {.kind = OP_LIST,
                    .consistency = CONSISTENCY_QUORUM,
                    .ns = run->query->gather.ns,
                    .at = run->op.at,
                    .trace = run->op.trace,
                    .list = {.after = after, .limit = LIST_LIMIT_DEFAULT}};
    struct node_task *child = node_own_task(node, &op, node->now);

    if (!child)
        return;
    node_task_timed(node, child, node->config.request_timeout_ms);
    node_task_child(child, gathering_listed, run->gathering.id, 0);
    child->retry.is_enabled = run->gathering.is_listing = true;
    node_task_begin(node, child);
}

/* --- starting */

/* Starts the lookup in an index or the listing, if the query can use one. */
static void gathering_start(struct node *node, struct sql_run *run)
{
    const struct sql_gather *gather = &run->query->gather;
    struct slice term = sql_terms_use(gather->terms, gather->ns, run->query->indexes);

    run->gathering.is_started = true;
    if (!gather->has_keys && term.size > 0 && run->op.at == 0 &&
        place_cell(node->place)->epoch == 0)
        gathering_begin_lookup(node, run, term);
    else if (!gather->has_keys && run->op.at != 0 && place_cell(node->place)->epoch == 0 &&
             node_sql_space(node, gather->ns).keys < gathering_list_max(node, &run->gathering))
        gathering_list(node, run, SLICE_NONE);
}

bool node_gathering_step(struct node *node, struct sql_run *run)
{
    struct sql_gathering *gathering = &run->gathering;
    bool is_fetching;

    if (node_class(node, run->query->gather.ns) != gathering->class) {
        run->failure.status = STATUS_CONFLICT; /* its partitions are no longer these */
        return false;
    }
    if (gathering_waits(node, run))
        return false;
    if (!gathering->is_started)
        gathering_start(node, run);
    if (gathering->is_listing)
        return false;
    if (gathering->open > 0)
        gathering_expire(node, run);
    if (gathering->stage == STAGE_INDEX)
        gathering_step_lookup(node, run);
    if (gathering->stage == STAGE_MAPS && gathering->open == 0)
        gathering_end_round(node, gathering);
    if (gathering->stage == STAGE_IDLE && gathering->pending > 0 && node->now >= gathering->due &&
        !sql_query_has_enough(run->query))
        gathering_begin_round(node, run);
    if (gathering->stage == STAGE_DIGESTS && gathering->open == 0)
        gathering_begin_maps(node, run);
    is_fetching = node_fetch_step(node, run);
    if (gathering->stage != STAGE_IDLE) {
        node_wake_by(node, SUBSYSTEM_SQL, node->now + (gathering->open > 0 ? CHECK_US : 0));
        return false;
    }
    run->query->is_gathered = gathering->pending == 0 && !is_fetching;
    if (gathering->pending > 0 && gathering->due > node->now)
        node_wake_by(node, SUBSYSTEM_SQL, gathering->due);
    return run->query->is_gathered || (sql_query_has_enough(run->query) && !gathering->is_mapping);
}

void node_gathering_begin(struct node *node, struct sql_run *run)
{
    struct sql_gathering *gathering = &run->gathering;
    const struct sql_gather *gather = &run->query->gather;
    uint32_t splits = gather->is_whole || !run->op.sql.splits ? 1 : run->op.sql.splits;
    uint32_t split = splits > 1 ? run->op.sql.split : 0, first, count;
    struct op read = {.ns = gather->ns};

    node_gathering_end(node, gathering);
    node_space_complete(node, &read);
    gathering->id = ++node->serial;
    gathering->class = (uint8_t)node_class(node, gather->ns);
    gathering->consistency =
        read.consistency == CONSISTENCY_ALL ? CONSISTENCY_ALL : CONSISTENCY_QUORUM;
    gathering->patience = PATIENCE_US;
    gathering->rows_max = gather->rows_max;
    first = place_class_first(node->place, gathering->class);
    count = place_class_count(node->place, gathering->class);
    gathering->first = first + count * split / splits;
    gathering->pending = gathering->count = first + count * (split + 1) / splits - gathering->first;
    gathering->needed = gathering->count;
    gathering->keys.max = node->config.sql_memory / 4;
    gathering->rows[0].max = gathering->rows[1].max = SIZE_MAX / 2; /* the lanes are bounded */
    map_init(&gathering->candidates, SQL_CANDIDATES_MAX, node->founding.hash_seed);
    run->query->is_lookup = false;
    if (run->op.at != 0 && !node_history_covers(node, gather->ns, run->op.at))
        run->failure.status = STATUS_NO_HISTORY;
    if (gather->has_keys) {
        gathering_only_keys(run);
        for (struct reader in = reader_over(gather->keys); reader_left(&in) > 0;)
            gathering_add_key(node, run, read_slice(&in, read_u16(&in)));
    }
}

void node_gathering_end(struct node *node, struct sql_gathering *gathering)
{
    if (gathering->id == 0)
        return;
    for (struct list *link = node ? node->state.sql->jobs.next : NULL;
         link && link != &node->state.sql->jobs; link = link->next) {
        struct sql_job *job = list_entry(link, struct sql_job, in_jobs);

        if (job->gather == gathering->id)
            job->work->is_cancelled = true;
    }
    gathering_clear_asks(gathering);
    node_fetch_close(gathering);
    map_close(&gathering->candidates);
    free(gathering->slots);
    *gathering = (struct sql_gathering){0};
}
