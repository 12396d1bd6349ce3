/* resp_program.c: finds the script that a command is made of, in programs.lua: the text between a
 * line `--- name name ...` and the next such line. */
#include "redis.h"
#include "resp.h"
#include "script.h"

extern const char resp_programs[], resp_programs_end[];

#define MARK "\n---"

/* Tells whether a line of names has this one. */
static bool program_is_named(struct slice line, struct slice name)
{
    size_t at = 0;

    while (at < line.size) {
        const uint8_t *end = memchr(line.data + at, ' ', line.size - at);
        size_t size = end ? (size_t)(end - line.data) - at : line.size - at;

        if (slice_equal(slice_of(line.data + at, size), name))
            return true;
        at += size + 1;
    }
    return false;
}

struct slice resp_program_find(struct slice name)
{
    struct slice all = slice_of(resp_programs, (size_t)(resp_programs_end - resp_programs));
    const uint8_t *end = all.data + all.size;
    const uint8_t *mark = memmem(all.data, all.size, MARK, sizeof MARK - 1);

    while (mark) {
        const uint8_t *names = mark + sizeof MARK - 1;
        const uint8_t *text = memchr(names, '\n', (size_t)(end - names));

        mark = memmem(text, (size_t)(end - text), MARK, sizeof MARK - 1);
        if (program_is_named(slice_of(names, (size_t)(text - names)), name))
            return slice_of(text, (size_t)((mark ? mark : end) - text));
    }
    return SLICE_NONE;
}

bool resp_program_input(const struct resp_call *call, struct slice names[2],
                        struct script_input *input)
{
    const struct resp_command *command = call->command;

    if (!command || (redis_key_at(call->args[0]) > 0 && call->count == 2))
        return false; /* DEL of one key is what DEL of many is made of */
    names[0] = slice_text(command->name);
    names[1] = slice_text(input->is_resp3 ? "3" : "2");
    input->text = resp_program_find(names[0]);
    input->is_builtin = true;
    input->keys = names;
    input->key_count = 2;
    input->args = call->args + 1;
    input->arg_count = call->count - 1;
    return input->text.size > 0;
}
