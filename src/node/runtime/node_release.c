/* node_release.c: reports peers that run another release (docs/how-to/upgrade.md).
 *
 * The `seal` module refuses their streams and datagrams before the handshake, so both sides treat
 * each other as in a network partition. Only the sender's address is known, and it is not
 * authenticated. It therefore affects a warning and delays automatic removal, but nothing else. */
#include "node_core_impl.h"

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

struct label node_release_refused(const struct node *node)
{
    const struct node_release *release = &node->state.net->release;

    return node->now < release->warn_until ? release->name : (struct label){0};
}
