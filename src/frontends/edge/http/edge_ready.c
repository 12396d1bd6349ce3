/* edge_ready.c: the checks of /readyz, which the HTTP API and the S3 API share. */
#include "certs.h"
#include "edge_http.h"

/* What must hold, in the order it is looked at; seeds that are silent are told and no more. */
struct ready_check {
    const char *name; /* for ?exclude= */
    bool is_required; /* otherwise it is only shown: the peer can still use other replicas */
    bool is_good;
    const char *good, *bad;
};
#define READY_CHECKS 7

/* A peer with the memory engine must recover before a rolling restart stops the next one. */
static void edge_ready_look(const struct result_cluster *c, const struct edge_config *config,
                            struct ready_check checks[READY_CHECKS])
{
    const struct ready_check all[READY_CHECKS] = {
        {"founding", true, c->is_founded && c->is_ready, "cluster formed",
         c->is_founded ? "still joining: the peer is ready once it has its share of the data, "
                         "after at least 30 s (mesh.profile=lan)"
                       : "the peer has not reached any other member of its cluster yet"},
        {"store", config->is_in_memory, !c->is_recovering, "store ok", "store is recovering"},
        {"draining", true, !c->is_draining, "not draining", "draining"},
        {"writable", false, !c->is_read_only, "store writable", "store read-only"},
        {"quorum", true, !c->partitions_unavailable,
         c->is_founded ? "quorum ok" : "quorum not checked yet",
         "quorum missing for some partitions"},
        {"seeds", false, !c->seeds_silent, "seeds ok", "degraded: seeds do not answer"},
        {"certificates", true, certs_is_ready(config->certs), NULL,
         "still reading the proxy's certificates"},
    };

    memcpy(checks, all, sizeof all);
}

/* Returns the first required check that fails and is not excluded, or NULL. */
static const struct ready_check *edge_ready_fails(struct slice excluded,
                                                  const struct ready_check checks[READY_CHECKS])
{
    for (unsigned i = 0; i < READY_CHECKS; i++)
        if (!checks[i].is_good && checks[i].is_required &&
            !slice_equal(excluded, slice_text(checks[i].name)))
            return &checks[i];
    return NULL;
}

bool edge_is_ready(const struct edge *edge, const struct result *result, struct slice excluded)
{
    struct ready_check checks[READY_CHECKS];

    edge_ready_look(result->view.cluster, &edge->config, checks);
    return !edge_ready_fails(excluded, checks) &&
           (result->status == STATUS_OK || excluded.size > 0);
}

static void edge_ready_refuse(struct edge_answer *answer, const struct result *result,
                              const struct ready_check *failed)
{
    struct edge_fault fault;

    edge_fault_of_result(&fault, result);
    if (edge_problem_row(fault.problem)->status != 503)
        fault.problem = PROBLEM_NOT_READY;
    if (failed)
        edge_fault_set(&fault, result->view.cluster->is_draining ? PROBLEM_DRAINING : fault.problem,
                       failed->bad, NULL);
    if (failed && strcmp(failed->name, "quorum") == 0)
        edge_fault_hint(&fault,
                        "this check can fail on all peers at once, so point load balancers at "
                        "/readyz?exclude=quorum",
                        NULL);
    edge_answer_fault(answer, &fault, NULL);
}

void edge_ready_reply(struct edge_answer *answer, const struct result *result)
{
    struct ready_check checks[READY_CHECKS];
    struct edge_scratch text;
    bool is_ready = edge_is_ready(answer->edge, result, answer->slot->filter);

    edge_ready_look(result->view.cluster, &answer->edge->config, checks);
    answer->is_expected = true;
    if (!is_ready && !answer->slot->is_verbose) {
        edge_ready_refuse(answer, result, edge_ready_fails(answer->slot->filter, checks));
        return;
    }
    (void)edge_scratch_open(&text, 512, 4096);
    for (unsigned i = 0; i < READY_CHECKS && answer->slot->is_verbose; i++) {
        if (slice_equal(answer->slot->filter, slice_text(checks[i].name)) ||
            (checks[i].is_good && !checks[i].good))
            continue;
        edge_put_texts(&text.out, checks[i].is_good ? "[+]" : "[-]",
                       checks[i].is_good ? checks[i].good : checks[i].bad, "\n", NULL);
    }
    edge_put_text(&text.out, !is_ready                            ? "not ready\n"
                             : result->view.cluster->seeds_silent ? "ok degraded\n"
                                                                  : "ok\n");
    edge_answer_scratch(answer, is_ready ? 200 : 503, "text/plain; charset=utf-8", &text);
}
