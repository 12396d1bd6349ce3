/* sim_all_operator.c: operators send random administrative and diagnostic requests in every
 * protocol (sim_all.h). None of them may change what the clients of other workloads see, so their
 * invariants judge the results. A request may be rejected, but must be answered (F8, F9). */
#include "sim_all.h"

/* These belong to other workloads. The operator changes the first few, which have default settings
 * apart from `conflict=strong`. The clients of the others need their history until the end. */
#define NAMESPACES_CHANGED 6u
static const char *const NAMESPACES[] = {"sim",           "docs",        "brief",
                                         "rows",          "counters",    ALL_TWINS_NS,
                                         "undo-eventual", "undo-strong", "bucket"};

/* In a request, $n stands for such a namespace, $p for a peer, $r for a number of replicas, and $d
 * for a digit. A space separates the body from the target. */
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
    "PUT /v1/s3/keys/key$d {}",
    "DELETE /v1/s3/keys/key$d",
    "POST /v1/cluster/invite {}",
    "DELETE /v1/jobs/delete-$p",
    "DELETE /v1/jobs/rollback-$p",
    "PUT /v1/members/$p/weight {\"weight\":1}",
    "DELETE /v1/members/$p",
    "POST /v1/backup?ns=$n",
    "POST /v1/backup?ns=$n&degraded=true",
    "POST /v1/sql {\"sql\":\"SELECT count(*), max(key) FROM $n\"}",
    "POST /v1/sql {\"sql\":\"SELECT key FROM " FRONT_NS " ORDER BY key LIMIT $d\"}",
    "POST /v1/crdt/scratch/sum?add=1\r\nIdempotency-Key:\t$d$d",
    "POST /v1/crdt/scratch/map {\"map\":{\"update\":{\"t$d\":{\"set\":{\"add\":[\"$d\"]}}}}}",
    "POST /v1/crdt/scratch/map {\"map\":{\"remove\":[\"t$d\"]}}",
    "POST /v1/txn/" ALL_TWINS_NS "/table {\"then\":[{\"put\":\"$d\",\"data\":\"1\"}]}",
    "POST /v1/txn/" ALL_TWINS_NS
    "\r\nIdempotency-Key:\t$d$d {\"then\":[{\"put\":\"x\",\"data\":\"1\"},"
    "{\"delete\":\"y\"}]}",
    "PUT /v1/services/job/j$d {\"port\":1,\"tags\":[\"t\"],\"checks\":[{\"ttl\":\"1$ds\"}]}",
    "PUT /v1/services/job/j$d/health?state=passing",
    "PUT /v1/services/job/j$d/load?load=$d0",
    "POST /v1/services/job/j$d/maintenance?reason=$d",
    "DELETE /v1/services/job/j$d",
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
    "/v1/mesh?since=$d",
    "/v1/audit?limit=1$d",
    "/v1/ring?ns=$n\r\nAccept:\tapplication/msgpack",
    "/v1/members\r\nAccept-Encoding:\tgzip",
    "/v1/jobs",
    "/v1/events",
    "/v1/ring?ns=$n",
    "/v1/ring/lookup?ns=$n&key=k$d&verify=true",
    "/v1/ring/preview?remove=$p",
    "/v1/ring/preview?add=$d",
    "/v1/overlay/lookup?ns=$n&key=k$d",
    "/v1/namespaces?sizes=true",
    "/v1/namespaces/$n",
    "/v1/kv/$n?delimiter=/&values=true&limit=1$d",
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
    "/v1/crdt/scratch/map",
    "/v1/crdt/scratch/set?limit=1$d",
    "/v1/txn/" ALL_TWINS_NS "/table",
    "/v1/redis/" ALL_TWINS_NS "/0:$d:0?do=%5B%5B%22TYPE%22%5D%5D",
    "/v1/kv/scratch/none?wait=1$d0ms",
    "/v1/locks/" FRONT_NS "/mutex",
    "/v1/files/bucket?delimiter=/",
    "/v1/debug/traces",
    "/metrics",
    "/readyz?verbose",
};
static const char *const CONSUL[] = {
    "PUT /v1/agent/service/register "
    "{\"Name\":\"c$d\",\"Tags\":[\"t\"],\"Check\":{\"TTL\":\"1$ds\"}}",
    "PUT /v1/agent/service/deregister/c$d",
    "PUT /v1/agent/check/warn/service:c$d",
    "PUT /v1/catalog/register "
    "{\"Node\":\"x$d\",\"Address\":\"x\",\"Service\":{\"Service\":\"c$d\"}}",
    "PUT /v1/catalog/deregister {\"Node\":\"x$d\"}",
    "PUT /v1/kv/scratch/$d/$d?flags=$d $d",
    "DELETE /v1/kv/scratch/$d?recurse",
    "GET /v1/kv/scratch/?keys&separator=/",
    "GET /v1/health/service/c$d?filter=%22t%22%20in%20Service.Tags",
    "GET /v1/health/service/c$d?index=99999999999999999&wait=1$d0ms",
    "GET /v1/health/state/any",
    "GET /v1/catalog/services",
    "GET /v1/catalog/node/$p",
    "GET /v1/agent/services",
    "GET /v1/agent/members",
    "GET /v1/session/list",
};
static const char *const ETCD[] = {
    "POST /v3/lease/grant {\"TTL\":1$d,\"ID\":1$d}",
    "POST /v3/lease/revoke {\"ID\":1$d}",
    "POST /v3/lease/timetolive {\"ID\":1$d,\"keys\":true}",
    "POST /v3/kv/put {\"key\":\"enp$d\",\"value\":\"MQ==\",\"lease\":1$d,\"prev_kv\":true}",
    "POST /v3/kv/range {\"key\":\"eg==\",\"range_end\":\"ew==\",\"limit\":$d}",
    "POST /v3/kv/deleterange {\"key\":\"enp$d\",\"range_end\":\"ew==\"}",
    "POST /v3/cluster/member/list {}",
    "POST /v3/maintenance/status {}",
};
/* These run in a database of their own, which has the default settings. */
static const char *const REDIS[] = {
    "CONFIG SET notify-keyspace-events KEA",
    "CONFIG GET *",
    "INFO everything",
    "CLIENT LIST",
    "ROLE",
    "PUBSUB CHANNELS",
    "SLOWLOG GET",
    "SET v$d $d PX 1$d00",
    "DEL v$d s$d",
    "SADD s$d $d $d",
    "SCARD s$d",
    "HSET h$d $d $d",
    "HGETALL h$d",
    "PFADD p $d$d",
    "SCAN 0 COUNT 1$d",
    "DBSIZE",
    "KEYS s*",
    "FLUSHDB",
    "CONFIG SET maxmemory 1$dgb",
};

static void operator_expand(struct front_client *client, const char *pattern, char *text)
{
    struct prng *rng = &client->front->rng;
    const struct sim *sim = client->front->sim;

    for (const char *at = pattern; *at; at++) {
        if (*at != '$')
            front_add(text, "%c", *at);
        else if (*++at == 'n')
            front_add(text, "%s", NAMESPACES[prng_below(rng, NAMESPACES_CHANGED)]);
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
    client->successes += reply->outcome == FRONT_DONE && reply->status < 300;
}

static void operator_send(struct front_client *client, const char *prefix,
                          const char *const *patterns, uint32_t count)
{
    struct front_request on = FRONT_ON(operator_on_reply, 0);
    char text[FRONT_TEXT_SIZE] = "", *body;

    front_add(text, "%s", prefix);
    operator_expand(client, patterns[prng_below(&client->front->rng, count)], text);
    if (client->workload->protocol == FRONT_RESP) {
        front_resp(client, FRONT_IGNORE, "SELECT spare");
        front_resp(client, on, "%s", text);
        return;
    }
    body = strchr(strchr(text, ' ') + 1, ' ');
    if (body)
        *body++ = 0;
    front_http(client, on, body ? body : "", "%s", text);
}

static void operator_next(struct front_client *client)
{
    enum front_protocol protocol = client->workload->protocol;

    if (protocol == FRONT_RESP)
        operator_send(client, "", REDIS, FRONT_COUNT(REDIS));
    else if (protocol == FRONT_CONSUL)
        operator_send(client, "", CONSUL, FRONT_COUNT(CONSUL));
    else if (protocol == FRONT_ETCD)
        operator_send(client, "", ETCD, FRONT_COUNT(ETCD));
    else if (client->rank > 0 || client->front->is_ending)
        operator_send(client, "GET ", REPORTS, FRONT_COUNT(REPORTS));
    else
        operator_send(client, "", COMMANDS, FRONT_COUNT(COMMANDS));
}

/* A bucket with Object Lock must keep its history. */
static void operator_on_ended(struct front_client *client, uint32_t index,
                              const struct front_reply *reply)
{
    front_keep(client, index, reply);
    if (client->front->sim->has_locked_bucket && reply->status == 409 &&
        strstr(reply->body, "Object Lock"))
        client->front->kept.outcome = FRONT_DONE;
}

static void operator_end_history(struct front_client *client, uint32_t index)
{
    front_http(client, FRONT_ON(operator_on_ended, 0), "{\"history\":\"off\"}",
               "PUT /v1/namespaces/%s", NAMESPACES[index]);
}

/* The final checks require that no retained version and no tombstone is left. */
static void operator_audit(struct front_client *client)
{
    for (uint32_t i = 0; i < FRONT_COUNT(NAMESPACES); i++)
        (void)front_await(client, operator_end_history, i);
}

const struct front_workload ALL_OPERATORS[ALL_OPERATOR_COUNT] = {
    {"operator", FRONT_HTTP, 1, operator_next, operator_audit},
    {"consul-operator", FRONT_CONSUL, 1, operator_next, NULL},
    {"etcd-operator", FRONT_ETCD, 1, operator_next, NULL},
    {"redis-operator", FRONT_RESP, 1, operator_next, NULL}};
