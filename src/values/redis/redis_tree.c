/* redis_tree.c: the blocks of a sequence, as a linked list and a counted B+ tree. Finding a key or
 * a rank, and computing a rank, take O(log n) and few cache misses.
 *
 * Nodes are removed only when they are empty. That keeps the height logarithmic in the number of
 * insertions, and the tree is built again whenever its value is stored. */
#include "bytes.h"
#include "redis_room.h"

#define NODE_SLOTS 16u
#define BUILT_SLOTS 12u /* of a new tree's nodes, so that the first insertions split none */
#define CACHE_LINE 64u

/* The first 16 bytes of a key, as numbers with the same order. Zero may also mean "not known". */
struct key_start {
    uint64_t high, low;
};

/* A subtree, or in a leaf, one block. */
struct tree_slot {
    struct key_start key; /* of `first` */
    struct redis_block *first;
    struct redis_node *child; /* NULL in a leaf */
    struct redis_extent extent;
};

struct redis_node {
    struct redis_node *parent;
    uint32_t count, capacity; /* only a root has a capacity below NODE_SLOTS */
    struct tree_slot slots[];
};

static void extent_add(struct redis_extent *sum, struct redis_extent more)
{
    sum->count += more.count;
    sum->size += more.size;
}

static struct key_start key_start_of(struct slice key)
{
    uint8_t bytes[sizeof(struct key_start)] = {};

    if (key.size > 0)
        memcpy(bytes, key.data, instant_min(key.size, sizeof bytes));
    return (struct key_start){bytes_load_u64(bytes), bytes_load_u64(bytes + sizeof(uint64_t))};
}

static struct key_start block_key_start(const struct redis_block *block)
{
    struct reader in = reader_over(slice_of(block->data, block->data ? block->size : 0));
    struct slice key = SLICE_NONE, item;

    (void)redis_entry_take(&in, &key, &item);
    return key_start_of(key);
}

/* --- nodes */

static struct redis_node *node_make(const struct redis_seq *seq, uint32_t capacity)
{
    struct redis_node *node = redis_seq_alloc(seq, sizeof *node + capacity * sizeof *node->slots);

    *node = (struct redis_node){.capacity = capacity};
    return node;
}

/* Inserts a slot into a node that is not full. */
static void node_put(struct redis_node *node, uint32_t index, struct tree_slot slot)
{
    memmove(node->slots + index + 1, node->slots + index, (node->count++ - index) * sizeof slot);
    node->slots[index] = slot;
    *(slot.child ? &slot.child->parent : &slot.first->leaf) = node;
}

/* Returns the slot that a node has in its parent. */
static struct tree_slot node_summary(struct redis_node *node)
{
    struct tree_slot summary = {
        .key = node->slots[0].key, .first = node->slots[0].first, .child = node};

    array_each (const struct tree_slot, slot, node->slots, node->count)
        extent_add(&summary.extent, slot->extent);
    return summary;
}

/* Returns the slot of a node in its parent, or NULL. */
static struct tree_slot *node_slot(const struct redis_node *node)
{
    struct tree_slot *slot = node->parent ? node->parent->slots : NULL;

    while (slot && slot->child != node)
        slot++;
    return slot;
}

static struct tree_slot *block_slot(const struct redis_block *block)
{
    struct tree_slot *slot = block->leaf->slots;

    while (slot->first != block)
        slot++;
    return slot;
}

/* Copies the first block and key of a node to the ancestors that begin with it. */
static void node_raise_first(const struct redis_node *node)
{
    for (struct tree_slot *slot; (slot = node_slot(node)); node = node->parent) {
        slot->key = node->slots[0].key;
        slot->first = node->slots[0].first;
        if (slot != node->parent->slots)
            return;
    }
}

/* Inserts a slot, and splits or enlarges a full node. The ancestors must already count its extent.
 */
static void node_insert(const struct redis_seq *seq, struct redis_node *node, uint32_t index,
                        struct tree_slot slot)
{
    bool is_split = node->capacity == NODE_SLOTS;
    uint32_t kept = is_split ? NODE_SLOTS / 2 : 0;
    struct redis_node *rest;
    struct tree_slot *own;

    if (node->count < node->capacity) {
        node_put(node, index, slot);
        return;
    }
    rest = node_make(seq, (uint32_t)instant_min(4 * node->capacity, NODE_SLOTS));
    for (uint32_t i = kept; i < node->count; i++)
        node_put(rest, rest->count, node->slots[i]);
    node->count = kept;
    node_put(index < kept ? node : rest, index < kept ? index : index - kept, slot);
    if (!is_split) {
        seq->tree->root = rest;
        return;
    }
    if (!node->parent)
        node_put(seq->tree->root = node_make(seq, NODE_SLOTS), 0, node_summary(node));
    own = node_slot(node);
    *own = node_summary(node);
    node_insert(seq, node->parent, (uint32_t)(own + 1 - node->parent->slots), node_summary(rest));
}

/* --- changes */

static uint64_t tree_encoded_size(const struct redis_block *block)
{
    return BLOCK_HEAD_SIZE + (block->page ? BLOCK_PLACE_SIZE : block->size);
}

static void tree_link(struct redis_tree *tree, struct redis_block *previous,
                      struct redis_block *block)
{
    block->previous = previous;
    block->next = previous ? previous->next : tree->first;
    *(previous ? &previous->next : &tree->first) = block;
    *(block->next ? &block->next->previous : &tree->last) = block;
    tree->block_count++;
    tree->encoded_size += tree_encoded_size(block);
}

/* Adds an extent, which wraps around if it is negative, to the totals above a node. */
static void tree_grow(struct redis_tree *tree, const struct redis_node *node,
                      struct redis_extent more)
{
    for (; node->parent; node = node->parent)
        extent_add(&node_slot(node)->extent, more);
    extent_add(&tree->all, more);
}

/* Fills a node with subtrees of up to `span` blocks each. */
static struct tree_slot tree_build(const struct redis_seq *seq, struct redis_node *node,
                                   struct redis_block *blocks, uint64_t count, uint64_t span)
{
    for (uint64_t at = 0; at < count; at += span) {
        struct tree_slot slot = {.first = blocks + at,
                                 .extent = {blocks[at].count, blocks[at].size}};

        if (span > 1)
            slot = tree_build(seq, node_make(seq, NODE_SLOTS), blocks + at,
                              instant_min(span, count - at), span / BUILT_SLOTS);
        else
            tree_link(seq->tree, seq->tree->last, blocks + at);
        node_put(node, node->count, slot);
    }
    return node_summary(node);
}

void redis_tree_build(const struct redis_seq *seq, struct redis_block *blocks, uint32_t count)
{
    uint64_t span = 1;

    if (count == 0)
        return;
    while (span * BUILT_SLOTS < count)
        span *= BUILT_SLOTS;
    seq->tree->root = node_make(seq, (uint32_t)instant_min(count, NODE_SLOTS));
    seq->tree->all = tree_build(seq, seq->tree->root, blocks, count, span).extent;
}

void redis_tree_insert(const struct redis_seq *seq, struct redis_block *previous,
                       struct redis_block *block)
{
    struct redis_tree *tree = seq->tree;
    struct tree_slot slot = {
        .key = block_key_start(block), .first = block, .extent = {block->count, block->size}};
    struct redis_node *leaf = previous      ? previous->leaf
                              : tree->first ? tree->first->leaf
                                            : (tree->root = node_make(seq, 1));

    tree_link(tree, previous, block);
    tree_grow(tree, leaf, slot.extent);
    node_insert(seq, leaf, previous ? (uint32_t)(block_slot(previous) + 1 - leaf->slots) : 0, slot);
    if (!previous)
        node_raise_first(block->leaf);
}

void redis_tree_resize(struct redis_tree *tree, struct redis_block *block, uint32_t count,
                       uint32_t size)
{
    struct redis_extent more = {(uint64_t)count - block->count, (uint64_t)size - block->size};

    block->count = count;
    block->size = size;
    extent_add(&block_slot(block)->extent, more);
    tree_grow(tree, block->leaf, more);
    tree->encoded_size += block->page ? 0 : more.size;
}

void redis_tree_rekey(struct redis_block *block)
{
    struct tree_slot *slot = block_slot(block);

    slot->key = block_key_start(block);
    if (slot == block->leaf->slots)
        node_raise_first(block->leaf);
}

void redis_tree_remove(struct redis_tree *tree, struct redis_block *block)
{
    struct tree_slot *slot = block_slot(block);
    struct redis_node *node = block->leaf;

    redis_tree_resize(tree, block, 0, 0);
    for (; node->count == 1 && node->parent; node = node->parent)
        slot = node_slot(node);
    memmove(slot, slot + 1, (size_t)(node->slots + --node->count - slot) * sizeof *slot);
    if (slot == node->slots)
        node_raise_first(node);
    tree->root = node->count > 0 ? tree->root : NULL;
    *(block->previous ? &block->previous->next : &tree->first) = block->next;
    *(block->next ? &block->next->previous : &tree->last) = block->previous;
    tree->block_count--;
    tree->encoded_size -= tree_encoded_size(block);
}

/* --- searches */

struct redis_extent redis_tree_position(const struct redis_block *block)
{
    struct redis_extent position = {};

    for (const struct tree_slot *slot = block->leaf->slots; slot->first != block; slot++)
        extent_add(&position, slot->extent);
    for (const struct redis_node *node = block->leaf; node->parent; node = node->parent)
        for (const struct tree_slot *slot = node->parent->slots; slot->child != node; slot++)
            extent_add(&position, slot->extent);
    return position;
}

struct redis_block *redis_tree_find(const struct redis_tree *tree, uint64_t wanted, bool is_offset,
                                    struct redis_extent *position)
{
    const struct tree_slot *slot = NULL;

    *position = (struct redis_extent){};
    if (wanted >= (is_offset ? tree->all.size : tree->all.count))
        return NULL;
    for (const struct redis_node *node = tree->root; node; node = slot->child)
        for (slot = node->slots; wanted >= (is_offset ? position->size + slot->extent.size
                                                      : position->count + slot->extent.count);
             slot++)
            extent_add(position, slot->extent);
    return slot ? slot->first : NULL;
}

/* Compares the first key of a slot with the start of another. 0: that does not decide. */
static int slot_compare(struct tree_slot *slot, struct key_start other)
{
    const struct key_start *key = &slot->key;

    if ((key->high | key->low) == 0)
        slot->key = block_key_start(slot->first);
    if ((key->high | key->low) == 0)
        return 0;
    return key->high != other.high ? (key->high > other.high) - (key->high < other.high)
                                   : (key->low > other.low) - (key->low < other.low);
}

bool redis_tree_search(const struct redis_seq *seq, struct slice key, struct redis_block **found)
{
    struct key_start start = key_start_of(key);
    uint32_t low;

    *found = NULL;
    for (struct redis_node *node = seq->tree->root; node; node = node->slots[low].child) {
        for (size_t at = 0; at < NODE_SLOTS * sizeof *node->slots && node != seq->tree->root;
             at += CACHE_LINE)
            __builtin_prefetch((const char *)node->slots + at);
        low = 0;
        for (uint32_t high = node->count; high - low > 1;) {
            uint32_t middle = (low + high) / 2;
            int order = slot_compare(&node->slots[middle], start);

            if (order == 0 &&
                !redis_seq_compare_first(seq, *found = node->slots[middle].first, key, &order))
                return false;
            *(order <= 0 ? &low : &high) = middle;
        }
        *found = node->slots[low].first;
        if (!node->slots[low].child && low + 1 < node->count)
            __builtin_prefetch(node->slots[low + 1].first); /* a change links to it */
    }
    return true;
}
