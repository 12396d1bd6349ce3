/* table_test.c: a table as bytes: what was written is read again, and nothing else is taken. */
#include "test.h"
#include "table.h"

static struct table table, again;
static uint8_t bytes[1 << 20], reply_room[1 << 20];
static uint8_t asked[1 << 20]; /* requests: entries point into them */
static size_t asked_size;

static void change(const struct table_op *act, uint64_t revision)
{
    struct table_builder ask;
    struct writer reply = writer_over(reply_room, sizeof(reply_room));

    table_build_begin(&ask, asked + asked_size, sizeof(asked) - asked_size);
    table_build_then(&ask);
    table_build_op(&ask, act);
    table_build_else(&ask);
    assert_true(table_change(&table, table_build_end(&ask), revision, &reply));
    asked_size += ask.out.size;
}

static void put(const char *name, struct slice value, uint64_t revision)
{
    change(&(struct table_op){.kind = TABLE_PUT,
                              .range = {slice_text(name), SLICE_NONE},
                              .value = value},
           revision);
}

static void drop(const char *name, uint64_t revision)
{
    change(&(struct table_op){.kind = TABLE_DELETE, .range = {slice_text(name), SLICE_NONE}},
           revision);
}

/* A test begins with an empty table. */
static void begin(void)
{
    asked_size = 0;
    assert_true(table_read(SLICE_NONE, &table));
}

static struct slice written(void)
{
    struct writer out = writer_over(bytes, sizeof(bytes));

    assert_in_range(table_encoded_max(&table), 1, sizeof(bytes));
    table_write(&table, &out);
    return writer_done(&out);
}

TEST(test_a_value_is_read_as_it_was_written)
{
    begin();
    put("b", slice_text("two"), 10);
    put("a", slice_text("one"), 11);
    put("b", slice_text("three"), 12);
    assert_true(table_read(written(), &again));
    assert_int_equal(again.entry_count, 2);
    assert_memory_equal(again.entries[1].value.data, "three", 5);
    assert_int_equal(again.entries[1].created, 10);
    assert_int_equal(again.entries[1].changed, 12);
    assert_int_equal(again.entries[1].version, 2);
    assert_int_equal(again.size, table.size);
    assert_int_equal(again.event_count, 3);
    assert_memory_equal(again.events[0].entry.value.data, "two", 3);
    assert_int_equal(again.events[0].revision, 10);
    assert_memory_equal(again.events[2].entry.value.data, "three", 5);
    assert_int_equal(again.compacted, 0);
}

/* A delete makes the value larger, and takes away from what counts. */
TEST(test_events_weigh_nothing)
{
    size_t before, size;

    begin();
    assert_int_equal(table_data_size(SLICE_NONE), 0);
    put("a", slice_text("one"), 10);
    before = table_data_size(written());
    put("b", slice_text("two"), 11);
    assert_true(table_data_size(written()) > before);
    size = written().size;
    drop("b", 12);
    assert_true(written().size > size);
    assert_int_equal(table_data_size(written()), before);
}

TEST(test_old_events_are_forgotten_and_the_floor_says_so)
{
    begin();
    for (uint64_t revision = 1; revision <= TABLE_EVENTS_MAX + 10; revision++) {
        put("a", slice_text("x"), revision);
        assert_true(table_read(written(), &again));
        assert_true(again.event_count <= TABLE_EVENTS_MAX);
    }
    assert_int_equal(again.compacted, 10);
    assert_int_equal(again.events[0].revision, 11);
}

TEST(test_large_values_are_kept_for_watchers_only_up_to_a_bound)
{
    static uint8_t large[30000];

    begin();
    for (uint64_t revision = 1; revision <= 5; revision++)
        put("a", slice_of(large, sizeof(large)), revision);
    assert_true(table_read(written(), &again));
    assert_int_equal(again.compacted, 2); /* the latest costs nothing, two more are below 64 KiB */
    assert_int_equal(again.event_count, 3);
}

TEST(test_damaged_bytes_are_no_table)
{
    struct slice value;

    begin();
    put("a", slice_text("one"), 11);
    put("b", slice_text("two"), 12);
    value = written();
    for (size_t size = 1; size < value.size; size++)
        assert_false(table_read(slice_of(value.data, size), &again));
    bytes[0] = 9;
    assert_false(table_read(value, &again));
}

TEST(test_names_in_the_wrong_order_are_no_table)
{
    struct slice value;
    uint8_t *a, *b;

    begin();
    put("a", slice_text("one"), 11);
    put("b", slice_text("two"), 12);
    value = written();
    a = memchr(value.data + 1, 'a', value.size - 1);
    b = memchr(value.data + 1, 'b', value.size - 1);
    assert_non_null(a);
    assert_non_null(b);
    *a = 'b';
    *b = 'a';
    assert_false(table_read(value, &again));
}

/* A lease alone makes no lock: any table may have entries that hang on one. */
TEST(test_a_lock_is_known_by_its_first_entry)
{
    struct table_op grant = {.kind = TABLE_GRANT, .flags = TABLE_SEQUENTIAL, .ttl_ms = 9000};
    struct table_builder ask;
    struct writer reply = writer_over(reply_room, sizeof(reply_room));
    bool has_name[] = {false, true};

    for (unsigned i = 0; i < 2; i++) {
        struct table_op act = {.kind = TABLE_PUT, .flags = TABLE_SEQUENTIAL};

        begin();
        assert_false(table_is_lock(SLICE_NONE));
        assert_false(table_is_lock(written()));
        if (has_name[i])
            act.range.from = slice_text("name");
        table_build_begin(&ask, asked, sizeof(asked));
        table_build_then(&ask);
        table_build_op(&ask, &grant);
        table_build_op(&ask, &act);
        table_build_else(&ask);
        assert_true(table_change(&table, table_build_end(&ask), 20, &reply));
        assert_int_equal(table_is_lock(written()), !has_name[i]);
    }
}
