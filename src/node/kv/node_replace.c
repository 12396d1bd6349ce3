/* node_replace.c: what a restore makes of a row of an eventually consistent namespace
 * (docs/internals/storage.md#backups). A merge cannot bring back a deleted or overwritten value,
 * because its dot stays discarded. So the archived values are written under new actors, and the
 * present ones are discarded:
 *
 *   present  actor 7: x      archive  actor 7: a, actor 9: b
 *   becomes  actor 7: seen   7': a    9': b            7' = hash(number, 7)
 *
 * Timestamps stay, and with them the order of siblings. Each actor keeps its own entry, so counters
 * keep their sum. The same number gives the same dots, so a repeated attempt changes nothing. */
#include "node_request_impl.h"

/* A new actor keeps these bits of the archived one. A later archive recognises by them which
 * restored values it supersedes. */
#define FAMILY_MASK UINT64_C(0xFFFFFF)
#define ACTOR_MASK UINT64_C(0x7FFFFFFFFFFF) /* below the actors reserved for strong keys */
#define WRITERS_SPARE 64u                   /* entries that a restored row leaves for new writers */
#define RENEWAL_ACTOR 2u /* of the tombstone of plan_renew, before it gets a new actor */

static uint64_t replace_actor(uint64_t number, uint64_t actor)
{
    uint8_t key[HASH_SEED_SIZE] = {0}, bytes[8];
    uint64_t made;

    bytes_store_u64(key, number);
    bytes_store_u64(bytes, actor);
    made = hash_sip64(key, bytes, sizeof(bytes)) & ACTOR_MASK & ~FAMILY_MASK;
    return (made == 0 ? FAMILY_MASK + 1 : made) | (actor & FAMILY_MASK);
}

uint64_t node_restored_chunk_actor(void)
{
    return replace_actor(PAGES_REPLACE, PAGES_REPLACE);
}

/* Makes an object of one entry: an actor that was seen up to `stamp`, without values. */
static struct crdt_entry *replace_entry(struct crdt_object *one, uint64_t actor, uint64_t stamp)
{
    crdt_object_clear(one);
    one->entry_count = 1;
    one->entries[0] = (struct crdt_entry){.actor = actor, .seen = stamp};
    return &one->entries[0];
}

/* Makes an object of one entry: what the archive holds of an actor, under the actor made of it.
 * False: nothing of it is to be restored. */
static bool replace_values(struct crdt_object *one, const struct crdt_object *archive,
                           const struct crdt_entry *from, uint64_t actor)
{
    struct crdt_entry *entry = replace_entry(one, actor, 0);
    bool is_live = crdt_object_live_count(archive) > 0;

    for (uint16_t i = 0; i < from->value_count; i++) {
        const struct crdt_value *value = &archive->values[from->value_first + i];

        if (is_live && value->kind == CRDT_TOMBSTONE && !crdt_value_is_removal(value) &&
            value->actor != RENEWAL_ACTOR)
            continue; /* it discarded something there, not here */
        one->values[one->value_count] = *value;
        one->values[one->value_count++].actor = actor;
        entry->seen = value->stamp;
    }
    entry->value_count = one->value_count;
    return entry->value_count > 0;
}

/* The largest stamp an entry knows of its actor. */
static uint64_t replace_last(const struct crdt_object *object, const struct crdt_entry *entry)
{
    return entry->gone_count > 0 ? object->gone[entry->gone_first + entry->gone_count - 1]
                                 : entry->seen;
}

/* Tells whether an actor is one that this restore makes of the archive's. */
static bool replace_is_ours(const struct crdt_object *archive, uint64_t number, uint64_t actor)
{
    for (uint16_t i = 0; i < archive->entry_count; i++)
        if (replace_actor(number, archive->entries[i].actor) == actor)
            return true;
    return false;
}

/* Turns `present` (object_a) into the state with the values of `archive` (object_b) only. OK, or as
 * crdt_object_merge. Uses object_c. */
enum status node_replace(struct node *node, uint64_t number)
{
    struct crdt_object *present = &node->object_a, *archive = &node->object_b;
    struct crdt_object *one = &node->object_c;
    uint64_t actors[OBJECT_ENTRIES_MAX], stamps[OBJECT_ENTRIES_MAX];
    uint16_t count = present->entry_count;
    enum status status = STATUS_OK;

    for (uint16_t i = 0; i < count; i++) {
        actors[i] = present->entries[i].actor;
        stamps[i] = replace_last(present, &present->entries[i]);
    }
    for (uint16_t i = 0; i < count && status == STATUS_OK; i++) {
        if (replace_is_ours(archive, number, actors[i]))
            continue; /* an earlier try of this restore */
        (void)replace_entry(one, actors[i], stamps[i]);
        status = crdt_object_merge(present, one);
    }
    for (uint16_t i = 0; i < archive->entry_count && status == STATUS_OK; i++) {
        const struct crdt_entry *from = &archive->entries[i];

        if (!replace_values(one, archive, from, replace_actor(number, from->actor)))
            continue;
        status = crdt_counter_note_loss(one, crdt_counter_lost_ms(present));
        if (status == STATUS_OK)
            status = crdt_object_merge(present, one);
    }
    return status;
}

/* --- choosing what to do */

static unsigned plan_count_equal(const struct crdt_object *object, const struct crdt_value *value)
{
    unsigned count = 0;

    array_each (const struct crdt_value, other, object->values, object->value_count)
        count += other->kind == value->kind && other->expires == value->expires &&
                 slice_equal(crdt_copy_meta(other), crdt_copy_meta(value)) &&
                 slice_equal(other->body, value->body);
    return count;
}

/* Returns whether `object` has each value of `other` equally often, under whatever dots. */
static bool plan_has_values(const struct crdt_object *object, const struct crdt_object *other)
{
    for (uint16_t i = 0; i < other->value_count; i++)
        if (other->values[i].kind != CRDT_TOMBSTONE &&
            plan_count_equal(object, &other->values[i]) !=
                plan_count_equal(other, &other->values[i]))
            return false;
    return true;
}

static bool plan_is_same(const struct crdt_object *a, const struct crdt_object *b)
{
    int64_t count_a, count_b; /* equal totals may have been deleted to different extents */

    return plan_has_values(a, b) && plan_has_values(b, a) &&
           crdt_counter_value(a, &count_a) == crdt_counter_value(b, &count_b) && count_a == count_b;
}

/* Returns whether `object` has each value of `other` at least once. */
static bool plan_includes(const struct crdt_object *object, const struct crdt_object *other)
{
    for (uint16_t i = 0; i < other->value_count; i++)
        if (other->values[i].kind != CRDT_TOMBSTONE &&
            plan_count_equal(object, &other->values[i]) == 0)
            return false;
    return true;
}

/* Returns the step for a row that stays. Clients see equal values once, except in a counter. */
static enum restore_step plan_leave(const struct crdt_object *present,
                                    const struct crdt_object *archive)
{
    bool is_same = crdt_object_types(present) & 1u << CRDT_COUNTER
                       ? plan_is_same(present, archive)
                       : plan_includes(present, archive) && plan_includes(archive, present);

    return is_same ? RESTORE_SAME : RESTORE_KEEP;
}

/* The timestamp of the newest value or tombstone. */
static uint64_t plan_newest(const struct crdt_object *object)
{
    uint64_t newest = 0;

    for (uint16_t i = 0; i < object->value_count; i++)
        if (object->values[i].stamp > newest)
            newest = object->values[i].stamp;
    return newest;
}

/* Returns whether a value was restored from an older archive than `archive`, which has seen it. */
static bool plan_is_superseded(const struct crdt_object *archive, const struct crdt_value *value)
{
    array_each (const struct crdt_entry, entry, archive->entries, archive->entry_count)
        if (entry->actor != value->actor && ((entry->actor ^ value->actor) & FAMILY_MASK) == 0 &&
            entry->seen >= value->stamp)
            return true;
    return false;
}

static enum status plan_decode(struct slice bytes, struct crdt_object *object)
{
    enum status status = crdt_object_decode(bytes, object);

    crdt_order_release(object); /* the namespace may have been strong */
    return status;
}

/* Adds the removal of the counter that a restore has replaced, so that a concurrent increment does
 * not bring it back. Its actor depends on its contents, because two attempts may differ. It is left
 * out if the archive continues one of the listed totals. It is older than the restored value, which
 * last-writer-wins would otherwise discard. */
static void plan_add_removal(struct node *node, uint64_t number, struct slice removal)
{
    struct crdt_object *present = &node->object_a, *archive = &node->object_b;
    struct crdt_object *with = &node->object_c;
    struct crdt_value tombstone = crdt_value_of_removal(removal);
    uint64_t actor = replace_actor(number, hash_xxh64(0, removal.data, removal.size));
    uint64_t stamp = plan_newest(archive) > 1 ? plan_newest(archive) - 1 : 1;

    crdt_object_clear(with);
    if (crdt_object_write(with, NULL, actor, stamp, &tombstone) == STATUS_OK &&
        crdt_object_merge(with, present) == STATUS_OK && plan_is_same(with, archive))
        crdt_object_copy(present, with);
}

/* Gives the archived row the present time, or history would show it at earlier times too. Plain
 * values get new timestamps in the same order, unless they keep their actors. Other timestamps have
 * a meaning, so they stay, next to a new tombstone that has deleted nothing. */
static void plan_renew(struct node *node, bool keeps_actors)
{
    struct crdt_object *archive = &node->object_b, *other = &node->object_c;
    struct crdt_value tombstone = {.kind = CRDT_TOMBSTONE};
    uint64_t present = crdt_object_stamp_max(&node->object_a), saved = plan_newest(archive);
    uint64_t time = crdt_clock_next(&node->clock, node->wall_ms, present > saved ? present : saved);

    if (keeps_actors || (crdt_object_types(archive) & ~(1u << CRDT_VALUE)) != 0) {
        uint64_t actor = keeps_actors ? replace_actor(time, RENEWAL_ACTOR) : RENEWAL_ACTOR;

        crdt_object_clear(other);
        if (crdt_object_write(other, NULL, actor, time, &tombstone) == STATUS_OK)
            (void)(crdt_object_merge(archive, other) == STATUS_OK);
        return;
    }
    crdt_object_copy(other, archive);
    for (uint16_t i = 0; i < archive->value_count; i++) {
        archive->values[i].stamp = time;
        for (uint16_t k = 0; k < other->value_count; k++)
            archive->values[i].stamp += other->values[k].stamp < other->values[i].stamp;
    }
}

/* Under a new actor, a copy (crdt_copy.c) is ordered by its own timestamp. So the archived siblings
 * get timestamps in their present order. */
static void plan_keep_order(struct node *node)
{
    static const struct crdt_context nothing;
    struct crdt_object *archive = &node->object_b, *ordered = &node->object_c;
    SCRATCH uint16_t order[OBJECT_VALUES_MAX];
    uint16_t count = crdt_object_siblings(archive, order);
    bool has_copy = false;

    for (uint16_t i = 0; i < archive->value_count; i++)
        has_copy |= crdt_copy_date(&archive->values[i]) != archive->values[i].stamp;
    if (!has_copy || count < 2 || crdt_object_types(archive) != 1u << CRDT_VALUE)
        return;
    crdt_object_clear(ordered);
    while (count-- > 0) { /* the winner is the first */
        const struct crdt_value *value = &archive->values[order[count]];

        if (crdt_object_write(ordered, &nothing, value->actor, plan_newest(archive) - count,
                              value) != STATUS_OK)
            return;
    }
    crdt_object_copy(archive, ordered);
}

/* Returns when the replicas of a counter were forgotten, if they may still return. Otherwise 0. */
static uint64_t plan_lost_ms(const struct restore_plan *plan, const struct crdt_object *archive)
{
    return crdt_object_types(archive) & 1u << CRDT_COUNTER ? plan->kept_ms : 0;
}

/* A forgotten peer may return with the archived values, which the row has never seen. They would
 * outlive a delete of the restored ones, and a counter would add them. So they are added to what
 * the restore replaces. False: such a peer is awaited, and the row has no space for them. */
static bool plan_replace_original(struct node *node, struct restore_plan *plan)
{
    struct crdt_object *present = &node->object_a, *archive = &node->object_b;
    struct crdt_object *both = &node->object_c;
    struct writer out;

    if (plan->kept_ms == 0 && !(crdt_object_types(archive) & 1u << CRDT_COUNTER))
        return true;
    crdt_object_copy(both, present);
    if (crdt_object_merge(both, archive) != STATUS_OK ||
        both->entry_count + archive->entry_count > OBJECT_ENTRIES_MAX - WRITERS_SPARE)
        return plan->kept_ms == 0;
    out = effects_writer(node->fx, crdt_object_size(both));
    if (crdt_object_encode(both, &out) != STATUS_OK)
        ensure_unreachable();
    plan->present = writer_done(&out);
    crdt_object_copy(present, both);
    return true;
}

/* Returns whether an earlier attempt has replaced a counter. Another would discard its removal. */
static bool plan_is_repeated(const struct crdt_object *present, const struct crdt_object *archive,
                             uint64_t number)
{
    for (uint16_t i = 0; i < present->value_count; i++)
        if (present->values[i].kind != CRDT_TOMBSTONE &&
            !replace_is_ours(archive, number, present->values[i].actor))
            return false;
    return crdt_object_has_removal(present) && plan_is_same(present, archive);
}

/* Returns the timestamp of a value that overwrites one from `newest`. With --replace it is not
 * before the present, or If-Modified-Since would confirm a copy of the overwritten value. */
static uint64_t plan_stamp_after(struct node *node, const struct restore_plan *plan,
                                 uint64_t newest)
{
    uint64_t now = plan->replace ? crdt_stamp_of(node_wall_ms(node)) : 0;

    return now > newest ? now : newest + 1;
}

/* Writes the archived values under new actors. The row may have discarded those of an earlier
 * restore with the same number; the next number is tried then. Retained versions remember discarded
 * dots that the row has pruned, so with history the number also depends on a count of restores. */
static enum status plan_replace(struct node *node, struct restore_plan *plan)
{
    struct crdt_object *present = &node->object_a, *archive = &node->object_b;
    uint64_t lost_ms = plan_lost_ms(plan, archive);
    uint64_t number = (plan->replace ? plan->replace : plan->epoch) + lost_ms;
    enum status status = STATUS_OK;
    struct slice removal = SLICE_NONE;
    uint64_t stamp = present->entry_count == 0 ? plan->stamp : 0;

    plan->step = RESTORE_WRITE;
    if (!plan->has_history && plan_is_repeated(present, archive, number))
        return STATUS_OK;
    if (!plan_replace_original(node, plan))
        return STATUS_TOO_LARGE;
    if (node_update_removal(node, &(struct op){0}, present, NULL, &removal) != STATUS_OK)
        ensure_unreachable(); /* there is no context */
    plan_keep_order(node);
    /* A concurrent copy of a replaced value is discarded only for a newer value (crdt_copy.c). */
    if (crdt_object_types(present) == 1u << CRDT_VALUE && !plan_is_same(present, archive))
        stamp = plan_stamp_after(node, plan, crdt_object_stamp_max(present));
    if (stamp > plan_newest(archive) && archive->value_count == 1 &&
        archive->values[0].kind == CRDT_VALUE)
        archive->values[0].stamp = stamp;
    if (plan->has_history) {
        number += crdt_object_restores(present) * UINT64_C(0xc2b2ae3d27d4eb4f);
        plan_renew(node, false);
    }
    for (unsigned tries = 0; tries <= OBJECT_ENTRIES_MAX && status != STATUS_TOO_LARGE; tries++) {
        status = plan_decode(plan->present, present);
        if (status == STATUS_OK)
            status = node_replace(node, number + tries);
        if (status != STATUS_OK || !plan_is_same(present, archive))
            continue;
        if (removal.size > 0)
            plan_add_removal(node, number, removal);
        status = crdt_counter_note_loss(present, lost_ms);
        return status == STATUS_OK && plan->has_history ? crdt_object_count_restore(present)
                                                        : status;
    }
    return STATUS_TOO_LARGE;
}

/* The key exists, and the archive has a newer write than any of its values. */
static enum status plan_merge(struct node *node, struct restore_plan *plan)
{
    struct crdt_object *present = &node->object_a, *archive = &node->object_b;
    unsigned types = crdt_object_types(present) | crdt_object_types(archive);
    unsigned values = 0, superseded = 0;
    enum status status;

    for (uint16_t i = 0; i < present->value_count; i++) {
        if (present->values[i].kind == CRDT_TOMBSTONE)
            continue;
        values++;
        superseded += plan_is_superseded(archive, &present->values[i]);
    }
    /* By last-writer-wins the archive wins a merge, but would lose to plan_renew's tombstone. */
    if (superseded == values ||
        (plan->has_history && plan->stamp != 0 && types == 1u << CRDT_VALUE))
        return plan_replace(node, plan);
    plan->step = plan_leave(present, archive);
    if (superseded > 0) /* a merge would count the restored part of a counter twice */
        return STATUS_OK;
    crdt_object_copy(&node->object_c, present);
    status = crdt_object_merge(&node->object_c, archive);
    if (status != STATUS_OK || plan_is_same(&node->object_c, present))
        return status;
    if (plan->has_history && types == 1u << CRDT_VALUE) { /* clients would see that tombstone */
        crdt_object_copy(archive, &node->object_c);
        return plan_replace(node, plan);
    }
    plan->step = RESTORE_WRITE;
    if (plan->has_history)
        plan_renew(node, true);
    crdt_object_copy(present, archive);
    return STATUS_OK;
}

/* The archived dots can stay if no replica has discarded them. They should, because a forgotten
 * peer may return with newer values. A counter must not depend on that peer's row, whose sums may
 * be discarded. With history, plain values need new timestamps. */
static bool plan_keeps_dots(const struct restore_plan *plan, const struct crdt_object *present,
                            const struct crdt_object *archive)
{
    return present->entry_count == 0 && !plan->replace && plan_lost_ms(plan, archive) == 0 &&
           !plan->is_moving &&
           (plan->epoch == 0 || crdt_stamp_ms(crdt_object_stamp_max(archive)) < plan->kept_ms) &&
           (!plan->has_history || crdt_object_types(archive) != 1u << CRDT_VALUE);
}

enum status node_restore_plan(struct node *node, struct restore_plan *plan)
{
    struct crdt_object *present = &node->object_a, *archive = &node->object_b;
    bool is_absent;

    if (plan_decode(plan->present, present) != STATUS_OK ||
        plan_decode(plan->archived, archive) != STATUS_OK)
        return STATUS_BAD;
    if (plan->stamp != 0)
        (void)(crdt_object_newest(archive) == STATUS_OK);
    is_absent = crdt_object_is_dead(present, node_wall_ms(node));
    plan->step = RESTORE_SAME;
    if (is_absent && crdt_object_is_dead(archive, node_wall_ms(node)))
        return STATUS_OK;
    if (plan_keeps_dots(plan, present, archive)) {
        plan->step = RESTORE_WRITE;
        if (plan->has_history)
            plan_renew(node, true);
        crdt_object_copy(present, archive);
        return STATUS_OK;
    }
    if (is_absent || plan->replace)
        return plan_replace(node, plan);
    if (!plan->is_foreign && plan_newest(archive) > plan_newest(present))
        return plan_merge(node, plan);
    plan->step = plan_leave(present, archive);
    return STATUS_OK;
}
