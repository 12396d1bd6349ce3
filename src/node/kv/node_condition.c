/* node_condition.c: If-Match and If-None-Match against what an object shows, and telling why a
 * write is not made. */
#include "node_request_impl.h"

/* The write cannot be made: tell why. Deleting what is not there is done already. */
void node_coord_refused(struct node *node, struct node_task *task, enum status status)
{
    struct node_outcome outcome = {.status = status, .outcome = OUTCOME_NOT_STORED};

    metric_add(&node->metrics, METRIC_SIBLINGS_REFUSED, status == STATUS_SIBLING_LIMIT);
    if (status == STATUS_MISSING && task->op.kv.update != UPDATE_EXPIRY && !task->op.kv.retime)
        outcome = (struct node_outcome){
            .status = STATUS_OK, .is_created = task->op.kv.has_removed && task->coord.is_created};
    if (status == STATUS_STALE)
        outcome.revision = task->away.needed_stamp;
    if (status == STATUS_PRECONDITION)
        outcome.object = blob_slice(task->object);
    if (task->coord.is_read_done)
        node_session_next(node, task, NULL, &outcome);
    if (status == STATUS_TYPE)
        outcome.object = node_update_head_of(node, &node->object_a);
    node_finish(node, task, &outcome);
}

/* What a client is told of the write that made `object`. The token covers what was discarded and
 * the write's own dot. */
void node_coord_wrote(struct node *node, const struct node_task *task,
                      const struct crdt_object *object, struct node_outcome *outcome)
{
    struct crdt_scope scope = {node->founding.hash_seed, task->op.ns, task->op.key};
    SCRATCH_WRITER(out, CONTEXT_SIZE_MAX);

    outcome->is_created = task->coord.is_created;
    outcome->expires = task->coord.expires;
    if (task->op.is_brief)
        return;
    outcome->etag = crdt_etag(task->coord.dot.actor, task->coord.dot.stamp);
    crdt_context_of_write(object, task->coord.dot.actor, task->coord.dot.stamp, &node->context);
    if (crdt_context_encode(&node->context, &scope, &out) == STATUS_OK)
        outcome->context = effects_copy(node->fx, writer_done(&out));
}

/* Names the owners that failed with a status; OK: with any. */
static void outcome_blame(const struct quorum_output *done, enum status status,
                          struct node_outcome *outcome)
{
    array_each (const struct quorum_role, role, done->roles, done->role_count)
        if (!role->is_answered && !role->is_fallback &&
            (status == STATUS_OK || role->status == status))
            node_outcome_lacks(outcome, role->id8);
}

/* What quorum says of an operation, as it is told to whoever asked. Of the owners that failed,
 * those that failed for the reason given are named, or else all. */
void node_quorum_outcome(struct node *node, const struct quorum_output *done,
                         struct node_outcome *outcome)
{
    outcome->status = done->status;
    outcome->outcome = done->outcome;
    outcome->acks = done->acks;
    outcome->required = done->required;
    outcome->total = done->total;
    outcome->route[outcome->route_count].id8 = node->self;
    outcome->route[outcome->route_count++].roles = ROLE_COORD;
    for (uint8_t i = 0; i < done->role_count && outcome->route_count < ROUTE_MAX; i++) {
        const struct quorum_role *role = &done->roles[i];

        if (role->id8 != node->self) {
            outcome->route[outcome->route_count].id8 = role->id8;
            outcome->route[outcome->route_count].took_us = role->took_us;
            outcome->route[outcome->route_count++].roles = !role->is_answered  ? ROLE_FAILED
                                                           : role->is_fallback ? ROLE_HINT
                                                                               : ROLE_REPLICA;
        }
    }
    outcome_blame(done, done->status, outcome);
    if (outcome->absent_count == 0)
        outcome_blame(done, STATUS_OK, outcome);
}
