/* redis_tree_test.c: a tree of several levels against its own list of blocks. */
#include <stdlib.h>

#include "bytes.h"
#include "prng.h"
#include "redis_room.h"
#include "test.h"

#define BLOCKS 6000u
#define ENTRY_SIZE 26u /* with a key of 24 bytes, whose last eight are a number */

static struct redis_block blocks[BLOCKS];
static uint8_t entries[BLOCKS][ENTRY_SIZE];
static bool is_in_tree[BLOCKS];
static uint64_t arena[1u << 19];
static size_t arena_used;

static void *arena_alloc(void *, size_t size)
{
    void *memory = arena + arena_used;

    arena_used += (size + sizeof *arena - 1) / sizeof *arena;
    assert_true(arena_used <= sizeof arena / sizeof *arena);
    return memory;
}

static struct slice key_of(uint32_t index)
{
    return slice_of(entries[index] + 2, ENTRY_SIZE - 2);
}

/* Keys ascend with the index. Many share their first 16 bytes, which are zero for the first ones.
 */
static void block_init(uint32_t index)
{
    entries[index][0] = ENTRY_SIZE - 2;
    bytes_store_u64(entries[index] + 10, index / 7);
    bytes_store_u64(entries[index] + 18, index);
    blocks[index] = (struct redis_block){.data = entries[index], .size = ENTRY_SIZE, .count = 1};
}

static struct redis_block *block_before(uint32_t index)
{
    while (index-- > 0)
        if (is_in_tree[index])
            return &blocks[index];
    return NULL;
}

static void check_tree(const struct redis_seq *seq)
{
    struct redis_block *last = NULL, *found;
    struct redis_extent sum = {}, position;

    for (uint32_t i = 0; i < BLOCKS; i++) {
        if (is_in_tree[i]) {
            assert_ptr_equal(last ? last->next : seq->tree->first, &blocks[i]);
            last = &blocks[i];
            position = redis_tree_position(last);
            assert_memory_equal(&position, &sum, sizeof sum);
            assert_ptr_equal(redis_tree_find(seq->tree, sum.count, false, &position), last);
            assert_ptr_equal(redis_tree_find(seq->tree, sum.size + 1, true, &position), last);
            assert_memory_equal(&position, &sum, sizeof sum);
            sum = (struct redis_extent){sum.count + last->count, sum.size + last->size};
        }
        assert_true(redis_tree_search(seq, key_of(i), &found));
        assert_ptr_equal(found, last ? last : seq->tree->first);
    }
    assert_memory_equal(&seq->tree->all, &sum, sizeof sum);
    assert_null(redis_tree_find(seq->tree, sum.count, false, &position));
}

static void toggle(const struct redis_seq *seq, uint32_t index, uint32_t count)
{
    if (is_in_tree[index]) {
        redis_tree_remove(seq->tree, &blocks[index]);
    } else {
        block_init(index);
        redis_tree_insert(seq, block_before(index), &blocks[index]);
        redis_tree_resize(seq->tree, &blocks[index], count, ENTRY_SIZE);
    }
    is_in_tree[index] = !is_in_tree[index];
}

TEST(test_ranks_and_keys_are_found_while_the_tree_grows_and_empties)
{
    const struct redis_edit edit = {.alloc = arena_alloc};
    const struct redis_call call = {.edit = &edit};
    static const uint32_t built[] = {0, 1, 13, 145, 2000};
    struct prng prng;

    prng_init(&prng, 1);
    array_each (const uint32_t, count, built, sizeof built / sizeof *built) {
        const struct redis_seq seq = {.call = &call, .tree = &(struct redis_tree){}};

        arena_used = 0;
        for (uint32_t i = 0; i < BLOCKS; i++) {
            block_init(i);
            is_in_tree[i] = i < *count;
        }
        redis_tree_build(&seq, blocks, *count);
        for (uint32_t step = 0; step < 2 * BLOCKS; step++) {
            if (step % 2000 == 0 || step == 20)
                check_tree(&seq);
            toggle(&seq, (uint32_t)prng_below(&prng, BLOCKS), 1 + step % 5);
        }
        for (uint32_t i = 0; i < BLOCKS; i++) {
            uint32_t index = (i + BLOCKS / 3) % BLOCKS;

            if (is_in_tree[index])
                toggle(&seq, index, 1);
            if (i % 1000 == 999)
                check_tree(&seq);
        }
        assert_null(seq.tree->root);
    }
}
