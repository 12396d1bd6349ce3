/* crdt.h: what a key holds and how copies of it become one: dotted version vector sets with values
 * and tombstones, causal contexts, and the hybrid clock that stamps writes. Pure functions over
 * plain structs, no allocation, no I/O (docs/internals/versions.md).
 *
 * A decoded object points into the bytes it was read from: keep those as long as the object. The
 * result of a write or merge points into the bytes of everything that went into it. */
#ifndef GOSSAMER_CRDT_H
#define GOSSAMER_CRDT_H

#include "bounds.h"
#include "bytes.h"
#include "message.h"
#include "status.h"
#include "types.h"

/* --- hybrid clock (crdt_clock.c), docs/internals/versions.md#clock */

#define CRDT_CLOCK_AHEAD_MS 60000u /* a stamp further ahead than this does not move our clock */
#define CRDT_CLOCK_ERROR_MS 2000u  /* the wall clocks of two peers may differ by so much */
/* Only a wrong wall clock can have moved an HLC further ahead than this. */
#define CRDT_CLOCK_WRONG_MS (CRDT_CLOCK_AHEAD_MS + CRDT_CLOCK_ERROR_MS + 3000u)
#define CRDT_STAMP_MAX (INT64_MAX) /* largest stamp an object or a context may name */

/* A clock starts as {0} or at a stamp known to be unused; these functions never set it back. */
struct crdt_clock {
    uint64_t last; /* what packets carry: largest stamp taken from the wall, a peer or a write */
    uint64_t far;  /* largest stamp issued beyond the limit on behalf of a key from the future */
};

/* crdt_clock_next issues a stamp above `last` and above `above`, the largest stamp seen in the key
 * (and in the context) that is written; `wall_ms` is the wall clock in ms. No stamp is issued
 * twice. If `above` is more than CRDT_CLOCK_AHEAD_MS ahead, the stamp is above it too, but the
 * clock stays where it is: one key from the future does not drag all others along. */
uint64_t crdt_clock_next(struct crdt_clock *clock, uint64_t wall_ms, uint64_t above);
/* crdt_clock_observe is the Lamport rule for a stamp a peer sent; it moves the clock no further
 * than CRDT_CLOCK_AHEAD_MS ahead of the wall. */
void crdt_clock_observe(struct crdt_clock *clock, uint64_t wall_ms, uint64_t remote);
/* crdt_stamp_ms returns the milliseconds in a stamp; crdt_stamp_of makes the first stamp of one. */
uint64_t crdt_stamp_ms(uint64_t stamp);
uint64_t crdt_stamp_of(uint64_t ms);

/* --- objects (crdt_object.c): the state of one key */

/* What a value is. The kinds from SET on are CRDT types: other readings of the same set of values,
 * merged by one rule (docs/internals/types.md). Numbers are on disk and on the wire; below 0x80. */
enum crdt_kind {
    CRDT_VALUE = 1, /* bytes of a client; with an empty body also: this element is in its set */
    CRDT_TOMBSTONE = 2,
    CRDT_SET = 3, /* head row of a set: its members are rows of their own */
    CRDT_MAP = 4, /* head row of a map: so are its fields */
    CRDT_COUNTER = 5,
    CRDT_FLAG = 6,
    CRDT_REGISTER = 7,
    CRDT_MVREGISTER = 8,
    CRDT_HLL = 9,
    CRDT_END = 10, /* no value: when the others end, for types of a single row */
    /* Of a key with one order: */
    CRDT_TABLE = 11, /* entries that change together (table.h) */
    CRDT_REDIS = 12, /* a list, set, hash, sorted set or stream as Redis has it (redis.h) */
};
#define CRDT_KIND_MAX CRDT_REDIS

#define CRDT_EXPIRES_MAX ((UINT64_C(1) << 48) - 1) /* wall ms: it is stored in 6 bytes */

/* One write that is not discarded. A tombstone has no metadata, and no body unless it has deleted a
 * counter. A value whose expiry has passed *is* a tombstone under the same dot: see
 * crdt_object_expire. */
struct crdt_value {
    uint64_t actor; /* with `stamp` the dot of the write */
    uint64_t stamp;
    uint64_t
        changed; /* not stored; set by crdt_order_open, and for a pending removal that is due */
    uint64_t expires; /* wall ms at which it turns into a tombstone, 0: never; part of the value */
    enum crdt_kind kind;
    uint32_t body_size; /* bytes; told in a head too, where `body` is empty */
    struct slice meta;  /* encoded metadata, carried and compared, never read */
    struct slice body;
};

/* What one actor contributed: of its dots up to `seen` those in `values` are live and all others
 * discarded; above `seen` those in `gone` are discarded and nothing is known of the rest. */
struct crdt_entry {
    uint64_t actor;
    uint64_t seen;
    uint16_t value_first, value_count; /* in `values`, stamps ascending, none above seen */
    uint16_t gone_first, gone_count;   /* in `gone`, ascending, all above seen */
};

/* A key. No entries: the key was never heard of. Entries without values: everything there was is
 * discarded, and this remembers it. */
struct crdt_object {
    bool is_head; /* bodies are left out; heads merge with heads only */
    uint16_t entry_count, value_count, gone_count;
    struct crdt_entry entries[OBJECT_ENTRIES_MAX]; /* actors ascending */
    struct crdt_value values[OBJECT_VALUES_MAX];   /* by (actor, stamp), each entry's in a row */
    uint64_t gone[OBJECT_GONE_MAX];                /* each entry's in a row */
};

/* crdt_object_clear makes an object without entries; it does not touch the arrays. */
void crdt_object_clear(struct crdt_object *object);
/* crdt_object_copy copies the used parts; slices point to where they pointed. */
void crdt_object_copy(struct crdt_object *into, const struct crdt_object *from);
/* crdt_object_decode reads what crdt_object_encode wrote of a full object; zero bytes are the
 * empty object. Exactly one spelling of a state is accepted. OK; BAD for anything else: `object` is
 * then empty. crdt_object_decode_head does the same for heads (zero bytes: an empty head). */
enum status crdt_object_decode(struct slice bytes, struct crdt_object *object) MUST_USE;
enum status crdt_object_decode_head(struct slice bytes, struct crdt_object *object) MUST_USE;
/* crdt_object_strip turns an object into its head: bodies go, sizes stay. */
void crdt_object_strip(struct crdt_object *object);
/* crdt_object_size returns the exact number of bytes crdt_object_encode writes. */
size_t crdt_object_size(const struct crdt_object *object);
/* crdt_object_encode writes the canonical bytes: equal states, equal bytes. A head writes a head.
 * OK; TOO_LARGE when it does not fit, then `out` is as it was. */
enum status crdt_object_encode(const struct crdt_object *object, struct writer *out) MUST_USE;

/* --- keys with one order (crdt_order.c), docs/internals/order.md. A row of such a key holds one
 * version and, for as long as somebody else may write the next, a promise. */

#define CRDT_FENCE_ACTOR UINT64_C(0xFFFFFFFFFFF5)    /* seen: see crdt_object_fence */
#define CRDT_BALLOT_ACTOR UINT64_C(0xFFFFFFFFFFF6)   /* conditional writes of an eventual key */
#define CRDT_MISDATED_ACTOR UINT64_C(0xFFFFFFFFFFF7) /* seen: see crdt_object_note_misdated */
#define CRDT_LOSS_ACTOR UINT64_C(0xFFFFFFFFFFF8)     /* seen: see crdt_counter_note_loss */
#define CRDT_RESTORE_ACTOR UINT64_C(0xFFFFFFFFFFF9)  /* seen: the number of restores */
#define CRDT_AHEAD_ACTOR UINT64_C(0xFFFFFFFFFFFA)    /* seen: the last stamp that was too late */
#define CRDT_TIME_ACTOR UINT64_C(0xFFFFFFFFFFFB)     /* seen: the true time of that write */
#define CRDT_PURGE_ACTOR UINT64_C(0xFFFFFFFFFFFC)    /* seen: the stamp of the latest purge */
#define CRDT_SHOWN_ACTOR UINT64_C(0xFFFFFFFFFFFD)    /* what clients see of a version */
#define CRDT_ORDER_ACTOR UINT64_C(0xFFFFFFFFFFFE)    /* all versions */
#define CRDT_PROMISE_ACTOR UINT64_C(0xFFFFFFFFFFFF)  /* seen: the ballot that is promised */
#define CRDT_BALLOT_VERSIONS 4096u                   /* in one ballot */
#define CRDT_ONCE_MAX 32u
#define CRDT_ONCE_KEEP_MS (2 * REQUEST_TIMEOUT_MAX_MS) /* then nobody repeats an operation */
#define CRDT_FORGOT_MAX 8u
#define CRDT_ANSWERS_SHORT 48u /* bytes that are kept as long as the name of their operation */
#define CRDT_ANSWERS_MAX 2048u /* and that are while the row has room for them */

/* An operation that is in the value: who repeats it gets its first answer. */
struct crdt_once {
    struct dot id;     /* given by the peer that took it from its client */
    uint64_t revision; /* that it made */
    bool is_created, has_number;
    int64_t number;       /* of a counter, after it */
    struct slice answers; /* to its steps (edit.h), empty: it had none, or they are too long */
};
struct crdt_order {
    uint64_t version, revision;
    uint8_t count, forgot_count;
    struct crdt_once done[CRDT_ONCE_MAX]; /* oldest first */
    struct dot forgot[CRDT_FORGOT_MAX]; /* the latest id of an actor that is not listed any more */
    uint64_t forgotten;                 /* the same for all other actors; 0: none */
    struct dot fence; /* lock of the last write that was made under one, and the latest token */
    struct dot lock;  /* the transaction that has the key: nobody else reads or changes it */
    struct dot date;  /* a revision and when it was written, where the ids may not show that */
    /* These are 0 unless the namespace has history (docs/internals/history.md#strong-keys). */
    uint64_t time;       /* from which this revision is current */
    uint64_t closed;     /* the next revision is later than this too */
    struct dot previous; /* the revision before this one, and its time */
    uint64_t purged;     /* the revision of the latest purge */
    uint64_t creator;    /* the writer (struct op) of a revision without a previous one, or 0 */
};

/* crdt_order_version returns the version of a row, 0: it has none. crdt_order_ballot returns the
 * ballot of a version, crdt_order_promised the largest ballot a row has to do with. */
uint64_t crdt_order_version(const struct crdt_object *object);
uint64_t crdt_order_ballot(uint64_t version);
uint64_t crdt_order_promised(const struct crdt_object *object);
/* crdt_object_ballot returns the highest ballot of a conditional write in an eventual key, or 0. */
uint64_t crdt_object_ballot(const struct crdt_object *object);
/* crdt_order_latest returns the largest stamp in a row, those of operations among them. */
uint64_t crdt_order_latest(const struct crdt_object *object);
/* crdt_order_date records `now` as the date of a new revision if it would otherwise be shown with a
 * date after `limit`. Ballots and ids must keep rising even after a clock was far ahead. */
void crdt_order_date(struct crdt_order *order, uint64_t now, uint64_t limit);
/* crdt_order_promise notes a ballot above that (ensured). */
void crdt_order_promise(struct crdt_object *object, uint64_t ballot);
/* crdt_order_open turns a row into what clients see, an ordinary object with one value or none;
 * crdt_order_close makes it the row of a version again, with metadata in `room`.
 * crdt_order_is_closed tells whether an object is such a row. */
void crdt_order_open(struct crdt_object *object, struct crdt_order *order);
void crdt_order_close(struct crdt_object *object, struct crdt_order *order, uint64_t version,
                      uint8_t room[META_SIZE_MAX]);
bool crdt_order_is_closed(const struct crdt_object *object);
/* crdt_order_is_before tells whether a row holds what was written before its key had an order, and
 * no version yet. crdt_order_adopt makes the value of `version` of that; it may point into `room`,
 * CRDT_UPDATE_ROOM bytes. The write it comes from is an operation in it, named by its dot. */
bool crdt_order_is_before(const struct crdt_object *object);
void crdt_order_adopt(struct crdt_object *object, struct crdt_order *order, uint64_t version,
                      uint8_t *room);
/* crdt_order_is_locked tells whether a transaction has the key of a row; crdt_order_locked returns
 * its name, or zero. */
bool crdt_order_is_locked(const struct crdt_object *object);
struct dot crdt_order_locked(const struct crdt_object *object);
/* Returns the `fence` of a row's order, or zero. */
struct dot crdt_order_fence(const struct crdt_object *object);
/* crdt_order_revision returns what clients see of the version of such a row; 0: it never had a
 * value. */
uint64_t crdt_order_revision(const struct crdt_object *object);
/* crdt_object_time returns the time from which a row is current: that of its revision, or if the
 * key is not strong, of its latest write. crdt_object_closed returns the time after which the next
 * write of the row will be. */
uint64_t crdt_object_time(const struct crdt_object *object);
uint64_t crdt_object_closed(const struct crdt_object *object);
/* crdt_object_note_time gives the latest write of an eventual key a time before its stamp. It fails
 * like a merge. */
enum status crdt_object_note_time(struct crdt_object *object, uint64_t time) MUST_USE;
/* crdt_object_note_misdated records that the latest write of an eventual key has replaced a version
 * whose time was far in the future. It fails like a merge. crdt_object_misdated_until returns the
 * time of the last such write, or 0. */
enum status crdt_object_note_misdated(struct crdt_object *object) MUST_USE;
uint64_t crdt_object_misdated_until(const struct crdt_object *object);
/* The expiry of a tombstone that also deletes the history of its row. */
#define CRDT_PURGED 2u
/* crdt_object_is_purged returns whether a row has such a tombstone, and no value. */
bool crdt_object_is_purged(const struct crdt_object *object);
/* A row remembers its latest purge through later writes. crdt_object_note_purge records it in an
 * eventual key, and fails like a merge. crdt_object_last_purge returns its stamp, or for a strong
 * key its revision; 0: there was none. */
enum status crdt_object_note_purge(struct crdt_object *object, uint64_t stamp) MUST_USE;
uint64_t crdt_object_last_purge(const struct crdt_object *object);
/* Returns crdt_order.creator of a strong row, or 0. */
uint32_t crdt_object_creator(const struct crdt_object *object);
/* In a namespace with history, an eventual key counts how often a restore has replaced it.
 * crdt_object_count_restore fails like a merge. */
uint64_t crdt_object_restores(const struct crdt_object *object);
enum status crdt_object_count_restore(struct crdt_object *object) MUST_USE;
/* The answer of an operation that restored a value: this text, then the archived revision (u64). */
#define CRDT_RESTORED "restored"
#define CRDT_RESTORED_SIZE (sizeof(CRDT_RESTORED) - 1)
/* crdt_order_origin returns the revision at which a client wrote the value. For a restored value
 * that is its revision in the archive. */
uint64_t crdt_order_origin(const struct crdt_order *order);
/* crdt_order_release makes an ordinary object of a row, for a namespace that has no order any more:
 * the value is of one more writer, and may have siblings. */
void crdt_order_release(struct crdt_object *object);
/* crdt_order_find looks for an operation, NULL: it is not among those listed; crdt_order_note lists
 * one more, and forgets those that nobody repeats any more. crdt_order_forgot returns the stamp up
 * to which an operation of that actor may have been listed, and is not now. */
const struct crdt_once *crdt_order_find(const struct crdt_order *order, const struct dot *id);
uint64_t crdt_order_forgot(const struct crdt_order *order, uint64_t actor);
void crdt_order_note(struct crdt_order *order, const struct crdt_once *once);
/* crdt_order_over forgets the operations of an actor below a stamp, unless the latest of another
 * actor would have to make room for that. */
void crdt_order_over(struct crdt_order *order, uint64_t actor, uint64_t below);

/* --- expiry (crdt_expire.c), docs/internals/deletion.md#expiry. The writer sets a wall clock time
 * in ms once; every owner applies the same rule, so an expiry changes no dot, no fingerprint, no
 * digest. */

/* crdt_object_end finds the CRDT_END that counts, the newest; NULL: there is none. */
const struct crdt_value *crdt_object_end(const struct crdt_object *object);
/* crdt_value_expires tells when a value of the object turns into a tombstone: wall ms, 0: never. */
uint64_t crdt_value_expires(const struct crdt_object *object, const struct crdt_value *value);
/* crdt_value_is_live tells whether a value of the object is shown at `wall_ms`: no tombstone, no
 * CRDT_END, not expired. */
bool crdt_value_is_live(const struct crdt_object *object, const struct crdt_value *value,
                        uint64_t wall_ms);
/* crdt_object_is_dead tells whether nothing in the object is live at `wall_ms` any more: it may be
 * collected like a tombstone. An object without values is dead too. */
bool crdt_object_is_dead(const struct crdt_object *object, uint64_t wall_ms);
/* crdt_object_gone returns the wall clock reading from which on it is dead; UINT64_MAX: never. */
uint64_t crdt_object_gone(const struct crdt_object *object);
/* Returns the first time after `after_ms` at which a value expires, or UINT64_MAX. */
uint64_t crdt_object_next_expiry(const struct crdt_object *object, uint64_t after_ms);
/* crdt_object_expire makes the object what it is at `wall_ms`: expired values and every CRDT_END
 * become tombstones, in place, dots and indices stay; `expires` of the others is when they really
 * end. Returns how many values expired. Everything that is shown to a client, and every condition,
 * goes through this; rows on disk keep the bytes until they are collected. */
uint16_t crdt_object_expire(struct crdt_object *object, uint64_t wall_ms);

/* --- values that are written a second time (crdt_copy.c) */

#define CRDT_COPY_MARK_SIZE 35u

/* crdt_copy_date returns the stamp by which a value is ordered among its siblings. */
uint64_t crdt_copy_date(const struct crdt_value *value);
/* crdt_object_is_plain returns whether an object has only plain values and ordinary tombstones. */
bool crdt_object_is_plain(const struct crdt_object *object);
/* crdt_object_evict replaces the values of such an object by a tombstone that loses against every
 * concurrent later write or copy (crdt_evict.c). `dot->actor` must write nothing but the evictions
 * of this key; `dot->stamp` is set. False: no such tombstone can be made, and nothing changes. */
bool crdt_object_evict(struct crdt_object *object, struct dot *dot) MUST_USE;
/* crdt_object_backdate replaces all values of a plain object by such a tombstone, with the given
 * dot. It changes nothing if no such tombstone can be made. */
void crdt_object_backdate(struct crdt_object *object, struct dot dot);
/* crdt_copy_mark writes the start of the metadata for a copy that `actor` makes of `source`, a
 * value of `object`. The copy replaces all values, or only `source`. crdt_copy_meta returns a
 * value's metadata without such a mark. */
void crdt_copy_mark(const struct crdt_object *object, const struct crdt_value *source,
                    bool replaces_all, uint64_t actor, struct writer *meta);
struct slice crdt_copy_meta(const struct crdt_value *value);
/* crdt_copy_original returns the dot of a copy's original, and the own dot of any other value. */
struct dot crdt_copy_original(const struct crdt_value *value);
/* crdt_copy_find returns the value with the dot `original`, or a copy of it, or else NULL. */
const struct crdt_value *crdt_copy_find(const struct crdt_object *object, struct dot original);

/* --- forwarded writes that were abandoned (crdt_fence.c) */

#define CRDT_ATTEMPT_MARK_SIZE 19u

/* crdt_attempt_mark writes the start of the metadata for a value that `actor` writes for the
 * attempt `id`. crdt_copy_meta removes this mark too. */
void crdt_attempt_mark(struct dot id, uint64_t actor, struct writer *meta);
/* crdt_object_abandon makes an object discard the values that are marked with `id`, or with an
 * earlier id of the same actor. It fails like a merge. */
enum status crdt_object_abandon(struct crdt_object *object, struct dot id) MUST_USE;
/* An object's fence is the highest timestamp that an abandoned attempt may use, or 0. Later writes
 * get higher ones. crdt_object_raise_fence fails like a merge. */
uint64_t crdt_object_fence(const struct crdt_object *object);
enum status crdt_object_raise_fence(struct crdt_object *object, uint64_t stamp) MUST_USE;

/* --- rules (crdt_dvv.c), docs/internals/versions.md#dots */

struct crdt_context;

/* crdt_object_merge joins `other` into `into`: commutative, associative, idempotent over states
 * that copies of one key can have. Both full, or both heads (ensured; an empty one goes with
 * either). OK; CORRUPT: one dot with two different contents (an expired value equals its
 * tombstone of the same expiry, which then stays); TOO_LARGE: more than OBJECT_*_MAX or
 * OBJECT_SIZE_MAX. `into` is unchanged unless OK. */
enum status crdt_object_merge(struct crdt_object *into, const struct crdt_object *other) MUST_USE;
/* crdt_object_succeeds tells whether merging `next` into `object` leaves `next` and nothing else,
 * in the common case: `next` is one value, written by somebody who had met all of `object`. */
bool crdt_object_succeeds(const struct crdt_object *next, const struct crdt_object *object);
/* crdt_object_write discards what `context` names (NULL, a blind write: every value there is) and
 * adds `value` under the dot (`actor`, `stamp`). `actor` is the writer's own, not 0; of `value`
 * only kind, expires, meta and body are read. A counter's removal is replaced by a later tombstone
 * and by nothing else, whatever the context says. `stamp` comes from crdt_clock_next above
 * crdt_object_stamp_max and crdt_context_stamp_max. OK; SIBLING_LIMIT: it would add one more to
 * SIBLINGS_MAX values, or discard a newer value beside an old one for the 256th time; CONTEXT:
 * `stamp` is not above the object and the context, or above CRDT_STAMP_MAX; TOO_LARGE: bounds as
 * above, a body above VALUE_SIZE_MAX, metadata above META_SIZE_MAX. `object` is unchanged unless
 * OK. */
enum status crdt_object_write(struct crdt_object *object, const struct crdt_context *context,
                              uint64_t actor, uint64_t stamp,
                              const struct crdt_value *value) MUST_USE;

/* crdt_object_newest keeps of plain values and tombstones only the newest (stamp, then actor) and
 * discards the others, as a context that names them would: what `conflict: lww` makes of siblings.
 * Whoever applies it to the same values comes to the same object. An object of another type is left
 * alone. OK; TOO_LARGE: no room to remember what is discarded, siblings stay. */
enum status crdt_object_newest(struct crdt_object *object) MUST_USE;

/* --- CRDT types (crdt_type.c): docs/internals/types.md#one-merge-function. A type is a rule for
 * making a write and a rule for reading the values; crdt_object_merge knows nothing of it. */

/* One change of a typed row. `arg` is, by type:
 *   COUNTER     8 bytes big-endian, two's complement: what to add
 *   FLAG        1 byte: 1 enables, 0 disables
 *   REGISTER, MVREGISTER   the new value, at most VALUE_SIZE_MAX bytes
 *   HLL         n x (length u16 | element)
 *   SET, MAP    empty: the head comes into being
 *   VALUE       empty: the element is added;  TOMBSTONE  empty: what was observed is removed
 *   END         empty: everything ends at `expires` */
struct crdt_update {
    enum crdt_kind type;
    struct slice arg;
    const uint8_t *seed;  /* HLL: HASH_SEED_SIZE bytes, the cluster's hash seed; borrowed */
    uint64_t wall_ms;     /* what has expired by then is gone */
    uint64_t expires;     /* END: wall ms, 0: never */
    struct slice removal; /* TOMBSTONE: from crdt_counter_removal, or empty */
};

#define CRDT_UPDATE_ROOM 4104 /* bytes a new body may take beside `arg`: dense registers */
/* crdt_update_is_sound tells whether `type` is one of enum crdt_kind and `arg` is of its form; what
 * comes from outside is checked here first. */
bool crdt_update_is_sound(enum crdt_kind type, struct slice arg);
/* crdt_object_update makes the write of one change. `context` (NULL: all that the object holds)
 * says what a mvregister replaces, a flag disables and a TOMBSTONE removes; other types know
 * themselves what they replace. The result points into `arg` and into `room`, CRDT_UPDATE_ROOM
 * bytes of the caller's. `stamp` as for crdt_object_write. OK; MISSING: there is nothing to remove
 * or to end, the object is unchanged; OVERFLOW: a counter would leave 64 bits; TYPE: the object
 * holds live values of another type, or for END of one that takes several rows or is no type; else
 * as crdt_object_write. */
enum status crdt_object_update(struct crdt_object *object, const struct crdt_context *context,
                               const struct dot *dot, const struct crdt_update *update,
                               uint8_t *room) MUST_USE;
/* crdt_object_types returns the types of all live values, bit 1 << kind each; 0: there is none.
 * More than one: two sides of a partition gave the key different types. */
unsigned crdt_object_types(const struct crdt_object *object);
/* The types whose row is a collection root, with the elements in rows of their own. */
#define CRDT_ROOT_TYPES (1u << CRDT_SET | 1u << CRDT_MAP)
/* crdt_value_is_sound tells whether a value of this kind may have such metadata and body (of a
 * head: such sizes). */
bool crdt_value_is_sound(const struct crdt_value *value, bool is_head);

/* crdt_path_conflict compares the paths of two rows of a collection. If they give a field of a map
 * different types, it returns the offset of those types, and otherwise 0. */
size_t crdt_path_conflict(struct slice a, struct slice b);

/* --- counters (crdt_counter.c). Each actor keeps its own running total. */

#define CRDT_REMOVAL_SIZE(object)                                                                  \
    (36u * ((object)->entry_count + (object)->value_count + 1u)) /* bytes, at most */
/* The expiry of a tombstone with a removal. It is encoded as a register that has expired long ago,
 * which older releases also read as a tombstone. */
#define CRDT_REMOVAL_EXPIRES 1u

/* crdt_counter_removal writes the body of the tombstone for a delete with `context` (NULL: of
 * everything). It lists the totals that are deleted or have expired, now or earlier. False: there
 * is a counter, and the context covers only a part of it. */
bool crdt_counter_removal(const struct crdt_object *object, const struct crdt_context *context,
                          uint64_t wall_ms, struct writer *body);
/* crdt_counter_pending writes the body of a tombstone that takes effect when the counter expires.
 * It is empty if there is no counter. */
void crdt_counter_pending(const struct crdt_object *object, struct writer *body);
/* crdt_counter_has_expired returns whether totals have expired that the next write would forget. */
bool crdt_counter_has_expired(const struct crdt_object *object, uint64_t wall_ms);
/* crdt_value_of_removal returns the tombstone with such a body, which may be empty. */
static inline struct crdt_value crdt_value_of_removal(struct slice body)
{
    return (struct crdt_value){
        .kind = CRDT_TOMBSTONE, .expires = body.size > 0 ? CRDT_REMOVAL_EXPIRES : 0, .body = body};
}
/* crdt_value_is_removal returns whether a value is a tombstone with such a body. */
static inline bool crdt_value_is_removal(const struct crdt_value *value)
{
    return value->kind == CRDT_TOMBSTONE && value->body_size > 0;
}

/* crdt_object_has_removal returns whether any value is such a tombstone. */
bool crdt_object_has_removal(const struct crdt_object *object);

/* crdt_counter_value sums the totals of all live counter values. OK; OVERFLOW: beyond 64 bits. */
enum status crdt_counter_value(const struct crdt_object *object, int64_t *value) MUST_USE;

/* Marks a counter that was restored after its replicas had been lost at `lost_ms`. A merge then
 * discards their older totals that may contain the restored ones. 0 changes nothing. */
enum status crdt_counter_note_loss(struct crdt_object *object, uint64_t lost_ms) MUST_USE;
/* Returns the time of that mark, or 0. */
uint64_t crdt_counter_lost_ms(const struct crdt_object *object);

/* --- HyperLogLog (crdt_hll.c): Flajolet et al. 2007, estimator of Ertl 2017 */

#define CRDT_HLL_BITS 12 /* 4,096 registers: a standard error of 1.04 / 64 = 1.6 % */
#define CRDT_HLL_REGISTERS (1u << CRDT_HLL_BITS)
#define CRDT_HLL_SPARSE_MAX 256u /* registers listed one by one; more are written densely */
struct crdt_hll {
    uint8_t ranks[CRDT_HLL_REGISTERS]; /* 0 to 53: leading zeros of the rest of a hash, plus one */
};
/* crdt_hll_clear makes the empty set. */
void crdt_hll_clear(struct crdt_hll *hll);
/* crdt_hll_make_portable makes an empty set whose hashes do not depend on the cluster. */
void crdt_hll_make_portable(struct crdt_hll *hll);
bool crdt_hll_is_portable(const struct crdt_hll *hll);
/* crdt_hll_add adds an element. `seed` keys the hash unless the sketch is portable. */
void crdt_hll_add(struct crdt_hll *hll, const uint8_t seed[HASH_SEED_SIZE], struct slice element);
/* crdt_hll_join takes the maximum with an encoded one. OK; BAD: it is none. */
enum status crdt_hll_join(struct crdt_hll *hll, struct slice body) MUST_USE;
/* crdt_hll_of_object joins all live HLL values of an object. */
void crdt_hll_of_object(struct crdt_hll *hll, const struct crdt_object *object);
/* crdt_hll_encode writes the canonical bytes: 1 | n x (register u16, rank u8), registers ascending,
 * for up to CRDT_HLL_SPARSE_MAX that are not 0, else 2 | 4,096 ranks. */
void crdt_hll_encode(const struct crdt_hll *hll, struct writer *out);
/* crdt_hll_is_sound tells whether bytes are what crdt_hll_encode writes. */
bool crdt_hll_is_sound(struct slice body);
/* crdt_hll_estimate returns about how many different elements were added; exact for 0, and by
 * integers alone: every peer computes the same number. */
uint64_t crdt_hll_estimate(const struct crdt_hll *hll);

/* --- what is over (crdt_settle.c), docs/internals/versions.md#pruning */

#define CRDT_TOTALS_MAX 8u   /* of a counter: with more, those of ended actors are folded */
#define CRDT_COUNTER_ROOM 20 /* bytes: two varints */

/* A part of a row that can go when all owners agree: the entry of an actor without values, or
 * (is_fold) the totals of an actor that writes no more. */
struct crdt_mark {
    uint64_t actor;
    uint64_t stamp; /* as far as the entry goes; is_fold: of the totals */
    bool is_fold;
};

/* crdt_object_is_wide returns whether pruning a row is worthwhile: it has more entries than owners,
 * some without values; an entry without values lists dots; or it has over CRDT_TOTALS_MAX totals.
 */
bool crdt_object_is_wide(const struct crdt_object *object, unsigned owners);
/* crdt_object_marks lists up to `max` marks of a row, actors ascending; returns how many. */
unsigned crdt_object_marks(const struct crdt_object *object, struct crdt_mark *marks, unsigned max);
/* crdt_mark_holds tells whether a mark made of one copy is right for another: no value of the actor
 * is here (then `stamp` becomes that of this copy), or exactly these totals. */
bool crdt_mark_holds(const struct crdt_object *object, struct crdt_mark *mark);
/* crdt_object_settle takes marked entries without values out, if they go no further than their
 * stamps; with `dot`, a new one of the caller's, it also replaces the marked totals by their sum.
 * The result points into `room`, CRDT_COUNTER_ROOM bytes. Returns whether anything changed. */
bool crdt_object_settle(struct crdt_object *object, const struct crdt_mark *marks, unsigned count,
                        const struct dot *dot, uint8_t *room);

/* --- what is shown (crdt_register.c) */

/* crdt_object_winner finds the value a plain GET shows: the largest stamp, ties by actor; a
 * tombstone loses against any value. `index` is in `values`. False: there is nothing, not even a
 * tombstone. */
bool crdt_object_winner(const struct crdt_object *object, uint16_t *index);
/* crdt_object_siblings fills `order` with indices of all values and tombstones, winner first, newer
 * before older; of equal ones (kind, metadata, body) only the first is listed. Heads know no
 * bodies, so only tombstones fold there. Returns how many. */
uint16_t crdt_object_siblings(const struct crdt_object *object, uint16_t order[OBJECT_VALUES_MAX]);
/* crdt_object_live_count tells how many values a client sees: what peers counted of one counter is
 * one, and so is anything else that its type puts together. */
uint16_t crdt_object_live_count(const struct crdt_object *object);
/* crdt_object_stamp_max returns the largest stamp the object names in any way, 0 when empty. */
uint64_t crdt_object_stamp_max(const struct crdt_object *object);
/* crdt_object_stamp_min returns the smallest stamp of its values, tombstones too; 0 without any. */
uint64_t crdt_object_stamp_min(const struct crdt_object *object);
/* crdt_object_dominates tells whether merging `other` into `object` would change nothing. */
bool crdt_object_dominates(const struct crdt_object *object, const struct crdt_object *other);
/* crdt_etag makes the entity tag of one value from its dot. Never 0. */
uint64_t crdt_etag(uint64_t actor, uint64_t stamp);

/* crdt_object_fingerprint is XXH3-128, seeded with the hash seed, of the row key and the
 * dots of all values and tombstones; zero for an object without any. `row_key` is at most
 * CRDT_ROW_KEY_MAX bytes (ensured). docs/internals/repair.md#anti-entropy adds these up. */
#define CRDT_ROW_KEY_MAX (8 + NS_SIZE_MAX + 1 + ROW_NAME_SIZE_MAX)
struct hash16 crdt_object_fingerprint(const uint8_t seed[HASH_SEED_SIZE], struct slice row_key,
                                      const struct crdt_object *object);
/* crdt_object_digest identifies the whole causal state (dots, seen, gone): equal digests,
 * equal objects; for GET_OBJ. Zero for an empty object. The same for an object and its head. */
struct hash16 crdt_object_digest(const struct crdt_object *object);

/* --- contexts (crdt_context.c), docs/internals/versions.md#contexts */

/* What somebody was shown. Applied to a write it discards: of each actor in `vector` everything up
 * to the stamp, and exactly the writes in `dots`. */
struct crdt_context {
    uint16_t vector_count, dot_count;
    struct dot vector[OBJECT_ENTRIES_MAX];
    struct dot dots[OBJECT_VALUES_MAX];
};

/* crdt_context_of_all is handed out with siblings=all, with a 404, and with a single value. */
void crdt_context_of_all(const struct crdt_object *object, struct crdt_context *context);
/* crdt_context_of_shown is handed out when one of several values was shown: `index` in `values`.
 * Values equal to it were shown with it. When nothing else is there it is crdt_context_of_all. */
void crdt_context_of_shown(const struct crdt_object *object, uint16_t index,
                           struct crdt_context *context);
/* crdt_context_of_write is handed out after a write: `object` is the state after it, the dot its
 * own. */
void crdt_context_of_write(const struct crdt_object *object, uint64_t actor, uint64_t stamp,
                           struct crdt_context *context);
/* crdt_context_covers returns whether a context covers a value's dot; NULL covers everything. */
bool crdt_context_covers(const struct crdt_context *context, const struct crdt_value *value);
/* crdt_context_stamp_max returns the largest stamp in a context, 0 when empty. */
uint64_t crdt_context_stamp_max(const struct crdt_context *context);

/* Which key a token belongs to. */
struct crdt_scope {
    const uint8_t *seed; /* HASH_SEED_SIZE bytes, the cluster's hash seed; borrowed */
    struct slice ns;     /* at most NS_SIZE_MAX bytes (ensured) */
    struct slice key;    /* or row name: at most ROW_NAME_SIZE_MAX bytes (ensured) */
};

/* crdt_context_encode appends the token as base64url text, at most CONTEXT_SIZE_MAX characters.
 * What exceeds CONTEXT_DOTS_MAX is left out: that costs a sibling, never a value. OK; TOO_LARGE
 * when `text` has no room, then it is as it was. */
enum status crdt_context_encode(const struct crdt_context *context, const struct crdt_scope *scope,
                                struct writer *text) MUST_USE;
/* crdt_context_decode reads a token. OK; CONTEXT: damaged, of another key, of another cluster. */
enum status crdt_context_decode(struct slice text, const struct crdt_scope *scope,
                                struct crdt_context *context) MUST_USE;
/* crdt_context_guard refuses what would discard the future: OK; CONTEXT for a stamp more than
 * CRDT_CLOCK_AHEAD_MS after `now_stamp` that `object` has not heard of. */
enum status crdt_context_guard(const struct crdt_context *context, const struct crdt_object *object,
                               uint64_t now_stamp) MUST_USE;

/* --- sessions (crdt_session.c), docs/internals/versions.md#sessions */

/* How strictly rows must be read that a session does not list by name. */
enum crdt_strength {
    CRDT_STRENGTH_ANY = 0,    /* as asked */
    CRDT_STRENGTH_QUORUM = 1, /* what it saw of them is at a quorum of owners */
    CRDT_STRENGTH_ALL = 2,    /* it may be at a single owner */
};

/* One write the session has made or seen: whoever knows it knows all the session saw of the row,
 * together with the other entries of this row. */
struct crdt_session_entry {
    uint64_t row; /* crdt_session_row */
    struct dot dot;
    bool is_weak;    /* fewer than a quorum of owners may hold it */
    bool is_partial; /* the row was listed and dropped before: `strength` counts for it as well */
};

/* What a session has seen. All zero: nothing. */
struct crdt_session {
    uint64_t clock; /* largest stamp made or seen: every write of the session goes above */
    enum crdt_strength strength;
    uint8_t count;
    struct crdt_session_entry entries[SESSION_ENTRIES_MAX]; /* oldest first, a row's in a row */
};

/* crdt_session_row names a row in a session: `name` is a key or the row name of an element. */
uint64_t crdt_session_row(const uint8_t seed[HASH_SEED_SIZE], struct slice ns, struct slice name);
/* crdt_session_encode appends the token, at most SESSION_SIZE_MAX characters of base64url. OK;
 * TOO_LARGE: `text` has no room, then it is as it was. */
enum status crdt_session_encode(const struct crdt_session *session,
                                const uint8_t seed[HASH_SEED_SIZE], struct writer *text) MUST_USE;
/* crdt_session_decode reads a token; the text "new" is a session that has seen nothing. OK;
 * SESSION: damaged, or of another cluster; `session` then has seen nothing. */
enum status crdt_session_decode(struct slice text, const uint8_t seed[HASH_SEED_SIZE],
                                struct crdt_session *session) MUST_USE;
/* crdt_session_wanted fills the dots that a read of the row must cover; returns how many. */
uint8_t crdt_session_wanted(const struct crdt_session *session, uint64_t row,
                            struct dot dots[SESSION_ENTRIES_MAX]);
/* crdt_session_strength tells how strictly that row must be read besides;
 * crdt_session_strength_many how strictly a read of many rows at once, whichever they are, so that
 * no dot need be looked for. */
enum crdt_strength crdt_session_strength(const struct crdt_session *session, uint64_t row);
enum crdt_strength crdt_session_strength_many(const struct crdt_session *session);
/* crdt_session_shown notes that the client was shown `object`, which covers what was wanted or is
 * all there is. `is_settled`: a quorum of owners holds exactly this. crdt_session_wrote notes a
 * write under `dot`; `object` is the state after it, and `is_settled` that a quorum of owners
 * acknowledged it. Both return false when something had to be dropped to make room. */
bool crdt_session_shown(struct crdt_session *session, uint64_t row,
                        const struct crdt_object *object, bool is_settled);
bool crdt_session_wrote(struct crdt_session *session, uint64_t row, struct dot dot,
                        const struct crdt_object *object, bool is_settled);
/* crdt_object_covers tells whether the object knows every dot: as a value, or as discarded. */
bool crdt_object_covers(const struct crdt_object *object, const struct dot *dots, unsigned count);

#endif
