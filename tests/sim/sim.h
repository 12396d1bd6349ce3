/* sim.h: a deterministic world for the real core. One thread, one seed: time, network, disks,
 * clocks, crashes and clients are drawn from it, and every peer runs the very node_step that the
 * daemon runs. Equal seeds give equal traces (docs/internals/simulator.md).
 *
 *   sim_main   the command line; sim_plan turns a seed into a configuration and lists the profiles
 *   sim_swarm  the phases of a run: warm-up, safety, heal, checks; sim_fault injects the faults
 *   sim_world  the event queue and the clocks; sim_peer boots and crashes peers, performs effects
 *   sim_net    datagrams and streams: delay, loss, duplication, corruption, partitions
 *   sim_disk   a store that loses what was not synced
 *   sim_client clients with histories; sim_check the invariants
 *   sim_mix    all kinds of clients at once, while peers come and go
 *   sim_cells  a cluster that outgrows its cell (profile cells)
 *   sim_rows   somebody who reads all rows; sim_space settings of namespaces, listings
 *   sim_replicas namespaces with replicas of their own, and one whose number changes
 *   sim_types  clients that count, and add and remove members (profile types)
 *   sim_keys   an operator who rotates the cluster's keys; sim_replay recorded packets again
 *   sim_tally  clients whose counters expire (profile ttl)
 *   sim_ttl    clients whose values expire; sim_session clients that wander with a session
 *   sim_sloppy writes that fallbacks take; sim_quota a full namespace; sim_day hours of rest
 *   sim_replace machines that die are replaced (profile replace)
 *   sim_services applications that register and die; sim_strong (and what it calls) strong keys
 *   sim_scale  what hundreds and thousands of peers cost (profile scale)
 */
#ifndef GOSSAMER_SIM_H
#define GOSSAMER_SIM_H

#include "bytes.h"
#include "crdt.h"
#include "ensure.h"
#include "hash.h"
#include "heap.h"
#include "node.h"
#include "prng.h"
#include "sim_parts.h"

#define SIM_PEERS_MAX 2112 /* profile scale; all others have at most SIM_PEERS_USUAL */
#define SIM_PEERS_USUAL 64
#define SIM_CLIENTS_MAX 16
#define SIM_PARTS_MAX 17     /* sim_all.c */
#define SIM_KEYS_MAX 4096    /* keys written once */
#define SIM_ORPHANS_MAX 2048 /* sim_hints.c */
#define SIM_REGISTERS_MAX 64
#define SIM_WRITE_US INSTANT_S(1) /* clients of registers wait so long */

struct sim;

enum sim_kind {
    SIM_TIMER,    /* a node's deadline */
    SIM_DATAGRAM, /* bytes arrive at a node */
    SIM_REFUSED,
    SIM_LINK_UP,
    SIM_LINK_DOWN,
    SIM_STREAM, /* one direction of a connection may deliver */
    SIM_STORED, /* the oldest batch of a disk is synced */
    SIM_LOADED,
    SIM_SEEDS,
    SIM_BOOT,
    SIM_RESUME,
    SIM_CLIENT,   /* a client acts */
    SIM_FAULT,    /* the next fault of the plan */
    SIM_READER,   /* the reader of rows acts */
    SIM_MORTAL,   /* a client whose values expire acts */
    SIM_TALLY,    /* a client whose counters expire acts */
    SIM_SPACE,    /* a client of profile spaces acts */
    SIM_SESSION,  /* a client with a session acts */
    SIM_HOT,      /* a client of the key that all read acts */
    SIM_QUOTA,    /* a client who fills a namespace acts */
    SIM_RETRY,    /* a client that repeats what was not answered acts */
    SIM_TYPED,    /* a client of typed keys acts */
    SIM_ROT,      /* a bit of the victim's disk goes bad */
    SIM_REPLICAS, /* a client of profile replicas acts */
    SIM_KEYRING,  /* a key file is written */
    SIM_KEYS,     /* an operator of profile keys acts */
    SIM_MASS,     /* a client of profile deletes acts */
    SIM_WATCH,    /* a client of profile watch acts */
    SIM_REPLACE,  /* a reader of profile replace acts */
    SIM_APP,      /* an application of profile services acts */
    SIM_CHECKED,  /* a peer has looked at one */
    SIM_STRONG,   /* a client of profile strong acts */
    SIM_WORKED,   /* work of a peer runs and finishes */
    SIM_PROFILE,  /* delivered to the `act` hook of the profile */
};

/* One thing that will happen. Owned by the queue, freed after it happened. */
struct sim_event {
    struct heap_node in_queue;
    enum sim_kind kind;
    uint32_t node, boot; /* whom, and in which of its lives */
    uint32_t conn, link; /* streams */
    uint8_t direction;   /* streams: 0 from dialler to listener */
    uint64_t ticket;     /* STORED, LOADED; STREAM with has_exact_delay: the bytes that arrive */
    enum status status;
    struct address address;
    struct slice bytes; /* owned copy behind the struct */
    struct store_range range;
    bool is_point;
    struct store_row *rows; /* LOADED, owned: a page that was read earlier; NULL: none yet */
    uint32_t row_count;
    struct work *work; /* WORKED */
    uint32_t part;     /* sim_all.c */
    uint8_t data[];
};

/* One TCP connection. */
struct sim_conn {
    bool is_open, is_up;
    uint32_t node[2], boot[2];
    link_id link[2];
    struct buffer bytes[2]; /* on their way, per direction */
    bool is_scheduled[2];
    bool is_slow; /* delivers a few bytes at a time */
    unsigned stalls;
};

/* A batch that was written and not yet synced. */
struct sim_batch {
    uint64_t ticket;
    uint32_t count;
    bool follows_refusal;   /* a batch before it in the queue was refused */
    struct store_row *rows; /* owned, with their bytes */
    struct sim_batch *next;
};

/* How much free space a disk has (docs/internals/storage.md#full-disks). */
enum sim_space_left {
    SPACE_AMPLE,
    SPACE_RESERVE,   /* below storage.min_free: only writes that may use the reserve */
    SPACE_SCARCE,    /* below half of that: only those among them that add no data */
    SPACE_EXHAUSTED, /* below 3/8 of it: no write at all */
};

/* What survives a crash, and what may not. */
struct sim_disk {
    struct store_memory *synced;
    struct sim_batch *first, **last;
    bool is_failed;    /* a sync failed: nothing is written before it is reopened */
    uint64_t capacity; /* bytes for keys and values; 0: unlimited */
    uint64_t boot_counter;
    instant retried_by;        /* when the peer has repeated the last write that found no space */
    uint64_t incarnation_seen; /* highest own on the disk since it was wiped: M3 */
    uint64_t incarnation_used; /* highest ever: M6 */
};

struct sim_node {
    struct sim *sim;
    uint32_t index, boot;
    uint32_t moved_by;  /* its address is that of index + moved_by, modulo 2^32 */
    uint64_t datagrams; /* that it has sent */
    struct node *node;  /* NULL while down */
    struct seal_identity identity;
    struct prng entropy;
    struct sim_disk disk;
    struct seal_keyring keyring; /* its key file */
    struct store store;          /* what the node is given: may answer COLD */
    struct sim_event *timer;
    uint32_t overdue_runs; /* consecutive timer events after which the next was due at once */
    instant paused_until;
    instant stepped; /* when it last handled an event */
    int64_t wall_offset_ms;
    uint64_t latest_wall_ms; /* the highest time that it has used lately: sim_gc_stepped */
    instant latest_wall_at;
    int32_t drift; /* per thousand */
    instant base;  /* when this life began */
    instant busy_until;
    instant wiped_at; /* when its disk was last lost; 0: never */
    link_id inbound;
    uint64_t streamed[2]; /* bytes received over links, from its own zone and from others */
    bool is_removed;
    bool is_leaving;          /* it was asked to leave, and may still do so */
    uint64_t leave_boot;      /* the boot in which a guest that had joined was asked to leave */
    bool is_stopped;          /* in good order: it is started again */
    struct store_memory *old; /* gc: an earlier state of the disk */
    /* what checks remember of this viewer */
    uint64_t *seen; /* owned: (incarnation << 2 | rank) + 1 last seen of each, 0 none */
    instant down_since;
};

/* A profile that is defined in a file of its own and listed in sim_plan.c. Every hook may be NULL.
 * The profile keeps its state in `sim->state`; hooks can be called before `start` has set it. */
struct sim_profile {
    const char *name;
    /* Adjusts the plan, which arrives with the faults of the profile `store`. */
    void (*draw)(uint64_t seed, struct sim_plan *plan);
    /* Adjusts the configuration of a peer before each boot. */
    void (*configure)(const struct sim_node *peer, struct node_config *config);
    /* Starts the clients. The cluster has formed and no fault has been injected yet. */
    void (*start)(struct sim *sim);
    /* Replaces the safety and heal phases. */
    void (*run)(struct sim *sim);
    /* Injects a fault of the profile's own; returns false to leave the choice to sim_fault.c. */
    bool (*fault)(struct sim *sim);
    /* Handles a SIM_PROFILE event. Its fields are the profile's; `node` < SIM_PEERS_MAX. */
    void (*act)(struct sim *sim, const struct sim_event *event);
    /* Receives every reply of every peer, during the step: it must not call sim_step. */
    void (*reply)(struct sim *sim, const struct sim_node *peer, ticket asked,
                  const struct result *result);
    /* Called when a peer is about to crash: its open requests will not be answered. */
    void (*lost)(struct sim *sim, const struct sim_node *peer);
    /* Called when a peer writes a live row of a `together` namespace. */
    void (*stored)(struct sim *sim, struct slice ns, struct slice key,
                   const struct crdt_object *row);
    /* Checks invariants, at least once per simulated second. */
    void (*sample)(struct sim *sim);
    /* Checks invariants after the heal phase, unless the run has already failed. */
    void (*final)(struct sim *sim);
    /* Frees the state. The nodes have been deleted. */
    void (*close)(struct sim *sim);
};

/* What the seed has drawn. Zero switches a fault off. */
struct sim_plan {
    const char *profile;
    struct sim_profile hooks; /* all NULL if the profile has none */
    uint32_t peers, hosts, clients, registers;
    uint8_t replicas, partition_bits;
    uint32_t delay_min_us, delay_mean_us;
    uint32_t loss, duplicate, corrupt;       /* per thousand datagrams */
    uint32_t reset, slow;                    /* per thousand stream deliveries; connections */
    uint32_t cold;                           /* per thousand reads */
    uint32_t sync_fail;                      /* per million batches */
    uint32_t disk_us;                        /* mean latency of a sync */
    uint32_t crash, pause, cut, skew, churn; /* weights of faults in the plan */
    bool keeps_disks;                        /* a crash never wipes the disk */
    bool has_rollbacks;                      /* all peers write under the same actor */
    bool has_full_disks;                     /* profile `all` */
    bool is_together;                        /* strong namespaces have placement=together */
    uint32_t plain_max; /* as in struct node_config; HTTP clients cannot read longer strings */
    bool has_placement_moves; /* they are also `spread` for a while */
    bool has_rot;             /* sim_rot.c */
    bool has_group_commit;    /* batches that wait for the disk share a sync */
    bool has_stale_reads;     /* writes may commit between a read and the delivery of its result */
    bool has_exact_delay;     /* no write joins an earlier delivery; only without faults */
    bool has_equal_clocks;    /* otherwise they differ by up to 2 s from the start */
    uint64_t wall_start_ms;   /* the true time at which the run starts */
    bool is_immediate;        /* stores may take a write within a step */
    uint32_t fault_every_ms;
    uint32_t safety_s;
    bool has_reader;        /* profile rows: somebody reads all rows */
    bool has_types;         /* profile types: keys of CRDT types */
    bool has_mortals;       /* profile ttl: keys whose values expire */
    bool has_watchers;      /* profile watch: clients that are told of changes */
    uint32_t mass;          /* profile deletes: clients that add and remove by the batch */
    uint32_t retriers;      /* clients with idempotency keys */
    bool has_replicas;      /* profile replicas: namespaces of several classes */
    bool has_spaces;        /* profile spaces: settings change, listings are walked */
    uint32_t sessions;      /* clients with a session */
    uint32_t forget_s;      /* profile `forget`: a peer dead for so long is given up */
    uint32_t elastic;       /* profile `move`: of four faults so many are a coming or going */
    uint32_t sides;         /* profile `sides`: the next step of its circle; 0: another profile */
    uint32_t weighs;        /* same: of eight faults so many are a change of a weight beside it */
    uint32_t gc_ms;         /* between rounds of collection; 0: none, as in all other profiles */
    uint32_t deletes;       /* per hundred writes of a register; 0: a fifth */
    uint32_t late;          /* peers that come after the warm-up */
    uint32_t hints;         /* kept for one owner */
    uint32_t stops;         /* profile `stop`: of four faults so many are a stop in good order */
    bool has_keys;          /* profile keys: the cluster's keys are rotated */
    uint32_t replay;        /* profile replay: packets to record */
    bool is_blind;          /* profile `late`: registers are written without a context */
    uint32_t sloppy;        /* profile `sloppy`: of a hundred writes so many are */
    uint32_t sick;          /* profile `sick`: so many at a time */
    bool has_rejoins;       /* profile `locks`: a peer is cut off until it rejoins */
    bool has_relays;        /* profile `relay`: pairs without a path */
    bool is_hot;            /* profile `hot`: one key is read by all */
    bool has_quota;         /* profile `quota`: a namespace is filled */
    bool is_calm;           /* same: nobody fails; profile `services`: the network does not */
    bool has_services;      /* profile `services` */
    bool has_slow;          /* profile `slow`: somebody works in bursts */
    uint32_t sync_ms;       /* between rounds of anti-entropy; 0: 5 s */
    uint32_t day_s;         /* profile `day`: how long it lasts */
    enum profile network;   /* mesh.profile */
    uint32_t zones;         /* hosts lie in so many; 0: one */
    uint32_t zone_delay_us; /* added to the delay between two zones */
    uint32_t zone_window;   /* bytes that a stream between zones carries per delay; 0: any */
    uint32_t cell_max;      /* profile `cells`: peers from which a cell splits */
    uint32_t shrinks;       /* same: peers leave when all have come */
    bool empties;           /* same: all are told to */
    uint32_t newcomers;     /* profile `scale`: peers that no disk names */
    uint32_t members;       /* profile `guests`: the tables have room for so many */
    uint32_t replace;       /* profile `replace`: scenes */
    bool is_dark;           /* same: several peers are away at once */
    uint32_t strong;        /* profile `strong`: keys with one order */
    bool is_strong_late, is_strong_born; /* same: only from a later moment on; most are new */
};

enum sim_write_state { WRITE_NONE, WRITE_OPEN, WRITE_ACKED, WRITE_UNKNOWN, WRITE_REFUSED };

/* A key that is written once with a unique value. */
struct sim_once {
    enum sim_write_state state;
};
/* A key with one writer: values and deletes are numbered. */
struct sim_register {
    uint32_t sequence;    /* last attempted */
    uint32_t acked;       /* last acknowledged */
    bool is_acked_delete; /* it was a delete */
    uint8_t kinds[4096];  /* enum sim_write_state of each number */
    bool deletes[4096];
    bool blinds[4096]; /* without a context: it discards what it finds, whenever it takes effect */
    instant begun[4096];
    uint64_t etags[4096]; /* of the acknowledged write itself: a repeat by the edge has another */
    char context[CONTEXT_SIZE_MAX];
    size_t context_size;
    bool is_busy;
};

struct sim_client {
    bool is_busy, is_read, is_delete, is_once, is_final;
    uint32_t node, boot;
    ticket ticket;
    uint32_t key, sequence;
    uint32_t floor; /* reads: acknowledged number when it was asked */
    bool is_floor_delete;
    struct sim_event *event;
};

/* Features whose use `--reached` reports, so that swarm.sh notices if `all` stops testing one. */
enum sim_feature {
    FEATURE_TOGETHER,     /* rows written in `together` namespaces */
    FEATURE_LARGE_BODIES, /* values of 32 KiB or more that were read back */
    FEATURE_APPLICATIONS, /* writes acknowledged to an application's token */
    FEATURE_LIFECYCLE,    /* versions that a rule has deleted */
    FEATURE_OBJECT_LOCK,  /* reads and refused deletions of locked versions */
    FEATURE_CERTIFICATES, /* times that a peer began to serve a new certificate */
    FEATURE_AUDIT_LOG,    /* requests that the stored log counts */
    FEATURE_COUNT
};

struct sim {
    uint64_t seed;
    struct sim_plan plan;
    struct prng rng;
    struct prng moves;                 /* of profiles `move` and `forget` */
    struct prng weights;               /* of profile `move` */
    uint32_t forgot;                   /* who was, 1 for the first */
    instant forgot_at;                 /* when a peer was last given up */
    instant reached_at[SIM_PEERS_MAX]; /* when a peer was last not dead in the eyes of most */
    struct prng gc_rng;                /* what only the profile gc draws */
    bool has_lost_disk;   /* profile `sloppy`: the one that may be lost at any moment */
    struct prng stop_rng; /* sim_stop.c */
    struct prng slow_rng; /* sim_slow.c */
    struct prng sick_rng; /* sim_sick.c, as the two below */
    instant sick_until[SIM_PEERS_MAX]; /* not well, or only just */
    instant deaf_until[SIM_PEERS_MAX];
    instant now;
    uint64_t skipped_ms;   /* the sum of all sim_skip calls */
    uint64_t suspended_us; /* the part of `now` that sim_suspend has added */
    struct heap queue;
    struct effects fx;
    struct place_cache *tables;
    struct seal_keyring keyring;
    struct sim_node nodes[SIM_PEERS_MAX];
    uint32_t node_count;
    bool *cut[SIM_PEERS_MAX]; /* owned; from, to */
    struct sim_conn *conns;
    uint32_t conn_count, conn_capacity;
    bool is_faulty; /* faults strike; off while warming up and after heal */
    struct sim_client clients[SIM_CLIENTS_MAX];
    struct sim_once once[SIM_KEYS_MAX];
    uint32_t once_count;
    struct sim_register registers[SIM_REGISTERS_MAX];
    struct sim_retry *retry;       /* profile retry, owned */
    struct sim_hot *hot;           /* profile hot, owned */
    struct sim_quota *quota;       /* profile quota, owned */
    struct sim_services *services; /* profile services, owned */
    struct sim_strong *strong;     /* profile strong, owned */
    struct sim_lock *lock;         /* same */
    struct sim_txn *txn;
    struct sim_pages *pages;
    struct sim_script *script;     /* owned; the same */
    struct sim_early *early;       /* profile early, owned */
    struct sim_sessions *sessions; /* owned; NULL: none */
    ticket tickets;
    char token[80]; /* the API token of the clients in sim_edge.h; empty: the cluster has none */
    bool are_clients_on, is_verbose;
    uint64_t trace_hash; /* and below: what came of it */
    uint64_t steps, acked, reads, unknown, refused, crashes;
    uint64_t deleted, collected; /* acknowledged deletes; rows dropped by peers */
    uint64_t reached[TRACE_COUNT], exercised[FEATURE_COUNT];
    const char *without;         /* ids of invariants that are not looked at; NULL: none */
    char failure[512];           /* first broken invariant, with its id; empty: none */
    void *state;                 /* of a profile with hooks, which owns it */
    void *states[SIM_PARTS_MAX]; /* sim_all.c: of the parts, except for the current one */
    uint32_t part;               /* 0: no profile is running as a part */
    bool has_locked_bucket; /* FILES_BUCKET has Object Lock, so it keeps its history for good */
    uint64_t orphans[SIM_ORPHANS_MAX], orphan_count; /* hashes of hints whose row was deleted */
    struct sim_dots *dots;
    struct sim_drops *drops;       /* sim_together.c */
    bool refuses_tails;            /* every disk refuses to store the tail of a log */
    struct sim_ttl *ttl;           /* profile ttl */
    struct sim_tally *tally;       /* profile ttl */
    struct sim_watch *watch;       /* profile watch */
    struct sim_rows *rows;         /* profile rows */
    struct sim_space *space;       /* profile spaces */
    struct sim_types *types;       /* profile types */
    struct sim_rot *rot;           /* NULL: disks keep what they hold */
    struct sim_replicas *replicas; /* profile replicas */
    struct sim_mass *mass;         /* profile deletes */
    struct sim_keys *keys;         /* profile keys */
    struct sim_replay *replay;     /* profile replay; NULL: nobody listens */
    struct sim_day *day;           /* profile day */
    uint64_t sent;                 /* bytes that peers have sent */
    struct sim_cells *cells;       /* profile cells, while every key is read at every peer */
    uint32_t moves_left;           /* same: peers that were asked to leave */
    struct sim_scale *scale;       /* profile scale */
    struct sim_replace *replace;   /* profile replace, owned, once its scenes begin */
    uint8_t trace_key[HASH_SEED_SIZE];
};

/* --- sim_plan.c */
/* Draws the plan of a seed; with a NULL profile the seed chooses one. */
void sim_plan_draw(uint64_t seed, const char *profile, struct sim_plan *plan);
/* Returns a start time: in 1970 for era 1, just before the seconds overflow 31 bits (2038) for era
 * 2 or 32 bits (2106) for era 3, and otherwise in 2026. */
uint64_t sim_plan_era(uint64_t era);

/* --- sim_swarm.c */
/* Opens `sim` and runs one seed; returns whether it passed. The caller closes `sim`. */
bool sim_swarm_seed(struct sim *sim, uint64_t seed, const char *profile, bool is_canary);
/* The phases of a run, for profiles that arrange them differently. */
void sim_swarm_clients(struct sim *sim);
void sim_swarm_faults(struct sim *sim);
void sim_swarm_heal(struct sim *sim);
/* Like sim_run, and checks the sampled invariants every simulated second. */
void sim_samples(struct sim *sim, instant until);

/* --- sim_fault.c */
/* Injects one fault, chosen by the weights in the plan. */
void sim_fault(struct sim *sim);
/* If no majority of the wall clocks agrees, corrects them and returns true. Restarted peers would
 * otherwise refuse TTLs and transactions. */
bool sim_fault_heal_clocks(struct sim *sim);

/* --- sim_peer.c */
void sim_step(struct sim *sim, struct sim_node *peer, struct event *event);
void sim_boot(struct sim *sim, struct sim_node *peer);
void sim_crash(struct sim *sim, struct sim_node *peer, bool is_wiped);

/* --- sim_world.c */
void sim_open(struct sim *sim, uint64_t seed, const struct sim_plan *plan);
void sim_close(struct sim *sim);
/* Runs until simulated time `until`, or a broken invariant. */
void sim_run(struct sim *sim, instant until);
struct sim_event *sim_after(struct sim *sim, uint64_t delay_us, enum sim_kind kind,
                            struct slice bytes);
/* Moves all clocks of all peers forward together, as if the whole site had been suspended. Nothing
 * is simulated in between, and `sim->now` does not change. */
void sim_skip(struct sim *sim, uint64_t ms);
/* Like sim_skip, but `sim->now` advances too, and events that become overdue happen at once. */
void sim_suspend(struct sim *sim, uint64_t us);
/* Returns the true wall time of a moment, in milliseconds since 1970. */
uint64_t sim_true_ms(const struct sim *sim, instant when);
uint64_t sim_wall_ms(const struct sim *sim, const struct sim_node *peer);
instant sim_mono(const struct sim *sim, const struct sim_node *peer); /* the peer's own clock */
struct address sim_address(uint32_t node);
int sim_node_at(const struct sim *sim, const struct address *address);
__attribute__((format(printf, 2, 3))) void sim_fail(struct sim *sim, const char *format, ...);
bool sim_is_up(const struct sim_node *peer);

/* --- sim_regions.c */
extern const struct sim_profile SIM_REGIONS, SIM_BULK;

/* --- sim_net.c */
void sim_net_datagram(struct sim *sim, struct sim_node *from, const struct effect *effect);
void sim_net_connect(struct sim *sim, struct sim_node *from, const struct effect *effect);
void sim_net_stream(struct sim *sim, struct sim_node *from, const struct effect *effect);
void sim_net_closed(struct sim *sim, struct sim_node *from, link_id link);
void sim_net_deliver(struct sim *sim, struct sim_event *event);
void sim_net_up(struct sim *sim, struct sim_event *event);
void sim_net_crashed(struct sim *sim, struct sim_node *peer);
void sim_net_heal(struct sim *sim);
void sim_net_close(struct sim *sim);

/* --- sim_disk.c */
void sim_disk_open(struct sim_node *peer);
void sim_disk_close(struct sim_node *peer);
void sim_disk_write(struct sim *sim, struct sim_node *peer, const struct effect *effect);
void sim_disk_read(struct sim *sim, struct sim_node *peer, const struct effect *effect);
void sim_disk_synced(struct sim *sim, struct sim_node *peer, const struct sim_event *event);
void sim_disk_loaded(struct sim *sim, struct sim_node *peer, const struct sim_event *event);
/* Schedules work, and runs it on what the disk holds then. */
void sim_disk_work(struct sim *sim, struct sim_node *peer, struct work *work);
void sim_disk_worked(struct sim *sim, struct sim_node *peer, const struct sim_event *event);
/* Sets the capacity so that the disk is at `level`, far from the next one. */
void sim_disk_fill(struct sim_node *peer, enum sim_space_left level);
/* Sets the capacity so that the disk reaches its reserve when it has grown by `bytes`. */
void sim_disk_fill_after(struct sim_node *peer, uint64_t bytes);
enum sim_space_left sim_disk_level(const struct sim_node *peer);
/* Visits all synced rows of a family. */
void sim_disk_each(const struct sim_node *peer, enum store_family family, store_visit *visit,
                   void *context);
/* Keeps a prefix of what was not synced; returns whether the log looks damaged afterwards. */
bool sim_disk_crash(struct sim *sim, struct sim_node *peer, bool is_wiped);
bool sim_disk_get(const struct sim_node *peer, struct slice row_key, struct crdt_object *object);

/* --- sim_client.c */
/* Draws a peer that is up and not paused; NULL after some tries. */
struct sim_node *sim_awake_peer(struct sim *sim, struct prng *rng);
void sim_client_act(struct sim *sim, uint32_t client);
void sim_client_reply(struct sim *sim, struct sim_node *peer, ticket asked,
                      const struct result *result);
void sim_client_lost(struct sim *sim, const struct sim_node *peer);
void sim_clients_start(struct sim *sim);
bool sim_clients_are_idle(const struct sim *sim);
struct slice sim_once_key(uint32_t number, char *room);
struct slice sim_once_value(uint32_t number, char *room);
struct slice sim_register_key(uint32_t number, char *room);

/* --- sim_check.c */
void sim_check_views(struct sim *sim); /* sampled: M3 M4 M12 */
/* Notes the own incarnations, or compares them with what was noted while it was quiet: M14. */
void sim_check_rest(struct sim *sim, uint64_t before[SIM_PEERS_MAX], bool is_begin);
void sim_check_write(struct sim *sim, const struct store_row *rows, uint32_t count); /* D6 */
void sim_check_acked(struct sim *sim, uint32_t once); /* D14: durable on W when told */
void sim_check_final(struct sim *sim);                /* D1 D3 K7 M10 after heal */
bool sim_check_is_settled(struct sim *sim);           /* tells whether views and layouts agree */
/* Tells whether every acknowledged key lies on another disk than this peer's as well. */
bool sim_check_is_spare(struct sim *sim, const struct sim_node *peer);
void sim_check_close(struct sim *sim);
#endif
