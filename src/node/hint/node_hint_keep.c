/* node_hint_keep.c: hints outlive the process as rows of their own, `hint | owner id8 | OBJ row
 * key`
 * -> when the write was missed. They are written behind, up to 256 at a time, and wait for nobody:
 * a crash loses those of the last tick, and comparing finds what they stood for. */
#include "node_hint_impl.h"

#define KEEP_ROWS 256u /* of one batch */

static struct slice keep_key(uint64_t owner, struct slice row_key, uint8_t room[STORE_KEY_SIZE_MAX])
{
    struct writer out = writer_over(room, STORE_KEY_SIZE_MAX);

    write_u64(&out, owner);
    write_slice(&out, row_key);
    return writer_done(&out);
}

/* The row of a hint is to go; without room for that the hint is given once more after a start. */
void node_hint_gone(struct node *node, uint64_t owner, struct slice row_key)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice key = keep_key(owner, row_key, room);
    uint8_t size[2] = {(uint8_t)(key.size >> 8), (uint8_t)key.size};

    if (buffer_reserve(&node->state.hints->gone, key.size + sizeof(size))) {
        (void)buffer_append(&node->state.hints->gone, size, sizeof(size));
        (void)buffer_append(&node->state.hints->gone, key.data, key.size);
    }
}

static void keep_row(struct node *node, const struct hint *hint, struct store_row *row)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    uint8_t body[8];
    struct blob *record;

    bytes_store_u64(body, hint->made_ms);
    row->family = STORE_HINT;
    row->key = effects_copy(node->fx, keep_key(hint->owner->id8, hint_key(hint), room));
    record = store_record_write(STORE_HINT, row->key, slice_of(body, sizeof(body)));
    ensure(record);
    effects_hold_blob(node->fx, record);
    row->value = blob_slice(record);
}

/* Writes what came and went since the last tick. A hint may go and come again in that time: rows
 * are deleted first. */
void node_hint_save(struct node *node)
{
    struct node_hints *hints = node->state.hints;
    struct reader in = reader_over(buffer_slice(&hints->gone));
    struct store_row *rows;
    struct hint *hint = NULL;
    uint32_t count = 0;

    /* One place among the writes is left for others. */
    if (node->is_read_only || pool_used(&node->writes) + 1 >= node->writes.capacity)
        return;
    rows = effects_alloc(node->fx, 2 * KEEP_ROWS * sizeof(*rows));
    while (count < KEEP_ROWS && reader_left(&in) > 0)
        rows[count++] =
            (struct store_row){.family = STORE_HINT,
                               .is_delete = true,
                               .key = effects_copy(node->fx, read_slice(&in, read_u16(&in)))};
    buffer_consume(&hints->gone, in.at);
    node_write_rows(node, rows, count); /* on their own: a full disk refuses new rows */
    if (hints->gone.size > 0 || pool_used(&node->writes) + 1 >= node->writes.capacity)
        return;
    hints->was_refused &= hints_count(hints->books) > 0;
    rows += count;
    count = 0;
    while (count < KEEP_ROWS && (hint = hint_unsaved(hints->books)))
        keep_row(node, hint, &rows[count++]);
    ensure(count <= KEEP_ROWS);
    node_write_rows(node, rows, count);
}

void node_hints_unsave(struct node *node)
{
    if (!node->state.hints)
        return;
    node->state.hints->was_refused = true;
    hints_unsave(node->state.hints->books);
}

bool node_hint_may_have_row(const struct node *node, const struct hint *hint)
{
    return hint->is_saved || node->state.hints->was_refused;
}

/* --- the start */

static bool keep_loaded_row(struct node *node, const struct store_row *row)
{
    struct hint_row hint = {.is_saved = true};
    struct slice body, ns, name;
    uint64_t prefix;

    if (row->key.size <= 8 ||
        store_record_open(STORE_HINT, row->key, row->value, &body) != STATUS_OK || body.size != 8)
        return true; /* damaged: comparing finds what it stood for */
    hint.owner = bytes_load_u64(row->key.data);
    hint.key = slice_of(row->key.data + 8, row->key.size - 8);
    hint.made_ms = bytes_load_u64(body.data);
    if (store_key_split(hint.key, &prefix, &ns, &name) != STATUS_OK)
        return true;
    hint.partition = place_partition(node->place, prefix);
    node_hint_add(node, &hint);
    return true;
}

/* What cannot be read is left to anti-entropy. */
static void keep_loaded(struct node *node, enum status status)
{
    (void)status;
    node->state.hints->is_loaded = true;
}

void node_hint_load(struct node *node)
{
    static const struct walk_kind kind = {.family = STORE_HINT,
                                          .row = keep_loaded_row,
                                          .end = keep_loaded,
                                          .pause = node_walk_at_once};

    if (!node->state.hints->load.is_running)
        node_walk_start(node, &node->state.hints->load, &kind, WALK_ALL, 0);
}
