/* Tables, or the body as it came. */
#include "cli_fixture.h"

TEST(test_tables)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "members", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "NAME");
    assert_has(told.out, "peer-1");
    assert_has(told.out, "0.25");
    assert_null(strstr(told.out, "ID"));
    tool(&told, "members", "-o", "wide", "--addr", stub.addr, NULL);
    assert_has(told.out, "ID       NAME");
    assert_has(told.out, "9cdc5739 peer-1");
    tool(&told, "status", "--addr", stub.addr, NULL);
    assert_has(told.out, "healthy\n");
    assert_has(told.out,
               "keys        about 7 with all copies, 2 with fewer, - with one, - with none\n");
    assert_has(told.out, "5 alive");
    assert_has(told.out, "down        peer-9; forgetting peer-9 is waiting for more\n");
    assert_has(told.out, "leases      in 3 tables and locks; 2 expired without being renewed, most "
                         "recently 12 s ago\n");
    assert_has(told.out, "warning: two [one]\n   next: three");
    tool(&told, "events", "--addr", stub.addr, NULL);
    assert_has(told.out, "warn  member 7 is dead\n");
    tool(&told, "config", "show", "--addr", stub.addr, NULL);
    assert_has(told.out, "mesh.seeds      [\"a:1\"]              --join\n");
    assert_has(told.out, "http.ui         true                 default\n");
    tool(&told, "ring", "show", "--addr", stub.addr, NULL);
    assert_has(told.out, "0.62");
    assert_has(told.out, "8 partitions");
    tool(&told, "ring", "lookup", "app/a/b", "--verify", "--addr", stub.addr, NULL);
    assert_has(told.out, "partition 7");
    assert_has(told.out, "peer-3");
    tool(&told, "overlay", "lookup", "app/a", "--addr", stub.addr, NULL);
    assert_has(told.out, "10.0.0.1:7440");
    stub_close(&stub);
}

/* Keys are out of reach, and nobody is advised to give up peers that may live. */
TEST(test_a_cut_is_a_failure)
{
    struct stub stub;
    struct told told;

    stub_is_cut = true;
    stub_open(&stub);
    tool(&told, "status", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_UNAVAILABLE);
    assert_has(told.out, "down        peer-9\n");
    tool(&told, "status", "-o", "json", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_UNAVAILABLE);
    assert_has(told.out, "\"unavailable\":7}}\n");
    stub_close(&stub);
    stub_is_cut = false;
}

TEST(test_json_is_the_body)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "ring", "lookup", "app/a/b", "-o", "json", "--addr", stub.addr, NULL);
    assert_string_equal(told.out,
                        "{\"partition\":7,\"owners\":[{\"rank\":0,\"peer\":\"peer-3\"}]}\n");
    stub_close(&stub);
}

TEST(test_health_and_version)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "health", "--wait", "1s", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "[+]store ok");
    tool(&told, "version", "--addr", stub.addr, NULL);
    assert_has(told.out, "gossamer " GOSSAMER_VERSION);
    assert_has(told.out, "{\"version\":\"9\"}");
    stub_close(&stub);
    tool(&told, "health", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    tool(&told, "health", "--wait", "500ms", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "cannot reach");
    assert_null(
        strstr(strstr(told.err, "cannot reach") + 1, "cannot reach")); /* once, at the end */
    tool(&told, "health", "--wait", "soon", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
}

TEST(test_status_refreshes_the_key_count)
{
    struct stub stub;
    struct told told;

    stub_override = (struct stub_override){"GET /v1/cluster", "200 OK",
                                           "{\"size\":3,\"keys\":{\"total\":11,\"full\":11}}",
                                           "{\"size\":3,\"keys\":{\"total\":7,\"full\":7}}"};
    stub_open(&stub);
    tool(&told, "status", "--addr", stub.addr, NULL);
    assert_has(told.out, "about 11 with all copies");
    stub_close(&stub);
}

TEST(test_a_cluster_that_has_not_formed_is_unavailable)
{
    struct stub stub;
    struct told told;

    stub_override = (struct stub_override){"GET /v1/cluster", "200 OK",
                                           "{\"health\":\"the peer has not reached any other "
                                           "member of its cluster yet\",\"seeds_silent\":1}",
                                           NULL};
    stub_open(&stub);
    tool(&told, "status", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_UNAVAILABLE);
    assert_has(told.out, "seeds       1 not responding; mesh.seeds is a:1\n");
    stub_close(&stub);
}

TEST(test_health_explains_a_refusal)
{
    struct stub stub;
    struct told told;

    stub_override =
        (struct stub_override){"GET /readyz", "421 Misdirected",
                               "{\"title\":\"Wrong host\",\"hint\":\"use another\"}", NULL};
    stub_open(&stub);
    tool(&told, "health", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "Wrong host (421)\nhint: use another");
    stub_close(&stub);
}
