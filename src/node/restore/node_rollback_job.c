/* node_rollback_job.c: counts what a rollback has done, and reports it to clients and peers.
 *
 * In MESSAGE_JOBS, a job is: state u8 | status u8 | is_stopped u8 | seconds u32 | rate u64
 * | to_ms u64 | checked u64 | a u64 for each change | size u8 | about | the names of failed keys.
 */
#include "node_rollback_impl.h"

#define JOB_FIELDS_SIZE (32u + 8u * ROLLBACK_CHANGES)

void rollback_count(struct rollback_run *run, const struct rollback_key *key)
{
    enum rollback_change change = key->status == STATUS_OK ? key->change : ROLLBACK_FAILED;
    struct writer out;

    if (run->tally.status == STATUS_OK)
        run->tally.status = key->status;
    run->tally.checked++;
    if (change == ROLLBACK_CHANGES || run->tally.counts[change]++ >= ROLLBACK_NAMED_MAX)
        return;
    out = buffer_writer(&run->names, 3 + key->name.size);
    if (!out.data)
        return;
    write_u8(&out, (uint8_t)change);
    write_sized16(&out, key->name);
    run->names.size += out.size;
}

static uint64_t job_changed(const struct result_rollback *tally)
{
    return tally->counts[ROLLBACK_RESTORED] + tally->counts[ROLLBACK_OVERWRITTEN] +
           tally->counts[ROLLBACK_DELETED];
}

/* Returns namespace/prefix, cut between two characters if it is too long. */
static struct slice job_about(struct node *node, const struct op *op)
{
    struct writer out = effects_writer(node->fx, JOB_ABOUT_MAX);
    struct slice prefix = op_key_prefix(op);
    size_t size = JOB_ABOUT_MAX - op->ns.size - 1;

    while (size < prefix.size && size > 0 && (prefix.data[size] & 0xc0) == 0x80)
        size--;
    write_slice(&out, op->ns);
    write_u8(&out, '/');
    write_bytes(&out, prefix.data, size < prefix.size ? size : prefix.size);
    return writer_done(&out);
}

static struct result_job *job_of_run(struct node *node, const struct rollback_run *run)
{
    struct result_job *job = effects_alloc(node->fx, sizeof(*job));
    struct result_rollback *tally = effects_alloc(node->fx, sizeof(*tally));
    uint64_t took_ms = ((run->state == JOB_RUNNING ? node->now : run->ended) - run->began) / 1000u;

    *tally = run->tally;
    tally->names = effects_copy(node->fx, buffer_slice(&run->names));
    *job = (struct result_job){.kind = JOB_ROLLBACK,
                               .state = run->state,
                               .name = node->config.name,
                               .of = node->config.name,
                               .done = job_changed(tally),
                               .rate = took_ms > 0 ? job_changed(tally) * 1000u / took_ms : 0,
                               .since_s = (uint32_t)(took_ms / 1000u),
                               .about = job_about(node, &run->op),
                               .rollback = tally};
    return job;
}

void rollback_reply(struct node *node, const struct rollback_run *run, ticket asker)
{
    struct node_outcome outcome = {.status = run->state == JOB_FAILED      ? run->tally.status
                                             : run->state == JOB_CANCELLED ? STATUS_CLOSED
                                                                           : STATUS_OK};
    struct result *result;

    /* A dry run reports the keys that it cannot read in its counts. */
    if (run->op.rollback.is_dry_run && run->op.key.size == 0 && !run->tally.is_stopped)
        outcome.status = STATUS_OK;
    result = node_reply_client(node, &run->op, asker, &outcome);
    result->jobs.items = job_of_run(node, run);
    result->jobs.count = 1;
}

struct slice node_rollback_job_encode(struct node *node)
{
    const struct rollback_run *run = node->state.rollbacks ? node->state.rollbacks->runs[0] : NULL;
    const struct result_job *job = run ? job_of_run(node, run) : NULL;
    struct writer out;

    if (!job)
        return SLICE_NONE;
    out = effects_writer(node->fx, JOB_FIELDS_SIZE + job->about.size + run->names.size);
    write_u8(&out, (uint8_t)job->state);
    write_u8(&out, (uint8_t)run->tally.status);
    write_u8(&out, run->tally.is_stopped);
    write_u32(&out, job->since_s);
    write_u64(&out, job->rate);
    write_u64(&out, run->tally.to_ms);
    write_u64(&out, run->tally.checked);
    for (unsigned i = 0; i < ROLLBACK_CHANGES; i++)
        write_u64(&out, run->tally.counts[i]);
    write_sized8(&out, job->about);
    for (struct reader in = reader_over(job->rollback->names); reader_left(&in) > 0;) {
        size_t start = in.at;
        bool is_failed = read_u8(&in) == ROLLBACK_FAILED;

        (void)read_slice(&in, read_u16(&in));
        if (is_failed)
            write_bytes(&out, in.data + start, in.at - start);
    }
    return writer_done(&out);
}

bool node_rollback_job_decode(struct node *node, struct slice bytes, struct result_job *job)
{
    struct reader in = reader_over(bytes);
    struct result_rollback *tally;

    if (bytes.size < JOB_FIELDS_SIZE)
        return false;
    tally = effects_alloc(node->fx, sizeof(*tally));
    *job = (struct result_job){.kind = JOB_ROLLBACK, .rollback = tally};
    job->state = (enum job_state)(read_u8(&in) % JOB_STATES);
    tally->status = (enum status)read_u8(&in);
    tally->is_stopped = read_u8(&in) != 0;
    job->since_s = read_u32(&in);
    job->rate = read_u64(&in);
    tally->to_ms = read_u64(&in);
    tally->checked = read_u64(&in);
    for (unsigned i = 0; i < ROLLBACK_CHANGES; i++)
        tally->counts[i] = read_u64(&in);
    job->done = job_changed(tally);
    job->about = read_slice(&in, read_u8(&in));
    tally->names = read_slice(&in, reader_left(&in));
    return !in.is_bad;
}
