/* catalog_cell_test.c: copies of another cell's instances and peers. */
#include "catalog_told.h"
#include "test.h"

#define LEFT UINT64_C(0x1000000000000001)
#define RIGHT UINT64_C(0x9000000000000002)

static const struct catalog_span right_cell = {RIGHT, 1};

static void count_drop(void *context, const struct catalog_instance *instance)
{
    (void)instance;
    ++*(unsigned *)context;
}

static struct catalog *catalog_in(uint64_t self)
{
    struct catalog *catalog = catalog_new();
    unsigned dropped = 0;

    catalog_set_cell(catalog, (struct catalog_span){self, 1}, count_drop, &dropped);
    assert_true(catalog_meet(catalog, &(struct catalog_peer){.id8 = self, .is_alive = true}));
    return catalog;
}

static enum status add(struct catalog *catalog, uint64_t home, const char *id, uint8_t flags,
                       uint64_t stamp)
{
    struct told told = told_service(home, id, "web", stamp);

    told.service.flags = flags;
    return told_to(catalog, &told);
}

static uint8_t rows_buffer[40000];

/* Transfers the right cell in as many messages as it takes, and returns their number. */
static unsigned transfer(struct catalog *from, struct catalog *to)
{
    static uint8_t known_buffer[8192], obsolete_buffer[8192];
    uint64_t sums[CATALOG_RANGES];
    enum status status = STATUS_INCOMPLETE;
    unsigned count = 0;

    for (; status == STATUS_INCOMPLETE; count++) {
        struct writer known = writer_over(known_buffer, sizeof(known_buffer));
        struct catalog_diff diff = {writer_over(rows_buffer, sizeof(rows_buffer)),
                                    writer_over(obsolete_buffer, sizeof(obsolete_buffer))};

        catalog_hashes(to, right_cell, UINT64_MAX, &known);
        status = catalog_export(from, right_cell, UINT64_MAX, writer_done(&known), &diff);
        assert_int_equal(
            catalog_import(to, right_cell, writer_done(&diff.rows), writer_done(&diff.obsolete)),
            STATUS_OK);
    }
    assert_int_equal(catalog_sums(from, right_cell, sums), catalog_sums(to, right_cell, sums));
    return count;
}

TEST(test_copies_follow_their_originals_and_stay_out_of_the_digest)
{
    struct catalog *left = catalog_in(LEFT), *right = catalog_in(RIGHT);
    struct told health = told_health(RIGHT, "i0", RIGHT, 7, HEALTH_PASSING);
    const struct message_load load = {.home = RIGHT, .id = slice_text("i0"), .percent = 60};
    uint64_t changed, checkers[CATALOG_CHECKERS];
    char id[16];

    for (unsigned i = 0; i < 300; i++) {
        (void)snprintf(id, sizeof(id), "i%u", i);
        assert_int_equal(add(right, RIGHT, id, 0, 5), STATUS_OK);
    }
    assert_int_equal(told_to(right, &health), STATUS_OK);
    assert_true(transfer(right, left) > 1);
    assert_int_equal(catalog_count(left), 300);
    assert_int_equal(catalog_health(left, catalog_at(left, 0)), HEALTH_PASSING);
    assert_int_equal(catalog_health(left, catalog_at(left, 1)), HEALTH_CRITICAL);
    assert_int_equal(catalog_checkers(left, catalog_at(left, 0), checkers), 0);
    assert_int_equal(catalog_all(left) + catalog_digest(left), 0);
    assert_int_equal(add(left, RIGHT, "i0", SERVICE_GONE, 9), STATUS_UNSUPPORTED);

    changed = catalog_changed(left, slice_text("WEB"));
    assert_true(catalog_load(right, &load, 100));
    (void)transfer(right, left);
    assert_int_equal(catalog_at(left, 0)->load, 60);
    assert_int_equal(catalog_changed(left, slice_text("WEB")), changed);

    assert_int_equal(add(right, RIGHT, "i0", SERVICE_GONE, 9), STATUS_OK);
    (void)transfer(right, left);
    assert_int_equal(catalog_count(left), 299);
    assert_true(catalog_changed(left, slice_text("WEB")) > changed);
    catalog_drop_copies(left, right_cell);
    assert_int_equal(catalog_count(left), 0);
    assert_int_equal(catalog_peer_count(left), 1);
    catalog_delete(left);
    catalog_delete(right);
}

TEST(test_a_split_keeps_routes_and_a_merge_replaces_copies)
{
    struct catalog *catalog = catalog_new();
    unsigned dropped = 0;

    assert_int_equal(add(catalog, ROUTE_HOME, "route", 0, 5), STATUS_OK);
    assert_int_equal(add(catalog, LEFT, "a", 0, 5), STATUS_OK);
    assert_int_equal(add(catalog, LEFT, "b", SERVICE_GONE, 5), STATUS_OK);
    catalog_set_cell(catalog, right_cell, count_drop, &dropped);
    assert_int_equal(dropped, 2);
    assert_int_equal(catalog_routes(catalog), 1);
    assert_true(catalog_at(catalog, 0)->is_remote);
    assert_int_equal(catalog_digest(catalog), catalog_shared_digest(catalog));
    catalog_set_cell(catalog, (struct catalog_span){RIGHT, 0}, count_drop, &dropped);
    assert_int_equal(add(catalog, LEFT, "a", 0, 5), STATUS_OK);
    assert_int_equal(catalog_count(catalog), 1);
    assert_false(catalog_at(catalog, 0)->is_remote);
    catalog_delete(catalog);
}

TEST(test_damaged_rows_and_rows_of_other_cells_are_refused)
{
    struct catalog *left = catalog_in(LEFT), *right = catalog_in(RIGHT);
    struct catalog_diff diff = {.rows = writer_over(rows_buffer, sizeof(rows_buffer))};
    struct writer rows;

    assert_int_equal(add(right, RIGHT, "a", 0, 5), STATUS_OK);
    assert_int_equal(catalog_export(right, right_cell, UINT64_MAX, SLICE_NONE, &diff), STATUS_OK);
    rows = diff.rows;
    assert_int_equal(catalog_import(right, right_cell, writer_done(&rows), SLICE_NONE), STATUS_BAD);
    for (size_t size = 0; size < rows.size; size++)
        if (catalog_import(left, right_cell, slice_of(rows.data, size), SLICE_NONE) != STATUS_BAD)
            assert_int_equal(catalog_count(left), 0);
    for (size_t i = 0; i < rows.size; i++) {
        rows.data[i] ^= 0xff;
        if (catalog_import(left, right_cell, writer_done(&rows), SLICE_NONE) == STATUS_OK &&
            catalog_count(left) > 0)
            (void)catalog_health(left, catalog_at(left, 0));
        rows.data[i] ^= 0xff;
    }
    assert_int_equal(catalog_all(left), 0);
    catalog_delete(left);
    catalog_delete(right);
}
