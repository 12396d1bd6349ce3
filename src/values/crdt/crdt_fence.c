/* crdt_fence.c: lets a write that has failed over replace its abandoned attempt, whose value may
 * not exist yet (docs/internals/requests.md#abandoned-attempts). The dot of that value cannot be
 * known in advance, so its metadata starts with the id of the attempt:
 *
 *   META_COPY u8 | 16 u16 | the id's actor XOR the value's actor u64 | the id's stamp u64
 *
 * An id has the form of a dot, and a row abandons it by covering it. A restore gives a value a new
 * actor, which invalidates the mark. */
#include "crdt_room.h"

#define ATTEMPT_HEAD "\0\0\20"
#define ATTEMPT_HEAD_SIZE 3u

void crdt_attempt_mark(struct dot id, uint64_t actor, struct writer *meta)
{
    write_bytes(meta, ATTEMPT_HEAD, ATTEMPT_HEAD_SIZE);
    write_u64(meta, id.actor ^ actor);
    write_u64(meta, id.stamp);
}

struct dot crdt_attempt_of(const struct crdt_value *value)
{
    const uint8_t *mark = value->meta.data;

    if (value->meta.size < CRDT_ATTEMPT_MARK_SIZE || value->actor == CRDT_ORDER_ACTOR ||
        memcmp(mark, ATTEMPT_HEAD, ATTEMPT_HEAD_SIZE) != 0)
        return (struct dot){0};
    return (struct dot){bytes_load_u64(mark + ATTEMPT_HEAD_SIZE) ^ value->actor,
                        bytes_load_u64(mark + ATTEMPT_HEAD_SIZE + 8)};
}

/* Like last-writer-wins, this discards a value only for a newer one, so the newest always stays. */
bool crdt_attempt_is_abandoned(const struct crdt_object *object, const struct crdt_value *value)
{
    struct dot id = object->value_count > 1 ? crdt_attempt_of(value) : (struct dot){0};

    if (id.stamp == 0 || !crdt_object_covers(object, &id, 1))
        return false;
    array_each (const struct crdt_value, other, object->values, object->value_count)
        if (crdt_value_is_older(value, other))
            return true;
    return false;
}

/* Each entry peer that fails over adds an entry, and they must not crowd out the writers. */
enum status crdt_object_abandon(struct crdt_object *object, struct dot id)
{
    if (object->entry_count >= OBJECT_ENTRIES_MAX / 2 && !crdt_object_find(object, id.actor))
        return STATUS_OK;
    return crdt_object_note(object, id.actor, id.stamp);
}

uint64_t crdt_object_fence(const struct crdt_object *object)
{
    const struct crdt_entry *entry = crdt_object_find(object, CRDT_FENCE_ACTOR);

    return entry ? entry->seen : 0;
}

enum status crdt_object_raise_fence(struct crdt_object *object, uint64_t stamp)
{
    return crdt_object_note(object, CRDT_FENCE_ACTOR, stamp);
}
