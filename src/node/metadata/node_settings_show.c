/* node_settings_show.c: shows the settings of namespaces. */
#include "node_metadata_impl.h"
#include "quota/node_quota.h"

/* Returns a record's settings in the form in which a request names them. */
struct space_settings node_space_own(const struct space_record *record)
{
    struct space_settings own = record->settings;

    if (own.set & SPACE_STRONG) {
        own.set = (uint8_t)((own.set & ~SPACE_STRONG) | SPACE_CONFLICT);
        own.conflict = CONFLICT_STRONG;
    }
    return own;
}

static void space_show(struct node *node, const struct space_record *record,
                       struct result_space *shown)
{
    const struct history_policy *policy =
        node_policy(node, slice_of(record->name, record->name_size));
    uint8_t planned;

    shown->name = effects_copy(node->fx, slice_of(record->name, record->name_size));
    shown->own = node_space_own(record);
    node_space_settings(node, shown->name, &shown->full);
    planned = place_replicas_planned(node->place, node_class(node, shown->name));
    if (shown->own.set & SPACE_REPLICAS)
        shown->own.replicas = planned; /* the stored number only names the class */
    shown->replicas_next = planned == shown->full.replicas ? 0 : planned;
    shown->created_ms = crdt_stamp_ms(record->replicas_stamp);
    shown->used = node_quota_used(node, shown->name);
    shown->is_counting = node_quota_is_counting(node, shown->name);
    if (!policy || policy->keep_ms == 0)
        return;
    shown->history_ms = policy->keep_ms;
    shown->has_object_lock = node_history_is_locked(node, shown->name);
    shown->history_bytes = policy->bytes_max;
    shown->history_used =
        node_policy_bytes(policy) + policy->unmarked * swim_alive_count(node->swim);
    shown->since_ms =
        node_policy_is_complete(policy) ? crdt_stamp_ms(node_policy_since(policy)) + 1 : 0;
}

bool node_space_is_there(const struct space_record *record)
{
    return record && !record->is_deleted;
}

static void space_list(struct node *node, struct result *result)
{
    uint32_t count = place_spaces_count(node->spaces);
    struct result_space *rows = effects_alloc(node->fx, count * sizeof(*rows) + 1);
    const struct space_record *certs = place_spaces_find(node->spaces, slice_text(CERTS_NAMESPACE));
    const struct space_record *log = place_spaces_find(node->spaces, slice_text(LOG_NAMESPACE));

    for (uint32_t i = 0; i < count; i++)
        if (node_space_is_there(place_spaces_at(node->spaces, i)) &&
            place_spaces_at(node->spaces, i) != certs && place_spaces_at(node->spaces, i) != log)
            space_show(node, place_spaces_at(node->spaces, i), &rows[result->spaces.count++]);
    result->spaces.items = rows;
}

/* Describes a namespace. One without settings of its own has those of `_default`. */
void node_space_describe(struct node *node, struct slice name, struct result_space *shown)
{
    const struct space_record *record = place_spaces_find(node->spaces, name);
    struct space_record unset = {.name_size = (uint8_t)name.size};

    memcpy(unset.name, name.data, name.size);
    space_show(node, node_space_is_there(record) ? record : &unset, shown);
}

static void space_get(struct node *node, struct slice name, struct result *result)
{
    struct result_space *row = effects_alloc(node->fx, sizeof(*row));

    if (!node_space_is_there(place_spaces_find(node->spaces, name)) &&
        !slice_equal(name, slice_text(SPACE_DEFAULT))) {
        result->status = STATUS_MISSING;
        return;
    }
    node_space_describe(node, name, row);
    row->replicas_missing = row->full.replicas;
    place_each (peer, node->place)
        if (row->replicas_missing > 0 && peer->weight > 0 && peer->state != PLACE_JOINING &&
            peer->state != PLACE_OUT && peer->state != PLACE_GONE)
            row->replicas_missing--;
    result->spaces.items = row;
    result->spaces.count = 1;
}

void node_space_query(struct node *node, const struct op *op, struct result *result)
{
    if (node->phase != NODE_OPEN || !node->is_founded)
        result->status = STATUS_NOT_READY;
    else if (op->kind == OP_SPACE_LIST)
        space_list(node, result);
    else
        space_get(node, op->ns, result);
}
