/* net_world.c: the queue, the ports and the links of the small world of net.h. */
#include "net.h"
#include "net_picture.h"

struct address net_address(unsigned peer)
{
    return (struct address){4, {127, 0, 0, 1}, (uint16_t)(NET_PORT + peer)};
}

struct address net_address_of(const struct net *net, unsigned peer)
{
    return net_address(peer + NET_BLOCK * net->peers[peer].moves);
}

/* Who is at an address; the number of peers: nobody. */
static unsigned net_at(const struct net *net, const struct address *address)
{
    unsigned at = address->port - NET_PORT, peer = at % NET_BLOCK;

    return peer < net->count && net->peers[peer].moves == at / NET_BLOCK ? peer : net->count;
}

struct net_item *net_push(struct net *net, enum net_kind kind, unsigned peer, struct slice bytes)
{
    struct net_item *item = malloc(sizeof *item);

    assert_true(net->last - net->first < NET_ITEMS);
    *item = (struct net_item){.kind = kind,
                              .number = ++net->numbers,
                              .due = net->now + INSTANT_MS(1 + net->delay_ms),
                              .peer = peer,
                              .life = net->peers[peer].life,
                              .size = bytes.size};
    item->bytes = malloc(bytes.size + 1);
    if (bytes.size)
        memcpy(item->bytes, bytes.data, bytes.size);
    net->items[net->last++ % NET_ITEMS] = item;
    return item;
}

void net_item_free(struct net_item *item)
{
    for (uint32_t i = 0; i < item->count; i++) {
        free((void *)(uintptr_t)item->rows[i].key.data);
        free((void *)(uintptr_t)item->rows[i].value.data);
    }
    free(item->rows);
    free(item->bytes);
    free(item);
}

static struct slice net_copy(struct slice bytes)
{
    uint8_t *copy = malloc(bytes.size + 1);

    if (bytes.size)
        memcpy(copy, bytes.data, bytes.size);
    return slice_of(copy, bytes.size);
}

/* --- the three ports */

enum status net_get(void *context, enum store_family family, struct slice key,
                    struct store_pin *pin)
{
    struct net_peer *peer = context;
    struct store memory = store_memory_ports(peer->memory);

    return peer->is_cold ? STATUS_COLD : memory.get(memory.context, family, key, pin);
}

void net_unpin(void *context, struct store_pin *pin)
{
    struct net_peer *peer = context;
    struct store memory = store_memory_ports(peer->memory);

    memory.release(memory.context, pin);
}

/* --- effects */

static void net_write(struct net *net, struct net_peer *peer, const struct effect *effect)
{
    struct net_item *item = net_push(net, NET_STORED, peer->index, SLICE_NONE);

    peer->writes++;
    item->ticket = effect->write.write;
    item->refusals = peer->refusals;
    item->count = effect->write.count;
    item->rows = calloc(item->count + 1, sizeof(*item->rows));
    for (uint32_t i = 0; i < item->count; i++) {
        item->rows[i] = effect->write.rows[i];
        item->rows[i].key = net_copy(effect->write.rows[i].key);
        item->rows[i].value = net_copy(effect->write.rows[i].value);
    }
}

static void net_read(struct net *net, struct net_peer *peer, const struct effect *effect)
{
    const struct store_range *range = &effect->read.range;
    uint8_t room[8 * (STORE_KEY_SIZE_MAX + 64)];
    struct writer out = writer_over(room, sizeof(room));
    struct net_item *item;

    net->rows_wanted += range->rows_max;
    write_slice(&out, range->from);
    write_slice(&out, range->until);
    write_slice(&out, range->prefixes);
    item = net_push(net, NET_LOADED, peer->index, writer_done(&out));
    item->ticket = effect->read.read;
    item->range = *range;
    item->is_point = effect->read.is_point;
    item->range.from = slice_of(item->bytes, range->from.size);
    item->range.until = slice_of(item->bytes + range->from.size, range->until.size);
    item->range.prefixes.data = item->range.until.data + range->until.size;
}

static void net_connect(struct net *net, struct net_peer *from, const struct effect *effect)
{
    unsigned to = net_at(net, &effect->link.address);
    unsigned at = 0;

    if (to >= net->count || !net->peers[to].node || net->cut[from->index][to]) {
        if (to >= net->count || !net->is_silent || !net->cut[from->index][to]) {
            struct net_item *down = net_push(net, NET_DOWN, from->index, SLICE_NONE);

            down->link = effect->link.link;
            down->is_refused = to < net->count && !net->cut[from->index][to];
        }
        return;
    }
    while (net->links[at].is_open[0] || net->links[at].is_open[1])
        assert_true(++at < NET_LINKS);
    net->links[at].is_open[0] = net->links[at].is_open[1] = true;
    net->links[at].peer[0] = from->index;
    net->links[at].peer[1] = to;
    net->links[at].link[0] = effect->link.link;
    net->links[at].link[1] = LINK_INBOUND | ++net->inbound;
    for (unsigned side = 0; side < 2; side++)
        net_push(net, NET_UP, net->links[at].peer[side], SLICE_NONE)->link =
            net->links[at].link[side];
}

/* The place of a link and the other side of it; -1: closed. */
static int net_other(const struct net *net, unsigned peer, link_id link, unsigned *other)
{
    for (int at = 0; at < NET_LINKS; at++)
        for (unsigned side = 0; side < 2; side++)
            if (net->links[at].is_open[side] && net->links[at].peer[side] == peer &&
                net->links[at].link[side] == link) {
                *other = !side;
                return at;
            }
    return -1;
}

void net_close(struct net *net, unsigned peer, link_id link)
{
    unsigned other;
    int at = net_other(net, peer, link, &other);

    if (at < 0)
        return;
    net->links[at].is_open[!other] = false;
    if (net->links[at].is_open[other] && net->peers[net->links[at].peer[other]].node)
        net_push(net, NET_DOWN, net->links[at].peer[other], SLICE_NONE)->link =
            net->links[at].link[other];
}

/* Keeps the rows of a scan as an archive would. */
static void net_pack(struct net *net, const struct result *result)
{
    struct writer out = writer_over(net->packed, sizeof(net->packed));

    for (uint32_t i = 0; result->kind == OP_SCAN && i < result->scan.item_count; i++)
        row_write(&out, &(struct row){.ns = result->scan.items[i].ns,
                                      .name = result->scan.items[i].key,
                                      .object = result->scan.items[i].object});
    assert_false(out.is_full);
    if (result->kind == OP_SCAN)
        net->packed_size = out.size;
}

/* What a scan brought of one row. */
static void net_row_shown(struct net_reply *reply, uint32_t at, const struct result_item *item)
{
    static struct crdt_object object;
    uint16_t winner;

    assert_int_equal(crdt_object_decode(item->object, &object), STATUS_OK);
    assert_true(crdt_object_winner(&object, &winner));
    reply->rows[at].values = object.value_count;
    reply->rows[at].is_gone = object.values[winner].kind == CRDT_TOMBSTONE;
}

static void net_replied_keys(struct net_reply *reply, const struct result *result)
{
    reply->keys = result->keys.count;
    memcpy(reply->key_ids, result->keys.ids, sizeof(reply->key_ids));
    for (uint32_t i = 0; i < result->keys.member_count; i++)
        reply->key_missing += result->keys.members[i].ack != KEY_ACKNOWLEDGED;
}

static void net_name_shown(char name[32], struct slice key)
{
    if (key.size > 0)
        memcpy(name, key.data, key.size < 31 ? key.size : 31);
}

static void net_replied_event(struct net *net, const struct effect *effect)
{
    const struct result *result = effect->reply.result;
    struct net_told *told = &net->told[net->told_count++];
    struct slice body = result->value_count ? result->values[0].body : SLICE_NONE;

    assert_true(net->told_count < NET_TOLD);
    *told = (struct net_told){.ticket = effect->reply.ticket,
                              .event = result->watch.event,
                              .reason = result->watch.reason,
                              .cursor = result->watch.cursor};
    net_name_shown(told->key, result->watch.key);
    if (body.size)
        memcpy(told->body, body.data, body.size < 31 ? body.size : 31);
}

/* Something that a client hears which listens to channels. */
static void net_replied_heard(struct net *net, const struct effect *effect)
{
    const struct result_heard *heard = effect->reply.result->publish.heard;
    struct net_told *told = &net->told[net->told_count++];

    assert_true(net->told_count < NET_TOLD);
    *told = (struct net_told){.ticket = effect->reply.ticket};
    net_name_shown(told->key, heard->kind == LISTEN_PATTERN ? heard->pattern : heard->channel);
    net_name_shown(told->body, heard->body);
}

static void net_cells_shown(struct net_reply *reply, const struct result_cell *cells,
                            uint32_t count)
{
    reply->cell_count = count;
    for (uint32_t i = 0; i < count && i < NET_PEERS; i++)
        reply->cells[i] = cells[i];
}

static void net_body_shown(char into[256], struct slice body)
{
    if (body.size > 0)
        memcpy(into, body.data, body.size < 255 ? body.size : 255);
}

/* Who listens to what. */
static void net_channels_shown(struct net_reply *reply, const struct result *result)
{
    reply->channels = result->channels.count;
    for (uint32_t i = 0; i < result->channels.count && i < 64; i++) {
        net_name_shown(reply->names[i], result->channels.items[i].name);
        reply->numbers[i] = result->channels.items[i].count;
    }
}

static void net_items_shown(struct net_reply *reply, const struct result_item *items,
                            uint32_t count)
{
    reply->items = count;
    reply->siblings = count ? items[0].siblings : 0;
    for (uint32_t i = 0; i < count && i < 64; i++) {
        net_name_shown(reply->names[i], items[i].key);
        if (i < NET_VALUES)
            net_body_shown(reply->bodies[i], items[i].value.body);
    }
}

static void net_scan_shown(struct net_reply *reply, const struct result_scan *scan)
{
    net_items_shown(reply, scan->items, scan->item_count);
    for (uint32_t i = 0; i < scan->item_count && i < 64; i++)
        net_row_shown(reply, i, &scan->items[i]);
    reply->is_truncated = scan->is_truncated;
    reply->has_misdated = scan->has_misdated;
    reply->partition = scan->partition;
    reply->next_size = scan->next.size;
    if (scan->next.size)
        memcpy(reply->next, scan->next.data, scan->next.size);
}

static void net_versions_shown(struct net_reply *reply, const struct result *result)
{
    for (; reply->items < result->versions.count && reply->items < 64; reply->items++)
        reply->numbers[reply->items] = result->versions.items[reply->items].writer;
}

/* Copies the part of a result that depends on its kind. */
static void net_family_shown(struct net_reply *reply, const struct result *result)
{
    switch ((int)result->kind) {
    case OP_LIST:
        net_items_shown(reply, result->list.items, result->list.item_count);
        reply->cursor = result->list.cursor;
        reply->number = result->list.counted;
        reply->is_truncated = result->list.is_truncated;
        break;
    case OP_WATCH:
        reply->cursor = result->watch.cursor;
        net_name_shown(reply->names[0], result->watch.key);
        break;
    case OP_VERSIONS:
        net_versions_shown(reply, result);
        break;
    case OP_SCAN:
        net_scan_shown(reply, &result->scan);
        break;
    case OP_RESTORE:
        net_name_shown(reply->names[0], result->restore.refused_key);
        net_items_shown(reply, result->restore.items, result->restore.item_count);
        reply->number = result->restore.kept_count;
        reply->rows_stored = result->restore.row_count;
        reply->rows_known = result->restore.known_count;
        break;
    case OP_LOOKUP:
        reply->partition = result->lookup.partition;
        reply->owners = result->lookup.owner_count;
        for (uint32_t i = 0; i < reply->owners && i < NET_PEERS; i++) {
            reply->hints[i] = result->lookup.owners[i].hints;
            reply->owned_by[i] = result->lookup.owners[i].name;
        }
        break;
    case OP_MEMBERS:
    case OP_CLUSTER:
    case OP_READY:
    case OP_METRICS:
        reply->members = result->view.member_count;
        net_cells_shown(reply, result->view.cells, result->view.cell_count);
        if (result->view.cluster)
            reply->cluster = *result->view.cluster;
        reply->split = reply->cluster.siblings;
        break;
    case OP_PUBLISH:
        reply->number = result->publish.receivers;
        break;
    case OP_SUBSCRIBE:
    case OP_CHANNELS:
        reply->number = result->channels.subscriptions;
        net_channels_shown(reply, result);
        break;
    case OP_KEYS:
        net_replied_keys(reply, result);
        net_cells_shown(reply, result->keys.cells, result->keys.cell_count);
        break;
    case OP_SQL:
        net_body_shown(reply->bodies[0], result->sql ? result->sql->rows : SLICE_NONE);
        reply->number = result->sql ? result->sql->missing : 0;
        break;
    case OP_TOKENS:
        net_body_shown(reply->bodies[0], result->tokens.unconfirmed);
        break;
    case OP_INVITE:
        reply->expires_ms = result->invite.expires_ms;
        if (result->invite.secret.size)
            memcpy(reply->invite, result->invite.secret.data, result->invite.secret.size);
        break;
    }
}

static void net_replied(struct net *net, const struct effect *effect)
{
    const struct result *result = effect->reply.result;
    struct net_reply *reply = &net->reply;

    *reply = (struct net_reply){.ticket = effect->reply.ticket,
                                .status = result->status,
                                .outcome = result->outcome,
                                .is_created = result->is_created,
                                .is_repeat = result->is_repeat,
                                .is_nslock = result->is_nslock,
                                .lacks_cell = result->lacks_cell,
                                .is_truncated = result->has_more_elements,
                                .is_true = result->is_true,
                                .types = result->types,
                                .number = result->number,
                                .acks = result->acks,
                                .required = result->required,
                                .etag = result->etag,
                                .revision = result->revision,
                                .lock = result->kind == OP_NSLOCK ? result->lock : 0,
                                .quota = result->quota,
                                .quota_used = result->quota_used,
                                .expires_ms = result->value_count ? result->values[0].expires_ms
                                                                  : result->expires_ms,
                                .values = result->value_count,
                                .route_count = result->route_count,
                                .context_size = result->context.size,
                                .session_size = result->session.size};
    reply->elements = result->element_count;
    for (uint32_t i = 0; i < result->element_count && i < 64; i++) {
        struct slice path = result->elements[i].path;

        reply->path_sizes[i] = path.size;
        memcpy(reply->paths[i], path.data, path.size < 31 ? path.size : 31);
        reply->numbers[i] = result->elements[i].number;
    }
    for (uint8_t i = 0; i < result->route_count; i++)
        reply->route[i] = (reply->hops[i] = result->route[i]).roles;
    for (uint32_t i = 0; i < result->value_count && i < NET_VALUES; i++) {
        net_body_shown(reply->bodies[i], result->values[i].body);
        reply->etags[i] = result->values[i].etag;
    }
    net_family_shown(reply, result);
    if (result->value_count)
        reply->modified_ms = result->values[0].modified_ms;
    if (result->session.size)
        memcpy(reply->session, result->session.data, result->session.size);
    net_pack(net, result);
    net_reply_shared(reply, result);
    if (result->context.size)
        memcpy(reply->context, result->context.data, result->context.size);
    net->answered[reply->ticket % NET_ANSWERS] = reply->status == STATUS_OK ? net->now : 0;
    if (reply->ticket == net->kept.ticket)
        net->kept = *reply;
}

static void net_effect_reply(struct net *net, struct net_peer *peer, const struct effect *effect)
{
    peer->replies++;
    peer->status = effect->reply.result->status;
    if (effect->reply.result->kind == OP_WATCH)
        net_replied_event(net, effect);
    if (effect->reply.result->kind == OP_PUBLISH && effect->reply.result->publish.heard) {
        net_replied_heard(net, effect);
        return;
    }
    /* News for a watcher may come behind the answer that somebody waits for. */
    if (effect->reply.result->kind != OP_WATCH || !effect->reply.result->is_more)
        net_replied(net, effect);
}

static void net_send(struct net *net, int at, unsigned side, struct slice bytes)
{
    struct net_item *item = net_push(net, NET_STREAM, net->links[at].peer[side], bytes);
    struct net_wire *wire = &net->links[at].wires[side];

    item->link = net->links[at].link[side];
    if (net->bytes_per_ms == 0)
        return;
    wire->busy_until = (wire->busy_until > net->now ? wire->busy_until : net->now) +
                       INSTANT_MS(bytes.size) / net->bytes_per_ms;
    item->wire = wire;
    item->position = wire->sent++;
    item->arrives = wire->busy_until;
}

void net_effect(struct net *net, struct net_peer *peer, const struct effect *effect)
{
    unsigned to, other;
    int at;

    switch (effect->kind) {
    case EFFECT_DATAGRAM:
        to = net_at(net, &effect->datagram.to);
        if (to < net->count && net->peers[to].node && !net->cut[peer->index][to])
            net_push(net, NET_DATAGRAM, to, effect->datagram.bytes)->from = peer->index;
        break;
    case EFFECT_CONNECT:
        net_connect(net, peer, effect);
        break;
    case EFFECT_CLOSE:
        net_close(net, peer->index, effect->link.link);
        break;
    case EFFECT_STREAM:
        at = net_other(net, peer->index, effect->stream.link, &other);
        if (at >= 0 && !net->cut[peer->index][net->links[at].peer[other]])
            net_send(net, at, other, effect->stream.bytes);
        break;
    case EFFECT_WRITE:
        net_write(net, peer, effect);
        break;
    case EFFECT_READ:
        net_read(net, peer, effect);
        break;
    case EFFECT_REPLY:
        net_effect_reply(net, peer, effect);
        break;
    case EFFECT_RESOLVE:
        net_push(net, NET_SEEDS, peer->index, SLICE_NONE);
        break;
    case EFFECT_KEYRING:
        net_push(net, NET_KEYRING, peer->index,
                 slice_of(effect->keyring.ring, sizeof(*effect->keyring.ring)));
        break;
    case EFFECT_COUNT:
        net_push(net, NET_COUNTED, peer->index, slice_of(&effect->count, sizeof(effect->count)));
        break;
    case EFFECT_SPENT:
        if (effect->spent.name == ROUTE_CACHE_ALL) {
            peer->cache_flushes++;
            break;
        }
        net->spent = effect->spent;
        net->spent_count++;
        break;
    case EFFECT_CHECK:
        peer->looks++;
        net_push(net, NET_CHECKED, peer->index, effect->check.target)->ticket =
            effect->check.number;
        break;
    case EFFECT_WORK:
        net_push(net, NET_WORK, peer->index, SLICE_NONE)->work = effect->work;
        break;
    case EFFECT_REOPEN:
        peer->reopens++;
        break;
    case EFFECT_STOP:
        peer->stops++;
        peer->stopped = effect->stop.reason;
        break;
    }
}

void net_step(struct net *net, struct net_peer *peer, struct event *event)
{
    event->now = net->now - peer->frozen_us;
    event->wall_ms = NET_WALL_MS + event->now / 1000u + net->wall_ahead_ms[peer->index];
    node_step(peer->node, event, &net->fx);
    node_flush(peer->node, &net->fx);
    for (uint32_t i = 0; i < net->fx.count; i++)
        net_effect(net, peer, &net->fx.items[i]);
    effects_reset(&net->fx);
}

/* --- what comes back */

static void net_stored(struct net *net, struct net_peer *peer, const struct net_item *item)
{
    struct store memory = store_memory_ports(peer->memory);
    struct event stored = {.kind = EVENT_STORED, .stored = {item->ticket, peer->commit}};

    peer->held_until = net->now + INSTANT_MS(peer->sync_ms);
    if (((peer->is_full || peer->refusals < peer->full_until) &&
         store_reserve_of(item->rows, item->count) == STORE_RESERVE_NONE) ||
        (peer->refusals > item->refusals && store_is_dependent(item->rows, item->count)))
        stored.stored.status = STATUS_NO_SPACE;
    peer->refusals += stored.stored.status == STATUS_NO_SPACE;
    if (stored.stored.status == STATUS_OK)
        stored.stored.status = memory.apply(memory.context, item->rows, item->count);
    net_step(net, peer, &stored);
}

bool net_visit(void *context, const struct store_row *row)
{
    struct net_page *page = context;
    struct store_row *found = &page->rows[page->count];

    *found = *row;
    memcpy(page->keys[page->count], row->key.data, row->key.size);
    found->key.data = page->keys[page->count];
    page->count++;
    return true;
}

static void net_loaded(struct net *net, struct net_peer *peer, const struct net_item *item)
{
    struct store memory = store_memory_ports(peer->memory);
    struct net_page *page = calloc(1, sizeof(*page));
    struct event loaded = {.kind = EVENT_LOADED};
    struct store_pin pin = {0};

    loaded.loaded.read = item->ticket;
    loaded.loaded.rows = page->rows;
    if (item->is_point) {
        loaded.loaded.status =
            memory.get(memory.context, item->range.family, item->range.from, &pin);
        if (loaded.loaded.status == STATUS_OK)
            page->rows[page->count++] = (struct store_row){
                .family = item->range.family, .key = item->range.from, .value = pin.value};
    } else if (peer->scan_error != STATUS_OK) {
        loaded.loaded.status = peer->scan_error;
        peer->scan_error = STATUS_OK;
    } else {
        loaded.loaded.status = store_index_scan(&memory, &item->range, net_visit, page);
    }
    loaded.loaded.count = page->count;
    net->rows_read += page->count;
    net_step(net, peer, &loaded);
    if (pin.handle)
        memory.release(memory.context, &pin);
    free(page);
}

static void net_seeds(struct net *net, struct net_peer *peer)
{
    struct address addresses[NET_PEERS];
    struct event seeds = {.kind = EVENT_SEEDS, .seeds = {.addresses = addresses}};

    for (const char *digit = peer->seeds; *digit; digit++)
        addresses[seeds.seeds.count++] = net_address_of(net, (unsigned)(*digit - '0'));
    net_step(net, peer, &seeds);
}

static void net_keyring(struct net *net, struct net_peer *peer, const struct net_item *item)
{
    struct event event = {.kind = EVENT_KEYRING};
    struct seal_keyring ring;

    memcpy(&ring, item->bytes, sizeof(ring));
    event.keyring.stamp = ring.stamp;
    event.keyring.by = ring.by;
    event.keyring.status = peer->key_write;
    if (peer->key_write == STATUS_OK)
        peer->keyring = ring;
    net_step(net, peer, &event);
}

/* What a peer finds that looks at an application, or counts its own requests there. */
static void net_checked(struct net *net, struct net_peer *peer, const struct net_item *item)
{
    struct event event = {.kind = item->kind == NET_COUNTED ? EVENT_COUNTED : EVENT_CHECKED};

    if (item->kind == NET_COUNTED) {
        memcpy(&event.counted, item->bytes, item->size); /* begins like the effect */
        event.counted.requests = peer->requests;
    } else {
        event.checked.number = item->ticket;
        event.checked.health = (uint8_t)(2 - peer->finds);
        event.checked.output = slice_of(item->bytes, item->size);
    }
    net_step(net, peer, &event);
}

static void net_happen(struct net *net, const struct net_item *item)
{
    struct net_peer *peer = &net->peers[item->peer];
    struct event event = {.kind = EVENT_DATAGRAM};
    unsigned other;
    int at;

    switch (item->kind) {
    case NET_DATAGRAM:
        event.datagram.from = net_address_of(net, item->from);
        event.datagram.bytes = slice_of(item->bytes, item->size);
        net_step(net, peer, &event);
        break;
    case NET_UP:
    case NET_STREAM:
        if (net_other(net, item->peer, item->link, &other) < 0)
            break;
        event.kind = item->kind == NET_UP ? EVENT_LINK_UP : EVENT_STREAM;
        if (item->kind == NET_UP) {
            event.link.link = item->link;
        } else {
            event.stream.link = item->link;
            event.stream.bytes = slice_of(item->bytes, item->size);
        }
        net_step(net, peer, &event);
        break;
    case NET_DOWN:
        at = net_other(net, item->peer, item->link, &other);
        if (at >= 0)
            net->links[at].is_open[!other] = false;
        event.kind = EVENT_LINK_DOWN;
        event.link.link = item->link;
        event.link.reason = item->is_refused ? STATUS_REFUSED : STATUS_CLOSED;
        net_step(net, peer, &event);
        break;
    case NET_STORED:
        net_stored(net, peer, item);
        break;
    case NET_LOADED:
        net_loaded(net, peer, item);
        break;
    case NET_SEEDS:
        net_seeds(net, peer);
        break;
    case NET_KEYRING:
        net_keyring(net, peer, item);
        break;
    case NET_WORK:
        item->work->run(item->work, (struct store[]){store_memory_ports(peer->memory)});
        net_step(net, peer, &(struct event){.kind = EVENT_WORKED, .work = item->work});
        break;
    case NET_CHECKED:
    case NET_COUNTED:
        net_checked(net, peer, item);
        break;
    }
}

/* Tells whether something older waits for a peer that has just woken: bytes stay in order. */
static bool net_is_early(const struct net *net, const struct net_item *item)
{
    if (net->peers[item->peer].sleeps_until + INSTANT_MS(20) <= net->now)
        return false;
    for (uint32_t i = net->first; i != net->last; i++)
        if (net->items[i % NET_ITEMS]->peer == item->peer &&
            net->items[i % NET_ITEMS]->number < item->number)
            return true;
    return false;
}

/* Returns whether a commit must wait for the disk. Commits finish in order, as in a real store. */
static bool net_is_disk_busy(const struct net *net, const struct net_item *item)
{
    const struct net_peer *peer = &net->peers[item->peer];

    if (peer->is_held || peer->held_until > net->now)
        return true;
    for (uint32_t i = net->first; peer->sync_ms > 0 && i != net->last; i++) {
        const struct net_item *other = net->items[i % NET_ITEMS];

        if (other->kind == NET_STORED && other->peer == item->peer && other->number < item->number)
            return true;
    }
    return false;
}

bool net_turn(struct net *net)
{
    struct net_item *item = net->items[net->first % NET_ITEMS];
    const struct net_peer *peer;

    if (net->first == net->last || item->due > net->now)
        return false;
    peer = &net->peers[item->peer];
    net->first++;
    if (peer->sleeps_until <= net->now && net_is_early(net, item)) {
        net->items[net->last++ % NET_ITEMS] = item;
        return true;
    }
    if (peer->sleeps_until > net->now ||
        (item->kind == NET_STORED && net_is_disk_busy(net, item)) ||
        (item->wire && (item->arrives > net->now || item->position != item->wire->delivered))) {
        item->due = net->now + INSTANT_MS(1);
        net->items[net->last++ % NET_ITEMS] = item;
        return true;
    }
    if (item->wire)
        item->wire->delivered++;
    if (peer->node && peer->life == item->life)
        net_happen(net, item);
    net_item_free(item);
    return true;
}
