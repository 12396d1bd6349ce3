/* resp_noloop_test.c: NOLOOP drops the reports of a client's own changes, and of no others. */
#include "resp_owner.h"

#define PAGE ">2\r\n$10\r\ninvalidate\r\n*1\r\n$4\r\npage\r\n"

static struct owner *track(const char *words, uint64_t floor)
{
    struct owner *owner = owner_open_together();

    (void)owner_ask(owner, "HELLO 3");
    assert_true(redis_ask(&owner->client, words));
    redis_reply(&owner->client,
                &(struct result){.kind = OP_SUBSCRIBE, .is_more = true, .revision = floor});
    redis_hears(&owner->client, "+OK\r\n");
    return owner;
}

static uint64_t revision(struct owner *owner)
{
    return crdt_object_stamp_max(owner_object(owner, slice_text("page")));
}

static void report(struct owner *owner, uint64_t at, const char *expected)
{
    const struct result_heard heard = {
        .kind = LISTEN_KEYS, .body = slice_text("page"), .revision = at};
    struct op op;
    uint32_t slot;

    edge_conn_reply(owner->client.conn, 0, 0,
                    &(struct result){.kind = OP_PUBLISH, .is_more = true, .publish.heard = &heard});
    assert_false(edge_conn_next(owner->client.conn, &op, &slot));
    redis_hears(&owner->client, expected);
}

TEST(test_own_changes_are_not_reported_and_the_key_stays_tracked)
{
    struct owner *owner = track("CLIENT TRACKING ON NOLOOP", 1);
    uint64_t first;

    owner_other(owner, "set page 1");
    owner_says(owner, "GET page", "$1\r\n1\r\n");
    owner_says(owner, "INCR page", ":2\r\n");
    first = revision(owner);
    owner_says(owner, "EVAL return~redis.call('INCR','page') 0", ":3\r\n");
    report(owner, first, "");
    report(owner, revision(owner), "");
    owner_other(owner, "incr page");
    report(owner, revision(owner), PAGE);
    owner_close(owner);
}

TEST(test_an_own_change_does_not_hide_an_earlier_one)
{
    for (unsigned reads = 0; reads < 2; reads++) {
        struct owner *owner = track("CLIENT TRACKING ON NOLOOP", 1);

        owner_says(owner, "HGET page a", "_\r\n");
        owner_other(owner, "hset page a 1");
        if (reads)
            owner_says(owner, "HGET page b", "_\r\n");
        owner_says(owner, "HSET page b 2", ":1\r\n");
        report(owner, revision(owner), PAGE);
        owner_close(owner);
    }
}

TEST(test_a_report_waits_for_the_reply_of_a_write)
{
    for (unsigned is_own = 0; is_own < 2; is_own++) {
        struct owner *owner = track("CLIENT TRACKING ON BCAST NOLOOP", 1);

        assert_true(redis_ask(&owner->client, "SET page 1"));
        report(owner, owner->stamp + (is_own ? 1 : 5), "");
        assert_false(owner_answer(owner));
        redis_hears(&owner->client, is_own ? "+OK\r\n" : "+OK\r\n" PAGE);
        owner_close(owner);
    }
}

TEST(test_bcast_reports_a_write_after_an_unreported_change)
{
    for (unsigned is_old = 0; is_old < 2; is_old++) {
        struct owner *owner = track("CLIENT TRACKING ON BCAST NOLOOP", is_old ? 5000 : 1);

        owner_other(owner, "set page 1");
        owner_says(owner, "INCR page", ":2\r\n");
        report(owner, revision(owner), is_old ? "" : PAGE);
        owner_says(owner, "INCR page", ":3\r\n");
        report(owner, revision(owner), "");
        report(owner, 0, PAGE); /* it has expired */
        owner_close(owner);
    }
}
