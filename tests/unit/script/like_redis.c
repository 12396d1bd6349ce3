/* like_redis.c: scripts beside Redis' replies (like_redis.h). */
#include "test.h"
#include "like_redis.h"
#include "bytes.h"
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define LINE_MAX_SIZE (64u << 10)

static const struct script_limits BOUNDS = {1000000, 8u << 20};
static const struct slice KEYS[] = {{(const uint8_t *)"k1", 2}, {(const uint8_t *)"k2", 2}};
static const struct slice ARGS[] = {{(const uint8_t *)"a1", 2}, {(const uint8_t *)"2", 1}};

/* --- lines of a file: what is no plain character is escaped */

static void line_write(FILE *file, const char *word, struct slice bytes)
{
    fprintf(file, "%s ", word);
    for (size_t i = 0; i < bytes.size; i++) {
        uint8_t byte = bytes.data[i];

        if (byte == '\n')
            fputs("\\n", file);
        else if (byte < ' ' || byte > '~' || byte == '\\')
            fprintf(file, "\\x%02x", byte);
        else
            fputc(byte, file);
    }
    fputc('\n', file);
}

/* Reads a line, which is to begin with `word`; false: it does not, and is still there. */
static bool line_read(FILE *file, const char *word, char *room, struct slice *bytes)
{
    static char line[LINE_MAX_SIZE];
    long at = ftell(file);
    size_t size = 0, skip = strlen(word) + 1;

    if (!fgets(line, sizeof line, file) || strncmp(line, word, skip - 1) != 0) {
        fseek(file, at, SEEK_SET);
        return false;
    }
    for (const char *from = line + skip; *from && *from != '\n'; from++) {
        unsigned byte = (uint8_t)*from;

        if (byte == '\\' && from[1] == 'n') {
            byte = '\n';
            from++;
        } else if (byte == '\\') {
            assert_int_equal(sscanf(from + 2, "%2x", &byte), 1);
            from += 3;
        }
        room[size++] = (char)byte;
    }
    room[size] = 0;
    *bytes = slice_of(room, size);
    return true;
}

/* --- a real server */

static int redis_link = -1;
static char redis_room[1 << 20];

/* The size of the reply at the beginning of `text`; 0: it is not whole. */
static size_t reply_size(const char *text, size_t size)
{
    const char *end = memchr(text, '\n', size);
    size_t at = end ? (size_t)(end - text) + 1 : 0;
    long count = end ? strtol(text + 1, NULL, 10) : 0;

    if (!end || strchr("+-:_#,(", *text) || count < 0)
        return at;
    if (strchr("$=!", *text))
        return at + (size_t)count + 2 <= size ? at + (size_t)count + 2 : 0;
    for (long i = *text == '%' ? 2 * count : count; i > 0; i--) {
        size_t part = at < size ? reply_size(text + at, size - at) : 0;

        if (part == 0)
            return 0;
        at += part;
    }
    return at;
}

static struct slice redis_ask(const struct slice *words, uint32_t count)
{
    char head[40];
    size_t size = 0;

    snprintf(head, sizeof head, "*%u\r\n", count);
    assert_true(write(redis_link, head, strlen(head)) > 0);
    for (uint32_t i = 0; i < count; i++) {
        snprintf(head, sizeof head, "$%zu\r\n", words[i].size);
        assert_true(write(redis_link, head, strlen(head)) > 0);
        assert_true(write(redis_link, words[i].data, words[i].size) >= 0);
        assert_true(write(redis_link, "\r\n", 2) > 0);
    }
    while (size == 0 || reply_size(redis_room, size) == 0) {
        ssize_t more = read(redis_link, redis_room + size, sizeof redis_room - size);

        assert_true(more > 0);
        size += (size_t)more;
    }
    return slice_of(redis_room, size);
}

static void redis_say(const char *word, const char *argument)
{
    struct slice words[] = {slice_text(word), slice_text(argument ? argument : "")};

    redis_ask(words, argument ? 2 : 1);
}

static void redis_open(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
    redis_link = socket(AF_UNIX, SOCK_STREAM, 0);
    assert_int_equal(connect(redis_link, (struct sockaddr *)&address, sizeof address), 0);
}

/* --- scripts */

struct trial {
    FILE *in, *out; /* `out`: the file is written anew */
    struct slice text;
    bool is_resp3;
};

static const char *name_of(const struct trial *trial)
{
    return trial->is_resp3 ? "resp3" : "resp2";
}

/* What scripts hear of a command that does not exist, or wants other arguments. */
static struct slice redis_answer(const struct slice *words, uint32_t count)
{
    struct slice told = redis_ask(words, count);

    if (slice_has_prefix(told, slice_text("-ERR unknown command")))
        return slice_text("-ERR Unknown command called from script\r\n");
    if (slice_has_prefix(told, slice_text("-ERR wrong number of arguments")))
        return slice_text("-ERR Wrong number of args calling command from script\r\n");
    return told;
}

static struct slice answer_call(const struct trial *trial, const struct script *script)
{
    static char room[LINE_MAX_SIZE], told_room[LINE_MAX_SIZE];
    uint32_t count;
    const struct slice *words = script_call(script, &count);
    struct writer line = writer_over(room, sizeof room);
    struct slice told, asked;

    for (uint32_t i = 0; i < count; i++) {
        if (i > 0)
            write_u8(&line, ' ');
        write_slice(&line, words[i]);
    }
    if (trial->out) {
        redis_say("HELLO", script_call_is_resp3(script) ? "3" : "2");
        told = redis_answer(words, count);
        line_write(trial->out, "ask", writer_done(&line));
        line_write(trial->out, "told", told);
        return told;
    }
    if (!line_read(trial->in, "ask", told_room, &asked) || !slice_equal(asked, writer_done(&line)))
        fail_msg("%s\nunexpected call: %.*s", (const char *)trial->text.data, (int)line.size, room);
    assert_true(line_read(trial->in, "told", told_room, &told));
    return told;
}

static struct slice expected_reply(const struct trial *trial)
{
    static char room[LINE_MAX_SIZE];
    struct slice words[] = {
        slice_text("EVAL"), trial->text, slice_text("2"), KEYS[0], KEYS[1], ARGS[0], ARGS[1]};
    struct slice reply;

    redis_say("HELLO", trial->is_resp3 ? "3" : "2");
    redis_say("FLUSHALL", NULL);
    reply = redis_ask(words, 7);
    assert_in_range(reply.size, 1, sizeof room);
    memcpy(room, reply.data, reply.size);
    redis_say("FLUSHALL", NULL);
    return slice_of(room, reply.size);
}

static bool run_trial(const struct trial *trial)
{
    static char room[LINE_MAX_SIZE];
    struct script_input input = {.text = trial->text,
                                 .keys = KEYS,
                                 .args = ARGS,
                                 .key_count = 2,
                                 .arg_count = 2,
                                 .is_resp3 = trial->is_resp3};
    struct slice wanted = trial->out ? expected_reply(trial) : SLICE_NONE;
    struct script *script = script_new(&input, &BOUNDS);
    enum script_state state = script_resume(script, SLICE_NONE);
    bool is_equal;

    while (state == SCRIPT_CALLING)
        state = script_resume(script, answer_call(trial, script));
    if (trial->out)
        line_write(trial->out, name_of(trial), wanted);
    else
        assert_true(line_read(trial->in, name_of(trial), room, &wanted));
    is_equal = slice_equal(script_reply(script), wanted);
    if (!is_equal)
        print_error("%s\n  Redis: %.*s\n  we:    %.*s\n", (const char *)trial->text.data,
                    (int)wanted.size, (const char *)wanted.data, (int)script_reply(script).size,
                    (const char *)script_reply(script).data);
    script_delete(script);
    return is_equal;
}

void assert_like_redis(const char *name)
{
    static char text[LINE_MAX_SIZE], skipped[LINE_MAX_SIZE];
    const char *path = getenv("REDIS_SOCKET");
    char file[200], fresh[210];
    struct trial trial = {0};
    unsigned count = 0, wrong = 0;
    struct slice rest;

    snprintf(file, sizeof file, "tests/unit/script/%s.txt", name);
    snprintf(fresh, sizeof fresh, "%s.new", file);
    trial.in = fopen(file, "r");
    assert_non_null(trial.in);
    if (path && redis_link < 0)
        redis_open(path);
    trial.out = path ? fopen(fresh, "w") : NULL;
    while (line_read(trial.in, "eval", text, &trial.text)) {
        if (trial.out)
            line_write(trial.out, "eval", trial.text);
        for (int i = 0; i < 2; i++) {
            trial.is_resp3 = i > 0;
            wrong += !run_trial(&trial);
        }
        while (trial.out && (line_read(trial.in, "ask", skipped, &rest) ||
                             line_read(trial.in, "told", skipped, &rest) ||
                             line_read(trial.in, "resp", skipped, &rest)))
            ;
        count++;
    }
    fclose(trial.in);
    if (trial.out) {
        fclose(trial.out);
        assert_int_equal(rename(fresh, file), 0);
    }
    assert_true(count > 0);
    assert_int_equal(wrong, 0);
}

const char *run_script_within(const char *text, uint64_t instructions, unsigned *pauses)
{
    static char reply[4096];
    uint64_t work = 0;
    struct script_input input = {.text = slice_text(text), .slice_work = &work};
    struct script *script = script_new(&input, &(struct script_limits){instructions, 8u << 20});
    enum script_state state;

    for (*pauses = 0; (state = script_resume(script, SLICE_NONE)) == SCRIPT_PAUSED; ++*pauses)
        work = 0;
    assert_int_not_equal(state, SCRIPT_CALLING);
    snprintf(reply, sizeof reply, "%.*s", (int)script_reply(script).size,
             (const char *)script_reply(script).data);
    script_delete(script);
    return reply;
}

const char *run_script(const char *text)
{
    unsigned pauses;

    return run_script_within(text, BOUNDS.instructions, &pauses);
}
