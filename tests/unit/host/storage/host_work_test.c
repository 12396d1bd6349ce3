/* host_work_test.c: the threads that run queries. */
#include <sqlite3.h>
#include <unistd.h>

#include "storage/host_work.h"
#include "test.h"

static int codes[2];

static void run_before_and_after_cancelling(struct work *work, const struct store *store)
{
    sqlite3 *db;

    (void)store;
    (void)sqlite3_open(":memory:", &db);
    for (unsigned i = 0; i < 2; i++, work->is_cancelled = true)
        codes[i] = sqlite3_exec(db, "SELECT hex(zeroblob(1e6))", NULL, NULL, NULL);
    (void)sqlite3_close(db);
}

static void ignore_wake(void *context)
{
    (void)context;
}

TEST(test_cancelled_work_stops_within_an_expression)
{
    struct host_work *threads = host_work_new(&(struct store){0}, ignore_wake, NULL);
    struct work work = {.run = run_before_and_after_cancelling};

    host_work_add(threads, &work);
    while (!host_work_poll(threads))
        usleep(1000);
    assert_int_equal(codes[0], SQLITE_OK);
    assert_int_equal(codes[1], SQLITE_NOMEM);
    host_work_delete(threads);
}
