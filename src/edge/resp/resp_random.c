/* resp_random.c: random commands in a script that runs at the entry peer (resp_run.c). Such a
 * command is evaluated once for its reply, and if it writes, again at the commit. So its step gets
 * a seed, and the step that is committed for SPOP is an SREM of the members that the script has
 * seen.
 */
#include <stdlib.h>

#include "resp_run.h"

void resp_random_seed(struct edge *edge, struct buffer *step, struct slice name)
{
    static const char *const names[] = {"hrandfield", "spop", "srandmember", "zrandmember"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (resp_is_word(name, names[i]))
            bytes_store_u64(step->data + EDIT_NUMBER_AT, prng_next(&edge->prng) | 1);
}

/* Reads a line such as "$3" or "*2", and returns its number. */
static int64_t random_length(struct reader *in)
{
    const uint8_t *end = reader_left(in) ? memchr(in->data + in->at, '\n', reader_left(in)) : NULL;
    struct slice line = read_slice(in, end ? (size_t)(end - in->data) + 1 - in->at : 0);
    int64_t number;

    return line.size > 3 && resp_integer(slice_of(line.data + 1, line.size - 3), &number) ? number
                                                                                          : -1;
}

bool resp_random_fix(struct buffer *step, struct slice reply)
{
    struct reader in = reader_over(slice_of(step->data, step->size));
    struct reader words = reader_over(edit_take(&in).text);
    struct buffer fixed;
    struct slice *args;
    int64_t count;
    bool is_good;

    if (!resp_is_word(read_slice(&words, read_u32(&words)), "spop"))
        return true;
    in = reader_over(reply);
    count = reply.data[0] == '$' ? reply.size > 1 && reply.data[1] != '-' : random_length(&in);
    if (count <= 0 || (uint64_t)count > reply.size)
        return true; /* nothing was popped */
    args = calloc((size_t)count + 2, sizeof *args);
    if (!args)
        return false;
    args[0] = slice_text("srem");
    args[1] = read_slice(&words, read_u32(&words));
    for (int64_t i = 0; i < count; i++) {
        args[2 + i] = read_slice(&in, (size_t)random_length(&in));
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
