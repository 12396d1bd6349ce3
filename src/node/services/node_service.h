/* node_service.h: the door of service: the services that people run, as all peers know them
 * (node_service.c), and the checks this peer makes of their instances (node_check.c). */
#ifndef GOSSAMER_NODE_SERVICE_H
#define GOSSAMER_NODE_SERVICE_H

#include "runtime/node_core.h"

#include "catalog.h"
#include "heap.h"
#include "list.h"
#include "map.h"

/* The death that this peer is trying to confirm (node_death.c). */
struct death_inquiry {
    uint64_t subject, incarnation;
    instant started, ask_at; /* `started` identifies the inquiry; 0: there is none */
};

/* The state of the copies from one subtree of other cells (node_remote.c). */
struct remote_source {
    instant wanted, current; /* the copies must be as recent as the first, and are as the second */
    instant behind_since;    /* when the attempts to catch up began; 0: none is in progress */
    instant retry_at;        /* when the request in flight times out; 0: there is none */
};

struct node_remote {
    struct remote_source sources[CELL_DEPTH_MAX]; /* by the bit at which the subtree branches off */
    struct list waits;                            /* requests that wait for recent copies */
    uint32_t follower_count;                      /* blocking queries that include other cells */
    instant idle_at; /* when the copies are dropped unless they are used again; 0: there are none */
    instant merged_at; /* when copies from a cell that has merged with ours are dropped, or 0 */
};

struct node_services {
    struct node_remote remote;
    struct death_inquiry inquiry;
    struct heap due;          /* of checks */
    struct map checks, asked; /* by instance and check; by the number of the try under way */
    struct heap waits;        /* until when clients wait for a change */
    struct map waiters;       /* ticket -> the wait of a client */
    struct map awaited;       /* service name -> list of its waits, the oldest first; owned */
    uint64_t compared;        /* catalog_changed when the waits were last compared with it */
    instant compare_from;     /* the earliest time for the next comparison */
    struct list drains;       /* clients that wait until an instance gets nothing */
    uint32_t drain_count;
    uint64_t number; /* of the last try */
    uint32_t turn;
    bool is_stale;       /* who checks what has to be found anew */
    instant forget_at;   /* what was taken out long ago is dropped */
    bool has_agreed;     /* another peer has had the same catalog since this one started */
    bool has_compared;   /* the catalog has been up to date at some time since the start */
    bool is_restored;    /* the catalog was read from the disk, so it may have missed changes */
    bool has_reported;   /* checks_report_lost has run */
    uint8_t learn_count; /* of members whose catalog was requested at the start */
};

/* --- node_service.c */

/* The store is open: changes are numbered by the time of day from now on. */
void node_services_opened(struct node *node);
/* Called when this peer has read or created the placement list. If it is the only peer on that
 * list, its catalog is complete. */
void node_services_placed(struct node *node);
/* SERVICE, HEALTH, SERVICES, DRAIN, BEAT, LOAD, CATALOG. */
void node_services_message(struct node *node, uint64_t peer, const struct message *message);
/* A PING told the digest of another peer. */
void node_services_heard(struct node *node, uint64_t peer, uint64_t digest);
/* Starts a comparison of routes and external nodes if a peer of another cell has different ones. */
void node_services_compare_shared(struct node *node, uint64_t peer,
                                  const struct message_table *table);
/* Something of a member changed: its rank, its address, or its name. */
void node_services_member(struct node *node, uint64_t id8);
/* What a client asks. */
void node_services_begin(struct node *node, struct node_task *task);

/* --- node_service_wait.c */

/* SERVICE_WAIT: answers when something changed, or when the time is up. */
void node_service_wait(struct node *node, const struct op *op, ticket asker);
/* The client is gone. */
void node_service_cancel(struct node *node, ticket asker);

/* --- node_remote.c */

/* Called once a second. Refreshes the copies from other cells while they are in use. */
void node_remote_poll(struct node *node);

/* --- node_death.c */

/* Answers SERVICE_CONFIRM. */
void node_death_confirm(struct node *node, const struct op *op, ticket asker);
/* Handles a MESH message about MESH_DEATH. */
void node_death_message(struct node *node, uint64_t peer, const struct message_mesh *message);

/* --- node_drain.c */

/* The driver has counted. */
void node_drain_counted(struct node *node, const struct event *event);

/* --- node_check.c */

/* The driver has looked. */
void node_check_done(struct node *node, const struct event *event);

/* --- node_spent.c */

/* node_spent_tell takes what clients of the proxy have asked for here. */
void node_spent_tell(struct node *node, const struct event *event);
/* A peer tells the same, or what they have asked for everywhere. */
void node_spent_message(struct node *node, uint64_t peer, const struct message_spent *spent);

/* --- node_machine.c */

/* Starts or ends draining this peer. */
void node_machine_drain(struct node *node, bool is_draining);

#endif
