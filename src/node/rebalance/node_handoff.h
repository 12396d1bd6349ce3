/* node_handoff.h: what a former owner still holds, and what an owner takes over from one. */
#ifndef GOSSAMER_NODE_HANDOFF_H
#define GOSSAMER_NODE_HANDOFF_H

#include "blob.h"
#include "bounds.h"
#include "message.h"
#include "op.h"
#include "types.h"

/* How far the deletion of a confirmed partition is (node_drop.c). */
enum node_drop_state { DROP_NONE, DROP_WAITING, DROP_READING, DROP_DELETING };

/* One partition we hold rows of and do not own, offered to its owners. */
struct node_handoff {
    bool is_active;
    uint16_t partition;
    uint16_t confirmed; /* bit per owner in the order of place_owners: it holds all of it */
    uint32_t token;     /* new whenever the offer is: an answer to an older one is none */
    uint32_t count;     /* rows offered */
    struct hash16 sum;  /* of their fingerprints */
    uint32_t dropped;   /* rows deleted so far */
    uint16_t ahead;     /* bit per owner: it may have dropped some of it (node_left.c) */
    instant ask_at;     /* not before, whether they have */
    enum node_drop_state drop;
    bool is_resumed; /* DROP_READING: the read starts after the previous page */
    bool is_changed; /* DROP_DELETING: something else is written there meanwhile */
};

struct node_handoffs {
    struct node_handoff items[HANDOFF_OFFERS_MAX];
    uint64_t layout;    /* they are offered under it */
    uint32_t token;     /* last one given out */
    uint32_t next;      /* partition the search for more goes on at */
    bool is_clean;      /* the last search found none */
    bool is_new;        /* something was not offered yet */
    instant rest_until; /* the layout is too young */
    instant offer_at;   /* all that is unconfirmed is offered again */
    bool is_join_due;   /* we are OUT and ask for a share once nothing is left */
    /* those being deleted */
    struct blob *drop_after;   /* last row key of the latest page that was not the last */
    uint32_t drop_after_token; /* of that page's partition */
    uint32_t drop_reads;       /* pages being read */
    uint32_t drop_open;        /* deletes not yet committed */
    uint64_t dropped;          /* rows since the start */
    struct blob *later;        /* placement records that wait for deletes: (u16 size, bytes)... */
    uint8_t stuck[PARTITION_MAP_SIZE]; /* a row does not read: left alone until a start */
};

/* The partitions whose garbage collection waits for the rows of other peers (node_owed.c). */
struct node_owed {
    uint8_t partitions[PARTITION_MAP_SIZE];
    uint32_t *owners; /* a hash of each partition's owners; 0: this peer is not one of them */
    uint32_t known;   /* partitions for which that hash has been computed */
    bool is_changed;  /* the placement list has changed since then, or since the start */
    bool is_asking;   /* some peer has not replied to `round` */
    uint64_t round;   /* identifies the request to the peers */
    instant ask_at;   /* it is not repeated earlier */
};

/* This peer's commit sequence (node_sequence.c). */
#define SEQUENCE_GAPS_MAX 32u /* starts after which a rollback is still detected */
struct node_sequence {
    uint64_t last, saved, announced; /* the latest assigned, sent to the store, and sent to peers */
    uint64_t ticket;                 /* of the write in flight; 0: none */
    instant next_at;                 /* the sequence does not advance earlier */
    bool has_commits;                /* rows were written since it last advanced */
    bool has_advanced;               /* since this process started */
    bool is_dirty;                   /* the stored row is out of date */
    bool is_rolled_back; /* the disk has lost commits, and the recovery has not finished */
    uint8_t gap_count;
    struct {
        uint64_t from, to; /* both exclusive */
    } gaps[SEQUENCE_GAPS_MAX];
};

/* A poll that is running. */
enum { FORGET_MAY, FORGET_DONE }; /* FORGET_ASK.kind */
struct node_forget_ask {
    uint64_t subject, layout;
    uint32_t round; /* its number, 0: none was asked */
    instant began;  /* of the round */
};

/* The forgetting of dead peers. Times are of our own clock. */
struct node_forget {
    bool has_majority;
    instant acked_at; /* when we last agreed to forget somebody; acked 0: never */
    uint64_t acked, acked_layout;
    struct node_forget_ask asks[2];
    enum forget_wait wait;
    uint64_t waiting; /* for whom, id8 */
    uint64_t known;   /* the list has all that was stamped before: node_gone.c */
};

#endif
