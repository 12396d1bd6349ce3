/* sql_index.c: the hashes under which a secondary index lists a document. They are stored, so they
 * must not change. Different values may share a hash, because every candidate is read and checked.
 */
#include "hash.h"
#include "redis.h"
#include "sql_private.h"

#define NUMBER_SIZE_MAX 400u

/* Stored indexes list an integer of 19 digits under its text as well. */
bool sql_index_is_number(struct slice text)
{
    return jsonscan_is_decimal(text) &&
           (text.size - (text.data[0] == '-') != 19 || memchr(text.data, '.', text.size) ||
            memchr(text.data, 'e', text.size));
}

uint64_t sql_index_text(struct slice text)
{
    return hash_xxh64(0, text.data, text.size) | 1;
}

uint64_t sql_index_number(double number)
{
    uint8_t bytes[8];
    uint64_t bits;

    number += 0.0; /* -0 equals 0 */
    memcpy(&bits, &number, sizeof(bits));
    bytes_store_u64(bytes, (bits + 8) >> 4);
    return hash_xxh64(1, bytes, sizeof(bytes)) | 1;
}

/* Visits the hashes of one value. A numeric string is listed under its number, and a boolean under
 * its text too. A query that confuses the types then reads the document, and is refused or warns as
 * a scan would. */
static void index_value(struct slice value, uint8_t *scratch, sql_index_visit *visit, void *context)
{
    uint8_t first = value.data[0];

    if (first == '"' && !sql_index_is_number(value = jsonscan_unquote(value, scratch))) {
        visit(context, sql_index_text(value));
        if (value.size <= NUMBER_SIZE_MAX && sql_is_number(value))
            visit(context, sql_index_number(sql_real(value)));
    } else if (first == '{' || first == '[') {
        visit(context, sql_index_text(slice_of(scratch, jsonscan_minify(value, scratch))));
    } else if (first == 't' || first == 'f') {
        visit(context, sql_index_number(first == 't'));
        visit(context, sql_index_text(value));
    } else {
        visit(context,
              value.size > NUMBER_SIZE_MAX ? SQL_INDEX_ANY : sql_index_number(sql_real(value)));
    }
}

static void index_document(struct slice text, struct slice field, sql_index_visit *visit,
                           void *context)
{
    struct jsonscan scan;
    uint8_t *scratch;

    if (!jsonscan_open(&scan, text, '{'))
        return;
    scratch = malloc(text.size);
    if (!scratch)
        visit(context, SQL_INDEX_ANY);
    while (scratch && jsonscan_next(&scan)) {
        struct slice name = jsonscan_unquote(scan.name, scratch);

        if (name.size == field.size && scan.value.data[0] != 'n' &&
            strncasecmp((const char *)name.data, (const char *)field.data, name.size) == 0)
            index_value(scan.value, scratch, visit, context);
    }
    free(scratch);
}

void sql_index_hashes(struct slice object, struct slice field, sql_index_visit *visit,
                      void *context)
{
    SCRATCH struct crdt_object row;
    SCRATCH struct crdt_order order;

    if (crdt_object_decode(object, &row) != STATUS_OK || crdt_order_is_locked(&row)) {
        visit(context, SQL_INDEX_ANY);
        return;
    }
    if (crdt_order_is_closed(&row))
        crdt_order_open(&row, &order);
    array_each (const struct crdt_value, value, row.values, row.value_count) {
        if (sql_is_manifest(value)) {
            visit(context, SQL_INDEX_ANY);
        } else if (value->kind == CRDT_VALUE || value->kind == CRDT_REGISTER ||
                   value->kind == CRDT_MVREGISTER) {
            index_document(value->body, field, visit, context);
        } else if (value->kind == CRDT_MAP || sql_is_hash(value)) {
            struct sql_json json;

            sql_json_init(&json);
            if (value->kind == CRDT_REDIS && redis_next_expiry(value->body) == 0 &&
                sql_json_redis(&json, value->body, 0))
                index_document(buffer_slice(&json.text), field, visit, context);
            else
                visit(context, SQL_INDEX_ANY);
            sql_json_close(&json);
        }
    }
}
