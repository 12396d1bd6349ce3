/* crdt_expire.c: values with a time to live (docs/internals/deletion.md#expiry).
 *
 * The idea: an expiry is no event. The writer puts an absolute wall clock reading beside the value,
 * under the same dot, and from then on whoever looks decides by looking at his clock. So nothing
 * has to be sent or written when a million values expire at once, and copies that were equal stay
 * equal: what peers compare is made of dots.
 *
 *      before `expires`           from `expires` on           collected (by the owners together)
 *      VALUE, meta, body    ->    TOMBSTONE, same dot    ->   no row
 *
 * Where others let a replica delete what has expired, we do not: the dot is what keeps an older
 * sibling or a late copy of an older value from coming back, exactly as a tombstone does.
 *
 * A counter is written by all its owners, and each of them may replace its own totals only. So the
 * time of a typed row stands beside its values (docs/internals/types.md#expiry), as a removal with
 * a date:
 *
 *      totals of A, totals of B, END 12:00
 *
 * It takes what was written before twelve, as a delete at twelve would. Clocks of writers run
 * apart: whoever writes and sees the END gives his value the same time, and that counts more than
 * its stamp. Of several ENDs the newest counts, but not for what was over when it was made: nothing
 * lives again.
 *
 * Clocks: whoever looks passes the wall clock he goes by. Peers whose clocks differ disagree about
 * a value for as long as they differ; a peer that is ahead hides it early and destroys nothing,
 * because rows keep their bytes until all owners hold the object for dead. */
#include "crdt_room.h"

static bool expire_is_before(const struct crdt_value *a, const struct crdt_value *b)
{
    return a->stamp < b->stamp || (a->stamp == b->stamp && a->actor < b->actor);
}

/* The END made next after another one; NULL begins, and ends. */
static const struct crdt_value *expire_next(const struct crdt_object *object,
                                            const struct crdt_value *last)
{
    const struct crdt_value *next = NULL;

    array_each (const struct crdt_value, value, object->values, object->value_count)
        if (value->kind == CRDT_END && (!last || expire_is_before(last, value)) &&
            (!next || expire_is_before(value, next)))
            next = value;
    return next;
}

const struct crdt_value *crdt_object_end(const struct crdt_object *object)
{
    const struct crdt_value *end = NULL, *next = NULL;

    while ((next = expire_next(object, next)))
        end = next;
    return end;
}

/* The time after an END: that of the END, unless the value was over when it was made. */
static uint64_t expire_move(uint64_t when, const struct crdt_value *end)
{
    return when > crdt_stamp_ms(end->stamp) ? end->expires : when;
}

uint64_t crdt_value_expires(const struct crdt_object *object, const struct crdt_value *value)
{
    const struct crdt_value *end = NULL;
    uint64_t when = 0;

    if (value->kind == CRDT_VALUE || value->expires > 0) {
        end = value->kind == CRDT_VALUE ? NULL : crdt_object_end(object);
        return end ? expire_move(value->expires, end) : value->expires;
    }
    while ((end = expire_next(object, end))) {
        if (when > 0)
            when = expire_move(when, end);
        else if (crdt_stamp_ms(value->stamp) < end->expires)
            when = end->expires;
    }
    return when;
}

static bool expire_is_over(uint64_t expires, uint64_t wall_ms)
{
    return expires > 0 && expires <= wall_ms;
}

static bool expire_is_value(const struct crdt_value *value)
{
    return value->kind != CRDT_TOMBSTONE && value->kind != CRDT_END;
}

bool crdt_value_is_live(const struct crdt_object *object, const struct crdt_value *value,
                        uint64_t wall_ms)
{
    return expire_is_value(value) && !expire_is_over(crdt_value_expires(object, value), wall_ms);
}

bool crdt_object_is_dead(const struct crdt_object *object, uint64_t wall_ms)
{
    for (unsigned i = 0; i < object->value_count; i++)
        if (crdt_value_is_live(object, &object->values[i], wall_ms))
            return false;
    return true;
}

uint64_t crdt_object_gone(const struct crdt_object *object)
{
    uint64_t gone = 1;

    if (crdt_order_is_locked(object)) /* it may have a value by now: listings have to meet it */
        return UINT64_MAX;
    array_each (const struct crdt_value, value, object->values, object->value_count) {
        uint64_t expires = expire_is_value(value) ? crdt_value_expires(object, value) : gone;

        if (expires == 0)
            return UINT64_MAX;
        if (expires > gone)
            gone = expires;
    }
    return gone;
}

static void expire_bury(struct crdt_value *value)
{
    value->kind = CRDT_TOMBSTONE;
    value->meta = value->body = SLICE_NONE;
    value->body_size = 0;
}

uint16_t crdt_object_pass(struct crdt_object *object, uint64_t wall_ms)
{
    uint16_t count = 0;

    array_each (struct crdt_value, value, object->values, object->value_count) {
        if (crdt_removal_is_due(object, value, wall_ms))
            value->changed = value->stamp;
        if (!expire_is_value(value))
            continue;
        value->expires = crdt_value_expires(object, value);
        if (!expire_is_over(value->expires, wall_ms))
            continue;
        expire_bury(value);
        count++;
    }
    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].kind == CRDT_END &&
            expire_is_over(object->values[i].expires, wall_ms))
            expire_bury(&object->values[i]);
    return count;
}

uint16_t crdt_object_expire(struct crdt_object *object, uint64_t wall_ms)
{
    CRDT_SCRATCH struct crdt_order order;
    uint16_t count;

    if (crdt_order_is_closed(object))
        crdt_order_open(object, &order);
    else
        crdt_order_release(object);
    count = crdt_object_pass(object, wall_ms);
    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].kind == CRDT_END)
            expire_bury(&object->values[i]);
    return count;
}

uint64_t crdt_object_next_expiry(const struct crdt_object *object, uint64_t after_ms)
{
    uint64_t next = UINT64_MAX;

    array_each (const struct crdt_value, value, object->values, object->value_count) {
        uint64_t expires = expire_is_value(value) ? crdt_value_expires(object, value) : 0;

        if (expires > after_ms && expires < next)
            next = expires;
    }
    return next;
}
