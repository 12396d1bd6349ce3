/* host_files_test.c: how descriptors are shared out under a limit. */
#include <errno.h>
#include <sys/resource.h>

#include "test.h"
#include "os/host_files.h"

static void limit(rlim_t soft)
{
    struct rlimit files;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = soft < files.rlim_max ? soft : files.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
}

TEST(test_raise)
{
    struct rlimit files;

    limit(256);
    host_files_raise();
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    assert_true(files.rlim_cur == files.rlim_max);
}

/* What the store may open anew fits into what clients leave. */
TEST(test_shares)
{
    limit(1024);
    assert_int_equal(host_files_for_clients(), 768);
    assert_int_equal(host_files_of_store(), 128);
    host_files_raise();
}

TEST(test_errors)
{
    assert_true(host_files_are_out(EMFILE));
    assert_true(host_files_are_out(ENFILE));
    assert_false(host_files_are_out(EAGAIN));
    assert_false(host_files_are_out(ECONNABORTED));
}
