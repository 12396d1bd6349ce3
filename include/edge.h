/* edge.h: the front end. It parses the requests of clients into a `struct op` for the core, and
 * renders each `struct result` as a reply. It is pure: the driver (the daemon or the simulator)
 * owns the sockets, the clock and the randomness, and treats all protocols alike.
 *
 * A peer has one `struct edge`. A *listener* is a row of proto/listeners.def: a protocol that the
 * peer can serve. Each client connection is a `struct edge_conn` of one listener. A *slot* is the
 * number of a request that is in flight on a connection.
 *
 *        bytes read                op, slot                   result
 *   host ----------> receive   next ----------------> node  ----------> reply
 *                       |       ^                                         |
 *                       v       |                                         v
 *                     input buffer              replies in request order: output ----> sent
 *
 * The driver calls edge_set_wall at the start of each loop iteration. For each connection:
 *   1. When bytes arrive, call edge_conn_receive, then edge_conn_next until it returns false.
 *   2. Execute each op, and pass its result to edge_conn_reply with the same slot, in any order.
 *   3. After edge_conn_reply and edge_conn_sent, call edge_conn_next again until it returns false,
 *      because requests may have been waiting in the input.
 *   4. Write edge_conn_output, and report it with edge_conn_sent. Read only while
 *      edge_conn_wants_read is true.
 *   5. Close when edge_conn_wants_close is true. Shut down the sending side first and drain the
 *      socket briefly: the client may still be sending, and a reset would discard the last reply.
 *   6. At edge_conn_deadline, call edge_conn_expire.
 *
 * The driver must also call jansson's json_object_seed once at startup, with a number other than 0.
 * Otherwise that library reads the system's randomness by itself. */
#ifndef GOSSAMER_EDGE_H
#define GOSSAMER_EDGE_H

#include "metrics.h"
#include "op.h"

struct edge;
struct edge_conn;
struct flow;

/* --- listeners */

enum edge_listener_id {
#define LISTENER(NAME, ...) LISTENER_##NAME,
#define HTTP_LISTENER LISTENER
#include "listeners.def"
#undef HTTP_LISTENER
#undef LISTENER
    LISTENER_COUNT
};

/* A row of proto/listeners.def. */
struct edge_listener {
    const char *name;   /* its settings are `name.listen` and `name.tls` */
    const char *scheme; /* of its URLs; with TLS, an "s" is appended */
    const char *tag;    /* the member tag that advertises its URL to other peers, or NULL */
    /* Clients may stay idle forever, so the driver enables TCP keepalive. It also calls
     * edge_conn_set_addresses. */
    bool is_long_lived;
    bool is_internal; /* it has no socket and no settings: the driver connects to it in process */
    /* What the driver sends to a client over the connection limit before it closes the connection.
     * NULL: it calls edge_conn_over_limit, and the protocol replies. */
    const char *limit_error;
    const char *plaintext_error; /* for a client that omits the TLS handshake, or NULL */
    const struct edge_protocol *protocol;
    const struct edge_routes *routes; /* NULL unless it is an HTTP API, which also accepts HTTP/2 */
};

/* edge_listener returns a row of the table. */
const struct edge_listener *edge_listener(enum edge_listener_id id);

/* --- what the driver provides */

#define EDGE_METRICS 3
#define EDGE_WHY_SIZE 512 /* bytes of an error message, including the terminator */

/* What happened to a setting when the configuration was reloaded. */
enum edge_change { CHANGE_NONE, CHANGE_APPLIED, CHANGE_WAITS /* for the next start */ };

/* Changes the setting `key`, or reloads all settings if `key` is NULL, and updates the `change` of
 * each. On failure it returns false, explains in `why`, and changes nothing. */
typedef bool edge_configure(void *context, const char *key, const char *text,
                            char why[EDGE_WHY_SIZE]);

/* A setting of the daemon. */
struct edge_setting {
    const char *key;
    const char *const *items; /* its values, as written in a file */
    uint32_t count;           /* 0: it is not set */
    bool is_list;
    bool is_plain;           /* a number or a boolean, which JSON does not quote */
    const char *from;        /* the source that set it; NULL: the default */
    bool is_fixed;           /* a change takes effect at the next start, or only in a new cluster */
    enum edge_change change; /* at the last edge_configure */
};

/* A client connection, for GET /v1/debug/connections. */
struct edge_client {
    const struct edge_listener *listener;
    struct address from; /* family 0: a Unix socket */
    bool is_tls;
    uint64_t age_ms;
    uint64_t requests;     /* slots used so far; a request with several keys may use several */
    uint32_t open;         /* ops in flight */
    size_t unread, unsent; /* bytes of input not yet parsed, and of output not yet sent */
};
/* Calls `visit` for every open connection, the oldest first. */
typedef void edge_visit(void *visitor, const struct edge_client *client);
typedef void edge_clients(void *context, edge_visit *visit, void *visitor);

/* The traffic from this peer's proxy to the service instance with a given catalog_name. */
struct edge_traffic {
    uint32_t open; /* requests in flight */
    uint32_t rate; /* recent requests per second */
};
typedef struct edge_traffic edge_traffic_at(void *context, uint64_t name);

/* The counters of this peer's proxy for one service. */
struct edge_tally {
    struct slice service;
    uint64_t answered, failed;
    uint64_t us;      /* total time until the responses began */
    uint32_t waiting; /* requests that no instance can accept at present */
};
/* Returns the counters at an index, or false after the last one. */
typedef bool edge_tally_at(void *context, unsigned index, struct edge_tally *tally);

/* Returns the round-trip time to a peer in microseconds: 0 for this peer, UINT32_MAX if unknown. */
typedef uint32_t edge_distance_to(void *context, uint64_t id8);

/* Returns whether a namespace has the property for which edge_config uses this type. */
typedef bool edge_ns_test(void *context, struct slice ns);
/* Returns what node_bucket_mark does. */
typedef enum bucket_mark edge_bucket_of(void *context, struct slice ns);

/* Returns the quota of a namespace in bytes, or 0 if it has none. */
typedef uint64_t edge_quota_of(void *context, struct slice ns);

/* Returns why an instance may not be registered at the peer `home`, or NULL if it may. */
struct service;
typedef const char *edge_port_conflict(void *context, const struct service *service, uint64_t home);

/* Visits the problems that only the driver knows. `next` says what to do about one. */
typedef void edge_warn_visit(void *context, const char *code, const char *next, const char *text);
typedef void edge_warnings_of(void *driver, edge_warn_visit *visit, void *context);

/* Returns whether the peer has joined its cluster and knows the settings of its namespaces. */
typedef bool edge_is_joined(void *context);

/* Returns the HTTP address of the member at an index (family 0 if unknown), or false after the last
 * member. */
typedef bool edge_member_at(void *context, uint32_t index, struct address *http);

/* The present and the peak memory use of the process in bytes, and its CPU time; 0 if unknown. */
struct edge_memory {
    uint64_t now, most;
    uint64_t user_us, system_us;
};
typedef struct edge_memory edge_memory_of(void *context);

/* Called when a request on one connection has closed another one, or has given it output. */
typedef void edge_closed(void *context, struct edge_conn *conn);

/* Disconnects the present clients of other machines, each between two of its requests. */
typedef void edge_disconnect(void *context);

enum edge_audit_event {
    AUDIT_RECORDED, /* edge_audit_flush has work; there is no text */
    AUDIT_DELAYED,  /* an entry could not be stored at once; reported once for each */
    AUDIT_LOST      /* an entry will never be stored */
};
/* Receives an event of the audit log, with the entry as one line of JSON in ASCII. */
typedef void edge_audit_hook(void *context, enum edge_audit_event event, const char *entry);

/* Pointers are borrowed for the lifetime of the front end. */
struct edge_config {
    struct label name;          /* of this peer */
    struct label services_home; /* of the peer that holds its instances; empty: this one */
    const char *version;        /* of the program */
    uint32_t value_max;         /* bytes of a value; at most VALUE_SIZE_MAX */
    uint32_t resp_value_max;    /* the same for Redis clients; 0: value_max */
    const char *const *hosts;   /* names allowed in Host besides IP literals and localhost */
    uint32_t host_count;        /* "*" allows every name */
    const char *const *origins; /* allowed by CORS; "*" allows all, if tokens are required */
    uint32_t origin_count;
    const char *admin_token;       /* "" or NULL: none */
    const struct tokens *tokens;   /* API tokens, read at each request; NULL: none */
    const struct catalog *catalog; /* services, read at each request; NULL: none */
    const uint64_t *flushes;       /* node_script_flushes; NULL: none is announced */
    uint64_t id8;                  /* of this peer in the catalog */
    uint64_t header_timeout_us;    /* to send the start of a request; 0: 10 s */
    uint64_t idle_timeout_us;      /* between requests; 0: 60 s */
    uint64_t write_timeout_us;     /* while the client reads nothing; 0: 30 s */
    bool is_in_memory;             /* the peer loses its data when it stops */
    bool has_ui;                   /* serve the web UI at /ui/ */
    uint32_t pipeline_max;         /* requests in flight per connection; 0: EDGE_PIPELINE_MAX */
    const struct edge_setting *settings; /* without secrets */
    uint32_t setting_count;
    edge_configure *configure;   /* NULL: settings cannot be changed */
    edge_clients *clients;       /* NULL: no connections are listed */
    edge_traffic_at *traffic;    /* NULL: there is no proxy */
    edge_tally_at *tally;        /* same */
    edge_distance_to *distance;  /* NULL: all peers are equally far */
    edge_ns_test *ordered;       /* the namespace is strong; NULL: none is */
    edge_ns_test *together;      /* it has placement=together; NULL: none has */
    edge_ns_test *reads_one;     /* it has consistency=one; NULL: none has */
    edge_ns_test *awaited;       /* it is about to become strong (resp.conflict); NULL: never */
    edge_ns_test *full;          /* its quota has no space for another key; NULL: never */
    edge_bucket_of *bucket;      /* NULL: no namespace is a bucket */
    edge_quota_of *quota;        /* NULL: no namespace has one */
    edge_is_joined *joined;      /* NULL: always */
    edge_is_joined *eventual;    /* despite `awaited`, new databases stay eventual; NULL: never */
    edge_is_joined *isolated;    /* no majority of the peers is reachable; NULL: never */
    edge_member_at *member;      /* NULL: no members are known */
    edge_warnings_of *warnings;  /* NULL: there are none */
    edge_port_conflict *ports;   /* NULL: no port is taken */
    edge_memory_of *memory;      /* NULL: unknown */
    edge_closed *closed;         /* NULL: requests cannot affect other connections */
    edge_disconnect *disconnect; /* may be NULL */
    edge_audit_hook *audit;      /* may be NULL */
    void *context;               /* passed to all of these callbacks */
    uint64_t seed;               /* for generated keys and trace ids; not for secrets */
    /* /metrics reports the sum. The front end writes [0], and reads the others unless NULL. */
    struct metrics *metrics[EDGE_METRICS];

    uint32_t args_max;       /* arguments of a Redis command; 0: RESP_ARGS_MAX */
    const char *resp_ns;     /* resp.namespace; NULL: "default" */
    const char *resp_notify; /* resp.notify; NULL: "" */
    /* notify-keyspace-events of all peers on this Redis port, or NULL if the port is not shared. */
    _Atomic unsigned *shared_notify;
#define EDGE_NOTIFY_UNSET (~0u)      /* until the first of them has stored its resp.notify */
    const char *const *resp_masters; /* resp.masters */
    uint32_t resp_master_count;
    const char *consul_ns;  /* consul.namespace; NULL: CONSUL_KV_NS if strong, else "default" */
    bool has_consul;        /* consul.listen is set */
    const char *datacenter; /* consul.datacenter; NULL: "dc1" */
    const char *etcd_ns;    /* etcd.namespace; NULL: "etcd" */

    const struct files_config *files; /* NULL: the defaults */
    struct certs *certs;              /* the certificates of the proxy; NULL: their routes fail */
};

/* --- the front end of a peer */

/* edge_new returns NULL if memory runs out. Delete all connections before edge_delete. */
struct edge *edge_new(const struct edge_config *config);
void edge_delete(struct edge *edge);
/* edge_set_wall sets the wall clock in milliseconds since 1970, and edge_set_wall_us in
 * microseconds. Either marks the start of a loop iteration. */
void edge_set_wall(struct edge *edge, uint64_t wall_ms);
void edge_set_wall_us(struct edge *edge, uint64_t wall_us);
/* edge_set_wall_status passes on what node_wall_status returns for `own_ms`, the machine's own
 * time. The default is OK. */
void edge_set_wall_status(struct edge *edge, enum status status, uint64_t own_ms);
/* edge_leave reports that the driver is stopping. Replies then ask the client to disconnect, if the
 * protocol can express that. */
void edge_leave(struct edge *edge);

/* edge_trace_policy selects the requests for GET /v1/debug/traces: those that take at least
 * `slow_us`, and `share` in EDGE_SHARE_ALL of the rest. By default, only clients start traces. */
#define EDGE_SHARE_ALL 10000u
void edge_trace_policy(struct edge *edge, uint64_t slow_us, uint32_t share);
/* edge_traces_count returns the number of traces so far. edge_traces_otlp encodes those after
 * `*from` that are still kept; the caller frees the text. It returns NULL if memory runs out. */
uint64_t edge_traces_count(const struct edge *edge);
char *edge_traces_otlp(const struct edge *edge, uint64_t *from);

/* edge_audit_flush returns a flow that stores the waiting entries of the audit log, or NULL if
 * there are none. The flow ends at the first failure. The driver runs one at a time, to its end.
 * edge_audit_defer reports the waiting entries as delayed, and returns whether there are any. */
struct flow *edge_audit_flush(struct edge *edge);
bool edge_audit_defer(struct edge *edge);

/* Receives the id of a service instance, and its record in the format of catalog.h. */
typedef void edge_registration(void *context, struct slice id, struct slice record);
/* edge_services_read parses service registrations: an object with a name, a list of such objects,
 * or {"services": list}. Each record names `file`. At the first invalid one, it stops, explains in
 * `why` and returns false. */
bool edge_services_read(struct slice json, const char *file, edge_registration *visit,
                        void *context, char why[EDGE_WHY_SIZE]);
/* edge_load_text returns the JSON of GET /v1/services/NAME/load with the given band ("above" or
 * "below"); the caller frees it. It returns NULL if memory runs out. */
char *edge_load_text(const struct edge *edge, struct slice service, const char *band);

/* --- connections */

/* edge_conn_new opens a connection that a listener accepted at `now`. `is_loopback` means that the
 * client is on this machine. It returns NULL if memory runs out. */
struct edge_conn *edge_conn_new(struct edge *edge, enum edge_listener_id id, bool is_loopback,
                                instant now);
/* edge_conn_delete frees a connection. The driver must cancel its ops in flight, and must not
 * deliver their results. */
void edge_conn_delete(struct edge_conn *conn);
/* edge_conn_trust grants every scope, for a Unix socket that file permissions protect. */
void edge_conn_trust(struct edge_conn *conn);
/* edge_conn_over_limit marks a new connection that exceeds a connection limit; `reason` is
 * borrowed. The client gets one reply, which is an error unless it requests health or metrics. */
void edge_conn_over_limit(struct edge_conn *conn, const char *reason);
/* edge_conn_set_addresses records both ends of the connection. */
void edge_conn_set_addresses(struct edge_conn *conn, const struct address *local,
                             const struct address *remote);

/* edge_conn_receive copies up to EDGE_INPUT_SLACK bytes into the input. It returns OK, or CLOSED if
 * the connection reads no more: the bytes are dropped, and the driver flushes and closes. */
enum status edge_conn_receive(struct edge_conn *conn, instant now, struct slice bytes) MUST_USE;
/* edge_conn_unread returns the input that has not been parsed, valid until the next call. */
struct slice edge_conn_unread(const struct edge_conn *conn);
/* edge_conn_end reports the end of the input. Complete requests are still answered. */
void edge_conn_end(struct edge_conn *conn);
/* edge_conn_break does the same for a client that can no longer receive replies either. */
void edge_conn_break(struct edge_conn *conn);
/* edge_conn_next returns the next op and its slot, or false if there is none now. On the way it
 * answers the requests that do not need the core. The slices of the op may point into the input, so
 * they are valid only until the next edge_conn_next or edge_conn_receive. */
bool edge_conn_next(struct edge_conn *conn, struct op *op, uint32_t *slot);
/* edge_conn_is_uploading returns whether the input continues the upload of a file. */
bool edge_conn_is_uploading(const struct edge_conn *conn);
/* edge_conn_is_polling returns whether the op of a slot is a read that precedes a long wait. */
bool edge_conn_is_polling(const struct edge_conn *conn, uint32_t slot);
/* edge_conn_reply renders the result of a slot. The reply reaches the output after those of all
 * earlier requests. If the result has `is_more`, the slot stays open for further results. */
void edge_conn_reply(struct edge_conn *conn, uint32_t slot, instant now,
                     const struct result *result);

/* edge_conn_output returns the bytes to write, valid until the connection is next changed.
 * edge_conn_sent drops the first `size` of them. */
struct slice edge_conn_output(const struct edge_conn *conn);
void edge_conn_sent(struct edge_conn *conn, size_t size);
/* edge_conn_is_finished returns whether the connection accepts no further results. The driver then
 * cancels its open ops, such as a subscription, even if output is still unsent. */
bool edge_conn_is_finished(const struct edge_conn *conn);
/* edge_conn_wants_close returns whether reading has ended and every reply has been sent. */
bool edge_conn_wants_close(const struct edge_conn *conn);
/* edge_conn_wants_read is false under back-pressure, and after reading has ended. */
bool edge_conn_wants_read(const struct edge_conn *conn);
/* edge_conn_pending returns the number of ops in flight. */
unsigned edge_conn_pending(const struct edge_conn *conn);
/* edge_conn_is_stream returns whether the newest reply continues until one side ends it. */
bool edge_conn_is_stream(const struct edge_conn *conn);
/* edge_conn_show fills in all fields of `client` except from, is_tls and age_ms. */
void edge_conn_show(const struct edge_conn *conn, struct edge_client *client);

/* edge_conn_deadline returns when edge_conn_expire is next due, or INSTANT_NEVER. Any call on the
 * connection may change it. Expiring early is harmless. */
instant edge_conn_deadline(const struct edge_conn *conn);
/* edge_conn_expire enforces the timeouts for a slow request, an idle connection, and a client that
 * does not read its replies. */
void edge_conn_expire(struct edge_conn *conn, instant now);

/* --- the budget for memory that clients make a peer hold (docs/internals/security.md#memory) */

#define EDGE_BUDGET (256u << 20) /* bytes */
/* edge_conn_account measures a connection, and returns how many bytes of the budget it uses. The
 * driver calls it after each flush. Far beyond the budget, it may abort the connection. */
size_t edge_conn_account(struct edge_conn *conn);
/* edge_has_memory returns whether some of the budget is left. */
bool edge_has_memory(const struct edge *edge);
/* edge_hold counts memory that belongs to no connection, when it changes from `before` to `now`. */
void edge_hold(struct edge *edge, size_t before, size_t now);

#endif
