/* sim_edge.h: the profile `frontend`. Its clients send bytes to the real front ends
 * (src/frontends/edge) of simulated peers and know only the bytes that come back
 * (docs/internals/simulator.md#the-front-ends).
 *
 *   sim_edge          the plan and the phases of a run
 *   sim_edge_conn     connections; drives the front ends as the daemon does
 *   sim_edge_client   when clients connect, send and hang up
 *   sim_edge_codec    requests and replies in RESP and HTTP
 *   sim_edge_history  the list-append history and its checker (sim_edge_history.h)
 *   sim_dialog        the profile `dialogs` (sim_dialog.h)
 *   sim_edge_trips    the profile `trips`, which uses the same connections
 *   sim_edge_append, _cas, _queue, _bank, _mset, _drop, _watch, _lock, _whole, _notify, _order
 *   sim_edge_counter, _pubsub, _expiry, _query, _tracking, _move, _erase
 *                     the workloads */
#ifndef GOSSAMER_SIM_EDGE_H
#define GOSSAMER_SIM_EDGE_H

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "edge.h"
#include "sim.h"

#define FRONT_PEERS_MAX 6u
#define FRONT_CLIENTS_MAX 16u
#define FRONT_CONNS_MAX 64u   /* includes those that only the peer still has open */
#define FRONT_PENDING_MAX 64u /* unanswered requests of one connection */
#define FRONT_IDS_MAX 20000u  /* transactions or elements of one workload */
#define FRONT_TEXT_SIZE 2048u /* of a request that is formatted in one piece */
#define FRONT_NS "app"        /* the strong namespace behind RESP, HTTP and Consul */
#define FRONT_KEYS_NS "names" /* the strong namespace of FRONT_KEYS */
#define FRONT_QUERY_NS "rows" /* and of FRONT_QUERY */
#define FRONT_FLUSH_NS "db1", "db2", "db3", "db4", "db5", "db6", "db7" /* also flushed */
#define FRONT_MOVE_NS "db8", "db9"                                     /* of FRONT_MOVE */
#define FRONT_COUNT(array) ((uint32_t)(sizeof(array) / sizeof(*(array))))

enum front_protocol { FRONT_RESP, FRONT_HTTP, FRONT_CONSUL, FRONT_ETCD, FRONT_S3, FRONT_SITE };

/* What a client knows about a request. An unknown one may take effect later, or never. */
enum front_outcome { FRONT_UNKNOWN, FRONT_DONE, FRONT_REFUSED };

struct front;
struct front_client;
struct front_conn;

/* A parsed reply; the handler borrows it. */
struct front_reply {
    enum front_outcome outcome;
    unsigned status; /* HTTP; 0 for RESP and when the connection broke */
    /* RESP: a string, integer, null or array, and {"error": text} for an error. HTTP: the body if
     * it is JSON. Otherwise NULL. */
    json_t *value;
    const char *body; /* HTTP */
    size_t body_size;
    char etag[48];     /* HTTP, with its quotes */
    struct slice head; /* HTTP: the header section; not valid in a kept reply */
};

/* Receives the reply to a request, with the request's `tag`. It must not send anything. */
typedef void front_handler(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply);

/* A kind of client, with the invariants that its replies must satisfy. */
struct front_workload {
    const char *name;
    enum front_protocol protocol;
    size_t state_size; /* of the zeroed state that its clients share */
    /* Sends one request or a pipeline. Called when all earlier requests have been answered. */
    void (*next)(struct front_client *client);
    /* Reads and checks the final state with front_await; may be NULL. */
    void (*audit)(struct front_client *client);
};

/* A request that has not been answered yet. */
struct front_request {
    front_handler *handler; /* NULL: an error ends the connection, other replies are ignored */
    uint32_t tag;
    bool is_head; /* an HTTP HEAD request, whose response has no body */
};

struct front_client {
    struct front *front;
    const struct front_workload *workload;
    void *state;             /* of the workload */
    uint32_t index, rank;    /* among all clients; among those of its workload */
    struct front_conn *conn; /* NULL while it is not connected */
    uint32_t peer, session;  /* of the connection; sessions are numbered from 1 */
    struct front_request pending[FRONT_PENDING_MAX];
    uint32_t head, tail;
    struct buffer input;    /* received and not yet parsed */
    uint32_t step;          /* within an exchange of several round trips; 0 after a disconnect */
    uint64_t habit;         /* see front_pick */
    instant rest_until;     /* it sends nothing before */
    instant sent_at;        /* of the last pipeline */
    front_handler *on_push; /* of a subscriber: receives what arrives without a request */
    front_handler *on_resp3_push; /* receives the pushes between the replies of RESP3 */
    bool must_close;              /* the state of the connection is in doubt */
    bool is_streaming;            /* the next HTTP reply is complete at the first "}" of its body */
    uint32_t successes;           /* counted by the workload, for the progress check */
};

struct front {
    struct sim *sim;
    struct prng rng;
    struct front_client clients[FRONT_CLIENTS_MAX];
    uint32_t client_count, sessions;
    const char *ns;                /* of Redis and Consul clients; by default FRONT_NS */
    const char *const *strong;     /* namespaces, ending with NULL; by default FRONT_NS */
    struct front_net *net;         /* owned */
    struct front_history *history; /* owned */
    uint64_t ticks;                /* orders invocations and completions */
    bool is_clustered;             /* clients prefer peer-1, and every fourth one peer-0 */
    bool is_cluster_mode;          /* the peers have resp.cluster set */
    bool expects_rejections;       /* its clients also send requests that are invalid */
    bool has_dialogs; /* whose clients judge errors, and need names and addresses (sim_dialog.h) */
    bool is_ending;   /* the run only waits for one success of each workload */
    uint32_t loop_us; /* one iteration of a peer's event loop: replies within it come together */
    uint64_t habit;   /* of all clients; 0: each has its own */
    uint32_t replies, errors;  /* that clients have received */
    uint32_t think_us;         /* longest pause between two pipelines within a burst */
    uint32_t hang_ups;         /* per thousand pipelines */
    uint32_t splits;           /* per hundred deliveries */
    uint32_t padding;          /* bytes added to list elements, so that lists get chunked */
    struct files_world *files; /* of the profile `files`, or NULL */
    const struct files_config *files_config;
    struct certs *(*certs_of)(struct sim *sim, const struct sim_node *peer); /* may be NULL */
    struct front_reply kept; /* by front_keep; owns its value and body */
};

extern const struct front_workload FRONT_APPEND, FRONT_TXN, FRONT_CONSUL_CAS, FRONT_ETCD_CAS,
    FRONT_QUEUE, FRONT_BANK, FRONT_MSET, FRONT_DROP, FRONT_WATCH, FRONT_LOCK, FRONT_KEYS,
    FRONT_FLUSH, FRONT_PIPELINE, FRONT_COUNTER, FRONT_TREE, FRONT_PUBSUB, FRONT_EXPIRY,
    FRONT_NOTIFY, FRONT_ORDER, FRONT_QUERY, FRONT_TRACKING, FRONT_MOVE, FRONT_ERASE, FRONT_COPIES,
    FRONT_SCATTER;

/* --- sim_edge.c */
/* Makes the namespaces of the run strong, and waits until all peers know it. */
void front_make_strong(struct front *front);
/* Creates the state of a run, without clients. */
struct front *front_open(struct sim *sim);
void front_add_clients(struct front *front, const struct front_workload *workload, uint32_t count);
void front_set_clients(struct front *front, bool is_on);
/* Runs until each workload has succeeded once since its clients were turned on. */
void front_await_progress(struct front *front);
/* Stops the clients and checks the final state. */
void front_audit(struct front *front);
/* The hooks of struct sim_profile. */
void front_draw(uint64_t seed, struct sim_plan *plan);
void front_run(struct sim *sim);
void front_act(struct sim *sim, const struct sim_event *event);
void front_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                 const struct result *result);
void front_lost(struct sim *sim, const struct sim_node *peer);
void front_stored(struct sim *sim, struct slice ns, struct slice key,
                  const struct crdt_object *row);
void front_close(struct sim *sim);

/* --- sim_edge_conn.c */
void front_net_open(struct front *front);
void front_net_close(struct front *front);
/* Returns the front end of a running peer, or NULL if no client has connected since its boot. */
struct edge *front_net_edge(const struct front *front, uint32_t peer);
/* Tells whether no peer has a request of a client in flight or unread. */
bool front_net_is_idle(const struct front *front);
/* Connects the client to a running peer; NULL if too many connections are open. */
struct front_conn *front_conn_open(struct front_client *client, struct sim_node *peer);
void front_conn_send(struct front_conn *conn, struct slice bytes);
/* Detaches the client. The peer later sees a reset, or else the end of its input. */
void front_conn_close(struct front_conn *conn, bool is_reset);
/* The hooks of struct sim_profile. */
void front_net_act(struct front *front, uint32_t conn);
void front_net_reply(struct front *front, ticket asked, const struct result *result);
void front_net_lost(struct front *front, const struct sim_node *peer);

/* --- sim_edge_client.c */
/* What a SIM_PROFILE event is for: its `direction`. Its `conn` is the index. */
enum front_event { FRONT_CONN_DUE, FRONT_CLIENT_DUE, FRONT_HANG_UP, FRONT_EVENTS };
void front_schedule(struct front *front, uint64_t delay_us, enum front_event what, uint32_t index);
/* Connects the client to a random peer, unless it is connected. Returns whether it is then. */
bool front_client_connect(struct front_client *client);
void front_client_act(struct front_client *client);
void front_client_receive(struct front_client *client, struct slice bytes);
/* Closes the connection, if there is one. Unanswered requests end as FRONT_UNKNOWN. */
void front_client_disconnect(struct front_client *client);
/* Sends the bytes of one request. */
void front_send(struct front_client *client, struct front_request request, struct slice bytes);
/* Chooses one of `count` operations. Half of the clients keep to one or two of them. */
uint32_t front_pick(struct front_client *client, uint32_t count);
/* Calls `ask`, whose last request has the handler front_keep, and runs the simulation until that
 * is answered; repeats after errors. Returns the reply, or NULL if the run has failed. */
const struct front_reply *front_await(struct front_client *client,
                                      void (*ask)(struct front_client *client, uint32_t tag),
                                      uint32_t tag);
front_handler front_keep;

/* --- sim_edge_codec.c */
#define FRONT_IGNORE ((struct front_request){NULL, 0, false})
#define FRONT_ON(handler, tag) ((struct front_request){handler, tag, false})
/* Sends a Redis command. Spaces separate its words, and a tab stands for a space in a word. */
__attribute__((format(printf, 3, 4))) void
front_resp(struct front_client *client, struct front_request request, const char *format, ...);
/* Sends an HTTP request. The format gives the method and target, then any header fields, each
 * after "\r\n". */
__attribute__((format(printf, 4, 5))) void front_http(struct front_client *client,
                                                      struct front_request request,
                                                      const char *body, const char *format, ...);
/* Appends to a text in a buffer of FRONT_TEXT_SIZE bytes. */
__attribute__((format(printf, 2, 3))) void front_add(char *text, const char *format, ...);
/* Parses one reply and returns its size, or 0 if it is incomplete. Release it afterwards. */
size_t front_parse(struct front_client *client, struct slice bytes, struct front_reply *reply);
void front_reply_release(struct front_reply *reply);
/* Returns the value of a RESP integer or of a string that starts with a number; 0 for null. */
int64_t front_number(const json_t *value);
/* Returns the text of a string, and "" for anything else. */
const char *front_text(const json_t *value);

#endif
