/* edge_mesh.c: GET /v1/mesh: what all peers see and do, for whoever draws it
 * (docs/reference/mesh.md). Peers go by their places in the list of peers. */
#include <stddef.h>

#include "edge_api_impl.h"

enum edge_verdict edge_mesh(struct edge_call *call)
{
    struct slice since;

    call->slot->is_verbose = edge_auth_is_admin(call); /* whoever may see all keys hears names */
    call->op->mesh.with_history = edge_query_get(call, "since", &since);
    if (call->op->mesh.with_history &&
        (since.size > 12 || !text_decimal(since, &call->op->mesh.since)))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "`since` must be a sample number or 0");
    return VERDICT_OP;
}

/* --- numbers */

static json_t *mesh_ms(uint32_t us)
{
    return us == MESH_NONE ? json_null() : edge_json_thousandths(us);
}

static json_t *mesh_place(uint32_t place)
{
    return place == MESH_NONE ? json_null() : json_integer(place);
}

/* --- now */

static json_t *mesh_peer(const struct mesh_peer *peer, uint32_t count)
{
    json_t *object = json_object(), *rtt;

    edge_json_put(object, "name", edge_json_label(&peer->name));
    edge_json_put(object, "id", edge_json_hex(peer->id.bytes, 8));
    edge_json_put(object, "zone", edge_json_label(&peer->zone));
    edge_json_put(object, "state", json_string(edge_rank_name(peer->rank)));
    edge_json_put(object, "answered", json_boolean(peer->is_answered));
    if (!peer->is_answered)
        return object;
    edge_json_put(object, "keys", edge_json_number(peer->keys));
    edge_json_put(object, "bytes", edge_json_number(peer->bytes));
    edge_json_put(object, "conflicts", edge_json_number(peer->conflicts));
    if (peer->usage.memory > 0) {
        edge_json_put(object, "cpu_percent", edge_json_thousandths(peer->usage.cpu * 100ull));
        edge_json_put(object, "memory_bytes", edge_json_number(peer->usage.memory));
    }
    if (peer->usage.disk_size > 0) {
        edge_json_put(object, "disk_free_bytes", edge_json_number(peer->usage.disk_free));
        edge_json_put(object, "disk_size_bytes", edge_json_number(peer->usage.disk_size));
    }
    edge_json_put(object, "reads", edge_json_thousandths(peer->rates.reads));
    edge_json_put(object, "writes", edge_json_thousandths(peer->rates.writes));
    edge_json_put(object, "errors", edge_json_thousandths(peer->rates.errors));
    edge_json_put(object, "p50_ms", mesh_ms(peer->rates.median_us));
    edge_json_put(object, "p99_ms", mesh_ms(peer->rates.slow_us));
    rtt = json_array();
    for (uint32_t i = 0; i < count; i++)
        edge_json_add(rtt, peer->rtt_us[i] ? edge_json_thousandths(peer->rtt_us[i]) : json_null());
    edge_json_put(object, "rtt_ms", rtt);
    return object;
}

static json_t *mesh_doubts(const struct result_mesh *mesh)
{
    json_t *doubts = json_array();

    array_each (const struct mesh_doubt, doubt, mesh->doubts, mesh->doubt_count)
        edge_json_add(doubts,
                      EDGE_JSON({"by", json_integer(doubt->by)}, {"of", json_integer(doubt->of)},
                                {"state", json_string(edge_rank_name(doubt->rank))},
                                {"accuser", mesh_place(doubt->accuser)}));
    return doubts;
}

static json_t *mesh_flows(const struct result_mesh *mesh)
{
    json_t *flows = json_array();

    array_each (const struct mesh_flow, flow, mesh->flows, mesh->flow_count)
        edge_json_add(flows,
                      EDGE_JSON({"from", json_integer(flow->from)}, {"to", json_integer(flow->to)},
                                {"reads", edge_json_thousandths(flow->reads)},
                                {"writes", edge_json_thousandths(flow->writes)},
                                {"moved", edge_json_number(flow->moved)},
                                {"repairs", edge_json_thousandths(flow->mended)}));
    return flows;
}

json_t *edge_found_keys(const struct result_key *keys, uint32_t count, bool is_hot)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++) {
        json_t *object = json_object();

        edge_json_put(object, "ns", edge_json_text(keys[i].ns));
        edge_json_key(object, keys[i].key);
        if (is_hot)
            edge_json_put(object, "rate", edge_json_number(keys[i].rate));
        else
            edge_json_put(object, "since", edge_json_time(keys[i].since_ms));
        edge_json_add(list, object);
    }
    return list;
}

/* --- the past */

/* One column of the samples of a peer; nothing in it: an empty list. */
static json_t *mesh_column(const struct result_mesh *mesh, const struct mesh_sample *samples,
                           size_t field)
{
    bool is_time = field >= offsetof(struct mesh_sample, median_us), is_any = false;
    json_t *list = json_array();

    for (uint32_t i = 0; i < mesh->sample_count; i++) {
        uint32_t value;

        memcpy(&value, (const uint8_t *)&samples[i] + field, sizeof(value));
        if (samples[i].number == 0)
            value = is_time ? MESH_NONE : 0;
        is_any |= value != (is_time ? MESH_NONE : 0);
        edge_json_add(list,
                      is_time ? mesh_ms(value)
                              : edge_json_thousandths((uint64_t)value * 1000000u / MESH_SAMPLE_MS));
    }
    if (!is_any)
        (void)json_array_clear(list);
    return list;
}

static json_t *mesh_samples(const struct result_mesh *mesh, const struct mesh_peer *peer)
{
    static const struct {
        const char *name;
        size_t field;
    } columns[] = {{"reads", offsetof(struct mesh_sample, reads)},
                   {"writes", offsetof(struct mesh_sample, writes)},
                   {"errors", offsetof(struct mesh_sample, errors)},
                   {"p50_ms", offsetof(struct mesh_sample, median_us)},
                   {"p99_ms", offsetof(struct mesh_sample, slow_us)}};
    json_t *object;

    if (!peer->samples)
        return json_null();
    object = json_object();
    for (unsigned i = 0; i < sizeof columns / sizeof columns[0]; i++)
        edge_json_put(object, columns[i].name, mesh_column(mesh, peer->samples, columns[i].field));
    return object;
}

static json_t *mesh_history(const struct result_mesh *mesh)
{
    json_t *peers = json_array(), *moves = json_array(), *views = json_array();

    for (uint32_t i = 0; i < mesh->peer_count; i++)
        edge_json_add(peers, mesh_samples(mesh, &mesh->peers[i]));
    array_each (const struct mesh_flow, move, mesh->moves, mesh->move_count)
        edge_json_add(moves,
                      json_pack("[I,i,i,I,I]", (json_int_t)move->sample, (int)move->from,
                                (int)move->to, (json_int_t)move->moved, (json_int_t)move->mended));
    array_each (const struct mesh_doubt, view, mesh->views, mesh->view_count)
        edge_json_add(views, json_pack("[I,i,i,s,o]", (json_int_t)view->sample, (int)view->by,
                                       (int)view->of, edge_rank_name(view->rank),
                                       mesh_place(view->accuser)));
    return EDGE_JSON({"from", edge_json_number(mesh->from)},
                     {"count", json_integer(mesh->sample_count)},
                     {"more", json_boolean(mesh->is_more)}, {"peers", peers}, {"flows", moves},
                     {"views", views});
}

void edge_mesh_reply(struct edge_answer *answer, const struct result *result)
{
    const struct result_mesh *mesh = result->mesh;
    bool is_named = answer->slot->is_verbose;
    json_t *body = json_object(), *peers = json_array();

    edge_json_put(body, "at", edge_json_time(mesh->wall_ms));
    if (result->is_one_cell)
        edge_json_put(body, "one_cell", json_true());
    edge_json_put(body, "sample", edge_json_number(mesh->wall_ms / MESH_SAMPLE_MS));
    edge_json_put(body, "sample_s", json_integer(MESH_SAMPLE_MS / 1000));
    for (uint32_t i = 0; i < mesh->peer_count; i++)
        edge_json_add(peers, mesh_peer(&mesh->peers[i], mesh->peer_count));
    edge_json_put(body, "peers", peers);
    edge_json_put(body, "doubts", mesh_doubts(mesh));
    edge_json_put(body, "flows", mesh_flows(mesh));
    edge_json_put(body, "conflicts",
                  EDGE_JSON({"total", edge_json_number(mesh->conflicts)},
                            {"keys", edge_found_keys(mesh->conflict,
                                                     is_named ? mesh->conflict_count : 0, false)}));
    edge_json_put(body, "hot", edge_found_keys(mesh->hot, is_named ? mesh->hot_count : 0, true));
    edge_json_put(body, "history", mesh->has_past ? mesh_history(mesh) : json_null());
    edge_json_reply(answer, 200, result, body);
}
