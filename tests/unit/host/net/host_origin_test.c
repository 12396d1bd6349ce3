/* host_origin_test.c: connections are counted by address. */
#include "test.h"

#include "net/host_origin.h"

TEST(test_each_address_has_its_own_count)
{
    static struct host_origins origins;
    static struct host_origin others[4096], own[2], local;
    const struct address from = {4, {10, 9, 0, 1}, 1}, again = {4, {10, 9, 0, 1}, 2}, file = {0};

    for (unsigned i = 0; i < 4096; i++) /* several in every chain */
        host_origin_add(&origins, &others[i],
                        &(struct address){4, {10, 0, (uint8_t)(i >> 8), (uint8_t)i}, 1});
    host_origin_add(&origins, &own[0], &from);
    assert_false(host_origin_is_full(&origins, &from, 2));
    host_origin_add(&origins, &own[1], &again);
    assert_true(host_origin_is_full(&origins, &from, 2));
    assert_false(host_origin_is_full(&origins, &from, 0));
    host_origin_remove(&own[0]);
    assert_false(host_origin_is_full(&origins, &from, 2));
    host_origin_add(&origins, &local, &file);
    assert_false(host_origin_is_full(&origins, &file, 1));
    host_origin_remove(&local);
}
