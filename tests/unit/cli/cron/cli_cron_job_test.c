/* cli_cron_job_test.c: the decisions of runners, one by one and in random interleavings. */
#include "test.h"
#include "cron/cli_cron.h"
#include "prng.h"

#define START 1800000000
#define PERIOD 10
#define TICKS 100
#define RUNNERS 3

static long no_offset(int64_t time)
{
    (void)time;
    return 0;
}

static struct cron_schedule schedule;

static struct cron_job new_job(int64_t max_delay)
{
    struct cron_job job = {.max_delay = max_delay};
    char error[CRON_TEXT_MAX];

    assert_true(cron_schedule_parse("*/10 * * * * *", &schedule, error));
    schedule.offset = no_offset;
    cron_job_reschedule(&job, &schedule, START - 1);
    return job;
}

TEST(test_late_ticks_start_in_order_or_are_missed)
{
    struct cron_job job = new_job(20);
    struct cron_runner runner = {.id = "a"};

    assert_int_equal(cron_job_step(&job, &schedule, &runner, START - 1), CRON_WAIT);
    assert_int_equal(cron_job_step(&job, &schedule, &runner, START), CRON_LOCK);
    for (unsigned i = 0; i < 3; i++) {
        runner.token++;
        assert_int_equal(cron_job_step(&job, &schedule, &runner, START + 50), CRON_START);
        assert_int_equal(job.runs[i].tick, START + 30 + i * PERIOD);
        runner.started_token = runner.token;
    }
    assert_int_equal(job.missed, 3);
    cron_job_reschedule(&job, &schedule, START); /* by a clock that is behind */
    assert_int_equal(job.next, START + 60);
}

TEST(test_a_long_outage_is_counted_exactly)
{
    struct cron_job job = new_job(5);
    struct cron_runner runner = {.id = "a", .token = 1};

    assert_int_equal(cron_job_step(&job, &schedule, &runner, START + 1000020), CRON_WRITE);
    assert_int_equal(cron_job_step(&job, &schedule, &runner, START + 1000020), CRON_START);
    assert_int_equal(job.missed, 100002);
}

TEST(test_the_history_keeps_old_failures)
{
    struct cron_job job = new_job(5);
    struct cron_runner runner = {.id = "a"};

    for (unsigned i = 0; i < 100; i++) {
        runner.token++;
        assert_int_equal(cron_job_step(&job, &schedule, &runner, START + i * PERIOD), CRON_START);
        runner.started_token = runner.token;
        runner.exit_code = i == 3 ? 7 : 0;
    }
    assert_int_equal(job.failed, 1);
    assert_int_equal(job.runs[0].exit_code, 7);
    assert_int_equal(job.runs[1].tick, START + 81 * PERIOD);
}

/* --- a model of a cluster. Any runner can get a new token at any time, as if locks were broken. */

static struct {
    struct prng prng;
    struct cron_job job;
    unsigned revision, starts[2 * TICKS], crashes;
    uint64_t token;
    struct model_runner {
        struct cron_runner self;
        struct cron_job copy; /* a write that has not arrived yet */
        unsigned revision;    /* that the write expects */
        enum cron_step step;
        bool is_waiting; /* for the reply to that write */
    } runners[RUNNERS];
} model;

/* Applies a runner's write if the record is unchanged, now and then through the stored format. */
static bool model_store(const struct model_runner *runner)
{
    json_t *json;
    char *text;

    if (runner->revision != model.revision)
        return false;
    model.job = runner->copy;
    if (++model.revision % 16)
        return true;
    json = cron_record_encode(&runner->copy);
    text = json_dumps(json, 0);
    assert_true(cron_record_decode(slice_text(text), &model.job));
    free(text);
    json_decref(json);
    return true;
}

static void model_advance(struct model_runner *runner, int64_t now, bool is_faulty)
{
    bool is_lost = is_faulty && prng_chance(&model.prng, 1, 5);

    if (runner->is_waiting) {
        /* After a lost reply, the write is applied now, later or never. */
        if ((!is_lost || prng_chance(&model.prng, 1, 2)) && model_store(runner) && !is_lost &&
            runner->step == CRON_START) {
            model.starts[(model.job.runs[model.job.run_count - 1].tick - START) / PERIOD]++;
            runner->self.started_token = runner->self.token;
        }
        runner->is_waiting = false;
        runner->self.token = 0;
    } else if (is_lost && runner->step >= CRON_WRITE) {
        (void)model_store(runner);
    } else {
        runner->copy = model.job;
        runner->revision = model.revision;
        runner->step = cron_job_step(&runner->copy, &schedule, &runner->self, now);
        runner->is_waiting = runner->step >= CRON_WRITE;
        if (runner->step == CRON_LOCK)
            runner->self.token = ++model.token;
    }
}

/* Returns the number of ticks before `next` that were not started. */
static json_int_t model_run(uint64_t seed, int64_t max_delay, bool has_crashes)
{
    json_int_t unstarted = 0;

    memset(&model, 0, sizeof model);
    prng_init(&model.prng, seed);
    model.job = new_job(max_delay);
    for (unsigned i = 0; i < RUNNERS; i++)
        snprintf(model.runners[i].self.id, CRON_NAME_MAX, "first-%u", i);
    for (int64_t time = START; time < START + TICKS * PERIOD; time++) {
        struct model_runner *runner = &model.runners[prng_below(&model.prng, RUNNERS)];

        model_advance(runner, time + (int64_t)prng_below(&model.prng, 60) - 30, true);
        if (has_crashes && prng_chance(&model.prng, 1, 40)) {
            memset(runner, 0, sizeof *runner);
            snprintf(runner->self.id, CRON_NAME_MAX, "%u", ++model.crashes);
        }
    }
    for (unsigned i = 0; i < 3000; i++) /* each runner in turn works alone, without faults */
        model_advance(&model.runners[i / 500 % RUNNERS], START + (TICKS + 5) * PERIOD, false);
    assert_int_equal(model.job.next, START + (TICKS + 6) * PERIOD);
    for (unsigned i = 0; i < TICKS + 6; i++) {
        assert_in_range(model.starts[i], 0, 1);
        unstarted += !model.starts[i];
    }
    return unstarted;
}

TEST(test_no_tick_starts_twice_or_disappears)
{
    json_int_t missed = 0, crashed = 0;

    for (uint64_t seed = 1; seed <= 10; seed++) {
        json_int_t unstarted = model_run(seed, 10000, false);

        assert_int_equal(unstarted + model.job.missed + model.job.failed, 0);
        unstarted = model_run(seed, 15, false);
        assert_int_equal(unstarted, model.job.missed);
        missed += unstarted;
        unstarted = model_run(seed, 10000, true);
        assert_in_range(unstarted, 0, model.job.failed);
        assert_in_range(model.job.failed, 0, model.crashes);
        crashed += unstarted;
    }
    assert_true(missed > 0 && crashed > 0);
}
