/* sim_upkeep_check.c: what the profile `upkeep` requires of a cluster. The requirements follow from
 * the true state of peers and disks, not from what the nodes believe.
 *
 *   U1  reported health equals what requests get
 *   U2  a key is available while a majority of its replicas is up and has space
 *   U3  reads and deletes work on full disks
 *   U4  no key stays locked while a majority of its replicas is up
 *   U6  the chunks of an expired collection are deleted within a minute
 *   U7  a minute after everything is deleted or expired, no row, chunk or record is left */
#include <stdio.h>

#include "redis.h"
#include "sim_upkeep.h"

#define REPORT_S 20u  /* until every peer reports a change of state */
#define COLLECT_S 60u /* until deleted rows are gone */
#define REST_US INSTANT_S(20)

static const char *const VERBS[] = {"read", "written", "deleted", "given an expiry"};

/* Returns whether a peer with at least so much free space counts in a quorum. */
static bool check_serves(const struct sim_node *peer, enum sim_space_left needed)
{
    return peer->node && !node_is_recovering(peer->node) && sim_disk_level(peer) <= needed;
}

static uint32_t check_failed_peers(const struct sim *sim, enum sim_space_left needed)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < sim->node_count; i++)
        count += !check_serves(&sim->nodes[i], needed);
    return count;
}

/* A transaction also needs its record, which may be stored at any peers. So it has to succeed only
 * if no key of its namespace can lack a majority. */
static bool check_has_majority(struct sim *sim, uint32_t key, enum upkeep_action action)
{
    const struct upkeep *upkeep = sim->state;
    const struct node *node = upkeep_entry(sim)->node;
    struct node_id owners[REPLICAS_MAX];
    bool is_write = action == ACTION_WRITE;
    unsigned count, serving = 0;
    char name[16];

    if (KEYS_PAIRS >> key & 1)
        return 2 * check_failed_peers(sim, is_write ? SPACE_AMPLE : SPACE_RESERVE) <
               upkeep->replicas;
    count = node_owners(
        node, node_partition_of(node, upkeep_key_ns(key), upkeep_key_name(key, 0, name)), owners);
    for (uint32_t i = 0; i < sim->node_count; i++)
        for (unsigned o = 0; o < count; o++)
            serving += id_equal(&owners[o], &sim->nodes[i].identity.id) &&
                       check_serves(&sim->nodes[i], is_write ? SPACE_AMPLE : SPACE_SCARCE);
    return 2 * serving > count;
}

static uint32_t check_available(struct sim *sim, enum upkeep_action action)
{
    uint32_t keys = 0;

    for (uint32_t key = 0; key < UPKEEP_KEYS; key++)
        keys |= (uint32_t)check_has_majority(sim, key, action) << key;
    return keys & KEYS_WORKING;
}

/* Returns whether the latest version of a key at the running peers is locked. */
static bool check_is_locked(struct sim *sim, uint32_t key, uint32_t part)
{
    static struct crdt_object object;
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    char name[16];
    struct slice row_key = node_row_key(upkeep_entry(sim)->node, upkeep_key_ns(key),
                                        upkeep_key_name(key, part, name), buffer);
    uint64_t latest = 0;
    bool is_locked = false;

    for (uint32_t i = 0; i < sim->node_count; i++) {
        if (!sim->nodes[i].node || !sim_disk_get(&sim->nodes[i], row_key, &object) ||
            crdt_order_version(&object) <= latest)
            continue;
        latest = crdt_order_version(&object);
        is_locked = crdt_order_is_locked(&object);
    }
    return is_locked;
}

/* Describes the state of all peers, as in "up, full, down". */
static const char *check_peers(const struct sim *sim, char text[128])
{
    static const char *const LEVELS[] = {"up", "full", "very full", "exhausted"};
    struct writer out = writer_over(text, 127);

    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_node *peer = &sim->nodes[i];

        write_slice(&out, slice_text(i > 0 ? ", " : ""));
        write_slice(&out,
                    slice_text(!peer->node                      ? "down"
                               : node_is_recovering(peer->node) ? "recovering"
                                                                : LEVELS[sim_disk_level(peer)]));
    }
    text[out.size] = 0;
    return text;
}

void upkeep_require(struct sim *sim, enum upkeep_action action, uint32_t keys)
{
    const struct upkeep *upkeep = sim->state;
    uint32_t failed = upkeep_keys_do(sim, action, keys);

    for (uint32_t key = 0; key < UPKEEP_KEYS; key++) {
        char name[16], peers[128], what[320];

        if (!(failed >> key & 1))
            continue;
        (void)upkeep_key_name(key, 0, name);
        (void)snprintf(what, sizeof(what), "%s cannot be %s (%s); %u replicas, peers: %s", name,
                       VERBS[action], status_text(upkeep->keys[key].status), upkeep->replicas,
                       check_peers(sim, peers));
        if (check_is_locked(sim, key, 0) || check_is_locked(sim, key, 1))
            sim_fail(sim, "U4: locked key %s", what);
        else if (check_has_majority(sim, key, ACTION_WRITE))
            sim_fail(sim, "U2: %s", what);
        else
            sim_fail(sim, "U3: %s", what);
    }
}

/* --- health */

static void check_take_cluster(void *context, const struct result *result)
{
    *(struct result_cluster *)context = *result->view.cluster;
}

static struct result_cluster check_report(struct sim_node *peer)
{
    struct result_cluster cluster = {0};

    (void)upkeep_call(peer, &(struct op){.kind = OP_CLUSTER}, check_take_cluster, &cluster);
    return cluster;
}

/* A peer names the full disks, and reports no unavailable partition if none can lack a majority. */
static void check_no_false_alarm(struct sim *sim, struct sim_node *peer)
{
    const struct upkeep *upkeep = sim->state;
    uint32_t replicas =
        upkeep->replicas < sim->plan.replicas ? upkeep->replicas : sim->plan.replicas;
    bool is_served = 2 * check_failed_peers(sim, SPACE_AMPLE) < replicas;
    struct result_cluster report;
    uint32_t full = 0;
    char peers[128];

    for (uint32_t i = 0; i < sim->node_count; i++)
        full += sim->nodes[i].node && sim_disk_level(&sim->nodes[i]) != SPACE_AMPLE;
    for (uint32_t s = 0; s < REPORT_S && !sim->failure[0]; s++) {
        report = check_report(peer);
        if (report.full_count == full && (!is_served || report.partitions_unavailable == 0))
            return;
        upkeep_wait(sim, INSTANT_S(1));
    }
    if (!sim->failure[0])
        sim_fail(sim, "U1: peer-%u reports %u full disks and %u unavailable partitions; peers: %s",
                 peer->index, report.full_count, report.partitions_unavailable,
                 check_peers(sim, peers));
}

/* Returns whether a peer reports that an action works for all keys. */
static bool check_is_promised(struct sim_node *peer, enum upkeep_action action)
{
    struct result_cluster report = check_report(peer);
    uint32_t failing = action == ACTION_READ ? report.outage.unreadable + report.outage.unrepairable
                                             : report.outage.unwritable;

    return failing == 0 || report.partitions_unavailable == 0 ||
           upkeep_call(peer, &(struct op){.kind = OP_READY}, NULL, NULL) == STATUS_OK;
}

/* If a peer reports no outage, even the keys that seem to lack a majority are served. The report is
 * read again after a failure, because it lags behind by the time that gossip takes. */
static void check_no_hidden_outage(struct sim *sim, enum upkeep_action action, uint32_t keys)
{
    struct sim_node *peer = upkeep_entry(sim);
    uint32_t failed = check_is_promised(peer, action) ? upkeep_keys_do(sim, action, keys) : 0;
    char name[16], peers[128];

    if (!failed || !check_is_promised(peer, action))
        return;
    (void)upkeep_key_name((uint32_t)__builtin_ctz(failed), 0, name);
    sim_fail(sim, "U1: peer-%u reports no outage, but %s cannot be %s; %u replicas, peers: %s",
             peer->index, name, VERBS[action], ((struct upkeep *)sim->state)->replicas,
             check_peers(sim, peers));
}

void upkeep_check_service(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;
    uint32_t readable = check_available(sim, ACTION_READ);
    uint32_t writable = check_available(sim, ACTION_WRITE);

    upkeep_require(sim, ACTION_READ, readable);
    check_no_hidden_outage(sim, ACTION_READ, KEYS_WORKING & ~readable);
    upkeep_require(sim, ACTION_WRITE, writable);
    check_no_hidden_outage(sim, ACTION_WRITE, KEYS_WORKING & ~writable);
    upkeep_require(sim, ACTION_DELETE, readable & (uint32_t)prng_next(&upkeep->rng));
    upkeep_require(sim, ACTION_READ, readable);
    check_no_false_alarm(sim, upkeep_entry(sim));
}

/* --- leftover rows */

struct check_rows {
    struct slice key; /* only rows of this key are counted; empty: all */
    uint32_t count, chunks;
    uint32_t peer;  /* that is being scanned */
    char last[160]; /* describes the last row counted */
};

static bool check_count_row(void *context, const struct store_row *row)
{
    static struct crdt_object object;
    struct check_rows *rows = context;
    struct slice ns, name, body;
    uint64_t prefix;
    bool is_chunk;

    if (slice_has_prefix(row->family == STORE_OBJ ? store_key_listed(row->key) : row->key,
                         slice_text(LOG_NAMESPACE)))
        return true; /* a namespace keeps the tail of its log */
    if (row->family != STORE_OBJ) {
        if (rows->count++ == 0)
            (void)snprintf(rows->last, sizeof(rows->last), "an index row at peer-%u", rows->peer);
        return true;
    }
    ensure(store_key_split(row->key, &prefix, &ns, &name) == STATUS_OK &&
           store_record_open(STORE_OBJ, row->key, row->value, &body) == STATUS_OK &&
           crdt_object_decode(body, &object) == STATUS_OK);
    is_chunk = chunk_name_of_row(name);
    name = store_name_key(name);
    if (rows->key.size > 0 && !slice_equal(name, rows->key))
        return true;
    rows->count++;
    rows->chunks += is_chunk;
    (void)snprintf(rows->last, sizeof(rows->last), "a %s %s of %.*s/%.*s at peer-%u",
                   crdt_object_live_count(&object) > 0 ? "live" : "deleted",
                   is_chunk ? "chunk" : "row", (int)ns.size, (const char *)ns.data, (int)name.size,
                   (const char *)name.data, rows->peer);
    return true;
}

static bool check_print_row(void *context, const struct store_row *row)
{
    static struct crdt_object object;
    struct check_rows *rows = context;
    struct slice body;

    (void)check_count_row(rows, row);
    ensure(store_record_open(STORE_OBJ, row->key, row->value, &body) == STATUS_OK &&
           crdt_object_decode(body, &object) == STATUS_OK);
    fprintf(stderr, "%s: version %llx promised %llx lock %llx", rows->last,
            (unsigned long long)crdt_order_version(&object),
            (unsigned long long)crdt_order_promised(&object),
            (unsigned long long)crdt_order_locked(&object).stamp);
    for (uint16_t i = 0; i < object.value_count; i++) /* clients' values begin with a number */
        if (object.values[i].kind == CRDT_VALUE && object.values[i].body.size >= 8 &&
            object.values[i].body.data[0] == '0')
            fprintf(stderr, " write %.8s", (const char *)object.values[i].body.data);
    fputc('\n', stderr);
    return true;
}

void upkeep_print_rows(const struct sim *sim)
{
    struct check_rows rows = {0};

    for (rows.peer = 0; rows.peer < sim->node_count; rows.peer++)
        sim_disk_each(&sim->nodes[rows.peer], STORE_OBJ, check_print_row, &rows);
}

static struct check_rows check_count_rows(const struct sim *sim, struct slice key)
{
    struct check_rows rows = {.key = key};

    for (rows.peer = 0; rows.peer < sim->node_count; rows.peer++) {
        sim_disk_each(&sim->nodes[rows.peer], STORE_OBJ, check_count_row, &rows);
        if (key.size == 0)
            sim_disk_each(&sim->nodes[rows.peer], STORE_IDX, check_count_row, &rows);
    }
    return rows;
}

/* Waits until the rows of a key, or all rows, are gone; returns those that are left. */
static struct check_rows check_collected(struct sim *sim, struct slice key, uint32_t seconds)
{
    struct check_rows rows = check_count_rows(sim, key);

    for (uint32_t s = 0; s < seconds && rows.count > 0 && !sim->failure[0]; s++) {
        upkeep_wait(sim, INSTANT_S(1));
        rows = check_count_rows(sim, key);
    }
    return rows;
}

/* No list is written for a while before, or the search for orphans would find the chunks too. */
void upkeep_check_expiry(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;
    uint32_t held = upkeep->held;
    char name[16];
    struct slice key = upkeep_key_name((uint32_t)__builtin_ctz(KEYS_SPARE), 0, name);
    struct check_rows rows;

    upkeep->held |= KEYS_LISTS | KEYS_PAIRS;
    upkeep_require(sim, ACTION_WRITE, KEYS_SPARE);
    upkeep_wait(sim, REST_US);
    if (check_count_rows(sim, key).chunks == 0)
        sim_fail(sim, "U6: the list is too small to have chunks");
    upkeep_require(sim, ACTION_EXPIRE, KEYS_SPARE);
    rows = check_collected(sim, key, COLLECT_S);
    if (rows.count > 0)
        sim_fail(sim, "U6: %u rows of an expired list are left, such as %s", rows.count, rows.last);
    upkeep->held = held;
}

void upkeep_check_empty(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;
    uint32_t expiring = KEYS_WORKING & (uint32_t)prng_next(&upkeep->rng);
    struct check_rows rows;

    upkeep->is_thorough = true; /* a quorum may miss a failed write that one replica has stored */
    upkeep_require(sim, ACTION_DELETE, KEYS_PLAIN);
    upkeep_require(sim, ACTION_EXPIRE, expiring);
    upkeep_require(sim, ACTION_DELETE, KEYS_WORKING & ~expiring);
    if (upkeep->has_restored) /* restored chunks wait an hour for their root */
        sim_skip(sim, 2 * UPKEEP_HOUR_MS);
    rows = check_collected(sim, SLICE_NONE, COLLECT_S);
    if (rows.count > 0)
        sim_fail(sim, "U7: %u rows are left a minute after the last delete, such as %s", rows.count,
                 rows.last);
}
