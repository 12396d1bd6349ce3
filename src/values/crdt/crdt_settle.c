/* crdt_settle.c: what of a row is over. An entry without values only remembers that its actor's
 * writes are discarded; the totals of a counter's former actors can be added up. Both
 * leave the row once every owner has said that it agrees (node_gc_settle.c,
 * docs/internals/versions.md#pruning):
 *
 *   trim   no replica has a value of the actor     -> the entry goes
 *   fold   all replicas have the same total        -> such totals are replaced by their sum, under
 *                                                     a new actor; a later round trims the entries
 *
 * One copy must not do either alone: a value that came late would live again, and totals that two
 * copies fold count twice. */
#include "crdt_room.h"

static const struct crdt_value *settle_total(const struct crdt_object *object,
                                             const struct crdt_entry *entry)
{
    const struct crdt_value *value = &object->values[entry->value_first];

    return entry->value_count == 1 && entry->gone_count == 0 && value->kind == CRDT_COUNTER &&
                   value->stamp == entry->seen && crdt_value_expires(object, value) == 0 &&
                   !crdt_counter_is_reduced(object, value)
               ? value
               : NULL;
}

/* The entries of reserved actors are notes for history, and stay. */
static bool settle_is_bare(const struct crdt_entry *entry)
{
    return entry->value_count == 0 && entry->actor != CRDT_MISDATED_ACTOR &&
           (entry->actor < CRDT_RESTORE_ACTOR || entry->actor > CRDT_PURGE_ACTOR);
}

bool crdt_object_is_wide(const struct crdt_object *object, unsigned owners)
{
    unsigned bare = 0, gaps = 0, totals = 0;

    if (crdt_order_is_closed(object))
        return false; /* a promise is no part that may go */
    for (unsigned i = 0; i < object->entry_count; i++) {
        bare += settle_is_bare(&object->entries[i]);
        gaps += settle_is_bare(&object->entries[i]) && object->entries[i].gone_count > 0;
        totals += settle_total(object, &object->entries[i]) != NULL;
    }
    return (bare > 0 && object->entry_count > owners) || gaps > 0 || totals > CRDT_TOTALS_MAX;
}

unsigned crdt_object_marks(const struct crdt_object *object, struct crdt_mark *marks, unsigned max)
{
    unsigned count = 0, totals = 0;

    for (unsigned i = 0; i < object->entry_count; i++)
        totals += settle_total(object, &object->entries[i]) != NULL;
    for (unsigned i = 0; i < object->entry_count && count < max; i++) {
        const struct crdt_entry *entry = &object->entries[i];

        if (settle_is_bare(entry))
            marks[count++] = (struct crdt_mark){
                .actor = entry->actor, .stamp = crdt_entry_top(object, entry), .is_fold = false};
        else if (totals > CRDT_TOTALS_MAX && settle_total(object, entry))
            marks[count++] =
                (struct crdt_mark){.actor = entry->actor, .stamp = entry->seen, .is_fold = true};
    }
    return count;
}

bool crdt_mark_holds(const struct crdt_object *object, struct crdt_mark *mark)
{
    const struct crdt_entry *entry = crdt_object_find(object, mark->actor);

    if (mark->is_fold)
        return entry && settle_total(object, entry) && entry->seen == mark->stamp;
    if (entry && entry->value_count > 0)
        return false;
    array_each (const struct crdt_value, value, object->values, object->value_count) {
        struct dot id = crdt_attempt_of(value);

        if (id.actor == mark->actor && id.stamp <= mark->stamp)
            return false; /* the entry still has to discard this value */
    }
    mark->stamp = !entry ? 0 : crdt_entry_top(object, entry);
    return true;
}

static const struct crdt_mark *settle_mark(const struct crdt_mark *marks, unsigned count,
                                           uint64_t actor)
{
    for (unsigned i = 0; i < count; i++)
        if (marks[i].actor == actor)
            return &marks[i];
    return NULL;
}

/* Takes entries without values out. They have no values to move, but dots may be listed. */
static bool settle_trim(struct crdt_object *object, const struct crdt_mark *marks, unsigned count)
{
    uint16_t kept = 0, gone = 0;

    for (unsigned i = 0; i < object->entry_count; i++) {
        struct crdt_entry entry = object->entries[i];
        const struct crdt_mark *mark = settle_mark(marks, count, entry.actor);

        if (mark && !mark->is_fold && entry.value_count == 0 &&
            crdt_entry_top(object, &entry) <= mark->stamp)
            continue;
        memmove(object->gone + gone, object->gone + entry.gone_first,
                entry.gone_count * sizeof(object->gone[0]));
        entry.gone_first = gone;
        gone = (uint16_t)(gone + entry.gone_count);
        object->entries[kept++] = entry;
    }
    if (kept == object->entry_count)
        return false;
    object->entry_count = kept;
    object->gone_count = gone;
    return true;
}

/* Replaces the marked totals by their sum. The sum gets an actor of its own, so that a concurrent
 * delete can remove it as a whole. False: there is nothing to add up, or the sum is too large. */
static bool settle_fold(struct crdt_object *object, const struct crdt_mark *marks, unsigned count,
                        const struct dot *dot, uint8_t *room)
{
    CRDT_SCRATCH struct crdt_context folded;
    struct writer body = writer_over(room, CRDT_COUNTER_ROOM);
    struct crdt_value value = {.kind = CRDT_COUNTER};
    uint64_t actor = 1 + crdt_etag(dot->actor, dot->stamp) % (CRDT_SHOWN_ACTOR / 2);

    folded.vector_count = folded.dot_count = 0;
    for (unsigned i = 0; i < object->entry_count; i++) {
        const struct crdt_value *old = settle_total(object, &object->entries[i]);
        const struct crdt_mark *mark = old ? settle_mark(marks, count, old->actor) : NULL;

        if (mark && mark->is_fold && mark->stamp == old->stamp)
            folded.dots[folded.dot_count++] = (struct dot){old->actor, old->stamp};
    }
    if (folded.dot_count < 2 || crdt_counter_join(object, &folded, &body) != STATUS_OK)
        return false;
    value.body = writer_done(&body);
    return crdt_object_write(object, &folded, actor, dot->stamp, &value) == STATUS_OK;
}

bool crdt_object_settle(struct crdt_object *object, const struct crdt_mark *marks, unsigned count,
                        const struct dot *dot, uint8_t *room)
{
    bool is_changed = settle_trim(object, marks, count);

    return (dot && settle_fold(object, marks, count, dot, room)) || is_changed;
}
