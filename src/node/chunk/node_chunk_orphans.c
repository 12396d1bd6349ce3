/* node_chunk_orphans.c: finds chunks that their root does not list
 * (docs/internals/order.md#orphaned-chunks).
 *
 * Storing a chunk schedules a GC round for its partition. That round reads a root and then its
 * chunks, which follow it in the store. A chunk that the local root does not list is only a
 * suspect: a Paxos round on the root decides. */
#include "node_chunk.h"
#include "gc/node_gc.h"
#include "kv/node_request.h"

#define ORPHAN_YOUNG_MS 10000u /* a check would preempt the round that writes it */
#define ORPHAN_RETRY_MS 5000u  /* until suspects are checked again, unless they are gone */
#define ORPHAN_CHECKS_MAX 16u  /* collections for each page of rows */

/* A chunk's row. */
struct orphan_chunk {
    uint64_t prefix;
    struct slice ns, key; /* of its collection */
    const uint8_t *name;
};

/* The pass over one page of rows. */
struct orphan_scan {
    struct slice root_key, root; /* the row key and the record of the last row that is no element */
    struct orphan_chunk first;   /* of `suspects` */
    struct writer suspects;      /* names of chunks of one collection */
    unsigned checks;
};

static bool orphan_split(struct slice row_key, struct orphan_chunk *chunk)
{
    struct slice name;

    if (store_key_split(row_key, &chunk->prefix, &chunk->ns, &name) != STATUS_OK)
        return false;
    chunk->key = store_name_key(name);
    chunk->name = chunk_name_of_row(name);
    return chunk->name != NULL;
}

/* Returns the wall clock time until which a chunk is left alone. A restore writes chunks before
 * their root and outside any round, so nothing but time protects those. */
static uint64_t orphan_young_until(const struct node *node, const struct crdt_object *chunk)
{
    uint64_t until = 0;

    for (uint16_t i = 0; i < chunk->value_count; i++) {
        uint64_t ms = crdt_stamp_ms(chunk->values[i].stamp);

        if (chunk->values[i].actor == node_restored_chunk_actor())
            return ms + CHUNK_YOUNG_MS;
        if (ms <= node->wall_ms + 2 * ORPHAN_YOUNG_MS) /* else its clock was far ahead */
            until = ms + ORPHAN_YOUNG_MS;
    }
    return until;
}

void node_orphans_possible(struct node *node, uint64_t hash_prefix)
{
    node_gc_due_by(node, hash_prefix, node->wall_ms + ORPHAN_YOUNG_MS);
}

bool node_orphans_is_chunk(struct slice row_key, const struct crdt_object *object)
{
    struct orphan_chunk chunk;

    return object->value_count > 0 && !crdt_order_is_closed(object) &&
           orphan_split(row_key, &chunk) && !crdt_object_is_dead(object, 0);
}

void node_orphans_seen(struct node *node, struct slice row_key, const struct crdt_object *object)
{
    if (node_orphans_is_chunk(row_key, object))
        node_orphans_possible(node, bytes_load_u64(row_key.data));
}

/* The root of one collection, decoded when its first chunk is met. */
struct orphan_root {
    const uint8_t *of;        /* the record that `body` is from */
    struct slice body;        /* empty if the value has another type */
    struct chunk_names names; /* without slots until they are needed */
};

static struct slice orphan_root_body(const struct node *node, const struct orphan_scan *scan,
                                     struct orphan_root *root)
{
    SCRATCH struct crdt_object object;

    if (root->of == scan->root.data)
        return root->body;
    *root = (struct orphan_root){.of = scan->root.data};
    if (node_row_decode(&(struct store_row){.key = scan->root_key, .value = scan->root}, &object))
        root->body = node_value_body(node, &object);
    return root->body;
}

static bool orphan_is_referenced(struct node *node, const struct orphan_scan *scan,
                                 struct orphan_root *root, const uint8_t *name)
{
    struct slice body = orphan_root_body(node, scan, root);

    if (!root->names.slots)
        root->names = node_chunk_names(node, body);
    return node_chunk_is_listed(&root->names, name);
}

static void orphan_check(struct node *node, struct orphan_scan *scan)
{
    const struct orphan_chunk *first = &scan->first;
    struct op op = {.ns = first->ns, .key = first->key, .kv.body = writer_done(&scan->suspects)};

    if (op.kv.body.size == 0)
        return;
    node_gc_due_by(node, first->prefix, node->wall_ms + ORPHAN_RETRY_MS);
    /* Without the time this peer could not delete them. A check would only write the root, which
     * keeps the GC round from collecting the tombstones of other chunks. */
    if (node_clock_is_known(node) && scan->checks++ < ORPHAN_CHECKS_MAX)
        node_chunks_check(node, &op, first->prefix);
    scan->suspects.size = 0;
}

static void orphan_suspect(struct node *node, struct orphan_scan *scan, const struct store_row *row,
                           const struct orphan_chunk *chunk)
{
    SCRATCH struct crdt_object object;
    uint64_t until;

    if (!node_row_decode(row, &object) || crdt_object_is_dead(&object, 0))
        return;
    until = orphan_young_until(node, &object);
    if (until > node->wall_ms) {
        node_gc_due_by(node, chunk->prefix, until);
        return;
    }
    if (!slice_equal(chunk->ns, scan->first.ns) || !slice_equal(chunk->key, scan->first.key))
        orphan_check(node, scan);
    scan->first = *chunk;
    write_bytes(&scan->suspects, chunk->name, CHUNK_NAME_SIZE);
}

/* Keeps the last root for the next page of rows: key size u16 | row key | record. */
static void orphan_keep(const struct node *node, const struct orphan_scan *scan,
                        struct orphan_root *root, struct blob **kept)
{
    struct blob *next = NULL;

    if (*kept && scan->root_key.data == (*kept)->data + 2) /* this page had no other root */
        return;
    if (node->value_type->has_chunks(orphan_root_body(node, scan, root)) &&
        (next = blob_new(2 + scan->root_key.size + scan->root.size))) {
        struct writer out = writer_over(next->data, next->size);

        write_sized16(&out, scan->root_key);
        write_slice(&out, scan->root);
    }
    blob_drop(kept);
    *kept = next;
}

void node_orphans_scan(struct node *node, const struct store_row *rows, uint32_t count,
                       struct blob **kept)
{
    struct orphan_scan scan = {.suspects = effects_writer(node->fx, count * CHUNK_NAME_SIZE + 1)};
    struct orphan_root root = {0};

    if (*kept) {
        struct reader in = reader_over(blob_slice(*kept));

        scan.root_key = read_slice(&in, read_u16(&in));
        scan.root = read_slice(&in, reader_left(&in));
    }
    for (uint32_t i = 0; i < count; i++) {
        struct orphan_chunk chunk = {0};

        if (orphan_split(rows[i].key, &chunk)) {
            size_t key_size = (size_t)(chunk.key.data + chunk.key.size - rows[i].key.data);

            if (!slice_equal(scan.root_key, slice_of(rows[i].key.data, key_size)) ||
                !orphan_is_referenced(node, &scan, &root, chunk.name))
                orphan_suspect(node, &scan, &rows[i], &chunk);
        } else if (chunk.key.size > 0 &&
                   chunk.key.data + chunk.key.size == rows[i].key.data + rows[i].key.size) {
            scan.root_key = rows[i].key;
            scan.root = rows[i].full_size ? SLICE_NONE : rows[i].value; /* a plain value */
        }
    }
    orphan_check(node, &scan);
    orphan_keep(node, &scan, &root, kept);
}
