/* proxy.h: requests of people's applications on their way to an instance of a service.
 *
 *   head  -> which route, which instance -> head as the instance shall see it
 *   body  -> checked and framed anew where it lies, a piece at a time
 *   answer the same way back
 *
 * Pure: the driver has the sockets, the buffers and the time. */
#ifndef GOSSAMER_PROXY_H
#define GOSSAMER_PROXY_H

#include "bytes.h"
#include "bounds.h"
#include "catalog.h"
#include "list.h"
#include "event.h"
#include "status.h"
#include "types.h"

/* --- heads (proxy_head.c) */

#define PROXY_HEAD_MAX 16384u /* bytes; as large as Gossamer's own API takes */
#define PROXY_FIELDS_MAX 128u /* lines of one head */
#define PROXY_NAMED_MAX 16u   /* of them that Connection names: each field is compared with all */
#define PROXY_LINE_MAX 4096u  /* bytes before a chunk, and of a trailer */

/* Fields the proxy knows; all others pass as they are. */
enum proxy_known {
    PROXY_OTHER,
    PROXY_HOP,        /* between two machines only: it ends here */
    PROXY_CONNECTION, /* so does this, and what it names */
    PROXY_FORWARDED,  /* who asked, as somebody before us says */
    PROXY_FORWARDED_FOR,
    PROXY_HOST,
    PROXY_LENGTH,
    PROXY_CODING,
    PROXY_UPGRADE,
    PROXY_TE,
    PROXY_EXPECT,
    PROXY_COOKIE,
    PROXY_VIA
};

struct proxy_field {
    struct slice line, name, value; /* line: without its end */
    enum proxy_known known;
};

/* A request or an answer; slices lie in the bytes that were read. */
struct proxy_head {
    const uint8_t *text;               /* where it was read */
    size_t size;                       /* bytes, with the empty line */
    struct slice method, target, host; /* of a request; the host without its port */
    struct slice authority;            /* and with it */
    unsigned status;                   /* of an answer */
    struct slice reason;               /* same: the text behind it */
    bool is_http10, is_closing;        /* the other side ends the connection with this message */
    bool is_upgrade;                   /* both sides may go on in another protocol */
    bool is_chunked, has_length;
    uint64_t length;
    unsigned named_count;
    struct slice named[PROXY_NAMED_MAX]; /* fields that Connection names: they end here */
    const char *fault;                   /* BAD: what is wrong */
    unsigned refusal;                    /* BAD: the status to answer a request with */
    uint64_t routed; /* private: the change of the table at which `route` was found; 0: not yet */
    const struct proxy_route *route;
    uint64_t route_name; /* if not 0, the route with this catalog_name applies without matching */
    unsigned count;
    struct proxy_field fields[PROXY_FIELDS_MAX];
};

/* proxy_request_read reads a request, proxy_answer_read what an instance says. OK; INCOMPLETE: more
 * bytes are needed; BAD: `fault`. Whatever could be read in two ways is BAD. */
enum status proxy_request_read(struct proxy_head *head, struct slice bytes) MUST_USE;
enum status proxy_answer_read(struct proxy_head *head, struct slice bytes) MUST_USE;
/* proxy_field_find returns the value of the first field of a name, whatever its case; empty: there
 * is none. */
struct slice proxy_field_find(const struct proxy_head *head, struct slice name);
/* proxy_field_drop takes the fields of a name out. */
void proxy_field_drop(struct proxy_head *head, struct slice name);
/* proxy_authenticates_connection returns whether a request uses NTLM or Negotiate (RFC 4559). A
 * server applies such a login to all later requests on the same connection. */
bool proxy_authenticates_connection(const struct proxy_head *head);
/* proxy_is_safe tells whether a request changes nothing (RFC 9110 section 9.2.1). */
bool proxy_is_safe(const struct proxy_head *head);
/* proxy_is_idempotent tells whether a request may be sent twice (RFC 9110 section 9.2.2). */
bool proxy_is_idempotent(const struct proxy_head *head);

/* --- heads as the other side shall see them (proxy_write.c) */

/* Who asks. */
struct proxy_client {
    struct slice address; /* as text, without a port */
    bool is_tls;
    bool is_trusted;      /* another proxy: what it says of the one before it is passed on */
    struct slice lines;   /* more fields of its request, each with its end */
    struct slice headers; /* the headers that its route sets or removes, as in struct route */
};

/* proxy_request_write writes the head that the instance gets; is_full when it does not fit. */
void proxy_request_write(const struct proxy_head *head, const struct proxy_client *client,
                         struct writer *out);

/* What the client of an answer is told besides. */
struct proxy_told {
    struct slice served_by; /* the instance; empty: not told */
    struct slice cookie;    /* value of the cookie that brings it back; empty: none */
    struct slice cookie_path;
    bool is_http10, is_closing; /* the client, and its connection with this answer */
    bool is_tls;                /* the cookie must not leave it */
    struct slice lines;         /* more fields, each with its end */
};
/* proxy_answer_write writes the head that the client gets; is_full when it does not fit. */
void proxy_answer_write(const struct proxy_head *head, const struct proxy_told *told,
                        struct writer *out);

/* --- bodies (proxy_body.c) */

enum proxy_framing { PROXY_SIZED, PROXY_CHUNKED, PROXY_ENDLESS }; /* endless: until it closes */

struct proxy_body {
    enum proxy_framing framing;
    uint8_t step;  /* of a chunk */
    bool is_plain; /* whoever gets it knows no chunks: it gets what is in them */
    bool is_cut;   /* endless: whoever gets it gets chunks, and so knows the end from a break */
    bool is_done;
    bool is_limited;   /* the chunks may hold at most `allowed` more bytes */
    bool is_too_large; /* proxy_body_pass has failed because of that limit, or of the trailers' size
                        */
    uint64_t left;     /* bytes of the body, or of the chunk */
    uint64_t allowed;
    struct buffer *trailers; /* borrowed, or NULL; collects them during compression */
};

/* proxy_body_of_request and proxy_body_of_answer tell how a body ends; `is_head`: the request of
 * the answer was a HEAD. */
struct proxy_body proxy_body_of_request(const struct proxy_head *head);
struct proxy_body proxy_body_of_answer(const struct proxy_head *head, bool is_head);
/* proxy_body_pass takes what came next and leaves at its beginning, where it lies, the `*kept`
 * bytes that are to be sent on; `*taken` bytes came of the message, the rest waits for more bytes
 * or is none of it. False: the body is malformed. */
bool proxy_body_pass(struct proxy_body *body, uint8_t *bytes, size_t size, size_t *taken,
                     size_t *kept);

/* --- where requests go (proxy_table.c, proxy_choose.c) */

struct proxy;

/* What became of the requests to a service since the start. */
struct proxy_tally {
    char service[SERVICE_NAME_MAX + 1];
    uint64_t answered, failed;
    uint64_t us;      /* until answers began, all together */
    uint32_t waiting; /* of the driver: requests that every instance is too busy for */
};

/* An instance as the proxy sees it. It stays while it has requests or connections. */
struct proxy_target {
    uint64_t name; /* catalog_name */
    struct slice id;
    struct address address; /* family 0: its port only, and `host` is a name */
    struct slice host;      /* as it registered; until the catalog changes */
    uint32_t open;          /* requests under way */
    struct list idle;       /* of the driver: connections that wait, the newest first */
    uint32_t connections;   /* same: all there are */
    instant shaken;         /* same: when a TLS handshake last succeeded */
    /* the rest is the table's: */
    uint64_t home; /* the id8 of the peer at which it is registered */
    uint16_t weight;
    bool is_known, is_live;   /* a route leads to it; it may get requests */
    uint8_t fails, ejections; /* in a row */
    uint32_t latency_us;      /* until an answer begins; 0: not known */
    int64_t turn;             /* of round robin */
    instant since, heard;     /* it came to others; its latency is of then */
    instant spoke;            /* an answer began last */
    instant ejected_until;
    uint64_t paced; /* requests that ended, wearing off since `ended` */
    instant ended;
    struct slice tags;  /* as in struct service; until the catalog changes */
    struct blob *bytes; /* owned: the id */
    struct proxy_tally *tally;
};

/* What the driver wants to know. */
struct proxy_ask {
    struct proxy_head *head;
    struct slice client;                /* its address */
    bool is_tls, is_trusted;            /* as in struct proxy_client */
    uint16_t port;                      /* where a client of TCP connected; 0: it speaks HTTP */
    const struct proxy_target *last[2]; /* that were tried in vain; NULL: none */
    const struct proxy_target *pinned;  /* the client has a private connection there; or NULL */
    bool is_authenticated;              /* its connection is logged in: as if it sent credentials */
    instant now;
};

enum proxy_verdict {
    PROXY_FOUND,
    PROXY_NO_ROUTE,    /* 404 */
    PROXY_BUSY,        /* every instance has as many requests as it may */
    PROXY_NO_INSTANCE, /* 503: none is there, none is healthy, or all were tried */
};

struct proxy_way {
    struct proxy_target *target;
    struct slice service;      /* its name, also of PROXY_NO_INSTANCE; until the catalog changes */
    struct proxy_tally *tally; /* its own; same */
    struct slice cookie_path;  /* not empty: the client shall be told a new cookie; as `service` */
    bool is_bound;             /* a cookie or a private connection chose the target */
    bool is_hedged;            /* as in struct route */

    const struct route_backend *backend; /* of the route; until the catalog changes */
};

#define PROXY_COOKIE_NAME "gossamer-instance"
#define PROXY_COOKIE_SIZE 16u /* digits of its value */

/* proxy_new makes a table over the catalog, which it reads again whenever that has changed; nobody
 * else knows the seed. NULL: no memory. */
struct proxy *proxy_new(const struct catalog *catalog, const uint8_t seed[HASH_SEED_SIZE]);
/* proxy_delete frees it; no target may have connections. */
void proxy_delete(struct proxy *proxy);
/* proxy_panic sets of how many per cent of the instances of a service, when they fail, nobody is
 * left out any more; 50 unless it is set. */
void proxy_panic(struct proxy *proxy, unsigned percent);
/* proxy_choose finds the route of a request and the instance that gets it. */
enum proxy_verdict proxy_choose(struct proxy *proxy, const struct proxy_ask *ask,
                                struct proxy_way *way);
/* proxy_ports fills in where clients of TCP connect, and returns how many ports that are. */
struct proxy_port {
    uint16_t port;
    uint8_t protocol; /* version of the PROXY protocol that instances are spoken to in; 0: none */
};
unsigned proxy_ports(struct proxy *proxy, instant now, struct proxy_port *ports, unsigned max);
/* proxy_cookie writes the value of the cookie that names an instance. */
void proxy_cookie(const struct proxy_target *target, char text[PROXY_COOKIE_SIZE]);

/* proxy_begun counts a request that is sent to an instance; each ends with one proxy_ended. */
void proxy_begun(struct proxy_target *target);
/* How it went. */
enum proxy_outcome {
    PROXY_ANSWERED,
    PROXY_FAILED, /* no connection, no answer, or one of 502 to 504 */
    PROXY_LEFT    /* the client is gone: it says nothing of the instance */
};
void proxy_ended(struct proxy_target *target, enum proxy_outcome outcome, instant now);
/* proxy_answered tells how long the first byte of an answer took. */
void proxy_answered(struct proxy_target *target, uint32_t us, instant now);
/* proxy_tally returns that of a service by index, the last one for all that are too many; NULL:
 * there are not so many. */
#define PROXY_TALLIES 100u
const struct proxy_tally *proxy_tally(const struct proxy *proxy, unsigned index);
/* proxy_tally_of returns the counters of a service, which last as long as the proxy. */
struct proxy_tally *proxy_tally_of(struct proxy *proxy, struct slice service);
/* proxy_target_at returns an instance by its catalog_name; NULL: no route leads there. */
struct proxy_target *proxy_target_at(const struct proxy *proxy, uint64_t name);
/* proxy_is_lost returns whether the machine of an instance is dead: its peer has failed, and the
 * instance is critical or has been removed. An instance whose checks pass has outlived its peer. */
bool proxy_is_lost(struct proxy *proxy, const struct proxy_target *target, instant now);
/* proxy_pace tells how many requests a second have ended there lately. */
uint32_t proxy_pace(const struct proxy_target *target, instant now);

/* --- answers that are kept (proxy_visit.c, proxy_cache.c, proxy_terms.c; RFC 9111)
 *
 *   enter --> HIT: tell the copy
 *         --> WAIT: somebody asks for the same; enter again when the link is in `woken`
 *         --> ASK: ask --> an instance --> answer --> take... --> leave
 */

struct proxy_page;
struct proxy_copy;

/* Of the body of a copy. */
struct proxy_part {
    bool is_part; /* else it is all */
    uint64_t first, size;
};

/* A request, from its head until its answer has left. Zeros: it has nothing to do with a cache. */
struct proxy_visit {
    struct proxy_page *page; /* the rest is held, too: leave gives it back */
    struct proxy_copy *copy; /* the answer, or what could be one if no instance gives another */
    struct proxy_copy *fill; /* what the instance says is taken in there */
    struct blob *asked;      /* the head; NULL: no answer to it is kept */
    struct blob *own;        /* the head of `copy` as only this client gets it; NULL: as all do */
    const char *why;         /* an instance is asked, in the words of RFC 9211; NULL: none is */
    unsigned status;        /* what that said, if the client hears something else; 0: it does not */
    uint8_t shown;          /* of who the client is */
    uint32_t changes;       /* of the page when an instance was asked: what came before is old */
    uint8_t waits;          /* so far */
    bool is_first;          /* others wait for this one */
    bool is_alone;          /* it waits for nobody */
    bool is_change;         /* it may change what is behind the URL */
    bool is_known;          /* the client has what `copy` says */
    bool is_told;           /* the client gets `copy` */
    struct proxy_part part; /* of it */
    bool wants_background;  /* `copy` is stale, and the driver should revalidate it */
    bool is_background;     /* this request does that, and has no client */
};

enum proxy_cached {
    PROXY_CACHE_ASK,  /* an instance has to be asked; also where there is no cache */
    PROXY_CACHE_HIT,  /* the copy answers */
    PROXY_CACHE_WAIT, /* the client waits in proxy_cache_waiting */
    PROXY_CACHE_ONLY  /* it wants no other answer than one that is kept, and none is: 504 */
};

/* When something was said. */
struct proxy_moment {
    instant asked, now;
    uint64_t wall_ms;
};

/* proxy_cache_enter looks for an answer. A visit that has waited enters again as it is. */
enum proxy_cached proxy_cache_enter(struct proxy *proxy, const struct proxy_ask *ask,
                                    struct proxy_visit *visit);
/* proxy_cache_waiting returns the list that a client who has to WAIT joins. */
struct list *proxy_cache_waiting(const struct proxy_visit *visit);
/* proxy_cache_is_slow tells whether a client that waits does so for the body alone: whoever gets
 * that may read it slowly. */
bool proxy_cache_is_slow(const struct proxy_visit *visit);
/* proxy_cache_ask makes a request one whose answer can be kept: it takes the client's conditions
 * out and writes ours. */
void proxy_cache_ask(const struct proxy_visit *visit, struct proxy_head *head,
                     struct writer *lines);
/* proxy_cache_answer takes note of the head of an instance's answer, and moves those to `woken` who
 * need not wait any longer. True: the client gets the copy in its place. */
bool proxy_cache_answer(struct proxy_visit *visit, const struct proxy_head *head,
                        const struct proxy_moment *when, struct list *woken);
/* proxy_cache_take takes a piece of its body in, as the client gets it. */
void proxy_cache_take(struct proxy_visit *visit, const uint8_t *bytes, size_t size);
/* proxy_cache_saves tells whether the copy may be told because no instance answers. */
bool proxy_cache_saves(struct proxy_visit *visit, instant now);
/* proxy_cache_tell reads the head of the copy as this client gets it, proxy_cache_body returns what
 * follows, and proxy_cache_lines writes the fields that tell what the cache did. */
void proxy_cache_tell(const struct proxy_visit *visit, struct proxy_head *head);
struct slice proxy_cache_body(const struct proxy_visit *visit);
void proxy_cache_lines(const struct proxy_visit *visit, instant now, struct writer *out);
/* proxy_cache_write writes that header section as proxy_answer_write would, and returns its status.
 * Of `told`, only `is_closing` and `lines` may be set. */
unsigned proxy_cache_write(const struct proxy_visit *visit, const struct proxy_told *told,
                           struct writer *out);
/* proxy_cache_leave ends a visit; `is_whole`: the answer has come to its end. */
void proxy_cache_leave(struct proxy_visit *visit, bool is_whole, struct list *woken);
/* proxy_cache_background_write writes the request that revalidates the response to `head`, and
 * returns false if it does not fit. proxy_cache_background_begin then creates its lookup from one
 * that `wants_background`. The driver enters and leaves that lookup like any other. */
bool proxy_cache_background_write(const struct proxy_head *head, struct writer *out);
void proxy_cache_background_begin(const struct proxy_visit *hit, instant now,
                                  struct proxy_visit *background);
/* proxy_cache_is_filling returns whether the response that is arriving can still be stored. */
bool proxy_cache_is_filling(const struct proxy_visit *visit);
/* proxy_cached_bytes counts what all caches take. */
uint64_t proxy_cached_bytes(const struct proxy *proxy);

/* --- static sites (proxy_site.c) */

/* Bytes that proxy_site_rewrite may need. */
#define PROXY_SITE_TARGET_MAX (PROXY_HEAD_MAX + SITE_HOST_MAX + SITE_ID_SIZE + 2u)

/* proxy_site_rewrite returns false unless the request is for a site. It then turns `head` into the
 * request for the listener `site`, whose target it writes to `target`. Call it right after
 * proxy_cache_enter, so that the response and the cache belong to the same deployment. */
bool proxy_site_rewrite(const struct proxy *proxy, struct proxy_head *head, struct writer *target);
/* proxy_is_for_s3 returns whether the route of a request leads to the listener `s3`. */
bool proxy_is_for_s3(const struct proxy *proxy, struct proxy_head *head);

/* --- the options of routes (proxy_admit.c, proxy_option.c, proxy_login.c, proxy_redirect.c) */

enum proxy_coding { PROXY_IDENTITY, PROXY_GZIP, PROXY_ZSTD };

/* The options that apply to one request. All zeros means that there are none. They remain valid if
 * the route changes, until proxy_options_close. */
struct proxy_options {
    uint64_t route_name;                             /* for proxy_head.route_name */
    struct blob *request_headers, *response_headers; /* owned; NULL: none */
    uint64_t max_body;                               /* as in struct route */
    uint32_t timeout_ms, connect_timeout_ms;         /* as in struct route */
    uint16_t prefix_size;     /* bytes to remove from the start of the request target */
    bool is_private;          /* the client has logged in, so other caches must not share */
    bool compresses;          /* the route compresses responses */
    enum proxy_coding coding; /* the best coding that the client accepts */
    bool has_weak_tag;        /* If-None-Match contains a weak entity tag */
};

#define PROXY_LOGIN_KEY_SIZE 16u

/* A password that must be checked with route_password_verify. */
struct proxy_login {
    uint8_t key[PROXY_LOGIN_KEY_SIZE]; /* identifies the check in the cache of results */
    uint8_t hash[ROUTE_HASH_MAX], password[ROUTE_PASSWORD_MAX];
    size_t hash_size, password_size;
};

enum proxy_decision {
    PROXY_FORWARD, /* pass the request to the cache or to an instance */
    PROXY_RESPOND, /* the proxy sends the response itself */
    PROXY_VERIFY   /* verify `login`, call proxy_login_remember, and then admit the request again */
};

/* The result of proxy_request_admit. The caller need not initialize it. */
struct proxy_admission {
    unsigned status;          /* RESPOND: the status */
    const char *text;         /* RESPOND: a message for the body, or NULL if `body` is set */
    struct slice lines, body; /* RESPOND: further header lines, and the exact body; in `buffer` */
    struct proxy_login login; /* VERIFY */
    uint8_t buffer[PROXY_HEAD_MAX + 2048];
};

/* proxy_request_admit decides what happens to a request, in this order: ACME challenge, address
 * lists, redirect to HTTPS, rate limit, authentication, redirect, body limit. `is_counted` means
 * that an earlier call has charged the request to the rate limit. `options` is replaced. */
enum proxy_decision proxy_request_admit(struct proxy *proxy, const struct proxy_ask *ask,
                                        bool is_counted, struct proxy_options *options,
                                        struct proxy_admission *admission);
/* proxy_port_admits returns whether the address lists of a TCP route allow a client. */
bool proxy_port_admits(struct proxy *proxy, const struct proxy_ask *ask);
/* proxy_options_close releases the options and sets them to zeros. */
void proxy_options_close(struct proxy_options *options);
/* proxy_options_apply removes the route's prefix from the request target, and ties the request to
 * its route. The new target may be written to `target`. Call it after the cache lookup. */
void proxy_options_apply(const struct proxy_options *options, struct proxy_head *head,
                         struct writer *target);
/* proxy_login_remember stores the result of a password check. */
void proxy_login_remember(struct proxy *proxy, const struct proxy_login *login, bool is_correct);
/* proxy_https_port sets the port for redirects to HTTPS. The default is 443. */
void proxy_https_port(struct proxy *proxy, uint16_t port);

#define PROXY_THUMBPRINT_MAX 128u /* bytes */
/* proxy_acme_account sets the base64url thumbprint of the ACME account key (RFC 8555 section 8.1),
 * which it copies. While it is not empty, the proxy answers the HTTP-01 challenges of every host
 * that has a route with `is_https`. */
void proxy_acme_account(struct proxy *proxy, struct slice thumbprint);

/* --- response headers and compression (proxy_filter.c)
 *
 * A filter rewrites one complete HTTP/1.1 response just before it is sent. It therefore treats
 * responses from instances, from the cache and from the proxy itself alike. */

struct proxy_filter;

/* proxy_filter_is_needed returns whether the options change responses. */
bool proxy_filter_is_needed(const struct proxy_options *options);
/* proxy_filter_new borrows `options` until proxy_filter_delete. It returns NULL without memory. */
struct proxy_filter *proxy_filter_new(const struct proxy_options *options, bool is_head);
void proxy_filter_delete(struct proxy_filter *filter);
/* proxy_filter_take consumes and overwrites the next bytes, which must not end inside a header
 * section or a chunk header. The output must be empty. `growth` is set to the number of bytes by
 * which header sections have grown. It returns false on invalid input or without memory. */
bool proxy_filter_take(struct proxy_filter *filter, uint8_t *bytes, size_t size, int64_t *growth);
/* proxy_filter_output returns the bytes to send, and proxy_filter_sent removes the first `size`. */
struct slice proxy_filter_output(const struct proxy_filter *filter);
void proxy_filter_sent(struct proxy_filter *filter, size_t size);

/* --- how much clients ask for (proxy_rate.c) */

#define PROXY_SPENT_MAX 512u /* clients that are told of at once */

/* proxy_rate_admits counts a request. False: its client has made too many; `*seconds` until it may
 * make the next. */
bool proxy_rate_admits(struct proxy *proxy, const struct proxy_ask *ask, uint32_t *seconds);
/* proxy_rate_tell fills what other peers have to know, and returns how many rows that are;
 * proxy_rate_hear takes what they know. A row without a rate invalidates a slot of the cache. If
 * `rows` was filled completely, call proxy_rate_tell again for the rest. */
unsigned proxy_rate_tell(struct proxy *proxy, struct spent rows[PROXY_SPENT_MAX]);
void proxy_rate_hear(struct proxy *proxy, const struct spent *row, instant now);

/* --- who the client is, by the PROXY protocol (proxy_source.c) */

#define PROXY_SOURCE_MAX 4096u /* bytes of a header, which must arrive in one piece */

/* proxy_source_read reads how a connection begins, and where it comes from; family 0: from where it
 * seems to. OK; INCOMPLETE; BAD. */
enum status proxy_source_read(struct slice bytes, struct address *from, size_t *size) MUST_USE;
/* proxy_source_write writes it in a version, for a client that connected to `to`. */
void proxy_source_write(unsigned version, const struct address *from, const struct address *to,
                        struct writer *out);

/* --- a line for each request (proxy_log.c) */

/* What is known at its end. */
struct proxy_logged {
    unsigned status;
    uint64_t bytes;        /* of the body, as the client got it */
    struct slice instance; /* empty: none answered */
    uint64_t us;
};
/* proxy_log_begin writes what a request says, and proxy_log_end makes the whole line of that. */
void proxy_log_begin(const struct proxy_ask *ask, bool is_http2, uint64_t wall_ms,
                     struct writer *out);
void proxy_log_end(struct slice begun, const struct proxy_logged *logged, struct writer *out);

/* --- once more (proxy_retry.c) */

#define PROXY_TRIES_MAX 3u /* of one request */

/* A request that was not answered. */
struct proxy_try {
    unsigned tries; /* so far */
    bool is_sent;   /* a byte of it may have reached the instance */
    bool is_idempotent;
    bool is_whole;    /* every byte that left is still here */
    bool is_answered; /* the instance has begun to respond */
    bool is_lost;     /* its machine is dead, so a retry adds no load and needs no budget */
};

/* Repeats are a fifth of all requests, or a service in trouble gets more of them than it had. */
struct proxy_budget {
    uint32_t spent; /* fifths of a repeat */
};
/* proxy_budget_asked counts a request. */
void proxy_budget_asked(struct proxy_budget *budget);
/* proxy_may_retry tells whether a request may go to another instance, and takes it from the
 * budget. */
bool proxy_may_retry(const struct proxy_try *made, struct proxy_budget *budget);

#endif
