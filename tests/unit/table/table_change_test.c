/* table_change_test.c: requests to a table: each alone, and thousands at random beside a plain list
 * of what must be there. */
#include "test.h"
#include "prng.h"
#include "table.h"

static struct table table;
static uint8_t value[2][1 << 20], reply_room[TABLE_REPLY_MAX + 1000], ask_room[1 << 20];
static size_t value_size;
static uint64_t latest; /* revision of the last change */
static struct table_builder ask;
static struct table_reply reply;
static struct table_result result;

static void begin(void)
{
    value_size = latest = 0;
}

/* Does what `ask` says to the value, as an owner does. */
static bool change(uint64_t revision)
{
    struct slice request = table_build_end(&ask);
    struct writer out, next = writer_over(value[1], sizeof(value[1]));
    bool is_changed;

    assert_false(ask.out.is_full);
    assert_true(table_request_is_valid(request));
    assert_true(table_read(slice_of(value[0], value_size), &table));
    table.latest = latest;
    out = writer_over(reply_room, table_reply_max(&table, request));
    is_changed = table_change(&table, request, revision, &out);
    if (is_changed) {
        assert_in_range(table_encoded_max(&table), 1, sizeof(value[1]));
        table_write(&table, &next);
        memcpy(value[0], value[1], value_size = next.size);
        latest = table.event_count > 0 && table.events[table.event_count - 1].revision == revision
                     ? revision
                     : latest;
        latest = latest ? latest : revision;
    }
    assert_true(table_reply_open(writer_done(&out), &reply));
    assert_int_equal(reply.revision, latest);
    return is_changed;
}

static void act(enum table_op_kind verb, const char *name, const char *text, uint64_t lease)
{
    struct table_op asked = {.kind = verb,
                             .range = {slice_text(name), SLICE_NONE},
                             .value = slice_text(text),
                             .lease = lease,
                             .ttl_ms = 5000};

    table_build_op(&ask, &asked);
}

static void ask_begin(void)
{
    table_build_begin(&ask, ask_room, sizeof(ask_room));
}

/* One act without a test. */
static bool only(enum table_op_kind verb, const char *name, const char *text, uint64_t revision)
{
    ask_begin();
    table_build_then(&ask);
    act(verb, name, text, 0);
    table_build_else(&ask);
    return change(revision);
}

static const struct table_entry *entry(const char *name)
{
    bool is_there;
    uint32_t at;

    assert_true(table_read(slice_of(value[0], value_size), &table));
    at = table_find(&table, slice_text(name), &is_there);
    return is_there ? &table.entries[at] : NULL;
}

TEST(test_put_get_delete)
{
    struct table_entry shown;

    begin();
    assert_true(only(TABLE_PUT, "a", "1", 5));
    assert_true(only(TABLE_PUT, "a", "2", 6));
    assert_false(only(TABLE_GET, "a", "", 7));
    assert_int_equal(reply.outcome, TABLE_THEN);
    assert_true(table_reply_result(&reply, &result));
    assert_int_equal(result.count, 1);
    assert_true(table_reply_entry(&reply, &shown));
    assert_memory_equal(shown.value.data, "2", 1);
    assert_int_equal(shown.created, 5);
    assert_int_equal(shown.changed, 6);
    assert_int_equal(shown.version, 2);
    assert_true(only(TABLE_DELETE, "a", "", 8));
    assert_true(table_reply_result(&reply, &result));
    assert_int_equal(result.total, 1);
    assert_false(only(TABLE_DELETE, "a", "", 9)); /* nothing to do is no change */
    assert_null(entry("a"));
}

/* Tells which way a request with one test goes. */
static enum table_outcome tested(enum table_field field, enum table_relation relation,
                                 uint64_t number, const char *name, const char *text)
{
    struct table_condition test = {.range = {slice_text(name), SLICE_NONE},
                                   .field = field,
                                   .relation = relation,
                                   .number = number,
                                   .value = slice_text(text)};

    ask_begin();
    table_build_if(&ask, &test);
    table_build_then(&ask);
    table_build_else(&ask);
    assert_false(change(99));
    return reply.outcome;
}

TEST(test_fields_are_compared)
{
    static const struct {
        enum table_field field;
        enum table_relation relation;
        uint64_t number;
        const char *name, *value;
        bool holds;
    } CASES[] = {
        {TABLE_VALUE, TABLE_EQUAL, 0, "a", "m", true},
        {TABLE_VALUE, TABLE_NOT_EQUAL, 0, "a", "m", false},
        {TABLE_VALUE, TABLE_LESS, 0, "a", "n", true},
        {TABLE_VALUE, TABLE_LESS, 0, "a", "m", false},
        {TABLE_VALUE, TABLE_GREATER, 0, "a", "l", true},
        {TABLE_VALUE, TABLE_GREATER, 0, "a", "m", false},
        {TABLE_VALUE, TABLE_NOT_EQUAL, 0, "none", "m", false}, /* no value is like any */
        {TABLE_CREATED, TABLE_EQUAL, 0, "none", "", true},
        {TABLE_VERSION, TABLE_GREATER, 0, "none", "", false},
        {TABLE_CREATED, TABLE_EQUAL, 5, "a", "", true},
        {TABLE_CHANGED, TABLE_EQUAL, 6, "a", "", true},
        {TABLE_CHANGED, TABLE_LESS, 6, "a", "", false},
        {TABLE_VERSION, TABLE_GREATER, 1, "a", "", true},
        {TABLE_LEASE, TABLE_EQUAL, 0, "a", "", true},
    };

    begin();
    assert_true(only(TABLE_PUT, "a", "x", 5));
    assert_true(only(TABLE_PUT, "a", "m", 6));
    for (unsigned i = 0; i < sizeof(CASES) / sizeof(*CASES); i++)
        if (tested(CASES[i].field, CASES[i].relation, CASES[i].number, CASES[i].name,
                   CASES[i].value) != (CASES[i].holds ? TABLE_THEN : TABLE_ELSE))
            fail_msg("case %u", i);
}

TEST(test_one_test_that_fails_is_enough_and_the_other_acts_are_done)
{
    struct table_condition there = {
        .range = {slice_text("a"), SLICE_NONE}, .field = TABLE_VERSION, .relation = TABLE_GREATER};
    struct table_condition none = there;

    begin();
    assert_true(only(TABLE_PUT, "a", "x", 5));
    none.range.from = slice_text("b");
    ask_begin();
    table_build_if(&ask, &none);
    table_build_if(&ask, &there);
    table_build_then(&ask);
    act(TABLE_PUT, "then", "x", 0);
    table_build_else(&ask);
    act(TABLE_PUT, "else", "x", 0);
    assert_true(change(6));
    assert_int_equal(reply.outcome, TABLE_ELSE);
    assert_null(entry("then"));
    assert_non_null(entry("else"));
}

TEST(test_entries_go_with_their_lease)
{
    struct table_op revoke = {.kind = TABLE_REVOKE, .lease = 7, .renewed = 5};

    begin();
    ask_begin();
    table_build_then(&ask);
    act(TABLE_GRANT, "", "", 7);
    act(TABLE_PUT, "a", "x", 7);
    act(TABLE_PUT, "b", "x", 0);
    act(TABLE_PUT, "c", "x", 7);
    table_build_else(&ask);
    assert_true(change(5));

    ask_begin();
    table_build_then(&ask);
    act(TABLE_RENEW, "", "", 7);
    table_build_else(&ask);
    assert_true(change(6));
    assert_true(table_reply_result(&reply, &result));
    assert_int_equal(result.ttl_ms, 5000);

    ask_begin(); /* whoever ends a lease that was not renewed since 5 comes too late */
    table_build_then(&ask);
    table_build_op(&ask, &revoke);
    table_build_else(&ask);
    assert_false(change(7));
    assert_true(table_reply_result(&reply, &result));
    assert_true(result.is_missing);
    assert_non_null(entry("a"));

    revoke.renewed = 6;
    ask_begin();
    table_build_then(&ask);
    table_build_op(&ask, &revoke);
    table_build_else(&ask);
    assert_true(change(8));
    assert_null(entry("a"));
    assert_null(entry("c"));
    assert_non_null(entry("b"));
    assert_int_equal(table.lease_count, 0);
    assert_int_equal(table.events[table.event_count - 1].revision, 8);
    assert_true(table.events[table.event_count - 1].is_delete);
}

/* One number names the entry and the lease, and rises. */
TEST(test_entries_are_named_after_their_revision)
{
    struct table_op grant = {.kind = TABLE_GRANT, .flags = TABLE_SEQUENTIAL, .ttl_ms = 5000};
    struct table_op put = {.kind = TABLE_PUT, .flags = TABLE_SEQUENTIAL, .value = slice_text("me")};

    begin();
    for (uint64_t revision = 0x1f; revision < 0x22; revision++) {
        ask_begin();
        table_build_then(&ask);
        table_build_op(&ask, &grant);
        table_build_op(&ask, &put);
        table_build_else(&ask);
        assert_true(change(revision));
    }
    assert_int_equal(entry("000000000000001f")->lease, 0x1f);
    assert_memory_equal(table.entries[2].name.data, "0000000000000021", 16);
    assert_int_equal(table.lease_count, 3);
}

TEST(test_nothing_is_done_where_a_lease_is_gone)
{
    begin();
    ask_begin();
    table_build_then(&ask);
    act(TABLE_PUT, "a", "x", 0);
    act(TABLE_PUT, "b", "x", 9);
    table_build_else(&ask);
    assert_false(change(5));
    assert_int_equal(reply.outcome, TABLE_LEASE_GONE);
    assert_null(entry("a"));
}

TEST(test_a_full_table_takes_nothing_more)
{
    char name[16];
    static char large[TABLE_SIZE_MAX];

    begin();
    for (unsigned i = 0; i < TABLE_ENTRIES_MAX; i++) {
        (void)snprintf(name, sizeof(name), "%u", i);
        assert_true(only(TABLE_PUT, name, "", i + 1));
    }
    assert_false(only(TABLE_PUT, "one more", "", 5000));
    assert_int_equal(reply.outcome, TABLE_FULL);
    assert_true(only(TABLE_PUT, "7", "x", 5001)); /* it is there already */
    memset(large, 'x', sizeof(large) - 1);
    assert_false(only(TABLE_PUT, "7", large, 5002));
    assert_int_equal(reply.outcome, TABLE_FULL);
    assert_memory_equal(entry("7")->value.data, "x", 1);
}

/* --- at random: names "a" to "h", each with what must be there */

static struct {
    char value;
    uint64_t created, changed, lease;
} model[8];
static bool leases[3];

static void model_act(struct prng *prng, uint64_t revision)
{
    char name[2] = {(char)('a' + prng_below(prng, 8)), 0};
    char text[2] = {(char)('A' + prng_below(prng, 26)), 0};
    unsigned at = (unsigned)(name[0] - 'a');
    uint64_t lease = prng_below(prng, 3) + 1;

    switch (prng_below(prng, 5)) {
    case 0:
    case 1:
        lease = leases[lease - 1] && prng_below(prng, 2) ? lease : 0;
        act(TABLE_PUT, name, text, lease);
        model[at].created = model[at].value ? model[at].created : revision;
        model[at].value = text[0];
        model[at].changed = revision;
        model[at].lease = lease;
        break;
    case 2:
        act(TABLE_DELETE, name, "", 0);
        model[at].value = 0;
        break;
    case 3:
        act(TABLE_GRANT, "", "", lease);
        leases[lease - 1] = true;
        break;
    default:
        act(TABLE_REVOKE, "", "", lease);
        leases[lease - 1] = false;
        for (unsigned i = 0; i < 8; i++)
            if (model[i].lease == lease)
                model[i].value = 0;
    }
}

TEST(test_random_requests_do_what_a_plain_list_does)
{
    struct prng prng;

    prng_init(&prng, 24);
    begin();
    for (uint64_t revision = 1; revision <= 5000; revision++) {
        uint32_t live = 0;

        ask_begin();
        table_build_then(&ask);
        for (uint64_t left = prng_below(&prng, 6) + 1; left > 0; left--)
            model_act(&prng, revision);
        table_build_else(&ask);
        (void)change(revision);
        assert_int_equal(reply.outcome, TABLE_THEN);
        for (unsigned i = 0; i < 8; i++) {
            const struct table_entry *found = entry((char[]){(char)('a' + i), 0});

            assert_int_equal(found ? found->value.data[0] : 0, model[i].value);
            if (!found)
                continue;
            live++;
            assert_int_equal(found->created, model[i].created);
            assert_int_equal(found->changed, model[i].changed);
            assert_int_equal(found->lease, model[i].lease);
        }
        assert_int_equal(table.entry_count, live);
        assert_int_equal(table.size, 2 * live);
    }
}
