/* redis_copy.c: a private copy of one key, on which a long script runs its commands at the entry
 * peer. A collection stays decoded between commands, as it does in a script at the owner. */
#include <stdlib.h>

#include "ensure.h"
#include "redis_room.h"

#define GARBAGE_MAX (8u << 20)    /* bytes that commands may leave, beyond twice the value */
#define KEPT_STEPS_MAX (4u << 20) /* bytes of the writes before the copy, and the final value */

struct copy_block {
    struct copy_block *next;
    max_align_t bytes[];
};

struct redis_copy {
    struct redis_edit edit;
    struct redis_value value;
    struct redis_call call;
    struct buffer reply;
    struct copy_block *blocks; /* all that the value may point into */
    size_t size, size_max;     /* of the blocks; at which the value moves to a new one */
    size_t first_size;         /* of the value when it was copied */
    int64_t first_number;      /* that value, if it is an integer */
    bool was_number;
    bool keeps_steps; /* the writes before the copy may have deleted a string, and its lock */
    bool is_in_place; /* it is the copied string, and no command has replaced its metadata */
};

static void *copy_allocate(void *context, size_t size)
{
    struct redis_copy *copy = context;
    struct copy_block *block = malloc(sizeof *block + size);

    ensure(block);
    block->next = copy->blocks;
    copy->blocks = block;
    copy->size += 2 * sizeof *block + size;
    return block->bytes;
}

static void copy_free(struct copy_block *block)
{
    for (struct copy_block *next; block; block = next) {
        next = block->next;
        free(block);
    }
}

static struct slice copy_bytes(struct redis_copy *copy, struct slice bytes)
{
    uint8_t *data = copy_allocate(copy, bytes.size);

    if (bytes.size > 0)
        memcpy(data, bytes.data, bytes.size);
    return slice_of(data, bytes.size);
}

/* Moves the value into one new block, and frees all others. */
static void copy_collect(struct redis_copy *copy)
{
    struct copy_block *old;

    redis_shut(&copy->call);
    old = copy->blocks;
    copy->blocks = NULL;
    copy->size = 0;
    copy->value.body = copy_bytes(copy, copy->value.body);
    copy->value.meta = copy_bytes(copy, copy->value.meta);
    copy->size_max = 2 * copy->size + GARBAGE_MAX;
    copy_free(old);
}

struct redis_copy *redis_copy_new(struct slice dump, uint64_t expires, uint64_t wall_ms,
                                  uint64_t default_expiry)
{
    struct redis_copy *copy = calloc(1, sizeof *copy);

    if (!copy)
        return NULL;
    copy->edit = (struct redis_edit){.wall_ms = wall_ms,
                                     .seed = wall_ms,
                                     .default_expiry = default_expiry,
                                     .alloc = copy_allocate,
                                     .context = copy};
    copy->call =
        (struct redis_call){.edit = &copy->edit, .value = &copy->value, .reply = &copy->reply};
    buffer_init(&copy->reply, VALUE_SIZE_MAX);
    if (dump.size > 0) {
        copy->value = redis_dumped(&copy->call, dump);
        copy->value.expires = expires;
        if (copy->value.type == REDIS_NONE) {
            redis_copy_delete(copy);
            return NULL;
        }
    }
    if (copy->value.type == REDIS_STRING) {
        copy->keeps_steps = copy->is_in_place = true; /* a dump lacks a part of the metadata */
        copy->first_size = copy->value.body.size;
        copy->was_number = redis_integer(copy->value.body, &copy->first_number);
    }
    copy_collect(copy);
    return copy;
}

bool redis_copy_run(struct redis_copy *copy, struct slice step, struct slice *reply, uint64_t *work)
{
    struct reader in = reader_over(step);
    struct edit_step command = edit_take(&in);
    const uint8_t *meta;
    size_t before;

    if (copy->size > copy->size_max)
        copy_collect(copy);
    before = copy->size;
    meta = copy->value.meta.data; /* not NULL after copy_collect */
    copy->reply.size = 0;
    copy->call.is_resp3 = (command.flags & EDIT_RESP3) != 0;
    redis_call_read(&copy->call, copy_bytes(copy, command.text));
    *work = redis_call_measure(&copy->call);
    *work += (copy->size - before) / 64;
    copy->is_in_place &= copy->value.meta.data == meta;
    *reply = buffer_slice(&copy->reply);
    return !copy->call.is_too_long;
}

/* Appends steps that change the string in place, which keeps its content type and other metadata.
 * False: no command does that, or the steps do not fit. */
static bool copy_put_in_place(const struct redis_copy *copy, struct slice key, struct buffer *steps)
{
    uint8_t digits[REDIS_NUMBER_ROOM];
    struct slice args[] = {slice_text("setrange"), key, slice_text("0"), copy->value.body};
    uint32_t count = 4;
    int64_t number;

    if (copy->value.body.size < copy->first_size) {
        if (!copy->was_number || !redis_integer(copy->value.body, &number) ||
            __builtin_sub_overflow(number, copy->first_number, &number))
            return false;
        args[0] = slice_text("incrby");
        args[2] = redis_digits(number, digits);
        count = 3;
    }
    if (!redis_step_put(steps, EDIT_CALL, false, args, count))
        return false;
    args[0] = slice_text(copy->value.expires ? "pexpireat" : "persist");
    args[2] = redis_digits((int64_t)copy->value.expires, digits);
    return redis_step_put(steps, EDIT_CALL, false, args, copy->value.expires ? 3 : 2);
}

/* Returns whether steps delete a string with this expiry, by running them on a scratch copy. */
static bool copy_is_deleted_by(const struct redis_copy *copy, const struct buffer *steps,
                               uint64_t expires)
{
    struct redis_copy *scratch = redis_copy_new(SLICE_NONE, 0, copy->edit.wall_ms, 0);
    struct reader in = reader_over(buffer_slice(steps));
    struct slice reply;
    uint64_t work;
    bool was_absent;

    ensure(scratch);
    scratch->value =
        (struct redis_value){.type = REDIS_STRING, .body = slice_text("0"), .expires = expires};
    for (size_t at = 0; reader_left(&in) > 0 && !scratch->value.was_absent; at = in.at) {
        (void)edit_take(&in);
        if (!redis_copy_run(scratch, slice_of(steps->data + at, in.at - at), &reply, &work))
            break;
    }
    was_absent = scratch->value.was_absent;
    redis_copy_delete(scratch);
    return was_absent;
}

bool redis_copy_put(struct redis_copy *copy, struct slice key, struct buffer *steps)
{
    uint8_t digits[REDIS_NUMBER_ROOM];
    struct slice args[] = {slice_text("restore"),
                           key,
                           redis_digits((int64_t)copy->value.expires, digits),
                           SLICE_NONE,
                           slice_text("replace"),
                           slice_text("absttl")};
    const struct slice del[] = {slice_text("del"), key};
    bool is_good;

    if (copy->is_in_place)
        return copy_put_in_place(copy, key, steps);
    redis_shut(&copy->call);
    copy->keeps_steps &= !copy->value.was_absent;
    if (copy->keeps_steps && steps->size + copy->value.body.size > KEPT_STEPS_MAX) {
        bool is_deleted = copy_is_deleted_by(copy, steps, 0);

        if (is_deleted != copy_is_deleted_by(copy, steps, copy->edit.wall_ms + 1))
            return false; /* only the owner knows whether the key had a TTL */
        copy->keeps_steps = false;
        copy->value.was_absent = is_deleted;
    }
    steps->size = copy->keeps_steps ? steps->size : 0;
    if (copy->value.type == REDIS_NONE)
        return redis_step_put(steps, EDIT_CALL, false, del, 2);
    args[3] = redis_dump(&copy->call, &copy->value);
    /* Unlike REPLACE, a deletion ends Consul's lock and CreateIndex. */
    is_good = (!copy->value.was_absent || redis_step_put(steps, EDIT_CALL, false, del, 2)) &&
              redis_step_put(steps, EDIT_CALL, false, args, 6);
    copy_collect(copy);
    if (!is_good || copy->value.expires || !copy->edit.default_expiry)
        return is_good;
    args[0] = slice_text("persist"); /* RESTORE has applied the TTL of the namespace */
    return redis_step_put(steps, EDIT_CALL, false, args, 2);
}

size_t redis_copy_size(const struct redis_copy *copy)
{
    return copy ? copy->size + copy->reply.capacity : 0;
}

void redis_copy_delete(struct redis_copy *copy)
{
    if (!copy)
        return;
    copy_free(copy->blocks);
    buffer_close(&copy->reply);
    free(copy);
}
