/* host_room.h: the state of the running daemon.
 *
 *   sockets, timer, threads --event--> host_step --effects--> sockets, threads
 *
 * The folders of src/host are layers. From the lowest: os; config and storage; core; net; proxy,
 * certs and checks; the files in src/host itself; launch.
 *
 * Host moves bytes and completions and decides nothing about peers or keys. */
#ifndef GOSSAMER_HOST_ROOM_H
#define GOSSAMER_HOST_ROOM_H

#include <ev.h>

#include "config/host_config.h"
#include "edge.h"
#include "files.h"
#include "node.h"
#include "os/host_log.h"
#include "storage/host_identity.h"
#include "storage/host_storage.h"

/* Watcher priorities: libev runs higher ones first, whatever kind they are. A stalled peer reads
 * the acknowledgements that wait before it judges its neighbours. */
#define HOST_PRIORITY_UDP EV_MAXPRI
#define HOST_PRIORITY_LINK 1
#define HOST_PRIORITY_REST 0
#define HOST_PRIORITY_TIMER EV_MINPRI

#define HOST_LISTENERS_MAX 4u      /* of one kind; no reason but a bound */
#define HOST_READ_SIZE (64u << 10) /* bytes of one read */
#define HOST_COMPLETIONS_MAX 1024u /* of the store, visited in one go */
#define HOST_STOP_US INSTANT_S(10) /* a graceful stop takes at most this */
#define HOST_LINKS_MAX 512u        /* connections this peer makes, and the node holds */
#define HOST_PIPELINE_MAX 16u      /* requests of one client in work: their replies take memory */

struct host_udp;
struct host_links;
struct host_http;
struct host_dns;
struct host_proxy;
struct host_resolve;
struct host_authority;
struct host_certs;
struct host_checks;
struct host_flow;
struct host_services;
struct host_collector;
struct host_order;
struct host_otlp;
struct host_ports;
struct host_scale;
struct host_tls;

/* One running peer. */
struct host {
    struct host_config *config;                  /* borrowed */
    struct edge_setting settings[SETTING_COUNT]; /* the same, for clients */
    struct host_log log;
    struct metrics metrics;      /* the host's own */
    struct metrics edge_metrics; /* written by the edge */
    instant usage_at;            /* when host_usage last measured; 0: never */
    uint64_t usage_cpu_us;       /* CPU time of the process at that moment */
    bool wants_huge_pages;       /* as of that measurement */
    struct host_directory directory;
    struct seal_keyring keyring;
    struct host_storage *storage; /* owned, as everything below */
    struct place_cache *tables;
    char *seeds;             /* comma separated */
    bool are_seeds_volatile; /* see struct node_config */
    uint8_t tags[TAGS_SIZE_MAX];
    struct node *node;
    uint64_t members_digest, members_hash; /* what host_members.c has seen, and written */
    bool is_recovering;                    /* the node's copies did not count after its last step */
    struct edge *edge;
    _Atomic unsigned *shared_notify; /* see host_shared.h */
    struct host_udp *udp;
    struct host_links *links;
    struct host_http *http;
    struct host_dns *dns;         /* NULL: nobody may ask */
    struct host_proxy *proxy;     /* same */
    struct host_tls *tls;         /* NULL: clients speak plain HTTP */
    struct host_tls *certs;       /* of the proxy; NULL likewise */
    struct host_resolve *resolve; /* the lookup of the seeds; NULL: none is running */
    struct host_checks *checks;
    struct host_ports *ports;
    struct host_flow *flows; /* those that the daemon itself runs */
    uint64_t flow_serial;    /* counts their ops */
    struct host_services *services;
    struct files_config files;
    struct host_collector *collector;
    struct host_certs *certs_driver;
    struct certs *certificates;       /* of that driver */
    struct host_authority *authority; /* NULL without http.tls.managed */
    bool keeps_sockets;       /* systemd holds the clients' listening sockets across a restart */
    bool has_inherited;       /* and has passed them on, so clients may be waiting there */
    ev_timer audit;           /* until the next attempt to store audit entries */
    bool is_auditing;         /* that timer or an attempt is running; a stop waits for it */
    struct host_order *order; /* NULL: namespaces of Redis clients stay as they are */
    struct host_scale *scale; /* NULL: nobody is to be called */
    struct host_otlp *otlp;   /* NULL: nobody collects traces */
    /* the loop */
    struct ev_loop *loop;
    ev_prepare prepare, ready; /* the second until a supervisor knows that the peer serves */
    ev_check check;
    ev_timer timer, watchdog, look, started, alive;
    ev_async wake;
    ev_signal signals[3];
    instant ready_at; /* when it is notified at the latest; 0: it has been */
    instant now;      /* read once per turn and after long work */
    uint64_t wall_ms;
    uint16_t wall_us; /* microseconds within that millisecond */
    struct effects effects;
    uint32_t performed;       /* effects performed already */
    bool is_sending;          /* peers are sent bytes that lie in there when the turn ends */
    unsigned timer_skips;     /* turns the node's timer has waited for datagrams */
    instant timer_until;      /* before this, it may run without another poll */
    bool is_restless;         /* work is left: the next turn must not wait */
    bool is_stopping;         /* it was told to stop, and finishes the requests in progress */
    bool is_closing;          /* it accepts no more clients, and disconnects the others */
    bool is_ending, is_ended; /* the node writes its last; it did */
    instant drained_at; /* when other peers have stopped forwarding requests; 0: not draining */
    instant stop_at;    /* the end of a graceful stop, or of this part of it */
    int exit;           /* status to leave with */
};

/* --- The only calls from the folders up into the event loop (host_loop.c). */

/* host_refresh reads both clocks. */
void host_refresh(struct host *host);
/* host_step is the one place where an event is handed to the node; time is filled in here. */
void host_step(struct host *host, struct event *event);
/* host_step_callback is host_step for callbacks whose context is the host. */
void host_step_callback(void *context, struct event *event);
/* host_ask hands requests of clients to the node and follows them as far as they get without a disk
 * or another peer. The caches of the processor hold the code of one stage, and what a handful of
 * requests touch: give it so many. */
void host_ask(struct host *host, struct event *events, uint32_t count);

#endif
