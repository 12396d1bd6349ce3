/* What moves, and weights. */
#include "cli_fixture.h"

TEST(test_jobs)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "jobs", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "join-peer-4");
    assert_has(told.out, "3.0 MiB");
    assert_has(told.out, "1.5 KiB/s");
    tool(&told, "jobs", "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "\"peers_silent\":0");
    tool(&told, "jobs", "--watch", "--addr", stub.addr, NULL); /* ends when nothing is left */
    assert_int_equal(told.code, CLI_DONE);
    stub_close(&stub);
}

#define DELETION(state, prefix)                                                                    \
    "{\"jobs\":[{\"id\":\"delete-p\",\"kind\":\"delete\",\"state\":\"" state                       \
    "\",\"prefix\":\"" prefix "\"}]}"

TEST(test_watching_fails_if_a_deletion_disappears)
{
    static const char *const later[] = {DELETION("done", "a"), DELETION("done", "b"),
                                        "{\"jobs\":[]}"};
    struct stub stub;
    struct told told;

    for (unsigned i = 0; i < 3; i++) {
        stub_override =
            (struct stub_override){"GET /v1/jobs", "200 OK", later[i], DELETION("running", "a")};
        stub_open(&stub);
        stub_override = (struct stub_override){0};
        tool_asked(&told, "", "jobs", "--watch", "--addr", stub.addr, NULL);
        assert_int_equal(told.code, i == 0 ? CLI_DONE : CLI_PARTIAL);
        stub_close(&stub);
    }
}

TEST(test_a_job_that_has_ended_cannot_be_changed)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "jobs", "cancel", "delete-peer-1", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_CONFLICT);
    assert_has(told.err, "already ended (done)");
    tool(&told, "jobs", "resume", "delete-peer-1", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_CONFLICT);
    stub_close(&stub);
}

TEST(test_weights)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "weight", "peer-4", "1.5", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "weight", "peer-4", "65", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "weight", "peer/4", "1", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
}

TEST(test_preview)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "ring", "preview", "add=1", "weight=p:2", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "25.0 %");
    assert_null(strstr(told.out, "instead of"));
    tool(&told, "ring", "preview", "remove=peer-6", "--addr", stub.addr, NULL);
    assert_has(told.out, "every key would have 0 copies instead of 1");
    stub_close(&stub);
}
