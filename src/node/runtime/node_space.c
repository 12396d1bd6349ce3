/* node_space.c: the settings that apply to a namespace. Every peer applies them to what it
 * coordinates, merges and shows. node_space_list.c changes and replicates them. */
#include "node_core_impl.h"
#include "txn.h"

void node_space_settings(const struct node *node, struct slice ns, struct space_settings *settings)
{
    *settings = (struct space_settings){.set = SPACE_ALL,
                                        .replicas = node->founding.replicas,
                                        .consistency = CONSISTENCY_QUORUM,
                                        .conflict = CONFLICT_SIBLINGS,
                                        .balance = (uint8_t)node->config.balance,
                                        .sloppy = SLOPPY_NO,
                                        .placement = PLACEMENT_SPREAD};
    if (node->spaces)
        place_spaces_apply(node->spaces, ns, settings);
    if (settings->ttl_ms > 0 && node_history_is_locked(node, ns))
        settings->ttl_ms = 0; /* an expired value is not a version */
    if (settings->consistency == CONSISTENCY_ONE && node_is_ordered(node, ns)) {
        const struct space_record *own = place_spaces_find(node->spaces, ns);

        if (!own || !(own->settings.set & SPACE_CONSISTENCY)) /* stale reads are not inherited */
            settings->consistency = CONSISTENCY_QUORUM;
    }
    if (node->place) /* the stored number only names the class */
        settings->replicas =
            place_replicas(node->place, space_is_together(settings)
                                            ? place_class_together(node->place)
                                            : place_class(node->place, settings->replicas));
}

static bool space_is_plain(const struct node *node)
{
    return !node->spaces || place_spaces_count(node->spaces) == 0;
}

void node_space_complete(const struct node *node, struct op *op)
{
    struct space_settings settings;

    if (space_is_plain(node))
        return;
    node_space_settings(node, op->ns, &settings);
    if (op->consistency == CONSISTENCY_DEFAULT)
        op->consistency = (enum consistency)settings.consistency;
    /* A token does not track the versions of strong keys, so one replica could be behind it. */
    if (op->session.size > 0 && op->consistency == CONSISTENCY_ONE && !node_op_is_write(op) &&
        node_space_is_strong(node, op->ns, op->key))
        op->consistency = CONSISTENCY_QUORUM;
    if (op->kind == OP_PUT && op->kv.ttl_ms == 0 && !op->kv.retime && /* PERSIST */
        op->kv.expires_ms != OP_EXPIRES_NEVER)
        op->kv.ttl_ms = settings.ttl_ms;
    if (op->sloppy == SLOPPY_DEFAULT)
        op->sloppy = settings.sloppy;
}

bool node_space_needs_one(const struct node *node, const struct op *op)
{
    struct space_settings settings;

    if (op->consistency == CONSISTENCY_ONE || place_count(node->place) == 1)
        return true;
    if (op->consistency != CONSISTENCY_DEFAULT)
        return false;
    node_space_settings(node, op->ns, &settings);
    return settings.consistency == CONSISTENCY_ONE;
}

void node_space_require_quorum(const struct node *node, struct op *op)
{
    if (node_space_needs_one(node, op))
        op->consistency = CONSISTENCY_QUORUM;
    op->sloppy = SLOPPY_NO;
}

bool node_space_needs_quorum(const struct node *node, const struct op *op)
{
    return op->sloppy != SLOPPY_YES && !node_space_needs_one(node, op);
}

bool node_space_is_lww(const struct node *node, struct slice ns, struct slice key)
{
    struct space_settings settings;

    if (space_is_plain(node) || (key.size > 0 && memchr(key.data, 0, key.size)))
        return false;
    node_space_settings(node, ns, &settings);
    return settings.conflict == CONFLICT_LWW;
}

bool node_is_ordered(const struct node *node, struct slice ns)
{
    return node_space_is_strong(node, ns, SLICE_NONE);
}

enum bucket_mark node_bucket_mark(const struct node *node, struct slice ns)
{
    return node->spaces && place_spaces_is_strong(node->spaces, ns) && ns.data[0] != '_'
               ? (enum bucket_mark)place_spaces_find(node->spaces, ns)->settings.bucket
               : BUCKET_NO;
}

bool node_reads_one(const struct node *node, struct slice ns)
{
    struct space_settings settings;

    node_space_settings(node, ns, &settings);
    return settings.consistency == CONSISTENCY_ONE;
}

bool node_is_together(const struct node *node, struct slice ns)
{
    return node_space_is_together(node, ns);
}

bool node_space_is_strong(const struct node *node, struct slice ns, struct slice key)
{
    return node->classes != 0 && !(key.size > 0 && memchr(key.data, 0, key.size)) &&
           (place_spaces_is_strong(node->spaces, ns) || txn_is_record(ns) ||
            slice_equal(ns, slice_text(FILES_NAMESPACE)) ||
            slice_equal(ns, slice_text(FUNCTIONS_NAMESPACE)) ||
            slice_equal(ns, slice_text(APPS_NAMESPACE)) ||
            slice_equal(ns, slice_text(SESSIONS_NAMESPACE)));
}

bool node_has_strong(const struct node *node)
{
    return node->classes != 0 && place_spaces_has_strong(node->spaces);
}

void node_space_resolve(const struct node *node, const struct op *op, struct crdt_object *object)
{
    if (object->value_count > 1 && node_space_is_lww(node, op->ns, op->key))
        (void)(crdt_object_newest(object) == STATUS_OK);
}
