/* store_key.c: the layout of row keys. An OBJ row key begins with the prefix of the key hash, so
 * that a partition is one contiguous range of rows (prefix.h: what it is for classes of replicas):
 *
 *   obj   | h5: 5 bytes | ns: up to 64 bytes, each above 7 | class | row name |
 *   idx   | ns | class | key |
 *
 *   row name   key: up to 1024 bytes, none of them zero
 *              key | 0 | path: an element of the collection at this key, up to 2304 bytes of path
 *
 * The class, 0 to 7, ends the namespace, the first zero byte behind it the key: two different (ns,
 * key, path) never give one row key, and all elements of a key are one range of rows behind it.
 * Elements have no idx row: a listing shows keys. */
#include "store.h"

#include "bytes.h"
#include "ensure.h"
#include "prefix.h"

#define PREFIX_SIZE HASH_PREFIX_SIZE /* bytes of the key hash in a row key */
#define PREFIX_BITS 64u              /* of the bounds of a range */

_Static_assert(PARTITION_BITS_MAX <= 8 * HASH_PREFIX_SIZE, "a partition is a range of row keys");

struct slice store_name_key(struct slice name)
{
    const uint8_t *zero = name.size > 0 ? memchr(name.data, 0, name.size) : NULL;

    return !zero ? name : slice_of(name.data, (size_t)(zero - name.data));
}

struct slice store_name_path(struct slice name)
{
    size_t skip = store_name_key(name).size + 1;

    return name.size > skip ? slice_of(name.data + skip, name.size - skip) : SLICE_NONE;
}

bool store_name_is_element(struct slice name)
{
    return store_name_key(name).size < name.size;
}

bool store_name_is_version(struct slice name)
{
    size_t at = store_name_key(name).size + 1;

    return at < name.size && name.data[at] == STORE_PATH_VERSION;
}

bool store_key_is_version(struct slice row_key)
{
    size_t at = PREFIX_SIZE;

    while (at < row_key.size && row_key.data[at] >= PREFIX_CLASSES)
        at++;
    return at < row_key.size &&
           store_name_is_version(slice_of(row_key.data + at + 1, row_key.size - at - 1));
}

bool store_name_is_sound(struct slice name)
{
    size_t size = store_name_key(name).size;

    return name.size <= ROW_NAME_SIZE_MAX && size > 0 && size <= KEY_SIZE_MAX;
}

/* Writes ns | class | row name behind the first `size` bytes of `into`. */
static struct slice store_key_write(uint8_t *into, size_t size, struct slice ns, unsigned class,
                                    struct slice key)
{
    ensure(ns.size <= NS_SIZE_MAX && key.size <= ROW_NAME_SIZE_MAX);
    if (ns.size > 0)
        memcpy(into + size, ns.data, ns.size);
    size += ns.size;
    into[size++] = (uint8_t)class;
    if (key.size > 0)
        memcpy(into + size, key.data, key.size);
    return slice_of(into, size + key.size);
}

struct slice store_key_obj(uint64_t hash_prefix, struct slice ns, struct slice key, uint8_t *into)
{
    bytes_store_u64(into, hash_prefix); /* PREFIX_SIZE of these bytes stay */
    return store_key_write(into, PREFIX_SIZE, ns, prefix_mark(hash_prefix), key);
}

struct slice store_key_idx(struct slice ns, struct slice key, uint8_t *into)
{
    return store_key_write(into, 0, ns, 0, key);
}

enum status store_key_split(struct slice row_key, uint64_t *hash_prefix, struct slice *ns,
                            struct slice *key)
{
    const uint8_t *rest;
    size_t rest_size, ns_size = 0;

    if (row_key.size <= PREFIX_SIZE || row_key.size > STORE_KEY_SIZE_MAX)
        return STATUS_BAD;
    rest = row_key.data + PREFIX_SIZE;
    rest_size = row_key.size - PREFIX_SIZE;
    while (ns_size < rest_size && rest[ns_size] >= PREFIX_CLASSES)
        ns_size++;
    *hash_prefix = 0;
    for (unsigned i = 0; i < PREFIX_SIZE; i++)
        *hash_prefix |= (uint64_t)row_key.data[i] << (PREFIX_BITS - 8 * (i + 1));
    if (ns_size == rest_size || ns_size > NS_SIZE_MAX || rest[ns_size] != prefix_mark(*hash_prefix))
        return STATUS_BAD;
    *ns = slice_of(rest, ns_size);
    *key = slice_of(rest + ns_size + 1, rest_size - ns_size - 1);
    return store_name_is_sound(*key) ? STATUS_OK : STATUS_BAD;
}

struct slice store_key_listed(struct slice row_key)
{
    struct slice ns, name;
    uint64_t prefix;

    if (store_key_split(row_key, &prefix, &ns, &name) != STATUS_OK || store_name_is_element(name))
        return SLICE_NONE;
    return slice_of(row_key.data + PREFIX_SIZE, row_key.size - PREFIX_SIZE);
}

/* Rows of one peer share leading bits, its partitions, so a multiplication with an odd constant
 * (2^64 divided by the golden ratio) spreads what was stirred in before. */
static uint64_t store_key_stir(uint64_t hash, const uint8_t part[8])
{
    return (hash ^ hash >> 29 ^ bytes_load_u64(part)) * 0x9e3779b97f4a7c15u;
}

uint64_t store_key_hash(struct slice row_key)
{
    uint8_t part[8] = {0};
    uint64_t hash = 0;

    if (row_key.size < sizeof part) {
        if (row_key.size > 0)
            memcpy(part, row_key.data, row_key.size);
        return store_key_stir(row_key.size, part) >> 32;
    }
    for (size_t at = 0; at + sizeof part < row_key.size; at += sizeof part)
        hash = store_key_stir(hash, row_key.data + at);
    return store_key_stir(hash, row_key.data + row_key.size - sizeof part) >> 32;
}

struct slice store_key_prefix_end(struct slice row_key, uint8_t into[STORE_PREFIX_END_SIZE])
{
    ensure(row_key.size >= PREFIX_SIZE);
    memcpy(into, row_key.data, PREFIX_SIZE);
    memset(into + PREFIX_SIZE, UINT8_MAX, NS_SIZE_MAX + 1); /* longer than any namespace */
    return slice_of(into, STORE_PREFIX_END_SIZE);
}

bool store_key_partition(unsigned bits, uint32_t partition, uint8_t bounds[16])
{
    const struct prefix_cut cut = {.bits = bits};
    uint64_t first, last;

    ensure(bits <= PARTITION_BITS_MAX);
    prefix_range(&cut, partition, &first, &last);
    bytes_store_u64(bounds, first);
    bytes_store_u64(bounds + 8, last + 1);
    return last != UINT64_MAX;
}
