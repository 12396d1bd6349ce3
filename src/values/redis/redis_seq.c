/* redis_seq.c: entries in an order, in boxes of a few KB:
 *
 *   boxes u32 | boxes x (entries u32 | size u32) | the boxes
 *   entry     key size varint | item size varint | key | item
 *
 * A change copies one box, finding a place looks at the first key of some boxes and into one. In
 * the entries of a map the keys rise; those of a list have none, and are found by counting. A box
 * is never empty, and two neighbours that are small become one.
 *
 * Of a large sequence most entries lie in pages beside the value (redis_page.c): the highest bit of
 * `entries` is set, and in the place of the box is where (page u32 | from u32). A change leaves
 * them there. It parts the box, and what is new goes between the parts:
 *
 *   [a b c d e f]   insert x, remove e    [a b] x [c d] [f]      [ ]: in the page
 */
#include "redis_room.h"

#define BOX_FULL 4096u      /* bytes; more than that are cut in two */
#define BOX_FULL_MAX 65536u /* the same of very many boxes */
#define BOX_GROWS 5u        /* for each box there is */
#define PARTINGS_MAX 64u    /* of boxes in pages; for more changes at once they are copied */
#define BOX_TAIL 64u        /* entries that are split off a large box in a page */
#define BOX_PAGED 0x80000000u
#define ENTRY_LEAST 2u
#define HEAD_SIZE 4u
#define BOX_SIZE 8u
#define BOX_PLACE_SIZE 8u
#define VARINT_MAX 5u

/* --- entries */

static size_t entry_put_size(uint8_t *into, size_t size)
{
    size_t at = 0;

    for (; size > 127; size >>= 7)
        into[at++] = (uint8_t)(size | 128);
    into[at++] = (uint8_t)size;
    return at;
}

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

/* --- boxes */

static uint32_t seq_full(const struct redis_seq *seq)
{
    uint32_t full =
        seq->box_count < BOX_FULL_MAX / BOX_GROWS ? BOX_GROWS * seq->box_count : BOX_FULL_MAX;

    return full > BOX_FULL ? full : BOX_FULL;
}

bool redis_seq_has(const struct redis_seq *seq, struct redis_box *box)
{
    const uint8_t *data;

    if (box->data || !box->page)
        return true;
    data = redis_page_data(seq->call, box->page);
    box->data = data ? data + box->from : NULL;
    return data != NULL;
}

/* Entries can only be read forwards. So a box that is looked into is read once, and where they
 * begin is kept, and goes along with changes. NULL: its page is missing. */
static const uint32_t *seq_starts(const struct redis_seq *seq, struct redis_box *box)
{
    const uint8_t *at, *end;
    struct slice key, item;

    if (box->starts || !redis_seq_has(seq, box))
        return box->starts;
    box->start_room = box->count + box->count / 2 + 4;
    box->starts = redis_room(seq->call, box->start_room * sizeof *box->starts);
    at = box->data;
    end = at + box->size;
    for (uint32_t i = 0; i < box->count; i++) {
        box->starts[i] = (uint32_t)(at - box->data);
        at = entry_read(at, end, &key, &item);
        at = at ? at : end;
    }
    return box->starts;
}

/* --- as bytes */

/* Reads where a box lies. */
static bool seq_place(struct redis_box *box, struct reader *in, const struct redis_shelf *shelf)
{
    uint32_t place = read_u32(in);

    box->from = read_u32(in);
    if (place >= shelf->count || box->from > shelf->pages[place].size ||
        box->size > shelf->pages[place].size - box->from)
        return false;
    box->page = &shelf->pages[place];
    return true;
}

bool redis_seq_open(struct redis_seq *seq, const struct redis_call *call, struct slice bytes,
                    const struct redis_shelf *shelf)
{
    struct reader in = reader_over(bytes), boxes = in;

    *seq = (struct redis_seq){.call = call};
    if (bytes.size == 0)
        return true;
    seq->box_count = read_u32(&in);
    if (seq->box_count > bytes.size / BOX_SIZE)
        return false;
    seq->box_room = seq->box_count + 2;
    seq->boxes = redis_room(call, seq->box_room * sizeof *seq->boxes);
    (void)read_slice(&boxes, HEAD_SIZE + (size_t)seq->box_count * BOX_SIZE);
    for (uint32_t i = 0; i < seq->box_count; i++) {
        uint32_t count = read_u32(&in), size = read_u32(&in);
        struct redis_box *box = &seq->boxes[i];

        *box = (struct redis_box){.count = count & ~BOX_PAGED, .size = size};
        if (box->count == 0 || box->count > size / ENTRY_LEAST)
            return false;
        if (!(count & BOX_PAGED))
            box->data = read_slice(&boxes, size).data;
        else if (!shelf || !seq_place(box, &boxes, shelf))
            return false;
        seq->count += box->count;
    }
    return reader_is_done(&boxes);
}

bool redis_seq_is_sound(const struct redis_seq *seq)
{
    array_each (const struct redis_box, box, seq->boxes, seq->box_count) {
        const uint8_t *at = box->data, *end = box->data + box->size;
        struct slice key, item;

        for (uint32_t k = 0; k < box->count && at && !box->page; k++)
            at = entry_read(at, end, &key, &item);
        if (at != end || box->count == 0 || box->page)
            return false;
    }
    return true;
}

size_t redis_seq_size(const struct redis_seq *seq)
{
    size_t size = HEAD_SIZE;

    for (uint32_t i = 0; i < seq->box_count; i++)
        size += BOX_SIZE + (seq->boxes[i].page ? BOX_PLACE_SIZE : seq->boxes[i].size);
    return size;
}

void redis_seq_write(const struct redis_seq *seq, struct writer *out)
{
    write_u32(out, seq->box_count);
    for (uint32_t i = 0; i < seq->box_count; i++) {
        write_u32(out, seq->boxes[i].count | (seq->boxes[i].page ? BOX_PAGED : 0));
        write_u32(out, seq->boxes[i].size);
    }
    for (uint32_t i = 0; i < seq->box_count; i++)
        if (seq->boxes[i].page) {
            write_u32(out, seq->boxes[i].page->place);
            write_u32(out, seq->boxes[i].from);
        } else {
            write_bytes(out, seq->boxes[i].data, seq->boxes[i].size);
        }
}

void redis_seq_whole(struct redis_seq *seq)
{
    for (uint32_t i = 0; i < seq->box_count; i++)
        if (redis_seq_has(seq, &seq->boxes[i]))
            seq->boxes[i].page = NULL;
}

/* --- places */

bool redis_seq_read(const struct redis_seq *seq, struct redis_at *at)
{
    const struct redis_box *box;

    while (at->box < seq->box_count &&
           (at->index == seq->boxes[at->box].count || !redis_seq_has(seq, &seq->boxes[at->box]))) {
        at->box++;
        at->index = at->offset = 0;
    }
    if (at->box >= seq->box_count)
        return false;
    box = &seq->boxes[at->box];
    if (seq->call->value)
        seq->call->value->visits++;
    return entry_read(box->data + at->offset, box->data + box->size, &at->key, &at->item) != NULL;
}

/* Goes beyond the entry behind a place; false: there is none. */
static bool seq_pass(const struct redis_seq *seq, struct redis_at *at)
{
    if (!redis_seq_read(seq, at))
        return false;
    at->offset = (uint32_t)(at->item.data + at->item.size - seq->boxes[at->box].data);
    at->index++;
    return true;
}

void redis_seq_next(const struct redis_seq *seq, struct redis_at *at)
{
    (void)seq_pass(seq, at);
}

/* The place before an entry of a box, or behind its last one. */
static struct redis_at seq_place_at(const struct redis_seq *seq, uint32_t number, uint32_t index)
{
    struct redis_box *box = &seq->boxes[number];
    struct redis_at at = {.box = number, .index = index, .offset = index ? box->size : 0};

    if (index > 0 && index < box->count && seq_starts(seq, box))
        at.offset = box->starts[index];
    return at;
}

bool redis_seq_back(const struct redis_seq *seq, struct redis_at *at)
{
    if (at->index == 0) {
        do
            if (at->box == 0)
                return false;
        while (!redis_seq_has(seq, &seq->boxes[--at->box]));
        at->index = seq->boxes[at->box].count;
    }
    *at = seq_place_at(seq, at->box, at->index - 1);
    return redis_seq_read(seq, at);
}

struct redis_at redis_seq_nth(const struct redis_seq *seq, uint64_t rank)
{
    struct redis_at at = {0};

    while (at.box < seq->box_count && rank >= seq->boxes[at.box].count)
        rank -= seq->boxes[at.box++].count;
    return at.box < seq->box_count ? seq_place_at(seq, at.box, (uint32_t)rank) : at;
}

uint64_t redis_seq_rank(const struct redis_seq *seq, const struct redis_at *at)
{
    uint64_t rank = at->index;

    for (uint32_t i = 0; i < at->box && i < seq->box_count; i++)
        rank += seq->boxes[i].count;
    return rank;
}

/* Compares the key of the entry at an offset with another. */
static int seq_compare(const struct redis_box *box, uint32_t offset, struct slice other)
{
    struct slice key, item;

    return entry_read(box->data + offset, box->data + box->size, &key, &item)
               ? slice_compare(key, other)
               : 1;
}

bool redis_seq_find(const struct redis_seq *seq, struct slice key, struct redis_at *at)
{
    uint32_t low = 1, high = seq->box_count, number;
    const uint32_t *starts;

    *at = (struct redis_at){0};
    while (low < high) { /* the last box whose first key is not larger */
        at->box = (low + high) / 2;
        if (!redis_seq_has(seq, &seq->boxes[at->box]))
            return false; /* where to look on stands in it */
        if (seq_compare(&seq->boxes[at->box], 0, key) <= 0)
            low = at->box + 1;
        else
            high = at->box;
    }
    at->box = number = low - 1;
    if (seq->box_count == 0 || !(starts = seq_starts(seq, &seq->boxes[number])))
        return false;
    for (low = 0, high = seq->boxes[number].count; low < high;) {
        uint32_t middle = (low + high) / 2;

        if (seq_compare(&seq->boxes[number], starts[middle], key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    *at = seq_place_at(seq, number, low);
    return redis_seq_read(seq, at) && slice_equal(at->key, key);
}

/* --- changes */

static void seq_add_box(struct redis_seq *seq, uint32_t index, struct redis_box box)
{
    if (seq->box_count == seq->box_room) {
        uint32_t room = 2 * seq->box_room + 2;
        struct redis_box *boxes = redis_room(seq->call, room * sizeof *boxes);

        if (seq->box_count > 0)
            memcpy(boxes, seq->boxes, seq->box_count * sizeof *boxes);
        seq->boxes = boxes;
        seq->box_room = room;
    }
    memmove(seq->boxes + index + 1, seq->boxes + index,
            (seq->box_count - index) * sizeof *seq->boxes);
    seq->boxes[index] = box;
    seq->box_count++;
}

static void seq_drop_boxes(struct redis_seq *seq, uint32_t index, uint32_t count)
{
    seq->box_count -= count;
    memmove(seq->boxes + index, seq->boxes + index + count,
            (seq->box_count - index) * sizeof *seq->boxes);
}

/* The bytes of a box with room for `more`, which may be changed. */
static uint8_t *seq_own(struct redis_seq *seq, struct redis_box *box, size_t more)
{
    size_t size = box->size + more;

    box->page = NULL;
    if (size > box->room || box->room == 0) {
        size_t room = size < BOX_FULL / 2 ? 2 * size + 64 : size + size / 4;
        uint8_t *data = redis_room(seq->call, room);

        if (box->size > 0)
            memcpy(data, box->data, box->size);
        box->data = data;
        box->room = (uint32_t)room;
    }
    return (uint8_t *)(uintptr_t)box->data;
}

/* Makes two boxes of one, at a place inside of it. Their bytes stay where they are. */
static void seq_part(struct redis_seq *seq, const struct redis_at *at)
{
    struct redis_box *box = &seq->boxes[at->box];
    struct redis_box rest = {.data = box->data + at->offset,
                             .page = box->page,
                             .from = box->from + at->offset,
                             .size = box->size - at->offset,
                             .count = box->count - at->index};

    box->size = at->offset;
    box->count = at->index;
    box->room = box->room < at->offset ? box->room : at->offset;
    seq_add_box(seq, at->box + 1, rest);
}

/* Makes a place in a page one between two boxes. False: its box is to be copied instead. */
static bool seq_open_at(struct redis_seq *seq, struct redis_at *at)
{
    struct redis_box *box = &seq->boxes[at->box];

    if (!box->page)
        return false;
    if (at->index > 0 && at->index < box->count) {
        if (seq->partings == PARTINGS_MAX || !redis_seq_has(seq, box))
            return false;
        seq->partings++;
        seq_part(seq, at);
    }
    *at = (struct redis_at){.box = at->box + (at->index > 0)};
    return true;
}

/* Makes a place between two boxes one in a box of the value. */
static void seq_step_in(struct redis_seq *seq, struct redis_at *at)
{
    const struct redis_box *before = at->box > 0 ? &seq->boxes[at->box - 1] : NULL;

    if (before && !before->page)
        *at = (struct redis_at){.box = at->box - 1, .index = before->count, .offset = before->size};
    else if (at->box == seq->box_count || seq->boxes[at->box].page)
        seq_add_box(seq, at->box, (struct redis_box){0});
}

/* Makes one box of two that are small, near the place of a change. */
static void seq_join(struct redis_seq *seq, struct redis_at *at)
{
    for (uint32_t i = at->box > 2 ? at->box - 2 : 0; i <= at->box + 1 && i + 1 < seq->box_count;) {
        struct redis_box *box = &seq->boxes[i], *next = box + 1;

        if (box->size + next->size > seq_full(seq) / 2 || box->page || next->page) {
            i++;
            continue;
        }
        if (at->box == i + 1) {
            at->index += box->count;
            at->offset += box->size;
        }
        at->box -= at->box > i;
        memcpy(seq_own(seq, box, next->size) + box->size, next->data, next->size);
        box->size += next->size;
        box->count += next->count;
        box->starts = NULL;
        seq_drop_boxes(seq, i + 1, 1);
    }
}

/* Cuts a box that has grown too large, in the middle, or beside the end that it grows at. */
static void seq_cut(struct redis_seq *seq, struct redis_at *at)
{
    struct redis_box *box = &seq->boxes[at->box];
    struct redis_at cut = {.box = at->box};
    uint32_t goal = at->index == box->count - 1 ? box->size : at->index == 0 ? 0 : box->size / 2;

    if (box->size <= seq_full(seq) || box->count < 2)
        return;
    while (seq_pass(seq, &cut) && cut.offset < goal && cut.index < box->count - 1)
        continue;
    seq_part(seq, &cut);
    if (at->index >= cut.index)
        *at = (struct redis_at){
            .box = at->box + 1, .index = at->index - cut.index, .offset = at->offset - cut.offset};
    seq_join(seq, at);
}

void redis_seq_insert(struct redis_seq *seq, struct redis_at *at, struct slice key,
                      struct slice item)
{
    uint8_t head[2 * VARINT_MAX], *data;
    size_t head_size = entry_put_size(head, key.size), size;
    struct redis_box *box;

    head_size += entry_put_size(head + head_size, item.size);
    size = head_size + key.size + item.size;
    if (at->box == seq->box_count || seq_open_at(seq, at))
        seq_step_in(seq, at);
    box = &seq->boxes[at->box];
    if (!redis_seq_has(seq, box))
        return;
    data = seq_own(seq, box, size);
    memmove(data + at->offset + size, data + at->offset, box->size - at->offset);
    data += at->offset;
    memcpy(data, head, head_size);
    if (key.size > 0)
        memcpy(data + head_size, key.data, key.size);
    if (item.size > 0)
        memcpy(data + head_size + key.size, item.data, item.size);
    if (box->count == box->start_room)
        box->starts = NULL;
    for (uint32_t i = box->count; box->starts && i > at->index; i--)
        box->starts[i] = box->starts[i - 1] + (uint32_t)size;
    if (box->starts)
        box->starts[at->index] = at->offset;
    box->size += (uint32_t)size;
    box->count++;
    seq->count++;
    seq_cut(seq, at);
}

/* Takes entries behind a place out of its box, as many as there are and not all. */
static uint32_t seq_take(struct redis_seq *seq, const struct redis_at *at, uint64_t count)
{
    struct redis_box *box = &seq->boxes[at->box];
    struct redis_at end = *at;
    uint32_t size, taken;

    while (end.index < box->count && end.index - at->index < count && seq_pass(seq, &end))
        continue;
    taken = end.index - at->index;
    size = end.offset - at->offset;
    if (at->offset == 0) { /* the rest is where it was, also in a page */
        box->data += size;
        box->from += size;
        box->room -= box->room > size ? size : box->room;
    } else if (end.offset < box->size) {
        uint8_t *data = seq_own(seq, box, 0);

        memmove(data + at->offset, data + end.offset, box->size - end.offset);
    }
    box->size -= size;
    box->count -= taken;
    for (uint32_t i = at->index; box->starts && i < box->count; i++)
        box->starts[i] = box->starts[i + taken] - size;
    seq->count -= taken;
    return taken;
}

/* Finding the last entry of a box takes a pass over the box. Before that entry is removed from a
 * large box in a page, the end of the box is split off, so that the next pops find a short one. */
static void seq_split_tail(struct redis_seq *seq, struct redis_at *at)
{
    const struct redis_box *box = &seq->boxes[at->box];
    struct redis_at cut;

    if (!box->page || at->index + 1 != box->count || at->index <= 2 * BOX_TAIL)
        return;
    cut = seq_place_at(seq, at->box, at->index - BOX_TAIL);
    seq_part(seq, &cut);
    *at =
        (struct redis_at){.box = at->box + 1, .index = BOX_TAIL, .offset = at->offset - cut.offset};
}

void redis_seq_remove_many(struct redis_seq *seq, struct redis_at *at, uint64_t count)
{
    while (count > 0 && redis_seq_read(seq, at)) {
        uint32_t boxes = 0;

        if (at->box + 1 == seq->box_count)
            seq_split_tail(seq, at);
        if (count < seq->boxes[at->box].count - at->index)
            (void)seq_open_at(seq, at);
        for (; at->index == 0 && at->box + boxes < seq->box_count; boxes++) {
            const struct redis_box *box = &seq->boxes[at->box + boxes];

            if (count < box->count)
                break;
            count -= box->count;
            seq->count -= box->count;
        }
        if (boxes > 0)
            seq_drop_boxes(seq, at->box, boxes);
        else
            count -= seq_take(seq, at, count);
    }
    seq_join(seq, at);
}

void redis_seq_remove(struct redis_seq *seq, struct redis_at *at)
{
    redis_seq_remove_many(seq, at, 1);
}

void redis_seq_replace(struct redis_seq *seq, struct redis_at *at, struct slice item)
{
    struct slice key;

    if (!redis_seq_read(seq, at))
        return; /* its page is missing */
    key = at->key;
    if (key.size > 0) { /* it lies in what is changed */
        key.data = memcpy(redis_room(seq->call, key.size), key.data, key.size);
    }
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
