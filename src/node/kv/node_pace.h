/* node_pace.h: how much clients ask of this peer, how long it takes, and how that was in the last
 * hour (node_pace.c). */
#ifndef GOSSAMER_NODE_PACE_H
#define GOSSAMER_NODE_PACE_H

#include "mesh.h"
#include "types.h"

#define PACE_TOOK 100u  /* places for durations: four for each doubling */
#define PACE_NOTES 512u /* kept: at a steady move some for each sample of ten minutes and more */
#define PACE_NOTED_FLOWS 4u /* of a sample: the largest */

/* Counted since the start; each may begin anew at 0. */
struct pace {
    uint32_t reads, writes, errors;
    uint32_t took[PACE_TOOK];
};

/* Something about another peer in a sample. */
struct pace_note {
    uint64_t sample, peer;
    uint64_t accuser;       /* of a change of view; 0: unknown */
    uint32_t moved, mended; /* in the sample, from that peer to us */
    uint8_t is_view, rank;  /* is_view: it has this rank since */
};

struct node_pace {
    struct pace now;
    struct pace_mark { /* some seconds ago, and one: `now` less the first is the rate */
        instant at;
        struct pace was;
    } marks[2];
    struct pace_mark begun;                   /* with the sample */
    uint64_t sample;                          /* number of the one that is under way; 0: none */
    struct mesh_sample samples[MESH_SAMPLES]; /* by number */
    struct pace_note notes[PACE_NOTES];
    uint64_t note_count; /* ever */
    struct mesh_usage usage;
};

#endif
