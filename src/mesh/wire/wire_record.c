/* wire_record.c: what is signed, hashed or kept, in fixed layouts. One value has one spelling: no
 * optional part, no padding, nothing behind the end. A record begins with the name and version of
 * its layout, so that a signature over one kind never counts for another. Drawn in
 * proto/record.md. */
#include "wire.h"
#include "text.h"

#define WIRE_SELF_MAGIC "gos-self-1"
#define WIRE_PLACE_MAGIC "gos-place-1"
#define WIRE_WEIGHING_MAGIC "gos-place-2" /* of a peer that is WEIGHING: one weight more */
#define WIRE_BEGUN_MAGIC "gos-place-3"    /* of a move that has begun: the same fields */
#define WIRE_CELL_MAGIC "gos-place-4"     /* where there are several cells: any record */
#define WIRE_LABELS_MAGIC "gos-place-5"   /* of a peer whose host or zone changes: WEIGHING */
#define WIRE_LIFE_MAGIC "gos-place-6"     /* of a peer that lost promises: any record */
#define WIRE_FACTORS_MAGIC "gos-place-7"  /* any record, once a replication factor was changed */
#define WIRE_SPACE_MAGIC "gos-namespace-1"
#define WIRE_PLACEMENT_MAGIC "gos-namespace-2" /* the same, with the placement after the name */
#define WIRE_FOUNDING_MAGIC "gos-founding-1"

/* Bytes of a text constant without its closing zero. */
#define WIRE_TEXT_SIZE(text) (sizeof(text) - 1)
#define WIRE_LABEL_SIZE_MAX (1 + NAME_SIZE_MAX)

/* Greatest records: what a limit in the table must leave room for. */
#define WIRE_SELF_SIZE_MAX                                                                         \
    (WIRE_TEXT_SIZE(WIRE_SELF_MAGIC) + CLUSTER_ID_SIZE + PUBLIC_KEY_SIZE + 5 * 8 + 2 + 2 + 1 +     \
     SELF_ADDRESSES_MAX * WIRE_ADDRESS_SIZE_MAX + 2 + 3 * WIRE_LABEL_SIZE_MAX + 2 +                \
     TAGS_SIZE_MAX + 4 + SIGNATURE_SIZE)
#define WIRE_PLACE_SIZE_MAX                                                                        \
    (WIRE_TEXT_SIZE(WIRE_PLACE_MAGIC) + NODE_ID_SIZE + 2 + 8 + 4 * WIRE_LABEL_SIZE_MAX + 4 * 8 + 2)
#define WIRE_SPACE_SIZE_MAX (WIRE_TEXT_SIZE(WIRE_SPACE_MAGIC) + 1 + NS_SIZE_MAX + 2 + 6 + 5 * 8)

#define WIRE_BEGUN 1u        /* the move has begun */
#define WIRE_MOVING 4u       /* in the placement of a namespace */
#define WIRE_BUCKET_SHIFT 3u /* the position of the bucket mark in the same byte */
#define WIRE_LABELS_NEXT 2u  /* labels to come follow; from gos-place-6 on */

_Static_assert(WIRE_SELF_SIZE_MAX <= SELF_RECORD_SIZE_MAX, "the greatest self record fits SELF");
_Static_assert(WIRE_PLACE_SIZE_MAX <= PLACE_RECORD_SIZE_MAX, "the greatest row fits PLACE");
_Static_assert(WIRE_SPACE_SIZE_MAX <= NAMESPACE_RECORD_SIZE_MAX, "the greatest row fits NAMESPACE");

/* Consumes the name of a layout; another one makes `in` bad. */
static void wire_magic_read(struct reader *in, struct slice magic)
{
    if (!slice_equal(read_slice(in, magic.size), magic))
        in->is_bad = true;
}

/* Restores a writer that a record did not fit. */
static enum status wire_record_end(struct writer *out, const struct writer *before)
{
    if (!out->is_full)
        return STATUS_OK;
    *out = *before;
    return STATUS_FULL;
}

/* A host or zone. */
static bool wire_label_is_valid(const struct label *label)
{
    return label->size <= NAME_SIZE_MAX &&
           text_is_visible(slice_of((const uint8_t *)label->text, label->size));
}

static bool wire_tags_are_valid(struct slice tags)
{
    struct reader in = reader_over(tags);

    while (reader_left(&in) > 0) {
        struct slice tag = read_slice(&in, read_u8(&in));

        if (in.is_bad || tag.size < 2 || tag.data[0] == '=' || !memchr(tag.data, '=', tag.size) ||
            !text_is_visible(tag))
            return false;
    }
    return tags.size <= TAGS_SIZE_MAX;
}

/* The name of a peer: [a-z][a-z0-9-]{0,62}. It stands in Gossamer-Route. */
static bool wire_name_is_valid(const struct label *name)
{
    if (name->size == 0 || name->size > NAME_SIZE_MAX)
        return false;
    for (unsigned i = 0; i < name->size; i++) {
        char c = name->text[i];
        bool is_letter = c >= 'a' && c <= 'z';
        bool is_digit_or_dash = (c >= '0' && c <= '9') || c == '-';
        if (!is_letter && (i == 0 || !is_digit_or_dash))
            return false;
    }
    return true;
}

static bool wire_address_is_valid(const struct address *address)
{
    return (address->family == 4 || address->family == 6) && address->port != 0;
}

static bool wire_self_is_valid(const struct self_record *self)
{
    if (self->actor == 0 || self->protocol_min == 0 || self->protocol_min > self->protocol_max)
        return false;
    if (self->address_count == 0 || self->address_count > SELF_ADDRESSES_MAX)
        return false;
    for (unsigned i = 0; i < self->address_count; i++)
        if (!wire_address_is_valid(&self->addresses[i]))
            return false;
    return wire_name_is_valid(&self->name) && wire_label_is_valid(&self->host) &&
           wire_label_is_valid(&self->zone) && wire_tags_are_valid(self->tags);
}

enum status wire_self_encode(const struct self_record *self,
                             const uint8_t cluster_id[CLUSTER_ID_SIZE], struct writer *out)
{
    if (!wire_self_is_valid(self))
        return STATUS_BAD;
    struct writer before = *out;
    write_slice(out, slice_text(WIRE_SELF_MAGIC));
    write_bytes(out, cluster_id, CLUSTER_ID_SIZE);
    write_bytes(out, self->public_key, PUBLIC_KEY_SIZE);
    write_u64(out, self->incarnation);
    write_u64(out, self->boot_counter);
    write_u64(out, self->actor);
    write_u64(out, self->epoch);
    write_u16(out, self->flags);
    if (self->flags & SELF_OVERTAKES)
        write_u64(out, self->overtaken);
    write_u8(out, self->protocol_min);
    write_u8(out, self->protocol_max);
    write_u8(out, self->address_count);
    for (unsigned i = 0; i < self->address_count; i++)
        wire_address_write(out, &self->addresses[i]);
    write_u16(out, self->http_port);
    write_label(out, &self->name);
    write_label(out, &self->host);
    write_label(out, &self->zone);
    write_u16(out, (uint16_t)self->tags.size);
    write_slice(out, self->tags);
    write_u32(out, self->features);
    return wire_record_end(out, &before);
}

/* Reads everything between cluster id and signature. */
static void wire_self_read(struct reader *in, struct self_record *self)
{
    read_bytes(in, self->public_key, PUBLIC_KEY_SIZE);
    self->incarnation = read_u64(in);
    self->boot_counter = read_u64(in);
    self->actor = read_u64(in);
    self->epoch = read_u64(in);
    self->flags = read_u16(in);
    self->overtaken = self->flags & SELF_OVERTAKES ? read_u64(in) : 0;
    self->protocol_min = read_u8(in);
    self->protocol_max = read_u8(in);
    self->address_count = read_u8(in);
    for (unsigned i = 0; i < self->address_count && i < SELF_ADDRESSES_MAX; i++)
        wire_address_read(in, &self->addresses[i]);
    self->http_port = read_u16(in);
    read_label(in, &self->name);
    read_label(in, &self->host);
    read_label(in, &self->zone);
    self->tags = read_slice(in, read_u16(in));
    self->features = read_u32(in);
}

enum status wire_self_decode(struct slice record, const uint8_t cluster_id[CLUSTER_ID_SIZE],
                             struct self_record *self, struct slice *signed_part,
                             struct slice *signature)
{
    memset(self, 0, sizeof *self);
    *signed_part = *signature = SLICE_NONE;
    if (record.size > SELF_RECORD_SIZE_MAX || record.size < SIGNATURE_SIZE)
        return STATUS_BAD;
    *signed_part = slice_of(record.data, record.size - SIGNATURE_SIZE);
    *signature = slice_of(record.data + signed_part->size, SIGNATURE_SIZE);
    struct reader in = reader_over(*signed_part);
    wire_magic_read(&in, slice_text(WIRE_SELF_MAGIC));
    struct slice named = read_slice(&in, CLUSTER_ID_SIZE);
    if (in.is_bad)
        return STATUS_BAD;
    if (!slice_equal(named, slice_of(cluster_id, CLUSTER_ID_SIZE)))
        return STATUS_FOREIGN;
    wire_self_read(&in, self);
    return reader_is_done(&in) && wire_self_is_valid(self) ? STATUS_OK : STATUS_BAD;
}

static bool wire_place_is_valid(const struct place_record *place)
{
    return place->state >= PLACE_JOINING && place->state <= PLACE_WEIGHING &&
           (place->state == PLACE_WEIGHING ||
            (place->weight_next == 0 && !place->has_labels_next && place->resize.replicas == 0)) &&
           place->resize.replicas <= REPLICAS_MAX &&
           place->resize.class <= (place->resize.replicas ? REPLICAS_MAX : 0) &&
           (place_may_begin(place->state) || !place->is_begun) &&
           wire_label_is_valid(&place->host) && wire_label_is_valid(&place->zone) &&
           wire_label_is_valid(&place->host_next) && wire_label_is_valid(&place->zone_next);
}

static bool wire_place_has_factors(const struct place_record *place)
{
    return place->factors || place->resize.replicas;
}

/* The magic says which fields there are. */
static const char *wire_place_magic(const struct place_record *place)
{
    return wire_place_has_factors(place)    ? WIRE_FACTORS_MAGIC
           : place->life                    ? WIRE_LIFE_MAGIC
           : place->has_labels_next         ? WIRE_LABELS_MAGIC
           : place->cell                    ? WIRE_CELL_MAGIC
           : place->is_begun                ? WIRE_BEGUN_MAGIC
           : place->state == PLACE_WEIGHING ? WIRE_WEIGHING_MAGIC
                                            : WIRE_PLACE_MAGIC;
}

enum status wire_place_encode(const struct place_record *place, struct writer *out)
{
    if (!wire_place_is_valid(place))
        return STATUS_BAD;
    struct writer before = *out;
    bool has_life = place->life || wire_place_has_factors(place);
    bool has_cell = place->cell || place->has_labels_next || has_life;
    uint8_t labels_next = has_life && place->has_labels_next ? WIRE_LABELS_NEXT : 0;

    write_slice(out, slice_text(wire_place_magic(place)));
    write_bytes(out, place->id.bytes, NODE_ID_SIZE);
    write_u8(out, place->state);
    if (has_cell) {
        write_u8(out, (uint8_t)((place->is_begun ? WIRE_BEGUN : 0) | labels_next));
        write_u64(out, place->cell);
    }
    if (has_life)
        write_u32(out, place->life);
    if (wire_place_has_factors(place)) {
        write_u64(out, place->factors);
        write_u8(out, place->resize.class);
        write_u8(out, place->resize.replicas);
    }
    write_u16(out, place->weight);
    if (place->state == PLACE_WEIGHING || place->is_begun || has_cell)
        write_u16(out, place->weight_next);
    write_label(out, &place->host);
    write_label(out, &place->zone);
    if (place->has_labels_next) {
        write_label(out, &place->host_next);
        write_label(out, &place->zone_next);
    }
    write_u64(out, place->stamp);
    write_u64(out, place->by);
    return wire_record_end(out, &before);
}

enum status wire_place_decode(struct slice record, struct place_record *place)
{
    bool has_labels = slice_has_prefix(record, slice_text(WIRE_LABELS_MAGIC));
    bool has_factors = slice_has_prefix(record, slice_text(WIRE_FACTORS_MAGIC));
    bool has_life = has_factors || slice_has_prefix(record, slice_text(WIRE_LIFE_MAGIC));
    bool has_cell = has_labels || has_life || slice_has_prefix(record, slice_text(WIRE_CELL_MAGIC));
    bool is_begun = slice_has_prefix(record, slice_text(WIRE_BEGUN_MAGIC));
    bool has_next =
        is_begun || has_cell || slice_has_prefix(record, slice_text(WIRE_WEIGHING_MAGIC));
    struct reader in = reader_over(record);

    memset(place, 0, sizeof *place);
    (void)read_slice(&in, sizeof(WIRE_PLACE_MAGIC) - 1); /* all are as long */
    read_bytes(&in, place->id.bytes, NODE_ID_SIZE);
    place->state = read_u8(&in);
    if (has_cell) {
        uint8_t flags = read_u8(&in);

        if (flags > (has_life ? WIRE_BEGUN | WIRE_LABELS_NEXT : WIRE_BEGUN))
            return STATUS_BAD; /* one spelling */
        is_begun = (flags & WIRE_BEGUN) != 0;
        has_labels = has_labels || flags & WIRE_LABELS_NEXT;
        place->cell = read_u64(&in);
    }
    if (has_life)
        place->life = read_u32(&in);
    if (has_factors) {
        place->factors = read_u64(&in);
        place->resize.class = read_u8(&in);
        place->resize.replicas = read_u8(&in);
    }
    place->is_begun = is_begun;
    place->weight = read_u16(&in);
    if (has_next)
        place->weight_next = read_u16(&in);
    read_label(&in, &place->host);
    read_label(&in, &place->zone);
    place->has_labels_next = has_labels;
    if (has_labels) {
        read_label(&in, &place->host_next);
        read_label(&in, &place->zone_next);
    }
    place->stamp = read_u64(&in);
    place->by = read_u64(&in);
    if (!reader_is_done(&in) || !wire_place_is_valid(place) ||
        !slice_has_prefix(record, slice_text(wire_place_magic(place))))
        return STATUS_BAD;
    return STATUS_OK;
}

/* [A-Za-z0-9][A-Za-z0-9._-]*, "_default", CERTS_NAMESPACE or LOG_NAMESPACE. */
static bool wire_space_name_is_valid(struct slice name)
{
    if (slice_equal(name, slice_text("_default")) ||
        slice_equal(name, slice_text(CERTS_NAMESPACE)) ||
        slice_equal(name, slice_text(LOG_NAMESPACE)))
        return true;
    return name.size >= 1 && name.size <= NS_SIZE_MAX &&
           text_is_alnum(slice_of(name.data, 1), "") && text_is_alnum(name, "._-");
}

static uint8_t wire_space_placement(const struct space_settings *own)
{
    return (uint8_t)(own->placement | (own->is_moving ? WIRE_MOVING : 0) |
                     (unsigned)own->bucket << WIRE_BUCKET_SHIFT);
}

/* What is set lies in its range, what is not set is 0: one spelling. */
static bool wire_space_is_valid(const struct space_record *space)
{
    const struct space_settings *own = &space->settings;
    bool has_replicas = (own->set & SPACE_REPLICAS) != 0;
    bool has_consistency = (own->set & SPACE_CONSISTENCY) != 0;
    bool has_conflict = (own->set & SPACE_CONFLICT) != 0;
    bool has_ttl = (own->set & SPACE_TTL) != 0;
    bool has_balance = (own->set & SPACE_BALANCE) != 0;
    bool has_sloppy = (own->set & SPACE_SLOPPY) != 0;
    bool has_quota = (own->set & SPACE_QUOTA) != 0;
    bool is_strong = (own->set & SPACE_STRONG) != 0;

    return wire_space_name_is_valid(slice_of(space->name, space->name_size)) &&
           (!space->is_deleted ||
            (own->set & ~(space->replicas_stamp ? SPACE_REPLICAS | SPACE_STRONG : 0)) == 0) &&
           (!is_strong ||
            (space->replicas_stamp > 0 &&
             !slice_equal(slice_of(space->name, space->name_size), slice_text("_default")))) &&
           own->placement != PLACEMENT_SPREAD && own->placement <= PLACEMENT_TOGETHER &&
           (is_strong || (own->placement == PLACEMENT_UNSET && !own->is_moving)) &&
           own->bucket <= BUCKET_YES &&
           (has_replicas ? own->replicas >= 1 && own->replicas <= REPLICAS_MAX
                         : own->replicas == 0) &&
           (has_consistency ? own->consistency >= 1 && own->consistency <= 3
                            : own->consistency == 0) &&
           (has_conflict ? own->conflict >= CONFLICT_SIBLINGS && own->conflict <= CONFLICT_LWW
                         : own->conflict == 0) &&
           (has_ttl ? own->ttl_ms <= TTL_MAX_MS : own->ttl_ms == 0) &&
           (has_balance ? own->balance >= 1 && own->balance < BALANCE_POLICIES
                        : own->balance == 0) &&
           (has_sloppy ? own->sloppy >= SLOPPY_NO && own->sloppy <= SLOPPY_YES
                       : own->sloppy == 0) &&
           own->eviction <= EVICTION_SOONEST &&
           (own->eviction <= EVICTION_TTL_ONLY || own->quota >> SPACE_QUOTA_BITS == 0) &&
           own->quota < (own->eviction ? SPACE_QUOTA_TTL_ONLY : SPACE_QUOTA_EVICTS) &&
           has_quota == (space_quota_word(own) > 0);
}

enum status wire_space_encode(const struct space_record *space, struct writer *out)
{
    if (!wire_space_is_valid(space))
        return STATUS_BAD;
    struct writer before = *out;
    uint8_t placement = wire_space_placement(&space->settings);

    write_slice(out, slice_text(placement ? WIRE_PLACEMENT_MAGIC : WIRE_SPACE_MAGIC));
    write_u8(out, space->name_size);
    write_bytes(out, space->name, space->name_size);
    if (placement)
        write_u8(out, placement);
    write_u8(out, space->is_deleted);
    write_u8(out, space->settings.set);
    write_u8(out, space->settings.replicas);
    write_u8(out, space->settings.consistency);
    write_u8(out, space->settings.conflict);
    write_u64(out, space->settings.ttl_ms);
    if (space->settings.set & SPACE_BALANCE) /* older records have no room for it */
        write_u8(out, space->settings.balance);
    if (space->settings.set & SPACE_SLOPPY) /* same */
        write_u8(out, space->settings.sloppy);
    if (space->settings.set & SPACE_QUOTA) /* same */
        write_u64(out, space_quota_word(&space->settings));
    write_u64(out, space->stamp);
    write_u64(out, space->by);
    if (space->replicas_stamp)
        write_u64(out, space->replicas_stamp);
    return wire_record_end(out, &before);
}

/* The inverse of space_quota_word. */
static void wire_space_quota(uint64_t word, struct space_settings *own)
{
    uint64_t order = (word % SPACE_QUOTA_TTL_ONLY >> SPACE_QUOTA_BITS) - SPACE_QUOTA_ORDERS;

    own->quota = word;
    if (!(word & SPACE_QUOTA_EVICTS))
        return;
    own->eviction = word & SPACE_QUOTA_TTL_ONLY ? EVICTION_TTL_ONLY : EVICTION_ANY_KEY;
    own->quota = word % SPACE_QUOTA_TTL_ONLY;
    if (order < 1 || order > 3 || own->eviction + 2 * order > EVICTION_SOONEST)
        return;
    own->eviction = (uint8_t)(own->eviction + 2 * order);
    own->quota = word % (UINT64_C(1) << SPACE_QUOTA_BITS);
}

enum status wire_space_decode(struct slice record, struct space_record *space)
{
    memset(space, 0, sizeof *space);
    struct reader in = reader_over(record);
    bool has_placement = slice_has_prefix(record, slice_text(WIRE_PLACEMENT_MAGIC));

    wire_magic_read(&in, slice_text(has_placement ? WIRE_PLACEMENT_MAGIC : WIRE_SPACE_MAGIC));
    space->name_size = read_u8(&in);
    if (space->name_size > NS_SIZE_MAX)
        return STATUS_BAD;
    read_bytes(&in, space->name, space->name_size);
    if (has_placement) {
        uint8_t placement = read_u8(&in);

        if (placement == 0)
            return STATUS_BAD; /* that has the older layout */
        space->settings.placement = placement % WIRE_MOVING;
        space->settings.bucket = placement >> WIRE_BUCKET_SHIFT;
        space->settings.is_moving = (placement & WIRE_MOVING) != 0;
    }
    uint8_t is_deleted = read_u8(&in);
    space->is_deleted = is_deleted == 1;
    space->settings.set = read_u8(&in);
    space->settings.replicas = read_u8(&in);
    space->settings.consistency = read_u8(&in);
    space->settings.conflict = read_u8(&in);
    space->settings.ttl_ms = read_u64(&in);
    if (space->settings.set & SPACE_BALANCE)
        space->settings.balance = read_u8(&in);
    if (space->settings.set & SPACE_SLOPPY)
        space->settings.sloppy = read_u8(&in);
    if (space->settings.set & SPACE_QUOTA)
        wire_space_quota(read_u64(&in), &space->settings);
    space->stamp = read_u64(&in);
    space->by = read_u64(&in);

    bool is_long = reader_left(&in) > 0;

    if (is_long)
        space->replicas_stamp = read_u64(&in);
    if (is_long && space->replicas_stamp == 0)
        return STATUS_BAD; /* one spelling */
    return reader_is_done(&in) && is_deleted <= 1 && wire_space_is_valid(space) ? STATUS_OK
                                                                                : STATUS_BAD;
}

static bool wire_founding_is_valid(const struct founding_record *founding)
{
    return founding->partition_bits >= 1 && founding->partition_bits <= PARTITION_BITS_MAX &&
           founding->cell_depth <= CELL_DEPTH_MAX && founding->replicas >= 1 &&
           founding->replicas <= REPLICAS_MAX;
}

enum status wire_founding_encode(const struct founding_record *founding, struct writer *out)
{
    if (!wire_founding_is_valid(founding))
        return STATUS_BAD;
    struct writer before = *out;
    write_slice(out, slice_text(WIRE_FOUNDING_MAGIC));
    write_u64(out, founding->stamp);
    write_bytes(out, founding->founder.bytes, NODE_ID_SIZE);
    write_bytes(out, founding->hash_seed, HASH_SEED_SIZE);
    write_u8(out, founding->partition_bits);
    write_u8(out, founding->cell_depth);
    write_u8(out, founding->replicas);
    if (founding->has_strong_redis)
        write_u8(out, 1);
    return wire_record_end(out, &before);
}

enum status wire_founding_decode(struct slice record, struct founding_record *founding)
{
    memset(founding, 0, sizeof *founding);
    struct reader in = reader_over(record);
    wire_magic_read(&in, slice_text(WIRE_FOUNDING_MAGIC));
    founding->stamp = read_u64(&in);
    read_bytes(&in, founding->founder.bytes, NODE_ID_SIZE);
    read_bytes(&in, founding->hash_seed, HASH_SEED_SIZE);
    founding->partition_bits = read_u8(&in);
    founding->cell_depth = read_u8(&in);
    founding->replicas = read_u8(&in);
    founding->has_strong_redis = reader_left(&in) > 0;
    if (founding->has_strong_redis && read_u8(&in) != 1)
        return STATUS_BAD;
    return reader_is_done(&in) && wire_founding_is_valid(founding) ? STATUS_OK : STATUS_BAD;
}
