/* etcd_member.c: what a peer says of itself and of the others. A client goes on with the addresses
 * of the member list only, so they must be such that it reaches: that of the peer it talks to is
 * the one it has used; the others tell theirs by the tag `etcd` (host_setup.c). */
#include "etcd_impl.h"
#include "hash.h"

enum edge_verdict etcd_local(struct edge_call *call)
{
    (void)call;
    return VERDICT_LOCAL;
}

void etcd_version_reply(struct edge_answer *answer, const struct result *result)
{
    (void)result;
    edge_answer_text(
        answer, 200, "application/json",
        slice_text("{\"etcdserver\":\"" ETCD_VERSION "\",\"etcdcluster\":\"" ETCD_VERSION "\"}\n"));
}

void etcd_health_reply(struct edge_answer *answer, const struct result *result)
{
    bool is_well = result->status == STATUS_OK || result->status == STATUS_MISSING;

    edge_answer_text(answer, is_well ? 200 : 503, "application/json",
                     slice_text(is_well ? "{\"health\":\"true\"}\n" : "{\"health\":\"false\"}\n"));
}

/* --- /v3/cluster/member/list */

enum edge_verdict etcd_members(struct edge_call *call)
{
    enum edge_verdict verdict = etcd_begin(call);

    *call->op = (struct op){.kind = OP_MEMBERS};
    call->slot->kind = OP_MEMBERS;
    call->slot->key = edge_call_copy(call, call->head->fields[EDGE_FIELD_HOST]);
    return verdict;
}

static json_t *member_url(const struct result_member *member, const struct result_member *self)
{
    char text[ADDRESS_TEXT_MAX];
    struct address at;
    struct slice scheme;

    if (!edge_member_listens(member, self, "etcd=", &scheme, &at))
        return NULL;
    return json_sprintf("%.*s%s", (int)scheme.size, (const char *)scheme.data,
                        address_format(&at, text));
}

/* The way the client came. */
static json_t *member_own_url(const struct result_member *member, struct slice host)
{
    bool is_tls = slice_has_prefix(edge_member_tag(member, "etcd="), slice_text("https://"));

    return json_sprintf("%s%.*s", is_tls ? "https://" : "http://", (int)host.size,
                        (const char *)host.data);
}

void etcd_members_reply(struct edge_answer *answer, const struct result *result)
{
    const struct result_member *self = NULL;
    json_t *body = etcd_document(answer->edge, 0), *members = json_array();

    for (uint32_t i = 0; i < result->view.member_count; i++)
        if (result->view.members[i].is_self)
            self = &result->view.members[i];
    array_each (const struct result_member, member, result->view.members,
                result->view.member_count) {
        json_t *url;

        if (member->rank != RANK_ALIVE && member != self)
            continue;
        url = member == self && answer->slot->key.size > 0
                  ? member_own_url(member, answer->slot->key)
                  : member_url(member, self);
        if (url)
            edge_json_add(members,
                          EDGE_JSON({"ID", edge_json_decimal(bytes_load_u64(member->id.bytes))},
                                    {"name", edge_json_label(&member->name)},
                                    {"clientURLs", json_pack("[o]", url)}));
    }
    edge_json_put(body, "members", members);
    etcd_send(answer, body);
}

/* --- /v3/maintenance/status */

enum edge_verdict etcd_self(struct edge_call *call, struct slice body)
{
    (void)body;
    return etcd_ask_new(call, 0) ? etcd_ask_read(call) : VERDICT_FAULT;
}

void etcd_self_reply(struct edge_answer *answer, const struct result *result)
{
    json_t *body;

    if (etcd_has_failed(answer, result))
        return;
    body = etcd_document(answer->edge, result->revision);
    edge_json_put(body, "version", json_string(ETCD_VERSION));
    etcd_number(body, "dbSize", result->values[0].body.size);
    etcd_number(body, "dbSizeInUse", result->values[0].body.size);
    /* Any peer does all that a leader would. */
    edge_json_put(body, "leader", edge_json_decimal(answer->edge->config.id8));
    etcd_revision(answer->edge, body, "raftIndex", result->revision);
    etcd_revision(answer->edge, body, "raftAppliedIndex", result->revision);
    etcd_number(body, "raftTerm", 1);
    etcd_send(answer, body);
}

/* --- /v3/auth/authenticate: the password is an API token, and so is the token of the answer */

enum edge_verdict etcd_login(struct edge_call *call, struct slice body)
{
    const struct token *token = NULL;
    struct slice password;
    etcd_in_auto in = {0};

    if (edge_auth_is_pending(&call->edge->config))
        return edge_call_fault(call, PROBLEM_NOT_READY, "the peer has not joined its cluster yet");
    if (!edge_auth_is_required(&call->edge->config))
        return edge_call_fault(call, PROBLEM_PRECONDITION_FAILED, etcd_error_text(ETCD_NO_AUTH));
    if (!etcd_in_open(&in, call, body))
        return VERDICT_FAULT;
    password = edge_json_slice(etcd_field(in.json, "password"));
    if (password.size > 0 && edge_auth_token(call->edge, password, &token) != 0 &&
        buffer_append(&call->slot->base.body, password.data, password.size)) {
        *call->op = (struct op){.kind = OP_SELF};
        return VERDICT_OP;
    }
    if (token)
        return edge_call_fault(call, PROBLEM_NOT_READY, "the peer cannot check the token yet");
    return edge_call_fault(call, PROBLEM_BAD_REQUEST, etcd_error_text(ETCD_BAD_PASSWORD));
}

void etcd_login_reply(struct edge_answer *answer, const struct result *result)
{
    const struct buffer *echo = &answer->slot->base.body;
    json_t *body = etcd_document(answer->edge, 0);

    (void)result;
    edge_json_put(body, "token", edge_json_text(slice_of(echo->data, echo->size)));
    etcd_send(answer, body);
}
