/* sync_retry_test.c: the digests of a large partition are compared again before it is read. */
#include "sync_fixture.h"

#define ROWS (4 * SYNC_RETRY_ROWS)
#define MISSING 5u

static struct mesh mesh;

static void put_rows(unsigned peer, uint32_t partitions, uint32_t from, uint32_t until)
{
    for (uint32_t partition = 0; partition < partitions; partition++)
        for (uint32_t number = from; number < until; number++)
            mesh_put_number(&mesh.peers[peer], partition, number, 1);
}

/* Peer 0 lacks a few rows of each partition, and begins a round. */
static void begin(uint32_t partitions)
{
    mesh_open(&mesh, 1);
    put_rows(0, partitions, 0, ROWS);
    put_rows(1, partitions, 0, ROWS + MISSING);
    mesh_pull(&mesh, 0, 1);
    mesh_run(&mesh);
}

/* Returns the number of pauses until the round ends. */
static unsigned finish(void)
{
    unsigned pauses = mesh_finish(&mesh);

    assert_int_equal(mesh.peers[0].last.status, STATUS_OK);
    assert_true(store_covers(&mesh.peers[0].store, &mesh.peers[1].store));
    mesh_close(&mesh);
    return pauses;
}

TEST(test_writes_in_flight_cause_no_read)
{
    begin(1);
    put_rows(0, 1, ROWS, ROWS + MISSING);
    assert_int_equal(finish(), 1);
    assert_int_equal(mesh.peers[0].lists + mesh.peers[1].lists, 0);
}

TEST(test_a_lasting_difference_is_repaired_after_the_retries)
{
    begin(1);
    assert_int_equal(finish(), ROWS / SYNC_RETRY_ROWS);
    assert_int_equal(mesh.peers[0].last.rows, MISSING);
}

TEST(test_a_round_stops_retrying_if_that_does_not_help)
{
    begin(2 * SYNC_PULLS);
    assert_int_equal(finish(), ROWS / SYNC_RETRY_ROWS);
}
