/* redis_call.c: a key that commands of Redis are tried on. */
#include "redis_call.h"

#include "edit.h"
#include "hash.h"
#include "redis_open_value.h"

#define ROOMS_MAX 65536
#define REPLY_MAX (1u << 20)
#define WORDS_MAX 64
#define PAGES_MAX 65536

static struct crdt_object object;
static uint8_t *value; /* the bytes of the object's */
static void *rooms[ROOMS_MAX];
static unsigned room_count;
static uint64_t turn, seed;
static bool is_resp3;
static char reply[REPLY_MAX];
static struct buffer steps = {.max = VALUE_SIZE_MAX};

/* Every piece of every value is a page here, and half of them are at hand only when they were asked
 * for once. */
static struct {
    uint8_t *bytes;
    size_t size;
    bool is_far;
} pages[PAGES_MAX];
static uint64_t page_count;
size_t call_written, call_roomed, call_reply_size;
uint64_t call_now = CALL_NOW;
uint32_t call_fetched, call_looked, call_plain_max;

static bool page_read(void *context, const uint8_t name[CHUNK_NAME_SIZE], struct slice *bytes)
{
    uint64_t at = bytes_load_u64(name);
    bool is_far;

    (void)context;
    assert_in_range(at, 0, page_count - 1);
    is_far = pages[at].is_far;
    pages[at].is_far = false;
    call_fetched += is_far;
    call_looked++;
    *bytes = slice_of(pages[at].bytes, pages[at].size);
    return !is_far;
}

static void page_write(void *context, struct slice bytes, uint8_t name[CHUNK_NAME_SIZE])
{
    (void)context;
    assert_in_range(page_count, 0, PAGES_MAX - 1);
    pages[page_count].bytes = malloc(bytes.size);
    assert_non_null(pages[page_count].bytes);
    memcpy(pages[page_count].bytes, bytes.data, bytes.size);
    pages[page_count].size = bytes.size;
    pages[page_count].is_far = page_count % 2;
    call_written += bytes.size;
    memset(name, 0, CHUNK_NAME_SIZE);
    bytes_store_u64(name, page_count++);
}

static struct chunk_store beside = {.read = page_read, .write = page_write};

void call_pages(uint32_t inline_max)
{
    beside.inline_max = inline_max;
    for (uint64_t i = 0; i < page_count; i++)
        pages[i].is_far = i % 2;
    call_written = call_roomed = call_fetched = call_looked = 0;
}

static void *call_room(void *context, size_t size)
{
    (void)context;
    assert_in_range(room_count, 0, ROOMS_MAX - 1);
    call_roomed += size;
    rooms[room_count] = malloc(size + 1);
    assert_non_null(rooms[room_count]);
    return rooms[room_count++];
}

void call_new(void)
{
    crdt_object_clear(&object);
    while (page_count > 0)
        free(pages[--page_count].bytes);
    free(value);
    value = NULL;
    call_pages(0);
    call_now = CALL_NOW;
    call_plain_max = 0;
    seed = 0;
    is_resp3 = false;
}

void call_seed(uint64_t number)
{
    seed = number;
}

void call_protocol(int version)
{
    is_resp3 = version == 3;
}

/* What the value holds lies in rooms that end with the command. */
static void call_keep(void)
{
    struct slice body = object.value_count > 0 ? object.values[0].body : SLICE_NONE;
    uint8_t *copy = malloc(body.size + 1);

    assert_non_null(copy);
    if (body.size > 0) {
        memcpy(copy, body.data, body.size);
        object.values[0].body.data = copy;
    }
    free(value);
    value = copy;
}

static void call_read(const struct buffer *answers)
{
    struct reader in = reader_over(slice_of(answers->data, answers->size));
    size_t size = 0;

    while (reader_left(&in) > 0) {
        struct edit_answer answer = edit_take_answer(&in);

        assert_int_equal(answer.kind, ANSWER_TEXT);
        assert_in_range(answer.text.size, 3, REPLY_MAX - size);
        for (size_t i = 0; i < answer.text.size; i++) {
            bool is_end = i + 1 < answer.text.size && memcmp(answer.text.data + i, "\r\n", 2) == 0;

            reply[size++] = is_end ? ' ' : (char)answer.text.data[i];
            i += is_end;
        }
    }
    assert_true(reader_is_done(&in) && size > 0);
    reply[call_reply_size = size - 1] = 0;
}

/* --- the same steps on an open value */

#define TWIN_WEIGHT_MAX 20000u /* bytes; comparing larger values after each command is slow */

static bool twin_read(void *context, const uint8_t name[CHUNK_NAME_SIZE], struct slice *bytes)
{
    (void)context;
    *bytes = slice_of(pages[bytes_load_u64(name)].bytes, pages[bytes_load_u64(name)].size);
    return true;
}

static struct chunk_store twin_chunks = {.read = twin_read};

/* Hashes the entries of a value, whatever its blocks and chunks are. */
static uint64_t twin_digest(const struct crdt_value *of, struct value_open *open)
{
    struct redis_edit edit = {.chunks = &twin_chunks, .alloc = call_room};
    struct redis_value decoded = {.type = redis_type_of(of->body), .body = of->body};
    struct redis_call call = {.edit = &edit, .value = &decoded};
    uint64_t digest = of->expires + redis_next_expiry(of->body);
    struct redis_parts parts;

    if (of->kind != CRDT_REDIS)
        return of->kind == CRDT_VALUE ? hash_xxh64(of->expires, of->body.data, of->body.size) : 0;
    if (open)
        decoded.body = redis_open_encode(&(struct redis_edit){.open = &open, .alloc = call_room});
    assert_true(redis_open(&call, decoded.type, &parts));
    for (uint32_t i = 0; i < parts.count; i++)
        for (struct redis_at at = {0}; redis_seq_read(&parts.seqs[i], &at);
             redis_seq_next(&parts.seqs[i], &at))
            digest = hash_xxh64(hash_xxh64(digest + i, at.key.data, at.key.size), at.item.data,
                                at.item.size);
    return digest;
}

/* Checks that the steps change an open value as they have changed `before` into `object`, that a
 * rollback undoes that, and that a replay repeats it. */
static void twin_check(const struct crdt_value *before, const struct dot *dot,
                       struct redis_edit edit, enum status expected)
{
    struct value_open *open = NULL, *replayed = NULL;
    struct crdt_value result, copy = *before;
    buffer_auto answers = {.max = REPLY_MAX};
    static struct crdt_object twin;
    uint64_t digest = twin_digest(object.values, NULL);

    edit.open = &open;
    edit.chunks = &twin_chunks;
    for (unsigned attempt = 0; attempt < 2; attempt++) {
        redis_change_rollback(open, NULL);
        if (open && open->parts.count > 0 && before->kind == CRDT_REDIS)
            assert_int_equal(twin_digest(before, open), twin_digest(before, NULL));
        crdt_object_clear(&twin);
        if (before->stamp != 0)
            assert_int_equal(crdt_object_write(&twin, NULL, before->actor, before->stamp, before),
                             STATUS_OK);
        answers.size = 0;
        assert_int_equal(redis_edit(&twin, dot, &edit, &answers), expected);
    }
    result = twin.values[0];
    if (expected == STATUS_OK && result.kind == CRDT_REDIS) {
        copy.body = before->kind == CRDT_REDIS ? before->body : SLICE_NONE;
        assert_true(redis_change_replay(&(struct redis_edit){.open = &replayed, .alloc = call_room},
                                        redis_change_pending(open), &copy.body));
        assert_int_equal(twin_digest(&result, replayed), digest);
        assert_int_equal(redis_weight(result.body), redis_weight(object.values[0].body));
    }
    redis_change_commit(open);
    if (expected == STATUS_OK)
        assert_int_equal(twin_digest(&result, open), digest);
    redis_open_close(open);
    redis_open_close(replayed);
}

const char *call_exec(void)
{
    struct dot dot = {CRDT_SHOWN_ACTOR, 10 + ++turn};
    struct redis_edit edit = {.steps = slice_of(steps.data, steps.size),
                              .chunks = &beside,
                              .plain_max = call_plain_max,
                              .wall_ms = call_now,
                              .seed = seed,
                              .alloc = call_room};
    struct crdt_value before =
        object.value_count > 0 ? object.values[0] : (struct crdt_value){.kind = CRDT_TOMBSTONE};
    struct buffer answers;
    enum status status;
    size_t roomed;

    assert_true(redis_steps_are_valid(edit.steps));
    buffer_init(&answers, REPLY_MAX);
    while ((status = redis_edit(&object, &dot, &edit, &answers)) == STATUS_COLD)
        answers.size = 0;
    roomed = call_roomed;
    if (object.value_count > 0 && redis_weight(before.body) + steps.size < TWIN_WEIGHT_MAX)
        twin_check(&before, &dot, edit, status);
    call_roomed = roomed;
    if (status == STATUS_OK) {
        assert_false(redis_steps_only_read(edit.steps));
        call_keep();
    } else {
        assert_int_equal(status, STATUS_NOT_MODIFIED);
    }
    call_read(&answers);
    buffer_close(&answers);
    buffer_clear(&steps, 0);
    while (room_count > 0)
        free(rooms[--room_count]);
    return reply;
}

const char *call_bytes(const struct slice *args, uint32_t count)
{
    assert_true(redis_step_put(&steps, EDIT_CALL, is_resp3, args, count));
    return call_exec();
}

void call_queue(const char *line)
{
    struct slice words[WORDS_MAX];
    uint32_t count = 0;

    while (*line) {
        size_t size = strcspn(line, " ");

        assert_in_range(count, 0, WORDS_MAX - 1);
        words[count++] =
            size == 2 && memcmp(line, "''", 2) == 0 ? SLICE_NONE : slice_of(line, size);
        line += size + (line[size] == ' ');
    }
    assert_true(redis_step_put(&steps, EDIT_CALL, is_resp3, words, count));
}

const char *call(const char *line)
{
    call_queue(line);
    return call_exec();
}

struct slice call_row(void)
{
    return object.value_count > 0 ? object.values[0].body : SLICE_NONE;
}

struct slice call_value(void)
{
    const struct redis_edit edit = {.chunks = &beside, .alloc = call_room};
    struct slice body = call_row();
    enum status status;

    do {
        beside.is_missing = false;
        status = redis_inline_chunks(&edit, &body, REPLY_MAX);
    } while (status == STATUS_COLD);
    assert_int_equal(status, STATUS_OK);
    return body;
}
