#include "test.h"
#include "bytes.h"
#include "storage/host_rocks_impl.h"
#include "scratch.h"

#define MB (UINT64_C(1) << 20)

TEST(test_copies_only_where_much_is_garbage)
{
    assert_false(host_rocks_blobs_are_due(0, 0, 0));
    assert_false(host_rocks_blobs_are_due(60 * MB, 0, 50 * MB)); /* hardly any */
    assert_false(host_rocks_blobs_are_due(10000 * MB, 2000 * MB, 1000 * MB));
    assert_true(host_rocks_blobs_are_due(10000 * MB, 2000 * MB, 2000 * MB));
    assert_false(host_rocks_blobs_are_due(10000 * MB, 5000 * MB, 10 * MB)); /* it was just tried */
}

static void put_all(struct host_rocks *rocks, unsigned from, unsigned step)
{
    static uint8_t value[100000];
    struct store store = host_rocks_ports(rocks);
    rocksdb_flushoptions_t *options = rocksdb_flushoptions_create();
    char *error = NULL;

    for (unsigned i = from; i < 16; i += step) {
        uint8_t key = (uint8_t)i;
        struct store_row row = {
            .family = STORE_OBJ, .key = slice_of(&key, 1), .value = slice_of(value, sizeof value)};

        assert_int_equal(store.apply(store.context, &row, 1), STATUS_OK);
        if (i % 4 == 3 || step > 1)
            rocksdb_flush_cf(rocks->db, options, rocks->families[STORE_OBJ], &error);
        assert_null(error);
    }
    rocksdb_flushoptions_destroy(options);
}

static uint64_t compact(struct host_rocks *rocks)
{
    rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();
    uint64_t garbage = 0;

    rocksdb_compactoptions_set_bottommost_level_compaction(options, 2); /* in any case */
    rocksdb_compact_range_cf_opt(rocks->db, rocks->families[STORE_OBJ], options, NULL, 0, NULL, 0);
    rocksdb_compactoptions_destroy(options);
    assert_int_equal(rocksdb_property_int_cf(rocks->db, rocks->families[STORE_OBJ],
                                             "rocksdb.live-blob-file-garbage-size", &garbage),
                     0);
    return garbage;
}

/* Four files of four values, of which one each is replaced. */
TEST(test_garbage_stays_until_copying_is_allowed)
{
    static const struct host_rocks_options options = {.cache_size = 8u << 20, .may_refill = true};
    char directory[SCRATCH_SIZE], detail[HOST_DETAIL_SIZE];
    struct host_rocks *rocks;
    bool is_recovering;

    scratch_make(directory);
    assert_int_equal(host_rocks_open(&rocks, directory, &options, &is_recovering, detail),
                     STATUS_OK);
    put_all(rocks, 0, 1);
    put_all(rocks, 1, 4);
    assert_true(compact(rocks) >= 400000);
    host_rocks_reclaim_collect(rocks);
    assert_true(compact(rocks) >= 400000); /* too little to be worth it */
    put_all(rocks, 2, 4);
    rocks->reclaim.blobs_added = 64 * MB;
    host_rocks_reclaim_collect(rocks);
    assert_in_range(compact(rocks), 0, 500000); /* of 800,000: a quarter of the store may stay */
    assert_int_equal(rocks->reclaim.blobs_added, 0);
    host_rocks_close(rocks);
    scratch_remove(directory);
}
