/* node.h: the one pure machine. node_step takes an event and emits effects; the daemon drives it
 * with libev, the simulator with a heap of simulated time, and both run this very code. */
#ifndef GOSSAMER_NODE_H
#define GOSSAMER_NODE_H

#include "effect.h"
#include "metrics.h"
#include "place.h"
#include "profile.h"
#include "seal.h"
#include "trace.h"

/* What a node is told once. Slices and pointers are copied or, where said, borrowed for life. */
struct node_config {
    const struct seal_identity *identity; /* borrowed */
    const struct seal_keyring *keyring;   /* copied */
    struct label name, host, zone;
    struct slice tags;  /* as in a self_record; borrowed for life */
    uint32_t features;  /* those of FEATURE_... that its operator chooses */
    bool reads_catalog; /* DNS, the proxy or the autoscaler reads the catalog without a request */
    uint16_t weight;    /* 1/256 */
    uint8_t address_count;
    struct address addresses[SELF_ADDRESSES_MAX]; /* advertised mesh addresses */
    bool has_fixed_address; /* they are configured, so a copy of the machine would have them too */
    uint16_t http_port;
    enum profile profile;
    uint8_t replicas;               /* used when this peer founds the cluster */
    struct space_settings defaults; /* same: what namespace `_default` sets; no bits: nothing */
    const char *strong_ns;          /* same, borrowed: a namespace to make strong; NULL: none */
    uint8_t partition_bits;         /* same */
    uint32_t cell_max;              /* peers from which a cell splits; 0: never */
    const char *seeds;              /* borrowed: comma separated host[:port], "" for none */
    /* The seeds are the other members of an in-memory cluster to which this peer belonged. If none
     * of them is running or still knows that cluster, its data is gone and the peer founds anew. */
    bool are_seeds_volatile;
    uint32_t members_max;    /* capacity of the member table; at most CELL_MAX * 2 */
    uint32_t operations_max; /* operations in flight, coordinated or forwarded */
    uint32_t links_max;
    uint32_t bulk_min;           /* bytes of payload above which the bulk link is used; 0: 16 KiB */
    uint32_t value_max;          /* bytes */
    uint32_t request_timeout_ms; /* default deadline of an operation */
    uint32_t clock_drift;        /* of other peers' clocks, per thousand; 0: CLOCK_DRIFT */
    uint32_t sync_interval_ms;   /* between anti-entropy rounds with one peer */
    uint64_t forget_after_ms;    /* a peer dead for so long is given up; 0: never */
    uint64_t forget_every_ms;    /* at most one in so long; 0: 15 min */
    uint32_t handoff_rest_ms;    /* a former owner waits so long after a change; 0: 2 s */
    uint32_t gc_interval_ms;     /* between rounds of collection; 0: none of our own */
    uint32_t hints_count_max;    /* hints kept for one owner; 0: none */
    uint64_t hints_age_max_ms;   /* an older one is left to anti-entropy */
    uint32_t scrub_period_s;     /* every row is read once in it; 0: never */
    /* Bytes of rows a second asked for, while nothing moves and while something does; 0: any. */
    uint64_t sync_rate, rebalance_rate;
    bool is_rebalance_paused; /* while something moves nothing is asked for */
    uint64_t cache_limit;     /* initial limit of the row cache, in bytes; 0: no cache */
    uint8_t hedge_percent, retry_percent; /* of what is asked: how much is asked again */
    enum balance_policy balance;          /* where nothing else is said; DEFAULT: hcl */
    uint32_t chunks_inline_max; /* bytes of a large Redis value that lie in its own row; 0: 32 KB */
    uint32_t split_size;        /* bytes of a log's changes, above which they are split; 0: 4 MiB */
    uint32_t batch_us;          /* for which commands wait for others to share their request */
    uint32_t plain_max;         /* as in struct value_call */
    uint32_t stored_size_min;   /* as in struct value_keys; 0: 1 MiB */
    uint64_t log_memory;        /* bytes for the keys that sequencers keep open; 0: a default */
    uint64_t sql_memory;        /* bytes: the setting sql.memory */
    struct place_cache *tables; /* borrowed; shared by the nodes of one process */
};

/* The three things that are injected. */
struct node_ports {
    struct store store;          /* get, release and, if is_immediate, apply are called */
    struct seal_entropy entropy; /* keys, epochs, the seed of the node's generator */
    struct trace_sink trace;
};

struct node;
struct kad;

/* node_new allocates everything the node will ever need from the capacities in `config`. OK;
 * MEMORY; BAD for a configuration that contradicts itself. */
enum status node_new(struct node **node, const struct node_config *config,
                     const struct node_ports *ports) MUST_USE;
/* node_delete frees the node. Open requests get no reply. The driver must have stopped all work. */
void node_delete(struct node *node);
/* node_configure takes over what may change while a node runs: request_timeout_ms,
 * sync_interval_ms, forget_after_ms, scrub_period_s, sync_rate, rebalance_rate,
 * is_rebalance_paused, balance. */
void node_configure(struct node *node, const struct node_config *config);
/* node_set_cache_limit sets the bytes that the row cache may use. A larger cache shrinks a little
 * with each call. node_cache_size returns the bytes that it uses. */
void node_set_cache_limit(struct node *node, uint64_t limit);
uint64_t node_cache_size(const struct node *node);
/* node_set_usage stores the resource usage that the node reports in mesh snapshots. */
void node_set_usage(struct node *node, const struct mesh_usage *usage);
/* node_step handles one event and appends effects. It cannot fail on anything from outside: bad
 * input is counted, traced and dropped. The first event is EVENT_OPENED. */
void node_step(struct node *node, const struct event *event, struct effects *effects);
/* node_flush seals what the steps since the last call send over links, many messages in one record,
 * and appends the effects. The driver calls it before it performs the effects of its turn; a step
 * alone sends nothing on a link that stands. */
void node_flush(struct node *node, struct effects *effects);
/* node_deadline tells when EVENT_TIMER is next due, INSTANT_NEVER when nothing is. */
instant node_deadline(const struct node *node);
/* node_trace_names fills in the names of the peers among the integers of a trace point; of two with
 * one name `name~1a2b3c4d`. Who is unknown has none. */
void node_trace_names(const struct node *node, enum trace_code code, const uint64_t numbers[3],
                      struct label names[3]);
/* node_wall tells what time it is when this peer's wall clock says `wall_ms`: the same, unless most
 * other peers' clocks agree on another. Everything the node does goes by it. */
uint64_t node_wall(const struct node *node, uint64_t wall_ms);
/* node_wall_status returns whether the result of node_wall can be trusted at `now`: OK; INCOMPLETE,
 * not yet, and an OP_PAUSE makes the node find out; UNREACHABLE, too few peers have replied. */
MUST_USE enum status node_wall_status(const struct node *node, instant now, uint64_t wall_ms);
/* node_count_keys returns how many keys this peer stores in all namespaces, and how many of them
 * have a TTL. False: it is still counting them. */
bool node_count_keys(const struct node *node, int64_t *keys, int64_t *expiring);
/* node_metrics returns the node's counters; gauges are brought up to date by the call. */
const struct metrics *node_metrics(struct node *node);

/* node_is_ordered tells whether the keys of a namespace have one order. */
bool node_is_ordered(const struct node *node, struct slice ns);
/* node_bucket_mark returns the mark of a strong namespace, and BUCKET_NO for any other. */
enum bucket_mark node_bucket_mark(const struct node *node, struct slice ns);
/* node_is_together returns whether a namespace has placement=together. */
bool node_is_together(const struct node *node, struct slice ns);
/* node_reads_one returns whether a namespace has consistency=one. */
bool node_reads_one(const struct node *node, struct slice ns);
/* node_may_store returns false if this peer certainly holds no key of a namespace. */
bool node_may_store(const struct node *node, struct slice ns);
/* node_is_unused returns whether this peer has no row and knows no other member. Its first row
 * would keep it from joining another cluster. */
bool node_is_unused(const struct node *node);
/* node_is_out_of_quota returns whether a namespace has no space for another key, and cannot evict.
 */
bool node_is_out_of_quota(const struct node *node, struct slice ns);
/* node_quota_limit returns the quota of a namespace in bytes, or 0 if it has none. */
uint64_t node_quota_limit(const struct node *node, struct slice ns);
/* node_is_isolated returns whether a node that has joined cannot reach a majority of its cell. */
bool node_is_isolated(struct node *node);
/* Returns whether the cluster was founded by a release whose Redis databases were eventual. */
bool node_has_eventual_redis(const struct node *node);
/* node_script_flushes returns the node's counter of the messages on SCRIPT_FLUSH_CHANNEL. */
const uint64_t *node_script_flushes(const struct node *node);
/* node_notify_mask returns the keyspace notifications that this peer publishes (OP_NOTIFY). */
unsigned node_notify_mask(const struct node *node);
/* node_is_booted returns whether the node has read its stored state, including the API tokens.
 * If its store is damaged, it must also have compared those with another peer, or be alone. */
bool node_is_booted(const struct node *node);
/* node_config_in_effect sets `weight`, `replicas`, `partition_bits` and `defaults` to the values
 * that the cluster uses. The node must have joined. */
void node_config_in_effect(const struct node *node, struct node_config *config);
/* node_is_joined returns whether the node knows its cluster's peers and namespaces. */
bool node_is_joined(const struct node *node);
/* node_tokens returns the API tokens the node knows, for whoever lets clients in; the list lives as
 * long as the node and changes in its steps. */
const struct tokens *node_tokens(const struct node *node);

/* node_catalog returns the services the node knows, for whoever is asked about them; it lives as
 * long as the node and changes in its steps. */
struct catalog;
const struct catalog *node_catalog(const struct node *node);
/* Returns the current cluster keys. The pointer is valid as long as the node. */
const struct seal_keyring *node_keyring(const struct node *node);
/* node_distance tells how long the way to a peer and back takes, in microseconds; 0 for this peer,
 * UINT32_MAX when it is not known. */
uint32_t node_distance(const struct node *node, uint64_t id8);
/* node_http_at tells where a member answers HTTP, this peer included; family 0 when it does not
 * say. False: there are not so many members. */
bool node_http_at(const struct node *node, uint32_t index, struct address *http);
/* node_others writes the mesh addresses of up to `capacity` other peers that store data, whether
 * they are alive or not, and returns their number. */
uint32_t node_others(const struct node *node, struct address *addresses, uint32_t capacity);

/* --- read-only views for drivers, checkers of the simulator and tests */

/* node_id returns the NodeID. */
const struct node_id *node_self(const struct node *node);
/* node_member_rank tells how this node sees a peer: a rank, or -1 for a stranger. */
int node_member_rank(const struct node *node, const struct node_id *id);
/* node_member_incarnation returns the incarnation this node holds for a peer, 0 for a stranger. */
uint64_t node_member_incarnation(const struct node *node, const struct node_id *id);
/* node_digest returns the 8-byte digest of the member and placement tables: equal views, equal
 * digests. */
uint64_t node_digest(const struct node *node);
/* node_layout returns the hash of the placement list, 0 before the founding is known. */
uint64_t node_layout(const struct node *node);
/* node_is_ready tells whether the node would serve: founded, store open, on the placement list. */
bool node_is_ready(const struct node *node);
/* node_knows_services returns false while a peer that has just started may lack registrations or
 * the results of health checks. */
bool node_knows_services(const struct node *node);
/* node_knows_other_cells returns whether the catalog has recent copies from all other cells. */
bool node_knows_other_cells(const struct node *node);
/* node_is_recovering tells whether the node's copies, or some of them, do not count in reads yet.
 * The driver remembers it across a restart (EVENT_OPENED, is_recovering). */
bool node_is_recovering(const struct node *node);
/* node_uncounted tells how many partitions were not counted since the store was opened: until there
 * are none the node serves, and draws no conclusion from its sums. */
uint32_t node_uncounted(const struct node *node);
/* node_place_state returns the peer's own state on the placement list, 0 when not on it. */
unsigned node_place_state(const struct node *node);
/* node_place_of returns the state of a peer on this node's placement list, 0 when not on it. */
unsigned node_place_of(const struct node *node, const struct node_id *id);
/* node_partitions returns the first number above those of partitions that are in use,
 * node_partition_of the partition of a key; meaningful once the founding is known. */
uint32_t node_partitions(const struct node *node);
uint32_t node_partition_of(const struct node *node, struct slice ns, struct slice key);
/* node_owners fills the ids of the base owners of a partition and returns how many. */
unsigned node_owners(const struct node *node, uint32_t partition, struct node_id *owners);
/* node_will_own returns whether a peer owns a partition once the current move has finished. */
bool node_will_own(const struct node *node, uint32_t partition, const struct node_id *id);
/* node_kad returns the overlay's room, whose views show the buckets. */
const struct kad *node_kad(const struct node *node);
/* node_cell_depth tells how many first bits the ids of all peers of this node's cell share. */
unsigned node_cell_depth(const struct node *node);
/* node_row_key writes the OBJ row key of a key (STORE_KEY_SIZE_MAX bytes at `into`). */
struct slice node_row_key(const struct node *node, struct slice ns, struct slice key,
                          uint8_t *into);
/* node_tombstones counts the rows of partitions this node owns in which nothing is live; `absent`
 * is the id8 of an owner they wait for, 0: none is away. */
uint64_t node_tombstones(struct node *node, uint64_t *absent);
/* Returns the time from which the versions of a namespace are retained, or UINT64_MAX. */
uint64_t node_history_horizon(const struct node *node, struct slice ns);
/* Returns when the cluster may last have lost acknowledged writes, or 0. */
uint64_t node_last_loss_ms(const struct node *node);
/* node_hints counts what this node remembers that owners lack. */
uint32_t node_hints(const struct node *node);
/* node_key_ids fills the ids of the cluster keys in use (SEAL_KEYS_MAX), the primary first. */
unsigned node_key_ids(const struct node *node, uint16_t *ids);
/* node_fingerprint returns the incremental fingerprint of a partition as this node holds it. */
struct hash16 node_fingerprint(const struct node *node, uint32_t partition, uint32_t *count);

#endif
