/* redis_run_list.c: KEYS and SCAN in a script or an EXEC block
 * (docs/internals/scripts.md#listing-keys). The source lists the committed keys. Those that the
 * program has written are then checked one by one. */
#include <stdlib.h>
#include <strings.h>

#include "glob.h"
#include "hash.h"
#include "keyname.h"
#include "op.h"
#include "redis_run.h"
#include "text.h"

#define CURSOR_BITS 46u
#define COUNT_MIN 100u /* COUNT is a hint, and each page is a request */
#define COUNT_MAX 1000u
#define PAGE_WORK 1000u /* units (script.h), besides one for each key */

struct listing {
    struct value_query query;
    struct glob pattern;
    struct slice type;  /* its data is NULL: any */
    struct slice until; /* the last name that is covered; empty: there is no further page */
    struct buffer keys; /* as bulk strings */
    uint32_t count;
};

uint64_t redis_cursor(struct slice ns, struct slice name)
{
    struct writer out = writer_local(NS_SIZE_MAX + 1 + KEY_SIZE_MAX);
    uint8_t sha[SHA1_SIZE];

    write_slice(&out, ns);
    write_u8(&out, 0);
    write_slice(&out, name);
    hash_sha1(writer_done(&out), sha);
    return (bytes_load_u64(sha) >> (64 - CURSOR_BITS)) + 1;
}

/* Reads the arguments, but for the cursor. Returns NULL, or an error reply. */
static const char *list_read(struct redis_run *run, const struct run_call *call,
                             struct listing *list)
{
    bool is_scan = redis_word(call->args[0], "scan");
    struct slice match = is_scan ? slice_text("*") : call->args[1], prefix;
    int64_t count = COUNT_MIN;

    for (uint32_t i = 2; i < call->count; i += 2) {
        if (i + 1 < call->count && redis_word(call->args[i], "match"))
            match = call->args[i + 1];
        else if (i + 1 < call->count && redis_word(call->args[i], "type"))
            list->type = call->args[i + 1];
        else if (i + 1 == call->count || !redis_word(call->args[i], "count"))
            return "-ERR syntax error\r\n";
        else if (!redis_integer(call->args[i + 1], &count))
            return "-ERR value is not an integer or out of range\r\n";
    }
    if (count <= 0)
        return "-ERR syntax error\r\n";
    prefix = slice_of(match.data, 0);
    while (prefix.size < match.size && !memchr("*?[\\", match.data[prefix.size], 4))
        prefix.size++;
    if (match.size > KEY_SIZE_MAX || (prefix.size > 0 && !run_name(run, prefix, &list->query.name)))
        return "-ERR the pattern is longer than the limit of 1024 bytes\r\n";
    glob_read(&list->pattern, match);
    list->query.limit = !is_scan            ? LIST_SNAPSHOT_MAX
                        : count < COUNT_MIN ? COUNT_MIN
                        : count < COUNT_MAX ? (uint32_t)count
                                            : COUNT_MAX;
    return NULL;
}

/* Finds where a cursor continues. `error` is set if it is invalid. */
static bool list_resume(struct redis_run *run, struct slice text, struct listing *list,
                        const char **error)
{
    struct reader in = reader_over(buffer_slice(&run->cursors));
    struct program_record record;
    int64_t cursor;

    *error = redis_integer(text, &cursor) ? NULL : "-ERR invalid cursor\r\n";
    if (*error || cursor == 0)
        return true;
    while (program_take(&in, &record)) {
        if (record.number != (uint64_t)cursor)
            continue;
        if (record.text.size == 0)
            *error = "-ERR the cursor is unknown or has expired: start again with cursor 0\r\n";
        list->query.after = record.text;
        return true;
    }
    return run_stop(run, PROGRAM_NO_CURSOR, (uint64_t)cursor);
}

/* Adds a row if it matches. Unless it `is_certain`, it may have no value. */
static bool list_add(struct redis_run *run, struct listing *list, struct slice name,
                     bool is_certain)
{
    uint8_t buffer[KEY_SIZE_MAX];
    const struct slice args[] = {slice_text("type"), keyname_key(name, buffer)};
    struct redis_call out = {.reply = &list->keys};
    struct slice type;

    if (!glob_fits(&list->pattern, args[1]))
        return true;
    if (!is_certain || list->type.data) {
        struct run_call call = {.command = redis_command_find(args[0]), .args = args, .count = 2};

        if (!run_on_key(run, &call, 1, &type))
            return false;
        type = slice_of(type.data + 1, type.size - 3);
        if (redis_word(type, "none") ||
            (list->type.data &&
             (type.size != list->type.size ||
              strncasecmp((const char *)type.data, (const char *)list->type.data, type.size) != 0)))
            return true;
    }
    list->count++;
    reply_bulk(&out, args[1]);
    return run_fits(run, !out.is_too_long);
}

static int list_order(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* Returns the rows in the range of the page that the program has written, in order. */
static struct slice *list_written(struct redis_run *run, const struct listing *list, size_t *count)
{
    struct reader in = reader_over(slice_of(run->written.data, run->progress.written));
    struct slice *names =
        run->call->alloc(run->call->context, (run->progress.writes + 1) * sizeof *names);

    for (*count = 0; reader_left(&in) > 0;) {
        struct slice name = read_slice(&in, read_u16(&in));

        if (slice_has_prefix(name, list->query.name) &&
            slice_compare(name, list->query.after) > 0 &&
            (list->until.size == 0 || slice_compare(name, list->until) <= 0))
            names[(*count)++] = name;
    }
    qsort(names, *count, sizeof *names, list_order);
    return names;
}

/* Adds the keys of one page, and counts the rows that it has examined. */
static bool list_page(struct redis_run *run, struct listing *list, uint32_t *examined)
{
    struct slice answer, *written;
    struct reader in, names;
    size_t written_count;
    bool is_truncated;
    uint32_t count;

    if (!run_check(run, run->keys->ask(run->keys->context, &list->query, &answer)))
        return false;
    in = reader_over(answer);
    is_truncated = read_u8(&in);
    count = read_u32(&in);
    list->until = SLICE_NONE;
    for (names = in; is_truncated && reader_left(&in) > 0;)
        list->until = read_slice(&in, read_u16(&in));
    written = list_written(run, list, &written_count);
    run->work += PAGE_WORK + count + run->progress.written / 32;
    *examined += count;
    while (count-- > 0) {
        struct slice name = read_slice(&names, read_u16(&names));

        if (!bsearch(&name, written, written_count, sizeof *written, list_order) &&
            !list_add(run, list, name, true))
            return false;
    }
    for (size_t i = 0; i < written_count; i++)
        if ((i == 0 || !slice_equal(written[i], written[i - 1])) &&
            !list_add(run, list, written[i], false))
            return false;
    return true;
}

static bool list_scan(struct redis_run *run, struct listing *list, struct redis_call *out)
{
    uint8_t digits[REDIS_NUMBER_ROOM];
    uint32_t examined = 0;
    uint64_t cursor;

    if (!list_page(run, list, &examined))
        return false;
    cursor = list->until.size > 0 ? redis_cursor(run->keys->ns, list->until) : 0;
    reply_list(out, 2);
    reply_bulk(out, redis_digits((int64_t)cursor, digits));
    return cursor == 0 ||
           run_fits(run, program_put(&run->cursors, PROGRAM_CURSOR, cursor, list->until) &&
                             program_put(run->out, PROGRAM_CURSOR, cursor, list->until));
}

static bool list_all(struct redis_run *run, struct listing *list, const char **error)
{
    uint32_t examined = 0;

    do {
        if (!list_page(run, list, &examined))
            return false;
        list->query.after = list->until;
    } while (list->until.size > 0 && examined < LIST_SNAPSHOT_MAX);
    if (list->until.size > 0)
        *error = "-ERR KEYS would examine more than 1000000 keys: use SCAN, or a pattern with a "
                 "longer prefix\r\n";
    return true;
}

bool run_list(struct redis_run *run, const struct run_call *call, struct slice *reply)
{
    struct listing list = {.query.kind = QUERY_NAMES, .keys.max = VALUE_SIZE_MAX};
    struct redis_call out = {.reply = &run->text};
    const char *error = list_read(run, call, &list);
    bool is_done = true;

    run->text.size = 0;
    if (!error && !slice_has_prefix(list.query.name, run->head.prefix))
        return run_check(run, STATUS_PERMISSION);
    if (!error && redis_word(call->args[0], "keys"))
        is_done = list_all(run, &list, &error);
    else if (!error)
        is_done = list_resume(run, call->args[1], &list, &error) &&
                  (error || list_scan(run, &list, &out));
    reply_list(&out, list.count);
    is_done = is_done && run_fits(run, !out.is_too_long && buffer_append(&run->text, list.keys.data,
                                                                         list.keys.size));
    buffer_close(&list.keys);
    *reply = error ? slice_text(error) : buffer_slice(&run->text);
    return is_done;
}
