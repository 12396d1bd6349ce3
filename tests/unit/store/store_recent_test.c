/* store_recent_test.c: what is kept, what takes its place, what is let go. */
#include "test.h"
#include "bytes.h"
#include "store.h"

static const uint8_t seed[HASH_SEED_SIZE] = {1, 2, 3};

static void put(struct store_recent *recent, const char *key, const char *record)
{
    struct blob *value = blob_copy(slice_text(record));

    store_recent_put(recent, slice_text(key), value);
    blob_drop(&value); /* the table holds a reference of its own */
}

static bool holds(const struct store_recent *recent, const char *key, const char *record)
{
    struct blob *found = store_recent_get(recent, slice_text(key));

    return found && slice_equal(blob_slice(found), slice_text(record));
}

TEST(test_newest_is_found)
{
    struct store_recent *recent = store_recent_new(64, seed);

    assert_null(store_recent_get(recent, slice_text("a")));
    put(recent, "a", "1");
    assert_true(holds(recent, "a", "1"));
    put(recent, "a", "2");
    assert_true(holds(recent, "a", "2"));
    store_recent_clear(recent);
    assert_null(store_recent_get(recent, slice_text("a")));
    store_recent_delete(recent);
}

TEST(test_slots_are_shared_not_mixed_up)
{
    struct store_recent *recent = store_recent_new(1, seed);

    put(recent, "a", "1");
    put(recent, "b", "2"); /* there is one slot only */
    assert_null(store_recent_get(recent, slice_text("a")));
    assert_true(holds(recent, "b", "2"));
    store_recent_delete(recent);
    recent = store_recent_new(0, seed); /* or none at all */
    put(recent, "a", "1");
    store_recent_drop(recent, slice_text("a"));
    assert_null(store_recent_get(recent, slice_text("a")));
    store_recent_delete(recent);
    store_recent_delete(NULL);
}

TEST(test_large_record_leaves_nothing_stale)
{
    struct store_recent *recent = store_recent_new(64, seed);
    static char large[8000];

    for (size_t i = 0; i + 1 < sizeof(large); i++)
        large[i] = 'x';
    put(recent, "a", "1");
    put(recent, "a", large);
    assert_null(store_recent_get(recent, slice_text("a")));
    store_recent_delete(recent);
}

TEST(test_head_takes_the_place_of_a_record)
{
    struct store_recent *recent = store_recent_new(64, seed);
    struct blob *head = blob_copy(slice_text("head"));

    put(recent, "a", "1");
    assert_null(store_recent_head(recent, slice_text("a")));
    store_recent_put_head(recent, slice_text("a"), head);
    assert_null(store_recent_get(recent, slice_text("a")));
    assert_ptr_equal(store_recent_head(recent, slice_text("a")), head);
    put(recent, "a", "2");
    assert_null(store_recent_head(recent, slice_text("a")));
    assert_true(holds(recent, "a", "2"));
    store_recent_put_head(recent, slice_text("a"), head);
    store_recent_drop(recent, slice_text("a"));
    assert_null(store_recent_head(recent, slice_text("a")));
    blob_drop(&head);
    store_recent_delete(recent);
}

TEST(test_four_keys_share_a_set)
{
    struct store_recent *recent = store_recent_new(4, seed); /* one set */
    static char large[8000];

    memset(large, 'x', sizeof(large) - 1);
    put(recent, "a", "1");
    put(recent, "b", "2");
    put(recent, "c", "3");
    put(recent, "d", "4");
    put(recent, "a", "5"); /* in its place again, and now the newest one */
    assert_true(holds(recent, "a", "5") && holds(recent, "b", "2"));
    assert_true(holds(recent, "c", "3") && holds(recent, "d", "4"));
    put(recent, "e", large); /* not kept: nobody has to go for it */
    assert_true(holds(recent, "b", "2"));
    put(recent, "e", "6");
    assert_null(store_recent_get(recent, slice_text("b")));
    assert_true(holds(recent, "a", "5") && holds(recent, "e", "6"));
    assert_true(holds(recent, "c", "3") && holds(recent, "d", "4"));
    put(recent, "a", large);
    assert_null(store_recent_get(recent, slice_text("a")));
    store_recent_drop(recent, slice_text("c"));
    store_recent_drop(recent, slice_text("b")); /* is not there */
    assert_null(store_recent_get(recent, slice_text("c")));
    assert_true(holds(recent, "d", "4") && holds(recent, "e", "6"));
    store_recent_delete(recent);
}

TEST(test_many_keys_stay_bounded)
{
    struct store_recent *recent = store_recent_new(16, seed);
    unsigned found = 0;
    char key[16];

    for (unsigned i = 0; i < 1000; i++) {
        (void)snprintf(key, sizeof(key), "key-%u", i);
        put(recent, key, key);
        assert_true(holds(recent, key, key));
    }
    for (unsigned i = 0; i < 1000; i++) {
        (void)snprintf(key, sizeof(key), "key-%u", i);
        found += store_recent_get(recent, slice_text(key)) != NULL;
    }
    assert_in_range(found, 1, 16);
    store_recent_delete(recent);
}
