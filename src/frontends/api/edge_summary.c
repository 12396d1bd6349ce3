/* edge_summary.c: the cluster in one answer: a sentence, the numbers, and warnings that name the
 * next step. */
#include "edge_api_impl.h"

/* Peers that are to hold data. */
static uint32_t edge_summary_placed(const struct result_cluster *cluster)
{
    return cluster->joining + cluster->active + cluster->leaving + cluster->weighing;
}

/* Half of the peers or more are silent: dead, or beyond a cut of the network. Nobody can tell from
 * here, and who gives up those who live splits the cluster. */
static bool edge_summary_is_parted(const struct result_cluster *cluster)
{
    return cluster->active > 0 && 2 * cluster->alive <= edge_summary_placed(cluster);
}

/* The problems that the status shows of other cells. */
struct other_cells {
    bool is_silent, has_dead;
};

static struct other_cells edge_summary_other_cells(const struct result *result)
{
    struct other_cells others = {0};

    for (uint32_t i = 1; i < result->view.cell_count; i++) {
        others.is_silent |= result->view.cells[i].is_silent;
        others.has_dead |= result->view.cells[i].dead > 0;
    }
    return others;
}

static const char *edge_summary_health(const struct result_cluster *cluster,
                                       struct other_cells others)
{
    if (!cluster->is_founded)
        return "the peer has not reached any other member of its cluster yet";
    if (edge_summary_is_parted(cluster))
        return "this peer cannot reach most of its cluster: the network is partitioned, or those "
               "peers are down";
    if (cluster->outage.unrepairable && !cluster->outage.unreadable)
        return "some keys cannot reach their quorum for writes, and strong reads can fail";
    if (cluster->outage.unwritable && !cluster->outage.unreadable)
        return "some keys cannot reach their quorum for writes";
    if (cluster->partitions_unavailable && cluster->outage.recovering && cluster->dead)
        return "some keys cannot reach their quorum: a recovering peer needs the data of a peer "
               "that is down";
    if (cluster->partitions_unavailable)
        return "some keys cannot reach their quorum";
    if (cluster->lost_rows.size > 0)
        return "some keys may have been lost";
    if (cluster->is_split)
        return "a second cluster uses the same key and holds different data";
    if (cluster->is_read_only)
        return "this peer takes no writes";
    if (cluster->lacks_time)
        return "the clocks disagree, so requests that need the time fail";
    if (cluster->moving_space.size > 0)
        return cluster->move_awaits.size > 0
                   ? "a namespace is unavailable: its move waits for a peer that is down"
                   : "a namespace is unavailable until its keys have moved to their new placement";
    if (others.is_silent)
        return "another cell does not answer, so its keys may be unavailable";
    if (others.has_dead)
        return "some peers of another cell are dead, so its keys may be unavailable";
    if (cluster->suspect || cluster->dead)
        return cluster->other_release.size > 0
                   ? "every key is served; some peers run another release"
                   : "every key is served; some peers are missing";
    if (cluster->full_count)
        return "every key is served; some disks are full and accept no new values";
    if (cluster->outage.recovering)
        return "every key is served; some peers are recovering their data";
    if (cluster->partitions_under)
        return "every key is served; some partitions have too few owners";
    if (cluster->stamps_ahead_ms > 0)
        return "every key is served; after a clock error, new writes are dated in the future";
    if (cluster->future_history.size > 0)
        return "every key is served; after a clock error, some history cannot be read";
    if (cluster->partitions_moving || cluster->joining || cluster->leaving || cluster->forgotten)
        return "healthy; data is moving to its new owners";
    return "healthy";
}

static void edge_warn(json_t *warnings, bool is_true, const char *code, const char *text,
                      const char *next)
{
    if (is_true)
        edge_json_add(warnings, EDGE_JSON({"code", json_string(code)}, {"text", json_string(text)},
                                          {"next", json_string(next)}));
}

static void edge_warn_parted(json_t *warnings, const struct result_cluster *c)
{
    char text[ADDRESS_TEXT_MAX + 96], former[ADDRESS_TEXT_MAX];

    (void)snprintf(text, sizeof text, "this peer reaches %u of the %u peers of its cluster",
                   c->alive, edge_summary_placed(c));
    edge_warn(warnings, true, "network-partition", text,
              "check whether the other peers are running, and start them if not. If they are "
              "running, do not remove any peer: repair the network, or, if their addresses have "
              "changed, run `gossamer join ADDRESS` here with the new address of one of them");
    if (c->former_address.family == 0)
        return;
    (void)snprintf(text, sizeof text,
                   "the other peers cannot find this one, because it no longer answers at %s",
                   address_format(&c->former_address, former));
    edge_warn(warnings, true, "address-changed", text,
              "correct mesh.advertise if it has that address. If the other peers have new "
              "addresses too, the cluster cannot recover until you run `gossamer join ADDRESS`");
}

/* Names the peer whose wall clock is wrong, and how far. */
static void edge_warn_clock(json_t *warnings, const struct result_cluster *c)
{
    int64_t ahead = c->clock_ahead_ms;
    char text[NAME_SIZE_MAX + 128];

    (void)snprintf(text, sizeof(text), "the clock of %.*s is %lld s %s that of %s",
                   (int)c->clock_of.size, c->clock_of.text,
                   (long long)(ahead < 0 ? -ahead : ahead) / 1000,
                   ahead < 0 ? "behind" : "ahead of",
                   c->lacks_time ? "another peer, and either may be wrong" : "most peers");
    edge_warn(warnings, c->clock_of.size > 0, "clock-wrong", text,
              "correct the clock, for example with NTP; until then all peers use the time on which "
              "a majority agrees, and without one, requests that need the time can fail");
}

static void edge_warn_future(json_t *warnings, const struct result_cluster *c)
{
    char text[NAME_SIZE_MAX + 128];

    (void)snprintf(
        text, sizeof(text),
        "timestamps are %llu s ahead of the clock, so new writes are dated in the future, "
        "and a backup may not be a snapshot",
        (unsigned long long)c->stamps_ahead_ms / 1000);
    edge_warn(warnings, c->stamps_ahead_ms > 0, "timestamps-ahead", text,
              "wait; this ends a minute after a majority of the clocks is right. If it stays, "
              "correct the clocks");
    (void)snprintf(text, sizeof(text), "the history of %.*s begins in the future",
                   (int)c->future_history.size, c->future_history.text);
    edge_warn(
        warnings, c->future_history.size > 0, "history-in-future", text,
        "if the clocks are behind, correct them. If they were ahead, set history=off for that "
        "namespace, which discards its history, and then turn it on again");
}

static void edge_warn_move(json_t *warnings, const struct result_cluster *c)
{
    char text[NS_SIZE_MAX + NAME_SIZE_MAX + 128], ns[NS_SIZE_MAX + 1];
    bool is_waiting = c->move_awaits.size > 0;

    (void)snprintf(text, sizeof(text),
                   "the namespace %s is unavailable while it moves to another placement%s%.*s",
                   edge_text_copy(ns, sizeof(ns), c->moving_space),
                   is_waiting ? ", and the move is waiting for " : "", (int)c->move_awaits.size,
                   c->move_awaits.text);
    edge_warn(warnings, c->moving_space.size > 0, "namespace-moving", text,
              is_waiting ? "bring that peer back, or run `gossamer forget` if it is gone for good"
                         : "wait; `gossamer jobs --watch` returns when the move has finished");
}

static void edge_warn_release(json_t *warnings, const struct result_cluster *c)
{
    char text[NAME_SIZE_MAX + 64];

    (void)snprintf(text, sizeof(text), "%.*s is refused because it runs another release",
                   (int)c->other_release.size, c->other_release.text);
    edge_warn(warnings, c->other_release.size > 0, "peer-too-old", text,
              "install the same package on all machines");
}

static void edge_warn_lost(json_t *warnings, const struct result_cluster *c)
{
    char text[NAME_SIZE_MAX + 112];

    (void)snprintf(text, sizeof(text),
                   "%.*s may have lost part of its store: keys with too few intact replicas "
                   "can be missing or outdated",
                   (int)c->lost_rows.size, c->lost_rows.text);
    edge_warn(
        warnings, c->lost_rows.size > 0, "rows-lost", text,
        "read that peer's log and restore a backup, then restart the peer to clear this warning");
}

/* Names the peers whose disks are full: each takes no new values, and what two owners of a key
 * refuse fails. */
static void edge_warn_full(json_t *warnings, const struct result_cluster *c)
{
    char text[CLUSTER_AWAY_MAX * (NAME_SIZE_MAX + 2) + 128];
    int size = 0;

    for (uint32_t i = 0; i < c->full_count; i++)
        size += snprintf(text + size, sizeof text - (size_t)size, "%s%.*s", i ? ", " : "",
                         (int)c->full[i].size, c->full[i].text);
    (void)snprintf(text + size, sizeof text - (size_t)size,
                   ": less disk is free than storage.min_free, or the memory engine has reached "
                   "storage.memory_max, so new values are refused");
    edge_warn(
        warnings, c->full_count > 0, "disk-full", text,
        "delete data or free disk space on those peers; they accept new values again within 10 s");
    edge_warn(warnings, c->outage.unrepairable > 0, "reserve-used-up",
              "the full disks have used up their reserve: deletes can fail, and so can reads of "
              "strong keys that have expired, are locked or differ between their replicas",
              "remove other files from those disks, or enlarge them");
}

/* Consul's keys are linearizable only in a strong namespace, which older clusters do not have. */
static void edge_warn_consul(json_t *warnings, const struct edge *edge)
{
    const struct edge_config *config = &edge->config;
    struct slice ns = edge_consul_ns(edge);
    char text[NS_SIZE_MAX + 120], next[NS_SIZE_MAX + 240];

    if (!config->has_consul || ns.size == 0 || config->ordered(config->context, ns))
        return;
    (void)snprintf(
        text, sizeof text,
        "Consul's keys are in the namespace %.*s, which is not strong: a compare-and-set "
        "can miss a concurrent write that has no condition",
        (int)ns.size, (const char *)ns.data);
    (void)snprintf(next, sizeof next,
                   "stop the programs that use Consul's keys, run `gossamer "
                   "namespaces convert %.*s " CONSUL_KV_NS "`%s and start those programs again",
                   (int)ns.size, (const char *)ns.data,
                   config->consul_ns ? ", restart the peers without consul.namespace," : "");
    edge_warn(warnings, true, "consul-not-strong", text, next);
}

static void edge_warn_few(json_t *warnings, const struct result_cluster *c)
{
    bool is_few = c->active > 0 && edge_summary_placed(c) - c->weightless < c->replicas;

    if (c->weightless > 0)
        edge_warn(warnings, is_few, "too-few-peers",
                  "fewer peers than replicas have a weight above 0, so keys have fewer copies",
                  "raise a weight with `gossamer weight`, or add peers");
    else
        edge_warn(warnings, is_few, "too-few-peers", "there are fewer peers than replicas",
                  "add peers: run `gossamer invite` here, then `gossamer join TOKEN` on a machine "
                  "with the package, or `gossamerd --join TOKEN`");
}

/* The ways out when a recovering replica waits for a peer that is down. */
static const char edge_summary_needs_peer[] =
    "bring back the peers that are down: a recovering replica needs their data, and does not count "
    "toward a quorum until it has that data. If a peer is lost for good, `gossamer forget PEER` "
    "ends the wait, but can lose acknowledged writes and the history; run it with --dry-run first";

/* The next step depends on why replicas do not count. */
static void edge_warn_unavailable(json_t *warnings, const struct result_cluster *c)
{
    const char *next = "restart the dead peers that store these partitions";

    if (edge_summary_is_parted(c))
        next = "repair the network, or start the peers that store these partitions";
    else if (c->outage.recovering > 0 && c->dead + c->suspect > 0)
        next = edge_summary_needs_peer;
    else if (c->outage.recovering > 0)
        next =
            "wait until the recovering peers have their data; `gossamer jobs` shows the progress";
    else if (c->outage.unreadable == 0 && (c->full_count > 0 || c->is_read_only))
        next = "free space on the full disks, or bring back the other peers that store these "
               "partitions";
    edge_warn(warnings, c->partitions_unavailable > 0, "partitions-unavailable",
              c->outage.unwritable && !c->outage.unreadable
                  ? "partitions are below their quorum for writes"
              : c->has_strong ? "partitions are below their quorum; in strong namespaces, their "
                                "keys and locks can be neither read nor written"
                              : "partitions are below their quorum",
              next);
}

static void edge_warn_recovering(json_t *warnings, const struct result_cluster *c)
{
    const char *next = "wait; reads use the other replicas in the meantime";

    if (!c->is_founded)
        next = "start the other peers; if there are none, restore a backup into a new cluster";
    else if (c->outage.unreadable > 0 && c->dead > 0)
        next = edge_summary_is_parted(c)
                   ? "start the other peers, or repair the network: the recovery needs their data"
                   : edge_summary_needs_peer;
    edge_warn(warnings, c->is_recovering, "recovering",
              "this peer is recovering its data from other replicas", next);
}

static json_t *edge_summary_backup(const struct result_cluster *c, uint64_t now_ms)
{
    uint64_t age_ms = now_ms > c->backup_ms ? now_ms - c->backup_ms : 0;

    return EDGE_JSON({"daily", json_boolean(c->has_backup_plan)},
                     {"verified", edge_json_time_or_null(c->backup_ms)},
                     {"age_s", c->backup_ms ? edge_json_number(age_ms / 1000) : json_null()});
}

static json_t *edge_summary_warnings(const struct edge *edge, const struct result_cluster *c,
                                     struct other_cells others)
{
    bool is_parted = edge_summary_is_parted(c);
    json_t *warnings = json_array();

    if (is_parted)
        edge_warn_parted(warnings, c);
    edge_warn(warnings, others.is_silent || others.has_dead, "cell-degraded",
              others.is_silent ? "another cell does not answer" : "peers of another cell are dead",
              "find that cell under `cells` in `GET /v1/cluster`, and run `gossamer status` at one "
              "of its peers");
    edge_warn(warnings, c->returned > 0, "returned-peers",
              "peers that were removed as dead have returned and are handing over their data; keys "
              "that only they hold are missing until they finish",
              "wait until `gossamer members` shows them as active");
    edge_warn(warnings, c->dead > 0, "members-dead", "peers that hold data are dead",
              is_parted
                  ? "they may be running on the other side of a network partition; check that first"
                  : "restart them, or repair the network if they are running; `gossamer forget` "
                    "removes a dead peer, and so does cluster.forget_after if enough machines "
                    "remain");
    edge_warn(warnings, c->suspect > 0, "members-suspect", "peers are suspected to be dead",
              "wait a few seconds and check again");
    edge_warn_few(warnings, c);
    edge_warn_unavailable(warnings, c);
    edge_warn_move(warnings, c);
    edge_warn(warnings, c->seeds_silent > 0, "seeds-silent", "seeds do not answer",
              "check their addresses and that the mesh.listen port is open for UDP and TCP; remove "
              "seeds that no longer exist from mesh.seeds");
    edge_warn(warnings, c->key_id_seen != 0, "wrong-key",
              "another peer uses a different cluster key",
              "copy the same cluster.key to all peers");
    edge_warn(warnings, c->is_split, "two-clusters",
              "a second cluster uses the same key; its clients see different data",
              "choose one cluster, then move the other one's data and peers into it");
    edge_warn_lost(warnings, c);
    edge_warn_release(warnings, c);
    edge_warn_clock(warnings, c);
    edge_warn_future(warnings, c);
    edge_warn_consul(warnings, edge);
    edge_warn(warnings, c->blocked > 0, "blocked", "mesh traffic with some peers is blocked",
              "unblock it with `DELETE /v1/self/block`");
    edge_warn(warnings, c->is_read_only, "read-only", "the store is read-only",
              "check the log and the free disk space");
    edge_warn_full(warnings, c);
    edge_warn_recovering(warnings, c);
    edge_warn(
        warnings, c->are_hints_lost, "hints-dropped",
        "a replica missed more writes than other peers can keep for it as hints, or was down for "
        "too long",
        "bring that peer back; anti-entropy then finds the missing writes within sync.interval");
    edge_warn(warnings, c->partitions_uncounted > 0, "counting",
              "this peer is recounting its rows after an unclean shutdown; it serves requests, but "
              "anti-entropy is delayed",
              "wait; the metric gossamer_partitions_uncounted shows how many partitions are left");
    edge_warn(warnings, c->rows_quarantined > 0, "damaged-rows",
              "damaged rows are waiting for repair from other replicas",
              "bring back the peers that are down, then check this peer's disk");
    return warnings;
}

/* What a dead peer waits for before it is given up; null: nobody waits. */
static json_t *edge_summary_forget(const struct result_cluster *c)
{
    static const char *const waits[] = {
        [FORGET_MAJORITY] = "a majority of the peers to stay alive without interruption",
        [FORGET_PACE] = "the minimum interval since the last peer was forgotten or since a restart",
        [FORGET_HOSTS] = "another host to join, so that there is a host for each replica",
        [FORGET_OWNERS] = "another replica of its partitions, which is also unavailable",
        [FORGET_ACKS] = "the agreement of a majority",
        [FORGET_NEW_OWNERS] = "the other peers to finish taking over its data"};

    if (c->forget_wait == FORGET_NOBODY)
        return json_null();
    return EDGE_JSON({"peer", edge_json_label(&c->forget_name)},
                     {"waits_for", json_string(waits[c->forget_wait])});
}

/* The first of those who are dead or forgotten and still on the list. */
static json_t *edge_summary_away(const struct result_cluster *c)
{
    json_t *names = json_array();

    for (uint32_t i = 0; i < c->away_count && i < CLUSTER_AWAY_MAX; i++)
        edge_json_add(names, edge_json_label(&c->away[i]));
    return names;
}

static json_t *edge_summary_counts(const struct result_cluster *c)
{
    return EDGE_JSON({"alive", json_integer(c->alive)}, {"suspect", json_integer(c->suspect)},
                     {"dead", json_integer(c->dead)}, {"left", json_integer(c->left)},
                     {"joining", json_integer(c->joining)}, {"active", json_integer(c->active)},
                     {"leaving", json_integer(c->leaving)}, {"weighing", json_integer(c->weighing)},
                     {"forgotten", json_integer(c->forgotten)});
}

static json_t *edge_summary_key(const struct result_cluster *c)
{
    return EDGE_JSON(
        {"ours", edge_json_u64(c->key_id_ours)},
        {"foreign", c->key_id_seen ? edge_json_u64(c->key_id_seen) : json_null()},
        {"foreign_from", c->key_id_seen ? edge_json_address(&c->key_from) : json_null()});
}

/* Each cell goes by the first bits that the ids of its peers share, as text. */
json_t *edge_cells_json(const struct result *result)
{
    bool is_keys = result->kind == OP_KEYS;
    uint32_t count = is_keys ? result->keys.cell_count : result->view.cell_count;
    json_t *cells = json_array();

    for (uint32_t i = 0; i < count; i++) {
        const struct result_cell *cell = is_keys ? &result->keys.cells[i] : &result->view.cells[i];
        char bits[CELL_DEPTH_MAX + 1];
        json_t *object = json_object();
        unsigned at = 0;

        for (; at < cell->bits && at < CELL_DEPTH_MAX; at++)
            bits[at] = cell->id8 >> (63 - at) & 1 ? '1' : '0';
        edge_json_put(object, "bits", json_stringn(bits, at));
        edge_json_put(object, "answered", json_boolean(!cell->is_silent));
        if (!cell->is_silent && is_keys) {
            edge_json_put(object, "missing", json_integer(cell->missing));
        } else if (!cell->is_silent) {
            edge_json_put(object, "alive", json_integer(cell->alive));
            edge_json_put(object, "suspect", json_integer(cell->suspect));
            edge_json_put(object, "dead", json_integer(cell->dead));
            edge_json_put(object, "left", json_integer(cell->left));
        }
        edge_json_add(cells, object);
    }
    return cells;
}

/* Rows that wait to be collected, and the owner they wait for. */
static json_t *edge_summary_tombstones(const struct result_cluster *c)
{
    const struct label *absent = &c->tombstones_absent;

    return EDGE_JSON(
        {"count", json_integer((json_int_t)c->tombstones)},
        {"waiting_for", absent->size ? json_stringn(absent->text, absent->size) : json_null()});
}

/* Writes some owner lacks, and since when. */
static json_t *edge_summary_hints(const struct result_cluster *c)
{
    return EDGE_JSON(
        {"pending", json_integer(c->hints)},
        {"dropped", json_integer((json_int_t)c->hints_dropped)},
        {"waiting_for", c->hints_for.size ? edge_json_label(&c->hints_for) : json_null()},
        {"lag_s", edge_json_thousandths(c->unconfirmed_ms)});
}

/* Keys by live copies. */
static json_t *edge_summary_copies(const struct result_copies *copies)
{
    return EDGE_JSON(
        {"total", edge_json_number(copies->full + copies->fewer + copies->single + copies->none)},
        {"full", edge_json_number(copies->full)}, {"fewer", edge_json_number(copies->fewer)},
        {"single", edge_json_number(copies->single)}, {"none", edge_json_number(copies->none)},
        {"about", json_boolean(copies->is_about)});
}

/* The namespaces in which requests with the default consistency fail for some keys. */
static json_t *edge_summary_outages(const struct result_outage *outage)
{
    json_t *spaces = json_array();

    for (uint32_t i = 0; i < outage->space_count; i++)
        edge_json_add(spaces,
                      EDGE_JSON({"namespace", edge_json_text(outage->spaces[i].ns)},
                                {"partitions", json_integer(outage->spaces[i].partitions)},
                                {"unreadable", json_integer(outage->spaces[i].unreadable)},
                                {"unwritable", json_integer(outage->spaces[i].unwritable)},
                                {"unrepairable", json_integer(outage->spaces[i].unrepairable)}));
    return spaces;
}

static json_t *edge_summary_scrub(const struct result_cluster *c)
{
    return EDGE_JSON({"age_s", json_integer((json_int_t)c->scrub_age_s)},
                     {"verified", json_integer((json_int_t)c->scrub_rows)},
                     {"corrupt", json_integer((json_int_t)c->rows_corrupt)},
                     {"repaired", json_integer((json_int_t)c->rows_repaired)},
                     {"quarantined", json_integer((json_int_t)c->rows_quarantined)});
}

/* Tables and locks with leases; those this peer has ended, and when it last did. */
static json_t *edge_summary_leases(const struct result_cluster *c)
{
    return EDGE_JSON(
        {"tables", json_integer((json_int_t)c->lease_tables)},
        {"ended", json_integer((json_int_t)c->leases_ended)},
        {"ended_s", c->leases_ended ? json_integer((json_int_t)c->lease_ended_s) : json_null()});
}

void edge_summary_reply(struct edge_answer *answer, const struct result *result)
{
    const struct result_cluster *c = result->view.cluster;
    json_t *body = json_object(), *partitions = json_object();
    json_t *warnings = edge_summary_warnings(answer->edge, c, edge_summary_other_cells(result));

    edge_warnings_collect(warnings, answer->edge, c, answer->slot->route_data);
    edge_json_put(body, "health",
                  json_string(edge_summary_health(c, edge_summary_other_cells(result))));
    edge_json_put(body, "ready", json_boolean(c->is_ready));
    edge_json_put(body, "size", json_integer(c->alive + c->suspect));
    edge_json_put(body, "members", edge_summary_counts(c));
    edge_json_put(body, "cell_bits", json_integer(c->cell_bits));
    edge_json_put(body, "cells", edge_cells_json(result));
    edge_json_put(body, "replicas", json_integer(c->replicas));
    edge_json_put(body, "parted", json_boolean(edge_summary_is_parted(c)));
    edge_json_put(partitions, "total", json_integer(c->partitions));
    edge_json_put(partitions, "moving", json_integer(c->partitions_moving));
    edge_json_put(partitions, "differing", json_integer(c->partitions_differing));
    edge_json_put(partitions, "diverged", json_integer(c->partitions_diverged));
    edge_json_put(partitions, "compared_s", json_integer(c->compared_s));
    edge_json_put(partitions, "unavailable", json_integer(c->partitions_unavailable));
    edge_json_put(partitions, "under_replicated", json_integer(c->partitions_under));
    edge_json_put(partitions, "unreadable", json_integer(c->outage.unreadable));
    edge_json_put(partitions, "unwritable", json_integer(c->outage.unwritable));
    edge_json_put(partitions, "ownerless", json_integer(c->outage.ownerless));
    edge_json_put(body, "partitions", partitions);
    edge_json_put(body, "outages", edge_summary_outages(&c->outage));
    edge_json_put(body, "recovering", json_integer(c->outage.recovering));
    edge_json_put(body, "keys", edge_summary_copies(&c->copies));
    edge_json_put(body, "hints", edge_summary_hints(c));
    edge_json_put(body, "siblings", json_integer((json_int_t)c->siblings));
    edge_json_put(body, "tombstones", edge_summary_tombstones(c));
    edge_json_put(body, "leases", edge_summary_leases(c));
    edge_json_put(body, "ring_version", edge_json_u64(c->layout));
    edge_json_put(body, "digest", edge_json_u64(result->view.digest));
    edge_json_put(body, "seeds", json_integer(c->seeds));
    edge_json_put(body, "seeds_silent", json_integer(c->seeds_silent));
    edge_json_put(body, "key", edge_summary_key(c));
    edge_json_put(body, "forgetting", edge_summary_forget(c));
    edge_json_put(body, "away", edge_summary_away(c));
    edge_json_put(body, "last_loss", edge_json_time_or_null(c->last_loss_ms));
    edge_json_put(body, "others_draining", json_integer(c->others_draining));
    edge_json_put(body, "backup", edge_summary_backup(c, answer->edge->wall_ms));
    edge_json_put(body, "scrub", edge_summary_scrub(c));
    edge_json_put(body, "warnings", warnings);
    edge_json_reply(answer, 200, result, body);
}
