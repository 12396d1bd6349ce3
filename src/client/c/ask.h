/* ask.h: what the files of libgossamer share. */
#ifndef GOSSAMER_CLIENT_ASK_H
#define GOSSAMER_CLIENT_ASK_H

#include <sys/types.h>

#include <curl/curl.h>

#include "gossamer.h"

#define ASK_PEERS_MAX 64
#define ASK_URL_MAX 16384 /* bytes: the longest key all in escapes, and a cursor */
#define ASK_FIELD_MAX 2048

struct gossamer {
    struct gossamer_options options;
    char *space, *peers, *token, *ca_file;
    const char *peer[ASK_PEERS_MAX]; /* in `peers` */
    unsigned peer_count, at;         /* the one that is asked */
    CURL *curl;                      /* keeps its connections */
    pid_t pid;                       /* the process to which those connections belong */
    int64_t ahead_ms;                /* by which the peers' clock is ahead of ours */
    char session[ASK_FIELD_MAX], error[512];
};

/* A request: everything but the store may be left out. */
struct ask {
    const char *method; /* NULL: GET */
    const char *room;   /* "kv", "crdt" or "watch"; NULL: kv */
    const char *key;    /* NULL: the namespace itself */
    const char *query;  /* escaped, without the question mark */
    const char *ttl;
    const char *context; /* what a write replaces */
    const char *etag;    /* for If-Match, with its quotes */
    bool is_once;        /* takes effect once, even in an eventual namespace */
    bool is_first;       /* only if there is no value */
    struct gossamer_bytes body;
};

struct answer {
    long status; /* 0: nobody answered */
    struct gossamer_bytes body;
    char context[ASK_FIELD_MAX], etag[ASK_FIELD_MAX];
    bool is_strong;      /* the key has a revision */
    bool is_unmerged;    /* `body` is only the newest of several values */
    bool is_untrusted;   /* the peer's certificate failed verification */
    unsigned unanswered; /* copies of the request that were sent and got no response */
};

/* How long something is tried. */
struct patience {
    uint64_t end_ms;
    unsigned pause_ms; /* the next one */
};

/* ask_peers asks one after the other until somebody knows. The answer's body is the caller's. */
enum gossamer_outcome ask_peers(struct gossamer *store, const struct ask *ask,
                                struct answer *answer);
/* ask_url writes where a request goes; false if it does not fit. */
bool ask_url(struct gossamer *store, const struct ask *ask, char url[ASK_URL_MAX]);
/* ask_trust makes `curl` trust only the store's certificate authorities, if it has any, and bypass
 * proxies for a peer on this machine. */
void ask_trust(const struct gossamer *store, CURL *curl);
/* ask_fields makes the header fields of a request; curl_slist_free_all. */
struct curl_slist *ask_fields(const struct gossamer *store, const struct ask *ask);
/* ask_grow appends to a value that is being received; false without memory. */
bool ask_grow(struct gossamer_bytes *bytes, const void *data, size_t size);
/* ask_value decodes a value in a JSON document: `data` or `data_b64`, each NULL where it is not. */
struct gossamer_bytes ask_value(const char *data, size_t size, const char *base64);
void ask_pause(unsigned ms);
/* ask_patience begins the time that a store has; ask_is_patient tells that there is some for a
 * pause and another try; ask_rest makes that pause. */
struct patience ask_patience(const struct gossamer *store);
bool ask_is_patient(const struct patience *patience);
void ask_rest(struct patience *patience);

#endif
