/* etcd_reply.c: how answers look. A number of 64 bits is text, bytes are base64, and what is zero,
 * false or empty is not there. An error has its words twice and a code of gRPC; clients compare the
 * words of some. */
#include "etcd_impl.h"

/* Codes of gRPC (google.golang.org/grpc/codes). */
#define CODE_UNKNOWN 2
#define CODE_INVALID 3
#define CODE_NOT_FOUND 5
#define CODE_DENIED 7
#define CODE_EXHAUSTED 8
#define CODE_PRECONDITION 9
#define CODE_RANGE 11
#define CODE_UNIMPLEMENTED 12
#define CODE_UNAVAILABLE 14
#define CODE_UNAUTHENTICATED 16

static const struct {
    unsigned status, code;
    const char *text;
} errors[] = {
    [ETCD_COMPACTED] = {400, CODE_RANGE, "etcdserver: mvcc: required revision has been compacted"},
    [ETCD_FUTURE] = {400, CODE_RANGE, "etcdserver: mvcc: required revision is a future revision"},
    [ETCD_LEASE_MISSING] = {404, CODE_NOT_FOUND, "etcdserver: requested lease not found"},
    [ETCD_LEASE_EXISTS] = {412, CODE_PRECONDITION, "etcdserver: lease already exists"},
    [ETCD_TTL_LARGE] = {400, CODE_RANGE, "etcdserver: too large lease TTL"},
    [ETCD_KEY_MISSING] = {400, CODE_INVALID, "etcdserver: key not found"},
    [ETCD_FULL] = {429, CODE_EXHAUSTED,
                   "etcdserver: mvcc: database space exceeded: Gossamer keeps at most 1000 keys, "
                   "1000 leases and 256 KiB for clients of etcd"},
    [ETCD_NO_SPACE] = {429, CODE_EXHAUSTED,
                       "etcdserver: mvcc: database space exceeded: the disks are full"},
    [ETCD_QUOTA] = {429, CODE_EXHAUSTED,
                    "etcdserver: mvcc: database space exceeded: the namespace is at its quota"},
    [ETCD_NO_NAMESPACE] =
        {429, CODE_EXHAUSTED,
         "the namespace for etcd clients cannot be created: " EDGE_TOO_MANY_SPACES},
    [ETCD_OTHER_KEYS] = {412, CODE_PRECONDITION,
                         "the namespace for etcd clients holds other keys: delete them, or choose "
                         "another namespace with etcd.namespace"},
    [ETCD_OTHER_TYPE] = {412, CODE_PRECONDITION,
                         "the key `v3` in the namespace for etcd clients holds other data: delete "
                         "it, or choose another namespace with etcd.namespace"},
    [ETCD_NO_AUTH] = {412, CODE_PRECONDITION, "etcdserver: authentication is not enabled"},
    [ETCD_BAD_PASSWORD] = {400, CODE_INVALID,
                           "etcdserver: authentication failed, invalid user ID or password"},
    [ETCD_UNAVAILABLE] = {503, CODE_UNAVAILABLE, "etcdserver: no leader"},
    [ETCD_LOST] = {503, CODE_UNAVAILABLE, "etcdserver: request timed out"},
};

static void put_error(struct edge_out *out, const char *text, unsigned code)
{
    EDGE_PUT(out, "{\"error\":");
    edge_put_json(out, slice_text(text));
    EDGE_PUT(out, ",\"message\":");
    edge_put_json(out, slice_text(text));
    EDGE_PUT(out, ",\"code\":");
    edge_put_number(out, code);
    EDGE_PUT(out, "}\n");
}

/* Words of etcd's own have its code, whoever says them. */
static unsigned error_code(const char *text, unsigned status)
{
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (errors[i].text && strcmp(errors[i].text, text) == 0)
            return errors[i].code;
    return status == 404   ? CODE_NOT_FOUND
           : status == 412 ? CODE_PRECONDITION
           : status == 501 ? CODE_UNIMPLEMENTED
           : status == 503 ? CODE_UNAVAILABLE
           : status >= 500 ? CODE_UNKNOWN
                           : CODE_INVALID;
}

unsigned etcd_put_fault(struct edge_out *out, const struct edge_fault *fault)
{
    unsigned status = edge_problem_row(fault->problem)->status;

    if (fault->problem == PROBLEM_UNAUTHENTICATED)
        put_error(out, "etcdserver: invalid auth token", CODE_UNAUTHENTICATED);
    else if (status == 403)
        put_error(out, "etcdserver: permission denied", CODE_DENIED);
    else
        put_error(out, fault->detail, error_code(fault->detail, status));
    return status;
}

const char *etcd_error_text(enum etcd_error error)
{
    return errors[error].text;
}

void etcd_error(struct edge_answer *answer, enum etcd_error error)
{
    struct edge_scratch body;

    put_error(edge_scratch_open(&body, 1024, 1024), errors[error].text, errors[error].code);
    edge_answer_scratch(answer, errors[error].status, "application/json", &body);
}

/* --- what is good */

void etcd_id(json_t *object, const char *name, uint64_t id)
{
    edge_json_put(object, name, json_sprintf("%lld", (long long)id));
}

void etcd_number(json_t *object, const char *name, uint64_t number)
{
    if (number != 0)
        etcd_id(object, name, number);
}

void etcd_append(json_t *object, const char *name, json_t *item)
{
    if (!json_object_get(object, name))
        edge_json_put(object, name, json_array());
    edge_json_add(json_object_get(object, name), item);
}

json_t *etcd_document(const struct edge *edge, uint64_t revision)
{
    json_t *header = json_object();

    etcd_number(header, "cluster_id", etcd_peer(edge)->born);
    edge_json_put(header, "member_id", edge_json_decimal(edge->config.id8));
    etcd_revision(edge, header, "revision", revision);
    etcd_number(header, "raft_term", 1);
    return EDGE_JSON({"header", header});
}

json_t *etcd_entry(const struct edge *edge, const struct table_entry *entry, bool has_value)
{
    json_t *kv = json_object();

    edge_json_put(kv, "key", edge_json_base64(entry->name));
    etcd_revision(edge, kv, "create_revision", entry->created);
    etcd_revision(edge, kv, "mod_revision", entry->changed);
    etcd_number(kv, "version", entry->version);
    if (has_value && entry->value.size > 0)
        edge_json_put(kv, "value", edge_json_base64(entry->value));
    etcd_number(kv, "lease", entry->lease);
    return kv;
}

void etcd_send(struct edge_answer *answer, json_t *body)
{
    answer->slot->wants_msgpack = false;
    edge_answer_head(answer, 200);
    edge_answer_no_store(answer);
    edge_answer_json(answer, body);
}

/* --- what went wrong in the core */

bool etcd_failure(const struct http_slot *slot, const struct result *result, enum etcd_error *error)
{
    const struct etcd_ask *ask = etcd_ask_of(slot);
    bool is_lost = result->outcome == OUTCOME_UNKNOWN || result->outcome == OUTCOME_PARTIAL;
    bool is_ours = ask->turn == TURN_ASK;

    if (is_ours && result->status == STATUS_OK &&
        (ask->op.kind != OP_GET || result->values[0].type == TYPE_TABLE))
        return false;
    if (ask->turn == TURN_STRONG && result->status == STATUS_CONFLICT)
        *error = ETCD_OTHER_KEYS;
    else if (ask->turn == TURN_STRONG && result->status == STATUS_FULL)
        *error = ETCD_NO_NAMESPACE;
    else if (result->status == STATUS_TYPE || (is_ours && result->status == STATUS_OK))
        *error = ETCD_OTHER_TYPE;
    else if (result->status == STATUS_OK && ask->mark_count < MARK_TRIES_MAX)
        *error = ETCD_FULL; /* the table has no space even for the mark */
    else if (result->status == STATUS_QUOTA && !is_lost)
        *error = ETCD_QUOTA;
    else if (result->status == STATUS_NO_SPACE && !is_lost)
        *error = ETCD_NO_SPACE;
    else
        *error = is_lost ? ETCD_LOST : ETCD_UNAVAILABLE;
    return true;
}

bool etcd_has_failed(struct edge_answer *answer, const struct result *result)
{
    enum etcd_error error;

    if (!etcd_failure(answer->slot, result, &error))
        return false;
    /* Clients ask another peer when a connection ends, and stay with one that says why it cannot.
     */
    if (result->status == STATUS_UNREACHABLE || result->status == STATUS_DEADLINE)
        answer->out.is_full = true;
    else
        etcd_error(answer, error);
    return true;
}
