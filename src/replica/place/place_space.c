/* place_space.c: settings of namespaces. Placement says who holds a key, this says how it is held;
 * both are lists of last-writer records that every peer of the cell has, gossips and keeps, merged
 * by a total order, so that any order of arrival ends in the same list.
 *
 *        what is built in  <-  record "_default"  <-  record of the namespace
 *        (every setting)        (what it sets)         (what it sets)
 *
 * A namespace needs no record: it comes into being with its first key. A deleted record stays, or a
 * peer that slept would bring the old settings back. It takes no place from others, and goes when
 * NAMESPACES_GONE_MAX were deleted after it: which those are follows from the records alone, so all
 * peers end with the same list. */
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "ensure.h"
#include "hash.h"
#include "place.h"
#include "bisect.h"

#define SPACE_DEFAULT "_default"
#define SPACES_MAX (NAMESPACES_MAX + NAMESPACES_GONE_MAX)
#define SPACE_HINTS 1024u
#define SPACE_FORM_SIZE (1 + NS_SIZE_MAX + 1 + 7 + 8 + 8 + 24) /* bytes of the canonical form */

struct place_spaces {
    uint8_t seed[HASH_SEED_SIZE];
    uint32_t count;
    bool has_log;                            /* it has the record of LOG_NAMESPACE */
    uint64_t digest;                         /* sum of hashes of the records */
    uint16_t hints[SPACE_HINTS];             /* by the hash of a name: its probable index */
    struct space_record records[SPACES_MAX]; /* by name */
};

struct place_spaces *place_spaces_new(const uint8_t seed[HASH_SEED_SIZE])
{
    struct place_spaces *spaces = calloc(1, sizeof(*spaces));

    if (spaces)
        memcpy(spaces->seed, seed, HASH_SEED_SIZE);
    return spaces;
}

void place_spaces_delete(struct place_spaces *spaces)
{
    free(spaces);
}

/* The whole record in one spelling; for comparing and hashing only. */
static struct slice space_form(const struct space_record *record, uint8_t into[SPACE_FORM_SIZE])
{
    struct writer out = writer_over(into, SPACE_FORM_SIZE);

    write_u8(&out, record->name_size);
    write_bytes(&out, record->name, record->name_size);
    write_u8(&out, record->is_deleted);
    write_u8(&out, record->settings.set);
    write_u8(&out, record->settings.replicas);
    write_u8(&out, record->settings.consistency);
    write_u8(&out, record->settings.conflict);
    write_u64(&out, record->settings.ttl_ms);
    if (record->settings.set & SPACE_BALANCE)
        write_u8(&out, record->settings.balance);
    if (record->settings.set & SPACE_SLOPPY)
        write_u8(&out, record->settings.sloppy);
    if (record->settings.set & SPACE_QUOTA)
        write_u64(&out, space_quota_word(&record->settings));
    write_u64(&out, record->stamp);
    write_u64(&out, record->by);
    if (record->replicas_stamp)
        write_u64(&out, record->replicas_stamp);
    if (record->settings.placement || record->settings.is_moving || record->settings.bucket)
        write_u8(&out, (uint8_t)(record->settings.placement | record->settings.is_moving << 2 |
                                 record->settings.bucket << 3));
    ensure(!out.is_full);
    return writer_done(&out);
}

static uint64_t space_hash(const struct place_spaces *spaces, const struct space_record *record)
{
    uint8_t form[SPACE_FORM_SIZE];
    struct slice bytes = space_form(record, form);

    return hash_sip64(spaces->seed, bytes.data, bytes.size);
}

static bool space_is_newer(const struct space_record *a, const struct space_record *b)
{
    uint8_t form_a[SPACE_FORM_SIZE], form_b[SPACE_FORM_SIZE];

    if (a->stamp != b->stamp)
        return a->stamp > b->stamp;
    if (a->by != b->by)
        return a->by > b->by;
    return slice_compare(space_form(a, form_a), space_form(b, form_b)) > 0;
}

/* What goes by replicas_stamp, in one byte. */
static uint8_t space_kind(const struct space_record *record)
{
    const struct space_settings *own = &record->settings;

    return (uint8_t)((unsigned)own->replicas | (unsigned)own->placement << 3 |
                     (unsigned)own->is_moving << 5 | (own->set & SPACE_STRONG));
}

/* Tells whether the replicas of a are set later than those of b. */
static bool space_has_newer_replicas(const struct space_record *a, const struct space_record *b)
{
    if (a->replicas_stamp != b->replicas_stamp)
        return a->replicas_stamp > b->replicas_stamp;
    return a->replicas_stamp > 0 && space_kind(a) > space_kind(b);
}

/* The newer of two records of a name, with the newer replicas. */
static struct space_record space_join(const struct space_record *a, const struct space_record *b)
{
    const uint8_t kind = SPACE_REPLICAS | SPACE_STRONG;
    struct space_record joined = space_is_newer(a, b) ? *a : *b;
    const struct space_record *replicas = space_has_newer_replicas(a, b) ? a : b;

    if (a->replicas_stamp == 0 && b->replicas_stamp == 0)
        return joined;
    joined.settings.set =
        (uint8_t)((joined.settings.set & ~kind) | (replicas->settings.set & kind));
    joined.settings.replicas = replicas->settings.replicas;
    joined.settings.placement = replicas->settings.placement;
    joined.settings.is_moving = replicas->settings.is_moving;
    joined.replicas_stamp = replicas->replicas_stamp;
    return joined;
}

static struct slice space_name(const struct space_record *record)
{
    return slice_of(record->name, record->name_size);
}

/* The index of a name, or of the first record behind where it would stand. */
static uint32_t space_search(const struct place_spaces *spaces, struct slice name)
{
    uint32_t at;

    BISECT(at, spaces->count, slice_compare(space_name(&spaces->records[at]), name) < 0);
    return at;
}

/* A request looks up its namespace a dozen times. A wrong hint only costs a search. */
static uint32_t space_hint_slot(struct slice name)
{
    return hash_xxh64(0, name.data, name.size) % SPACE_HINTS;
}

static void space_update_hints(struct place_spaces *spaces)
{
    for (uint32_t i = 0; i < spaces->count; i++)
        spaces->hints[space_hint_slot(space_name(&spaces->records[i]))] = (uint16_t)i;
}

/* How many records are deleted, and which of them was first: `first` is spaces->count if none is.
 * Those that gave their namespace another class go last. */
static uint32_t space_gone(const struct place_spaces *spaces, uint32_t *first)
{
    uint32_t gone = 0;

    *first = spaces->count;
    for (uint32_t i = 0; i < spaces->count; i++) {
        const struct space_record *record = &spaces->records[i], *least = &spaces->records[*first];

        if (!record->is_deleted)
            continue;
        gone++;
        if (*first == spaces->count || (record->replicas_stamp > 0) < (least->replicas_stamp > 0) ||
            ((record->replicas_stamp > 0) == (least->replicas_stamp > 0) &&
             space_is_newer(least, record)))
            *first = i;
    }
    return gone;
}

static void space_drop(struct place_spaces *spaces, uint32_t at)
{
    struct space_record *record = &spaces->records[at];

    spaces->digest -= space_hash(spaces, record);
    spaces->count--;
    memmove(record, record + 1, (spaces->count - at) * sizeof(*record));
    space_update_hints(spaces);
}

/* Puts a record with a new name at its place. */
static enum status space_insert(struct place_spaces *spaces, const struct space_record *record)
{
    uint32_t first, gone = space_gone(spaces, &first), at;

    if (record->is_deleted && gone == NAMESPACES_GONE_MAX &&
        space_is_newer(&spaces->records[first], record))
        return STATUS_STALE; /* it would be the first to go */
    if ((record->is_deleted && gone == NAMESPACES_GONE_MAX) ||
        (spaces->count == SPACES_MAX && gone > 0))
        space_drop(spaces, first);
    if (spaces->count == SPACES_MAX)
        return STATUS_FULL;
    at = space_search(spaces, space_name(record));
    memmove(&spaces->records[at + 1], &spaces->records[at], (spaces->count - at) * sizeof(*record));
    spaces->count++;
    spaces->records[at] = *record;
    spaces->digest += space_hash(spaces, record);
    space_update_hints(spaces);
    return STATUS_OK;
}

static enum status space_merge(struct place_spaces *spaces, const struct space_record *record)
{
    uint32_t at = space_search(spaces, space_name(record)), first;
    struct space_record *known = &spaces->records[at], joined;
    uint8_t form[2][SPACE_FORM_SIZE];

    if (at == spaces->count || !slice_equal(space_name(known), space_name(record)))
        return space_insert(spaces, record);
    joined = space_join(record, known);
    if (slice_equal(space_form(&joined, form[0]), space_form(known, form[1])))
        return STATUS_STALE;
    spaces->digest -= space_hash(spaces, known);
    *known = joined;
    spaces->digest += space_hash(spaces, known);
    if (joined.is_deleted && space_gone(spaces, &first) > NAMESPACES_GONE_MAX)
        space_drop(spaces, first);
    return STATUS_OK;
}

/* Every peer derives the same record of LOG_NAMESPACE from the first `together` record that it
 * sees. That record is never deleted, so the tails of the logs keep their partitions and owners. */
enum status place_spaces_merge(struct place_spaces *spaces, const struct space_record *record)
{
    static const struct space_record log = {
        .name_size = sizeof(LOG_NAMESPACE) - 1,
        .name = LOG_NAMESPACE,
        .settings = {.set = SPACE_STRONG, .placement = PLACEMENT_TOGETHER},
        .stamp = 1,
        .replicas_stamp = 1};
    enum status status = space_merge(spaces, record);

    if (status == STATUS_OK && space_is_together(&record->settings) && !spaces->has_log)
        spaces->has_log = space_merge(spaces, &log) != STATUS_FULL;
    return status;
}

bool place_spaces_has_room(const struct place_spaces *spaces, struct slice name)
{
    const struct space_record *known = place_spaces_find(spaces, name);
    uint32_t first, set = spaces->count - space_gone(spaces, &first) - spaces->has_log;

    return set < NAMESPACES_MAX || (known && !known->is_deleted);
}

const struct space_record *place_spaces_find(const struct place_spaces *spaces, struct slice name)
{
    uint32_t at = spaces->hints[space_hint_slot(name)];

    if (at < spaces->count && slice_equal(space_name(&spaces->records[at]), name))
        return &spaces->records[at];
    at = space_search(spaces, name);
    if (at == spaces->count || !slice_equal(space_name(&spaces->records[at]), name))
        return NULL;
    return &spaces->records[at];
}

uint32_t place_spaces_count(const struct place_spaces *spaces)
{
    return spaces->count;
}

const struct space_record *place_spaces_at(const struct place_spaces *spaces, uint32_t index)
{
    ensure(index < spaces->count);
    return &spaces->records[index];
}

uint64_t place_spaces_name_hash(const struct place_spaces *spaces, struct slice name)
{
    return hash_sip64(spaces->seed, name.data, name.size);
}

uint64_t place_spaces_digest(const struct place_spaces *spaces)
{
    return spaces->digest;
}

uint8_t place_spaces_replicas(const struct place_spaces *spaces, struct slice name)
{
    const struct space_record *record = place_spaces_find(spaces, name);

    return record && record->settings.set & SPACE_REPLICAS ? record->settings.replicas : 0;
}

bool place_spaces_is_strong(const struct place_spaces *spaces, struct slice name)
{
    const struct space_record *record = place_spaces_find(spaces, name);

    return record && record->settings.set & SPACE_STRONG;
}

bool place_spaces_is_together(const struct place_spaces *spaces, struct slice name)
{
    const struct space_record *record = spaces->has_log ? place_spaces_find(spaces, name) : NULL;

    return record && space_is_together(&record->settings);
}

bool place_spaces_has_together(const struct place_spaces *spaces)
{
    for (uint32_t i = 0; spaces->has_log && i < spaces->count; i++)
        if (space_is_together(&spaces->records[i].settings) && spaces->records[i].name[0] != '_')
            return true;
    return false;
}

static unsigned space_class(const struct space_record *record, const struct place *place)
{
    return space_is_together(&record->settings) ? place_class_together(place)
                                                : place_class(place, record->settings.replicas);
}

unsigned place_spaces_class(const struct place_spaces *spaces, const struct place *place,
                            struct slice name)
{
    const struct space_record *record = place_spaces_find(spaces, name);

    return record ? space_class(record, place) : 0;
}

bool place_spaces_has_strong(const struct place_spaces *spaces)
{
    for (uint32_t i = 0; i < spaces->count; i++)
        if (spaces->records[i].settings.set & SPACE_STRONG)
            return true;
    return false;
}

uint8_t place_spaces_classes(const struct place_spaces *spaces, const struct place *place,
                             uint64_t *version)
{
    uint8_t used = 1;

    *version = 0;
    array_each (const struct space_record, record, spaces->records, spaces->count) {
        uint8_t form[1 + 8 + NS_SIZE_MAX];
        struct writer out = writer_over(form, sizeof(form));

        if (record->replicas_stamp == 0)
            continue;
        used |= (uint8_t)(1u << space_class(record, place));
        write_u8(&out, space_kind(record));
        write_u64(&out, record->replicas_stamp);
        write_slice(&out, space_name(record));
        *version += hash_sip64(spaces->seed, form, out.size);
    }
    return used;
}

static void space_apply(const struct place_spaces *spaces, struct slice name,
                        struct space_settings *settings)
{
    const struct space_record *record = place_spaces_find(spaces, name);
    const struct space_settings *own;

    if (!record)
        return;
    own = &record->settings;
    if (own->set & SPACE_REPLICAS)
        settings->replicas = own->replicas;
    if (own->set & SPACE_CONSISTENCY)
        settings->consistency = own->consistency;
    if (own->set & SPACE_CONFLICT)
        settings->conflict = own->conflict;
    if (own->set & SPACE_STRONG)
        settings->conflict = CONFLICT_STRONG;
    if (own->placement != PLACEMENT_UNSET)
        settings->placement = own->placement;
    settings->is_moving = own->is_moving;
    settings->bucket = own->bucket;
    if (own->set & SPACE_TTL)
        settings->ttl_ms = own->ttl_ms;
    if (own->set & SPACE_BALANCE)
        settings->balance = own->balance;
    if (own->set & SPACE_SLOPPY)
        settings->sloppy = own->sloppy;
    if (own->set & SPACE_QUOTA) {
        settings->quota = own->quota;
        settings->eviction = own->eviction;
    }
}

void place_spaces_apply(const struct place_spaces *spaces, struct slice name,
                        struct space_settings *settings)
{
    if (spaces->count == 0)
        return;
    space_apply(spaces, slice_text(SPACE_DEFAULT), settings);
    space_apply(spaces, name, settings);
}
