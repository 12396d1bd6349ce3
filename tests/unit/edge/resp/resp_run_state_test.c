/* resp_run_state_test.c: a run finds its keys again, up to the most that it may have. */
#include "resp/resp_run.h"
#include "resp_client.h"

TEST(test_each_key_has_one_place)
{
    struct resp_run *run = calloc(1, sizeof *run);
    char name[16];

    for (unsigned turn = 0; turn < 2; turn++)
        for (uint32_t i = 0; i <= TXN_SCRIPT_PARTS_MAX; i++) {
            (void)snprintf(name, sizeof name, "k%u", i);
            assert_int_equal(resp_run_key(run, slice_text(name)),
                             i < TXN_SCRIPT_PARTS_MAX ? i : RUN_ALL);
        }
    resp_run_clear(run);
    assert_int_equal(resp_run_key(run, slice_text("k7")), 0);
    resp_run_clear(run);
    free(run);
}
