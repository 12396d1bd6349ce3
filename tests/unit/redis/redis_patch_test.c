/* redis_patch_test.c: an open hash gets scattered changes, and is stored again and again. */
#include "prng.h"
#include "redis_call.h"
#include "redis_open_value.h"

#define FIELDS 100000u
#define CHANGES 1500u /* between two checkpoints */
#define CHUNKS_MAX 4096u
#define ARENA_SIZE (64u << 20)

static struct blob *chunks[CHUNKS_MAX];
static size_t chunk_count, written, arena_used;
static uint64_t arena[ARENA_SIZE / sizeof(uint64_t)];
static uint32_t model[FIELDS]; /* the value of each field; 0: it is absent */

static void *arena_alloc(void *, size_t size)
{
    size_t start = arena_used;

    arena_used += size / sizeof *arena + 1;
    assert_in_range(arena_used, 0, ARENA_SIZE / sizeof *arena);
    return arena + start;
}

static bool chunk_read(void *, const uint8_t name[CHUNK_NAME_SIZE], struct slice *bytes)
{
    *bytes = blob_slice(chunks[bytes_load_u64(name)]);
    return true;
}

static void chunk_write(void *, struct slice bytes, uint8_t name[CHUNK_NAME_SIZE])
{
    assert_in_range(chunk_count, 0, CHUNKS_MAX - 1);
    chunks[chunk_count] = blob_keep(bytes);
    memset(name, 0, CHUNK_NAME_SIZE);
    bytes_store_u64(name, chunk_count++);
    written += bytes.size;
}

static struct chunk_store store = {.read = chunk_read, .write = chunk_write, .inline_max = 32768};
static struct value_open *open;
static const struct redis_edit edit = {.chunks = &store, .open = &open, .alloc = arena_alloc};

static void set_field(uint32_t field, uint32_t value)
{
    struct redis_seq seq = {.call = &(struct redis_call){.edit = &edit},
                            .tree = open->parts.seqs[0].tree};
    uint8_t key[8], item[8];

    bytes_store_u64(key, field);
    bytes_store_u64(item, value);
    if (value == 0)
        (void)redis_seq_drop(&seq, slice_of(key, sizeof key));
    else
        (void)redis_seq_put(&seq, slice_of(key, sizeof key), slice_of(item, sizeof item));
    model[field] = value;
}

/* Returns the body, which lasts until the next checkpoint. */
static struct slice checkpoint(void)
{
    redis_change_commit(open);
    arena_used = 0;
    return redis_open_encode(&edit);
}

/* Reads a body as a reader without the open value does. */
static bool is_like_model(struct slice body)
{
    struct redis_value value = {.type = REDIS_HASH, .body = body};
    struct redis_call call = {.edit = &(struct redis_edit){.chunks = &store, .alloc = arena_alloc},
                              .value = &value};
    struct redis_parts parts;
    struct redis_at at = {0};

    assert_true(redis_open(&call, REDIS_HASH, &parts));
    for (uint32_t field = 0; field < FIELDS; field++) {
        if (model[field] == 0)
            continue;
        if (!redis_seq_read(parts.seqs, &at) || bytes_load_u64(at.key.data) != field ||
            bytes_load_u64(at.item.data) != model[field])
            return false;
        redis_seq_next(parts.seqs, &at);
    }
    return !redis_seq_read(parts.seqs, &at) && !store.is_missing;
}

static void reopen(struct slice body)
{
    redis_open_close(open);
    open = NULL;
    (void)redis_open_of(&open);
    assert_true(redis_open_decode(open, REDIS_HASH, body, &open->parts));
}

static size_t fill(void)
{
    while (chunk_count > 0)
        blob_drop(&chunks[--chunk_count]);
    reopen(SLICE_NONE);
    for (uint32_t field = 0; field < FIELDS; field++)
        set_field(field, 1);
    return redis_weight(checkpoint());
}

static struct slice change(struct prng *prng)
{
    for (unsigned i = 0; i < CHANGES; i++)
        set_field((uint32_t)prng_below(prng, FIELDS), (uint32_t)prng_below(prng, 8));
    return checkpoint();
}

static void add_size(void *sum, const uint8_t *name)
{
    *(size_t *)sum += chunks[bytes_load_u64(name)]->size;
}

TEST(test_scattered_changes_rewrite_few_pages)
{
    const unsigned checkpoints = 30;
    size_t weight = fill();
    struct prng prng;

    prng_init(&prng, 1);
    written = 0;
    for (unsigned i = 0; i < checkpoints; i++) {
        struct slice body = change(&prng);
        size_t stored = 0;

        assert_true(is_like_model(body));
        assert_in_range(body.size, 1, 16384);
        redis_list_chunks(body, add_size, &stored);
        assert_in_range(stored, 1, weight + weight / 4);
        if (i % 7 == 6)
            reopen(body);
    }
    assert_in_range(written / checkpoints, 1, weight / 5);
}

TEST(test_a_damaged_patch_is_a_missing_chunk)
{
    struct prng prng;
    struct slice body;

    prng_init(&prng, 2);
    (void)fill();
    body = change(&prng);
    chunks[chunk_count - 1]->size /= 2;
    assert_false(is_like_model(body));
    assert_true(store.is_missing);
    store.is_missing = false;
}

TEST(test_a_patch_cannot_read_beyond_its_page)
{
    static const char *const BAD[] = {"\x01\x04\x01x", "\x05\x01\x01x", "\x01\x02\x01x",
                                      "\x01\x03\x05x"};
    struct slice both[] = {slice_text("abcd"), slice_text("\x01\x03\x01x")};
    struct writer out = writer_local(4);

    assert_true(redis_patch_apply(both, 1, &out));
    assert_memory_equal(out.data, "bcdx", 4);
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++) {
        both[1] = slice_text(BAD[i]);
        out.size = 0;
        assert_false(redis_patch_apply(both, 1, &out));
    }
}
