/* script_memory_test.c: blocks keep their bytes whatever becomes of others, and all are freed. */
#include <math.h>

#include "test.h"
#include "prng.h"
#include "script_room.h"

#define BLOCKS 300u

static struct script owner;
static struct block {
    uint8_t *data;
    size_t size;
    uint8_t fill;
} blocks[BLOCKS];

static void block_change(struct block *block, size_t size, uint8_t fill)
{
    size_t kept = size < block->size ? size : block->size;

    block->data = script_allocate(&owner, block->data, block->size, size);
    for (size_t i = 0; i < kept; i++)
        assert_int_equal(block->data[i], block->fill);
    if (size > 0)
        memset(block->data, fill, size);
    block->size = size;
    block->fill = fill;
}

TEST(test_blocks_keep_their_bytes)
{
    struct prng random;
    size_t size;

    prng_init(&random, 5);
    owner.memory.max = 64u << 20;
    owner.instructions_max = owner.work_max = UINT64_MAX;
    for (unsigned i = 0; i < 50000; i++) {
        uint64_t kind = prng_below(&random, 10);
        size_t wanted = prng_below(&random, kind == 0 ? 5000 : kind < 3 ? 1 : 600);

        block_change(&blocks[prng_below(&random, BLOCKS)], wanted, (uint8_t)i);
    }
    size = owner.memory.size;
    assert_in_range(size, 1, 4u << 20);
    script_free_all(&owner.memory);
    assert_int_equal(owner.memory.size, 0);
}

TEST(test_whole_numbers_are_written_as_by_printf)
{
    static const double NUMBERS[] = {0, 1, -1, 10, -99999999999999, 0x1p53, 1e17 - 16, 16 - 1e17};
    uint8_t buffer[SCRIPT_DECIMAL_SIZE];
    char wanted[40];

    for (unsigned i = 0; i < sizeof NUMBERS / sizeof *NUMBERS; i++) {
        (void)snprintf(wanted, sizeof wanted, "%.17g", NUMBERS[i]);
        assert_true(script_is_whole(NUMBERS[i], 1e17));
        assert_true(slice_equal(script_decimal((int64_t)NUMBERS[i], buffer), slice_text(wanted)));
    }
    assert_true(slice_equal(script_decimal(INT64_MIN, buffer), slice_text("-9223372036854775808")));
    assert_false(script_is_whole(-0.0, 1e17) || script_is_whole(0.5, 1e17) ||
                 script_is_whole(1e17, 1e17) || script_is_whole(NAN, 1e17));
}

TEST(test_texts_grow)
{
    struct script_text text = {NULL, 0, 0};
    char wanted[8000] = "";

    for (unsigned i = 0; i < 500; i++) {
        size_t at = strlen(wanted);

        snprintf(wanted + at, sizeof wanted - at, "%u, ", i);
        script_put_format(&owner, &text, "%u", i);
        script_put_byte(&owner, &text, ',');
        script_put(&owner, &text, slice_text(" "));
    }
    assert_true(slice_equal(slice_of(text.data, text.size), slice_text(wanted)));
    script_free_all(&owner.memory);
}
