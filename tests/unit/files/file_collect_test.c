/* file_collect_test.c: one pass of the collector over the record of a bulk delete. */
#include "files_impl.h"
#include "test.h"

#define NOW_MS (UINT64_C(1) << 40)
#define HOUR_MS UINT64_C(3600000)

/* Runs a pass in which `record` is due, and returns the number of its deletes. `file` is the value
 * at the record's path, or NULL. */
static unsigned collect_deletes(const struct op *record, const struct result_value *file)
{
    struct file_collect collect = {.base.wall_ms = NOW_MS};
    /* It was written an hour ago, after a clock had been a day ahead. */
    const struct result_value stored = {.modified_ms = NOW_MS + 24 * HOUR_MS,
                                        .expires_ms = NOW_MS - HOUR_MS + record->kv.ttl_ms,
                                        .type = TYPE_VALUE,
                                        .body = record->kv.body};
    const struct result_item item = {.key = record->key, .value = stored};
    const struct op *op = &collect.base.flow.op;
    unsigned deletes = 0;
    struct result result;

    file_collect_start(&collect);
    do {
        result = (struct result){.status = op->kind == OP_SPACE_GET ? STATUS_MISSING : STATUS_OK};
        if (op->kind == OP_LIST) {
            result.list.items = &item;
            result.list.item_count = 1;
        } else if (op->kind == OP_GET) {
            result.values = slice_equal(op->key, record->key) ? &stored : file;
            result.value_count = result.values != NULL;
        }
        deletes += op->kind == OP_DELETE;
    } while (flow_resume(&collect.base.flow, &result, 0));
    assert_int_equal(collect.found, 1);
    file_collect_close(&collect);
    return deletes;
}

TEST(test_V4_a_record_stays_until_its_delete_has_taken_effect)
{
    const struct op deletion = {.kind = OP_DELETE, .ns = slice_text("b"), .key = slice_text("f")};
    struct buffer body = {.max = SIZE_MAX}, meta = body, value = body;
    struct result_value file = {.type = TYPE_VALUE};
    uint8_t extent[EXTENT_SIZE], key[FILE_KEY_SIZE];
    struct op record;

    extent_put(extent, &(struct extent){.id = {1}, .size = 5, .chunk_size = 2});
    file.body = manifest_encode(&body, &(struct manifest){.extents = {extent, sizeof extent}});
    file.meta =
        file_meta_encode(&meta, &(struct file_info){.size = 5, .is_chunked = true}, SLICE_NONE);
    assert_true(file_garbage_put(&record, &deletion, file.body, key, &value));
    assert_int_equal(collect_deletes(&record, &file), 0);
    assert_int_equal(collect_deletes(&record, NULL), 5); /* three chunks, the marker, the record */
    buffer_close(&body);
    buffer_close(&meta);
    buffer_close(&value);
}
