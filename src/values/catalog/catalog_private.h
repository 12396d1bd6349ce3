/* catalog_private.h: what the files of catalog share. */
#ifndef GOSSAMER_CATALOG_PRIVATE_H
#define GOSSAMER_CATALOG_PRIVATE_H

#include "blob.h"
#include "catalog.h"
#include "map.h"

#define SAID_MAX (1 + CATALOG_CHECKERS) /* home, and those that stood in for it last */

#define DROPPED_SLOTS 64u

/* What a peer found when it checked an instance. */
struct catalog_word {
    uint64_t checker, stamp;
    struct blob *states; /* owned: as in message_health */
};

struct catalog_entry {
    struct catalog_instance shown;
    struct blob *bytes; /* owned: id, reason and record */
    struct catalog_word said[SAID_MAX];
    unsigned said_count;
    uint64_t row_hash, hashed_at; /* of its exported row without the load; `changed` at that time */
    bool is_restored; /* it was read from the disk, which does not keep the states of checks */
};

/* Entries by name, home and id. */
struct catalog_rows {
    struct catalog_entry **at; /* owned array of borrowed entries */
    uint32_t count, capacity;
};

struct catalog {
    struct map by_key;                /* home and id -> entry, owned */
    struct catalog_rows all;          /* what is gone is only in here */
    struct catalog_rows live, routes; /* those of ROUTE_HOME are routes */
    struct catalog_rows nodes;        /* node records */
    struct catalog_rows copies;       /* from other cells; in `live` or `nodes`, but not in `all` */
    struct catalog_span cell;
    uint64_t shared_digest, shared_of; /* cached, and the digest at that time */
    uint64_t dropped[DROPPED_SLOTS];   /* by name: the last change that deleted a copy */
    uint64_t first, changed;
    uint64_t forgotten;         /* the mark: what went until then is not remembered */
    uint64_t digest;            /* sum over all entries */
    instant load_until;         /* the first load that ends; INSTANT_NEVER: there is none */
    struct catalog_peer *peers; /* owned, by id8 */
    uint32_t peer_count, peer_capacity;
};

/* --- catalog_rows.c */

/* Returns the index of the first entry whose name is not less than `name`. */
uint32_t catalog_rows_named(const struct catalog_rows *rows, struct slice name);
/* False: no memory. */
bool catalog_rows_add(struct catalog_rows *rows, struct catalog_entry *entry);
void catalog_rows_remove(struct catalog_rows *rows, const struct catalog_entry *entry);

/* --- catalog.c */

/* Numbers a change that can be seen of an entry. */
void catalog_touch(struct catalog *catalog, struct catalog_entry *entry);
/* Creates an entry from a valid registration. NULL: no memory. */
struct catalog_entry *catalog_entry_make(const struct message_service *told);
/* Adds an entry in place of `known`, which may be NULL. OK; MEMORY: the entry is freed. */
enum status catalog_entry_replace(struct catalog *catalog, struct catalog_entry *known,
                                  struct catalog_entry *entry);
/* Removes and frees an entry. */
void catalog_entry_remove(struct catalog *catalog, struct catalog_entry *entry);
/* Turns an entry that is not a tombstone into a copy, or removes it if memory runs out. */
void catalog_entry_demote(struct catalog *catalog, struct catalog_entry *entry);

#endif
