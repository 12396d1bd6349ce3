/* node_factor.c: decides how a namespace gets the replication factor that a client asks for.
 *
 * The namespaces of one class share their partitions, and so their replication factor. An empty
 * namespace moves to another class. A namespace with keys stays, and the factor of its class
 * changes (rebalance/node_resize.c).
 *
 * The `replicas` of a stored record names the class, by the factor that the class had originally.
 * The class whose number is the cluster's original factor thus has no such name. It holds the
 * namespaces with placement=together. */
#include "node_metadata_impl.h"
#include "rebalance/node_move.h"

#define NO_CLASS PREFIX_CLASSES
#define OTHERS_MAX 128u /* more names than a message can hold */

/* Returns whether a namespace other than `name` has chosen the replicas of this class. */
static bool factor_has_others(const struct node *node, unsigned class, struct slice name)
{
    place_spaces_each (record, node->spaces) {
        struct slice other = slice_of(record->name, record->name_size);

        if ((record->settings.set & SPACE_REPLICAS || space_is_together(&record->settings)) &&
            node_class(node, other) == class && !slice_equal(other, name) &&
            !slice_equal(other, slice_text("_default")) &&
            !slice_equal(other, slice_text(LOG_NAMESPACE)))
            return true;
    }
    return false;
}

static bool factor_is_settled_at(const struct node *node, unsigned class, uint8_t replicas)
{
    return place_replicas(node->place, class) == replicas &&
           place_replicas_planned(node->place, class) == replicas;
}

/* Returns an unused class, or NO_CLASS. Its factor applies until the change has begun, so the best
 * class has the smallest factor that is at least `replicas`. */
static unsigned factor_unused(const struct node *node, uint8_t replicas)
{
    unsigned best = NO_CLASS, best_distance = UINT32_MAX;

    for (unsigned class = 1; class < PREFIX_CLASSES; class++) {
        uint8_t has = place_replicas(node->place, class);
        unsigned distance = has >= replicas ? (unsigned)(has - replicas) : 2u * REPLICAS_MAX - has;

        if (class != node->founding.replicas && distance < best_distance &&
            factor_is_settled_at(node, class, has) && !factor_has_others(node, class, SLICE_NONE)) {
            best = class;
            best_distance = distance;
        }
    }
    return best;
}

/* Returns the class for a namespace that is empty, or NO_CLASS. In a cluster that never changed a
 * factor, some class always has the right one, so no change starts. */
static unsigned factor_for_empty(const struct node *node, uint8_t replicas, unsigned alone_in)
{
    if (!place_has_classes(node->place))
        return NO_CLASS;
    for (unsigned class = 0; class < PREFIX_CLASSES; class++)
        if (class != node->founding.replicas && factor_is_settled_at(node, class, replicas))
            return class;
    return alone_in != NO_CLASS ? alone_in : factor_unused(node, replicas);
}

static unsigned factor_class(const struct node *node, struct slice ns)
{
    return slice_equal(ns, slice_text("_default")) ? 0 : node_class(node, ns);
}

/* Returns why no namespace can get placement=together, or OK. */
static enum status factor_check_together(const struct node *node)
{
    if (!place_has_classes(node->place) || place_cell(node->place)->epoch > 0)
        return STATUS_NOT_OWNER;
    for (uint32_t i = 0; i < place_count(node->place); i++)
        if (place_is_step(node->place, id_prefix(&place_at(node->place, i)->id)))
            return STATUS_NOT_OWNER;
    return STATUS_OK;
}

/* `together` is not the default where the settings ask for cells or for eventual Redis databases,
 * unless the cluster uses that placement anyway. */
static bool factor_prefers_together(const struct node *node)
{
    return node->config.defaults.placement == PLACEMENT_PREFERRED ||
           place_spaces_is_together(node->spaces, slice_text(LOG_NAMESPACE));
}

/* Completes `own` with the placement that the namespace will have, and with what that implies. A
 * placement that is only a default yields to another `conflict`, and to the `replicas` of a new
 * namespace.
 *   NOT_OWNER   the cluster has cells, or no classes
 *   ONE_ORDER   the namespace would be `together`, but not strong */
static enum status factor_placement(const struct node *node, struct slice ns, bool is_empty,
                                    struct space_settings *own)
{
    const struct space_record *known = place_spaces_find(node->spaces, ns);
    bool was_together = node_space_is_together(node, ns);
    uint8_t usual = place_replicas_planned(node->place, 0);
    bool is_foreign; /* another namespace has chosen the replicas of the class */
    bool is_eventual = own->set & SPACE_CONFLICT && own->conflict != CONFLICT_STRONG;
    enum status status;

    if (own->placement == PLACEMENT_UNSET && was_together)
        own->placement = known->settings.placement;
    if (!space_is_together(own) && !was_together)
        return STATUS_OK;
    status = was_together ? STATUS_OK : factor_check_together(node);
    is_foreign = !was_together && !node_together_inherits(node) &&
                 place_replicas_planned(node->place, place_class_together(node->place)) != usual;
    if (own->placement == PLACEMENT_PREFERRED &&
        (status != STATUS_OK || is_eventual || is_foreign || !factor_prefers_together(node) ||
         (is_empty && !was_together && own->set & SPACE_REPLICAS &&
          !factor_is_settled_at(node, place_class_together(node->place), own->replicas)))) {
        own->placement = PLACEMENT_SPREAD;
        status = STATUS_OK;
    }
    if (space_is_together(own)) {
        own->set |= SPACE_CONFLICT;
        own->conflict = CONFLICT_STRONG;
    }
    if (space_is_together(own) != was_together && !(own->set & SPACE_REPLICAS) &&
        place_spaces_replicas(node->spaces, ns)) {
        own->set |= SPACE_REPLICAS; /* it keeps its factor in the new class */
        own->replicas = place_replicas_planned(node->place, node_class(node, ns));
    }
    /* It shares the factor of the other such namespaces, unless that is below the default. */
    if (space_is_together(own) && is_foreign && !(own->set & SPACE_REPLICAS) &&
        place_replicas_planned(node->place, place_class_together(node->place)) < usual) {
        own->set |= SPACE_REPLICAS;
        own->replicas = usual;
    }
    return space_is_together(own) && is_eventual ? STATUS_ONE_ORDER : status;
}

enum status node_factor_plan(struct node *node, const struct op *op, bool is_empty,
                             struct node_factor_plan *plan)
{
    unsigned class = factor_class(node, op->ns);
    bool is_alone, leaves_together;
    enum status status;
    uint8_t replicas;

    *plan = (struct node_factor_plan){.settings = op->space.settings};
    status = factor_placement(node, op->ns, is_empty, &plan->settings);
    if (status != STATUS_OK || !(plan->settings.set & SPACE_REPLICAS))
        return status;
    replicas = plan->settings.replicas;
    leaves_together = node_space_is_together(node, op->ns) && !space_is_together(&plan->settings);
    if (leaves_together && !is_empty)
        return STATUS_CONFLICT;
    if (space_is_together(&plan->settings))
        class = place_class_together(node->place);
    is_empty &= !slice_equal(op->ns, slice_text("_default")) && !space_is_together(&plan->settings);
    is_alone = class > 0 && !leaves_together && !factor_has_others(node, class, op->ns);
    /* A namespace that sets `replicas` for the first time does not join a change, which could be
     * cancelled. */
    if (leaves_together ||
        (is_empty && (place_spaces_replicas(node->spaces, op->ns)
                          ? place_replicas_planned(node->place, class) != replicas
                          : !factor_is_settled_at(node, class, replicas))))
        class = factor_for_empty(node, replicas, is_alone ? class : NO_CLASS);
    if (class == NO_CLASS)
        return STATUS_UNSUPPORTED;
    plan->settings.replicas = class ? (uint8_t)class : node->founding.replicas;
    if (place_replicas_planned(node->place, class) == replicas)
        return STATUS_OK;
    plan->resize = (struct place_resize){.class = (uint8_t)class, .replicas = replicas};
    status = node_resize_check(node, plan->resize);
    return status != STATUS_OK || is_empty || is_alone || op->space.is_forced ? status
                                                                              : STATUS_MISMATCH;
}

void node_factor_others(struct node *node, const struct op *op, struct result *result)
{
    struct slice ns = op->ns;
    struct writer out = effects_writer(node->fx, SIZES_FACTS_MAX);
    uint32_t records = place_spaces_count(node->spaces), count = 0;
    struct result_space *rows = effects_alloc(node->fx, OTHERS_MAX * sizeof(*rows));
    unsigned class = space_is_together(&op->space.settings) ? place_class_together(node->place)
                                                            : factor_class(node, ns);
    struct reader sizes;

    if (class == 0)
        rows[count++] = (struct result_space){.name = slice_text("_default")};
    node_sizes_write(node, &out);
    sizes = reader_over(writer_done(&out));
    for (uint32_t i = 0; count < OTHERS_MAX && (i < records || reader_left(&sizes) > 0); i++) {
        const struct space_record *record = i < records ? place_spaces_at(node->spaces, i) : NULL;
        struct result_space row = {0};

        if (record && !record->is_deleted)
            row.name = effects_copy(node->fx, slice_of(record->name, record->name_size));
        if (!record && !node_sizes_read(&sizes, &row.name, &row.keys, &row.bytes))
            break;
        if (!record && (record = place_spaces_find(node->spaces, row.name)) && !record->is_deleted)
            continue;
        if (row.name.size > 0 && row.name.data[0] != '_' && !slice_equal(row.name, ns) &&
            node_class(node, row.name) == class)
            rows[count++] = row;
    }
    result->spaces.items = rows;
    result->spaces.count = count;
}
