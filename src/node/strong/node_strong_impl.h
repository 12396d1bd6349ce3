/* node_strong_impl.h: what the files of strong offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_STRONG_IMPL_H
#define GOSSAMER_NODE_STRONG_IMPL_H

#include "node_strong.h"
#include "gc/node_gc.h"
#include "request/node_request.h"
#include "txn.h"

#define ANSWERS_MAX (VALUE_SIZE_MAX - 32u) /* bytes: with what is said of them they are a value */
#define TRIES_MAX 3u        /* retries of a round before changes that were never sent fail */
#define TXN_RECORD_NAME 32u /* digits of the key of a transaction's record */

/* node_strong.c */
/* node_strong_begin has a task wait for a round on its key, whose ballot is above `above`. */
void node_strong_begin(struct node *node, struct node_task *task, uint64_t above);
void node_strong_look(struct node *node, struct node_task *round, enum status status,
                      struct slice row);
void node_strong_wrote(struct node *node, struct node_task *round, enum status status);

/* node_strong_apply.c */
struct blob *node_strong_blob(const struct crdt_object *object);
/* Those that a transaction holds up are next. */
void node_strong_release(struct node_task *round);
/* Those that wait for news look again: all, or of those that take it only the first. */
void node_strong_unpark(struct node_task *round, bool is_all);
bool node_strong_apply(struct node *node, struct node_task *round);
void node_strong_tell(struct node *node, struct node_task *round, const struct quorum_output *done);

/* node_strong_space.c */
/* Checks a task's change from `before` to `after` against free disk space and the quota of its
 * namespace. OK, NO_SPACE, QUOTA. */
enum status node_strong_admits(struct node *node, struct node_task *task,
                               const struct crdt_object *before, const struct crdt_object *after);
/* Returns whether the version that a round proposes may be stored on nearly full disks. */
bool node_strong_may_use_reserve(const struct node_task *round);
/* Returns whether a round is needed for more than to repair this peer's own copy. */
bool node_strong_has_client(const struct node_task *round);
/* Returns whether a round should try to answer from this peer's row without a promise, because
 * disks refused its earlier attempts. As for any read, a quorum must then show the same version. */
bool node_strong_only_reads(struct node *node, const struct node_task *round);
/* Names the full replicas in the outcome of a change that was refused with NO_SPACE. */
void node_strong_name_full(struct node *node, const struct node_task *task,
                           struct node_outcome *outcome);

/* node_strong_pages.c */
struct redis_pages;
/* For what commands do to the value of a round. */
struct redis_pages *node_pages_begin(struct node *node, struct node_task *round);
/* A reference to a page, if this peer has it at hand. */
struct blob *node_pages_here(struct node *node, uint64_t hash_prefix, struct slice ns,
                             struct slice key, const uint8_t *name);
/* Starts to read a page, so that node_pages_here will find it. */
void node_pages_warm(struct node *node, struct slice ns, struct slice key, const uint8_t *name);
/* Reads those that were not at hand, writes those that are new. NONE: there are none; READY: that
 * is over, and node_pages_status tells how it went. */
enum pages_way { PAGES_NONE, PAGES_WAIT, PAGES_READY };
enum pages_way node_pages_fetch(struct node *node, struct node_task *round);
enum pages_way node_pages_store(struct node *node, struct node_task *round);
enum status node_pages_status(const struct node_task *round);
/* An operation on a page has ended, and so does its task. Returns the round that can go on. */
struct node_task *node_pages_heard(struct node *node, struct node_task *child,
                                   const struct node_outcome *outcome);
/* Notes which pages of the value `before` are not in the one that takes its place. */
void node_pages_compare(struct node *node, struct node_task *round,
                        const struct crdt_object *before, const struct crdt_object *now);
/* Tells whether new ones were made so long ago that they may have been deleted since. */
bool node_pages_are_old(const struct node *node, const struct node_task *round);
/* Of the value that names the new ones a quorum has taken it; no owner has heard of it; some may
 * have. */
enum page_rest { PAGES_CHOSEN, PAGES_VOID, PAGES_UNKNOWN };
void node_pages_rest(struct node *node, struct node_task *round, enum page_rest rest);
/* Deletes those chunks named in suspects->body that the collection suspects->key does not
 * reference. */
void node_pages_check(struct node *node, const struct op *suspects, uint64_t hash_prefix);
void node_pages_end(struct node_task *round);
void node_pages_close(struct node *node);

/* node_strong_orphans.c */
/* Schedules a search for orphaned chunks in the partition of a key. */
void node_orphans_possible(struct node *node, uint64_t hash_prefix);

/* node_strong_edit.c */
/* Room that lives as long as the step. */
void *node_strong_room(void *effects, size_t size);
/* Makes the steps of a task; their answers are its object then. NOT_MODIFIED: no more than that. */
enum status node_strong_edit(struct node *node, struct node_task *task, struct crdt_object *object);
/* Has a task told `answers`, as a value of that revision. */
void node_strong_answer(struct node_task *task, struct slice answers, uint64_t revision);
/* The answers, if they are short enough to be kept. */
struct slice node_strong_answers(const struct node_task *task);
/* What a task is told of steps that were made before; false: nobody knows the answers any more. */
bool node_strong_edited(struct node_task *task, const struct crdt_once *known);
/* Writes an archived value if the key is absent, older, or to be replaced; as node_strong_edit. */
enum status node_strong_saved(struct node *node, struct node_task *task, struct crdt_object *object,
                              const struct crdt_order *order);

/* node_strong_table.c */
/* Does what a request to a table asks for; as above. */
enum status node_strong_table(struct node *node, struct node_task *task,
                              struct crdt_object *object);
/* What is told of a request that was done before, when nobody knows the reply any more. */
void node_strong_table_again(struct node_task *task, const struct crdt_once *known);

/* node_txn.c */
/* Has a transaction ended whose maker is silent: made if it was decided so, else given up. Then the
 * key that it was met at is let go. */
void node_txn_help(struct node *node, const struct dot *name, struct slice ns, struct slice key);
/* The same for one whose record is still there. */
void node_txn_left(struct node *node, struct slice ns, struct slice key);
/* Tells whether it is time for that, when somebody has waited so long for one of its keys. */
bool node_txn_is_stuck(struct node *node, const struct dot *name, uint64_t waited_us);

/* node_txn_key.c */
/* Does what a transaction asks of a key. OK: the row is written; NOT_MODIFIED: only told. */
enum status node_txn_key(struct node *node, struct node_task *task, struct crdt_object *object,
                         struct crdt_order *order);
/* Tells whether a task waits for news of its key, and there are none. */
bool node_txn_waits(struct node *node, struct node_task *task, const struct crdt_object *object);
/* Tells whether a task has to wait until a transaction has let the key go. */
bool node_txn_holds_up(struct node *node, struct node_task *task, const struct crdt_object *object,
                       const struct crdt_order *order);

/* node_txn_record.c */
/* How many replicas the records of a request need; 0: as many as the cluster has by default. */
uint8_t node_txn_replicas(const struct node *node, struct slice request);
/* The owners of a key as the member list shows them. All is 0 for a key of another cell. */
struct txn_owners {
    uint8_t quorum;    /* a majority of all */
    uint8_t reachable; /* not known to be down */
};
struct txn_owners node_txn_owners(struct node *node, struct slice ns, struct slice key);

/* node_txn_once.c */
/* The request of a transaction, with one more part if it is to be made once. */
struct slice node_txn_once(struct node *node, struct node_task *task);
/* Tells whether a part is that one. */
bool node_txn_is_once(const struct txn_part *part);
/* What came of the first try of a request, as that part tells it. OK; MISMATCH: that was another
 * request. */
enum status node_txn_repeated(struct node *node, struct slice request, struct slice answers,
                              bool *is_then);

/* node_strong_writer.c */
#define WRITERS 131072u /* keys of which it is known who writes them */
struct strong_writers {
    struct strong_writer {
        uint64_t row;  /* hash of its key */
        uint64_t peer; /* who wrote the last version, id8 */
        uint64_t edge; /* through whom the last change came that we made */
        uint8_t moves; /* how often it was another peer than before, up to MOVES_MAX */
    } keys[WRITERS];
};
/* A version of the key came from that peer. */
void node_strong_heard(struct node *node, const struct node_task *task, uint64_t peer);
/* Somebody else wrote the key at the same time. Returns how much longer than after other failures
 * the round may have to wait. */
uint64_t node_strong_contended(struct node *node, const struct node_task *round);
/* Tells whether the peer that has sent all changes in a round may go on itself from now on. It
 * hears that with its answer. */
bool node_strong_gives(struct node *node, struct node_task *round);

/* node_strong_state.c */
#define HELD 65536u /* keys whose last version was ours; any other costs a promise */
/* A version that a quorum accepted from this peer. */
struct strong_held {
    uint64_t row, version, layout;
};
struct node_strong {
    struct map rounds; /* row key -> TASK_ROUND */
    struct strong_held held[HELD];
    struct strong_writers writers;
};
/* Allocates the state at its first use. NULL: out of memory. */
struct node_strong *node_strong_state(struct node *node);
/* Returns the slot of a round's key, which may hold another key, and the key's id in `row`. */
struct strong_held *node_strong_held(struct node *node, const struct node_task *round,
                                     uint64_t *row);
uint64_t node_strong_row_id(const struct node *node, const struct node_task *task);
/* Notes that a version in our row is the last one, and that we may go on under its ballot. */
void node_strong_hold(struct node *node, const struct node_task *task, uint64_t version,
                      uint64_t layout);
/* Who writes keys; NULL: there is no room for that. */
struct strong_writers *node_strong_writers(struct node *node);
/* Returns whether this peer may vote on the key: it has lost no promise for it. */
bool node_strong_votes(struct node *node, const struct node_task *task);
/* The round that a task is in. */
struct node_task *node_strong_round(const struct node *node, const struct node_task *task);

/* The row key of a task, written into `buffer`. */
static inline struct slice strong_key(const struct node_task *task,
                                      uint8_t buffer[STORE_KEY_SIZE_MAX])
{
    return store_key_obj(task->hash_prefix, task->op.ns, task->op.key, buffer);
}

/* node_strong_absent.c */
#define ABSENT 65536u /* places of rows that are not there, but promised */
struct strong_absent {
    uint64_t row, ballot; /* hash of its key, and what was promised for it */
    uint64_t others;      /* at least what was promised for any other row with this place */
};
/* At least the latest ballot promised for a row that is not there. */
uint64_t node_strong_absent(const struct node *node, const struct node_task *task);
/* Promises a ballot above that for such a row. False: it has to be written into the row. */
bool node_strong_remembers(struct node *node, const struct node_task *task, uint64_t ballot);

/* node_strong_vote.c */
uint64_t node_strong_below(struct node *node, const struct node_task *task);
/* Above every stamp in rows of the task's partition that were collected. */
uint64_t node_strong_collected(const struct node *node, const struct node_task *task);
void node_strong_alone(struct node *node, struct node_task *task, enum status status);

#endif
