/* place_private.h: what the files of this room share: tables and the picking of owners. */
#ifndef GOSSAMER_PLACE_PRIVATE_H
#define GOSSAMER_PLACE_PRIVATE_H

#include "place.h"
#include "prefix.h"

/* The two halves of place_score. A draw (53 bits) costs one short hash, its score six times that,
 * and most scores are never needed. */
uint64_t place_draw(const uint8_t seed[HASH_SEED_SIZE], uint64_t id8, uint32_t partition);
uint64_t place_draw_score(uint64_t draw, uint16_t weight);

/* One peer that may own partitions, as a table is made of it. */
struct place_peer {
    uint64_t id8;
    uint32_t host, zone; /* equal labels have equal numbers: index of the first peer that has it */
    uint16_t weight;     /* 1/256, not 0 */
};

/* Working memory of place_spread_pick, one per table. */
struct place_spread {
    const struct place_peer *peers; /* borrowed, in id8 order */
    uint32_t count;                 /* peers */
    uint64_t *draws;                /* of the present partition, by peer */
    uint64_t *scores;               /* by peer, made when they are asked for; 0: not yet */
    uint8_t *is_used;               /* by peer: already an owner of the present partition */
    uint8_t *is_host_used;          /* by host number */
    uint8_t *is_zone_used;          /* by zone number */
};

/* place_spread_init borrows `peers` and allocates the rest. OK, or MEMORY. place_spread_close. */
enum status place_spread_init(struct place_spread *spread, const struct place_peer *peers,
                              uint32_t count) MUST_USE;
void place_spread_close(struct place_spread *spread);
/* place_spread_pick fills `owners` with the first `wanted` (at most count) peers, by index and in
 * rank order, for the draws that stand in spread->draws. */
void place_spread_pick(struct place_spread *spread, unsigned wanted, uint16_t *owners);

/* place_spread_keeps tells whether a newcomer leaves those owners as they are: it would be picked
 * at none of their ranks. The draws of all of them stand in spread->draws. */
bool place_spread_keeps(struct place_spread *spread, const uint16_t *owners, unsigned count,
                        uint16_t newcomer);

/* What a table is a function of. `records` are those that may own, in id8 order. */
struct place_input {
    const struct place_record *const *records;
    uint32_t count;
    uint8_t seed[HASH_SEED_SIZE];
    uint32_t first, row_count; /* partitions it is about */
    uint32_t group_size;       /* so many consecutive partitions have the same scores */
    uint8_t replicas;
};

struct place_table;
/* One table per class; two where a set lies in both halves of a cell that splits or merges. */
typedef struct place_table *place_tables[PREFIX_CLASSES][2];

struct place {
    struct place_config config;
    struct place_record *records;         /* owned, ascending by id8 */
    const struct place_record **eligible; /* owned: room to collect the input of a table */
    struct place_record weighed;          /* one of them, with the weight it is to have */
    uint32_t count;                       /* records */
    uint32_t placed;                      /* records that are not OUT */
    uint32_t gone;                        /* records that are GONE */
    uint64_t digest;                      /* sum of hashes of the records */
    uint64_t layout;                      /* sum of hashes of what the owners depend on */
    uint64_t moves;                       /* which have begun, in the layout; */
    bool knows_moves;                     /* false: the list has changed since */
    uint64_t factors;                     /* the highest of all records */
    struct place_resize resizing;         /* of the current move */
    struct prefix_cut cut;
    uint8_t classes;           /* in use; bit 0 always */
    uint64_t version;          /* of the classes, in the layout */
    bool is_strict;            /* a layout that was never comes back */
    bool is_fresh;             /* the tables below belong to the present list and classes */
    uint8_t *own;              /* owned: a bit per partition, whether self8 owns it by the tables */
    uint32_t prepared;         /* partitions below have that bit, and their rows */
    place_tables base, target; /* references or NULL */
};

/* --- place_record.c */
/* place_may_step tells whether a record in that state may name the cell as it is to be; in others
 * it names it as it is. */
bool place_may_step(unsigned state);
/* place_record_hash is what a record adds to a sum: the whole, or what decides owners. */
uint64_t place_record_hash(const struct place *place, const struct place_record *record,
                           bool is_whole);
/* place_is_newer is a total order: two records that differ anywhere are never equal, so merging
 * cannot depend on which of them came first. */
bool place_is_newer(const struct place_record *a, const struct place_record *b);
bool place_record_is_valid(const struct place_record *record);

/* --- place.c */
/* place_cell_set changes the cell; peers that are outside of it go from the list. */
void place_cell_set(struct place *place, const struct place_cell *cell);

/* --- place_cell.c */
/* place_cell_has tells whether a peer may own what a set of that depth has in that half. */
bool place_cell_has(const struct place *place, unsigned depth, unsigned half, uint64_t id8);
/* place_cell_range gives the partitions of a class that such a set has there. */
void place_cell_range(const struct place *place, unsigned class, unsigned depth, unsigned half,
                      struct place_input *input);

/* place_cache_take returns the table of `input`, found or made, with one reference for the caller;
 * NULL: no memory. place_cache_drop gives the reference back; `table` may be NULL. */
struct place_table *place_cache_take(struct place_cache *cache, const struct place_input *input);
void place_cache_drop(struct place_cache *cache, struct place_table *table);
/* place_table_covers tells whether a partition is one of the table's. */
bool place_table_covers(const struct place_table *table, uint32_t partition);
/* place_table_row gives the owners of one of its partitions: *width indices for place_table_id. The
 * first to ask has the row made. */
const uint16_t *place_table_row(struct place_table *table, uint32_t partition, unsigned *width);
uint64_t place_table_id(const struct place_table *table, uint16_t index);
/* place_table_next gives the peers of the next FALLBACKS_MAX ranks, and returns how many. */
unsigned place_table_next(struct place_table *table, uint32_t partition,
                          uint64_t next[FALLBACKS_MAX]);
/* place_table_has tells whether a peer is one of them. */
bool place_table_has(struct place_table *table, uint32_t partition, uint64_t id8);

#endif
