/* redis_seq_test.c: sequences against an array that has the same entries. */
#include "prng.h"
#include "redis_room.h"
#include "test.h"

#define SEEDS 9u
#define TURNS 600u
#define ENTRIES_MAX 20000u
#define BLOCKS_MAX 100000u
#define ITEM_MAX 9000u

static void *blocks[BLOCKS_MAX];
static uint32_t block_count;
static size_t room_size; /* bytes that were asked for */

static void *seq_room(void *context, size_t size)
{
    (void)context;
    room_size += size;
    assert_true(block_count < BLOCKS_MAX);
    blocks[block_count] = malloc(size + 1);
    assert_non_null(blocks[block_count]);
    return blocks[block_count++];
}

static const struct redis_edit edit = {.alloc = seq_room};
static const struct redis_call call = {.edit = &edit};
static struct redis_seq seq;
static struct redis_tree tree;
static struct prng prng;
static uint8_t noise[ITEM_MAX + 256];

/* An entry of the model: its item begins at `from` in the noise; a key is a number. */
struct entry {
    uint64_t key;
    uint32_t from, size;
};
static struct entry model[ENTRIES_MAX];
static uint32_t count;

static uint64_t below(uint64_t bound)
{
    return prng_below(&prng, bound);
}

static bool decode(struct slice bytes)
{
    tree = (struct redis_tree){0};
    seq = (struct redis_seq){.call = &call, .tree = &tree};
    return redis_seq_decode(&seq, bytes, NULL);
}

static struct slice encode(void)
{
    struct redis_parts parts = {.type = REDIS_LIST, .count = 1, .seqs = {seq}};
    struct redis_layout layout = redis_layout_of(&call, &parts);
    struct slice body = redis_layout_encode(&call, &layout);

    assert_int_equal(body.size, 9 + tree.encoded_size);
    return slice_of(body.data + 5, body.size - 5);
}

static void begin(uint64_t seed)
{
    prng_init(&prng, seed);
    for (size_t i = 0; i < sizeof noise; i++)
        noise[i] = (uint8_t)prng_next(&prng);
    count = 0;
    assert_true(decode(SLICE_NONE));
}

static void end(void)
{
    while (block_count > 0)
        free(blocks[--block_count]);
}

static struct slice item_of(const struct entry *entry)
{
    return slice_of(noise + entry->from, entry->size);
}

static struct entry draw(void)
{
    static const uint32_t sizes[] = {1, 8, 8, 8, 40, 40, 500, ITEM_MAX};

    return (struct entry){.from = (uint32_t)below(256), .size = (uint32_t)below(sizes[below(8)])};
}

static void is_entry(const struct redis_at *at, const struct entry *entry, bool has_keys)
{
    uint8_t key[8];

    bytes_store_u64(key, entry->key);
    assert_true(slice_equal(at->item, item_of(entry)));
    assert_true(slice_equal(at->key, has_keys ? slice_of(key, 8) : SLICE_NONE));
}

/* The sequence has what the model has, read from either end. */
static void is_same(bool has_keys)
{
    struct redis_at at = {0}, back = redis_seq_end(&seq);

    assert_int_equal(seq.count, count);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(redis_seq_read(&seq, &at));
        is_entry(&at, &model[i], has_keys);
        redis_seq_next(&seq, &at);
        assert_true(redis_seq_back(&seq, &back));
        is_entry(&back, &model[count - 1 - i], has_keys);
    }
    assert_false(redis_seq_read(&seq, &at));
    assert_false(redis_seq_back(&seq, &back));
}

/* Two neighbours are never both small, so that there are few boxes. */
static void is_tight(void)
{
    for (const struct redis_block *block = tree.first; block && block->next; block = block->next)
        assert_true(block->size + block->next->size > 2048);
}

/* As it is after it was stored and read. */
static void store(void)
{
    assert_true(decode(encode()));
}

static void model_insert(uint32_t index, struct entry entry)
{
    assert_true(count < ENTRIES_MAX);
    memmove(model + index + 1, model + index, (count - index) * sizeof *model);
    model[index] = entry;
    count++;
}

static void model_remove(uint32_t index, uint32_t many)
{
    many = many < count - index ? many : count - index;
    count -= many;
    memmove(model + index, model + index + many, (count - index) * sizeof *model);
}

/* A place where changes happen: an end, or anywhere. */
static uint32_t draw_place(void)
{
    uint64_t kind = below(4);

    return kind == 0 ? 0 : kind == 1 ? count : (uint32_t)below(count + 1);
}

static void change_list(bool is_growing)
{
    uint32_t index = draw_place(), many = (uint32_t)below(below(10) == 0 ? 500 : 4);
    struct redis_at at = redis_seq_nth(&seq, index);
    struct entry entry = draw();

    assert_int_equal(redis_seq_rank(&seq, &at), index);
    if (below(10) < (is_growing ? 8 : 2)) {
        for (uint32_t i = 0; i <= many; i++) { /* one behind the other */
            redis_seq_insert(&seq, &at, SLICE_NONE, item_of(&entry));
            model_insert(index + i, entry);
            assert_true(redis_seq_read(&seq, &at));
            is_entry(&at, &model[index + i], false);
            redis_seq_next(&seq, &at);
            entry = draw();
        }
    } else if (index < count && below(3) == 0) {
        redis_seq_replace(&seq, &at, item_of(&entry));
        model[index] = entry;
    } else {
        redis_seq_remove_many(&seq, &at, many);
        model_remove(index, many);
        assert_int_equal(redis_seq_rank(&seq, &at), index);
    }
}

TEST(test_lists)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        begin(seed);
        for (unsigned turn = 0; turn < TURNS; turn++) {
            change_list(turn % 200 < 120);
            if (turn % 50 == 0)
                is_same(false);
            if (below(20) == 0)
                store();
        }
        is_same(false);
        is_tight();
        end();
    }
}

/* Some entries are removed on the way from the end to the beginning. */
TEST(test_removal_backwards)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct redis_at at = {0};

        begin(seed);
        for (uint32_t i = 0; i < 2000; i++) {
            model_insert(i, draw());
            at = redis_seq_end(&seq);
            redis_seq_insert(&seq, &at, SLICE_NONE, item_of(&model[i]));
        }
        at = redis_seq_end(&seq);
        for (uint32_t i = count; i-- > 0;) {
            assert_true(redis_seq_back(&seq, &at));
            is_entry(&at, &model[i], false);
            if (below(8) <= seed % 8) {
                redis_seq_remove(&seq, &at);
                model_remove(i, 1);
            }
        }
        is_same(false);
        is_tight();
        end();
    }
}

static uint32_t model_find(uint64_t key)
{
    uint32_t index = 0;

    while (index < count && model[index].key < key)
        index++;
    return index;
}

TEST(test_maps)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        begin(seed);
        for (unsigned turn = 0; turn < 4 * TURNS; turn++) {
            struct entry entry = draw();
            struct redis_at at;
            uint8_t key[8];
            uint32_t index;

            /* rising, falling, or by lot */
            entry.key = seed % 3 == 0 ? turn : seed % 3 == 1 ? 4 * TURNS - turn : below(TURNS);
            index = model_find(entry.key);
            bytes_store_u64(key, entry.key);
            if (redis_seq_find(&seq, slice_of(key, 8), &at)) {
                assert_int_equal(model[index].key, entry.key);
                redis_seq_remove(&seq, &at);
                model_remove(index, 1);
            } else {
                assert_true(index == count || model[index].key > entry.key);
                redis_seq_insert(&seq, &at, slice_of(key, 8), item_of(&entry));
                model_insert(index, entry);
            }
            if (turn % 100 == 0)
                store();
        }
        is_same(true);
        is_tight();
        end();
    }
}

/* Keys that fall, in front of boxes that are full. */
TEST(test_few_boxes)
{
    uint8_t key[8];
    struct redis_at at;

    begin(1);
    for (uint64_t high = 0; high < 100; high++)
        for (uint64_t low = 100; low-- > 0;) {
            bytes_store_u64(key, high << 32 | low);
            assert_false(redis_seq_find(&seq, slice_of(key, 8), &at));
            redis_seq_insert(&seq, &at, slice_of(key, 8), SLICE_NONE);
        }
    assert_int_equal(seq.count, 10000);
    assert_in_range(tree.block_count, 1, 80);
    end();
}

/* A push onto 100,000 entries copies one block. */
TEST(test_cost)
{
    struct redis_at at = {0};

    begin(5);
    for (unsigned i = 0; i < 100000; i++) {
        at = redis_seq_end(&seq);
        redis_seq_insert(&seq, &at, SLICE_NONE, slice_of(noise, 9));
    }
    for (unsigned is_right = 0; is_right < 2; is_right++) {
        store();
        room_size = 0;
        at = is_right ? redis_seq_end(&seq) : (struct redis_at){0};
        redis_seq_insert(&seq, &at, SLICE_NONE, slice_of(noise, 9));
        assert_int_equal(seq.count, 100001 + is_right);
        assert_in_range(room_size, 1, 3 * 4096);
    }
    end();
}

/* Bytes that are none are refused, or read as something; nothing loops or reads beyond them. */
TEST(test_damage)
{
    struct redis_at at = {0};
    const uint8_t *whole;
    uint8_t *bytes;
    size_t size;

    begin(3);
    for (unsigned i = 0; i < 1000; i++)
        redis_seq_insert(&seq, &at, SLICE_NONE, slice_of(noise, 9));
    size = encode().size;
    whole = encode().data;
    for (unsigned turn = 0; turn < 3000; turn++) {
        bytes = memcpy(seq_room(NULL, size), whole, size);
        for (unsigned i = 0; i < 3; i++)
            bytes[below(turn % 2 ? size : 40)] = (uint8_t)below(256);
        if (!decode(slice_of(bytes, below(8) ? size : below(size))))
            continue;
        at = redis_seq_nth(&seq, below(1000));
        if (redis_seq_read(&seq, &at))
            redis_seq_remove_many(&seq, &at, below(100));
        at = redis_seq_nth(&seq, below(1000));
        if (redis_seq_read(&seq, &at))
            redis_seq_insert(&seq, &at, SLICE_NONE, slice_of(noise, 5000));
        at = redis_seq_end(&seq);
        while (redis_seq_back(&seq, &at))
            continue;
    }
    end();
}
