/* redis_tree.c: the blocks of a sequence, as a treap (Seidel and Aragon, 1996) and a linked list.
 * Each block knows the entries and bytes of its left subtree, so that finding a rank, and computing
 * one, take O(log n). Priorities come from a counter, so the shape is the same in every run. */
#include "hash.h"
#include "redis_room.h"

static void extent_add(struct redis_extent *sum, const struct redis_block *block)
{
    sum->count += block->left.count + block->count;
    sum->size += block->left.size + block->size;
}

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

/* Appends blocks as a balanced subtree. Its root gets the expected maximum of so many priorities.
 */
static struct redis_block *tree_build(struct redis_tree *tree, struct redis_block *blocks,
                                      uint32_t count, struct redis_block *parent)
{
    struct redis_extent before = tree->all;
    struct redis_block *root;

    if (count == 0)
        return NULL;
    root = &blocks[count / 2];
    root->parent = parent;
    root->priority = UINT32_MAX - UINT32_MAX / (count + 1);
    root->child[0] = tree_build(tree, blocks, count / 2, root);
    root->left =
        (struct redis_extent){tree->all.count - before.count, tree->all.size - before.size};
    tree_link(tree, tree->last, root);
    tree->all.count += root->count;
    tree->all.size += root->size;
    root->child[1] = tree_build(tree, root + 1, count - count / 2 - 1, root);
    return root;
}

void redis_tree_build(struct redis_tree *tree, struct redis_block *blocks, uint32_t count)
{
    tree->root = tree_build(tree, blocks, count, NULL);
}

/* Returns the pointer through which a block is reached. */
static struct redis_block **tree_slot(struct redis_tree *tree, const struct redis_block *block)
{
    return block->parent ? &block->parent->child[block->parent->child[1] == block] : &tree->root;
}

/* Makes a block the parent of its parent. */
static void tree_rotate(struct redis_tree *tree, struct redis_block *block)
{
    struct redis_block *parent = block->parent;
    bool is_right = parent->child[1] == block;

    if (is_right) {
        extent_add(&block->left, parent);
    } else {
        parent->left.count -= block->left.count + block->count;
        parent->left.size -= block->left.size + block->size;
    }
    *tree_slot(tree, parent) = block;
    block->parent = parent->parent;
    if ((parent->child[is_right] = block->child[!is_right]))
        parent->child[is_right]->parent = parent;
    block->child[!is_right] = parent;
    parent->parent = block;
}

void redis_tree_resize(struct redis_tree *tree, struct redis_block *block, uint32_t count,
                       uint32_t size)
{
    /* The differences wrap around if the block shrinks. */
    struct redis_extent more = {(uint64_t)count - block->count, (uint64_t)size - block->size};

    block->count = count;
    block->size = size;
    block->key_start[0] = block->key_start[1] = 0;
    tree->all.count += more.count;
    tree->all.size += more.size;
    tree->encoded_size += block->page ? 0 : more.size;
    for (; block->parent; block = block->parent)
        if (block->parent->child[0] == block) {
            block->parent->left.count += more.count;
            block->parent->left.size += more.size;
        }
}

void redis_tree_insert(struct redis_tree *tree, struct redis_block *previous,
                       struct redis_block *block)
{
    uint32_t count = block->count, size = block->size;
    bool is_right = previous && !previous->child[1];

    block->count = block->size = 0;
    block->left = (struct redis_extent){0};
    block->child[0] = block->child[1] = NULL;
    block->priority = (uint32_t)hash_xxh64(++tree->inserted, "", 0);
    tree_link(tree, previous, block);
    block->parent = is_right ? previous : block->next;
    *(block->parent ? &block->parent->child[is_right] : &tree->root) = block;
    while (block->parent && block->parent->priority < block->priority)
        tree_rotate(tree, block);
    redis_tree_resize(tree, block, count, size);
}

void redis_tree_remove(struct redis_tree *tree, struct redis_block *block)
{
    struct redis_block **child = block->child;

    redis_tree_resize(tree, block, 0, 0);
    while (child[0] && child[1])
        tree_rotate(tree, child[child[1]->priority > child[0]->priority]);
    if ((*tree_slot(tree, block) = child[!child[0]]))
        child[!child[0]]->parent = block->parent;
    *(block->previous ? &block->previous->next : &tree->first) = block->next;
    *(block->next ? &block->next->previous : &tree->last) = block->previous;
    tree->block_count--;
    tree->encoded_size -= tree_encoded_size(block);
}

struct redis_extent redis_tree_position(const struct redis_block *block)
{
    struct redis_extent position = block->left;

    for (; block->parent; block = block->parent)
        if (block->parent->child[1] == block)
            extent_add(&position, block->parent);
    return position;
}

struct redis_block *redis_tree_find(const struct redis_tree *tree, uint64_t wanted, bool is_offset,
                                    struct redis_extent *position)
{
    struct redis_extent before = {0};
    struct redis_block *block = tree->root;

    while (block) {
        uint64_t start =
            is_offset ? before.size + block->left.size : before.count + block->left.count;

        if (wanted >= start && wanted - start < (is_offset ? block->size : block->count)) {
            *position = (struct redis_extent){before.count + block->left.count,
                                              before.size + block->left.size};
            break;
        }
        if (wanted >= start)
            extent_add(&before, block);
        block = block->child[wanted >= start];
    }
    return block;
}
