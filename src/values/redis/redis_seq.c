/* redis_seq.c: a sequence of entries, in blocks of a few KB. It is encoded as:
 *
 *   blocks u32 | blocks x (entries u32 | size u32) | the blocks
 *   entry      key size varint | item size varint | key | item
 *
 * The keys of a map ascend. The entries of a list have no keys, and are found by their rank. A
 * block is never empty, and two small neighbours are joined.
 *
 * Most entries of a large sequence are in chunks (redis_page.c). The count of such a block has
 * BLOCK_PAGED set, and chunk u32 | offset u32 stands for its bytes. As in a piece table, a change
 * only splits the block, and new entries are inline between the parts:
 *
 *   [a b c d e f]   insert x, remove e    [a b] x [c d] [f]      [ ]: in the chunk
 */
#include "bytes.h"
#include "ensure.h"
#include "redis_room.h"

#define BLOCK_FULL 4096u  /* bytes, above which an inline block is split */
#define BLOCK_ALONE 8192u /* bytes, above which an entry has a block of its own */
#define BLOCK_TAIL 64u    /* entries that are split off a large block in a chunk */
#define ENTRY_LEAST 2u
#define VARINT_MAX 5u

/* --- entries */

static const uint8_t *entry_size(const uint8_t *at, const uint8_t *end, uint32_t *size)
{
    *size = 0;
    for (unsigned shift = 0; at < end && shift < 7 * VARINT_MAX; shift += 7) {
        *size |= (uint32_t)(*at & 127) << shift;
        if (*at++ < 128)
            return at;
    }
    return NULL;
}

/* Reads an entry and returns where the next one is; NULL: it is none. */
static inline const uint8_t *entry_read(const uint8_t *at, const uint8_t *end, struct slice *key,
                                        struct slice *item)
{
    uint32_t key_size, item_size;

    if (end - at >= 2 && (at[0] | at[1]) < 128) {
        key_size = *at++;
        item_size = *at++;
    } else {
        at = entry_size(at, end, &key_size);
        at = at ? entry_size(at, end, &item_size) : NULL;
    }
    if (!at || (size_t)(end - at) < (size_t)key_size + item_size)
        return NULL;
    *key = slice_of(at, key_size);
    *item = slice_of(at + key_size, item_size);
    return at + key_size + item_size;
}

struct slice redis_entry_take(struct reader *in, struct slice *key, struct slice *item)
{
    const uint8_t *start = reader_left(in) > 0 ? in->data + in->at : NULL;
    const uint8_t *end = start ? entry_read(start, in->data + in->size, key, item) : NULL;

    return end ? read_slice(in, (size_t)(end - start)) : SLICE_NONE;
}

void redis_entry_put(struct buffer *out, struct slice prefix, struct slice key, struct slice item)
{
    struct writer entry = buffer_writer(out, 2 * VARINT_MAX + prefix.size + key.size + item.size);

    write_varint(&entry, prefix.size + key.size);
    write_varint(&entry, item.size);
    write_slice(&entry, prefix);
    write_slice(&entry, key);
    write_slice(&entry, item);
    ensure(!entry.is_full);
    out->size += entry.size;
}

/* --- blocks */

void *redis_seq_alloc(const struct redis_seq *seq, size_t size)
{
    return seq->tree->open ? redis_open_alloc(seq->tree->open, size) : redis_room(seq->call, size);
}

bool redis_seq_has(const struct redis_seq *seq, struct redis_block *block)
{
    const uint8_t *data;

    if (block->data || !block->page)
        return true;
    data = redis_page_data(seq->call, block->page);
    block->data = data ? data + block->from : NULL;
    return data != NULL;
}

/* Entries can only be read forwards. So a block is scanned once for their offsets, and changes keep
 * those up to date. False: its chunk is missing. */
static bool seq_index(const struct redis_seq *seq, struct redis_block *block)
{
    const uint8_t *at, *end;
    struct slice key, item;

    if (block->starts || !redis_seq_has(seq, block))
        return block->starts != NULL;
    block->start_capacity = block->count + (block->page ? 0 : block->count / 2 + 4);
    block->starts = redis_seq_alloc(seq, block->start_capacity * sizeof *block->starts);
    at = block->data;
    end = at + block->size;
    for (uint32_t i = 0; i < block->count; i++) {
        block->starts[i] = (uint32_t)(at - block->data);
        at = entry_read(at, end, &key, &item);
        at = at ? at : end;
    }
    return true;
}

/* Returns the position before an entry of a block, or after its last one. */
static struct redis_at seq_at(const struct redis_seq *seq, struct redis_block *block,
                              uint32_t index)
{
    struct redis_at at = {.block = block, .index = index, .offset = index ? block->size : 0};

    if (index > 0 && index < block->count && seq_index(seq, block))
        at.offset = block->starts[index] - block->starts[0];
    return at;
}

/* --- decoding */

static bool seq_decode_place(struct redis_block *block, struct reader *in,
                             const struct redis_shelf *shelf)
{
    uint32_t place = read_u32(in);

    block->from = read_u32(in);
    if (place >= shelf->count || block->from > shelf->pages[place].size ||
        block->size > shelf->pages[place].size - block->from)
        return false;
    block->page = &shelf->pages[place];
    return true;
}

bool redis_seq_decode(struct redis_seq *seq, struct slice bytes, const struct redis_shelf *shelf)
{
    struct reader heads = reader_over(bytes), in;
    uint32_t count = read_u32(&heads);
    struct redis_block *blocks;

    if (count > bytes.size / BLOCK_HEAD_SIZE || bytes.size == 0)
        return bytes.size == 0;
    in = heads;
    (void)read_slice(&in, (size_t)count * BLOCK_HEAD_SIZE);
    blocks = redis_seq_alloc(seq, count * sizeof *blocks);
    array_each (struct redis_block, block, blocks, count) {
        uint32_t entries = read_u32(&heads), size = read_u32(&heads);

        *block = (struct redis_block){.count = entries & ~BLOCK_PAGED, .size = size};
        if (block->count == 0 || block->count > size / ENTRY_LEAST)
            return false;
        if (!(entries & BLOCK_PAGED))
            block->data = read_slice(&in, size).data;
        else if (!shelf || !seq_decode_place(block, &in, shelf))
            return false;
    }
    if (!reader_is_done(&in))
        return false;
    redis_tree_build(seq, blocks, count);
    seq->count = seq->tree->all.count;
    return true;
}

bool redis_seq_is_sound(const struct redis_seq *seq)
{
    for (const struct redis_block *block = seq->tree->first; block; block = block->next) {
        const uint8_t *at = block->data, *end = block->data + block->size;
        struct slice key, item;

        for (uint32_t k = 0; k < block->count && at && !block->page; k++)
            at = entry_read(at, end, &key, &item);
        if (at != end || block->count == 0 || block->page)
            return false;
    }
    return true;
}

/* --- positions */

struct redis_at redis_seq_end(const struct redis_seq *seq)
{
    struct redis_block *last = seq->tree->last;

    return last ? seq_at(seq, last, last->count) : (struct redis_at){0};
}

/* Moves a position to the block of the next entry. False: it is the end. */
static bool seq_enter(const struct redis_seq *seq, struct redis_at *at)
{
    struct redis_block *next = at->block ? at->block->next : seq->tree->first;

    if (at->block && at->index < at->block->count)
        return true;
    if (next)
        *at = (struct redis_at){.block = next};
    return next != NULL;
}

bool redis_seq_read(const struct redis_seq *seq, struct redis_at *at)
{
    for (;; *at = seq_at(seq, at->block, at->block->count)) {
        if (!seq_enter(seq, at))
            return false;
        if (redis_seq_has(seq, at->block))
            break;
    }
    if (seq->call->value)
        seq->call->value->visits++;
    return entry_read(at->block->data + at->offset, at->block->data + at->block->size, &at->key,
                      &at->item) != NULL;
}

void redis_seq_next(const struct redis_seq *seq, struct redis_at *at)
{
    if (!redis_seq_read(seq, at))
        return;
    at->offset = (uint32_t)(at->item.data + at->item.size - at->block->data);
    at->index++;
}

bool redis_seq_back(const struct redis_seq *seq, struct redis_at *at)
{
    while (at->block && (at->index == 0 || !redis_seq_has(seq, at->block))) {
        if (!at->block->previous) {
            *at = (struct redis_at){0};
            return false;
        }
        *at = seq_at(seq, at->block->previous, at->block->previous->count);
    }
    if (!at->block)
        return false;
    *at = seq_at(seq, at->block, at->index - 1);
    return redis_seq_read(seq, at);
}

struct redis_at redis_seq_nth(const struct redis_seq *seq, uint64_t rank)
{
    struct redis_extent before;
    struct redis_block *block = redis_tree_find(seq->tree, rank, false, &before);

    return block ? seq_at(seq, block, (uint32_t)(rank - before.count)) : redis_seq_end(seq);
}

static struct redis_extent seq_position(const struct redis_at *at)
{
    struct redis_extent before =
        at->block ? redis_tree_position(at->block) : (struct redis_extent){0};

    return (struct redis_extent){before.count + at->index, before.size + at->offset};
}

uint64_t redis_seq_rank(const struct redis_seq *seq, const struct redis_at *at)
{
    (void)seq;
    return seq_position(at).count;
}

/* Compares the key of the entry at an offset with another. */
static int seq_compare(const struct redis_block *block, uint32_t offset, struct slice other)
{
    struct slice key, item;

    return entry_read(block->data + offset, block->data + block->size, &key, &item)
               ? slice_compare(key, other)
               : 1;
}

/* Returns whether a block is one large entry that has not been read. */
static bool seq_is_large(const struct redis_block *block)
{
    return block && !block->data && block->page && !block->page->data && block->count == 1 &&
           block->page->chunk_count > 1 && block->page->patch_count == 0 && block->from == 0;
}

/* The first chunk of a large entry usually decides. */
bool redis_seq_compare_first(const struct redis_seq *seq, struct redis_block *block,
                             struct slice other, int *order)
{
    if (seq_is_large(block)) {
        struct reader in = reader_over(redis_page_start(seq->call, block->page));
        uint64_t key_size = read_varint(&in), known;

        if (in.size == 0)
            return false;
        (void)read_varint(&in);
        known = instant_min(key_size, reader_left(&in));
        *order = slice_compare(
            read_slice(&in, known),
            known < key_size ? slice_of(other.data, instant_min(other.size, known)) : other);
        if (!in.is_bad && (*order != 0 || known == key_size))
            return true;
    }
    if (!redis_seq_has(seq, block))
        return false;
    *order = seq_compare(block, 0, other);
    return true;
}

bool redis_seq_find(const struct redis_seq *seq, struct slice key, struct redis_at *at)
{
    struct redis_block *found;
    bool is_loaded = redis_tree_search(seq, key, &found);
    uint32_t low = 0, high;
    int order;

    *at = (struct redis_at){.block = found};
    if (!is_loaded)
        return false;
    if (seq_is_large(found) && !redis_seq_compare_first(seq, found, key, &order))
        return false;
    if (seq_is_large(found) && order != 0) {
        *at = seq_at(seq, found, order < 0);
        return false;
    }
    if (!found || !seq_index(seq, found))
        return false;
    for (high = found->count; low < high;) {
        uint32_t middle = (low + high) / 2;

        __builtin_prefetch(found->data + (found->starts[(low + middle) / 2] - found->starts[0]));
        __builtin_prefetch(found->data + (found->starts[(middle + high) / 2] - found->starts[0]));
        if (seq_compare(found, found->starts[middle] - found->starts[0], key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    *at = seq_at(seq, found, low);
    return (low < found->count || !seq_is_large(found->next)) && redis_seq_read(seq, at) &&
           slice_equal(at->key, key);
}

/* --- changing blocks */

static struct redis_block *seq_add(const struct redis_seq *seq, struct redis_block *previous,
                                   const struct redis_block *model)
{
    struct redis_block *block = redis_seq_alloc(seq, sizeof *block);

    *block = *model;
    redis_tree_insert(seq, previous, block);
    return block;
}

/* Returns the bytes of an inline block for writing, with capacity for `more`. */
static uint8_t *seq_own(const struct redis_seq *seq, struct redis_block *block, size_t more)
{
    size_t size = block->size + more;

    if (size > block->capacity || block->capacity == 0) {
        size_t capacity = size < BLOCK_FULL / 2 ? 2 * size + 64 : size + size / 4;
        uint8_t *data = redis_seq_alloc(seq, capacity);

        if (block->size > 0)
            memcpy(data, block->data, block->size);
        block->data = data;
        block->capacity = (uint32_t)capacity;
    }
    return (uint8_t *)(uintptr_t)block->data;
}

/* Returns the part of a block after a position. It shares the bytes and the index. */
static struct redis_block seq_rest(const struct redis_at *at)
{
    const struct redis_block *block = at->block;

    return (struct redis_block){
        .data = block->data ? block->data + at->offset : NULL,
        .page = block->page,
        .from = block->from + at->offset,
        .size = block->size - at->offset,
        .count = block->count - at->index,
        .capacity = block->capacity > at->offset ? block->capacity - at->offset : 0,
        .starts = block->starts ? block->starts + at->index : NULL,
        .start_capacity = block->starts ? block->start_capacity - at->index : 0};
}

/* Splits a block at a position inside it, and returns the second part. */
static struct redis_block *seq_split(const struct redis_seq *seq, const struct redis_at *at)
{
    struct redis_block *block = at->block, rest = seq_rest(at);

    block->capacity = block->capacity > 0 ? at->offset : 0;
    block->start_capacity = at->index;
    redis_tree_resize(seq->tree, block, at->index, at->offset);
    return seq_add(seq, block, &rest);
}

/* Splits a block so that a position is between two, and returns the first of them, or NULL. */
static struct redis_block *seq_split_before(const struct redis_seq *seq, const struct redis_at *at)
{
    if (at->index > 0 && at->index < at->block->count)
        (void)seq_split(seq, at);
    return at->index > 0 || !at->block ? at->block : at->block->previous;
}

/* Joins the small inline blocks near a change. */
static void seq_join(const struct redis_seq *seq, struct redis_at *at)
{
    struct redis_block *block = at->block;
    unsigned left = 2; /* pairs */

    if (!block || block->page)
        return;
    for (; left < 4 && block->previous; left++)
        block = block->previous;
    while (block->next && left > 0) {
        struct redis_block *next = block->next;
        uint32_t count = block->count + next->count, size = block->size + next->size;

        left--;
        if (size > BLOCK_FULL / 2 || block->page || next->page) {
            block = next;
            continue;
        }
        if (at->block == next)
            *at = (struct redis_at){.block = block,
                                    .index = block->count + at->index,
                                    .offset = block->size + at->offset};
        memcpy(seq_own(seq, block, next->size) + block->size, next->data, next->size);
        block->starts = NULL;
        redis_tree_remove(seq->tree, next);
        redis_tree_resize(seq->tree, block, count, size);
    }
}

/* Splits a block that has grown too large: in the middle, or next to the end at which it grows. */
static void seq_cut(const struct redis_seq *seq, struct redis_at *at)
{
    struct redis_block *block = at->block, *rest;
    uint32_t goal = at->index == block->count - 1 ? block->size : at->index ? block->size / 2 : 0;
    struct redis_at cut;

    if (at->index == 0)
        redis_tree_rekey(block);
    if (block->count == 1 && block->size > BLOCK_ALONE)
        seq_join(seq, at); /* the block that this one has split */
    if (block->size <= BLOCK_FULL || block->count < 2)
        return;
    cut = seq_at(seq, block, 1);
    while (cut.offset < goal && cut.index < block->count - 1)
        cut = seq_at(seq, block, cut.index + 1);
    rest = seq_split(seq, &cut);
    if (at->index >= cut.index)
        *at = (struct redis_at){
            .block = rest, .index = at->index - cut.index, .offset = at->offset - cut.offset};
    seq_join(seq, at);
}

/* Returns whether `size` bytes of entries may be inserted into a block. */
static bool seq_may_extend(const struct redis_block *block, uint32_t size)
{
    return block && !block->page && size <= BLOCK_ALONE &&
           (block->count > 1 || block->size <= BLOCK_ALONE);
}

/* Inserts `count` entries of `size` bytes at a position, which is then before them, and returns
 * where to write them. seq_cut must follow. */
static uint8_t *seq_make_gap(struct redis_seq *seq, struct redis_at *at, uint32_t count,
                             uint32_t size)
{
    struct redis_block *block = at->block;
    uint8_t *data;

    if (!seq_may_extend(block, size)) {
        struct redis_block *before = seq_split_before(seq, at);
        struct redis_block *after = before ? before->next : seq->tree->first;

        block = seq_may_extend(before, size)  ? before
                : seq_may_extend(after, size) ? after
                                              : seq_add(seq, before, &(struct redis_block){0});
        *at = seq_at(seq, block, block == before ? block->count : 0);
    }
    data = seq_own(seq, block, size) + at->offset;
    memmove(data + size, data, block->size - at->offset);
    if (count > 1 || block->count == block->start_capacity)
        block->starts = NULL;
    for (uint32_t i = block->count; block->starts && i > at->index; i--)
        block->starts[i] = block->starts[i - 1] + size;
    if (block->starts)
        block->starts[at->index] = block->starts[0] + at->offset;
    redis_tree_resize(seq->tree, block, block->count + count, block->size + size);
    seq->count += count;
    return data;
}

/* Removes `count` entries of `size` bytes from one block. */
static void seq_take(struct redis_seq *seq, struct redis_at *at, uint32_t count, uint32_t size)
{
    struct redis_block *block = at->block;

    seq->count -= count;
    if (count == block->count) {
        *at = block->previous ? seq_at(seq, block->previous, block->previous->count)
                              : (struct redis_at){.block = block->next};
        redis_tree_remove(seq->tree, block);
        return;
    }
    if (block->page && at->index > 0 && at->index + count < block->count)
        *at = (struct redis_at){.block = block = seq_split(seq, at)};
    if (at->index == 0) { /* the other entries stay where they are */
        struct redis_block rest =
            seq_rest(&(struct redis_at){.block = block, .index = count, .offset = size});

        block->data = rest.data;
        block->from = rest.from;
        block->capacity = rest.capacity;
        block->starts = rest.starts;
        block->start_capacity = rest.start_capacity;
    } else if (at->index + count < block->count) {
        uint8_t *data = seq_own(seq, block, 0) + at->offset;

        memmove(data, data + size, block->size - at->offset - size);
        for (uint32_t i = at->index; block->starts && i + count < block->count; i++)
            block->starts[i] = block->starts[i + count] - size;
    }
    redis_tree_resize(seq->tree, block, block->count - count, block->size - size);
    if (at->index == 0)
        redis_tree_rekey(block);
}

/* --- changes by commands */

void redis_seq_insert(struct redis_seq *seq, struct redis_at *at, struct slice key,
                      struct slice item)
{
    struct writer head = writer_local(2 * VARINT_MAX), out;
    size_t size;

    if (at->index > 0 && at->index < at->block->count && !redis_seq_has(seq, at->block))
        return;
    write_varint(&head, key.size);
    write_varint(&head, item.size);
    size = head.size + key.size + item.size;
    out = writer_over(seq_make_gap(seq, at, 1, (uint32_t)size), size);
    write_slice(&out, writer_done(&head));
    write_slice(&out, key);
    write_slice(&out, item);
    if (seq->tree->open)
        redis_change_inserted(seq, seq_position(at), writer_done(&out));
    seq_cut(seq, at);
}

/* Finding the last entry of a block takes a scan of the block. Before that entry is removed from a
 * large block in a chunk, the end is split off, so that the next pops find a short one. */
static void seq_split_tail(const struct redis_seq *seq, struct redis_at *at)
{
    struct redis_block *block = at->block;
    struct redis_at cut;

    if (block->next || !block->page || !block->data || at->index + 1 != block->count ||
        at->index <= 2 * BLOCK_TAIL)
        return;
    cut = seq_at(seq, block, at->index - BLOCK_TAIL);
    *at = (struct redis_at){
        .block = seq_split(seq, &cut), .index = BLOCK_TAIL, .offset = at->offset - cut.offset};
}

void redis_seq_remove_many(struct redis_seq *seq, struct redis_at *at, uint64_t count)
{
    while (count > 0 && seq_enter(seq, at)) {
        struct redis_block part;

        if ((at->index > 0 || count < at->block->count) && !redis_seq_has(seq, at->block))
            break;
        seq_split_tail(seq, at);
        part = seq_rest(at);
        if (count < part.count) {
            part.count = (uint32_t)count;
            part.size = seq_at(seq, at->block, at->index + part.count).offset - at->offset;
        }
        if (seq->tree->open)
            redis_change_removing(seq, seq_position(at), &part);
        seq_take(seq, at, part.count, part.size);
        count -= part.count;
    }
    seq_join(seq, at);
}

void redis_seq_remove(struct redis_seq *seq, struct redis_at *at)
{
    redis_seq_remove_many(seq, at, 1);
}

/* Overwrites the item at a position in an inline block with one of the same size. */
static void seq_overwrite(const struct redis_seq *seq, struct redis_at *at, struct slice item)
{
    struct redis_block entry = seq_rest(at);
    struct redis_extent position = seq_position(at);
    uint8_t *data;

    entry.count = 1;
    entry.size = (uint32_t)(at->item.data + item.size - entry.data);
    if (seq->tree->open)
        redis_change_removing(seq, position, &entry);
    data = seq_own(seq, at->block, 0) + at->offset;
    memmove(data + entry.size - item.size, item.data, item.size);
    if (seq->tree->open)
        redis_change_inserted(seq, position, slice_of(data, entry.size));
}

void redis_seq_replace(struct redis_seq *seq, struct redis_at *at, struct slice item)
{
    struct slice key;

    if (!redis_seq_read(seq, at))
        return; /* its chunk is missing */
    if (!at->block->page && item.size == at->item.size && item.size > 0) {
        seq_overwrite(seq, at, item);
        return;
    }
    key = at->key;
    if (key.size > 0) /* the removal may overwrite it */
        key.data = memcpy(redis_room(seq->call, key.size), key.data, key.size);
    redis_seq_remove(seq, at);
    redis_seq_insert(seq, at, key, item);
}

bool redis_seq_put(struct redis_seq *seq, struct slice key, struct slice item)
{
    struct redis_at at;
    bool is_there = redis_seq_find(seq, key, &at);

    if (is_there)
        redis_seq_replace(seq, &at, item);
    else
        redis_seq_insert(seq, &at, key, item);
    return !is_there;
}

bool redis_seq_drop(struct redis_seq *seq, struct slice key)
{
    struct redis_at at;
    bool is_there = redis_seq_find(seq, key, &at);

    if (is_there)
        redis_seq_remove(seq, &at);
    return is_there;
}

/* --- changes at known offsets */

/* Returns whether `count` entries can take `size` bytes. */
static bool seq_can_fill(uint64_t count, uint64_t size)
{
    return count > 0 ? count <= size / ENTRY_LEAST : size == 0;
}

/* Sets `at` to a position in a block, if an entry can begin there. */
static bool seq_check(const struct redis_seq *seq, struct redis_block *block,
                      struct redis_extent inside, struct redis_at *at)
{
    *at = (struct redis_at){
        .block = block, .index = (uint32_t)inside.count, .offset = (uint32_t)inside.size};
    return inside.size <= block->size && seq_can_fill(inside.count, inside.size) &&
           seq_can_fill(block->count - inside.count, block->size - inside.size) &&
           (!block->data || seq_at(seq, block, at->index).offset == at->offset);
}

static bool seq_locate(const struct redis_seq *seq, struct redis_extent position,
                       struct redis_at *at)
{
    struct redis_extent before;
    struct redis_block *block = redis_tree_find(seq->tree, position.count, false, &before);

    *at = redis_seq_end(seq);
    if (!block)
        return position.count == seq->tree->all.count && position.size == seq->tree->all.size;
    return seq_check(
        seq, block,
        (struct redis_extent){position.count - before.count, position.size - before.size}, at);
}

bool redis_seq_insert_at(struct redis_seq *seq, struct redis_extent position,
                         const struct redis_block *block)
{
    struct redis_at at;

    if (block->count == 0 || !seq_can_fill(block->count, block->size) ||
        !seq_locate(seq, position, &at))
        return false;
    if (block->page) {
        (void)seq_add(seq, seq_split_before(seq, &at), block);
    } else {
        memcpy(seq_make_gap(seq, &at, block->count, block->size), block->data, block->size);
        seq_cut(seq, &at);
    }
    return true;
}

bool redis_seq_remove_at(struct redis_seq *seq, struct redis_extent position,
                         struct redis_extent removed)
{
    struct redis_at at, end;

    if (!seq_locate(seq, position, &at))
        return false;
    while (removed.count > 0 && seq_enter(seq, &at)) {
        struct redis_extent until = {at.block->count, at.block->size};

        if (removed.count < until.count - at.index)
            until = (struct redis_extent){at.index + removed.count, at.offset + removed.size};
        if (!seq_check(seq, at.block, until, &end) || end.offset < at.offset ||
            !seq_can_fill(end.index - at.index, end.offset - at.offset))
            return false;
        removed.count -= end.index - at.index;
        removed.size -= end.offset - at.offset;
        seq_take(seq, &at, end.index - at.index, end.offset - at.offset);
    }
    seq_join(seq, &at);
    return removed.count == 0 && removed.size == 0;
}
