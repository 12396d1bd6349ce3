/* place.c: the placement list of one cell and the two owner sets made of it.
 *
 * The list is a set of last-writer records, one per peer, merged by a total order (stamp, writer,
 * bytes), so that any order of arrival ends in the same list (K7). It is not the live list:
 * nothing here ever hears who is alive. That is the difference from a plain hash ring, where a
 * late heartbeat moves data.
 *
 * Two sets are made of the list: base (ACTIVE and LEAVING), and target, which is base with the
 * current move done: one peer that is JOINING or LEAVING, and has begun (node_turn.c says when).
 * The others wait in line, so whoever finishes has pulled exactly what the next base gives it, and
 * nobody who comes later takes the target set away from those who have not heard the end. A change
 * of one record moves exactly one set, so a quorum of the old layout and one of the new always meet
 * in the one that stood still:
 *
 *            JOINING ------> ACTIVE ------> LEAVING ------> OUT
 *     joins: target moves  base moves    target moves    base moves
 *
 * A forgotten peer (GONE) is LEAVING without being there: its rank in base is kept, so that nobody
 * moves up who has no rows yet, but it stands empty, and base is that much smaller. Whoever reads
 * asks a majority of the rest: with the dead one away, that meets every quorum of before.
 *
 * A peer that changes its weight, its host or its zone (WEIGHING) counts with the old ones in base
 * and with the new ones in target: it may gain partitions, or others do. In the same way, and in
 * the record of the peer that sees to it, the whole cell splits or merges (place_cell.c). */
#include "place.h"

#include <stdlib.h>
#include <string.h>

#include "ensure.h"
#include "hash.h"
#include "place_private.h"
#include "bisect.h"

enum place_set { PLACE_BASE, PLACE_TARGET };

struct place *place_new(const struct place_config *config)
{
    struct place *place = calloc(1, sizeof *place);

    ensure(config->cache);
    ensure(config->peers_max <= UINT16_MAX);
    ensure(config->partition_bits <= PARTITION_BITS_MAX);
    ensure(config->replicas >= 1 && config->replicas <= REPLICAS_MAX);
    if (!place)
        return NULL;
    place->config = *config;
    place->cut = (struct prefix_cut){.bits = config->partition_bits, .together = config->replicas};
    place->classes = 1;
    ensure(place_cell_fits(place, &config->cell));
    place->records = calloc(config->peers_max + 1u, sizeof *place->records);
    place->eligible = calloc(config->peers_max + 1u, sizeof *place->eligible);
    place->own = calloc(1, prefix_count(&place->cut) / 8 + 1u);
    if (!place->records || !place->eligible || !place->own) {
        place_delete(place);
        return NULL;
    }
    return place;
}

/* Gives the tables back. */
static void place_drop(struct place *place)
{
    for (unsigned i = 0; i < 2 * PREFIX_CLASSES; i++) {
        place_cache_drop(place->config.cache, place->base[i / 2][i % 2]);
        place_cache_drop(place->config.cache, place->target[i / 2][i % 2]);
        place->base[i / 2][i % 2] = place->target[i / 2][i % 2] = NULL;
    }
}

void place_delete(struct place *place)
{
    if (!place)
        return;
    place_drop(place);
    free(place->eligible);
    free(place->own);
    free(place->records);
    free(place);
}

/* --- the records and their order */

/* The index of `id8`, or of the first record behind where it would stand. */
static uint32_t place_search(const struct place *place, uint64_t id8)
{
    uint32_t at;

    BISECT(at, place->count, id_prefix(&place->records[at].id) < id8);
    return at;
}

static bool place_holds(const struct place *place, uint32_t index, uint64_t id8)
{
    return index < place->count && id_prefix(&place->records[index].id) == id8;
}

/* The sums lose a record before it changes and gain it afterwards. */
static void place_account(struct place *place, const struct place_record *record, bool is_gained)
{
    uint64_t sign = is_gained ? 1 : UINT64_MAX;

    place->digest += sign * place_record_hash(place, record, true);
    if (record->state == PLACE_OUT)
        return;
    place->layout += sign * place_record_hash(place, record, false);
    place->placed += (uint32_t)sign;
    if (record->state == PLACE_GONE)
        place->gone += (uint32_t)sign;
}

static const struct place_record *place_first(const struct place *place, unsigned half,
                                              bool is_begun);

/* Updates what the list says about replication factors. A change that has begun has a version. */
static void place_factors_find(struct place *place)
{
    const struct place_record *current = place_first(place, 0, true);

    place->resizing = current ? current->resize : (struct place_resize){0};
    place->factors = 0;
    for (uint32_t i = 0; i < place->count; i++)
        if (place->records[i].factors > place->factors)
            place->factors = place->records[i].factors;
}

enum status place_merge(struct place *place, const struct place_record *record)
{
    uint64_t id8 = id_prefix(&record->id);
    uint32_t index = place_search(place, id8);

    if (!place_record_is_valid(record))
        return STATUS_BAD;
    if (place_holds(place, index, id8)) {
        if (!place_is_newer(record, &place->records[index]))
            return STATUS_STALE;
        place_account(place, &place->records[index], false);
    } else {
        if (place->count == place->config.peers_max)
            return STATUS_FULL;
        memmove(&place->records[index + 1], &place->records[index],
                (place->count - index) * sizeof *place->records);
        place->count++;
    }
    place->records[index] = *record;
    place_account(place, record, true);
    if (place->factors || record->factors)
        place_factors_find(place);
    place->is_fresh = place->knows_moves = false;
    if (!place_may_step(record->state))
        (void)place_hear(place, record->cell, id8); /* with the end of the step, in one */
    return STATUS_OK;
}

const struct place_record *place_spare(const struct place *place, const struct place_record *record)
{
    const struct place_record *oldest = NULL;

    if (place->count < place->config.peers_max || place_find(place, id_prefix(&record->id)))
        return NULL;
    ensure(place->records);
    array_each (const struct place_record, other, place->records, place->count)
        if (other->state == PLACE_OUT && (!oldest || place_is_newer(oldest, other)))
            oldest = other;
    return oldest && record->state == PLACE_OUT && place_is_newer(oldest, record) ? NULL : oldest;
}

void place_remove(struct place *place, uint64_t id8)
{
    uint32_t index = place_search(place, id8);

    ensure(place_holds(place, index, id8));
    place_account(place, &place->records[index], false);
    place->count--;
    memmove(&place->records[index], &place->records[index + 1],
            (place->count - index) * sizeof *place->records);
    if (place->factors)
        place_factors_find(place);
    place->is_fresh = place->knows_moves = false;
}

const struct place_record *place_find(const struct place *place, uint64_t id8)
{
    uint32_t index = place_search(place, id8);

    return place_holds(place, index, id8) ? &place->records[index] : NULL;
}

uint32_t place_count(const struct place *place)
{
    return place->count;
}

const struct place_record *place_at(const struct place *place, uint32_t index)
{
    ensure(index < place->count);
    return &place->records[index];
}

/* --- moves */

/* The cell after the step that a record names; false: it names none that is still to be made. */
static bool place_step(const struct place *place, const struct place_record *record,
                       struct place_cell *next)
{
    const struct place_cell *cell = &place->config.cell;

    return place_may_step(record->state) && place_cell_unpack(record->cell, next) &&
           next->epoch == cell->epoch + 1 && next->depth >= cell->view &&
           next->depth <= cell->view + 1 && place_cell_fits(place, next);
}

/* The oldest of the moves in one half of the list that have begun, or of those that wait there. A
 * step of the cell is a move of both. */
static const struct place_record *place_first(const struct place *place, unsigned half,
                                              bool is_begun)
{
    const struct place_record *first = NULL;
    struct place_cell next;

    array_each (const struct place_record, record, place->records, place->count) {
        bool counts = is_begun ? record->is_begun || record->state == PLACE_GONE
                               : place_may_begin(record->state);

        if (counts && (!first || record->stamp < first->stamp) &&
            (place_half(place, id_prefix(&record->id)) == half || place_step(place, record, &next)))
            first = record;
    }
    return first;
}

static uint64_t place_id(const struct place_record *record)
{
    return record ? id_prefix(&record->id) : 0;
}

uint64_t place_current(const struct place *place)
{
    return place_id(place_first(place, place_half(place, place->config.self8), true));
}

uint64_t place_next(const struct place *place, uint64_t id8)
{
    unsigned half = place_half(place, id8);
    const struct place_record *next =
        place_first(place, half, true) ? NULL : place_first(place, half, false);
    struct place_cell cell;

    if (next && place_step(place, next, &cell) && place_first(place, !half, true))
        return 0;
    return place_id(next);
}

bool place_is_step(const struct place *place, uint64_t id8)
{
    const struct place_record *record = place_find(place, id8);
    struct place_cell next;

    return record && place_step(place, record, &next);
}

bool place_cell_next(const struct place *place, struct place_cell *next)
{
    const struct place_record *current =
        place_first(place, place_half(place, place->config.self8), true);

    return current && place_step(place, current, next);
}

uint64_t place_layout(struct place *place)
{
    uint64_t layout = place->layout + place->version + place->factors * 0xc4ceb9fe1a85ec53u;

    if (!place->knows_moves) {
        place->knows_moves = true;
        place->moves = place_id(place_first(place, 0, true));
        if (place->config.cell.epoch > 0)
            place->moves += 3 * place_id(place_first(place, 1, true)) +
                            (place_cell_pack(&place->config.cell) << 8);
    }
    layout += place->moves * 0x9e3779b97f4a7c15u;
    if (place->is_strict) /* records have stamps */
        layout += place->digest * 0xff51afd7ed558ccdu;
    return place->placed == 0 ? 0 : layout ? layout : 1; /* 0 is taken by the empty list */
}

uint64_t place_peers_layout(struct place *place)
{
    return place_layout(place) - place->version;
}

void place_cell_set(struct place *place, const struct place_cell *cell)
{
    uint32_t kept = 0;

    place->config.cell = *cell;
    place->is_fresh = place->knows_moves = false;
    for (uint32_t i = 0; i < place->count; i++) {
        if (place_is_listed(place, id_prefix(&place->records[i].id)))
            place->records[kept++] = place->records[i];
        else
            place_account(place, &place->records[i], false);
    }
    place->count = kept;
}

uint64_t place_digest(const struct place *place)
{
    return place->digest;
}

uint64_t place_hash_of(const struct place *place, const struct place_record *record)
{
    return place_record_hash(place, record, true);
}

bool place_is_moving(const struct place *place)
{
    return place_current(place) != 0;
}

/* --- owners */

/* Only the current move shows in the target: others wait their turn where they are. */
static bool place_may_own(const struct place_record *record, enum place_set set, uint64_t current)
{
    bool is_current = id_prefix(&record->id) == current;

    switch ((enum place_state)record->state) {
    case PLACE_JOINING:
        return set == PLACE_TARGET && is_current;
    case PLACE_ACTIVE:
    case PLACE_WEIGHING:
        return true;
    case PLACE_LEAVING:
    case PLACE_GONE:
        return set == PLACE_BASE || !is_current;
    case PLACE_OUT:
        return false;
    }
    ensure_unreachable();
}

/* What the table of a set is made of. */
struct place_part {
    enum place_set set;
    unsigned depth, half;
    uint64_t current[2]; /* whose move is under way in each half of the list */
};

/* How many first bits the owners of a set share with their partition. */
static unsigned place_depth(const struct place *place, enum place_set set)
{
    struct place_cell next;

    return set == PLACE_TARGET && place_cell_next(place, &next) ? next.depth
                                                                : place->config.cell.depth;
}

static struct place_table *place_table_of(struct place *place, unsigned class,
                                          const struct place_part *part)
{
    struct place_input input = {.records = place->eligible,
                                .replicas = place_replicas(place, class)};

    if (part->set == PLACE_TARGET && place->resizing.replicas > 0 && place->resizing.class == class)
        input.replicas = place->resizing.replicas;
    memcpy(input.seed, place->config.seed, sizeof input.seed);
    place_cell_range(place, class, part->depth, part->half, &input);
    array_each (const struct place_record, record, place->records, place->count) {
        uint64_t id8 = id_prefix(&record->id), current = part->current[place_half(place, id8)];

        if (record->state == PLACE_WEIGHING && part->set == PLACE_TARGET && id8 == current) {
            place->weighed = *record;
            place->weighed.weight = record->weight_next;
            if (record->has_labels_next) {
                place->weighed.host = record->host_next;
                place->weighed.zone = record->zone_next;
            }
            record = &place->weighed;
        }
        if (record->weight > 0 && place_cell_has(place, part->depth, part->half, id8) &&
            place_may_own(record, part->set, current))
            place->eligible[input.count++] = record;
    }
    return place_cache_take(place->config.cache, &input);
}

/* Takes the tables of one set; false: no memory for one. */
static bool place_take(struct place *place, enum place_set set, place_tables tables)
{
    struct place_part part = {
        .set = set,
        .depth = place_depth(place, set),
        .current = {place_id(place_first(place, 0, true)), place_id(place_first(place, 1, true))}};
    bool is_whole = true;

    for (unsigned i = 0; i < 2 * PREFIX_CLASSES; i++) {
        part.half = i % 2;
        if (!(place->classes >> i / 2 & 1) || part.half > part.depth - place->config.cell.view)
            continue;
        tables[i / 2][i % 2] = place_table_of(place, i / 2, &part);
        is_whole &= tables[i / 2][i % 2] != NULL;
    }
    return is_whole;
}

/* The new tables are taken before the old ones are dropped: an unchanged set keeps its table. */
static void place_renew(struct place *place)
{
    place_tables base = {{0}}, target = {{0}};

    place->prepared = 0;
    place->is_fresh = place_take(place, PLACE_BASE, base);
    place->is_fresh &= place_take(place, PLACE_TARGET, target);
    place_drop(place);
    memcpy(place->base, base, sizeof base);
    memcpy(place->target, target, sizeof target);
}

static void place_refresh(struct place *place)
{
    if (!place->is_fresh)
        place_renew(place);
}

/* The table that a partition is in; NULL: it is another cell's. */
static struct place_table *place_table_for(const struct place *place, place_tables tables,
                                           uint32_t partition)
{
    struct place_table **halves = tables[prefix_partition_class(&place->cut, partition)];

    for (unsigned half = 0; half < 2; half++)
        if (halves[half] && place_table_covers(halves[half], partition))
            return halves[half];
    return NULL;
}

/* A rank that stands empty: its peer is forgotten. */
static bool place_is_gone(const struct place *place, uint64_t id8)
{
    const struct place_record *record = place->gone > 0 ? place_find(place, id8) : NULL;

    return record && record->state == PLACE_GONE;
}

/* Adds the owners a table names: those of now, or those to come. */
static void place_owners_add(struct place *place, struct place_table *table, uint32_t partition,
                             bool is_base, struct place_owners *owners)
{
    unsigned width = 0;
    const uint16_t *row = table ? place_table_row(table, partition, &width) : NULL;

    ensure(width <= REPLICAS_MAX);
    for (unsigned i = 0; i < width; i++) {
        uint64_t id8 = place_table_id(table, row[i]);
        unsigned at = 0;

        if (place_is_gone(place, id8)) {
            owners->gone_count = (uint8_t)(owners->gone_count + is_base);
            continue;
        }
        while (at < owners->count && owners->peers[at].id8 != id8)
            at++;
        if (at == owners->count)
            owners->peers[owners->count++].id8 = id8;
        if (is_base) {
            owners->peers[at].is_base = true;
            owners->base_count++;
        } else {
            owners->peers[at].is_target = true;
            owners->target_count++;
        }
    }
}

/* Nothing moves: both sets are one. */
static void place_owners_same(struct place_owners *owners)
{
    for (uint8_t i = 0; i < owners->count; i++)
        owners->peers[i].is_target = true;
    owners->target_count = owners->count;
}

/* All owners are forgotten, by an operator who knew: those to come begin with what they have. */
static void place_owners_lost(struct place_owners *owners)
{
    for (uint8_t i = 0; i < owners->count; i++)
        owners->peers[i].is_base = true;
    owners->base_count = owners->count;
    owners->is_lost = true;
}

struct place_owners place_owners(struct place *place, uint32_t partition)
{
    unsigned class = prefix_partition_class(&place->cut, partition);
    struct place_table *base, *target;
    struct place_owners owners = {0};

    if (!(place->classes >> class & 1))
        return owners;
    place_refresh(place);
    if (!place->is_fresh)
        return owners; /* no memory for a table: no owner is known, the next call tries again */
    base = place_table_for(place, place->base, partition);
    target = place_table_for(place, place->target, partition);
    place_owners_add(place, base, partition, true, &owners);
    if (target == base)
        place_owners_same(&owners);
    else
        place_owners_add(place, target, partition, false, &owners);
    if (owners.base_count == 0 && owners.gone_count > 0)
        place_owners_lost(&owners);
    return owners;
}

unsigned place_fallbacks(struct place *place, uint32_t partition, uint64_t fallbacks[FALLBACKS_MAX])
{
    struct place_owners owners = place_owners(place, partition);

    if (owners.count == 0 || owners.base_count + owners.target_count < 2 * owners.count)
        return 0;
    return place_table_next(place_table_for(place, place->base, partition), partition, fallbacks);
}

static bool place_has_row(struct place *place, uint32_t partition, uint64_t id8)
{
    struct place_table *base = place_table_for(place, place->base, partition);
    struct place_table *target = place_table_for(place, place->target, partition);

    return ((base && place_table_has(base, partition, id8)) ||
            (target && place_table_has(target, partition, id8))) &&
           !place_is_gone(place, id8);
}

bool place_prepare(struct place *place, uint32_t count)
{
    uint32_t end = place_partition_count(place);

    place_refresh(place);
    for (; place->is_fresh && place->prepared < end && count > 0; count--) {
        uint32_t p = place->prepared;
        uint8_t bit = (uint8_t)(1u << p % 8);
        struct place_owners owners = place_owners(place, p); /* has the rows of both sets made */

        place->own[p / 8] &= (uint8_t)~bit;
        if (place_owners_find(&owners, place->config.self8) >= 0)
            place->own[p / 8] |= bit;
        place->prepared = place_partition_next(place, p);
    }
    return place->prepared < end;
}

bool place_owns(struct place *place, uint32_t partition, uint64_t id8)
{
    if (!(place->classes >> prefix_partition_class(&place->cut, partition) & 1))
        return false;
    place_refresh(place);
    if (!place->is_fresh)
        return false;
    if (id8 == place->config.self8 && partition < place->prepared)
        return place->own[partition / 8] >> partition % 8 & 1;
    return place_has_row(place, partition, id8);
}

void place_owners_ever(struct place *place, uint32_t partition, struct place_owners *owners)
{
    unsigned class = prefix_partition_class(&place->cut, partition);
    uint8_t used = place->classes;

    place->classes |= (uint8_t)(1u << class);
    place->is_fresh = place->is_fresh && place->base[class][0] && place->target[class][0];
    *owners = place_owners(place, partition);
    place->classes = used;
}

int place_owners_find(const struct place_owners *owners, uint64_t id8)
{
    for (uint8_t i = 0; i < owners->count; i++)
        if (owners->peers[i].id8 == id8)
            return i;
    return -1;
}
