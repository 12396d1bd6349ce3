/* crdt_counter.c: a counter is the sum of one running total per actor (the PN-counter of Shapiro et
 * al. 2011), with observed-reset deletion (docs/internals/types.md#counters).
 *
 *   total     What one actor has counted. Only that actor replaces it. The body is two varints, and
 *             the amount is their difference.
 *   series    The successive totals of an actor, until it learns that its total was deleted. The
 *             smaller varint identifies the series, unless it is below SERIES_MIN.
 *   removal   The body of a counter's tombstone: the totals that the delete has observed.
 *   pending   A removal that is written with a TTL, and takes effect when the counter expires.
 *
 * An increment that is concurrent with a delete continues a deleted series, so its total includes
 * the deleted amount. A read subtracts that amount again. */
#include "crdt_room.h"
#include "ensure.h"

#define SERIES_MIN (UINT64_C(1) << 40)
#define SERIES_FOLDED (UINT64_C(1) << 41) /* marks a sum of the totals of former actors */

typedef __int128 counter_wide; /* holds the sum of 255 totals of 64 bits */

struct counter_total {
    struct dot dot;
    uint64_t series; /* 0: none */
    counter_wide amount;
};

/* --- totals */

static struct counter_total total_read(struct reader *in, struct dot dot)
{
    uint64_t inc = read_varint(in), dec = read_varint(in), least = inc < dec ? inc : dec;

    return (struct counter_total){dot, least >= SERIES_MIN ? least : 0,
                                  (counter_wide)inc - (counter_wide)dec};
}

static struct counter_total total_of(const struct crdt_value *value)
{
    struct reader in = reader_over(value->body);

    return total_read(&in, (struct dot){value->actor, value->stamp});
}

static enum status total_write(struct writer *out, uint64_t series, counter_wide amount)
{
    if (series + (amount < 0 ? -amount : amount) > UINT64_MAX)
        return STATUS_OVERFLOW;
    write_varint(out, (uint64_t)(series + (amount > 0 ? amount : 0)));
    write_varint(out, (uint64_t)(series + (amount < 0 ? -amount : 0)));
    return STATUS_OK;
}

/* Derives the id of a series from a dot. `flag` is SERIES_MIN or SERIES_FOLDED. */
static uint64_t total_series(uint64_t flag, struct dot dot)
{
    return flag | crdt_etag(dot.actor, dot.stamp) % SERIES_MIN;
}

bool crdt_counter_is_sound(struct slice body)
{
    struct reader in = reader_over(body);

    (void)total_read(&in, (struct dot){0});
    return reader_is_done(&in);
}

/* --- removals: n x (actor u64 | stamp u64 | the body of the total). A pending one
 * begins with an entry of zeros. */

static void removal_write(struct writer *body, const struct counter_total *total)
{
    if (total->dot.actor == CRDT_SHOWN_ACTOR)
        return;
    write_u64(body, total->dot.actor);
    write_u64(body, total->dot.stamp);
    if (total_write(body, total->series, total->amount) != STATUS_OK)
        ensure_unreachable(); /* it was read from two such numbers */
}

bool crdt_object_has_removal(const struct crdt_object *object)
{
    for (unsigned i = 0; i < object->value_count; i++)
        if (crdt_value_is_removal(&object->values[i]))
            return true;
    return false;
}

bool crdt_removal_is_pending(const struct crdt_value *value)
{
    return value->kind == CRDT_TOMBSTONE && value->body.size >= 8 &&
           bytes_load_u64(value->body.data) == 0;
}

bool crdt_removal_is_due(const struct crdt_object *object, const struct crdt_value *value,
                         uint64_t wall_ms)
{
    return crdt_removal_is_pending(value) &&
           !crdt_value_is_live(
               object, &(struct crdt_value){.kind = CRDT_COUNTER, .stamp = value->stamp}, wall_ms);
}

/* An iterator over the deleted totals in all removals of an object. */
struct removal_walk {
    const struct crdt_object *object;
    bool has_pending; /* includes all pending removals */
    uint64_t wall_ms; /* otherwise those that are due by then, or are marked as due */
    unsigned next;
    struct reader in;
};

static bool removal_next(struct removal_walk *walk, struct counter_total *deleted)
{
    struct dot dot;

    while (walk->in.is_bad || reader_left(&walk->in) == 0) {
        const struct crdt_value *value = walk->object->values + walk->next;

        if (walk->next++ == walk->object->value_count)
            return false;
        if (crdt_value_is_removal(value) &&
            (walk->has_pending || value->changed || !crdt_removal_is_pending(value) ||
             crdt_removal_is_due(walk->object, value, walk->wall_ms)))
            walk->in = reader_over(value->body);
    }
    dot.actor = read_u64(&walk->in);
    dot.stamp = read_u64(&walk->in);
    *deleted = total_read(&walk->in, dot);
    return true;
}

/* Returns the newest deleted total that `total` continues or is. Its stamp is 0 if there is none.
 * A restore gives a total another actor, and then a removal of the same stamp does not apply. */
static struct counter_total removal_find(struct removal_walk walk,
                                         const struct counter_total *total)
{
    struct counter_total deleted, newest = {0};

    while (total->series != 0 && removal_next(&walk, &deleted))
        if (deleted.series == total->series && deleted.dot.stamp > newest.dot.stamp &&
            deleted.dot.stamp < total->dot.stamp + (deleted.dot.actor == total->dot.actor))
            newest = deleted;
    return newest;
}

/* Returns the part of a total that has been deleted. */
static counter_wide removal_amount(const struct crdt_object *object,
                                   const struct counter_total *total)
{
    return removal_find((struct removal_walk){.object = object}, total).amount;
}

bool crdt_counter_is_reduced(const struct crdt_object *object, const struct crdt_value *value)
{
    struct counter_total total = total_of(value);

    return removal_amount(object, &total) != 0;
}

bool crdt_counter_is_deleted(const struct crdt_object *object, const struct crdt_value *value)
{
    struct removal_walk walk = {.object = object};
    struct counter_total deleted;
    uint64_t series = total_of(value).series;

    while (series & SERIES_FOLDED && removal_next(&walk, &deleted))
        if (total_series(SERIES_FOLDED, deleted.dot) == series)
            return true;
    return false;
}

/* Returns the newest total of an actor that some removal lists. */
static struct counter_total removal_newest(struct removal_walk walk, uint64_t actor)
{
    struct counter_total deleted, newest = {0};

    while (removal_next(&walk, &deleted))
        if (deleted.dot.actor == actor && deleted.dot.stamp > newest.dot.stamp)
            newest = deleted;
    return newest;
}

bool crdt_counter_removal(const struct crdt_object *object, const struct crdt_context *context,
                          uint64_t wall_ms, struct writer *body)
{
    struct removal_walk walk = {.object = object, .wall_ms = wall_ms};
    bool has_totals = false, keeps_totals = false, misses_removal = false;

    array_each (const struct crdt_value, value, object->values, object->value_count) {
        bool is_covered = crdt_context_covers(context, value);

        has_totals |= value->kind == CRDT_COUNTER;
        keeps_totals |= value->kind == CRDT_COUNTER && !is_covered;
        misses_removal |= crdt_value_is_removal(value) && !is_covered;
    }
    walk.has_pending = !keeps_totals;
    /* An actor that was pruned from the version vector has no total that could still arrive. */
    array_each (const struct crdt_entry, entry, object->entries, object->entry_count) {
        struct counter_total total = removal_newest(walk, entry->actor);

        for (unsigned k = 0; k < entry->value_count; k++) {
            const struct crdt_value *value = &object->values[entry->value_first + k];
            struct counter_total own, deleted;

            if (value->kind != CRDT_COUNTER)
                continue;
            own = total_of(value);
            deleted = removal_find(walk, &own);
            if (!keeps_totals || !crdt_value_is_live(object, value, wall_ms))
                total = own;
            else if (deleted.dot.stamp != 0 && deleted.dot.actor != own.dot.actor)
                removal_write(body, &deleted); /* the total was restored under another actor */
        }
        if (total.dot.stamp != 0)
            removal_write(body, &total);
    }
    return !keeps_totals && !(has_totals && misses_removal);
}

void crdt_counter_pending(const struct crdt_object *object, struct writer *body)
{
    array_each (const struct crdt_value, value, object->values, object->value_count) {
        struct counter_total total;

        if (value->kind != CRDT_COUNTER || value->actor == CRDT_SHOWN_ACTOR)
            continue;
        if (body->size == 0)
            removal_write(body, &(struct counter_total){0});
        total = total_of(value);
        removal_write(body, &total);
    }
}

bool crdt_counter_has_expired(const struct crdt_object *object, uint64_t wall_ms)
{
    array_each (const struct crdt_value, value, object->values, object->value_count)
        if (value->kind == CRDT_COUNTER ? !crdt_value_is_live(object, value, wall_ms)
                                        : crdt_removal_is_due(object, value, wall_ms))
            return true;
    return false;
}

/* --- restores after the loss of all replicas */

uint64_t crdt_counter_lost_ms(const struct crdt_object *object)
{
    const struct crdt_entry *entry = crdt_object_find(object, CRDT_LOSS_ACTOR);

    return entry ? entry->seen : 0;
}

/* The mark cannot be merged in, because that would discard the restored totals themselves. */
enum status crdt_counter_note_loss(struct crdt_object *object, uint64_t lost_ms)
{
    unsigned at = 0;
    struct crdt_entry *entry;

    if (lost_ms <= crdt_counter_lost_ms(object))
        return STATUS_OK;
    while (at < object->entry_count && object->entries[at].actor < CRDT_LOSS_ACTOR)
        at++;
    entry = &object->entries[at];
    if (at == object->entry_count || entry->actor != CRDT_LOSS_ACTOR) {
        struct crdt_entry mark = {.actor = CRDT_LOSS_ACTOR};

        if (object->entry_count == OBJECT_ENTRIES_MAX)
            return STATUS_TOO_LARGE;
        mark.value_first = at < object->entry_count ? entry->value_first : object->value_count;
        mark.gone_first = at < object->entry_count ? entry->gone_first : object->gone_count;
        memmove(entry + 1, entry, (object->entry_count++ - at) * sizeof(*entry));
        *entry = mark;
    }
    entry->seen = lost_ms;
    return STATUS_OK;
}

/* A removal reduces a total that continues a restored series. That is impossible for a sum, for a
 * total without a series, and for a copy that an earlier restore has made. */
bool crdt_counter_is_restored(const struct crdt_value *value, const struct crdt_object *lost,
                              const struct crdt_object *restored)
{
    uint64_t lost_ms = crdt_counter_lost_ms(restored);
    const struct crdt_entry *known;
    struct removal_walk walk = {.object = restored};
    struct counter_total total, deleted;

    if (crdt_stamp_ms(value->stamp) >= lost_ms || crdt_counter_lost_ms(lost) >= lost_ms ||
        lost->is_head)
        return false;
    known = crdt_object_find(restored, value->actor);
    if (known && known->seen >= value->stamp)
        return false;
    total = total_of(value);
    for (unsigned i = 0; i < restored->value_count; i++)
        if (restored->values[i].kind == CRDT_COUNTER && restored->values[i].stamp >= value->stamp &&
            total_of(&restored->values[i]).series == total.series)
            return true;
    while (removal_next(&walk, &deleted))
        if (deleted.series == total.series && deleted.dot.stamp >= value->stamp)
            return true;
    return total.series == 0 || total.series & SERIES_FOLDED;
}

/* --- the counter */

static counter_wide counter_sum(const struct crdt_object *object)
{
    counter_wide sum = 0;

    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].kind == CRDT_COUNTER) {
            struct counter_total total = total_of(&object->values[i]);

            sum += total.amount - removal_amount(object, &total);
        }
    return sum;
}

static bool counter_fits(counter_wide sum)
{
    return sum >= INT64_MIN && sum <= INT64_MAX;
}

enum status crdt_counter_value(const struct crdt_object *object, int64_t *value)
{
    counter_wide sum = counter_sum(object);

    *value = counter_fits(sum) ? (int64_t)sum : sum > 0 ? INT64_MAX : INT64_MIN;
    return counter_fits(sum) ? STATUS_OK : STATUS_OVERFLOW;
}

enum status crdt_counter_join(const struct crdt_object *object, const struct crdt_context *which,
                              struct writer *body)
{
    counter_wide sum = 0;

    for (unsigned i = 0; i < object->value_count; i++)
        if (crdt_context_covers(which, &object->values[i]))
            sum += total_of(&object->values[i]).amount;
    return total_write(body, total_series(SERIES_FOLDED, which->dots[0]), sum);
}

enum status crdt_counter_add(const struct crdt_object *object, struct dot dot, int64_t delta,
                             struct writer *body)
{
    counter_wide before = counter_sum(object), after = before + delta, amount = delta, deleted = 0;
    /* Nothing is concurrent with the delete of a strong key. */
    uint64_t series = dot.actor == CRDT_SHOWN_ACTOR ? 0 : total_series(SERIES_MIN, dot);

    /* A sum that became too large during a partition may be reduced. */
    if (!counter_fits(after) && (after > before) == (after > 0))
        return STATUS_OVERFLOW;
    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].actor == dot.actor && object->values[i].kind == CRDT_COUNTER) {
            struct counter_total own = total_of(&object->values[i]);

            amount += own.amount - deleted; /* of several series, only the last continues */
            deleted = removal_amount(object, &own);
            series = own.series;
        }
    return total_write(body, series, amount);
}
