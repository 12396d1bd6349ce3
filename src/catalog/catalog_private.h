/* catalog_private.h: what the files of catalog share. */
#ifndef GOSSAMER_CATALOG_PRIVATE_H
#define GOSSAMER_CATALOG_PRIVATE_H

#include "blob.h"
#include "catalog.h"
#include "map.h"

#define SAID_MAX (1 + CATALOG_CHECKERS) /* home, and those that stood in for it last */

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
    uint64_t first, changed;
    uint64_t forgotten;         /* the mark: what went until then is not remembered */
    uint64_t digest;            /* sum over all entries */
    instant load_until;         /* the first load that ends; INSTANT_NEVER: there is none */
    struct catalog_peer *peers; /* owned, by id8 */
    uint32_t peer_count, peer_capacity;
};

/* --- catalog_rows.c */

/* Where the first entry stands that is not before this one, or whose name is not less. */
uint32_t catalog_rows_search(const struct catalog_rows *rows, const struct catalog_entry *entry);
uint32_t catalog_rows_named(const struct catalog_rows *rows, struct slice name);
/* False: no memory. */
bool catalog_rows_add(struct catalog_rows *rows, struct catalog_entry *entry);
void catalog_rows_remove(struct catalog_rows *rows, const struct catalog_entry *entry);

/* --- catalog.c */

/* Numbers a change that can be seen of an entry. */
void catalog_touch(struct catalog *catalog, struct catalog_entry *entry);

#endif
