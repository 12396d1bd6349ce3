/* node_remote.c: lookups in other cells (docs/internals/services.md#cells).
 *
 * A peer asks one contact in each subtree of cells beside its own, as a listing does (node_span.c).
 * The contact first does the same for the rest of its subtree. Both keep the answers in their
 * catalogs as read-only copies, so only differences are transferred:
 *
 *   A                                              B
 *   |--- CATALOG digest of A's copies -------------->|  waits until its own copies are recent
 *   |<-- sums of 64 ranges --------------------------|  no sums: the digests are equal, done
 *   |--- ranges that differ, hashes of their rows -->|
 *   |<-- missing rows, obsolete hashes --------------|
 *
 * If a part of B's subtree is silent, B answers for a smaller subtree, and A tries another contact.
 * Nothing is sent until a lookup needs it, and unused copies are dropped. */
#include "node_service_impl.h"

#include <stdlib.h>

#define POLL_AGE_US INSTANT_MS(500) /* of the copies that a contact may answer a poll with */
#define RECENT_US INSTANT_S(3)      /* of those that answer a lookup with a local result */
#define STALE_US INSTANT_S(5)       /* from this age on, an unknown name is an error in DNS */
#define HOLD_US INSTANT_MS(300)     /* a contact waits so long for the rest of its subtree */
#define RETRY_US INSTANT_MS(400)    /* then the next contact is asked; late replies still count */
#define LOOKUP_US INSTANT_S(2) /* a lookup waits so long, unless the subtree is already failing */
#define IDLE_US INSTANT_S(120)
#define MERGE_US                                                                                   \
    INSTANT_S(30)              /* to receive the originals from a cell that has merged with ours   \
                                */
#define PAYLOAD_MAX (1u << 20) /* bytes of rows, or of hashes, in one message */

/* A lookup of a client, or the request of a peer, that waits for recent copies. */
struct remote_wait {
    struct list in_list;
    instant need, since, until; /* the copies must be as recent as `need` */
    unsigned from;              /* the first subtree that it needs */
    ticket asker;
    uint64_t peer;                  /* 0: it is a lookup */
    struct message_catalog request; /* of that peer */
    struct blob *bytes;             /* owned: the name that is looked up, or request.hashes */
};

static instant remote_ago(const struct node *node, uint64_t age_us)
{
    return node->now > age_us ? node->now - age_us : 1;
}

static unsigned remote_bits(const struct node *node)
{
    return catalog_cell(node->catalog).bits;
}

static struct catalog_span remote_subtree(const struct node *node, unsigned bucket)
{
    return (struct catalog_span){node->self ^ UINT64_C(1) << (63 - bucket), bucket + 1};
}

unsigned node_remote_follow(struct node *node)
{
    struct node_remote *remote = &node->state.services->remote;
    unsigned bits = node_cell_view(node), before = remote_bits(node);

    if (bits == before || node->phase != NODE_OPEN)
        return before;
    catalog_set_cell(node->catalog, (struct catalog_span){node->self, bits}, node_service_dropped,
                     node);
    for (unsigned bucket = bits < before ? bits : before; bucket < CELL_DEPTH_MAX; bucket++)
        remote->sources[bucket] = (struct remote_source){0};
    remote->idle_at = node->now + IDLE_US;
    if (bits < before)
        remote->merged_at = node->now + MERGE_US;
    node_services_wake(node);
    return bits;
}

/* --- requests to other cells */

/* Has the copies of the subtrees from bit `from` on made as recent as `need`. */
static void remote_want(struct node *node, unsigned from, instant need)
{
    struct node_remote *remote = &node->state.services->remote;

    for (unsigned bucket = from; bucket < remote_bits(node); bucket++) {
        struct remote_source *source = &remote->sources[bucket];

        remote->idle_at = node->now + IDLE_US;
        if (need <= source->wanted || need <= source->current)
            continue;
        source->wanted = need;
        if (source->behind_since == 0)
            source->behind_since = node->now;
        node_services_news(node);
    }
}

static void remote_ask(struct node *node, unsigned bucket)
{
    struct remote_source *source = &node->state.services->remote.sources[bucket];
    struct message message = {.kind = MESSAGE_CATALOG,
                              .catalog = {.bits = (uint8_t)(bucket + 1),
                                          .sent = node->now,
                                          .age_us = node->now - source->wanted}};
    uint64_t sums[CATALOG_RANGES], contact;

    if (source->retry_at != 0)
        node_cell_contact_failed(node, bucket);
    source->retry_at = node->now + RETRY_US;
    message.catalog.digest = catalog_sums(node->catalog, remote_subtree(node, bucket), sums);
    contact = node_cell_contact(node, bucket);
    if (contact)
        (void)node_send_plain(node, contact, &message);
}

/* Requests the rows of some ranges. The copies will then be as recent as `as_of`. */
static void remote_ask_rows(struct node *node, struct catalog_span span, uint64_t ranges,
                            instant as_of)
{
    uint32_t most = catalog_peer_count(node->catalog) + catalog_count(node->catalog) +
                    catalog_nodes(node->catalog);
    struct writer hashes =
        effects_writer(node->fx, most < PAYLOAD_MAX / 8 ? 8 * most : PAYLOAD_MAX);
    struct message message = {.kind = MESSAGE_CATALOG,
                              .catalog = {.bits = (uint8_t)span.bits,
                                          .sent = as_of,
                                          .age_us = node->now - as_of + POLL_AGE_US,
                                          .ranges = ranges}};

    catalog_hashes(node->catalog, span, ranges, &hashes);
    message.catalog.hashes = writer_done(&hashes);
    (void)node_send_plain(node, span.id8, &message);
}

/* Returns the ranges in which the copies differ from the sums of a reply. */
static uint64_t remote_differences(struct node *node, struct catalog_span span, struct slice theirs)
{
    uint64_t sums[CATALOG_RANGES], ranges = 0;
    struct reader in = reader_over(theirs);

    if (theirs.size == 0)
        return 0;
    (void)catalog_sums(node->catalog, span, sums);
    for (unsigned i = 0; i < CATALOG_RANGES; i++)
        ranges |= (uint64_t)(read_u64(&in) != sums[i]) << i;
    return ranges;
}

static void remote_replied(struct node *node, uint64_t peer, const struct message_catalog *reply)
{
    unsigned bucket = id8_prefix(peer, node->self);
    struct catalog_span span = {peer, reply->bits};
    instant as_of = reply->sent - reply->age_us;
    struct remote_source *source;
    uint64_t ranges;

    if (bucket >= remote_bits(node) || span.bits <= bucket || reply->sent > node->now ||
        reply->age_us > reply->sent)
        return;
    source = &node->state.services->remote.sources[bucket];
    if (source->behind_since == 0 || as_of <= source->current)
        return; /* another contact was faster */
    node_services_news(node);
    if (catalog_import(node->catalog, span, reply->rows, reply->hashes) != STATUS_OK)
        return;
    ranges = reply->has_more ? reply->ranges : remote_differences(node, span, reply->sums);
    if (ranges != 0)
        remote_ask_rows(node, span, ranges, as_of);
    if (span.bits != bucket + 1)
        return; /* a part is missing, so the next contact will be asked */
    source->retry_at = ranges != 0 ? node->now + RETRY_US : 0;
    if (ranges != 0)
        return;
    source->current = as_of;
    source->behind_since = source->current < source->wanted ? node->now : 0;
}

/* --- answers */

/* Returns the shortest prefix, from `from` bits on, whose copies are all as recent as `need`. */
static unsigned remote_covered(const struct node *node, unsigned from, instant need)
{
    unsigned bits = remote_bits(node);

    while (bits > from && node->state.services->remote.sources[bits - 1].current >= need)
        bits--;
    return bits > from ? bits : from;
}

bool node_knows_other_cells(const struct node *node)
{
    return node_cell_view(node) == remote_bits(node) &&
           remote_covered(node, 0, remote_ago(node, STALE_US)) == 0;
}

/* Fills in the reply to a request for rows. False: no memory. */
static bool remote_export(struct node *node, const struct remote_wait *wait,
                          struct message_catalog *reply)
{
    struct catalog_diff diff = {.rows = effects_writer(node->fx, PAYLOAD_MAX)};
    enum status status;

    diff.obsolete = effects_writer(node->fx, blob_slice(wait->bytes).size + 1);
    status = catalog_export(node->catalog, (struct catalog_span){node->self, reply->bits},
                            reply->ranges, blob_slice(wait->bytes), &diff);
    reply->rows = writer_done(&diff.rows);
    reply->hashes = writer_done(&diff.obsolete);
    reply->has_more = status == STATUS_INCOMPLETE;
    return status != STATUS_MEMORY;
}

/* Fills in the reply to a request with a digest. */
static void remote_compare(struct node *node, const struct remote_wait *wait,
                           struct message_catalog *reply)
{
    uint64_t sums[CATALOG_RANGES];
    struct writer out = effects_writer(node->fx, sizeof(sums));
    uint64_t digest =
        catalog_sums(node->catalog, (struct catalog_span){node->self, reply->bits}, sums);

    for (unsigned bucket = reply->bits; bucket < remote_bits(node); bucket++) {
        instant current = node->state.services->remote.sources[bucket].current;

        if (current + reply->age_us < wait->since)
            reply->age_us = wait->since - current;
    }
    if (digest == wait->request.digest)
        return;
    for (unsigned i = 0; i < CATALOG_RANGES; i++)
        write_u64(&out, sums[i]);
    reply->sums = writer_done(&out);
}

static void remote_answer_peer(struct node *node, const struct remote_wait *wait)
{
    struct message message = {
        .kind = MESSAGE_CATALOG,
        .catalog = {.is_reply = 1,
                    .bits = (uint8_t)remote_covered(node, wait->from, wait->need),
                    .sent = wait->request.sent,
                    .ranges = wait->request.ranges}};

    if (wait->request.ranges == 0)
        remote_compare(node, wait, &message.catalog);
    else if (!remote_export(node, wait, &message.catalog))
        return;
    (void)node_send_plain(node, wait->peer, &message);
}

/* Returns whether a service has an instance, or with `is_usable` one in this cell that may receive
 * requests. */
static bool remote_has_instance(const struct node *node, struct slice name, bool is_usable)
{
    for (uint32_t i = catalog_first(node->catalog, name); i < catalog_count(node->catalog); i++) {
        const struct catalog_instance *instance = catalog_at(node->catalog, i);

        if (service_name_compare(instance->service.name, name) != 0)
            break;
        if (!is_usable || (!instance->is_remote && !(instance->flags & SERVICE_DRAINING) &&
                           catalog_health(node->catalog, instance) != HEALTH_CRITICAL))
            return true;
    }
    return false;
}

static void remote_answer_client(struct node *node, struct slice name, ticket asker, instant need)
{
    bool lacks_cell = remote_covered(node, 0, need) > 0;
    struct node_outcome outcome = {.status = STATUS_OK};

    if (lacks_cell && name.size > 0 && !remote_has_instance(node, name, false))
        outcome.status = STATUS_UNREACHABLE;
    node_reply_client(node, &(struct op){.kind = OP_SERVICE}, asker, &outcome)->lacks_cell =
        lacks_cell;
}

/* --- waiting */

/* Returns whether a subtree is still expected to answer. One that has been failing is not. */
static bool wait_is_open(const struct node *node, const struct remote_wait *wait)
{
    for (unsigned bucket = wait->from; bucket < remote_bits(node); bucket++) {
        const struct remote_source *source = &node->state.services->remote.sources[bucket];

        if (source->current < wait->need && source->behind_since + LOOKUP_US > wait->since)
            return node->now < wait->until;
    }
    return false;
}

/* Keeps a copy of a wait. False: there are too many. */
static bool wait_keep(struct node *node, const struct remote_wait *wait, struct slice bytes)
{
    struct remote_wait *kept = node->wait_count < NODE_WAITS_MAX ? malloc(sizeof(*kept)) : NULL;

    if (!kept)
        return false;
    *kept = *wait;
    kept->bytes = blob_keep(bytes);
    list_init(&kept->in_list);
    list_push_back(&node->state.services->remote.waits, &kept->in_list);
    node->wait_count++;
    node_services_news(node);
    return true;
}

static void wait_free(struct node *node, struct remote_wait *wait)
{
    list_remove(&wait->in_list);
    node->wait_count--;
    blob_drop(&wait->bytes);
    free(wait);
}

void node_remote_lookup(struct node *node, struct slice name, ticket asker, bool is_strict)
{
    struct remote_wait wait = {.need = remote_ago(node, RECENT_US),
                               .since = node->now,
                               .until = node->now + LOOKUP_US,
                               .asker = asker};

    if (node_remote_follow(node) > 0 && is_strict && !remote_has_instance(node, name, true))
        wait.need = node->now;
    remote_want(node, 0, wait.need);
    if (!wait_is_open(node, &wait) || !wait_keep(node, &wait, name))
        remote_answer_client(node, name, asker, wait.need);
}

void node_remote_message(struct node *node, uint64_t peer, const struct message_catalog *message)
{
    struct remote_wait wait = {.need = remote_ago(node, message->age_us),
                               .since = node->now,
                               .until = node->now + HOLD_US,
                               .from = message->bits,
                               .peer = peer,
                               .request = *message};

    if (message->is_reply) {
        remote_replied(node, peer, message);
    } else if (node->phase == NODE_OPEN && node_is_ready(node) && node_knows_services(node)) {
        wait.request.hashes = wait.request.rows = wait.request.sums = SLICE_NONE;
        remote_want(node, wait.from, wait.need);
        (void)wait_keep(node, &wait, message->hashes);
    }
}

void node_remote_cancel(struct node *node, ticket asker)
{
    list_each_safe (struct remote_wait, wait, &node->state.services->remote.waits, in_list)
        if (wait->peer == 0 && wait->asker == asker)
            wait_free(node, wait);
}

instant node_remote_run(struct node *node)
{
    struct node_remote *remote = &node->state.services->remote;
    instant next = INSTANT_NEVER;

    list_each_safe (struct remote_wait, wait, &remote->waits, in_list) {
        remote_want(node, wait->from, wait->need); /* the cell may have split meanwhile */
        if (wait_is_open(node, wait)) {
            next = instant_min(next, wait->until);
            continue;
        }
        if (wait->peer)
            remote_answer_peer(node, wait);
        else
            remote_answer_client(node, blob_slice(wait->bytes), wait->asker, wait->need);
        wait_free(node, wait);
    }
    for (unsigned bucket = 0; bucket < remote_bits(node); bucket++) {
        const struct remote_source *source = &remote->sources[bucket];

        if (source->behind_since == 0)
            continue;
        if (source->retry_at <= node->now)
            remote_ask(node, bucket);
        next = instant_min(next, source->retry_at);
    }
    return next;
}

/* --- time */

void node_remote_refresh(struct node *node)
{
    remote_want(node, 0, node->now);
}

void node_remote_poll(struct node *node)
{
    struct node_remote *remote = &node->state.services->remote;
    unsigned bits = node_remote_follow(node);

    if (node->config.reads_catalog || remote->follower_count > 0)
        remote_want(node, 0, remote_ago(node, POLL_AGE_US));
    if (remote->merged_at != 0 && remote->merged_at <= node->now) {
        catalog_drop_copies(node->catalog, catalog_cell(node->catalog));
        remote->merged_at = 0;
        node_services_news(node);
    }
    if (remote->idle_at != 0 && remote->idle_at <= node->now) {
        for (unsigned bucket = 0; bucket < bits; bucket++) {
            catalog_drop_copies(node->catalog, remote_subtree(node, bucket));
            remote->sources[bucket] = (struct remote_source){0};
        }
        remote->idle_at = 0;
    }
}

void node_remote_close(struct node *node)
{
    struct list *waits = &node->state.services->remote.waits;

    while (waits->next && !list_is_empty(waits))
        wait_free(node, list_entry(waits->next, struct remote_wait, in_list));
}
