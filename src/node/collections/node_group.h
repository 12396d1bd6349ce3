/* node_group.h: the state of a request that runs as child tasks, one for each row. */
#ifndef GOSSAMER_NODE_GROUP_H
#define GOSSAMER_NODE_GROUP_H

#define NODE_GROUPS_MAX 32 /* requests about many rows at once */

/* One request that is work on many rows (node_group.c). */
enum node_group_stage {
    GROUP_FIELDS, /* an update or a page checks the types of a map's fields */
    GROUP_LIST,   /* a child per change of an update */
    GROUP_SWEEP,  /* rows are read and what was observed is removed */
    GROUP_LAST,   /* DELETE: the head goes when everything in it is gone */
    GROUP_HEAD,   /* a reader asks what the key is */
    GROUP_PAGE,   /* and gathers rows */
    GROUP_VALUES, /* a page of a listing, with the values of its keys */
    GROUP_ERASE,  /* keys of a listing are deleted, page by page */
    GROUP_DONE,
};
struct node_group {
    struct node_task *parent; /* NULL: free */
    uint32_t number;          /* tells it from the one that was here before */
    enum node_group_stage stage;
    bool is_running;      /* node_group_run is on the stack */
    bool is_asked;        /* HEAD, FIELDS: the read has started. ERASE: the listing has */
    bool is_last;         /* no page follows */
    bool is_last_row;     /* the rest of the page is behind the prefix */
    bool is_full;         /* PAGE: of bytes */
    bool is_begun;        /* PAGE: the first rows below the prefix were asked for */
    bool is_page_checked; /* PAGE: no other type hides the row that follows it */
    bool is_checking;     /* OP_DELETE: the sweep only looks for an element that has survived */
    bool is_observing;    /* OP_DELETE: the sweep builds the context for a job */
    bool is_root_sent;    /* OP_DELETE: the child that deletes the root has started */
    bool is_root_gone;    /* and that child has succeeded */
    uint32_t open, oks;   /* children out; that ended well */
    size_t at, name_at;   /* next in the parent's list; in `names` */
    struct slice prefix;  /* in the parent's memory: paths begin so */
    struct buffer names;  /* SWEEP: (length u16 | row name) to remove */
    struct buffer after;  /* row name behind which the next page begins */
    struct buffer rows;   /* PAGE: gathered. ERASE: the plan. SWEEP: the observed vector */
    uint32_t row_count;   /* in it */
    /* PAGE: rows in it that another type hides. VALUES: deleted keys. ERASE: held locks. */
    uint32_t hidden_count;
    size_t last_row_at;  /* PAGE: the offset of its last row */
    uint32_t seen;       /* PAGE: rows that were read, with those that are gone */
    struct blob *hiding; /* FIELDS: the path and type of a row that hides another */
    struct blob *head;   /* HEAD: the head's object; else a head that refused */
    struct blob *token;  /* HEAD: the session token after the read of the head */
    struct node_outcome sum;
};
struct node_groups {
    struct node_group items[NODE_GROUPS_MAX];
    struct list queue; /* tasks that wait for a free group */
};

#endif
