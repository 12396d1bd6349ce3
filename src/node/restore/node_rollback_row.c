/* node_rollback_row.c: compares the past row of a key with its present row. A rollback gives values
 * new dots, and chunks new names, so those do not count. */
#include "node_rollback_impl.h"
#include "kv/node_request.h"

/* Decodes a row into what a client sees now. */
static bool row_open(struct node *node, struct slice bytes, struct crdt_object *object)
{
    SCRATCH struct crdt_order order;

    if (crdt_object_decode(bytes, object) != STATUS_OK)
        return false;
    if (crdt_order_is_closed(object))
        crdt_order_open(object, &order);
    (void)crdt_object_expire(object, node_wall_ms(node));
    return true;
}

/* A lock that has been released leaves a table without entries or leases. */
static bool table_is_unused(struct slice body)
{
    SCRATCH struct table table;

    return table_read(body, &table) && table.entry_count == 0 && table.lease_count == 0;
}

bool rollback_row_read(struct node *node, struct slice bytes, struct rollback_row *row)
{
    struct crdt_object *object = &node->object_a;
    uint16_t winner;

    *row = (struct rollback_row){.value.kind = CRDT_TOMBSTONE};
    if (crdt_object_decode(bytes, object) != STATUS_OK)
        return false;
    row->is_in_transaction = crdt_order_is_locked(object);
    row->is_erased = !crdt_order_is_closed(object) && crdt_object_is_purged(object);
    row->revision = crdt_order_revision(object);
    if (!row_open(node, bytes, object) || !crdt_object_winner(object, &winner) ||
        object->values[winner].kind == CRDT_TOMBSTONE)
        return true;
    row->is_occupied = true;
    if (object->values[winner].kind == CRDT_TABLE && table_is_unused(object->values[winner].body))
        return true;
    row->value = object->values[winner];
    row->is_live = true;
    row->is_collection = (crdt_object_types(object) & CRDT_ROOT_TYPES) != 0;
    row->is_held_lock = row->value.kind == CRDT_TABLE ? table_is_lock(row->value.body)
                                                      : node_created_holder(&row->value).size > 0;
    return true;
}

struct renaming {
    uint8_t *body;
    uint64_t mask;
};

static void chunk_rename(void *context, const uint8_t *name)
{
    const struct renaming *renaming = context;
    uint8_t *actor = renaming->body + (name - renaming->body);

    bytes_store_u64(actor, renaming->mask ? bytes_load_u64(actor) ^ renaming->mask : 0);
}

struct slice rollback_rename_chunks(struct node *node, struct slice body, uint64_t mask)
{
    struct renaming renaming = {effects_alloc(node->fx, body.size + 1), mask};
    struct slice copy = slice_of(renaming.body, body.size);

    memcpy(renaming.body, body.data, body.size);
    node->value_type->list_chunks(copy, chunk_rename, &renaming);
    return copy;
}

/* Events and revisions do not count. Nor do entries with a lease, which a rollback leaves alone. */
static bool tables_equal(struct slice a_body, struct slice b_body)
{
    SCRATCH struct table past, a, b;

    if (!table_read(a_body, &past) || !table_read(b_body, &b) || !table_restore(&past, &b, &a) ||
        a.entry_count != b.entry_count)
        return false;
    for (uint32_t i = 0; i < a.entry_count; i++)
        if (!slice_equal(a.entries[i].name, b.entries[i].name) ||
            !slice_equal(a.entries[i].value, b.entries[i].value))
            return false;
    return true;
}

static bool values_equal(struct node *node, const struct crdt_value *a, const struct crdt_value *b)
{
    if (a->kind != b->kind || a->expires != b->expires)
        return false;
    if (a->kind == CRDT_COUNTER)
        return true; /* only the sum counts */
    if (a->kind == CRDT_VALUE && file_value_is_file(a->meta) && file_value_is_file(b->meta))
        return file_values_equal(&(struct result_value){.meta = a->meta, .body = a->body},
                                 &(struct result_value){.meta = b->meta, .body = b->body});
    if (!slice_equal(crdt_copy_meta(a), crdt_copy_meta(b)))
        return false;
    if (a->kind == CRDT_TABLE)
        return tables_equal(a->body, b->body);
    if (a->kind == node->value_type->kind && node->value_type->has_chunks(a->body))
        return slice_equal(rollback_rename_chunks(node, a->body, 0),
                           rollback_rename_chunks(node, b->body, 0));
    return slice_equal(a->body, b->body);
}

/* Returns whether each value of `part` is in `whole`. */
static bool object_contains(struct node *node, const struct crdt_object *whole,
                            const struct crdt_object *part)
{
    for (uint16_t i = 0; i < part->value_count; i++) {
        bool is_found = part->values[i].kind == CRDT_TOMBSTONE;

        for (uint16_t k = 0; k < whole->value_count && !is_found; k++)
            is_found = values_equal(node, &part->values[i], &whole->values[k]);
        if (!is_found)
            return false;
    }
    return true;
}

bool rollback_rows_equal(struct node *node, struct slice a_bytes, struct slice b_bytes)
{
    struct crdt_object *a = &node->object_a, *b = &node->object_b;
    uint16_t a_winner = 0, b_winner = 0;
    int64_t a_sum = 0, b_sum = 0;

    if (slice_equal(a_bytes, b_bytes))
        return true;
    if (!row_open(node, a_bytes, a) || !row_open(node, b_bytes, b))
        return false;
    if (a->value_count == 1 && b->value_count == 1 &&
        slice_equal(node_created_holder(a->values), node_created_holder(b->values)))
        node_created_restore(node, b->values, a->values); /* a rollback keeps the LockIndex */
    if (!object_contains(node, a, b) || !object_contains(node, b, a))
        return false;
    if (crdt_object_types(a) == 0)
        return true;
    return crdt_object_winner(a, &a_winner) && crdt_object_winner(b, &b_winner) &&
           values_equal(node, &a->values[a_winner], &b->values[b_winner]) &&
           crdt_counter_value(a, &a_sum) == crdt_counter_value(b, &b_sum) && a_sum == b_sum;
}
