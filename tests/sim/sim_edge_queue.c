/* sim_edge_queue.c: Redis clients that use two lists as job queues do. Producers push to `waiting`;
 * workers move jobs to `active` and pop them, with plain and blocking commands and with scripts.
 *
 *   F4  no job is lost, duplicated or invented
 *
 * A pop with an unknown outcome may have taken a job, so each one excuses one missing job. */
#include "sim_edge.h"

/* Counts its calls, and pushes two jobs. */
#define QUEUE_ADD "redis.call('INCR',KEYS[2])return\tredis.call('LPUSH',KEYS[1],ARGV[1],ARGV[2])"
/* Touches the lists only if the count of the script above is even. */
#define QUEUE_MAYBE                                                                                \
    "local\tn=tonumber(redis.call('GET',KEYS[3])or\t0)redis.call('INCR',KEYS[4])"                  \
    "if\tn%%2==0\tthen\treturn\tredis.call('RPOPLPUSH',KEYS[1],KEYS[2])end"
/* Pops from a list that it has not declared if the declared one is empty. */
#define QUEUE_TAKE "return\tredis.call('RPOP',KEYS[1])or\tredis.call('RPOP','waiting')"

struct queue_job {
    enum front_outcome pushed;
    bool is_moved; /* a client has received it from a move to `active` */
    bool is_found; /* a client has popped it, or it is in a list at the end */
};

struct queue_state {
    struct queue_job jobs[FRONT_IDS_MAX]; /* by id, from 1 */
    uint32_t count;
    uint32_t unknown_pops;
    uint32_t pairs[FRONT_IDS_MAX / 2], pair_count; /* the first job of each call of QUEUE_ADD */
};

/* Adds a space and a new job to the text; returns its id. */
static uint32_t queue_new_job(struct front_client *client, char *text)
{
    struct queue_state *queue = client->state;
    uint32_t padding = client->front->padding;

    ensure(queue->count + 1 < FRONT_IDS_MAX);
    front_add(text, " %u%*s", ++queue->count, (int)padding, "");
    memset(text + strlen(text) - padding, '_', padding);
    return queue->count;
}

/* Returns the job that a reply names, or NULL after failing the run. */
static struct queue_job *queue_job_of(struct front_client *client, const json_t *value)
{
    struct queue_state *queue = client->state;
    int64_t id = front_number(value);

    if (id >= 1 && id <= queue->count)
        return &queue->jobs[id];
    sim_fail(client->front->sim, "F4: client-%u got the job '%.20s', which was never pushed",
             client->index, front_text(value));
    return NULL;
}

static void queue_found(struct front_client *client, const json_t *value)
{
    struct queue_job *job = queue_job_of(client, value);

    if (job && job->is_found)
        sim_fail(client->front->sim, "F4: job %lld is duplicated", (long long)front_number(value));
    if (job)
        job->is_found = true;
}

/* --- replies */

static void queue_on_push(struct front_client *client, uint32_t id, const struct front_reply *reply)
{
    ((struct queue_state *)client->state)->jobs[id].pushed = reply->outcome;
    client->successes += reply->outcome == FRONT_DONE;
}

static void queue_on_pair(struct front_client *client, uint32_t id, const struct front_reply *reply)
{
    queue_on_push(client, id, reply);
    queue_on_push(client, id + 1, reply);
}

static void queue_on_move(struct front_client *client, uint32_t tag,
                          const struct front_reply *reply)
{
    struct queue_job *job;

    (void)tag;
    if (reply->outcome != FRONT_DONE || json_is_null(reply->value) ||
        !(job = queue_job_of(client, reply->value)))
        return;
    if (job->is_moved)
        sim_fail(client->front->sim, "F4: job %lld was delivered twice",
                 (long long)front_number(reply->value));
    job->is_moved = true;
}

/* The job is the reply itself, or the last element of the reply to BRPOP or EXEC. */
static void queue_on_pop(struct front_client *client, uint32_t tag, const struct front_reply *reply)
{
    size_t size = json_array_size(reply->value);
    const json_t *value = size ? json_array_get(reply->value, size - 1) : reply->value;

    (void)tag;
    if (reply->outcome == FRONT_UNKNOWN)
        ((struct queue_state *)client->state)->unknown_pops++;
    else if (reply->outcome == FRONT_DONE && !json_is_null(value))
        queue_found(client, value);
}

/* --- requests */

static void queue_produce(struct front_client *client)
{
    struct queue_state *queue = client->state;
    char jobs[FRONT_TEXT_SIZE] = "";
    uint32_t id = queue_new_job(client, jobs);

    if (front_pick(client, 5) == 0) {
        front_resp(client, FRONT_ON(queue_on_push, id), "LPUSH waiting%s", jobs);
        return;
    }
    (void)queue_new_job(client, jobs);
    queue->pairs[queue->pair_count++] = id;
    front_resp(client, FRONT_ON(queue_on_pair, id), "EVAL " QUEUE_ADD " 2 waiting added%s", jobs);
}

static void queue_move(struct front_client *client)
{
    struct front_request request = FRONT_ON(queue_on_move, 0);

    if (client->rank % 2 == 0)
        front_resp(client, request, "EVAL " QUEUE_MAYBE " 4 waiting active added polls");
    else if (front_pick(client, 3) != 0)
        front_resp(client, request, "RPOPLPUSH waiting active");
    else
        front_resp(client, request, "BLMOVE waiting active RIGHT LEFT 0.3");
}

static void queue_pop(struct front_client *client)
{
    struct front_request request = FRONT_ON(queue_on_pop, 0);
    uint32_t how = front_pick(client, 5);

    if (how == 0) {
        front_resp(client, request, "RPOP active");
    } else if (how == 1) {
        front_resp(client, request, "BRPOP active 0.3");
    } else if (how == 2) {
        front_resp(client, request, "BRPOP active waiting 0.3");
    } else if (how == 3) {
        front_resp(client, request, "EVAL " QUEUE_TAKE " 1 active");
    } else {
        front_resp(client, FRONT_IGNORE, "MULTI");
        front_resp(client, FRONT_IGNORE, "INCR polls");
        front_resp(client, FRONT_IGNORE, "RPOP active");
        front_resp(client, request, "EXEC");
    }
}

static void queue_next(struct front_client *client)
{
    static void (*const roles[])(struct front_client *) = {queue_produce, queue_move,    queue_move,
                                                           queue_pop,     queue_produce, queue_move,
                                                           queue_move,    queue_pop};
    struct prng *rng = &client->front->rng;

    for (uint64_t depth = prng_chance(rng, 3, 4) ? 1 : prng_between(rng, 2, 4); depth > 0; depth--)
        roles[prng_chance(rng, 1, 16) ? prng_below(rng, 4) : client->rank % FRONT_COUNT(roles)](
            client);
}

/* --- the final state */

static void queue_ask_final(struct front_client *client, uint32_t tag)
{
    front_resp(client, FRONT_IGNORE, "MULTI");
    front_resp(client, FRONT_IGNORE, "LRANGE waiting 0 -1");
    front_resp(client, FRONT_IGNORE, "LRANGE active 0 -1");
    front_resp(client, FRONT_IGNORE, "GET added");
    front_resp(client, FRONT_ON(front_keep, tag), "EXEC");
}

/* The script's counter must match the pairs of jobs that it has pushed. */
static void queue_check_counter(struct front_client *client, int64_t added)
{
    const struct queue_state *queue = client->state;
    uint32_t certain = 0, possible = 0;

    for (uint32_t i = 0; i < queue->pair_count; i++) {
        const struct queue_job *job = &queue->jobs[queue->pairs[i]];

        certain += job->pushed == FRONT_DONE || job[0].is_found || job[1].is_found;
        possible += job->pushed != FRONT_REFUSED;
    }
    if (added < certain || added > possible)
        sim_fail(client->front->sim, "F4: the script counted %lld calls, but %u to %u took effect",
                 (long long)added, certain, possible);
}

static void queue_audit(struct front_client *client)
{
    const struct front_reply *reply = front_await(client, queue_ask_final, 0);
    const struct queue_state *queue = client->state;
    struct sim *sim = client->front->sim;
    uint32_t missing = 0, example = 0;

    if (!reply)
        return;
    for (size_t list = 0; list < 2; list++)
        for (size_t i = 0; i < json_array_size(json_array_get(reply->value, list)); i++)
            queue_found(client, json_array_get(json_array_get(reply->value, list), i));
    for (uint32_t id = 1; id <= queue->count; id++) {
        const struct queue_job *job = &queue->jobs[id];

        if (job->pushed == FRONT_REFUSED && (job->is_found || job->is_moved))
            sim_fail(sim, "F4: job %u exists although its push was refused", id);
        if ((job->pushed == FRONT_DONE || job->is_moved) && !job->is_found) {
            missing++;
            example = id;
        }
    }
    if (missing > queue->unknown_pops)
        sim_fail(sim, "F4: %u of %u jobs are lost, such as %u; %u pops had an unknown outcome",
                 missing, queue->count, example, queue->unknown_pops);
    queue_check_counter(client, front_number(json_array_get(reply->value, 2)));
}

const struct front_workload FRONT_QUEUE = {"queue", FRONT_RESP, sizeof(struct queue_state),
                                           queue_next, queue_audit};
