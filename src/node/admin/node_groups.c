/* node_groups.c: decides how a namespace gets the replication factor that a client asks for.
 *
 * The namespaces of one class share their partitions, and so their replication factor. The manual
 * calls them a replica group. An empty namespace moves to another class. A namespace with keys
 * stays, and the factor of its class changes (move/node_resize.c).
 *
 * The `replicas` of a stored record names the class, by the factor that the class had originally.
 * The class whose number is the cluster's original factor thus has no name, and is never used. */
#include "node_admin_impl.h"
#include "move/node_move.h"

#define NO_CLASS PREFIX_CLASSES

/* Returns whether a namespace other than `name` has chosen the replicas of this class. */
static bool group_has_others(const struct node *node, unsigned class, struct slice name)
{
    for (uint32_t i = 0; i < place_spaces_count(node->spaces); i++) {
        const struct space_record *record = place_spaces_at(node->spaces, i);
        struct slice other = slice_of(record->name, record->name_size);

        if (record->settings.set & SPACE_REPLICAS &&
            place_class(node->place, record->settings.replicas) == class &&
            !slice_equal(other, name) && !slice_equal(other, slice_text("_default")))
            return true;
    }
    return false;
}

static bool group_is_settled_at(const struct node *node, unsigned class, uint8_t replicas)
{
    return place_replicas(node->place, class) == replicas &&
           place_replicas_planned(node->place, class) == replicas;
}

/* Returns an unused class, or NO_CLASS. Its factor applies until the change has begun, so the best
 * class has the smallest factor that is at least `replicas`. */
static unsigned group_unused(const struct node *node, uint8_t replicas)
{
    unsigned best = NO_CLASS, best_distance = UINT32_MAX;

    for (unsigned class = 1; class < PREFIX_CLASSES; class ++) {
        uint8_t has = place_replicas(node->place, class);
        unsigned distance = has >= replicas ? (unsigned)(has - replicas) : 2u * REPLICAS_MAX - has;

        if (class != node->founding.replicas && distance < best_distance &&
            group_is_settled_at(node, class, has) && !group_has_others(node, class, SLICE_NONE)) {
            best = class;
            best_distance = distance;
        }
    }
    return best;
}

/* Returns the class for a namespace that is empty, or NO_CLASS. A class other than 0 that was ever
 * resized is not shared with further namespaces, so that its namespace can be changed again. */
static unsigned group_for_empty(const struct node *node, const struct op *op, bool is_alone)
{
    uint8_t replicas = op->space.settings.replicas;
    unsigned usual = place_class(node->place, replicas);
    unsigned own = node_class(node, op->ns);
    bool may_share =
        op->space.group != GROUP_OWN && !(is_alone && place_was_resized(node->place, own));

    if (may_share && group_is_settled_at(node, usual, replicas) &&
        (usual == 0 || !place_was_resized(node->place, usual)))
        return usual;
    if (is_alone)
        return own;
    if (may_share && group_is_settled_at(node, 0, replicas))
        return 0;
    return group_unused(node, replicas);
}

enum status node_group_plan(struct node *node, const struct op *op, bool is_empty,
                            struct node_group_plan *plan)
{
    bool is_default = slice_equal(op->ns, slice_text("_default"));
    uint8_t replicas = op->space.settings.replicas;
    unsigned class = is_default ? 0 : node_class(node, op->ns);
    bool is_alone, is_planned, must_leave, must_reserve;

    *plan = (struct node_group_plan){.settings = op->space.settings};
    if (!(op->space.settings.set & SPACE_REPLICAS))
        return STATUS_OK;
    is_alone = (class > 0 || is_default) && !group_has_others(node, class, op->ns);
    is_planned = place_replicas_planned(node->place, class) == replicas;
    must_leave = op->space.group == GROUP_OWN && !is_alone;
    if (must_leave || (!is_planned && op->space.group != GROUP_ALL)) {
        if (is_empty && !is_default)
            class = place_has_classes(node->place) ? group_for_empty(node, op, is_alone) : NO_CLASS;
        else if (!is_alone)
            return STATUS_MISMATCH;
    }
    if (class == NO_CLASS)
        return STATUS_UNSUPPORTED;
    plan->settings.replicas = class ? (uint8_t) class : node->founding.replicas;
    /* A class is reserved by resizing it, if need be to the factor that it has. */
    must_reserve = op->space.group == GROUP_OWN && class > 0 &&
                   !place_was_resized(node->place, class) &&
                   place_replicas(node->place, class) == replicas;
    if (place_replicas_planned(node->place, class) == replicas && !must_reserve)
        return STATUS_OK;
    plan->resize = (struct place_resize){.class = (uint8_t) class, .replicas = replicas};
    return node_resize_check(node, plan->resize);
}
