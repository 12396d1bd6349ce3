/* Keys of any bytes as names of rows, and back. */
#include "keyname.h"
#include "prng.h"
#include "test.h"

static int order(struct slice a, struct slice b)
{
    int found = memcmp(a.data, b.data, a.size < b.size ? a.size : b.size);

    return found ? found : (a.size > b.size) - (a.size < b.size);
}

TEST(test_ordinary_keys_are_their_names)
{
    static const char *const keys[] = {"a", "img/7", "\xc3\xa9", "\x02\xff\x80",
                                       "a much longer key\x1f"};
    uint8_t room[KEY_SIZE_MAX];
    struct slice name;

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        struct slice key = slice_text(keys[i]);

        assert_true(keyname_is_key(key));
        assert_true(keyname_of(key, room, &name));
        assert_ptr_equal(name.data, key.data);
        assert_ptr_equal(keyname_key(name, room).data, key.data);
    }
}

TEST(test_a_name_has_no_zero_and_sorts_as_its_key)
{
    uint8_t keys[2][6], names[2][KEY_SIZE_MAX], back[KEY_SIZE_MAX];
    struct prng prng;

    prng_init(&prng, 7);
    for (unsigned i = 0; i < 100000; i++) {
        struct slice key[2], name[2];

        for (unsigned k = 0; k < 2; k++) {
            size_t size = prng_next(&prng) % (sizeof keys[k] + 1);

            for (size_t at = 0; at < size; at++)
                keys[k][at] = (uint8_t)(prng_next(&prng) % 4);
            key[k] = slice_of(keys[k], size);
            assert_true(keyname_of(key[k], names[k], &name[k]));
            assert_true(name[k].size > 0 && !memchr(name[k].data, 0, name[k].size));
            assert_true(slice_equal(keyname_key(name[k], back), key[k]));
        }
        assert_int_equal(order(key[0], key[1]) < 0, order(name[0], name[1]) < 0);
        if (key[1].size > 0) /* every key begins with nothing, but not with the name of it */
            assert_int_equal(slice_has_prefix(key[0], key[1]), slice_has_prefix(name[0], name[1]));
    }
}

TEST(test_a_name_is_not_longer_than_a_key_may_be)
{
    uint8_t key[KEY_SIZE_MAX + 1] = {0}, room[KEY_SIZE_MAX];
    struct slice name;

    assert_true(keyname_of(slice_of(key, KEY_SIZE_MAX / 2), room, &name));
    assert_int_equal(name.size, KEY_SIZE_MAX);
    assert_false(keyname_of(slice_of(key, KEY_SIZE_MAX / 2 + 1), room, &name));
    memset(key, 'a', sizeof key);
    assert_true(keyname_of(slice_of(key, KEY_SIZE_MAX), room, &name));
    assert_false(keyname_of(slice_of(key, KEY_SIZE_MAX + 1), room, &name));
    key[0] = 1;
    assert_false(keyname_of(slice_of(key, KEY_SIZE_MAX), room, &name));
}
