/* node_watches.h: who waits for changes of keys, at this peer and at others (node_watch.c). */
#ifndef GOSSAMER_NODE_WATCHES_H
#define GOSSAMER_NODE_WATCHES_H

#include "list.h"
#include "map.h"
#include "op.h"
#include "runtime/node_core.h"

/* A key that changed and was not told yet. */
struct node_watch_key {
    uint64_t hash; /* found by it */
    struct blob *key;
    uint64_t stamp;       /* of the earliest notice it stands for */
    uint64_t fingerprint; /* with is_again: what was noted while it was being read */
    uint64_t newest;      /* largest stamp that some owner has of it; 0: not known */
    uint64_t asked;       /* the same, when the read began */
    uint64_t read;        /* the read that is under way, 0: none */
    bool is_again;        /* noted meanwhile */
    bool is_mixed;        /* and it was more than one state */
    bool is_part;         /* an element of its collection changed */
    bool is_part_again;
    bool is_expired; /* an owner reported its expiry, and may collect the row before it is read */
    bool is_stuck;   /* the read failed or was early: again with the next notice or tick */
    bool is_late;    /* it waits for long: whatever is read is told */
};

/* What was told of a key last. One place for many keys: forgetting costs an event more. */
struct node_watch_told {
    uint64_t hash, fingerprint, stamp;
    uint64_t shown; /* changes when clients see something else */
    bool is_live;
    bool is_expired; /* an owner has reported the expiry */
};
#define NODE_WATCH_TOLD 256u

/* What a watcher hears from a peer in another cell, of all cells beside ours there. */
struct node_watch_far {
    uint64_t peer;        /* id8, 0: none is asked */
    uint64_t life, count; /* of what it tells; life 0: it has not begun */
    uint32_t turn;        /* when that did */
    instant heard;
};

/* The watchers of one key or prefix, or the number of such groups in a namespace. */
struct node_watch_group {
    struct list watchers;           /* empty for a namespace */
    struct node_watch_group *space; /* the namespace of a key or prefix; otherwise NULL */
    uint32_t count;                 /* groups in this namespace */
};

struct node;
typedef void node_watch_receive(struct node *node, uint64_t watch, const struct result *result);

/* One watcher: a stream of changes, or a client that waits for one key. */
struct node_watch {
    uint64_t id; /* never used again */
    ticket ticket;
    uint32_t index; /* in node_watches.items */
    struct node_watch_group *group;
    struct list in_group;
    struct list in_queue;        /* it may have keys to read */
    node_watch_receive *receive; /* NULL unless this peer itself is the watcher */
    struct op op;                /* OP_WATCH, or the OP_GET that waits */
    struct blob *memory;
    struct watch_cursor start; /* the cursor of an OP_WATCH; otherwise zero */
    instant until;     /* when it is answered in any case; 0: it does not wait, but goes on */
    uint32_t number;   /* the first list that names its keys */
    uint32_t turn;     /* 0: not live. Streams that began after it are not whole */
    uint64_t scope;    /* of its cursors */
    uint64_t stamp;    /* all was noted that whole streams told up to it, each by its own clock */
    instant said;      /* when it last was told anything */
    instant unsure;    /* since when it waits to go live; 0: it is */
    uint8_t missing;   /* peers whose streams are not */
    bool has_warned;   /* `receive` was told that it is unsure */
    bool is_over;      /* its time is up, so the next answer is the last */
    bool is_wait;      /* it counts towards NODE_WAITS_MAX instead of NODE_WATCHERS_MAX */
    bool is_far_asked; /* other cells were asked for it in this second */
    bool is_lost;      /* changes were dropped: too many waited */
    uint32_t ahead;    /* events the client has not taken, and reads that will make some */
    /* for a peer of another cell (node_watch_far.c): who asks, 0: a client does; as what; when */
    uint64_t origin;
    uint32_t origin_number;
    instant asked;
    uint64_t life, told_count; /* what it is told by */
    uint8_t span;              /* first bits that all the cells share; 0: all there are */
    struct node_watch_far far[CELL_DEPTH_MAX]; /* by the bits their ids share with ours */
    size_t bytes;                              /* of keys */
    uint32_t key_count, key_max, told_max;
    struct node_watch_told *told; /* owned; NULL for an OP_GET */
    struct node_watch_key keys[]; /* in the order they changed */
};

/* A row that was committed here. */
struct node_watch_row {
    uint64_t stamp;       /* when: of our hybrid clock, rising */
    uint64_t fingerprint; /* prefix of its fingerprint */
    uint64_t newest;      /* largest stamp in it */
    struct blob *row_key;
    bool is_before_gc; /* it has expired, and a GC round will report that again */
};

/* The last of them (node_watch_log.c). */
struct node_watch_log {
    struct node_watch_row *rows; /* owned ring of WATCH_LOG_MAX; NULL: nobody watches */
    uint32_t first, count;
    size_t bytes;   /* of row keys */
    uint64_t floor; /* all rows behind this stamp are in it */
    instant until;  /* kept so long without being asked for */
};

#define WATCH_SETS_MAX 16u
#define WATCHES_MAX (NODE_WATCHERS_MAX + NODE_WAITS_MAX)

struct node_watches {
    struct node_watch *items[WATCHES_MAX]; /* owned */
    uint32_t count, stream_count;
    /* node_watch_index.c */
    struct map names;                    /* id, ticket or remote number -> watcher */
    struct map groups, spaces;           /* -> struct node_watch_group, owned */
    uint16_t prefixes[KEY_SIZE_MAX + 1]; /* the number of watched prefixes of each length */
    /* node_watch_key.c */
    struct list queue;   /* watchers that may have keys to read */
    struct list paced;   /* the same, for long polls of a prefix */
    uint32_t open_reads; /* in flight */
    uint32_t batch_size; /* long polls that were taken from `paced` since batch_at */
    instant batch_at;
    instant read_at; /* when to continue with the queues; 0: the timer is not needed for them */
    /* node_watch.c */
    instant swept_at;                /* of the last pass over all watchers */
    instant judged_at;               /* the last pass that has judged every watcher */
    instant sweep_at;                /* when the next one is needed; 0: none is */
    instant second_at;               /* when the work of each second is due */
    bool must_ask;                   /* the next pass sends WATCH to the other peers */
    uint64_t serial;                 /* of the last id */
    uint64_t reads;                  /* begun so far */
    uint32_t number;                 /* of the list of what they want */
    uint32_t turn;                   /* counts streams that began, our own rows being one */
    uint32_t own_turn;               /* when that did */
    uint64_t placed;                 /* layout for which `layout` was made */
    uint64_t layout;                 /* stands for who is in the base sets */
    uint64_t members;                /* the same hash without the settings of namespaces */
    uint64_t enough[WATCH_SETS_MAX]; /* hashes of sets of peers that cover every partition */
    uint64_t lives;                  /* streams to others that were begun */
    bool is_reading;                 /* reads are being started */
    struct list others;              /* peers that want to hear of our rows */
    struct node_watch_log log;
};

#endif
