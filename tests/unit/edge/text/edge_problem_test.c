/* edge_problem_test.c: every answer of the core is a problem with words and a sound status. */
#include "edge_client.h"
#include "api/edge_api_impl.h"
#include "table.h"

TEST(test_rows)
{
    for (enum edge_problem i = PROBLEM_NONE + 1; i < PROBLEM_COUNT; i++) {
        const struct edge_problem_row *row = edge_problem_row(i);

        assert_true(row->status >= 400 && row->status <= 599);
        assert_int_equal(edge_problem_find(slice_text(row->slug)), i);
        assert_true(row->title[0] && row->text[0]);
    }
    assert_int_equal(edge_problem_find(slice_text("nothing")), PROBLEM_NONE);
}

TEST(test_statuses)
{
    static const struct {
        enum status status;
        unsigned http;
        const char *slug;
    } rows[] = {
        {STATUS_UNREACHABLE, 503, "quorum-unreachable"},
        {STATUS_DEADLINE, 503, "quorum-timeout"},
        {STATUS_NOT_READY, 503, "not-ready"},
        {STATUS_OVERLOAD, 503, "overloaded"},
        {STATUS_NO_SPACE, 507, "storage-full"},
        {STATUS_QUOTA, 507, "quota-exceeded"},
        {STATUS_READ_ONLY, 503, "read-only"},
        {STATUS_ONE_ORDER, 409, "one-order"},
        {STATUS_NO_ORDER, 409, "no-order"},
        {STATUS_SIBLING_LIMIT, 409, "sibling-limit"},
        {STATUS_CONTEXT, 400, "invalid-context"},
        {STATUS_UNKNOWN_OUTCOME, 500, "storage-failed"},
        {STATUS_IO, 500, "storage-failed"},
        {STATUS_PRECONDITION, 412, "precondition-failed"},
        {STATUS_TYPE, 409, "type-mismatch"},
        {STATUS_CONFLICT, 409, "conflict"},
        {STATUS_MISSING, 404, "not-found"},
        {STATUS_REPLAY, 500, "internal"},
        {(enum status)200, 500, "internal"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct edge_problem_row *row = edge_problem_row(edge_problem_of(rows[i].status));

        assert_int_equal(row->status, rows[i].http);
        assert_string_equal(row->slug, rows[i].slug);
    }
}

/* Two of three owners are dead: with one named the third would be suspected as well. */
TEST(test_words_of_a_quorum)
{
    struct result_absent absent[] = {{.rank = RANK_DEAD}, {.rank = RANK_SUSPECT}};
    struct result result = {.kind = OP_PUT,
                            .status = STATUS_DEADLINE,
                            .acks = 1,
                            .required = 2,
                            .total = 3,
                            .took_ms = 2000,
                            .absent_count = 2,
                            .absent = absent};
    struct edge_fault fault;

    absent[0].name = label_make(slice_text("peer-3"));
    absent[1].name = label_make(slice_text("peer-4"));
    edge_fault_of_result(&fault, &result);
    assert_string_equal(fault.detail, "1 of 2 required owners (3 in all) answered within 2000 ms; "
                                      "peer-3 is dead; peer-4 is suspected to be dead");
    assert_string_equal(fault.hint, "repeat the same PUT, or send it with consistency=one");
}

TEST(test_a_refusal_by_a_quorum_names_its_cause)
{
    struct result result = {.status = STATUS_PRECONDITION, .acks = 2, .required = 2, .total = 3};
    struct edge_fault fault;

    edge_fault_of_result(&fault, &result);
    assert_string_equal(fault.detail, status_text(STATUS_PRECONDITION));
}

/* The one who would have asked the owners is silent. */
TEST(test_words_of_no_answer_at_all)
{
    struct result result = {.kind = OP_GET, .status = STATUS_DEADLINE, .took_ms = 9};
    struct edge_fault fault;

    edge_fault_of_result(&fault, &result);
    assert_string_equal(fault.detail, "too few owners answered within 9 ms");
}

TEST(test_a_namespace_lock_is_named_as_the_cause)
{
    struct result result = {.kind = OP_GET, .status = STATUS_OVERLOAD, .is_nslock = true};
    struct edge_fault fault;

    edge_fault_of_result(&fault, &result);
    assert_int_equal(fault.problem, PROBLEM_OVERLOADED);
    assert_non_null(strstr(fault.detail, "the namespace is locked"));
    result.status = STATUS_UNREACHABLE;
    edge_fault_of_result(&fault, &result);
    assert_int_equal(fault.problem, PROBLEM_QUORUM_UNREACHABLE);
    assert_non_null(strstr(fault.detail, "the lock on the namespace was lost"));
}

TEST(test_words_of_too_much_work)
{
    const struct result result = {.kind = OP_GET,
                                  .status = STATUS_DEADLINE,
                                  .acks = 2,
                                  .required = 2,
                                  .total = 3,
                                  .took_ms = 2000};
    struct edge_fault fault;

    edge_fault_of_result(&fault, &result);
    assert_string_equal(fault.detail,
                        "enough replicas are responding, but took longer than 2000 ms");
}

TEST(test_words_of_a_full_disk)
{
    struct result_absent absent = {.rank = RANK_ALIVE};
    struct result result = {.kind = OP_PUT,
                            .status = STATUS_NO_SPACE,
                            .acks = 1,
                            .required = 2,
                            .total = 3,
                            .took_ms = 4,
                            .absent_count = 1,
                            .absent = &absent};
    struct edge_fault fault;

    absent.name = label_make(slice_text("peer-3"));
    edge_fault_of_result(&fault, &result);
    assert_string_equal(
        fault.detail,
        "not enough free disk space: 1 of 2 required owners (3 in all) answered within 4 ms; "
        "peer-3 has reached its storage.min_free or storage.memory_max");
    absent.rank = RANK_DEAD;
    edge_fault_of_result(&fault, &result);
    assert_non_null(strstr(fault.detail, "; peer-3 is dead"));
    result.absent_count = 0;
    edge_fault_of_result(&fault, &result);
    assert_non_null(strstr(fault.detail, "not enough free disk space"));
}

TEST(test_words_of_a_full_namespace)
{
    struct result result = {
        .kind = OP_PUT, .status = STATUS_QUOTA, .quota = 5000000000, .quota_used = 4999999990};
    struct edge_fault fault;

    edge_fault_of_result(&fault, &result);
    assert_string_equal(fault.detail, "the namespace holds 4999999990 of 5000000000 bytes");
    assert_string_equal(
        fault.hint,
        "delete keys and shorten any history, or raise the namespace's `quota_bytes` setting");
    result.quota_used = 0;
    edge_fault_of_result(&fault, &result);
    assert_string_equal(fault.detail, "the write would exceed the quota of 5000000000 bytes");
    result.quota = 0; /* another peer refused it, and this one has not heard of the quota */
    edge_fault_of_result(&fault, &result);
    assert_string_equal(fault.detail, "the namespace is full");
}

TEST(test_words_of_a_lock_that_is_deleted)
{
    uint8_t room[512], name[TABLE_SEQUENTIAL_SIZE];
    struct writer out = writer_over(room, sizeof room);
    SCRATCH struct table table;
    struct result_value value = {.type = TYPE_TABLE};
    struct result result = {
        .kind = OP_DELETE, .status = STATUS_PRECONDITION, .values = &value, .value_count = 1};
    struct edge_fault fault;

    (void)table_read(SLICE_NONE, &table);
    edge_fault_of_result(&fault, &result);
    assert_int_equal(fault.problem, PROBLEM_PRECONDITION_FAILED);
    table.entries[0] = (struct table_entry){
        .name = table_sequential_name(7, name), .created = 7, .changed = 7, .lease = 7};
    table.entry_count = 1;
    table_write(&table, &out);
    value.body = writer_done(&out);
    edge_fault_of_result(&fault, &result);
    assert_int_equal(fault.problem, PROBLEM_LOCKED);
}

TEST(test_long_words_are_cut)
{
    char text[1000];
    struct edge_fault fault;

    memset(text, 'a', sizeof text - 1);
    text[sizeof text - 1] = 0;
    edge_fault_set(&fault, PROBLEM_CONFLICT, text, text, NULL);
    assert_int_equal(strlen(fault.detail), EDGE_DETAIL_MAX - 1);
}
