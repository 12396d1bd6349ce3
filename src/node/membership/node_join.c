/* node_join.c: finding the others and belonging to one cluster
 * (docs/internals/membership.md#founding).
 *
 *   seeds --RESOLVE--> addresses --dial, JOIN--> JOINED --> founding adopted, tables compared
 *
 * A peer without seeds founds at once. One whose every seed answers that it is new as well founds
 * if it has the smallest NodeID among them. As long as a seed is silent nobody founds: the peer
 * keeps trying, for ever.
 *
 * A restarted in-memory peer uses its former fellow members as seeds (`are_seeds_volatile`). They
 * may be waiting for it, or may never return, so it founds whatever its id is, and counts a refused
 * connection as a seed that is new. It does not answer new peers with a smaller id, which would
 * otherwise found too. */
#include <stdlib.h>

#include "node_membership_impl.h"
#include "rebalance/node_move.h"
#include "services/node_service.h"

#define JOIN_FIRST_US INSTANT_MS(250) /* first retry: a local cluster starts at once */
#define JOIN_RETRY_MAX_US INSTANT_S(30)
#define JOIN_ALONE_US INSTANT_S(5)   /* without a majority, or until a peer has answered */
#define JOIN_AGAIN_US INSTANT_S(1)   /* between two questions about foundings to one peer */
#define JOIN_SPLIT_US INSTANT_S(300) /* longer than the time between two attempts at a seed */

static struct slice founding_bytes(struct node *node)
{
    struct writer out = effects_writer(node->fx, 256);

    if (!node->is_founded || wire_founding_encode(&node->founding, &out) != STATUS_OK)
        return SLICE_NONE;
    return writer_done(&out);
}

/* Tells whether founding `a` stays where both meet: the smaller (stamp, founder). */
static bool founding_precedes(const struct founding_record *a, const struct founding_record *b)
{
    return a->stamp != b->stamp ? a->stamp < b->stamp : id_compare(&a->founder, &b->founder) < 0;
}

void node_join_later(struct node *node)
{
    bool is_alone = !node->is_joined || swim_alive_count(node->swim) <= 1;
    uint64_t wait = is_alone || node->is_cut
                        ? JOIN_ALONE_US
                        : profile_numbers(node->config.profile)->absent_seed_us;

    if (!node->is_founded) {
        wait = instant_min(JOIN_FIRST_US << instant_min(node->state.join->round, 8),
                           JOIN_RETRY_MAX_US);
        node->state.join->round++;
    }
    node_wake(node, SUBSYSTEM_JOIN, node->now + prng_jitter(&node->prng, wait, 25));
}

static void join_found(struct node *node)
{
    static const struct space_settings strong = {.set = SPACE_CONFLICT,
                                                 .conflict = CONFLICT_STRONG};
    static const struct space_settings together = {
        .set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG, .placement = PLACEMENT_TOGETHER};
    struct founding_record record = {.stamp = node_stamp(node),
                                     .partition_bits = node->config.partition_bits,
                                     .replicas = node->config.replicas,
                                     .has_strong_redis = true};

    ensure(!node->is_founded && !node->state.join->is_uncounted);
    record.founder = *node_self(node);
    node->ports.entropy.fill(node->ports.entropy.context, record.hash_seed, HASH_SEED_SIZE);
    node_trace(node, TRACE_FOUNDED, record.stamp, 0, 0);
    node_founding_adopt(node, &record);
    node->is_place_due = false;
    node_place_set(node, PLACE_ACTIVE); /* the very first peer holds everything there is */
    node_services_placed(node);
    if (node->config.defaults.set)
        (void)(node_space_write(node, slice_text("_default"), &node->config.defaults, false) ==
               STATUS_OK); /* the first record: there is room */
    /* This record reserves the class of `together` namespaces, and makes that the default. */
    if (node->config.defaults.placement == PLACEMENT_PREFERRED && place_has_classes(node->place))
        (void)(node_space_write(node, slice_text(LOG_NAMESPACE), &together, false) == STATUS_OK);
    if (node->config.strong_ns)
        (void)(node_space_write(node, slice_text(node->config.strong_ns), &strong, false) ==
               STATUS_OK);
}

/* Every seed of this round has answered or failed. */
static void join_settle(struct node *node)
{
    struct node_join *join = node->state.join;
    uint32_t others = join->seed_count - join->seeds_self;

    if (join->seeds_open > 0)
        return;
    if (!node->is_founded && !join->is_uncounted && join->seed_count > 0 && !node_is_guest(node) &&
        join->seeds_new == others && (join->is_new_smallest || node->config.are_seeds_volatile))
        join_found(node);
    node_join_later(node);
}

static void join_start(struct node *node, bool dials_remembered)
{
    bool is_alone = !node->is_joined || swim_alive_count(node->swim) <= 1;

    if (dials_remembered && (is_alone || (node->place && node_any_down(node))))
        node_join_remembered(node);
    if (node->state.join->seeds_text[0] == 0 || node->state.join->are_seeds_kept) {
        /* Rows of a cluster nobody remembers: never founded over. Seeds must be given. */
        if (!node->is_founded && !node->state.join->is_uncounted &&
            !node->state.join->are_seeds_kept)
            join_found(node);
        if (node->state.join->seeds_text[0] == 0 || !is_alone)
            return;
    }
    if (node->state.join->is_resolving)
        return;
    node->state.join->is_resolving = true;
    effects_push(node->fx, EFFECT_RESOLVE)->resolve.names =
        slice_text(node->state.join->seeds_text);
}

void node_join_start(struct node *node)
{
    join_start(node, true);
}

void node_join_seeds(struct node *node, const struct event *event)
{
    struct node_join *join = node->state.join;
    uint32_t known = event->seeds.count,
             count = known < NODE_SEED_ADDRESSES_MAX ? known : NODE_SEED_ADDRESSES_MAX;

    memcpy(join->seeds, event->seeds.addresses, count * sizeof(struct address));
    join->is_resolving = false;
    join->seed_count = count;
    join->seeds_open = join->seeds_new = join->seeds_self = join->seeds_silent = 0;
    join->is_new_smallest = true;
    join->seeds_open = 1; /* held while dialling, so that nothing settles half-way */
    for (uint32_t i = 0; i < count; i++) {
        if (node->is_joined && node_is_alive_at(node, &join->seeds[i]))
            continue;

        struct node_link *link = node_link_dial(node, &join->seeds[i]);

        if (!link)
            continue;
        link->is_join = true;
        join->seeds_open++;
    }
    join->seeds_open--;
    join_settle(node);
}

static void node_join_failed(struct node *node, enum status reason)
{
    if (!node->is_booted)
        return; /* the link is that of node_twin.c */
    if (reason == STATUS_OURSELVES)
        node->state.join->seeds_self++;
    else if (reason == STATUS_REFUSED && node->config.are_seeds_volatile)
        node->state.join->seeds_new++;
    else
        node->state.join->seeds_silent++;
    if (node->state.join->seeds_open > 0)
        node->state.join->seeds_open--;
    join_settle(node);
}

static struct message join_message(struct node *node)
{
    return (struct message){
        .kind = MESSAGE_JOIN,
        .join = {.record = swim_own_record(node->swim), .founding = founding_bytes(node)}};
}

static void node_join_linked(struct node *node, struct node_link *link)
{
    struct message join = join_message(node);

    if (node->is_booted)
        (void)node_send_link(node, link, &(struct frame){.priority = 0}, &join);
}

/* The answer to a JOIN shows a restarted peer whether its disk was rolled back. Its seeds may be
 * down, and a link may end before the answer arrives, so every link carries a JOIN until then. */
static void node_join_check(struct node *node, struct node_link *link)
{
    struct node_peer *peer = node_peer(node, link->peer);

    if (!peer || !node->is_booted || !node->is_founded || link->is_join || link->is_bulk ||
        (!link->is_remembered && (node->is_joined || node->boot_counter == 1)))
        return;
    peer->join_at = node->now + JOIN_AGAIN_US;
    node_join_linked(node, link);
}

void node_join_booted(struct node *node)
{
    list_each (struct node_peer, peer, &node->peer_list, in_peers) {
        struct node_link *link = peer->link;

        if (link && link->state == LINK_READY)
            node_join_check(node, link);
    }
    swim_each (view, node->swim)
        if (view->rank != RANK_LEFT && id_prefix(&view->id) != node->self)
            node_join_remember(node, &view->address);
    /* Seeds that were given have the first attempt to themselves. */
    join_start(node, node->state.join->seeds_text[0] == 0 || node->state.join->are_seeds_kept);
}

/* Asks a peer that believes in another founding which of the two stays. */
void node_join_ask(struct node *node, uint64_t id8)
{
    struct node_peer *peer = node_peer(node, id8);
    struct message join = join_message(node);

    if (!peer || peer->join_at > node->now)
        return;
    peer->join_at = node->now + JOIN_AGAIN_US;
    (void)node_send_plain(node, id8, &join);
}

/* Compares our founding record with that of a peer. Returns true if they are the same afterwards.
 * `has_ours`: the peer has already had the chance to adopt ours. */
static bool join_reconcile(struct node *node, struct slice bytes, uint64_t peer, bool has_ours)
{
    struct founding_record theirs;

    if (bytes.size == 0 || wire_founding_decode(bytes, &theirs) != STATUS_OK)
        return bytes.size == 0;
    if (!node->is_founded) {
        node_founding_adopt(node, &theirs);
        return true;
    }
    if (node_founding_sum(&theirs) == node_founding_hash(node))
        return true;
    if (node_is_counted(node) && node->keys == 0 && store_pending_count(node->pending) == 0 &&
        founding_precedes(&theirs, &node->founding)) {
        node_founding_adopt(node, &theirs); /* an empty cluster of one gives way */
        node_clock_doubt(node);
        return true;
    }
    if (!has_ours && !founding_precedes(&theirs, &node->founding)) {
        node_join_ask(node, peer); /* its reply shows whether it gives way */
        return false;
    }
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_trace(node, TRACE_FOUNDING_CONFLICT, peer, 0, 0);
    node->state.join->split_until = node->now + JOIN_SPLIT_US;
    return false;
}

/* Tells a peer what is remembered of its other lives: the highest boot counter, one more than its
 * own if another opening had that, and the incarnation. Of this very life it is no news: who passed
 * its own number would do so each time it asks. */
static void join_remember(struct node *node, const struct swim_view *view, struct slice record,
                          struct message_joined *joined)
{
    const struct self_record *known = view->record;
    struct self_record asker;
    struct slice signed_part, signature;
    bool is_read = wire_self_decode(record, node->keyring.cluster_id, &asker, &signed_part,
                                    &signature) == STATUS_OK;
    bool is_behind =
        is_read && (asker.actor == view->actor_behind ||
                    (asker.boot_counter == known->boot_counter && asker.actor != known->actor));

    joined->boot_seen = is_behind ? asker.boot_counter + 1 : known->boot_counter;
    joined->incarnation_seen = is_read && asker.epoch == known->epoch ? 0 : view->incarnation;
}

static void join_asked(struct node *node, struct node_link *link, const struct message_join *join)
{
    uint64_t id8 = 0;
    struct frame head = {.flags = FRAME_REPLY};
    struct message joined = {.kind = MESSAGE_JOINED};
    const struct swim_from from = {.id8 = link->peer, .is_stream = true};
    const struct swim_view *view = swim_find(node->swim, link->peer);
    bool is_one, would_compete = node->config.are_seeds_volatile && !node->is_founded &&
                                 join->founding.size == 0 && link->peer < node->self;

    if (!node->is_booted || would_compete) { /* the asker might found on the reply "I am new" */
        node_link_close(node, link, STATUS_BUSY);
        return;
    }
    is_one = !node->is_founded || join->founding.size == 0 ||
             join_reconcile(node, join->founding, link->peer, false);
    if (view)
        join_remember(node, view, join->record, &joined.joined);
    if (joined.joined.incarnation_seen != 0) /* that other process may be a twin */
        (void)node_send_link(
            node, link, &(struct frame){.priority = 0},
            &(struct message){.kind = MESSAGE_SELF, .self.record = view->record_bytes});
    joined.joined.record = swim_own_record(node->swim);
    joined.joined.founding = founding_bytes(node);
    joined.joined.contacts = node_overlay_nearest(node, link->peer);
    if (is_one && (!node_record_received(node, &from, join->record, &id8) || id8 != link->peer))
        return;
    (void)node_send_link(node, link, &head, &joined);
}

static void join_answered(struct node *node, struct node_link *link,
                          const struct message_joined *joined)
{
    uint64_t id8 = 0;
    const struct swim_from from = {.id8 = link->peer, .is_stream = true};
    bool was_join = link->is_join;
    struct node_peer *peer = node_peer(node, link->peer);

    if (!was_join && (!peer || peer->join_at == 0))
        return; /* nobody asked */
    link->is_join = false;
    if (joined->founding.size == 0 && !node->is_founded) {
        node->state.join->seeds_new++;
        if (link->peer < node->self)
            node->state.join->is_new_smallest = false;
    }
    if (join_reconcile(node, joined->founding, link->peer, true) &&
        node_record_received(node, &from, joined->record, &id8) && node->is_founded) {
        if (!node->is_joined) {
            node_trace(node, TRACE_JOINED, link->peer, 0, 0);
            node_persist_soon(node);
        }
        node->is_joined = true;
        /* Each of them says so for as long as this life lasts: one comparison mends it. */
        if (joined->boot_seen > node->boot_counter && !node->is_outdated)
            node_outdated(node, joined->boot_seen);
        swim_raise(node->swim, node->now, joined->incarnation_seen);
        node_table_send(node, link->peer, false, TABLE_RANGES_ALL);
        node_overlay_seek(node, joined->contacts);
    }
    if (was_join && node->state.join->seeds_open > 0)
        node->state.join->seeds_open--;
    join_settle(node);
}

void node_join_message(struct node *node, struct node_link *link, const struct message *message)
{
    if (message->kind == MESSAGE_JOIN)
        join_asked(node, link, &message->join);
    else if (message->kind == MESSAGE_JOINED)
        join_answered(node, link, &message->joined);
}

uint32_t node_silent_seeds(const struct node *node)
{
    struct node_join *join = node->state.join;
    uint32_t absent = 0;

    for (uint32_t i = 0; i < join->seed_count && absent < join->seeds_silent; i++)
        absent += !node->is_joined || !node_is_alive_at(node, &join->seeds[i]);
    return absent;
}

static bool join_open(struct node *node)
{
    size_t size = strlen(node->config.seeds) + 1;
    char *text = node->state.join->seeds_text = malloc(size);

    return text && memcpy(text, node->config.seeds, size);
}

static void join_close(struct node *node)
{
    free(node->state.join->seeds_text);
}

static void join_show(struct node *node, struct result_cluster *status)
{
    const struct node_join *join = node->state.join;

    status->seeds = join->are_seeds_kept ? 0 : join->seed_count;
    status->seeds_silent = join->are_seeds_kept ? 0 : node_silent_seeds(node);
    status->is_split = node->now < join->split_until;
}

static void join_persist(struct node *node, struct node_sys_rows *out)
{
    const struct node_join *join = node->state.join;

    if (node->is_joined && join->seeds_text[0] && !join->are_seeds_kept)
        node_persist_row(node, &out->rows[out->count++], slice_text(NODE_SYS_SEEDS),
                         slice_text(join->seeds_text));
}

void node_gossip_start(struct node *node)
{
    if (!node->state.join->is_gossiping)
        swim_start(node->swim, node->now, node->wall_ms, node_persisted_incarnation(node));
    node->state.join->is_gossiping = true;
}

void node_gossip_renew(struct node *node)
{
    if (node->state.join->is_gossiping)
        swim_renew(node->swim, node->now);
}

void node_join_note_rows(struct node *node)
{
    node->state.join->is_uncounted |= !node->sync;
}

const struct node_subsystem node_join_subsystem = {.state_size = sizeof(struct node_join),
                                                   .open = join_open,
                                                   .close = join_close,
                                                   .timer = node_join_start,
                                                   .show = join_show,
                                                   .sys_prefix = NODE_SYS_SEEDS,
                                                   .load = node_join_keep,
                                                   .persist = join_persist,
                                                   .linked = node_join_check,
                                                   .seed_linked = node_join_linked,
                                                   .seed_failed = node_join_failed};
