/* node_service.c: what is registered, from peer to peer. A change is written where it was made,
 * answered when it is durable there, and told to all at once; what is lost on the way the digest on
 * pings mends:
 *
 *   A                                                 B
 *   |--- PING services=digest ------------------------->|  another than its own
 *   |<-- SERVICES name and print of all it knows -------|
 *   |--- SERVICE, HEALTH: what is newer here ---------->|
 *   |--- SERVICES is_reply ---------------------------->|
 *   |<-- SERVICE, HEALTH: what is newer there ----------|
 *
 * Any peer may say that an instance drains or is gone: it need not wait for a home that is dead. A
 * registration and the marks of an operator have a stamp each, so that neither undoes the other. */
#include "node_service_impl.h"

#include <stdlib.h>

#define AGAIN_US INSTANT_MS(100)     /* between two comparisons with one peer */
#define KEPT_MS (UINT64_C(86400000)) /* who sleeps longer may bring back what was taken out */
#define FORGET_US INSTANT_S(600)
#define LEARN_US INSTANT_S(10) /* after its start, a peer waits so long for another's catalog */
#define LEARN_PEERS 3u
#define STAMP_SPREAD 4096u    /* a sixteenth of the timestamps in a millisecond */
#define BEAT_MS 500u          /* the answer to a heartbeat waits so long for its effect */
#define LOAD_US INSTANT_S(60) /* what an instance says of its load counts for so long */

/* --- the disk */

struct message_service node_service_message(const struct catalog_instance *instance)
{
    return (struct message_service){.home = instance->home,
                                    .id = instance->id,
                                    .stamp = instance->stamp,
                                    .marked = instance->marked,
                                    .flags = instance->flags,
                                    .reason = instance->reason,
                                    .record = instance->record};
}

void node_service_dropped(void *context, const struct catalog_instance *instance)
{
    node_replicated_remove(context, SUBSYSTEM_SERVICES, instance);
}

static const void *service_at(const struct node *node, uint32_t index)
{
    return index < catalog_all(node->catalog) ? catalog_any(node->catalog, index) : NULL;
}

static void service_encode(struct node *node, const void *entry, struct writer *name,
                           struct writer *body)
{
    const struct catalog_instance *instance = entry;
    const struct message message = {.kind = MESSAGE_SERVICE,
                                    .service = node_service_message(instance)};

    (void)node;
    write_u64(name, instance->home);
    write_slice(name, instance->id);
    ensure(wire_stream_encode(body, &message) == STATUS_OK);
}

/* --- what is told */

/* Sends a change to the members of this cell. A shared entry also goes to one contact in each
 * subtree of cells from bit `from` on, which passes it on in the same way. */
static void service_spread(struct node *node, const struct catalog_instance *instance,
                           unsigned from)
{
    const struct message message = node_replicated_message(node, SUBSYSTEM_SERVICES, instance);

    node_send_all(node, &message);
    for (unsigned bucket = from;
         bucket < node_cell_view(node) && catalog_is_shared(node->catalog, instance->home);
         bucket++) {
        uint64_t contact = node_cell_contact(node, bucket);

        if (contact)
            (void)node_send_plain(node, contact, &message);
    }
}

/* Anti-entropy cannot tell two changes with the same timestamp apart. Peers that react to one event
 * would often issue the same one, above all while the HLC is ahead and only counts. */
uint64_t node_services_stamp(struct node *node, uint64_t above)
{
    uint64_t stamp = crdt_clock_next(&node->clock, node->wall_ms, above);

    return crdt_clock_next(&node->clock, node->wall_ms,
                           stamp + crdt_etag(node->actor, stamp) % STAMP_SPREAD);
}

/* Returns a timestamp that a change of an entry must exceed. While this peer was down, another one
 * may have changed the entry with an HLC that was ahead. Until that time has passed, a change made
 * here would lose against the earlier one, unless it is as far ahead. */
static uint64_t service_floor(const struct node *node, const struct catalog_instance *known)
{
    uint64_t last, missed;

    if (!known)
        return 0;
    last = known->stamp > known->marked ? known->stamp : known->marked;
    missed = crdt_stamp_of(node_wall_ago(node, (node->now - node->started) / 1000) +
                           node_restart_lead_ms(node) + CRDT_CLOCK_ERROR_MS);
    return node->state.services->is_restored && missed > last ? missed : last;
}

enum status node_services_change(struct node *node, struct message_service *told, uint64_t task)
{
    const struct catalog_instance *known = catalog_find(node->catalog, told->home, told->id);
    struct slice id = effects_copy(node->fx, told->id); /* what is told may be of `known` */
    uint64_t now = node_services_stamp(node, service_floor(node, known));
    enum status status;

    if (told->stamp == SERVICE_NOW)
        told->stamp = now;
    if (told->marked == SERVICE_NOW)
        told->marked = now;
    if (node->is_read_only)
        return STATUS_READ_ONLY;
    status = catalog_take(node->catalog, told);
    if (status != STATUS_OK)
        return status;
    node_services_wake(node);
    known = catalog_find(node->catalog, told->home, id);
    service_spread(node, known, 0);
    return node_replicated_changed(node, SUBSYSTEM_SERVICES, known, task) ? STATUS_OK
                                                                          : STATUS_OVERLOAD;
}

/* Whoever was away for long brings back what was forgotten meanwhile. All take it, for its home may
 * be dead; a home that lives says that it is gone. A home that has lost its store cannot tell, so
 * it must first have agreed with another peer's catalog. */
static bool service_is_ghost(const struct node *node, const struct message_service *told)
{
    return told->home == node->self && node->state.services->has_agreed &&
           !(told->flags & SERVICE_GONE) && told->stamp <= catalog_marked(node->catalog) &&
           !catalog_find(node->catalog, told->home, told->id);
}

void node_services_merge(struct node *node, uint64_t peer, struct slice body)
{
    struct message message;
    struct message_service *told = &message.service;
    const struct catalog_instance *known;

    if (wire_stream_decode(MESSAGE_SERVICE, body, &message) != STATUS_OK)
        return;
    if (peer == 0) {
        node->state.services->is_restored = true;
        if (catalog_restore(node->catalog, told) == STATUS_OK)
            node_services_wake(node);
        return;
    }
    (void)node_remote_follow(node);
    if (told->stamp > CRDT_STAMP_MAX || told->marked > CRDT_STAMP_MAX)
        return;
    node_observe(node, told->stamp > told->marked ? told->stamp : told->marked);
    if (service_is_ghost(node, told)) {
        told->flags = SERVICE_GONE;
        told->stamp = SERVICE_NOW;
        (void)node_services_change(node, told, 0);
        return;
    }
    if (catalog_take(node->catalog, told) != STATUS_OK)
        return;
    node_services_wake(node);
    known = catalog_find(node->catalog, told->home, told->id);
    (void)node_replicated_changed(node, SUBSYSTEM_SERVICES, known, 0);
    if (node_is_other_cell(node, peer))
        service_spread(node, known, id8_prefix(peer, node->self) + 1);
    if (known->flags & SERVICE_GONE && known->stamp <= catalog_marked(node->catalog))
        catalog_forget(node->catalog, node_service_dropped, node);
}

/* Has everybody forget what was taken out until then. */
static void services_forget(struct node *node, uint64_t stamp)
{
    uint8_t record[CATALOG_MARK_SIZE];
    const struct message_service mark = catalog_mark(stamp, record);
    const struct catalog_instance *known;

    if (stamp <= catalog_marked(node->catalog) || catalog_take(node->catalog, &mark) != STATUS_OK)
        return;
    known = catalog_find(node->catalog, mark.home, mark.id);
    service_spread(node, known, 0);
    (void)node_replicated_changed(node, SUBSYSTEM_SERVICES, known, 0);
    catalog_forget(node->catalog, node_service_dropped, node);
}

static void service_send(struct node *node, uint64_t peer, const struct catalog_instance *instance)
{
    struct message message = {.kind = MESSAGE_HEALTH};

    node_replicated_send(node, SUBSYSTEM_SERVICES, peer, instance);
    for (unsigned i = 0; catalog_said(instance, i, &message.health); i++)
        (void)node_send_plain(node, peer, &message);
}

/* Returns whether an entry is compared with a peer. Other cells have only the shared ones. */
static bool service_is_compared(const struct node *node, uint64_t peer,
                                const struct catalog_instance *instance)
{
    return !node_is_other_cell(node, peer) || catalog_is_shared(node->catalog, instance->home);
}

static void services_brief(struct node *node, uint64_t peer, bool is_reply)
{
    uint32_t count = catalog_all(node->catalog);
    struct writer out = effects_writer(node->fx, 16u * count);
    struct message message = {.kind = MESSAGE_SERVICES, .services.is_reply = is_reply};

    for (uint32_t i = 0; i < count; i++) {
        const struct catalog_instance *instance = catalog_any(node->catalog, i);

        if (!service_is_compared(node, peer, instance))
            continue;
        write_u64(&out, catalog_name(instance->home, instance->id));
        write_u64(&out, catalog_print(instance));
    }
    message.services.known = writer_done(&out);
    (void)node_send_plain(node, peer, &message);
}

static int pair_compare(const void *a, const void *b)
{
    return memcmp(a, b, 16);
}

static void services_set_compared(struct node *node)
{
    if (!node->state.services->has_compared && catalog_all(node->catalog) > 0)
        node_services_news(node); /* for checks_report_lost */
    node->state.services->has_compared = true;
}

/* Sends what the other knows otherwise: whether that is older the receiver finds out. */
static void services_compare(struct node *node, uint64_t peer, const struct message_services *told)
{
    uint32_t count = catalog_all(node->catalog), theirs = (uint32_t)(told->known.size / 16);
    uint8_t *pairs = effects_alloc(node->fx, 16u * theirs + 1);

    if (theirs > 0)
        memcpy(pairs, told->known.data, 16u * theirs);
    qsort(pairs, theirs, 16, pair_compare);
    /* With cells, a first pass sends the node records: a peer accepts the instances of an external
     * node only if it knows that node. */
    for (uint32_t i = node_cell_view(node) > 0 ? 0 : count; i < 2 * count; i++) {
        const struct catalog_instance *instance = catalog_any(node->catalog, i % count);
        bool is_first =
            node_cell_view(node) > 0 && slice_equal(instance->id, slice_text(CATALOG_NODE_ID));
        uint8_t pair[16];

        if (is_first != (i < count) || !service_is_compared(node, peer, instance))
            continue;
        bytes_store_u64(pair, catalog_name(instance->home, instance->id));
        bytes_store_u64(pair + 8, catalog_print(instance));
        if (!bsearch(pair, pairs, theirs, 16, pair_compare))
            service_send(node, peer, instance);
    }
    if (!told->is_reply)
        services_brief(node, peer, true);
    else if (!node_is_other_cell(node, peer))
        services_set_compared(node);
}

void node_services_compare_shared(struct node *node, uint64_t peer,
                                  const struct message_table *table)
{
    /* Both peers see the difference. The receiver of the request acts. */
    if (table->shared != (catalog_shared_digest(node->catalog) | 1) && !table->is_reply)
        services_brief(node, peer, false);
}

void node_services_placed(struct node *node)
{
    place_each (record, node->place)
        if (id_prefix(&record->id) != node->self && record->state != PLACE_OUT &&
            record->state != PLACE_GONE)
            return;
    services_set_compared(node);
}

/* The address and the health of an instance also depend on the member record of its peer. */
static bool services_have_members(const struct node *node)
{
    uint32_t count = node->place ? place_count(node->place) : 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct place_record *record = place_at(node->place, i);

        if (place_is_in_base(record->state) && !catalog_peer(node->catalog, id_prefix(&record->id)))
            return false;
    }
    return count > 0;
}

bool node_knows_services(const struct node *node)
{
    return (catalog_all(node->catalog) > 0 || node_is_ready(node)) &&
           (node->now >= node->started + LEARN_US ||
            (node->state.services->has_compared && services_have_members(node)));
}

static void health_received(struct node *node, const struct message_health *told)
{
    if (told->stamp > CRDT_STAMP_MAX)
        return;
    node_observe(node, told->stamp);
    if (catalog_hear(node->catalog, told) == STATUS_OK)
        node_services_news(node);
}

void node_services_heard(struct node *node, uint64_t id8, uint64_t digest)
{
    struct node_services *services = node->state.services;
    const struct swim_view *view = swim_find(node->swim, id8);
    struct node_peer *peer = node_peer(node, id8);
    bool is_equal = digest == catalog_digest(node->catalog);

    services->has_agreed |= is_equal && catalog_all(node->catalog) > 0;
    if (services->has_agreed) /* a bare ping has the digest 0 */
        services_set_compared(node);
    if ((is_equal && services->has_compared) || !peer || peer->services_at > node->now || !view)
        return;
    peer->services_at = node->now + AGAIN_US;
    services_brief(node, id8, false);
}

/* Requests the catalog of the first members that a starting peer meets, before their first ping. */
static void services_learn(struct node *node, uint64_t id8)
{
    if (node->state.services->has_compared || node->state.services->learn_count == LEARN_PEERS ||
        node_is_guest(node))
        return;
    node->state.services->learn_count++;
    services_brief(node, id8, false);
}

/* After a restart, a peer only suspects the members that it knew, even those that were removed. */
static bool services_is_removed(const struct node *node, uint64_t id8)
{
    const struct place_record *record = node->place ? place_find(node->place, id8) : NULL;

    return record && (record->state == PLACE_OUT || record->state == PLACE_GONE);
}

void node_services_member(struct node *node, uint64_t id8)
{
    const struct swim_view *view = swim_find(node->swim, id8);
    struct catalog_peer peer = {.id8 = id8, .name = node_peer_name(node, id8)};

    if (node_is_other_cell(node, id8))
        return;
    if (view) {
        peer.address = view->address;
        peer.incarnation = view->incarnation;
        peer.is_alive = view->rank == RANK_ALIVE ||
                        (view->rank == RANK_SUSPECT && !services_is_removed(node, id8));
        peer.is_failed = view->rank == RANK_DEAD && id8 != node->self;
        peer.is_scaler = view->record->features & FEATURE_SCALES;
    }
    if (peer.is_alive && id8 != node->self)
        services_learn(node, id8);
    if (id8 == node->self) {
        peer.address = node->config.addresses[0];
        peer.is_alive = true;
        peer.is_scaler = node->config.features & FEATURE_SCALES;
    }
    peer.is_removed = !peer.is_alive && services_is_removed(node, id8);
    if (catalog_meet(node->catalog, &peer) &&
        (catalog_all(node->catalog) > 0 || node->state.services->waiters.count > 0))
        node_services_wake(node);
}

/* Called when a peer's placement record has changed, which may remove it from the catalog. */
static void node_services_place_changed(struct node *node, uint64_t id8)
{
    const struct catalog_peer *peer = catalog_peer(node->catalog, id8);

    if (peer && !peer->is_alive && !peer->is_remote)
        node_services_member(node, id8);
}

/* --- what a client asks */

/* Finds the instance of this cell that an operation names. OK; MISSING; CONFLICT: several peers
 * have one with this id. */
static enum status service_named(struct node *node, const struct op *op,
                                 const struct catalog_instance **found)
{
    uint64_t home = op->service.peer.size ? node_peer_named(node, op->service.peer) : 0;

    if (op->service.home) {
        *found = catalog_find(node->catalog, op->service.home, op->service.id);
        return *found && !((*found)->flags & SERVICE_GONE) && !(*found)->is_remote ? STATUS_OK
                                                                                   : STATUS_MISSING;
    }
    *found = NULL;
    catalog_each (instance, node->catalog) {
        if (instance->is_remote || !slice_equal(instance->id, op->service.id) ||
            (op->service.peer.size > 0 && instance->home != home))
            continue;
        if (instance->home == node->self || !*found)
            *found = instance;
        else if ((*found)->home != node->self)
            return STATUS_CONFLICT;
    }
    return *found ? STATUS_OK : STATUS_MISSING;
}

/* Prepares a registration, which keeps the marks of the instance that it replaces. OK, or
 * PRECONDITION if that instance is not the one from which the record was derived. */
static enum status service_put(struct node *node, const struct op *op, struct message_service *told,
                               bool *is_created)
{
    const struct catalog_instance *known;

    told->home = op->service.home ? op->service.home : node->self;
    known = catalog_find(node->catalog, told->home, op->service.id);
    if (op->service.known_change && op->service.known_change != (known ? known->stamp : 1))
        return STATUS_PRECONDITION;
    *is_created = !known || known->flags & SERVICE_GONE;
    if (!*is_created) {
        told->flags = known->flags;
        told->reason = known->reason;
        told->marked = known->marked;
    } else if (known) {
        told->marked = SERVICE_NOW;
    }
    return STATUS_OK;
}

void node_services_stored(struct node *node, struct node_task *task, enum status status)
{
    struct node_outcome outcome = {.status = status, .is_created = task->coord.is_created};
    const struct op op = {.kind = OP_SERVICE}; /* what a result shows must outlive the task */
    const struct catalog_instance *instance;
    bool waits = status == STATUS_OK && !task->is_cancelled && task->op.wait_ms > 0 &&
                 task->op.service.step == SERVICE_DRAIN && task->op.service.is_enabled &&
                 service_named(node, &task->op, &instance) == STATUS_OK;

    if (waits && !node_drain_begin(node, &task->op, task->ticket, instance)) {
        outcome.status = STATUS_BUSY; /* it drains, and nobody can say yet that it has */
        waits = false;
    }
    if (!task->is_cancelled && !waits)
        (void)node_reply_client(node, &op, task->ticket, &outcome);
    node_task_end(node, task);
}

/* Who is told of another state than before gets to see it, if its home says so soon. */
static void service_beat(struct node *node, struct node_task *task,
                         const struct catalog_instance *instance)
{
    const struct op *op = &task->op;
    const struct message_beat beat = {.id = op->service.id,
                                      .check = op->service.check,
                                      .health = (uint8_t)op->service.health,
                                      .output = op->service.output};
    struct slice name = instance->service.name;
    const struct op news = {.kind = OP_SERVICE,
                            .service.name = name,
                            .service.known_change = catalog_changed(node->catalog, name),
                            .wait_ms = BEAT_MS};
    enum status status = node_check_beat(node, instance, &beat);

    if (status != STATUS_INCOMPLETE || task->is_cancelled) {
        node_services_stored(node, task, status);
        return;
    }
    node_service_wait(node, &news, task->ticket);
    node_task_end(node, task);
}

static void beat_received(struct node *node, const struct message_beat *beat)
{
    const struct catalog_instance *instance = catalog_find(node->catalog, node->self, beat->id);

    if (instance && !(instance->flags & SERVICE_GONE))
        (void)node_check_beat(node, instance, beat);
}

/* It is forgotten in time: the timer is set for the first. */
static bool load_received(struct node *node, const struct message_load *load)
{
    bool is_known = catalog_load(node->catalog, load, node->now + LOAD_US);

    if (is_known)
        node_services_news(node);
    return is_known;
}

static enum status service_load(struct node *node, const struct op *op,
                                const struct catalog_instance *instance)
{
    struct message message = {.kind = MESSAGE_LOAD};

    message.load = (struct message_load){
        .home = instance->home, .id = instance->id, .percent = (uint16_t)op->service.load_percent};
    node_send_all(node, &message);
    return load_received(node, &message.load) ? STATUS_OK : STATUS_MISSING;
}

void node_services_message(struct node *node, uint64_t peer, const struct message *message)
{
    (void)node_remote_follow(node);
    if (message->kind == MESSAGE_CATALOG)
        node_remote_message(node, peer, &message->catalog);
    else if (message->kind == MESSAGE_HEALTH)
        health_received(node, &message->health);
    else if (message->kind == MESSAGE_BEAT)
        beat_received(node, &message->beat);
    else if (message->kind == MESSAGE_LOAD)
        (void)load_received(node, &message->load);
    else if (message->kind == MESSAGE_DRAIN)
        node_drain_message(node, peer, &message->drain);
    else
        services_compare(node, peer, &message->services);
}

void node_services_expired(struct node *node, struct node_task *task)
{
    node_services_stored(node, task, STATUS_DEADLINE);
}

/* A drain with the peer must not make an operator's own drain end by itself. */
static struct slice service_drain_reason(const struct op *op, const struct catalog_instance *known)
{
    if (known->flags & SERVICE_HELD ||
        (op->service.is_with_peer && known->flags & SERVICE_DRAINING))
        return known->reason;
    return slice_text(op->service.is_with_peer && op->service.is_enabled ? DRAINED_WITH_PEER : "");
}

void node_services_begin(struct node *node, struct node_task *task)
{
    static const struct task_handlers handlers = {.stored = node_services_stored,
                                                  .expired = node_services_expired};
    const struct op *op = &task->op;
    const struct catalog_instance *known = NULL;
    struct message_service told = {.home = node->self,
                                   .id = op->service.id,
                                   .stamp = SERVICE_NOW,
                                   .record = op->service.record};
    enum status status = STATUS_OK;
    uint8_t flag = op->service.step == SERVICE_DRAIN ? SERVICE_DRAINING : SERVICE_HELD;

    task->handlers = &handlers;
    (void)node_remote_follow(node);
    if (op->service.step == SERVICE_ROUTE) {
        node_route_begin(node, task);
        return;
    }
    if (op->service.step == SERVICE_PUT) {
        status = service_put(node, op, &told, &task->coord.is_created);
    } else {
        status = service_named(node, op, &known);
        if (status == STATUS_OK)
            told = node_service_message(known);
    }
    if (op->service.step == SERVICE_REMOVE) {
        told.flags |= SERVICE_GONE;
        told.stamp = SERVICE_NOW;
    } else if (op->service.step == SERVICE_DRAIN || op->service.step == SERVICE_HOLD) {
        told.flags = (uint8_t)((told.flags & ~flag) | (op->service.is_enabled ? flag : 0));
        told.marked = SERVICE_NOW;
    }
    if (op->service.step == SERVICE_HOLD)
        told.reason = op->service.reason;
    if (status == STATUS_OK && op->service.step == SERVICE_DRAIN)
        told.reason = service_drain_reason(op, known);
    if (status == STATUS_OK && op->service.step == SERVICE_DRAIN && told.flags == known->flags &&
        slice_equal(told.reason, known->reason)) {
        node_services_stored(node, task, STATUS_OK); /* it was so, and who asks may wait */
        return;
    }
    if (status == STATUS_OK && op->service.step == SERVICE_BEAT)
        service_beat(node, task, known);
    else if (status == STATUS_OK && op->service.step == SERVICE_LOAD)
        node_services_stored(node, task, service_load(node, op, known));
    else if (status != STATUS_OK)
        node_services_stored(node, task, status);
    else if ((status = node_services_change(node, &told, task->id)) != STATUS_OK)
        node_services_stored(node, task, status);
}

enum status node_services_remove(struct node *node, const struct catalog_instance *instance)
{
    struct message_service removal = node_service_message(instance);

    removal.flags |= SERVICE_GONE;
    removal.stamp = SERVICE_NOW;
    return node_services_change(node, &removal, 0);
}

enum status node_services_resume(struct node *node, const struct catalog_instance *instance)
{
    struct message_service resumed = node_service_message(instance);

    resumed.flags &= (uint8_t)~SERVICE_DRAINING;
    resumed.reason = SLICE_NONE;
    resumed.marked = SERVICE_NOW;
    return node_services_change(node, &resumed, 0);
}

/* --- time */

void node_services_news(struct node *node)
{
    node_wake(node, SUBSYSTEM_SERVICES, node->now);
}

void node_services_wake(struct node *node)
{
    node->state.services->is_stale = true;
    node_services_news(node);
}

static void node_services_tick(struct node *node)
{
    struct node_services *services = node->state.services;
    uint64_t old = 0;
    instant next;

    node_successor_run(node);
    next = node_checks_run(node); /* they may change something */
    next = instant_min(next, node_service_waits_run(node));
    next = instant_min(next, node_drains_run(node));
    next = instant_min(next, node_remote_run(node));
    next = instant_min(next, catalog_load_end(node->catalog, node->now));
    if (services->forget_at <= node->now) {
        old = node->clocks.is_known ? crdt_stamp_of(node_wall_ago(node, KEPT_MS)) : 0;
        services->forget_at = node->now + FORGET_US;
    }
    services_forget(node, catalog_crowd(node->catalog, old));
    if (catalog_all(node->catalog) > 0)
        next = instant_min(next, services->forget_at);
    node_wake(node, SUBSYSTEM_SERVICES, next);
}

static bool node_services_new(struct node *node)
{
    static const uint8_t seed[HASH_SEED_SIZE] = "checks";
    struct node_services *services = node->state.services;

    node->catalog = catalog_new();
    list_init(&services->remote.waits);
    map_init(&services->checks, CATALOG_INSTANCES_MAX * SERVICE_CHECKS_MAX, seed);
    map_init(&services->asked, CATALOG_INSTANCES_MAX * SERVICE_CHECKS_MAX, seed);
    return node->catalog && node_service_waits_new(node) &&
           heap_init(&services->due, CATALOG_INSTANCES_MAX * SERVICE_CHECKS_MAX) == STATUS_OK;
}

static void node_services_delete(struct node *node)
{
    node_checks_close(node);
    node_service_waits_close(node);
    node_drains_close(node);
    node_remote_close(node);
    catalog_delete(node->catalog);
}

void node_services_opened(struct node *node)
{
    catalog_number(node->catalog, node->wall_ms << 12);
    node_services_member(node, node->self);
}

static void services_gauges(struct node *node)
{
    static const enum metric states[] = {[HEALTH_CRITICAL] = METRIC_SERVICES_CRITICAL,
                                         [HEALTH_WARNING] = METRIC_SERVICES_WARNING,
                                         [HEALTH_PASSING] = METRIC_SERVICES_PASSING};

    for (unsigned i = 0; i <= HEALTH_PASSING; i++)
        metric_set(&node->metrics, states[i], 0);
    for (uint32_t i = 0; i < catalog_count(node->catalog); i++)
        if (!catalog_at(node->catalog, i)->is_remote)
            metric_add(&node->metrics,
                       states[catalog_health(node->catalog, catalog_at(node->catalog, i))], 1);
}

static void services_rank_changed(struct node *node, const struct swim_output *change)
{
    node_services_member(node, change->id8);
}

static const struct replicated_list service_list = {.prefix = SERVICE_LIST_PREFIX,
                                                    .at = service_at,
                                                    .encode = service_encode,
                                                    .merge = node_services_merge,
                                                    .poll = node_route_poll,
                                                    .compares_itself = true};

const struct node_subsystem node_services_subsystem = {.state_size = sizeof(struct node_services),
                                                       .open = node_services_new,
                                                       .close = node_services_delete,
                                                       .timer = node_services_tick,
                                                       .tick = node_remote_poll,
                                                       .cancel = node_service_cancel,
                                                       .gauges = services_gauges,
                                                       .list = &service_list,
                                                       .rank_changed = services_rank_changed,
                                                       .place_changed =
                                                           node_services_place_changed};
