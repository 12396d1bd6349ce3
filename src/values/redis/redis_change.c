/* redis_change.c: the changes of an open value, as a redo log that is stored and an undo log that
 * lasts for one step. Every command comes down to four kinds of change, so replaying them needs no
 * command, clock or random number:
 *
 *   change    sequence << 3 | has position << 2 | kind, u8 [| rank | byte offset] | ...
 *   INSERT    size | one entry
 *   REMOVE    entries | bytes
 *   RESET     type | size | a body, which is empty for a new collection
 *   EXPIRY    the earliest expiry of a hash's fields, or 0
 *
 * Numbers are varints. A change without a position is at that of the previous one. A position does
 * not depend on blocks and chunks, and its offset lets a replay split a chunk without reading it.
 *
 * A write into a string is a PATCH. It shares the undo log, but the caller stores it in its own
 * way.
 */
#include "ensure.h"
#include "redis_open_value.h"

#define CHANGE_HEAD_MAX (1 + 4 * VARINT_SIZE_MAX)
#define CHANGE_KIND_MASK 3u
#define CHANGE_HAS_POSITION 4u
#define CHANGE_SEQ_SHIFT 3u
#define CHANGES_KEPT 512u /* bytes of the buffer that a commit keeps */

enum change_kind { CHANGE_INSERT, CHANGE_REMOVE, CHANGE_RESET, CHANGE_EXPIRY, CHANGE_PATCH };

struct change_undo {
    struct change_undo *previous;
    enum change_kind kind;
    size_t changes_size;     /* before the change */
    struct redis_tree *tree; /* which has changed, or the first that a RESET has created */
    union {
        struct {
            struct redis_extent position;
            struct redis_block entries;
        };
        struct {
            struct redis_parts parts; /* before a RESET or an EXPIRY */
            uint32_t tree_count;
        };
        struct {
            size_t offset, patches_size;
            struct slice overwritten;
        };
    };
};

/* --- recording */

static struct change_undo *change_add_undo(const struct redis_call *call, struct value_open *open,
                                           enum change_kind kind, struct redis_tree *tree)
{
    struct change_undo *undo = redis_room(call, sizeof *undo);

    undo->previous = open->undo;
    undo->kind = kind;
    undo->changes_size = open->changes.size;
    undo->tree = tree;
    return open->undo = undo;
}

/* Returns a writer for a change with `size` bytes of data. The caller adds its size afterwards. */
static struct writer change_writer(struct value_open *open, size_t size)
{
    struct writer out = buffer_writer(&open->changes, CHANGE_HEAD_MAX + size);

    ensure(out.data);
    return out;
}

static void change_splice(const struct redis_seq *seq, enum change_kind kind,
                          struct redis_extent position, const struct redis_block *entries)
{
    struct value_open *open = seq->tree->open;
    struct change_undo *undo = change_add_undo(seq->call, open, kind, seq->tree);
    struct writer out = change_writer(open, kind == CHANGE_INSERT ? entries->size : 0);
    bool has_position =
        open->cursor.tree != seq->tree || open->cursor.position.count != position.count;

    ensure(seq->tree == open->parts.seqs[seq->tree->number].tree);
    undo->position = position;
    undo->entries = *entries;
    open->cursor = (struct change_cursor){seq->tree, position};
    write_u8(&out, (uint8_t)((unsigned)seq->tree->number << CHANGE_SEQ_SHIFT |
                             (has_position ? CHANGE_HAS_POSITION : 0) | kind));
    if (has_position) {
        write_varint(&out, position.count);
        write_varint(&out, position.size);
    }
    if (kind == CHANGE_REMOVE)
        write_varint(&out, entries->count);
    write_varint(&out, entries->size);
    if (kind == CHANGE_INSERT)
        write_bytes(&out, entries->data, entries->size);
    open->changes.size += out.size;
}

void redis_change_inserted(const struct redis_seq *seq, struct redis_extent position,
                           struct slice entry)
{
    change_splice(
        seq, CHANGE_INSERT, position,
        &(struct redis_block){.data = entry.data, .size = (uint32_t)entry.size, .count = 1});
}

void redis_change_removing(const struct redis_seq *seq, struct redis_extent position,
                           const struct redis_block *part)
{
    struct redis_block kept = {
        .page = part->page, .from = part->from, .size = part->size, .count = part->count};

    if (!part->page)
        kept.data = memcpy(redis_room(seq->call, part->size), part->data, part->size);
    change_splice(seq, CHANGE_REMOVE, position, &kept);
}

/* Saves what an open value has apart from its entries, before that changes. */
static struct change_undo *change_save_parts(const struct redis_call *call, struct value_open *open,
                                             enum change_kind kind)
{
    struct change_undo *undo = change_add_undo(call, open, kind, NULL);

    undo->parts = open->parts;
    undo->tree_count = 0;
    return undo;
}

bool redis_change_reset(const struct redis_call *call, enum redis_type type,
                        struct redis_parts *parts)
{
    struct value_open *open = redis_open_of(call->value->open);
    struct slice body = call->value->body;
    struct change_undo *undo;
    struct writer out;

    if (!redis_open_decode(open, type, body, parts))
        return false;
    undo = change_save_parts(call, open, CHANGE_RESET);
    undo->tree = parts->seqs[0].tree;
    undo->tree_count = redis_tree_count(type);
    open->parts = *parts;
    open->cursor.tree = NULL;
    out = change_writer(open, body.size);
    write_u8(&out, CHANGE_RESET);
    write_varint(&out, type);
    write_varint(&out, body.size);
    write_slice(&out, body);
    open->changes.size += out.size;
    return true;
}

bool redis_change_finish(struct redis_call *call)
{
    struct redis_value *value = call->value;
    struct value_open *open = *value->open;
    struct redis_parts parts;
    struct writer out;

    if (value->type == REDIS_NONE || value->type == REDIS_STRING) {
        if (open && open->parts.count > 0) {
            (void)change_save_parts(call, open, CHANGE_RESET);
            open->parts = (struct redis_parts){0};
        }
        return true;
    }
    if (!redis_open(call, value->type, &parts))
        return false;
    open = *value->open;
    ensure(parts.seqs[0].tree == open->parts.seqs[0].tree);
    if (parts.next_expiry != open->parts.next_expiry) {
        (void)change_save_parts(call, open, CHANGE_EXPIRY);
        redis_parts_set_expiry(&open->parts, parts.next_expiry);
        out = change_writer(open, 0);
        write_u8(&out, CHANGE_EXPIRY);
        write_varint(&out, parts.next_expiry);
        open->changes.size += out.size;
    }
    value->body = redis_summary(call, &open->parts, ++open->summaries);
    return true;
}

/* --- strings */

void redis_change_lend(struct value_open **open, struct slice body, struct buffer *text)
{
    redis_open_of(open)->text = text;
    (*open)->lent = body.data;
    (*open)->patches.max = SIZE_MAX / 2;
}

struct slice redis_change_patches(const struct value_open *open)
{
    return open ? buffer_slice(&open->patches) : SLICE_NONE;
}

bool redis_change_patch(struct redis_call *call, size_t from, struct slice bytes)
{
    struct value_open *open = call->value->open ? *call->value->open : NULL;
    struct slice old = call->value->body;
    size_t start = instant_min(from, old.size), end = from + bytes.size;
    size_t overlap = instant_min(end, old.size) - start;
    struct change_undo *undo;
    struct writer out;
    uint8_t *text;

    if (!open || !open->text || old.size == 0)
        return false;
    if (old.data == open->lent && old.data != open->text->data) {
        open->text->size = 0;
        if (!buffer_append(open->text, old.data, old.size))
            return false;
        old.data = open->text->data;
    }
    if (old.data != open->text->data || end > open->text->capacity)
        return false;
    text = open->text->data;
    undo = change_add_undo(call, open, CHANGE_PATCH, NULL);
    undo->offset = start;
    undo->patches_size = open->patches.size;
    undo->overwritten =
        slice_of(memcpy(redis_room(call, overlap + 1), text + start, overlap), overlap);
    memset(text + start, 0, from - start);
    if (bytes.size > 0)
        memcpy(text + from, bytes.data, bytes.size);
    out = buffer_writer(&open->patches, 2 * VARINT_SIZE_MAX + end - start);
    write_varint(&out, start);
    write_varint(&out, end - start);
    write_bytes(&out, text + start, end - start);
    ensure(!out.is_full);
    open->patches.size += out.size;
    redis_put(call, REDIS_STRING, slice_of(text, end > old.size ? end : old.size));
    return true;
}

/* --- committing and rolling back */

const void *redis_change_savepoint(const struct value_open *open)
{
    return open ? open->undo : NULL;
}

static bool change_undo(struct value_open *open, const struct change_undo *undo)
{
    struct redis_seq seq = {.tree = undo->tree};

    switch (undo->kind) {
    case CHANGE_INSERT:
        return redis_seq_remove_at(&seq, undo->position,
                                   (struct redis_extent){1, undo->entries.size});
    case CHANGE_REMOVE:
        return redis_seq_insert_at(&seq, undo->position, &undo->entries);
    case CHANGE_PATCH:
        memcpy(open->text->data + undo->offset, undo->overwritten.data, undo->overwritten.size);
        open->patches.size = undo->patches_size;
        break;
    case CHANGE_RESET:
    case CHANGE_EXPIRY:
        open->parts = undo->parts;
        open->spare = undo->tree; /* so that reading an absent key allocates nothing */
        open->spare_count = undo->tree_count;
    }
    return true;
}

void redis_change_rollback(struct value_open *open, const void *savepoint)
{
    for (; open && open->undo != savepoint; open->undo = open->undo->previous) {
        if (!change_undo(open, open->undo))
            ensure_unreachable();
        open->changes.size = open->undo->changes_size;
        open->cursor.tree = NULL;
    }
}

struct slice redis_change_pending(const struct value_open *open)
{
    return open ? buffer_slice(&open->changes) : SLICE_NONE;
}

void redis_change_commit(struct value_open *open)
{
    if (!open)
        return;
    buffer_clear(&open->changes, CHANGES_KEPT);
    buffer_clear(&open->patches, 0);
    open->text = NULL;
    open->undo = NULL;
    open->cursor.tree = NULL;
}

/* --- replaying */

static bool change_replay_splice(struct value_open *open, uint8_t head, struct reader *in,
                                 struct redis_extent *position)
{
    struct redis_extent extent = {.count = 1};
    struct redis_seq seq = {0};
    struct slice entry;

    if (open->parts.count == 0 || head >> CHANGE_SEQ_SHIFT >= redis_tree_count(open->parts.type))
        return false;
    seq.tree = open->parts.seqs[head >> CHANGE_SEQ_SHIFT].tree;
    if (head & CHANGE_HAS_POSITION) {
        position->count = read_varint(in);
        position->size = read_varint(in);
    }
    if ((head & CHANGE_KIND_MASK) == CHANGE_REMOVE) {
        extent.count = read_varint(in);
        extent.size = read_varint(in);
        return !in->is_bad && redis_seq_remove_at(&seq, *position, extent);
    }
    entry = read_slice(in, read_varint(in));
    return redis_seq_insert_at(
        &seq, *position,
        &(struct redis_block){.data = entry.data, .size = (uint32_t)entry.size, .count = 1});
}

static bool change_replay(struct value_open *open, struct reader *in, struct redis_extent *position)
{
    uint8_t head = read_u8(in);
    uint64_t number;

    if ((head & CHANGE_KIND_MASK) <= CHANGE_REMOVE)
        return change_replay_splice(open, head, in, position);
    number = read_varint(in);
    if (head == CHANGE_RESET)
        return redis_has_parts(number) &&
               redis_open_decode(open, (enum redis_type)number, read_slice(in, read_varint(in)),
                                 &open->parts);
    if (head != CHANGE_EXPIRY || open->parts.count == 0 || open->parts.type != REDIS_HASH)
        return false;
    redis_parts_set_expiry(&open->parts, number);
    return true;
}

bool redis_change_replay(const struct redis_edit *edit, struct slice changes, struct slice *body)
{
    struct redis_value value = {.type = redis_type_of(*body), .body = *body};
    struct value_open *open = redis_open_of(edit->open);
    struct reader in = reader_over(changes);
    struct redis_extent position = {0};

    if (body->size == 0)
        open->parts = (struct redis_parts){0};
    redis_open_attach(&value, edit->open);
    while (reader_left(&in) > 0)
        if (!change_replay(open, &in, &position) || in.is_bad)
            return false;
    if (open->parts.count > 0)
        *body = redis_summary(&(struct redis_call){.edit = edit}, &open->parts, ++open->summaries);
    return open->parts.count > 0;
}
