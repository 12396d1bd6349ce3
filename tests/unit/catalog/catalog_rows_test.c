/* catalog_rows_test.c: rows stand by name, home and id, in whatever order they come and go. */
#include "test.h"

#include "catalog_private.h"

#define ROWS 60u

static int row_compare(const struct catalog_entry *a, const struct catalog_entry *b)
{
    int order = service_name_compare(a->shown.service.name, b->shown.service.name);

    return order != 0 ? order : a->shown.home < b->shown.home ? -1 : 1;
}

static void assert_order(const struct catalog_rows *rows)
{
    for (uint32_t i = 1; i < rows->count; i++)
        assert_true(row_compare(rows->at[i - 1], rows->at[i]) < 0);
}

TEST(test_rows_keep_their_order)
{
    static const char *const names[] = {"web", "API", "db"};
    struct catalog_entry entries[ROWS];
    struct catalog_rows rows = {0};

    for (uint32_t i = 0; i < ROWS; i++) {
        uint32_t drawn = i * 37 % ROWS; /* each once */

        entries[i] = (struct catalog_entry){
            .shown = {.home = drawn, .service.name = slice_text(names[drawn % 3])}};
        assert_true(catalog_rows_add(&rows, &entries[i]));
    }
    assert_order(&rows);
    assert_int_equal(catalog_rows_named(&rows, slice_text("api")), 0);
    assert_int_equal(catalog_rows_named(&rows, slice_text("db")), ROWS / 3);
    assert_int_equal(catalog_rows_named(&rows, slice_text("zoo")), ROWS);
    for (uint32_t i = 0; i < ROWS; i += 2)
        catalog_rows_remove(&rows, &entries[i]);
    assert_int_equal(rows.count, ROWS / 2);
    assert_order(&rows);
    free(rows.at);
}
