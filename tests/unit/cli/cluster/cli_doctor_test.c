/* What is wrong, a line each, and an exit status that scripts can use. */
#include "cli_fixture.h"

TEST(test_findings)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "doctor", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.out, "warning: 2 keys lack a replica; run `gossamer jobs` to see");
    assert_has(told.out, "warning: two; three\n");
    tool(&told, "doctor", "-o", "json", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.out, "{\"level\":\"warning\",\"text\":\"two\",\"next\":\"three\"}");
    tool(&told, "curl", "/v1/services/web/web-80/drain?wait=1500ms", "--addr", stub.addr, NULL);
    tool(&told, "doctor", "--addr", stub.addr, NULL); /* one peer is away from here on */
    assert_has(told.out, "warning: 2 keys lack a replica; restart the dead peers\n");
    tool(&told, "doctor", "--addr", "unix:/nowhere/api.sock", NULL);
    assert_int_equal(told.code, CLI_UNREACHABLE);
    stub_close(&stub);
}
