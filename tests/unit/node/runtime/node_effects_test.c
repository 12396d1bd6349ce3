/* node_effects_test.c: the list of effects and the arena behind it. */
#include "test.h"
#include "blob.h"
#include "bytes.h"
#include "room.h"

static unsigned released;

static void release(void *context, struct store_pin *pin)
{
    assert_ptr_equal(context, &released);
    assert_ptr_equal(pin->handle, &released);
    released++;
}

TEST(test_an_effect_is_zeroed_and_kept_in_order)
{
    struct effects fx;

    effects_init(&fx);
    for (unsigned round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < 500; i++) {
            struct effect *effect = effects_push(&fx, EFFECT_CLOSE);

            assert_int_equal(effect->link.link, 0);
            assert_int_equal(effect->link.address.port, 0);
            effect->link.link = i;
            effect->link.address.port = 9;
        }
        assert_int_equal(fx.count, 500);
        for (uint32_t i = 0; i < fx.count; i++)
            assert_int_equal(fx.items[i].link.link, i);
        effects_reset(&fx);
        assert_int_equal(fx.count, 0);
    }
    effects_close(&fx);
}

TEST(test_the_arena_is_zeroed_aligned_and_does_not_move)
{
    struct effects fx;
    uint8_t *pieces[300];
    size_t sizes[300];

    effects_init(&fx);
    for (unsigned round = 0; round < 3; round++) {
        for (unsigned i = 0; i < 300; i++) {
            sizes[i] = 1 + (size_t)i * 37 + (i % 50 == 49 ? 3u << 20 : 0);
            pieces[i] = effects_alloc(&fx, sizes[i]);
            assert_int_equal((uintptr_t)pieces[i] % 16, 0);
            for (size_t k = 0; k < sizes[i]; k += 61)
                assert_int_equal(pieces[i][k], 0);
            memset(pieces[i], (int)(i + 1) & 0xff, sizes[i]);
        }
        for (unsigned i = 0; i < 300; i++) {
            assert_int_equal(pieces[i][0], (i + 1) & 0xff);
            assert_int_equal(pieces[i][sizes[i] - 1], (i + 1) & 0xff);
        }
        effects_reset(&fx);
    }
    effects_close(&fx);
}

TEST(test_a_copy_outlives_its_source)
{
    struct effects fx;
    char text[] = "hello";
    struct slice copy;

    effects_init(&fx);
    copy = effects_copy(&fx, slice_of(text, 5));
    memset(text, 'x', 5);
    assert_int_equal(copy.size, 5);
    assert_memory_equal(copy.data, "hello", 5);
    assert_int_equal(effects_copy(&fx, SLICE_NONE).size, 0);
    effects_close(&fx);
}

/* What lives until reset already is not copied again, wherever it lies. */
TEST(test_large_values_are_kept)
{
    struct store store = {.release = release, .context = &released};
    static uint8_t bytes[40000], pinned[40000];
    struct store_pin pin = {.value = slice_of(pinned, sizeof pinned), .handle = &released};
    struct blob *blob = blob_copy(slice_of(bytes, sizeof bytes));
    struct slice part = slice_of(blob->data + 100, 30000), copy;
    struct effects fx;

    effects_init(&fx);
    assert_ptr_not_equal(effects_keep(&fx, part).data, part.data);
    effects_hold_blob(&fx, blob);
    assert_ptr_equal(effects_keep(&fx, part).data, part.data);
    copy = effects_copy(&fx, slice_of(bytes, sizeof bytes));
    assert_ptr_equal(effects_keep(&fx, copy).data, copy.data);
    effects_hold_pin(&fx, &store, pin);
    assert_ptr_equal(effects_keep(&fx, pin.value).data, pin.value.data);
    effects_reset(&fx);
    assert_ptr_not_equal(effects_keep(&fx, pin.value).data, pin.value.data);
    assert_int_equal(effects_keep(&fx, SLICE_NONE).size, 0);
    effects_close(&fx);
}

TEST(test_pins_and_blobs_are_held_until_reset)
{
    struct store store = {.release = release, .context = &released};
    struct effects fx;
    struct blob *blob = blob_new(8);

    effects_init(&fx);
    released = 0;
    for (unsigned i = 0; i < 100; i++) {
        effects_hold_pin(&fx, &store, (struct store_pin){.handle = &released});
        effects_hold_blob(&fx, blob_take(blob));
    }
    assert_int_equal(released, 0);
    effects_reset(&fx);
    assert_int_equal(released, 100);
    effects_reset(&fx);
    assert_int_equal(released, 100);
    effects_hold_blob(&fx, blob); /* the last reference goes with the list */
    effects_hold_pin(&fx, &store, (struct store_pin){.handle = &released});
    effects_close(&fx);
    assert_int_equal(released, 101);
}

/* The largest chunk stays: a turn that is like the one before asks the system for nothing. */
TEST(test_a_warm_arena_does_not_grow)
{
    struct effects fx;
    const void *chunks;

    effects_init(&fx);
    for (unsigned i = 0; i < 300; i++)
        (void)effects_alloc(&fx, 1024);
    effects_reset(&fx);
    chunks = fx.chunks;
    assert_non_null(chunks);
    for (unsigned i = 0; i < 200; i++)
        (void)effects_alloc(&fx, 1024);
    assert_ptr_equal(fx.chunks, chunks);
    (void)effects_alloc(&fx, 8u << 20); /* too large to be kept */
    effects_reset(&fx);
    assert_ptr_equal(fx.chunks, chunks);
    effects_close(&fx);
}

TEST(test_a_kept_arena_outlives_a_reset_and_is_not_passed_on)
{
    struct effects_chunk *first = NULL, *second = NULL;
    struct effects effects = {0};
    struct slice kept = effects_copy(&effects, slice_text("kept"));
    size_t size;

    (void)effects_alloc(&effects, 8u << 20);
    size = effects_swap_arena(&effects, &first);
    assert_true(size > 8u << 20);
    effects_reset(&effects);
    (void)effects_alloc(&effects, 100);
    effects_join_arena(&effects, first);
    (void)effects_alloc(&effects, 100);
    assert_true(effects_swap_arena(&effects, &second) < 1u << 20);
    assert_true(slice_equal(kept, slice_text("kept")));
    effects_join_arena(&effects, second);
    effects_close(&effects);
}
