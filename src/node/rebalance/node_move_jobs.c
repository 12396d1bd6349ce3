/* node_move_jobs.c: the progress of this peer's part in moving partitions. A peer that pulls knows
 * which partitions it has and how many bytes came, and estimates the rest from that, because keys
 * spread evenly over partitions. One that gives knows what it holds. */
#include "node_move_impl.h"

struct node_jobs {
    struct {
        instant since; /* 0: it does not run */
        uint64_t from; /* what its counter was then */
        instant began; /* when it stopped waiting for its turn */
    } clocks[JOB_KINDS];
};

bool node_move_job_runs(struct node *node, enum job_kind kind)
{
    unsigned state = node_place_state(node);

    switch (kind) {
    case JOB_JOIN:
        return state == PLACE_JOINING;
    case JOB_LEAVE:
        return state == PLACE_LEAVING;
    case JOB_WEIGH:
        return state == PLACE_WEIGHING && node_resize_own(node).replicas == 0;
    case JOB_REPLICAS:
        return node_resize_own(node).replicas > 0;
    case JOB_INHERIT:
        return node->state.move->new_owner_of != 0 &&
               node->state.move->new_owner_of != node->self && node_new_owner_gains(node);
    case JOB_REFILL:
        return node->is_recovering;
    case JOB_HAND_OFF:
        for (unsigned i = 0; i < HANDOFF_OFFERS_MAX; i++)
            if (node->state.handoffs->items[i].is_active)
                return true;
        return false;
    case JOB_DELETE: /* these have clocks of their own */
    case JOB_ROLLBACK:
    case JOB_MOVE:
        return false;
    case JOB_KINDS:
        break;
    }
    ensure_unreachable();
}

/* The partitions from which the size of a job is estimated. */
struct job_sample {
    uint32_t lacking; /* their rows have to be copied, and not only compared */
    uint32_t pulled;  /* those of them that were pulled from at least one peer */
};

/* Counts the partitions of a job, and those that are done. */
static void job_count(struct node *node, enum place_state state, struct result_job *job,
                      struct job_sample *sample)
{
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        bool is_base, is_pulled;
        int rank;
        struct place_owners owners = place_owners(node->place, p);

        rank = place_owners_find(&owners, node->self);
        is_base = rank >= 0 && owners.peers[rank].is_base;
        if (rank < 0 || (state == PLACE_LEAVING && !is_base))
            continue;
        if (state == PLACE_GONE &&
            (node_resize_covers(node, p) ? !owners.peers[rank].is_target : is_base))
            continue;
        job->parts_total++;
        job->parts_done += node_move_is_whole(node, p, state);
        if (state == PLACE_GONE && is_base)
            continue;
        is_pulled = node_marks_count(&node->state.move->pulled[p]) > 0;
        /* Empty partitions are all done at once, and say nothing about the others. */
        if (is_pulled && sync_sum_get(node->sync, p).count == 0)
            continue;
        sample->lacking++;
        sample->pulled += is_pulled;
    }
}

/* Counts the rows we hold and others own, and their partitions. */
static uint64_t job_left(struct node *node, uint32_t *partitions)
{
    uint64_t sum = 0;

    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        uint32_t rows;

        if (!node_handoff_is_left(node, p))
            continue;
        (void)sync_fingerprint(node->sync, p, &rows);
        sum += rows;
        ++*partitions;
    }
    return sum;
}

static uint64_t job_row_size(const struct node *node)
{
    return node->keys ? node->bytes / node->keys : 0;
}

/* Returns the progress since the start of this process: rows of a handoff, otherwise bytes. */
static uint64_t job_counter(const struct node *node, enum job_kind kind)
{
    return kind == JOB_HAND_OFF ? node->state.handoffs->dropped : node_sync_taken(node);
}

static void job_measure(struct node *node, struct result_job *job)
{
    static const enum place_state states[] = {
        [JOB_JOIN] = PLACE_JOINING, [JOB_LEAVE] = PLACE_LEAVING, [JOB_WEIGH] = PLACE_GONE,
        [JOB_INHERIT] = PLACE_GONE, [JOB_REFILL] = PLACE_ACTIVE, [JOB_REPLICAS] = PLACE_GONE};
    struct job_sample sample = {0};

    job->done = job_counter(node, job->kind) - node->state.jobs->clocks[job->kind].from;
    if (job->kind == JOB_HAND_OFF) {
        job->done *= job_row_size(node);
        job->total = job->done + job_left(node, &job->parts_total) * job_row_size(node);
        return;
    }
    job_count(node, states[job->kind], job, &sample);
    if (job->kind == JOB_LEAVE) {
        job->total = node->bytes;
        job->done = job->parts_total ? node->bytes * job->parts_done / job->parts_total : 0;
    } else if (sample.pulled > 0) {
        job->total = job->done / sample.pulled * sample.lacking + job->done % sample.pulled;
    }
}

static enum job_state job_state_of(const struct node *node, enum job_kind kind)
{
    bool is_move =
        kind == JOB_JOIN || kind == JOB_LEAVE || kind == JOB_WEIGH || kind == JOB_REPLICAS;

    if (kind != JOB_LEAVE && kind != JOB_HAND_OFF && node_moves_are_paused(node))
        return JOB_PAUSED;
    return is_move && place_current(node->place) != node->self ? JOB_WAITING : JOB_RUNNING;
}

bool node_jobs_can_pause(struct node *node)
{
    for (unsigned kind = 0; node->place && kind < JOB_KINDS; kind++)
        if (kind != JOB_LEAVE && kind != JOB_HAND_OFF &&
            node_move_job_runs(node, (enum job_kind)kind))
            return true;
    return false;
}

void node_jobs_watch(struct node *node)
{
    for (unsigned kind = 0; kind < JOB_KINDS; kind++) {
        if (!node_move_job_runs(node, (enum job_kind)kind)) {
            if (node->state.jobs->clocks[kind].since != 0 && !node_jobs_can_pause(node))
                node_moves_pause(node, false); /* a pause ends with its job */
            node->state.jobs->clocks[kind].since = 0;
        } else if (node->state.jobs->clocks[kind].since == 0) {
            node->state.jobs->clocks[kind].since = node->state.jobs->clocks[kind].began = node->now;
            node->state.jobs->clocks[kind].from = job_counter(node, (enum job_kind)kind);
        } else if (job_state_of(node, (enum job_kind)kind) == JOB_WAITING &&
                   job_counter(node, (enum job_kind)kind) == node->state.jobs->clocks[kind].from) {
            node->state.jobs->clocks[kind].began = node->now;
        }
    }
}

bool node_move_job(struct node *node, struct result_job *job)
{
    uint64_t took = node->now - node->state.jobs->clocks[job->kind].began;

    if (node->state.jobs->clocks[job->kind].since == 0)
        return false;
    job_measure(node, job);
    job->state = job_state_of(node, job->kind);
    if (node->is_full && job->kind != JOB_LEAVE && job->kind != JOB_HAND_OFF) {
        job->state = job->state == JOB_RUNNING ? JOB_WAITING : job->state;
        job->done = job->total = 0; /* what it fetches is not stored */
    }
    job->rate = took >= 1000 ? job->done * 1000u / (took / 1000u) : 0;
    job->since_s = (uint32_t)((node->now - node->state.jobs->clocks[job->kind].since) / 1000000u);
    return true;
}

uint64_t node_move_job_peer(const struct node *node, enum job_kind kind)
{
    return kind == JOB_INHERIT ? node->state.move->new_owner_of : node->self;
}

const struct node_subsystem node_jobs_subsystem = {.state_size = sizeof(struct node_jobs),
                                                   .tick = node_jobs_watch};
