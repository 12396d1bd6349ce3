/* store_cache_test.c: the cache never returns a replaced value, and stays within its limit. */
#include "test.h"
#include "bytes.h"
#include "prng.h"
#include "store.h"

#define KEYS 3000u

static struct store_cache *cache;
static struct {
    uint16_t size; /* 0: the key is absent */
    uint8_t fill;
} model[KEYS];

static void check_value(uint32_t key, struct slice value)
{
    assert_int_equal(value.size, model[key].size);
    assert_int_equal(value.data[0], model[key].fill);
    assert_int_equal(value.data[value.size - 1], model[key].fill);
}

static void evicted(void *context, struct slice name, struct slice value)
{
    uint32_t key;

    (void)context;
    memcpy(&key, name.data, sizeof key);
    check_value(key, value);
    model[key].size = 0;
}

FIXTURE(setup)
{
    memset(model, 0, sizeof model);
    cache = store_cache_new(&(struct store_cache_config){.seed = 7, .evicted = evicted});
    store_cache_set_limit(cache, 100000);
    return 0;
}

FIXTURE(teardown)
{
    store_cache_delete(cache);
    return 0;
}

static bool put(uint32_t key, uint16_t size)
{
    static uint8_t value[STORE_CACHE_VALUE_MAX + 1];

    model[key].size = size;
    memset(value, ++model[key].fill, size);
    if (!store_cache_put(cache, slice_of(&key, sizeof key), slice_of(value, size)))
        model[key].size = 0;
    return model[key].size > 0;
}

static bool has(uint32_t key)
{
    struct slice value;
    struct blob *held = store_cache_get(cache, slice_of(&key, sizeof key), &value);

    assert_int_equal(held != NULL, model[key].size > 0);
    if (held)
        check_value(key, value);
    blob_drop(&held);
    return model[key].size > 0;
}

TEST_ANEW(test_random_operations_agree_with_a_model)
{
    struct prng prng;
    unsigned hits = 0;

    prng_init(&prng, 1);
    for (unsigned i = 0; i < 200000; i++) {
        uint32_t key = (uint32_t)prng_below(&prng, KEYS);

        hits += has(key);
        if (prng_chance(&prng, 1, 2)) {
            assert_true(put(key, (uint16_t)(1 + 33 * prng_below(&prng, 4))));
        } else if (prng_chance(&prng, 1, 4)) {
            store_cache_drop(cache, slice_of(&key, sizeof key));
            model[key].size = 0;
        }
        assert_true(store_cache_size(cache) <= 100000);
    }
    assert_in_range(hits, 30000, 150000);
}

TEST_ANEW(test_a_value_that_is_too_large_removes_the_previous_one)
{
    assert_true(put(1, STORE_CACHE_VALUE_MAX));
    assert_true(has(1));
    assert_false(put(1, STORE_CACHE_VALUE_MAX + 1));
    assert_false(has(1));
}

TEST_ANEW(test_a_reader_keeps_its_value)
{
    uint32_t key = 1;
    struct slice value;
    struct blob *held;

    assert_true(put(key, 10));
    held = store_cache_get(cache, slice_of(&key, sizeof key), &value);
    assert_true(put(key, 10) && has(key));
    store_cache_clear(cache);
    assert_int_equal(store_cache_size(cache), 0);
    assert_int_equal(value.data[9], 1);
    blob_drop(&held);
    assert_null(store_cache_get(cache, slice_of(&key, sizeof key), &value));
}

TEST_ANEW(test_a_key_that_is_read_outlives_others)
{
    for (uint32_t key = 0; key < KEYS; key++)
        assert_true(put(key, 200) && has(0));
    assert_false(has(1));
}

TEST_ANEW(test_a_lower_limit_frees_segments_and_index)
{
    for (uint32_t key = 0; key < KEYS; key++)
        assert_true(put(key, 10));
    for (unsigned i = 0; i < 16; i++)
        store_cache_set_limit(cache, 0);
    assert_int_equal(store_cache_size(cache), 0);
    assert_false(has(KEYS - 1) || put(1, 1));
}
