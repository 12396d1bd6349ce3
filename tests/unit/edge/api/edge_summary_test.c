/* edge_summary_test.c: the sentence and its warnings; /readyz. */
#include "edge_client.h"
#include "http/edge_state.h"

static struct client client;

static const char *ask(const char *line, const struct result *result)
{
    assert_true(client_ask(&client, line, ""));
    client_reply(&client, result);
    return client_take(&client);
}

TEST(test_a_backup_that_no_agent_takes_is_overdue)
{
    const uint64_t minute = 60000, due = 20000 * 1440 * minute + BACKUP_DAILY_AT_MS;
    struct result_cluster cluster = {.has_backup_plan = true,
                                     .backup_ms = due - 1439 * minute,
                                     .backup_attempt = slice_text("{\"state\":\"ok\"}"),
                                     .backup_attempt_ms = due - 1439 * minute};
    struct result result = {.kind = OP_CLUSTER, .view.cluster = &cluster};

    client_open(&client, NULL);
    edge_set_wall(client.edge, due + 9 * minute);
    assert_lacks(ask("GET /v1/cluster", &result), "backup-");
    edge_set_wall(client.edge, due + 11 * minute);
    assert_has(ask("GET /v1/cluster", &result), "backup-overdue");
    cluster.backup_attempt_ms = due;
    assert_lacks(ask("GET /v1/cluster", &result), "backup-");
    cluster.backup_attempt = slice_text("{\"state\":\"running\"}"); /* its agent has died */
    assert_has(ask("GET /v1/cluster", &result), "backup-overdue");
    edge_set_wall(client.edge, due + 730 * minute);
    assert_has(ask("GET /v1/cluster", &result), "backup-old");
    client_close(&client);
}

TEST(test_summary)
{
    struct result_cluster cluster = {
        .alive = 5, .active = 5, .replicas = 3, .is_founded = true, .is_ready = true};
    struct result result = {.kind = OP_CLUSTER, .view.cluster = &cluster};

    client_open(&client, NULL);
    assert_has(ask("GET /v1/cluster", &result), "\"health\":\"healthy\"");
    assert_has(ask("GET /v1/cluster", &result), "\"warnings\":[]");
    cluster.full_count = 2;
    cluster.full[0] = label_make(slice_text("peer-2"));
    cluster.full[1] = label_make(slice_text("peer-4"));
    assert_has(ask("GET /v1/cluster", &result), "some disks are full");
    assert_has(ask("GET /v1/cluster", &result), "\"text\":\"peer-2, peer-4: less disk is free");
    cluster.full_count = 0;
    cluster.is_split = true;
    assert_has(ask("GET /v1/cluster", &result), "\"health\":\"a second cluster");
    assert_has(ask("GET /v1/cluster", &result), "\"code\":\"two-clusters\"");
    cluster.is_split = false;
    cluster.alive = cluster.active = 2;
    cluster.dead = 1;
    cluster.key_id_seen = 0xbeef;
    assert_has(ask("GET /v1/cluster", &result), "\"code\":\"too-few-peers\"");
    assert_has(ask("GET /v1/cluster", &result), "`gossamer invite` here"); /* no ADDRESS admits */
    assert_has(ask("GET /v1/cluster", &result), "\"code\":\"members-dead\"");
    assert_has(ask("GET /v1/cluster", &result), "\"foreign\":\"000000000000beef\"");
    assert_has(ask("GET /v1/cluster", &result), "\"pending\":0,\"dropped\":0");
    cluster.hints = 12;
    cluster.hints_for = label_make(slice_text("peer-3"));
    cluster.unconfirmed_ms = 4500;
    cluster.are_hints_lost = true;
    cluster.siblings = 7;
    assert_has(ask("GET /v1/cluster", &result),
               "\"hints\":{\"pending\":12,\"dropped\":0,\"waiting_for\":\"peer-3\",\"lag_s\":4.5}");
    assert_has(ask("GET /v1/cluster", &result), "\"siblings\":7");
    assert_has(ask("GET /v1/cluster", &result), "\"code\":\"hints-dropped\"");
    cluster.away_count = 1;
    cluster.away[0] = label_make(slice_text("peer-4"));
    assert_has(ask("GET /v1/cluster", &result), "\"away\":[\"peer-4\"]");
    assert_has(ask("GET /v1/cluster", &result),
               "\"leases\":{\"tables\":0,\"ended\":0,\"ended_s\":null}");
    cluster.lease_tables = 3;
    cluster.leases_ended = 2;
    cluster.lease_ended_s = 12;
    assert_has(ask("GET /v1/cluster", &result),
               "\"leases\":{\"tables\":3,\"ended\":2,\"ended_s\":12}");
    cluster.copies = (struct result_copies){.full = 90, .fewer = 6, .single = 3, .none = 1};
    assert_has(ask("GET /v1/cluster", &result),
               "\"keys\":{\"total\":100,\"full\":90,\"fewer\":6,\"single\":3,\"none\":1,"
               "\"about\":false}");
    cluster.partitions_unavailable = 1;
    assert_has(ask("GET /v1/cluster", &result), "cannot reach their quorum");
    assert_lacks(ask("GET /v1/cluster", &result), "their keys and locks");
    cluster.has_strong = true;
    assert_has(ask("GET /v1/cluster", &result), "their keys and locks");
    cluster.outage = (struct result_outage){
        .unwritable = 1,
        .space_count = 1,
        .spaces = &(struct result_space_outage){slice_text("app"), 8, 0, 1, 0}};
    assert_has(ask("GET /v1/cluster", &result), "cannot reach their quorum for writes");
    assert_has(ask("GET /v1/cluster", &result),
               "\"outages\":[{\"namespace\":\"app\",\"partitions\":8,\"unreadable\":0,"
               "\"unwritable\":1,\"unrepairable\":0}]");
    cluster.outage.unrepairable = 1;
    assert_has(ask("GET /v1/cluster", &result), "strong reads can fail");
    assert_has(ask("GET /v1/cluster", &result), "\"code\":\"reserve-used-up\"");
    client_close(&client);
}

/* From the smaller side of a cut the others cannot be told from the dead: whoever is advised to
 * give them up splits the cluster. */
TEST(test_a_cut_is_told_as_one)
{
    struct result_cluster cluster = {.alive = 2,
                                     .dead = 3,
                                     .active = 5,
                                     .partitions_unavailable = 9,
                                     .replicas = 3,
                                     .is_founded = true};
    struct result result = {.kind = OP_CLUSTER, .view.cluster = &cluster};
    const char *reply;

    client_open(&client, NULL);
    reply = ask("GET /v1/cluster", &result);
    assert_has(reply, "most of its cluster: the network is partitioned");
    assert_has(reply, "\"code\":\"network-partition\",\"text\":\"this peer reaches 2 of the 5");
    assert_has(reply, "\"parted\":true");
    assert_lacks(reply, "gossamer forget");
    assert_lacks(reply, "add peers");
    cluster.alive = 3;
    cluster.dead = 2;
    reply = ask("GET /v1/cluster", &result);
    assert_has(reply, "\"parted\":false");
    assert_has(reply, "repair the network if they are running");
    assert_lacks(reply, "add peers");
    client_close(&client);
}

TEST(test_ready)
{
    struct result_cluster cluster = {.is_founded = true, .is_ready = true};
    struct result result = {.kind = OP_READY, .view.cluster = &cluster};
    const char *reply;

    client_open(&client, NULL);
    assert_has(ask("GET /readyz", &result), "\r\n\r\nok\n");
    assert_has(ask("GET /readyz?verbose=false", &result), "\r\n\r\nok\n");
    cluster.seeds_silent = 1;
    assert_has(ask("GET /readyz?verbose", &result),
               "[-]degraded: seeds do not answer\nok degraded\n");
    result.status = STATUS_NOT_READY;
    reply = ask("GET /readyz", &result);
    assert_has(reply, "HTTP/1.1 503 ");
    assert_has(reply, "/problems/not-ready");
    assert_has(reply, "Retry-After: 1");
    assert_has(ask("GET /readyz?verbose", &result), "not ready\n");
    cluster.is_ready = false;
    assert_has(ask("GET /readyz", &result), "\"detail\":\"still joining");
    reply = ask("GET /readyz?verbose", &result);
    assert_has(reply, "[-]still joining"); /* the reason has its line */
    cluster.is_ready = true;
    cluster.is_draining = true;
    reply = ask("GET /readyz", &result);
    assert_has(reply, "/problems/draining");
    assert_has(reply, "\"detail\":\"draining\"");
    reply = ask("GET /readyz?exclude=draining&verbose", &result);
    assert_has(reply, "HTTP/1.1 200 ");
    assert_lacks(reply, "draining");
    cluster.partitions_unavailable = 1;
    assert_has(ask("GET /readyz?exclude=draining", &result), "quorum missing");
    cluster.is_draining = false;
    cluster.is_recovering = cluster.is_read_only = true;
    result.status = STATUS_UNREACHABLE;
    assert_has(ask("GET /readyz", &result), "quorum missing");
    assert_has(ask("GET /readyz", &result), "/readyz?exclude=quorum");
    reply = ask("GET /readyz?exclude=quorum&verbose", &result);
    assert_has(reply, "HTTP/1.1 200 ");
    assert_has(reply, "[-]store is recovering");
    client.conn->edge->config.is_in_memory = true;
    assert_has(ask("GET /readyz?exclude=quorum", &result), "\"detail\":\"store is recovering\"");
    assert_false(client_ask(&client, "GET /readyz?exclude=all", ""));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    client_close(&client);
}

static bool is_strong;

static bool ordered(void *context, struct slice ns)
{
    (void)context;
    (void)ns;
    return is_strong;
}

TEST(test_consul_keys_that_are_not_strong_are_a_warning)
{
    struct result_cluster cluster = {.alive = 3, .active = 3, .replicas = 3, .is_founded = true};
    struct result result = {.kind = OP_CLUSTER, .view.cluster = &cluster};

    client_open(&client, NULL);
    client.edge->config.has_consul = true;
    client.edge->config.ordered = ordered;
    assert_has(ask("GET /v1/cluster", &result), "gossamer namespaces convert default consul-kv");
    is_strong = true;
    assert_has(ask("GET /v1/cluster", &result), "\"warnings\":[]");
    client_close(&client);
}

TEST(test_peers_without_weight_hold_no_replicas)
{
    struct result_cluster cluster = {
        .alive = 3, .active = 3, .weightless = 1, .replicas = 3, .is_founded = true};
    struct result result = {.kind = OP_CLUSTER, .view.cluster = &cluster};

    client_open(&client, NULL);
    assert_has(ask("GET /v1/cluster", &result), "have a weight above 0");
    client_close(&client);
}

TEST(test_a_clock_error_is_not_healthy)
{
    struct result_cluster cluster = {
        .alive = 3, .active = 3, .replicas = 3, .is_founded = true, .is_ready = true};
    struct result result = {.kind = OP_CLUSTER, .view.cluster = &cluster};

    client_open(&client, NULL);
    cluster.future_history = label_make(slice_text("app"));
    assert_has(ask("GET /v1/cluster", &result), "some history cannot be read");
    assert_has(ask("GET /v1/cluster", &result), "the history of app begins in the future");
    cluster.stamps_ahead_ms = 59000;
    assert_has(ask("GET /v1/cluster", &result), "\"health\":\"every key is served; after a clock");
    assert_has(ask("GET /v1/cluster", &result), "timestamps are 59 s ahead");
    cluster.moving_space = slice_text("jobs");
    cluster.move_awaits = label_make(slice_text("p2"));
    assert_has(ask("GET /v1/cluster", &result), "namespace jobs is unavailable while it moves");
    assert_has(ask("GET /v1/cluster", &result), "the move is waiting for p2");
    assert_has(ask("GET /v1/cluster", &result), "\"health\":\"a namespace is unavailable");
    cluster.lacks_time = true;
    assert_has(ask("GET /v1/cluster", &result), "\"health\":\"the clocks disagree");
    client_close(&client);
}

TEST(test_a_recovery_that_needs_a_dead_peer_names_the_way_out)
{
    struct result_cluster cluster = {.alive = 2,
                                     .dead = 1,
                                     .active = 3,
                                     .replicas = 3,
                                     .partitions_unavailable = 9,
                                     .outage = {.unreadable = 9, .recovering = 1},
                                     .is_recovering = true,
                                     .is_founded = true};
    struct result result = {.kind = OP_CLUSTER, .view.cluster = &cluster};
    const char *reply;

    client_open(&client, NULL);
    reply = ask("GET /v1/cluster", &result);
    assert_has(reply, "a recovering peer needs the data of a peer that is down");
    assert_has(reply, "`gossamer forget PEER` ends the wait");
    assert_null(strstr(reply, "wait; reads use"));
    client_close(&client);
}

TEST(test_a_cluster_is_not_healthy_if_another_cell_is_not)
{
    struct result_cluster cluster = {
        .alive = 5, .active = 5, .replicas = 3, .is_founded = true, .is_ready = true};
    struct result_cell cells[2] = {{.bits = 1, .alive = 5}, {.bits = 1, .alive = 5}};
    struct result result = {.kind = OP_CLUSTER,
                            .view = {.cluster = &cluster, .cells = cells, .cell_count = 2}};

    client_open(&client, NULL);
    assert_has(ask("GET /v1/cluster", &result), "\"health\":\"healthy\"");
    cells[1].dead = 1;
    assert_has(ask("GET /v1/cluster", &result), "\"health\":\"some peers of another cell are dead");
    cells[1] = (struct result_cell){.bits = 1, .is_silent = true};
    assert_has(ask("GET /v1/cluster", &result), "\"code\":\"cell-degraded\"");
    client_close(&client);
}
