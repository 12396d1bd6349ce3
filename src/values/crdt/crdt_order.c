/* crdt_order.c: keys with one order of changes (docs/internals/order.md). Their versions are agreed
 * on before they are written, so there is one at a time and nothing to merge. What copies do with
 * each other needs no second rule for that: all versions stand under one actor, and of two states
 * that have seen the same actor a merge keeps what was seen last.
 *
 *   row        ORDER: value at `version`      [PROMISE: seen as far as the ballot]
 *   version    ballot + count                 ballot: ms 48 bits | proposer 4 bits; count 12 bits
 *   metadata   revision u64 | n u8 | n x once | forgotten u64 | m u8 | m x dot
 *              [| fence dot, if the highest bit of m is set] [| lock dot, if the second highest
 *              of n is] | the client's (without the highest bit of n, as the first rows were
 *              written, a once begins: dot | revision u64 | flags)
 *   once       flags u8 (1 created, 2 counted, 4 answered; 5 bits: so many before it is another of
 *              the same actor, 0: none) [| actor u64] | stamp varint | revision varint
 *              [| number u64] [| size varint | answers]
 *   dot        actor u64 | stamp u64
 *
 * The m dots end with those of `time`, `closed`, `previous` (two), `purged` and `creator` that are
 * not 0, under the actors ORDER_TIMES + 0 to 5. Older releases read them as forgotten ids.
 * The last dot may be `date`. Older releases carry it over to later revisions, so its actor is
 * ORDER_DATE plus the low 48 bits of the revision to which it applies.
 *
 * Stamps and revisions of operations are differences to the operation before, those of the first to
 * the value's revision; the lowest bit is the sign. Each write carries up to 32 of them: that is
 * 200 bytes instead of 800.
 *
 * A version changes with each agreement, also with one that only writes down again what there is.
 * What clients see of a value, its tag above all, must not: so the value carries the version that
 * changed it last, its revision, and crdt_order_open puts that in the place of the version.
 *
 * An operation that comes late, after others did it for the same client, must not be done again.
 * The last ones are listed. Of those that are not any more the latest of each actor is known: what
 * is older may have been done. Comparing stamps of one actor alone, nobody's clock matters. */
#include "crdt_room.h"
#include "ensure.h"

#define ORDER_FIXED 50 /* bytes of metadata beside lists and the client's, with fence and lock */
#define ORDER_ONCE 37  /* bytes of one, at most, beside its answers */
#define ORDER_DOT 16
#define ORDER_TIMES UINT64_C(0xD47E000000000000)
#define ORDER_TIMES_COUNT 6u
#define ORDER_DATE UINT64_C(0xD47F000000000000)
#define ORDER_FENCED 0x80u
#define ORDER_SHORT 0x80u  /* with the number of operations: they are written as above */
#define ORDER_LOCKED 0x40u /* same: a transaction has the key */
#define ORDER_FLAGS_AT 8u  /* where that number stands */
#define ONCE_CREATED 1u
#define ONCE_NUMBER 2u
#define ONCE_ANSWERS 4u
#define ONCE_SAME 8u /* and above: how far before it is one of the same actor */

static uint64_t order_date_actor(uint64_t revision)
{
    return ORDER_DATE | (revision << 16 >> 16);
}

static bool order_has_date(const struct crdt_order *order)
{
    return order->date.stamp != 0 && order->date.actor == order->revision;
}

/* No actor is above these: their entries and values are the last. NULL: the row has no version. */
static const struct crdt_value *order_value(const struct crdt_object *object)
{
    unsigned count = object->value_count;

    return count > 0 && object->values[count - 1].actor == CRDT_ORDER_ACTOR
               ? &object->values[count - 1]
               : NULL;
}

uint64_t crdt_order_version(const struct crdt_object *object)
{
    const struct crdt_entry *entry = crdt_object_find(object, CRDT_ORDER_ACTOR);

    return entry ? entry->seen : 0;
}

uint64_t crdt_order_ballot(uint64_t version)
{
    return version & ~(uint64_t)(CRDT_BALLOT_VERSIONS - 1);
}

uint64_t crdt_order_promised(const struct crdt_object *object)
{
    const struct crdt_entry *promise = crdt_object_find(object, CRDT_PROMISE_ACTOR);
    uint64_t written = crdt_order_ballot(crdt_order_version(object));

    return promise && promise->seen > written ? promise->seen : written;
}

void crdt_order_promise(struct crdt_object *object, uint64_t ballot)
{
    struct crdt_entry *promise = &object->entries[object->entry_count];

    ensure(ballot > crdt_order_promised(object) && ballot == crdt_order_ballot(ballot));
    if (object->entry_count == 0) { /* a row has to hold something: the delete before all others */
        object->values[0] =
            (struct crdt_value){.actor = CRDT_ORDER_ACTOR, .stamp = 1, .kind = CRDT_TOMBSTONE};
        *promise++ = (struct crdt_entry){.actor = CRDT_ORDER_ACTOR, .seen = 1, .value_count = 1};
        object->entry_count = object->value_count = 1;
    }
    if (promise[-1].actor == CRDT_PROMISE_ACTOR)
        promise--;
    else
        object->entry_count++;
    *promise = (struct crdt_entry){
        .actor = CRDT_PROMISE_ACTOR, .seen = ballot, .value_first = object->value_count};
}

/* --- what clients see */

static struct dot order_read_dot(struct reader *in)
{
    struct dot dot = {.actor = read_u64(in)};

    dot.stamp = read_u64(in);
    return dot;
}

static void order_write_dot(struct writer *meta, const struct dot *dot)
{
    write_u64(meta, dot->actor);
    write_u64(meta, dot->stamp);
}

static uint64_t order_read_from(struct reader *in, uint64_t from)
{
    uint64_t more = read_varint(in);

    return from + (more >> 1 ^ (0 - (more & 1)));
}

static void order_write_from(struct writer *meta, uint64_t from, uint64_t to)
{
    uint64_t more = to - from;

    write_varint(meta, more << 1 ^ (0 - (more >> 63)));
}

/* What the numbers of the `at`th operation are counted from. */
static struct crdt_once order_before(const struct crdt_order *order, unsigned at)
{
    return at > 0 ? order->done[at - 1]
                  : (struct crdt_once){.id.stamp = order->revision, .revision = order->revision};
}

/* Reads the name and the revision of one more operation, and returns its flags. */
static uint8_t order_read_name(struct reader *in, const struct crdt_order *order,
                               struct crdt_once *once)
{
    struct crdt_once before = order_before(order, order->count);
    uint8_t flags = read_u8(in), same = flags / ONCE_SAME;

    if (same > order->count)
        in->is_bad = true;
    else
        once->id.actor = same > 0 ? order->done[order->count - same].id.actor : read_u64(in);
    once->id.stamp = order_read_from(in, before.id.stamp);
    once->revision = order_read_from(in, before.revision);
    return flags;
}

/* One more operation; false: the metadata is damaged. */
static bool order_read_once(struct reader *in, bool is_short, struct crdt_order *order)
{
    struct crdt_once once = {0};
    uint8_t flags;

    if (is_short) {
        flags = order_read_name(in, order, &once);
    } else {
        once.id = order_read_dot(in);
        once.revision = read_u64(in);
        flags = read_u8(in);
    }
    if (in->is_bad || order->count == CRDT_ONCE_MAX)
        return false;
    once.is_created = flags & ONCE_CREATED;
    once.has_number = flags & ONCE_NUMBER;
    once.number = once.has_number ? (int64_t)read_u64(in) : 0;
    once.answers = flags & ONCE_ANSWERS ? read_slice(in, read_varint(in)) : SLICE_NONE;
    order->done[order->count++] = once;
    return true;
}

static void order_read(struct slice *meta, struct crdt_order *order)
{
    struct reader in = reader_over(*meta);
    uint8_t count, left, flags;

    order->revision = read_u64(&in);
    count = read_u8(&in);
    left = count & (ORDER_LOCKED - 1);
    while (left > 0 && order_read_once(&in, count & ORDER_SHORT, order))
        left--;
    order->forgotten = read_u64(&in);
    flags = read_u8(&in);
    for (uint8_t i = 0; i < (flags & ~ORDER_FENCED); i++) {
        struct dot dot = order_read_dot(&in);
        uint64_t *times[] = {&order->time,           &order->closed, &order->previous.actor,
                             &order->previous.stamp, &order->purged, &order->creator};

        if (dot.actor - ORDER_TIMES < ORDER_TIMES_COUNT)
            *times[dot.actor - ORDER_TIMES] = dot.stamp;
        else if (dot.actor == order_date_actor(order->revision))
            order->date = (struct dot){order->revision, dot.stamp};
        else if (dot.actor >> 48 != ORDER_DATE >> 48 && order->forgot_count < CRDT_FORGOT_MAX)
            order->forgot[order->forgot_count++] = dot;
    }
    if (flags & ORDER_FENCED)
        order->fence = order_read_dot(&in);
    if (count & ORDER_LOCKED)
        order->lock = order_read_dot(&in);
    *meta = read_slice(&in, reader_left(&in));
}

/* The value as clients see it, and what else its metadata says. */
static struct crdt_value order_show(const struct crdt_value *value, struct crdt_order *order)
{
    struct crdt_value shown = *value;

    order->version = order->revision = value->stamp; /* the lists are too large to clear */
    order->count = order->forgot_count = 0;
    order->forgotten = order->time = order->closed = order->purged = order->creator = 0;
    order->fence = order->lock = order->previous = order->date = (struct dot){0};
    if (shown.meta.size > 0)
        order_read(&shown.meta, order);
    shown.actor = CRDT_SHOWN_ACTOR;
    shown.stamp = order->revision;
    return shown;
}

/* Returns when the value was last changed. The revision only has the time of its ballot, which may
 * be much earlier, but an operation's id is a timestamp. If the operation is no longer listed, the
 * latest forgotten id is an upper bound. */
static uint64_t order_changed(const struct crdt_order *order)
{
    uint64_t changed = order->forgotten;

    if (order->time != 0)
        return order->time;
    if (order_has_date(order))
        return order->date.stamp;
    for (unsigned i = order->count; i-- > 0;)
        if (order->done[i].revision == order->revision)
            return order->done[i].id.stamp;
    for (unsigned i = 0; i < order->forgot_count; i++)
        changed = changed > order->forgot[i].stamp ? changed : order->forgot[i].stamp;
    return changed > order->revision ? changed : order->revision;
}

void crdt_order_date(struct crdt_order *order, uint64_t now, uint64_t limit)
{
    /* order_changed uses any of these, depending on which ids are still listed. */
    bool is_ahead = order->revision > limit || order->forgotten > limit;

    for (unsigned i = 0; i < order->count; i++)
        is_ahead |= order->done[i].id.stamp > limit;
    for (unsigned i = 0; i < order->forgot_count; i++)
        is_ahead |= order->forgot[i].stamp > limit;
    if (is_ahead && order->time == 0)
        order->date = (struct dot){order->revision, now};
}

void crdt_order_open(struct crdt_object *object, struct crdt_order *order)
{
    const struct crdt_value *value = order_value(object);

    if (!value) { /* nothing, or what was written before the namespace was one of these */
        *order = (struct crdt_order){.version = crdt_order_version(object)};
        order->revision = order->version;
        crdt_object_clear(object);
        return;
    }
    object->values[0] = order_show(value, order);
    object->values[0].changed = order_changed(order);
    /* A write that keeps the revision, such as a lock, replaces listed ids and must not move it. */
    if (order->time == 0)
        order->date = (struct dot){order->revision, object->values[0].changed};
    object->entries[0] =
        (struct crdt_entry){.actor = CRDT_SHOWN_ACTOR, .seen = order->revision, .value_count = 1};
    object->entry_count = object->value_count = 1;
    object->gone_count = 0;
}

bool crdt_order_is_closed(const struct crdt_object *object)
{
    return object->entry_count > 0 &&
           object->entries[object->entry_count - 1].actor >= CRDT_ORDER_ACTOR &&
           (object->value_count == 0 || object->values[0].actor == CRDT_ORDER_ACTOR);
}

/* The version stays seen: who still holds it learns that it is gone. */
void crdt_order_release(struct crdt_object *object)
{
    const struct crdt_value *value = order_value(object);
    struct crdt_entry *entry = object->entries;
    struct crdt_value shown;
    struct crdt_order order;

    if (!value)
        return;
    while (entry->actor < CRDT_SHOWN_ACTOR)
        entry++;
    if (entry->actor != CRDT_SHOWN_ACTOR && object->entry_count == OBJECT_ENTRIES_MAX)
        return;
    if (entry->actor != CRDT_SHOWN_ACTOR) { /* then it is that of the order */
        memmove(entry + 1, entry,
                (size_t)(object->entries + object->entry_count++ - entry) * sizeof(*entry));
        *entry = (struct crdt_entry){.actor = CRDT_SHOWN_ACTOR,
                                     .value_first = entry->value_first,
                                     .gone_first = entry->gone_first};
    }
    entry[1].value_count = 0;
    shown = order_show(value, &order);
    if (shown.stamp > entry->seen) {
        object->values[entry->value_first] = shown;
        entry->seen = shown.stamp;
        entry->value_count = 1;
    }
    object->value_count = entry->value_first + entry->value_count;
    entry[1].value_first = object->value_count;
}

uint64_t crdt_order_latest(const struct crdt_object *object)
{
    const struct crdt_value *value = order_value(object);
    uint64_t latest = crdt_object_stamp_max(object);
    struct crdt_order order;

    if (!value)
        return latest;
    (void)order_show(value, &order);
    for (unsigned i = 0; i < order.count; i++)
        latest = latest > order.done[i].id.stamp ? latest : order.done[i].id.stamp;
    for (unsigned i = 0; i < order.forgot_count; i++)
        latest = latest > order.forgot[i].stamp ? latest : order.forgot[i].stamp;
    return latest > order.forgotten ? latest : order.forgotten;
}

bool crdt_order_is_locked(const struct crdt_object *object)
{
    const struct crdt_value *value = order_value(object);

    return value && value->meta.size > ORDER_FLAGS_AT &&
           (value->meta.data[ORDER_FLAGS_AT] & ORDER_LOCKED);
}

struct dot crdt_order_locked(const struct crdt_object *object)
{
    CRDT_SCRATCH struct crdt_order order;

    if (!crdt_order_is_locked(object))
        return (struct dot){0};
    (void)order_show(order_value(object), &order);
    return order.lock;
}

struct dot crdt_order_fence(const struct crdt_object *object)
{
    CRDT_SCRATCH struct crdt_order order;

    if (!order_value(object))
        return (struct dot){0};
    (void)order_show(order_value(object), &order);
    return order.fence;
}

uint64_t crdt_order_revision(const struct crdt_object *object)
{
    const struct crdt_value *value = order_value(object);
    uint64_t revision = !value                  ? 0
                        : value->meta.size >= 8 ? bytes_load_u64(value->meta.data)
                                                : value->stamp;

    return revision > 1 ? revision : 0;
}

static uint64_t order_seen(const struct crdt_object *object, uint64_t actor)
{
    const struct crdt_entry *entry = crdt_object_find(object, actor);

    return entry ? entry->seen : 0;
}

uint64_t crdt_object_ballot(const struct crdt_object *object)
{
    return order_seen(object, CRDT_BALLOT_ACTOR);
}

enum status crdt_object_note(struct crdt_object *object, uint64_t actor, uint64_t seen)
{
    CRDT_SCRATCH struct crdt_object note;

    crdt_object_clear(&note);
    note.is_head = object->is_head;
    note.entries[note.entry_count++] = (struct crdt_entry){.actor = actor, .seen = seen};
    return crdt_object_merge(object, &note);
}

enum status crdt_object_note_time(struct crdt_object *object, uint64_t time)
{
    uint64_t before = order_seen(object, CRDT_TIME_ACTOR); /* it may come from a causal context */
    enum status status = crdt_object_note(object, CRDT_AHEAD_ACTOR, crdt_object_stamp_max(object));

    time = time > before ? time : before + 1;
    return status == STATUS_OK ? crdt_object_note(object, CRDT_TIME_ACTOR, time) : status;
}

enum status crdt_object_note_misdated(struct crdt_object *object)
{
    return crdt_object_note(object, CRDT_MISDATED_ACTOR, crdt_object_time(object));
}

/* Older versions make no note. Their write shows as a time far below its timestamp, but only until
 * the key is written near the wrong time. */
uint64_t crdt_object_misdated_until(const struct crdt_object *object)
{
    uint64_t noted = order_seen(object, CRDT_MISDATED_ACTOR);

    return noted ? noted
                 : order_seen(object, CRDT_AHEAD_ACTOR) >
                       order_seen(object, CRDT_TIME_ACTOR) + crdt_stamp_of(CRDT_CLOCK_WRONG_MS);
}

static uint64_t order_time(const struct crdt_object *object, bool is_closed)
{
    CRDT_SCRATCH struct crdt_order order;

    if (!crdt_order_is_closed(object) || !order_value(object)) {
        uint64_t stamp = crdt_object_stamp_max(object);

        return order_seen(object, CRDT_AHEAD_ACTOR) == stamp ? order_seen(object, CRDT_TIME_ACTOR)
                                                             : stamp;
    }
    (void)order_show(order_value(object), &order);
    return is_closed && order.closed > order.time ? order.closed : order.time;
}

uint64_t crdt_object_time(const struct crdt_object *object)
{
    return order_time(object, false);
}

uint64_t crdt_object_closed(const struct crdt_object *object)
{
    return order_time(object, true);
}

bool crdt_object_is_purged(const struct crdt_object *object)
{
    bool is_purged = false;

    for (unsigned i = 0; i < object->value_count; i++) {
        if (object->values[i].kind != CRDT_TOMBSTONE)
            return false;
        is_purged |= object->values[i].expires == CRDT_PURGED;
    }
    return is_purged;
}

enum status crdt_object_note_purge(struct crdt_object *object, uint64_t stamp)
{
    return crdt_object_note(object, CRDT_PURGE_ACTOR, stamp);
}

uint32_t crdt_object_creator(const struct crdt_object *object)
{
    const struct crdt_value *value = order_value(object);
    struct crdt_order order;

    if (!value)
        return 0;
    (void)order_show(value, &order);
    return (uint32_t)order.creator;
}

uint64_t crdt_object_last_purge(const struct crdt_object *object)
{
    CRDT_SCRATCH struct crdt_order order;

    if (!crdt_order_is_closed(object) || !order_value(object))
        return order_seen(object, CRDT_PURGE_ACTOR);
    (void)order_show(order_value(object), &order);
    return order.purged;
}

uint64_t crdt_object_restores(const struct crdt_object *object)
{
    return order_seen(object, CRDT_RESTORE_ACTOR);
}

enum status crdt_object_count_restore(struct crdt_object *object)
{
    return crdt_object_note(object, CRDT_RESTORE_ACTOR, crdt_object_restores(object) + 1);
}

/* --- operations that are in the value */

const struct crdt_once *crdt_order_find(const struct crdt_order *order, const struct dot *id)
{
    for (unsigned i = 0; i < order->count; i++)
        if (order->done[i].id.actor == id->actor && order->done[i].id.stamp == id->stamp)
            return &order->done[i];
    return NULL;
}

uint64_t crdt_order_origin(const struct crdt_order *order)
{
    for (unsigned i = 0; i < order->count; i++) {
        struct slice answers = order->done[i].answers;

        if (order->done[i].revision == order->revision && answers.size == CRDT_RESTORED_SIZE + 8 &&
            slice_has_prefix(answers, slice_text(CRDT_RESTORED)))
            return bytes_load_u64(answers.data + CRDT_RESTORED_SIZE);
    }
    return order->revision;
}

uint64_t crdt_order_forgot(const struct crdt_order *order, uint64_t actor)
{
    uint64_t stamp = order->forgotten;

    for (unsigned i = 0; i < order->forgot_count; i++)
        if (order->forgot[i].actor == actor && order->forgot[i].stamp > stamp)
            stamp = order->forgot[i].stamp;
    return stamp;
}

/* The place of an actor; one that was not heard of for longest makes room, and counts among all
 * others from then on. */
static struct dot *order_forgot_at(struct crdt_order *order, uint64_t actor)
{
    struct dot *oldest = order->forgot;

    for (unsigned i = 0; i < order->forgot_count; i++) {
        if (order->forgot[i].actor == actor)
            return &order->forgot[i];
        if (order->forgot[i].stamp < oldest->stamp)
            oldest = &order->forgot[i];
    }
    if (order->forgot_count < CRDT_FORGOT_MAX)
        oldest = &order->forgot[order->forgot_count++];
    else if (oldest->stamp > order->forgotten)
        order->forgotten = oldest->stamp;
    *oldest = (struct dot){actor, 0};
    return oldest;
}

static void order_forget(struct crdt_order *order, unsigned at)
{
    struct dot *forgot = order_forgot_at(order, order->done[at].id.actor);

    if (order->done[at].id.stamp > forgot->stamp)
        forgot->stamp = order->done[at].id.stamp;
    order->count--;
    memmove(order->done + at, order->done + at + 1, (order->count - at) * sizeof(order->done[0]));
}

void crdt_order_note(struct crdt_order *order, const struct crdt_once *once)
{
    uint64_t ms = crdt_stamp_ms(once->id.stamp);

    for (unsigned i = order->count; i-- > 0;)
        if (crdt_stamp_ms(order->done[i].id.stamp) + CRDT_ONCE_KEEP_MS < ms)
            order_forget(order, i);
    if (order->count == CRDT_ONCE_MAX)
        order_forget(order, 0);
    order->done[order->count++] = *once;
}

void crdt_order_over(struct crdt_order *order, uint64_t actor, uint64_t below)
{
    bool has_place = order->forgot_count < CRDT_FORGOT_MAX;

    for (unsigned i = 0; i < order->forgot_count; i++)
        has_place |= order->forgot[i].actor == actor;
    for (unsigned i = order->count; has_place && i-- > 0;)
        if (order->done[i].id.actor == actor && order->done[i].id.stamp < below)
            order_forget(order, i);
}

/* --- what was written before */

bool crdt_order_is_before(const struct crdt_object *object)
{
    return crdt_order_version(object) <= 1 && crdt_object_types(object) != 0;
}

/* Joins what is counted. Who made a part of it may have counted more than once, so all that is
 * known is up to when. Returns the body. */
static struct slice order_join(const struct crdt_object *object, struct crdt_order *order,
                               struct writer *body)
{
    int64_t count;

    (void)(crdt_counter_value(object, &count) == STATUS_OK); /* else the nearest there is */
    write_varint(body, count > 0 ? (uint64_t)count : 0);
    write_varint(body, count < 0 ? -(uint64_t)count : 0);
    for (unsigned i = 0; i < object->value_count; i++)
        order_forgot_at(order, object->values[i].actor)->stamp = object->values[i].stamp;
    return writer_done(body);
}

/* That is what a reader was shown: the newest of siblings, or all that was counted. */
void crdt_order_adopt(struct crdt_object *object, struct crdt_order *order, uint64_t version,
                      uint8_t *room)
{
    struct writer body = writer_over(room, CRDT_UPDATE_ROOM);
    CRDT_SCRATCH struct crdt_hll hll;
    struct crdt_value value;
    uint16_t at;

    *order = (struct crdt_order){.version = crdt_order_version(object), .revision = version};
    (void)crdt_object_expire(object, 0); /* each value has its own end then */
    if (!crdt_object_winner(object, &at))
        ensure_unreachable(); /* crdt_order_is_before */
    value = object->values[at];
    if (value.kind == CRDT_COUNTER) {
        value.body = order_join(object, order, &body);
    } else {
        crdt_order_note(order, &(struct crdt_once){.id = {value.actor, value.stamp},
                                                   .revision = version,
                                                   .is_created = true});
    }
    if (value.kind == CRDT_HLL) {
        crdt_hll_of_object(&hll, object);
        crdt_hll_encode(&hll, &body);
        value.body = writer_done(&body);
    }
    value.body_size = (uint32_t)value.body.size;
    crdt_object_clear(object);
    if (crdt_object_write(object, NULL, CRDT_SHOWN_ACTOR, version, &value) != STATUS_OK)
        ensure_unreachable();
}

/* --- back into a row */

static size_t order_size(const struct crdt_order *order, unsigned times)
{
    size_t size = ORDER_FIXED + (CRDT_FORGOT_MAX + times) * ORDER_DOT + order->count * ORDER_ONCE;

    for (unsigned i = 0; i < order->count; i++)
        size += order->done[i].answers.size + (order->done[i].answers.size > 0 ? 2u : 0u);
    return size;
}

static void order_write_once(struct writer *meta, const struct crdt_order *order, unsigned at)
{
    const struct crdt_once *once = &order->done[at];
    struct crdt_once before = order_before(order, at);
    unsigned same = 1;

    while (same <= at && order->done[at - same].id.actor != once->id.actor)
        same++;
    if (same > at)
        same = 0;
    write_u8(meta, (uint8_t)((once->is_created ? ONCE_CREATED : 0) |
                             (once->has_number ? ONCE_NUMBER : 0) |
                             (once->answers.size > 0 ? ONCE_ANSWERS : 0) | same * ONCE_SAME));
    if (same == 0)
        write_u64(meta, once->id.actor);
    order_write_from(meta, before.id.stamp, once->id.stamp);
    order_write_from(meta, before.revision, once->revision);
    if (once->has_number)
        write_u64(meta, (uint64_t)once->number);
    if (once->answers.size > 0) {
        ensure(once->answers.size <= CRDT_ANSWERS_MAX);
        write_varint(meta, once->answers.size);
        write_slice(meta, once->answers);
    }
}

void crdt_order_close(struct crdt_object *object, struct crdt_order *order, uint64_t version,
                      uint8_t room[META_SIZE_MAX])
{
    const uint64_t stamps[] = {order->time,           order->closed, order->previous.actor,
                               order->previous.stamp, order->purged, order->creator};
    unsigned times = order_has_date(order);
    struct crdt_value *value = &object->values[0];
    struct writer meta = writer_over(room, META_SIZE_MAX);

    if (object->value_count == 0)
        *value = (struct crdt_value){.kind = CRDT_TOMBSTONE};
    ensure(object->value_count <= 1 &&
           value->meta.size <= META_SIZE_MAX - ORDER_FIXED - CRDT_FORGOT_MAX * ORDER_DOT);
    for (unsigned i = 0; i < ORDER_TIMES_COUNT; i++)
        times += stamps[i] != 0;
    for (unsigned i = 0; i < order->count; i++)
        if (order->done[i].answers.size > CRDT_ANSWERS_SHORT &&
            order_size(order, times) + value->meta.size > META_SIZE_MAX)
            order->done[i].answers = SLICE_NONE;
    while (order->count > 0 && order_size(order, times) + value->meta.size > META_SIZE_MAX)
        order_forget(order, 0);
    /* The times take the place of forgotten ids if the client's metadata leaves no other room. */
    while (ORDER_FIXED + (order->forgot_count + times) * ORDER_DOT + value->meta.size >
           META_SIZE_MAX)
        if (order->forgot[--order->forgot_count].stamp > order->forgotten)
            order->forgotten = order->forgot[order->forgot_count].stamp;
    write_u64(&meta, order->revision);
    write_u8(&meta, (uint8_t)(order->count | ORDER_SHORT | (order->lock.stamp ? ORDER_LOCKED : 0)));
    for (unsigned i = 0; i < order->count; i++)
        order_write_once(&meta, order, i);
    write_u64(&meta, order->forgotten);
    write_u8(&meta,
             (uint8_t)((order->forgot_count + times) | (order->fence.stamp ? ORDER_FENCED : 0)));
    for (unsigned i = 0; i < order->forgot_count; i++)
        order_write_dot(&meta, &order->forgot[i]);
    for (unsigned i = 0; i < ORDER_TIMES_COUNT; i++)
        if (stamps[i] != 0)
            order_write_dot(&meta, &(struct dot){ORDER_TIMES + i, stamps[i]});
    if (order_has_date(order))
        order_write_dot(&meta, &(struct dot){order_date_actor(order->revision), order->date.stamp});
    if (order->fence.stamp)
        order_write_dot(&meta, &order->fence);
    if (order->lock.stamp)
        order_write_dot(&meta, &order->lock);
    write_slice(&meta, value->meta);
    value->meta = writer_done(&meta);
    value->actor = CRDT_ORDER_ACTOR;
    value->stamp = version;
    object->entries[0] =
        (struct crdt_entry){.actor = CRDT_ORDER_ACTOR, .seen = version, .value_count = 1};
    object->entry_count = object->value_count = 1;
    object->gone_count = 0;
}
