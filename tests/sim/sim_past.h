/* sim_past.h: the profile `history` (docs/internals/history.md). Clients write to a strong and an
 * eventual namespace with history, and to a strong one without. Others read them at past times.
 *
 *   sim_past         the plan, the faults and the final checks
 *   sim_past_client  the requests, and what their replies show
 *   sim_past_model   what was written and listed, and the invariants Y1 to Y5 and Y8
 *
 * A value is a number: the id of the write, the sum of a counter or the balance of an account. An
 * absent key has the value 0. */
#ifndef GOSSAMER_SIM_PAST_H
#define GOSSAMER_SIM_PAST_H

#include "sim_edge.h"

#define PAST_MOMENTS_MAX 512u
#define PAST_WRITES_MAX 16384u
#define PAST_READS_MAX 65536u
#define PAST_VERSIONS_MAX 4096u /* of one key */
#define PAST_KEYS 20u
#define PAST_ACCOUNTS 3u /* of one bank */
#define PAST_ACTORS 16u
#define PAST_UNREAD INT64_MIN

enum past_space { PAST_STRONG, PAST_EVENTUAL, PAST_PLAIN, PAST_SPACES };
enum past_kind { PAST_VALUE, PAST_COUNTER, PAST_ACCOUNT, PAST_SECRET /* it is purged */ };

struct past_name {
    enum past_space space;
    enum past_kind kind;
    const char *text;
};
extern const char *const PAST_NAMESPACES[PAST_SPACES];
extern const struct past_name PAST_NAMES[PAST_KEYS];
/* The first account of each bank. The second bank has accounts in two namespaces. */
#define PAST_BANK 0u
#define PAST_MIXED_BANK 3u

/* A PUT, a DELETE or an increment. Its index is its id. */
struct past_write {
    uint32_t key, writer;
    enum sim_write_state state;
    bool is_delete;
    bool was_repeated;   /* at another owner, so it may have been applied twice */
    bool is_blind;       /* it has no context, and may replace later writes if it arrives late */
    instant begun, done; /* `done` is 0 until it is acknowledged */
    instant purged;      /* when a purge that began after it was acknowledged; 0: none */
    uint64_t etag, revision, expires_ms;
    uint64_t time_ms; /* from a list of versions; 0: unknown */
    uint32_t listed;  /* the last walk that has listed it */
};

/* A listed version. It is current from `time` until just before `until`. */
struct past_version {
    uint64_t revision, time, until; /* `until` is 0 while no successor is known */
    uint64_t expires_ms;
    int64_t value;
};

struct past_key {
    struct past_version versions[PAST_VERSIONS_MAX];
    uint32_t version_count;
    uint64_t current; /* after the run: the time of the newest version, plus one */
    bool is_busy;     /* an eventual key has one write at a time */
    char context[CONTEXT_SIZE_MAX];
    size_t context_size;
};

/* A time that clients read again and again. */
struct past_moment {
    uint64_t time;
    instant opened; /* when a backup has asked for it; 0: it is not that of a backup */
    int64_t values[PAST_KEYS];
};

/* What a read has shown of one key. */
struct past_read {
    uint32_t moment, key;
    instant begun;
    int64_t value;
    uint64_t etag;
};

enum past_role {
    ROLE_WRITER,
    ROLE_MOVER,
    ROLE_READER,
    ROLE_WALKER, /* lists versions */
    ROLE_BACKUP,
    ROLE_PURGER,
    ROLE_OPERATOR,
};

/* A client. Most of them work through several requests, each at a random peer. */
struct past_actor {
    enum past_role role;
    ticket ticket; /* 0: no request is in flight */
    uint32_t peer;
    enum op_kind kind;
    enum status status; /* of the last reply */
    bool is_continued;  /* the next request belongs to the same job */
    instant begun;      /* of the job */
    uint32_t key, moment, write;
    enum past_space space;
    uint32_t partition; /* with `after`: where the next page begins */
    uint8_t after[STORE_KEY_SIZE_MAX];
    size_t after_size;
    struct past_read found[PAST_KEYS]; /* by a listing or scan */
    uint32_t walk;                     /* ROLE_WALKER: the number of the job */
    struct dot from;
    uint64_t newer;    /* the time of the version that it has listed last; 0: none */
    uint64_t snapshot; /* ROLE_BACKUP: its id */
};

struct past_world {
    struct sim *sim;
    struct prng rng;
    uint64_t keep_ms, bytes_max;  /* the policy */
    bool is_off;                  /* the operator turns history off */
    bool is_final;                /* only the final checks send requests */
    instant turn_on_at, on_at[2]; /* when that is tried, and has succeeded for a namespace */
    uint64_t since_ms[2];         /* the horizon then */
    uint32_t think_us, wrong_clock, walks;
    struct past_actor actors[PAST_ACTORS];
    struct past_key keys[PAST_KEYS];
    struct past_write writes[PAST_WRITES_MAX];
    struct past_moment moments[PAST_MOMENTS_MAX];
    struct past_read reads[PAST_READS_MAX];
    uint32_t write_count, moment_count, read_count;
};

/* --- sim_past_client.c */
/* Chooses the next job of an actor. False: it has nothing to do. */
bool past_choose(struct past_world *world, struct past_actor *actor);
/* Starts the job that the actor's fields describe. */
void past_begin(struct past_world *world, struct past_actor *actor, enum op_kind kind);
/* Sends the next request of its job. */
void past_send(struct past_world *world, struct past_actor *actor, struct sim_node *peer);
void past_receive(struct past_world *world, struct past_actor *actor, const struct result *result);
/* Returns a recent, a new or an old moment. */
uint32_t past_pick_moment(struct past_world *world);
/* Returns the number at the start of a text. */
int64_t past_number(struct slice text);

/* --- sim_past_model.c */
/* Returns how far the time of a version may be from the true time of its write. */
uint64_t past_clock_error_ms(const struct past_world *world);
/* Returns whether the policy must still cover a time. */
bool past_is_kept(const struct past_world *world, enum past_space space, uint64_t ms);
/* Adds a moment. If there are too many, it returns the last one. */
uint32_t past_add_moment(struct past_world *world, uint64_t time);
void past_note_read(struct past_world *world, const struct past_read *read);
void past_note_version(struct past_world *world, struct past_actor *walker,
                       const struct result_version *version);
/* Checks a walk that has reached the oldest version. */
void past_check_walk(struct past_world *world, const struct past_actor *walker);
/* Compares every read with the versions that were listed. */
void past_check_reads(struct past_world *world);

#endif
