/* node_canvas.c: the picture of the mesh, put together from what each peer says (node_picture.c).
 * Peers are in the order of their ids, and everything else names them by their place in it. Who has
 * left, or was given up, is not in the picture, and what others say of it neither. */
#include <stdlib.h>

#include "bisect.h"
#include "node_admin_impl.h"

#define CELLS_MAX 1200u  /* samples of all peers in one answer: some 25 KB of JSON */
#define SETTLED_MS 2000u /* by then every peer has ended a sample */

/* The picture while it is being put together; its parts lie in the arena. */
struct canvas {
    struct node *node;
    struct mesh_peer *peers;
    struct mesh_doubt *doubts, *views;
    struct mesh_flow *flows, *moves;
    struct result_key *hot, *conflicts;
    struct result_mesh *mesh;
    uint64_t since, last; /* samples behind the first, up to the second */
    uint32_t by;          /* whose words are read */
};

static uint32_t canvas_place(const struct canvas *canvas, uint64_t id8)
{
    uint32_t count = canvas->mesh->peer_count, at;

    BISECT(at, count, id_prefix(&canvas->peers[at].id) < id8);
    return at < count && id_prefix(&canvas->peers[at].id) == id8 ? at : MESH_NONE;
}

static void canvas_peers(struct canvas *canvas)
{
    struct node *node = canvas->node;

    canvas->peers = effects_alloc(node->fx, swim_count(node->swim) * sizeof(struct mesh_peer) + 1);
    swim_each (view, node->swim) {
        enum member_rank rank = node_rank_told(node, view);

        if (rank != RANK_LEFT)
            canvas->peers[canvas->mesh->peer_count++] =
                (struct mesh_peer){.id = view->id,
                                   .name = node_peer_name(node, id_prefix(&view->id)),
                                   .zone = view->record->zone,
                                   .rank = rank};
    }
}

static struct mesh_sample canvas_rates(struct reader *in)
{
    struct mesh_sample rates = {.reads = read_u32(in)};

    rates.writes = read_u32(in);
    rates.errors = read_u32(in);
    rates.median_us = read_u32(in);
    rates.slow_us = read_u32(in);
    return rates;
}

static void canvas_members(struct canvas *canvas, struct reader *in)
{
    uint32_t count = canvas->mesh->peer_count;
    uint32_t *rtt = effects_alloc(canvas->node->fx, count * sizeof(*rtt) + 1);

    for (uint32_t left = read_u16(in); left > 0 && !in->is_bad; left--) {
        uint32_t of = canvas_place(canvas, read_u64(in));
        uint8_t rank = read_u8(in);
        uint32_t rtt_us = read_u32(in), accuser = canvas_place(canvas, read_u64(in));

        if (of == MESH_NONE)
            continue;
        rtt[of] = rtt_us;
        if (rank != RANK_ALIVE)
            canvas->doubts[canvas->mesh->doubt_count++] =
                (struct mesh_doubt){.by = canvas->by,
                                    .of = of,
                                    .accuser = accuser,
                                    .rank = rank > RANK_LEFT ? RANK_DEAD : (enum member_rank)rank};
    }
    canvas->peers[canvas->by].rtt_us = rtt;
}

static void canvas_flows(struct canvas *canvas, struct reader *in)
{
    for (uint32_t left = read_u16(in); left > 0 && !in->is_bad; left--) {
        struct mesh_flow flow = {.from = canvas_place(canvas, read_u64(in)), .to = canvas->by};

        flow.reads = read_u32(in);
        flow.writes = read_u32(in);
        flow.moved = read_u32(in);
        flow.mended = read_u32(in);
        if (flow.from != MESH_NONE && flow.reads + flow.writes + flow.moved + flow.mended > 0)
            canvas->flows[canvas->mesh->flow_count++] = flow;
    }
}

/* Keys that several peers name are one: of those asked for the rates add up, of those with several
 * values the first to see it counts. */
static uint32_t canvas_keys(struct reader *in, struct result_key *keys, uint32_t count, bool is_hot)
{
    for (uint32_t left = read_u8(in); left > 0 && !in->is_bad; left--) {
        struct slice ns = read_slice(in, read_u8(in)), key = read_slice(in, read_u16(in));
        uint64_t value = read_u64(in);
        uint32_t at = 0;

        while (at < count && !(slice_equal(keys[at].key, key) && slice_equal(keys[at].ns, ns)))
            at++;
        if (at == count)
            keys[count++] = (struct result_key){.ns = ns, .key = key, .since_ms = value};
        keys[at].rate += is_hot ? value : 0;
        if (value < keys[at].since_ms)
            keys[at].since_ms = value;
    }
    return count;
}

/* --- the past */

static void canvas_samples(struct canvas *canvas, struct reader *in)
{
    struct result_mesh *mesh = canvas->mesh;
    struct mesh_sample *samples =
        effects_alloc(canvas->node->fx, (mesh->sample_count + 1) * sizeof(*samples));

    for (uint32_t left = read_u16(in); left > 0 && !in->is_bad; left--) {
        uint64_t number = read_u64(in);
        struct mesh_sample sample = canvas_rates(in);

        sample.number = number;
        if (number >= mesh->from && number - mesh->from < mesh->sample_count)
            samples[number - mesh->from] = sample;
    }
    canvas->peers[canvas->by].samples = samples;
}

static void canvas_notes(struct canvas *canvas, struct reader *in)
{
    struct result_mesh *mesh = canvas->mesh;

    while (reader_left(in) >= PICTURE_NOTE) {
        uint64_t number = read_u64(in);
        uint32_t peer = canvas_place(canvas, read_u64(in));
        bool is_view = read_u8(in) != 0;
        enum member_rank rank = (enum member_rank)(read_u8(in) & 3);
        uint32_t accuser = canvas_place(canvas, read_u64(in)), moved = read_u32(in);
        uint32_t mended = read_u32(in);

        if (peer == MESH_NONE || number < mesh->from || number - mesh->from >= mesh->sample_count)
            continue;
        if (is_view)
            canvas->views[mesh->view_count++] = (struct mesh_doubt){
                .sample = number, .by = canvas->by, .of = peer, .accuser = accuser, .rank = rank};
        else
            canvas->moves[mesh->move_count++] = (struct mesh_flow){
                .sample = number, .from = peer, .to = canvas->by, .moved = moved, .mended = mended};
    }
}

static void canvas_usage(struct mesh_usage *usage, struct reader *in)
{
    usage->cpu = read_u32(in);
    usage->memory = read_u64(in);
    usage->disk_free = read_u64(in);
    usage->disk_size = read_u64(in);
}

/* --- all of it */

/* What a peer says of now; the reader stays where the past begins. */
static void canvas_now(struct canvas *canvas, struct reader *in)
{
    struct mesh_peer *peer = &canvas->peers[canvas->by];
    struct result_mesh *mesh = canvas->mesh;

    peer->is_answered = true;
    peer->keys = read_u64(in);
    peer->bytes = read_u64(in);
    peer->conflicts = read_u64(in);
    peer->rates = canvas_rates(in);
    canvas_members(canvas, in);
    canvas_flows(canvas, in);
    mesh->hot_count = canvas_keys(in, canvas->hot, mesh->hot_count, true);
    mesh->conflict_count = canvas_keys(in, canvas->conflicts, mesh->conflict_count, false);
    mesh->conflicts += peer->conflicts;
}

/* Which samples are shown: as many as there is room for, from the first that somebody has. */
static void canvas_window(struct canvas *canvas, uint64_t first)
{
    struct result_mesh *mesh = canvas->mesh;
    uint64_t room = CELLS_MAX / mesh->peer_count + 1;

    mesh->from = canvas->since + 1;
    if (first > canvas->last)
        return;
    mesh->from = first;
    mesh->is_more = canvas->last - first >= room;
    mesh->sample_count = (uint32_t)(mesh->is_more ? room : canvas->last - first + 1);
}

static int canvas_flow_order(const void *a, const void *b)
{
    const struct mesh_flow *left = a, *right = b;
    uint64_t x = left->reads + left->writes + left->moved + left->mended;
    uint64_t y = right->reads + right->writes + right->moved + right->mended;

    return (x < y) - (x > y);
}

static int canvas_hot_order(const void *a, const void *b)
{
    const struct result_key *left = a, *right = b;

    return (left->rate < right->rate) - (left->rate > right->rate);
}

static void canvas_order(struct canvas *canvas)
{
    struct result_mesh *mesh = canvas->mesh;

    qsort(canvas->flows, mesh->flow_count, sizeof(*canvas->flows), canvas_flow_order);
    qsort(canvas->moves, mesh->move_count, sizeof(*canvas->moves), canvas_flow_order);
    qsort(canvas->hot, mesh->hot_count, sizeof(*canvas->hot), canvas_hot_order);
    mesh->flow_count = mesh->flow_count < MESH_FLOWS_MAX ? mesh->flow_count : MESH_FLOWS_MAX;
    mesh->move_count = mesh->move_count < MESH_MOVES_MAX ? mesh->move_count : MESH_MOVES_MAX;
    mesh->view_count = mesh->view_count < MESH_MOVES_MAX ? mesh->view_count : MESH_MOVES_MAX;
    mesh->hot_count = mesh->hot_count < MESH_HOT_MAX ? mesh->hot_count : MESH_HOT_MAX;
    mesh->conflict_count =
        mesh->conflict_count < MESH_CONFLICTS_MAX ? mesh->conflict_count : MESH_CONFLICTS_MAX;
    mesh->peers = canvas->peers;
    mesh->doubts = canvas->doubts;
    mesh->flows = canvas->flows;
    mesh->views = canvas->views;
    mesh->moves = canvas->moves;
    mesh->hot = canvas->hot;
    mesh->conflict = canvas->conflicts;
}

/* There is room for all that was told. */
static void canvas_room(struct canvas *canvas, size_t told)
{
    struct effects *fx = canvas->node->fx;

    canvas->doubts = effects_alloc(fx, (told / PICTURE_MEMBER + 1) * sizeof(*canvas->doubts));
    canvas->flows = effects_alloc(fx, (told / PICTURE_FLOW + 1) * sizeof(*canvas->flows));
    canvas->hot = effects_alloc(fx, (told / PICTURE_KEY + 1) * sizeof(*canvas->hot));
    canvas->conflicts = effects_alloc(fx, (told / PICTURE_KEY + 1) * sizeof(*canvas->conflicts));
    canvas->views = effects_alloc(fx, (told / PICTURE_NOTE + 1) * sizeof(*canvas->views));
    canvas->moves = effects_alloc(fx, (told / PICTURE_NOTE + 1) * sizeof(*canvas->moves));
}

/* The number of the first sample in what was told of the past. */
static uint64_t canvas_first(struct reader past)
{
    return read_u16(&past) > 0 ? read_u64(&past) : UINT64_MAX;
}

void node_picture_ask(struct node *node, const struct op *op, struct message_mesh *ask)
{
    ask->since = op->mesh.since;
    ask->count = op->mesh.with_history ? CELLS_MAX / swim_count(node->swim) + 1 : 0;
}

void node_picture_show(struct node *node, const struct node_task *task, struct result *result)
{
    struct result_mesh *mesh = effects_alloc(node->fx, sizeof(*mesh));
    struct canvas canvas = {.node = node,
                            .mesh = mesh,
                            .since = task->op.mesh.since,
                            .last =
                                node_wall_ago(node, SETTLED_MS + MESH_SAMPLE_MS) / MESH_SAMPLE_MS};
    struct reader all = node_broadcast_replies(node, task), in, *pasts;
    uint64_t peer, first = UINT64_MAX;

    canvas_peers(&canvas);
    canvas_room(&canvas, reader_left(&all));
    pasts = effects_alloc(node->fx, mesh->peer_count * sizeof(*pasts) + 1);
    while (node_broadcast_next(&all, &peer, &in)) {
        canvas.by = canvas_place(&canvas, peer);
        if (canvas.by == MESH_NONE)
            continue;
        canvas_now(&canvas, &in);
        pasts[canvas.by] = in;
        first = canvas_first(in) < first ? canvas_first(in) : first;
    }
    canvas_window(&canvas, first);
    for (canvas.by = 0; canvas.by < mesh->peer_count; canvas.by++) {
        if (!canvas.peers[canvas.by].is_answered)
            continue;
        canvas_samples(&canvas, &pasts[canvas.by]);
        canvas_notes(&canvas, &pasts[canvas.by]);
        canvas_usage(&canvas.peers[canvas.by].usage, &pasts[canvas.by]);
    }
    mesh->wall_ms = node->wall_ms;
    mesh->has_past = task->op.mesh.with_history;
    mesh->conflicts =
        node_spaces_once(node, mesh->conflicts, node->place ? place_replicas(node->place, 0) : 0);
    if (mesh->conflicts < mesh->conflict_count)
        mesh->conflicts = mesh->conflict_count;
    canvas_order(&canvas);
    result->mesh = mesh;
}
