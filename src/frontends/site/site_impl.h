/* site_impl.h: the internal listener `site`, which serves static sites to this peer's proxy
 * (docs/internals/sites.md). The target of a request is /HOST/ID/PATH.
 *
 *   site_find    reads the request, and finds the file that answers it
 *   site_reply   renders the response */
#ifndef GOSSAMER_SITE_IMPL_H
#define GOSSAMER_SITE_IMPL_H

#include "catalog.h"
#include "http/edge_http.h"

/* The files that can answer a request, in the order in which they are tried. */
enum site_choice {
    SITE_EXACT,     /* PATH, or PATH/index.html if it ends with a slash */
    SITE_FOLDER,    /* PATH/index.html, to which the client is redirected */
    SITE_PAGE,      /* PATH.html */
    SITE_NOT_FOUND, /* 404.html */
    SITE_APP,       /* index.html, for a single-page application */
    SITE_NOTHING
};

struct site_request {
    struct edge_transfer transfer;
    const struct edge *edge;
    /* The request. The slices are in the slot's text. */
    struct slice deployment;      /* HOST/ID */
    struct slice raw_path, query; /* as the client sent them */
    struct slice path;            /* decoded, without its first slash */
    struct edge_download wanted;  /* its conditions and its range; this one is never started */
    bool accepts_gzip, accepts_html;
    /* The search. */
    enum site_choice choice;
    struct edge_download download; /* the latest read */
    char name[KEY_SIZE_MAX];       /* the path of that read */
    bool is_gzip;                  /* it is of the compressed variant */
    bool varies_by_accept;
    /* The scan of the inventory. */
    uint64_t hashes[SITE_NOTHING]; /* of each choice's path; 0 if no file can have that path */
    bool is_listed[SITE_NOTHING];
    uint64_t scanned, entry; /* the number of bytes so far, and the last 8 of them */
    /* If `error` is not NULL, it is the body of a response with this status. */
    const char *error;
    unsigned status;
};

/* site_reply renders the response, or its next part. */
void site_reply(struct edge_answer *answer, const struct result *result);

#endif
