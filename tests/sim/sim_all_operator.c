/* sim_all_operator.c: an operator sends random administrative and diagnostic requests through HTTP
 * (sim_all.h). None of them may change what the clients of other workloads see, so their invariants
 * judge the results. A request may be rejected, but must be answered (F8, F9). */
#include "sim_all.h"
#include "sim_strong.h"

/* These belong to other workloads and have default settings, apart from `conflict=strong`. */
static const char *const NAMESPACES[] = {"sim", "docs", "brief", "rows", "counters", ALL_TWINS_NS};

/* In a request, $n stands for one of those, $p for a peer, $r for a number of replicas, and $d for
 * a digit. A space separates the body from the target. */
static const char *const COMMANDS[] = {
    "PUT /v1/namespaces/_default?force=true {\"replicas\":$r}",
    "PUT /v1/namespaces/$n?dry_run=true {\"replicas\":$r}",
    "PUT /v1/namespaces/$n {\"history\":\"1$ds\"}",
    "PUT /v1/namespaces/$n {\"history\":\"forever\",\"history_bytes\":5$d000}",
    "PUT /v1/namespaces/$n {\"history\":\"off\"}",
    "PUT /v1/namespaces/$n {\"quota_bytes\":1$d000000000}",
    "PUT /v1/namespaces/scratch {\"ttl\":\"1$ds\",\"conflict\":\"lww\"}",
    "DELETE /v1/namespaces/scratch",
    "PUT /v1/indexes/$n/v",
    "DELETE /v1/indexes/$n/v",
    "POST /v1/kv/scratch {\"v\":$d}",
    "POST /v1/crdt/scratch/set?add_member=$d",
    "POST /v1/crdt/scratch/sum?add=$d",
    "DELETE /v1/crdt/scratch/set",
    "DELETE /v1/kv/scratch?prefix=&confirm=scratch",
    "DELETE /v1/history/$n/nothing",
    "POST /v1/self/drain",
    "DELETE /v1/self/drain",
    "DELETE /v1/self/drain",
    "PUT /v1/routes/r$d {\"host\":\"h$d.example\",\"service\":\"web\"}",
    "DELETE /v1/routes/r$d",
    "PUT /v1/s3/keys/K$d {}",
    "DELETE /v1/s3/keys/K$d",
    "POST /v1/cluster/invite {}",
    "POST /v1/sql {\"sql\":\"SELECT count(*), max(key) FROM $n\"}",
    "POST /v1/sql?at=now {\"sql\":\"SELECT key FROM " FRONT_NS " ORDER BY key LIMIT $d\"}",
    "POST /v1/batch {\"ops\":[{\"op\":\"get\",\"ns\":\"$n\",\"key\":\"k$d\"}]}",
};
static const char *const REPORTS[] = {
    "/v1/cluster",
    "/v1/cluster/keys",
    "/v1/self",
    "/v1/members",
    "/v1/members/$p",
    "/v1/rtt",
    "/v1/mesh",
    "/v1/jobs",
    "/v1/events",
    "/v1/ring?ns=$n",
    "/v1/ring/lookup?ns=$n&key=k$d&verify=true",
    "/v1/ring/preview?remove=$p",
    "/v1/ring/preview?add=$d",
    "/v1/overlay/lookup?ns=$n&key=k$d",
    "/v1/namespaces?sizes=true",
    "/v1/namespaces/$n",
    "/v1/kv/$n?delimiter=/&values=true&limit=$d",
    "/v1/history/$n/k$d",
    "/v1/indexes",
    "/v1/services",
    "/v1/services/web",
    "/v1/services/web/load",
    "/v1/routes",
    "/v1/tokens",
    "/v1/s3/keys",
    "/v1/debug/hotkeys",
    "/v1/debug/conflicts",
    "/v1/debug/gossip",
    "/readyz?verbose",
};

static void operator_expand(struct front_client *client, const char *pattern, char *text)
{
    struct prng *rng = &client->front->rng;
    const struct sim *sim = client->front->sim;

    for (const char *at = pattern; *at; at++) {
        if (*at != '$')
            front_add(text, "%c", *at);
        else if (*++at == 'n')
            front_add(text, "%s", NAMESPACES[prng_below(rng, FRONT_COUNT(NAMESPACES))]);
        else if (*at == 'p')
            front_add(text, "peer-%u", (unsigned)prng_below(rng, sim->node_count));
        else if (*at == 'r')
            front_add(text, "%u", (unsigned)prng_between(rng, 3, 5));
        else
            front_add(text, "%u", (unsigned)prng_below(rng, 10));
    }
}

static void operator_on_reply(struct front_client *client, uint32_t tag,
                              const struct front_reply *reply)
{
    (void)tag;
    client->successes += reply->status / 100 == 2;
}

static void operator_next(struct front_client *client)
{
    struct front *front = client->front;
    struct front_request on = FRONT_ON(operator_on_reply, 0);
    char text[FRONT_TEXT_SIZE] = "", *body;

    if (client->rank > 0 || front->is_ending) {
        operator_expand(client, REPORTS[prng_below(&front->rng, FRONT_COUNT(REPORTS))], text);
        front_http(client, on, "", "GET %s", text);
        return;
    }
    operator_expand(client, COMMANDS[prng_below(&front->rng, FRONT_COUNT(COMMANDS))], text);
    body = strchr(strchr(text, ' ') + 1, ' ');
    if (body)
        *body++ = 0;
    front_http(client, on, body ? body : "", "%s", text);
}

static void operator_end_history(struct front_client *client, uint32_t index)
{
    static const char *const others[] = {"undo-eventual", "undo-strong", "bucket"};

    front_http(client, FRONT_ON(front_keep, 0), "{\"history\":\"off\"}", "PUT /v1/namespaces/%s",
               index < FRONT_COUNT(others) ? others[index]
                                           : NAMESPACES[index - FRONT_COUNT(others)]);
}

/* The final checks require that no retained version and no tombstone is left. */
static void operator_audit(struct front_client *client)
{
    for (uint32_t i = 0; i < 3 + FRONT_COUNT(NAMESPACES); i++)
        (void)front_await(client, operator_end_history, i);
}

const struct front_workload ALL_OPERATOR = {"operator", FRONT_HTTP, 1, operator_next,
                                            operator_audit};
