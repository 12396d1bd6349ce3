/* crdt_room.h: what the files of this room share. */
#ifndef GOSSAMER_CRDT_ROOM_H
#define GOSSAMER_CRDT_ROOM_H

#include "crdt.h"

/* An object is read no further than its counts say, so one that is about to be filled need not be
 * cleared first, whatever the build flags ask: 25 KB of zeros cost more than a merge. */
#define CRDT_SCRATCH __attribute__((uninitialized))

/* crdt_values_equal tells whether two values have the same content, whatever their dots. In heads
 * the size stands for the body. */
bool crdt_values_equal(const struct crdt_value *a, const struct crdt_value *b);
/* crdt_object_find returns the entry of `actor`, or NULL. */
const struct crdt_entry *crdt_object_find(const struct crdt_object *object, uint64_t actor);
/* crdt_entry_past returns how far everything of an entry's actor is known to be discarded: to just
 * below its first live value, or as far as it was seen. */
uint64_t crdt_entry_past(const struct crdt_object *object, const struct crdt_entry *entry);
/* crdt_entry_top returns the largest stamp the entry names in any way. */
uint64_t crdt_entry_top(const struct crdt_object *object, const struct crdt_entry *entry);
/* crdt_entry_is_canonical tells whether an entry is one that merge would leave as it is. */
bool crdt_entry_is_canonical(const struct crdt_object *object, const struct crdt_entry *entry);

/* crdt_value_is_older orders siblings by date (crdt_copy.c), stamp and actor. */
bool crdt_value_is_older(const struct crdt_value *a, const struct crdt_value *b);
/* crdt_copy_is_replaced returns whether a value of `merged` is a copy, and `side`, one of the two
 * objects that were merged, has replaced its original. */
bool crdt_copy_is_replaced(const struct crdt_value *copy, const struct crdt_object *side,
                           const struct crdt_object *merged);

/* crdt_attempt_of returns the id in the mark of a value (crdt_fence.c), or zero. */
struct dot crdt_attempt_of(const struct crdt_value *value);
/* Returns whether `object` must discard one of its values, because its attempt was abandoned. */
bool crdt_attempt_is_abandoned(const struct crdt_object *object, const struct crdt_value *value);
/* Raises what an object has seen of an actor, without adding a value. It fails like a merge. */
enum status crdt_object_note(struct crdt_object *object, uint64_t actor, uint64_t seen) MUST_USE;

/* crdt_object_pass is crdt_object_expire for who will write: ends that are to come stay. */
uint16_t crdt_object_pass(struct crdt_object *object, uint64_t wall_ms);

/* Tokens are base64url text without padding (RFC 4648 section 5), one text per byte string. */
#define CRDT_TEXT_SIZE(bytes) (((bytes) * 4 + 2) / 3) /* characters */
/* crdt_text_write appends bytes as text. OK; TOO_LARGE: no room, then `text` is as it was. */
enum status crdt_text_write(struct writer *text, struct slice bytes) MUST_USE;
/* crdt_text_read appends what a text stands for; false: it stands for nothing, or has no room. */
bool crdt_text_read(struct slice text, struct writer *bytes);
/* crdt_counter_is_sound tells whether bytes are two canonical varints. */
bool crdt_counter_is_sound(struct slice body);
/* crdt_counter_add writes the total for the new `dot`: its actor's live totals plus `delta`. OK;
 * OVERFLOW: the sum over all actors, or a total, would leave 64 bits. */
enum status crdt_counter_add(const struct crdt_object *object, struct dot dot, int64_t delta,
                             struct writer *body);
/* crdt_removal_is_pending returns whether a value was made by crdt_counter_pending, and
 * crdt_removal_is_due whether such a value is in effect at `wall_ms`. */
bool crdt_removal_is_pending(const struct crdt_value *value);
bool crdt_removal_is_due(const struct crdt_object *object, const struct crdt_value *value,
                         uint64_t wall_ms);
/* crdt_counter_is_reduced returns whether a concurrent delete has removed a part of a total. */
bool crdt_counter_is_reduced(const struct crdt_object *object, const struct crdt_value *value);
/* crdt_counter_is_deleted returns whether a total was made by crdt_counter_join, and a concurrent
 * delete has removed the totals that it replaced. */
bool crdt_counter_is_deleted(const struct crdt_object *object, const struct crdt_value *value);
/* Returns whether a total of `lost` may contain one that `restored` has got from a backup. */
bool crdt_counter_is_restored(const struct crdt_value *value, const struct crdt_object *lost,
                              const struct crdt_object *restored);
/* crdt_counter_join writes the sum of the totals under the dots of `which`. Every replica must hold
 * these totals, and none may be reduced. OK; OVERFLOW. */
enum status crdt_counter_join(const struct crdt_object *object, const struct crdt_context *which,
                              struct writer *body);

/* Returns the entry of an actor, which is added if necessary. NULL: there is no space. */
struct crdt_entry *crdt_entry_of(struct crdt_object *object, uint64_t actor);

#endif
