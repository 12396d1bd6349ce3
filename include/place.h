/* place.h: who should hold a key, now and after the move. Partitions of the key hash are given to
 * peers by weighted rendezvous hashing with integer scores (Thaler and Ravishankar 1998; weights
 * as in "Weighted Distributed Hash Tables", Schindelhauer and Schomaker 2005), spread over hosts,
 * then zones. Liveness plays no part: owners change only with the placement list. */
#ifndef GOSSAMER_PLACE_H
#define GOSSAMER_PLACE_H

#include "bounds.h"
#include "message.h"
#include "prefix.h"
#include "status.h"
#include "types.h"

/* --- tables: partition -> owners, an immutable value named by the hash of its input */

struct place_cache;
/* place_cache_new makes a cache in which nodes of one process share equal tables; `tables_max`
 * unused tables are kept. place_cache_delete frees it; all tables must have been dropped. */
struct place_cache *place_cache_new(uint32_t tables_max);
void place_cache_delete(struct place_cache *cache);

/* --- the placement list of one cell and the two owner sets made of it.
 *
 *   state     base  target
 *   JOINING    no    yes       gets copies, becomes ACTIVE when it has them all
 *   ACTIVE     yes   yes
 *   LEAVING    yes   no        hands copies over, becomes OUT when others have them
 *   OUT        no    no
 *   GONE       rank  no        forgotten: its rank in base stands empty until others took its place
 *   WEIGHING   yes   yes       in base with the weight, host and zone it had, in target with the
 * new
 *
 * Writes need W owners in base and W in target; reads R in both. Each change of one record moves
 * exactly one of the two sets, so neighbouring layouts always share a quorum (our own rule, after
 * the joint sets of Raft, section 6, and Garage's layout history). */
static inline bool place_is_in_base(unsigned state)
{
    return state == PLACE_ACTIVE || state == PLACE_LEAVING || state == PLACE_WEIGHING;
}

/* --- the cell: the peers of a list, whose ids begin with the same bits (place_cell.c) */
struct place_cell {
    uint32_t epoch; /* steps so far; 0: one cell of all peers, as it was founded */
    uint8_t depth;  /* first bits that the owners of a partition share with it */
    uint8_t view;   /* first bits that all peers of the list share: depth, or one less */
};

/* place_cell_pack spells a cell as a number, 0 for that of the founding; place_cell_unpack reads
 * it, false: no peer makes such a one. */
uint64_t place_cell_pack(const struct place_cell *cell);
bool place_cell_unpack(uint64_t packed, struct place_cell *cell);

struct place;
struct place_config {
    struct place_cache *cache; /* borrowed */
    uint64_t self8;            /* whose cell it is, and whose partitions are looked up fastest */
    uint32_t peers_max;        /* records kept, OUT included */
    uint8_t seed[HASH_SEED_SIZE];
    uint8_t partition_bits; /* at most PARTITION_BITS_MAX */
    struct place_cell cell;
    uint8_t replicas; /* N wanted; fewer peers, fewer owners */
};
/* place_new makes an empty list. NULL: no memory. */
struct place *place_new(const struct place_config *config);
void place_delete(struct place *place);

/* place_cell_fits tells whether each class has a partition in a cell so deep. */
bool place_cell_fits(const struct place *place, const struct place_cell *cell);
/* place_cell returns the cell of the list. place_hear learns from that of a peer, packed; true:
 * ours changed, and peers outside of it went from the list. place_shares tells whether that peer
 * and we are on each other's list, place_is_listed whether one with this id8 belongs on ours. */
const struct place_cell *place_cell(const struct place *place);
bool place_hear(struct place *place, uint64_t cell, uint64_t id8);
bool place_shares(const struct place *place, uint64_t cell, uint64_t id8);
bool place_is_listed(const struct place *place, uint64_t id8);
/* place_is_beside tells whether a peer is in the cell beside ours, or in one of those it has split
 * into; place_calls whether that cell, packed, wants to share a list with ours, which does not yet.
 */
bool place_is_beside(const struct place *place, uint64_t id8);
bool place_calls(const struct place *place, uint64_t cell, uint64_t id8);

/* place_merge takes a record in if it is newer (larger stamp, then larger by, then larger bytes).
 * OK: the list changed. STALE: known or older. FULL: a stranger above peers_max. BAD: no such
 * state, or a label that is too long. The tables are remade lazily. */
enum status place_merge(struct place *place, const struct place_record *record) MUST_USE;
/* place_spare returns the record that a full list can do without when that of a stranger comes: of
 * those that are OUT the oldest, so that all peers keep the same ones in whatever order they hear
 * of them. NULL: there is room, or nobody is OUT for longer. place_remove takes a record off. */
const struct place_record *place_spare(const struct place *place,
                                       const struct place_record *record);
void place_remove(struct place *place, uint64_t id8);
/* place_find returns the record of a peer, NULL for a stranger; valid until the next merge. */
const struct place_record *place_find(const struct place *place, uint64_t id8);
/* place_count and place_at walk all records, OUT included, in id order. */
uint32_t place_count(const struct place *place);
const struct place_record *place_at(const struct place *place, uint32_t index);
#define place_each(item, all)                                                                      \
    each_indexed(const struct place_record, item, (all) ? place_count(all) : 0,                    \
                 place_at(all, item##_at))
/* place_layout returns the hash over all that says who owns a key: the records that are not OUT
 * (state, weight, host, zone, id) and the classes of replicas. 0 for an empty list. */
uint64_t place_layout(struct place *place);
/* Returns the same hash without the settings of namespaces. */
uint64_t place_peers_layout(struct place *place);
/* place_digest returns the sum over all records (OUT included) of siphash(record): its part of
 * the table digest on pings. */
uint64_t place_digest(const struct place *place);
/* place_hash_of returns the part of a record in it. */
uint64_t place_hash_of(const struct place *place, const struct place_record *record);
/* place_current returns the id8 of the peer whose move is under way, 0 when nothing moves: of those
 * that are GONE, or have begun to join, leave or weigh, the one whose record is the oldest (ties by
 * id). While the list is of two cells each has moves of its own, and this is ours.
 * Only it differs between base and target; a waiting JOINING peer is in neither, a waiting LEAVING
 * peer in both (GONE: its empty rank is), a waiting WEIGHING one has its old weight. A peer that is
 * away in the middle of its move holds the others up until it is back or forgotten. */
uint64_t place_current(const struct place *place);
/* place_next returns the id8 of the peer whose turn to begin comes next in the cell of `id8`, 0
 * while a move is under way or when nobody waits: the oldest record again. */
uint64_t place_next(const struct place *place, uint64_t id8);
/* place_is_step tells whether the move of a peer is a step of the cell, under way or not;
 * place_cell_next whether that under way is, and what the cell will be. */
bool place_is_step(const struct place *place, uint64_t id8);
bool place_cell_next(const struct place *place, struct place_cell *next);
/* place_half tells in which half of the list a peer is: 0 or 1, 0 while it is of one cell. */
unsigned place_half(const struct place *place, uint64_t id8);
/* place_is_moving tells whether a move is under way. */
bool place_is_moving(const struct place *place);

/* Owners of one partition: first all of base in rank order, then those only in target. */
struct place_owners {
    uint8_t count;                    /* entries below */
    uint8_t base_count, target_count; /* size of each set: min(N, peers that may own) */
    uint8_t gone_count;               /* ranks of base that stand empty: their peers are GONE */
    bool is_lost;                     /* all ranks are empty, so the target serves as the base */
    struct {
        uint64_t id8;
        bool is_base, is_target;
    } peers[SET_MAX];
};
/* place_owners gives the owners of a partition under the present list; none when nobody may own,
 * when no namespace is of its class, or when there was no memory for the table (the next call tries
 * again). */
struct place_owners place_owners(struct place *place, uint32_t partition);
/* place_owners_ever is the same, also of a class that no namespace is of any more. */
void place_owners_ever(struct place *place, uint32_t partition, struct place_owners *owners);
/* place_owns tells whether a peer is one of them; many times cheaper than to list them. */
bool place_owns(struct place *place, uint32_t partition, uint64_t id8);
/* place_fallbacks gives the peers of the next FALLBACKS_MAX ranks, which stand in for owners in
 * sloppy writes, and returns how many there are; none while the partition moves. It draws the ranks
 * of all peers. */
unsigned place_fallbacks(struct place *place, uint32_t partition,
                         uint64_t fallbacks[FALLBACKS_MAX]);
/* place_prepare looks at up to `count` more partitions of the present list, in their order. All
 * that is asked about owners is right without it, but the first question about a partition costs
 * some hashes per peer. True: there are more. After a change of the list it begins anew. */
bool place_prepare(struct place *place, uint32_t count);
/* place_owners_find tells which of the owners a peer is, by their order; -1: none of them. */
int place_owners_find(const struct place_owners *owners, uint64_t id8);

/* --- partitions and their classes, as prefix.h tells: class 0 holds the namespaces with the
 * cluster's number of replicas, class n those with n; a prefix is what a row key begins with. */

/* place_class gives the class of a number of replicas; 0 also for no number. */
unsigned place_class(const struct place *place, uint8_t replicas);
/* place_class_together returns the class of the namespaces with placement=together. */
unsigned place_class_together(const struct place *place);
/* place_classes tells which classes are in use (bit n: class n) and, as a hash, since when: both
 * are of the layout. */
void place_classes(struct place *place, uint8_t used, uint64_t version);
/* place_strict has every change of the list make another layout, also where owners are as they were
 * once: who acts under a layout can then tell that nothing has moved meanwhile. */
void place_strict(struct place *place, bool is_strict);
/* place_has_classes tells whether there may be others than class 0. */
bool place_has_classes(const struct place *place);
/* place_prefix gives what the row keys of a key begin with, place_prefix_class the class in it. */
uint64_t place_prefix(const struct place *place, uint64_t hash_prefix, unsigned class);
unsigned place_prefix_class(const struct place *place, uint64_t prefix);
/* place_partition gives the partition of a prefix. place_is_ours tells whether it is one of our
 * cell's; others have no owners here unless the list is of two cells. place_partition_hash gives a
 * key hash that lies in it. */
uint32_t place_partition(const struct place *place, uint64_t prefix);
bool place_is_ours(const struct place *place, uint32_t partition);
uint64_t place_partition_hash(const struct place *place, uint32_t partition);
/* place_partition_max returns how many numbers partitions can have: 2^bits of class 0, then 2^(bits
 * - 3) of each other class. place_partition_count returns the first number above the last class in
 * use: 2^bits where no other is. place_partition_next returns the next that is in use, the count
 * when there is none; place_partitions_used counts them. */
uint32_t place_partition_max(const struct place *place);
uint32_t place_partition_count(const struct place *place);
uint32_t place_partition_next(const struct place *place, uint32_t partition);
uint32_t place_partitions_used(const struct place *place);
/* place_class_first and place_class_count tell which partitions are of a class,
 * place_partition_class which class one is of. */
uint32_t place_class_first(const struct place *place, unsigned class);
uint32_t place_class_count(const struct place *place, unsigned class);
unsigned place_partition_class(const struct place *place, uint32_t partition);

/* --- replication factors (place_replicas.c) */

/* place_replicas returns the factor of a class that is in effect. place_replicas_planned returns
 * the factor that it will have when all queued changes have finished. */
uint8_t place_replicas(const struct place *place, unsigned class);
uint8_t place_replicas_planned(const struct place *place, unsigned class);
/* place_resizing returns the change of a factor that is the current move, or all zero. */
struct place_resize place_resizing(const struct place *place);
/* place_factors returns the factors of all classes with their version, as records carry them.
 * place_factors_next returns the next version, with `resize` applied unless that is all zero. */
uint64_t place_factors(const struct place *place);
uint64_t place_factors_next(uint64_t factors, struct place_resize resize);

/* --- settings of namespaces (place_space.c): a bounded list of last-writer records that every peer
 * of the cell holds, and what follows from it for a name. */
struct place_spaces;
/* place_spaces_new makes an empty list; `seed` is the cluster's hash seed. NULL: no memory. */
struct place_spaces *place_spaces_new(const uint8_t seed[HASH_SEED_SIZE]);
void place_spaces_delete(struct place_spaces *spaces);
/* place_spaces_merge takes what is newer in a record, the replicas by a stamp of their own. OK: the
 * list changed. STALE: known or older. FULL: a stranger, and all places are
 * taken by settings that hold. */
enum status place_spaces_merge(struct place_spaces *spaces,
                               const struct space_record *record) MUST_USE;
/* place_spaces_has_room tells whether a name may be given settings: it has some, or fewer than
 * NAMESPACES_MAX have. What others have given is merged all the same. */
bool place_spaces_has_room(const struct place_spaces *spaces, struct slice name);
/* place_spaces_find returns the record of a name, deleted ones too; NULL when there is none. Valid
 * until the next merge. place_spaces_at walks all of them by name. */
const struct space_record *place_spaces_find(const struct place_spaces *spaces, struct slice name);
uint32_t place_spaces_count(const struct place_spaces *spaces);
const struct space_record *place_spaces_at(const struct place_spaces *spaces, uint32_t index);
#define place_spaces_each(item, all)                                                               \
    each_indexed(const struct space_record, item, (all) ? place_spaces_count(all) : 0,             \
                 place_spaces_at(all, item##_at))
/* place_spaces_name_hash stands for a name in TABLE. */
uint64_t place_spaces_name_hash(const struct place_spaces *spaces, struct slice name);
/* place_spaces_digest is the part of the list in the table digest, a sum as place_digest is. */
uint64_t place_spaces_digest(const struct place_spaces *spaces);
/* place_spaces_replicas returns what is set for a name itself, 0: nothing. */
uint8_t place_spaces_replicas(const struct place_spaces *spaces, struct slice name);
/* place_spaces_is_strong tells whether a namespace is strong. */
bool place_spaces_is_strong(const struct place_spaces *spaces, struct slice name);
/* place_spaces_is_together returns whether a namespace has placement=together. LOG_NAMESPACE has
 * it from the first such namespace on, so that their class stays in use. */
bool place_spaces_is_together(const struct place_spaces *spaces, struct slice name);
/* place_spaces_has_together returns whether one other than LOG_NAMESPACE has it. */
bool place_spaces_has_together(const struct place_spaces *spaces);
/* place_spaces_class returns the class of a namespace's rows. */
unsigned place_spaces_class(const struct place_spaces *spaces, const struct place *place,
                            struct slice name);
/* place_spaces_has_strong returns whether any namespace is strong. */
bool place_spaces_has_strong(const struct place_spaces *spaces);
/* place_spaces_classes returns which classes of `place` are in use, and as a hash which changes are
 * known of replicas and of what is strong; 0: none ever. */
uint8_t place_spaces_classes(const struct place_spaces *spaces, const struct place *place,
                             uint64_t *version);
/* place_spaces_apply replaces in `settings`, which every bit of is set, what `_default` sets, then
 * what `name` sets. */
void place_spaces_apply(const struct place_spaces *spaces, struct slice name,
                        struct space_settings *settings);

/* place_score is the weighted rendezvous score of a peer for a partition; smaller is better.
 * weight >= 1 (1/256). Public for tests and bench. */
uint64_t place_score(const uint8_t seed[HASH_SEED_SIZE], uint64_t id8, uint32_t partition,
                     uint16_t weight);

#endif
