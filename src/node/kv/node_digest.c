/* node_digest.c: OP_DIGEST. Hashing a chunk of an upload takes milliseconds, during which the event
 * loop could serve a hundred small requests. The state and the bytes are copied, so the client may
 * disconnect at any time. */
#include <stdlib.h>

#include "node_request.h"
#include "work.h"

struct digest_job {
    struct work work; /* first: the work is cast back to its job */
    struct list in_jobs;
    ticket asker;
    bool is_wanted, has_run;
    void (*update)(void *state, struct slice bytes);
    size_t state_size, size;
    alignas(max_align_t) uint8_t state[]; /* followed by the bytes */
};

struct node_digests {
    struct list jobs;
};

static void digest_run(struct work *work, const struct store *store)
{
    struct digest_job *job = (struct digest_job *)work;

    (void)store;
    job->update(job->state, slice_of(job->state + job->state_size, job->size));
    job->has_run = true;
}

void node_digest_begin(struct node *node, const struct op *op, ticket asker)
{
    struct digest_job *job = malloc(sizeof(*job) + op->digest.state.size + op->digest.bytes.size);

    if (!job) {
        (void)node_reply_status(node, op, asker, STATUS_MEMORY);
        return;
    }
    *job = (struct digest_job){.work.run = digest_run,
                               .asker = asker,
                               .is_wanted = true,
                               .update = op->digest.update,
                               .state_size = op->digest.state.size,
                               .size = op->digest.bytes.size};
    memcpy(job->state, op->digest.state.data, job->state_size);
    memcpy(job->state + job->state_size, op->digest.bytes.data, job->size);
    list_push_back(&node->state.digests->jobs, &job->in_jobs);
    effects_push(node->fx, EFFECT_WORK)->work = &job->work;
}

bool node_digest_worked(struct node *node, const struct work *work)
{
    struct digest_job *job = NULL;

    list_each (struct digest_job, open, &node->state.digests->jobs, in_jobs)
        job = &open->work == work ? open : job;
    if (!job)
        return false;
    if (job->is_wanted &&
        !job->has_run) /* the driver has stopped its threads, to reopen the store */
        digest_run(&job->work, NULL);
    if (job->is_wanted)
        node_reply_status(node, &(struct op){.kind = OP_DIGEST}, job->asker, STATUS_OK)->digest =
            effects_copy(node->fx, slice_of(job->state, job->state_size));
    list_remove(&job->in_jobs);
    free(job);
    return true;
}

static void digests_cancel(struct node *node, ticket asker)
{
    list_each (struct digest_job, job, &node->state.digests->jobs, in_jobs)
        job->is_wanted &= job->asker != asker;
}

static bool digests_open(struct node *node)
{
    list_init(&node->state.digests->jobs);
    return true;
}

static void digests_close(struct node *node)
{
    if (node->state.digests->jobs.next)
        list_drain (struct digest_job, job, &node->state.digests->jobs, in_jobs)
            free(job);
}

const struct node_subsystem node_digests_subsystem = {.state_size = sizeof(struct node_digests),
                                                      .open = digests_open,
                                                      .close = digests_close,
                                                      .cancel = digests_cancel};
