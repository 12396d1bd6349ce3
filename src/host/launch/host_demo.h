/* host_demo.h: gossamerd demo, five peers in one terminal. */
#ifndef GOSSAMER_HOST_DEMO_H
#define GOSSAMER_HOST_DEMO_H

#include <stdio.h>
#include <sys/types.h>

#include "types.h"

#define DEMO_PEERS 5u
#define DEMO_PORT 17001u /* of the first peer, as in the tour */
#define DEMO_RESP 2000u  /* Redis clients come so many ports higher, if they are free */
#define DEMO_PATH 80     /* bytes of the directory */

/* What a peer tells in its metrics. */
struct demo_facts {
    bool is_known;
    long alive, keys, requests, lacking, unavailable;
};

struct demo_peer {
    pid_t pid; /* 0: not running */
    uint16_t http, mesh, resp;
    bool is_cut, has_served;
    bool has_joined; /* it has been ready once: until then it is alive, and owns nothing */
    struct demo_facts facts;
    long rate; /* requests a second */
};

/* Writes through one peer that were read through another. */
struct demo_traffic {
    unsigned long good, failed, wrong;
    unsigned from, to; /* of the last one */
    uint64_t took_us;
};

struct demo {
    char directory[DEMO_PATH];
    struct demo_peer peers[DEMO_PEERS];
    unsigned chosen; /* index of the peer that keys act on */
    struct demo_traffic traffic;
    unsigned taken;      /* the port that was asked for and somebody else has; 0: none */
    const char *trouble; /* why it ends; NULL: somebody wants it */
};

/* host_demo runs the peers until it is interrupted; the first one listens at `port`, NULL: as the
 * tour has it. Returns an exit status. */
int host_demo(const char *port);

/* --- peers (host_demo_peers.c) */

/* demo_row finds free ports for all peers beside each other: from `first` on, or from the next that
 * will do; 0: nowhere. */
unsigned demo_row(unsigned first);
/* demo_ports chooses a free port for everything that has none; HTTP from `first` on if possible. */
bool demo_ports(struct demo *demo, unsigned first);
/* demo_make makes the directory and a cluster key. */
bool demo_make(struct demo *demo);
void demo_start(struct demo *demo, unsigned at);
void demo_kill(struct demo_peer *peer);
/* demo_ended notes which peers have ended. False: one cannot run at all. */
bool demo_ended(struct demo *demo);
/* demo_remove kills what runs and removes the directory. */
void demo_remove(struct demo *demo);

/* --- requests (host_demo_ask.c) */

/* demo_look reads the metrics of a peer. */
void demo_look(struct demo_peer *peer, uint64_t since_us);
/* demo_cut cuts a peer off from the others, or connects it again. */
void demo_cut(struct demo *demo, unsigned at, bool is_cut);
/* demo_try writes a value through one peer and reads it through another. */
void demo_try(struct demo *demo, unsigned number);

/* --- the screen (host_demo_view.c) */

/* demo_draw shows everything; without a terminal, one line whenever it says something new. */
void demo_draw(const struct demo *demo, FILE *out, bool is_terminal);

#endif
