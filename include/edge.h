/* edge.h: HTTP on one side, `op` and `result` on the other. Pure: the driver owns the sockets, the
 * clock and the randomness, the edge owns everything HTTP says. One struct edge per peer, one
 * struct edge_conn per client connection. A connection may speak Redis' protocol instead of HTTP;
 * to the driver that is the same.
 *
 *        bytes read                op, slot                   result
 *   host ----------> receive   next --------> ticket, node    --------> reply
 *                       |       ^                                         |
 *                       v       |                                         v
 *                     input buffer              replies in request order: output ----> sent
 *
 * What the driver does for each connection:
 *   1. edge_set_wall once per turn of the loop, before anything else.
 *   2. Bytes came in: edge_conn_receive, then edge_conn_next until it is false; each op it gives
 * out is executed and answered exactly once by edge_conn_reply with the same slot, in any order.
 *   3. After replies and after edge_conn_sent call edge_conn_next again until it is false: requests
 *      that had to wait may be in the input already.
 *   4. Write edge_conn_output, report with edge_conn_sent. Read only while edge_conn_wants_read.
 *   5. Close when edge_conn_wants_close. (Shut down the sending side first and drain for a moment:
 *      the client may still be sending what we refused to read, and a reset would eat the answer.)
 *   6. At edge_conn_deadline call edge_conn_expire.
 * Also call json_object_seed of jansson once at start with a number that is not 0: otherwise the
 * library reads the system's randomness by itself. */
#ifndef GOSSAMER_EDGE_H
#define GOSSAMER_EDGE_H

#include "metrics.h"
#include "op.h"

#define EDGE_METRICS 3

/* What became of a setting when the configuration was read again. */
enum edge_change { CHANGE_NONE, CHANGE_APPLIED, CHANGE_WAITS /* for the next start */ };
#define EDGE_WHY_SIZE 512 /* bytes of a reason, its zero included */

/* Gives the setting called `key` another value, or with NULL reads all of them again where they
 * come from; the `change` of each tells what became of it. False: `why` says what is wrong, and
 * nothing has changed. */
typedef bool edge_configure(void *context, const char *key, const char *text,
                            char why[EDGE_WHY_SIZE]);

/* A setting of the program, for GET /v1/config. */
struct edge_setting {
    const char *key;
    const char *const *items; /* texts as a file has them */
    uint32_t count;           /* 0: it is not set */
    bool is_list;
    bool is_plain;    /* JSON spells it alike: a number, true or false */
    const char *from; /* which source set it; NULL: the default */
    bool is_fixed;    /* a change takes effect at the next start, or only when a cluster is born */
    bool is_inert;    /* it has no effect yet */
    enum edge_change change; /* at the last edge_configure */
};

/* A connection of a client, for GET /v1/debug/connections. */
struct edge_client {
    struct address from; /* family 0: a Unix socket */
    bool is_resp, is_tls;
    uint64_t age_ms;
    uint64_t requests;     /* that ever came; of Redis' commands each key counts */
    uint32_t open;         /* of them in work */
    size_t unread, unsent; /* bytes that came and wait for their turn; answers the client has not
                              taken */
};
/* Shows every open connection to `visit`, the oldest first. */
typedef void edge_visit(void *visitor, const struct edge_client *client);
typedef void edge_clients(void *context, edge_visit *visit, void *visitor);

/* What this peer's proxy has sent to an instance (catalog_name). */
struct edge_traffic {
    uint32_t open; /* requests under way */
    uint32_t pace; /* that ended lately, a second */
};
typedef struct edge_traffic edge_traffic_at(void *context, uint64_t name);

/* What this peer's proxy has done for a service since the start. */
struct edge_tally {
    struct slice service;
    uint64_t answered, failed;
    uint64_t us;      /* until answers began, all together */
    uint32_t waiting; /* requests that no instance may take now */
};
/* Tells the one at an index; false: there are not so many. */
typedef bool edge_tally_at(void *context, unsigned index, struct edge_tally *tally);

/* How far a peer is, in microseconds there and back: 0 for this one, UINT32_MAX: unknown. */
typedef uint32_t edge_distance_to(void *context, uint64_t id8);

/* Tells whether the keys of a namespace have one order (conflict=strong). */
typedef bool edge_is_ordered(void *context, struct slice ns);

/* Tells whether a namespace of Redis clients is about to get one order: they have to wait. */
typedef bool edge_is_awaited(void *context, struct slice ns);

/* Returns whether the peer has joined its cluster and knows the settings of its namespaces. */
typedef bool edge_is_joined(void *context);

/* Tells where a member of the cluster answers HTTP: family 0 where nobody knows. False: there are
 * not so many members. */
typedef bool edge_member_at(void *context, uint32_t index, struct address *http);

/* Bytes of memory that the process has, and had at most; 0: not known. */
struct edge_memory {
    uint64_t now, most;
};
typedef struct edge_memory edge_memory_of(void *context);

/* Called when a command on one connection has closed another one, or has given it output. */
struct edge_conn;
typedef void edge_closed(void *context, struct edge_conn *conn);

/* What the edge is told once. Pointers are borrowed for the life of the edge. */
struct edge_config {
    struct label name;          /* of this peer: Gossamer-Served-By, problem bodies */
    const char *version;        /* of the program */
    uint32_t value_max;         /* bytes of a body; at most VALUE_SIZE_MAX */
    uint32_t args_max;          /* elements of a Redis command; 0: RESP_ARGS_MAX */
    const char *const *hosts;   /* names allowed in Host besides IP literals and localhost */
    uint32_t host_count;        /* "*" allows every name */
    const char *const *origins; /* of browsers' pages that may call; "*" allows all with a token */
    uint32_t origin_count;
    const char *admin_token;       /* "" or NULL: none; then loopback has every scope */
    const struct tokens *tokens;   /* API tokens, as they are at each request; NULL: none */
    const struct catalog *catalog; /* services, likewise; NULL: none */
    uint64_t id8;                  /* of this peer, as the catalog names it */
    uint64_t header_timeout_us;    /* head complete; 0: 10 s */
    uint64_t idle_timeout_us;      /* between requests; 0: 60 s */
    uint64_t write_timeout_us;     /* client takes nothing; 0: 30 s */
    bool has_ui;                   /* the page at /ui/ is shown */
    uint32_t pipeline_max;         /* requests of one connection in work; 0: EDGE_PIPELINE_MAX */
    const struct edge_setting *settings; /* without secrets */
    uint32_t setting_count;
    edge_configure *configure;       /* NULL: nothing can be changed */
    edge_clients *clients;           /* NULL: nobody is shown */
    edge_traffic_at *traffic;        /* NULL: there is no proxy */
    edge_tally_at *tally;            /* same */
    edge_distance_to *distance;      /* NULL: all peers are equally far */
    edge_is_ordered *ordered;        /* NULL: no namespace is */
    edge_is_awaited *awaited;        /* NULL: databases of Redis clients stay as they are */
    edge_member_at *member;          /* NULL: nobody is known */
    edge_memory_of *memory;          /* NULL: not known */
    edge_closed *closed;             /* NULL: connections close themselves alone */
    void *context;                   /* handed to all of them */
    const char *resp_ns;             /* where keys of Redis clients are; NULL: "default" */
    const char *resp_notify;         /* notify-keyspace-events of theirs; NULL: "" */
    const char *const *resp_masters; /* names of masters that SENTINEL MASTERS lists */
    uint32_t resp_master_count;
    /* Where those of Consul's clients are. NULL: in CONSUL_KV_NS if that is strong, as in new
     * clusters, otherwise in "default". */
    const char *consul_ns;
    bool has_consul;        /* the peer listens for Consul's clients */
    edge_is_joined *joined; /* NULL: it always is */
    const char *etcd_ns;    /* where those of etcd's clients are; NULL: "etcd" */
    const char *datacenter; /* that Consul's clients are told; NULL: "dc1" */
    uint64_t seed;          /* random: keys made for POST, trace ids. Not for secrets */
    struct metrics *metrics[EDGE_METRICS]; /* summed for /metrics; [0] is the edge's own and is
                                            * written by it, the others (may be NULL) are read */
};

struct edge;

/* A registration that a file holds: the id of the instance, and what catalog.h reads. */
typedef void edge_registration(void *context, struct slice id, struct slice record);
/* edge_services_read takes a JSON document apart that registers services: an object with a name,
 * or a list of them, or {"services": such a list}. `file` is noted in each. False: `why` says what
 * is wrong, and those behind it were not told. */
bool edge_services_read(struct slice json, const char *file, edge_registration *tell, void *context,
                        char why[EDGE_WHY_SIZE]);

/* edge_load_text returns the JSON of GET /v1/services/NAME/load, with what `band` says of the load
 * ("above", "below"); the caller frees it. NULL: no memory. */
char *edge_load_text(const struct edge *edge, struct slice service, const char *band);

/* edge_new makes an edge; NULL when no memory is left. */
struct edge *edge_new(const struct edge_config *config);
/* edge_delete frees it; every connection must have been deleted before. */
void edge_delete(struct edge *edge);
/* edge_trace_policy says which requests are traced and shown by GET /v1/debug/traces: those that
 * take `slow_us`, and `share` of EDGE_SHARE_ALL. Until then only those whose clients want it. */
#define EDGE_SHARE_ALL 10000u
void edge_trace_policy(struct edge *edge, uint64_t slow_us, uint32_t share);
/* edge_traces_count returns how many there were. edge_traces_otlp writes those behind `*from`, as
 * far as they are still known, for a collector; the caller frees the text. NULL: no memory. */
uint64_t edge_traces_count(const struct edge *edge);
char *edge_traces_otlp(const struct edge *edge, uint64_t *from);
/* edge_set_wall tells the wall clock in ms since 1970: Date, keys made for POST. */
void edge_set_wall(struct edge *edge, uint64_t wall_ms);
/* edge_set_wall_us does the same in microseconds, which TIME of Redis reports. */
void edge_set_wall_us(struct edge *edge, uint64_t wall_us);

/* edge_leave has every answer from now on say that its connection ends: the driver is stopping. */
void edge_leave(struct edge *edge);

/* edge_conn_new makes a connection accepted at `now`. `is_loopback` tells that the client is on
 * this machine (loopback address or Unix socket). NULL when no memory is left. */
struct edge_conn *edge_conn_new(struct edge *edge, bool is_loopback, instant now);
/* edge_conn_trust lets the client do everything: it came through a socket whose file says who may
 * open it. */
void edge_conn_trust(struct edge_conn *conn);
/* edge_conn_crowd tells that there is no place for this client, and why; the text is borrowed. It
 * gets one answer: 503, unless it asks how the peer is (routes that need no permission, /metrics).
 * Before anything came, and for HTTP only. */
void edge_conn_crowd(struct edge_conn *conn, const char *why);
/* edge_conn_speak_resp makes it a connection of Redis' protocol; before anything came. False: no
 * memory. What an op's slices point at then lives until the next edge_conn_receive only. */
bool edge_conn_speak_resp(struct edge_conn *conn);
/* edge_conn_reached tells such a connection which address of this machine its client has reached,
 * and from where. */
void edge_conn_reached(struct edge_conn *conn, const struct address *here,
                       const struct address *from);
/* edge_conn_speak_consul has it answer as Consul's HTTP API; before anything came. */
void edge_conn_speak_consul(struct edge_conn *conn);
/* edge_conn_speak_etcd has it answer as the JSON gateway of etcd; before anything came. */
void edge_conn_speak_etcd(struct edge_conn *conn);
/* edge_conn_delete frees it, also with requests in work: their tickets must be cancelled by the
 * driver and never be answered to this connection. */
void edge_conn_delete(struct edge_conn *conn);

/* edge_conn_receive takes bytes as they were read, at most EDGE_INPUT_SLACK of them; they are
 * copied. OK; CLOSED when nothing more is read from this client (the bytes are dropped): flush the
 * output, then close. */
enum status edge_conn_receive(struct edge_conn *conn, instant now, struct slice bytes) MUST_USE;
/* edge_conn_unread returns what came and was not looked at yet; until the next call. */
struct slice edge_conn_unread(const struct edge_conn *conn);
/* edge_conn_end tells that the client will send no more (end of file): what it asked is still
 * answered, then edge_conn_wants_close. */
void edge_conn_end(struct edge_conn *conn);
/* edge_conn_next gives out the next complete request and its slot; false when there is none now.
 * Everything the edge can answer or refuse alone is answered on the way. The op's slices live
 * until the reply to this slot, `body` until the next edge_conn_next or edge_conn_receive. */
bool edge_conn_next(struct edge_conn *conn, struct op *op, uint32_t *slot);
/* --- the memory that clients make a peer hold (docs/internals/security.md#memory) */
#define EDGE_BUDGET (256u << 20) /* bytes */
/* edge_conn_account measures a connection, and returns how many bytes of the budget it uses. The
 * driver calls it whenever it has flushed one. Far beyond the budget it may cut the connection. */
size_t edge_conn_account(struct edge_conn *conn);
/* edge_has_memory returns whether some of the budget is left. */
bool edge_has_memory(const struct edge *edge);
/* edge_hold counts memory that belongs to no connection, when it changes from `before` to `now`. */
void edge_hold(struct edge *edge, size_t before, size_t now);

/* edge_conn_may_pause returns whether the driver may delay all commands of its script, as
 * it does after an OP_PAUSE. */
bool edge_conn_may_pause(const struct edge_conn *conn);

/* edge_conn_reply renders the answer of one slot given out by edge_conn_next; it reaches the output
 * once all earlier requests are answered. `result` is only read during the call. With is_more the
 * slot stays open for the results that follow. */
void edge_conn_reply(struct edge_conn *conn, uint32_t slot, instant now,
                     const struct result *result);

/* edge_conn_output returns the bytes to be written, contiguous; they live until the next call that
 * changes this connection. */
struct slice edge_conn_output(const struct edge_conn *conn);
/* edge_conn_sent drops the first `size` bytes of the output: the kernel took them. */
void edge_conn_sent(struct edge_conn *conn, size_t size);
/* edge_conn_wants_close tells that everything is answered and flushed and nothing more is read. */
bool edge_conn_wants_close(const struct edge_conn *conn);
/* edge_conn_wants_read is false while too much is unsent or unanswered (back-pressure) and after
 * the end of reading. */
bool edge_conn_wants_read(const struct edge_conn *conn);
/* edge_conn_pending counts the requests given out and not yet answered. */
unsigned edge_conn_pending(const struct edge_conn *conn);
/* edge_conn_is_stream tells that the answer to its newest request goes on until one side ends it:
 * who waits for answers must not wait for this one. */
bool edge_conn_is_stream(const struct edge_conn *conn);

/* edge_conn_show fills in what the edge knows of a client: all but from, is_tls and age_ms. */
void edge_conn_show(const struct edge_conn *conn, struct edge_client *client);

/* edge_conn_deadline tells when edge_conn_expire is next due, INSTANT_NEVER when nothing is. It
 * changes with every call on this connection; being called early is harmless. */
instant edge_conn_deadline(const struct edge_conn *conn);
/* edge_conn_expire ends what is too slow at `now`: a head or a body (408, then close), an idle
 * connection (close), a client that takes nothing (close; the output is dropped). */
void edge_conn_expire(struct edge_conn *conn, instant now);

#endif
