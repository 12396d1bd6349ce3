/* prefix.h: the number a row key begins with, its top 40 bits, and the numbers of partitions made
 * of them (docs/internals/namespaces.md#classes). A class is a number of replicas: class 0 holds
 * the namespaces with the cluster's own, class n those with n. A row's prefix says its class for
 * ever, whatever its namespace is set to later, so a partition stays one contiguous range of rows:
 *
 *   class 0   key hash 40                                   2^bits partitions
 *   class n   all ones 16 | n 3 | key hash 21               2^(bits - 3) partitions each
 *
 *   partitions of bits = 14:  0 .. 16383 | 16384 .. 18431 (n = 1) | ... | 28672 .. 30719 (n = 7)
 *
 * The few hashes that begin like another class are moved aside by clearing its 3 bits. Behind the
 * prefix and the namespace a row key has the class again, as the byte that ends the namespace, so
 * that rows of one key in two classes have index rows of their own (store_key.c).
 *
 * The class whose number is the cluster's original replication factor holds the namespaces with
 * placement=together. There the first bits of the key hash are replaced by the namespace's group.
 */
#ifndef GOSSAMER_PREFIX_H
#define GOSSAMER_PREFIX_H

#include "bounds.h"
#include "types.h"

#define PREFIX_CLASSES (REPLICAS_MAX + 1)

/* How prefixes are cut. The same in all cells: a cell has the partitions of its classes whose
 * numbers begin with the bits its peers share, so that a row never moves to another number. */
struct prefix_cut {
    unsigned bits;     /* 2^bits partitions of class 0; at most PARTITION_BITS_MAX */
    unsigned together; /* the class of the namespaces with placement=together */
};

/* prefix_has_classes tells whether other classes than 0 have partitions: not where the numbers
 * would not fit 16 bits. */
bool prefix_has_classes(const struct prefix_cut *cut);
/* prefix_of returns the prefix of a key of `class`, 0 to REPLICAS_MAX; not 0 only with classes. */
uint64_t prefix_of(const struct prefix_cut *cut, uint64_t hash, unsigned class);
/* prefix_of_key returns the prefix of a row name in a class. `seed` is the cluster's hash seed. */
uint64_t prefix_of_key(const struct prefix_cut *cut, const uint8_t seed[HASH_SEED_SIZE],
                       unsigned class, struct slice ns, struct slice key);
/* prefix_group_size returns how many consecutive partitions of a class have the same owners. It is
 * a power of two, and 1 except in the class `together`. */
uint32_t prefix_group_size(const struct prefix_cut *cut, unsigned class);
/* prefix_group_first returns the first partition of the group of a `together` namespace. */
uint32_t prefix_group_first(const struct prefix_cut *cut, const uint8_t seed[HASH_SEED_SIZE],
                            struct slice ns);
/* prefix_mark returns the class that is written in a prefix, whether there are classes or not. */
unsigned prefix_mark(uint64_t prefix);
/* prefix_class returns the class in a prefix, prefix_partition its partition. */
unsigned prefix_class(const struct prefix_cut *cut, uint64_t prefix);
uint32_t prefix_partition(const struct prefix_cut *cut, uint64_t prefix);
/* prefix_count returns how many partitions all classes have; prefix_class_first and _count those of
 * one, prefix_partition_class the class of one below the count. */
uint32_t prefix_count(const struct prefix_cut *cut);
uint32_t prefix_class_first(const struct prefix_cut *cut, unsigned class);
uint32_t prefix_class_count(const struct prefix_cut *cut, unsigned class);
unsigned prefix_partition_class(const struct prefix_cut *cut, uint32_t partition);
/* prefix_range gives the first and the last prefix of a partition. */
void prefix_range(const struct prefix_cut *cut, uint32_t partition, uint64_t *first,
                  uint64_t *last);

#endif
