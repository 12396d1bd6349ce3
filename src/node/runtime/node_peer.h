/* node_peer.h: what the node keeps of another peer (node_peer.c). */
#ifndef GOSSAMER_NODE_PEER_H
#define GOSSAMER_NODE_PEER_H

#include "list.h"
#include "node_flow.h"
#include "types.h"

/* The polls of node_broadcast.h. Each asks whether a peer: */
enum node_poll {
    POLL_SWEPT,       /* holds no row of another replica class (node_swept.c) */
    POLL_OWED,        /* holds no row that is missing here (node_owed.c) */
    POLL_FORGET_MAY,  /* agrees to forget a dead peer (node_forget.c) */
    POLL_FORGET_DONE, /* has the rows that it inherits from that peer */
    POLL_COUNT
};

/* What a peer keeps of another one about changes of keys (events/node_watch_peer.c). */
struct node_watch_peer {
    /* it hears of our rows */
    struct list in_others;
    struct blob *wanted; /* owned; NULL: nothing */
    uint32_t wanted_number;
    instant wanted_until; /* it has to ask again until then */
    uint64_t life, count;
    /* we hear of its rows */
    uint32_t number, turn;
    uint64_t their_life, their_count, their_layout;
    uint64_t stamp; /* all it committed before is told, by its clock */
    uint64_t floor; /* all behind it can be told again */
    uint64_t since; /* a word was missed: all since is asked for; 0: none was */
    uint32_t again; /* with this list */
    instant heard;  /* 0: never */
};

/* Keyspace notifications between this peer and another one (events/node_notify.c). */
struct node_notify_peer {
    /* to it */
    struct list in_receivers;
    struct blob *wanted; /* owned, as in NOTIFY_ASK; NULL: it is not in that list */
    instant wanted_until;
    uint32_t number, classes; /* of its last NOTIFY_ASK */
    uint64_t sent;            /* the sequence number of the last NOTIFY */
    /* from it */
    uint64_t received;  /* the same; 0: none is expected, because it is down */
    uint32_t confirmed; /* the number of the last NOTIFY_ASK that it has answered */
    uint8_t silent;     /* seconds since its last NOTIFY */
};

/* What a peer says of the keys in partitions it speaks for (admin/node_copies.c). */
#define COPIES_LEVELS 3u
enum copies_level { COPIES_FULL = 1, COPIES_FEWER = 2, COPIES_SINGLE = 3 };
struct node_copies_told {
    uint64_t basis;               /* the owners it goes by, and who of them is there */
    uint32_t partitions;          /* so many */
    uint64_t keys[COPIES_LEVELS]; /* by enum copies_level, less 1 */
    uint64_t audit;               /* rows of the audit log in all its partitions */
};

/* What the node keeps per peer beside the rooms. Found by id8, never iterated by address. */
struct node_peer {
    uint64_t id8;
    instant verify_at;       /* earliest next PING of our own that proves its epoch */
    instant table_at;        /* earliest next comparison of tables */
    instant join_at;         /* earliest next question about foundings */
    instant services_at;     /* earliest next comparison of services */
    instant sync_at;         /* next anti-entropy round with it */
    instant pulled_at;       /* begin of the last */
    instant synced_at;       /* end of the last one that came to its end, 0: none */
    uint64_t sum, sum_basis; /* over the rows we share, and what it was made of */
    instant trail_at;        /* rows are to be compared since: node_trail.c; 0: they were */
    instant misses_until;    /* expiry of its report that its full disk has refused writes */
    uint32_t differed;       /* partitions that differed in it, before they were pulled */
    uint8_t zone_tries;      /* failed rounds with it that other zones still wait for */
    uint64_t boot_counter;
    uint64_t sequence;      /* the highest commit sequence that it announced (node_sequence.c) */
    uint64_t sequence_seen; /* ours, as it reported before our store was read */
    uint64_t polls[POLL_COUNT];            /* the last question of each to which it said yes */
    uint64_t key_stamp, key_by, key_round; /* the ring on its disk, as it said in that round */
    uint64_t cache_sent, cache_acked;      /* versions of cache invalidations: node_spent.c */
    instant cache_resend_at;
    struct node_link *link; /* the one we send on; READY, or on its way */
    struct node_link *bulk_out,
        *bulk_in;                /* for large messages to it and from it: node_bulk_link.c */
    instant bulk_retry_at;       /* until then large messages use `link`, because a dial failed */
    instant cut_at;              /* when a dial was last met by silence; 0: never */
    bool is_refusing;            /* the last dial was refused, so its process is not running */
    instant excused_until;       /* it has announced a large commit, and may be silent so long */
    instant relinked_at;         /* when a link last changed so that a message may have been lost */
    instant heard_at, missed_at; /* its last word; the last turn it let pass without any */
    uint64_t relay_key;          /* node_relay.c: the relay that was tried last */
    instant refused_until;       /* it is believed to run another release until then */
    instant draining_until;      /* its last reply showed that it is draining */
    bool knows_us;               /* as we are on the placement list: node_farewell.c */
    bool is_shy;    /* it gave no vote when asked: in recovery, say. Others are asked after it */
    uint32_t split; /* rows with several values it holds, as last heard */
    struct address address; /* of one that is no member of our view: the overlay found it */
    struct address proved;  /* where it last echoed a cookie from */
    struct list in_peers;
    struct node_watch_peer watch;
    struct node_notify_peer notify;
    struct node_copies_told copies;
    struct node_flows flows;
    size_t told;           /* bytes for listeners there that it has not answered: node_publish.c */
    uint64_t told_by;      /* over this link */
    instant witness_asked; /* the time of the last WITNESS query that it has answered */
    instant witness_since; /* when its process restarted, by our clock; 0: never */
    uint64_t dead_below;   /* its death is confirmed for all lower incarnations: node_death.c */
    struct death_vote {
        instant inquiry;            /* the start of the last inquiry that it has answered */
        uint32_t first_ms, last_ms; /* its own clock in the first and the last answer */
    } vote;
    uint64_t accuser; /* of its last change of rank; 0: unknown */
};

#endif
