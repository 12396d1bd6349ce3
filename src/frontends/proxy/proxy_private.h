/* proxy_private.h: the table of routes, services and instances. */
#ifndef GOSSAMER_PROXY_PRIVATE_H
#define GOSSAMER_PROXY_PRIVATE_H

#include "blob.h"
#include "bucket.h"
#include "map.h"
#include "proxy.h"
#include "text.h"

/* A service that a route names, with the instances that may get requests. */
struct proxy_service {
    struct slice name;             /* lies in the catalog, as what routes say */
    struct proxy_target **targets; /* owned array of borrowed targets */
    uint32_t count;
    struct proxy_tally *tally;
    bool is_restricted; /* one of its routes is */
};

struct proxy_route {
    struct route route;        /* with the rules that it inherits */
    uint64_t rank;             /* route_rank */
    struct blob *path;         /* owned: route.path, normalized */
    struct blob *destination;  /* owned: the part of `path` to which it redirects; or NULL */
    uint64_t name;             /* catalog_name */
    uint32_t service;          /* index */
    struct proxy_cache *cache; /* NULL: none */
    bool has_options;          /* proxy_request_admit has more to do than to limit the rate */
    bool is_restricted;        /* it has users, an address list or a body limit */
    bool has_own_rules;        /* that is so without the rules that it inherits */
    struct blob *request_headers, *response_headers; /* owned; NULL: none */
    struct route_network *networks; /* owned: all that are denied, then those of route.allow */
    uint32_t deny_count, allow_count;
};

#define LOGIN_SETS 256u
#define LOGIN_WAYS 4u

/* A set-associative cache of proxy_login.key. In each set, the newest key is first. */
struct proxy_logins {
    uint8_t keys[LOGIN_SETS][LOGIN_WAYS][PROXY_LOGIN_KEY_SIZE];
};

struct proxy {
    const struct catalog *catalog;
    uint64_t changed;               /* the change of the catalog that the table shows */
    uint8_t seed[HASH_SEED_SIZE];   /* of tables whose keys clients choose */
    struct list caches;             /* owned */
    struct proxy_route *routes;     /* owned, the one that says most first */
    struct proxy_service *services; /* owned */
    uint32_t route_count, service_count;
    struct map targets;     /* by name; owned */
    unsigned panic;         /* per cent */
    struct bucket *buckets; /* owned: of clients; NULL: no route has had a rate yet */
    struct bucket *spent[PROXY_SPENT_MAX]; /* those with news */
    unsigned spent_count;
    uint64_t invalidations[ROUTE_CACHE_SLOTS]; /* counts by slot, from this peer and from others */
    bool is_unsent[ROUTE_CACHE_SLOTS];         /* other peers must still invalidate this slot */
    unsigned unsent_count;
    struct proxy_tally tallies[PROXY_TALLIES + 1]; /* the last is for those that are too many */
    unsigned tally_count;
    uint64_t draws;   /* of ROUTE_RANDOM */
    bool has_options; /* one of the routes does */
    uint16_t https_port;
    uint8_t thumbprint[PROXY_THUMBPRINT_MAX]; /* of the ACME account */
    size_t thumbprint_size;
    struct proxy_logins correct, incorrect; /* separate, so that guesses cannot evict logins */
};

/* --- proxy_head.c */

/* Whether two header names are the same to CGI, WSGI, Rack and PHP, which ignore case and turn
 * punctuation into "_". */
bool proxy_is_same_name(struct slice a, struct slice b);
/* Whether the Connection header lists a field, which is then not forwarded. */
bool proxy_is_hop_by_hop(const struct proxy_head *head, struct slice name);
/* A host name without trailing dots. */
struct slice proxy_host_trim(struct slice host);

/* --- proxy_terms.c */

enum proxy_word { /* of Cache-Control */
                  WORD_MAX_AGE,
                  WORD_S_MAXAGE,
                  WORD_NO_CACHE,
                  WORD_NO_STORE,
                  WORD_PUBLIC,
                  WORD_PRIVATE,
                  WORD_STRICT, /* must-revalidate, proxy-revalidate */
                  WORD_STALE_ERROR,
                  WORD_STALE_WHILE,
                  WORD_MAX_STALE,
                  WORD_MIN_FRESH,
                  WORD_ONLY_CACHED,
                  PROXY_WORDS
};

struct proxy_control {
    uint32_t said; /* bits, by word */
    uint32_t seconds[PROXY_WORDS];
};
struct proxy_control proxy_control_of(const struct proxy_head *head);
bool proxy_says(const struct proxy_control *control, enum proxy_word word);

/* What an answer says of its keeping; times are seconds. */
struct proxy_terms {
    bool is_kept;      /* it may be */
    bool is_for_all;   /* also for those who show who they are */
    bool is_by_cookie; /* each gets the one for his cookies */
    bool is_asked_for; /* an instance has to say each time that it still holds */
    bool is_strict;    /* and once it is old */
    bool may_fail;     /* `stale_error` is said: for so long behind its life instead of an error */
    uint32_t age;      /* that it had when it came */
    uint32_t lifetime, stale_error, stale_while;
};

/* How a client shows who he is, in bits. */
#define SHOWN_PASSWORD 1u
#define SHOWN_COOKIE 2u
uint8_t proxy_shown_by(const struct proxy_head *request);
/* Whether an answer may go to a client who shows that. */
bool proxy_is_for(const struct proxy_terms *terms, uint8_t shown);
/* The terms of an answer to a client who showed that. */
struct proxy_terms proxy_terms_of(const struct proxy_head *answer, uint8_t shown, uint64_t wall_ms);

/* --- proxy_key.c */

void proxy_put_text(struct writer *out, const char *text);
void proxy_put_number(struct writer *out, uint64_t number);
/* "Name: value" with its end; the name has its colon and space. */
void proxy_put_field(struct writer *out, const char *name, struct slice value);
bool proxy_is_method(const struct proxy_head *head, const char *method);
/* Whether the method is GET or HEAD. */
bool proxy_is_read(const struct proxy_head *head);
/* Whether a text is one of `words`, which end with NULL, or begins with `word`. Both ignore case.
 */
bool proxy_is_among(struct slice text, const char *const *words);
bool proxy_begins_with(struct slice text, const char *word);
/* The query of a request with its "?"; empty: there is none. */
struct slice proxy_query(const struct proxy_head *head);
/* The first field of a name. */
struct slice proxy_value(const struct proxy_head *head, const char *name);
void proxy_key_write(const struct proxy_ask *ask, struct writer *key);
/* A hash that is the same for all spellings of a URL that an instance might treat as one. */
uint64_t proxy_url_hash(const struct proxy_head *head, uint64_t seed);
/* The names in Vary, a line each, and what these fields say in a request. */
void proxy_vary_write(const struct proxy_head *answer, struct writer *out);
void proxy_way_write(const struct proxy_head *request, struct slice names, struct writer *out);

/* Who asks: behind a proxy that we trust the address that this one saw. */
struct slice proxy_asker(const struct proxy_ask *ask);

/* --- proxy_told.c */

/* What a Range asks for, of so many bytes. Size 0 of a part: nothing is there (416). */
struct proxy_part proxy_part_of(struct slice range, uint64_t size);

/* --- proxy_visit.c */

/* Seconds. */
uint64_t proxy_copy_age(const struct proxy_copy *copy, instant now);
/* Has those go on who wait for a request, which was the first. */
void proxy_visit_wake(struct proxy_visit *visit, struct list *woken);
/* Nobody asks for a page any more: those who wait for it go on. */
void proxy_page_wake(struct proxy_page *page, struct list *woken);
/* Records that the URL has a cacheable response, which only a request without conditions gets. */
void proxy_page_mark_cacheable(struct proxy_page *page, const struct proxy_terms *terms,
                               instant now);
/* Nobody has to wait for the next answers of a page. */
void proxy_page_mark(struct proxy_page *page, instant now);

/* --- proxy_cache.c: what is kept
 *
 *   cache of a route --> page of a URL --> copies, one for each way of asking (Vary)
 */

struct proxy_cache {
    struct list in_caches;
    struct proxy *proxy;
    uint64_t route, stamp; /* whose it is: another stamp, and it begins anew */
    bool is_routed;        /* else it goes with its last page */
    bool is_immutable;     /* it is for one deployment of a site, whose responses never change */
    uint64_t size, used;   /* bytes */
    struct map pages;      /* by key; they belong to their copies and to those who hold them */
    struct list recent;    /* copies that are whole, used last at the end */
};

struct proxy_page {
    struct proxy_cache *cache;
    unsigned holders;    /* requests, and copies */
    struct list copies;  /* the newest first */
    struct list waiting; /* of the driver: clients that wait for what another asks for */
    bool is_asked;       /* one does */
    bool is_begun;       /* same: an answer that may be kept has begun */
    uint32_t changes;    /* by requests that may change what is behind the URL */
    uint16_t slot;       /* its invalidation slot, from proxy_url_hash */
    uint64_t heeded;     /* the invalidation count of that slot when it was last emptied */
    struct blob *key;    /* owned */
};

struct proxy_copy {
    unsigned holders; /* requests, and its page */
    struct proxy_page *page;
    struct list in_copies, in_recent; /* in none: it is not whole yet, or not kept any more */
    struct blob *head;                /* owned: as an instance would say it again */
    struct blob *vary;  /* owned: names of the fields that it depends on; NULL: on none */
    struct blob *asked; /* owned: what they said */
    struct buffer body;
    struct proxy_body framing; /* of what is taken in */
    struct proxy_terms terms;
    bool is_mark;     /* no answer, but the news that they are not kept: nobody has to wait */
    bool is_spoilt;   /* it is too large */
    uint32_t changes; /* of the page when it was asked for */
    instant since;    /* it was asked for, also whether it still holds */
    uint64_t counted; /* bytes of `used` */

    bool is_revalidating; /* a background request is in flight */
    instant retry_at;     /* no other one starts before this time */
};

/* proxy_cache_of finds or makes the cache of a route; NULL: no memory. */
struct proxy_cache *proxy_cache_of(struct proxy *proxy, const struct catalog_instance *route,
                                   uint64_t size);
/* proxy_caches_sweep lets go of those that no route has any more. */
void proxy_caches_sweep(struct proxy *proxy);
/* proxy_page_hold returns the page of a URL, which proxy_page_drop gives back. NULL: no memory. */
struct proxy_page *proxy_page_hold(struct proxy_cache *cache, struct slice key, uint64_t url_hash);
void proxy_page_drop(struct proxy_page *page);
/* proxy_page_heed empties a cache entry if one of its slots was invalidated. proxy_page_tell
 * invalidates its slots, here and at the other peers. */
void proxy_page_heed(struct proxy_page *page);
void proxy_page_tell(const struct proxy_page *page);
/* proxy_page_empty forgets what a page has, and what is on its way there. */
void proxy_page_empty(struct proxy_page *page);
/* proxy_cache_make_room forgets what nobody has used for longest. False: that is not enough. */
bool proxy_cache_make_room(struct proxy_cache *cache);
/* proxy_copy_count has a copy count with its size, or not at all; proxy_copy_fit gives back what
 * its body does not need. */
void proxy_copy_count(struct proxy_copy *copy, bool is_there);
void proxy_copy_fit(struct proxy_copy *copy);
/* proxy_copy_new begins a copy that the caller holds; proxy_copy_take adds a piece of its body,
 * proxy_copy_keep puts it on its page, proxy_copy_forget takes it from there. */
struct proxy_copy *proxy_copy_new(struct proxy_page *page);
void proxy_copy_take(struct proxy_copy *copy, const uint8_t *bytes, size_t size);
void proxy_copy_keep(struct proxy_copy *copy);
void proxy_copy_forget(struct proxy_copy *copy);
void proxy_copy_drop(struct proxy_copy *copy);
/* proxy_copy_used tells that a copy was of use: it is forgotten later. */
void proxy_copy_used(struct proxy_copy *copy);

/* --- proxy_table.c */

/* Reads the catalog again if it has changed. False: no memory, and the table is empty. */
bool proxy_refresh(struct proxy *proxy, instant now);

/* --- proxy_path.c */

/* Whether a request target begins with the normalized path of a route without needing to be
 * normalized itself, so that every server agrees about the prefix. */
bool proxy_path_is_below(struct slice prefix, struct slice target);
/* Returns the path of a target with everything decoded and trimmed that some server decodes or
 * trims. `is_ambiguous` means that a server might also drop some of its segments. */
struct slice proxy_path_lenient(struct slice target, uint8_t buffer[PROXY_HEAD_MAX],
                                bool *is_ambiguous);

/* --- proxy_match.c */

/* The route of a request, which the head remembers; NULL: there is none. */
const struct proxy_route *proxy_route_of(const struct proxy *proxy, struct proxy_head *head);
/* Which other routes to visit. For restricted routes, every ".." makes a path ambiguous, because an
 * instance that does not remove dot segments would serve "/admin/../x" from "/admin". */
struct proxy_search {
    bool is_for_restrictions; /* restricted routes; otherwise those with a rate limit */
    bool (*visit)(const struct proxy_route *route, void *context);
    void *context;
};
/* Calls `visit` for the route of a request, and for every other such route to the same service
 * whose path an instance might read the request as. Returns false as soon as `visit` does. */
bool proxy_routes_visit(const struct proxy *proxy, struct proxy_head *head,
                        const struct proxy_search *search);
/* Whether a ".." in the path of a request target removes a segment. */
bool proxy_has_parent_segment(struct slice target);

/* --- proxy_option.c */

/* Whether a route has users, an address list or a body limit. */
bool proxy_is_restricted(const struct route *route);
/* Derives the fields for options from route->route, and from the deny lists of its node and the
 * ancestors of that node. Returns false without memory. */
bool proxy_route_prepare(struct proxy_route *route, const struct route_tree *tree,
                         const struct route_node *node);
/* Fills in the options that do not depend on checks. */
void proxy_options_open(struct proxy_options *options, const struct proxy_route *route,
                        const struct proxy_head *head);
/* Whether the headers of a route, as in struct route, set or remove a header. */
bool proxy_headers_have(struct slice headers, struct slice name);
/* Finds how many bytes of the request target match the route's path, without a trailing slash.
 * Returns false if the target cannot be split safely. */
bool proxy_prefix_find(const struct proxy_route *route, struct slice target, uint16_t *size);

/* --- proxy_login.c */

enum proxy_login_state { LOGIN_ACCEPTED, LOGIN_REFUSED, LOGIN_UNVERIFIED };
/* Checks the credentials of a request against `users`. With UNVERIFIED, it fills in `login`. */
enum proxy_login_state proxy_login_check(const struct proxy *proxy, struct slice users,
                                         const struct proxy_head *head, struct proxy_login *login);

/* --- proxy_redirect.c */

/* Each returns true if it has filled in a response. */
bool proxy_acme_respond(const struct proxy *proxy, const struct proxy_head *head,
                        struct proxy_admission *admission);
bool proxy_https_respond(const struct proxy *proxy, const struct route *route,
                         const struct proxy_ask *ask, struct proxy_admission *admission);
/* Redirects "/app" to "/app/" on a route that strips the `prefix_size` bytes of that prefix. */
bool proxy_slash_respond(const struct proxy_route *route, const struct proxy_head *head,
                         size_t prefix_size, struct proxy_admission *admission);
/* Returns whether a host and a normalized path are at or below the destination of a redirect. */
bool proxy_redirect_covers(const struct proxy_route *route, struct slice host, struct slice path);
/* Sets route->destination. Returns false without memory. */
bool proxy_redirect_prepare(struct proxy_route *route);
/* Fills in the response of a route with `redirect`. */
void proxy_redirect_respond(const struct proxy_route *route, const struct proxy_ask *ask,
                            struct proxy_admission *admission);

/* --- proxy_admit.c */

/* Sets the status and the message of a response without further headers. */
enum proxy_decision proxy_respond(struct proxy_admission *admission, unsigned status,
                                  const char *text);

/* --- proxy_coding.c */

/* The best coding that a request accepts. */
enum proxy_coding proxy_coding_accepted(const struct proxy_head *request);
/* Whether compression would make a header or trailer of this name wrong. */
bool proxy_describes_bytes(struct slice name);
/* Whether a response is compressed for clients that accept a coding. */
bool proxy_is_compressible(const struct proxy_head *response);
/* Whether a header with a comma-separated list contains a word. */
bool proxy_list_has(const struct proxy_head *head, const char *name, const char *word);
/* Takes the next element of a comma-separated list. A comma in quotes does not separate. */
struct slice proxy_list_next(struct slice *list);
/* Returns whether two entity tags are equal apart from W/ (RFC 9110 section 8.8.3.2). */
bool proxy_tags_match(struct slice a, struct slice b);

/* --- proxy_site.c */

/* The cache policy for a response of a site. Its Cache-Control header is only for the client. */
struct proxy_terms proxy_site_terms(unsigned status);

#endif
