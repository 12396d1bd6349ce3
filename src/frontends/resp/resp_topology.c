/* resp_topology.c: how clients find peers. SENTINEL and ROLE are for programs that are configured
 * with the addresses of sentinels. They ask one of them where the master of a name is, and connect
 * there. Any peer takes any write, so each answers that it is the master itself, at the address
 * where the client has found it; the others are its replicas, and sentinels too:
 *
 *   SENTINEL get-master-addr-by-name cache --> 10.0.0.1 7490     the peer that was asked
 *   SENTINEL replicas cache                --> 10.0.0.2:7490 ... the others that serve clients
 *
 * When it dies the program asks its next sentinel, which is the master then.
 *
 * CLUSTER describes the same topology to Redis Cluster clients: one shard with all slots, whose
 * master is the peer that was asked. With several masters, a client would send KEYS, SCAN and
 * DBSIZE to each of them and get every key several times. */
#include "hash.h"
#include "resp.h"

#define RUN_ID_SIZE 40 /* hex digits by which Redis names an instance */

/* What is told of an instance that is not the same for all. */
enum sentinel_value {
    SHOWN_NAME,
    SHOWN_HOST,
    SHOWN_PORT,
    SHOWN_RUN_ID,
    SHOWN_ROLE,
    SHOWN_OTHERS, /* replicas that a master has, and sentinels but for this one */
    SHOWN_QUORUM,
    SHOWN_MASTER,
    SHOWN_MASTER_PORT,
    SHOWN_VALUES
};

enum { IS_MASTER = 1, IS_REPLICA = 2, IS_SENTINEL = 4, IS_ANY = 7 };

/* Fields in the order of Redis, and who has them. */
static const struct sentinel_field {
    const char *name;
    unsigned who;
    const char *text; /* NULL: the value */
    enum sentinel_value value;
} sentinel_fields[] = {{"name", IS_ANY, NULL, SHOWN_NAME},
                       {"ip", IS_ANY, NULL, SHOWN_HOST},
                       {"port", IS_ANY, NULL, SHOWN_PORT},
                       {"runid", IS_ANY, NULL, SHOWN_RUN_ID},
                       {"flags", IS_ANY, NULL, SHOWN_ROLE},
                       {"link-pending-commands", IS_ANY, "0", 0},
                       {"link-refcount", IS_ANY, "1", 0},
                       {"last-ping-sent", IS_ANY, "0", 0},
                       {"last-ok-ping-reply", IS_ANY, "0", 0},
                       {"last-ping-reply", IS_ANY, "0", 0},
                       {"down-after-milliseconds", IS_ANY, "30000", 0},
                       {"info-refresh", IS_MASTER | IS_REPLICA, "0", 0},
                       {"role-reported", IS_MASTER | IS_REPLICA, NULL, SHOWN_ROLE},
                       {"role-reported-time", IS_MASTER | IS_REPLICA, "0", 0},
                       {"config-epoch", IS_MASTER, "0", 0},
                       {"num-slaves", IS_MASTER, NULL, SHOWN_OTHERS},
                       {"num-other-sentinels", IS_MASTER, NULL, SHOWN_OTHERS},
                       {"quorum", IS_MASTER, NULL, SHOWN_QUORUM},
                       {"failover-timeout", IS_MASTER, "180000", 0},
                       {"parallel-syncs", IS_MASTER, "1", 0},
                       {"master-link-down-time", IS_REPLICA, "0", 0},
                       {"master-link-status", IS_REPLICA, "ok", 0},
                       {"master-host", IS_REPLICA, NULL, SHOWN_MASTER},
                       {"master-port", IS_REPLICA, NULL, SHOWN_MASTER_PORT},
                       {"slave-priority", IS_REPLICA, "100", 0},
                       {"slave-repl-offset", IS_REPLICA, "0", 0},
                       {"replica-announced", IS_REPLICA, "1", 0},
                       {"last-hello-message", IS_SENTINEL, "0", 0},
                       {"voted-leader", IS_SENTINEL, "?", 0},
                       {"voted-leader-epoch", IS_SENTINEL, "0", 0}};
#define SENTINEL_FIELDS (sizeof sentinel_fields / sizeof sentinel_fields[0])

static void sentinel_put(struct resp_call *call, unsigned who,
                         const struct slice values[SHOWN_VALUES])
{
    size_t count = 0;

    for (size_t i = 0; i < SENTINEL_FIELDS; i++)
        count += (sentinel_fields[i].who & who) != 0;
    resp_put_pairs(call->out, call->resp, count);
    for (const struct sentinel_field *field = sentinel_fields;
         field < sentinel_fields + SENTINEL_FIELDS; field++)
        if (field->who & who)
            resp_put_field(call->out, field->name,
                           field->text ? slice_text(field->text) : values[field->value]);
}

/* --- addresses */

/* An address in its two parts; IPv6 without brackets. */
struct sentinel_at {
    char text[ADDRESS_TEXT_MAX];
    struct slice whole, host, port;
};

static void sentinel_split(struct sentinel_at *at, const struct address *address)
{
    bool is_v6 = address->family == 6;
    struct slice whole = slice_text(address_format(address, at->text));
    size_t size = (size_t)(strrchr(at->text, ':') - at->text);

    at->whole = whole;
    at->host = slice_of(whole.data + is_v6, size - 2 * is_v6);
    at->port = slice_of(whole.data + size + 1, whole.size - size - 1);
}

static struct slice sentinel_run_id(const struct node_id *id, char text[RUN_ID_SIZE])
{
    field_put_hex(id->bytes, RUN_ID_SIZE / 2, text);
    return slice_of(text, RUN_ID_SIZE);
}

/* --- peers */

static const struct result_member *sentinel_self(const struct result *result)
{
    for (uint32_t i = 0; i < result->view.member_count; i++)
        if (result->view.members[i].is_self)
            return &result->view.members[i];
    return NULL;
}

/* Returns whether a member is another peer that serves Redis clients, and where. Suspects count,
 * because a peer that is being cut off suspects all others, and its clients need their addresses.
 */
static bool sentinel_is_other(const struct result *result, uint32_t index, struct address *at)
{
    const struct result_member *member = &result->view.members[index];
    struct slice scheme;

    return !member->is_self && (member->rank == RANK_ALIVE || member->rank == RANK_SUSPECT) &&
           edge_member_listens(member, sentinel_self(result), "redis=", &scheme, at);
}

/* Without a token nobody is told of other peers: `result` is NULL then. */
static uint32_t sentinel_count(const struct result *result)
{
    struct address at;
    uint32_t count = 0;

    for (uint32_t i = 0; result && i < result->view.member_count; i++)
        count += sentinel_is_other(result, i, &at);
    return count;
}

static void sentinel_put_master(struct resp_call *call, const struct result *result,
                                struct slice name)
{
    const struct result_member *self = result ? sentinel_self(result) : NULL;
    uint32_t others = sentinel_count(result);
    char run_id[RUN_ID_SIZE], count[EDGE_NUMBER_TEXT], quorum[EDGE_NUMBER_TEXT];
    struct sentinel_at at;

    sentinel_split(&at, &call->resp->base.local);
    sentinel_put(call, IS_MASTER,
                 (const struct slice[SHOWN_VALUES]){
                     [SHOWN_NAME] = name,
                     [SHOWN_HOST] = at.host,
                     [SHOWN_PORT] = at.port,
                     [SHOWN_RUN_ID] = self ? sentinel_run_id(&self->id, run_id) : SLICE_NONE,
                     [SHOWN_ROLE] = slice_text("master"),
                     [SHOWN_OTHERS] = slice_text(edge_text_number(count, others)),
                     [SHOWN_QUORUM] = slice_text(edge_text_number(quorum, (others + 1) / 2 + 1))});
}

/* --- subcommands */

static void sentinel_address(struct resp_call *call, const struct result *result)
{
    struct sentinel_at at;

    (void)result;
    sentinel_split(&at, &call->resp->base.local);
    resp_put_count(call->out, 2);
    resp_put_bulk(call->out, at.host);
    resp_put_bulk(call->out, at.port);
}

static void sentinel_master(struct resp_call *call, const struct result *result)
{
    sentinel_put_master(call, result, call->args[2]);
}

/* No name is asked for: those that the settings tell. */
static void sentinel_masters(struct resp_call *call, const struct result *result)
{
    const struct edge_config *config = &call->conn->edge->config;

    resp_put_count(call->out, config->resp_master_count);
    for (uint32_t i = 0; i < config->resp_master_count; i++)
        sentinel_put_master(call, result, slice_text(config->resp_masters[i]));
}

static void sentinel_put_others(struct resp_call *call, const struct result *result, unsigned who)
{
    struct sentinel_at master, at;
    struct address address;

    sentinel_split(&master, &call->resp->base.local);
    resp_put_count(call->out, sentinel_count(result));
    for (uint32_t i = 0; result && i < result->view.member_count; i++) {
        char run_id[RUN_ID_SIZE];
        struct slice id = sentinel_run_id(&result->view.members[i].id, run_id);

        if (!sentinel_is_other(result, i, &address))
            continue;
        sentinel_split(&at, &address);
        sentinel_put(call, who,
                     (const struct slice[SHOWN_VALUES]){
                         [SHOWN_NAME] = who == IS_SENTINEL ? id : at.whole,
                         [SHOWN_HOST] = at.host,
                         [SHOWN_PORT] = at.port,
                         [SHOWN_RUN_ID] = id,
                         [SHOWN_ROLE] = slice_text(who == IS_SENTINEL ? "sentinel" : "slave"),
                         [SHOWN_MASTER] = master.host,
                         [SHOWN_MASTER_PORT] = master.port});
    }
}

static void sentinel_replicas(struct resp_call *call, const struct result *result)
{
    sentinel_put_others(call, result, IS_REPLICA);
}

static void sentinel_sentinels(struct resp_call *call, const struct result *result)
{
    sentinel_put_others(call, result, IS_SENTINEL);
}

/* Most peers that are known must be there, or keys have no quorum of owners. */
static void sentinel_quorum(struct resp_call *call, const struct result *result)
{
    uint32_t alive = 0, known = 0;
    bool has_quorum;

    for (uint32_t i = 0; result && i < result->view.member_count; i++) {
        alive += result->view.members[i].rank == RANK_ALIVE;
        known += result->view.members[i].rank != RANK_LEFT;
    }
    has_quorum = 2 * alive > known || !result;
    edge_put_text(call->out, has_quorum ? "+OK " : "-NOQUORUM ");
    edge_put_number(call->out, alive > 0 ? alive : 1);
    edge_put_text(call->out,
                  has_quorum
                      ? " usable Sentinels. Quorum and failover authorization can be reached\r\n"
                      : " usable Sentinels. Not enough available Sentinels to reach the "
                        "specified quorum for this master\r\n");
}

/* A subcommand of SENTINEL or CLUSTER. A table of them ends with an empty row. */
struct topology_word {
    const char *word;
    uint32_t count; /* arguments */
    void (*answer)(struct resp_call *call, const struct result *result);
};

static const struct topology_word SENTINEL_WORDS[] = {
    {"ckquorum", 3, sentinel_quorum},   {"get-master-addr-by-name", 3, sentinel_address},
    {"master", 3, sentinel_master},     {"masters", 2, sentinel_masters},
    {"replicas", 3, sentinel_replicas}, {"sentinels", 3, sentinel_sentinels},
    {"slaves", 3, sentinel_replicas},   {0}};

/* Returns the row of the client's subcommand, or NULL. */
static const struct topology_word *topology_find(const struct resp_call *call,
                                                 const struct topology_word *word)
{
    while (word->word && !resp_is_word(call->args[1], word->word))
        word++;
    return word->word ? word : NULL;
}

RESP_BUILD(resp_sentinel_build)
{
    const struct topology_word *word = topology_find(call, SENTINEL_WORDS);

    if (!word)
        return RESP_DONE;
    if (call->count != word->count)
        return resp_wrong_arity(call, word->word);
    if (call->resp->base.local.family == 0)
        return resp_fault(
            call, PROBLEM_BAD_REQUEST,
            "this peer cannot report its IP address as the master's: connect to it over TCP");
    if (word->answer == sentinel_address || resp_is_stranger(call->conn))
        return RESP_DONE;
    *call->op = (struct op){.kind = OP_MEMBERS};
    return RESP_OP;
}

/* Renders the reply to a subcommand in `words`. */
static enum resp_verdict topology_render(struct resp_call *call, const struct result *result,
                                         const struct topology_word *words)
{
    const struct topology_word *word;

    if (result && result->status != STATUS_OK)
        return resp_refused(call, result);
    if (result)
        resp_args(call);
    word = topology_find(call, words);
    if (!word)
        return resp_no_word(call);
    word->answer(call, result);
    return RESP_DONE;
}

RESP_RENDER(resp_sentinel)
{
    return topology_render(call, result, SENTINEL_WORDS);
}

/* --- ROLE */

RESP_RENDER(resp_role)
{
    (void)result;
    resp_put_count(call->out, 3);
    resp_put_text(call->out, "master");
    resp_put_number(call->out, 0);
    resp_put_count(call->out, 0);
    return RESP_DONE;
}

/* --- CLUSTER */

#define CLUSTER_SLOTS 16384u

/* A node of the shard. Its id does not change when the peer restarts. */
struct cluster_node {
    char id[RUN_ID_SIZE + 1];
    struct sentinel_at at;
    uint16_t port;
    bool is_master;
};

static void cluster_name(char id[RUN_ID_SIZE + 1], uint64_t id8)
{
    (void)snprintf(id, RUN_ID_SIZE + 1, "%016llx%024d", (unsigned long long)id8, 0);
}

/* Iterates over the nodes, the master first. `*index` starts at 0. False: there are no more. */
static bool cluster_next(const struct resp_call *call, const struct result *result, uint32_t *index,
                         struct cluster_node *node)
{
    struct address address = call->resp->base.local;
    uint64_t id8 = call->conn->edge->config.id8;

    node->is_master = (*index)++ == 0;
    if (!node->is_master) {
        while (result && *index - 2 < result->view.member_count &&
               !sentinel_is_other(result, *index - 2, &address))
            ++*index;
        if (!result || *index - 2 >= result->view.member_count)
            return false;
        id8 = id_prefix(&result->view.members[*index - 2].id);
        resp_peer(call->conn->edge)->fallback = address;
    }
    cluster_name(node->id, id8);
    sentinel_split(&node->at, &address);
    node->port = address.port;
    return true;
}

static void cluster_slots(struct resp_call *call, const struct result *result)
{
    struct cluster_node node;

    resp_put_count(call->out, 1);
    resp_put_count(call->out, 3 + sentinel_count(result));
    resp_put_number(call->out, 0);
    resp_put_number(call->out, CLUSTER_SLOTS - 1);
    for (uint32_t i = 0; cluster_next(call, result, &i, &node);) {
        resp_put_count(call->out, 4);
        resp_put_bulk(call->out, node.at.host);
        resp_put_number(call->out, node.port);
        resp_put_text(call->out, node.id);
        resp_put_pairs(call->out, call->resp, 0);
    }
}

static void cluster_shards(struct resp_call *call, const struct result *result)
{
    bool has_tls = slice_equal(edge_setting_text(call->conn->edge, "resp.tls"), slice_text("true"));
    struct edge_out *out = call->out;
    struct cluster_node node;

    resp_put_count(out, 1);
    resp_put_pairs(out, call->resp, 2);
    resp_put_text(out, "slots");
    resp_put_count(out, 2);
    resp_put_number(out, 0);
    resp_put_number(out, CLUSTER_SLOTS - 1);
    resp_put_text(out, "nodes");
    resp_put_count(out, 1 + sentinel_count(result));
    for (uint32_t i = 0; cluster_next(call, result, &i, &node);) {
        resp_put_pairs(out, call->resp, 7);
        resp_put_field(out, "id", slice_text(node.id));
        resp_put_number_field(out, has_tls ? "tls-port" : "port", node.port);
        resp_put_field(out, "ip", node.at.host);
        resp_put_field(out, "endpoint", node.at.host);
        resp_put_field(out, "role", slice_text(node.is_master ? "master" : "replica"));
        /* Lettuce does not read from a replica at offset 0. */
        resp_put_number_field(out, "replication-offset", 1);
        resp_put_field(out, "health", slice_text("online"));
    }
}

#define CLUSTER_LINE_MAX (2 * RUN_ID_SIZE + ADDRESS_TEXT_MAX + 64)

static size_t cluster_line(const struct resp_call *call, const struct cluster_node *node,
                           char line[CLUSTER_LINE_MAX])
{
    char master[RUN_ID_SIZE + 1];

    cluster_name(master, call->conn->edge->config.id8);
    return (size_t)snprintf(line, CLUSTER_LINE_MAX, "%s %.*s:%u@0 %s %s 0 0 1 connected%s\n",
                            node->id, (int)node->at.host.size, (const char *)node->at.host.data,
                            node->port, node->is_master ? "myself,master" : "slave",
                            node->is_master ? "-" : master, node->is_master ? " 0-16383" : "");
}

static void cluster_nodes(struct resp_call *call, const struct result *result)
{
    char line[CLUSTER_LINE_MAX];
    struct cluster_node node;
    size_t size = 0;

    for (uint32_t i = 0; cluster_next(call, result, &i, &node);)
        size += cluster_line(call, &node, line);
    edge_put_number_header(call->out, "$", size);
    for (uint32_t i = 0; cluster_next(call, result, &i, &node);)
        edge_put(call->out, line, cluster_line(call, &node, line));
    EDGE_PUT(call->out, "\r\n");
}

static void cluster_info(struct resp_call *call, const struct result *result)
{
    char text[320];

    (void)snprintf(text, sizeof text,
                   "cluster_state:%s\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\n"
                   "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:%u\r\n"
                   "cluster_size:1\r\ncluster_current_epoch:1\r\ncluster_my_epoch:1\r\n"
                   "cluster_enabled:1\r\n",
                   resp_is_isolated(call->conn->edge) ? "fail" : "ok", 1 + sentinel_count(result));
    resp_put_text(call->out, text);
}

static void cluster_my_id(struct resp_call *call, const struct result *result)
{
    char id[RUN_ID_SIZE + 1];

    (void)result;
    cluster_name(id, call->conn->edge->config.id8);
    resp_put_text(call->out, id);
}

/* The slot is the CRC-16 (XMODEM) of the key, or of the text in its first braces if there is any.
 */
static uint32_t cluster_slot_of(struct slice key)
{
    const uint8_t *open = key.size > 0 ? memchr(key.data, '{', key.size) : NULL;
    const uint8_t *close = open ? memchr(open, '}', key.size - (size_t)(open - key.data)) : NULL;
    uint32_t crc = 0;

    if (close && close > open + 1)
        key = slice_of(open + 1, (size_t)(close - open) - 1);
    for (size_t i = 0; i < key.size; i++) {
        crc ^= (uint32_t)key.data[i] << 8;
        for (unsigned bit = 0; bit < 8; bit++)
            crc = (crc << 1 ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
    }
    return crc % CLUSTER_SLOTS;
}

static void cluster_key_slot(struct resp_call *call, const struct result *result)
{
    (void)result;
    resp_put_number(call->out, cluster_slot_of(call->args[2]));
}

static const struct topology_word CLUSTER_WORDS[] = {{"info", 2, cluster_info},
                                                     {"keyslot", 3, cluster_key_slot},
                                                     {"myid", 2, cluster_my_id},
                                                     {"nodes", 2, cluster_nodes},
                                                     {"shards", 2, cluster_shards},
                                                     {"slots", 2, cluster_slots},
                                                     {0}};

/* Returns whether this client is to see a server without cluster support. */
static bool cluster_is_hidden(const struct resp_call *call)
{
    return call->resp->base.local.family == 0 || !resp_is_cluster(call->conn->edge);
}

static enum resp_verdict cluster_down(struct resp_call *call)
{
    return resp_fault(call, PROBLEM_NOT_READY,
                      "-CLUSTERDOWN this peer cannot reach a majority of the peers");
}

/* MOVED is the only reply after which all cluster clients reload the topology. This peer refuses to
 * describe it meanwhile, so they get it from a peer that has a majority. */
bool resp_is_redirected(struct resp_call *call, uint32_t key)
{
    struct resp_peer *peer = resp_peer(call->conn->edge);
    char text[ADDRESS_TEXT_MAX + 32];
    struct sentinel_at at;

    peer->was_isolated = resp_is_isolated(call->conn->edge);
    if (!peer->was_isolated || key == 0 || !resp_is_ordered(call))
        return false;
    if (peer->fallback.family == 0)
        return cluster_down(call) == RESP_FAULT;
    sentinel_split(&at, &peer->fallback);
    (void)snprintf(text, sizeof text, "-MOVED %u %.*s:%u", cluster_slot_of(call->args[key]),
                   (int)at.host.size, (const char *)at.host.data, peer->fallback.port);
    return resp_fault(call, PROBLEM_NOT_READY, text) == RESP_FAULT;
}

RESP_BUILD(resp_cluster_build)
{
    const struct topology_word *word = topology_find(call, CLUSTER_WORDS);

    if (!word)
        return RESP_DONE;
    if (call->count != word->count)
        return resp_wrong_arity(call, word->word);
    if (cluster_is_hidden(call) || word->answer == cluster_key_slot ||
        word->answer == cluster_my_id)
        return RESP_DONE;
    if (word->answer != cluster_info && resp_is_isolated(call->conn->edge))
        return cluster_down(call);
    *call->op = (struct op){.kind = OP_MEMBERS};
    return RESP_OP;
}

RESP_RENDER(resp_cluster)
{
    const struct topology_word *word;

    if (result || !cluster_is_hidden(call))
        return topology_render(call, result, CLUSTER_WORDS);
    word = topology_find(call, CLUSTER_WORDS);
    if (!word)
        return resp_no_word(call);
    if (word->answer != cluster_info)
        return resp_fault(
            call, PROBLEM_BAD_REQUEST,
            "This instance has cluster support disabled: every peer serves every key. Set "
            "resp.cluster for clients in cluster mode");
    resp_put_text(call->out, "cluster_enabled:0\r\n");
    return RESP_DONE;
}
