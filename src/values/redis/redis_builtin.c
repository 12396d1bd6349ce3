/* redis_builtin.c: finds the Lua scripts that implement commands with several keys. In
 * builtins.lua, each script is between a line `--- name name ...` and the next such line. */
#include "redis.h"
#include "text.h"

extern const char redis_builtins[], redis_builtins_end[];

#define MARK "\n---"

static bool builtin_is_named(struct slice line, struct slice name)
{
    while (line.size > 0)
        if (slice_equal(text_split(&line, ' '), name))
            return true;
    return false;
}

struct slice redis_builtin_text(struct slice name)
{
    struct slice all = slice_of(redis_builtins, (size_t)(redis_builtins_end - redis_builtins));
    const uint8_t *end = all.data + all.size;
    const uint8_t *mark = memmem(all.data, all.size, MARK, sizeof MARK - 1);

    while (mark) {
        const uint8_t *names = mark + sizeof MARK - 1;
        const uint8_t *text = memchr(names, '\n', (size_t)(end - names));

        mark = memmem(text, (size_t)(end - text), MARK, sizeof MARK - 1);
        if (builtin_is_named(slice_of(names, (size_t)(text - names)), name))
            return slice_of(text, (size_t)((mark ? mark : end) - text));
    }
    return SLICE_NONE;
}
