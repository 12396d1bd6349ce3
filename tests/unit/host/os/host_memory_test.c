/* host_memory_test.c: code that was let go of is not resident, and runs all the same. */
#include <sys/stat.h>

#include "test.h"
#include "os/host_memory.h"
#include "scratch.h"

/* Pages of files: code and constants. */
static unsigned long resident_of_files(void)
{
    unsigned long size, resident, of_files;
    FILE *file = fopen("/proc/self/statm", "re");

    assert_non_null(file);
    assert_int_equal(fscanf(file, "%lu %lu %lu", &size, &resident, &of_files), 3);
    fclose(file);
    return of_files;
}

TEST(test_drops_code)
{
    unsigned long before = resident_of_files();

    host_memory_start();
    host_memory_started();
    assert_true(resident_of_files() < before);
    host_memory_started(); /* it has just run again */
}

TEST(test_a_large_cache_is_trimmed_only_near_the_budget)
{
    assert_false(host_memory_wants_trim(1800, 1500, 2048));
    assert_true(host_memory_wants_trim(1950, 1500, 2048));
    assert_true(host_memory_wants_trim(400, 20, 2048)); /* after a burst of requests */
    assert_true(host_memory_wants_trim(400, 0, 0));     /* the memory engine */
}

TEST(test_only_a_large_store_within_its_budget_gets_huge_pages)
{
    assert_true(host_memory_wants_huge(1800u << 20, 1500u << 20, 2048u << 20));
    assert_false(host_memory_wants_huge(1950u << 20, 1500u << 20, 2048u << 20));
    assert_false(host_memory_wants_huge(40u << 20, 30u << 20, 2048u << 20));
}

/* Writes a file below `root`, and creates its directories. */
static void write_file(const char *root, const char *name, const char *text)
{
    char path[256];
    FILE *file;

    snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *at = strchr(path + strlen(root), '/'); at; at = strchr(at + 1, '/')) {
        *at = 0;
        (void)mkdir(path, 0700);
        *at = '/';
    }
    file = fopen(path, "we");
    assert_non_null(file);
    fputs(text, file);
    assert_int_equal(fclose(file), 0);
}

TEST(test_the_lowest_limit_counts)
{
    char root[SCRATCH_SIZE];
    uint64_t machine;

    scratch_make(root);
    machine = host_memory_limit(root);
    assert_true(machine > 100000000);
    write_file(root, "proc/self/cgroup", "4:memory:/old/one\n0::/a/b\n");
    write_file(root, "sys/fs/cgroup/a/b/memory.max", "max\n");
    write_file(root, "sys/fs/cgroup/memory/old/memory.limit_in_bytes", "9223372036854771712\n");
    assert_int_equal(host_memory_limit(root), machine);
    write_file(root, "sys/fs/cgroup/a/memory.max", "9000000\n");
    assert_int_equal(host_memory_limit(root), 9000000);
    write_file(root, "sys/fs/cgroup/a/b/memory.high", "8000000\n");
    assert_int_equal(host_memory_limit(root), 8000000);
    write_file(root, "sys/fs/cgroup/memory/memory.limit_in_bytes", "7000000\n"); /* a container */
    assert_int_equal(host_memory_limit(root), 7000000);
    scratch_remove(root);
}
