/* node_peer.c: what the node keeps per peer beside the rooms: its link, its block, when to talk to
 * it next. */
#include "node_core_impl.h"
#include "field.h"

static struct node_peer *peer_find(struct node *node, uint64_t id8)
{
    struct node_peer **near = &node->state.net->near[id8 % NODE_NEAR], *peer = *near;

    if (peer && peer->id8 == id8)
        return peer;
    peer = map_get(&node->state.net->peer_by_id, slice_of(&id8, sizeof(id8)));
    ensure(!peer || peer->id8 == id8);
    if (peer)
        *near = peer;
    return peer;
}

struct node_peer *node_peer(struct node *node, uint64_t id8)
{
    struct slice key = slice_of(&id8, sizeof(id8));
    struct node_peer *peer = peer_find(node, id8);

    if (peer || id8 == 0 || id8 == node->self)
        return peer;
    peer = pool_take(&node->peers);
    if (!peer)
        return NULL;
    peer->id8 = id8;
    if (map_put(&node->state.net->peer_by_id, key, peer) != STATUS_OK) {
        pool_give(&node->peers, peer);
        return NULL;
    }
    list_push_back(&node->peer_list, &peer->in_peers);
    return peer;
}

void node_peer_heard(struct node *node, uint64_t id8)
{
    struct node_peer *peer = peer_find(node, id8);

    if (peer)
        peer->heard_at = node->now;
}

bool node_peer_is_silent(struct node *node, uint64_t id8)
{
    const struct node_peer *peer = node_peer(node, id8);

    return peer && peer->missed_at > peer->heard_at;
}

bool node_peer_is_full(struct node *node, uint64_t id8)
{
    const struct swim_view *view;

    if (id8 == node->self)
        return node->is_full;
    view = swim_find(node->swim, id8);
    return view && view->rank == RANK_ALIVE && (view->record->flags & SELF_FULL);
}

bool node_peer_address(struct node *node, uint64_t id8, struct address *address)
{
    const struct swim_view *view = swim_find(node->swim, id8);
    const struct node_peer *peer = node_peer(node, id8);

    ensure(view || peer);
    *address = view ? view->address : peer->address;
    return address->family != 0;
}

bool node_peer_is_reachable(struct node *node, uint64_t id8)
{
    const struct swim_view *view = swim_find(node->swim, id8);

    return view && (view->rank == RANK_ALIVE || view->rank == RANK_SUSPECT) &&
           !node_is_blocked(node, id8);
}

bool node_peer_is_up(struct node *node, uint64_t id8)
{
    return id8 == node->self || node_peer_is_reachable(node, id8);
}

uint64_t node_any_down(struct node *node)
{
    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if (record->state != PLACE_OUT && record->state != PLACE_GONE &&
            !node_peer_is_up(node, id8))
            return id8;
    }
    return 0;
}

bool node_has_majority(struct node *node, bool (*counts)(struct node *node, uint64_t id8))
{
    uint32_t listed = 0, counted = 0;

    ensure(node->place);
    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if (record->state == PLACE_OUT)
            continue;
        listed++;
        counted += id8 == node->self || counts(node, id8);
    }
    return 2 * counted > listed;
}

instant node_in_touch_since(const struct node *node)
{
    return node->woke > node->majority_since ? node->woke : node->majority_since;
}

bool node_owner_is_up(struct node *node, const struct place_record *record)
{
    uint64_t id8 = id_prefix(&record->id);

    return place_is_in_base(record->state) && node_peer_is_up(node, id8);
}

bool node_is_blocked(const struct node *node, uint64_t id8)
{
    for (uint32_t i = 0; i < node->state.net->blocked_count; i++)
        if (node->state.net->blocked[i] == id8)
            return true;
    return node_is_expelled(node, id8);
}

void node_peer_lost(struct node *node, uint64_t id8, bool was_ready, link_id unsent)
{
    node_relay_lost(node, id8);
    balance_broken(node->balance, node->now, id8, !was_ready);
    quorum_peer_lost(node->quorum, node->now, id8);
    if (node->sync)
        sync_peer_lost(node->sync, id8);
    node_call_hooks(peer_lost, node, id8, unsent);
}

struct label node_peer_name(struct node *node, uint64_t id8)
{
    if (id8 == node->self)
        return node->config.name;

    const struct swim_view *view = swim_find(node->swim, id8);

    if (view)
        return view->record->name;

    uint8_t id[8];
    char text[8]; /* a stranger goes by the prefix of its id */

    bytes_store_u64(id, id8);
    field_put_hex(id, sizeof(text) / 2, text);
    return label_make(slice_of(text, sizeof(text)));
}

uint64_t node_peer_named(struct node *node, struct slice text)
{
    const struct swim_view *named = NULL;
    uint64_t by_id = 0;

    swim_each (view, node->swim) {
        struct label name = node_peer_name(node, id_prefix(&view->id));
        char prefix[2 * sizeof(uint64_t)];

        /* A replaced peer stays in the member list for a while, under the same name. */
        if (slice_equal(text, slice_of(name.text, name.size)) &&
            (!named || view->rank < named->rank))
            named = view;
        field_put_hex(view->id.bytes, sizeof(prefix) / 2, prefix);
        if (!by_id && text.size >= 4 && slice_has_prefix(slice_of(prefix, sizeof(prefix)), text))
            by_id = id_prefix(&view->id);
    }
    return named ? id_prefix(&named->id) : by_id;
}

enum status node_block(struct node *node, struct slice names)
{
    uint64_t blocked[NODE_BLOCKED_MAX];
    uint32_t count = 0;
    size_t from = 0;

    for (size_t i = 0; names.size > 0 && i <= names.size; i++) {
        if (i < names.size && names.data[i] != ',')
            continue;

        uint64_t id8 = node_peer_named(node, slice_of(names.data + from, i - from));

        from = i + 1;
        if (!id8)
            return STATUS_MISSING;
        if (id8 != node->self && count < NODE_BLOCKED_MAX)
            blocked[count++] = id8;
    }
    node->state.net->blocked_count = count;
    for (uint32_t i = 0; i < count; i++) {
        struct node_peer *peer = node_peer(node, blocked[i]);

        node->state.net->blocked[i] = blocked[i];
        if (peer && peer->link)
            node_link_close(node, peer->link, STATUS_CLOSED);
    }
    return STATUS_OK;
}

int node_rank(const struct node *node, uint64_t id8)
{
    const struct swim_view *view = swim_find(node->swim, id8);

    return view ? (int)view->rank : -1;
}

enum member_rank node_rank_told(const struct node *node, const struct swim_view *view)
{
    const struct place_record *record =
        node->place ? place_find(node->place, id_prefix(&view->id)) : NULL;
    bool is_owner = record && record->state != PLACE_OUT && record->state != PLACE_GONE;

    return view->rank == RANK_DEAD && node->place && !is_owner ? RANK_LEFT : view->rank;
}

#define DRAINING_US INSTANT_S(5)

void node_peer_note_draining(struct node *node, uint64_t id8, bool is_draining)
{
    struct node_peer *peer = node_peer(node, id8);

    /* A peer that is avoided may send no further reply, so the state expires. */
    if (peer)
        peer->draining_until = is_draining ? node->now + DRAINING_US : 0;
}

void node_peer_note_load(struct node *node, uint64_t id8, uint32_t load)
{
    node_peer_note_draining(node, id8, load == balance_load_pack(UINT16_MAX, 0));
}

bool node_peer_is_draining(struct node *node, uint64_t id8)
{
    const struct node_peer *peer = node_peer(node, id8);

    return id8 == node->self ? node->is_draining : peer && node->now < peer->draining_until;
}

uint32_t node_load(struct node *node)
{
    /* Who is draining tells that it is busy: others choose somebody else. */
    return balance_load_pack(node->is_draining ? UINT16_MAX : node_tasks_active(node), 0);
}

void node_peer_remove(struct node *node, struct node_peer *peer)
{
    if (node->state.net->near[peer->id8 % NODE_NEAR] == peer)
        node->state.net->near[peer->id8 % NODE_NEAR] = NULL;
    (void)map_remove(&node->state.net->peer_by_id, slice_of(&peer->id8, sizeof(peer->id8)));
    list_remove(&peer->in_peers);
    pool_give(&node->peers, peer);
}

struct node_peer *node_peer_find(const struct node *node, uint64_t id8)
{
    return map_get(&node->state.net->peer_by_id, slice_of(&id8, sizeof(id8)));
}

uint32_t node_blocked_count(const struct node *node)
{
    return node->state.net->blocked_count;
}

/* --- Peers of another release (docs/how-to/upgrade.md). The `seal` module refuses them before the
 * handshake, so both sides behave as in a network partition. Only the sender's address is known,
 * and it is not authenticated. It causes a warning and delays automatic removal, but no more. */

#define RELEASE_WARN_US INSTANT_S(45)   /* longer than the time between two attempts to join */
#define RELEASE_QUIET_US INSTANT_S(300) /* between two log lines */
#define RELEASE_KEEP_US INSTANT_S(900)  /* a large cluster probes each dead member rarely */

static bool release_is_same_host(const struct address *a, const struct address *b)
{
    struct address with_port = *a;

    with_port.port = b->port;
    return address_equal(&with_port, b);
}

/* Returns the member at an address. An inbound connection has an arbitrary port, so a member on
 * that host that is not alive matches too. */
static const struct swim_view *release_member(const struct node *node, const struct address *from)
{
    const struct swim_view *found = NULL;

    swim_each (view, node->swim) {
        if (address_equal(&view->address, from))
            return view;
        if (view->rank != RANK_ALIVE && view->rank != RANK_LEFT &&
            release_is_same_host(&view->address, from))
            found = view;
    }
    return found;
}

void node_release_refuse(struct node *node, const struct address *from)
{
    struct node_release *release = &node->state.net->release;
    const struct swim_view *view;
    struct node_peer *peer;
    char text[ADDRESS_TEXT_MAX];

    if (from->family == 0)
        return; /* a relayed link */
    view = release_member(node, from);
    peer = view ? node_peer(node, id_prefix(&view->id)) : NULL;
    if (peer)
        peer->refused_until = node->now + RELEASE_KEEP_US;
    release->from = *from;
    release->name = view ? view->record->name : label_make(slice_text(address_format(from, text)));
    release->warn_until = node->now + RELEASE_WARN_US;
    if (node->now < release->quiet_until)
        return;
    release->quiet_until = node->now + RELEASE_QUIET_US;
    node_trace(node, TRACE_OTHER_RELEASE, 0, 0, 0);
}

void node_release_accept(struct node *node, struct node_peer *peer, const struct address *from)
{
    if (peer->refused_until > 0 || release_is_same_host(from, &node->state.net->release.from))
        node->state.net->release.warn_until = 0;
    peer->refused_until = 0;
}

bool node_release_differs(const struct node *node, uint64_t id8)
{
    const struct node_peer *peer = node_peer_find(node, id8);

    return peer && node->now < peer->refused_until;
}

static struct label release_refused(const struct node *node)
{
    const struct node_release *release = &node->state.net->release;

    return node->now < release->warn_until ? release->name : (struct label){0};
}

void node_peers_show(struct node *node, struct result_cluster *status)
{
    status->blocked = node->state.net->blocked_count;
    status->other_release = release_refused(node);
}
