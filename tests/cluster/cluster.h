/* cluster.h: real daemons on this machine for the tests in this directory: own ports, own
 * directories, killed by pid, never two tests' worth left behind. */
#ifndef GOSSAMER_CLUSTER_CLUSTER_H
#define GOSSAMER_CLUSTER_CLUSTER_H

#include <errno.h>
#include <sys/types.h>

#include "client.h"
#include "scratch.h"

#define CLUSTER_PEERS_MAX 64
#define CLUSTER_EXTRAS_MAX 16 /* further arguments of one daemon */

struct peer {
    pid_t pid; /* 0: not running */
    uint16_t http, mesh;
    char directory[128], log[128], name[16];
    char seed[32];        /* "" for the founder */
    const char *key_file; /* NULL: that of the cluster; "": none */
    const char *daemon;   /* what it runs from its next start on; NULL: cluster_daemon */
    struct client client;
};

struct cluster {
    char directory[SCRATCH_SIZE];
    char key_file[128];
    unsigned count; /* peers ever made */
    struct peer peers[CLUSTER_PEERS_MAX];
};

/* The cluster of the running test: a program has one at a time. */
extern struct cluster cluster;

/* The tests of this file share a cluster of `peers` peers. `arguments` is NULL, or a list of
 * further arguments for the daemons that ends with NULL. */
#define TEST_CLUSTER(peers, arguments)                                                             \
    FIXTURE(cluster_up)                                                                            \
    {                                                                                              \
        cluster_open_with(peers, arguments);                                                       \
        return 0;                                                                                  \
    }                                                                                              \
    TEST_FILE(cluster_up, cluster_down)
/* Arguments that make peers run anti-entropy every second. */
extern const char *const cluster_syncing[];
/* A teardown fixture: stops the cluster and forgets the keys that were written. */
int cluster_down(void **state);

/* cluster_daemon returns the path of the daemon under test: $GOSSAMERD, or $BUILD/gossamerd. */
const char *cluster_daemon(void);
/* cluster_tool returns the absolute path of $BUILD/gossamer. */
char *cluster_tool(void);
/* cluster_tool_in_path puts the directory of that program at the front of $PATH. */
void cluster_tool_in_path(void);
/* cluster_open makes a directory, a cluster key and `count` peers, starts them and waits until each
 * sees all. The assertions in here and below fail the running test. */
void cluster_open(unsigned count);
/* cluster_open_with starts them with further arguments. */
void cluster_open_with(unsigned count, const char *const *extras);
/* cluster_close kills what runs and removes the directory. It prints the ends of the logs first
 * when a daemon ended by itself or a sanitizer spoke. */
void cluster_close(void);
/* cluster_add makes one more peer without starting it. All but the first know that one as seed. */
struct peer *cluster_add(void);
/* peer_knows gives a peer another seed, NULL: none. */
void peer_knows(struct peer *peer, const struct peer *seed);
/* peer_start starts a peer that does not run. */
void peer_start(struct peer *peer);
/* peer_start_with adds arguments, a list that ends with NULL. */
void peer_start_with(struct peer *peer, const char *const *extras);
/* peer_kill sends SIGKILL; peer_stop SIGTERM and returns the exit status. */
void peer_kill(struct peer *peer);
int peer_stop(struct peer *peer);
/* peer_answers waits until the peer answers at all, at most 20 s; false when it ended instead. */
bool peer_answers(struct peer *peer);

/* cluster_await_full waits until every running peer sees `alive` live peers, all of them owners,
 * no partition moving, and is ready. */
void cluster_await_full(unsigned alive);
/* cluster_await asks `is_true` until it says so, at most `seconds`; fails the test naming `what`.
 */
typedef bool cluster_condition(void *context);
void cluster_await(cluster_condition *is_true, void *context, unsigned seconds, const char *what);

/* cluster_keeps_secret fails the test if a peer has logged this text. */
void cluster_keeps_secret(const char *secret);

/* cluster_number reads a number at "a.b" of a JSON document; -1 when it is not there. */
int64_t cluster_number(const json_t *document, const char *path);

/* --- the keys of a test: key i has a value of its own, so that a wrong answer shows */

struct keys {
    unsigned count, acknowledged;
    uint8_t *is_acknowledged; /* one per key */
};
extern struct keys keys;

/* keys_put writes key `i` through a peer and notes a 2xx; returns the status. */
unsigned keys_put(unsigned i, struct peer *peer);
/* keys_verify reads every acknowledged key from every running peer and fails the test unless each
 * answer has exactly the bytes. 503 is tried again for a while: a peer may still be catching up. */
void keys_verify(void);

#endif
