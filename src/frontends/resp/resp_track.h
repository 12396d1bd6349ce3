/* resp_track.h: what the files of resp need of a client that is told of changes (resp_track.c). */
#ifndef GOSSAMER_EDGE_RESP_TRACK_H
#define GOSSAMER_EDGE_RESP_TRACK_H

#include "resp.h"

#define TRACK_ON 1u
#define TRACK_ALL 2u      /* BCAST: all keys, or those that begin so */
#define TRACK_ASKED 4u    /* OPTIN: what is read after CLIENT CACHING YES */
#define TRACK_UNLESS 8u   /* OPTOUT: but what is read after CLIENT CACHING NO */
#define TRACK_YES 16u     /* CLIENT CACHING YES applies to the present command */
#define TRACK_NO 32u      /* CLIENT CACHING NO does */
#define TRACK_BROKEN 64u  /* the client of REDIRECT has disconnected */
#define TRACK_NOLOOP 128u /* the client's own changes are not reported (resp_noloop.h) */

struct resp_track_state {
    unsigned modes;        /* TRACK_* */
    uint64_t redirect;     /* the id of the client that receives the invalidations, or 0 */
    uint32_t keys;         /* that it has read, and that have not changed since */
    struct slice prefixes; /* of TRACK_ALL: size u16 | name */
};

/* resp_track carries out CLIENT TRACKING, resp_track_ask has the core tell of a namespace,
 * resp_tracked hears that it does. */
enum resp_verdict resp_track(struct resp_call *call);
enum resp_verdict resp_track_ask(struct resp_call *call, struct slice ns, bool is_on);
enum resp_verdict resp_tracked(struct resp_call *call, const struct result *result);
/* resp_track_state returns how a client tracks keys; all zero if it does not. */
struct resp_track_state resp_track_state(const struct resp *resp);
/* resp_track_caching notes CLIENT CACHING, of a client that is told. */
void resp_track_caching(struct resp *resp);
/* Handles the report that a key has changed, or that any may have if there is no name. `revision`
 * is as in struct result_heard. */
void resp_track_hear(struct edge_conn *conn, struct slice name, uint64_t revision);

#endif
