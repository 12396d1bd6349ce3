/* host_memory_test.c: code that was let go of is not resident, and runs all the same. */
#include "test.h"
#include "os/host_memory.h"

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
