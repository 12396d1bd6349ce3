/* sim_edge_erase.c: an HTTP client that writes keys, deletes their prefix as a job, and writes
 * again while the job runs. Each round has its own prefix, alternately in a strong and an eventual
 * namespace. A round is abandoned if one of its writes fails.
 *
 *   F29 a job deletes no write that began after its reply, and a finished job has deleted every
 *       write that was acknowledged before its request */
#include "sim_edge.h"

#define ERASE_POLLS_MAX 100u

enum erase_check { ERASE_WRITE, ERASE_START, ERASE_POLL, ERASE_PRESENT, ERASE_ABSENT, ERASE_COUNT };

/* The requests of a round. The path of each is `route`, the round's prefix, and `rest`. */
static const struct erase_step {
    const char *route, *rest;
    enum erase_check check;
} ERASE_STEPS[] = {{"PUT /v1/kv", "old", ERASE_WRITE},
                   {"PUT /v1/kv", "replaced", ERASE_WRITE},
                   {"POST /v1/crdt", "hits?add=100", ERASE_WRITE},
                   {NULL, NULL, ERASE_START},
                   {"PUT /v1/kv", "replaced", ERASE_WRITE},
                   {"POST /v1/crdt", "hits?add=1", ERASE_WRITE},
                   {"PUT /v1/kv", "created", ERASE_WRITE},
                   {NULL, NULL, ERASE_POLL},
                   {"GET /v1/kv", "replaced", ERASE_PRESENT},
                   {"GET /v1/kv", "created", ERASE_PRESENT},
                   {"GET /v1/kv", "old", ERASE_ABSENT},
                   {"GET /v1/crdt", "hits", ERASE_COUNT}};

struct erase_state {
    uint32_t round, step, polls;
    char job[64], prefix[32]; /* the id of the job, and its namespace and prefix */
    bool is_done;             /* the job has finished */
};

/* Returns whether the client should ask for the state of the job again. */
static bool erase_polled(struct erase_state *state, const json_t *job)
{
    const char *now = front_text(json_object_get(job, "state"));

    if (strcmp(front_text(json_object_get(job, "prefix")), state->prefix) != 0)
        return false; /* its peer has restarted */
    state->is_done = strcmp(now, "done") == 0;
    return strcmp(now, "running") == 0 && state->polls++ < ERASE_POLLS_MAX;
}

static void erase_check_read(struct front_client *client, const struct erase_step *step,
                             const struct front_reply *reply)
{
    const struct erase_state *state = client->state;
    bool is_old = step->check == ERASE_COUNT
                      ? front_number(json_object_get(reply->value, "value")) >= 100
                      : step->check == ERASE_ABSENT && reply->status != 404;

    if (step->check != ERASE_ABSENT && reply->status == 404)
        sim_fail(client->front->sim, "F29: the job has deleted a later write of %s%s",
                 state->prefix, step->rest);
    if (is_old && state->is_done)
        sim_fail(client->front->sim, "F29: the job has left an earlier write of %s%s",
                 state->prefix, step->rest);
}

static void erase_on_reply(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    struct erase_state *state = client->state;
    const struct erase_step *step = &ERASE_STEPS[state->step];
    bool is_failed = step->check < ERASE_POLL && reply->status / 100 != 2;

    (void)tag;
    if (step->check == ERASE_START)
        snprintf(state->job, sizeof state->job, "%s",
                 front_text(json_object_get(reply->value, "id")));
    if (step->check == ERASE_POLL && erase_polled(state, reply->value))
        return;
    if (step->check > ERASE_POLL && reply->outcome == FRONT_DONE)
        erase_check_read(client, step, reply);
    client->successes += step->check == ERASE_COUNT && state->is_done;
    if (is_failed || ++state->step == FRONT_COUNT(ERASE_STEPS))
        *state = (struct erase_state){.round = state->round + 1};
}

static void erase_next(struct front_client *client)
{
    struct erase_state *state = client->state;
    const struct erase_step *step = &ERASE_STEPS[state->step];
    const struct front_request request = FRONT_ON(erase_on_reply, 0);
    const char *ns = state->round % 2 ? "jobs" : FRONT_NS;

    snprintf(state->prefix, sizeof state->prefix, "%s/e%u-", ns, state->round);
    if (step->check == ERASE_START)
        front_http(client, request, "", "DELETE /v1/kv/%s?confirm=%s&prefix=e%u-", ns, ns,
                   state->round);
    else if (step->check == ERASE_POLL)
        front_http(client, request, "", "GET /v1/jobs/%s", state->job);
    else
        front_http(client, request, "", "%s/%s%s", step->route, state->prefix, step->rest);
}

const struct front_workload FRONT_ERASE = {"erase", FRONT_HTTP, sizeof(struct erase_state),
                                           erase_next, NULL};
