/* place_replicas.c: the replication factor of each class, and changes of it
 * (docs/internals/namespaces.md#changing-the-replication-factor).
 *
 * Every placement record carries the factors that its writer knew, packed into one number:
 *
 *   version u32 | 8 x 4 bits: the factor of class 7 down to class 0; 0: its original factor
 *
 * The highest number in the list is in effect, so peers with the same list have the same factors.
 * The number is 0 in a cluster that never changed a factor. */
#include "ensure.h"
#include "place_private.h"

#define FACTOR_BITS 4u
#define FACTOR_MASK UINT64_C(7)

_Static_assert(REPLICAS_MAX == FACTOR_MASK && PREFIX_CLASSES * FACTOR_BITS == 32,
               "the factors fill the low half of the number");

struct place_resize place_resizing(const struct place *place)
{
    return place->resizing;
}

uint64_t place_factors(const struct place *place)
{
    return place->factors;
}

uint64_t place_factors_next(uint64_t factors, struct place_resize resize)
{
    unsigned shift = FACTOR_BITS * resize.class;

    ensure(resize.class < PREFIX_CLASSES && resize.replicas <= REPLICAS_MAX);
    if (resize.replicas > 0)
        factors = (factors & ~(FACTOR_MASK << shift)) | (uint64_t)resize.replicas << shift;
    return factors + (UINT64_C(1) << 32);
}

static uint8_t replicas_changed(const struct place *place, unsigned class)
{
    return (uint8_t)(place->factors >> FACTOR_BITS * class & FACTOR_MASK);
}

uint8_t place_replicas(const struct place *place, unsigned class)
{
    uint8_t changed = replicas_changed(place, class);

    return changed ? changed : class ? (uint8_t)class : place->config.replicas;
}

uint8_t place_replicas_planned(const struct place *place, unsigned class)
{
    const struct place_record *last = NULL;

    array_each (const struct place_record, record, place->records, place->count)
        if (record->resize.replicas > 0 && record->resize.class == class &&
            (!last || record->stamp > last->stamp))
            last = record;
    return last ? last->resize.replicas : place_replicas(place, class);
}
