/* etcd_revision_test.c: small revisions in new keyspaces, and unchanged ones in existing keyspaces.
 */
#include "etcd_client.h"

#define STAMP UINT64_C(117827268060254211) /* an HLC timestamp of 2026 */
#define PUT "{\"key\":\"YQ==\",\"value\":\"MQ==\"}"

static void expect(struct etcd *etcd, const char *path, const char *body, const char *part)
{
    assert_has(etcd_post(etcd, path, body), part);
}

static uint64_t put(struct etcd *etcd)
{
    json_t *json = etcd_json(etcd, "/v3/kv/put", PUT);
    uint64_t revision = strtoull(json_string_value(etcd_at(json, "header.revision")), NULL, 10);

    json_decref(json);
    return revision;
}

/* Continues at a peer that has not seen the table. */
static void change_peer(struct etcd *etcd)
{
    etcd_close(etcd);
    etcd_connect(etcd, NULL);
}

static bool is_unchanged_since(struct etcd *etcd, uint64_t revision)
{
    char body[160];

    (void)snprintf(
        body, sizeof body,
        "{\"compare\":[{\"key\":\"YQ==\",\"target\":\"MOD\",\"mod_revision\":\"%llu\"}]}",
        (unsigned long long)revision);
    return strstr(etcd_post(etcd, "/v3/kv/txn", body), "\"succeeded\":true");
}

TEST(test_a_write_notices_that_the_table_was_replaced)
{
    static struct etcd etcd, other;

    etcd_open(&other);
    other.core.revision = STAMP + 1000;
    assert_int_equal(put(&other), 2);
    etcd_close(&other);
    etcd_open(&etcd);
    etcd.core.revision = STAMP;
    assert_int_equal(put(&etcd), 2);
    etcd.core = other.core;
    assert_true(is_unchanged_since(&etcd, 2));
    assert_in_range(put(&etcd), 3, 9);
    etcd_close(&etcd);
}

TEST(test_a_new_keyspace_counts_from_its_creation)
{
    static struct etcd etcd;

    etcd_open(&etcd);
    etcd.core.revision = STAMP;
    assert_int_equal(put(&etcd), 2);
    assert_int_equal(put(&etcd), 3);
    change_peer(&etcd);
    assert_true(is_unchanged_since(&etcd, 3));
    assert_true(is_unchanged_since(&etcd, 3));
    assert_true(is_unchanged_since(&etcd, etcd.core.latest));
    assert_false(is_unchanged_since(&etcd, 2));
    expect(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\",\"revision\":3,\"max_mod_revision\":3}",
           "\"create_revision\":\"2\",\"mod_revision\":\"3\"");
    expect(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\",\"revision\":99}", "future revision");
    expect(&etcd, "/v3/kv/compaction", "{\"revision\":99}", "future revision");
    change_peer(&etcd);
    assert_null(strstr(etcd_post(&etcd, "/v3/watch",
                                 "{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":3}}"),
                       "\"mod_revision\":\"2\""));
    change_peer(&etcd);
    expect(&etcd, "/v3/watch", "{\"create_request\":{\"key\":\"YQ==\",\"start_revision\":2}}",
           "\"mod_revision\":\"2\"");
    etcd_close(&etcd);
}

/* The table has either the empty mark of an earlier release, or no mark. */
TEST(test_an_existing_keyspace_keeps_its_revisions)
{
    static struct etcd etcd;

    for (unsigned has_mark = 0; has_mark < 2; has_mark++) {
        const struct table_op first = {.kind = TABLE_PUT,
                                       .range.from = slice_of(has_mark ? "\0" : "b", 1)};
        struct table_builder request;
        uint8_t buffer[128];

        etcd_open(&etcd);
        etcd.core.revision = STAMP;
        table_build_begin(&request, buffer, sizeof buffer);
        table_build_then(&request);
        table_build_op(&request, &first);
        table_build_else(&request);
        (void)table_core_change(&etcd.core, table_build_end(&request));
        assert_true(put(&etcd) > STAMP);
        change_peer(&etcd);
        assert_true(is_unchanged_since(&etcd, put(&etcd)));
        assert_true(put(&etcd) > STAMP);
        etcd_close(&etcd);
    }
}
