/* prefix.c: what a row key begins with. Arithmetic only: who owns a partition is place's business,
 * which rows it has the store's; both cut by these rules. */
#include "prefix.h"

#include <string.h>

#include "bytes.h"
#include "ensure.h"
#include "hash.h"

#define CLASS_BITS 3u /* of a partition's number, and of a prefix behind the mark */
#define MARK 0xffffu
#define MARK_SHIFT 48
#define CLASS_SHIFT (MARK_SHIFT - CLASS_BITS) /* bits of key hash behind the class */
#define GROUP_BITS_MAX 4u
#define KEPT ~(UINT64_MAX >> 8 * HASH_PREFIX_SIZE)

bool prefix_has_classes(const struct prefix_cut *cut)
{
    return cut->bits >= CLASS_BITS && cut->bits < PARTITION_BITS_MAX;
}

unsigned prefix_mark(uint64_t prefix)
{
    return prefix >> MARK_SHIFT == MARK ? prefix >> CLASS_SHIFT & ((1u << CLASS_BITS) - 1) : 0;
}

unsigned prefix_class(const struct prefix_cut *cut, uint64_t prefix)
{
    return prefix_has_classes(cut) ? prefix_mark(prefix) : 0;
}

uint64_t prefix_of(const struct prefix_cut *cut, uint64_t hash, unsigned class)
{
    uint64_t mark = (uint64_t)MARK << MARK_SHIFT;

    ensure(class < PREFIX_CLASSES && (class == 0 || prefix_has_classes(cut)));
    if (class > 0)
        return (mark | (uint64_t)class << CLASS_SHIFT | hash >> (64 - CLASS_SHIFT)) & KEPT;
    return (prefix_mark(hash) == 0 ? hash : mark | (hash & (((uint64_t)1 << CLASS_SHIFT) - 1))) &
           KEPT;
}

/* There are 16 groups, or fewer if a group would otherwise have only one partition. */
static unsigned prefix_group_bits(const struct prefix_cut *cut)
{
    unsigned bits = cut->bits > CLASS_BITS ? cut->bits - CLASS_BITS - 1 : 0;

    return bits < GROUP_BITS_MAX ? bits : GROUP_BITS_MAX;
}

/* A number at the end of the name is added to the hash of the rest, so that numbered databases get
 * different groups. */
static uint32_t prefix_group(const struct prefix_cut *cut, const uint8_t seed[HASH_SEED_SIZE],
                             struct slice ns)
{
    uint64_t number = 0;

    for (uint64_t unit = 1; ns.size > 0 && ns.data[ns.size - 1] - (unsigned)'0' <= 9; unit *= 10)
        number += unit * (ns.data[--ns.size] - (unsigned)'0');
    number += hash_xxh64(bytes_load_u64(seed), ns.data, ns.size);
    return (uint32_t)number & ((1u << prefix_group_bits(cut)) - 1);
}

uint64_t prefix_of_key(const struct prefix_cut *cut, const uint8_t seed[HASH_SEED_SIZE],
                       unsigned class, struct slice ns, struct slice key)
{
    struct hash16 hash = hash_key(seed, ns, key);
    uint64_t bits = hash_key_prefix(&hash);

    if (class == 0 || class != cut->together || prefix_group_bits(cut) == 0)
        return prefix_of(cut, bits, class);
    if (slice_equal(ns, slice_text(LOG_NAMESPACE))) {
        const uint8_t *path = key.size > 0 ? memchr(key.data, 0, key.size) : NULL;

        ns = slice_of(key.data, path ? (size_t)(path - key.data) : key.size);
    }
    bits >>= prefix_group_bits(cut);
    bits |= (uint64_t)prefix_group(cut, seed, ns) << (64 - prefix_group_bits(cut));
    return prefix_of(cut, bits, class);
}

uint32_t prefix_group_size(const struct prefix_cut *cut, unsigned class)
{
    return class == 0 || class != cut->together
               ? 1
               : prefix_class_count(cut, class) >> prefix_group_bits(cut);
}

uint32_t prefix_group_first(const struct prefix_cut *cut, const uint8_t seed[HASH_SEED_SIZE],
                            struct slice ns)
{
    return prefix_class_first(cut, cut->together) +
           prefix_group(cut, seed, ns) * prefix_group_size(cut, cut->together);
}

uint32_t prefix_class_count(const struct prefix_cut *cut, unsigned class)
{
    return class == 0 ? 1u << cut->bits : 1u << (cut->bits - CLASS_BITS);
}

uint32_t prefix_class_first(const struct prefix_cut *cut, unsigned class)
{
    return class == 0 ? 0 : (1u << cut->bits) + (class - 1) * prefix_class_count(cut, class);
}

uint32_t prefix_count(const struct prefix_cut *cut)
{
    return prefix_has_classes(cut) ? prefix_class_first(cut, PREFIX_CLASSES) : 1u << cut->bits;
}

unsigned prefix_partition_class(const struct prefix_cut *cut, uint32_t partition)
{
    ensure(partition < prefix_count(cut));
    if (partition < 1u << cut->bits)
        return 0;
    return 1 + (partition - (1u << cut->bits)) / prefix_class_count(cut, 1);
}

/* Bits of a prefix of the class behind those that tell its partition; 64 for the only partition. */
static unsigned prefix_rest(const struct prefix_cut *cut, unsigned class)
{
    return class == 0 ? 64 - cut->bits : CLASS_SHIFT - cut->bits + CLASS_BITS;
}

uint32_t prefix_partition(const struct prefix_cut *cut, uint64_t prefix)
{
    unsigned class = prefix_class(cut, prefix), rest = prefix_rest(cut, class);
    uint64_t mask = prefix_class_count(cut, class) - 1;

    return prefix_class_first(cut, class) + (rest < 64 ? (uint32_t)(prefix >> rest & mask) : 0);
}

void prefix_range(const struct prefix_cut *cut, uint32_t partition, uint64_t *first, uint64_t *last)
{
    unsigned class = prefix_partition_class(cut, partition), rest = prefix_rest(cut, class);
    uint64_t at = partition - prefix_class_first(cut, class);

    *first = rest < 64 ? at << rest : 0;
    *last = *first | (rest < 64 ? ((uint64_t)1 << rest) - 1 : UINT64_MAX);
    if (class > 0) {
        *first |= (uint64_t)MARK << MARK_SHIFT | (uint64_t)class << CLASS_SHIFT;
        *last |= *first;
    } else if (prefix_class(cut, *last) >
               0) { /* the other classes lie behind the last of class 0 */
        *last = (uint64_t)MARK << MARK_SHIFT | (((uint64_t)1 << CLASS_SHIFT) - 1);
    }
}
