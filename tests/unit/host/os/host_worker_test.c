#include <sys/stat.h>
#include <unistd.h>

#include "os/host_worker.h"
#include "test.h"

#define JOBS (3 * HOST_WORKER_RING) /* more than are ever under way */

struct numbered {
    struct host_job job;
    unsigned number, result;
};

struct line {
    _Alignas(HOST_QUEUE_LINE) struct host_worker worker;
    struct numbered *jobs;
};

static void *double_all(void *context)
{
    struct line *line = context;
    struct host_job *job;

    do {
        while ((job = host_worker_next(&line->worker))) {
            struct numbered *numbered = (struct numbered *)job;

            numbered->result = numbered->number * 2;
            host_worker_finish(&line->worker, job);
        }
    } while (host_worker_wait(&line->worker));
    return NULL;
}

static void line_fill(struct line *line)
{
    line->jobs = calloc(JOBS, sizeof *line->jobs);
    assert_int_equal(host_worker_init(&line->worker), STATUS_OK);
    for (unsigned i = 0; i < JOBS; i++) {
        line->jobs[i].number = i + 1;
        host_worker_add(&line->worker, &line->jobs[i].job);
    }
}

TEST(test_every_job_comes_back_done)
{
    struct line line;

    line_fill(&line);
    assert_int_equal(host_worker_start(&line.worker, double_all, &line), STATUS_OK);
    host_worker_flush(&line.worker);
    for (unsigned i = 0; i < JOBS;) {
        struct numbered *done = (struct numbered *)host_worker_take(&line.worker);

        if (!done) {
            sched_yield();
            continue;
        }
        assert_ptr_equal(done, &line.jobs[i]); /* in order: one thread, one ring */
        assert_int_equal(done->result, 2 * (i + 1));
        i++;
    }
    assert_int_equal(host_worker_load(&line.worker), 0);
    host_worker_stop(&line.worker);
    host_worker_close(&line.worker);
    free(line.jobs);
}

/* A stop finishes what the thread has; the rest comes back untouched, each exactly once. */
TEST(test_stop_gives_everything_back)
{
    struct line line;

    line_fill(&line);
    assert_int_equal(host_worker_start(&line.worker, double_all, &line), STATUS_OK);
    host_worker_stop(&line.worker);
    for (unsigned i = 0; i < JOBS; i++) {
        struct numbered *back = (struct numbered *)host_worker_take(&line.worker);

        assert_ptr_equal(back, &line.jobs[i]);
        assert_int_equal(back->result, i < HOST_WORKER_RING ? 2 * (i + 1) : 0);
    }
    assert_null(host_worker_take(&line.worker));
    host_worker_stop(&line.worker); /* harmless */
    host_worker_close(&line.worker);
    free(line.jobs);
}
