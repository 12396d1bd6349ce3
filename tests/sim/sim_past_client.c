/* sim_past_client.c: the clients of the profile `history` (sim_past.h). A job is one request, or
 * the pages of a listing, a scan or a list of versions. A backup opens a snapshot, scans all
 * namespaces, and closes it. */
#include "edit.h"
#include "redis.h"
#include "sim_past.h"
#include "txn.h"

#define BUFFER_SIZE 512u
#define RECENT_MOMENTS 3u

int64_t past_number(struct slice text)
{
    char copy[24] = "";

    if (text.size > 0)
        memcpy(copy, text.data, text.size < sizeof(copy) ? text.size : sizeof(copy) - 1);
    return strtoll(copy, NULL, 10);
}

/* Returns the index of a key, or PAST_KEYS. */
static uint32_t client_find_key(struct slice ns, struct slice name)
{
    uint32_t key = 0;

    while (key < PAST_KEYS &&
           !(slice_equal(name, slice_text(PAST_NAMES[key].text)) &&
             slice_equal(ns, slice_text(PAST_NAMESPACES[PAST_NAMES[key].space]))))
        key++;
    return key;
}

/* --- choosing a job */

/* A new moment is mostly the present, so that reads race with the writes in flight. */
uint32_t past_pick_moment(struct past_world *world)
{
    struct prng *rng = &world->rng;
    uint32_t count = world->moment_count;
    uint64_t ms = sim_true_ms(world->sim, world->sim->now) - 1;

    if (count > RECENT_MOMENTS && prng_chance(rng, 3, 4)) {
        uint32_t back = (uint32_t)prng_below(rng, prng_chance(rng, 2, 3) ? RECENT_MOMENTS : count);

        if (world->moments[count - 1 - back].opened == 0)
            return count - 1 - back;
    }
    if (prng_chance(rng, 1, 4))
        ms = ms + 20 - prng_below(rng, 1500);
    return past_add_moment(world, op_time_of(ms));
}

/* Returns a key with one of the kinds in a mask. Only writers use the namespace without history. */
static uint32_t client_pick_key(struct past_world *world, unsigned kinds, bool is_write)
{
    for (;;) {
        uint32_t key = (uint32_t)prng_below(&world->rng, PAST_KEYS);

        if (kinds >> PAST_NAMES[key].kind & 1 && (is_write || PAST_NAMES[key].space != PAST_PLAIN))
            return key;
    }
}

void past_begin(struct past_world *world, struct past_actor *actor, enum op_kind kind)
{
    actor->kind = kind;
    actor->begun = world->sim->now;
    actor->is_continued = false;
    actor->after_size = actor->partition = 0;
    actor->from = (struct dot){0};
    actor->newer = 0;
    actor->walk = kind == OP_VERSIONS ? ++world->walks : 0;
    for (uint32_t key = 0; key < PAST_KEYS; key++)
        actor->found[key] = (struct past_read){actor->moment, key, actor->begun, 0, 0};
}

static bool client_choose_write(struct past_world *world, struct past_actor *actor)
{
    struct past_key *key = &world->keys[actor->key];
    const struct past_name *name = &PAST_NAMES[actor->key];
    /* The last value key of a namespace is seldom there, so garbage collection meets it. */
    bool is_delete =
        name->kind == PAST_VALUE && prng_chance(&world->rng, name->text[1] >= '3' ? 7 : 2, 10);

    if (key->is_busy || world->write_count == PAST_WRITES_MAX)
        return false;
    key->is_busy = name->space == PAST_EVENTUAL;
    actor->write = world->write_count++;
    world->writes[actor->write] =
        (struct past_write){.key = actor->key,
                            .writer = (uint32_t)prng_below(&world->rng, 3),
                            .state = WRITE_OPEN,
                            .is_delete = is_delete,
                            .is_blind = key->context_size == 0,
                            .begun = world->sim->now};
    past_begin(world, actor,
               name->kind == PAST_COUNTER ? OP_UPDATE
               : is_delete                ? OP_DELETE
                                          : OP_PUT);
    return true;
}

bool past_choose(struct past_world *world, struct past_actor *actor)
{
    static const enum op_kind reads[] = {OP_GET, OP_GET, OP_GET, OP_LIST, OP_SCAN};
    struct prng *rng = &world->rng;
    bool is_on = world->on_at[PAST_STRONG] != 0;

    switch (actor->role) {
    case ROLE_WRITER:
        actor->key = client_pick_key(world, 1u << PAST_VALUE | 1u << PAST_COUNTER, true);
        return client_choose_write(world, actor);
    case ROLE_MOVER:
        actor->key = prng_chance(rng, 1, 2) ? PAST_BANK : PAST_MIXED_BANK;
        past_begin(world, actor, OP_UPDATE);
        return true;
    case ROLE_READER:
        actor->key = client_pick_key(world, ~0u, false);
        actor->space = PAST_NAMES[actor->key].space;
        actor->moment = past_pick_moment(world);
        past_begin(world, actor, reads[prng_below(rng, FRONT_COUNT(reads))]);
        return true;
    case ROLE_WALKER:
        actor->key = client_pick_key(world, ~0u, false);
        past_begin(world, actor, OP_VERSIONS);
        return is_on;
    case ROLE_BACKUP:
        actor->snapshot = prng_next(rng);
        past_begin(world, actor, OP_SNAPSHOT);
        return world->moment_count + 1 < PAST_MOMENTS_MAX && prng_chance(rng, 1, 4);
    case ROLE_PURGER:
        actor->key = client_pick_key(world, 1u << PAST_SECRET, false);
        past_begin(world, actor, OP_PURGE);
        return prng_chance(rng, 1, 5) || client_choose_write(world, actor);
    case ROLE_OPERATOR:
        actor->space = is_on ? PAST_EVENTUAL : PAST_STRONG;
        past_begin(world, actor, OP_SPACE_PUT);
        return world->sim->now >= world->turn_on_at && world->on_at[actor->space] == 0;
    }
    ensure_unreachable();
}

/* --- requests */

static void client_write(struct past_world *world, const struct past_actor *actor, struct op *op,
                         uint8_t *buffer)
{
    static const uint8_t one[8] = {0, 0, 0, 0, 0, 0, 0, 1};
    const struct past_key *key = &world->keys[actor->key];
    enum past_kind kind = PAST_NAMES[actor->key].kind;
    int size = snprintf((char *)buffer + 3, BUFFER_SIZE - 3, "%u is %s", actor->write,
                        kind == PAST_SECRET ? "secret" : "public");

    op->writer = world->writes[actor->write].writer;
    if (kind == PAST_COUNTER) {
        op->kv.update = UPDATE_COUNTER;
        op->kv.body = slice_of(one, sizeof(one));
        return;
    }
    op->kv.context = slice_of(key->context, key->context_size);
    if (op->kind == OP_DELETE)
        return;
    buffer[0] = META_CONTENT_TYPE; /* lists of versions have no bodies */
    buffer[2] = (uint8_t)size;
    op->kv.meta = slice_of(buffer, (size_t)size + 3);
    op->kv.body = slice_of(buffer + 3, (size_t)size);
    if (kind == PAST_VALUE && prng_chance(&world->rng, 1, 5))
        op->kv.ttl_ms = prng_between(&world->rng, 20, 1500);
}

static void client_transfer(struct past_world *world, const struct past_actor *actor, struct op *op,
                            uint8_t *buffer)
{
    struct writer out = writer_over(buffer, BUFFER_SIZE);
    uint32_t from = (uint32_t)prng_below(&world->rng, PAST_ACCOUNTS);
    int amount = (int)prng_between(&world->rng, 1, 999);

    for (uint32_t i = 0; i < 2; i++) {
        const struct past_name *name = &PAST_NAMES[actor->key + (from + i) % PAST_ACCOUNTS];
        uint8_t bytes[2][64];
        struct writer call = writer_over(bytes[0], 64), steps = writer_over(bytes[1], 64);
        struct slice args[] = {slice_text("incrby"), slice_text("key"), SLICE_NONE};
        char text[16];

        (void)snprintf(text, sizeof(text), "%d", i ? amount : -amount);
        args[2] = slice_text(text);
        redis_call_put(&call, args, 3);
        edit_put(&steps, &(struct edit_step){.kind = EDIT_CALL, .text = writer_done(&call)});
        txn_part_put(&out, &(struct txn_part){.ns = slice_text(PAST_NAMESPACES[name->space]),
                                              .key = slice_text(name->text),
                                              .type = UPDATE_EDIT,
                                              .then = writer_done(&steps)});
    }
    op->key = SLICE_NONE;
    op->kv.update = UPDATE_TXN;
    op->kv.is_multi_row = op->kv.returns_value = true;
    op->kv.body = writer_done(&out);
}

static void client_page(struct past_world *world, const struct past_actor *actor, struct op *op)
{
    struct slice after = slice_of(actor->after, actor->after_size);
    uint32_t limit = prng_chance(&world->rng, 1, 2) ? 0 : (uint32_t)prng_between(&world->rng, 2, 6);
    bool is_backup = actor->role == ROLE_BACKUP;

    op->key = SLICE_NONE;
    op->ns = is_backup ? SLICE_NONE : slice_text(PAST_NAMESPACES[actor->space]);
    op->at = world->moments[actor->moment].time;
    if (op->kind == OP_LIST)
        op->list = (struct op_list){.after = after, .limit = limit, .with_values = actor->key % 2};
    else
        op->scan = (struct op_scan){.after = after,
                                    .partition = actor->partition,
                                    .limit = is_backup ? 0 : limit,
                                    .is_onward = true,
                                    .is_backup = is_backup};
}

static void client_policy(const struct past_world *world, enum past_space space, struct op *op)
{
    op->ns = slice_text(PAST_NAMESPACES[space]);
    op->key = SLICE_NONE;
    if (space != PAST_EVENTUAL)
        op->space.settings =
            (struct space_settings){.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG};
    op->space.has_history = op->space.has_history_bytes = space != PAST_PLAIN;
    op->space.history_ms = world->is_off ? 0 : world->keep_ms;
    op->space.history_bytes = world->is_off ? 0 : world->bytes_max;
}

void past_send(struct past_world *world, struct past_actor *actor, struct sim_node *peer)
{
    struct event event = {.kind = EVENT_REQUEST, .request.ticket = ++world->sim->tickets};
    const struct past_name *name = &PAST_NAMES[actor->key];
    struct op *op = &event.request.op;
    uint8_t buffer[BUFFER_SIZE] = {0};

    *op = (struct op){.kind = actor->kind,
                      .ns = slice_text(PAST_NAMESPACES[name->space]),
                      .key = slice_text(name->text),
                      .timeout_ms = world->sim->is_faulty ? 1000 : 5000};
    if (op->kind == OP_GET) {
        op->at = world->moments[actor->moment].time;
    } else if (op->kind == OP_LIST || op->kind == OP_SCAN) {
        client_page(world, actor, op);
    } else if (op->kind == OP_VERSIONS) {
        op->versions.from = actor->from;
        op->versions.limit = (uint32_t)prng_between(&world->rng, 3, 100);
    } else if (op->kind == OP_SNAPSHOT) {
        op->ns = op->key = SLICE_NONE;
        op->snapshot.id = actor->snapshot;
        op->snapshot.step = actor->is_continued ? SNAPSHOT_CLOSE : SNAPSHOT_OPEN;
    } else if (op->kind == OP_SPACE_PUT) {
        client_policy(world, actor->space, op);
    } else if (actor->role == ROLE_MOVER) {
        client_transfer(world, actor, op, buffer);
    } else if (op->kind != OP_PURGE) {
        client_write(world, actor, op, buffer);
    }
    actor->ticket = event.request.ticket;
    actor->peer = peer->index;
    sim_step(world->sim, peer, &event);
}

/* --- replies */

static void client_wrote(struct past_world *world, const struct past_actor *actor,
                         const struct result *result)
{
    struct past_write *write = &world->writes[actor->write];
    struct past_key *key = &world->keys[actor->key];

    key->is_busy = false;
    write->state = result->status == STATUS_OK             ? WRITE_ACKED
                   : result->outcome == OUTCOME_NOT_STORED ? WRITE_REFUSED
                                                           : WRITE_UNKNOWN;
    if (world->sim->is_verbose)
        fprintf(stderr, "%10.6f past write %u from %.6f at peer-%u: %s, outcome %d\n",
                (double)world->sim->now / 1e6, actor->write, (double)write->begun / 1e6,
                actor->peer, status_text(result->status), (int)result->outcome);
    if (write->state != WRITE_ACKED)
        return;
    for (uint8_t i = 0; i < result->route_count; i++)
        write->was_repeated |= (result->route[i].roles & ROLE_FAILED) != 0;
    write->done = world->sim->now;
    write->etag = result->etag;
    write->revision = result->revision;
    write->expires_ms = result->expires_ms;
    if (PAST_NAMES[actor->key].space == PAST_EVENTUAL && result->context.size > 0) {
        key->context_size = result->context.size;
        memcpy(key->context, result->context.data, result->context.size);
    }
}

static void client_see(struct past_read *read, const struct result_value *value, int64_t sum)
{
    struct slice text = value->body;

    if (PAST_NAMES[read->key].kind != PAST_ACCOUNT && text.size == 0 && value->meta.size > 3)
        text = slice_of(value->meta.data + 3, value->meta.size - 3);
    read->etag = value->etag;
    read->value = value->is_tombstone                          ? 0
                  : PAST_NAMES[read->key].kind == PAST_COUNTER ? sum
                                                               : past_number(text);
}

/* Decodes a scanned row, as a restore would. */
static void client_see_row(struct past_world *world, struct past_read *read, struct slice row)
{
    static struct crdt_object object;
    static struct crdt_order order;
    const struct crdt_value *value;
    int64_t sum = 0;
    uint16_t winner;

    if (crdt_object_decode(row, &object) != STATUS_OK) {
        sim_fail(world->sim, "Y1: a scan returns a row that cannot be decoded");
        return;
    }
    if (crdt_order_is_closed(&object))
        crdt_order_open(&object, &order);
    (void)crdt_object_expire(&object, op_time_ms(world->moments[read->moment].time));
    if (!crdt_object_winner(&object, &winner))
        return;
    value = &object.values[winner];
    ensure(crdt_counter_value(&object, &sum) == STATUS_OK);
    client_see(read,
               &(struct result_value){.etag = crdt_etag(value->actor, value->stamp),
                                      .is_tombstone = value->kind == CRDT_TOMBSTONE,
                                      .body = value->body},
               sum);
}

/* Notes all keys after the last page. A listing has no sums, and bodies only on request. */
static void client_note_pages(struct past_world *world, struct past_actor *actor)
{
    for (uint32_t key = 0; key < PAST_KEYS; key++) {
        const struct past_name *name = &PAST_NAMES[key];

        if ((actor->role == ROLE_BACKUP ? name->space != PAST_EVENTUAL
                                        : name->space == actor->space) &&
            (actor->kind == OP_SCAN ||
             (name->kind != PAST_COUNTER && (name->kind != PAST_ACCOUNT || actor->key % 2))))
            past_note_read(world, &actor->found[key]);
    }
}

static void client_paged(struct past_world *world, struct past_actor *actor,
                         const struct result *result)
{
    bool is_scan = actor->kind == OP_SCAN;
    const struct result_item *items = is_scan ? result->scan.items : result->list.items;
    uint32_t count = is_scan ? result->scan.item_count : result->list.item_count;
    struct slice next = is_scan ? result->scan.next : count ? items[count - 1].key : SLICE_NONE;

    for (uint32_t i = 0; i < count; i++) {
        uint32_t key = client_find_key(
            is_scan ? items[i].ns : slice_text(PAST_NAMESPACES[actor->space]), items[i].key);

        if (key < PAST_KEYS && is_scan)
            client_see_row(world, &actor->found[key], items[i].object);
        else if (key < PAST_KEYS)
            client_see(&actor->found[key], &items[i].value, 0);
        else if (world->sim->part == 0 && (!is_scan || items[i].ns.data[0] != '_'))
            sim_fail(world->sim, "Y1: a page has a row that no client has written");
    }
    actor->is_continued = is_scan ? result->scan.is_truncated : result->list.is_truncated;
    actor->partition = is_scan ? result->scan.partition : 0;
    actor->after_size = next.size;
    if (next.size > 0)
        memcpy(actor->after, next.data, next.size);
    if (!actor->is_continued)
        client_note_pages(world, actor);
}

static void client_walked(struct past_world *world, struct past_actor *actor,
                          const struct result *result)
{
    for (uint32_t i = 0; i < result->versions.count; i++)
        past_note_version(world, actor, &result->versions.items[i]);
    actor->from = result->versions.next;
    actor->is_continued = actor->from.actor != 0 || actor->from.stamp != 0;
    if (!actor->is_continued)
        past_check_walk(world, actor);
}

static void client_purged(struct past_world *world, const struct past_actor *actor)
{
    for (uint32_t id = 1; id < world->write_count; id++) {
        struct past_write *write = &world->writes[id];

        if (write->key == actor->key && write->done != 0 && write->purged == 0)
            write->purged = world->sim->now;
    }
}

/* A backup repeats a page that has failed, and closes its snapshot whatever has happened. */
static void client_backed_up(struct past_world *world, struct past_actor *actor,
                             const struct result *result)
{
    bool was_closing = actor->kind == OP_SNAPSHOT && actor->is_continued;

    if (actor->kind == OP_SCAN && result->status == STATUS_OK) {
        client_paged(world, actor, result);
    } else if (actor->kind == OP_SCAN) {
        actor->is_continued = result->status != STATUS_NO_HISTORY;
    } else if (!was_closing && result->status == STATUS_OK &&
               world->moment_count + 1 < PAST_MOMENTS_MAX) {
        actor->moment = past_add_moment(world, result->revision);
        world->moments[actor->moment].opened = actor->begun;
        past_begin(world, actor, OP_SCAN);
        actor->is_continued = true;
    }
    if (was_closing) {
        actor->is_continued = result->status != STATUS_OK;
    } else if (!actor->is_continued) {
        actor->kind = OP_SNAPSHOT;
        actor->is_continued = true;
    }
}

static void client_read(struct past_world *world, struct past_actor *actor,
                        const struct result *result)
{
    struct past_read *read = &actor->found[actor->key];

    if (result->value_count > 0)
        client_see(read, &result->values[0], result->number);
    past_note_read(world, read);
}

static void client_set(struct past_world *world, enum past_space space, const struct result *result)
{
    if (space == PAST_PLAIN || world->is_off)
        return;
    world->on_at[space] = world->sim->now;
    world->since_ms[space] = result->spaces.items[0].since_ms;
}

void past_receive(struct past_world *world, struct past_actor *actor, const struct result *result)
{
    enum op_kind kind = actor->kind;
    bool is_ok = result->status == STATUS_OK || result->status == STATUS_MISSING;
    struct sim *sim = world->sim;

    if (sim->is_verbose)
        fprintf(stderr, "%10.6f past client-%td at peer-%u: op %d key %u write %u: %s\n",
                (double)sim->now / 1e6, actor - world->actors, actor->peer, (int)kind, actor->key,
                actor->write, status_text(result->status));
    actor->ticket = 0;
    actor->status = is_ok ? STATUS_OK : result->status;
    sim->acked += is_ok;
    sim->unknown += result->outcome > OUTCOME_NOT_STORED;
    sim->refused += !is_ok && result->outcome <= OUTCOME_NOT_STORED;
    if (actor->role == ROLE_BACKUP) {
        client_backed_up(world, actor, result);
        return;
    }
    actor->is_continued = false;
    if (kind == OP_PUT || kind == OP_DELETE || (kind == OP_UPDATE && actor->role == ROLE_WRITER))
        client_wrote(world, actor, result);
    else if (is_ok && kind == OP_GET)
        client_read(world, actor, result);
    else if (is_ok && (kind == OP_LIST || kind == OP_SCAN))
        client_paged(world, actor, result);
    else if (is_ok && kind == OP_VERSIONS)
        client_walked(world, actor, result);
    else if (is_ok && kind == OP_PURGE)
        client_purged(world, actor);
    else if (is_ok && kind == OP_SPACE_PUT)
        client_set(world, actor->space, result);
}
