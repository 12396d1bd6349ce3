/* edge_cluster_reply.c: what the core tells about peers and ring, as JSON with stable names. */
#include "edge_api_impl.h"
#include "ensure.h"

const char *edge_rank_name(enum member_rank rank)
{
    return rank == RANK_ALIVE     ? "alive"
           : rank == RANK_SUSPECT ? "suspect"
           : rank == RANK_DEAD    ? "dead"
           : rank == RANK_LEFT    ? "left"
                                  : "unknown";
}

static const char *edge_place_name(unsigned state)
{
    return state == PLACE_JOINING    ? "joining"
           : state == PLACE_ACTIVE   ? "active"
           : state == PLACE_LEAVING  ? "leaving"
           : state == PLACE_OUT      ? "out"
           : state == PLACE_GONE     ? "forgotten"
           : state == PLACE_WEIGHING ? "weighing"
                                     : "none";
}

/* Weight 1 is 256 inside. */
static json_t *edge_weight_json(uint16_t weight)
{
    return weight % 256 ? edge_json_thousandths(weight * 1000u / 256) : json_integer(weight / 256);
}

static const char *edge_self_state(const struct result_self *self)
{
    if (self->place_state == PLACE_LEAVING || self->place_state == PLACE_OUT)
        return "leaving";
    if (self->is_draining)
        return "draining";
    return self->is_ready ? "ready" : "joining";
}

/* A peer without a Consul listener knows from the strong CONSUL_KV_NS that another peer has one. */
static json_t *edge_self_listeners(const struct edge *edge)
{
    const struct edge_config *config = &edge->config;
    struct slice consul = edge_consul_ns(edge);
    bool has_consul = consul.size > 0 && (config->has_consul || config->consul_ns ||
                                          slice_equal(consul, slice_text(CONSUL_KV_NS)));

    return json_pack("{s:o, s:s, s:s}", "consul", has_consul ? edge_json_text(consul) : json_null(),
                     "redis", config->resp_ns, "etcd", config->etcd_ns);
}

void edge_self_reply(struct edge_answer *answer, const struct result *result)
{
    const struct result_self *self = result->view.self;
    json_t *body = json_object();

    edge_json_put(body, "id", edge_json_hex(self->id.bytes, NODE_ID_SIZE));
    edge_json_put(body, "name", edge_json_label(&self->name));
    edge_json_put(body, "version", json_string(answer->edge->config.version));
    edge_json_put(body, "cluster_id", edge_json_hex(self->cluster_id, CLUSTER_ID_SIZE));
    edge_json_put(body, "founding_id",
                  self->founding_id ? edge_json_u64(self->founding_id) : json_null());
    edge_json_put(body, "host", edge_json_label(&self->host));
    edge_json_put(body, "zone", edge_json_label(&self->zone));
    edge_json_put(body, "weight", edge_weight_json(self->weight));
    edge_json_put(body, "addresses",
                  EDGE_JSON({"advertised", edge_json_address(&self->mesh)},
                            {"http_port", json_integer(self->http_port)}));
    edge_json_put(body, "store",
                  EDGE_JSON({"keys", edge_json_number(self->keys)},
                            {"bytes", edge_json_number(self->bytes)},
                            {"read_only", json_boolean(self->is_read_only)},
                            {"recovering", json_boolean(self->is_recovering)}));
    edge_json_put(body, "state", json_string(edge_self_state(self)));
    edge_json_put(body, "place", json_string(edge_place_name(self->place_state)));
    edge_json_put(body, "incarnation", edge_json_number(self->incarnation));
    edge_json_put(body, "uptime_s", edge_json_number(self->uptime_s));
    edge_json_put(body, "blocked", json_integer(self->blocked));
    edge_json_put(body, "listeners", edge_self_listeners(answer->edge));
    edge_json_reply(answer, 200, result, body);
}

/* --- members */

static json_t *edge_member_http(const struct result_member *member)
{
    struct address http = member->mesh;

    http.port = member->http_port;
    return member->http_port ? edge_json_address(&http) : json_null();
}

static json_t *edge_rtt_json(uint32_t us)
{
    return us ? edge_json_thousandths(us) : json_null();
}

static json_t *edge_tags_json(struct slice tags)
{
    struct reader in = reader_over(tags);
    json_t *object = json_object();

    while (reader_left(&in) > 0) {
        struct slice value = read_slice(&in, read_u8(&in)), name = text_split(&value, '=');
        char key[TAGS_SIZE_MAX];

        if (!value.data)
            break;
        edge_json_put(object, edge_text_copy(key, sizeof key, name),
                      json_stringn((const char *)value.data, value.size));
    }
    return object;
}

static json_t *edge_member_json(const struct result_member *member)
{
    json_t *object = json_object();

    edge_json_put(object, "id", edge_json_hex(member->id.bytes, NODE_ID_SIZE));
    edge_json_put(object, "name", edge_json_label(&member->name));
    edge_json_put(object, "state", json_string(edge_rank_name(member->rank)));
    edge_json_put(object, "place", json_string(edge_place_name(member->place_state)));
    edge_json_put(object, "incarnation", edge_json_number(member->incarnation));
    edge_json_put(object, "mesh", edge_json_address(&member->mesh));
    edge_json_put(object, "http", edge_member_http(member));
    edge_json_put(object, "host", edge_json_label(&member->host));
    edge_json_put(object, "zone", edge_json_label(&member->zone));
    edge_json_put(object, "weight", edge_weight_json(member->weight));
    edge_json_put(object, "tags", edge_tags_json(member->tags));
    edge_json_put(object, "rtt_ms", edge_rtt_json(member->rtt_us));
    edge_json_put(object, "since", edge_json_time_or_null(member->since_ms));
    edge_json_put(object, "self", json_boolean(member->is_self));
    edge_json_put(object, "blocked", json_boolean(member->is_blocked));
    edge_json_put(object, "hints", json_integer(member->hints));
    edge_json_put(object, "lag_s", edge_json_thousandths(member->lag_ms));
    return object;
}

static bool edge_tag_is_among(struct slice tag, struct slice tags)
{
    struct reader in = reader_over(tags);

    while (reader_left(&in) > 0)
        if (slice_equal(read_slice(&in, read_u8(&in)), tag))
            return true;
    return false;
}

/* Tells whether a member is of the state and the zone, and has the tags, that were asked for. */
static bool edge_member_is_wanted(const struct http_slot *slot, const struct result_member *member)
{
    struct slice state = slot->filter, zone = slot->key;
    struct reader tags = reader_over(slot->prefix);

    while (reader_left(&tags) > 0)
        if (!edge_tag_is_among(read_slice(&tags, read_u8(&tags)), member->tags))
            return false;
    return (!state.size || slice_equal(state, slice_text(edge_rank_name(member->rank)))) &&
           (!zone.size || slice_equal(zone, slice_of(member->zone.text, member->zone.size)));
}

void edge_members_reply(struct edge_answer *answer, const struct result *result)
{
    uint32_t counts[RANK_LEFT + 1] = {0};
    json_t *body, *members, *totals;

    if (answer->slot->is_begun) {
        edge_stream_event(answer, "member", NULL, edge_member_json(result->view.members));
        return;
    }
    members = json_array();
    totals = json_object();
    array_each (const struct result_member, member, result->view.members,
                result->view.member_count) {
        if ((unsigned)member->rank <= RANK_LEFT)
            counts[member->rank]++;
        if (edge_member_is_wanted(answer->slot, member))
            edge_json_add(members, edge_member_json(member));
    }
    for (unsigned i = RANK_ALIVE; i <= RANK_LEFT; i++)
        edge_json_put(totals, edge_rank_name((enum member_rank)i), json_integer(counts[i]));
    body = EDGE_JSON({"members", members}, {"counts", totals},
                     {"digest", edge_json_u64(result->view.digest)});
    if (result->view.cell_count > 0) { /* there are others, and who is in them only they know */
        json_auto_t *cells = edge_cells_json(result);

        edge_json_put(body, "cell", json_incref(json_array_get(cells, 0)));
    }
    if (!result->is_more) {
        edge_json_reply(answer, 200, result, body);
        return;
    }
    edge_stream_begin(answer, result);
    edge_stream_event(answer, "members", NULL, body);
}

void edge_rtt_reply(struct edge_answer *answer, const struct result *result)
{
    json_t *peers = json_array();

    array_each (const struct result_member, member, result->view.members, result->view.member_count)
        if (!member->is_self && member->rank <= RANK_SUSPECT)
            edge_json_add(peers, EDGE_JSON({"peer", edge_json_label(&member->name)},
                                           {"rtt_ms", edge_rtt_json(member->rtt_us)},
                                           {"deviation_ms", edge_rtt_json(member->rtt_var_us)}));
    edge_json_reply(
        answer, 200, result,
        EDGE_JSON({"peer", edge_json_label(&answer->edge->config.name)}, {"to", peers}));
}

/* A name, an id, or at least 4 hex digits at the start of one. */
static bool edge_member_fits(const struct result_member *member, struct slice filter)
{
    char id[EDGE_ID_TEXT];

    field_put_hex(member->id.bytes, NODE_ID_SIZE, id);
    return slice_equal(filter, slice_of(member->name.text, member->name.size)) ||
           (filter.size >= 4 && slice_has_prefix(slice_of(id, sizeof id), filter));
}

static void edge_member_ambiguous(struct edge_answer *answer, const struct result *result)
{
    struct edge_fault fault;
    char list[EDGE_HINT_MAX - 16] = "";
    struct buffer text = {
        .data = (uint8_t *)list, .capacity = sizeof list - 1, .max = sizeof list - 1};
    struct edge_out out;

    edge_out_begin(&out, &text, 0);
    array_each (const struct result_member, member, result->view.members,
                result->view.member_count) {
        if (!edge_member_fits(member, answer->slot->filter) ||
            edge_out_size(&out) + member->name.size + sizeof ", ~00000000 (dead)" > text.max)
            continue;
        if (edge_out_size(&out))
            EDGE_PUT(&out, ", ");
        edge_put_label(&out, &member->name);
        EDGE_PUT(&out, "~");
        edge_put_hex(&out, member->id.bytes, 4);
        if (member->rank == RANK_DEAD)
            EDGE_PUT(&out, " (dead)");
    }
    ensure(edge_out_end(&out, 0));
    edge_fault_set(&fault, PROBLEM_BAD_REQUEST, "several members match", NULL);
    edge_fault_hint(&fault, "one of: ", list, NULL);
    edge_answer_fault(answer, &fault, result);
}

void edge_member_reply(struct edge_answer *answer, const struct result *result)
{
    const struct result_member *found = NULL;
    unsigned count = 0;

    for (uint32_t i = 0; i < result->view.member_count; i++) {
        if (!edge_member_fits(&result->view.members[i], answer->slot->filter))
            continue;
        found = &result->view.members[i];
        count++;
    }
    if (count == 1)
        edge_json_reply(answer, 200, result, edge_member_json(found));
    else if (count > 1)
        edge_member_ambiguous(answer, result);
    else
        edge_answer_problem(answer, result, PROBLEM_NOT_FOUND, "no member has this name or id",
                            NULL);
}

/* --- ring and overlay */

static json_t *edge_owner_json(const struct result_owner *owner, unsigned rank, bool is_verify)
{
    return EDGE_JSON({"rank", json_integer(rank)}, {"peer", edge_json_label(&owner->name)},
                     {"id", edge_json_hex(owner->id.bytes, NODE_ID_SIZE)},
                     {"state", json_string(edge_rank_name(owner->rank))},
                     {"base", json_boolean(owner->is_base)},
                     {"target", json_boolean(owner->is_target)},
                     {"etag", is_verify ? edge_json_etag(owner->etag) : NULL},
                     {"answer", is_verify ? json_string(status_text(owner->answer)) : NULL},
                     {"hints", json_integer(owner->hints)});
}

void edge_ring_reply(struct edge_answer *answer, const struct result *result)
{
    bool is_agreed = true, is_verify = answer->slot->is_verbose;
    json_t *body = json_object(), *owners = json_array();

    for (uint32_t i = 0; i < result->lookup.owner_count; i++) {
        const struct result_owner *owner = &result->lookup.owners[i];

        is_agreed = is_agreed && owner->etag == result->lookup.owners[0].etag &&
                    (owner->answer == STATUS_OK || owner->answer == STATUS_MISSING);
        edge_json_add(owners, edge_owner_json(owner, i, is_verify));
    }
    edge_json_put(body, "ns", edge_json_text(answer->slot->ns));
    edge_json_key(body, answer->slot->key);
    edge_json_put(body, "partition", json_integer(result->lookup.partition));
    edge_json_put(body, "ring_version", edge_json_u64(result->lookup.layout));
    edge_json_put(body, "owners", owners);
    if (is_verify)
        edge_json_put(body, "agree", json_boolean(is_agreed));
    edge_json_reply(answer, 200, result, body);
}

void edge_overlay_reply(struct edge_answer *answer, const struct result *result)
{
    static const struct edge_refusal refusals[] = {
        {STATUS_MISSING, PROBLEM_NOT_FOUND, "this peer knows no other live peer to query", NULL},
        {0}};
    json_t *steps;

    if (edge_answer_listed(answer, result, refusals))
        return;
    steps = json_array();
    array_each (const struct result_hop, hop, result->overlay.hops, result->overlay.hop_count)
        edge_json_add(steps, EDGE_JSON({"id", edge_json_hex(hop->id.bytes, NODE_ID_SIZE)},
                                       {"address", edge_json_address(&hop->address)},
                                       {"prefix_bits", json_integer(hop->prefix)},
                                       {"rtt_ms", edge_rtt_json(hop->rtt_us)},
                                       {"contacts", json_integer(hop->contacts)},
                                       {"answered", json_boolean(hop->is_answered)}));
    edge_json_reply(answer, 200, result, EDGE_JSON({"steps", steps}));
}

/* What an administrator asked of this peer and it does not do: why, and what to do instead. */
static const struct admin_refusal {
    enum op_kind kind;
    enum status status;
    enum edge_problem problem;
    const char *detail, *hint;
} edge_refusals[] = {
    {OP_LEAVE, STATUS_CONFLICT, PROBLEM_CONFLICT, "no other peer would hold the data",
     "add a peer first; to shut the cluster down, stop its peers, which keep their data on their "
     "disks"},
    {OP_REJOIN, STATUS_CONFLICT, PROBLEM_CONFLICT, "no other peer is alive, and there are no seeds",
     "name a peer: POST /v1/cluster/join"},
    {OP_FORGET, STATUS_UNREACHABLE, PROBLEM_CONFLICT,
     "this peer cannot reach a majority of the cluster, so the other peers may still be running "
     "behind a network partition",
     "use a peer that reaches the majority. If the others are gone for good, use `force=true` or "
     "`gossamer forget --force`. That can lose writes: `gossamer forget --dry-run` lists the keys"},
    {OP_FORGET, STATUS_CONFLICT, PROBLEM_CONFLICT,
     "the peer is not dead: it is responding, or is only suspected so far",
     "a suspected peer is declared alive or dead within seconds, so retry then. To remove a live "
     "peer, run `gossamer leave`"},
    {OP_BLOCK, STATUS_MISSING, PROBLEM_NOT_FOUND,
     "one of these names matches no member; no peer was blocked",
     "`gossamer members` shows their names"},
};

static bool edge_is_refusal(struct edge_answer *answer, const struct result *result)
{
    array_each (const struct admin_refusal, row, edge_refusals,
                sizeof edge_refusals / sizeof *edge_refusals) {
        if (row->kind != result->kind || row->status != result->status)
            continue;
        edge_answer_problem(answer, result, row->problem, row->detail, row->hint);
        return true;
    }
    return edge_answer_failure(answer, result);
}

void edge_accepted_reply(struct edge_answer *answer, const struct result *result)
{
    const char *state = result->kind == OP_LEAVE    ? "leaving"
                        : result->kind == OP_FORGET ? "forgotten"
                                                    : "joining";

    if (edge_is_refusal(answer, result))
        return;
    if (result->kind == OP_BLOCK || result->kind == OP_DRAIN)
        edge_answer_no_content(answer, result);
    else
        edge_json_reply(answer, 202, result, EDGE_JSON({"state", json_string(state)}));
}
