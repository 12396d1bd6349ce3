/* cli_forget_test.c: forgetting a peer names the keys that may be stale. */
#include "cli_fixture.h"

#include "crdt.h"
#include "rows.h"

#define PEER "peer-6~9cdc5739"

static void put_row(struct writer *rows, struct slice name, enum crdt_kind kind)
{
    static struct crdt_object object;
    uint8_t bytes[100];
    struct writer out = writer_over(bytes, sizeof(bytes));

    crdt_object_clear(&object);
    assert_int_equal(crdt_object_write(&object, NULL, 7, 500, &(struct crdt_value){.kind = kind}),
                     STATUS_OK);
    assert_int_equal(crdt_object_encode(&object, &out), STATUS_OK);
    row_write(rows, &(struct row){slice_text("n"), name, writer_done(&out)});
}

/* Two pages: a set with an element and a deleted key, then one more key. */
static void survivors(int fd, const char *path)
{
    bool is_first = !strstr(path, "after=");
    uint8_t bytes[500];
    struct writer rows = writer_over(bytes, sizeof(bytes));

    if (is_first) {
        put_row(&rows, slice_text("set"), CRDT_SET);
        put_row(&rows, slice_of("set\0\3m", 6), CRDT_VALUE);
        put_row(&rows, slice_text("deleted"), CRDT_TOMBSTONE);
    } else {
        put_row(&rows, slice_text("a\n\1\1b"), CRDT_VALUE);
    }
    stub_reply(fd, "200 OK", is_first ? FIRST_PAGE : "", (const char *)bytes, rows.size);
}

TEST(test_affected_keys_are_listed_before_and_after)
{
    struct stub stub;
    struct told run;

    stub_large = survivors;
    stub_open(&stub);
    tool_asked(&run, "no\n", "forget", PEER, "--force", "--addr", stub.addr, NULL);
    assert_int_equal(run.code, CLI_FAILURE);
    assert_has(run.err, "possibly stale: 2 keys");
    assert_has(run.err, "    n/set");
    tool(&run, "forget", PEER, "--force", "--dry-run", "--addr", stub.addr, NULL);
    assert_int_equal(run.code, CLI_DONE);
    assert_string_equal(run.out, "n/set\nn/a%0A%00b\n");
    assert_has(run.err, "dry run: nothing was changed");
    tool(&run, "forget", PEER, "--yes", "--addr", stub.addr, NULL);
    assert_string_equal(run.out, "n/set\nn/a%0A%00b\n");
    assert_has(run.err, "forgotten: other peers are taking over its data\nwarning: the 2 keys");
    tool(&run, "forget", PEER, "-o", "json", "--addr", stub.addr, NULL);
    assert_has(run.out, "{\"state\":\"forgotten\",");
    assert_has(run.out, "\"stale_keys\":[\"n/set\",\"n/a%0A%00b\"],\"stale_keys_complete\":true");
    stub_close(&stub);
}

static void refuse(int fd, const char *path)
{
    (void)path;
    stub_json(fd, "400 Bad Request", "{\"title\":\"Unknown parameter\",\"status\":400}");
}

TEST(test_a_peer_that_cannot_list_them_still_forgets)
{
    struct stub stub;
    struct told run;

    stub_large = refuse;
    stub_open(&stub);
    tool(&run, "forget", PEER, "-o", "json", "--addr", stub.addr, NULL);
    assert_int_equal(run.code, CLI_DONE);
    assert_has(run.out, "\"stale_keys_complete\":false");
    stub_close(&stub);
}

TEST(test_a_name_means_the_dead_one_of_the_members_that_have_had_it)
{
    struct stub stub;
    struct told run;

    stub_large = refuse;
    stub_override = (struct stub_override){
        "GET /v1/members ", "200 OK",
        "{\"members\":[{\"name\":\"n3\",\"id\":\"aaaaaaaa\",\"state\":\"left\"},"
        "{\"name\":\"n3\",\"id\":\"9cdc5739ff\",\"state\":\"dead\"},"
        "{\"name\":\"n3\",\"id\":\"bbbbbbbb\",\"state\":\"alive\"}]}",
        NULL};
    stub_open(&stub);
    tool(&run, "forget", "n3", "--yes", "--addr", stub.addr, NULL);
    assert_int_equal(run.code, CLI_DONE); /* the stub forgets only that id */
    stub_close(&stub);
}

TEST(test_force_suggests_revoke)
{
    struct stub stub;
    struct told run;

    stub_large = refuse;
    stub_override = (struct stub_override){"DELETE /v1/members/", "200 OK", "{}", NULL};
    stub_open(&stub);
    tool(&run, "forget", PEER, "--force", "--yes", "--addr", stub.addr, NULL);
    assert_has(run.err, "run `gossamer forget --revoke 9cdc5739");
    tool(&run, "forget", PEER, "--force", "--revoke", "--yes", "--addr", stub.addr, NULL);
    assert_int_equal(run.code, CLI_DONE);
    assert_null(strstr(run.err, "if this peer returns"));
    stub_close(&stub);
}
