/* node_reply.c: telling the outcome, to the client of this peer or to the edge that asked us. What
 * a client is shown of an object, and which context goes with it, is decided here, at the edge. */
#include "files.h"
#include "node_core_impl.h"

void node_session_put(struct node *node, const struct crdt_session *session, struct slice *text)
{
    struct writer out = effects_writer(node->fx, SESSION_SIZE_MAX);

    if (crdt_session_encode(session, node->founding.hash_seed, &out) == STATUS_OK)
        *text = writer_done(&out);
}

/* The token of an answer that taught the session nothing, as it came; empty: it was none. */
struct slice node_session_same(struct node *node, const struct op *op)
{
    SCRATCH struct crdt_session session;
    struct slice text = SLICE_NONE;

    if (op->session.size > 0 && node->is_founded &&
        crdt_session_decode(op->session, node->founding.hash_seed, &session) == STATUS_OK)
        node_session_put(node, &session, &text);
    return text;
}

static unsigned reply_types(const struct crdt_object *object)
{
    return node_value_is_manifest(object) ? 1u << TYPE_MANIFEST : crdt_object_types(object);
}

/* The reading of a typed object, beside its values. */
void node_update_show(const struct crdt_object *object, struct result *result)
{
    result->types = reply_types(object);
    if (result->types & 1u << CRDT_COUNTER)
        result->is_beyond = crdt_counter_value(object, &result->number) != STATUS_OK;
    else if (result->types & 1u << CRDT_HLL) {
        SCRATCH struct crdt_hll hll;

        crdt_hll_of_object(&hll, object);
        result->number = (int64_t)crdt_hll_estimate(&hll);
    }
    for (unsigned i = 0; i < object->value_count; i++)
        result->is_true |=
            object->values[i].kind == CRDT_FLAG && object->values[i].body.data[0] == 1;
}

/* What may be said of a write that an earlier try may have carried out. */
static enum outcome node_idempotency_outcome(const struct op *op,
                                             const struct node_outcome *outcome)
{
    static const enum status undecided[] = {STATUS_UNREACHABLE, STATUS_DEADLINE,  STATUS_OVERLOAD,
                                            STATUS_NOT_READY,   STATUS_READ_ONLY, STATUS_NO_SPACE,
                                            STATUS_NOT_OWNER,   STATUS_LAYOUT};

    for (size_t i = 0; op->idempotency.size > 0 && i < sizeof(undecided) / sizeof(undecided[0]);
         i++)
        if (outcome->status == undecided[i] && outcome->outcome == OUTCOME_NOT_STORED)
            return OUTCOME_UNKNOWN;
    return outcome->outcome;
}

static void reply_absent(struct node *node, const struct node_outcome *outcome,
                         struct result *result)
{
    struct result_absent *absent = effects_alloc(node->fx, outcome->absent_count * sizeof(*absent));

    for (uint8_t i = 0; i < outcome->absent_count; i++) {
        int rank = node_rank(node, outcome->absent[i]);

        absent[i].name = node_peer_name(node, outcome->absent[i]);
        absent[i].rank = rank < 0 ? RANK_DEAD : (enum member_rank)rank;
    }
    result->absent = absent;
    result->absent_count = outcome->absent_count;
}

/* The edge stands first; as coordinator it is one entry with both roles. */
static void reply_route(struct node *node, const struct node_outcome *outcome,
                        struct result *result)
{
    result->route = effects_alloc(node->fx, (outcome->route_count + 1u) * sizeof(*result->route));
    result->route[result->route_count].name = node->config.name;
    result->route[result->route_count++].roles = ROLE_EDGE;
    for (uint8_t i = 0; i < outcome->route_count && result->route_count < ROUTE_MAX; i++) {
        if (outcome->route[i].id8 == node->self) {
            result->route[0].roles |= outcome->route[i].roles;
            result->route[0].took_us = outcome->route[i].took_us;
            continue;
        }
        result->route[result->route_count].name = node_peer_name(node, outcome->route[i].id8);
        result->route[result->route_count].took_us = outcome->route[i].took_us;
        result->route[result->route_count++].roles = outcome->route[i].roles;
    }
    if (outcome->absent_count > 0)
        reply_absent(node, outcome, result);
}

void node_value_show(const struct crdt_value *value, struct result_value *shown)
{
    uint64_t changed = value->changed ? value->changed : value->stamp;

    *shown = (struct result_value){.etag = crdt_etag(value->actor, value->stamp),
                                   .modified_ms = crdt_stamp_ms(changed),
                                   .revision = value->actor == CRDT_SHOWN_ACTOR ? value->stamp : 0,
                                   .expires_ms = value->expires,
                                   .is_tombstone = value->kind == CRDT_TOMBSTONE,
                                   .type = (uint8_t)value->kind,
                                   .size = value->body_size,
                                   .meta = crdt_copy_meta(value),
                                   .body = value->body};
    if (crdt_value_is_removal(value)) {
        shown->expires_ms = shown->size = 0;
        shown->body = SLICE_NONE;
    }
}

/* Returns the time at which a reply shows an object. A value that an update has just written is
 * shown even if it has expired on the way. */
static uint64_t reply_time(struct node *node, const struct op *op, const struct crdt_object *object,
                           enum status status)
{
    uint64_t now = node_op_time_ms(node, op), gone;

    if (status != STATUS_OK || op->kind != OP_UPDATE || op->kv.update < UPDATE_COUNTER ||
        op->kv.update > UPDATE_HLL)
        return now;
    gone = crdt_object_gone(object);
    return gone <= now ? gone - 1 : now;
}

/* Lists what a client may see, winner first, and the context that covers exactly that. */
void node_reply_values(struct node *node, const struct op *op, struct slice bytes, uint64_t age_ms,
                       struct result *result)
{
    struct crdt_object *object = &node->object_c;
    struct crdt_scope scope = {node->founding.hash_seed, op->ns, op->key};
    bool has_siblings = op_is_kv(op) && op->kv.has_siblings;
    SCRATCH uint16_t order[OBJECT_VALUES_MAX];
    uint16_t count;
    uint64_t time;
    struct result_value *values;
    SCRATCH uint8_t room[CONTEXT_SIZE_MAX];
    struct writer out;

    if (crdt_object_decode(bytes, object) != STATUS_OK) {
        result->status = STATUS_CORRUPT;
        return;
    }
    node_space_resolve(node, op, object);
    time = reply_time(node, op, object, result->status);
    count = crdt_object_expire(object, time > age_ms ? time - age_ms : 0);
    if (count > 0)
        node_trace(node, TRACE_VALUE_EXPIRED, count, 0, 0);
    node_update_show(object, result);
    count = crdt_object_siblings(object, order);
    values = effects_alloc(node->fx, (count + 1u) * sizeof(*values));
    for (uint16_t i = 0; i < count; i++)
        node_value_show(&object->values[order[i]], &values[i]);
    if (count > 0 && values[0].revision && !object->values[order[0]].changed &&
        node_space_is_strong(node, op->ns, op->key))
        values[0].modified_ms = node_wall_ms(node); /* it comes from the round that changed it */
    result->values = values;
    result->value_count = count;
    if (count > 0 && values[0].revision)
        result->revision = values[0].revision;
    if (count == 0 || values[0].is_tombstone)
        result->status = STATUS_MISSING;
    else
        result->etag = values[0].etag;
    if (op->kind == OP_GET && !node_condition_holds(op, object))
        result->status = op->condition & (CONDITION_MATCH | CONDITION_EXISTS) ? STATUS_PRECONDITION
                                                                              : STATUS_NOT_MODIFIED;
    /* Who asked for all and was shown nothing gets a context too: it discards nothing. */
    if ((object->entry_count == 0 && !has_siblings) || op->is_brief)
        return;
    if (has_siblings || op->kind == OP_UPDATE || result->status == STATUS_MISSING)
        crdt_context_of_all(object, &node->context);
    else
        crdt_context_of_shown(object, order[0], &node->context);
    out = writer_over(room, sizeof(room));
    if (crdt_context_encode(&node->context, &scope, &out) == STATUS_OK)
        result->context = effects_copy(node->fx, writer_done(&out));
}

struct result *node_reply_client(struct node *node, const struct op *op, ticket asker,
                                 const struct node_outcome *outcome)
{
    struct result *result = effects_alloc(node->fx, sizeof(*result));
    struct effect *effect;

    result->kind = op->kind; /* the arena gave it zeroed */
    result->status = outcome->status;
    result->outcome = node_idempotency_outcome(op, outcome);
    result->is_created = outcome->is_created;
    result->is_unchanged = outcome->is_unchanged;
    result->is_repeat = outcome->is_repeat;
    result->lock = outcome->held;
    result->is_final = outcome->is_final;
    result->lacks_time = outcome->status == STATUS_UNREACHABLE && !node_clock_is_known(node);
    result->acks = outcome->acks;
    result->required = outcome->required;
    result->total = outcome->total;
    if ((outcome->status == STATUS_NO_HISTORY ||
         (outcome->status == STATUS_CONFLICT && node_history_is_set(node, op->ns))) &&
        node_history_since(node, op->ns) != UINT64_MAX)
        result->since_ms = crdt_stamp_ms(node_history_since(node, op->ns)) + 1;
    result->etag = outcome->etag;
    result->expires_ms = outcome->expires;
    result->revision = outcome->revision;
    result->context = outcome->context;
    result->field = outcome->field;
    result->cause = outcome->cause;
    result->session = outcome->session.size ? outcome->session : node_session_same(node, op);
    if (!op->is_brief || outcome->status != STATUS_OK)
        reply_route(node, outcome, result);
    if (outcome->status == STATUS_TYPE &&
        crdt_object_decode_head(outcome->object, &node->object_c) == STATUS_OK)
        result->types = reply_types(&node->object_c);
    if ((op->kind == OP_GET && outcome->status == STATUS_OK) ||
        (op->kind == OP_UPDATE && op->kv.returns_value && outcome->status == STATUS_OK) ||
        outcome->status == STATUS_PRECONDITION) {
        node_reply_values(node, op, outcome->object, outcome->age_ms, result);
        if (outcome->status == STATUS_PRECONDITION)
            result->status = STATUS_PRECONDITION;
    }
    if (asker >= TICKET_OWN) {
        struct node_own_reply *own = effects_alloc(node->fx, sizeof(*own));
        struct node_own_reply **list =
            &node->own_replies[(asker - TICKET_OWN) >> TICKET_FLOW_SHIFT];

        *own = (struct node_own_reply){*list, asker, result};
        *list = own;
        return result;
    }
    effect = effects_push(node->fx, EFFECT_REPLY);
    effect->reply.ticket = asker;
    effect->reply.result = result;
    return result;
}

struct result *node_reply_status(struct node *node, const struct op *op, ticket asker,
                                 enum status status)
{
    return node_reply_client(node, op, asker, &(struct node_outcome){.status = status});
}
