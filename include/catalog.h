/* catalog.h: the services that people run on these machines, and which of their instances answer.
 *
 * An instance registers at one peer, its home, and every peer knows it: there is nobody to ask, and
 * the last known list outlives any failure. Home checks it. While home is dead three others do, who
 * are found by hashing, and two of them must agree.
 *
 *   home     record, stamp --------------------> everybody        the later stamp wins
 *   checker  state of each check, output ------> everybody        told when a state changes
 *
 * Pure: node tells it what came and who lives, edge and the driver read it between two steps. */
#ifndef GOSSAMER_CATALOG_H
#define GOSSAMER_CATALOG_H

#include "bytes.h"
#include "list.h"
#include "message.h"
#include "status.h"

/* --- what a registration says; slices point into its record */

enum check_kind { CHECK_TTL = 1, CHECK_TCP = 2, CHECK_HTTP = 3, CHECK_GRPC = 4 };
/* A check of the kind GRPC is stored as one of the kind HTTP with this method. */
#define CHECK_GRPC_METHOD "GRPC"
/* As the first of a check's headers, this line makes it follow redirects. It is never sent,
 * because its name begins with "Sec-". */
#define CHECK_FOLLOW_HEADER "Sec-Gossamer-Redirects: follow\r\n"
/* As a line of a check's headers, this turns off the verification of certificates. It is never sent
 * either. */
#define CHECK_INSECURE_HEADER "Sec-Gossamer-Verify: no\r\n"

/* How good an instance is. Of several checks the least counts. */
enum health { HEALTH_CRITICAL = 0, HEALTH_WARNING = 1, HEALTH_PASSING = 2 };
/* health_text names a state: "passing". */
const char *health_text(enum health health);
/* health_read parses such a name. For any other text it returns false and leaves `health`. */
bool health_read(struct slice text, enum health *health);

struct service_check {
    enum check_kind kind;
    struct slice id, name; /* the id is unique in its instance */
    struct slice target; /* TCP: host:port; HTTP: URL; GRPC: same, its path the service; TTL: empty,
                            or at an external node the check's output */
    struct slice method; /* HTTP: GET unless it says more */
    struct slice headers; /* HTTP: lines "name: value\r\n" */
    uint32_t interval_ms; /* TTL: how long a heartbeat counts */
    uint32_t timeout_ms;
    uint8_t passes, fails; /* so many in a row change the state; at least 1 */
    uint32_t gone_s;       /* critical for so long: it is taken out; 0: never */
    enum health first;     /* before the first result */
};

/* The key of service metadata that holds further fields of a Consul registration, as compact JSON.
 * A Warning weight other than 1 is its first field. */
#define CONSUL_EXTRA "consul-fields"

struct service {
    struct slice name;    /* whatever its case */
    struct slice address; /* IP or name; empty: that of its home */
    uint16_t port;        /* 0: it has none */
    uint16_t weight;      /* beside other instances; 1 unless it says more */
    struct slice tags;    /* n x (size u8 | text) */
    struct slice meta;    /* n x (size u8 | name | size u16 | value) */
    struct slice checks;  /* n x service_check_write */
};

/* service_write spells a registration; is_full is set in `out` when it does not fit. */
void service_write(const struct service *service, struct writer *out);
/* service_read takes it apart; false: it is none. Every list in it is sound afterwards. */
bool service_read(struct slice record, struct service *service) MUST_USE;
/* service_check_write appends a check; service_check_next reads the next one, false at the end. */
void service_check_write(const struct service_check *check, struct writer *out);
bool service_check_next(struct reader *checks, struct service_check *check);
/* service_has_check returns whether an encoded list has a check with this id. */
bool service_has_check(struct slice checks, struct slice id);
/* service_meta_write appends a field to the metadata of a service. */
void service_meta_write(const char *name, struct slice value, struct writer *out);
/* service_has_tag tells whether a tag is among those of a service, whatever its case. */
bool service_has_tag(const struct service *service, struct slice tag);
/* service_weight returns the weight of an instance in a state. As in Consul, that of the state
 * `warning` is 1 unless the registration has set Weights.Warning. */
uint16_t service_weight(const struct service *service, enum health health);
/* service_speaks_http2 tells whether it takes HTTP/2 in clear at its port: a check by gRPC looks
 * there. */
bool service_speaks_http2(const struct service *service);
/* service_name_compare orders names as the catalog does, whatever their case; 0: they are one. */
int service_name_compare(struct slice a, struct slice b);
/* service_name_is_good tells whether a name is 1 to SERVICE_NAME_MAX bytes without spaces and
 * control characters. Those that are no DNS label are not found by DNS. */
bool service_name_is_good(struct slice name);

/* --- routes of the proxy: which requests go to which service. Each is a registration of the
 * service without a home, so that it reaches everybody as they do. */

#define ROUTE_HOME 0 /* no peer has this id8 */

/* Which instance of the service gets a request. */
enum route_policy {
    ROUTE_LEAST_CONN,  /* the one with the fewest open requests for its weight */
    ROUTE_ROUND_ROBIN, /* one after the other */
    ROUTE_WEIGHTED,    /* same, each as often as its weight says */
    ROUTE_LATENCY,     /* the one that will answer first by what it did lately */
    ROUTE_CLIENT,      /* the same one for the same client address */
    ROUTE_KEY,         /* the same one for the same header field, or path */
    ROUTE_RANDOM,      /* of two drawn by chance the one with fewer open requests */
    ROUTE_FIRST,       /* the first by name that may take more */
    ROUTE_POLICIES
};

/* How the proxy connects to the instances of a route. All zeros means HTTP/1.1 without TLS. */
struct route_backend {
    bool is_http2;     /* use HTTP/2 instead of HTTP/1.1 */
    bool is_tls;       /* use TLS, and verify the certificate of the instance */
    struct slice name; /* the name to verify; empty: the host name or address of the instance */
    struct slice ca;   /* trusted certificates as PEM text; empty: those of the system */
};

#define ROUTE_BACKEND_CA_MAX 8192u /* bytes of route_backend.ca */
#define ROUTE_HEADERS_MAX 2048u    /* bytes of request_headers, and of response_headers */
#define ROUTE_USERS_MAX 32u        /* users of one route */
#define ROUTE_NETWORKS_MAX 64u     /* networks in `allow`, and in `deny` */
/* Bytes of all fields of a route. The rest of a record holds the service and the host. */
#define ROUTE_FIELDS_MAX (SERVICE_RECORD_MAX - 512)

/* The service of a route with `redirect`. It has no instances. */
#define ROUTE_REDIRECT_SERVICE "_redirect"
/* The service of a route to the peer's own S3 front end. It has no instances either. */
#define S3_SERVICE "_s3"

struct route {
    struct slice service;
    struct slice host;          /* in lower case; "*.example.org": all below it; empty: any */
    struct slice path;          /* requests begin with it */
    struct slice key;           /* ROUTE_KEY: name of the header field; empty: the path */
    struct slice reads, writes; /* tags of the instances that get GET, HEAD and OPTIONS, and those
                                   that get the rest; empty: all do */
    struct slice deployment;    /* of the static site `host`; empty: the route is not a site */
    uint16_t max;           /* requests that each instance has of one peer at once; 0: any number */
    uint16_t port;          /* of TCP; 0: it is for HTTP. Then `host` is ":port", which is none */
    uint8_t proxy_protocol; /* its version, spoken to instances of TCP; 0: none */
    uint32_t rate;          /* requests a minute that a client may make; 0: any number */
    uint32_t burst;         /* and at once */
    uint64_t cache;         /* bytes of answers that each peer keeps; 0: it keeps none */
    enum route_policy policy;
    bool is_sticky; /* a cookie brings clients back to their instance */
    bool is_hedged; /* a read that gets no response may be sent to a second instance */

    bool is_https;            /* the cluster obtains a certificate for `host`, an exact DNS name */
    bool redirects_to_https;  /* requests without TLS are redirected to HTTPS */
    bool allows_http;         /* they are not, even if another route of the host redirects */
    bool is_public;           /* it inherits no users and no networks from other routes */
    bool strips_prefix;       /* `path` is removed from the request before it is forwarded */
    bool compresses;          /* responses are compressed if the client accepts that */
    uint16_t https_port;      /* the port in that redirect; 0: the port of proxy.tls_listen */
    uint16_t redirect_status; /* the status that is sent with `redirect` */
    struct slice redirect;    /* the URL to which all requests are redirected; empty: none */
    /* Headers to set, as lines "Name: value\r\n". An empty value removes the header. */
    struct slice request_headers, response_headers;
    struct slice users;          /* for basic authentication, as lines "name:password hash\n" */
    struct slice allow, deny;    /* client networks, as lines "10.0.0.0/8\n"; `deny` wins */
    uint64_t max_body;           /* bytes of a request body; 0: no limit */
    uint32_t timeout_ms;         /* replaces proxy.timeout; 0: not set */
    uint32_t connect_timeout_ms; /* for connecting to an instance; 0: the default */
    struct route_backend backend;
};

/* Cache invalidations name a slot, the hash of a URL modulo this number, and invalidate every URL
 * in it. The number is part of the protocol between peers. */
#define ROUTE_CACHE_SLOTS 4096u
#define ROUTE_CACHE_ALL UINT64_MAX /* in place of a slot: all of them */

/* route_write spells a route as the record of a registration; is_full when it does not fit. */
void route_write(const struct route *route, struct writer *out);
/* route_read takes that of an instance of ROUTE_HOME apart. What is not known is not there. */
struct route route_read(const struct service *record);
/* route_path_normalize writes the form in which paths are compared: without query and
 * ";parameters", percent-decoded, with "\" as "/", and without empty, "." and ".." segments. It
 * is never longer than `target`. With `keeps_parents`, a ".." does not remove the segment before
 * it. Returns true if the path is ambiguous: servers disagree about what one of its ".." removes.
 */
bool route_path_normalize(struct slice target, bool keeps_parents, struct writer *out);
/* route_host_matches returns whether the host of a route, which may be a wildcard, covers `host`.
 */
bool route_host_matches(struct slice pattern, struct slice host);
/* route_path_matches does the same for normalized paths: "/api" covers "/api/x", but not "/apis".
 */
bool route_path_matches(struct slice prefix, struct slice path);
/* route_policy_text names a policy; route_policy_read finds it: false, there is none. */
const char *route_policy_text(enum route_policy policy);
bool route_policy_read(struct slice text, enum route_policy *policy);

/* --- the values of route options (catalog_option.c, catalog_password.c) */

/* route_line_next removes the first line from a list and returns it without its line ending. It
 * returns false if the list is empty. */
bool route_line_next(struct slice *lines, struct slice *line);
/* route_pair_next does the same for headers and users, and splits the line at its first colon. */
bool route_pair_next(struct slice *lines, struct slice *name, struct slice *value);
/* route_is_dns_name returns whether a host is an exact DNS name in ASCII. A wildcard, an IP address
 * and a name with a trailing dot are not. */
bool route_is_dns_name(struct slice host);
/* route_is_redirect returns whether a URL is valid in `redirect`. */
bool route_is_redirect(struct slice url);
/* route_header_check returns NULL if a route may set this header, and otherwise the reason. */
const char *route_header_check(struct slice name, struct slice value, bool is_request);
/* route_is_user returns whether a user name is valid. */
bool route_is_user(struct slice name);

/* An address range. IPv4 addresses are mapped into IPv6, as in ::ffff:10.0.0.0/104. */
struct route_network {
    uint8_t ip[16];
    uint8_t bits; /* the prefix length */
};
/* route_network_parse reads "10.0.0.0/8", "fd00::/8" or a single address. It returns false if the
 * text is invalid or has bits set after the prefix. */
bool route_network_parse(struct slice text, struct route_network *network);
/* route_network_has returns whether a network contains an address. An IPv6 network such as ::/0
 * contains no IPv4 address. */
bool route_network_has(const struct route_network *network, const struct address *address);

#define ROUTE_HASH_MAX 128u     /* bytes of a password hash */
#define ROUTE_USER_MAX 64u      /* bytes of a user name */
#define ROUTE_PASSWORD_MAX 256u /* bytes of a password */
/* route_is_password_hash returns whether a text is an Argon2id hash in libsodium's format that
 * needs at most 64 MiB and 4 passes. */
bool route_is_password_hash(struct slice hash);
/* route_password_verify is slow by design, and may be called on any thread. OK: the password
 * matches; BAD: it does not; MEMORY. */
enum status route_password_verify(struct slice hash, struct slice password) MUST_USE;

/* --- static sites (docs/internals/sites.md). A site is a route that names a deployment. */

#define SITE_BUCKET "sites"
/* The service of a site's route. It has no instances, so a peer without sites responds with 503. */
#define SITE_SERVICE "_sites"
#define SITE_HOST_MAX 120u /* bytes */
#define SITE_ID_SIZE 16u   /* lowercase hex digits of a deployment's id */
/* These follow HOST/ID in the paths of a deployment's files, of their compressed variants, and of
 * its inventory. The inventory holds site_path_hash of every file, as 8 big-endian bytes each. */
#define SITE_FILES "/files/"
#define SITE_GZIP "/gzip/"
#define SITE_INVENTORY "/inventory"

/* site_is_host returns whether a site may have this name: "*", "*.example.org" or "example.org", in
 * lower case and without a trailing dot. */
bool site_is_host(struct slice host);
bool site_is_id(struct slice id);
/* site_path_hash hashes the path of a file within the published folder. Its results are stored. */
uint64_t site_path_hash(struct slice path);

/* --- the catalog */

/* Flags of a message_service. */
#define SERVICE_GONE 1u     /* it was taken out */
#define SERVICE_DRAINING 2u /* it gets nothing new */
#define SERVICE_HELD 4u     /* maintenance */

#define CATALOG_CHECKERS 3u /* peers that check what a dead one looked after */

struct catalog;

/* A peer, as far as it matters here. */
struct catalog_peer {
    uint64_t id8;
    struct label name;
    struct address address; /* others reach it there */
    uint64_t incarnation;   /* of its membership record */
    bool is_alive;
    bool is_failed;  /* it was declared dead, and did not announce that it stops */
    bool is_removed; /* it is down, and has left the cluster or been forgotten */
    bool is_remote;  /* it is in another cell */
    bool is_scaler;  /* it calls somebody when a service needs more instances, or fewer */
};

#define LOAD_UNKNOWN UINT16_MAX
#define LOAD_MAX 1000u /* per cent; above 100 there is more to do than it can */
#define LOAD_BUSY 80u  /* from here on others are better */

/* An instance. It stays as it is until the next change of the catalog. */
struct catalog_instance {
    uint64_t home;       /* id8 */
    struct slice id;     /* unique at its home */
    uint64_t stamp;      /* hybrid clock of its last registration or removal */
    uint64_t marked;     /* same, of when it began or ceased to drain or to be held; 0: never */
    uint64_t created;    /* catalog_changed when this peer learned of it */
    uint64_t changed;    /* catalog_changed when anybody could last see a difference */
    uint8_t flags;       /* SERVICE_GONE: remembered so that no late copy brings it back */
    uint16_t load;       /* per cent of what it can do, as it says; LOAD_UNKNOWN */
    instant load_until;  /* nobody knows any more */
    struct slice reason; /* for people */
    struct slice record; /* the registration as it came */
    struct service service;
    bool is_remote; /* a read-only copy from another cell */
};

/* catalog_new makes an empty one, of at most CATALOG_INSTANCES_MAX instances. NULL without memory.
 */
struct catalog *catalog_new(void);
void catalog_delete(struct catalog *catalog);
/* catalog_number has changes numbered from `first` on, if that is more than they are. */
void catalog_number(struct catalog *catalog, uint64_t first);

/* catalog_take takes in what is told of an instance. OK: it is news; STALE; BAD: no registration;
 * FULL; MEMORY; UNSUPPORTED: it belongs to another cell. */
enum status catalog_take(struct catalog *catalog, const struct message_service *service) MUST_USE;
/* catalog_restore does the same with a registration from the disk. Its TTL checks may have failed
 * since, so they are critical until their state is reported. */
enum status catalog_restore(struct catalog *catalog, const struct message_service *stored) MUST_USE;
/* catalog_hear takes in what a checker says of an instance. OK: it is news; STALE; MISSING: of an
 * instance nobody told of; BAD; MEMORY. */
enum status catalog_hear(struct catalog *catalog, const struct message_health *health) MUST_USE;
/* catalog_meet tells of a peer, again whenever something of it changes. False: no memory. */
bool catalog_meet(struct catalog *catalog, const struct catalog_peer *peer);
/* All peers forget the same of what was taken out, or they would compare for ever: up to a stamp,
 * the mark, which is told and kept like an instance. catalog_mark spells it, in `record`. */
#define CATALOG_MARK_SIZE 32 /* bytes of its record */
struct message_service catalog_mark(uint64_t stamp, uint8_t record[CATALOG_MARK_SIZE]);
/* catalog_marked returns the mark; 0: nothing was forgotten. */
uint64_t catalog_marked(const struct catalog *catalog);
/* catalog_crowd returns the mark that is due: of what went before `old` and before any deleted
 * route, and of the oldest when more than CATALOG_GONE_MAX are remembered; 0: none is. Peers with
 * the same tombstones find the same mark. */
uint64_t catalog_crowd(const struct catalog *catalog, uint64_t old);
/* catalog_forget drops what was taken out up to the mark, each after `drop` has seen it. */
typedef void catalog_drop(void *context, const struct catalog_instance *instance);
void catalog_forget(struct catalog *catalog, catalog_drop *drop, void *context);

/* catalog_count and catalog_at walk the instances by name, then by home and id; those that are gone
 * are not among them. catalog_first is the index of the first one whose name is not less. */
uint32_t catalog_count(const struct catalog *catalog);
const struct catalog_instance *catalog_at(const struct catalog *catalog, uint32_t index);
#define catalog_each(item, all)                                                                    \
    each_indexed(const struct catalog_instance, item, (all) ? catalog_count(all) : 0,              \
                 catalog_at(all, item##_at))
uint32_t catalog_first(const struct catalog *catalog, struct slice name);
/* catalog_routes and catalog_route walk the routes by service, then by id. */
uint32_t catalog_routes(const struct catalog *catalog);
const struct catalog_instance *catalog_route(const struct catalog *catalog, uint32_t index);

/* The rules that a route inherits unless it has its own. Deny lists add up instead. The rules
 * before HTTPS control access. */
enum route_rule {
    ROUTE_RULE_USERS,
    ROUTE_RULE_ALLOW,
    ROUTE_RULE_DENY,
    ROUTE_RULE_HTTPS,
    ROUTE_RULES
};

/* A route, and the routes from which it inherits. */
struct route_node {
    struct slice id;
    struct route route;                         /* as stored, but its host has no trailing dot */
    struct slice path;                          /* route.path, normalized */
    uint64_t rank;                              /* route_rank */
    const struct route_node *from[ROUTE_RULES]; /* NULL: it does not inherit this rule */
};

/* All routes, with the most specific first. */
struct route_tree {
    uint32_t count;
    struct route_node nodes[];
};

/* route_tree_new returns the routes of a catalog, which may be NULL. Unless `id` is empty, the tree
 * shows them after the route with that id has become `changed`, or has been removed if that is
 * NULL. It points into its arguments, and the caller frees it. NULL: no memory. */
struct route_tree *route_tree_new(const struct catalog *catalog, struct slice id,
                                  const struct route *changed);
/* route_tree_find returns the route with an id, or NULL. */
const struct route_node *route_tree_find(const struct route_tree *tree, struct slice id);
/* route_inherit returns a route with the rules that it inherits filled in. */
struct route route_inherit(const struct route_node *node);
/* route_has_rule returns whether a route has a rule of its own. */
bool route_has_rule(const struct route *route, enum route_rule rule);
/* route_rank orders the routes that match a request: the one with the greatest rank serves it. */
uint64_t route_rank(struct slice host, struct slice path);

/* A node record is a registration that describes a home instead of a service. Its checks count
 * towards the health of all instances of that home. It is not among the instances. If it has an
 * address, the home is an external node: a machine without a peer, whose checks are never run and
 * have the state with which they were registered. */
#define CATALOG_NODE_ID " node"
#define CATALOG_NODE_SERVICE "_node"
/* catalog_nodes and catalog_node_at iterate over the node records. */
uint32_t catalog_nodes(const struct catalog *catalog);
const struct catalog_instance *catalog_node_at(const struct catalog *catalog, uint32_t index);
/* catalog_node returns the node record of a home, and catalog_external only that of an external
 * node. Both return NULL if there is none. */
const struct catalog_instance *catalog_node(const struct catalog *catalog, uint64_t home);
const struct catalog_instance *catalog_external(const struct catalog *catalog, uint64_t home);
/* catalog_external_home returns the home of the external node with this name, in any case. Its
 * results are stored. */
uint64_t catalog_external_home(struct slice name);
/* catalog_host returns the address of an instance as it was registered, or else that of its
 * external node. It is empty if the instance has the address of its peer. */
struct slice catalog_host(const struct catalog *catalog, const struct catalog_instance *instance);

/* catalog_find returns an instance, also one that is gone; NULL: nobody told of it. */
const struct catalog_instance *catalog_find(const struct catalog *catalog, uint64_t home,
                                            struct slice id);
/* catalog_all and catalog_any walk everything that is remembered, in no order that means anything:
 * what is compared with other peers. Copies from other cells are not among them. */
uint32_t catalog_all(const struct catalog *catalog);
const struct catalog_instance *catalog_any(const struct catalog *catalog, uint32_t index);

/* catalog_health tells how good an instance is by all that is known: whether requests may go there.
 * One that drains keeps its health. */
enum health catalog_health(const struct catalog *catalog, const struct catalog_instance *instance);
/* catalog_check_health tells the same of one of its checks, and what the check said last. */
enum health catalog_check_health(const struct catalog *catalog,
                                 const struct catalog_instance *instance,
                                 const struct service_check *check, struct slice *output);
/* catalog_reported returns the timestamp of the last report from an instance's home about its
 * checks, or 0. For an external node, that is the timestamp of the registration. */
uint64_t catalog_reported(const struct catalog *catalog, const struct catalog_instance *instance);
/* catalog_said fills in what one of its checkers said last, as catalog_hear takes it; false: so
 * many have not spoken. */
bool catalog_said(const struct catalog_instance *instance, unsigned index,
                  struct message_health *said);
/* catalog_checkers fills the ids of the peers that are to check an instance and returns how many:
 * its home, or while that is dead up to CATALOG_CHECKERS others. */
unsigned catalog_checkers(const struct catalog *catalog, const struct catalog_instance *instance,
                          uint64_t checkers[CATALOG_CHECKERS]);
/* catalog_peer returns a peer; NULL: nobody told of it. Its peers stand in the order of their ids.
 */
const struct catalog_peer *catalog_peer(const struct catalog *catalog, uint64_t id8);
uint32_t catalog_peer_count(const struct catalog *catalog);
const struct catalog_peer *catalog_peer_at(const struct catalog *catalog, uint32_t index);
#define catalog_peer_each(item, all)                                                               \
    each_indexed(const struct catalog_peer, item, (all) ? catalog_peer_count(all) : 0,             \
                 catalog_peer_at(all, item##_at))
/* catalog_peer_is_gone returns whether a peer was removed and has no instances or node checks left.
 * Clients no longer see such a peer. */
bool catalog_peer_is_gone(const struct catalog *catalog, const struct catalog_peer *peer);
/* catalog_peer_named finds a peer by its name, in any case, and prefers a live one. It returns NULL
 * if there is none, or if the peer is gone. */
const struct catalog_peer *catalog_peer_named(const struct catalog *catalog, struct slice name);
/* catalog_peer_is_hidden returns whether a peer is gone, or dead while a live one has its name. */
bool catalog_peer_is_hidden(const struct catalog *catalog, const struct catalog_peer *peer);

/* catalog_load notes how busy an instance says it is, until another time; that is no change. False:
 * nobody told of it. */
bool catalog_load(struct catalog *catalog, const struct message_load *load, instant until);
/* catalog_load_end forgets what is no longer known. Returns when there is more to forget. */
instant catalog_load_end(struct catalog *catalog, instant now);
/* How busy a service is. */
struct service_load {
    uint32_t instances, healthy; /* healthy: those that get requests */
    uint32_t lost;               /* critical, and have said a load lately */
    uint16_t mean;               /* of what these say; LOAD_UNKNOWN: none does */
};
/* catalog_load_of tells it of a service whose first instance, if it has any, stands at `*at`, and
 * goes behind its last one. */
struct service_load catalog_load_of(const struct catalog *catalog, struct slice name, uint32_t *at);
/* catalog_address tells where clients reach an instance: as it registered, or the machine of its
 * home. Family 0: it registered with the name of a host, or its home is not known. */
struct address catalog_address(const struct catalog *catalog,
                               const struct catalog_instance *instance);

/* catalog_changed returns the number of the last change, or with a name of the last one that
 * concerned it. Numbers rise. */
uint64_t catalog_changed(const struct catalog *catalog, struct slice name);
/* catalog_digest is the same where the same instances, states of checks included, are known; 0
 * where there is none. It is a sum of the prints of all instances. */
uint64_t catalog_digest(const struct catalog *catalog);
uint64_t catalog_print(const struct catalog_instance *instance);
/* catalog_name names an instance in a number; catalog_named returns the one of this number that is
 * not gone, NULL: there is none. */
uint64_t catalog_name(uint64_t home, struct slice id);
const struct catalog_instance *catalog_named(const struct catalog *catalog, uint64_t name);

/* --- cells (docs/internals/services.md#cells). An instance belongs to the cell of its home. Routes
 * and external nodes are shared by all cells. The instances and peers of other cells are cached as
 * read-only copies, which lookups see but which are not stored, checked or part of the digest. */

/* The peers whose ids share their first `bits` bits with `id8`: a cell, or a subtree of cells. */
struct catalog_span {
    uint64_t id8;
    unsigned bits;
};

/* catalog_set_cell names this peer's cell. What is now outside it becomes a copy, or is deleted if
 * it is a tombstone. `drop` sees both kinds, so that they can be deleted from the disk. */
void catalog_set_cell(struct catalog *catalog, struct catalog_span cell, catalog_drop *drop,
                      void *context);
struct catalog_span catalog_cell(const struct catalog *catalog);
/* catalog_is_shared returns whether the entries of a home are replicated to all cells. */
bool catalog_is_shared(const struct catalog *catalog, uint64_t home);
/* catalog_is_local returns whether they are replicated to this cell. */
bool catalog_is_local(const struct catalog *catalog, uint64_t home);
/* catalog_shared_digest is the part of catalog_digest that all cells have in common. */
uint64_t catalog_shared_digest(struct catalog *catalog);

/* Another cell receives instances and peers as rows, each identified by a hash of its content. The
 * rows are divided into ranges by home, and `ranges` has a bit for each. */
#define CATALOG_RANGES 64u
/* catalog_sums adds up the hashes of each range of a span, and returns their total. */
uint64_t catalog_sums(struct catalog *catalog, struct catalog_span span,
                      uint64_t sums[CATALOG_RANGES]);
/* catalog_hashes writes the hashes of some ranges, 8 bytes each. */
void catalog_hashes(struct catalog *catalog, struct catalog_span span, uint64_t ranges,
                    struct writer *out);
/* The output of catalog_export. */
struct catalog_diff {
    struct writer rows;     /* those whose hashes the receiver lacks */
    struct writer obsolete; /* its hashes that no row has; this needs the size of `known` */
};
/* catalog_export compares some ranges with the hashes that the receiver has. INCOMPLETE: `rows` is
 * full, and `obsolete` is empty. OK; MEMORY. */
enum status catalog_export(struct catalog *catalog, struct catalog_span span, uint64_t ranges,
                           struct slice known, struct catalog_diff *diff) MUST_USE;
/* catalog_import applies such an export to the copies of a span. OK; BAD; FULL; MEMORY. */
enum status catalog_import(struct catalog *catalog, struct catalog_span span, struct slice rows,
                           struct slice obsolete) MUST_USE;
/* catalog_drop_copies deletes all copies of a span. */
void catalog_drop_copies(struct catalog *catalog, struct catalog_span span);

/* --- who needs more instances, or fewer (catalog_scale.c) */

enum scale_side { SCALE_FITS, SCALE_ABOVE, SCALE_BELOW };

/* What peers agree on, and one look at the catalog. */
struct scale_look {
    const struct catalog *catalog;
    uint64_t self;         /* id8 of this peer */
    uint16_t low, high;    /* per cent: the load that fits */
    uint64_t after, pause; /* us: until somebody is called, and between two calls */
    instant now;
};

/* What somebody is called for. */
struct scale_news {
    struct slice service; /* until the catalog changes */
    enum scale_side side;
    struct service_load load;
    uint64_t number; /* of the call */
};
typedef void scale_call(void *context, const struct scale_news *news);

/* The services that did not fit lately. */
struct scales {
    struct list rows;
    uint64_t number;
};

/* scales_open makes an empty list, scales_close frees what is in it. */
void scales_open(struct scales *scales);
void scales_close(struct scales *scales);
/* scales_look follows the load of all services, and calls if that is due and this peer's part. */
void scales_look(struct scales *scales, const struct scale_look *look, scale_call *call,
                 void *context);
/* scales_failed has a call that nobody took made again from a time on. */
void scales_failed(struct scales *scales, uint64_t number, instant again);

#endif
