/* node_jobs.c: long work that people watch: what a move still has to carry, and how fast. Every
 * peer knows its own part; whoever is asked asks all others and shows what came within a second. */
#include "node_admin_impl.h"
#include "rebalance/node_move.h"
#include "restore/node_rollback.h"
#include "collections/node_collections.h"

#define JOB_SIZE 50u              /* bytes of one job in JOBS */
#define JOBS_WAIT_US INSTANT_S(1) /* for the answers of others */

static void job_write(const struct node *node, const struct result_job *job, struct writer *out)
{
    write_u8(out, (uint8_t)job->kind);
    write_u8(out, (uint8_t)job->state);
    write_u64(out, node_move_job_peer(node, job->kind));
    write_u64(out, job->done);
    write_u64(out, job->total);
    write_u64(out, job->rate);
    write_u32(out, job->parts_done);
    write_u32(out, job->parts_total);
    write_u32(out, job->since_s);
    write_u32(out, job->skipped);
}

/* Cancels this peer's change of a replication factor, and reports that job one last time. */
static void jobs_cancel_resize(struct node *node, struct writer *out)
{
    struct result_job job = {.kind = JOB_REPLICAS};

    node_jobs_watch(node);
    if (!node_move_job(node, &job))
        return;
    node_resize_cancel(node);
    job.state = JOB_CANCELLED;
    job_write(node, &job, out);
}

/* Carries out an order. A pause is not stored, so a restart continues the moves. */
static void jobs_obey(struct node *node, const struct message_jobs *told)
{
    if (told->ends)
        node_erase_cancel(node);
    switch ((enum job_order)told->order) {
    case JOB_DELETION_PAUSES:
    case JOB_DELETION_RUNS:
        node_erase_pause(node, told->order == JOB_DELETION_PAUSES);
        break;
    case JOB_MOVES_PAUSE:
    case JOB_MOVES_RUN:
        node_moves_pause(node, told->order == JOB_MOVES_PAUSE && node_jobs_can_pause(node));
        node_wake(node, SUBSYSTEM_ROUNDS, node->now); /* its pace changes */
        break;
    case JOB_NO_ORDER:
        break;
    }
}

/* Carries out the orders in `request`, and reports this peer's jobs in `reply`. */
static void jobs_serve(struct node *node, const struct message_jobs *request,
                       struct message_jobs *reply, struct writer *out)
{
    unsigned needed = request->needed_kind;

    if (needed == 0 || (needed <= JOB_KINDS && node->place &&
                        node_move_job_runs(node, (enum job_kind)(needed - 1))))
        jobs_obey(node, request);
    if (!node->place || node->phase != NODE_OPEN)
        return;
    if (request->cancels_resize)
        jobs_cancel_resize(node, out);
    if (request->cancels_rollback)
        node_rollback_cancel(node);
    reply->rollback = node_rollback_job_encode(node);
    node_jobs_watch(node);
    for (unsigned kind = 0; kind < JOB_KINDS; kind++) {
        struct result_job job = {.kind = (enum job_kind)kind};

        if (!(kind == JOB_DELETE ? node_erase_job : node_move_job)(node, &job))
            continue;
        job_write(node, &job, out);
        if (kind == JOB_DELETE)
            reply->about = job.about;
    }
    reply->jobs = writer_done(out);
}

/* --- all peers. A reply is kept as: size u16 | jobs | size u8 | about | rollback */

static void jobs_keep(struct node *node, struct node_task *task, uint64_t peer,
                      const struct message_jobs *reply)
{
    struct writer out =
        effects_writer(node->fx, 3 + reply->jobs.size + reply->about.size + reply->rollback.size);

    write_sized16(&out, reply->jobs);
    write_sized8(&out, reply->about);
    write_slice(&out, reply->rollback);
    node_broadcast_keep(task, peer, writer_done(&out));
}

/* Returns the peer that receives the op's order, or 0. Only its name counts, and not its id,
 * because the reply finds the job by that name and otherwise reports that there is none. */
static uint64_t jobs_target(struct node *node, const struct op *op)
{
    uint64_t id8 = op->jobs.peer.size > 0 ? node_peer_named(node, op->jobs.peer) : 0;
    struct label name = node_peer_name(node, id8);

    return slice_equal(op->jobs.peer, slice_of(name.text, name.size)) ? id8 : 0;
}

static struct message jobs_question(struct node *node, const struct op *op, uint64_t to)
{
    struct message ask = {.kind = MESSAGE_JOBS};

    if (to == jobs_target(node, op))
        ask.jobs = (struct message_jobs){.ends = op->jobs.cancels_deletion,
                                         .cancels_resize = op->jobs.cancels_resize,
                                         .cancels_rollback = op->jobs.cancels_rollback,
                                         .order = (uint8_t)op->jobs.order,
                                         .needed_kind = op->jobs.needed_kind};
    return ask;
}

static bool jobs_ask(struct node *node, struct node_task *task, uint64_t to, unsigned span,
                     const struct message *question)
{
    struct message ask = jobs_question(node, &task->op, to);

    (void)span, (void)question;
    return node_broadcast_send(node, task, to, &ask);
}

static void jobs_read(struct node *node, uint64_t peer, struct reader *all, struct result_job *jobs,
                      uint32_t *count)
{
    struct reader in = reader_over(read_slice(all, read_u16(all)));
    struct slice about = read_slice(all, read_u8(all));
    const struct swim_view *view = swim_find(node->swim, peer);

    if (node_rollback_job_decode(node, read_slice(all, reader_left(all)), &jobs[*count])) {
        jobs[*count].id = view ? view->id : *node_self(node);
        jobs[*count].name = jobs[*count].of = node_peer_name(node, peer);
        ++*count;
    }
    while (reader_left(&in) >= JOB_SIZE) {
        struct result_job *job = &jobs[(*count)++];
        unsigned kind = read_u8(&in), state = read_u8(&in);

        *job = (struct result_job){.kind = kind < JOB_ROLLBACK ? (enum job_kind)kind : JOB_REFILL,
                                   .state = (enum job_state)(state % JOB_STATES),
                                   .name = node_peer_name(node, peer)};
        job->id = view ? view->id : *node_self(node);
        job->of = node_peer_name(node, read_u64(&in));
        job->done = read_u64(&in);
        job->total = read_u64(&in);
        job->rate = read_u64(&in);
        job->parts_done = read_u32(&in);
        job->parts_total = read_u32(&in);
        job->since_s = read_u32(&in);
        job->skipped = read_u32(&in);
        if (job->kind == JOB_DELETE)
            job->about = about;
    }
}

/* Adds the progress of all peers that copy for a change of a replication factor to its job. */
static void jobs_total(struct result_job *job, const struct result_job *jobs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (jobs[i].kind != JOB_INHERIT || !label_equal(&jobs[i].of, &job->name))
            continue;
        job->done += jobs[i].done;
        job->total += jobs[i].total;
        job->rate += jobs[i].rate;
        job->parts_done += jobs[i].parts_done;
        job->parts_total += jobs[i].parts_total;
    }
}

/* Adds the changes of a replication factor that wait because their coordinator is down. */
static void jobs_add_stalled(struct node *node, struct result_job *jobs, uint32_t *count)
{
    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);
        struct label name = node_peer_name(node, id8);
        bool is_missing = record->resize.replicas > 0;

        for (uint32_t k = 0; is_missing && k < *count; k++)
            is_missing = jobs[k].kind != JOB_REPLICAS || !id_equal(&jobs[k].id, &record->id);
        if (is_missing)
            jobs[(*count)++] = (struct result_job){.kind = JOB_REPLICAS,
                                                   .state = JOB_WAITING,
                                                   .id = record->id,
                                                   .name = name,
                                                   .of = name};
    }
}

/* Adds the namespaces that are changing their placement. Every peer knows them. */
static void jobs_add_moves(struct node *node, struct result_job *jobs, uint32_t *count)
{
    uint64_t awaited = node_space_move_awaits(node);

    place_spaces_each (record, node->spaces) {
        uint64_t began_ms = crdt_stamp_ms(record->replicas_stamp);

        if (record->settings.is_moving)
            jobs[(*count)++] = (struct result_job){
                .kind = JOB_MOVE,
                .state = awaited ? JOB_WAITING : JOB_RUNNING,
                .id = *node_self(node),
                .name = node_peer_name(node, node->self),
                .of = node_peer_name(node, awaited ? awaited : node->self),
                .since_s =
                    node->wall_ms > began_ms ? (uint32_t)((node->wall_ms - began_ms) / 1000) : 0,
                .about = effects_copy(node->fx, slice_of(record->name, record->name_size))};
    }
}

/* Shows what came; who did not answer is counted. */
static void jobs_finish(struct node *node, struct node_task *task)
{
    struct result *result = node_reply_status(node, &task->op, task->ticket, STATUS_OK);
    struct reader all = node_broadcast_replies(node, task), in;
    size_t most = reader_left(&all) / JOB_SIZE + 1 + (node->place ? place_count(node->place) : 0) +
                  (node->spaces ? place_spaces_count(node->spaces) : 0);
    struct result_job *jobs = effects_alloc(node->fx, most * sizeof(*jobs));
    uint64_t peer;
    uint32_t reported;

    while (node_broadcast_next(&all, &peer, &in))
        jobs_read(node, peer, &in, jobs, &result->jobs.count);
    reported = result->jobs.count;
    jobs_add_stalled(node, jobs, &result->jobs.count);
    for (uint32_t i = reported; i < result->jobs.count; i++)
        if (id_prefix(&jobs[i].id) == jobs_target(node, &task->op))
            result->status = STATUS_UNREACHABLE; /* only the coordinator can cancel or pause it */
    for (uint32_t i = 0; i < result->jobs.count; i++)
        if (jobs[i].kind == JOB_REPLICAS)
            jobs_total(&jobs[i], jobs, result->jobs.count);
    jobs_add_moves(node, jobs, &result->jobs.count);
    result->jobs.items = jobs;
    result->is_one_cell = node_cell_view(node) > 0;
    result->silent_count = BROADCAST(task)->open + BROADCAST(task)->silent;
    node_task_end(node, task);
}

static const struct broadcast_kind jobs_broadcast = {
    .wait_us = JOBS_WAIT_US, .ask = jobs_ask, .finish = jobs_finish};

void node_jobs_begin(struct node *node, struct node_task *task)
{
    struct message ask = jobs_question(node, &task->op, node->self);
    struct writer out = effects_writer(node->fx, JOB_KINDS * JOB_SIZE);
    struct message_jobs own = {0};

    jobs_serve(node, &ask.jobs, &own, &out);
    jobs_keep(node, task, node->self, &own);
    node_broadcast_start(node, task, &jobs_broadcast, (struct broadcast_scope){0}, NULL);
}

void node_jobs_message(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message *message)
{
    struct node_task *task = node_broadcast_find(node, &jobs_broadcast, frame->request);
    struct writer out = writer_local(JOB_KINDS * JOB_SIZE);
    struct message reply = {.kind = MESSAGE_JOBS, .jobs = {.is_reply = 1}};

    if (!message->jobs.is_reply) {
        jobs_serve(node, &message->jobs, &reply.jobs, &out);
        node_send_reply(node, peer, frame->request, &reply);
    } else if (task) {
        jobs_keep(node, task, peer, &message->jobs);
        node_broadcast_member_replied(node, task);
    }
}
