/* edge_lock_ask_test.c: who of those in a table holds the lock. */
#include "edge_lock_core.h"
#include "api/edge_lock.h"

static struct table_core core;
static struct lock_list list;

/* Does the request that an op carries, and lists whom its answer shows. */
static enum status ask(const struct op *op)
{
    struct result_value value = {.type = TYPE_VALUE, .body = table_core_change(&core, op->kv.body)};
    struct result result = {.kind = op->kind, .value_count = 1, .values = &value};

    return lock_list_read(&result, &list);
}

static uint64_t join(uint32_t limit)
{
    struct lock_claim claim = {.limit = limit, .ttl_ms = 1000};
    struct op op = {.kind = OP_GET};

    lock_join(&claim, &op);
    assert_int_equal(ask(&op), STATUS_OK);
    return list.revision;
}

static void leave(uint64_t token)
{
    struct lock_claim claim = {.token = token};
    struct op op = {.kind = OP_GET};

    lock_leave(&claim, &op);
    assert_int_equal(ask(&op), STATUS_OK);
}

TEST(test_the_first_ones_hold_it)
{
    uint64_t one = join(2);

    join(2);
    join(2);
    assert_int_equal(list.count, 3);
    assert_int_equal(list.holders, 2);
    assert_true(list.places[0].token == one);
    leave(one);
    assert_int_equal(list.holders, 2);
    assert_null(lock_list_find(&list, one));
}

/* Who says another limit is on its way out. Until then nobody passes it: it may have been told that
 * it holds the lock by a peer that saw it alone. */
TEST(test_another_limit_holds_up_those_behind_it)
{
    uint64_t one, two;

    memset(&core, 0, sizeof core);
    one = join(1);
    two = join(3);
    join(1);
    assert_int_equal(list.holders, 1);
    leave(one);
    assert_int_equal(list.holders, 1);
    assert_true(list.places[0].token == two);
    leave(two);
    assert_int_equal(list.holders, 1);
}

TEST(test_words_change_and_the_rest_stays)
{
    struct lock_claim claim = {.limit = 4, .has_words = true, .words_size = 2, .words = "hi"};
    struct op op = {.kind = OP_GET};

    memset(&core, 0, sizeof core);
    claim.token = join(4);
    lock_renew(&claim, &op);
    assert_int_equal(ask(&op), STATUS_OK);
    assert_true(list.is_done);
    assert_slice(list.places[0].words, "hi");
    assert_true(list.places[0].token == claim.token && list.places[0].changed > claim.token);
    claim.token++;
    lock_renew(&claim, &op);
    assert_int_equal(ask(&op), STATUS_OK);
    assert_false(list.is_done);
}

/* Other clients put what they like into a table. */
TEST(test_a_table_of_somebody_else_is_no_lock)
{
    struct table_act act = {
        .verb = TABLE_PUT, .range.from = slice_text("name"), .value = slice_text("value")};
    struct lock_claim claim = {.token = 1};
    struct op op = {.kind = OP_UPDATE};
    struct table_ask request;
    uint8_t room[256];

    memset(&core, 0, sizeof core);
    table_ask_begin(&request, room, sizeof room);
    table_ask_then(&request);
    table_ask_act(&request, &act);
    table_ask_else(&request);
    op.kv.body = table_ask_end(&request);
    assert_int_equal(ask(&op), STATUS_OK);
    lock_look(&claim, &op);
    assert_int_equal(ask(&op), STATUS_TYPE);
}

TEST(test_a_table_may_be_full)
{
    struct lock_claim claim = {.limit = 1, .ttl_ms = 1000};
    struct op op = {.kind = OP_GET};

    memset(&core, 0, sizeof core);
    for (unsigned i = 0; i < TABLE_ENTRIES_MAX; i++)
        join(1);
    lock_join(&claim, &op);
    assert_int_equal(ask(&op), STATUS_TOO_LARGE);
}
