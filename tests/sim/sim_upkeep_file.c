/* sim_upkeep_file.c: the large file that the profile `upkeep` backs up and restores. Its versions
 * are numbered, and each byte of a version is its number. The cluster is healthy meanwhile, so an
 * operation must succeed after a few attempts. */
#include "files.h"
#include "sim_upkeep.h"

#define CHUNK_SIZE 100u
#define FILE_SIZE 450u
#define ATTEMPTS 10u

struct file_run {
    struct sim *sim;
    struct file_flow *flow;
    instant started;
    bool has_op;
    struct file_read *read; /* if the flow is one */
    struct writer content;  /* what it has read */
};

static struct file_flow file_base(struct sim *sim)
{
    return (struct file_flow){.config.chunk_size = CHUNK_SIZE,
                              .bucket = slice_text(UPKEEP_STRONG),
                              .path = slice_text("file"),
                              .wall_ms = upkeep_wall_ms(sim)};
}

static void file_resume(void *context, const struct result *result)
{
    struct file_run *run = context;

    if (run->read)
        run->read->output = SLICE_NONE;
    run->has_op = flow_resume(&run->flow->flow, result, run->sim->now - run->started);
    if (run->read)
        write_slice(&run->content, run->read->output);
}

static void file_step(struct file_run *run)
{
    struct op op = run->flow->flow.op;
    enum status status = upkeep_call(upkeep_entry(run->sim), &op, file_resume, run);

    if (status != STATUS_OK)
        file_resume(run, &(struct result){.kind = op.kind, .status = status});
}

static struct file_run file_run_of(struct sim *sim, struct file_flow *flow)
{
    return (struct file_run){.sim = sim, .flow = flow, .started = sim->now, .has_op = true};
}

static void file_finish(struct file_run *run)
{
    while (run->has_op && !run->sim->failure[0])
        file_step(run);
}

/* Writes the content, or deletes the file if that is empty. Returns whether it has succeeded. */
static bool file_try_change(struct sim *sim, struct slice content)
{
    struct upkeep *upkeep = sim->state;
    struct file_write write = {.base = file_base(sim)};
    struct file_run run = file_run_of(sim, &write.base);
    size_t fed = 0;

    file_id_make(write.id, write.base.wall_ms, &upkeep->rng);
    if (content.size > 0)
        file_write_start(&write);
    else
        file_delete(&write);
    while ((run.has_op || write.wants_content) && !sim->failure[0]) {
        run.has_op = true;
        if (!write.wants_content)
            file_step(&run);
        else if (fed < content.size)
            fed += file_write_feed(&write, slice_of(content.data + fed, content.size - fed));
        else
            file_write_end(&write);
    }
    file_write_close(&write);
    return write.base.outcome == FILE_OK || write.base.outcome == FILE_MISSING;
}

static void file_change(struct sim *sim, struct upkeep_file *file, struct slice content)
{
    for (unsigned i = 0; i < ATTEMPTS && !sim->failure[0]; i++) {
        if (file_try_change(sim, content))
            return;
        file->is_uncertain = true;
        upkeep_wait(sim, INSTANT_S(1));
    }
    sim_fail(sim, "U2: a file cannot be changed in a healthy cluster");
}

void upkeep_file_write(struct sim *sim, struct upkeep_file *file)
{
    uint8_t content[FILE_SIZE];

    memset(content, ++file->version, sizeof content);
    file_change(sim, file, slice_of(content, sizeof content));
}

void upkeep_file_delete(struct sim *sim, struct upkeep_file *file)
{
    file_change(sim, file, SLICE_NONE);
}

void upkeep_file_require(struct sim *sim, const struct upkeep_file *file, uint8_t oldest)
{
    enum file_outcome outcome = FILE_FAILED;
    uint8_t content[FILE_SIZE] = {0};

    for (unsigned i = 0; i < ATTEMPTS && outcome == FILE_FAILED; i++) {
        struct file_read read = {.base = file_base(sim)};
        struct file_run run = file_run_of(sim, &read.base);

        upkeep_wait(sim, INSTANT_S(i));
        run.read = &read;
        run.content = writer_over(content, sizeof content);
        file_read_start(&read);
        file_finish(&run);
        outcome = read.base.outcome;
        file_read_close(&read);
    }
    if (outcome == FILE_MISSING && file->is_uncertain)
        return;
    if (outcome != FILE_OK || memcmp(content, content + 1, FILE_SIZE - 1) != 0 ||
        content[0] > file->version || content[0] < (file->is_uncertain ? 1 : oldest))
        sim_fail(sim, "U5: after a restore, reading a file has the outcome %d and version %u",
                 (int)outcome, content[0]);
}

/* Returns how many records were due. */
static uint32_t file_collect(struct sim *sim, struct slice only_bucket)
{
    struct file_collect collect = {.base = file_base(sim), .only_bucket = only_bucket};
    struct file_run run = file_run_of(sim, &collect.base);

    collect.base.config.grace_ms = 1;
    file_collect_start(&collect);
    file_finish(&run);
    file_collect_close(&collect);
    return collect.found + (collect.base.outcome != FILE_OK);
}

void upkeep_file_collect(struct sim *sim)
{
    (void)file_collect(sim, SLICE_NONE);
}

void upkeep_file_discard(struct sim *sim, struct upkeep_file *file)
{
    upkeep_file_delete(sim, file);
    for (unsigned i = 0; i < ATTEMPTS && file_collect(sim, slice_text(UPKEEP_STRONG)) > 0; i++)
        upkeep_wait(sim, INSTANT_S(1));
}
