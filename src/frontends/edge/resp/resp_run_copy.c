/* resp_run_copy.c: scripts that write one key many times. Every question about a key repeats the
 * script's earlier writes to it, which takes quadratic time. So after COPY_CHANGES writes the
 * script fetches the key, and runs further commands on a private copy (redis.h).
 *
 * The copy is only a cache: `key->steps` still lists every write, and is what the transaction
 * commits. If that list is long, a write of the final value replaces it. */
#include <stdlib.h>

#include "resp_run.h"

#define COPY_CHANGES 256u
#define COPY_STEPS_SIZE (2u << 20) /* bytes of fewer, large writes that have the same effect */
#define RESTORE_CHANGES 4096u      /* an owner applies this many in about 10 ms */
#define RESTORE_MAX (7u << 20)     /* bytes */

/* Reads a line such as "$3" or "*2", and returns its number. */
static int64_t copy_length(struct reader *in)
{
    const uint8_t *end = reader_left(in) ? memchr(in->data + in->at, '\n', reader_left(in)) : NULL;
    struct slice line = read_slice(in, end ? (size_t)(end - in->data) + 1 - in->at : 0);
    int64_t number;

    return line.size > 3 && resp_integer(slice_of(line.data + 1, line.size - 3), &number) ? number
                                                                                          : -1;
}

/* Replaces an SPOP by the SREM of the members that it has returned. False: out of memory. */
static bool copy_fix_spop(struct buffer *step, struct slice reply)
{
    struct reader in = reader_over(buffer_slice(step));
    struct reader words = reader_over(edit_take(&in).text);
    struct buffer fixed;
    struct slice *args;
    int64_t count;
    bool is_good;

    if (!resp_is_word(read_slice(&words, read_u32(&words)), "spop"))
        return true;
    in = reader_over(reply);
    count = reply.data[0] == '$' ? reply.size > 1 && reply.data[1] != '-' : copy_length(&in);
    if (count <= 0 || (uint64_t)count > reply.size)
        return true; /* nothing was popped */
    args = calloc((size_t)count + 2, sizeof *args);
    if (!args)
        return false;
    args[0] = slice_text("srem");
    args[1] = read_slice(&words, read_u32(&words));
    for (int64_t i = 0; i < count; i++) {
        args[2 + i] = read_slice(&in, (size_t)copy_length(&in));
        (void)read_slice(&in, 2);
    }
    buffer_init(&fixed, VALUE_SIZE_MAX);
    is_good = redis_step_put(&fixed, EDIT_CALL, false, args, (uint32_t)count + 2);
    if (is_good)
        redis_step_report(fixed.data, KEY_EVENT_SPOP);
    free(args);
    buffer_close(step);
    *step = fixed;
    return is_good;
}

static void copy_make_quiet(struct buffer *steps, size_t from)
{
    struct reader in = reader_over(slice_of(steps->data + from, steps->size - from));

    while (reader_left(&in) > 0) {
        steps->data[from + in.at + EDIT_FLAGS_AT] |= EDIT_QUIET;
        (void)edit_take(&in);
    }
}

bool resp_run_note(struct resp_run *run, struct run_key *key, struct slice reply)
{
    if (!run->is_writing || reply.size == 0 || reply.data[0] == '-')
        return true;
    if (key->kept_at != run->pushes) {
        key->kept_at = run->pushes;
        key->kept = key->changes;
        key->kept_size = key->steps.size;
    }
    if (!copy_fix_spop(&run->step, reply) ||
        !buffer_append(&key->steps, run->step.data, run->step.size))
        return false;
    key->changes++;
    resp_run_recount(run, key);
    copy_make_quiet(&key->steps, key->steps.size - run->step.size);
    return true;
}

/* Replaces the writes to a key with its value, if that has at most `max` bytes. */
static bool copy_compact(struct run_key *key, size_t max)
{
    struct buffer steps;

    buffer_init(&steps, VALUE_SIZE_MAX);
    if (!buffer_append(&steps, key->steps.data, key->copied_size) ||
        !redis_copy_put(key->copy, blob_slice(key->name), &steps) || steps.size > max ||
        steps.size > RESTORE_MAX) {
        buffer_close(&steps);
        return false;
    }
    copy_make_quiet(&steps, 0);
    redis_step_report(steps.data, KEY_EVENT_LOST);
    buffer_close(&key->steps);
    key->steps = steps;
    if (key->copied_size > steps.size) /* the earlier writes are gone, and never needed again */
        key->copied_size = 0;
    key->changes = 2; /* never 1, which may mean that it moves an element */
    return true;
}

void resp_run_compact(struct resp_run *run)
{
    array_each (struct run_key, key, run->keys, run->key_count)
        if (key->copy && (key->changes > RESTORE_CHANGES || key->steps.size > COPY_STEPS_SIZE))
            (void)copy_compact(key, key->steps.size + 256 * (size_t)key->changes);
}

/* --- fetching a key: three questions, whose writes are discarded like those of any question */

static bool copy_put_step(struct resp_run *run, const char *command, uint32_t count)
{
    const struct slice args[] = {slice_text(command), blob_slice(run->keys[run->asked].name),
                                 slice_text("1")};

    return redis_step_put(&run->step, EDIT_CALL, false, args, count);
}

static bool copy_ask(struct resp_run *run, enum run_fetch fetch)
{
    run->fetch = fetch;
    run->step.size = 0;
    if (fetch == FETCH_DEFAULT_TTL &&
        !(copy_put_step(run, "del", 2) && copy_put_step(run, "set", 3)))
        return false;
    return copy_put_step(run, fetch == FETCH_VALUE ? "dump" : "pexpiretime", 2);
}

/* A reply of PEXPIRETIME; 0: the key does not expire. */
static uint64_t copy_time(struct slice reply)
{
    int64_t number;

    return reply.size > 3 && resp_integer(slice_of(reply.data + 1, reply.size - 3), &number) &&
                   number > 0
               ? (uint64_t)number
               : 0;
}

bool resp_run_fetched(struct resp_run *run, struct slice reply)
{
    struct run_key *key = &run->keys[run->asked];
    const uint8_t *line_end = reply.size > 0 ? memchr(reply.data, '\n', reply.size) : NULL;

    if (line_end && reply.data[0] == ':' && run->fetch != FETCH_VALUE) {
        bool is_default = run->fetch == FETCH_DEFAULT_TTL;

        *(is_default ? &run->default_expiry : &run->expiry) = copy_time(reply);
        if (copy_ask(run, is_default ? FETCH_TTL : FETCH_VALUE))
            return false;
    } else if (line_end && reply.data[0] == '$') {
        size_t rest = reply.size - (size_t)(line_end + 1 - reply.data);

        key->copy = redis_copy_new(slice_of(line_end + 1, rest > 2 ? rest - 2 : 0), run->expiry,
                                   run->wall_ms, run->default_expiry);
        key->copied_size = key->steps.size;
    }
    key->has_no_copy = !key->copy;
    resp_run_recount(run, key);
    run->fetch = FETCH_NONE;
    return true;
}

/* --- commands */

enum resp_verdict resp_run_on_copy(struct resp_run *run, struct slice *reply)
{
    struct run_key *key = &run->keys[run->asked];
    struct script *top = run->stack[run->depth - 1];
    bool may_be_undone = run->depth > 1 && run->are_ours[run->depth - 1];
    uint64_t work;

    if (key->copy && !key->has_no_copy) {
        if (redis_copy_run(key->copy, buffer_slice(&run->step), reply, &work) &&
            (resp_run_note(run, key, *reply) ||
             (!may_be_undone && copy_compact(key, RESTORE_MAX)))) {
            script_spend(top, work);
            return RESP_DONE;
        }
        key->has_no_copy = true; /* too large: the question fails with the proper error */
    }
    resp_run_drop_copy(key);
    resp_run_recount(run, key);
    script_spend(top, RUN_ASK_WORK + 2 * key->changes + key->steps.size / 256);
    if (!key->has_no_copy &&
        (key->changes >= COPY_CHANGES || (key->changes > 1 && key->steps.size > COPY_STEPS_SIZE)))
        (void)copy_ask(run, FETCH_DEFAULT_TTL);
    return RESP_OP;
}
